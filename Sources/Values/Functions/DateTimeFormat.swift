internal import Platform
internal import Syntax

// to_char of dates and intervals.

extension DateTimeTemplate {
  struct Fields {
    var date = CivilDate(year: 0, month: 0, day: 0)
    /// Nil for an interval, whose years and months may be negative.
    var day: Int? = nil
    var hour: Int = 0
    var minute: Int = 0
    var second: Int = 0
    var micro: Int = 0
    var zone: (rules: TimeZone, instant: Int64)? = nil

    var offset: Int { zone.map { $0.rules.offset(at: $0.instant) } ?? 0 }
  }

  static func ordinal(_ n: Int, _ letters: Letters) -> String {
    let last = n % 100
    let ending =
      (11...13).contains(last) ? "th" : last % 10 == 1 ? "st" : last % 10 == 2 ? "nd" : last % 10 == 3 ? "rd" : "th"
    return letters == .upper ? ending.uppercased() : ending
  }

  func format(_ f: Fields, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: 64)
    var meter = StopMeter()
    for part in parts {
      try meter.spend(16)
      switch part {
      case .literal(let range), .quoted(let range): for index in range { buffer.append(characters[index]) }
      case .keyword(let keyword, let fill, let ordinal):
        guard f.day != nil || !Self.needsDate(keyword.field) else {
          throw SQLError(
            .datetimeFormat, "invalid format specification for an interval value",
            hint: "Intervals are not tied to specific calendar dates.")
        }
        let number = Self.write(keyword, f, fill, &buffer)
        if let ordinal, let number { buffer.append(Self.ordinal(abs(number), ordinal)) }
      }
      try TextFunctions.checkLength(buffer.count)
    }
    return Value(buffer.copied(into: arena))
  }

  /// What says something of a day on the calendar, or of a zone: an interval has neither.
  private static func needsDate(_ field: Field) -> Bool {
    switch field {
    case .era, .dottedEra, .monthName, .shortMonthName, .weekdayName, .shortWeekdayName, .weekday, .isoWeekday,
      .zoneName, .zoneHours, .zoneMinutes, .zoneOffset:
      true
    default: false
    }
  }

  /// The month as a Roman numeral, which of an interval may be negative (counted down from XII) or left over from a whole
  /// number of years.
  private static func roman(_ date: CivilDate) -> String {
    if date.month > 0 { return roman[date.month - 1] }
    if date.month < 0 { return roman[12 + date.month] }
    return date.year == 0 ? "" : roman[date.year > 0 ? 11 : 0]
  }

  /// The days of an interval, with months of 30.
  private static func span(_ date: CivilDate) -> Int { (date.year * 12 + date.month) * 30 + date.day }

  /// - Returns: the number that an ordinal ending is of.
  private static func write(_ keyword: Keyword, _ f: Fields, _ fill: Bool, _ buffer: inout ByteBuffer) -> Int? {
    func digits(_ n: Int, _ width: Int) {
      if n < 0 { buffer.append(UInt8(ascii: "-")) }
      buffer.append(decimal: UInt64(n.magnitude), minimumDigits: width)
    }
    func number(_ n: Int) -> Int {
      digits(n, fill ? keyword.width : 1)
      return n
    }
    /// `text` is in small letters.
    func word(_ text: String, width: Int = 0, limit: Int = .max) -> Int? {
      let (start, letters) = (buffer.count, keyword.letters)
      for byte in text.utf8 where buffer.count - start < limit {
        let isRaised = letters == .upper || (letters == .capital && buffer.count == start)
        buffer.append(isRaised && TextScan.isLetter(byte) ? byte & 0xdf : byte)
      }
      if fill, buffer.count > start { buffer.append(repeating: 32, count: width - (buffer.count - start)) }
      return nil
    }
    let isDate = f.day != nil
    let year = isDate ? (f.date.year > 0 ? f.date.year : 1 - f.date.year) : f.date.year
    let day = f.day ?? 0
    var dayOfYear: Int {
      isDate ? day - Calendar.days(CivilDate(year: f.date.year, month: 1, day: 1)) + 1 : span(f.date)
    }
    func lastDigits(_ year: Int) -> Int { keyword.width == 4 ? year : year % Int(Numeric.powers64[keyword.width]) }
    switch keyword.field {
    case .half: return word(f.hour % 24 >= 12 ? "pm" : "am")
    case .dottedHalf: return word(f.hour % 24 >= 12 ? "p.m." : "a.m.")
    case .hour12: return number(f.hour % 12 == 0 ? 12 : abs(f.hour % 12))
    case .hour24: return number(f.hour)
    case .minute: return number(f.minute)
    case .second: return number(f.second)
    case .milliseconds: return number(f.micro / 1000)
    case .microseconds: return number(f.micro)
    case .fraction:
      let start = buffer.count
      digits(f.micro, 6)
      buffer.truncate(to: start + keyword.width)
      return nil
    case .secondOfDay:
      let seconds = f.hour * 3600 + f.minute * 60 + f.second
      digits(seconds, 1)
      return seconds
    case .zoneName: return word(f.zone.map { $0.rules.abbreviation(at: $0.instant).lowercased() } ?? "")
    case .zoneHours, .zoneOffset, .zoneMinutes:
      let offset = f.offset
      let minutes = abs(offset) / 60 % 60
      if keyword.field != .zoneMinutes {
        buffer.append(UInt8(ascii: offset < 0 ? "-" : "+"))
        digits(abs(offset) / 3600, 2)
        guard keyword.field == .zoneOffset, minutes != 0 else { return nil }
        buffer.append(UInt8(ascii: ":"))
      }
      digits(minutes, 2)
      return nil
    case .era: return word(f.date.year <= 0 ? "bc" : "ad")
    case .dottedEra: return word(f.date.year <= 0 ? "b.c." : "a.d.")
    case .monthName: return f.date.month == 0 ? nil : word(DateTimeParser.monthNames[f.date.month - 1], width: 9)
    case .shortMonthName: return f.date.month == 0 ? nil : word(DateTimeParser.months[f.date.month - 1])
    case .month: return number(f.date.month)
    case .romanMonth: return word(roman(f.date), width: 4)
    case .weekdayName: return word(DateTimeParser.weekdays[Calendar.weekday(day)], width: 9)
    case .shortWeekdayName: return word(DateTimeParser.weekdays[Calendar.weekday(day)], limit: 3)
    case .dayOfYear: return number(dayOfYear)
    case .day: return number(f.date.day)
    case .weekday: return number(Calendar.weekday(day) + 1)
    case .isoWeekday: return number((Calendar.weekday(day) + 6) % 7 + 1)
    case .isoDayOfYear: return number((DateTimeField.isoWeek(day).week - 1) * 7 + (Calendar.weekday(day) + 6) % 7 + 1)
    case .weekOfYear: return number((dayOfYear - 1) / 7 + 1)
    case .isoWeek: return number(DateTimeField.isoWeek(day).week)
    case .weekOfMonth: return number((f.date.day - 1) / 7 + 1)
    case .quarter: return f.date.month == 0 ? nil : number((f.date.month - 1) / 3 + 1)
    case .century where !isDate: return number(year / 100)
    case .century: return number(f.date.year > 0 ? (f.date.year + 99) / 100 : -((99 - (f.date.year - 1)) / 100))
    case .julianDay: return number(day + 2_451_545)
    case .groupedYear:
      digits(year / 1000, 1)
      buffer.append(UInt8(ascii: ","))
      digits(year % 1000, 3)
      return year
    case .year: return number(lastDigits(year))
    case .isoYear:
      let iso = DateTimeField.isoWeek(day).year
      return number(lastDigits(iso > 0 ? iso : 1 - iso))
    case .exact: return nil
    }
  }
}
