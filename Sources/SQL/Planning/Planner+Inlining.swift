internal import Platform
internal import Values

// Functions in SQL that are nothing but an expression (Binder+Inlining.swift), within conditions.

extension Planner {
  /// A call in a view, a policy or an index, as the statement's own are. The binder could not do that: it read their text under
  /// another path and with other rights than the function's body has.
  func inlining(_ call: TypedExpression) -> TypedExpression? {
    guard case .call(let function, let arguments) = call.node, function.routine != 0, function.inlined == nil,
      function.symbol == nil
    else { return nil }
    let found = inlinedFunctions[function.routine] ?? binder.inlining(function, arguments)?.function
    inlinedFunctions[function.routine] = .some(found)
    guard let found, found.arguments.count == arguments.count else { return nil }
    return TypedExpression(.call(found, arguments), call.type, at: call.position)
  }

  /// `is_mine(owner)` as `owner = me()`, for which an index is found. Nil where an argument is work that might be done twice.
  func body(of call: TypedExpression) -> TypedExpression? {
    guard case .call(let function, let arguments) = call.node, let body = function.inlined, !StackGuard.isLow,
      arguments.allSatisfy(\.isRepeatable), !mustStop()
    else { return nil }
    // What the binder could have inlined there, and did not, leads back to itself.
    if body.contains({ inlining($0) != nil }) { return nil }
    return body.rewritten { if case .parameter(let number) = $0.node { arguments[number - 1] } else { $0 } }
  }
}
