internal import Values

extension Planner {
  /// A system relation. Every column of numbers or names is as if it had an index (SystemRows.swift).
  func system(
    _ relation: SystemRelation, _ own: [FrameSlot], alias: String, needed: SlotSet, filters: [TypedExpression]
  ) -> PlanNode {
    let read = needed.union(slots(filters))
    var scan = SystemScan(
      relation: relation, slots: own, alias: alias, places: own.indices.filter { read.contains(own[$0]) })
    for condition in KeyConditions.find(filters.map(\.withoutRelabelledOperands), own: SlotSet(own), slots: slots) {
      guard case .equal(let value) = condition.kind, let place = condition.subject.columnSlot.flatMap(own.firstIndex),
        [TypeID.int8, .oid, .text].contains(where: { KeyConditions.isCompatible(condition.subject.type.id, with: $0) })
      else { continue }
      scan.keys.append((place, value))
    }
    var node = filtered(PlanNode(.system(scan), rows: 100, cost: 200), filters)
    if !scan.keys.isEmpty { node.cost = 5 }
    return node
  }
}
