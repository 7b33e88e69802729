internal import Syntax
internal import Values

/// CREATE, ALTER and DROP of triggers.
extension DefinitionRunner {
  func createTrigger(_ create: Syntax.CreateTrigger) throws(SQLError) -> String {
    let catalog = try catalog()
    let relation = try owner(create.table, for: "create a trigger on")
    let table = relation.rows
    try check(create, on: relation)
    try mayTrigger(relation)
    let function = try self.function(create.function)
    var trigger = TriggerDescriptor(
      id: ObjectID(0), name: create.name.text, table: table.id, function: function.id,
      kind: create.isForEachRow ? .row : [])
    if create.timing == .before { trigger.kind.insert(.before) }
    if create.timing == .insteadOf { trigger.kind.insert(.insteadOf) }
    try describe(create.events, table, &trigger)
    try describe(create.transitions, create, &trigger)
    if create.isForEachRow, !create.transitions.isEmpty { try refuseTransitions(table) }
    trigger.arguments = create.arguments
    trigger.isConstraint = create.isConstraint
    trigger.deferrable = create.deferral.deferrable
    trigger.initiallyDeferred = create.deferral.initiallyDeferred
    if create.isConstraint, !create.isForEachRow {
      throw SQLError(.featureNotSupported, "constraint triggers must be FOR EACH ROW")
    }
    if let condition = create.condition {
      trigger.condition = try self.condition(condition, create, table, trigger.kind)
    }
    if let old = catalog.triggers[table.id]?.first(where: { $0.name == trigger.name }) {
      guard create.orReplace, !old.isConstraint else {
        throw SQLError(
          .duplicateObject, "trigger \"\(trigger.name)\" for relation \"\(table.name)\" already exists")
      }
      guard old.parent == nil else {
        throw SQLError(
          .duplicateObject,
          "trigger \"\(trigger.name)\" for relation \"\(table.name)\" is an internal or a child trigger")
      }
      trigger.id = old.id
    } else {
      trigger.id = try newID()
    }
    // Whoever writes the table now does so without the trigger: it waits, and others plan anew.
    if case .table = relation { try lockForChange(table) }
    let final = trigger
    try apply { changes in
      changes.put(.trigger(final))
      changes.put(relation.record)
    }
    if table.isPartitioned, final.kind.contains(.row) {
      for child in try children(table) { try inherit(final, table, child) }
    }
    return "CREATE TRIGGER"
  }

  /// A row trigger of a partition would see what the statement did to the others.
  private func refuseTransitions(_ table: TableDescriptor) throws(SQLError) {
    let what = "ROW triggers with transition tables are not supported on"
    if table.isPartitioned {
      throw SQLError(
        .featureNotSupported, "\"\(table.name)\" is a partitioned table", detail: "\(what) partitioned tables.")
    }
    guard !table.parents.isEmpty else { return }
    throw SQLError(.featureNotSupported, "\(what) \(table.isPartition ? "partitions" : "inheritance children")")
  }

  /// What has triggers: a table, or a view, whose rows they are shown.
  private enum Owner {
    case table(TableDescriptor)
    case view(ViewDescriptor)

    var rows: TableDescriptor {
      switch self {
      case .table(let table): table
      case .view(let view): TableDescriptor(rowsOf: view)
      }
    }
    var relation: Relation {
      switch self {
      case .table(let table): .table(table)
      case .view(let view): .view(view)
      }
    }
    var record: CatalogRecord {
      switch self {
      case .table(let table): .table(table.record)
      case .view(let view): .view(view)
      }
    }
  }

  private func owner(_ name: Syntax.QualifiedName, for verb: String) throws(SQLError) -> Owner {
    if case .view(let view)? = try catalog().relation(name, searchPath: session.searchPath) { return .view(view) }
    return .table(try session.makeBinder().table(name, for: verb))
  }

  /// What each may have.
  private func check(_ create: Syntax.CreateTrigger, on owner: Owner) throws(SQLError) {
    func wrong(_ what: String, _ detail: String) -> SQLError {
      SQLError(.wrongObjectType, "\"\(owner.relation.name)\" is a \(what)", detail: detail)
    }
    guard case .view = owner else {
      if create.timing == .insteadOf { throw wrong("table", "Tables cannot have INSTEAD OF triggers.") }
      return
    }
    if create.timing != .insteadOf, create.isForEachRow {
      throw wrong("view", "Views cannot have row-level BEFORE or AFTER triggers.")
    }
    if create.events.contains(.truncate) { throw wrong("view", "Views cannot have TRUNCATE triggers.") }
    guard create.timing == .insteadOf else {
      guard create.transitions.isEmpty else {
        throw wrong("view", "Triggers on views cannot have transition tables.")
      }
      return
    }
    func refuse(_ what: String) -> SQLError { SQLError(.featureNotSupported, "INSTEAD OF triggers \(what)") }
    if !create.isForEachRow { throw refuse("must be FOR EACH ROW") }
    if create.condition != nil { throw refuse("cannot have WHEN conditions") }
    for case .update(let columns) in create.events where !columns.isEmpty { throw refuse("cannot have column lists") }
  }

  private func mayTrigger(_ owner: Owner) throws(SQLError) {
    let rights = try session.rights()
    guard rights.isSuperuser || rights.privileges(on: owner.relation).contains(.trigger) else {
      throw Rights.denied(Binder.word(owner.relation), owner.relation.name)
    }
  }

  private func function(_ name: Syntax.QualifiedName) throws(SQLError) -> RoutineDescriptor {
    let reference = Syntax.RoutineReference(name: name, parameters: [])
    guard let function = try find(reference, .function) else {
      let isSystem = name.schema == nil || name.schema == "pg_catalog"
      if isSystem, let known = RoutineDescriptor.systemTriggers.first(where: { $0.name == name.name }) { return known }
      throw SQLError(
        .undefinedFunction, "function \(name.parts.joined(separator: "."))() does not exist")
    }
    guard function.isTrigger else {
      throw SQLError(
        SQLState(rawValue: "42P17"), "function \(name.parts.joined(separator: ".")) must return type trigger")
    }
    try session.checkExecute(function)
    return function
  }

  private func describe(
    _ events: [Syntax.CreateTrigger.Event], _ table: TableDescriptor, _ trigger: inout TriggerDescriptor
  ) throws(SQLError) {
    for event in events {
      let kind: TriggerKind
      switch event {
      case .insert: kind = .insert
      case .delete: kind = .delete
      case .truncate:
        kind = .truncate
        if trigger.kind.contains(.row) {
          throw SQLError(.featureNotSupported, "TRUNCATE FOR EACH ROW triggers are not supported")
        }
      case .update(let columns):
        kind = .update
        for name in columns {
          guard let column = table.column(named: name.text) else {
            throw SQLError(
              .undefinedColumn, "column \"\(name.text)\" of relation \"\(table.name)\" does not exist")
          }
          guard !trigger.columns.contains(column.number) else {
            throw SQLError(.duplicateColumn, "column \"\(name.text)\" specified more than once")
          }
          trigger.columns.append(column.number)
        }
      }
      guard !trigger.kind.contains(kind) else {
        throw SQLError(.syntaxError, "duplicate trigger events specified")
      }
      trigger.kind.insert(kind)
    }
  }

  private func describe(
    _ transitions: [Syntax.CreateTrigger.Transition], _ create: Syntax.CreateTrigger,
    _ trigger: inout TriggerDescriptor
  ) throws(SQLError) {
    func invalid(_ message: String) -> SQLError { SQLError(.invalidObjectDefinition, message) }
    for transition in transitions {
      guard transition.isTable else {
        throw SQLError(
          .featureNotSupported, "ROW variable naming in the REFERENCING clause is not supported",
          hint: "Use OLD TABLE or NEW TABLE for naming transition tables.")
      }
      guard create.timing == .after, !create.isConstraint else {
        throw invalid("transition table name can only be specified for an AFTER trigger")
      }
      if transition.isNew {
        guard !trigger.kind.isDisjoint(with: [.insert, .update]) else {
          throw invalid("NEW TABLE can only be specified for an INSERT or UPDATE trigger")
        }
        guard trigger.newTable == nil else { throw invalid("NEW TABLE cannot be specified multiple times") }
        trigger.newTable = transition.name.text
      } else {
        guard !trigger.kind.isDisjoint(with: [.delete, .update]) else {
          throw invalid("OLD TABLE can only be specified for a DELETE or UPDATE trigger")
        }
        guard trigger.oldTable == nil else { throw invalid("OLD TABLE cannot be specified multiple times") }
        trigger.oldTable = transition.name.text
      }
    }
    guard !transitions.isEmpty else { return }
    if create.events.count > 1 {
      throw SQLError(
        .featureNotSupported, "transition tables cannot be specified for triggers with more than one event")
    }
    if !trigger.columns.isEmpty {
      throw SQLError(.featureNotSupported, "transition tables cannot be specified for triggers with column lists")
    }
    if trigger.newTable != nil, trigger.newTable == trigger.oldTable {
      throw invalid("OLD TABLE name and NEW TABLE name cannot be the same")
    }
  }

  private func condition(
    _ tree: Syntax.Expression, _ create: Syntax.CreateTrigger, _ table: TableDescriptor, _ kind: TriggerKind
  ) throws(SQLError) -> StoredExpression {
    let position = place(tree.position)
    var names: Set<String> = []
    _ = tree.mapped { node in
      if case .column(let parts) = node.kind, let first = parts.first { names.insert(first) }
      if case .star(let parts) = node.kind, let first = parts.first { names.insert(first) }
      return node
    }
    func refuse(_ message: String) -> SQLError { SQLError(.invalidObjectDefinition, message, position: position) }
    if !create.isForEachRow, names.contains("old") || names.contains("new") {
      throw refuse("statement trigger's WHEN condition cannot reference column values")
    }
    if names.contains("old"), kind.contains(.insert) {
      throw refuse("INSERT trigger's WHEN condition cannot reference OLD values")
    }
    if names.contains("new"), kind.contains(.delete) {
      throw refuse("DELETE trigger's WHEN condition cannot reference NEW values")
    }
    let binder = try definingBinder()
    _ = try binder.triggerCondition(tree, table, isWritten: true)
    return binder.stored(tree)
  }

  func trigger(_ name: Syntax.Name, on table: Syntax.QualifiedName) throws(SQLError) -> TriggerDescriptor {
    let owner = try self.owner(table, for: "change a trigger of").rows
    guard let trigger = try catalog().triggers[owner.id]?.first(where: { $0.name == name.text }) else {
      throw SQLError(
        .undefinedObject, "trigger \"\(name.text)\" for table \"\(owner.name)\" does not exist")
    }
    guard try session.rights().owns(owner.owner) else { throw Rights.notOwner("relation", owner.name) }
    return trigger
  }

  /// Writes a changed trigger; statements that use its table are planned again.
  func put(_ trigger: TriggerDescriptor, isRemoved: Bool = false) throws(SQLError) {
    guard let owner = try catalog().records[trigger.table] else { return }
    for var clone in try catalog().naming(trigger.id).triggers where clone.parent == trigger.id {
      clone.name = trigger.name
      clone.state = trigger.state
      try put(clone, isRemoved: isRemoved)
    }
    if let table = try catalog().tables[trigger.table] { try lockForChange(table) }
    try apply { changes in
      if isRemoved { changes.remove(.trigger(trigger)) } else { changes.put(.trigger(trigger)) }
      changes.put(owner)
    }
  }

  func dropTrigger(_ drop: Syntax.DropTrigger) throws(SQLError) -> String {
    let relation = try catalog().relation(drop.table, searchPath: session.searchPath)
    if relation == nil, let absent = try absentSchema(of: drop.table) {
      try skip(absent, if: drop.ifExists)
      return "DROP TRIGGER"
    }
    if drop.ifExists {
      guard let relation else {
        notice(
          .successfulCompletion, "relation \"\(drop.table.parts.joined(separator: "."))\" does not exist, skipping")
        return "DROP TRIGGER"
      }
      if try catalog().triggers[relation.id]?.contains(where: { $0.name == drop.name.text }) != true {
        notice(
          .successfulCompletion,
          "trigger \"\(drop.name.text)\" for relation \"\(drop.table.parts.joined(separator: "."))\" does not exist, skipping"
        )
        return "DROP TRIGGER"
      }
    }
    let trigger = try trigger(drop.name, on: drop.table)
    if let parent = trigger.parent, let above = try catalog().trigger(parent) {
      let catalog = try catalog()
      let (own, other) = (catalog.tables[trigger.table]?.name ?? "?", catalog.tables[above.table]?.name ?? "?")
      throw SQLError(
        .dependentObjects,
        "cannot drop trigger \(trigger.name) on table \(own) because trigger \(above.name) on table \(other) requires it",
        hint: "You can drop trigger \(above.name) on table \(other) instead.")
    }
    try put(trigger, isRemoved: true)
    return "DROP TRIGGER"
  }

  func renameTrigger(_ rename: Syntax.RenameTrigger) throws(SQLError) -> String {
    var trigger = try trigger(rename.name, on: rename.table)
    if let parent = trigger.parent {
      let catalog = try catalog()
      let above = catalog.trigger(parent).flatMap { catalog.tables[$0.table]?.name } ?? "?"
      throw SQLError(
        .internalError, "cannot rename trigger \"\(trigger.name)\" on table \"\(rename.table.name)\"",
        hint: "Rename the trigger on the partitioned table \"\(above)\" instead.")
    }
    // Partitions have it too, perhaps beside one of their own.
    let catalog = try catalog()
    var tables: [(id: ObjectID, name: String)] = [(trigger.table, rename.table.name)]
    if let table = catalog.tables[trigger.table], table.isPartitioned {
      for child in catalog.descendants(of: table) { tables.append((child.id, child.name)) }
    }
    for (id, name) in tables
    where catalog.triggers[id]?.contains(where: { $0.name == rename.newName.text }) == true {
      throw SQLError(
        .duplicateObject, "trigger \"\(rename.newName.text)\" for relation \"\(name)\" already exists")
    }
    trigger.name = rename.newName.text
    try put(trigger)
    return "ALTER TRIGGER"
  }

  /// ENABLE and DISABLE TRIGGER of ALTER TABLE.
  func switchTrigger(_ change: Syntax.TriggerSwitch, _ table: TableDescriptor) throws(SQLError) {
    var triggers = try catalog().triggers[table.id] ?? []
    if case .named(let name) = change.which {
      triggers = triggers.filter { $0.name == name.text }
      // Partitions have the row triggers alone.
      if triggers.isEmpty, inheritanceDepth > 0 { return }
      guard !triggers.isEmpty else {
        throw SQLError(
          .undefinedObject, "trigger \"\(name.text)\" for table \"\(table.name)\" does not exist")
      }
    }
    for var trigger in triggers {
      trigger.state = change.state
      try put(trigger)
    }
    if case .all = change.which { try switchForeignKeys(on: change.state != .disabled, table) }
  }

  /// Foreign keys are triggers to PostgreSQL: who loads rows in any order switches them off with the others.
  private func switchForeignKeys(on isOn: Bool, _ table: TableDescriptor) throws(SQLError) {
    guard table.isUnguarded == isOn else { return }
    let references = try catalog().references(to: table)
    let hasKeys = !table.foreignKeys.isEmpty || !references.isEmpty
    // Keys that are added later are looked after.
    guard isOn || hasKeys else { return }
    guard try session.rights().isSuperuser else {
      throw SQLError(
        .insufficientPrivilege, "permission denied: foreign keys of table \"\(table.name)\" are system triggers")
    }
    var record = table.record
    record.isUnguarded = !isOn
    try put(.table(record))
  }
}
