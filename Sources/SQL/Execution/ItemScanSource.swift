internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Reading a table through a GIN index.
//
// The entries of an item are the keys of its rows, in order: a list. Lists are joined and cut with each other before any row is
// fetched. Of several that must all have a row the shortest is read first; one that is much longer than what is left by then is
// not read, for the condition is tested on the rows anyway. How long a list is, is found by a look at its beginning, which does
// not count as read: what the answer depends on are the lists that were read whole, and so those are remembered, and no more.

/// The rows that have the items that the conditions need.
final class ItemScanSource: TableSource {
  private let conditions: [(condition: ItemCondition, query: CompiledExpression)]
  private let keys = Arena(initialBytes: 4096)
  private let batch = RowBatch()
  private var found: [Bytes] = []
  private var nextRow = 0
  /// Reads the table itself where the items tell nothing.
  private var whole: TableScanSource?
  private var isWhole = false
  /// The intervals that are left of a search for ranges. A range has one entry, so its rows are given as they are found.
  private var intervals: ArraySlice<(first: [UInt8], last: [UInt8])> = []
  private var cursor: TransactionCursor?

  override init(_ state: ExecutionState, _ plan: ScanPlan, transaction: Transaction) throws(SQLError) {
    var conditions: [(condition: ItemCondition, query: CompiledExpression)] = []
    for condition in plan.path.items { conditions.append((condition, try CompiledExpression(condition.query))) }
    self.conditions = conditions
    try super.init(state, plan, transaction: transaction)
  }

  override func open() throws(SQLError) {
    try begin()
    close()
    var needs: [ItemNeed] = []
    for (condition, query) in conditions {
      let value = unsafe try query.value(frame, &context)
      needs.append(
        try condition.parts.need(condition.symbol, value, condition.query.type.id)
          .behind(KeySpace.prefix(plan.path.index!.storage) + [UInt8(condition.place)]))
    }
    if needs.count == 1, case .ranges(let ranges) = needs[0], TypeTable.isRange(plan.path.index!.keys[0].type.id) {
      intervals = ranges[...]
      return
    }
    guard let rows = try self.rows(.all(needs), among: nil) else {
      isWhole = true
      if whole == nil {
        var plan = plan
        plan.path = AccessPath()
        whole = unsafe try TableScanSource(state, plan, transaction: transaction)
      }
      return try whole!.open()
    }
    found = rows
  }

  override func next() throws(SQLError) -> Bool {
    if isWhole { return try whole!.next() }
    while true {
      if nextRow == found.count, try !readOn() { return false }
      let key = found[nextRow]
      nextRow += 1
      arena.reset()
      try tick()
      let fetched = unsafe try sqlErrors({ () throws(TransactionError) in unsafe try transaction.get(key.buffer) })
      guard let row = unsafe fetched else { throw IndexEntry.missingRow(plan) }
      guard try accept(unsafe Bytes(row)) else { continue }
      own()
      if keySlot >= 0 { frame[keySlot] = Value(arena.copy(key)) }
      return true
    }
  }

  override func close() {
    whole?.close()
    isWhole = false
    cursor?.close()
    (cursor, intervals) = (nil, [])
    forgetRows()
  }

  private func forgetRows() {
    found.removeAll()
    nextRow = 0
    keys.reset()
  }

  /// Takes the next entries of the intervals; false at their end.
  private func readOn() throws(SQLError) -> Bool {
    forgetRows()
    while true {
      if let cursor, try take(cursor, into: &found) { return true }
      cursor?.close()
      cursor = nil
      guard let range = try nextInterval(&intervals) else { return false }
      cursor = try sqlErrors { () throws(TransactionError) in unsafe try transaction.cursor(range) }
    }
  }

  // MARK: Lists

  /// The keys of the rows that a need leaves, in order and each once; nil for any row.
  ///
  /// - Parameter known: rows that all others are cut with afterwards.
  private func rows(_ need: ItemNeed, among known: [Bytes]?) throws(SQLError) -> [Bytes]? {
    switch need {
    case .anything: return nil
    case .nothing: return []
    case .item(let item): return try list(KeyRange(lower: item, upper: item + [KeyCodec.afterAll]))
    case .range(let first, let last): return ordered(try list(KeyRange(lower: first, upper: last)))
    case .ranges(let ranges): return ordered(try lists(ranges))
    case .any(let parts):
      var all: [Bytes] = []
      for part in parts {
        guard let rows = try rows(part, among: nil) else { return nil }
        all += rows
      }
      return ordered(all)
    case .all(let parts):
      if parts.count == 1, known == nil { return try rows(parts[0], among: nil) }
      var rows = known
      let estimates = try parts.map { (part) throws(SQLError) in (part: part, length: try estimate(part)) }
      for (part, length) in estimates.sorted(by: { $0.length < $1.length }) {
        if let rows, length > 8 * rows.count { continue }
        guard let more = try self.rows(part, among: rows) else { continue }
        rows = rows.map { ItemScanSource.common($0, more) } ?? more
        if rows?.isEmpty == true { break }
      }
      return rows
    }
  }

  private func ordered(_ rows: [Bytes]) -> [Bytes] {
    var result: [Bytes] = []
    for row in rows.sorted(by: { $0.compare($1) < 0 }) where result.last?.equals(row) != true { result.append(row) }
    return result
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

  /// The rows' keys of all entries in a range.
  private func list(_ range: KeyRange) throws(SQLError) -> [Bytes] {
    let cursor = try sqlErrors { () throws(TransactionError) in unsafe try transaction.cursor(range) }
    defer { cursor.close() }
    var rows: [Bytes] = []
    while try take(cursor, into: &rows) {}
    return rows
  }

  /// Adds the rows' keys of the cursor's next entries; false at its end.
  private func take(_ cursor: TransactionCursor, into rows: inout [Bytes]) throws(SQLError) -> Bool {
    try state.services.checkInterrupt()
    let count = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: batch, withKeys: true) }
    var rowKey = ByteBuffer(capacity: 64)
    for place in 0..<count {
      try IndexEntry.rowKey(
        unsafe Bytes(batch.value(place)), key: unsafe Bytes(batch.key(place)), table: plan.scan.table.storage,
        into: &rowKey)
      rows.append(keys.copy(rowKey.bytes))
    }
    if count > 0 { cursor.taken = count }
    return count > 0
  }

  private func lists(_ ranges: [(first: [UInt8], last: [UInt8])]) throws(SQLError) -> [Bytes] {
    var (rows, left) = ([Bytes](), ranges[...])
    while let range = try nextInterval(&left) { rows += try list(range) }
    return rows
  }

  /// Takes the next of many intervals that may have entries. A look at the next entry tells which are empty; only who must
  /// remember that reads them all.
  private func nextInterval(_ left: inout ArraySlice<(first: [UInt8], last: [UInt8])>) throws(SQLError) -> KeyRange? {
    if unsafe transaction.isolation != .serializable, let first = left.first?.first, let end = left.last?.last {
      let next = try entry(in: KeyRange(lower: first, upper: end))
      left = left.drop { next?.lexicographicallyPrecedes($0.last) != true }
    }
    return left.popFirst().map { KeyRange(lower: $0.first, upper: $0.last) }
  }

  /// The first key of a range.
  private func entry(in range: KeyRange) throws(SQLError) -> [UInt8]? {
    try sqlErrors { () throws(TransactionError) in
      let cursor = unsafe try transaction.cursor(range, isRemembered: false)
      defer { cursor.close() }
      return try cursor.next() ? unsafe Array(cursor.key) : nil
    }
  }

  /// The most entries of a list that are counted.
  private static let mostCounted = 1000

  /// About how many rows a need leaves.
  private func estimate(_ need: ItemNeed) throws(SQLError) -> Int {
    switch need {
    case .anything: return .max
    case .nothing: return 0
    case .item(let item): return try count(KeyRange(lower: item, upper: item + [KeyCodec.afterAll]))
    case .range(let first, let last): return try count(KeyRange(lower: first, upper: last))
    case .ranges(let ranges):
      return try estimate(.any(ranges.map { .range($0.first, $0.last) }))
    case .any(let parts):
      var sum = 0
      for part in parts {
        let more = try estimate(part)
        if more == .max { return .max }
        sum += more
      }
      return sum
    case .all(let parts):
      var least = Int.max
      for part in parts { least = min(least, try estimate(part)) }
      return least
    }
  }

  private func count(_ range: KeyRange) throws(SQLError) -> Int {
    let cursor = try sqlErrors { () throws(TransactionError) in
      unsafe try transaction.cursor(range, isRemembered: false)
    }
    defer { cursor.close() }
    var count = 0
    while count < ItemScanSource.mostCounted {
      let more = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: batch, withKeys: false) }
      if more == 0 { return count }
      count += more
    }
    // As long as it gets: only a look at all of it would tell more.
    return ItemScanSource.mostCounted * 8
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
    case .all(let parts): .all(parts.map { $0.behind(prefix) })
    case .any(let parts): .any(parts.map { $0.behind(prefix) })
    }
  }
}
