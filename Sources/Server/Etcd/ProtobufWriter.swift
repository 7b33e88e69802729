internal import Encoding

/// Writes fields by their numbers, in the form that EtcdMessage+Protobuf.swift tells of.
struct ProtobufWriter {
  private var output: ByteWriter

  init(capacity: Int) { output = ByteWriter(capacity: capacity) }

  var bytes: [UInt8] { output.bytes }

  /// - Parameter always: also where it is zero, as in a list.
  mutating func add(_ number: Int, _ integer: Int64, always: Bool = false) {
    guard always || integer != 0 else { return }
    output.append(varint: UInt64(number) << 3)
    output.append(varint: UInt64(bitPattern: integer))
  }

  mutating func add(_ number: Int, _ bytes: [UInt8], always: Bool = false) {
    guard always || !bytes.isEmpty else { return }
    output.append(varint: UInt64(number) << 3 | 2)
    output.append(lengthPrefixed: bytes)
  }
}
