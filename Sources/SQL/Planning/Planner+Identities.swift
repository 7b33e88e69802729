internal import Values

// `WHERE ctid = …`: a row's identity is its key (Values/Types/RowIdentity.swift).

extension Planner {
  /// The rows that a condition names by `ctid`; nil if none does.
  func byIdentities(
    _ scan: TableScan, key: FrameSlot, needed: SlotSet, filters: [TypedExpression]
  ) -> PlanNode? {
    guard scan.isOnly || !binder.catalog.hasMembers(scan.table) else { return nil }
    let own = SlotSet(scan.columnSlots).union([key])
    let conditions = KeyConditions.find(filters, own: own) { self.slots($0) }
    guard let found = conditions.first(where: { $0.isExact && $0.bound != nil && RowIdentity.isIdentity($0.subject) })
    else { return nil }
    var rest = filters
    let path = AccessPath(identities: found.bound, conditions: [rest.remove(at: found.conjunct)])
    let (below, above) = split(rest) { !$0.contains(key) }
    var scan = scan
    scan.keySlot = key
    let filter = TypedExpression.conjunction(scan.guards + ordered(below))
    let rows = Double(found.count)
    let plan = scanPlan(scan, path, filter, needed: needed.union(slots(above)))
    return filtered(PlanNode(.scan(plan), rows: rows, cost: rows * Cost.point), above)
  }
}
