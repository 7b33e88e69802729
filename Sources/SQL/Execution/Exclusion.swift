internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Exclusion constraints over ranges: EXCLUDE USING gist (room WITH =, during WITH &&).
//
// The index lies in the order of the columns that must be equal, then of the range. Ranges there never overlap, so what a new
// one overlaps is next to it:
//
//   room 7:   [1, 3)   [5, 8)   ▲ new   [10, 12)   …
//
// 1. Who adds, moves or removes an entry locks and writes the guard of the columns that must be equal first, a key under the
//    constraint's own number. Others wait; from repeatable read on they need a snapshot in which they see what became of it.
// 2. A null, and an empty range, exclude nothing.
// 3. The entry of an old row is gone before the new one is looked at.

/// What a row claims in an index that excludes.
struct ExclusiveClaim {
  let guardKey: [UInt8]
  /// How the entries of equal columns begin.
  let start: [UInt8]
  /// The same with the range behind it.
  let entry: [UInt8]
  /// Nil where all columns must be equal.
  let range: Value?
}

extension IndexWriter {
  var excludes: Bool { !descriptor.exclusion.isEmpty }

  /// Whether two ranges overlap: an empty one does not even overlap itself.
  func overlap(_ a: Value, _ b: Value, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    guard let overlaps else { return true }
    pair[0] = a
    pair[1] = b
    return try overlaps.holds(pair.frame, &context)
  }

  /// Nil if the row excludes none.
  func claim(_ row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) -> ExclusiveClaim? {
    guard let constraint = descriptor.constraint, try covers(row, &context) else { return nil }
    var key = ByteBuffer(capacity: 64)
    key.append(prefix)
    var start: [UInt8]?
    var range: Value?
    for (place, operation) in descriptor.exclusion.enumerated() {
      let value = try self.value(place, row, &context)
      if value.isNull { return nil }
      if operation == "&&" {
        if try !overlap(value, value, &context) { return nil }
        start = key.bytes.array
        range = value
      }
      KeyCodec.append(value, columns[place], to: &key)
    }
    let entry = key.bytes.array
    let equal = start ?? entry
    let guardKey = KeySpace.prefix(constraint) + equal.dropFirst(prefix.count)
    return ExclusiveClaim(guardKey: guardKey, start: equal, entry: entry, range: range)
  }
}

/// Keeps the exclusion constraints of one table.
struct ExclusionKeeper {
  let table: TableDescriptor
  let layout: RowLayout
  let schemaName: String?

  /// Shuts others out of what the row claims.
  func hold(
    _ index: IndexWriter, _ row: ValueBuffer, _ transaction: Transaction, _ context: inout EvaluationContext
  ) throws(SQLError) -> ExclusiveClaim? {
    guard let claim = try index.claim(row, &context) else { return nil }
    try sqlErrors { () throws(TransactionError) in
      _ = try transaction.lock(claim.guardKey, .update, .wait)
      try transaction.put(claim.guardKey, [])
    }
    return claim
  }

  /// The key of a row that a row excludes, or is excluded by; nil if there is none.
  func obstacle(
    _ index: IndexWriter, _ row: ValueBuffer, _ transaction: Transaction, _ context: inout EvaluationContext
  ) throws(SQLError) -> [UInt8]? {
    guard let claim = try hold(index, row, transaction, &context) else { return nil }
    return try transaction.apart { () throws(SQLError) in
      if claim.range != nil {
        let before = KeyRange(lower: claim.start, upper: claim.entry)
        if let found = try neighbour(index, claim, before, isBefore: true, transaction, &context) { return found }
      }
      let behind = KeyRange(lower: claim.entry, upper: claim.start + [KeyCodec.afterAll])
      return try neighbour(index, claim, behind, isBefore: false, transaction, &context)
    }
  }

  /// The same among rows that are there already: what follows a row in the order of the index. If any two overlap, then two
  /// that are next to each other do.
  func obstacle(
    behind row: ValueBuffer, rowKey: Bytes, _ index: IndexWriter, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) -> [UInt8]? {
    guard let claim = try index.claim(row, &context) else { return nil }
    let own = claim.entry + rowKey.dropFirst(KeySpace.prefixLength).array
    let behind = KeyRange(lower: own + [0], upper: claim.start + [KeyCodec.afterAll])
    return try neighbour(index, claim, behind, isBefore: false, transaction, &context)
  }

  private func neighbour(
    _ index: IndexWriter, _ claim: ExclusiveClaim, _ range: KeyRange, isBefore: Bool, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) -> [UInt8]? {
    let cursor = try sqlErrors { () throws(TransactionError) in try transaction.cursor(range, reverse: isBefore) }
    defer { cursor.close() }
    guard try sqlErrors({ () throws(TransactionError) in try cursor.next() }) else { return nil }
    let key = unsafe Bytes(cursor.key)
    if let own = claim.range {
      let arena = Arena(initialBytes: 256)
      defer { withExtendedLifetime(arena) {} }
      var offset = claim.start.count
      let other = try KeyCodec.decode(key, &offset, index.columns[index.columns.count - 1], arena)
      guard try index.overlap(own, other, &context) else { return nil }
    }
    var rowKey = ByteBuffer(capacity: 64)
    try IndexEntry.rowKey(unsafe Bytes(cursor.value), key: key, table: table.storage, into: &rowKey)
    return rowKey.bytes.array
  }

  func violation(
    _ index: IndexWriter, _ row: ValueBuffer, _ obstacle: [UInt8], isBuilding: Bool = false,
    _ transaction: Transaction, _ context: inout EvaluationContext
  ) throws(SQLError) -> SQLError {
    let other = ValueBuffer(table.columns.count)
    let arena = Arena(initialBytes: 512)
    defer { withExtendedLifetime(arena) {} }
    let found = try transaction.apart { () throws(SQLError) in
      try sqlErrors { () throws(TransactionError) in try transaction.get(obstacle).map { arena.copy($0) } }
    }
    guard let found else { throw IndexEntry.damaged() }
    let view = try RowView(found, layout: layout)
    for place in 0..<other.count { other[place] = try view.value(place, layout) }
    let keys = [row, other].map { index.describe($0, table, &context).map { " " + $0 } ?? "" }
    let name = index.descriptor.name
    return SQLError(
      SQLState(rawValue: "23P01"),
      isBuilding
        ? "could not create exclusion constraint \"\(name)\""
        : "conflicting key value violates exclusion constraint \"\(name)\"",
      detail: "Key\(keys[0]) conflicts with \(isBuilding ? "" : "existing ")key\(keys[1]).", schema: schemaName,
      table: table.name, constraint: name)
  }
}
