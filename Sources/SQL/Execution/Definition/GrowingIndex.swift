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

/// The entries of an index that is its transaction's own.
final class GrowingIndex {
  private typealias RowTaker = (ValueBuffer, Bytes) throws(SQLError) -> Void
  private let index: IndexDescriptor
  private let table: TableDescriptor
  private let runner: DefinitionRunner
  private let writer: TableWriter
  private let evaluator: EvaluatingSource
  /// Whose rows have their entries.
  private var view: ReadView

  /// Writes the entries of the rows that are there.
  init(_ index: IndexDescriptor, of table: TableDescriptor, _ runner: DefinitionRunner) throws(SQLError) {
    (self.index, self.table, self.runner) = (index, table, runner)
    let indexed = TableDescriptor(table.record, indexes: table.indexes.filter { $0.id != index.id } + [index])
    writer = try TableWriter(indexed, try runner.session.makeBinder(), sequences: runner.session.database.sequences)
    evaluator = try runner.makeEvaluator().source
    view = try sqlErrors { () throws(TransactionError) in try ReadView(runner.transaction) }
    try changeEntries(isErasing: false) { (take) throws(SQLError) in try runner.forEachRow(table, take) }
  }

  /// Goes on to the newest snapshot; returns how many rows have gone or come.
  func catchUp() throws(SQLError) -> Int {
    try runner.session.freshSnapshot()
    let (old, new) = (view, try sqlErrors { () throws(TransactionError) in try ReadView(runner.transaction) })
    let keys = try sqlErrors { () throws(TransactionError) in
      try new.keysWritten(in: KeySpace.range(table.storage), since: old)
    }
    var count = 0
    try changeEntries(isErasing: true) { (take) throws(SQLError) in
      count += try forEachRow(of: old, notIn: new, among: keys, take)
    }
    try changeEntries(isErasing: false) { (take) throws(SQLError) in
      count += try forEachRow(of: new, notIn: old, among: keys, take)
    }
    view = new
    return count
  }

  private func changeEntries(isErasing: Bool, of rows: (RowTaker) throws(SQLError) -> Void) throws(SQLError) {
    let (builder, transaction) = (IndexBuilder(), runner.transaction)
    func flush() throws(SQLError) {
      if isErasing { return try builder.erase(transaction) }
      try builder.write(transaction) { key, value in
        unsafe writer.duplicate(index, key: key, value: value, transaction, &evaluator.context)
      }
    }
    try rows { (row, key) throws(SQLError) in
      evaluator.arena.reset()
      unsafe try writer.index(index, row, rowKey: key, builder, &evaluator.context)
      if builder.isFull { try flush() }
    }
    try flush()
  }

  /// Shows the rows that the other view lacks, or has otherwise, and returns how many.
  ///
  /// - Parameter keys: nil for the whole table.
  private func forEachRow(of view: ReadView, notIn other: ReadView, among keys: [[UInt8]]?, _ take: RowTaker)
    throws(SQLError) -> Int
  {
    let (transaction, row, arena) = (runner.transaction, ValueBuffer(table.columns.count), Arena())
    let decoder = RowDecoder(table.layout, columns: Array(0..<row.count))
    var count = 0
    func read<T>(_ view: ReadView, _ body: () throws(TransactionError) -> T) throws(SQLError) -> T {
      try runner.session.checkInterrupt()
      return try sqlErrors { () throws(TransactionError) in try view.reading(body) }
    }
    func stored(_ key: [UInt8], _ view: ReadView) throws(SQLError) -> [UInt8]? {
      try read(view) { () throws(TransactionError) in try transaction.get(key) }
    }
    func compare(_ key: [UInt8], _ bytes: [UInt8]?) throws(SQLError) {
      guard let bytes, try stored(key, other) != bytes else { return }
      arena.reset()
      unsafe try decoder.decode(arena.copy(bytes), into: row.base)
      try take(row, arena.copy(key))
      count += 1
    }
    defer { withExtendedLifetime(arena) {} }
    if let keys {
      for key in keys { try compare(key, try stored(key, view)) }
      return count
    }
    let cursor = try read(view) { () throws(TransactionError) in
      try transaction.cursor(KeySpace.range(table.storage), cacheUse: .borrow)
    }
    defer { cursor.close() }
    while try read(view, cursor.next) { unsafe try compare(Array(cursor.key), Array(cursor.value)) }
    return count
  }
}
