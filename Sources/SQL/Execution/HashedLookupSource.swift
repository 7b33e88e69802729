internal import Syntax
internal import Transactions
internal import Values

// A table that is searched by equalities for each row around it: in a join that keeps an order, in a correlated subquery, or
// where the planner has expected few rows. Without an index, each search reads all of it.
//
// How often it will be, no plan knows. So it is searched until that has cost as much as to read all of it; then all of it is
// read into a hash table. Whichever would have been the better way, this takes about twice its time at most.
//
// 1. Nobody can tell: a key's rows come in the same order, and filters see only the rows that are asked for.
// 2. Searching goes on where the table is too large for memory, and where the transaction's conflicts depend on what it reads.
// 3. Where all searches begin with one value of the key's first column, as a tenant's do, only that slice of the table is read.
//    It is dropped when another is asked for.
// 4. Rows that fail a plain comparison with constants are not kept.

/// See the head of the file.
final class HashedLookupSource: RowSource {
  private static let leastEffort = 256 * Planner.Cost.point
  private static let costOfRow = 1 + Planner.Cost.hashBuild

  private let lookup: TableSource
  /// At which effort it is next considered.
  private var dueEffort = HashedLookupSource.leastEffort
  private var table: HashedTable?
  private var hashedRows: Int?
  private var generation = -1
  private enum Slicing { case untried, seen(Datum), over }
  private var slicing = Slicing.untried

  /// Nil unless the table is searched by nothing but equalities, and by values of other rows.
  init?(_ lookup: TableSource) {
    let path = lookup.plan.path
    let readsRows = path.equalValues.contains { $0.contains(\.isColumn) }
    guard readsRows || !lookup.plan.testedEqualities.isEmpty, path.equal.allSatisfy(\.isSingle), path.lower == nil,
      path.upper == nil, path.overlapped == nil, path.pieces.isEmpty
    else { return nil }
    self.lookup = lookup
    super.init(lookup.state)
  }

  override func open() throws(SQLError) {
    if let table {
      if try table.seek() { return }
      self.table = nil
    }
    if unsafe generation != state.generation {
      (generation, dueEffort, lookup.effort) = (unsafe state.generation, Self.leastEffort, 0)
      slicing = .untried
    }
    if lookup.effort >= dueEffort {
      try consider()
      if table != nil { return try open() }
    }
    try lookup.open()
  }

  private func consider() throws(SQLError) {
    guard unsafe !state.transaction.isMindfulOfReads,
      let known = state.services.statistics.find(lookup.plan.scan.table.storage)
    else { return dueEffort *= 2 }
    dueEffort = known.rows * Self.costOfRow
    guard lookup.effort >= dueEffort else { return try considerSlice(known) }
    dueEffort = .infinity
    try hash(known, rows: known.rows, slice: nil)
  }

  /// The first column is looked at twice: early, and when the searches have cost what an average slice would.
  private func considerSlice(_ known: TableStatistics) throws(SQLError) {
    guard let (place, key) = lookup.plan.slicingEquality, let distinct = known.distinct(place), distinct >= 2 else {
      return
    }
    try lookup.begin()
    let compiled = try CompiledExpression(key)
    defer { withExtendedLifetime(compiled) {} }
    let value = Datum(unsafe try compiled.value(frame, &lookup.context))
    switch slicing {
    case .untried:
      slicing = .seen(value)
      dueEffort = min(dueEffort, max(dueEffort / distinct, 2 * lookup.effort))
    case .seen(value) where value != .null:
      slicing = .over
      try hash(known, rows: known.rows / distinct, slice: value)
    case .seen, .over: slicing = .over
    }
  }

  private func hash(_ known: TableStatistics, rows: Double, slice: Datum?) throws(SQLError) {
    guard state.services.setting("enable_memoize") != "off", let made = try HashedTable(lookup, known, slice: slice),
      // Statistics do not know what the transaction itself has added.
      try made.fill(expected: rows, atMost: 2 * lookup.effort / Self.costOfRow)
    else { return }
    lookup.close()
    (table, hashedRows) = (made, made.count)
    // A recursion closes it after each round.
    state.steady.add(self)
  }

  override func next() throws(SQLError) -> Bool {
    if let table { try table.next() } else { try lookup.next() }
  }

  override func skip(_ count: Int64) throws(SQLError) -> Int64 { try (table ?? lookup).skip(count) }
  override var isCountable: Bool { table == nil && lookup.isCountable }
  override func countRows() throws(SQLError) -> Int { try lookup.countRows() }

  override func close() {
    lookup.close()
    if table != nil, !state.steady.contains(self) { table = nil }
  }

  override var told: [String] { lookup.told + (hashedRows.map { ["Hashed Rows: \($0)"] } ?? []) }
}

extension ScanPlan {
  typealias Equality = (place: Int, value: TypedExpression)

  /// Of a table that is read in its own order: the columns that its filter compares with those of other rows.
  var testedEqualities: [Equality] {
    guard let filter, !path.isPoint, path.index == nil else { return [] }
    let own = scan.columnSlots
    let found = filter.conjuncts.compactMap { part -> Equality? in
      guard let (comparison, a, b) = part.comparison, comparison == .equal, let left = a.withoutRelabel.columnSlot,
        let right = b.withoutRelabel.columnSlot, own.contains(left) != own.contains(right),
        ValueOrder(a.type.id) != nil, ValueOrder(a.type.id) == ValueOrder(b.type.id)
      else { return nil }
      return own.contains(left) ? (left - scan.base, b) : (right - scan.base, a)
    }
    return found.isEmpty || filter.callsVolatile ? [] : found
  }

  /// Empty where reading all would give a key's rows in another order, or other rows.
  var hashedEqualities: [Equality] {
    guard path.hasBounds else { return testedEqualities }
    guard path.pieces.isEmpty, let index = path.index ?? scan.table.searchablePrimary,
      path.equal.count <= index.keys.count,
      path.index == nil || path.isIndexOnly || index.predicate == nil && path.equal.count == index.keys.count
    else { return [] }
    var found: [Equality] = []
    for case (.equal(let value), let key) in zip(path.equal, index.keys) {
      guard let column = key.column, key.keyColumn.isComparable,
        ValueOrder(key.type.id) == ValueOrder(value.type.id)
      else { return [] }
      found.append((column - 1, value))
    }
    return found + testedEqualities
  }

  /// The first of several, where the rows that satisfy it lie together.
  fileprivate var slicingEquality: Equality? {
    guard path.hasBounds, case let all = hashedEqualities, all.count > 1, let key = hashedIndex?.keys.first,
      key.column == all[0].place + 1, ValueOrder(key.type.id) == ValueOrder(all[0].value.type.id)
    else { return nil }
    return all[0]
  }

  /// In whose order the rows of a hash table are read.
  fileprivate var hashedIndex: IndexDescriptor? { path.isIndexOnly ? path.index : scan.table.searchablePrimary }
}

/// Gives what a lookup would, of rows in memory.
private final class HashedTable: RowSource {
  /// Its context evaluates the expressions: one made now would share registers with whatever is being evaluated.
  private let lookup: TableSource
  private let whole: TableSource
  private let keys: [CompiledExpression]
  private let orders: [ValueOrder]
  /// Where the keys lie, if there is nothing at all to evaluate; else empty.
  private let plainKeys: [FrameSlot]
  private let isUnique: Bool
  private let filters: [CompiledExpression]
  /// What of those is the same for all searches, and cannot fail.
  private let steadyFilter: CompiledExpression?
  /// The keys' come first.
  private let slots: [FrameSlot]
  private let store: RowStore
  private var chains = HashChains()
  private let sought: ValueBuffer
  private var link: Int32 = 0
  /// The first key of all rows, if they are a slice.
  private let slice: Value?
  private let sliceArena = Arena(initialBytes: 64)

  /// Nil where it could not stand for the lookup, or the rows are long.
  init?(_ lookup: TableSource, _ known: TableStatistics, slice: Datum?) throws(SQLError) {
    let (scan, path, state) = (lookup.plan.scan, lookup.plan.path, lookup.state)
    // Partitions would each take the memory that is meant for one table.
    guard scan.asOf == nil, !scan.isMember, case let equalities = lookup.plan.hashedEqualities, !equalities.isEmpty
    else { return nil }
    var (keys, orders, places) = ([CompiledExpression](), [ValueOrder](), equalities.map(\.place))
    for (place, value) in equalities {
      guard let order = ValueOrder(scan.table.columns[place].type.id), order == ValueOrder(value.type.id) else {
        return nil
      }
      keys.append(try CompiledExpression(value))
      orders.append(order)
    }
    let early = lookup.plan.entryFilter
    let tested = early?.columnsUsed.filter(scan.columnSlots.contains).map { $0 - scan.base } ?? []
    places += Set(tested + lookup.filterPlaces + lookup.otherPlaces).subtracting(places).sorted()
    guard places.allSatisfy({ known.sample.cut($0, of: scan.table).sizeBytes == 0 }) else { return nil }
    slots = places.map { scan.base + $0 } + [scan.keySlot].compactMap(\.self)
    var way = AccessPath(
      index: path.isIndexOnly ? path.index : nil, reverse: path.reverse, isIndexOnly: path.isIndexOnly)
    if let slice, let index = lookup.plan.hashedIndex {
      (way.keyColumns, way.equal) = (index.keys.map(\.keyColumn), [.equal(.constant(slice, equalities[0].value.type))])
    }
    self.slice = slice?.value(in: sliceArena)
    let all = ScanPlan(
      scan: scan, path: way, filterPlaces: [], otherPlaces: Set(places).sorted(), needed: SlotSet(slots))
    whole = try state.building(over: state.nestedBase()) { () throws(SQLError) -> TableSource in
      path.isIndexOnly
        ? unsafe try IndexScanSource(state, all, transaction: state.transaction)
        : unsafe try TableScanSource(state, all, transaction: state.transaction)
    }
    let first = try early.map { (test) throws(SQLError) in try CompiledExpression(test, asCondition: true) }
    filters = [first, lookup.filter].compactMap(\.self)
    let late = lookup.plan.filter.flatMap { $0.callsVolatile || $0.hasSubplan ? nil : $0.conjuncts } ?? []
    let steady = ((early?.conjuncts ?? []) + late).filter {
      !$0.mayFail && $0.columnsUsed.allSatisfy(scan.columnSlots.contains)
    }
    steadyFilter = try TypedExpression.conjunction(steady).map { (test) throws(SQLError) in
      try CompiledExpression(test, asCondition: true)
    }
    plainKeys = filters.isEmpty && keys.allSatisfy { $0.column != nil } ? keys.compactMap(\.column) : []
    (self.lookup, self.keys, self.orders, isUnique) = (lookup, keys, orders, path.isPoint)
    store = RowStore(width: slots.count, limitBytes: state.services.workMemoryBytes)
    sought = ValueBuffer(keys.count)
    super.init(state)
  }

  var count: Int { store.count }

  /// False if the rows are too many, or too large.
  func fill(expected: Double, atMost most: Double) throws(SQLError) -> Bool {
    defer { whole.close() }
    try whole.open()
    var hashes: [UInt32] = []
    var read = 0
    let most = Int(min(most, Double(HashedNumbers.most)))
    try lookup.begin()
    while try whole.next() {
      read += 1
      guard read < most else { return false }
      if let steadyFilter {
        lookup.arena.reset()
        guard unsafe try steadyFilter.holds(frame, &lookup.context) else { continue }
      }
      guard let hash = hash({ frame[slots[$0]] }) else { continue }
      store.append(frame, slots)
      hashes.append(hash)
      guard store.isCheckDue else { continue }
      // The first rows tell what all will take.
      let sizeBytes = Double(store.usedBytes + 16 * count) * max(1, expected / Double(max(read, 4096)))
      if RowStore.isTooMuch(Int(min(sizeBytes, 1e15)), store.limitBytes) { return false }
    }
    chains = try HashChains(hashes, self)
    return true
  }

  /// Nil where a value is null, which equals nothing.
  @inline(__always)
  private func hash(_ value: (Int) -> Value) -> UInt32? {
    var hash: UInt64 = 0
    for place in keys.indices {
      let value = value(place)
      if value.isNull { return nil }
      hash = ValueOrder.mix(hash ^ orders[place].hash(value))
    }
    return UInt32(truncatingIfNeeded: hash)
  }

  /// In the place of `open`; false if the key lies in another slice.
  func seek() throws(SQLError) -> Bool {
    if plainKeys.isEmpty {
      try lookup.begin()
      unsafe try keys.evaluate(frame, &lookup.context, into: sought)
    } else {
      for place in plainKeys.indices { sought[place] = frame[plainKeys[place]] }
    }
    if let slice, !sought[0].isNull, !orders[0].equal(slice, sought[0]) { return false }
    link = if let hash = hash({ sought[$0] }) { chains[hash] } else { 0 }
    passOthers()
    // What was computed goes with the arena, and what was read with the row around.
    if link != 0 { for place in keys.indices { sought[place] = store.value(Int(link) - 1, place) } }
    return true
  }

  /// Moves along the chain to a row of the key that is sought.
  @inline(__always)
  private func passOthers() {
    var place = 0
    while link != 0, place < orders.count {
      if orders[place].equal(store.value(Int(link) - 1, place), sought[place]) {
        place += 1
      } else {
        (link, place) = (chains.following[Int(link) - 1], 0)
      }
    }
  }

  override func next() throws(SQLError) -> Bool {
    while link != 0 {
      try tick()
      store.load(Int(link) - 1, frame, slots)
      link = isUnique ? 0 : chains.following[Int(link) - 1]
      passOthers()
      if try filters.isEmpty ? true : passes() { return true }
    }
    return false
  }

  private func passes() throws(SQLError) -> Bool {
    lookup.arena.reset()
    for filter in filters where unsafe try !filter.holds(frame, &lookup.context) { return false }
    return true
  }
}
