internal import Platform
internal import Syntax
internal import Transactions
internal import Values

// synod_acquire_lease() and its kin, and the commit under a token.

/// Who wants a lease, and for how long. Times are in microseconds.
struct LeaseWish {
  var name: String
  /// How many may hold it at a time, each a lease of its own: `name/1`, `name/2` and so on. Nil: one, by the name itself.
  var places: Int64?
  var timeToLive: Int64
  /// Empty: it does not say.
  var holder = ""
  /// How long it waits for others.
  var patience: Int64 = 0

  static let mostPlaces: Int64 = 1000
  var names: [String] { places.map { (1...max(1, $0)).map { "\(name)/\($0)" } } ?? [name] }
}

/// What the functions of leases ask for.
enum LeaseCall {
  /// The answers are 1 and 0.
  case renew(name: String, token: Int64)
  case release(name: String, token: Int64)
  /// The token, or nil; the lease comes with the open transaction's commit.
  case claim(LeaseWish)
  /// As `release`, with the open transaction's commit.
  case yield(name: String, token: Int64)
  /// The token under which the open transaction acts for the name, or nil.
  case fence(name: String)
}

extension SQLSession {
  func lease(_ call: LeaseCall) throws(SQLError) -> Int64? {
    switch call {
    case .fence(let name):
      guard let text = settings.frequent.fence else { return nil }
      let fence = try Fence(text)
      return fence.name == name ? Int64(clamping: fence.token) : nil
    case .renew(let name, let token):
      try checkLeasing(name, inEtcd: .select)
      return try database.leases.renew(name, UInt64(clamping: token), session: self) ? 1 : 0
    case .release(let name, let token):
      try checkLeasing(name)
      return try database.leases.release(name, UInt64(clamping: token), session: self) ? 1 : 0
    case .claim(let wish):
      try check(wish)
      guard let transaction else { return nil }
      let token = try database.leases.claim(
        wish.name, timeToLive: wish.timeToLive, holder: wish.holder, now: statementStart, transaction)
      if token != nil { try notify(LeaseStore.channel, wish.name) }
      return token.map { Int64(clamping: $0) }
    case .yield(let name, let token):
      try checkLeasing(name)
      guard let transaction, try database.leases.yield(name, UInt64(clamping: token), transaction) else { return 0 }
      try notify(LeaseStore.channel, name)
      return 1
    }
  }

  private func checkLeasing(_ name: String, inEtcd privileges: Privileges = [.insert, .delete]) throws(SQLError) {
    if name.utf8.starts(with: "etcd/".utf8) { try require(anyOf: privileges, onEtcd: "lease") }
    guard (1...Lease.largestNameSizeBytes).contains(name.utf8.count) else {
      throw SQLError(.invalidParameterValue, "the name of a lease has 1 to 255 bytes")
    }
    guard !isLocal else {
      throw SQLError(
        .readOnlyTransaction, "leases are the leader's to grant",
        hint: "This session reads this node's own state: RESET synod.read_consistency, and connect again.")
    }
  }

  private func check(_ wish: LeaseWish) throws(SQLError) {
    if let places = wish.places, !(1...LeaseWish.mostPlaces).contains(places) {
      throw SQLError(.invalidParameterValue, "a lease has 1 to \(LeaseWish.mostPlaces) places")
    }
    try checkLeasing(wish.names.last ?? wish.name)
    if wish.name.isEmpty { try checkLeasing(wish.name) }
    guard Lease.timesToLive.contains(wish.timeToLive) else {
      throw SQLError(.invalidParameterValue, "a lease lasts from 10 milliseconds to 30 days")
    }
    guard wish.holder.utf8.count <= Lease.largestNameSizeBytes else {
      throw SQLError(.invalidParameterValue, "the name of a lease's holder is longer than 255 bytes")
    }
  }

  /// Waits in order: who has waited longest holds the lock of the name's queue, and looks when the lease may be free. Nil where it
  /// was not to be had in time.
  func acquireLease(_ wish: LeaseWish) throws(SQLError) -> Fence? {
    try check(wish)
    let store = database.leases
    var names = wish.names
    // Who comes back takes its own place again, and no second one.
    if names.count > 1, let own = try store.held(by: wish.holder, among: names) { names = [own] + names }
    if case .granted(let fence) = try attempt(wish, names, isFirst: false) { return fence }
    guard wish.patience > 0 else { return nil }
    let end = store.clock.now &+ UInt64(min(wish.patience, Lease.timesToLive.upperBound)) * 1000
    guard let place = try queue(for: wish.name, until: end) else { return nil }
    defer { place.rollback() }
    while true {
      let seen = store.clock.changes.load()
      var rest: UInt64 = 0
      switch try attempt(wish, names, isFirst: true) {
      case .granted(let fence): return fence
      case .held(let left): rest = left
      case .queued: break
      }
      let now = store.clock.now
      guard now < end else { return nil }
      try sleepForLease(until: min(end, now &+ rest), seen)
    }
  }

  /// Takes the first of these that is free; otherwise says when the next one may be.
  private func attempt(
    _ wish: LeaseWish, _ names: [String], isFirst: Bool
  ) throws(SQLError) -> LeaseStore.Attempt {
    var least = UInt64.max
    for name in names {
      let attempt = try database.leases.acquire(
        name, in: wish.name, timeToLive: wish.timeToLive, holder: wish.holder, now: EvaluationContext.clock(),
        isFirst: isFirst, session: self)
      guard case .held(let left) = attempt else { return attempt }
      least = min(least, left)
    }
    return .held(least)
  }

  /// The place at the head of the queue, when it is this session's turn; nil when the time is up.
  private func queue(for name: String, until end: UInt64) throws(SQLError) -> Transaction? {
    let now = database.leases.clock.now
    guard now < end else { return nil }
    let place = try database.leases.begin(session: id, lockTimeoutNanoseconds: end - now)
    // cancel() ends this wait as well.
    follow(place)
    defer { if let transaction { follow(transaction) } }
    do throws(TransactionError) {
      _ = try place.lock(Lease.queueKey(name), .update, .wait)
    } catch {
      place.rollback()
      if case .lockTimeout = error { return nil }
      throw SQLError(error)
    }
    place.releaseSnapshot()
    return place
  }

  /// Sleeps until then, or a lease was given back. A cancellation and the end of the session are noticed within 10 ms.
  private func sleepForLease(until end: UInt64, _ seen: UInt32) throws(SQLError) {
    let clock = database.leases.clock
    try EventLoop.blocking { () throws(SQLError) in
      while clock.changes.load() == seen {
        try checkInterrupt()
        let now = clock.now
        guard now < end else { return }
        clock.changes.wait(while: seen, timeoutNanoseconds: min(end - now, 10_000_000))
      }
    }
  }

  // MARK: Committing under a token

  private func fences() throws(SQLError) -> [Fence] {
    var fences = demandedFences
    if let text = settings.frequent.fence, let transaction, block == .explicit || isAdopted || transaction.hasWrites {
      let fence = try Fence(text)
      if !fences.contains(fence) { fences.append(fence) }
    }
    return fences
  }

  /// What is about to be prepared keeps its tokens the newest until it ends. Between `holdFences` and its end.
  func keepFences(_ transaction: Transaction) throws(SQLError) {
    guard transaction.hasWrites else { return }
    for fence in try fences() {
      // Who ends it under that token would wait for it.
      guard try !sqlErrors({ () throws(TransactionError) in try transaction.holds(Lease.key(fence.name)) }) else {
        throw SQLError(
          .objectNotInState,
          "cannot PREPARE a transaction that claims or yields the lease \"\(fence.name)\" under which it acts",
          hint: "Do that in a transaction of its own.")
      }
      try sqlErrors { () throws(TransactionError) in
        _ = try transaction.lock(Lease.preparedKey(fence.name), .share, .wait)
      }
    }
  }

  /// Where the open transaction says under which tokens it acts: keeps them the newest until the commit that follows has its place
  /// in the log, when what is returned is to be rolled back.
  ///
  /// - Throws: SY002 if one is not the newest.
  func holdFences() throws(SQLError) -> [Transaction] {
    let fences = try fences()
    guard !fences.isEmpty else { return [] }
    guard !isLocal else {
      throw SQLError(
        .readOnlyTransaction, "cannot act under a token in a session that reads this node's own state",
        hint: "Only the leader knows which token is the newest.")
    }
    var held: [Transaction] = []
    do throws(SQLError) {
      for fence in fences { held.append(try database.leases.hold(fence, session: self)) }
    } catch {
      for transaction in held { transaction.rollback() }
      throw error
    }
    return held
  }
}

extension FunctionRegistry {
  mutating func addLeases() {
    @Sendable func microseconds(_ value: Value) throws(SQLError) -> Int64 {
      guard !value.isNull else { throw SQLError(SQLState(rawValue: "22004"), "the time of a lease is null") }
      return Int64(clamping: Interval(value).comparable)
    }
    /// The arguments after the name, and after the number of places where there is one.
    @Sendable func wish(_ a: Arguments, places: Bool) throws(SQLError) -> LeaseWish {
      guard !a[0].isNull else { throw SQLError(SQLState(rawValue: "22004"), "the name of a lease is null") }
      let first = places ? 2 : 1
      if places, a[1].isNull {
        throw SQLError(SQLState(rawValue: "22004"), "the number of a lease's places is null")
      }
      return LeaseWish(
        name: a[0].string, places: places ? a[1].int : nil, timeToLive: try microseconds(a[first]),
        holder: a.count > first + 1 && !a[first + 1].isNull ? a[first + 1].string : "",
        patience: a.count > first + 2 ? try microseconds(a[first + 2]) : 0)
    }
    let arguments: [TypeID] = [.interval, .text, .interval]
    for count in 1...3 {
      define(
        "synod_acquire_lease", [.text] + arguments[..<count], .int8, .volatile, strict: false, again: true
      ) { a, c throws(SQLError) in
        let fence = try ExecutionState.of(c).services.acquireLease(try wish(a, places: false))
        return fence.map { Value(Int64(clamping: $0.token)) } ?? .null
      }
      define(
        "synod_acquire_place", [.text, .int8] + arguments[..<count], .text, .volatile, strict: false, again: true
      ) { a, c throws(SQLError) in
        let fence = try ExecutionState.of(c).services.acquireLease(try wish(a, places: true))
        return fence.map { Value(c.arena.copy($0.text)) } ?? .null
      }
    }
    define("synod_claim_lease", [.text, .interval, .text], .int8) { a, c throws(SQLError) in
      let wish = LeaseWish(name: a[0].string, timeToLive: try microseconds(a[1]), holder: a[2].string)
      return try ExecutionState.of(c).services.lease(.claim(wish)).map { Value($0) } ?? .null
    }
    define("synod_lock_etcd_keys", [.bytea, .bytea, .bool], .void) { a, c throws(SQLError) in
      try ExecutionState.of(c).services.lockEtcdKeys(from: a[0], to: a[1], isExclusive: a[2].bool)
      return .nothing
    }
    define("synod_yield_lease", [.text, .int8], .bool) { a, c throws(SQLError) in
      Value(try ExecutionState.of(c).services.lease(.yield(name: a[0].string, token: a[1].int)) == 1)
    }
    define("synod_renew_lease", [.text, .int8], .bool) { a, c throws(SQLError) in
      Value(try ExecutionState.of(c).services.lease(.renew(name: a[0].string, token: a[1].int)) == 1)
    }
    define("synod_release_lease", [.text, .int8], .bool) { a, c throws(SQLError) in
      Value(try ExecutionState.of(c).services.lease(.release(name: a[0].string, token: a[1].int)) == 1)
    }
    // With the text that synod_acquire_place() gives and synod.fence takes.
    define("synod_renew_lease", [.text], .bool, again: true) { a, c throws(SQLError) in
      let fence = try Fence(a[0].string)
      return Value(
        try ExecutionState.of(c).services.lease(.renew(name: fence.name, token: Int64(clamping: fence.token))) == 1)
    }
    define("synod_release_lease", [.text], .bool, again: true) { a, c throws(SQLError) in
      let fence = try Fence(a[0].string)
      return Value(
        try ExecutionState.of(c).services.lease(.release(name: fence.name, token: Int64(clamping: fence.token))) == 1)
    }
    define("synod_fence", [.text], .int8, .stable) { a, c throws(SQLError) in
      try ExecutionState.of(c).services.lease(.fence(name: a[0].string)).map { Value($0) } ?? .null
    }
  }
}

extension SystemCatalog {
  static let leases: [SystemRelation] = [
    make(
      15002, "synod_leases",
      "name text, holder text, token int8, acquired_at timestamptz, ttl_seconds float8, remaining_seconds float8"
    ) { context throws(SQLError) in
      (try context.leases?.all(named: context.focus?.name) ?? []).map { name, lease, left in
        [
          text(name), lease.isHeld && !lease.holder.isEmpty ? text(lease.holder) : .null,
          .int(Int64(clamping: lease.token)), .int(lease.acquired), .double(Double(lease.timeToLive) / 1e6),
          left.map { .double(Double($0) / 1e9) } ?? .null,
        ]
      }
    }
  ]
}
