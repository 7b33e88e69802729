internal import Values

// The rows of one relation for one row of others.

extension JoinPlanner {
  /// The relation's rows for one row of `others`, found by an index (or read anew, if it is LATERAL); nil without one. For
  /// its cost: the same for all that can use the same conditions.
  func lookup(_ relation: Int, from others: RelationSet) -> PlanNode? {
    let leaf = cluster.leaves[relation]
    if leaf.kind == .inner, let waiting = single(others), cluster.leaves[waiting].kind == .semi {
      return reversed(relation, waiting)
    }
    let key = LookupKey(relation: relation, conditions: usable(relation, others))
    let found =
      lookups[key] ?? makeLookup(relation, from: others, needed: cluster.needed(behind: others | bit(relation)))
    lookups[key] = .some(found)
    guard found?.triesInterval == true, !leaf.isLateral else { return found }
    // Each lookup may read the table, and test its filters again. Other joins do both once: beyond these rows, as a band join.
    let isFiltered = !leaf.filters.isEmpty || bases[relation].rows < order.relations[relation].total
    return mostRows(others) > Planner.mostRowsTried / (isFiltered ? 3 : 1) ? nil : found
  }

  /// How many rows relations may have together, whatever their conditions are estimated to leave.
  private func mostRows(_ set: RelationSet) -> Double {
    cluster.leaves.indices.reduce(1) { rows, index in
      let leaf = cluster.leaves[index]
      guard set & bit(index) != 0, leaf.kind != .semi, leaf.kind != .anti, !planner.hasOneRowAtMost(bases[index]) else {
        return rows
      }
      if let few = mostRows(of: bases[index]) { return rows * max(few, 1) }
      return leaf.plan.scannedTable == nil ? .infinity : rows * max(order.relations[index].total, 1)
    }
  }

  /// Where it names its rows, counts them, or asks an index for a value of a column that is next to unique.
  private func mostRows(of node: PlanNode) -> Double? {
    switch node.kind {
    case .values(let listed, _): return Double(listed.count)
    case .project(let input, _), .filter(let input, _), .gate(let input, _): return mostRows(of: input)
    case .limit(_, let count?, _, nil):
      guard case .int(let most)? = count.constantValue else { return nil }
      return Double(most)
    case .scan(let plan):
      if plan.path.isKeyList, plan.path.equal.count == 1, case .anyOf(let keys) = plan.path.equal[0] {
        return Double(keys.count)
      }
      let table = plan.scan.table
      guard plan.path.listing == nil, plan.path.skips == nil, plan.path.equal.first?.isSingle == true,
        let column = plan.path.index?.keys[0].column, let known = planner.known(table), !known.isStale,
        let distinct = known.distinct(column - 1), known.rows < 1.1 * distinct,
        known.frequentValues(column - 1, of: table).isEmpty
      else { return nil }
      return 2
    default: return nil
    }
  }

  /// The lookup as it is run. What it compares with depends on the whole of `others`: a class is represented by one column.
  func makeLookup(_ relation: Int, from others: RelationSet, needed: SlotSet) -> PlanNode? {
    let leaf = cluster.leaves[relation]
    let conditions =
      leaf.kind == .inner
      ? cluster.equalities(bit(relation), others) + cluster.newConditions(others, bit(relation)) : leaf.on
    let own = needed.intersection(leaf.slots)
    for known in made[relation]
    where known.needed == own && known.conditions.elementsEqual(conditions, by: { $0.isSame(as: $1) }) {
      return known.node
    }
    let assumed = planner.assumedDistinct
    defer { planner.assumedDistinct = assumed }
    for case (let known, let chosen?) in zip(order.classes, chosenKeys)
    where known.relations & others != 0 && leaf.slots.contains(chosen.slot) {
      planner.assumedDistinct[chosen.slot] = chosen.distinct.ofAll
    }
    func make() -> PlanNode? { makeLookup(relation, by: conditions, needed: needed) }
    let node = !leaf.isLateral && conditions.contains { $0.equated != nil } ? planner.withFewSeeks(make) : make()
    made[relation].append((conditions, own, node))
    return node
  }

  func makeLookup(_ relation: Int, by conditions: [TypedExpression], needed: SlotSet) -> PlanNode? {
    let leaf = cluster.leaves[relation]
    let (filters, asksForOne) = (leaf.filters + conditions, leaf.kind == .semi || leaf.kind == .anti)
    func derived() -> PlanNode? {
      let found = planner.lookup(derived: leaf.plan, whole: bases[relation].cost, needed: needed, filters: filters)
      return asksForOne ? found.map { planner.thinned($0, of: leaf.plan, computed: filters) } : found
    }
    var found = planner.lookup(leaf.plan, needed: needed, filters: filters)
    if let plain = found {
      if planner.asksWholeSubquery(leaf.plan), let joined = derived(), joined.startup == 0,
        joined.cost < plain.cost + max(plain.rows, 1) * 16 * Planner.Cost.seek
      {
        found = joined
      }
    } else if leaf.isLateral {
      return planner.filtered(bases[relation], conditions)
    } else if !conditions.isEmpty {
      found = derived()
    }
    return asksForOne ? found.map(Self.toFirstRow) : found
  }

  /// A lookup that ends with its first row.
  private static func toFirstRow(_ node: PlanNode) -> PlanNode {
    guard node.rows > 1 else { return node }
    // With a filter it may come late, and for some keys never.
    var fraction = 2 / node.rows + 1 / 32
    if case .scan(let plan) = node.kind {
      guard plan.path.listing == nil, plan.path.skips == nil, plan.path.pieces.isEmpty,
        plan.path.equal.allSatisfy(\.isSingle)
      else {
        return node
      }
      if plan.filter == nil, plan.entryFilter == nil { fraction = 1 / node.rows }
    }
    var first = node
    first.cost = min(node.cost, Planner.Cost.seek + node.cost(ofFraction: fraction))
    return first
  }

  /// A bit for each class and condition that connects the relation with `others`.
  func usable(_ relation: Int, _ others: RelationSet) -> UInt64 {
    var found: UInt64 = 0
    var place: UInt64 = 0
    for known in order.classes where known.relations & bit(relation) != 0 {
      if known.relations & others != 0 { found |= 1 << (place & 63) }
      place += 1
    }
    for condition in order.conditions where condition.relations & bit(relation) != 0 {
      if condition.relations & ~(others | bit(relation)) == 0 { found |= 1 << (place & 63) }
      place += 1
    }
    return found
  }

  /// The rows of `relation` that one row of a semi join's right side asks for.
  func reversed(_ relation: Int, _ waiting: Int) -> PlanNode? {
    let key = LookupKey(relation: relation, conditions: .max - UInt64(waiting))
    if let known = lookups[key] { return known }
    let found = makeReversed(relation, waiting, needed: cluster.needed(behind: bit(relation) | bit(waiting)))
    lookups[key] = .some(found)
    return found
  }

  func makeReversed(_ relation: Int, _ waiting: Int, needed: SlotSet) -> PlanNode? {
    let (own, leaf) = (cluster.leaves[relation], cluster.leaves[waiting])
    guard order.relations[waiting].requires == bit(relation), distinctKeys(leaf, own.slots) != nil else { return nil }
    let filters = own.filters + leaf.on
    return planner.withFewSeeks {
      planner.lookup(own.plan, needed: needed, filters: filters)
        ?? (own.isLateral
          ? nil : planner.lookup(derived: own.plan, whole: bases[relation].cost, needed: needed, filters: filters))
    }
  }

  /// What a semi join compares of its right side, if it does nothing but compare: different keys find different rows.
  func distinctKeys(_ leaf: JoinLeaf, _ others: SlotSet) -> [TypedExpression]? {
    var keys: [TypedExpression] = []
    for part in leaf.on {
      guard let key = planner.hashKey(part, others, leaf.slots), planner.slots(key.probe).isSubset(of: others) else {
        return nil
      }
      keys.append(key.build)
    }
    return keys.isEmpty ? nil : keys
  }
}
