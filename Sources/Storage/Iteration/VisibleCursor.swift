package import Encoding
internal import Glibc
internal import Platform

// What a snapshot shows of entries in internal order. For each key the first entry that is not newer than the snapshot
// decides: a put shows unless a range deletion of a larger version (not newer than the snapshot) covers it; a deletion shows
// nothing.
//
//      k@9 put   k@7 delete   k@4 put   m@8 put          snapshot 8: k is deleted, m shows
//      ^ newer   ^ decides
//
// Forward, the versions of a key come newest first, so the deciding entry is met before the older ones, which are then passed
// over. Backward they come oldest first: the last one met that is not newer than the snapshot decides, and its value is
// copied because the cursor has to leave it to learn that it was the last.
//
// A range may be long and show nothing: whoever passes over hidden entries asks now and then whether anybody still waits.
//
// Long chains of versions and long deleted spans are passed by seeking: after `patience` steps of one kind. So are deleted keys
// at or near a range's beginning, where earlier scans have told how far they reach (Gaps.swift).

/// The visible keys of a range in one snapshot.
@safe
package final class VisibleCursor<Base: InternalCursor> {
  /// Steps over hidden entries before it seeks.
  private let patience = 8

  private let base: MergingCursor<Base>
  private let snapshot: Version
  private let isForward: Bool
  private let lower: OwnedBytes
  private let upper: OwnedBytes?
  @exclusivity(unchecked) private var deletions: RangeDeletionProbe
  private let hasDeletions: Bool
  // Unsafe: the state that has the sources has them, too. A counted reference would be one line that all readers write.
  @exclusivity(unchecked) private var gaps: Unmanaged<Gaps>?
  @exclusivity(unchecked) private var litter: Unmanaged<Litter>?
  /// How many of the sources, the first, are memtables.
  @exclusivity(unchecked) private var memtables = 0
  /// How many more hidden entries are stepped over until that is told, and how many keys were shown meanwhile.
  @exclusivity(unchecked) private var untilLitter = Int.max
  @exclusivity(unchecked) private var shown = 0
  /// The steps after which it ends, wherever it is; each key that it shows adds some.
  @exclusivity(unchecked) private var stepsLeft = Int.max / 2
  /// How many deleted keys were stepped over at the range's beginning, or in the last hole near it.
  @exclusivity(unchecked) private(set) var deletionsPassed = 0

  /// The key that was decided last; or one that was only sought, if `isSought`.
  private let lastKey = OwnedBytes()
  @exclusivity(unchecked) private var isSought = false
  /// Backward: the value of the current key, copied. Forward it is not used, and takes no memory of its own.
  private let lastValue: OwnedBytes
  @exclusivity(unchecked) private var lastVersion = Version.zero
  @exclusivity(unchecked) private var state = State.new
  /// It has had another range before this one.
  @exclusivity(unchecked) private var hasMoved = false

  private enum State {
    /// Nothing was sought yet.
    case new
    /// The base stands where the search for the next key goes on.
    case positioned
    /// Forward: the base stands on the entry that `next` returned.
    case onEntry
    case ended
  }

  /// - Parameter bounds: those of `range`, where the sources have them too.
  package init(
    _ base: MergingCursor<Base>, _ deletions: [RangeDeletions], _ range: KeyRange, at snapshot: Version,
    _ direction: Direction, bounds: CursorBounds? = nil
  ) {
    self.base = base
    self.snapshot = snapshot
    isForward = direction == .forward
    lastValue = direction == .forward ? lastKey : OwnedBytes()
    let bounds = bounds ?? CursorBounds(range)
    (lower, upper) = (bounds.lower, bounds.upper)
    unsafe self.deletions = RangeDeletionProbe(deletions, snapshot)
    hasDeletions = !deletions.isEmpty
    if range.isEmpty { unsafe state = .ended }
  }

  /// Who learns of what it steps over.
  func tell(_ gaps: Gaps, _ litter: Litter, memtables: Int) {
    unsafe self.memtables = memtables
    unsafe (self.gaps, self.litter) = unsafe (.passUnretained(gaps), .passUnretained(litter))
    unsafe untilLitter = litter.steps
  }

  /// From now on it ends early rather than step over much more than it shows.
  func becomeImpatient() { unsafe (stepsLeft, gaps) = (4 * patience, nil) }

  /// Begins anew with another range; false where range deletions are in the way, which were looked up for the first one.
  func begin(_ range: KeyRange) -> Bool {
    guard !hasDeletions, let upper, let end = range.upper else { return false }
    unsafe range.lower.withUnsafeBytes { unsafe lower.assign($0) }
    unsafe end.withUnsafeBytes { unsafe upper.assign($0) }
    unsafe lastKey.assign(UnsafeRawBufferPointer(start: nil, count: 0))
    unsafe isSought = false
    unsafe newer = 0
    unsafe failure = nil
    unsafe given = 0
    unsafe hasMoved = true
    unsafe state = range.isEmpty ? .ended : .new
    return true
  }

  // MARK: The current key; valid after `next` returned true

  @inline(__always) package var key: UnsafeRawBufferPointer { unsafe lastKey.bytes }
  @inline(__always) package var value: UnsafeRawBufferPointer { unsafe isForward ? base.value : lastValue.bytes }
  @inline(__always) package var version: Version { unsafe isForward ? base.version : lastVersion }

  /// Moves to the next visible key in the cursor's direction; false at the end.
  @inline(__always)
  package func next() throws(StorageError) -> Bool { try isForward ? nextForward() : nextBackward() }

  /// Makes `next` return the first key at or after `key` (backward: at or before). Never goes back.
  package func seek(to key: UnsafeRawBufferPointer) throws(StorageError) {
    if case .ended = unsafe state { return }
    unsafe keyBeforeHole = nil
    if isForward {
      if case .new = unsafe state {
        if unsafe compareKeys(key, lower.bytes) <= 0 { return }
      } else if unsafe compareKeys(key, lastKey.bytes) <= 0 {
        return
      }
      unsafe state = .ended
      // Nothing before it is gone back to, also when the next call is another seek.
      unsafe lastKey.assign(key)
      unsafe isSought = true
      unsafe try base.seek(key, snapshot)
    } else {
      if case .new = unsafe state {
        if let upper, unsafe compareKeys(key, upper.bytes) >= 0 { return }
      } else if unsafe compareKeys(key, lastKey.bytes) >= 0 {
        return
      }
      unsafe state = .ended
      unsafe lastKey.assign(key)
      // The first key after `key` is `key` and a zero byte.
      let after = unsafe OwnedBytes(Array(key) + [0])
      unsafe try base.seekBefore(after.bytes)
    }
    unsafe state = .positioned
  }

  // MARK: Forward

  @inline(__always)
  private func nextForward() throws(StorageError) -> Bool {
    switch unsafe state {
    case .onEntry:
      unsafe state = .ended
      try base.leaveKey()
      try passOlderVersions()
    case .positioned: break
    case .ended: return false
    case .new:
      unsafe state = .ended
      try seekLower()
    }
    unsafe state = .ended
    var newer = 0
    while base.isValid, unsafe stepsLeft > 0 {
      let key = unsafe base.key
      if let upper, unsafe compareKeys(key, upper.bytes) >= 0 { return false }
      if base.version > snapshot {
        unsafe stepsLeft &-= 1
        newer += 1
        if newer > patience {
          newer = 0
          unsafe lastKey.assign(key)
          unsafe isSought = true
          unsafe try base.seek(lastKey.bytes, snapshot)
        } else {
          try base.next()
        }
        continue
      }
      newer = 0
      unsafe lastKey.assign(key)
      unsafe isSought = false
      if base.kind == .put {
        if !hasDeletions { return show() }
        let deleted = unsafe deletions.newestVersion(covering: lastKey.bytes)
        if deleted <= base.version { return show() }
        unsafe hiddenByRange += 1
        if unsafe hiddenByRange > patience, let end = unsafe deletions.interval(of: deleted)?.end {
          unsafe hiddenByRange = 0
          unsafe try base.skip(to: end, olderThan: deleted)
          // A source with newer entries may stand on this key still.
          try passOlderVersions()
          continue
        }
      }
      try passHidden()
      passLitter()
      try base.leaveKey()
      if try !passOlderVersions() { _ = passDeletions() }
    }
    return false
  }

  @exclusivity(unchecked) private var meter = StopMeter(watchesMemory: false)

  /// Something was looked at that does not show.
  private func passHidden() throws(StorageError) {
    unsafe stepsLeft &-= 1
    if unsafe meter.isRaised(after: 32) { throw .interrupted }
  }

  @inline(__always)
  private func count(shown keys: Int) {
    unsafe shown &+= keys
    unsafe stepsLeft &+= 4 &* keys
  }

  /// An entry of `lastKey` was stepped over that no later snapshot shows either.
  @inline(__always)
  private func passLitter() {
    unsafe untilLitter &-= 1
    if unsafe untilLitter == 0 { tellLitter() }
  }

  /// One older version for each row is usual in a table that is written, and would soon be there again.
  @inline(never)
  private func tellLitter() {
    guard let litter = unsafe litter?.takeUnretainedValue() else { return }
    if unsafe 2 * shown <= litter.steps {
      unsafe litter.note(at: base.isKeyOnly(inFirst: memtables) ? nil : lastKey.array, in: snapshot)
    }
    unsafe (untilLitter, shown) = (litter.steps, 0)
  }

  @exclusivity(unchecked) private var hiddenByRange = 0

  @inline(__always)
  private func show() -> Bool {
    count(shown: 1)
    unsafe state = .onEntry
    return true
  }

  private func seekLower() throws(StorageError) {
    if unsafe hasMoved, let upper = unsafe upper?.bytes {
      unsafe try base.seek(from: lower.bytes, before: upper, at: snapshot)
    } else {
      unsafe try base.seek(lower.bytes, snapshot)
    }
    if base.isValid, base.kind != .put || base.version > snapshot, let gaps = unsafe gaps {
      try passDeleted(unsafe gaps.takeUnretainedValue(), from: lower)
    }
  }

  /// Goes to the first put that decides a key. Nothing shows from `start` to where the base stands.
  @inline(never)
  private func passDeleted(_ gaps: Gaps, from start: OwnedBytes) throws(StorageError) {
    var (passed, newer) = (0, 0)
    var end = upper
    while base.isValid {
      if let upper, unsafe compareKeys(base.key, upper.bytes) >= 0 { break }
      let isNewer = base.version > snapshot
      if !isNewer, base.kind == .put {
        end = nil
        break
      }
      // One by one until it has asked for a gap.
      let more = passed >= gaps.patience ? passDeletions() : 0
      unsafe lastKey.assign(base.key)
      unsafe isSought = isNewer
      try passHidden()
      if isNewer {
        newer += 1
        // An old snapshot: what is new is passed more quickly in batches.
        guard newer <= 16 * patience else { return }
        unsafe try base.seek(lastKey.bytes, snapshot)
        continue
      }
      passLitter()
      try base.leaveKey()
      try passOlderVersions()
      passed += 1 + more
      guard passed == gaps.patience, let known = unsafe gaps.end(from: start.bytes, .forward, at: snapshot),
        unsafe known.withUnsafeBytes({ unsafe compareKeys($0, lastKey.bytes) > 0 })
      else { continue }
      unsafe known.withUnsafeBytes { unsafe lastKey.assign($0) }
      unsafe isSought = true
      unsafe try base.seek(lastKey.bytes, snapshot)
    }
    unsafe deletionsPassed = passed
    guard passed >= 4 * gaps.patience, end != nil || base.isValid else { return }
    gaps.learn(from: start.array, to: unsafe end?.array ?? Array(base.key), .forward, at: snapshot)
  }

  /// From a deletion that decides its key to the last of those that come cheaply behind it; returns how many those are.
  @inline(never)
  private func passDeletions() -> Int {
    guard base.isValid, base.kind != .put, base.version <= snapshot else { return 0 }
    let passed = unsafe base.passDeletions(before: upper?.bytes, at: snapshot)
    // So many take as long as a step.
    for _ in 0..<passed / 256 { passLitter() }
    return passed
  }

  /// Passes the entries of the key that is decided; false if there were none.
  @inline(__always) @discardableResult
  private func passOlderVersions() throws(StorageError) -> Bool {
    var steps = 0
    while base.isValid, unsafe lastKey.isEqual(base.key) {
      steps += 1
      passLitter()
      if steps > patience {
        unsafe try base.seek(lastKey.bytes, .zero)
        if base.isValid, unsafe lastKey.isEqual(base.key) { try base.next() }
        break
      }
      try base.leaveKey()
    }
    return steps > 0
  }

  // MARK: Many at once

  /// Moves on by as many visible keys as `batch` has begun to take, and leaves them in it; by none at the end. Use either
  /// this or `next`.
  package func next(into batch: RowBatch) throws(StorageError) {
    if let error = unsafe failure {
      unsafe failure = nil
      throw error
    }
    guard isForward, !hasDeletions else { return try copy(into: batch) }
    if unsafe batch !== attached {
      unsafe attached = batch
      base.giveBlocks(to: batch)
    }
    // So many rows are there of all keys before `lastKey`, and of it unless it is only sought.
    var settled = 0
    do throws(StorageError) { try fill(batch, &settled) } catch {
      guard settled > 0 else { throw error }
      // What is there is given first, and the error next time.
      batch.truncate(to: settled)
      unsafe failure = error
    }
  }

  @exclusivity(unchecked) private var failure: StorageError?
  /// How many keys `copy` has given.
  @exclusivity(unchecked) private var given = 0

  /// Where keys come backwards, or range deletions must be asked about each, the first come one by one, which is all that a
  /// page of the newest rows takes.
  private func copy(into batch: RowBatch) throws(StorageError) {
    defer { unsafe given &+= batch.count }
    guard unsafe given >= 16 else {
      if try next() { unsafe batch.add(key, value) }
      return
    }
    let most = unsafe min(batch.room, given)
    do throws(StorageError) {
      while !batch.isFull, unsafe batch.count < most {
        if unsafe !isForward && !hasDeletions && state == .positioned {
          // A stretch is not begun for a few rows.
          if unsafe 2 * batch.count > most { return }
          if unsafe try collectBackward(into: batch, most: most - batch.count) { continue }
        }
        guard try next() else { return }
        unsafe batch.addCopy(key, value)
      }
    } catch {
      guard unsafe batch.count > 0 else { throw error }
      unsafe failure = error
    }
  }

  /// False where the next key has to be taken by itself.
  private func collectBackward(into batch: RowBatch, most: Int) throws(StorageError) -> Bool {
    guard base.isValid, unsafe stepsLeft > 0 else { return false }
    unsafe lastKey.assign(base.key)
    unsafe state = .ended
    let before = unsafe batch.count
    try passHidden()
    let isFurther = unsafe try base.collectBackward(into: batch, most: most, behind: lower.bytes, at: snapshot)
    unsafe lastKey.assign(base.key)
    unsafe state = .positioned
    if unsafe batch.count > before { unsafe count(shown: batch.count &- before) } else if isFurther { passLitter() }
    return isFurther
  }

  private func fill(_ batch: RowBatch, _ settled: inout Int) throws(StorageError) {
    // How often in a row nothing showed, and the key that did last before this batch.
    var (misses, earlier): (Int, [UInt8]?) = (0, nil)
    switch unsafe state {
    case .onEntry:
      unsafe state = .ended
      try base.leaveKey()
      try passOlderVersions()
      if isNearHead, base.isValid, base.kind != .put { earlier = lastKey.array }
    case .positioned:
      unsafe state = .ended
      if unsafe keyBeforeHole != nil { try passHole(behind: unsafe keyBeforeHole.take()) }
    case .ended: return
    case .new:
      unsafe state = .ended
      try seekLower()
    }
    unsafe state = .ended
    while base.isValid, unsafe stepsLeft > 0 {
      if let upper = unsafe upper?.bytes, unsafe compareKeys(base.key, upper) >= 0 { return }
      try passHidden()
      let before = unsafe batch.count
      if unsafe try base.collect(into: batch, before: upper?.bytes, at: snapshot) {
        unsafe lastKey.assign(base.sourceKey)
        if unsafe batch.count == before { passLitter() } else { unsafe count(shown: batch.count &- before) }
        unsafe isSought = false
        unsafe newer = 0
        settled = unsafe batch.count
        if batch.isFull { return unsafe state = .onEntry }
        try base.leaveKey()
        // Deletions that hide something in another source have to be taken one by one.
        if try !passOlderVersions(), settled == before { _ = passDeletions() }
        misses = settled == before ? misses &+ 1 : 0
        guard misses == patience, isNearHead else { continue }
        if settled == 0 {
          try passHole(behind: earlier)
        } else if unsafe batch.keepsKeys {
          // A batch with rows would keep every block that is passed.
          unsafe keyBeforeHole = Array(batch.key(settled - 1))
          return unsafe state = .positioned
        }
      } else if unsafe newerInARow(base.sourceKey) {
        settled = unsafe batch.count
        unsafe try base.seek(lastKey.bytes, snapshot)
      } else {
        try base.next()
      }
    }
  }

  /// A job that waits at the head of a queue has all that are done behind it. Holes further on would crowd such gaps out.
  private var isNearHead: Bool { unsafe holesLeft > 0 && shown <= 256 }
  @exclusivity(unchecked) private var holesLeft = 4
  @exclusivity(unchecked) private var keyBeforeHole: [UInt8]?

  @inline(never)
  private func passHole(behind key: [UInt8]?) throws(StorageError) {
    guard let key, let gaps = unsafe gaps?.takeUnretainedValue() else { return }
    unsafe holesLeft &-= 1
    try passDeleted(gaps, from: OwnedBytes(key + [0]))
  }

  /// Notes a key that has only newer entries so far; true when a seek past them is due, to what is `lastKey` then.
  private func newerInARow(_ key: UnsafeRawBufferPointer) -> Bool {
    unsafe newer += 1
    guard unsafe newer > patience else { return false }
    unsafe newer = 0
    unsafe lastKey.assign(key)
    unsafe isSought = true
    return true
  }
  @exclusivity(unchecked) private var newer = 0
  /// The batch that gets the blocks that the base leaves.
  @exclusivity(unchecked) private var attached: RowBatch?

  // MARK: After an error

  /// What is left of `range` after a call that threw: everything behind what was given before it.
  func rest(of range: KeyRange) -> KeyRange {
    let key = unsafe Array(lastKey.bytes)
    guard !key.isEmpty else { return range }
    // Backward nothing is decided before the cursor has left it: what was thrown at was not given.
    guard isForward else { return KeyRange(lower: range.lower, upper: key + [0]) }
    return KeyRange(lower: unsafe isSought ? key : key + [0], upper: range.upper)
  }

  // MARK: Backward

  private func nextBackward() throws(StorageError) -> Bool {
    // The hidden keys at the range's beginning; nil behind it.
    var passed: Int?
    switch unsafe state {
    case .positioned, .onEntry: break
    case .ended: return false
    case .new:
      unsafe state = .ended
      if let upper { unsafe try base.seekBefore(upper.bytes) } else { try base.seekToLast() }
      passed = 0
    }
    unsafe state = .ended
    while base.isValid, unsafe stepsLeft > 0 {
      unsafe lastKey.assign(base.key)
      if unsafe compareKeys(lastKey.bytes, lower.bytes) < 0 { break }
      let decision = try decideBackward()
      guard decision == .put else {
        try passHidden()
        if decision != nil { passLitter() }
        passed? += 1
        if let passed { try leapBack(after: passed) }
        continue
      }
      if let count = passed.take(), count > 0 { tellGap(of: count, downTo: lastKey) }
      if hasDeletions {
        let deleted = unsafe deletions.newestVersion(covering: lastKey.bytes)
        if unsafe deleted > lastVersion {
          unsafe hiddenByRange += 1
          if unsafe hiddenByRange > patience, let start = unsafe deletions.interval(of: deleted)?.start {
            unsafe hiddenByRange = 0
            unsafe try base.skip(to: start, olderThan: deleted)
          }
          continue
        }
      }
      count(shown: 1)
      unsafe state = .positioned
      return true
    }
    if let passed, passed > 0 { tellGap(of: passed, downTo: lower) }
    return false
  }

  private func leapBack(after passed: Int) throws(StorageError) {
    guard let upper, let gaps = unsafe gaps?.takeUnretainedValue(), passed == gaps.patience,
      let known = unsafe gaps.end(from: upper.bytes, .reverse, at: snapshot),
      unsafe known.withUnsafeBytes({ unsafe compareKeys($0, lastKey.bytes) < 0 })
    else { return }
    unsafe known.withUnsafeBytes { unsafe lastKey.assign($0) }
    let after = OwnedBytes(known + [0])
    unsafe try base.seekBefore(after.bytes)
  }

  private func tellGap(of passed: Int, downTo end: OwnedBytes) {
    unsafe deletionsPassed = passed
    guard let upper, let gaps = unsafe gaps?.takeUnretainedValue(), passed >= 4 * gaps.patience else { return }
    gaps.learn(from: upper.array, to: end.array, .reverse, at: snapshot)
  }

  /// Walks over the entries of `lastKey`, from the oldest, and keeps what decides; leaves the base before them all.
  private func decideBackward() throws(StorageError) -> EntryKind? {
    var decision: EntryKind?
    var steps = 0
    while base.isValid, unsafe lastKey.isEqual(base.key) {
      if base.version > snapshot {
        // Only newer ones from here on.
        if steps > patience {
          unsafe try base.seekBefore(lastKey.bytes)
          return decision
        }
      } else if steps > patience {
        unsafe try base.seek(lastKey.bytes, snapshot)
        if base.isValid, unsafe lastKey.isEqual(base.key) {
          decision = keep()
        }
        unsafe try base.seekBefore(lastKey.bytes)
        return decision
      } else {
        if decision != nil { passLitter() }
        decision = keep()
      }
      steps += 1
      try base.previous()
    }
    return decision
  }

  private func keep() -> EntryKind {
    let kind = base.kind
    unsafe lastVersion = base.version
    if kind == .put { unsafe lastValue.assign(base.value) }
    return kind
  }
}
