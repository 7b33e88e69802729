internal import CSynod
internal import Synchronization

/// What a loop turns: a connection, a listener, a stream of signals.
///
/// A source is *checked out* by the thread that runs code for it, and only that thread touches it. The loop remembers what
/// comes in the meantime (events, mail) and turns the source again when it is checked in.
///
/// ```
///            event, mail, wake, own wish          the turn ends
///   idle ──────────────────────────────▶ checked out ─────────▶ idle (or ready again)
///    ▲                                        │ the loop was taken from the thread meanwhile
///    └──────── .handBack in the inbox ◀───────┘ (when the turn ends, however late)
/// ```
///
/// `@unchecked Sendable`: the fields under "the loop's" are touched only by the thread that turns the loop, those under "the
/// holder's" only by the thread that has the source checked out; both pass from thread to thread through the loop's word
/// or its inbox (release, acquire).
package class EventSource: @unchecked Sendable {
  /// The loop that it was given to, for life. That keeps its timers, and turns it unless it is a visitor.
  package final let loop: EventLoop
  /// Its loop's `host` turns it (EventLoop+Visitors.swift). Changes under the locks of both inboxes.
  final let isVisitor = Atomic(false)

  // The loop's: of the one that turns it.
  final var habit = WaitingHabit()
  final var token: UInt64 = 0
  final var isCheckedOut = false
  final var isQueued = false
  final var pendingEvents: UInt32 = 0
  final var mail: [LoopWork] = []

  // The holder's.
  /// Asks for another turn after this one, though nothing happened.
  final var wantsTurn = false
  /// Its descriptor is closed: the loop forgets it.
  final var isFinished = false

  init(loop: EventLoop) { self.loop = loop }

  /// The loop that turns it now; for its holder, that stays so.
  final var turningLoop: EventLoop { isVisitor.load(ordering: .relaxed) ? loop.host ?? loop : loop }

  /// From any thread: gives the loop that turns it an item that concerns it.
  final func post(_ item: EventLoop.Item) {
    while !turningLoop.post(item, for: self) {}
  }

  /// Whether it is of a kind that gains from being a visitor.
  var mayBeVisitor: Bool { false }

  /// Whether another loop could go on with it: asked by the turner, while it is idle.
  var isAtRest: Bool { false }

  /// Takes back the array of mail that was read: a connection gets some for each commit.
  final func keepRoom(of read: inout [LoopWork]) {
    guard mail.isEmpty, read.capacity <= 4 else { return }
    read.removeAll(keepingCapacity: true)
    swap(&mail, &read)
  }

  /// The descriptor that the loop watches, and for what. Read once, when the loop takes it in.
  var registration: (descriptor: Int32, events: UInt32) { (-1, 0) }

  /// One turn: on the thread that has it checked out. `events` are epoll's bits and those of `LoopEvents`.
  func turn(_ events: UInt32, _ mail: [LoopWork], _ thread: LoopThread) { for work in mail { work.body() } }

  /// Something came while it was checked out: on the turning thread, so only atomics may be touched.
  func noticed(_ events: UInt32) {}

  /// Its turn is over: on the turning thread, between handlers.
  func checkedIn() {}

  /// From any thread: the loop stops and wants the holder to end soon.
  func abandon() {}
}

/// A function that waits to be run. In an array by itself it would be put into a box of its own.
struct LoopWork {
  let body: @Sendable () -> Void
}

/// Our own event bits, where epoll has none.
enum LoopEvents {
  /// The loop has taken the source in.
  static let registered: UInt32 = 1 << 16
  /// `wake()` was called.
  static let woken: UInt32 = 1 << 17
  /// The loop stops.
  static let stop: UInt32 = 1 << 18
  /// The system refused to watch the descriptor.
  static let refused: UInt32 = 1 << 19
}
