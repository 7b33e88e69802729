internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// Reads an index whose entries are sought in many intervals: of ranges, shapes, networks or paths. The rows' keys last until
/// it is reset.
final class IntervalReader {
  private unowned let state: ExecutionState
  private let table: ObjectID
  /// The table's own storage where its primary key is searched.
  private let index: ObjectID
  private let keys = Arena(initialBytes: 4096)
  private let batch = RowBatch()
  private var transaction: Transaction
  /// For intervals, and for looks that do not count as read. They go on from one search to the next.
  private var reader = ScanCursor()
  private var looker = ScanCursor()
  /// A bit for each level of shapes that has had entries: it is read without a look.
  private var usedLevels: UInt128 = 0
  /// How many entries were read for the last area of shapes.
  private var areaEntries = IntervalReader.fewEntries
  /// To read so many takes as long as a few seeks.
  private static let fewEntries = 48

  init(_ state: ExecutionState, _ plan: ScanPlan, _ transaction: Transaction) {
    (self.state, self.transaction) = (state, transaction)
    table = plan.scan.table.storage
    index = plan.path.index?.storage ?? table
  }

  func reset(_ transaction: Transaction) {
    if transaction !== self.transaction { close() }
    self.transaction = transaction
    keys.reset()
  }

  /// Ends the reading of a stream.
  func pause() { reader.rest(isLast: false) }

  func close() {
    reader.close()
    looker.close()
  }

  private func look(at range: KeyRange) throws(SQLError) -> TransactionCursor {
    try sqlErrors { () throws(TransactionError) in
      try looker.open(range, transaction, reverse: false, isRemembered: false)
    }
  }

  /// Adds the rows' keys of the cursor's next entries; false at its end.
  private func take(
    _ cursor: TransactionCursor, within area: ShapeSearch.Area?, into rows: inout [Bytes], _ note: (Bytes) -> Void
  ) throws(SQLError) -> Bool {
    try state.services.checkInterrupt()
    let count = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: batch, withKeys: true) }
    for place in 0..<count {
      let key = unsafe Bytes(batch.key(place))
      if area?.holds(key) == false { continue }
      note(key)
      guard index != table else {
        rows.append(keys.copy(key))
        continue
      }
      rows.append(try IndexEntry.rowKey(unsafe Bytes(batch.value(place)), key: key, table: table, in: keys))
    }
    if area != nil { areaEntries &+= count }
    if count > 0 { cursor.taken = count }
    return count > 0
  }

  /// Where a search stands whose rows are taken as they are found. Nothing else is read until `pause`.
  struct Stream {
    fileprivate var intervals: ArraySlice<ItemInterval> = []
    /// Of a search for shapes: the levels that are left, and the area of the one that is read.
    fileprivate var search: ShapeSearch?
    fileprivate var levels: ArraySlice<UInt8> = []
    fileprivate var area: ShapeSearch.Area?

    /// Nil where the need is not of intervals.
    init?(_ need: ItemNeed) {
      switch need {
      case .ranges(let ranges): intervals = ranges[...]
      case .shapes(let search):
        self.search = search
        levels = search.levels[...]
      default: return nil
      }
    }
  }

  /// Adds the rows of the next entries, which may be none; false at the end.
  ///
  /// - Parameter note: is shown the key of each row's entry.
  func readOn(_ stream: inout Stream, into rows: inout [Bytes], note: (Bytes) -> Void = { _ in }) throws(SQLError)
    -> Bool
  {
    while true {
      if let cursor = reader.current, try take(cursor, within: stream.area, into: &rows, note) { return true }
      pause()
      // An area has few intervals: to read them is no more than to look for the next entry.
      let next =
        stream.area == nil
        ? try nextInterval(&stream.intervals)
        : stream.intervals.popFirst().map { KeyRange(lower: $0.first, upper: $0.last) }
      if let next {
        _ = try sqlErrors { () throws(TransactionError) in try reader.open(next, transaction, reverse: false) }
      } else if let search = stream.search, let level = try nextLevel(&stream.levels, search) {
        // What a serializable transaction reads beside its area are conflicts without a reason.
        let area = search.area(level, isSparse: areaEntries < Self.fewEntries && transaction.isolation != .serializable)
        areaEntries = 0
        (stream.area, stream.intervals) = (area, area.intervals[...])
      } else {
        return false
      }
    }
  }

  /// All rows of a search, in any order, and a row as often as it has an entry; nil if they are more than `most`.
  func rows(_ stream: Stream, most: Int, note: (Bytes) -> Void = { _ in }) throws(SQLError) -> [Bytes]? {
    var stream = stream
    defer { pause() }
    var rows: [Bytes] = []
    while try readOn(&stream, into: &rows, note: note) { if rows.count > most { return nil } }
    return rows
  }

  /// Takes the next of many intervals that may have entries. A look at the next entry tells which are empty; only who must
  /// remember that reads them all.
  private func nextInterval(_ left: inout ArraySlice<ItemInterval>) throws(SQLError) -> KeyRange? {
    if !transaction.isMindfulOfReads, let first = left.first?.first, let end = left.last?.last {
      let cursor = try look(at: KeyRange(lower: first, upper: end))
      defer { looker.rest(isLast: false) }
      guard try sqlErrors({ () throws(TransactionError) in try cursor.next() }) else {
        left = []
        return nil
      }
      let next = unsafe Bytes(cursor.key)
      left = left.drop { !next.lexicographicallyPrecedes($0.last) }
    }
    return left.popFirst().map { KeyRange(lower: $0.first, upper: $0.last) }
  }

  /// The same for the levels of shapes.
  private func nextLevel(_ left: inout ArraySlice<UInt8>, _ search: ShapeSearch) throws(SQLError) -> UInt8? {
    if !transaction.isMindfulOfReads, let first = left.first, let last = left.last,
      usedLevels >> first & 1 == 0
    {
      let cursor = try look(at: KeyRange(lower: search.prefix + [first], upper: search.prefix + [last + 1]))
      defer { looker.rest(isLast: false) }
      let isThere = try sqlErrors { () throws(TransactionError) in try cursor.next() }
      let level = isThere ? unsafe Bytes(cursor.key)[search.prefix.count] : .max
      left = left.drop { $0 < level }
      usedLevels |= 1 << level
    }
    return left.popFirst()
  }
}
