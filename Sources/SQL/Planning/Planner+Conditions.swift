internal import Values

// What is done to predicates before it is decided where they are tested.
//
// 1. What does not depend on rows is computed: `day < date '1994-01-01' + interval '1 year'` compares with a constant.
// 2. Dates and timestamps are compared as what the column is. The comparison of different types converts both sides for every
//    row, and no index has its order.
// 3. NOT goes inward, and what constants decide is decided (Planner+Logic.swift).
// 4. What stands in every arm of an OR is a part of its own.

extension Planner {
  /// The parts of a condition, all of which must hold.
  func parts(of condition: TypedExpression) -> [TypedExpression] {
    condition.conjuncts.flatMap { part -> [TypedExpression] in
      // Lists may be as long as memory, and are constants already.
      if case .inList(_, let list, _, _) = part.node, list.count > 100 { return [part] }
      let part = withValues(part)
      // What most statements have.
      if let (_, left, right) = part.comparison, left.isColumn, left.type.id != .bool,
        right.isColumn || right.constantValue.map({ !$0.isNull }) == true
      {
        return [part]
      }
      return asCondition(plain(part)).flatMap(\.withCommonParts)
    }
  }

  /// An expression as it stands in the parts of conditions.
  func plain(_ expression: TypedExpression) -> TypedExpression {
    folded(folded(expression).rewritten { withPlainDates(simplified(inlining($0) ?? $0)) })
  }

  /// With constants for what is known of its parameters.
  func withValues(_ expression: TypedExpression) -> TypedExpression {
    guard expression.hasParameter else { return expression }
    dependsOnValues = true
    if let (choices, kind) = kind { return choices.decided(expression, as: kind) }
    guard let values else { return expression }
    choices?.note(expression)
    return expression.with(values)
  }

  /// An OFFSET as it is run, the rows that it is expected to pass over, and the most that it may, where those are known. In a plan
  /// for a kind of values it keeps its parameters.
  func withValues(offset: TypedExpression) -> (value: TypedExpression, expected: Int64?, most: Int64?) {
    func number(_ expression: TypedExpression) -> Int64? {
      if case .int(let count)? = expression.constantValue { count } else { expression.constantValue.map { _ in 0 } }
    }
    if let (choices, kind) = kind, let most = choices.mostSkipped(by: offset, in: kind) {
      dependsOnValues = true
      return (offset, number(folded(foreseen(offset))), most)
    }
    var known = offset
    if offset.hasParameter, let values {
      dependsOnValues = true
      choices?.note(offset: offset)
      known = offset.with(values)
    }
    let value = folded(withValues(known))
    return (value, number(value), number(value))
  }

  /// An expression that is computed for each of so many rows. For a few, folding takes longer than it saves.
  func folded(_ expression: TypedExpression, for rows: Double) -> TypedExpression {
    rows > 16 ? folded(expression) : expression
  }

  func folded(_ expression: TypedExpression) -> TypedExpression {
    let isWorthwhile = expression.contains { part in
      switch part.node {
      case .call, .cast, .array, .isNull, .not, .isTruth, .inList, .coalesce, .nullif, .quantified, .extreme,
        .subscripts, .collate:
        !part.children.isEmpty && part.children.allSatisfy { $0.constantValue != nil }
      case .and(let parts), .or(let parts): parts.contains { $0.constantValue != nil }
      default: false
      }
    }
    guard isWorthwhile else { return expression }
    var context = EvaluationContext(arena: Arena(initialBytes: 256), format: binder.resolver.format)
    return expression.folded(&context)
  }

  // MARK: Dates

  private func withPlainDates(_ expression: TypedExpression) -> TypedExpression {
    guard case .call(let function, let operands) = expression.node, operands.count == 2,
      let comparison = function.symbol.flatMap(Intrinsic.Comparison.init(symbol:)),
      operands[0].type.id != operands[1].type.id, operands.allSatisfy({ $0.type.id.isDay })
    else { return expression }
    for (op, column, value) in [
      (comparison, operands[0], operands[1]), (comparison.flipped, operands[1], operands[0]),
    ] where column.columnSlot != nil {
      if let plain = compared(column, op, with: value) { return plain }
    }
    return expression
  }

  /// The comparison as one of two values of the column's type; nil where it must stay as it is.
  private func compared(
    _ column: TypedExpression, _ comparison: Intrinsic.Comparison, with value: TypedExpression
  ) -> TypedExpression? {
    guard slots(value).isEmpty, !value.hasSubplan else { return nil }
    let known: Int64? = if case .int(let number)? = value.constantValue { number } else { nil }
    var comparison = comparison
    var converted: TypedExpression?
    switch (column.type.id, value.type.id) {
    case (.date, .timestamp):
      guard let known, Calendar.minimumTimestamp < known, known < Calendar.endTimestamp else { return nil }
      let (day, time) = Calendar.split(known)
      if time != 0 {
        // A day is before an hour of it, and after no other hour of it.
        switch comparison {
        case .less, .lessOrEqual: comparison = .lessOrEqual
        case .greater, .greaterOrEqual: comparison = .greater
        default: return nil
        }
      }
      converted = .constant(.int(Int64(day)), .date, at: value.position)
    case (.timestamp, .date):
      guard let known, Planner.nearDays.contains(known) else { return nil }
      converted = .constant(.int(known * Calendar.microsecondsPerDay), .timestamp, at: value.position)
    case (.timestamptz, .date), (.timestamptz, .timestamp):
      // The session's zone decides when the statement runs. A parameter may lie beyond what has a timestamp.
      guard !value.callsVolatile, !value.hasParameter,
        known.map({ Planner.nearDays.contains(value.type.id == .date ? $0 : $0 / Calendar.microsecondsPerDay) }) ?? true
      else { return nil }
      converted = try? binder.resolver.coerce(value, to: .timestamptz, .explicit)
    default: return nil
    }
    guard let converted else { return nil }
    return try? binder.resolver.builtInCall(comparison.symbol, column, converted, at: value.position)
  }
  /// Some thousand years to both sides: each of these days has a timestamp, in every zone.
  private static let nearDays: ClosedRange<Int64> = -1_700_000...1_700_000
}
