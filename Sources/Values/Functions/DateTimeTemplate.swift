internal import Platform
internal import Syntax

// Templates of dates and times: `DateTimeFormat.swift` writes by them, `DateTimeInput.swift` reads.
//
// A template is a run of keywords, quoted text and other characters. Keywords are matched longest first, in any case where
// their case has no meaning; FM before one drops padding, TH or th behind a number adds its ordinal ending.

final class DateTimeTemplate: Sendable {
  enum Part {
    case keyword(Keyword, fill: Bool, ordinal: Letters?)
    /// Of `characters`.
    case literal(Range<Int>)
    /// Text in quotes.
    case quoted(Range<Int>)
  }

  enum Letters { case upper, capital, lower }

  enum Field {
    case era, dottedEra, century, year, groupedYear, quarter, month, monthName, shortMonthName, romanMonth
    case weekOfYear, weekOfMonth, dayOfYear, day, weekday, weekdayName, shortWeekdayName, julianDay
    case isoYear, isoWeek, isoDayOfYear, isoWeekday
    case half, dottedHalf, hour12, hour24, minute, second, secondOfDay, milliseconds, microseconds, fraction
    case zoneName, zoneOffset, zoneHours, zoneMinutes
    /// FX
    case exact
  }

  struct Keyword {
    let spelling: StaticString
    let field: Field
    /// The digits of a number; 0 for what is none.
    let width: Int

    var bytes: Bytes { Bytes(spelling) }
    var name: String { bytes.string }
    var letters: Letters { bytes[0] >= 97 ? .lower : bytes.count > 1 && bytes[1] >= 97 ? .capital : .upper }
  }

  let parts: [Part]
  /// What is no keyword.
  let characters: [UInt8]

  private static let known = PatternCache<DateTimeTemplate>()

  static func of(_ text: Bytes) throws(SQLError) -> DateTimeTemplate {
    try known.value(text) { () throws(SQLError) in try DateTimeTemplate(text) }
  }

  private static let keywords: [Keyword] = {
    let words: [(Field, [StaticString])] = [
      (.era, ["AD", "BC", "ad", "bc"]), (.dottedEra, ["A.D.", "B.C.", "a.d.", "b.c."]),
      (.half, ["AM", "PM", "am", "pm"]), (.dottedHalf, ["A.M.", "P.M.", "a.m.", "p.m."]),
      (.monthName, ["MONTH", "Month", "month"]), (.shortMonthName, ["MON", "Mon", "mon"]), (.romanMonth, ["RM", "rm"]),
      (.weekdayName, ["DAY", "Day", "day"]), (.shortWeekdayName, ["DY", "Dy", "dy"]), (.zoneName, ["TZ", "tz"]),
      (.zoneOffset, ["OF"]), (.exact, ["FX"]),
    ]
    let numbers: [(StaticString, Field, Int)] = [
      ("CC", .century, 2), ("Y,YYY", .groupedYear, 5), ("YYYY", .year, 4), ("YYY", .year, 3), ("YY", .year, 2),
      ("Y", .year, 1), ("IYYY", .isoYear, 4), ("IYY", .isoYear, 3), ("IY", .isoYear, 2), ("I", .isoYear, 1),
      ("Q", .quarter, 1), ("MM", .month, 2), ("WW", .weekOfYear, 2), ("W", .weekOfMonth, 1), ("IW", .isoWeek, 2),
      ("DDD", .dayOfYear, 3), ("DD", .day, 2), ("D", .weekday, 1), ("IDDD", .isoDayOfYear, 3), ("ID", .isoWeekday, 1),
      ("J", .julianDay, 1), ("HH", .hour12, 2), ("HH12", .hour12, 2), ("HH24", .hour24, 2), ("MI", .minute, 2),
      ("SS", .second, 2), ("SSSS", .secondOfDay, 4), ("SSSSS", .secondOfDay, 5), ("MS", .milliseconds, 3),
      ("US", .microseconds, 6), ("FF1", .fraction, 1), ("FF2", .fraction, 2), ("FF3", .fraction, 3),
      ("FF4", .fraction, 4), ("FF5", .fraction, 5), ("FF6", .fraction, 6), ("TZH", .zoneHours, 2),
      ("TZM", .zoneMinutes, 2),
    ]
    let all =
      words.flatMap { field, spellings in spellings.map { Keyword(spelling: $0, field: field, width: 0) } }
      + numbers.map { Keyword(spelling: $0, field: $1, width: $2) }
    return all.sorted { $0.bytes.count > $1.bytes.count }
  }()

  /// The keyword that `text` begins with: as it is spelled, or else one in capitals that is written otherwise (yyyy, Hh24).
  private static func keyword(_ text: Bytes) -> Keyword? {
    guard !text.isEmpty, TextScan.isLetter(text[0]) else { return nil }
    return keywords.first { text.starts(with: $0.bytes) }
      ?? keywords.first { $0.letters == .upper && text.starts(withAnyCaseOf: $0.bytes) }
  }

  private init(_ text: Bytes) throws(SQLError) {
    var (parts, characters) = ([Part](), [UInt8]())
    var at = 0
    var literalStart = 0
    func endLiteral() {
      if characters.count > literalStart { parts.append(.literal(literalStart..<characters.count)) }
      literalStart = characters.count
    }
    func isAt(_ first: UnicodeScalar, _ second: UnicodeScalar) -> Bool {
      at + 1 < text.count && TextScan.lower(text[at]) == first.value && TextScan.lower(text[at + 1]) == second.value
    }
    var meter = StopMeter()
    while at < text.count {
      try meter.spend(64)
      if text[at] == UInt8(ascii: "\"") {
        endLiteral()
        at += 1
        while at < text.count, text[at] != UInt8(ascii: "\"") {
          if text[at] == 0x5c, at + 1 < text.count { at += 1 }
          characters.append(text[at])
          at += 1
        }
        at += 1
        parts.append(.quoted(literalStart..<characters.count))
        literalStart = characters.count
        continue
      }
      var fill = true
      while isAt("f", "m") || isAt("t", "m") {
        fill = false
        at += 2
      }
      guard let keyword = Self.keyword(text.dropFirst(at)) else {
        if fill {
          characters.append(text[at])
          at += 1
        }
        continue
      }
      at += keyword.bytes.count
      var ordinal: Letters? = nil
      if isAt("t", "h") {
        ordinal = text[at] < 97 && text[at + 1] < 97 ? .upper : .lower
        at += 2
      }
      endLiteral()
      parts.append(.keyword(keyword, fill: fill, ordinal: ordinal))
    }
    endLiteral()
    (self.parts, self.characters) = (parts, characters)
  }

  static let roman = ["i", "ii", "iii", "iv", "v", "vi", "vii", "viii", "ix", "x", "xi", "xii"]
}

extension Bytes {
  /// Of ASCII's letters alone.
  fileprivate func starts(withAnyCaseOf prefix: Bytes) -> Bool {
    count >= prefix.count && (0..<prefix.count).allSatisfy { TextScan.lower(self[$0]) == TextScan.lower(prefix[$0]) }
  }
}
