internal import Syntax
internal import Values

/// Something that the catalog keeps as text, and binds whenever it is used: a default, a check, the query of a view.
struct StoredText {
  /// As messages call what it belongs to: `constraint c on table t`.
  var name: String
  var text: String
  /// What it goes with: a table, a view, a type, a function, a trigger.
  var object: ObjectID
  /// What goes with something that the text uses.
  var removal: Removal
  var bind: (Binder) throws(SQLError) -> Void
}

extension StoredText {
  fileprivate init(
    _ value: StoredExpression, at site: ExpressionSite, _ name: String, _ object: ObjectID, _ removal: Removal
  ) {
    self.init(name: name, text: value.text, object: object, removal: removal) { (binder) throws(SQLError) in
      try binder.bind(stored: value.tree, at: site)
    }
  }
}

extension DefinitionRunner {
  /// Those of some objects or of all, but for the bodies of functions.
  func storedTexts(of some: CatalogSelection? = nil) throws(SQLError) -> [StoredText] {
    let catalog = try catalog()
    let objects = some ?? catalog.everything
    var texts: [StoredText] = []
    for table in objects.tables { texts += self.texts(of: table) }
    for view in objects.queries {
      let name = "\(catalog.relation(view.id)?.kindName.1 ?? "view") \(view.name)"
      texts.append(
        StoredText(name: name, text: view.text, object: view.id, removal: .relation(view.id)) {
          (binder) throws(SQLError) in
          binder.readStored(view.searchPath)
          _ = try binder.bind(view.query, parent: nil)
        })
    }
    for type in objects.types { texts += self.texts(of: type) }
    for trigger in objects.triggers {
      guard let condition = trigger.condition, let owner = catalog.owner(of: trigger) else { continue }
      let name = "trigger \(trigger.name) on table \(owner.name)"
      texts.append(StoredText(condition, at: .trigger(table: owner.id), name, trigger.function, .trigger(trigger)))
    }
    for security in objects.rowSecurity {
      guard let table = catalog.tables[security.table] else { continue }
      for policy in security.policies { texts += self.texts(of: policy, table) }
    }
    for routine in objects.routines where !routine.isSign {
      for parameter in routine.inputs {
        guard let value = parameter.defaultValue else { continue }
        texts.append(
          StoredText(
            value, at: .value(parameter.type), "function \(routine.signature)", routine.id, .routine(routine.id)))
      }
    }
    return texts
  }

  /// The functions and operators of users that a text means, as far as it binds.
  func routines(of stored: StoredText) throws(SQLError) -> (used: Set<ObjectID>, isBound: Bool) {
    let binder = try session.makeBinder(checksRights: false)
    binder.resolver.onOperator = { [unowned binder] in binder.routinesUsed.insert($0) }
    let isBound = (try? stored.bind(binder)) != nil
    return (binder.routinesUsed, isBound)
  }

  private func texts(of table: TableDescriptor) -> [StoredText] {
    func overRow(_ value: StoredExpression, _ name: String, _ removal: Removal) -> StoredText {
      StoredText(value, at: .condition(table: table.id), name, table.id, removal)
    }
    var texts: [StoredText] = []
    for column in table.live {
      let name = "column \(column.name) of table \(table.name)"
      if let value = column.defaultValue {
        let removal = Removal.defaultValue(column.place, of: table.id)
        texts.append(StoredText(value, at: .value(column.type), "default value for \(name)", table.id, removal))
      }
      if let generated = column.generated {
        texts.append(overRow(generated, name, .column(column.name, of: table.id)))
      }
    }
    for check in table.checks {
      let name = "constraint \(check.name) on table \(table.name)"
      texts.append(overRow(check.expression, name, .check(check.id, of: table.id)))
    }
    for part in table.partitionKey?.parts.compactMap(\.expression) ?? [] {
      texts.append(overRow(part, "table \(table.name)", .relation(table.id)))
    }
    for index in table.indexes {
      for part in [index.predicate] + index.keys.map(\.expression) {
        if let part { texts.append(overRow(part, "index \(index.name)", .relation(index.id))) }
      }
    }
    return texts
  }

  private func texts(of policy: RowSecurity.Policy, _ table: TableDescriptor) -> [StoredText] {
    [policy.condition, policy.check].compactMap(\.self).map { part in
      let name = "policy \(policy.name) on table \(table.name)"
      return StoredText(part, at: .policy(table: table.id), name, table.id, .policy(policy, of: table.id))
    }
  }

  private func texts(of type: TypeDescriptor) -> [StoredText] {
    guard let domain = type.domain else { return [] }
    var texts: [StoredText] = []
    if let value = domain.defaultValue {
      texts.append(
        StoredText(value, at: .value(domain.base), "type \(shown(type))", type.id, .domainDefault(of: type.id)))
    }
    for check in domain.checks {
      let removal = Removal.domainCheck(check.id, of: type.id)
      texts.append(
        StoredText(check.expression, at: .domainCheck(base: domain.base), "constraint \(check.name)", type.id, removal))
    }
    return texts
  }
}
