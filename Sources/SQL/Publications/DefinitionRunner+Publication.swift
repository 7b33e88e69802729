internal import Syntax
internal import Values

/// CREATE, ALTER and DROP PUBLICATION, and ALTER TABLE … REPLICA IDENTITY.
extension DefinitionRunner {
  func change(_ change: Syntax.PublicationChange) throws(SQLError) -> String {
    let rights = try session.rights()
    switch change.action {
    case .create(let isForAll, let objects, let options):
      let name = change.names[0].text
      guard try catalog().publication(named: name) == nil else {
        throw SQLError(.duplicateObject, "publication \"\(name)\" already exists")
      }
      if isForAll, !rights.isSuperuser {
        throw SQLError(.insufficientPrivilege, "must be superuser to create FOR ALL TABLES publication")
      }
      guard rights.onDatabase.contains(.create) else {
        throw Rights.denied("database", session.database.options.name)
      }
      var publication = PublicationDescriptor(id: try newID(), name: name, owner: rights.id)
      publication.isForAllTables = isForAll
      try set(options, in: &publication)
      try add(objects, to: &publication)
      try put(.publication(publication))
    case .drop(let ifExists, _):
      for name in change.names {
        guard let publication = try catalog().publication(named: name.text) else {
          guard ifExists else { throw Self.missing(name.text) }
          notice(.successfulCompletion, "publication \"\(name.text)\" does not exist, skipping")
          continue
        }
        try mustOwn(publication)
        try apply { $0.remove(.publication(publication)) }
      }
    default:
      guard var publication = try catalog().publication(named: change.names[0].text) else {
        throw Self.missing(change.names[0].text)
      }
      try mustOwn(publication)
      try alter(&publication, change.action)
      let final = publication
      try put(.publication(final))
    }
    return change.tag
  }

  private static func missing(_ name: String) -> SQLError {
    SQLError(.undefinedObject, "publication \"\(name)\" does not exist")
  }

  private func mustOwn(_ publication: PublicationDescriptor) throws(SQLError) {
    guard try session.rights().owns(publication.owner) else {
      throw Rights.notOwner("publication", publication.name)
    }
  }

  private func alter(
    _ publication: inout PublicationDescriptor, _ action: Syntax.PublicationChange.Action
  ) throws(SQLError) {
    switch action {
    case .add(let objects): try add(objects, to: &publication)
    case .remove(let objects): try remove(objects, from: &publication)
    case .replace(let objects):
      (publication.members, publication.schemas) = ([], [])
      try add(objects, to: &publication)
    case .setOptions(let options): try set(options, in: &publication)
    case .rename(let name):
      guard try catalog().publication(named: name.text) == nil else {
        throw SQLError(.duplicateObject, "publication \"\(name.text)\" already exists")
      }
      publication.name = name.text
    case .owner(let role):
      let owner = try find(role)
      try mustBeMember(of: owner)
      publication.owner = owner.id
    case .create, .drop: break
    }
  }

  // MARK: Objects

  private func add(
    _ objects: [Syntax.PublicationObject], to publication: inout PublicationDescriptor
  ) throws(SQLError) {
    if publication.isForAllTables, !objects.isEmpty { throw Self.isForAll(publication) }
    let known = Set(publication.members.map(\.table))
    for object in objects {
      switch object {
      case .schema(let name):
        guard try session.rights().isSuperuser else {
          throw SQLError(.insufficientPrivilege, "must be superuser to add or set schemas")
        }
        let schema = try self.schema(name).id
        if !publication.schemas.contains(schema) { publication.schemas.append(schema) }
      case .table(let relation, let columns, let condition):
        let table = try published(relation)
        guard !known.contains(table.id) else {
          throw SQLError(
            .duplicateObject,
            "relation \"\(table.name)\" is already member of publication \"\(publication.name)\"")
        }
        for member in [table] + (try heirs(of: table, relation))
        where !publication.members.contains(where: { $0.table == member.id }) {
          guard try session.rights().owns(member.owner) else { throw Rights.notOwner("table", member.name) }
          publication.members.append(
            PublicationDescriptor.Member(
              table: member.id, columns: try numbers(columns, member), condition: try stored(condition, member)))
        }
      }
    }
  }

  /// What inherits from a table is named with it; partitions are a part of it anyway.
  private func heirs(
    of table: TableDescriptor, _ relation: Syntax.RelationName
  ) throws(SQLError) -> [TableDescriptor] {
    relation.only || table.isPartitioned ? [] : try catalog().descendants(of: table)
  }

  private func remove(
    _ objects: [Syntax.PublicationObject], from publication: inout PublicationDescriptor
  ) throws(SQLError) {
    if publication.isForAllTables { throw Self.isForAll(publication) }
    for object in objects {
      switch object {
      case .schema(let name):
        let schema = try self.schema(name)
        guard publication.schemas.contains(schema.id) else {
          throw SQLError(.undefinedObject, "tables from schema \"\(schema.name)\" are not part of the publication")
        }
        publication.schemas.removeAll { $0 == schema.id }
      case .table(let relation, _, _):
        let table = try published(relation)
        guard publication.members.contains(where: { $0.table == table.id }) else {
          throw SQLError(.undefinedObject, "relation \"\(table.name)\" is not part of the publication")
        }
        let gone = [table.id] + (try heirs(of: table, relation)).map(\.id)
        publication.members.removeAll { gone.contains($0.table) }
      }
    }
  }

  private static func isForAll(_ publication: PublicationDescriptor) -> SQLError {
    SQLError(
      .objectNotInState, "publication \"\(publication.name)\" is defined as FOR ALL TABLES",
      detail: "Tables cannot be added to or dropped from FOR ALL TABLES publications.")
  }

  private func schema(_ name: Syntax.Name?) throws(SQLError) -> SchemaDescriptor {
    let path = try session.usableSearchPath()
    guard let wanted = name?.text ?? path.first else {
      throw SQLError(.invalidSchema, "no schema has been selected for CURRENT_SCHEMA")
    }
    guard let schema = try catalog().schema(named: wanted) else {
      throw SQLError(.invalidSchema, "schema \"\(wanted)\" does not exist")
    }
    return schema
  }

  private func published(_ relation: Syntax.RelationName) throws(SQLError) -> TableDescriptor {
    let found = try catalog().relation(relation.name, searchPath: session.searchPath)
    guard let found else { throw Binder.undefinedRelation(relation.name) }
    guard case .table(let table) = found, table.materialized == nil, table.schema != .temporarySchema else {
      throw SQLError(
        .invalidParameterValue, "cannot add relation \"\(found.name)\" to publication",
        detail: "This operation is not supported for \(Self.kinds(found)).")
    }
    guard try session.rights().owns(table.owner) else { throw Rights.notOwner("table", table.name) }
    return table
  }

  private static func kinds(_ relation: Relation) -> String {
    switch relation {
    case .table(let table): table.materialized == nil ? "temporary tables" : "materialized views"
    case .view: "views"
    case .sequence: "sequences"
    case .index: "indexes"
    case .composite: "composite types"
    case .system: "system tables"
    }
  }

  private func numbers(_ names: [Syntax.Name], _ table: TableDescriptor) throws(SQLError) -> [Int] {
    var numbers: [Int] = []
    for name in names {
      guard let column = table.column(named: name.text) else {
        throw SQLError(.undefinedColumn, "column \"\(name.text)\" of relation \"\(table.name)\" does not exist")
      }
      guard column.generated == nil else {
        throw SQLError(
          .invalidColumnReference, "cannot use generated column \"\(name.text)\" in publication column list")
      }
      guard !numbers.contains(column.number) else {
        throw SQLError(.duplicateObject, "duplicate column \"\(name.text)\" in publication column list")
      }
      numbers.append(column.number)
    }
    return numbers.sorted()
  }

  private func stored(
    _ condition: Syntax.Expression?, _ table: TableDescriptor
  ) throws(SQLError) -> StoredExpression? {
    guard let condition else { return nil }
    let binder = try definingBinder()
    _ = try binder.rowCondition(condition, table, .check, isWritten: true)
    let (stored, catalog) = (binder.stored(condition), try catalog())
    // A slot goes by the filter of each transaction's time: one that fails would hold it up for good.
    let filter = try catalog.rowFilter(stored, table, session.database.registry)
    let callsUsers = filter.callsRoutine { catalog.callable(ObjectID($0.routine))?.descriptor.extensionFunction == nil }
    guard !callsUsers, !filter.contains(needsSession) else {
      throw SQLError(
        .featureNotSupported, "invalid publication WHERE expression",
        detail: "User-defined functions, and those that ask the session, are not allowed.",
        hint: "Keep the function's result in a column, and test that.")
    }
    return stored
  }

  /// As far as that shows without a row.
  private func needsSession(_ part: TypedExpression) -> Bool {
    guard case .call(let function, _) = part.node, function.volatility != .immutable else { return false }
    // It may say null instead of failing.
    if function.name == "current_setting" { return true }
    guard !part.contains(\.isColumn) else { return false }
    var context = EvaluationContext(arena: Arena(), format: session.textFormat)
    let row = ValueBuffer(0)
    return (try? CompiledExpression(part).value(row.frame, &context)) == nil
  }

  // MARK: Columns that go

  private func isFiltered(
    _ member: PublicationDescriptor.Member, by column: ColumnDescriptor, of table: TableDescriptor
  ) -> Bool {
    member.condition.flatMap { try? catalog().rowFilter($0, table, session.database.registry) }?.columnsUsed.contains(
      column.place) ?? false
  }

  /// Takes the table out of the publications that filter by a column, or list no other.
  func unpublish(needing column: ColumnDescriptor, of table: TableDescriptor, cascade: Bool) throws(SQLError) {
    for var publication in try catalog().naming(table.id).publications {
      guard let member = publication.members.first(where: { $0.table == table.id }),
        isFiltered(member, by: column, of: table)
          || member.columns.filter({ !table.column($0).isDropped }) == [column.number]
      else { continue }
      guard cascade else {
        throw SQLError(
          .dependentObjects,
          "cannot drop column \(column.name) of table \(table.name) because other objects depend on it",
          detail:
            "publication of table \(table.name) in publication \(publication.name) depends on column \(column.name) of table \(table.name)",
          hint: "Use DROP ... CASCADE to drop the dependent objects too.")
      }
      notice(
        .successfulCompletion, "drop cascades to publication of table \(table.name) in publication \(publication.name)")
      publication.members.removeAll { $0.table == table.id }
      try put(.publication(publication))
    }
  }

  // MARK: Options

  private func set(_ options: [Syntax.Option], in publication: inout PublicationDescriptor) throws(SQLError) {
    for option in options {
      switch option.name {
      case "publish":
        var operations: PublicationDescriptor.Operations = []
        for word in (option.text ?? "").split(separator: ",").map({ $0.trimmed.lowercased() }) where !word.isEmpty {
          guard let known = PublicationDescriptor.Operations(named: word) else {
            throw SQLError(.syntaxError, "unrecognized value for publication option \"publish\": \"\(word)\"")
          }
          operations.formUnion(known)
        }
        publication.operations = operations
      case "publish_via_partition_root": publication.isViaRoot = try option.flag()
      default:
        throw SQLError(.syntaxError, "unrecognized publication parameter: \"\(option.name)\"")
      }
    }
  }

  // MARK: REPLICA IDENTITY

  func setReplicaIdentity(_ wanted: Syntax.ReplicaIdentity, _ table: TableDescriptor) throws(SQLError) {
    let old = try catalog().replicaIdentities[table.id]
    var identity = ReplicaIdentity(id: ObjectID(0), table: table.id, kind: .full)
    if let old { identity.id = old.id } else { identity.id = try newID() }
    switch wanted {
    case .primaryKey:
      if let old { try apply { $0.remove(.replicaIdentity(old)) } }
      return
    case .full: break
    case .nothing:
      throw SQLError(
        .featureNotSupported, "REPLICA IDENTITY NOTHING is not supported",
        hint: "To send no updates and deletes of a table, publish it WITH (publish = 'insert').")
    case .index(let name):
      let index = try identifying(name, table)
      (identity.kind, identity.index) = (.index, index.id)
    }
    let final = identity
    try put(.replicaIdentity(final))
  }

  private func identifying(_ name: Syntax.Name, _ table: TableDescriptor) throws(SQLError) -> IndexDescriptor {
    guard let index = table.indexes.first(where: { $0.name == name.text }) else {
      throw SQLError(.undefinedObject, "index \"\(name.text)\" for table \"\(table.name)\" does not exist")
    }
    func refused(_ why: String) -> SQLError {
      SQLError(.wrongObjectType, "cannot use \(why) index \"\(index.name)\" as replica identity")
    }
    guard index.isUnique else { throw refused("non-unique") }
    guard !index.deferrable else { throw refused("non-immediate") }
    guard index.predicate == nil else { throw refused("partial") }
    guard index.keys.allSatisfy({ $0.column != nil }) else { throw refused("expression") }
    for column in index.keys.compactMap(\.column) where !table.column(column).notNull {
      throw SQLError(
        .wrongObjectType,
        "index \"\(index.name)\" cannot be used as replica identity because column \"\(table.column(column).name)\" is nullable"
      )
    }
    return index
  }
}

extension Syntax.PublicationChange {
  /// What the client is told when it is done.
  var tag: String {
    switch action {
    case .create: "CREATE PUBLICATION"
    case .drop: "DROP PUBLICATION"
    default: "ALTER PUBLICATION"
    }
  }
}

extension PublicationDescriptor.Operations {
  init?(named name: String) {
    switch name {
    case "insert": self = .insert
    case "update": self = .update
    case "delete": self = .delete
    case "truncate": self = .truncate
    default: return nil
    }
  }
}

extension Syntax.Option {
  var text: String? {
    switch value {
    case .word(let text)?, .string(let text)?, .number(let text)?: text
    default: nil
    }
  }

  /// An option that is named without a value is on.
  func flag() throws(SQLError) -> Bool {
    switch text?.lowercased() {
    case nil, "true", "on", "1": return true
    case "false", "off", "0": return false
    default: throw SQLError(.syntaxError, "\(name) requires a Boolean value")
    }
  }
}

extension Substring {
  fileprivate var trimmed: Substring {
    var text = self
    while text.first?.isWhitespace == true { text.removeFirst() }
    while text.last?.isWhitespace == true { text.removeLast() }
    return text
  }
}
