internal import Values

// What is done to predicates before it is decided where they are tested.
//
// 1. What does not depend on rows is computed: `day < date '1994-01-01' + interval '1 year'` compares with a constant.
// 2. Dates and timestamps are compared as what the column is. The comparison of different types converts both sides for every
//    row, and no index has its order.
// 3. Rows are equal where their columns are.
// 4. What stands in every arm of an OR is a part of its own.

extension Planner {
  /// The parts of a condition, all of which must hold.
  func parts(of condition: TypedExpression) -> [TypedExpression] {
    condition.conjuncts.flatMap { part -> [TypedExpression] in
      // Lists may be as long as memory, and are constants already.
      if case .inList(_, let list, _, _) = part.node, list.count > 100 { return [part] }
      return folded(part).rewritten { withPlainDates(byColumns($0)) }.conjuncts.flatMap(\.withCommonParts)
    }
  }

  /// An expression that is computed for each of so many rows. For a few, folding takes longer than it saves.
  func folded(_ expression: TypedExpression, for rows: Double) -> TypedExpression {
    rows > 16 ? folded(expression) : expression
  }

  func folded(_ expression: TypedExpression) -> TypedExpression {
    let isWorthwhile = expression.contains { part in
      switch part.node {
      case .call, .cast: !part.children.isEmpty && part.children.allSatisfy { $0.constantValue != nil }
      default: false
      }
    }
    guard isWorthwhile else { return expression }
    var context = EvaluationContext(arena: Arena(initialBytes: 256), format: binder.resolver.format)
    return expression.folded(&context)
  }

  /// `(a, b) = (x, y)` as `a = x AND b = y`, which indexes and hash tables can use.
  private func byColumns(_ expression: TypedExpression) -> TypedExpression {
    guard case .rowCompare(.equal, let left, let right) = expression.node else { return expression }
    var parts: [TypedExpression] = []
    for (a, b) in zip(left, right) {
      guard let part = try? binder.resolver.operatorCall("=", a, b, at: expression.position),
        part.comparison?.0 == .equal
      else { return expression }
      parts.append(part)
    }
    return TypedExpression.conjunction(parts) ?? expression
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
      guard let known, abs(known) < Planner.farDay else { return nil }
      converted = .constant(.int(known * Calendar.microsecondsPerDay), .timestamp, at: value.position)
    case (.timestamptz, .date), (.timestamptz, .timestamp):
      // The session's zone decides when the statement runs. A parameter may lie beyond what has a timestamp.
      guard !value.callsVolatile, !value.hasParameter,
        known.map({ abs($0) < (value.type.id == .date ? Planner.farDay : .max / 2) }) ?? true
      else { return nil }
      converted = try? binder.resolver.coerce(value, to: .timestamptz, .explicit)
    default: return nil
    }
    guard let converted else { return nil }
    return try? binder.resolver.operatorCall(comparison.symbol, column, converted, at: value.position)
  }
  /// Some hundred thousand years: every day before it has a timestamp.
  private static let farDay: Int64 = 1_700_000
}

extension TypeID {
  fileprivate var isDay: Bool { self == .date || self == .timestamp || self == .timestamptz }
}
