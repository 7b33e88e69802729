package import Encoding
internal import Synchronization

// Deleted keys and older versions that scans have to step over.
//
// Flushes and merges go by what is written. After a large DELETE nothing more may be, and every scan would pay for the rows
// that are gone. So scans tell where they pass much more than they show. When that has cost about as much as clearing it away
// would, the memtable is flushed and the tables at those keys are merged down to the last level.
//
// 1. A cursor tells of every so many steps, with the key that it stands at: short scans tell nothing.
// 2. Nothing is cleared while a snapshot is held that is older than the first scan's: it might keep everything.
// 3. Where a cursor stands at a key that no table has, it is counted apart: a flush is enough for them, and comes much sooner.

/// Keys at which tables are to be merged until none lies above another.
package struct LitterPlaces: Hashable, Sendable {
  package var keys: [[UInt8]] = []
  package var ranges: [KeyRange] = []
  /// The newest snapshot of those who told: tables with nothing so old are left alone, so that the work ends.
  package var version = Version.zero

  package init() {}

  func concern(_ table: TableMetadata) -> Bool {
    table.minimumVersion <= version
      && (keys.contains { table.overlaps($0, $0, highIsExclusive: false) }
        || ranges.contains { table.overlaps($0.lower, $0.upper, highIsExclusive: true) })
  }
}

/// What scans have told since the last clearing.
final class Litter: Sendable {
  private struct Tally {
    var count = 0
    var places = LitterPlaces()
    var oldest = Version.latest

    /// Returns the count.
    mutating func note(at key: [UInt8]?, in snapshot: Version) -> Int {
      count += 1
      oldest = min(oldest, snapshot)
      places.version = max(places.version, snapshot)
      guard let key else { return count }
      if places.keys.count < Litter.mostKeys {
        places.keys.append(key)
      } else if count % 61 == 0 {
        // From all over a long scan, not from its end alone.
        places.keys[count % Litter.mostKeys] = key
      }
      return count
    }
  }
  private let tallies = Mutex((inTables: Tally(), inMemory: Tally()))
  /// A cursor tells of so many steps at a time.
  let steps: Int
  private let leastCount: Int
  private let wake: @Sendable () -> Void

  private static let mostKeys = 16
  /// How many steps of a scan take as long as writing an entry anew.
  private static let stepsForEntry: UInt64 = 4

  /// - Parameter wake: has somebody call `take`.
  init(_ options: EngineOptions, wake: @escaping @Sendable () -> Void) {
    (steps, leastCount) = (options.litterSteps, options.leastLitterCount)
    self.wake = wake
  }

  /// - Parameter key: nil where memtables alone have it.
  func note(at key: [UInt8]?, in snapshot: Version) {
    let count = tallies.withLock {
      key == nil ? $0.inMemory.note(at: nil, in: snapshot) : $0.inTables.note(at: key, in: snapshot)
    }
    if count % leastCount == 0 { wake() }
  }

  /// What memtables had is gone, or in tables.
  func noteFlush() { tallies.withLock { $0.inMemory = Tally() } }

  /// The places, which are forgotten, if it is time to clear them; without keys where a flush will do.
  ///
  /// - Parameter entries: how many would be written for that.
  func take(horizon: Version, entries: (LitterPlaces) -> UInt64) -> LitterPlaces? {
    let (inTables, inMemory) = tallies.withLock { $0 }
    let due = [inTables, inMemory].first { seen in
      seen.count >= leastCount && seen.oldest <= horizon
        && UInt64(seen.count * steps) >= Self.stepsForEntry * entries(seen.places)
    }
    guard let places = due?.places else { return nil }
    tallies.withLock { $0 = (places.keys.isEmpty ? $0.inTables : Tally(), Tally()) }
    return places
  }
}

extension Engine {
  /// Flushes, and has tables merged, where scans have stepped over enough; false if they have not.
  func clearLitter() throws(StorageError) -> Bool {
    guard !options.isFrozen, let places = litter.take(horizon: snapshots.collectable, entries: entries) else {
      return false
    }
    if writer.withLock({ !$0.active.isEmpty && $0.active.oldestVersion <= places.version }) { try flush() }
    if !places.keys.isEmpty { store.compaction.clear(places) }
    return true
  }

  /// What clearing writes, about. Long entries count as several.
  private func entries(at places: LitterPlaces) -> UInt64 {
    let state = states.current
    let levels = state.tables.levels.map { $0.map(\.metadata) }
    let filled = levels[1...].filter { !$0.isEmpty }
    let (newest, least) = (TableProbe(state.tables.sublevels), store.leastSparedSizeBytes)
    var tables = levels[0]
    tables += (filled.first ?? []).filter { table in
      places.concern(table) || !table.maySpare(from: least, .latest)
        || newest.mayHaveAnything(from: table.lower, through: table.upper)
        || state.memtables.contains(where: table.spansKey)
    }
    for (above, level) in zip(filled, filled.dropFirst()) {
      let pushed = above.filter(places.concern)
      tables += level.filter { table in places.concern(table) || pushed.contains { $0.overlaps(table) } }
    }
    let waiting = writer.withLock { max($0.active.count, $0.active.usedBytes / 128) }
    let merged = tables.reduce(0) { $0 + max($1.entryCount, $1.sizeBytes / 64) }
    // A flush alone brings the next merge a little nearer.
    return UInt64(waiting) + (places.keys.isEmpty ? merged / CompactionPicker.gatheredFlushes : merged)
  }
}

extension TableMetadata {
  fileprivate func spansKey(of memtable: Memtable) -> Bool {
    let cursor = MemtableCursor(memtable)
    unsafe lower.withUnsafeBytes { unsafe cursor.seek($0, .latest) }
    return unsafe cursor.isValid && upper.withUnsafeBytes { unsafe compareKeys(cursor.key, $0) <= 0 }
  }
}
