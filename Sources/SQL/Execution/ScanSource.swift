internal import Encoding
internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Reading tables: by key, along the table, or along an index.
//
// Values of a row are borrowed from the cursor until it moves. What `Transaction.get` returns lasts only until the next
// call on the transaction, so a row that was fetched by key has its bytes copied to the source's arena.

/// What all table sources share: decoding the columns that are needed, the filter's first.
class TableSource: EvaluatingSource {
  final let plan: ScanPlan
  final let layout: RowLayout
  final let base: FrameSlot
  final let keySlot: FrameSlot
  final let filter: CompiledExpression?
  /// The parts of the filter that are the same for all rows.
  final let steadyParts: [SteadyValue.Part]
  /// From one opening to the next.
  private final let round: Round?
  final let filterPlaces: [Int]
  final let otherPlaces: [Int]
  /// A subquery, a user's function or one of large objects fetches other rows, after which the one that is tested is lent no more.
  private final let filterFetches: Bool
  private final let filterDecoder: RowDecoder
  private final let otherDecoder: RowDecoder
  final let bounds: KeyBounds
  private let asOf: CompiledExpression?
  @exclusivity(unchecked) final var transaction: Transaction
  /// What it asks the store for: see LongRows.swift.
  final let abridged: AbridgedReading
  private(set) final var longRows: LongRows?
  /// What it has spent on finding rows, as the planner counts; whoever wants to know resets it.
  @safe @exclusivity(unchecked) final var effort = 0.0
  /// The cursor that rows come from, if they are not fetched by their keys.
  var rowCursor: TransactionCursor? { nil }

  init(_ state: ExecutionState, _ plan: ScanPlan, transaction: Transaction) throws(SQLError) {
    self.plan = plan
    layout = plan.scan.table.layout
    base = plan.scan.base
    keySlot = plan.scan.keySlot ?? -1
    let round = plan.filter == nil || plan.path.isPoint ? nil : Round(over: plan.scan.slots)
    self.round = round
    var parts: [SteadyValue.Part] = []
    filter = try plan.filter.map { (f) throws(SQLError) in
      guard let round else { return try CompiledExpression(f, asCondition: true) }
      return try state.compile(condition: f, round: round) { parts.append($0) }
    }
    steadyParts = parts
    filterFetches = plan.filter.map { $0.hasSubplan || $0.callsUsersFunction || $0.callsVolatile } ?? false
    filterPlaces = plan.filterPlaces
    otherPlaces = plan.otherPlaces
    filterDecoder = RowDecoder(layout, columns: filterPlaces)
    otherDecoder = RowDecoder(layout, columns: otherPlaces)
    bounds = try KeyBounds(plan.path, storage: plan.path.index?.storage ?? plan.scan.table.storage)
    asOf = try plan.scan.asOf.map { (e) throws(SQLError) in try CompiledExpression(e) }
    // Some rows, or some columns, may be of no use.
    let maySpare =
      plan.filter != nil
      || plan.scan.table.columns.contains {
        $0.type.storage == .variable && !plan.needed.contains(plan.scan.base + $0.place)
      }
    abridged = AbridgedReading(isOn: maySpare && !plan.path.fetchesLongColumns || !plan.measuredPlaces.isEmpty)
    unsafe self.transaction = transaction
    super.init(state)
  }

  @inline(__always)
  final func spend(_ cost: Double) throws(SQLError) {
    effort += cost
    try tick(Int32(cost))
  }

  final func begin() throws(SQLError) {
    refresh()
    arena.reset()
    round?.begin()
    if let asOf {
      let version = unsafe try asOf.value(frame, &context)
      guard !version.isNull, version.int >= 0 else {
        throw SQLError(.invalidParameterValue, "AS OF VERSION needs a version that is not negative")
      }
      unsafe transaction = try state.pastTransaction(UInt64(version.int))
      try requireUnaltered(since: Version(UInt64(version.int)))
    } else {
      unsafe transaction = unsafe state.transaction
    }
  }

  /// The rows of an earlier table, or the entries of an index that was not there, are not what the plan takes them for.
  private func requireUnaltered(since version: Version) throws(SQLError) {
    let table = plan.scan.table
    let own: Transaction = unsafe state.transaction
    let isSame = try sqlErrors { () throws(TransactionError) in
      try own.isUnchanged(KeySpace.object(.table, table.id), since: version)
    }
    guard !isSame else { return }
    throw SQLError(
      .objectNotInState,
      "cannot read \"\(table.name)\" as of version \(version.rawValue): it was altered or made since",
      hint: "BEGIN AS OF … reads definitions as they were, too.")
  }

  /// Decodes the row and tests the filter, unless it `isCertain` to hold.
  @inline(__always)
  final func accept(_ row: Bytes, isCertain: Bool = false) throws(SQLError) -> Bool {
    if row.count >= AbridgedRow.leastSizeBytes || AbridgedRow.isAbridged(row) {
      return try accept(long: row, isCertain: isCertain)
    }
    return try accept(whole: row, isCertain: isCertain)
  }

  @inline(never)
  private final func accept(long row: Bytes, isCertain: Bool) throws(SQLError) -> Bool {
    guard AbridgedRow.isAbridged(row) else {
      let hasPassed = try accept(whole: row, isCertain: isCertain)
      if !abridged.isOn { longRows?.noteWhole(hasPassed: hasPassed, self) }
      return hasPassed
    }
    if longRows == nil { longRows = try LongRows(plan) }
    return unsafe try longRows.uncounted.unsafelyUnwrapped.use { (known) throws(SQLError) in
      try known.accept(row, isCertain: isCertain, self)
    }
  }

  /// `accept` for the row that has come abridged.
  final func acceptWhole(under key: Bytes, isCertain: Bool) throws(SQLError) -> Bool {
    unsafe try accept(whole: arena.copy(transaction.wholeRow(key, of: rowCursor)), isCertain: isCertain)
  }

  @inline(__always)
  private final func accept(whole row: Bytes, isCertain: Bool) throws(SQLError) -> Bool {
    if let filter = unsafe filter.uncounted {
      unsafe try filterDecoder.decode(row, into: frame.base + base)
      if !isCertain, unsafe try !filter.holds(frame, &context) { return false }
    }
    unsafe try otherDecoder.decode(row, into: frame.base + base)
    return true
  }

  /// `accept` for a row that was fetched by its key: what it lends is copied.
  @inline(__always)
  final func accept(fetched row: Bytes) throws(SQLError) -> Bool {
    if filterFetches || AbridgedRow.isAbridged(row) { return try accept(arena.copy(row)) }
    guard try accept(row) else { return false }
    for place in filterPlaces { frame[base &+ place] = frame[base &+ place].copied(into: arena) }
    for place in otherPlaces { frame[base &+ place] = frame[base &+ place].copied(into: arena) }
    return true
  }

  @inline(__always)
  final func row(under key: Bytes) throws(SQLError) -> Bytes? {
    let row = unsafe try sqlErrors { () throws(TransactionError) in
      unsafe try Uncounted(transaction).use { (own) throws(TransactionError) in
        unsafe try own.get(key.buffer, abridged: abridged.isOn)
      }
    }
    return unsafe row.map { unsafe Bytes($0) }
  }

  /// What `neighbours` has under a key; a property must keep them.
  @inline(__always)
  final func row(under key: Bytes, among neighbours: Uncounted<NeighbourRows>?) throws(SQLError) -> Bytes? {
    unsafe try neighbours?.use { (neighbours) throws(SQLError) in
      unsafe try Uncounted(transaction).use { (own) throws(SQLError) in try neighbours.row(key, own) }
    }
  }

  /// Reads the row of a key; false if there is none, or the filter does not let it pass.
  @inline(__always)
  final func fetch(_ key: Bytes) throws(SQLError) -> Bool { try accept(fetched: row(under: key), under: key) }

  /// The same where the row has been fetched.
  @inline(__always)
  final func accept(fetched row: Bytes?, under key: Bytes) throws(SQLError) -> Bool {
    guard let row, try accept(fetched: row) else { return false }
    if keySlot >= 0 { frame[keySlot] = Value(arena.copy(key)) }
    return true
  }
}

/// The cursor of a scan. Inner sides of joins read range after range: one cursor goes from one to the next.
struct ScanCursor {
  private(set) var current: TransactionCursor?
  /// It has done its range.
  private var idle: TransactionCursor?

  /// All its ranges are read in one direction, and all or none are remembered.
  mutating func open(
    _ range: KeyRange, _ transaction: Transaction, reverse: Bool, isRemembered: Bool = true,
    abridged: AbridgedReading? = nil
  ) throws(TransactionError) -> TransactionCursor {
    if let kept = idle, try kept.move(to: range) {
      current = kept
      idle = nil
      return kept
    }
    idle?.close()
    idle = nil
    let cursor = try transaction.cursor(range, reverse: reverse, isRemembered: isRemembered, abridged: abridged)
    current = cursor
    return cursor
  }

  /// Ends the range at hand. `isLast`: no other is to be expected.
  mutating func rest(isLast: Bool) {
    guard let cursor = current else { return }
    current = nil
    guard !isLast else { return cursor.close() }
    if cursor.isRemembering { cursor.pause() }
    idle = cursor
  }

  mutating func close() {
    current?.close()
    idle?.close()
    current = nil
    idle = nil
  }
}

/// At most one row, by its primary key or a unique index.
final class PointSource: TableSource {
  @exclusivity(unchecked) private var key = ByteBuffer(capacity: 64)
  @exclusivity(unchecked) private var rowKey = ByteBuffer(capacity: 64)
  @exclusivity(unchecked) private var isDone = false
  private let isPrimaryKey: Bool
  /// The rows that were fetched since it was closed.
  @safe @exclusivity(unchecked) private var fetchCount = 0
  private var neighbours: NeighbourRows?

  override init(_ state: ExecutionState, _ plan: ScanPlan, transaction: Transaction) throws(SQLError) {
    isPrimaryKey = plan.path.index == nil
    try super.init(state, plan, transaction: transaction)
  }

  override func open() throws(SQLError) {
    try begin()
    unsafe isDone = false
  }

  override func next() throws(SQLError) -> Bool {
    guard unsafe !isDone else { return false }
    unsafe isDone = true
    guard unsafe try bounds.pointKey(frame, &context, &key) else { return false }
    if isPrimaryKey { return try read(unsafe key.bytes) }
    try spend(Planner.Cost.point)
    guard
      let entry = unsafe try sqlErrors({ () throws(TransactionError) in unsafe try transaction.get(key.bytes.buffer) })
    else { return false }
    unsafe try IndexEntry.rowKey(Bytes(entry), key: key.bytes, table: plan.scan.table.storage, into: &rowKey)
    return try read(unsafe rowKey.bytes)
  }

  @inline(__always)
  private func read(_ key: Bytes) throws(SQLError) -> Bool {
    fetchCount &+= 1
    if fetchCount > NeighbourRows.leastRows, let row = try neighbour(key) {
      return try accept(fetched: row, under: key)
    }
    try spend(Planner.Cost.point)
    return try fetch(key)
  }

  /// Where a join's other side comes in the order of these keys, the two are merged. Nil where the row must be searched for.
  @inline(never)
  private func neighbour(_ key: Bytes) throws(SQLError) -> Bytes? {
    if neighbours == nil, plan.scan.asOf == nil { neighbours = NeighbourRows(plan.scan.table.storage, abridged) }
    return unsafe try row(under: key, among: neighbours.uncounted)
  }

  override func close() { (fetchCount, neighbours) = (0, nil) }
}

/// The rows of some primary keys, in their order.
final class KeyListSource: TableSource {
  private var keys: [[UInt8]] = []
  private var position = 0
  private var ahead = RowsAhead()

  override func open() throws(SQLError) {
    try begin()
    ahead.begin()
    keys = unsafe try bounds.prefixes(frame, &context)
    if plan.path.reverse { keys.reverse() }
    position = 0
  }

  override func next() throws(SQLError) -> Bool {
    while position < keys.count {
      position += 1
      arena.reset()
      try spend(Planner.Cost.fetch)
      let key = Bytes.with(keys[position - 1], arena.copy)
      let row = unsafe try ahead.row(key, at: position - 1, before: keys.count, Uncounted(transaction), abridged) {
        Bytes.with(keys[$0], $1.copy)
      }
      if try accept(fetched: row, under: key) { return true }
    }
    return ahead.end()
  }

  override func close() {
    keys = []
    ahead.close()
  }
}

/// The rows of a table in an index's order, within bounds; from the index alone where it has all columns.
final class IndexScanSource: TableSource {
  private var ranges: [KeyRange] = []
  private var cursor = ScanCursor()
  private var nextRange = 0
  private let rows = RowBatch()
  @exclusivity(unchecked) private var rowCount = 0
  @exclusivity(unchecked) private var position = 0
  private var rowKey = ByteBuffer(capacity: 64)
  @safe @exclusivity(unchecked) private var isSkipping = false
  /// The rows that were fetched since it was opened.
  @safe @exclusivity(unchecked) private var fetchCount = 0
  private var neighbours: NeighbourRows?
  private var ahead = RowsAhead()
  private let entryFilter: CompiledExpression?
  /// Of the entries that it was last tried on.
  private var passedInARow = 0
  private let entries: EntryDecoder
  private let overlaps: OverlapSearch?

  override init(_ state: ExecutionState, _ plan: ScanPlan, transaction: Transaction) throws(SQLError) {
    entryFilter = try plan.entryFilter.map { (f) throws(SQLError) in try CompiledExpression(f, asCondition: true) }
    entries = EntryDecoder(plan)
    overlaps = try OverlapSearch(plan.path)
    try super.init(state, plan, transaction: transaction)
  }

  override func open() throws(SQLError) {
    try begin()
    pause()
    if plan.scan.asOf != nil { close() }
    if !plan.path.hasBounds, let index = plan.path.index {
      ranges = [KeySpace.range(index.storage)]
    } else {
      if let overlaps {
        ranges = unsafe try overlaps.ranges(bounds.prefixes(frame, &context), frame, &context, transaction)
      } else {
        ranges = unsafe try bounds.ranges(frame, &context)
      }
      if plan.path.reverse { ranges.reverse() }
    }
    nextRange = 0
  }

  override func next() throws(SQLError) -> Bool {
    while true {
      guard cursor.current != nil else {
        guard nextRange < ranges.count else { return ahead.end() }
        let range = ranges[nextRange]
        nextRange += 1
        try spend(Planner.Cost.seek)
        try sqlErrors { () throws(TransactionError) in
          _ = unsafe try self.cursor.open(range, transaction, reverse: plan.path.reverse)
        }
        continue
      }
      while true {
        if unsafe position == rowCount { guard try refill() else { break } }
        let place = unsafe position
        unsafe position &+= 1
        cursor.current?.taken = unsafe position
        arena.reset()
        try tick()
        let key = unsafe Bytes(rows.key(place))
        let entry = unsafe Bytes(rows.value(place))
        if let entryFilter = unsafe entryFilter.uncounted {
          try entries.decode(key, entry, into: frame, arena)
          passedInARow = unsafe try entryFilter.holds(frame, &context) ? passedInARow &+ 1 : 0
          guard passedInARow > 0 else { continue }
        }
        if isSkipping { return true }
        if plan.path.isIndexOnly {
          try entries.decode(key, entry, into: frame, arena)
          if let filter = unsafe filter.uncounted, unsafe !(try filter.holds(frame, &context)) { continue }
          return true
        }
        try IndexEntry.rowKey(entry, key: key, table: plan.scan.table.storage, into: &rowKey)
        guard try readRow(place) else { continue }
        if keySlot >= 0 { frame[keySlot] = Value(arena.copy(rowKey.bytes)) }
        return true
      }
      self.cursor.rest(isLast: !plan.path.hasBounds)
    }
  }

  /// Puts the row under `rowKey`, of the entry at `place`, into the frame; false if the filter does not let it pass.
  private func readRow(_ place: Int) throws(SQLError) -> Bool {
    fetchCount += 1
    // A few rows for each key of a short list end before a trial has paid.
    if fetchCount > NeighbourRows.leastRows &+ 4 &* min(nextRange &- 1, NeighbourRows.leastRows) {
      if neighbours == nil { neighbours = NeighbourRows(plan.scan.table.storage, abridged) }
      try tick(Int32(Planner.Cost.neighbour - 1))
      if let row = unsafe try row(under: rowKey.bytes, among: neighbours.uncounted) { return try accept(row) }
    }
    try spend(Planner.Cost.fetch)
    // A filter on entries is not tried ahead, since it may fail: it is expected to go on as it has.
    let end = unsafe entryFilter == nil ? rowCount : min(rowCount, place &+ passedInARow / 2)
    let row = unsafe try ahead.row(rowKey.bytes, at: place, before: end, Uncounted(transaction), abridged) {
      (other, keys) throws(SQLError) in
      unsafe try IndexEntry.rowKey(
        Bytes(rows.value(other)), key: Bytes(rows.key(other)), table: plan.scan.table.storage, in: keys)
    }
    guard let row else { throw IndexEntry.missingRow(plan) }
    return try accept(fetched: row)
  }

  /// Without a filter an entry is a row, which need not be fetched.
  override func skip(_ count: Int64) throws(SQLError) -> Int64 {
    isSkipping = filter == nil
    defer { isSkipping = false }
    return try super.skip(count)
  }

  private func refill() throws(SQLError) -> Bool {
    try state.stop.check()
    ahead.forgetList()
    unsafe position = 0
    unsafe rowCount = 0
    unsafe rowCount = try sqlErrors { () throws(TransactionError) in
      try cursor.current?.nextRows(into: rows, withKeys: true) ?? 0
    }
    return unsafe rowCount > 0
  }

  private func pause() {
    cursor.rest(isLast: !plan.path.hasBounds)
    (fetchCount, neighbours) = (0, nil)
    ahead.begin()
    unsafe position = 0
    unsafe rowCount = 0
  }

  override func close() {
    pause()
    cursor.close()
    overlaps?.close()
    ahead.close()
  }
}

/// The value of an index entry: where the row is (see KeySpace).
enum IndexEntry {
  static func damaged() -> SQLError {
    SQLError(
      .dataCorrupted, "index entry is damaged", hint: "Run synod verify on the data directory; REINDEX the index.")
  }
  static func missingRow(_ plan: ScanPlan) -> SQLError {
    SQLError(
      .dataCorrupted,
      "index \"\(plan.path.index?.name ?? "")\" of table \"\(plan.scan.table.name)\" points at a row that is not there",
      hint: "REINDEX the index; if it happens again, run synod verify.")
  }

  /// The row's key without the table's prefix.
  @inline(__always)
  static func rowKeyPart(_ entry: Bytes, key: Bytes) throws(SQLError) -> Bytes {
    guard entry.count >= 2 else { throw damaged() }
    let length = Int(entry.load(0, as: UInt16.self))
    if length == 0 { return entry.dropFirst(2) }
    guard length <= key.count - KeySpace.prefixLength else { throw damaged() }
    return key[key.count - length..<key.count]
  }

  /// The row's whole key.
  @inline(__always)
  static func rowKey(
    _ entry: Bytes, key: Bytes, table: ObjectID, into buffer: inout ByteBuffer
  ) throws(SQLError) {
    let part = try rowKeyPart(entry, key: key)
    buffer.removeAll()
    buffer.append(KeySpace.relation)
    buffer.append(big: table.rawValue)
    buffer.append(part)
  }

  /// The same, to be kept.
  @inline(__always)
  static func rowKey(_ entry: Bytes, key: Bytes, table: ObjectID, in arena: Arena) throws(SQLError) -> Bytes {
    let part = try rowKeyPart(entry, key: key)
    let start = unsafe arena.allocate(KeySpace.prefixLength + part.count)
    unsafe start.storeBytes(of: KeySpace.relation, as: UInt8.self)
    unsafe start.storeBytes(of: table.rawValue.bigEndian, toByteOffset: 1, as: UInt32.self)
    unsafe (start + KeySpace.prefixLength).copyMemory(from: part.start, byteCount: part.count)
    return unsafe Bytes(start: start, count: KeySpace.prefixLength + part.count)
  }
}
