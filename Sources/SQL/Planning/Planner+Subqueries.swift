internal import Values

// Filters, and the subqueries in them that only ask whether there is a row.

extension Planner {
  /// WHERE: subqueries that only ask for existence become joins, what reads no row is asked once, everything else goes down.
  func filter(
    _ input: LogicalPlan, _ condition: TypedExpression, needed: SlotSet, filters: [TypedExpression],
    wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    let (tree, plain) = withoutExistence(input, condition)
    return gated(by: plain, over: input.slots) {
      plan(tree, needed: needed, filters: $0 + filters, wanted: wanted, limit: limit)
    }
  }

  /// Rows and the filters for them, where columns in those have been replaced by what they are computed of. A constant among
  /// that, as in `SELECT 'order' AS kind … UNION ALL …`, may decide a filter before any row is read.
  func settled(
    _ input: LogicalPlan, _ filters: [TypedExpression], after columns: some Sequence<TypedExpression>
  ) -> (input: LogicalPlan, filters: [TypedExpression]) {
    guard !filters.isEmpty, columns.contains(where: { !$0.contains(\.isColumn) }) else { return (input, filters) }
    var (once, others) = ([TypedExpression](), [TypedExpression]())
    for part in filters.flatMap({ $0.hasSubplan ? [$0] : parts(of: $0) }) where part.constantValue != .bool(true) {
      if part.contains(\.isColumn) || part.hasSubplan || part.callsVolatile {
        others.append(part)
      } else {
        once.append(part)
      }
    }
    return (TypedExpression.conjunction(once).map { .filter(input, $0) } ?? input, others)
  }

  func withoutExistence(
    _ input: LogicalPlan, _ condition: TypedExpression
  ) -> (tree: LogicalPlan, plain: [TypedExpression]) {
    var plain: [TypedExpression] = []
    var tree = input
    for (count, part) in parts(of: condition).enumerated() {
      // More joins than can be put in an order gain nothing, and each makes the plan deeper.
      if count - plain.count < JoinOrder.mostRelations, let joined = existenceJoin(part, tree) {
        tree = joined
      } else {
        plain.append(part)
      }
    }
    return (tree, plain)
  }

  /// `EXISTS (…)`, `NOT EXISTS (…)`, `x [NOT] IN (…)` as a semi or anti join over `input`; nil if it cannot be one.
  private func existenceJoin(_ condition: TypedExpression, _ input: LogicalPlan) -> LogicalPlan? {
    var isAnti = false
    var test = condition
    if case .not(let inner) = condition.node {
      isAnti = true
      test = inner
    }
    guard case .subplan(let id, let arguments, _) = test.node, !test.callsVolatile else { return nil }
    let subquery = binder.subqueries[id]
    let inputSlots = input.slots
    var conditions: [TypedExpression] = []
    var rows = essence(of: subquery)
    let isVolatile = subquery.query.columns.contains(where: \.expression.callsVolatile)
    switch subquery.kind {
    case .exists: if isVolatile { return nil }
    case .quantified(let comparisons, false, let negated):
      isAnti = isAnti != negated
      // Asked, its rows are kept for the statement; a join may have to read them each time.
      guard !isAnti || isComputedOnce else { return nil }
      // A join may end before it has read all. Rows by chance are drawn once, and not again by a lock that has waited.
      if isVolatile {
        guard !isAnti, isComputedOnce, subquery.outer.isEmpty, isQuery, tablesOfLocks.isEmpty, rows.isRepeatable,
          subquery.query.columns.allSatisfy(\.expression.isVolatileOnlyByChance)
        else { return nil }
      }
      let hasNoTable = rows.slots.isEmpty && subquery.outer.isEmpty
      for (index, function) in comparisons.enumerated() {
        var column = subquery.query.columns[index].expression
        if hasNoTable || column.callsVolatile {
          let slot = binder.newSlot(column.type)
          (rows, column) = (.project(rows, [(slot, column)]), .column(slot, column.type))
        }
        let equality = TypedExpression(.call(function, [arguments[index], column]), .bool, at: condition.position)
        guard equality.anyComparison?.0 == .equal else { return nil }
        // With a null on either side, NOT IN is not true.
        guard !isAnti || isNeverNull(arguments[index], in: input) && isNeverNull(column, in: rows) else { return nil }
        conditions.append(equality)
      }
    default: return nil
    }
    guard let (plan, pulled) = pullUp(rows) else { return nil }
    conditions += pulled
    let free = binder.freeSlots(of: BoundQuery(plan: plan, columns: []))
    guard free.isEmpty, !plan.slots.isEmpty else { return nil }
    // The conditions must connect the two sides, or it is an existence test that is computed once.
    guard conditions.contains(where: { !slots($0).isDisjoint(with: inputSlots) }) else { return nil }
    joinedSubqueries.insert(id)
    return .join(isAnti ? .anti : .semi, input, plan, condition: TypedExpression.conjunction(conditions))
  }

  /// An EXISTS that is no join, under OR or in a select list, as the keys for which it is true; nil if it has none.
  ///
  /// - Parameter single: the plan that answers for one row.
  func keys(of subquery: BoundSubquery, otherwise single: PlanNode) -> PlannedSubquery.Keys? {
    guard case .exists = subquery.kind, !subquery.outer.isEmpty, case let rows = essence(of: subquery),
      isTablesAlone(rows), rows.isRepeatable, let (inner, pulled) = pullUp(rows),
      binder.freeSlots(of: BoundQuery(plan: inner, columns: [])).isEmpty
    else { return nil }
    let keys = pulled.compactMap { hashKey($0, SlotSet(subquery.outer), inner.slots) }
    guard keys.count == pulled.count, !keys.isEmpty else { return nil }
    let whole = plan(inner, needed: slots(keys.map(\.build)))
    let cost = whole.cost + whole.rows * Cost.hashBuild
    let each = max(single.cost(of: 1), Cost.point)
    // A few rows are never worth more than their own keys: a serializable transaction meets all who write what it has read.
    return PlannedSubquery.Keys(
      plan: whole, keys: keys, questions: Int(estimate: max(cost / each / 4, single.hasBounds ? 100 : 2)))
  }

  /// The plan without its correlated predicates, and those; nil where they cannot be taken out.
  func pullUp(_ plan: LogicalPlan) -> (LogicalPlan, [TypedExpression])? {
    func isFree(_ plan: LogicalPlan) -> Bool { binder.freeSlots(of: BoundQuery(plan: plan, columns: [])).isEmpty }
    switch plan {
    case .filter(let input, let condition):
      guard let (inner, pulled) = pullUp(input) else { return nil }
      let own = inner.slots
      let (kept, correlated) = split(parts(of: condition)) { $0.isSubset(of: own) }
      // Without an equality beside it, a subquery would run for each pair of rows.
      let keys = (pulled + correlated).filter {
        $0.equated != nil && !hasCorrelatedSubquery($0) && !slots($0).isDisjoint(with: own)
      }
      if keys.isEmpty, correlated.contains(where: \.hasSubplan) { return nil }
      let rest = TypedExpression.conjunction(kept).map { LogicalPlan.filter(inner, $0) } ?? inner
      return (rest, pulled + correlated)
    case .project(let input, let items):
      guard let (inner, pulled) = pullUp(input), slots(items.map(\.expression)).isSubset(of: inner.slots) else {
        return nil
      }
      return (.project(inner, items), pulled)
    case .join(.inner, let left, let right, let condition?) where !isFree(plan):
      return pullUp(.filter(.join(.inner, left, right, condition: nil), condition))
    default: return isFree(plan) ? (plan, []) : nil
    }
  }

  /// The plan; of an EXISTS without the ORDER BY, DISTINCT, GROUP BY and LIMIT that leave a row where there is one.
  func essence(of subquery: BoundSubquery) -> LogicalPlan {
    guard case .exists = subquery.kind else { return subquery.query.plan }
    func stripped(_ plan: LogicalPlan) -> LogicalPlan {
      switch plan {
      case .sort(let input, _), .distinct(let input, _): return stripped(input)
      case .limit(let input, let count, nil, _):
        switch count.map({ folded(withValues($0)).constantValue }) ?? .null {
        case .int(1...)?, .null?: return stripped(input)
        default: return plan
        }
      case .aggregate(let node) where node.sets.count == 1 && !node.keys.isEmpty && plan.isRepeatable:
        return stripped(node.input)
      case .project(let input, let items) where !items.contains(where: \.expression.callsVolatile):
        return stripped(input)
      default: return plan
      }
    }
    return stripped(subquery.query.plan)
  }
}
