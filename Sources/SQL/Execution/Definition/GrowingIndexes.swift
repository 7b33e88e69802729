internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// An index that is built while others write its table. They know nothing of it: the store's versions tell what they have done.
//
//   fill ────────────── catch up ─── catch up ─ lock the table ─ catch up ─ commit
//   rows at S₀          S₀ → S₁      S₁ → S₂                     S₂ → now
//
// 1. After each step the entries are exactly those of one snapshot's rows. So a duplicate is one that the table really had.
// 2. All old entries of a step go before any new one comes: rows may have exchanged their keys.
// 3. It is one transaction: a build that fails, or whose server dies, leaves nothing.
// 4. Where much has changed a step fills the index anew, so none takes much longer than a plain build.

/// The entries of one table's indexes that are their transaction's own.
final class GrowingIndexes {
  /// Is given a row, its key, and the row's other version, if there is one.
  private typealias RowTaker = (ValueBuffer, Bytes, ValueBuffer?) throws(SQLError) -> Void
  private let indexes: [IndexWriter]
  private let table: TableDescriptor
  private let runner: DefinitionRunner
  private let writer: TableWriter
  private let evaluator: EvaluatingSource
  /// Whose rows have their entries, once they are filled in.
  private var view: ReadView
  /// The rows when it was last filled.
  private var filledCount = 0
  /// About so many rows are filled in while one is caught up with.
  private static let rowsPerChange = 8

  init(_ indexes: [IndexDescriptor], of table: TableDescriptor, _ runner: DefinitionRunner) throws(SQLError) {
    (self.table, self.runner) = (table, runner)
    let indexed = TableDescriptor(
      table.record, indexes: table.indexes.filter(\.isPrimary) + indexes.filter { !$0.isPrimary })
    writer = try TableWriter(indexed, try runner.session.makeBinder(), sequences: runner.session.database.sequences)
    self.indexes = writer.indexes
    evaluator = try runner.makeEvaluator().source
    view = try sqlErrors { () throws(TransactionError) in try ReadView(runner.transaction) }
  }

  /// Writes the entries of the rows that are there. Before the transaction takes another snapshot.
  func fill() throws(SQLError) {
    filledCount = 0
    try changeEntries(isErasing: false) { (take) throws(SQLError) in
      try runner.forEachRow(table, reading: Set(indexes.flatMap(\.sources)).sorted()) { (row, key) throws(SQLError) in
        filledCount += 1
        try take(row, key, nil)
      }
    }
  }

  /// Goes on to the newest snapshot; returns about how many rows have gone or come.
  func catchUp() throws(SQLError) -> Int {
    try runner.session.freshSnapshot()
    let (old, new) = (view, try sqlErrors { () throws(TransactionError) in try ReadView(runner.transaction) })
    let keys = try sqlErrors { () throws(TransactionError) in
      try new.keysWritten(in: KeySpace.range(table.storage), since: old)
    }
    view = new
    guard let keys, keys.count <= max(filledCount / Self.rowsPerChange, DefinitionRunner.fewRows) else {
      old.close()
      for index in indexes { try runner.deleteAll(index.descriptor.storage) }
      try fill()
      return keys.map { 2 * $0.count } ?? 2 * filledCount
    }
    var count = 0
    try changeEntries(isErasing: true) { (take) throws(SQLError) in
      count += try forEachRow(of: old, notIn: new, among: keys, take)
    }
    try changeEntries(isErasing: false) { (take) throws(SQLError) in
      count += try forEachRow(of: new, notIn: old, among: keys, take)
    }
    return count
  }

  /// Of filled indexes over columns that take equal keys, which are neighbours there.
  ///
  /// - Throws: unique_violation (23505).
  func requireDistinct() throws(SQLError) {
    for index in indexes {
      var last = ByteBuffer(capacity: 64)
      var count = 0
      try runner.forEachEntry(of: index.descriptor.storage) { (key, value, _) throws(SQLError) in
        let columns = key.prefix(key.count - (try IndexEntry.rowKeyPart(value, key: key).count))
        count = columns.equals(last.bytes) ? count + 1 : 1
        last.removeAll()
        last.append(columns)
        guard count == 2 else { return }
        let row = try row(ofEntry: key, value)
        if let row, !index.descriptor.nullsNotDistinct, index.sources.contains(where: { row[$0].isNull }) { return }
        throw unsafe writer.unbuildable(index, row, &evaluator.context)
      }
    }
  }

  /// Valid until the transaction reads another.
  private func row(ofEntry key: Bytes, _ value: Bytes) throws(SQLError) -> ValueBuffer? {
    var rowKey = ByteBuffer(capacity: 64)
    try IndexEntry.rowKey(value, key: key, table: table.storage, into: &rowKey)
    let found = try sqlErrors { () throws(TransactionError) in
      unsafe try runner.transaction.get(rowKey.bytes.buffer).map { unsafe Bytes($0) }
    }
    return try found.map(writer.decode)
  }

  private func changeEntries(isErasing: Bool, of rows: (RowTaker) throws(SQLError) -> Void) throws(SQLError) {
    try runner.session.restricted(to: table.owner) { () throws(SQLError) in
      try writeEntries(isErasing: isErasing, of: rows)
    }
  }

  private func writeEntries(isErasing: Bool, of rows: (RowTaker) throws(SQLError) -> Void) throws(SQLError) {
    let builders = indexes.map { _ in IndexBuilder(oneOf: indexes.count, runner) }
    func flush(_ place: Int, isLast: Bool = false) throws(SQLError) {
      if isErasing { return try builders[place].erase() }
      func duplicate(_ key: Bytes, _ value: Bytes) throws(SQLError) -> SQLError {
        unsafe writer.unbuildable(indexes[place], try row(ofEntry: key, value), &evaluator.context)
      }
      if isLast { try builders[place].finish(duplicate) } else { try builders[place].makeRoom(duplicate) }
    }
    // The arrays keep them, and `builders` is used behind the rows.
    let pairs = unsafe zip(indexes, builders).map { unsafe (index: Uncounted($0), builder: Uncounted($1)) }
    try rows { (row, key, other) throws(SQLError) in
      evaluator.arena.reset()
      var isAnyFull = false
      for place in unsafe pairs.indices {
        unsafe try pairs[place].builder.use { (builder) throws(SQLError) in
          unsafe try pairs[place].index.use { (index) throws(SQLError) in
            if let other, writer.areIdentical(row, other, index.sources) { return }
            unsafe try writer.index(index, row, rowKey: key, builder, &evaluator.context)
          }
          if builder.isFull { isAnyFull = true }
        }
      }
      if isAnyFull { for place in builders.indices where builders[place].isFull { try flush(place) } }
    }
    for place in builders.indices { try flush(place, isLast: true) }
  }

  /// Shows the rows that the other view lacks, or has otherwise, and returns how many.
  private func forEachRow(of view: ReadView, notIn other: ReadView, among keys: [[UInt8]], _ take: RowTaker)
    throws(SQLError) -> Int
  {
    let (transaction, arena) = (runner.transaction, Arena())
    let (row, otherRow) = (ValueBuffer(table.columns.count), ValueBuffer(table.columns.count))
    let decoder = RowDecoder(table.layout, columns: Array(0..<row.count))
    var count = 0
    func read<T>(_ view: ReadView, _ body: () throws(TransactionError) -> T) throws(SQLError) -> T {
      try runner.session.checkInterrupt()
      return try sqlErrors { () throws(TransactionError) in try view.reading(body) }
    }
    func stored(_ key: Bytes, _ view: ReadView) throws(SQLError) -> Bytes? {
      try read(view) { () throws(TransactionError) in
        unsafe try transaction.get(key.buffer).map { unsafe arena.copy(Bytes($0)) }
      }
    }
    func compare(_ key: Bytes, _ bytes: Bytes?) throws(SQLError) {
      defer { arena.reset() }
      guard let bytes, case let version = try stored(key, other), version?.equals(bytes) != true else { return }
      unsafe try decoder.decode(bytes, into: row.base)
      if let version { unsafe try decoder.decode(version, into: otherRow.base) }
      try take(row, key, version == nil ? nil : otherRow)
      count += 1
    }
    for key in keys { try Bytes.with(key) { (key) throws(SQLError) in try compare(key, try stored(key, view)) } }
    return count
  }
}
