// JSON. `json` keeps its text; `jsonb` is kept as canonical text, exactly as PostgreSQL prints a jsonb: members sorted by
// key length and then bytes, the last of equal keys kept, `, ` and `: ` between, numbers as numerics. Equal documents thus
// have nearly equal bytes; numbers that differ only in scale (1 and 1.0) are equal by `compare`, not by bytes.

internal import Platform
package import Syntax

/// A parsed document.
package indirect enum JSON: Sendable {
  case null
  case bool(Bool)
  /// The number's text.
  case number(String)
  case string(String)
  case array([JSON])
  /// Members in the order of the text (json) or canonical order (jsonb).
  case object([(key: String, value: JSON)])
}

package enum JSONText {
  /// Deeper nesting is refused rather than recursed into.
  static let depthLimit = 1000

  static func tooDeep() -> SQLError {
    SQLError(
      .tooComplex, "JSON nesting exceeds the maximum depth of \(depthLimit)",
      hint: "Store the document as text, or flatten it.")
  }

  static func validated(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Bytes {
    var reader = JSONReader(text, isBinary: false)
    try reader.pass(0)
    try reader.end()
    return arena.copy(text)
  }

  /// The document in jsonb's order, numbers normalised.
  ///
  /// - Throws: programLimit (54000) where the numbers, of which `1e131071` has 131,072 digits, are too long together;
  ///   numeric_value_out_of_range (22003).
  static func canonical(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Bytes {
    var normaliser = JSONNormaliser(text, arena)
    return try normaliser.document()
  }

  package static func write(_ json: JSON, into buffer: inout ByteBuffer, spaced: Bool) {
    switch json {
    case .null: buffer.append("null" as StaticString)
    case .bool(let value): buffer.append(value ? "true" as StaticString : "false" as StaticString)
    case .number(let text): buffer.append(text)
    case .string(let text): writeString(text, into: &buffer)
    case .array(let items):
      buffer.append(UInt8(ascii: "["))
      for (index, item) in items.enumerated() {
        if index > 0 { buffer.append(spaced ? ", " as StaticString : "," as StaticString) }
        write(item, into: &buffer, spaced: spaced)
      }
      buffer.append(UInt8(ascii: "]"))
    case .object(let members):
      buffer.append(UInt8(ascii: "{"))
      for (index, member) in members.enumerated() {
        if index > 0 { buffer.append(spaced ? ", " as StaticString : "," as StaticString) }
        writeString(member.key, into: &buffer)
        buffer.append(spaced ? ": " as StaticString : ":" as StaticString)
        write(member.value, into: &buffer, spaced: spaced)
      }
      buffer.append(UInt8(ascii: "}"))
    }
  }

  /// `text` as a JSON string (RFC 8259).
  package static func quoted(_ text: String) -> String {
    var buffer = ByteBuffer(capacity: text.utf8.count + 2)
    writeString(text, into: &buffer)
    return buffer.string
  }

  package static func writeString(_ text: String, into buffer: inout ByteBuffer) {
    buffer.append(0x22 as UInt8)
    for byte in text.utf8 { writeCharacter(byte, into: &buffer) }
    buffer.append(0x22 as UInt8)
  }

  static func writeString(_ text: Bytes, into buffer: inout ByteBuffer) {
    buffer.append(0x22 as UInt8)
    var at = 0
    while let byte = buffer.appendPlain(text, from: &at, before: 0x22, 0x5c) { writeCharacter(byte, into: &buffer) }
    buffer.append(0x22 as UInt8)
  }

  private static func writeCharacter(_ byte: UInt8, into buffer: inout ByteBuffer) {
    switch byte {
    case 0x22: buffer.append("\\\"" as StaticString)
    case 0x5c: buffer.append("\\\\" as StaticString)
    case 0x08: buffer.append("\\b" as StaticString)
    case 0x0c: buffer.append("\\f" as StaticString)
    case 0x0a: buffer.append("\\n" as StaticString)
    case 0x0d: buffer.append("\\r" as StaticString)
    case 0x09: buffer.append("\\t" as StaticString)
    case 0..<0x20:
      buffer.append("\\u00" as StaticString)
      buffer.append(TypeCodec.hexDigits[Int(byte >> 4)])
      buffer.append(TypeCodec.hexDigits[Int(byte & 15)])
    default: buffer.append(byte)
    }
  }

  /// The first place from `start` on of a quote, a backslash or a control character; the end if there is none.
  @inline(__always) static func plainEnd(_ text: Bytes, _ start: Int) -> Int {
    TextScan.plainEnd(text, start, before: 0x22, 0x5c)
  }

  package static func parse(_ text: Bytes) throws(SQLError) -> JSON {
    var reader = JSONReader(text, isBinary: false)
    let value = try reader.tree(0)
    try reader.end()
    return value
  }
}

extension String {
  /// Whether the bytes are the same, as PostgreSQL compares: `==` takes é for an e with an accent behind it.
  func isSame(as other: String) -> Bool { utf8.elementsEqual(other.utf8) }
}
