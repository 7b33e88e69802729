internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// The rows that have the items that the conditions need.
final class ItemScanSource: TableSource {
  private let conditions: [(condition: ItemCondition, query: CompiledExpression)]
  private let lists: ItemLists
  private var found: [Bytes] = []
  private var nextRow = 0
  private var ahead = RowsAhead()
  /// Reads the table itself where the items tell nothing.
  private var whole: TableScanSource?
  private var isWhole = false
  /// A search where a row has one entry, so that the rows are given as they are found.
  private var stream: ItemLists.Stream?

  override init(_ state: ExecutionState, _ plan: ScanPlan, transaction: Transaction) throws(SQLError) {
    var conditions: [(condition: ItemCondition, query: CompiledExpression)] = []
    for condition in plan.path.items { conditions.append((condition, try CompiledExpression(condition.query))) }
    self.conditions = conditions
    lists = ItemLists(state, plan, transaction)
    try super.init(state, plan, transaction: transaction)
  }

  override func open() throws(SQLError) {
    try begin()
    pause()
    var needs: [ItemNeed] = []
    for (condition, query) in conditions {
      let value = unsafe try query.value(frame, &context)
      let need = try condition.need(value) { unsafe context.host?.setting($0) }
      needs.append(lists.placed(need, condition))
    }
    if needs.count == 1, conditions[0].condition.hasIntervals { stream = ItemLists.Stream(needs[0]) }
    if stream != nil { return }
    guard let rows = try lists.rows(.all(needs), among: nil) else {
      isWhole = true
      if whole == nil {
        var plan = plan
        plan.path = AccessPath(reverse: plan.path.reverse)
        whole = unsafe try TableScanSource(state, plan, transaction: transaction)
      }
      return try whole!.open()
    }
    found = plan.path.reverse ? rows.reversed() : rows
  }

  override func next() throws(SQLError) -> Bool {
    if isWhole { return try whole!.next() }
    while true {
      if nextRow == found.count, try !readOn() { return ahead.end() }
      let (key, place) = (found[nextRow], nextRow)
      nextRow += 1
      arena.reset()
      try tick()
      let row = unsafe try ahead.row(key, at: place, before: found.count, transaction, abridged) { other, _ in
        found[other]
      }
      guard row != nil else { throw IndexEntry.missingRow(plan) }
      if try accept(fetched: row, under: key) { return true }
    }
  }

  override func close() {
    pause()
    lists.close()
    ahead.close()
  }

  private func pause() {
    whole?.close()
    isWhole = false
    lists.pause()
    stream = nil
    ahead.begin()
    forgetRows()
  }

  private func forgetRows() {
    found.removeAll()
    nextRow = 0
    ahead.forgetList()
    lists.reset(unsafe transaction)
  }

  /// Takes the next rows of the stream; false at its end.
  private func readOn() throws(SQLError) -> Bool {
    forgetRows()
    // Intervals may have a row or two each: more at a time are fetched more quickly. But an interval that is read in vain
    // is a conflict without a reason.
    let wanted = unsafe transaction.isolation == .serializable ? 1 : ahead.reach
    while found.count < wanted, stream != nil {
      if try !lists.readOn(&stream!, into: &found) { stream = nil }
    }
    return !found.isEmpty
  }
}
