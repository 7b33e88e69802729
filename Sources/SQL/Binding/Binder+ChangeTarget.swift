internal import Syntax
internal import Values

// What INSERT, UPDATE and DELETE change: a table, or the table below views that select from one relation each.
//
//   the named view ─▶ … ─▶ a view ─▶ the table         whose row lies in the slots `base + place`
//
// 1. A view's columns are expressions over the columns of what is below it; those that are plain columns can be written.
// 2. Its condition says which rows there are to be changed, and WITH CHECK OPTION which may be left behind.
// 3. The named view asks for the rights of who writes; what a view reads and changes asks for its owner's.
// 4. A view with an INSTEAD OF trigger for the statement is changed by its functions: it stands for the table.

/// What a statement that changes rows names, and the table whose rows it changes.
struct ChangeTarget {
  /// A relation on the way down, with the columns that it has there, and who asks for it.
  struct Layer {
    let relation: Relation
    let rights: Rights?
    let columns: [ScopeColumn]
  }

  /// The table whose rows are changed; the shape of a view's rows where triggers do it.
  let table: TableDescriptor
  let base: FrameSlot
  /// Where the key of the row goes.
  let key: FrameSlot
  /// The view whose triggers change its rows.
  var triggered: ViewDescriptor?
  /// The relation that is named first, what is changed last.
  var layers: [Layer]
  /// The named relation's row as an item of the scope.
  var item: RangeItem
  /// Whether the innermost view says ONLY; nil without views, where the statement does.
  var isOnly: Bool?
  /// What the views show: their conditions, the innermost first.
  var conditions: [TypedExpression] = []
  /// How many of them lie within a view with `security_barrier`, for each of those.
  var barriers: Set<Int> = []
  /// What a row that was written must satisfy, in this order.
  var checks: [ViewCheck] = []

  var name: String { layers[0].relation.name }
  var isView: Bool { if case .view = layers[0].relation { true } else { false } }

  /// The columns of the named relation by the columns that they are of the table; those that are none have number 0.
  var columns: [ColumnDescriptor] {
    guard isView else { return table.live }
    return item.columns.map { column in
      guard let slot = column.expression.columnSlot, table.columns.indices.contains(slot - base) else {
        return ColumnDescriptor(number: 0, name: column.name, type: column.expression.type)
      }
      var own = table.columns[slot - base]
      own.name = column.name
      return own
    }
  }
}

extension Binder {
  /// The target that `name` means.
  ///
  /// - Parameters:
  ///   - event: insert, update or delete.
  ///   - reads: whether the statement reads the rows, for which the views' owners need rights as well.
  func changeTarget(
    _ name: Syntax.QualifiedName, _ event: TriggerKind, alias: Syntax.Name?, reads: Bool
  ) throws(SQLError) -> ChangeTarget {
    let relation = try relation(name)
    if case .table(let table) = relation, table.materialized != nil {
      throw SQLError(.wrongObjectType, "cannot change materialized view \"\(table.name)\"")
    }
    if case .view = relation {
    } else {
      _ = try table(name, for: event == .insert ? "insert into" : event == .update ? "update" : "delete from")
    }
    let schema = alias == nil ? catalog.schema(relation.schema)?.name : nil
    let target = try below(relation, event, alias?.text ?? relation.name, schema, nil, reads: reads, cascades: false)
    if target.isView { use(target) { _, _ in } }
    return target
  }

  /// The row that ON CONFLICT proposes, in the shape of the target.
  func excluded(_ target: ChangeTarget, at base: FrameSlot) throws(SQLError) -> RangeItem {
    var item = try below(
      target.layers[0].relation, .insert, "excluded", nil, (base, target.key), reads: true, cascades: false
    ).item
    item.row = nil
    return item
  }

  /// Notes what is done to the relations of a target: `columns`, where any are written.
  func use(
    _ target: ChangeTarget, _ columns: [ColumnDescriptor] = [], _ change: (inout RelationUse, Set<Int>) -> Void
  ) {
    for (depth, layer) in target.layers.enumerated() {
      guard let rights = layer.rights, !rights.isSuperuser else { continue }
      let numbers = columns.compactMap { column in
        layer.columns.first {
          depth == 0 ? $0.name == column.name : $0.expression.columnSlot == target.base + column.place
        }?.number
      }
      uses.add(layer.relation, rights) { change(&$0, Set(numbers)) }
    }
  }

  // MARK: The way down

  private func below(
    _ relation: Relation, _ event: TriggerKind, _ alias: String, _ schema: String?,
    _ slots: (base: FrameSlot, key: FrameSlot)?, reads: Bool, cascades: Bool
  ) throws(SQLError) -> ChangeTarget {
    relationsUsed.insert(relation.id)
    switch relation {
    case .table(let table): return rows(of: table, relation, alias, schema, slots)
    case .view(let view):
      if let table = catalog.viewRows[view.id], catalog.replaces(event, view) {
        var target = rows(of: table, relation, alias, schema, slots)
        target.triggered = view
        target.item.row = nil
        return target
      }
      return try through(view, event, alias, schema, slots, reads: reads, cascades: cascades)
    default: throw Binder.undefinedRelation(Syntax.QualifiedName([relation.name]))
    }
  }

  private func rows(
    of table: TableDescriptor, _ relation: Relation, _ alias: String, _ schema: String?,
    _ slots: (base: FrameSlot, key: FrameSlot)?
  ) -> ChangeTarget {
    let base = slots?.base ?? newSlots(table.columns.map(\.type))
    let key = slots?.key ?? newSlot(.bytea)
    var item = target(table, alias: alias, base: base, schema: schema)
    item.row = (key, table.primaryIndex == nil, nil)
    if case .table = relation { item.relation = table.id }
    return ChangeTarget(
      table: table, base: base, key: key,
      layers: [ChangeTarget.Layer(relation: relation, rights: rights, columns: item.columns)], item: item)
  }

  private func through(
    _ view: ViewDescriptor, _ event: TriggerKind, _ alias: String, _ schema: String?,
    _ slots: (base: FrameSlot, key: FrameSlot)?, reads: Bool, cascades: Bool
  ) throws(SQLError) -> ChangeTarget {
    let simple: SimpleView
    do throws(SimpleView.Obstacle) {
      simple = try SimpleView(view, catalog)
    } catch { throw Binder.notUpdatable(view, event, error.reason) }
    // Who names the view is asked before its owner is.
    use(.view(view)) { _ in }
    let isCascaded = cascades || view.checkOption == .cascaded
    let own = rights
    var target = try within(view) { () throws(SQLError) in
      let relation = try self.relation(simple.source.relation.name)
      if reads { use(relation) { $0.isRead = true } }
      let name = simple.source.alias?.name ?? relation.name
      let shown = simple.source.alias == nil ? catalog.schema(relation.schema)?.name : nil
      var target = try below(relation, event, name, shown, slots, reads: reads, cascades: isCascaded)
      target.isOnly = target.isOnly ?? simple.source.relation.only
      let (row, rowsOf) = (target.item.row, target.item.rowsOf)
      target.item = try item(name, shown, target.item.columns, simple.source.alias)
      (target.item.row, target.item.rowsOf) = (row, rowsOf)
      // Who only adds rows reads nothing of the table. Subqueries read other rows, and need their rights.
      for place in target.item.columns.indices where !reads { target.item.columns[place].table = nil }
      let scope = Scope(parent: nil)
      scope.namespace = Namespace(items: [target.item], columns: target.item.columns)
      let outputs = try targets(simple.select.targets, scope, .select)
      var columns: [ScopeColumn] = []
      for (place, column) in view.columns.enumerated() where place < outputs.count {
        columns.append(
          ScopeColumn(
            name: column.name, expression: try resolver.settle(outputs[place].expression).withoutPositions,
            table: view.id, number: place + 1))
      }
      let condition = try simple.select.condition.map { (condition) throws(SQLError) in
        try self.condition(condition, scope, .whereClause, "WHERE").withoutPositions
      }
      if let condition { target.conditions.append(condition) }
      if view.isBarrier { target.barriers.insert(target.conditions.count) }
      if isCascaded || view.checkOption != nil, let condition {
        target.checks.append(ViewCheck(view: view.name, condition: condition))
      }
      target.item = RangeItem(alias: alias, schema: schema, columns: columns, row: row)
      return target
    }
    target.layers.insert(ChangeTarget.Layer(relation: .view(view), rights: own, columns: target.item.columns), at: 0)
    if event != .delete, !target.columns.contains(where: { $0.number > 0 }) {
      throw Binder.notUpdatable(
        view, event, "Views that have no updatable columns are not automatically updatable.")
    }
    return target
  }

  private static func notUpdatable(_ view: ViewDescriptor, _ event: TriggerKind, _ reason: String) -> SQLError {
    let (verb, doing, word) =
      event == .insert
      ? ("insert into", "inserting into", "INSERT")
      : event == .update ? ("update", "updating", "UPDATE") : ("delete from", "deleting from", "DELETE")
    return SQLError(
      .objectNotInState, "cannot \(verb) view \"\(view.name)\"", detail: reason,
      hint:
        "To enable \(doing) the view, provide an INSTEAD OF \(word) trigger or an unconditional ON \(word) DO INSTEAD rule."
    )
  }

  /// - Throws: 0A000 for a view's column that is none of the table; 42601 where two are the same one.
  func checkWritable(
    _ columns: some Collection<ColumnDescriptor>, _ target: ChangeTarget, _ event: TriggerKind
  ) throws(SQLError) {
    guard target.isView else { return }
    var seen: Set<Int> = []
    for column in columns {
      guard column.number > 0 else {
        let verb = event == .insert ? "insert into" : "update"
        throw SQLError(
          .featureNotSupported, "cannot \(verb) column \"\(column.name)\" of view \"\(target.name)\"",
          detail: "View columns that are not columns of their base relation are not updatable.")
      }
      guard seen.insert(column.number).inserted else {
        throw SQLError(
          .syntaxError, "multiple assignments to same column \"\(target.table.column(column.number).name)\"")
      }
    }
  }

  /// The rows of a view as the source of a statement that its triggers carry out: its columns in the target's slots.
  func triggeredRows(_ target: ChangeTarget, _ view: ViewDescriptor) throws(SQLError) -> LogicalPlan {
    let name = Syntax.QualifiedName([catalog.schema(view.schema)?.name ?? "public", view.name])
    // What is done to the view is noted with the target.
    let (plan, item) = try self.view(
      view, Syntax.RelationReference(relation: Syntax.RelationName(name: name)))
    return .project(plan, item.columns.enumerated().map { (target.base + $0, $1.expression) })
  }
}

extension CatalogSnapshot {
  /// Whether triggers of the view stand for `event`.
  func replaces(_ event: TriggerKind, _ view: ViewDescriptor) -> Bool {
    (triggers[view.id] ?? []).contains { $0.kind.isSuperset(of: [.insteadOf, event]) }
  }
}

extension TableDescriptor {
  /// The rows of a view, as its triggers are shown them.
  convenience init(rowsOf view: ViewDescriptor) {
    let columns = view.columns.enumerated().map { ColumnDescriptor(number: $0 + 1, name: $1.name, type: $1.type) }
    self.init(
      TableRecord(
        id: view.id, name: view.name, schema: view.schema, owner: view.owner, storage: view.id, columns: columns),
      indexes: [])
  }
}
