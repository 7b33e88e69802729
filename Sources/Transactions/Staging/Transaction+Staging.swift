internal import Encoding
internal import Platform
internal import Storage

// A transaction that stages what it has written: see StagedWrites.swift.

extension Transaction {
  // MARK: Making room

  /// Stages what was written, if it takes much memory. To be called between rows: the transaction's own values that were read
  /// before are not valid any more when it has been called twice; those of cursors are until they move.
  @inline(__always)
  package func makeRoom() throws(TransactionError) {
    let size = memorySizeBytes
    if size > staged?.nextSizeBytes ?? crowd.nextLookSizeBytes { try outgrow(size) }
  }

  @inline(__always)
  private var memorySizeBytes: Int { unsafe arena.sizeBytes &+ values.sizeBytes &+ writes.overheadSizeBytes }

  @inline(never)
  private func outgrow(_ sizeBytes: Int) throws(TransactionError) {
    let isLarge = sizeBytes > manager.options.stagingSizeBytes - (staged?.earlySizeBytes ?? 0)
    if isLarge || makesWay(sizeBytes: sizeBytes), mayStage() { try stage() }
  }

  private func mayStage() -> Bool { pendingEntry == nil && state == .active && !mustStayInMemory() }

  /// Whether it has written what cannot be staged, before it was large.
  private func mustStayInMemory() -> Bool {
    if staysInMemory { return true }
    settle()
    staysInMemory = (staged.map { $0.earlySizeBytes < manager.options.stagingSizeBytes } ?? true) && !canBeStaged
    return staysInMemory
  }

  package static var longestStagedKeySizeBytes: Int { StagedWrites.longestKeySizeBytes }

  /// Whether all keys have room for a mark.
  private var canBeStaged: Bool {
    unsafe (0..<writes.entries.count).allSatisfy { index in
      let entry = unsafe writes.entries.pointer(index)
      return unsafe Int(entry.pointee.keyCount) <= StagedWrites.longestKeySizeBytes
        && Int(entry.pointee.valueCount) < WriteBatch.maximumValueSizeBytes
    }
  }

  /// Moves everything that was written into the store. After an error all is as it was.
  func stage() throws(TransactionError) {
    settle()
    let staged = self.staged ?? StagedWrites(manager.engine, id: id)
    if self.staged == nil {
      // Others look for it where there is a claim.
      claim?.latch.lock()
      self.staged = staged
      claim?.latch.unlock()
    }
    var parts = StagedParts(self, staged)
    if staged.isTorn {
      try parts.restore(staged.last)
      unsafe writes.forgetStaged()
    }
    staged.isTorn = true
    for point in pointsToReturnTo(after: staged.last.sequence) { try parts.add(point) }
    try parts.addRest()
    staged.isTorn = false
    giveBackMemory(staged)
  }

  /// Before a commit, whose batch has either all writes or none.
  func stageAllOrNothing() throws(TransactionError) {
    if let staged, mustStayInMemory() { try takeBack(staged) } else { try stage() }
  }

  /// Stages what was written, and behind it puts that need no lock, without taking them into memory. Leaves the first that does
  /// not ascend or is a duplicate, and those behind it.
  func stage(_ puts: inout PackedPuts) throws(TransactionError) {
    guard mayStage() else { return }
    if unsafe staged?.last.sequence != writes.sequence || staged?.isTorn == true { try stage() }
    guard let staged else { preconditionFailure("it has just staged") }
    staged.earlySizeBytes = manager.options.stagingSizeBytes
    // One of the keys that are left in memory for their locks may be among them.
    unsafe writes.forgetStaged()
    var parts = StagedParts(self, staged)
    staged.isTorn = true
    unsafe try parts.add(&puts, as: writes.passOperation())
    staged.isTorn = false
    claim?.latch.lock()
    staged.showLocks()
    claim?.latch.unlock()
  }

  /// All is staged: begins with an empty write set. Keys whose locks have nodes in the lock table stay.
  private func giveBackMemory(_ staged: StagedWrites) {
    let bound = manager.options.stagingSizeBytes
    staged.earlySizeBytes = min(bound, staged.earlySizeBytes + memorySizeBytes)
    var kept = unsafe Arena()
    var next = unsafe writes.successor(&kept)
    for index in unsafe 0..<held.count {
      var lock = unsafe held[index]
      guard unsafe lock.entry != TransactionManager.noEntry else { continue }
      let entry = unsafe next.keepLock(writes.entries[Int(lock.entry)], &kept)
      unsafe lock.entry = UInt32(truncatingIfNeeded: entry)
      unsafe held[index] = unsafe lock
      unsafe manager.lockTable.moveKey(lock.node, to: next.entries.key(lock.entry))
    }
    let old = usedMemory ?? UsedMemory()
    claim?.latch.lock()
    unsafe old.take(arena, values, writes)
    unsafe arena = unsafe kept
    unsafe values = unsafe Arena()
    unsafe writes = unsafe next
    staged.noteStaged()
    claim?.latch.unlock()
    claim?.stage()
    for index in savepoints.indices {
      savepoints[index].locks.claimedCount = 0
      if !lockedReads.isEmpty { savepoints[index].hasStagedReads = true }
    }
    lockedReads = []
    // What the caller has read of it may be in use until the next time.
    staleMemory = old
    usedMemory = nil
    // The bound spares a transaction staging. Once it stages, an eighth of that does, and more as it grows: larger steps are
    // longer runs of sorted keys for the memtable.
    let step = min(bound, bound / 8 + bound / 512 * staged.count)
    unsafe staged.nextSizeBytes = step + arena.sizeBytes + writes.overheadSizeBytes
  }

  /// The memory of what is written now, which the caller keeps when it is given back.
  func keepMemory() -> UsedMemory {
    if let usedMemory { return usedMemory }
    let memory = UsedMemory()
    usedMemory = memory
    return memory
  }

  // MARK: Looking

  /// What the transaction itself says of `key`: in memory, or staged.
  ///
  /// - Parameter view: the last operation that shows; nil: all.
  @inline(never)
  func findOwn(_ key: UnsafeRawBufferPointer, asOf view: UInt64?) throws(TransactionError) -> WriteSet.Own {
    if unsafe writes.isDeferred(key) { settle() }
    guard let staged else { return unsafe .nothing }
    let last = unsafe view ?? writes.sequence
    var isUnstaged = false
    if let entry = unsafe writes.find(key) {
      let state = unsafe writes.state(entry, asOf: last)
      if unsafe state.kind == WriteBatch.Kind.put.rawValue { return unsafe .value(state.value) }
      if unsafe state.kind != WriteEntry.none { return unsafe .deleted }
      isUnstaged = unsafe view == nil && writes.entries.pointer(entry).pointee.isUnstaged
    }
    let state = staged.state(asOf: last)
    if unsafe writes.isRangeDeleted(key, after: state.sequence, asOf: last) { return unsafe .deleted }
    if !isUnstaged, unsafe staged.mayHaveWritten(key),
      let record = unsafe try reading({ () throws(StorageError) in
        unsafe try staged.record(key, at: state.version, &staged.pin)
      })
    {
      if unsafe record.kind == WriteBatch.Kind.put.rawValue { return unsafe .value(record.value) }
      if unsafe record.kind != StagedWrite.nothing { return unsafe .deleted }
    }
    return unsafe writes.isRangeDeleted(key, asOf: last) ? .deleted : .nothing
  }

  /// The entry of a key that is about to be locked, where something is staged: with the lock that was staged.
  @inline(never)
  func findEntry(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> Int {
    if let entry = unsafe writes.find(key) { return entry }
    let strength = unsafe try stagedStrength(key)
    // Whoever looks for the lock finds the record, or the entry with what the record says.
    unsafe claim.uncounted?.use { $0.latch.lock() }
    defer { unsafe claim.uncounted?.use { $0.latch.unlock() } }
    let entry = unsafe writes.findOrAdd(key, &arena)
    unsafe writes.noteStaged(entry, strength)
    return entry
  }

  /// The lock that is staged for a key that memory does not know of; nil: nothing is staged for it.
  private func stagedStrength(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> UInt8? {
    guard unsafe staged.uncounted?.use({ unsafe $0.mayHave(key) }) == true, let staged else { return nil }
    return try reading { () throws(StorageError) in
      unsafe try staged.record(key, at: staged.last.version, &staged.lockPin)?.strength
    }
  }

  /// Whether a key that memory does not know of was written or locked. Where that cannot be read, it was.
  func isStaged(_ key: UnsafeRawBufferPointer) -> Bool {
    do throws(TransactionError) { return unsafe try stagedStrength(key) != nil } catch { return true }
  }

  /// Whether a key that memory does not know of is locked for updating.
  func isGuardedByStage(_ key: UnsafeRawBufferPointer) -> Bool {
    do throws(TransactionError) {
      return unsafe (try stagedStrength(key) ?? 0) >= LockStrength.noKeyUpdate.rawValue
    } catch { return false }
  }

  /// Runs `body`, again where what it reads was damaged and has been mended.
  func reading<R>(_ body: () throws(StorageError) -> R) throws(TransactionError) -> R {
    do throws(StorageError) { return try body() } catch { return try readAgain(after: error, body) }
  }

  // MARK: Returning

  /// Makes what is staged what it was when `mark` was made, to which the write set has returned. After an error nothing may be
  /// committed before another return has succeeded.
  ///
  /// - Parameter keepsLocks: those that were taken since stay, as a statement needs them that is run again.
  func returnStaged(to mark: WriteSet.Mark, keepsLocks: Bool = false) throws(TransactionError) {
    // What a step has left that failed, the next one sees to.
    guard let staged, mark.sequence < staged.last.sequence else { return }
    let (state, wasTorn) = (staged.state(asOf: mark.sequence), staged.isTorn)
    guard wasTorn || state.origin != staged.last.origin else { return }
    staged.isTorn = true
    var parts = StagedParts(self, staged)
    // Half an undoing would cost the whole transaction: no cancel and no time limit ends it.
    try StopSignal.never.attended { () throws(TransactionError) in
      // The locks of a step that failed may be another's by now.
      if wasTorn && keepsLocks { try parts.restore(staged.last) }
      try parts.restore(state, keepsLocks: keepsLocks)
      if !keepsLocks { try listLocks(missingFrom: staged, at: parts.version) }
    }
    unsafe staged.note(writes.sequence, at: parts.version, origin: keepsLocks ? nil : state.origin)
    staged.isTorn = false
    claim?.latch.lock()
    staged.showLocks()
    claim?.latch.unlock()
    unsafe writes.forgetStaged()
  }

  /// Entries have copies of the locks that were staged for their keys. Those whose records are gone are put among the locks that
  /// were claimed last, and so are given back with them.
  private func listLocks(missingFrom staged: StagedWrites, at version: Version) throws(TransactionError) {
    guard let claim else { return }
    for index in unsafe 0..<writes.entries.count {
      let entry = unsafe writes.entries[index]
      guard unsafe entry.claimedStrength > 0 && entry.stagedStrength > 0 else { continue }
      let strength = try reading { () throws(StorageError) in
        unsafe try staged.record(entry.keyBytes, at: version, &staged.lockPin)?.strength ?? 0
      }
      if strength == 0 { unsafe claim.taken.append(UInt32(truncatingIfNeeded: index)) }
    }
  }

  /// Takes all that is staged back into memory, to be prepared. After an error only a rollback is left.
  func unstage() throws(TransactionError) {
    guard let staged else { return }
    if !mustStayInMemory() {
      try stage()
      try requireRoom(toPrepare: staged)
    }
    try takeBack(staged)
  }

  /// What memory says of a key is newer, and stays.
  private func takeBack(_ staged: StagedWrites) throws(TransactionError) {
    let first = staged.last.sequence
    unsafe try forEachRecord(of: staged) { key, record in
      claim?.latch.lock()
      let known = unsafe writes.entries.count
      let entry = unsafe writes.findOrAdd(key, &arena)
      if entry == known { unsafe writes.noteStaged(entry, record.strength) }
      claim?.latch.unlock()
      guard unsafe writes.entries.pointer(entry).pointee.kind == WriteEntry.none,
        unsafe !writes.isRangeDeleted(key, after: first, asOf: writes.sequence)
      else { return }
      if unsafe record.kind == WriteBatch.Kind.put.rawValue { unsafe writes.put(entry, record.value, &values) }
      if unsafe record.kind == WriteBatch.Kind.delete.rawValue { unsafe writes.delete(entry) }
    }
    claim?.latch.lock()
    dropStaged()
    claim?.latch.unlock()
    manager.removeStaged(staged.range)
    // Now it is known exactly: merged keys may all have been undone, and nobody's read may lead to who writes nothing.
    unsafe footprint.removeWrites()
  }

  /// Measures first, so that what is refused takes no memory.
  private func requireRoom(toPrepare staged: StagedWrites) throws(TransactionError) {
    let longest = WriteBatch.maximumValueSizeBytes
    let room = min(manager.options.transactionSizeBytes, max(0, ProcessMemory.limit - max(0, ProcessMemory.taken)))
    var (rowSizeBytes, memorySizeBytes, unstagedSizeBytes) = (0, 0, 0)
    unsafe try forEachRecord(of: staged) { (key, record) throws(TransactionError) in
      let (isWritten, isLocked) = unsafe (record.kind != StagedWrite.nothing, record.strength > 0)
      let size = unsafe (isWritten ? key.count + record.value.count + 2 : 0) + (isLocked ? key.count + 2 : 0)
      rowSizeBytes += size
      unstagedSizeBytes += unsafe key.count + record.value.count + MemoryLayout<WriteEntry>.stride
      // The row is copied on its way to the log; an entry and a lock's node take about a hundred bytes each.
      memorySizeBytes += 3 * size + (isLocked ? 200 : 100)
      guard rowSizeBytes <= longest else {
        throw .tooLarge(what: "a part of the prepared transaction", sizeBytes: rowSizeBytes, limitSizeBytes: longest)
      }
    }
    // What was staged only to make way (Crowd.swift) would have been in memory.
    guard memorySizeBytes <= room || unstagedSizeBytes <= manager.options.stagingSizeBytes else {
      throw .tooLarge(
        what: "PREPARE's need of free memory (--memory)", sizeBytes: memorySizeBytes, limitSizeBytes: room)
    }
  }

  private func forEachRecord(
    of staged: StagedWrites, _ body: (UnsafeRawBufferPointer, StagedWrite) throws(TransactionError) -> Void
  ) throws(TransactionError) {
    guard staged.last.version > .zero else { return }
    let cursor = try StagedCursor(self, staged, .all, at: staged.last.version, isReverse: false)
    while try cursor.next() { unsafe try body(cursor.key, cursor.record) }
  }

  /// Nobody looks for what was staged any more.
  func dropStaged() { (staged, staleMemory) = (nil, nil) }
}

/// The memory of writes that are staged: given back when no cursor stands in it any more.
final class UsedMemory {
  @safe
  private final class Content {
    private var arena: Arena
    private var values: Arena
    private var writes: WriteSet

    init(_ arena: Arena, _ values: Arena, _ writes: WriteSet) {
      unsafe self.arena = unsafe arena
      unsafe self.values = unsafe values
      unsafe self.writes = unsafe writes
    }

    deinit {
      unsafe arena.free()
      unsafe values.free()
      unsafe writes.free()
    }
  }

  /// Nil while the writes are the transaction's.
  private var content: Content?

  func take(_ arena: Arena, _ values: Arena, _ writes: WriteSet) {
    content = unsafe Content(arena, values, writes)
  }
}
