internal import Syntax
internal import Values

/// `x = ANY (array)`, `x <> ALL (array)` and `x IN ($1, $2, …)` of what is the same for all rows: where many rows
/// ask, its elements are hashed, once in an execution.
final class ElementSet: @unchecked Sendable {
  // Unchecked: it is called by an expression of one operator, which one thread at a time runs.
  private let array: CompiledExpression
  private let type: SQLType
  private let probe = ValueBuffer(1)
  private var generation = -1
  /// `set_config()` may change the array in the middle of a statement.
  private var settings: UInt64 = 0
  private let readsSettings: Bool
  /// Nil: the array is null.
  private var elements: RowSet?
  private var hasNull = false
  /// Of this execution; the first ones go along the array, which takes less than to hash it.
  private var questions = 0
  private let order: ValueOrder
  private static let plainQuestions = 8
  /// Shorter lists are as quickly compared. Each item of an array takes one of an expression's 65,535 registers.
  private static let listLengths = 8...60_000

  private init(_ array: TypedExpression, of type: SQLType, _ order: ValueOrder) throws(SQLError) {
    self.order = order
    self.array = try CompiledExpression(array)
    self.type = type
    readsSettings = array.contains {
      if case .call(let function, _) = $0.node { function.volatility == .stable } else { false }
    }
  }

  /// The expression with sets in the place of such tests.
  static func hashing(in expression: TypedExpression, _ state: ExecutionState) throws(SQLError) -> TypedExpression {
    guard expression.contains({ membership($0) != nil }) else { return expression }
    return try expression.rewritten { (part) throws(SQLError) in
      guard let (subject, array, isAll) = membership(part), let order = ValueOrder(subject.type.id),
        isSteady(array, state)
      else { return part }
      let set = try ElementSet(array, of: subject.type, order)
      let function = ScalarFunction("any", [subject.type.id], returns: .bool, .stable, strict: false) {
        (a, c) throws(SQLError) in
        try set.contains(a[0], &c).map { Value($0 != isAll) } ?? .sqlNull
      }
      return TypedExpression(.call(function, [subject]), .bool, at: part.position)
    }
  }

  private static func membership(_ test: TypedExpression) -> (
    subject: TypedExpression, array: TypedExpression, isNegated: Bool
  )? {
    switch test.node {
    case .quantified(let subject, let array, let comparison, let isAll):
      guard let element = array.type.element, KeyConditions.isCompatible(element, with: subject.type.id),
        comparison.comparison(subject.type.id, element) == (isAll ? .notEqual : .equal)
      else { return nil }
      return (subject, array, isAll)
    case .inList(let subject, let list, let comparison, let isNegated) where listLengths ~= list.count:
      // Constants are a set already.
      guard list.contains(where: { $0.constantValue == nil }), !subject.type.isArray,
        list.allSatisfy({ $0.type.id == subject.type.id }),
        comparison.comparison(subject.type.id, subject.type.id) == .equal, let type = SQLType.array(of: subject.type.id)
      else { return nil }
      return (subject, TypedExpression(.array(list), type), isNegated)
    default: return nil
    }
  }

  /// Whether it is made of nothing but constants, parameters, and subqueries that run once.
  private static func isSteady(_ array: TypedExpression, _ state: ExecutionState) -> Bool {
    !array.contains { part in
      switch part.node {
      case .constant, .parameter, .array: false
      case .subplan(let id, _, _):
        !state.plan.subqueries[id].isConstant || !state.plan.subqueries[id].recursions.isEmpty
      case .call(let function, _), .cast(_, .function(let function)): function.volatility == .volatile
      case .cast: false
      default: true
      }
    }
  }

  /// Nil where that is not known.
  private func contains(_ value: Value, _ context: inout EvaluationContext) throws(SQLError) -> Bool? {
    let state = try ExecutionState.of(context)
    if unsafe generation != state.generation || readsSettings && settings != state.services.settingsGeneration {
      (generation, questions) = (unsafe state.generation, 0)
    }
    if questions < Self.plainQuestions {
      questions += 1
      return try search(try compute(state, &context), for: value)
    }
    if questions == Self.plainQuestions {
      try fill(state, &context)
      questions += 1
    }
    guard let elements else { return nil }
    if elements.store.count == 0, !hasNull { return false }
    if value.isNull { return nil }
    probe[0] = value
    return elements.find(probe) != nil ? true : hasNull ? nil : false
  }

  private func compute(_ state: ExecutionState, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    defer { settings = state.services.settingsGeneration }
    return try array.value(state.frame, &context)
  }

  private func search(_ array: Value, for value: Value) throws(SQLError) -> Bool? {
    guard !array.isNull else { return nil }
    let view = try ArrayView(array.bytes)
    if value.isNull { return view.count == 0 ? false : nil }
    var isKnown = true
    for index in 0..<view.count {
      let element = try view.value(index)
      if element.isNull { isKnown = false } else if order.equal(element, value) { return true }
    }
    return isKnown ? false : nil
  }

  private func fill(_ state: ExecutionState, _ context: inout EvaluationContext) throws(SQLError) {
    let value = try compute(state, &context)
    hasNull = false
    if value.isNull {
      elements = nil
    } else {
      // As large as the array, which is in memory already.
      let set = elements ?? RowSet([type], limitBytes: .max)
      set.removeAll()
      let view = try ArrayView(value.bytes)
      for index in 0..<view.count {
        try context.stop.check()
        probe[0] = try view.value(index)
        if probe[0].isNull { hasNull = true } else { _ = set.insert(probe) }
      }
      elements = set
    }
  }
}
