internal import Syntax
internal import Values

// ALTER TABLE … ALTER COLUMN … TYPE.

extension DefinitionRunner {
  /// Columns get their types together: USING reads the row as it was before all of them.
  func retype(_ actions: [Syntax.AlterAction], _ id: ObjectID, isOnly: Bool) throws(SQLError) {
    var rewritten: [ObjectID: Set<Int>] = [:]
    try retype(actions, id, isOnly: isOnly, &rewritten)
    try validateKeys(over: rewritten)
  }

  /// - Parameter rewritten: the tables that have had their turn, with the columns whose values were written again.
  private func retype(
    _ actions: [Syntax.AlterAction], _ id: ObjectID, isOnly: Bool, _ rewritten: inout [ObjectID: Set<Int>]
  ) throws(SQLError) {
    guard rewritten[id] == nil, let known = try catalog().tables[id] else { return }
    if !isOnly {
      try forChildren(of: known) { (child) throws(SQLError) in
        try self.retype(actions, child.id, isOnly: false, &rewritten)
      }
    }
    guard let table = try catalog().tables[id] else { return }
    let binder = try session.makeBinder()
    var changes: [Retyping] = []
    for action in actions {
      guard case .setType(let name, let written, let collation, let using) = action.kind else { continue }
      let type = try TypeBinding.type(written)
      try requireUsage(of: type)
      try checkCollation(collation, of: type)
      let column = try column(name, table)
      guard !changes.contains(where: { $0.column.number == column.number }) else {
        throw SQLError(.featureNotSupported, "cannot alter type of column \"\(column.name)\" twice")
      }
      try mayRetype(column, table, type)
      if column.type == type, using == nil { continue }
      let value = try self.value(of: column, as: type, using, table, binder)
      let ignoresZone = try self.ignoresZone(of: column, table)
      let unchecked = type.domain == 0 ? value : try self.value(of: column, as: type.base, using, table, binder)
      changes.append(
        Retyping(
          name: name, column: column, type: type, value: try CompiledExpression(value.withoutPositions),
          isWidening: unchecked.isPlainCast(of: column, ignoresZone: ignoresZone)
            && type.widens(column.type, ignoresZone: ignoresZone),
          defaultValue: try defaultRetyped(column, to: type, binder)))
    }
    rewritten[id] = try write(changes, table)
    if changes.contains(where: { $0.type.id != $0.column.type.id }) { try pinTimes(of: id) }
    try recollate(actions, id)
  }

  /// A constant beside a column that has got a zone needs one, too, or each session would read it in its own.
  private func pinTimes(of id: ObjectID) throws(SQLError) {
    try rewriteExpressions(of: catalog().around([id])) { (stored, site) throws(SQLError) in
      guard site.table == id else { return stored }
      let (tree, binder) = (try SQLParser.parseExpression(stored.text), try session.makeBinder(checksRights: false))
      binder.meanings = Meanings()
      binder.noteTimes()
      guard (try? binder.bind(stored: tree, at: site)) != nil, let times = binder.meanings?.times, !times.isEmpty else {
        return stored
      }
      binder.meanings = Meanings()
      binder.meanings?.times = times
      return binder.stored(tree)
    }
  }

  /// TYPE without COLLATE is the type's own collation.
  private func recollate(_ actions: [Syntax.AlterAction], _ id: ObjectID) throws(SQLError) {
    for action in actions {
      guard case .setType(let name, _, let written, _) = action.kind, let table = try catalog().tables[id] else {
        continue
      }
      let collation = SystemCatalog.declared(written)
      if try column(name, table).collation != collation { try change(name, table) { $0.collation = collation } }
    }
  }

  /// A column with its new type.
  private struct Retyping {
    let name: Syntax.Name
    let column: ColumnDescriptor
    let type: SQLType
    let value: CompiledExpression
    /// Whether every value stays as it lies.
    let isWidening: Bool
    let defaultValue: StoredExpression?
  }

  private func mayRetype(
    _ column: ColumnDescriptor, _ table: TableDescriptor, _ type: SQLType
  ) throws(SQLError) {
    try refuseInherited(column, table, "alter")
    try refuseShared(column, table, "alter")
    try refuseKeyColumn(column, table, "alter")
    if let view = try views(reading: column, of: table).first {
      throw SQLError(
        .featureNotSupported, "cannot alter type of a column used by a view or rule",
        detail: "rule _RETURN on view \(view.name) depends on column \"\(column.name)\"")
    }
    if let (_, policy) = try policies(reading: column, of: table).first {
      throw SQLError(
        .featureNotSupported, "cannot alter type of a column used in a policy definition",
        detail: "policy \(policy.name) on table \(table.name) depends on column \"\(column.name)\"")
    }
    guard column.identity == nil || [.int2, .int4, .int8].contains(type.id) else {
      throw SQLError(.invalidParameterValue, "identity column type must be smallint, integer, or bigint")
    }
  }

  /// What a column's values become.
  private func value(
    of column: ColumnDescriptor, as type: SQLType, _ using: Syntax.Expression?, _ table: TableDescriptor,
    _ binder: Binder
  ) throws(SQLError) -> TypedExpression {
    let rows = try catalog().rowType(of: table.id)
    try refuseStored(rows, as: "table", table.name)
    try refuse(type, within: rows)
    if let using {
      let bound = try binder.bind(using, binder.rowScope(table, .alterUsing), .alterUsing)
      guard bound.type.id == .unknown || binder.resolver.canCoerce(bound.type.id, to: type.id, .assignment) else {
        throw SQLError(
          .datatypeMismatch,
          "result of USING clause for column \"\(column.name)\" cannot be cast automatically to type \(type.description)",
          hint: "You might need to add an explicit cast.")
      }
      return try binder.resolver.coerce(bound, to: type, .assignment)
    }
    guard binder.resolver.canCoerce(column.type.id, to: type.id, .assignment) else {
      throw SQLError(
        .datatypeMismatch, "column \"\(column.name)\" cannot be cast automatically to type \(type.description)",
        hint: "You might need to specify \"USING \(column.name)::\(type.description)\".")
    }
    return try binder.resolver.coerce(.column(column.place, column.type), to: type, .assignment)
  }

  /// - Returns: the columns that may have other values now.
  private func write(_ changes: [Retyping], _ table: TableDescriptor) throws(SQLError) -> Set<Int> {
    guard !changes.isEmpty else { return [] }
    var record = table.record
    for change in changes {
      record.columns[change.column.place].type = change.type
      record.columns[change.column.place].defaultValue = change.defaultValue
    }
    let shape = TableDescriptor(record, indexes: [])
    let indexes = try table.indexes.map { (index) throws(SQLError) in try retyped(index, for: shape) }
    try checkExpressions(over: shape)
    // Another type may find another function of the user's.
    let staysInPlace =
      changes.allSatisfy(\.isWidening)
      && (changes.allSatisfy { $0.type.id == $0.column.type.id } || !computes(table, by: \.callsUsersFunction))
      && zip(indexes.flatMap(\.keys), table.indexes.flatMap(\.keys)).allSatisfy {
        $0.type.id == $1.type.id || $0.type.widens($1.type, ignoresZone: true)
      }
    if staysInPlace {
      try lockForChange(table)
      try checkDomains(changes.filter { $0.type.domain != 0 }, table)
      try put([.table(record)] + indexes.map { .index($0) })
      return []
    }
    for change in changes { record.columns[change.column.place].missing = .null }
    // The rows as they are stored, with the indexes as they will be.
    let source = TableDescriptor(table.record, indexes: indexes)
    try rewrite(source, into: record, primary: nil, altered: changes.map(\.column.number)) {
      (old, new, context) throws(SQLError) in
      for change in changes { new[change.column.place] = try change.value.value(old.frame, &context) }
    }
    try requireDistinct(try self.table(table.id).indexes)
    for change in changes where change.column.identity != nil {
      try retypeIdentity(change.name, table, to: change.type)
    }
    return Set(changes.map(\.column.number) + table.live.filter { $0.generated != nil }.map(\.number))
  }

  /// Values that stay where they are must pass the checks of their new domains.
  private func checkDomains(_ changes: [Retyping], _ table: TableDescriptor) throws(SQLError) {
    guard !changes.isEmpty else { return }
    let (_, evaluator) = try makeEvaluator()
    try forEachRow(table, reading: changes.map(\.column.place).sorted()) { (row, _) throws(SQLError) in
      evaluator.arena.reset()
      for change in changes { _ = unsafe try change.value.value(row.frame, &evaluator.context) }
    }
  }

  /// What reads the table's rows must take the new types, and what is stored must still be the same for every session:
  /// the date of a timestamp is, that of a timestamptz is not.
  private func checkExpressions(over shape: TableDescriptor) throws(SQLError) {
    let binder = try session.makeBinder(checksRights: false)
    try forEachExpression(of: catalog().around([shape.id])) { (stored, site) throws(SQLError) in
      guard site.table == shape.id, let old = try? binder.bind(stored: stored.tree, at: site) else { return }
      guard try binder.bind(stored: stored.tree, at: site, over: shape) != old, old == .immutable else { return }
      let detail = "With the new type, \(stored.text) is not the same for every session."
      switch site {
      case .key:
        throw SQLError(
          .invalidObjectDefinition, "functions in index expression must be marked IMMUTABLE", detail: detail)
      case .generated:
        throw SQLError(.invalidObjectDefinition, "generation expression is not immutable", detail: detail)
      default: break
      }
    }
  }

  /// Columns that refer, or are referred to, may have other values. When all partitions have their new types.
  private func validateKeys(over rewritten: [ObjectID: Set<Int>]) throws(SQLError) {
    let catalog = try catalog()
    var keys: [ObjectID: (key: ForeignKey, table: ObjectID)] = [:]
    for (id, columns) in rewritten {
      for key in try table(id).foreignKeys where !columns.isDisjoint(with: key.columns) { keys[key.id] = (key, id) }
      for reference in catalog.referencing[id] ?? [] where !columns.isDisjoint(with: reference.key.referencedColumns) {
        keys[reference.key.id] = (reference.key, reference.table)
      }
    }
    for (key, id) in keys.values.sorted(by: { $0.key.id < $1.key.id }) {
      let (child, parent) = (try table(id), try table(key.referencedTable))
      try checkTypes(key, child, parent)
      guard key.isValidated, !child.isPartitioned else { continue }
      try lockForChange(child)
      try validate(key, child, parent)
    }
  }

  /// Whether a timestamp is the same with and without its zone: in UTC, where nothing is computed of it or compared with it.
  private func ignoresZone(of column: ColumnDescriptor, _ table: TableDescriptor) throws(SQLError) -> Bool {
    guard [.timestamp, .timestamptz].contains(column.type.id), session.textFormat.timeZone.isUTC,
      column.generated == nil
    else { return false }
    let keys =
      try table.foreignKeys.flatMap(\.columns) + catalog().references(to: table).flatMap(\.key.referencedColumns)
    return !keys.contains(column.number) && !computes(table) { $0.columnsUsed.contains(column.place) }
  }

  /// Whether an index, a generated column or a check of the table has such an expression.
  func computes(_ table: TableDescriptor, by isSuch: (TypedExpression) -> Bool) -> Bool {
    let indexed = table.indexes.flatMap { $0.keys.map(\.expression) + [$0.predicate] }
    guard let binder = try? session.makeBinder() else { return true }
    return (indexed + table.live.map(\.generated) + table.checks.map(\.expression)).contains { stored in
      guard let stored else { return false }
      guard let bound = try? binder.rowValue(stored.tree, table, .check) else { return true }
      return isSuch(bound)
    }
  }

  /// The column's default for its new type: what it was in the old one, cast.
  private func defaultRetyped(
    _ column: ColumnDescriptor, to type: SQLType, _ binder: Binder
  ) throws(SQLError) -> StoredExpression? {
    guard let stored = column.defaultValue else { return nil }
    let bound = try binder.storedExpression { () throws(SQLError) in
      try binder.bind(stored.tree, Scope(parent: nil), .defaultValue)
    }
    // A constant without a type of its own has the column's.
    let isLiteral = bound.type.id == .unknown
    let source = isLiteral ? column.type.id : bound.type.id
    guard binder.resolver.canCoerce(source, to: type.id, .assignment) else {
      throw SQLError(
        .datatypeMismatch,
        "default for column \"\(column.name)\" cannot be cast automatically to type \(type.description)")
    }
    let changes = isLiteral && (source.category != .string || type.id.category != .string)
    // It keeps the digits that the old column had no room for.
    let old = [.numeric, .time, .timetz, .timestamp, .timestamptz].contains(source) ? SQLType(source) : column.type
    return changes ? try StoredExpression(text: "(\(stored.text))::\(old.description)") : stored
  }

  /// The index with the types that its columns and expressions have in `table`.
  func retyped(_ index: IndexDescriptor, for table: TableDescriptor) throws(SQLError) -> IndexDescriptor {
    let binder = try session.makeBinder()
    var copy = index
    for (place, key) in index.keys.enumerated() {
      let bound = try key.expression.map { (stored) throws(SQLError) in
        try binder.rowValue(stored.tree, table, .indexExpression)
      }
      guard let type = bound?.type ?? key.column.map({ table.column($0).type }), type != key.type else { continue }
      copy.keys[place].type = type
      copy.keys[place].items = key.items?.kept(for: type, index.method)
      if key.items == nil || key.items == .spans {
        try checkOrderable(type, at: 0)
      } else if copy.keys[place].items == nil {
        copy.keys[place].items = try usualItems(for: type, index.method)
      }
    }
    return copy
  }
}

extension TypedExpression {
  /// Whether it is the column under at most a cast and a modifier: `USING name::varchar(80)`, as migrations write it.
  fileprivate func isPlainCast(of column: ColumnDescriptor, ignoresZone: Bool) -> Bool {
    switch node {
    case .column(let place): place == column.place
    case .cast(_, .function) where !ignoresZone: false
    case .cast(let inner, .relabel), .cast(let inner, .modifier), .cast(let inner, .function):
      type.widens(column.type, ignoresZone: ignoresZone) && inner.isPlainCast(of: column, ignoresZone: ignoresZone)
    default: false
    }
  }
}
