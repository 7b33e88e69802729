internal import Syntax
internal import Transactions
internal import Values

/// EXCLUDE: rows of which no two may match by all operators; see Exclusion.swift.
extension DefinitionRunner {
  func addExclusion(
    _ constraint: Syntax.TableConstraint, _ exclusion: Syntax.Exclusion, _ table: TableDescriptor, isNew: Bool
  ) throws(SQLError) {
    if table.isPartitioned { throw refused("exclusion constraints on partitioned tables are", constraint.position) }
    if constraint.deferral.isDeferrable { throw refused("deferrable exclusion constraints are", constraint.position) }
    let method = exclusion.method?.text ?? "btree"
    guard method == "gist" || method == "btree" else {
      throw refused("exclusion constraints using \(method) are", constraint.position)
    }
    try checkHints(exclusion.options)
    let binder = try definingBinder()
    var keys: [(key: IndexKey, operation: String)] = []
    for element in exclusion.elements {
      let key = try self.key(element.key, table, binder, method == "gist" ? .gist : .btree)
      try checkOrderable(key.type, at: element.key.position, .gist)
      keys.append((key, try operation(element.operation, key.type, method)))
    }
    guard keys.filter({ $0.operation == "&&" }).count <= 1 else {
      throw refused("exclusion constraints over several ranges are", constraint.position)
    }
    let labels = keys.map { key, _ in key.column.map { table.column($0).name } ?? expressionLabel(key) }
    // What must be equal comes first in the index.
    keys = keys.filter { $0.operation == "=" } + keys.filter { $0.operation != "=" }
    let id = try newID()
    var index = IndexDescriptor(
      .init(
        id: id, name: try exclusionName(constraint, labels, table), schema: table.schema, table: table.id, storage: id,
        constraint: try newID(), keys: keys.map(\.key)))
    tellImplicitIndex(index.name, "EXCLUDE", table, isNew: isNew)
    index.method = .gist
    index.exclusion = keys.map(\.operation)
    if let condition = exclusion.condition {
      _ = try binder.rowCondition(condition, table, .indexPredicate, isWritten: true)
      index.predicate = binder.stored(condition)
    }
    try build(index, on: table, isNew: isNew)
    if !isNew { try checkExclusion(index, table.id) }
  }

  private func refused(_ what: String, _ position: Int) -> SQLError {
    SQLError(
      .featureNotSupported, "\(what) not supported",
      hint: "There are those USING gist with any number of columns WITH = and one range WITH &&.",
      position: place(position))
  }

  private func operation(_ name: Syntax.OperatorName, _ type: SQLType, _ method: String) throws(SQLError) -> String {
    if name.symbol == "=" { return "=" }
    guard name.symbol == "&&", method == "gist", isRange(type) else {
      throw refused("exclusion constraints of \(type.description) WITH \(name.symbol) are", 0)
    }
    return "&&"
  }

  private func isRange(_ type: SQLType) -> Bool {
    type.id.category == .range && !type.isArray && !type.info.isMultirange
  }

  private func exclusionName(
    _ constraint: Syntax.TableConstraint, _ labels: [String], _ table: TableDescriptor
  ) throws(SQLError) -> String {
    guard let name = constraint.name?.text else {
      return try freeName(table.name, labels.joined(separator: "_"), "excl", table.schema)
    }
    guard try catalog().relation(name, in: table.schema) == nil else {
      throw SQLError(.duplicateTable, "relation \"\(name)\" already exists")
    }
    return name
  }

  /// Removes what an index has written, the guards of an exclusion constraint included.
  func deleteEntries(of index: IndexDescriptor) throws(SQLError) {
    try deleteAll(index.storage)
    if !index.exclusion.isEmpty, let guards = index.constraint { try deleteAll(guards) }
  }

  /// - Throws: 23P01 if two rows that are there exclude each other.
  private func checkExclusion(_ descriptor: IndexDescriptor, _ id: ObjectID) throws(SQLError) {
    guard let table = try catalog().tables[id] else { return }
    let writer = try TableWriter(table, try session.makeBinder(), sequences: session.database.sequences)
    let (_, evaluator) = try makeEvaluator()
    try session.restricted(to: table.owner) { () throws(SQLError) in
      try forEachRow(table) { (row, key) throws(SQLError) in
        evaluator.arena.reset()
        unsafe try writer.checkExclusion(descriptor, row, rowKey: key, transaction, &evaluator.context)
      }
    }
  }
}
