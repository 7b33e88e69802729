internal import Encoding
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Finding rows by their items.
//
// The entries of an item are the keys of its rows, in order: a list. Lists are joined and cut with each other before any row is
// fetched. Of several that must all have a row the shortest is read first; one that is much longer than what is left by then is
// not read, for the condition is tested on the rows anyway. How long a list is, is found by a look at its beginning, which does
// not count as read: what the answer depends on are the lists that were read whole, and so those are remembered.

/// Reads the lists of one index. The rows' keys last until it is reset.
final class ItemLists {
  private unowned let state: ExecutionState
  private let table: ObjectID
  /// The table's own storage where its primary key is searched.
  private let index: ObjectID
  private let keys = Arena(initialBytes: 4096)
  private let batch = RowBatch()
  private var transaction: Transaction
  /// For lists, and for looks that do not count as read. They go on from one search to the next.
  private var reader = ScanCursor()
  private var looker = ScanCursor()
  /// A bit for each level of shapes that has had entries: it is read without a look.
  private var usedLevels: UInt128 = 0
  /// How many entries were read for the last area of shapes.
  private var areaEntries = ItemLists.fewEntries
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

  /// A need of the condition's column, as keys of the index.
  func placed(_ need: ItemNeed, _ condition: ItemCondition) -> ItemNeed {
    need.behind(KeySpace.prefix(index) + [condition.parts == .nested ? KeyCodec.present : UInt8(condition.place)])
  }

  /// The keys of the rows that a need leaves, in order and each once; nil for any row.
  ///
  /// - Parameter known: rows that all others are cut with afterwards.
  func rows(_ need: ItemNeed, among known: [Bytes]?) throws(SQLError) -> [Bytes]? {
    switch need {
    case .anything: return nil
    case .nothing: return []
    case .item(let item): return try list(KeyRange(lower: item, upper: item + [KeyCodec.afterAll]))
    case .range(let first, let last): return try ordered(list(KeyRange(lower: first, upper: last)) ?? [])
    case .ranges, .shapes: return try ordered(rows(need, most: .max) ?? [])
    case .some(let count, let items): return try rows(having: count, of: items)
    case .any(let parts):
      var all: [Bytes] = []
      for part in parts {
        guard let rows = try rows(part, among: nil) else { return nil }
        all += rows
      }
      return try ordered(all)
    case .all(let parts):
      if parts.count == 1, known == nil { return try rows(parts[0], among: nil) }
      var rows = known
      var estimates: [(part: ItemNeed, length: Int)] = []
      var shortest = known?.count ?? .max
      for part in parts where shortest > Self.fewRows {
        let length = try estimate(part, most: Self.mostToCut(min(shortest, Self.mostCounted)))
        estimates.append((part, length))
        // Other estimates may be far too low.
        if case .item = part { shortest = min(shortest, length) }
      }
      for (part, length) in estimates.sorted(by: { $0.length < $1.length }) {
        if let rows, rows.count <= Self.fewRows || length > Self.mostToCut(rows.count) { continue }
        guard let more = try self.rows(part, among: rows) else { continue }
        rows = rows.map { ItemLists.common($0, more) } ?? more
        if rows?.isEmpty == true { break }
      }
      return rows
    }
  }

  /// The rows that may have `count` of the items. A few lists that are longer than all others together are not read to their
  /// ends: any row may be in those.
  private func rows(having count: Int, of items: [[UInt8]]) throws(SQLError) -> [Bytes] {
    var (all, left, most) = ([Bytes](), items, RowBatch.mostRows)
    // A single item in common would leave too many rows to fetch.
    let spare = min(count / 2, count - 2)
    while true {
      var long: [[UInt8]] = []
      for item in left {
        let rows = try list(KeyRange(lower: item, upper: item + [KeyCodec.afterAll]), most: most)
        if let rows { all += rows } else { long.append(item) }
      }
      left = long
      if left.isEmpty || left.count <= spare && most >= all.count { return try ordered(all, least: count - left.count) }
      // Many long ones are not begun again and again.
      most = left.count > spare && most > RowBatch.mostRows ? .max : 4 * most
    }
  }

  /// Those that are there `least` times or more, in order.
  private func ordered(_ rows: [Bytes], least: Int = 1) throws(SQLError) -> [Bytes] {
    let rows = least > 1 ? Self.frequent(rows, least: least) : rows
    let order = try RowOrder.sorted(keys: rows)
    var (result, start) = ([Bytes](), 0)
    for place in order.indices {
      let row = rows[Int(order[place])]
      guard place + 1 == order.count || !row.equals(rows[Int(order[place + 1])]) else { continue }
      if place + 1 - start >= least { result.append(row) }
      start = place + 1
    }
    return result
  }

  /// Leaves out most of those that are there fewer than `least` times, by counting their hashes: few need be sorted then.
  private static func frequent(_ rows: [Bytes], least: Int) -> [Bytes] {
    let shift = UInt64((2 * rows.count + 1).leadingZeroBitCount)
    func bucket(_ row: Bytes) -> Int { Int(truncatingIfNeeded: unsafe xxh3(row.buffer) >> shift) }
    var counts = [UInt8](repeating: 0, count: 1 << (64 - shift))
    let buckets = rows.map(bucket)
    for bucket in buckets where counts[bucket] < .max { counts[bucket] += 1 }
    let least = UInt8(clamping: least)
    return rows.indices.compactMap { counts[buckets[$0]] >= least ? rows[$0] : nil }
  }

  private static func common(_ a: [Bytes], _ b: [Bytes]) -> [Bytes] {
    var result: [Bytes] = []
    var (i, j) = (0, 0)
    while i < a.count, j < b.count {
      let order = a[i].compare(b[j])
      if order == 0 { result.append(a[i]) }
      if order <= 0 { i += 1 }
      if order >= 0 { j += 1 }
    }
    return result
  }

  /// The rows' keys of all entries in a range; nil if they are more than `most`.
  private func list(_ range: KeyRange, most: Int = .max) throws(SQLError) -> [Bytes]? {
    let cursor = try sqlErrors { () throws(TransactionError) in try reader.open(range, transaction, reverse: false) }
    defer { pause() }
    var rows: [Bytes] = []
    while try take(cursor, into: &rows) { if rows.count > most { return nil } }
    return rows
  }

  /// Adds the rows' keys of the cursor's next entries; false at its end.
  private func take(
    _ cursor: TransactionCursor, within area: ShapeSearch.Area? = nil, into rows: inout [Bytes]
  ) throws(SQLError) -> Bool {
    try state.services.checkInterrupt()
    let count = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: batch, withKeys: true) }
    for place in 0..<count {
      let key = unsafe Bytes(batch.key(place))
      if area?.holds(key) == false { continue }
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
  func readOn(_ stream: inout Stream, into rows: inout [Bytes]) throws(SQLError) -> Bool {
    while true {
      if let cursor = reader.current, try take(cursor, within: stream.area, into: &rows) { return true }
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

  /// The rows that a need leaves, in any order, and a row as often as it has an entry; nil if they are more than `most`.
  func rows(_ need: ItemNeed, most: Int) throws(SQLError) -> [Bytes]? {
    guard var stream = Stream(need) else { return try rows(need, among: nil).flatMap { $0.count <= most ? $0 : nil } }
    defer { pause() }
    var rows: [Bytes] = []
    while try readOn(&stream, into: &rows) { if rows.count > most { return nil } }
    return rows
  }

  /// Takes the next of many intervals that may have entries. A look at the next entry tells which are empty; only who must
  /// remember that reads them all.
  private func nextInterval(_ left: inout ArraySlice<ItemInterval>) throws(SQLError) -> KeyRange? {
    if transaction.isolation != .serializable, let first = left.first?.first, let end = left.last?.last {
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
    if transaction.isolation != .serializable, let first = left.first, let last = left.last,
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

  /// The most entries of a list that are counted.
  private static let mostCounted = 1000

  /// To fetch so many takes no longer than to look at another list.
  private static let fewRows = 2
  /// How long a list may be to be worth reading, where so many rows are left.
  private static func mostToCut(_ rows: Int) -> Int { 8 * rows }

  /// About how many rows a need leaves. A list of more than `most` is not counted to its end.
  private func estimate(_ need: ItemNeed, most: Int) throws(SQLError) -> Int {
    switch need {
    case .anything: return .max
    case .nothing: return 0
    case .item(let item): return try count(KeyRange(lower: item, upper: item + [KeyCodec.afterAll]), most: most)
    case .range(let first, let last): return try count(KeyRange(lower: first, upper: last), most: most)
    case .ranges(let ranges):
      return try estimate(.any(ranges.map { .range($0.first, $0.last) }), most: most)
    case .some(let count, let items): return try estimate(.any(items.map { .item($0) }), most: most) / count
    // To count them is to read them.
    case .shapes: return 0
    case .any(let parts):
      var sum = 0
      for part in parts {
        let more = try estimate(part, most: most)
        if more == .max { return .max }
        sum += more
      }
      return sum
    case .all(let parts):
      var least = Int.max
      for part in parts { least = min(least, try estimate(part, most: most)) }
      return least
    }
  }

  private func count(_ range: KeyRange, most: Int) throws(SQLError) -> Int {
    let cursor = try look(at: range)
    defer { looker.rest(isLast: false) }
    var count = 0
    while count < min(most + 1, ItemLists.mostCounted) {
      let more = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: batch, withKeys: false) }
      if more == 0 { return count }
      count += more
    }
    // As long as it gets: only a look at all of it would tell more.
    return ItemLists.mostCounted * 8
  }
}

extension ItemNeed {
  /// The same with every item behind `prefix`.
  fileprivate func behind(_ prefix: [UInt8]) -> ItemNeed {
    switch self {
    case .anything, .nothing: self
    case .item(let item): .item(prefix + item)
    case .range(let first, let last): .range(prefix + first, prefix + last)
    case .ranges(let ranges): .ranges(ranges.map { (prefix + $0.first, prefix + $0.last) })
    case .some(let count, let items): .some(count, of: items.map { prefix + $0 })
    case .shapes(let search): .shapes(search.behind(prefix))
    case .all(let parts): .all(parts.map { $0.behind(prefix) })
    case .any(let parts): .any(parts.map { $0.behind(prefix) })
    }
  }
}
