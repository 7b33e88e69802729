internal import Syntax
internal import Values

// FOR UPDATE and its kin: which tables' rows are locked, and what is done again for a row that has changed meanwhile.

extension Binder {
  /// Puts row locks over `input`.
  func lock(_ input: LogicalPlan, _ clauses: [Syntax.Locking], _ scope: Scope) throws(SQLError) -> LogicalPlan {
    guard !clauses.isEmpty else { return input }
    let reaches = try clauses.map { (clause) throws(SQLError) in try reach(of: clause, scope) }
    /// What the clauses about any of `slots` say together: the strongest lock, and the least patience.
    func clause(_ slots: some Collection<FrameSlot>) -> Syntax.Locking? {
      let fitting = zip(clauses, reaches).filter { $1.contains { range in slots.contains(where: range.contains) } }.map(
        \.0)
      guard var all = fitting.last else { return nil }
      all.strength = [.update, .noKeyUpdate, .share].first(where: fitting.map(\.strength).contains) ?? .keyShare
      all.wait = [.noWait, .skipLocked].first(where: fitting.map(\.wait).contains) ?? .block
      return all
    }
    func refuse(_ plan: LogicalPlan, _ what: String) throws(SQLError) {
      var slots: [FrameSlot] = []
      plan.forEachNode { slots += $0.ownSlots }
      guard let clause = clause(slots) ?? clauses.first(where: \.tables.isEmpty) else { return }
      throw SQLError(
        .featureNotSupported, "\(clause.strength.phrase) is not allowed with \(what)", position: place(clause.position))
    }
    var targets: [LockNode.Target] = []
    func locking(_ plan: LogicalPlan, nullable: Bool) throws(SQLError) -> LogicalPlan {
      let first = targets.count
      let marked = try mark(plan, nullable: nullable)
      guard targets.count > first else { return marked }
      var node = LockNode(input: marked, targets: Array(targets[first...]))
      targets.removeSubrange(first...)
      _ = addRechecks(marked, SlotSet(node.targets.map(\.base)), to: &node.rechecks)
      return .lock(node)
    }
    /// - Parameter known: what holds of the rows that are kept: an outer join whose nulls it drops has none.
    func mark(_ plan: LogicalPlan, nullable: Bool, _ known: [TypedExpression] = []) throws(SQLError) -> LogicalPlan {
      switch plan {
      case .scan(let scan):
        guard let clause = clause(plan.ownSlots) else { return plan }
        guard !nullable else {
          throw SQLError(
            .featureNotSupported, "\(clause.strength.phrase) cannot be applied to the nullable side of an outer join",
            position: place(clause.position))
        }
        return .scan(try locked(scan, by: clause, &targets))
      case .filter(let input, let condition):
        return .filter(try mark(input, nullable: nullable, known + [condition]), condition)
      case .project(let input, let items): return .project(try mark(input, nullable: nullable, known), items)
      case .sort(let input, let keys): return .sort(try mark(input, nullable: nullable), keys)
      case .barrier(let input): return .barrier(try mark(input, nullable: nullable))
      case .join(let given, let left, let right, let condition):
        let kind = given.narrowed(by: known, left, right)
        let below = known + (kind == .inner ? condition.map { [$0] } ?? [] : [])
        return .join(
          kind, try mark(left, nullable: nullable || kind == .right || kind == .full, below),
          try mark(right, nullable: nullable || kind == .left || kind == .full, below), condition: condition)
      case .limit(let input, let count, let offset, let ties):
        // Rows that are skipped, or match no more, do not count.
        return .limit(try locking(input, nullable: nullable), count: count, offset: offset, withTies: ties)
      case .aggregate(let node): try refuse(plan, node.keys.isEmpty ? "aggregate functions" : "GROUP BY clause")
      case .distinct: try refuse(plan, "DISTINCT clause")
      case .window: try refuse(plan, "window functions")
      case .projectSet: try refuse(plan, "set-returning functions in the target list")
      // Its tables' rows would stay unlocked. In a view they do in PostgreSQL, too.
      case .setOperation(let node) where node.isWritten:
        var readsTables = false
        plan.forEachNode { if case .scan = $0 { readsTables = true } }
        if readsTables { try refuse(plan, "UNION/INTERSECT/EXCEPT") }
      default: break
      }
      return plan
    }
    return try locking(input, nullable: false)
  }

  /// The slots of the items of FROM that a clause is about: a view or subquery stands for all tables in it.
  private func reach(of clause: Syntax.Locking, _ scope: Scope) throws(SQLError) -> [Range<FrameSlot>] {
    guard !clause.tables.isEmpty else { return [0..<slotTypes.count] }
    return try clause.tables.map { (name) throws(SQLError) in
      guard let item = scope.namespace.items.first(where: { $0.alias == name.name }) else {
        throw SQLError(
          .undefinedTable, "relation \"\(name.name)\" in \(clause.strength.phrase) clause not found in FROM clause",
          position: place(name.position))
      }
      guard let slots = item.slots else {
        throw SQLError(
          .featureNotSupported, "\(clause.strength.phrase) cannot be applied to \"\(name.name)\"",
          detail: "Only the rows of tables, views and subqueries can be locked.", position: place(name.position))
      }
      return slots
    }
  }

  private func locked(
    _ scan: TableScan, by clause: Syntax.Locking, _ targets: inout [LockNode.Target]
  ) throws(SQLError) -> TableScan {
    guard scan.table.materialized == nil else {
      throw SQLError(.wrongObjectType, "cannot lock rows in materialized view \"\(scan.table.name)\"")
    }
    var scan = scan
    clausesAgainstInlining += 1
    let key = scan.possibleKeySlot ?? newSlot(.bytea)
    scan.keySlot = key
    use(.table(scan.table)) { $0.isLocked = true }
    targets.append(
      LockNode.Target(table: scan.table, base: scan.base, keySlot: key, strength: clause.strength, wait: clause.wait))
    // Who locks a row must be one who may change it.
    if let guarded = rowGuards[scan.base] { scan.guards += try visible(guarded, .update, at: scan.base) }
    return scan
  }

  /// Adds what lies between the scans whose columns begin at `bases` and the top of `plan`, from below.
  ///
  /// - Parameter lateral: the slots outside of `plan` that it reads, and that may get other values.
  /// - Returns: the slots that may get other values; nil if `plan` stays as it is.
  private func addRechecks(
    _ plan: LogicalPlan, _ bases: SlotSet, lateral: SlotSet? = nil, to steps: inout [LockNode.Recheck]
  ) -> SlotSet? {
    switch plan {
    case .scan(let scan) where bases.contains(scan.base):
      steps += scan.guards.map { .test($0) }
      return SlotSet(plan.ownSlots).union(lateral ?? [])
    case .scan, .oneRow: return lateral
    case .filter(let input, let condition):
      guard let changed = addRechecks(input, bases, lateral: lateral, to: &steps) else { return nil }
      // A row that was sampled stays so.
      if RowSampling.blockPercent(of: condition) == nil { steps.append(.test(condition)) }
      return changed
    case .project(let input, let items):
      guard let changed = addRechecks(input, bases, lateral: lateral, to: &steps) else { return nil }
      let again = items.filter { item in
        var used: SlotSet = []
        collectSlots(item.expression, &used)
        return !used.isDisjoint(with: changed)
      }
      steps += again.map { .compute($0.slot, $0.expression) }
      return changed.union(again.map(\.slot))
    case .join(let kind, let left, let right, let condition):
      let first = addRechecks(left, bases, lateral: kind == .right ? nil : lateral, to: &steps)
      let read = first.map { freeSlots(of: BoundQuery(plan: right, columns: [])).intersection($0) } ?? []
      let second = addRechecks(right, bases, lateral: kind == .inner && !read.isEmpty ? read : nil, to: &steps)
      let sides = [first, second].compactMap { $0 }
      guard !sides.isEmpty else { return nil }
      let changed = sides.reduce(into: SlotSet()) { $0.formUnion($1) }
      guard let condition else { return changed }
      guard kind != .inner else {
        steps.append(.test(condition))
        return changed
      }
      let partner = (kind == .left ? right : left).slots
      steps.append(.pad(partner.sorted(), unless: condition))
      return changed.union(partner)
    case .sort(let input, _), .barrier(let input):
      return addRechecks(input, bases, lateral: lateral, to: &steps)
    default: return nil
    }
  }
}

extension Syntax.Locking.Strength {
  var phrase: String {
    switch self {
    case .update: "FOR UPDATE"
    case .noKeyUpdate: "FOR NO KEY UPDATE"
    case .share: "FOR SHARE"
    case .keyShare: "FOR KEY SHARE"
    }
  }
}
