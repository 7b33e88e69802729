internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// The rows by their distance from a value. The index is searched ever further around it; a row is given when no row that is still
/// missed can be nearer. The last search reads the table, which alone has the rows without a distance.
final class NearestSource: TableSource {
  private let order: NearestOrder
  private let query: CompiledExpression
  private let distance: CompiledExpression
  private let lists: ItemLists
  private var surroundings: Surroundings?
  /// How far the search before had to reach: the next one, for another outer row, begins a little short of that.
  private var radius: Double?
  private let keys = Arena(initialBytes: 4096)
  private var seen: Set<[UInt8]> = []
  private var newlySeen = 0
  /// Rows that pass the filter and are not given yet, the nearest last. Null is further than all distances.
  private var waiting: [(distance: Double?, key: Bytes)] = []
  /// All rows that are nearer have been seen; nil when all rows have.
  private var reach: Double?

  override init(_ state: ExecutionState, _ plan: ScanPlan, transaction: Transaction) throws(SQLError) {
    order = plan.path.nearest!
    query = try CompiledExpression(order.item.query)
    distance = try CompiledExpression(order.distance)
    lists = ItemLists(state, plan, transaction)
    try super.init(state, plan, transaction: transaction)
  }

  override func open() throws(SQLError) {
    try begin()
    close()
    let value = unsafe try query.value(frame, &context)
    surroundings = try Surroundings(order.item.parts, column: order.item.column, around: value, radius: radius)
    reach = -.infinity
  }

  override func next() throws(SQLError) -> Bool {
    while let reach, waiting.last?.distance.map({ $0 < reach }) != true { try searchOn() }
    guard let key = waiting.popLast()?.key else { return false }
    if reach != nil { radius = surroundings?.radius }
    _ = try read(key, isCertain: true)
    return true
  }

  override func close() {
    (seen, newlySeen, waiting, reach) = ([], 0, [], nil)
    keys.reset()
  }

  private func searchOn() throws(SQLError) {
    lists.reset(unsafe transaction)
    let before = seen.count
    if let search = surroundings?.wider(found: before, new: newlySeen),
      let rows = try lists.rows(lists.placed(search.need, order.item), among: nil), rows.count <= order.mostRows
    {
      for key in rows where seen.insert(key.array).inserted { if try read(key) { try keep(key) } }
      reach = search.distance
    } else {
      try readTable()
      reach = nil
    }
    newlySeen = seen.count - before
    try Interruption.sort(&waiting) { a, b in
      guard let nearer = b.distance else { return false }
      return a.distance.map { ValueOrder.compareDoubles($0, nearer) > 0 } ?? true
    }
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

  /// Puts the row of an entry into the frame; false if the filter does not let it pass.
  private func read(_ key: Bytes, isCertain: Bool = false) throws(SQLError) -> Bool {
    let fetched = unsafe try sqlErrors({ () throws(TransactionError) in unsafe try transaction.get(key.buffer) })
    guard let row = unsafe fetched else { throw IndexEntry.missingRow(plan) }
    return try take(unsafe Bytes(row), key, isCertain: isCertain)
  }

  private func take(_ row: Bytes, _ key: Bytes, isCertain: Bool = false) throws(SQLError) -> Bool {
    arena.reset()
    try tick()
    if keySlot >= 0 { frame[keySlot] = Value(arena.copy(key)) }
    // The filter and the distance may read other rows, after which this one is lent no more.
    return try accept(arena.copy(row), isCertain: isCertain)
  }

  /// Lets the row in the frame wait for its turn.
  private func keep(_ key: Bytes) throws(SQLError) {
    let value = unsafe try distance.value(frame, &context)
    waiting.append((value.isNull ? nil : value.double, keys.copy(key)))
  }
}
