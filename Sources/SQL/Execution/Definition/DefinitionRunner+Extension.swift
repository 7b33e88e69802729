internal import Syntax
internal import Values

/// CREATE and DROP EXTENSION.
extension DefinitionRunner {
  func createExtension(_ name: Syntax.Name, _ schemaName: Syntax.Name?) throws(SQLError) -> String {
    let parts = (schemaName.map { [$0.text] } ?? []) + [name.text]
    let schema = try lastingSchema(
      for: Syntax.QualifiedName(parts, position: schemaName?.position ?? name.position), kinds: "extensions")
    guard let known = Extension.named(name.text) else {
      throw SQLError(
        .featureNotSupported, "extension \"\(name.text)\" is not available",
        hint: "Available are \(InstalledExtension.available.map(\.name).sorted().joined(separator: ", ")).",
        position: place(name.position))
    }
    guard try session.rights().onDatabase.contains(.create) else {
      throw SQLError(
        .insufficientPrivilege, "permission denied to create extension \"\(name.text)\"",
        hint: "Must have CREATE privilege on current database to create this extension.")
    }
    for type in known.types { try createKnownType(type, schema) }
    try createFunctions(known, schema)
    return "CREATE EXTENSION"
  }

  private func createKnownType(_ type: TypeID, _ schema: SchemaDescriptor) throws(SQLError) {
    let name = type.info.name
    try requireFreeType(name, schema)
    let id = ObjectID(type.rawValue)
    try put(.type(TypeDescriptor(id: id, name: name, schema: schema.id, owner: try newOwner(), definition: .known)))
  }

  private func createFunctions(_ known: Extension, _ schema: SchemaDescriptor) throws(SQLError) {
    func parameters(_ types: [TypeID]) -> [RoutineDescriptor.Parameter] { types.map { .init(type: SQLType($0)) } }
    var routines: [RoutineDescriptor] = []
    for function in known.functions {
      var routine = RoutineDescriptor(
        id: ObjectID(0), name: function.name, schema: schema.id, language: RoutineDescriptor.nativeLanguage,
        parameters: parameters(function.arguments), result: SQLType(function.result), body: known.name)
      routine.volatility = function.volatility
      routine.isStrict = function.isStrict
      routines.append(routine)
    }
    for function in known.rows {
      var routine = RoutineDescriptor(
        id: ObjectID(0), name: function.name, schema: schema.id, language: RoutineDescriptor.nativeLanguage,
        parameters: parameters(function.arguments), result: SQLType(function.columns[0].type), returnsSet: true,
        body: known.name)
      if function.columns.count > 1 {
        routine.result = .record
        routine.parameters += function.columns.map { .init(mode: .out, name: $0.name, type: SQLType($0.type)) }
      }
      routine.volatility = function.volatility
      routine.isStrict = function.isStrict
      routine.rows = 1000
      routines.append(routine)
    }
    try create(routines)
  }

  private func create(_ functions: [RoutineDescriptor]) throws(SQLError) {
    let taken = try catalog().allRoutines
    try apply { changes throws(SQLError) in
      for var routine in functions {
        let types = routine.inputs.map(\.type.id)
        let isTaken = taken.contains {
          $0.schema == routine.schema && $0.name == routine.name && $0.inputs.map(\.type.id) == types
        }
        guard !isTaken else {
          throw SQLError(
            SQLState(rawValue: "42723"), "function \"\(routine.name)\" already exists with same argument types")
        }
        routine.id = try newID()
        routine.owner = try newOwner()
        routine.parallel = "s"
        routine.cost = 1
        changes.put(.routine(routine))
      }
    }
  }

  func dropExtensions(_ drop: Syntax.Drop) throws(SQLError) -> String {
    for name in drop.names {
      guard let known = try catalog().extensions.first(where: { $0.name == name.name }) else {
        guard drop.ifExists else {
          throw SQLError(.undefinedObject, "extension \"\(name.name)\" does not exist")
        }
        notice(.successfulCompletion, "extension \"\(name.name)\" does not exist, skipping")
        continue
      }
      guard known.id != .procedures else {
        throw SQLError(
          .dependentObjects, "cannot drop extension plpgsql because it is required by the database system")
      }
      guard try session.rights().owns(known.owner) else { throw Rights.notOwner("extension", known.name) }
      try self.drop(known, cascade: drop.behavior == .cascade)
    }
    return "DROP EXTENSION"
  }

  /// The configurations that show words to the extension's dictionary.
  private func dropSearches(withAccents known: InstalledExtension, cascade: Bool) throws(SQLError) {
    let catalog = try catalog()
    let path = session.searchPath
    func prefix(_ id: ObjectID) -> String {
      let schema = catalog.schema(id)?.name ?? "?"
      return path.contains(schema) ? "" : "\(schema)."
    }
    let users = catalog.signs.filter { catalog.searchConfigurations[$0.id.rawValue]?.uses(.unaccent) == true }
    let dictionary = "text search dictionary \(prefix(known.schema))unaccent"
    try settle(
      users.map {
        Dependent(
          owner: $0.id, name: "text search configuration \(prefix($0.schema))\(SQLWriter.quoted($0.name))",
          on: dictionary)
      }, of: "extension unaccent", cascade: cascade)
    for user in users { try drop(user, cascade: true) }
  }

  private func drop(_ known: InstalledExtension, cascade: Bool) throws(SQLError) {
    let catalog = try catalog()
    if known.name == "pg_trgm" {
      let indexes = catalog.indexes.filter { $0.keys.contains { $0.items == .trigrams } }
      let dependents = indexes.map {
        Dependent(
          owner: $0.table, name: "index \($0.name)", on: "operator class gin_trgm_ops for access method gin")
      }
      try settle(dependents, of: "extension \(known.name)", cascade: cascade)
      try dropAll(indexes.map { .index($0) }, cascade: true, isSilent: true)
    }
    if known.name == "unaccent" { try dropSearches(withAccents: known, cascade: cascade) }
    let types = catalog.types.filter { type in known.known?.types.contains { ObjectID($0.rawValue) == type.id } == true
    }
    if !types.isEmpty { try drop(types, cascade: cascade, as: "extension \(known.name)") }
    for function in known.functions {
      do throws(SQLError) { try drop(function, cascade: cascade) } catch {
        guard error.state == .dependentObjects else { throw error }
        throw SQLError(
          error.state, "cannot drop extension \(known.name) because other objects depend on it", detail: error.detail,
          hint: error.hint)
      }
    }
  }
}
