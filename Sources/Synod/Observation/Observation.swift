internal import Glibc
internal import Platform
internal import Synchronization
internal import Transactions

// Observing queries.
//
//      iterator (a task)                        the database's watch (one thread, while somebody observes)
//      ─────────────────                        ──────────────────────────────────────────────────────────
//      run the query over a snapshot,
//      which notes what is read     ─ watch ─▶  after each publication: was something of it changed?
//                                                 no:  its snapshot moves on, so that no garbage is kept for it
//      run it again                 ◀─ change ─   yes: the transaction is over, the iterator is woken
//
// A transaction is always one side's: whoever takes it out of `Observation.state` has it.

/// What one iterator waits for.
final class Observation: Sendable {
  /// A read transaction while nobody works with it: whoever takes it out has it alone.
  struct Resting: @unchecked Sendable { let transaction: Transaction }

  private enum State {
    /// The query is to be run.
    case changed
    case watched(Resting)
    /// The watch has the transaction.
    case examined
    case over(DatabaseError)
  }
  private struct Shared {
    var state = State.changed
    var waiter: CheckedContinuation<Void, Never>?
  }
  private let shared = Mutex(Shared())
  private let watch: DatabaseWatch
  private let handle: Handle

  /// What the watch knows an observation by: it must not keep it.
  final class Handle: Sendable {
    private let held = Mutex<WeakObservation>(WeakObservation())
    fileprivate struct WeakObservation { weak var observation: Observation? }
    fileprivate func tie(_ observation: Observation) { held.withLock { $0.observation = observation } }
    var observation: Observation? { held.withLock { $0.observation } }
  }

  init(_ watch: DatabaseWatch) {
    self.watch = watch
    handle = Handle()
    handle.tie(self)
  }

  deinit {
    watch.remove(handle)
    if case .watched(let resting) = shared.withLock({ $0.state }) { watch.end(resting) }
  }

  /// Returns when the query is to be run: at once where it never was.
  func change() async throws {
    await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let isDue = shared.withLock { shared in
          switch shared.state {
          case .changed, .over: return true
          case .watched, .examined:
            if Task.isCancelled { return true }
            shared.waiter = continuation
            return false
          }
        }
        if isDue { continuation.resume() }
      }
    } onCancel: {
      wake()
    }
    try Task.checkCancellation()
    if case .over(let error) = shared.withLock({ $0.state }) { throw error }
  }

  private func wake() {
    shared.withLock { shared in
      defer { shared.waiter = nil }
      return shared.waiter
    }?.resume()
  }

  /// The transaction, in which the query was run, is the watch's from here on.
  func watch(_ transaction: Transaction) throws(DatabaseError) {
    let resting = Resting(transaction: transaction)
    shared.withLock { $0.state = .watched(resting) }
    do throws(DatabaseError) { try watch.add(handle) } catch {
      let isOurs = shared.withLock { shared in
        defer { shared.state = .over(error) }
        if case .watched = shared.state { return true }
        return false
      }
      // Otherwise `close` has ended it, and the next change says why.
      if isOurs { throw error }
    }
  }

  // MARK: The watch's side

  /// Looks whether something that the query has read was changed.
  func examine() {
    let taken = shared.withLock { shared -> Resting? in
      guard case .watched(let resting) = shared.state else { return nil }
      shared.state = .examined
      return resting
    }
    guard let taken else { return }
    // What cannot be known is asked of the query itself.
    let hasChanged = (try? taken.transaction.inner.moveToNewest()) != true
    if hasChanged { watch.end(taken) }
    shared.withLock { $0.state = hasChanged ? .changed : .watched(taken) }
    if hasChanged { wake() }
  }

  /// The database is closed.
  func close(_ error: DatabaseError) {
    let taken = shared.withLock { shared -> Resting? in
      defer { shared.state = .over(error) }
      if case .watched(let resting) = shared.state { return resting }
      return nil
    }
    if let taken { watch.end(taken) }
    wake()
  }
}

/// Tells a database's observations of its commits.
final class DatabaseWatch: Sendable {
  private struct State {
    var observations: [ObjectIdentifier: Observation.Handle] = [:]
    var thread: BackgroundThread?
    var isClosed = false
  }
  private let state = Mutex(State())
  private let published: PublicationSignal

  /// How long it rests after its looks, in their own time: it takes a fifth of a processor at most.
  private static let restPerWork: UInt64 = 4
  /// A commit that was just being published when the observation began is found out then at the latest.
  private static let longestNanoseconds: UInt64 = 1_000_000_000

  init(_ published: PublicationSignal) { self.published = published }

  func add(_ handle: Observation.Handle) throws(DatabaseError) {
    try state.withLock { (state) throws(DatabaseError) in
      if state.isClosed { throw DatabaseWatch.closed }
      if state.observations.updateValue(handle, forKey: ObjectIdentifier(handle)) == nil { published.observe() }
      if state.thread == nil { state.thread = BackgroundThread("synod-watch") { [self] in run() } }
    }
    // What was committed since the query took its snapshot was told to nobody.
    published.wake()
  }

  func remove(_ handle: Observation.Handle) {
    let wasThere = state.withLock { $0.observations.removeValue(forKey: ObjectIdentifier(handle)) != nil }
    if wasThere { published.ignore() }
  }

  /// Ends a transaction that only reads: nothing is waited for.
  func end(_ resting: Observation.Resting) { resting.transaction.rollback() }

  private static let closed = DatabaseError(sqlState: "57P01", message: "the database was closed")

  /// Ends all observations, and the thread.
  func close() {
    let (handles, thread) = state.withLock { state in
      defer {
        state.isClosed = true
        state.thread = nil
      }
      return (Array(state.observations.values), state.thread)
    }
    published.wake()
    thread?.join()
    for handle in handles { handle.observation?.close(DatabaseWatch.closed) }
  }

  private func run() {
    let clock = LinuxClock()
    while true {
      let seen = published.count
      let (handles, isClosed) = state.withLock { (Array($0.observations.values), $0.isClosed) }
      if isClosed { return }
      let start = clock.bootNanoseconds
      for handle in handles { handle.observation?.examine() }
      let rest = (clock.bootNanoseconds - start) * DatabaseWatch.restPerWork
      usleep(UInt32(min(rest / 1000, 100_000)))
      published.wait(since: seen, timeoutNanoseconds: handles.isEmpty ? 0 : DatabaseWatch.longestNanoseconds)
    }
  }
}
