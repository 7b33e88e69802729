internal import Syntax

// width_bucket: in which of equally wide buckets a number lies, or between which of given thresholds.

enum WidthBucket {
  static func invalid(_ message: String) -> SQLError { SQLError(SQLState(rawValue: "2201G"), message) }

  static func check(_ count: Int64, hasNaN: Bool, areBoundsFinite: Bool, areBoundsEqual: Bool) throws(SQLError) {
    guard count > 0 else { throw invalid("count must be greater than zero") }
    guard !hasNaN else { throw invalid("operand, lower bound, and upper bound cannot be NaN") }
    guard areBoundsFinite else { throw invalid("lower and upper bounds must be finite") }
    guard !areBoundsEqual else { throw invalid("lower bound cannot equal upper bound") }
  }

  /// The bucket behind the last.
  private static func above(_ count: Int64) throws(SQLError) -> Value {
    guard count < Int64(Int32.max) else { throw CompiledExpression.intRange(Intrinsic.Width.int32.rawValue) }
    return Value(count + 1)
  }

  static func find(_ x: Double, _ low: Double, _ high: Double, _ count: Int64) throws(SQLError) -> Value {
    try check(
      count, hasNaN: x.isNaN || low.isNaN || high.isNaN, areBoundsFinite: low.isFinite && high.isFinite,
      areBoundsEqual: low == high)
    let isRising = low < high
    if isRising ? x < low : x > low { return Value(0) }
    if isRising ? x >= high : x <= high { return try above(count) }
    // Halves where the width of the range is not finite.
    let width = high - low
    let part = width.isFinite ? (x - low) / width : (x / 2 - low / 2) / (high / 2 - low / 2)
    return Value(min(Int64(part * Double(count)), count - 1) + 1)
  }

  static func find(_ a: Arguments) throws(SQLError) -> Value {
    let count = a[3].int
    let order = Numeric.compare(a[1], a[2])
    try check(
      count, hasNaN: (0..<3).contains { a[$0].numericSpecial == .nan },
      areBoundsFinite: a[1].numericSpecial == nil && a[2].numericSpecial == nil, areBoundsEqual: order == 0)
    if order < 0 ? Numeric.compare(a[0], a[1]) < 0 : Numeric.compare(a[0], a[1]) > 0 { return Value(0) }
    if order < 0 ? Numeric.compare(a[0], a[2]) >= 0 : Numeric.compare(a[0], a[2]) <= 0 { return try above(count) }
    if let bucket = ofSmall(a[0], a[1], a[2], count) { return Value(bucket) }
    let (x, low, high) = (NumericVariable(a[0]), NumericVariable(a[1]), NumericVariable(a[2]))
    let scaled = try NumericVariable.multiply(
      x - low, NumericVariable(count), scale: max(x.displayScale, low.displayScale))
    return Value((try NumericVariable.divide(scaled, high - low, scale: 0, rounding: false).int64 ?? 0) + 1)
  }

  /// Of a value within the bounds; nil where 128 bits do not do.
  private static func ofSmall(_ x: Value, _ low: Value, _ high: Value, _ count: Int64) -> Int64? {
    guard x.isFiniteSmallNumeric, low.isFiniteSmallNumeric, high.isFiniteSmallNumeric else { return nil }
    let finest = Value(mantissa: 0, scale: max(x.displayScale, low.displayScale, high.displayScale))
    let start = Numeric.aligned(low, finest).0
    let (scaled, overflow) = (Numeric.aligned(x, finest).0 - start).multipliedReportingOverflow(by: Int128(count))
    return overflow ? nil : Int64(scaled / (Numeric.aligned(high, finest).0 - start)) + 1
  }

  /// How many of the thresholds, which rise, are not above `x`.
  static func find(_ x: Value, in thresholds: Bytes) throws(SQLError) -> Value {
    let view = try ArrayView(thresholds)
    guard view.dimensions <= 1 else {
      throw SQLError(SQLState(rawValue: "2202E"), "thresholds must be one-dimensional array")
    }
    if view.mayHaveNulls, try view.values.contains(where: \.isNull) {
      throw SQLError(SQLState(rawValue: "22004"), "thresholds array must not contain NULLs")
    }
    if let found = view.countOfIntegers(upTo: x) { return Value(found) }
    guard let order = ValueOrder(view.element) else { return .null }
    var (low, high) = (0, view.count)
    while low < high {
      let middle = (low + high) / 2
      if order.compare(x, try view.value(middle)) < 0 { high = middle } else { low = middle + 1 }
    }
    return Value(low)
  }
}

extension FunctionRegistry {
  mutating func addWidthBucket() {
    scalar("width_bucket", [.numeric, .numeric, .numeric, .int4], .int4) { (a, _) throws(SQLError) in
      try WidthBucket.find(a)
    }
    scalar("width_bucket", [.float8, .float8, .float8, .int4], .int4) { (a, _) throws(SQLError) in
      try WidthBucket.find(a[0].double, a[1].double, a[2].double, a[3].int)
    }
    scalar("width_bucket", [.anycompatible, .anycompatiblearray], .int4) { (a, _) throws(SQLError) in
      try WidthBucket.find(a[0], in: a[1].bytes)
    }
  }
}
