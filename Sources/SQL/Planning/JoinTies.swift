internal import Values

/// Which columns are equal in those rows of a join that are equal in some others. In `ORDER BY p.id, l.post, a.name` only the
/// first key decides anything, if the join makes the second equal to it and a post has one author.
struct JoinTies {
  /// What is equal in all rows.
  private var fixed = SlotSet()
  private var rules: [(given: SlotSet, tied: SlotSet)] = []

  init(_ cluster: JoinCluster, _ planner: Planner) {
    for known in cluster.classes {
      let all = planner.slots(known.members.map(\.column))
      for slot in all { rules.append(([slot], all)) }
    }
    for leaf in cluster.leaves where leaf.kind == .inner || leaf.kind == .left {
      let own = planner.fixedColumns(of: leaf.slots, by: leaf.filters) { cluster.relations(planner.slots($0)) == 0 }
      // Behind a left join they may be null instead.
      if leaf.kind == .inner { fixed.formUnion(own) }
      guard case .scan(let scan) = leaf.plan, let key = planner.binder.primaryKey(of: scan) else { continue }
      rules.append((key, leaf.slots))
      guard leaf.kind == .left, !leaf.isLateral, !leaf.filters.contains(where: \.callsVolatile) else { continue }
      // Of equal values, as 1.0 and 1.00, anything but an equality may make different things.
      let compared = planner.fixedColumns(of: leaf.slots, by: leaf.on, \.withoutRelabel.isColumn)
      if compared.count == leaf.on.count, key.isSubset(of: compared.union(own)) {
        rules.append((planner.slots(leaf.on).subtracting(leaf.slots), leaf.slots))
      }
    }
    close(&fixed)
  }

  private func close(_ known: inout SlotSet) {
    while let rule = rules.first(where: { $0.given.isSubset(of: known) && !$0.tied.isSubset(of: known) }) {
      known.formUnion(rule.tied)
    }
  }

  /// The places of the keys in which rows can differ that are equal in those before.
  func deciding(_ keys: [SortKey]) -> [Int] {
    var known = fixed
    return keys.indices.filter { place in
      guard let slot = keys[place].expression.withoutRelabel.columnSlot else { return true }
      guard !known.contains(slot) else { return false }
      known.insert(slot)
      if place < keys.count - 1 { close(&known) }
      return true
    }
  }
}

extension Planner {
  /// Those of `own` that conditions say are equal to something else.
  func fixedColumns(of own: SlotSet, by conditions: [TypedExpression], _ isValue: (TypedExpression) -> Bool) -> SlotSet
  {
    var found = SlotSet()
    func add(_ column: TypedExpression, _ value: TypedExpression) {
      guard let slot = column.withoutRelabel.columnSlot, own.contains(slot), !value.callsVolatile,
        slots(value).isDisjoint(with: own), isValue(value)
      else { return }
      found.insert(slot)
    }
    for condition in conditions {
      guard let (a, b) = condition.transitivelyEqual else { continue }
      add(a, b)
      add(b, a)
    }
    return found
  }
}
