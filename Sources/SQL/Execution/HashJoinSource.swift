internal import Platform
internal import Syntax
internal import Values

// A join by equality: the rows of one side are kept in a hash table, those of the other look theirs up.
//
// Kept rows hold their keys first, then the saved slots. A key with a null is kept only where rows without a partner are
// given. The kept side is the right one of the join's kind.
//
// Where chains are long and the condition has inequalities, rows are searched by those instead (BandSearch.swift).
//
// When the kept rows need more than work_mem, both sides are set aside in partitions by a hash of their keys, and joined
// partition by partition (PartitionedRows.swift: the Grace hash join). A partition that is still too large is partitioned
// again. One whose rows are all of one hash cannot be: it is joined in pieces, each with a pass over the other side's rows;
// for joins that ask whether a row has met any other, a bit for each of those remembers it from pass to pass.

/// A hash join; see the head of the file.
final class HashJoinSource: EvaluatingSource {
  private let kind: JoinKind
  private let probe: RowSource
  private let build: RowSource
  private let probeKeys: [CompiledExpression]
  private let buildKeys: [CompiledExpression]
  private let orders: [ValueOrder]
  private let condition: CompiledExpression?
  private let buildSlots: [FrameSlot]
  private let probeSlots: [FrameSlot]
  /// Whether the kept rows are the same each time that it is opened. Never in a join that marks or unlinks them.
  private let isSteady: Bool
  /// Whether the other side is asked for a row first: without one no table is needed.
  private let peeks: Bool
  private let store: RowStore
  private var chains = HashChains()
  @exclusivity(unchecked) private var hashes: [UInt32] = []
  private var matchedRows: [Bool] = []
  private var current: Int32 = 0
  private var probeHash: UInt32 = 0
  private let probeValues: ValueBuffer
  private var hasProbe = false
  /// Whether the other side's first row is in the frame, and not taken yet.
  private var hasPeeked = false
  private var matched = false
  private var unmatchedRow = -1
  private var isDone = false
  private var spill: JoinSpill?
  private var report: String?
  private let band: BandSearch?
  /// Whether the band gives the kept rows for the row at hand, and not its chain.
  private var isSearching = false
  private var failedPairs = 0
  private var searches = 0
  /// `PlanNode.maySpareRows`, and the keys by which scans do so.
  private var maySpareRows = false
  private var joinKeys: [JoinKey] = []
  /// Of a right semi or anti join: the row of the chain before `current`, and how many rows are in chains.
  private var previous: Int32 = 0
  private var linkedCount = 0

  init(
    _ state: ExecutionState, _ kind: JoinKind, _ probe: RowSource, _ build: RowSource, _ keys: [HashKey],
    _ condition: TypedExpression?, _ buildSlots: [FrameSlot], _ probeSlots: [FrameSlot], isSteady: Bool,
    isProbeCheap: Bool
  ) throws(SQLError) {
    self.kind = kind
    // One that gives lone left rows reads all of them in any case.
    peeks = !kind.givesLoneRightRows && (kind.givesLoneLeftRows || isProbeCheap)
    self.isSteady = isSteady
    self.probe = probe
    self.build = build
    probeKeys = try state.compile(keys.map(\.probe))
    buildKeys = try state.compile(keys.map(\.build))
    orders = keys.map(\.order)
    self.condition = try condition.map { (c) throws(SQLError) in try state.compile(condition: c) }
    self.buildSlots = buildSlots
    self.probeSlots = probeSlots
    store = RowStore(width: keys.count + buildSlots.count, limitBytes: state.services.workMemoryBytes)
    probeValues = ValueBuffer(keys.count)
    band = try Band(condition, kept: buildSlots).map { (band) throws(SQLError) in
      try BandSearch(band, limitBytes: state.services.workMemoryBytes)
    }
    super.init(state)
  }

  /// Once it is open: whether rows come partition by partition, and not in the order of the side that is not kept.
  var hasSpilled: Bool { spill != nil }

  func spareRows(by keys: [JoinKey]) { (maySpareRows, joinKeys) = (true, keys) }

  override func open() throws(SQLError) {
    refresh()
    hasProbe = false
    unmatchedRow = -1
    isDone = false
    spill = nil
    hasPeeked = false
    if isSteady, state.steady.confirm(self) { return try openProbe() }
    for key in joinKeys { key.filter.passAll() }
    if peeks {
      try probe.open()
      hasPeeked = try probe.next()
      guard hasPeeked else { return isDone = true }
    }
    try fill()
    if spill != nil {
      try partitionProbe()
      guard try nextPart() else { return }
    } else {
      try makeTable()
      for key in joinKeys {
        try key.filter.fill(count: store.count) { (row) throws(SQLError) in
          try tick()
          return store.value(row, key.place)
        }
      }
      if isSteady { state.steady.add(self) }
      try openProbe()
    }
    if state.isInstrumented { note() }
  }

  // MARK: The kept side

  private func fill() throws(SQLError) {
    store.removeAll()
    unsafe hashes.removeAll(keepingCapacity: true)
    try build.open()
    let keyCount = buildKeys.count
    while try build.next() {
      arena.reset()
      try tick()
      let row = store.addRow()
      var hash: UInt64 = 0
      var hasNull = false
      for index in 0..<keyCount {
        let value = unsafe try buildKeys.value(index, frame, &context)
        if value.isNull { hasNull = true }
        hash = ValueOrder.mix(hash ^ orders[index].hash(value))
        store.set(row, index, value)
      }
      if hasNull, !kind.givesLoneRightRows {
        store.dropLast()
        continue
      }
      // It is nobody's partner, and many such rows would lie in one chain.
      if hasNull { hash = ValueOrder.mix(~UInt64(row)) }
      for (index, slot) in buildSlots.enumerated() { store.set(row, keyCount + index, frame[slot]) }
      unsafe hashes.append(UInt32(truncatingIfNeeded: hash))
      if store.isCheckDue {
        try state.services.checkInterrupt()
        if isOverLimit { try spillStore() }
      }
    }
    build.close()
    if spill != nil { try spillStore() }
  }

  /// The rows and the table over them: heads, chains and hashes are 16 bytes a row at most.
  private var isOverLimit: Bool { RowStore.isTooMuch(store.usedBytes + store.count * 16, store.limitBytes) }

  /// Sets the kept rows aside.
  private func spillStore() throws(SQLError) {
    let spill: JoinSpill
    if let known = self.spill {
      spill = known
    } else {
      spill = try JoinSpill(self, buildWidth: store.width, probeWidth: orders.count + probeSlots.count, level: 0)
      self.spill = spill
    }
    for row in 0..<store.count {
      try tick()
      try spill.build.add(spill.build.partition(unsafe hashes[row]), store, row)
    }
    store.removeAll()
    unsafe hashes.removeAll(keepingCapacity: true)
  }

  private func makeTable() throws(SQLError) {
    band?.forget()
    chains = unsafe try HashChains(hashes, self)
    linkedCount = store.count
    if kind.givesLoneRightRows { matchedRows = Array(repeating: false, count: store.count) }
  }

  // MARK: The other side

  private func openProbe() throws(SQLError) {
    if maySpareRows, store.count == 0 { isDone = true } else if !hasPeeked { try probe.open() }
  }

  @inline(__always)
  private func advanceProbe() throws(SQLError) -> Bool {
    guard hasPeeked else { return try probe.next() }
    hasPeeked = false
    return true
  }

  /// Computes the keys of the row in the frame; false if one is null.
  @inline(__always)
  private func readKeys() throws(SQLError) -> Bool {
    var hash: UInt64 = 0
    for index in probeKeys.indices {
      let value = unsafe try probeKeys.value(index, frame, &context)
      if value.isNull { return false }
      probeValues[index] = value
      hash = ValueOrder.mix(hash ^ orders[index].hash(value))
    }
    probeHash = UInt32(truncatingIfNeeded: hash)
    return true
  }

  /// Moves to the next row of the other side, and to the first kept row of its bucket.
  private func nextProbe() throws(SQLError) -> Bool {
    if let spill { return try nextSpilledProbe(spill) }
    guard linkedCount > 0 || !maySpareRows, try advanceProbe() else { return false }
    arena.reset()
    matched = false
    hasProbe = true
    current = try readKeys() ? chains[probeHash] : 0
    return true
  }

  @inline(__always)
  private func isEqual(_ row: Int) -> Bool {
    for index in orders.indices {
      let kept = store.value(row, index)
      if kept.isNull || !orders[index].equal(kept, probeValues[index]) { return false }
    }
    return true
  }

  // MARK: Inequalities

  private func search(_ band: BandSearch) throws(SQLError) {
    if band.isDue(failed: failedPairs, keptRows: store.count) { try make(band) }
    failedPairs = 0
    isSearching = unsafe band.begin(hash: probeHash, frame, &context)
    guard isSearching else { return }
    searches += 1
    current = nextInBand()
  }

  private func make(_ band: BandSearch) throws(SQLError) {
    // The keys of the row at hand may lie in the join's own arena.
    var context = unsafe context
    let arena = Arena(initialBytes: 256)
    defer { withExtendedLifetime(arena) {} }
    context.arena = arena
    for row in 0..<store.count {
      try tick()
      arena.reset()
      store.load(row, frame, buildSlots, from: orders.count)
      guard unsafe band.add(row, hash: hashes[row], frame, &context) else { return }
    }
    try band.finish()
  }

  @inline(never)
  private func nextInBand() -> Int32 { Int32((band?.next() ?? -1) + 1) }

  // MARK: Joining

  override func next() throws(SQLError) -> Bool {
    if isDone { return false }
    if try join() { return true }
    isDone = true
    return false
  }

  private func join() throws(SQLError) -> Bool {
    while true {
      if unmatchedRow >= 0 {
        if try nextUnmatched() { return true }
        unmatchedRow = -1
        guard try nextPart() else { return false }
      }
      if !hasProbe {
        guard try nextProbe() else {
          if kind.givesLoneRightRows {
            unmatchedRow = 0
          } else {
            guard try nextPart() else { return false }
          }
          continue
        }
        previous = 0
        if current != 0 { unsafe try band.uncounted?.use { (band) throws(SQLError) in try search(band) } }
      }
      if kind == .rightSemi || kind == .rightAnti ? try nextUnlinked() : try nextMatch() { return true }
      hasProbe = false
      if !matched, kind.givesLoneLeftRows {
        if let spill, !spill.isLastPiece || spill.hasMatched { continue }
        if kind != .anti { frame.setNull(buildSlots) }
        return true
      }
    }
  }

  /// The next kept row that joins with the row at hand, in the frame; false if there is none (any more).
  @inline(__always)
  private func nextMatch() throws(SQLError) -> Bool {
    while current != 0 {
      try tick()
      let row = Int(current) - 1
      current = isSearching ? nextInBand() : chains.following[row]
      guard unsafe hashes[row] == probeHash, isEqual(row) else { continue }
      if condition != nil || (kind != .semi && kind != .anti) {
        store.load(row, frame, buildSlots, from: orders.count)
      }
      if let condition = unsafe condition.uncounted, unsafe !(try condition.holds(frame, &context)) {
        failedPairs &+= 1
        continue
      }
      if !matched {
        matched = true
        spill?.setMatched()
      }
      if kind.givesLoneRightRows { matchedRows[row] = true }
      switch kind {
      case .semi:
        hasProbe = false
        return true
      case .anti: current = 0
      default: return true
      }
    }
    return false
  }

  /// `nextMatch` where one partner decides of a kept row. It leaves its chain then, or many rows with one key would each pass all.
  private func nextUnlinked() throws(SQLError) -> Bool {
    while current != 0 {
      try tick()
      let row = Int(current) - 1
      current = chains.following[row]
      var isPartner = unsafe hashes[row] == probeHash && isEqual(row)
      if isPartner {
        store.load(row, frame, buildSlots, from: orders.count)
        isPartner = unsafe try condition?.holds(frame, &context) ?? true
      }
      guard isPartner else {
        previous = Int32(row + 1)
        continue
      }
      if previous == 0 {
        chains[probeHash] = current
      } else {
        chains.following[Int(previous) - 1] = current
      }
      linkedCount -= 1
      if kind == .rightSemi { return true }
      matchedRows[row] = true
    }
    return false
  }

  private func nextUnmatched() throws(SQLError) -> Bool {
    while unmatchedRow < store.count {
      try tick()
      let row = unmatchedRow
      unmatchedRow += 1
      if !matchedRows[row] {
        store.load(row, frame, buildSlots, from: orders.count)
        frame.setNull(probeSlots)
        return true
      }
    }
    return false
  }

  override func close() {
    probe.close()
    build.close()
    if isSteady, state.steady.contains(self) { return }
    store.removeAll()
    band?.forget()
    for key in joinKeys { key.filter.passAll() }
    chains = HashChains()
    unsafe hashes = []
    spill = nil
  }

  // MARK: Partition by partition

  private func partitionProbe() throws(SQLError) {
    guard let spill else { return }
    try spill.build.finish()
    if !hasPeeked { try probe.open() }
    let row = ValueBuffer(orders.count + probeSlots.count)
    while try advanceProbe() {
      arena.reset()
      try tick()
      let hasKeys = try readKeys()
      // Without a key it joins with nothing; it is of no use, or given alone.
      if !hasKeys, !kind.givesLoneLeftRows { continue }
      for index in orders.indices { row[index] = hasKeys ? probeValues[index] : .null }
      for (index, slot) in probeSlots.enumerated() { row[orders.count + index] = frame[slot] }
      try spill.probe.add(hasKeys ? spill.probe.partition(probeHash) : 0, row)
    }
    probe.close()
    try spill.probe.finish()
    spill.begin()
  }

  private func nextSpilledProbe(_ spill: JoinSpill) throws(SQLError) -> Bool {
    while true {
      guard let values = try spill.nextProbe() else { return false }
      try tick()
      if spill.hasMatched, kind == .semi || kind == .anti { continue }
      arena.reset()
      matched = false
      hasProbe = true
      current = 0
      for index in orders.indices { probeValues[index] = values[index] }
      for (index, slot) in probeSlots.enumerated() { frame[slot] = values[orders.count + index] }
      let (hash, hasNull) = hash(values)
      probeHash = hash
      if !hasNull { current = chains[hash] }
      return true
    }
  }

  /// Makes the next partition, or the next piece of one, ready; false after the last, and without partitions.
  private func nextPart() throws(SQLError) -> Bool {
    guard let spill else { return false }
    if spill.rest != nil {
      try loadPiece(spill)
      return true
    }
    while let part = spill.nextPart() {
      let isUseless =
        part.buildCount == 0 && !kind.givesLoneLeftRows || part.probeCount == 0 && !kind.givesLoneRightRows
      if isUseless { continue }
      spill.rest = part.build.reader(part.place)
      if try loadPiece(spill, part) { return true }
    }
    store.removeAll()
    return false
  }

  /// Reads kept rows of the partition at hand until memory is full. If there are more, the partition is partitioned again,
  /// where that is of any use: then false.
  @discardableResult
  private func loadPiece(_ spill: JoinSpill, _ part: JoinSpill.Part? = nil) throws(SQLError) -> Bool {
    store.removeAll()
    unsafe hashes.removeAll(keepingCapacity: true)
    guard let reader = spill.rest else { return false }
    var low = UInt32.max
    var high = UInt32.min
    var isFull = false
    while !isFull, try reader.advance() {
      keep(reader.values)
      let hash = unsafe hashes[hashes.count - 1]
      (low, high) = (min(low, hash), max(high, hash))
      try tick()
      if store.isCheckDue {
        try state.services.checkInterrupt()
        isFull = isOverLimit
      }
    }
    if !isFull {
      spill.rest = nil
    } else if let part, low != high, part.build.level + 1 < PartitionedRows.mostLevels {
      spill.rest = nil
      try divide(spill, part, reader)
      return false
    }
    spill.beginPass(isFirst: part != nil, remembers: isFull || part == nil)
    try makeTable()
    return true
  }

  private func keep(_ values: ValueBuffer) {
    let row = store.addRow()
    for index in 0..<values.count { store.set(row, index, values[index]) }
    unsafe hashes.append(hash(values).hash)
  }

  /// Sets aside both sides of a partition by other bits of the hash: of the kept side, what is in memory and what `reader`
  /// has left.
  private func divide(_ spill: JoinSpill, _ part: JoinSpill.Part, _ reader: RunReader) throws(SQLError) {
    let finer = try JoinSpill(
      self, buildWidth: store.width, probeWidth: orders.count + probeSlots.count, level: part.build.level + 1)
    for row in 0..<store.count {
      try tick()
      try finer.build.add(finer.build.partition(unsafe hashes[row]), store, row)
    }
    while try reader.advance() {
      try tick()
      try finer.build.add(finer.build.partition(hash(reader.values).hash), reader.values)
    }
    try finer.build.finish()
    let other = part.probe.reader(part.place)
    while try other.advance() {
      try tick()
      let (hash, hasNull) = hash(other.values)
      try finer.probe.add(hasNull ? 0 : finer.probe.partition(hash), other.values)
    }
    try finer.probe.finish()
    spill.add(finer)
    store.removeAll()
    unsafe hashes.removeAll(keepingCapacity: true)
    if state.isInstrumented { note() }
  }

  /// The hash of the keys of a row that was kept or set aside, as `fill` and `readKeys` compute it.
  private func hash(_ values: ValueBuffer) -> (hash: UInt32, hasNull: Bool) {
    var hash: UInt64 = 0
    var hasNull = false
    for index in orders.indices {
      if values[index].isNull { hasNull = true }
      hash = ValueOrder.mix(hash ^ orders[index].hash(values[index]))
    }
    return (UInt32(truncatingIfNeeded: hash), hasNull)
  }

  override var told: [String] { (report.map { [$0] } ?? []) + (searches > 0 ? ["Band Searches: \(searches)"] : []) }
  private func note() {
    let memory = "Memory Usage: \(max(1, store.usedBytes >> 10))kB"
    guard let spill else {
      report = "Batches: 1  \(memory)"
      return
    }
    report = "Batches: \(spill.batches)  \(memory)  Disk Usage: \(spill.sizeBytes >> 10)kB"
  }
}
