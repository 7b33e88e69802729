internal import Syntax

// Ranges as text: `[1,5)`, `(,"2024-01-01 00:00:00"]`, `empty`; multiranges: `{[1,3),[5,7)}`. And both in binary form:
//
//   range        the flags of `RangeSet`, then for each end that there is its length (Int32) and its binary form
//   multirange   Int32 the number of ranges, then for each its length (Int32) and its binary form

enum RangeText {
  private static func malformed(_ text: Bytes, _ type: TypeID, _ detail: String) -> SQLError {
    let kind = type == RangeType.of(type)?.id ? "range" : "multirange"
    return SQLError(.invalidText, "malformed \(kind) literal: \"\(text.string)\"", detail: detail)
  }

  private static func skipSpaces(_ text: Bytes, _ at: inout Int) {
    while at < text.count, TextScan.isSpace(text[at]) { at += 1 }
  }
  private static func isEmptyWord(_ text: Bytes, _ at: Int) -> Bool {
    at + 5 <= text.count && TextScan.abbreviates(text[at..<at + 5], "empty")
  }

  /// - Throws: invalid_text_representation (22P02), or what reading an end throws.
  static func parse(_ text: Bytes, _ type: TypeID, _ arena: Arena, _ format: TextFormat) throws(SQLError) -> Value {
    guard let range = RangeType.of(type) else { throw RangeSet.damaged() }
    if type == range.id { return RangeSet.range(try span(text, range, arena, format), range, arena) }
    return try RangeSet.joined(range, try spans(text, range, arena, format)).multirange(arena)
  }

  private static func span(
    _ text: Bytes, _ type: RangeType, _ arena: Arena, _ format: TextFormat
  ) throws(SQLError) -> Span? {
    func bad(_ detail: String) -> SQLError { malformed(text, type.id, detail) }
    var at = 0
    skipSpaces(text, &at)
    if isEmptyWord(text, at) {
      at += 5
      skipSpaces(text, &at)
      guard at == text.count else { throw bad("Junk after \"empty\" key word.") }
      return nil
    }
    guard at < text.count, text[at] == UInt8(ascii: "[") || text[at] == UInt8(ascii: "(") else {
      throw bad("Missing left parenthesis or bracket.")
    }
    let lowerIn = text[at] == UInt8(ascii: "[")
    at += 1
    let lower = try end(text, &at, type)
    guard at < text.count, text[at] == UInt8(ascii: ",") else { throw bad("Missing comma after lower bound.") }
    at += 1
    let upper = try end(text, &at, type)
    guard at < text.count, text[at] != UInt8(ascii: ",") else { throw bad("Too many commas.") }
    let upperIn = text[at] == UInt8(ascii: "]")
    at += 1
    skipSpaces(text, &at)
    guard at == text.count else { throw bad("Junk after right parenthesis or bracket.") }
    func value(_ text: [UInt8]?) throws(SQLError) -> Value {
      guard let text else { return .null }
      return try Bytes.with(text) { (bytes) throws(SQLError) in
        try TypeCodec.parse(bytes, SQLType(type.subtype), arena, format)
      }
    }
    return try type.span(
      RangeEnd(try value(lower), isInclusive: lowerIn, isLower: true),
      RangeEnd(try value(upper), isInclusive: upperIn, isLower: false))
  }

  /// An end's text without its quotes; nil for none. Stops at the comma or the closing mark.
  private static func end(_ text: Bytes, _ at: inout Int, _ type: RangeType) throws(SQLError) -> [UInt8]? {
    func stops(_ byte: UInt8) -> Bool {
      byte == UInt8(ascii: ",") || byte == UInt8(ascii: ")") || byte == UInt8(ascii: "]")
    }
    func unfinished() -> SQLError { malformed(text, type.id, "Unexpected end of input.") }
    guard at < text.count else { throw unfinished() }
    if stops(text[at]) { return nil }
    var out: [UInt8] = []
    out.reserveCapacity(32)
    var inQuotes = false
    while true {
      guard at < text.count else { throw unfinished() }
      let byte = text[at]
      if !inQuotes, stops(byte) { return out }
      at += 1
      if byte == UInt8(ascii: "\\") {
        guard at < text.count else { throw unfinished() }
        out.append(text[at])
        at += 1
      } else if byte == UInt8(ascii: "\"") {
        if inQuotes, at < text.count, text[at] == byte {
          out.append(byte)
          at += 1
        } else {
          inQuotes.toggle()
        }
      } else {
        out.append(byte)
      }
    }
  }

  private static func spans(
    _ text: Bytes, _ type: RangeType, _ arena: Arena, _ format: TextFormat
  ) throws(SQLError) -> [Span] {
    func bad(_ detail: String) -> SQLError { malformed(text, type.multirange, detail) }
    var at = 0
    skipSpaces(text, &at)
    guard at < text.count, text[at] == UInt8(ascii: "{") else { throw bad("Missing left brace.") }
    at += 1
    var found: [Span] = []
    var isFirst = true
    while true {
      skipSpaces(text, &at)
      guard at < text.count else { throw bad("Unexpected end of input.") }
      if text[at] == UInt8(ascii: "}"), isFirst { break }
      let start = at
      if isEmptyWord(text, at) {
        at += 5
      } else {
        guard text[at] == UInt8(ascii: "[") || text[at] == UInt8(ascii: "(") else { throw bad("Expected range start.") }
        try skipRange(text, &at, type)
      }
      if let span = try span(text[start..<at], type, arena, format) { found.append(span) }
      isFirst = false
      skipSpaces(text, &at)
      guard at < text.count else { throw bad("Unexpected end of input.") }
      if text[at] == UInt8(ascii: "}") { break }
      guard text[at] == UInt8(ascii: ",") else { throw bad("Expected comma or end of multirange.") }
      at += 1
    }
    at += 1
    skipSpaces(text, &at)
    guard at == text.count else { throw bad("Junk after closing right brace.") }
    return found
  }

  /// Moves behind the closing mark of a range.
  private static func skipRange(_ text: Bytes, _ at: inout Int, _ type: RangeType) throws(SQLError) {
    var inQuotes = false
    while at < text.count {
      let byte = text[at]
      at += byte == UInt8(ascii: "\\") ? 2 : 1
      if byte == UInt8(ascii: "\"") { inQuotes.toggle() }
      if !inQuotes, byte == UInt8(ascii: "]") || byte == UInt8(ascii: ")") { return }
    }
    throw malformed(text, type.multirange, "Unexpected end of input.")
  }

  static func write(_ value: Value, _ type: TypeID, into buffer: inout ByteBuffer, _ format: TextFormat)
    throws(SQLError)
  {
    let view = try RangeView(value)
    if type == view.type.id { return try write(view.count == 0 ? nil : view.span(0), view.type, into: &buffer, format) }
    buffer.append(UInt8(ascii: "{"))
    for place in 0..<view.count {
      if place > 0 { buffer.append(UInt8(ascii: ",")) }
      try write(view.span(place), view.type, into: &buffer, format)
    }
    buffer.append(UInt8(ascii: "}"))
  }

  private static func write(
    _ span: Span?, _ type: RangeType, into buffer: inout ByteBuffer, _ format: TextFormat
  ) throws(SQLError) {
    guard let span else { return buffer.append("empty" as StaticString) }
    buffer.append(span.lower.isInclusive ? UInt8(ascii: "[") : UInt8(ascii: "("))
    try write(span.lower, type, into: &buffer, format)
    buffer.append(UInt8(ascii: ","))
    try write(span.upper, type, into: &buffer, format)
    buffer.append(span.upper.isInclusive ? UInt8(ascii: "]") : UInt8(ascii: ")"))
  }

  private static func write(
    _ end: RangeEnd, _ type: RangeType, into buffer: inout ByteBuffer, _ format: TextFormat
  ) throws(SQLError) {
    guard !end.isInfinite else { return }
    let start = buffer.count
    try TypeCodec.format(end.value, type.subtype, into: &buffer, format)
    let needsQuotes = buffer.bytes.dropFirst(start).contains {
      switch Unicode.Scalar($0) {
      case "\"", "\\", "(", ")", "[", "]", ",": true
      default: TextScan.isSpace($0)
      }
    }
    if needsQuotes || buffer.count == start { buffer.quote(from: start, escape: nil) }
  }

  // MARK: Binary

  static func encode(_ value: Value, _ type: TypeID, into buffer: inout ByteBuffer) throws(SQLError) {
    let view = try RangeView(value)
    if type == view.type.id { return try encode(view.count == 0 ? nil : view.span(0), view.type, into: &buffer) }
    buffer.append(big: Int32(view.count))
    for place in 0..<view.count {
      try buffer.appendSized { (buffer) throws(SQLError) in try encode(view.span(place), view.type, into: &buffer) }
    }
  }

  private static func encode(_ span: Span?, _ type: RangeType, into buffer: inout ByteBuffer) throws(SQLError) {
    buffer.append(RangeSet.flags(span))
    guard let span else { return }
    try encode(end: span.lower, type, into: &buffer)
    try encode(end: span.upper, type, into: &buffer)
  }

  private static func encode(end: RangeEnd, _ type: RangeType, into buffer: inout ByteBuffer) throws(SQLError) {
    guard !end.isInfinite else { return }
    try buffer.appendSized { (buffer) throws(SQLError) in
      try TypeCodec.encodeBinary(end.value, type.subtype, into: &buffer)
    }
  }

  static func decode(_ bytes: Bytes, _ type: TypeID, _ arena: Arena) throws(SQLError) -> Value {
    guard let range = RangeType.of(type) else { throw RangeSet.damaged() }
    if type == range.id { return RangeSet.range(try decode(bytes, range, arena), range, arena) }
    var at = 4
    guard bytes.count >= 4 else { throw TypeCodec.insufficient() }
    let count = Int(Int32(bitPattern: bytes.load(0, as: UInt32.self).byteSwapped))
    // Each range takes at least five bytes of the message, which bounds what is kept.
    guard count >= 0, count <= bytes.count / 5 else { throw TypeCodec.insufficient() }
    var found: [Span] = []
    for _ in 0..<count {
      if let span = try decode(try part(bytes, &at), range, arena) { found.append(span) }
    }
    guard at == bytes.count else { throw TypeCodec.badBinary(type) }
    return try RangeSet.joined(range, found).multirange(arena)
  }

  private static func part(_ bytes: Bytes, _ at: inout Int) throws(SQLError) -> Bytes {
    guard at + 4 <= bytes.count else { throw TypeCodec.insufficient() }
    let length = Int(Int32(bitPattern: bytes.load(at, as: UInt32.self).byteSwapped))
    guard length >= 0, at + 4 + length <= bytes.count else { throw TypeCodec.insufficient() }
    at += 4 + length
    return bytes[at - length..<at]
  }

  private static func decode(_ bytes: Bytes, _ type: RangeType, _ arena: Arena) throws(SQLError) -> Span? {
    guard bytes.count > 0 else { throw TypeCodec.insufficient() }
    let flags = bytes[0]
    var at = 1
    func end(_ isMissing: Bool) throws(SQLError) -> Value {
      isMissing ? .null : try TypeCodec.decodeBinary(try part(bytes, &at), type.subtype, arena)
    }
    let isEmpty = flags & 1 != 0
    let lower = try end(isEmpty || flags & 8 != 0)
    let upper = try end(isEmpty || flags & 16 != 0)
    guard at == bytes.count else { throw TypeCodec.badBinary(type.id) }
    if isEmpty { return nil }
    return try type.span(
      RangeEnd(lower, isInclusive: flags & 2 != 0, isLower: true),
      RangeEnd(upper, isInclusive: flags & 4 != 0, isLower: false))
  }
}
