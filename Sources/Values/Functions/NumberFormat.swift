internal import Syntax

// to_char and to_number, to_date, to_timestamp: values by templates.

extension FunctionRegistry {
  mutating func addFormatting() {
    for type in [TypeID.int4, .int8, .numeric, .float4, .float8] {
      scalar("to_char", [type, .text], .text) { (a, c) throws(SQLError) in
        let template = try NumberTemplate.of(a[1].bytes)
        var writer: NumberWriter
        switch type {
        case .numeric: writer = try NumberWriter(template, a[0], c.arena)
        case .float4, .float8: writer = try NumberWriter(template, a[0].double, digits: type == .float4 ? 6 : 15)
        default: writer = try NumberWriter(template, Numeric.fromInt(a[0].int, c.arena), c.arena)
        }
        return Value(c.arena.copy(try writer.text()))
      }
    }
    for type in [TypeID.date, .timestamp, .timestamptz, .time] {
      scalar("to_char", [type, .text], .text, .stable) { (a, c) throws(SQLError) in
        a[1].bytes.isEmpty ? .null : try FormatFunctions.text(a[0].int, type, a[1].bytes, &c)
      }
    }
    scalar("to_char", [.interval, .text], .text) { (a, c) throws(SQLError) in
      if a[1].bytes.isEmpty { return .null }
      let i = Interval(a[0])
      var f = DateTimeTemplate.Fields()
      f.date = CivilDate(year: Int(i.months) / 12, month: Int(i.months) % 12, day: Int(i.days))
      f.hour = Int(i.microseconds / 3_600_000_000)
      f.minute = Int(i.microseconds / 60_000_000 % 60)
      f.second = Int(i.microseconds / 1_000_000 % 60)
      f.micro = Int(i.microseconds % 1_000_000)
      return try DateTimeTemplate.of(a[1].bytes).format(f, c.arena)
    }
    scalar("to_date", [.text, .text], .date, .stable) { (a, _) throws(SQLError) in
      Value(Calendar.split(try DateTimeInput.read(a[0].bytes, try .of(a[1].bytes)).local).day)
    }
    scalar("to_timestamp", [.text, .text], .timestamptz, .stable) { (a, c) throws(SQLError) in
      let (local, offset) = try DateTimeInput.read(a[0].bytes, try .of(a[1].bytes))
      let zone = offset.map { TimeZone.fixed($0) } ?? c.format.timeZone
      return Value(try DateTimeFunctions.inRange(zone.instant(ofLocal: local)))
    }
    scalar("to_number", [.text, .text], .numeric, .stable) { (a, c) throws(SQLError) in
      if a[1].bytes.isEmpty { return .null }
      return try NumberReader.read(a[0].bytes, try NumberTemplate.of(a[1].bytes), c.arena)
    }
  }
}

enum FormatFunctions {
  static func text(
    _ value: Int64, _ type: TypeID, _ template: Bytes, _ context: inout EvaluationContext
  ) throws(SQLError) -> Value {
    var f = DateTimeTemplate.Fields()
    var local = value
    if type == .date {
      if value == DateTime.dateInfinity || value == DateTime.dateNegativeInfinity { return .null }
      local = try DateArithmetic.timestamp(ofDay: value)
    } else if type != .time, !DateTime.isInRange(value) {
      return .null
    }
    if type == .timestamptz {
      let zone = context.format.timeZone
      f.zone = (zone, value)
      local = DateTime.local(value, zone)
    }
    let (day, time) = type == .time ? (0, value) : Calendar.split(local)
    f.date = Calendar.date(day)
    f.day = day
    f.hour = Int(time / 3_600_000_000)
    f.minute = Int(time / 60_000_000 % 60)
    f.second = Int(time / 1_000_000 % 60)
    f.micro = Int(time % 1_000_000)
    return try DateTimeTemplate.of(template).format(f, context.arena)
  }
}
