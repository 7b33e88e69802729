internal import Platform
internal import Syntax

// to_date and to_timestamp: text read by a template (PostgreSQL's manual, "Data Type Formatting Functions").
//
// A separator of the template takes one separator of the text, or nothing; another character takes one character, unless
// blanks before it were passed over already. A number takes as many digits as there are where no digit can follow it, and
// else exactly as many as its keyword says. Fields of ISO weeks (IYYY, IW, ID, IDDD) do not mix with those of the calendar.
//
// The standard's way, which JSON paths ask for, is stricter: separators and quoted text stand in the text as they do in the
// template, and both end together.

struct DateTimeInput {
  private enum Convention { case none, gregorian, isoWeek }

  private enum Slot: Int {
    case era, century, year, month, week, weekOfMonth, dayOfYear, day, weekday, julian
    case half, hour, minute, second, secondOfDay, milliseconds, microseconds, offsetHours, offsetMinutes
  }
  /// What was given.
  private struct Given {
    private var numbers = SIMD32<Int64>.zero
    private var present: UInt32 = 0
    subscript(_ slot: Slot) -> Int? { present & (1 << slot.rawValue) == 0 ? nil : Int(numbers[slot.rawValue]) }
    mutating func set(_ slot: Slot, _ value: Int) {
      numbers[slot.rawValue] = Int64(value)
      present |= 1 << slot.rawValue
    }
  }
  private typealias Keyword = DateTimeTemplate.Keyword

  private let template: DateTimeTemplate
  private var input: Bytes
  private let text: Bytes

  private var convention = Convention.none
  private var values = Given()
  private var yearDigits = 0
  private var isTwelveHours = false
  private var offsetSign = 1
  private var hasOffset = false
  /// Characters passed over beyond those that the template names.
  private var passed = 0
  private var lastPassed: UInt8?
  private let isStandard: Bool
  /// Of FF1 to FF6: decimals of a second to keep.
  private var precision: Int?

  /// Reads `text` by the template: the local timestamp and the zone's offset, if one was read.
  static func read(
    _ text: Bytes, _ template: DateTimeTemplate, isStandard: Bool = false
  ) throws(SQLError) -> (local: Int64, offset: Int?) {
    var reader = DateTimeInput(text, template, isStandard: isStandard)
    let count = try reader.readParts()
    if isStandard {
      guard count == template.parts.count else {
        throw SQLError(.datetimeFormat, "input string is too short for datetime format")
      }
      reader.skipSpaces()
      guard reader.input.isEmpty else {
        throw SQLError(.datetimeFormat, "trailing characters remain in input string after datetime format")
      }
    }
    let (local, offset) = try reader.result()
    return (reader.precision.map { DateTime.round(local, digits: $0) } ?? local, offset)
  }

  /// Whether a template names a date, a time, a zone.
  ///
  /// - Throws: invalid_datetime_format (22007) if it has what the standard does not know.
  static func fields(of template: DateTimeTemplate) throws(SQLError) -> (isDated: Bool, isTimed: Bool, isZoned: Bool) {
    var (isDated, isTimed, isZoned) = (false, false, false)
    for part in template.parts {
      switch part {
      case .quoted: break
      case .literal(let range):
        if let other = range.first(where: { !"-./,':; ".utf8.contains(template.characters[$0]) }) {
          throw SQLError(.datetimeFormat, "invalid datetime format separator: \"\(character(other, template))\"")
        }
      case .keyword(let keyword, _, _):
        switch keyword.field {
        case .exact: break
        case .zoneName, .zoneHours, .zoneMinutes, .zoneOffset: isZoned = true
        case .half, .dottedHalf, .hour12, .hour24, .minute, .second, .secondOfDay, .milliseconds, .microseconds,
          .fraction:
          isTimed = true
        default: isDated = true
        }
      }
    }
    return (isDated, isTimed, isZoned)
  }

  /// The character of a template that a byte is of.
  private static func character(_ place: Int, _ template: DateTimeTemplate) -> String {
    let start = template.characters[...place].lastIndex { $0 & 0xc0 != 0x80 } ?? place
    let length = TextScan.characterLength(template.characters[start])
    return String(decoding: template.characters[start...].prefix(length), as: UTF8.self)
  }

  private init(_ text: Bytes, _ template: DateTimeTemplate, isStandard: Bool) {
    self.isStandard = isStandard
    self.text = text
    self.template = template
    input = text
  }

  private static func isSeparator(_ byte: UInt8) -> Bool {
    TextScan.isSpace(byte) || (byte > 32 && byte < 127 && !TextScan.isLetter(byte) && !TextScan.isDigit(byte))
  }

  private var next: UInt8? { input.isEmpty ? nil : input[0] }
  private func characters(_ count: Int) -> Bytes { input.prefix(TextScan.byteOffset(ofCharacter: count, in: input)) }
  private mutating func drop(_ count: Int) { input = input.dropFirst(characters(count).count) }

  private mutating func skipSpaces() {
    while let next, TextScan.isSpace(next) {
      input = input.dropFirst(1)
      passed += 1
      lastPassed = next
    }
  }

  /// How many parts of the template were read before the text ended.
  private mutating func readParts() throws(SQLError) -> Int {
    var isExact = false
    var meter = StopMeter()
    for (index, part) in template.parts.enumerated() {
      guard !input.isEmpty else { return index }
      try meter.spend(16)
      switch part {
      case .quoted(let range) where isStandard: try match(range, "character")
      case .literal(let range) where isStandard: try match(range, "separator")
      case .quoted(let range): for place in range { take(template.characters[place], isExact) }
      case .literal(let range):
        for place in range {
          guard !isExact, Self.isSeparator(template.characters[place]) else {
            take(template.characters[place], isExact)
            continue
          }
          if index == 0, place == 0 { skipSpaces() }
          passed -= 1
          if let next, Self.isSeparator(next) {
            input = input.dropFirst(1)
            passed += 1
            lastPassed = next
          }
        }
      case .keyword(let keyword, let fill, let ordinal):
        if keyword.field == .exact {
          isExact = true
          continue
        }
        if !isExact { skipSpaces() }
        try read(keyword, isOpen: !fill || ordinal != nil || !digitFollows(index))
        if ordinal != nil { drop(2) }
        if !isExact {
          passed = 0
          if !isStandard { skipSpaces() }
        }
      }
    }
    return template.parts.count
  }

  private mutating func match(_ range: Range<Int>, _ what: String) throws(SQLError) {
    for place in range {
      guard let next else { return }
      guard next == template.characters[place] else {
        throw SQLError(.datetimeFormat, "unmatched format \(what) \"\(Self.character(place, template))\"")
      }
      input = input.dropFirst(1)
    }
  }

  /// Takes a character for a byte of the template that begins one.
  private mutating func take(_ byte: UInt8, _ isExact: Bool) {
    guard byte & 0xc0 != 0x80 else { return }
    if !isExact, passed > 0 { passed -= 1 } else { drop(1) }
  }

  /// Whether the part behind `index` can begin with a digit.
  private func digitFollows(_ index: Int) -> Bool {
    guard index + 1 < template.parts.count else { return false }
    switch template.parts[index + 1] {
    case .literal(let range), .quoted(let range):
      return !range.isEmpty && TextScan.isDigit(template.characters[range.lowerBound])
    // The hours of a zone begin with a sign.
    case .keyword(let keyword, _, _): return keyword.width > 0 && keyword.field != .zoneHours
    }
  }

  // MARK: Fields

  private mutating func set(_ slot: Slot, _ value: Int, _ keyword: Keyword) throws(SQLError) {
    if let known = values[slot], known != value {
      throw SQLError(
        .datetimeFormat, "conflicting values for \"\(keyword.name)\" field in formatting string",
        detail: "This value contradicts a previous setting for the same field type.")
    }
    values.set(slot, value)
  }

  private mutating func set(_ new: Convention) throws(SQLError) {
    guard convention == .none || convention == new else {
      throw SQLError(
        .datetimeFormat, "invalid combination of date conventions",
        hint: "Do not mix Gregorian and ISO week date conventions in a formatting template.")
    }
    convention = new
  }

  /// A number, and how many characters it took. `isOpen`: it goes on as long as there are digits.
  private mutating func number(_ keyword: Keyword, isOpen: Bool) throws(SQLError) -> (value: Int, count: Int) {
    let width = keyword.width
    func invalid(_ shown: Bytes, _ detail: String, hint: String? = nil) -> SQLError {
      SQLError(
        .datetimeFormat, "invalid value \"\(shown.string)\" for \"\(keyword.name)\"", detail: detail, hint: hint)
    }
    while let next, TextScan.isSpace(next) { input = input.dropFirst(1) }
    let rest = isOpen ? input : input.prefix(width)
    if !isOpen, rest.count < width {
      throw SQLError(
        .datetimeFormat, "source string too short for \"\(keyword.name)\" formatting field",
        detail: "Field requires \(width) characters, but only \(rest.count) remain.",
        hint: "If your source string is not fixed-width, try using the \"FM\" modifier.")
    }
    let isNegative = next == UInt8(ascii: "-")
    let first = isNegative || next == UInt8(ascii: "+") ? 1 : 0
    var (count, value) = (first, 0)
    while count < rest.count, TextScan.isDigit(rest[count]) {
      value = min(value * 10 + Int(rest[count] - 48), 1 << 31)
      count += 1
    }
    guard count > first else { throw invalid(characters(width), "Value must be an integer.") }
    guard isOpen || count == width else {
      throw invalid(
        characters(width), "Field requires \(width) characters, but only \(count) could be parsed.",
        hint: "If your source string is not fixed-width, try using the \"FM\" modifier.")
    }
    guard value <= Int32.max else {
      throw SQLError(
        .datetimeOverflow, "value for \"\(keyword.name)\" in source string is out of range",
        detail: "Value must be in the range \(Int32.min) to \(Int32.max).")
    }
    input = input.dropFirst(count)
    return (isNegative ? -value : value, count)
  }

  /// The index of the longest word that the input begins with (VIII is not V), of whose letters `limit` count.
  private mutating func word(_ list: [String], _ keyword: Keyword, limit: Int = .max) throws(SQLError) -> Int {
    var best = (index: 0, length: 0)
    for (index, item) in list.enumerated() {
      let length = min(item.utf8.count, limit)
      if length > best.length, length <= input.count,
        zip(input.prefix(length), item.utf8).allSatisfy({ TextScan.lower($0) == $1 })
      {
        best = (index, length)
      }
    }
    guard best.length > 0 else {
      let shown = String(decoding: input.prefix { !TextScan.isSpace($0) }, as: UTF8.self)
      throw SQLError(
        .datetimeFormat, "invalid value \"\(shown)\" for \"\(keyword.name)\"",
        detail: "The given value did not match any of the allowed values for this field.")
    }
    input = input.dropFirst(best.length)
    return best.index
  }

  private mutating func read(_ keyword: Keyword, isOpen: Bool) throws(SQLError) {
    switch keyword.field {
    case .isoYear, .isoWeek, .isoWeekday, .isoDayOfYear: try set(.isoWeek)
    case .year, .groupedYear, .month, .monthName, .shortMonthName, .romanMonth, .day, .dayOfYear, .weekday, .weekOfYear,
      .weekOfMonth, .weekdayName, .shortWeekdayName:
      try set(.gregorian)
    default: break
    }
    switch keyword.field {
    case .half, .dottedHalf:
      isTwelveHours = true
      try set(.half, try word(keyword.field == .half ? ["am", "pm"] : ["a.m.", "p.m."], keyword), keyword)
    case .era: try set(.era, try word(["ad", "bc"], keyword), keyword)
    case .dottedEra: try set(.era, try word(["a.d.", "b.c."], keyword), keyword)
    case .monthName: try set(.month, try word(DateTimeParser.monthNames, keyword) + 1, keyword)
    case .shortMonthName: try set(.month, try word(DateTimeParser.months, keyword) + 1, keyword)
    case .romanMonth: try set(.month, try word(DateTimeTemplate.roman, keyword) + 1, keyword)
    case .weekdayName: try set(.weekday, try word(DateTimeParser.weekdays, keyword) + 1, keyword)
    case .shortWeekdayName: try set(.weekday, try word(DateTimeParser.weekdays, keyword, limit: 3) + 1, keyword)
    case .milliseconds, .microseconds, .fraction:
      let (value, count) = try number(keyword, isOpen: isOpen)
      if keyword.field == .fraction { precision = keyword.width }
      let (slot, unit) = keyword.field == .milliseconds ? (Slot.milliseconds, 3) : (.microseconds, 6)
      try set(slot, value * Int(Numeric.powers64[max(0, unit - count)]), keyword)
    case .zoneHours:
      if let next, next == UInt8(ascii: "+") || next == UInt8(ascii: "-") {
        offsetSign = next == UInt8(ascii: "-") ? -1 : 1
        input = input.dropFirst(1)
      } else if passed > 0, lastPassed == UInt8(ascii: "-") {
        offsetSign = -1
      }
      hasOffset = true
      try set(.offsetHours, try number(keyword, isOpen: isOpen).value, keyword)
    case .zoneMinutes:
      hasOffset = true
      try set(.offsetMinutes, try number(keyword, isOpen: isOpen).value, keyword)
    case .zoneName, .zoneOffset:
      throw SQLError(.featureNotSupported, "formatting field \"\(keyword.name)\" is only supported in to_char")
    case .groupedYear:
      guard let (thousands, comma) = TextScan.unsignedInt(input, 0, limit: Int(Int32.max)), comma < input.count,
        input[comma] == UInt8(ascii: ","),
        let (rest, end) = TextScan.unsignedInt(input.prefix(comma + 4), comma + 1, limit: 999)
      else { throw SQLError(.datetimeFormat, "invalid input string for \"Y,YYY\"") }
      input = input.dropFirst(end)
      yearDigits = 4
      try set(.year, thousands * 1000 + rest, keyword)
    default: try readNumber(keyword, isOpen: isOpen)
    }
  }

  private mutating func readNumber(_ keyword: Keyword, isOpen: Bool) throws(SQLError) {
    let (value, count) = try number(keyword, isOpen: isOpen)
    switch keyword.field {
    case .hour12:
      isTwelveHours = true
      try set(.hour, value, keyword)
    case .hour24: try set(.hour, value, keyword)
    case .minute: try set(.minute, value, keyword)
    case .second: try set(.second, value, keyword)
    case .secondOfDay: try set(.secondOfDay, value, keyword)
    case .month: try set(.month, value, keyword)
    case .day: try set(.day, value, keyword)
    case .dayOfYear, .isoDayOfYear: try set(.dayOfYear, value, keyword)
    case .weekday: try set(.weekday, value, keyword)
    // Monday is 1 here, and Sunday is 1 there.
    case .isoWeekday: try set(.weekday, value % 7 + 1, keyword)
    case .weekOfYear, .isoWeek: try set(.week, value, keyword)
    case .weekOfMonth: try set(.weekOfMonth, value, keyword)
    case .century: try set(.century, value, keyword)
    case .julianDay: try set(.julian, value, keyword)
    case .year, .isoYear:
      yearDigits = keyword.width
      try set(.year, keyword.width < 4 && count < 4 ? DateTimeInput.nearest2020(value) : value, keyword)
    // A quarter says nothing that a date could use.
    default: break
    }
  }

  /// One to three digits of a year: the nearest to 2020 that ends in them.
  private static func nearest2020(_ year: Int) -> Int {
    if year < 70 { return year + 2000 }
    if year < 100 { return year + 1900 }
    if year < 520 { return year + 2000 }
    return year < 1000 ? year + 1000 : year
  }

  // MARK: The result

  private func outOfRange() -> SQLError {
    SQLError(.datetimeOverflow, "date/time field value out of range: \"\(text.string)\"")
  }

  private func result() throws(SQLError) -> (local: Int64, offset: Int?) {
    var (hour, minute, second) = (values[.hour] ?? 0, values[.minute] ?? 0, values[.second] ?? 0)
    if let seconds = values[.secondOfDay] {
      (hour, minute, second) = (seconds / 3600, seconds / 60 % 60, seconds % 60)
    }
    if isTwelveHours {
      guard (1...12).contains(hour) else {
        throw SQLError(
          .datetimeFormat, "hour \"\(hour)\" is invalid for the 12-hour clock",
          hint: "Use the 24-hour clock, or give an hour between 1 and 12.")
      }
      hour = hour % 12 + (values[.half] == 1 ? 12 : 0)
    }
    let day = try dayNumber()
    let micro = (values[.milliseconds] ?? 0) * 1000 + (values[.microseconds] ?? 0)
    guard (0..<24).contains(hour), (0..<60).contains(minute), (0..<60).contains(second),
      (0..<1_000_000).contains(micro),
      Int64(day) >= Calendar.minimumDay, day < 106_751_990
    else { throw outOfRange() }
    let time = Int64(hour * 3600 + minute * 60 + second) * 1_000_000 + Int64(micro)
    var offset: Int?
    if hasOffset {
      let (hours, minutes) = (values[.offsetHours] ?? 0, values[.offsetMinutes] ?? 0)
      guard (0...15).contains(hours), (0..<60).contains(minutes) else {
        throw SQLError(SQLState(rawValue: "22009"), "time zone displacement out of range: \"\(text.string)\"")
      }
      offset = offsetSign * (hours * 3600 + minutes * 60)
    }
    return (Int64(day) * Calendar.microsecondsPerDay + time, offset)
  }

  /// The year as astronomers count it, 1 BC being 0; nil if none was given.
  private var year: Int? {
    let isBC = values[.era] == 1
    guard let century = values[.century], yearDigits <= 2 || values[.year] == nil else {
      return values[.year].map { year in
        let signed = isBC ? -year : year
        return signed < 0 ? signed + 1 : signed
      }
    }
    let signed = isBC ? -century : century
    guard let year = values[.year] else { return signed >= 0 ? (signed - 1) * 100 + 1 : signed * 100 + 1 }
    let part = year % 100
    if part == 0 { return signed * 100 + (signed >= 0 ? 0 : 1) }
    return signed >= 0 ? (signed - 1) * 100 + part : (signed + 1) * 100 - part + 1
  }

  private func dayNumber() throws(SQLError) -> Int {
    if let julian = values[.julian] { return julian - 2_451_545 }
    let year = self.year ?? 0
    guard abs(year) < 6_000_000 else { throw outOfRange() }
    func firstMonday() -> Int {
      let fourth = Calendar.days(CivilDate(year: year, month: 1, day: 4))
      return fourth - (Calendar.weekday(fourth) + 6) % 7
    }
    var dayOfYear = values[.dayOfYear]
    if let week = values[.week] {
      if convention == .isoWeek {
        let weekday = values[.weekday].map { ($0 + 5) % 7 } ?? 0
        guard abs(week) < 10_000 else { throw outOfRange() }
        return firstMonday() + (week - 1) * 7 + weekday
      }
      guard abs(week) < 10_000 else { throw outOfRange() }
      dayOfYear = (week - 1) * 7 + 1
    }
    let month = values[.month] ?? 1
    let day = values[.day] ?? values[.weekOfMonth].map { (min(max($0, -9), 99) - 1) * 7 + 1 } ?? 1
    if let dayOfYear, month <= 1 || day <= 1 {
      guard self.year != nil else {
        throw SQLError(.datetimeFormat, "cannot calculate day of year without year information")
      }
      if convention == .isoWeek {
        guard abs(dayOfYear) < 10_000 else { throw outOfRange() }
        return firstMonday() + dayOfYear - 1
      }
      guard dayOfYear >= 1, dayOfYear <= (Calendar.isLeap(year) ? 366 : 365) else { throw outOfRange() }
      return Calendar.days(CivilDate(year: year, month: 1, day: 1)) + dayOfYear - 1
    }
    guard (1...12).contains(month), day >= 1, day <= Calendar.daysInMonth(year, month) else { throw outOfRange() }
    return Calendar.days(CivilDate(year: year, month: month, day: day))
  }
}
