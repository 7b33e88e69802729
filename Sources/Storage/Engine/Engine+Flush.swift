internal import Encoding
internal import Platform
internal import Synchronization

// Moving memtables into tables.
//
//   waiting memtable ─filter→ table files ─ sync ─ ensureDurable(slot) ─ manifest edit (tables, slot, version, floor)
//                                                                         └→ new read state without it ─ onFlush(slot)
//
// 1. One flush at a time, oldest memtable first.
// 2. After an error nothing has changed: the memtable waits and is read on; the background tries again. While it waits,
//    commits are admitted until `waitingMemtables` wait, and a leader's groups taken until twice as many do.
// 3. Versions that no snapshot can ask for any more are left out: a key that is written all the time costs one entry. The
//    horizon that this used is stored in the same edit, so that it is known after a restart.

extension Engine {
  /// Flushes the oldest waiting memtable; false when none waits.
  func flushOldest() throws(StorageError) -> Bool {
    let flushed: (slot: Slot, version: Version)? = try flushing.withLock { (_) throws(StorageError) in
      let (waiting, failure) = writer.withLock { ($0.waiting.first, $0.failure) }
      if let failure, failure == .closed { throw failure }
      guard let waiting else { return nil }
      defer { headroom.takenSizeBytes.store(0, ordering: .relaxed) }
      while try !writeTables(waiting) {}
      litter.noteFlush()
      writer.withLock { writer in
        writer.waiting.removeFirst()
        assert(waiting.position.slot >= writer.flushed.slot && waiting.position.version >= writer.flushed.version)
        writer.flushed = waiting.position
        writer.flushes += 1
        writer.flushFailure = nil
        headroom.isFlushFailing.store(false, ordering: .relaxed)
        installState(&writer)
      }
      progress.increment()
      progress.wake()
      // Its memory is given back here, and not under the writer's lock: milliseconds, in which nothing could be applied.
      withExtendedLifetime(waiting) {}
      askForMemory()
      return waiting.position
    }
    guard let flushed else { return false }
    options.onFlush(flushed.slot)
    return true
  }

  /// Before closing: flushes what would take the next opening longer to replay than the rest of it takes. Less is left to the log,
  /// so that a program which opens for each change does not make a table of each.
  ///
  /// - Parameter isLogLarge: its files are worth a flush, however little they hold that the tables lack.
  package func shortenReplay(isLogLarge: Bool) throws(StorageError) {
    let isLong = writer.withLock { writer in
      if writer.active.isEmpty { return !writer.waiting.isEmpty }
      return !writer.waiting.isEmpty || writer.active.usedBytes >= 2 << 20 || loggedSizeBytes(writer) >= 4 << 20
    }
    // A large load would keep who closes waiting for minutes.
    guard isLong || isLogLarge, unflushed().sizeBytes <= 512 << 20 else { return }
    // The next to open it may keep a history.
    garbageFloor = oldestReadable
    try flush()
  }

  /// False where it has to be done again.
  private func writeTables(_ waiting: WaitingMemtable) throws(StorageError) -> Bool {
    let horizon = snapshots.collect()
    let memtable = waiting.memtable
    var builder = RangeDeletionBuilder()
    for deletions in memtable.rangeDeletions { builder.add(deletions) }
    let (deletions, set) = (builder.build(), store.current)
    // What is taken in passes no filter, and its group may have deleted it again.
    let older = waiting.staged.isEmpty ? TableProbe(set.runs) : nil
    var filter = GarbageFilter(horizon: horizon, older: older, deletions: deletions, options: options.tables)
    // What is staged is read once, by the flush that takes it in; and a load says nothing of what will be asked for.
    let isOfLoad = !waiting.staged.isEmpty || memtable.hasStaged
    // In tables of their own, staged records are dropped unread; beside others' rows each flush would overlap all before it.
    var limits = TableOutput.Limits()
    if isOfLoad { limits.cuts = unsafe [[StagedWrite.space], [StagedWrite.space + 1]] }
    let output = store.makeOutput(
      deletions: filter.surviving(deletions), limits: limits, fillsCache: options.flushFillsCache && !isOfLoad)
    let tables: [TableMetadata]
    do throws(StorageError) {
      let staged = try waiting.staged.isEmpty ? nil : TakenWrites(waiting.staged, self)
      let cursor = MemtableCursor(memtable)
      cursor.seekToFirst()
      while cursor.isValid {
        if let staged { unsafe try staged.write(before: cursor.key, cursor.version, to: output) }
        guard unsafe filter.keeps(cursor.key, cursor.version, cursor.kind) else {
          cursor.leaveKey()
          continue
        }
        unsafe try output.add(cursor.key, cursor.version, cursor.kind, cursor.value)
        cursor.next()
      }
      try staged?.writeRest(to: output)
      tables = try output.finish()
      try ensureDurable(waiting.position.slot)
    } catch {
      output.abandon()
      throw error
    }
    // From here on the files are the store's: after an error the manifest may name them, or not.
    return try store.install(
      flush: tables, position: FlushedPosition(slot: waiting.position.slot, version: waiting.position.version),
      garbageFloor: horizon, probed: older == nil ? nil : set)
  }

  private func ensureDurable(_ slot: Slot) throws(StorageError) {
    do { try options.ensureDurable(slot) } catch {
      if let error = error as? StorageError { throw error }
      throw .stopped(reason: "the log cannot be made durable: \(error)")
    }
  }

  // MARK: In the background

  func startFlushing() {
    flusher.start("flush") { [weak self] in
      // nil ends the thread: the engine is gone.
      guard let engine = self else { return nil }
      return engine.flushInBackground()
    }
  }

  /// Flushes what waits, and returns how long to wait before the next attempt.
  private func flushInBackground() -> UInt64 {
    // Others write to the disk too.
    headroom.allowanceBytes.store(0, ordering: .relaxed)
    let start = LinuxClock().bootNanoseconds
    do throws(StorageError) {
      while try flushOldest() {}
      _ = try clearLitter()
      try lookAtSpace()
      return options.spaceLookNanoseconds
    } catch {
      writer.withLock { writer in
        writer.flushFailure = error
        headroom.isFlushFailing.store(true, ordering: .relaxed)
        headroom.allowanceBytes.store(0, ordering: .relaxed)
        // A full or failing disk may recover; nothing else does.
        if case .disk = error { return }
        writer.failure = writer.failure ?? .stopped(reason: "\(error)")
      }
      progress.increment()
      progress.wake()
      // Each attempt fills the disk, for other programs too.
      let rest = options.flushRetryNanoseconds
      return min(max(rest, 10 * (LinuxClock().bootNanoseconds - start)), 20 * rest)
    }
  }
}
