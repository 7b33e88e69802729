/// CREATE and ALTER TEXT SEARCH CONFIGURATION. DROP is in Parser+Absent.swift.
extension SQLParser {
  /// After CREATE or ALTER.
  private mutating func parseSearchName(_ verb: String, _ position: Int) throws(SQLError) -> QualifiedName {
    guard peek().keyword == .search else { throw unexpected() }
    advance()
    advance()
    guard take(.configuration) else {
      let kinds: [Keyword] = [.dictionary, .parser, .template]
      guard let kind = kinds.first(where: { at($0) }) else { throw unexpected() }
      throw unsupported("\(verb) TEXT SEARCH \(kind.text.uppercased())", at: position)
    }
    return try parseAnyName()
  }

  mutating func parseCreateSearch(_ position: Int) throws(SQLError) -> Statement {
    let name = try parseSearchName("CREATE", position)
    var (parser, model): (QualifiedName?, QualifiedName?)
    _ = try parenthesized { (reader) throws(SQLError) in
      let option = try reader.parseLabel()
      try reader.expect(.equals)
      // `default` is a reserved word, and the name of the parser.
      let value = reader.at(.default) ? QualifiedName([try reader.parseLabel()]) : try reader.parseAnyName()
      switch option {
      case "parser": parser = value
      case "copy": model = value
      default: throw SQLError(.syntaxError, "text search configuration parameter \"\(option)\" not recognized")
      }
    }
    if parser != nil, model != nil {
      throw SQLError(.syntaxError, "cannot specify both PARSER and COPY options")
    }
    if parser == nil, model == nil {
      throw SQLError(SQLState(rawValue: "42P17"), "text search parser is required")
    }
    return .searchConfiguration(
      Syntax.SearchConfigurationChange(
        name: name, action: parser.map { .create(parser: $0) } ?? .copy(model!), position: position))
  }

  mutating func parseAlterSearch(_ position: Int) throws(SQLError) -> Statement {
    let name = try parseSearchName("ALTER", position)
    return .searchConfiguration(
      Syntax.SearchConfigurationChange(name: name, action: try parseSearchAction(), position: position))
  }

  private mutating func parseSearchAction() throws(SQLError) -> Syntax.SearchConfigurationChange.Action {
    switch token.keyword {
    case .rename:
      advance()
      try expect(.to)
      return .rename(try parseName())
    case .owner:
      advance()
      try expect(.to)
      return .owner(try parseRoleName())
    case .set:
      advance()
      try expect(.schema)
      return .schema(try parseName())
    case .add:
      advance()
      try expect(.mapping)
      return .add(try parseTokenKinds(), try parseDictionaries())
    case .drop:
      advance()
      try expect(.mapping)
      let ifExists = try takeIfExists()
      return .drop(try parseTokenKinds(), ifExists: ifExists)
    default:
      try expect(.alter)
      try expect(.mapping)
      let kinds = at(.for) ? try parseTokenKinds() : nil
      if let kinds, !at(.replace) { return .set(kinds, try parseDictionaries()) }
      try expect(.replace)
      let old = try parseAnyName()
      try expect(.with)
      return .replace(kinds, old, with: try parseAnyName())
    }
  }

  /// `FOR word, asciiword`.
  private mutating func parseTokenKinds() throws(SQLError) -> [String] {
    try expect(.for)
    return try list { (parser) throws(SQLError) in try parser.parseName().text }
  }

  /// `WITH unaccent, simple`.
  private mutating func parseDictionaries() throws(SQLError) -> [QualifiedName] {
    try expect(.with)
    return try list { (parser) throws(SQLError) in try parser.parseAnyName() }
  }
}

extension Syntax {
  /// CREATE and ALTER TEXT SEARCH CONFIGURATION.
  package struct SearchConfigurationChange: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
      case create(parser: QualifiedName)
      case copy(QualifiedName)
      case add([String], [QualifiedName])
      case set([String], [QualifiedName])
      /// Nil: in all kinds of tokens.
      case replace([String]?, QualifiedName, with: QualifiedName)
      case drop([String], ifExists: Bool)
      case rename(Name)
      case owner(RoleName)
      case schema(Name)
    }
    package var name: QualifiedName
    package var action: Action
    @SourcePosition package var position: Int = 0

    package var tag: String {
      switch action {
      case .create, .copy: "CREATE TEXT SEARCH CONFIGURATION"
      default: "ALTER TEXT SEARCH CONFIGURATION"
      }
    }
  }
}

extension SQLWriter {
  mutating func searchConfiguration(_ change: Syntax.SearchConfigurationChange) {
    word(change.tag)
    name(change.name)
    switch change.action {
    case .create(let parser): option("PARSER", parser)
    case .copy(let model): option("COPY", model)
    case .add(let kinds, let dictionaries): mapping("ADD MAPPING", kinds, dictionaries)
    case .set(let kinds, let dictionaries): mapping("ALTER MAPPING", kinds, dictionaries)
    case .replace(let kinds, let old, let new):
      mapping("ALTER MAPPING", kinds, [])
      word("REPLACE")
      name(old)
      word("WITH")
      name(new)
    case .drop(let kinds, let ifExists): mapping(ifExists ? "DROP MAPPING IF EXISTS" : "DROP MAPPING", kinds, [])
    case .rename(let new):
      word("RENAME TO")
      name(new)
    case .owner(let owner):
      word("OWNER TO")
      role(owner)
    case .schema(let schema):
      word("SET SCHEMA")
      name(schema)
    }
  }

  private mutating func option(_ word: String, _ value: Syntax.QualifiedName) {
    self.word("(\(word) =")
    name(value)
    write(")")
  }

  private mutating func mapping(_ verb: String, _ kinds: [String]?, _ dictionaries: [Syntax.QualifiedName]) {
    word(verb)
    if let kinds { word("FOR " + kinds.map(Self.quoted).joined(separator: ", ")) }
    guard !dictionaries.isEmpty else { return }
    word("WITH ")
    list(dictionaries) { $0.name($1) }
  }
}
