internal import Syntax
internal import Values

extension Binder {
  func modification(_ statement: Syntax.Statement, _ scope: Scope?) throws(SQLError) -> BoundModification {
    switch statement {
    case .insert(let insert): return try self.insert(insert, scope)
    case .update(let update): return try self.update(update, scope)
    case .delete(let delete): return try self.delete(delete, scope)
    case .merge(let merge): return try self.merge(merge, scope)
    default: preconditionFailure("not a modification")
    }
  }

  /// The changed table as an item of the scope.
  func target(
    _ table: TableDescriptor, alias: String, base: FrameSlot, schema: String?
  ) -> RangeItem {
    scannedTables.append((base, table))
    let columns = table.live.map { column in
      slotNames[base + column.place] = (alias, column.name)
      return ScopeColumn(
        name: column.name, expression: .column(base + column.place, column.type), table: table.id,
        number: column.number)
    }
    return RangeItem(alias: alias, schema: schema, columns: columns, rowsOf: table.id)
  }

  // MARK: INSERT

  private func insert(_ insert: Syntax.Insert, _ parent: Scope?) throws(SQLError) -> BoundModification {
    let scope = Scope(parent: parent)
    if let with = insert.with { try self.with(with, scope) }
    let target = try changeTarget(
      insert.table, .insert, alias: insert.alias, reads: !insert.returning.isEmpty || insert.onConflict != nil)
    let table = target.table
    let columns = try insertColumns(insert, target)
    use(target) { _, _ in }
    var written = columns
    var values = try defaults(table)
    var source = LogicalPlan.oneRow
    if case .query(let query) = insert.source {
      let given: [TypedExpression?]
      if case .values(let rows) = query.body, query.with == nil, query.orderBy.isEmpty, query.limit == nil,
        query.offset == nil
      {
        (source, given) = try insertValues(rows, columns, insert, target, scope)
      } else {
        (source, given) = try insertQuery(query, columns, insert, target, scope)
      }
      try distribute(given, columns, insert, target, scope, into: &values)
      if !given.isEmpty { written.removeLast(columns.count - given.count) }
    }
    use(target, written) { $0.inserted.formUnion($1) }
    let names = Scope(parent: variables?.scope)
    names.commonTables = scope.commonTables
    let remover = newSlot(SQLType(.xid))
    var item = target.item
    item.row?.remover = remover
    names.namespace = Namespace(items: [item], columns: item.columns)
    var bound = BoundInsert(values: values)
    if let conflict = insert.onConflict { bound.conflict = try self.conflict(conflict, target, names) }
    names.namespace = Namespace(items: [item], columns: item.columns)
    return BoundModification(
      kind: .insert(bound), table: table, alias: target.isView ? table.name : item.alias, base: target.base,
      keySlot: target.key, removerSlot: remover, source: source,
      returning: try targets(insert.returning, names, .returning), checks: target.checks,
      policies: try insertTests(
        target, reads: insert.returning.mayReadColumns || insert.onConflict?.target != nil,
        updates: bound.conflict?.update != nil),
      isTriggered: target.triggered != nil)
  }

  /// The columns that INSERT names, or all. One of which only a part is named has that part's type.
  func insertColumns(
    _ insert: Syntax.Insert, _ table: ChangeTarget
  ) throws(SQLError) -> [ColumnDescriptor] {
    guard !insert.columns.isEmpty else { return table.columns }
    var columns: [ColumnDescriptor] = []
    for target in insert.columns {
      var column = try self.column(target, table)
      let others = zip(columns, insert.columns).filter { $0.0.place == column.place && $0.0.name == column.name }
      guard others.allSatisfy({ !$0.1.path.isEmpty && !target.path.isEmpty }) else {
        throw SQLError(
          .duplicateColumn, "column \"\(column.name)\" specified more than once", position: place(target.position))
      }
      if !target.path.isEmpty { column.type = try partType(target, column) }
      columns.append(column)
    }
    return columns
  }

  /// Puts the values of an INSERT into the columns that it names: some perhaps into parts of one.
  func distribute(
    _ given: [TypedExpression?], _ columns: [ColumnDescriptor], _ insert: Syntax.Insert, _ target: ChangeTarget,
    _ scope: Scope, into values: inout [TypedExpression]
  ) throws(SQLError) {
    var begun: Set<Int> = []
    for (index, (column, value)) in zip(columns, given).enumerated() {
      guard let value else { continue }
      guard index < insert.columns.count, !insert.columns[index].path.isEmpty else {
        values[column.place] = value
        continue
      }
      let part = insert.columns[index]
      let whole = try self.column(part, target)
      let isFirst = begun.insert(column.place).inserted
      let base = isFirst ? TypedExpression.constant(.null, whole.type.base) : values[column.place]
      values[column.place] = try put(value, at: part, in: base, whole, scope, .insert)
    }
  }

  private func column(_ target: Syntax.ColumnTarget, _ table: ChangeTarget) throws(SQLError) -> ColumnDescriptor {
    guard let column = table.columns.first(where: { $0.name == target.column }) else {
      throw SQLError(
        .undefinedColumn, "column \"\(target.column)\" of relation \"\(table.name)\" does not exist",
        position: place(target.position))
    }
    return column
  }

  /// A written value for `column`, or nil for DEFAULT; refuses values for generated and identity columns.
  func given(
    _ syntax: Syntax.Expression, _ column: ColumnDescriptor, _ overriding: Syntax.Insert.Overriding?, _ scope: Scope,
    _ clause: Clause
  ) throws(SQLError) -> TypedExpression? {
    if case .defaultValue = syntax.kind { return nil }
    let bound = try bind(syntax, scope, clause)
    return try assign(bound, column, overriding, isInsert: clause != .update)
  }

  private func assign(
    _ bound: TypedExpression, _ column: ColumnDescriptor, _ overriding: Syntax.Insert.Overriding?, isInsert: Bool
  ) throws(SQLError) -> TypedExpression? {
    let verb = isInsert ? "insert a non-DEFAULT value into" : "update"
    let only = isInsert ? "cannot \(verb) column" : "column"
    let middle = isInsert ? "" : " can only be updated to DEFAULT"
    if column.generated != nil {
      throw SQLError(
        SQLState(rawValue: "428C9"), "\(only) \"\(column.name)\"\(middle)",
        detail: "Column \"\(column.name)\" is a generated column.", column: column.name)
    }
    if column.identity == .always, overriding != .system, !overridesIdentity {
      if overriding == .user { return nil }
      throw SQLError(
        SQLState(rawValue: "428C9"), "\(only) \"\(column.name)\"\(middle)",
        detail: "Column \"\(column.name)\" is an identity column defined as GENERATED ALWAYS.",
        hint: isInsert ? "Use OVERRIDING SYSTEM VALUE to override." : nil, column: column.name)
    }
    if column.identity != nil, overriding == .user { return nil }
    if case .parameter(let number) = bound.node, bound.type.id == .unknown, column.type.modifier >= 0 {
      fittedParameters.append((number, column.type.base))
    }
    return try resolver.assign(bound, to: column.type, column: column.name)
  }

  private func insertValues(
    _ rows: Syntax.ValueRows, _ columns: [ColumnDescriptor], _ insert: Syntax.Insert, _ target: ChangeTarget,
    _ scope: Scope
  ) throws(SQLError) -> (LogicalPlan, [TypedExpression?]) {
    var width = rows.width
    // `VALUES (new.*)` has as many as the record.
    if rows.count == 1 { for row in rows { width = try expandingRows(row, scope, .insert).count } }
    func bind(_ written: [Syntax.Expression]) throws(SQLError) -> [TypedExpression?] {
      let row = try expandingRows(written, scope, .insert)
      guard row.count == width else {
        throw SQLError(
          .syntaxError, "VALUES lists must all be the same length", position: row.first.flatMap { place($0.position) })
      }
      try checkCount(row.count, columns, insert, target) { row[$0].position }
      var values: [TypedExpression?] = []
      values.reserveCapacity(row.count)
      for index in row.indices {
        if index < insert.columns.count { try refuseDefault(row[index], insert.columns[index]) }
        values.append(try given(row[index], columns[index], insert.overriding, scope, .insert))
      }
      return values
    }
    if rows.count == 1 {
      // One row is a list like that of a SELECT: functions in it may make several of it.
      let list = SelectContext()
      scope.select = list
      defer { scope.select = nil }
      for row in rows {
        let values = try bind(row)
        return (projectSets(.oneRow, list.setCalls), values)
      }
    }
    let defaults = try defaults(target.table)
    let used = Array(columns.prefix(width))
    // Constants are refused for these, or ignored: that is for binding to say.
    let mayConvert = used.allSatisfy {
      $0.generated == nil
        && ($0.identity == nil || insert.overriding == .system || insert.overriding == nil && $0.identity != .always)
    }
    var bound = ConstantRows(types: used.map(\.type), format: resolver.format)
    func append(_ row: [Syntax.Expression]) throws(SQLError) -> [TypedExpression] {
      let values = try bind(row)
      return values.indices.map { values[$0] ?? defaults[used[$0].place] }
    }
    for part in rows.parts {
      switch part {
      case .text(let text) where mayConvert:
        try bound.append(text) { (row) throws(SQLError) in try append(row) }
      case .text(let text):
        var parser = text.parser
        for _ in 0..<text.count { bound.append(try append(parser.takeConstantRow())) }
      case .trees(let trees):
        for row in trees { bound.append(try append(row)) }
      }
    }
    let base = newSlots(used.map(\.type))
    let slots = Array(base..<base + used.count)
    let values = zip(slots, used).map { TypedExpression.column($0, $1.type) }
    if let rows = bound.allBound { return (.values(rows, slots: slots), values) }
    return (.constants(bound, slots: slots), values)
  }

  func checkCount(
    _ count: Int, _ columns: [ColumnDescriptor], _ insert: Syntax.Insert, _ target: ChangeTarget,
    _ position: (Int) -> Int
  ) throws(SQLError) {
    if count > columns.count {
      throw SQLError(
        .syntaxError, "INSERT has more expressions than target columns", position: place(position(columns.count)))
    }
    if count < columns.count, !insert.columns.isEmpty {
      throw SQLError(
        .syntaxError, "INSERT has more target columns than expressions",
        position: place(insert.columns[count].position))
    }
    try checkWritable(columns.prefix(count), target, .insert)
  }

  private func insertQuery(
    _ query: Syntax.Query, _ columns: [ColumnDescriptor], _ insert: Syntax.Insert, _ target: ChangeTarget,
    _ scope: Scope
  ) throws(SQLError) -> (LogicalPlan, [TypedExpression?]) {
    let outer = allowsModifyingCommonTables
    allowsModifyingCommonTables = false
    defer { allowsModifyingCommonTables = outer }
    let bound = try bind(query, parent: scope)
    try checkCount(bound.columns.count, columns, insert, target) { bound.columns[$0].expression.position ?? 0 }
    var values: [TypedExpression?] = []
    for (column, output) in zip(columns, bound.columns) {
      values.append(try assign(output.expression, column, insert.overriding, isInsert: true))
    }
    return (bound.plan, values)
  }

  /// What every column gets when nothing is said, by place.
  func defaults(_ table: TableDescriptor) throws(SQLError) -> [TypedExpression] {
    var values: [TypedExpression] = []
    for column in table.columns { values.append(try defaultValue(column)) }
    return values
  }

  func defaultValue(_ column: ColumnDescriptor) throws(SQLError) -> TypedExpression {
    if column.isDropped || column.generated != nil { return .constant(.null, column.type) }
    if column.identity != nil, let sequence = column.sequence {
      let number = TypedExpression.constant(.int(Int64(sequence.rawValue)), .regclass)
      let next = try resolver.scalarCall("nextval", [number], at: nil)
      return try resolver.coerce(next, to: column.type, .assignment)
    }
    // An array of a domain is not one.
    let domain = column.type.domain & 1 == 0 ? catalog.definition(of: column.type)?.domain : nil
    guard let stored = column.defaultValue ?? domain?.defaultValue else {
      // A domain may refuse a null.
      return try resolver.coerce(.constant(.null, column.type.base), to: column.type, .assignment)
    }
    return try storedExpression { () throws(SQLError) in
      let bound = try bind(stored.tree, Scope(parent: nil), .defaultValue)
      return try resolver.assign(bound, to: column.type, column: column.name).withoutPositions
    }
  }

  /// Binds an expression of a table's definition: whoever writes to the table neither looks its functions up nor needs rights
  /// on their schemas.
  ///
  /// - Parameter isWritten: the expression stands in the statement itself, which defines it.
  func storedExpression(
    isWritten: Bool = false, _ body: () throws(SQLError) -> TypedExpression
  ) throws(SQLError) -> TypedExpression {
    let outerRights = rights
    rights = nil
    defer { rights = outerRights }
    if isWritten { return try body() }
    let outer = (searchPath, isStored, meanings)
    readStored(catalog.storedPath)
    defer { (searchPath, isStored, meanings) = outer }
    return try body()
  }

  // MARK: ON CONFLICT

  private func conflict(
    _ conflict: Syntax.OnConflict, _ target: ChangeTarget, _ scope: Scope
  ) throws(SQLError) -> BoundInsert.Conflict {
    let table = target.table
    let excluded = newSlots(table.columns.map(\.type))
    var bound = BoundInsert.Conflict(arbiters: nil, update: nil, condition: nil, excluded: excluded)
    switch conflict.target {
    case nil: break
    case .constraint(let name):
      guard let index = table.indexes.first(where: { $0.constraint != nil && $0.name == name.text }),
        !target.isView
      else {
        throw SQLError(
          .undefinedObject, "constraint \"\(name.text)\" for table \"\(target.name)\" does not exist",
          position: place(name.position))
      }
      bound.arbiters = [index.id]
    case .columns(let elements, let condition):
      bound.assumed = try arbiters(elements, condition, target)
      guard !bound.assumed.isEmpty else { throw BoundInsert.Conflict.noArbiter.at(place(conflict.position)) }
      bound.arbiters = Set(bound.assumed.keys)
      bound.assumed = bound.assumed.filter { $0.value.constantValue != .bool(true) }
    }
    guard case .update(let assignments, let condition) = conflict.action else { return bound }
    guard !table.indexes.contains(where: { !$0.exclusion.isEmpty && bound.arbiters?.contains($0.id) == true }) else {
      throw SQLError(.wrongObjectType, "ON CONFLICT DO UPDATE not supported with exclusion constraints")
    }
    guard bound.arbiters != nil else {
      throw SQLError(
        .syntaxError, "ON CONFLICT DO UPDATE requires inference specification or constraint name",
        hint: "For example, ON CONFLICT (column_name).", position: place(conflict.position))
    }
    if !target.isView {
      let compared = table.indexes.filter { bound.arbiters?.contains($0.id) == true }.flatMap(\.keys)
      use(.table(table)) { $0.selected.formUnion(compared.compactMap(\.column)) }
    }
    scope.namespace.items.append(try self.excluded(target, at: excluded))
    bound.update = BoundUpdate(assignments: try self.assignments(assignments, target, scope, .insert))
    if let condition {
      bound.condition = try self.condition(condition, scope, .whereClause, "WHERE")
    }
    return bound
  }

  /// The unique indexes that an ON CONFLICT target names, each with what must hold for that.
  private func arbiters(
    _ elements: [Syntax.IndexElement], _ condition: Syntax.Expression?, _ target: ChangeTarget
  ) throws(SQLError) -> [ObjectID: TypedExpression] {
    let table = target.table
    var columns: Set<Int> = []
    var expressions: Set<Syntax.Expression> = []
    for element in elements {
      var key = element.key
      if case .expression(let inner) = key, case .column(let parts) = inner.kind, let name = parts.last,
        target.columns.contains(where: { $0.name == name })
      {
        key = .column(name)
      }
      switch key {
      case .column(let name):
        guard let column = target.columns.first(where: { $0.name == name }) else {
          throw SQLError(.undefinedColumn, "column \"\(name)\" does not exist", position: place(element.position))
        }
        columns.insert(column.number)
      case .expression(let expression): expressions.insert(expression)
      }
    }
    // All of it, so that its parameters have types.
    let given = (condition?.conjuncts ?? []).compactMap { try? rowValue($0, table, .indexExpression, isWritten: true) }
    var found: [ObjectID: TypedExpression] = [:]
    for index in table.indexes {
      let own = index.keys.compactMap(\.expression?.tree)
      guard index.isUnique, Set(index.keys.compactMap(\.column)) == columns,
        own.allSatisfy({ key in expressions.contains { isSame($0, key, table) } }),
        expressions.allSatisfy({ given in own.contains { isSame(given, $0, table) } }), catalog.isValid(index)
      else { continue }
      found[index.id] = try implied(index.predicate, by: given, table)
    }
    return found
  }

  /// What must hold for a partial index to be named by a condition, which has all parts of its own; nil if it is not.
  private func implied(
    _ predicate: StoredExpression?, by given: [TypedExpression], _ table: TableDescriptor
  ) throws(SQLError) -> TypedExpression? {
    var pairs: [(TypedExpression, TypedExpression)] = []
    for part in predicate?.tree.conjuncts ?? [] {
      let known = try rowValue(part, table, .indexExpression)
      var own: [(TypedExpression, TypedExpression)] = []
      let isThere = given.contains { expression in
        own = []
        return expression.isSame(as: known, assuming: &own)
      }
      guard isThere else { return nil }
      pairs += own
    }
    var equalities: [TypedExpression] = []
    for (parameter, constant) in pairs {
      equalities.append(try resolver.builtInCall("=", parameter, constant, at: nil))
    }
    guard let first = equalities.first else { return .constant(.bool(true), .bool) }
    return equalities.count == 1 ? first : TypedExpression(.and(equalities), .bool)
  }

  /// Whether an expression of the statement is what the catalog keeps as `stored`.
  private func isSame(_ written: Syntax.Expression, _ stored: Syntax.Expression, _ table: TableDescriptor) -> Bool {
    if written == stored { return true }
    guard let known = try? rowValue(stored, table, .indexExpression),
      let given = try? rowValue(written, table, .indexExpression, isWritten: true)
    else { return false }
    return given.isSame(as: known)
  }

  // MARK: UPDATE and DELETE

  func assignments(
    _ list: [Syntax.Assignment], _ table: ChangeTarget, _ scope: Scope, _ event: TriggerKind = .update
  ) throws(SQLError) -> [(place: Int, value: TypedExpression)] {
    var result: [(place: Int, value: TypedExpression)] = []
    /// Sets a part of a column, or all of it where there is no path.
    func set(_ target: Syntax.ColumnTarget, _ value: TypedExpression) throws(SQLError) {
      let column = try self.column(target, table)
      guard !target.path.isEmpty else {
        return try set(column, try assign(value, column, nil, isInsert: false)!, at: target.position)
      }
      try checkWritable(CollectionOfOne(column), table, event)
      let before = result.firstIndex { $0.place == column.place }
      let base = before.map { result[$0].value } ?? .column(table.base + column.place, column.type)
      let changed = try put(value, at: target, in: base, column, scope, .update)
      if let before { result.remove(at: before) }
      if column.generated != nil { _ = try assign(changed, column, nil, isInsert: false) }
      try set(column, changed, at: target.position)
    }
    func set(_ column: ColumnDescriptor, _ value: TypedExpression, at position: Int) throws(SQLError) {
      try checkWritable(CollectionOfOne(column), table, event)
      guard !result.contains(where: { $0.place == column.place }) else {
        throw SQLError(
          .syntaxError, "multiple assignments to same column \"\(column.name)\"", position: place(position))
      }
      result.append((column.place, value))
      use(table, [column]) { $0.updated.formUnion($1) }
    }
    for assignment in list {
      switch assignment {
      case .single(let target, let expression) where !target.path.isEmpty:
        try refuseDefault(expression, target)
        try set(target, try bind(expression, scope, .update))
      case .single(let target, let expression):
        let column = try self.column(target, table)
        let value = try self.value(expression, column, scope)
        try set(column, value, at: target.position)
      case .multiple(let targets, let expression):
        switch expression.kind {
        case .row(let written, _):
          let parts = try expandingRows(written, scope, .update)
          guard parts.count == targets.count else {
            throw SQLError(
              .syntaxError, "number of columns does not match number of values", position: place(expression.position))
          }
          for (target, part) in zip(targets, parts) {
            guard target.path.isEmpty else {
              try refuseDefault(part, target)
              try set(target, try bind(part, scope, .update))
              continue
            }
            let column = try self.column(target, table)
            try set(column, try self.value(part, column, scope), at: target.position)
          }
        case .subquery(let query):
          let values = try rowSubquery(
            query, count: targets.count, scope, .update, at: place(expression.position))
          for (target, value) in zip(targets, values) { try set(target, value) }
        default:
          throw SQLError(
            .featureNotSupported,
            "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression",
            position: place(expression.position))
        }
      }
    }
    return result
  }

  /// What SET gives to a column: the expression, or the default.
  private func value(
    _ syntax: Syntax.Expression, _ column: ColumnDescriptor, _ scope: Scope
  ) throws(SQLError) -> TypedExpression {
    if let value = try given(syntax, column, nil, scope, .update) { return value }
    return try defaultValue(column)
  }

  private func update(_ update: Syntax.Update, _ parent: Scope?) throws(SQLError) -> BoundModification {
    let target = try changeTarget(update.table.name, .update, alias: update.alias, reads: true)
    use(target) { _, _ in }
    let reads = target.isView || update.mayReadColumns
    var bound = try changed(
      target, isOnly: update.table.only, update.with, update.from, update.condition, parent,
      guards: try visible(target, .update, reads: reads),
      kind: { (scope) throws(SQLError) in
        .update(BoundUpdate(assignments: try self.assignments(update.assignments, target, scope)))
      }, returning: update.returning)
    if case .update(let assignments) = bound.kind, assignments.assignments.isEmpty { bound.recheck = nil }
    bound.policies = try updateTests(target, reads: reads)
    return bound
  }

  private func delete(_ delete: Syntax.Delete, _ parent: Scope?) throws(SQLError) -> BoundModification {
    let target = try changeTarget(delete.table.name, .delete, alias: delete.alias, reads: true)
    use(target) { use, _ in use.required.insert(.delete) }
    let reads = target.isView || delete.condition?.mayReadColumns == true || delete.returning.mayReadColumns
    return try changed(
      target, isOnly: delete.table.only, delete.with, delete.using, delete.condition, parent,
      guards: try visible(target, .delete, reads: reads),
      kind: { (_) throws(SQLError) in .delete }, returning: delete.returning)
  }

  private func changed(
    _ target: ChangeTarget, isOnly: Bool, _ with: Syntax.With?, _ from: [Syntax.TableReference],
    _ condition: Syntax.Expression?, _ parent: Scope?, guards: [TypedExpression],
    kind: (Scope) throws(SQLError) -> BoundModification.Kind, returning: [Syntax.Target]
  ) throws(SQLError) -> BoundModification {
    let scope = Scope(parent: parent)
    if let with { try self.with(with, scope) }
    let (table, base) = (target.table, target.base)
    let remover = newSlot(SQLType(.xid))
    let name = target.isView ? table.name : target.item.alias
    scope.namespace = Namespace(items: [target.item], columns: target.item.columns)
    var plan: LogicalPlan
    if let view = target.triggered {
      plan = try triggeredRows(target, view)
    } else {
      plan = .scan(
        TableScan(
          table: table, base: base, alias: name, keySlot: target.key, isOnly: target.isOnly ?? isOnly, guards: guards))
    }
    for (index, condition) in target.conditions.enumerated() {
      plan = .filter(plan, condition)
      if target.barriers.contains(index + 1) { plan = .barrier(plan) }
    }
    if !from.isEmpty {
      let others = try self.from(from, scope)
      plan = .join(.inner, plan, others, condition: nil)
    }
    var conditions = guards + target.conditions
    if let condition {
      let bound = try self.condition(condition, scope, .whereClause, "WHERE")
      plan = .filter(plan, bound)
      conditions.append(bound)
    }
    let recheck: TypedExpression? =
      conditions.count > 1 ? TypedExpression(.and(conditions), SQLType(.bool)) : conditions.first
    let bound = try kind(scope)
    scope.namespace.items[0].row?.remover = remover
    return BoundModification(
      kind: bound, table: table, alias: name, base: base, keySlot: target.key, removerSlot: remover, source: plan,
      recheck: recheck, returning: try targets(returning, scope, .returning), checks: target.checks,
      isTriggered: target.triggered != nil)
  }
}

extension TypedExpression {
  /// The tree without positions: for expressions of the catalog, whose text is not the statement's.
  var withoutPositions: TypedExpression {
    func strip(_ expression: TypedExpression) -> TypedExpression {
      var copy = expression.mapChildren(strip)
      copy.position = nil
      return copy
    }
    return strip(self)
  }
}

// MARK: Expressions of the catalog

extension Binder {
  /// A scope in which column `c` of `table` is `.column(c.place)`: for checks, indexes and generated columns, which are
  /// evaluated over a row as it is stored.
  func rowScope(_ table: TableDescriptor, _ clause: Clause) -> Scope {
    let scope = Scope(parent: nil)
    let columns = table.live.map {
      ScopeColumn(
        name: $0.name, expression: .column($0.place, $0.type), table: table.id, number: $0.number, isPlain: true)
    }
    meanings?.isOverOneRow = true
    // A check may ask in which table it stands.
    let relation = clause == .check ? table.id : nil
    scope.namespace = Namespace(
      items: [RangeItem(alias: table.name, schema: nil, columns: columns, relation: relation, rowsOf: table.id)],
      columns: columns)
    return scope
  }

  /// A condition over a stored row.
  func rowCondition(
    _ tree: Syntax.Expression, _ table: TableDescriptor, _ clause: Clause, isWritten: Bool = false
  ) throws(SQLError) -> TypedExpression {
    try storedExpression(isWritten: isWritten) { () throws(SQLError) in
      try condition(tree, rowScope(table, clause), clause, clause == .check ? "CHECK" : "WHERE")
    }
  }

  /// A value over a stored row.
  func rowValue(
    _ tree: Syntax.Expression, _ table: TableDescriptor, _ clause: Clause, isWritten: Bool = false
  ) throws(SQLError) -> TypedExpression {
    try storedExpression(isWritten: isWritten) { () throws(SQLError) in
      try resolver.settle(try bind(tree, rowScope(table, clause), clause))
    }
  }
}
