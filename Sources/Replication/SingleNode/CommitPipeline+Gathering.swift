internal import Platform

// How the pipeline follows `Gathering`. The log thread watches over a group that waits, and writes it when its time is up.
extension CommitPipeline {
  /// An event loop writes a gathered group by itself only where a write is so short that waking the log thread matters.
  private static let shortWriteNanoseconds: UInt64 = 250_000

  /// How much longer the next group waits for more commits; 0 where it is to be written. Nobody may be running.
  func waitNanoseconds(_ state: inout State) -> UInt64 {
    guard let open = state.gatheringGroup, !open.isUrgent, !state.isFlushAsked else { return 0 }
    return state.gathering.wait(count: open.batches.transactionCount, at: clock.bootNanoseconds)
  }

  /// Whether the next group waits for more commits. Then the log thread watches over it, once `wakesThread` is obeyed.
  func gathers(_ state: inout State, _ wakesThread: inout Bool) -> Bool {
    guard waitNanoseconds(&state) > 0 else { return false }
    if !state.isThreadWatching { wakesThread = signal(&state) }
    return true
  }

  /// Whether an event loop is to leave the group open for those who may follow.
  func mayGather(_ state: State) -> Bool {
    guard state.gathering.isOn || EventLoop.hasCompany else { return false }
    return state.gathering.mayGather(at: clock.bootNanoseconds)
  }

  /// Whether the calling event loop writes the next group, which it has made complete.
  func loopWrites(_ state: State) -> Bool {
    guard let open = state.gatheringGroup, state.gathering.isComplete(open.batches.transactionCount) else {
      return false
    }
    return state.gathering.writeNanoseconds <= Self.shortWriteNanoseconds && EventLoop.servesOnlyWaiters
  }

  /// How long the log thread sleeps while a group may begin to wait, which then need not wake it; 0 where none will.
  func watchNanoseconds(_ state: State) -> UInt64 {
    guard state.gathering.isOn else { return 0 }
    // From one write's end to the next: the way back, the wait and the write. Beyond that the disk stands still.
    let limit = state.gathering.limitNanoseconds
    return clock.bootNanoseconds < state.lastWrite + (state.isRunning ? 3 : 1) * limit ? limit : 0
  }

  /// Tells `Gathering` of a group that was delivered, in a pass that began at `start`.
  func noteGathered(_ group: CommitGroup, wrote: Bool, from start: UInt64, to end: UInt64, _ state: inout State) {
    guard wrote, options.usesThread else { return state.gathering.forget() }
    state.gathering.noteWrite(
      count: group.batches.transactionCount, sizeBytes: group.batches.count,
      behind: state.queue.first?.batches.transactionCount ?? 0, from: start, to: end)
  }
}

extension CommitPipeline.State {
  /// The next group, if it is the only one, is small, and several are expected in it.
  fileprivate var gatheringGroup: CommitGroup? {
    gathering.isOn && queue.count == 1 && queue[0].batches.count <= Gathering.largestSizeBytes ? queue[0] : nil
  }
}
