// What requests of the KV service ask for.

extension EtcdMessage {
  /// Of a put that needs nothing of what was there.
  var plainPut: EtcdPut? {
    guard !bool("prev_kv"), !bool("ignore_value"), !bool("ignore_lease"), case let key = bytes("key"),
      (try? EtcdKeys.check(key)) != nil
    else { return nil }
    return EtcdPut(key: key, value: bytes("value"), lease: integer("lease"))
  }

  /// Those with which operations begin, as far as they have no lease.
  static func plainPuts(_ operations: ArraySlice<EtcdMessage>) -> [EtcdPut] {
    var puts: [EtcdPut] = []
    for operation in operations {
      guard operation.fields.count == 1, let put = operation.message("request_put")?.plainPut, put.lease == 0 else {
        break
      }
      puts.append(put)
    }
    return puts
  }

  /// Of a range, a deletion or a comparison without an end.
  var onlyKey: [UInt8]? { !bytes("range_end").isEmpty || bytes("key").isEmpty ? nil : bytes("key") }

  /// Of a deletion of one key, which is not to be told.
  var deletedKey: [UInt8]? { bool("prev_kv") ? nil : onlyKey }

  /// Of a Txn: the least key that it compares, and writes if it succeeds.
  var racedKey: [UInt8]? {
    guard type === EtcdMessageType.transactionRequest, has("compare") else { return nil }
    let written = messages("success").prefix(EtcdKeys.greatestOperationCount).compactMap {
      ($0.message("request_put") ?? $0.message("request_delete_range"))?.bytes("key")
    }
    return messages("compare").lazy.compactMap(\.onlyKey).filter(written.contains).min {
      $0.lexicographicallyPrecedes($1)
    }
  }

  /// Of a comparison, given the keys of its range.
  func holds(of pairs: [EtcdPair]) -> Bool {
    let (result, target, value, number) = (choice("result"), choice("target"), bytes("value"), comparedNumber)
    func isSo(_ own: Int64, _ wanted: Int64) -> Bool {
      switch result {
      case "EQUAL": own == wanted
      case "GREATER": own > wanted
      case "LESS": own < wanted
      default: own != wanted
      }
    }
    // Of a key that is not there all numbers are 0, and no value is equal to anything.
    if pairs.isEmpty { return target != "VALUE" && isSo(0, number) }
    return pairs.allSatisfy { pair in
      switch target {
      case "VERSION": isSo(pair.version, number)
      case "CREATE": isSo(pair.created, number)
      case "MOD": isSo(pair.modified, number)
      case "LEASE": isSo(pair.lease, number)
      default: isSo(pair.value == value ? 0 : pair.value.lexicographicallyPrecedes(value) ? -1 : 1, 0)
      }
    }
  }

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
