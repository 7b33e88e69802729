internal import Syntax
internal import Values

/// Computes, for estimates alone, what a statement will compute when it runs. It reads no table and changes nothing: a function
/// that needs more of the session than its names and settings fails here, and then is estimated by formulas.
final class Forecast: EvaluationHost {
  private let format: TextFormat
  private let user: String
  private let database: String
  private let settings: (String) -> String?
  private lazy var arena = Arena(initialBytes: 256)
  lazy var random = RandomState(seed: 0x5eed)
  private(set) lazy var outlines = DocumentOutlines { _ in nil }

  init(format: TextFormat, user: String, database: String, settings: @escaping (String) -> String?) {
    (self.format, self.user, self.database, self.settings) = (format, user, database, settings)
  }

  /// It must not outlive the forecast.
  func makeContext(_ arena: Arena) -> EvaluationContext {
    var context = EvaluationContext(arena: arena, format: format, host: self)
    context.format.now = EvaluationContext.clock()
    context.statementTime = context.format.now
    (context.user, context.database) = (user, database)
    return context
  }

  /// Of an expression without columns; nil where it fails.
  func value(_ expression: TypedExpression) -> Datum? { (try? CompiledExpression(expression)).flatMap(value) }

  func value(_ expression: CompiledExpression) -> Datum? {
    arena.reset()
    var context = makeContext(arena)
    let none = ValueBuffer(1)
    return withExtendedLifetime(none) { (try? expression.value(none.frame, &context)).map { Datum($0) } }
  }

  /// With constants for what is computed of constants.
  func folded(_ expression: TypedExpression) -> TypedExpression {
    var context = makeContext(arena)
    return expression.folded(&context)
  }

  /// An expression over the places of a table's columns, for each of some stored rows: nil where it fails, or lacks a column.
  func map<T>(
    _ expression: TypedExpression, over rows: some Sequence<[UInt8]>, of table: TableDescriptor, _ take: (Value) -> T
  ) -> [T?] {
    let program = try? CompiledExpression(expression)
    let decoder = RowDecoder(table.layout, columns: expression.columnsUsed.sorted())
    let values = ValueBuffer(table.columns.count)
    var context = makeContext(arena)
    return rows.map { row in
      arena.reset()
      return Bytes.with(row) { bytes in
        guard unsafe (try? decoder.decodeUncut(bytes, into: values.base)) == true else { return nil }
        return (try? program?.value(values.frame, &context)).map(take)
      }
    }
  }

  private static let refusal = SQLError(.featureNotSupported, "this function cannot be called for an estimate")

  func subplan(_: Int, _: Arguments, _: inout EvaluationContext) throws(SQLError) -> Value { throw Self.refusal }
  func setting(_ name: String) -> String? { settings(name) }
  func set(_: String, to _: String) throws(SQLError) { throw Self.refusal }
  func notice(_: String) {}
  func forgetFigures(role _: UInt32, statement _: Int64) throws(SQLError) { throw Self.refusal }
  func checkInterrupt() throws(SQLError) {}
}

/// A call that is the same for all rows of a sample. The statement computes it once, and only if a row gets to it (`SteadyValue`):
/// so must its estimate.
final class ForecastValue: @unchecked Sendable {
  // Unchecked: it belongs to one planner, which one thread runs.
  private let expression: CompiledExpression
  private let arena = Arena(initialBytes: 64)
  private var result: Result<Value, SQLError>?

  private init(_ expression: CompiledExpression) { self.expression = expression }

  /// The expression with its largest such calls kept.
  static func keeping(in part: TypedExpression) -> TypedExpression {
    guard SteadyValue.isKept(part), let compiled = try? CompiledExpression(part) else {
      return part.mapChildren(keeping)
    }
    let kept = ForecastValue(compiled)
    let function = ScalarFunction("steady", [], returns: part.type.id, .stable, strict: false) {
      (_, context) throws(SQLError) in try kept.value(&context)
    }
    return TypedExpression(.call(function, []), part.type, at: part.position)
  }

  private func value(_ context: inout EvaluationContext) throws(SQLError) -> Value {
    if let result { return try result.get() }
    let none = ValueBuffer(1)
    defer { withExtendedLifetime(none) {} }
    let computed = Result { () throws(SQLError) in try expression.value(none.frame, &context).copied(into: arena) }
    result = computed
    return try computed.get()
  }
}

extension Planner {
  /// A condition for estimates alone: with constants for what is known of the executions that the plan is for.
  func foreseen(_ condition: TypedExpression) -> TypedExpression {
    guard !assumed.isEmpty || condition.contains({ if case .subplan = $0.node { true } else { $0.isSettingStep } })
    else { return condition }
    func known(_ part: TypedExpression) -> TypedExpression {
      if let value = assumed.first(where: { $0.expression.isSame(as: part) })?.value {
        return .constant(value, part.type)
      }
      if let value = soleValue(of: part) { return known(value) }
      if values != nil, part.isOfSettings, let value = forecast.value(part) {
        return .constant(value, part.type)
      }
      return part.mapChildren(known)
    }
    let result = known(condition)
    if result.readsSettings { dependsOnValues = true }
    return result
  }

  /// What `(SELECT me())` gives. Policies are written so for PostgreSQL, which else calls the function for each row.
  func soleValue(of expression: TypedExpression) -> TypedExpression? {
    guard case .subplan(let id, _, _) = expression.node, case let subquery = binder.subqueries[id],
      case .scalar = subquery.kind, case .oneRow = subquery.query.plan, subquery.outer.isEmpty,
      let value = subquery.query.columns.first?.expression, !value.hasSubplan, !value.callsVolatile
    else { return nil }
    return plain(withValues(value))
  }
}

extension TypedExpression {
  /// Whether a `Forecast` may try this step, its operands aside.
  var isForeseeableStep: Bool {
    switch node {
    case .parameter, .slot, .subplan, .aggregate, .window: false
    // ltree's operators are in the catalog, and as cheap as those that are built in.
    case .call(let function, _) where function.symbol != nil && function.arguments.contains(.ltree): true
    case .call(let function, _), .cast(_, .function(let function)), .inList(_, _, let function, _),
      .quantified(_, _, let function, _):
      function.isBuiltIn
    default: true
    }
  }

  /// Whether only running tells its value, even where parameters and settings are known.
  var isUnforeseeable: Bool { contains { !$0.isForeseeableStep && !$0.isBareParameter } }

  /// Whether it asks for `current_setting`. A plan is kept while settings change, so to a plan they are what parameters are.
  var readsSettings: Bool { contains(\.isSettingStep) }

  /// Whether settings alone decide its value.
  var isOfSettings: Bool { readsSettings && !contains { $0.isColumn || !$0.isForeseeableStep } }

  /// Whether each execution of a kept plan may give it another value.
  var hasOpenValue: Bool { hasParameter || readsSettings }

  fileprivate var isSettingStep: Bool {
    guard case .call(let function, _) = node else { return false }
    return function.inlined?.readsSettings ?? (function.volatility == .stable && function.name == "current_setting")
  }
}

extension ScalarFunction {
  /// Whether it comes down to built-in functions that are not volatile.
  var isBuiltIn: Bool {
    guard let body = inlined else { return routine == 0 && volatility != .volatile }
    return !body.contains { part in
      switch part.node {
      case .call(let inner, _), .cast(_, .function(let inner)): !inner.isBuiltIn
      default: false
      }
    }
  }
}
