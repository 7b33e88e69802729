internal import Platform
internal import Wire

// Leases. Each has a place; the time of the one at place 7 runs in the lease "etcd/7" of synod_leases: on the leader's monotonic
// clock, through failovers, and without a commit for each sign of life. Names of synod_leases are kept for ever, so places are used
// again: there are about as many of these as there were leases at one time.
//
// When a lease has ended, any node with a gateway claims its name in the transaction that deletes its keys: a sign of life that
// comes between is either heard, and nothing is deleted, or refused.

/// A lease that somebody wants.
struct EtcdLeaseWish: Sendable {
  private static let lifetimes: ClosedRange<Int64> = 1...(30 * 24 * 3600)

  let id: Int64
  let seconds: Int64

  /// - Parameter id: 0: any.
  init(id: Int64, seconds: Int64) throws(EtcdError) {
    guard Self.lifetimes.contains(seconds) else {
      throw .invalid("a lease lasts from 1 second to 30 days (TTL is \(seconds))")
    }
    guard id >= 0 else { throw .invalid("a lease's ID is not negative") }
    let random = SystemRandomness.bytes(8).reduce(Int64(0)) { $0 << 8 | Int64($1) }
    self.id = id == 0 ? max(1, random & .max) : id
    self.seconds = seconds
  }
}

extension EtcdGateway {
  /// Grants a lease, together with those of others; `wanted` 0: of any number.
  func grant(
    _ wanted: Int64, seconds: Int64, _ login: ConsoleLogins.Login, _ parts: Parts
  ) async throws -> Told {
    for _ in 0..<200 {
      let wish = try EtcdLeaseWish(id: wanted, seconds: seconds)
      if wanted != 0 {
        let isThere = try await ask(login, parts, isRepeatable: true) { session in
          try await EtcdKeys(session).hasLease(wanted)
        }
        if isThere { throw EtcdError(code: 9, message: "etcdserver: lease already exists") }
      }
      let revision = try await grants.add(wish, as: .init(login), on: executor) { wishes in
        try await self.ask(login, parts, isRepeatable: false) { session in try await EtcdKeys(session).grant(wishes) }
      }
      if let revision { return ([("ID", .integer(wish.id)), ("TTL", .integer(seconds))], revision) }
    }
    throw EtcdError(code: 14, message: "etcdserver: too many leases are being granted")
  }

  /// Lets a lease begin again, together with those of others.
  func keepAlive(
    _ lease: Int64, _ login: ConsoleLogins.Login, _ parts: Parts
  ) async throws -> (left: Int64, revision: Int64) {
    try await renewals.add(lease, as: .init(login), on: executor) { leases in
      try await self.ask(login, parts, isRepeatable: true) { session in try await EtcdKeys(session).keepAlive(leases) }
    }
  }
}

extension EtcdKeys {
  /// Answers the other requests of the Lease service.
  mutating func lease(_ name: String, _ request: EtcdMessage) async throws -> [(String, EtcdMessage.Value?)] {
    if name == "leases" {
      let rows = try await session.run("SELECT id FROM etcd.lease ORDER BY id")
      let leases = rows.rows.compactMap { rows.integer($0, 0) }.map {
        EtcdMessage.Value.message(EtcdMessage(.lease, [("ID", .integer($0))]))
      }
      return [("leases", .list(leases))]
    }
    let id = request.integer("ID")
    switch name {
    case "timetolive": return try await timeToLive(id, withKeys: request.bool("keys"))
    default:
      guard try await revoke(id) else { throw EtcdError.leaseNotFound }
      return []
    }
  }

  /// Whether there is a lease of this number.
  func hasLease(_ id: Int64) async throws(WireReport) -> Bool {
    try await !session.run("SELECT id FROM etcd.lease WHERE id = $1", [.integer(id)]).rows.isEmpty
  }

  /// Grants leases with one commit; returns the revision for each that was granted. It is not where its number is taken, or its
  /// place is not to be had yet, which is then left.
  func grant(_ wishes: [EtcdLeaseWish]) async throws(WireReport) -> [Int64?] {
    // Of several for one number only the first is tried.
    var numbers: Set<Int64> = []
    let tried = wishes.filter { numbers.insert($0.id).inserted }
    // Places that were given back, and as many new ones as are missing.
    let made = try await session.run(
      """
      WITH free AS (
        DELETE FROM etcd.free WHERE place IN (SELECT place FROM etcd.free ORDER BY place LIMIT $3 FOR UPDATE SKIP LOCKED)
        RETURNING place),
      chosen AS (
        SELECT place, row_number() OVER (ORDER BY place) AS number FROM (
          SELECT place FROM free UNION ALL
          SELECT nextval('etcd.place') FROM generate_series(1, $3 - (SELECT count(*) FROM free))) places)
      INSERT INTO etcd.lease (id, ttl, place, token) SELECT id, ttl, place, token FROM (
        SELECT id, ttl, place,
          synod_claim_lease('etcd/' || place::text, ttl * interval '1 second', 'lease ' || id::text) AS token
        FROM unnest($1, $2) WITH ORDINALITY AS wanted (id, ttl, number) JOIN chosen USING (number)
        WHERE NOT EXISTS (SELECT FROM etcd.lease l WHERE l.place = chosen.place)) taken
      WHERE token IS NOT NULL ON CONFLICT DO NOTHING RETURNING id
      """, [.integers(tried.map(\.id)), .integers(tried.map(\.seconds)), .integer(Int64(tried.count))])
    var granted = Set(made.rows.compactMap { made.integer($0, 0) })
    return wishes.map { granted.remove($0.id) != nil ? made.version ?? 0 : nil }
  }

  /// Lets leases begin again; returns the whole time of each, or 0 where it has ended, and the revision.
  func keepAlive(_ leases: [Int64]) async throws(WireReport) -> [(left: Int64, revision: Int64)] {
    let rows = try await session.run(
      """
      SELECT v, l.* FROM synod_snapshot_version() v LEFT JOIN (
        SELECT id, CASE WHEN synod_renew_lease('etcd/' || place::text, token) THEN ttl END
        FROM etcd.lease WHERE id = ANY ($1)) l ON true
      """, [.integers(leases)])
    var left: [Int64: Int64] = [:]
    for row in rows.rows { if let id = rows.integer(row, 1) { left[id] = rows.integer(row, 2) } }
    let revision = rows.integer(0, 0) ?? 0
    return leases.map { (left[$0] ?? 0, revision) }
  }

  private func timeToLive(_ id: Int64, withKeys: Bool) async throws -> [(String, EtcdMessage.Value?)] {
    let rows = try await session.run(
      """
      SELECT ttl, (
        SELECT floor(remaining_seconds)::bigint FROM synod_leases WHERE name = 'etcd/' || place::text AND remaining_seconds > 0)
      FROM etcd.lease WHERE id = $1
      """, [.integer(id)])
    guard !rows.rows.isEmpty, let left = rows.integer(0, 1) else {
      return [("ID", .integer(id)), ("TTL", .integer(-1))]
    }
    var keys: [EtcdMessage.Value] = []
    if withKeys {
      let held = try await session.run(
        "SELECT key FROM etcd.kv WHERE lease = $1 AND lease <> 0 ORDER BY key", [.integer(id)])
      keys = held.rows.compactMap { held.bytes($0, 0) }.map { .bytes($0) }
    }
    return [
      ("ID", .integer(id)), ("TTL", .integer(left)),
      ("grantedTTL", .integer(rows.integer(0, 0) ?? 0)), ("keys", .list(keys)),
    ]
  }

  /// Ends a lease, and deletes its keys; false where there is none.
  ///
  /// Who writes a key under a lease locks its row. So this waits for them, and then finds the key: the transaction is one at read
  /// committed, whose statements see what was committed before each.
  ///
  /// - Parameter claim: its place, and the token under which the open transaction has taken that. A lease of the number at
  ///   another place is a new one.
  mutating func revoke(_ id: Int64, claim: (place: Int64, token: Int64)? = nil) async throws(WireReport) -> Bool {
    let ended = try await session.run(
      "DELETE FROM etcd.lease WHERE id = $1 AND $2 IN (-1, place) RETURNING place, token",
      [.integer(id), .integer(claim?.place ?? -1)])
    guard let place = ended.rows.isEmpty ? nil : ended.integer(0, 0) else { return false }
    _ = try await delete(where: "lease = $1 AND lease <> 0", [.integer(id)])
    // Who takes the place finds it given back: both come with the commit.
    _ = try await session.run([
      Self.yielding(place, claim?.token ?? ended.integer(0, 1) ?? 0),
      EtcdStatement("INSERT INTO etcd.free (place) VALUES ($1) ON CONFLICT DO NOTHING", [.integer(place)]),
    ])
    return true
  }

  fileprivate static func yielding(_ place: Int64, _ token: Int64) -> EtcdStatement {
    EtcdStatement("SELECT synod_yield_lease('etcd/' || $1::text, $2)", [.integer(place), .integer(token)])
  }
}

extension EtcdSession {
  /// So many leases end with one commit.
  private static var batchSize: Int { 50 }

  /// The numbers and places of the leases whose time is up.
  func expiredLeases() async throws(WireReport) -> EtcdRows {
    try await run(
      """
      SELECT id, place FROM etcd.lease l WHERE NOT EXISTS (
        SELECT FROM synod_leases s WHERE s.name = 'etcd/' || l.place::text AND s.remaining_seconds > 0)
      """)
  }

  func end(leases ended: EtcdRows) async throws {
    var isPatient = true
    for start in stride(from: 0, to: ended.rows.count, by: Self.batchSize) {
      var rows = Array(ended.rows.dropFirst(start).prefix(Self.batchSize))
      while !rows.isEmpty, let held = try await end(rows, of: ended, isPatient: isPatient) {
        rows.remove(at: held)
        isPatient = false
      }
    }
  }

  /// Ends all, or none and returns which of them has a key that somebody keeps locked: the others are not to wait for it.
  private func end(_ rows: [Int], of ended: EtcdRows, isPatient: Bool) async throws -> Int? {
    var reached = 0
    do {
      _ = try await transaction { keys in
        try await run("SET LOCAL lock_timeout = \(isPatient ? 1000 : 50)")
        for (index, row) in rows.enumerated() {
          reached = index
          guard let id = ended.integer(row, 0), let place = ended.integer(row, 1) else { continue }
          let taken = try await run(
            "SELECT synod_claim_lease('etcd/' || $1::text, '1 second', 'sweeper')", [.integer(place)])
          // Who has given a sign of life meanwhile goes on.
          guard let token = taken.integer(0, 0) else { continue }
          // Another node may have ended it.
          if try await !keys.revoke(id, claim: (place, token)) { _ = try await run([EtcdKeys.yielding(place, token)]) }
        }
        return { _ in [] }
      }
      return nil
    } catch let report as WireReport where report.sqlState == "55P03" { return reached }
  }

  /// Forgets the events of which nobody can ask any more: those whose notifications are gone.
  func forgetEvents() async throws(WireReport) {
    try await run(
      """
      DELETE FROM etcd.event WHERE transaction < (
        SELECT coalesce(min(\(Self.notifiedTransaction)), \(Int64.max)) FROM synod_notifications(0) WHERE channel = 'etcd')
      """)
  }
}
