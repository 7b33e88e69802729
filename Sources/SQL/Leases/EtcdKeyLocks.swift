internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// What a Txn of etcd's has compared must still be so at its revision. Serializable would let it come before an earlier commit,
// and FOR SHARE locks only rows that are there.

extension SQLSession {
  /// synod_lock_etcd_keys(): locks keys of etcd.kv, existing or not, until the transaction ends. Later statements at read
  /// committed see them as they stay.
  ///
  /// - Parameters:
  ///   - end: as in etcd's requests: empty for one key, a zero byte for all that follow.
  ///   - isExclusive: of one key. Ranges always are.
  func lockEtcdKeys(from first: Value, to end: Value, isExclusive: Bool) throws(SQLError) {
    guard let transaction, let table = try rights().catalog.etcdTable("kv"), let keys = table.primaryIndex?.keys,
      keys.count == 1, keys[0].type.id == .bytea
    else { throw SQLError(.undefinedTable, "there is no table etcd.kv with a primary key of type bytea") }
    try require(anyOf: [.update, .delete], onEtcd: "kv")
    guard try lockTable(table) else {
      throw SQLError(.serializationFailure, "could not serialize access: etcd.kv was altered meanwhile")
    }
    func stored(_ key: Value) -> [UInt8] {
      var bytes = ByteBuffer()
      bytes.append(KeySpace.prefix(table.storage))
      KeyCodec.append(key, keys[0].keyColumn, to: &bytes)
      return bytes.array
    }
    // No row has a longer one.
    let lower = Array(stored(first).prefix(1 << 16))
    try sqlErrors { () throws(TransactionError) in
      guard end.bytes.count > 0 else { return _ = try transaction.lock(lower, isExclusive ? .update : .share, .wait) }
      let upper = end.bytes.array == [0] ? KeySpace.range(table.storage).upper : stored(end)
      guard upper.map(lower.lexicographicallyPrecedes) ?? true else { return }
      try transaction.lock(KeyRange(lower: lower, upper: upper))
    }
  }
}
