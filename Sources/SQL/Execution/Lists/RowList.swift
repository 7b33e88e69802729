internal import Platform
internal import Syntax
internal import Transactions
internal import Values

// Finding rows by several items or indexes, before any row is fetched.
//
// An index's entries for one item or value end with the keys of their rows, and so are in the table's order: a list. What a scan's
// conditions ask for is a tree over lists, which is asked for one stretch of the table after the other:
//
//   seller = 7 AND words @@ 'red & (hat | cap:*) & !wool'
//
//   all ─┬─ entries of 7           the part with the fewest rows in the stretch is read, and the others sift its rows
//        ├─ entries of red
//        ├─ any ─┬─ entries of hat
//        │       └─ gathered cap…  entries of many values are in no order of rows: they are read and sorted once
//        └─ without entries of wool
//
// 1. A list may give rows that it does not have, each with a doubt of the condition that it stands for. It leaves out none.
// 2. Stretches grow, so LIMIT reads little, and are bounded, so memory does not depend on the lengths of ordered lists.
// 3. `reach` is a guess on which only time depends, and at serializable does not count as read.
// 4. A statement that changes its rows does so behind the stretch, and so meets none twice, whatever index they move in.

/// Rows of one table, in its order. Made for one search. Only its subclasses are made.
class RowList {
  /// How far a list gets with so many rows tells how dense it is. They are the first two batches of a cursor.
  static let probedRows = 20
  /// So many entries are gathered to see whether they are all.
  static let firstGathered = 1000

  enum Reach {
    case unknown
    case upTo(ListedRow)
    /// The stretch has no more than these.
    case end(rows: Int)

    func isBeyond(_ other: Reach, isReverse: Bool) -> Bool {
      switch (self, other) {
      case (.end(let own), .end(let others)): own < others
      case (.upTo(let own), .upTo(let others)): own.compare(others) * (isReverse ? -1 : 1) > 0
      case (.unknown, _), (_, .end): false
      case (_, .unknown), (.end, _): true
      }
    }
  }

  final let reader: ListReader

  init(_ reader: ListReader) { self.reader = reader }

  /// What the entries begin with of the ordered lists that it is made of.
  var prefixes: [[UInt8]] { [] }
  /// Whether any other is among them.
  var gathers: Bool { false }

  /// Its rows in a stretch, ascending. After about `most` it ends the stretch early, but never before it has begun.
  func rows(in stretch: inout Stretch, most: Int) throws(SQLError) -> [ListedRow] { fatalError("abstract") }
  func reach(in stretch: Stretch) throws(SQLError) -> Reach { fatalError("abstract") }
  /// By searching for the row's entries. One that `gathers` lacks this, and `ListSieve.hasPoints` keeps it from being asked.
  func has(_ row: ListedRow) throws(SQLError) -> Bool { fatalError("abstract") }
  /// Gathers what has to be; false where that takes more than `most` entries.
  func gather(most: Int) throws(SQLError) -> Bool { true }
}

/// The rows that have one item or value.
final class EntryList: RowList {
  private let prefix: [UInt8]

  init(_ prefix: [UInt8], _ reader: ListReader) {
    self.prefix = prefix
    super.init(reader)
  }

  override var prefixes: [[UInt8]] { [prefix] }

  override func rows(in stretch: inout Stretch, most: Int) throws(SQLError) -> [ListedRow] {
    var rows: [ListedRow] = []
    if try !reader.read(list: prefix, in: stretch, most: most, into: &rows, reader.passing), let last = rows.last {
      stretch.end(with: reader.bound(last))
    }
    if stretch.isReverse { rows.reverse() }
    return rows
  }

  override func reach(in stretch: Stretch) throws(SQLError) -> Reach {
    var (rows, stretch) = ([ListedRow](), stretch)
    stretch.isRemembered = false
    rows.reserveCapacity(Self.probedRows)
    let isWhole = try reader.read(list: prefix, in: stretch, most: Self.probedRows, into: &rows, reader.passing)
    return isWhole ? .end(rows: rows.count) : .upTo(rows[Self.probedRows - 1])
  }

  override func has(_ row: ListedRow) throws(SQLError) -> Bool { try reader.has(row, inList: prefix) }
}

/// Rows whose entries are in another order.
final class GatheredList: RowList {
  /// All rows in order; nil if that takes more than so many entries.
  typealias Read = (_ most: Int) throws(SQLError) -> [ListedRow]?

  private let read: Read
  private var all: [ListedRow]?
  /// How many entries have not been enough.
  private var tooFew = 0

  init(_ reader: ListReader, _ read: @escaping Read) {
    self.read = read
    super.init(reader)
  }

  override var gathers: Bool { true }

  override func gather(most: Int) throws(SQLError) -> Bool {
    if all == nil, most / 4 > tooFew { (all, tooFew) = (try read(most), most) }
    return all != nil
  }

  override func rows(in stretch: inout Stretch, most: Int) throws(SQLError) -> [ListedRow] {
    guard try gather(most: .max), let all else { preconditionFailure("no list has that many entries") }
    return reader.first(most, of: all, in: &stretch)
  }

  override func reach(in stretch: Stretch) throws(SQLError) -> Reach {
    if reader.transaction.isolation != .serializable { _ = try gather(most: Self.firstGathered) }
    guard let all else { return .unknown }
    let places = reader.places(of: all, in: stretch)
    guard places.count >= Self.probedRows else { return .end(rows: places.count) }
    return .upTo(all[stretch.isReverse ? places.upperBound - Self.probedRows : places.lowerBound + Self.probedRows - 1])
  }
}

/// The rows that are in any of several lists.
final class AnyList: RowList {
  /// Those that have last ended a stretch are first: what others have read beyond that end was in vain.
  private var parts: [RowList]
  /// How many rows all have had for each of the densest.
  private var spread: Int

  init(_ parts: [RowList], _ reader: ListReader) {
    (self.parts, spread) = (parts, max(parts.count, 1))
    super.init(reader)
  }

  override var prefixes: [[UInt8]] { parts.flatMap(\.prefixes) }
  override var gathers: Bool { parts.contains(where: \.gathers) }

  override func gather(most: Int) throws(SQLError) -> Bool {
    for part in parts { guard try part.gather(most: most) else { return false } }
    return true
  }

  override func rows(in stretch: inout Stretch, most: Int) throws(SQLError) -> [ListedRow] {
    try StackGuard.check()
    // Each part takes a seek, however short the stretch is.
    let budget = max(most, ListReader.seekEffort * parts.count)
    let each = max(1, min(budget / spread, most))
    var (found, total) = ([[ListedRow]](), 0)
    var (ending, others) = ([RowList](), [RowList]())
    for part in parts {
      let before = stretch
      let rows = try part.rows(in: &stretch, most: each)
      if before == stretch { others.append(part) } else { ending.append(part) }
      if !rows.isEmpty { found.append(rows) }
      total += rows.count
      guard total > 4 * budget else { continue }
      found = [reader.first(budget, of: try merged(found, in: stretch), in: &stretch)]
      total = found[0].count
    }
    parts = ending.reversed() + others
    let all = try merged(found, in: stretch)
    spread = min(max(1, all.count / each), max(parts.count, 1))
    return all
  }

  private func merged(_ lists: [[ListedRow]], in stretch: Stretch) throws(SQLError) -> [ListedRow] {
    let parts = lists.map { $0[reader.places(of: $0, in: stretch)] }
    // From there on a sort takes fewer passes.
    if parts.count > 4 { return try parts.reduce(into: [ListedRow]()) { $0 += $1 }.ordered() }
    return parts.reduce([ListedRow]()) { $0.merged(with: $1) }
  }

  override func reach(in stretch: Stretch) throws(SQLError) -> Reach {
    try StackGuard.check()
    guard parts.allSatisfy({ $0 is EntryList }) else { return try leastReach(in: stretch) }
    var probed = stretch
    probed.isRemembered = false
    let rows = try rows(in: &probed, most: Self.probedRows)
    guard rows.count >= Self.probedRows else { return .end(rows: rows.count) }
    return .upTo(rows[stretch.isReverse ? rows.count - Self.probedRows : Self.probedRows - 1])
  }

  private func leastReach(in stretch: Stretch) throws(SQLError) -> Reach {
    var least = Reach.end(rows: 0)
    for part in parts {
      let reach = try part.reach(in: stretch)
      if case (.end(let own), .end(let others)) = (reach, least) {
        least = .end(rows: own + others)
      } else if least.isBeyond(reach, isReverse: stretch.isReverse) {
        least = reach
      }
    }
    return least
  }

  override func has(_ row: ListedRow) throws(SQLError) -> Bool {
    for part in parts { if try part.has(row) { return true } }
    return false
  }
}

/// The rows that are in all of several lists, and in none of some others.
final class AllList: RowList {
  /// The first is not negated, and can be gathered.
  private let parts: [ListSieve]

  init(_ parts: [ListSieve], _ reader: ListReader) {
    self.parts = parts
    super.init(reader)
  }

  override var prefixes: [[UInt8]] { parts.flatMap(\.prefixes) }
  override var gathers: Bool { parts.contains(where: \.gathers) }

  override func gather(most: Int) throws(SQLError) -> Bool {
    for part in parts where !part.isNegated { if try part.list.gather(most: most) { return true } }
    return false
  }

  /// The parts, the sparsest first.
  private func ranked(in stretch: Stretch) throws(SQLError) -> [(part: ListSieve, reach: Reach)] {
    try StackGuard.check()
    var ranked = parts.map { (part: $0, reach: Reach.unknown) }
    var fewest = Int.max
    for (place, part) in parts.enumerated() where !part.isNegated {
      // To fetch a few rows takes no longer than a look at other lists.
      guard fewest > max(part.prefixes.count, 1) * ListReader.seekEffort / ListReader.fetchEffort else { continue }
      ranked[place].reach = try part.list.reach(in: stretch)
      if case .end(let rows) = ranked[place].reach { fewest = min(fewest, rows) }
    }
    return ranked.sorted { $0.reach.isBeyond($1.reach, isReverse: stretch.isReverse) }
  }

  /// The place of the part that is gathered with the fewest entries.
  private func shortest() throws(SQLError) -> Int {
    var most = Self.firstGathered
    while true {
      most *= 8
      for (place, part) in parts.enumerated() where !part.isNegated {
        if try part.list.gather(most: most) { return place }
      }
    }
  }

  override func reach(in stretch: Stretch) throws(SQLError) -> Reach { try ranked(in: stretch)[0].reach }

  override func rows(in stretch: inout Stretch, most: Int) throws(SQLError) -> [ListedRow] {
    var ranked = try ranked(in: stretch)
    if case .unknown = ranked[0].reach { ranked.swapAt(0, try shortest()) }
    var rows = try ranked[0].part.list.rows(in: &stretch, most: most)
    for (part, _) in ranked.dropFirst() where !rows.isEmpty {
      rows = try part.sift(rows, isRemembered: stretch.isRemembered)
    }
    return rows
  }

  override func has(_ row: ListedRow) throws(SQLError) -> Bool {
    for part in parts { if try part.list.has(row) == part.isNegated { return false } }
    return true
  }
}
