internal import Logging
package import Platform
internal import SQL
internal import Synchronization
internal import Synod
internal import Wire

// etcd's API, version 3, by gRPC (EtcdGateway+Calls.swift) and as its JSON gateway speaks it: POST /v3/SERVICE/METHOD with proto3's
// JSON. What clients keep are rows: EtcdKeys.swift tells of which tables.
//
//   call, request ─▶ EtcdMethod: its messages ─▶ EtcdMessage ─▶ answer ─▶ EtcdMessage ─▶ protobuf, JSON
//
//   kv        range, put, deleterange, txn                    EtcdOperations.swift
//   watch     one answer after the other                      EtcdHub.swift
//   lease     grant, revoke, keepalive, timetolive, leases    EtcdLeases.swift
//   lock      lock, unlock        election  campaign, proclaim, leader, observe, resign        EtcdLocks.swift
//   members, status                                           EtcdNode.swift
//   the rest                                                  EtcdGateway+Answers.swift
//
// Any node may be asked: what reads and writes runs at the leader, over a relay (Cluster/Relay.swift). What this node has applied
// is enough for ranges that are `serializable`, for watches, and for what a node says of itself.
//
// Who asks is the role whose token the field Authorization has (auth/authenticate gives it for a password), or `synod` where the
// server trusts whoever reaches it. Requests of browsers are refused: another site's page could send them.

/// Serves etcd's API on the HTTP port.
package final class EtcdGateway: HTTPService {
  final class Parts: Sendable {
    let server: Server
    let node: EtcdNode
    let hub: EtcdHub
    let sweeper: Task<Void, Never>

    init(server: Server, node: EtcdNode, hub: EtcdHub, sweeper: Task<Void, Never>) {
      (self.server, self.node, self.hub, self.sweeper) = (server, node, hub, sweeper)
    }
  }
  private let parts = Mutex<Parts?>(nil)
  private let sessions = EtcdSessions()
  /// Of transactions that lock the same range: each that waited in the database would take a session and a thread.
  let turns = EtcdTurns()
  let races = EtcdRaces()
  let grants = EtcdBatches<EtcdLeaseWish, Int64?>()
  let renewals = EtcdBatches<Int64, (left: Int64, revision: Int64)>()
  let hasSchema = Atomic(false)
  /// Makes the tables, for all who wait for them.
  private let schema = Mutex<Task<Void, any Error>?>(nil)
  /// The role whose sessions see to watches and leases.
  private static let local = ConsoleLogins.Login(user: "synod", guest: PeerAddress(host: "127.0.0.1", port: 0))
  private let version: String
  /// What clients decide by. From this one on Kubernetes trusts the progress of watches, and answers lists from its cache.
  static let apiVersion = "3.5.13"
  private let hasStarted = Atomic(false)
  /// Where the gateway's tasks run: with the sessions that they wait for, and never on Swift's own threads, which a program that
  /// embeds the server may keep busy.
  var executor: any TaskExecutor { parts.withLock { $0?.server }?.nearLoop ?? Workers.shared }
  package var loops: EventLoopGroup? { parts.withLock { $0?.server.group } }

  package init(version: String) { self.version = version }

  /// From now on there is a database to ask.
  ///
  /// - Parameter url: where other machines reach this gateway, for the list of members.
  package func start(_ server: Server, url: String = "") {
    let (node, executor) = (EtcdNode(server, url: url), server.nearLoop)
    // What happens is heard on every node, whoever leads.
    let hub = EtcdHub(node, server, on: executor) { (heard) throws(WireReport) in
      try EtcdSession(
        server, role: Self.local.user, guest: Guest(address: Self.local.guest, provenRole: Self.local.user),
        reads: .thisNode, heard: heard)
    }
    let sweeper = Task(executorPreference: executor) { await self.sweep(server, node) }
    parts.withLock { $0 = Parts(server: server, node: node, hub: hub, sweeper: sweeper) }
    hasStarted.store(true, ordering: .releasing)
  }

  package func stop() {
    let parts = parts.withLock { parts in
      defer { parts = nil }
      return parts
    }
    parts?.sweeper.cancel()
    parts?.hub.stop()
    sessions.removeAll()
  }

  /// Ends what is over. Every node with a gateway does, since the one that leads may have none; but that one comes first.
  private func sweep(_ server: Server, _ node: EtcdNode) async {
    let clock = LinuxClock()
    var round = 0
    var isRegistered = false
    var took: UInt64 = 0
    while !Task.isCancelled {
      // Searching many leases is worth a twentieth of a processor; but the search may have waited for a leader.
      try? await Task.sleep(for: .nanoseconds(max(500_000_000, min(20 * took, 5_000_000_000))))
      round += 1
      guard !isRegistered || round % 10 == 0 || node.leads else { continue }
      // Whatever fails now is seen to in half a second.
      if !hasSchema.load(ordering: .relaxed) {
        // A node alone needs none before somebody asks; an earlier life of it may have made one.
        let isThere = try? await sessions.with(Self.local, server) { (session) throws(WireReport) in
          try await session.run("SELECT to_regclass('etcd.lease')").bytes(0, 0) != nil
        }
        guard isThere == true || !node.isAlone else { continue }
        do { try await awaitSchema(server) } catch {
          if round % 120 == 10 {
            server.services.logger.warning(
              "etcd's leases do not end", metadata: ["reason": "\(EtcdError(error).message)"])
          }
          continue
        }
      }
      try? await sessions.with(Self.local, server) { [round] (session) throws(WireReport) in
        if !isRegistered { try await node.register(session) }
        isRegistered = true
        let start = clock.bootNanoseconds
        let expired = try await session.expiredLeases()
        took = clock.bootNanoseconds &- start
        do { try await session.end(leases: expired) } catch { throw error as? WireReport ?? Self.unexpected(error) }
        if round % 120 == 0 { try await session.forgetEvents() }
      }
    }
  }

  private static func unexpected(_ error: any Error) -> WireReport {
    WireReport(severity: .error, sqlState: "XX000", message: "\(error)")
  }

  /// Returns when the tables are there.
  private func awaitSchema(_ server: Server) async throws {
    let task = schema.withLock { task in
      let running = task ?? Task(executorPreference: executor) { try await self.makeSchema(server) }
      task = running
      return running
    }
    do { try await task.value } catch {
      // Whoever comes next tries again.
      schema.withLock { $0 = nil }
      throw error
    }
  }

  /// By the gateway's own role: others need not be allowed to.
  private func makeSchema(_ server: Server) async throws {
    for attempt in 1... {
      do throws(WireReport) {
        try await sessions.with(Self.local, server) { (session) throws(WireReport) in
          try await session.run("CREATE SCHEMA IF NOT EXISTS etcd")
          try await Self.requireOwnSchema(session)
          for statement in EtcdKeys.schema.split(separator: ";\n") { try await session.run(String(statement)) }
        }
        return hasSchema.store(true, ordering: .releasing)
      } catch {
        // Other nodes make them at the same time.
        let isPassing = Self.undone.contains(error.sqlState) || error.sqlState.hasPrefix("08")
        guard isPassing, attempt < 100 else { throw error }
        try await Task.sleep(for: .milliseconds(20 * min(attempt, 10)))
      }
    }
  }

  /// Whoever has made it first could have triggers there, which would run as the gateway's role.
  static func requireOwnSchema(_ session: EtcdSession) async throws(WireReport) {
    let others = try await session.run(
      """
      SELECT rolname FROM pg_namespace n, pg_roles r WHERE nspname = 'etcd' AND NOT rolsuper
        AND (r.oid = nspowner OR r.oid IN (SELECT relowner FROM pg_class WHERE relnamespace = n.oid AND relkind IN ('r', 'p', 'v')))
      """)
    guard !others.rows.isEmpty, let name = others.bytes(0, 0) else { return }
    throw WireReport(
      severity: .error, sqlState: "42501",
      message:
        "schema etcd and its tables must be a superuser's, not those of \"\(String(decoding: name, as: UTF8.self))\": "
        + "look for triggers and defaults there, then ALTER … OWNER TO synod")
  }

  // MARK: Asking the database

  /// How long a request goes on where leadership moves under it: as long as clients wait for an answer.
  private static let patienceNanoseconds: UInt64 = 7_000_000_000
  /// Nothing was done: others came between, or the leadership or the session ended before.
  private static let undone: Set<String> = ["23505", "25P03", "40001", "40P01", "42P06", "42P07", "57P01"]

  /// Runs `body` in a session that reads and writes at the leader; again where it was cut off by a change of leader, and that is
  /// known to have undone it. Errors of etcd's leave the session as it was.
  ///
  /// - Parameter isRepeatable: it may be done twice, so it is run again also where nobody knows whether it was done.
  func ask<R: Sendable>(
    _ login: ConsoleLogins.Login, _ parts: Parts, isRepeatable: Bool, _ body: (EtcdSession) async throws -> R
  ) async throws -> R {
    // A stream has shown its token long ago.
    guard parts.server.stillShows(etcdTables: [], to: login) else { throw EtcdError.invalidToken }
    if !hasSchema.load(ordering: .acquiring) { try await awaitSchema(parts.server) }
    let clock = LinuxClock()
    let end = clock.bootNanoseconds &+ Self.patienceNanoseconds
    while true {
      do {
        return try await sessions.with(login, parts.server) { (session) throws(WireReport) in
          do {
            return Result<R, any Error>.success(try await body(session))
          } catch {
            if let report = error as? WireReport { throw report }
            return .failure(error)
          }
        }.get()
      } catch let report as WireReport {
        let isUndone = Self.undone.contains(report.sqlState) || isRepeatable && report.sqlState.hasPrefix("08")
        guard isUndone, clock.bootNanoseconds < end, !Task.isCancelled else { throw report }
        if report.sqlState != "40P01" { try await Task.sleep(for: .milliseconds(20)) }
      }
    }
  }

  /// Runs `body`, which reads, in a session of what this node has applied.
  func askThisNode<R: Sendable>(
    _ login: ConsoleLogins.Login?, _ parts: Parts, _ body: (EtcdSession) async throws(WireReport) -> R
  ) async throws(WireReport) -> R {
    try await sessions.with(login ?? Self.local, parts.server, reads: .thisNode, body)
  }

  /// Whether there is a database.
  var isReady: Bool { parts.withLock { $0 != nil } }

  /// The port is open a moment before the database, and etcd's clients do not try a write again.
  func awaitStart() async {
    for _ in 0..<200 {
      if hasStarted.load(ordering: .acquiring) { return }
      try? await Task.sleep(for: .milliseconds(10))
    }
  }

  // MARK: Who asks

  /// Lets a request in, or a call with the fields of one.
  func admit(_ request: HTTPRequest, to method: EtcdMethod) throws(EtcdError) -> (
    login: ConsoleLogins.Login, parts: Parts
  ) {
    guard request.fields["origin"] == nil else {
      throw EtcdError(code: 7, message: "etcdserver: browsers are not served here")
    }
    guard let parts = parts.withLock({ $0 }) else {
      throw EtcdError(code: 14, message: "etcdserver: the node starts")
    }
    let (services, client) = (parts.server.services, ConsoleAccess.client(of: request))
    guard request.peer.isLocal || request.isSecure || services.options.isInsecure else {
      throw EtcdError(code: 7, message: "etcdserver: beyond loopback this takes https")
    }
    if let token = request.fields["authorization"] {
      guard let login = parts.node.tokens.login(of: token, from: client), parts.server.stillAdmits(login) else {
        throw .invalidToken
      }
      return (login, parts)
    }
    guard services.options.authentication(for: client) == .trust || method.path == "auth/authenticate" else {
      throw EtcdError(
        code: 16, message: "etcdserver: user name is empty: ask /v3/auth/authenticate for a token (etcdctl: --user)")
    }
    return (ConsoleLogins.Login(user: Self.local.user, guest: client), parts)
  }

  /// Gives a token for a password.
  func authenticate(
    _ asked: EtcdMessage, _ request: HTTPRequest, _ server: Server, _ node: EtcdNode
  ) async throws -> EtcdMessage {
    let (client, user) = (ConsoleAccess.client(of: request), asked.text("name"))
    let question = ConsoleQuestion(
      user: user, password: asked.text("password"), statements: ConsoleQuestion.statements(EtcdKeys.snapshot.text),
      rowLimit: 1, isOfSystem: true)
    let end = LinuxClock().bootNanoseconds &+ Self.patienceNanoseconds
    // The leader judges the password. This node's proof is of that one if it is the same before and after.
    repeat {
      let proof = server.proof(of: user)
      let result = await withCheckedContinuation { continuation in
        _ = server.ask(question, as: Guest(address: client, provenRole: nil)) { continuation.resume(returning: $0) }
      }
      if let failure = result.failure { throw failure }
      guard case .array(let row)? = result.statements.first?.rows.first, case .text(let text)? = row.first,
        let version = UInt64(text)
      else { break }
      while server.appliedVersion ?? .max < version, LinuxClock().bootNanoseconds < end {
        try await Task.sleep(for: .milliseconds(2))
      }
      if server.appliedVersion.map({ $0 >= version && proof?.isSame(as: server.proof(of: user)) == true }) ?? true {
        return EtcdMessage(.token, [("header", node.header(0)), ("token", .text(node.tokens.token(for: user, proof)))])
      }
    } while LinuxClock().bootNanoseconds < end
    throw EtcdError(code: 14, message: "etcdserver: this node is behind its leader")
  }

  // MARK: Requests in JSON

  package func serves(_ path: String) -> Bool { path.hasPrefix("/v3/") || path == "/version" || path == "/health" }

  package func answer(
    _ request: HTTPRequest, _ done: @escaping @Sendable (HTTPAnswer) -> Void
  ) -> (@Sendable () -> Void)? {
    switch request.path {
    case "/version":
      done(
        HTTPAnswer(
          json: .object([
            ("etcdserver", .text(Self.apiVersion)), ("etcdcluster", .text("3.5.0")), ("synod", .text(version)),
          ])))
      return nil
    case "/health":
      done(HTTPAnswer(json: .object([("health", .text(isReady ? "true" : "false"))])))
      return nil
    default:
      let task = Task(executorPreference: executor) { done(await self.answer(request)) }
      return { task.cancel() }
    }
  }

  private func answer(_ request: HTTPRequest) async -> HTTPAnswer {
    do {
      guard request.method == "POST" else { throw EtcdError.unimplemented("this takes a POST") }
      let method = try EtcdMethod.at(request.path.dropFirst("/v3/".count))
      await awaitStart()
      let (login, parts) = try admit(request, to: method)
      if ["watch", "election/observe"].contains(method.path) { return try await stream(method, request, login, parts) }
      let asked = try EtcdMessage(method.request, json: request.body)
      let answer = try await answer(method, asked, login, parts, request)
      // A stream in gRPC, of which this is the first answer.
      let isStream = method.path == "lease/keepalive"
      return HTTPAnswer(json: isStream ? .object([("result", answer.json)]) : answer.json)
    } catch {
      let error = EtcdError(error)
      return HTTPAnswer(json: error.json, status: error.status)
    }
  }

  /// Answers that come for as long as the client stays, a line each.
  private func stream(
    _ method: EtcdMethod, _ request: HTTPRequest, _ login: ConsoleLogins.Login, _ parts: Parts
  ) async throws(EtcdError) -> HTTPAnswer {
    let stream = HTTPStream()
    let watcher = EtcdWatcher(stream, .json)
    let work: @Sendable () async throws -> Void
    if method.path == "watch" {
      var asked = try EtcdMessage(.watchCreation, json: request.body)
      if let wish = try EtcdMessage(method.request, json: request.body).message("create_request") { asked = wish }
      let watch = try EtcdWatch(asked, id: asked.integer("watch_id"), parts.node, for: watcher, as: login)
      do {
        // Before the answer's head leaves: a client that has the head may write, and counts on hearing of that.
        let now = try await create(watch, login, parts)
        work = {
          guard let now, try await self.follow(watch, createdAt: now, login, parts) else { return stream.end() }
          stream.whenGone { parts.hub.remove(watch) }
        }
      } catch { work = { throw error } }
    } else {
      let asked = try EtcdMessage(method.request, json: request.body)
      work = { try await self.observe(asked, login, parts, for: watcher) }
    }
    let task = Task(executorPreference: executor) {
      do { try await work() } catch {
        stream.send(JSONValue.object([("error", EtcdError(error).json)]).json + "\n")
        stream.end()
      }
    }
    stream.whenGone { task.cancel() }
    var answer = HTTPAnswer(200, "", contentType: "application/json")
    answer.stream = stream
    return answer
  }
}
