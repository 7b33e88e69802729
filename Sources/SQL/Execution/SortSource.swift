internal import Syntax
internal import Values

/// The keys of a sort: each is a saved slot, or computed and kept in front of them.
/// A class, since a copy would count each of its lists.
final class SortLayout {
  let expressions: [CompiledExpression]
  let orders: [KeyOrder]
  /// The column of the kept row that holds each key.
  let columns: [Int]
  /// How many keys are computed: they come first in the kept row.
  let computedCount: Int
  private let computed: [Int]

  init(_ keys: [SortKey], _ state: ExecutionState, saved: [FrameSlot]) throws(SQLError) {
    expressions = try state.compile(keys.map(\.expression))
    orders = keys.map { KeyOrder($0) }
    let computed = keys.indices.filter { keys[$0].expression.columnSlot.map { !saved.contains($0) } ?? true }
    (self.computed, computedCount) = (computed, computed.count)
    columns = keys.indices.map { index in
      computed.firstIndex(of: index) ?? computed.count + saved.firstIndex(of: keys[index].expression.columnSlot!)!
    }
  }

  /// Adds the frame's row to `store`: computed keys, then the saved slots.
  @inline(__always)
  func append(
    _ store: RowStore, _ frame: Frame, _ saved: [FrameSlot], _ context: inout EvaluationContext
  ) throws(SQLError) {
    if computedCount == 0 {
      store.append(frame, saved)
      return
    }
    let row = store.addRow()
    for (column, key) in computed.enumerated() {
      store.set(row, column, unsafe try expressions.value(key, frame, &context))
    }
    for (column, slot) in saved.enumerated() { store.set(row, computedCount + column, frame[slot]) }
  }

  @inline(__always)
  func compare(_ store: RowStore, _ a: Int, _ b: Int) -> Int {
    for index in orders.indices {
      let result = orders[index].compare(store.value(a, columns[index]), store.value(b, columns[index]))
      if result != 0 { return result }
    }
    return 0
  }

  /// How the frame's row compares with a kept one by the keys from `first` on, and which of them decides.
  @inline(__always)
  func compare(
    _ frame: Frame, _ store: RowStore, _ row: Int, from first: Int = 0, _ context: inout EvaluationContext
  ) throws(SQLError) -> (result: Int, key: Int) {
    for key in first..<orders.count {
      let value = unsafe try expressions.value(key, frame, &context)
      let result = orders[key].compare(value, store.value(row, columns[key]))
      if result != 0 { return (result, key) }
    }
    return (0, orders.count)
  }

  /// A file for sorted runs of rows like those of `store`.
  func runs(of store: RowStore, _ state: ExecutionState) throws(SQLError) -> SpilledRuns {
    try SpilledRuns(state.services.temporaryFile(), orders, columns: columns, width: store.width)
  }

  /// The rows of `store` in order; equal ones stay in the order in which they came.
  func sorted(_ store: RowStore) throws(SQLError) -> [Int32] {
    try RowOrder.sorted(store, by: orders, columns: columns)
  }
}

/// Sorts its input: in memory, and in sorted runs on disk once the rows need more than work_mem.
///
/// An input that is in the order of the first keys is sorted part by part: each ends where those keys change, and is given
/// before the next is read. The first row of the next part waits meanwhile, and goes back into the frame, where the input may
/// look for it.
///
/// Under a LIMIT, a part that grows to several times the rows that are still wanted is cut down to those. From then on it takes
/// only rows that come before the last of them.
final class SortSource: EvaluatingSource {
  /// Fewer are not worth a sort of their own.
  private static let leastRowsCutOff = 256

  private let input: RowSource
  private let layout: SortLayout
  private let saved: [FrameSlot]
  private let presorted: Int
  private let store: RowStore
  /// The row that ended the part.
  private let waiting: RowStore
  private let inputRow: InputRow?
  private var order: [Int32] = []
  private var position = 0
  private var runs: SpilledRuns?
  private var isFilled = false
  private var isOver = false
  private var sortedCount = 0
  private var limit = Int.max
  /// Parts are not ended before they have so many rows: sorting some small groups together costs no more. The first ones are
  /// short, since a LIMIT may want no others.
  private var leastRows: Int { min(32, 1 + sortedCount / 4) }

  init(
    _ state: ExecutionState, _ input: RowSource, _ keys: [SortKey], _ saved: [FrameSlot], presorted: Int = 0
  ) throws(SQLError) {
    self.input = input
    self.saved = saved
    self.presorted = presorted
    layout = try SortLayout(keys, state, saved: saved)
    store = RowStore(width: layout.computedCount + saved.count, limitBytes: state.services.workMemoryBytes)
    waiting = RowStore(width: store.width, limitBytes: .max)
    inputRow = presorted > 0 ? InputRow(state.frame, saved) : nil
    super.init(state)
  }
  override func limit(to rows: Int) { limit = rows }

  override func open() throws(SQLError) {
    beginSorting()
    try input.open()
  }

  /// Opens it where its input is open already.
  func beginSorting() {
    refresh()
    waiting.removeAll()
    (isFilled, isOver) = (false, false)
    (report, parts, sortedCount) = (nil, 0, 0)
  }

  private func fill() throws(SQLError) {
    isFilled = true
    store.removeAll()
    (order, position, runs) = ([], 0, nil)
    if waiting.count > 0 {
      inputRow?.restore()
      move(0, of: waiting, to: store)
    }
    isOver = true
    let wanted = max(1, limit - sortedCount)
    var isCut = false
    while try input.next() {
      arena.reset()
      if isCut, case let last = unsafe try layout.compare(frame, store, wanted - 1, &context), last.result >= 0 {
        // All that follow are too late as well.
        if last.key < presorted { break }
        try tick()
        continue
      }
      unsafe try layout.append(store, frame, saved, &context)
      try tick()
      if presorted > 0, !isCut, store.count > leastRows, beginsPart() {
        waiting.removeAll()
        move(store.count - 1, of: store, to: waiting)
        store.dropLast()
        inputRow?.keep()
        isOver = false
        break
      }
      guard store.isCheckDue else { continue }
      try state.services.checkInterrupt()
      let isFull = store.isOverLimit
      if isFull ? store.count / 2 >= wanted : (store.count - Self.leastRowsCutOff) / 4 >= wanted {
        try cut(to: wanted)
        isCut = true
      } else if isFull {
        try spill()
        isCut = false
      }
    }
    if isOver { finish(input) }
    if runs == nil {
      order = store.count == 1 ? [0] : try layout.sorted(store)
      sortedCount += store.count
    } else {
      if store.count > 0 { try spill() }
      try runs!.begin()
    }
    if state.isInstrumented { note() }
  }

  /// Whether the last row differs from the one before it in a key that the input is in the order of.
  private func beginsPart() -> Bool {
    let (last, before) = (store.count - 1, store.count - 2)
    for index in 0..<presorted {
      let column = layout.columns[index]
      if layout.orders[index].compare(store.value(last, column), store.value(before, column)) != 0 { return true }
    }
    return false
  }

  private func move(_ row: Int, of source: RowStore, to target: RowStore) {
    let place = target.addRow()
    for column in 0..<source.width { target.set(place, column, source.value(row, column)) }
  }

  /// Keeps the first rows, in their order.
  private func cut(to count: Int) throws(SQLError) {
    let kept = RowStore(width: store.width, limitBytes: .max)
    for row in try layout.sorted(store).prefix(count) { move(Int(row), of: store, to: kept) }
    store.removeAll()
    for row in 0..<count { move(row, of: kept, to: store) }
  }

  private func spill() throws(SQLError) {
    if runs == nil { runs = try layout.runs(of: store, state) }
    try runs!.add(store, try layout.sorted(store))
    store.removeAll()
  }

  override func next() throws(SQLError) -> Bool {
    while true {
      if !isFilled { try fill() }
      if let runs {
        if try runs.next(frame, saved, from: layout.computedCount) { return true }
      } else if position < order.count {
        store.lookAhead(from: position, in: order)
        store.load(Int(order[position]), frame, saved, from: layout.computedCount)
        position += 1
        return true
      }
      if isOver { return false }
      isFilled = false
    }
  }
  override func close() {
    input.close()
    store.removeAll()
    waiting.removeAll()
    order = []
    runs = nil
  }

  override var told: [String] { report.map { [$0] } ?? [] }
  private var report: String?
  private var parts = 0
  private func note() {
    parts += 1
    let (method, space, bytes) =
      runs.map { ("external merge", "Disk", Int(clamping: $0.sizeBytes)) } ?? ("quicksort", "Memory", store.usedBytes)
    report = "Sort Method: \(method)  \(space): \(max(1, bytes >> 10))kB"
    if presorted > 0 { report? += "  Parts: \(parts)" }
  }
}
