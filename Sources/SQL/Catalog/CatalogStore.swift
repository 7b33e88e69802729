internal import Encoding
internal import Storage
internal import Synchronization
package import Syntax
package import Transactions
package import Values

// Reading and writing the catalog within transactions.
//
// 1. A transaction that changes the catalog locks what it touches (CatalogLocks.swift), and gives the catalog its next version when
//    it commits (Session/SQLSession+Definitions.swift): the key of the version is locked for that moment alone.
// 2. A statement that changes rows of a table first locks the table's record for key share. Changing the table writes
//    its record, which waits for those locks and makes later ones report the change. Reading needs no lock: the rows of a
//    snapshot lie where the catalog of that snapshot says.
// 3. A snapshot is cached by version only when it was read from committed records; what a transaction changed itself it
//    keeps for itself until it commits.

/// The catalogs in use, by version; shared by all sessions.
package final class CatalogCache: Sendable {
  private let recent: Mutex<[CatalogSnapshot]> = Mutex([])
  package init() {}

  func find(_ version: UInt64) -> CatalogSnapshot? { recent.withLock { $0.first { $0.version == version } } }
  func newest() -> CatalogSnapshot? { recent.withLock { $0.last } }
  /// Remembers a snapshot of committed records.
  func add(_ snapshot: CatalogSnapshot) {
    recent.withLock { list in
      if list.contains(where: { $0.version == snapshot.version }) { return }
      list.append(snapshot)
      list.sort { $0.version < $1.version }
      if list.count > 4 { list.removeFirst() }
    }
  }
}

package enum CatalogStore {
  /// The version that `transaction` sees; 0 in an empty database.
  package static func version(_ transaction: Transaction) throws(SQLError) -> UInt64 {
    let bytes = try sqlErrors { () throws(TransactionError) in try transaction.get(KeySpace.catalogVersion) }
    return try decode(bytes)
  }

  /// Whether `transaction` sees the catalog that the snapshot `version` shows. False where that is not known at once.
  static func isUnchanged(_ transaction: Transaction, since version: Version) throws(SQLError) -> Bool {
    try sqlErrors { () throws(TransactionError) in
      try transaction.isUnchanged(KeySpace.catalogVersion, since: version)
    }
  }

  static func decode(_ bytes: [UInt8]?) throws(SQLError) -> UInt64 {
    guard let bytes else { return 0 }
    guard bytes.count == 8 else { throw CatalogReader.damaged("the version has \(bytes.count) bytes") }
    return bytes.reduce(0) { $0 << 8 | UInt64($1) }
  }

  static func encode(_ version: UInt64) -> [UInt8] {
    (0..<8).map { UInt8(truncatingIfNeeded: version >> UInt64(56 - 8 * $0)) }
  }

  /// The catalog that `transaction` sees, without what it has changed itself (`Transaction.beneathWrites`).
  package static func load(_ transaction: Transaction, _ cache: CatalogCache) throws(SQLError) -> CatalogSnapshot {
    let version = try version(transaction)
    if let known = cache.find(version) { return known }
    let snapshot = try read(transaction, version, like: cache.newest() ?? .empty)
    cache.add(snapshot)
    return snapshot
  }

  private static func read(
    _ transaction: Transaction, _ version: UInt64, like old: CatalogSnapshot
  ) throws(SQLError) -> CatalogSnapshot {
    var edit = CatalogEdit()
    var found = Set<ObjectID>(minimumCapacity: old.records.entries.count)
    try forEach(transaction, KeySpace.catalogObjects) { (key, value) throws(SQLError) in
      var (kind, id) = try object(key)
      if old.records.entries[id]?.bytes != value {
        let record = try CatalogRecord(kind, value)
        id = record.id
        edit.entries[id] = CatalogRecords.Entry(record, bytes: value)
      }
      found.insert(id)
    }
    for (id, _) in old.records.entries where !found.contains(id) { edit.entries[id] = .some(nil) }
    var comments = CatalogSnapshot.Comments()
    try forEach(transaction, KeySpace.comments) { (key, value) throws(SQLError) in
      comments[try comment(key)] = String(decoding: value, as: UTF8.self)
    }
    var access = AccessLists()
    try forEach(transaction, KeySpace.accessLists) { (key, value) throws(SQLError) in
      access[try AccessKey(key: key)] = try AccessList(value)
    }
    edit.change(old.comments, to: comments)
    edit.change(old.access, to: access)
    return CatalogSnapshot(version: version, edit, of: old)
  }

  /// What a commit's writes to the catalog make of it, by their keys; nil where it is to be read instead.
  static func edit(_ writes: [[UInt8]: [UInt8]?], of old: CatalogSnapshot) throws(SQLError) -> CatalogEdit? {
    var edit = CatalogEdit()
    for (key, value) in writes {
      if key.starts(with: KeySpace.comments.lower) {
        edit.comments[try comment(key)] = .some(value.map { String(decoding: $0, as: UTF8.self) })
      } else if key.starts(with: KeySpace.accessLists.lower) {
        edit.access[try AccessKey(key: key)] = .some(
          try value.map { (bytes) throws(SQLError) in try AccessList(bytes) })
      } else if key.starts(with: KeySpace.catalogObjects.lower) {
        let (kind, id) = try object(key)
        let entry = try value.map { (bytes) throws(SQLError) in
          CatalogRecords.Entry(try CatalogRecord(kind, bytes), bytes: bytes)
        }
        let known = old.records[id]
        guard entry?.record.id ?? id == id, known?.key ?? key == key else { return nil }
        if entry != nil || known != nil { edit.entries[id] = .some(entry) }
      }
    }
    return edit
  }

  private static func object(_ key: [UInt8]) throws(SQLError) -> (kind: CatalogObjectKind, id: ObjectID) {
    guard key.count == 7 else { throw CatalogReader.damaged("a key of \(key.count) bytes") }
    guard let kind = CatalogObjectKind(rawValue: key[2]) else {
      throw SQLError(
        .objectNotInState, "the catalog has objects of kind \(key[2]), which this program does not know",
        hint: "Open the database with the program that wrote it, or a later one.")
    }
    return (kind, ObjectID(key[3...].reduce(0) { $0 << 8 | UInt32($1) }))
  }

  private static func comment(_ key: [UInt8]) throws(SQLError) -> CatalogSnapshot.CommentKey {
    guard key.count == 10 else { throw CatalogReader.damaged("a comment's key of \(key.count) bytes") }
    let words = [2, 6].map { start in key[start..<start + 4].reduce(UInt32(0)) { $0 << 8 | UInt32($1) } }
    return .init(ObjectID(words[0]), Int(words[1]))
  }

  private static func forEach(
    _ transaction: Transaction, _ range: KeyRange, _ body: ([UInt8], [UInt8]) throws(SQLError) -> Void
  ) throws(SQLError) {
    // That the version was read says it all.
    let cursor = try sqlErrors { () throws(TransactionError) in try transaction.cursor(range, isRemembered: false) }
    defer { cursor.close() }
    while try sqlErrors({ () throws(TransactionError) in try cursor.next() }) {
      try body(unsafe [UInt8](cursor.key), unsafe [UInt8](cursor.value))
    }
  }

  /// What an empty database begins with.
  package static func bootstrap(_ transaction: Transaction) throws(SQLError) {
    let records: [CatalogRecord] = [
      .schema(SchemaDescriptor(id: .publicSchema, name: "public")),
      .role(
        RoleDescriptor(
          id: .bootstrapRole, name: "synod", isSuperuser: true, canLogin: true, canCreateRole: true,
          canCreateDatabase: true, isReplication: true, bypassesRowSecurity: true)),
    ]
    try sqlErrors { () throws(TransactionError) in
      for record in records { try transaction.put(record.key, record.encoded()) }
      try transaction.put(KeySpace.catalogVersion, encode(1))
    }
  }
}

/// The changes of one DDL statement, or of several.
package struct CatalogChanges: Sendable {
  package private(set) var records: [ObjectID: CatalogRecord?] = [:]
  package private(set) var removed: [CatalogRecord] = []
  package private(set) var comments: [CatalogSnapshot.CommentKey: String?] = [:]
  package private(set) var access: [AccessKey: AccessList?] = [:]
  package var isEmpty: Bool { records.isEmpty && comments.isEmpty && access.isEmpty }
  /// Encodes the records.
  var entries: CatalogEdit.Entries {
    records.reduce(into: CatalogEdit.Entries()) { $0[$1.key] = .some($1.value.map { CatalogRecords.Entry($0) }) }
  }

  package init() {}
  package mutating func put(_ record: CatalogRecord) { records[record.id] = .some(record) }
  package mutating func remove(_ record: CatalogRecord) {
    records[record.id] = .some(nil)
    removed.append(record)
    comments[.init(record.id)] = .some(nil)
  }
  package mutating func comment(_ key: CatalogSnapshot.CommentKey, _ text: String?) { comments[key] = .some(text) }

  package mutating func access(_ key: AccessKey, _ list: AccessList?) { access[key] = .some(list) }

  /// The changes to objects of one kind, and all others.
  func divided(
    records isOwn: (CatalogRecord) -> Bool, objects: (ObjectID) -> Bool
  ) -> (own: CatalogChanges, others: CatalogChanges) {
    var (own, others) = (CatalogChanges(), CatalogChanges())
    for record in removed { if isOwn(record) { own.remove(record) } else { others.remove(record) } }
    for case let record? in records.values { if isOwn(record) { own.put(record) } else { others.put(record) } }
    func belongs(_ id: ObjectID) -> Bool { own.records[id] != nil || objects(id) }
    for (key, text) in comments {
      if belongs(key.object) { own.comments[key] = .some(text) } else { others.comments[key] = .some(text) }
    }
    for (key, list) in access {
      if belongs(key.object) { own.access[key] = .some(list) } else { others.access[key] = .some(list) }
    }
    return (own, others)
  }
}
