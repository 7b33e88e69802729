internal import Syntax
internal import Values

/// ALTER TABLE … ROW LEVEL SECURITY, and CREATE, ALTER and DROP POLICY.
extension DefinitionRunner {
  func switchRowSecurity(_ change: Syntax.RowSecuritySwitch, _ table: TableDescriptor) throws(SQLError) {
    var security = try rowSecurity(of: table)
    switch change {
    case .enable: security.isEnabled = true
    case .disable: security.isEnabled = false
    case .force: security.isForced = true
    case .noForce: security.isForced = false
    }
    try put(security, table)
  }

  private func rowSecurity(of table: TableDescriptor) throws(SQLError) -> RowSecurity {
    if let known = try catalog().rowSecurity[table.id] { return known }
    return RowSecurity(id: try newID(), table: table.id)
  }

  /// Whoever writes the table now does so by the old policies: it waits, and others plan anew.
  func put(_ security: RowSecurity, _ table: TableDescriptor) throws(SQLError) {
    let isKnown = try catalog().rowSecurity[table.id] != nil
    try lockForChange(table)
    try apply { changes in
      if !security.isEmpty {
        changes.put(.rowSecurity(security))
      } else if isKnown {
        changes.remove(.rowSecurity(security))
      }
      changes.put(.table(table.record))
    }
  }

  // MARK: Policies

  func createPolicy(_ create: Syntax.CreatePolicy) throws(SQLError) -> String {
    let table = try policedTable(create.table)
    var policy = RowSecurity.Policy(id: ObjectID(0), name: create.name.text)
    policy.isPermissive = create.isPermissive
    policy.command = create.command
    policy.roles = try roles(create.roles)
    try describe(&policy, table, condition: create.condition, check: create.check)
    var security = try rowSecurity(of: table)
    guard security.policy(policy.name) == nil else { throw taken(policy.name, table) }
    policy.id = try newID()
    security.put(policy)
    try put(security, table)
    return "CREATE POLICY"
  }

  func alterPolicy(_ alter: Syntax.AlterPolicy) throws(SQLError) -> String {
    let table = try policedTable(alter.table)
    var security = try rowSecurity(of: table)
    guard var policy = security.policy(alter.name.text) else { throw missing(alter.name, table) }
    if let name = alter.newName?.text {
      guard security.policy(name) == nil else { throw taken(name, table) }
      policy.name = name
    }
    if let roles = alter.roles { policy.roles = try self.roles(roles) }
    try describe(&policy, table, condition: alter.condition, check: alter.check)
    security.put(policy)
    try put(security, table)
    return "ALTER POLICY"
  }

  func dropPolicy(_ drop: Syntax.DropPolicy) throws(SQLError) -> String {
    let relation = try catalog().relation(drop.table, searchPath: session.searchPath)
    if drop.ifExists, relation == nil {
      notice(.successfulCompletion, "relation \"\(drop.table.name)\" does not exist, skipping")
      return "DROP POLICY"
    }
    let table = try policedTable(drop.table)
    var security = try rowSecurity(of: table)
    guard let policy = security.policy(drop.name.text) else {
      guard drop.ifExists else { throw missing(drop.name, table) }
      notice(
        .successfulCompletion,
        "policy \"\(drop.name.text)\" for relation \"\(table.name)\" does not exist, skipping")
      return "DROP POLICY"
    }
    security.policies.removeAll { $0.id == policy.id }
    try put(security, table)
    return "DROP POLICY"
  }

  private func policedTable(_ name: Syntax.QualifiedName) throws(SQLError) -> TableDescriptor {
    // As triggers, on nothing but tables.
    try session.makeBinder().table(name, for: "create a trigger on")
  }

  private func taken(_ name: String, _ table: TableDescriptor) -> SQLError {
    SQLError(.duplicateObject, "policy \"\(name)\" for table \"\(table.name)\" already exists")
  }

  private func missing(_ name: Syntax.Name, _ table: TableDescriptor) -> SQLError {
    SQLError(.undefinedObject, "policy \"\(name.text)\" for table \"\(table.name)\" does not exist")
  }

  private func roles(_ names: [Syntax.RoleName]) throws(SQLError) -> [ObjectID] {
    if names.contains(.everyone) {
      if names.count > 1 {
        sink.notice(
          SQLNotice(
            .warning,
            SQLError(
              .invalidParameterValue, "ignoring specified roles other than PUBLIC",
              hint: "All roles are members of the PUBLIC role.")))
      }
      return [ObjectID(0)]
    }
    return try names.map { (name) throws(SQLError) in try find(name).id }
  }

  private func describe(
    _ policy: inout RowSecurity.Policy, _ table: TableDescriptor, condition: Syntax.Expression?,
    check: Syntax.Expression?
  ) throws(SQLError) {
    if check != nil, policy.command == .select || policy.command == .delete {
      throw SQLError(.syntaxError, "WITH CHECK cannot be applied to SELECT or DELETE")
    }
    if condition != nil, policy.command == .insert {
      throw SQLError(.syntaxError, "only WITH CHECK expression allowed for INSERT")
    }
    if let condition { policy.condition = try stored(condition, table) }
    if let check { policy.check = try stored(check, table) }
    policy.dependencies = try dependencies(of: policy, table)
  }

  private func stored(_ tree: Syntax.Expression, _ table: TableDescriptor) throws(SQLError) -> StoredExpression {
    let binder = try definingBinder()
    // Policies of what it reads say nothing here.
    binder.rights = nil
    _ = try binder.policyCondition(tree, table, at: binder.newSlots(table.columns.map(\.type)))
    return binder.stored(binder.writtenOut(tree))
  }

  /// The other relations that the policy's subqueries read, and the functions that it calls.
  private func dependencies(
    of policy: RowSecurity.Policy, _ table: TableDescriptor
  ) throws(SQLError) -> [ObjectID] {
    let binder = try session.makeBinder(checksRights: false)
    binder.readStored(binder.catalog.storedPath)
    try bind(policy, table, binder)
    return binder.relationsUsed.union(binder.routinesUsed).subtracting([table.id]).sorted()
  }

  private func bind(_ policy: RowSecurity.Policy, _ table: TableDescriptor, _ binder: Binder) throws(SQLError) {
    let base = binder.newSlots(table.columns.map(\.type))
    for expression in [policy.condition, policy.check] {
      if let tree = expression?.tree { _ = try binder.policyCondition(tree, table, at: base) }
    }
  }

  // MARK: What depends on others

  /// The policies that read another relation than their table, or call a function.
  func policies(using object: ObjectID) throws(SQLError) -> [(table: TableDescriptor, policy: RowSecurity.Policy)] {
    let catalog = try catalog()
    var found: [(table: TableDescriptor, policy: RowSecurity.Policy)] = []
    for security in catalog.naming(object).rowSecurity {
      guard let table = catalog.tables[security.table] else { continue }
      for policy in security.policies where policy.dependencies.contains(object) { found.append((table, policy)) }
    }
    return found.sorted { $0.policy.id < $1.policy.id }
  }

  /// The policies that look at a column: its table's, and others by their subqueries.
  func policies(
    reading column: ColumnDescriptor, of table: TableDescriptor
  ) throws(SQLError) -> [(table: TableDescriptor, policy: RowSecurity.Policy)] {
    var all = try policies(using: table.id)
    for policy in try catalog().rowSecurity[table.id]?.policies ?? [] { all.append((table, policy)) }
    var found: [(table: TableDescriptor, policy: RowSecurity.Policy)] = []
    for (owner, policy) in all {
      let binder = try session.makeBinder(checksRights: false)
      binder.readStored(binder.catalog.storedPath)
      binder.columnsUsed = [:]
      try bind(policy, owner, binder)
      if binder.columnsUsed?[table.id]?.contains(column.number) ?? false { found.append((owner, policy)) }
    }
    return found
  }

  /// Removes the policies that look at a column which is to be dropped.
  func dropPolicies(
    reading column: ColumnDescriptor, of table: TableDescriptor, cascade: Bool
  ) throws(SQLError) {
    for (owner, policy) in try policies(reading: column, of: table) {
      let name = "policy \(policy.name) on table \(owner.name)"
      guard cascade else {
        throw SQLError(
          .dependentObjects,
          "cannot drop column \(column.name) of table \(table.name) because other objects depend on it",
          detail: "\(name) depends on column \(column.name) of table \(table.name)",
          hint: "Use DROP ... CASCADE to drop the dependent objects too.")
      }
      notice(.successfulCompletion, "drop cascades to \(name)")
      try remove(policy, of: owner.id)
    }
  }

  func remove(_ policy: RowSecurity.Policy, of table: ObjectID) throws(SQLError) {
    guard var security = try catalog().rowSecurity[table] else { return }
    security.policies.removeAll { $0.id == policy.id }
    let final = security
    try apply { $0.put(.rowSecurity(final)) }
  }
}
