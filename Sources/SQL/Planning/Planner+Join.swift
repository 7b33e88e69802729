internal import Platform
internal import Syntax
internal import Values

extension Planner {
  /// Joins of every kind. What can be joined in another order becomes one cluster (JoinCluster, JoinOrder).
  func join(
    _ node: LogicalPlan, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey] = [],
    limit: Double? = nil
  ) -> PlanNode {
    if let opened = withCommonTablesOpened(node, under: filters) {
      return plan(opened, needed: needed, filters: filters, wanted: wanted, limit: limit)
    }
    let node = narrowed(node, filters)
    if case .join(.full, let left, let right, let condition) = node {
      return full(left, right, condition, needed: needed, filters: filters, wanted: wanted, limit: limit)
    }
    var conditions: [TypedExpression] = []
    var leaves = relations(node, filters, &conditions, isDeep: true)
    if leaves.count > JoinOrder.mostRelations { leaves = relations(node, filters, &conditions, isDeep: false) }
    if mustStop(after: 64 * leaves[0].slots.count) { return PlanNode(.empty, rows: 0, cost: 0) }
    useNamedValues(&leaves, &conditions, needed: needed)
    dropUnread(&leaves, needed.union(slots(conditions)))
    guard leaves.count > 1 else {
      return gated(by: conditions, over: leaves[0].slots) {
        plan(leaves[0].plan, needed: needed, filters: $0, wanted: wanted, limit: limit)
      }
    }
    for index in leaves.indices where leaves[index].kind == .left {
      // What other joins compare of it is read, too.
      var read = needed
      for (other, leaf) in leaves.enumerated() where other != index { read.formUnion(leaf.reads.union(slots(leaf.on))) }
      dropMissing(&leaves[index], &conditions, read)
    }
    // A lock that has waited asks the subquery as it is written, which overwrites the row of its table.
    if limit != nil, tablesOfLocks.isEmpty, let key = wanted.first?.expression.withoutRelabel.columnSlot {
      for index in leaves.indices { letLead(&leaves[index], &conditions, by: key) }
    }
    if isQuery, tablesOfLocks.isEmpty {
      for index in leaves.indices where leaves[index].kind == .semi && isTangled(leaves[index], among: leaves) {
        makeInner(&leaves[index], &conditions, leastKeys: 1)
      }
    }
    let valuesLeft = useKnownValues(&leaves, &conditions)
    intersectSubqueries(&leaves, conditions)
    for condition in conditions {
      for leaf in leaves where leaf.kind == .inner {
        if let part = impliedPart(condition, leaf.slots) { conditions.append(part) }
      }
    }
    var cluster = JoinCluster(leaves, conditions, needed: needed) { [unowned self] in self.slots($0) }
    cluster.moveSemiJoins(toKeys: isKey)
    return JoinPlanner(self, cluster, valuesLeft: valuesLeft).plan(wanted: wanted, limit: limit)
  }

  /// - Parameter isDeep: false: the two sides of the join alone, each planned by itself.
  private func relations(
    _ node: LogicalPlan, _ filters: [TypedExpression], _ conditions: inout [TypedExpression], isDeep: Bool
  ) -> [JoinLeaf] {
    var leaves: [JoinLeaf] = []
    conditions = filters
    flatten(node, &leaves, &conditions, [], isDeep: isDeep)
    for index in leaves.indices { leaves[index].slots = leaves[index].plan.slots }
    let all = leaves.reduce(into: SlotSet()) { $0.formUnion($1.slots) }
    for index in leaves.indices {
      let free = binder.freeSlots(of: BoundQuery(plan: leaves[index].plan, columns: []))
      leaves[index].reads = free.intersection(all).subtracting(leaves[index].slots)
    }
    return leaves
  }

  // MARK: What belongs to a cluster

  /// Relations below `node`, as far as there is room for them.
  private func width(_ node: LogicalPlan, _ most: Int) -> Int {
    switch node {
    case .join(.full, _, _, _): return 1
    case .join(_, let left, let right, _):
      guard most > 1 else { return 1 }
      let first = width(left, most - 1)
      return first + width(right, most - first)
    case .filter(let input, let condition) where !condition.callsVolatile: return width(input, most)
    default: return 1
    }
  }

  /// Collects the relations below `node`, and what must hold between them. Conditions are known before the relations below
  /// them: they tell which outer joins are inner ones.
  ///
  /// - Parameter implied: what semi joins compare holds of all their rows, though it is tested nowhere else.
  private func flatten(
    _ node: LogicalPlan, _ leaves: inout [JoinLeaf], _ conditions: inout [TypedExpression],
    _ implied: [TypedExpression], isDeep: Bool
  ) {
    switch narrowed(node, conditions + implied) {
    case .join(.right, let left, let right, let condition):
      flatten(.join(.left, right, left, condition: condition), &leaves, &conditions, implied, isDeep: isDeep)
    // EXISTS and IN become joins in ON as they do in WHERE.
    case .join(.inner, let left, let right, let condition?) where condition.hasSubplan && !condition.callsVolatile:
      flatten(
        .filter(.join(.inner, left, right, condition: nil), condition), &leaves, &conditions, implied, isDeep: isDeep)
    case .join(let kind, let left, let right, let condition) where kind != .full:
      var parts = condition.map { self.parts(of: $0) } ?? []
      let right = kind == .inner || kind == .left ? unbound(right, from: left, &parts) : right
      let rightSlots = right.slots
      if kind == .inner || kind == .left && (conditions + implied).contains(where: { $0.rejectsNulls(rightSlots) }) {
        conditions.add(inner: parts)
        flattenSide(left, &leaves, &conditions, implied, isDeep)
        flattenSide(right, &leaves, &conditions, implied, isDeep)
      } else {
        let anchor = leaves.count
        conditions += takeOuterParts(&parts, of: kind, rightSlots)
        flattenSide(left, &leaves, &conditions, implied + parts.prefix(kind == .semi ? parts.count : 0), isDeep)
        // As a filter of the right side, an EXISTS or IN can become a join there.
        let (own, on) = split(
          parts, acrossRows: { $0.isSubquery && !slots($0).isEmpty && slots($0).isSubset(of: rightSlots) })
        let rows = TypedExpression.conjunction(own).map { LogicalPlan.filter(right, $0) } ?? right
        leaves.append(JoinLeaf(plan: rows, kind: kind, on: on, anchor: anchor))
      }
    case .filter(let input, let condition) where !condition.callsVolatile:
      let (tree, plain) = withoutExistence(input, condition)
      conditions.add(inner: plain)
      flatten(tree, &leaves, &conditions, implied, isDeep: isDeep)
    default: leaves.append(JoinLeaf(plan: node))
    }
  }

  /// `EXISTS (… AND a.kind = 'post')` asks that of a's rows, whatever their partners. What may fail stays behind all that it was.
  private func takeOuterParts(_ on: inout [TypedExpression], of kind: JoinKind, _ right: SlotSet) -> [TypedExpression] {
    guard kind == .semi else { return [] }
    let (outer, rest) = split(on, acrossRows: { part in slots(part).isDisjoint(with: right) && !part.mayFail })
    if !rest.contains(where: \.mayFail) { on = rest }
    return outer
  }

  /// A LATERAL subquery that names the other side only in conditions, without those: they become the join's, which may then be
  /// made by a hash table, or from either side. Not where it computes anything, which it would do for rows without a partner.
  private func unbound(_ right: LogicalPlan, from left: LogicalPlan, _ on: inout [TypedExpression]) -> LogicalPlan {
    if case .scan = right { return right }
    var computes = false
    right.forEachNode { node in
      switch node {
      case .scan, .join(.inner, _, _, _), .filter:
        computes = computes || node.expressions.contains(where: hasCorrelatedSubquery)
      case .project: computes = computes || node.expressions.contains { $0.mayFail }
      default: computes = true
      }
    }
    guard !computes, !binder.freeSlots(of: BoundQuery(plan: right, columns: [])).isDisjoint(with: left.slots),
      right.isRepeatable, let (rows, pulled) = pullUp(right)
    else { return right }
    on += pulled
    return rows
  }

  /// A full join of which `conditions` drop the rows that one side, or each, has alone: it is a join of another kind, which can
  /// be reordered.
  private func narrowed(_ node: LogicalPlan, _ conditions: @autoclosure () -> [TypedExpression]) -> LogicalPlan {
    guard case .join(.full, let left, let right, let condition) = node else { return node }
    return .join(JoinKind.full.narrowed(by: conditions(), left, right), left, right, condition: condition)
  }

  /// A side with more relations than an order can be found for is planned by itself.
  private func flattenSide(
    _ node: LogicalPlan, _ leaves: inout [JoinLeaf], _ conditions: inout [TypedExpression],
    _ implied: [TypedExpression], _ isDeep: Bool
  ) {
    let most = JoinOrder.mostRelations / 2
    if isDeep, leaves.count + width(node, most) <= most {
      flatten(node, &leaves, &conditions, implied, isDeep: true)
    } else {
      leaves.append(JoinLeaf(plan: node))
    }
  }

  /// `a LEFT JOIN b ON a.x = b.y WHERE b.y IS NULL` asks for the rows of a that have no partner.
  private func dropMissing(_ leaf: inout JoinLeaf, _ conditions: inout [TypedExpression], _ needed: SlotSet) {
    guard needed.isDisjoint(with: leaf.slots) else { return }
    let rest = conditions.filter { condition in
      guard case .isNull(let subject, false) = condition.node, let slot = subject.columnSlot, leaf.slots.contains(slot)
      else { return true }
      return !leaf.on.contains { $0.rejectsNulls([slot]) } && !isNeverNull(subject, in: leaf.plan)
    }
    guard rest.count < conditions.count, rest.allSatisfy({ slots($0).isDisjoint(with: leaf.slots) }) else { return }
    conditions = rest
    leaf.kind = .anti
  }

  /// `id IN (SELECT post FROM label WHERE tag = 5) ORDER BY id`: where no row can have two partners that is an inner join, which
  /// the subquery's table may give the order of.
  private func letLead(_ leaf: inout JoinLeaf, _ conditions: inout [TypedExpression], by key: FrameSlot) {
    guard leaf.kind == .semi, case .filter = leaf.plan,
      !fixedColumns(of: leaf.slots, by: leaf.on, { $0.withoutRelabel.columnSlot == key }).isEmpty
    else { return }
    makeInner(&leaf, &conditions, leastKeys: 2)
  }

  /// Whether a semi join could not begin with its right side, as an inner one can: it asks more than equalities, or asks them of
  /// several relations.
  private func isTangled(_ leaf: JoinLeaf, among leaves: [JoinLeaf]) -> Bool {
    let shared = leaf.on.filter { !slots($0).isSubset(of: leaf.slots) }
    // An inner join may ask these of rows that have no partner.
    guard !shared.contains(where: { $0.mayNeedGuard || slots($0).isDisjoint(with: leaf.slots) }) else { return false }
    let (read, tested) = (slots(shared), slots(shared.filter { !$0.isJoinEquality }))
    let others = leaves.filter { $0.slots != leaf.slots && !$0.slots.isDisjoint(with: read) }
    // All of a table is not worth beginning with, unless it is much the smaller.
    if shared.count == leaf.on.count, case .scan(let own) = leaf.plan,
      others.allSatisfy({ $0.plan.scannedTable.map(rows(of:)) ?? .infinity < Cost.fetch * rows(of: own) })
    {
      return false
    }
    return others.allSatisfy { $0.kind == .inner }
      && (others.count > 1 || others.contains { !$0.slots.isDisjoint(with: tested) })
  }

  /// Of a semi join with a table, if equalities give a unique key of it.
  private func makeInner(_ leaf: inout JoinLeaf, _ conditions: inout [TypedExpression], leastKeys: Int) {
    var (rows, all) = (leaf.plan, leaf.on)
    if case .filter(let input, let condition) = rows { (rows, all) = (input, parts(of: condition) + leaf.on) }
    guard !leaf.isLateral, case .scan(let scan) = rows, !all.contains(where: { $0.callsVolatile || $0.isSubquery })
    else { return }
    let known = fixedColumns(of: leaf.slots, by: all) { _ in true }
    guard known.count >= leastKeys, areUnique(known.map { .column($0, binder.slotTypes[$0]) }, in: rows) else { return }
    leaf = JoinLeaf(plan: .scan(scan), slots: leaf.slots)
    conditions += all
  }

  /// `a LEFT JOIN b ON b.key = a.x` has each row of a once: where nothing else reads b, as with many views, it is not joined.
  private func dropUnread(_ leaves: inout [JoinLeaf], _ needed: SlotSet) {
    for index in leaves.indices.reversed() where leaves[index].kind == .left {
      let leaf = leaves[index]
      guard needed.isDisjoint(with: leaf.slots), hasOnePartner(leaf),
        leaves.indices.allSatisfy({
          $0 == index || leaves[$0].reads.union(slots(leaves[$0].on)).isDisjoint(with: leaf.slots)
        })
      else { continue }
      leaves.drop(at: index)
    }
  }

  /// Whether the join's condition gives every column of a unique key. That of a table with members may not hold for all of them.
  private func hasOnePartner(_ leaf: JoinLeaf) -> Bool {
    guard !leaf.on.contains(where: \.callsVolatile) else { return false }
    let known = KeyConditions.find(leaf.on.map(\.withoutRelabelledOperands), own: leaf.slots) { self.slots($0) }
    return areUnique(known.filter { $0.bound?.isSingle == true }.map(\.subject), in: leaf.plan)
      && (leaf.plan.scannedTable != nil || leaf.plan.isRepeatable)
  }

  /// Whether no two rows are equal in all of `known`.
  func areUnique(_ known: [TypedExpression], in rows: LogicalPlan) -> Bool {
    guard !StackGuard.isLow else { return false }
    switch rows {
    case .filter(let input, _), .sort(let input, _): return areUnique(known, in: input)
    case .project(let input, let items):
      let own = Dictionary(items.map { ($0.slot, $0.expression) }, uniquingKeysWith: { a, _ in a })
      return areUnique(known.map { $0.columnSlot.flatMap { own[$0] } ?? $0 }, in: input)
    case .common(let id, let slots, _): return inlined(id, slots).map { areUnique(known, in: $0) } ?? false
    case .aggregate(let node) where node.sets.count == 1:
      return node.keys.allSatisfy { key in known.contains { $0.columnSlot == key.slot } }
    case .distinct(_, let keys): return keys.allSatisfy { key in known.contains { $0.isSame(as: key) } }
    case .setOperation(let node) where !node.all:
      return SlotSet(node.slots).isSubset(of: SlotSet(known.compactMap(\.columnSlot)))
    case .scan(let scan) where scan.asOf == nil && (scan.isOnly || !binder.catalog.hasMembers(scan.table)):
      return scan.table.indexes.contains { index in
        index.refusesDuplicates && index.predicate == nil
          && index.keys.allSatisfy { key in known.contains { isSubject($0, key, scan) } }
      }
    default: return false
    }
  }

  /// What `(a.x = 1 AND b.y = 2) OR (a.x = 3 AND b.y = 4)` says of one relation alone: it is tested there already.
  func impliedPart(_ condition: TypedExpression, _ relation: SlotSet) -> TypedExpression? {
    guard case .or(let arms) = condition.node, !condition.callsVolatile else { return nil }
    let used = slots(condition)
    guard !used.isDisjoint(with: relation), !used.isSubset(of: relation) else { return nil }
    var parts: [TypedExpression] = []
    for arm in arms {
      // With what reads no row, which may keep the rest from failing.
      let own = arm.conjuncts.filter { slots($0).isSubset(of: relation) && !hasCorrelatedSubquery($0) }
      guard own.contains(where: { !slots($0).isEmpty }), let part = TypedExpression.conjunction(own) else { return nil }
      parts.append(part)
    }
    return TypedExpression(.or(parts), .bool)
  }
}
