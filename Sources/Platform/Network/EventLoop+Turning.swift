internal import CSynod
internal import Glibc
internal import Synchronization

// Turning: what the thread that has the loop does. All progress is kept in the loop itself, so that another thread can go on
// wherever a handler ended the turner's time.
extension EventLoop {
  /// Turns the loop until it has stopped (true) or was taken from this thread (false).
  func turn(_ thread: LoopThread) -> Bool {
    // The handler that has lost the loop may wait for it.
    atomicMemoryFence(ordering: .sequentiallyConsistent)
    if heldUntil.load(ordering: .relaxed) != 0, !run(runHeld, thread) { return false }
    // They have waited for that handler.
    if !answers.isEmpty { sendAnswers() }
    while true {
      while nextEvent < eventCount {
        let event = unsafe events[nextEvent]
        nextEvent &+= 1
        // The waker's count is never read: it is watched for its edges, and has one whenever it is raised.
        if event.token != Self.wakerToken, let source = source(event.token), !sendsOn(source) {
          thread.handledEvents &+= 1
          guard dispatch(source, event.events, thread), runDueHeld(thread) else { return false }
        }
      }
      while nextItem < batch.count {
        let item = batch[nextItem]
        nextItem &+= 1
        guard perform(item, thread), runDueHeld(thread) else { return false }
      }
      while nextReady < readyEnd {
        let source = ready[nextReady]
        nextReady &+= 1
        source.isQueued = false
        guard dispatch(source, 0, thread), runDueHeld(thread) else { return false }
      }
      if !answers.isEmpty { sendAnswers() }
      guard runDueTimers(thread), runDueHeld(thread) else { return false }
      if isStopping && liveCount == 0 && nextReady == ready.count && closeInbox() { return true }
      refill()
    }
  }

  /// False: it is not empty.
  private func closeInbox() -> Bool {
    inbox.withLock { inbox in
      hasStopped.store(inbox.isEmpty, ordering: .relaxed)
      return inbox.isEmpty
    }
  }

  /// Takes the next things to do, and sleeps until there are any.
  private func refill() {
    if !batch.isEmpty { batch.removeAll(keepingCapacity: true) }
    nextItem = 0
    if nextReady > 0 {
      ready.removeFirst(nextReady)
      nextReady = 0
    }
    readyEnd = ready.count
    let maySleep = readyEnd == 0
    if maySleep { isSleeping.store(true, ordering: .releasing) }
    inbox.withLock { swap(&$0, &batch) }
    (nextEvent, eventCount) = (0, 0)
    // A call that goes from task to session and back is several short rounds: one look for events does for them.
    if !batch.isEmpty, synod_boot_nanoseconds() &- lastPoll < Self.pollNanoseconds {
      if maySleep { isSleeping.store(false, ordering: .releasing) }
      return
    }
    let timeout = maySleep && batch.isEmpty ? nanosecondsToTimer() : 0
    if timeout != 0 { isPolling.store(true, ordering: .sequentiallyConsistent) }
    var count = timeout == 0 ? 0 : spin()
    if count == 0 { count = unsafe synod_poll_wait(poller, events, Int32(Self.eventCapacity), timeout) }
    precondition(count >= 0, "epoll_wait fails only where its arguments are wrong")
    if maySleep { isSleeping.store(false, ordering: .releasing) }
    if timeout != 0 {
      isPolling.store(false, ordering: .sequentiallyConsistent)
      monitor.note()
    }
    eventCount = Int(count)
    lastPoll = synod_boot_nanoseconds()
  }

  /// Looks for events for a moment before it sleeps, where the loop has had one source's only and looking has lately found
  /// some. The number of events found, 0 where it may as well sleep.
  private func spin() -> Int32 {
    guard solo.maySpin(), case let group = group, group.count > 1,
      !group.isSpinning.exchange(true, ordering: .acquiring)
    else { return 0 }
    defer { group.isSpinning.store(false, ordering: .releasing) }
    let start = synod_boot_nanoseconds()
    var (count, spent): (Int32, UInt64) = (0, 0)
    repeat {
      count = unsafe synod_poll_wait(poller, events, Int32(Self.eventCapacity), 0)
      if count != 0 { break }
      // Whoever is to send it may have been woken on this very processor.
      sched_yield()
      spent = synod_boot_nanoseconds() &- start
    } while spent < LoopSolo.spinNanoseconds
    solo.hasSpun(found: count > 0, nanoseconds: spent)
    return count
  }

  /// Looks again and again whether something has happened that the handler of the calling thread would otherwise have to be
  /// woken for, where its loop has had one source's events only and looking has lately helped (`LoopSolo`). At once false
  /// on any other thread.
  package static func spin(forNanoseconds limit: UInt64, until isDone: () -> Bool) -> Bool {
    guard let thread = LoopThread.current, let loop = thread.loop, thread.isAlone, loop.isTurnedByCaller,
      loop.group.count > 1, thread.waits.maySpin(), !loop.group.isSpinning.exchange(true, ordering: .acquiring)
    else { return false }
    defer { loop.group.isSpinning.store(false, ordering: .releasing) }
    let start = synod_boot_nanoseconds()
    var (isFound, spent): (Bool, UInt64) = (isDone(), 0)
    while !isFound, spent < limit {
      sched_yield()
      (isFound, spent) = (isDone(), synod_boot_nanoseconds() &- start)
    }
    thread.waits.hasSpun(found: isFound, nanoseconds: spent)
    return isFound
  }

  /// How long the turner may sleep; -1 without end.
  private func nanosecondsToTimer() -> Int64 {
    let earliest = timers.withLock { $0.earliest }
    guard earliest != .max else { return -1 }
    let now = synod_boot_nanoseconds()
    return earliest <= now ? 0 : Int64(clamping: earliest - now)
  }

  private func runDueTimers(_ thread: LoopThread) -> Bool {
    guard earliestTimer.load(ordering: .acquiring) != .max else { return true }
    let now = synod_boot_nanoseconds()
    while earliestTimer.load(ordering: .acquiring) <= now {
      let due = timers.withLock { timers in
        let body = timers.popDue(now)
        earliestTimer.store(timers.earliest, ordering: .releasing)
        return body
      }
      guard let due else { return true }
      guard run(due, thread) else { return false }
    }
    return true
  }

  @inline(__always)
  private func runDueHeld(_ thread: LoopThread) -> Bool {
    while isHeldDue { guard run(runHeld, thread) else { return false } }
    if !answers.isEmpty, answers.isDue { sendAnswers() }
    return true
  }

  // MARK: Handlers

  /// Before a handler: from here on the loop may be taken.
  @inline(__always)
  private func enter(_ thread: LoopThread) {
    thread.isCrowded = waitingCount >= 2 || !answers.isEmpty
    thread.word &+= 1
    word.store(thread.word, ordering: .releasing)
  }

  /// After a handler: true where this thread still turns the loop.
  @inline(__always)
  private func leave(_ thread: LoopThread) -> Bool {
    guard !thread.isDetached else { return false }
    guard take(thread.word) else {
      thread.isDetached = true
      return false
    }
    thread.word &+= 1
    return true
  }

  private func run(_ body: () -> Void, _ thread: LoopThread) -> Bool {
    enter(thread)
    body()
    // There is no source that anyone could turn meanwhile: what is left to be done is as well done at once.
    while !thread.afterwards.isEmpty { thread.afterwards.removeFirst()() }
    return leave(thread)
  }

  /// Gives a source its turn, or remembers the events where it is checked out. False where the loop is gone.
  private func dispatch(_ source: EventSource, _ events: UInt32, _ thread: LoopThread) -> Bool {
    guard !source.isCheckedOut else {
      source.pendingEvents |= events
      source.noticed(events)
      return true
    }
    let all = events | source.pendingEvents
    source.pendingEvents = 0
    var mail: [LoopWork] = []
    if !source.mail.isEmpty { swap(&mail, &source.mail) }
    source.isCheckedOut = true
    // A line within the process works for another source.
    if (source as? StreamConnection)?.isLineEnd != true { solo.note(source.token) }
    thread.isAlone = solo.isAlone
    thread.hasHeld = false
    let start = beginningOfTurn
    enter(thread)
    source.turn(all, mail, thread)
    guard leave(thread) else {
      post(.handBack(source))
      while !thread.afterwards.isEmpty { thread.afterwards.removeFirst()() }
      return false
    }
    if briefWaitNanoseconds > 0 { noteTurn(of: source, all, since: start, thread) }
    if !mail.isEmpty { source.keepRoom(of: &mail) }
    checkIn(source)
    return thread.afterwards.isEmpty || runAfterwards(thread)
  }

  /// Runs what the handler left to be done, as handlers of their own. The source is idle meanwhile: who takes the loop turns it.
  private func runAfterwards(_ thread: LoopThread) -> Bool {
    let body = thread.afterwards.removeFirst()
    return run(body, thread)
  }

  private func checkIn(_ source: EventSource) {
    source.isCheckedOut = false
    source.checkedIn()
    if source.isFinished, self.source(source.token) === source { forget(source.token, isVisitor: source.loop !== self) }
    if source.wantsTurn || source.pendingEvents != 0 || !source.mail.isEmpty { enqueue(source) }
  }

  func enqueue(_ source: EventSource) {
    guard !source.isQueued, !source.isCheckedOut else { return }
    source.isQueued = true
    ready.append(source)
  }

  private func perform(_ item: Item, _ thread: LoopThread) -> Bool {
    switch item {
    case .run(let body): return run(body, thread)
    case .mail(let source, let body):
      source.mail.append(LoopWork(body: body))
      return source.isCheckedOut ? true : dispatch(source, 0, thread)
    case .job(let job): return run({ unsafe job.runSynchronously(on: asUnownedTaskExecutor()) }, thread)
    case .readable(let source): return dispatch(source, synod_poll_in, thread)
    case .wake(let source): return dispatch(source, LoopEvents.woken, thread)
    case .register(let source): return register(source, LoopEvents.registered, thread)
    case .arrive(let source): return register(source, 0, thread)
    case .handBack(let source):
      note(.work(nanoseconds: .max), of: source)
      checkIn(source)
    case .stop: stop()
    }
    return true
  }

  // MARK: The table

  /// Slot and generation: an event for a source that is gone finds nobody, though its slot is used again.
  private func source(_ token: UInt64) -> EventSource? {
    let slot = Int(truncatingIfNeeded: token & 0xffff_ffff)
    guard slot < table.count, generations[slot] == UInt32(truncatingIfNeeded: token >> 32) else { return nil }
    return table[slot]
  }

  private func register(_ source: EventSource, _ news: UInt32, _ thread: LoopThread) -> Bool {
    let slot = freeSlots.popLast() ?? table.count
    if slot == table.count {
      table.append(nil)
      generations.append(0)
    }
    table[slot] = source
    liveCount += 1
    if source.loop !== self { visitorCount.wrappingAdd(1, ordering: .relaxed) }
    source.token = UInt64(generations[slot]) << 32 | UInt64(slot)
    let (descriptor, events) = source.registration
    let code = synod_poll_add(poller, descriptor, events | synod_poll_edge, source.token)
    var first = news
    if code != 0 { first |= LoopEvents.refused }
    if isStopping { first |= LoopEvents.stop }
    return dispatch(source, first, thread)
  }

  func forget(_ token: UInt64, isVisitor: Bool) {
    if isVisitor { visitorCount.wrappingSubtract(1, ordering: .relaxed) }
    let slot = Int(truncatingIfNeeded: token & 0xffff_ffff)
    table[slot] = nil
    generations[slot] &+= 1
    freeSlots.append(slot)
    liveCount -= 1
  }

  private func stop() {
    isStopping = true
    for source in table {
      guard let source else { continue }
      source.pendingEvents |= LoopEvents.stop
      if source.isCheckedOut { source.abandon() } else { enqueue(source) }
    }
  }
}
