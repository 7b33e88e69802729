internal import Values

// Long columns that are only passed on. `SELECT * FROM article ORDER BY score LIMIT 10` needs ten bodies: sorts, joins and limits get
// the rows' keys in their place, and the columns are fetched for the rows that are left.
//
//   Nested Loop Left Join ─┬─ Limit ── Sort ── Seq Scan, of abridged rows (Execution/LongRows.swift)
//                          └─ Tid Scan, of the long columns
//
// Which columns are long the table's sample tells. A key that an outer join has made null finds no row.

extension Planner {
  func hasLongRows(_ table: TableDescriptor) -> Bool { known(table)?.sample.hasAbridged == true }

  /// What it costs to read the long columns of a row that has passed.
  func longCost(_ scan: TableScan, _ needed: SlotSet) -> Double {
    guard let sample = known(scan.table)?.sample, sample.hasAbridged else { return 0 }
    return places(needed, scan).reduce(0) { $0 + sample.cut($1, of: scan.table).sizeBytes * Cost.longByte }
  }

  /// The plan that `make` gives for `needed`, or one that fetches long columns behind it, if that costs clearly less.
  func withLongColumns(of node: LogicalPlan, needed: SlotSet, _ make: (SlotSet) -> PlanNode) -> PlanNode {
    let plain = make(needed)
    guard hasLongColumns, !isPuttingOff, case let late = passedOn(by: node, needed), !late.isEmpty else { return plain }
    // Else limits within limits would be planned twice as often at each step.
    isPuttingOff = true
    defer { isPuttingOff = false }
    var result = make(late.reduce(needed) { $0.subtracting($1.slots).union([$1.key]) })
    for (table, key, slots) in late {
      var scan = table
      (scan.keySlot, scan.guards) = (nil, [])
      let path = AccessPath(identities: .equal(RowIdentity.expression(key: key, of: scan.table)))
      let fetch = PlanNode(
        .scan(scanPlan(scan, path, nil, needed: slots)), rows: 1, cost: Cost.point + longCost(scan, slots))
      result = PlanNode(
        .nestedLoop(.left, outer: result, inner: fetch, condition: nil, innerSlots: slots.sorted()), rows: result.rows,
        startup: result.startup, cost: result.cost + max(result.rows, 1) * fetch.cost, order: result.order)
    }
    // A join may give many more rows than it is expected to, each of which would be fetched.
    return 1.5 * result.cost < plain.cost ? result : plain
  }

  /// The tables with long columns that are needed above `node`, and by nothing in it.
  private func passedOn(by node: LogicalPlan, _ needed: SlotSet) -> [(table: TableScan, key: FrameSlot, slots: SlotSet)]
  {
    var (open, scans, unread, isReducing) = ([(node, true)], [TableScan](), needed, false)
    while let (next, passesKeys) = open.popLast() {
      unread = unread.subtracting(slots(next.expressions))
      var passesOn = passesKeys
      switch next {
      case .scan(let scan): if passesKeys { scans.append(scan) }
      case .filter(_, let condition): isReducing = isReducing || condition.hasSubplan
      case .project, .sort: break
      case .join, .distinct, .window, .limit: isReducing = true
      case .common(let id, _, _): unread = unread.subtracting(binder.freeSlots(ofCommonTable: id))
      // A row that is locked may be a newer one than the snapshot's.
      default: passesOn = false
      }
      open += next.inputs.map { ($0, passesOn) }
    }
    guard isReducing else { return [] }
    return scans.compactMap { scan in
      guard let key = scan.possibleKeySlot, scan.keySlot == nil, let sample = known(scan.table)?.sample,
        scan.isOnly || !binder.catalog.hasMembers(scan.table)
      else { return nil }
      let long = places(unread, scan).filter { sample.cut($0, of: scan.table).fraction > 0 }
      return long.isEmpty ? nil : (scan, key, SlotSet(long.map { scan.base + $0 }))
    }
  }
}

extension AccessPath {
  /// Whether it is such a fetch: no condition of the statement's names its row.
  var fetchesLongColumns: Bool { identities != nil && conditions.isEmpty }
}
