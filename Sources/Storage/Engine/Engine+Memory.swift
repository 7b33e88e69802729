internal import Platform
internal import Synchronization

// Memory for what is about to be written or cached (ArenaReserve.swift says why).
//
// A thread that the writer, or the cache, wakes when it comes near the end of what is backed. Nothing depends on it: memory that
// it did not get to in time is found by whoever touches it, as everywhere.

extension Engine {
  /// Wakes the keeper, if it does not know yet. Cheap enough for every group.
  func askForMemory() {
    guard options.background, !isMemoryAsked.load(ordering: .relaxed),
      !isMemoryAsked.exchange(true, ordering: .acquiringAndReleasing)
    else { return }
    memoryKeeper.wake()
  }

  /// Finds the memory that a batch will be applied to, on the thread that is about to commit it. The keeper is only a few
  /// pages ahead, and what the writer has to find, every commit behind the batch waits for. An estimate: without the heads of
  /// records, the tree and other batches on their way. Nothing for more than a memtable holds.
  package func prepareMemory(forBatchOf sizeBytes: Int) {
    guard Self.leastPreparedSizeBytes <= sizeBytes, sizeBytes <= options.memtableSizeBytes,
      !hasMemory(forBatchOf: sizeBytes)
    else { return }
    EventLoop.blocking {
      if let active = active(withRoomFor: sizeBytes) { return active.prepareMemory(for: sizeBytes) }
      Memtable.prepare(arenas, sizeBytes: options.memtableSizeBytes, for: sizeBytes)
      // It gives the spare back if the commit does not come.
      askForMemory()
    }
  }

  /// Whether it would be applied to memory that is backed.
  package func hasMemory(forBatchOf sizeBytes: Int) -> Bool {
    active(withRoomFor: sizeBytes).map { !$0.needsMemory(for: sizeBytes) } ?? (arenas.backedSizeBytes >= sizeBytes)
  }

  private static let leastPreparedSizeBytes = 64 << 10

  /// Without the writer's lock, which is held while a group is applied.
  private func active(withRoomFor sizeBytes: Int) -> Memtable? {
    states.current.memtables.first.flatMap { $0.seemsToHaveRoom(for: sizeBytes) ? $0 : nil }
  }

  func startKeepingMemory() {
    store.cache.memory?.setKeeper(memoryKeeper)
    memoryKeeper.start("memory") { [weak self, idle = IdleWatch()] in
      // nil ends the thread: the engine is gone.
      guard let engine = self else { return nil }
      return engine.keepMemoryReady(idle)
    }
  }

  /// What the keeper saw when it last looked whether anybody writes. Its own.
  private final class IdleWatch: Sendable {
    let visible = Atomic<UInt64>(0)
    let taken = Atomic<Int>(0)
    /// How often in a row nothing was taken from the reserve.
    let unused = Atomic<Int>(0)
  }

  private static let watchNanoseconds: UInt64 = 500_000_000
  /// A spare that nobody takes for so long is not needed, however much is written meanwhile.
  private static let longestUnused = 30

  /// Finds memory, and returns how long to wait before it is to be looked whether it is needed still.
  private func keepMemoryReady(_ idle: IdleWatch) -> UInt64 {
    let wasAsked = isMemoryAsked.exchange(false, ordering: .acquiringAndReleasing)
    let hasCacheGrown = store.cache.memory?.backAhead() ?? false
    if wasAsked {
      var active = writer.withLock { $0.active }
      active.prepareNext(in: arenas)
      while active.needsMemory {
        active.prepareMemory()
        // The writer may have gone on meanwhile, to another memtable even.
        active = writer.withLock { $0.active }
      }
    } else if !hasCacheGrown, arenas.sizeBytes > 0 {
      let (visible, taken) = (snapshots.visible.load(ordering: .relaxed), arenas.takenCount)
      let isQuiet = idle.visible.exchange(visible, ordering: .relaxed) == visible
      let isUnused = idle.taken.exchange(taken, ordering: .relaxed) == taken
      let unused = isUnused ? idle.unused.load(ordering: .relaxed) + 1 : 0
      idle.unused.store(unused, ordering: .relaxed)
      if isQuiet || unused >= Self.longestUnused { arenas.trim() }
    }
    return arenas.sizeBytes > 0 ? Self.watchNanoseconds : 0
  }
}
