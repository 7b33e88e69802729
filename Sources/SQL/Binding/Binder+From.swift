internal import Platform
internal import Syntax
internal import Values

extension Binder {
  /// The items of FROM, joined; their names are added to `scope`.
  func from(_ items: [Syntax.TableReference], _ scope: Scope) throws(SQLError) -> LogicalPlan {
    var plan: LogicalPlan?
    for item in items {
      // LATERAL sees the items to its left: they are in the scope already. Others see only the queries around.
      let (right, namespace) = try reference(item, scope)
      try add(namespace, to: scope, at: nil)
      if plan != nil { try deepen() }
      plan = plan.map { .join(.inner, $0, right, condition: nil) } ?? right
    }
    return plan ?? .oneRow
  }

  /// Items of FROM and windows are lists to the parser, but each is a level of the plan, over which much recurses. This counts
  /// one, on top of those of the deepest query within.
  func deepen() throws(SQLError) {
    listLevels += 1
    guard listLevels > Syntax.Limits.depth else { return }
    throw SQLError(
      .tooComplex, "statement too complex",
      hint: "A query and those within it may have \(Syntax.Limits.depth) items of FROM and windows: split it.")
  }

  private func add(_ namespace: Namespace, to scope: Scope, at position: Int?) throws(SQLError) {
    for item in namespace.items where !item.alias.isEmpty {
      if scope.namespace.items.contains(where: {
        $0.alias == item.alias && ($0.schema == item.schema || $0.schema == nil || item.schema == nil)
      }) {
        throw SQLError(
          .duplicateAlias, "table name \"\(item.alias)\" specified more than once", position: position)
      }
    }
    scope.namespace.items += namespace.items
    scope.namespace.columns += namespace.columns
  }

  /// One item of FROM: its plan and its names.
  private func reference(
    _ reference: Syntax.TableReference, _ scope: Scope
  ) throws(SQLError) -> (LogicalPlan, Namespace) {
    try StackGuard.check()
    let first = slotTypes.count
    switch reference {
    case .relation(let relation):
      var (plan, item) = try self.relation(relation, scope)
      if relation.relation.name.parts.count > 1 || scope.commonTable(relation.relation.name.name) == nil {
        item.relation = try catalog.relation(relation.relation.name, searchPath: searchPath)?.id
        item.slots = first..<slotTypes.count
      }
      if let sample = relation.sample { plan = try sampled(plan, item, sample, scope) }
      return (plan, namespace(item))
    case .subquery(let subquery):
      let outer = subquery.lateral ? scope : scope.parent
      let bound = try bindInner(subquery.query, parent: outer, commonTables: scope)
      var (plan, item) = try derived(bound, subquery.alias, at: place(subquery.position))
      item.slots = first..<slotTypes.count
      return (plan, namespace(item))
    case .function(let function):
      let (plan, item) = try self.function(function, scope)
      return (plan, namespace(item))
    case .join(let join): return try self.join(join, scope)
    }
  }

  private func namespace(_ item: RangeItem) -> Namespace { Namespace(items: [item], columns: item.columns) }

  /// A subquery of FROM: not LATERAL, it does not see its neighbours, but sees the common tables.
  private func bindInner(
    _ query: Syntax.Query, parent: Scope?, commonTables scope: Scope
  ) throws(SQLError) -> BoundQuery {
    let outerModifying = allowsModifyingCommonTables
    allowsModifyingCommonTables = false
    defer { allowsModifyingCommonTables = outerModifying }
    if parent === scope { return try bind(query, parent: scope) }
    let veil = Scope(parent: parent)
    veil.commonTables = scope.commonTables
    return try bind(query, parent: veil)
  }

  // MARK: Relations

  private func relation(
    _ reference: Syntax.RelationReference, _ scope: Scope
  ) throws(SQLError) -> (LogicalPlan, RangeItem) {
    let name = reference.relation.name
    if name.parts.count == 1, let id = scope.commonTable(name.name) {
      return try common(try unshared(id), name, reference.alias)
    }
    if name.parts.count == 1, !isStored, let rows = transitions[name.name] {
      return try transition(rows, name, reference.alias)
    }
    let relation = try relation(name)
    if reference.asOf != nil {
      guard case .table = relation else {
        throw SQLError(
          .featureNotSupported, "AS OF applies to tables only", position: place(reference.asOf?.position ?? 0))
      }
    }
    use(relation) { $0.isRead = true }
    switch relation {
    case .table(let table):
      relationsUsed.insert(table.id)
      var scan = TableScan(
        table: table, base: newSlots(table.columns.map(\.type)), alias: reference.alias?.name ?? table.name)
      scannedTables.append((scan.base, table))
      scan.isOnly = reference.relation.only
      if let asOf = reference.asOf {
        let version = try bind(asOf.versionExpression, Scope(parent: nil), .limit)
        scan.asOf = try resolver.bigint(version, "AS OF \(asOf.kind.rawValue)")
      }
      let columns = table.live.map { column in
        ScopeColumn(
          name: column.name, expression: .column(scan.slot(column), column.type), table: table.id,
          number: column.number, isPlain: true)
      }
      let schema = reference.alias == nil ? catalog.schema(table.schema)?.name : nil
      var item = try item(scan.alias, schema, columns, reference.alias)
      item.rowsOf = table.id
      if scan.asOf == nil {
        let key = newSlot(SQLType(.bytea))
        scan.possibleKeySlot = key
        item.row = (key, table.primaryIndex == nil, nil)
        item.isOnly = scan.isOnly
      }
      return (.scan(try guarded(scan)), item)
    case .view(let view): return try self.view(view, reference)
    case .system(let system):
      let base = newSlots(system.columns.map(\.type))
      let slots = Array(base..<base + system.columns.count)
      // By number where some columns are not for everybody.
      let table = system.secretColumn == nil ? nil : system.id
      let columns = zip(system.columns, slots).enumerated().map { place, column in
        ScopeColumn(
          name: column.0.name, expression: .column(column.1, column.0.type), table: table,
          number: table == nil ? nil : place + 1)
      }
      let alias = reference.alias?.name ?? system.name
      let schema = reference.alias == nil ? catalog.schema(system.schema)?.name : nil
      return (.system(system, slots: slots, alias: alias), try item(alias, schema, columns, reference.alias))
    case .sequence(let sequence):
      relationsUsed.insert(sequence.id)
      let system = SystemRelation.sequence(sequence)
      let base = newSlots(system.columns.map(\.type))
      let slots = Array(base..<base + system.columns.count)
      let columns = zip(system.columns, slots).map { column, slot in
        ScopeColumn(name: column.name, expression: .column(slot, column.type))
      }
      let alias = reference.alias?.name ?? sequence.name
      return (.system(system, slots: slots, alias: alias), try item(alias, nil, columns, reference.alias))
    case .index(let index):
      throw SQLError(.wrongObjectType, "\"\(index.name)\" is an index", position: place(name.position))
    case .composite(let type): throw Binder.noRows(type, at: place(name.position))
    }
  }

  /// The rows that a statement changed, for the functions of its triggers.
  private func transition(
    _ rows: SetFunction, _ name: Syntax.QualifiedName, _ alias: Syntax.Alias?
  ) throws(SQLError) -> (LogicalPlan, RangeItem) {
    let types = rows.columns.map { SQLType($0.type) }
    let base = newSlots(types)
    let slots = Array(base..<base + types.count)
    let columns = zip(rows.columns, slots).map { column, slot in
      ScopeColumn(name: column.name, expression: .column(slot, SQLType(column.type)))
    }
    let label = alias?.name ?? name.name
    let node = FunctionScanNode(
      items: [FunctionScanNode.Item(call: .set(rows, []), slots: slots)], ordinality: nil, alias: label)
    return (.function(node), try item(label, nil, columns, alias))
  }

  /// Calls `body`, which binds what a view is made of: it means what it meant when it was written, and the view's owner asks.
  func within<T>(_ view: ViewDescriptor, _ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    try StackGuard.check()
    guard expanding.insert(view.id).inserted else {
      throw SQLError(.invalidObjectDefinition, "infinite recursion detected in rules for relation \"\(view.name)\"")
    }
    defer { expanding.remove(view.id) }
    let outer = (searchPath, isStored, meanings, routinesUsed)
    readStored(view.searchPath)
    defer { (searchPath, isStored, meanings, routinesUsed) = outer }
    let outerVariables = variables
    variables = nil
    defer { variables = outerVariables }
    return try withRights(of: view, body)
  }

  func view(
    _ view: ViewDescriptor, _ reference: Syntax.RelationReference
  ) throws(SQLError) -> (LogicalPlan, RangeItem) {
    relationsUsed.insert(view.id)
    let bound = try within(view) { () throws(SQLError) in try bind(view.query, parent: nil) }
    guard bound.columns.count >= view.columns.count else {
      throw SQLError(
        .objectNotInState, "view \"\(view.name)\" no longer matches what it reads",
        hint: "Drop the view and create it again.")
    }
    var columns = bound.columns
    columns.removeLast(columns.count - view.columns.count)
    for (index, column) in view.columns.enumerated() { columns[index].name = column.name }
    let alias = reference.alias ?? Syntax.Alias(name: view.name)
    let schema = reference.alias == nil ? catalog.schema(view.schema)?.name : nil
    var (plan, item) = try derived(BoundQuery(plan: bound.plan, columns: columns), alias, at: nil)
    item.schema = schema
    item.rowsOf = view.id
    for index in item.columns.indices {
      item.columns[index].table = view.id
      item.columns[index].number = index + 1
      item.columns[index].isPlain = index >= alias.columns.count
    }
    return (view.isBarrier ? .barrier(plan) : plan, item)
  }

  private func common(
    _ id: Int, _ name: Syntax.QualifiedName, _ alias: Syntax.Alias?
  ) throws(SQLError) -> (LogicalPlan, RangeItem) {
    if let recursion = workingTables[id] {
      let types = commonTables[id].columns.map(\.type) + recursion.carried
      let base = newSlots(types)
      let slots = Array(base..<base + types.count)
      workingTables[id]?.references += 1
      workingTables[id]?.base = base
      workingTables[id]?.slots = Array(slots.suffix(recursion.carried.count))
      let columns = zip(commonTables[id].columns, slots).map { column, slot in
        ScopeColumn(name: column.name, expression: .column(slot, column.type))
      }
      var item = try item(alias?.name ?? name.name, nil, columns, alias)
      item.isRecursion = true
      return (.working(recursion.id, slots: slots), item)
    }
    if case .modification(let modification) = commonTables[id].body, modification.returning.isEmpty {
      throw SQLError(
        .featureNotSupported, "WITH query \"\(name.name)\" does not have a RETURNING clause",
        position: place(name.position))
    }
    commonTables[id].references += 1
    let types = commonTables[id].columns.map(\.type)
    let base = newSlots(types)
    let slots = Array(base..<base + types.count)
    let columns = zip(commonTables[id].columns, slots).map { column, slot in
      ScopeColumn(name: column.name, expression: .column(slot, column.type))
    }
    return (
      .common(id, slots: slots, name: name.name), try item(alias?.name ?? name.name, nil, columns, alias)
    )
  }

  /// A bound query as an item of FROM: its outputs get slots where they are not slots already.
  func derived(
    _ query: BoundQuery, _ alias: Syntax.Alias?, at position: Int?
  ) throws(SQLError) -> (LogicalPlan, RangeItem) {
    guard let alias else {
      throw SQLError(
        .syntaxError, "subquery in FROM must have an alias", hint: "For example, FROM (SELECT ...) [AS] foo.",
        position: position)
    }
    var computed: [(slot: FrameSlot, expression: TypedExpression)] = []
    var columns: [ScopeColumn] = []
    let produced = query.plan.slots
    // A column that is there twice is two: a grouping set may have one of them.
    var taken: SlotSet = []
    for output in query.columns {
      let expression = try resolver.settle(output.expression)
      let slot: FrameSlot
      if case .column(let own) = expression.node, produced.contains(own), !taken.contains(own) {
        slot = own
        taken.insert(own)
      } else {
        slot = newSlot(expression.type)
        computed.append((slot, expression))
        try noteRecord(expression, in: slot, produced)
      }
      columns.append(
        ScopeColumn(
          name: output.name, expression: .column(slot, expression.type), table: output.table,
          number: output.columnNumber))
    }
    let plan: LogicalPlan = computed.isEmpty ? query.plan : .project(query.plan, computed)
    return (plan, try item(alias.name, nil, columns, alias))
  }

  /// A range item with the alias's column names laid over `columns`.
  func item(
    _ name: String, _ schema: String?, _ columns: [ScopeColumn], _ alias: Syntax.Alias?
  ) throws(SQLError) -> RangeItem {
    var columns = columns
    if let alias, !alias.columns.isEmpty {
      guard alias.columns.count <= columns.count else {
        throw SQLError(
          .invalidColumnReference,
          "table \"\(name)\" has \(columns.count) columns available but \(alias.columns.count) columns specified",
          position: place(alias.position))
      }
      for (index, column) in alias.columns.enumerated() {
        (columns[index].name, columns[index].isPlain) = (column.text, false)
      }
    }
    for column in columns {
      if let slot = column.expression.columnSlot { slotNames[slot] = (name, column.name) }
    }
    return RangeItem(alias: name, schema: schema, columns: columns)
  }

  // MARK: Functions

  /// `unnest(a, b)` is `ROWS FROM (unnest(a), unnest(b))`, in FROM alone.
  private static func separated(_ item: Syntax.FunctionReference.Item) -> [Syntax.FunctionReference.Item] {
    guard case .function(let call) = item.call.kind, call.arguments.count > 1, !call.variadic,
      call.name.name == "unnest", call.name.parts.count == 1 || call.name.parts[0] == "pg_catalog"
    else { return [item] }
    return call.arguments.map { argument in
      var one = call
      one.arguments = [argument]
      var item = item
      item.call = Syntax.Expression(.function(one), item.call.position)
      return item
    }
  }

  /// `json_to_recordset(…) AS x (a int, b text)`: a function of those columns.
  private func recordReader(
    _ name: String, _ arguments: [TypedExpression], _ definitions: [Syntax.ColumnType], at position: Int?
  ) throws(SQLError) -> ResolvedCall {
    guard !definitions.isEmpty else { throw columnsMissing(at: position) }
    guard arguments.count == 1 else {
      throw SQLError(.undefinedFunction, "function \(name) takes one argument", position: position)
    }
    var fields: [JSONPopulation.Field] = []
    var types: [SQLType] = []
    for definition in definitions {
      types.append(try type(definition.type))
      fields.append(
        JSONPopulation.Field(
          definition.name.text, types[types.count - 1], check: resolver.check(of: types[types.count - 1])))
    }
    let source: SQLType = name.hasPrefix("jsonb") ? .jsonb : .json
    let argument = try resolver.coerce(arguments[0], to: source, .implicit, at: position)
    return ResolvedCall(
      function: .set(JSONPopulation(name, source.id, fields).rows()), arguments: [argument],
      type: types.count == 1 ? types[0] : .record)
  }

  /// `f() AS x (a int, b text)`, where the function says only that it returns records.
  private func rows(
    of call: ResolvedCall, _ definitions: [Syntax.ColumnType], at position: Int?
  ) throws(SQLError) -> ResolvedCall {
    guard !definitions.isEmpty else { throw columnsMissing(at: position) }
    var columns: [(name: String, type: SQLType)] = []
    for definition in definitions { columns.append((name: definition.name.text, type: try type(definition.type))) }
    let language = catalog.routine(ObjectID(call.function.routine))?.language
    return DefinedRecords(columns: columns, language: language).rows(of: call)
  }

  private func columnsMissing(at position: Int?) -> SQLError {
    SQLError(
      .syntaxError, "a column definition list is required for functions returning \"record\"", position: position)
  }

  /// The fields of a composite value in a slot as columns; nil for other types.
  private func fieldColumns(of slot: FrameSlot, _ type: SQLType) -> [ScopeColumn]? {
    catalog.attributes(of: type.id)?.enumerated().map { place, attribute in
      ScopeColumn(
        name: attribute.name, expression: TypedExpression(.field(.column(slot, type), place), attribute.type))
    }
  }

  private func function(
    _ reference: Syntax.FunctionReference, _ scope: Scope
  ) throws(SQLError) -> (LogicalPlan, RangeItem) {
    let position = place(reference.position)
    // A function in FROM may always read its left neighbours.
    let outer = scope
    var node = FunctionScanNode(items: [], ordinality: nil, alias: "")
    var columns: [ScopeColumn] = []
    // Of the one function, if its rows are of a composite type.
    var (rowType, whole) = (SQLType.record, TypedExpression?.none)
    var inlined: LogicalPlan?
    let items = reference.items.flatMap(Self.separated)
    for item in items {
      let definitions = item.columns.isEmpty ? reference.columns : item.columns
      guard case .function(let call) = item.call.kind else {
        // current_date and the like: one row of a scalar.
        let value = try resolver.settle(try bind(item.call, outer, .fromFunction))
        let slot = newSlot(value.type)
        node.items.append(FunctionScanNode.Item(call: .scalar(value), slots: [slot]))
        columns.append(ScopeColumn(name: outputName(item.call), expression: .column(slot, value.type)))
        whole = .column(slot, value.type)
        continue
      }
      let (key, given, fitting) = try routineCall(call, at: position)
      let name = Binder.plain(key)
      var arguments: [TypedExpression] = []
      for argument in given { arguments.append(try bind(argument.value, outer, .fromFunction)) }
      let named = try arranged(arguments, by: fitting)
      if let named { arguments = named.arguments }
      arguments.removeAll(where: \.standsForResult)
      let single = items.count == 1 ? reference.alias?.name : nil
      if resolver.registry.functions(named: key).isAggregate {
        throw SQLError(
          .groupingError, "aggregate functions are not allowed in functions in FROM",
          position: place(item.call.position))
      }
      var resolved: ResolvedCall
      if ["json_to_record", "jsonb_to_record", "json_to_recordset", "jsonb_to_recordset"].contains(name) {
        resolved = try recordReader(name, arguments, definitions, at: place(item.call.position))
      } else {
        let here = place(item.call.position)
        if let populated = try population(name, arguments, definitions, at: here) {
          resolved = populated
        } else {
          resolved = try resolve(key, arguments, call, among: named?.routines, at: here)
          if resolved.givesAnyRecord {
            resolved = try rows(of: resolved, definitions, at: here)
          } else if !definitions.isEmpty {
            throw SQLError(
              .syntaxError, "a column definition list is only allowed for functions returning \"record\"",
              position: position)
          }
        }
      }
      note(call, resolved, arguments)
      switch resolved.function {
      case .set(let function):
        let types = function.givesRows ? function.columns.map { SQLType($0.type) } : [resolved.type]
        let slots: [FrameSlot]
        if items.count == 1, !reference.withOrdinality, let query = inlining(function, resolved.arguments) {
          (inlined, slots) = query
        } else {
          let base = newSlots(types)
          slots = Array(base..<base + types.count)
          node.items.append(FunctionScanNode.Item(call: .set(function, resolved.arguments), slots: slots))
        }
        if types.count == 1, let fields = fieldColumns(of: slots[0], types[0]), definitions.isEmpty, !function.givesRows
        {
          columns += fields
          whole = .column(slots[0], types[0])
          continue
        }
        if let type = function.rowType { rowType = SQLType(type) }
        // A row of one value is that value.
        if !function.givesRows, definitions.isEmpty { whole = .column(slots[0], types[0]) }
        for (index, column) in function.columns.enumerated() {
          let isNamed = function.givesRows || function.isNamed
          let defined = definitions.isEmpty ? nil : definitions[index].name.text
          let label = defined ?? (isNamed ? column.name : single ?? column.name)
          columns.append(ScopeColumn(name: label, expression: .column(slots[index], types[index])))
        }
      default:
        let value = try resolver.scalar(resolved, name: name, at: place(item.call.position))
        let slot = newSlot(value.type)
        node.items.append(FunctionScanNode.Item(call: .scalar(value), slots: [slot]))
        whole = .column(slot, value.type)
        if let fields = fieldColumns(of: slot, value.type) {
          columns += fields
          continue
        }
        let label = givenName(of: resolved) ?? single ?? call.name.name
        columns.append(ScopeColumn(name: label, expression: .column(slot, value.type)))
      }
    }
    if reference.withOrdinality {
      let slot = newSlot(.int8)
      node.ordinality = slot
      columns.append(ScopeColumn(name: "ordinality", expression: .column(slot, .int8)))
    }
    var name = reference.alias?.name ?? ""
    if name.isEmpty, case .function(let call) = reference.items[0].call.kind { name = call.name.name }
    node.alias = name
    var bound = try item(name, nil, columns, reference.alias)
    if items.count == 1, !reference.withOrdinality { (bound.rowType, bound.whole) = (rowType, whole) }
    return (inlined ?? .function(node), bound)
  }

  // MARK: Joins

  private func join(
    _ join: Syntax.Join, _ scope: Scope
  ) throws(SQLError) -> (LogicalPlan, Namespace) {
    let (left, leftNames) = try reference(join.left, scope)
    // The right side may be LATERAL over the left.
    let inner = Scope(parent: scope.parent)
    inner.commonTables = scope.commonTables
    inner.namespace = scope.namespace
    try add(leftNames, to: inner, at: place(join.position))
    let (right, rightNames) = try reference(join.right, inner)
    if join.kind == .right || join.kind == .full, reads(right, left.slots) {
      throw SQLError(
        .invalidColumnReference,
        "invalid reference to FROM-clause entry: the combining JOIN type must be INNER or LEFT for a LATERAL reference",
        position: place(join.position))
    }
    // Names of the joined tables alone are visible in the condition (and those of the queries around).
    let condition = Scope(parent: scope.parent)
    condition.commonTables = scope.commonTables
    try add(leftNames, to: condition, at: place(join.position))
    try add(rightNames, to: condition, at: place(join.position))
    var names = condition.namespace
    var test: TypedExpression?
    switch join.condition {
    case nil: break
    case .on(let expression): test = try self.condition(expression, condition, .joinOn, "JOIN/ON")
    case .using(let columns, let alias):
      (test, names) = try using(columns, join.kind, leftNames, rightNames, names)
      if let alias {
        guard !names.items.contains(where: { $0.alias == alias.name }) else {
          throw SQLError(
            .duplicateAlias, "table name \"\(alias.name)\" specified more than once", position: place(alias.position))
        }
        // It names the common columns alone, which come first.
        names.items.append(
          RangeItem(
            alias: alias.name, schema: nil, columns: Array(names.columns.prefix(columns.count)), isJoin: true))
      }
    case .natural:
      let common = leftNames.columns.filter { column in
        rightNames.columns.contains { $0.name == column.name }
      }
      let columns = common.map { Syntax.Name($0.name, position: join.position) }
      meanings?.joins[join.position] = common.map(\.name)
      if !columns.isEmpty { (test, names) = try using(columns, join.kind, leftNames, rightNames, names) }
    }
    let kind: JoinKind
    switch join.kind {
    case .inner, .cross: kind = .inner
    case .left: kind = .left
    case .right: kind = .right
    case .full: kind = .full
    }
    for index in names.items.indices {
      let side: Syntax.Join.Kind = index < leftNames.items.count ? .right : .left
      if join.kind == side || join.kind == .full { names.items[index].isMissable = true }
    }
    if let alias = join.alias {
      var columns = names.columns
      for (index, name) in alias.columns.enumerated() where index < columns.count {
        (columns[index].name, columns[index].isPlain) = (name.text, false)
      }
      let item = RangeItem(alias: alias.name, schema: nil, columns: columns, isJoin: true)
      names = Namespace(items: [item], columns: columns)
    }
    return (.join(kind, left, right, condition: test), names)
  }

  /// Whether `plan` itself reads any of `slots`, which come from beside it (LATERAL).
  private func reads(_ plan: LogicalPlan, _ slots: SlotSet) -> Bool {
    !freeSlots(of: BoundQuery(plan: plan, columns: [])).isDisjoint(with: slots)
  }

  /// USING (and NATURAL): the equalities, and the names with each pair merged into one column that comes first.
  private func using(
    _ columns: [Syntax.Name], _ kind: Syntax.Join.Kind, _ left: Namespace, _ right: Namespace, _ joined: Namespace
  ) throws(SQLError) -> (TypedExpression?, Namespace) {
    var tests: [TypedExpression] = []
    var merged: [ScopeColumn] = []
    for name in columns {
      func find(_ names: Namespace, _ side: String) throws(SQLError) -> ScopeColumn {
        let found = names.columns.filter { $0.name == name.text }
        guard found.count <= 1 else {
          throw SQLError(
            .ambiguousColumn, "common column name \"\(name.text)\" appears more than once in \(side) table",
            position: place(name.position))
        }
        guard let column = found.first else {
          throw SQLError(
            .undefinedColumn, "column \"\(name.text)\" specified in USING clause does not exist in \(side) table",
            position: place(name.position))
        }
        note(column)
        if let meant = column.meant { meanings?.joined.insert(meant) }
        return column
      }
      let l = try find(left, "left")
      let r = try find(right, "right")
      let (parts, type) = try resolver.unify([l.expression, r.expression], "JOIN/USING")
      tests.append(try resolver.operatorCall("=", parts[0], parts[1], at: place(name.position)))
      var column = kind == .right ? r : l
      switch kind {
      case .full: column.expression = TypedExpression(.coalesce(parts), type)
      case .right: column.expression = parts[1]
      case .inner where parts[0].columnSlot == nil && parts[1].columnSlot != nil:
        // The side that is not cast, as in PostgreSQL.
        (column, column.expression) = (r, parts[1])
      default: column.expression = parts[0]
      }
      merged.append(column)
    }
    let names = Set(columns.map(\.text))
    var result = joined
    result.columns =
      merged + left.columns.filter { !names.contains($0.name) } + right.columns.filter { !names.contains($0.name) }
    return (tests.count == 1 ? tests[0] : try resolver.and(tests), result)
  }
}
