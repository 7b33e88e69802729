internal import Platform
internal import Syntax
internal import Values

/// An operator's pass over its own rows, during which those around it stay what they are.
final class Round {
  /// The slots that differ from row to row.
  fileprivate let own: SlotSet
  @safe @exclusivity(unchecked) fileprivate private(set) var number = 0

  init(over own: SlotSet) { self.own = own }
  func begin() { number &+= 1 }
}

/// A part of an expression that is the same for all rows, and yet no constant: `now() - interval '1 day'`,
/// `current_setting('app.tenant')::int`, `(SELECT max(id) FROM t) - 100`. The first row that gets to it computes it: once in an execution, or in
/// a round where it reads an outer row.
final class SteadyValue: @unchecked Sendable {
  // Unchecked: it is called by the expression of one operator, which one thread at a time runs.
  typealias Part = (expression: TypedExpression, value: SteadyValue)

  private let expression: CompiledExpression
  private let round: Round?
  private let arena = Arena(initialBytes: 64)
  private var value = Value.null
  private var document: RepeatedDocument?
  private var generation = -1
  private var roundNumber = 0
  /// `set_config()` may change what it is in the middle of a statement.
  private var settings: UInt64 = 0

  private init(_ expression: TypedExpression, _ round: Round?) throws(SQLError) {
    self.expression = try CompiledExpression(expression)
    self.round = round
    if expression.type.id.isDocument { document = RepeatedDocument() }
  }

  /// The expression with its largest such parts kept.
  static func keeping(
    in expression: TypedExpression, _ state: ExecutionState, round: Round? = nil, isCondition: Bool = false,
    note: (Part) -> Void = { _ in }
  ) throws(SQLError) -> TypedExpression {
    func runsOnce(_ id: Int) -> Bool {
      let subquery = state.plan.subqueries[id]
      guard case .scalar = subquery.bound.kind else { return false }
      return subquery.isConstant && subquery.recursions.isEmpty
    }
    func keeps(_ part: TypedExpression, _ round: Round?) -> Bool {
      isKept(part, round, inCondition: isCondition, runsOnce: runsOnce)
    }
    // A function of the user's may change what others tell of the catalog.
    guard expression.contains({ keeps($0, round) || GivenDocument.isAsked(by: $0) }),
      state.plan.routineVolatility != .volatile
    else { return expression }
    func replaced(_ part: TypedExpression, _ round: Round?) throws(SQLError) -> TypedExpression {
      guard keeps(part, round) else {
        return GivenDocument.noted(
          in: try part.mapChildren { (child) throws(SQLError) in try replaced(child, round) })
      }
      let steady =
        part.contains(\.isColumn) ? try SteadyValue(try replaced(part, nil), round) : try SteadyValue(part, nil)
      note((part, steady))
      let function = ScalarFunction("steady", [], returns: part.type.id, .stable, strict: false) {
        (_, c) throws(SQLError) in try steady.value(&c)
      }
      return TypedExpression(.call(function, []), part.type, at: part.position)
    }
    return try replaced(expression, round)
  }

  /// Whether it does some work, over nothing but constants, parameters, and the rows around a round. Functions of users count
  /// in a condition, which an index would compute once too, and where they are compiled in their place.
  ///
  /// - Parameter runsOnce: whether the subquery of that number has one value for the whole execution.
  static func isKept(
    _ expression: TypedExpression, _ round: Round? = nil, inCondition: Bool = false,
    runsOnce: (Int) -> Bool = { _ in false }
  ) -> Bool {
    switch expression.node {
    // It keeps its value itself, but a scan can sift only by what is `known` here.
    case .subplan: guard round != nil, !expression.type.id.isDocument else { return false }
    case .call, .cast(_, .function): break
    case .cast(let inner, _) where !inner.children.isEmpty: break
    case .array(let items) where items.count > 8: break
    case .array, .cast: guard round != nil, expression.contains(\.isColumn) else { return false }
    default: return false
    }
    let isSteady = !expression.contains { part in
      switch part.node {
      case .constant, .parameter, .array, .coalesce, .nullif: false
      case .column(let slot): round?.own.contains(slot) ?? true
      case .call(let function, _), .cast(_, .function(let function)):
        !function.isBuiltIn && (!inCondition || function.volatility == .volatile)
      case .cast: false
      case .subplan(let id, _, _): !runsOnce(id)
      default: true
      }
    }
    guard isSteady, expression.type.id != .record else { return false }
    return !expression.contains(\.isColumn) || expression.contains(isCostly)
  }

  /// Whether it takes longer than to ask for what was kept: a round may have a single row.
  private static func isCostly(_ part: TypedExpression) -> Bool {
    switch part.node {
    case .call(let function, _): function.intrinsic == nil
    case .array: true
    case .cast(_, .relabel): false
    case .cast: !(ValueOrder(part.type.id)?.kind == .int || ValueOrder(part.type.id)?.kind == .double)
    default: false
    }
  }

  /// What a row has computed already, and the next would get. Nothing is computed for this, since no row may need it.
  func known(in state: ExecutionState) -> Value? { isCurrent(in: state) ? value : nil }

  @inline(__always)
  private func isCurrent(in state: ExecutionState) -> Bool {
    unsafe generation == state.generation && roundNumber == round?.number ?? 0
      && settings == state.services.settingsGeneration
  }

  private func value(_ context: inout EvaluationContext) throws(SQLError) -> Value {
    unsafe try Uncounted(ExecutionState.of(context)).use { (state) throws(SQLError) in try value(in: state, &context) }
  }

  @inline(__always)
  private func value(in state: ExecutionState, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    if !isCurrent(in: state) {
      let number = round?.number ?? 0
      generation = -1
      let computed = try expression.value(state.frame, &context)
      // A function may set something for itself, and set it back.
      settings = state.services.settingsGeneration
      arena.reset()
      (value, generation, roundNumber) = (computed.copied(into: arena), unsafe state.generation, number)
      if document != nil { document = RepeatedDocument() }
    }
    return document?.given(value, state.outlines) ?? value
  }
}
