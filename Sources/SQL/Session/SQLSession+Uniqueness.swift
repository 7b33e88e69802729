internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Unique constraints that can be deferred. Their indexes hold every row's entry, so that two rows may have one key for a
// while; when the constraint is looked at (at the end of the statement, or of the transaction) one of them must be gone.
//
// The key itself is locked first: whoever else has written it waits until this transaction ends, and then sees its row.

extension SQLSession {
  func requireSingle(
    _ table: TableDescriptor, _ written: IndexDescriptor, _ values: [Datum], _ transaction: Transaction
  ) throws(SQLError) {
    // Since it was written, the index may have been dropped, or built anew.
    guard let index = try catalog().tables[table.id]?.indexes.first(where: { $0.id == written.id }) else { return }
    let key = index.key(of: values, Arena(initialBytes: 64))
    _ = try sqlErrors { () throws(TransactionError) in try transaction.lock(key, .update, .wait) }
    let found = try presentEntries(key, transaction)
    guard found.count > 1, let storage = try catalog().tables[table.id]?.storage else { return }
    // Somebody may be taking one of the rows away, or giving it another key.
    for entry in found {
      var row = ByteBuffer(capacity: 64)
      row.append(KeySpace.prefix(storage) + entry.dropFirst(key.count))
      try sqlErrors { () throws(TransactionError) in unsafe try transaction.awaitExclusiveHolder(of: row.bytes.buffer) }
    }
    guard try presentEntries(key, transaction).count > 1 else { return }
    throw SQLError(
      .uniqueViolation, "duplicate key value violates unique constraint \"\(index.name)\"",
      detail: "\(describe(table, index.keys.compactMap(\.column), values)) already exists.",
      schema: try catalog().schema(table.schema)?.name, table: table.name, constraint: index.name)
  }

  /// Whether no key that the queue asks about is there twice; they are locked then. Many keys in their order share a cursor.
  /// False says nothing.
  func areAllSingle(_ queue: CheckQueue, _ transaction: Transaction) throws(SQLError) -> Bool {
    guard transaction.isolation == .readCommitted, queue.contains(\.isUnique) else { return false }
    let (catalog, arena) = (try catalog(), Arena())
    var (keys, isSo): ([[UInt8]], Bool) = ([], true)
    var known: (rule: CheckRule, index: IndexDescriptor?)?
    try queue.forEach { (check) throws(SQLError) in
      guard isSo, check.rule.isUnique else { return }
      if known?.rule !== check.rule, case .unique(_, let written) = check.rule.kind {
        known = (check.rule, catalog.index(written.id))
      }
      if let key = known?.index?.key(of: check.new ?? [], arena) { keys.append(key) }
      if keys.count == 1 << 14 { (keys, isSo) = ([], try areSingle(keys, transaction)) }
    }
    return try isSo ? areSingle(keys, transaction) : false
  }

  private func areSingle(_ unsorted: [[UInt8]], _ transaction: Transaction) throws(SQLError) -> Bool {
    try checkInterrupt()
    let keys = unsorted.sorted { $0.lexicographicallyPrecedes($1) }
    guard let first = keys.first, let last = keys.last else { return true }
    try sqlErrors { () throws(TransactionError) in
      for key in keys { _ = try transaction.lock(key, .update, .wait) }
      try transaction.makeRoom()
    }
    try freshSnapshot()
    return try sqlErrors { () throws(TransactionError) in
      let cursor = try transaction.cursor(
        KeyRange(lower: first, upper: last + [KeyCodec.afterAll]), isRemembered: false)
      defer { cursor.close() }
      guard try cursor.next() else { return true }
      for key in keys {
        if unsafe cursor.key.lexicographicallyPrecedes(key) {
          unsafe try key.withUnsafeBytesThrowing { (key) throws(TransactionError) in unsafe try cursor.seek(to: key) }
          guard try cursor.next() else { break }
        }
        guard unsafe cursor.key.starts(with: key) else { continue }
        guard try cursor.next() else { break }
        if unsafe cursor.key.starts(with: key) { return false }
      }
      return true
    }
  }

  /// Some of the entries that have the key now: two at least, if there are two.
  private func presentEntries(_ key: [UInt8], _ transaction: Transaction) throws(SQLError) -> Set<[UInt8]> {
    try freshSnapshot()
    let range = KeyRange(lower: key, upper: key + [KeyCodec.afterAll])
    var entries = try entries(range, transaction)
    if transaction.isolation != .readCommitted {
      // What was committed after the snapshot counts as well.
      let newest = try sqlErrors { () throws(TransactionError) in
        try database.manager.begin(TransactionOptions(isolation: .repeatableRead, isReadOnly: true, session: id))
      }
      defer { newest.rollback() }
      entries.formUnion(try self.entries(range, newest))
      entries = try sqlErrors { () throws(TransactionError) in
        var present: Set<[UInt8]> = []
        for entry in entries where try transaction.existsNow(entry) { present.insert(entry) }
        return present
      }
    }
    return entries
  }

  /// The first entries of a range: two that are there say all, and at most one that others removed can be among them.
  private func entries(_ range: KeyRange, _ transaction: Transaction) throws(SQLError) -> Set<[UInt8]> {
    try sqlErrors { () throws(TransactionError) in
      let cursor = try transaction.cursor(range, isRemembered: false)
      defer { cursor.close() }
      var found: Set<[UInt8]> = []
      while found.count < 3, try cursor.next() { unsafe found.insert([UInt8](cursor.key)) }
      return found
    }
  }
}

extension CheckRule {
  var isUnique: Bool { if case .unique = kind { true } else { false } }
}

extension IndexDescriptor {
  /// What the entries of these values begin with.
  fileprivate func key(of values: [Datum], _ scratch: Arena) -> [UInt8] {
    defer { scratch.reset() }
    var key = ByteBuffer(capacity: 64)
    key.append(KeySpace.prefix(storage))
    for (part, value) in zip(keys, values) { KeyCodec.append(value.value(in: scratch), part.keyColumn, to: &key) }
    return key.array
  }
}
