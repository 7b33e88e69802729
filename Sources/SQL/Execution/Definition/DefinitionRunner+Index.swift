internal import Syntax
internal import Transactions
internal import Values

extension DefinitionRunner {
  func createIndex(_ create: Syntax.CreateIndex) throws(SQLError) -> String {
    let binder = try definingBinder()
    let table = try binder.table(create.table.name, for: "create index on")
    let method = try self.method(create)
    if create.concurrently, session.block == .explicit {
      throw SQLError(.activeTransaction, "CREATE INDEX CONCURRENTLY cannot run inside a transaction block")
    }
    let options = try declared(create.options, ofIndex: true)
    var keys: [IndexKey] = []
    var labels: [String] = []
    for element in create.elements {
      let key = try self.key(element, table, binder, method)
      keys.append(key)
      labels.append(key.column.map { table.column($0).name } ?? expressionLabel(key))
    }
    if method == .gin || isOfParts(method, create.elements, keys) {
      for (place, element) in create.elements.enumerated() {
        keys[place].items = try itemClass(element, keys[place].type, method)
      }
      // With btree_gin; alone they are in their order.
      if keys.allSatisfy({ $0.items == .values }) { for place in keys.indices { keys[place].items = nil } }
    } else if !keys.allSatisfy({ KeyColumn($0.type).isOrderable }) {
      for place in keys.indices { keys[place].items = ItemClass.whole(keys[place].type) }
    }
    guard keys.count <= 32 else { throw SQLError(.tooManyColumns, "cannot use more than 32 columns in an index") }
    let included = try included(create.including, table)
    labels += included.map { table.column($0).name }
    let name: String
    if let given = create.name {
      name = given.text
      if try catalog().relation(name, in: table.schema) != nil {
        guard create.ifNotExists else { throw SQLError(.duplicateTable, "relation \"\(name)\" already exists") }
        notice(.duplicateTable, "relation \"\(name)\" already exists, skipping")
        return "CREATE INDEX"
      }
    } else {
      name = try freeName(table.name, labels.joined(separator: "_"), "idx", table.schema)
    }
    let id = try newID()
    var index = IndexDescriptor(
      .init(
        id: id, name: name, schema: table.schema, table: table.id, storage: id, method: method, isUnique: create.unique,
        nullsNotDistinct: create.nullsNotDistinct, keys: keys, included: included, options: options))
    index.arrangeRanges()
    if let condition = create.condition {
      let bound = try binder.rowCondition(condition, table, .indexPredicate, isWritten: true)
      guard bound.volatility == .immutable else {
        throw SQLError(
          .invalidObjectDefinition, "functions in index predicate must be marked IMMUTABLE",
          position: place(condition.position))
      }
      index.predicate = binder.stored(condition)
    }
    if create.unique { try checkPartitionKey(keys, "UNIQUE", table) }
    if create.concurrently, table.isPartitioned {
      throw SQLError(
        .featureNotSupported, "cannot create index on partitioned table \"\(table.name)\" concurrently")
    }
    let isFilled = try create.concurrently ? fillConcurrently([index]) : false
    try build(index, on: table, isNew: false, isOnly: create.table.only, isFilled: isFilled)
    return "CREATE INDEX"
  }

  /// INCLUDE (…): the numbers of its columns.
  private func included(_ elements: [Syntax.IndexElement], _ table: TableDescriptor) throws(SQLError) -> [Int] {
    var numbers: [Int] = []
    for element in elements {
      guard case .column(let name) = element.key else {
        throw SQLError(
          .featureNotSupported, "expressions are not supported in included columns", position: place(element.position))
      }
      guard element.descending == nil, element.nulls == nil else {
        throw SQLError(
          .invalidObjectDefinition,
          "including column does not support \(element.descending == nil ? "NULLS FIRST/LAST" : "ASC/DESC") options",
          position: place(element.position))
      }
      guard let column = table.column(named: name) else {
        throw SQLError(.undefinedColumn, "column \"\(name)\" does not exist", position: place(element.position))
      }
      numbers.append(column.number)
    }
    return numbers
  }

  func expressionLabel(_ key: IndexKey) -> String {
    guard let tree = key.expression?.tree, case let name = outputName(tree), name != "?column?" else { return "expr" }
    return name
  }

  func key(
    _ element: Syntax.IndexElement, _ table: TableDescriptor, _ binder: Binder, _ method: IndexMethod
  ) throws(SQLError) -> IndexKey {
    // Text is ordered by its bytes, which is what the pattern classes are for.
    if let operators = element.operatorClass, method == .btree || method == .hash {
      try checkExists(operators, method)
    }
    var key = try plainKey(element, table, binder, method)
    key.order = method == .btree ? OrderClass.allCases.first { $0.name == element.operatorClass?.name } : nil
    return key
  }

  func checkExists(_ operators: Syntax.QualifiedName, _ method: IndexMethod) throws(SQLError) {
    guard !OrderClass.known.contains(operators.name) else { return }
    throw SQLError(
      .undefinedObject, "operator class \"\(operators.name)\" does not exist for access method \"\(method.name)\"",
      position: place(operators.position))
  }

  private func plainKey(
    _ element: Syntax.IndexElement, _ table: TableDescriptor, _ binder: Binder, _ method: IndexMethod
  ) throws(SQLError) -> IndexKey {
    let descending = element.descending ?? false
    let nullsFirst = element.nulls.map { $0 == .first } ?? descending
    switch element.key {
    case .column(let name):
      guard let column = table.column(named: name) else {
        throw SQLError(.undefinedColumn, "column \"\(name)\" does not exist", position: place(element.position))
      }
      try checkCollation(element.collation, of: column.type)
      if !method.takes(column.type.id) { try checkOrderable(column.type, at: element.position, method) }
      return IndexKey(column: column.number, type: column.type, descending: descending, nullsFirst: nullsFirst)
    case .expression(let expression):
      let bound = try binder.rowValue(expression, table, .indexExpression, isWritten: true)
      guard bound.volatility == .immutable else {
        throw SQLError(
          .invalidObjectDefinition, "functions in index expression must be marked IMMUTABLE",
          position: place(element.position))
      }
      try checkCollation(element.collation, of: bound.type)
      if !method.takes(bound.type.id) { try checkOrderable(bound.type, at: element.position, method) }
      if let slot = bound.columnSlot {
        return IndexKey(column: slot + 1, type: bound.type, descending: descending, nullsFirst: nullsFirst)
      }
      return IndexKey(
        expression: binder.stored(expression), type: bound.type, descending: descending, nullsFirst: nullsFirst)
    }
  }

  /// Adds an index to a table: its record, and an entry for every row.
  func build(
    _ index: IndexDescriptor, on table: TableDescriptor, isNew: Bool, isOnly: Bool = false, isFilled: Bool = false
  ) throws(SQLError) {
    if !isNew { try lockForChange(table) }
    let record = table.record
    try apply { changes in
      changes.put(.table(record))
      changes.put(.index(index))
    }
    if !isNew, !isFilled { try fill(index, table.id) }
    guard table.isPartitioned, !isOnly else { return }
    for child in try children(table) { try inherit(index, table, child, isNew: isNew) }
  }

  /// Writes the entries of an index for the rows that are there.
  func fill(_ index: IndexDescriptor, _ id: ObjectID) throws(SQLError) {
    guard let table = try catalog().tables[id] else { return }
    try GrowingIndexes(table.indexes.filter { $0.id == index.id }, of: table, self).fill()
  }

  func reindex(_ reindex: Syntax.Reindex) throws(SQLError) -> String {
    let catalog = try catalog()
    var indexes: [IndexDescriptor] = []
    switch reindex.kind {
    case .index:
      guard case .index(let index)? = try catalog.relation(reindex.name, searchPath: session.searchPath) else {
        throw SQLError(
          .undefinedTable, "index \"\(reindex.name.name)\" does not exist", position: place(reindex.name.position))
      }
      indexes = [index] + catalog.indexes.filter { $0.id != index.id && catalog.lineage(of: $0).contains(index.id) }
    case .table:
      let table = try session.makeBinder().table(reindex.name, for: "reindex")
      indexes = ([table] + (table.isPartitioned ? catalog.descendants(of: table) : [])).flatMap(\.indexes)
    case .schema:
      guard let schema = catalog.schema(named: reindex.name.name) else {
        throw SQLError(.invalidSchema, "schema \"\(reindex.name.name)\" does not exist")
      }
      indexes = catalog.indexes.filter { $0.schema == schema.id }
    case .database, .system: indexes = catalog.indexes
    }
    // A primary key's entries are the rows.
    for primary in indexes where primary.isPrimary && !primary.isSearchable {
      let table = try self.table(primary.table)
      try rewrite(table, into: table.record, primary: nil)
      indexes.removeAll { $0.table == table.id }
    }
    try rebuild(indexes.filter { !$0.isPrimary }, concurrently: reindex.concurrently)
    return "REINDEX"
  }

  func rebuild(_ indexes: [IndexDescriptor], concurrently: Bool) throws(SQLError) {
    let renewed = try indexes.map { (index) throws(SQLError) in
      var fresh = try retyped(index, for: try self.table(index.table)).withTodaysKeys
      fresh.storage = try newID()
      for (place, key) in fresh.keys.enumerated() where key.items == .scalars {
        fresh.keys[place].items = ItemClass.whole(key.type)
      }
      return fresh
    }
    let isFilled = try concurrently ? fillConcurrently(renewed) : false
    for (index, fresh) in zip(indexes, renewed) {
      guard let table = try self.catalog().tables[index.table] else { continue }
      try lockForChange(table)
      let record = table.record
      try apply { changes in
        changes.put(.table(record))
        changes.put(.index(fresh))
      }
      if !isFilled { try fill(fresh, table.id) }
      try deleteAll(index.storage)
    }
  }

  /// The index of a constraint that can be deferred takes equal keys.
  ///
  /// - Throws: unique_violation (23505).
  func requireDistinct(_ indexes: [IndexDescriptor]) throws(SQLError) {
    for index in indexes where index.isUnique && !index.refusesDuplicates {
      try GrowingIndexes([index], of: try table(index.table), self).requireDistinct()
    }
  }

  // MARK: Rewriting

  /// Writes every row of `table` anew, as `record` says and under the given primary key; all indexes are built again.
  ///
  /// - Parameters:
  ///   - altered: the numbers of the old columns whose values `transform` changes.
  ///   - transform: the new row of an old one; nil: the same columns.
  func rewrite(
    _ table: TableDescriptor, into changed: TableRecord, primary: IndexDescriptor??, altered: [Int] = [],
    transform: ((ValueBuffer, ValueBuffer, inout EvaluationContext) throws(SQLError) -> Void)? = nil
  ) throws(SQLError) {
    // A check that waits with an integer can go on with a wider one.
    let recast = altered.filter { number in
      let (old, new) = (table.column(number).type.id, changed.columns[number - 1].type.id)
      return !(old == .int2 && new == .int4 || (old == .int2 || old == .int4) && new == .int8)
    }
    if !recast.isEmpty { try session.requireChecked(recast, of: table) }
    try keepOutRowLocks(of: table)
    try lockForChange(table)
    let added = postponed?.table == table.id ? postponed.take()?.columns ?? [] : []
    var record = changed
    record.storage = try newID()
    session.noteRewriting(table, into: record.storage)
    var newPrimary = (primary ?? table.primaryIndex)?.withTodaysKeys
    newPrimary?.storage = record.storage
    var secondary: [IndexDescriptor] = []
    for index in table.secondaryIndexes {
      var fresh = index.withTodaysKeys
      fresh.storage = try newID()
      secondary.append(fresh)
    }
    let final = record
    let all = (newPrimary.map { [$0] } ?? []) + secondary
    // NOT VALID says nothing of the rows that are there, and `CHECK (expires > now())` only that it held when they were written.
    let (shape, binder) = (TableDescriptor(record, indexes: []), try session.makeBinder(checksRights: false))
    func isNew(_ number: Int) -> Bool {
      altered.contains(number) || number > table.columns.count || added.contains { $0.place == number - 1 }
        || shape.column(number).generated != nil
    }
    record.checks.removeAll { check in
      let read = try? binder.rowCondition(check.expression.tree, shape, .check).columnsUsed
      return !check.isValidated || read?.contains { isNew($0 + 1) } == false
    }
    // A check for each row would only fill the memory: see `validateKeys`.
    record.foreignKeys = []
    // The other indexes are filled behind the rows, each in its own order.
    let target = TableDescriptor(record, indexes: all.filter { $0.isPrimary || !$0.exclusion.isEmpty })
    // The rows are read through the old descriptor before the catalog changes.
    let loader = try TableLoader(target, self)
    let (_, evaluator) = try makeEvaluator()
    let fresh = ValueBuffer(target.columns.count)
    func insert() throws(SQLError) { unsafe try loader.add(fresh, &evaluator.context) }
    // The transformation is the statement's own, checks and indexes are the owner's.
    let runsOwnersCode = try target.computesOnWrite ? session.rights().id != table.owner : false
    try forEachRow(table) { (row, _) throws(SQLError) in
      evaluator.arena.reset()
      for place in 0..<fresh.count { fresh[place] = place < row.count ? row[place] : .null }
      for (place, value) in added { fresh[place] = unsafe try value.value(fresh.frame, &evaluator.context) }
      if let transform { unsafe try transform(row, fresh, &evaluator.context) }
      if runsOwnersCode { try session.restricted(to: table.owner, insert) } else { try insert() }
    }
    unsafe try loader.finish(&evaluator.context)
    if case let later = secondary.filter(\.exclusion.isEmpty), !later.isEmpty {
      try GrowingIndexes(later, of: target, self).fill()
    }
    try apply { changes in
      changes.put(.table(final))
      for index in all { changes.put(.index(index)) }
    }
    var statistics = session.database.statistics.find(table.storage) ?? TableStatistics(rows: 1000)
    // Its rows lie as the old table's do.
    statistics.sample = RowSample()
    session.database.statistics.set(final.storage, statistics)
    try deleteAll(table.storage)
    for index in table.secondaryIndexes { try deleteAll(index.storage) }
  }
}

extension IndexDescriptor {
  /// Whether one of its expressions has a row as one value, which is another with each new column.
  func readsWholeRows(of table: TableDescriptor) -> Bool {
    var found = false
    for stored in keys.map(\.expression) + [predicate] {
      _ = stored?.tree.mapped { node in
        if case .star = node.kind { found = true }
        if case .column(let parts) = node.kind, table.column(named: parts.last ?? "") == nil { found = true }
        return node
      }
    }
    return found
  }
}
