internal import Syntax
internal import Values

// Materialized views: tables whose rows a query gives, when the view is made and whenever it is refreshed.
//
// REFRESH writes the rows to a new place, as TRUNCATE does: who reads meanwhile goes on with the old ones, with or without
// CONCURRENTLY, which therefore asks for its unique index and does nothing else.

extension DefinitionRunner {
  func createMaterializedView(_ create: Syntax.CreateTableAs) throws(SQLError) -> String {
    guard case .query(let written) = create.source else {
      throw SQLError(.featureNotSupported, "this query is not supported", position: place(create.position))
    }
    try checkHints(create.options)
    let schema = try schema(for: create.name)
    guard try isFree(create.name.name, schema, ifNotExists: create.ifNotExists, at: create.name.position) else {
      return "CREATE MATERIALIZED VIEW"
    }
    let binder = try definingBinder()
    // They are refused below, in other words.
    binder.resolver.allowsParameters = true
    binder.noteLiterals()
    let bound = try binder.bind(written, parent: nil)
    guard binder.resolver.parameterTypes.isEmpty else {
      throw SQLError(.featureNotSupported, "materialized views may not be defined using bound parameters")
    }
    let dependencies = binder.relationsUsed.union(binder.resolver.relationsNamed).union(binder.typesUsed)
    guard !dependencies.contains(where: { session.temporary?.records[$0] != nil }) else {
      throw SQLError(.featureNotSupported, "materialized views must not use temporary tables or views")
    }
    guard create.columns.count <= bound.columns.count else {
      throw SQLError(.syntaxError, "too many column names were specified")
    }
    let id = try newID()
    var record = TableRecord(
      id: id, name: create.name.name, schema: schema.id, owner: try newOwner(), storage: id)
    for (index, column) in bound.columns.enumerated() {
      let name = index < create.columns.count ? create.columns[index].text : column.name
      guard !record.columns.contains(where: { $0.name == name }) else {
        throw SQLError(.duplicateColumn, "column \"\(name)\" specified more than once")
      }
      let type = try binder.resolver.settle(column.expression).type
      record.columns.append(ColumnDescriptor(number: index + 1, name: name, type: type))
    }
    let path = try lastingPath()
    let query = binder.stored(binder.writtenOut(written), path)
    record.materialized = MaterializedQuery(
      text: query.description, query: query,
      searchPath: path,
      dependencies: dependencies.sorted(), isPopulated: create.withData)
    let final = record
    try apply { changes throws(SQLError) in
      changes.put(.table(final))
      try applyDefaultAccess(.table, id, owner: final.owner, schema: schema.id, &changes)
    }
    return create.withData ? "SELECT \(try fillView(id))" : "CREATE MATERIALIZED VIEW"
  }

  func refresh(_ refresh: Syntax.RefreshView) throws(SQLError) -> String {
    let tag = "REFRESH MATERIALIZED VIEW"
    guard let relation = try catalog().relation(refresh.name, searchPath: session.searchPath) else {
      throw Binder.undefinedRelation(refresh.name)
    }
    guard case .table(let table) = relation, let materialized = table.materialized else {
      throw SQLError(.featureNotSupported, "\"\(relation.name)\" is not a materialized view")
    }
    guard try session.rights().owns(table.owner) else { throw Rights.notOwner("materialized view", table.name) }
    if refresh.concurrently {
      guard materialized.isPopulated else {
        throw SQLError(
          .featureNotSupported, "CONCURRENTLY cannot be used when the materialized view is not populated")
      }
      guard refresh.withData else {
        throw SQLError(.syntaxError, "CONCURRENTLY and WITH NO DATA options cannot be used together")
      }
      let hasKey = table.indexes.contains { index in
        index.isUnique && index.predicate == nil && index.keys.allSatisfy { $0.column != nil }
      }
      guard hasKey else {
        let schema = try catalog().schema(table.schema)?.name ?? ""
        throw SQLError(
          .objectNotInState,
          "cannot refresh materialized view \"\(SQLWriter.quoted(schema)).\(SQLWriter.quoted(table.name))\" concurrently",
          hint:
            "Create a unique index with no WHERE clause on one or more columns of the materialized view.")
      }
    }
    try lockForChange(table)
    var record = table.record
    record.storage = try newID()
    record.materialized?.isPopulated = refresh.withData
    var indexes: [IndexDescriptor] = []
    for index in table.indexes {
      var fresh = index
      fresh.storage = try newID()
      indexes.append(fresh)
    }
    let final = record
    let all = indexes
    try apply { changes in
      changes.put(.table(final))
      for index in all { changes.put(.index(index)) }
    }
    if refresh.withData {
      _ = try fillView(table.id)
      for index in all { try fill(index, table.id) }
    }
    try deleteAll(table.storage)
    for index in table.indexes { try deleteAll(index.storage) }
    return tag
  }

  /// Writes the rows of the view's query, for which its owner needs the rights; its indexes are not touched.
  private func fillView(_ id: ObjectID) throws(SQLError) -> Int {
    let catalog = try catalog()
    guard let table = catalog.tables[id], let materialized = table.materialized else { return 0 }
    return try session.restricted(to: table.owner) { () throws(SQLError) in try fill(table, by: materialized) }
  }

  private func fill(_ table: TableDescriptor, by materialized: MaterializedQuery) throws(SQLError) -> Int {
    let binder = try session.makeBinder()
    binder.readStored(materialized.searchPath)
    let plan = try SQLSession.plan(.query(materialized.query), binder, session.makePlanner(binder))
    guard plan.columns.count >= table.columns.count,
      zip(plan.columns, table.columns).allSatisfy({ $0.expression.type.id == $1.type.id })
    else {
      throw SQLError(
        .objectNotInState, "materialized view \"\(table.name)\" no longer matches what it reads",
        hint: "Drop the view and create it again.")
    }
    let runner = if let explained { explained } else { try StatementRunner(plan, session) }
    let rows = TableDescriptor(table.record, indexes: [])
    let writer = try TableWriter(rows, try session.makeBinder(), sequences: session.database.sequences)
    writer.isBulk = true
    let (_, evaluator) = try makeEvaluator()
    let transaction = self.transaction
    let row = ValueBuffer(table.columns.count)
    var count = 0
    _ = unsafe try runner.run(session, []) { (values) throws(SQLError) in
      for index in 0..<row.count { row[index] = unsafe values[index] }
      unsafe try writer.insert(row, transaction, &evaluator.context)
      count += 1
    }
    session.rowsChanged(table.storage, by: writer.takeDelta())
    return count
  }

  /// - Throws: 42809 for what only tables can be altered by.
  func checkMaterialized(_ table: TableDescriptor, _ action: Syntax.AlterAction) throws(SQLError) {
    guard table.materialized != nil else { return }
    let name: String
    switch action.kind {
    case .owner, .setOptions, .resetOptions, .setStatistics, .hint, .clusterOn: return
    case .addColumn: name = "ADD COLUMN"
    case .dropColumn: name = "DROP COLUMN"
    case .addConstraint: name = "ADD CONSTRAINT"
    case .dropConstraint: name = "DROP CONSTRAINT"
    case .setDefault, .dropDefault: name = "ALTER COLUMN ... SET DEFAULT"
    case .setNotNull: name = "ALTER COLUMN ... SET NOT NULL"
    case .dropNotNull: name = "ALTER COLUMN ... DROP NOT NULL"
    case .setType: name = "ALTER COLUMN ... SET DATA TYPE"
    default: throw SQLError(.wrongObjectType, "\"\(table.name)\" is not a table", position: place(action.position))
    }
    throw SQLError(
      .wrongObjectType, "ALTER action \(name) cannot be performed on relation \"\(table.name)\"",
      detail: "This operation is not supported for materialized views.")
  }
}

extension SQLSession {
  /// - Throws: 55000 where a statement reads a materialized view that has no rows yet.
  func checkPopulated(_ relations: Set<ObjectID>) throws(SQLError) {
    let catalog = try catalog()
    for id in relations {
      guard let table = catalog.tables[id], table.materialized?.isPopulated == false else { continue }
      throw SQLError(
        .objectNotInState, "materialized view \"\(table.name)\" has not been populated",
        hint: "Use the REFRESH MATERIALIZED VIEW command.")
    }
  }
}
