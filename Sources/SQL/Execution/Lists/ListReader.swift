internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// Reads the entries of a table's indexes as the rows that they name. All lists of a scan share its cursors: none stays in a list.
final class ListReader {
  /// What a seek takes, and the search for one key, in entries that are read in order.
  static let seekEffort = 64
  static let fetchEffort = 24

  private unowned let state: ExecutionState
  private(set) var transaction: Transaction
  private let table: ObjectID
  /// 1 where the table has a primary key, which begins with the mark of a value that is not null.
  private let markCount: Int
  /// Long keys: of the stretch at hand, and of the whole search.
  let passing = Arena(initialBytes: 64)
  let lasting = Arena(initialBytes: 64)
  private let batch = RowBatch()
  /// For each direction, and whether it is remembered; the last is for the table.
  private var cursors = [ScanCursor](repeating: ScanCursor(), count: 5)
  private var key = ByteBuffer(capacity: 64)
  /// All that it has done, in entries.
  private(set) var effort = 0
  private(set) var entryCount = 0

  init(_ state: ExecutionState, _ table: TableDescriptor, _ transaction: Transaction) {
    (self.state, self.transaction, self.table) = (state, transaction, table.storage)
    markCount = table.primaryIndex == nil ? 0 : 1
  }

  /// For a new search.
  func reset(_ transaction: Transaction) {
    if transaction !== self.transaction { close() }
    self.transaction = transaction
    passing.reset()
    lasting.reset()
  }

  func close() { for place in cursors.indices { cursors[place].close() } }

  // MARK: Keys

  /// Until the next call.
  @inline(__always)
  func key(of row: ListedRow) -> Bytes {
    key.removeAll()
    key.append(KeySpace.relation)
    key.append(big: table.rawValue)
    return keyEnding(with: row)
  }

  /// The row's entry in a list, or else its key as stretches have it; until the next call.
  func key(of row: ListedRow, behind prefix: [UInt8]) -> Bytes {
    key.removeAll()
    key.append(prefix)
    return keyEnding(with: row)
  }

  @inline(__always)
  private func keyEnding(with row: ListedRow) -> Bytes {
    if markCount > 0 { key.append(KeyCodec.present) }
    row.append(to: &key)
    return key.bytes
  }

  func bound(_ row: ListedRow) -> [UInt8] { key(of: row, behind: []).array }

  func row(under key: Bytes) -> ListedRow { ListedRow(key, after: KeySpace.prefixLength + markCount, lasting) }

  /// Of rows that are in order.
  func places(of rows: [ListedRow], in stretch: Stretch) -> Range<Int> {
    guard let first = rows.first, let last = rows.last else { return 0..<0 }
    func isFrom(_ row: ListedRow, _ bound: [UInt8]) -> Bool {
      Bytes.with(bound) { key(of: row, behind: []).compare($0) >= 0 }
    }
    func place(_ bound: [UInt8]) -> Int { rows.startOfRest { isFrom($0, bound) } ?? rows.count }
    let start = isFrom(first, stretch.lower) ? 0 : place(stretch.lower)
    return start..<(isFrom(last, stretch.upper) ? place(stretch.upper) : rows.count)
  }

  /// No more than `most` of those in the stretch, which ends with the last of them if there are more.
  func first(_ most: Int, of rows: [ListedRow], in stretch: inout Stretch) -> [ListedRow] {
    var places = places(of: rows, in: stretch)
    if places.count > most {
      places = stretch.isReverse ? places.suffix(most) : places.prefix(most)
      stretch.end(with: bound(rows[stretch.isReverse ? places.lowerBound : places.upperBound - 1]))
    }
    return Array(rows[places])
  }

  // MARK: Reading

  /// Adds the rows of a list, in the stretch's direction. False where it has stopped, after `most` or a few more.
  func read(list prefix: [UInt8], in stretch: Stretch, most: Int, into rows: inout [ListedRow], _ arena: Arena)
    throws(SQLError) -> Bool
  {
    let range = KeyRange(lower: prefix + stretch.lower, upper: prefix + stretch.upper)
    let (skip, batch) = (prefix.count + markCount, batch)
    return try read(range, as: stretch, most: most) { (count) throws(SQLError) in
      for place in 0..<count {
        let key = unsafe Bytes(batch.key(place))
        guard key.count > skip else { throw IndexEntry.damaged() }
        rows.append(ListedRow(key, after: skip, arena))
      }
    }
  }

  /// The same for any entries, in their order. The rows last.
  func read(_ range: KeyRange, as way: Stretch = Stretch(), most: Int, into rows: inout [ListedRow])
    throws(SQLError) -> Bool
  {
    let (batch, arena) = (batch, lasting)
    return try read(range, as: way, most: most) { (count) throws(SQLError) in
      for place in 0..<count {
        let part = unsafe try IndexEntry.rowKeyPart(Bytes(batch.value(place)), key: Bytes(batch.key(place)))
        guard part.count > markCount else { throw IndexEntry.damaged() }
        rows.append(ListedRow(part, after: markCount, arena))
      }
    }
  }

  /// The key at which the rows of some entries begin, if they rise or fall with the table. No answer depends on it, so nothing
  /// counts as read.
  func likelyStart(of range: KeyRange) throws(SQLError) -> [UInt8]? {
    var ends: [ListedRow] = []
    for isReverse in [false, true] {
      _ = try read(range, as: Stretch(isReverse: isReverse, isRemembered: false), most: 1, into: &ends)
    }
    return ends.min { $0.compare($1) < 0 }.map { key(of: $0).array }
  }

  /// Whether the table has no more than about so many rows in a stretch. No answer depends on it, so nothing counts as read.
  func hasFewRows(_ most: Int, in stretch: Stretch) throws(SQLError) -> Bool {
    let prefix = KeySpace.prefix(table)
    let range = KeyRange(lower: prefix + stretch.lower, upper: prefix + stretch.upper)
    let counted = entryCount
    defer { entryCount = counted }
    return try read(range, as: Stretch(isRemembered: false), most: most, abridged: AbridgedReading()) { _ in }
  }

  @inline(__always)
  private func read(
    _ range: KeyRange, as way: Stretch, most: Int, abridged: AbridgedReading? = nil,
    _ take: (Int) throws(SQLError) -> Void
  )
    throws(SQLError) -> Bool
  {
    let isRemembered = way.isRemembered && transaction.isMindfulOfReads
    let place = abridged != nil ? 4 : (way.isReverse ? 2 : 0) + (isRemembered ? 1 : 0)
    let cursor = try sqlErrors { () throws(TransactionError) in
      try cursors[place].open(
        range, transaction, reverse: way.isReverse, isRemembered: isRemembered, abridged: abridged)
    }
    var total = 0
    defer {
      cursors[place].rest(isLast: false)
      entryCount &+= total
      effort &+= total &+ Self.seekEffort
    }
    while total < most {
      try state.services.checkInterrupt()
      let count = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: batch, withKeys: true) }
      guard count > 0 else { return true }
      cursor.taken = count
      total += count
      try take(count)
    }
    return false
  }

  func has(_ row: ListedRow, inList prefix: [UInt8]) throws(SQLError) -> Bool {
    try state.stop.check()
    effort &+= Self.fetchEffort
    let entry = key(of: row, behind: prefix)
    return try sqlErrors { () throws(TransactionError) in unsafe try transaction.get(entry.buffer) != nil }
  }

  /// Whether a list has the row was just found out in a stretch that is not remembered.
  func countAsRead(_ row: ListedRow, inList prefix: [UInt8]) throws(SQLError) {
    let entry = key(of: row, behind: prefix)
    try sqlErrors { () throws(TransactionError) in unsafe try transaction.countAsRead(entry.buffer) }
  }

  /// The rows that may be in `count` of the lists, in order; nil if that takes more than `most` entries. A few lists that are longer
  /// than all others together are not read to their ends: any row may be in those.
  func rows(in count: Int, of lists: [[UInt8]], within stretch: Stretch, most: Int) throws(SQLError) -> [ListedRow]? {
    var all: [ListedRow] = []
    var left = lists.map { (prefix: $0, rows: [ListedRow]()) }
    // A single item in common would leave too many rows to fetch.
    let spare = min(count / 2, count - 2)
    var (step, total) = (RowBatch.mostRows, 0)
    while true {
      for place in left.indices.reversed() {
        var rest = Stretch(lower: stretch.lower, upper: stretch.upper)
        if let last = left[place].rows.last { rest.lower = bound(last) + [0] }
        total -= left[place].rows.count
        let isWhole = try read(list: left[place].prefix, in: rest, most: step, into: &left[place].rows, lasting)
        total += left[place].rows.count
        guard total <= most else { return nil }
        if isWhole { all += left.remove(at: place).rows }
      }
      if left.isEmpty || left.count <= spare && left[0].rows.count >= all.count {
        return try all.ordered(least: count - left.count)
      }
      step *= 2
    }
  }
}
