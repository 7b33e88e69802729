internal import Platform
internal import Values

// The tables of WITH.

extension Planner {
  /// A common table that is read once and need not be kept is planned where it is read.
  func inlined(_ id: Int, _ slots: [FrameSlot]) -> LogicalPlan? {
    let table = binder.commonTables[id]
    guard case .query(let query) = table.body else { return nil }
    guard table.materialized == false || (table.materialized == nil && table.references == 1) else { return nil }
    var isPlain = true
    query.plan.forEachNode { node in
      if case .recursive = node { isPlain = false }
      if case .lock = node { isPlain = false }
    }
    guard isPlain, !query.callsVolatile, table.references == 1 else { return nil }
    return .project(query.plan, zip(slots, query.columns).map { ($0, $1.expression) })
  }

  /// A join with the queries of such tables in their places, as if they were subqueries: their own joins are ordered with the
  /// others, and their keys are known. What they only pass on is copied behind the join. Nil if that is nothing, or if a
  /// subquery reads it before.
  func withCommonTablesOpened(_ join: LogicalPlan, under filters: [TypedExpression]) -> LogicalPlan? {
    guard !binder.commonTables.isEmpty else { return nil }
    var copies: [FrameSlot: TypedExpression] = [:]
    // A long chain of them would be a tree too deep. And a table's own joins and conditions may be there to keep later ones from failing.
    var (isPossible, tablesLeft, joined, tested) = (true, 24, SlotSet(), SlotSet())
    func canTell(_ condition: TypedExpression) -> Bool {
      canReplace(copies, in: condition)
        && !condition.conjuncts.contains {
          $0.mayNeedGuard && !slots($0).isDisjoint(with: slots($0).count > 1 ? joined.union(tested) : tested)
        }
    }
    func told(_ condition: TypedExpression) -> TypedExpression {
      guard !copies.isEmpty else { return condition }
      isPossible = isPossible && canTell(condition)
      return substitute(condition, copies)
    }
    func opened(_ node: LogicalPlan) -> LogicalPlan {
      isPossible = isPossible && tablesLeft >= 0 && !StackGuard.isLow && !mustStop()
      guard isPossible else { return node }
      switch node {
      case .join(let kind, let left, let right, let condition):
        return .join(kind, opened(left), opened(right), condition: condition.map(told))
      case .filter(let input, let condition):
        return .filter(opened(input), told(condition))
      default: break
      }
      if !copies.isEmpty {
        isPossible = binder.freeSlots(of: BoundQuery(plan: node, columns: [])).allSatisfy { copies[$0] == nil }
      }
      guard case .common(let id, let slots, _) = node, case .project(let body, let items)? = inlined(id, slots) else {
        return node
      }
      tablesLeft -= 1
      let own = body.slots
      func isCopy(_ value: TypedExpression) -> Bool { value.columnSlot.map(own.contains) ?? false }
      let computed = items.filter { !isCopy($0.expression) }
      let rows = computed.isEmpty ? opened(body) : .project(body, computed)
      for (slot, column) in items where isCopy(column) { copies[slot] = substitute(column, copies) }
      rows.forEachNode {
        if $0.inputs.count > 1 || $0.expressions.contains(where: \.hasSubplan) { joined.formUnion(slots) }
        if computed.isEmpty, $0.expressions.contains(where: \.mayNeedGuard) { tested.formUnion(slots) }
      }
      return rows
    }
    let rows = opened(join)
    guard isPossible, !copies.isEmpty, filters.allSatisfy(canTell) else { return nil }
    return .project(rows, join.slots.compactMap { slot in copies[slot].map { (slot, $0) } })
  }

  /// A reader of one that is kept.
  func read(commonTable id: Int, _ own: [FrameSlot], name: String, filters: [TypedExpression]) -> PlanNode {
    let rows = rows(ofCommonTable: id)
    var node = filtered(PlanNode(.common(id, slots: own, name: name), rows: rows, cost: rows / 2), filters)
    if node.rows > 0, let table = commonTables[id], !table.boundedPlaces.isEmpty {
      // The table has only what its readers ask of these columns.
      let bounded = SlotSet(table.boundedPlaces.map { own[$0] })
      let others = filters.filter { !slots($0).isSubset(of: bounded) }
      node.rows = max(node.rows, rows / Double(table.references) * selectivity(together: others))
    }
    return node
  }

  /// How many rows one has that is kept.
  func rows(ofCommonTable id: Int) -> Double {
    let guess = 1000.0
    // A long chain of them is planned from its beginning, when the statement is finished.
    guard commonTables[id] != nil || commonDepth < 8 else { return guess }
    switch commonTable(id).body {
    case .modification(let modification): return max(modification.source.rows, 1)
    case .query(let node, _):
      var isRecursive = false
      node.visit { if case .recursive = $0.kind { isRecursive = true } }
      // Nobody knows how many rounds there will be.
      return max(node.rows, isRecursive ? guess : 1)
    }
  }

  /// Planned once, for whoever asks first.
  func commonTable(_ id: Int) -> PlannedCommonTable {
    if let known = commonTables[id] { return known }
    let outerDepth = lookupDepth
    (commonDepth, lookupDepth) = (commonDepth + 1, 0)
    defer { (commonDepth, lookupDepth) = (commonDepth - 1, outerDepth) }
    let table = binder.commonTables[id]
    var result = PlannedCommonTable(
      name: table.name, body: .query(PlanNode(.empty, rows: 0, cost: 0), columns: []), references: table.references)
    switch table.body {
    // It is planned where it is read.
    case .query where inlined(id, []) != nil: break
    case .query(let query):
      result.reads = binder.freeSlots(ofCommonTable: id).sorted()
      result.recursions = binder.recursions(around: id)
      let isRepeated = !result.reads.isEmpty || !result.recursions.isEmpty
      let columns = query.columns.map(\.expression)
      let all = repeatedly(if: isRepeated) { plan(query.plan, needed: slots(columns)) }
      result.body = .query(all, columns: columns)
      guard all.cost > Cost.leastRows, let wanted = wantedRows(ofCommonTable: id) else { break }
      let base = binder.newSlots(columns.map(\.type))
      let named = LogicalPlan.project(query.plan, columns.enumerated().map { (base + $0, $1) })
      let some = repeatedly(if: isRepeated) {
        plan(named, needed: SlotSet(base..<base + columns.count), filters: wanted.conditions(at: base))
      }
      // Costs count too little for grouping, and for tests.
      guard some.passedRows < all.passedRows / 2, some.cost < 1.5 * all.cost else { break }
      result.body = .query(some, columns: columns.enumerated().map { .column(base + $0, $1.type) })
      result.boundedPlaces = wanted.places
    case .modification(let modification): result.body = .modification(planned(modification))
    }
    commonTables[id] = result
    return result
  }
}

extension PlanNode {
  /// The rows that its joins give, and that its other operators take. A join may have its scans leave out more than they expect to.
  fileprivate var passedRows: Double {
    var sum = 0.0
    visit { node in
      let inputs = node.kind.inputs
      sum += inputs.count > 1 ? node.rows : inputs.first?.rows ?? 0
    }
    sum += rows
    return sum
  }
}
