internal import Platform
internal import Syntax
internal import Values

/// What a recursion has added in its last round, while it runs.
final class LastRound {
  @safe @exclusivity(unchecked) var rows: KeptRows?
}

/// WITH RECURSIVE: the initial rows, then the step over the rows of the last round until it adds none.
final class RecursiveSource: EvaluatingSource {
  private let node: RecursiveNode
  private let slots: [FrameSlot]
  private let initial: RowSource
  private let step: RowSource
  private let initialColumns: [CompiledExpression]
  private let stepColumns: [CompiledExpression]
  private var seen: SpillingSet?
  private let values: ValueBuffer
  private var round: KeptRows
  private let last: LastRound
  /// The common tables that read the last round.
  private let readers: [Int]
  private var isStepping = false

  init(
    _ state: ExecutionState, _ node: RecursiveNode, _ initial: RowSource, _ step: RowSource
  ) throws(SQLError) {
    (self.node, slots) = (node, node.slots)
    self.initial = initial
    self.step = step
    initialColumns = try compile(node.initialColumns)
    stepColumns = try compile(node.stepColumns)
    if node.distinct {
      for column in node.initialColumns where ValueOrder(column.type.id) == nil {
        throw SQLError(
          .undefinedFunction, "could not identify an equality operator for type \(column.type.description)")
      }
    }
    values = ValueBuffer(node.slots.count)
    round = state.makeKeptRows(width: node.slots.count)
    last = state.lastRound(of: node.id)
    readers = state.plan.commonTables.indices.filter { state.plan.commonTables[$0].recursions.contains(node.id) }
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    if node.distinct { seen = SpillingSet(node.initialColumns.map(\.type), state) }
    round = state.makeKeptRows(width: node.slots.count)
    isStepping = false
    try initial.open()
  }
  override func next() throws(SQLError) -> Bool {
    while true {
      while try isStepping ? step.next() : initial.next() {
        arena.reset()
        if isStepping {
          unsafe try stepColumns.evaluate(frame, &context, into: values)
        } else {
          unsafe try initialColumns.evaluate(frame, &context, into: values)
        }
        if unsafe try seen.uncounted?.use({ (seen) throws(SQLError) in try seen.insert(values) }) == false { continue }
        unsafe try Uncounted(round).use { (round) throws(SQLError) in unsafe try round.add(values.buffer) }
        for index in slots.indices { frame[slots[index]] = values[index] }
        return true
      }
      if isStepping { step.close() } else { initial.close() }
      guard round.count > 0 else { return false }
      try beginRound()
    }
  }

  private func beginRound() throws(SQLError) {
    try tick()
    // A deep recursion has a row or two in each round: two stores take turns.
    (round, last.rows) = (last.rows ?? state.makeKeptRows(width: slots.count), round)
    round.removeAll()
    isStepping = true
    for place in state.subplans.indices { state.subplans[place].beginRound(of: node.id) }
    for place in readers { state.commons[place].forget() }
    try step.open()
  }

  override func close() {
    initial.close()
    step.close()
    seen = nil
    last.rows = nil
  }
}

/// The rows of the last round of a recursion.
final class WorkingSource: RowSource {
  private let last: LastRound
  private let slots: [FrameSlot]
  private var row = 0
  private var count = 0
  /// Only for rows that are in a file.
  private var reader: KeptReader?
  init(_ state: ExecutionState, _ id: Int, _ slots: [FrameSlot]) {
    last = state.lastRound(of: id)
    self.slots = slots
    super.init(state)
  }
  override func open() throws(SQLError) {
    (row, count, reader) = (0, 0, nil)
    unsafe last.rows.uncounted?.use { rows in
      count = rows.count
      if rows.hasSpilled { reader = KeptReader(rows) }
    }
  }
  override func next() throws(SQLError) -> Bool {
    guard row < count else { return false }
    try tick()
    if let reader {
      try reader.load(row, frame, slots)
    } else {
      guard let rows = unsafe last.rows.uncounted else { return false }
      let values = unsafe try rows.use { (rows) throws(SQLError) in try rows.columns(row, from: 0, count: slots.count) }
      for index in slots.indices { frame[slots[index]] = values[index] }
    }
    row += 1
    return true
  }
  override func close() { (count, reader) = (0, nil) }
}
