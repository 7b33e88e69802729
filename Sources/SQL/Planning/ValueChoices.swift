internal import Values

// What parameters decide of a plan's form: `$1 IS NULL OR id = $1`, `CASE WHEN $2 = 'made' THEN made END`, `LIMIT $3`, the state
// that a partial index has. A plan with constants in those places serves all executions that decide alike (Session/KindPlans.swift).
//
// 1. Such a plan counts on nothing that is not in its `Kind`. A choice that is overlooked stays a parameter, and costs only time.

/// The expressions of a statement's parameters whose values make a kind of execution.
struct ValueChoices {
  /// What one execution has made of them.
  struct Kind: Hashable {
    fileprivate let nulls: [Bool]
    fileprivate let values: [Datum]
    /// Whether each pattern tells what texts begin with.
    fileprivate let beginnings: [Bool]
  }
  private static let mostExpressions = 24
  private static let mostSizeBytes = 128

  /// All that planning looks at. Of each it counts whether it is null.
  private var parameters: [(number: Int, type: SQLType)] = []
  private var expressions: [TypedExpression] = []
  private var patterns: [Pattern] = []
  private var hasTooMany: Bool { max(expressions.count + patterns.count, parameters.count / 4) > Self.mostExpressions }

  // MARK: Finding them

  /// Looks at an expression into which values are put.
  mutating func note(_ expression: TypedExpression) { note(expression, decides: true) }

  /// - Parameter decides: whether its value counts, even if that is no Boolean. Nil within an expression that has been noted.
  private mutating func note(_ part: TypedExpression, decides: Bool?) {
    guard !hasTooMany, part.hasParameter else { return }
    if case .parameter(let number) = part.node, part.takesValue, !parameters.contains(where: { $0.number == number }) {
      parameters.append((number, part.type))
    }
    guard let decides else { return part.forEachChild { note($0, decides: nil) } }
    if decides || part.type.id == .bool, part.isOfParameters {
      if part.nullTest == nil { add(part) }
      return part.forEachChild { note($0, decides: nil) }
    }
    if let pattern = Pattern(part), !patterns.contains(where: pattern.isSame) { patterns.append(pattern) }
    if case .cases(let operand?, _, _) = part.node { note(operand, decides: true) }
    part.forEachChild { note($0, decides: false) }
  }

  private mutating func add(_ expression: TypedExpression) {
    if !hasTooMany, !expressions.has(expression) { expressions.append(expression) }
  }

  /// Adds what a plan for any values compares with the columns of partial indexes' predicates.
  mutating func notePartialIndexes(of plan: PlannedStatement, _ binder: Binder) {
    var deciding: [ObjectID: Set<Int>] = [:]
    for scan in plan.scans {
      let table = scan.scan.table
      let places = deciding[table.id] ?? Self.decidingPlaces(of: table, binder)
      deciding[table.id] = places
      func note(_ part: TypedExpression) {
        guard part.hasParameter else { return }
        if part.hasChild(where: { $0.withoutRelabel.columnSlot.map { places.contains($0 - scan.scan.base) } == true }) {
          part.forEachChild { if $0.hasParameter, $0.isOfParameters { add($0.withoutRelabel) } }
        }
        part.forEachChild(note)
      }
      if !places.isEmpty { scan.conditions.forEach(note) }
    }
  }

  private static func decidingPlaces(of table: TableDescriptor, _ binder: Binder) -> Set<Int> {
    table.secondaryIndexes.compactMap(\.predicate).reduce(into: []) { places, predicate in
      for part in (try? binder.rowCondition(predicate.tree, table, .indexPredicate))?.conjuncts ?? []
      where !part.isNullTestOfColumn {
        places.formUnion(part.columnsUsed)
      }
    }
  }

  // MARK: One execution

  /// Nil where a choice fails, or is no value to be kept and compared.
  func kind(of given: ParameterValues, _ forecast: @autoclosure () -> Forecast) -> Kind? {
    guard !hasTooMany else { return nil }
    func value(_ expression: TypedExpression) -> Datum? {
      let known = expression.with(given)
      return known.hasParameter ? nil : known.constantValue ?? forecast().value(known)
    }
    var values: [Datum] = []
    for expression in expressions {
      switch value(expression) {
      // Zero equals minus zero.
      case nil, .double?: return nil
      case .bytes(let bytes)? where bytes.count > Self.mostSizeBytes: return nil
      case let value?: values.append(value)
      }
    }
    let beginnings = patterns.map { pattern in
      if case .bytes(let bytes)? = value(pattern.text) { !pattern.test.bytes(bytes).isEmpty } else { false }
    }
    return Kind(nulls: parameters.map { given.isNull($0.number) }, values: values, beginnings: beginnings)
  }

  /// The parameters with their values, for estimates.
  func assumed(_ given: ParameterValues) -> [AssumedValue] {
    parameters.compactMap { number, type in
      let parameter = TypedExpression(.parameter(number), type)
      return parameter.with(given).constantValue.map { AssumedValue(expression: parameter, value: $0) }
    }
  }

  /// What is left of an expression in all executions of a kind.
  func decided(_ part: TypedExpression, as kind: Kind) -> TypedExpression {
    guard part.hasParameter else { return part }
    func isNull(_ expression: TypedExpression) -> Bool? {
      guard case .parameter(let number) = expression.withoutRelabel.node else { return nil }
      return parameters.firstIndex { $0.number == number }.map { kind.nulls[$0] }
    }
    if let place = expressions.firstIndex(where: part.isSame) {
      return .constant(kind.values[place], part.type, at: part.position)
    }
    if isNull(part) == true { return .constant(.null, part.type, at: part.position) }
    if let (subject, negated) = part.nullTest, let isNull = isNull(subject) { return .bool(isNull != negated) }
    var rest = part.mapChildren { decided($0, as: kind) }
    switch rest.node {
    case .coalesce(let parts):
      if let first = parts.first(where: { $0.constantValue != .null }), isNull(first) == false { return first }
    case .call(let function, let operands):
      guard let pattern = Pattern(part), let place = patterns.firstIndex(where: pattern.isSame), kind.beginnings[place],
        operands[1].hasParameter
      else { break }
      rest.node = .call(function, [operands[0], TypedExpression(.call(.patternWithBeginning, [operands[1]]), .text)])
    default: break
    }
    return rest
  }
}

/// What `name LIKE $1` and its kin compare with.
private struct Pattern {
  let function: ScalarFunction
  let test: TextBeginning
  let text: TypedExpression

  init?(_ call: TypedExpression) {
    guard case .call(let function, let operands) = call.node, let test = TextBeginning(function),
      operands[1].hasParameter, operands[1].isOfParameters
    else { return nil }
    (self.function, self.test, text) = (function, test, operands[1])
  }

  func isSame(as other: Pattern) -> Bool { function === other.function && text.isSame(as: other.text) }
}

extension ScalarFunction {
  /// Gives its argument, and tells the planner that an index in the order of texts has all together that match it.
  static let patternWithBeginning = ScalarFunction("pattern with beginning", [.text], returns: .text) { a, _ in a[0] }
}

extension TypedExpression {
  /// With constants for the parameters, but for long ones: trying those on samples takes too long.
  func with(_ values: ParameterValues) -> TypedExpression {
    rewritten { part in
      guard case .parameter(let number) = part.node, part.takesValue, let value = values[number] else { return part }
      if case .bytes(let bytes) = value, bytes.count > 8192 { return part }
      return .constant(value, part.type, at: part.position)
    }
  }

  /// Of a parameter: whether a constant can stand for it.
  fileprivate var takesValue: Bool { type.id != .unknown && type.id != .record }

  /// Whether parameters alone decide its value.
  fileprivate var isOfParameters: Bool {
    !contains { part in
      switch part.node {
      case .parameter: !part.takesValue
      case .column, .caseOperand: true
      default: !part.isForeseeableStep
      }
    } && volatility == .immutable && !callsUsersFunction
  }

  /// `$1 IS [NOT] NULL`; not of a row, whose fields count.
  fileprivate var nullTest: (subject: TypedExpression, negated: Bool)? {
    guard case .isNull(let subject, let negated) = node, subject.withoutRelabel.isBareParameter, subject.takesValue,
      !subject.type.id.isComposite
    else { return nil }
    return (subject, negated)
  }
}
