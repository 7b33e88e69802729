internal import Platform

// Savepoints, views, cursors and statements that may be run again want what was written up to an operation, so that is staged at
// a version of its own. A driver may set a savepoint before each statement and release none: the entries are dealt out to all
// points in one pass.

/// An operation up to which somebody shows what was written.
struct ReturnPoint {
  let sequence: UInt64
  /// In the order of their keys: those that were written since the point before, and those whose locks are due. A return to a
  /// savepoint leaves what is staged for it, so that must have the locks that were taken before.
  var entries: [(identifier: Int, wasLocked: Bool)] = []
}

extension Transaction {
  /// In order; without the last operation.
  func pointsToReturnTo(after first: UInt64) -> [ReturnPoint] {
    let claimed = Dictionary(savepoints.map { ($0.writes.sequence, $0.locks.claimedCount) }) { first, _ in first }
    var all = Set(claimed.keys)
    for index in unsafe 0..<writes.shown.count { unsafe all.insert(writes.shown[index]) }
    if let statement = unsafe statement { all.insert(statement.writes.sequence) }
    let ends = all.filter { unsafe $0 > first && $0 < writes.sequence }.sorted()
    guard !ends.isEmpty else { return [] }
    var points = ends.map { ReturnPoint(sequence: $0) }
    let saved = ends.enumerated().compactMap { point, end in claimed[end].map { (point: point, count: $0) } }
    let places = placesInClaim
    var position = unsafe writes.index.start
    while unsafe !writes.index.isEnd(position) {
      let entry = unsafe Int(writes.index.identifier(at: position))
      func add(to point: Int) {
        guard points[point].entries.last?.identifier != entry else { return }
        points[point].entries.append((entry, claimed[ends[point]].map { places[entry] < $0 } ?? false))
      }
      func addLock(behind point: Int) {
        if let next = saved.startOfRest(where: { $0.point > point && places[entry] < $0.count }) {
          add(to: saved[next].point)
        }
      }
      addLock(behind: -1)
      unsafe writes.forEachOperation(on: entry, after: first) { sequence in
        guard let point = ends.startOfRest(where: { $0 >= sequence }) else { return }
        add(to: point)
        // What a range deletion undid is staged without its lock.
        addLock(behind: point)
      }
      position = unsafe writes.index.after(position)
    }
    return points
  }

  /// For each entry how many were claimed before it; -1 for those that were not, since the last staging.
  private var placesInClaim: [Int] {
    var places = unsafe [Int](repeating: -1, count: writes.entries.count)
    guard let claim else { return places }
    for place in unsafe 0..<claim.taken.count { unsafe places[Int(claim.taken[place])] = place }
    return places
  }
}
