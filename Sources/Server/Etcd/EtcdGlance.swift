internal import Wire

/// Single keys as one statement has found them. A request that changes none of them is answered from that, without locks.
struct EtcdGlance {
  struct Subject {
    let keys: [[UInt8]]
    /// Whether some are asked for at an earlier revision.
    var hasPast = false
  }
  private static let plainFields = ["key", "revision", "serializable"]

  private var pairs: [[UInt8]: EtcdPair] = [:]
  private let revision: Int64
  private let compacted: Int64

  init(at subject: Subject, _ session: EtcdSession) async throws(WireReport) {
    let keys = subject.keys
    let isOne = !keys.isEmpty && keys.allSatisfy { $0 == keys[0] }
    var reading = isOne ? EtcdReading(EtcdRange(key: keys[0])) : EtcdReading(keys)
    reading.tellsCompaction = subject.hasPast
    let rows = try await session.run([reading.statement])[0]
    let found = EtcdKeys.found(rows)
    for pair in found.pairs { pairs[pair.key] = pair }
    (revision, compacted) = (found.revision, rows.integer(0, 4) ?? 0)
  }

  /// - Parameter key: one of those that it has looked at.
  subscript(key: [UInt8]) -> [EtcdPair] { pairs[key].map { [$0] } ?? [] }

  /// What to look at for a request; nil where that cannot be enough.
  static func subject(of request: EtcdMessage) -> Subject? {
    if request.type === EtcdMessageType.deleteRequest { return request.onlyKey.map { Subject(keys: [$0]) } }
    guard request.type === EtcdMessageType.transactionRequest else { return nil }
    let comparisons = request.messages("compare")
    let compared = comparisons.compactMap(\.onlyKey)
    let branches = (comparisons.isEmpty ? ["success"] : ["success", "failure"]).compactMap {
      reads(request.messages($0))
    }
    guard compared.count == comparisons.count, !branches.isEmpty else { return nil }
    return Subject(
      keys: compared + branches.joined().map(\.key), hasPast: branches.joined().contains { $0.revision > 0 })
  }

  /// Nil unless all are ranges of one whole key.
  private static func reads(_ operations: [EtcdMessage]) -> [(key: [UInt8], revision: Int64)]? {
    let reads = operations.compactMap { $0.message("request_range") }.compactMap { range in
      let isPlain = range.fields.allSatisfy { plainFields.contains($0.name) || $0.value.isZero }
      return isPlain ? range.onlyKey.map { (key: $0, revision: range.integer("revision")) } : nil
    }
    return reads.count == operations.count && reads.count <= EtcdKeys.greatestOperationCount ? reads : nil
  }

  /// Whether the key is known to have been as it is, at a revision that may be asked for.
  private func knows(_ key: [UInt8], at wanted: Int64) -> Bool {
    wanted <= 0 || wanted <= revision && wanted >= max(compacted, pairs[key]?.modified ?? revision)
  }

  /// Of the request for which it has looked; nil: there is more to do.
  func answer(to request: EtcdMessage) -> EtcdGateway.Told? {
    if request.type === EtcdMessageType.deleteRequest { return pairs.isEmpty ? ([], revision) : nil }
    let succeeded = request.messages("compare").allSatisfy { $0.holds(of: self[$0.bytes("key")]) }
    guard let reads = Self.reads(request.messages(succeeded ? "success" : "failure")), reads.allSatisfy(knows) else {
      return nil
    }
    // The session has counted a key once toward what a request may read.
    guard reads.count < 2 || Set(reads.map(\.key)).count == reads.count else { return nil }
    let responses = reads.map { key, _ -> EtcdMessage.Value in
      let found = self[key].map { $0.told(at: revision) }
      let answer: EtcdAnswer = { _ in [("kvs", .list(found)), ("count", .integer(Int64(found.count)))] }
      return .message(EtcdKeys.response(("response_range", .rangeResponse, answer), at: revision))
    }
    return ([("succeeded", .bool(succeeded)), ("responses", .list(responses))], revision)
  }
}
