internal import Encoding
internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

extension SQLSession {
  /// Runs a statement that is not over rows, inside the open transaction; returns its tag.
  func utility(
    _ statement: Syntax.Statement, _ prepared: PreparedStatement, _ parameters: [Datum], _ sink: any ResultSink
  ) throws(SQLError) -> String {
    switch statement {
    case .set(let set): return try self.set(set, sink)
    case .show(let show): return try self.show(show.name, at: show.position, sink)
    case .reset(let reset):
      if let name = reset.name {
        try change(name, to: nil, local: false)
      } else {
        try resetAll(except: "role")
      }
      return "RESET"
    case .discard(let what): return try discard(what)
    case .prepare(let prepare): return try self.prepare(prepare)
    case .execute(let execute): return try self.execute(execute, sink)
    case .deallocate(let name):
      guard let name else {
        for name in self.prepared.keys where !name.isEmpty { closeStatement(name) }
        return "DEALLOCATE ALL"
      }
      guard self.prepared[name.text] != nil else {
        throw SQLError(
          SQLState(rawValue: "26000"), "prepared statement \"\(name.text)\" does not exist")
      }
      closeStatement(name.text)
      return "DEALLOCATE"
    case .declareCursor(let declare): return try self.declare(declare, prepared, parameters)
    case .fetch(let fetch): return try self.fetch(fetch, sink)
    case .closeCursor(let name):
      guard let name else {
        closeCursors()
        return "CLOSE CURSOR ALL"
      }
      try closeCursor(name)
      return "CLOSE CURSOR"
    case .explain(let explain): return try self.explain(explain, prepared, parameters, sink)
    case .vacuum(let vacuum): return try self.vacuum(vacuum, sink)
    case .doBlock(let block): return try run(block)
    case .call(let call): return try self.call(call, prepared, parameters, sink)
    case .createExtension(let name, _, let ifNotExists):
      guard try catalog().extensions.contains(where: { $0.name == name.text }) else {
        return try define(statement, prepared, parameters, sink)
      }
      let exists = SQLError(.duplicateObject, "extension \"\(name.text)\" already exists", position: name.position)
      guard ifNotExists else { throw exists }
      sink.notice(SQLNotice(.notice, SQLError(.duplicateObject, exists.message + ", skipping")))
      return "CREATE EXTENSION"
    case .database(let change): return try self.change(change, sink)
    case .checkpoint:
      guard try rights().owns(PredefinedRole.checkpoint) else {
        throw SQLError(
          .insufficientPrivilege, "permission denied to execute CHECKPOINT command",
          detail: "Only a superuser or a member of pg_checkpoint may execute this command.")
      }
      // What is committed is durable anyway; this moves it from the log into tables.
      let engine = database.manager.storage
      try EventLoop.blocking { () throws(SQLError) in
        do throws(StorageError) { try engine.flush() } catch { throw SQLError(TransactionError.storage(error)) }
      }
      return "CHECKPOINT"
    case .subscription(let change): return try SubscriptionRunner(self, sink).run(change)
    case .lock(let lock): return try self.lock(lock)
    case .transaction(let control):
      guard case .setConstraints(let names, let deferred) = control.kind else { preconditionFailure("handled before") }
      if block == .none, routines.depth == 0 {
        warn(sink, .noActiveTransaction, "SET CONSTRAINTS can only be used in transaction blocks")
      }
      return try setConstraints(names, deferred)
    case .copy(let copy): return try self.copy(copy, sink)
    case .listen(let channel):
      wish(.listen(channel.text))
      return "LISTEN"
    case .unlisten(let channel):
      wish(channel.map { .unlisten($0.text) } ?? .unlistenAll)
      return "UNLISTEN"
    case .notify(let notify):
      try self.notify(notify.channel.text, notify.payload ?? "")
      return "NOTIFY"
    default: return try define(statement, prepared, parameters, sink)
    }
  }

  // MARK: Settings

  private func set(_ set: Syntax.SetSetting, _ sink: any ResultSink) throws(SQLError) -> String {
    let position = place(set.position)
    if set.scope == .local, block == .none, routines.depth == 0 {
      warn(sink, SQLState(rawValue: "25P01"), "SET LOCAL can only be used in transaction blocks")
    }
    do throws(SQLError) {
      switch set.value {
      case .defaultValue: try change(set.name, to: nil, local: set.scope == .local)
      case .fromCurrent:
        throw SQLError(.featureNotSupported, "SET … FROM CURRENT is not supported")
      case .values(let values):
        let value = SQLSession.text(values, of: set.name)
        switch set.name {
        case "transaction_isolation", "transaction_read_only", "transaction_deferrable":
          try setMode(set.name, value)
        default: try change(set.name, to: value, local: set.scope == .local)
        }
      }
    } catch { throw error.at(position) }
    return "SET"
  }

  /// What SET makes of its list.
  static func text(_ values: [Syntax.OptionValue], of setting: String) -> String {
    let hasNames = Settings.folded(setting) == "search_path"
    return values.map { hasNames ? SQLWriter.quoted(text($0)) : text($0) }.joined(separator: ", ")
  }

  static func text(_ value: Syntax.OptionValue) -> String {
    switch value {
    case .word(let text), .number(let text), .string(let text): text
    case .star: "*"
    case .list(let items): items.map(text).joined(separator: ", ")
    }
  }

  private func show(_ name: String, at position: Int, _ sink: any ResultSink) throws(SQLError) -> String {
    let arena = Arena()
    defer { withExtendedLifetime(arena) {} }
    if name == "all" {
      try sink.columns(["name", "setting", "description"].map { ColumnDescription(name: $0, type: .text) })
      let row = ValueBuffer(3)
      for definition in Settings.definitions {
        row[0] = Value(arena.copy(definition.name))
        row[1] = Value(arena.copy(setting(definition.name) ?? ""))
        row[2] = Value(arena.copy(definition.description))
        try unsafe sink.row(row.buffer)
      }
      return "SHOW"
    }
    guard let value = setting(name) else {
      throw SQLError(
        .undefinedObject, "unrecognized configuration parameter \"\(name)\"", position: place(position))
    }
    try sink.columns([ColumnDescription(name: Settings.byName[name]?.name ?? name, type: .text)])
    let row = ValueBuffer(1)
    row[0] = Value(arena.copy(value))
    try unsafe sink.row(row.buffer)
    return "SHOW"
  }

  /// Also those of applications' own: who shares connections passes them on like this.
  private func resetAll(except kept: String? = nil) throws(SQLError) {
    // Pools do this whenever a connection comes back, and few of the hundreds were ever set. In a function a reset that changes
    // nothing counts, too: it outlasts the function's own settings.
    let names = routines.depth > 0 ? Array(Settings.byName.keys) : settings.changedNames + localSettings.keys
    for name in Set(names + ["role", "synod.session_token"]).sorted() {
      guard let definition = Settings.byName[name], !definition.isFixed, definition.name != kept else { continue }
      try change(definition.name, to: nil, local: false)
    }
    for name in settings.ownNames { try change(name, to: nil, local: false) }
  }

  private func discard(_ what: Syntax.Discard) throws(SQLError) -> String {
    switch what {
    case .all:
      if block == .explicit {
        throw SQLError(.activeTransaction, "DISCARD ALL cannot run inside a transaction block")
      }
      if sessionUser != loginUser { try change("session_authorization", to: nil, local: false) }
      releaseAdvisoryLocks()
      try discardTemporary()
      stopListening()
      stopFollowing()
      // Plans that nobody has asked for stay: nothing tells of them, and pools say this after each request.
      for name in prepared.keys { closeStatement(name) }
      closeCursors()
      currentValues = [:]
      lastSequence = nil
      try resetAll()
      return "DISCARD ALL"
    case .plans:
      for statement in prepared.values { (statement.runner, statement.shared, statement.call) = (nil, nil, nil) }
      forgetPlans()
      return "DISCARD PLANS"
    case .sequences:
      currentValues = [:]
      lastSequence = nil
      return "DISCARD SEQUENCES"
    case .temporary:
      try discardTemporary()
      return "DISCARD TEMP"
    }
  }

  private func lock(_ lock: Syntax.LockTable) throws(SQLError) -> String {
    guard block != .none || routines.depth > 0 else {
      throw SQLError(.noActiveTransaction, "LOCK TABLE can only be used in transaction blocks")
    }
    let binder = try makeBinder()
    // Whoever writes rows of a table has it for key share.
    let strength: LockStrength
    let privileges: Privileges
    switch lock.mode {
    case .accessShare: (strength, privileges) = (.keyShare, .select)
    case .rowShare: (strength, privileges) = (.keyShare, [.update, .delete, .truncate])
    case .rowExclusive: (strength, privileges) = (.keyShare, [.insert, .update, .delete, .truncate])
    case .shareUpdateExclusive: (strength, privileges) = (.noKeyUpdate, [.update, .delete, .truncate])
    // SHARE keeps out others of its kind, too: that is more than it has to.
    case .share, .shareRowExclusive, .exclusive, .accessExclusive:
      (strength, privileges) = (.update, [.update, .delete, .truncate])
    }
    for name in lock.tables {
      let tables = try lockable(try binder.relation(name.name), isOnly: name.only, privileges, at: name.name.position)
      // Who only reads (pg_dump) has a snapshot, and needs no lock.
      guard let transaction, !transaction.isReadOnly || strength != .keyShare else { continue }
      for table in tables {
        do throws(SQLError) {
          let wait: WaitPolicy = lock.noWait ? .noWait : .wait
          if lock.mode == .exclusive || lock.mode == .accessExclusive { try keepOutRowLocks(of: [table], wait) }
          _ = try sqlErrors { () throws(TransactionError) in
            try transaction.lock(KeySpace.object(.table, table.id), strength, wait)
          }
        } catch {
          guard lock.noWait, error.state == .lockNotAvailable else { throw error }
          var told = error
          told.message = "could not obtain lock on relation \"\(table.name)\""
          throw told
        }
      }
    }
    // PostgreSQL's snapshot is that of the first query: who locks before it sees what the writers that it waited for have done.
    // The next statement reads the catalog again.
    if !hasRun, let transaction, transaction.isolation != .readCommitted, !transaction.isReadOnly {
      transaction.forgetRead(of: KeySpace.catalogVersion)
      _ = try sqlErrors { () throws(TransactionError) in try transaction.moveToNewest() }
    }
    return "LOCK TABLE"
  }

  /// The tables that LOCK locks: with those that inherit from them, and of a view all that it reads.
  private func lockable(
    _ relation: Relation, isOnly: Bool, _ privileges: Privileges, at position: Int
  ) throws(SQLError) -> [TableDescriptor] {
    let catalog = try catalog()
    switch relation {
    case .table(let table):
      try require(anyOf: privileges, on: relation)
      return [table] + (isOnly ? [] : catalog.descendants(of: table))
    case .view(let view):
      try require(anyOf: privileges, on: relation)
      let tables = view.dependencies.compactMap { catalog.tables[$0] }
      let asking = view.asksInvoker ? try rights() : Rights(catalog.role(view.owner), catalog)
      for table in tables where !asking.isSuperuser && asking.privileges(on: .table(table)).isDisjoint(with: privileges)
      {
        throw Rights.denied("table", table.name)
      }
      return tables
    default:
      let kind = relation.kindName.1
      throw SQLError(
        .wrongObjectType, "cannot lock relation \"\(relation.name)\"",
        detail: "This operation is not supported for \(kind == "index" ? "indexes" : kind + "s").",
        position: place(position))
    }
  }

  // MARK: Prepared statements

  private func prepare(_ prepare: Syntax.Prepare) throws(SQLError) -> String {
    guard prepared[prepare.name.text] == nil else {
      throw SQLError(
        .duplicatePreparedStatement, "prepared statement \"\(prepare.name.text)\" already exists",
        position: place(prepare.name.position))
    }
    var types: [SQLType] = []
    for type in prepare.types { types.append(try TypeBinding.type(type).unmodified) }
    var writer = SQLWriter()
    writer.statement(prepare.statement)
    let statement = PreparedStatement(
      text: writer.text, statement: prepare.statement, position: 0, parameterTypes: types)
    _ = try runner(statement, isToRun: false)
    (statement.isResultFixed, statement.areTypesFixed) = (true, true)
    statement.isFromSQL = true
    prepared[prepare.name.text] = statement
    unrevertedChanges &+= 1
    return "PREPARE"
  }

  /// The statement that EXECUTE names.
  ///
  /// - Throws: 26000; 42601 for a wrong number of parameters.
  func statement(for execute: Syntax.Execute) throws(SQLError) -> PreparedStatement {
    guard let statement = prepared[execute.name.text] else {
      throw SQLError(
        SQLState(rawValue: "26000"), "prepared statement \"\(execute.name.text)\" does not exist",
        position: place(execute.name.position))
    }
    guard execute.arguments.count == statement.parameterTypes.count else {
      throw SQLError(
        .syntaxError, "wrong number of parameters for prepared statement \"\(execute.name.text)\"",
        detail: "Expected \(statement.parameterTypes.count) parameters but got \(execute.arguments.count).")
    }
    return statement
  }

  private func execute(
    _ execute: Syntax.Execute, _ sink: any ResultSink
  ) throws(SQLError) -> String {
    let statement = try statement(for: execute)
    switch statement.statement {
    case .query, .insert, .update, .delete, .merge: break
    default:
      // The protocol's Parse takes statements that PREPARE does not.
      throw SQLError(
        .featureNotSupported, "EXECUTE of prepared statement \"\(execute.name.text)\" is not supported",
        hint: "EXECUTE runs SELECT, INSERT, UPDATE, DELETE and MERGE. Run others by the driver that has prepared them.")
    }
    if transaction?.isReadOnly == true, let verb = statement.statement?.writingVerb { throw readOnlyError(verb) }
    var hasShown = false
    return try repeating(&hasShown) { (hasShown) throws(SQLError) in
      var runner = try self.runner(statement)
      let parameters = try self.constants(execute.arguments, statement.parameterTypes)
      runner = try self.runner(statement, inPlaceOf: runner, .given(parameters), nil)
      let memory = ProcessMemory.takenByThread
      defer { self.noteMemory(of: statement, since: memory) }
      if runner.returnsRows { try sink.columns(runner.columns) }
      return unsafe try runner.run(self, parameters) { (row) throws(SQLError) in
        hasShown = true
        unsafe try sink.row(row)
      }
    }
  }

  /// The values of expressions without columns, as values of `types`.
  func constants(_ expressions: [Syntax.Expression], _ types: [SQLType]) throws(SQLError) -> [Datum] {
    let binder = try makeBinder()
    binder.resolver.allowsParameters = false
    var outputs: [OutputColumn] = []
    for (expression, type) in zip(expressions, types) {
      let bound = try binder.bind(expression, Scope(parent: nil), .parameters)
      outputs.append(
        OutputColumn(
          name: "", expression: try binder.resolver.assign(bound, to: type, column: "parameter")))
    }
    return try evaluate(outputs, binder)
  }

  /// The one row of expressions that need no table.
  func evaluate(_ outputs: [OutputColumn], _ binder: Binder, _ parameters: [Datum] = []) throws(SQLError) -> [Datum] {
    if let plain = outputs.map(\.expression).plainValues(parameters) { return plain }
    let plan = makePlanner(binder).plan(BoundQuery(plan: .oneRow, columns: outputs))
    let runner = try StatementRunner(plan, self)
    var data: [Datum] = []
    _ = unsafe try runner.run(self, parameters) { (row) throws(SQLError) in data = unsafe row.map { Datum($0) } }
    return data
  }

  // MARK: Cursors

  static func noCursor(_ name: Syntax.Name) -> SQLError {
    SQLError(SQLState(rawValue: "34000"), "cursor \"\(name.text)\" does not exist")
  }

  private func declare(_ declare: Syntax.DeclareCursor, _ prepared: PreparedStatement, _ parameters: [Datum])
    throws(SQLError) -> String
  {
    guard block != .none || declare.hold else {
      throw SQLError(.noActiveTransaction, "DECLARE CURSOR can only be used in transaction blocks")
    }
    guard !hasCursor(declare.name.text) else {
      throw SQLError(
        .duplicateCursor, "cursor \"\(declare.name.text)\" already exists",
        position: place(declare.name.position))
    }
    var statement = prepared.part(.query(declare.query))
    statement.rowsRead = RowsRead(declare)
    var target: Cursor.Target?
    if let found = try updatable(statement) { (statement, target) = found }
    let runner = try self.runner(statement, for: .given(parameters))
    let cursor = Cursor(
      name: declare.name.text, statement: .query(declare.query), text: prepared.text,
      isScrollable: declare.scroll != false,
      isHeld: declare.hold, rows: try rows(of: runner, parameters, keeps: declare.scroll != false || declare.hold),
      columns: runner.columns.dropLast(target?.names.count ?? 0))
    (cursor.target, cursor.isBinary, cursor.isUncommitted) = (target, declare.binary, true)
    cursor.depth = savepoints.count
    cursors[declare.name.text] = cursor
    return "DECLARE CURSOR"
  }

  /// The rows of a query, computed as they are asked for where it can be suspended, otherwise now.
  func rows(of runner: StatementRunner, _ parameters: [Datum], keeps: Bool) throws(SQLError) -> CursorRows {
    guard runner.canBeSuspended(in: transaction) else {
      let rows = CursorRows(try keep(runner, parameters))
      rows.isOfModification = runner.modifies
      return rows
    }
    return CursorRows(
      try RowStream(runner, self, parameters), keepingIn: keeps ? keptRows(width: runner.columns.count) : nil)
  }

  /// Rows beyond work_mem lie in a temporary file, which ends with them.
  func keptRows(width: Int) -> KeptRows {
    KeptRows(width: width, limitBytes: workMemoryBytes) { [unowned self] () throws(SQLError) in try temporaryFile() }
  }

  private func keep(_ runner: StatementRunner, _ parameters: [Datum]) throws(SQLError) -> KeptRows {
    let rows = keptRows(width: runner.columns.count)
    _ = unsafe try runner.run(self, parameters) { (values) throws(SQLError) in unsafe try rows.add(values) }
    return rows
  }

  /// The cursor of a portal that Bind made of a query: FETCH and MOVE take it by its name, as asyncpg's cursors do.
  private func cursor(ofPortal name: String) throws(SQLError) -> Cursor? {
    guard let portal = portals[name], let statement = portal.statement.statement, case .query = statement else {
      return nil
    }
    if let cursor = portal.cursor { return cursor }
    if portal.rows == nil {
      guard !portal.isComplete else { return nil }
      try portal.checkTypes()
      (portal.depth, portal.isRunning) = (savepoints.count, true)
      defer { portal.isRunning = false }
      portal.rows = try rows(
        of: try runner(portal.statement, for: .given(portal.parameters)), portal.parameters, keeps: true)
      portal.tag = "SELECT 0"
    }
    guard let rows = portal.rows else { return nil }
    let cursor = Cursor(
      name: name, statement: statement, text: portal.statement.text, isScrollable: rows.canGoBack, isHeld: false,
      rows: rows, columns: portal.columns ?? [])
    cursor.position = portal.position
    portal.cursor = cursor
    return cursor
  }

  /// Before the commit: the rows that cursors WITH HOLD have not given yet are computed, and other queries that are under
  /// way end.
  func holdCursors(_ transaction: Transaction) throws(SQLError) {
    while !cursors.isEmpty, case let held = cursors.values.filter({ $0.isHeld && $0.rows.isStreaming }), !held.isEmpty {
      for cursor in held { try cursor.rows.complete() }
      // A function that says it is immutable may have called one that writes.
      try runDeferredChecks(transaction)
    }
    endStreams()
  }

  /// Ends the queries that are suspended.
  func endStreams() {
    if !cursors.isEmpty { for (_, cursor) in cursors { cursor.rows.close() } }
    portals.forEach { $0.rows?.close() }
  }

  /// Cursors and portals that began after `depth` savepoints were there go with what is undone.
  func dropCursors(after depth: Int) {
    for (name, cursor) in cursors where cursor.depth > depth {
      cursor.rows.close()
      cursors[name] = nil
    }
    portals.forEach { portal in
      if portal.depth > depth { portal.rows?.close() }
    }
    portals.removeAll { $0.depth > depth }
  }

  private func fetch(_ fetch: Syntax.Fetch, _ sink: any ResultSink) throws(SQLError) -> String {
    var found = cursors[fetch.cursor.text]
    if found == nil { found = try cursor(ofPortal: fetch.cursor.text) }
    guard let cursor = found else { throw SQLSession.noCursor(fetch.cursor) }
    let isMove = fetch.isMove
    if !isMove, cursor.isBinary { sink.preferBinary() }
    if !isMove { try sink.columns(cursor.columns) }
    let given = try cursor.move(fetch.direction) { (row) throws(SQLError) in
      if !isMove { try unsafe sink.row(UnsafeBufferPointer(start: row.pointer, count: cursor.columns.count)) }
    }
    return isMove ? "MOVE \(given)" : "FETCH \(given)"
  }

  // MARK: Statistics

  private func reclaim(_ ranges: [KeyRange]) throws(SQLError) {
    transaction?.releaseTables()
    try EventLoop.blocking { () throws(SQLError) in
      do throws(StorageError) { try database.manager.storage.reclaim(ranges) { !stop.isRaised } } catch {
        throw SQLError(TransactionError.storage(error))
      }
    }
    try stop.check()
  }

  private func vacuum(_ vacuum: Syntax.Vacuum, _ sink: any ResultSink) throws(SQLError) -> String {
    let tag = vacuum.isVacuum ? "VACUUM" : "ANALYZE"
    let analyzes = !vacuum.isVacuum || vacuum.options.contains { $0.name == "analyze" }
    if vacuum.isVacuum, block == .explicit {
      throw SQLError(.activeTransaction, "VACUUM cannot run inside a transaction block")
    }
    let binder = try makeBinder()
    var tables: [TableDescriptor] = []
    let verb = vacuum.isVacuum ? "vacuum" : "analyze"
    for target in vacuum.tables {
      switch try binder.relation(target.name) {
      case .table(let table): tables.append(table)
      case .system: break
      case let other:
        warn(
          sink, SQLState(rawValue: "01000"),
          "skipping \"\(other.name)\" --- cannot \(verb) non-tables or special system tables")
      }
    }
    if vacuum.tables.isEmpty { tables = try catalog().allTables }
    // Another's table is passed over, as in PostgreSQL.
    let rights = try rights()
    tables.removeAll { table in
      guard !rights.owns(table.owner) else { return false }
      warn(
        sink, SQLState(rawValue: "01000"), "skipping \"\(table.name)\" --- only table or database owner can \(verb) it")
      return true
    }
    let catalog = try catalog()
    if vacuum.isVacuum, let full = vacuum.options.last(where: { $0.name == "full" }), try full.flag() {
      let storages = tables.flatMap { catalog.members(of: $0) }.flatMap {
        [$0.storage] + $0.secondaryIndexes.map(\.storage)
      }
      try reclaim(vacuum.tables.isEmpty && rights.isSuperuser ? [.all] : storages.map { KeySpace.range($0) })
    }
    guard analyzes else { return tag }
    var seen: Set<ObjectID> = []
    for table in tables.flatMap({ catalog.members(of: $0) }) where seen.insert(table.id).inserted { try analyze(table) }
    return tag
  }
}
