// What a large transaction has written before it commits, as it lies in the store of every node.
//
//   key     0F · mark of the transaction · the key that is written
//   value   u8 what was done: 0 nothing, 1 put, 2 deletion; + 16 × the strength of the lock on the key
//           the value of a put
//
// Nobody but the transaction looks there. A batch with the operation `takeStaged` names the interval of one mark: what lies in
// it takes effect at the batch's version, under the keys that are written, and is gone from the interval. Why it is done so:
// Transactions/Staging/StagedWrites.swift.

/// A record of the space in which open transactions leave writes.
@unsafe @frozen
@usableFromInline package struct StagedWrite {
  /// The first byte of all their keys.
  package static let space: UInt8 = 15
  /// Nothing was written; the key is locked.
  @inlinable package static var nothing: UInt8 { 0 }

  /// `nothing`, or a `WriteBatch.Kind`: put or delete.
  @usableFromInline package let kind: UInt8
  /// The lock that the transaction holds; 0: none that is noted here.
  @usableFromInline package let strength: UInt8
  @usableFromInline package let value: UnsafeRawBufferPointer

  /// A record that says nothing.
  @inlinable package init() {
    unsafe kind = unsafe StagedWrite.nothing
    unsafe strength = 0
    unsafe value = UnsafeRawBufferPointer(start: nil, count: 0)
  }

  /// Reads a record; nil if it is none.
  @inlinable package init?(_ bytes: UnsafeRawBufferPointer) {
    guard let head = unsafe bytes.first, head & 15 <= WriteBatch.Kind.delete.rawValue else { return nil }
    unsafe kind = head & 15
    unsafe strength = head >> 4
    unsafe value = UnsafeRawBufferPointer(rebasing: bytes.dropFirst())
  }

  /// The first byte of a record.
  @inlinable package static func head(_ kind: UInt8, strength: UInt8) -> UInt8 { kind | strength << 4 }
}

/// What the keys of one transaction's records begin with.
@usableFromInline package struct StagingMark: Sendable {
  @inlinable package static var sizeBytes: Int { 17 }

  private let version: Version
  private let transaction: UInt64

  package init(_ version: Version, transaction: UInt64) { (self.version, self.transaction) = (version, transaction) }

  package var bytes: [UInt8] {
    var bytes = [UInt8](repeating: 0, count: Self.sizeBytes)
    unsafe bytes.withUnsafeMutableBytes { room in
      // It is not empty, and so has an address.
      var output = unsafe RawWriter(room.baseAddress!)
      unsafe write(to: &output)
    }
    return bytes
  }

  @inline(__always)
  func write(to output: inout RawWriter) {
    unsafe output.append(StagedWrite.space)
    unsafe output.append(integer: version.rawValue.byteSwapped)
    unsafe output.append(integer: transaction.byteSwapped)
  }
}
