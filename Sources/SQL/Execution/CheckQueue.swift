internal import Syntax
internal import Values

// Checks and triggers that wait, in their order. A statement may have some for each of fifty million rows: the older ones lie in a
// temporary file, as a run of single values,
//
//   the number of a pattern · the old values · the new values        the pattern has the rule, and says how many there are

/// A queue of checks.
struct CheckQueue {
  /// The first `count` checks of a file.
  private struct Part {
    let file: CheckFile
    var count: Int
  }
  private static let largeSizeBytes = 8 << 20

  private var parts: [Part] = []
  /// Those behind the parts.
  private(set) var recent: [PendingCheck] = []
  private var recentSizeBytes = 0
  /// Of the statement whose checks they are, if it has triggers that care.
  var events: StatementEvents?

  var isEmpty: Bool { recent.isEmpty && parts.isEmpty }
  var count: Int { parts.reduce(recent.count) { $0 + $1.count } }
  /// Whether it is time to `spill`.
  var isLarge: Bool { recentSizeBytes >= Self.largeSizeBytes }

  mutating func append(_ check: PendingCheck) {
    recent.append(check)
    recentSizeBytes += check.sizeBytes
  }

  mutating func sharedEvents() -> StatementEvents {
    let shared = events ?? StatementEvents()
    events = shared
    return shared
  }

  mutating func takeRecent() -> [PendingCheck] {
    defer { (recent, recentSizeBytes) = ([], 0) }
    return recent
  }

  /// Keeps the first `kept`.
  mutating func truncate(to kept: Int) {
    var excess = count - kept
    while excess > 0, let last = recent.popLast() {
      (excess, recentSizeBytes) = (excess - 1, recentSizeBytes - last.sizeBytes)
    }
    while excess > 0, let last = parts.popLast() {
      if last.count > excess { parts.append(Part(file: last.file, count: last.count - excess)) }
      excess -= last.count
    }
  }

  /// Moves what is in memory to a file.
  ///
  /// - Parameter makeRows: gives rows of one column; nil where there are no files, and all stays.
  mutating func spill(_ makeRows: () -> KeptRows?) throws(SQLError) {
    // What is behind a part's end in its file was taken back.
    let open = parts.last.flatMap { $0.count == $0.file.count ? $0.file : nil }
    guard !recent.isEmpty, let file = open ?? makeRows().map(CheckFile.init) else { return recentSizeBytes = 0 }
    try file.append(recent)
    if open != nil { parts.removeLast() }
    parts.append(Part(file: file, count: file.count))
    _ = takeRecent()
  }

  func forEach(_ body: (PendingCheck) throws(SQLError) -> Void) throws(SQLError) {
    for part in parts { try part.file.read(first: part.count, body) }
    for check in recent { try body(check) }
  }

  /// Whether any of them has such a rule.
  func contains(_ isSuch: (CheckRule) -> Bool) -> Bool {
    recent.contains { isSuch($0.rule) }
      || parts.contains { part in part.file.patterns.contains { $0.first < part.count && isSuch($0.rule) } }
  }
}

private final class CheckFile {
  struct Pattern {
    var rule: CheckRule
    var shape: Shape
    /// The place of the first check that has it.
    var first: Int
  }
  struct Shape: Hashable {
    /// The rule; but a trigger has a new one in each statement, of which there may be millions, too.
    var origin: ObjectIdentifier
    var event: UInt8?
    var counts: SIMD2<Int>

    init(_ check: PendingCheck) {
      let trigger = check.rule.trigger.flatMap { $0.transitions == nil ? $0 : nil }
      origin = trigger.map { ObjectIdentifier($0.entry) } ?? ObjectIdentifier(check.rule)
      event = trigger?.event.rawValue
      counts = [check.old?.count ?? -1, check.new?.count ?? -1]
    }
  }

  private let values: KeptRows
  private(set) var patterns: [Pattern] = []
  private var numbers: [Shape: Int] = [:]
  private(set) var count = 0

  init(_ values: KeptRows) { self.values = values }

  /// Where it fails, the file's count is one that no part has.
  func append(_ checks: [PendingCheck]) throws(SQLError) {
    let arena = Arena()
    func add(_ datum: Datum) throws(SQLError) {
      try values.addRow()
      values.set(0, datum.value(in: arena))
    }
    for check in checks {
      arena.reset()
      let shape = Shape(check)
      let number = numbers[shape] ?? patterns.count
      if number == patterns.count {
        numbers[shape] = number
        patterns.append(Pattern(rule: check.rule, shape: shape, first: count))
      }
      count += 1
      try add(.int(Int64(number)))
      for datum in check.old ?? [] { try add(datum) }
      for datum in check.new ?? [] { try add(datum) }
    }
  }

  func read(first count: Int, _ body: (PendingCheck) throws(SQLError) -> Void) throws(SQLError) {
    let reader = KeptReader(values)
    var place = 0
    func next() throws(SQLError) -> Datum {
      defer { place += 1 }
      return Datum(try reader.value(place, 0))
    }
    func next(_ count: Int) throws(SQLError) -> [Datum]? {
      count < 0 ? nil : try (0..<count).map { (_) throws(SQLError) in try next() }
    }
    for _ in 0..<count {
      guard case .int(let number) = try next(), patterns.indices.contains(Int(number)) else {
        throw SQLError(.ioError, "a temporary file does not hold what was written to it")
      }
      let pattern = patterns[Int(number)]
      try body(PendingCheck(rule: pattern.rule, old: next(pattern.shape.counts.x), new: next(pattern.shape.counts.y)))
    }
  }
}

extension PendingCheck {
  /// About what it takes in memory.
  fileprivate var sizeBytes: Int {
    func size(_ values: [Datum]?) -> Int {
      (values ?? []).reduce(32) { sum, value in
        switch value {
        case .bytes(let bytes), .bigNumeric(let bytes): sum + MemoryLayout<Datum>.stride + 32 + bytes.count
        default: sum + MemoryLayout<Datum>.stride
        }
      }
    }
    return MemoryLayout<PendingCheck>.stride + size(old) + size(new)
  }
}
