internal import Platform
package import Syntax
package import Values

extension Syntax.Statement {
  /// The statement over rows that this one is, or has within it: its parameters are the only ones.
  fileprivate var overRows: Syntax.Statement? {
    switch self {
    case .query, .insert, .update, .delete, .merge: self
    case .explain(let explain): explain.statement.overRows
    case .declareCursor(let declare): .query(declare.query)
    case .createTableAs(let create): if case .query(let query) = create.source { .query(query) } else { nil }
    default: nil
    }
  }
}

extension SQLSession {
  // MARK: The extended protocol: parse, describe, bind, execute

  /// Parses and plans `text` under `name` (empty: the unnamed statement, which is replaced).
  ///
  /// - Parameter parameterTypes: the types of $1, $2, …; unknown (705) or missing ones are inferred.
  /// - Parameter isFromParse: it is a client's Parse, whose columns must stay as they are now, because the client may not ask
  ///   for them again: after a change of the tables running it fails with 0A000, as PostgreSQL has it and drivers expect.
  /// - Throws: what parsing and planning raise; 42601 for more than one statement; 42P05 for a name in use.
  @discardableResult
  package func prepare(
    _ name: String, _ text: String, parameterTypes: [SQLType] = [], isFromParse: Bool = false
  ) throws(SQLError) -> PreparedStatement {
    startClock()
    return try attended { () throws(SQLError) in
      try self.plan(name, text, parameterTypes, isFromParse: isFromParse)
    }
  }

  private func plan(
    _ name: String, _ text: String, _ parameterTypes: [SQLType], isFromParse: Bool
  ) throws(SQLError) -> PreparedStatement {
    do throws(SQLError) {
      if block == .failed {
        let parsed = try SQLParser.parseStatement(text, escapes: settings.frequent.escapesStrings)
        guard let statement = parsed?.statement, case .transaction = statement else {
          throw SQLError.transactionAborted
        }
      }
      guard name.isEmpty || prepared[name] == nil else {
        throw SQLError(.duplicatePreparedStatement, "prepared statement \"\(name)\" already exists")
      }
      if !name.isEmpty { try StatementMemory.requireRoom(for: "another prepared statement") }
      let statement =
        try text.utf8.starts(with: Self.movedMark.utf8)
        ? makeMoved(text, parameterTypes)
        : findOrMake(text, parameterTypes, hasName: !name.isEmpty, isFromParse: isFromParse)
      (statement.isResultFixed, statement.isHeld) = (isFromParse, !name.isEmpty)
      prepared[name] = statement
      if !name.isEmpty { unrevertedChanges &+= 1 }
      return statement
    } catch {
      statementFailed()
      throw error
    }
  }

  // MARK: Function calls

  /// Calls a function by its number, as a statement of its own whose one row has one value.
  ///
  /// - Parameter parameters: gives the arguments, once their types are known.
  /// - Throws: undefined_function (42883), or what the function does.
  package func call(
    _ function: UInt32, _ sink: any ResultSink, parameters: (PreparedStatement) throws(SQLError) -> [Datum]
  ) throws(SQLError) {
    startClock()
    self.sink = sink
    defer { self.sink = nil }
    try attended { () throws(SQLError) in
      let statement: PreparedStatement
      let arguments: [Datum]
      do throws(SQLError) {
        guard self.block != .failed else {
          throw SQLError.transactionAborted
        }
        guard let (name, types) = self.signature(of: function) else {
          throw SQLError(.undefinedFunction, "function with OID \(function) does not exist")
        }
        let values = types.indices.map { "$\($0 + 1)" }.joined(separator: ", ")
        statement = try self.makePrepared("SELECT \(name)(\(values))", types)
        arguments = try parameters(statement)
      } catch {
        self.statementFailed()
        throw error
      }
      try self.run(statement, arguments, sink)
      if self.block == .implicit { try self.commit(mayDefer: false) }
    }
  }

  /// How a function of this number is called, and with what types.
  private func signature(of function: UInt32) -> (name: String, types: [SQLType])? {
    if let routine = newestCatalog?.routine(ObjectID(function)), let schema = newestCatalog?.schema(routine.schema) {
      return ("\(SQLWriter.quoted(schema.name)).\(SQLWriter.quoted(routine.name))", routine.inputs.map(\.type))
    }
    guard let entry = FunctionNumbers.entry(Int(function)) else { return nil }
    let types = entry.arguments.map { $0.info.isPseudo ? SQLType.unknown : SQLType($0) }
    return ("pg_catalog.\(SQLWriter.quoted(entry.name))", types)
  }

  /// Many drivers make a statement anew for each time that they run it: the unnamed one, or one whose name they give up again.
  private func findOrMake(_ text: String, _ types: [SQLType], hasName: Bool, isFromParse: Bool) throws(SQLError)
    -> PreparedStatement
  {
    let key = RepeatedStatements.Key(
      text: text.withoutTags, types: types, hasName: hasName, escapesStrings: settings.frequent.escapesStrings)
    if block != .failed, let known = repeated.find(key, settings: settings.meaning) ?? longStatement(like: key),
      !known.isHeld
    {
      (known.text, known.isResultFixed) = (text, false)
      if hasName { known.prepareTime = EvaluationContext.clock() }
      let columns = known.columns
      defer { if isFromParse, !known.hasColumns(columns) { known.columnChanges += 1 } }
      try inferringTypes(of: known) { () throws(SQLError) in try self.describeRows(of: known, mayAddPlan: false) }
      return known
    }
    let statement = try makePrepared(text, types, sharingAs: isFromParse ? key : nil)
    repeated.note(key, statement)
    return statement
  }

  /// The unnamed statement, where a text that is too long to be kept comes twice in a row: a load's next batch.
  private func longStatement(like key: RepeatedStatements.Key) -> PreparedStatement? {
    guard !key.hasName, key.text.utf8.count > RepeatedStatements.longestText, let last = prepared[""],
      last.runner != nil,
      last.plannedSettings == settings.meaning, !last.mayPass, last.givenTypes == key.types,
      last.escapesStrings == key.escapesStrings, last.text.utf8.elementsEqual(key.text.utf8)
    else { return nil }
    return last
  }

  private func describeRows(of prepared: PreparedStatement, mayAddPlan: Bool) throws(SQLError) {
    if try !describeByPattern(prepared, mayAdd: mayAddPlan) { _ = try runner(prepared, isToRun: false) }
  }

  /// Runs `plan`, which may give the statement's parameters other types.
  func inferringTypes(of statement: PreparedStatement, _ plan: () throws(SQLError) -> Void) throws(SQLError) {
    try inTransaction { () throws(SQLError) in
      if statement.hasOldTypes { statement.runner = nil }
      // It stays so if planning fails half way.
      (statement.areTypesFixed, statement.hasOldTypes) = (false, true)
      defer {
        statement.areTypesFixed = true
        if statement.hasOldTypes { statement.runner = nil }
      }
      try plan()
      statement.hasOldTypes = false
    }
  }

  /// - Parameter key: of a client's Parse, which may share the plan of its pattern.
  func makePrepared(_ text: String, _ given: [SQLType], sharingAs key: RepeatedStatements.Key? = nil) throws(SQLError)
    -> PreparedStatement
  {
    // A client may name a domain: its values are those of the type beneath it.
    let types = given.map { TypeID($0.number).isDomain ? SQLType(number: $0.number).base : $0 }
    let parsed = try SQLParser.parseStatement(text, escapes: settings.frequent.escapesStrings)
    let prepared = PreparedStatement(
      text: text, statement: parsed?.statement, position: 0, parameterTypes: types)
    prepared.escapesStrings = settings.frequent.escapesStrings
    guard let parsed, case let statement = parsed.statement else { return prepared }
    if let key {
      (prepared.isFromParse, prepared.hasName) = (true, key.hasName)
      prepared.pattern = sharedPlans.pattern(ofParse: parsed, text: text, types: types, escapes: key.escapesStrings)
    }
    try inferringTypes(of: prepared) { () throws(SQLError) in
      switch statement {
      case .query, .insert, .update, .delete, .merge:
        // A text that comes again is about to keep its own plan.
        try self.describeRows(of: prepared, mayAddPlan: key.map { !self.repeated.hasSeen($0) } ?? false)
      case .call(let call):
        let binder = try self.binder(for: prepared)
        let bound = try binder.procedure(call.call)
        try SQLSession.settleParameters(binder)
        prepared.describe(parameterTypes: binder.resolver.parameterTypes, columns: bound.columns)
        self.keep(bound, with: prepared, binder)
      case .fetch, .execute:
        prepared.borrowsColumns = true
        fallthrough
      default:
        let inner = try statement.overRows.map { (inner) throws(SQLError) in
          try self.parameterTypes(of: inner, in: prepared)
        }
        prepared.describe(parameterTypes: inner ?? types, columns: self.utilityColumns(statement))
      }
    }
    return prepared
  }

  /// By binding alone: a statement within another is planned when that runs.
  private func parameterTypes(of inner: Syntax.Statement, in prepared: PreparedStatement) throws(SQLError) -> [SQLType]
  {
    let binder = try binder(for: prepared.part(inner))
    if case .query(let query) = inner {
      for column in try binder.bind(query, parent: nil).columns { _ = try binder.resolver.settle(column.expression) }
    } else {
      _ = try binder.modification(inner, nil)
    }
    try SQLSession.settleParameters(binder)
    try binder.checkRights()
    return binder.resolver.parameterTypes
  }

  /// Runs `body` in the open transaction, or in one of its own that is dropped afterwards.
  func inTransaction(_ body: () throws(SQLError) -> Void) throws(SQLError) {
    if block == .failed { return }
    if transaction != nil {
      try freshSnapshot()
      return try body()
    }
    try begin(.init())
    defer { abandon() }
    try body()
  }

  /// The columns that a statement which is not over rows returns.
  private func utilityColumns(_ statement: Syntax.Statement) -> [ColumnDescription]? {
    switch statement {
    case .show(let show):
      if show.name == "all" {
        return ["name", "setting", "description"].map { ColumnDescription(name: $0, type: .text) }
      }
      return [ColumnDescription(name: Settings.byName[show.name]?.name ?? show.name, type: .text)]
    case .explain(let explain):
      let isJSON = explain.options.contains {
        $0.name == "format" && [.word("json"), .string("json")].contains($0.value)
      }
      return [ColumnDescription(name: "QUERY PLAN", type: isJSON ? .json : .text)]
    case .execute(let execute): return prepared[execute.name.text]?.columns
    case .fetch(let fetch):
      let name = fetch.cursor.text
      return fetch.isMove ? nil : cursors[name]?.columns ?? portals[name]?.columns
    default: return nil
    }
  }

  /// The statement under `name`.
  ///
  /// - Throws: 26000.
  package func statement(_ name: String) throws(SQLError) -> PreparedStatement {
    guard let statement = prepared[name] else {
      let shown =
        name.isEmpty ? "unnamed prepared statement does not exist" : "prepared statement \"\(name)\" does not exist"
      statementFailed()
      throw SQLError(SQLState(rawValue: "26000"), shown)
    }
    if statement.borrowsColumns {
      statement.describe(parameterTypes: statement.parameterTypes, columns: statement.statement.flatMap(utilityColumns))
    }
    return statement
  }

  package func closeStatement(_ name: String) {
    prepared.removeValue(forKey: name)?.isHeld = false
    unrevertedChanges &+= 1
  }

  /// Makes a portal of a statement and its parameters' values.
  ///
  /// - Throws: 08P01 for a wrong number of parameters; 26000.
  @discardableResult
  package func bind(
    _ portal: String, statement name: String, parameters: [Datum]
  ) throws(SQLError) -> Portal {
    let statement = try statement(name)
    return try bind(portal, statement, parameters)
  }

  @discardableResult
  package func bind(
    _ portal: String, _ statement: PreparedStatement, _ parameters: [Datum]
  ) throws(SQLError) -> Portal {
    guard parameters.count == statement.parameterTypes.count else {
      statementFailed()
      throw SQLError(
        .protocolViolation,
        "bind message supplies \(parameters.count) parameters, but prepared statement requires \(statement.parameterTypes.count)"
      )
    }
    if block == .failed, statement.statement.map(SQLSession.endsBlock) != true { throw SQLError.transactionAborted }
    guard portal.isEmpty || !hasCursor(portal) else {
      statementFailed()
      throw SQLError(.duplicateCursor, "cursor \"\(portal)\" already exists")
    }
    let bound = Portal(statement, parameters)
    bound.depth = savepoints.count
    if statement.borrowsColumns { bound.borrowedTypes = statement.columns?.map(\.type.id) }
    portals[portal] = bound
    return bound
  }

  /// Portals and cursors have their names in common.
  func hasCursor(_ name: String) -> Bool { cursors[name] != nil || !name.isEmpty && portals[name] != nil }

  /// - Throws: 34000; 24000 where that would end the statement that says so.
  func closeCursor(_ name: Syntax.Name) throws(SQLError) {
    guard hasCursor(name.text) else { throw SQLSession.noCursor(name) }
    let (cursor, portal) = (cursors[name.text], name.text.isEmpty ? nil : portals[name.text])
    guard portal?.isRunning != true, (cursor?.rows ?? portal?.rows)?.isRunning != true else {
      throw SQLError(SQLState(rawValue: "24000"), "cannot drop active portal \"\(name.text)\"")
    }
    if cursor == nil { closePortal(name.text) } else { cursors[name.text] = nil }
  }

  /// CLOSE ALL, but for the portal that says so.
  func closeCursors() {
    cursors = [:]
    portals.removeAll { !$0.isRunning && $0.rows?.isRunning != true }
  }

  /// Before a portal begins: what it names may be something else by now.
  private func checkTypes(of portal: Portal) throws(SQLError) {
    try portal.checkTypes()
    guard let bound = portal.borrowedTypes, let now = portal.statement.statement.flatMap(utilityColumns) else { return }
    guard bound == now.map(\.type.id) else { throw SQLError.resultTypeChanged }
  }

  /// The portal under `name`; a cursor of DECLARE is one.
  ///
  /// - Throws: 34000.
  package func portal(_ name: String) throws(SQLError) -> Portal {
    guard let portal = portals[name] ?? cursors[name].map(Portal.init) else {
      statementFailed()
      throw SQLError(SQLState(rawValue: "34000"), "portal \"\(name)\" does not exist")
    }
    return portal
  }

  package func closePortal(_ name: String) {
    if !portals.remove(name) { cursors[name] = nil }
  }

  /// Runs a portal. With `maxRows` > 0 at most so many rows are given: false is returned while there are more (the answer
  /// is then PortalSuspended, and no tag is given). With `isPart` a statement outside of any block is the beginning of an
  /// implicit transaction that `sync` ends; otherwise it is a transaction of its own.
  @discardableResult
  package func execute(
    _ portal: Portal, maxRows: Int = 0, isPart: Bool = false, _ sink: any ResultSink
  ) throws(SQLError) -> Bool {
    (self.sink, portal.isRunning) = (sink, true)
    defer { (self.sink, portal.isRunning) = (nil, false) }
    startClock()
    return try attended { () throws(SQLError) in
      if portal.isComplete, portal.cursor == nil { return try executeAgain(portal, sink) }
      return try self.move(portal, maxRows: maxRows, isPart: isPart, sink)
    }
  }

  private func move(
    _ portal: Portal, maxRows: Int, isPart: Bool, _ sink: any ResultSink
  ) throws(SQLError) -> Bool {
    do throws(SQLError) { if portal.rows == nil { try checkTypes(of: portal) } } catch {
      statementFailed()
      throw error
    }
    if portal.rows == nil, maxRows <= 0 || portal.columns == nil {
      try run(portal.statement, portal.parameters, sink, isPart: isPart, mayDefer: true)
      portal.isComplete = true
      return true
    }
    if block == .failed, portal.rows != nil {
      throw SQLError.transactionAborted
    }
    if portal.rows == nil { try begin(portal, isPart: isPart, sink) }
    guard let rows = portal.rows else { return true }
    if let columns = portal.columns { try sink.columns(columns) }
    if let cursor = portal.cursor { portal.position = cursor.position }
    var given = 0
    var isAtEnd = false
    do throws(SQLError) {
      while !isAtEnd, maxRows <= 0 || given < maxRows {
        guard let row = try rows.row(portal.position + 1) else {
          isAtEnd = true
          break
        }
        // Rows without columns are kept with one.
        let width = min(row.count, portal.columns?.count ?? row.count)
        try unsafe sink.row(UnsafeBufferPointer(start: row.pointer, count: width))
        portal.position += 1
        given += 1
      }
    } catch {
      let told = portal.statement.placed(settled(error))
      statementFailed()
      throw told
    }
    if let plan = portal.statement.shared { judge(plan) }
    portal.cursor?.position = isAtEnd ? rows.count + 1 : portal.position
    guard isAtEnd else { return false }
    portal.isComplete = true
    sink.completed(portal.tag.hasPrefix("SELECT ") ? "SELECT \(given)" : portal.tag)
    return true
  }

  /// A portal that ran to its end has no more rows, and what it did is not done again.
  private func executeAgain(_ portal: Portal, _ sink: any ResultSink) throws(SQLError) -> Bool {
    if portal.statement.statement == nil {
      sink.empty()
      return true
    }
    guard portal.statement.columns != nil else {
      statementFailed()
      throw SQLError(.objectNotInState, "portal cannot be run", detail: "It ran to its end already.")
    }
    switch portal.statement.statement {
    case .insert: sink.completed("INSERT 0 0")
    case .update: sink.completed("UPDATE 0")
    case .delete: sink.completed("DELETE 0")
    case .merge: sink.completed("MERGE 0")
    default: sink.completed("SELECT 0")
    }
    return true
  }

  /// Makes the rows of a portal that is read in pieces: the query is suspended where that is possible.
  private func begin(_ portal: Portal, isPart: Bool, _ sink: any ResultSink) throws(SQLError) {
    portal.depth = savepoints.count
    // Outside of a block, where this call is a transaction of its own, nothing can stay open.
    if block == .explicit || block == .implicit || isPart, case .query = portal.statement.statement {
      do throws(SQLError) {
        if try stream(portal, isPart: isPart) { return }
      } catch {
        let told = portal.statement.placed(settled(error))
        statementFailed()
        throw told
      }
    }
    let keeper = KeepingSink(self, sink)
    try run(portal.statement, portal.parameters, keeper, isPart: isPart)
    portal.rows = CursorRows(keeper.rows ?? keptRows(width: 1))
    (portal.rowColumns, portal.tag) = (keeper.columns, keeper.tag)
  }

  private func stream(_ portal: Portal, isPart: Bool) throws(SQLError) -> Bool {
    guard block != .failed, settings.frequent.idempotencyKey == nil else { return false }
    if block == .none { block = .implicit }
    if transaction == nil { try begin(.init()) } else { try freshSnapshot() }
    let shared = try sharedRunner(portal.statement, portal.parameters)
    let runner = if let shared { shared.runner } else { try runner(portal.statement, for: .given(portal.parameters)) }
    guard runner.canBeSuspended(in: transaction) else { return false }
    hasRun = true
    portal.rows = CursorRows(try RowStream(runner, self, shared?.values ?? portal.parameters), keepingIn: nil)
    (portal.rowColumns, portal.tag) = (runner.columns, "SELECT 0")
    return true
  }

  /// Ends an implicit transaction: Sync. Portals end with it.
  ///
  /// - Parameter sink: takes the notices of deferred triggers.
  package func sync(_ sink: (any ResultSink)? = nil) throws(SQLError) {
    if block == .implicit {
      self.sink = sink
      defer { self.sink = nil }
      try attended { () throws(SQLError) in try self.commit(mayDefer: true) }
    }
    if block == .none { portals.removeAll() }
  }
}

/// Keeps the rows of a portal that is read in pieces.
private final class KeepingSink: ResultSink {
  private let inner: any ResultSink
  private let session: SQLSession
  private(set) var rows: KeptRows?
  private(set) var columns: [ColumnDescription]?
  private(set) var tag = ""
  init(_ session: SQLSession, _ inner: any ResultSink) {
    self.session = session
    self.inner = inner
  }
  func columns(_ columns: [ColumnDescription]) throws(SQLError) {
    self.columns = columns
    rows = session.keptRows(width: columns.count)
  }
  func row(_ values: UnsafeBufferPointer<Value>) throws(SQLError) {
    unsafe try rows?.add(values)
  }
  func completed(_ tag: String) { self.tag = tag }
  func notice(_ notice: SQLNotice) { inner.notice(notice) }
  func empty() { inner.empty() }
}
