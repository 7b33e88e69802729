internal import Storage
internal import Syntax
internal import Transactions
internal import Values

extension SQLSession {
  /// Writes down what the transaction that has ended has learnt; what is rolled back is forgotten.
  func settleAnalyzed(isCommitted: Bool) {
    let tables = analyzedTables
    analyzedTables = []
    for table in tables {
      if isCommitted {
        database.statistics.noteAnalyzed(table, written: nil)
      } else {
        database.statistics.forget(table.storage)
      }
    }
    if isCommitted { database.writeStatistics() }
  }

  /// Counts a table's rows, estimates each column's nulls and distinct values from all of them, and keeps a sample.
  func analyze(_ table: TableDescriptor) throws(SQLError) {
    var counters = table.columns.map { _ in DistinctCounter() }
    var nulls = table.columns.map { _ in 0 }
    let orders = table.columns.map { $0.isDropped ? nil : ValueOrder($0.type.id) }
    var rows = 0
    var sample = RowSample()
    guard let transaction else { return }
    let cursor = try sqlErrors { () throws(TransactionError) in
      try transaction.cursor(KeySpace.range(table.storage), cacheUse: .borrow, abridged: AbridgedReading())
    }
    defer { cursor.close() }
    let row = ValueBuffer(table.columns.count)
    let decoder = RowDecoder(table.layout, columns: Array(table.columns.indices))
    let batch = RowBatch()
    while true {
      try checkInterrupt()
      let count = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: batch, withKeys: false) }
      guard count > 0 else { break }
      for index in 0..<count {
        let bytes = unsafe Bytes(batch.value(index))
        let hasAll = unsafe try decoder.decodeUncut(bytes, into: row.base)
        sample.offer(bytes)
        for place in table.columns.indices {
          guard let order = orders[place] else { continue }
          let value = row[place]
          if value.isNull {
            nulls[place] += 1
          } else {
            let hash = try hasAll ? order.hash(value) : order.hash(place, ofAbridged: bytes, rows + index, table)
            counters[place].add(hash: ValueOrder.mix(hash))
          }
        }
      }
      rows += count
    }
    var statistics = TableStatistics(rows: Double(rows))
    statistics.sample = sample.finished
    for place in table.columns.indices where orders[place] != nil {
      let filled = Double(rows - nulls[place])
      statistics.columns[place] = .init(
        nulls: rows == 0 ? 0 : Double(nulls[place]) / Double(rows),
        distinct: min(max(counters[place].estimate, 1), max(filled, 1)))
    }
    database.statistics.set(table.storage, statistics)
    if !table.isTemporary, !transaction.isReadOnly { analyzedTables.append(table) }
  }
}
