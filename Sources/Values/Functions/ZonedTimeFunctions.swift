internal import Syntax

// Operators and functions of `time with time zone`. Its casts are in `Casts.swift`, extract in `DateTimeFields.swift`.

extension FunctionRegistry {
  mutating func addZonedTimes() {
    for (left, right) in [(TypeID.date, TypeID.timetz), (.timetz, .date)] {
      let day = left == .date ? 0 : 1
      infix("+", left, right, .timestamptz, commutator: "+") { (a, _) throws(SQLError) in
        try ZonedTimeFunctions.instant(a[day].int, ZonedTime(a[1 - day]))
      }
    }
    scalar("timestamptz", [.date, .timetz], .timestamptz) { (a, _) throws(SQLError) in
      try ZonedTimeFunctions.instant(a[0].int, ZonedTime(a[1]))
    }
    infix("+", .timetz, .interval, .timetz, commutator: "+") {
      (a, c) throws(SQLError) in ZonedTime(a[0]).adding(Interval(a[1]).microseconds).value(c.arena)
    }
    infix("+", .interval, .timetz, .timetz, commutator: "+") {
      (a, c) throws(SQLError) in ZonedTime(a[1]).adding(Interval(a[0]).microseconds).value(c.arena)
    }
    infix("-", .timetz, .interval, .timetz) { (a, c) throws(SQLError) in
      ZonedTime(a[0]).adding(-(Interval(a[1]).microseconds % Calendar.microsecondsPerDay)).value(c.arena)
    }
    scalar("timezone", [.text, .timetz], .timetz, .stable) { (a, c) throws(SQLError) in
      ZonedTime(a[1]).moved(to: try TimeZone.named(a[0]).offset(at: c.format.now)).value(c.arena)
    }
    scalar("timezone", [.interval, .timetz], .timetz) { (a, c) throws(SQLError) in
      let zone = Interval(a[0])
      try DateTimeFunctions.checkZone(zone)
      return ZonedTime(a[1]).moved(to: Int(zone.microseconds / 1_000_000)).value(c.arena)
    }
    guard let order = ValueOrder(.timetz) else { preconditionFailure("timetz has an order") }
    scalar("overlaps", [.timetz, .timetz, .timetz, .timetz], .bool, strict: false) { (a, _) throws(SQLError) in
      DateTimeFunctions.overlaps(a[0], a[1], a[2], a[3], order)
    }
  }
}

extension DateTimeFunctions {
  /// The zone that make_timestamptz takes: `+05:30` as in a time's text, east positive, or a name.
  ///
  /// - Throws: invalid_parameter_value (22023).
  static func numericOrNamedZone(_ text: String) throws(SQLError) -> TimeZone {
    guard text.utf8.first.map(TextScan.isDigit) != true else {
      throw SQLError(
        .invalidParameterValue, "invalid input syntax for type numeric time zone: \"\(text)\"",
        hint: "Numeric time zones must have \"-\" or \"+\" as first character.")
    }
    guard let sign = text.first, sign == "+" || sign == "-" else { return try TimeZone.named(text) }
    let parts = text.dropFirst().split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count <= 3, parts.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy(TextScan.isDigit) }) else {
      return try TimeZone.named(text)
    }
    var numbers = parts.map { Int($0) ?? Int.max }
    if numbers.count == 1, parts[0].utf8.count > 2 { numbers = [numbers[0] / 100, numbers[0] % 100] }
    numbers += Array(repeating: 0, count: 3 - numbers.count)
    guard numbers[0] <= 15, numbers[1] < 60, numbers[2] < 60 else {
      throw SQLError(.invalidParameterValue, "numeric time zone \"\(text)\" out of range")
    }
    let seconds = numbers[0] * 3600 + numbers[1] * 60 + numbers[2]
    return .fixed(sign == "-" ? -seconds : seconds)
  }
}

enum ZonedTimeFunctions {
  /// The moment on a day at which a clock shows the time.
  static func instant(_ day: Int64, _ time: ZonedTime) throws(SQLError) -> Value {
    let midnight = try DateArithmetic.timestamp(ofDay: day)
    if midnight == Int64.max || midnight == Int64.min { return Value(midnight) }
    let (result, overflow) = midnight.addingReportingOverflow(time.universal)
    guard !overflow, DateTime.isInRange(result) else {
      throw SQLError(.datetimeOverflow, "date out of range for timestamp")
    }
    return Value(result)
  }
}
