/// CREATE and ALTER of types and domains.
extension SQLParser {
  mutating func parseCreateType(_ position: Int) throws(SQLError) -> Statement {
    try expect(.type)
    let name = try parseAnyName()
    guard take(.as) else {
      throw unsupported(at(.leftParen) ? "CREATE TYPE of a base type" : "CREATE TYPE of a shell type", at: position)
    }
    if take(.range) {
      let parts = try parseRangeParts()
      return .createType(Syntax.CreateType(name: name, definition: .range(parts), position: position))
    }
    if take(.leftParen) {
      let attributes = at(.rightParen) ? [] : try list { (parser) throws(SQLError) in try parser.parseAttribute() }
      try expect(.rightParen)
      return .createType(Syntax.CreateType(name: name, definition: .composite(attributes), position: position))
    }
    try expect(.enum)
    try expect(.leftParen)
    let labels = at(.rightParen) ? [] : try list { (parser) throws(SQLError) in try parser.parseString() }
    try expect(.rightParen)
    return .createType(Syntax.CreateType(name: name, definition: .enumeration(labels), position: position))
  }

  /// `(subtype = float8, subtype_diff = float8mi)`.
  private mutating func parseRangeParts() throws(SQLError) -> Syntax.RangeParts {
    var subtype: Syntax.TypeName?
    var multirange: QualifiedName?
    _ = try parenthesized { (parser) throws(SQLError) in
      let position = parser.here
      let option = try parser.parseLabel()
      try parser.expect(.equals)
      switch option {
      case "subtype": subtype = try parser.parseTypeName()
      case "multirange_type_name": multirange = try parser.parseQualifiedName()
      // What makes PostgreSQL's indexes, which are others here.
      case "subtype_opclass", "collation", "subtype_diff": _ = try parser.parseQualifiedName()
      case "canonical": throw parser.unsupported("the CANONICAL function of a range", at: position)
      default:
        throw SQLError(.syntaxError, "type attribute \"\(option)\" not recognized")
      }
    }
    guard let subtype else {
      throw SQLError(.syntaxError, "type attribute \"subtype\" is required")
    }
    return Syntax.RangeParts(subtype: subtype, multirange: multirange)
  }

  private mutating func parseAttribute() throws(SQLError) -> Syntax.Attribute {
    var attribute = Syntax.Attribute(name: try parseName(), type: try parseTypeName())
    if take(.collate) { attribute.collation = try parseAnyName() }
    return attribute
  }

  mutating func parseCreateDomain(_ position: Int) throws(SQLError) -> Statement {
    try expect(.domain)
    let name = try parseAnyName()
    _ = take(.as)
    let type = try parseTypeName()
    var collation: QualifiedName?
    var constraints: [Syntax.ColumnConstraint] = []
    while true {
      if at(.collate) {
        advance()
        collation = try parseAnyName()
      } else if let constraint = try parseColumnConstraint() {
        constraints.append(constraint)
      } else {
        break
      }
    }
    return .createType(
      Syntax.CreateType(name: name, definition: .domain(type, collation: collation, constraints), position: position))
  }

  /// TYPE or DOMAIN: from that word on.
  mutating func parseAlterType(_ position: Int) throws(SQLError) -> Statement {
    let kind: Syntax.ObjectKind = at(.domain) ? .domain : .type
    advance()
    let name = try parseAnyName()
    if take(.owner) {
      try expect(.to)
      return .alterOwner(Syntax.AlterOwner(kind: kind, name: name, owner: try parseRoleName(), position: position))
    }
    if at(.set), peek().keyword == .schema {
      advance()
      advance()
      return .alterSchema(Syntax.AlterSchema(kind: kind, name: name, schema: try parseName(), position: position))
    }
    if at(.rename), peek().keyword == .to {
      advance()
      advance()
      return .rename(
        Syntax.Rename(kind: kind, name: name, target: .object, newName: try parseName(), position: position))
    }
    let action = kind == .type ? try parseEnumAction(position) : try parseDomainAction()
    return .alterType(Syntax.AlterType(kind: kind, name: name, action: action, position: position))
  }

  private mutating func parseEnumAction(_ position: Int) throws(SQLError) -> Syntax.AlterType.Action {
    switch (token.keyword, peek().keyword) {
    case (.add, .value):
      advance()
      advance()
      let ifNotExists = try takeIfNotExists()
      let label = try parseString()
      var neighbour: Syntax.AlterType.Neighbour?
      if at(.before) || at(.after) {
        let isBefore = at(.before)
        advance()
        neighbour = Syntax.AlterType.Neighbour(label: try parseString(), isBefore: isBefore)
      }
      return .addValue(label, ifNotExists: ifNotExists, neighbour)
    case (.rename, .value):
      advance()
      advance()
      let old = try parseString()
      try expect(.to)
      return .renameValue(old, to: try parseString())
    case (.add, .attribute), (.drop, .attribute), (.alter, .attribute):
      return .attributes(try list { (parser) throws(SQLError) in try parser.parseAttributeAction() })
    case (.rename, .attribute):
      advance()
      advance()
      let old = try parseName()
      try expect(.to)
      let new = try parseName()
      // What is made of the type follows its fields' names by itself.
      _ = parseDropBehavior()
      return .attributes([.rename(old, to: new)])
    case (.set, _) where peek().kind == .leftParen: throw unsupported("ALTER TYPE of a base type", at: position)
    default: throw unexpected()
    }
  }

  private mutating func parseAttributeAction() throws(SQLError) -> Syntax.AttributeAction {
    let verb = token.keyword
    guard verb == .add || verb == .drop || verb == .alter else { throw unexpected() }
    advance()
    try expect(.attribute)
    switch verb {
    case .drop:
      let ifExists = try takeIfExists()
      let name = try parseName()
      return .drop(name, ifExists: ifExists, parseDropBehavior())
    case .alter:
      let name = try parseName()
      if take(.set) { try expect(.data) }
      try expect(.type)
      var attribute = Syntax.Attribute(name: name, type: try parseTypeName())
      if take(.collate) { attribute.collation = try parseAnyName() }
      _ = parseDropBehavior()
      return .retype(attribute)
    default:
      let attribute = try parseAttribute()
      _ = parseDropBehavior()
      return .add(attribute)
    }
  }

  private mutating func parseDomainAction() throws(SQLError) -> Syntax.AlterType.Action {
    switch token.keyword {
    case .set:
      advance()
      if take(.default) { return .setDefault(try parseExpression()) }
      try expect(.not)
      try expect(.null)
      return .setNotNull(true)
    case .drop:
      advance()
      if take(.default) { return .setDefault(nil) }
      if take(.not) {
        try expect(.null)
        return .setNotNull(false)
      }
      try expect(.constraint)
      let ifExists = try takeIfExists()
      let name = try parseName()
      return .dropConstraint(name, ifExists: ifExists, parseDropBehavior())
    case .add:
      advance()
      guard let constraint = try parseColumnConstraint() else { throw unexpected() }
      let attributes = try parseConstraintAttributes(allowsNotValid: true)
      return .addConstraint(constraint, notValid: attributes.notValid)
    case .rename:
      advance()
      try expect(.constraint)
      let name = try parseName()
      try expect(.to)
      return .renameConstraint(name, to: try parseName())
    case .validate:
      advance()
      try expect(.constraint)
      return .validateConstraint(try parseName())
    default: throw unexpected()
    }
  }
}
