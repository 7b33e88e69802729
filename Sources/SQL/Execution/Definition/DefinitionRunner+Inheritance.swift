internal import Syntax
internal import Values

// What tables have from their parents. Constraints, indexes and row triggers of a partitioned table are made for every
// partition, and know whose they are; of an ordinary parent the columns and the CHECK constraints alone are inherited.
// What is made for a child is made for the child's children by the same functions.

extension DefinitionRunner {
  // MARK: New tables

  /// The columns of a partition: the parent's, at the same places.
  func partitionColumns(of parent: TableDescriptor) -> [ColumnDescriptor] {
    parent.columns.map { column in
      var copy = column
      copy.identity = nil
      copy.sequence = nil
      copy.missing = .null
      copy.isInherited = true
      return copy
    }
  }

  /// Adds the columns and checks of INHERITS to a table that is being made; its own follow.
  ///
  /// - Returns: columns whose parents do not agree on the value: the table has to say it.
  func inherit(_ names: [Syntax.QualifiedName], into record: inout TableRecord) throws(SQLError) -> Set<String> {
    var open: Set<String> = []
    for name in names {
      let parent = try session.makeBinder().table(name, for: "inherit from")
      guard try session.rights().owns(parent.owner) else { throw Rights.notOwner("table", parent.name) }
      if parent.isPartitioned {
        throw SQLError(.wrongObjectType, "cannot inherit from partitioned table \"\(parent.name)\"")
      }
      if parent.isPartition { throw SQLError(.wrongObjectType, "cannot inherit from partition \"\(parent.name)\"") }
      if record.schema != .temporarySchema { try checkPersistence(record.schema, of: parent, "inherit", "child of") }
      guard !record.parents.contains(parent.id) else {
        throw SQLError(.duplicateTable, "relation \"\(parent.name)\" would be inherited from more than once")
      }
      record.parents.append(parent.id)
      for column in parent.live { if try !merge(column, into: &record) { open.insert(column.name) } }
      for check in parent.checks where !check.noInherit {
        if let known = record.checks.first(where: { $0.name == check.name }) {
          if try isSame(known, check, over: parent) { continue }
          throw SQLError(
            .duplicateObject,
            "check constraint name \"\(check.name)\" appears multiple times but with different expressions")
        }
        var copy = check
        copy.id = try newID()
        copy.isInherited = true
        record.checks.append(copy)
      }
    }
    return open
  }

  /// Adds a parent's column, or makes it one with what another parent gives; false if they disagree on its value.
  private func merge(_ column: ColumnDescriptor, into record: inout TableRecord) throws(SQLError) -> Bool {
    guard let place = record.columns.firstIndex(where: { $0.name == column.name }) else {
      var copy = column
      copy.number = record.columns.count + 1
      copy.identity = nil
      copy.sequence = nil
      copy.missing = .null
      copy.isInherited = true
      record.columns.append(copy)
      return true
    }
    notice(.successfulCompletion, "merging multiple inherited definitions of column \"\(column.name)\"")
    let known = record.columns[place]
    try checkType(column.type, is: known.type, of: column.name, "inherited column")
    guard (known.generated == nil) == (column.generated == nil) else {
      throw SQLError(.datatypeMismatch, "inherited column \"\(column.name)\" has a generation conflict")
    }
    record.columns[place].notNull = known.notNull || column.notNull
    guard let own = known.generated ?? known.defaultValue else {
      record.columns[place].defaultValue = column.defaultValue
      return true
    }
    return (column.generated ?? column.defaultValue).map { $0.tree == own.tree } ?? true
  }

  func checkType(_ own: SQLType, is type: SQLType, of name: String, _ what: String) throws(SQLError) {
    guard own != type else { return }
    throw SQLError(
      .datatypeMismatch, "\(what) \"\(name)\" has a type conflict",
      detail: "\(type.description) versus \(own.description)")
  }

  /// A column that is written for a table and inherited as well.
  ///
  /// - Returns: whether the table says itself what stands in it.
  func mergeWritten(
    _ column: Syntax.ColumnDefinition, at written: Int, into record: inout TableRecord,
    _ constraints: inout [Syntax.TableConstraint], _ sequences: inout [SequenceDescriptor]
  ) throws(SQLError) -> Bool {
    guard let place = record.columns.firstIndex(where: { $0.name == column.name.text }) else { return false }
    let isMoved = place != written
    sink.notice(
      SQLNotice(
        .notice,
        SQLError(
          .successfulCompletion,
          "\(isMoved ? "moving and " : "")merging column \"\(column.name.text)\" with inherited definition",
          detail: isMoved ? "User-specified column moved to the position of the inherited column." : nil)))
    let inherited = record.columns[place]
    var scratch = record
    scratch.columns.remove(at: place)
    let known = sequences.count
    try add(column, to: &scratch, &constraints, &sequences)
    for index in sequences.indices.dropFirst(known) { sequences[index].ownerColumn = inherited.number }
    guard var merged = scratch.columns.last else { return false }
    try checkType(merged.type, is: inherited.type, of: column.name.text, "column")
    if inherited.generated != nil { try refuseValue(merged) }
    let hasValue = merged.defaultValue != nil || merged.generated != nil || merged.identity != nil
    merged.number = inherited.number
    merged.notNull = merged.notNull || inherited.notNull
    if !hasValue { (merged.defaultValue, merged.generated) = (inherited.defaultValue, inherited.generated) }
    record.columns[place] = merged
    return hasValue
  }

  /// A generated column is generated alike in all tables that inherit it.
  private func refuseValue(_ written: ColumnDescriptor) throws(SQLError) {
    let fault: String
    var hint: String?
    if written.generated != nil {
      fault = "child column \"\(written.name)\" specifies generation expression"
      hint =
        "Omit the generation expression in the definition of the child table column to inherit the generation expression from the parent table."
    } else if written.defaultValue != nil {
      fault = "column \"\(written.name)\" inherits from generated column but specifies default"
    } else if written.identity != nil {
      fault = "column \"\(written.name)\" inherits from generated column but specifies identity"
    } else {
      return
    }
    throw SQLError(.invalidColumnDefinition, fault, hint: hint)
  }

  // MARK: Tables that are there

  /// Whether `table` can have `parent` for a parent.
  func checkShape(
    _ table: TableDescriptor, of parent: TableDescriptor, isPartition: Bool
  ) throws(SQLError) {
    func mismatch(_ message: String, detail: String? = nil) -> SQLError {
      SQLError(.datatypeMismatch, message, detail: detail)
    }
    if isPartition, let extra = table.live.first(where: { parent.column(named: $0.name) == nil }) {
      throw mismatch(
        "table \"\(table.name)\" contains column \"\(extra.name)\" not found in parent \"\(parent.name)\"",
        detail: "The new partition may contain only the columns present in parent.")
    }
    for column in parent.live {
      guard let own = table.column(named: column.name) else {
        throw mismatch("child table is missing column \"\(column.name)\"")
      }
      guard own.type == column.type else {
        throw mismatch("child table \"\(table.name)\" has different type for column \"\(column.name)\"")
      }
      if column.notNull, !own.notNull {
        throw mismatch("column \"\(column.name)\" in child table must be marked NOT NULL")
      }
      if let expression = column.generated {
        guard let other = own.generated else {
          throw mismatch("column \"\(column.name)\" in child table must be a generated column")
        }
        guard other.tree == expression.tree else {
          throw mismatch("column \"\(column.name)\" in child table has a conflicting generation expression")
        }
      } else if isPartition, own.generated != nil {
        throw mismatch("column \"\(column.name)\" in child table must not be a generated column")
      }
    }
    for check in parent.checks where !check.noInherit {
      guard let own = table.checks.first(where: { $0.name == check.name }) else {
        throw mismatch("child table is missing constraint \"\(check.name)\"")
      }
      guard try isSame(own, check, over: table) else {
        throw mismatch(
          "child table \"\(table.name)\" has different definition for check constraint \"\(check.name)\"")
      }
      try require(own, toSayAllOf: check, on: "child table \"\(table.name)\"")
    }
  }

  /// However they are spelt: a dump has casts that the definition had not.
  private func isSame(_ a: CheckConstraint, _ b: CheckConstraint, over table: TableDescriptor) throws(SQLError) -> Bool
  {
    if a.expression == b.expression { return true }
    let binder = try session.makeBinder()
    let bound = [a, b].compactMap { try? binder.rowCondition($0.expression.tree, table, .check) }
    return bound.count == 2 && bound[0].isSame(as: bound[1])
  }

  /// A child's own check stands for its parent's only if it holds for as many rows.
  private func require(_ own: CheckConstraint, toSayAllOf check: CheckConstraint, on table: String) throws(SQLError) {
    guard own.noInherit || check.isValidated && !own.isValidated else { return }
    throw SQLError(
      .invalidObjectDefinition,
      "constraint \"\(check.name)\" conflicts with \(own.noInherit ? "non-inherited" : "NOT VALID") constraint on \(table)"
    )
  }

  /// Gives a partition the constraints, indexes and row triggers of the table that it belongs to.
  func inheritAll(from parent: ObjectID, to id: ObjectID, isNew: Bool) throws(SQLError) {
    guard let table = try catalog().tables[parent] else { return }
    for check in table.checks { try inherit(check, table, id, isNew: isNew) }
    for index in table.indexes { try inherit(index, table, id, isNew: isNew) }
    for key in table.foreignKeys { try inherit(key, table, id, isNew: isNew) }
    for trigger in try catalog().triggers[parent] ?? [] where trigger.kind.contains(.row) {
      try inherit(trigger, table, id)
    }
  }

  private func child(_ id: ObjectID) throws(SQLError) -> TableDescriptor {
    guard let table = try catalog().tables[id] else { throw SQLError(.internalError, "table \(id) is not there") }
    return table
  }

  /// The tables to which a definition goes on from `table`.
  func children(_ table: TableDescriptor) throws(SQLError) -> [ObjectID] { try catalog().children(of: table).map(\.id) }

  func inherit(
    _ check: CheckConstraint, _ parent: TableDescriptor, _ id: ObjectID, isNew: Bool
  ) throws(SQLError) {
    if check.noInherit { return }
    let table = try child(id)
    if let place = table.checks.firstIndex(where: { $0.name == check.name }) {
      guard try isSame(table.checks[place], check, over: table) else {
        throw SQLError(.duplicateObject, "constraint \"\(check.name)\" for relation \"\(table.name)\" already exists")
      }
      try require(table.checks[place], toSayAllOf: check, on: "relation \"\(table.name)\"")
      if table.isPartition {
        var record = table.record
        record.checks[place].isInherited = true
        try put(.table(record))
      }
      if inheritanceDepth > 0 {
        notice(.successfulCompletion, "merging constraint \"\(check.name)\" with inherited definition")
      }
      return
    }
    var copy = check
    copy.id = try newID()
    copy.isInherited = true
    if !isNew, check.isValidated { try validate(copy, table) }
    var record = table.record
    record.checks.append(copy)
    try put(.table(record))
    for next in try children(table) { try inherit(copy, table, next, isNew: isNew) }
  }

  func inherit(
    _ index: IndexDescriptor, _ parent: TableDescriptor, _ id: ObjectID, isNew: Bool
  ) throws(SQLError) {
    let table = try child(id)
    var copy = index.adapted(to: table, from: parent)
    if var known = table.indexes.first(where: { $0.parent == index.id }) {
      // It is made again, as one whose keys are looked at later.
      let old = known.storage
      (known.deferrable, known.initiallyDeferred) = (index.deferrable, index.initiallyDeferred)
      known.storage = try newID()
      try build(known, on: table, isNew: isNew)
      return try deleteAll(old)
    }
    if var own = table.indexes.first(where: { $0.parent == nil && $0.stands(for: copy) }) {
      own.parent = index.id
      let linked = own
      try apply { changes in
        changes.put(.table(table.record))
        changes.put(.index(linked))
      }
      return
    }
    if index.isUnique { try checkPartitionKey(copy.keys, index.isPrimary ? "PRIMARY KEY" : "UNIQUE", table) }
    let labels =
      copy.keys.map { key in key.column.map { table.column($0).name } ?? expressionLabel(key) }
      + copy.included.map { table.column($0).name }
    let suffix = index.isPrimary ? "pkey" : index.constraint != nil ? "key" : "idx"
    copy.id = try newID()
    copy.name = try freeName(
      table.name, index.isPrimary ? nil : labels.joined(separator: "_"), suffix, table.schema)
    copy.schema = table.schema
    copy.table = table.id
    copy.storage = index.isPrimary ? table.storage : copy.id
    copy.constraint = index.constraint == nil ? nil : try newID()
    copy.parent = index.id
    if index.isPrimary { try makePrimary(copy, table, isNew: isNew) } else { try build(copy, on: table, isNew: isNew) }
    if !isNew { try requireDistinct([copy]) }
  }

  func inherit(
    _ key: ForeignKey, _ parent: TableDescriptor, _ id: ObjectID, isNew: Bool
  ) throws(SQLError) {
    let table = try child(id)
    var copy = key
    copy.columns = key.columns.compactMap { table.column($0, of: parent) }
    copy.setColumns = key.setColumns.compactMap { table.column($0, of: parent) }
    copy.parent = key.id
    var record = table.record
    if let place = record.foreignKeys.firstIndex(where: { $0.parent == nil && $0.stands(for: copy) }) {
      record.foreignKeys[place].parent = key.id
      return try put(.table(record))
    }
    copy.id = try newID()
    let taken = Set(table.foreignKeys.map(\.name) + table.checks.map(\.name))
    if taken.contains(copy.name) {
      let labels = copy.columns.map { table.column($0).name }.joined(separator: "_")
      copy.name = try freeName(table.name, labels, "fkey", table.schema, taken: taken)
    }
    if !isNew, key.isValidated, !table.isPartitioned, let referenced = try catalog().tables[key.referencedTable] {
      try lockForChange(table)
      try validate(copy, table, referenced)
    }
    record.foreignKeys.append(copy)
    try put(.table(record))
    for next in try children(table) { try inherit(copy, table, next, isNew: isNew) }
  }

  func inherit(_ trigger: TriggerDescriptor, _ parent: TableDescriptor, _ id: ObjectID) throws(SQLError) {
    let table = try child(id)
    if let known = try catalog().triggers[id]?.first(where: { $0.name == trigger.name }) {
      guard known.parent != nil else {
        throw SQLError(
          .duplicateObject, "trigger \"\(trigger.name)\" for relation \"\(table.name)\" already exists")
      }
    }
    var copy = trigger
    copy.id = try newID()
    copy.table = id
    copy.parent = trigger.id
    copy.columns = trigger.columns.compactMap { table.column($0, of: parent) }
    let made = copy
    try apply { changes in
      changes.put(.trigger(made))
      changes.put(.table(table.record))
    }
    for next in try children(table) { try inherit(made, table, next) }
  }

  /// Takes a table away from a parent: what it has from there becomes its own, but for the triggers, which go.
  func disinherit(_ id: ObjectID, from parent: TableDescriptor) throws(SQLError) {
    let table = try child(id)
    var record = table.record
    record.parents.removeAll { $0 == parent.id }
    record.bound = nil
    for place in record.foreignKeys.indices { record.foreignKeys[place].parent = nil }
    let catalog = try catalog()
    let others = record.parents.compactMap { catalog.tables[$0] }
    for (place, column) in record.columns.enumerated()
    where !others.contains(where: { $0.column(named: column.name) != nil }) {
      record.columns[place].isInherited = false
    }
    for (place, check) in record.checks.enumerated() where !others.contains(where: { $0.handsDown(check.name) }) {
      record.checks[place].isInherited = false
    }
    let final = record
    try apply { changes in
      changes.put(.table(final))
      for var index in table.indexes where index.parent != nil {
        index.parent = nil
        changes.put(.index(index))
      }
      for trigger in catalog.triggers[id] ?? [] where trigger.parent != nil { removeClones(trigger, catalog, &changes) }
    }
  }

  private func removeClones(
    _ trigger: TriggerDescriptor, _ catalog: CatalogSnapshot, _ changes: inout CatalogChanges
  ) {
    changes.remove(.trigger(trigger))
    for other in catalog.naming(trigger.id).triggers where other.parent == trigger.id {
      removeClones(other, catalog, &changes)
    }
  }

  // MARK: INHERIT

  func inherit(_ name: Syntax.QualifiedName, into id: ObjectID) throws(SQLError) {
    let table = try child(id)
    let parent = try session.makeBinder().table(name, for: "inherit from")
    guard try session.rights().owns(parent.owner) else { throw Rights.notOwner("table", parent.name) }
    func refuse(_ message: String) -> SQLError { SQLError(.wrongObjectType, message) }
    if table.isPartition { throw refuse("cannot change inheritance of a partition") }
    if table.isPartitioned { throw refuse("cannot change inheritance of partitioned table") }
    if parent.isPartitioned { throw refuse("cannot inherit from partitioned table \"\(parent.name)\"") }
    if parent.isPartition { throw refuse("cannot inherit from a partition") }
    guard !table.parents.contains(parent.id) else {
      throw SQLError(.duplicateTable, "relation \"\(parent.name)\" would be inherited from more than once")
    }
    try checkAcyclic(table, below: parent)
    if table.schema != .temporarySchema { try checkPersistence(table.schema, of: parent, "inherit", "child of") }
    try checkShape(table, of: parent, isPartition: false)
    try lockForChange(parent)
    var record = table.record
    record.parents.append(parent.id)
    try put(.table(record))
  }

  func noInherit(_ name: Syntax.QualifiedName, from id: ObjectID) throws(SQLError) {
    let table = try child(id)
    if table.isPartition {
      throw SQLError(.wrongObjectType, "cannot change inheritance of a partition")
    }
    let parent = try session.makeBinder().table(name, for: "inherit from")
    guard table.parents.contains(parent.id) else {
      throw SQLError(.undefinedTable, "relation \"\(parent.name)\" is not a parent of relation \"\(table.name)\"")
    }
    try lockForChange(parent)
    try disinherit(id, from: parent)
  }

  // MARK: ALTER INDEX … ATTACH PARTITION

  func attachIndex(_ name: Syntax.QualifiedName, to parent: IndexDescriptor) throws(SQLError) {
    let catalog = try catalog()
    guard case .index(var index)? = try catalog.relation(name, searchPath: session.searchPath),
      let table = catalog.tables[index.table], let above = catalog.tables[parent.table]
    else {
      throw SQLError(.undefinedObject, "index \"\(name.name)\" does not exist", position: place(name.position))
    }
    if index.parent == parent.id { return }
    func refuse(_ detail: String) -> SQLError {
      SQLError(
        .invalidObjectDefinition, "cannot attach index \"\(index.name)\" as a partition of index \"\(parent.name)\"",
        detail: detail)
    }
    guard index.parent == nil else { throw refuse("Index \"\(index.name)\" is already attached to another index.") }
    guard table.parents.contains(above.id) else {
      throw refuse("Index \"\(index.name)\" is not an index on any partition of table \"\(above.name)\".")
    }
    guard index.stands(for: parent.adapted(to: table, from: above)) else {
      throw refuse("The index definitions do not match.")
    }
    if let other = table.indexes.first(where: { $0.parent == parent.id }) {
      throw refuse("Another index is already attached for partition \"\(other.name)\".")
    }
    index.parent = parent.id
    let linked = index
    try apply { changes in
      changes.put(.table(table.record))
      changes.put(.index(linked))
    }
  }

  // MARK: ALTER TABLE

  /// - Throws: 42P16 for what only the parent's definition can change.
  func refuseInherited(_ column: ColumnDescriptor, _ table: TableDescriptor, _ verb: String) throws(SQLError) {
    guard inheritanceDepth == 0, !table.parents.isEmpty else { return }
    let catalog = try catalog()
    guard table.parents.contains(where: { catalog.tables[$0]?.column(named: column.name) != nil }) else { return }
    throw SQLError(.invalidTableDefinition, "cannot \(verb) inherited column \"\(column.name)\"")
  }

  /// - Throws: 42P16 for a column that a table below `table` has from another parent as well, where it stays what it is.
  func refuseShared(_ column: ColumnDescriptor, _ table: TableDescriptor, _ verb: String) throws(SQLError) {
    guard inheritanceDepth == 0 else { return }
    let catalog = try catalog()
    let changed = [table] + catalog.descendants(of: table)
    for heir in changed.dropFirst() {
      let others = heir.parents.filter { id in !changed.contains { $0.id == id } }
      guard others.contains(where: { catalog.tables[$0]?.column(named: column.name) != nil }) else { continue }
      let place = verb == "alter" ? " of relation \"\(heir.name)\"" : ""
      throw SQLError(.invalidTableDefinition, "cannot \(verb) inherited column \"\(column.name)\"\(place)")
    }
  }

  /// Whether another parent than `table` gives a child what `gives` looks for.
  func hasOtherSource(
    _ child: TableDescriptor, than table: TableDescriptor, _ gives: (TableDescriptor) -> Bool
  ) throws(SQLError) -> Bool {
    let catalog = try catalog()
    return child.parents.contains { id in id != table.id && catalog.tables[id].map(gives) ?? false }
  }

  /// Whether rows are partitioned by the column.
  func isInPartitionKey(_ column: ColumnDescriptor, of table: TableDescriptor) throws(SQLError) -> Bool {
    for part in table.partitionKey?.parts ?? [] {
      if part.column == column.number { return true }
      guard let tree = part.expression?.tree else { continue }
      let value = try session.makeBinder().rowValue(tree, table, .partitionKey)
      if value.columnsUsed.contains(column.place) { return true }
    }
    return false
  }

  /// - Throws: 42P16 for a column by which rows are partitioned.
  func refuseKeyColumn(_ column: ColumnDescriptor, _ table: TableDescriptor, _ verb: String) throws(SQLError) {
    if try isInPartitionKey(column, of: table) {
      throw SQLError(
        .invalidTableDefinition,
        "cannot \(verb) column \"\(column.name)\" because it is part of the partition key of relation \"\(table.name)\""
      )
    }
  }

  /// Calls `body` for each child of `table`, which may do what is refused to the children themselves.
  func forChildren(
    of table: TableDescriptor, _ body: (TableDescriptor) throws(SQLError) -> Void
  ) throws(SQLError) {
    let children = try catalog().children(of: table)
    guard !children.isEmpty else { return }
    inheritanceDepth += 1
    defer { inheritanceDepth -= 1 }
    for known in children { if let child = try catalog().tables[known.id] { try body(child) } }
  }
}

extension TableDescriptor {
  /// Whether its children have its CHECK constraint `name`.
  func handsDown(_ name: String) -> Bool { checks.contains { $0.name == name && !$0.noInherit } }
}

extension IndexDescriptor {
  /// The index with the columns as they are numbered in `table`.
  fileprivate func adapted(to table: TableDescriptor, from other: TableDescriptor) -> IndexDescriptor {
    var copy = withTodaysKeys
    for place in keys.indices { copy.keys[place].column = keys[place].column.flatMap { table.column($0, of: other) } }
    copy.included = included.compactMap { table.column($0, of: other) }
    return copy
  }

  /// Whether the index of a partition does what `index`, given in the partition's columns, asks for.
  func stands(for index: IndexDescriptor) -> Bool {
    method == index.method && isUnique == index.isUnique && isPrimary == index.isPrimary
      && withTodaysKeys.keys == index.withTodaysKeys.keys
      && predicate == index.predicate && included == index.included && deferrable == index.deferrable
      && nullsNotDistinct == index.nullsNotDistinct && (index.constraint == nil || constraint != nil)
  }
}

extension ForeignKey {
  /// The same for foreign keys.
  func stands(for key: ForeignKey) -> Bool {
    columns == key.columns && referencedTable == key.referencedTable && referencedColumns == key.referencedColumns
      && matchFull == key.matchFull && onDelete == key.onDelete && onUpdate == key.onUpdate
      && deferrable == key.deferrable && initiallyDeferred == key.initiallyDeferred && (isValidated || !key.isValidated)
  }
}
