internal import Syntax
internal import Values

// Expressions that an operator computes for each of its rows. What is the same for all of those is computed once (SteadyValue), or
// hashed once (ElementSet).

extension ExecutionState {
  /// - Parameter rows: how many are expected. For a few, keeping takes longer than it saves.
  func compile(_ expressions: [TypedExpression], rows: Double = .infinity) throws(SQLError) -> [CompiledExpression] {
    try expressions.map { (expression) throws(SQLError) in
      guard rows > 16, !expression.isColumn else { return try CompiledExpression(expression) }
      // For values, functions of users run as often as they are called.
      let hashed = expression.callsUsersFunction ? expression : try ElementSet.hashing(in: expression, self)
      return try CompiledExpression(try SteadyValue.keeping(in: hashed, self))
    }
  }

  /// - Parameter note: is told of each part that is kept.
  func compile(
    condition: TypedExpression, round: Round? = nil, note: (SteadyValue.Part) -> Void = { _ in }
  ) throws(SQLError) -> CompiledExpression {
    let hashed = try ElementSet.hashing(in: condition, self)
    return try CompiledExpression(
      try SteadyValue.keeping(in: hashed, self, round: round, isCondition: true, note: note), asCondition: true)
  }
}
