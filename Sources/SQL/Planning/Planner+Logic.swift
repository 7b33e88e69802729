internal import Values

// Conditions as programs write them, in the form that indexes are found for. Each rewriting keeps true, false and null.

extension Planner {
  /// One node, whose operands are simple already.
  func simplified(_ expression: TypedExpression) -> TypedExpression {
    switch expression.node {
    case .not(let inner): return negated(inner) ?? expression
    case .rowCompare(.equal, let left, let right): return byColumns(left, right, at: expression.position) ?? expression
    case .cases(nil, let branches, let otherwise):
      let open = branches.drop { $0.condition.isNeverTrue }
      guard let first = open.first else { return otherwise ?? .constant(.null, expression.type) }
      return first.condition.constantValue == .bool(true) ? first.result : expression
    case .cases(let operand?, var branches, let otherwise) where operand.constantValue != nil:
      for place in branches.indices {
        // A CASE within has an operand of its own.
        let condition = branches[place].condition
        if condition.contains({ if case .cases = $0.node { true } else { false } }) { return expression }
        branches[place].condition = folded(
          condition.rewritten { if case .caseOperand = $0.node { operand } else { $0 } })
      }
      return simplified(TypedExpression(.cases(operand: nil, branches, otherwise: otherwise), expression.type))
    case .coalesce(let parts):
      let open = parts.drop { $0.constantValue == .null }
      guard let first = open.first, open.count == 1 || first.constantValue != nil else { return expression }
      return first
    case .call(let function, let operands):
      if function.isStrict, function.volatility != .volatile, operands.contains(where: { $0.constantValue == .null }),
        !expression.callsVolatile
      {
        return .constant(.null, expression.type, at: expression.position)
      }
      guard let (comparison, left, right) = expression.comparison, comparison == .equal || comparison == .notEqual
      else { return expression }
      for (subject, other) in [(left, right), (right, left)] {
        guard case .bool(let value)? = other.constantValue else { continue }
        return value == (comparison == .equal) ? subject : opposite(subject)
      }
      return expression
    default: return expression
    }
  }

  /// The same where only true counts, and null is as false.
  func asCondition(_ expression: TypedExpression) -> [TypedExpression] {
    switch expression.node {
    case .and(let parts): return parts.flatMap(asCondition)
    case .isTruth(let inner, .isTrue, false): return asCondition(inner)
    case .isTruth(let inner, .isFalse, false): return asCondition(opposite(inner))
    case .inList(let subject, let list, let equality, false) where list.count == 1 && list[0].withoutRelabel.isColumn:
      return [TypedExpression(.call(equality, [subject, list[0]]), .bool, at: expression.position)]
    // What object mappers write for an empty list.
    case .inList(_, let list, let function, let negated) where function.isStrict && !expression.callsVolatile:
      let nulls = list.count { $0.constantValue == .null }
      return [nulls > 0 && (negated || nulls == list.count) ? .bool(false) : expression]
    case .or(let arms):
      let open = arms.map(asCondition).filter { !$0.contains(where: \.isNeverTrue) }
      guard open.count > 1 else { return open.first ?? [.bool(false)] }
      let left = open.compactMap(TypedExpression.conjunction)
      return [TypedExpression(list(of: left) ?? .or(left), .bool, at: expression.position)]
    default: return body(of: expression).map { asCondition(plain($0)) } ?? [expression]
    }
  }

  /// `x = 1 OR x = 2 OR …` of many arms as `x IN (1, 2, …)`, which computes x once and is hashed.
  private func list(of arms: [TypedExpression]) -> TypedExpression.Node? {
    guard arms.count > Self.mostArmsTested, let (comparison, subject, first) = arms[0].comparison, comparison == .equal,
      case .call(let equality, _) = arms[0].node, subject.contains(\.isColumn), !subject.callsVolatile,
      !subject.type.id.isRecord, ValueOrder(subject.type.id) != nil,
      KeyConditions.isCompatible(first.type.id, with: subject.type.id)
    else { return nil }
    var values: [TypedExpression] = []
    for arm in arms {
      guard case .call(let function, let sides) = arm.node, function === equality, sides[0].isSame(as: subject),
        sides[1].type.id == first.type.id
      else { return nil }
      // What might fail must not be computed for a row that an earlier arm takes.
      switch sides[1].withoutRelabel.node {
      case .constant, .parameter: values.append(sides[1])
      default: return nil
      }
    }
    return .inList(subject, values, comparison: equality, negated: false)
  }

  private func opposite(_ expression: TypedExpression) -> TypedExpression {
    negated(expression) ?? TypedExpression(.not(expression), .bool, at: expression.position)
  }

  /// NOT of the expression without that word in front; nil if there is no such form.
  private func negated(_ expression: TypedExpression) -> TypedExpression? {
    var copy = expression
    switch expression.node {
    case .not(let inner): return inner
    case .and(let parts): copy.node = .or(parts.map(opposite))
    case .or(let parts): copy.node = .and(parts.map(opposite))
    // A row may be neither null nor not null.
    case .isNull(let subject, let negated) where subject.type.id != .record && !subject.type.id.isComposite:
      copy.node = .isNull(subject, negated: !negated)
    case .isTruth(let subject, let test, let negated): copy.node = .isTruth(subject, test, negated: !negated)
    case .inList(let subject, let list, let function, let negated):
      copy.node = .inList(subject, list, comparison: function, negated: !negated)
    default:
      guard let (comparison, left, right) = expression.comparison else { return nil }
      return compared(left, comparison.negated, right, at: expression.position)
    }
    return copy
  }

  /// `(a, b) = (x, y)` as `a = x AND b = y`, which hash tables can use, too.
  private func byColumns(_ left: [TypedExpression], _ right: [TypedExpression], at position: Int?) -> TypedExpression? {
    let parts = zip(left, right).compactMap { compared($0, .equal, $1, at: position) }
    return parts.count == left.count ? TypedExpression.conjunction(parts) : nil
  }

  /// Nil where the sign finds something else than the order of the type.
  func compared(
    _ left: TypedExpression, _ comparison: Intrinsic.Comparison, _ right: TypedExpression, at position: Int?
  ) -> TypedExpression? {
    let call = try? binder.resolver.builtInCall(comparison.symbol, left, right, at: position)
    return call?.comparison?.0 == comparison ? call : nil
  }
}
