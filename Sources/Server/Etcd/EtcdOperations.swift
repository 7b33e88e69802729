internal import Wire

// Range, Put, DeleteRange, Txn and Compact, from their messages to their answers.

/// What an operation answers: it is told when the revision is known, at the end of its transaction.
typealias EtcdAnswer = @Sendable (_ revision: Int64) -> [(String, EtcdMessage.Value?)]

extension EtcdKeys {
  private static let greatestKeySizeBytes = 64 << 10
  static let greatestOperationCount = 128
  private static let orders = [
    "VERSION": "version", "CREATE": EtcdReading.created, "MOD": EtcdReading.modified, "VALUE": "kv.value",
  ]
  private static let filters = [
    ("min_mod_revision", EtcdReading.modified + " >="), ("max_mod_revision", EtcdReading.modified + " <="),
    ("min_create_revision", EtcdReading.created + " >="), ("max_create_revision", EtcdReading.created + " <="),
  ]

  /// Runs one operation in the open transaction.
  mutating func operate(_ name: String, _ request: EtcdMessage) async throws -> EtcdAnswer {
    switch name {
    case "range":
      if let answer = try past.answer(to: request) { return answer }
      return try await range(request).answer
    case "put": return try await put(request)
    default: return try await deleteRange(request)
    }
  }

  /// A request_range with all that can be asked of it.
  func range(_ request: EtcdMessage) async throws -> (answer: EtcdAnswer, revision: Int64, sizeBytes: Int) {
    var reading = EtcdReading(try EtcdRange(request))
    let (limit, revision) = (min(request.integer("limit"), 1 << 40), request.integer("revision"))
    let column = Self.orders[request.choice("sort_target")] ?? "key"
    reading.order =
      column + (request.choice("sort_order") == "DESCEND" ? " DESC" : "") + (column == "key" ? "" : ", key")
    reading.limit = request.bool("count_only") ? 0 : limit > 0 ? limit + 1 : nil
    (reading.hasValues, reading.isCounted) = (!request.bool("keys_only"), reading.limit != nil)
    for (name, comparison) in Self.filters where request.integer(name) != 0 {
      reading.require(comparison, .integer(request.integer(name)))
      reading.isCounted = true
    }
    let newest = revision > 0 ? try await check(revision: revision) : nil
    guard
      let rows = revision > 0 ? try await rows(reading, at: revision) : try await session.run([reading.statement])[0]
    else {
      return ({ _ in [] }, newest ?? 0, 0)
    }
    let (pairs, read) = Self.found(rows)
    let hasMore = limit > 0 && pairs.count > limit
    let (found, total) = (
      pairs.dropLast(hasMore ? 1 : 0), reading.isCounted ? rows.integer(0, 3) ?? 0 : Int64(pairs.count)
    )
    return (
      { committed in
        [
          ("kvs", .list(found.map { $0.told(at: committed) })), ("more", .bool(hasMore)), ("count", .integer(total)),
        ]
      }, newest ?? read, rows.sizeBytes
    )
  }

  /// - Returns: the newest revision.
  /// - Throws: where nobody can tell what was so at `revision`.
  private func check(revision: Int64) async throws -> Int64 {
    let rows = try await session.run("SELECT synod_snapshot_version(), (SELECT revision FROM etcd.compaction)")
    guard revision <= rows.integer(0, 0) ?? 0 else { throw EtcdError.futureRevision }
    guard revision >= rows.integer(0, 1) ?? 0 else { throw EtcdError.compacted }
    return rows.integer(0, 0) ?? 0
  }

  /// Has nothing before `revision` told any more. The space is given back by the database itself.
  func compact(_ revision: Int64) async throws -> Int64 {
    let now = try await self.revision()
    guard revision <= now else { throw EtcdError.futureRevision }
    let done = try await session.run(
      """
      INSERT INTO etcd.compaction AS c (id, revision) SELECT 1, $1 WHERE $1 > 0
      ON CONFLICT (id) DO UPDATE SET revision = excluded.revision WHERE c.revision < excluded.revision RETURNING id
      """, [.integer(revision)])
    guard !done.rows.isEmpty else { throw EtcdError.compacted }
    return now
  }

  private mutating func put(_ request: EtcdMessage) async throws -> EtcdAnswer {
    var (key, value, lease) = (request.bytes("key"), request.bytes("value"), request.integer("lease"))
    try Self.check(key)
    let keeps = (value: request.bool("ignore_value"), lease: request.bool("ignore_lease"))
    if keeps.value, !value.isEmpty { throw EtcdError.invalid("value is provided") }
    if keeps.lease, lease != 0 { throw EtcdError.invalid("lease is provided") }
    let wantsPrevious = request.bool("prev_kv")
    var previous: EtcdPair?
    if keeps.value || keeps.lease || wantsPrevious { previous = try await read(EtcdRange(key: key)).pairs.first }
    if keeps.value || keeps.lease {
      guard let previous else { throw EtcdError.invalid("key not found") }
      if keeps.value { value = previous.value }
      if keeps.lease { lease = previous.lease }
    }
    try await put(EtcdPut(key: key, value: value, lease: lease), hasLease: keeps.lease)
    let told = wantsPrevious ? previous : nil
    return { revision in [("prev_kv", told?.told(at: revision))] }
  }

  static func check(_ key: [UInt8]) throws(EtcdError) {
    guard !key.isEmpty else { throw .invalid("key is not provided") }
    guard key.count <= greatestKeySizeBytes else { throw .invalid("a key has at most 64 KiB") }
  }

  private mutating func deleteRange(_ request: EtcdMessage) async throws -> EtcdAnswer {
    let range = try EtcdRange(request)
    let previous = request.bool("prev_kv") ? try await read(range).pairs : []
    let count = try await delete(
      where: range.condition(), range.parameters, isOne: range.onlyKey != nil
    ).count
    return { revision in
      [("deleted", .integer(count)), ("prev_kvs", .list(previous.map { $0.told(at: revision) }))]
    }
  }

  // MARK: Transactions

  /// What an operation of a transaction is told as.
  typealias Part = (name: String, type: EtcdMessageType, answer: EtcdAnswer)

  static let putPart: Part = ("response_put", .putResponse, { _ in [] })

  /// The operations of a branch. No key may be written twice: the order would not matter to etcd, either.
  ///
  /// - Returns: also how many came before the first change, if there is one: they show the revision before.
  private mutating func run(_ operations: [EtcdMessage], _ outcomes: inout ArraySlice<Bool>) async throws -> (
    parts: [Part], earlyCount: Int
  ) {
    guard operations.count <= Self.greatestOperationCount else { throw EtcdError.tooManyOperations }
    let written = operations.compactMap { $0.message("request_put")?.bytes("key") }
    guard Set(written).count == written.count else { throw EtcdError.invalid("duplicate key given in txn request") }
    var (answers, earlyCount): ([Part], Int) = ([], 0)
    while answers.count < operations.count {
      let operation = operations[answers.count]
      if case let puts = EtcdMessage.plainPuts(operations[answers.count...]), puts.count > 1 {
        answers += try await put(puts).map { _ in Self.putPart }
      } else if let request = operation.message("request_range") {
        answers.append(("response_range", .rangeResponse, try await operate("range", request)))
      } else if let request = operation.message("request_put") {
        answers.append(("response_put", .putResponse, try await operate("put", request)))
      } else if let request = operation.message("request_delete_range") {
        answers.append(("response_delete_range", .deleteResponse, try await operate("delete", request)))
      } else if let request = operation.message("request_txn") {
        answers.append(("response_txn", .transactionResponse, try await transact(request, &outcomes)))
      } else {
        throw EtcdError.invalid("an operation is none of request_range, request_put, request_delete_range, request_txn")
      }
      if changes == 0 { earlyCount = answers.count }
    }
    return (answers, changes == 0 ? 0 : earlyCount)
  }

  /// Compares, and runs one of the branches, in the open transaction.
  mutating func transact(_ request: EtcdMessage) async throws -> EtcdAnswer {
    var outcomes = try await outcomes(of: request, depth: 0)[...]
    return try await transact(request, &outcomes)
  }

  /// Of its comparisons, then those of the transactions within: all are made before anything is written.
  private func outcomes(of request: EtcdMessage, depth: Int) async throws -> [Bool] {
    guard depth <= 8 else { throw EtcdError.invalid("transactions are nested too deep") }
    var all = [try await hold(request.messages("compare"))]
    for operation in request.messages(all[0] ? "success" : "failure").prefix(Self.greatestOperationCount) {
      guard let inner = operation.message("request_txn"),
        !["request_range", "request_put", "request_delete_range"].contains(where: operation.has)
      else { continue }
      all += try await outcomes(of: inner, depth: depth + 1)
    }
    return all
  }

  private mutating func transact(_ request: EtcdMessage, _ outcomes: inout ArraySlice<Bool>) async throws -> EtcdAnswer
  {
    let succeeded = outcomes.popFirst() ?? false
    let (parts, earlyCount) = try await run(request.messages(succeeded ? "success" : "failure"), &outcomes)
    return { revision in
      let responses = parts.indices.map { Self.response(parts[$0], at: $0 < earlyCount ? revision - 1 : revision) }
      return [("succeeded", .bool(succeeded)), ("responses", .list(responses.map { .message($0) }))]
    }
  }

  static func response(_ part: Part, at revision: Int64) -> EtcdMessage {
    let header = EtcdMessage(.header, [("revision", .integer(revision))])
    let response = EtcdMessage(part.type, [("header", .message(header))] + part.answer(revision))
    return EtcdMessage(.operationResponse, [(part.name, .message(response))])
  }

  private func hold(_ comparisons: [EtcdMessage]) async throws -> Bool {
    if comparisons.count > 1, case let keys = comparisons.compactMap(\.onlyKey), keys.count == comparisons.count {
      let glance = try await EtcdGlance(at: .init(keys: keys), session)
      return zip(comparisons, keys).allSatisfy { $0.holds(of: glance[$1]) }
    }
    for comparison in comparisons {
      guard comparison.holds(of: try await read(try EtcdRange(comparison)).pairs) else { return false }
    }
    return true
  }
}

extension EtcdSession {
  /// Runs `body` in a transaction, again where others came between. Returns its answer and the revision: that of the commit, or of
  /// what was read.
  ///
  /// - Parameter footprint: nil where its statements lock what they rest on.
  func transaction(
    _ footprint: EtcdFootprint? = nil, _ body: (inout EtcdKeys) async throws -> EtcdAnswer
  ) async throws -> (answer: EtcdAnswer, revision: Int64) {
    var beginning = [EtcdStatement("BEGIN ISOLATION LEVEL READ COMMITTED")]
    if let footprint {
      beginning =
        footprint.writes ? beginning + [footprint.statement] : [EtcdStatement("BEGIN ISOLATION LEVEL REPEATABLE READ")]
    }
    for attempt in 1... {
      if attempt > 2 { try await Task.sleep(for: .microseconds(Int.random(in: 0...1000 * min(attempt, 20)))) }
      do {
        var keys = EtcdKeys(self)
        begin(beginning)
        let answer = try await body(&keys)
        if keys.changes > 0 { return (answer, try await run("COMMIT").version ?? 0) }
        let done = try await run([EtcdKeys.snapshot, EtcdStatement("COMMIT")])
        // One that has written nothing may be told the version of the session's last commit again.
        return (answer, max(done[1].version ?? 0, done[0].integer(0, 0) ?? 0))
      } catch {
        // A refusal may rest on a commit whose locks were given back before it was durable. An advisory lock waits for that.
        if error is EtcdError, hasBegun {
          try await run("SELECT pg_try_advisory_xact_lock_shared('etcd.kv'::regclass::oid::int, 0)")
        }
        try await rollBack()
        guard let report = error as? WireReport, attempt < 100 else { throw error }
        if report.sqlState == "42883", beginning.count > 1, beginning[1].text != EtcdFootprint.wholeTable.text {
          beginning[1] = EtcdFootprint.wholeTable
        } else if !["40001", "40P01", "23505"].contains(report.sqlState) {
          throw error
        }
      }
    }
    preconditionFailure("the last attempt has thrown")
  }
}
