internal import Syntax
internal import Values

// What the catalog keeps as text follows what it names.

extension DefinitionRunner {
  /// Puts what `renamed` makes of them in the place of the objects' stored expressions, but for those of one type.
  func rewriteExpressions(
    of objects: CatalogSelection, besides type: ObjectID? = nil,
    _ renamed: (StoredExpression, ExpressionSite) throws(SQLError) -> StoredExpression
  ) throws(SQLError) {
    try put(try records(of: objects, changedBy: renamed).filter { $0.id != type })
  }

  func put(_ records: [CatalogRecord]) throws(SQLError) {
    try apply { changes in for record in records { changes.put(record) } }
  }

  func forEachExpression(
    of objects: CatalogSelection, _ body: (StoredExpression, ExpressionSite) throws(SQLError) -> Void
  ) throws(SQLError) {
    _ = try records(of: objects) { (expression, site) throws(SQLError) in
      try body(expression, site)
      return expression
    }
  }

  /// The records in which `change` makes another of an expression.
  func records(
    of objects: CatalogSelection,
    changedBy change: (StoredExpression, ExpressionSite) throws(SQLError) -> StoredExpression
  ) throws(SQLError) -> [CatalogRecord] {
    var records: [CatalogRecord] = []
    var isChanged = false
    func visit(_ expression: inout StoredExpression, _ site: ExpressionSite) throws(SQLError) {
      let changed = try change(expression, site)
      if changed.tree != expression.tree { (expression, isChanged) = (changed, true) }
    }
    func visit(_ expression: inout StoredExpression?, _ site: ExpressionSite) throws(SQLError) {
      guard var some = expression else { return }
      try visit(&some, site)
      expression = some
    }
    func keep(_ record: CatalogRecord) {
      if isChanged { records.append(record) }
      isChanged = false
    }
    for table in objects.tables {
      var record = table.record
      for column in table.live where column.defaultValue != nil || column.generated != nil {
        try visit(&record.columns[column.place].defaultValue, .value(column.type))
        try visit(&record.columns[column.place].generated, .generated(column.type, table: table.id))
      }
      for place in record.checks.indices { try visit(&record.checks[place].expression, .condition(table: table.id)) }
      var parts = record.partitionKey?.parts ?? []
      for place in parts.indices { try visit(&parts[place].expression, .key(table: table.id)) }
      record.partitionKey?.parts = parts
      keep(.table(record))
      for var index in table.indexes {
        for place in index.keys.indices { try visit(&index.keys[place].expression, .key(table: table.id)) }
        try visit(&index.predicate, .key(table: table.id))
        keep(.index(index))
      }
    }
    for var trigger in objects.triggers {
      try visit(&trigger.condition, .trigger(table: trigger.table))
      keep(.trigger(trigger))
    }
    for var security in objects.rowSecurity {
      for place in security.policies.indices {
        try visit(&security.policies[place].condition, .policy(table: security.table))
        try visit(&security.policies[place].check, .policy(table: security.table))
      }
      keep(.rowSecurity(security))
    }
    for var publication in objects.publications {
      for (place, member) in publication.members.enumerated() where try catalog().tables[member.table] != nil {
        try visit(&publication.members[place].condition, .condition(table: member.table))
      }
      keep(.publication(publication))
    }
    for var routine in objects.routines {
      for (place, parameter) in routine.parameters.enumerated() {
        try visit(&routine.parameters[place].defaultValue, .value(parameter.type))
      }
      keep(.routine(routine))
    }
    for var type in objects.types {
      guard var domain = type.domain else { continue }
      try visit(&domain.defaultValue, .value(domain.base))
      for place in domain.checks.indices {
        try visit(&domain.checks[place].expression, .domainCheck(base: domain.base))
      }
      type.definition = .domain(domain)
      keep(.type(type))
    }
    return records
  }

  /// Gives a schema's new name to all expressions and queries that name it. Functions keep their bodies, as in PostgreSQL.
  func rewriteSchema(_ old: String, to new: String) throws(SQLError) {
    let change = QueryChange(renaming: old, to: new)
    let word = SQLWriter.quoted(old)
    try rewriteExpressions(of: catalog().everything) { expression, _ in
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
    try put(records)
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
    func moved(_ sign: Syntax.OperatorName) -> Syntax.OperatorName {
      var copy = sign
      if sign.schema.last == old { copy.schema = [new] }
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
        case .unary(let sign, let operand): copy.kind = .unary(moved(sign), operand)
        case .binary(let sign, let left, let right): copy.kind = .binary(moved(sign), left, right)
        case .quantified(var test):
          if case .op(let sign) = test.comparison { test.comparison = .op(moved(sign)) }
          copy.kind = .quantified(test)
        default: break
        }
        return copy.renamingRelations(renamed)
      })
  }
}
