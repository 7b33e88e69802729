package import Syntax

// Ranges as items, so that those which overlap another are found.
//
//   00                           an empty range
//   1 + level · lower end        8 bytes, big-endian, sign bit inverted; no lower end is the least number
//
// A range is of the first level L for which its ends are less than 4^L apart. What overlaps [a, b] on that level therefore begins
// in (a − 4^L, b]: one interval of entries for each level, and few of them are in it for nothing. A multirange has the items
// of its ranges. A numeric counts as its place among coordinates (ShapeItems.swift), and so does a float; an interval
// as its microseconds; what else is not kept as an integer, as the first 8 bytes of its key.

enum SpanItems {
  private static let empty: [UInt8] = [0]
  fileprivate static let levels = 0...32

  static func takes(_ type: TypeID) -> Bool {
    guard let subtype = RangeType.of(type)?.subtype else { return false }
    // Texts often begin alike, and would all have one item.
    return subtype.storage != .variable || subtype == .inet || subtype == .cidr
  }

  /// Both ends count as within: the condition itself is exact.
  fileprivate static func ends(_ value: Value) throws(SQLError) -> [(lower: Int64, upper: Int64)] {
    let set = try RangeSet(value)
    return set.spans.map {
      (
        $0.lower.isInfinite ? .min : number($0.lower.value, set.type.subtype),
        $0.upper.isInfinite ? .max : number($0.upper.value, set.type.subtype)
      )
    }
  }

  fileprivate static func number(_ value: Value, _ type: TypeID) -> Int64 {
    switch type {
    case .int2, .int4, .int8, .date, .time, .timestamp, .timestamptz, .money: return value.int
    case .numeric, .float4, .float8:
      let near = type == .numeric ? Numeric.double(value) : value.double
      return near.isNaN ? .max : Int64(bitPattern: ShapeItems.place(near) ^ 1 << 63)
    case .interval: return Int64(clamping: Interval(value).comparable)
    default:
      var key = ByteBuffer(capacity: 32)
      KeyCodec.appendValue(value, type, &key)
      let head = (0..<8).reduce(0 as UInt64) { $0 << 8 | UInt64($1 < key.count ? key[$1] : 0) }
      return Int64(bitPattern: head ^ 1 << 63)
    }
  }

  private static func item(_ level: Int, _ place: UInt64) -> [UInt8] {
    var item: [UInt8] = []
    item.reserveCapacity(10)
    item.append(UInt8(1 + level))
    for index in 0..<8 { item.append(UInt8(truncatingIfNeeded: place >> UInt64(56 - 8 * index))) }
    return item
  }
  private static func place(_ end: Int64) -> UInt64 { UInt64(bitPattern: end) ^ 1 << 63 }

  static func items(of value: Value) throws(SQLError) -> [[UInt8]] {
    let ends = try ends(value)
    guard !ends.isEmpty else { return [empty] }
    return ends.map { lower, upper in
      item((65 - (place(upper) &- place(lower)).leadingZeroBitCount) / 2, place(lower))
    }
  }

  /// What a row must have for `column symbol query`, where the query is a range, a multirange or one value.
  static func need(_ symbol: String, _ query: Value, _ type: TypeID, column: TypeID) throws(SQLError) -> ItemNeed {
    guard let own = RangeType.of(column) else { throw RangeSet.damaged() }
    guard type == own.id || type == own.multirange else {
      let number = number(query, own.subtype)
      return overlapping(number, number)
    }
    if symbol == "=" { return .all(try items(of: query).map { .item($0) }) }
    let ends = try ends(query)
    guard let lower = ends.first?.lower, let upper = ends.last?.upper else {
      // Everything contains what is empty, and nothing lies beside it.
      return symbol == "@>" ? .anything : symbol == "<@" ? .item(empty) : .any([])
    }
    switch symbol {
    case "@>": return overlapping(lower, lower)
    case "-|-": return .any([overlapping(lower, lower), overlapping(upper, upper)])
    case "<<": return overlapping(.min, lower)
    case "&<": return overlapping(.min, upper)
    case ">>": return overlapping(upper, .max)
    case "&>": return overlapping(lower, .max)
    default:
      let parts = ends.map { overlapping($0.lower, $0.upper) } + (symbol == "<@" ? [.item(empty)] : [])
      return parts.count == 1 ? parts[0] : .any(parts)
    }
  }

  private static func overlapping(_ lower: Int64, _ upper: Int64) -> ItemNeed {
    .ranges(levels.map { interval($0, lower, upper) })
  }

  fileprivate static func interval(_ level: Int, _ lower: Int64, _ upper: Int64) -> ItemInterval {
    let reach = UInt64.max >> UInt64(64 - 2 * level)
    var last = item(level, place(upper))
    last.append(KeyCodec.afterAll)
    return (item(level, place(lower) - min(reach, place(lower))), last)
  }
}

/// Where the ranges that overlap or touch another are, in a key column that has a range's item behind the marker of a value.
package struct SpanWindow {
  private let ends: (lower: Int64, upper: Int64)
  /// What items begin with, but that of empty ranges.
  package static let firstBytes = UInt8(1)...UInt8(SpanItems.levels.count)

  package static func appendKey(_ range: Value, to key: inout ByteBuffer) throws(SQLError) {
    key.append(KeyCodec.present)
    for item in try SpanItems.items(of: range) { key.append(item) }
  }

  package init(_ sought: SoughtRanges.Ends, of type: TypeID) {
    ends = (
      sought.lower.isNull ? .min : SpanItems.number(sought.lower, type),
      sought.upper.isNull ? .max : SpanItems.number(sought.upper, type)
    )
  }

  /// Of the items that begin with a byte.
  package func interval(_ first: UInt8) -> ItemInterval { SpanItems.interval(Int(first) - 1, ends.lower, ends.upper) }
}

/// Where the ranges that overlap another begin, among keys in the order of ranges (KeyCodec.swift).
package enum RangeKeys {
  /// An interval of a key column's encodings that holds the ranges which begin between two values of a type.
  package static func interval(_ sought: SoughtRanges.Ends, of type: TypeID) -> ItemInterval {
    (key(from: sought.lower, type), key(from: sought.upper, type) + [KeyCodec.afterAll])
  }

  private static func key(from value: Value, _ type: TypeID) -> [UInt8] {
    var key = ByteBuffer(capacity: 32)
    key.append([KeyCodec.present, 1])
    if !value.isNull {
      key.append(1 as UInt8)
      KeyCodec.appendValue(value, type, &key)
    }
    return key.array
  }
}
