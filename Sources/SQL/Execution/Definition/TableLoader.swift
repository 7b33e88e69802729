internal import Syntax
internal import Transactions
internal import Values

/// Fills a table that its transaction has made. Rows that do not come in the order of their keys are sorted, as an index's entries
/// are.
final class TableLoader {
  private let writer: TableWriter
  private let runner: DefinitionRunner
  private let transaction: Transaction
  /// An exclusion constraint looks at the rows before.
  private let maySort: Bool
  /// From the first row on that is out of order.
  private var unordered: IndexBuilder?
  private var lastKey = ByteBuffer(capacity: 64)

  init(_ table: TableDescriptor, _ runner: DefinitionRunner) throws(SQLError) {
    writer = try TableWriter(table, try runner.session.makeBinder(), sequences: runner.session.database.sequences)
    writer.isBulk = true
    self.runner = runner
    (transaction, maySort) = (runner.transaction, writer.primary != nil && writer.indexes.isEmpty)
  }

  /// `finish` must follow the last.
  func add(_ row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) {
    guard maySort else { return try writer.insert(row, transaction, &context) }
    try writer.check(row, &context)
    let (key, value) = try writer.encode(row, &context)
    if unordered == nil, key.compare(lastKey.bytes) <= 0 { unordered = IndexBuilder(oneOf: 1, runner) }
    if let unordered {
      unordered.add(key, value, isUnique: true)
      if unordered.isFull { try unordered.makeRoom { (_, row) throws(SQLError) in try duplicate(row, &context) } }
      return
    }
    lastKey.removeAll()
    lastKey.append(key)
    try sqlErrors { () throws(TransactionError) in
      unsafe try transaction.putUnshared(key.buffer, value.buffer)
      try transaction.makeRoom()
    }
  }

  func finish(_ context: inout EvaluationContext) throws(SQLError) {
    try unordered?.finish { (_, row) throws(SQLError) in try duplicate(row, &context) }
    // The indexes are sorted next, and need the memory.
    unordered = nil
  }

  private func duplicate(_ row: Bytes, _ context: inout EvaluationContext) throws(SQLError) -> SQLError {
    // Only a table that has one is sorted.
    writer.unbuildable(writer.primary!, try writer.decode(row), &context)
  }
}
