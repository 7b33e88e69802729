internal import Syntax
internal import Values

// Functions in SQL that are nothing but a query: in FROM they are read as a subquery is, so that conditions, joins and limits of
// the caller reach their tables.
//
// The conditions are PostgreSQL's: a set of rows, not volatile, not strict, without rights or settings of its own. And its
// arguments cost next to nothing, since each row of its tables may compute them. Whatever cannot be bound so is called, and the
// call says what is wrong.

/// Whom a function's statement is bound for, in whatever view or policy its call stands.
struct Caller {
  let searchPath: [String]
  let rights: Rights
}

extension Binder {
  // Functions that each call the next twice, or with an argument twice, would double the statement at every step.
  private static let mostInlinedQueries = 64
  private static let mostArgumentParts = 256

  /// The statement is to be run by the one whose path and rights the binder has, and nothing of it is kept in the catalog.
  func allowInlinedQueries() { caller = rights.map { Caller(searchPath: searchPath, rights: $0) } }

  /// The rows of the function, and the slots of its columns; nil where it is to be called.
  func inlining(
    _ function: SetFunction, _ given: [TypedExpression]
  ) -> (plan: LogicalPlan, slots: [FrameSlot])? {
    guard let caller, inlinedQueries < Self.mostInlinedQueries, function.routine != 0,
      given.allSatisfy({ !$0.hasMoreParts(than: Self.mostArgumentParts) }),
      let routine = catalog.routine(ObjectID(function.routine)),
      routine.isInlinableQuery, !inlinedRoutines.contains(routine.id), routine.mayBeCalled(with: caller.rights),
      let parsed = try? SQLParser.parse(routine.body), parsed.count == 1,
      case .query(let query) = parsed[0].statement, parsed[0].statement.writingVerb == nil
    else { return nil }
    inlinedQueries += 1
    let before = (subqueries, commonTables, repeatedTables, scannedTables, uses, rowGuards, relationsUsed)
    let calledBefore = exchange(&routineVolatility, with: .immutable)
    defer { routineVolatility = max(calledBefore, min(routineVolatility, .stable)) }
    if let found = try? rows(of: routine, query, given, caller), routineVolatility != .volatile,
      found.slots.map({ slotTypes[$0].id }) == function.columns.map(\.type)
    {
      return found
    }
    (subqueries, commonTables, repeatedTables, scannedTables, uses, rowGuards, relationsUsed) = before
    return nil
  }

  private func rows(
    of routine: RoutineDescriptor, _ query: Syntax.Query, _ given: [TypedExpression], _ caller: Caller
  ) throws(SQLError) -> (plan: LogicalPlan, slots: [FrameSlot])? {
    var arguments = given
    for input in routine.inputs.dropFirst(given.count) {
      guard let value = input.defaultValue else { return nil }
      let bound = try storedExpression { () throws(SQLError) in try bind(value.tree, Scope(parent: nil), .defaultValue)
      }
      arguments.append(try resolver.assigned(bound, to: input.type.unmodified))
    }
    guard arguments.allSatisfy(\.isRepeatable), let wanted = routine.columns(catalog) else {
      return nil
    }

    let names = (searchPath, isStored, rights, variables, transitions, routinesUsed)
    let place = (inlinedRoutines, inlinedArguments, allowsModifyingCommonTables)
    defer {
      (searchPath, isStored, rights, variables, transitions, routinesUsed) = names
      (inlinedRoutines, inlinedArguments, allowsModifyingCommonTables) = place
    }
    (searchPath, isStored, rights, transitions) = (caller.searchPath, false, caller.rights, [:])
    (inlinedArguments, allowsModifyingCommonTables) = (arguments, false)
    inlinedRoutines.insert(routine.id)
    variables = self.names(of: arguments, routine)
    let clauses = clausesAgainstInlining
    var bound = try bind(query, parent: variables?.scope)
    try checkRights()
    guard bound.columns.count == wanted.count, clausesAgainstInlining == clauses else { return nil }
    for (place, column) in wanted.enumerated() {
      let value = bound.columns[place].expression
      // One column of records may be the whole row.
      guard !value.type.id.isRecord || value.type.id == column.type.id else { return nil }
      bound.columns[place].expression = try resolver.assigned(value, to: column.type)
    }
    let (plan, item) = try derived(bound, Syntax.Alias(name: routine.name), at: nil)
    return (plan, item.columns.compactMap(\.expression.columnSlot))
  }

  /// What the function's query calls its arguments: a column of the same name comes first.
  private func names(of arguments: [TypedExpression], _ routine: RoutineDescriptor) -> VariableNames {
    let names = VariableNames(preference: .column)
    for (input, value) in zip(routine.inputs, arguments) where !input.name.isEmpty {
      names.scope.namespace.columns.append(ScopeColumn(name: input.name, expression: value))
      guard value.type.id.isComposite, let fields = fields(of: value) else { continue }
      var item = RangeItem(alias: input.name, columns: fields.map { ScopeColumn(name: $0.name, expression: $0.value) })
      (item.rowType, item.whole) = (value.type, value)
      names.scope.namespace.items.append(item)
    }
    names.scope.namespace.items.append(RangeItem(alias: routine.name, columns: names.scope.namespace.columns))
    return names
  }
}

extension TypedExpression {
  func hasMoreParts(than most: Int) -> Bool {
    var count = 0
    return contains { _ in
      count += 1
      return count > most
    }
  }

  /// Whether it may be computed any number of times.
  var isRepeatable: Bool {
    if SteadyValue.isKept(self) { return true }
    switch node {
    case .constant, .parameter, .column, .row, .field, .array, .coalesce, .cast(_, .relabel): break
    case .call(let function, _): guard case .arithmetic? = function.intrinsic else { return false }
    case .cast(let inner, .function(let function)):
      guard function.routine == 0, [inner.type.id, type.id].allSatisfy({ $0.category == .numeric }) else {
        return false
      }
    default: return false
    }
    return children.allSatisfy(\.isRepeatable)
  }
}

extension RoutineDescriptor {
  /// Whether a call in FROM may be replaced by the body, as far as the declaration tells.
  fileprivate var isInlinableQuery: Bool {
    language == "sql" && kind == .function && returnsSet && volatility != .volatile && !isStrict && !isSecurityDefiner
      && settings.isEmpty && !isPolymorphic && result.id != .void && (result.id != .record || !outputs.isEmpty)
      && inputs.allSatisfy { $0.mode != .variadic && $0.type.domain == 0 }
  }
}
