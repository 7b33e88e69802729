internal import Syntax
internal import Values

// Text search configurations of applications' own. The catalog keeps one as it does operators and casts: as a routine whose
// body says which dictionaries each kind of token goes to.

extension TextConfiguration {
  static func own(_ signs: [RoutineDescriptor]) -> [UInt32: TextConfiguration] {
    var found: [UInt32: TextConfiguration] = [:]
    for sign in signs where sign.kind == .searchConfiguration {
      let number = sign.id.rawValue
      found[number] = TextConfiguration(number: number, name: sign.name, text: sign.body)
    }
    return found
  }
}

extension CatalogSnapshot {
  /// What a name means: one that is built in comes first, unless the search path says otherwise.
  ///
  /// - Throws: undefined_object (42704); feature_not_supported (0A000) for PostgreSQL's other languages.
  func searchConfiguration(
    _ name: Syntax.QualifiedName, searchPath: [String]
  ) throws(SQLError) -> TextConfiguration {
    let system = "pg_catalog"
    let schemas = name.schema.map { [$0] } ?? (searchPath.contains(system) ? [] : [system]) + searchPath
    for schema in schemas where name.schema != nil || self.schema(named: schema)?.id != .temporarySchema {
      if schema == system, let known = TextConfiguration.builtIn.first(where: { $0.name == name.name }) { return known }
      if let own = ownSearchConfiguration(name.name, in: schema) { return searchConfigurations[own.id.rawValue]! }
    }
    if name.schema == nil || name.schema == system { return try .named(name.name) }
    throw SQLError(
      .undefinedObject, "text search configuration \"\(name.parts.joined(separator: "."))\" does not exist")
  }

  func ownSearchConfiguration(_ name: String, in schema: String) -> RoutineDescriptor? {
    guard let schema = self.schema(named: schema)?.id else { return nil }
    return signs.first { $0.kind == .searchConfiguration && $0.schema == schema && $0.name == name }
  }

  /// As regconfig's values and default_text_search_config say it; nil for a number that is none's.
  func searchConfigurationName(_ number: UInt32, searchPath: [String]?) -> String? {
    if let known = TextConfiguration.builtIn.first(where: { $0.number == number }) {
      return searchPath == nil ? "pg_catalog.\(known.name)" : known.name
    }
    guard let own = signs.first(where: { $0.id.rawValue == number && $0.kind == .searchConfiguration }),
      let schema = schema(own.schema)?.name
    else { return nil }
    let name = SQLWriter.quoted(own.name)
    if let searchPath {
      let meant = try? searchConfiguration(Syntax.QualifiedName([own.name]), searchPath: searchPath)
      if meant?.number == number { return name }
    }
    return "\(SQLWriter.quoted(schema)).\(name)"
  }
}
