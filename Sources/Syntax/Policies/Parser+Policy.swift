/// CREATE POLICY and its kin, and EXCLUDE.
extension SQLParser {
  mutating func parseCreatePolicy(_ position: Int) throws(SQLError) -> Statement {
    try expect(.policy)
    let name = try parseName()
    try expect(.on)
    var policy = Syntax.CreatePolicy(name: name, table: try parseQualifiedName(), position: position)
    if take(.as) {
      let place = here
      let word = try parseName().text
      guard word == "permissive" || word == "restrictive" else {
        throw SQLError(.syntaxError, "unrecognized row security option \"\(word)\"", position: place)
      }
      policy.isPermissive = word == "permissive"
    }
    if take(.for) {
      switch token.keyword {
      case .all: policy.command = .all
      case .select: policy.command = .select
      case .insert: policy.command = .insert
      case .update: policy.command = .update
      case .delete: policy.command = .delete
      default: throw unexpected()
      }
      advance()
    }
    if take(.to) { policy.roles = try parseRoleList() }
    policy.condition = try parsePolicyCondition()
    policy.check = try parsePolicyCheck()
    return .createPolicy(policy)
  }

  private mutating func parsePolicyCondition() throws(SQLError) -> Expression? {
    guard take(.using) else { return nil }
    return try parseInParentheses()
  }

  private mutating func parsePolicyCheck() throws(SQLError) -> Expression? {
    guard take(.with) else { return nil }
    try expect(.check)
    return try parseInParentheses()
  }

  private mutating func parseInParentheses() throws(SQLError) -> Expression {
    try expect(.leftParen)
    let expression = try parseExpression()
    try expect(.rightParen)
    return expression
  }

  mutating func parseAlterPolicy(_ position: Int) throws(SQLError) -> Statement {
    try expect(.policy)
    let name = try parseName()
    try expect(.on)
    var policy = Syntax.AlterPolicy(name: name, table: try parseQualifiedName(), position: position)
    if take(.rename) {
      try expect(.to)
      policy.newName = try parseName()
      return .alterPolicy(policy)
    }
    if take(.to) { policy.roles = try parseRoleList() }
    policy.condition = try parsePolicyCondition()
    policy.check = try parsePolicyCheck()
    return .alterPolicy(policy)
  }

  mutating func parseDropPolicy(_ position: Int) throws(SQLError) -> Statement {
    try expect(.policy)
    let ifExists = try takeIfExists()
    let name = try parseName()
    try expect(.on)
    return .dropPolicy(
      Syntax.DropPolicy(
        name: name, table: try parseQualifiedName(), ifExists: ifExists, behavior: parseDropBehavior(),
        position: position))
  }

  /// `ENABLE ROW LEVEL SECURITY` and its kin of ALTER TABLE; nil if something else is switched.
  mutating func parseRowSecuritySwitch() throws(SQLError) -> Syntax.RowSecuritySwitch? {
    let change: Syntax.RowSecuritySwitch
    switch token.keyword {
    case .enable where peek().keyword == .row: change = .enable
    case .disable where peek().keyword == .row: change = .disable
    case .force where peek().keyword == .row: change = .force
    case .no where peek().keyword == .force:
      advance()
      change = .noForce
    default: return nil
    }
    advance()
    try expect(.row)
    try expect(.level)
    try expect(.security)
    return change
  }

  /// From EXCLUDE on.
  mutating func parseExclusion() throws(SQLError) -> Syntax.Exclusion {
    try expect(.exclude)
    let method = take(.using) ? try parseName() : nil
    var exclusion = Syntax.Exclusion(
      method: method,
      elements: try parenthesized { (parser) throws(SQLError) in
        let key = try parser.parseIndexElement()
        try parser.expect(.with)
        let operation = parser.at(.operator) ? try parser.parseQualifiedOperator() : try parser.parseAnyOperator()
        return Syntax.Exclusion.Element(key: key, operation: operation)
      })
    if at(.include) { throw unsupported("INCLUDE") }
    exclusion.options = try parseIndexParameters()
    if take(.where) { exclusion.condition = try parseInParentheses() }
    return exclusion
  }
}
