// upper, lower and initcap: scalar by scalar. Mappings to several scalars are not applied, as in C.

internal import Platform
internal import Syntax

enum LetterCase {
  case upper, lower

  /// For the characters of two bytes (Latin, Greek, Cyrillic, …): the standard library makes a string for each answer.
  private static let uppers = (0..<0x800).map { LetterCase.upper.lookedUp($0) }
  private static let lowers = (0..<0x800).map { LetterCase.lower.lookedUp($0) }

  private func lookedUp(_ value: UInt32) -> UInt32 {
    guard let own = UnicodeScalar(value)?.properties else { return value }
    let mapping = (self == .upper ? own.uppercaseMapping : own.lowercaseMapping).unicodeScalars
    return mapping.count == 1 ? mapping[mapping.startIndex].value : value
  }

  /// Appends the character at `at` in this case, and returns where the next one begins.
  @inline(__always) private func append(_ text: Bytes, _ at: Int, to buffer: inout ByteBuffer) -> Int {
    let byte = text[at]
    if byte < 0x80 {
      buffer.append(self == .lower ? TextScan.lower(byte) : byte &- 97 < 26 ? byte & 0xdf : byte)
      return at &+ 1
    }
    let (value, next) = text.scalar(at: at)
    let mapped = value < 0x800 ? (self == .upper ? Self.uppers : Self.lowers)[Int(value)] : lookedUp(value)
    if mapped != value, let scalar = UnicodeScalar(mapped) {
      UTF8.encode(scalar) { buffer.append($0) }
    } else {
      buffer.append(text[at..<next])
    }
    return next
  }

  func applied(to text: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: text.count)
    var meter = StopMeter()
    var at = 0
    while at < text.count {
      try meter.spend(4)
      guard at + 8 <= text.count, let word = applied(toASCII: text.load(at, as: UInt64.self)) else {
        at = append(text, at, to: &buffer)
        continue
      }
      buffer.append(little: word)
      at += 8
    }
    return Value(buffer.copied(into: arena))
  }

  /// Eight bytes at once; nil unless all are ASCII.
  @inline(__always)
  private func applied(toASCII word: UInt64) -> UInt64? {
    let ones: UInt64 = 0x0101_0101_0101_0101
    guard word & (ones << 7) == 0 else { return nil }
    let first = UInt64(self == .lower ? UInt8(ascii: "A") : UInt8(ascii: "a"))
    // A byte's sum reaches its highest bit from the first letter on; the other sum from behind the last.
    let letters = (word &+ ones &* (128 - first)) & ~(word &+ ones &* (128 - first - 26)) & (ones << 7)
    return word ^ (letters >> 2)
  }

  /// The first letter of each word in capitals, the others small.
  static func capitalised(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: text.count)
    var (at, inWord) = (0, false)
    var meter = StopMeter()
    while at < text.count {
      try meter.spend(16)
      let (byte, (value, next)) = (text[at], text.scalar(at: at))
      var isWord = TextScan.isLetter(byte) || TextScan.isDigit(byte)
      if byte >= 0x80, let own = UnicodeScalar(value)?.properties {
        isWord = own.isAlphabetic || own.numericType != nil
      }
      if isWord { _ = (inWord ? lower : upper).append(text, at, to: &buffer) } else { buffer.append(text[at..<next]) }
      (at, inWord) = (next, isWord)
    }
    return Value(buffer.copied(into: arena))
  }
}
