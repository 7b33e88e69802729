internal import Synchronization

/// A body that comes piece by piece, for as long as its client stays. Any thread.
///
/// Nothing that is sent is dropped, so whoever sends without end asks `isCongested`, and waits by `ease`.
package final class HTTPStream: Sendable {
  private static let congestedSizeBytes = 4 << 20
  private static let easedSizeBytes = 1 << 20

  private struct State {
    /// What was sent and not taken. The socket's thread is woken once for all of it: ten thousand watches have an event each.
    var bytes: [UInt8] = []
    var wake: (@Sendable () -> Void)?
    var isOver = false
    var hasGone = false
    var whenGone: [@Sendable () -> Void] = []
    var waiters: [CheckedContinuation<Void, Never>] = []
  }
  private let state = Mutex(State())
  /// Bytes that were sent and have not left. Written under the lock.
  private let backlog = Atomic(0)

  package init() {}

  /// Nothing more is sent: it has ended, or its client has gone.
  package var isOver: Bool { state.withLock { $0.isOver } }

  /// So much waits for the client that it is to be told no more before `ease` has returned.
  package var isCongested: Bool { backlog.load(ordering: .relaxed) > Self.congestedSizeBytes }

  package func send(_ text: String) { send { $0 += text.utf8 } }

  /// Sends what `append` appends.
  func send(_ append: (inout [UInt8]) -> Void) {
    let wake = state.withLock { state -> (@Sendable () -> Void)? in
      guard !state.isOver else { return nil }
      let before = state.bytes.count
      append(&state.bytes)
      backlog.store(backlog.load(ordering: .relaxed) + state.bytes.count - before, ordering: .relaxed)
      return before == 0 ? state.wake : nil
    }
    wake?()
  }

  /// Nothing more will come.
  package func end() {
    let wake = state.withLock { state in
      defer { state.isOver = true }
      return state.isOver ? nil : state.wake
    }
    wake?()
  }

  /// Where it is congested, returns when the client has taken most of what waits, or has gone.
  package func ease() async {
    guard isCongested else { return }
    await withCheckedContinuation { continuation in
      let isEased = state.withLock { state in
        let isEased = backlog.load(ordering: .relaxed) <= Self.easedSizeBytes
        if !isEased { state.waiters.append(continuation) }
        return isEased
      }
      if isEased { continuation.resume() }
    }
  }

  /// Has `body` called when the client has gone; at once where it has already.
  package func whenGone(_ body: @escaping @Sendable () -> Void) {
    let hasGone = state.withLock { state in
      if !state.hasGone { state.whenGone.append(body) }
      return state.hasGone
    }
    if hasGone { body() }
  }

  // MARK: The socket's side

  /// From now on `wake` is called when there is something to take, on the thread that has sent it.
  package func begin(_ wake: @escaping @Sendable () -> Void) {
    let isDue = state.withLock { state in
      if !state.hasGone { state.wake = wake }
      return state.isOver || !state.bytes.isEmpty
    }
    if isDue { wake() }
  }

  /// What was sent since the last time. It waits for the client until `left` says otherwise.
  package func take() -> (bytes: [UInt8], isLast: Bool) {
    state.withLock { state in
      defer { state.bytes = [] }
      return (state.bytes, state.isOver)
    }
  }

  /// So many of the bytes that were taken are on their way.
  package func left(_ count: Int) {
    let waiters = state.withLock { state -> [CheckedContinuation<Void, Never>] in
      let rest = max(0, backlog.load(ordering: .relaxed) - count)
      backlog.store(rest, ordering: .relaxed)
      guard rest <= Self.easedSizeBytes else { return [] }
      defer { state.waiters = [] }
      return state.waiters
    }
    for waiter in waiters { waiter.resume() }
  }

  /// The client has gone, or has all.
  package func gone() {
    let bodies = state.withLock { state in
      (state.isOver, state.hasGone, state.wake, state.bytes) = (true, true, nil, [])
      defer { state.whenGone = [] }
      return state.whenGone
    }
    left(.max)
    for body in bodies { body() }
  }
}
