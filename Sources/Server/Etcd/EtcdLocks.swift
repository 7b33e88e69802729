internal import Wire

// The Lock and Election services: a key of one's own below the lock's name, "NAME/LEASE", and the one that came first has it.

extension EtcdGateway {
  /// Takes part in the queue for a name, and answers when it is one's turn. While others have theirs nothing is held but the key.
  func queue(
    _ path: String, _ request: EtcdMessage, _ login: ConsoleLogins.Login, _ parts: Parts
  ) async throws -> Told {
    let (name, lease) = (request.bytes("name"), request.integer("lease"))
    guard !name.isEmpty else { throw EtcdError.invalid("name is not provided") }
    guard lease != 0 else {
      throw EtcdError.invalid("lease is not provided: a lock without one would outlive its holder")
    }
    let prefix = name + [UInt8(ascii: "/")]
    let key = prefix + Array(String(lease, radix: 16).utf8)
    // Of an election, what the candidate says of itself.
    let value = path == "election/campaign" ? request.bytes("value") : []
    let first = EtcdReading(oldestOf: EtcdRange(prefix: prefix)).statement
    // Who asks again under the same lease keeps its place. Who was before can only be read behind the commit.
    let done = try await ask(login, parts, isRepeatable: true) { session in
      var keys = EtcdKeys(session)
      return try await session.run([keys.putting(leased: EtcdPut(key: key, value: value, lease: lease)), first])
    }
    guard !done[0].rows.isEmpty else { throw EtcdError.leaseNotFound }
    var created = done[0].integer(0, 0) ?? done[0].version ?? 0
    var (oldest, revision) = EtcdKeys.found(done[1])
    if let own = oldest.first, own.key == key {
      created = own.created
    } else {
      let written: [EtcdValue] = [.bytes(key), .integer(created), .integer(done[0].integer(0, 1) ?? 0)]
      do { revision = try await awaitTurn(of: key, &created, below: prefix, login, parts) } catch {
        // The next in the queue need not wait for the lease to end. Who has asked again meanwhile has written the key again, and
        // may hold the lock by it. This task may be cancelled, and would not wait for a leader.
        Task(executorPreference: executor) {
          try await self.ask(login, parts, isRepeatable: true) { session in
            var keys = EtcdKeys(session)
            return try await keys.delete(
              where: "key = $1 AND \(EtcdReading.created) = $2 AND version = $3", written, isOne: true
            ).count
          }
        }
        throw error
      }
    }
    guard path == "election/campaign" else { return ([("key", .bytes(key))], revision) }
    let leader = EtcdMessage(
      .leaderKey,
      [("name", .bytes(name)), ("key", .bytes(key)), ("rev", .integer(created)), ("lease", .integer(lease))])
    return ([("leader", .message(leader))], revision)
  }

  /// Returns a revision at which no key is before this one. Each waits for the one just before it, so that one is woken at a time.
  private func awaitTurn(
    of key: [UInt8], _ created: inout Int64, below prefix: [UInt8], _ login: ConsoleLogins.Login, _ parts: Parts
  ) async throws -> Int64 {
    func read(_ reading: EtcdReading) async throws -> (pairs: [EtcdPair], revision: Int64) {
      try await ask(login, parts, isRepeatable: true) { try await EtcdKeys($0).read(reading) }
    }
    while !Task.isCancelled {
      var last = EtcdReading(EtcdRange(prefix: prefix))
      (last.order, last.limit, last.hasValues) = (EtcdReading.created + " DESC, key DESC", 2, false)
      last.require("(\(EtcdReading.created), key) <=", .integer(created), .bytes(key))
      let (pairs, revision) = try await read(last)
      guard pairs.first?.key == key else {
        // It may have been given up, and asked for again under the same lease.
        guard let own = try await read(EtcdReading([key])).pairs.first else { throw EtcdError.leaseNotFound }
        created = own.created
        continue
      }
      if pairs.count == 1 { return revision }
      try await parts.hub.wait(for: pairs.map { EtcdRange(key: $0.key) }, after: revision) {
        try await read(EtcdReading(pairs.map(\.key))).pairs.map(\.created).sorted() != pairs.map(\.created).sorted()
      }
    }
    throw EtcdError(code: 1, message: "etcdserver: the client has gone")
  }

  /// Answers the other requests of the Lock and the Election service.
  func coordinate(_ path: String, _ request: EtcdMessage, _ session: EtcdSession) async throws -> Told {
    switch path {
    case "election/leader":
      let prefix = request.bytes("name") + [UInt8(ascii: "/")]
      let (pairs, revision) = try await EtcdKeys(session).read(EtcdReading(oldestOf: EtcdRange(prefix: prefix)))
      guard let leader = pairs.first else { throw EtcdError(code: 5, message: "election: no leader") }
      return ([("kv", leader.told(at: revision))], revision)
    case "lock/unlock":
      return try await release(request.bytes("key"), created: nil, value: nil, session)
    default:
      guard let leader = request.message("leader") else { throw EtcdError.invalid("leader is not provided") }
      let value = path == "election/proclaim" ? request.bytes("value") : nil
      return try await release(leader.bytes("key"), created: leader.integer("rev"), value: value, session)
    }
  }

  /// Gives a place up, or says something else from it (`value`). It must still be the one that was created then; nil: any.
  private func release(
    _ key: [UInt8], created: Int64?, value: [UInt8]?, _ session: EtcdSession
  ) async throws -> Told {
    guard let value else {
      // One statement finds it and deletes it.
      var keys = EtcdKeys(session)
      let own = created == nil ? "key = $1" : "key = $1 AND coalesce(created, synod_version) = $2"
      let done = try await keys.delete(where: own, [.bytes(key)] + (created.map { [.integer($0)] } ?? []), isOne: true)
      return ([], done.count > 0 ? done.version ?? 0 : try await keys.revision())
    }
    let done = try await session.transaction(EtcdFootprint(writing: key)) { keys in
      let own = try await keys.read(EtcdRange(key: key)).pairs.first
      guard let own, own.created == created else {
        throw EtcdError(code: 9, message: "election: not leader")
      }
      try await keys.put(EtcdPut(key: key, value: value, lease: own.lease), hasLease: true)
      return { _ in [] }
    }
    return ([], done.revision)
  }
}
