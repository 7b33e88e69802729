internal import Commits
internal import Encoding
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// From the log's records to changes of rows.
//
//   batch of version v ─ each key of a table ─▶ was it there at v - 1? ─▶ insert · update · delete
//                      ─ the catalog's keys ──▶ the catalog at v
//
// 1. A row before its change is read from the store as it was: the log itself has none, and commits pay nothing for it.
// 2. TRUNCATE gives a table a new storage (KeySpace.swift), and so does a definition that writes all rows anew. The latter says
//    so with the transaction: `WriteBatch.MetadataTag.rewritten` where no row differs, and nothing is told; else `replaced`. What
//    the new storage of a truncated or replaced table holds is told as inserts behind a truncate (or deletes: ChangeWriter.swift).
// 3. Temporary tables, materialized views and indexes are nobody else's.
// 4. What a large transaction has staged (StagedWrite.swift) is in the store at v - 1, and takes effect with its commit. The
//    transactions that staged it change nothing of a table.
// 5. The rows of a large transaction are read by who follows, and never held all at once (LargeChanges.swift). It is large by
//    its batch, or by the rows that it replaces: a deletion takes a few bytes of the log, whatever it deletes.

/// Reads one transaction after the other. Not for several threads.
struct ChangeDecoder {
  private let manager: TransactionManager
  private let cache: CatalogCache
  /// As the last transaction that was read left them.
  private var known: (version: Version, tables: FollowedTables)?

  init(_ manager: TransactionManager, _ cache: CatalogCache) { (self.manager, self.cache) = (manager, cache) }

  private enum Write {
    case put(key: [UInt8], value: [UInt8])
    case delete(key: [UInt8])
    case deleteRange(KeyRange)
  }

  /// What a batch does that concerns us.
  private struct Writes {
    /// Of a large one there is only where the rows of each table begin, and what was deleted in intervals.
    var isLarge = false
    var starts: [UInt32: Int] = [:]
    var ranges: [KeyRange] = []
    var ofRows: [Write] = []
    var hasDefinitions = false
    /// Nil where the batch does not have them all, key by key.
    var definitions: [[UInt8]: [UInt8]?]? = [:]
    var isOwn = true
    var rewritten: Set<UInt32> = []
    var replaced: Set<UInt32> = []
    /// Where what it takes in is staged.
    var staged: [KeyRange] = []
  }

  /// The changes of a transaction that may be small.
  private struct Rows {
    var changes: [RowChange] = []
    private(set) var formerSizeBytes = 0
    var areTooMany: Bool { formerSizeBytes >= 4 * LargeChanges.smallestSizeBytes }

    /// An update, or without a new row a deletion.
    mutating func replace(_ old: [UInt8], by new: [Datum]?, in table: TableDescriptor) throws(SQLError) {
      formerSizeBytes += old.count
      changes.append(
        RowChange(
          kind: new == nil ? .delete : .update, table: table, old: try ChangeDecoder.row(old, table), new: new ?? []))
    }
  }

  /// The state at a version.
  static func past(_ version: Version, _ manager: TransactionManager) throws(SQLError) -> Transaction {
    var options = TransactionOptions(isolation: .repeatableRead, isReadOnly: true, asOf: version)
    options.isLocal = true
    return try sqlErrors { () throws(TransactionError) in try manager.begin(options) }
  }

  /// - Parameter time: in nanoseconds since 1970.
  mutating func transaction(
    _ batch: UnsafeRawBufferPointer, version: Version, time: UInt64
  ) throws(SQLError) -> ChangedTransaction {
    func read(isLarge: Bool) throws(SQLError) -> Writes {
      do throws(DecodingError) { return unsafe try Self.read(batch, isLarge: isLarge) } catch {
        throw Self.damaged(version, error)
      }
    }
    var writes = try read(isLarge: batch.count >= LargeChanges.smallestSizeBytes)
    let before = try Self.past(Version(version.rawValue - 1), manager)
    defer { before.rollback() }
    for range in writes.staged where !writes.hasDefinitions {
      writes.hasDefinitions = try Self.isThere(range.lower + [KeySpace.catalog], before)
    }
    let old =
      if let known, known.version == Version(version.rawValue - 1) { known.tables } else {
        FollowedTables(try CatalogStore.load(before, cache))
      }
    var tables = old
    let moved = writes.hasDefinitions ? try define(&tables, by: writes, at: version) : []
    known = (version, tables)
    var changes = moved.filter { !writes.rewritten.contains($0.storage.rawValue) }.map {
      RowChange(kind: .truncate, table: $0)
    }
    var rows = Rows()
    for write in writes.ofRows where !rows.areTooMany {
      try append(write, before, tables, rewritten: writes.rewritten, to: &rows)
    }
    if rows.areTooMany { (rows, writes) = (Rows(), try read(isLarge: true)) }
    changes += rows.changes
    var (large, replaced): (LargeChanges?, LargeChanges?) = (nil, nil)
    if writes.isLarge {
      large = LargeChanges(
        manager: manager, version: version, batch: unsafe Array(batch), starts: writes.starts, ranges: writes.ranges,
        staged: writes.staged, tables: tables, rewritten: writes.rewritten)
    }
    if !writes.replaced.isEmpty {
      let former = moved.filter { writes.replaced.contains($0.storage.rawValue) }.compactMap {
        old.catalog.tables[$0.id]
      }
      replaced = LargeChanges(
        manager: manager, version: version, batch: [], starts: [:],
        ranges: former.map { KeyRange(prefix: KeySpace.prefix($0.storage)) }, staged: [], tables: old)
    }
    return ChangedTransaction(
      version: version, time: Int64(time / 1000) - Self.epochMicroseconds, catalog: tables.catalog,
      formerCatalog: old.catalog,
      changes: ChangeOrder.ordered(changes, tables.catalog), large, replaced: replaced, isOwn: writes.isOwn,
      sizeBytes: batch.count + rows.formerSizeBytes)
  }

  /// Takes the transaction's definitions in, and returns the tables that have got another storage.
  private func define(_ tables: inout FollowedTables, by writes: Writes, at version: Version) throws(SQLError)
    -> [TableDescriptor]
  {
    let after = try Self.past(version, manager)
    defer { after.rollback() }
    let old = tables.catalog
    if let definitions = writes.definitions, let edit = try CatalogStore.edit(definitions, of: old) {
      let number = try CatalogStore.version(after)
      return tables.move(
        to: cache.find(number) ?? CatalogSnapshot(version: number, edit, of: old), changing: edit.entries.keys)
    }
    let new = try CatalogStore.load(after, cache)
    return tables.move(to: new, changing: CatalogEdit(from: old, to: new).entries.keys)
  }

  static func damaged(_ version: Version, _ error: DecodingError) -> SQLError {
    SQLError(.dataCorrupted, "the log's version \(version.rawValue) cannot be read: \(error)")
  }

  /// From 1970 to 2000.
  private static let epochMicroseconds: Int64 = 946_684_800_000_000

  private static func read(_ batch: UnsafeRawBufferPointer, isLarge: Bool) throws(DecodingError) -> Writes {
    var writes = Writes()
    var reader = unsafe try WriteBatchReader(batch)
    writes.isLarge = unsafe reader.takesStaged || isLarge
    if unsafe !reader.metadata.isEmpty {
      var metadata = unsafe ByteReader(reader.metadata)
      while unsafe !metadata.isAtEnd {
        let tag = unsafe try metadata.readByte()
        let bytes = unsafe try metadata.readLengthPrefixed()
        let isAsBefore = tag == WriteBatch.MetadataTag.rewritten
        guard isAsBefore || tag == WriteBatch.MetadataTag.replaced else { continue }
        var list = unsafe ByteReader(bytes)
        while unsafe !list.isAtEnd {
          let storage = unsafe try list.readInteger(UInt32.self)
          if isAsBefore { writes.rewritten.insert(storage) } else { writes.replaced.insert(storage) }
        }
      }
    }
    var start = unsafe reader.reader.offset
    while let operation = unsafe try reader.next() {
      unsafe add(operation, at: start, to: &writes)
      start = unsafe reader.reader.offset
    }
    return writes
  }

  private static func add(_ operation: WriteOperation, at offset: Int, to writes: inout Writes) {
    let key = unsafe operation.key
    let space = unsafe key[0]
    if unsafe operation.kind == .takeStaged {
      writes.staged.append(KeyRange(lower: unsafe Array(key), upper: unsafe Array(operation.value)))
      (writes.isOwn, writes.definitions) = (false, nil)
    }
    if unsafe space != ReplicationSlot.space && space != StagedWrite.space { writes.isOwn = false }
    if space == KeySpace.catalog {
      writes.hasDefinitions = true
      if unsafe operation.kind == .deleteRange { writes.definitions = nil }
      unsafe writes.definitions?[Array(key)] = .some(operation.kind == .put ? Array(operation.value) : nil)
    }
    guard space == KeySpace.relation, key.count >= KeySpace.prefixLength else { return }
    if writes.isLarge {
      if unsafe operation.kind == .deleteRange {
        writes.ranges.append(KeyRange(lower: unsafe Array(key), upper: unsafe Array(operation.value)))
      } else {
        // Keys ascend.
        let storage = unsafe Self.storage(key)
        if writes.starts[storage] == nil { writes.starts[storage] = offset }
      }
      return
    }
    switch unsafe operation.kind {
    case .put: writes.ofRows.append(.put(key: unsafe Array(key), value: unsafe Array(operation.value)))
    case .delete: writes.ofRows.append(.delete(key: unsafe Array(key)))
    case .deleteRange:
      writes.ofRows.append(.deleteRange(KeyRange(lower: unsafe Array(key), upper: unsafe Array(operation.value))))
    case .takeStaged: break
    }
  }

  private static func isThere(_ prefix: [UInt8], _ state: Transaction) throws(SQLError) -> Bool {
    try sqlErrors { () throws(TransactionError) in
      let cursor = try state.cursor(KeyRange(prefix: prefix), isRemembered: false)
      defer { cursor.close() }
      return try cursor.next()
    }
  }

  /// Where the row is that a key leads to.
  static func storage<Key: RandomAccessCollection<UInt8>>(_ key: Key) -> UInt32 where Key.Index == Int {
    UInt32(key[1]) << 24 | UInt32(key[2]) << 16 | UInt32(key[3]) << 8 | UInt32(key[4])
  }

  private func append(
    _ write: Write, _ before: Transaction, _ tables: FollowedTables, rewritten: Set<UInt32>,
    to rows: inout Rows
  ) throws(SQLError) {
    switch write {
    case .put(let key, let value):
      guard let table = tables[Self.storage(key)], !rewritten.contains(table.storage.rawValue) else { return }
      let new = try Self.row(value, table)
      if let old = try sqlErrors({ () throws(TransactionError) in try before.get(key) }) {
        try rows.replace(old, by: new, in: table)
      } else {
        rows.changes.append(RowChange(kind: .insert, table: table, new: new))
      }
    case .delete(let key):
      guard let table = tables[Self.storage(key)],
        let old = try sqlErrors({ () throws(TransactionError) in try before.get(key) })
      else { return }
      try rows.replace(old, by: nil, in: table)
    case .deleteRange(let range):
      // The storage of a table that is truncated or dropped is none any more.
      guard let table = tables[Self.storage(range.lower)] else { return }
      let cursor = try sqlErrors { () throws(TransactionError) in try before.cursor(range, isRemembered: false) }
      defer { cursor.close() }
      while !rows.areTooMany, try sqlErrors(cursor.next) {
        try rows.replace(unsafe Array(cursor.value), by: nil, in: table)
      }
    }
  }

  /// A row's values by place. One that was written before a column was added has what the column read as then.
  static func row(_ bytes: [UInt8], _ table: TableDescriptor) throws(SQLError) -> [Datum] {
    try Bytes.with(bytes) { (bytes) throws(SQLError) in
      let view = try RowView(bytes, layout: table.layout)
      var values: [Datum] = []
      values.reserveCapacity(table.columns.count)
      for place in 0..<table.columns.count { values.append(Datum(try view.value(place, table.layout))) }
      return values
    }
  }
}
