internal import Syntax

// Arrays as text: `{1,2,NULL}`, `{{a,b},{c,"d e"}}`, `[0:1]={1,2}`; of boxes, `{(1,1),(0,0);(3,4),(2,2)}`.

extension TypeID {
  /// What stands between the elements of an array of this type in its text.
  package var delimiter: UInt8 { self == .box ? UInt8(ascii: ";") : UInt8(ascii: ",") }
}

enum ArrayText {
  static func malformed(_ text: Bytes, _ detail: String) -> SQLError {
    SQLError(.invalidText, "malformed array literal: \"\(text.string)\"", detail: detail)
  }

  static func parse(
    _ text: Bytes, element: TypeID, modifier: Int32, _ arena: Arena, _ format: TextFormat
  ) throws(SQLError) -> Value {
    var parser = Parser(
      text: text, element: SQLType(element, modifier: modifier), arena: arena,
      delimiter: element.delimiter)
    return try parser.parse(format)
  }

  struct Parser {
    let text: Bytes
    let element: SQLType
    let arena: Arena
    let delimiter: UInt8
    var at = 0
    var values: [Value] = []
    /// The length of each dimension, found by the first sub-array of each depth; 0 until then.
    var lengths = SIMD8<Int>.zero
    var lowerBounds: [Int] = []
    /// How deep the elements lie, once there is one.
    var leafDepth: Int?

    mutating func skipSpace() { while at < text.count, TextScan.isSpace(text[at]) { at += 1 } }
    var current: UInt8? { at < text.count ? text[at] : nil }

    mutating func parse(_ format: TextFormat) throws(SQLError) -> Value {
      skipSpace()
      var declared: [Int] = []
      while current == UInt8(ascii: "[") {
        at += 1
        guard let (first, end) = TextScan.signedInt(text, at, limit: 1 << 30) else {
          throw malformed(text, "\"[\" must introduce explicitly-specified array dimensions.")
        }
        at = end
        var lower = 1
        var upper = first
        if current == UInt8(ascii: ":") {
          guard let (second, stop) = TextScan.signedInt(text, at + 1, limit: 1 << 30) else {
            throw malformed(text, "Missing array dimension value.")
          }
          at = stop
          lower = first
          upper = second
        }
        guard current == UInt8(ascii: "]") else { throw malformed(text, "Missing \"]\" after array dimensions.") }
        at += 1
        guard upper >= lower else {
          throw SQLError(SQLState(rawValue: "2202E"), "upper bound cannot be less than lower bound")
        }
        lowerBounds.append(lower)
        declared.append(upper - lower + 1)
        skipSpace()
      }
      if !declared.isEmpty {
        guard current == UInt8(ascii: "=") else { throw malformed(text, "Missing \"=\" after array dimensions.") }
        at += 1
        skipSpace()
      }
      guard current == UInt8(ascii: "{") else {
        throw malformed(
          text,
          declared.isEmpty
            ? "Array value must start with \"{\" or dimension information." : "Array contents must start with \"{\".")
      }
      values.reserveCapacity(16)
      try level(0, format)
      skipSpace()
      guard at == text.count else { throw malformed(text, "Junk after closing right brace.") }
      guard let leafDepth, leafDepth > 0 || !declared.isEmpty else {
        return try ArrayBuilder.make(values, element: element.id, arena)
      }
      let dimensions = (0...leafDepth).map { depth in
        (length: lengths[depth], lowerBound: depth < lowerBounds.count ? lowerBounds[depth] : 1)
      }
      if !declared.isEmpty, declared != dimensions.map(\.length) {
        throw malformed(text, "Specified array dimensions do not match array contents.")
      }
      return try ArrayBuilder.make(values, element: element.id, dimensions: dimensions, arena)
    }

    mutating func level(_ depth: Int, _ format: TextFormat) throws(SQLError) {
      guard depth < 6 else {
        throw SQLError(.programLimit, "number of array dimensions (\(depth + 1)) exceeds the maximum allowed (6)")
      }
      at += 1
      var count = 0
      var sawArray = false
      skipSpace()
      if current == UInt8(ascii: "}") {
        at += 1
        guard depth == 0 else { throw malformed(text, "Unexpected \"}\" character.") }
        return
      }
      while true {
        skipSpace()
        guard let byte = current else { throw malformed(text, "Unexpected end of input.") }
        if byte == UInt8(ascii: "{") {
          if count > 0, !sawArray { throw malformed(text, "Unexpected array element.") }
          if let leafDepth, leafDepth <= depth {
            throw malformed(text, "Multidimensional arrays must have sub-arrays with matching dimensions.")
          }
          sawArray = true
          try level(depth + 1, format)
        } else {
          if sawArray || lengths[depth + 1] != 0 {
            throw malformed(text, "Unexpected array element.")
          }
          leafDepth = depth
          try item(format)
        }
        count += 1
        skipSpace()
        guard let next = current else { throw malformed(text, "Unexpected end of input.") }
        at += 1
        if next == UInt8(ascii: "}") { break }
        guard next == delimiter else { throw malformed(text, "Unexpected array element.") }
      }
      guard lengths[depth] == 0 || lengths[depth] == count else {
        throw malformed(text, "Multidimensional arrays must have sub-arrays with matching dimensions.")
      }
      lengths[depth] = count
    }

    /// Takes an element that has no escapes, and no blanks unless it is quoted; nil for all others, and for NULL.
    private mutating func plainItem() -> Bytes? {
      if current == 0x22 {
        let (start, end) = (at + 1, TextScan.plainEnd(text, at + 1, before: 0x22, 0x5c))
        guard end < text.count, text[end] == 0x22 else { return nil }
        at = end + 1
        return text[start..<end]
      }
      var end = at
      while end < text.count, !ArrayText.needsQuotes(text[end], delimiter) { end &+= 1 }
      let item = text[at..<end]
      guard end > at, end < text.count, text[end] == delimiter || text[end] == 0x7d, !ArrayText.isNull(item) else {
        return nil
      }
      at = end
      return item
    }

    mutating func item(_ format: TextFormat) throws(SQLError) {
      if let item = plainItem() { return values.append(try TypeCodec.parse(item, element, arena, format)) }
      var buffer = ByteBuffer(capacity: 32)
      if current == UInt8(ascii: "\"") {
        at += 1
        while true {
          guard let byte = current else { throw malformed(text, "Unexpected end of input.") }
          at += 1
          if byte == UInt8(ascii: "\"") { break }
          if byte == UInt8(ascii: "\\") {
            guard let escaped = current else { throw malformed(text, "Unexpected end of input.") }
            at += 1
            buffer.append(escaped)
          } else {
            buffer.append(byte)
          }
        }
      } else {
        var (kept, isEscaped) = (0, false)
        while let byte = current, byte != delimiter, byte != UInt8(ascii: "}"), byte != UInt8(ascii: "{") {
          at += 1
          if byte == UInt8(ascii: "\"") { throw malformed(text, "Unexpected array element.") }
          if byte == UInt8(ascii: "\\") {
            guard let escaped = current else { throw malformed(text, "Unexpected end of input.") }
            at += 1
            buffer.append(escaped)
            (kept, isEscaped) = (buffer.count, true)
          } else {
            buffer.append(byte)
            if !TextScan.isSpace(byte) { kept = buffer.count }
          }
        }
        buffer.truncate(to: kept)
        if kept == 0 {
          throw malformed(text, "Unexpected \"\(current.map { String(UnicodeScalar($0)) } ?? "}")\" character.")
        }
        if !isEscaped, ArrayText.isNull(buffer.bytes) {
          values.append(.null)
          return
        }
      }
      let parsed = try TypeCodec.parse(buffer.bytes, element, arena, format)
      values.append(parsed.copied(into: arena))
    }
  }

  static func write(_ bytes: Bytes, into buffer: inout ByteBuffer, _ format: TextFormat) throws(SQLError) {
    let view = try ArrayView(bytes)
    guard view.count > 0 else {
      buffer.append("{}" as StaticString)
      return
    }
    if (0..<view.dimensions).contains(where: { view.lowerBound($0) != 1 }) {
      for d in 0..<view.dimensions {
        buffer.append("[\(view.lowerBound(d)):\(view.lowerBound(d) + view.length(d) - 1)]")
      }
      buffer.append(UInt8(ascii: "="))
    }
    var index = 0
    try writeLevel(view, 0, &index, &buffer, format)
  }

  private static func writeLevel(
    _ view: ArrayView, _ depth: Int, _ index: inout Int, _ buffer: inout ByteBuffer, _ format: TextFormat
  ) throws(SQLError) {
    buffer.append(UInt8(ascii: "{"))
    for n in 0..<view.length(depth) {
      if n > 0 { buffer.append(view.element.delimiter) }
      if depth + 1 < view.dimensions {
        try writeLevel(view, depth + 1, &index, &buffer, format)
        continue
      }
      let value = try view.value(index)
      index += 1
      if value.isNull {
        buffer.append("NULL" as StaticString)
        continue
      }
      let start = buffer.count
      try TypeCodec.format(value, view.element, into: &buffer, format)
      let (text, delimiter) = (buffer.bytes.dropFirst(start), view.element.delimiter)
      if text.isEmpty || isNull(text) || text.contains(where: { needsQuotes($0, delimiter) }) {
        buffer.quote(from: start, escape: 0x5c)
      }
    }
    buffer.append(UInt8(ascii: "}"))
  }

  private static func isNull(_ text: Bytes) -> Bool { text.count == 4 && TextScan.abbreviates(text, "null") }

  @inline(__always)
  private static func needsQuotes(_ byte: UInt8, _ delimiter: UInt8) -> Bool {
    byte == 0x22 || byte == 0x5c || byte == 0x7b || byte == 0x7d || byte == delimiter || TextScan.isSpace(byte)
  }
}
