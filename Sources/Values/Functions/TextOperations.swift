// What the functions of TextFunctions.swift do.

internal import Platform
internal import Syntax

package enum TextFunctions {
  /// `n` copies of a text. What is there is doubled, so that a short text many times takes few copies.
  static func repeated(_ text: Bytes, _ n: Int, _ arena: Arena) throws(SQLError) -> Bytes {
    let total = text.count * n
    return try unsafe arena.build(capacity: total) { (start) throws(SQLError) in
      unsafe start.copyMemory(from: text.start, byteCount: text.count)
      var count = text.count
      while count < total {
        let more = min(count, total - count)
        unsafe (start + count).copyMemory(from: start, byteCount: more)
        count += more
      }
      return total
    }
  }

  /// The most bytes of one value.
  static let limit = 0x3fff_ffff

  /// Asked before a value of `count` bytes is made.
  static func checkLength(_ count: Int) throws(SQLError) {
    guard count <= limit else { throw SQLError(.programLimit, "requested length too large") }
    try StatementMemory.require(count)
  }
  static func negativeLength() -> SQLError {
    SQLError(SQLState(rawValue: "22011"), "negative substring length not allowed")
  }

  static func joined(_ parts: [Bytes], _ arena: Arena) throws(SQLError) -> Value {
    let total = parts.reduce(0) { $0 + $1.count }
    try checkLength(total)
    let result = try unsafe arena.build(capacity: total) { (start) throws(SQLError) in
      var at = 0
      for part in parts {
        unsafe (start + at).copyMemory(from: part.start, byteCount: part.count)
        at += part.count
      }
      return at
    }
    return Value(result)
  }

  /// The first place of `needle` at or after `from`. Where much of it is found at many places this takes time.
  static func find(_ needle: Bytes, in text: Bytes, from: Int = 0) throws(SQLError) -> Int? {
    guard needle.count > 1 else { return text.firstIndex(of: needle, from: from) }
    var meter = StopMeter()
    var at = from
    while let candidate = text.firstIndex(of: needle[0], from: at), candidate + needle.count <= text.count {
      if text[candidate..<candidate + needle.count].equals(needle) { return candidate }
      try meter.spend(1 + needle.count >> 4)
      at = candidate + 1
    }
    return nil
  }

  static func position(_ text: Bytes, _ needle: Bytes) throws(SQLError) -> Value {
    guard let at = try find(needle, in: text) else { return Value(0) }
    return Value(TextScan.characterCount(text.prefix(at)) + 1)
  }

  static func substring(_ text: Bytes, from: Int64, count: Int64?) throws(SQLError) -> Value {
    if let count, count < 0 { throw negativeLength() }
    let start = max(0, from - 1)
    let first = TextScan.byteOffset(ofCharacter: Int(start), in: text)
    guard let count else { return Value(text.dropFirst(first)) }
    let characters = from - 1 + count - start
    guard characters > 0 else { return Value(Bytes.empty) }
    let rest = text.dropFirst(first)
    return Value(rest.prefix(TextScan.byteOffset(ofCharacter: Int(characters), in: rest)))
  }

  static func splitPart(_ text: Bytes, _ separator: Bytes, _ n: Int) throws(SQLError) -> Value {
    guard n != 0 else { throw SQLError(.invalidParameterValue, "field position must not be zero") }
    guard !separator.isEmpty else { return Value(n == 1 || n == -1 ? text : .empty) }
    var index = n
    if n < 0 {
      var fields = 1
      var at = 0
      while let found = try find(separator, in: text, from: at) {
        fields += 1
        at = found + separator.count
      }
      index = fields + n + 1
      if index < 1 { return Value(Bytes.empty) }
    }
    var at = 0
    while index > 1 {
      guard let found = try find(separator, in: text, from: at) else { return Value(Bytes.empty) }
      at = found + separator.count
      index -= 1
    }
    return Value(text[at..<(try find(separator, in: text, from: at) ?? text.count)])
  }

  static func pad(_ text: Bytes, _ width: Int, _ fill: Bytes, left: Bool, _ arena: Arena) throws(SQLError) -> Value {
    let width = max(0, width)
    let count = TextScan.characterCount(text)
    if count >= width { return Value(text.prefix(TextScan.byteOffset(ofCharacter: width, in: text))) }
    if fill.isEmpty { return Value(text) }
    try checkLength(width * 4)
    var buffer = ByteBuffer(capacity: text.count + width)
    if !left { buffer.append(text) }
    let fillCount = TextScan.characterCount(fill)
    var missing = width - count
    var meter = StopMeter()
    while missing >= fillCount {
      try meter.spend()
      buffer.append(fill)
      missing -= fillCount
    }
    buffer.append(fill.prefix(TextScan.byteOffset(ofCharacter: missing, in: fill)))
    if left { buffer.append(text) }
    return Value(buffer.copied(into: arena))
  }

  static func overlay(_ text: Bytes, _ new: Bytes, _ from: Int64, _ count: Int64, _ arena: Arena) throws(SQLError)
    -> Value
  {
    guard from > 0 else { throw negativeLength() }
    let (end, overflow) = from.addingReportingOverflow(count)
    guard !overflow, end <= Int64(Int32.max) else { throw CompiledExpression.intRange(Intrinsic.Width.int32.rawValue) }
    let head = text.prefix(TextScan.byteOffset(ofCharacter: Int(from) - 1, in: text))
    let tail = text.dropFirst(TextScan.byteOffset(ofCharacter: Int(max(end - 1, 0)), in: text))
    return try joined([head, new, tail], arena)
  }

  /// Drops characters of `set` from the ends.
  static func trim(_ text: Bytes, _ set: Bytes, left: Bool, right: Bool) throws(SQLError) -> Bytes {
    var (start, end) = (0, text.count)
    var meter = StopMeter()
    func isInSet(_ from: Int, _ to: Int) -> Bool {
      if to - from == 1 { return set.firstIndex(of: text[from]) != nil }
      return set.firstIndex(of: text[from..<to]) != nil
    }
    while left, start < end {
      let length = min(TextScan.characterLength(text[start]), end - start)
      try meter.spend(1 + set.count)
      guard isInSet(start, start + length) else { break }
      start += length
    }
    while right, end > start {
      var from = end - 1
      while from > start, text[from] & 0xc0 == 0x80 { from -= 1 }
      try meter.spend(1 + set.count)
      guard isInSet(from, end) else { break }
      end = from
    }
    return text[start..<end]
  }

  static func replace(_ text: Bytes, _ from: Bytes, _ to: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    guard !from.isEmpty, var found = try find(from, in: text) else { return Value(text) }
    var buffer = ByteBuffer(capacity: text.count)
    var at = 0
    var meter = StopMeter()
    while true {
      try meter.spend(16)
      buffer.append(text[at..<found])
      buffer.append(to)
      try checkLength(buffer.count)
      at = found + from.count
      guard let next = try find(from, in: text, from: at) else { break }
      found = next
    }
    buffer.append(text[at..<text.count])
    return Value(buffer.copied(into: arena))
  }

  /// Puts for each character of `from` the one at its place in `to`, or nothing. Of equal characters the first counts.
  static func translate(_ text: Bytes, _ from: Bytes, _ to: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var ascii = [Bytes?](repeating: nil, count: 128)
    var others: [UInt32: Bytes] = [:]
    var meter = StopMeter()
    var (at, rest) = (0, to)
    while at < from.count {
      try meter.spend(16)
      let (value, next) = from.scalar(at: at)
      let new = rest.isEmpty ? rest : rest.prefix(rest.scalar(at: 0).next)
      if value < 128 { ascii[Int(value)] = ascii[Int(value)] ?? new } else { others[value] = others[value] ?? new }
      (at, rest) = (next, rest.dropFirst(new.count))
    }
    var buffer = ByteBuffer(capacity: text.count)
    var copied = 0
    at = 0
    while at < text.count {
      try meter.spend(4)
      let (value, next) = text.scalar(at: at)
      if let new = value < 128 ? ascii[Int(value)] : others[value] {
        buffer.append(text[copied..<at])
        buffer.append(new)
        try checkLength(buffer.count)
        copied = next
      }
      at = next
    }
    buffer.append(text.dropFirst(copied))
    return Value(buffer.copied(into: arena))
  }

  /// The characters from the last to the first.
  static func reversed(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: text.count)
    var meter = StopMeter()
    var end = text.count
    while end > 0 {
      try meter.spend()
      var start = end - 1
      while start > 0, text[start] & 0xc0 == 0x80 { start -= 1 }
      buffer.append(text[start..<end])
      end = start
    }
    return Value(buffer.copied(into: arena))
  }

  package static func quotedLiteral(_ text: String) -> String {
    var buffer = ByteBuffer(capacity: text.utf8.count + 8)
    Bytes.with(text) { quote(literal: $0, into: &buffer) }
    return buffer.string
  }

  package static func quotedIdentifier(_ text: String) -> String {
    var buffer = ByteBuffer(capacity: text.utf8.count + 8)
    Bytes.with(text) { quote(identifier: $0, into: &buffer) }
    return buffer.string
  }

  static func quotedLiteral(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: text.count + 8)
    quote(literal: text, into: &buffer)
    try checkLength(buffer.count)
    return Value(buffer.copied(into: arena))
  }

  private static func quote(literal text: Bytes, into buffer: inout ByteBuffer) {
    if text.firstIndex(of: 0x5c as UInt8) != nil { buffer.append(UInt8(ascii: "E")) }
    buffer.append(UInt8(ascii: "'"))
    for byte in text {
      if byte == UInt8(ascii: "'") || byte == 0x5c { buffer.append(byte) }
      buffer.append(byte)
    }
    buffer.append(UInt8(ascii: "'"))
  }

  private static func quote(identifier text: Bytes, into buffer: inout ByteBuffer) {
    let isPlain =
      !text.isEmpty && !TextScan.isDigit(text[0])
      && text.allSatisfy { $0 &- 97 < 26 || $0 == 95 || TextScan.isDigit($0) } && !reservedWords.contains(text.string)
    if isPlain { return buffer.append(text) }
    buffer.append(0x22 as UInt8)
    for byte in text {
      if byte == 0x22 { buffer.append(byte) }
      buffer.append(byte)
    }
    buffer.append(0x22 as UInt8)
  }

  /// Words that are not identifiers without quotes.
  static let reservedWords: Set<String> = Set(
    """
    all analyse analyze and any array as asc asymmetric authorization between bigint binary bit boolean both case cast char \
    character check coalesce collate collation column concurrently constraint create cross current_catalog current_date \
    current_role current_schema current_time current_timestamp current_user dec decimal default deferrable desc distinct do \
    else end except exists extract false fetch float for foreign freeze from full grant greatest group grouping having ilike \
    in initially inner inout int integer intersect interval into is isnull join lateral leading least left like limit \
    localtime localtimestamp national natural nchar none normalize not notnull null nullif numeric offset on only or order \
    out outer overlaps overlay placing position precision primary real references returning right row select session_user \
    setof similar smallint some substring symmetric table tablesample then time timestamp to trailing treat trim true union \
    unique user using values varchar variadic verbose when where window with xmlattributes xmlconcat xmlelement xmlexists \
    xmlforest xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable
    """.split(separator: " ").map(String.init))

  /// format('%s %I %L %1$s %-10s', …).
  static func format(_ pattern: Bytes, _ values: TextArguments, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: pattern.count + 96)
    var at = 0
    var next = 0
    func fail(_ message: String, hint: String? = nil) -> SQLError {
      SQLError(.invalidParameterValue, message, hint: hint)
    }
    func end() -> SQLError {
      fail("unterminated format() type specifier", hint: "For a single \"%\" use \"%%\".")
    }
    while at < pattern.count {
      let byte = pattern[at]
      at += 1
      guard byte == UInt8(ascii: "%") else {
        buffer.append(byte)
        continue
      }
      guard at < pattern.count else { throw end() }
      if pattern[at] == UInt8(ascii: "%") {
        buffer.append(byte)
        at += 1
        continue
      }
      var position: Int? = nil
      if let (n, stop) = TextScan.unsignedInt(pattern, at, limit: 1 << 20), stop < pattern.count,
        pattern[stop] == UInt8(ascii: "$")
      {
        guard n > 0 else { throw fail("format specifies argument 0, but arguments are numbered from 1") }
        position = n - 1
        at = stop + 1
      }
      var alignLeft = false
      if at < pattern.count, pattern[at] == UInt8(ascii: "-") {
        alignLeft = true
        at += 1
      }
      var width = 0
      if let (n, stop) = TextScan.unsignedInt(pattern, at, limit: 1 << 28) {
        width = n
        at = stop
      } else if at < pattern.count, pattern[at] == UInt8(ascii: "*") {
        at += 1
        // `*2$`: the width is that argument, and the value the one behind it if nothing else is said.
        if let (n, stop) = TextScan.unsignedInt(pattern, at, limit: 1 << 20) {
          guard stop < pattern.count, pattern[stop] == UInt8(ascii: "$") else {
            throw fail("width argument position must be ended by \"$\"")
          }
          guard n > 0 else { throw fail("format specifies argument 0, but arguments are numbered from 1") }
          next = n - 1
          at = stop + 1
        }
        guard next < values.count else { throw fail("too few arguments for format()") }
        let number = try values.text(next).map { (text) throws(SQLError) in
          try TypeCodec.parseInt(text, Int64(Int32.min), Int64(Int32.max), "integer")
        }
        width = Int(number ?? 0)
        if width < 0 {
          alignLeft = true
          width = -width
        }
        next += 1
      }
      guard at < pattern.count else { throw end() }
      let kind = pattern[at]
      at += 1
      guard kind == UInt8(ascii: "s") || kind == UInt8(ascii: "I") || kind == UInt8(ascii: "L") else {
        throw fail(
          "unrecognized format() type specifier \"\(String(UnicodeScalar(kind)))\"",
          hint: "For a single \"%\" use \"%%\".")
      }
      let index = position ?? next
      guard index < values.count else { throw fail("too few arguments for format()") }
      next = index + 1
      let start = buffer.count
      if kind == UInt8(ascii: "s") {
        try values.write(index, into: &buffer)
      } else if let text = try values.text(index) {
        if kind == UInt8(ascii: "L") {
          quote(literal: text, into: &buffer)
        } else {
          quote(identifier: text, into: &buffer)
        }
      } else if kind == UInt8(ascii: "L") {
        buffer.append("NULL" as StaticString)
      } else {
        throw SQLError(SQLState(rawValue: "22004"), "null values cannot be formatted as an SQL identifier")
      }
      let missing = width == 0 ? 0 : max(0, width - TextScan.characterCount(buffer.bytes.dropFirst(start)))
      try checkLength(buffer.count + missing)
      guard missing > 0 else { continue }
      let text = arena.copy(buffer.bytes.dropFirst(start))
      buffer.truncate(to: start)
      if !alignLeft { buffer.append(repeating: 32, count: missing) }
      buffer.append(text)
      if alignLeft { buffer.append(repeating: 32, count: missing) }
    }
    return Value(buffer.copied(into: arena))
  }
}

/// Arguments of any types that count by their text, which is made where it is needed.
struct TextArguments {
  let values: Arguments
  let types: [TypeID]
  /// How many arguments come before them.
  let skipped: Int
  let arena: Arena
  let format: TextFormat

  var count: Int { values.count - skipped }

  func text(_ index: Int) throws(SQLError) -> Bytes? {
    let (value, type) = (values[skipped + index], types[skipped + index])
    if value.isNull { return nil }
    return type == .text ? value.bytes : try TypeCodec.text(value, type, arena, format)
  }

  /// Nothing for a null.
  func write(_ index: Int, into buffer: inout ByteBuffer) throws(SQLError) {
    let value = values[skipped + index]
    guard !value.isNull else { return }
    try TextFunctions.checkLength(buffer.count + value.bytes.count)
    try TypeCodec.format(value, types[skipped + index], into: &buffer, format)
  }

  /// Those that are not null.
  func joined(by separator: Bytes) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: 128)
    var isFirst = true
    for index in 0..<count where !values[skipped + index].isNull {
      if !isFirst { buffer.append(separator) }
      isFirst = false
      try write(index, into: &buffer)
    }
    try TextFunctions.checkLength(buffer.count)
    return Value(buffer.copied(into: arena))
  }
}
