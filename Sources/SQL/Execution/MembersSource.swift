internal import Syntax
internal import Values

// The rows of a table that lie in its partitions or children. All members write their rows to the same slots.

/// The members that the conditions leave, when the statement runs.
class MembersSource: EvaluatingSource {
  final let plan: MembersPlan
  fileprivate final let inputs: [RowSource]
  private final let pruners: [PartitionPruner]
  /// The places of the members that are read.
  fileprivate final var left: [Int] = []
  /// Those that it was opened with before, for other rows around it: they may have been left at their first row.
  private final var earlier: Set<Int> = []

  init(_ state: ExecutionState, _ plan: MembersPlan, _ inputs: [RowSource]) throws(SQLError) {
    self.plan = plan
    self.inputs = inputs
    var pruners: [PartitionPruner] = []
    for pruning in plan.pruning { pruners.append(try PartitionPruner(pruning)) }
    self.pruners = pruners
    super.init(state)
  }

  fileprivate final func choose() throws(SQLError) {
    refresh()
    guard !pruners.isEmpty else {
      if left.isEmpty { left = Array(inputs.indices) }
      return
    }
    arena.reset()
    if !isFirstOpening { earlier.formUnion(left) }
    var places: [Set<Int>] = []
    for pruner in pruners { places.append(unsafe try pruner.places(frame, &context)) }
    left = inputs.indices.filter { part in
      plan.parts[part].tests.allSatisfy { places[$0.pruning].contains($0.place) }
    }
  }

  /// The members that the whole statement did not need, for EXPLAIN ANALYZE.
  final var removed: Set<Int> {
    guard !plan.pruning.isEmpty, plan.pruning.allSatisfy(\.isInitial) else { return [] }
    return Set(inputs.indices).subtracting(left)
  }
  override var told: [String] { removed.isEmpty ? [] : ["Subplans Removed: \(removed.count)"] }

  override func close() {
    for place in left { inputs[place].close() }
    for place in earlier { inputs[place].close() }
    earlier = []
  }
}

/// One member after another.
final class AppendedMembersSource: MembersSource {
  private static let mostKeptOpen = 64
  private var position = 0

  override func open() throws(SQLError) {
    try choose()
    position = 0
    if let first = left.first { try inputs[first].open() }
  }

  override func next() throws(SQLError) -> Bool {
    while position < left.count {
      let input = inputs[left[position]]
      if try input.next() { return true }
      leaveMember()
      position += 1
      if position < left.count { try inputs[left[position]].open() }
    }
    return false
  }

  /// A few scans keep their cursors for the next row around. Sorts, hash tables and lists would all take their memory at once.
  private func leaveMember() {
    let place = left[position]
    if inputs.count <= Self.mostKeptOpen, case .scan(let scan) = plan.parts[place].plan.kind, scan.path.listing == nil,
      scan.path.nearest == nil
    {
      finish(inputs[place])
    } else {
      inputs[place].close()
    }
  }

  override var isCountable: Bool { inputs.allSatisfy(\.isCountable) }

  override func countRows() throws(SQLError) -> Int {
    var count = 0
    while position < left.count {
      count += try inputs[left[position]].countRows()
      leaveMember()
      position += 1
      if position < left.count { try inputs[left[position]].open() }
    }
    return count
  }
}

/// Members whose rows come in order, merged.
final class MergedMembersSource: MembersSource {
  private let keys: [(expression: CompiledExpression, order: KeyOrder)]
  /// The next row of each member: what is read above, and behind it the keys.
  private let rows: [RowStore]
  /// The members that have a next row, the one whose row comes first last.
  private var queue: [Int] = []
  /// The member whose row was given last.
  private var current: Int?

  override init(_ state: ExecutionState, _ plan: MembersPlan, _ inputs: [RowSource]) throws(SQLError) {
    var keys: [(expression: CompiledExpression, order: KeyOrder)] = []
    for key in plan.order { keys.append((try CompiledExpression(key.expression), KeyOrder(key))) }
    self.keys = keys
    rows = inputs.map { _ in RowStore(width: plan.saved.count + plan.order.count, limitBytes: .max) }
    try super.init(state, plan, inputs)
  }

  override func open() throws(SQLError) {
    try choose()
    queue.removeAll(keepingCapacity: true)
    current = nil
    for place in left {
      try inputs[place].open()
      try fetch(place)
    }
  }

  /// Takes the next row of a member, and puts the member where it belongs.
  private func fetch(_ place: Int) throws(SQLError) {
    guard try inputs[place].next() else { return }
    let store = rows[place]
    store.removeAll()
    let row = store.addRow()
    for (column, slot) in plan.saved.enumerated() { store.set(row, column, frame[slot]) }
    arena.reset()
    for index in keys.indices {
      store.set(row, plan.saved.count + index, unsafe try keys[index].expression.value(frame, &context))
    }
    var (low, high) = (0, queue.count)
    while low < high {
      let middle = (low + high) / 2
      if precedes(place, queue[middle]) { low = middle + 1 } else { high = middle }
    }
    queue.insert(place, at: low)
  }

  private func precedes(_ a: Int, _ b: Int) -> Bool {
    for index in keys.indices {
      let column = plan.saved.count + index
      let result = keys[index].order.compare(rows[a].value(0, column), rows[b].value(0, column))
      if result != 0 { return result < 0 }
    }
    return a < b
  }

  override func next() throws(SQLError) -> Bool {
    if let current { try fetch(current) }
    current = queue.popLast()
    guard let current else { return false }
    rows[current].load(0, frame, plan.saved)
    return true
  }
}
