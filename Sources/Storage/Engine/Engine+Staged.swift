internal import Encoding
internal import Platform
internal import Synchronization

// Taking in what a large transaction has staged (Encoding/StagedWrite.swift). Its commit names an interval of records, whose
// writes take effect at the commit's version V. It costs no more than any small commit: nothing is moved then.
//
//   log      … parts ……………… commit "take in 0F·mark" ……
//   apply            the active memtable gets the rest of the commit, and waits for the flush at once, with the interval
//   read     k@V is looked for as 0F·mark·k at V - 1, in that memtable and what lies below it            `TakenCursor`
//   flush    memtable and records are written together, each write under its own key, at V               `TakenWrites`
//
// 1. The writes stand in the order of sources where the memtable stands: newer than all below it, except for what the same
//    group wrote behind V, and older than all above.
// 2. Each record has one state below V, its last: everything was staged before the commit was asked for, and the memtable
//    deletes the interval at V. No table knows of that before the flush is installed, so no compaction collects a record that
//    is needed.
// 3. Tables and position are one edit of the manifest. A crash before it finds the records in place, and replay the commit.
// 4. Of a key that the commit itself writes, nothing is staged.

/// Records that take effect at a version.
struct StagedInterval {
  var range: KeyRange
  var version: Version
  /// How much of each record's key is the mark's.
  var prefixCount: Int { range.lower.count }

  /// The place of the record for `key`.
  func place(of key: UnsafeRawBufferPointer) -> [UInt8] { unsafe range.lower + Array(key) }
}

extension Engine {
  /// The longest that a MiB of a large transaction waits for a flush: it must stay open to being cancelled.
  private static let stagingPatienceNanoseconds: UInt64 = 50_000_000

  /// Whether the active memtable is flushed early, for what was staged in it. Not behind another: memtables that wait slow
  /// down everybody's commits (`writePressure`).
  @inline(__always)
  func isFullOfStaged(_ writer: borrowing Writer, groupSizeBytes: Int) -> Bool {
    // The parts of a transaction are large, and commits of a few rows are spared the search.
    groupSizeBytes >= options.stagedMemtableSizeBytes / 128 && writer.waiting.isEmpty && hasMuchStaged(writer.active)
  }

  /// Nobody gains from staged records being in memory but merges, which rewrite the more, the smaller a flush is beside the
  /// tables. So a memtable holds a sixteenth of their size.
  private func hasMuchStaged(_ active: Memtable) -> Bool {
    active.usedBytes >= options.stagedMemtableSizeBytes && active.hasStaged
      && UInt64(active.usedBytes) >= store.current.sizeBytes / 16
  }

  /// Whether one more flush would slow down nobody's commits. Gives one that is under way a moment to end.
  package func awaitRoomForFlush() -> Bool {
    let seen = progress.load()
    if options.background, writer.withLock({ !$0.waiting.isEmpty && $0.flushFailure == nil }) {
      EventLoop.blocking { progress.wait(while: seen, timeoutNanoseconds: Self.stagingPatienceNanoseconds) }
    }
    return writer.withLock { $0.waiting.isEmpty && $0.flushFailure == nil } && writePressure() == 0
  }

  /// Holds back who is about to stage more while the flush is behind, for a moment at most. Others' commits go on.
  package func awaitRoomForStaged(sizeBytes: Int) {
    defer { store.options.pace?.expectStagedPart() }
    let seen = progress.load()
    let isBehind = writer.withLock { !$0.waiting.isEmpty && $0.flushFailure == nil && hasMuchStaged($0.active) }
    guard options.background, isBehind else { return }
    let patience = Self.stagingPatienceNanoseconds * UInt64(min(max(1, sizeBytes), 1 << 20)) / (1 << 20)
    EventLoop.blocking { progress.wait(while: seen, timeoutNanoseconds: patience) }
  }
}

extension ReadState {
  /// A cursor over what `snapshot` shows of a range.
  ///
  /// - Parameters:
  ///   - takesStaged: false for the records themselves.
  ///   - stems: of all ranges that it will be moved to; nil: this one's.
  func openRange(
    _ range: KeyRange, at snapshot: Version, _ direction: Direction, cacheUse: CacheUse,
    abridged: AbridgedReading? = nil, takesStaged: Bool = true, stems: StemInterval? = nil
  ) throws(StorageError) -> VisibleCursor<EngineSource> {
    // Records are kept as they are until they are taken in.
    guard snapshot >= tables.readFloor || !takesStaged else { throw tables.tooOld(snapshot) }
    let sources = MergingCursor<EngineSource>(
      capacity: memtables.count + staged.reduce(tables.runCount) { $0 + $1.count })
    let stems = stems ?? StemInterval(range)
    var deletions: [RangeDeletions] = []
    for memtable in memtables where memtable.oldestVersion <= snapshot {
      // What the writer adds from now on is beyond the snapshot: passing over it is no loss.
      let bound = memtable.newestVersion
      if memtable.count > 0, unsafe memtable.tree.mayHave(stems) {
        sources.add(.memtable(MemtableCursor(memtable)), newestVersion: bound)
      }
      if unsafe memtable.tree.hasRangeDeletions { deletions += memtable.rangeDeletions }
    }
    let inMemory = sources.count
    for interval in staged.joined() where takesStaged && interval.version <= snapshot {
      let cursor = TakenCursor(interval, in: self, cacheUse)
      if try cursor.hasAny(of: range) { sources.add(.taken(cursor), newestVersion: interval.version) }
    }
    let bounds = CursorBounds(range)
    for place in 0..<tables.runCount {
      unsafe tables.references[place].withUncounted { run in
        if run.hasRangeDeletions { run.addRangeDeletions(in: range, to: &deletions) }
        guard run.minimumVersion <= snapshot, run.stems.meet(stems) else { return }
        let cursor = LevelCursor(run, maximumVersion: snapshot, cacheUse: cacheUse, abridged: abridged, bounds: bounds)
        sources.add(.level(cursor), newestVersion: run.maximumVersion)
      }
    }
    if !deletions.isEmpty { deletions.removeAll { !$0.concerns(range, at: snapshot) } }
    let cursor = VisibleCursor(sources, deletions, range, at: snapshot, direction, bounds: bounds)
    if takesStaged { cursor.tell(gaps, litter, memtables: inMemory) }
    return cursor
  }
}

/// What became of a key.
@unsafe
struct LastWrite {
  var version: Version
  /// Nil: it was deleted.
  var value: UnsafeRawBufferPointer?
}

extension ReadPin {
  /// The newest write of `key` at or below `snapshot`. `takesStaged` is for states whose memtables take in what is staged.
  ///
  /// - Parameter first: the newest memtable that counts.
  mutating func lastWrite(
    of key: UnsafeRawBufferPointer, at snapshot: Version, from first: Int = 0, takesStaged: Bool = true
  ) throws(StorageError) -> LastWrite? {
    for index in unsafe first..<trees.count {
      let tree = unsafe trees[index]
      var last: LastWrite?
      if let record = unsafe tree.get(key, snapshot) {
        unsafe last = unsafe LastWrite(version: record.version, value: record.kind == .put ? record.value : nil)
      }
      if takesStaged, let intervals = holder?.state.staged[index] {
        for interval in intervals where unsafe interval.version <= snapshot && interval.version > last?.version ?? .zero
        {
          if let taken = unsafe try taken(key, interval, from: index) { unsafe last = unsafe taken }
        }
      }
      if unsafe tree.hasRangeDeletions {
        let deleted = unsafe tree.rangeDeletions?.newestVersion(covering: key, atMost: snapshot) ?? .zero
        if unsafe deleted > last?.version ?? .zero { return unsafe LastWrite(version: deleted, value: nil) }
      }
      if let last = unsafe last { return unsafe last }
    }
    let found = unsafe try findInTables(key, snapshot)
    if unsafe found.outcome == .absent { return nil }
    return unsafe LastWrite(version: found.version, value: found.outcome == .put ? found.value : nil)
  }

  /// What the record for `key` says, if there is one.
  private mutating func taken(
    _ key: UnsafeRawBufferPointer, _ interval: StagedInterval, from index: Int
  ) throws(StorageError) -> LastWrite? {
    let place = unsafe OwnedBytes(interval.place(of: key))
    let before = Version(interval.version.rawValue - 1)
    guard let value = unsafe try lastWrite(of: place.bytes, at: before, from: index, takesStaged: false)?.value,
      let record = unsafe StagedWrite(value), unsafe record.kind != StagedWrite.nothing
    else { return nil }
    let isPut = unsafe record.kind == WriteBatch.Kind.put.rawValue
    return unsafe LastWrite(version: interval.version, value: isPut ? record.value : nil)
  }
}

/// The writes of an interval as entries, each under the key that it is for, at the version that takes them in.
@safe
final class TakenCursor: InternalCursor {
  private let interval: StagedInterval
  private let state: ReadState
  private let cacheUse: CacheUse
  /// Over the records; nil before the first seek.
  private var records: VisibleCursor<EngineSource>?
  private var isForward = true
  /// What was read of them last, on which one this cursor stands, and how many are read next: few behind a seek.
  private let batch = RowBatch()
  private var place = 0
  private var limit = 2
  private var record = unsafe StagedWrite()
  private(set) var isValid = false

  init(_ interval: StagedInterval, in state: ReadState, _ cacheUse: CacheUse) {
    self.interval = interval
    self.cacheUse = cacheUse
    self.state = state
  }

  var key: UnsafeRawBufferPointer { unsafe key(place) }
  private func key(_ place: Int) -> UnsafeRawBufferPointer {
    let whole = unsafe batch.key(place)
    return unsafe UnsafeRawBufferPointer(rebasing: whole[interval.prefixCount...])
  }
  var version: Version { interval.version }
  var kind: EntryKind { unsafe record.kind == WriteBatch.Kind.put.rawValue ? .put : .delete }
  var value: UnsafeRawBufferPointer { unsafe record.value }

  /// Whether a write is in `range`: a large transaction concerns few of the ranges that are read after it.
  func hasAny(of range: KeyRange) throws(StorageError) -> Bool {
    let lower = OwnedBytes(range.lower)
    unsafe try seek(lower.bytes, .latest)
    guard isValid, let upper = range.upper else { return isValid }
    return unsafe upper.withUnsafeBytes { unsafe compareKeys(key, $0) } < 0
  }

  func seekToFirst() throws(StorageError) { try open(interval.range, .forward) }
  func seekToLast() throws(StorageError) { try open(interval.range, .reverse) }

  func seek(_ key: UnsafeRawBufferPointer, _ version: Version) throws(StorageError) {
    // The entry comes before older versions of its key.
    let place = unsafe interval.place(of: key) + (version < interval.version ? [0] : [])
    try open(KeyRange(lower: place, upper: interval.range.upper), .forward)
  }

  func seekBefore(_ key: UnsafeRawBufferPointer) throws(StorageError) {
    try open(KeyRange(lower: interval.range.lower, upper: unsafe interval.place(of: key)), .reverse)
  }

  func next() throws(StorageError) {
    if isForward { return try move() }
    unsafe try seek(key, .zero)
  }

  func previous() throws(StorageError) {
    if !isForward { return try move() }
    unsafe try seekBefore(key)
  }

  private func open(_ range: KeyRange, _ direction: Direction) throws(StorageError) {
    isValid = false
    isForward = direction == .forward
    records = try state.openRange(
      range, at: Version(interval.version.rawValue - 1), direction, cacheUse: cacheUse, takesStaged: false)
    batch.clear()
    place = 0
    limit = 2
    try move(from: 0)
  }

  private func move() throws(StorageError) { try move(from: place + 1) }

  /// On to the first record of a write from a place of the batch on, if there is any.
  private func move(from start: Int) throws(StorageError) {
    isValid = false
    var start = start
    while true {
      if let found = nextWrite(from: start) { return stand(on: found) }
      guard let records else { return }
      batch.begin(limit, withKeys: true)
      limit = min(limit * 4, RowBatch.mostRows)
      try records.next(into: batch)
      if unsafe batch.count == 0 { return }
      start = 0
    }
  }

  @inline(__always)
  private func nextWrite(from start: Int) -> Int? {
    var place = start
    while unsafe place < batch.count {
      if let write = unsafe StagedWrite(batch.value(place)), unsafe write.kind != StagedWrite.nothing { return place }
      place &+= 1
    }
    return nil
  }

  @inline(__always)
  private func stand(on place: Int) {
    self.place = place
    unsafe record = unsafe StagedWrite(batch.value(place)) ?? StagedWrite()
    isValid = true
  }

  /// Values are copied, here and in `collect`: what this cursor has read lasts until it reads on.
  func lookAtOne(into rows: RowBatch, at snapshot: Version) -> Bool {
    guard version <= snapshot else { return false }
    if kind == .put { unsafe rows.addCopy(key, value) }
    return true
  }

  func collect(
    into rows: RowBatch, before limit: UnsafeRawBufferPointer?, at snapshot: Version
  ) -> Bool {
    guard version <= snapshot else { return false }
    let isBounded = unsafe !isBatch(before: limit)
    while true {
      if kind == .put { unsafe rows.addCopy(key, value) }
      guard !rows.isFull, let next = nextWrite(from: place + 1) else { return true }
      if isBounded, let limit = unsafe limit, unsafe compareKeys(key(next), limit) >= 0 { return true }
      stand(on: next)
    }
  }

  /// Where the last one is before the limit, none needs to be compared with it.
  func isBatch(before limit: UnsafeRawBufferPointer?) -> Bool {
    unsafe limit.map { unsafe compareKeys(key(batch.count - 1), $0) < 0 } ?? true
  }

  /// Writes what it has read, from the entry that it stands on, and moves forward to the next. Returns how many records those were.
  func writeBatch(to output: TableOutput) throws(StorageError) -> Int {
    let (places, version) = unsafe (place..<batch.count, version)
    for place in places {
      guard let write = unsafe StagedWrite(batch.value(place)), unsafe write.kind != StagedWrite.nothing else {
        continue
      }
      unsafe try output.add(
        key(place), version, write.kind == WriteBatch.Kind.put.rawValue ? .put : .delete, write.value)
    }
    try move(from: places.upperBound)
    return places.count
  }
}

/// Staged writes on their way to tables, beside the entries of the memtable that takes them in. One thread.
final class TakenWrites {
  private let cursor: MergingCursor<TakenCursor>
  /// Where there is a single interval. `cursor` then keeps nothing of its own, and goes wherever this does.
  private let only: TakenCursor?
  private let engine: Engine
  private var count = 0

  init(_ intervals: [StagedInterval], _ engine: Engine) throws(StorageError) {
    self.engine = engine
    let state = engine.states.current
    let cursors = intervals.map { TakenCursor($0, in: state, .borrow) }
    only = cursors.count == 1 ? cursors[0] : nil
    cursor = MergingCursor(cursors.map { ($0, $0.version) })
    try cursor.seekToFirst()
  }

  /// Writes what comes before an entry of the memtable.
  func write(
    before key: UnsafeRawBufferPointer, _ version: Version, to output: TableOutput
  ) throws(StorageError) {
    while cursor.isValid {
      let order = unsafe compareKeys(cursor.key, key)
      if order > 0 || (order == 0 && cursor.version < version) { return }
      unsafe try writeSome(before: key, to: output)
    }
  }

  func writeRest(to output: TableOutput) throws(StorageError) {
    while cursor.isValid { unsafe try writeSome(before: nil, to: output) }
  }

  /// One entry at least.
  private func writeSome(before limit: UnsafeRawBufferPointer?, to output: TableOutput) throws(StorageError) {
    let before = count
    if let only, unsafe only.isBatch(before: limit) {
      count += try only.writeBatch(to: output)
    } else {
      unsafe try output.add(cursor.key, cursor.version, cursor.kind, cursor.value)
      try cursor.next()
      count += 1
    }
    // There may be very many, and whoever closes the store waits for the flush.
    guard count / 64 != before / 64 else { return }
    engine.headroom.takenSizeBytes.store(output.sizeBytes, ordering: .relaxed)
    if count / 1024 != before / 1024, engine.writer.withLock({ $0.failure == .closed }) { throw .closed }
  }
}
