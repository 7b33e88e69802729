internal import Values

/// Some rows of a small table that another one refers to: `JOIN status s ON s.id = o.status WHERE s.name = 'open'`.
///
/// By the number of different values each status has the same share of the orders, where one has nearly all. But the small
/// table is in its sample whole, which tells the keys; the other's sample tells their share.
struct ChosenKeys {
  /// Among more, rare and frequent ones even out.
  private static let mostKeys = 64
  /// How much rarer than the average keys may count as. One UPDATE of the small table can make a condition choose the most
  /// frequent key instead, and neither samples nor kept plans learn of it.
  private static let mostRarity = 8.0

  /// The small table's place in the join, and how many of its rows are chosen.
  let leaf: Int
  let count: Double
  /// The column that refers to them.
  let slot: FrameSlot
  /// How many different values it would have, were all as frequent as these: in all of its table, and in the rows that the
  /// table's own conditions leave.
  let distinct: (ofAll: Double, ofPassing: Double)

  init?(_ equal: JoinCluster.EqualityClass, in cluster: JoinCluster, _ planner: Planner) {
    func sample(_ member: JoinCluster.Member) -> SampledTable? { cluster.sampledScan(member).flatMap(planner.sample) }
    guard equal.members.count == 2, let key = equal.members.first(where: { planner.isKey($0.column) }),
      !cluster.leaves[key.leaf].filters.isEmpty, let small = sample(key), small.isWhole,
      let reference = equal.members.first(where: { !planner.isKey($0.column) }), let slot = reference.column.columnSlot,
      let large = sample(reference), large.count >= SampledTable.leastRows
    else { return nil }
    // A value of the key itself is passed on to the other table.
    if planner.kind != nil, !large.isWhole,
      cluster.leaves[key.leaf].filters.contains(where: {
        $0.hasParameter && $0.equated?.0.isSame(as: key.column) != true
      })
    {
      planner.missesChosenKeys = true
    }
    let (chosen, _, untried) = small.hits(cluster.leaves[key.leaf].filters)
    // Where none is chosen, the row may be newer than the sample.
    guard untried.isEmpty, (1...Self.mostKeys).contains(chosen.rowCount), let keys = small.column(key.column),
      let referring = large.column(reference.column)?.rows(among: chosen, of: keys)
    else { return nil }
    let average = Double(chosen.rowCount) / Double(small.count)
    func share(_ hits: SampleRows, of count: Int, otherwise: Double) -> Double {
      max(SampledTable.fraction(hits.rowCount, of: count, formula: otherwise), average / Self.mostRarity)
    }
    let ofAll = share(referring, of: large.count, otherwise: average)
    let passing = large.hits(cluster.leaves[reference.leaf].filters).rows
    let ofPassing = passing.rowCount < 3 ? ofAll : share(referring & passing, of: passing.rowCount, otherwise: ofAll)
    self.slot = slot
    leaf = key.leaf
    count = Double(chosen.rowCount)
    distinct = (count / ofAll, count / ofPassing)
  }
}
