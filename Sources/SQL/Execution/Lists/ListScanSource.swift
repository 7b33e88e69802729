internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// The rows that all of a path's lists have (RowList.swift). What lists have proven is not tested again, and a row of which
/// nothing but its key is needed then is not fetched.
final class ListScanSource: TableSource {
  private enum Search {
    case items(ItemCondition, query: CompiledExpression, leading: KeyBounds?)
    case keys(KeyBounds, isOrdered: Bool)
  }
  /// How many rows the first stretch has, which are three batches of a cursor, and the longest.
  private static let firstRows = 84
  private static let mostRows = 8192

  private let listing: Listing
  private let isStreamed: Bool
  private let searches: [Search]
  private let within: KeyBounds?
  private let reader: ListReader
  private let intervals: IntervalReader
  /// Nil where the stream or the table is read, or nothing.
  private var list: RowList?
  private var rest = Stretch()
  private var wanted = 0
  /// In the place of the list, where a row has one entry and no order is promised: rows are given as they are found.
  private var stream: IntervalReader.Stream?
  private var streamed: [Bytes] = []
  private var found: [ListedRow] = []
  private var nextRow = 0
  /// Of all rows of this search.
  private var doubts: Doubts = 0
  private var testers: [RowTester] = []
  /// Which of them the last row took, and for which doubts.
  private var last: (place: Int, doubts: Doubts)?
  private var ahead = RowsAhead()
  private var neighbours: NeighbourRows?
  private var fetchCount = 0
  /// For EXPLAIN ANALYZE, of all searches.
  private var counts = (fetched: 0, rechecked: 0)
  /// Reads the table itself where the lists tell nothing.
  private var whole: TableScanSource?
  private var isWhole = false
  /// After a list that proved to have most rows: how many searches are left out, and how many were the last time.
  private var spared = (left: 0, last: 0)
  /// Where the last such list seemed to begin, if the table `wrapsAround`.
  private var start: [UInt8]?

  init(_ state: ExecutionState, _ plan: ScanPlan, _ listing: Listing, transaction: Transaction) throws(SQLError) {
    (self.listing, isStreamed) = (listing, listing.isStreamed)
    searches = try listing.lists.map { (list) throws(SQLError) in
      switch list.search {
      case .items(let item):
        .items(
          item, query: try CompiledExpression(item.query),
          leading: try list.leading.map { (path) throws(SQLError) in try KeyBounds(path, storage: list.index.storage) })
      case .keys(let path): .keys(try KeyBounds(path, storage: list.index.storage), isOrdered: list.isOrdered)
      }
    }
    within = try listing.within.map { (path) throws(SQLError) in try KeyBounds(path, storage: nil) }
    reader = ListReader(state, plan.scan.table, transaction)
    intervals = IntervalReader(state, plan, transaction)
    try super.init(state, plan, transaction: transaction)
  }

  override func open() throws(SQLError) {
    try begin()
    pause()
    for tester in testers { try tester.begin() }
    rest = Stretch(isReverse: plan.path.reverse)
    if let within {
      guard let range = unsafe try within.ranges(frame, &context).first, let upper = range.upper else { return }
      (rest.lower, rest.upper) = (range.lower, upper)
    }
    if listing.wrapsAround, let whole {
      // The table has not answered at once: a try costs less.
      if whole.effort > Planner.Cost.seek + 8 * Double(listing.mostGathered) { spared = (0, 0) }
      whole.effort = 0
    }
    if spared.left > 0 {
      spared.left -= 1
    } else if try search() {
      spared.last = 0
      return
    } else if listing.mayBeMost {
      // The next rows of a join may be like this one, and under EXISTS the table answers at once.
      spared = (2 * spared.last + 1, 2 * spared.last + 1)
    }
    isWhole = true
    if whole == nil {
      var plan = plan
      plan.path = plan.path.withoutLists
      whole = unsafe try TableScanSource(state, plan, transaction: transaction)
    }
    try whole?.open()
    if let start { whole?.wrap(around: start) }
  }

  /// Sets the list or the stream; false where the table has to be read.
  private func search() throws(SQLError) -> Bool {
    let maker = ListMaker(reader: reader, intervals: intervals, stretch: rest)
    var sieves: [ListSieve] = []
    (doubts, wanted) = (0, Self.firstRows)
    // Before the index's bounds are computed, which no row may need.
    if listing.racesTable, try hasFewRows(forEntries: listing.tries[0]) { return false }
    for (place, search) in searches.enumerated() {
      let own = listing.lists[place]
      var condition = ListSieve.Condition(
        doubt: 1 << place, isExact: true, isCostly: own.isCostly, sparesFetch: listing.sparesFetch)
      switch search {
      case .items(let item, let query, let leading):
        let found = unsafe try item.need(try query.value(frame, &context)) { unsafe context.host?.setting($0) }
        let need =
          if let leading { unsafe found.need.placed(behind: try leading.prefixes(frame, &context).first) } else {
            item.placed(found.need, in: own.index.isPrimary ? plan.scan.table.storage : own.index.storage)
          }
        condition.isExact = found.isExact
        if !found.isExact { doubts |= condition.doubt }
        if isStreamed { stream = IntervalReader.Stream(need) }
        if stream != nil { return true }
        sieves += try maker.sieves(need, condition)
      case .keys(let bounds, let isOrdered):
        if let list = try list(bounds, isOrdered: isOrdered, isFirst: sieves.isEmpty, maker) {
          sieves.append(ListSieve(list, for: condition))
        } else {
          doubts |= condition.doubt
        }
      }
    }
    list = maker.all(sieves)
    // What has to be gathered is so for all of the table, however little of it is searched.
    if within != nil || listing.mayBeMost, try list?.gather(most: listing.mostGathered) == false { list = nil }
    return list != nil
  }

  /// Of an ordinary index; nil where its conditions are left to the rows.
  private func list(_ bounds: KeyBounds, isOrdered: Bool, isFirst: Bool, _ maker: ListMaker) throws(SQLError)
    -> RowList?
  {
    if isOrdered { return maker.any(unsafe try bounds.prefixes(frame, &context).map { EntryList($0, reader) }) }
    // An interval that only sifts would bring conflicts without a reason.
    guard unsafe isFirst || transaction.isolation != .serializable else { return nil }
    let limit = state.services.workMemoryBytes / IndexList.gatheredSizeBytes
    let ranges: [KeyRange]
    do { ranges = unsafe try bounds.ranges(frame, &context) } catch {
      // It is only a try: the table's filter fails, too, if a row gets that far.
      guard listing.mayBeMost, !error.isLasting, !listing.lists[0].conditions.contains(where: \.runsStatements) else {
        throw error
      }
      return nil
    }
    let list = maker.gathered(ranges, limit: limit)
    guard isFirst else { return list }
    for (step, most) in listing.tries.enumerated() {
      if step > 0, try hasFewRows(forEntries: most) { return nil }
      if try list.gather(most: most) { return list }
    }
    if listing.wrapsAround, let range = ranges.first { start = try reader.likelyStart(of: range) }
    return nil
  }

  /// To gather an entry and sort it takes about as long as to read four rows.
  private func hasFewRows(forEntries count: Int) throws(SQLError) -> Bool { try reader.hasFewRows(4 * count, in: rest) }

  private func placeOfTester(_ doubts: Doubts) throws(SQLError) -> Int {
    if let last, last.doubts == doubts { return last.place }
    let place = testers.firstIndex { $0.doubts == doubts } ?? testers.count
    if place == testers.count {
      testers.append(unsafe try RowTester(state, plan, doubts: doubts, transaction: transaction))
      try testers[place].begin()
    }
    last = (place, doubts)
    return place
  }

  override func next() throws(SQLError) -> Bool {
    if isWhole { return try whole!.next() }
    while true {
      if nextRow == found.count, try !readOn() { return ahead.end() }
      let place = nextRow
      nextRow += 1
      try tick()
      let own = try placeOfTester(found[place].doubts | doubts)
      let passes = unsafe try Uncounted(testers[own]).use { (tester) throws(SQLError) in try take(place, tester) }
      if passes { return true }
    }
  }

  @inline(__always)
  private func take(_ place: Int, _ tester: RowTester) throws(SQLError) -> Bool {
    if tester.readsNothing { return true }
    tester.arena.reset()
    let key = tester.arena.copy(reader.key(of: found[place]))
    if tester.doubts != 0 { counts.rechecked &+= 1 }
    return try tester.isOfKey ? tester.accept(key: key) : tester.accept(fetched: fetch(key, place, tester), under: key)
  }

  private func fetch(_ key: Bytes, _ place: Int, _ tester: RowTester) throws(SQLError) -> Bytes {
    counts.fetched &+= 1
    fetchCount &+= 1
    if fetchCount > NeighbourRows.leastRows, !isStreamed {
      if neighbours == nil { neighbours = NeighbourRows(plan.scan.table.storage, tester.abridged) }
      if let row = unsafe try row(under: key, among: neighbours.uncounted) { return row }
    }
    try spend(Planner.Cost.fetch)
    let row = unsafe try ahead.row(key, at: place, before: found.count, Uncounted(transaction), tester.abridged) {
      $1.copy(reader.key(of: found[$0]))
    }
    guard let row else { throw IndexEntry.missingRow(plan) }
    return row
  }

  /// Takes the next rows; false at the end.
  private func readOn() throws(SQLError) -> Bool {
    forgetRows()
    if stream != nil { try readStream() }
    while found.isEmpty, let list, !rest.isEmpty {
      try state.services.checkInterrupt()
      reader.passing.reset()
      var stretch = rest
      found = try list.rows(in: &stretch, most: wanted)
      if rest.isReverse { found.reverse() }
      rest.pass(stretch)
      wanted = min(8 * wanted, Self.mostRows)
    }
    return !found.isEmpty
  }

  private func readStream() throws(SQLError) {
    forgetKeys()
    // Intervals may have a row or two each: more at a time are fetched more quickly. But an interval that is read in vain
    // is a conflict without a reason.
    let wanted = unsafe transaction.isolation == .serializable ? 1 : ahead.reach
    while streamed.count < wanted, stream != nil {
      if try !intervals.readOn(&stream!, into: &streamed) { stream = nil }
    }
    for key in streamed { found.append(reader.row(under: key)) }
  }

  override var told: [String] {
    isStreamed
      ? [] : ["Lists: entries=\(reader.entryCount) fetched=\(counts.fetched) rechecked=\(counts.rechecked)"]
  }

  override func close() {
    pause()
    (spared, start) = ((0, 0), nil)
    found = []
    reader.close()
    intervals.close()
    ahead.close()
  }

  private func pause() {
    whole?.close()
    intervals.pause()
    (isWhole, stream, list, fetchCount, neighbours) = (false, nil, nil, 0, nil)
    ahead.begin()
    forgetRows()
    forgetKeys()
  }

  private func forgetRows() {
    found.removeAll(keepingCapacity: true)
    nextRow = 0
    ahead.forgetList()
  }

  private func forgetKeys() {
    streamed.removeAll(keepingCapacity: true)
    reader.reset(unsafe transaction)
    intervals.reset(unsafe transaction)
  }
}
