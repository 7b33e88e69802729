internal import Syntax
internal import Values

extension TableStatistics {
  /// What a sample tells of a table with `rows` rows.
  ///
  /// Distinct values are estimated from those that the sample has and those that it has once (Haas and Stokes, 1998).
  init(rows: Double, _ sample: RowSample, of table: TableDescriptor) throws(SQLError) {
    self.init(rows: rows)
    self.sample = sample.ifTypical
    if self.sample.rows.isEmpty { return }
    let places = table.columns.indices.filter {
      !table.columns[$0].isDropped && ValueOrder(table.columns[$0].type.id) != nil
    }
    let orders = places.map { ValueOrder(table.columns[$0].type.id)! }
    let decoder = RowDecoder(table.layout, columns: places)
    let values = ValueBuffer(table.columns.count)
    var counts = places.map { _ in [UInt64: Int]() }
    for row in sample.rows {
      try Bytes.with(row) { (bytes) throws(SQLError) in
        unsafe try decoder.decode(bytes, into: values.base)
        for (index, place) in places.enumerated() where !values[place].isNull {
          counts[index][orders[index].hash(values[place]), default: 0] += 1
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
