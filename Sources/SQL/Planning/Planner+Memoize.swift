internal import Platform
internal import Values

// Where rows that are read for each row around them may be kept: by the values that they read (MemoizeSource), or
// whole where they read none.

package struct MemoizePlan: Sendable {
  /// The slots around on which the rows depend.
  var keys: [FrameSlot]
  var saved: [FrameSlot]
  /// Nobody asks for a second row.
  var isFirstEnough: Bool
}

extension Planner {
  private static let leastRowsMemoized = 100.0
  private static let mostSteadyBytes = 64 << 20
  private static let unknownSizeBytes = 1024.0

  /// The inner side of a join, kept where the rows of the outer one may repeat what it reads of them.
  ///
  /// - Parameter mayRepeat: the joins before it may repeat a key that has many rows, whatever averages say.
  /// - Returns: also how often it is expected to be computed.
  func memoized(
    _ inner: PlanNode, of leaf: JoinLeaf, by conditions: [TypedExpression], outer: (rows: Double, slots: SlotSet),
    saved: [FrameSlot], mayRepeat: Bool
  ) -> (node: PlanNode, misses: Double)? {
    guard mayMemoize, mayRepeat || outer.rows >= Self.leastRowsMemoized else { return nil }
    let tests = conditions + leaf.filters
    let keys = slots(tests).union(leaf.reads).intersection(outer.slots).sorted()
    let distinct = keys.map { distinctValues(.column($0, binder.slotTypes[$0])) }
    // Columns may go together: their combinations are only known to be no fewer than the values of each.
    let areFew = outer.rows >= Self.leastRowsMemoized && distinct.allSatisfy { ($0 ?? 1) <= outer.rows / 2 }
    guard areFew || mayRepeat, isPure(leaf.plan, tests) else { return nil }
    let plan = MemoizePlan(keys: keys, saved: saved, isFirstEnough: leaf.kind == .semi || leaf.kind == .anti)
    return (
      PlanNode(.memoize(inner, plan), rows: inner.rows, startup: inner.startup, cost: inner.cost),
      areFew ? min(outer.rows, distinct.reduce(1) { $0 * ($1 ?? outer.rows) }) : outer.rows
    )
  }

  /// How often a subquery is asked, no plan knows: all correlated ones are kept that can be.
  func memoizePlan(of subquery: BoundSubquery, columns: [TypedExpression]) -> MemoizePlan? {
    guard mayMemoize, !subquery.outer.isEmpty, isPure(subquery.query.plan, []) else { return nil }
    let isFirstEnough = if case .exists = subquery.kind { true } else { false }
    return MemoizePlan(
      keys: subquery.outer, saved: slots(columns).subtracting(SlotSet(subquery.outer)).sorted(),
      isFirstEnough: isFirstEnough)
  }

  /// Of a cluster that is computed time and again, in a subquery or a recursion: the relations whose rows, joined or not, are
  /// the same each time. None in other clusters.
  func steadyRelations(of cluster: JoinCluster) -> RelationSet {
    guard mayMemoize else { return 0 }
    let own = cluster.leaves.reduce(into: SlotSet()) { $0.formUnion($1.slots) }
    func varies(_ plan: LogicalPlan, _ tests: [TypedExpression]) -> Bool {
      let query = BoundQuery(plan: TypedExpression.conjunction(tests).map { .filter(plan, $0) } ?? plan, columns: [])
      return !binder.freeSlots(of: query).isSubset(of: own) || !binder.recursions(around: query).isEmpty
    }
    var parts = cluster.conditions.map { (relations: $0.relations, plan: LogicalPlan.oneRow, tests: [$0.expression]) }
    parts += cluster.leaves.enumerated().map { (1 << RelationSet($0), $1.plan, $1.filters + $1.on) }
    let varying = parts.reduce(0) { varies($1.plan, $1.tests) ? $0 | $1.relations : $0 }
    guard varying != 0 else { return 0 }
    return ~parts.reduce(varying) { $1.relations & ~$0 == 0 || isPure($1.plan, $1.tests) ? $0 : $0 | $1.relations }
  }

  /// `node` under filters. Where those alone read the rows around, it is computed once for all of them.
  ///
  /// - Parameter tested: the filters that went into it.
  func filtered(
    _ node: PlanNode, of rows: LogicalPlan, having tested: [TypedExpression] = [], by filters: [TypedExpression],
    needed: SlotSet
  ) -> PlanNode {
    guard mayMemoize, lookupDepth == 0, !filters.isEmpty, case let own = rows.slots, !slots(filters).isSubset(of: own),
      case let query = BoundQuery(
        plan: TypedExpression.conjunction(tested).map { .filter(rows, $0) } ?? rows, columns: []),
      binder.freeSlots(of: query).isEmpty, binder.recursions(around: query).isEmpty, isPure(query)
    else { return filtered(node, filters) }
    let saved = needed.union(slots(filters)).intersection(own).sorted()
    guard node.rows * Double(16 * saved.count) <= Double(workMemoryBytes) else { return filtered(node, filters) }
    var steady = node
    steady.isSteady = true
    let kept = PlanNode(
      .materialize(steady, slots: saved, isUnderJoin: false), rows: node.rows, startup: node.startup, cost: node.cost,
      order: node.order)
    return filtered(kept, filters)
  }

  /// A table that is read for each row around it, by no index that they bound: where its own conditions leave few rows, those
  /// are kept, and only the other conditions are tested each time.
  func keepingFew(of scan: TableScan, needed: SlotSet, filters: [TypedExpression], otherwise plain: PlanNode)
    -> PlanNode?
  {
    // Partitions would each take the memory that is meant for one table.
    guard filters.count > 1, !scan.isMember, plain.cost > Cost.leastRows / 2, case .scan(let plan) = plain.kind,
      case let own = scan.slots,
      !slots(filters).isSubset(of: own), plain.triesInterval || slots(plan.path.conditions).isSubset(of: own)
    else { return nil }
    var (below, above) = ([TypedExpression](), [TypedExpression]())
    for filter in ordered(filters) {
      // What may fail passes nothing that stood before it.
      let mayGoFirst = above.isEmpty || !filter.mayFail
      if mayGoFirst, slots(filter).isSubset(of: own) { below.append(filter) } else { above.append(filter) }
    }
    let saved = needed.union(slots(above)).intersection(own)
    // Whether a statement is planned for its values depends on the parameters that its scans test.
    guard !below.isEmpty, !above.contains(where: \.hasParameter), longCost(scan, saved) == 0 else { return nil }
    var scan = scan
    scan.enough = nil
    let few = read(scan, needed: saved, filters: below, wanted: [], limit: nil)
    guard few.cost <= plain.cost, 4 * few.rows * Cost.pair < plain.cost, fitsMemory(few, saved.sorted()) else {
      return nil
    }
    var kept = filtered(few, of: .scan(scan), having: below, by: above, needed: needed)
    guard case .filter(let input, _) = kept.kind, case .materialize = input.kind else { return nil }
    kept.rows = plain.rows
    return kept
  }

  /// Whether a steady side costs something, and is expected to fit into memory: on disk it would be written each time.
  func isWorthKeeping(_ side: PlanNode, _ saved: [FrameSlot]) -> Bool {
    side.cost > 2 * Cost.leastRows && fitsMemory(side, saved)
  }

  func fitsMemory(_ side: PlanNode, _ saved: [FrameSlot]) -> Bool {
    let rowBytes = saved.reduce(Double(16 * (saved.count + 1))) { $0 + mostSizeBytes(of: $1) }
    return side.rows * rowBytes <= Double(min(workMemoryBytes / 2, Self.mostSteadyBytes))
  }

  /// What the values of a slot take beside it, on average: no more than their table's rows do.
  private func mostSizeBytes(of slot: FrameSlot) -> Double {
    if case let size = binder.slotTypes[slot].id.info.length, size > 0 { return size > 8 ? Double(size) : 0 }
    guard let (table, place) = tableColumn(slot), let sample = known(table)?.sample, !sample.rows.isEmpty else {
      return Self.unknownSizeBytes
    }
    let rows = sample.rows.prefix(32)
    return Double(rows.reduce(0) { $0 + $1.count } / rows.count) + sample.cut(place, of: table).sizeBytes
  }

  /// Whether, within a statement, rows and values depend on slots and the rounds of recursions alone, and computing them does
  /// nothing else. Functions of users are taken at their word.
  func isPure(_ plan: LogicalPlan, _ expressions: [TypedExpression]) -> Bool {
    guard !StackGuard.isLow else { return false }
    var isPure = binder.routineVolatility != .volatile && plan.isRepeatable && expressions.allSatisfy(self.isPure)
    plan.forEachNode { node in
      isPure = isPure && !mustStop() && readsSameRows(node) && node.expressions.allSatisfy(self.isPure)
    }
    return isPure
  }

  func isPure(_ expression: TypedExpression) -> Bool {
    guard !expression.callsVolatile, !expression.callsRoutines({ $0 == .volatile }) else { return false }
    return !expression.contains { part in
      guard case .subplan(let id, _, _) = part.node else { return false }
      let isPure = pureSubqueries[id] ?? isPure(binder.subqueries[id].query)
      pureSubqueries[id] = isPure
      return !isPure
    }
  }

  func isPure(_ query: BoundQuery) -> Bool { isPure(query.plan, query.columns.map(\.expression)) }

  private func readsSameRows(_ node: LogicalPlan) -> Bool {
    switch node {
    // Sequences are among them, which are read as they are now.
    case .system, .lock: return false
    case .common(let id, _, _):
      if let known = pureCommonTables[id] { return known }
      guard case .query(let query) = binder.commonTables[id].body else { return true }
      let isPure = isPure(query)
      pureCommonTables[id] = isPure
      return isPure
    case .oneRow, .scan, .values, .constants, .filter, .project, .join, .aggregate, .window, .distinct, .sort, .barrier,
      .function, .projectSet, .limit, .setOperation, .recursive, .working:
      return true
    }
  }
}
