/// MERGE.
extension SQLParser {
  mutating func parseMerge(with: Syntax.With?) throws(SQLError) -> Syntax.Merge {
    let position = here
    try expect(.merge)
    try expect(.into)
    let table = try parseRelationName()
    var alias: Syntax.Name?
    if take(.as) {
      alias = try parseName()
    } else if isColumnName(token), !at(.using) {
      alias = try parseName()
    }
    try expect(.using)
    let source = try parseTableReference()
    try expect(.on)
    let condition = try parseExpression()
    var clauses: [Syntax.Merge.Clause] = []
    repeat { clauses.append(try parseMergeClause()) } while at(.when)
    return Syntax.Merge(
      with: with, table: table, alias: alias, source: source, condition: condition, clauses: clauses,
      position: position)
  }

  private mutating func parseMergeClause() throws(SQLError) -> Syntax.Merge.Clause {
    let position = here
    try expect(.when)
    let isMatched = !take(.not)
    try expect(.matched)
    let condition = take(.and) ? try parseExpression() : nil
    try expect(.then)
    return Syntax.Merge.Clause(
      isMatched: isMatched, condition: condition, action: try parseMergeAction(isMatched), position: position)
  }

  private mutating func parseMergeAction(_ isMatched: Bool) throws(SQLError) -> Syntax.Merge.Action {
    if take(.do) {
      try expect(.nothing)
      return .nothing
    }
    if isMatched {
      if take(.delete) { return .delete }
      try expect(.update)
      try expect(.set)
      return .update(try parseAssignments())
    }
    try expect(.insert)
    if take(.default) {
      try expect(.values)
      return .insert([], nil, values: nil)
    }
    let columns =
      at(.leftParen)
      ? try parenthesized { (parser) throws(SQLError) in try parser.parseColumnTarget() } : []
    var overriding: Syntax.Insert.Overriding?
    if take(.overriding) {
      overriding = at(.system) ? .system : .user
      if !take(.system) { try expect(.user) }
      try expect(.value)
    }
    try expect(.values)
    return .insert(columns, overriding, values: try parseExpressionList())
  }
}
