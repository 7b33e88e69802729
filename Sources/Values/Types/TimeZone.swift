internal import Glibc
internal import Synchronization
package import Syntax

// Time zones: UTC, fixed offsets, and the system's zone files (TZif, RFC 8536), read once per name.
//
// Of a file we use the 64-bit block (version 2 and later): transition times, the type that begins at each, and per type
// the offset, whether it is daylight time and its abbreviation; after the last transition the footer's POSIX rule.

/// A time zone.
package struct TimeZone: Sendable, Hashable {
  /// As the session set it: `UTC`, `Europe/Berlin`, `<+02>-02`.
  package let name: String
  /// Seconds east of UTC, when `rules` is nil.
  let fixedOffset: Int
  let rules: ZoneRules?
  /// What stands behind a time in it, when `rules` is nil.
  private let abbreviation: String
  /// `rules` are asked for what `abbreviation` means in them, rather than for what their clocks show.
  let isAbbreviated: Bool

  package static let utc = TimeZone(name: "UTC", fixedOffset: 0, rules: nil, abbreviation: "UTC")
  /// By whatever name.
  package var isUTC: Bool { rules == nil && fixedOffset == 0 }
  package static func == (a: TimeZone, b: TimeZone) -> Bool { a.name == b.name && a.fixedOffset == b.fixedOffset }
  package func hash(into hasher: inout Hasher) { hasher.combine(name) }

  init(name: String, fixedOffset: Int, rules: ZoneRules?, abbreviation: String, isAbbreviated: Bool = false) {
    self.name = name
    self.fixedOffset = fixedOffset
    self.rules = rules
    self.abbreviation = abbreviation
    self.isAbbreviated = isAbbreviated
  }

  /// A zone at `seconds` east of UTC.
  package static func fixed(_ seconds: Int) -> TimeZone {
    if seconds == 0 { return utc }
    func two(_ n: Int) -> String { n < 10 ? "0\(n)" : "\(n)" }
    let magnitude = abs(seconds)
    var text = two(magnitude / 3600)
    if magnitude % 3600 != 0 { text += ":" + two(magnitude / 60 % 60) }
    if magnitude % 60 != 0 { text += ":" + two(magnitude % 60) }
    let sign = seconds < 0 ? "-" : "+"
    return TimeZone(
      name: "<\(sign)\(text)>\(seconds < 0 ? "+" : "-")\(text)", fixedOffset: seconds, rules: nil,
      abbreviation: sign + text)
  }

  /// The zone that AT TIME ZONE names: an abbreviation, then a zone's name or POSIX's form of one, in any case.
  ///
  /// - Throws: invalid_parameter_value (22023).
  package static func named(_ name: String) throws(SQLError) -> TimeZone {
    if let zone = abbreviated(name.lowercased()) ?? zone(name) { return zone }
    throw unknown(name)
  }

  /// The same of a function's argument, which is mostly the same for every row.
  static func named(_ name: Value) throws(SQLError) -> TimeZone {
    try known.value(name.bytes) { () throws(SQLError) in Known(try named(name.string)) }.zone
  }
  private final class Known: Sendable {
    let zone: TimeZone
    init(_ zone: TimeZone) { self.zone = zone }
  }
  private static let known = PatternCache<Known>()

  /// The zone that a setting names: hours east of UTC, or a zone's name. `CET` is the zone here, with its summer time.
  ///
  /// - Throws: invalid_parameter_value (22023).
  package static func setting(_ name: String) throws(SQLError) -> TimeZone {
    if name.prefix(8).lowercased() == "interval" { return try interval(name) }
    if let hours = Double(name) {
      guard abs(hours) < 168 else { throw invalid(name, "UTC timezone offset is out of range.") }
      return fixed(Int(hours * 3600))
    }
    if let zone = zone(name) ?? abbreviated(name.lowercased()) { return zone }
    throw invalid(name)
  }

  private static func invalid(_ setting: String, _ detail: String? = nil) -> SQLError {
    SQLError(.invalidParameterValue, "invalid value for parameter \"TimeZone\": \"\(setting)\"", detail: detail)
  }

  /// `INTERVAL '-08:00' [HOUR [TO MINUTE]]`.
  private static func interval(_ text: String) throws(SQLError) -> TimeZone {
    let parts = text.split(separator: "'", omittingEmptySubsequences: false)
    guard parts.count == 3 else { throw unknown(text) }
    let fields = Syntax.IntervalFields(rawValue: parts[2].split(separator: " ").joined(separator: " ").lowercased())
    let modifier = fields.map { Int32(Interval.mask($0)) << 16 | 0xffff } ?? -1
    let offset = try Bytes.with(String(parts[1])) { (bytes) throws(SQLError) in
      try Interval.parse(bytes, modifier: modifier)
    }
    guard offset.months == 0 else { throw invalid(text, "Cannot specify months in time zone interval.") }
    guard offset.days == 0 else { throw invalid(text, "Cannot specify days in time zone interval.") }
    guard offset.microseconds.magnitude < 168 * 3_600_000_000 else {
      throw invalid(text, "UTC timezone offset is out of range.")
    }
    return fixed(Int(offset.microseconds / 1_000_000))
  }

  private static func unknown(_ name: String) -> SQLError {
    SQLError(.invalidParameterValue, "time zone \"\(name)\" not recognized")
  }

  /// A zone of the system's, or a rule in POSIX's form, where what is west of Greenwich is positive: `UTC+3`, `+03`,
  /// `EST5EDT,M3.2.0,M11.1.0`.
  static func zone(_ name: String) -> TimeZone? {
    // These are known without the system's files.
    let upper = name.uppercased()
    if upper == "UTC" || upper == "GMT" {
      return TimeZone(name: upper, fixedOffset: 0, rules: nil, abbreviation: upper)
    }
    if let (canonical, rules) = ZoneRules.named(name) {
      if let only = rules.onlyType {
        return TimeZone(name: canonical, fixedOffset: only.offset, rules: nil, abbreviation: only.abbreviation)
      }
      return TimeZone(name: canonical, fixedOffset: 0, rules: rules, abbreviation: "")
    }
    guard name.utf8.count <= 64, let rule = PosixZone(upper) else { return nil }
    if rule.daylight != nil {
      return TimeZone(name: upper, fixedOffset: 0, rules: ZoneRules(rule), abbreviation: "")
    }
    return TimeZone(
      name: upper, fixedOffset: rule.standard.offset, rules: nil, abbreviation: rule.standard.abbreviation)
  }

  /// Seconds east of UTC at an instant (microseconds since 2000 UTC).
  package func offset(at timestamp: Int64) -> Int {
    guard let rules else { return fixedOffset }
    let seconds = floorSeconds(timestamp) + Calendar.unixEpochOffset
    if isAbbreviated { return rules.offset(of: abbreviation, at: seconds) }
    return rules.offset(at: seconds).offset
  }

  /// The abbreviation in force at an instant.
  package func abbreviation(at timestamp: Int64) -> String {
    guard let rules, !isAbbreviated else { return abbreviation }
    return rules.offset(at: floorSeconds(timestamp) + Calendar.unixEpochOffset).abbreviation
  }

  /// The instant at which clocks in this zone show `local`; in a gap the offset before it is used, in an overlap the one
  /// after, as PostgreSQL does. Near the ends of what an Int64 holds the result wraps around, and is then out of the range
  /// of timestamps as well: the caller asks.
  package func instant(ofLocal local: Int64) -> Int64 {
    guard let rules else { return local &- Int64(fixedOffset) * 1_000_000 }
    let seconds = floorSeconds(local) + Calendar.unixEpochOffset
    // The offsets a day before and after bracket any one transition near the time.
    let before = rules.offset(at: seconds - 86_400).offset
    let after = rules.offset(at: seconds + 86_400).offset
    var chosen: Int
    if before == after {
      chosen = rules.offset(at: seconds - Int64(before)).offset
    } else {
      let withBefore = seconds - Int64(before)
      let withAfter = seconds - Int64(after)
      let beforeHolds = rules.offset(at: withBefore).offset == before
      let afterHolds = rules.offset(at: withAfter).offset == after
      if beforeHolds != afterHolds {
        chosen = beforeHolds ? before : after
      } else {
        chosen = withBefore > withAfter ? before : after
      }
    }
    if isAbbreviated { chosen = rules.offset(of: abbreviation, at: seconds - Int64(chosen)) }
    return local &- Int64(chosen) * 1_000_000
  }

  private func floorSeconds(_ timestamp: Int64) -> Int64 {
    timestamp / 1_000_000 - (timestamp % 1_000_000 < 0 ? 1 : 0)
  }
}

/// The rules of a named zone. Immutable after it is read.
package final class ZoneRules: Sendable {
  struct LocalType: Sendable {
    let offset: Int
    let isDaylight: Bool
    let abbreviation: String
  }
  private let transitions: [Int64]
  private let typeAt: [UInt8]
  private let types: [LocalType]
  private let footer: PosixZone?

  private static let cache = Mutex<[String: (String, ZoneRules)?]>([:])
  private static let root = "/usr/share/zoneinfo/"

  static func named(_ name: String) -> (String, ZoneRules)? {
    guard name.utf8.count <= 64, !name.isEmpty else { return nil }
    let key = name.lowercased()
    if let known = cache.withLock({ $0[key] }) { return known }
    let found = read(name)
    // Names come from users: the cache is bounded.
    cache.withLock { if $0.count < 1024 { $0[key] = .some(found) } }
    return found
  }

  private static func read(_ name: String) -> (String, ZoneRules)? {
    // Letters, digits and a few marks only: never a path that leaves the folder.
    guard
      name.utf8.allSatisfy({
        TextScan.isLetter($0) || TextScan.isDigit($0) || $0 == 47 || $0 == 95 || $0 == 43 || $0 == 45
      }),
      !name.hasPrefix("/")
    else { return nil }
    guard let canonical = canonicalCase(name), let bytes = readFile(root + canonical), let rules = ZoneRules(bytes)
    else {
      return nil
    }
    return (canonical, rules)
  }

  /// `america/port-au-prince` → `America/Port-au-Prince`: as the folders have it.
  private static func canonicalCase(_ name: String) -> String? {
    var path = ""
    for part in name.lowercased().split(separator: "/", omittingEmptySubsequences: false) {
      guard let found = entries(path)?.first(where: { $0.lowercased() == part }) else { return nil }
      path += path.isEmpty ? found : "/" + found
    }
    return path
  }

  /// What is in a folder; nil for what is none.
  private static func entries(_ path: String) -> [String]? {
    guard let folder = unsafe opendir(root + path) else { return nil }
    defer { unsafe closedir(folder) }
    var names: [String] = []
    while let entry = unsafe readdir(folder) {
      names.append(
        unsafe withUnsafeBytes(of: entry.pointee.d_name) { bytes in
          unsafe String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
        })
    }
    return names
  }

  /// The names of all zones that have rules.
  static var names: [String] {
    func walk(_ path: String) -> [String] {
      guard let inside = entries(path) else { return named(path) == nil ? [] : [path] }
      // The same zones again, for clocks that count leap seconds or do not.
      let others: Set<String> = ["posix", "right"]
      return inside.filter { !$0.hasPrefix(".") && !(path.isEmpty && others.contains($0)) }.flatMap {
        walk(path.isEmpty ? $0 : path + "/" + $0)
      }
    }
    return walk("").sorted()
  }

  private static func readFile(_ path: String) -> [UInt8]? {
    let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    // The largest zone files have a few KiB.
    var bytes = [UInt8](repeating: 0, count: 1 << 16)
    var used = 0
    while used < bytes.count {
      let count = unsafe bytes.withUnsafeMutableBytes { buffer in
        unsafe Glibc.read(descriptor, buffer.baseAddress! + used, buffer.count - used)
      }
      if count < 0 && errno == EINTR { continue }
      if count <= 0 { break }
      used += count
    }
    return used > 44 && used < bytes.count ? Array(bytes.prefix(used)) : nil
  }

  private init?(_ bytes: [UInt8]) {
    func u32(_ at: Int) -> Int { at + 4 <= bytes.count ? bytes[at..<at + 4].reduce(0) { $0 << 8 | Int($1) } : 0 }
    func i64(_ at: Int) -> Int64 {
      at + 8 <= bytes.count ? Int64(bitPattern: bytes[at..<at + 8].reduce(0) { $0 << 8 | UInt64($1) }) : 0
    }
    guard Array(bytes.prefix(4)) == Array("TZif".utf8), bytes[4] >= UInt8(ascii: "2") else { return nil }
    let first = [20, 24, 28, 32, 36, 40].map(u32)  // isutcnt, isstdcnt, leapcnt, timecnt, typecnt, charcnt
    let skip = 44 + first[3] * 5 + first[4] * 6 + first[5] + first[2] * 8 + first[1] + first[0]
    guard skip + 44 <= bytes.count else { return nil }
    let counts = [20, 24, 28, 32, 36, 40].map { u32(skip + $0) }
    let (timeCount, typeCount, charCount) = (counts[3], counts[4], counts[5])
    let times = skip + 44
    let indexes = times + timeCount * 8
    let typesAt = indexes + timeCount
    let names = typesAt + typeCount * 6
    let end = names + charCount + counts[2] * 12 + counts[1] + counts[0]
    guard typeCount > 0, typeCount <= 256, timeCount <= 10_000, end <= bytes.count else { return nil }
    transitions = (0..<timeCount).map { i64(times + 8 * $0) }
    typeAt = Array(bytes[indexes..<indexes + timeCount])
    guard typeAt.allSatisfy({ Int($0) < typeCount }) else { return nil }
    types = (0..<typeCount).map { index in
      let at = typesAt + 6 * index
      let nameStart = min(names + Int(bytes[at + 5]), names + charCount)
      let name = bytes[nameStart..<names + charCount].prefix { $0 != 0 }
      return LocalType(
        offset: Int(Int32(truncatingIfNeeded: u32(at))), isDaylight: bytes[at + 4] != 0,
        abbreviation: String(decoding: name, as: UTF8.self))
    }
    let text = String(decoding: bytes[end...].drop { $0 == 10 }.prefix { $0 != 10 }, as: UTF8.self)
    footer = PosixZone(text)
  }

  /// The rules of a zone in POSIX's form.
  init(_ rule: PosixZone) {
    transitions = []
    typeAt = []
    types = [rule.standard]
    footer = rule
  }

  /// The zone's only offset, if it never had another.
  var onlyType: LocalType? {
    transitions.isEmpty && types.count == 1 && footer?.daylight == nil ? footer?.standard ?? types[0] : nil
  }

  /// The offset that an abbreviation stood for last at a Unix time, or first after it; what clocks show where it never
  /// was in use.
  func offset(of abbreviation: String, at seconds: Int64) -> Int {
    let current = offset(at: seconds)
    if current.abbreviation == abbreviation { return current.offset }
    let next = transitions.firstIndex { $0 > seconds } ?? transitions.count
    let uses = typeAt[..<next].reversed() + typeAt[next...]
    return uses.lazy.map { self.types[Int($0)] }.first { $0.abbreviation == abbreviation }?.offset ?? current.offset
  }

  /// The offset in force at a Unix time.
  func offset(at seconds: Int64) -> LocalType {
    guard let last = transitions.last, seconds < last else {
      if let footer { return footer.type(at: seconds) }
      return types[typeAt.last.map { Int($0) } ?? 0]
    }
    var low = 0
    var high = transitions.count
    while low < high {
      let middle = (low + high) / 2
      if transitions[middle] <= seconds { low = middle + 1 } else { high = middle }
    }
    if low == 0 { return types.first { !$0.isDaylight } ?? types[0] }
    return types[Int(typeAt[low - 1])]
  }
}

/// A POSIX zone rule such as `CET-1CEST,M3.5.0,M10.5.0/3`.
struct PosixZone: Sendable {
  enum Day: Sendable {
    case julian(Int)  // Jn: 1…365, never 29 February
    case zeroBased(Int)
    case weekday(month: Int, week: Int, day: Int)
  }
  struct Rule: Sendable {
    let day: Day
    let seconds: Int
  }
  let standard: ZoneRules.LocalType
  let daylight: ZoneRules.LocalType?
  let start: Rule?
  let end: Rule?

  init?(_ text: String) {
    var scanner = Scanner(Array(text.utf8))
    guard let name = scanner.name(), let offset = scanner.offset() else { return nil }
    standard = ZoneRules.LocalType(offset: -offset, isDaylight: false, abbreviation: name)
    guard scanner.peek != nil, let summer = scanner.name(), !summer.isEmpty else {
      guard scanner.peek == nil else { return nil }
      daylight = nil
      start = nil
      end = nil
      return
    }
    let summerOffset = scanner.peek == UInt8(ascii: ",") ? offset - 3600 : (scanner.offset() ?? offset - 3600)
    daylight = ZoneRules.LocalType(offset: -summerOffset, isDaylight: true, abbreviation: summer)
    if scanner.peek == nil {
      // No dates for the change: those of the United States.
      start = Rule(day: .weekday(month: 3, week: 2, day: 0), seconds: 7200)
      end = Rule(day: .weekday(month: 11, week: 1, day: 0), seconds: 7200)
      return
    }
    start = scanner.rule()
    end = scanner.rule()
    guard start != nil, end != nil, scanner.peek == nil else { return nil }
  }

  func type(at seconds: Int64) -> ZoneRules.LocalType {
    guard let daylight, let start, let end else { return standard }
    let local = seconds - Calendar.unixEpochOffset + Int64(standard.offset)
    let day = Int(local >= 0 ? local / 86_400 : -((86_399 - local) / 86_400))
    let year = Calendar.date(day).year
    let begin = instant(start, year) - Int64(standard.offset)
    let finish = instant(end, year) - Int64(daylight.offset)
    let moment = seconds - Calendar.unixEpochOffset
    let inSummer = begin < finish ? (moment >= begin && moment < finish) : !(moment >= finish && moment < begin)
    return inSummer ? daylight : standard
  }

  /// Local seconds since 2000-01-01 at which the rule strikes in `year`.
  private func instant(_ rule: Rule, _ year: Int) -> Int64 {
    let newYear = Calendar.days(CivilDate(year: year, month: 1, day: 1))
    let day: Int
    switch rule.day {
    case .julian(let n): day = newYear + n - 1 + (Calendar.isLeap(year) && n > 59 ? 1 : 0)
    case .zeroBased(let n): day = newYear + n
    case .weekday(let month, let week, let weekday):
      let first = Calendar.days(CivilDate(year: year, month: month, day: 1))
      var at = first + (weekday - Calendar.weekday(first) + 7) % 7 + (week - 1) * 7
      if at >= first + Calendar.daysInMonth(year, month) { at -= 7 }
      day = at
    }
    return Int64(day) * 86_400 + Int64(rule.seconds)
  }

  private struct Scanner {
    let bytes: [UInt8]
    var at = 0
    init(_ bytes: [UInt8]) { self.bytes = bytes }
    var peek: UInt8? { at < bytes.count ? bytes[at] : nil }

    mutating func name() -> String? {
      let start = at
      if peek == UInt8(ascii: "<") {
        while let byte = peek, byte != UInt8(ascii: ">") { at += 1; _ = byte }
        at += 1
        return at <= bytes.count ? String(decoding: bytes[start + 1..<at - 1], as: UTF8.self) : nil
      }
      while let byte = peek, !TextScan.isDigit(byte), byte != 43, byte != 44, byte != 45 { at += 1 }
      return String(decoding: bytes[start..<at], as: UTF8.self)
    }
    mutating func number() -> Int? {
      let start = at
      var value = 0
      while let byte = peek, TextScan.isDigit(byte), value < 100_000 {
        value = value * 10 + Int(byte - 48)
        at += 1
      }
      return at == start ? nil : value
    }
    mutating func offset() -> Int? {
      var sign = 1
      if peek == 45 || peek == 43 {
        sign = peek == 45 ? -1 : 1
        at += 1
      }
      guard let hours = number(), hours < 168 else { return nil }
      var total = hours * 3600
      if peek == 58 {
        at += 1
        total += (number() ?? 0) * 60
        if peek == 58 {
          at += 1
          total += number() ?? 0
        }
      }
      return sign * total
    }
    mutating func rule() -> Rule? {
      guard peek == UInt8(ascii: ",") else { return nil }
      at += 1
      let day: Day
      if peek == UInt8(ascii: "M") {
        at += 1
        guard let month = number(), (1...12).contains(month) else { return nil }
        at += 1
        guard let week = number(), (1...5).contains(week) else { return nil }
        at += 1
        guard let weekday = number(), weekday < 7 else { return nil }
        day = .weekday(month: month, week: week, day: weekday)
      } else if peek == UInt8(ascii: "J") {
        at += 1
        guard let n = number(), (1...365).contains(n) else { return nil }
        day = .julian(n)
      } else {
        guard let n = number(), n < 366 else { return nil }
        day = .zeroBased(n)
      }
      guard peek == UInt8(ascii: "/") else { return Rule(day: day, seconds: 7200) }
      at += 1
      return offset().map { Rule(day: day, seconds: $0) }
    }
  }
}
