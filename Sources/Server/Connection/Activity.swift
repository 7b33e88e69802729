internal import CoreMetrics
internal import Logging
internal import Platform
internal import SQL
internal import Synchronization
internal import Syntax
internal import Wire

/// What a connection is doing, as pg_stat_activity shows it. Times are nanoseconds since 1970, 0 where there is none.
package struct Activity: Sendable {
  package enum State: String, Sendable {
    case starting = "starting"
    case active
    case idle
    case idleInTransaction = "idle in transaction"
    case idleInFailedTransaction = "idle in transaction (aborted)"
  }
  package var state = State.starting
  package var query = ""
  package var user = ""
  package var userID: UInt32 = 0
  package var applicationName = ""
  package var isTLS = false
  package var backendStart: UInt64 = 0
  package var queryStart: UInt64 = 0
  package var transactionStart: UInt64 = 0
  package var stateChange: UInt64 = 0
}

extension Connection {
  /// A text that will run is remembered as what the connection does.
  func note(_ text: String) {
    noteWork(text)
    shared.withLock { shared in
      shared.activity.query = text
      beginWork(&shared)
      shared.isAnnounced = true
    }
    // Parsing may wait for a table's lock.
    renewStatementLimit()
  }

  /// A Sync comes, perhaps in a turn of its own: deferred checks and triggers may be interrupted.
  func resumeWork() { shared.withLock { if $0.activity.state != .active { beginWork(&$0) } } }

  /// Under the lock of `shared`: something begins that others may interrupt. What was asked while it was announced is meant
  /// for it.
  private func beginWork(_ shared: inout Shared) {
    shared.activity.state = .active
    if !shared.isAnnounced { unsafe sql.uncounted?.use { $0.expectStatement() } }
    shared.isAnnounced = false
    if let why = shared.ending { sql?.cancel(why) }
  }

  /// A statement begins.
  func begin(_ text: String) {
    noteWork(text)
    let now = LinuxClock().wallNanoseconds
    statementStart = now
    shared.withLock { shared in
      if case .idle = status { shared.activity.transactionStart = now }
      beginWork(&shared)
      shared.activity.query = text
      shared.activity.queryStart = now
      shared.activity.stateChange = now
    }
    if stream.hasPeerHungUp, !hasNotedAbsence {
      hasNotedAbsence = true
      clientHungUp()
    }
    renewStatementLimit()
  }

  /// A statement is over, or its commit is under way.
  func finish() {
    services.metrics.statements.increment()
    let threshold = services.slowStatementMilliseconds.load(ordering: .relaxed)
    guard threshold >= 0 else { return }
    let elapsed = Double(LinuxClock().wallNanoseconds &- statementStart) / 1e6
    guard elapsed >= Double(threshold) else { return }
    let query = shared.withLock { $0.activity.query }
    services.logger.notice(
      "slow statement",
      metadata: ["pid": "\(processID)", "user": "\(roleName)", "ms": "\(elapsed)", "query": "\(query.prefix(2000))"])
  }

  func logFailure(_ error: SQLError) {
    services.logger.info(
      "statement failed",
      metadata: [
        "pid": "\(processID)", "user": "\(roleName)", "sqlstate": "\(error.state)", "reason": "\(error.message)",
      ])
  }

  /// Under the lock of `shared`: the turn ends.
  func noteIdle(_ shared: inout Shared) {
    shared.isAnnounced = false
    guard shared.activity.state == .active || shared.activity.state == .starting, let sql else { return }
    shared.activity.state =
      switch sql.status {
      case .idle: .idle
      case .inBlock: .idleInTransaction
      case .failed: .idleInFailedTransaction
      }
    if shared.activity.state == .idle { shared.activity.transactionStart = 0 }
    shared.activity.stateChange = LinuxClock().wallNanoseconds
  }
}
