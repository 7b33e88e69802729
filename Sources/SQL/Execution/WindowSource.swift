internal import Platform
internal import Syntax
internal import Values

// Window functions: a partition at a time.
//
// The input is ordered by partition and order, so a partition is a run of rows. They are kept, beyond work_mem in a
// file; for each row the frame's bounds are found and every call evaluated. Peers are rows equal in the order's keys. An
// aggregate over a frame that only grows (its start stays) keeps its state from row to row, so the usual running sums cost one
// step a row; one that moves is a SlidingAggregate's where that can be; any other is computed anew.
//
// Where no call needs a partition's end (WindowReach), it is read in pieces: the first rows come at once, and those that no
// later one depends on are forgotten.

/// One window with all its calls.
@safe
final class WindowSource: EvaluatingSource {
  private final class Call {
    let slot: FrameSlot
    let kind: WindowCall.Function
    let arguments: [CompiledExpression]
    let filter: CompiledExpression?
    /// Where the call's arguments (and its filter) begin in a kept row.
    let firstColumn: Int
    var stateBytes = 0
    /// Where the frame's start moves.
    var sliding: SlidingAggregate?
    /// The frame of the row before; and the value over it, from its second row on.
    var last: (rows: Range<Int>, value: Value?)?
    lazy var arena = Arena(initialBytes: 64)
    init(_ item: WindowNode.Item, _ state: ExecutionState, firstColumn: Int) throws(SQLError) {
      slot = item.slot
      kind = item.call.function
      arguments = try state.compile(item.call.arguments)
      filter = try item.call.filter.map { (f) throws(SQLError) in try state.compile([f])[0] }
      self.firstColumn = firstColumn
      if case .aggregate(let function) = kind { stateBytes = max(16, (function.stateSize + 15) & ~15) }
    }
    var columnCount: Int { arguments.count + (filter == nil ? 0 : 1) }
  }

  private let input: RowSource
  private let window: WindowNode
  private let reach: WindowReach?
  private let saved: [FrameSlot]
  private let partition: KeyRun
  private let order: KeyRun
  private let calls: [Call]
  private let startOffset: CompiledExpression?
  private let endOffset: CompiledExpression?
  /// RANGE with an offset: key, begin and end of a row's frame, in three columns from `rangeColumn` on.
  private let range: [CompiledExpression?]
  private let rangeOrder: KeyOrder?
  private let rangeColumn: Int
  private var startDistance = 0
  private var endDistance = 0
  private let store: KeptRows
  private let firstSaved: Int
  /// The first row of each group of peers.
  private var groupStarts: [Int32] = []
  private var row = 0
  /// Those of `row`, and the number of their group; right only where a call uses peers.
  private var peers = 0..<0
  private var group = -1
  /// Where `rangeBound` has found the frame before.
  private var lastRange = (start: 0, end: 0)
  private var lastFrame = (start: 0, end: 0)
  /// So many rows of the partition have all that their values depend on.
  private var settled = 0
  private var isWhole = true
  private var hasPending = false
  private var isAtEnd = false
  private let pending: InputRow
  private let stateMemory: UnsafeMutableRawPointer
  private var running: [(start: Int, end: Int)] = []
  private let stateArena = Arena(initialBytes: 1024)

  init(_ state: ExecutionState, _ window: WindowNode, _ input: RowSource, _ saved: [FrameSlot]) throws(SQLError) {
    self.input = input
    self.window = window
    reach = WindowReach(window)
    self.saved = saved
    partition = try KeyRun(window.partition.map { SortKey($0) }, state)
    order = try KeyRun(window.order, state)
    var calls: [Call] = []
    var column = 0
    var bytes = 0
    for item in window.items {
      let call = try Call(item, state, firstColumn: column)
      column += call.columnCount
      bytes += call.stateBytes
      calls.append(call)
    }
    self.calls = calls
    rangeColumn = column
    if window.frame.key != nil { column += 3 }
    firstSaved = column
    func offset(_ bound: WindowNode.Frame.Bound) throws(SQLError) -> CompiledExpression? {
      switch bound {
      case .preceding(let expression), .following(let expression): try CompiledExpression(expression)
      default: nil
      }
    }
    let (start, end) = (try offset(window.frame.start), try offset(window.frame.end))
    if let key = window.frame.key {
      (startOffset, endOffset) = (nil, nil)
      range = [try CompiledExpression(key), start, end]
      var sort = window.order[0]
      sort.expression = key
      rangeOrder = KeyOrder(sort)
    } else {
      (startOffset, endOffset) = (start, end)
      range = []
      rangeOrder = nil
    }
    let limit = state.services.workMemoryBytes
    if window.frame.exclusion == nil, window.frame.startMoves {
      for call in calls {
        guard case .aggregate(let function) = call.kind else { continue }
        call.sliding = SlidingAggregate(function, workMemoryBytes: limit)
      }
    }
    store = KeptRows(width: column + saved.count, limitBytes: limit) {
      [unowned state] () throws(SQLError) in try state.services.temporaryFile()
    }
    // The row, both ends of its frame, which may lie between two chunks, and wherever each call looks.
    store.placeCount = 5 + calls.count
    pending = InputRow(state.frame, saved)
    unsafe stateMemory = .allocate(byteCount: max(bytes, 16), alignment: 16)
    super.init(state)
    unsafe context.stateArena = stateArena
  }
  deinit { unsafe stateMemory.deallocate() }

  override func open() throws(SQLError) {
    refresh()
    store.removeAll()
    (row, settled, isWhole) = (0, 0, true)
    hasPending = false
    isAtEnd = false
    func distance(_ expression: CompiledExpression?, _ what: String) throws(SQLError) -> Int {
      guard let expression else { return 0 }
      let value = unsafe try expression.value(frame, &context)
      guard !value.isNull else {
        throw SQLError(SQLState(rawValue: "22004"), "frame \(what) offset must not be null")
      }
      guard value.int >= 0 else {
        throw SQLError(SQLState(rawValue: "22013"), "frame \(what) offset must not be negative")
      }
      return Int(clamping: min(value.int, Int64(Int32.max)))
    }
    startDistance = try distance(startOffset, "starting")
    endDistance = try distance(endOffset, "ending")
    try input.open()
  }

  // MARK: Partitions

  /// Adds the frame's row to the partition if it belongs to it.
  private func add() throws(SQLError) -> Bool {
    arena.reset()
    if unsafe try partition.begins(frame, &context), store.count > 0 { return false }
    if unsafe try order.begins(frame, &context) {
      guard let start = Int32(exactly: store.count) else {
        throw SQLError(.programLimit, "a window's partition has more than \(Int32.max) rows")
      }
      groupStarts.append(start)
    }
    try store.addRow()
    for number in calls.indices {
      unsafe try Uncounted(calls[number]).use { (call) throws(SQLError) in try keepArguments(of: call) }
    }
    for index in range.indices {
      unsafe store.set(rangeColumn + index, try range[index].uncounted?.value(frame, &context) ?? .null)
    }
    for (index, slot) in saved.enumerated() { store.set(firstSaved + index, frame[slot]) }
    try tick()
    if store.count & 0xff == 0 { try state.services.checkInterrupt() }
    return true
  }

  /// The filter comes first: it may be there to keep the arguments from failing.
  @inline(__always)
  private func keepArguments(of call: Call) throws(SQLError) {
    var counts = true
    if let filter = unsafe call.filter.uncounted {
      counts = unsafe try filter.value(frame, &context).isTrue
      store.set(call.firstColumn + call.arguments.count, Value(counts))
    }
    for place in call.arguments.indices {
      let value = counts ? unsafe try call.arguments.value(place, frame, &context) : .null
      store.set(call.firstColumn + place, value)
    }
  }

  private func readPartition() throws(SQLError) -> Bool {
    store.removeAll()
    groupStarts.removeAll(keepingCapacity: true)
    order.reset()
    (row, peers, group, lastRange) = (0, 0..<0, -1, (0, 0))
    if hasPending {
      pending.restore()
      hasPending = false
      _ = try add()
    }
    try readPiece()
    guard store.count > 0 else { return false }
    dropStates()
    for call in calls {
      call.sliding?.reset()
      call.last = nil
    }
    return true
  }

  /// Reads on until the next row is settled, or the partition ends.
  private func readPiece() throws(SQLError) {
    repeat {
      try read(upTo: reach == nil ? .max : store.count + min(max(32, store.count), Self.longestPiece))
      if !isWhole, let reach { settled = try settledCount(reach) } else { settled = store.count }
    } while !isWhole && settled <= row
  }

  private static let longestPiece = 512

  /// Of a partition that goes on, perhaps with peers of its last row.
  private func settledCount(_ reach: WindowReach) throws(SQLError) -> Int {
    let lastGroup = groupStarts.count - 1
    let known = min(reach.usesPeers ? start(ofGroup: lastGroup) : .max, store.count - reach.rowsAhead)
    guard reach.usesFrame else { return known }
    if let order = rangeOrder, range[2] != nil {
      let last = try value(store.count - 1, rangeColumn)
      for other in row..<max(row, known) {
        let end = try store.columns(other, from: rangeColumn + 2, count: 1)[0]
        if !end.isNull, order.compare(last, end) <= 0 { return other }
      }
      return known
    }
    guard window.frame.endFollows else { return known }
    return min(known, window.frame.mode == .rows ? store.count - endDistance : start(ofGroup: lastGroup - endDistance))
  }

  /// Called behind a row of the partition. Frames only move forward; what one that grows has had is copied into its state.
  private func forgetPassed() {
    guard let reach, !reach.needsAllBehind else { return }
    let framed = !reach.usesFrame ? row : window.frame.startMoves ? lastFrame.start : lastFrame.end - 1
    store.forget(before: min(row - reach.rowsBehind, framed))
    // From here on each row's states are made anew.
    if reach.usesFrame, window.frame.mode == .rows, lastFrame.start > 0 { dropStates() }
  }

  private func dropStates() {
    stateArena.reset()
    running = Array(repeating: (-1, -1), count: calls.count)
  }

  private func read(upTo count: Int) throws(SQLError) {
    isWhole = true
    while !isAtEnd {
      guard store.count < count else {
        isWhole = false
        return pending.keep()
      }
      guard try input.next() else {
        isAtEnd = true
        break
      }
      if !(try add()) {
        pending.keep()
        hasPending = true
        break
      }
    }
  }

  private func start(ofGroup number: Int) -> Int {
    number < groupStarts.count ? Int(groupStarts[max(number, 0)]) : store.count
  }

  /// A column of a kept row, valid until the next row is given.
  private func value(_ row: Int, _ column: Int) throws(SQLError) -> Value {
    let value = try store.columns(row, from: column, count: 1)[0]
    return store.hasSpilled ? value.copied(into: arena) : value
  }

  // MARK: Frames

  /// The frame of `row`, without exclusion: rows `start ..< end`.
  private func bounds() throws(SQLError) -> (start: Int, end: Int) {
    let count = store.count
    func position(_ bound: WindowNode.Frame.Bound, _ distance: Int, isStart: Bool) throws(SQLError) -> Int {
      switch (bound, window.frame.mode) {
      case (.unboundedPreceding, _): return 0
      case (.unboundedFollowing, _): return count
      case (.currentRow, .rows): return isStart ? row : row + 1
      case (.currentRow, _): return isStart ? peers.lowerBound : peers.upperBound
      case (.preceding, .range), (.following, .range): return try rangeBound(isStart: isStart)
      case (.preceding, .groups): return self.start(ofGroup: group - distance + (isStart ? 0 : 1))
      case (.following, .groups): return self.start(ofGroup: group + distance + (isStart ? 0 : 1))
      case (.preceding, _): return max(0, min(count, row - distance + (isStart ? 0 : 1)))
      case (.following, _): return max(0, min(count, row + distance + (isStart ? 0 : 1)))
      }
    }
    let start = try position(window.frame.start, startDistance, isStart: true)
    let end = try position(window.frame.end, endDistance, isStart: false)
    lastFrame = (min(start, count), max(min(start, count), end))
    return lastFrame
  }

  /// RANGE with an offset: the first row at or behind where the frame begins, or behind where it ends. Rows whose key is
  /// null have each other for their frame, and are in no other's.
  private func rangeBound(isStart: Bool) throws(SQLError) -> Int {
    guard let order = rangeOrder else { return 0 }
    let wanted = try value(row, rangeColumn + (isStart ? 1 : 2))
    if wanted.isNull { return isStart ? peers.lowerBound : peers.upperBound }
    func isBefore(_ other: Int) throws(SQLError) -> Bool {
      try tick()
      let result = order.compare(try store.columns(other, from: rangeColumn, count: 1)[0], wanted)
      return isStart ? result < 0 : result <= 0
    }
    // Frames move forward, but for a little where months have different lengths.
    var place = isStart ? lastRange.start : lastRange.end
    while place > 0, try !isBefore(place - 1) { place -= 1 }
    while place < store.count, try isBefore(place) { place += 1 }
    if isStart { lastRange.start = place } else { lastRange.end = place }
    return place
  }

  private func isExcluded(_ other: Int) -> Bool {
    switch window.frame.exclusion {
    case nil: false
    case .currentRow: other == row
    case .group: peers.contains(other)
    case .ties: other != row && peers.contains(other)
    }
  }

  /// The rows of a frame that are not excluded, as intervals that are not empty.
  private func included(_ frame: Range<Int>) -> [Range<Int>] {
    let parts: [Range<Int>] =
      switch window.frame.exclusion {
      case nil: [frame]
      case .currentRow: [0..<row, row + 1..<store.count]
      case .group: [0..<peers.lowerBound, peers.upperBound..<store.count]
      case .ties: [0..<peers.lowerBound, row..<row + 1, peers.upperBound..<store.count]
      }
    return parts.map { $0.clamped(to: frame) }.filter { !$0.isEmpty }
  }

  // MARK: Calls

  override func next() throws(SQLError) -> Bool {
    if row >= settled, !isWhole {
      // The input goes on from the row that it gave last.
      pending.restore()
      forgetPassed()
      try readPiece()
    }
    if row >= store.count {
      guard try readPartition() else { return false }
    }
    arena.reset()
    // A frame may be sought over the whole partition, for every row.
    try state.stop.check()
    if row == peers.upperBound {
      group += 1
      peers = row..<start(ofGroup: group + 1)
    }
    var offset = 0
    for number in calls.indices {
      unsafe try Uncounted(calls[number]).use { (call) throws(SQLError) in
        switch call.kind {
        case .aggregate(let function):
          frame[call.slot] = try aggregate(function, call, number, offset)
          offset += call.stateBytes
        case .ranking(let function): frame[call.slot] = try ranking(function, call)
        }
      }
    }
    let columns = try store.columns(row, from: firstSaved, count: saved.count)
    for index in saved.indices { frame[saved[index]] = columns[index] }
    row += 1
    return true
  }

  private func aggregate(
    _ function: AggregateFunction, _ call: Call, _ number: Int, _ offset: Int
  ) throws(SQLError) -> Value {
    let (start, end) = try bounds()
    let isSame = call.last?.rows == start..<end && window.frame.exclusion == nil
    if isSame, let known = call.last?.value { return known }
    let value = try compute(function, call, number, offset, from: start, to: end)
    if isSame { call.arena.reset() }
    call.last = (start..<end, isSame ? value.copied(into: call.arena) : nil)
    return value
  }

  private func compute(
    _ function: AggregateFunction, _ call: Call, _ number: Int, _ offset: Int, from start: Int, to end: Int
  ) throws(SQLError) -> Value {
    let memory = unsafe stateMemory + offset
    if let sliding = call.sliding, end - start > WindowSource.narrowFrame {
      return unsafe try sliding.value(over: start..<end, &context) { (other, state, context) throws(SQLError) in
        try unsafe add(other, to: state, function, call, &context)
      }
    }
    let known = running[number]
    var from = start
    if window.frame.exclusion == nil, known.start == start, known.end <= end, known.start >= 0 {
      from = known.end
    } else {
      unsafe memory.initializeMemory(as: UInt8.self, repeating: 0, count: call.stateBytes)
      unsafe function.initialize(memory)
    }
    for other in from..<max(from, end) where !isExcluded(other) {
      try unsafe add(other, to: memory, function, call, &context)
    }
    running[number] = (start, end)
    return try unsafe function.finish(memory, &context)
  }

  /// A frame of so few rows is quicker computed anew.
  private static let narrowFrame = 8

  /// Adds the kept row `other` to an aggregate's state, if it counts.
  private func add(
    _ other: Int, to state: UnsafeMutableRawPointer, _ function: AggregateFunction, _ call: Call,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    try tick()
    if call.filter != nil, try !value(other, call.firstColumn + call.arguments.count).isTrue { return }
    let arguments = try store.columns(other, from: call.firstColumn, count: call.arguments.count)
    if function.isStrict, (0..<arguments.count).contains(where: { arguments[$0].isNull }) { return }
    try unsafe function.accumulate(state, arguments, &context)
  }

  private func ranking(_ function: WindowFunction, _ call: Call) throws(SQLError) -> Value {
    let count = store.count
    func argument(_ index: Int, of other: Int) throws(SQLError) -> Value { try value(other, call.firstColumn + index) }
    switch function {
    case .rowNumber: return Value(row + 1)
    case .rank: return Value(peers.lowerBound + 1)
    case .denseRank: return Value(group + 1)
    case .percentRank: return Value(count > 1 ? Double(peers.lowerBound) / Double(count - 1) : 0)
    case .cumeDist: return Value(Double(peers.upperBound) / Double(count))
    case .ntile:
      let buckets = try argument(0, of: row)
      if buckets.isNull { return .null }
      guard buckets.int > 0 else {
        throw SQLError(SQLState(rawValue: "22014"), "argument of ntile must be greater than zero")
      }
      let n = Int(buckets.int)
      let (size, extra) = count.quotientAndRemainder(dividingBy: n)
      let boundary = extra * (size + 1)
      return Value(row < boundary ? row / (size + 1) + 1 : extra + (size == 0 ? 0 : (row - boundary) / size) + 1)
    case .lag, .lead:
      let offset = call.arguments.count > 1 ? try argument(1, of: row) : Value(1)
      if offset.isNull { return .null }
      let distance = Int(clamping: offset.int)
      let (target, overflow) =
        function == .lag ? row.subtractingReportingOverflow(distance) : row.addingReportingOverflow(distance)
      if !overflow, target >= 0, target < count { return try argument(0, of: target) }
      return call.arguments.count > 2 ? try argument(2, of: row) : .null
    case .firstValue, .lastValue, .nthValue:
      let (start, end) = try bounds()
      if window.frame.exclusion == nil, function != .nthValue {
        guard start < end else { return .null }
        return try argument(0, of: function == .firstValue ? start : end - 1)
      }
      let parts = included(start..<end)
      switch function {
      case .firstValue: return parts.isEmpty ? .null : try argument(0, of: parts[0].lowerBound)
      case .lastValue: return parts.isEmpty ? .null : try argument(0, of: parts[parts.count - 1].upperBound - 1)
      default:
        let n = try argument(1, of: row)
        if n.isNull { return .null }
        guard n.int > 0 else {
          throw SQLError(SQLState(rawValue: "22016"), "argument of nth_value must be greater than zero")
        }
        var left = n.int - 1
        for part in parts {
          if left < part.count { return try argument(0, of: part.lowerBound + Int(left)) }
          left -= Int64(part.count)
        }
        return .null
      }
    }
  }

  override func close() {
    input.close()
    groupStarts = []
    store.removeAll()
  }
}
