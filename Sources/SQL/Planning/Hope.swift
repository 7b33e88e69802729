internal import Values

/// Of a query that counts on coming across its rows soon, and that nobody can tell from another plan of it: see PlanRace.swift.
struct Hope: Sendable {
  /// More are not held back.
  private static let mostRows = 5000.0

  /// How many it is expected to give.
  let rows: Double
  /// Up to this effort, to plan again would take a good part of its time.
  let patience: Double
  /// What it is expected to cost if there are no rows.
  let mostCost: Double
  /// Where it sorts for a page, and counts on values that few rows have: how many different values their columns would have,
  /// were all as frequent as the most frequent.
  let worstDistinct: [FrameSlot: Double]

  init?(_ plan: PlannedStatement, of query: BoundQuery, _ planner: Planner) {
    guard case .query(let root) = plan.body, root.rows <= Self.mostRows else { return nil }
    var sortsForPage = false
    root.visit { if case .topN = $0.kind { sortsForPage = true } }
    worstDistinct = sortsForPage ? planner.worstDistinct(of: plan) : [:]
    guard planner.hasHoped || !worstDistinct.isEmpty, !planner.binder.mayPass,
      plan.commonTables.allSatisfy({ if case .query = $0.body { true } else { false } }), planner.isPure(query),
      !planner.hasSlowCalls(query)
    else { return nil }
    rows = root.rows
    var (scans, most) = (0, 0.0)
    for tree in plan.roots {
      tree.visit { node in
        if case .scan = node.kind { scans += 1 }
        most = max(most, node.cost)
      }
    }
    mostCost = most
    patience = 2 * plan.cost(asking: []) + 4 * Replanning.planningCost * Double(scans)
  }
}

extension Planner {
  /// Another plan may make those for many more rows, and their effort is not counted.
  fileprivate func hasSlowCalls(_ query: BoundQuery) -> Bool {
    var parts = binder.subqueries.map(\.query)
    for table in binder.commonTables { if case .query(let part) = table.body { parts.append(part) } }
    var found = parts.contains { $0.columns.contains(where: \.expression.isSlow) }
    for part in parts + [query] {
      part.plan.forEachNode { node in
        found = found || node.expressions.contains(where: \.isSlow)
        switch node {
        case .function(let function), .projectSet(_, let function):
          found = found || function.expressions.contains { $0.contains(\.isColumn) }
        default: break
        }
      }
    }
    return found
  }

  /// Whether any number of rows may be read along a path before one passes.
  func mayPassLate(_ way: Candidate) -> Bool {
    guard let filter = way.filter, !way.path.isPoint else { return false }
    return filter.conjuncts.contains { part in
      // What min and max ask.
      if case .isNull(let subject, true) = part.node, let slot = subject.columnSlot,
        let (_, place) = tableColumn(slot),
        way.path.index?.keys.contains(where: { $0.column == place + 1 }) ?? isKey(subject)
      {
        return false
      }
      return !way.path.conditions.contains { $0.isSame(as: part) }
    }
  }
}

extension PlannedStatement {
  /// - Parameter questions: how often each subquery is asked, if more than once.
  func cost(asking questions: [Int]) -> Double {
    var cost = roots.reduce(0) { $0 + $1.cost }
    for (id, subquery) in subqueries.enumerated() where !subquery.isJoined {
      let each = if case .exists = subquery.bound.kind { subquery.plan.cost(of: 1) } else { subquery.plan.cost }
      cost += each * Double(id < questions.count ? max(questions[id], 1) : 1) - subquery.plan.cost
    }
    return cost
  }
}
