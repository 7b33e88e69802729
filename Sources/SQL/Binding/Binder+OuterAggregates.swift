internal import Syntax
internal import Values

// Aggregates and GROUPING in subqueries.
//
// An aggregate belongs to the innermost query that a column in its arguments comes from, wherever it is written: in
// `SELECT (SELECT count(t.x)) FROM t` the rows of t are counted, once, and the subquery reads the count like a column.

extension Binder {
  /// A bound aggregate at its place: itself in its own query, the result's slot in a query inside that one.
  func placed(
    _ aggregate: TypedExpression, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    guard case .aggregate(let call) = aggregate.node, let owner = owner(of: aggregate.children, scope), owner !== scope
    else {
      try checkAggregate(clause, at: position)
      return aggregate
    }
    let select = try context(of: owner, at: position)
    var used: SlotSet = []
    for child in aggregate.children { collectSlots(child, &used) }
    if select.outerAggregates.contains(where: { used.contains($0.slot) }) {
      try checkAggregate(.aggregateArgument, at: position)
    }
    let slot = newSlot(aggregate.type)
    select.outerAggregates.append(AggregateItem(call: call, slot: slot))
    return .column(slot, aggregate.type, at: position)
  }

  /// GROUPING(…), likewise.
  func grouping(
    _ arguments: [TypedExpression], _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    guard let owner = owner(of: arguments, scope), owner !== scope else {
      guard clause.allowsAggregates else {
        throw SQLError(
          .groupingError, "grouping operations are not allowed in \(clause.phrase)", position: position)
      }
      // The binder of GROUP BY replaces it; until then it is a row of what it names.
      return TypedExpression(.row(arguments), Binder.groupingMarker, at: position)
    }
    let slot = newSlot(.int4)
    try context(of: owner, at: position).outerGroupings.append((arguments, slot))
    return .column(slot, .int4, at: position)
  }

  /// The innermost scope that a column in `expressions` is from; nil if there is none.
  private func owner(of expressions: [TypedExpression], _ scope: Scope) -> Scope? {
    guard scope.parent != nil else { return nil }
    var used: SlotSet = []
    for expression in expressions { collectSlots(expression, &used) }
    guard !used.isEmpty else { return nil }
    var next: Scope? = scope
    while let current = next {
      var own: SlotSet = SlotSet(current.select?.outerAggregates.map(\.slot) ?? [])
      for item in current.namespace.items {
        for column in item.columns { collectSlots(column.expression, &own) }
      }
      if !own.isDisjoint(with: used) { return current }
      next = current.parent
    }
    return nil
  }

  private func context(of owner: Scope, at position: Int?) throws(SQLError) -> SelectContext {
    guard let clause = owner.subqueryClause else {
      throw SQLError(
        .groupingError, "aggregate functions are not allowed in FROM clause of their own query level",
        position: position)
    }
    try checkAggregate(clause, at: position)
    guard let select = owner.select else {
      throw SQLError(
        .groupingError, "aggregate functions are not allowed in \(clause.phrase)", position: position)
    }
    return select
  }

  private func checkAggregate(_ clause: Clause, at position: Int?) throws(SQLError) {
    if clause == .aggregateArgument {
      throw SQLError(.groupingError, "aggregate function calls cannot be nested", position: position)
    }
    guard clause.allowsAggregates else {
      throw SQLError(
        .groupingError, "aggregate functions are not allowed in \(clause.phrase)", position: position)
    }
  }

  /// An aggregate over the rows of a recursion would see one round of them at a time.
  func refuseRecursion(_ parts: SelectParts, _ scope: Scope) throws(SQLError) {
    guard parts.hasAggregates, scope.namespace.items.contains(where: \.isRecursion) else { return }
    throw SQLError(
      SQLState(rawValue: "42P19"), "aggregate functions are not allowed in a recursive query's recursive term")
  }
}
