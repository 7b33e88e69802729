internal import Syntax
internal import Values

// Checks and triggers that wait, in their order. A statement may have some for each of fifty million rows: the older ones lie in a
// temporary file, as a run of single values,
//
//   the number of a pattern · the old values · the new values        the pattern is a check like it, and says how many there are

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

  var isEmpty: Bool { recent.isEmpty && parts.isEmpty }
  var count: Int { parts.reduce(recent.count) { $0 + $1.count } }
  /// Whether it is time to `spill`.
  var isLarge: Bool { recentSizeBytes >= Self.largeSizeBytes }

  mutating func append(_ check: PendingCheck) {
    recent.append(check)
    recentSizeBytes += check.sizeBytes
  }

  mutating func takeRecent() -> [PendingCheck] {
    defer { (recent, recentSizeBytes) = ([], 0) }
    return recent
  }

  /// Keeps the first `kept`.
  mutating func truncate(to kept: Int) {
    var excess = count - kept
    while excess > 0, let last = recent.popLast() { (excess, recentSizeBytes) = (excess - 1, recentSizeBytes - last.sizeBytes) }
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

  /// Whether a trigger of the table waits.
  func hasTrigger(of table: ObjectID) -> Bool {
    func isIts(_ check: PendingCheck) -> Bool {
      if case .trigger(let trigger) = check.kind { trigger.triggers.table.id == table } else { false }
    }
    return recent.contains(where: isIts)
      || parts.contains { part in part.file.patterns.contains { $0.first < part.count && isIts($0.check) } }
  }
}

private final class CheckFile {
  struct Pattern {
    /// Without values.
    var check: PendingCheck
    var counts: (old: Int?, new: Int?)
    /// The place of the first that is like it.
    var first: Int
  }

  private let values: KeptRows
  private(set) var patterns: [Pattern] = []
  private var numbers: [PendingCheck.Shape: Int] = [:]
  private(set) var count = 0

  init(_ values: KeptRows) { self.values = values }

  /// Where it fails, the file's count is one that no part has.
  func append(_ checks: [PendingCheck]) throws(SQLError) {
    let arena = Arena()
    for check in checks {
      arena.reset()
      let (old, new) = check.values
      let number = number(of: check)
      count += 1
      for datum in [.int(Int64(number))] + (old ?? []) + (new ?? []) {
        try values.addRow()
        values.set(0, datum.value(in: arena))
      }
    }
  }

  private func number(of check: PendingCheck) -> Int {
    let shape = check.shape
    if let known = numbers[shape], patterns[known].check.hasSameDefinitions(as: check) { return known }
    var bare = check
    bare.values = (nil, nil)
    patterns.append(Pattern(check: bare, counts: (shape.oldCount, shape.newCount), first: count))
    numbers[shape] = patterns.count - 1
    return patterns.count - 1
  }

  func read(first count: Int, _ body: (PendingCheck) throws(SQLError) -> Void) throws(SQLError) {
    let reader = KeptReader(values)
    var place = 0
    func next(_ count: Int?) throws(SQLError) -> [Datum]? {
      guard let count else { return nil }
      defer { place += count }
      return try (place..<(place + count)).map { (row) throws(SQLError) in Datum(try reader.value(row, 0)) }
    }
    for _ in 0..<count {
      guard case .int(let number)? = try next(1)?.first, patterns.indices.contains(Int(number)) else {
        throw SQLError(.ioError, "a temporary file does not hold what was written to it")
      }
      var (check, counts) = (patterns[Int(number)].check, patterns[Int(number)].counts)
      check.values = (try next(counts.old), try next(counts.new))
      try body(check)
    }
  }
}

extension PendingCheck {
  /// What tells checks apart beside their values.
  fileprivate struct Shape: Hashable {
    enum Origin: Hashable {
      case reference(table: ObjectID, key: ObjectID)
      case referenced(table: ObjectID, key: ObjectID)
      case unique(table: ObjectID, index: ObjectID)
      case trigger(ObjectIdentifier, event: UInt8, transitions: ObjectIdentifier?)
    }
    var origin: Origin
    var isDeferred: Bool
    var oldCount: Int?
    var newCount: Int?
  }

  fileprivate var shape: Shape {
    let origin: Shape.Origin =
      switch kind {
      case .reference(let table, let key, _): .reference(table: table.id, key: key.id)
      case .referenced(let table, let reference, _, _): .referenced(table: table.id, key: reference.key.id)
      case .unique(let table, let index, _): .unique(table: table.id, index: index.id)
      case .trigger(let own):
        .trigger(ObjectIdentifier(own.entry), event: own.event.rawValue, transitions: own.transitions.map { .init($0) })
      }
    let (old, new) = values
    return Shape(origin: origin, isDeferred: isDeferred, oldCount: old?.count, newCount: new?.count)
  }

  /// Of two with one shape: a transaction may have altered the table between them.
  fileprivate func hasSameDefinitions(as other: PendingCheck) -> Bool {
    switch (kind, other.kind) {
    case (.reference(let a, _, _), .reference(let b, _, _)): a.record == b.record
    case (.unique(let a, let one, _), .unique(let b, let another, _)): a.record == b.record && one == another
    case (.referenced(let a, let one, _, _), .referenced(let b, let another, _, _)): a.record == b.record && one.key == another.key
    default: true
    }
  }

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
    let (old, new) = values
    return MemoryLayout<PendingCheck>.stride + size(old) + size(new)
  }
}
