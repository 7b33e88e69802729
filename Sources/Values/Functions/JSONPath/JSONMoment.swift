internal import Syntax

// What `.datetime()` makes of a string in a path: a date, a time or both, with its zone where it had one. Outside of paths it
// is a string again.

/// A date or time within a JSON path.
package struct JSONMoment: Sendable {
  /// date, time, timetz, timestamp or timestamptz.
  var type: TypeID
  /// Days, or microseconds; of a timestamptz since 2000 at UTC, of a timetz on its own clock.
  var value: Int64
  /// Seconds east of UTC, of the two types with a zone.
  var offset = 0

  /// How a value is read that no template describes: the forms of ISO 8601 that PostgreSQL tries, in its order.
  private static let forms: [String] = {
    let date = "yyyy-mm-dd"
    let (time, fraction) = ("HH24:MI:SS", "HH24:MI:SS.US")
    let zoned = [fraction + "TZH:TZM", fraction + "TZH", time + "TZH:TZM", time + "TZH"]
    let both = { (times: [String]) in [" ", "\"T\""].flatMap { mark in times.map { date + mark + $0 } } }
    return [date] + zoned + [fraction, time] + both(zoned) + both([fraction, time])
  }()

  /// - Throws: invalid_datetime_format (22007), datetime errors, 22031 if no form fits.
  static func parse(_ text: Bytes, template: String?) throws(SQLError) -> JSONMoment {
    if let template { return try read(text, template) }
    for form in forms { if let moment = try? read(text, form) { return moment } }
    throw SQLError(
      SQLState(rawValue: "22031"), "datetime format is not recognized: \"\(text.string)\"",
      hint: "Use a datetime template argument to specify the input data format.")
  }

  private static func read(_ text: Bytes, _ form: String) throws(SQLError) -> JSONMoment {
    let template = try Bytes.with(form) { (bytes) throws(SQLError) in try DateTimeTemplate.of(bytes) }
    let (isDated, isTimed, isZoned) = try DateTimeInput.fields(of: template)
    func failure(_ message: String) -> SQLError { SQLError(.datetimeFormat, message) }
    let (local, offset) = try DateTimeInput.read(text, template, isStandard: true)
    let (day, time) = Calendar.split(local)
    switch (isDated, isTimed, isZoned) {
    case (true, true, true):
      guard let offset else { throw failure("missing time zone in input string for type timestamptz") }
      return JSONMoment(type: .timestamptz, value: local - Int64(offset) * 1_000_000, offset: offset)
    case (true, true, false): return JSONMoment(type: .timestamp, value: local)
    case (true, false, true): throw failure("datetime format is zoned but not timed")
    case (true, false, false): return JSONMoment(type: .date, value: Int64(day))
    case (false, true, true):
      guard let offset else { throw failure("missing time zone in input string for type timetz") }
      return JSONMoment(type: .timetz, value: time, offset: offset)
    case (false, true, false): return JSONMoment(type: .time, value: time)
    case (false, false, _): throw failure("datetime format is not dated and not timed")
    }
  }

  // MARK: Text

  /// As ISO 8601 has it: `2017-03-10T12:34:56+03:00`.
  var text: String {
    var buffer = ByteBuffer(capacity: 40)
    let format = TextFormat()
    switch type {
    case .date: DateTime.writeDate(value, format, into: &buffer)
    case .time, .timetz: DateTime.writeTime(value, into: &buffer)
    default:
      let (day, time) = Calendar.split(value + Int64(offset) * 1_000_000)
      DateTime.writeDate(Int64(day), format, into: &buffer)
      buffer.append(UInt8(ascii: "T"))
      DateTime.writeTime(time, into: &buffer)
    }
    if type == .timetz || type == .timestamptz {
      DateTime.writeOffset(offset, into: &buffer)
      if offset % 3600 == 0 { buffer.append(":00" as StaticString) }
    }
    return buffer.string
  }

  // MARK: Order

  /// -1, 0 or 1; nil for a date beside a time.
  ///
  /// - Parameter zone: where values without a zone are; nil where the function does not look at the session's.
  /// - Throws: feature_not_supported (0A000) where the zone would be needed.
  func compare(_ other: JSONMoment, _ format: TextFormat?) throws(SQLError) -> Int? {
    let isTime = type == .time || type == .timetz
    guard isTime == (other.type == .time || other.type == .timetz) else { return nil }
    let isZoned = type == .timetz || type == .timestamptz
    let otherIsZoned = other.type == .timetz || other.type == .timestamptz
    if isZoned != otherIsZoned, format == nil {
      let (plain, zoned) = isZoned ? (other.type, type) : (type, other.type)
      throw SQLError(
        .featureNotSupported,
        "cannot convert value from \(plain.info.name) to \(zoned.info.name) without time zone usage",
        hint: "Use *_tz() function for time zone support.")
    }
    let needsZone = isZoned || otherIsZoned
    if isTime {
      let (a, b) = (zonedTime(needsZone ? format : nil), other.zonedTime(needsZone ? format : nil))
      // Of one instant the one further east comes first.
      return a.universal != b.universal ? (a.universal < b.universal ? -1 : 1) : (b.offset - a.offset).signum()
    }
    let (a, b) = (try instant(needsZone ? format : nil), try other.instant(needsZone ? format : nil))
    return a < b ? -1 : a == b ? 0 : 1
  }

  private func zonedTime(_ format: TextFormat?) -> ZonedTime {
    if type == .timetz { return ZonedTime(time: value, offset: offset) }
    guard let format else { return ZonedTime(time: value, offset: 0) }
    return ZonedTime.local(value, on: ZonedTime.today(format), format.timeZone)
  }

  private func instant(_ format: TextFormat?) throws(SQLError) -> Int64 {
    if type == .timestamptz { return value }
    let local = type == .date ? try DateArithmetic.timestamp(ofDay: value) : value
    guard let format else { return local }
    return try DateArithmetic.instant(ofLocal: local, format.timeZone)
  }
}
