internal import Platform
internal import Synchronization
internal import Syntax

/// A part of a statement's work on a thread of its own, which stops when the statement is told to. It does not outlast this object.
final class SideJob {
  typealias Work = @Sendable () throws(SQLError) -> Void

  private final class Shared: Sendable {
    /// The work until it begins, so that the thread keeps nothing of it beyond its end; then how it has failed.
    let state: Mutex<(work: Work?, failure: SQLError?)>
    /// 1 once it has ended.
    let end = FutexWord()

    init(_ work: @escaping Work) { state = Mutex((work, nil)) }

    @inline(never)
    func run() {
      do throws(SQLError) { try state.withLock { $0.work.take() }?() } catch { state.withLock { $0.failure = error } }
    }
  }

  private let shared: Shared

  /// Where the system has no more threads, the work is done here.
  init(_ name: StaticString, _ work: @escaping Work) {
    let (shared, signal) = (Shared(work), StopSignal.current ?? .never)
    self.shared = shared
    @Sendable func run() {
      signal.attended { shared.run() }
      shared.end.store(1)
      shared.end.wake()
    }
    if !startThread(name, run) { run() }
  }

  deinit { awaitEnd() }

  /// Throws what the work has.
  func wait() throws(SQLError) {
    awaitEnd()
    if let failure = shared.state.withLock({ $0.failure }) { throw failure }
  }

  private func awaitEnd() {
    while shared.end.load() == 0 { EventLoop.blocking { shared.end.wait(while: 0) } }
  }
}
