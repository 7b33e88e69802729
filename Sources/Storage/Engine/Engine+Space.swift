internal import Encoding
internal import Platform
internal import Synchronization

// Giving back the space of what is deleted. Flushes and merges go by what is written, so a busy store does it in passing. One at
// rest looks now and then how much its range deletions hide, which is how tables are dropped and truncated.

/// What the last look at the space has seen.
struct SpaceLook {
  var time: UInt64 = 0
  var flushed = Version.latest
  var horizon = Version.zero
  /// Range deletions up to here were seen to.
  var cleared = Version.zero
}

extension Engine {
  /// Merges the tables of some ranges until they hold nothing that every snapshot can do without, or `goesOn` says no.
  package func reclaim(_ ranges: [KeyRange], while goesOn: () -> Bool) throws(StorageError) {
    guard !options.isFrozen, !ranges.isEmpty else { return }
    var places = LitterPlaces()
    (places.ranges, places.version) = (ranges, visibleVersion)
    try flush()
    while goesOn(), try store.compactOnce(clearing: places) {}
  }

  /// Has that done where range deletions hide much, if nothing was flushed since the last look.
  package func lookAtSpace() throws(StorageError) {
    let (flushed, horizon) = (flushedPosition.version, snapshots.collectable)
    let cleared = spaceLook.withLock { last -> Version? in
      let now = LinuxClock().bootNanoseconds
      guard now - last.time >= options.spaceLookNanoseconds else { return nil }
      last.time = now
      guard exchange(&last.flushed, with: flushed) == flushed || isShortOfSpace else { return nil }
      return exchange(&last.horizon, with: horizon) == horizon ? nil : last.cleared
    }
    guard let cleared, !options.isFrozen else { return }
    // Snapshots have ended, or history has passed.
    store.wakeCompaction()
    // What cannot be read is for readers and the scrubber to find.
    guard let ranges = try? worthClearing(after: cleared, upTo: horizon) else { return }
    var places = LitterPlaces()
    (places.ranges, places.version) = (ranges, horizon)
    if flushed < horizon { try flush() }
    store.compaction.clear(places)
    spaceLook.withLock { $0.cleared = horizon }
  }

  private func worthClearing(after cleared: Version, upTo horizon: Version) throws(StorageError) -> [KeyRange]? {
    let state = states.current
    let enough = isShortOfSpace ? 1 << 20 : max(options.leastHiddenSizeBytes, min(state.tables.sizeBytes / 8, 1 << 30))
    guard state.tables.sizeBytes >= enough else { return nil }
    var builder = RangeDeletionBuilder()
    for some in state.memtables.flatMap(\.rangeDeletions) + state.tables.rangeDeletions(in: .all) { builder.add(some) }
    let deletions = builder.build()
    var (ranges, hidden): ([KeyRange], UInt64) = ([], 0)
    for index in 0..<deletions.count where unsafe deletions[index].newestVersion(atMost: horizon) > cleared {
      let range = unsafe KeyRange(lower: Array(deletions[index].start), upper: Array(deletions[index].end))
      let size = try state.tables.sizeBytes(of: range)
      guard size > enough / 256 else { continue }
      ranges.append(range)
      hidden += size
    }
    return hidden >= enough ? ranges : nil
  }
}
