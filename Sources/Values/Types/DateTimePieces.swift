// The pieces of dates, times and intervals in text, before anybody asks what they mean.
//
// A piece is as long as its kind allows: `2024-03-01`, `12:30:05.5`, `america/new_york`, `-08:30`. Spaces and marks that
// belong to no piece separate them. What a piece means depends on its neighbours, which is the readers' business
// (`DateTimeParser.swift`, `IntervalParser.swift`).

struct DateTimePiece {
  enum Kind {
    /// Digits, perhaps with one decimal point.
    case number
    /// Digits, letters and separators: 2024-03-01, 1-mar-2024, america/new_york.
    case date
    /// Digits with colons.
    case time
    /// Letters alone.
    case word
    /// A sign and what begins with a digit: a zone's offset, or a part of an interval.
    case signed
    /// A sign and letters: -infinity.
    case signedWord
  }
  var kind: Kind
  /// Without the sign.
  var text: Bytes
  var isNegative = false

  /// In small letters, as names are compared.
  var word: String { text.string.lowercased() }

  /// Hours and minutes, perhaps with a sign.
  var isClock: Bool {
    kind == .time || (kind == .signed && text.firstIndex(of: UInt8(ascii: ":")) != nil)
  }

  static let limit = 25

  /// The pieces of `text`; nil where something stands that no date, time or interval has.
  static func split(_ text: Bytes) -> [DateTimePiece]? {
    var pieces: [DateTimePiece] = []
    pieces.reserveCapacity(8)
    var at = 0
    func byte(_ index: Int) -> UInt8 { index < text.count ? text[index] : 0 }
    func run(_ start: Int, _ isPart: (UInt8) -> Bool) -> Int {
      var end = start
      while end < text.count, isPart(text[end]) { end += 1 }
      return end
    }
    while at < text.count {
      let first = text[at]
      let start = at
      if TextScan.isSpace(first) {
        at += 1
      } else if TextScan.isDigit(first) {
        at = run(at, TextScan.isDigit)
        let mark = byte(at)
        var kind = Kind.number
        if mark == UInt8(ascii: ":") {
          kind = .time
          at = run(at) { TextScan.isDigit($0) || $0 == UInt8(ascii: ":") || $0 == UInt8(ascii: ".") }
        } else if isDateMark(mark) {
          if TextScan.isDigit(byte(at + 1)) {
            at = run(at + 1, TextScan.isDigit)
            if mark != UInt8(ascii: ".") { kind = .date }
            if byte(at) == mark {
              kind = .date
              at = run(at) { TextScan.isDigit($0) || $0 == mark }
            }
          } else {
            kind = .date
            at = run(at + 1) { TextScan.isDigit($0) || TextScan.isLetter($0) || $0 == mark }
          }
        }
        pieces.append(DateTimePiece(kind: kind, text: text[start..<at]))
      } else if first == UInt8(ascii: ".") {
        at = run(at + 1, TextScan.isDigit)
        pieces.append(DateTimePiece(kind: .number, text: text[start..<at]))
      } else if TextScan.isLetter(first) {
        at = run(at, TextScan.isLetter)
        let mark = byte(at)
        // A word that has a meaning of its own ends where a number begins (`J2451187`); a zone's name goes on (`utc+3`).
        let goesOn =
          isDateMark(mark)
          || ((mark == UInt8(ascii: "+") || TextScan.isDigit(mark))
            && DateTimeWord.named(text[start..<at]) == nil)
        if goesOn {
          at = run(at + 1) {
            isDateMark($0) || $0 == UInt8(ascii: "+") || $0 == UInt8(ascii: "_") || $0 == UInt8(ascii: ":")
              || TextScan.isDigit($0) || TextScan.isLetter($0)
          }
        }
        pieces.append(DateTimePiece(kind: goesOn ? .date : .word, text: text[start..<at]))
      } else if first == UInt8(ascii: "+") || first == UInt8(ascii: "-") {
        let body = run(at + 1, TextScan.isSpace)
        if TextScan.isDigit(byte(body)) {
          at = run(body) {
            TextScan.isDigit($0) || $0 == UInt8(ascii: ":") || $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: "-")
          }
        } else {
          at = run(body, TextScan.isLetter)
          guard at > body else { return nil }
        }
        let kind = TextScan.isDigit(byte(body)) ? Kind.signed : .signedWord
        pieces.append(DateTimePiece(kind: kind, text: text[body..<at], isNegative: first == UInt8(ascii: "-")))
      } else if first > 32, first < 127 {
        at += 1
      } else {
        return nil
      }
      guard pieces.count <= limit else { return nil }
    }
    return pieces
  }

  private static func isDateMark(_ byte: UInt8) -> Bool {
    byte == UInt8(ascii: "-") || byte == UInt8(ascii: "/") || byte == UInt8(ascii: ".")
  }
}

/// The words that dates and times are written with, zones aside.
enum DateTimeWord: Equatable {
  case infinity, epoch, now, allBalls
  case day(Int)
  case month(Int)
  case weekday
  /// The hours that AM or PM adds.
  case half(Int)
  case beforeChrist(Bool)
  /// The letter before a time.
  case timeFollows
  /// Names what the next number is: y2001m02d04, J2451187.
  case label(Label)
  /// Daylight time, behind a zone's abbreviation.
  case daylight
  /// Says nothing: at, on.
  case filler

  enum Label { case julian, year, month, day, hour, minute, second }

  static func named(_ letters: Bytes) -> DateTimeWord? { all[letters] }

  private static let all: WordTable<DateTimeWord> = {
    var words: [String: DateTimeWord] = [
      "infinity": .infinity, "epoch": .epoch, "now": .now, "allballs": .allBalls, "today": .day(0),
      "tomorrow": .day(1), "yesterday": .day(-1), "am": .half(0), "pm": .half(12), "ad": .beforeChrist(false),
      "bc": .beforeChrist(true), "t": .timeFollows, "dst": .daylight, "at": .filler, "on": .filler,
      "j": .label(.julian), "jd": .label(.julian), "julian": .label(.julian), "y": .label(.year), "m": .label(.month),
      "mm": .label(.minute), "d": .label(.day), "h": .label(.hour), "s": .label(.second), "sept": .month(9),
      "tues": .weekday, "weds": .weekday, "thur": .weekday, "thurs": .weekday,
    ]
    for (index, name) in DateTimeParser.monthNames.enumerated() {
      words[name] = .month(index + 1)
      words[DateTimeParser.months[index]] = .month(index + 1)
    }
    for name in DateTimeParser.weekdays {
      words[name] = .weekday
      words[String(name.prefix(3))] = .weekday
    }
    return WordTable(words)
  }()
}
