internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// The rows by their distance from a value. The index is searched ever further around it; a row is given when no row that is still
/// missed can be nearer. The last search reads the table, which alone has the rows without a distance;
/// or the rows of the filter's tenant, as soon as those are about as few as the ones that were found.
///
/// The entry of a shape tells how near it can be, so those rows are fetched in that order, as far as they are needed.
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
  /// How far the last row was that it gave: the searches for another outer row begin about there.
  private var radius: Double?
  /// How many rows are likely to be taken.
  private var wanted = 4
  private let keys = Arena(initialBytes: 4096)
  /// The rows that were fetched.
  private var seen: Set<[UInt8]> = []
  /// How many rows the searches have found, and how many of them the last one alone.
  private var found = (all: 0, new: 0)
  /// Shapes that the last search has found within its reach, by their least distance; and that reach.
  private var unfetched: ArraySlice<Row> = []
  private var searched: UInt64 = 0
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

  override func limit(to rows: Int) { wanted = rows <= Self.firstRows ? rows : 4 }

  override func open() throws(SQLError) {
    try begin()
    forget()
    let value = unsafe try query.value(frame, &context)
    // What a serializable transaction reads in vain may be conflicts without a reason.
    let first = radius.map { unsafe transaction.isolation == .serializable ? $0 / 4 : $0 * 1.25 }
    surroundings = try Surroundings(order.item.parts, column: order.item.column, around: value, radius: first)
    reach = 0
    guard let item = order.among, let among, let index = plan.path.index else { return }
    let need = unsafe try item.need(try among.value(frame, &context)) { _ in nil }.need
    candidates = (item.placed(need, in: index.storage), 0)
  }

  override func next() throws(SQLError) -> Bool {
    while let reach, waiting.first.map({ $0.rank < reach }) != true { try searchOn() }
    if waiting.isEmpty { try sort(far.count) }
    guard let next = waiting.popFirst(), case let key = next.key else { return false }
    if reach != nil { radius = Double(bitPattern: next.rank) }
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
    seen.removeAll(keepingCapacity: seen.count <= Self.firstRows)
    (found, unfetched, searched, waiting, far, reach) = ((0, 0), [], 0, [], [], nil)
    keys.reset()
  }

  private func searchOn() throws(SQLError) {
    far += waiting
    if unfetched.isEmpty, try !widen() { (reach, radius) = (nil, nil) }
    if reach != nil {
      let next = unfetched.prefix(max(wanted - seen.count, seen.count, 1))
      unfetched.removeFirst(next.count)
      try read(unseen: next.map(\.key))
      reach = unfetched.first?.rank ?? searched
    }
    try sort(reach == nil ? Self.firstRows : far.count)
  }

  /// False where it has read all rows instead.
  private func widen() throws(SQLError) -> Bool {
    lists.reset(unsafe transaction)
    intervals.reset(unsafe transaction)
    if try readCandidates(most: min(max(32, 2 * found.all), order.mostRows)) { return false }
    while let search = surroundings?.wider(found: found.all, new: found.new) {
      let need = order.item.placed(search.need, in: plan.path.index?.storage ?? plan.scan.table.storage)
      // It may have begun too wide.
      let isGuess = searched == 0 && radius != nil
      let most = isGuess ? min(256 + 16 * wanted, order.mostRows) : order.mostRows
      var count = try findShapes(need, before: Row.rank(search.distance), most: most)
      if count == nil { count = try readListed(need) }
      if let count {
        (found, searched) = ((count, count - found.all), Row.rank(search.distance))
        return true
      }
      guard isGuess, case .shapes = need else { break }
      if surroundings?.narrow() != true { radius = nil }
    }
    if try !readCandidates(most: order.mostRows) { try readTable() }
    return false
  }

  /// How many the search finds; nil where those are too many, or no shapes.
  private func findShapes(_ need: ItemNeed, before end: UInt64, most: Int) throws(SQLError) -> Int? {
    guard case .shapes(let search) = need, let stream = IntervalReader.Stream(need), let surroundings else {
      return nil
    }
    var ranks: [UInt64] = []
    let rows = try intervals.rows(stream, most: most) { ranks.append(Row.rank(surroundings.leastDistance($0, search))) }
    guard let rows else { return nil }
    var near: [Row] = []
    for (rank, key) in zip(ranks, rows) where rank < end && (rank >= searched || !seen.contains(key.array)) {
      near.append(Row(rank: rank, key: key))
    }
    try near.sortUnlessStopped { $0.rank < $1.rank }
    unfetched = near[...]
    return rows.count
  }

  /// Reads the rows that are in enough lists. How many have been seen then; nil where it is better to read the table.
  private func readListed(_ need: ItemNeed) throws(SQLError) -> Int? {
    guard case .some(let count, let items) = need,
      let rows = try lists.rows(in: count, of: items, within: Stretch(), most: .max), rows.count <= order.mostRows
    else { return nil }
    try read(unseen: rows.map { lists.lasting.copy(lists.key(of: $0)) })
    return seen.count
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
    try read(unseen: rows.map { lists.lasting.copy(lists.key(of: $0)) })
    return true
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

  private func read(unseen all: [Bytes]) throws(SQLError) {
    let keys = all.filter { seen.insert($0.array).inserted }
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
