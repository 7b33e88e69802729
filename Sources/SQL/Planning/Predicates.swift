internal import Values

// What the planner sees in predicates.

extension TypedExpression {
  /// The parts of a conjunction.
  var conjuncts: [TypedExpression] {
    if case .and(let parts) = node { return parts.flatMap(\.conjuncts) }
    return [self]
  }

  /// The parts of a conjunction; what stands in every arm of an OR is a part of its own: `(a AND b) OR (a AND c)` gives `a`
  /// and `b OR c`.
  var withCommonParts: [TypedExpression] {
    guard case .or(let arms) = node, arms.count > 1, !callsVolatile, !hasSubplan else { return [self] }
    let parts = arms.map(\.conjuncts)
    let common = parts[0].filter { part in parts.allSatisfy { $0.contains { $0.isSame(as: part) } } }
    guard !common.isEmpty else { return [self] }
    let rest = parts.map { arm in arm.filter { part in !common.contains { $0.isSame(as: part) } } }
    // An arm that says nothing else makes the OR true wherever the common parts are.
    if rest.contains(where: \.isEmpty) { return common }
    return common + [TypedExpression(.or(rest.map { TypedExpression.conjunction($0)! }), .bool, at: position)]
  }

  /// Whether a subquery is in it.
  var hasSubplan: Bool { contains { if case .subplan = $0.node { true } else { false } } }

  /// Whether it is a subquery, or NOT of one.
  var isSubquery: Bool {
    switch node {
    case .subplan: true
    case .not(let inner): inner.isSubquery
    default: false
    }
  }

  /// Whether a user's function is in it that is not compiled in its place.
  var callsUsersFunction: Bool { callsRoutines { _ in true } }

  /// The same of those whose volatility counts.
  func callsRoutines(_ counts: (Volatility) -> Bool) -> Bool { callsRoutine { counts($0.volatility) } }

  func callsRoutine(where counts: (ScalarFunction) -> Bool) -> Bool {
    contains { part in
      switch part.node {
      case .call(let function, _), .cast(_, .function(let function)), .inList(_, _, let function, _),
        .quantified(_, _, let function, _), .nullif(_, _, let function):
        function.inlined?.callsRoutine(where: counts) ?? (function.routine != 0 && counts(function))
      default: false
      }
    }
  }

  var isNeverTrue: Bool { constantValue == .bool(false) || constantValue == .null }

  var isBareParameter: Bool { if case .parameter = node { true } else { false } }
  var hasParameter: Bool { contains(\.isBareParameter) }

  static func conjunction(_ parts: [TypedExpression]) -> TypedExpression? {
    parts.count <= 1 ? parts.first : TypedExpression(.and(parts), .bool)
  }

  /// `left op right` as a comparison.
  var comparison: (Intrinsic.Comparison, TypedExpression, TypedExpression)? {
    guard case .call(let function, let operands) = node, operands.count == 2,
      let comparison = function.comparison(operands[0].type.id, operands[1].type.id)
    else { return nil }
    return (comparison, operands[0], operands[1])
  }

  /// The same, or one of a date, a timestamp and an instant with another of them: their numbers do not compare as they do.
  var anyComparison: (Intrinsic.Comparison, TypedExpression, TypedExpression)? {
    if let comparison { return comparison }
    guard case .call(let function, let operands) = node, operands.count == 2, operands.allSatisfy(\.type.id.isDay)
    else { return nil }
    return function.symbol.flatMap(Intrinsic.Comparison.init(symbol:)).map { ($0, operands[0], operands[1]) }
  }

  /// The sides of an equality, as values that are hashed alike: a date or a timestamp becomes what it is compared with.
  var equated: (TypedExpression, TypedExpression)? {
    guard let (comparison, a, b) = anyComparison, comparison == .equal else { return nil }
    guard a.type.id.isDay, a.type.id != b.type.id else { return (a, b) }
    let type: TypeID = a.type.id == .timestamptz || b.type.id == .timestamptz ? .timestamptz : .timestamp
    func converted(_ side: TypedExpression) -> TypedExpression {
      side.type.id == type
        ? side : TypedExpression(.call(ConvertedBounds.equal(side.type.id, as: type), [side]), SQLType(type))
    }
    return (converted(a), converted(b))
  }
}

extension ScalarFunction {
  /// The comparison that the function is, where it is by the order of the operands' type, which is also that of indexes and
  /// hash tables.
  func comparison(_ left: TypeID, _ right: TypeID) -> Intrinsic.Comparison? {
    if case .compare(let comparison, _)? = intrinsic { return comparison }
    // char(n), citext, intervals, arrays and ranges have no instruction of their own. Rows may hold nulls.
    guard KeyConditions.isCompatible(left, with: right), left != .record, ValueOrder(left) != nil else { return nil }
    return symbol.flatMap(Intrinsic.Comparison.init(symbol:))
  }

  /// What it is of the order of a subquery's column, if ANY or ALL compares with that by it.
  func comparison(with column: TypeID) -> Intrinsic.Comparison? {
    // A date equals a timestamp, and is another number.
    guard intrinsic != nil || arguments.first == arguments.last, ValueOrder(column) != nil else { return nil }
    return comparison(column, column)
  }
}

extension Intrinsic.Comparison {
  var symbol: String {
    switch self {
    case .equal: "="
    case .notEqual: "<>"
    case .less: "<"
    case .lessOrEqual: "<="
    case .greater: ">"
    case .greaterOrEqual: ">="
    }
  }

  init?(symbol: String) {
    switch symbol {
    case "=": self = .equal
    case "<>": self = .notEqual
    case "<": self = .less
    case "<=": self = .lessOrEqual
    case ">": self = .greater
    case ">=": self = .greaterOrEqual
    default: return nil
    }
  }

  var negated: Self {
    switch self {
    case .equal: .notEqual
    case .notEqual: .equal
    case .less: .greaterOrEqual
    case .lessOrEqual: .greater
    case .greater: .lessOrEqual
    case .greaterOrEqual: .less
    }
  }

  /// Whether it bounds its left side from below, or from above; nil if neither.
  var isLowerBound: Bool? {
    switch self {
    case .greater, .greaterOrEqual: true
    case .less, .lessOrEqual: false
    default: nil
    }
  }

  /// The comparison with its operands exchanged.
  var flipped: Self {
    switch self {
    case .less: .greater
    case .lessOrEqual: .greaterOrEqual
    case .greater: .less
    case .greaterOrEqual: .lessOrEqual
    default: self
    }
  }
}

extension TypedExpression {
  /// Whether the predicate is not true when all of `slots` are null.
  func rejectsNulls(_ slots: SlotSet) -> Bool {
    func isNullThen(_ expression: TypedExpression) -> Bool {
      switch expression.node {
      case .column(let slot): return slots.contains(slot)
      case .call(let function, let arguments): return function.isStrict && arguments.contains(where: isNullThen)
      case .cast(_, .function(let function)) where !function.isStrict: return false
      case .cast(let inner, _), .collate(let inner, _): return isNullThen(inner)
      case .row(let fields, let form): return form.isMissable && fields.allSatisfy(isNullThen)
      default: return false
      }
    }
    switch node {
    case .and(let parts): return parts.contains { $0.rejectsNulls(slots) }
    case .or(let parts): return parts.allSatisfy { $0.rejectsNulls(slots) }
    case .isNull(let inner, true): return isNullThen(inner)
    // `= ALL` of an array without elements is true of everything.
    case .inList(let subject, _, let function, _), .quantified(let subject, _, let function, false):
      return function.isStrict && isNullThen(subject)
    default: return isNullThen(self)
    }
  }
}

extension JoinKind {
  /// The kind of an outer join of whose rows `conditions` drop those that one side, or each, has alone.
  func narrowed(by conditions: [TypedExpression], _ left: LogicalPlan, _ right: LogicalPlan) -> JoinKind {
    guard self == .left || self == .right || self == .full else { return self }
    let (leftSlots, rightSlots) = (left.slots, right.slots)
    let keepsLeft = self != .right && !conditions.contains { $0.rejectsNulls(rightSlots) }
    let keepsRight = self != .left && !conditions.contains { $0.rejectsNulls(leftSlots) }
    return keepsLeft ? (keepsRight ? .full : .left) : (keepsRight ? .right : .inner)
  }
}
