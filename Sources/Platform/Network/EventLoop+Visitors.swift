internal import CSynod
internal import Synchronization

// A connection goes to its loop's host as a visitor, and home again; Hosting.swift says when.
//
// 1. It moves when the poller has an event for it, instead of its turn. The other poller finds that event again.
// 2. It moves only while nothing of the loop refers to it but the table: no turn, no answer, no item. So its mail keeps its order.
// 3. Under the locks of both inboxes it changes its loop and is announced there. Whoever posts to it asks for its loop under the
//    lock, too: nothing comes to the old loop any more, and nothing to the new one before it.
// 4. Its timers stay with its own loop, where they may run beside its turn, as they always may.
extension EventLoop {
  /// When a turn begins, if its time is to be taken; else 0.
  @inline(__always)
  var beginningOfTurn: UInt64 { hospitality.hasCredit ? synod_boot_nanoseconds() : 0 }

  /// A turn has ended that kept the loop.
  func noteTurn(of source: EventSource, _ events: UInt32, since start: UInt64, _ thread: LoopThread) {
    let (hasRead, waits) = (events & synod_poll_in != 0, thread.hasHeld && source.mayBeVisitor)
    guard start != 0 else {
      guard hasRead else { return }
      // It may have been brief: the next is timed.
      if waits { hospitality.note(.briefWait) }
      return source.habit.note(.work(nanoseconds: 0))
    }
    let nanoseconds = synod_boot_nanoseconds() &- start
    // A loop that is not crowded has just slept, and takes twice as long for the same.
    let isBrief = (thread.isCrowded ? nanoseconds : nanoseconds / 2) <= briefWaitNanoseconds
    let outcome = TurnOutcome(hasRead: hasRead, waits: waits, isBrief: isBrief, nanoseconds: nanoseconds)
    if let outcome { note(outcome, of: source) }
  }

  func note(_ outcome: TurnOutcome, of source: EventSource) {
    let wasOpen = hospitality.isOpen
    source.habit.note(outcome)
    hospitality.note(outcome)
    if hospitality.isOpen != wasOpen { takesVisitors.store(!wasOpen, ordering: .relaxed) }
  }

  /// Gives a source to another loop if it belongs there now. True: it is gone.
  @inline(__always)
  func sendsOn(_ source: EventSource) -> Bool {
    if source.isVisitor.load(ordering: .relaxed) {
      return !(source.habit.isFormed && hospitality.isOpen) && move(source, to: source.loop)
    }
    guard source.habit.isFormed, let host, host.takesVisitors.load(ordering: .relaxed),
      host.visitorCount.load(ordering: .relaxed) < Hospitality.mostVisitors
    else { return false }
    return move(source, to: host)
  }

  private func move(_ source: EventSource, to other: EventLoop) -> Bool {
    guard !source.isCheckedOut, !source.isQueued, source.isAtRest, !batch[nextItem...].concern(source) else {
      return false
    }
    let (token, descriptor, isGoingHome) = (source.token, source.registration.descriptor, other === source.loop)
    func announce(leaving own: [Item], to others: inout [Item]) -> Bool {
      guard !own.concern(source), !other.hasStopped.load(ordering: .relaxed) else { return false }
      source.isVisitor.store(!isGoingHome, ordering: .relaxed)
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
    forget(token, isVisitor: isGoingHome)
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
