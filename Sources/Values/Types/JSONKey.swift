internal import Syntax

// A jsonb document in a key. Its bytes are in the order of `JSONOrder.compare`:
//
//   document   0x00 the empty array, which as a document comes before all; else as an item
//   item       0x01 null   0x02 string: its bytes (never 0x00), then 0x00   0x03 number, see `NumericKey`   0x04 boolean: 0x00 or 0x01
//              0x05 array: how many items (4 bytes), the items
//              0x06 object: how many members (4 bytes), for each its name as a string's bytes, and its value
enum JSONKey {
  private static let emptyArray: UInt8 = 0
  private enum Mark: UInt8 { case null = 1, string, number, bool, array, object }

  static func append(_ value: Value, to buffer: inout ByteBuffer) {
    let json = (try? JSONText.parse(value.bytes)) ?? .null
    if case .array(let items) = json, items.isEmpty { return buffer.append(emptyArray) }
    append(json, Arena(initialBytes: 256), &buffer)
  }

  private static func append(_ json: JSON, _ arena: Arena, _ buffer: inout ByteBuffer) {
    switch json {
    case .null: buffer.append(Mark.null.rawValue)
    case .string(let text): append(text, .string, &buffer)
    case .number(let digits):
      buffer.append(Mark.number.rawValue)
      let number = try? Bytes.with(digits) { (bytes) throws(SQLError) in try NumericText.parse(bytes, arena) }
      NumericKey.append(number ?? .numericNaN, to: &buffer)
    case .bool(let value):
      buffer.append(Mark.bool.rawValue)
      buffer.append(value ? 1 as UInt8 : 0)
    case .array(let items):
      buffer.append(Mark.array.rawValue)
      buffer.append(big: UInt32(items.count))
      for item in items { append(item, arena, &buffer) }
    case .object(let members):
      buffer.append(Mark.object.rawValue)
      buffer.append(big: UInt32(members.count))
      for member in members {
        append(member.key, nil, &buffer)
        append(member.value, arena, &buffer)
      }
    }
  }

  private static func append(_ text: String, _ mark: Mark?, _ buffer: inout ByteBuffer) {
    if let mark { buffer.append(mark.rawValue) }
    buffer.append(text)
    buffer.append(0 as UInt8)
  }

  /// A document that compares equal: how many zeros ended its numbers is not in the key.
  static func decode(_ key: Bytes, _ offset: inout Int, _ arena: Arena) throws(SQLError) -> Value {
    var json = JSON.array([])
    if offset < key.count, key[offset] == emptyArray { offset += 1 } else { json = try item(key, &offset, arena, 0) }
    var buffer = ByteBuffer(capacity: 64)
    JSONText.write(json, into: &buffer, spaced: true)
    return Value(buffer.copied(into: arena))
  }

  private static func item(
    _ key: Bytes, _ offset: inout Int, _ arena: Arena, _ depth: Int
  ) throws(SQLError) -> JSON {
    guard depth <= JSONText.depthLimit, let mark = Mark(rawValue: try KeyCodec.integer(key, &offset, UInt8.self)) else {
      throw KeyCodec.damaged()
    }
    switch mark {
    case .null: return .null
    case .string: return .string(try text(key, &offset))
    case .number:
      var digits = ByteBuffer(capacity: 32)
      NumericText.write(try NumericKey.decode(key, &offset, scale: nil, arena), into: &digits)
      return .number(digits.string)
    case .bool: return .bool(try KeyCodec.integer(key, &offset, UInt8.self) != 0)
    case .array:
      var items: [JSON] = []
      for _ in 0..<(try KeyCodec.integer(key, &offset, UInt32.self)) {
        items.append(try item(key, &offset, arena, depth + 1))
      }
      return .array(items)
    case .object:
      var members: [(key: String, value: JSON)] = []
      for _ in 0..<(try KeyCodec.integer(key, &offset, UInt32.self)) {
        let name = try text(key, &offset)
        members.append((key: name, value: try item(key, &offset, arena, depth + 1)))
      }
      return .object(members)
    }
  }

  private static func text(_ key: Bytes, _ offset: inout Int) throws(SQLError) -> String {
    guard let end = key.firstIndex(of: 0 as UInt8, from: offset) else { throw KeyCodec.damaged() }
    defer { offset = end + 1 }
    return key[offset..<end].string
  }
}
