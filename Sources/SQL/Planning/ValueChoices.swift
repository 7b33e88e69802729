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
    /// The most rows that each OFFSET passes over: 0, 16, 64, 256 and so on.
    fileprivate let skipped: [Int64]
  }
  private static let mostExpressions = 24
  private static let mostSizeBytes = 128

  /// All that planning looks at. Of each it counts whether it is null.
  private var parameters: [(number: Int, type: SQLType)] = []
  private var expressions: [TypedExpression] = []
  private var patterns: [Pattern] = []
  private var offsets: [TypedExpression] = []
  private var hasTooMany: Bool {
    max(expressions.count + patterns.count + offsets.count, parameters.count / 4) > Self.mostExpressions
  }

  // MARK: Finding them

  /// Looks at an expression into which values are put.
  mutating func note(_ expression: TypedExpression) {
    noteParameters(expression)
    note(expression, isWhole: true)
  }

  /// Pages follow one another, and seldom repeat: of an OFFSET only the size counts.
  mutating func note(offset: TypedExpression) {
    guard offset.isOfParameters else { return note(offset) }
    noteParameters(offset)
    if !hasTooMany, !offsets.has(offset) { offsets.append(offset) }
  }

  private mutating func noteParameters(_ part: TypedExpression) {
    guard !hasTooMany else { return }
    guard case .parameter(let number) = part.node else { return part.forEachChild { noteParameters($0) } }
    if part.takesValue, !parameters.contains(where: { $0.number == number }) { parameters.append((number, part.type)) }
  }

  /// - Parameter isWhole: whether it is no operand, so that its value counts even if that is no Boolean.
  private mutating func note(_ part: TypedExpression, isWhole: Bool) {
    guard !hasTooMany, part.hasParameter else { return }
    if isWhole || part.type.id == .bool, part.isOfParameters {
      if part.nullTest == nil { add(part) }
      return
    }
    if let pattern = Pattern(part), !patterns.contains(where: pattern.isSame) { patterns.append(pattern) }
    if case .cases(let operand?, _, _) = part.node { note(operand, isWhole: true) }
    part.forEachChild { note($0, isWhole: false) }
  }

  private mutating func add(_ expression: TypedExpression) {
    if !hasTooMany, !expressions.has(expression) { expressions.append(expression) }
  }

  /// Adds what may decide whether an index can serve a plan's scans: what is compared with the columns of partial indexes'
  /// predicates, and what may make an expression that of an index (`doc ->> $1`).
  mutating func noteIndexes(of plan: PlannedStatement, _ binder: Binder) {
    var indexed: [ObjectID: IndexedParts] = [:]
    for scan in plan.scans {
      let parts = indexed[scan.scan.table.id] ?? IndexedParts(of: scan.scan.table, binder)
      indexed[scan.scan.table.id] = parts
      func isOfPredicate(_ part: TypedExpression) -> Bool {
        part.withoutRelabel.columnSlot.map { parts.places.contains($0 - scan.scan.base) } == true
      }
      func note(_ part: TypedExpression) {
        guard part.hasParameter else { return }
        if part.hasChild(where: isOfPredicate) || parts.mayHave(part) {
          part.forEachChild { if $0.hasParameter, $0.isOfParameters { add($0.withoutRelabel) } }
        }
        part.forEachChild(note)
      }
      scan.conditions.forEach(note)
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
    var skipped: [Int64] = []
    for offset in offsets {
      switch value(offset) {
      case .null?, .int(0)?: skipped.append(0)
      case .int(let count)? where 1...1 << 40 ~= count:
        var most: Int64 = 16
        while most < count { most *= 4 }
        skipped.append(most)
      default: return nil
      }
    }
    let nulls = parameters.map { given.isNull($0.number) }
    return Kind(nulls: nulls, values: values, beginnings: beginnings, skipped: skipped)
  }

  /// The most rows that an OFFSET passes over in the executions of a kind.
  func mostSkipped(by offset: TypedExpression, in kind: Kind) -> Int64? {
    offsets.firstIndex(where: offset.isSame).map { kind.skipped[$0] }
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

/// Where the indexes of a table have constants.
private struct IndexedParts {
  /// The columns that predicates compare.
  private(set) var places: Set<Int> = []
  /// The calls that keys are made of.
  private var functions: Set<String> = []

  init(of table: TableDescriptor, _ binder: Binder) {
    for index in table.secondaryIndexes {
      let predicate = index.predicate.flatMap { try? binder.rowCondition($0.tree, table, .indexPredicate) }
      for part in predicate?.conjuncts ?? [] where !part.isNullTestOfColumn { places.formUnion(part.columnsUsed) }
      for stored in index.keys.compactMap(\.expression) {
        if let key = try? binder.rowValue(stored.tree, table, .indexExpression) { noteFunctions(key) }
      }
    }
  }

  private mutating func noteFunctions(_ part: TypedExpression) {
    if case .call(let function, _) = part.node, part.type.id != .bool { functions.insert(function.name) }
    part.forEachChild { noteFunctions($0) }
  }

  func mayHave(_ part: TypedExpression) -> Bool {
    guard case .call(let function, _) = part.node else { return false }
    return functions.contains(function.name) && part.contains(\.isColumn)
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
