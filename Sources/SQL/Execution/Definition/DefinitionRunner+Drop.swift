internal import Syntax
internal import Transactions
internal import Values

extension DefinitionRunner {
  func drop(_ drop: Syntax.Drop) throws(SQLError) -> String {
    let tag = "DROP \(drop.kind.rawValue.uppercased())"
    if drop.concurrently, session.block == .explicit {
      throw SQLError(.activeTransaction, "DROP INDEX CONCURRENTLY cannot run inside a transaction block")
    }
    if drop.kind == .schema {
      for name in drop.names { try dropSchema(name.name, ifExists: drop.ifExists, cascade: drop.behavior == .cascade) }
      return tag
    }
    if drop.kind == .type || drop.kind == .domain { return try dropTypes(drop) }
    if drop.kind == .extension { return try dropExtensions(drop) }
    var targets: [Relation] = []
    for name in drop.names {
      guard let relation = try catalog().relation(name, searchPath: session.searchPath) else {
        let absent = SQLError(
          drop.kind == .index ? .undefinedObject : .undefinedTable,
          "\(drop.kind.rawValue) \"\(name.name)\" does not exist")
        try skip(try absentSchema(of: name) ?? absent, if: drop.ifExists)
        continue
      }
      try check(relation, is: drop.kind)
      if !targets.contains(where: { $0.id == relation.id }) { targets.append(relation) }
    }
    for case .index(let index) in targets where drop.concurrently {
      let tables = [try table(index.table)]
      if try shareWithWriters(tables) { try takeFromWriters(tables) }
    }
    try dropAll(targets, cascade: drop.behavior == .cascade)
    return tag
  }

  private func check(_ relation: Relation, is kind: Syntax.ObjectKind) throws(SQLError) {
    let matches: Bool
    switch (relation, kind) {
    case (.table(let table), .table): matches = table.materialized == nil
    case (.table(let table), .materializedView): matches = table.materialized != nil
    case (.view, .view), (.sequence, .sequence), (.index, .index): matches = true
    default: matches = false
    }
    guard !matches else { return }
    if case .system(let system) = relation {
      throw SQLError(
        .insufficientPrivilege, "permission denied: \"\(system.name)\" is a system catalog")
    }
    let (article, actual) = relation.kindName
    throw SQLError(
      .wrongObjectType, "\"\(relation.name)\" is not \(kind == .index ? "an" : "a") \(kind.rawValue)",
      hint: "Use DROP \(actual.uppercased()) to remove \(article) \(actual).")
  }

  /// Drops relations and, with CASCADE, what depends on them.
  func dropAll(_ relations: [Relation], cascade: Bool, isSilent: Bool = false) throws(SQLError) {
    let catalog = try catalog()
    var doomed = relations
    var isDoomed = Set(relations.map(\.id))
    var lostKeys: [(table: ObjectID, key: ForeignKey)] = []
    // What has the type of rows that go.
    var lostUses: [TypeUse] = []
    var dependents: [Dependent] = []
    var lostPolicies: [(table: ObjectID, policy: RowSecurity.Policy)] = []
    var position = 0
    while position < doomed.count {
      let relation = doomed[position]
      position += 1
      for view in catalog.queries(using: relation.id) where !isDoomed.contains(view.id) {
        guard let reader = catalog.relation(view.id) else { continue }
        dependents.append(
          Dependent(
            owner: view.id, name: "\(reader.kindName.1) \(view.name)", on: "\(relation.kindName.1) \(relation.name)"))
        isDoomed.insert(view.id)
        doomed.append(reader)
      }
      for (table, policy) in try policies(using: relation.id) where !isDoomed.contains(table.id) {
        dependents.append(
          Dependent(
            owner: table.id, name: "policy \(policy.name) on table \(table.name)",
            on: "\(relation.kindName.1) \(relation.name)"))
        lostPolicies.append((table.id, policy))
      }
      if let rows = TypeDescriptor(rows: catalog.rowType(of: relation.id).id, catalog.records) {
        for use in try uses(of: rows).sorted(by: { $0.order < $1.order })
        where !isDoomed.contains(use.owner) && !lostUses.contains(where: { $0.name == use.name }) {
          dependents.append(Dependent(owner: use.owner, name: use.name, on: "type \(use.type)"))
          lostUses.append(use)
        }
      }
      switch relation {
      case .table(let table):
        for child in catalog.children(of: table) where isDoomed.insert(child.id).inserted {
          // Partitions go with the table; others that inherit from it hold rows of their own.
          if !table.isPartitioned {
            dependents.append(
              Dependent(owner: child.id, name: "table \(child.name)", on: "table \(table.name)"))
          }
          doomed.append(.table(child))
        }
        // What refers to a partitioned table refers to each of its partitions.
        let isPart = table.parents.contains { isDoomed.contains($0) }
        let references = isPart ? catalog.referencing[table.id] ?? [] : catalog.references(to: table)
        for reference in references where !isDoomed.contains(reference.table) {
          let child = catalog.tables[reference.table]?.name ?? "?"
          dependents.append(
            Dependent(
              owner: reference.table, name: "constraint \(reference.key.name) on table \(child)",
              on: "table \(table.name)"))
          lostKeys.append((reference.table, reference.key))
        }
        for sequence in catalog.sequences(of: table.id) where isDoomed.insert(sequence.id).inserted {
          doomed.append(.sequence(sequence))
        }
      case .index(let index):
        if let parent = index.parent.flatMap({ catalog.index($0) }), !isDoomed.contains(parent.id) {
          throw SQLError(
            .dependentObjects, "cannot drop index \(index.name) because index \(parent.name) requires it",
            hint: "You can drop index \(parent.name) instead.")
        }
        for part in catalog.naming(index.id).indexes where part.parent == index.id && isDoomed.insert(part.id).inserted
        {
          doomed.append(.index(part))
        }
        if index.constraint != nil {
          let owner = catalog.tables[index.table]?.name ?? "?"
          throw SQLError(
            .dependentObjects,
            "cannot drop index \(index.name) because constraint \(index.name) on table \(owner) requires it",
            hint: "You can drop constraint \(index.name) on table \(owner) instead.")
        }
        for table in catalog.naming(index.id).tables {
          for key in table.foreignKeys where key.referencedIndex == index.id {
            dependents.append(
              Dependent(
                owner: table.id, name: "constraint \(key.name) on table \(table.name)", on: "index \(index.name)"))
            lostKeys.append((table.id, key))
          }
        }
      case .sequence(let sequence):
        for table in catalog.naming(sequence.id).tables where !isDoomed.contains(table.id) {
          for column in table.live where column.uses(sequence.id) {
            if column.identity != nil {
              throw SQLError(
                .dependentObjects,
                "cannot drop sequence \(sequence.name) because column \(column.name) of table \(table.name) requires it",
                hint: "You can drop column \(column.name) of table \(table.name) instead.")
            }
            dependents.append(
              Dependent(
                owner: table.id, name: "default value for column \(column.name) of table \(table.name)",
                on: "sequence \(sequence.name)"))
          }
        }
      default: break
      }
    }
    let what = relations.count == 1 ? "\(relations[0].kindName.1) \(relations[0].name)" : nil
    try settle(dependents, of: what, cascade: cascade, isSilent: isSilent)
    for lost in lostKeys where !isDoomed.contains(lost.table) { try removeForeignKey(lost.key, lost.table) }
    for lost in lostPolicies { try remove(lost.policy, of: lost.table) }
    let quiet = DefinitionRunner(session, SilentSink(), text)
    for use in lostUses.reversed() where !isDoomed.contains(use.owner) { try quiet.remove(use.removal) }
    // Sequences first: the defaults that take numbers from them lose them.
    for relation in doomed { if case .sequence = relation { try remove(relation) } }
    for relation in doomed { try remove(relation) }
  }

  func removeForeignKey(_ key: ForeignKey, _ id: ObjectID) throws(SQLError) {
    guard let table = try catalog().tables[id] else { return }
    var record = table.record
    record.foreignKeys.removeAll { $0.id == key.id }
    let final = record
    try apply { $0.put(.table(final)) }
  }

  /// Removes one relation with everything that is its own.
  private func remove(_ relation: Relation) throws(SQLError) {
    let catalog = try catalog()
    switch relation {
    case .table(let given):
      guard let table = catalog.tables[given.id] else { return }
      let owned = catalog.sequences(of: table.id)
      let parents = Set(table.foreignKeys.map(\.referencedTable)).subtracting([table.id]).compactMap {
        catalog.tables[$0]
      }
      try lockForRemoval(table)
      try apply { changes in
        changes.remove(.table(table.record))
        for index in table.indexes { changes.remove(.index(index)) }
        for sequence in owned { changes.remove(.sequence(sequence)) }
        for trigger in catalog.triggers[table.id] ?? [] { changes.remove(.trigger(trigger)) }
        if let security = catalog.rowSecurity[table.id] { changes.remove(.rowSecurity(security)) }
        if let identity = catalog.replicaIdentities[table.id] { changes.remove(.replicaIdentity(identity)) }
        for column in table.columns where catalog.comments[.init(table.id, column.number)] != nil {
          changes.comment(.init(table.id, column.number), nil)
        }
        for parent in parents { changes.put(.table(parent.record)) }
      }
      try deleteAll(table.storage)
      for index in table.secondaryIndexes { try deleteEntries(of: index) }
    case .view(let view):
      guard catalog.records[view.id] != nil else { return }
      try apply { changes in
        changes.remove(.view(view))
        for trigger in catalog.triggers[view.id] ?? [] { changes.remove(.trigger(trigger)) }
      }
    case .sequence(let sequence):
      guard catalog.records[sequence.id] != nil else { return }
      let users = catalog.naming(sequence.id).tables.filter { $0.live.contains { $0.uses(sequence.id) } }
      try apply { changes in
        for table in users {
          var record = table.record
          for place in record.columns.indices where record.columns[place].uses(sequence.id) {
            record.columns[place].defaultValue = nil
            record.columns[place].sequence = nil
          }
          changes.put(.table(record))
        }
        changes.remove(.sequence(sequence))
      }
    case .index(let index):
      guard let table = catalog.tables[index.table] else { return }
      try lockForRemoval(table)
      try apply { changes in
        changes.put(.table(table.record))
        changes.remove(.index(index))
      }
      try deleteEntries(of: index)
    case .composite, .system: break
    }
  }

  /// Waits for those who change the table's rows.
  private func lockForRemoval(_ table: TableDescriptor, for verb: String = "DROP TABLE") throws(SQLError) {
    try session.requireUnused(table, for: verb)
    try keepOutRowLocks(of: table)
    try lockRecords(of: table)
  }

  /// A relation's name, qualified where it is not visible.
  private func shown(_ relation: Relation, _ schema: SchemaDescriptor) -> String {
    let isVisible = (try? catalog().isVisible(relation, searchPath: session.searchPath)) ?? false
    return isVisible ? relation.name : "\(schema.name).\(relation.name)"
  }

  func dropSchema(_ name: String, ifExists: Bool = false, cascade: Bool) throws(SQLError) {
    let catalog = try catalog()
    guard let schema = catalog.schema(named: name) else {
      guard ifExists else {
        throw SQLError(.invalidSchema, "schema \"\(name)\" does not exist")
      }
      notice(.successfulCompletion, "schema \"\(name)\" does not exist, skipping")
      return
    }
    guard catalog.records[schema.id] != nil else {
      throw SQLError(
        .dependentObjects, "cannot drop schema \(schema.name) because it is required by the database system")
    }
    let near = catalog.naming(schema.id)
    let inside =
      near.tables.filter { $0.schema == schema.id }.map { Relation.table($0) }
      + near.views.filter { $0.schema == schema.id }.map { Relation.view($0) }
      + near.sequences.filter { $0.schema == schema.id && $0.ownerTable == nil }.map { Relation.sequence($0) }
    let functions = near.routines.filter { $0.schema == schema.id }
    if !functions.isEmpty {
      guard cascade else {
        throw SQLError(
          .dependentObjects, "cannot drop schema \(schema.name) because other objects depend on it",
          detail: functions.map { "function \(schema.name).\($0.signature) depends on schema \(schema.name)" }
            .joined(separator: "\n"), hint: "Use DROP ... CASCADE to drop the dependent objects too.")
      }
    }
    let types = near.types.filter { $0.schema == schema.id }
    if !types.isEmpty, !cascade {
      throw SQLError(
        .dependentObjects, "cannot drop schema \(schema.name) because other objects depend on it",
        detail: types.map { "type \(shown($0)) depends on schema \(schema.name)" }.joined(separator: "\n"),
        hint: "Use DROP ... CASCADE to drop the dependent objects too.")
    }
    if !inside.isEmpty {
      guard cascade else {
        throw SQLError(
          .dependentObjects, "cannot drop schema \(schema.name) because other objects depend on it",
          detail: inside.map { "\($0.kindName.1) \(shown($0, schema)) depends on schema \(schema.name)" }
            .joined(separator: "\n"), hint: "Use DROP ... CASCADE to drop the dependent objects too.")
      }
      if inside.count == 1 {
        notice(.successfulCompletion, "drop cascades to \(inside[0].kindName.1) \(shown(inside[0], schema))")
      } else {
        let lines = inside.map { "drop cascades to \($0.kindName.1) \(shown($0, schema))" }
        sink.notice(
          SQLNotice(
            .notice,
            SQLError(
              .successfulCompletion, "drop cascades to \(inside.count) other objects",
              detail: lines.joined(separator: "\n"))))
      }
      try dropAll(inside, cascade: true)
    }
    for type in types where try self.catalog().type(type.id) != nil {
      if inside.isEmpty { notice(.successfulCompletion, "drop cascades to type \(shown(type))") }
      try self.drop([type], cascade: true)
    }
    for function in functions where try self.catalog().routine(function.id) != nil {
      if inside.isEmpty { notice(.successfulCompletion, "drop cascades to function \(function.signature)") }
      try self.drop(function, cascade: true)
    }
    try apply { $0.remove(.schema(schema)) }
  }

  // MARK: TRUNCATE

  func truncate(_ truncate: Syntax.Truncate) throws(SQLError) -> String {
    let binder = try session.makeBinder()
    var tables: [TableDescriptor] = []
    for name in truncate.tables {
      let table = try binder.table(name.name, for: "truncate")
      if name.only, table.isPartitioned {
        throw SQLError(
          .wrongObjectType, "cannot truncate only a partitioned table",
          hint: "Do not specify the ONLY keyword, or use TRUNCATE ONLY on the partitions directly.")
      }
      for own in [table] + (name.only ? [] : try catalog().descendants(of: table))
      where !tables.contains(where: { $0.id == own.id }) {
        tables.append(own)
      }
    }
    var position = 0
    let catalog = try catalog()
    while position < tables.count {
      let table = tables[position]
      position += 1
      for reference in catalog.references(to: table) {
        guard !session.appliesChanges, !tables.contains(where: { $0.id == reference.table }),
          let child = catalog.tables[reference.table]
        else { continue }
        guard truncate.behavior == .cascade else {
          throw SQLError(
            .featureNotSupported, "cannot truncate a table referenced in a foreign key constraint",
            detail: "Table \"\(child.name)\" references \"\(table.name)\".",
            hint: "Truncate table \"\(child.name)\" at the same time, or use TRUNCATE ... CASCADE.")
        }
        // A partition goes by the rights on its table, whose key this is as well.
        if reference.key.parent == nil { try session.require(anyOf: .truncate, on: .table(child)) }
        notice(.successfulCompletion, "truncate cascades to table \"\(child.name)\"")
        tables.append(child)
        for own in catalog.descendants(of: child)
        where child.isPartitioned && !tables.contains(where: { $0.id == own.id }) {
          tables.append(own)
        }
      }
    }
    var runners: [TriggerRunner] = []
    for table in tables {
      guard let triggers = try session.triggers(table) else { continue }
      let runner = TriggerRunner(triggers, session, updated: [])
      try runner.begin(.truncate)
      runners.append(runner)
    }
    for table in tables { try lockForRemoval(table, for: "TRUNCATE") }
    let owned = truncate.restartIdentity ? tables.flatMap { catalog.sequences(of: $0.id) } : []
    while owned.isEmpty, let last = tables.last, try session.emptyInPlace(last, transaction) { tables.removeLast() }
    if !tables.isEmpty {
      try apply { changes throws(SQLError) in
        for table in tables { try renewStorage(of: table, restarting: owned, &changes) }
      }
    }
    for table in tables {
      try deleteAll(table.storage)
      for index in table.secondaryIndexes { try deleteAll(index.storage) }
    }
    var pending = CheckQueue()
    for runner in runners { runner.end(.truncate, &pending) }
    if !pending.isEmpty { try session.check(pending, transaction) }
    return "TRUNCATE TABLE"
  }

  /// Gives the table, its indexes and those of `sequences` that are its own new places, where nothing is yet.
  private func renewStorage(
    of table: TableDescriptor, restarting sequences: [SequenceDescriptor], _ changes: inout CatalogChanges
  ) throws(SQLError) {
    var record = table.record
    record.storage = try newID()
    changes.put(.table(record))
    for index in table.indexes {
      var fresh = index
      fresh.storage = index.isPrimary ? record.storage : try newID()
      changes.put(.index(fresh))
    }
    for sequence in sequences where sequence.ownerTable == table.id {
      var fresh = sequence
      fresh.storage = try newID()
      fresh.restart = nil
      changes.put(.sequence(fresh))
    }
  }
}

extension Relation {
  /// The article and the kind, for messages.
  var kindName: (String, String) {
    switch self {
    case .table(let table): ("a", table.materialized == nil ? "table" : "materialized view")
    case .view: ("a", "view")
    case .sequence: ("a", "sequence")
    case .index: ("an", "index")
    case .composite: ("a", "type")
    case .system: ("a", "table")
    }
  }
}

extension ColumnDescriptor {
  /// Whether the column takes numbers from the sequence; a serial one whose default is another does no more.
  func uses(_ id: ObjectID) -> Bool {
    if identity != nil, sequence == id { return true }
    guard let defaultValue, defaultValue.text.contains("\(id.rawValue)") else { return false }
    return defaultValue.tree.namesRelation(id)
  }
}

extension Syntax.Expression {
  /// Whether a constant of the tree names the relation by its number: `16400::regclass`.
  func namesRelation(_ id: ObjectID) -> Bool {
    var found = false
    _ = mapped { node in
      if case .cast(let inner, let type, _) = node.kind, type.name.name == "regclass",
        case .number("\(id.rawValue)") = inner.kind
      {
        found = true
      }
      return node
    }
    return found
  }
}

extension SQLState {
  /// Notices that report nothing wrong.
  static let successfulCompletion = SQLState(rawValue: "00000")
}
