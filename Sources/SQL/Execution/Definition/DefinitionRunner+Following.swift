internal import Syntax
internal import Values

// Views keep their queries as text. Where something that they name gets another name or schema, the text is written anew:
//
//   a column     gets its new name wherever the view names it. What a list shows keeps its own: `SELECT new AS old`
//   a relation   gets its new name, and in FROM the old one as its alias: `FROM new AS old`
//   a type       gets its new name
//
// 1. Only names that the binder has found to mean the object are changed, by their places in the text.
// 2. A column by which a view joins (USING) has one name on both sides: it cannot be renamed.

extension DefinitionRunner {
  /// The views that read a column, as they are once it is called `new`.
  func views(
    following column: Meanings.Column, called old: String, to new: String
  ) throws(SQLError) -> [CatalogRecord] {
    try views(naming: column.relation) { (view, meanings) throws(SQLError) in
      guard !meanings.joined.contains(column) else {
        throw SQLError(
          .featureNotSupported, "cannot rename a column by which a view joins",
          detail: "view \(view.name) says USING (\(SQLWriter.quoted(old)))",
          hint: "Drop the view, rename, and create the view again.")
      }
      var change = QueryChange(expression: { node in
        guard case .column(let parts) = node.kind, meanings.columns[node.position] == column else { return node }
        let qualifier = parts.count > 1 ? Array(parts.dropLast()) : meanings.aliases[node.position].map { [$0] } ?? []
        var copy = node
        copy.kind = .column(qualifier + [new])
        return copy
      })
      change.target = { written, changed in
        let name = outputName(written.expression)
        var copy = changed
        if written.alias == nil, outputName(changed.expression) != name { copy.alias = name }
        return [copy]
      }
      return change
    }
  }

  /// The views that name the columns of a table one by one, `t AS x (a, b)`, as they are without one that they do not read.
  func views(
    without column: ColumnDescriptor, of table: TableDescriptor
  ) throws(SQLError) -> [CatalogRecord] {
    guard let place = table.live.firstIndex(where: { $0.number == column.number }) else { return [] }
    return try views(naming: table.id) { (_, meanings) throws(SQLError) in
      var change = QueryChange()
      change.reference = { written, changed in
        guard meanings.objects[written.relation.name.position] == table.id, var alias = changed.alias,
          alias.columns.count > place
        else { return changed }
        alias.columns.remove(at: place)
        var copy = changed
        copy.alias = alias
        return copy
      }
      return change
    }
  }

  /// Gives all views that name a relation or a type its new name, which `rename` makes of the old one.
  func rewriteViews(
    naming object: ObjectID, called old: String, _ rename: @escaping (inout Syntax.QualifiedName) -> Void
  ) throws(SQLError) {
    let catalog = try catalog()
    func renamed(_ name: Syntax.QualifiedName) -> Syntax.QualifiedName {
      var copy = name
      rename(&copy)
      return copy
    }
    let maker = catalog.maker(of: object)
    let records = try views(naming: object) { (view, meanings) throws(SQLError) in
      var change = QueryChange(
        name: { meanings.objects[$0.position] == object ? renamed($0) : $0 },
        expression: { node in
          // `schema.table.column`: an alias has no schema.
          if case .column(let parts) = node.kind, parts.count > 2, meanings.columns[node.position]?.relation == object {
            var copy = node
            copy.kind = .column(Array(parts.suffix(2)))
            return copy
          }
          return node.renamingCalls(of: maker, rename).renamingRelations { name in
            let found = try? catalog.relation(name, searchPath: view.searchPath)
            return found?.id == object ? renamed(name) : name
          }
        })
      change.reference = { written, changed in
        var copy = changed
        if copy.alias == nil, changed.relation.name.name != written.relation.name.name {
          copy.alias = Syntax.Alias(name: old)
        }
        return copy
      }
      return change
    }
    try apply { changes in for record in records { changes.put(record) } }
  }

  /// What `change` makes of the queries of the views that name something.
  private func views(
    naming object: ObjectID, _ change: (ViewDescriptor, Meanings) throws(SQLError) -> QueryChange
  ) throws(SQLError) -> [CatalogRecord] {
    let catalog = try catalog()
    var records: [CatalogRecord] = []
    // The function that makes ranges of a type has its name, and is no dependency.
    let maker = catalog.maker(of: object)
    for view in (maker == nil ? catalog.naming(object) : catalog.everything).queries
    where view.dependencies.contains(object) || maker.map({ view.text.contains($0) }) ?? false {
      // By places in the very text that is kept.
      let query = try ViewDescriptor.parse(view.text)
      let binder = try session.makeBinder(checksRights: false)
      binder.readStored(view.searchPath)
      binder.meanings = Meanings()
      _ = try binder.bind(query, parent: nil)
      let changed = query.changed(by: try change(view, binder.meanings ?? Meanings()))
      guard changed != query else { continue }
      switch catalog.records[view.id] {
      case .view(var copy):
        (copy.query, copy.text) = (changed, changed.description)
        records.append(.view(copy))
      case .table(var copy):
        copy.materialized?.query = changed
        copy.materialized?.text = changed.description
        records.append(.table(copy))
      default: break
      }
    }
    return records
  }
}

extension Syntax.Expression {
  /// The expression with new names in the constants that name relations: `'t'::regclass`, `nextval('s')`.
  func renamingRelations(_ change: (Syntax.QualifiedName) -> Syntax.QualifiedName) -> Syntax.Expression {
    func changed(_ constant: Syntax.Expression) -> Syntax.Expression {
      guard case .string(let text) = constant.kind, let name = try? SQLParser.parseQualifiedName(text) else {
        return constant
      }
      let new = change(name)
      guard new.parts != name.parts else { return constant }
      var copy = constant
      copy.kind = .string(new.parts.map { SQLWriter.quoted($0) }.joined(separator: "."))
      return copy
    }
    var copy = self
    switch kind {
    case .cast(let inner, let type, let form) where type.name.name == "regclass":
      copy.kind = .cast(changed(inner), type, form)
    case .function(var call) where ["nextval", "currval", "setval"].contains(call.name.name):
      guard let first = call.arguments.first else { break }
      call.arguments[0].value = changed(first.value)
      copy.kind = .function(call)
    default: break
    }
    return copy
  }
}
