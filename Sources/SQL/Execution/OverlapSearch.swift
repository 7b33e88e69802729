internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// Finds where an index with a range behind plain columns has those that overlap or touch another. A group is the entries whose columns
/// before the range are equal.
///
/// - Under an exclusion constraint a group's ranges do not overlap each other: of those that begin before the one sought, only the
///   last can reach it. That does not hold of a group with a null.
/// - Other indexes have the ranges' spans, and an interval for each of their levels.
final class OverlapSearch {
  private let overlap: Overlap
  private let query: CompiledExpression
  private let groupColumns: ArraySlice<KeyColumn>
  private let rangeColumn: KeyColumn
  /// Whether the path's equalities name whole groups.
  private let areGroupsGiven: Bool
  private let hasSpans: Bool
  private let arena = Arena(initialBytes: 64)
  /// To the next group, and back to the last range that begins before the one sought.
  private var forward = ScanCursor()
  private var backward = ScanCursor()
  /// For looks that do not count as read.
  private var looker = ScanCursor()
  /// To fetch so many rows takes as long as to read an interval on each level.
  private static let fewEntries = 16
  /// For more, a small group is read whole even by who must remember that.
  private static let mostExactTargets = 64

  init?(_ path: AccessPath) throws(SQLError) {
    guard let overlapped = path.overlapped, let place = path.index?.overlapPlace else { return nil }
    (overlap, query) = (overlapped, try CompiledExpression(overlapped.query))
    (groupColumns, rangeColumn) = (path.keyColumns[..<place], path.keyColumns[place])
    areGroupsGiven = path.equal.count == place
    hasSpans = path.index?.spanPlace != nil
  }

  /// The intervals of each group, in order.
  ///
  /// - Parameter prefixes: what the path's equalities name.
  func ranges(
    _ prefixes: [[UInt8]], _ frame: Frame, _ context: inout EvaluationContext, _ transaction: Transaction
  ) throws(SQLError) -> [KeyRange] {
    guard !prefixes.isEmpty else { return [] }
    let sought = try SoughtRanges(
      overlap.symbol, query.value(frame, &context), overlap.queryType, isOfAny: overlap.isOfAny,
      among: rangeColumn.type.id)
    guard sought.meetsEmpty || !sought.ends.isEmpty else { return [] }
    if sought.ends.count > 1 { try StatementMemory.require(sought.ends.count * 256) }
    let targets = sought.ends.map { target($0, of: sought.type) }
    var ranges: [KeyRange] = []
    var counted = 0
    for prefix in prefixes {
      var rest = KeyRange(lower: prefix, upper: prefix + [KeyCodec.afterAll])
      while let key = areGroupsGiven ? prefix : try firstKey(of: rest, transaction) {
        try context.stop.check()
        let (group, hasNull) = try group(of: key)
        // In both kinds of index the empty ranges are first.
        if sought.meetsEmpty { ranges.append(KeyRange(lower: group + [KeyCodec.present], upper: Self.filled(group))) }
        try add(targets, in: group, hasNull: hasNull, to: &ranges, transaction, context.stop)
        if ranges.count - counted >= 0x1000 {
          try StatementMemory.require((ranges.count - counted) * 128)
          counted = ranges.count
        }
        if areGroupsGiven { break }
        rest = KeyRange(lower: group + [KeyCodec.afterAll], upper: rest.upper)
      }
    }
    return ranges
  }

  /// What is sought in each group.
  private enum Target {
    case disjoint(ItemInterval)
    case spans(SpanWindow)
  }

  private func target(_ ends: SoughtRanges.Ends, of type: TypeID) -> Target {
    hasSpans ? .spans(SpanWindow(ends, of: type)) : .disjoint(RangeKeys.interval(ends, of: type))
  }

  /// Where the ranges of a group begin that are not empty.
  private static func filled(_ group: [UInt8]) -> [UInt8] { group + [KeyCodec.present, 1] }

  private func add(
    _ targets: [Target], in group: [UInt8], hasNull: Bool, to ranges: inout [KeyRange], _ transaction: Transaction,
    _ stop: StopView
  ) throws(SQLError) {
    if targets.count == 1 { return try add(targets[0], in: group, hasNull: hasNull, to: &ranges, transaction) }
    guard !targets.isEmpty else { return }
    // A seek takes as long as a few rows. What a serializable transaction reads in vain may be conflicts without a reason.
    let all = KeyRange(lower: Self.filled(group), upper: group + [KeyCodec.present, KeyCodec.afterAll])
    if !transaction.isMindfulOfReads || targets.count > Self.mostExactTargets,
      try key(at: 4 * targets.count, of: all, transaction) == nil
    {
      return ranges.append(all)
    }
    let start = ranges.count
    for (place, target) in targets.enumerated() {
      try stop.check()
      if place % 128 == 127 { try StatementMemory.require(128 * SpanWindow.firstBytes.count * 128) }
      try add(target, in: group, hasNull: hasNull, to: &ranges, transaction)
    }
    // A range may meet several, and is to come once.
    let found = ranges[start...].sorted { $0.lower.lexicographicallyPrecedes($1.lower) }
    ranges.removeLast(found.count)
    for range in found {
      guard ranges.count > start, let end = ranges[ranges.count - 1].upper, !end.lexicographicallyPrecedes(range.lower)
      else {
        ranges.append(range)
        continue
      }
      if let upper = range.upper, end.lexicographicallyPrecedes(upper) { ranges[ranges.count - 1].upper = upper }
    }
  }

  private func add(
    _ target: Target, in group: [UInt8], hasNull: Bool, to ranges: inout [KeyRange], _ transaction: Transaction
  ) throws(SQLError) {
    let (present, others) = (group + [KeyCodec.present], Self.filled(group))
    switch target {
    case .disjoint(let (lower, upper)):
      let first =
        hasNull ? others : try firstKey(of: KeyRange(lower: others, upper: group + lower), reverse: true, transaction)
      ranges.append(KeyRange(lower: first ?? group + lower, upper: group + upper))
    case .spans(let window):
      let all = KeyRange(lower: others, upper: present + [KeyCodec.afterAll])
      if transaction.isMindfulOfReads, try key(at: Self.fewEntries, of: all, transaction) == nil {
        return ranges.append(all)
      }
      var level = SpanWindow.firstBytes.lowerBound
      while SpanWindow.firstBytes.contains(level) {
        let interval = window.interval(level)
        let range = KeyRange(lower: present + interval.first, upper: present + interval.last)
        // A look at the next entry tells which levels are empty; only who must remember that reads them all.
        guard !transaction.isMindfulOfReads else {
          ranges.append(range)
          level += 1
          continue
        }
        guard let next = try key(at: 0, of: KeyRange(lower: range.lower, upper: all.upper), transaction) else { return }
        guard next.count > present.count else { throw IndexEntry.damaged() }
        if let upper = range.upper, next.lexicographicallyPrecedes(upper) { ranges.append(range) }
        level = max(level + 1, next[present.count])
      }
    }
  }

  private func group(of key: [UInt8]) throws(SQLError) -> (prefix: [UInt8], hasNull: Bool) {
    arena.reset()
    let bytes = Bytes.with(key) { arena.copy($0) }
    var (end, hasNull) = (KeySpace.prefixLength, false)
    for column in groupColumns {
      guard end < key.count else { throw IndexEntry.damaged() }
      hasNull = hasNull || key[end] != KeyCodec.present
      _ = try KeyCodec.decode(bytes, &end, column, arena)
    }
    return (Array(key.prefix(end)), hasNull)
  }

  private func firstKey(of range: KeyRange, reverse: Bool = false, _ transaction: Transaction) throws(SQLError)
    -> [UInt8]?
  {
    try sqlErrors { () throws(TransactionError) in
      func first(_ kept: inout ScanCursor) throws(TransactionError) -> [UInt8]? {
        let cursor = try kept.open(range, transaction, reverse: reverse)
        defer { kept.rest(isLast: false) }
        return try cursor.next() ? unsafe Array(cursor.key) : nil
      }
      return try reverse ? first(&backward) : first(&forward)
    }
  }

  /// Counts as no read.
  private func key(at place: Int, of range: KeyRange, _ transaction: Transaction) throws(SQLError) -> [UInt8]? {
    try sqlErrors { () throws(TransactionError) in
      let cursor = try looker.open(range, transaction, reverse: false, isRemembered: false)
      defer { looker.rest(isLast: false) }
      for _ in 0...place where try !cursor.next() { return nil }
      return unsafe Array(cursor.key)
    }
  }

  func close() {
    looker.close()
    forward.close()
    backward.close()
  }
}
