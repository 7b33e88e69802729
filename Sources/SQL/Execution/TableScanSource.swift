internal import Encoding
internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// The rows of a table in key order, within bounds; from the cursor by batches.
final class TableScanSource: TableSource {
  var blocks: BlockSample?
  private var isWhole = true
  private var ranges: [KeyRange] = []
  private var cursor = ScanCursor()
  private var nextRange = 0
  private var seen = 0
  /// The batch, how many rows are in it, and how many of them were looked at.
  private let rows = RowBatch()
  @exclusivity(unchecked) private var rowCount = 0
  @exclusivity(unchecked) private var position = 0
  /// Whether the cursor must know how far it was read at any time.
  @exclusivity(unchecked) private var isRemembering = false
  /// What is kept for the planner, of a scan of the whole table.
  private var sample: RowSample?
  @safe @exclusivity(unchecked) private var sieve: RowSieve
  @safe @exclusivity(unchecked) private var isSifted = false
  /// Under which the batch was sifted, if by `steadyParts`: those may read a setting that changes before the next row.
  @safe @exclusivity(unchecked) private var siftedSettings: UInt64?
  private var joinPlaces: [Int] = []
  /// How many rows of the batch the sieve has let through, and how many of those were looked at.
  @safe @exclusivity(unchecked) private var passedCount = 0
  @safe @exclusivity(unchecked) private var passedPosition = 0

  override init(_ state: ExecutionState, _ plan: ScanPlan, transaction: Transaction) throws(SQLError) {
    sieve = RowSieve(plan.scan.table.layout)
    try super.init(state, plan, transaction: transaction)
    if let filter = plan.filter {
      // A volatile call in a row that is held back might have changed the setting that it is compared with. Each bound is
      // looked for among the parts, so a statement with thousands gives only its first.
      let parts = steadyParts.isEmpty || filter.callsVolatile ? [] : steadyParts.prefix(32)
      sieve.add(filter, layout, base: base) { bound in parts.firstIndex { $0.expression.isSame(as: bound) } }
    }
    isSifted = !sieve.isEmpty
  }

  func sift(by keys: JoinKeys) {
    for (slot, key) in keys.wanted.reversed() where plan.scan.columnSlots.contains(slot) {
      guard sieve.add(key.filter, of: slot - base, layout) else { continue }
      (key.isTaken, isSifted) = (true, true)
      if !joinPlaces.contains(slot - base) { joinPlaces.append(slot - base) }
    }
  }

  override var told: [String] {
    joinPlaces.isEmpty
      ? [] : ["Join Keys: " + joinPlaces.map { plan.scan.table.columns[$0].name }.joined(separator: ", ")]
  }

  override func open() throws(SQLError) {
    try begin()
    pause()
    // An older version is read in a transaction of its own.
    if plan.scan.asOf != nil { cursor.close() }
    sample = nil
    let pieces = blocks?.pieces[plan.scan.table.storage]
    isWhole = pieces == nil && !plan.path.hasBounds
    if isWhole {
      ranges = [KeySpace.range(plan.scan.table.storage)]
      if plan.scan.asOf == nil, state.services.statistics.wantsSample(plan.scan.table.storage) { sample = RowSample() }
    } else {
      ranges = if let pieces { pieces } else { unsafe try bounds.ranges(frame, &context) }
      if plan.path.reverse { ranges.reverse() }
    }
    nextRange = 0
    seen = 0
  }

  /// Right after `open`: the rows from a key on come first, and then those before it.
  func wrap(around key: [UInt8]) {
    guard ranges.count == 1, case let range = ranges[0], range.lower.lexicographicallyPrecedes(key),
      range.upper.map({ key.lexicographicallyPrecedes($0) }) != false
    else { return }
    ranges = [KeyRange(lower: key, upper: range.upper), KeyRange(lower: range.lower, upper: key)]
    (isWhole, sample) = (false, nil)
  }

  override func next() throws(SQLError) -> Bool {
    while true {
      while unsafe position < rowCount {
        var place = unsafe position
        var isCertain = false
        if isSifted {
          if let siftedSettings, siftedSettings != state.services.settingsGeneration { siftAgain() }
          guard passedPosition < passedCount else { break }
          let passed = sieve[passedPosition]
          passedPosition &+= 1
          (place, isCertain) = (Int(passed.place), passed.isCertain)
        }
        unsafe position = place &+ 1
        arena.reset()
        try tick()
        guard try accept(unsafe Bytes(rows.value(place)), isCertain: isCertain) else { continue }
        // There are rows of a batch only while there is the cursor that gave them.
        if unsafe isRemembering { unsafe cursor.current.unsafelyUnwrapped.taken = unsafe position }
        if keySlot >= 0 { frame[keySlot] = Value(unsafe Bytes(rows.key(place))) }
        return true
      }
      guard try refill() else { return false }
    }
  }

  override var rowCursor: TransactionCursor? { cursor.current }
  override var isCountable: Bool { filter == nil }

  override func countRows() throws(SQLError) -> Int {
    var count = 0
    repeat {
      count += unsafe rowCount - position
      unsafe position = unsafe rowCount
    } while try refill()
    return count
  }

  /// The next batch; false after the last.
  private func refill() throws(SQLError) -> Bool {
    while true {
      guard let cursor = cursor.current else {
        guard try advance() else { return false }
        continue
      }
      try state.stop.check()
      // The rows of the last batch that were passed over count as read.
      cursor.taken = unsafe rowCount
      let count = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: rows, withKeys: keySlot >= 0)
      }
      unsafe position = 0
      unsafe rowCount = count
      seen &+= count
      effort += Double(count) * (isSifted ? 0.5 : 1)
      if sample != nil { for row in 0..<count { sample!.offer(unsafe Bytes(rows.value(row))) } }
      if isSifted {
        siftBatch()
        effort += Double(passedCount) / 2
        if passedCount < count { longRows?.noteSpared(count - passedCount, self) }
        try tick(Int32(count - passedCount))
      }
      if count > 0 { return true }
      self.cursor.rest(isLast: isWhole)
      try tellStatistics()
    }
  }

  private func siftBatch() {
    passedPosition = 0
    unsafe sieve.bind(around: frame.base)
    if !steadyParts.isEmpty {
      let hasAny = sieve.bind { steadyParts[$0].value.known(in: state) }
      siftedSettings = hasAny ? state.services.settingsGeneration : nil
    }
    passedCount = unsafe sieve.sift(rows.allValues, context)
  }

  /// The rest of the batch, after a setting has changed.
  @inline(never)
  private func siftAgain() {
    siftBatch()
    while passedPosition < passedCount, unsafe sieve[passedPosition].place < position { passedPosition += 1 }
  }

  /// At the end: a scan of the whole table has counted it.
  private func tellStatistics() throws(SQLError) {
    guard isWhole, plan.scan.asOf == nil else { return }
    let table = plan.scan.table
    if let sample, seen > 0, state.services.statistics.wantsSample(table.storage, rows: seen) {
      state.services.statistics.set(table.storage, try TableStatistics(rows: Double(seen), sample, of: table))
    } else {
      state.services.statistics.observed(table.storage, rows: seen)
    }
    sample = nil
  }

  private func advance() throws(SQLError) -> Bool {
    guard nextRange < ranges.count else { return false }
    let range = ranges[nextRange]
    nextRange += 1
    try spend(Planner.Cost.seek)
    try sqlErrors { () throws(TransactionError) in
      _ = unsafe try cursor.open(range, transaction, reverse: plan.path.reverse, abridged: abridged)
    }
    unsafe isRemembering = cursor.current!.isRemembering
    return true
  }

  private func pause() {
    if let cursor = cursor.current { cursor.taken = unsafe position }
    cursor.rest(isLast: isWhole)
    unsafe position = 0
    unsafe rowCount = 0
  }

  override func close() {
    pause()
    cursor.close()
  }
}
