// Text input and output of every type, in PostgreSQL's formats and with its error messages.
// Binary formats are in `TypeCodec+Binary.swift`, dates and times in `DateTime*.swift`, numerics in `NumericText.swift`.

internal import Platform
package import Syntax

package enum TypeCodec {
  // MARK: Input

  /// Reads `text` as a value of `type`, as the type's input function does. Of the modifier only interval's matters
  /// here; `TypeModifier` applies the others.
  ///
  /// - Throws: invalid_text_representation (22P02), numeric_value_out_of_range (22003), datetime errors (22007, 22008), ….
  package static func parse(
    _ text: Bytes, _ type: SQLType, _ arena: Arena, _ format: TextFormat
  ) throws(SQLError) -> Value {
    switch type.id {
    case .text, .varchar, .bpchar, .unknown, .pgNodeTree, .citext: return Value(arena.copy(text))
    case .int4, .int8, .int2: return Value(try parseInt(text, type.id))
    case .bool: return Value(try parseBool(text))
    case .float8: return Value(try parseDouble(text, isReal: false))
    case .float4: return Value(try parseDouble(text, isReal: true))
    case .numeric: return try NumericText.parse(text, arena)
    case .bytea: return Value(try parseBytea(text, arena))
    case .date: return Value(try DateTime.parseDate(text, format))
    case .timestamp: return Value(try DateTime.parseTimestamp(text, withZone: false, format))
    case .timestamptz: return Value(try DateTime.parseTimestamp(text, withZone: true, format))
    case .time: return Value(try DateTime.parseTime(text, format))
    case .timetz: return try ZonedTime.parse(text, format).value(arena)
    case .interval:
      return try Interval.parse(text, modifier: type.modifier, style: format.intervalStyle).value(arena)
    case .uuid: return Value(try parseUUID(text, arena))
    case .bit, .varbit: return try BitString.parse(text).value(arena)
    case .money: return Value(try Money.parse(text))
    case .point, .lseg, .path, .box, .polygon, .line, .circle: return try Geometry.parse(text, type.id, arena)
    case .macaddr: return Value(arena.copy(try HardwareAddress.parse(text)))
    case .macaddr8: return Value(arena.copy(try HardwareAddress.parseLong(text)))
    case .xid8: return UnsignedLong.value(UnsignedLong.parseTransaction(text), arena)
    case .pgLSN: return UnsignedLong.value(try UnsignedLong.parsePosition(text), arena)
    case .inet, .cidr: return try NetworkAddress.parse(text, isCidr: type.id == .cidr).value(arena)
    case .name: return Value(arena.copy(text.prefix(nameLength(text, limit: 63))))
    case .char: return Value(arena.copy(CharText.parse(text)))
    case .json: return Value(try JSONText.validated(text, arena))
    case .jsonb: return Value(try JSONText.canonical(text, arena))
    case .oid: return Value(try parseOID(text, type.id.info.name))
    case .xid: return Value(Int64(UInt32(truncatingIfNeeded: UnsignedLong.parseTransaction(text))))
    case .pgSnapshot, .txidSnapshot: return try NumberSnapshots.parse(text, arena)
    case .tid: return Value(try RowIdentity.parse(text, arena))
    case .xml: return try XMLText.parse(text, arena)
    case .jsonpath: return Value(try JSONPath.normalised(text, arena))
    case .tsvector: return try SearchVector.parse(text, arena)
    case .hstore: return try TextPairs.parse(text, arena)
    case .ltree: return try LabelPath.parse(text, arena)
    case .lquery: return try LabelPattern.parse(text, arena)
    case .ltxtquery: return try LabelSearch.parse(text, arena)
    case .tsquery: return try SearchQueryParser.parse(text, arena)
    case .regclass, .regtype, .regproc, .regprocedure, .regoper, .regoperator, .regnamespace, .regrole, .regconfig,
      .regdictionary, .regcollation:
      return Value(try parseReg(text, type.id, format))
    case .int2vector, .oidvector: return try parseVector(text, type.id, arena)
    case .void: return .nothing
    case _ where type.id.isEnumeration: return try TypeScope.parse(text, type.id, arena)
    case _ where type.id.isComposite: return try parseRecord(text, type.id, arena, format)
    case .record: throw anonymousInput
    default:
      if type.id.category == .range { return try RangeText.parse(text, type.id, arena, format) }
      if let element = type.id.element {
        return try ArrayText.parse(text, element: element, modifier: -1, arena, format)
      }
      throw SQLError(.featureNotSupported, "cannot accept a value of type \(type.id.info.name)")
    }
  }

  /// A `smallint`, `integer` or `bigint`.
  package static func parseInt(_ text: Bytes, _ type: TypeID) throws(SQLError) -> Int64 {
    switch type {
    case .int4: try parseInt(text, Int64(Int32.min), Int64(Int32.max), "integer")
    case .int2: try parseInt(text, Int64(Int16.min), Int64(Int16.max), "smallint")
    default: try parseInt(text, Int64.min, Int64.max, "bigint")
    }
  }

  static func parseInt(_ text: Bytes, _ low: Int64, _ high: Int64, _ name: String) throws(SQLError) -> Int64 {
    // Nearly all integers are a few digits, perhaps with a minus: no blank, no overflow to look for.
    if text.count > 0, text.count <= 19 {
      var value: Int64 = 0
      var isPlain = true
      var isFirst = true
      var isMinus = false
      for byte in text {
        let digit = byte &- 48
        if digit < 10 {
          value = value &* 10 &+ Int64(digit)
        } else if isFirst, byte == 45, text.count > 1 {
          isMinus = true
        } else {
          isPlain = false
          break
        }
        isFirst = false
      }
      // Nineteen digits fit into 64 bits, but may reach the sign's.
      if value < 0 { isPlain = false }
      if isMinus { value = 0 &- value }
      if isPlain, value >= low, value <= high { return value }
    }
    var at = 0
    let end = text.count
    while at < end, TextScan.isSpace(text[at]) { at += 1 }
    var isNegative = false
    if at < end, text[at] == 45 || text[at] == 43 {
      isNegative = text[at] == 45
      at += 1
    }
    let first = at
    // Accumulated as a negative number, whose range is the larger.
    var value: Int64 = 0
    var overflow = false
    while at < end, TextScan.isDigit(text[at]) {
      let (scaled, o1) = value.multipliedReportingOverflow(by: 10)
      let (next, o2) = scaled.subtractingReportingOverflow(Int64(text[at] - 48))
      overflow = overflow || o1 || o2
      value = next
      at += 1
    }
    let digits = at - first
    while at < end, TextScan.isSpace(text[at]) { at += 1 }
    guard digits > 0, at == end else {
      throw SQLError(.invalidText, "invalid input syntax for type \(name): \"\(text.string)\"")
    }
    if !isNegative {
      if value == Int64.min { overflow = true } else { value = -value }
    }
    guard !overflow, value >= low, value <= high else {
      throw SQLError(.numericOutOfRange, "value \"\(text.string)\" is out of range for type \(name)")
    }
    return value
  }

  static func parseBool(_ text: Bytes) throws(SQLError) -> Bool {
    let trimmed = TextScan.trimmed(text)
    switch trimmed.isEmpty ? 0 : TextScan.lower(trimmed[0]) {
    case UInt8(ascii: "t") where TextScan.abbreviates(trimmed, "true"),
      UInt8(ascii: "y") where TextScan.abbreviates(trimmed, "yes"),
      UInt8(ascii: "o") where trimmed.count == 2 && TextScan.abbreviates(trimmed, "on"),
      UInt8(ascii: "1") where trimmed.count == 1:
      return true
    case UInt8(ascii: "f") where TextScan.abbreviates(trimmed, "false"),
      UInt8(ascii: "n") where TextScan.abbreviates(trimmed, "no"),
      UInt8(ascii: "o") where trimmed.count >= 2 && TextScan.abbreviates(trimmed, "off"),
      UInt8(ascii: "0") where trimmed.count == 1:
      return false
    default: break
    }
    throw SQLError(.invalidText, "invalid input syntax for type boolean: \"\(text.string)\"")
  }

  static func parseBytea(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Bytes {
    if text.count >= 2, text[0] == 0x5c, text[1] == UInt8(ascii: "x") {
      var buffer = ByteBuffer(capacity: text.count / 2)
      var at = 2
      var meter = StopMeter()
      while at < text.count {
        try meter.spend()
        if at + 8 <= text.count, let four = hexBytes(text.load(at, as: UInt64.self)) {
          buffer.append(little: four)
          at += 8
          continue
        }
        if TextScan.isSpace(text[at]) {
          at += 1
          continue
        }
        guard let high = TextScan.hexValue(text[at]) else {
          throw SQLError(
            .invalidParameterValue,
            "invalid hexadecimal digit: \"\(text[at..<min(at + TextScan.characterLength(text[at]), text.count)].string)\""
          )
        }
        guard at + 1 < text.count else {
          throw SQLError(.invalidParameterValue, "invalid hexadecimal data: odd number of digits")
        }
        guard let low = TextScan.hexValue(text[at + 1]) else {
          throw SQLError(
            .invalidParameterValue,
            "invalid hexadecimal digit: \"\(text[at + 1..<min(at + 1 + TextScan.characterLength(text[at + 1]), text.count)].string)\""
          )
        }
        buffer.append(high << 4 | low)
        at += 2
      }
      return buffer.copied(into: arena)
    }
    var buffer = ByteBuffer(capacity: text.count)
    var at = 0
    var meter = StopMeter()
    while at < text.count {
      try meter.spend()
      let byte = text[at]
      guard byte == 0x5c else {
        buffer.append(byte)
        at += 1
        continue
      }
      if at + 1 < text.count, text[at + 1] == 0x5c {
        buffer.append(0x5c as UInt8)
        at += 2
      } else if at + 3 < text.count, text[at + 1] &- 48 < 4, text[at + 2] &- 48 < 8, text[at + 3] &- 48 < 8 {
        buffer.append((text[at + 1] - 48) << 6 | (text[at + 2] - 48) << 3 | (text[at + 3] - 48))
        at += 4
      } else {
        throw SQLError(.invalidText, "invalid input syntax for type bytea")
      }
    }
    return buffer.copied(into: arena)
  }

  static func parseUUID(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Bytes {
    func invalid() -> SQLError { SQLError(.invalidText, "invalid input syntax for type uuid: \"\(text.string)\"") }
    var body = text
    if text.count > 2, text[0] == UInt8(ascii: "{"), text[text.count - 1] == UInt8(ascii: "}") {
      body = text[1..<text.count - 1]
    }
    var number: UInt128 = 0
    var at = 0
    for count in 1...16 {
      guard at + 1 < body.count, let high = TextScan.hexValue(body[at]), let low = TextScan.hexValue(body[at + 1])
      else {
        throw invalid()
      }
      number = number << 8 | UInt128(high << 4 | low)
      at += 2
      // A hyphen may stand after any group of four digits.
      if at < body.count, body[at] == UInt8(ascii: "-"), count % 2 == 0, count < 16 { at += 1 }
    }
    guard at == body.count else { throw invalid() }
    return unsafe withUnsafeBytes(of: number.bigEndian) { unsafe arena.copy(Bytes($0)) }
  }

  static func parseOID(_ text: Bytes, _ name: String) throws(SQLError) -> Int64 {
    let trimmed = TextScan.trimmed(text)
    guard let (value, end) = TextScan.signedInt(trimmed, 0, limit: 1 << 40), end == trimmed.count else {
      let digits = trimmed.count > 0 && trimmed[0] == UInt8(ascii: "-") ? trimmed.dropFirst(1) : trimmed
      if digits.count > 12, digits.allSatisfy(TextScan.isDigit) {
        throw SQLError(.numericOutOfRange, "value \"\(text.string)\" is out of range for type \(name)")
      }
      throw SQLError(.invalidText, "invalid input syntax for type \(name): \"\(text.string)\"")
    }
    guard value <= Int(UInt32.max), value >= Int(Int32.min) else {
      throw SQLError(.numericOutOfRange, "value \"\(text.string)\" is out of range for type \(name)")
    }
    return Int64(UInt32(truncatingIfNeeded: value))
  }

  private static func parseReg(_ text: Bytes, _ kind: TypeID, _ format: TextFormat) throws(SQLError) -> Int64 {
    if text.count == 1, text[0] == UInt8(ascii: "-") { return 0 }
    if text.count > 0, text.allSatisfy(TextScan.isDigit) { return try parseOID(text, kind.info.name) }
    if let names = format.names { return Int64(try names.oid(named: text.string, kind)) }
    if kind == .regtype, let type = TypeTable.named(text.string.lowercased()) { return Int64(type.rawValue) }
    throw SQLError(.undefinedObject, "\(kind.info.name.dropFirst(3)) \"\(text.string)\" does not exist")
  }

  private static func parseVector(_ text: Bytes, _ type: TypeID, _ arena: Arena) throws(SQLError) -> Value {
    let element = type.element ?? .int2
    var values: [Value] = []
    for part in text.string.split(separator: " ") {
      values.append(
        Value(try Bytes.with(String(part)) { (bytes) throws(SQLError) in try parseOID(bytes, element.info.name) }))
    }
    return try ArrayBuilder.make(values, element: element, dimensions: values.isEmpty ? [] : [(values.count, 0)], arena)
  }

  /// The length of the longest prefix of at most `limit` bytes that does not cut a character.
  static func nameLength(_ text: Bytes, limit: Int) -> Int {
    guard text.count > limit else { return text.count }
    var end = limit
    while end > 0, text[end] & 0xc0 == 0x80 { end -= 1 }
    return end
  }

  // MARK: Output

  /// Appends the value as the type's output function prints it. The value is not null.
  package static func format(
    _ value: Value, _ type: TypeID, into buffer: inout ByteBuffer, _ format: TextFormat
  ) throws(SQLError) {
    switch type {
    case .char: CharText.write(value.bytes, into: &buffer)
    case .text, .varchar, .bpchar, .name, .json, .jsonb, .jsonpath, .xml, .unknown, .pgNodeTree, .citext, .ltree,
      .lquery,
      .ltxtquery, .pgSnapshot, .txidSnapshot:
      buffer.append(value.bytes)
    case .int2, .int4, .int8, .oid, .xid: buffer.append(decimal: value.int)
    case .bool: buffer.append(value.bool ? UInt8(ascii: "t") : UInt8(ascii: "f"))
    case .float8: FloatText.write(value.double, format.extraFloatDigits, into: &buffer)
    case .float4: FloatText.write(Float(value.double), format.extraFloatDigits, into: &buffer)
    case .numeric: NumericText.write(value, into: &buffer)
    case .bytea: writeBytea(value.bytes, hex: format.byteaHex, into: &buffer)
    case .date: DateTime.writeDate(value.int, format, into: &buffer)
    case .timestamp: DateTime.writeTimestamp(value.int, withZone: false, format, into: &buffer)
    case .timestamptz: DateTime.writeTimestamp(value.int, withZone: true, format, into: &buffer)
    case .time: DateTime.writeTime(value.int, into: &buffer)
    case .timetz: ZonedTime(value).write(into: &buffer)
    case .interval: Interval(value).write(into: &buffer, format.intervalStyle)
    case .uuid: try writeUUID(value.bytes, into: &buffer)
    case .bit, .varbit: BitString.write(value.bytes, into: &buffer)
    case .money: Money.write(value.int, into: &buffer)
    case .point, .lseg, .path, .box, .polygon, .line, .circle:
      Geometry.write(value.bytes, type, format.extraFloatDigits, into: &buffer)
    case .macaddr, .macaddr8: HardwareAddress.write(value.bytes, into: &buffer)
    case .xid8: buffer.append(decimal: UnsignedLong.number(value))
    case .pgLSN: UnsignedLong.writePosition(value, into: &buffer)
    case .inet, .cidr: buffer.append(NetworkAddress(value).text(always: type == .cidr))
    case .tid: RowIdentity.write(value.bytes, into: &buffer)
    case .tsvector: try SearchVector.write(value, into: &buffer)
    case .hstore: try TextPairs.write(value, into: &buffer)
    case .tsquery: try SearchQuery.write(value, into: &buffer)
    case .regclass, .regtype, .regproc, .regprocedure, .regoper, .regoperator, .regnamespace, .regrole, .regconfig,
      .regdictionary, .regcollation:
      writeReg(value.int, type, format, into: &buffer)
    case .int2vector, .oidvector:
      let view = try ArrayView(value.bytes)
      for index in 0..<view.count {
        if index > 0 { buffer.append(32 as UInt8) }
        buffer.append(decimal: try view.value(index).int)
      }
    case .void: break
    case _ where type.isRecord: try formatRecord(value.bytes, into: &buffer, format)
    case _ where type.isEnumeration: try TypeScope.write(value, type, into: &buffer)
    default:
      if type.category == .range {
        try RangeText.write(value, type, into: &buffer, format)
      } else if type.element != nil {
        try ArrayText.write(value.bytes, into: &buffer, format)
      } else {
        throw SQLError(.featureNotSupported, "cannot display a value of type \(type.info.name)")
      }
    }
  }

  static let hexDigits = [UInt8]("0123456789abcdef".utf8)

  /// The eight digits of four bytes, lowest first.
  @inline(__always)
  private static func hexWord(_ bytes: UInt32) -> UInt64 {
    let ones: UInt64 = 0x0101_0101_0101_0101
    let pairs = (UInt64(bytes) | UInt64(bytes) << 16) & 0x0000_ffff_0000_ffff
    let spread = (pairs | pairs << 8) & 0x00ff_00ff_00ff_00ff
    let digits = (spread >> 4 | spread << 8) & (15 &* ones)
    // From ten on, six more carry into the fifth bit: those are letters.
    return digits &+ 48 &* ones &+ 39 &* ((digits &+ 6 &* ones) >> 4 & ones)
  }

  /// The other way, of small letters or capitals; nil unless all eight are digits.
  @inline(__always)
  private static func hexBytes(_ word: UInt64) -> UInt32? {
    let ones: UInt64 = 0x0101_0101_0101_0101
    let letters = word >> 6 & ones
    let digits = ((word & (15 &* ones)) &+ 9 &* letters) & (15 &* ones)
    let spread = (digits << 4 | digits >> 8) & 0x00ff_00ff_00ff_00ff
    let pairs = (spread | spread >> 8) & 0x0000_ffff_0000_ffff
    let bytes = UInt32(truncatingIfNeeded: pairs | pairs >> 16)
    return hexWord(bytes) == word | letters << 5 ? bytes : nil
  }

  static func writeHex(_ bytes: Bytes, into buffer: inout ByteBuffer) {
    buffer.reserve(2 * bytes.count)
    let words = bytes.count & ~3
    for place in stride(from: 0, to: words, by: 4) {
      buffer.append(little: hexWord(bytes.load(place, as: UInt32.self)))
    }
    for byte in bytes.dropFirst(words) { buffer.append(little: UInt16(truncatingIfNeeded: hexWord(UInt32(byte)))) }
  }

  static func writeBytea(_ bytes: Bytes, hex: Bool, into buffer: inout ByteBuffer) {
    if hex {
      buffer.append("\\x" as StaticString)
      return writeHex(bytes, into: &buffer)
    }
    for byte in bytes {
      if byte == 0x5c {
        buffer.append("\\\\" as StaticString)
      } else if byte < 0x20 || byte > 0x7e {
        buffer.append(0x5c as UInt8)
        buffer.append(48 + (byte >> 6))
        buffer.append(48 + (byte >> 3 & 7))
        buffer.append(48 + (byte & 7))
      } else {
        buffer.append(byte)
      }
    }
  }

  static func writeUUID(_ bytes: Bytes, into buffer: inout ByteBuffer) throws(SQLError) {
    guard bytes.count == 16 else { throw RowLayout.damaged("a uuid of \(bytes.count) bytes") }
    buffer.append(little: hexWord(bytes.load(0, as: UInt32.self)))
    for place in stride(from: 4, through: 10, by: 2) {
      buffer.append(UInt8(ascii: "-"))
      buffer.append(little: UInt32(truncatingIfNeeded: hexWord(UInt32(bytes.load(place, as: UInt16.self)))))
    }
    buffer.append(little: hexWord(bytes.load(12, as: UInt32.self)))
  }

  private static func writeReg(_ oid: Int64, _ type: TypeID, _ format: TextFormat, into buffer: inout ByteBuffer) {
    if oid == 0 {
      buffer.append(UInt8(ascii: "-"))
    } else if let name = format.names?.name(of: UInt32(truncatingIfNeeded: oid), type) {
      buffer.append(name)
    } else if type == .regtype, TypeID(UInt32(truncatingIfNeeded: oid)).exists {
      buffer.append(SQLType(TypeID(UInt32(truncatingIfNeeded: oid))).description)
    } else {
      buffer.append(decimal: oid)
    }
  }

  /// The value's text in `arena`.
  package static func text(_ value: Value, _ type: TypeID, _ arena: Arena, _ format: TextFormat) throws(SQLError)
    -> Bytes
  {
    if type == .text { return arena.copy(value.bytes) }
    var buffer = ByteBuffer(capacity: 64)
    try TypeCodec.format(value, type, into: &buffer, format)
    return buffer.copied(into: arena)
  }

  /// The value's text as a String; "NULL" is the caller's business.
  package static func string(_ value: Value, _ type: TypeID, _ format: TextFormat = TextFormat()) throws(SQLError)
    -> String
  {
    var buffer = ByteBuffer(capacity: 64)
    try TypeCodec.format(value, type, into: &buffer, format)
    return buffer.string
  }
}
