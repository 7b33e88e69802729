// Protobuf's binary form: fields one after the other, each with a tag (number × 8 + form) and, depending on the form,
//
//   0  a number, in groups of 7 bits from the lowest, all but the last with the bit 128
//   1  8 bytes        5  4 bytes
//   2  a length, like a number, and so many bytes: text, a message, or numbers of a list
//
// Unknown fields are skipped: newer clients know more. Of a field that comes twice the last counts.

extension EtcdMessage {
  package var protobuf: [UInt8] {
    var output: [UInt8] = []
    output.reserveCapacity(80)
    write(to: &output)
    return output
  }

  private func write(to output: inout [UInt8]) {
    for (name, value) in fields where !value.isZero {
      guard let number = type.number(of: name) else { continue }
      if case .list(let values) = value {
        for value in values { Self.write(number, value, to: &output) }
      } else {
        Self.write(number, value, to: &output)
      }
    }
  }

  private static func write(_ number: Int, _ value: Value, to output: inout [UInt8]) {
    func write(tag form: UInt64) { Self.write(UInt64(number) << 3 | form, to: &output) }
    func write(_ bytes: some Collection<UInt8>) {
      write(tag: 2)
      Self.write(UInt64(bytes.count), to: &output)
      output += bytes
    }
    switch value {
    case .integer(let value):
      write(tag: 0)
      Self.write(UInt64(bitPattern: value), to: &output)
    case .bool(let value):
      write(tag: 0)
      output.append(value ? 1 : 0)
    case .choice(let place):
      write(tag: 0)
      Self.write(UInt64(place), to: &output)
    case .bytes(let bytes): write(bytes)
    case .text(let text): write(text.utf8)
    case .prepared(let message): write(message.protobuf)
    case .message(let message):
      write(tag: 2)
      let start = output.count
      message.write(to: &output)
      var length: [UInt8] = []
      Self.write(UInt64(output.count - start), to: &length)
      output.insert(contentsOf: length, at: start)
    case .list: preconditionFailure("lists are in no lists")
    }
  }

  private static func write(_ number: UInt64, to output: inout [UInt8]) {
    var rest = number
    while rest >= 0x80 {
      output.append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    output.append(UInt8(rest))
  }

  /// Reads what a client sent.
  package init(_ type: EtcdMessageType, protobuf: [UInt8]) throws(EtcdError) {
    var reader = ProtobufReader(protobuf)
    self = try reader.message(type, upTo: protobuf.count, depth: 0)
  }
}

private struct ProtobufReader {
  private static let greatestDepth = 32
  /// An empty message takes two bytes on its way, and many more here.
  private static let greatestMessageCount = 10_000

  private let bytes: [UInt8]
  private var position = 0
  private var messageCount = 0

  init(_ bytes: [UInt8]) { self.bytes = bytes }

  mutating func message(
    _ type: EtcdMessageType, upTo end: Int, depth: Int
  ) throws(EtcdError) -> EtcdMessage {
    messageCount += 1
    guard depth < Self.greatestDepth, messageCount <= Self.greatestMessageCount else {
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
