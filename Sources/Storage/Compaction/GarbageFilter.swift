internal import Encoding

// Which entries survive a flush or a compaction. With H the horizon (no snapshot below H is or will be taken), for each key, newest
// version first:
//
//   version > H                       stays: some snapshot may be there
//   the newest version <= H           what every snapshot from H on sees, unless something newer hides it. It goes if
//                                       - a range deletion r, version < r <= H, covers it, or
//                                       - it is a deletion, and no older version can lie below;
//                                     else it stays
//   older versions                    go
//
//       H = 6       k@9   k@7   k@5 delete   k@3        the deletion at 5 goes only if nothing of k lies below:
//                    │     │      │            └ goes    else a deeper k@2 would come back
//                  stay  stay   last of its kind
//
// "Below" are the runs older than the output, whose filters are asked: a job that came and went within one memtable leaves
// nothing. Of a range deletion's versions likewise: those above H stay, of the others the newest, if any entry lies below it.

/// Decides entry by entry; entries come in internal order.
struct GarbageFilter {
  let horizon: Version
  /// Nil where anything may lie below.
  private let older: TableProbe?
  private var deletions: RangeDeletionProbe
  private let hasDeletions: Bool

  private let lastKey = OwnedBytes()
  private var hasKey = false
  private var isDecided = false

  /// - Parameter deletions: all range deletions of the inputs, whether they stay or not.
  init(horizon: Version, older: TableProbe?, deletions: RangeDeletions, options: TableOptions) {
    self.horizon = options.isMutated(StorageMutant.horizonIgnored) ? .latest : horizon
    self.older = options.isMutated(StorageMutant.droppedDeletion) ? TableProbe([]) : older
    hasDeletions = !deletions.isEmpty
    self.deletions = RangeDeletionProbe([deletions], horizon)
  }

  /// Behind an entry that is not kept, none of its key is.
  mutating func keeps(_ key: UnsafeRawBufferPointer, _ version: Version, _ kind: EntryKind) -> Bool {
    if unsafe !hasKey || lastKey.count != key.count || lastKey.sharedCount(key) < key.count {
      unsafe lastKey.assign(few: key)
      hasKey = true
      isDecided = false
    }
    if version > horizon { return true }
    if isDecided { return false }
    isDecided = true
    if unsafe hasDeletions && deletions.newestVersion(covering: key) > version { return false }
    return unsafe kind == .put || older?.mayHaveEntry(of: key) != false
  }

  /// The range deletions that stay.
  func surviving(_ all: RangeDeletions) -> RangeDeletions {
    guard !all.isEmpty else { return .empty }
    var result = RangeDeletionBuilder()
    for index in 0..<all.count {
      let fragment = unsafe all[index]
      let start = unsafe Array(fragment.start)
      let end = unsafe Array(fragment.end)
      var versions = unsafe fragment.versions.filter { $0 > horizon }
      if let newest = unsafe fragment.versions.first(where: { $0 <= horizon }),
        older?.mayHaveEntry(from: start, before: end) != false
      {
        versions.append(newest)
      }
      result.add(.init(start: start, end: end, versions: versions))
    }
    return result.build()
  }
}
