internal import Encoding
internal import Storage
internal import Synchronization
internal import Syntax
internal import Transactions
internal import Values

// Temporary tables, indexes, views and sequences: what a session has for itself.
//
//   the catalog of the database ─┐
//                                ├─▶ the catalog that the session sees: `SQLSession.catalog()`
//   TemporaryObjects ────────────┘
//
// 1. Their definitions are in the session's memory alone: no other session sees them or plans anew for them, and a
//    definition that concerns nothing else waits for nobody. They go back with a transaction or savepoint like settings.
// 2. Their rows are rows like all: written by the same transactions, under storage ids of their own.
// 3. A storage is marked as temporary (`KeySpace.temporary`) by the transaction that makes it. The session's end removes the
//    rows and the mark; what a crash or a change of leadership left is found by its mark, and removed.

/// What a session made for itself, and how it changes the catalog that the session sees.
struct TemporaryObjects {
  private(set) var records = SharedMap<ObjectID, CatalogRecords.Entry>()
  private var comments = CatalogSnapshot.Comments()
  private var access = AccessLists()
  /// What becomes of tables when a transaction commits: emptied or dropped.
  var onCommit: [ObjectID: Syntax.CreateTable.OnCommit] = [:]
  /// Every state has its own.
  private(set) var generation: UInt64
  let schemaName: String
  /// What made this state of an earlier one: mostly the session has seen just that.
  private var last: (generation: UInt64, edit: CatalogEdit)?
  /// How many records name each storage: a table shares its own with its primary key.
  private var users = SharedMap<ObjectID, Int>()

  private static let generations = Atomic<UInt64>(0)

  init(session: UInt64) {
    schemaName = "pg_temp_\(session)"
    records[.temporarySchema] = CatalogRecords.Entry(.schema(SchemaDescriptor(id: .temporarySchema, name: schemaName)))
    // Nobody else can name it.
    let everybody = AccessEntry(grantee: nil, grantor: .bootstrapRole, privileges: SecuredKind.schema.all)
    access[.object(.temporarySchema)] = AccessList(entries: [everybody])
    generation = Self.generations.add(1, ordering: .relaxed).newValue
  }

  /// The tables, views and sequences.
  var relations: [ObjectID] {
    records.values.compactMap { entry in
      switch entry.record {
      case .table(let table): table.id
      case .view(let view): view.id
      case .sequence(let sequence): sequence.ownerTable == nil ? sequence.id : nil
      default: nil
      }
    }.sorted()
  }

  /// Where rows, index entries and the states of sequences lie.
  var storages: Set<ObjectID> { Set(users.keys) }

  func has(storage: ObjectID) -> Bool { users[storage] != nil }

  private static func storage(_ entry: CatalogRecords.Entry?) -> ObjectID? {
    switch entry?.record {
    case .table(let table)?: table.storage
    case .index(let index)?: index.storage
    case .sequence(let sequence)?: sequence.storage
    default: nil
    }
  }

  private func owns(_ record: CatalogRecord) -> Bool {
    switch record {
    case .schema(let schema): schema.id == .temporarySchema
    case .table(let table): table.schema == .temporarySchema
    case .index(let index): index.schema == .temporarySchema
    case .view(let view): view.schema == .temporarySchema
    case .sequence(let sequence): sequence.schema == .temporarySchema
    case .routine(let routine): routine.schema == .temporarySchema
    case .trigger(let trigger): records[trigger.table] != nil
    case .rowSecurity(let security): records[security.table] != nil
    case .replicaIdentity(let identity): records[identity.table] != nil
    default: false
    }
  }

  private func constraints(of records: [CatalogRecord]) -> Set<ObjectID> {
    records.filter(owns).reduce(into: []) { found, record in
      if case .table(let table) = record { found.formUnion(table.checks.map(\.id) + table.foreignKeys.map(\.id)) }
      if case .index(let index) = record, let constraint = index.constraint { found.insert(constraint) }
    }
  }

  /// Takes over the changes that concern objects of the session.
  ///
  /// - Returns: the others, and the storages that came or went.
  mutating func apply(_ changes: CatalogChanges) -> (others: CatalogChanges, storages: Set<ObjectID>) {
    // Constraints have comments as well. Mostly they are those of the records that change.
    let near = constraints(of: changes.removed + changes.records.values.compactMap(\.self))
    var all: Set<ObjectID>?
    let (mine, others) = changes.divided(records: owns) { id in
      if records[id] != nil || near.contains(id) { return true }
      all = all ?? constraints(of: records.values.map(\.record))
      return all?.contains(id) == true
    }
    guard !mine.isEmpty else { return (others, []) }
    let (edit, before) = (CatalogEdit(mine, over: access), users)
    var named: Set<ObjectID> = []
    for (id, entry) in edit.entries {
      for case (let storage?, let more) in [(Self.storage(entry), 1), (Self.storage(records[id]), -1)] {
        let count = (users[storage] ?? 0) + more
        users[storage] = count == 0 ? nil : count
        named.insert(storage)
      }
      records[id] = entry
      if entry == nil { onCommit[id] = nil }
    }
    for (key, text) in edit.comments { comments[key] = text }
    for (key, list) in edit.access { access[key] = list }
    last = (generation, edit)
    generation = Self.generations.add(1, ordering: .relaxed).newValue
    return (others, named.filter { has(storage: $0) != (before[$0] != nil) })
  }

  /// The catalog with these objects, made of the one that the session saw before.
  func over(_ shared: CatalogSnapshot, after seen: SeenCatalog?) -> CatalogSnapshot {
    var edit = CatalogEdit(from: seen?.shared ?? shared, to: shared)
    if let last, last.generation == seen?.objects.generation {
      edit.add(last.edit)
    } else if generation != seen?.objects.generation {
      let old = seen?.objects.records ?? SharedMap()
      for (id, _) in old where records[id] == nil { edit.entries[id] = .some(nil) }
      for (id, entry) in records where old[id] !== entry { edit.entries[id] = entry }
      edit.change(seen?.objects.comments ?? CatalogSnapshot.Comments(), to: comments)
      edit.change(seen?.objects.access ?? AccessLists(), to: access)
    }
    return CatalogSnapshot(version: shared.version, edit, of: seen?.all ?? shared)
  }
}

/// The catalog that a session with objects of its own sees, and what it is made of.
struct SeenCatalog {
  let shared: CatalogSnapshot
  let objects: TemporaryObjects
  let all: CatalogSnapshot
}

extension ObjectID {
  /// `pg_temp`: each session has its own, which no other sees.
  static let temporarySchema = ObjectID(9999)
}

// MARK: Sessions

extension SQLSession {
  /// The catalog of the database, with the session's own objects.
  func seen(_ shared: CatalogSnapshot) -> CatalogSnapshot {
    guard let temporary else { return shared }
    if seenCatalog?.shared === shared, seenCatalog?.objects.generation == temporary.generation,
      let all = seenCatalog?.all
    {
      return all
    }
    let old = seenCatalog
    // The making asks for types itself, for how the columns of tables lie: it finds the database's, not a catalog to be made.
    seenCatalog = SeenCatalog(shared: shared, objects: temporary, all: shared)
    let all = temporary.over(shared, after: old)
    seenCatalog = SeenCatalog(shared: shared, objects: temporary, all: all)
    return all
  }

  /// The path with `pg_temp` first, unless it says where that stands.
  func withTemporary(_ path: [String]) -> [String] {
    guard let name = temporary?.schemaName else { return path }
    return path.contains("pg_temp") ? path.map { $0 == "pg_temp" ? name : $0 } : [name] + path
  }

  /// The session's own schema, made when it is first needed.
  func temporarySchema() throws(SQLError) -> SchemaDescriptor {
    try requireUnrestricted(to: "create temporary table")
    guard try rights().onDatabase.contains(.temporary) else {
      throw SQLError(
        .insufficientPrivilege,
        "permission denied to create temporary tables in database \"\(database.options.name)\"")
    }
    let objects = temporary ?? TemporaryObjects(session: id)
    if !hasTemporary { temporary = objects }
    return SchemaDescriptor(id: .temporarySchema, name: objects.schemaName)
  }

  /// Takes the changes of the session's own objects; returns those of the database's.
  func applyTemporary(_ changes: CatalogChanges, _ transaction: Transaction) throws(SQLError) -> CatalogChanges {
    guard var objects = temporary else { return changes }
    let (others, storages) = objects.apply(changes)
    for storage in storages where objects.has(storage: storage) {
      database.temporaryStorages.withLock { _ = $0.insert(storage) }
      try sqlErrors { () throws(TransactionError) in try transaction.put(KeySpace.temporary(storage), [1]) }
    }
    for storage in storages where !objects.has(storage: storage) {
      try sqlErrors { () throws(TransactionError) in try transaction.delete(KeySpace.temporary(storage)) }
    }
    touchedStorages.formUnion(storages)
    temporary = objects
    return others
  }

  /// The transaction is over: what is not the session's now is nobody's.
  func forgetTouchedStorages() {
    let gone = touchedStorages.filter { temporary?.has(storage: $0) != true }
    touchedStorages = []
    database.temporaryStorages.withLock { $0.subtract(gone) }
  }

  /// ON COMMIT, before the transaction ends.
  func settleTemporary() throws(SQLError) {
    guard let objects = temporary, !objects.onCommit.isEmpty, let transaction, !transaction.isReadOnly else { return }
    let definition = DefinitionRunner(self, InnerSink(self), "")
    let catalog = try catalog()
    var dropped: [Relation] = []
    for (id, action) in objects.onCommit.sorted(by: { $0.key < $1.key }) {
      guard let table = catalog.tables[id] else { continue }
      if action == .drop { dropped.append(.table(table)) }
      if action == .deleteRows, try hasRows(table, transaction) {
        try definition.deleteAll(table.storage)
        for index in table.secondaryIndexes { try definition.deleteAll(index.storage) }
      }
    }
    if !dropped.isEmpty { try definition.dropAll(dropped, cascade: true, isSilent: true) }
  }

  /// TRUNCATE of a small temporary table, in a function: a new storage would have all its statements planned anew in each round of
  /// a loop. Scans step over deleted keys, so after a thousand it gets one all the same.
  ///
  /// - Returns: whether the table was emptied.
  func emptyInPlace(_ table: TableDescriptor, _ transaction: Transaction) throws(SQLError) -> Bool {
    guard routines.depth > 0, table.schema == .temporarySchema else { return false }
    if routines.emptiedKeys.count > 64 { routines.emptiedKeys = [:] }
    let before = routines.emptiedKeys.removeValue(forKey: table.storage) ?? 0
    return try sqlErrors { () throws(TransactionError) in
      var keys: [[UInt8]] = []
      for storage in [table.storage] + table.secondaryIndexes.map(\.storage) {
        let cursor = try transaction.cursor(KeySpace.range(storage), isRemembered: false)
        defer { cursor.close() }
        while try cursor.next() {
          guard before + keys.count < 1000 else { return false }
          keys.append(unsafe Array(cursor.key))
        }
      }
      for key in keys { try transaction.delete(key) }
      routines.emptiedKeys[table.storage] = before + keys.count
      return true
    }
  }

  private func hasRows(_ table: TableDescriptor, _ transaction: Transaction) throws(SQLError) -> Bool {
    try sqlErrors { () throws(TransactionError) in
      let cursor = try transaction.cursor(KeySpace.range(table.storage), isRemembered: false)
      defer { cursor.close() }
      return try cursor.next()
    }
  }

  /// Whether no crash could take anything of the transaction that would outlast it: its commit need not wait for the disk.
  func writesOnlyTemporary(_ transaction: Transaction) -> Bool {
    // No range that SQL deletes reaches from one storage into another.
    var known: ObjectID?
    return unsafe transaction.keepsOnly { key in
      guard let storage = unsafe KeySpace.storage(of: Bytes(key)) else { return false }
      defer { known = storage }
      return storage == known || database.temporaryStorages.withLock { $0.contains(storage) }
    }
  }

  /// DISCARD TEMP.
  func discardTemporary() throws(SQLError) {
    try finishStableStreams()
    guard let objects = temporary else { return }
    let catalog = try catalog()
    let all = objects.relations.compactMap { catalog.relation($0) }
    let definition = DefinitionRunner(self, SilentSink(), "")
    if !all.isEmpty { try definition.dropAll(all, cascade: true) }
    for case .routine(let routine) in objects.records.values.map(\.record) {
      try definition.drop(routine, cascade: true)
    }
  }

  /// The session's end: nothing of its own stays.
  func endTemporary() {
    guard let objects = temporary else { return }
    temporary = nil
    seenCatalog = nil
    database.removeTemporary(objects.storages)
  }

  /// Whether there are tables or other objects that only this session has.
  package var hasTemporaryObjects: Bool { temporary.map { $0.records.count > 1 } ?? false }
}

// MARK: What is left behind

extension SQLDatabase {
  /// Removes rows of sessions that are gone: what a crash left, or another leader's sessions.
  package func removeLeftTemporaries() {
    do throws(SQLError) {
      var options = TransactionOptions(isReadOnly: true)
      options.isLocal = true
      let reading = try sqlErrors { () throws(TransactionError) in try manager.begin(options) }
      defer { reading.rollback() }
      var left: Set<ObjectID> = []
      let cursor = try sqlErrors { () throws(TransactionError) in try reading.cursor(KeySpace.temporaryStorages) }
      defer { cursor.close() }
      while try sqlErrors({ () throws(TransactionError) in try cursor.next() }) {
        let key = unsafe [UInt8](cursor.key)
        if key.count == 5 { left.insert(ObjectID(key[1...].reduce(0) { $0 << 8 | UInt32($1) })) }
      }
      left.subtract(temporaryStorages.withLock { $0 })
      if !left.isEmpty { removeTemporary(left) }
    } catch {}
  }

  /// Removes rows and marks. What fails is found by its mark later.
  func removeTemporary(_ storages: Set<ObjectID>) {
    defer { temporaryStorages.withLock { $0.subtract(storages) } }
    guard !storages.isEmpty else { return }
    do throws(TransactionError) {
      // A leader that others have left is not to wait for them here.
      var options = TransactionOptions()
      options.isLocal = true
      let transaction = try manager.begin(options)
      var isOpen = true
      defer { if isOpen { transaction.rollback() } }
      for storage in storages {
        sequences.forget(storage)
        statistics.forget(storage)
        let range = KeySpace.range(storage)
        if let upper = range.upper { try transaction.deleteRange(range.lower, upper) }
        for key in [KeySpace.temporary(storage), KeySpace.statistics(storage), KeySpace.sequence(storage)] {
          try transaction.delete(key)
        }
      }
      let progress = try transaction.beginCommit(isInline: true)
      isOpen = false
      if case .pending = progress { SequenceStore.waitBriefly(for: transaction) }
    } catch {}
  }
}
