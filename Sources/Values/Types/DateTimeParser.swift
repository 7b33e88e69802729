internal import Syntax

// Reads dates and times in the forms that PostgreSQL accepts: 2024-03-01, 20240301, 3/1/2024, March 1, 2024, 1-Mar-2024,
// J2460371, 10:20[:30.5], 102030, 10:20 PM, Z, +02, -03:30, CET, UTC+3, Europe/Berlin, BC, T between date and time, now,
// today, ….
//
// Every piece gives some fields (`Part`), and no field may be given twice. Which field a bare number is follows from those
// that are known already and from DateStyle's order.

struct DateTimeParser {
  enum Special: Equatable {
    case infinity, negativeInfinity, epoch, now
    case day(Int)
  }
  struct Part: OptionSet {
    let rawValue: Int
    static let year = Part(rawValue: 1), month = Part(rawValue: 2), day = Part(rawValue: 4)
    static let dayOfYear = Part(rawValue: 8), zone = Part(rawValue: 16), daylight = Part(rawValue: 32)
    static let hour = Part(rawValue: 64), minute = Part(rawValue: 128), second = Part(rawValue: 256)
    static let date: Part = [.year, .month, .day]
    static let time: Part = [.hour, .minute, .second]
  }
  struct Fields {
    var year = 0
    var month = 0
    var day = 0
    var dayOfYear = 0
    var hour = 0
    var minute = 0
    var second = 0
    var micro = 0
    var zone: TimeZone?
    var special: Special?
    /// The time of day in microseconds; nil where none was given.
    var time: Int64?
    /// Days since 2000-01-01; nil where no date was given.
    var dayNumber: Int?
  }
  /// The kind of value that is read: a time takes a date only to know a zone's offset.
  enum Target { case date, time, timestamp }

  let text: Bytes
  let typeName: String
  let target: Target
  let format: TextFormat
  private var known: Part = []
  private var fields = Fields()
  private var hasNamedMonth = false
  private var isShortYear = false
  private var isJulian = false
  private var isBC = false
  private var half: Int?
  /// What the piece before said of the next number.
  private var expected: DateTimeWord?

  init(_ text: Bytes, _ typeName: String, _ target: Target, _ format: TextFormat) {
    self.text = text
    self.typeName = typeName
    self.target = target
    self.format = format
  }

  func invalid() -> SQLError {
    SQLError(.datetimeFormat, "invalid input syntax for type \(typeName): \"\(text.string)\"")
  }
  func outOfRange(hint: Bool = false) -> SQLError {
    SQLError(
      .datetimeOverflow, "date/time field value out of range: \"\(text.string)\"",
      hint: hint ? "Perhaps you need a different \"datestyle\" setting." : nil)
  }

  mutating func parse() throws(SQLError) -> Fields {
    guard text.count <= 256, let pieces = DateTimePiece.split(text) else { throw invalid() }
    for (index, piece) in pieces.enumerated() {
      // A time's date is taken only where another piece can be the time.
      let allowsDate =
        target != .time
        || (index == 0 && pieces.count >= 2
          && (pieces.last?.kind == .date || (piece.kind == .date && pieces[1].kind == .time)))
      let given = try read(piece, allowsDate: allowsDate)
      guard known.isDisjoint(with: given) else { throw invalid() }
      known.formUnion(given)
      if expected == .timeFollows {
        let next = index + 1 < pieces.count ? pieces[index + 1].kind : nil
        guard next == .number || next == .time || next == .date else { throw invalid() }
      }
    }
    try finish()
    return fields
  }

  private mutating func read(_ piece: DateTimePiece, allowsDate: Bool) throws(SQLError) -> Part {
    switch piece.kind {
    case .date: return try dateOrZone(piece, allowsDate: allowsDate)
    case .time:
      guard expected == nil || expected == .timeFollows else { throw invalid() }
      expected = nil
      let given = try clock(piece.text)
      try checkTime()
      return given
    case .signed:
      fields.zone = .fixed(try offset(piece.text, isNegative: piece.isNegative))
      return .zone
    case .number: return try number(piece.text, allowsDate: allowsDate)
    case .word: return try word(piece)
    case .signedWord:
      guard piece.word == "infinity" else { throw invalid() }
      return try special(piece.isNegative ? .negativeInfinity : .infinity)
    }
  }

  // MARK: Pieces

  private mutating func dateOrZone(_ piece: DateTimePiece, allowsDate: Bool) throws(SQLError) -> Part {
    let body = piece.text
    if case .label(.julian)? = expected {
      guard let sign = body.firstIndex(of: UInt8(ascii: "-")) else { return try julian(body) }
      fields.zone = .fixed(try offset(body.dropFirst(sign + 1), isNegative: true))
      return try julian(body.prefix(sign)).union(.zone)
    }
    let hasDate = known.isSuperset(of: [.month, .day])
    guard expected != nil || hasDate || !allowsDate else { return try date(body) }
    guard TextScan.isDigit(body[0]) || expected != nil else {
      fields.zone = try zone(piece.word)
      return .zone
    }
    // A time without colons and its zone: 102030-08.
    guard expected == nil || expected == .timeFollows, known.isDisjoint(with: .time),
      let sign = body.firstIndex(of: UInt8(ascii: "-"))
    else { throw invalid() }
    expected = nil
    fields.zone = .fixed(try offset(body.dropFirst(sign + 1), isNegative: true))
    return try run(body.prefix(sign), known.union(target == .time ? .date : [])).union(.zone)
  }

  private mutating func date(_ body: Bytes) throws(SQLError) -> Part {
    func isPart(_ byte: UInt8) -> Bool { TextScan.isDigit(byte) || TextScan.isLetter(byte) }
    var numbers: [Bytes] = []
    var given: Part = []
    var at = 0
    while at < body.count {
      guard isPart(body[at]) else {
        at += 1
        continue
      }
      let start = at
      let isNumber = TextScan.isDigit(body[at])
      while at < body.count, isNumber ? TextScan.isDigit(body[at]) : TextScan.isLetter(body[at]) { at += 1 }
      if isNumber {
        numbers.append(body[start..<at])
        continue
      }
      // A month's name decides what the numbers are, wherever it stands.
      switch DateTimeWord.named(body[start..<at]) {
      case .filler?: break
      case .month(let month)? where !given.contains(.month):
        fields.month = month
        hasNamedMonth = true
        given.insert(.month)
      default: throw invalid()
      }
    }
    guard numbers.count + (given.isEmpty ? 0 : 1) <= 3, known.isDisjoint(with: given) else { throw invalid() }
    var all = known.union(given)
    for part in numbers {
      let field = try single(part, all)
      guard all.isDisjoint(with: field) else { throw invalid() }
      all.formUnion(field)
    }
    // The date is whole and comes before the time.
    guard all.subtracting([.dayOfYear, .zone]) == .date else { throw invalid() }
    return all.subtracting(known)
  }

  private mutating func number(_ body: Bytes, allowsDate: Bool) throws(SQLError) -> Part {
    if let label = expected {
      expected = nil
      return try labelled(label, body)
    }
    let point = body.firstIndex(of: UInt8(ascii: "."))
    if target == .time {
      if let point {
        if allowsDate { return try date(body) }
        guard point > 2 else { throw invalid() }
      }
      return try run(body, known.union(.date))
    }
    if point != nil, known.isDisjoint(with: .date) { return try date(body) }
    if let point, point > 2 { return try run(body, known) }
    if body.count >= 6, known.isDisjoint(with: .date) || known.isDisjoint(with: .time) { return try run(body, known) }
    return try single(body, known)
  }

  /// A number that can only be one field, or a time without colons once the date is known.
  private mutating func single(_ body: Bytes, _ known: Part) throws(SQLError) -> Part {
    if let point = body.firstIndex(of: UInt8(ascii: ".")) {
      guard point > 2 else { throw invalid() }
      return try run(body, known)
    }
    let value = try integer(body)
    let count = body.count
    let date = known.intersection(.date)
    func year(_ parser: inout DateTimeParser) -> Part {
      parser.fields.year = value
      parser.isShortYear = count <= 2
      return .year
    }
    func month(_ parser: inout DateTimeParser) -> Part {
      parser.fields.month = value
      return .month
    }
    func day(_ parser: inout DateTimeParser) -> Part {
      parser.fields.day = value
      return .day
    }
    if count == 3, date == .year, value >= 1, value <= 366 {
      fields.dayOfYear = value
      return [.dayOfYear, .month, .day]
    }
    switch date {
    case []:
      if count >= 3 || format.dateOrder == .ymd { return year(&self) }
      return format.dateOrder == .dmy ? day(&self) : month(&self)
    case .year, .day: return month(&self)
    case .month:
      return hasNamedMonth && (count >= 3 || format.dateOrder == .ymd) ? year(&self) : day(&self)
    case [.year, .month]:
      guard hasNamedMonth, count >= 3, isShortYear else { return day(&self) }
      // 08-Jan-1999 where years come first: what looked like the year was the day.
      fields.day = fields.year
      fields.year = value
      isShortYear = false
      return .day
    case [.month, .day]: return year(&self)
    case .date: return try run(body, known)
    default: throw invalid()
    }
  }

  /// Digits that run together: yyyymmdd, yymmdd, hhmmss[.f], hhmm.
  private mutating func run(_ body: Bytes, _ known: Part) throws(SQLError) -> Part {
    var digits = body
    if let point = body.firstIndex(of: UInt8(ascii: ".")) {
      digits = body.prefix(point)
      fields.micro = try fraction(body.dropFirst(point))
    } else if !known.isSuperset(of: .date), body.count >= 6 {
      let value = try integer(body)
      (fields.year, fields.month, fields.day) = (value / 10_000, value / 100 % 100, value % 100)
      isShortYear = body.count == 6
      return .date
    }
    guard !known.isSuperset(of: .time), digits.count == 6 || digits.count == 4 else { throw invalid() }
    let value = try integer(digits) * (digits.count == 4 ? 100 : 1)
    (fields.hour, fields.minute, fields.second) = (value / 10_000, value / 100 % 100, value % 100)
    return .time
  }

  private mutating func labelled(_ label: DateTimeWord, _ body: Bytes) throws(SQLError) -> Part {
    guard case .label(let label) = label else {
      guard try run(body, known.union(.date)) == .time else { throw invalid() }
      return .time
    }
    if label == .julian { return try julian(body) }
    var digits = body
    if label == .second, let point = body.firstIndex(of: UInt8(ascii: ".")) {
      digits = body.prefix(point)
      fields.micro = try fraction(body.dropFirst(point))
    }
    let value = try integer(digits)
    switch label {
    case .year:
      fields.year = value
      return .year
    case .month where known.isSuperset(of: [.month, .hour]), .minute:
      fields.minute = value
      return .minute
    case .month:
      fields.month = value
      return .month
    case .day:
      fields.day = value
      return .day
    case .hour:
      fields.hour = value
      return .hour
    default:
      fields.second = value
      return .second
    }
  }

  /// Days since 4714-11-24 BC, perhaps with a part of a day.
  private mutating func julian(_ body: Bytes) throws(SQLError) -> Part {
    expected = nil
    let point = body.firstIndex(of: UInt8(ascii: "."))
    let day = try integer(body.prefix(point ?? body.count))
    guard day <= Int(Int32.max) else { throw outOfRange() }
    let date = Calendar.date(day - 2_451_545)
    (fields.year, fields.month, fields.day) = (date.year, date.month, date.day)
    isJulian = true
    guard let point else { return .date }
    let time = Int((try part(body.dropFirst(point)) * Double(Calendar.microsecondsPerDay)))
    (fields.hour, fields.minute) = (time / 3_600_000_000, time / 60_000_000 % 60)
    (fields.second, fields.micro) = (time / 1_000_000 % 60, time % 1_000_000)
    return [.date, .time]
  }

  private mutating func word(_ piece: DateTimePiece) throws(SQLError) -> Part {
    let name = piece.word
    // Abbreviations of zones come before all other words.
    if let zone = TimeZone.abbreviated(name) {
      fields.zone = zone
      return .zone
    }
    guard let word = DateTimeWord.named(piece.text) else {
      guard let zone = TimeZone.zone(name) else { throw invalid() }
      fields.zone = zone
      return .zone
    }
    switch word {
    case .infinity: return try special(.infinity)
    case .epoch: return try special(.epoch)
    case .now: return try special(.now)
    case .day(let offset): return try special(.day(offset))
    case .allBalls:
      fields.zone = .utc
      return [.time, .zone]
    case .month(let month):
      var given: Part = .month
      if known.contains(.month), !hasNamedMonth, !known.contains(.day), (1...31).contains(fields.month) {
        // `1 March`: the number was the day.
        fields.day = fields.month
        known.remove(.month)
        given.insert(.day)
      }
      hasNamedMonth = true
      fields.month = month
      return given
    case .half(let hours): half = hours
    case .beforeChrist(let isBefore): isBC = isBefore
    case .weekday, .filler: break
    case .daylight:
      guard let zone = fields.zone, zone.rules == nil else { throw invalid() }
      fields.zone = .fixed(zone.fixedOffset + 3600)
      return .daylight
    case .timeFollows:
      guard target == .time || known.isSuperset(of: .date) else { throw invalid() }
      expected = word
    case .label: expected = word
    }
    return []
  }

  private mutating func special(_ value: Special) throws(SQLError) -> Part {
    guard target != .time || value == .now else { throw invalid() }
    fields.special = value
    switch value {
    case .day: return .date
    case .now: return target == .time ? .time : [.date, .time, .zone]
    // Whatever stands beside these says nothing.
    default: return []
    }
  }

  // MARK: Numbers

  private func integer(_ digits: Bytes) throws(SQLError) -> Int {
    guard !digits.isEmpty, digits.allSatisfy(TextScan.isDigit) else { throw invalid() }
    guard let (value, _) = TextScan.unsignedInt(digits, 0, limit: Int(Int32.max)) else { throw outOfRange() }
    return value
  }

  /// What stands behind a decimal point, the point included.
  private func part(_ text: Bytes) throws(SQLError) -> Double {
    if text.count == 1 { return 0 }
    guard text.dropFirst(1).allSatisfy(TextScan.isDigit), let value = Double("0" + text.string) else { throw invalid() }
    return value
  }
  private func fraction(_ text: Bytes) throws(SQLError) -> Int { Int((try part(text) * 1e6).rounded(.toNearestOrEven)) }

  private mutating func clock(_ body: Bytes) throws(SQLError) -> Part {
    let point = body.firstIndex(of: UInt8(ascii: ".")) ?? body.count
    var parts: [Int] = []
    var start = 0
    while start <= point {
      let end = min(body.firstIndex(of: UInt8(ascii: ":"), from: start) ?? point, point)
      parts.append(try integer(body[start..<end]))
      start = end + 1
    }
    let micro = point < body.count ? try fraction(body.dropFirst(point)) : 0
    switch parts.count {
    // With a fraction, two numbers are minutes and seconds.
    case 2: parts = point < body.count ? [0] + parts : parts + [0]
    case 3: break
    default: throw invalid()
    }
    guard parts[1] < 60, parts[2] <= 60 else { throw outOfRange() }
    (fields.hour, fields.minute, fields.second, fields.micro) = (parts[0], parts[1], parts[2], micro)
    return .time
  }

  private func offset(_ body: Bytes, isNegative: Bool) throws(SQLError) -> Int {
    func outOfRange() -> SQLError {
      SQLError(SQLState(rawValue: "22009"), "time zone displacement out of range: \"\(text.string)\"")
    }
    let parts = body.string.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count <= 3, parts.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy(TextScan.isDigit) }) else {
      throw invalid()
    }
    var numbers = parts.map { Int($0) ?? Int.max }
    if numbers.count == 1 {
      numbers = parts[0].utf8.count > 2 ? [numbers[0] / 100, numbers[0] % 100] : [numbers[0], 0]
    }
    let seconds = numbers.count > 2 ? numbers[2] : 0
    guard numbers[0] <= 15, numbers[1] < 60, seconds < 60 else { throw outOfRange() }
    let total = numbers[0] * 3600 + numbers[1] * 60 + seconds
    return isNegative ? -total : total
  }

  private func zone(_ name: String) throws(SQLError) -> TimeZone {
    if let zone = TimeZone.zone(name) { return zone }
    throw SQLError(.invalidParameterValue, "time zone \"\(name)\" not recognized")
  }

  // MARK: The whole

  static let months = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
  static let monthNames = [
    "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
    "december",
  ]
  static let weekdays = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"]

  private mutating func finish() throws(SQLError) {
    guard expected == nil else { throw invalid() }
    let hasDate = known.isSuperset(of: .date) && fields.special == nil
    if hasDate { fields.dayNumber = try dayNumber() }
    if let half {
      guard fields.hour <= 12 else { throw outOfRange() }
      fields.hour = fields.hour % 12 + half
    }
    switch fields.special {
    case .infinity, .negativeInfinity, .epoch: return
    case .now: break
    case .day, nil:
      if !known.isDisjoint(with: .time) {
        try checkTime()
        fields.time = Int64(fields.hour * 3600 + fields.minute * 60 + fields.second) * 1_000_000 + Int64(fields.micro)
      }
    }
    guard target == .time else {
      guard known.isSuperset(of: .date) else { throw invalid() }
      return
    }
    guard known.isSuperset(of: .time) else { throw invalid() }
    // A zone whose offset changes needs the date.
    if let zone = fields.zone, zone.rules != nil, !zone.isAbbreviated, !hasDate { throw invalid() }
    // So does the session's own; today's stands in for a date that is not given at all.
    let isPartOfDate = !known.isDisjoint(with: .date) && !known.isSuperset(of: .date)
    if isPartOfDate, fields.zone.map({ $0.rules != nil }) ?? true { throw invalid() }
  }

  private func checkTime() throws(SQLError) {
    // A leap second is the next minute's first; no time is after midnight.
    let seconds = fields.hour * 3600 + fields.minute * 60 + fields.second
    guard fields.hour <= 24, fields.minute < 60, fields.second <= 60,
      seconds < 86_400 || (seconds == 86_400 && fields.micro == 0)
    else { throw outOfRange() }
  }

  private func dayNumber() throws(SQLError) -> Int {
    var year = fields.year
    if !isJulian {
      if isBC {
        guard year > 0 else { throw outOfRange() }
        year = 1 - year
      } else if isShortYear {
        year += year < 70 ? 2000 : 1900
      } else if year == 0 {
        throw outOfRange()
      }
    }
    guard year < 10_000_000 else { throw outOfRange() }
    if known.contains(.dayOfYear) {
      return Calendar.days(CivilDate(year: year, month: 1, day: 1)) + fields.dayOfYear - 1
    }
    guard (1...12).contains(fields.month), (1...31).contains(fields.day) else { throw outOfRange(hint: true) }
    guard fields.day <= Calendar.daysInMonth(year, fields.month) else { throw outOfRange() }
    return Calendar.days(CivilDate(year: year, month: fields.month, day: fields.day))
  }
}
