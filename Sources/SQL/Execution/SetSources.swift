internal import Platform
internal import Syntax
internal import Values

/// A common table's rows, computed as its readers ask for them.
final class CommonTable {
  private enum Body {
    case query(RowSource, [CompiledExpression])
    case modification(ModificationRunner)
  }
  private let body: Body
  private let context: EvaluatingSource
  private let width: Int
  private unowned let state: ExecutionState
  private var rows: KeptRows?
  /// The room of the last run, where that had little.
  private var spare: KeptRows?
  private var isComplete = false
  private let values: ValueBuffer
  /// What it reads of the queries around, and what was there when its rows were computed.
  private let reads: [FrameSlot]
  let recursions: Set<Int>
  private lazy var seen = RowStore(width: reads.count, limitBytes: .max)
  let isModification: Bool

  init(_ table: PlannedCommonTable, _ state: ExecutionState) throws(SQLError) {
    self.state = state
    reads = table.reads
    recursions = table.recursions
    // A subquery may be the first to ask for the rows, in the middle of an expression.
    let nested = state.nestedBase()
    (context, body) = try state.building(over: nested) { () throws(SQLError) -> (EvaluatingSource, Body) in
      let source = EvaluatingSource(state)
      switch table.body {
      case .query(let plan, let columns):
        return (source, .query(try SourceBuilder(state).build(plan), try compile(columns)))
      case .modification(let modification):
        return (source, .modification(try ModificationRunner(modification, state)))
      }
    }
    switch table.body {
    case .query(_, let columns):
      width = columns.count
      isModification = false
    case .modification(let modification):
      width = modification.bound.returning.count
      isModification = true
    }
    values = ValueBuffer(width)
  }

  /// Before an execution, and after it: ends the query, if it is under way.
  func forget() {
    if rows != nil, !isComplete, case .query(let source, _) = body { source.close() }
    rows = nil
    isComplete = false
  }

  /// After an execution, when nobody has values of its rows any more.
  func end() {
    if let rows, rows.isSmall { spare = rows }
    forget()
  }

  /// The rows so far, for whoever begins to read them: anew, where the row around is another one.
  func begin() throws(SQLError) -> KeptRows {
    if !reads.isEmpty,
      seen.count == 0 || reads.indices.contains(where: { !seen.value(0, $0).isIdentical(to: state.frame[reads[$0]]) })
    {
      forget()
      seen.removeAll()
      seen.append(state.frame, reads)
    }
    if let rows { return rows }
    try StackGuard.check()
    let rows = state.makeKeptRows(width: width, reusing: spare.take())
    self.rows = rows
    context.refresh()
    if case .query(let source, _) = body { try source.open() }
    return rows
  }

  /// Whether there is a row `row`, which is computed if need be.
  func has(_ row: Int) throws(SQLError) -> Bool {
    let rows: KeptRows
    if let known = self.rows { rows = known } else { rows = try begin() }
    while rows.count <= row {
      if isComplete { return false }
      // It may read another, and so on.
      try StackGuard.check()
      switch body {
      case .query(let source, let columns):
        guard try source.next() else {
          isComplete = true
          source.close()
          return false
        }
        context.arena.reset()
        for index in columns.indices {
          unsafe values[index] = try columns[index].value(state.frame, &context.context)
        }
        unsafe try rows.add(values.buffer)
      case .modification(let runner):
        isComplete = true
        _ = unsafe try runner.run { (values) throws(SQLError) in unsafe try rows.add(values) }
      }
    }
    return true
  }

  /// Runs to the end: a modification that nobody reads is made all the same.
  func complete() throws(SQLError) { _ = try has(.max) }
}

/// Reads a common table.
final class CommonSource: RowSource {
  private let table: Int
  private let slots: [FrameSlot]
  private var reader: KeptReader?
  private var row = 0
  init(_ state: ExecutionState, _ table: Int, _ slots: [FrameSlot]) {
    self.table = table
    self.slots = slots
    super.init(state)
  }
  override func open() throws(SQLError) {
    row = 0
    reader = nil
  }
  override func next() throws(SQLError) -> Bool {
    let common = state.commons[table]
    let reader: KeptReader
    if let known = self.reader { reader = known } else { reader = KeptReader(try common.begin()) }
    self.reader = reader
    guard try common.has(row) else { return false }
    try tick()
    try reader.load(row, frame, slots)
    row += 1
    return true
  }
  override func close() { reader = nil }
}

/// WITH RECURSIVE: the initial rows, then the step over the rows of the last round until it adds none.
final class RecursiveSource: EvaluatingSource {
  private let node: RecursiveNode
  private let initial: RowSource
  private let step: RowSource
  private let initialColumns: [CompiledExpression]
  private let stepColumns: [CompiledExpression]
  private var seen: SpillingSet?
  private let values: ValueBuffer
  private var round: KeptRows
  private var isStepping = false
  private var rounds = 0

  init(
    _ state: ExecutionState, _ node: RecursiveNode, _ initial: RowSource, _ step: RowSource
  ) throws(SQLError) {
    self.node = node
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
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    if node.distinct { seen = SpillingSet(node.initialColumns.map(\.type), state) }
    round = state.makeKeptRows(width: node.slots.count)
    isStepping = false
    rounds = 0
    try initial.open()
  }
  override func next() throws(SQLError) -> Bool {
    while true {
      let source = isStepping ? step : initial
      let columns = isStepping ? stepColumns : initialColumns
      while try source.next() {
        arena.reset()
        unsafe try columns.evaluate(frame, &context, into: values)
        if let seen, try !seen.insert(values) { continue }
        unsafe try round.add(values.buffer)
        for index in node.slots.indices { frame[node.slots[index]] = values[index] }
        return true
      }
      source.close()
      guard round.count > 0 else { return false }
      try tick()
      // A deep recursion has a row or two in each round: two stores take turns.
      round = unsafe state.working.updateValue(round, forKey: node.id) ?? state.makeKeptRows(width: node.slots.count)
      round.removeAll()
      isStepping = true
      rounds += 1
      for subplan in state.subplans { subplan.beginRound(of: node.id) }
      for common in state.commons where common.recursions.contains(node.id) { common.forget() }
      try step.open()
    }
  }
  override func close() {
    initial.close()
    step.close()
    seen = nil
    unsafe state.working[node.id] = nil
  }
}

/// The rows of the last round of a recursion.
final class WorkingSource: RowSource {
  private let id: Int
  private let slots: [FrameSlot]
  private var row = 0
  private var count = 0
  private var reader: KeptReader?
  init(_ state: ExecutionState, _ id: Int, _ slots: [FrameSlot]) {
    self.id = id
    self.slots = slots
    super.init(state)
  }
  override func open() throws(SQLError) {
    row = 0
    let rows = unsafe state.working[id]
    count = rows?.count ?? 0
    reader = rows.map { KeptReader($0) }
  }
  override func next() throws(SQLError) -> Bool {
    guard let reader, row < count else { return false }
    try tick()
    try reader.load(row, frame, slots)
    row += 1
    return true
  }
  override func close() { reader = nil }
}
