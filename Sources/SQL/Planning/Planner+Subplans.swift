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
        (found[id], isSettled) = (plannedSubquery(id, isOnlyRead: isOnlyRead && tablesOfLocks.isEmpty), false)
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

  private func plannedSubquery(_ id: Int, isOnlyRead: Bool) -> PlannedSubquery {
    let subquery = binder.subqueries[id]
    let limit = if case .exists = subquery.kind { 1.0 } else { nil as Double? }
    let columns = limit == nil ? subquery.query.columns.map(\.expression) : []
    columns.forEach(noteAsked)
    let essence = essence(of: subquery)
    let recursions = binder.recursions(aroundSubquery: id)
    let isRepeated = !subquery.outer.isEmpty || !recursions.isEmpty
    var node = repeatedly(if: isRepeated) {
      let whole = plan(essence, needed: slots(columns), limit: limit)
      return decidingRows(of: subquery, otherwise: whole) ?? whole
    }
    var maySpareRows = false
    switch subquery.kind {
    case .exists: node = thinned(node, of: essence, computed: columns)
    case .quantified:
      node = thinned(node, of: essence, computed: columns)
      // Between two questions its row at hand stays in the frame, where its join would put others.
      maySpareRows = isOnlyRead && !isRepeated && !joinedSubqueries.contains(id) && isPure(subquery.query)
    case .scalar, .array, .column: break
    }
    return PlannedSubquery(
      bound: subquery, plan: node, columns: columns, isConstant: subquery.outer.isEmpty,
      isJoined: joinedSubqueries.contains(id), maySpareRows: maySpareRows,
      keys: isAsked(id) ? keys(of: subquery, otherwise: node) : nil,
      memoize: isAsked(id) ? memoizePlan(of: subquery, columns: columns) : nil, recursions: recursions)
  }

  /// `x > ANY (…)` is decided by the least value and by whether there is a null, `x > ALL (…)` by the greatest. Nil unless
  /// indexes find those for much less than all rows cost.
  private func decidingRows(of subquery: BoundSubquery, otherwise whole: PlanNode) -> PlanNode? {
    guard case .quantified(let comparisons, let isAll, _) = subquery.kind, comparisons.count == 1,
      whole.cost > 4 * Cost.seek
    else { return nil }
    let (rows, column) = (subquery.query.plan, subquery.query.columns[0].expression)
    guard let isGreater = comparisons[0].comparison(with: column.type.id)?.isLowerBound, !column.hasSubplan,
      isOneTable(rows), isPure(subquery.query)
    else { return nil }
    // No row is counted on to pass a filter soon: most statements that ask would get no second plan.
    let before = (mayHope, hasHoped)
    mayHope = false
    defer { (mayHope, hasHoped) = before }
    let needed = slots(column)
    guard let end = plan(rows, fromEndOf: column, isGreatest: isGreater == isAll, needed: needed) else { return nil }
    var node = end.firstRow(cost: max(Cost.seek, end.cost(of: 1)))
    if !isNeverNull(column, in: rows) {
      let nulls = plan(rows, needed: needed, filters: [TypedExpression(.isNull(column, negated: false), .bool)])
      let own = needed.intersection(rows.slots).sorted()
      let values = own.map { TypedExpression.column($0, binder.slotTypes[$0]) }
      // Mostly there is none, and all that could have one is read.
      node = PlanNode(
        .append([(node, values), (nulls.firstRow(cost: nulls.cost), values)], slots: own), rows: 2,
        cost: node.cost + nulls.cost)
    }
    return 4 * node.cost < whole.cost ? node : nil
  }

  /// What it costs to ask the correlated subqueries among `filters`, which leave so many rows: a search for each row, at least.
  func askingCost(_ filters: [TypedExpression], leaving rows: Double) -> Double {
    guard !binder.subqueries.isEmpty, case let asking = filters.filter(hasCorrelatedSubquery), !asking.isEmpty else {
      return 0
    }
    return rows / max(selectivity(together: asking), 0.1) * Cost.seek
  }
}
