/// A request that is a single statement where it succeeds, since it looks at one key at most, which that statement locks. Kubernetes' are such.
enum EtcdShortcut {
  /// One, or different keys without leases.
  case puts([EtcdPut])
  /// The parameters of the text are those of a put, then what is expected, if the key is to be there, and the key if it is another.
  case swap(EtcdPut, text: String, expected: [EtcdValue])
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

  /// - Parameter request: a Put, a DeleteRange or a Txn.
  static func of(_ request: EtcdMessage) -> Self? {
    if request.type === EtcdMessageType.putRequest { return request.plainPut.map { .puts([$0]) } }
    if request.type === EtcdMessageType.deleteRequest {
      return request.deletedKey.map { .deletion($0, condition: "key = $1", expected: []) }
    }
    let (comparisons, operations) = (request.messages("compare"), request.messages("success"))
    guard (1...EtcdKeys.greatestOperationCount).contains(operations.count) else { return nil }
    if comparisons.isEmpty, case let puts = EtcdMessage.plainPuts(operations[...]), puts.count == operations.count {
      return Set(puts.map(\.key)).count == puts.count ? .puts(puts) : nil
    }
    guard comparisons.count == 1, operations.count == 1, operations[0].fields.count == 1 else { return nil }
    return of(operations[0], if: comparisons[0])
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
    if case .puts(let puts) = self { count = puts.count }
    if case .deletion = self { part = ("response_delete_range", .deleteResponse, { _ in [("deleted", .integer(1))] }) }
    if request.type === EtcdMessageType.deleteRequest { return part.answer(revision) }
    let response = EtcdMessage.Value.encoded(EtcdKeys.response(part, at: revision).protobuf)
    return [("succeeded", .bool(true)), ("responses", .list(Array(repeating: response, count: count)))]
  }
}
