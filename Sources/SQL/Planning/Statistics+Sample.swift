internal import Syntax
internal import Values

extension TableStatistics {
  /// What a sample tells of a table with `rows` rows.
  init(rows: Double, _ sample: RowSample, of table: TableDescriptor) throws(SQLError) {
    self.init(rows: rows)
    self.sample = sample.finished
    if self.sample.rows.isEmpty { return }
    let places = table.columns.indices.filter {
      !table.columns[$0].isDropped && ValueOrder(table.columns[$0].type.id) != nil
    }
    let orders = places.map { ValueOrder(table.columns[$0].type.id)! }
    let decoder = RowDecoder(table.layout, columns: places)
    let values = ValueBuffer(table.columns.count)
    var counts = places.map { _ in [UInt64: Int]() }
    for (number, row) in sample.rows.enumerated() {
      try Bytes.with(row) { (bytes) throws(SQLError) in
        let hasAll = unsafe try decoder.decodeUncut(bytes, into: values.base)
        for (index, place) in places.enumerated() where !values[place].isNull {
          let hash =
            try hasAll ? orders[index].hash(values[place]) : orders[index].hash(place, ofAbridged: bytes, number, table)
          counts[index][hash, default: 0] += 1
        }
      }
    }
    for (index, place) in places.enumerated() {
      columns[place] = Column(counts[index], among: sample.rows.count, of: rows)
    }
  }

  /// The values of a column that stand out in the sample by more than chance has it.
  func frequentValues(_ place: Int, of table: TableDescriptor) -> [SampleValues.Frequent] {
    guard let distinct = distinct(place), !sample.rows.isEmpty else { return [] }
    let usual = Double(SampleValues.fewRows) / Double(sample.rows.count) + 3 / distinct
    guard usual < 1, let values = sample.columns.values(place, of: table, sample.rows) else { return [] }
    return values.frequent.filter { $0.share > usual }
  }

  /// What the sample tells of an expression over the places of the columns; nil where it fails for most rows.
  func column(computedBy key: TypedExpression, of table: TableDescriptor, _ forecast: Forecast) -> Column? {
    sample.columns.column(computedBy: key) {
      guard let order = ValueOrder(key.type.id) else { return nil }
      let found = forecast.map(key, over: sample.rows, of: table) {
        (isNull: $0.isNull, hash: $0.isNull ? 0 : order.hash($0))
      }
      .compactMap(\.self)
      let counts = Dictionary(found.filter { !$0.isNull }.map { ($0.hash, 1) }, uniquingKeysWith: +)
      return 2 * found.count > sample.rows.count ? Column(counts, among: found.count, of: counted) : nil
    }
  }
}

extension TableStatistics.Column {
  /// Distinct values are estimated from those that a sample has and those that it has once (Haas and Stokes, 1998).
  ///
  /// - Parameter counts: how often each value is among the rows that were looked at, by its hash.
  fileprivate init(_ counts: [UInt64: Int], among looked: Int, of rows: Double) {
    let (filled, single) = (Double(counts.values.reduce(0, +)), Double(counts.values.count { $0 == 1 }))
    let share = filled / Double(max(looked, 1))
    let present = max(rows * share, 1)
    let estimate =
      filled == 0 ? 1 : filled * Double(counts.count) / (filled - single + single * filled / max(present, filled))
    self.init(nulls: 1 - share, distinct: min(max(estimate, 1), present))
  }
}

extension ValueOrder {
  /// The hash of a column. One that is cut is taken to be like no other: it has the row's number.
  func hash(_ place: Int, ofAbridged row: Bytes, _ number: Int, _ table: TableDescriptor) throws(SQLError) -> UInt64 {
    try AbridgedRow(row, layout: table.layout).value(place, table.layout).map { hash($0) } ?? UInt64(number)
  }
}
