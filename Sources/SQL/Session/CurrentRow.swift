internal import Syntax
internal import Values

// `UPDATE t … WHERE CURRENT OF c`: the row of t that the cursor c stands on.
//
// The query of a cursor that may be meant gives the primary key of its table behind its columns (ctid where there is none),
// which nobody else sees: one FOR UPDATE, and in a function that says CURRENT OF any. The statement then asks for the row with
// that key, as if the key had been written down, so it is found as quickly.

extension Cursor {
  /// The table whose rows can be named by where the cursor stands.
  struct Target: Equatable {
    let table: ObjectID
    /// What stands behind the columns: the key's, or ctid.
    let names: [String]
  }
}

extension SQLSession {
  /// The query of a cursor with the key of its table behind its columns; nil where a row is not one of one table's, or nobody
  /// will name it.
  func updatable(
    _ prepared: PreparedStatement, isNamed: Bool = false
  ) throws(SQLError) -> (PreparedStatement, Cursor.Target)? {
    guard case .query(var query)? = prepared.statement, isNamed || !query.locking.isEmpty, query.with == nil,
      case .select(var select) = query.body,
      select == Syntax.Select(targets: select.targets, from: select.from, condition: select.condition),
      select.from.count == 1, case .relation(let reference) = select.from[0], reference.asOf == nil,
      reference.alias?.columns.isEmpty != false,
      case .table(let table)? = try catalog().relation(reference.relation.name, searchPath: searchPath)
    else { return nil }
    let keys = table.primaryKeyColumns.map { table.column($0).name }
    let target = Cursor.Target(table: table.id, names: keys.isEmpty ? ["ctid"] : keys)
    if let known = prepared.withKey, known.target == target { return known }
    let alias = reference.alias?.name ?? table.name
    select.targets += target.names.map { Syntax.Target(expression: Syntax.Expression(.column([alias, $0]))) }
    query.body = .select(select)
    let changed = prepared.part(.query(query))
    // A query of aggregates gives no rows of the table.
    do throws(SQLError) { _ = try runner(changed) } catch  where error.state == .groupingError { return nil }
    prepared.withKey = (changed, target)
    return (changed, target)
  }

  /// A part of the key of the row that a cursor stands on, in `arena`.
  ///
  /// - Throws: 34000 where there is no such cursor; 24000 where it stands on no row, or on none of this table.
  func currentKey(
    of name: String, _ table: ObjectID, _ place: Int, into arena: Arena
  ) throws(SQLError) -> Value {
    guard let cursor = cursors[name] else { throw SQLSession.noCursor(Syntax.Name(name)) }
    let state = SQLState(rawValue: "24000")
    guard let target = cursor.target, target.table == table else {
      let relation = try catalog().relation(table)?.name ?? "?"
      if case .query(let query) = cursor.statement, !query.locking.isEmpty {
        throw SQLError(
          state, "cursor \"\(name)\" does not have a FOR UPDATE/SHARE reference to table \"\(relation)\"")
      }
      throw SQLError(
        state, "cursor \"\(name)\" is not a simply updatable scan of table \"\(relation)\"",
        hint: "Declare it FOR UPDATE, over this table alone.")
    }
    guard cursor.position >= 1, cursor.position <= cursor.rows.count,
      let row = try cursor.rows.row(again: cursor.position)
    else { throw SQLError(state, "cursor \"\(name)\" is not positioned on a row") }
    return row[cursor.columns.count + place].copied(into: arena)
  }
}

extension Binder {
  /// `WHERE CURRENT OF name`, as a condition on the key of the changed table.
  func currentRow(
    _ name: String, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    guard let item = scope.namespace.items.first(where: { $0.row != nil && $0.rowsOf != nil }), let id = item.rowsOf,
      let table = catalog.tables[id]
    else {
      throw SQLError(.featureNotSupported, "WHERE CURRENT OF is not supported for this relation", position: position)
    }
    // In a function a cursor's variable holds the cursor's name.
    let variable = variables?.scope.namespace.columns.first { $0.name == name }?.expression
    let cursor =
      try variable.map { (value) throws(SQLError) in
        try resolver.coerce(value, to: .text, .assignment, at: position)
      } ?? TypedExpression.constant(.text(name), .text, at: position)
    func key(_ place: Int, _ type: SQLType) -> TypedExpression {
      let function = ScalarFunction("cursor_row", [.text], returns: type.id, .stable, strict: false) {
        (a, c) throws(SQLError) in
        let services = try ExecutionState.of(c).services
        return try services.currentKey(of: a[0].isNull ? "" : a[0].string, id, place, into: c.arena)
      }
      return TypedExpression(.call(function, [cursor]), SQLType(type.id), at: position)
    }
    let columns = table.primaryKeyColumns
    guard !columns.isEmpty else {
      guard let identity = try systemColumn("ctid", of: item, clause, at: position) else {
        throw SQLError(.featureNotSupported, "WHERE CURRENT OF is not supported for this relation", position: position)
      }
      return try resolver.builtInCall("=", identity, key(0, identity.type), at: position)
    }
    var conditions: [TypedExpression] = []
    for (place, number) in columns.enumerated() {
      guard let column = item.columns.first(where: { $0.number == number }) else { continue }
      note(column)
      conditions.append(
        try resolver.builtInCall("=", column.expression, key(place, column.expression.type), at: position))
    }
    return try resolver.and(conditions, at: position)
  }
}
