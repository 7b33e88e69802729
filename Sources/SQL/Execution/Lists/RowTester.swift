internal import Platform
internal import Syntax
internal import Transactions
internal import Values

/// Decodes and tests the rows of a scan by lists that have the same doubts: it reads no column for what is proven. It gives no rows
/// of its own.
final class RowTester: TableSource {
  let doubts: Doubts
  /// Whether all that is read of a row is in its key.
  let isOfKey: Bool
  /// As for `count(*)`.
  let readsNothing: Bool
  private let keys: EntryDecoder

  init(_ state: ExecutionState, _ whole: ScanPlan, doubts: Doubts, transaction: Transaction) throws(SQLError) {
    let proven = (whole.path.listing?.lists ?? []).enumerated().flatMap { doubts >> $0 & 1 == 0 ? $1.conditions : [] }
    var plan = whole
    plan.path = AccessPath()
    plan.filter = TypedExpression.conjunction(
      whole.filter?.conjuncts.filter { !proven.has($0) } ?? [])
    // Only the planner knows which columns a subquery reads.
    if plan.filter?.hasSubplan != true {
      let (read, base) = (plan.filter?.columnsUsed ?? [], plan.scan.base)
      plan.filterPlaces = whole.filterPlaces.filter { read.contains(base + $0) }
      plan.otherPlaces += whole.filterPlaces.filter { !read.contains(base + $0) && whole.needed.contains(base + $0) }
      plan.otherPlaces.sort()
    }
    self.doubts = doubts
    isOfKey = plan.scan.isInKey(plan.filterPlaces + plan.otherPlaces)
    readsNothing = isOfKey && plan.filter == nil && plan.otherPlaces.isEmpty
    keys = EntryDecoder(plan)
    try super.init(state, plan, transaction: transaction)
  }

  /// `accept`, where it `isOfKey`.
  func accept(key: Bytes) throws(SQLError) -> Bool {
    try keys.decode(rowKeyPart: key.dropFirst(KeySpace.prefixLength), into: frame, arena)
    guard let filter = unsafe filter.uncounted else { return true }
    return unsafe try filter.holds(frame, &context)
  }
}
