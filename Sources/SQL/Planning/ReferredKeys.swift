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
    guard
      let key = equal.members.first(where: { !cluster.leaves[$0.leaf].filters.isEmpty && planner.isKey($0.column) }),
      let scan = cluster.sampledScan(key), case let total = planner.rows(of: scan),
      case let others = equal.members.filter({ $0.leaf != key.leaf }),
      let referred = others.map({ planner.distinctValues($0.column) ?? total }).max(),
      referred < total * Self.widestShare,
      case let ends = others.compactMap({ other in
        cluster.sampledScan(other).flatMap { planner.ends(of: other.column, in: $0, like: key.column) }
      }), ends.count == others.count, let stretch = ClosedRange(around: ends),
      let sample = planner.sample(of: scan), sample.count >= SampledTable.leastRows,
      let within = sample.column(key.column)?.rows(within: stretch),
      case let share = max(Double(within.rowCount) / Double(sample.count), referred / total), share < Self.widestShare
    else { return nil }
    let (chosen, _, untried) = sample.hits(cluster.leaves[key.leaf].filters.map(planner.foreseen))
    let (all, inside) = (Double(chosen.rowCount), Double((chosen & within).rowCount))
    var part = all > 2 ? inside / all : (inside + 1) / (all + 1)
    // `day BETWEEN $1 AND $2` names a stretch, too; `weekday = $1` does not.
    if untried.contains(where: { sample.goesAlong($0, key.column) }) { part = 1 }
    leaf = key.leaf
    distinct = min(total, max(total * share / max(part, share), bases[key.leaf].rows))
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
