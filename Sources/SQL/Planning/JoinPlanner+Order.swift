internal import Values

// Joins that give their rows in an order, or their first rows soon.

extension JoinPlanner {
  /// One relation is read or sorted in the wanted order, and the others are joined to it so that the order stays: a page of a
  /// list then costs no more than its rows. Nil where that is not possible, or not cheaper than to sort all.
  func inOrder(_ wanted: [SortKey], asked: ArraySlice<SortKey>, _ limit: Double?, otherwise: PlanNode) -> Part? {
    guard !wanted.isEmpty || limit != nil else { return nil }
    let rows = max(otherwise.rows, 2)
    var toBeat = otherwise.cost + rows * min(rows, limit ?? .infinity).logarithm * Planner.Cost.compare
    if wanted.isEmpty {
      toBeat = otherwise.cost(of: limit)
      guard toBeat > Planner.Cost.leastRows else { return nil }
    }
    // The rows that are wanted may come late: what is sure goes before what is a little cheaper.
    toBeat /= 1.5
    var best: Part?
    let taken = limit.map { min(1, $0 / max(otherwise.rows, 1)) }
    for (index, wanted, own) in leads(wanted, asked: asked) {
      // That reads nothing in vain, and the one row may have far more partners than the average.
      if let taken, let first = behindOneRow(index, in: own, taken: taken, limit: limit),
        let found = inOrder(from: first, wanted, taken: taken, toBeat: 1.6 * toBeat)
      {
        return found.0
      }
      let first = part(index, leading(index, in: own, taken: taken, toBeat: toBeat))
      if let found = inOrder(from: first, wanted, taken: taken, toBeat: toBeat) { (best, toBeat) = found }
    }
    return best
  }

  /// The relations that have the first keys of an order, which is enough: rows that are equal in those are sorted together.
  private func leads(_ wanted: [SortKey], asked: ArraySlice<SortKey>) -> [(Int, wanted: [SortKey], own: [SortKey])] {
    var found: [(Int, wanted: [SortKey], own: [SortKey])] = []
    for index in cluster.leaves.indices where order.relations[index].requires == 0 {
      func isOwn(_ key: SortKey) -> Bool { planner.slots(key.expression).isSubset(of: cluster.leaves[index].slots) }
      let equal = wanted.map { $0.by(cluster.equal(to: $0.expression, in: index) ?? $0.expression) }
      let own = Array(equal.prefix(while: isOwn))
      guard wanted.isEmpty || !own.isEmpty && (isOwn(wanted[0]) || mayStandIn(index, by: own)) else { continue }
      found.append((index, equal, own))
      // An index may have a column that decides nothing, and a hash join keeps only an order of what is read behind it.
      let written = Array(asked.prefix(while: isOwn))
      if !written.isEmpty, !Planner.satisfies(written, own) { found.append((index, Array(asked), written)) }
    }
    return found
  }

  /// Whether a relation may give the order of another's column better than that one does. Many of its rows may fail together
  /// for one of the other, and so do nulls that no index leaves out.
  private func mayStandIn(_ relation: Int, by keys: [SortKey]) -> Bool {
    let (leaf, column) = (cluster.leaves[relation], keys[0].expression)
    let isNarrowed = !leaf.filters.isEmpty || usable(relation, ~bit(relation)).nonzeroBitCount > 1
    guard isNarrowed || keys.count > 1 || planner.isKey(column) else { return false }
    guard keys[0].nullsFirst, !planner.isNeverNull(column, in: leaf.plan) else { return true }
    return planner.presence(of: keys, relation, in: cluster) != nil
  }

  /// A single row, and its partners in a table along an index that has them in order: one person's last tasks, or the tasks
  /// behind the last of a page.
  private func behindOneRow(_ relation: Int, in keys: [SortKey], taken: Double, limit: Double?) -> Part? {
    let leaf = cluster.leaves[relation]
    guard !keys.isEmpty, leaf.plan.scannedTable != nil else { return nil }
    let singles = cluster.leaves.indices.filter {
      $0 != relation && order.relations[$0].requires == 0 && planner.hasOneRowAtMost(bases[$0])
        && usable(relation, bit($0)) != 0
    }
    guard let one = singles.first(where: { order.isHashed(bit($0), bit(relation)) }) ?? singles.first else {
      return nil
    }
    let join = join(part(one, bases[one]), part(relation, bases[relation]), limit: limit)
    let rows = planner.plan(
      leaf.plan, needed: join.needed.union(planner.slots(keys.map(\.expression))),
      filters: leaf.filters + join.conditions + planner.bounds(of: keys, relation, in: cluster), wanted: keys,
      limit: max(1, taken * join.rows))
    guard planner.isLookup(rows) else { return nil }
    var node = loop(join, bases[one], rows, leaf.slots)
    (node.order, node.startup) = (rows.order, bases[one].cost + rows.startup)
    return part(node, of: join)
  }

  /// - Parameter taken: the fraction of the rows that will be read, if that is known.
  func inOrder(from first: Part, _ wanted: [SortKey], taken: Double?, toBeat: Double) -> (Part, cost: Double)? {
    var found = first
    let shared = Planner.shared(found.node.order, wanted)
    guard shared == wanted.count || shared > 0 && taken != nil else { return nil }
    let keys = Array(wanted.prefix(shared))
    let group = shared == wanted.count ? 0 : 1 / planner.groups(keys.map(\.expression), of: max(found.node.rows, 1))
    let (firstRows, least) = (max(found.node.rows, 1), taken.map { min(1, $0 + group) })
    var read = least
    while case let cost = found.node.cost(ofFraction: read ?? 1), cost < toBeat {
      if found.set.nonzeroBitCount == cluster.leaves.count { return (found, cost) }
      var next: Part?
      for relation in candidates(behind: found.set) where next == nil {
        next = keeping(keys, of: found, relation, taken: read)
      }
      guard let next else { return nil }
      found = next
      guard let least, case let rows = max(next.node.rows, 1), rows < firstRows else { continue }
      // One row has to get this far. The fewer do, the likelier they are misjudged, or lie together.
      let doubt = min(4, (firstRows / rows).squareRoot().squareRoot())
      read = min(1, max(read ?? 0, max(least, 1 / rows) * doubt))
    }
    return nil
  }

  /// The relation that gives the order, by an index or sorted, if either is worth it.
  private func leading(_ relation: Int, in keys: [SortKey], taken: Double?, toBeat: Double) -> PlanNode {
    let (leaf, needed) = (cluster.leaves[relation], cluster.needed(behind: bit(relation)))
    if leaf.plan.scannedTable == nil {
      // Without a bound that would double within doubles.
      planner.leadsLeft -= 1
      guard planner.leadsLeft >= 0 else { return bases[relation] }
    }
    // Where no order is wanted it is read in its own, and the rows that the others refuse may all come first.
    let bounds =
      keys.isEmpty
      ? planner.harmlessBounds(of: joinedKeys(of: relation), relation, in: cluster)
      : planner.bounds(of: keys, relation, in: cluster)
    let node = planner.plan(
      leaf.plan, needed: needed, filters: leaf.filters + bounds, wanted: keys,
      limit: taken.map { max(1, $0 * bases[relation].rows) })
    guard taken ?? 1 < 1, !keys.isEmpty, Planner.shared(node.order, keys) == 0, toBeat > Planner.Cost.leastRows,
      canSort(by: keys, needed), isRepeatable
    else { return node }
    return planner.sorted(node, keys, saved: leaf.slots.intersection(needed))
  }

  /// The columns by which a table is joined with others.
  private func joinedKeys(of relation: Int) -> [SortKey] {
    guard cluster.leaves[relation].plan.scannedTable != nil else { return [] }
    return cluster.classes.flatMap(\.members).filter { $0.leaf == relation }.map { SortKey($0.column) }
  }

  private func canSort(by keys: [SortKey], _ needed: SlotSet) -> Bool {
    // A key that is computed might fail for a row that no join lets through.
    keys.allSatisfy { $0.expression.withoutRelabel.columnSlot.map(needed.contains) ?? false }
  }

  /// The relations that can be joined next, those first that leave the fewest rows. What is read whole comes last, if a lookup
  /// may become possible by then.
  private func candidates(behind set: RelationSet) -> [Int] {
    let possible = cluster.leaves.indices.filter { set & bit($0) == 0 && order.relations[$0].requires & ~set == 0 }
    guard possible.count > 1 else { return possible }
    func isDue(_ relation: Int) -> Bool {
      if isSmall(relation) || lookup(relation, from: set) != nil { return true }
      guard order.isHashed(set, bit(relation)) else { return false }
      return cluster.leaves[relation].kind != .inner || usable(relation, set) == usable(relation, ~bit(relation))
    }
    return possible.map { (isDue($0) ? 0 : 1, order.rows(set | bit($0)), $0) }.sorted(by: <).map(\.2)
  }

  private func keeping(_ keys: [SortKey], of a: Part, _ relation: Int, taken: Double?) -> Part? {
    let b = part(relation, bases[relation])
    let limit = taken.map { $0 * max(order.rows(a.set | b.set), 1) }
    let join = join(a, b, limit: limit)
    let lookups = looked(a, b, join, taken: limit)
    var node = lookups ?? (isSmall(relation) ? tried(a, b, join) : nil)
    // A few lookups cost what they are expected to, wherever their rows lie.
    if node == nil || a.node.rows * (taken ?? 1) >= Planner.Cost.leastRows {
      let whole = lookups == nil || mayReadUnasked(relation) ? hashed(a, b, join, keeping: keys) : nil
      for case let other? in [merged(a, with: relation, join, limit: limit), whole]
      where other.cost(of: limit) < node?.cost(of: limit) ?? .infinity {
        node = other
      }
      // A cursor may be closed after a few rows. If it is not, these lookups become a hash table by themselves.
      if planner.rowsRead == .byCursor, case .hashJoin? = node?.kind, let whole, var lookups, mayBeHashed(lookups) {
        (lookups.startup, lookups.cost) = (whole.startup, whole.cost)
        node = lookups
      }
    }
    return node.map { part($0, of: join) }
  }

  /// Whether a loop finds its rows by their primary key, in a way that `HashedLookupSource` can take over.
  private func mayBeHashed(_ loop: PlanNode) -> Bool {
    guard planner.mayMemoize, case .nestedLoop(_, _, var inner, _, _) = loop.kind else { return false }
    if case .memoize(let input, _) = inner.kind { inner = input }
    guard case .scan(let plan) = inner.kind, plan.path.isPoint, plan.path.index == nil else { return false }
    return plan.scan.asOf == nil && !plan.scan.isMember && !plan.hashedEqualities.isEmpty
      && planner.longCost(plan.scan, plan.needed) == 0
  }

  /// Whether rows that no lookup asks for can bring neither an error nor a conflict.
  private func mayReadUnasked(_ relation: Int) -> Bool {
    guard case .scan = cluster.leaves[relation].plan, !planner.isSerializable else { return false }
    return !cluster.leaves[relation].filters.contains(where: \.mayFail)
  }

  /// A hash join that gives its rows in an order of `a`: see `OrderedJoinSource`.
  private func hashed(_ a: Part, _ b: Part, _ join: Join, keeping keys: [SortKey]) -> PlanNode? {
    guard let relation = b.leaf, !cluster.leaves[relation].isLateral, canSort(by: keys, join.needed), isRepeatable,
      planner.fitsMemory(b.node, b.slots.intersection(join.needed).sorted())
    else { return nil }
    var node = planner.joinedAsWhole(
      join.kind, a.node, a.slots, marked(b), b.slots, join.conditions, rows: join.rows, needed: join.needed,
      keepsRight: true, isRepeatable: true)
    guard case .hashJoin = node.kind else { return nil }
    (node.order, node.keptOrder) = (keys, keys.isEmpty ? nil : keys)
    return node
  }

  /// Whether all its rows can be tried with each row of the others.
  private func isSmall(_ relation: Int) -> Bool { bases[relation].rows <= 10 && !cluster.leaves[relation].isLateral }

  /// Every row with every other, in the order of `a`.
  private func tried(_ a: Part, _ b: Part, _ join: Join) -> PlanNode {
    let saved = b.slots.intersection(join.needed.union(planner.slots(join.conditions)))
    var node = planner.product(
      join.kind, a.node, marked(b), TypedExpression.conjunction(planner.ordered(join.conditions)),
      saved: saved.sorted(),
      cost: a.node.cost + b.node.cost, rows: join.rows, isRepeatable: isRepeatable)
    node.startup += b.node.cost
    return node
  }
}
