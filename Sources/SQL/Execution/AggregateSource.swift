internal import Platform
internal import Syntax
internal import Values

// Grouping: by a hash table, or one group at a time (SortedGroupsSource.swift).
//
// A group is a row of the key store (its keys, and with several grouping sets the set's number) and a block of states,
// one for each aggregate, 16-byte aligned, in chunks that never move. DISTINCT and ORDER BY inside an aggregate keep the
// group's arguments and feed them to the state when the group is done.
//
// When groups need more than work_mem, no new ones are added: rows of keys that are not there yet are set aside in partitions
// by the keys' hash (PartitionedRows.swift). When the input is over, the groups are given, and each partition is grouped like
// an input of its own. Rows of a group are either all in its states, or all in one partition. What the arguments of DISTINCT
// and ORDER BY need beyond work_mem is sorted on disk (BufferedRows.swift).

/// GROUP BY and aggregates.
@safe
final class AggregateSource: EvaluatingSource {
  let input: RowSource
  let node: AggregateNode
  private let strategy: AggregateStrategy
  private let keys: [CompiledExpression]
  private let keyOrders: [ValueOrder]
  /// Those that tell groups apart.
  private let decidingKeys: Range<Int>
  private let keySlots: [FrameSlot]
  private let runners: [AggregateRunner]
  let steps: UnsafeMutableBufferPointer<AggregateStep>
  /// The slots of the keys that are plain columns.
  private let plainKeys: [FrameSlot]
  private let hasSets: Bool
  /// The keys of each grouping set; those of set `n` from `setStarts[n]` on.
  private let setKeys: [Int]
  private let setStarts: [Int]
  /// With several sets: what each key adds to the hash of a set that has it.
  @exclusivity(unchecked) private var keyHashes: [UInt64] = []
  private lazy var rollUpOrder: RollUpOrder? =
    node.isRepeatable && (unsafe steps.allSatisfy { unsafe $0.canAdd }) ? RollUpOrder(node.sets) : nil
  /// Set while the groups of one set are made of another's; given up where they need too much memory.
  @safe @exclusivity(unchecked) var isRollingUp = false
  let keyStore: RowStore
  let states: GroupStates
  private let stateArena = Arena(initialBytes: 1024)
  let keyValues: ValueBuffer
  @exclusivity(unchecked) private var table: [Int32] = []
  @exclusivity(unchecked) private var hashes: [UInt32] = []
  private var emitted = 0
  private var isFilled = false
  /// Rows of groups that found no room: the slots that are read of them, and the grouping set's number.
  private var spill: PartitionedRows?
  private var parts: [(rows: PartitionedRows, place: Int)] = []
  private var level = 0
  private lazy var spilledRow = ValueBuffer(node.saved.count + 1)
  private var report = (batches: 0, disk: UInt64(0), memory: 0)
  @exclusivity(unchecked) private var counter = 0
  /// What states may take before limits are looked at again.
  @exclusivity(unchecked) private var nextCheckBytes = 1 << 20

  init(
    _ state: ExecutionState, _ node: AggregateNode, _ input: RowSource, _ strategy: AggregateStrategy
  ) throws(SQLError) {
    self.input = input
    self.node = node
    self.strategy = strategy
    keys = try state.compile(node.keys.map(\.expression))
    keyOrders = node.keys.map { ValueOrder($0.expression.type.id)! }
    decidingKeys = 0..<node.keys.count - node.dependentKeyCount
    keySlots = node.keys.map(\.slot)
    var runners: [AggregateRunner] = []
    var adding: [AggregateRunner] = []
    var offset = 0
    var places = ExpressionPlaces()
    for (index, item) in node.aggregates.enumerated() {
      let rows = ExpressionPlaces.Fingerprint(item.call.givenRows)
      defer { if index + 1 < node.aggregates.count { places.add(index, for: rows) } }
      if let same = places.first(for: rows, where: { node.aggregates[$0].call.sharesState(with: item.call) }) {
        runners.append(try AggregateRunner(item, state, stateOffset: runners[same].stateOffset))
        continue
      }
      let sorter = places.first(for: rows) { node.aggregates[$0].call.sharesValues(with: item.call) }
      runners.append(
        try AggregateRunner(item, state, stateOffset: offset, valuesOffset: sorter.map { runners[$0].stateOffset }))
      if sorter == nil { adding.append(runners[index]) }
      offset += (max(item.call.function.stateSize, 1) + 15) & ~15
    }
    self.runners = runners
    unsafe steps = .allocate(capacity: adding.count)
    for (index, runner) in adding.enumerated() { unsafe steps.initializeElement(at: index, to: AggregateStep(runner)) }
    plainKeys = keys.compactMap(\.column)
    hasSets = node.sets.count > 1 || (node.sets.count == 1 && node.sets[0].count != node.keys.count)
    setKeys = node.sets.flatMap { Set($0).sorted() }
    setStarts = node.sets.reduce(into: [0]) { $0.append($0[$0.count - 1] + Set($1).count) }
    states = GroupStates(sizeBytes: offset)
    keyStore = RowStore(width: node.keys.count + 1, limitBytes: state.services.workMemoryBytes)
    keyValues = ValueBuffer(node.keys.count)
    unsafe keyHashes = Array(repeating: 0, count: node.keys.count)
    super.init(state)
    unsafe context.stateArena = stateArena
  }

  deinit { unsafe steps.deallocate() }

  override func open() throws(SQLError) {
    refresh()
    reset()
    isFilled = false
    emitted = 0
    spill = nil
    parts = []
    level = 0
    report = (0, 0, 0)
    try input.open()
  }

  func reset() {
    keyStore.removeAll()
    states.removeAll()
    stateArena.reset()
    unsafe nextCheckBytes = 1 << 20
    unsafe hashes.removeAll(keepingCapacity: true)
    forEachRunner { $0.buffered?.removeAll() }
  }

  @inline(__always)
  private func forEachRunner<E>(_ body: (AggregateRunner) throws(E) -> Void) throws(E) {
    for index in runners.indices { unsafe try Uncounted(runners[index]).use(body) }
  }

  // MARK: Groups

  /// The group's first row is in the frame, if it has keys.
  private func addGroup(_ set: Int) throws(SQLError) -> Int {
    let row = keyStore.addRow()
    if hasSets {
      for index in keyOrders.indices { keyStore.set(row, index, .null) }
      for place in setStarts[set]..<setStarts[set + 1] { keyStore.set(row, setKeys[place], keyValues[setKeys[place]]) }
    } else {
      for index in keyOrders.indices { keyStore.set(row, index, keyValues[index]) }
    }
    keyStore.set(row, keyOrders.count, Value(set))
    let group = states.add()
    try forEachRunner { (runner) throws(SQLError) in
      unsafe runner.function.initialize(states[group] + runner.stateOffset)
      guard let direct = runner.directArgument else { return }
      unsafe orderedSet(group, runner.stateOffset).pointee.direct = try direct.value(frame, &context).copied(
        into: stateArena)
    }
    return group
  }

  private func orderedSet(_ group: Int, _ offset: Int) -> UnsafeMutablePointer<OrderedSetState> {
    unsafe (states[group] + offset).assumingMemoryBound(to: OrderedSetState.self)
  }

  func keys(of set: Int) -> ArraySlice<Int> { setKeys[setStarts[set]..<setStarts[set + 1]] }

  /// Hashes each key once, for all the sets that have it.
  private func hashKeys() { for index in keyOrders.indices { hashKey(index) } }
  func hashKeys(of set: Int) { for index in keys(of: set) { hashKey(index) } }

  @inline(__always)
  private func hashKey(_ index: Int) {
    unsafe keyHashes[index] = ValueOrder.mix(keyOrders[index].hashWithNull(keyValues[index]) &+ UInt64(index))
  }

  @inline(__always)
  private func hash(_ set: Int) -> UInt64 {
    var hash = UInt64(set)
    guard hasSets else {
      for index in decidingKeys { hash = ValueOrder.mix(hash ^ keyOrders[index].hashWithNull(keyValues[index])) }
      return hash
    }
    for place in setStarts[set]..<setStarts[set + 1] { hash &+= unsafe keyHashes[setKeys[place]] }
    return ValueOrder.mix(hash)
  }

  /// The group of the keys in `keyValues`, which is added if there is room; -1: the row was set aside.
  func find(_ set: Int) throws(SQLError) -> Int {
    let hash = hash(set)
    let short = UInt32(truncatingIfNeeded: hash)
    var mask = unsafe table.count &- 1
    var place = Int(short) & mask
    while case let entry = unsafe table[place], entry != 0 {
      let group = Int(entry) &- 1
      if unsafe hashes[group] == short, isEqual(group, set) { return group }
      place = (place &+ 1) & mask
    }
    if spill != nil {
      try setAside(set, short)
      return -1
    }
    if unsafe (states.count + 1) * 2 > table.count {
      rehash()
      mask = unsafe table.count - 1
      place = Int(short) & mask
      while unsafe table[place] != 0 { place = (place + 1) & mask }
    }
    let group = try addGroup(set)
    unsafe hashes.append(short)
    unsafe table[place] = Int32(group + 1)
    if keyStore.isCheckDue { try checkMemory() }
    return group
  }

  // MARK: More than fits

  private var usedBytes: Int {
    var bytes =
      unsafe keyStore.usedBytes + states.usedBytes + stateArena.reservedBytes + (table.count + hashes.count) * 4
    for runner in runners { bytes += runner.buffered?.usedBytes ?? 0 }
    return bytes
  }

  private func checkMemory() throws(SQLError) {
    let limit = state.services.workMemoryBytes
    guard RowStore.isTooMuch(usedBytes, limit) else { return }
    if isRollingUp {
      isRollingUp = false
      return
    }
    for rows in runners.compactMap(\.buffered) where rows.usedBytes > min(limit, usedBytes) / (4 * runners.count) {
      try rows.spill { () throws(SQLError) in try self.state.services.temporaryFile() }
    }
    if spill == nil, strategy == .hashed, level < PartitionedRows.mostLevels, states.count > 0 {
      spill = PartitionedRows(
        width: node.saved.count + 1, level: level, limitBytes: limit, try state.services.temporaryFile())
      return
    }
    // One group alone can need more: an array, or a text, of very many rows.
    guard usedBytes <= max(limit, AggregateSource.mostBytes) else {
      throw SQLError(
        .outOfMemory,
        "the groups that are in memory need more than \(max(limit, AggregateSource.mostBytes) >> 20) MiB",
        hint: "An array or a text is being made of very many rows. Raise work_mem for this session, or aggregate fewer."
      )
    }
  }
  /// What the states of groups may grow to that cannot be set aside any more.
  private static let mostBytes = 1 << 30

  private func setAside(_ set: Int, _ hash: UInt32) throws(SQLError) {
    guard let spill else { return }
    for (index, slot) in node.saved.enumerated() { spilledRow[index] = frame[slot] }
    spilledRow[node.saved.count] = Value(set)
    try spill.add(spill.partition(hash), spilledRow)
  }

  /// The input, or a partition, is over.
  private func endPart() throws(SQLError) {
    if state.isInstrumented { report.memory = max(report.memory, usedBytes) }
    guard let spill else { return }
    try spill.finish()
    self.spill = nil
    report.batches += PartitionedRows.partitionCount
    report.disk += spill.sizeBytes
    for place in 0..<PartitionedRows.partitionCount where spill.counts[place] > 0 { parts.append((spill, place)) }
  }

  /// Groups the next partition; false after the last.
  private func nextPart() throws(SQLError) -> Bool {
    guard let part = parts.popLast() else { return false }
    reset()
    emitted = 0
    level = part.rows.level + 1
    unsafe table = Array(repeating: 0, count: 64)
    let reader = part.rows.reader(part.place)
    while try reader.advance() {
      try take()
      for (index, slot) in node.saved.enumerated() { frame[slot] = reader.values[index] }
      let number = Int(reader.values[node.saved.count].int)
      try evaluateKeys()
      if hasSets { hashKeys() }
      let group = try find(number)
      if group >= 0 { try accumulate(group) }
    }
    try endPart()
    return true
  }

  override var told: [String] {
    guard strategy == .hashed, report.memory > 0 else { return [] }
    let memory = "Memory Usage: \(max(1, report.memory >> 10))kB"
    guard report.disk > 0 else { return ["Batches: 1  \(memory)"] }
    return ["Batches: \(report.batches + 1)  \(memory)  Disk Usage: \(report.disk >> 10)kB"]
  }

  private func rehash() {
    unsafe table = unsafe Array(repeating: 0, count: max(64, table.count * 2))
    let mask = unsafe table.count - 1
    for group in unsafe hashes.indices {
      var place = unsafe Int(hashes[group]) & mask
      while unsafe table[place] != 0 { place = (place + 1) & mask }
      unsafe table[place] = Int32(group + 1)
    }
  }

  private func isEqual(_ group: Int, _ set: Int) -> Bool {
    if hasSets {
      guard keyStore.value(group, keyOrders.count).int == Int64(set) else { return false }
      for place in setStarts[set]..<setStarts[set + 1] where !isEqual(group, key: setKeys[place]) { return false }
      return true
    }
    for index in decidingKeys where !isEqual(group, key: index) { return false }
    return true
  }

  @inline(__always)
  private func isEqual(_ group: Int, key index: Int) -> Bool {
    let kept = keyStore.value(group, index)
    let given = keyValues[index]
    if kept.isNull || given.isNull { return kept.isNull == given.isNull }
    return keyOrders[index].equal(kept, given)
  }

  // MARK: Accumulating

  @inline(__always)
  func accumulate(_ group: Int) throws(SQLError) {
    let start = unsafe states[group]
    var index = 0
    while index < (unsafe steps.count) {
      let step = unsafe steps[index]
      index &+= 1
      if let filter = unsafe step.filter, unsafe try !holds(filter, ofStep: index &- 1) { continue }
      let state = unsafe start + step.stateOffset
      if case .other = unsafe step.shape {
        if let recent = unsafe step.recent, case let value = unsafe frame[step.slot], !value.isNull,
          unsafe !recent.insert(value.int, into: group)
        {
          continue
        }
        unsafe try call(step, state, group)
        continue
      }
      var value = Value(true)
      if unsafe step.slot >= 0 {
        value = unsafe frame[step.slot]
      } else if unsafe step.slot == -1 {
        value = unsafe try evaluateArgument(step)
      }
      if value.isNull { continue }
      switch unsafe step.shape {
      case .other: break
      case .count: unsafe state.assumingMemoryBound(to: Int64.self).pointee &+= 1
      case .integerSum: unsafe state.assumingMemoryBound(to: IntegerSum.self).pointee.add(value.int)
      case .numericSum: unsafe try state.assumingMemoryBound(to: NumericSum.self).pointee.add(value, stateArena)
      case .doubleSum:
        unsafe try state.assumingMemoryBound(to: DoubleSum.self).pointee.add(value.double, single: false)
      case .extreme(let order, let wanted):
        let held = unsafe state.assumingMemoryBound(to: HeldValue.self)
        if unsafe !held.pointee.isSet || order.compare(value, held.pointee.value) != -wanted {
          unsafe held.pointee.holdPlain(value)
        }
      }
    }
  }

  @inline(never)
  private func holds(_ filter: Uncounted<CompiledExpression>, ofStep index: Int) throws(SQLError) -> Bool {
    if let test = unsafe steps[index].test { return test.holds(frame) }
    return unsafe try filter.holds(frame, &context)
  }

  @inline(never)
  private func evaluateArgument(_ step: AggregateStep) throws(SQLError) -> Value {
    // Its slot is -1 only where there is an argument.
    unsafe try step.argument.unsafelyUnwrapped.value(frame, &context)
  }

  /// Gives the row in the frame to an aggregate that has no shape of its own.
  @inline(never)
  private func call(
    _ step: AggregateStep, _ state: UnsafeMutableRawPointer, _ group: Int
  ) throws(SQLError) {
    unsafe try step.runner.use { (runner) throws(SQLError) in
      var hasNull = false
      for index in runner.arguments.indices {
        let value = unsafe try runner.arguments.value(index, frame, &context)
        if value.isNull { hasNull = true }
        runner.values[index] = value
      }
      if hasNull, runner.function.isStrict { return }
      if let rows = unsafe runner.buffered.uncounted {
        return unsafe try rows.use { (rows) throws(SQLError) in try buffer(runner, rows, group) }
      }
      try unsafe runner.function.accumulate(
        state, Arguments(runner.values.pointer, count: runner.arguments.count), &context)
    }
  }

  private func buffer(_ runner: AggregateRunner, _ rows: BufferedRows, _ group: Int) throws(SQLError) {
    for index in rows.otherKeys.indices {
      rows.row[runner.arguments.count + index] = unsafe try rows.otherKeys.value(index, frame, &context)
    }
    if rows.add(to: group), rows.store.count & 0xfff == 0 || rows.store.hasGrown {
      try state.services.checkInterrupt()
      try checkMemory()
    }
  }

  private func drain(_ runner: AggregateRunner, _ group: Int) throws(SQLError) {
    let start = unsafe states[group] + runner.stateOffset
    try runner.buffered?.drain(group) { (arguments) throws(SQLError) in
      try unsafe runner.function.accumulate(start, arguments, &self.context)
    }
  }

  @inline(__always)
  func evaluateKeys() throws(SQLError) {
    if plainKeys.count == keys.count {
      for index in plainKeys.indices { keyValues[index] = frame[plainKeys[index]] }
      return
    }
    unsafe try keys.evaluate(frame, &context, into: keyValues)
  }

  // MARK: One group at a time

  /// Forgets the group before, and takes the keys of the row in the frame.
  func beginOnlyGroup(hasRow: Bool = true) throws(SQLError) {
    arena.reset()
    if hasRow { try evaluateKeys() }
    reset()
    _ = try addGroup(0)
  }

  @inline(__always)
  func isOfOnlyGroup() throws(SQLError) -> Bool {
    arena.reset()
    try evaluateKeys()
    return isEqual(0, 0)
  }

  @inline(__always)
  func addToOnlyGroup() throws(SQLError) {
    try take()
    try accumulate(0)
  }

  // MARK: Running

  override func next() throws(SQLError) -> Bool {
    if !isFilled { try fill() }
    while emitted >= states.count {
      guard try nextPart() else { return false }
    }
    let group = emitted
    emitted += 1
    try emit(group)
    return true
  }

  private func fill() throws(SQLError) {
    isFilled = true
    if strategy == .plain {
      let group = try addGroup(0)
      if !(try countScan(group)) {
        while try input.next() {
          try take()
          try accumulate(group)
        }
      }
    } else {
      unsafe table = Array(repeating: 0, count: 64)
      if let rollUpOrder, try rollUp(rollUpOrder) {
        // Every set has its groups.
      } else {
        unsafe table = Array(repeating: 0, count: 64)
        try groupEachRow()
      }
      // An empty grouping set is there even without rows.
      if states.count == 0 {
        for index in keyOrders.indices { keyValues[index] = .null }
        if hasSets { hashKeys() }
        for (number, set) in node.sets.enumerated() where set.isEmpty { _ = try find(number) }
      }
    }
    finish(input)
    try endPart()
  }

  private func groupEachRow() throws(SQLError) {
    while try input.next() {
      try take()
      try evaluateKeys()
      if !hasSets {
        let group = try find(0)
        if group >= 0 { try accumulate(group) }
        continue
      }
      hashKeys()
      for number in 0..<setStarts.count - 1 {
        let group = try find(number)
        if group >= 0 { try accumulate(group) }
      }
    }
  }

  /// Where nothing but count(*) is asked of a table without a condition: no row needs to be looked at.
  private func countScan(_ group: Int) throws(SQLError) -> Bool {
    guard input.isCountable,
      runners.allSatisfy({ $0.function.kind == .countAll && $0.filter == nil })
    else { return false }
    let count = Int64(try input.countRows())
    let start = unsafe states[group]
    for runner in runners {
      unsafe (start + runner.stateOffset).assumingMemoryBound(to: Int64.self).pointee = count
    }
    return true
  }

  /// A row came.
  @inline(__always)
  func take() throws(SQLError) {
    arena.reset()
    try tick()
    unsafe counter &+= 1
    // Every MiB that states take counts, too: a few rows can be long.
    if unsafe counter & 0xfff == 0 || stateArena.reservedBytes >= nextCheckBytes {
      unsafe nextCheckBytes = stateArena.reservedBytes + 1 << 20
      try state.services.checkInterrupt()
      try checkMemory()
    }
  }

  func emit(_ group: Int) throws(SQLError) {
    arena.reset()
    // An array or a text is put together from its state beside it.
    try StatementMemory.require(stateArena.reservedBytes)
    let start = unsafe states[group]
    try forEachRunner { (runner) throws(SQLError) in
      if runner.buffered != nil { try drain(runner, group) }
      if let offset = runner.valuesOffset {
        unsafe orderedSet(group, runner.stateOffset).pointee.takeValues(of: orderedSet(group, offset).pointee)
      }
      frame[runner.slot] = try unsafe runner.function.finish(start + runner.stateOffset, &context)
    }
    keyStore.load(group, frame, keySlots)
    guard !node.groupings.isEmpty else { return }
    let set = Int(keyStore.value(group, keyOrders.count).int)
    for grouping in node.groupings {
      var mask: Int64 = 0
      for key in grouping.keys { mask = mask << 1 | (node.sets[set].contains(key) ? 0 : 1) }
      frame[grouping.slot] = Value(mask)
    }
  }

  override func close() {
    input.close()
    reset()
    spill = nil
    parts = []
  }
}

extension ValueBuffer {
  var array: [Value] { (0..<count).map { self[$0] } }
}

extension ValueOrder {
  @inline(__always)
  func hashWithNull(_ value: Value) -> UInt64 { value.isNull ? 0x5851_f42d_4c95_7f2d : hash(value) }
}
