internal import Commits
internal import Encoding
internal import Storage
package import Syntax
internal import Transactions
internal import Values

// The changes of a transaction that is too large to be held as rows. Whoever follows reads them one at a time, from what was written:
//
//   the batch, as it is in the log ──┐   for each table:
//   what had been staged, at v - 1 ──┴──▶ deletes (the tables made last first) · updates · inserts (the tables made first first)
//
// 1. The order is that of ChangeOrder.swift, but that an update which gives up a unique value and takes one is told as a delete and an
//    insert: which of them takes it from which would have to be known of all at once. One that only gives up comes with the deletes.
// 2. A row's writes are read up to three times, and the row as it was once or twice. Where nothing was there before, it is not
//    looked for again.
// 3. In memory are the batch (what was staged is not in it) and one row.

struct LargeChanges: Sendable {
  /// Smaller batches are told as rows.
  static let smallestSizeBytes = 4 << 20

  let manager: TransactionManager
  let version: Version
  let batch: [UInt8]
  /// Where in it the writes to the rows of each table begin, by storage. They are together.
  let starts: [UInt32: Int]
  /// Intervals of rows that were deleted.
  let ranges: [KeyRange]
  let staged: [KeyRange]
  let tables: FollowedTables
  /// Storages of which nothing is told.
  var rewritten: Set<UInt32> = []

  /// Those that `ranges` are of.
  var emptiedTables: [ObjectID] { ranges.compactMap { tables[ChangeDecoder.storage($0.lower)]?.id } }
}

/// Reads the changes of one transaction in their order. Not for several threads.
package final class ChangeReader {
  private var rows: ArraySlice<RowChange>
  private let large: LargeReader?

  init(_ rows: [RowChange], _ large: LargeChanges?, of isWanted: (TableDescriptor) throws(SQLError) -> Bool)
    throws(SQLError)
  {
    self.rows = rows[...]
    self.large = if let large { try LargeReader(large, of: isWanted) } else { nil }
  }

  package func next() throws(SQLError) -> RowChange? {
    if let change = rows.first {
      rows.removeFirst()
      return change
    }
    return try large?.next()
  }
}

private final class LargeReader {
  private struct Step {
    var kind: RowChange.Kind
    var table: TableDescriptor
  }

  private let changes: LargeChanges
  private let before: Transaction
  private var steps: ArraySlice<Step> = []
  /// Tables of which rows were there already that the transaction has written.
  private var updated: Set<UInt32> = []
  /// The writes of the first step's table.
  private var writes: TableWrites?
  private var unique: UniqueValues?

  init(_ changes: LargeChanges, of isWanted: (TableDescriptor) throws(SQLError) -> Bool) throws(SQLError) {
    self.changes = changes
    before = try ChangeDecoder.past(Version(changes.version.rawValue - 1), changes.manager)
    var storages = Set(changes.starts.keys).union(changes.ranges.map { ChangeDecoder.storage($0.lower) })
    for range in changes.staged { try Self.addTables(staged: range, before, to: &storages) }
    let written = storages.subtracting(changes.rewritten).compactMap { changes.tables[$0] }
    var tables: [TableDescriptor] = []
    for table in written.sorted(by: { $0.id < $1.id }) where try isWanted(table) { tables.append(table) }
    steps =
      (tables.reversed().map { Step(kind: .delete, table: $0) } + tables.map { Step(kind: .update, table: $0) }
      + tables.map { Step(kind: .insert, table: $0) })[...]
  }

  deinit { before.rollback() }

  /// Looks from table to table, not at each row.
  private static func addTables(
    staged range: KeyRange, _ before: Transaction, to storages: inout Set<UInt32>
  ) throws(SQLError) {
    let all = KeyRange(prefix: range.lower + [KeySpace.relation])
    try sqlErrors { () throws(TransactionError) in
      var rest = all
      while true {
        let cursor = try before.cursor(rest, isRemembered: false)
        defer { cursor.close() }
        guard try cursor.next() else { return }
        let key = unsafe Array(cursor.key.dropFirst(range.lower.count))
        guard key.count >= KeySpace.prefixLength else { return }
        storages.insert(ChangeDecoder.storage(key))
        guard let end = KeyRange(prefix: range.lower + key[..<KeySpace.prefixLength]).upper else { return }
        rest.lower = end
      }
    }
  }

  func next() throws(SQLError) -> RowChange? {
    while let step = steps.first {
      if writes == nil {
        writes = TableWrites(changes, step.table.storage.rawValue, before, withRanges: step.kind == .delete)
        unique = UniqueValues(step.table, changes.tables.catalog)
      }
      while let write = try writes?.next() {
        if let change = try change(write, step) { return change }
      }
      writes = nil
      steps = steps.dropFirst()
    }
    return nil
  }

  private func old(_ key: [UInt8], _ table: TableDescriptor) throws(SQLError) -> [Datum]? {
    let bytes = try sqlErrors { () throws(TransactionError) in try before.get(key) }
    return if let bytes { try ChangeDecoder.row(bytes, table) } else { nil }
  }

  /// What a write is in this step; nil: nothing.
  private func change(_ write: TableWrites.Write, _ step: Step) throws(SQLError) -> RowChange? {
    let table = step.table
    guard let value = write.value else {
      guard step.kind == .delete, let old = try old(write.key, table) else { return nil }
      return RowChange(kind: .delete, table: table, old: old)
    }
    if step.kind == .delete, unique == nil { return nil }
    guard step.kind != .insert || updated.contains(table.storage.rawValue), let old = try old(write.key, table) else {
      return step.kind == .insert
        ? RowChange(kind: .insert, table: table, new: try ChangeDecoder.row(value, table)) : nil
    }
    updated.insert(table.storage.rawValue)
    let new = try ChangeDecoder.row(value, table)
    let (given, taken) = unique?.passed(from: old, to: new) ?? ([], [])
    if given.isEmpty || taken.isEmpty {
      let isDue = step.kind == (given.isEmpty ? .update : .delete)
      return isDue ? RowChange(kind: .update, table: table, old: old, new: new) : nil
    }
    switch step.kind {
    case .delete: return RowChange(kind: .delete, table: table, old: old, isOfUpdate: true)
    case .insert: return RowChange(kind: .insert, table: table, new: new, isOfUpdate: true)
    case .update, .truncate: return nil
    }
  }
}

/// What a transaction has written to the rows of one table.
private final class TableWrites {
  struct Write {
    var key: [UInt8]
    /// Nil: the row was deleted.
    var value: [UInt8]?
  }

  private let changes: LargeChanges
  private let storage: UInt32
  private let before: Transaction
  /// Of the next write in the batch; nil: there are no more.
  private var offset: Int?
  private var staged: ArraySlice<KeyRange>
  private var ranges: ArraySlice<KeyRange>
  private var cursor: TransactionCursor?
  private var markCount = 0

  init(_ changes: LargeChanges, _ storage: UInt32, _ before: Transaction, withRanges: Bool) {
    (self.changes, self.storage, self.before) = (changes, storage, before)
    offset = changes.starts[storage]
    staged = changes.staged[...]
    ranges = withRanges ? changes.ranges.filter { ChangeDecoder.storage($0.lower) == storage }[...] : []
  }

  deinit { cursor?.close() }

  func next() throws(SQLError) -> Write? {
    if let write = try nextOfBatch() { return write }
    while true {
      if let cursor {
        if let write = try next(cursor) { return write }
        cursor.close()
        self.cursor = nil
      }
      if let range = ranges.popFirst() {
        markCount = 0
        cursor = try open(range)
      } else if let range = staged.popFirst() {
        markCount = range.lower.count
        cursor = try open(KeyRange(prefix: range.lower + KeySpace.prefix(ObjectID(storage))))
      } else {
        return nil
      }
    }
  }

  private func open(_ range: KeyRange) throws(SQLError) -> TransactionCursor {
    let before = self.before
    return try sqlErrors { () throws(TransactionError) in try before.cursor(range, isRemembered: false) }
  }

  /// A row in an interval that was deleted, or a record of what was staged.
  private func next(_ cursor: TransactionCursor) throws(SQLError) -> Write? {
    let markCount = self.markCount
    return try sqlErrors { () throws(TransactionError) -> Write? in
      while try cursor.next() {
        let key = unsafe Array(cursor.key.dropFirst(markCount))
        if markCount == 0 { return Write(key: key) }
        guard let record = unsafe StagedWrite(cursor.value), let kind = unsafe WriteBatch.Kind(rawValue: record.kind)
        else { continue }
        if kind == .delete { return Write(key: key) }
        if kind == .put { return Write(key: key, value: unsafe Array(record.value)) }
      }
      return nil
    }
  }

  private func nextOfBatch() throws(SQLError) -> Write? {
    guard let start = offset else { return nil }
    offset = nil
    return try Bytes.with(changes.batch) { (bytes) throws(SQLError) -> Write? in
      guard start < bytes.count else { return nil }
      do throws(DecodingError) {
        var reader = unsafe try WriteBatchReader(bytes.buffer)
        unsafe reader.reader.offset = start
        guard let operation = unsafe try reader.next(), unsafe operation.kind == .put || operation.kind == .delete
        else {
          return nil
        }
        let key = unsafe Array(operation.key)
        guard key.count >= KeySpace.prefixLength, key[0] == KeySpace.relation, ChangeDecoder.storage(key) == storage
        else {
          return nil
        }
        offset = unsafe reader.reader.offset
        return unsafe Write(key: key, value: operation.kind == .put ? Array(operation.value) : nil)
      } catch { throw ChangeDecoder.damaged(changes.version, error) }
    }
  }
}
