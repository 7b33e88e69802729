/// A request that is a single statement where it succeeds, which locks the keys that it looks at. Kubernetes' are such.
enum EtcdShortcut {
  /// One, or different keys without leases.
  case puts([EtcdPut])
  /// The parameters of the text are those of a put, then what is expected, if the key is to be there, and the key if it is another.
  case swap(EtcdPut, text: String, expected: [EtcdValue])
  /// Puts as above, if keys have certain revisions. Those keys and revisions are the parameters behind those of the puts.
  case swaps([EtcdPut], text: String, expected: [EtcdValue])
  /// The parameters of the condition are the key, then what is expected.
  case deletion([UInt8], condition: String, expected: [EtcdValue])

  private static let targets = [
    "VALUE": "value", "VERSION": "version", "MOD": "synod_version", "CREATE": "coalesce(created, synod_version)",
  ]
  /// Without a lease, and with one.
  private static let leaseConditions = ["", " AND EXISTS \(EtcdKeys.heldLease)"]
  private static let creations = [EtcdKeys.plainRow, EtcdKeys.heldRow].map {
    EtcdKeys.text(telling: "INSERT INTO etcd.kv (key, value, version, lease) \($0) ON CONFLICT (key) DO NOTHING")
  }
  private static let changes = leaseConditions.map { lease in
    targets.mapValues {
      EtcdKeys.text(
        telling: """
          UPDATE etcd.kv SET value = $2, lease = $3, version = version + 1, created = coalesce(created, synod_version)
          WHERE key = $1 AND \($0) = $6\(lease)
          """)
    }
  }

  private static let guarded = leaseConditions.map { lease in
    targets.mapValues {
      EtcdKeys.text(
        ofPutting:
          "SELECT $1, $2, 1, $3 FROM (SELECT FROM etcd.kv WHERE key = $7 AND \($0) = $6\(lease) FOR SHARE) held")
    }
  }

  private static let manyChanges = text(ofSwapsFor: "NO KEY UPDATE")
  private static let manyGuarded = text(ofSwapsFor: "SHARE")

  private static func text(ofSwapsFor lock: String) -> String {
    EtcdKeys.text(
      ofPuttingManyWhere: """
        cardinality($6) = (SELECT count(*) FROM (
          SELECT FROM etcd.kv
          WHERE key = ANY ($6) AND synod_version = ($7)[array_position($6, key)]
          ORDER BY key FOR \(lock)) held)
        """)
  }

  /// - Parameter request: a Put, a DeleteRange or a Txn.
  static func of(_ request: EtcdMessage) -> Self? {
    if request.type === EtcdMessageType.putRequest { return request.plainPut.map { .puts([$0]) } }
    if request.type === EtcdMessageType.deleteRequest {
      return request.deletedKey.map { .deletion($0, condition: "key = $1", expected: []) }
    }
    let (comparisons, operations) = (request.messages("compare"), request.messages("success"))
    guard (1...EtcdKeys.greatestOperationCount).contains(operations.count) else { return nil }
    if comparisons.count == 1, operations.count == 1, operations[0].fields.count == 1 {
      return of(operations[0], if: comparisons[0])
    }
    let puts = EtcdMessage.plainPuts(operations[...])
    let written = Set(puts.map(\.key))
    guard written.count == operations.count else { return nil }
    guard !comparisons.isEmpty else { return .puts(puts) }
    guard let known = revisions(meeting: comparisons) else { return nil }
    // One strength for all: who shares a key that he then writes meets others in a deadlock, who takes one that he only reads
    // holds them up.
    let changedCount = known.count { written.contains($0.key) }
    guard changedCount == 0 || changedCount == known.count else { return nil }
    // All lock in the order of the keys, and here those that are compared come first.
    let others = written.subtracting(known.map(\.key))
    guard let last = known.last?.key, others.allSatisfy({ last.lexicographicallyPrecedes($0) }) else { return nil }
    return .swaps(
      puts, text: changedCount == 0 ? manyGuarded : manyChanges,
      expected: [.keys(known.map(\.key)), .integers(known.map(\.value))])
  }

  /// In the order of the keys. Nil unless each is said to have one revision, and perhaps less than another, as the transactional
  /// memory of etcd's clients says of what it has read.
  private static func revisions(meeting comparisons: [EtcdMessage]) -> [(key: [UInt8], value: Int64)]? {
    guard comparisons.count <= EtcdKeys.greatestOperationCount else { return nil }
    var revisions: [[UInt8]: Int64] = [:]
    for comparison in comparisons {
      guard comparison.choice("target") == "MOD", let key = comparison.onlyKey else { return nil }
      let number = comparison.comparedNumber
      switch (comparison.choice("result"), revisions[key]) {
      case ("EQUAL", nil) where number > 0: revisions[key] = number
      case ("LESS", let known?) where known < number: break
      default: return nil
      }
    }
    return revisions.sorted { $0.key.lexicographicallyPrecedes($1.key) }
  }

  private static func of(_ operation: EtcdMessage, if comparison: EtcdMessage) -> Self? {
    guard comparison.choice("result") == "EQUAL", !comparison.has("range_end") else { return nil }
    let (key, target, number) = (comparison.bytes("key"), comparison.choice("target"), comparison.comparedNumber)
    let expected: EtcdValue? =
      target == "VALUE" ? .bytes(comparison.bytes("value")) : number == 0 ? nil : .integer(number)
    if let put = operation.message("request_put")?.plainPut, case let form = put.lease == 0 ? 0 : 1 {
      guard let expected else {
        return put.key == key && target != "LEASE" ? .swap(put, text: creations[form], expected: []) : nil
      }
      if put.key == key { return changes[form][target].map { .swap(put, text: $0, expected: [expected]) } }
      return guarded[form][target].map { .swap(put, text: $0, expected: [expected, .bytes(key)]) }
    }
    guard let expected, operation.message("request_delete_range")?.deletedKey == key else { return nil }
    return targets[target].map { .deletion(key, condition: "key = $1 AND \($0) = $2", expected: [expected]) }
  }

  /// What `request` is told where it has succeeded.
  func answer(to request: EtcdMessage, at revision: Int64) -> EtcdGateway.Fields {
    if request.type === EtcdMessageType.putRequest { return [] }
    var (part, count): (EtcdKeys.Part, Int) = (EtcdKeys.putPart, 1)
    switch self {
    case .puts(let puts), .swaps(let puts, _, _): count = puts.count
    case .deletion: part = ("response_delete_range", .deleteResponse, { _ in [("deleted", .integer(1))] })
    case .swap: break
    }
    if request.type === EtcdMessageType.deleteRequest { return part.answer(revision) }
    let response = EtcdMessage.Value.encoded(EtcdKeys.response(part, at: revision).protobuf)
    return [("succeeded", .bool(true)), ("responses", .list(Array(repeating: response, count: count)))]
  }
}
