internal import Syntax
internal import Values
internal import Wire

// Proto3's JSON: names as in the definition or in camel case, long numbers are texts, and bytes are base64.

extension EtcdMessage {
  package var json: JSONValue { .object(jsonMembers) }

  var jsonMembers: [(String, JSONValue)] {
    fields.filter { !$0.value.isZero }.map { ($0.name, json($0.name, $0.value)) }
  }

  private func decoded(_ name: String, _ bytes: [UInt8]) -> EtcdMessage {
    guard case .message(let inner) = type.field(name)?.kind else {
      preconditionFailure("\(type.name).\(name) is no message")
    }
    return EtcdMessage(inner(), own: bytes)
  }

  private func json(_ name: String, _ value: Value) -> JSONValue {
    switch value {
    case .integer(let value): .text(String(value))
    case .bool(let value): .bool(value)
    case .bytes(let value): .text(Base64.encode(value))
    case .text(let value): .text(value)
    case .choice(let place): .text(chosen(name, place))
    case .message(let message): message.json
    case .encoded(let bytes): decoded(name, bytes).json
    case .list(let values): .array(values.map { json(name, $0) })
    }
  }

  /// Reads what a client sent; nothing is an empty message.
  package init(_ type: EtcdMessageType, json body: [UInt8]) throws(EtcdError) {
    let json: JSON
    do throws(SQLError) {
      json = try Bytes.with(body.isEmpty ? Array("{}".utf8) : body) { (text) throws(SQLError) in
        try JSONText.parse(text)
      }
    } catch {
      throw .invalid("the body is no JSON: \(error.message)")
    }
    try self.init(type, json, "the body")
  }

  private init(_ type: EtcdMessageType, _ json: JSON, _ name: String) throws(EtcdError) {
    guard case .object(let members) = json else { throw .invalid("\(name) is no object") }
    self.init(type)
    for member in members {
      guard let field = type.field(plainName: EtcdMessageType.Field.plain(member.key)) else { continue }
      if case .null = member.value { continue }
      guard field.isList else {
        set(field, try Self.value(field, member.value))
        continue
      }
      guard case .array(let items) = member.value else { throw .invalid("\(field.name) is no list") }
      for item in items { set(field, try Self.value(field, item)) }
    }
  }

  private static func value(_ field: EtcdMessageType.Field, _ json: JSON) throws(EtcdError) -> Value {
    switch (field.kind, json) {
    case (.integer, .string(let text)), (.integer, .number(let text)):
      guard let value = Int64(text) else { throw .invalid("\(field.name) is no whole number: \(text.prefix(40))") }
      return .integer(value)
    case (.integer, _): throw .invalid("\(field.name) is no number")
    case (.bool, .bool(let value)): return .bool(value)
    case (.bool, _): throw .invalid("\(field.name) is neither true nor false")
    case (.bytes, .string(let text)): return .bytes(try bytes(field.name, text))
    case (.bytes, _): throw .invalid("\(field.name) is no text in base64")
    case (.text, .string(let text)): return .text(text)
    case (.text, _): throw .invalid("\(field.name) is no text")
    case (.choice(let names), _):
      if case .string(let text) = json, let place = names.firstIndex(of: text) { return .choice(place) }
      if case .number(let text) = json, let place = Int(text), names.indices.contains(place) { return .choice(place) }
      throw .invalid("\(field.name) is one of \(names.joined(separator: ", "))")
    case (.message(let type), _): return .message(try EtcdMessage(type(), json, field.name))
    }
  }

  /// Some encoders leave the padding out, or write the alphabet for addresses.
  private static func bytes(_ name: String, _ text: String) throws(EtcdError) -> [UInt8] {
    var plain = text.utf8.filter { $0 != UInt8(ascii: "=") }.map {
      $0 == UInt8(ascii: "-") ? UInt8(ascii: "+") : $0 == UInt8(ascii: "_") ? UInt8(ascii: "/") : $0
    }
    while plain.count % 4 != 0 { plain.append(UInt8(ascii: "=")) }
    guard let bytes = Base64.decode(plain) else { throw .invalid("\(name) is not base64") }
    return bytes
  }
}
