internal import Syntax
internal import Transactions
internal import Values

/// Fills a table that its transaction has made. Rows are sorted, as an index's entries are.
final class TableLoader {
  private let writer: TableWriter
  private let transaction: Transaction
  /// Nil where rows have no key of their own, or an exclusion constraint looks at those before.
  private let builder: IndexBuilder?

  init(_ table: TableDescriptor, _ runner: DefinitionRunner) throws(SQLError) {
    writer = try TableWriter(table, try runner.session.makeBinder(), sequences: runner.session.database.sequences)
    writer.isBulk = true
    transaction = runner.transaction
    builder = writer.primary != nil && writer.indexes.isEmpty ? IndexBuilder(oneOf: 1, runner) : nil
  }

  /// `finish` must follow the last.
  func add(_ row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) {
    guard let builder else { return try writer.insert(row, transaction, &context) }
    try writer.check(row, &context)
    let (key, value) = try writer.encode(row, &context)
    builder.add(unique: key, value)
    if builder.isFull { try builder.makeRoom { (_, row) throws(SQLError) in try duplicate(row, &context) } }
  }

  func finish(_ context: inout EvaluationContext) throws(SQLError) {
    try builder?.finish { (_, row) throws(SQLError) in try duplicate(row, &context) }
  }

  private func duplicate(_ row: Bytes, _ context: inout EvaluationContext) throws(SQLError) -> SQLError {
    // Only a table that has one is sorted.
    writer.unbuildable(writer.primary!, try writer.decode(row), &context)
  }
}
