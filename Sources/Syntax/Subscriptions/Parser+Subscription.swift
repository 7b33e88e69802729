/// CREATE SUBSCRIPTION and its kin.
extension SQLParser {
  mutating func parseCreateSubscription(_ position: Int) throws(SQLError) -> Statement {
    try expect(.subscription)
    let name = try parseName()
    try expect(.connection)
    let connection = try parseString()
    try expect(.publication)
    let publications = try parsePublicationNames()
    return .subscription(
      Syntax.SubscriptionChange(
        name: name,
        action: .create(connection: connection, publications: publications, try parseOptionalDefinition()),
        position: position))
  }

  mutating func parseAlterSubscription(_ position: Int) throws(SQLError) -> Statement {
    try expect(.subscription)
    let name = try parseName()
    let action = try parseSubscriptionAlteration()
    return .subscription(Syntax.SubscriptionChange(name: name, action: action, position: position))
  }

  mutating func parseDropSubscription(_ position: Int) throws(SQLError) -> Statement {
    try expect(.subscription)
    let ifExists = try takeIfExists()
    let name = try parseName()
    return .subscription(
      Syntax.SubscriptionChange(
        name: name, action: .drop(ifExists: ifExists, parseDropBehavior()), position: position))
  }

  private mutating func parseSubscriptionAlteration() throws(SQLError) -> Syntax.SubscriptionChange.Action {
    let word = token.keyword
    switch word {
    case .connection:
      advance()
      return .setConnection(try parseString())
    case .set where peek().kind == .leftParen:
      advance()
      return .setOptions(try parseDefinition())
    case .set, .add, .drop:
      advance()
      try expect(.publication)
      let names = try parsePublicationNames()
      let options = try parseOptionalDefinition()
      return word == .set
        ? .setPublications(names, options)
        : word == .add ? .addPublications(names, options) : .removePublications(names, options)
    case .refresh:
      advance()
      try expect(.publication)
      return .refresh(try parseOptionalDefinition())
    case .enable, .disable:
      advance()
      return .enable(word == .enable)
    case .skip:
      advance()
      return .skip(try parseDefinition())
    case .rename:
      advance()
      try expect(.to)
      return .rename(try parseName())
    case .owner:
      advance()
      try expect(.to)
      return .owner(try parseRoleName())
    default: throw unexpected()
    }
  }

  private mutating func parsePublicationNames() throws(SQLError) -> [Name] {
    try list { (parser) throws(SQLError) in try parser.parseName() }
  }

  private mutating func parseOptionalDefinition() throws(SQLError) -> [Option] {
    take(.with) ? try parseDefinition() : []
  }
}
