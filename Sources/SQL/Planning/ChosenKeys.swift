internal import Values

/// Some rows of a small table that another one refers to: `JOIN status s ON s.id = o.status WHERE s.name = 'open'`.
///
/// By the number of different values each status has the same share of the orders, where one has nearly all. But the small
/// table is in its sample whole, which tells the keys; the other's sample tells their share.
struct ChosenKeys {
  /// Among more, rare and frequent ones even out.
  private static let mostKeys = 64

  /// The column that refers to them.
  let slot: FrameSlot
  /// How many different values it would have, were all as frequent as these: in all of its table, and in the rows that the
  /// table's own conditions leave.
  let distinct: (ofAll: Double, ofChosen: Double)

  /// - Parameter rows: what is expected of each relation.
  init?(_ equal: JoinCluster.EqualityClass, in cluster: JoinCluster, _ planner: Planner, rows: (Int) -> Double) {
    func isKey(_ member: JoinCluster.Member) -> Bool {
      member.column.columnSlot.flatMap(planner.tableColumn).map { $0.uniquePlaces.contains($1) } ?? false
    }
    func sample(_ member: JoinCluster.Member) -> SampledTable? {
      guard case .scan(let scan) = cluster.leaves[member.leaf].plan,
        let slot = member.column.columnSlot, scan.table.columns.indices.contains(slot - scan.base)
      else { return nil }
      return planner.sample(of: scan)
    }
    guard equal.members.count == 2, let key = equal.members.first(where: isKey),
      !cluster.leaves[key.leaf].filters.isEmpty, let small = sample(key), small.isWhole,
      let reference = equal.members.first(where: { !isKey($0) }), let slot = reference.column.columnSlot,
      let large = sample(reference), large.count >= SampledTable.leastRows
    else { return nil }
    let (chosen, _, untried) = small.hits(cluster.leaves[key.leaf].filters)
    // Where none is chosen, the row may be newer than the sample.
    guard untried.isEmpty, (1...Self.mostKeys).contains(chosen.rowCount), let keys = small.column(key.column),
      let referring = large.column(reference.column)?.rows(among: chosen, of: keys)
    else { return nil }
    let share = SampledTable.fraction(
      referring.rowCount, of: large.count, formula: Double(chosen.rowCount) / Double(small.count))
    let passing = large.hits(cluster.leaves[reference.leaf].filters).rows
    let passingShare =
      passing.rowCount < 3
      ? share : SampledTable.fraction((referring & passing).rowCount, of: passing.rowCount, formula: share)
    self.slot = slot
    distinct = (max(rows(key.leaf), 1) / share, rows(key.leaf) / passingShare)
  }
}
