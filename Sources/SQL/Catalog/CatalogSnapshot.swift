internal import Synchronization
package import Syntax
package import Values

// The catalog as one transaction sees it: immutable, shared by all sessions that see the same version.

/// Every object of the database at one version of the catalog.
package final class CatalogSnapshot: Sendable {
  /// The value under `KeySpace.catalogVersion`.
  package let version: UInt64
  package let records: [ObjectID: CatalogRecord]
  package let comments: [CommentKey: String]
  /// Access lists; what has none has the initial one.
  package let access: [AccessKey: AccessList]
  package let tables: [ObjectID: TableDescriptor]
  /// Foreign keys that point at a table, by that table's id; not those that partitions have from their parents.
  package let referencing: [ObjectID: [Reference]]
  /// The tables that have a table for a parent, by its id.
  let children: [ObjectID: [ObjectID]]
  /// The partitions of the tables that have them.
  let partitions: [ObjectID: PartitionMap]
  /// Functions and procedures, by their names; those of one name as they were made.
  package let routines: [String: [Routine]]
  /// The schemas that have any.
  let routineSchemas: Set<ObjectID>
  /// Those of users, by their numbers.
  package let roles: [RoleDescriptor]
  private let rolePlaces: [String: Int]
  /// Triggers by table, in the order in which they fire: by name.
  package let triggers: [ObjectID: [TriggerDescriptor]]
  /// Policies, by table.
  package let rowSecurity: [ObjectID: RowSecurity]
  /// By table; those that have none are known by their primary keys.
  let replicaIdentities: [ObjectID: ReplicaIdentity]
  /// Types that applications have defined, by number: composite types, enums, domains, each behind the one beneath it, and
  /// ranges.
  package let types: [TypeDescriptor]
  /// Where the names in stored expressions are looked up.
  let storedPath: [String]
  /// Whether there are types that bring functions: domains and ranges.
  let hasTypeFunctions: Bool
  /// Operators and casts of the user's.
  package let signs: [RoutineDescriptor]
  /// Those of applications' own, by their numbers.
  let searchConfigurations: [UInt32: TextConfiguration]
  /// Whether an extension has brought a type.
  let hasKnownTypes: Bool
  /// Whether pg_stat_statements was created: figures of statements are written down.
  let keepsFigures: Bool
  /// The same as values and written types are read with.
  package let definedTypes: DefinedTypes
  /// The rows of the views that have triggers, as their functions see them.
  let viewRows: [ObjectID: TableDescriptor]
  /// What statements are bound with, by search path: see RoutineRegistry.swift.
  let registries: Mutex<KnownRegistries>
  /// Of the tables with partitions or children that were asked for.
  let families = Mutex<[ObjectID: TableFamily]>([:])
  private let names: [Name: ObjectID]
  private let schemasByName: [String: SchemaDescriptor]

  package struct CommentKey: Hashable, Sendable {
    package var object: ObjectID
    /// A column's number, or 0.
    package var subobject: Int
    package init(_ object: ObjectID, _ subobject: Int = 0) {
      self.object = object
      self.subobject = subobject
    }
  }
  package struct Reference: Sendable {
    package let table: ObjectID
    package let key: ForeignKey
  }
  private struct Name: Hashable {
    let schema: ObjectID
    let name: String
  }

  package init(
    version: UInt64, records: [ObjectID: CatalogRecord], comments: [CommentKey: String],
    access: [AccessKey: AccessList] = [:], like old: CatalogSnapshot? = nil
  ) {
    self.version = version
    self.records = records
    self.comments = comments
    self.access = access
    var indexes: [ObjectID: [IndexDescriptor]] = [:]
    var names: [Name: ObjectID] = [:]
    var schemas: [String: SchemaDescriptor] = [:]
    var tableRecords: [TableRecord] = []
    var functions: [RoutineDescriptor] = []
    var signs: [RoutineDescriptor] = []
    var roles: [RoleDescriptor] = []
    var triggers: [ObjectID: [TriggerDescriptor]] = [:]
    var types: [TypeDescriptor] = []
    var rowSecurity: [ObjectID: RowSecurity] = [:]
    var identities: [ObjectID: ReplicaIdentity] = [:]
    names.reserveCapacity(records.count)
    for record in records.values {
      switch record {
      case .schema(let schema):
        schemas[schema.name] = schema
        if schema.id == .temporarySchema { schemas["pg_temp"] = schema }
      case .table(let table):
        names[Name(schema: table.schema, name: table.name)] = table.id
        tableRecords.append(table)
      case .index(let index):
        names[Name(schema: index.schema, name: index.name)] = index.id
        indexes[index.table, default: []].append(index)
      case .view(let view): names[Name(schema: view.schema, name: view.name)] = view.id
      case .sequence(let sequence): names[Name(schema: sequence.schema, name: sequence.name)] = sequence.id
      case .role(let role): roles.append(role)
      case .publication, .subscription: break
      case .replicaIdentity(let identity): identities[identity.table] = identity
      case .rowSecurity(let security): rowSecurity[security.table] = security
      case .type(let type):
        types.append(type)
        // They share their names with relations.
        if type.attributes != nil { names[Name(schema: type.schema, name: type.name)] = type.id }
      case .routine(let routine) where routine.isSign: signs.append(routine)
      case .routine(let routine): functions.append(routine)
      case .trigger(let trigger): triggers[trigger.table, default: []].append(trigger)
      }
    }
    var tables: [ObjectID: TableDescriptor] = [:]
    tables.reserveCapacity(tableRecords.count)
    var referencing: [ObjectID: [Reference]] = [:]
    for record in tableRecords {
      let own = (indexes[record.id] ?? []).sorted { $0.id < $1.id }
      // A table that did not change keeps its descriptor, and with it what was compiled for it.
      if let known = old?.tables[record.id], known.record == record, known.indexes.sorted(by: { $0.id < $1.id }) == own
      {
        tables[record.id] = known
      } else {
        tables[record.id] = TableDescriptor(record, indexes: own)
      }
      for key in record.foreignKeys where key.parent == nil {
        referencing[key.referencedTable, default: []].append(Reference(table: record.id, key: key))
      }
    }
    var routines: [String: [Routine]] = [:]
    for descriptor in functions.sorted(by: { $0.id < $1.id }) {
      let known = old?.routines[descriptor.name]?.first { $0.descriptor == descriptor }
      routines[descriptor.name, default: []].append(known ?? Routine(descriptor))
    }
    self.routines = routines
    routineSchemas = Set(functions.lazy.map(\.schema))
    roles.sort { $0.id < $1.id }
    self.roles = roles
    rolePlaces = Dictionary(zip(roles.map(\.name), roles.indices)) { first, _ in first }
    self.signs = signs.sorted { $0.id < $1.id }
    searchConfigurations = TextConfiguration.own(signs)
    self.triggers = triggers.mapValues { $0.sorted { ($0.name, $0.id) < ($1.name, $1.id) } }
    self.tables = tables
    self.rowSecurity = rowSecurity
    replicaIdentities = identities
    var viewRows: [ObjectID: TableDescriptor] = [:]
    for id in triggers.keys {
      guard case .view(let view)? = records[id] else { continue }
      let made = TableDescriptor(rowsOf: view)
      let known = old?.viewRows[id]
      viewRows[id] = known?.record == made.record ? known : made
    }
    self.viewRows = viewRows
    var children: [ObjectID: [ObjectID]] = [:]
    for record in tableRecords where !record.parents.isEmpty {
      for parent in record.parents { children[parent, default: []].append(record.id) }
    }
    self.children = children.mapValues { $0.sorted() }
    var partitions: [ObjectID: PartitionMap] = [:]
    for record in tableRecords {
      guard let key = record.partitionKey else { continue }
      partitions[record.id] = PartitionMap(
        key, (children[record.id] ?? []).compactMap { id in tables[id]?.bound.map { (id, $0) } })
    }
    self.partitions = partitions
    self.referencing = referencing.mapValues { list in list.sorted { $0.key.id < $1.key.id } }
    self.types = types.sorted { $0.id < $1.id }
    hasTypeFunctions = types.contains { $0.domain != nil || $0.multirange != nil }
    keepsFigures = routines["pg_stat_statements_reset"] != nil
    hasKnownTypes = types.contains { $0.definition == .known }
    let (known, knownSchemas) = (names, schemas)
    definedTypes = CatalogSnapshot.defined(self.types, records, like: old?.definedTypes) { name, schema in
      knownSchemas[schema].flatMap { known[Name(schema: $0.id, name: name)] }
    }
    storedPath = ["public"] + schemas.keys.filter { $0 != "public" }.sorted()
    self.names = names
    schemasByName = schemas
    registries = Mutex(KnownRegistries())
    if let old { inheritRegistries(of: old) }
  }

  /// Whether schemas have the same names: what finds functions by them finds the same.
  func hasSameSchemas(as other: CatalogSnapshot) -> Bool { schemasByName == other.schemasByName }

  // MARK: Looking up

  package func schema(named name: String) -> SchemaDescriptor? {
    if let system = SystemRelation.schemas.first(where: { $0.name == name }) { return system }
    return schemasByName[name]
  }
  package func schema(_ id: ObjectID) -> SchemaDescriptor? {
    if let system = SystemRelation.schemas.first(where: { $0.id == id }) { return system }
    guard case .schema(let schema) = records[id] else { return nil }
    return schema
  }
  package var schemas: [SchemaDescriptor] {
    (SystemRelation.schemas + schemasByName.filter { $0.key == $0.value.name }.values).sorted { $0.name < $1.name }
  }

  /// The relation `name` in the schema `schema`.
  package func relation(_ name: String, in schema: ObjectID) -> Relation? {
    if let system = SystemRelation.named(name, in: schema) { return .system(system) }
    guard let id = names[Name(schema: schema, name: name)] else { return nil }
    return relation(id)
  }

  package func relation(_ id: ObjectID) -> Relation? {
    switch records[id] {
    case .table: tables[id].map { .table($0) }
    case .view(let view): .view(view)
    case .sequence(let sequence): .sequence(sequence)
    case .index(let index): .index(index)
    case .type(let type) where type.attributes != nil: .composite(type)
    default: SystemRelation.byID[id].map { .system($0) }
    }
  }

  /// The relation that a written name means; nil if there is none.
  ///
  /// - Throws: `featureNotSupported` for another database.
  package func relation(
    _ name: Syntax.QualifiedName, searchPath: [String]
  ) throws(SQLError) -> Relation? {
    if let schemaName = name.schema {
      guard let schema = schema(named: schemaName) else { return nil }
      return relation(name.name, in: schema.id)
    }
    if let system = SystemRelation.named(name.name, in: .systemSchema) { return .system(system) }
    for schemaName in searchPath {
      guard let schema = schema(named: schemaName) else { continue }
      if let found = relation(name.name, in: schema.id) { return found }
    }
    return nil
  }

  /// Whether an unqualified name finds this relation.
  package func isVisible(_ relation: Relation, searchPath: [String]) -> Bool {
    let found = try? self.relation(Syntax.QualifiedName([relation.name]), searchPath: searchPath)
    return found?.id == relation.id
  }

  package func role(named name: String) -> RoleDescriptor? {
    rolePlaces[name].map { roles[$0] } ?? PredefinedRole.all.first { $0.name == name }
  }
  package var views: [ViewDescriptor] {
    records.values.compactMap { if case .view(let view) = $0 { view } else { nil } }.sorted { $0.id < $1.id }
  }
  package var sequences: [SequenceDescriptor] {
    records.values.compactMap { if case .sequence(let sequence) = $0 { sequence } else { nil } }
      .sorted { $0.id < $1.id }
  }
  package var indexes: [IndexDescriptor] {
    records.values.compactMap { if case .index(let index) = $0 { index } else { nil } }.sorted { $0.id < $1.id }
  }
  package var allRoutines: [RoutineDescriptor] {
    routines.values.joined().map(\.descriptor).sorted { $0.id < $1.id }
  }
  /// What a trigger belongs to: a table, or the rows of a view.
  func owner(of trigger: TriggerDescriptor) -> TableDescriptor? { tables[trigger.table] ?? viewRows[trigger.table] }
  package var allTriggers: [TriggerDescriptor] { triggers.values.joined().sorted { $0.id < $1.id } }
  package func routine(_ id: ObjectID) -> RoutineDescriptor? {
    if case .routine(let routine) = records[id] { routine } else { nil }
  }
  package var allTables: [TableDescriptor] { tables.values.sorted { $0.id < $1.id } }
  package func sequence(_ id: ObjectID) -> SequenceDescriptor? {
    if case .sequence(let sequence) = records[id] { sequence } else { nil }
  }
  package func index(_ id: ObjectID) -> IndexDescriptor? {
    if case .index(let index) = records[id] { index } else { nil }
  }
}
