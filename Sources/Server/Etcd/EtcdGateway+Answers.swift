internal import Synchronization
internal import Wire

// What methods answer, however they were asked.

extension EtcdGateway {
  typealias Fields = [(String, EtcdMessage.Value?)]
  typealias Told = (fields: Fields, revision: Int64)

  func answer(
    _ method: EtcdMethod, _ asked: EtcdMessage, _ login: ConsoleLogins.Login, _ parts: Parts, _ request: HTTPRequest
  ) async throws -> EtcdMessage {
    parts.node.refresh()
    let told: Told
    switch method.path {
    case "kv/put", "kv/txn", "kv/deleterange": told = try await write(asked, login, parts)
    case "auth/authenticate": return try await authenticate(asked, request, parts.server, parts.node)
    case "cluster/member/list": told = (try await members(parts, request), 0)
    case "maintenance/status": told = try await status(parts)
    case "maintenance/alarm":
      guard asked.choice("action") != "ACTIVATE" else { throw EtcdError.unimplemented("there are no alarms to raise") }
      told = ([], 0)
    case "lock/lock", "election/campaign": told = try await queue(method.path, asked, login, parts)
    case "lease/grant": told = try await grant(asked.integer("ID"), seconds: asked.integer("TTL"), login, parts)
    case "lease/keepalive":
      let id = asked.integer("ID")
      let (left, revision) = try await keepAlive(id, login, parts)
      told = ([("ID", .integer(id)), ("TTL", .integer(left))], revision)
    case "kv/range" where asked.bool("serializable") && asked.integer("revision") == 0 && !parts.node.isAlone:
      told = try await rangeHere(asked, login, parts)
    case "cluster/member/remove":
      let done = try await ask(login, parts, isRepeatable: false) { session in
        try await self.run(method, asked, session)
      }
      told = (try await members(parts, request), done.revision)
    default:
      told = try await ask(login, parts, isRepeatable: method.isRepeatable) { session in
        try await self.run(method, asked, session)
      }
    }
    return EtcdMessage(method.response, [("header", parts.node.header(told.revision))] + told.fields)
  }

  /// A Put, a DeleteRange or a Txn.
  private func write(_ asked: EtcdMessage, _ login: ConsoleLogins.Login, _ parts: Parts) async throws -> Told {
    guard let key = asked.racedKey else { return try await attempt(asked, login, parts) }
    let isFirst = await races.enter(key)
    defer { if isFirst { races.end(key) } }
    if !isFirst {
      try Task.checkCancellation()
      if let told = try await glance(asked, login, parts) { return told }
    }
    return try await attempt(asked, login, parts)
  }

  private func glance(_ asked: EtcdMessage, _ login: ConsoleLogins.Login, _ parts: Parts) async throws -> Told? {
    guard let subject = EtcdGlance.subject(of: asked) else { return nil }
    return try await ask(login, parts, isRepeatable: true) { try await EtcdGlance(at: subject, $0).answer(to: asked) }
  }

  private func attempt(_ asked: EtcdMessage, _ login: ConsoleLogins.Login, _ parts: Parts) async throws -> Told {
    if let shortcut = EtcdShortcut.of(asked) {
      let revision = try await ask(login, parts, isRepeatable: false) { session in
        var keys = EtcdKeys(session)
        return try await parts.hub.echo(keys.transaction) { try await keys.take(shortcut) }
      }
      if let revision { return (shortcut.answer(to: asked, at: revision), revision) }
      if let told = try await glance(asked, login, parts) { return told }
    }
    let footprint = EtcdFootprint(asked)
    if !footprint.writes, let told = try await glance(asked, login, parts) { return told }
    let subject = footprint.writes ? footprint.firstRange : nil
    if let subject { await turns.begin(subject, places: 2) }
    defer { if let subject { turns.end(subject) } }
    if subject != nil { try Task.checkCancellation() }
    return try await ask(login, parts, isRepeatable: !footprint.writes) { session in
      let past = try await EtcdPast(footprint.pastRanges, session)
      let done = try await session.transaction(footprint) { keys in
        keys.past = past
        if asked.type === EtcdMessageType.transactionRequest { return try await keys.transact(asked) }
        return try await keys.operate(asked.type === EtcdMessageType.putRequest ? "put" : "delete", asked)
      }
      return (done.answer(done.revision), done.revision)
    }
  }

  /// A range of what this node has applied; where there is none, or the question is bad, the leader answers.
  private func rangeHere(_ asked: EtcdMessage, _ login: ConsoleLogins.Login, _ parts: Parts) async throws -> Told {
    let here = try? await askThisNode(login, parts) { (session) throws(WireReport) in
      if !hasSchema.load(ordering: .acquiring) { try await Self.requireOwnSchema(session) }
      do { return try await Self.range(asked, session) } catch {
        throw error as? WireReport ?? WireReport(severity: .error, sqlState: "22023", message: "\(error)")
      }
    }
    if let here { return here }
    return try await ask(login, parts, isRepeatable: true) { session in try await Self.range(asked, session) }
  }

  private static func range(_ asked: EtcdMessage, _ session: EtcdSession) async throws -> Told {
    let (answer, revision, _) = try await EtcdKeys(session).range(asked)
    return (answer(revision), revision)
  }

  private func run(_ method: EtcdMethod, _ asked: EtcdMessage, _ session: EtcdSession) async throws -> Told {
    switch method.path {
    case "kv/range": return try await Self.range(asked, session)
    case "kv/compaction": return ([], try await EtcdKeys(session).compact(asked.integer("revision")))
    case "lease/revoke":
      let done = try await session.transaction { keys in
        let fields = try await keys.lease("revoke", asked)
        return { _ in fields }
      }
      return ([], done.revision)
    case "lease/timetolive", "lease/leases":
      var keys = EtcdKeys(session)
      let fields = try await keys.lease(String(method.path.dropFirst("lease/".count)), asked)
      return (fields, try await keys.revision())
    case "lock/unlock", "election/proclaim", "election/leader", "election/resign":
      return try await coordinate(method.path, asked, session)
    case "cluster/member/remove": try await session.run("SELECT synod_remove_node($1)", [.integer(asked.integer("ID"))])
    case "maintenance/transfer-leadership":
      try await session.run("SELECT synod_transfer_leadership($1)", [.integer(asked.integer("targetID"))])
    // Free space is collected by the database itself.
    case "maintenance/defragment": break
    default: preconditionFailure("\(method.path) is answered elsewhere")
    }
    return ([], try await EtcdKeys(session).revision())
  }

  // MARK: What a node knows by itself

  /// Also where nobody leads: who looks for another node asks for the list then.
  private func members(_ parts: Parts, _ request: HTTPRequest) async throws -> Fields {
    var urls: [Int64: String] = [:]
    if !parts.node.isAlone, parts.node.keepsState {
      let rows = try? await askThisNode(nil, parts) { (session) throws(WireReport) in
        try await Self.requireOwnSchema(session)
        return try await session.run("SELECT node, url FROM etcd.member")
      }
      // Without the table, or the state in which it is, there are at least the names.
      for row in rows?.rows ?? 0..<0 {
        guard let node = rows?.integer(row, 0), let url = rows?.bytes(row, 1) else { continue }
        urls[node] = String(decoding: url, as: UTF8.self)
      }
    }
    let asked = (request.isSecure ? "https://" : "http://") + (request.fields["host"] ?? "127.0.0.1")
    return [("members", .list(parts.node.members(urls, asked: asked)))]
  }

  private func status(_ parts: Parts) async throws -> Told {
    guard parts.node.keepsState else { return (parts.node.status(sizeBytes: 0, revision: 0), 0) }
    let (size, revision) = try await askThisNode(nil, parts) { (session) throws(WireReport) in
      let rows = try await session.run("SELECT pg_database_size(current_database()), synod_snapshot_version()")
      return (rows.integer(0, 0) ?? 0, rows.integer(0, 1) ?? 0)
    }
    return (parts.node.status(sizeBytes: size, revision: revision), revision)
  }

  // MARK: Streams

  /// Tells a watch that it is there, and returns the revision of that moment: it will hear all that is written from now on. Nil:
  /// what it wants to hear is gone, and it has been told so.
  func create(_ watch: EtcdWatch, _ login: ConsoleLogins.Login, _ parts: Parts) async throws -> Int64? {
    parts.node.refresh()
    let (now, compacted) = try await ask(login, parts, isRepeatable: true) { session in
      // Whether one may: what the others hear is read for all of them together.
      let shown = watch.tables.map {
        "has_table_privilege('etcd.\($0)', 'SELECT') AND NOT row_security_active('etcd.\($0)')"
      }
      let rows = try await session.run(
        "SELECT synod_snapshot_version(), (SELECT revision FROM etcd.compaction) WHERE \(shown.joined(separator: " AND "))"
      )
      guard !rows.rows.isEmpty else { throw EtcdError.watchDenied }
      return (rows.integer(0, 0) ?? 0, rows.integer(0, 1) ?? 0)
    }
    watch.begin(at: now)
    guard watch.after + 1 >= compacted else {
      watch.cancel(compacted: compacted)
      return nil
    }
    return now
  }

  /// Lets a watch that was created at `now` catch up and go on; false: what it wants to hear has gone since, and it has been told so.
  func follow(
    _ watch: EtcdWatch, createdAt now: Int64, _ login: ConsoleLogins.Login, _ parts: Parts
  ) async throws -> Bool {
    do {
      try await ask(login, parts, isRepeatable: true) { session in
        try await parts.hub.begin(watch, session, now: now)
      }
    } catch let report as WireReport where report.sqlState == "72000" {
      watch.cancel(compacted: now)
      return false
    }
    return true
  }

  /// Tells who leads, each time that it is another one or says something else.
  func observe(
    _ asked: EtcdMessage, _ login: ConsoleLogins.Login, _ parts: Parts, for watcher: EtcdWatcher
  ) async throws {
    let range = EtcdRange(prefix: asked.bytes("name") + [UInt8(ascii: "/")])
    var last: Int64 = 0
    func look() async throws -> Int64 {
      parts.node.refresh()
      let (pairs, revision) = try await ask(login, parts, isRepeatable: true) { session in
        try await EtcdKeys(session).read(EtcdReading(oldestOf: range))
      }
      if let leader = pairs.first, leader.modified != last {
        last = leader.modified
        let header = parts.node.header(revision)
        watcher.tell(EtcdMessage(.leaderResponse, [("header", header), ("kv", leader.told(at: revision))]))
        await watcher.stream.ease()
      }
      return revision
    }
    try await parts.hub.wait(for: [range], after: try await look()) {
      _ = try await look()
      return watcher.stream.isOver
    }
  }
}
