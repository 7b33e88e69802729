package import Encoding
internal import Storage

extension Transaction {
  /// The version at which the value of `key` in this transaction's snapshot was committed; nil for a key that the
  /// transaction has written itself, whose version is not known before it commits.
  ///
  /// - Parameter newer: what `newerVersion` has said, where the newest value was read instead.
  package func rowVersion(of key: [UInt8], newer: Version?) throws(TransactionError) -> Version? {
    let snapshot = try snapshot
    if try !isUnchanged(key, since: snapshot) { return nil }
    if let newer { return newer }
    return unsafe try withBytes(key) { (key) throws(TransactionError) in
      try reading { () throws(StorageError) in unsafe try manager.engine.version(of: key, at: snapshot) }
    }
  }

  /// The version of what `getLatest` gives, if another transaction has committed it behind the snapshot.
  package func newerVersion(of key: UnsafeRawBufferPointer) throws(TransactionError) -> Version? {
    guard isolation == .readCommitted else { return nil }
    return unsafe try newestVersion(of: key, after: try snapshot)
  }
}
