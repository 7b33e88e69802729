internal import Syntax
internal import Transactions
internal import Values

extension DefinitionRunner {
  /// Adds constraints to a table, the primary key first: the others may refer to it.
  ///
  /// - Parameter isOnly: not to its partitions.
  func addConstraints(
    _ constraints: [Syntax.TableConstraint], to id: ObjectID, isNew: Bool, isOnly: Bool = false
  ) throws(SQLError) {
    func rank(_ constraint: Syntax.TableConstraint) -> Int {
      switch constraint.kind {
      case .primaryKey, .primaryKeyUsingIndex: 0
      case .unique, .uniqueUsingIndex, .exclude: 1
      case .check: 2
      case .foreignKey: 3
      }
    }
    for constraint in constraints.enumerated().sorted(by: {
      (rank($0.element), $0.offset) < (rank($1.element), $1.offset)
    }) {
      if rank(constraint.element) > 0 { try finishRewrite() }
      try add(constraint.element, to: id, isNew: isNew, isOnly: isOnly)
    }
  }

  func table(_ id: ObjectID) throws(SQLError) -> TableDescriptor {
    guard let table = try catalog().tables[id] else { throw SQLError(.internalError, "table \(id) is not there") }
    return table
  }

  private func constraintNames(_ table: TableDescriptor) -> Set<String> {
    Set(
      table.checks.map(\.name) + table.foreignKeys.map(\.name)
        + table.indexes.filter { $0.constraint != nil }.map(\.name))
  }

  private func add(
    _ constraint: Syntax.TableConstraint, to id: ObjectID, isNew: Bool, isOnly: Bool
  ) throws(SQLError) {
    let table = try table(id)
    if case .check(let expression, false) = constraint.kind, let name = constraint.name,
      try mergeCheck(name.text, expression, table)
    {
      return
    }
    if let name = constraint.name, constraintNames(table).contains(name.text) {
      throw SQLError(
        .duplicateObject, "constraint \"\(name.text)\" for relation \"\(table.name)\" already exists",
        position: place(name.position))
    }
    switch constraint.kind {
    case .primaryKey(let columns, let including, let options):
      try checkHints(options)
      try addPrimaryKey(
        constraint, columns, table, included: try included(including, table), isNew: isNew, isOnly: isOnly)
    case .unique(let columns, let including, let nullsNotDistinct, let options):
      try checkHints(options)
      try addUnique(
        constraint, columns, table, included: try included(including, table), nullsNotDistinct: nullsNotDistinct,
        isNew: isNew, isOnly: isOnly)
    case .check(let expression, let noInherit):
      try addCheck(constraint, expression, table, isNew: isNew, noInherit: noInherit, isOnly: isOnly)
    case .exclude(let exclusion): try addExclusion(constraint, exclusion, table, isNew: isNew)
    case .foreignKey(let columns, let reference):
      if constraint.notValid, table.isPartitioned {
        throw SQLError(
          .wrongObjectType,
          "cannot add NOT VALID foreign key on partitioned table \"\(table.name)\" referencing relation \"\(reference.table.name)\"",
          detail: "This feature is not yet supported on partitioned tables.")
      }
      if isOnly, table.isPartitioned {
        throw SQLError(
          .wrongObjectType,
          "cannot use ONLY for foreign key on partitioned table \"\(table.name)\" referencing relation \"\(reference.table.name)\""
        )
      }
      try addForeignKey(constraint, columns, reference, table, isNew: isNew)
    case .uniqueUsingIndex(let name), .primaryKeyUsingIndex(let name):
      if table.isPartitioned {
        throw SQLError(
          .featureNotSupported, "ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported on partitioned tables")
      }
      try addConstraint(constraint, using: name, table)
    }
  }

  /// INCLUDE (…): the numbers of its columns.
  private func included(_ names: [Syntax.Name], _ table: TableDescriptor) throws(SQLError) -> [Int] {
    var numbers: [Int] = []
    for name in names {
      guard let column = table.column(named: name.text) else {
        throw SQLError(
          .undefinedColumn, "column \"\(name.text)\" named in key does not exist", position: place(name.position))
      }
      numbers.append(column.number)
    }
    return numbers
  }

  private func keys(
    _ names: [Syntax.Name], _ table: TableDescriptor, _ what: String
  ) throws(SQLError) -> [IndexKey] {
    guard names.count <= 32 else {
      throw SQLError(.tooManyColumns, "cannot have more than 32 keys in an index")
    }
    var keys: [IndexKey] = []
    for name in names {
      guard let column = table.column(named: name.text) else {
        throw SQLError(
          .undefinedColumn, "column \"\(name.text)\" named in key does not exist", position: place(name.position))
      }
      guard !keys.contains(where: { $0.column == column.number }) else {
        throw SQLError(
          .duplicateColumn, "column \"\(name.text)\" appears twice in \(what) constraint",
          position: place(name.position))
      }
      try checkOrderable(column.type, at: name.position)
      keys.append(IndexKey(column: column.number, type: column.type))
    }
    return keys
  }

  func checkOrderable(_ type: SQLType, at position: Int, _ method: IndexMethod = .btree) throws(SQLError) {
    // B-trees alone have an order of these, and hashes of them.
    let isOfTrees = [.jsonb, .tsvector, .tsquery, .hstore].contains(type.id) || type.isArray
    guard KeyColumn(type).isOrderable, !isOfTrees || ![.gist, .spgist, .brin].contains(method) else {
      throw SQLError(
        .undefinedObject,
        "data type \(type.description) has no default operator class for access method \"\(method.name)\"",
        hint: "You must specify an operator class for the index or define a default operator class for the data type.",
        position: place(position))
    }
  }

  private func addPrimaryKey(
    _ constraint: Syntax.TableConstraint, _ columns: [Syntax.Name], _ table: TableDescriptor, included: [Int] = [],
    isNew: Bool, isOnly: Bool = false, id: ObjectID? = nil
  ) throws(SQLError) {
    guard table.primaryIndex == nil else {
      throw SQLError(
        .invalidTableDefinition, "multiple primary keys for table \"\(table.name)\" are not allowed",
        position: place(constraint.position))
    }
    if constraint.deferral.isDeferrable {
      throw SQLError(
        .featureNotSupported, "deferrable primary keys are not supported",
        hint: "Use UNIQUE … DEFERRABLE and NOT NULL.", position: place(constraint.position))
    }
    let keys = try keys(columns, table, "primary key")
    try checkPartitionKey(keys, "PRIMARY KEY", table)
    var name = constraint.name?.text ?? ""
    if constraint.name == nil { name = try freeName(table.name, nil, "pkey", table.schema) }
    if constraint.name != nil, try catalog().relation(name, in: table.schema) != nil {
      throw SQLError(.duplicateTable, "relation \"\(name)\" already exists")
    }
    tellImplicitIndex(name, "PRIMARY KEY", table, isNew: isNew)
    let id = if let id { id } else { try newID() }
    let index = IndexDescriptor(
      .init(
        id: id, name: name, schema: table.schema, table: table.id, storage: table.storage, isUnique: true,
        isPrimary: true, constraint: try newID(), keys: keys, included: included))
    try makePrimary(index, table, isNew: isNew, isOnly: isOnly)
    guard !isOnly, !table.isPartitioned else { return }
    // Those that inherit get no key, but its NOT NULL.
    for heir in try catalog().descendants(of: table) {
      for column in columns { try setNotNull(column, try self.table(heir.id)) }
    }
  }

  /// A unique key can be kept among partitions only where equal keys are in the same one.
  func checkPartitionKey(_ keys: [IndexKey], _ kind: String, _ table: TableDescriptor) throws(SQLError) {
    for part in table.partitionKey?.parts ?? [] {
      guard let column = part.column else {
        throw SQLError(
          .featureNotSupported, "unsupported \(kind) constraint with partition key definition",
          detail: "\(kind) constraints cannot be used when partition keys include expressions.")
      }
      guard !keys.contains(where: { $0.column == column }) else { continue }
      throw SQLError(
        .featureNotSupported, "unique constraint on partitioned table must include all partitioning columns",
        detail:
          "\(kind) constraint on table \"\(table.name)\" lacks column \"\(table.column(column).name)\" which is part of the partition key."
      )
    }
  }

  /// Makes an index the table's own order, and the same of its partitions.
  func makePrimary(
    _ index: IndexDescriptor, _ table: TableDescriptor, isNew: Bool, isOnly: Bool = false
  ) throws(SQLError) {
    guard table.primaryIndex == nil else {
      throw SQLError(.invalidTableDefinition, "multiple primary keys for table \"\(table.name)\" are not allowed")
    }
    var record = table.record
    for key in index.keys { record.columns[key.column! - 1].notNull = true }
    if isNew {
      try apply { changes in
        changes.put(.table(record))
        changes.put(.index(index))
      }
    } else {
      try rewrite(table, into: record, primary: .some(index))
    }
    guard table.isPartitioned, !isOnly else { return }
    for child in try children(table) { try inherit(index, table, child, isNew: isNew) }
  }

  private func addUnique(
    _ constraint: Syntax.TableConstraint, _ columns: [Syntax.Name], _ table: TableDescriptor, included: [Int],
    nullsNotDistinct: Bool, isNew: Bool, isOnly: Bool
  ) throws(SQLError) {
    let keys = try keys(columns, table, "unique")
    try checkPartitionKey(keys, "UNIQUE", table)
    let joined = (columns.map(\.text) + included.map { table.column($0).name }).joined(separator: "_")
    var name = constraint.name?.text ?? ""
    if constraint.name == nil { name = try freeName(table.name, joined, "key", table.schema) }
    if constraint.name != nil, try catalog().relation(name, in: table.schema) != nil {
      throw SQLError(.duplicateTable, "relation \"\(name)\" already exists")
    }
    tellImplicitIndex(name, "UNIQUE", table, isNew: isNew)
    let id = try newID()
    var index = IndexDescriptor(
      .init(
        id: id, name: name, schema: table.schema, table: table.id, storage: id, isUnique: true,
        constraint: try newID(), nullsNotDistinct: nullsNotDistinct, keys: keys, included: included))
    (index.deferrable, index.initiallyDeferred) = (
      constraint.deferral.isDeferrable, constraint.deferral.initiallyDeferred
    )
    try build(index, on: table, isNew: isNew, isOnly: isOnly)
    if !isNew { try requireDistinct([index]) }
  }

  /// Gives a unique constraint an index that holds equal keys until the constraint is looked at.
  private func makeDeferrable(_ index: IndexDescriptor, _ deferral: Syntax.Deferral, on table: TableDescriptor)
    throws(SQLError)
  {
    var later = index
    (later.deferrable, later.initiallyDeferred, later.storage) = (true, deferral.initiallyDeferred, try newID())
    try build(later, on: try self.table(table.id), isNew: false)
    try deleteAll(index.storage)
  }

  /// `ADD … USING INDEX`: an index becomes the constraint's.
  private func addConstraint(
    _ constraint: Syntax.TableConstraint, using name: Syntax.Name, _ table: TableDescriptor
  ) throws(SQLError) {
    guard var index = table.indexes.first(where: { $0.name == name.text }) else {
      throw SQLError(
        .undefinedObject, "index \"\(name.text)\" does not exist", position: place(constraint.position))
    }
    func refuse(_ state: SQLState, _ why: String) -> SQLError {
      SQLError(
        state, why, detail: "Cannot create a primary key or unique constraint using such an index.",
        position: place(constraint.position))
    }
    guard index.constraint == nil else {
      throw SQLError(
        .objectNotInState, "index \"\(name.text)\" is already associated with a constraint",
        position: place(constraint.position))
    }
    guard index.isUnique else { throw refuse(.wrongObjectType, "\"\(name.text)\" is not a unique index") }
    let columns = index.keys.compactMap { key in key.column.map { Syntax.Name(table.column($0).name) } }
    guard columns.count == index.keys.count else {
      throw refuse(.wrongObjectType, "index \"\(name.text)\" contains expressions")
    }
    guard index.predicate == nil else { throw refuse(.wrongObjectType, "\"\(name.text)\" is a partial index") }
    guard index.keys.allSatisfy({ !$0.descending && !$0.nullsFirst }) else {
      throw refuse(.wrongObjectType, "index \"\(name.text)\" column number 1 does not have default sorting behavior")
    }
    let newName = constraint.name?.text ?? name.text
    if newName != name.text {
      notice(
        .successfulCompletion,
        "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"\(name.text)\" to \"\(newName)\"")
    }
    if case .primaryKeyUsingIndex = constraint.kind {
      // The primary key's index is the table itself. Foreign keys and the replica identity know it by its number.
      let dropped = index
      try apply { changes in
        changes.put(.table(table.record))
        changes.remove(.index(dropped))
      }
      try deleteAll(index.storage)
      var own = constraint
      own.name = Syntax.Name(newName)
      return try addPrimaryKey(
        own, columns, try self.table(table.id), included: index.included, isNew: false, id: index.id)
    }
    if constraint.deferral.isDeferrable,
      try catalog().references(to: table).contains(where: { $0.key.referencedIndex == index.id })
    {
      throw deferrableTarget(table, at: constraint.position)
    }
    index.name = newName
    index.constraint = try newID()
    let final = index
    try apply { changes in
      changes.put(.table(table.record))
      changes.put(.index(final))
    }
    if constraint.deferral.isDeferrable { try makeDeferrable(final, constraint.deferral, on: table) }
  }

  /// Whether `tableoid` is in the expression: it is bound as a number.
  private func namesTable(_ expression: Syntax.Expression) throws(SQLError) -> Bool {
    var isNamed = false
    _ = try expression.mapped { (node) throws(SQLError) in
      if case .column(let parts) = node.kind, parts.last == "tableoid" { isNamed = true }
      return node
    }
    return isNamed
  }

  /// Makes an inherited CHECK the table's own as well, where it is written for the table like this; false if there is none.
  private func mergeCheck(
    _ name: String, _ expression: Syntax.Expression, _ table: TableDescriptor
  ) throws(SQLError) -> Bool {
    guard let place = table.checks.firstIndex(where: { $0.name == name }), table.checks[place].isInherited,
      !table.isPartition
    else { return false }
    let binder = try definingBinder()
    _ = try binder.rowCondition(expression, table, .check, isWritten: true)
    guard binder.stored(expression) == table.checks[place].expression else { return false }
    notice(.successfulCompletion, "merging constraint \"\(name)\" with inherited definition")
    var record = table.record
    record.checks[place].isInherited = false
    try put(.table(record))
    return true
  }

  private func addCheck(
    _ constraint: Syntax.TableConstraint, _ expression: Syntax.Expression, _ table: TableDescriptor, isNew: Bool,
    noInherit: Bool, isOnly: Bool
  ) throws(SQLError) {
    if noInherit, table.isPartitioned {
      throw SQLError(
        .invalidTableDefinition, "cannot add NO INHERIT constraint to partitioned table \"\(table.name)\"")
    }
    if isOnly, !noInherit, try !children(table).isEmpty {
      throw SQLError(.invalidTableDefinition, "constraint must be added to child tables too")
    }
    let binder = try definingBinder()
    let bound = try binder.rowCondition(expression, table, .check, isWritten: true)
    var used = bound.columnsUsed.map { table.columns[$0].name }
    if try namesTable(expression) { used.append("tableoid") }
    let name: String
    if let given = constraint.name {
      name = given.text
    } else {
      name = try freeName(
        table.name, used.count == 1 ? used[0] : nil, "check", table.schema, taken: constraintNames(table))
    }
    let check = CheckConstraint(
      id: try newID(), name: name, expression: binder.stored(expression), isValidated: !constraint.notValid,
      noInherit: noInherit)
    if !isNew, !constraint.notValid { try validate(check, table) }
    var record = table.record
    record.checks.append(check)
    try put(.table(record))
    try forChildren(of: table) { (child) throws(SQLError) in
      try self.inherit(check, table, child.id, isNew: isNew)
    }
  }

  /// Checks every row of `table` against a new constraint.
  func validate(_ check: CheckConstraint, _ table: TableDescriptor) throws(SQLError) {
    try lockForChange(table)
    try requireAllRows(of: table, obey: check)
  }

  func requireAllRows(of table: TableDescriptor, obey check: CheckConstraint) throws(SQLError) {
    let bound = try session.makeBinder().rowCondition(check.expression.tree, table, .check)
    let test = try CompiledExpression(bound.withoutPositions)
    let (_, evaluator) = try makeEvaluator()
    try forEachRow(table, reading: bound.columnsUsed.sorted()) { (row, _) throws(SQLError) in
      evaluator.arena.reset()
      let result = unsafe try test.value(row.frame, &evaluator.context)
      guard result.isNull || result.bool else {
        throw SQLError(
          .checkViolation, "check constraint \"\(check.name)\" of relation \"\(table.name)\" is violated by some row",
          table: table.name, constraint: check.name)
      }
    }
  }

  // MARK: Foreign keys

  private func deferrableTarget(_ parent: TableDescriptor, at position: Int) -> SQLError {
    SQLError(
      .objectNotInState, "cannot use a deferrable unique constraint for referenced table \"\(parent.name)\"",
      position: place(position))
  }

  /// - Throws: datatype_mismatch (42804) unless the key's columns can be compared with those that they refer to.
  func checkTypes(_ key: ForeignKey, _ table: TableDescriptor, _ parent: TableDescriptor, at position: Int = 0)
    throws(SQLError)
  {
    for (own, other) in zip(key.columns.map { table.column($0) }, key.referencedColumns.map { parent.column($0) })
    where !KeyConditions.isCompatible(own.type.id, with: other.type.id) && !own.type.id.isCast(toReferTo: other.type.id)
    {
      throw SQLError(
        .datatypeMismatch, "foreign key constraint \"\(key.name)\" cannot be implemented",
        detail:
          "Key columns \"\(own.name)\" and \"\(other.name)\" are of incompatible types: \(own.type.description) and \(other.type.description).",
        position: place(position))
    }
  }

  private func addForeignKey(
    _ constraint: Syntax.TableConstraint, _ names: [Syntax.Name], _ reference: Syntax.Reference,
    _ table: TableDescriptor, isNew: Bool
  ) throws(SQLError) {
    let binder = try session.makeBinder()
    let parent = try binder.table(reference.table, for: "reference")
    var columns: [Int] = []
    for name in names {
      guard let column = table.column(named: name.text) else {
        throw SQLError(
          .undefinedColumn, "column \"\(name.text)\" referenced in foreign key constraint does not exist",
          position: place(name.position))
      }
      columns.append(column.number)
    }
    var referenced: [Int] = []
    if reference.columns.isEmpty {
      referenced = parent.primaryKeyColumns
      guard !referenced.isEmpty else {
        throw SQLError(
          .undefinedObject, "there is no primary key for referenced table \"\(parent.name)\"",
          position: place(reference.table.position))
      }
    }
    for name in reference.columns {
      guard let column = parent.column(named: name.text) else {
        throw SQLError(
          .undefinedColumn, "column \"\(name.text)\" referenced in foreign key constraint does not exist",
          position: place(name.position))
      }
      referenced.append(column.number)
    }
    guard columns.count == referenced.count else {
      throw SQLError(
        SQLState(rawValue: "42830"), "number of referencing and referenced columns for foreign key disagree",
        position: place(constraint.position))
    }
    guard
      let index = parent.indexes.first(where: {
        $0.refusesDuplicates && $0.predicate == nil && $0.keys.allSatisfy { $0.column != nil }
          && Set($0.keys.compactMap(\.column)) == Set(referenced) && binder.catalog.isValid($0)
      })
    else {
      if parent.indexes.contains(where: { $0.deferrable && Set($0.keys.compactMap(\.column)) == Set(referenced) }) {
        throw deferrableTarget(parent, at: reference.table.position)
      }
      throw SQLError(
        SQLState(rawValue: "42830"),
        "there is no unique constraint matching given keys for referenced table \"\(parent.name)\"",
        position: place(reference.table.position))
    }
    let joined = names.map(\.text).joined(separator: "_")
    var name = constraint.name?.text ?? ""
    if constraint.name == nil {
      name = try freeName(table.name, joined, "fkey", table.schema, taken: constraintNames(table))
    }
    guard (parent.schema == .temporarySchema) == (table.schema == .temporarySchema) else {
      let kind = table.schema == .temporarySchema ? "temporary" : "permanent"
      throw SQLError(
        .invalidTableDefinition, "constraints on \(kind) tables may reference only \(kind) tables")
    }
    try session.require(.references, on: parent, columns: referenced)
    var key = ForeignKey(
      id: try newID(), name: name, columns: columns, referencedTable: parent.id, referencedColumns: referenced,
      referencedIndex: index.id)
    try checkTypes(key, table, parent, at: constraint.position)
    key.matchFull = reference.match == .full
    (key.onDelete, key.setColumns) = try action(reference.onDelete, table)
    key.onUpdate = try action(reference.onUpdate, table).0
    key.deferrable = constraint.deferral.isDeferrable
    key.initiallyDeferred = constraint.deferral.initiallyDeferred
    key.isValidated = !constraint.notValid
    if !isNew, !constraint.notValid {
      try lockForChange(table)
      try validate(key, table, parent)
    }
    var record = table.record
    record.foreignKeys.append(key)
    // The parent's record is written too: those who change its rows must plan anew, and look at the children from now on.
    let others = try [parent] + (parent.isPartitioned ? catalog().descendants(of: parent) : [])
    try apply { changes in
      for other in others where other.id != table.id { changes.put(.table(other.record)) }
      changes.put(.table(record))
    }
    guard table.isPartitioned else { return }
    for child in try children(table) { try inherit(key, table, child, isNew: isNew) }
  }

  private func action(
    _ action: Syntax.Reference.Action, _ table: TableDescriptor
  ) throws(SQLError) -> (ForeignKey.Action, [Int]) {
    func numbers(_ names: [Syntax.Name]) throws(SQLError) -> [Int] {
      var numbers: [Int] = []
      for name in names {
        guard let column = table.column(named: name.text) else {
          throw SQLError(
            .undefinedColumn, "column \"\(name.text)\" referenced in foreign key constraint does not exist",
            position: place(name.position))
        }
        numbers.append(column.number)
      }
      return numbers
    }
    switch action {
    case .noAction: return (.noAction, [])
    case .restrict: return (.restrict, [])
    case .cascade: return (.cascade, [])
    case .setNull(let names): return (.setNull, try numbers(names))
    case .setDefault(let names): return (.setDefault, try numbers(names))
    }
  }

  /// Checks every row of `table` against a new foreign key.
  ///
  /// - Parameter isEnforced: whether those who delete referenced rows look after the key for these rows already.
  func validate(
    _ key: ForeignKey, _ table: TableDescriptor, _ parent: TableDescriptor, isEnforced: Bool = false
  ) throws(SQLError) {
    // A join locks no rows, and needs the newest snapshot. Row by row where there is none, and to tell which one is wrong.
    if transaction.isolation == .readCommitted {
      if !isEnforced {
        let members = parent.isPartitioned ? try catalog().members(of: parent) : []
        for holder in [parent] + members { try lockRecords(of: holder) }
      }
      try session.freshSnapshot()
      guard try session.hasOrphans(table, key, parent) else { return }
    }
    var checks = CheckQueue()
    let rule = CheckRule(.reference(table, key))
    let session = self.session
    let transaction = self.transaction
    try forEachRow(table, reading: key.columns.map { $0 - 1 }) { (row, _) throws(SQLError) in
      let values = key.columns.map { row[$0 - 1] }
      let nulls = values.filter(\.isNull).count
      if nulls == values.count || (nulls > 0 && !key.matchFull) { return }
      checks.append(PendingCheck(rule: rule, new: values.map { Datum($0) }))
      if checks.count >= 1024 {
        try session.runChecks(checks, transaction)
        checks = CheckQueue()
      }
    }
    try session.runChecks(checks, transaction)
  }
}
