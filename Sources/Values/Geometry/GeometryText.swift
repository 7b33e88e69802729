internal import Syntax

// How the types of the plane are read and written: as text, on the wire, and as values.

enum Geometry {
  // MARK: Values

  static func number(_ bytes: Bytes, _ place: Int) -> Double {
    Double(bitPattern: bytes[8 * place..<8 * place + 8].load(0, as: UInt64.self))
  }
  static func point(_ bytes: Bytes, _ place: Int) -> Point {
    Point(x: number(bytes, 2 * place), y: number(bytes, 2 * place + 1))
  }
  static func numbers(_ bytes: Bytes) -> [Double] { (0..<bytes.count / 8).map { number(bytes, $0) } }
  static func points(_ bytes: Bytes) -> [Point] { (0..<bytes.count / 16).map { point(bytes, $0) } }
  static func value(_ numbers: [Double], _ arena: Arena, isClosed: Bool? = nil) -> Value {
    var buffer = ByteBuffer(capacity: 8 * numbers.count + 1)
    if let isClosed { buffer.append(isClosed ? 1 as UInt8 : 0) }
    for number in numbers { buffer.append(little: number.bitPattern) }
    return Value(buffer.copied(into: arena))
  }
  static func value(_ points: [Point], _ arena: Arena, isClosed: Bool? = nil) -> Value {
    value(points.flatMap { [$0.x, $0.y] }, arena, isClosed: isClosed)
  }

  /// `point[0]`, `box[1]`: the numbers of a point or line, the points of a segment or box, counted from 0; nil for types
  /// that have no such parts.
  static func part(of type: TypeID) -> ScalarFunction? {
    switch type {
    case .point, .line:
      return ScalarFunction("subscript", [type, .int4], returns: .float8) { (a, _) throws(SQLError) in
        let numbers = numbers(a[0].bytes)
        return numbers.indices.contains(Int(a[1].int)) ? Value(numbers[Int(a[1].int)]) : .null
      }
    case .lseg, .box:
      return ScalarFunction("subscript", [type, .int4], returns: .point) { (a, c) throws(SQLError) in
        let points = points(a[0].bytes)
        return points.indices.contains(Int(a[1].int)) ? value([points[Int(a[1].int)]], c.arena) : .null
      }
    default: return nil
    }
  }

  // MARK: Text

  static func write(_ value: Bytes, _ type: TypeID, _ digits: Int, into buffer: inout ByteBuffer) {
    func list(_ numbers: [Double], _ opening: StaticString, _ closing: StaticString) {
      buffer.append(opening)
      for (index, number) in numbers.enumerated() {
        if index > 0 { buffer.append(UInt8(ascii: ",")) }
        FloatText.write(number, digits, into: &buffer)
      }
      buffer.append(closing)
    }
    func list(_ points: [Point]) {
      for (index, point) in points.enumerated() {
        if index > 0 { buffer.append(UInt8(ascii: ",")) }
        list([point.x, point.y], "(", ")")
      }
    }
    switch type {
    case .point, .box: list(points(value))
    case .line: list(numbers(value), "{", "}")
    case .circle:
      let numbers = numbers(value)
      buffer.append(UInt8(ascii: "<"))
      list(Array(numbers.prefix(2)), "(", ")")
      list([numbers[2]], ",", ">")
    default:
      let isOpen = type == .lseg || type == .path && value[0] == 0
      buffer.append(isOpen ? UInt8(ascii: "[") : UInt8(ascii: "("))
      list(points(type == .path ? value.dropFirst(1) : value))
      buffer.append(isOpen ? UInt8(ascii: "]") : UInt8(ascii: ")"))
    }
  }

  static func parse(_ text: Bytes, _ type: TypeID, _ arena: Arena) throws(SQLError) -> Value {
    var reader = GeometryReader(text, type)
    let result: Value
    switch type {
    case .point: result = value([try reader.point()], arena)
    case .lseg: result = value(try reader.points(2, mayBeOpen: true).points, arena)
    case .box:
      let corners = try reader.points(2, mayBeOpen: false).points
      let box = Box(corners[0], corners[1])
      result = value([box.high, box.low], arena)
    case .line: result = try reader.line(arena)
    case .circle: result = try reader.circle(arena)
    case .polygon: result = value(try reader.points(try reader.count(), mayBeOpen: false).points, arena)
    default:
      let isWrapped = reader.takeOnlyParenthesis()
      let (points, isOpen) = try reader.points(try reader.count(), mayBeOpen: true)
      if isWrapped { try reader.expect(UInt8(ascii: ")")) }
      result = value(points, arena, isClosed: !isOpen)
    }
    try reader.end()
    return result
  }

  // MARK: The wire

  static func encode(_ value: Bytes, _ type: TypeID, into buffer: inout ByteBuffer) {
    if type == .path { buffer.append(value[0]) }
    let numbers = numbers(type == .path ? value.dropFirst(1) : value)
    if type == .path || type == .polygon { buffer.append(big: Int32(truncatingIfNeeded: numbers.count / 2)) }
    for number in numbers { buffer.append(big: number.bitPattern) }
  }

  static func decode(_ bytes: Bytes, _ type: TypeID, _ arena: Arena) throws(SQLError) -> Value {
    func invalid(_ what: String) -> SQLError {
      SQLError(.invalidBinary, "invalid \(what) in external \"\(type.info.name)\" value")
    }
    let isList = type == .path || type == .polygon
    let header = type == .path ? 5 : type == .polygon ? 4 : 0
    guard bytes.count >= header else { throw TypeCodec.insufficient() }
    var count = [.point: 2, .line: 3, .circle: 3][type] ?? 4
    if isList {
      let points = Int(Int32(bitPattern: bytes.load(header - 4, as: UInt32.self).byteSwapped))
      guard points > 0, points <= 1 << 26 else { throw invalid("number of points") }
      count = 2 * points
    }
    guard bytes.count >= header + 8 * count else { throw TypeCodec.insufficient() }
    guard bytes.count == header + 8 * count else { throw TypeCodec.badBinary(type) }
    let numbers = (0..<count).map { Double(bitPattern: bytes.load(header + 8 * $0, as: UInt64.self).byteSwapped) }
    switch type {
    case .box:
      let box = Box(Point(x: numbers[0], y: numbers[1]), Point(x: numbers[2], y: numbers[3]))
      return value([box.high, box.low], arena)
    case .circle where numbers[2] < 0: throw invalid("radius")
    case .line where Plane.isZero(numbers[0]) && Plane.isZero(numbers[1]):
      throw SQLError(.invalidBinary, "invalid line specification: A and B cannot both be zero")
    default: return value(numbers, arena, isClosed: type == .path ? bytes[0] != 0 : nil)
    }
  }
}

/// Reads the text of one shape. Parentheses may be left out where nothing is unclear without them.
private struct GeometryReader {
  private let text: Bytes
  private let type: TypeID
  private var at = 0

  init(_ text: Bytes, _ type: TypeID) {
    self.text = text
    self.type = type
    skipSpace()
  }

  private func invalid() -> SQLError {
    SQLError(.invalidText, "invalid input syntax for type \(type.info.name): \"\(text.string)\"")
  }
  private var next: UInt8 { at < text.count ? text[at] : 0 }
  private mutating func skipSpace() { while TextScan.isSpace(next) { at += 1 } }

  private mutating func take(_ byte: UInt8) -> Bool {
    guard next == byte else { return false }
    at += 1
    skipSpace()
    return true
  }
  mutating func expect(_ byte: UInt8) throws(SQLError) { guard take(byte) else { throw invalid() } }
  func end() throws(SQLError) { guard at == text.count else { throw invalid() } }

  private mutating func number() throws(SQLError) -> Double {
    skipSpace()
    let start = at
    while at < text.count, !TextScan.isSpace(next), Bytes(",()[]{}<>").firstIndex(of: next) == nil { at += 1 }
    let written = text[start..<at]
    skipSpace()
    do throws(SQLError) { return try TypeCodec.parseDouble(written, isReal: false) } catch {
      throw error.state == .numericOutOfRange ? error : invalid()
    }
  }

  mutating func point() throws(SQLError) -> Point {
    skipSpace()
    let isWrapped = take(UInt8(ascii: "("))
    let x = try number()
    try expect(UInt8(ascii: ","))
    let y = try number()
    if isWrapped { try expect(UInt8(ascii: ")")) }
    return Point(x: x, y: y)
  }

  /// Whether the parenthesis here is the last one that opens.
  private var isLastOpening: Bool { !text.dropFirst(at + 1).contains(UInt8(ascii: "(")) }
  private var isDoubled: Bool {
    var place = at + 1
    while place < text.count, TextScan.isSpace(text[place]) { place += 1 }
    return place < text.count && text[place] == UInt8(ascii: "(")
  }

  /// A parenthesis around all numbers, where the points have none of their own.
  mutating func takeOnlyParenthesis() -> Bool {
    next == UInt8(ascii: "(") && isLastOpening && take(UInt8(ascii: "("))
  }

  /// How many points there are: half as many as numbers.
  func count() throws(SQLError) -> Int {
    let commas = text.count(where: { $0 == UInt8(ascii: ",") })
    guard commas % 2 == 1 else { throw invalid() }
    return (commas + 1) / 2
  }

  mutating func points(_ count: Int, mayBeOpen: Bool) throws(SQLError) -> (points: [Point], isOpen: Bool) {
    var closing: UInt8?
    let isOpen = next == UInt8(ascii: "[")
    if isOpen {
      guard mayBeOpen else { throw invalid() }
      closing = UInt8(ascii: "]")
    } else if next == UInt8(ascii: "("), isDoubled || isLastOpening {
      closing = UInt8(ascii: ")")
    }
    if closing != nil { _ = take(next) }
    var points: [Point] = []
    for _ in 0..<count {
      points.append(try point())
      _ = take(UInt8(ascii: ","))
    }
    if let closing { try expect(closing) }
    return (points, isOpen)
  }

  /// `{A,B,C}`, or two points.
  mutating func line(_ arena: Arena) throws(SQLError) -> Value {
    let line: Line
    if take(UInt8(ascii: "{")) {
      let a = try number()
      try expect(UInt8(ascii: ","))
      let b = try number()
      try expect(UInt8(ascii: ","))
      line = Line(a: a, b: b, c: try number())
      try expect(UInt8(ascii: "}"))
      guard !Plane.isZero(a) || !Plane.isZero(b) else {
        throw SQLError(.invalidText, "invalid line specification: A and B cannot both be zero")
      }
    } else {
      let ends = try points(2, mayBeOpen: true).points
      guard !ends[0].isSame(as: ends[1]) else {
        throw SQLError(.invalidText, "invalid line specification: must be two distinct points")
      }
      line = try Line(through: ends[0], slope: try ends[0].slope(to: ends[1]))
    }
    return Geometry.value([line.a, line.b, line.c], arena)
  }

  /// `<(x,y),r>`, and with parentheses or none instead.
  mutating func circle(_ arena: Arena) throws(SQLError) -> Value {
    var closing: UInt8?
    if take(UInt8(ascii: "<")) {
      closing = UInt8(ascii: ">")
    } else if next == UInt8(ascii: "("), isDoubled {
      _ = take(next)
      closing = UInt8(ascii: ")")
    }
    let center = try point()
    _ = take(UInt8(ascii: ","))
    let radius = try number()
    guard !(radius < 0) else { throw invalid() }
    if let closing { try expect(closing) }
    return Geometry.value([center.x, center.y, radius], arena)
  }
}
