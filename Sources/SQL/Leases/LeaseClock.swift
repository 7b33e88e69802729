internal import Platform
internal import Synchronization

/// Since when leases count, on this node's clock since boot. Only the node that leads uses it.
///
/// 1. What it does not know of a lease counts from when this node began to lead: a change of leader gives each lease its whole
///    time again, and never shortens one. So renewing writes nothing.
/// 2. It is told before the log is: nobody finds a new lease without its time. A token may come to nothing, so the one before it
///    keeps its time. Yet older ones count from the latest start among them, which shortens none.
final class LeaseClock: Sendable {
  private struct Starts {
    /// The two highest tokens, ascending.
    var newest: [(token: UInt64, nanoseconds: UInt64)] = []
    var older: UInt64

    func start(of token: UInt64) -> UInt64 { newest.first { $0.token == token }?.nanoseconds ?? older }

    mutating func begin(_ token: UInt64, at nanoseconds: UInt64) {
      let start = max(start(of: token), nanoseconds)
      newest.removeAll { $0.token == token }
      newest.insert((token, start), at: newest.count { $0.token < token })
      if newest.count > 2 { older = max(older, newest.removeFirst().nanoseconds) }
    }
  }
  private struct State {
    /// By the bytes of their names: strings are equal also where Unicode spells them differently.
    var starts: [[UInt8]: Starts] = [:]
    var began: UInt64
  }
  private let state: Mutex<State>
  /// Changes when a lease may have become free before its time.
  let changes = FutexWord()

  init() { state = Mutex(State(began: LinuxClock().bootNanoseconds)) }

  var now: UInt64 { LinuxClock().bootNanoseconds }

  /// This node begins to lead.
  func restart() {
    state.withLock { state in
      state.starts = [:]
      state.began = now
    }
  }

  /// `lease` counts from `nanoseconds` on, or from later.
  func begin(_ name: String, _ token: UInt64, at nanoseconds: UInt64) {
    state.withLock { state in
      let unknown = Starts(older: state.began)
      state.starts[Array(name.utf8), default: unknown].begin(token, at: nanoseconds)
    }
  }

  /// The same from now on for a new token, by who has the lease's lock: higher ones have come to nothing.
  func grant(_ name: String, _ token: UInt64) {
    state.withLock { $0.starts[Array(name.utf8)]?.newest.removeAll { $0.token > token } }
    begin(name, token, at: now)
  }

  /// How long a lease still holds, in nanoseconds; 0: it does not.
  func left(_ name: String, _ lease: Lease) -> UInt64 {
    guard lease.isHeld else { return 0 }
    let start = state.withLock { $0.starts[Array(name.utf8)]?.start(of: lease.token) ?? $0.began }
    let end = start &+ UInt64(lease.timeToLive) * 1000
    let now = now
    return end > now ? end - now : 0
  }

  /// A lease was given back.
  func tell() {
    changes.increment()
    changes.wake()
  }
}
