internal import Wire

// Range, Put, DeleteRange, Txn and Compact, from their messages to their answers.

/// What an operation answers: it is told when the revision is known, at the end of its transaction.
typealias EtcdAnswer = @Sendable (_ revision: Int64) -> [(String, EtcdMessage.Value?)]

extension EtcdKeys {
  private static let greatestKeySizeBytes = 64 << 10
  private static let greatestOperationCount = 128
  private static let filters = [
    ("min_mod_revision", EtcdReading.modified + " >="), ("max_mod_revision", EtcdReading.modified + " <="),
    ("min_create_revision", EtcdReading.created + " >="), ("max_create_revision", EtcdReading.created + " <="),
  ]

  /// Runs one operation in the open transaction.
  mutating func operate(_ name: String, _ request: EtcdMessage) async throws -> EtcdAnswer {
    switch name {
    case "range":
      guard request.integer("revision") <= 0 else {
        throw EtcdError.invalid("a transaction reads its own moment: ask for an earlier revision outside of it")
      }
      return try await range(request).answer
    case "put": return try await put(request)
    default: return try await deleteRange(request)
    }
  }

  /// A request_range with all that can be asked of it.
  func range(_ request: EtcdMessage) async throws -> (answer: EtcdAnswer, revision: Int64) {
    var reading = EtcdReading(try EtcdRange(request))
    let (limit, revision) = (min(request.integer("limit"), 1 << 40), request.integer("revision"))
    let columns = ["KEY": "key", "VERSION": "version", "CREATE": "3", "MOD": "4", "VALUE": "value"]
    let column = columns[request.choice("sort_target")] ?? "key"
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
      return ({ _ in [] }, newest ?? 0)
    }
    let (pairs, read) = Self.found(rows)
    let hasMore = limit > 0 && pairs.count > limit
    let (found, total) = (
      pairs.dropLast(hasMore ? 1 : 0), reading.isCounted ? rows.integer(0, 7) ?? 0 : Int64(pairs.count)
    )
    return (
      { committed in
        [
          ("kvs", .list(found.map { $0.told(at: committed) })), ("more", .bool(hasMore)), ("count", .integer(total)),
        ]
      }, newest ?? read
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
    let wantsPrevious = request.bool("prev_kv")
    var previous: EtcdPair?
    if keeps.value || keeps.lease || wantsPrevious { previous = try await read(EtcdRange(key: key)).pairs.first }
    if keeps.value || keeps.lease {
      guard let previous else { throw EtcdError.invalid("key not found") }
      if keeps.value { value = previous.value }
      if keeps.lease { lease = previous.lease }
    }
    if lease != 0, !keeps.lease {
      try await put(key, value, heldBy: lease)
    } else {
      try await put(key, value, lease: lease)
    }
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
  private typealias Part = (name: String, type: EtcdMessageType, answer: EtcdAnswer)

  /// The operations of a branch. No key may be written twice: the order would not matter to etcd, either.
  private mutating func run(_ operations: [EtcdMessage], _ outcomes: inout ArraySlice<Bool>) async throws -> [Part] {
    guard operations.count <= Self.greatestOperationCount else {
      throw EtcdError.invalid("too many operations in txn request")
    }
    var written: Set<[UInt8]> = []
    var answers: [Part] = []
    for operation in operations {
      if let request = operation.message("request_range") {
        answers.append(("response_range", .rangeResponse, try await operate("range", request)))
      } else if let request = operation.message("request_put") {
        guard written.insert(request.bytes("key")).inserted else {
          throw EtcdError.invalid("duplicate key given in txn request")
        }
        answers.append(("response_put", .putResponse, try await operate("put", request)))
      } else if let request = operation.message("request_delete_range") {
        answers.append(("response_delete_range", .deleteResponse, try await operate("delete", request)))
      } else if let request = operation.message("request_txn") {
        answers.append(("response_txn", .transactionResponse, try await transact(request, &outcomes)))
      } else {
        throw EtcdError.invalid("an operation is none of request_range, request_put, request_delete_range, request_txn")
      }
    }
    return answers
  }

  /// Compares, and runs one of the branches, in the open transaction.
  mutating func transact(_ request: EtcdMessage) async throws -> EtcdAnswer {
    var outcomes = try await outcomes(of: request, depth: 0)[...]
    return try await transact(request, &outcomes)
  }

  /// Of its comparisons, then those of the transactions within: all are made before anything is written.
  private func outcomes(of request: EtcdMessage, depth: Int) async throws -> [Bool] {
    guard depth <= 8 else { throw EtcdError.invalid("transactions are nested too deep") }
    var all = [true]
    for comparison in request.messages("compare") where all[0] { all[0] = try await holds(comparison) }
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
    let answers = try await run(request.messages(succeeded ? "success" : "failure"), &outcomes)
    return Self.answer(succeeded: succeeded, answers)
  }

  static let swapped = answer(succeeded: true, [("response_put", .putResponse, { _ in [] })])

  private static func answer(succeeded: Bool, _ answers: [Part]) -> EtcdAnswer {
    { revision in
      let header = EtcdMessage(.header, [("revision", .integer(revision))])
      let responses = answers.map { name, type, answer in
        let response = EtcdMessage(type, [("header", .message(header))] + answer(revision))
        return EtcdMessage.Value.message(EtcdMessage(.operationResponse, [(name, .message(response))]))
      }
      return [("succeeded", .bool(succeeded)), ("responses", .list(responses))]
    }
  }

  private func holds(_ comparison: EtcdMessage) async throws -> Bool {
    let range = try EtcdRange(comparison)
    let (result, target) = (comparison.choice("result"), comparison.choice("target"))
    var pairs = try await read(range).pairs
    if pairs.isEmpty {
      // Of a key that is not there all numbers are 0, and no value is equal to anything.
      if target == "VALUE" { return false }
      pairs = [EtcdPair(key: range.first, value: [], created: 0, modified: 0, version: 0, lease: 0)]
    }
    func isSo<T: Comparable>(_ own: T, _ wanted: T) -> Bool {
      switch result {
      case "EQUAL": own == wanted
      case "GREATER": own > wanted
      case "LESS": own < wanted
      default: own != wanted
      }
    }
    let (value, number) = (comparison.bytes("value"), comparison.comparedNumber)
    return pairs.allSatisfy { pair in
      switch target {
      case "VERSION": isSo(pair.version, number)
      case "CREATE": isSo(pair.created, number)
      case "MOD": isSo(pair.modified, number)
      case "LEASE": isSo(pair.lease, number)
      default:
        isSo(pair.value == value ? 0 : pair.value.lexicographicallyPrecedes(value) ? -1 : 1, 0)
      }
    }
  }
}

extension EtcdSession {
  /// Runs `body` in a transaction, again where others came between. Returns its answer and the revision: that of the commit, or of
  /// what was read.
  func transaction(
    isSerializable: Bool = true, queue: (turns: EtcdTurns, subject: [UInt8])? = nil,
    _ body: (inout EtcdKeys) async throws -> EtcdAnswer
  ) async throws -> (answer: EtcdAnswer, revision: Int64) {
    var hasTurn = false
    defer { if hasTurn, let queue { queue.turns.end(queue.subject) } }
    for attempt in 1... {
      if !hasTurn, let queue, attempt > 1 || queue.turns.isContended(queue.subject) {
        await queue.turns.begin(queue.subject)
        hasTurn = true
        try Task.checkCancellation()
      } else if attempt > 1 {
        try await Task.sleep(for: .microseconds(Int.random(in: 0...1000 * min(attempt, 20))))
      }
      do {
        var keys = EtcdKeys(self)
        begin("BEGIN ISOLATION LEVEL \(isSerializable ? "SERIALIZABLE" : "READ COMMITTED")")
        let answer = try await body(&keys)
        let done = try await run([EtcdKeys.snapshot, EtcdStatement("COMMIT")])
        return (answer, done[1].version ?? done[0].integer(0, 0) ?? 0)
      } catch {
        try await rollBack()
        guard let report = error as? WireReport, ["40001", "40P01", "23505"].contains(report.sqlState), attempt < 100
        else {
          throw error
        }
      }
    }
    preconditionFailure("the last attempt has thrown")
  }
}
