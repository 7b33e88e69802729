internal import Encoding
internal import Platform
package import Storage

// Reads of single keys. They go to the engine without counting a reference to it, which the manager has: where a row is in
// memory, counting would be a tenth of what it costs to read it.

extension TransactionManager {
  /// `Engine.get`.
  @inline(__always)
  func get(
    _ key: UnsafeRawBufferPointer, at snapshot: Version, abridged: Bool = false, _ pin: inout ReadPin
  ) throws(StorageError) -> UnsafeRawBufferPointer? {
    unsafe try unretainedEngine.withUncounted { (engine) throws(StorageError) in
      unsafe try engine.get(key, at: snapshot, abridged: abridged, &pin)
    }
  }

  /// `Engine.newestVersion`.
  @inline(__always)
  func newestVersion(
    of key: UnsafeRawBufferPointer, after floor: Version, _ pin: inout ReadPin
  ) throws(StorageError) -> Version? {
    unsafe try unretainedEngine.withUncounted { (engine) throws(StorageError) in
      unsafe try engine.newestVersion(of: key, after: floor, &pin)
    }
  }

  /// What the entries of a range take on the disk and in memtables, in bytes; nil where that cannot be read.
  package func sizeBytes(of range: KeyRange) -> UInt64? { try? engine.sizeBytes(of: range) }

  /// Calls `body` with the newest committed value of `key`, where it lies, if there is one.
  ///
  /// One read needs no transaction, whatever the isolation level. It depends on the last transaction that wrote the key, and
  /// the next one that writes it comes behind the read; but those two are in this order anyway, since the second overwrites
  /// what the first wrote. So the read is never what closes a cycle of dependencies.
  ///
  /// - Returns: false, without a call, where it takes a transaction to know: there are other nodes to ask, or the tables are
  ///   damaged.
  package func readAlone(
    _ key: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) throws -> Void
  ) throws -> Bool {
    guard gate == nil else { return false }
    let hold = unsafe unretainedEngine.withUncounted { $0.retainVisible() }
    defer { unsafe unretainedEngine.withUncounted { $0.release(hold) } }
    var pin = ReadPin()
    defer { pin.reset() }
    let value: UnsafeRawBufferPointer?
    do throws(StorageError) { unsafe value = try get(key, at: hold.version, &pin) } catch { return false }
    if let value = unsafe value { unsafe try body(value) }
    return true
  }
}
