internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// The rows by their distance from a value. The index is searched ever further around it; a row is given when no row that is still
/// missed can be nearer. The last search reads the table, which alone has the rows without a distance;
/// or the rows of the filter's tenant, as soon as those are about as few as the ones that were found.
final class NearestSource: TableSource {
  private struct Row {
    /// As a number in the same order; null is further than all distances.
    let rank: UInt64
    let key: Bytes

    static func rank(_ distance: Double) -> UInt64 {
      distance.isNaN ? .max - 1 : distance > 0 ? distance.bitPattern : 0
    }
  }

  private let order: NearestOrder
  private let query: CompiledExpression
  private let distance: CompiledExpression
  private let among: CompiledExpression?
  /// The entries of the rows that can pass, and how many they are at least.
  private var candidates: (entries: ItemNeed, leastCount: Int)?
  private let lists: ListReader
  private let intervals: IntervalReader
  private var surroundings: Surroundings?
  /// How far the search before had to reach: the next one, for another outer row, begins a little short of that.
  private var radius: Double?
  private let keys = Arena(initialBytes: 4096)
  private var seen: Set<[UInt8]> = []
  private var newlySeen = 0
  /// Never begun anew: all rows that a search finds are wanted.
  private var ahead = RowsAhead()
  /// Rows that pass the filter and are not given yet. Of `far` ones, which are not sorted, none is nearer than a `waiting` one.
  private var waiting: ArraySlice<Row> = []
  private var far: [Row] = []
  /// All rows that are nearer have been seen; nil when all rows have.
  private var reach: UInt64?

  override init(_ state: ExecutionState, _ plan: ScanPlan, transaction: Transaction) throws(SQLError) {
    order = plan.path.nearest!
    query = try CompiledExpression(order.item.query)
    distance = try CompiledExpression(order.distance)
    among = try order.among.map { (item) throws(SQLError) in try CompiledExpression(item.query) }
    lists = ListReader(state, plan.scan.table, transaction)
    intervals = IntervalReader(state, plan, transaction)
    try super.init(state, plan, transaction: transaction)
  }

  override func open() throws(SQLError) {
    try begin()
    forget()
    let value = unsafe try query.value(frame, &context)
    surroundings = try Surroundings(order.item.parts, column: order.item.column, around: value, radius: radius)
    reach = 0
    guard let item = order.among, let among, let index = plan.path.index else { return }
    let need = unsafe try item.need(try among.value(frame, &context)) { _ in nil }.need
    candidates = (item.placed(need, in: index.storage), 0)
  }

  override func next() throws(SQLError) -> Bool {
    while let reach, waiting.first.map({ $0.rank < reach }) != true { try searchOn() }
    if waiting.isEmpty { try sort(far.count) }
    guard let key = waiting.popFirst()?.key else { return false }
    if reach != nil { radius = surroundings?.radius }
    let row = unsafe try sqlErrors { () throws(TransactionError) in unsafe try transaction.get(key.buffer) }
    _ = unsafe try take(row.map { unsafe Bytes($0) }, key, isCertain: true)
    return true
  }

  override func close() {
    forget()
    lists.close()
    intervals.close()
    ahead.close()
  }

  private func forget() {
    (seen, newlySeen, waiting, far, reach) = ([], 0, [], [], nil)
    keys.reset()
  }

  private func searchOn() throws(SQLError) {
    lists.reset(unsafe transaction)
    intervals.reset(unsafe transaction)
    let before = seen.count
    far += waiting
    if try readCandidates(most: min(max(32, 2 * before), order.mostRows)) {
      reach = nil
    } else if let search = surroundings?.wider(found: before, new: newlySeen), let rows = try rows(search.need) {
      try read(rows.filter { seen.insert($0.array).inserted })
      reach = Row.rank(search.distance)
    } else {
      if try !readCandidates(most: order.mostRows) { try readTable() }
      // It may have begun too wide.
      (reach, radius) = (nil, nil)
    }
    newlySeen = seen.count - before
    try sort(reach == nil ? Self.firstRows : far.count)
  }

  /// Reads all rows that can pass and are not seen yet, unless they are more than `most`.
  private func readCandidates(most: Int) throws(SQLError) -> Bool {
    guard let (entries, leastCount) = candidates, most >= 2 * leastCount else { return false }
    if case .nothing = entries { return true }
    var rows: [ListedRow] = []
    guard case .item(let list) = entries,
      try lists.read(list: list, in: Stretch(), most: most, into: &rows, lists.lasting)
    else {
      candidates?.leastCount = most
      return false
    }
    try read(rows.map { lists.lasting.copy(lists.key(of: $0)) }.filter { seen.insert($0.array).inserted })
    return true
  }

  /// The keys of the rows that a search finds; nil where it is better to read the table.
  private func rows(_ need: ItemNeed) throws(SQLError) -> [Bytes]? {
    let need = order.item.placed(need, in: plan.path.index?.storage ?? plan.scan.table.storage)
    if let stream = IntervalReader.Stream(need) { return try intervals.rows(stream, most: order.mostRows) }
    guard case .some(let count, let items) = need,
      let rows = try lists.rows(in: count, of: items, within: Stretch(), most: .max), rows.count <= order.mostRows
    else { return nil }
    return rows.map { lists.lasting.copy(lists.key(of: $0)) }
  }

  /// So many are mostly more than are asked for.
  private static let firstRows = 256

  /// Lets about `count` of the far rows wait, the nearest, in their order.
  private func sort(_ count: Int) throws(SQLError) {
    var split = 0
    if far.count > 8 * count {
      // Of every so-manyth row the least has about so many before it.
      let bound = stride(from: 0, to: far.count, by: count).lazy.map { self.far[$0].rank }.min() ?? 0
      split = far.partition { $0.rank <= bound }
    }
    var near = Array(far[split...])
    far.removeLast(near.count)
    try near.sortUnlessStopped { $0.rank < $1.rank }
    waiting = near[...]
  }

  private func readTable() throws(SQLError) {
    let range = KeyRange(prefix: KeySpace.prefix(plan.scan.table.storage))
    let cursor = try sqlErrors { () throws(TransactionError) in unsafe try transaction.cursor(range) }
    defer { cursor.close() }
    while try sqlErrors({ () throws(TransactionError) in try cursor.next() }) {
      let key = unsafe Bytes(cursor.key)
      if seen.isEmpty || !seen.contains(key.array), try take(unsafe Bytes(cursor.value), key) { try keep(key) }
    }
  }

  private func read(_ keys: [Bytes]) throws(SQLError) {
    ahead.forgetList()
    for (place, key) in keys.enumerated() {
      let row = unsafe try ahead.row(key, at: place, before: keys.count, Uncounted(transaction), abridged) { other, _ in
        keys[other]
      }
      if try take(row, key) { try keep(key) }
    }
  }

  /// Puts a row into the frame; false if the filter does not let it pass.
  private func take(_ row: Bytes?, _ key: Bytes, isCertain: Bool = false) throws(SQLError) -> Bool {
    guard let row else { throw IndexEntry.missingRow(plan) }
    arena.reset()
    if keySlot >= 0 { frame[keySlot] = Value(arena.copy(key)) }
    // The filter and the distance may read other rows, after which this one is lent no more.
    let own = arena.copy(row)
    try tick()
    return try accept(own, isCertain: isCertain)
  }

  /// Lets the row in the frame wait for its turn.
  private func keep(_ key: Bytes) throws(SQLError) {
    let value = unsafe try distance.value(frame, &context)
    far.append(Row(rank: value.isNull ? .max : Row.rank(value.double), key: keys.copy(key)))
  }
}
