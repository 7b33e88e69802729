internal import Syntax
internal import Values

// PARTITION BY, PARTITION OF, ATTACH and DETACH PARTITION.

extension DefinitionRunner {
  private func invalid(_ message: String, detail: String? = nil, at position: Int = 0) -> SQLError {
    SQLError(.invalidObjectDefinition, message, detail: detail, position: place(position))
  }

  // MARK: The key

  func partitionKey(_ syntax: Syntax.PartitionKey, _ table: TableDescriptor) throws(SQLError) -> PartitionKey {
    let strategies: [String: PartitionKey.Strategy] = ["range": .range, "list": .list, "hash": .hash]
    guard let strategy = strategies[syntax.strategy.text.lowercased()] else {
      throw SQLError(
        .invalidParameterValue, "unrecognized partitioning strategy \"\(syntax.strategy.text)\"",
        position: place(syntax.strategy.position))
    }
    if strategy == .list, syntax.elements.count > 1 {
      throw invalid("cannot use \"list\" partition strategy with more than one column", at: syntax.position)
    }
    guard syntax.elements.count <= 32 else {
      throw SQLError(.tooManyColumns, "cannot partition using more than 32 columns")
    }
    let binder = try definingBinder()
    var key = PartitionKey(strategy: strategy, parts: [])
    for (index, element) in syntax.elements.enumerated() {
      let part = try self.part(element, index, table, binder, strategy == .hash ? .hash : .btree)
      guard KeyColumn(part.type).isOrderable else {
        let method = strategy == .hash ? "hash" : "btree"
        throw SQLError(
          .undefinedObject,
          "data type \(part.type.description) has no default operator class for access method \"\(method)\"",
          hint:
            "You must specify a \(method) operator class or define a default \(method) operator class for the data type.",
          position: place(element.position))
      }
      key.parts.append(part)
    }
    return key
  }

  private func part(
    _ element: Syntax.IndexElement, _ index: Int, _ table: TableDescriptor, _ binder: Binder, _ method: IndexMethod
  ) throws(SQLError) -> IndexKey {
    try checkCollation(element.collation)
    if let operators = element.operatorClass { try checkExists(operators, method) }
    switch element.key {
    case .column(let name):
      if ["ctid", "xmin", "xmax", "cmin", "cmax", "tableoid"].contains(name) {
        throw invalid("cannot use system column \"\(name)\" in partition key", at: element.position)
      }
      guard let column = table.column(named: name) else {
        throw SQLError(
          .undefinedColumn, "column \"\(name)\" named in partition key does not exist",
          position: place(element.position))
      }
      if column.generated != nil {
        throw invalid(
          "cannot use generated column in partition key", detail: "Column \"\(name)\" is a generated column.",
          at: element.position)
      }
      return IndexKey(column: column.number, type: column.type)
    case .expression(let expression):
      let bound = try binder.rowValue(expression, table, .partitionKey, isWritten: true)
      guard bound.type.id != .unknown, bound.type.id != .record else {
        throw SQLError(
          .invalidTableDefinition, "partition key column \(index + 1) has pseudo-type \(bound.type.description)")
      }
      guard bound.volatility == .immutable else {
        throw invalid("functions in partition key expression must be marked IMMUTABLE")
      }
      let used = bound.columnsUsed
      if used.contains(where: { table.columns[$0].generated != nil }) {
        throw invalid("cannot use generated column in partition key", at: element.position)
      }
      if let slot = bound.columnSlot { return IndexKey(column: slot + 1, type: bound.type) }
      guard !used.isEmpty else { throw invalid("cannot use constant expression as partition key") }
      return IndexKey(expression: binder.stored(expression), type: bound.type)
    }
  }

  // MARK: Bounds

  /// The partitioned table that `name` means.
  func partitionedTable(
    _ name: Syntax.QualifiedName, isAltered: Bool = false
  ) throws(SQLError) -> (table: TableDescriptor, key: PartitionKey) {
    let table = try session.makeBinder().table(name, for: "partition")
    guard let key = table.partitionKey else {
      throw invalid(
        "\(isAltered ? "table " : "")\"\(table.name)\" is not partitioned", at: isAltered ? 0 : name.position)
    }
    return (table, key)
  }

  /// A bound for a new partition `name` of `parent`, checked against those that are there.
  func bound(
    _ syntax: Syntax.PartitionBound, of name: String, _ parent: TableDescriptor, _ key: PartitionKey
  ) throws(SQLError) -> PartitionBound {
    func wrong(_ message: String) -> SQLError {
      SQLError(.invalidTableDefinition, message, position: place(syntax.position))
    }
    let bound: PartitionBound
    switch (syntax.kind, key.strategy) {
    case (.fallback, .hash): throw wrong("a hash-partitioned table may not have a default partition")
    case (.fallback, _): bound = .fallback
    case (.hash(let modulus, let remainder), .hash):
      guard modulus > 0 else { throw wrong("modulus for hash partition must be an integer value greater than zero") }
      guard remainder >= 0 else {
        throw wrong("remainder for hash partition must be an integer value greater than or equal to zero")
      }
      guard remainder < modulus else { throw wrong("remainder for hash partition must be less than modulus") }
      bound = .hash(modulus: modulus, remainder: remainder)
      try checkModulus(modulus, parent)
    case (.list(let list), .list):
      var values: [Datum] = []
      for item in list {
        let value = try boundValue(item, key.parts[0], parent)
        if !values.contains(value) { values.append(value) }
      }
      bound = .list(values)
    case (.range(let from, let to), .range):
      guard from.count == key.parts.count else {
        throw wrong("FROM must specify exactly one value per partitioning column")
      }
      guard to.count == key.parts.count else {
        throw wrong("TO must specify exactly one value per partitioning column")
      }
      bound = .range(from: try edges(from, key, parent), to: try edges(to, key, parent))
    case (_, let strategy): throw wrong("invalid bound specification for a \(strategy) partition")
    }
    try checkOverlap(bound, name, parent, at: syntax.position)
    return bound
  }

  private func edges(
    _ list: [Syntax.Expression], _ key: PartitionKey, _ parent: TableDescriptor
  ) throws(SQLError) -> [PartitionBound.Edge] {
    var edges: [PartitionBound.Edge] = []
    for (part, item) in zip(key.parts, list) {
      var edge: PartitionBound.Edge?
      if case .column(let parts) = item.kind, parts.count == 1 {
        edge = parts[0] == "minvalue" ? .minimum : parts[0] == "maxvalue" ? .maximum : nil
      }
      if let last = edges.last, last == .minimum || last == .maximum, edge != last {
        let word = last == .minimum ? "MINVALUE" : "MAXVALUE"
        throw SQLError(
          .datatypeMismatch, "every bound following \(word) must also be \(word)", position: place(item.position))
      }
      if let edge {
        edges.append(edge)
        continue
      }
      let value = try boundValue(item, part, parent)
      guard value != .null else { throw invalid("cannot specify NULL in range bound") }
      edges.append(.value(value))
    }
    return edges
  }

  private func boundValue(
    _ expression: Syntax.Expression, _ part: IndexKey, _ parent: TableDescriptor
  ) throws(SQLError) -> Datum {
    if expression.namesColumn {
      throw SQLError(
        .featureNotSupported, "cannot use column reference in partition bound expression",
        position: place(expression.position))
    }
    let binder = try session.makeBinder()
    let bound = try binder.bind(expression, Scope(parent: nil), .partitionBound)
    guard bound.type.id == .unknown || binder.resolver.canCoerce(bound.type.id, to: part.type.id, .assignment) else {
      let name = CatalogText.key(part, parent, options: false)
      throw SQLError(
        .datatypeMismatch, "specified value cannot be cast to type \(part.type.description) for column \"\(name)\"",
        position: place(expression.position))
    }
    let value = try binder.resolver.coerce(bound, to: part.type, .assignment)
    return try session.evaluate([OutputColumn(name: "", expression: value)], binder)[0]
  }

  private func checkModulus(_ modulus: Int, _ parent: TableDescriptor) throws(SQLError) {
    let catalog = try catalog()
    let moduli = catalog.partitions[parent.id]?.moduli ?? []
    let message = "every hash partition modulus must be a factor of the next larger modulus"
    if let below = moduli.last(where: { $0.modulus <= modulus }), modulus % below.modulus != 0 {
      throw invalid(
        message,
        detail:
          "The new modulus \(modulus) is not divisible by \(below.modulus), the modulus of existing partition \"\(catalog.tables[below.partition]?.name ?? "?")\"."
      )
    }
    if let above = moduli.first(where: { $0.modulus > modulus }), above.modulus % modulus != 0 {
      throw invalid(
        message,
        detail:
          "The new modulus \(modulus) is not a factor of \(above.modulus), the modulus of existing partition \"\(catalog.tables[above.partition]?.name ?? "?")\"."
      )
    }
  }

  private func checkOverlap(
    _ bound: PartitionBound, _ name: String, _ parent: TableDescriptor, at position: Int
  ) throws(SQLError) {
    let catalog = try catalog()
    guard let map = catalog.partitions[parent.id] else { return }
    if case .range(let from, let to) = bound {
      let (lower, upper) = (PartitionMap.encode(from, map.columns), PartitionMap.encode(to, map.columns))
      guard lower.lexicographicallyPrecedes(upper) else {
        let texts = [from, to].map { PartitionText.edges($0, map.columns) }
        throw invalid(
          "empty range bound specified for partition \"\(name)\"",
          detail: "Specified lower bound \(texts[0]) is greater than or equal to upper bound \(texts[1]).", at: position
        )
      }
    }
    guard let other = map.overlapping(bound).flatMap({ catalog.tables[$0]?.name }) else { return }
    throw invalid(
      bound == .fallback
        ? "partition \"\(name)\" conflicts with existing default partition \"\(other)\""
        : "partition \"\(name)\" would overlap partition \"\(other)\"", at: position)
  }

  // MARK: Rows

  /// Checks that all rows of `table`, a new partition, are its own.
  func checkRows(ofPartition table: TableDescriptor) throws(SQLError) {
    let planner = session.makePlanner(try session.makeBinder())
    try checkRows(table, unless: planner.keepsToBounds) { name in
      "partition constraint of relation \"\(name)\" is violated by some row"
    }
  }

  /// The rows that a new partition takes must not lie in the DEFAULT partition.
  func checkRowsOfDefault(beside id: ObjectID, _ parent: ObjectID) throws(SQLError) {
    let catalog = try catalog()
    guard let map = catalog.partitions[parent], let place = map.fallback, map.partitions[place] != id,
      let table = catalog.tables[map.partitions[place]]
    else { return }
    let (planner, partition) = (session.makePlanner(try session.makeBinder()), try self.table(id))
    func isApart(_ leaf: TableDescriptor) -> Bool { planner.hasNoRows(leaf, of: partition) }
    try checkRows(table, unless: isApart) { name in
      "updated partition constraint for default partition \"\(name)\" would be violated by some row"
    }
  }

  /// - Parameter isProven: migrations validate a check first, so that writers need not wait while the rows are read.
  private func checkRows(
    _ table: TableDescriptor, unless isProven: (TableDescriptor) -> Bool, _ message: (String) -> String
  ) throws(SQLError) {
    let (_, evaluator) = try makeEvaluator()
    for leaf in try catalog().members(of: table) {
      try lockForChange(leaf)
      guard !isProven(leaf), let constraint = try PartitionConstraint(leaf, try session.makeBinder()),
        !constraint.alwaysHolds
      else { continue }
      let schema = try catalog().schema(leaf.schema)?.name
      try forEachRow(leaf, reading: constraint.sources) { (row, _) throws(SQLError) in
        evaluator.arena.reset()
        guard unsafe try constraint.holds(row, &evaluator.context) else {
          throw SQLError(.checkViolation, message(leaf.name), schema: schema, table: leaf.name)
        }
      }
    }
  }

  // MARK: ATTACH and DETACH

  func attachPartition(
    _ name: Syntax.QualifiedName, _ syntax: Syntax.PartitionBound, _ id: ObjectID
  ) throws(SQLError) {
    guard let parent = try catalog().tables[id] else { return }
    guard let key = parent.partitionKey else { throw invalid("table \"\(parent.name)\" is not partitioned") }
    let table = try session.makeBinder().table(name, for: "attach")
    guard try session.rights().owns(table.owner) else { throw Rights.notOwner("table", table.name) }
    try checkAttachable(table, to: parent)
    let bound = try self.bound(syntax, of: table.name, parent, key)
    try checkShape(table, of: parent, isPartition: true)
    try lockForChange(parent)
    try lockForChange(table)
    var record = table.record
    record.parents = [parent.id]
    record.bound = bound
    for place in record.columns.indices { record.columns[place].isInherited = true }
    try put(.table(record))
    try inheritAll(from: parent.id, to: table.id, isNew: false)
    if let attached = try catalog().tables[table.id] { try checkRows(ofPartition: attached) }
    try checkRowsOfDefault(beside: table.id, parent.id)
  }

  private func checkAttachable(_ table: TableDescriptor, to parent: TableDescriptor) throws(SQLError) {
    func refuse(_ message: String) -> SQLError { SQLError(.wrongObjectType, message) }
    let catalog = try catalog()
    if table.isPartition { throw refuse("\"\(table.name)\" is already a partition") }
    if !table.parents.isEmpty { throw refuse("cannot attach inheritance child as partition") }
    if !table.isPartitioned, catalog.children[table.id] != nil {
      throw refuse("cannot attach inheritance parent as partition")
    }
    try checkAcyclic(table, below: parent)
    try checkPersistence(table.schema, of: parent, "attach", "partition of")
  }

  func checkAcyclic(_ table: TableDescriptor, below parent: TableDescriptor) throws(SQLError) {
    let above = try [parent] + catalog().ancestors(of: parent)
    guard above.contains(where: { $0.id == table.id }) else { return }
    throw SQLError(
      .duplicateTable, "circular inheritance not allowed",
      detail: "\"\(parent.name)\" is already a child of \"\(table.name)\".")
  }

  /// Rows of a table for ever cannot lie in a temporary one, nor the other way round.
  func checkPersistence(
    _ schema: ObjectID, of parent: TableDescriptor, _ verb: String, _ role: String
  ) throws(SQLError) {
    let isTemporary = schema == .temporarySchema
    guard isTemporary != (parent.schema == .temporarySchema) else { return }
    throw SQLError(
      .wrongObjectType,
      "cannot \(verb) a \(isTemporary ? "temporary" : "permanent") relation as \(role) \(isTemporary ? "permanent" : "temporary") relation \"\(parent.name)\""
    )
  }

  func detachPartition(_ name: Syntax.QualifiedName, _ id: ObjectID) throws(SQLError) {
    guard let parent = try catalog().tables[id] else { return }
    guard parent.isPartitioned else { throw invalid("table \"\(parent.name)\" is not partitioned") }
    let table = try session.makeBinder().table(name, for: "detach")
    guard table.parents.contains(parent.id) else {
      throw SQLError(
        .undefinedTable, "relation \"\(table.name)\" is not a partition of relation \"\(parent.name)\"")
    }
    try lockForChange(parent)
    try lockForChange(table)
    for reference in try catalog().references(to: table) where reference.key.referencedTable != table.id {
      try checkUnreferenced(table, reference)
    }
    try disinherit(table.id, from: parent)
  }

  /// Rows that others refer to cannot leave the table that those name. Whoever writes such rows waits, and plans anew.
  private func checkUnreferenced(
    _ table: TableDescriptor, _ reference: CatalogSnapshot.Reference
  ) throws(SQLError) {
    guard let child = try catalog().tables[reference.table] else { return }
    for own in try [child] + catalog().descendants(of: child) {
      try lockForChange(own)
      try put(.table(own.record))
    }
    guard let values = try referringKey(child, reference.key, table) else { return }
    throw SQLError(
      .foreignKeyViolation,
      "removing partition \"\(table.name)\" violates foreign key constraint \"\(reference.key.name)\"",
      detail:
        "\(session.describe(child, reference.key.columns, values)) is still referenced from table \"\(child.name)\".",
      schema: try catalog().schema(child.schema)?.name, table: child.name, constraint: reference.key.name)
  }

  /// The key of a row of `child` that refers to one of `table`; nil if there is none.
  private func referringKey(
    _ child: TableDescriptor, _ key: ForeignKey, _ table: TableDescriptor
  ) throws(SQLError) -> [Datum]? {
    let catalog = try catalog()
    let columns = key.columns.map { "c.\(SQLWriter.quoted(child.column($0).name))" }
    let others = key.referencedColumns.map { "p.\(SQLWriter.quoted(table.column($0).name))" }
    let text = """
      SELECT \(columns.joined(separator: ", ")) FROM \(CatalogText.qualified(child.name, child.schema, catalog)) c, \
      \(CatalogText.qualified(table.name, table.schema, catalog)) p \
      WHERE \(zip(columns, others).map { "\($0) = \($1)" }.joined(separator: " AND ")) LIMIT 1
      """
    guard let parsed = try SQLParser.parseStatement(text) else { return nil }
    let prepared = PreparedStatement(text: text, statement: parsed.statement, position: 0, parameterTypes: [])
    prepared.isInternal = true
    var found: [Datum]?
    let runner = try StatementRunner(try session.plan(prepared), session)
    _ = unsafe try runner.run(session, []) { (row) throws(SQLError) in found = unsafe row.map { Datum($0) } }
    return found
  }
}
