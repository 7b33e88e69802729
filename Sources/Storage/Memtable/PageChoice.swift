// Large or small pages for a memtable's new memory.
//
// Large pages nearly halve the time of a descent. But while the system clears one, its processor does nothing else, and a commit
// that is woken there waits (ArenaReserve.swift says how long). Of short rows a page holds ten thousand, and few commits meet
// that. Of rows of 4 KB it holds five hundred, and the wait becomes the p99; their tree is small, too, and gains little.
//
// So small commits of long rows get small pages, which can be found a few at a time. Batches keep large ones: for them the
// number of faults counts. Both are told by averages, in which an index's entries count as rows do.

/// Chooses by what a memtable has been given lately.
struct PageChoice {
  private static let longEntrySizeBytes = 1 << 10
  private static let shortEntrySizeBytes = 256
  private static let smallCommitSizeBytes = 32 << 10
  /// Less growth tells nothing.
  private static let leastGrowthBytes = 128 << 10
  /// A smaller tree is quick on any pages.
  private static let leastRegrettingSizeBytes = 2 << 20

  private var last = (usedBytes: 0, entries: 0, commits: UInt64(0))
  private var isSmall = false

  /// Whether the next pages are to be small, for a memtable that now holds so much.
  mutating func wantsSmallPages(usedBytes: Int, entries: Int, commits: UInt64) -> Bool {
    let growth = usedBytes - last.usedBytes
    guard growth >= Self.leastGrowthBytes else { return isSmall }
    isSmall =
      growth / Self.longEntrySizeBytes >= entries - last.entries
      && UInt64(growth / Self.smallCommitSizeBytes) < commits &- last.commits
    last = (usedBytes, entries, commits)
    return isSmall
  }

  /// Whether a memtable that came to hold so much would have been much better off with large pages. Memory goes from one
  /// memtable to the next: without this, a minute of long rows would slow down all short ones behind them.
  static func regrets(smallPagedBytes: Int, usedBytes: Int, entries: Int) -> Bool {
    usedBytes >= leastRegrettingSizeBytes && smallPagedBytes > usedBytes / 4
      && usedBytes / shortEntrySizeBytes < entries
  }
}
