internal import Syntax
internal import Values

// What the catalog keeps as text follows what it names.

extension DefinitionRunner {
  /// Puts what `renamed` makes of them in the place of the objects' stored expressions, but for those of one type.
  func rewriteExpressions(
    of objects: CatalogSelection, besides type: ObjectID? = nil, _ renamed: (StoredExpression) -> StoredExpression
  ) throws(SQLError) {
    var records: [CatalogRecord] = []
    for table in objects.tables {
      let old = table.record
      var record = old
      for place in record.columns.indices {
        record.columns[place].defaultValue = record.columns[place].defaultValue.map(renamed)
        record.columns[place].generated = record.columns[place].generated.map(renamed)
      }
      for place in record.checks.indices { record.checks[place].expression = renamed(record.checks[place].expression) }
      if record != old { records.append(.table(record)) }
      for index in table.indexes {
        var copy = index
        for place in copy.keys.indices { copy.keys[place].expression = copy.keys[place].expression.map(renamed) }
        copy.predicate = copy.predicate.map(renamed)
        if copy != index { records.append(.index(copy)) }
      }
    }
    for trigger in objects.triggers {
      var copy = trigger
      copy.condition = copy.condition.map(renamed)
      if copy != trigger { records.append(.trigger(copy)) }
    }
    for security in objects.rowSecurity {
      let copy = security.mapped(renamed)
      if copy != security { records.append(.rowSecurity(copy)) }
    }
    for routine in objects.routines {
      var copy = routine
      for place in copy.parameters.indices {
        copy.parameters[place].defaultValue = copy.parameters[place].defaultValue.map(renamed)
      }
      if copy != routine { records.append(.routine(copy)) }
    }
    for other in objects.types where other.id != type {
      guard var domain = other.domain else { continue }
      domain.defaultValue = domain.defaultValue.map(renamed)
      for place in domain.checks.indices { domain.checks[place].expression = renamed(domain.checks[place].expression) }
      var copy = other
      copy.definition = .domain(domain)
      if copy != other { records.append(.type(copy)) }
    }
    let changed = records
    try apply { changes in for record in changed { changes.put(record) } }
  }

  /// Gives a schema's new name to all expressions and queries that name it. Functions keep their bodies, as in PostgreSQL.
  func rewriteSchema(_ old: String, to new: String) throws(SQLError) {
    let change = QueryChange(renaming: old, to: new)
    let word = SQLWriter.quoted(old)
    try rewriteExpressions(of: catalog().everything) { expression in
      expression.text.contains(word) ? StoredExpression(expression.tree.changed(by: change)) : expression
    }
    let catalog = try catalog()
    func path(_ path: [String]) -> [String] { path.map { $0 == old ? new : $0 } }
    var records: [CatalogRecord] = []
    for view in catalog.views where view.text.contains(word) || view.searchPath.contains(old) {
      var copy = view
      copy.searchPath = path(view.searchPath)
      copy.query = view.query.changed(by: change)
      copy.text = copy.query.description
      records.append(.view(copy))
    }
    for table in catalog.allTables {
      guard var materialized = table.materialized else { continue }
      materialized.searchPath = path(materialized.searchPath)
      materialized.query = materialized.query.changed(by: change)
      materialized.text = materialized.query.description
      var record = table.record
      record.materialized = materialized
      if record != table.record { records.append(.table(record)) }
    }
    let changed = records
    try apply { changes in for record in changed { changes.put(record) } }
  }
}

extension QueryChange {
  /// Names of schema `old` become those of `new`.
  fileprivate init(renaming old: String, to new: String) {
    func renamed(_ name: Syntax.QualifiedName) -> Syntax.QualifiedName {
      guard name.schema == old else { return name }
      var copy = name
      copy.parts[name.parts.count - 2] = new
      return copy
    }
    self.init(
      name: renamed,
      expression: { node in
        var copy = node
        switch node.kind {
        case .column(var parts) where parts.count > 2 && parts[parts.count - 3] == old:
          parts[parts.count - 3] = new
          copy.kind = .column(parts)
        case .star(var parts) where parts.count > 1 && parts[parts.count - 2] == old:
          parts[parts.count - 2] = new
          copy.kind = .star(parts)
        case .function(var call):
          call.name = renamed(call.name)
          copy.kind = .function(call)
        default: break
        }
        return copy.renamingRelations(renamed)
      })
  }
}
