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

  /// Counts a table's rows, estimates each column's nulls and distinct values, and keeps a sample.
  func analyze(_ table: TableDescriptor) throws(SQLError) {
    var counts = table.live.compactMap(ColumnCount.init)
    var rows = 0
    var sample = RowSample()
    guard let transaction else { return }
    let cursor = try sqlErrors { () throws(TransactionError) in
      try transaction.cursor(KeySpace.range(table.storage), cacheUse: .borrow, abridged: AbridgedReading())
    }
    defer { cursor.close() }
    let row = ValueBuffer(table.columns.count)
    var (due, decoder) = ([Int](), RowDecoder(table.layout, columns: []))
    let batch = RowBatch()
    for number in 0... {
      try checkInterrupt()
      let count = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: batch, withKeys: false) }
      guard count > 0 else { break }
      if case let now = counts.indices.filter({ counts[$0].isDue(batch: number, after: rows) }), now != due {
        (due, decoder) = (now, RowDecoder(table.layout, columns: now.map { counts[$0].place }))
      }
      for index in 0..<count {
        let bytes = unsafe Bytes(batch.value(index))
        let hasAll = unsafe try decoder.decodeUncut(bytes, into: row.base)
        sample.offer(bytes)
        for column in due {
          let (place, order) = (counts[column].place, counts[column].order)
          let value = row[place]
          if value.isNull {
            counts[column].batchNulls += 1
          } else {
            let hash = try hasAll ? order.hash(value) : order.hash(place, ofAbridged: bytes, rows + index, table)
            counts[column].add(hash: ValueOrder.mix(hash), after: rows)
          }
        }
      }
      rows += count
      for column in due { counts[column].endBatch(of: count, at: rows) }
    }
    var statistics = TableStatistics(rows: Double(rows))
    statistics.sample = sample.finished
    for count in counts { statistics.columns[count.place] = count.result(of: rows) }
    database.statistics.set(table.storage, statistics)
    guard !table.isTemporary, !transaction.isReadOnly else { return }
    analyzedTables.append(table)
    database.statistics.spare(table.storage)
  }
}

/// The nulls and different values of a column. One that has long shown no new value is looked at in few batches, until it does.
private struct ColumnCount {
  private static let leastQuietRows = 50_000
  private static let batchesPerLook = 16

  let place: Int
  let order: ValueOrder
  var batchNulls = 0
  private var distinct = DistinctCounter()
  private var nulls = 0.0
  /// In rows from the table's beginning.
  private var changedAt = 0
  private var lookedAt = 0

  init?(_ column: ColumnDescriptor) {
    guard let order = ValueOrder(column.type.id) else { return nil }
    (place, self.order) = (column.place, order)
  }

  /// The more values there were, the fewer new ones change the estimate: so patience grows with the rows.
  func isDue(batch: Int, after rows: Int) -> Bool {
    rows - changedAt < max(Self.leastQuietRows, rows / 64) || batch.isMultiple(of: Self.batchesPerLook)
      // The few values of a column that is nearly always null would be missed.
      || nulls > 0.9 * Double(lookedAt)
  }

  mutating func add(hash: UInt64, after rows: Int) { if distinct.add(hash: hash) { changedAt = rows } }

  /// A batch stands for those that were passed over before it, too.
  mutating func endBatch(of count: Int, at rows: Int) {
    nulls += Double(batchNulls * (rows - lookedAt)) / Double(count)
    (batchNulls, lookedAt) = (0, rows)
  }

  func result(of rows: Int) -> TableStatistics.Column {
    let share = nulls / Double(max(lookedAt, 1))
    return .init(nulls: share, distinct: min(max(distinct.estimate, 1), max((Double(rows) * (1 - share)).rounded(), 1)))
  }
}
