internal import Platform
internal import Syntax

/// The parts of a document that are text to search: json_to_tsvector's filter.
struct JSONParts: OptionSet {
  let rawValue: Int
  static let string = JSONParts(rawValue: 1)
  static let numeric = JSONParts(rawValue: 2)
  static let boolean = JSONParts(rawValue: 4)
  static let key = JSONParts(rawValue: 8)
  static let all: JSONParts = [.string, .numeric, .boolean, .key]

  init(rawValue: Int) { self.rawValue = rawValue }

  /// Reads `"all"` or `["string", "key"]`.
  ///
  /// - Throws: invalid_parameter_value (22023).
  init(filter: Value) throws(SQLError) {
    let hint = "Possible values are: \"string\", \"numeric\", \"boolean\", \"key\", and \"all\"."
    self = []
    let document = try JSONFunctions.parse(filter)
    let items: [JSON]
    switch document {
    case .array(let list): items = list
    case .object:
      throw SQLError(.invalidParameterValue, "wrong flag type, only arrays and scalars are allowed")
    default: items = [document]
    }
    for item in items {
      guard case .string(let name) = item else {
        throw SQLError(.invalidParameterValue, "flag array element is not a string", hint: hint)
      }
      switch name.lowercased() {
      case "all": formUnion(.all)
      case "key": formUnion(.key)
      case "string": formUnion(.string)
      case "numeric": formUnion(.numeric)
      case "boolean": formUnion(.boolean)
      default: throw SQLError(.invalidParameterValue, "wrong flag in flag array: \"\(name)\"", hint: hint)
      }
    }
  }
}

extension JSON {
  /// Calls `body` with the texts of the chosen parts, in their order.
  func forEach(_ parts: JSONParts, _ body: (String) throws(SQLError) -> Void) throws(SQLError) {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "the document is nested too deeply") }
    switch self {
    case .null: break
    case .bool(let value): if parts.contains(.boolean) { try body(value ? "true" : "false") }
    case .number(let text): if parts.contains(.numeric) { try body(text) }
    case .string(let text): if parts.contains(.string) { try body(text) }
    case .array(let items): for item in items { try item.forEach(parts, body) }
    case .object(let members):
      for (key, value) in members {
        if parts.contains(.key) { try body(key) }
        try value.forEach(parts, body)
      }
    }
  }

  /// The document with every string value changed.
  func mappingStrings(_ body: (String) throws(SQLError) -> String) throws(SQLError) -> JSON {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "the document is nested too deeply") }
    switch self {
    case .string(let text): return .string(try body(text))
    case .array(let items): return .array(try items.map { (item) throws(SQLError) in try item.mappingStrings(body) })
    case .object(let members):
      return .object(
        try members.map { (member) throws(SQLError) in (member.key, try member.value.mappingStrings(body)) })
    default: return self
    }
  }
}
