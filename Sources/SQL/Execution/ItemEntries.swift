internal import Syntax
internal import Transactions
internal import Values

/// Writes the entries of GIN indexes: as many for a row as its values have parts. Each holds the row's key, and so is guarded by
/// the row's lock, as those of other indexes that are not unique.
@safe
final class ItemEntries {
  @exclusivity(unchecked) private var key = ByteBuffer(capacity: 64)
  @exclusivity(unchecked) private var value = ByteBuffer(capacity: 16)

  /// Shows `body` the key and the value of each entry of a row.
  private func forEach(
    _ index: IndexWriter, _ row: ValueBuffer, _ rowKey: Bytes, _ context: inout EvaluationContext,
    _ body: (Bytes, Bytes) throws(SQLError) -> Void
  ) throws(SQLError) {
    let part = rowKey.dropFirst(KeySpace.prefixLength)
    unsafe value.removeAll()
    unsafe value.append(little: UInt16(part.count))
    let entry = unsafe value.bytes
    unsafe try index.forEachItem(row, &context, key: &key) { (key) throws(SQLError) in
      key.append(part)
      try body(key.bytes, entry)
    }
  }

  private func put(_ key: Bytes, _ value: Bytes, _ transaction: Transaction) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in unsafe try transaction.putUnshared(key.buffer, value.buffer) }
  }

  private func remove(_ key: Bytes, _ transaction: Transaction) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in unsafe try transaction.deleteUnshared(key.buffer) }
  }

  func insert(
    _ index: IndexWriter, _ row: ValueBuffer, rowKey: Bytes, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    try forEach(index, row, rowKey, &context) { (key, value) throws(SQLError) in try put(key, value, transaction) }
  }

  func delete(
    _ index: IndexWriter, _ row: ValueBuffer, rowKey: Bytes, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    try forEach(index, row, rowKey, &context) { (key, _) throws(SQLError) in try remove(key, transaction) }
  }

  /// Writes only what differs.
  func update(
    _ index: IndexWriter, _ old: ValueBuffer, _ new: ValueBuffer, from oldKey: Bytes, to newKey: Bytes,
    _ transaction: Transaction, _ context: inout EvaluationContext
  ) throws(SQLError) {
    var before: Set<[UInt8]> = []
    try forEach(index, old, oldKey, &context) { key, _ in before.insert(key.array) }
    try forEach(index, new, newKey, &context) { (key, value) throws(SQLError) in
      if before.remove(key.array) == nil { try put(key, value, transaction) }
    }
    for key in before { try Bytes.with(key) { (key) throws(SQLError) in try remove(key, transaction) } }
  }

  /// Adds a row's entries to an index that is being built.
  func build(
    _ index: IndexWriter, _ row: ValueBuffer, rowKey: Bytes, _ builder: IndexBuilder,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    try forEach(index, row, rowKey, &context) { key, value in builder.add(key, value, ofRow: rowKey) }
  }
}
