package import Commits
internal import Encoding
internal import Log
internal import Platform
internal import Synchronization

// The log thread: passes where many wait, and what is due when nobody does.
extension CommitPipeline {
  func startThread() {
    thread.withLock { slot in
      // Keeps the pipeline alive until `close`.
      slot = BackgroundThread("log") { self.threadLoop() }
    }
  }

  private enum Turn { case stop, run, tend, sleep(UInt32, UInt64) }

  func threadLoop() {
    while true {
      let turn = state.withLock { state -> Turn in
        state.isThreadSignalled = false
        state.isThreadParked = false
        if state.isStopping { return .stop }
        let hasWork = !state.isRunning && state.hasWork && state.failure == nil
        let pause = hasWork ? waitNanoseconds(&state) : watchNanoseconds(state)
        state.isThreadWatching = pause > 0
        if pause > 0 { return .sleep(threadWord.load(), pause) }
        if state.isRunning {
          // Whoever runs hands over what is asked for. What is due later is looked at then: to be woken for it would cost
          // every lone commit a system call before its answer.
          return .sleep(threadWord.load(), max(1_000_000, options.sealDelayNanoseconds))
        }
        if hasWork {
          state.isRunning = true
          return .run
        }
        let (due, wait) = tending(state)
        if due {
          state.isRunning = true
          return .tend
        }
        state.isThreadParked = wait == 0
        return .sleep(threadWord.load(), wait)
      }
      switch turn {
      case .stop: return
      case .run: runAll()
      case .tend: tend()
      case .sleep(let seen, let timeout): threadWord.wait(while: seen, timeoutNanoseconds: timeout)
      }
    }
  }

  /// Pass after pass while somebody waits.
  func runAll() {
    while true {
      pass()
      let goesOn = state.withLock { state in
        if state.hasWork && state.failure == nil && waitNanoseconds(&state) == 0 { return true }
        state.isRunning = false
        return false
      }
      if !goesOn { return }
    }
  }

  /// Whether unsynced transactions are to be written or the end is to be sealed now, or else in how many nanoseconds
  /// (0 = there is neither).
  func tending(_ state: State) -> (due: Bool, waitNanoseconds: UInt64) {
    guard state.failure == nil else { return (false, 0) }
    let now = clock.bootNanoseconds
    if state.unwrittenSizeBytes > 0 {
      let due = state.unwrittenSince &+ options.unsyncedDelayNanoseconds
      return now >= due ? (true, 0) : (false, due - now)
    }
    if state.isUnsealed {
      let due = state.lastWrite &+ options.sealDelayNanoseconds
      return now >= due ? (true, 0) : (false, due - now)
    }
    return (false, 0)
  }

  /// Writes what is unsynced, or seals. The caller set `isRunning`.
  func tend() {
    let writes = state.withLock { state in
      if state.unwrittenSizeBytes > 0 { state.isFlushAsked = true }
      return state.unwrittenSizeBytes > 0
    }
    if writes {
      writeFrame()
    } else {
      do throws(LogError) {
        try log.seal()
        state.withLock { $0.isUnsealed = false }
      } catch {
        // A seal that finds no space is written later.
        if error.isPassing { state.withLock { $0.lastWrite = clock.bootNanoseconds } } else { fail(error) }
      }
    }
    state.withLock { $0.isRunning = false }
    handOver()
  }

  /// Writes the frame as it is.
  func writeFrame() {
    var failure: LogError?
    var wrote = false
    leader.withLock { leader in
      guard leader.hasUnwritten else { return }
      do throws(LogError) {
        try write(&leader)
        leader.hasWritten = false
        wrote = true
      } catch { failure = error }
    }
    if let failure { fail(failure) } else { finish(nil, wrote: wrote, unwritten: 0) }
  }

  /// Does now what the log thread would do after a while: for simulations, which have none.
  package func tick() {
    let runs = state.withLock { state in
      if state.isRunning || state.failure != nil { return false }
      guard state.unwrittenSizeBytes > 0 || state.isUnsealed else { return false }
      state.isRunning = true
      return true
    }
    if runs { tend() }
  }

  /// Writes what is unsynced, if there is space, and ends the log thread. Nobody may append or wait any more. Does not close the log.
  package func close() throws(CommitError) {
    var failure: CommitError?
    closing.store(1)
    closing.wake()
    do throws(CommitError) { try flush() } catch { failure = error }
    state.withLock { $0.isStopping = true }
    wakeThread()
    thread.withLock { slot in
      slot?.join()
      slot = nil
    }
    // Nobody writes these any more. Those of a group that is being written hear from whoever writes it.
    var groups: [CommitGroup] = []
    var unwritten: [CommitGroup.Callback] = []
    state.withLock { state in
      if state.failure == nil { state.failure = .closed }
      swap(&groups, &state.queue)
      swap(&unwritten, &state.unwrittenCallbacks)
    }
    for group in groups {
      group.word.increment()
      group.word.wake()
      unwritten += group.callbacks
      group.callbacks = []
    }
    for callback in unwritten { callback.body(.failure(CommitError.closed.afterAppend)) }
    wakeFlushers()
    if let failure { throw failure }
  }
}
