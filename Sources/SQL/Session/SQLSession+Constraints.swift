internal import Syntax
internal import Values

/// SET CONSTRAINTS.
extension SQLSession {
  func setConstraints(_ names: [Syntax.QualifiedName], _ deferred: Bool) throws(SQLError) -> String {
    if names.isEmpty { deferredChecks.modes = [nil: deferred] }
    for name in names {
      let catalog = try catalog()
      let found = try constraints(name, catalog)
      guard !deferred || found.allSatisfy(\.isDeferrable) else {
        throw SQLError(
          .wrongObjectType, "constraint \"\(name.name)\" is not deferrable", position: place(name.position))
      }
      // What a partition has of its table's obeys that, whatever it is called.
      var open = found.map(\.id)
      while let id = open.popLast() {
        deferredChecks.modes[id] = deferred
        let near = catalog.naming(id)
        open += near.indexes.filter { $0.parent == id }.map(\.id) + near.triggers.filter { $0.parent == id }.map(\.id)
        open += near.tables.flatMap(\.foreignKeys).filter { $0.parent == id }.map(\.id)
      }
    }
    if !deferred {
      // What was deferred until now is checked at once.
      let checks = deferredChecks.take(mayGoBack: isInSubtransaction || routines.depth > 0)
      if let transaction, !checks.isEmpty { try check(checks, transaction) }
    }
    return "SET CONSTRAINTS"
  }

  /// The constraints of a name in the first schema that has any; keys by the numbers of their indexes.
  private func constraints(
    _ name: Syntax.QualifiedName, _ catalog: CatalogSnapshot
  ) throws(SQLError) -> [(id: ObjectID, isDeferrable: Bool)] {
    if let schema = name.schema, catalog.schema(named: schema) == nil {
      throw SQLError(.invalidSchema, "schema \"\(schema)\" does not exist")
    }
    let near = catalog.around(catalog.records.called(name.name))
    for schema in (name.schema.map { [$0] } ?? searchPath).compactMap(catalog.schema(named:)) {
      var found: [(id: ObjectID, isDeferrable: Bool)] = []
      for table in near.tables where table.schema == schema.id {
        found += table.foreignKeys.filter { $0.name == name.name }.map { ($0.id, $0.deferrable) }
        found += table.indexes.filter { $0.constraint != nil && $0.name == name.name }.map { ($0.id, $0.deferrable) }
        found += table.checks.filter { $0.name == name.name }.map { ($0.id, false) }
      }
      for trigger in near.triggers where trigger.isConstraint && trigger.name == name.name {
        if catalog.relation(trigger.table)?.schema == schema.id { found.append((trigger.id, trigger.deferrable)) }
      }
      if !found.isEmpty { return found }
    }
    throw SQLError(.undefinedObject, "constraint \"\(name.name)\" does not exist", position: place(name.position))
  }
}
