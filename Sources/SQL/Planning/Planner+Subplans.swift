internal import Values

// The subqueries that expressions ask.

extension Planner {
  /// One that has become a join gets no plan of its own, unless it may be asked all the same.
  ///
  /// - Parameter isOnlyRead: the statement changes no rows. One that does, or locks them, tests its conditions again as they
  ///   are written.
  func plannedSubqueries(isOnlyRead: Bool) -> [PlannedSubquery] {
    var found = [PlannedSubquery?](repeating: nil, count: binder.subqueries.count)
    var isSettled = found.isEmpty
    while !isSettled {
      isSettled = true
      // The inner ones come first in the list, and the plan around them says what they become.
      for id in found.indices.reversed() where found[id] == nil {
        guard isAsked(id) || !isOnlyRead || !tablesOfLocks.isEmpty else { continue }
        (found[id], isSettled) = (plannedSubquery(id), false)
      }
    }
    return zip(found, binder.subqueries).map { planned, bound in
      planned
        ?? PlannedSubquery(
          bound: bound, plan: PlanNode(.empty, rows: 0, cost: 0), columns: [], isConstant: bound.outer.isEmpty,
          isJoined: true, hasPlan: false, recursions: [])
    }
  }

  private func isAsked(_ id: Int) -> Bool { !joinedSubqueries.contains(id) || askedSubqueries.contains(id) }

  func noteAsked(_ condition: TypedExpression) {
    if case .subplan(let id, _, _) = condition.node { askedSubqueries.insert(id) }
    condition.forEachChild(noteAsked)
  }

  private func plannedSubquery(_ id: Int) -> PlannedSubquery {
    let subquery = binder.subqueries[id]
    let limit = if case .exists = subquery.kind { 1.0 } else { nil as Double? }
    let columns = limit == nil ? subquery.query.columns.map(\.expression) : []
    columns.forEach(noteAsked)
    let essence = essence(of: subquery)
    let recursions = binder.recursions(aroundSubquery: id)
    var node = repeatedly(if: !subquery.outer.isEmpty || !recursions.isEmpty) {
      plan(essence, needed: slots(columns), limit: limit)
    }
    switch subquery.kind {
    case .exists, .quantified: node = thinned(node, of: essence, computed: columns)
    case .scalar, .array, .column: break
    }
    return PlannedSubquery(
      bound: subquery, plan: node, columns: columns, isConstant: subquery.outer.isEmpty,
      isJoined: joinedSubqueries.contains(id), keys: isAsked(id) ? keys(of: subquery, otherwise: node) : nil,
      memoize: isAsked(id) ? memoizePlan(of: subquery, columns: columns) : nil,
      recursions: recursions)
  }

  /// What it costs to ask the correlated subqueries among `filters`, which leave so many rows: a search for each row, at least.
  func askingCost(_ filters: [TypedExpression], leaving rows: Double) -> Double {
    guard !binder.subqueries.isEmpty, case let asking = filters.filter(hasCorrelatedSubquery), !asking.isEmpty else {
      return 0
    }
    return rows / max(selectivity(together: asking), 0.1) * Cost.seek
  }
}
