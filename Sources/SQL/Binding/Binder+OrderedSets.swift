internal import Syntax
internal import Values

extension Binder {
  /// `name(direct) WITHIN GROUP (ORDER BY key)`.
  func orderedSetCall(
    _ name: String, _ direct: [TypedExpression], _ key: SortKey, filter: TypedExpression?, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    var key = key
    func undefined() -> SQLError {
      let types = (direct + [key.expression]).map(\.type.description).joined(separator: ", ")
      return SQLError(.undefinedFunction, "function \(name)(\(types)) does not exist", position: position)
    }
    func made(_ function: AggregateFunction, _ arguments: [TypedExpression]) -> TypedExpression {
      let call = AggregateCall(function, arguments, orderBy: [key], filter: filter)
      return TypedExpression(.aggregate(call), SQLType(function.result), at: position)
    }
    if name == "mode" {
      guard direct.isEmpty, let order = ValueOrder(key.expression.type.id) else { throw undefined() }
      return made(.mode(key.expression.type.id, order), [key.expression])
    }
    guard direct.count == 1 else { throw undefined() }
    let isArray = direct[0].type.isArray || direct[0].type.id == TypeID(1022)
    let fraction = try resolver.coerce(direct[0], to: isArray ? SQLType(TypeID(1022)) : .float8, .implicit)
    if name == "percentile_disc" {
      return made(.percentileDisc(key.expression.type.id, isArray: isArray), [key.expression, fraction])
    }
    if key.expression.type.id != .interval {
      key.expression = try resolver.coerce(key.expression, to: .float8, .implicit)
    }
    return made(.percentileCont(key.expression.type.id, isArray: isArray), [key.expression, fraction])
  }
}
