package import Encoding
internal import Storage

extension Transaction {
  /// The version at which the value of `key` in this transaction's snapshot was committed; nil for a key that the
  /// transaction has written itself, whose version is not known before it commits.
  package func rowVersion(of key: [UInt8]) throws(TransactionError) -> Version? {
    let snapshot = try snapshot
    if try !isUnchanged(key, since: snapshot) { return nil }
    return unsafe try withBytes(key) { (key) throws(TransactionError) in
      try reading { () throws(StorageError) in unsafe try manager.engine.version(of: key, at: snapshot) }
    }
  }
}
