// Reads JSON text that nobody has checked yet, token by token, with PostgreSQL's errors.

internal import Platform
internal import Syntax

struct JSONReader {
  private let text: Bytes
  /// jsonb has no place for \u0000.
  private let isBinary: Bool
  private var at = 0
  var meter = StopMeter()

  init(_ text: Bytes, isBinary: Bool) { (self.text, self.isBinary) = (text, isBinary) }

  // MARK: Structure

  /// What kind of value comes next; it is not taken yet.
  mutating func kind(_ depth: Int) throws(SQLError) -> JSONKind {
    guard depth < JSONText.depthLimit else { throw JSONText.tooDeep() }
    skipSpace()
    try meter.spend(16)
    guard at < text.count else { throw unexpected("JSON value") }
    return JSONKind(text[at])
  }

  /// Takes the opening bracket; false, and the closing one too, where nothing is between them.
  mutating func open(_ kind: JSONKind) -> Bool {
    at += 1
    return !take(kind == .object ? "}" : "]")
  }

  /// Takes a comma, or the closing bracket.
  mutating func hasMore(_ kind: JSONKind) throws(SQLError) -> Bool {
    if take(",") { return true }
    if take(kind == .object ? "}" : "]") { return false }
    throw unexpected(kind == .object ? "\",\" or \"}\"" : "\",\" or \"]\"")
  }

  /// A member's name, as `string` gives it, and the colon.
  mutating func key(isFirst: Bool, _ arena: Arena? = nil) throws(SQLError) -> (text: Bytes, isPlain: Bool) {
    skipSpace()
    guard at < text.count, text[at] == 0x22 else { throw unexpected(isFirst ? "string or \"}\"" : "string") }
    let key = try string(arena)
    guard take(":") else { throw unexpected("\":\"") }
    return key
  }

  mutating func end() throws(SQLError) {
    skipSpace()
    guard at == text.count else { throw unexpected("end of input") }
  }

  @inline(__always) private mutating func take(_ mark: UnicodeScalar) -> Bool {
    skipSpace()
    guard at < text.count, text[at] == UInt8(ascii: mark) else { return false }
    at += 1
    return true
  }

  @inline(__always) private mutating func skipSpace() {
    while at < text.count, text[at] == 32 || text[at] == 10 || text[at] == 13 || text[at] == 9 { at += 1 }
  }

  // MARK: Values

  /// Checks a value.
  mutating func pass(_ depth: Int) throws(SQLError) {
    switch try kind(depth) {
    case .string: _ = try string(nil)
    case .number: _ = try number()
    case .null, .boolean: _ = try word()
    case let kind:
      var isFirst = true
      while try isFirst ? open(kind) : hasMore(kind) {
        if kind == .object { _ = try key(isFirst: isFirst) }
        try pass(depth + 1)
        isFirst = false
      }
    }
  }

  mutating func tree(_ depth: Int, _ arena: Arena = Arena(initialBytes: 64)) throws(SQLError) -> JSON {
    switch try kind(depth) {
    case .string: return .string(try string(arena).text.string)
    case .number: return .number(try number().string)
    case .null, .boolean:
      let word = try word()
      return word[0] == UInt8(ascii: "n") ? .null : .bool(word.count == 4)
    case .array:
      var items: [JSON] = []
      while try items.isEmpty ? open(.array) : hasMore(.array) { items.append(try tree(depth + 1, arena)) }
      return .array(items)
    case .object:
      var members: [(key: String, value: JSON)] = []
      while try members.isEmpty ? open(.object) : hasMore(.object) {
        let key = try key(isFirst: members.isEmpty, arena).text.string
        members.append((key, try tree(depth + 1, arena)))
      }
      return .object(members)
    }
  }

  /// true, false or null.
  mutating func word() throws(SQLError) -> Bytes {
    let word = token()
    let head = word.count >= 4 ? word.load(0, as: UInt32.self) : 0
    let isKnown =
      word.count == 4
      ? head == 0x6575_7274 || head == 0x6c6c_756e : word.count == 5 && head == 0x736c_6166 && word[4] == 0x65
    guard isKnown else { throw unexpected("JSON value") }
    at += word.count
    return word
  }

  mutating func number() throws(SQLError) -> Bytes {
    let start = at
    if text[at] == 45 { at += 1 }
    let first = at
    while at < text.count, TextScan.isDigit(text[at]) { at += 1 }
    var isValid = at > first && !(text[first] == 48 && at - first > 1)
    if at < text.count, text[at] == UInt8(ascii: ".") {
      at += 1
      let fraction = at
      while at < text.count, TextScan.isDigit(text[at]) { at += 1 }
      isValid = isValid && at > fraction
    }
    if at < text.count, text[at] | 0x20 == UInt8(ascii: "e") {
      at += 1
      if at < text.count, text[at] == 45 || text[at] == 43 { at += 1 }
      let exponent = at
      while at < text.count, TextScan.isDigit(text[at]) { at += 1 }
      isValid = isValid && at > exponent
    }
    if at < text.count, TextScan.isLetter(text[at]) || text[at] == 95 { isValid = false }
    guard isValid else {
      while at < text.count, TextScan.isLetter(text[at]) || TextScan.isDigit(text[at]) { at += 1 }
      throw invalid("Token \"\(text[start..<at].string)\" is invalid.")
    }
    return text[start..<at]
  }

  /// The characters of a string, and whether they stand so between its quotes. If not they are put into `arena`; without one
  /// the string is only checked.
  @inline(__always) mutating func string(_ arena: Arena?) throws(SQLError) -> (text: Bytes, isPlain: Bool) {
    let (start, end) = (at + 1, JSONText.plainEnd(text, at + 1))
    guard end < text.count, text[end] == 0x22 else { return (try escapedString(arena), false) }
    try meter.spend((end - start) >> 3)
    at = end + 1
    return (text[start..<end], true)
  }

  private mutating func escapedString(_ arena: Arena?) throws(SQLError) -> Bytes {
    at += 1
    var buffer = ByteBuffer(capacity: 32)
    while true {
      let end = JSONText.plainEnd(text, at)
      buffer.append(text[at..<end])
      at = end
      guard at < text.count else { throw invalid("Token \"\(text.string.suffix(40))\" is invalid.") }
      let byte = text[at]
      at += 1
      try meter.spend(16)
      if byte == 0x22 { return arena?.copy(buffer.bytes) ?? .empty }
      if byte < 0x20 {
        throw invalid("Character with value 0x\(byte < 16 ? "0" : "")\(String(byte, radix: 16)) must be escaped.")
      }
      guard at < text.count else { throw invalid("The input string ended unexpectedly.") }
      let escape = text[at]
      at += 1
      switch escape {
      case 0x22, 0x5c, 0x2f: buffer.append(escape)
      case UInt8(ascii: "b"): buffer.append(8 as UInt8)
      case UInt8(ascii: "f"): buffer.append(12 as UInt8)
      case UInt8(ascii: "n"): buffer.append(10 as UInt8)
      case UInt8(ascii: "r"): buffer.append(13 as UInt8)
      case UInt8(ascii: "t"): buffer.append(9 as UInt8)
      case UInt8(ascii: "u"):
        var unit = try hex()
        if unit == 0 {
          if !isBinary { buffer.append("\u{fffd}"); continue }
          throw SQLError(
            .untranslatableCharacter, "unsupported Unicode escape sequence",
            detail: "\\u0000 cannot be converted to text.")
        }
        if unit & 0xfc00 == 0xd800 {
          guard at + 1 < text.count, text[at] == 0x5c, text[at + 1] == UInt8(ascii: "u") else {
            throw invalid("Unicode low surrogate must follow a high surrogate.")
          }
          at += 2
          let low = try hex()
          guard low & 0xfc00 == 0xdc00 else { throw invalid("Unicode low surrogate must follow a high surrogate.") }
          unit = 0x10000 + (unit & 0x3ff) << 10 + (low & 0x3ff)
        } else if unit & 0xfc00 == 0xdc00 {
          throw invalid("Unicode low surrogate must follow a high surrogate.")
        }
        if let scalar = UnicodeScalar(UInt32(unit)) { buffer.append(String(Character(scalar))) }
      default:
        throw invalid("Escape sequence \"\\\(String(UnicodeScalar(escape)))\" is invalid.")
      }
    }
  }

  private mutating func hex() throws(SQLError) -> Int {
    var value = 0
    for _ in 0..<4 {
      guard at < text.count, let digit = TextScan.hexValue(text[at]) else {
        throw invalid("\"\\u\" must be followed by four hexadecimal digits.")
      }
      value = value << 4 | Int(digit)
      at += 1
    }
    return value
  }

  // MARK: Errors

  private func token() -> Bytes {
    guard at < text.count else { return .empty }
    var end = at
    if TextScan.isLetter(text[at]) || TextScan.isDigit(text[at]) || text[at] >= 0x80 {
      while end < text.count,
        TextScan.isLetter(text[end]) || TextScan.isDigit(text[end]) || text[end] == 95 || text[end] >= 0x80
      {
        end += 1
      }
    } else {
      end += 1
    }
    return text[at..<end]
  }

  private func invalid(_ detail: String) -> SQLError {
    SQLError(.invalidText, "invalid input syntax for type json", detail: detail)
  }
  private func unexpected(_ wanted: String) -> SQLError {
    guard at < text.count else { return invalid("The input string ended unexpectedly.") }
    let found = token().string
    let isKnown =
      ["{", "}", "[", "]", ",", ":", "true", "false", "null"].contains(found) || found.hasPrefix("\"")
      || found.utf8.first.map(TextScan.isDigit) == true
    if !isKnown { return invalid("Token \"\(found)\" is invalid.") }
    return invalid("Expected \(wanted), but found \"\(found)\".")
  }
}

/// What a value is, by its first byte. In the order of jsonb.
enum JSONKind: UInt8 {
  case null, string, number, boolean, array, object

  @inline(__always) init(_ first: UInt8) {
    switch first {
    case UInt8(ascii: "{"): self = .object
    case UInt8(ascii: "["): self = .array
    case 0x22: self = .string
    case UInt8(ascii: "-"), 48...57: self = .number
    case UInt8(ascii: "t"), UInt8(ascii: "f"): self = .boolean
    default: self = .null
    }
  }

  /// Of text that was checked.
  @inline(__always) init(_ text: Bytes) { self.init(text.first { !TextScan.isSpace($0) } ?? 0) }

  var isScalar: Bool { self != .array && self != .object }

  var name: String {
    switch self {
    case .null: "null"
    case .string: "string"
    case .number: "number"
    case .boolean: "boolean"
    case .array: "array"
    case .object: "object"
    }
  }
}
