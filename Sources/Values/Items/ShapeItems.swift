// Points, boxes, circles and polygons as items, so that those which meet another are found.
//
//   level · lower left corner of the box around it     1 and 16 bytes; the corner's two places bit by bit, x first (Z-order)
//
// A coordinate's place is a number of 64 bits in the same order: steps of 2^-32 up to a million on either side of nought, and
// wider ones beyond. A shape is of the first level L for which its sides are shorter than 2^L steps. What meets a box on that
// level has its corner in the box, or less than 2^L to its left and below. That area lies in a few squares of the Z-order, each
// an interval of entries. What is not finite is of the last level, which every search reads.

enum ShapeItems {
  fileprivate static let lastLevel: UInt8 = 64
  private static let (pointLevels, allLevels) = ([0, lastLevel], Array(0...lastLevel))

  static func takes(_ type: TypeID) -> Bool { type == .point || type == .box || type == .circle || type == .polygon }

  /// Nil where a coordinate is not finite.
  static func bounds(_ value: Value, _ type: TypeID) -> Box? {
    var points = Geometry.points(value.bytes)
    if type == .circle {
      let (center, radius) = (points[0], abs(Geometry.number(value.bytes, 2)))
      // The operators round otherwise.
      let reach = radius + (radius + abs(center.x) + abs(center.y)) * 1e-12
      points = [Point(x: center.x - reach, y: center.y - reach), Point(x: center.x + reach, y: center.y + reach)]
    }
    return !points.isEmpty && points.allSatisfy({ $0.x.isFinite && $0.y.isFinite }) ? Box(around: points) : nil
  }

  static func item(of value: Value, _ type: TypeID) -> [UInt8] {
    guard let box = bounds(value, type) else { return item(lastLevel, 0) }
    let (x, y) = (place(box.low.x), place(box.low.y))
    let side = max(place(box.high.x) - x, place(box.high.y) - y)
    return item(UInt8(64 - side.leadingZeroBitCount), woven(x, y))
  }

  /// What a column of the type `column` must have to come within `distance` of a box.
  static func need(near box: Box?, _ distance: Double = 0, column: TypeID) -> ItemNeed {
    guard let box else { return .anything }
    let size = max(abs(box.low.x), abs(box.low.y), abs(box.high.x), abs(box.high.y)) + distance
    let reach = distance + allowance(size)
    return .shapes(
      ShapeSearch(
        levels: column == .point ? pointLevels : allLevels,
        x: place(box.low.x - reach)...place(box.high.x + reach),
        y: place(box.low.y - reach)...place(box.high.y + reach)))
  }

  /// How far from `point` at least the shape is whose item begins at `offset` of a key.
  static func leastDistance(from point: Point, _ key: Bytes, at offset: Int) -> Double {
    guard key.count >= offset + 17, case let level = key[offset], level < lastLevel else { return 0 }
    let (high, low) = (
      key.load(offset + 1, as: UInt64.self).byteSwapped, key.load(offset + 9, as: UInt64.self).byteSwapped
    )
    // The operators' errors grow with the shape's coordinates, too.
    var size = max(abs(point.x), abs(point.y))
    func gap(_ from: Double, _ shift: UInt64) -> Double {
      let first = gathered(high >> shift) << 32 | gathered(low >> shift)
      // A place is rounded, by less than a step.
      let last = first + min(1 << UInt64(level), .max - first)
      let (least, greatest) = (coordinate(first - min(1, first)), coordinate(last))
      size = max(size, -least, greatest)
      return max(0, least - from, from - greatest)
    }
    let (x, y) = (gap(point.x, 1), gap(point.y, 0))
    let distance = max(x, y) < 1e150 ? (x * x + y * y).squareRoot() : max(x, y)
    return distance.isFinite ? distance - allowance(size + distance) : 0
  }

  /// The operators round, and take for equal what is nearly so.
  private static func allowance(_ size: Double) -> Double { 4 * Plane.epsilon + size * 1e-12 }

  private static let origin = 0x1p20

  private static func coordinate(_ place: UInt64) -> Double {
    let steps = place < 1 << 63 ? 1 << 63 - place : place - 1 << 63
    let size = Double(bitPattern: min(origin.bitPattern + steps, Double.greatestFiniteMagnitude.bitPattern)) - origin
    return place < 1 << 63 ? -size : size
  }

  /// Every second bit, from the last.
  private static func gathered(_ woven: UInt64) -> UInt64 {
    var bits = woven & 0x5555_5555_5555_5555
    bits = (bits | bits >> 1) & 0x3333_3333_3333_3333
    bits = (bits | bits >> 2) & 0x0f0f_0f0f_0f0f_0f0f
    bits = (bits | bits >> 4) & 0x00ff_00ff_00ff_00ff
    bits = (bits | bits >> 8) & 0x0000_ffff_0000_ffff
    return (bits | bits >> 16) & 0xffff_ffff
  }

  static func place(_ coordinate: Double) -> UInt64 {
    let steps = (abs(coordinate) + origin).bitPattern - origin.bitPattern
    return coordinate < 0 ? 1 << 63 - steps : 1 << 63 + steps
  }

  fileprivate static func item(_ level: UInt8, _ corner: UInt128, behind prefix: [UInt8] = []) -> [UInt8] {
    var item: [UInt8] = []
    item.reserveCapacity(prefix.count + 18)
    item += prefix
    item.append(level)
    unsafe withUnsafeBytes(of: corner.bigEndian) { unsafe item.append(contentsOf: $0) }
    return item
  }

  fileprivate static func woven(_ x: UInt64, _ y: UInt64) -> UInt128 {
    func spread(_ half: UInt64) -> UInt64 {
      var bits = half & 0xffff_ffff
      bits = (bits | bits << 16) & 0x0000_ffff_0000_ffff
      bits = (bits | bits << 8) & 0x00ff_00ff_00ff_00ff
      bits = (bits | bits << 4) & 0x0f0f_0f0f_0f0f_0f0f
      bits = (bits | bits << 2) & 0x3333_3333_3333_3333
      return (bits | bits << 1) & 0x5555_5555_5555_5555
    }
    return UInt128(spread(x >> 32) << 1 | spread(y >> 32)) << 64 | UInt128(spread(x) << 1 | spread(y))
  }
}

/// A search for the shapes that meet a box. Few levels have entries, so the intervals of each are made when it is read.
package struct ShapeSearch: Sendable {
  /// What stands before the items in an index's keys.
  package private(set) var prefix: [UInt8] = []
  /// Those that the column's values can have, in order.
  package let levels: [UInt8]
  fileprivate let x: ClosedRange<UInt64>
  fileprivate let y: ClosedRange<UInt64>

  fileprivate init(levels: [UInt8], x: ClosedRange<UInt64>, y: ClosedRange<UInt64>) {
    (self.levels, self.x, self.y) = (levels, x, y)
  }

  package func behind(_ prefix: [UInt8]) -> ShapeSearch {
    var search = self
    search.prefix = prefix + self.prefix
    return search
  }

  /// Where the corners of one level's shapes are looked for.
  package struct Area {
    /// In order. They have entries outside of the area, too.
    package fileprivate(set) var intervals: [ItemInterval] = []
    fileprivate let offset: Int
    fileprivate let low: UInt128
    fileprivate let high: UInt128

    /// Whether the entry with this key lies in the area.
    package func holds(_ key: Bytes) -> Bool {
      guard key.count >= offset + 16 else { return true }
      let corner =
        UInt128(key.load(offset, as: UInt64.self).byteSwapped) << 64
        | UInt128(key.load(offset + 8, as: UInt64.self).byteSwapped)
      // The bits of one coordinate compare as it does.
      func isWithin(_ bits: UInt128) -> Bool { low & bits <= corner & bits && corner & bits <= high & bits }
      return isWithin(.max / 3) && isWithin(~(.max / 3))
    }
  }

  /// - Parameter isSparse: whether few entries are expected. More squares leave out more entries, and each is a seek.
  package func area(_ level: UInt8, isSparse: Bool = false) -> Area {
    let mostSquares: UInt64 = isSparse ? 4 : 9
    let reach = level == 0 ? 0 : UInt64.max >> (64 - level)
    let isAll = level == ShapeItems.lastLevel
    let (left, right) = (x.lowerBound - min(reach, x.lowerBound), isAll ? .max : x.upperBound)
    let (bottom, top) = (y.lowerBound - min(reach, y.lowerBound), isAll ? .max : y.upperBound)
    var area = Area(offset: prefix.count + 1, low: ShapeItems.woven(left, bottom), high: ShapeItems.woven(right, top))
    var shift = max(0, 60 - max(right - left, top - bottom).leadingZeroBitCount)
    while (right >> shift - left >> shift + 1) * (top >> shift - bottom >> shift + 1) > mostSquares { shift += 1 }
    var squares: [UInt128] = []
    squares.reserveCapacity(Int(mostSquares))
    for column in left >> shift...right >> shift {
      for row in bottom >> shift...top >> shift { squares.append(ShapeItems.woven(column << shift, row << shift)) }
    }
    var runs: [(first: UInt128, last: UInt128)] = []
    runs.reserveCapacity(squares.count)
    squares.sort()
    for first in squares {
      let last = first | (1 << (2 * shift) - 1)
      if let before = runs.last, before.last + 1 == first {
        runs[runs.count - 1].last = last
      } else {
        runs.append((first, last))
      }
    }
    area.intervals = runs.map {
      var last = ShapeItems.item(level, min($0.last, area.high), behind: prefix)
      last.append(KeyCodec.afterAll)
      return (ShapeItems.item(level, max($0.first, area.low), behind: prefix), last)
    }
    return area
  }
}
