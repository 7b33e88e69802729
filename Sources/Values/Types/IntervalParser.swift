package import Syntax

// Intervals from text: `1 day 02:03:04`, `1 year 2 mons`, `-1.5 hours`, `1-2`, `3 4:05`, `@ 2 days ago`, and ISO 8601's
// `P1Y2M3DT4H` and `P0001-02-03T04:05:06`.

extension Interval {
  /// - Parameter style: in the standard's style a leading minus is every part's, if no other part has a sign.
  package static func parse(
    _ text: Bytes, modifier: Int32 = -1, style: TextFormat.IntervalStyle = .postgres
  ) throws(SQLError) -> Interval {
    var parser = IntervalParser(text, modifier: modifier)
    let result = try parser.parse(style)
    return result.applying(modifier: modifier)
  }
}

private struct IntervalParser {
  enum Unit: UInt8 {
    case microsecond, millisecond, second, minute, hour, day, week, month, year, decade, century, millennium
  }

  let text: Bytes
  let range: Int
  // Sums in 128 bits; checked once at the end.
  var months: Int128 = 0
  var days: Int128 = 0
  var micros: Int128 = 0
  /// Of the next number, where none stands behind it.
  private var unit: Unit?

  init(_ text: Bytes, modifier: Int32) {
    self.text = text
    range = modifier >= 0 ? Int(modifier >> 16) & 0x7fff : 0x7fff
  }

  func invalid() -> SQLError { SQLError(.datetimeFormat, "invalid input syntax for type interval: \"\(text.string)\"") }
  func outOfRange() -> SQLError {
    SQLError(SQLState(rawValue: "22015"), "interval field value out of range: \"\(text.string)\"")
  }

  mutating func parse(_ style: TextFormat.IntervalStyle) throws(SQLError) -> Interval {
    guard text.count <= 512 else { throw invalid() }
    let trimmed = TextScan.trimmed(text)
    if trimmed.count >= 2, trimmed[0] == UInt8(ascii: "P") {
      try iso(trimmed)
    } else {
      guard let pieces = DateTimePiece.split(text), !pieces.isEmpty else { throw invalid() }
      try traditional(pieces, style)
    }
    guard let m = Int32(exactly: months), let d = Int32(exactly: days), let u = Int64(exactly: micros) else {
      throw outOfRange()
    }
    return Interval(months: m, days: d, microseconds: u)
  }

  // MARK: The traditional form

  /// Read from the end, since a number's unit stands behind it.
  private mutating func traditional(_ pieces: [DateTimePiece], _ style: TextFormat.IntervalStyle) throws(SQLError) {
    func hasSign(_ piece: DateTimePiece) -> Bool { piece.kind == .signed || piece.kind == .signedWord }
    let allNegative =
      style == .sqlStandard && pieces[0].isNegative && pieces[0].kind == .signed
      && !pieces.dropFirst().contains(where: hasSign)
    var isUnitOpen = true
    var isAgo = false
    // A bit for each unit.
    var seen = 0
    func take(_ unit: Unit, downTo last: Unit? = nil) throws(SQLError) {
      let bits = 2 << unit.rawValue - 1 << (last ?? unit).rawValue
      guard seen & bits == 0 else { throw invalid() }
      seen |= bits
    }
    for piece in pieces.reversed() {
      let isNegative = piece.isNegative || allNegative
      switch piece.kind {
      case .word:
        if let named = IntervalParser.units[piece.text] {
          unit = named
        } else {
          guard piece.word == "ago" else { throw invalid() }
          isAgo = true
        }
        isUnitOpen = false
      case .signedWord: throw invalid()
      case _ where piece.isClock:
        // As in PostgreSQL, a time replaces the parts of days that stand behind it.
        micros = (isNegative ? -1 : 1) * (try clock(piece.text))
        try take(.hour, downTo: .microsecond)
        unit = .day
        isUnitOpen = false
      case .time, .signed, .date, .number:
        if isUnitOpen { unit = defaultUnit }
        isUnitOpen = false
        if let years = try yearsAndMonths(piece.text) {
          months += isNegative ? -years : years
          try take(.month)
          unit = .month
          continue
        }
        guard let unit else { throw invalid() }
        let (whole, fraction) = try number(piece.text)
        add(isNegative ? -whole : whole, isNegative ? -fraction : fraction, unit)
        // Before hours a number without a unit is days.
        if unit == .hour { self.unit = .day }
        try take(unit, downTo: unit == .second && fraction != 0 ? .microsecond : nil)
      }
    }
    guard seen != 0 else { throw invalid() }
    if isAgo { (months, days, micros) = (-months, -days, -micros) }
  }

  /// What a number without a unit is.
  private var defaultUnit: Unit {
    switch Interval.lowestField(range == 0x7fff ? Interval.Field.second : range) {
    case Interval.Field.year: .year
    case Interval.Field.month: .month
    case Interval.Field.day: .day
    case Interval.Field.hour: .hour
    case Interval.Field.minute: .minute
    default: .second
    }
  }

  private static let units: WordTable<Unit> = {
    let names: [(Unit, String)] = [
      (.microsecond, "us usec usecs usecond useconds microsecon"),
      (.millisecond, "ms msec msecs msecond mseconds millisecon"), (.second, "s sec secs second seconds"),
      (.minute, "m min mins minute minutes"), (.hour, "h hr hrs hour hours"), (.day, "d day days"),
      (.week, "w week weeks"), (.month, "mon mons month months"), (.year, "y yr yrs year years"),
      (.decade, "dec decs decade decades"), (.century, "c cent century centuries"),
      (.millennium, "mil mils millennia millennium"),
    ]
    var units: [String: Unit] = [:]
    for (unit, list) in names {
      for name in list.split(separator: " ") { units[String(name)] = unit }
    }
    return WordTable(units)
  }()

  /// `1-2`: a year and two months.
  private func yearsAndMonths(_ text: Bytes) throws(SQLError) -> Int128? {
    guard let mark = text.firstIndex(of: UInt8(ascii: "-")) else { return nil }
    let rest = text.dropFirst(mark + 1)
    guard mark > 0, !rest.isEmpty, text.prefix(mark).allSatisfy(TextScan.isDigit), rest.allSatisfy(TextScan.isDigit)
    else { throw invalid() }
    guard let (years, _) = TextScan.unsignedInt(text, 0, limit: 1 << 40),
      let (months, _) = TextScan.unsignedInt(rest, 0, limit: 11)
    else { throw outOfRange() }
    return Int128(years) * 12 + Int128(months)
  }

  private func number(_ text: Bytes) throws(SQLError) -> (whole: Int128, fraction: Double) {
    let point = text.firstIndex(of: UInt8(ascii: ".")) ?? text.count
    var whole: Int128 = 0
    for byte in text.prefix(point) {
      guard TextScan.isDigit(byte) else { throw invalid() }
      whole = whole * 10 + Int128(byte - 48)
      guard whole <= Int128(Int64.max) else { throw outOfRange() }
    }
    guard point + 1 < text.count else {
      guard point > 0 else { throw invalid() }
      return (whole, 0)
    }
    guard text.dropFirst(point + 1).allSatisfy(TextScan.isDigit),
      let fraction = PlainText.double(text.dropFirst(point), isReal: false)
        ?? Double("0" + text.dropFirst(point).string)
    else { throw invalid() }
    return (whole, fraction)
  }

  /// hh:mm[:ss[.f]], or mm:ss[.f] where the type has no hours or there is a fraction.
  private func clock(_ text: Bytes) throws(SQLError) -> Int128 {
    let point = text.firstIndex(of: UInt8(ascii: ".")) ?? text.count
    var (numbers, count) = (SIMD3<Int64>.zero, 1)
    var hasDigit = false
    for byte in text.prefix(point) {
      if TextScan.isDigit(byte) {
        numbers[count - 1] = min(numbers[count - 1] * 10 + Int64(byte - 48), 1 << 42)
      } else {
        guard byte == UInt8(ascii: ":"), hasDigit, count < 3 else { throw invalid() }
        count += 1
      }
      hasDigit = TextScan.isDigit(byte)
    }
    guard hasDigit, count >= 2 else { throw invalid() }
    if count == 2, point < text.count || range == Interval.Field.minute | Interval.Field.second {
      numbers = SIMD3(0, numbers[0], numbers[1])
    }
    let (_, fraction) = point < text.count ? try number(text.dropFirst(point)) : (0, 0)
    guard numbers[0] < 1 << 42, numbers[1] < 60, numbers[2] <= 60 else { throw outOfRange() }
    let seconds = Int128(numbers[0]) * 3600 + Int128(numbers[1]) * 60 + Int128(numbers[2])
    return seconds * 1_000_000 + Int128(Int64((fraction * 1e6).rounded(.toNearestOrEven)))
  }

  // MARK: Sums

  /// Adds so much of a unit. A part of a month goes to days, of a day to microseconds, of a year to months.
  private mutating func add(_ whole: Int128, _ fraction: Double, _ unit: Unit) {
    // Floats go through Int64, which holds any fraction of a unit: the library converts to and from Int128 in generic code.
    func time(_ fraction: Double, _ perUnit: Double) -> Int128 {
      let exact = fraction * perUnit
      let truncated = exact.rounded(.towardZero)
      let rest = exact - truncated
      return Int128(Int64(truncated)) + (rest > 0.5 ? 1 : rest < -0.5 ? -1 : 0)
    }
    func addTime(_ perUnit: Int64) { micros += whole * Int128(perUnit) + time(fraction, Double(perUnit)) }
    func addDays(_ perUnit: Double) {
      let exact = fraction * perUnit
      let wholeDays = exact.rounded(.towardZero)
      days += Int128(Int64(wholeDays))
      micros += time(exact - wholeDays, 86_400e6)
    }
    func addYears(_ perUnit: Int64) {
      months +=
        whole * Int128(perUnit) * 12 + Int128(Int64((fraction * Double(perUnit) * 12).rounded(.toNearestOrEven)))
    }
    switch unit {
    case .microsecond: addTime(1)
    case .millisecond: addTime(1000)
    case .second: addTime(1_000_000)
    case .minute: addTime(60_000_000)
    case .hour: addTime(3_600_000_000)
    case .day:
      days += whole
      micros += time(fraction, 86_400e6)
    case .week:
      days += whole * 7
      addDays(7)
    case .month:
      months += whole
      addDays(30)
    case .year: addYears(1)
    case .decade: addYears(10)
    case .century: addYears(100)
    case .millennium: addYears(1000)
    }
  }

  // MARK: ISO 8601

  /// Units behind their numbers, or in the alternative form a date and a time: `0001-02-03`, `00010203`, `04:05:06`.
  private mutating func iso(_ text: Bytes) throws(SQLError) {
    var at = 1
    var inTime = false
    var hasField = false
    func number(_ parser: IntervalParser) throws(SQLError) -> (whole: Int128, fraction: Double, digits: Int) {
      var start = at
      var isNegative = false
      if at < text.count, text[at] == 45 || text[at] == 43 {
        isNegative = text[at] == 45
        start += 1
      }
      at = start
      while at < text.count, TextScan.isDigit(text[at]) || text[at] == 46 { at += 1 }
      guard at > start else { throw parser.invalid() }
      let (whole, fraction) = try parser.number(text[start..<at])
      let digits = text.firstIndex(of: 46, from: start).map { min($0, at) } ?? at
      return isNegative ? (-whole, -fraction, digits - start) : (whole, fraction, digits - start)
    }
    while at < text.count {
      if text[at] == UInt8(ascii: "T") {
        inTime = true
        hasField = false
        at += 1
        continue
      }
      let (whole, fraction, digits) = try number(self)
      let mark = at < text.count ? text[at] : 0
      switch (mark, inTime) {
      case (UInt8(ascii: "Y"), false): add(whole, fraction, .year)
      case (UInt8(ascii: "M"), false): add(whole, fraction, .month)
      case (UInt8(ascii: "W"), false): add(whole, fraction, .week)
      case (UInt8(ascii: "D"), false): add(whole, fraction, .day)
      case (UInt8(ascii: "H"), true): add(whole, fraction, .hour)
      case (UInt8(ascii: "M"), true): add(whole, fraction, .minute)
      case (UInt8(ascii: "S"), true): add(whole, fraction, .second)
      case (0, _), (UInt8(ascii: "T"), false), (UInt8(ascii: "-"), false), (UInt8(ascii: ":"), true):
        guard !hasField else { throw invalid() }
        let units: [Unit] = inTime ? [.hour, .minute, .second] : [.year, .month, .day]
        if digits == (inTime ? 6 : 8), mark != UInt8(ascii: "-"), mark != UInt8(ascii: ":") {
          add(whole / 10_000, 0, units[0])
          add(whole / 100 % 100, 0, units[1])
          add(whole % 100, fraction, units[2])
          continue
        }
        add(whole, fraction, units[0])
        for unit in units.dropFirst() where at < text.count && text[at] != UInt8(ascii: "T") {
          guard text[at] == (inTime ? UInt8(ascii: ":") : UInt8(ascii: "-")) else { throw invalid() }
          at += 1
          let (whole, fraction, _) = try number(self)
          add(whole, fraction, unit)
        }
        guard at == text.count || (text[at] == UInt8(ascii: "T") && !inTime) else { throw invalid() }
        continue
      default: throw invalid()
      }
      at += 1
      hasField = true
    }
  }
}
