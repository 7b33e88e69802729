internal import Commits
internal import Encoding
internal import Log
internal import Platform
internal import Synchronization

// One group after the other from the queue to the disk and to those who wait: for whoever holds `running`.
extension CommitPipeline {
  func signal(_ state: inout State) -> Bool {
    guard options.usesThread, !state.isThreadSignalled else { return false }
    state.isThreadSignalled = true
    return true
  }

  func wakeThread() {
    threadWord.increment()
    threadWord.wake(1)
  }

  /// Runs passes until `version` is delivered (and, without a log thread, until there is nothing to do), then hands over.
  /// The caller set `isRunning`.
  func run(through version: Version) {
    while true {
      pass()
      if !options.usesThread || delivered.load(ordering: .relaxed) < version.rawValue {
        let goesOn = state.withLock { state in
          if state.hasWork && state.failure == nil { return true }
          state.isRunning = false
          return false
        }
        if goesOn { continue }
        return
      }
      handOver()
      return
    }
  }

  /// Leaves `isRunning` to whoever waits next: one or two waiters write by themselves, more are the log thread's.
  func handOver() {
    var wakesThread = false
    let promoted = state.withLock { state -> FutexWord? in
      state.isRunning = false
      if state.hasWork && state.failure == nil {
        if gathers(&state, &wakesThread) { return nil }
        if let next = state.queue.first, next.waiterCount > 0, next.waiterCount <= options.inlineWaiters,
          next.callbacks.isEmpty
        {
          next.isPromoted = true
          next.word.increment()
          return next.word
        }
        wakesThread = signal(&state)
      } else if state.isThreadParked && (state.isUnsealed || state.unwrittenSizeBytes > 0) {
        // Somebody must seal the end, or write what is unsynced, when the time has come.
        wakesThread = signal(&state)
      }
      return nil
    }
    promoted?.wake(1)
    if wakesThread { wakeThread() }
  }

  /// One group from the queue to its waiters; or, if a flush was asked for and no group waits, the frame to the disk.
  func pass() {
    var mustWrite = true
    let group = state.withLock { state -> CommitGroup? in
      guard state.failure == nil, let first = state.queue.first, first.isAsked, !first.isEmpty else { return nil }
      state.queue.removeFirst()
      state.inFlight = first
      // Who asks for more from here on waits for the next write.
      mustWrite = first.needsDurability
      return first
    }
    let now = clock.wallNanoseconds
    var times = GroupTimes()
    times.built = clock.bootNanoseconds
    var failure: LogError?
    var wrote = false
    var unwritten = 0
    leader.withLock { leader in
      do throws(LogError) {
        if !leader.hasStarted, group != nil {
          leader.sequencer.appendEpochStart(wallNanoseconds: now, to: leader.frame)
          leader.hasStarted = true
        }
        // Who waits for room to apply waits for a flush, which waits for what is unwritten.
        let isAlone = !leader.hasUnwritten
        if let group {
          group.time = leader.sequencer.nextTime(wallNanoseconds: now)
          (times.firstVersion, times.lastVersion) = (group.batches.firstVersion, group.lastVersion)
          if !mustWrite, mayJoin(group) {
            times.sizeBytes = group.batches.count
            try join(group, &leader)
          } else {
            times.sizeBytes = buildRecord(group, &leader)
            recentGroups.note(group.chosen(leader.lastSlot))
          }
          if isAlone { try prepare(group, leader.lastSlot, leader) }
        }
        let slot = leader.lastSlot
        // A full frame that nobody waits for is the log thread's (`finish`), unless that never gets its turn.
        let mostUnwritten = options.groupSizeBytes * (options.usesThread ? 4 : 1)
        if mustWrite || leader.unwrittenSizeBytes >= mostUnwritten, leader.hasUnwritten {
          try write(&leader, isAwaited: mustWrite && group != nil)
          times.local = clock.bootNanoseconds
        }
        if let group {
          try hand(group, slot, &leader)
          times.applied = clock.bootNanoseconds
          leader.note(times)
          deliveredSlot.store(slot.rawValue, ordering: .releasing)
        }
        unwritten = leader.unwrittenSizeBytes
        wrote = leader.hasWritten
        leader.hasWritten = false
      } catch { failure = error }
    }
    if let failure {
      fail(failure)
      return
    }
    finish(group, wrote: wrote, unwritten: unwritten, begun: times.built)
  }

  /// Returns its size.
  private func buildRecord(_ group: CommitGroup, _ leader: inout Leader) -> Int {
    leader.buildJoined()
    let header = unsafe leader.sequencer.appendGroup(
      group.batches.payload, transactionCount: group.batches.transactionCount, time: group.time,
      chosen: leader.durable, to: leader.frame)
    precondition(header.firstVersion == group.batches.firstVersion, "versions of the log and the sequencer agree")
    return header.recordSizeBytes
  }

  /// Not beside followers of changes: they tell of each commit's time, the same from memory and from the files.
  private func mayJoin(_ group: CommitGroup) -> Bool {
    options.joinsUnsynced && group.batches.count <= JoinedGroups.largestGroupSizeBytes
      && !recentGroups.isWanted.load(ordering: .relaxed)
  }

  /// Gives a group the slot of those before it, or else the next.
  private func join(_ group: CommitGroup, _ leader: inout Leader) throws(LogError) {
    let chosen = group.chosen(leader.lastSlot)
    var isExtension = false
    if leader.joined.isOpen(at: group.time) {
      let machine = try leader.liveMachine
      do throws(CommitError) { isExtension = try machine.extend(chosen) } catch { throw .poisoned(reason: "\(error)") }
    }
    leader.joined.append(chosen, toLast: isExtension)
  }

  /// Writes the frame; everything in it is durable. What is in it has its versions and may be applied: where there is no
  /// space after all, it waits until there is, while new commits are refused.
  func write(_ leader: inout Leader, isAwaited: Bool = false) throws(LogError) {
    leader.buildJoined()
    while true {
      do throws(LogError) {
        try log.write(leader.frame, isAwaited: isAwaited)
        break
      } catch {
        guard error.isPassing, closing.load() == 0 else { throw error }
        closing.wait(while: 0, timeoutNanoseconds: 50_000_000)
      }
    }
    leader.frame.removeAll()
    leader.durable = leader.sequencer.position.slot
    leader.hasWritten = true
    durableVersion.store(leader.sequencer.position.version.rawValue, ordering: .releasing)
    durable.store(leader.durable.rawValue, ordering: .releasing)
  }

  func prepare(_ group: CommitGroup, _ slot: Slot, _ leader: borrowing Leader) throws(LogError) {
    let machine = try leader.liveMachine
    do throws(CommitError) { try machine.prepare(group.chosen(slot)) } catch {
      guard case .diskFull = error else { throw .poisoned(reason: "\(error)") }
    }
  }

  /// Delivers a group, again and again where there is no room for it yet.
  func hand(_ group: CommitGroup, _ slot: Slot, _ leader: inout Leader) throws(LogError) {
    while true {
      let machine = try leader.liveMachine
      do throws(CommitError) {
        try machine.deliver(group.chosen(slot))
        return
      } catch {
        guard case .diskFull = error else { throw .poisoned(reason: "\(error)") }
      }
      // What makes room is a flush, and a flush waits for the log: nothing may be left unwritten while this waits.
      if leader.hasUnwritten { try write(&leader) }
      wakeFlushers()
      if state.withLock({ $0.isStopping }) { throw .closed }
      pauseWord.wait(while: pauseWord.load(), timeoutNanoseconds: 5_000_000)
    }
  }

  func finish(_ group: CommitGroup?, wrote: Bool, unwritten: Int, begun: UInt64 = 0) {
    var callbacks: [CommitGroup.Callback] = []
    var sleepers = 0
    if let group {
      precondition(group.lastVersion > deliveredVersion, "groups are delivered in order")
      delivered.store(group.lastVersion.rawValue, ordering: .releasing)
    }
    state.withLock { state in
      let now = clock.bootNanoseconds
      if wrote {
        state.lastWrite = now
        state.isUnsealed = true
        state.isFlushAsked = false
      }
      if unwritten > 0 && state.unwrittenSizeBytes == 0 { state.unwrittenSince = now }
      state.unwrittenSizeBytes = unwritten
      if unwritten >= options.groupSizeBytes { state.isFlushAsked = true }
      state.inFlight = nil
      if let group {
        state.noteCrowd(after: group, limit: options.inlineWaiters)
        noteGathered(group, wrote: wrote, from: begun, to: now, &state)
        sleepers = group.waiterCount
        swap(&callbacks, &group.callbacks)
        if group.lastVersion.rawValue > durableVersion.load(ordering: .relaxed) { putOff(&callbacks, &state) }
        group.reset()
        // Late sleepers see the word change at its next use at the latest, and then that their version is delivered.
        group.word.increment()
        if state.free.count < 4 { state.free.append(group) }
      }
      if wrote {
        callbacks += state.unwrittenCallbacks
        state.unwrittenCallbacks.removeAll()
      }
      state.reservedSizeBytes = state.queue.reduce(unwritten + logBlockSizeBytes) {
        $0 + $1.reservedSizeBytes
      }
    }
    if sleepers > 0 { group?.word.wake() }
    if wrote { wakeFlushers() }
    let written = Version(durableVersion.load(ordering: .relaxed))
    for callback in callbacks {
      precondition(
        !callback.needsDurability || callback.version <= written, "what is told to be durable is on the disk")
      callback.body(.success(()))
    }
  }

  /// Keeps those who asked for durability when their group had been taken without it until the next write.
  func putOff(_ callbacks: inout [CommitGroup.Callback], _ state: inout State) {
    let late = callbacks.filter(\.needsDurability)
    guard !late.isEmpty else { return }
    callbacks.removeAll(where: \.needsDurability)
    state.unwrittenCallbacks += late
    state.isFlushAsked = true
  }

  func wakeFlushers() {
    durableWord.increment()
    durableWord.wake()
  }

  /// Ends everything: nobody who waits is told that it is committed.
  func fail(_ error: LogError) {
    let end: CommitError
    switch error {
    case .poisoned, .closed: end = CommitError(error)
    default: end = CommitError(.poisoned(reason: error.description))
    }
    var groups: [CommitGroup] = []
    var unwritten: [CommitGroup.Callback] = []
    state.withLock { state in
      swap(&unwritten, &state.unwrittenCallbacks)
      state.failure = end
      groups = state.queue
      if let inFlight = state.inFlight { groups.append(inFlight) }
      state.queue = []
      state.inFlight = nil
    }
    failed.store(true, ordering: .releasing)
    for group in groups {
      group.word.increment()
      group.word.wake()
      for callback in group.callbacks { callback.body(.failure(end.afterAppend)) }
      group.callbacks = []
    }
    for callback in unwritten { callback.body(.failure(end.afterAppend)) }
    wakeFlushers()
  }
}

extension CommitPipeline.State {
  /// So many groups with few in them end a crowd.
  private static var calmGroups: Int { 16 }

  /// Sees how many committed at the same time: in `group`, and behind it while it was written.
  fileprivate mutating func noteCrowd(after group: CommitGroup, limit: Int) {
    let isCrowded = group.batches.transactionCount + (queue.first?.callbacks.count ?? 0) > limit
    crowdedGroups = isCrowded ? Self.calmGroups : max(0, crowdedGroups - 1)
  }
}
