internal import Syntax
internal import Values

extension TableStatistics {
  /// What a sample tells of a table with `rows` rows.
  ///
  /// Distinct values are estimated from those that the sample has and those that it has once (Haas and Stokes, 1998).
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
    let looked = Double(sample.rows.count)
    for (index, place) in places.enumerated() {
      let filled = Double(counts[index].values.reduce(0, +))
      let single = Double(counts[index].values.count { $0 == 1 })
      let present = max(rows * filled / max(looked, 1), 1)
      let distinct = Double(counts[index].count)
      let estimate = filled == 0 ? 1 : filled * distinct / (filled - single + single * filled / max(present, filled))
      columns[place] = Column(nulls: 1 - filled / max(looked, 1), distinct: min(max(estimate, 1), present))
    }
  }
}

extension ValueOrder {
  /// The hash of a column. One that is cut is taken to be like no other: it has the row's number.
  func hash(_ place: Int, ofAbridged row: Bytes, _ number: Int, _ table: TableDescriptor) throws(SQLError) -> UInt64 {
    try AbridgedRow(row, layout: table.layout).value(place, table.layout).map { hash($0) } ?? UInt64(number)
  }
}
