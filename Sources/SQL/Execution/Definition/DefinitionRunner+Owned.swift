internal import Syntax
internal import Values

/// REASSIGN OWNED and DROP OWNED: what a role has, all at once.
extension DefinitionRunner {
  /// What the roles own, apart from what belongs to something else.
  private struct Belongings {
    var schemas: [SchemaDescriptor]
    var relations: [Relation]
    var types: [TypeDescriptor]
    var routines: [RoutineDescriptor]
    var publications: [PublicationDescriptor]

    init(_ catalog: CatalogSnapshot, _ roles: Set<ObjectID>) {
      schemas = catalog.schemas.filter { roles.contains($0.owner) && catalog.records[$0.id] != nil }
      relations = catalog.allTables.map { .table($0) } + catalog.views.map { .view($0) }
      relations += catalog.sequences.filter { $0.ownerTable == nil }.map { .sequence($0) }
      relations.removeAll { !roles.contains($0.owner(in: catalog)) }
      publications = catalog.publications.filter { roles.contains($0.owner) }
      types = catalog.types.filter { roles.contains($0.owner) }
      routines = (catalog.allRoutines + catalog.signs).filter { roles.contains($0.owner) }
    }

    var ids: Set<ObjectID> {
      Set(schemas.map(\.id) + relations.map(\.id) + types.map(\.id) + routines.map(\.id))
    }
  }

  /// The roles that a statement names, whose rights the user must have.
  private func roles(_ names: [Syntax.RoleName], to verb: String) throws(SQLError) -> [RoleDescriptor] {
    let rights = try session.rights()
    var found: [RoleDescriptor] = []
    for name in names { found.append(try find(name)) }
    guard found.allSatisfy({ rights.owns($0.id) }) else {
      throw SQLError(.insufficientPrivilege, "permission denied to \(verb) objects")
    }
    return found
  }

  private func required(_ role: RoleDescriptor, _ what: String) -> SQLError {
    SQLError(
      .dependentObjects,
      "cannot \(what) objects owned by role \(role.name) because they are required by the database system")
  }

  // MARK: REASSIGN OWNED

  func reassignOwned(_ reassign: Syntax.ReassignOwned) throws(SQLError) -> String {
    let old = try roles(reassign.roles, to: "reassign")
    let new = try roles([reassign.owner], to: "reassign")[0].id
    for role in old where role.id == .bootstrapRole { throw required(role, "reassign ownership of") }
    let catalog = try catalog()
    let belongings = Belongings(catalog, Set(old.map(\.id)))
    let subscriptions = catalog.subscriptions.filter { old.map(\.id).contains($0.owner) }
    for subscription in subscriptions { try subscription.requireOwnable(by: Rights(catalog.role(new), catalog)) }
    for relation in belongings.relations { try setOwner(relation, new) }
    try apply { changes in
      for var schema in belongings.schemas {
        self.changeOwner(in: catalog, .object(schema.id), from: schema.owner, to: new, &changes)
        schema.owner = new
        changes.put(.schema(schema))
      }
      for var type in belongings.types {
        self.changeOwner(in: catalog, .object(type.id), from: type.owner, to: new, &changes)
        type.owner = new
        changes.put(.type(type))
      }
      for var routine in belongings.routines {
        self.changeOwner(in: catalog, .object(routine.id), from: routine.owner, to: new, &changes)
        routine.owner = new
        changes.put(.routine(routine))
      }
      for var publication in belongings.publications {
        publication.owner = new
        changes.put(.publication(publication))
      }
      for var subscription in subscriptions {
        subscription.owner = new
        changes.put(.subscription(subscription))
      }
    }
    for role in old { try session.handOverTopics(from: role.id, to: new) }
    return "REASSIGN OWNED"
  }

  // MARK: DROP OWNED

  func dropOwned(_ drop: Syntax.DropOwned) throws(SQLError) -> String {
    let roles = try roles(drop.roles, to: "drop")
    for role in roles where role.id == .bootstrapRole { throw required(role, "drop") }
    let belongings = Belongings(try catalog(), Set(roles.map(\.id)))
    // What the roles own is in nobody's way; what else there is decides.
    let quiet = DefinitionRunner(session, SilentSink(), text)
    quiet.gathered = []
    try quiet.drop(belongings)
    let own = belongings.ids
    var others: [Dependent] = []
    for dependent in quiet.gathered ?? []
    where !own.contains(dependent.owner) && !others.contains(where: { $0.name == dependent.name }) {
      others.append(dependent)
    }
    try settle(others, of: nil, cascade: drop.behavior == .cascade)
    for schema in belongings.schemas { try dropSchema(schema.name, cascade: drop.behavior == .cascade) }
    for role in roles {
      for (name, _) in try session.topics(of: role.id) { try session.topic(name, .drop) }
      try revokeAll(from: role.id)
      try removeFromPolicies(role.id)
    }
    return "DROP OWNED"
  }

  /// Drops all but the schemas, in an order in which what reads others goes before them.
  private func drop(_ belongings: Belongings) throws(SQLError) {
    for publication in belongings.publications { try apply { $0.remove(.publication(publication)) } }
    try dropAll(belongings.relations, cascade: true)
    var types: [TypeDescriptor] = []
    for type in belongings.types { if let left = try catalog().type(type.id) { types.append(left) } }
    if !types.isEmpty { try drop(types, cascade: true) }
    for routine in belongings.routines {
      if let left = try catalog().routine(routine.id) { try drop(left, cascade: true) }
    }
  }

  /// Takes a role out of the policies that name it; those that were for nobody else go.
  private func removeFromPolicies(_ role: ObjectID) throws(SQLError) {
    let catalog = try catalog()
    for var security in catalog.rowSecurity.values {
      guard let table = catalog.tables[security.table], security.policies.contains(where: { $0.roles.contains(role) })
      else { continue }
      for place in security.policies.indices { security.policies[place].roles.removeAll { $0 == role } }
      security.policies.removeAll(where: \.roles.isEmpty)
      try put(security, table)
    }
  }

  /// Takes a role's privileges on everything, and the default privileges that are his or name him.
  private func revokeAll(from role: ObjectID) throws(SQLError) {
    let catalog = try catalog()
    try apply { changes in
      for (key, list) in catalog.access.all where catalog.role(key.object) == nil || key.kind != 0 {
        if key.kind != 0, key.object == role {
          changes.access(key, nil)
          continue
        }
        let owner = key.kind != 0 ? key.object : catalog.owner(of: key.object)
        guard owner != role, list.entries.contains(where: { $0.grantee == role }) else { continue }
        var left = list
        left.entries.removeAll { $0.grantee == role }
        left.remove(left.unfounded(owner: owner, catalog))
        changes.access(key, left.stored(under: key))
      }
    }
  }
}

extension CatalogSnapshot {
  /// Whose an object with privileges is.
  fileprivate func owner(of object: ObjectID) -> ObjectID {
    if object == .database { return databaseOwner }
    if case .type(let type)? = records[object] { return type.owner }
    return schema(object)?.owner ?? routine(object)?.owner ?? relation(object)?.owner(in: self) ?? .bootstrapRole
  }
}
