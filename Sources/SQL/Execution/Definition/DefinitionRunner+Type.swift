internal import Syntax
internal import Values

/// CREATE, ALTER and DROP of types.
extension DefinitionRunner {
  func createType(_ create: Syntax.CreateType) throws(SQLError) -> String {
    let schema = try lastingSchema(for: create.name, kinds: "types")
    try requireFreeType(create.name.name, schema)
    var tag = "CREATE TYPE"
    switch create.definition {
    case .enumeration(let labels): try createEnum(create.name.name, schema, labels)
    case .domain(let base, let collation, let constraints):
      try createDomain(create.name.name, schema, base, collation, constraints)
      tag = "CREATE DOMAIN"
    case .composite(let attributes): try createComposite(create.name.name, schema, attributes)
    case .range(let parts): try createRange(create.name.name, schema, parts)
    }
    let catalog = try catalog()
    if let made = catalog.type(create.name.name, in: schema.id),
      let list = catalog.defaultAccess(.type, of: made.owner, in: schema.id)
    {
      try apply { $0.access(.object(made.id), list) }
    }
    return tag
  }

  /// Types share their names with relations, each of which has a type of its rows.
  func requireFreeType(_ name: String, _ schema: SchemaDescriptor) throws(SQLError) {
    let catalog = try catalog()
    guard catalog.type(name, in: schema.id) == nil, catalog.relation(name, in: schema.id) == nil else {
      throw SQLError(.duplicateObject, "type \"\(name)\" already exists")
    }
  }

  private func createEnum(_ name: String, _ schema: SchemaDescriptor, _ names: [String]) throws(SQLError) {
    guard let type = TypeID(enumeration: try newID().rawValue) else {
      throw SQLError(.programLimit, "the numbers of types are used up")
    }
    var labels: [EnumLabel] = []
    var seen: Set<[UInt8]> = []
    for (label, rank) in zip(names, EnumRank.even(names.count)) {
      try checkLabel(label)
      guard seen.insert(Array(label.utf8)).inserted else {
        throw SQLError(
          .uniqueViolation, "duplicate key value violates unique constraint \"pg_enum_typid_label_index\"",
          detail: "Key (enumtypid, enumlabel)=(\(type.rawValue), \(label)) already exists.")
      }
      labels.append(EnumLabel(id: try newID().rawValue, name: label, rank: rank))
    }
    try put(
      .type(
        TypeDescriptor(
          id: ObjectID(type.rawValue), name: name, schema: schema.id, owner: try newOwner(),
          definition: .enumeration(labels))))
  }

  private func checkLabel(_ label: String) throws(SQLError) {
    guard label.utf8.count <= Syntax.Limits.identifierBytes else {
      throw SQLError(
        .invalidName, "invalid enum label \"\(label)\"",
        detail: "Labels must be \(Syntax.Limits.identifierBytes) bytes or less.")
    }
  }

  // MARK: Finding

  /// The type that a statement is to change.
  ///
  /// - Throws: undefined_object (42704), wrong_object_type (42809), insufficient_privilege (42501).
  func findType(_ name: Syntax.QualifiedName, _ kind: Syntax.ObjectKind) throws(SQLError) -> TypeDescriptor {
    guard let type = try type(named: name) else {
      throw SQLError(.undefinedObject, "type \"\(name.parts.joined(separator: "."))\" does not exist")
    }
    if kind == .domain, type.domain == nil {
      throw SQLError(.wrongObjectType, "\(shown(type)) is not a domain")
    }
    try check(type, is: kind)
    return type
  }

  func check(_ type: TypeDescriptor, is kind: Syntax.ObjectKind) throws(SQLError) {
    if kind == .domain, type.domain == nil { throw SQLError(.wrongObjectType, "\"\(type.name)\" is not a domain") }
    guard try session.rights().owns(type.owner) else { throw Rights.notOwner("type", shown(type)) }
  }

  /// The name as PostgreSQL's `format_type` gives it.
  func shown(_ type: TypeDescriptor) -> String { type.type.description }

  func type(named name: Syntax.QualifiedName, toBe verb: String = "change") throws(SQLError) -> TypeDescriptor? {
    let catalog = try catalog()
    guard let found = TypeBinding.named(name.name, in: name.schema, session.searchPath) else { return nil }
    guard let type = catalog.definition(of: found) else {
      if let relation = catalog.relation(ofRows: found) {
        throw SQLError(
          .wrongObjectType, "\(relation.name) is a table's row type", hint: "Use ALTER TABLE instead.")
      }
      throw SQLError(
        .dependentObjects, "cannot change type \(found.description) because it is required by the database system")
    }
    guard found == type.type else {
      throw SQLError(
        .dependentObjects, "cannot \(verb) type \(found.description) because type \(shown(type)) requires it",
        hint: "You can \(verb) type \(shown(type)) instead.")
    }
    return type
  }

  // MARK: Changing

  func alterType(_ alter: Syntax.AlterType) throws(SQLError) -> String {
    if case .attributes(let actions) = alter.action {
      try alterAttributes(alter.name, actions)
      return "ALTER TYPE"
    }
    var type = try findType(alter.name, alter.kind)
    if let domain = type.domain {
      try self.alter(type, domain, alter.action)
      return "ALTER \(alter.kind.rawValue.uppercased())"
    }
    guard var labels = type.labels else { throw SQLError(.wrongObjectType, "\(shown(type)) is not an enum") }
    switch alter.action {
    case .addValue(let label, let ifNotExists, let neighbour):
      try checkLabel(label)
      if labels.contains(where: { $0.name == label }) {
        guard ifNotExists else { throw duplicate(label) }
        notice(.duplicateObject, "enum label \"\(label)\" already exists, skipping")
        return "ALTER TYPE"
      }
      var place = labels.count
      if let neighbour { place = try index(of: neighbour.label, labels) + (neighbour.isBefore ? 0 : 1) }
      let lower = place > 0 ? labels[place - 1].rank : []
      let upper = place < labels.count ? labels[place].rank : nil
      let rank = EnumRank.between(lower, upper)
      labels.insert(EnumLabel(id: try newID().rawValue, name: label, rank: rank), at: place)
    case .renameValue(let old, let new):
      let place = try index(of: old, labels)
      try checkLabel(new)
      guard !labels.contains(where: { $0.name == new }) else { throw duplicate(new) }
      labels[place].name = new
      type.definition = .enumeration(labels)
      try put(type, renamingLabel: old)
      return "ALTER TYPE"
    default: throw SQLError(.wrongObjectType, "\(shown(type)) is not a domain")
    }
    type.definition = .enumeration(labels)
    try put(.type(type))
    return "ALTER TYPE"
  }

  private func index(of label: String, _ labels: [EnumLabel]) throws(SQLError) -> Int {
    guard let place = labels.firstIndex(where: { $0.name == label }) else {
      throw SQLError(.invalidParameterValue, "\"\(label)\" is not an existing enum label")
    }
    return place
  }

  private func duplicate(_ label: String) -> SQLError {
    SQLError(.duplicateObject, "enum label \"\(label)\" already exists")
  }

  func renameType(_ rename: Syntax.Rename) throws(SQLError) {
    var type = try findType(rename.name, rename.kind)
    let new = rename.newName.text
    guard let schema = try catalog().schema(type.schema) else { return }
    try requireFreeType(new, schema)
    try rewriteUses(of: type) { (name: inout Syntax.QualifiedName) in
      name = Syntax.QualifiedName(name.parts.dropLast() + [new], position: name.position)
    }
    type.name = new
    try put(.type(type))
  }

  func moveType(_ alter: Syntax.AlterSchema) throws(SQLError) {
    var type = try findType(alter.name, alter.kind)
    let schema = try schema(
      for: Syntax.QualifiedName([alter.schema.text, type.name], position: alter.schema.position))
    if schema.id == type.schema { return }
    try requireLasting(from: type.schema, to: schema.id)
    try requireFreeType(type.name, schema)
    let name = type.name
    try rewriteUses(of: type) { (written: inout Syntax.QualifiedName) in
      written = Syntax.QualifiedName([schema.name, name], position: written.position)
    }
    type.schema = schema.id
    try put(.type(type))
  }

  func setOwner(ofType name: Syntax.QualifiedName, _ kind: Syntax.ObjectKind, to owner: ObjectID) throws(SQLError) {
    var type = try findType(name, kind)
    try handOver(type.id, from: type.owner, to: owner)
    type.owner = owner
    try put(.type(type))
  }

  /// The same for a relation that gets another name or schema, and for the type of its rows.
  func rewriteUses(
    ofRows relation: Relation, _ change: @escaping (inout Syntax.QualifiedName) -> Void
  ) throws(SQLError) {
    try rewriteReaders(naming: relation.id, called: relation.name, change)
    let catalog = try catalog()
    guard let type = TypeDescriptor(rows: catalog.rowType(of: relation.id).id, catalog.records) else { return }
    try rewriteUses(of: type, change)
  }

  /// Expressions and queries of the catalog name types as they were written: they get the new name.
  private func rewriteUses(
    of type: TypeDescriptor, _ change: @escaping (inout Syntax.QualifiedName) -> Void
  ) throws(SQLError) {
    try rewriteReaders(naming: type.id, called: type.name, change)
    let maker = try catalog().maker(of: type.id)
    try rewriteExpressions(of: catalog().naming(type), besides: type.id) { expression, _ in
      guard expression.names(type) else { return expression }
      return StoredExpression(
        expression.tree.mapped { node in
          let node = node.renamingCalls(of: maker, change)
          guard case .cast(let inner, var name, let form) = node.kind, name.means(type) else { return node }
          change(&name.name)
          var copy = node
          copy.kind = .cast(inner, name, form)
          return copy
        })
    }
  }
}

extension CatalogSnapshot {
  /// The function that makes the values of a range type: it goes by the type's name, and changes it with the type.
  func maker(of type: ObjectID) -> String? {
    guard let type = self.type(type), type.multirange != nil, routines[type.name] == nil else { return nil }
    return type.name
  }
}

extension Syntax.Expression {
  func renamingCalls(of function: String?, _ change: (inout Syntax.QualifiedName) -> Void) -> Syntax.Expression {
    guard let function, case .function(var call) = kind, call.name.name == function else { return self }
    change(&call.name)
    var copy = self
    copy.kind = .function(call)
    return copy
  }
}

extension StoredExpression {
  /// Whether the expression names the type, as the session finds it.
  func names(_ type: TypeDescriptor) -> Bool {
    guard text.contains(type.name) || type.name.contains("\"") else { return false }
    var found = false
    _ = tree.mapped { node in
      switch node.kind {
      case .cast(_, let name, _) where name.means(type): found = true
      case .function(let call) where type.multirange != nil && call.name.name == type.name: found = true
      default: break
      }
      return node
    }
    return found
  }
}

extension Syntax.TypeName {
  fileprivate func means(_ type: TypeDescriptor) -> Bool {
    // As stored names are looked up: in `public` first.
    let found = (try? TypeBinding.type(self, searchPath: ["public"])) ?? (try? TypeBinding.type(self))
    return found.map { type.isType(of: $0) } ?? false
  }
}
