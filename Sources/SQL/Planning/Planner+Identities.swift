internal import Values

// `WHERE ctid = …`: a row's identity is its key (Values/Types/RowIdentity.swift).

extension Planner {
  /// The rows that a condition names by `ctid`; nil if none does.
  func byIdentities(
    _ scan: TableScan, key: FrameSlot, needed: SlotSet, filters: [TypedExpression]
  ) -> PlanNode? {
    let own = SlotSet(scan.columnSlots).union([key])
    let conditions = KeyConditions.find(filters, own: own) { self.slots($0) }
    guard let found = conditions.first(where: { $0.isExact && $0.bound != nil && RowIdentity.isIdentity($0.subject) })
    else { return nil }
    var scan = scan
    scan.keySlot = key
    if !scan.isOnly, binder.catalog.hasMembers(scan.table) {
      // The named table decides how a key is shown.
      let hasRowNumber = scan.table.primaryIndex == nil
      guard binder.catalog.members(of: scan.table).allSatisfy({ ($0.primaryIndex == nil) == hasRowNumber }) else {
        return nil
      }
      return members(of: scan, needed: needed, filters: filters, wanted: [], limit: nil)
    }
    var rest = filters
    let path = AccessPath(identities: found.bound, conditions: [rest.remove(at: found.conjunct)])
    let (below, above) = split(rest) { !$0.contains(key) }
    let filter = TypedExpression.conjunction(scan.guards + ordered(below))
    let rows = Double(found.count)
    let plan = scanPlan(scan, path, filter, needed: needed.union(slots(above)))
    return filtered(PlanNode(.scan(plan), rows: rows, cost: rows * Cost.point), above)
  }
}
