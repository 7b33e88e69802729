internal import Syntax
internal import Values

// Finds the kept rows of a hash join that lie within a Band, where many have the same keys, or there are no keys.
//
// Entries are sorted by hash and start, so those of one hash that start early enough lie together. Over all of them stands a tree
// of which each node names the entry with the latest end below it: who ends too early is passed over subtree by subtree.
//
// It is made when the join has tried so many pairs in vain that sorting costs less. The join still tests its whole condition. An
// error here is that condition's to raise, which may never get there: the join then goes on pair by pair.

final class BandSearch {
  private struct Side {
    let kept: CompiledExpression
    let other: CompiledExpression
    let order: KeyOrder
    let isInclusive: Bool

    init(_ side: Band.Side) throws(SQLError) {
      (kept, other) = (try CompiledExpression(side.kept), try CompiledExpression(side.other))
      (order, isInclusive) = (KeyOrder(SortKey(side.kept)), side.isInclusive)
    }
  }
  private enum Column {
    static let (hash, start, end, row) = (0, 1, 2, 3)
  }
  private enum Stage { case waiting, made, givenUp }
  /// Of an entry in `sorted` and `tree`, at most.
  private static let placeSizeBytes = 20
  /// To begin costs as much as so many entries.
  private static let leastRows = 100

  private let upper: Side?
  private let lower: Side?
  private let entries: RowStore
  private var stage = Stage.waiting
  /// Pairs that were tried in vain, beyond what searches would have cost.
  private var waste = 0
  private var sorted: [Int32] = []
  /// The root is at 1, the second half are the leaves; -1 where there is no entry.
  private var tree: [Int32] = []

  /// Of the search at hand: places in `sorted`, and what ends must reach.
  private var places = 0..<0
  private var leastEnd = Value.null

  init(_ band: Band, limitBytes: Int) throws(SQLError) {
    upper = try band.upper.map { (side) throws(SQLError) in try Side(side) }
    lower = try band.lower.map { (side) throws(SQLError) in try Side(side) }
    entries = RowStore(width: 4, limitBytes: limitBytes)
  }

  // MARK: Making

  /// The join keeps other rows now.
  func forget() {
    entries.removeAll()
    (stage, waste, sorted, tree) = (.waiting, 0, [], [])
  }

  /// Asked for each row of the other side, with the pairs that failed since the last.
  func isDue(failed: Int, keptRows: Int) -> Bool {
    guard stage == .waiting else { return false }
    waste = max(0, waste + failed - Band.searchCost)
    return waste > (keptRows + Self.leastRows) * Band.searchCost
  }

  /// Enters the kept row that is in the frame; false if there will be no search.
  func add(_ row: Int, hash: UInt32, _ frame: Frame, _ context: inout EvaluationContext) -> Bool {
    guard let start = try? (upper ?? lower)?.kept.value(frame, &context),
      let end = try? (lower ?? upper)?.kept.value(frame, &context),
      !entries.isCheckDue
        || !RowStore.isTooMuch(entries.usedBytes + entries.count * Self.placeSizeBytes, entries.limitBytes)
    else {
      forget()
      stage = .givenUp
      return false
    }
    guard !start.isNull, !end.isNull else { return true }
    let entry = entries.addRow()
    entries.set(entry, Column.hash, Value(Int(hash)))
    entries.set(entry, Column.start, start)
    entries.set(entry, Column.end, end)
    entries.set(entry, Column.row, Value(row))
    return true
  }

  func finish() throws(SQLError) {
    guard let order = (upper ?? lower)?.order else { return }
    sorted = try RowOrder.sorted(
      entries, by: [KeyOrder(SortKey(.column(0, .int8))), order], columns: [Column.hash, Column.start])
    stage = .made
    guard let lower else { return }
    var leaves = 1
    while leaves < sorted.count { leaves *= 2 }
    tree = Array(repeating: -1, count: 2 * leaves)
    tree.replaceSubrange(leaves..<leaves + sorted.count, with: sorted)
    for node in (1..<leaves).reversed() {
      let (a, b) = (tree[2 * node], tree[2 * node + 1])
      tree[node] = b < 0 || lower.order.compare(end(a), end(b)) >= 0 ? a : b
    }
  }

  // MARK: Searching

  /// Begins the search for the other side's row that is in the frame; false if there is none.
  func begin(hash: UInt32, _ frame: Frame, _ context: inout EvaluationContext) -> Bool {
    guard stage == .made, let latest = try? (upper ?? lower)?.other.value(frame, &context),
      let least = try? (lower ?? upper)?.other.value(frame, &context)
    else { return false }
    (places, leastEnd) = (0..<0, least)
    guard !latest.isNull, !least.isNull else { return true }
    let first = firstPlace(from: 0) { entries.value($0, Column.hash).int >= hash }
    // Without its expressions, which each step would count.
    let upper = self.upper.map { (order: $0.order, isInclusive: $0.isInclusive) }
    let end = firstPlace(from: first) { entry in
      guard entries.value(entry, Column.hash).int == hash else { return true }
      guard let upper else { return false }
      return upper.order.compare(entries.value(entry, Column.start), latest) >= (upper.isInclusive ? 1 : 0)
    }
    places = first..<end
    return true
  }

  /// The next kept row within the band.
  func next() -> Int? {
    guard !places.isEmpty, let place = firstReaching(from: places.lowerBound), place < places.upperBound else {
      return nil
    }
    places = place + 1..<places.upperBound
    return Int(entries.value(Int(sorted[place]), Column.row).int)
  }

  private func end(_ entry: Int32) -> Value { entries.value(Int(entry), Column.end) }

  private func firstPlace(from start: Int, where isBehind: (Int) -> Bool) -> Int {
    var (start, end) = (start, sorted.count)
    while start < end {
      let middle = (start + end) / 2
      if isBehind(Int(sorted[middle])) { end = middle } else { start = middle + 1 }
    }
    return start
  }

  private func firstReaching(from place: Int) -> Int? {
    guard let lower else { return place }
    func reaches(_ node: Int) -> Bool {
      tree[node] >= 0 && lower.order.compare(end(tree[node]), leastEnd) >= (lower.isInclusive ? 0 : 1)
    }
    let leaves = tree.count / 2
    var node = leaves + place
    while !reaches(node) {
      // The largest subtree that begins behind this one.
      node = (node + 1) >> (node + 1).trailingZeroBitCount
      if node == 1 { return nil }
    }
    while node < leaves { node = reaches(2 * node) ? 2 * node : 2 * node + 1 }
    return node - leaves
  }
}
