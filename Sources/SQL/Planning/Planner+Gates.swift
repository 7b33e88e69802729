internal import Values

// A condition that reads nothing of some rows lets all of them through or none, and is asked before the first is read.
//
// 1. One that reads no row at all, as `current_user = 'admin'`, is asked there alone.
// 2. One that reads the row around, as `c.kind = 'post'` in a subquery or an outer join, is also tested where it is written.
//    What stands before it there may keep it from failing, so its gate opens for an error.

extension Planner {
  /// - Parameters:
  ///   - own: the slots of the rows.
  ///   - rows: plans them, under the conditions that are left.
  func gated(
    by conditions: [TypedExpression], over own: @autoclosure () -> SlotSet, _ rows: ([TypedExpression]) -> PlanNode
  ) -> PlanNode {
    func isOnce(_ part: TypedExpression) -> Bool {
      guard !part.contains(\.isColumn), part.constantValue == nil, !part.callsVolatile else { return false }
      let own = own()
      return !own.isEmpty && slots(part).isDisjoint(with: own)
    }
    // Behind what is false nothing is computed.
    let steady = conditions.prefix { !$0.isNeverTrue }.filter(isOnce)
    let others = steady.isEmpty ? conditions : conditions.filter { !isOnce($0) }
    var node = rows(others)
    if !isComputedOnce, !others.isEmpty, node.cost > 0 {
      node = spared(node, unless: others, over: own(), isRepeatable: !others.contains(where: \.callsVolatile))
    }
    guard !steady.isEmpty, let once = TypedExpression.conjunction(ordered(steady)) else { return node }
    return node.behindGate(once)
  }

  /// `node`, unread where one of the conditions is not true that its rows have yet to pass.
  ///
  /// - Parameter isRepeatable: whether nobody counts on their being computed.
  func spared(
    _ node: PlanNode, unless conditions: [TypedExpression], over own: SlotSet, isRepeatable: @autoclosure () -> Bool
  ) -> PlanNode {
    // After an error, a subquery or a function of the user's may be half done.
    let early = conditions.filter { part in
      part.constantValue == nil && !part.hasSubplan && slots(part).isDisjoint(with: own) && !part.isSlow
        && !part.callsRoutines { _ in true }
    }
    guard let condition = TypedExpression.conjunction(early), isRepeatable() else {
      return node
    }
    var gate = node.behindGate(condition)
    gate.opensForErrors = true
    return gate
  }

  /// Whether a column is to equal two constants, or one that its list lacks: `state = 'open'` over a view of what is done.
  func excludeEachOther(_ conditions: [TypedExpression]) -> Bool {
    guard conditions.count > 1 else { return false }
    var known: [FrameSlot: Datum] = [:]
    for condition in conditions {
      // Of other kinds, different values may be equal.
      guard let (column, other) = condition.transitivelyEqual, let value = other.constantValue,
        let slot = column.withoutRelabel.columnSlot, case let kind = ValueOrder(column.type.id)?.kind,
        kind == .int || kind == .bytes
      else { continue }
      if let before = known.updateValue(value, forKey: slot), before != value { return true }
    }
    guard !known.isEmpty else { return false }
    return conditions.contains { condition in
      guard case .inList(let column, let list, let function, false) = condition.node,
        let value = column.withoutRelabel.columnSlot.flatMap({ known[$0] })
      else { return false }
      return list.allSatisfy { item in
        item.constantValue.map { $0 != value } == true && ValueOrder(item.type.id) == ValueOrder(column.type.id)
          && function.comparison(column.type.id, item.type.id) == .equal
      }
    }
  }
}

extension PlanNode {
  func behindGate(_ condition: TypedExpression) -> PlanNode {
    PlanNode(.gate(self, condition), rows: rows, startup: startup, cost: cost, order: order)
  }
}
