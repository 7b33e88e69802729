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
      let columns = query.columns.map(\.expression)
      result.reads = binder.freeSlots(ofCommonTable: id).sorted()
      result.recursions = binder.recursions(around: id)
      let rows = repeatedly(if: !result.reads.isEmpty || !result.recursions.isEmpty) {
        plan(query.plan, needed: slots(columns))
      }
      result.body = .query(rows, columns: columns)
    case .modification(let modification): result.body = .modification(planned(modification))
    }
    commonTables[id] = result
    return result
  }
}
