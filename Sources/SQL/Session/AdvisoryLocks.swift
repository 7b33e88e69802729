internal import Glibc
internal import Platform
internal import Syntax
internal import Transactions
internal import Values

// Advisory locks and pg_sleep: what an application waits for.
//
// An advisory lock is a row lock on a key that no row has (`06 · 1 · int8` or `06 · 2 · int4 · int4`), so waiting,
// lock_timeout, deadlock detection and pg_locks are those of rows. One of the transaction is taken by the transaction and
// goes with it. One of the session is held by a transaction of its own, which reads nothing and keeps no snapshot; it is
// taken as often as it was asked for, and goes with the last unlock or with the session.

/// What pg_advisory_… asks for.
enum AdvisoryCall {
  case lock(key: [UInt8], shared: Bool, tries: Bool, inTransaction: Bool)
  case unlock(key: [UInt8], shared: Bool)
  case unlockAll
}

/// The locks of a session, by key.
struct AdvisoryLocks {
  struct Held {
    let transaction: Transaction
    var count: Int
  }
  struct Key: Hashable {
    let bytes: [UInt8]
    let shared: Bool

    func hash(into hasher: inout Hasher) { unsafe bytes.withUnsafeBytes { unsafe hasher.combine(bytes: $0) } }
  }
  var held: [Key: Held] = [:] { didSet { changes &+= 1 } }
  /// Counts what was taken and given back.
  private(set) var changes = 0
  /// Whether the open transaction has asked for what the session had.
  var isAskedTwice = false
}

extension SQLSession {
  /// - Returns: false for a lock that others have, and for one that is to be given back and is not held.
  func advisory(_ call: AdvisoryCall) throws(SQLError) -> Bool {
    switch call {
    case .unlockAll:
      releaseAdvisoryLocks()
      return true
    case .unlock(let bytes, let shared):
      let key = AdvisoryLocks.Key(bytes: bytes, shared: shared)
      guard var held = advisoryLocks.held[key] else {
        let mode = shared ? "ShareLock" : "ExclusiveLock"
        notice(SQLNotice(.warning, SQLError(SQLState(rawValue: "01000"), "you don't own a lock of type \(mode)")))
        return false
      }
      held.count -= 1
      advisoryLocks.held[key] = held.count > 0 ? held : nil
      // Both modes of a key have one holder.
      if held.count == 0, advisoryLocks.held[.init(bytes: bytes, shared: !shared)] == nil {
        held.transaction.rollback()
      }
      return true
    case .lock(let bytes, let shared, let tries, let inTransaction):
      let key = AdvisoryLocks.Key(bytes: bytes, shared: shared)
      let policy: WaitPolicy = tries ? .noWait : .wait
      if inTransaction {
        // What the session has, its transaction has.
        if advisoryLocks.held[key] != nil || advisoryLocks.held[.init(bytes: bytes, shared: false)] != nil {
          advisoryLocks.isAskedTwice = true
          return true
        }
        guard let transaction else { return false }
        return try take(key, policy, transaction)
      }
      if advisoryLocks.held[key] != nil {
        advisoryLocks.held[key]?.count += 1
        return true
      }
      // An exclusive lock that the session has includes the shared one, and keeps it from being taken apart.
      if let other = advisoryLocks.held[.init(bytes: bytes, shared: !shared)] {
        guard try take(key, policy, other.transaction) else { return false }
        advisoryLocks.held[key] = AdvisoryLocks.Held(transaction: other.transaction, count: 1)
        return true
      }
      var options = TransactionOptions(session: id)
      options.givesWay = false
      options.lockTimeoutNanoseconds = UInt64(settings.frequent.lockTimeoutMilliseconds) * 1_000_000
      let database = self.database
      let holder = try sqlErrors { () throws(TransactionError) in try database.manager.begin(options) }
      guard try take(key, policy, holder) else {
        holder.rollback()
        return false
      }
      advisoryLocks.held[key] = AdvisoryLocks.Held(transaction: holder, count: 1)
      return true
    }
  }

  private func take(
    _ key: AdvisoryLocks.Key, _ policy: WaitPolicy, _ holder: Transaction
  ) throws(SQLError) -> Bool {
    let isOwn = holder !== transaction
    // cancel() ends this wait as well.
    if isOwn { follow(holder) }
    defer { if isOwn, let transaction { follow(transaction) } }
    do throws(SQLError) {
      let strength = key.shared ? LockStrength.share : .update
      var isOurs = false
      try sqlErrors { () throws(TransactionError) in
        do throws(TransactionError) { _ = try holder.lock(key.bytes, strength, .noWait) } catch {
          guard policy == .wait, case .lockNotAvailable(let refusal) = error else { throw error }
          // The session would wait for itself.
          isOurs = refusal.holders.contains { $0.session == id }
          if isOurs { return }
          _ = try holder.lock(key.bytes, strength, .wait)
        }
        // What it guards may lie outside of the database.
        try holder.awaitDependency()
      }
      if isOurs { throw doubleLock(isOfSession: isOwn) }
    } catch {
      if policy == .noWait, error.state == .lockNotAvailable { return false }
      if isOwn, !advisoryLocks.held.values.contains(where: { $0.transaction === holder }) { holder.rollback() }
      throw error
    }
    if isOwn { holder.releaseSnapshot() }
    return true
  }

  /// The session and its transaction are two owners of locks.
  private func doubleLock(isOfSession: Bool) -> SQLError {
    let (owner, hint) =
      isOfSession
      ? ("transaction", "Take the lock of the session first.")
      : ("session", "Give back the session's shared lock first.")
    return SQLError(.featureNotSupported, "the \(owner) has this advisory lock already", hint: hint)
  }

  /// Gives back the locks of the session.
  func releaseAdvisoryLocks() {
    for held in advisoryLocks.held.values { held.transaction.rollback() }
    advisoryLocks.held = [:]
  }

  /// Sleeps; a cancellation, a timeout and the end of the session are noticed within 10 ms. On an event loop the other
  /// sessions go on.
  func sleep(microseconds: Int64) throws(SQLError) {
    let end = monotonicNanoseconds() &+ max(0, min(microseconds, Int64.max / 2000)) &* 1000
    try EventLoop.blocking { () throws(SQLError) in
      while true {
        try checkInterrupt()
        let left = end - monotonicNanoseconds()
        guard left > 0 else { return }
        var request = timespec(tv_sec: 0, tv_nsec: Int(min(left, 10_000_000)))
        unsafe _ = nanosleep(&request, nil)
      }
    }
  }
}

extension FunctionRegistry {
  mutating func addAdvisoryLocks() {
    let names: [(name: String, shared: Bool, tries: Bool, inTransaction: Bool)] = [false, true].flatMap { shared in
      [false, true].flatMap { tries in
        [false, true].map { inTransaction in
          let middle = inTransaction ? "xact_lock" : "lock"
          return (
            "pg_\(tries ? "try_" : "")advisory_\(middle)\(shared ? "_shared" : "")", shared, tries, inTransaction
          )
        }
      }
    }
    for arguments in [[TypeID.int8], [.int4, .int4]] {
      for (name, shared, tries, inTransaction) in names {
        define(name, arguments, tries ? .bool : .void, .volatile, again: true) { a, c throws(SQLError) in
          let key = AdvisoryCall.key(a, arguments.count)
          let result = try ExecutionState.of(c).services.advisory(
            .lock(key: key, shared: shared, tries: tries, inTransaction: inTransaction))
          return tries ? Value(result) : .nothing
        }
      }
      for (name, shared) in [("pg_advisory_unlock", false), ("pg_advisory_unlock_shared", true)] {
        define(name, arguments, .bool, .volatile, again: true) { a, c throws(SQLError) in
          let key = AdvisoryCall.key(a, arguments.count)
          return Value(try ExecutionState.of(c).services.advisory(.unlock(key: key, shared: shared)))
        }
      }
    }
    define("pg_advisory_unlock_all", [], .void) { _, c throws(SQLError) in
      _ = try ExecutionState.of(c).services.advisory(.unlockAll)
      return .nothing
    }
    define("pg_sleep", [.float8], .void) { a, c throws(SQLError) in
      let seconds = a[0].double
      try ExecutionState.of(c).services.sleep(
        microseconds: seconds.isNaN ? 0 : Int64(max(0, min(seconds * 1e6, 9e17))))
      return .nothing
    }
    define("pg_sleep_for", [.interval], .void) { a, c throws(SQLError) in
      let interval = Interval(a[0])
      let days = Int64(interval.months) * 30 + Int64(interval.days)
      let (total, overflow) = (days &* 86_400_000_000).addingReportingOverflow(interval.microseconds)
      try ExecutionState.of(c).services.sleep(microseconds: overflow ? Int64.max : total)
      return .nothing
    }
    define("pg_sleep_until", [.timestamptz], .void) { a, c throws(SQLError) in
      let (left, overflow) = a[0].int.subtractingReportingOverflow(EvaluationContext.clock())
      try ExecutionState.of(c).services.sleep(microseconds: overflow ? (a[0].int > 0 ? Int64.max : 0) : left)
      return .nothing
    }
  }
}

extension AdvisoryCall {
  static func key(_ arguments: Arguments, _ count: Int) -> [UInt8] {
    let number = count == 1 ? arguments[0].int : arguments[0].int << 32 | arguments[1].int & 0xFFFF_FFFF
    var key = [UInt8](repeating: KeySpace.advisory, count: 10)
    key[1] = UInt8(count)
    for place in 0..<8 { key[9 - place] = UInt8(truncatingIfNeeded: number >> (8 * place)) }
    return key
  }
}
