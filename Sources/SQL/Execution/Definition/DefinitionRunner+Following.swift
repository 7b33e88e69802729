internal import Syntax
internal import Values

// Views and policies, the readers, keep their queries as text. Where something that they name gets another name or schema,
// the text is written anew:
//
//   a column     gets its new name wherever the view names it. What a list shows keeps its own: `SELECT new AS old`
//   a relation   gets its new name, and in FROM the old one as its alias: `FROM new AS old`
//   a type       gets its new name
//
// 1. Only names that the binder has found to mean the object are changed, by their places in the text.
// 2. A column by which a view joins (USING) has one name on both sides: it cannot be renamed.
// 3. Where a name would come to mean something else all the same, the change is refused (DefinitionRunner+Readings.swift).

extension DefinitionRunner {
  /// The readers of a column, as they are once it is called `new`.
  func readers(
    following column: Meanings.Column, called old: String, to new: String
  ) throws(SQLError) -> [CatalogRecord] {
    try readers(naming: column.relation) { (reader, meanings) throws(SQLError) in
      guard !meanings.joined.contains(column) else {
        throw SQLError(
          .featureNotSupported, "cannot rename a column by which a \(reader.kind) joins",
          detail: "\(reader.name) says USING (\(SQLWriter.quoted(old)))",
          hint: "Drop the \(reader.kind), rename, and create the \(reader.kind) again.")
      }
      return QueryChange(keepingOutputs: { node in
        guard case .column(let parts) = node.kind, meanings.columns[node.position] == column else {
          return node
        }
        let qualifier = parts.count > 1 ? Array(parts.dropLast()) : meanings.aliases[node.position].map { [$0] } ?? []
        var copy = node
        copy.kind = .column(qualifier + [new])
        return copy
      })
    }
  }

  /// Before a relation gets columns of these names: what its readers mean by the plain names gets another spelling.
  func makeWay(for names: [String], in relation: ObjectID) throws(SQLError) {
    let records = try readers(naming: relation) { (_, meanings) throws(SQLError) in
      QueryChange(keepingOutputs: { node in
        guard case .column(let parts) = node.kind, parts.count == 1, names.contains(parts[0]) else {
          return meanings.plainColumn(node)
        }
        if let number = meanings.outputs[node.position] { return Syntax.Expression(.number("\(number)")) }
        // A bare `t.*` in a list would be its columns.
        return meanings.rows.contains(node.position)
          ? Syntax.Expression(.coalesce([Syntax.Expression(.star(parts))])) : node
      })
    }
    try put(records)
  }

  /// The readers that name the columns of a table one by one, `t AS x (a, b)`, as they are without one that they do not read.
  func readers(
    without column: ColumnDescriptor, of table: TableDescriptor
  ) throws(SQLError) -> [CatalogRecord] {
    guard let place = table.live.firstIndex(where: { $0.number == column.number }) else { return [] }
    return try readers(naming: table.id) { (_, meanings) throws(SQLError) in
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

  /// Gives all readers that name a relation or a type its new name, which `rename` makes of the old one.
  func rewriteReaders(
    naming object: ObjectID, called old: String, _ rename: @escaping (inout Syntax.QualifiedName) -> Void
  ) throws(SQLError) {
    let catalog = try catalog()
    func renamed(_ name: Syntax.QualifiedName) -> Syntax.QualifiedName {
      var copy = name
      rename(&copy)
      return copy
    }
    let maker = catalog.maker(of: object)
    let records = try readers(naming: object) { (reader, meanings) throws(SQLError) in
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
            let found = try? catalog.relation(name, searchPath: reader.searchPath)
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
    try put(records)
  }

  /// Gives a table's new name to its own expressions, where they call their row by it. The catalog has that name already.
  func rewriteOwnRows(of table: TableDescriptor, as new: String) throws(SQLError) {
    try rewriteExpressions(of: catalog().around([table.id])) { (stored, site) throws(SQLError) in
      guard site.table == table.id, site != .trigger(table: table.id) else { return stored }
      guard case .policy = site else {
        return StoredExpression(
          stored.tree.mapped { node in
            if case .column(let parts) = node.kind, let name = parts.last,
              table.column(named: name) != nil || name == "tableoid"
            {
              return Syntax.Expression(.column([name]), node.position)
            }
            return node.callingItsRow(new)
          })
      }
      guard let (tree, binder) = try read(stored, at: site, over: table), let places = binder.meanings?.ownRow else {
        return stored
      }
      let changed = StoredExpression(
        tree.changed(by: QueryChange(keepingOutputs: { places.contains($0.position) ? $0.callingItsRow(new) : $0 })))
      if try read(changed, at: site)?.binder.meanings?.ownRow.count == places.count { return changed }
      // A subquery has the new name for something else. Whether plain names will do, `keepingReaders` finds.
      return StoredExpression(
        tree.changed(
          by: QueryChange(expression: { node in
            guard places.contains(node.position), case .column(let parts) = node.kind else { return node }
            return Syntax.Expression(.column(Array(parts.suffix(1))))
          })))
    }
  }

  /// A policy's tree with the places of its text, and who has noted their meanings; nil if it means nothing.
  func read(
    _ stored: StoredExpression, at site: ExpressionSite, over shape: TableDescriptor? = nil
  ) throws(SQLError) -> (tree: Syntax.Expression, binder: Binder)? {
    let tree = try SQLParser.parseExpression(stored.text)
    let binder = try session.makeBinder(checksRights: false)
    (binder.meanings, binder.columnsUsed) = (Meanings(), [:])
    return (try? binder.bind(stored: tree, at: site, over: shape)) == nil ? nil : (tree, binder)
  }

  /// The same for a view.
  func read(_ view: ViewDescriptor) throws(SQLError) -> (query: Syntax.Query, binder: Binder) {
    let query = try ViewDescriptor.parse(view.text)
    let binder = try session.makeBinder(checksRights: false)
    binder.readStored(view.searchPath)
    binder.meanings = Meanings()
    _ = try binder.bind(query, parent: nil)
    return (query, binder)
  }

  private typealias Reader = (kind: String, name: String, searchPath: [String])

  /// What `change` makes of the readers that name something.
  private func readers(
    naming object: ObjectID,
    _ change: (Reader, Meanings) throws(SQLError) -> QueryChange
  ) throws(SQLError) -> [CatalogRecord] {
    let catalog = try catalog()
    // A type is no dependency of a policy.
    let near = catalog.type(object).map(catalog.naming) ?? catalog.naming(object)
    var records =
      try near.rowSecurity.isEmpty
      ? []
      : records(of: near) { (stored, site) throws(SQLError) in
        guard case .policy(let id) = site, let (tree, binder) = try read(stored, at: site) else { return stored }
        // Those of earlier builds have plain names.
        let whole = binder.writtenOut(tree)
        let reader = ("policy", "a policy on table \(try table(id).name)", catalog.storedPath)
        guard let (again, noted) = try read(StoredExpression(whole), at: site) else { return stored }
        return StoredExpression(noted.writtenOut(again).changed(by: try change(reader, noted.meanings ?? Meanings())))
      }
    // Nor of a view, where only the cast of a constant names it, or the function that makes ranges.
    let word = catalog.type(object).map { String($0.name.prefix { $0 != "\"" }) }
    for view in (word == nil ? near : catalog.everything).queries
    where view.dependencies.contains(object) || word.map({ $0.isEmpty || view.text.contains($0) }) ?? false {
      guard let (query, binder) = try? read(view) else { continue }
      let changed = query.changed(
        by: try change(("view", "view \(view.name)", view.searchPath), binder.meanings ?? Meanings()))
      if changed != query, let record = catalog.record(ofView: view.id, with: changed) { records.append(record) }
    }
    return records
  }
}

extension CatalogSnapshot {
  /// A view or a materialized one with another query.
  func record(ofView id: ObjectID, with query: Syntax.Query) -> CatalogRecord? {
    switch records[id] {
    case .view(var copy):
      (copy.query, copy.text) = (query, query.description)
      return .view(copy)
    case .table(var copy):
      copy.materialized?.query = query
      copy.materialized?.text = query.description
      return .table(copy)
    default: return nil
    }
  }
}

extension QueryChange {
  /// Changes expressions; what a list shows keeps its name.
  fileprivate init(keepingOutputs expression: @escaping (Syntax.Expression) -> Syntax.Expression) {
    self.init(expression: expression)
    target = Meanings.keepingName
  }
}

extension Syntax.Expression {
  /// `t`, `t.a` or `t.*` with another name for `t`, and without a schema.
  fileprivate func callingItsRow(_ name: String) -> Syntax.Expression {
    switch kind {
    case .column(let parts): Syntax.Expression(.column([name] + parts.dropFirst().suffix(1)), position)
    case .star: Syntax.Expression(.star([name]), position)
    default: self
    }
  }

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
