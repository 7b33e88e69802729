internal import Platform
internal import Syntax

/// ltxtquery: words that the labels of a path have, in any order: `Europe & (Russia* | !sea@)`. The value is its text as it is
/// printed.
indirect enum LabelSearch {
  case word(LabelWord)
  case not(LabelSearch)
  case and([LabelSearch])
  case or([LabelSearch])

  /// - Throws: syntax_error (42601), name_too_long (42622), statement_too_complex (54001).
  init(_ text: Bytes) throws(SQLError) {
    var reader = LabelReader(text, "ltxtquery")
    self = try LabelSearch.either(&reader)
    guard reader.isAtEnd else { throw LabelSearch.broken }
  }

  private static var broken: SQLError { SQLError(.syntaxError, "syntax error") }

  private static func skipSpace(_ reader: inout LabelReader) {
    while let next = reader.next, TextScan.isSpace(next) { reader.advance() }
  }

  private static func take(_ sign: Unicode.Scalar, _ reader: inout LabelReader) -> Bool {
    skipSpace(&reader)
    return reader.take(UInt8(ascii: sign))
  }

  private static func either(_ reader: inout LabelReader) throws(SQLError) -> LabelSearch {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "ltxtquery is nested too deeply") }
    var parts = [try both(&reader)]
    while take("|", &reader) { parts.append(try both(&reader)) }
    return parts.count == 1 ? parts[0] : .or(parts)
  }

  private static func both(_ reader: inout LabelReader) throws(SQLError) -> LabelSearch {
    var parts = [try operand(&reader)]
    while take("&", &reader) { parts.append(try operand(&reader)) }
    return parts.count == 1 ? parts[0] : .and(parts)
  }

  private static func operand(_ reader: inout LabelReader) throws(SQLError) -> LabelSearch {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "ltxtquery is nested too deeply") }
    if take("!", &reader) { return .not(try operand(&reader)) }
    if take("(", &reader) {
      let inner = try either(&reader)
      guard take(")", &reader) else { throw broken }
      return inner
    }
    guard reader.isAtLabel else { throw SQLError(.syntaxError, "operand syntax error") }
    let word = try LabelWord.read(&reader)
    if reader.isAtLabel { throw SQLError(.syntaxError, "modifiers syntax error") }
    return .word(word)
  }

  static func parse(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: text.count + 16)
    try LabelSearch(text).write(into: &buffer, isOutermost: true)
    return Value(buffer.copied(into: arena))
  }

  private func write(into buffer: inout ByteBuffer, isOutermost: Bool) throws(SQLError) {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "ltxtquery is nested too deeply") }
    switch self {
    case .word(let word): word.write(into: &buffer)
    case .not(let inner):
      buffer.append(UInt8(ascii: "!"))
      if case .word(let word) = inner { return word.write(into: &buffer) }
      buffer.append("( " as StaticString)
      try inner.write(into: &buffer, isOutermost: true)
      buffer.append(" )" as StaticString)
    case .and(let parts):
      for (index, part) in parts.enumerated() {
        if index > 0 { buffer.append(" & " as StaticString) }
        try part.write(into: &buffer, isOutermost: false)
      }
    case .or(let parts):
      // PostgreSQL prints them in pairs: ( a | b ) | c.
      let enclosed = 1..<parts.count - (isOutermost ? 1 : 0)
      for _ in enclosed { buffer.append("( " as StaticString) }
      for (index, part) in parts.enumerated() {
        if index > 0 { buffer.append(" | " as StaticString) }
        try part.write(into: &buffer, isOutermost: false)
        if enclosed.contains(index) { buffer.append(" )" as StaticString) }
      }
    }
  }

  /// Whether the search that a value of type ltxtquery is matches.
  static func matches(_ value: Value, _ path: Value) throws(SQLError) -> Bool {
    let kept = try known.value(value.bytes) { () throws(SQLError) in try Kept(value.bytes) }
    defer { withExtendedLifetime(kept) {} }
    return try kept.search.matches(path)
  }

  /// `@unchecked Sendable`: the search, and the text that its words borrow, are written by the initialiser and only read from then on.
  private final class Kept: @unchecked Sendable {
    private let text: Arena
    let search: LabelSearch
    let sizeBytes: Int

    init(_ bytes: Bytes) throws(SQLError) {
      let text = Arena(initialBytes: max(bytes.count, 64))
      (self.text, sizeBytes) = (text, bytes.count)
      search = try LabelSearch(text.copy(bytes))
    }
  }
  private static let known = PatternCache<Kept> { 32 * $0.sizeBytes }

  private func matches(_ path: Value) throws(SQLError) -> Bool {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "ltxtquery is nested too deeply") }
    switch self {
    case .word(let word):
      guard word.mayBe(in: path.bytes), case let labels = LabelPath(path) else { return false }
      return labels.places.indices.contains { word.matches(labels[$0]) }
    case .not(let inner): return try !inner.matches(path)
    case .and(let parts):
      for part in parts where try !part.matches(path) { return false }
      return true
    case .or(let parts):
      for part in parts where try part.matches(path) { return true }
      return false
    }
  }
}
