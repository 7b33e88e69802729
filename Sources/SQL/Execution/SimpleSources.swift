internal import Platform
internal import Syntax
internal import Values

/// One row without columns.
final class OneRowSource: RowSource {
  private var isDone = false
  override func open() throws(SQLError) { isDone = false }
  override func next() throws(SQLError) -> Bool {
    defer { isDone = true }
    return !isDone
  }
}

/// No row.
final class EmptySource: RowSource {
  override func open() throws(SQLError) {}
  override func next() throws(SQLError) -> Bool { false }
}

func compile(_ expressions: [TypedExpression]) throws(SQLError) -> [CompiledExpression] {
  var compiled: [CompiledExpression] = []
  compiled.reserveCapacity(expressions.count)
  for expression in expressions { compiled.append(try CompiledExpression(expression)) }
  return compiled
}

/// The rows before the first whose number in a slot is too great.
final class CeilingSource: EvaluatingSource {
  private let input: RowSource
  private let slot: FrameSlot
  private let ceiling: CompiledExpression
  private var greatest = Int64.min

  init(_ state: ExecutionState, _ input: RowSource, _ slot: FrameSlot, atMost ceiling: TypedExpression) throws(SQLError)
  {
    self.input = input
    self.slot = slot
    self.ceiling = try CompiledExpression(ceiling)
    super.init(state)
  }
  override func open() throws(SQLError) {
    refresh()
    let value = unsafe try ceiling.value(frame, &context)
    greatest = value.isNull ? .min : value.int
    try input.open()
  }
  override func next() throws(SQLError) -> Bool { try input.next() && frame[slot].int <= greatest }
  override func close() { input.close() }
}

/// Rows for which a condition holds.
final class FilterSource: EvaluatingSource {
  private let input: RowSource
  private let condition: CompiledExpression
  private let round: Round?

  /// - Parameter own: all slots that the input writes, where those are known.
  init(_ state: ExecutionState, _ input: RowSource, _ condition: TypedExpression, over own: [FrameSlot]? = nil)
    throws(SQLError)
  {
    self.input = input
    round = own.map { Round(over: SlotSet($0)) }
    self.condition = try state.compile(condition: condition, round: round)
    super.init(state)
  }
  override func open() throws(SQLError) {
    round?.begin()
    refresh()
    try input.open()
  }
  override func next() throws(SQLError) -> Bool {
    while try input.next() {
      arena.reset()
      if unsafe try condition.holds(frame, &context) { return true }
    }
    return false
  }
  override func close() { input.close() }
}

/// Gives all rows of its input, or does not open it.
final class GateSource: EvaluatingSource {
  private let input: RowSource
  private let condition: CompiledExpression
  private let opensForErrors: Bool
  private var isOpen = false

  init(_ state: ExecutionState, _ input: RowSource, _ condition: TypedExpression, opensForErrors: Bool) throws(SQLError)
  {
    self.input = input
    self.opensForErrors = opensForErrors
    self.condition = try CompiledExpression(condition, asCondition: true)
    super.init(state)
  }
  override func open() throws(SQLError) {
    refresh()
    arena.reset()
    do { isOpen = unsafe try condition.holds(frame, &context) } catch {
      guard opensForErrors, !error.isLasting else { throw error }
      isOpen = true
    }
    if isOpen { try input.open() }
  }
  override func next() throws(SQLError) -> Bool { isOpen ? try input.next() : false }
  override func renew() { input.renew() }
  override func close() { input.close() }
}

/// Computes expressions into slots.
final class ProjectSource: EvaluatingSource {
  private let input: RowSource
  private let slots: [FrameSlot]
  private let expressions: [CompiledExpression]

  init(
    _ state: ExecutionState, _ input: RowSource, _ items: [(slot: FrameSlot, expression: TypedExpression)]
  ) throws(SQLError) {
    self.input = input
    slots = items.map(\.slot)
    expressions = try state.compile(items.map(\.expression))
    super.init(state)
  }
  override func limit(to rows: Int) { input.limit(to: rows) }
  override func open() throws(SQLError) {
    refresh()
    try input.open()
  }
  override func next() throws(SQLError) -> Bool {
    guard try input.next() else { return false }
    arena.reset()
    for index in slots.indices { frame[slots[index]] = unsafe try expressions.value(index, frame, &context) }
    return true
  }
  override func close() { input.close() }
}

/// LIMIT and OFFSET.
final class LimitSource: EvaluatingSource {
  private let input: RowSource
  private let count: CompiledExpression?
  private let offset: CompiledExpression?
  private let ties: [(expression: CompiledExpression, order: KeyOrder)]
  private var remaining: Int64 = 0
  private var passing: Int64 = 0
  private var last: [Value] = []
  private let tieArena = Arena(initialBytes: 256)
  private let withTies: Bool

  init(
    _ state: ExecutionState, _ input: RowSource, count: TypedExpression?, offset: TypedExpression?, ties: [SortKey]?
  ) throws(SQLError) {
    self.input = input
    self.count = try count.map { (e) throws(SQLError) in try CompiledExpression(e) }
    self.offset = try offset.map { (e) throws(SQLError) in try CompiledExpression(e) }
    withTies = ties != nil
    var keys: [(expression: CompiledExpression, order: KeyOrder)] = []
    for key in ties ?? [] { keys.append((try CompiledExpression(key.expression), KeyOrder(key))) }
    self.ties = keys
    super.init(state)
  }

  static func number(
    _ expression: CompiledExpression?, _ what: String, _ frame: Frame, _ context: inout EvaluationContext
  ) throws(SQLError) -> Int64? {
    guard let expression else { return nil }
    let value = try expression.value(frame, &context)
    if value.isNull { return nil }
    guard value.int >= 0 else {
      let state = what == "LIMIT" ? SQLState.invalidRowCount : SQLState(rawValue: "2201X")
      throw SQLError(state, "\(what) must not be negative")
    }
    return value.int
  }

  override func open() throws(SQLError) {
    refresh()
    arena.reset()
    remaining = unsafe try Self.number(count, "LIMIT", frame, &context) ?? .max
    passing = unsafe try Self.number(offset, "OFFSET", frame, &context) ?? 0
    last = []
    guard remaining > 0 else { return }
    let (all, isEndless) = remaining.addingReportingOverflow(passing)
    input.limit(to: withTies || isEndless ? .max : Int(all))
    try input.open()
  }

  override func next() throws(SQLError) -> Bool {
    guard remaining > 0 else { return try nextTie() }
    if passing > 0 {
      guard try input.skip(passing) == passing else {
        remaining = 0
        return false
      }
      passing = 0
    }
    guard try input.next() else {
      remaining = 0
      last = []
      return false
    }
    remaining -= 1
    if withTies, remaining == 0 {
      tieArena.reset()
      last = []
      for tie in ties { unsafe last.append(try tie.expression.value(frame, &context).copied(into: tieArena)) }
    }
    return true
  }

  private func nextTie() throws(SQLError) -> Bool {
    guard !last.isEmpty, try input.next() else { return false }
    arena.reset()
    for (index, tie) in ties.enumerated() {
      if unsafe tie.order.compare(try tie.expression.value(frame, &context), last[index]) != 0 {
        last = []
        return false
      }
    }
    return true
  }
  override func close() { input.close() }
}

/// UNION ALL.
final class AppendSource: EvaluatingSource {
  private let parts: [(input: RowSource, columns: [CompiledExpression])]
  private let slots: [FrameSlot]
  private var part = 0

  init(
    _ state: ExecutionState, _ parts: [(input: RowSource, columns: [TypedExpression])], _ slots: [FrameSlot]
  ) throws(SQLError) {
    var compiled: [(input: RowSource, columns: [CompiledExpression])] = []
    for part in parts { compiled.append((part.input, try compile(part.columns))) }
    self.parts = compiled
    self.slots = slots
    super.init(state)
  }
  override func open() throws(SQLError) {
    refresh()
    part = 0
    if let first = parts.first { try first.input.open() }
  }
  override func next() throws(SQLError) -> Bool {
    while part < parts.count {
      if unsafe try Uncounted(parts[part].input).next() {
        arena.reset()
        for index in slots.indices {
          frame[slots[index]] = unsafe try Uncounted(parts[part].columns[index]).value(frame, &context)
        }
        return true
      }
      parts[part].input.close()
      part += 1
      if part < parts.count { try parts[part].input.open() }
    }
    return false
  }
  override func close() { for part in parts { part.input.close() } }
}

/// Functions of FROM, or of a select list when it has an input: advanced side by side, the shorter ones padded with null.
final class FunctionSource: EvaluatingSource {
  private enum Call {
    case set(SetFunction, [CompiledExpression], ValueBuffer)
    case scalar(CompiledExpression)
  }
  private let input: RowSource?
  private let calls: [(call: Call, slots: [FrameSlot])]
  private let ordinality: FrameSlot?
  private var iterators: [(any SetIterator)?] = []
  private var pending: [Bool] = []
  private var ordinal: Int64 = 0
  private let output: ValueBuffer
  /// What the iterators keep.
  private let kept = Arena(initialBytes: 64)
  private var hasRow = false

  init(_ state: ExecutionState, _ node: FunctionScanNode, input: RowSource?) throws(SQLError) {
    self.input = input
    var calls: [(call: Call, slots: [FrameSlot])] = []
    var widest = 1
    for item in node.items {
      switch item.call {
      case .set(let function, let arguments):
        calls.append((.set(function, try compile(arguments), ValueBuffer(arguments.count)), item.slots))
      case .scalar(let expression): calls.append((.scalar(try CompiledExpression(expression)), item.slots))
      }
      widest = max(widest, item.slots.count)
    }
    self.calls = calls
    ordinality = node.ordinality
    output = ValueBuffer(widest)
    super.init(state)
    unsafe context.stateArena = kept
  }

  override func open() throws(SQLError) {
    refresh()
    ordinal = 0
    if let input {
      hasRow = false
      try input.open()
    } else {
      hasRow = true
      try begin()
    }
  }

  private func begin() throws(SQLError) {
    iterators.removeAll(keepingCapacity: true)
    pending.removeAll(keepingCapacity: true)
    kept.reset()
    for (call, _) in calls {
      switch call {
      case .set(let function, let arguments, let buffer):
        arena.reset()
        var hasNull = false
        for index in arguments.indices {
          buffer[index] = unsafe try arguments.value(index, frame, &context)
          if buffer[index].isNull { hasNull = true }
        }
        if hasNull, function.isStrict {
          iterators.append(nil)
          pending.append(false)
        } else {
          unsafe iterators.append(try function.begin(buffer.arguments, &context))
          pending.append(true)
        }
      case .scalar:
        iterators.append(nil)
        pending.append(true)
      }
    }
  }

  override func next() throws(SQLError) -> Bool {
    while true {
      if !hasRow {
        guard let input, try input.next() else { return false }
        hasRow = true
        try begin()
      }
      arena.reset()
      try tick()
      if try advance() { return true }
      hasRow = false
      if input == nil { return false }
    }
  }

  private func advance() throws(SQLError) -> Bool {
    var any = false
    for index in calls.indices {
      let got = pending[index] ? try advance(index) : false
      for column in calls[index].slots.indices { frame[calls[index].slots[column]] = got ? output[column] : .sqlNull }
      any = any || got
    }
    if any, let ordinality {
      ordinal += 1
      frame[ordinality] = Value(ordinal)
    }
    return any
  }

  /// Puts the next row of one call into `output`.
  @inline(__always)
  private func advance(_ index: Int) throws(SQLError) -> Bool {
    if unsafe try iterators[index]?.next(output.base, &context) == true { return true }
    pending[index] = false
    guard case .scalar(let expression) = calls[index].call else { return false }
    output[0] = unsafe try expression.value(frame, &context)
    return true
  }

  override func close() {
    iterators = []
    input?.close()
  }
}

/// Rows that are kept to be given again, until the join above is opened anew, unless they are steady; beyond work_mem in a file.
/// The first time round they are read as they are asked for.
final class MaterializeSource: RowSource {
  private let input: RowSource
  private let slots: [FrameSlot]
  private let isSteady: Bool
  /// There is no join above it to do that.
  private let renewsItself: Bool
  private var rows: KeptRows?
  private var reader: KeptReader?
  private var row = 0
  private var generation = -1
  private var settings: UInt64 = 0
  private var isComplete = false
  /// For where there is a single row.
  private var documents: [(slot: FrameSlot, repeated: RepeatedDocument)]

  init(_ state: ExecutionState, _ input: RowSource, _ slots: [FrameSlot], isSteady: Bool, renewsItself: Bool) {
    documents = slots.filter { state.plan.slotTypes[$0].id.isDocument }.map { ($0, RepeatedDocument()) }
    self.renewsItself = renewsItself
    self.input = input
    self.isSteady = isSteady
    self.slots = slots
    super.init(state)
  }
  override func open() throws(SQLError) {
    row = 0
    if renewsItself, settings != state.services.settingsGeneration { renew() }
    guard unsafe generation != (state.generation) else { return }
    if rows != nil, !isComplete { input.close() }
    let rows = state.makeKeptRows(width: slots.count)
    self.rows = rows
    reader = KeptReader(rows)
    isComplete = false
    forgetDocuments()
    try input.open()
    (generation, settings) = unsafe (state.generation, state.services.settingsGeneration)
  }
  override func next() throws(SQLError) -> Bool {
    guard let count = rows?.count else { return false }
    try tick()
    if row < count {
      unsafe try reader.uncounted?.use { (reader) throws(SQLError) in try reader.load(row, frame, slots) }
      if count == 1, isComplete {
        for place in documents.indices {
          let slot = documents[place].slot
          frame[slot] = documents[place].repeated.given(frame[slot], state.outlines)
        }
      }
    } else {
      guard !isComplete else { return false }
      guard try input.next() else {
        isComplete = true
        input.close()
        if isSteady, settings == state.services.settingsGeneration { state.steady.add(self) }
        return false
      }
      try rows?.append(frame, slots)
    }
    row += 1
    return true
  }
  override var staysEmpty: Bool { row == 0 && isComplete && !renewsItself }
  override func renew() { if !isSteady || !state.steady.confirm(self) { close() } }
  override func close() {
    if isSteady, state.steady.contains(self) { return }
    if rows != nil, !isComplete { input.close() }
    generation = -1
    rows = nil
    reader = nil
    forgetDocuments()
  }
  private func forgetDocuments() { for place in documents.indices { documents[place].repeated = RepeatedDocument() } }
}
