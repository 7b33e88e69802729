internal import Platform
internal import Syntax
internal import Values

/// The first rows of an order: a heap of as many as are wanted, the last of them on top. A heap that outgrows work_mem becomes
/// a sorted run on disk, and another is begun; the limit above then ends their merge.
///
/// Rows that come against the order, as when the newest of a table are wanted, would each sink through the whole heap. Then it is
/// sorted, last row first, and used as a ring: the place that the last row leaves is the one for a new first row.
final class TopNSource: EvaluatingSource {
  /// How many rows of a ring a new one may pass on average. More are no cheaper than a heap.
  private static let stepsForRow = 2

  private let input: RowSource
  private let layout: SortLayout
  private let saved: [FrameSlot]
  private let count: CompiledExpression
  private let offset: CompiledExpression?
  private var store: RowStore
  private var heap: [Int32] = []
  private var sequence: [Int] = []
  private var isRing = false
  /// Where in `heap` the last row is: nought unless it is a ring.
  private var topPlace = 0
  private var ringStepsLeft = 0
  private var ringsGivenUp = 0
  /// Of the rows that have entered the full heap one after another: how many they are, and when the latest arrived.
  private var streak = (count: 0, arrived: 0)
  private var position = 0
  private var wanted = 0
  private var isFilled = false
  private var runs: SpilledRuns?
  private var report: String?

  init(
    _ state: ExecutionState, _ input: RowSource, _ keys: [SortKey], _ saved: [FrameSlot], count: TypedExpression,
    offset: TypedExpression?
  ) throws(SQLError) {
    self.input = input
    self.saved = saved
    layout = try SortLayout(keys, state, saved: saved)
    self.count = try CompiledExpression(count)
    self.offset = try offset.map { (e) throws(SQLError) in try CompiledExpression(e) }
    store = RowStore(width: layout.computedCount + saved.count, limitBytes: state.services.workMemoryBytes)
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    emptyHeap()
    (runs, report) = (nil, nil)
    position = 0
    isFilled = false
    arena.reset()
    let n = unsafe try LimitSource.number(count, "LIMIT", frame, &context) ?? .max
    let skip = unsafe try LimitSource.number(offset, "OFFSET", frame, &context) ?? 0
    let (sum, overflow) = n.addingReportingOverflow(skip)
    wanted = overflow ? .max : Int(sum)
    try input.open()
  }

  /// Whether kept row `a` comes after `b`.
  private func isAfter(_ a: Int32, _ b: Int32) -> Bool {
    let result = unsafe Uncounted(store).use { layout.compare($0, Int(a), Int(b)) }
    return result == 0 ? sequence[Int(a)] > sequence[Int(b)] : result > 0
  }

  private func keepRow() throws(SQLError) {
    unsafe try Uncounted(store).use { (store) throws(SQLError) in
      unsafe try layout.append(store, frame, saved, &context)
    }
  }

  private func fill() throws(SQLError) {
    isFilled = true
    var arrived = 0
    while wanted > 0, try input.next() {
      arena.reset()
      arrived += 1
      try tick()
      if heap.count < wanted {
        try keepRow()
        sequence.append(arrived)
        heap.append(Int32(store.count - 1))
        siftUp(heap.count - 1)
        if store.isCheckDue {
          try state.services.checkInterrupt()
          if store.isOverLimit { try spill() }
        }
        continue
      }
      let top = Int(heap[topPlace])
      // Nearly every row is refused by its first key.
      let value = unsafe try layout.expressions.value(0, frame, &context)
      let first = layout.orders[0].compare(value, store.value(top, layout.columns[0]))
      guard try first == 0 ? isBefore(byLaterKeys: top) : first < 0 else { continue }
      try replaceTop(arrived)
    }
    finish(input)
    guard let runs else { return try sortHeap() }
    if !heap.isEmpty { try spill() }
    try runs.begin()
    report = "Sort Method: external merge  Disk: \(max(1, runs.sizeBytes >> 10))kB"
  }

  /// Whether the frame's row comes before a kept one that has the same first key.
  private func isBefore(byLaterKeys row: Int) throws(SQLError) -> Bool {
    unsafe try layout.compare(frame, store, row, from: 1, &context).result < 0
  }

  private func sortHeap() throws(SQLError) { try heap.sortUnlessStopped { isAfter($1, $0) } }

  private func emptyHeap() {
    store.removeAll()
    (heap, sequence) = ([], [])
    (isRing, topPlace, ringsGivenUp) = (false, 0, 0)
    streak = (count: 0, arrived: 0)
  }

  private func spill() throws(SQLError) {
    if runs == nil { runs = try layout.runs(of: store, state) }
    try sortHeap()
    try runs?.add(store, heap)
    emptyHeap()
  }

  /// Puts the frame's row in the place of the heap's top if it comes before it.
  private func replaceTop(_ arrived: Int) throws(SQLError) {
    try keepRow()
    sequence.append(arrived)
    let row = Int32(store.count - 1)
    guard isAfter(heap[topPlace], row) else {
      store.dropLast()
      sequence.removeLast()
      return
    }
    if isRing { enterRing(row) } else { try enterHeap(row, arrived) }
    // Rows that left the heap stay in the store until they are many.
    let isFull = unsafe Uncounted(store).use { $0.isCheckDue && $0.isOverLimit }
    if isFull, store.count < 2 * wanted { return try spill() }
    if isFull || store.count > 4 * wanted + 1024 { compact() }
  }

  private func enterHeap(_ row: Int32, _ arrived: Int) throws(SQLError) {
    heap[0] = row
    siftDown(0)
    streak = (count: arrived == streak.arrived + 1 ? streak.count + 1 : 1, arrived: arrived)
    // Beside so many, a sort counts little even if it is in vain; after one that was, twice as many must come.
    guard streak.count >> ringsGivenUp > 4 * heap.count + 16 else { return }
    try sortHeap()
    heap.reverse()
    (isRing, ringStepsLeft) = (true, heap.count)
    streak.count = 0
  }

  private func enterRing(_ row: Int32) {
    var place = topPlace
    topPlace = place + 1 == heap.count ? 0 : place + 1
    ringStepsLeft += Self.stepsForRow
    while place != topPlace {
      let next = (place == 0 ? heap.count : place) - 1
      guard isAfter(row, heap[next]) else { break }
      heap[place] = heap[next]
      place = next
      ringStepsLeft -= 1
    }
    heap[place] = row
    guard ringStepsLeft < 0 else { return }
    // Sorted rows that begin with the last are a heap.
    heap = Array(heap[topPlace...]) + Array(heap[..<topPlace])
    ringsGivenUp += 1
    (isRing, topPlace) = (false, 0)
  }

  private func compact() {
    let fresh = RowStore(width: store.width, limitBytes: store.limitBytes)
    var kept: [Int] = []
    for (index, row) in heap.enumerated() {
      let target = fresh.addRow()
      for column in 0..<store.width { fresh.set(target, column, store.value(Int(row), column)) }
      kept.append(sequence[Int(row)])
      heap[index] = Int32(target)
    }
    store = fresh
    sequence = kept
  }

  private func siftUp(_ start: Int) {
    var child = start
    while child > 0 {
      let parent = (child - 1) / 2
      guard isAfter(heap[child], heap[parent]) else { return }
      heap.swapAt(child, parent)
      child = parent
    }
  }
  private func siftDown(_ start: Int) {
    var parent = start
    while true {
      var child = 2 * parent + 1
      guard child < heap.count else { return }
      if child + 1 < heap.count, isAfter(heap[child + 1], heap[child]) { child += 1 }
      guard isAfter(heap[child], heap[parent]) else { return }
      heap.swapAt(child, parent)
      parent = child
    }
  }

  override func next() throws(SQLError) -> Bool {
    if !isFilled { try fill() }
    if let runs { return try runs.next(frame, saved, from: layout.computedCount) }
    guard position < heap.count else { return false }
    store.load(Int(heap[position]), frame, saved, from: layout.computedCount)
    position += 1
    return true
  }
  override func close() {
    input.close()
    emptyHeap()
    runs = nil
  }
  override var told: [String] { report.map { [$0] } ?? [] }
}
