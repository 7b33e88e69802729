internal import Syntax
internal import Values

/// Something that can go with what it uses.
enum Removal {
  case column(String, of: ObjectID)
  case defaultValue(Int, of: ObjectID)
  case check(ObjectID, of: ObjectID)
  /// A table, a view or an index.
  case relation(ObjectID)
  case routine(ObjectID)
  case trigger(TriggerDescriptor)
  case policy(RowSecurity.Policy, of: ObjectID)
  case type(ObjectID)
  case attribute(String, of: ObjectID)
  case domainDefault(of: ObjectID)
  case domainCheck(ObjectID, of: ObjectID)
}

extension DefinitionRunner {
  /// Removes what is still there, with everything that uses it.
  func remove(_ removal: Removal) throws(SQLError) {
    let catalog = try catalog()
    switch removal {
    case .column(let name, let id):
      guard let table = catalog.tables[id] else { return }
      try dropColumn(Syntax.Name(name), table, ifExists: true, cascade: true)
    case .defaultValue(let place, let id):
      guard var record = catalog.tables[id]?.record else { return }
      record.columns[place].defaultValue = nil
      try put(.table(record))
    case .check(let check, let id):
      guard var record = catalog.tables[id]?.record else { return }
      record.checks.removeAll { $0.id == check }
      try put(.table(record))
    case .relation(let id):
      if let relation = catalog.relation(id) { try dropAll([relation], cascade: true) }
    case .routine(let id):
      if let routine = catalog.routine(id) { try drop(routine, cascade: true) }
    case .trigger(let trigger):
      if catalog.trigger(trigger.id) != nil { try put(trigger, isRemoved: true) }
    case .policy(let policy, let id): try remove(policy, of: id)
    case .type(let id):
      if let type = catalog.type(id) { try drop([type], cascade: true) }
    case .attribute(let name, let id): try dropAttribute(name, of: id)
    case .domainDefault(let id): try changeDomain(id) { $0.defaultValue = nil }
    case .domainCheck(let check, let id): try changeDomain(id) { $0.checks.removeAll { $0.id == check } }
    }
  }

  private func changeDomain(_ id: ObjectID, _ change: (inout TypeDescriptor.Domain) -> Void) throws(SQLError) {
    guard var type = try catalog().type(id), var domain = type.domain else { return }
    change(&domain)
    type.definition = .domain(domain)
    try put(.type(type))
  }
}
