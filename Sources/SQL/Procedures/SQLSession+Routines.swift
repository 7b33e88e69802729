internal import Platform
internal import Syntax
internal import Transactions
internal import Values

// Calls of functions by a session.
//
// 1. A function is compiled once a session and kept by the identity of its record. What is cached of it names the catalog,
//    the user and the search path that it was planned for.
// 2. A volatile function is apart from the statement that calls it (`Transaction.apart`) from its first own statement on: these
//    see all that was written, and at read committed each takes a fresh snapshot; the calling statement goes on in its own.
//    One that only computes needs neither. A stable or immutable one sees what its caller sees, and writes nothing.
// 3. What a function does is the transaction's writes; its text is never in the log.
// 4. Recursion ends with the stack (`StackGuard`): 54001.

/// What a session keeps of functions.
struct RoutineState {
  struct Key: Hashable {
    var routine: ObjectIdentifier
    /// The table of a trigger's function, and the types of a polymorphic one.
    var table: ObjectID?
    /// One with transition tables has names of its own.
    var trigger: ObjectID?
    var types: [SQLType]
  }
  var programs: [Key: Program] = [:]
  var epochs: [RoutineEpoch] = []
  var current: (epoch: RoutineEpoch, settings: UInt64)?
  var casts: [[SQLType]: CompiledExpression] = [:]
  var emptyPlan: PlannedStatement?
  /// How many calls are under way.
  var depth = 0
  /// Unsafe: it is kept alive by whoever has entered it.
  unowned(unsafe) var innermost: Activation?
  /// How the callers of the volatile functions under way read, the innermost last: known of those that ran a statement.
  var asides: [(transaction: Transaction, reads: Transaction.Aside)?] = []
  /// How many of them run with their owner's rights.
  var definers = 0
  /// Whether an owner's code runs in another role's session: see `restricted(to:)`.
  var isRestricted = false
  /// What the call under way has SET without LOCAL.
  var lastingSettings: Set<String> = []
  var cursorNumber = 0
  /// How many keys `emptyInPlace` has deleted of each storage.
  var emptiedKeys: [ObjectID: Int] = [:]
  /// What the triggers' functions that run can read of their statement.
  var transitions: [Transitions] = []
  typealias Transitions = (tables: [String: SetFunction], rows: [String: KeptRows])
  var termination = Termination()

  /// For a session's end. The plans of a trigger's function that writes to its own table keep that function.
  func dismantle() { for program in programs.values { program.body = .steps(Steps([])) } }
}

extension SQLSession {
  package var isInRoutine: Bool { routines.depth > 0 }

  // MARK: What calls need

  func emptyPlan() throws(SQLError) -> PlannedStatement {
    if let known = routines.emptyPlan { return known }
    let binder = try makeBinder()
    let plan = makePlanner(binder).plan(BoundQuery(plan: .oneRow, columns: []))
    routines.emptyPlan = plan
    return plan
  }

  /// The conversion of a value for a variable.
  func cast(_ from: SQLType, _ to: SQLType) throws(SQLError) -> CompiledExpression {
    // A domain's constraints and a composite type's fields may have changed: that empties the table.
    if to.needsCatalog { _ = routineEpoch }
    if let known = routines.casts[[from, to]] { return known }
    let registry = to.needsCatalog ? try makeBinder(checksRights: false).resolver.registry : database.registry
    let resolver = Resolver(registry: registry, format: textFormat)
    let value = TypedExpression.column(0, from.id == .unknown ? .text : from)
    let cast = try CompiledExpression(try resolver.assigned(value, to: to))
    if routines.casts.count > 256 { routines.casts.removeAll() }
    routines.casts[[from, to]] = cast
    return cast
  }

  /// What names mean now.
  var routineEpoch: RoutineEpoch {
    (isEpochCurrent ? routines.current?.epoch : nil) ?? refreshEpoch()
  }
  /// Its number, for which nothing is counted.
  var epochNumber: Int { (isEpochCurrent ? routines.current?.epoch.number : nil) ?? refreshEpoch().number }

  private var isEpochCurrent: Bool {
    guard routines.current?.settings == settings.generation,
      let shared = unsafe pastCatalog.uncounted ?? localCatalog.uncounted ?? (catalogAtSnapshot?.catalog).uncounted
    else { return false }
    return unsafe shared.use {
      hasTemporary ? seen($0) === routines.current?.epoch.catalog : $0 === routines.current?.epoch.catalog
    }
  }

  @discardableResult
  func refreshEpoch() -> RoutineEpoch {
    if !routines.casts.isEmpty { routines.casts = routines.casts.filter { !$0.key.contains(where: \.needsCatalog) } }
    let catalog = (try? self.catalog()) ?? .empty
    let epoch: RoutineEpoch
    if let known = routines.epochs.first(where: {
      $0.catalog === catalog && $0.user == user && $0.searchPath == searchPath
    }) {
      epoch = known
    } else {
      epoch = RoutineEpoch(number: (routines.epochs.last?.number ?? 0) + 1, catalog, searchPath, user)
      if routines.epochs.count >= 8 { routines.epochs.removeFirst() }
      routines.epochs.append(epoch)
    }
    routines.current = (epoch, settings.generation)
    return epoch
  }

  func freshCursorName() -> String {
    routines.cursorNumber += 1
    return "<unnamed portal \(routines.cursorNumber)>"
  }

  /// Tables that statements of the running trigger's function can read by name.
  var transitionTables: [String: SetFunction] { routines.transitions.last?.tables ?? [:] }

  /// What the client is told a RAISE as; nil where it is not to hear of it.
  func severity(of level: Syntax.Raise.Level) -> SQLNotice.Severity? {
    let least = settings.frequent.leastMessage
    switch level {
    case .debug: return least <= .debug ? .debug : nil
    case .log: return nil
    case .info: return .info
    case .warning: return least <= .warning ? .warning : nil
    case .notice, .exception: return least <= .notice ? .notice : nil
    }
  }

  /// RAISE of anything but an exception.
  func tell(_ level: Syntax.Raise.Level, _ content: SQLError) {
    guard let severity = severity(of: level) else { return }
    noticesGiven += 1
    notice(SQLNotice(severity, content))
  }

  /// `plpgsql.variable_conflict`.
  private var namePreference: Syntax.Body.Preference {
    switch setting("plpgsql.variable_conflict") {
    case "use_variable": .variable
    case "use_column": .column
    default: .neither
    }
  }

  // MARK: Statements of functions

  /// The runner of a statement within a function.
  func innerRunner(
    _ prepared: PreparedStatement, for values: ParameterValues, isVolatile: Bool
  ) throws(SQLError) -> StatementRunner {
    try beginInner(prepared, isVolatile: isVolatile)
    return try keptRunner(prepared, for: values)
  }

  /// The same for EXECUTE, with the values that it is to run with: its constants where it shares the plan of others.
  func innerRunner(
    dynamic prepared: PreparedStatement, _ arguments: [Datum], isVolatile: Bool
  ) throws(SQLError) -> (runner: StatementRunner, values: [Datum]) {
    try beginInner(prepared, isVolatile: isVolatile)
    if let shared = try sharedRunner(prepared) { return shared }
    return (try keptRunner(prepared, for: .given(arguments)), arguments)
  }

  private func beginInner(_ prepared: PreparedStatement, isVolatile: Bool) throws(SQLError) {
    switch prepared.statement {
    case .query?, .insert?, .update?, .delete?, .merge?: break
    default:
      throw SQLError(
        .featureNotSupported, "within a function only SELECT, INSERT, UPDATE and DELETE give rows",
        hint: "Run the statement outside of functions.")
    }
    if let statement = prepared.statement { try checkInner(statement, isVolatile: isVolatile) }
    try beginReading(isVolatile: isVolatile)
  }

  /// Before a statement of a function, and before an expression that may read tables.
  func beginReading(isVolatile: Bool) throws(SQLError) {
    stepAside()
    if isVolatile, transaction?.isolation == .readCommitted { try freshSnapshot() }
    hasRun = true
    // A new snapshot forgets a cancellation that was meant for a wait before it.
    try checkInterrupt()
  }

  private func keptRunner(_ prepared: PreparedStatement, for values: ParameterValues) throws(SQLError)
    -> StatementRunner
  {
    let runner = try runner(prepared, for: values)
    if let key = prepared.dynamicKey.take() { dynamicStatements.note(key, prepared) }
    return runner
  }

  private func checkInner(_ statement: Syntax.Statement, isVolatile: Bool) throws(SQLError) {
    guard let verb = statement.writingVerb else { return }
    if !isVolatile { throw SQLError(.featureNotSupported, "\(verb) is not allowed in a non-volatile function") }
    if transaction?.isReadOnly == true { throw readOnlyError(verb) }
  }

  /// A statement that is not over rows; gives its tag, if it has one.
  @discardableResult
  func innerUtility(
    _ prepared: PreparedStatement, _ statement: Syntax.Statement, _ parameters: @autoclosure () -> [Datum],
    isVolatile: Bool
  ) throws(SQLError) -> String? {
    switch statement {
    case .transaction(let control):
      if case .setConstraints = control.kind { break }
      try innerControl(control)
      return nil
    case .vacuum(let vacuum) where !vacuum.isVacuum: break
    case .reindex(let reindex) where !reindex.concurrently && (reindex.kind == .index || reindex.kind == .table): break
    case .vacuum, .reindex, .checkpoint, .discard:
      throw SQLError(
        .featureNotSupported, "this statement cannot be executed from a function",
        hint: "Run it outside of functions.")
    case .copy:
      throw SQLError(.featureNotSupported, "cannot COPY to/from client in PL/pgSQL")
    case .prepare, .execute, .deallocate, .declareCursor, .fetch, .closeCursor, .explain:
      throw SQLError(
        .featureNotSupported, "this statement is not supported in a function", hint: "Use EXECUTE, OPEN and FETCH.")
    default: break
    }
    try checkInner(statement, isVolatile: isVolatile)
    stepAside()
    if isVolatile, transaction?.isolation == .readCommitted { try freshSnapshot() }
    if !statement.leavesTransactionUntouched { hasRun = true }
    let values: [Datum] =
      switch statement {
      case .call, .createTableAs: parameters()
      default: []
      }
    let tag = try utility(statement, prepared, values, InnerSink(self))
    refreshEpoch()
    return tag
  }

  /// What EXPLAIN or SHOW answers, as a query that gives the same rows; nil if they have several columns.
  func answer(
    of prepared: PreparedStatement, _ arguments: [Datum], isVolatile: Bool
  ) throws(SQLError) -> PreparedStatement? {
    guard let statement = prepared.statement else { return nil }
    if case .explain(let explain) = statement { try checkInner(explain.statement, isVolatile: isVolatile) }
    stepAside()
    if isVolatile, transaction?.isolation == .readCommitted { try freshSnapshot() }
    let sink = TextSink(self)
    _ = try utility(statement, prepared, arguments, sink)
    guard sink.columns.count == 1, let column = sink.columns.first else { return nil }
    let lines = sink.lines.map(SQLWriter.literal).joined(separator: ", ")
    let type = column.type.id == .json ? "json" : "text"
    let text =
      "SELECT line::\(type) AS \(SQLWriter.quoted(column.name)) FROM unnest(ARRAY[\(lines)]::text[]) AS t (line)"
    return PreparedStatement(
      text: text, statement: try SQLParser.parse(text).first?.statement, position: 0, parameterTypes: [])
  }

  // MARK: Subtransactions

  func beginSubtransaction() -> Int {
    stepAside()
    savepoint("")
    return savepoints.count - 1
  }

  func endSubtransaction(_ depth: Int) {
    guard savepoints.indices.contains(depth) else { return }
    transaction?.release(savepoints[depth].savepoint)
    for (_, cursor) in cursors where cursor.depth > depth { cursor.depth = depth }
    savepoints.removeSubrange(depth...)
  }

  /// Undoes what was done since; false if the transaction cannot go on.
  func undoSubtransaction(_ depth: Int) -> Bool {
    guard savepoints.indices.contains(depth), let transaction else { return false }
    returnTo(savepoint: depth)
    transaction.release(savepoints[depth].savepoint)
    savepoints.removeSubrange(depth...)
    refreshEpoch()
    return transaction.state == .active
  }

  // MARK: Calls

  /// Before a function is called, which may be the one that calls.
  @inline(__always)
  func checkDepth() throws(SQLError) { if StackGuard.isLow { throw SQLSession.tooDeep() } }

  private static func tooDeep() -> SQLError {
    SQLError(
      .tooComplex, "stack depth limit exceeded",
      hint: "A function or a trigger calls itself without end, or too deeply.")
  }

  /// Runs `body` as a call of the routine: with its owner's rights and its settings, where it says so.
  func calling<T>(_ routine: Routine?, _ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    try checkDepth()
    try checkInterrupt()
    routines.depth += 1
    // Its statements are none of a foreign key's, though one may have called it.
    let (wasActing, outerLate) = (isActingForKey, lateChecks)
    (isActingForKey, lateChecks) = (false, CheckQueue())
    let mayTerminate = routines.termination.isAllowed
    if let routine, !routine.mayTerminate { routines.termination.isAllowed = false }
    defer {
      routines.depth -= 1
      (isActingForKey, lateChecks) = (wasActing, outerLate)
      routines.termination.isAllowed = mayTerminate
    }
    guard let routine, routine.changesSettings else { return try inSnapshot(routine, body) }
    let descriptor = routine.descriptor
    let isDefiner = descriptor.isSecurityDefiner
    var old: [(name: String, value: String?)] = []
    old.reserveCapacity(descriptor.settings.count + 1)
    let outerLocal = localSettings
    let outerLasting = routines.lastingSettings
    routines.lastingSettings = []
    var hasEnded = false
    let outerGeneration = settings.generation
    var ownGeneration: UInt64?
    defer {
      let isUnchanged = settings.generation == ownGeneration
      if isDefiner { routines.definers -= 1 }
      // SET without LOCAL outlives the call, unless that fails.
      let kept = hasEnded ? routines.lastingSettings : []
      routines.lastingSettings = outerLasting.union(kept)
      for (name, value) in old.reversed() where !kept.contains(name) {
        if let value { settings.set(name, value) } else { settings.reset(name) }
        // SET LOCAL within the call ends with it.
        if !localSettings.isEmpty || !outerLocal.isEmpty { localSettings[name] = outerLocal[name] }
      }
      // A setting that was not there is empty now.
      if isUnchanged, kept.isEmpty, old.allSatisfy({ $0.value != nil }) { settings.resume(generation: outerGeneration) }
    }
    if isDefiner { routines.definers += 1 }
    // What the function sets, its caller must be allowed to set.
    for (name, value) in descriptor.settings {
      if name != "search_path" {
        try refuseOtherUser(name)
        _ = try authorize(name, value)
      }
      old.append((name, settings.value(name)))
      settings.set(name, value)
    }
    if isDefiner {
      let owner = try catalog().role(descriptor.owner)?.name ?? "none"
      old.append(("role", settings.value("role")))
      settings.set("role", owner)
    }
    ownGeneration = settings.generation
    let result = try inSnapshot(routine, body)
    hasEnded = true
    return result
  }

  /// Runs `body` with a schema before all others of the search path.
  func looking<T>(in schema: String, _ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    let old = settings.value("search_path") ?? ""
    defer { settings.set("search_path", old) }
    settings.set("search_path", SQLWriter.quoted(schema) + (old.isEmpty ? "" : ", " + old))
    return try body()
  }

  private func inSnapshot<T>(_ routine: Routine?, _ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    guard transaction != nil, routine?.isVolatile ?? true else { return try body() }
    routines.asides.append(nil)
    defer { if let caller = routines.asides.removeLast() { caller.transaction.endApart(caller.reads) } }
    return try body()
  }

  /// Before a statement of a function: from here on the innermost volatile one under way reads apart from its caller.
  func stepAside() {
    guard case .some(.none) = routines.asides.last, let transaction else { return }
    routines.asides[routines.asides.count - 1] = (transaction, transaction.beginApart())
  }

  /// The compiled routine.
  func program(
    _ routine: Routine, types: [SQLType] = [], table: TableDescriptor? = nil, trigger: ObjectID? = nil
  ) throws(SQLError) -> Program {
    let key = RoutineState.Key(routine: ObjectIdentifier(routine), table: table?.id, trigger: trigger, types: types)
    let catalog = try catalog()
    if let known = routines.programs[key], !known.dependsOnCatalog || known.catalogSerial == catalog.serial,
      known.routine === routine
    {
      return known
    }
    let program = try ProgramMaker(catalog: catalog, searchPath: searchPath, preference: namePreference)
      .make(routine, types: types, table: table)
    if routines.programs.count > 1000 { routines.programs.removeAll() }
    // Those of the routine before it was replaced.
    for (old, known) in routines.programs
    where known.routine !== routine && known.routine?.descriptor.id == routine.descriptor.id {
      routines.programs[old] = nil
    }
    routines.programs[key] = program
    return program
  }

  func checkExecute(_ descriptor: RoutineDescriptor) throws(SQLError) {
    let rights = try rights()
    if rights.isSuperuser { return }
    guard rights.privileges(.function, .object(descriptor.id), owner: descriptor.owner).contains(.execute) else {
      throw Rights.denied(descriptor.kind == .procedure ? "procedure" : "function", descriptor.name)
    }
  }

  /// Runs a program; `body` reads what it gave.
  func activate<T>(
    _ program: Program, _ arguments: (Activation) throws(SQLError) -> Void,
    _ body: (Activation) throws(SQLError) -> T
  ) throws(SQLError) -> T {
    let activation: Activation
    if let idle = program.idle.popLast() { activation = idle } else { activation = try Activation(program, self) }
    activation.enter()
    defer { activation.leave() }
    activation.location = .entry
    do throws(SQLError) {
      try arguments(activation)
      try activation.runBody()
      let result = try body(activation)
      activation.finish()
      if program.idle.count < 8 { program.idle.append(activation) }
      return result
    } catch {
      // What was cut off in the middle is not used again.
      throw activation.placed(error)
    }
  }

  /// Calls a function with these arguments; `body` reads what it gave.
  private func call<T>(
    _ routine: Routine, _ types: [SQLType], _ known: Callable?, _ arguments: Arguments,
    _ body: (Activation) throws(SQLError) -> T
  ) throws(SQLError) -> T {
    let epoch = routineEpoch
    if known == nil { try checkExecute(routine.descriptor) }
    return try calling(routine) { () throws(SQLError) in
      let program: Program
      if let known {
        program = known.program
      } else {
        program = try self.program(routine, types: types)
        epoch[routine, types] = Callable(program)
      }
      return try self.activate(
        program,
        { (activation) throws(SQLError) in
          if program.returnsSet || !program.columns.isEmpty {
            activation.rows = self.keptRows(width: program.columns.count)
          }
          try activation.take(arguments)
        }, body)
    }
  }

  /// The function as the user may call it; nil where that is found out within the call.
  @inline(__always)
  private func callable(_ routine: Routine, _ types: [SQLType]) throws(SQLError) -> Callable? {
    if let known = routineEpoch[routine, types] { return known }
    return try makeCallable(routine, types)
  }

  private func makeCallable(_ routine: Routine, _ types: [SQLType]) throws(SQLError) -> Callable? {
    // Its own settings say what its names mean.
    if routine.changesSettings { return nil }
    // Constant calls in its body are computed when it is made: it may be one that calls itself.
    try checkDepth()
    try checkExecute(routine.descriptor)
    let epoch = routineEpoch
    let program = try self.program(routine, types: types)
    let callable = Callable(program, ComputedFunction(program, self))
    epoch[routine, types] = callable
    return callable
  }

  /// A function in an expression: its value, in `arena`.
  func call(
    _ routine: Routine, _ types: [SQLType], _ arguments: Arguments, into arena: Arena
  ) throws(SQLError) -> Value {
    guard !routine.isTrigger else {
      throw SQLError(.featureNotSupported, "trigger functions can only be called as triggers")
    }
    let known = try callable(routine, types)
    if let computed = known?.computed, computed.takes(arguments) {
      return try computed.call(arguments, into: arena, self)
    }
    return try call(routine, types, known, arguments) { (activation) throws(SQLError) in
      try activation.scalarResult().copied(into: arena)
    }
  }

  /// The rows of a function that returns a set or a record.
  func rows(of routine: Routine, _ types: [SQLType], _ arguments: Arguments) throws(SQLError) -> KeptRows {
    let known = routineEpoch[routine, types]
    return try call(routine, types, known, arguments) { (activation) throws(SQLError) in
      if !activation.program.returnsSet { try activation.addRecordResult() }
      return activation.rows ?? self.keptRows(width: activation.program.columns.count)
    }
  }

  /// Plans what a function in SQL says, so that CREATE FUNCTION tells what is wrong with it.
  func validate(_ program: Program) throws(SQLError) {
    refreshEpoch()
    let activation = try Activation(program, self)
    activation.begin()
    try activation.validate()
  }

  /// DO.
  func run(_ block: Syntax.DoBlock) throws(SQLError) -> String {
    if let language = block.language, language.text != "plpgsql" { throw ProgramMaker.unknownLanguage(language) }
    let program: Program
    do throws(SQLError) {
      program = try ProgramMaker(catalog: try catalog(), searchPath: searchPath, preference: namePreference)
        .make(block.body)
    } catch { throw ProgramMaker.moved(error, to: block.bodyPosition) }
    try calling(nil) { () throws(SQLError) in
      try self.activate(program, { _ in }, { _ in })
    }
    return "DO"
  }
}

/// Keeps rows of one text each.
private final class TextSink: ResultSink {
  private unowned let session: SQLSession
  private(set) var columns: [ColumnDescription] = []
  private(set) var lines: [String] = []
  init(_ session: SQLSession) { self.session = session }
  func columns(_ columns: [ColumnDescription]) throws(SQLError) { self.columns = columns }
  func row(_ values: UnsafeBufferPointer<Value>) throws(SQLError) {
    if let value = unsafe values.first { lines.append(value.isNull ? "" : value.string) }
  }
  func completed(_ tag: String) {}
  func notice(_ notice: SQLNotice) { session.notice(notice) }
}

/// Takes what a statement within a function tells; rows are nobody's.
final class InnerSink: ResultSink {
  private unowned let session: SQLSession
  init(_ session: SQLSession) { self.session = session }
  func columns(_ columns: [ColumnDescription]) throws(SQLError) {}
  func row(_ values: UnsafeBufferPointer<Value>) throws(SQLError) {}
  func completed(_ tag: String) {}
  func notice(_ notice: SQLNotice) { session.notice(notice) }
}
