internal import Syntax
internal import Values

// Set-returning functions in the list of a SELECT.
//
// Those whose arguments have none in them advance side by side for each row, the shorter ones padded with nulls. One whose
// arguments have others in them runs anew for every row that those make: generate_series(1, generate_series(1, 3)) gives six.

extension Binder {
  /// Puts the rows of `items` over `input`, those that others need first.
  func projectSets(_ input: LogicalPlan, _ items: [FunctionScanNode.Item]) -> LogicalPlan {
    var plan = input
    var rest = items
    while !rest.isEmpty {
      let open = SlotSet(rest.flatMap(\.slots))
      let ready = rest.filter { slots(of: $0).isDisjoint(with: open) }
      plan = .projectSet(plan, FunctionScanNode(items: ready, ordinality: nil, alias: ""))
      rest.removeAll { slots(of: $0).isDisjoint(with: open) }
    }
    return plan
  }

  /// The call that makes the same rows: a key of GROUP BY may be written again in the list.
  func sameSetCall(
    _ function: SetFunction, _ arguments: [TypedExpression], _ items: [FunctionScanNode.Item]
  ) -> FunctionScanNode.Item? {
    guard function.volatility != .volatile else { return nil }
    return items.first { item in
      guard case .set(let other, let others) = item.call, other.name == function.name,
        other.arguments == function.arguments, others.count == arguments.count
      else { return false }
      return zip(others, arguments).allSatisfy { $0.isSame(as: $1) }
    }
  }

  /// Binds an expression whose parts are not all evaluated: functions that make rows cannot stand in it.
  func withoutSets<R>(
    in construct: String, _ scope: Scope, at position: Int?, _ bind: () throws(SQLError) -> R
  ) throws(SQLError) -> R {
    let before = scope.select?.setCalls.count
    let result = try bind()
    guard scope.select?.setCalls.count == before else {
      throw SQLError(
        .featureNotSupported, "set-returning functions are not allowed in \(construct)",
        hint: "You might be able to move the set-returning function into a LATERAL FROM item.", position: position)
    }
    return result
  }

  /// The first slots of the calls that `expressions` read, directly or through other calls.
  func setCalls(_ items: [FunctionScanNode.Item], of expressions: [TypedExpression]) -> SlotSet {
    guard !items.isEmpty, !expressions.isEmpty else { return [] }
    var used: SlotSet = []
    for expression in expressions { collectSlots(expression, &used) }
    var found: SlotSet = []
    // A call's arguments are bound before it: the last call may need those before.
    for item in items.reversed() where !used.isDisjoint(with: SlotSet(item.slots)) {
      found.insert(item.slots[0])
      used.formUnion(slots(of: item))
    }
    return found
  }

  /// Groups are made after the rows of `items`.
  func refuseAggregates(in items: [FunctionScanNode.Item]) throws(SQLError) {
    for argument in items.flatMap(\.call.expressions) {
      guard argument.contains({ if case .aggregate = $0.node { true } else { false } }) else { continue }
      throw SQLError(
        .groupingError, "aggregate functions are not allowed in GROUP BY", position: argument.position)
    }
  }

  private func slots(of item: FunctionScanNode.Item) -> SlotSet {
    var used: SlotSet = []
    for argument in item.call.expressions { collectSlots(argument, &used) }
    return used
  }
}
