internal import Encoding
internal import Platform
package import Syntax
internal import Transactions
internal import Values

extension SQLSession {
  /// Runs the statements of `text` as one simple query: they are one transaction unless they say otherwise.
  ///
  /// - Throws: the first error; what follows it is not run.
  package func execute(_ text: String, _ sink: any ResultSink) throws(SQLError) {
    self.sink = sink
    defer { self.sink = nil }
    try attended { () throws(SQLError) in try self.executeEach(text, sink) }
  }

  private func executeEach(_ text: String, _ sink: any ResultSink) throws(SQLError) {
    startClock()
    let key = RepeatedStatements.Key(
      text: text, types: [], isSimple: true, escapesStrings: settings.frequent.escapesStrings)
    if let known = repeated.find(key, settings: settings.meaning) {
      try run(known, [], sink, mayDefer: true)
      return try endQuery()
    }
    let statements: [Syntax.ParsedStatement]
    do throws(SQLError) {
      statements = try SQLParser.parse(text, escapes: settings.frequent.escapesStrings)
    } catch {
      statementFailed()
      throw error
    }
    if statements.isEmpty { sink.empty() }
    let bytes = statements.count > 1 ? Array(text.utf8) : []
    for (index, parsed) in statements.enumerated() {
      let own =
        statements.count > 1 ? String(decoding: bytes[parsed.range], as: UTF8.self) : text
      let prepared = PreparedStatement(text: own, statement: parsed.statement, position: 0, parameterTypes: [])
      prepared.isSimple = true
      if parsed.parameterCount == 0 { prepared.pattern = sharedPlans.pattern(of: parsed, text: own) }
      if index > 0 {
        startClock(follows: true)
        sink.statementBegins()
      }
      let isLast = index == statements.count - 1
      try run(prepared, [], sink, isPart: statements.count > 1, mayDefer: isLast)
      if statements.count == 1 { repeated.note(key, prepared) }
    }
    try endQuery()
  }

  private func endQuery() throws(SQLError) {
    // Where the last statement is COMMIT, the block lasts until that is done.
    if block == .implicit, pendingCommit == nil { try commit(mayDefer: true) }
    // Portals last as long as their transaction.
    if block == .none { portals.removeAll() }
  }

  /// Leaves the state that an error leaves.
  func statementFailed() {
    switch block {
    case .explicit:
      block = .failed
      giveUpWork()
    case .failed: break
    case .none, .implicit: abandon()
    }
    closePast()
  }

  /// Runs one statement, with the transaction around it.
  func run(
    _ prepared: PreparedStatement, _ parameters: [Datum], _ sink: any ResultSink, isPart: Bool = false,
    mayDefer: Bool = false
  ) throws(SQLError) {
    guard let statement = prepared.statement else {
      sink.empty()
      return
    }
    let start = keepsFigures ? monotonicNanoseconds() : 0
    do throws(SQLError) {
      if block == .failed, !SQLSession.endsBlock(statement) {
        throw SQLError.transactionAborted
      }
      if case .transaction(let control) = statement,
        try self.control(control, prepared, sink, isPart: isPart, mayDefer: mayDefer)
      {
        return
      }
      let tag = try runInTransaction(prepared, parameters, sink, isPart: isPart, mayDefer: mayDefer)
      if start != 0 { keepFigures(prepared, tag, since: start) }
    } catch {
      if prepared.hasStopped, block != .none { throw error }
      // What was cut off in the middle keeps its memory and its files as long as its plan is kept.
      if stop.isRaised {
        prepared.runner = nil
        prepared.shared?.statement.runner = nil
      }
      let told = prepared.placed(settled(error))
      statementFailed()
      throw told
    }
  }

  static func endsBlock(_ statement: Syntax.Statement) -> Bool {
    guard case .transaction(let control) = statement else { return false }
    switch control.kind {
    case .commit, .rollback, .rollbackTo, .prepare: return true
    default: return false
    }
  }

  private func keepFigures(_ prepared: PreparedStatement, _ tag: String, since start: Int64) {
    let rows = tag.split(separator: " ").last.flatMap { Int64($0) } ?? 0
    database.figures.add(prepared.shape, user: user, nanoseconds: monotonicNanoseconds() - start, rows: rows)
  }

  /// Returns the statement's tag, which the sink has been told, or will be when the commit is.
  private func runInTransaction(
    _ prepared: PreparedStatement, _ parameters: [Datum], _ sink: any ResultSink, isPart: Bool, mayDefer: Bool
  ) throws(SQLError) -> String {
    let isOwn = block == .none && !isPart
    if block == .none, isPart { block = .implicit }
    var attempt = 0
    var lost: SQLError?
    while true {
      var hasShown = false
      do throws(SQLError) {
        if transaction == nil {
          try begin(.init(), attempts: attempt, isOneStatement: isOwn)
          if settings.frequent.idempotencyKey != nil, let tag = try answerOfKey(prepared, parameters, sink) {
            sink.completed(tag)
            return tag
          }
        } else {
          if $keyedStatement { keyedStatement = nil }
          try freshSnapshot()
        }
        let tag = try perform(prepared, parameters, sink, &hasShown)
        if $keyedStatement { keyedStatement?.tag = tag }
        closePast()
        if isOwn { try commit(mayDefer: mayDefer, tag: tag) }
        if pendingCommit == nil { sink.completed(tag) }
        return tag
      } catch {
        // That there is no leadership here to run it again in is no news: its own was lost, and with it what it did.
        if let lost, error.isOfLeadership, error.state == .cannotConnectNow { throw lost }
        // A statement that is its own transaction and has shown nothing yet can be run again unseen.
        guard isOwn, !hasShown, attempt < 5, error.mayPassByItself else { throw error }
        if error.isOfLeadership { lost = error }
        attempt += 1
        abandon()
      }
    }
  }

  /// Runs one statement inside the open transaction; returns its tag. `hasShown` becomes true when the sink is given
  /// something: the columns are held back until a row comes, or the end, so that a statement which fails before has shown
  /// nothing.
  private func perform(
    _ prepared: PreparedStatement, _ parameters: [Datum], _ sink: any ResultSink, _ hasShown: inout Bool
  ) throws(SQLError) -> String {
    let measurement = measurement(prepared)
    do throws(SQLError) {
      let tag = try perform(prepared, parameters, sink, &hasShown, measurement)
      if isSlow { noteSlow(prepared, measurement, failed: false) }
      return tag
    } catch {
      if isSlow { noteSlow(prepared, measurement, failed: true) }
      throw error
    }
  }

  private func perform(
    _ prepared: PreparedStatement, _ parameters: [Datum], _ sink: any ResultSink, _ hasShown: inout Bool,
    _ measurement: Measurement?
  ) throws(SQLError) -> String {
    guard let statement = prepared.statement else { return "" }
    if transaction?.isReadOnly == true, let verb = statement.writingVerb {
      throw readOnlyError(verb)
    }
    switch statement {
    case .query, .insert, .update, .delete, .merge:
      hasRun = true
      return try repeating(&hasShown) { (hasShown) throws(SQLError) in
        let shared =
          prepared.pattern == nil || measurement != nil ? nil : try self.sharedRunner(prepared, parameters)
        if shared == nil { prepared.shared = nil }
        let runner =
          if let shared { shared.runner } else { try self.runner(prepared, for: .given(parameters), measurement) }
        let memory = ProcessMemory.takenByThread
        defer {
          if let plan = prepared.shared { self.judge(plan) }
          self.noteMemory(of: prepared, since: memory)
        }
        // The first rows wait here as long as the statement might have to be run again.
        let reserve = runner.mayMeetConflicts && self.isRepeatable ? RowReserve(runner.columns) : nil
        let tag = unsafe try runner.run(self, shared?.values ?? parameters) { (row) throws(SQLError) in
          if !hasShown {
            if let reserve, unsafe reserve.keeps(row) { return }
            hasShown = true
            try sink.columns(runner.columns)
            unsafe try reserve?.give(sink.row)
          }
          unsafe try sink.row(row)
        }
        if runner.returnsRows, !hasShown {
          hasShown = true
          try sink.columns(runner.columns)
          unsafe try reserve?.give(sink.row)
        }
        return tag
      }
    default:
      if !statement.leavesTransactionUntouched { hasRun = true }
      settleTermination(prepared)
      let counting = CountingSink(sink)
      defer { hasShown = counting.hasShown || routines.termination.hasHappened }
      let tag = try utility(statement, prepared, parameters, counting)
      try counting.flush()
      return tag
    }
  }

  // MARK: Planning

  /// The runner of a statement over rows: kept with it while the catalog stays the same, unless it measures.
  ///
  /// - Parameter isToRun: false while it is only prepared, which a write may be in a read-only transaction.
  func runner(_ prepared: PreparedStatement, _ measurement: Measurement? = nil, isToRun: Bool = true) throws(SQLError)
    -> StatementRunner
  {
    let locks = isToRun || transaction?.isReadOnly != true
    for _ in 0..<8 {
      let catalog = try catalog()
      keepsFigures = catalog.keepsFigures
      if measurement == nil, prepared.catalogSerial == catalog.serial,
        let runner = prepared.runner, !runner.isBusy,
        isPlannedForPath(prepared), isPlannedForSizes(prepared)
      {
        if locks, try !lockTables(runner.lockedTables) { continue }
        guard runner.wasCutOff else { return runner }
        let fresh = try runner.renewed(for: self)
        prepared.runner = fresh
        return fresh
      }
      let binder = try binder(for: prepared)
      if prepared.hasOldTypes, prepared.stopsAtOldTypes {
        prepared.hasStopped = true
        throw SQLError(.datatypeMismatch, "the types of the statement's parameters are to be inferred again")
      }
      let plan = try plan(prepared, binder)
      let locked = plan.lockedTables
      if locks, try !lockTables(locked) { continue }
      let runner = try StatementRunner(plan, self, locking: locked, measuring: measurement == nil ? .none : .some)
      runner.origin = PlanOrigin(of: plan, prepared, self)
      if let measurement {
        measurement.runner = runner
        measurement.printer = PlanPrinter(plan, binder, costs: true, verbose: false)
        return runner
      }
      (prepared.runner, prepared.shared) = (runner, nil)
      prepared.catalogSerial = catalog.serial
      prepared.searchPath = searchPath
      prepared.user = user
      prepared.appliesPolicies = appliesPolicies
      prepared.settingsGeneration = settings.generation
      prepared.plannedSettings = settings.meaning
      return runner
    }
    throw SQLError(
      .serializationFailure, "the tables of the statement kept changing", hint: "Run the statement again.")
  }

  /// Whether the statement was planned for the search path of now: compared only when a setting has changed.
  private func isPlannedForPath(_ prepared: PreparedStatement) -> Bool {
    if prepared.settingsGeneration == settings.generation { return true }
    guard prepared.searchPath == searchPath, prepared.user == user, prepared.appliesPolicies == appliesPolicies else {
      return false
    }
    prepared.settingsGeneration = settings.generation
    return true
  }

  /// Whether the tables are still what it was planned for: compared only when one of all has changed much.
  private func isPlannedForSizes(_ prepared: PreparedStatement) -> Bool {
    let generation = database.statistics.sizes.generation
    if prepared.plannedSizes == generation { return true }
    guard database.statistics.marks(Set(prepared.tableMarks.keys)) == prepared.tableMarks else { return false }
    prepared.plannedSizes = generation
    return true
  }

  /// Plans a statement over rows.
  func plan(_ prepared: PreparedStatement) throws(SQLError) -> PlannedStatement {
    try plan(prepared, binder(for: prepared))
  }

  func binder(for prepared: PreparedStatement) throws(SQLError) -> Binder {
    let binder = try makeBinder(parameterTypes: prepared.bindingTypes, checksRights: !prepared.isInternal)
    if !prepared.areTypesFixed {
      prepared.inference = (binder.catalog.serial, searchPath)
    } else if let known = prepared.inference, known != (binder.catalog.serial, searchPath) {
      prepared.hasOldTypes = prepared.parameterTypes != prepared.givenTypes
    }
    binder.resolver.allowsParameters = !prepared.isSimple
    binder.isInternal = prepared.isInternal
    binder.variables = prepared.variables
    binder.transitions = prepared.transitions
    binder.allowInlinedQueries()
    return binder
  }

  func plan(_ prepared: PreparedStatement, _ binder: Binder) throws(SQLError) -> PlannedStatement {
    let planner = makePlanner(binder, reading: prepared.rowsRead)
    planner.mostMembers = prepared.mostMembers
    planner.seeksRareValues = prepared.isInternal && isActingForKey
    guard let statement = prepared.statement else { preconditionFailure("nothing to plan") }
    prepared.plannedSizes = database.statistics.sizes.generation
    let planned = try SQLSession.plan(statement, binder, planner)
    (prepared.mayPass, prepared.namesTime, prepared.mayHaveTimes) = (
      binder.mayPass, binder.namesTime, binder.mayHaveTimes
    )
    prepared.fittedParameters = binder.fittedParameters
    prepared.tableMarks = database.statistics.marks(planner.counted)
    let columns = planned.returnsRows ? planned.columns.map(\.description) : nil
    if prepared.isResultFixed, !prepared.hasColumns(columns) { throw SQLError.resultTypeChanged }
    prepared.describe(parameterTypes: planned.parameterTypes, columns: columns)
    return planned
  }

  static func plan(
    _ statement: Syntax.Statement, _ binder: Binder, _ planner: Planner
  ) throws(SQLError) -> PlannedStatement {
    switch statement {
    case .query(let query):
      var bound = try binder.bind(query, parent: binder.variables?.scope)
      for index in bound.columns.indices {
        bound.columns[index].expression = try binder.resolver.settle(bound.columns[index].expression)
      }
      try settleParameters(binder)
      try binder.checkRights()
      return try finished(planner.plan(bound), planner)
    case .insert, .update, .delete, .merge:
      let bound = try binder.modification(statement, binder.variables?.scope)
      try settleParameters(binder)
      try binder.checkRights()
      return try finished(planner.plan(bound), planner)
    default: preconditionFailure("not a statement over rows")
    }
  }

  private static func finished(_ plan: PlannedStatement, _ planner: Planner) throws(SQLError) -> PlannedStatement {
    if planner.isTooDeep { throw StackGuard.tooDeep() }
    if planner.hasTooManyMembers { throw SQLError(.featureNotSupported, "a shared plan would be too large") }
    if planner.isStopped { throw SQLError.interruption(StopSignal.current) }
    return plan
  }

  /// Parameters that nothing gave a type are an error, as in PostgreSQL.
  static func settleParameters(_ binder: Binder) throws(SQLError) {
    let types = binder.resolver.parameterTypes
    for n in binder.rowParameters where n <= types.count && types[n - 1].id == .unknown {
      _ = try binder.resolver.settle(TypedExpression(.parameter(n), .unknown))
    }
    for (index, type) in binder.resolver.parameterTypes.enumerated() where type.id == .unknown {
      throw SQLError(.indeterminateDatatype, "could not determine data type of parameter $\(index + 1)")
    }
  }
}

extension SQLError {
  /// Whether the same statement, in a transaction of its own, may well succeed over another snapshot.
  fileprivate var mayPassByItself: Bool {
    state == .serializationFailure || state == .deadlockDetected || state == .snapshotTooOld
  }
}

extension PlannedStatement {
  var returnsRows: Bool {
    if case .query = body { return true }
    return !columns.isEmpty
  }
}
