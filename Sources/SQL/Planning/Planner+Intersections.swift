internal import Values

// `project IN (those of mine) AND project IN (the active ones)`: either list alone may name most of a large table. Where both are
// cheap beside it, they are intersected first, and the table is searched for what is left.

extension Planner {
  /// Joins semi joins that ask about one column with each other. Only where no other table may lead to few rows, for which
  /// searching each subquery would be less than reading it.
  func intersectSubqueries(_ leaves: inout [JoinLeaf], _ conditions: [TypedExpression]) {
    guard leaves.count > 2, leaves.count(where: { $0.kind == .inner }) == 1, tablesOfLocks.isEmpty, isComputedOnce,
      case .scan = leaves[0].plan
    else { return }
    let (table, own) = (leaves[0].plan, leaves[0].slots)
    let asking = leaves.indices.compactMap { place in comparedKey(leaves[place], own).map { (place: place, key: $0) } }
    guard let first = asking.first(where: { one in asking.count { $0.key.probe.isSame(as: one.key.probe) } > 1 }) else {
      return
    }
    func cost(_ place: Int, _ key: HashKey) -> Double { plan(leaves[place].plan, needed: slots(key.build)).cost }
    let filters = conditions.filter { !$0.hasSubplan && slots($0).isSubset(of: own) }
    let most = min(plan(table, needed: slots(first.key.probe), filters: filters).cost / 8, 2 * Cost.leastRows)
    guard cost(first.place, first.key) < most else { return }
    for (place, key) in asking.reversed()
    where place > first.place && key.probe.isSame(as: first.key.probe) && cost(place, key) < most {
      guard case .call(let equality, _) = leaves[place].on[0].node else { continue }
      let condition = TypedExpression(.call(equality, [first.key.build, key.build]), .bool)
      leaves[first.place].plan = .join(.semi, leaves[first.place].plan, leaves[place].plan, condition: condition)
      leaves.drop(at: place)
    }
  }

  /// Of a semi join that does nothing but compare one of `own` with a column of the same type.
  private func comparedKey(_ leaf: JoinLeaf, _ own: SlotSet) -> HashKey? {
    guard leaf.kind == .semi, !leaf.isLateral, leaf.on.count == 1, leaf.on[0].transitivelyEqual != nil,
      let key = hashKey(leaf.on[0], own, leaf.slots), key.probe.isColumn, key.build.isColumn,
      key.probe.type.id == key.build.type.id, !hasSubqueries(leaf.plan), isPure(leaf.plan, [])
    else { return nil }
    return key
  }

  /// To learn the cost of such rows would plan theirs once more at each level.
  private func hasSubqueries(_ rows: LogicalPlan) -> Bool {
    var hasAny = false
    rows.forEachNode { node in
      if case .join(.semi, _, _, _) = node { hasAny = true }
      hasAny = hasAny || node.expressions.contains(where: \.hasSubplan)
    }
    return hasAny
  }
}
