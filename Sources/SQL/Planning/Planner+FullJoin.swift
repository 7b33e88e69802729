internal import Syntax
internal import Values

extension Planner {
  /// A full join, whose sides are planned each by itself, and then hashed or merged.
  func full(
    _ left: LogicalPlan, _ right: LogicalPlan, _ condition: TypedExpression?, needed: SlotSet,
    filters: [TypedExpression], wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    let conditions = condition.map { parts(of: $0) } ?? []
    let above = needed.union(slots(filters))
    let inner = above.union(slots(conditions))
    let (leftSlots, rightSlots) = (left.slots, right.slots)
    // Both sides are padded with nulls: nothing can be tested below but what they are joined by.
    let below = filters.compactMap { ofEachSide($0, conditions, leftSlots, rightSlots) }
    let a = plan(left, needed: inner, filters: below.map(\.left))
    let b = plan(right, needed: inner, filters: below.map(\.right))
    let rows = a.rows + b.rows
    guard !conditions.contains(where: \.isNeverTrue) else {
      let sides = [(a, leftSlots), (b, rightSlots)]
      return filtered(oneAfterTheOther(sides, above.intersection(leftSlots.union(rightSlots)).sorted()), filters)
    }
    let hashed = filtered(
      joinedAsWhole(.full, a, leftSlots, b, rightSlots, conditions, rows: rows, needed: inner), filters)
    guard mayMerge, rows >= 2 * Cost.leastRows, binder.routineVolatility != .volatile,
      LogicalPlan.join(.full, left, right, condition: condition).isRepeatable
    else { return hashed }

    let keys = conditions.compactMap { hashKey($0, leftSlots, rightSlots) }
    let asked = wanted.map { want in
      keys.first { want.expression.isEither($0.probe, $0.build) }.map { want.by($0.probe) }
    }
    .prefix { $0 != nil }.compactMap(\.self)
    let order =
      asked.isEmpty ? a.order.prefix { own in keys.contains { $0.probe.isSame(as: own.expression) } } : asked[...]
    let others = keys.filter { key in !order.contains { $0.expression.isSame(as: key.probe) } }.map {
      SortKey($0.probe)
    }
    guard let merge = mergePlan(.full, along: order + others, leftSlots, rightSlots, conditions, needed: above) else {
      return hashed
    }
    // What a filter lets through may come late, or never.
    let taken = below.count == filters.count && (wanted.isEmpty || !asked.isEmpty) ? limit : nil
    func side(_ known: PlanNode, _ rows: LogicalPlan, _ order: [SortKey], _ filters: [TypedExpression]) -> PlanNode? {
      if Planner.satisfies(known.order, order) { return known }
      return taken == nil && asked.isEmpty
        ? nil : replanned(rows, in: order, needed: inner, filters: filters, limit: taken)
    }
    guard let x = side(a, left, merge.keys.map(\.left), below.map(\.left)),
      let y = side(b, right, merge.keys.map(\.right), below.map(\.right))
    else { return hashed }
    var merged = filtered(mergeJoin(merge, x, y, rows: rows), filters)
    merged.order = zip(wanted.prefix(asked.count), merge.keys).prefix {
      $0.expression.isEither($1.left.expression, $1.right.expression)
    }.map(\.0)
    func cost(_ node: PlanNode) -> Double {
      if Planner.satisfies(node.order, wanted) { return node.cost(of: taken) }
      let byHeap = limit.map { node.cost + node.rows * max($0, 2).logarithm * Cost.compare }
      return min(sorted(node, wanted, saved: []).cost(of: taken), byHeap ?? .infinity)
    }
    return cost(merged) < cost(hashed) ? merged : hashed
  }

  /// `ON false`: the rows of each side, with nulls for the other.
  private func oneAfterTheOther(_ sides: [(rows: PlanNode, own: SlotSet)], _ needed: [FrameSlot]) -> PlanNode {
    var members = MembersPlan()
    for (side, own) in sides {
      let nulls = needed.filter { !own.contains($0) }.map {
        (slot: $0, expression: TypedExpression.constant(.null, binder.slotTypes[$0]))
      }
      members.parts.append(MembersPlan.Part(plan: PlanNode(.project(side, nulls), rows: side.rows, cost: side.cost)))
    }
    return PlanNode(
      .members(members), rows: sides.reduce(0) { $0 + $1.rows.rows }, startup: sides[0].rows.startup,
      cost: sides.reduce(0) { $0 + $1.rows.cost })
  }

  /// A comparison of the column that USING makes of two, as it holds of each.
  private func ofEachSide(
    _ filter: TypedExpression, _ conditions: [TypedExpression], _ left: SlotSet, _ right: SlotSet
  ) -> (left: TypedExpression, right: TypedExpression)? {
    guard case .call(let function, let operands) = filter.node, case .compare? = function.intrinsic,
      case .coalesce(let merged) = operands[0].node, merged.count == 2, let x = merged[0].columnSlot,
      let y = merged[1].columnSlot, left.contains(x), right.contains(y), slots(operands[1]).isEmpty,
      operands[1].volatility != .volatile
    else { return nil }
    let isJoinedBy = conditions.contains { condition in
      guard case .call(let equality, let pair) = condition.node, case .compare(.equal, _)? = equality.intrinsic else {
        return false
      }
      return Set(pair.map(\.columnSlot)) == [x, y]
    }
    let sides = merged.map { TypedExpression(.call(function, [$0, operands[1]]), filter.type) }
    return isJoinedBy ? (sides[0], sides[1]) : nil
  }
}

extension TypedExpression {
  /// Whether it is the one of two that is not null, as USING makes it.
  fileprivate func isEither(_ a: TypedExpression, _ b: TypedExpression) -> Bool {
    guard case .coalesce(let parts) = node, parts.count == 2 else { return false }
    return [a, b].allSatisfy { own in parts.contains { $0.withoutRelabel.isSame(as: own.withoutRelabel) } }
  }
}
