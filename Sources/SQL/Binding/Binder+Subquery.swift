internal import Syntax
internal import Values

extension Binder {
  /// A subquery as a value: scalar, EXISTS or ARRAY(…).
  func subquery(
    _ kind: BoundSubquery.Kind, _ query: Syntax.Query, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    var bound = try nested(query, scope, clause, at: position)
    let type: SQLType
    switch kind {
    case .exists: type = .bool
    case .array:
      guard bound.columns.count == 1 else {
        throw SQLError(.syntaxError, "subquery must return only one column", position: position)
      }
      bound.columns[0].expression = try resolver.settle(bound.columns[0].expression)
      let element = SQLType(bound.columns[0].expression.type.id)
      // Arrays become one with a dimension more, of the same type.
      guard let array = SQLType.array(of: element.id) ?? (element.isArray ? element : nil) else {
        throw SQLError(
          .undefinedObject, "could not find array type for data type \(element.description)", position: position)
      }
      type = array
    default:
      guard bound.columns.count == 1 else {
        throw SQLError(.syntaxError, "subquery must return only one column", position: position)
      }
      bound.columns[0].expression = try resolver.settle(bound.columns[0].expression)
      type = bound.columns[0].expression.type
    }
    // In a function that is compiled in its place, the same words are about other arguments each time.
    if inlinedArguments == nil { scope.select?.writtenSubqueries[subqueries.count] = query }
    return add(BoundSubquery(kind: kind, query: bound, type: type, outer: []), [], at: position)
  }

  /// `(a, b) = (SELECT x, y …)`: the columns of the one row.
  func rowSubquery(
    _ query: Syntax.Query, count: Int, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> [TypedExpression] {
    var bound = try nested(query, scope, clause, at: position)
    guard bound.columns.count == count else {
      throw SQLError(
        .syntaxError,
        bound.columns.count < count ? "subquery has too few columns" : "subquery has too many columns",
        position: position)
    }
    for index in bound.columns.indices {
      bound.columns[index].expression = try resolver.settle(bound.columns[index].expression)
    }
    let row = add(BoundSubquery(kind: .column, query: bound, type: .record, outer: []), [], at: position)
    guard case .subplan(let id, _, let isVolatile) = row.node else { preconditionFailure("a subquery is a subplan") }
    return bound.columns.enumerated().map { place, column in
      TypedExpression(
        .subplan(id, arguments: [.constant(.int(Int64(place)), .int4)], isVolatile: isVolatile), column.expression.type,
        at: position)
    }
  }

  /// `x op ANY | ALL (SELECT …)` and `x [NOT] IN (SELECT …)`.
  func quantifiedQuery(
    _ left: Syntax.Expression, _ name: String, in operators: OperatorScope? = nil, all: Bool, _ query: Syntax.Query,
    negated: Bool, _ scope: Scope,
    _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    var tests: [TypedExpression]
    if case .row(let parts, _) = left.kind {
      tests = try bind(fields: parts, scope, clause)
    } else {
      tests = [try bind(left, scope, clause)]
    }
    var bound = try nested(query, scope, clause, at: position)
    guard bound.columns.count == tests.count else {
      throw SQLError(
        .syntaxError,
        bound.columns.count < tests.count ? "subquery has too few columns" : "subquery has too many columns",
        position: position)
    }
    if tests.isEmpty { throw SQLError(.featureNotSupported, "cannot compare rows of zero length", position: position) }
    guard tests.count == 1 || name == "=" || name == "<>" else {
      throw SQLError(
        .featureNotSupported, "row comparison \(name) with ANY or ALL of a subquery is not supported",
        position: position)
    }
    var comparisons: [ScalarFunction] = []
    for index in tests.indices {
      let column = bound.columns[index].expression
      let test = try resolver.choosing(in: operators) { () throws(SQLError) in
        try resolver.operatorCall(name, tests[index], column, at: position)
      }
      guard case .call(let function, let operands) = test.node, operands.count == 2, test.type.id == .bool else {
        throw SQLError(.datatypeMismatch, "operator \(name) must return type boolean", position: position)
      }
      comparisons.append(function)
      tests[index] = operands[0]
      bound.columns[index].expression = operands[1]
    }
    let kind = BoundSubquery.Kind.quantified(comparisons: comparisons, all: all, negated: negated)
    return add(BoundSubquery(kind: kind, query: bound, type: .bool, outer: []), tests, at: position)
  }

  private func nested(
    _ query: Syntax.Query, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> BoundQuery {
    guard clause.allowsSubqueries else {
      let message =
        clause == .defaultValue
        ? "cannot use subquery in DEFAULT expression"
        : clause == .check
          ? "cannot use subquery in check constraint"
          : clause == .indexExpression
            ? "cannot use subquery in index expression"
            : clause == .indexPredicate
              ? "cannot use subquery in index predicate" : "cannot use subquery in \(clause.phrase)"
      throw SQLError(.featureNotSupported, message, position: position)
    }
    let outerModifying = allowsModifyingCommonTables
    allowsModifyingCommonTables = false
    let outerClause = scope.subqueryClause
    scope.subqueryClause = clause
    defer {
      allowsModifyingCommonTables = outerModifying
      scope.subqueryClause = outerClause
    }
    return try bind(query, parent: scope)
  }

  private func add(
    _ subquery: BoundSubquery, _ arguments: [TypedExpression], at position: Int?
  ) -> TypedExpression {
    var subquery = subquery
    subquery.outer = freeSlots(of: subquery.query).sorted()
    subqueries.append(subquery)
    let isVolatile = !subquery.outer.isEmpty && callsVolatileEachTime(subquery.query)
    return TypedExpression(
      .subplan(subqueries.count - 1, arguments: arguments, isVolatile: isVolatile), subquery.type, at: position)
  }

  /// The slots that `query` reads and does not produce.
  func freeSlots(of query: BoundQuery) -> SlotSet {
    var produced: SlotSet = []
    var used: SlotSet = []
    query.plan.forEachNode { node in
      if case .scan = node { produced.formUnion(node.slots) } else { produced.formUnion(node.ownSlots) }
      for expression in node.expressions { collectSlots(expression, &used) }
      if case .common(let id, _, _) = node { used.formUnion(freeSlots(ofCommonTable: id)) }
    }
    for column in query.columns { collectSlots(column.expression, &used) }
    return used.subtracting(produced)
  }

  /// The same of a query of WITH, which whoever reads its rows depends on, too.
  func freeSlots(ofCommonTable id: Int) -> SlotSet {
    if let known = commonTables[id].outer { return known }
    guard case .query(let query) = commonTables[id].body else { return [] }
    let found = freeSlots(of: query)
    commonTables[id].outer = found
    return found
  }

  /// The recursions around a query of WITH of which it reads the last round.
  func recursions(around id: Int) -> Set<Int> {
    if let known = commonTables[id].recursions { return known }
    guard case .query(let query) = commonTables[id].body else { return [] }
    let found = recursions(around: query)
    commonTables[id].recursions = found
    return found
  }

  /// The same of any query, with the subqueries in it.
  func recursions(around query: BoundQuery) -> Set<Int> {
    guard !commonTables.isEmpty else { return [] }
    var read: Set<Int> = []
    var own: Set<Int> = []
    func note(_ expression: TypedExpression) {
      _ = expression.contains { part in
        if case .subplan(let id, _, _) = part.node { read.formUnion(recursions(aroundSubquery: id)) }
        return false
      }
    }
    for column in query.columns { note(column.expression) }
    query.plan.forEachNode { node in
      node.expressions.forEach(note)
      switch node {
      case .working(let recursion, _): read.insert(recursion)
      case .common(let other, _, _): read.formUnion(recursions(around: other))
      case .recursive(let node): own.insert(node.id)
      default: break
      }
    }
    return read.subtracting(own)
  }

  func recursions(aroundSubquery id: Int) -> Set<Int> {
    if let known = subqueries[id].recursions { return known }
    let found = recursions(around: subqueries[id].query)
    subqueries[id].recursions = found
    return found
  }

  /// The slots that `expression` reads, those of its subqueries included.
  func collectSlots(_ expression: TypedExpression, _ used: inout SlotSet) {
    switch expression.node {
    case .column(let slot): return used.insert(slot)
    case .constant: return
    case .subplan(let id, _, _): used.formUnion(subqueries[id].outer)
    default: break
    }
    expression.forEachChild { collectSlots($0, &used) }
  }
}
