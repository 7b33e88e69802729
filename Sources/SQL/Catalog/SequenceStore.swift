package import Encoding
internal import Platform
internal import Synchronization
package import Syntax
package import Transactions
package import Values

// Numbers that are given out once: sequences, object ids, row ids.
//
// As in PostgreSQL, taking a number is not undone by a rollback: it is reserved by a transaction of its own. To spare
// most of these commits, numbers are reserved in advance and given out from memory; after a crash the rest of a
// reservation is skipped; whoever closes the database gives the rest back (`giveBack`). The reserving commit need not be
// durable when it returns: it precedes, in the log, every commit that uses the number, so whenever one of those survives,
// so does the reservation. A transaction that wrote nothing but took a number waits for the reservation at its own commit
// (`Transaction.outlast`): the client has seen the number.
//
//   key      04 · storage id
//   value    last value given out or reserved, i64 little endian · 1 if it was given out, 0 if it is the next one
//   absent   nothing was taken yet
//
// 1. The state in memory is never ahead of what the last committed reservation allows.
// 2. A state that someone else may have changed (a new leader took over) is forgotten by `forget()`, and what was being
//    reserved meanwhile is not kept.
// 3. What is given back was taken out of memory before, and is still the end of what was reserved.
// 4. A commit gives its lock back before its thread has told memory. So who has the lock waits for that, too: `takeTurn`.

/// Gives out numbers; shared by all sessions.
package final class SequenceStore: Sendable {
  /// How a sequence counts.
  package struct Rule: Sendable, Hashable {
    package var start: Int64 = 1
    package var increment: Int64 = 1
    package var minimum: Int64 = 1
    package var maximum: Int64 = .max
    package var cycles = false
    /// How many numbers are reserved at a time.
    package var reservation: Int64 = 32

    package init() {}
    package init(_ sequence: SequenceDescriptor) {
      start = sequence.restart ?? sequence.start
      increment = sequence.increment
      minimum = sequence.minimum
      maximum = sequence.maximum
      cycles = sequence.cycles
      reservation = min(max(32, sequence.cache), SequenceStore.largestCache)
    }
  }
  /// Calls of setval() in a row that have moved a sequence forward.
  private struct Leaps {
    private var count = 0
    private var time: Int64 = 0

    /// Who does it so often takes numbers that way, and gets them from reservations. Any other setval() is written as it is, so
    /// that a crash or a backup shows just that value.
    var isHabit: Bool { count >= 8 }

    /// With one more. A minute's rest ends a row.
    func followed(at now: Int64) -> Leaps {
      var next = Leaps()
      (next.count, next.time) = (now - time < 60_000_000_000 ? count + 1 : 1, now)
      return next
    }
  }
  private struct Reserved {
    var rule: Rule
    var next: Int64
    var count: Int64
    /// How many were reserved together, and when.
    var size: Int64
    var time: Int64
    /// Where the reservation committed.
    var version: Version
    var isCalled = true
    var leaps = Leaps()
    var last: Int64 { next &+ (count - 1) &* rule.increment }

    /// How many calls of nextval() would lead there; nil: none.
    func steps(to value: Int64) -> UInt64? {
      let (low, high) = rule.increment > 0 ? (next &- rule.increment, value) : (value, next &- rule.increment)
      let (steps, rest) = UInt64(bitPattern: high &- low).quotientAndRemainder(dividingBy: rule.increment.magnitude)
      return low < high && rest == 0 ? steps : nil
    }
  }
  /// A number, and the commit without which it would be given out again.
  package struct Issued: Sendable {
    package var number: Int64
    package var version: Version
  }
  /// A reservation that was used up faster than this is followed by one of twice its size.
  private static let haste: Int64 = 20_000_000
  /// So many numbers a crash may skip.
  private static let largestReservation: Int64 = 1024
  /// What a sequence's CACHE may ask for.
  private static let largestCache: Int64 = 1 << 20

  private let manager: TransactionManager
  private let reserved: Mutex<[ObjectID: Reserved]> = Mutex([:])
  /// The sequences that somebody changes, and whether another waits for that.
  private let turns: Mutex<[ObjectID: Bool]> = Mutex([:])
  private let turnEnds = FutexWord()
  /// How often everything was forgotten.
  private let generation = Atomic<UInt64>(0)

  package init(manager: TransactionManager) { self.manager = manager }

  /// Forgets what is reserved: after a change of leadership.
  package func forget() {
    reserved.withLock {
      $0.removeAll()
      generation.add(1, ordering: .relaxed)
    }
  }
  package func forget(_ storage: ObjectID) { reserved.withLock { $0[storage] = nil } }

  /// The next number of the sequence at `storage`.
  ///
  /// - Throws: 2200H when the sequence is exhausted, under `name`.
  package func next(_ storage: ObjectID, _ rule: Rule, name: String = "") throws(SQLError) -> Int64 {
    try issue(storage, rule, name: name).number
  }

  /// The same, for whoever shows the number to others.
  package func issue(_ storage: ObjectID, _ rule: Rule, name: String = "") throws(SQLError) -> Issued {
    if let issued = takeReserved(storage, rule) { return issued }
    return try reserve(storage, rule, name)
  }

  private func takeReserved(_ storage: ObjectID, _ rule: Rule) -> Issued? {
    reserved.withLock { map -> Issued? in
      guard let place = map.index(forKey: storage), case var state = map.values[place], state.count > 0,
        state.rule == rule
      else { return nil }
      let number = state.next
      state.count -= 1
      state.next = number &+ rule.increment
      map.values[place] = state
      return Issued(number: number, version: state.version)
    }
  }

  /// Reservations are made while a transaction of the same session is open, perhaps with the right of way.
  static var own: TransactionOptions {
    var options = TransactionOptions()
    options.givesWay = false
    return options
  }

  private func reserve(_ storage: ObjectID, _ rule: Rule, _ name: String) throws(SQLError) -> Issued {
    while true {
      let generation = generation.load(ordering: .relaxed)
      let transaction = try sqlErrors { () throws(TransactionError) in try manager.begin(SequenceStore.own) }
      // Not touched here any more once it is in the log, whose thread ends it.
      var isOpen = true
      defer { if isOpen { transaction.rollback() } }
      let key = KeySpace.sequence(storage)
      try takeTurn(storage, transaction)
      defer { endTurn(storage) }
      // Whoever held the lock may have reserved for all of us.
      if let issued = takeReserved(storage, rule) { return issued }
      let now = monotonicNanoseconds()
      let size = nextSize(storage, rule, now)
      let (first, count) = try plan(try state(transaction, key), rule, size, name)
      let last = first &+ (count - 1) &* rule.increment
      let progress = try sqlErrors { () throws(TransactionError) in
        try transaction.put(key, SequenceStore.encode(last, isCalled: true))
        manager.expectCommitOutsideCrowd()
        return try transaction.beginCommit(isInline: false)
      }
      isOpen = false
      let version = transaction.version
      keep(
        Reserved(
          rule: rule, next: first &+ rule.increment, count: count - 1, size: size, time: now, version: version,
          leaps: reserved.withLock { $0[storage]?.leaps ?? Leaps() }), storage, generation)
      // In the log before anything that uses the number: nobody has to wait for it. Its lock goes when it is delivered.
      if case .pending = progress { transaction.whenCommitted(durable: false) { _ in } }
      return Issued(number: first, version: version)
    }
  }

  /// Locks a sequence, in the store and in memory. `endTurn` must follow.
  private func takeTurn(_ storage: ObjectID, _ transaction: Transaction) throws(SQLError) {
    _ = try sqlErrors { () throws(TransactionError) in try transaction.lock(KeySpace.sequence(storage), .update, .wait)
    }
    while true {
      let seen = turnEnds.load()
      let isFree = turns.withLock { $0.updateValue($0[storage] != nil, forKey: storage) == nil }
      if isFree { return }
      EventLoop.blocking { turnEnds.wait(while: seen, timeoutNanoseconds: 1_000_000_000) }
    }
  }

  private func endTurn(_ storage: ObjectID) {
    guard turns.withLock({ $0.removeValue(forKey: storage) }) == true else { return }
    turnEnds.increment()
    turnEnds.wake()
  }

  private func keep(_ state: Reserved, _ storage: ObjectID, _ generation: UInt64) {
    reserved.withLock { map in
      if generation == self.generation.load(ordering: .relaxed) { map[storage] = state }
    }
  }

  /// Waits for a commit of the system's own, but not for ever; whether it has come about by then.
  @discardableResult static func waitBriefly(for transaction: Transaction) -> Bool {
    let end = FutexWord()
    transaction.whenCommitted(durable: false) { failure in
      end.store(failure == nil ? 1 : 2)
      end.wake()
    }
    EventLoop.blocking { end.wait(while: 0, timeoutNanoseconds: 1_000_000_000) }
    return end.load() == 1
  }

  /// Gives back what was reserved and not given out: before the database is closed, or led by another node. What cannot be
  /// given back in a second is skipped, as after a crash.
  ///
  /// - Parameter only: one sequence; nil: all.
  package func giveBack(_ only: ObjectID? = nil) {
    let storages = reserved.withLock { map in
      map.filter { $0.value.count > 0 && (only == nil || $0.key == only) }.keys.sorted()
    }
    if storages.isEmpty { return }
    let patience: UInt64 = 1_000_000_000
    var options = SequenceStore.own
    options.lockTimeoutNanoseconds = patience
    // A leader that others have left is not to wait for them here; it cannot commit either.
    options.isLocal = true
    do {
      let transaction = try manager.begin(options)
      var isOpen = true
      defer { if isOpen { transaction.rollback() } }
      for storage in storages {
        let key = KeySpace.sequence(storage)
        // Nobody reserves while it is held, so that nobody is given what is taken out here.
        _ = try transaction.lock(key, .update, .wait)
        guard let rest = reserved.withLock({ $0.removeValue(forKey: storage) }), rest.count > 0,
          let state = try state(transaction, key), state.isCalled, state.last == rest.last
        else { continue }
        try transaction.put(key, SequenceStore.encode(rest.next &- rest.rule.increment, isCalled: true))
      }
      let progress = try transaction.beginCommit(isInline: true)
      isOpen = false
      if case .pending = progress { SequenceStore.waitBriefly(for: transaction) }
    } catch {
      // Taken out of memory and not written: a gap.
    }
  }

  /// How many to reserve now.
  private func nextSize(_ storage: ObjectID, _ rule: Rule, _ now: Int64) -> Int64 {
    let before = reserved.withLock { $0[storage] }
    guard let before, before.rule == rule, now - before.time < SequenceStore.haste else { return rule.reservation }
    return max(rule.reservation, min(before.size * 2, SequenceStore.largestReservation))
  }

  /// The first number to give out and how many follow without a gap.
  private func plan(
    _ state: (last: Int64, isCalled: Bool)?, _ rule: Rule, _ size: Int64, _ name: String
  ) throws(SQLError) -> (first: Int64, count: Int64) {
    var first: Int64
    if let state {
      if !state.isCalled {
        first = state.last
      } else {
        let (sum, overflow) = state.last.addingReportingOverflow(rule.increment)
        if overflow || sum > rule.maximum || sum < rule.minimum {
          guard rule.cycles else {
            let up = rule.increment > 0
            throw SQLError(
              SQLState(rawValue: "2200H"),
              "nextval: reached \(up ? "maximum" : "minimum") value of sequence \"\(name)\" (\(up ? rule.maximum : rule.minimum))"
            )
          }
          first = rule.increment > 0 ? rule.minimum : rule.maximum
        } else {
          first = sum
        }
      }
    } else {
      first = rule.start
    }
    // Within the bounds the distance fits an unsigned word, whatever the signs.
    let room =
      rule.increment > 0
      ? UInt64(bitPattern: rule.maximum &- first) : UInt64(bitPattern: first &- rule.minimum)
    let steps = room / rule.increment.magnitude
    let wanted = UInt64(max(1, size))
    return (first, Int64(min(wanted - 1, steps)) + 1)
  }

  private func state(
    _ transaction: Transaction, _ key: [UInt8]
  ) throws(SQLError) -> (last: Int64, isCalled: Bool)? {
    let bytes = try unsafe key.withUnsafeBytesThrowing { (raw) throws(SQLError) -> [UInt8]? in
      try sqlErrors { () throws(TransactionError) in unsafe try transaction.getLatest(raw).map { unsafe [UInt8]($0) } }
    }
    return try SequenceStore.decode(bytes)
  }

  static func encode(_ last: Int64, isCalled: Bool) -> [UInt8] {
    var writer = ByteWriter(capacity: 9)
    writer.append(integer: last)
    writer.append(isCalled ? 1 : 0 as UInt8)
    return writer.bytes
  }
  static func decode(_ bytes: [UInt8]?) throws(SQLError) -> (last: Int64, isCalled: Bool)? {
    guard let bytes else { return nil }
    guard bytes.count == 9 else { throw CatalogReader.damaged("a sequence's state has \(bytes.count) bytes") }
    var raw: UInt64 = 0
    for index in 0..<8 { raw |= UInt64(bytes[index]) << UInt64(8 * index) }
    return (Int64(bitPattern: raw), bytes[8] != 0)
  }

  /// setval(): the next number is `value`, or the one after it when `isCalled`.
  ///
  /// - Returns: the commit on which it rests.
  package func set(_ storage: ObjectID, _ rule: Rule, to value: Int64, isCalled: Bool) throws(SQLError) -> Version {
    let now = monotonicNanoseconds()
    if isCalled, let version = leap(storage, rule, to: value, now) { return version }
    let generation = generation.load(ordering: .relaxed)
    let transaction = try sqlErrors { () throws(TransactionError) in try manager.begin(SequenceStore.own) }
    defer { transaction.rollback() }
    let key = KeySpace.sequence(storage)
    try takeTurn(storage, transaction)
    defer { endTurn(storage) }
    let leaps = reserved.withLock { map -> Leaps in
      map[storage]?.count = 0
      guard isCalled, let state = map[storage], state.rule == rule, state.steps(to: value) != nil else {
        return Leaps()
      }
      return state.leaps.followed(at: now)
    }
    let size = leaps.isHabit ? nextSize(storage, rule, now) : 1
    let count = try plan((value, false), rule, size, "").count - 1
    try sqlErrors { () throws(TransactionError) in
      try transaction.put(key, SequenceStore.encode(value &+ count &* rule.increment, isCalled: isCalled))
      try transaction.commit(durable: false)
    }
    keep(
      Reserved(
        rule: rule, next: value &+ rule.increment, count: count, size: size, time: now, version: transaction.version,
        isCalled: isCalled, leaps: leaps), storage, generation)
    return transaction.version
  }

  /// Takes the numbers up to `value`, if they are reserved.
  private func leap(_ storage: ObjectID, _ rule: Rule, to value: Int64, _ now: Int64) -> Version? {
    reserved.withLock { map in
      guard var state = map[storage], state.rule == rule, case let leaps = state.leaps.followed(at: now), leaps.isHabit,
        let steps = state.steps(to: value), steps <= state.count
      else { return nil }
      (state.next, state.count, state.leaps) = (value &+ rule.increment, state.count - Int64(steps), leaps)
      map[storage] = state
      return state.version
    }
  }

  /// What `SELECT * FROM sequence` shows: the last value, and whether it was given out. Reservations show as in memory.
  package func current(_ storage: ObjectID, _ rule: Rule) throws(SQLError) -> (last: Int64, isCalled: Bool) {
    if let state = reserved.withLock({ $0[storage] }) { return (state.next &- state.rule.increment, state.isCalled) }
    let transaction = try sqlErrors { () throws(TransactionError) in try manager.begin() }
    defer { transaction.rollback() }
    return try state(transaction, KeySpace.sequence(storage)) ?? (rule.start, false)
  }

  /// A number for a new object.
  package func newObjectID() throws(SQLError) -> ObjectID {
    var rule = Rule()
    rule.start = Int64(ObjectID.firstUser.rawValue)
    rule.minimum = rule.start
    rule.maximum = Int64(UInt32.max)
    return ObjectID(UInt32(truncatingIfNeeded: try next(ObjectID(1), rule, name: "object ids")))
  }

  static let rowIDs: Rule = {
    var rule = Rule()
    rule.reservation = 4096
    return rule
  }()
  /// A number for a new row of a table without a primary key.
  package func newRowID(_ storage: ObjectID) throws(SQLError) -> Int64 {
    try next(storage, SequenceStore.rowIDs, name: "row ids")
  }

  /// Numbers for at least one and at most `count` new rows.
  package func newRowIDs(_ storage: ObjectID, atMost count: Int64) throws(SQLError) -> Range<Int64> {
    let first = try newRowID(storage)
    let more = reserved.withLock { map -> Int64 in
      guard var state = map[storage], state.rule == SequenceStore.rowIDs, state.next == first &+ 1 else { return 0 }
      let more = max(0, min(count - 1, state.count))
      state.count -= more
      state.next += more
      map[storage] = state
      return more
    }
    return first..<first + 1 + more
  }
}

extension Array where Element == UInt8 {
  /// `withUnsafeBytes` for a body with a typed error.
  @inline(__always)
  func withUnsafeBytesThrowing<R, E: Error>(
    _ body: (UnsafeRawBufferPointer) throws(E) -> R
  ) throws(E) -> R {
    let result: Result<R, E> = unsafe withUnsafeBytes { (raw) -> Result<R, E> in
      do throws(E) { return .success(unsafe try body(raw)) } catch { return .failure(error) }
    }
    return try result.get()
  }
}
