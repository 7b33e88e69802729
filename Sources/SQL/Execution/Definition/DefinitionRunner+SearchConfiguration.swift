internal import Syntax
internal import Values

/// CREATE, ALTER and DROP of text search configurations.
extension DefinitionRunner {
  func change(_ change: Syntax.SearchConfigurationChange) throws(SQLError) -> String {
    switch change.action {
    case .create(let parser):
      guard parser.name == "default", parser.schema ?? "pg_catalog" == "pg_catalog" else {
        throw SQLError(
          .undefinedObject, "text search parser \"\(parser.parts.joined(separator: "."))\" does not exist")
      }
      try create(change.name, as: TextConfiguration(number: 0, name: change.name.name))
    case .copy(let model):
      // What there is of the schema comes first, as in PostgreSQL.
      _ = try schema(for: change.name)
      try create(change.name, as: try catalog().searchConfiguration(model, searchPath: session.searchPath))
    case .rename(let name): try move(try own(change.name), to: name.text, in: nil)
    case .schema(let name): try move(try own(change.name), to: nil, in: name)
    case .owner(let role):
      var found = try own(change.name)
      let owner = try find(role)
      try mustBeMember(of: owner)
      found.owner = owner.id
      try put(.routine(found))
    default: try map(try own(change.name), change.action)
    }
    return change.tag
  }

  private func create(_ name: Syntax.QualifiedName, as model: TextConfiguration) throws(SQLError) {
    let schema = try schema(for: name)
    guard try catalog().ownSearchConfiguration(name.name, in: schema.name) == nil else {
      throw SQLError(
        .uniqueViolation, "duplicate key value violates unique constraint \"pg_ts_config_cfgname_index\"",
        detail: "Text search configuration \"\(name.name)\" already exists in schema \"\(schema.name)\".")
    }
    try put(
      .routine(
        RoutineDescriptor(
          id: try newID(), name: name.name, schema: schema.id, owner: try newOwner(), kind: .searchConfiguration,
          language: "internal", result: SQLType(.regconfig), body: model.text)))
  }

  /// One that may be changed: the user's.
  private func own(_ name: Syntax.QualifiedName) throws(SQLError) -> RoutineDescriptor {
    let catalog = try catalog()
    let number = try catalog.searchConfiguration(name, searchPath: session.searchPath).number
    guard let found = catalog.signs.first(where: { $0.id.rawValue == number }) else {
      throw SQLError(
        .insufficientPrivilege, "permission denied: text search configuration \"\(name.name)\" is the system's",
        hint: "CREATE TEXT SEARCH CONFIGURATION … (COPY = \(name.name)) makes one that can be changed.")
    }
    try mustOwn(found)
    return found
  }

  // MARK: Mappings

  private func map(
    _ found: RoutineDescriptor, _ action: Syntax.SearchConfigurationChange.Action
  ) throws(SQLError) {
    var configuration = TextConfiguration(number: found.id.rawValue, name: found.name, text: found.body)
    switch action {
    case .add(let kinds, let names): _ = try configuration.change(kinds, .add(try dictionaries(names)))
    case .set(let kinds, let names): _ = try configuration.change(kinds, .set(try dictionaries(names)))
    case .replace(let kinds, let old, let new):
      let both = try dictionaries([old, new])
      _ = try configuration.change(kinds, .replace(both[0], with: both[1]))
    case .drop(let kinds, let ifExists):
      for kind in try configuration.change(kinds, .drop) {
        try skip(SQLError(.undefinedObject, "mapping for token type \"\(kind)\" does not exist"), if: ifExists)
      }
    default: return
    }
    var changed = found
    changed.body = configuration.text
    try put(.routine(changed))
  }

  private func dictionaries(_ names: [Syntax.QualifiedName]) throws(SQLError) -> [TextDictionary] {
    let hasAccents = try catalog().extensions.contains { $0.name == "unaccent" }
    return try names.map { (name) throws(SQLError) in
      let found = try TextDictionary.named(name.name)
      guard found != .unaccent || hasAccents else {
        throw SQLError(
          .undefinedObject, "text search dictionary \"\(name.name)\" does not exist",
          hint: "CREATE EXTENSION unaccent brings it.")
      }
      return found
    }
  }

  // MARK: Names

  /// Stored expressions name configurations by their names: while one does, the name stays.
  private func move(_ found: RoutineDescriptor, to name: String?, in place: Syntax.Name?) throws(SQLError) {
    let catalog = try catalog()
    var moved = found
    if let name { moved.name = name }
    if let place {
      moved.schema = try schema(for: Syntax.QualifiedName([place.text, found.name], position: place.position)).id
      try requireLasting(from: found.schema, to: moved.schema)
    }
    let schema = catalog.schema(moved.schema)?.name ?? "?"
    guard catalog.ownSearchConfiguration(moved.name, in: schema) == nil else {
      throw SQLError(
        .duplicateObject, "text search configuration \"\(moved.name)\" already exists in schema \"\(schema)\"")
    }
    let uses = try users(ofSearch: found)
    guard uses.isEmpty else {
      throw SQLError(
        .dependentObjects, "cannot rename or move \(found.title) because other objects name it",
        detail: uses.map(\.name).joined(separator: "\n"))
    }
    try put(.routine(moved))
  }

  /// What the catalog keeps that names the configuration.
  func users(ofSearch found: RoutineDescriptor) throws(SQLError) -> [StoredText] {
    var uses: [StoredText] = []
    for stored in try storedTexts() where stored.text.contains(found.name) {
      let binder = try session.makeBinder(checksRights: false)
      // What does not bind any more names nothing.
      do throws(SQLError) { try stored.bind(binder) } catch {}
      let isNamed = binder.resolver.namings.contains { $0.type == .regconfig && $0.number == found.id.rawValue }
      if isNamed, uses.last?.name != stored.name { uses.append(stored) }
    }
    return uses
  }

  // MARK: DROP

  /// - Returns: false if no application made one of the name.
  func dropSearchConfiguration(_ name: Syntax.QualifiedName, cascade: Bool) throws(SQLError) -> Bool {
    let catalog = try catalog()
    guard let number = try? catalog.searchConfiguration(name, searchPath: session.searchPath).number,
      let found = catalog.signs.first(where: { $0.id.rawValue == number })
    else { return false }
    try mustOwn(found)
    try drop(found, cascade: cascade)
    return true
  }
}
