internal import CSynod
internal import Synchronization

// A round is what the loop has taken to do between two looks for events. What a handler asks of another thread is answered in a
// later round at best, so it may as well wait until the loop has nothing else at hand, and go together with what others ask.
//
// The loop does not sleep while anything is held: what it has at hand keeps it awake, and it looks behind each handler.
extension EventLoop {
  /// Nothing is held for longer, but for the handler that runs then.
  private static var holdNanoseconds: UInt64 { 1_000_000 }
  private static var usualHeldCount: Int { 32 }
  package static var holdingEventsInRow: Int { 16 }

  /// Whether others wait behind the handler that the calling thread runs: several for their turn, or any for a withheld answer.
  package static var isCrowded: Bool { LoopThread.current?.isCrowded ?? false }

  /// Whether the calling thread turns a loop that has lately served several sources.
  package static var hasCompany: Bool { LoopThread.current?.isAlone == false }

  /// Whether the calling thread turns a loop whose last events all ended in `whenAtLeisure`. Their sources wait for what is held,
  /// so while that takes a moment, probably nobody else waits for the loop.
  package static var servesOnlyWaiters: Bool {
    guard let thread = LoopThread.current, thread.loop?.isTurnedByCaller == true else { return false }
    return thread.lastHoldingEvent == thread.handledEvents && thread.holdingEvents >= holdingEventsInRow
  }

  /// Runs `body`, which is quick, when the caller's loop has nothing else at hand, changes its thread, or has held it for a
  /// millisecond. At once where the caller turns no loop. It may take a short write's time while `servesOnlyWaiters`.
  package static func whenAtLeisure(_ body: @escaping @Sendable () -> Void) {
    guard let thread = LoopThread.current, let loop = thread.loop else { return body() }
    thread.holdingEvents = thread.handledEvents &- thread.lastHoldingEvent <= 1 ? thread.holdingEvents &+ 1 : 1
    thread.lastHoldingEvent = thread.handledEvents
    thread.hasHeld = true
    loop.held.withLock { held in
      if held.isEmpty {
        loop.heldUntil.store(synod_boot_nanoseconds() &+ holdNanoseconds, ordering: .relaxed)
        held.reserveCapacity(usualHeldCount)
      }
      held.append(LoopWork(body: body))
    }
    // Either whoever takes the loop sees it, or this thread sees that the loop is gone.
    atomicMemoryFence(ordering: .sequentiallyConsistent)
    if !loop.isTurnedByCaller { loop.runHeld() }
  }

  /// How much is left of the round. For the turner, between handlers.
  @inline(__always)
  var waitingCount: Int { eventCount &- nextEvent &+ batch.count &- nextItem &+ readyEnd &- nextReady }

  /// Whether what is held is to be run before the next handler. The same.
  @inline(__always)
  var isHeldDue: Bool {
    let end = heldUntil.load(ordering: .relaxed)
    return end != 0 && (waitingCount == 0 && inbox.withLock { $0.isEmpty } || synod_boot_nanoseconds() >= end)
  }

  /// The same.
  func sendAnswers() { for connection in answers.send() { enqueue(connection) } }

  func runHeld() {
    let due = held.withLock { held in
      heldUntil.store(0, ordering: .relaxed)
      defer { held = [] }
      return held
    }
    for work in due { work.body() }
  }
}
