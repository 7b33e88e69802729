/// Materialized views.
extension SQLParser {
  mutating func parseCreateMaterializedView(_ position: Int) throws(SQLError) -> Statement {
    try expect(.materialized)
    try expect(.view)
    let ifNotExists = try takeIfNotExists()
    let name = try parseQualifiedName()
    let columns = try parseOptionalNameList()
    if take(.using) {
      let method = try parseName()
      if method.text != "heap" { throw unsupported("the access method \(method.text)", at: method.position) }
    }
    let options = take(.with) ? try parseDefinition() : []
    try skipTablespace()
    try expect(.as)
    let query = try parseQuery()
    var view = Syntax.CreateTableAs(
      name: name, columns: columns, ifNotExists: ifNotExists, options: options, source: .query(query),
      withData: try parseWithData(), position: position)
    view.isMaterializedView = true
    return .createTableAs(view)
  }

  mutating func parseRefresh() throws(SQLError) -> Statement {
    let position = here
    try expect(.refresh)
    try expect(.materialized)
    try expect(.view)
    let concurrently = take(.concurrently)
    let name = try parseQualifiedName()
    return .refreshView(
      Syntax.RefreshView(
        name: name, concurrently: concurrently, withData: try parseWithData(), position: position))
  }
}
