// Messages of a call, one after the other:
//
//   offset  size  content
//        0     1  1: compressed, which is refused
//        1     4  length, its highest byte first
//        5     …  the message

/// Takes messages out of the bytes that a client sends.
struct GRPCFrames {
  static let prefixSizeBytes = 5

  var greatestMessageSizeBytes = 2 << 20
  private var bytes: [UInt8] = []
  private var start = 0

  mutating func append(_ more: some Collection<UInt8>) {
    bytes.removeSubrange(..<start)
    start = 0
    bytes += more
  }

  private var length: Int? {
    guard bytes.count - start >= Self.prefixSizeBytes else { return nil }
    return bytes[(start + 1)..<(start + Self.prefixSizeBytes)].reduce(0) { $0 << 8 | Int($1) }
  }

  /// Whether there is something for `next`: a message, or what is wrong with one.
  var hasNext: Bool {
    guard let length else { return false }
    return length > greatestMessageSizeBytes || bytes.count - start - Self.prefixSizeBytes >= length
  }

  /// Nothing is left, not even a part of a message.
  var isEmpty: Bool { start == bytes.count }

  /// The next message; nil: more has to come first.
  mutating func next() throws(GRPCStatus) -> [UInt8]? {
    guard hasNext, let length else { return nil }
    guard length <= greatestMessageSizeBytes else {
      let most = greatestMessageSizeBytes
      throw .exhausted("a message may have " + (most < 1 << 20 ? "\(most >> 10) KiB" : "\(most >> 20) MiB"))
    }
    guard bytes[start] == 0 else { throw .unimplemented("compressed messages are not read: send them as they are") }
    let begin = start + Self.prefixSizeBytes
    start = begin + length
    return Array(bytes[begin..<start])
  }

  /// Appends a message for a client. It may come in two parts: the first is told to many, and is not copied for each before.
  static func append(_ first: [UInt8], _ second: [UInt8] = [], to bytes: inout [UInt8]) {
    let length = UInt32(first.count + second.count)
    bytes.append(0)
    unsafe withUnsafeBytes(of: length.bigEndian) { unsafe bytes.append(contentsOf: $0) }
    bytes.append(contentsOf: first)
    bytes.append(contentsOf: second)
  }
}
