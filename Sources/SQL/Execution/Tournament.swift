/// Which of some sorted runs has the item that comes first.
@safe struct Tournament: ~Copyable {
  private let count: Int
  /// For each node the run that wins below it, or -1. The root is 1, and the runs are the second half.
  private let winners: UnsafeMutablePointer<Int>

  /// No run has an item yet.
  init(count: Int) {
    self.count = count
    unsafe winners = .allocate(capacity: max(2 * count, 2))
    unsafe winners.initialize(repeating: -1, count: max(2 * count, 2))
  }

  deinit { unsafe winners.deallocate() }

  var winner: Int? { unsafe winners[1] < 0 ? nil : winners[1] }

  /// A run has come to its first item, or the winner to its next; or to its end.
  @inline(__always)
  func enter(_ run: Int, hasItem: Bool, isBefore: (Int, Int) -> Bool) {
    precondition(run >= 0 && run < count)
    var (node, best) = (count &+ run, hasItem ? run : -1)
    unsafe winners[node] = best
    while node > 1 {
      let other = unsafe winners[node ^ 1]
      if other >= 0 && (best < 0 || isBefore(other, best)) { best = other }
      node >>= 1
      unsafe winners[node] = best
    }
  }
}
