/// A Txn that puts the one key which it compares, as Kubernetes' do. Where it succeeds it is a single statement.
struct EtcdSwap {
  let key: [UInt8]
  let value: [UInt8]
  /// Its parameters are those of a put, then `expected`.
  let text: String
  /// Nil: that there is no such key.
  let expected: EtcdValue?

  private static let creation = EtcdKeys.text(
    telling: "INSERT INTO etcd.kv (key, value, version, lease) VALUES ($1, $2, 1, $3) ON CONFLICT (key) DO NOTHING")
  private static let changes = [
    "VALUE": "value", "VERSION": "version", "MOD": "synod_version", "CREATE": "coalesce(created, synod_version)",
  ].mapValues {
    EtcdKeys.text(
      telling: """
        UPDATE etcd.kv SET value = $2, lease = $3, version = version + 1, created = coalesce(created, synod_version)
        WHERE key = $1 AND \($0) = $6
        """)
  }

  init?(_ request: EtcdMessage) {
    let (comparisons, operations) = (request.messages("compare"), request.messages("success"))
    guard comparisons.count == 1, operations.count == 1, operations[0].fields.count == 1,
      let put = operations[0].message("request_put"), put.isPlainPut, put.integer("lease") == 0,
      case let comparison = comparisons[0], comparison.choice("result") == "EQUAL", !comparison.has("range_end"),
      comparison.bytes("key") == put.bytes("key"), (try? EtcdKeys.check(put.bytes("key"))) != nil,
      case let target = comparison.choice("target"), let change = Self.changes[target]
    else { return nil }
    (key, value) = (put.bytes("key"), put.bytes("value"))
    let number = comparison.comparedNumber
    expected = target == "VALUE" ? .bytes(comparison.bytes("value")) : number == 0 ? nil : .integer(number)
    text = expected == nil ? Self.creation : change
  }
}

extension EtcdMessage {
  /// Of a put: it needs nothing of what was there.
  var isPlainPut: Bool { !["prev_kv", "ignore_value", "ignore_lease"].contains(where: has) }

  /// Of a comparison of anything but the value.
  var comparedNumber: Int64 {
    switch choice("target") {
    case "VERSION": integer("version")
    case "CREATE": integer("create_revision")
    case "MOD": integer("mod_revision")
    default: integer("lease")
    }
  }
}
