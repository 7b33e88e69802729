internal import Encoding
internal import Syntax
internal import Transactions
internal import Values

extension SQLSession: StatementServices {
  var settingsGeneration: UInt64 { settings.generation }
  var outlines: DocumentOutlines {
    if let knownOutlines { return knownOutlines }
    let outlines = DocumentOutlines { [unowned self] text in unsafe routines.innermost?.tenure(of: text) }
    knownOutlines = outlines
    return outlines
  }
  var sessionID: UInt64 { id }
  var sequences: SequenceStore { database.sequences }
  var statistics: StatisticsStore { database.statistics }
  /// Plans of the same transaction are made for them.
  func rowsChanged(_ storage: ObjectID, by count: Int) {
    guard count != 0 else { return }
    statistics.changed(storage, by: count)
    rowChanges[storage, default: 0] += count
  }

  /// Takes back what was noted since `earlier`, which is rolled back.
  func returnRows(to earlier: [ObjectID: Int]) {
    for (storage, count) in rowChanges where count != earlier[storage] ?? 0 {
      statistics.changed(storage, by: (earlier[storage] ?? 0) - count)
    }
    rowChanges = earlier
  }

  var workMemoryBytes: Int { Int(clamping: settings.frequent.workMemoryKibibytes) << 10 }

  func systemContext() -> SystemContext {
    SystemContext(
      catalog: (try? catalog()) ?? .empty,
      sequences: database.sequences, statistics: database.statistics, searchPath: searchPath,
      database: database.options.name, user: user, sessionUser: sessionUser,
      server: database.activityProvider, manager: database.manager, leases: database.leases, slots: database.slots,
      slowStatements: database.slowStatements, topics: database.topics, largeObjects: largeObjects,
      figures: database.figures, registry: database.registry,
      subscriptions: database.subscriptionProvider)
  }

  func reading(of scan: SystemScan) -> SystemReading {
    let isKept = scan.relation.tellsDefinitions(scan.places)
    let context = isKept || !scan.relation.keyColumns.isEmpty ? systemContext() : relationContext()
    return SystemReading(scan.relation, context, cache: isKept ? database.systemRows : nil)
  }

  /// For the rows of a system relation: with the lists of what the session has.
  func relationContext() -> SystemContext {
    var context = systemContext()
    context.settings = Settings.definitions.map { ($0.name, setting($0.name) ?? "", $0.description) }
    context.prepared = preparedRows
    context.cursors = cursorRows
    return context
  }

  var largeObjects: LargeObjects {
    if let knownLargeObjects { return knownLargeObjects }
    let objects = LargeObjects(self)
    knownLargeObjects = objects
    return objects
  }

  private var cursorRows: [CursorRow] {
    cursors.values.sorted { ($0.created, $0.name) < ($1.created, $1.name) }.map {
      CursorRow(
        name: $0.name, text: $0.text, isHeld: $0.isHeld, isScrollable: $0.isScrollable, time: $0.created)
    }
  }

  private var preparedRows: [PreparedRow] {
    prepared.filter { !$0.key.isEmpty }.sorted { $0.key < $1.key }.map { name, statement in
      let types = statement.givenTypes.map(\.description).joined(separator: ", ")
      let head = "PREPARE \(SQLWriter.quoted(name))\(types.isEmpty ? "" : "(\(types))") AS "
      return PreparedRow(
        name: name, text: (statement.isFromSQL ? head : "") + statement.text, time: statement.prepareTime,
        parameters: statement.parameterTypes.map(\.id), isFromSQL: statement.isFromSQL)
    }
  }

  func forgetFigures(role: UInt32, statement: Int64) throws(SQLError) {
    guard try rights().isSuperuser else {
      throw SQLError(.insufficientPrivilege, "permission denied for function pg_stat_statements_reset")
    }
    let user = role == 0 ? nil : try catalog().role(ObjectID(role))?.name ?? ""
    database.figures.forget(user: user, shape: statement == 0 ? nil : statement)
  }

  func setSetting(_ name: String, _ value: String, local: Bool) throws(SQLError) -> String {
    try change(name, to: value, local: local)
    return setting(name) ?? value
  }

  func notice(_ notice: SQLNotice) { sink?.notice(notice) }

  func temporaryFile() throws(SQLError) -> TemporaryFile {
    let limit = settings.integer("temp_file_limit")
    return try database.temporaryFile(limitBytes: limit < 0 ? .max : UInt64(limit) << 10)
  }

  func pastTransaction(_ version: UInt64) throws(SQLError) -> Transaction {
    if let known = pastTransactions.first(where: { $0.version == version }) { return known.transaction }
    let database = self.database
    let id = self.id
    let past = try sqlErrors { () throws(TransactionError) in
      try database.manager.begin(
        TransactionOptions(
          isolation: .repeatableRead, isReadOnly: true, asOf: Version(version), session: id))
    }
    pastTransactions.append((version, past))
    return past
  }

  // MARK: Sequences

  private func sequence(_ id: UInt32) throws(SQLError) -> SequenceDescriptor {
    let catalog = try catalog()
    if let sequence = catalog.sequence(ObjectID(id)) { return sequence }
    if let relation = catalog.relation(ObjectID(id)) {
      throw SQLError(.wrongObjectType, "\"\(relation.name)\" is not a sequence")
    }
    throw SQLError(.undefinedTable, "relation with OID \(id) does not exist")
  }

  /// A sequence that a user was found to have the rights for, under one catalog.
  struct DrawnSequence {
    let id: UInt32
    let catalogSerial: UInt64
    let user: String
    let name: String
    let storage: ObjectID
    let rule: SequenceStore.Rule
    let isTemporary: Bool
  }

  private func drawn(_ id: UInt32) throws(SQLError) -> DrawnSequence {
    let serial = try catalog().serial
    if let known = lastDrawn, known.id == id, known.catalogSerial == serial, known.user == user { return known }
    let sequence = try sequence(id)
    // The sequence of an identity column is part of its table: who may insert may number.
    if !sequence.isIdentity { try require(anyOf: [.usage, .update], on: .sequence(sequence)) }
    let drawn = DrawnSequence(
      id: id, catalogSerial: serial, user: user, name: sequence.name, storage: sequence.storage,
      rule: SequenceStore.Rule(sequence), isTemporary: sequence.schema == .temporarySchema)
    lastDrawn = drawn
    return drawn
  }

  func sequenceCall(_ call: SequenceCall) throws(SQLError) -> Int64? {
    switch call {
    case .next(let id):
      if transaction?.isReadOnly == true {
        throw readOnlyError("nextval()")
      }
      let sequence = try drawn(id)
      let issued = try database.sequences.issue(sequence.storage, sequence.rule, name: sequence.name)
      if !sequence.isTemporary { transaction?.outlast(issued.version) }
      let value = issued.number
      currentValues[id] = value
      lastSequence = id
      return value
    case .current(let id):
      let sequence = try sequence(id)
      try require(anyOf: [.usage, .select], on: .sequence(sequence))
      guard let value = currentValues[id] else {
        throw SQLError(
          .objectNotInState, "currval of sequence \"\(sequence.name)\" is not yet defined in this session")
      }
      return value
    case .transactionNumber(let assigns): return assigns ? try transactionNumber() : assignedNumber
    case .recall(let id, let value):
      currentValues[id] = value
      lastSequence = id
      return value
    case .last:
      guard let lastSequence, let value = currentValues[lastSequence] else {
        throw SQLError(.objectNotInState, "lastval is not yet defined in this session")
      }
      if let sequence = try? sequence(lastSequence), !sequence.isIdentity {
        try require(anyOf: [.usage, .select], on: .sequence(sequence))
      }
      return value
    case .set(let id, let value, let isCalled):
      let sequence = try sequence(id)
      if transaction?.isReadOnly == true, sequence.schema != .temporarySchema { throw readOnlyError("setval()") }
      try require(anyOf: .update, on: .sequence(sequence))
      guard value >= sequence.minimum, value <= sequence.maximum else {
        throw SQLError(
          .numericOutOfRange,
          "setval: value \(value) is out of bounds for sequence \"\(sequence.name)\" (\(sequence.minimum)..\(sequence.maximum))"
        )
      }
      let rule = SequenceStore.Rule(sequence)
      transaction?.outlast(try database.sequences.set(sequence.storage, rule, to: value, isCalled: isCalled))
      if isCalled { currentValues[id] = value }
      return value
    }
  }

  // MARK: Foreign keys

  func check(_ pending: CheckQueue, _ transaction: Transaction) throws(SQLError) {
    let isReplica = isReplica
    guard isReplica || isActingForKey || pending.contains(deferredChecks.isDeferred) else {
      return try runChecks(pending, transaction)
    }
    var now = CheckQueue()
    now.events = pending.events
    try pending.forEach { (check) throws(SQLError) in
      try checkInterrupt()
      if isReplica, check.rule.isReference { return }
      if deferredChecks.isDeferred(check.rule) || appliesRow && check.rule.isUnique {
        try requireUnrestricted(to: "fire deferred trigger")
        try add(check, to: &deferredChecks.queue)
      } else if isActingForKey {
        try add(check, to: &lateChecks)
      } else {
        try add(check, to: &now)
      }
    }
    guard !now.isEmpty else { return }
    try runChecks(now, transaction)
  }

  private func add(_ check: PendingCheck, to queue: inout CheckQueue) throws(SQLError) {
    queue.append(check)
    if queue.isLarge { try stow(&queue) }
  }

  /// Moves the checks that are in memory to a temporary file, if there can be one.
  func stow(_ queue: inout CheckQueue) throws(SQLError) {
    try queue.spill {
      guard database.options.temporaryDirectory != nil else { return nil }
      return KeptRows(width: 1, limitBytes: 1 << 20) { [unowned self] () throws(SQLError) in try temporaryFile() }
    }
  }
}

/// Names of relations and roles for reg* types, through the session's catalog.
final class SessionNames: ObjectNames, @unchecked Sendable {
  // Unchecked: used by the session's thread alone. The session takes its address back when it goes (`forget`); a weak
  // reference would make every retain of the session, several for each statement, go through a side table.
  private unowned(unsafe) var session: SQLSession?
  init(_ session: SQLSession) { unsafe self.session = session }
  func forget() { unsafe session = nil }

  /// `tableoid::regclass` asks for the same in row after row.
  private var lastRelation: (oid: UInt32, catalog: UInt64, path: [String], name: String)?

  func searchConfiguration(_ number: UInt32) -> TextConfiguration? {
    unsafe session?.newestCatalog?.searchConfigurations[number]
  }

  func name(of oid: UInt32, _ kind: TypeID) -> String? {
    guard let session = unsafe session, let catalog = session.newestCatalog else { return nil }
    switch kind {
    case .regclass:
      let path = session.searchPath
      if let last = lastRelation, last.oid == oid, last.catalog == catalog.serial, last.path == path {
        return last.name
      }
      guard let relation = catalog.relation(ObjectID(oid)) else { return nil }
      var name = SQLWriter.quoted(relation.name)
      if !catalog.isVisible(relation, searchPath: path) {
        name = SQLWriter.quoted(catalog.schema(relation.schema)?.name ?? "?") + "." + name
      }
      lastRelation = (oid, catalog.serial, path, name)
      return name
    case .regtype: return TypeID(oid).exists ? SQLType(number: oid).description : nil
    case .regnamespace: return catalog.schema(ObjectID(oid)).map { SQLWriter.quoted($0.name) }
    case .regconfig: return catalog.searchConfigurationName(oid, searchPath: session.searchPath)
    case .regdictionary: return TextDictionary(rawValue: oid)?.name
    case .regcollation: return SystemCatalog.collations.first { $0.id == oid }.map { SQLWriter.quoted($0.name) }
    case .regrole: return catalog.role(ObjectID(oid)).map { SQLWriter.quoted($0.name) }
    case .regproc, .regprocedure:
      if let routine = catalog.routine(ObjectID(oid)) {
        let isVisible = session.searchPath.contains(catalog.schema(routine.schema)?.name ?? "")
        let prefix = isVisible ? "" : SQLWriter.quoted(catalog.schema(routine.schema)?.name ?? "?") + "."
        return prefix + (kind == .regproc ? SQLWriter.quoted(routine.name) : routine.signature)
      }
      if kind == .regprocedure { return FunctionNumbers.signature(of: Int(oid)) }
      return FunctionNumbers.name(of: Int(oid)).map { SQLWriter.quoted($0) }
    case .regoper: return OperatorNumbers.entry(Int(oid))?.name
    case .regoperator: return OperatorNumbers.entry(Int(oid)).map { Signatures.write($0.name, [$0.left, $0.right]) }
    default: return nil
    }
  }

  func oid(named text: String, _ kind: TypeID) throws(SQLError) -> UInt32 {
    guard let session = unsafe session else {
      throw SQLError(.featureNotSupported, "names of objects cannot be looked up here")
    }
    if session.transaction != nil { return try oid(named: text, kind, session) }
    guard session.block != .failed else {
      throw SQLError.transactionAborted
    }
    // The value of a parameter is read before its statement has a transaction.
    var found: UInt32 = 0
    try session.inTransaction { () throws(SQLError) in found = try self.oid(named: text, kind, session) }
    return found
  }

  /// A function of the user's by name, or by name and types.
  private func routine(
    _ text: String, _ catalog: CatalogSnapshot, _ session: SQLSession, hasTypes: Bool
  ) throws(SQLError) -> UInt32? {
    if catalog.routines.isEmpty { return nil }
    var types: [TypeID]?
    var written = text
    if hasTypes, let open = text.firstIndex(of: "("), text.hasSuffix(")") {
      written = String(text[..<open])
      var list: [TypeID] = []
      for part in text[text.index(after: open)...].dropLast().split(separator: ",") {
        guard let name = try? SQLParser.parseTypeName(String(part)), let type = try? TypeBinding.type(name) else {
          return nil
        }
        list.append(type.id)
      }
      types = list
    }
    guard let name = try? SQLParser.parseQualifiedName(written) else { return nil }
    let schemas = name.schema.map { [$0] } ?? session.searchPath
    let found = (catalog.routines[name.name] ?? []).map(\.descriptor).filter { routine in
      schemas.contains(catalog.schema(routine.schema)?.name ?? "")
        && (types == nil || routine.inputs.map(\.type.id) == types)
    }
    guard found.count <= 1 else {
      throw SQLError(.ambiguousFunction, "more than one function named \"\(name.name)\"")
    }
    return found.first?.id.rawValue
  }

  /// The name of what is in no schema.
  private static func simpleName(_ text: String) throws(SQLError) -> String {
    guard let name = try? SQLParser.parseQualifiedName(text), name.parts.count == 1 else {
      throw SQLError(.invalidName, "invalid name syntax")
    }
    return name.name
  }

  /// The schema that a name gives: it is looked for before all else.
  private static func schema(
    of text: String, _ kind: TypeID, _ catalog: CatalogSnapshot
  ) throws(SQLError) -> String? {
    let schema: String?
    switch kind {
    case .regnamespace, .regrole: return nil
    case .regtype: schema = (try? SQLParser.parseTypeName(text))?.name.schema
    case .regoper, .regoperator:
      // Before the signs, which no identifier has.
      let name = text.prefix { !"+-*/<>=~!@#%^&|`?(".contains($0) }
      schema = name.lastIndex(of: ".").flatMap { try? SQLParser.parseQualifiedName(String(name[..<$0])) }?.name
    default: schema = (try? SQLParser.parseQualifiedName(String(text.prefix { $0 != "(" })))?.schema
    }
    guard let schema, catalog.schema(named: schema) == nil else { return schema }
    throw SQLError(.invalidSchema, "schema \"\(schema)\" does not exist")
  }

  private func oid(named text: String, _ kind: TypeID, _ session: SQLSession) throws(SQLError) -> UInt32 {
    let catalog = try session.catalog()
    // What is built in is in pg_catalog, and in no other schema.
    let isSystem = try Self.schema(of: text, kind, catalog).map { $0 == "pg_catalog" } ?? true
    switch kind {
    case .regclass:
      let name = try SQLParser.parseQualifiedName(text)
      guard let relation = try catalog.relation(name, searchPath: session.searchPath) else {
        throw SQLError(.undefinedTable, "relation \"\(name.parts.joined(separator: "."))\" does not exist")
      }
      return relation.id.rawValue
    case .regtype:
      return try TypeBinding.type(try SQLParser.parseTypeName(text)).number
    case .regnamespace:
      let name = try Self.simpleName(text)
      guard let schema = catalog.schema(named: name) else {
        throw SQLError(.invalidSchema, "schema \"\(name)\" does not exist")
      }
      return schema.id.rawValue
    case .regconfig:
      let name = try SQLParser.parseQualifiedName(text)
      return try catalog.searchConfiguration(name, searchPath: session.searchPath).number
    case .regdictionary: return try TextDictionary.named(try SQLParser.parseQualifiedName(text).name).rawValue
    case .regcollation:
      let name = try SQLParser.parseQualifiedName(text).name
      guard let collation = SystemCatalog.collations.first(where: { $0.name == name }) else {
        throw SQLError(.undefinedObject, "collation \"\(name)\" for encoding \"UTF8\" does not exist")
      }
      return collation.id
    case .regrole:
      let name = try Self.simpleName(text)
      guard let role = catalog.role(named: name) else {
        throw SQLError(.undefinedObject, "role \"\(name)\" does not exist")
      }
      return role.id.rawValue
    case .regprocedure:
      if let routine = try routine(text, catalog, session, hasTypes: true) { return routine }
      guard isSystem else { throw SQLError(.undefinedFunction, "function \"\(text)\" does not exist") }
      return UInt32(try Signatures.procedure(text))
    case .regoper, .regoperator:
      guard isSystem else { throw SQLError(.undefinedFunction, "operator does not exist: \(text)") }
      return UInt32(try kind == .regoper ? Signatures.operatorNumber(named: text) : Signatures.operatorNumber(text))
    case .regproc:
      if let routine = try routine(text, catalog, session, hasTypes: false) { return routine }
      guard isSystem else { throw SQLError(.undefinedFunction, "function \"\(text)\" does not exist") }
      return UInt32(try FunctionNumbers.number(named: try SQLParser.parseQualifiedName(text).name))
    default: throw SQLError(.featureNotSupported, "names of type \(SQLType(kind).description) are not supported")
    }
  }
}
