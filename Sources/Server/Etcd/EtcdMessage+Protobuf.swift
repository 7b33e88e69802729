// Protobuf's binary form: fields one after the other, each with a tag (number × 8 + form) and, depending on the form,
//
//   0  a number, in groups of 7 bits from the lowest, all but the last with the bit 128
//   1  8 bytes        5  4 bytes
//   2  a length, like a number, and so many bytes: text, a message, or numbers of a list
//
// Unknown fields are skipped: newer clients know more. Of a field that comes twice the last counts.

extension EtcdMessage {
  package var protobuf: [UInt8] {
    var writer = ProtobufWriter(capacity: fields.reduce(0) { $0 + $1.value.roughSizeBytes })
    for field in fields where !field.value.isZero {
      if let number = type.number(of: field.name) { Self.write(number, field.value, to: &writer) }
    }
    return writer.bytes
  }

  private static func write(_ number: Int, _ value: Value, to writer: inout ProtobufWriter) {
    switch value {
    case .integer(let value): writer.add(number, value, always: true)
    case .bool(let value): writer.add(number, value ? 1 : 0, always: true)
    case .choice(let place): writer.add(number, Int64(place), always: true)
    case .bytes(let bytes), .encoded(let bytes): writer.add(number, bytes, always: true)
    case .text(let text): writer.add(number, Array(text.utf8), always: true)
    case .message(let message): writer.add(number, message.protobuf, always: true)
    case .list(let values): for value in values { write(number, value, to: &writer) }
    }
  }

  /// Reads what a client sent.
  package init(_ type: EtcdMessageType, protobuf: [UInt8]) throws(EtcdError) {
    var reader = ProtobufReader(protobuf)
    self = try reader.message(type, upTo: protobuf.count, depth: 0)
  }

  /// Reads what the gateway has written, which may have any number of parts.
  init(_ type: EtcdMessageType, own protobuf: [UInt8]) {
    var reader = ProtobufReader(protobuf)
    reader.greatestMessageCount = .max
    do { self = try reader.message(type, upTo: protobuf.count, depth: 0) } catch {
      preconditionFailure("\(type.name) was not written as its type says: \(error.message)")
    }
  }
}

extension EtcdMessage.Value {
  fileprivate var roughSizeBytes: Int {
    switch self {
    case .bytes(let bytes), .encoded(let bytes): bytes.count + 6
    case .list(let values): values.reduce(0) { $0 + $1.roughSizeBytes }
    case .integer, .bool, .choice, .text, .message: 16
    }
  }
}

private struct ProtobufReader {
  private static let greatestDepth = 32
  /// An empty message takes two bytes on its way, and many more here.
  var greatestMessageCount = 10_000

  private let bytes: [UInt8]
  private var position = 0
  private var messageCount = 0

  init(_ bytes: [UInt8]) { self.bytes = bytes }

  mutating func message(
    _ type: EtcdMessageType, upTo end: Int, depth: Int
  ) throws(EtcdError) -> EtcdMessage {
    messageCount += 1
    guard depth < Self.greatestDepth, messageCount <= greatestMessageCount else {
      throw .invalid("\(type.name) has too many parts")
    }
    var message = EtcdMessage(type)
    while position < end {
      let tag = try number(end)
      let (number, form) = (tag >> 3, Int(tag & 7))
      guard number > 0, number < 1 << 29 else { throw .invalid("\(type.name) has a field of the number \(number)") }
      guard let field = type.field(Int(number)) else {
        try skip(form, type, end)
        continue
      }
      if field.isList, form == 2, field.isNumber {
        let end = try length(end)
        while position < end { message.set(field, try value(field, 0, end, depth)) }
      } else {
        message.set(field, try value(field, form, end, depth))
      }
    }
    return message
  }

  private mutating func value(
    _ field: EtcdMessageType.Field, _ form: Int, _ end: Int, _ depth: Int
  ) throws(EtcdError) -> EtcdMessage.Value {
    guard form == (field.isNumber ? 0 : 2) else { throw .invalid("\(field.name) does not come in the form \(form)") }
    switch field.kind {
    case .integer: return .integer(Int64(bitPattern: try number(end)))
    case .bool: return .bool(try number(end) != 0)
    case .choice(let names):
      let place = try number(end)
      guard place < names.count else { throw .invalid("\(field.name) is one of \(names.joined(separator: ", "))") }
      return .choice(Int(place))
    case .bytes: return .bytes(Array(try take(end)))
    case .text:
      guard let text = String(validating: try take(end), as: UTF8.self) else {
        throw .invalid("\(field.name) is not UTF-8")
      }
      return .text(text)
    case .message(let type): return .message(try message(type(), upTo: try length(end), depth: depth + 1))
    }
  }

  private mutating func number(_ end: Int) throws(EtcdError) -> UInt64 {
    var result: UInt64 = 0
    for shift in stride(from: 0, to: 64, by: 7) {
      guard position < end else { throw .invalid("a message ends within a number") }
      let byte = bytes[position]
      position += 1
      result |= UInt64(byte & 0x7F) << UInt64(shift)
      if byte < 0x80 { return result }
    }
    throw .invalid("a number has more than 64 bits")
  }

  /// Where the content ends whose length comes here.
  private mutating func length(_ end: Int) throws(EtcdError) -> Int {
    let count = try number(end)
    guard count <= UInt64(end - position) else { throw .invalid("a field is longer than its message") }
    return position + Int(count)
  }

  private mutating func take(_ end: Int) throws(EtcdError) -> ArraySlice<UInt8> {
    let end = try length(end)
    defer { position = end }
    return bytes[position..<end]
  }

  private mutating func skip(_ form: Int, _ type: EtcdMessageType, _ end: Int) throws(EtcdError) {
    switch form {
    case 0: _ = try number(end)
    case 2: _ = try take(end)
    case 1, 5:
      let count = form == 1 ? 8 : 4
      guard end - position >= count else { throw .invalid("a message ends within a field") }
      position += count
    default: throw .invalid("\(type.name) has a field in the form \(form)")
    }
  }
}

extension EtcdMessageType.Field {
  fileprivate var isNumber: Bool {
    switch kind {
    case .integer, .bool, .choice: true
    case .bytes, .text, .message: false
    }
  }
}
