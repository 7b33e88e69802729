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
//
// `last` is the version up to which everything was handed on. It and the set of watches change under one lock, so that a watch
// that joins misses nothing and gets nothing twice.

/// A change of a key.
struct EtcdEvent: Sendable {
  var revision: Int64
  var key: [UInt8]
  var isDeletion: Bool
  var told: EtcdPrepared
  /// The same with the key's former state, where there was one and somebody wants it.
  var toldWithPrevious: EtcdPrepared?
}

/// What one commit did, with what all who hear of it are told alike.
struct EtcdCommit: Sendable {
  var revision: Int64
  /// In the order of its changes.
  var events: ArraySlice<EtcdEvent>
  /// The answer for who wants to hear all of it.
  var told: EtcdPrepared

  init(_ events: ArraySlice<EtcdEvent>, at revision: Int64, _ node: EtcdNode) {
    (self.revision, self.events) = (revision, events)
    let list = EtcdMessage.Value.list(events.map { .prepared($0.told) })
    told = EtcdPrepared(EtcdMessage(.watchResponse, [("header", node.header(revision)), ("events", list)]))
  }
}

/// Somebody who wants to hear of a range of keys.
final class EtcdWatch: Sendable {
  let id: Int64
  let range: EtcdRange
  /// `NOPUT`, `NODELETE`.
  let filters: Set<String>
  let wantsPrevious: Bool
  private let wantsProgress: Bool
  private let beginsNow: Bool
  private let position: Atomic<Int64>
  /// What its answers have beside what all are told.
  private let own: EtcdMessage
  /// When it was last told anything, if it `wantsProgress`.
  private let lastWord = Atomic(LinuxClock().bootNanoseconds)
  private let node: EtcdNode
  private let send: @Sendable (EtcdMessage) -> Void

  /// - Parameter request: a `watchCreation`.
  init(
    _ request: EtcdMessage, id: Int64, _ node: EtcdNode, send: @escaping @Sendable (EtcdMessage) -> Void
  ) throws(EtcdError) {
    self.id = id
    own = EtcdMessage(.watchResponse, [("watch_id", .integer(id))])
    self.node = node
    range = try EtcdRange(request)
    filters = request.choices("filters")
    wantsPrevious = request.bool("prev_kv")
    wantsProgress = request.bool("progress_notify")
    let start = request.integer("start_revision")
    beginsNow = start <= 0
    position = Atomic(beginsNow ? 0 : start - 1)
    self.send = send
  }

  var after: Int64 { position.load(ordering: .relaxed) }

  /// Says that it is there. Who named no revision hears what comes after this one.
  func begin(at revision: Int64) {
    if beginsNow { position.store(revision, ordering: .relaxed) }
    tell(revision, [("created", .bool(true))])
  }

  func tell(_ revision: Int64, _ fields: [(String, EtcdMessage.Value?)]) {
    tell(EtcdMessage(.watchResponse, [("header", node.header(revision)), ("watch_id", .integer(id))] + fields))
  }

  private func tell(_ message: EtcdMessage) {
    if wantsProgress { lastWord.store(LinuxClock().bootNanoseconds, ordering: .relaxed) }
    send(message)
  }

  /// After ten minutes of silence, says up to where there was nothing to tell, if that is wanted: one may go on from there.
  func rest(at revision: Int64, _ now: UInt64) {
    if wantsProgress, now &- lastWord.load(ordering: .relaxed) >= 600_000_000_000 { tell(revision, []) }
  }

  /// Tells of the events of one commit.
  ///
  /// - Parameter isInRange: all of them are known to be of its keys.
  func take(_ commit: EtcdCommit, isInRange: Bool = false) {
    guard commit.revision > after else { return }
    position.store(commit.revision, ordering: .relaxed)
    if !wantsPrevious, isInRange && filters.isEmpty || commit.events.allSatisfy(wants) {
      return tell(own.following(commit.told))
    }
    let told = commit.events.filter(wants)
    guard !told.isEmpty else { return }
    tell(
      commit.revision,
      [("events", .list(told.map { .prepared(wantsPrevious ? $0.toldWithPrevious ?? $0.told : $0.told) }))])
  }

  private func wants(_ event: EtcdEvent) -> Bool {
    range.contains(event.key) && (filters.isEmpty || !filters.contains(event.isDeletion ? "NODELETE" : "NOPUT"))
  }

  /// Tells that it is over, since what follows its place is gone.
  func cancel(compacted revision: Int64) {
    tell(
      revision,
      [
        ("canceled", .bool(true)), ("compact_revision", .integer(revision)),
        ("cancel_reason", .text(EtcdError.compacted.message)),
      ])
  }
}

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

  /// Tells of the events of one commit.
  func take(_ commit: EtcdCommit) {
    for watch in ofRanges.values { watch.take(commit) }
    // Of a key that was changed twice its watches hear once, with both.
    let keys = Set(commit.events.map(\.key))
    for key in keys { for watch in (ofKeys[key] ?? [:]).values { watch.take(commit, isInRange: keys.count == 1) } }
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

  /// Adds a watch that has been told everything up to a revision; false: the others are further, and it has to read more before.
  private func join(_ watch: EtcdWatch, at revision: Int64) -> Bool {
    state.withLock { state in
      guard !state.isOver, state.last <= revision else { return state.isOver }
      if state.last == 0 { state.last = revision }
      state.watches.add(watch)
      return true
    }
  }

  func remove(_ watch: EtcdWatch) { state.withLock { $0.watches.remove(watch) } }

  /// Brings a watch to where the others are, and lets it go on with them.
  ///
  /// - Parameter now: a revision that the leader has told.
  func begin(_ watch: EtcdWatch, _ session: EtcdSession, now: Int64) async throws(WireReport) {
    start()
    // Most have nothing to catch up with.
    if watch.after >= now, join(watch, at: now) { return }
    while true {
      let (events, revision) = try await Self.events(after: watch.after, session, withPrevious: watch.wantsPrevious)
      forEachCommit(events) { watch.take($0) }
      if join(watch, at: revision) { return }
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

  /// Calls `body` with a revision up to which all watches have heard everything, when it is at least `revision`.
  func settle(at revision: Int64, _ body: (Int64) -> Void) async {
    while !Task.isCancelled {
      let isSettled = state.withLock { state in
        let isSettled = state.last >= revision || state.watches.all.isEmpty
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
      if state.watches.all.isEmpty { state.last = 0 }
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
    state.withLock { state in
      forEachCommit(events) { state.watches.take($0) }
      // Also where nothing happened to keys: what is far back is forgotten one day, and would seem to be missed.
      state.last = max(last, revision)
      let now = LinuxClock().bootNanoseconds
      guard now &- state.lastRest >= Self.restNanoseconds else { return }
      state.lastRest = now
      for watch in state.watches.all.values { watch.rest(at: state.last, now) }
    }
  }

  private func forEachCommit(_ events: [EtcdEvent], _ body: (EtcdCommit) -> Void) {
    var rest = events[...]
    while let revision = rest.first?.revision {
      let own = rest.prefix { $0.revision == revision }
      body(EtcdCommit(own, at: revision, node))
      rest = rest.dropFirst(own.count)
    }
  }

  /// Everything that is kept of what happened after a revision, up to the one that is returned.
  private static func events(
    after revision: Int64, _ session: EtcdSession, withPrevious: Bool
  ) async throws(WireReport) -> (events: [EtcdEvent], revision: Int64) {
    let rows = try await session.run(
      """
      SELECT v, e.* FROM synod_snapshot_version() v LEFT JOIN (
        SELECT n.version AS revision, e.key, e.value, coalesce(e.created, n.version), e.version, e.lease, e.number
        FROM synod_notifications($1) n JOIN etcd.event e ON e.transaction = n.payload::bigint WHERE n.channel = 'etcd'
      ) e ON true ORDER BY e.revision, e.number
      """, [.integer(revision)])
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
