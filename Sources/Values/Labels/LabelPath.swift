internal import Syntax

// ltree: a path of labels, `top.science.astronomy`. The value is its text. The dot is below every character of a label, so that
// the order of the bytes is that of the paths, and what is below a path stands behind it. A path without labels is empty.

extension TypeID {
  // As hstore, the types have numbers that no object gets.
  package static let ltree = TypeID(0x2000_0006)
  package static let lquery = TypeID(0x2000_0008)
  package static let ltxtquery = TypeID(0x2000_000a)
}

/// The labels of a path, borrowed from its text.
package struct LabelPath {
  static let dot = UInt8(ascii: ".")
  static let mostLabels = 65_535
  static let mostCharacters = 1000

  let text: Bytes
  let places: [Range<Int>]

  init(_ value: Value) {
    text = value.bytes
    var places: [Range<Int>] = []
    places.reserveCapacity(8)
    var start = 0
    while start < text.count {
      let end = text.firstIndex(of: LabelPath.dot, from: start) ?? text.count
      places.append(start..<end)
      start = end + 1
    }
    self.places = places
  }

  var count: Int { places.count }
  subscript(_ place: Int) -> Bytes { text[places[place]] }

  // MARK: Parts

  /// Whether the path of a text is another's, or below it.
  static func starts(_ text: Bytes, with other: Bytes) -> Bool {
    guard !other.isEmpty, text.starts(with: other) else { return other.isEmpty }
    return text.count == other.count || text[other.count] == dot
  }

  /// The labels from `start` up to `end`, which may lie behind the last.
  func part(_ start: Int, _ end: Int) throws(SQLError) -> Value {
    guard start >= 0, end >= start, start < count else {
      throw SQLError(.invalidParameterValue, "invalid positions")
    }
    return Value(slice(start, min(end, count)))
  }

  private func slice(_ start: Int, _ end: Int) -> Bytes {
    start >= end ? .empty : text[places[start].lowerBound..<places[end - 1].upperBound]
  }

  /// Where `other` first stands in the path, from `start` on.
  func place(of other: LabelPath, from start: Int) -> Int? {
    guard other.count > 0, other.count <= count - start else { return nil }
    return (start...count - other.count).first { place in
      other.places.indices.allSatisfy { self[place + $0].equals(other[$0]) }
    }
  }

  /// The longest path above all of them; nil where there is none.
  static func ancestor(of paths: [LabelPath]) -> Value? {
    guard let first = paths.first, paths.allSatisfy({ $0.count > 0 }) else { return nil }
    var shared = first.count - 1
    for path in paths.dropFirst() {
      let most = min(shared, path.count - 1)
      shared = (0..<most).first { !first[$0].equals(path[$0]) } ?? most
    }
    return Value(first.slice(0, shared))
  }

  static func join(_ a: Value, _ b: Value, _ arena: Arena) throws(SQLError) -> Value {
    if a.bytes.isEmpty { return b }
    if b.bytes.isEmpty { return a }
    let count = LabelPath(a).count + LabelPath(b).count
    guard count <= mostLabels else {
      throw SQLError(
        .programLimit, "number of ltree levels (\(count)) exceeds the maximum allowed (\(mostLabels))")
    }
    var buffer = ByteBuffer(capacity: a.bytes.count + b.bytes.count + 1)
    buffer.append(a.bytes)
    buffer.append(dot)
    buffer.append(b.bytes)
    return Value(buffer.copied(into: arena))
  }

  /// The first text behind a path and all that is below it: `/` follows the dot.
  package static let behind = ScalarFunction("ltree_behind", [.ltree], returns: .ltree) { (a, c) throws(SQLError) in
    var buffer = ByteBuffer(capacity: a[0].bytes.count + 1)
    buffer.append(a[0].bytes)
    buffer.append(a[0].bytes.isEmpty ? 0xff : dot + 1)
    return Value(buffer.copied(into: c.arena))
  }

  // MARK: Text

  static func parse(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    let count = text.reduce(1) { $0 + ($1 == dot ? 1 : 0) }
    guard count <= mostLabels else {
      throw SQLError(
        .programLimit, "number of ltree labels (\(count)) exceeds the maximum allowed (\(mostLabels))")
    }
    var reader = LabelReader(text, "ltree")
    while !reader.isAtEnd {
      _ = try reader.label()
      guard !reader.isAtEnd else { break }
      try reader.skip(dot)
      if reader.isAtEnd { throw reader.unexpectedEnd }
    }
    return Value(arena.copy(text))
  }
}

/// Reads labels and what stands between them, with PostgreSQL's errors.
struct LabelReader {
  let text: Bytes
  let type: String
  private(set) var place = 0
  /// In characters, from 1.
  private(set) var position = 1

  init(_ text: Bytes, _ type: String) {
    self.text = text
    self.type = type
  }

  var isAtEnd: Bool { place >= text.count }
  var next: UInt8? { isAtEnd ? nil : text[place] }
  var unexpectedEnd: SQLError { SQLError(.syntaxError, "\(type) syntax error", detail: "Unexpected end of input.") }
  func unexpected(_ detail: String? = nil) -> SQLError {
    SQLError(.syntaxError, "\(type) syntax error at character \(position)", detail: detail)
  }

  mutating func advance() {
    place += min(max(1, TextScan.characterLength(text[place])), text.count - place)
    position += 1
  }

  mutating func take(_ byte: UInt8) -> Bool {
    guard next == byte else { return false }
    advance()
    return true
  }

  mutating func skip(_ byte: UInt8) throws(SQLError) {
    if isAtEnd { throw unexpectedEnd }
    guard take(byte) else { throw unexpected() }
  }

  /// Letters, digits and underscores.
  var isAtLabel: Bool {
    guard let next else { return false }
    if next < 0x80 { return TextScan.isLetter(next) || TextScan.isDigit(next) || next == UInt8(ascii: "_") }
    let length = min(TextScan.characterLength(next), text.count - place)
    guard let scalar = text[place..<place + length].string.unicodeScalars.first else { return false }
    return scalar.properties.isAlphabetic || scalar.properties.numericType != nil
  }

  mutating func label() throws(SQLError) -> Bytes {
    guard isAtLabel else { throw unexpected() }
    let (start, first) = (place, position)
    while isAtLabel { advance() }
    guard position - first <= LabelPath.mostCharacters else {
      throw SQLError(
        .nameTooLong, "label string is too long",
        detail:
          "Label length is \(position - first), must be at most \(LabelPath.mostCharacters), at character \(position).")
    }
    return text[start..<place]
  }

  mutating func number() throws(SQLError) -> Int? {
    guard let first = next, TextScan.isDigit(first) else { return nil }
    var number = 0
    while let digit = next, TextScan.isDigit(digit) {
      number = min(number * 10 + Int(digit - 48), Int(Int32.max))
      advance()
    }
    return number
  }
}
