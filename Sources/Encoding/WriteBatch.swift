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
  /// With room behind them: a load has millions, and an array takes long to grow by a few bytes.
  private var operations = ByteWriter()
  private var operationsSizeBytes = 0
  /// The number of operations so far.
  package private(set) var count = 0
  private var takesStaged = false

  package init() {}

  /// The bytes that `encode(into:)` will append, at most.
  package var estimatedSizeBytes: Int { metadata.count + operationsSizeBytes + 24 }

  package mutating func reserve(sizeBytes: Int) { operations.bytes.reserveCapacity(sizeBytes) }

  /// Forgets everything and keeps the memory.
  package mutating func removeAll() {
    metadata.removeAll()
    operationsSizeBytes = 0
    count = 0
    takesStaged = false
  }

  package mutating func addMetadata(tag: UInt8, _ bytes: [UInt8]) {
    metadata.append(tag)
    metadata.append(lengthPrefixed: bytes)
  }

  /// - Parameter sizeBytes: of the key and the value that `write` gives, without their lengths.
  @inline(__always)
  private mutating func add(_ kind: WriteBatch.Kind, sizeBytes: Int, _ write: (inout RawWriter) -> Void) {
    // No varint has more than ten bytes.
    let (start, most) = (operationsSizeBytes, 21 + sizeBytes)
    if start + most > operations.count { grow(to: start + most) }
    operationsSizeBytes = unsafe operations.bytes.withUnsafeMutableBytes { bytes in
      // It has room, and so an address.
      let base = unsafe bytes.baseAddress.unsafelyUnwrapped
      var output = unsafe RawWriter(base + start)
      unsafe output.append(kind.rawValue)
      unsafe write(&output)
      return unsafe output.count(from: base)
    }
    count += 1
  }

  @inline(never)
  private mutating func grow(to sizeBytes: Int) {
    let size = sizeBytes + min(operationsSizeBytes, 4096)
    if size > 2 * operations.bytes.capacity { reserve(sizeBytes: size) }
    operations.append(zeros: size - operations.count)
  }

  private mutating func add(_ kind: WriteBatch.Kind, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
    unsafe add(kind, sizeBytes: key.count + value.count) { output in
      unsafe output.append(lengthPrefixed: key)
      unsafe output.append(lengthPrefixed: value)
    }
  }

  package mutating func put(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
    unsafe add(.put, key, value)
  }

  package mutating func delete(_ key: UnsafeRawBufferPointer) {
    unsafe add(.delete, sizeBytes: key.count) { unsafe $0.append(lengthPrefixed: key) }
  }

  /// Deletes every key in `start ..< end`.
  package mutating func deleteRange(_ start: UnsafeRawBufferPointer, _ end: UnsafeRawBufferPointer) {
    unsafe add(.deleteRange, start, end)
  }

  /// Has what is staged in `start ..< end` take effect.
  package mutating func takeStaged(_ start: [UInt8], _ end: [UInt8]) {
    unsafe start.withUnsafeBytes { start in unsafe end.withUnsafeBytes { unsafe add(.takeStaged, start, $0) } }
    takesStaged = true
  }

  /// Puts a staged record for `key`, and returns `estimatedSizeBytes`: to ask for that copies the builder.
  package mutating func stage(
    _ mark: StagingMark, _ key: UnsafeRawBufferPointer, _ head: UInt8, _ value: UnsafeRawBufferPointer
  ) -> Int {
    let (keyCount, valueCount) = (StagingMark.sizeBytes + key.count, 1 + value.count)
    unsafe add(.put, sizeBytes: keyCount + valueCount) { output in
      unsafe output.append(varint: UInt64(keyCount))
      unsafe mark.write(to: &output)
      unsafe output.append(few: key)
      unsafe output.append(varint: UInt64(valueCount))
      unsafe output.append(head)
      unsafe output.append(few: value)
    }
    return estimatedSizeBytes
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
    output.bytes += operations.bytes[..<operationsSizeBytes]
  }

  /// Writes it where there are `estimatedSizeBytes`, and returns its length.
  package func encode(at room: UnsafeMutableRawBufferPointer) -> Int {
    var head = ByteWriter()
    encodeHead(into: &head)
    unsafe room.copyBytes(from: head.bytes)
    unsafe UnsafeMutableRawBufferPointer(rebasing: room[head.count...]).copyBytes(
      from: operations.bytes[..<operationsSizeBytes])
    return head.count + operationsSizeBytes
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
