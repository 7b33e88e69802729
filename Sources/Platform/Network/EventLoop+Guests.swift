internal import CSynod
internal import Synchronization

// A connection goes to its loop's host as a guest, and home again; Hosting.swift says when.
//
// 1. It moves when the poller has an event for it, instead of its turn. The other poller finds that event again.
// 2. It moves only while nothing of the loop refers to it but the table: no turn, no answer, no item. So its mail keeps its order.
// 3. Under the locks of both inboxes it changes its loop and is announced there. Whoever posts to it asks for its loop under the
//    lock, too: nothing comes to the old loop any more, and nothing to the new one before it.
// 4. Its timers stay with its own loop. They only post to it.
extension EventLoop {
  /// When a turn begins, if its time is to be taken; else 0.
  @inline(__always)
  func beginningOfTurn(_ events: UInt32) -> UInt64 {
    hospitality.hasCredit && events & synod_poll_in != 0 ? synod_boot_nanoseconds() : 0
  }

  /// A turn has ended that kept the loop.
  func noteTurn(of source: EventSource, _ events: UInt32, since start: UInt64, _ thread: LoopThread) {
    guard events & synod_poll_in != 0 else {
      // Requests that came together leave no pause in which a client needs a processor.
      if thread.hasHeld { note(.work(nanoseconds: Hospitality.earnedNanoseconds), of: source) }
      return
    }
    let waits = thread.hasHeld && source.mayBeGuest
    guard start != 0 else {
      // It may have been brief: the next is timed.
      if waits { hospitality.note(.briefWait) }
      return source.habit.note(.work(nanoseconds: 0))
    }
    let outcome = TurnOutcome(
      waits: waits, nanoseconds: synod_boot_nanoseconds() &- start, briefNanoseconds: briefWaitNanoseconds,
      isCrowded: thread.isCrowded)
    note(outcome, of: source)
  }

  func note(_ outcome: TurnOutcome, of source: EventSource) {
    let wasOpen = hospitality.isOpen
    source.habit.note(outcome)
    hospitality.note(outcome)
    if hospitality.isOpen != wasOpen { takesGuests.store(!wasOpen, ordering: .relaxed) }
  }

  /// Gives a source to another loop if it belongs there now. True: it is gone.
  @inline(__always)
  func sendsOn(_ source: EventSource) -> Bool {
    if source.isGuest.load(ordering: .relaxed) {
      return !(source.habit.isFormed && hospitality.isOpen) && move(source, to: source.loop)
    }
    guard source.habit.isFormed, let host, host.takesGuests.load(ordering: .relaxed) else { return false }
    return move(source, to: host)
  }

  private func move(_ source: EventSource, to other: EventLoop) -> Bool {
    guard !source.isCheckedOut, !source.isQueued, source.isAtRest, !batch[nextItem...].concern(source) else {
      return false
    }
    let (token, descriptor, isGoingHome) = (source.token, source.registration.descriptor, other === source.loop)
    func announce(leaving own: [Item], to others: inout [Item]) -> Bool {
      guard !own.concern(source), !other.hasStopped.load(ordering: .relaxed) else { return false }
      source.isGuest.store(!isGoingHome, ordering: .relaxed)
      others.append(.arrive(source))
      return true
    }
    // The host's lock is always the outer one.
    let hasMoved =
      isGoingHome
      ? inbox.withLock { own in other.inbox.withLock { announce(leaving: own, to: &$0) } }
      : other.inbox.withLock { others in inbox.withLock { announce(leaving: $0, to: &others) } }
    guard hasMoved else { return false }
    other.rouse()
    // The other loop may have closed it by now. Only this thread gives this poller descriptors, so the number means no other here.
    _ = synod_poll_forget(poller, descriptor)
    forget(token, isGuest: isGoingHome)
    return true
  }
}

extension Collection<EventLoop.Item> {
  fileprivate func concern(_ source: EventSource) -> Bool {
    contains { item in
      switch item {
      case .mail(let other, _), .wake(let other), .readable(let other), .register(let other), .arrive(let other),
        .handBack(let other):
        other === source
      case .run, .job, .stop: false
      }
    }
  }
}
