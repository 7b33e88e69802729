internal import Encoding
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// DDL. A definition is a transaction's write like any other: it reads the newest catalog, locks what it touches, and writes the
// records that change (Session/SQLSession+Definitions.swift). The transaction sees its own changes until it commits or rolls back.
//
// 1. Whoever changes a table's record waits for the statements that change the table's rows, and those that come later
//    find the record changed and plan anew.
// 2. Work over existing rows (building an index, checking a constraint) happens after that wait, over a fresh snapshot; or before
//    it, as DefinitionRunner+Concurrent.swift says.

/// Runs one DDL statement.
final class DefinitionRunner {
  unowned let session: SQLSession
  let sink: any ResultSink
  let text: String
  /// Above 0 while a definition goes on to the children of the table that it names.
  var inheritanceDepth = 0
  /// What runs the query of the table or the view that is made, where EXPLAIN tells of its work.
  var explained: StatementRunner?
  /// The statement, with the values of its parameters or its function's variables: the query of CREATE TABLE AS reads them.
  private(set) var given: (statement: PreparedStatement, parameters: [Datum])?
  /// What would go too, where somebody else decides about it.
  var gathered: [Dependent]?
  var postponed: PostponedRewrite?

  init(_ session: SQLSession, _ sink: any ResultSink, _ text: String) {
    self.session = session
    self.sink = sink
    self.text = text
  }

  convenience init(_ session: SQLSession, _ sink: any ResultSink, _ prepared: PreparedStatement, _ parameters: [Datum])
  {
    self.init(session, sink, prepared.text)
    given = (prepared, parameters)
  }

  var transaction: Transaction { session.transaction! }

  func run(_ statement: Syntax.Statement) throws(SQLError) -> String {
    if isTemporary(statement) {
      if transaction.isReadOnly { throw session.readOnlyError("a definition") }
    } else {
      try session.beginDefinition()
    }
    try checkRights(statement)
    session.forgetWriters()
    defer { session.forgetWriters() }
    switch statement {
    case .createTable(let create): return try createTable(create)
    case .createTableAs(let create):
      return create.isMaterializedView ? try createMaterializedView(create) : try createTableAs(create)
    case .refreshView(let refresh): return try self.refresh(refresh)
    case .createIndex(let create): return try createIndex(create)
    case .createView(let create): return try createView(create)
    case .createSequence(let create): return try createSequence(create)
    case .createSchema(let create): return try createSchema(create)
    case .createRole(let create): return try createRole(create)
    case .createExtension(let name, let schema, _): return try createExtension(name, schema)
    case .createType(let create): return try createType(create)
    case .alterType(let alter): return try alterType(alter)
    case .createRoutine(let create): return try createRoutine(create)
    case .alterRoutine(let alter): return try alterRoutine(alter)
    case .dropRoutine(let drop): return try dropRoutine(drop)
    case .commentOnRoutine(let comment): return try commentOnRoutine(comment)
    case .createOperator(let create): return try createOperator(create)
    case .createCast(let create): return try createCast(create)
    case .dropSigns(let drop): return try dropSigns(drop)
    case .searchConfiguration(let change): return try self.change(change)
    case .createTrigger(let create): return try createTrigger(create)
    case .renameTrigger(let rename): return try renameTrigger(rename)
    case .dropTrigger(let drop): return try dropTrigger(drop)
    case .createPolicy(let create): return try createPolicy(create)
    case .alterPolicy(let alter): return try alterPolicy(alter)
    case .dropPolicy(let drop): return try dropPolicy(drop)
    case .publication(let change): return try self.change(change)
    case .alterTable(let alter): return try alterTable(alter)
    case .alterSequence(let alter): return try alterSequence(alter)
    case .alterRole(let alter): return try alterRole(alter)
    case .alterRoleSetting(let alter): return try alterRoleSetting(alter)
    case .rename(let rename): return try self.rename(rename)
    case .alterSchema(let alter): return try alterSchema(alter)
    case .alterOwner(let alter): return try alterOwner(alter)
    case .drop(let drop): return try self.drop(drop)
    case .dropAbsent(let drop): return try dropAbsent(drop)
    case .dropRole(let drop): return try dropRole(drop)
    case .dropOwned(let drop): return try dropOwned(drop)
    case .reassignOwned(let reassign): return try reassignOwned(reassign)
    case .truncate(let truncate): return try self.truncate(truncate)
    case .comment(let comment): return try self.comment(comment)
    case .grant(let grant): return try self.grant(grant)
    case .grantRole(let grant): return try grantRole(grant)
    case .alterDefaultPrivileges(let alter): return try alterDefaultPrivileges(alter)
    case .reindex(let reindex): return try self.reindex(reindex)
    default: throw SQLError(.featureNotSupported, "this statement is not supported")
    }
  }

  // MARK: What all definitions need

  func catalog() throws(SQLError) -> CatalogSnapshot { try session.catalog() }
  /// Should the object be a table or an index, its storage is this transaction's alone for the time being.
  func newID() throws(SQLError) -> ObjectID {
    let id = try session.database.sequences.newObjectID()
    transaction.ownSpaces.insert(id.rawValue)
    return id
  }

  /// A binder for what the catalog is to keep.
  func definingBinder() throws(SQLError) -> Binder {
    let binder = try session.makeBinder()
    binder.resolver.allowsParameters = false
    binder.meanings = Meanings()
    binder.author = binder.rights
    binder.noteNamings()
    binder.noteTimes()
    return binder
  }

  func apply(_ body: (inout CatalogChanges) throws(SQLError) -> Void) throws(SQLError) {
    var changes = CatalogChanges()
    try body(&changes)
    try session.apply(changes)
  }
  func put(_ record: CatalogRecord) throws(SQLError) { try apply { $0.put(record) } }

  func notice(_ state: SQLState, _ message: String) {
    sink.notice(SQLNotice(.notice, SQLError(state, message)))
  }

  /// Tells those who ask for debugging what a definition makes that has no statement of its own.
  func tellImplicit(_ what: String, for statement: String) {
    session.tell(.debug, SQLError(.successfulCompletion, "\(statement) will create implicit \(what)"))
  }
  func tellImplicitIndex(_ name: String, _ kind: String, _ table: TableDescriptor, isNew: Bool) {
    tellImplicit(
      "index \"\(name)\" for table \"\(table.name)\"", for: (isNew ? "CREATE TABLE / " : "ALTER TABLE / ADD ") + kind)
  }

  /// The schema in which `name` is to be made.
  func schema(for name: Syntax.QualifiedName) throws(SQLError) -> SchemaDescriptor {
    let schema = try namedSchema(for: name)
    guard try session.rights().privileges(onSchema: schema.id).contains(.create) else {
      throw Rights.denied("schema", schema.name).at(place(name.position))
    }
    return schema
  }

  private func namedSchema(for name: Syntax.QualifiedName) throws(SQLError) -> SchemaDescriptor {
    let catalog = try catalog()
    if let given = name.schema {
      guard let schema = catalog.schema(named: given) else {
        throw SQLError(.invalidSchema, "schema \"\(given)\" does not exist", position: place(name.position))
      }
      if schema.id == .systemSchema || schema.id == .informationSchema {
        throw SQLError(
          .insufficientPrivilege, "permission denied to create \"\(given).\(name.name)\"",
          detail: "System catalog modifications are currently disallowed.", position: place(name.position))
      }
      return schema
    }
    for candidate in try session.usableSearchPath() {
      if let schema = catalog.schema(named: candidate), schema.id != .systemSchema, schema.id != .informationSchema,
        schema.id != .temporarySchema
      {
        return schema
      }
    }
    throw SQLError(.invalidSchema, "no schema has been selected to create in", position: place(name.position))
  }

  /// Whether the name is free; a notice or an error if it is not.
  func isFree(
    _ name: String, _ schema: SchemaDescriptor, ifNotExists: Bool, at position: Int
  ) throws(SQLError) -> Bool {
    guard try catalog().relation(name, in: schema.id) != nil else {
      try requireNoType(name, schema)
      return true
    }
    if ifNotExists {
      notice(.duplicateTable, "relation \"\(name)\" already exists, skipping")
      return false
    }
    throw SQLError(.duplicateTable, "relation \"\(name)\" already exists", position: nil)
  }

  /// - Throws: duplicate_object (42710): the rows of a relation have a type of its name.
  func requireNoType(_ name: String, _ schema: SchemaDescriptor) throws(SQLError) {
    guard try catalog().type(name, in: schema.id) != nil else { return }
    throw SQLError(
      .duplicateObject, "type \"\(name)\" already exists",
      hint:
        "A relation has an associated type of the same name, so you must use a name that doesn't conflict with any existing type."
    )
  }

  /// A name that no relation and no constraint of the table has: `first_second_suffix`, shortened, then numbered.
  func freeName(
    _ first: String, _ second: String?, _ suffix: String, _ schema: ObjectID, taken: Set<String> = []
  ) throws(SQLError) -> String {
    let catalog = try catalog()
    for number in 0... {
      let name = Self.name(first, second, suffix + (number == 0 ? "" : "\(number)"))
      if catalog.relation(name, in: schema) == nil, !taken.contains(name) { return name }
    }
    preconditionFailure("numbers do not end")
  }

  /// `first_second_suffix`, of which the longer parts lose as many characters as a name must have fewer.
  static func name(_ first: String, _ second: String?, _ suffix: String) -> String {
    let tail = "_" + suffix
    let (a, b) = (Array(first.utf8), second.map { Array($0.utf8) } ?? [])
    let room = Syntax.Limits.identifierBytes - tail.utf8.count - (second == nil ? 0 : 1)
    var (length, other) = (a.count, b.count)
    while length + other > room { if length > other { length -= 1 } else { other -= 1 } }
    /// The beginning without a character that is cut in half.
    func start(_ bytes: [UInt8], _ length: Int) -> String {
      var length = length
      while length > 0, length < bytes.count, bytes[length] & 0xC0 == 0x80 { length -= 1 }
      return String(decoding: bytes[..<length], as: UTF8.self)
    }
    return start(a, length) + (second == nil ? "" : "_" + start(b, other)) + tail
  }

  /// Makes sure that all rows of `table` that are there can be seen: waits for those who write it.
  func lockForChange(_ table: TableDescriptor) throws(SQLError) {
    try session.requireUnused(table, for: "ALTER TABLE")
    // Nobody else writes what is the session's own, and its snapshot shows all of it.
    if table.schema == .temporarySchema { return }
    let transaction = self.transaction
    try lockRecords(of: table)
    if transaction.isolation == .readCommitted {
      try session.freshSnapshot()
      return
    }
    // Nobody else has rows in a table that this transaction has made.
    if transaction.ownSpaces.contains(table.storage.rawValue) { return }
    guard try showsNewestRows(of: table) else {
      throw SQLError(
        .serializationFailure, "could not serialize access due to concurrent changes",
        detail: "The definition must see every row of \"\(table.name)\", and this transaction's snapshot is older.",
        hint: "Run the transaction again, with the definition first, or at read committed.")
    }
  }

  /// Whether a fixed snapshot misses no row that is committed, if need be after it has moved.
  private func showsNewestRows(of table: TableDescriptor) throws(SQLError) -> Bool {
    let transaction = self.transaction
    // Another's definition may have given the table rows elsewhere.
    guard try session.newestCommittedCatalog(transaction).version == session.committedCatalog().version else {
      return false
    }
    let holders = try [table] + catalog().descendants(of: table)
    return try sqlErrors { () throws(TransactionError) in
      for holder in holders where try transaction.isChanged(in: KeySpace.range(holder.storage)) {
        return try transaction.moveToNewest()
      }
      return true
    }
  }

  /// Before a table's rows go, or get another place; best before its record is locked (TableLocks.swift).
  func keepOutRowLocks(of table: TableDescriptor) throws(SQLError) {
    try session.keepOutRowLocks(of: try catalog().ancestors(of: table).reversed() + [table])
  }

  /// Waits for those who write to the table, also through one that has its rows for its own.
  func lockRecords(of table: TableDescriptor, _ strength: LockStrength = .update) throws(SQLError) {
    let transaction = self.transaction
    let locked = try catalog().ancestors(of: table).reversed() + [table]
    for relative in locked {
      _ = try sqlErrors { () throws(TransactionError) in
        try transaction.lock(KeySpace.object(.table, relative.id), strength, .wait)
      }
    }
    // Before work over rows: it would be for a table as it was.
    try session.requireNoOthers(CatalogLocks(changing: locked), since: session.definitionStart)
  }

  /// Calls `body` with every row of `table` and its key.
  ///
  /// - Parameter places: the columns that it reads; nil for all.
  func forEachRow(
    _ table: TableDescriptor, reading places: [Int]? = nil, _ body: (ValueBuffer, Bytes) throws(SQLError) -> Void
  ) throws(SQLError) {
    let (transaction, abridged, arena) = (
      self.transaction, AbridgedReading(isOn: places != nil), Arena(initialBytes: 256)
    )
    let row = ValueBuffer(table.columns.count)
    let decoder = RowDecoder(table.layout, columns: places?.filter { $0 < row.count } ?? Array(0..<row.count))
    try forEachEntry(of: table.storage, abridged) { (key, value, cursor) throws(SQLError) in
      if unsafe try !decoder.decodeUncut(value, into: row.base) {
        abridged.isOn = false
        arena.reset()
        unsafe try decoder.decode(arena.copy(transaction.wholeRow(key, of: cursor)), into: row.base)
      }
      try body(row, key)
    }
  }

  /// Calls `body` with the keys and values of a table or an index, in their order.
  @inline(__always)
  func forEachEntry(
    of storage: ObjectID, _ abridged: AbridgedReading? = nil,
    _ body: (Bytes, Bytes, TransactionCursor) throws(SQLError) -> Void
  ) throws(SQLError) {
    let cursor = try sqlErrors { () throws(TransactionError) in
      try transaction.cursor(KeySpace.range(storage), cacheUse: .borrow, abridged: abridged)
    }
    defer { cursor.close() }
    let (rows, session) = (RowBatch(), self.session)
    while true {
      let count = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: rows, withKeys: true) }
      guard count > 0 else { return }
      for index in 0..<count {
        try session.checkInterrupt()
        unsafe try body(Bytes(rows.key(index)), Bytes(rows.value(index)), cursor)
      }
    }
  }

  func deleteAll(_ storage: ObjectID) throws(SQLError) {
    let transaction = self.transaction
    let range = KeySpace.range(storage)
    guard let upper = range.upper else { return }
    try sqlErrors { () throws(TransactionError) in
      unsafe try range.lower.withUnsafeBytesThrowing { (lower) throws(TransactionError) in
        unsafe try upper.withUnsafeBytesThrowing { (end) throws(TransactionError) in
          unsafe try transaction.deleteRange(lower, end)
        }
      }
      // Whoever writes these has the table's definition locked, as this transaction has.
      for key in [KeySpace.statistics(storage), KeySpace.statisticsSample(storage)] {
        unsafe try key.withUnsafeBytesThrowing { (key) throws(TransactionError) in
          unsafe try transaction.deleteUnshared(key)
        }
      }
    }
  }

  /// A context for expressions over stored rows.
  func makeEvaluator() throws(SQLError) -> (state: ExecutionState, source: EvaluatingSource) {
    let binder = try session.makeBinder()
    let plan = session.makePlanner(binder).plan(BoundQuery(plan: .oneRow, columns: []))
    let state = try ExecutionState(plan, services: session)
    state.begin(session, [])
    let source = EvaluatingSource(state)
    source.owner = state
    source.refresh()
    return (state, source)
  }
}
