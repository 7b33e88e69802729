// A write batch: everything that one transaction writes, encoded once by the thread that commits it, then logged,
// shipped and applied as these very bytes.
//
//   offset  size     field
//   0       1        format: 1, or 2 where an operation takes in what is staged, which older programs do not know
//   1       varint   m, the length of the metadata
//   …       m        metadata: a sequence of (u8 tag | varint length | bytes); unknown tags are skipped
//   …       varint   n, the number of operations
//   …                n operations:
//                      u8 kind: 1 put | 2 delete | 3 delete range | 4 take staged (StagedWrite.swift)
//                      varint length | key           (for a range: its first key)
//                      put:          varint length | value
//                      delete range, take staged: varint length | end   (exclusive)
//
// 1. Keys are not empty and at most `WriteBatch.maximumKeySizeBytes` long; values at most `maximumValueSizeBytes`.
// 2. A batch names a key at most once outside ranges, and a range deletion precedes, in the order of operations, any put
//    that it must not delete: operations apply in order, all at the version of the transaction.
// 3. Bytes after the last operation are an error: a batch is exactly as long as its length says.
//
// In a TXN_GROUP record the payload is, for each transaction in the order of versions: u32 length | batch.

/// Limits and names of the write batch format.
@usableFromInline package enum WriteBatch {
  @inlinable package static var format: UInt8 { 1 }
  /// The format of a batch with `takeStaged`.
  @inlinable package static var stagedFormat: UInt8 { 2 }
  /// The longest key: 64 KiB.
  @inlinable package static var maximumKeySizeBytes: Int { 64 << 10 }
  /// The longest value: 256 MiB.
  @inlinable package static var maximumValueSizeBytes: Int { 256 << 20 }
  /// The longest batch: 1 GiB.
  @inlinable package static var maximumSizeBytes: Int { 1 << 30 }

  /// What an operation does.
  @usableFromInline package enum Kind: UInt8, Sendable {
    case put = 1
    case delete = 2
    case deleteRange = 3
    /// What is staged in an interval takes effect.
    case takeStaged = 4
  }

  /// Tags of the metadata.
  package enum MetadataTag {
    /// The transaction's 128-bit id.
    package static let transactionId: UInt8 = 1
    /// The client session and its sequence number.
    package static let session: UInt8 = 2
    /// The version of the catalog that wrote the rows.
    package static let catalogVersion: UInt8 = 3
    /// Read ranges, for audits.
    package static let readRanges: UInt8 = 4
    /// The batch has keys that name its version, which somebody may wait for (Transactions/Writes/StampedWrites.swift).
    package static let stamped: UInt8 = 5
    /// The storages of tables that a definition has written anew, without a change of a row: u32 each, little endian.
    package static let rewritten: UInt8 = 16
    /// The same for those whose rows the transaction has changed, too.
    package static let replaced: UInt8 = 17
  }
}

/// Builds a write batch in a buffer that is kept between uses.
package struct WriteBatchBuilder: Sendable {
  private var metadata = ByteWriter()
  private var operations = ByteWriter()
  /// The number of operations so far.
  package private(set) var count = 0
  private var takesStaged = false

  package init() {}

  /// The bytes that `encode(into:)` will append, at most.
  package var estimatedSizeBytes: Int { metadata.count + operations.count + 24 }

  package mutating func reserve(sizeBytes: Int) { operations.bytes.reserveCapacity(sizeBytes) }

  /// Forgets everything and keeps the memory.
  package mutating func removeAll() {
    metadata.removeAll()
    operations.removeAll()
    count = 0
    takesStaged = false
  }

  package mutating func addMetadata(tag: UInt8, _ bytes: [UInt8]) {
    metadata.append(tag)
    metadata.append(lengthPrefixed: bytes)
  }

  package mutating func put(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
    operations.append(WriteBatch.Kind.put.rawValue)
    unsafe operations.append(lengthPrefixed: key)
    unsafe operations.append(lengthPrefixed: value)
    count += 1
  }

  package mutating func delete(_ key: UnsafeRawBufferPointer) {
    operations.append(WriteBatch.Kind.delete.rawValue)
    unsafe operations.append(lengthPrefixed: key)
    count += 1
  }

  /// Deletes every key in `start ..< end`.
  package mutating func deleteRange(_ start: UnsafeRawBufferPointer, _ end: UnsafeRawBufferPointer) {
    operations.append(WriteBatch.Kind.deleteRange.rawValue)
    unsafe operations.append(lengthPrefixed: start)
    unsafe operations.append(lengthPrefixed: end)
    count += 1
  }

  /// Has what is staged in `start ..< end` take effect.
  package mutating func takeStaged(_ start: [UInt8], _ end: [UInt8]) {
    operations.append(WriteBatch.Kind.takeStaged.rawValue)
    operations.append(lengthPrefixed: start)
    operations.append(lengthPrefixed: end)
    count += 1
    takesStaged = true
  }

  /// Puts a staged record for `key`, under the mark that `prefix` ends with.
  package mutating func stage(
    _ prefix: [UInt8], _ key: UnsafeRawBufferPointer, _ head: UInt8, _ value: UnsafeRawBufferPointer
  ) {
    // In one step: a load has millions, and each append looks whether the array is shared and has room.
    let (start, keyCount, valueCount) = (operations.count, prefix.count + key.count, 1 + value.count)
    let size = 1 + varintLength(UInt64(keyCount)) + keyCount + varintLength(UInt64(valueCount)) + valueCount
    operations.bytes.append(contentsOf: repeatElement(0, count: size))
    unsafe operations.bytes.withUnsafeMutableBytes { bytes in
      // It has just got some bytes, and so an address.
      var output = unsafe RawWriter(bytes.baseAddress! + start)
      unsafe output.append(WriteBatch.Kind.put.rawValue)
      unsafe output.append(varint: UInt64(keyCount))
      unsafe prefix.withUnsafeBytes { unsafe output.append($0) }
      unsafe output.append(key)
      unsafe output.append(varint: UInt64(valueCount))
      unsafe output.append(head)
      unsafe output.append(value)
    }
    count += 1
  }

  package mutating func put(_ key: [UInt8], _ value: [UInt8]) {
    unsafe key.withUnsafeBytes { key in unsafe value.withUnsafeBytes { unsafe put(key, $0) } }
  }

  package mutating func delete(_ key: [UInt8]) { unsafe key.withUnsafeBytes { unsafe delete($0) } }

  package mutating func deleteRange(_ start: [UInt8], _ end: [UInt8]) {
    unsafe start.withUnsafeBytes { start in unsafe end.withUnsafeBytes { unsafe deleteRange(start, $0) } }
  }

  /// Appends the finished batch to `output`.
  package func encode(into output: inout ByteWriter) {
    encodeHead(into: &output)
    output.append(operations.bytes)
  }

  /// Writes it where there are `estimatedSizeBytes`, and returns its length.
  package func encode(at room: UnsafeMutableRawBufferPointer) -> Int {
    var head = ByteWriter()
    encodeHead(into: &head)
    unsafe room.copyBytes(from: head.bytes)
    unsafe UnsafeMutableRawBufferPointer(rebasing: room[head.count...]).copyBytes(from: operations.bytes)
    return head.count + operations.count
  }

  private func encodeHead(into output: inout ByteWriter) {
    output.append(takesStaged ? WriteBatch.stagedFormat : WriteBatch.format)
    output.append(lengthPrefixed: metadata.bytes)
    output.append(varint: UInt64(count))
  }
}

/// One operation of a batch; the memory is the batch's.
@frozen
@unsafe
@usableFromInline package struct WriteOperation {
  @usableFromInline package let kind: WriteBatch.Kind
  @usableFromInline package let key: UnsafeRawBufferPointer
  /// The value of a put, the exclusive end of an interval, empty for a deletion.
  @usableFromInline package let value: UnsafeRawBufferPointer

  @inlinable
  package init(kind: WriteBatch.Kind, key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
    unsafe self.kind = kind
    unsafe self.key = unsafe key
    unsafe self.value = unsafe value
  }
}

/// Walks over a batch's operations, checking everything; the memory must outlive the reader.
@frozen
@unsafe
@usableFromInline package struct WriteBatchReader {
  @usableFromInline package var reader: ByteReader
  /// The metadata's bytes.
  @usableFromInline package let metadata: UnsafeRawBufferPointer
  /// The number of operations in the whole batch.
  @usableFromInline package let count: Int
  /// Whether an operation may take in what is staged.
  @usableFromInline package let takesStaged: Bool
  @usableFromInline var left: Int

  /// Reads the batch's head.
  package init(_ bytes: UnsafeRawBufferPointer) throws(DecodingError) {
    var reader = unsafe ByteReader(bytes)
    let format = unsafe try reader.readByte()
    guard format == WriteBatch.format || format == WriteBatch.stagedFormat else {
      throw .invalid(offset: 0, reason: "write batch of unknown format \(format)")
    }
    unsafe takesStaged = format == WriteBatch.stagedFormat
    unsafe metadata = unsafe try reader.readLengthPrefixed()
    let announced = unsafe try reader.readVarint()
    // The shortest operation takes three bytes: a larger count cannot be true.
    guard announced <= UInt64(unsafe reader.remaining) / 3 else {
      throw .invalid(offset: unsafe reader.offset, reason: "write batch announces \(announced) operations")
    }
    unsafe self.reader = unsafe reader
    unsafe count = Int(announced)
    unsafe left = Int(announced)
  }

  /// The next operation, or nil after the last.
  @inlinable
  package mutating func next() throws(DecodingError) -> WriteOperation? {
    guard unsafe left > 0 else {
      guard unsafe reader.isAtEnd else {
        throw .invalid(offset: unsafe reader.offset, reason: "bytes after the last operation of a write batch")
      }
      return nil
    }
    unsafe left -= 1
    let start = unsafe reader.offset
    guard let kind = unsafe WriteBatch.Kind(rawValue: try reader.readByte()) else {
      throw .invalid(offset: start, reason: "unknown operation in a write batch")
    }
    let key = unsafe try reader.readLengthPrefixed()
    guard key.count > 0 && key.count <= WriteBatch.maximumKeySizeBytes else {
      throw .invalid(offset: start, reason: "key of \(key.count) bytes in a write batch")
    }
    guard kind != .delete else {
      return unsafe WriteOperation(kind: kind, key: key, value: UnsafeRawBufferPointer(start: nil, count: 0))
    }
    return unsafe WriteOperation(kind: kind, key: key, value: try reader.readLengthPrefixed())
  }
}
