internal import Synchronization
package import Syntax
package import Values

// The catalog as one transaction sees it: immutable, shared by all sessions that see the same version.
//
// Each is made of an older one, with which it shares what a change has not touched: a definition takes time by what names its
// objects, however many other relations and functions there are. Schemas, roles, types, operators and subscriptions are lists,
// made anew when one of their kind changes.

/// Every object of the database at one version of the catalog.
package final class CatalogSnapshot: Sendable {
  /// The value under `KeySpace.catalogVersion`.
  package let version: UInt64
  /// No other has it. Catalogs that transactions have made for themselves may have the versions of others.
  let serial = CatalogSnapshot.serials.add(1, ordering: .relaxed).newValue
  private static let serials = Atomic<UInt64>(0)
  package let records: CatalogRecords
  package let comments: Comments
  package let access: AccessLists
  private let relations: CatalogRelations
  /// Functions and procedures, by their names; those of one name as they were made.
  package let routines: SharedMap<String, [Routine]>
  /// Those that extensions have brought, by their numbers.
  let nativeRoutines: [RoutineDescriptor]
  /// Those of users, by their numbers.
  package let roles: [RoleDescriptor]
  private let rolePlaces: [String: Int]
  /// Types that applications have defined, by number: composite types, enums, domains, each behind the one beneath it, and
  /// ranges.
  package let types: [TypeDescriptor]
  /// Where the names in stored expressions are looked up.
  let storedPath: [String]
  /// Whether there are types that bring functions: domains and ranges.
  let hasTypeFunctions: Bool
  /// Operators and casts of the user's.
  package let signs: [RoutineDescriptor]
  /// By their numbers. A server looks at them every second.
  package let subscriptions: [SubscriptionDescriptor]
  /// Those of applications' own, by their numbers.
  let searchConfigurations: [UInt32: TextConfiguration]
  /// Whether an extension has brought a type.
  let hasKnownTypes: Bool
  /// `types`, as values and written types are read with.
  package let definedTypes: DefinedTypes
  /// What statements are bound with, by search path: see RoutineRegistry.swift.
  let registries: Mutex<KnownRegistries>
  /// Of the tables with partitions or children that were asked for.
  let families = Mutex<[ObjectID: TableFamily]>([:])
  let knownMemberships = Mutex<[MembershipKey: Set<ObjectID>]>([:])
  private let schemasByName: [String: SchemaDescriptor]

  package var tables: SharedMap<ObjectID, TableDescriptor> { relations.tables }
  /// Foreign keys that point at a table, by that table's id; not those that partitions have from their parents.
  package var referencing: SharedMap<ObjectID, [Reference]> { relations.referencing }
  /// The tables that have a table for a parent, by its id.
  var children: SharedMap<ObjectID, [ObjectID]> { relations.children }
  /// The partitions of the tables that have them.
  var partitions: SharedMap<ObjectID, PartitionMap> { relations.partitions }
  /// Triggers by table, in the order in which they fire: by name.
  package var triggers: SharedMap<ObjectID, [TriggerDescriptor]> { relations.triggers }
  /// Policies, by table.
  package var rowSecurity: SharedMap<ObjectID, RowSecurity> { relations.rowSecurity }
  /// By table; those that have none are known by their primary keys.
  var replicaIdentities: SharedMap<ObjectID, ReplicaIdentity> { relations.replicaIdentities }
  /// The rows of the views that have triggers, as their functions see them.
  var viewRows: SharedMap<ObjectID, TableDescriptor> { relations.viewRows }
  /// Whether pg_stat_statements was created: figures of statements are written down.
  let keepsFigures: Bool

  package typealias Comments = SharedMap<CommentKey, String>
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

  /// Without any object.
  static let empty = CatalogSnapshot(version: 0, CatalogEdit(), of: nil)

  init(version: UInt64, _ edit: CatalogEdit, of old: CatalogSnapshot?) {
    self.version = version
    var (comments, access) = (old?.comments ?? Comments(), old?.access ?? AccessLists())
    for (key, text) in edit.comments { comments[key] = text }
    for (key, list) in edit.access { access[key] = list }
    (self.comments, self.access) = (comments, access)
    var (records, relations) = (old?.records ?? CatalogRecords(), old?.relations ?? CatalogRelations())
    let steps = records.take(edit.entries)
    relations.follow(steps, records)
    (self.records, self.relations) = (records, relations)

    let listed = steps.filter { ![.table, .index].contains(($0.new ?? $0.old)?.record.kind) }
    /// One kind's objects by their numbers; nil where the steps leave them as they are.
    func changed<T>(
      _ known: @autoclosure () -> [T]?, _ id: (T) -> ObjectID, _ pick: (CatalogRecord) -> T?
    ) -> [T]? {
      let own = listed.filter { $0.records.contains { pick($0) != nil } }
      if own.isEmpty { return nil }
      let ids = Set(own.map(\.id))
      let kept = (known() ?? []).filter { !ids.contains(id($0)) }
      return (kept + own.compactMap { $0.new.flatMap { pick($0.record) } }).sorted { id($0) < id($1) }
    }

    let schemas = changed(old?.ownSchemas, \.id) { if case .schema(let schema) = $0 { schema } else { nil } }
    if let schemas {
      var byName = Dictionary(schemas.map { ($0.name, $0) }) { _, later in later }
      if let own = schemas.first(where: { $0.id == .temporarySchema }) { byName["pg_temp"] = own }
      schemasByName = byName
      storedPath = ["public"] + byName.keys.filter { $0 != "public" }.sorted()
    } else {
      (schemasByName, storedPath) = (old?.schemasByName ?? [:], old?.storedPath ?? ["public"])
    }

    if let roles = changed(old?.roles, \.id, { if case .role(let role) = $0 { role } else { nil } }) {
      self.roles = roles
      rolePlaces = Dictionary(zip(roles.map(\.name), roles.indices)) { first, _ in first }
    } else {
      (roles, rolePlaces) = (old?.roles ?? [], old?.rolePlaces ?? [:])
    }

    routines = Self.routines(old?.routines ?? SharedMap(), after: steps)
    keepsFigures = routines["pg_stat_statements_reset"] != nil
    let natives = changed(old?.nativeRoutines, \.id) { record -> RoutineDescriptor? in
      guard case .routine(let routine) = record, !routine.isSign else { return nil }
      return routine.language == RoutineDescriptor.nativeLanguage ? routine : nil
    }
    nativeRoutines = natives ?? old?.nativeRoutines ?? []
    let signs = changed(old?.signs, \.id) { if case .routine(let sign) = $0, sign.isSign { sign } else { nil } }
    self.signs = signs ?? old?.signs ?? []
    searchConfigurations = signs.map { TextConfiguration.own($0) } ?? old?.searchConfigurations ?? [:]

    subscriptions =
      changed(old?.subscriptions, \.id) { if case .subscription(let one) = $0 { one } else { nil } }
      ?? old?.subscriptions ?? []

    let types = changed(old?.types, \.id) { if case .type(let type) = $0 { type } else { nil } }
    self.types = types ?? old?.types ?? []
    hasTypeFunctions = types?.contains { $0.domain != nil || $0.multirange != nil } ?? old?.hasTypeFunctions ?? false
    hasKnownTypes = types?.contains { $0.definition == .known } ?? old?.hasKnownTypes ?? false
    let composites = Self.composites(records) { [names = relations.names, schemasByName] name, schema in
      schemasByName[schema].flatMap { names[CatalogRelations.Name(schema: $0.id, name: name)] }
    }
    // The entries have the names of their schemas.
    if let old, types == nil, !steps.contains(where: { $0.old?.record.kind == .schema }) {
      definedTypes = DefinedTypes(old.definedTypes, composites: composites)
    } else {
      definedTypes = Self.defined(self.types, records, composites, like: old?.definedTypes)
    }
    registries = Mutex(old?.registries.withLock { $0 }.after(steps, records) ?? KnownRegistries())
  }

  private static func routines(
    _ old: SharedMap<String, [Routine]>, after steps: [CatalogRecords.Step]
  ) -> SharedMap<String, [Routine]> {
    var (routines, gone) = (old, Set<ObjectID>())
    var added: [String: [Routine]] = [:]
    for step in steps {
      if case .routine(let routine)? = step.old?.record, !routine.isSign {
        gone.insert(step.id)
        // Its name has another list, also where nothing comes.
        added[routine.name, default: []] += []
      }
      if case .routine(let routine)? = step.new?.record, !routine.isSign {
        added[routine.name, default: []].append(Routine(routine))
      }
    }
    for (name, new) in added {
      let all = (old[name] ?? []).filter { !gone.contains($0.descriptor.id) } + new
      routines[name] = all.isEmpty ? nil : all.sorted { $0.descriptor.id < $1.descriptor.id }
    }
    return routines
  }

  /// The catalog with a change, at the next version.
  func applying(_ edit: CatalogEdit) -> CatalogSnapshot { CatalogSnapshot(version: version + 1, edit, of: self) }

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
  package var schemas: [SchemaDescriptor] { (SystemRelation.schemas + ownSchemas).sorted { $0.name < $1.name } }
  private var ownSchemas: [SchemaDescriptor] { schemasByName.compactMap { $0.key == $0.value.name ? $0.value : nil } }

  /// The relation `name` in the schema `schema`.
  package func relation(_ name: String, in schema: ObjectID) -> Relation? {
    if let system = SystemRelation.named(name, in: schema) { return .system(system) }
    guard let id = relations.names[.init(schema: schema, name: name)] else { return nil }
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

  /// What may depend on an object: all that names its number, or has one of the words in an expression.
  func naming(_ id: ObjectID, or words: [String] = []) -> CatalogSelection {
    CatalogSelection(records.naming(id, or: words), of: self)
  }
  /// The same for a type, and for those that come with it.
  func naming(_ type: TypeDescriptor) -> CatalogSelection {
    naming(type.id, or: [type.name, type.multirange].compactMap(\.self).flatMap { [$0, "_" + $0] })
  }
  /// Objects and all that names them.
  func around(_ ids: [ObjectID]) -> CatalogSelection { CatalogSelection(records.around(ids), of: self) }
  var everything: CatalogSelection { CatalogSelection(records.all, of: self) }
  package var views: [ViewDescriptor] { everything.views }
  package var sequences: [SequenceDescriptor] { everything.sequences }
  package var indexes: [IndexDescriptor] { everything.indexes }
  /// The sequences that go with a table.
  func sequences(of table: ObjectID) -> [SequenceDescriptor] {
    naming(table).sequences.filter { $0.ownerTable == table }
  }
  /// The views and materialized views that read a relation, or name a type.
  func queries(using id: ObjectID) -> [ViewDescriptor] { naming(id).queries.filter { $0.dependencies.contains(id) } }
  /// Functions and procedures, as they were made.
  func routines(named name: String) -> [RoutineDescriptor] { routines[name]?.map(\.descriptor) ?? [] }
  package var allRoutines: [RoutineDescriptor] {
    routines.values.joined().map(\.descriptor).sorted { $0.id < $1.id }
  }
  package func routine(_ id: ObjectID) -> RoutineDescriptor? {
    if case .routine(let routine) = records[id] { routine } else { nil }
  }
  /// The same as it is called.
  func callable(_ id: ObjectID) -> Routine? {
    routine(id).flatMap { routines[$0.name] }?.first { $0.descriptor.id == id }
  }
  /// What a trigger belongs to: a table, or the rows of a view.
  func owner(of trigger: TriggerDescriptor) -> TableDescriptor? { tables[trigger.table] ?? viewRows[trigger.table] }
  package var allTriggers: [TriggerDescriptor] { triggers.values.joined().sorted { $0.id < $1.id } }
  package var allTables: [TableDescriptor] { tables.values.sorted { $0.id < $1.id } }
  package func sequence(_ id: ObjectID) -> SequenceDescriptor? {
    if case .sequence(let sequence) = records[id] { sequence } else { nil }
  }
  func trigger(_ id: ObjectID) -> TriggerDescriptor? {
    if case .trigger(let trigger) = records[id] { trigger } else { nil }
  }
  package func index(_ id: ObjectID) -> IndexDescriptor? {
    if case .index(let index) = records[id] { index } else { nil }
  }
}
