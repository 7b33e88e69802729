internal import Syntax
internal import Values

// Rows keep the value of an enum as its rank, the catalog's texts as its label: alone, or within the constant of an array or a
// row. When a label is renamed, such constants are read by the old labels and written by the new ones.

extension DefinitionRunner {
  /// A stored expression where it stands.
  private struct Placed: Hashable {
    var text: String
    var site: ExpressionSite
  }
  /// Constants of the user's types, by their places in a text.
  private typealias Constants = [Int: (value: Datum, type: TypeID, spelling: String)]

  /// Puts an enum into the catalog, of which one label was called `old`.
  func put(_ type: TypeDescriptor, renamingLabel old: String) throws(SQLError) {
    // Quotes and backslashes are escaped in a constant.
    let word = String(old.prefix { $0.isLetter || $0.isNumber || $0 == "_" })
    var expressions: [Placed: Constants] = [:]
    try forEachExpression(of: catalog().everything) { (stored, site) throws(SQLError) in
      guard word.isEmpty || stored.text.contains(word) else { return }
      let tree = try SQLParser.parseExpression(stored.text)
      expressions[Placed(text: stored.text, site: site)] = try constants {
        _ = tree.changed(by: $0)
      } bind: {
        (binder) throws(SQLError) in
        try binder.bind(stored: tree, at: site)
      }
    }
    var views: [(id: ObjectID, query: Syntax.Query, constants: Constants)] = []
    for view in try catalog().everything.queries where word.isEmpty || view.text.contains(word) {
      let query = try ViewDescriptor.parse(view.text)
      let found = try constants {
        _ = query.changed(by: $0)
      } bind: { (binder) throws(SQLError) in
        (binder.searchPath, binder.isStored) = (view.searchPath, true)
        _ = try binder.bind(query, parent: nil)
      }
      views.append((view.id, query, found))
    }
    try put(.type(type))
    try rewriteExpressions(of: catalog().everything) { (stored, site) throws(SQLError) in
      guard let change = try respelling(expressions[Placed(text: stored.text, site: site)] ?? [:]) else {
        return stored
      }
      return StoredExpression(try SQLParser.parseExpression(stored.text).changed(by: change))
    }
    let catalog = try catalog()
    for view in views {
      guard let change = try respelling(view.constants) else { continue }
      if let record = catalog.record(ofView: view.id, with: view.query.changed(by: change)) { try put([record]) }
    }
  }

  private func constants(walk: (QueryChange) -> Void, bind: (Binder) throws(SQLError) -> Void) throws(SQLError)
    -> Constants
  {
    let binder = try session.makeBinder(checksRights: false)
    binder.meanings = Meanings()
    var types: [Int: TypeID] = [:]
    binder.resolver.onLiteral = { [unowned binder] position, type in
      // Not those of other texts that this one uses.
      if binder.meanings != nil, type.id.needsCatalog { types[position] = type.id }
    }
    // A text that means nothing now may get its label back by this very statement.
    try? bind(binder)
    var texts: [Int: String] = [:]
    walk(
      QueryChange(expression: { node in
        if case .string(let text) = node.kind { texts[node.position] = text }
        return node
      }))
    var found: Constants = [:]
    let arena = Arena()
    for (position, type) in types {
      guard let text = texts[position],
        let value = try? TypeCodec.parse(arena.copy(text), SQLType(type), arena, session.textFormat)
      else { continue }
      found[position] = (Datum(value), type, try TypeCodec.string(value, type))
    }
    return withExtendedLifetime(arena) { found }
  }

  /// Nil if all are spelt as they were.
  private func respelling(_ constants: Constants) throws(SQLError) -> QueryChange? {
    guard !constants.isEmpty else { return nil }
    let arena = Arena()
    defer { withExtendedLifetime(arena) {} }
    var texts: [Int: String] = [:]
    for (position, constant) in constants {
      let text = try TypeCodec.string(constant.value.value(in: arena), constant.type)
      if text != constant.spelling { texts[position] = text }
    }
    guard !texts.isEmpty else { return nil }
    return QueryChange(expression: { node in
      guard case .string = node.kind, let text = texts[node.position] else { return node }
      return Syntax.Expression(.string(text), node.position)
    })
  }
}
