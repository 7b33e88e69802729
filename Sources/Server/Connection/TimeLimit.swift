internal import Logging
internal import Platform
internal import SQL
internal import Synchronization
internal import Syntax
internal import Wire

// The limits of time of a connection: one deadline at a time, and one timer that looks at it. Setting a deadline is a store; the
// timer goes on to the next one when it finds the deadline moved. So a statement_timeout of a minute costs one timer a minute,
// whatever the number of statements. A timer that an earlier one has replaced does nothing.
//
// A timer runs beside whoever sets a deadline. Each writes its word before it reads the other's, so one of them starts the next.

/// The deadline of what the connection does now.
final class TimeLimit: Sendable {
  enum Kind: UInt8, Sendable {
    case authentication = 1
    case statement, idleInTransaction, idle

    var isOfSilence: Bool { self == .idleInTransaction || self == .idle }
  }

  /// One that is to be started: when it looks, and how long that is from now.
  typealias Timer = (due: UInt64, nanoseconds: UInt64)

  /// A timer that was replaced, or whose connection has ended, takes memory until it runs out.
  private static let longestWaitNanoseconds: UInt64 = 60_000_000_000

  /// Boot nanoseconds with the kind in the lowest three bits; 0 is none.
  private let deadline = Atomic<UInt64>(0)
  /// When the timer that is under way looks; 0: none is.
  private let armed = Atomic<UInt64>(0)
  /// Whom a timer tells, until it ends. Not a weak reference: one of those makes all others slow, for life.
  let owner = Mutex<Connection?>(nil)

  func set(_ kind: Kind?, nanoseconds: UInt64) -> Timer? {
    guard let kind else {
      deadline.store(0, ordering: .releasing)
      return nil
    }
    let now = LinuxClock().bootNanoseconds
    let due = (now &+ nanoseconds) & ~7
    deadline.store(due | UInt64(kind.rawValue), ordering: .sequentiallyConsistent)
    return claim(due, now)
  }

  /// Nil: a timer looks by then.
  private func claim(_ deadline: UInt64, _ now: UInt64) -> Timer? {
    let due = min(max(deadline, now), now + Self.longestWaitNanoseconds)
    while true {
      let known = armed.load(ordering: .sequentiallyConsistent)
      if known > 0 && known <= due { return nil }
      if armed.compareExchange(expected: known, desired: due, ordering: .sequentiallyConsistent).exchanged {
        return (due, due - now)
      }
    }
  }

  /// The timer has run out; false if it was replaced.
  func retire(_ timer: Timer) -> Bool {
    armed.compareExchange(expected: timer.due, desired: 0, ordering: .sequentiallyConsistent).exchanged
  }

  var isSet: Bool { deadline.load(ordering: .relaxed) != 0 }

  /// The client is heard from.
  func endSilence() {
    guard Kind(rawValue: UInt8(deadline.load(ordering: .relaxed) & 7))?.isOfSilence == true else { return }
    deadline.store(0, ordering: .releasing)
  }

  /// What the timer finds: the limit that has passed, or when to look again.
  func look() -> (passed: Kind?, again: Timer?) {
    let word = deadline.load(ordering: .sequentiallyConsistent)
    let (due, now) = (word & ~7, LinuxClock().bootNanoseconds)
    guard now < due else { return (Kind(rawValue: UInt8(word & 7)), nil) }
    return (nil, claim(due, now))
  }
}

extension Connection {
  /// From now on, what the connection does has so much time; nil ends the limit.
  func setLimit(_ kind: TimeLimit.Kind?, milliseconds: Int) {
    if kind == nil && !limit.isSet { return }
    guard let timer = limit.set(kind, nanoseconds: UInt64(max(0, milliseconds)) &* 1_000_000) else { return }
    arm(timer)
  }

  /// The statement that begins now has the time that `statement_timeout` says now.
  func renewStatementLimit() {
    let limit = unsafe sql.uncounted?.use { $0.timeouts.statement } ?? 0
    setLimit(limit > 0 ? .statement : nil, milliseconds: Int(limit))
  }

  private func arm(_ timer: TimeLimit.Timer) {
    limit.owner.withLock { $0 = isEnded ? nil : self }
    stream.schedule(afterNanoseconds: timer.nanoseconds) { [limit] in
      if limit.retire(timer) { limit.owner.withLock { $0 }?.lookAtLimit() }
    }
  }

  private func lookAtLimit(isInTurn: Bool = false) {
    let (passed, again) = limit.look()
    if let again { arm(again) }
    guard let passed else { return }
    // A timer runs beside the connection's turn, in which a COMMIT may just be read.
    if passed.isOfSilence, !isInTurn { return stream.execute { self.lookAtLimit(isInTurn: true) } }
    switch passed {
    case .statement:
      interrupt(.timeout)
    case .authentication:
      end(
        WireReport(
          severity: .fatal, sqlState: "08006", message: "canceling authentication due to timeout"))
    case .idleInTransaction:
      end(
        WireReport(
          severity: .fatal, sqlState: "25P03", message: "terminating connection due to idle-in-transaction timeout"))
    case .idle:
      end(
        WireReport(severity: .fatal, sqlState: "57P05", message: "terminating connection due to idle-session timeout"))
    }
  }

  private func end(_ report: WireReport) { terminate(report, now: false) }

  /// The turn is over: the client is to be heard from within the session's limits.
  func becomeIdle() {
    guard let sql, wire.phase == .idle else { return }
    shared.withLock { noteIdle(&$0) }
    let timeouts = sql.timeouts
    if isMidSequence {
      // As in PostgreSQL, silence counts from ReadyForQuery on.
      setLimit(nil, milliseconds: 0)
    } else if sql.status == .idle {
      setLimit(timeouts.idle > 0 ? .idle : nil, milliseconds: Int(timeouts.idle))
    } else {
      setLimit(
        timeouts.idleInTransaction > 0 ? .idleInTransaction : nil, milliseconds: Int(timeouts.idleInTransaction))
    }
  }
}
