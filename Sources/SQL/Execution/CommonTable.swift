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
  /// Tells its rows from those that it has forgotten.
  private(set) var run = 0
  private let values: ValueBuffer
  /// What it reads of the queries around, and what was there when its rows were computed.
  private let reads: [FrameSlot]
  private lazy var seen = RowStore(width: reads.count, limitBytes: .max)
  /// The same, not copied: a query that is read in part may still have them in its slots.
  private lazy var lent = ValueBuffer(reads.count)
  let isModification: Bool

  init(_ table: PlannedCommonTable, _ state: ExecutionState) throws(SQLError) {
    self.state = state
    reads = table.reads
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
    run &+= 1
  }

  /// After an execution, when nobody has values of its rows any more.
  func end() {
    if let rows, rows.isSmall { spare = rows }
    forget()
  }

  /// The rows so far, for whoever begins to read them: anew, where the row around is another one.
  func begin() throws(SQLError) -> KeptRows {
    if !reads.isEmpty, seen.count == 0 || reads.indices.contains(where: hasChanged) {
      forget()
      seen.removeAll()
      seen.append(state.frame, reads)
    }
    if let rows { return rows }
    try StackGuard.check()
    for place in reads.indices { lent[place] = state.frame[reads[place]] }
    let rows = state.makeKeptRows(width: width, reusing: spare.take())
    self.rows = rows
    context.refresh()
    if case .query(let source, _) = body { try source.open() }
    return rows
  }

  private func hasChanged(_ place: Int) -> Bool {
    let now = state.frame[reads[place]]
    guard seen.value(0, place).isIdentical(to: now) else { return true }
    return !isComplete && (now.kind == .bytes || now.kind == .bigNumeric) && !now.borrowsSame(as: lent[place])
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
        unsafe try columns.evaluate(context.frame, &context.context, into: values)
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
  private var run = 0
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
    let hasRow = unsafe try Uncounted(state.commons[table]).use { (common) throws(SQLError) in
      // While a table that reads this one stood still, it may have been computed for another row around.
      if reader == nil || run != common.run {
        reader = KeptReader(try common.begin())
        run = common.run
      }
      return try common.has(row)
    }
    guard hasRow else { return false }
    try tick()
    unsafe try reader.uncounted?.use { (reader) throws(SQLError) in try reader.load(row, frame, slots) }
    row += 1
    return true
  }
  override func close() { reader = nil }
}
