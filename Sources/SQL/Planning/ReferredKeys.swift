internal import Values

// A table of which others refer to a narrow stretch only: a calendar of two centuries, beside the sales of five years.
//
// By the number of its keys, `year = 2025` would leave a 200th of the sales, where it leaves a fifth. The samples tell the stretch,
// and whether the rows that the conditions choose lie in it. Where they have none of those rows, it is taken that they do: people
// ask for days on which something has happened.

/// How many keys a table counts as having in a join, so that those that its conditions choose get their share of the partners.
struct ReferredKeys {
  /// From this part of a table on, a stretch changes estimates no more than samples err.
  private static let widestShare = 0.25

  let leaf: Int
  let distinct: Double

  /// - Parameter bases: the relations under their own conditions.
  init?(_ equal: JoinCluster.EqualityClass, in cluster: JoinCluster, _ bases: [PlanNode], _ planner: Planner) {
    let key = equal.members.first { !cluster.leaves[$0.leaf].filters.isEmpty && planner.isKey($0.column) }
    guard let key, let scan = cluster.sampledScan(key) else { return nil }
    let (total, others) = (planner.rows(of: scan), equal.members.filter { $0.leaf != key.leaf })
    let referred = others.map { planner.distinctValues($0.column) ?? total }.max() ?? total
    guard referred < total * Self.widestShare else { return nil }

    let ends = others.compactMap { other in
      cluster.sampledScan(other).flatMap { planner.ends(of: other.column, in: $0, like: key.column) }
    }
    guard ends.count == others.count, let stretch = ClosedRange(around: ends), let sample = planner.sample(of: scan),
      sample.count >= SampledTable.leastRows, let within = sample.column(key.column)?.rows(within: stretch)
    else { return nil }
    let share = max(Double(within.rowCount) / Double(sample.count), referred / total)
    guard share < Self.widestShare else { return nil }

    let filters = cluster.leaves[key.leaf].filters.map(planner.foreseen)
    let part = max(share, Self.part(chosenBy: filters, within: within, of: sample, key.column))
    leaf = key.leaf
    // Even if all keys of the stretch are chosen, they have no more than all partners.
    distinct = min(total, max(total * share / part, bases[key.leaf].rows))
  }

  /// How many of the rows that conditions choose lie in the stretch, as a fraction.
  private static func part(
    chosenBy filters: [TypedExpression], within: SampleRows, of sample: SampledTable, _ key: TypedExpression
  ) -> Double {
    let (chosen, tried, untried) = sample.hits(filters)
    let bounds = tried.filter { $0.anyComparison?.0.isLowerBound != nil }
    if within != .zero, bounds.contains(where: { sample.hits([$0]).rows & within == .zero }) { return 0 }
    // `day BETWEEN $1 AND $2` names days that lie together; `weekday = $1` does not.
    if untried.contains(where: { sample.goesAlong($0, key) }) { return 1 }
    // Beside next to no evidence, the assumption counts as one row.
    let assumed = chosen.rowCount <= 2 ? 1 : 0
    return Double((chosen & within).rowCount + assumed) / Double(chosen.rowCount + assumed)
  }
}

extension JoinCluster {
  /// The table of a column, if estimates may go by its values. Samples are of the present, and EXPLAIN is not to tell of rows that
  /// policies hide.
  func sampledScan(_ member: Member) -> TableScan? {
    guard case .scan(let scan) = leaves[member.leaf].plan, scan.asOf == nil, scan.guards.isEmpty,
      member.column.columnSlot.map(scan.columnSlots.contains) == true
    else { return nil }
    return scan
  }
}

extension Planner {
  /// The least and the greatest value in the samples of a table, or of those of its members that are read.
  fileprivate func ends(of column: TypedExpression, in scan: TableScan, like key: TypedExpression)
    -> ClosedRange<Int64>?
  {
    guard let slot = column.columnSlot, let order = ValueOrder(column.type.id), order.kind == .int,
      column.type.id == key.type.id || !column.type.id.isDay
    else { return nil }
    let each = (readMembers[scan.base]?.tables ?? [scan.table]).compactMap { table -> ClosedRange<Int64>? in
      guard
        let number = table.id == scan.table.id
          ? slot - scan.base + 1 : table.column(slot - scan.base + 1, of: scan.table),
        let known = known(table), !known.isStale
      else { return nil }
      return known.sample.columns.ends(number - 1, of: table, order, known.sample.rows)
    }
    return ClosedRange(around: each)
  }
}

extension ClosedRange {
  fileprivate init?(around ranges: [Self]) {
    guard let least = ranges.map(\.lowerBound).min(), let greatest = ranges.map(\.upperBound).max() else { return nil }
    self = least...greatest
  }
}
