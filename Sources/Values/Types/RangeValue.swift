internal import Syntax

// Ranges and multiranges.
//
// A range says its own type, as an array does:
//
//   offset  size  field
//   0       4     the range type's oid, little-endian
//   4       1     1 empty, 2 the lower end belongs to it, 4 the upper does, 8 no lower end, 16 no upper end
//   5       2     zero
//   7       1     0x52, where an array has zero
//   8       …     the ends that there are, the lower first: 8 bytes of a number, date, time or truth value;
//                 of all else its length (4 bytes) and its bytes, of a numeric those of its packed form
//
// A multirange is an array of ranges that are not empty, in order, and neither overlap nor touch.
//
// Ranges over integers and dates have one form for each set of values: the lower end belongs to them, the upper does not.

/// The range types, each with the type of its ends and its multirange.
struct RangeType: Sendable {
  let id: TypeID
  let multirange: TypeID
  let subtype: TypeID
  let order: ValueOrder
  /// How the ends lie.
  let storage: StorageClass

  private static func make(_ id: TypeID, _ multirange: TypeID, _ subtype: TypeID) -> RangeType {
    guard let order = ValueOrder(subtype) else { preconditionFailure("the ends of a range have an order") }
    return RangeType(id: id, multirange: multirange, subtype: subtype, order: order, storage: subtype.storage)
  }
  static let all = [
    make(.int4range, .int4multirange, .int4), make(.int8range, .int8multirange, .int8),
    make(.numrange, .nummultirange, .numeric), make(.daterange, .datemultirange, .date),
    make(.tsrange, .tsmultirange, .timestamp), make(.tstzrange, .tstzmultirange, .timestamptz),
  ]

  /// Of a range type or its multirange.
  static func of(_ type: TypeID) -> RangeType? {
    type.isOfDefinedRanges ? RangeType(defined: type) : all.first { $0.id == type || $0.multirange == type }
  }
  static func over(_ subtype: TypeID) -> RangeType? { all.first { $0.subtype == subtype } }

  /// Where one end lies, seen from the other.
  func compare(_ a: RangeEnd, _ b: RangeEnd) -> Int {
    if a.isInfinite || b.isInfinite {
      if a.isInfinite, b.isInfinite, a.isLower == b.isLower { return 0 }
      return a.isInfinite ? (a.isLower ? -1 : 1) : (b.isLower ? 1 : -1)
    }
    let order = order.compare(a.value, b.value)
    return order != 0 ? order : a.side - b.side
  }

  /// Whether an upper end and a lower one meet without a gap and without sharing a value.
  func touch(_ upper: RangeEnd, _ lower: RangeEnd) -> Bool {
    !upper.isInfinite && !lower.isInfinite && upper.isInclusive != lower.isInclusive
      && order.compare(upper.value, lower.value) == 0
  }

  /// The range between two ends; nil for an empty one.
  ///
  /// - Throws: data_exception (22000) for ends in the wrong order; an overflow where the next value does not exist.
  func span(_ lower: RangeEnd, _ upper: RangeEnd) throws(SQLError) -> Span? {
    guard !(try isEmpty(lower, upper)) else { return nil }
    let span = Span(lower: try canonical(lower), upper: try canonical(upper))
    return try isEmpty(span.lower, span.upper) ? nil : span
  }

  private func isEmpty(_ lower: RangeEnd, _ upper: RangeEnd) throws(SQLError) -> Bool {
    guard !lower.isInfinite, !upper.isInfinite else { return false }
    let order = order.compare(lower.value, upper.value)
    guard order <= 0 else {
      throw SQLError(
        SQLState(rawValue: "22000"), "range lower bound must be less than or equal to range upper bound")
    }
    return order == 0 && !(lower.isInclusive && upper.isInclusive)
  }

  private func canonical(_ end: RangeEnd) throws(SQLError) -> RangeEnd {
    guard !end.isInfinite, end.isInclusive != end.isLower, !id.isOfDefinedRanges else { return end }
    let next: Int64
    switch subtype {
    case .int4, .int8:
      guard end.value.int < (subtype == .int4 ? Int64(Int32.max) : Int64.max) else {
        throw SQLError(.numericOutOfRange, "\(subtype.info.displayName) out of range")
      }
      next = end.value.int + 1
    case .date:
      if end.value.int == DateTime.dateInfinity || end.value.int == DateTime.dateNegativeInfinity { return end }
      next = try DateTimeFunctions.addDays(end.value.int, 1).int
    default: return end
    }
    return RangeEnd(Value(next), isInclusive: end.isLower, isLower: end.isLower)
  }
}

extension TypeTable {
  /// The range types, with the types of their ends and their multiranges: pg_range.
  package static var rangeTypes: [(range: TypeID, subtype: TypeID, multirange: TypeID)] {
    RangeType.all.map { ($0.id, $0.subtype, $0.multirange) }
  }
  /// The same of a range type that an application has defined; nil for other types.
  package static func rangeTypes(of type: TypeID) -> (range: TypeID, subtype: TypeID, multirange: TypeID)? {
    RangeType(defined: type).map { ($0.id, $0.subtype, $0.multirange) }
  }
  /// Whether it is a range type, and no multirange.
  package static func isRange(_ type: TypeID) -> Bool { RangeType.of(type)?.id == type }
}

extension StorageClass {
  /// Whether an end is written with its length.
  fileprivate var isSized: Bool { self == .numeric || self == .variable || self == .fixed16 }
}

/// An end of a range; a null value stands for none.
struct RangeEnd {
  let value: Value
  let isInclusive: Bool
  let isLower: Bool

  init(_ value: Value, isInclusive: Bool, isLower: Bool) {
    self.value = value
    self.isInclusive = isInclusive && !value.isNull
    self.isLower = isLower
  }
  var isInfinite: Bool { value.isNull }
  /// Of ends at one value: an upper one that leaves it out lies before it, a lower one behind it.
  fileprivate var side: Int { isInclusive ? 0 : isLower ? 1 : -1 }

  /// The end of what lies on the other side.
  var flipped: RangeEnd { RangeEnd(value, isInclusive: !isInclusive, isLower: !isLower) }
}

/// A range that is not empty.
struct Span {
  var lower: RangeEnd
  var upper: RangeEnd
}

/// The values of a range or multirange: its spans in order, with gaps between them.
struct RangeSet {
  let type: RangeType
  var spans: [Span]

  static func damaged() -> SQLError { RowLayout.damaged("a range value is not in its form") }

  /// Reads a range or a multirange.
  init(_ value: Value) throws(SQLError) {
    let view = try RangeView(value)
    type = view.type
    spans = try (0..<view.count).map(view.span)
  }
  init(_ type: RangeType, _ spans: [Span]) {
    self.type = type
    self.spans = spans
  }

  /// Tells a range from an array of ranges, whose byte there is zero.
  static let mark: UInt8 = 0x52
  private enum Flag {
    static let (empty, lowerIn, upperIn, noLower, noUpper): (UInt8, UInt8, UInt8, UInt8, UInt8) = (1, 2, 4, 8, 16)
  }

  static func span(_ bytes: Bytes, _ type: RangeType) throws(SQLError) -> Span? {
    guard bytes.count >= 8 else { throw damaged() }
    let flags = bytes[4]
    if flags & Flag.empty != 0 { return nil }
    var at = 8
    func end(_ isMissing: Bool) throws(SQLError) -> Value {
      if isMissing { return .null }
      guard type.storage.isSized else {
        guard at + 8 <= bytes.count else { throw damaged() }
        at += 8
        let word = bytes.load(at - 8, as: Int64.self)
        switch type.storage {
        case .float32, .float64: return Value(Double(bitPattern: UInt64(bitPattern: word)))
        case .bool: return Value(word != 0)
        default: return Value(word)
        }
      }
      guard at + 4 <= bytes.count else { throw damaged() }
      let length = Int(bytes.load(at, as: UInt32.self))
      guard at + 4 + length <= bytes.count else { throw damaged() }
      at += 4 + length
      let own = bytes[at - length..<at]
      return type.storage == .numeric ? try NumericCodec.unpack(own) : Value(own)
    }
    let lower = try end(flags & Flag.noLower != 0)
    let upper = try end(flags & Flag.noUpper != 0)
    return Span(
      lower: RangeEnd(lower, isInclusive: flags & Flag.lowerIn != 0, isLower: true),
      upper: RangeEnd(upper, isInclusive: flags & Flag.upperIn != 0, isLower: false))
  }

  /// The ends of a range whose ends take 8 bytes each; nil unless it has both.
  static func words(_ bytes: Bytes) -> (lower: Int64, upper: Int64)? {
    bytes.count == 24 ? (bytes.load(8, as: Int64.self), bytes.load(16, as: Int64.self)) : nil
  }

  /// As they lie in a value and go over the wire.
  static func flags(_ span: Span?) -> UInt8 {
    guard let span else { return Flag.empty }
    return (span.lower.isInclusive ? Flag.lowerIn : 0) | (span.upper.isInclusive ? Flag.upperIn : 0)
      | (span.lower.isInfinite ? Flag.noLower : 0) | (span.upper.isInfinite ? Flag.noUpper : 0)
  }

  /// One span, or none, as a range.
  static func range(_ span: Span?, _ type: RangeType, _ arena: Arena) -> Value {
    if let span, !type.storage.isSized, !span.lower.isInfinite, !span.upper.isInfinite {
      let head = Int64(type.id.rawValue) | Int64(flags(span)) << 32 | Int64(mark) << 56
      let words = (head.littleEndian, span.lower.value.int.littleEndian, span.upper.value.int.littleEndian)
      return unsafe withUnsafeBytes(of: words) { Value(arena.copy(unsafe Bytes($0))) }
    }
    var buffer = ByteBuffer(capacity: 32)
    buffer.append(little: type.id.rawValue)
    buffer.append(flags(span))
    buffer.append(0 as UInt8)
    buffer.append(0 as UInt8)
    buffer.append(mark)
    for end in span.map({ [$0.lower, $0.upper] }) ?? [] where !end.isInfinite {
      guard type.storage.isSized else {
        // The payload's bits, whatever they are read as.
        buffer.append(little: end.value.int)
        continue
      }
      let start = buffer.count
      buffer.append(little: UInt32(0))
      if type.storage == .numeric {
        NumericCodec.pack(end.value, into: &buffer)
      } else {
        buffer.append(end.value.bytes)
      }
      buffer.patch(little: UInt32(buffer.count - start - 4), at: start)
    }
    return Value(buffer.copied(into: arena))
  }

  /// As a multirange. The spans are in order.
  func multirange(_ arena: Arena) throws(SQLError) -> Value {
    try ArrayBuilder.make(spans.map { RangeSet.range($0, type, arena) }, element: type.id, arena)
  }

  // MARK: What sets are asked

  var first: RangeEnd? { spans.first?.lower }
  var last: RangeEnd? { spans.last?.upper }

  // MARK: Sets from sets

  /// Spans in any order, as the set that they make.
  static func joined(_ type: RangeType, _ spans: [Span]) -> RangeSet {
    var result: [Span] = []
    for span in spans.sorted(by: { type.compare($0.lower, $1.lower) < 0 }) {
      guard let last = result.last, type.compare(span.lower, last.upper) <= 0 || type.touch(last.upper, span.lower)
      else {
        result.append(span)
        continue
      }
      if type.compare(last.upper, span.upper) < 0 { result[result.count - 1].upper = span.upper }
    }
    return RangeSet(type, result)
  }

  func union(_ other: RangeSet) -> RangeSet { RangeSet.joined(type, spans + other.spans) }

  func intersection(_ other: RangeSet) -> RangeSet {
    var result: [Span] = []
    var (i, j) = (0, 0)
    while i < spans.count, j < other.spans.count {
      let (a, b) = (spans[i], other.spans[j])
      let lower = type.compare(a.lower, b.lower) >= 0 ? a.lower : b.lower
      let endsFirst = type.compare(a.upper, b.upper) <= 0
      let upper = endsFirst ? a.upper : b.upper
      if type.compare(lower, upper) <= 0 { result.append(Span(lower: lower, upper: upper)) }
      if endsFirst { i += 1 } else { j += 1 }
    }
    return RangeSet(type, result)
  }

  func subtracting(_ other: RangeSet) -> RangeSet {
    var result: [Span] = []
    var at = 0
    for span in spans {
      var rest: Span? = span
      while at < other.spans.count, type.compare(other.spans[at].upper, span.lower) < 0 { at += 1 }
      for cut in other.spans[at...] {
        guard let piece = rest, type.compare(cut.lower, piece.upper) <= 0 else { break }
        if type.compare(piece.lower, cut.lower) < 0 {
          result.append(Span(lower: piece.lower, upper: cut.lower.flipped))
        }
        rest = type.compare(cut.upper, piece.upper) < 0 ? Span(lower: cut.upper.flipped, upper: piece.upper) : nil
      }
      if let rest { result.append(rest) }
    }
    return RangeSet(type, result)
  }

  /// The smallest span that holds all.
  var hull: Span? {
    guard let first, let last else { return nil }
    return Span(lower: first, upper: last)
  }

  // MARK: Order

  /// The order of ranges: the empty one first, then by the lower ends, then by the upper ones.
  static func compare(_ a: Bytes, _ b: Bytes) -> Int {
    guard let x = try? RangeView(Value(a)), let y = try? RangeView(Value(b)) else { return a.compare(b) }
    guard let p = x.single, let q = y.single else { return x.count - y.count }
    let lower = x.type.compare(p.lower, q.lower)
    return lower != 0 ? lower : x.type.compare(p.upper, q.upper)
  }

  static func hash(_ bytes: Bytes) -> UInt64 {
    guard let set = try? RangeView(Value(bytes)) else { return ValueOrder.hash(bytes) }
    var hash: UInt64 = 7
    guard let span = try? set.hull() else { return hash }
    for end in [span.lower, span.upper] {
      let value = end.isInfinite ? 1 : set.type.order.hash(end.value)
      hash = ValueOrder.mix(hash &* 31 &+ value &* 2 &+ (end.isInclusive ? 1 : 0))
    }
    return hash
  }

  /// The range as bytes of a key: see `KeyCodec`.
  static func appendKey(_ value: Value, _ buffer: inout ByteBuffer) {
    guard let set = try? RangeSet(value), let span = set.spans.first else {
      buffer.append(0 as UInt8)
      return
    }
    buffer.append(1 as UInt8)
    for end in [span.lower, span.upper] {
      // No end: before all values below, behind them above.
      buffer.append(end.isInfinite ? (end.isLower ? 0 : 2) as UInt8 : 1)
      guard !end.isInfinite else { continue }
      KeyCodec.appendValue(end.value, set.type.subtype, &buffer)
      buffer.append(UInt8(truncatingIfNeeded: end.side + 1))
    }
  }

  static func decodeKey(
    _ key: Bytes, _ offset: inout Int, _ type: RangeType, _ arena: Arena
  ) throws(SQLError) -> Value {
    func byte() throws(SQLError) -> UInt8 {
      guard offset < key.count else { throw KeyCodec.damaged() }
      offset += 1
      return key[offset - 1]
    }
    func end(isLower: Bool) throws(SQLError) -> RangeEnd {
      guard try byte() == 1 else { return RangeEnd(.null, isInclusive: false, isLower: isLower) }
      let value = try KeyCodec.decodeValue(key, &offset, SQLType(type.subtype), arena)
      return RangeEnd(value, isInclusive: try byte() == 1, isLower: isLower)
    }
    guard try byte() == 1 else { return range(nil, type, arena) }
    let lower = try end(isLower: true)
    return range(Span(lower: lower, upper: try end(isLower: false)), type, arena)
  }
}
