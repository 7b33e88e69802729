internal import Platform
internal import Syntax
internal import Values

/// The document of `$1 ->> code`. Unlike a `SteadyValue` it has nothing to compute or to copy: it is only told to be the same for
/// all rows of an execution.
final class GivenDocument: @unchecked Sendable {
  // Unchecked: it is called by the expression of one operator, which one thread at a time runs.
  private var document = RepeatedDocument()
  private var generation = -1

  /// Whether a call asks such a document about something of a row.
  static func isAsked(by part: TypedExpression) -> Bool {
    guard case .call(_, let operands) = part.node, operands.count > 1, operands[0].type.id.isDocument else {
      return false
    }
    let isGiven = !operands[0].contains { step in
      switch step.node {
      case .constant, .parameter, .coalesce: false
      default: true
      }
    }
    return isGiven && part.contains(\.isColumn)
  }

  /// `part`, whose document passes through one of these if it is such a call.
  static func noted(in part: TypedExpression) -> TypedExpression {
    guard isAsked(by: part), case .call(let asking, var operands) = part.node else { return part }
    let given = GivenDocument()
    let type = operands[0].type.id
    let function = ScalarFunction("given", [type], returns: type, .stable) { (a, c) throws(SQLError) in
      unsafe try Uncounted(ExecutionState.of(c)).use { given.value(a[0], in: $0) }
    }
    operands[0] = TypedExpression(.call(function, [operands[0]]), operands[0].type, at: operands[0].position)
    var changed = part
    changed.node = .call(asking, operands)
    return changed
  }

  private func value(_ value: Value, in state: ExecutionState) -> Value {
    if unsafe generation != state.generation { (generation, document) = (unsafe state.generation, RepeatedDocument()) }
    return document.given(value, state.outlines)
  }
}
