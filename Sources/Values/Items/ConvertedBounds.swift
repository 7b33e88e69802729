internal import Syntax

/// Where a value of another type stands among a column's keys: `created_at > now()` of a timestamp without a zone, `price < 5.5`
/// of a real. The bound leaves out no key that the comparison lets pass; unless `areExact`, it may leave in some that
/// it does not.
package enum ConvertedBounds {
  /// Gives a value of the column's type that no passing one is below, or above. Nil for types that are not compared so.
  package static func function(column: TypeID, value: TypeID, isLower: Bool) -> ScalarFunction? {
    guard column != value else { return nil }
    let name = isLower ? "lower_bound" : "upper_bound"
    if [column, value].allSatisfy({ $0 == .float4 || $0 == .float8 }) {
      // Rounding keeps the order.
      return ScalarFunction(name, [value], returns: column) { (a, _) throws(SQLError) in
        column == .float4 ? Value(Double(Float(a[0].double))) : a[0]
      }
    }
    guard column.isDay, value.isDay else { return nil }
    return ScalarFunction(name, [value], returns: column, .stable) { (a, c) throws(SQLError) in
      let zone = c.format.timeZone
      var moment = DateArithmetic.common(a[0].int, value, withZone: column == .timestamptz, zone)
      if moment == .max { return Value(column == .date ? DateTime.dateInfinity : Int64.max) }
      if moment == .min { return Value(column == .date ? DateTime.dateNegativeInfinity : Int64.min) }
      if value == .timestamptz { moment += Int128(offset(near: a[0].int, zone, isLeast: isLower)) }
      guard column == .date else { return Value(min(max(Int64(clamping: moment), .min + 1), .max - 1)) }
      let (day, time) = moment.quotientAndRemainder(dividingBy: Int128(Calendar.microsecondsPerDay))
      return Value(Int64(day) + (isLower ? (time > 0 ? 1 : 0) : (time < 0 ? -1 : 0)))
    }
  }

  /// Whether `function`'s bounds leave in no key that `>=` and `<=` do not let pass. An instant has no one place among local times.
  package static func areExact(column: TypeID, value: TypeID) -> Bool {
    column.isDay && (value == .date || value == .timestamp)
  }

  /// Gives the timestamp or instant that a date or timestamp equals, and null where it equals none.
  package static func equal(_ source: TypeID, as target: TypeID) -> ScalarFunction {
    ScalarFunction(target == .timestamp ? "timestamp" : "timestamptz", [source], returns: target, .stable) {
      (a, c) throws(SQLError) in
      let moment = DateArithmetic.common(a[0].int, source, withZone: target == .timestamptz, c.format.timeZone)
      if moment == .max || moment == .min { return Value(Int64(clamping: moment)) }
      return Int64(exactly: moment).map { Value($0) } ?? .null
    }
  }

  /// In microseconds. Where clocks are set, a later time on them may be an earlier instant: the offsets of both sides count.
  private static func offset(near instant: Int64, _ zone: TimeZone, isLeast: Bool) -> Int64 {
    let day = Calendar.microsecondsPerDay
    // No offset is as long. Beyond the range of timestamps none is applied.
    let most = 8 * day
    guard instant > Calendar.minimumTimestamp + most, instant < Calendar.endTimestamp - most else {
      return isLeast ? -most : most
    }
    let offsets = (-2...2).lazy.map { Int64(zone.offset(at: instant + $0 * day)) * 1_000_000 }
    return (isLeast ? offsets.min() : offsets.max()) ?? 0
  }
}

extension TypeID {
  /// Whether it is one of date, timestamp and timestamptz, which compare with each other.
  package var isDay: Bool { self == .date || self == .timestamp || self == .timestamptz }
}
