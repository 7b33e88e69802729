internal import Encoding
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// Grants leases: each call but `claim` and `yield` is a transaction of its own, done when it returns whatever becomes of the
/// caller's. Any thread.
package final class LeaseStore: Sendable {
  /// On which each grant and each release is told, by the lease's name.
  static let channel = "synod_leases"

  private let manager: TransactionManager
  private let sweeper: NotificationSweeper
  let clock = LeaseClock()

  init(_ manager: TransactionManager, _ sweeper: NotificationSweeper) {
    self.manager = manager
    self.sweeper = sweeper
  }

  /// What came of an attempt.
  enum Attempt {
    case granted(Fence)
    /// It holds for so long yet, in nanoseconds.
    case held(UInt64)
    /// Others were there before.
    case queued
  }

  /// On behalf of an open transaction, perhaps with the right of way.
  func begin(session: UInt64 = 0, lockTimeoutNanoseconds: UInt64 = 0) throws(SQLError) -> Transaction {
    var options = TransactionOptions(lockTimeoutNanoseconds: lockTimeoutNanoseconds, session: session)
    options.givesWay = false
    return try sqlErrors { () throws(TransactionError) in try manager.begin(options) }
  }

  /// Tries to acquire `name`. A holder that names itself gets what it holds again, with a new token: it may have come back
  /// without the old one.
  ///
  /// - Parameters:
  ///   - queue: the name for which others wait.
  ///   - isFirst: the caller has the place at the head of the queue.
  func acquire(
    _ name: String, in queue: String, timeToLive: Int64, holder: String, now: Int64, isFirst: Bool, session: SQLSession
  ) throws(SQLError) -> Attempt {
    let transaction = try begin(session: session.id)
    defer { transaction.rollback() }
    let old = try lockedLease(name, transaction, .update, beside: session)
    let left = old.map { clock.left(name, $0) } ?? 0
    if left == 0 || holder.isEmpty || old?.names(holder) != true {
      if left > 0 { return .held(left) }
      if !isFirst, try !take(Lease.queueKey(queue), transaction) { return .queued }
    }
    guard try take(Lease.preparedKey(name), transaction) else { return .held(Self.preparedNanoseconds) }
    let token = (old?.token ?? 0) + 1
    let lease = Lease(token: token, timeToLive: timeToLive, acquired: now, isHeld: true, holder: holder)
    clock.grant(name, token)
    try write(name, lease, now: now, session: session.id, transaction)
    clock.begin(name, token, at: clock.now)
    return .granted(Fence(name: name, token: token))
  }

  /// Grants `name` as a part of `transaction`: it is held when that has committed. Nil: another has it, or waits for it. A holder
  /// that names itself gets its own again, with a new token.
  ///
  /// It counts from here on.
  func claim(
    _ name: String, timeToLive: Int64, holder: String, now: Int64, _ transaction: Transaction
  ) throws(SQLError) -> UInt64? {
    let old = try lockedLease(name, transaction, .update)
    let left = old.map { clock.left(name, $0) } ?? 0
    if left == 0 || holder.isEmpty || old?.names(holder) != true {
      guard left == 0, try take(Lease.queueKey(name), transaction) else { return nil }
    }
    guard try take(Lease.preparedKey(name), transaction) else { return nil }
    let token = (old?.token ?? 0) + 1
    let lease = Lease(token: token, timeToLive: timeToLive, acquired: now, isHeld: true, holder: holder)
    try sqlErrors { () throws(TransactionError) in try transaction.put(Lease.key(name), lease.encoded) }
    clock.grant(name, token)
    return token
  }

  /// Gives a lease back as a part of `transaction`; false if the token is not the newest, or was given back before.
  func yield(_ name: String, _ token: UInt64, _ transaction: Transaction) throws(SQLError) -> Bool {
    guard var lease = try lockedLease(name, transaction, .update), lease.token == token, lease.isHeld else {
      return false
    }
    lease.isHeld = false
    let entry = lease.encoded
    try sqlErrors { () throws(TransactionError) in try transaction.put(Lease.key(name), entry) }
    return true
  }

  /// After so long somebody who waits looks whether what is prepared under the last token has ended.
  private static let preparedNanoseconds: UInt64 = 50_000_000

  /// False if somebody else has the lock.
  private func take(_ key: [UInt8], _ transaction: Transaction, _ strength: LockStrength = .update) throws(SQLError)
    -> Bool
  {
    try sqlErrors { () throws(TransactionError) in
      try transaction.lock(key, strength, .skipLocked) != .skipped
    }
  }

  /// Counts the lease's time from now on; false if the token is not the newest, or was given back.
  func renew(_ name: String, _ token: UInt64, session: SQLSession) throws(SQLError) -> Bool {
    // Before the snapshot is confirmed: whoever leads after this node began later than this.
    let now = clock.now
    let transaction = try begin(session: session.id)
    defer { transaction.rollback() }
    guard let lease = try lockedLease(name, transaction, .share, beside: session), lease.token == token, lease.isHeld
    else {
      return false
    }
    clock.begin(name, token, at: now)
    return true
  }

  /// Gives the lease back; false if the token is not the newest, or was given back before.
  func release(_ name: String, _ token: UInt64, session: SQLSession) throws(SQLError) -> Bool {
    let transaction = try begin(session: session.id)
    defer { transaction.rollback() }
    guard var lease = try lockedLease(name, transaction, .update, beside: session), lease.token == token, lease.isHeld
    else {
      return false
    }
    lease.isHeld = false
    try write(name, lease, now: EvaluationContext.clock(), session: session.id, transaction)
    clock.tell()
    return true
  }

  private func write(
    _ name: String, _ lease: Lease, now: Int64, session: UInt64, _ transaction: Transaction
  ) throws(SQLError) {
    let news = NotificationStore.encode(
      [NotificationText(channel: Self.channel, payload: name)], time: now, process: UInt32(truncatingIfNeeded: session))
    try sqlErrors { () throws(TransactionError) in
      try transaction.put(Lease.key(name), lease.encoded)
      for value in news { try transaction.putStamped(NotificationStore.prefix, value) }
      try transaction.commit()
    }
    sweeper.sweep(now: now)
  }

  /// Which of these a holder that names itself has.
  func held(by holder: String, among names: [String]) throws(SQLError) -> String? {
    guard !holder.isEmpty else { return nil }
    let transaction = try begin()
    defer { transaction.rollback() }
    for name in names {
      let bytes = try sqlErrors { () throws(TransactionError) in try transaction.get(Lease.key(name)) }
      guard let lease = try bytes.map({ (bytes) throws(SQLError) in try Lease(decoding: bytes) }) else { continue }
      if lease.names(holder), clock.left(name, lease) > 0 { return name }
    }
    return nil
  }

  /// The newest state of a lease, which stays the newest while the transaction has its lock.
  private func lockedLease(
    _ name: String, _ transaction: Transaction, _ strength: LockStrength
  ) throws(SQLError) -> Lease? {
    let key = Lease.key(name)
    let bytes = try sqlErrors { () throws(TransactionError) in
      _ = try transaction.lock(key, strength, .wait)
      let bytes = try transaction.getLatest(key)
      // What the caller is told must be durable.
      try transaction.awaitDependency()
      return bytes
    }
    return try bytes.map { (bytes) throws(SQLError) in try Lease(decoding: bytes) }
  }

  /// The same in a transaction beside the session's, for which it must not wait.
  private func lockedLease(
    _ name: String, _ transaction: Transaction, _ strength: LockStrength, beside session: SQLSession
  ) throws(SQLError) -> Lease? {
    if try take(Lease.key(name), transaction, strength) { return try lockedLease(name, transaction, strength) }
    if let own = session.transaction, (try? own.holds(Lease.key(name))) == true {
      guard strength == .share else {
        throw SQLError(
          .objectNotInState, "the lease \"\(name)\" is locked by this transaction",
          hint: "End the transaction first, or use synod_claim_lease() and synod_yield_lease().")
      }
      return try lockedLease(name, own, strength)
    }
    session.follow(transaction)
    defer { if let own = session.transaction { session.follow(own) } }
    try session.checkInterrupt()
    return try lockedLease(name, transaction, strength)
  }

  /// Makes sure that `fence` has the newest token of its name, and keeps it so until the transaction that is returned ends:
  /// when the commit that acts under it has its place in the log.
  ///
  /// It asks this node alone whether it is so. If another leads by now, the commit is refused for that.
  func hold(_ fence: Fence, session: SQLSession) throws(SQLError) -> Transaction {
    var options = TransactionOptions(session: session.id)
    options.givesWay = false
    options.isLocal = true
    let manager = self.manager
    let transaction = try sqlErrors { () throws(TransactionError) in try manager.begin(options) }
    let lease: Lease?
    do throws(SQLError) { lease = try lockedLease(fence.name, transaction, .share, beside: session) } catch {
      transaction.rollback()
      throw error
    }
    guard let lease, lease.token == fence.token else {
      transaction.rollback()
      throw SQLError(
        .fenced, "the lease \"\(fence.name)\" is not held under token \(fence.token)",
        detail: lease.map { "Its newest token is \($0.token)." } ?? "Nobody has ever held it.",
        hint: "Nothing was committed. Acquire the lease again before trying again.")
    }
    return transaction
  }

  /// All leases by name, and how long each still holds, in nanoseconds; nil where this node does not know.
  func all(named name: String? = nil) throws(SQLError) -> [(name: String, lease: Lease, left: UInt64?)] {
    var options = TransactionOptions(isReadOnly: true)
    options.isLocal = true
    let manager = self.manager
    let transaction = try sqlErrors { () throws(TransactionError) in try manager.begin(options) }
    defer { transaction.rollback() }
    var found: [(name: String, value: [UInt8])] = []
    try sqlErrors { () throws(TransactionError) in
      _ = try transaction.snapshot
      let one = name.map { KeyRange(lower: Lease.key($0), upper: Lease.key($0) + [0]) }
      let cursor = try transaction.cursor(one ?? KeyRange(prefix: [Lease.space, 1]), isRemembered: false)
      defer { cursor.close() }
      while try cursor.next() {
        unsafe found.append((String(decoding: cursor.key.dropFirst(2), as: UTF8.self), [UInt8](cursor.value)))
      }
    }
    let leads = manager.currentTerm != TransactionManager.noTerm
    var result: [(String, Lease, UInt64?)] = []
    for (name, value) in found {
      let lease = try Lease(decoding: value)
      result.append((name, lease, leads ? clock.left(name, lease) : nil))
    }
    return result
  }
}

extension Lease {
  fileprivate func names(_ other: String) -> Bool { holder.utf8.elementsEqual(other.utf8) }
}

extension SQLState {
  /// A transaction acted under a token that is not the newest.
  static let fenced = SQLState(rawValue: "SY002")
}
