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
  /// `set_config()` may change what it is in the middle of a statement.
  private var settings: UInt64 = 0

  private init(_ expression: TypedExpression) throws(SQLError) { self.expression = try CompiledExpression(expression) }

  /// The expression with its largest such parts kept.
  static func keeping(in expression: TypedExpression, _ state: ExecutionState) throws(SQLError) -> TypedExpression {
    // A function of the user's may change what others tell of the catalog.
    guard expression.contains(isKept), !state.plan.callsVolatileRoutines else { return expression }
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

  /// Whether it does some work, over nothing but constants and parameters. Functions of users run as often as they are called,
  /// but for those that are compiled in their place.
  static func isKept(_ expression: TypedExpression) -> Bool {
    switch expression.node {
    case .call, .cast(_, .function): break
    case .cast(let inner, _) where !inner.children.isEmpty: break
    default: return false
    }
    return expression.type.id != .record
      && !expression.contains { part in
        switch part.node {
        case .constant, .parameter, .array, .coalesce, .nullif: false
        case .call(let function, _), .cast(_, .function(let function)):
          !isBuiltIn(function)
        case .cast: false
        default: true
        }
      }
  }

  /// Whether it comes down to built-in functions that are not volatile.
  private static func isBuiltIn(_ function: ScalarFunction) -> Bool {
    guard let body = function.inlined else { return function.routine == 0 && function.volatility != .volatile }
    return !body.contains { part in
      switch part.node {
      case .call(let inner, _), .cast(_, .function(let inner)): !isBuiltIn(inner)
      default: false
      }
    }
  }

  private func value(_ context: inout EvaluationContext) throws(SQLError) -> Value {
    let state = try ExecutionState.of(context)
    if unsafe generation != state.generation || settings != state.services.settingsGeneration {
      settings = state.services.settingsGeneration
      generation = -1
      let computed = Datum(try expression.value(state.frame, &context))
      arena.reset()
      (value, generation) = (computed.value(in: arena), unsafe state.generation)
    }
    return value
  }
}
