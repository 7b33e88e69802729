internal import Syntax
internal import Values

/// A part of an expression that is the same for all rows, and yet no constant: `now() - interval '1 day'`,
/// `current_setting('app.tenant')::int`, `to_tsquery($1)`. The first row that gets to it computes it, once in an execution.
final class SteadyValue: @unchecked Sendable {
  // Unchecked: it is called by the expression of one operator, which one thread at a time runs.
  private let expression: CompiledExpression
  private let arena = Arena(initialBytes: 64)
  private var value = Value.null
  private var generation = -1

  private init(_ expression: TypedExpression) throws(SQLError) { self.expression = try CompiledExpression(expression) }

  /// The expression with its largest such parts kept.
  static func keeping(in expression: TypedExpression, _ state: ExecutionState) throws(SQLError) -> TypedExpression {
    // `set_config()` may change what the others say.
    guard expression.contains(isKept), !expression.callsVolatile, !state.plan.callsVolatileRoutines,
      !state.plan.columns.contains(where: \.expression.callsVolatile)
    else { return expression }
    func replaced(_ part: TypedExpression) throws(SQLError) -> TypedExpression {
      guard isKept(part) else { return try part.mapChildren(replaced) }
      let steady = try SteadyValue(part)
      let function = ScalarFunction("steady", [], returns: part.type.id, .stable, strict: false) {
        (_, c) throws(SQLError) in try steady.value(&c)
      }
      return TypedExpression(.call(function, []), part.type, at: part.position)
    }
    return try replaced(expression)
  }

  /// Whether it does some work, over nothing but constants and parameters. Functions of users run as often as they are called.
  private static func isKept(_ expression: TypedExpression) -> Bool {
    switch expression.node {
    case .call, .cast(_, .function): break
    case .cast(let inner, _) where !inner.children.isEmpty: break
    default: return false
    }
    return expression.type.id != .record
      && !expression.contains { part in
        switch part.node {
        case .constant, .parameter, .array, .coalesce, .nullif: false
        case .call(let function, _), .cast(_, .function(let function)): function.routine != 0
        case .cast: false
        default: true
        }
      }
  }

  private func value(_ context: inout EvaluationContext) throws(SQLError) -> Value {
    let state = try ExecutionState.of(context)
    if unsafe generation != state.generation {
      let computed = Datum(try expression.value(state.frame, &context))
      arena.reset()
      (value, generation) = (computed.value(in: arena), unsafe state.generation)
    }
    return value
  }
}
