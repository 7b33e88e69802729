package import Encoding
internal import Platform

/// What an engine's cursor merges.
enum EngineSource: InternalCursor {
  case memtable(MemtableCursor)
  case level(LevelCursor)
  case taken(TakenCursor)

  /// For what is done for each entry or block: a `switch` over the source itself counts its cursor.
  @unsafe private enum Lent {
    case memtable(Uncounted<MemtableCursor>)
    case level(Uncounted<LevelCursor>)
    case taken(Uncounted<TakenCursor>)
  }

  @inline(__always) private var lent: Lent {
    switch self {
    case .memtable(let cursor): unsafe .memtable(Uncounted(cursor))
    case .level(let cursor): unsafe .level(Uncounted(cursor))
    case .taken(let cursor): unsafe .taken(Uncounted(cursor))
    }
  }

  @inline(__always) mutating func seekToFirst() throws(StorageError) {
    switch self {
    case .memtable(let cursor): cursor.seekToFirst()
    case .level(let cursor): try cursor.seekToFirst()
    case .taken(let cursor): try cursor.seekToFirst()
    }
  }

  @inline(__always) mutating func seekToLast() throws(StorageError) {
    switch self {
    case .memtable(let cursor): cursor.seekToLast()
    case .level(let cursor): try cursor.seekToLast()
    case .taken(let cursor): try cursor.seekToLast()
    }
  }

  @inline(__always) mutating func seek(_ key: UnsafeRawBufferPointer, _ version: Version) throws(StorageError) {
    switch unsafe lent {
    case .memtable(let source): unsafe source.use { unsafe $0.seek(key, version) }
    case .level(let source):
      unsafe try source.use { (cursor) throws(StorageError) in unsafe try cursor.seek(key, version) }
    case .taken(let source):
      unsafe try source.use { (cursor) throws(StorageError) in unsafe try cursor.seek(key, version) }
    }
  }

  @inline(__always) mutating func seekBefore(_ key: UnsafeRawBufferPointer) throws(StorageError) {
    switch self {
    case .memtable(let cursor): unsafe cursor.seekBefore(key)
    case .level(let cursor): unsafe try cursor.seekBefore(key)
    case .taken(let cursor): unsafe try cursor.seekBefore(key)
    }
  }

  @inline(__always) mutating func next() throws(StorageError) {
    switch unsafe lent {
    case .memtable(let source): unsafe source.use { $0.next() }
    case .level(let source): unsafe try source.use { (cursor) throws(StorageError) in try cursor.next() }
    case .taken(let source): unsafe try source.use { (cursor) throws(StorageError) in try cursor.next() }
    }
  }

  @inline(__always) mutating func leaveKey() throws(StorageError) {
    if case .memtable(let source) = unsafe lent { unsafe source.use { $0.leaveKey() } } else { try next() }
  }

  @inline(__always) mutating func previous() throws(StorageError) {
    switch self {
    case .memtable(let cursor): cursor.previous()
    case .level(let cursor): try cursor.previous()
    case .taken(let cursor): try cursor.previous()
    }
  }

  @inline(__always) var isValid: Bool {
    switch self {
    case .memtable(let cursor): cursor.isValid
    case .level(let cursor): cursor.isValid
    case .taken(let cursor): cursor.isValid
    }
  }

  @inline(__always) var key: UnsafeRawBufferPointer {
    switch self {
    case .memtable(let cursor): unsafe cursor.key
    case .level(let cursor): unsafe cursor.key
    case .taken(let cursor): unsafe cursor.key
    }
  }

  @inline(__always) var version: Version {
    switch self {
    case .memtable(let cursor): cursor.version
    case .level(let cursor): cursor.version
    case .taken(let cursor): cursor.version
    }
  }

  @inline(__always) var kind: EntryKind {
    switch self {
    case .memtable(let cursor): cursor.kind
    case .level(let cursor): cursor.kind
    case .taken(let cursor): cursor.kind
    }
  }

  @inline(__always) var value: UnsafeRawBufferPointer {
    switch self {
    case .memtable(let cursor): unsafe cursor.value
    case .level(let cursor): unsafe cursor.value
    case .taken(let cursor): unsafe cursor.value
    }
  }
}

extension EngineSource {
  mutating func giveBlocks(to batch: RowBatch) {
    switch self {
    case .memtable, .taken: break
    case .level(let cursor): cursor.giveBlocks(to: batch)
    }
  }

  @inline(__always) func lookAtOne(into batch: RowBatch, at snapshot: Version) -> Bool {
    switch self {
    case .memtable(let cursor): cursor.lookAtOne(into: batch, at: snapshot)
    case .level(let cursor): cursor.lookAtOne(into: batch, at: snapshot)
    case .taken(let cursor): cursor.lookAtOne(into: batch, at: snapshot)
    }
  }

  mutating func collect(
    into batch: RowBatch, before limit: UnsafeRawBufferPointer?, at snapshot: Version
  ) throws(StorageError) -> Bool {
    switch unsafe lent {
    case .memtable(let source): unsafe source.use { unsafe $0.collect(into: batch, before: limit, at: snapshot) }
    case .level(let source):
      unsafe try source.use { (cursor) throws(StorageError) in
        unsafe try cursor.collect(into: batch, before: limit, at: snapshot)
      }
    case .taken(let source): unsafe source.use { unsafe $0.collect(into: batch, before: limit, at: snapshot) }
    }
  }

  mutating func passDeletions(before limit: UnsafeRawBufferPointer?, at snapshot: Version) -> Int {
    guard case .memtable(let cursor) = self else { return 0 }
    return unsafe cursor.passDeletions(before: limit, at: snapshot)
  }

  mutating func collectBackward(
    into batch: RowBatch, most: Int, behind floor: UnsafeRawBufferPointer, at snapshot: Version
  ) throws(StorageError) -> Bool {
    switch self {
    case .memtable(let cursor): unsafe cursor.collectBackward(into: batch, most: most, behind: floor, at: snapshot)
    case .level(let cursor): unsafe try cursor.collectBackward(into: batch, most: most, behind: floor, at: snapshot)
    case .taken: false
    }
  }
}

/// Which way a cursor goes.
package enum Direction: Sendable {
  case forward, reverse
}

/// The visible keys and values of a range in one snapshot. One thread at a time.
@safe
package final class EngineCursor {
  @exclusivity(unchecked) private var cursor: VisibleCursor<EngineSource>
  /// Keeps memtables and tables.
  @exclusivity(unchecked) private var holder: ReadStateHolder
  private var range: KeyRange
  /// Runs without any of these are left out.
  private var stems: StemInterval
  private let snapshot: Version
  private let direction: Direction
  private let cacheUse: CacheUse
  private let abridged: AbridgedReading?

  init(
    _ engine: Engine, _ range: KeyRange, at snapshot: Version, _ direction: Direction, _ cacheUse: CacheUse,
    _ abridged: AbridgedReading?
  ) throws(StorageError) {
    self.range = range
    stems = StemInterval(range)
    self.snapshot = snapshot
    self.direction = direction
    self.cacheUse = cacheUse
    self.abridged = abridged
    unsafe (cursor, holder) = try engine.openRange(range, at: snapshot, direction, cacheUse, abridged)
  }

  /// After `next` or `seek` threw for damage that has been mended: goes on behind what was given, in the tables of now.
  package func reopen(in engine: Engine) throws(StorageError) {
    range = unsafe cursor.rest(of: range)
    stems = StemInterval(range)
    let (cursor, holder) = try engine.openRange(range, at: snapshot, direction, cacheUse, abridged)
    unsafe self.cursor = cursor
    unsafe self.holder = holder
  }

  /// Begins anew with another range of the same snapshot; false where that takes a new cursor.
  package func move(to other: KeyRange) -> Bool {
    let state = unsafe holder.state
    // Of what is staged the cursor has only what the first range needed.
    guard state.staged.isEmpty, let upper = other.upper else { return false }
    let hasDeletions = unsafe other.lower.withUnsafeBytes { lower in
      unsafe upper.withUnsafeBytes { unsafe state.hasRangeDeletions(from: lower, through: $0, at: snapshot) }
    }
    guard !hasDeletions, stems.contains(StemInterval(other)) || takeAllRuns(other),
      unsafe Uncounted(cursor).use({ $0.begin(other) })
    else { return false }
    range = other
    return true
  }

  @inline(never)
  private func takeAllRuns(_ other: KeyRange) -> Bool {
    let all = StemInterval(KeyRange.all)
    let wider = unsafe try? holder.state.openRange(
      other, at: snapshot, direction, cacheUse: cacheUse, abridged: abridged, stems: all)
    guard let wider else { return false }
    unsafe (cursor, stems) = (wider, all)
    return true
  }

  /// From now on it ends early rather than step over much more than it shows.
  package func becomeImpatient() { unsafe cursor.becomeImpatient() }

  /// Moves to the next key (the previous one for a reverse cursor), or returns false at the end. After an error the
  /// cursor is at its end.
  package func next() throws(StorageError) -> Bool { unsafe try cursor.next() }

  /// Moves on by up to `limit` keys and leaves them in `batch`, always the same one; its `count` is 0 at the end, and only
  /// there. Use either this or `next()`.
  package func next(into batch: RowBatch, atMost limit: Int, withKeys: Bool) throws(StorageError) {
    batch.begin(limit, withKeys: withKeys)
    unsafe try Uncounted(cursor).use { (cursor) throws(StorageError) in try cursor.next(into: batch) }
  }

  /// Makes the next `next()` return the first key at or after `key` (for a reverse cursor: at or before it). Never goes
  /// back over what was passed.
  package func seek(to key: UnsafeRawBufferPointer) throws(StorageError) { unsafe try cursor.seek(to: key) }

  /// The key and the value; valid after `next()` returned true, until the next call.
  package var key: UnsafeRawBufferPointer { unsafe cursor.key }
  package var value: UnsafeRawBufferPointer { unsafe cursor.value }
  /// How many deleted keys were stepped over at the range's beginning.
  package var deletionsPassed: Int { unsafe cursor.deletionsPassed }
  /// The version that wrote the value.
  package var version: Version { unsafe cursor.version }
}
