package import Encoding

/// Makes records: compresses the payload, hashes it and writes the header, straight into the memory from which the record
/// is written and shipped.
///
/// Compression is tried on each record; where it saves less than a tenth the payload stays raw and the next 16 records
/// are not tried: data that does not compress (hashes, pictures) should not cost a trial each time.
package struct RecordBuilder: Sendable {
  /// Payloads shorter than this are not worth a trial: a block of 4 KiB holds them either way.
  package static let smallestTrialSizeBytes = 256
  static let skippedAfterFailure = 16
  static let alwaysTriedSizeBytes = 4 << 20
  /// These are tried at four places first, each twice as long as LZ4 looks back. They fit between nodes either way.
  private static let sampledSizesBytes = alwaysTriedSizeBytes...32 << 20
  private static let sampleSizeBytes = 128 << 10

  private var skip = 0
  package init() {}

  /// The most bytes that a record with `count` payload bytes can take.
  package static func bound(_ count: Int) -> Int { RecordHeader.sizeBytes + count }

  /// Writes the record of `header` and the raw `payload` to the start of `memory`, which must have
  /// `bound(payload.count)` bytes; fills in the header's lengths, codec and hash, and returns its chain value.
  package mutating func build(
    _ header: inout RecordHeader, payload: UnsafeRawBufferPointer, into memory: UnsafeMutableRawBufferPointer
  ) -> Hash128 {
    precondition(payload.count <= RecordHeader.maximumRawSizeBytes)
    precondition(memory.count >= Self.bound(payload.count))
    let room = unsafe UnsafeMutableRawBufferPointer(
      rebasing: memory[RecordHeader.sizeBytes..<RecordHeader.sizeBytes + payload.count])
    header.rawSizeBytes = UInt32(payload.count)
    if let compressed = unsafe compress(payload, into: room) {
      header.codec = .lz4
      header.storedSizeBytes = UInt32(compressed)
    } else {
      unsafe room.copyMemory(from: payload)
      header.codec = .raw
      header.storedSizeBytes = UInt32(payload.count)
    }
    header.payloadHash = unsafe Hash128(
      of: UnsafeRawBufferPointer(rebasing: room[0..<Int(header.storedSizeBytes)]))
    return unsafe header.encode(into: UnsafeMutableRawBufferPointer(rebasing: memory[0..<RecordHeader.sizeBytes]))
  }

  private mutating func compress(_ payload: UnsafeRawBufferPointer, into room: UnsafeMutableRawBufferPointer) -> Int? {
    guard payload.count >= Self.smallestTrialSizeBytes else { return nil }
    // Between nodes a record has a largest size, which this one may keep to only if it is compressed.
    guard skip == 0 || payload.count >= Self.alwaysTriedSizeBytes else {
      skip -= 1
      return nil
    }
    func trial(_ part: Range<Int>) -> Int? {
      unsafe LZ4Codec.compress(
        UnsafeRawBufferPointer(rebasing: payload[part]),
        into: UnsafeMutableRawBufferPointer(rebasing: room[0..<part.count - part.count / 10]))
    }
    let step = payload.count / 4
    let isPromising =
      !Self.sampledSizesBytes.contains(payload.count)
      || (1...4).contains { trial($0 * step - Self.sampleSizeBytes..<$0 * step) != nil }
    if isPromising, let size = trial(0..<payload.count) { return size }
    skip = Self.skippedAfterFailure
    return nil
  }
}
