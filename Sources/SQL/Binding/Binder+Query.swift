internal import Platform
internal import Syntax
internal import Values

extension Binder {
  /// Binds a query; `parent` is the scope around it, whose names it may use.
  func bind(_ query: Syntax.Query, parent: Scope?) throws(SQLError) -> BoundQuery {
    try StackGuard.check()
    let scope = Scope(parent: parent)
    // FOR UPDATE does not reach the tables of functions.
    let hidden = query.locking.isEmpty ? nil : caller.take()
    defer { if let hidden { caller = hidden } }
    if let with = query.with { try self.with(with, scope) }
    switch query.body {
    case .select(let select): return try self.select(select, query, scope)
    case .table(let name):
      var select = Syntax.Select()
      select.targets = [Syntax.Target(expression: Syntax.Expression(.star([]), name.position))]
      select.from = [.relation(Syntax.RelationReference(relation: name))]
      return try self.select(select, query, scope)
    case .values(let rows): return try ordered(try values(rows, scope, .values), query, scope)
    case .setOperation(let operation): return try ordered(try setOperation(operation, scope), query, scope)
    }
  }

  // MARK: VALUES

  /// A VALUES list: one type a column, found over all rows.
  func values(
    _ rows: Syntax.ValueRows, _ scope: Scope, _ clause: Clause
  ) throws(SQLError) -> BoundQuery {
    var bound: [[TypedExpression]] = []
    for row in rows {
      bound.append(try bind(fields: row, scope, clause))
      guard bound[bound.count - 1].count == bound[0].count else {
        throw SQLError(
          .syntaxError, "VALUES lists must all be the same length", position: row.first.flatMap { place($0.position) })
      }
    }
    var columns: [OutputColumn] = []
    for column in bound.first?.indices ?? 0..<0 {
      let (unified, type) = try resolver.unify(bound.map { $0[column] }, "VALUES")
      for row in bound.indices { bound[row][column] = unified[row] }
      let slot = newSlot(type)
      slotNames[slot] = ("*VALUES*", "column\(column + 1)")
      columns.append(OutputColumn(name: "column\(column + 1)", expression: .column(slot, type)))
    }
    let slots = columns.compactMap(\.expression.columnSlot)
    return BoundQuery(plan: .values(bound, slots: slots), columns: columns)
  }

  // MARK: Set operations

  private func setOperation(
    _ operation: Syntax.SetOperation, _ scope: Scope
  ) throws(SQLError) -> BoundQuery {
    let left = try bind(operation.left, parent: scope)
    let right = try bind(operation.right, parent: scope)
    return try combine(operation, left, right)
  }

  private func combine(
    _ operation: Syntax.SetOperation, _ left: BoundQuery, _ right: BoundQuery
  ) throws(SQLError) -> BoundQuery {
    let name = operation.kind == .union ? "UNION" : operation.kind == .intersect ? "INTERSECT" : "EXCEPT"
    guard left.columns.count == right.columns.count else {
      throw SQLError(
        .syntaxError, "each \(name) query must have the same number of columns",
        position: right.columns.first?.expression.position ?? place(operation.position))
    }
    var node = SetOperationNode(
      kind: operation.kind, all: operation.all, left: left.plan, leftColumns: [], right: right.plan, rightColumns: [],
      slots: [], isWritten: !isStored && inlinedRoutines.isEmpty)
    var columns: [OutputColumn] = []
    for (l, r) in zip(left.columns, right.columns) {
      let (parts, type) = try resolver.unify([l.expression, r.expression], name)
      if !operation.all || operation.kind != .union, ValueOrder(type.id) == nil {
        throw SQLError(
          .undefinedFunction, "could not identify an equality operator for type \(type.description)",
          position: l.expression.position)
      }
      node.leftColumns.append(parts[0])
      node.rightColumns.append(parts[1])
      let slot = newSlot(type)
      node.slots.append(slot)
      columns.append(OutputColumn(name: l.name, expression: .column(slot, type)))
    }
    return BoundQuery(plan: .setOperation(node), columns: columns)
  }

  /// ORDER BY and LIMIT over VALUES or a set operation: only output columns can be named.
  private func ordered(
    _ bound: BoundQuery, _ query: Syntax.Query, _ scope: Scope
  ) throws(SQLError) -> BoundQuery {
    var plan = bound.plan
    let names = Scope(parent: nil)
    names.namespace.columns = bound.columns.map { ScopeColumn(name: $0.name, expression: $0.expression) }
    var order = try orderBy(query.orderBy, bound.columns, names)
    if case .setOperation = query.body {
      for key in order where key.expression.columnSlot == nil {
        throw SQLError(
          .featureNotSupported, "invalid UNION/INTERSECT/EXCEPT ORDER BY clause",
          detail: "Only result column names can be used, not expressions or functions.",
          hint: "Add the expression/function to every SELECT, or move the UNION into a FROM clause.",
          position: key.expression.position)
      }
    }
    var computed: [(slot: FrameSlot, expression: TypedExpression)] = []
    for index in order.indices {
      let slot = slot(for: order[index].expression, &computed)
      order[index].expression = .column(slot, order[index].expression.type)
    }
    if !computed.isEmpty { plan = .project(plan, computed) }
    if !order.isEmpty { plan = .sort(plan, order) }
    if let locking = query.locking.first {
      let name = locking.strength.phrase
      throw SQLError(
        .featureNotSupported, "\(name) is not allowed with UNION/INTERSECT/EXCEPT", position: place(locking.position))
    }
    plan = try limit(plan, query, order, scope)
    return BoundQuery(plan: plan, columns: bound.columns)
  }

  // MARK: WITH

  func with(_ with: Syntax.With, _ scope: Scope) throws(SQLError) {
    for table in with.tables {
      guard scope.commonTables[table.name.text] == nil else {
        throw SQLError(
          .duplicateAlias, "WITH query name \"\(table.name.text)\" specified more than once",
          position: place(table.name.position))
      }
      let id: Int
      switch table.statement {
      case .query(let query):
        if with.recursive, case .setOperation(let operation) = query.body, operation.kind == .union {
          id = try recursive(table, query, operation, scope)
        } else {
          let (firstQuery, firstTable) = (subqueries.count, commonTables.count)
          id = try add(table, query, scope)
          if table.materialized == false, mayRepeatTables,
            canRepeat(id, subqueries[firstQuery...], commonTables[firstTable...])
          {
            // The scope gets more names.
            let seen = Scope(parent: scope.parent)
            seen.commonTables = scope.commonTables
            repeatedTables[id] = (table, query, seen)
          }
        }
      case .insert, .update, .delete:
        guard allowsModifyingCommonTables else {
          throw SQLError(
            .featureNotSupported, "WITH clause containing a data-modifying statement must be at the top level",
            position: place(table.name.position))
        }
        id = try add(table, .modification(try modification(table.statement, scope)))
      case .merge:
        throw SQLError(
          .featureNotSupported, "MERGE not supported in WITH query", position: place(table.name.position))
      default:
        throw SQLError(
          .syntaxError, "only SELECT, INSERT, UPDATE and DELETE can stand in WITH", position: place(table.name.position)
        )
      }
      scope.commonTables[table.name.text] = id
      // Both are known of those that it reads. Asked first at the end of a long chain, they would recurse through all of it.
      _ = (freeSlots(ofCommonTable: id), recursions(around: id))
    }
  }

  private func add(_ table: Syntax.CommonTable, _ query: Syntax.Query, _ scope: Scope) throws(SQLError) -> Int {
    let outer = allowsModifyingCommonTables
    allowsModifyingCommonTables = false
    defer { allowsModifyingCommonTables = outer }
    return try add(table, .query(try settled(try bind(query, parent: scope))))
  }

  /// Whether a common table means the same when it is bound and computed again.
  ///
  /// - Parameter tables: it, and those that were bound with it.
  private func canRepeat(_ id: Int, _ subqueries: ArraySlice<BoundSubquery>, _ tables: ArraySlice<BoundCommonTable>)
    -> Bool
  {
    guard !definesView else { return false }
    let bodies = tables.compactMap { if case .query(let query) = $0.body { query } else { nil } }
    let isSteady = (bodies + subqueries.map(\.query)).allSatisfy {
      $0.plan.isRepeatable && !$0.columns.contains(where: \.expression.callsVolatile)
    }
    return isSteady && freeSlots(ofCommonTable: id).isEmpty && recursions(around: id).isEmpty
  }

  /// Tables of which each reads the one before twice double every time.
  private var mayRepeatTables: Bool { commonTables.count < 256 }

  /// The common table for one more reader: a new one where it is NOT MATERIALIZED, so that each is planned for its reader.
  func unshared(_ id: Int) throws(SQLError) -> Int {
    guard commonTables[id].references > 0, mayRepeatTables, let (table, query, scope) = repeatedTables[id]
    else { return id }
    return try add(table, query, scope)
  }

  private func settled(_ query: BoundQuery) throws(SQLError) -> BoundQuery {
    var query = query
    for index in query.columns.indices {
      query.columns[index].expression = try resolver.settle(query.columns[index].expression)
    }
    return query
  }

  private func add(_ table: Syntax.CommonTable, _ body: BoundCommonTable.Body) throws(SQLError) -> Int {
    let outputs: [OutputColumn]
    switch body {
    case .query(let query): outputs = query.columns
    case .modification(let modification): outputs = modification.returning
    }
    var columns = outputs.map { (name: $0.name, type: $0.expression.type) }
    try rename(&columns, table)
    commonTables.append(
      BoundCommonTable(name: table.name.text, body: body, columns: columns, materialized: table.materialized))
    return commonTables.count - 1
  }

  private func rename(
    _ columns: inout [(name: String, type: SQLType)], _ table: Syntax.CommonTable
  ) throws(SQLError) {
    guard table.columns.count <= columns.count else {
      throw SQLError(
        .invalidColumnReference,
        "WITH query \"\(table.name.text)\" has \(columns.count) columns available but \(table.columns.count) columns specified",
        position: place(table.name.position))
    }
    for (index, name) in table.columns.enumerated() { columns[index].name = name.text }
  }

  /// A UNION in WITH RECURSIVE: recursive if its right side names the table itself.
  private func recursive(
    _ table: Syntax.CommonTable, _ query: Syntax.Query, _ operation: Syntax.SetOperation, _ outer: Scope
  ) throws(SQLError) -> Int {
    let scope = Scope(parent: outer)
    if let with = query.with { try self.with(with, scope) }
    let initial = try settled(try bind(operation.left, parent: scope))
    var columns = initial.columns.map { (name: $0.name, type: $0.expression.type) }
    try rename(&columns, table)
    // Nothing holds later rounds to a length or a precision of the first.
    let unlimited = columns.map { (name: $0.name, type: $0.type.modifier < 0 ? $0.type : SQLType($0.type.id)) }
    commonTables.append(
      BoundCommonTable(name: table.name.text, body: .query(initial), columns: unlimited, materialized: true))
    let id = commonTables.count - 1
    recursions += 1
    let recursion = recursions
    let carried = try carried(table, columns, initial.columns.map(\.expression))
    workingTables[id] = WorkingTable(id: recursion, carried: carried.map(\.initial.type))
    scope.commonTables[table.name.text] = id
    var step = try bind(operation.right, parent: scope)
    let working = workingTables.removeValue(forKey: id)
    let references = working?.references ?? 0
    if references == 0 {
      guard carried.isEmpty else {
        throw SQLError(.syntaxError, "WITH query is not recursive", position: place(table.name.position))
      }
      let combined = try ordered(try combine(operation, initial, step), query, scope)
      var renamed = combined.columns.map { (name: $0.name, type: $0.expression.type) }
      try rename(&renamed, table)
      commonTables[id] = BoundCommonTable(
        name: table.name.text, body: .query(combined), columns: renamed, materialized: table.materialized)
      return id
    }
    guard references == 1 else {
      throw SQLError(
        SQLState(rawValue: "42P19"),
        "recursive reference to query \"\(table.name.text)\" must not appear more than once",
        position: place(table.name.position))
    }
    guard query.orderBy.isEmpty, query.limit == nil, query.offset == nil, query.locking.isEmpty else {
      throw SQLError(
        .featureNotSupported, "ORDER BY, LIMIT and FOR UPDATE in a recursive query are not implemented",
        position: place(operation.position))
    }
    guard step.columns.count == columns.count else {
      throw SQLError(
        .syntaxError, "each UNION query must have the same number of columns", position: place(operation.position))
    }
    var carriedOn: [TypedExpression] = []
    if let working, !carried.isEmpty {
      let produced = step.plan.slots
      guard working.slots.allSatisfy(produced.contains) else {
        throw SQLError(
          .featureNotSupported,
          "with a SEARCH or CYCLE clause, the recursive reference to WITH query \"\(table.name.text)\" must be at the top level of its right-hand SELECT",
          position: place(operation.position))
      }
      let next = try self.carriedOn(
        table, columns, step.columns.map(\.expression), working.carried, working.slots)
      carriedOn = next.columns
      if let condition = next.condition { step.plan = .filter(step.plan, condition) }
    }
    var node = RecursiveNode(
      id: recursion, initial: initial.plan,
      initialColumns: initial.columns.map(\.expression) + carried.map(\.initial), step: step.plan,
      stepColumns: [], distinct: !operation.all, slots: [])
    var outputs: [OutputColumn] = []
    for (index, column) in columns.enumerated() {
      let expression = step.columns[index].expression
      guard expression.type.id == .unknown || resolver.canCoerce(expression.type.id, to: column.type.id, .implicit)
      else {
        throw SQLError(
          .datatypeMismatch,
          "recursive query \"\(table.name.text)\" column \(index + 1) has type \(column.type.description) in non-recursive term but type \(expression.type.description) overall",
          hint: "Cast the output of the non-recursive term to the correct type.", position: expression.position)
      }
      node.stepColumns.append(try resolver.coerce(expression, to: SQLType(column.type.id), .implicit))
      let isPassedOn = expression.columnSlot == working.map { $0.base + index }
      let type = isPassedOn || expression.type.base == column.type.base ? column.type : unlimited[index].type
      let slot = newSlot(type)
      node.slots.append(slot)
      outputs.append(OutputColumn(name: column.name, expression: .column(slot, type)))
      commonTables[id].columns[index].type = type
    }
    for (column, expression) in zip(carried, carriedOn) {
      let type = column.initial.type
      node.stepColumns.append(expression)
      node.slots.append(newSlot(type))
      guard let name = column.name, let slot = node.slots.last else { continue }
      outputs.append(OutputColumn(name: name, expression: .column(slot, type)))
      commonTables[id].columns.append((name: name, type: type))
    }
    commonTables[id].body = .query(BoundQuery(plan: .recursive(node), columns: outputs))
    return id
  }
}
