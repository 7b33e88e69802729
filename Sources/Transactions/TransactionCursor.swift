internal import Encoding
package import Storage

/// The keys and values of a range as one transaction sees them when it opens the cursor: its snapshot, and its own writes
/// up to then. Remembers, for a serializable transaction, exactly the interval that it passed over.
@safe
package final class TransactionCursor {
  private enum Source { case none, engine, own }

  private let transaction: Transaction
  private let engineCursor: EngineCursor
  private let hold: SnapshotHold
  private var range: KeyRange
  /// The part of it behind what the transaction is known to have emptied (EmptiedKeys.swift).
  private let rest: KeyRange?
  /// How many own keys were stepped over before the first row, and the entry of the last; nil where that tells nothing more.
  private var emptyStart: (count: Int, entry: Int)? = (0, 0)
  private let isReverse: Bool
  private let isRemembered: Bool
  /// The last of the transaction's operations that shows.
  private let sequence: UInt64
  private let mergesOwn: Bool
  private let meetsRangeDeletions: Bool
  private var isOpen = true

  // Both sides are one step ahead of what was returned.
  private var hasEngine = false
  private var isEngineDone = false
  private var mustSeekEngine = false
  /// The own side: of what is in memory, and what is staged, the next write.
  private var ownKey = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
  private var ownValue = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
  /// `WriteEntry.none`: it says nothing of this key, nor of any on the way there.
  private var ownKind: UInt8 = 0
  private var isOwnDone = false
  /// What is in memory.
  private var ownEntry = -1
  private var ownPosition = KeyIndex.Position(leaf: 0, slot: 0)
  private var ownChanges: UInt64 = 0
  private var isOwnStarted = false
  /// Where the own side starts, if not at the range's end.
  private var ownStart: [UInt8]?
  private var isMemoryDone = false
  private var memoryValue = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
  private var memoryKind: UInt8 = 0
  /// What is staged; nil: nothing, or not looked at yet.
  private var staged: StagedSide?
  /// How often the transaction had staged its memory when the own side began.
  private var stage = 0
  /// The memory that `ownKey` may lie in.
  private var memory: UsedMemory?
  private var current = Source.none
  private var isAtEnd = false
  private var isPaused = false
  /// Where the interval that is being passed over began, if not at the range's end.
  private var passedFrom: [UInt8]?

  init(
    _ transaction: Transaction, _ range: KeyRange, isReverse: Bool, isRemembered: Bool, cacheUse: CacheUse,
    abridged: AbridgedReading?
  ) throws(TransactionError) {
    self.transaction = transaction
    self.range = range
    self.isReverse = isReverse
    self.isRemembered = isRemembered
    do throws(StorageError) {
      hold = unsafe try transaction.manager.engine.retain(snapshot: transaction.hold.unsafelyUnwrapped.version)
    } catch { throw .storage(error) }
    rest =
      transaction.emptied.isEmpty
      ? nil : unsafe transaction.emptied.rest(of: range, isReverse: isReverse, hold.version, transaction.view)
    do throws(StorageError) {
      engineCursor = try transaction.manager.engine.makeCursor(
        rest ?? range, at: hold.version, direction: isReverse ? .reverse : .forward, cacheUse: cacheUse,
        abridged: abridged)
    } catch {
      transaction.manager.release(hold)
      throw .storage(error)
    }
    transaction.settle()
    mergesOwn = unsafe transaction.writes.touches(range) || transaction.staged?.touches(range) ?? false
    meetsRangeDeletions = unsafe mergesOwn && transaction.writes.mayHaveRangeDeletions(in: range)
    sequence = unsafe mergesOwn ? transaction.writes.openCursor(atMost: transaction.view) : 0
    if mergesOwn {
      memory = transaction.keepMemory()
      stage = transaction.staged?.count ?? 0
    }
    if unsafe transaction.remembersReads && isRemembered {
      unsafe transaction.openCursors.append(Unmanaged.passUnretained(self))
    }
  }

  deinit { close() }

  var snapshot: Version { hold.version }

  /// Valid after `next()` returned true, until the next call of it.
  package var key: UnsafeRawBufferPointer {
    // `nextRows` sets `isBatched` behind `rows`.
    if isBatched { return unsafe rows.unsafelyUnwrapped.key(max(taken, 1) - 1) }
    return unsafe current == .own ? ownKey : engineCursor.key
  }
  package var value: UnsafeRawBufferPointer { unsafe current == .own ? ownValue : engineCursor.value }

  /// Moves on; false at the end.
  package func next() throws(TransactionError) -> Bool {
    try transaction.checkActive()
    guard isOpen && !isAtEnd else { return false }
    guard mergesOwn else {
      do {
        if try nextOfEngine() {
          current = .engine
          return true
        }
      } catch { throw lostPlace(error) }
      finishRange()
      return false
    }
    defer { noteEmptyStart() }
    do { return try nextMerged() } catch { throw lostPlace(error) }
  }

  /// Several seeks in a row cost one.
  @inline(__always)
  private func nextOfEngine() throws(TransactionError) -> Bool {
    do throws(StorageError) {
      if mustSeekEngine {
        mustSeekEngine = false
        if let passedFrom {
          unsafe try withBytes(passedFrom) { (key) throws(StorageError) in unsafe try engineCursor.seek(to: key) }
        }
      }
      return try engineCursor.next()
    } catch {
      return try transaction.readAgain(after: error) { () throws(StorageError) in
        try engineCursor.reopen(in: transaction.manager.engine)
        return try engineCursor.next()
      }
    }
  }

  private func nextMerged() throws(TransactionError) -> Bool {
    if current == .own { isOwnConsumed = true }
    if current == .engine { hasEngine = false }
    current = .none
    while true {
      if !hasEngine && !isEngineDone {
        hasEngine = try nextOfEngine()
        isEngineDone = !hasEngine
      }
      try advanceOwn()
      if isOwnDone {
        guard hasEngine else {
          finishRange()
          return false
        }
        if unsafe transaction.writes.isRangeDeleted(engineCursor.key, asOf: sequence) {
          hasEngine = false
          continue
        }
        current = .engine
        return true
      }
      if hasEngine {
        let comparison = unsafe compareKeys(engineCursor.key, ownKey)
        if isReverse ? comparison > 0 : comparison < 0 {
          if unsafe transaction.writes.isRangeDeleted(engineCursor.key, asOf: sequence) {
            hasEngine = false
            continue
          }
          current = .engine
          return true
        }
        // The own state of a key hides the snapshot's.
        if comparison == 0, unsafe ownKind != WriteEntry.none { hasEngine = false }
      }
      if ownKind == WriteBatch.Kind.put.rawValue {
        current = .own
        return true
      }
      isOwnConsumed = true
      passOwn()
    }
  }

  private func passOwn() { if let count = emptyStart?.count { emptyStart = (count + 1, ownEntry) } }

  private func noteEmptyStart() {
    guard let (count, entry) = emptyStart.take(), count >= EmptiedKeys.leastSteps, passedFrom == nil,
      mostHiddenRounds == .max,
      transaction.state == .active, transaction.staged == nil, unsafe sequence == transaction.writes.sequence
    else { return }
    let key = unsafe Array(transaction.writes.entries[entry].keyBytes)
    transaction.emptied.note(range, before: key, isReverse: isReverse, hold.version, sequence)
  }

  // MARK: Many at once

  /// Where `nextRows` put what it came to.
  private var rows: RowBatch?
  /// How many of them count as read, at least one: to be set, where reads are remembered, before anything else is asked of
  /// the transaction.
  @exclusivity(unchecked) package var taken = 0
  private var isBatched = false
  private var batchLimit = 4
  /// Whether `taken` matters.
  package var isRemembering: Bool { unsafe transaction.remembersReads && isRemembered }

  /// Moves on by some rows, which `batch` (always the same one) then has, and returns how many, 0 at the end; they are
  /// valid until the next call. Few at first, and more from call to call. Use either this or `next`, and `seek` only with
  /// `next`.
  ///
  /// - Parameter withKeys: whether the keys will be looked at.
  package func nextRows(into batch: RowBatch, withKeys: Bool) throws(TransactionError) -> Int {
    try transaction.checkActive()
    guard isOpen && !isAtEnd else { return 0 }
    rows = batch
    unsafe taken = 0
    let withKeys = withKeys || isRemembering
    (isBatched, current) = (false, .none)
    do {
      if mergesOwn { try merge(into: batch, withKeys: withKeys) } else { try fill(batch, withKeys: withKeys) }
    } catch { throw lostPlace(error) }
    isBatched = batch.count > 0
    if isBatched { current = .engine } else { finishRange() }
    return batch.count
  }

  private func fill(_ batch: RowBatch, withKeys: Bool) throws(TransactionError) {
    do throws(StorageError) {
      try engineCursor.next(into: batch, atMost: batchLimit, withKeys: withKeys)
    } catch {
      try transaction.readAgain(after: error) { () throws(StorageError) in
        try engineCursor.reopen(in: transaction.manager.engine)
        try engineCursor.next(into: batch, atMost: batchLimit, withKeys: withKeys)
      }
    }
    batchLimit = min(batchLimit * 4, RowBatch.mostRows)
  }

  /// From now on `nextRows` leaves rows out, or ends, rather than step over much that does not show. What it gives is right.
  /// For who can look elsewhere, and remembers nothing.
  package func becomeImpatient() {
    engineCursor.becomeImpatient()
    mostHiddenRounds = 32
  }
  private var mostHiddenRounds = Int.max

  /// The snapshot's rows that are read and not merged yet, from `aheadPosition` on.
  private var ahead: RowBatch?
  private var aheadPosition = 0

  /// The batch borrows its values, so it ends where the rows ahead do; and with an own row once anything is staged, since the next
  /// step may let go of the block, or the memory, in which that lies.
  private func merge(into batch: RowBatch, withKeys: Bool) throws(TransactionError) {
    let ahead = self.ahead ?? RowBatch()
    self.ahead = ahead
    let limit = batchLimit
    batch.begin(limit, withKeys: withKeys)
    defer { noteEmptyStart() }
    var rounds = 0
    while batch.room > 0, rounds < (batch.count == 0 ? mostHiddenRounds : limit) {
      rounds += 1
      if aheadPosition == ahead.count, !isEngineDone {
        guard batch.count == 0 else { return }
        aheadPosition = 0
        try fill(ahead, withKeys: true)
        isEngineDone = ahead.count == 0
      }
      // An own row comes before, or in the place of, one that is ahead, or alone.
      try advanceOwn()
      let comparison = takeBeforeOwn(of: ahead, into: batch)
      if isOwnDone, isEngineDone { return }
      guard !isOwnDone, comparison != nil || isEngineDone else { continue }
      isOwnConsumed = true
      // The own state of a key hides the snapshot's.
      if comparison == 0, unsafe ownKind != WriteEntry.none { aheadPosition += 1 }
      guard ownKind == WriteBatch.Kind.put.rawValue else {
        if batch.count == 0 { passOwn() }
        continue
      }
      unsafe batch.add(ownKey, ownValue)
      if transaction.staged != nil { return }
    }
    batchLimit = max(batchLimit, min(limit * 4, RowBatch.mostRows))
  }

  /// Takes the rows ahead that come before the next own key. Returns how the first that does not compares with it, which the batch
  /// has room for; nil if there is no such row.
  private func takeBeforeOwn(of ahead: RowBatch, into batch: RowBatch) -> Int? {
    let (first, end) = (aheadPosition, min(ahead.count, aheadPosition + batch.room))
    func compared(_ place: Int) -> Int { unsafe compareKeys(ahead.key(place), ownKey) * (isReverse ? -1 : 1) }
    var areAllBefore = isOwnDone
    for place in first..<end {
      if !areAllBefore {
        let comparison = compared(place)
        guard comparison < 0 else {
          aheadPosition = place
          return comparison
        }
        areAllBefore = place == first && compared(end - 1) < 0
      }
      if meetsRangeDeletions, unsafe transaction.writes.isRangeDeleted(ahead.key(place), asOf: sequence) { continue }
      unsafe batch.add(ahead.key(place), ahead.value(place))
    }
    aheadPosition = end
    return nil
  }

  // MARK: The transaction's own writes

  private var isOwnConsumed = true
  private var isMemoryConsumed = true
  /// What is in memory was written after the cursor was opened.
  private var isMemoryVoid = false

  /// Makes `ownKey` the next key in the range of which the transaction says something, if it was consumed.
  private func advanceOwn() throws(TransactionError) {
    guard isOwnConsumed && !isOwnDone else { return }
    isOwnConsumed = false
    if let writes = transaction.staged { return try advanceBoth(writes) }
    advanceMemory()
    isOwnDone = isMemoryDone
    if !isOwnDone { takeMemory() }
  }

  private func takeMemory() {
    unsafe ownKey = unsafe transaction.writes.entries.key(UInt32(ownEntry))
    ownKind = memoryKind
    unsafe ownValue = unsafe memoryValue
  }

  /// The same where something is staged. Of a key that is in both, memory knows the newer state.
  private func advanceBoth(_ writes: StagedWrites) throws(TransactionError) {
    var passed: [UInt8]?
    if stage != writes.count {
      // All that was in memory when the cursor was opened is staged by now.
      passed = unsafe isOwnStarted || staged != nil ? Array(ownKey) : nil
      stage = writes.count
      staged = nil
      memory = nil
      isMemoryVoid = true
      isMemoryDone = true
    }
    if staged == nil {
      staged = try StagedSide(
        transaction, writes, range, from: passed ?? ownStart, isBehind: passed != nil, asOf: sequence,
        isReverse: isReverse)
    }
    guard let staged else { return }
    if isMemoryConsumed && !isMemoryDone {
      advanceMemory()
      isMemoryConsumed = false
    }
    try staged.look()
    guard !isMemoryDone || staged.hasKey else {
      isOwnDone = true
      return
    }
    var comparison = isMemoryDone ? 1 : -1
    if !isMemoryDone && staged.hasKey {
      comparison = unsafe compareKeys(transaction.writes.entries.key(UInt32(ownEntry)), staged.key)
      if isReverse { comparison = -comparison }
    }
    if comparison <= 0 { isMemoryConsumed = true }
    if unsafe comparison < 0 || comparison == 0 && memoryKind != WriteEntry.none {
      takeMemory()
    } else {
      unsafe ownKey = unsafe staged.key
      ownKind = staged.kind
      unsafe ownValue = unsafe staged.value
    }
    if comparison >= 0 { staged.isConsumed = true }
  }

  /// Makes `ownEntry` the next entry in the range that says something, or one of many that do not: who wants the first row
  /// of a table must not pass over all that the transaction has locked there.
  private func advanceMemory() {
    unsafe memoryKind = WriteEntry.none
    for _ in 0..<16 {
      step()
      if isMemoryDone { return }
      let key = unsafe transaction.writes.entries.key(UInt32(ownEntry))
      let isInside =
        unsafe isReverse
        ? range.lower.withUnsafeBytes { unsafe compareKeys(key, $0) >= 0 }
        : range.upper.map { unsafe $0.withUnsafeBytes { unsafe compareKeys(key, $0) < 0 } } ?? true
      guard isInside else {
        isMemoryDone = true
        return
      }
      let state = unsafe transaction.writes.state(ownEntry, asOf: sequence)
      if unsafe state.kind != WriteEntry.none {
        memoryKind = unsafe state.kind
        unsafe memoryValue = unsafe state.value
        return
      }
    }
  }

  private func step() {
    if !isOwnStarted {
      isOwnStarted = true
      startOwn()
      return
    }
    if unsafe ownChanges != transaction.writes.index.changes {
      // Keys were added since: look for the place again.
      ownPosition = unsafe transaction.writes.index.lowerBound(
        transaction.writes.entries.key(UInt32(ownEntry)), in: transaction.writes.entries)
    }
    if isReverse { moveBefore(ownPosition) } else { unsafe move(to: transaction.writes.index.after(ownPosition)) }
  }

  private func startOwn() {
    let writes = unsafe transaction.writes
    let range = rest ?? range
    guard let bound = ownStart ?? (isReverse ? range.upper : range.lower) else {
      unsafe moveBefore(writes.index.end)
      return
    }
    unsafe bound.withUnsafeBytes { bound in
      var position = unsafe writes.index.lowerBound(bound, in: writes.entries)
      guard isReverse else {
        move(to: position)
        return
      }
      // A place that was sought is included, the range's end is not.
      if ownStart != nil, unsafe !writes.index.isEnd(position),
        unsafe compareKeys(writes.entries.key(writes.index.identifier(at: position)), bound) == 0
      {
        position = unsafe writes.index.after(position)
      }
      moveBefore(position)
    }
  }

  private func moveBefore(_ position: KeyIndex.Position) {
    guard let before = unsafe transaction.writes.index.before(position) else {
      isMemoryDone = true
      return
    }
    move(to: before)
  }

  private func move(to position: KeyIndex.Position) {
    guard unsafe !transaction.writes.index.isEnd(position) else {
      isMemoryDone = true
      return
    }
    ownPosition = position
    ownChanges = unsafe transaction.writes.index.changes
    ownEntry = unsafe Int(transaction.writes.index.identifier(at: position))
  }

  // MARK: Moving ahead

  /// Makes the next `next()` return the first key at or after `key` (reverse: at or before it). Never goes back over what
  /// was passed. What is skipped does not count as read.
  package func seek(to key: UnsafeRawBufferPointer) throws(TransactionError) {
    try transaction.checkActive()
    guard isOpen && !isAtEnd else { return }
    if current != .none {
      let comparison = unsafe compareKeys(key, self.key)
      if isReverse ? comparison >= 0 : comparison <= 0 { return }
    }
    if current == .none, let passedFrom {
      let comparison = unsafe passedFrom.withUnsafeBytes { unsafe compareKeys(key, $0) }
      if isReverse ? comparison >= 0 : comparison <= 0 { return }
    }
    // Before the range's beginning there is nothing to skip.
    let isBefore =
      isReverse
      ? range.upper.map { unsafe $0.withUnsafeBytes { unsafe compareKeys(key, $0) >= 0 } } ?? false
      : unsafe range.lower.withUnsafeBytes { unsafe compareKeys(key, $0) <= 0 }
    if isBefore { return }
    notePassed()
    passedFrom = unsafe Array(key)
    if hasEngine {
      let comparison = unsafe compareKeys(engineCursor.key, key)
      if current == .engine || (isReverse ? comparison > 0 : comparison < 0) { hasEngine = false }
    }
    current = .none
    mustSeekEngine = !hasEngine && !isEngineDone
    guard mergesOwn else { return }
    ownStart = passedFrom
    isOwnStarted = false
    isOwnConsumed = true
    isMemoryConsumed = true
    staged = nil
    if isReverse {
      isOwnDone = false
      isMemoryDone = isMemoryVoid
    }
  }

  /// Begins anew with another range, as a new cursor would, for a fraction of what one costs. False where it takes a new one:
  /// this one remembers what it passes over and does not `pause`, or the transaction is over or has written to the range.
  package func move(to other: KeyRange) throws(TransactionError) -> Bool {
    guard isOpen, !mergesOwn, !isRemembering || isPaused, transaction.state == .active,
      try transaction.currentSnapshot() == hold.version, !(transaction.staged?.touches(other) ?? false)
    else { return false }
    transaction.settle()
    guard unsafe !transaction.writes.touches(other), engineCursor.move(to: other) else { return false }
    if isRemembering { unsafe transaction.openCursors.append(Unmanaged.passUnretained(self)) }
    isPaused = false
    range = other
    passedFrom = nil
    current = .none
    isAtEnd = false
    isBatched = false
    mustSeekEngine = false
    batchLimit = 4
    unsafe taken = 0
    return true
  }

  // MARK: What was passed over

  private func finishRange() {
    current = .none
    isAtEnd = true
    notePassed()
  }

  /// After a step that failed nothing tells how far it had come, and a savepoint may let the transaction go on: all counts as read.
  @inline(never)
  private func lostPlace(_ error: TransactionError) -> TransactionError {
    finishRange()
    isAtEnd = false
    return error
  }

  /// Remembers the interval from where the cursor began (or last sought) to where it is.
  func notePassed() {
    guard unsafe transaction.remembersReads && isRemembered,
      transaction.state == .active || transaction.state == .failed
    else { return }
    let empty = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
    let start = passedFrom ?? (isReverse ? range.upper : range.lower)
    guard isAtEnd || current != .none else { return }
    func add(_ start: UnsafeRawBufferPointer) {
      if isReverse {
        let hasUpper = unsafe start.baseAddress != nil || self.passedFrom != nil || self.range.upper != nil
        let isInclusive = self.passedFrom != nil
        let low = unsafe isAtEnd ? nil : self.key
        unsafe self.range.lower.withUnsafeBytes { rangeLower in
          unsafe self.transaction.footprint.addInterval(
            low ?? rangeLower, hasUpper ? start : empty, isUpperInclusive: isInclusive, isUnbounded: !hasUpper)
        }
      } else if isAtEnd {
        if let upper = self.range.upper {
          unsafe upper.withUnsafeBytes {
            unsafe self.transaction.footprint.addInterval(start, $0, isUpperInclusive: false, isUnbounded: false)
          }
        } else {
          unsafe self.transaction.footprint.addInterval(start, empty, isUpperInclusive: false, isUnbounded: true)
        }
      } else {
        unsafe self.transaction.footprint.addInterval(start, self.key, isUpperInclusive: true, isUnbounded: false)
      }
    }
    if let start { unsafe start.withUnsafeBytes { unsafe add($0) } } else { unsafe add(empty) }
  }

  /// Ends the range where it stands. For its transaction it is as if closed, until it is moved.
  package func pause() {
    guard !isPaused else { return }
    if !isAtEnd { notePassed() }
    (isAtEnd, isPaused) = (true, true)
    if unsafe transaction.remembersReads && isRemembered {
      let me = unsafe Unmanaged.passUnretained(self).toOpaque()
      if let index = unsafe transaction.openCursors.lastIndex(where: { unsafe $0.toOpaque() == me }) {
        unsafe transaction.openCursors.remove(at: index)
      }
    }
  }

  /// Ends the use; dropping the cursor does too.
  package func close() {
    guard isOpen else { return }
    isOpen = false
    pause()
    if mergesOwn { unsafe transaction.writes.closeCursor(sequence) }
    memory = nil
    staged = nil
    ahead?.clear()
    rows?.clear()
    rows = nil
    isBatched = false
    transaction.manager.release(hold)
    current = .none
  }
}
