internal import Syntax
internal import Values

// PostgreSQL binds a body with RETURN or BEGIN ATOMIC when it is made, so such functions are written without a path of their own.
// Here every body is text, in which a caller's temporary table would stand in for the one that was meant.

extension DefinitionRunner {
  /// Makes the names in the body mean for every caller what they mean now.
  func fixNames(in routine: inout RoutineDescriptor) throws(SQLError) {
    var text = Array(routine.body.unicodeScalars)
    let (names, hasOperators) = try read(routine)
    for (position, meant) in names.sorted(by: { $0.key > $1.key })
    // `t.f` is a call, too, and has no room for a schema.
    where text.dropFirst(position - 1).starts(with: meant.written.unicodeScalars) {
      text.insert(contentsOf: (SQLWriter.quoted(meant.schema) + ".").unicodeScalars, at: position - 1)
    }
    routine.body = String(String.UnicodeScalarView(text))
    // A caller's `lower(varchar)` or `=` would fit better than the built-in one, and run with the owner's rights. And not
    // every use of an operator has room for its schema.
    if routine.isSecurityDefiner || hasOperators, routine.settings["search_path"] == nil {
      let catalog = try catalog()
      let path = try session.usableSearchPath().filter {
        catalog.schema(named: $0)?.id ?? .temporarySchema != .temporarySchema
      }
      routine.settings["search_path"] = (path + ["pg_temp"]).map { SQLWriter.quoted($0) }.joined(separator: ", ")
    }
  }

  /// As far as the statements bind: what is wrong with them is told when the function is checked, or called.
  private func read(_ routine: RoutineDescriptor) throws(SQLError) -> (
    plainNames: [Int: (schema: String, written: String)], hasOperators: Bool
  ) {
    var hasOperators = false
    var names: [Int: (schema: String, written: String)] = [:]
    for parsed in try SQLParser.parse(routine.body) {
      let binder = try session.makeBinder(parameterTypes: routine.inputs.map(\.type), checksRights: false)
      binder.variables = VariableNames(ofArguments: routine)
      binder.meanings = Meanings()
      binder.resolver.onOperator = { _ in hasOperators = true }
      switch parsed.statement {
      case .query(let query): _ = try? binder.bind(query, parent: binder.variables?.scope)
      case .insert, .update, .delete, .merge: _ = try? binder.modification(parsed.statement, binder.variables?.scope)
      default: break
      }
      names.merge(binder.meanings?.plainNames ?? [:]) { first, _ in first }
    }
    return (names, hasOperators)
  }
}
