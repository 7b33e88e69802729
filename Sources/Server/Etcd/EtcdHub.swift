internal import Encoding
internal import Platform
internal import SQL
internal import Synchronization
internal import Transactions
internal import Wire

// Watches. The node's hub hears that something has happened (NOTIFY travels with the commit), reads what it was once, and hands it
// to all watches: ten thousand of them cost no more statements than one. It reads what this node has applied, so a change of leader
// does not interrupt it. What the node's own clients have written it knows without reading (EtcdEchoes.swift).
//
//   a watch begins ── from an earlier revision: reads what is kept, up to where the others are ──▶ is one of the others
//   its client is congested ── its watches leave the others, and read for themselves at its pace ──▶ the same
//
// `last` is the version up to which everything was handed on. It and the set of watches change under one lock, so that a watch
// that joins misses nothing and gets nothing twice.

/// Somebody within the gateway who waits for keys to change.
private final class EtcdWaiter: Sendable {
  let bell: AsyncStream<Void>.Continuation
  init(_ bell: AsyncStream<Void>.Continuation) { self.bell = bell }
}

/// Hands on what happens.
final class EtcdHub: Sendable {
  private struct State {
    /// 0 until the first look.
    var last: Int64 = 0
    /// The hub is to read: `last` is to pass commits that had no events, or echoes did not say enough.
    var isAsked = false
    /// The hub reads what follows `last`, or does not listen: nobody else moves it.
    var isReading = true
    /// How many commits in a row, up to `last`, were writes of this node's clients.
    var echoCount = 0
    var watches = EtcdWatchTable()
    /// Up to `last`, while a watch wants to hear what was replaced.
    var latest = EtcdLatest()
    /// When watches were asked whether they want to hear that nothing happens.
    var lastRest: UInt64 = 0
    /// For each watcher, how many groups of its watches read for themselves.
    var behind: [ObjectIdentifier: Int] = [:]
    var waiters = EtcdRangeTable<EtcdWaiter>()
    var task: Task<Void, Never>?
    var isOver = false
  }
  private static let restNanoseconds: UInt64 = 1_000_000_000
  /// After so many, notifications are not expected to tell anything new.
  private static let trustedEchoCount = 256
  private static let fewWatches = 16
  private let state = Mutex(State())
  /// Apart from `state`: writers do not wait while watches are told.
  private let echoes = Mutex(EtcdEchoes<[EtcdEvent]>())
  private let wantsEchoes = Atomic(false)
  /// Has the hub look what there is to do.
  private let bell = Mutex<AsyncStream<Void>.Continuation?>(nil)
  private let node: EtcdNode
  private let server: Server
  /// This node's own state; nil: it has none, and a session hears elsewhere what is said.
  private let database: SQLDatabase?
  private let executor: any TaskExecutor
  private let makeSession: @Sendable (_ heard: @escaping @Sendable () -> Void) throws(WireReport) -> EtcdSession

  init(
    _ node: EtcdNode, _ server: Server, on executor: any TaskExecutor,
    _ makeSession: @escaping @Sendable (_ heard: @escaping @Sendable () -> Void) throws(WireReport) -> EtcdSession
  ) {
    (self.node, self.server) = (node, server)
    database = node.keepsState ? server.services.sql : nil
    self.executor = executor
    self.makeSession = makeSession
  }

  /// Adds watches that were told everything up to a revision; false: the others are further, and they have to read more before.
  private func join(_ watches: [EtcdWatch], at revision: Int64) -> Bool {
    state.withLock { state in
      guard !state.isOver, state.last <= revision else { return state.isOver }
      listen(after: revision, &state)
      for watch in watches where !watch.isOver { state.watches.add(watch) }
      return true
    }
  }

  private func listen(after revision: Int64, _ state: inout State) {
    guard state.last == 0 else { return }
    state.last = revision
    // Something may have happened since, when nobody wanted to hear it.
    ring()
  }

  func remove(_ watch: EtcdWatch) {
    watch.end()
    state.withLock { $0.watches.remove(watch) }
  }

  /// Brings a watch to where the others are, and lets it go on with them.
  ///
  /// - Parameter now: a revision that the leader has told.
  func begin(_ watch: EtcdWatch, _ session: EtcdSession, now: Int64) async throws(WireReport) {
    start()
    // Most have nothing to catch up with.
    if watch.after >= now, join([watch], at: now) { return }
    var place = watch.after
    while true {
      let piece = try await session.piece(after: place, for: [watch])
      for news in EtcdNews.of(piece.events, node) where !watch.take(news) {
        return state.withLock { fallBehind([watch], of: watch.watcher, after: watch.after, &$0) }
      }
      if piece.isLast, join([watch], at: piece.revision) { return }
      place = max(place, piece.revision)
    }
  }

  /// Asks `isOver` whenever keys of the ranges may have changed behind `revision`, and every second or so: SQL may change them
  /// without an event. Also returns when its task is cancelled.
  func wait(for ranges: [EtcdRange], after revision: Int64, until isOver: () async throws -> Bool) async throws {
    start()
    let (rings, bell) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let waiter = EtcdWaiter(bell)
    state.withLock { state in
      listen(after: revision, &state)
      for range in ranges { state.waiters.add(waiter, for: range) }
      if state.last > revision || state.isOver { bell.yield() }
    }
    defer { state.withLock { for range in ranges { $0.waiters.remove(waiter, for: range) } } }
    for await _ in rings {
      guard !state.withLock({ $0.isOver }) else { throw EtcdError(code: 14, message: "etcdserver: server stopped") }
      if try await isOver() { return }
    }
  }

  /// Calls `body` with a revision up to which all watches of `watcher` have heard everything, when it is at least `revision`.
  func settle(_ watcher: EtcdWatcher, at revision: Int64, _ body: (Int64) -> Void) async {
    var pause = 1
    while !Task.isCancelled {
      let isSettled = state.withLock { state in
        let isSettled =
          state.behind[watcher.id] == nil && (state.last >= revision || state.watches.all.isEmpty)
        if isSettled { body(max(state.last, revision)) } else { state.isAsked = true }
        return isSettled || state.isOver
      }
      if isSettled { return }
      ring()
      try? await Task.sleep(for: .milliseconds(pause))
      pause = min(2 * pause, 200)
    }
  }

  private func start() {
    state.withLock { state in
      guard state.task == nil, !state.isOver else { return }
      state.task = Task(executorPreference: executor) { await self.run() }
    }
  }

  func stop() {
    state.withLock { state in
      (state.isOver, state.watches) = (true, EtcdWatchTable())
      state.task?.cancel()
    }
    wakeWaiters()
  }

  /// Runs `write`, which is this transaction, and returns its version; nil if it has changed nothing.
  func echo(_ transaction: Int64, _ write: () async throws -> [EtcdPair]) async rethrows -> Int64? {
    guard wantsEchoes.load(ordering: .relaxed) else { return try await write().first?.modified }
    var done: (version: Int64, event: [EtcdEvent])?
    echoes.withLock { $0.expect(transaction) }
    defer {
      let isLast = echoes.withLock { echoes in
        echoes.settle(transaction, done)
        return !echoes.expectsAny
      }
      if !isLast || !tellAtOnce() { ring() }
    }
    let changes = try await write()
    if let version = changes.first?.modified, version > 0 { done = (version, changes.map { EtcdEvent($0) }) }
    return changes.first?.modified
  }

  /// A lone writer tells a few watches by itself: to wake the hub's loop takes longer. False: something is left for the hub.
  private func tellAtOnce() -> Bool {
    state.withLockIfAvailable { state in
      !state.isReading && state.watches.all.count <= Self.fewWatches && tellEchoes([], &state)
    } ?? false
  }

  // MARK: Listening

  private func ring() { bell.withLock { $0 }?.yield() }

  private func run() async {
    while !Task.isCancelled {
      // A session that has ended, with its leader for example, is followed by another one that goes on where it was.
      try? await listen()
      wakeWaiters()
      try? await Task.sleep(for: .milliseconds(100))
    }
  }

  private func listen() async throws {
    let (news, teller) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let session = try makeSession { teller.yield() }
    let listener = NotificationListener { teller.yield() }
    bell.withLock { $0 = teller }
    defer {
      database?.notifications.ignore(listener)
      state.withLock { $0.isReading = true }
      wantsEchoes.store(false, ordering: .relaxed)
      echoes.withLock { $0.forget() }
    }
    if let notifications = database?.notifications {
      let now = try await EtcdKeys(session).revision()
      echoes.withLock { $0.listen(after: now) }
      notifications.listen(listener, ["etcd"], after: Version(UInt64(now)))
    } else {
      try await session.run("LISTEN etcd")
    }
    let clock = Task(executorPreference: executor) {
      while !Task.isCancelled {
        teller.yield()
        self.wakeWaiters()
        self.dropDenied(self.state.withLock { $0.watches.all.values.filter { $0.login.proof != nil } })
        try await Task.sleep(for: .seconds(1))
      }
    }
    defer { clock.cancel() }
    for await _ in news {
      // Nil: so much waited that it says no more.
      guard let said = listener.take() else { return }
      node.refresh()
      if !handOnEchoes(said) { try await handOn(session) }
      listener.isPatient.store(
        state.withLock { $0.last == 0 || $0.echoCount >= Self.trustedEchoCount }, ordering: .relaxed)
    }
  }

  /// False: what has happened is to be read.
  private func handOnEchoes(_ said: [SQLNotification]) -> Bool {
    state.withLock { state in
      // Nobody wants to hear what happens: the next watch says from where on.
      if state.watches.all.isEmpty, state.behind.isEmpty, state.waiters.isEmpty {
        (state.last, state.latest) = (0, EtcdLatest())
      }
      let isTold = tellEchoes(said, &state)
      // Now and then all the same: a writer may wait long for its answer.
      state.isReading =
        exchange(&state.isAsked, with: false) || !isTold
        || LinuxClock().bootNanoseconds &- state.lastRest >= Self.restNanoseconds
      return !state.isReading
    }
  }

  /// False: what follows them is to be read.
  private func tellEchoes(_ said: [SQLNotification], _ state: inout State) -> Bool {
    guard let database else { return false }
    let isWanted = state.last > 0
    wantsEchoes.store(isWanted, ordering: .relaxed)
    let (commits, mustRead) = echoes.withLock { echoes -> ([[EtcdEvent]], Bool) in
      for word in said { echoes.hear(of: Int64(word.payload), at: Int64(word.version.rawValue)) }
      if isWanted { return echoes.take(after: state.last, applied: Int64(database.manager.visibleVersion.rawValue)) }
      echoes.forget()
      return ([], true)
    }
    if mustRead { state.echoCount = 0 }
    if let revision = commits.last?.first?.revision {
      var events = commits.count == 1 ? commits[0] : commits.flatMap { $0 }
      if state.watches.countWithPrevious > 0 {
        events.link { state.latest[$0] }
        guard !events.contains(where: \.lacksPrevious) else {
          (state.isAsked, state.echoCount) = (true, 0)
          return false
        }
      }
      state.echoCount = revision - state.last == commits.count ? state.echoCount + commits.count : 0
      tell(events, through: revision, &state)
    }
    return !mustRead
  }

  /// Ends those whose roles may not hear any more.
  private func dropDenied(_ watches: [EtcdWatch]) {
    guard let applied = server.appliedVersion else { return }
    struct Reader: Hashable {
      let user: String
      let role: UInt32?
      let wantsPrevious: Bool
    }
    let due = watches.filter { $0.admission.load(ordering: .relaxed) <= applied }
    let groups = Dictionary(grouping: due) {
      Reader(user: $0.login.user, role: $0.login.proof?.role, wantsPrevious: $0.wantsPrevious)
    }
    for group in groups.values where !server.stillShows(etcdTables: group[0].tables, to: group[0].login) {
      for watch in group where !watch.isOver {
        remove(watch)
        watch.deny()
      }
    }
  }

  private func wakeWaiters() { for waiter in state.withLock({ $0.waiters.all }) { waiter.bell.yield() } }

  private func handOn(_ session: EtcdSession) async throws(WireReport) {
    let (last, wantsPrevious) = state.withLock { ($0.last, $0.watches.countWithPrevious > 0) }
    guard last > 0 else { return }
    var (events, revision): ([EtcdEvent], Int64)
    do throws(WireReport) {
      (events, revision) = try await session.events(after: last)
      if wantsPrevious {
        state.withLock { state in events.link { state.latest[$0] } }
        try await session.addPrevious(to: &events)
      }
    } catch {
      guard error.sqlState == "72000" else { throw error }
      // Nobody listened for longer than is kept.
      let now = try await EtcdKeys(session).revision()
      let watches = state.withLock { state in
        defer { (state.last, state.watches, state.latest) = (now, EtcdWatchTable(), EtcdLatest()) }
        return state.watches.all
      }
      for watch in watches.values { watch.cancel(compacted: now) }
      return
    }
    let isTold = state.withLock { state in
      // Somebody has come meanwhile who wants more than was read.
      guard wantsPrevious || state.watches.countWithPrevious == 0 else { return false }
      // Also where nothing happened to keys: what is far back is forgotten one day, and would seem to be missed.
      tell(events, through: max(last, revision), &state)
      let now = LinuxClock().bootNanoseconds
      guard now &- state.lastRest >= Self.restNanoseconds else { return true }
      state.lastRest = now
      for watch in state.watches.all.values { watch.rest(at: state.last, now) }
      return true
    }
    if !isTold { try await handOn(session) }
  }

  private func tell(_ events: [EtcdEvent], through revision: Int64, _ state: inout State) {
    for news in EtcdNews.of(events, node) {
      for watcher in state.watches.take(news) {
        fallBehind(state.watches.removeAll(of: watcher), of: watcher, after: news.revisions.lowerBound - 1, &state)
      }
    }
    state.waiters.forEach(near: events[...]) { $0.bell.yield() }
    if state.watches.countWithPrevious > 0 { state.latest.note(events) } else { state.latest = EtcdLatest() }
    state.last = revision
  }

  // MARK: Falling behind

  /// Lets watches that were told everything up to `revision` go on at their client's pace, until they are where the others are.
  private func fallBehind(
    _ watches: [EtcdWatch], of watcher: EtcdWatcher, after revision: Int64, _ state: inout State
  ) {
    let id = watcher.id
    state.behind[id, default: 0] += 1
    Task(executorPreference: executor) {
      var place: Int64? = revision
      while let revision = place {
        await watcher.stream.ease()
        self.dropDenied(watches)
        do { place = try await self.catchUp(watches.filter { !$0.isOver }, after: revision) } catch {
          // No session is to be had now.
          try? await Task.sleep(for: .milliseconds(100))
        }
      }
      self.state.withLock { state in state.behind[id] = state.behind[id].flatMap { $0 > 1 ? $0 - 1 : nil } }
    }
  }

  /// Tells some of what has happened after `revision`. Returns from where to go on; nil: they are with the others again, or over.
  private func catchUp(
    _ watches: [EtcdWatch], after revision: Int64
  ) async throws(WireReport) -> Int64? {
    guard !watches.isEmpty, !state.withLock({ $0.isOver }) else { return nil }
    var table = EtcdWatchTable()
    for watch in watches { table.add(watch) }
    let piece: EtcdSession.Piece
    do throws(WireReport) {
      piece = try await makeSession {}.piece(after: revision, for: watches)
    } catch {
      guard error.sqlState == "72000" else { throw error }
      let now = try await EtcdKeys(try makeSession {}).revision()
      for watch in watches { watch.cancel(compacted: now) }
      return nil
    }
    // The rest is read again: the client may take its time.
    for news in EtcdNews.of(piece.events, node) where !table.take(news).isEmpty { return news.revisions.lowerBound - 1 }
    return piece.isLast && join(watches, at: piece.revision) ? nil : max(revision, piece.revision)
  }
}
