internal import Platform
internal import SQL
internal import Shell
internal import Synchronization
internal import Synod
internal import Syntax
internal import Values

// Follows one subscription, on a thread of its own.
//
//   connect ─▶ copy the tables that are new ─▶ follow the changes ──┐
//      ▲                                                            │ a failure, or a table more
//      └──────────────────────── pause ◀────────────────────────────┘
//
// 1. All tables are copied from one snapshot, at whose place a slot began. Changes come from the subscription's own slot, which
//    is older: of those, each table takes what its copy has not (SubscribedTable).
// 2. While tables are copied no changes are applied.
// 3. What the publisher is told to be done is durable here.

final class SubscriptionWorker: Sendable {
  let subscription: SubscriptionDescriptor
  private let database: SQLDatabase
  private let log: @Sendable (String) -> Void
  private let state: Mutex<SubscriptionStatus>
  private let clock = LinuxClock()
  private let isStopping = Atomic(false)
  private let isDone = Atomic(false)
  private let word = FutexWord()
  /// `@unchecked`: others only cancel what runs.
  private struct Running: @unchecked Sendable { let work: SubscriptionSession }
  private let running = Mutex<Running?>(nil)
  private let thread = Mutex<BackgroundThread?>(nil)

  private static let pauseNanoseconds: ClosedRange<UInt64> = 100_000_000...5_000_000_000
  private static let patienceMilliseconds: Int32 = 100
  /// After so long without a failure, or with the first change that is applied, the last one is history.
  private static let recoveryNanoseconds: UInt64 = 10_000_000_000

  /// - Parameter last: how the worker before this one fared: its errors count on.
  init(
    _ subscription: SubscriptionDescriptor, _ database: SQLDatabase, after last: SubscriptionStatus?,
    log: @escaping @Sendable (String) -> Void
  ) {
    (self.subscription, self.database, self.log) = (subscription, database, log)
    var status = SubscriptionStatus(subscription: subscription.id)
    (status.applyErrors, status.copyErrors) = (last?.applyErrors ?? 0, last?.copyErrors ?? 0)
    state = Mutex(status)
    let thread = BackgroundThread("subscription") { [self] in
      run()
      isDone.store(true, ordering: .releasing)
      word.increment()
      word.wake()
    }
    self.thread.withLock { $0 = thread }
  }

  var status: SubscriptionStatus { state.withLock { $0 } }
  var hasEnded: Bool { isDone.load(ordering: .acquiring) }

  /// Asks it to end, at the next place where it can.
  func stop() {
    isStopping.store(true, ordering: .releasing)
    running.withLock { $0?.work.cancel() }
    word.increment()
    word.wake()
  }

  /// Whether it has ended in that time.
  func awaitEnd(nanoseconds: UInt64) -> Bool {
    let clock = LinuxClock()
    let deadline = clock.bootNanoseconds &+ nanoseconds
    while !hasEnded {
      let seen = word.load()
      let now = clock.bootNanoseconds
      if hasEnded { break }
      if now >= deadline { return false }
      word.wait(while: seen, timeoutNanoseconds: deadline - now)
    }
    thread.withLock { $0 }?.join()
    return true
  }

  private var mayGoOn: Bool { !isStopping.load(ordering: .acquiring) && database.leads }

  private func note(_ change: (inout SubscriptionStatus) -> Void) { state.withLock { change(&$0) } }

  // MARK: Attempts

  private func run() {
    var pause = Self.pauseNanoseconds.lowerBound
    var hasFailed = false
    while mayGoOn {
      let applied = status.applied
      var hasUndone = false
      do throws(SQLError) { try follow(appliesSingly: hasFailed, hasUndone: &hasUndone) } catch {
        guard mayGoOn, (try? database.isAltered(subscription)) != true else { return }
        if status.applied > applied { pause = Self.pauseNanoseconds.lowerBound }
        hasFailed = !error.isOfConnection
        fail(error)
        // SKIP passes over only the next transaction: those before it are applied first.
        if subscription.stopsOnError, hasFailed, !hasUndone { return disable() }
      }
      let seen = word.load()
      guard mayGoOn else { return }
      word.wait(while: seen, timeoutNanoseconds: pause)
      pause = min(2 * pause, Self.pauseNanoseconds.upperBound)
    }
  }

  private func fail(_ error: SQLError) {
    let last = status.error
    note { status in
      if !error.isOfConnection {
        if status.phase == .copying { status.copyErrors += 1 } else { status.applyErrors += 1 }
      }
      (status.phase, status.error, status.failedAt) = (.waiting, error, EvaluationContext.clock())
      (status.table, status.copiedRows) = (nil, 0)
    }
    guard last != error else { return }
    let more = ([error.detail].compactMap(\.self) + error.context).map { "\n  \($0)" }.joined()
    let what = subscription.stopsOnError && !error.isOfConnection ? "has failed" : "waits and tries again"
    log("subscription \"\(subscription.name)\" \(what): \(error.state.rawValue) \(error.message)\(more)")
  }

  private func disable() {
    do throws(SQLError) {
      let work = try SubscriptionSession(database, subscription)
      defer { work.close() }
      try work.alter("DISABLE")
      log("subscription \"\(subscription.name)\" has been disabled because of an error")
    } catch { log("subscription \"\(subscription.name)\" could not be disabled: \(error.message)") }
  }

  // MARK: One attempt

  private func connect() throws(SQLError) -> Publisher {
    try Publisher(subscription.connection, name: subscription.name) { [self] in mayGoOn }
  }

  /// - Parameter hasUndone: whether it ended with the rollback of transactions that had been applied whole.
  private func follow(appliesSingly: Bool, hasUndone: inout Bool) throws(SQLError) {
    guard let slot = subscription.slot else { return }
    let work = try SubscriptionSession(database, subscription)
    running.withLock { $0 = Running(work: work) }
    defer {
      running.withLock { $0 = nil }
      work.rollback()
      work.close()
    }
    let start = work.place
    note { ($0.phase, $0.applied) = (.starting, start) }
    try copyTables(work)
    guard mayGoOn else { return }
    let publisher = try connect()
    defer { publisher.close() }
    let stream = try publisher.follow(subscription, slot, from: work.place)
    note { $0.phase = .following }
    let since = clock.bootNanoseconds
    var feedback = Feedback(stream)
    let applier = ChangeApplier(work, appliesSingly: appliesSingly)
    defer { hasUndone = applier.holdsEarlier }
    var notedAt = since
    while mayGoOn {
      let piece = try feedback.next(milliseconds: applier.isDue ? 0 : Self.patienceMilliseconds)
      switch piece {
      case .change(let message): try applier.take(message)
      case .place(let end): try applier.pass(end)
      case .nothing: break
      }
      // A busy publisher is never silent, though it may have nothing for us.
      let now = clock.bootNanoseconds
      let isTime = piece == .nothing || now &- notedAt > UInt64(Self.patienceMilliseconds) * 1_000_000
      if isTime {
        notedAt = now
        try applier.flush()
        try work.settle(reached: applier.confirmed)
        let isWell = work.place > start || now &- since > Self.recoveryNanoseconds
        note { status in
          feedback.fill(&status)
          status.applied = applier.confirmed
          if isWell || status.error?.isOfConnection == true { status.error = nil }
        }
      }
      try feedback.report(applier.confirmed, tellsNews: isTime, at: now)
    }
  }

  // MARK: Copies

  private func copyTables(_ work: SubscriptionSession) throws(SQLError) {
    var due: [(id: ObjectID, name: PublishedNames.Table)] = []
    for table in work.tables.values.sorted(by: { $0.table < $1.table })
    where table.state == .new || table.state == .copying {
      if let name = try work.name(of: table.table) { due.append((table.table, name)) }
    }
    guard !due.isEmpty else { return }
    note { $0.phase = .copying }
    let publisher = try connect()
    defer { publisher.close() }
    // Left by an attempt that was cut off.
    try publisher.dropSlot(copySlot)
    _ = try publisher.rows("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ")
    let place = try publisher.createSlot(copySlot, usesSnapshot: true)
    // The transaction keeps its snapshot.
    try publisher.dropSlot(copySlot)
    let sources = try publisher.sources(subscription.publications)
    for table in due {
      guard mayGoOn else { return }
      try copy(table.id, table.name, sources[table.name], at: place, publisher, work)
    }
    note { ($0.table, $0.copiedRows) = (nil, 0) }
  }

  /// The slot at which copies begin: of this subscription alone, whoever else follows the publisher.
  var copySlot: String { "pg_\(subscription.id.rawValue)_sync_\(UInt64(database.options.cluster, radix: 16) ?? 0)" }

  private func copy(
    _ table: ObjectID, _ name: PublishedNames.Table, _ source: Publisher.Source?, at place: UInt64,
    _ publisher: Publisher,
    _ work: SubscriptionSession
  ) throws(SQLError) {
    guard let source else {
      throw SQLError(
        .undefinedTable, "the publisher sends no table \"\(name.schema).\(name.name)\" any more",
        hint: "ALTER SUBSCRIPTION \(SQLWriter.quoted(subscription.name)) REFRESH PUBLICATION.")
    }
    note { ($0.table, $0.copiedRows) = (table, 0) }
    let stream = try publisher.copy(source)
    var count = 0
    try work.copy(table, source.columns, at: place) { [self] () throws(SQLError) in
      // A row comes alone; some together are read faster.
      var rows: [UInt8] = []
      defer { note { $0.copiedRows = count } }
      while rows.count < 1 << 16 {
        guard mayGoOn else { throw SQLError(.queryCanceled, "the copy was stopped") }
        switch try stream.piece(milliseconds: Self.patienceMilliseconds) {
        case .data(let row):
          rows += row
          count += 1
        case .nothing: continue
        case .end: return rows.isEmpty ? nil : rows
        }
      }
      return rows
    }
  }
}

extension CopyStream {
  fileprivate func piece(milliseconds: Int32) throws(SQLError) -> Piece {
    do throws(DatabaseError) { return try next(milliseconds: milliseconds) } catch {
      throw SQLError(ofPublisher: error)
    }
  }
}

extension SQLError {
  /// The network's or the machines' fault: nothing that is in the data.
  var isOfConnection: Bool {
    ["08", "57", "53", "40"].contains { state.rawValue.hasPrefix($0) } || state.rawValue == "55006"
  }
}
