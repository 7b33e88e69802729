internal import Platform
internal import Syntax
internal import Values

// The inner side of a join that is read anew for each row of the other.

extension Planner {
  /// The right side as a scan whose bounds come from the left row; nil if no index helps.
  func lookup(
    _ right: LogicalPlan, needed: SlotSet, filters: [TypedExpression]
  ) -> PlanNode? {
    switch right {
    case .scan(var scan):
      if let key = scan.keySlot ?? scan.possibleKeySlot {
        // The key is known when the row has passed the scan's own filter.
        guard !slots(filters).contains(key) else {
          return byIdentities(scan, key: key, needed: needed, filters: filters).flatMap { isLookup($0) ? $0 : nil }
        }
        if needed.contains(key) { scan.keySlot = key }
      }
      let node = read(scan, needed: needed, filters: filters, wanted: [], limit: nil)
      return isLookup(node) ? node : nil
    case .system:
      let node = plan(right, needed: needed, filters: filters)
      return isLookup(node) ? node : nil
    case .filter(let input, let condition) where !condition.callsVolatile:
      var all = filters
      all.add(inner: parts(of: condition))
      return lookup(input, needed: needed, filters: all)
    case .project(let input, let items):
      let own = Dictionary(items.map { ($0.slot, $0.expression) }, uniquingKeysWith: { a, _ in a })
      guard filters.allSatisfy({ canReplace(own, in: $0) }) else { return nil }
      let substituted = filters.map { substitute($0, own) }
      let kept = items.filter { needed.contains($0.slot) }
      guard !items.contains(where: { $0.expression.callsVolatile }),
        let inner = lookup(input, needed: needed.union(slots(kept.map(\.expression))), filters: substituted)
      else { return nil }
      guard !kept.isEmpty else { return inner }
      return PlanNode(
        .project(inner, kept), rows: inner.rows, startup: inner.startup, cost: inner.cost + inner.rows * Cost.test)
    case .common(let id, let slots, _):
      guard !StackGuard.isLow else { return nil }
      return inlined(id, slots).flatMap { lookup($0, needed: needed, filters: filters) }
    case .setOperation(let operation) where operation.kind == .union && operation.all:
      return lookup(operation, needed: needed, filters: filters)
    default: return nil
    }
  }

  /// In each part of a UNION ALL.
  private func lookup(_ operation: SetOperationNode, needed: SlotSet, filters: [TypedExpression]) -> PlanNode? {
    var found: [(plan: PlanNode, columns: [TypedExpression])] = []
    for part in parts(of: operation) {
      let map = Dictionary(zip(operation.slots, part.columns), uniquingKeysWith: { a, _ in a })
      guard filters.allSatisfy({ canReplace(map, in: $0) }) else { return nil }
      let own = filters.map { substitute($0, map) }
      let columns = zip(operation.slots, part.columns).map { needed.contains($0) ? $1 : .constant(.null, $1.type) }
      guard !part.columns.contains(where: \.callsVolatile),
        let node = lookup(part.plan, needed: slots(columns), filters: own)
      else { return nil }
      found.append((node, columns))
    }
    return PlanNode(
      .append(found, slots: operation.slots), rows: found.reduce(0) { $0 + $1.plan.rows },
      cost: found.reduce(0) { $0 + $1.plan.cost })
  }

  /// Whether a scan reads other rows for each row of the left side.
  func isLookup(_ node: PlanNode) -> Bool {
    switch node.kind {
    case .scan(let plan):
      guard node.hasBounds else { return false }
      // One tenant's rows may be so few that no index beats going over them.
      if !plan.path.equal.isEmpty, plan.path.equal.allSatisfy(\.isSingle), !plan.testedEqualities.isEmpty {
        return true
      }
      // Other bounds that do not depend on the left row would make it read the same rows again and again.
      let own = plan.scan.slots
      return plan.path.conditions.contains { !slots($0).isSubset(of: own) }
    case .system(let scan): return scan.keys.contains { !slots($0.value).isEmpty }
    case .members(let members): return members.parts.allSatisfy { isLookup($0.plan) }
    case .project(let input, _), .filter(let input, _), .gate(let input, _), .distinct(let input, _, _, _):
      return isLookup(input)
    // The arms of an OR, which all have bounds.
    case .append(let arms, []): return arms.contains { isLookup($0.plan) }
    case .append(let parts, _): return parts.allSatisfy { isLookup($0.plan) }
    default: return false
    }
  }

  /// Whether a lookup would test `x IN (SELECT …)` by computing all rows of the subquery, where a join could search for one.
  func asksWholeSubquery(_ rows: LogicalPlan) -> Bool {
    switch rows {
    case .project(let input, _): return !joinedSubqueries.isEmpty && asksWholeSubquery(input)
    case .filter(let input, let condition) where !joinedSubqueries.isEmpty:
      return asksWholeSubquery(input)
        || condition.conjuncts.contains { part in
          guard case .subplan(let id, _, _) = part.node else { return false }
          return joinedSubqueries.contains(id) && binder.subqueries[id].outer.isEmpty
        }
    default: return false
    }
  }

  /// A lookup in joins, groups and whatever else a view or subquery is made of: the conditions go down into it as far as they
  /// can. Nil where that spares little.
  ///
  /// - Parameter whole: what reading all of it costs.
  func lookup(derived right: LogicalPlan, whole: Double, needed: SlotSet, filters: [TypedExpression])
    -> PlanNode?
  {
    // It is planned again for each way to reach it, and so is what lies within.
    guard whole > 10 * Cost.leastRows, lookupDepth < 2 || deepLookupsLeft > 0,
      right.scannedTable == nil || asksWholeSubquery(right), right.isRepeatable
    else {
      return nil
    }
    if lookupDepth >= 2 { deepLookupsLeft -= 1 }
    lookupDepth += 1
    defer { lookupDepth -= 1 }
    let node = plan(right, needed: needed, filters: filters)
    return node.cost < whole / 4 ? node : nil
  }

  /// Whether a condition may be asked of `rows` before equal ones are put together. That of a join is written for the groups: it
  /// must neither tell their rows apart, nor fail of those that HAVING drops.
  func mayPrecedeGroups(_ condition: TypedExpression, of rows: SlotSet) -> Bool {
    lookupDepth == 0 || slots(condition).isSubset(of: rows)
      || !condition.contains { !$0.onlyCompares && !slots($0).isDisjoint(with: rows) }
  }
}
