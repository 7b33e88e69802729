internal import Platform
internal import Values

// `WITH p AS (SELECT 7 AS shop) … FROM purchase, p WHERE p.shop IS NULL OR purchase.shop = p.shop`: a row that only names values.
// Conditions get the values themselves, which decide ORs, and choose indexes and partitions.

extension Planner {
  /// In a chain of such rows each value holds the one before, and would outgrow the stack.
  private static let mostValueParts = 64

  func useNamedValues(_ leaves: inout [JoinLeaf], _ conditions: inout [TypedExpression], needed: SlotSet) {
    for index in leaves.indices.reversed() where leaves[index].kind == .inner && !leaves[index].isLateral {
      guard let values = namedValues(of: leaves[index].plan) else { continue }
      let own = leaves[index].slots
      func reads(_ condition: TypedExpression) -> Bool { !slots(condition).isDisjoint(with: own) }
      // `UPDATE … FROM (VALUES ($1, $2))` is a lookup, whatever the values.
      guard
        needed.isDisjoint(with: own)
          || (conditions + leaves.flatMap(\.on)).contains(where: { $0.equated == nil && reads($0) })
      else { continue }
      func told(_ condition: TypedExpression) -> [TypedExpression] {
        // Without a column it would be asked of other rows than it is.
        guard reads(condition), !condition.callsVolatile, canReplace(values, in: condition) else { return [condition] }
        return parts(of: substitute(condition, values))
      }
      // What may fail stays behind what may be there to guard it: a table's own conditions, and the other parts of an ON.
      conditions = conditions.filter { !reads($0) } + conditions.filter(reads).flatMap(told)
      for other in leaves.indices where !leaves[other].on.contains(where: \.mayFail) {
        leaves[other].on = leaves[other].on.flatMap(told)
      }
      let read = leaves.reduce(needed.union(slots(conditions))) { $0.union($1.reads).union(slots($1.on)) }
      // An outer join needs a left side.
      if read.isDisjoint(with: own), index > 0 || leaves.dropFirst().first?.kind == .inner { leaves.drop(at: index) }
    }
  }

  /// Nil unless there is exactly one row, whose columns may be computed any number of times.
  private func namedValues(of rows: LogicalPlan) -> [FrameSlot: TypedExpression]? {
    var (input, items) = (LogicalPlan.oneRow, [(slot: FrameSlot, expression: TypedExpression)]())
    switch rows {
    case .oneRow: return [:]
    case .project(let below, let own): (input, items) = (below, own)
    case .values(let list, let slots) where list.count == 1: items = zip(slots, list[0]).map { ($0, $1) }
    case .function(let function) where function.slots.count == 1:
      guard case .scalar(let value)? = function.items.first?.call else { return nil }
      items = [(function.slots[0], value)]
    case .common(let id, let slots, _):
      guard case .query(let query) = binder.commonTables[id].body, binder.commonTables[id].materialized != true else {
        return nil
      }
      (input, items) = (query.plan, zip(slots, query.columns).map { ($0, $1.expression) })
    default: return nil
    }
    guard !StackGuard.isLow, !mustStop(), binder.routineVolatility != .volatile, var values = namedValues(of: input)
    else { return nil }
    for (slot, written) in items {
      guard isMovable(written), written.type.id == binder.slotTypes[slot].id, canReplace(values, in: written),
        case let value = folded(substitute(written, values)), !value.hasMoreParts(than: Self.mostValueParts),
        isCheap(value)
      else { return nil }
      values[slot] = value
    }
    return values
  }

  /// Whether a condition does not compute it for each row.
  private func isCheap(_ value: TypedExpression) -> Bool {
    switch value.node {
    case .constant, .parameter: true
    case .cast(let inner, _) where !inner.isColumn && inner.children.isEmpty: isCheap(inner)
    default: SteadyValue.isKept(value)
    }
  }

  func hasOneRowAtMost(_ node: PlanNode) -> Bool {
    guard !StackGuard.isLow else { return false }
    switch node.kind {
    case .oneRow, .aggregate(_, _, .plain): return true
    case .scan(let plan): return plan.path.isPoint
    case .values(let rows, _): return rows.count == 1
    case .function(let function): return function.items.allSatisfy { if case .scalar = $0.call { true } else { false } }
    case .limit(_, let count?, _, nil): return count.constantValue == .int(1)
    case .project(let input, _), .filter(let input, _), .gate(let input, _), .lock(_, let input):
      return hasOneRowAtMost(input)
    case .common(let id, _, _):
      switch commonTables[id]?.body {
      case .query(let rows, _): return hasOneRowAtMost(rows)
      case .modification(let modification): return hasOneRowAtMost(modification.source)
      case nil: return false
      }
    default: return false
    }
  }
}
