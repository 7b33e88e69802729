internal import Syntax
internal import Values

// Functions in SQL that are nothing but an expression: they are compiled where they are called, as if it stood there.
//
// The conditions are PostgreSQL's, because errors tell of a call only where there is one: `SELECT expression` without rights
// or settings of its own, no weaker than the function's promise; of a strict function, null wherever an argument is.

extension Binder {
  /// The function as its expression; nil where it is to be called.
  func inlining(
    _ function: ScalarFunction, _ arguments: [TypedExpression]
  ) -> (function: ScalarFunction, routineVolatility: Volatility)? {
    // What is stored is compared with what is written, by the function's name.
    guard function.routine != 0, !isStored, meanings == nil,
      let routine = catalog.routine(ObjectID(function.routine)), routine.isInlinable,
      routine.inputs.count == arguments.count, !inlinedRoutines.contains(routine.id), routine.mayBeCalled(with: rights),
      let parsed = try? SQLParser.parse(routine.body), parsed.count == 1, let value = parsed[0].statement.onlyValue,
      !value.needsStatement(resolver.registry)
    else { return nil }
    let inner = Binder(
      catalog: catalog, registry: resolver.registry, searchPath: searchPath, format: resolver.format,
      parameterTypes: routine.inputs.map(\.type.unmodified))
    inner.rights = rights
    inner.inlinedRoutines = inlinedRoutines.union([routine.id])
    inner.variables = VariableNames(ofArguments: routine)
    guard let body = try? inner.body(value, routine), body.volatility <= routine.volatility,
      !routine.isStrict || body.isNullWithAny(of: arguments.count)
    else { return nil }
    if inner.mayPass { mayPass = true }
    if inner.mayHaveTimes { mayHaveTimes = true }
    return (function.inlining(body), inner.routineVolatility)
  }

  private func body(_ value: Syntax.Expression, _ routine: RoutineDescriptor) throws(SQLError) -> TypedExpression {
    let bound = try bind(value, variables?.scope ?? Scope(parent: nil), .select)
    try checkRights()
    return try resolver.assigned(bound, to: routine.result.unmodified).withoutPositions
  }
}

extension VariableNames {
  /// The arguments of a function in SQL: a column of the same name comes first.
  init(ofArguments routine: RoutineDescriptor) {
    preference = .column
    var named: [(name: String, slot: Int, type: SQLType)] = []
    for (slot, input) in routine.inputs.enumerated() where !input.name.isEmpty {
      let type = input.type.unmodified
      add(input.name, slot: slot, type)
      named.append((input.name, slot, type))
    }
    add(routine.name, in: nil, named)
  }
}

extension RoutineDescriptor {
  func mayBeCalled(with rights: Rights?) -> Bool {
    rights?.privileges(.function, .object(id), owner: owner).contains(.execute) ?? true
  }

  /// Whether a call may be replaced by the body, as far as the declaration tells.
  fileprivate var isInlinable: Bool {
    language == "sql" && kind == .function && !isSecurityDefiner && settings.isEmpty && !returnsSet && outputs.isEmpty
      && result.isInlinable && inputs.allSatisfy { $0.mode != .variadic && $0.type.isInlinable }
  }
}

extension SQLType {
  /// Whether it needs neither checks nor fields of the catalog's.
  fileprivate var isInlinable: Bool {
    domain == 0 && id != .void && !id.isRecord && !id.isComposite && !id.info.isPseudo
  }
}

extension TypedExpression {
  /// Whether it reads each of the first `count` parameters, and is null where one of them is.
  fileprivate func isNullWithAny(of count: Int) -> Bool {
    var read: Set<Int> = []
    return isStrict(&read) && read.count == count
  }

  private func isStrict(_ read: inout Set<Int>) -> Bool {
    switch node {
    case .parameter(let number): read.insert(number)
    case .constant, .not, .collate: break
    case .call(let function, _), .cast(_, .function(let function)): if !function.isStrict { return false }
    case .cast: break
    default: return false
    }
    for child in children where !child.isStrict(&read) { return false }
    return true
  }
}
