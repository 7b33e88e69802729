internal import Platform
internal import Syntax
internal import Values

// Row-level security: what the policies of a table add to a statement.
//
//   rows that are read        `TableScan.guards`: any permissive policy that holds for the role, and every restrictive one
//   rows that are written     the same over the new row, by WITH CHECK: a row that fails is an error
//
// 1. Whose policies count is whose rights count: in a view its owner's (`ChangeTarget.Layer`, `Binder.within`).
// 2. Nothing that the statement says is evaluated over a row that its guards have not let pass.
// 3. Who needs SELECT for what else the statement does (WHERE, RETURNING) is held to the policies of SELECT as well.
// 4. What the system does for itself (foreign keys, checks) passes: `rights` is nil then.

/// The policies that hold for what a role does with a table.
struct RowGuard {
  typealias Command = Syntax.CreatePolicy.Command
  let table: TableDescriptor
  let rights: Rights
  let security: RowSecurity

  func policies(_ command: Command, isPermissive: Bool) -> [RowSecurity.Policy] {
    security.policies.filter { policy in
      policy.isPermissive == isPermissive && (policy.command == .all || policy.command == command)
        && policy.roles.contains { $0 == ObjectID(0) || rights.roles.contains($0) }
    }
  }
}

extension CatalogSnapshot {
  /// What holds a role to policies when it uses the table; nil if nothing does.
  func rowSecurity(of table: TableDescriptor, for rights: Rights) -> RowSecurity? {
    guard let security = rowSecurity[table.id], security.isEnabled, !rights.isSuperuser,
      rights.role?.bypassesRowSecurity != true, security.isForced || !rights.owns(table.owner)
    else { return nil }
    return security
  }
}

extension Binder {
  /// What guards the rows of `table` from a role; nil if nothing does.
  ///
  /// - Throws: insufficient_privilege (42501) if `row_security` is off: who dumps a table wants all of it, or none.
  func rowGuard(_ table: TableDescriptor, _ rights: Rights?) throws(SQLError) -> RowGuard? {
    guard !definesView, let rights, let security = catalog.rowSecurity(of: table, for: rights) else { return nil }
    guard appliesPolicies else {
      throw SQLError(
        .insufficientPrivilege, "query would be affected by row-level security policy for table \"\(table.name)\"",
        hint: rights.owns(table.owner)
          ? "To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY." : nil)
    }
    return RowGuard(table: table, rights: rights, security: security)
  }

  // MARK: Conditions

  /// A policy's condition over a row that lies in the slots from `base` on.
  func policyCondition(
    _ tree: Syntax.Expression, _ table: TableDescriptor, at base: FrameSlot
  ) throws(SQLError) -> TypedExpression {
    // Who reads a table needs no right on the columns that its policies look at.
    let isCounted = columnsUsed != nil
    let columns = table.live.map {
      ScopeColumn(
        name: $0.name, expression: .column(base + $0.place, $0.type), table: isCounted ? table.id : nil,
        number: isCounted ? $0.number : nil, isPlain: true)
    }
    let scope = Scope(parent: nil)
    let schema = catalog.schema(table.schema)?.name
    scope.namespace = Namespace(
      items: [RangeItem(alias: table.name, schema: schema, columns: columns)], columns: columns)
    if meanings != nil { scope.mentions = [] }
    defer { meanings?.ownRow = scope.mentions ?? [] }
    return try condition(tree, scope, .policy, "POLICY")
  }

  private func bound(
    _ stored: StoredExpression, _ guarded: RowGuard, at base: FrameSlot
  ) throws(SQLError) -> TypedExpression {
    try StackGuard.check()
    // One that reads no table ends the recursion: a policy for writing may look at its table through one for reading.
    let readsTables = stored.tree.hasSubqueries
    guard !readsTables || expanding.insert(guarded.table.id).inserted else {
      throw SQLError(
        .invalidObjectDefinition, "infinite recursion detected in policy for relation \"\(guarded.table.name)\"")
    }
    defer { if readsTables { expanding.remove(guarded.table.id) } }
    let outer = (searchPath, isStored, meanings, routinesUsed)
    let (outerRights, outerVariables) = (rights, variables)
    readStored(catalog.storedPath)
    (rights, variables) = (guarded.rights, nil)
    defer {
      (searchPath, isStored, meanings, routinesUsed) = outer
      (rights, variables) = (outerRights, outerVariables)
    }
    return try policyCondition(stored.tree, guarded.table, at: base).withoutPositions
  }

  /// The rows that there are for `command`, as conditions that all must hold.
  func visible(
    _ guarded: RowGuard, _ command: RowGuard.Command, at base: FrameSlot
  ) throws(SQLError) -> [TypedExpression] {
    try tests(guarded, command, .insert, at: base, isVisibility: true).flatMap(\.condition.conjuncts)
  }

  /// What a row must satisfy for `command`: one test for all permissive policies, and one for each restrictive one.
  ///
  /// - Parameter isVisibility: by USING alone, not by WITH CHECK.
  func tests(
    _ guarded: RowGuard, _ command: RowGuard.Command, _ moment: PolicyTest.Moment, at base: FrameSlot,
    isVisibility: Bool
  ) throws(SQLError) -> [PolicyTest] {
    func condition(_ policy: RowSecurity.Policy) throws(SQLError) -> TypedExpression? {
      let stored = isVisibility ? policy.condition : policy.check ?? policy.condition
      return try stored.map { (stored) throws(SQLError) in try bound(stored, guarded, at: base) }
    }
    var permissive: [TypedExpression] = []
    for policy in guarded.policies(command, isPermissive: true) {
      if let condition = try condition(policy) { permissive.append(condition) }
    }
    // Without any policy nothing is allowed.
    guard let first = permissive.first else {
      return [PolicyTest(moment: moment, policy: nil, condition: .constant(.bool(false), .bool))]
    }
    let any = permissive.count == 1 ? first : TypedExpression(.or(permissive), .bool)
    var tests = [PolicyTest(moment: moment, policy: nil, condition: any)]
    for policy in guarded.policies(command, isPermissive: false) {
      guard let condition = try condition(policy) else { continue }
      tests.append(PolicyTest(moment: moment, policy: policy.name, condition: condition))
    }
    return tests
  }

  // MARK: Reading

  /// The scan behind the table's policies.
  func guarded(_ scan: TableScan) throws(SQLError) -> TableScan {
    guard let guarded = try rowGuard(scan.table, rights) else { return scan }
    rowGuards[scan.base] = guarded
    var scan = scan
    scan.guards = try visible(guarded, .select, at: scan.base)
    return scan
  }

  // MARK: Writing

  /// Which rows of the target there are for UPDATE or DELETE; nil: for MERGE, which tests what it chooses to do.
  func visible(
    _ target: ChangeTarget, _ command: RowGuard.Command?, reads: Bool
  ) throws(SQLError) -> [TypedExpression] {
    guard let guarded = try rowGuard(target) else { return [] }
    let seen = reads ? try visible(guarded, .select, at: target.base) : []
    guard let command else { return seen }
    return try visible(guarded, command, at: target.base) + seen
  }

  private func rowGuard(_ target: ChangeTarget) throws(SQLError) -> RowGuard? {
    guard target.triggered == nil, let layer = target.layers.last else { return nil }
    return try rowGuard(target.table, layer.rights)
  }

  /// What the policies say of rows that INSERT adds, and of those that ON CONFLICT changes instead.
  func insertTests(
    _ target: ChangeTarget, reads: Bool, updates: Bool
  ) throws(SQLError) -> [PolicyTest] {
    guard let guarded = try rowGuard(target) else { return [] }
    let base = target.base
    var all = try tests(guarded, .insert, .insert, at: base, isVisibility: false)
    if reads { all += try tests(guarded, .select, .insert, at: base, isVisibility: true) }
    guard updates else { return all }
    all += try tests(guarded, .update, .conflict, at: base, isVisibility: true)
    if reads { all += try tests(guarded, .select, .conflict, at: base, isVisibility: true) }
    return try all + updateTests(guarded, reads: reads, at: base)
  }

  /// What the policies say of rows that UPDATE leaves.
  func updateTests(_ target: ChangeTarget, reads: Bool) throws(SQLError) -> [PolicyTest] {
    guard let guarded = try rowGuard(target) else { return [] }
    return try updateTests(guarded, reads: reads, at: target.base)
  }

  private func updateTests(_ guarded: RowGuard, reads: Bool, at base: FrameSlot) throws(SQLError) -> [PolicyTest] {
    let own = try tests(guarded, .update, .update, at: base, isVisibility: false)
    return reads ? try own + tests(guarded, .select, .update, at: base, isVisibility: true) : own
  }

  /// What the policies say of the rows that MERGE finds, changes and adds.
  func mergeTests(_ target: ChangeTarget, _ clauses: [BoundMerge.Clause]) throws(SQLError) -> [PolicyTest] {
    guard let guarded = try rowGuard(target) else { return [] }
    var all: [PolicyTest] = []
    var done: Set<PolicyTest.Moment> = []
    for clause in clauses {
      switch clause.action {
      case .nothing: break
      case .update where done.insert(.mergeUpdate).inserted:
        all += try tests(guarded, .update, .mergeUpdate, at: target.base, isVisibility: true)
        all += try updateTests(guarded, reads: true, at: target.base)
      case .delete where done.insert(.mergeDelete).inserted:
        all += try tests(guarded, .delete, .mergeDelete, at: target.base, isVisibility: true)
      case .insert where done.insert(.insert).inserted:
        all += try tests(guarded, .insert, .insert, at: target.base, isVisibility: false)
      default: break
      }
    }
    return all
  }
}

extension Syntax.Update {
  /// Whether the rows are read, and not only found and overwritten.
  var mayReadColumns: Bool {
    returning.mayReadColumns || condition?.mayReadColumns == true
      || assignments.contains { assignment in
        switch assignment {
        case .single(let target, let value): !target.path.isEmpty || value.mayReadColumns
        case .multiple(_, let value): value.mayReadColumns
        }
      }
  }
}

extension [Syntax.Target] {
  var mayReadColumns: Bool { contains(where: \.expression.mayReadColumns) }
}

extension Syntax.Expression {
  fileprivate var hasSubqueries: Bool {
    var found = false
    _ = mapped { node in
      switch node.kind {
      case .subquery, .exists, .inQuery, .arrayQuery: found = true
      case .quantified(let quantified): if case .query = quantified.source { found = true }
      default: break
      }
      return node
    }
    return found
  }

  /// Whether a column may be read: what a subquery does is not looked at.
  var mayReadColumns: Bool {
    var found = false
    _ = mapped { node in
      switch node.kind {
      case .column, .star, .subquery, .exists, .inQuery, .arrayQuery, .quantified: found = true
      default: break
      }
      return node
    }
    return found
  }
}
