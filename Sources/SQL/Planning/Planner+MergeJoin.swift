internal import Syntax
internal import Values

// Joins of sides that come in the order of their keys (Execution/MergeJoinSource.swift).

package struct MergeJoinPlan: Sendable {
  typealias Key = (left: SortKey, right: SortKey)

  /// Inner, left, full, semi or anti.
  var kind: JoinKind
  var keys: [Key]
  var condition: TypedExpression?
  /// What the condition and the operators above read.
  var leftSlots: [FrameSlot]
  var rightSlots: [FrameSlot]
}

extension Planner {
  /// How sides are merged of which the left one comes in `order`; nil if that is none of their keys.
  ///
  /// - Parameter isSame: whether an expression of the order has the value of a key.
  func mergePlan(
    _ kind: JoinKind, along order: [SortKey], _ leftSlots: SlotSet, _ rightSlots: SlotSet,
    _ conditions: [TypedExpression], needed: SlotSet,
    isSame: (TypedExpression, HashKey) -> Bool = { $0.withoutRelabel.isSame(as: $1.probe.withoutRelabel) }
  ) -> MergeJoinPlan? {
    guard mayMerge, !order.isEmpty else { return nil }
    var rest = conditions.map { (condition: $0, key: hashKey($0, leftSlots, rightSlots)) }
    var keys: [MergeJoinPlan.Key] = []
    for own in order {
      guard let place = rest.firstIndex(where: { $0.key.map { isSame(own.expression, $0) } ?? false }),
        let key = rest.remove(at: place).key
      else { break }
      keys.append((own.by(key.probe.withoutRelabel), own.by(key.build.withoutRelabel)))
    }
    guard !keys.isEmpty else { return nil }
    let others = rest.map(\.condition)
    let used = needed.union(slots(others))
    let plan = MergeJoinPlan(
      kind: kind, keys: keys, condition: TypedExpression.conjunction(ordered(others)),
      leftSlots: leftSlots.intersection(used).sorted(), rightSlots: rightSlots.intersection(used).sorted())
    // It tries all pairs of one key, where a hash join would search by the rest.
    let isNarrowed = rest.contains { $0.key != nil } || Band(plan.condition, kept: plan.rightSlots) != nil
    return !isNarrowed || keys.contains { isKey($0.left.expression) || isKey($0.right.expression) } ? plan : nil
  }

  /// Both sides must be in the order of their keys.
  func mergeJoin(_ plan: MergeJoinPlan, _ left: PlanNode, _ right: PlanNode, rows: Double) -> PlanNode {
    let keys = keyCounts(plan, left, right)
    let pairs = plan.condition == nil ? 0 : left.rows * right.rows / max(keys.left, keys.right)
    // As for a hash join, a few for each row do not count.
    let trying = max(0, pairs - 8 * max(left.rows, right.rows)) * Cost.pair
    return PlanNode(
      .mergeJoin(plan, left: left, right: right), rows: rows, startup: left.startup + right.startup,
      cost: left.cost + right.cost + (left.rows + right.rows) * Cost.merge + trying + rows * Cost.output,
      order: plan.kind == .full ? [] : left.order)
  }

  /// How many different keys each side has.
  func keyCounts(_ plan: MergeJoinPlan, _ left: PlanNode, _ right: PlanNode) -> (left: Double, right: Double) {
    (groups(plan.keys.map(\.left.expression), of: left.rows), groups(plan.keys.map(\.right.expression), of: right.rows))
  }

  /// A side planned once more, for an order; nil where that would double within doubles.
  func replanned(_ rows: LogicalPlan, in order: [SortKey], needed: SlotSet, filters: [TypedExpression], limit: Double?)
    -> PlanNode?
  {
    guard rows.scannedTable != nil || spendOnReplanning() else { return nil }
    let node = plan(rows, needed: needed, filters: filters, wanted: order, limit: limit)
    return Planner.satisfies(node.order, order) ? node : sorted(node, order, saved: rows.slots.intersection(needed))
  }
}

extension SortKey {
  /// The same order of something else.
  func by(_ other: TypedExpression) -> SortKey { SortKey(other, descending: descending, nullsFirst: nullsFirst) }
}

extension PlanNode {
  /// What its first rows cost; all, without a limit.
  func cost(of limit: Double?) -> Double { cost(ofFraction: (limit ?? .infinity) / max(rows, 1)) }
  func cost(ofFraction fraction: Double) -> Double { startup + (cost - startup) * min(1, fraction) }
}
