internal import Syntax
internal import Values

/// Where an expression of the catalog stands, which says what its names and constants mean.
enum ExpressionSite: Hashable {
  /// A default of this type.
  case value(SQLType)
  case domainCheck(base: SQLType)
  /// A check or a publication's condition.
  case condition(table: ObjectID)
  /// Its results are stored, in an index or by a row's partition.
  case key(table: ObjectID)
  case generated(SQLType, table: ObjectID)
  case trigger(table: ObjectID)
  case policy(table: ObjectID)

  /// Whose rows it reads: a table's or a view's.
  var table: ObjectID? {
    switch self {
    case .value, .domainCheck: nil
    case .condition(let id), .key(let id), .generated(_, let id), .trigger(let id), .policy(let id): id
    }
  }
}

extension Binder {
  /// Binds a stored expression; `meanings`, if there are any, are noted of it.
  ///
  /// - Parameter shape: its table, where that is to be another than the catalog has.
  @discardableResult
  func bind(
    stored tree: Syntax.Expression, at site: ExpressionSite, over shape: TableDescriptor? = nil
  ) throws(SQLError) -> Volatility {
    let noted = meanings
    readStored(catalog.storedPath)
    meanings = noted
    func table(_ id: ObjectID) throws(SQLError) -> TableDescriptor {
      guard let table = shape ?? catalog.tables[id] ?? catalog.viewRows[id] else {
        throw SQLError(.internalError, "table \(id) is not there")
      }
      return table
    }
    func assigned(_ scope: Scope, _ clause: Clause, _ type: SQLType) throws(SQLError) -> Volatility {
      let value = try storedExpression(isWritten: true) { () throws(SQLError) in try bind(tree, scope, clause) }
      if !type.id.isPolymorphic { _ = try resolver.coerce(value, to: SQLType(type.id), .assignment) }
      return value.volatility
    }
    switch site {
    case .value(let type): return try assigned(Scope(parent: nil), .defaultValue, type)
    case .generated(let type, let id): return try assigned(rowScope(try table(id), .check), .check, type)
    case .domainCheck(let base):
      _ = try domainCondition(tree, base, isWritten: true)
      return .volatile
    case .condition(let id), .key(let id): return try rowValue(tree, try table(id), .check, isWritten: true).volatility
    case .trigger(let id): return try triggerCondition(tree, try table(id), isWritten: true).volatility
    case .policy(let id):
      let table = try table(id)
      return try policyCondition(tree, table, at: newSlots(table.columns.map(\.type))).volatility
    }
  }
}
