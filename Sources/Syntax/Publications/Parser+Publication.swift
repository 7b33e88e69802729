/// CREATE PUBLICATION and its kin.
extension SQLParser {
  mutating func parseCreatePublication(_ position: Int) throws(SQLError) -> Statement {
    try expect(.publication)
    let name = try parseName()
    var isForAll = false
    var objects: [Syntax.PublicationObject] = []
    if take(.for) {
      if take(.all) {
        try expect(.tables)
        isForAll = true
      } else {
        objects = try parsePublicationObjects()
      }
    }
    let options = take(.with) ? try parseDefinition() : []
    return .publication(
      Syntax.PublicationChange(
        names: [name], action: .create(forAllTables: isForAll, objects, options), position: position))
  }

  mutating func parseAlterPublication(_ position: Int) throws(SQLError) -> Statement {
    try expect(.publication)
    let name = try parseName()
    let action: Syntax.PublicationChange.Action
    switch token.keyword {
    case .add:
      advance()
      action = .add(try parsePublicationObjects())
    case .drop:
      advance()
      action = .remove(try parsePublicationObjects())
    case .set:
      advance()
      action = at(.leftParen) ? .setOptions(try parseDefinition()) : .replace(try parsePublicationObjects())
    case .rename:
      advance()
      try expect(.to)
      action = .rename(try parseName())
    case .owner:
      advance()
      try expect(.to)
      action = .owner(try parseRoleName())
    default: throw unexpected()
    }
    return .publication(Syntax.PublicationChange(names: [name], action: action, position: position))
  }

  mutating func parseDropPublication(_ position: Int) throws(SQLError) -> Statement {
    try expect(.publication)
    let ifExists = try takeIfExists()
    let names = try list { (parser) throws(SQLError) in try parser.parseName() }
    return .publication(
      Syntax.PublicationChange(
        names: names, action: .drop(ifExists: ifExists, parseDropBehavior()), position: position))
  }

  /// `TABLE a, b, TABLES IN SCHEMA c, d`: what names no kind is of the kind before.
  private mutating func parsePublicationObjects() throws(SQLError) -> [Syntax.PublicationObject] {
    var isOfSchemas: Bool?
    return try list { (parser) throws(SQLError) in
      if parser.take(.table) {
        isOfSchemas = false
      } else if parser.at(.tables), parser.peek().keyword == .in {
        parser.advance()
        parser.advance()
        try parser.expect(.schema)
        isOfSchemas = true
      }
      guard let isOfSchemas else { throw parser.unexpected() }
      if isOfSchemas { return .schema(parser.take(.current_schema) ? nil : try parser.parseName()) }
      let table = try parser.parseRelationName()
      let columns = try parser.parseOptionalNameList()
      var condition: Expression?
      if parser.take(.where) {
        try parser.expect(.leftParen)
        condition = try parser.parseExpression()
        try parser.expect(.rightParen)
      }
      return .table(table, columns: columns, condition: condition)
    }
  }

  /// From REPLICA on.
  mutating func parseReplicaIdentity() throws(SQLError) -> Syntax.ReplicaIdentity {
    try expect(.replica)
    try expect(.identity)
    if take(.default) { return .primaryKey }
    if take(.full) { return .full }
    if take(.nothing) { return .nothing }
    try expect(.using)
    try expect(.index)
    return .index(try parseName())
  }
}
