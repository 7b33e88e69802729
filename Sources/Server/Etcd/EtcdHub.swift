internal import Encoding
internal import Platform
internal import SQL
internal import Synchronization
internal import Wire

// Watches. The node's hub hears that something has happened (NOTIFY travels with the commit), reads what it was once, and hands it
// to all watches: ten thousand of them cost no more statements than one. It reads what this node has applied, so a change of leader
// does not interrupt it.
//
//   a watch begins ── from an earlier revision: reads what is kept, up to where the others are ──▶ is one of the others
//   its client is congested ── its watches leave the others, and read for themselves at its pace ──▶ the same
//
// `last` is the version up to which everything was handed on. It and the set of watches change under one lock, so that a watch
// that joins misses nothing and gets nothing twice.

/// Watches by what they watch: an event is shown to those of its key, and to those of ranges.
private struct EtcdWatchTable {
  private(set) var all: [ObjectIdentifier: EtcdWatch] = [:]
  private var ofRanges: [ObjectIdentifier: EtcdWatch] = [:]
  private var ofKeys: [[UInt8]: [ObjectIdentifier: EtcdWatch]] = [:]
  private(set) var countWithPrevious = 0

  mutating func add(_ watch: EtcdWatch) {
    let id = ObjectIdentifier(watch)
    guard all.updateValue(watch, forKey: id) == nil else { return }
    if watch.wantsPrevious { countWithPrevious += 1 }
    if let key = watch.range.onlyKey { ofKeys[key, default: [:]][id] = watch } else { ofRanges[id] = watch }
  }

  mutating func remove(_ watch: EtcdWatch) {
    let id = ObjectIdentifier(watch)
    guard all.removeValue(forKey: id) != nil else { return }
    if watch.wantsPrevious { countWithPrevious -= 1 }
    guard let key = watch.range.onlyKey else { return ofRanges[id] = nil }
    ofKeys[key]?[id] = nil
    if ofKeys[key]?.isEmpty == true { ofKeys[key] = nil }
  }

  mutating func removeAll(of watcher: any EtcdWatcher) -> [EtcdWatch] {
    let watches = all.values.filter { $0.watcher === watcher }
    for watch in watches { remove(watch) }
    return watches
  }

  /// Tells of the events of one commit, and returns those who are congested by it.
  func take(_ commit: EtcdCommit) -> [any EtcdWatcher] {
    var congested: [ObjectIdentifier: any EtcdWatcher] = [:]
    func tell(_ watch: EtcdWatch, isInRange: Bool) {
      watch.take(commit, isInRange: isInRange)
      if watch.watcher.isCongested { congested[ObjectIdentifier(watch.watcher)] = watch.watcher }
    }
    for watch in ofRanges.values { tell(watch, isInRange: false) }
    // Of a key that was changed twice its watches hear once, with both.
    let keys = Set(commit.events.map(\.key))
    for key in keys { for watch in (ofKeys[key] ?? [:]).values { tell(watch, isInRange: keys.count == 1) } }
    return Array(congested.values)
  }
}

/// Hands on what happens.
final class EtcdHub: Sendable {
  private struct State {
    /// 0 until the first look.
    var last: Int64 = 0
    var watches = EtcdWatchTable()
    /// When watches were asked whether they want to hear that nothing happens.
    var lastRest: UInt64 = 0
    /// For each watcher, how many groups of its watches read for themselves.
    var behind: [ObjectIdentifier: Int] = [:]
    var waiters: [CheckedContinuation<Void, Never>] = []
    var task: Task<Void, Never>?
    var isOver = false
  }
  private static let restNanoseconds: UInt64 = 1_000_000_000
  private let state = Mutex(State())
  private let node: EtcdNode
  /// What is said in this node's own state; nil: it has none, and a session hears it elsewhere.
  private let notifications: NotificationHub?
  private let executor: any TaskExecutor
  private let makeSession: @Sendable (_ heard: @escaping @Sendable () -> Void) throws(WireReport) -> EtcdSession

  init(
    _ node: EtcdNode, _ notifications: NotificationHub?, on executor: any TaskExecutor,
    _ makeSession: @escaping @Sendable (_ heard: @escaping @Sendable () -> Void) throws(WireReport) -> EtcdSession
  ) {
    self.node = node
    self.notifications = notifications
    self.executor = executor
    self.makeSession = makeSession
  }

  /// Adds watches that were told everything up to a revision; false: the others are further, and they have to read more before.
  private func join(_ watches: [EtcdWatch], at revision: Int64) -> Bool {
    state.withLock { state in
      guard !state.isOver, state.last <= revision else { return state.isOver }
      if state.last == 0 { state.last = revision }
      for watch in watches where !watch.isOver { state.watches.add(watch) }
      return true
    }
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
      let piece = try await Self.piece(after: place, session, withPrevious: watch.wantsPrevious)
      for commit in commits(piece.events) {
        watch.take(commit)
        guard watch.watcher.isCongested else { continue }
        return state.withLock { fallBehind([watch], of: watch.watcher, after: commit.revision, &$0) }
      }
      if piece.isLast, join([watch], at: piece.revision) { return }
      place = max(place, piece.revision)
    }
  }

  /// Returns when something has happened after a revision, or after a second.
  func wait(after revision: Int64 = .max) async {
    start()
    await withCheckedContinuation { continuation in
      let isDue = state.withLock { state in
        let isDue = state.isOver || state.last > revision
        if !isDue { state.waiters.append(continuation) }
        return isDue
      }
      if isDue { continuation.resume() }
    }
  }

  /// Calls `body` with a revision up to which all watches of `watcher` have heard everything, when it is at least `revision`.
  func settle(_ watcher: any EtcdWatcher, at revision: Int64, _ body: (Int64) -> Void) async {
    while !Task.isCancelled {
      let isSettled = state.withLock { state in
        let isSettled =
          state.behind[ObjectIdentifier(watcher)] == nil && (state.last >= revision || state.watches.all.isEmpty)
        if isSettled { body(max(state.last, revision)) }
        return isSettled || state.isOver
      }
      if isSettled { return }
      await wait()
    }
  }

  private func start() {
    state.withLock { state in
      guard state.task == nil, !state.isOver else { return }
      state.task = Task(executorPreference: executor) { await self.run() }
    }
  }

  func stop() {
    let waiters = state.withLock { state in
      state.isOver = true
      state.task?.cancel()
      defer { (state.waiters, state.watches) = ([], EtcdWatchTable()) }
      return state.waiters
    }
    for waiter in waiters { waiter.resume() }
  }

  // MARK: Listening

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
    defer { notifications?.ignore(listener) }
    if let notifications {
      notifications.listen(listener, ["etcd"], after: Version(UInt64(try await EtcdKeys(session).revision())))
    } else {
      try await session.run("LISTEN etcd")
    }
    let clock = Task(executorPreference: executor) {
      while !Task.isCancelled {
        teller.yield()
        try await Task.sleep(for: .seconds(1))
      }
    }
    defer { clock.cancel() }
    for await _ in news {
      // It says only that there is something; nil: so much waited that it says no more.
      guard listener.take() != nil else { return }
      try await handOn(session)
      wakeWaiters()
    }
  }

  private func wakeWaiters() {
    let waiters = state.withLock { state in
      defer { state.waiters = [] }
      return state.waiters
    }
    for waiter in waiters { waiter.resume() }
  }

  private func handOn(_ session: EtcdSession) async throws(WireReport) {
    let (last, wantsPrevious) = state.withLock { state in
      // Nobody wants to hear what happens: the next watch says from where on.
      if state.watches.all.isEmpty, state.behind.isEmpty { state.last = 0 }
      return (state.last, state.watches.countWithPrevious > 0)
    }
    guard last > 0 else { return }
    node.refresh()
    let (events, revision): ([EtcdEvent], Int64)
    do throws(WireReport) {
      (events, revision) = try await Self.events(after: last, session, withPrevious: wantsPrevious)
    } catch {
      guard error.sqlState == "72000" else { throw error }
      // Nobody listened for longer than is kept.
      let now = try await EtcdKeys(session).revision()
      let watches = state.withLock { state in
        defer { (state.last, state.watches) = (now, EtcdWatchTable()) }
        return state.watches.all
      }
      for watch in watches.values { watch.cancel(compacted: now) }
      return
    }
    let isTold = state.withLock { state in
      // Somebody has come meanwhile who wants more than was read.
      guard wantsPrevious || state.watches.countWithPrevious == 0 else { return false }
      for commit in commits(events) {
        for watcher in state.watches.take(commit) {
          fallBehind(state.watches.removeAll(of: watcher), of: watcher, after: commit.revision, &state)
        }
      }
      // Also where nothing happened to keys: what is far back is forgotten one day, and would seem to be missed.
      state.last = max(last, revision)
      let now = LinuxClock().bootNanoseconds
      guard now &- state.lastRest >= Self.restNanoseconds else { return true }
      state.lastRest = now
      for watch in state.watches.all.values { watch.rest(at: state.last, now) }
      return true
    }
    if !isTold { try await handOn(session) }
  }

  // MARK: Falling behind

  /// Lets watches that were told everything up to `revision` go on at their client's pace, until they are where the others are.
  private func fallBehind(
    _ watches: [EtcdWatch], of watcher: any EtcdWatcher, after revision: Int64, _ state: inout State
  ) {
    let id = ObjectIdentifier(watcher)
    state.behind[id, default: 0] += 1
    Task(executorPreference: executor) {
      var place: Int64? = revision
      while let revision = place {
        await watcher.ease()
        do { place = try await self.catchUp(watches.filter { !$0.isOver }, watcher, after: revision) } catch {
          // No session is to be had now.
          try? await Task.sleep(for: .milliseconds(100))
        }
      }
      self.state.withLock { state in state.behind[id] = state.behind[id].flatMap { $0 > 1 ? $0 - 1 : nil } }
      self.wakeWaiters()
    }
  }

  /// Tells some of what has happened after `revision`. Returns from where to go on; nil: they are with the others again, or over.
  private func catchUp(
    _ watches: [EtcdWatch], _ watcher: any EtcdWatcher, after revision: Int64
  ) async throws(WireReport) -> Int64? {
    guard !watches.isEmpty, !state.withLock({ $0.isOver }) else { return nil }
    var table = EtcdWatchTable()
    for watch in watches { table.add(watch) }
    let piece: Piece
    do throws(WireReport) {
      piece = try await Self.piece(after: revision, try makeSession {}, withPrevious: table.countWithPrevious > 0)
    } catch {
      guard error.sqlState == "72000" else { throw error }
      let now = try await EtcdKeys(try makeSession {}).revision()
      for watch in watches { watch.cancel(compacted: now) }
      return nil
    }
    for commit in commits(piece.events) where !table.take(commit).isEmpty { await watcher.ease() }
    return piece.isLast && join(watches, at: piece.revision) ? nil : max(revision, piece.revision)
  }

  // MARK: Reading

  private func commits(_ events: [EtcdEvent]) -> [EtcdCommit] {
    var commits: [EtcdCommit] = []
    var rest = events[...]
    while let revision = rest.first?.revision {
      let own = rest.prefix { $0.revision == revision }
      commits.append(EtcdCommit(own, at: revision, node))
      rest = rest.dropFirst(own.count)
    }
    return commits
  }

  private typealias Piece = (events: [EtcdEvent], revision: Int64, isLast: Bool)

  /// The events of the next 256 commits: who is minutes behind does not have them all in memory.
  private static func piece(
    after revision: Int64, _ session: EtcdSession, withPrevious: Bool
  ) async throws(WireReport) -> Piece {
    let rows = try await session.run(
      "SELECT version FROM synod_notifications($1) WHERE channel = 'etcd' OFFSET 255 LIMIT 1", [.integer(revision)])
    let end = rows.rows.isEmpty ? nil : rows.integer(0, 0)
    let (events, now) = try await events(after: revision, through: end ?? .max, session, withPrevious: withPrevious)
    return (events, end ?? now, end == nil)
  }

  /// Everything that is kept of what happened after a revision, and the version at which it was read.
  private static func events(
    after revision: Int64, through end: Int64 = .max, _ session: EtcdSession, withPrevious: Bool
  ) async throws(WireReport) -> (events: [EtcdEvent], revision: Int64) {
    let rows = try await session.run(
      """
      SELECT v, e.* FROM synod_snapshot_version() v LEFT JOIN (
        SELECT n.version AS revision, e.key, e.value, coalesce(e.created, n.version), e.version, e.lease, e.number
        FROM synod_notifications($1) n JOIN etcd.event e ON e.transaction = n.payload::bigint
        WHERE n.channel = 'etcd' AND n.version <= $2
      ) e ON true ORDER BY e.revision, e.number
      """, [.integer(revision), .integer(end)])
    var events: [EtcdEvent] = []
    for row in rows.rows.indices {
      guard let revision = rows.integer(row, 1), let key = rows.bytes(row, 2) else { continue }
      let pair = EtcdPair(
        key: key, value: rows.bytes(row, 3) ?? [], created: rows.integer(row, 4) ?? 0, modified: revision,
        version: rows.integer(row, 5) ?? 0, lease: rows.integer(row, 6) ?? 0)
      let isDeletion = rows.bytes(row, 3) == nil
      let change: [(String, EtcdMessage.Value?)] =
        isDeletion
        ? [
          ("type", .choice(1)),
          ("kv", .message(EtcdMessage(.pair, [("key", .bytes(key)), ("mod_revision", .integer(revision))]))),
        ] : [("kv", pair.told(at: revision))]
      var event = EtcdEvent(
        revision: revision, key: key, isDeletion: isDeletion, told: EtcdPrepared(EtcdMessage(.event, change)))
      // It may be gone already: then it is left out, as etcd does after a compaction.
      if withPrevious, let before = try? await EtcdKeys(session).read(EtcdRange(key: key), at: revision - 1).pairs.first
      {
        event.toldWithPrevious = EtcdPrepared(
          EtcdMessage(.event, change + [("prev_kv", before.told(at: revision))]))
      }
      events.append(event)
    }
    return (events, rows.integer(0, 0) ?? revision)
  }
}
