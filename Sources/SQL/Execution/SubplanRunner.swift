internal import Platform
internal import Syntax
internal import Values

/// Evaluates one subquery of an expression.
///
/// A subquery that reads nothing of the rows around it runs once; `IN` over one keeps its rows in a set, and reads no further
/// than its answers need. A correlated one runs again whenever it is asked, unless it can be a HashedExistence, or a
/// MemoizeSource has its rows.
final class SubplanRunner {
  private let planned: PlannedSubquery
  private var state: ExecutionState { evaluator.state }
  private var source: RowSource?
  private var columns: [CompiledExpression] = []
  private let evaluator: EvaluatingSource
  private let resultArena = Arena(initialBytes: 128)
  private var constant: [Value]?
  private let isDocument: Bool
  private var document = RepeatedDocument()
  /// Of the row that was found last, the columns that nobody has asked for; and what it has read of the rows around.
  private var unread: (values: [Datum?], outer: [Datum]) = ([], [])
  private var isKnown = false
  private var exists = false
  private var rows: SubqueryRows?
  private var list: KeptRows?
  private var extremes: Extremes?
  /// Where `list` is there and the source has more: how many rows are collected next.
  private var nextCount: Int?
  /// Under which the first were collected: all are to be read under the same.
  private var settingsGeneration: UInt64 = 0
  private let hashed: HashedExistence?
  /// Of a correlated IN, ANY or ALL that was read to its end: for which values around, and how many more rows are compared one by
  /// one. Before that, the rows behind a match might fail, or never end.
  private var repeated: (outer: [Datum], settings: UInt64, rowsLeft: Int)?
  private let pair = ValueBuffer(2)
  private let nested: EvaluationContext
  /// How often its plan was opened since `forget`.
  private(set) var questions = 0

  init(_ planned: PlannedSubquery, _ state: ExecutionState) throws(SQLError) {
    self.planned = planned
    isDocument = planned.columns.first?.type.id.isDocument == true
    hashed = try planned.keys.map { (keys) throws(SQLError) in try HashedExistence(keys) }
    let nested = state.nestedBase()
    self.nested = nested
    evaluator = try state.building(over: nested) { () throws(SQLError) in EvaluatingSource(state) }
  }

  func forget() {
    questions = 0
    isKnown = false
    constant = nil
    document = RepeatedDocument()
    resultArena.reset()
    unread = ([], [])
    (rows, list, extremes) = (nil, nil, nil)
    repeated = nil
    hashed?.forget()
  }

  func beginRound(of recursion: Int) {
    guard planned.recursions.contains(recursion) else { return }
    close()
    forget()
  }

  /// A correlated subquery is about to be asked again: its cursors go on from there.
  private func leave(_ source: RowSource) { if planned.isConstant { source.close() } }

  /// The statement is over.
  func close() {
    source?.close()
    hashed?.close()
    (rows, list, extremes) = (nil, nil, nil)
  }

  private func build(_ plan: PlanNode) throws(SQLError) -> RowSource {
    try state.building(over: nested) { () throws(SQLError) in try SourceBuilder(state).build(plan) }
  }

  private func prepare() throws(SQLError) -> RowSource {
    questions &+= 1
    evaluator.refresh()
    if let source { return source }
    guard planned.hasPlan else { throw SQLError(.internalError, "a subquery that is planned as a join was asked") }
    var built = try build(planned.plan)
    if let plan = planned.memoize { built = MemoizeSource(state, built, plan) }
    columns = try compile(planned.columns)
    source = built
    return built
  }

  func value(_ arguments: Arguments, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    switch planned.bound.kind {
    case .exists:
      if planned.isConstant, isKnown { return Value(exists) }
      if let answer = try hashed?.answer(evaluator, build) { return Value(answer) }
      let source = try prepare()
      try source.open()
      exists = try source.next()
      leave(source)
      isKnown = true
      return Value(exists)
    case .scalar: return try scalar(&context)
    case .column: return try column(Int(arguments[0].int), &context)
    case .array: return try array(&context)
    case .quantified(let comparisons, let all, let negated):
      let result = try quantified(comparisons, all: all, arguments, &context)
      return negated && !result.isNull ? Value(!result.bool) : result
    }
  }

  /// The columns of one row are asked for one after another: the query runs once for all of them. It runs again when
  /// one is asked for a second time, or with other values around: either means another row.
  private func column(_ place: Int, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    if planned.isConstant { return try row(&context)[place] }
    let outer = planned.bound.outer.map { Datum(state.frame[$0]) }
    if place < unread.values.count, unread.outer == outer, let value = unread.values[place].take() {
      return value.value(in: context.arena)
    }
    let values = try row(&context)
    unread = (values.indices.map { $0 == place ? nil : Datum(values[$0]) }, outer)
    return values[place]
  }

  private func scalar(_ context: inout EvaluationContext) throws(SQLError) -> Value {
    if planned.isConstant {
      guard let known = constant?[0] else { return try row(&context)[0] }
      return isDocument ? document.given(known, state.outlines) : known
    }
    var value = Value.null
    try readRow(into: context.arena) { if $0 == 0 { value = $1 } }
    return value
  }

  /// The values of the one row; nulls if there is none.
  private func row(_ context: inout EvaluationContext) throws(SQLError) -> [Value] {
    if planned.isConstant, let constant { return constant }
    var values = [Value](repeating: .null, count: planned.columns.count)
    try readRow(into: planned.isConstant ? resultArena : context.arena) { values[$0] = $1 }
    if planned.isConstant { constant = values }
    return values
  }

  @inline(__always)
  private func readRow(into arena: Arena, _ take: (Int, Value) -> Void) throws(SQLError) {
    let source = try prepare()
    try source.open()
    if try source.next() {
      evaluator.arena.reset()
      for index in columns.indices {
        take(index, unsafe try Uncounted(columns[index]).value(state.frame, &evaluator.context).copied(into: arena))
      }
      if try source.next() {
        throw SQLError(.cardinalityViolation, "more than one row returned by a subquery used as an expression")
      }
    }
    leave(source)
  }

  private func array(_ context: inout EvaluationContext) throws(SQLError) -> Value {
    if planned.isConstant, let constant { return constant[0] }
    let source = try prepare()
    try source.open()
    var values: [Value] = []
    let arena = planned.isConstant ? resultArena : context.arena
    while try source.next() {
      evaluator.arena.reset()
      unsafe values.append(try Uncounted(columns[0]).value(state.frame, &evaluator.context).copied(into: arena))
    }
    leave(source)
    let result = try Self.array(of: values, planned.columns[0].type, planned.bound.type, arena)
    if planned.isConstant { constant = [result] }
    return result
  }

  private static func array(
    of values: [Value], _ item: SQLType, _ type: SQLType, _ arena: Arena
  ) throws(SQLError) -> Value {
    if item.id == type.id { return try ArrayFunctions.gathered(values, type, arena) }
    let dimensions = values.isEmpty ? [] : [(length: values.count, lowerBound: 1)]
    return try ArrayBuilder.make(values, element: item.id, dimensions: dimensions, arena)
  }

  // MARK: IN, ANY, ALL

  private func quantified(
    _ comparisons: [ScalarFunction], all: Bool, _ arguments: Arguments, _ context: inout EvaluationContext
  ) throws(SQLError) -> Value {
    guard planned.isConstant || isWorthCollecting() else {
      return try compareEach(comparisons, all: all, arguments, &context)
    }
    if list == nil || nextCount != nil && settingsGeneration != state.services.settingsGeneration {
      try beginCollecting(comparisons, all: all)
    }
    while true {
      let result = try lookUp(comparisons, all: all, arguments, &context)
      // Further rows do not change that one has decided.
      guard let count = nextCount, result.isNull || result.bool == all else { return result }
      do throws(SQLError) { try collect(count) } catch {
        // Who asks again must not get an answer from a part.
        list = nil
        throw error
      }
    }
  }

  /// The answer of the rows that are collected.
  private func lookUp(
    _ comparisons: [ScalarFunction], all: Bool, _ arguments: Arguments, _ context: inout EvaluationContext
  ) throws(SQLError) -> Value {
    guard let rows else { return try compareKept(comparisons, all: all, arguments, &context) }
    return try rows.contains(arguments, &context).map { Value($0 != all) } ?? .sqlNull
  }

  private var outerValues: [Datum] { planned.bound.outer.map { Datum(state.frame[$0]) } }

  /// One that reads only a query further out is the same for many rows. It is kept once they have read it several times over.
  private func isWorthCollecting() -> Bool {
    guard let repeated else { return false }
    guard repeated.settings == state.services.settingsGeneration, repeated.outer == outerValues else {
      forget()
      return false
    }
    return repeated.rowsLeft <= 0
  }

  /// Rows are kept: for `= ANY` and `<> ALL` as a set, for other comparisons only those that decide.
  private func beginCollecting(_ comparisons: [ScalarFunction], all: Bool) throws(SQLError) {
    let signs = zip(comparisons, planned.columns).map { $0.comparison(with: $1.type.id) }
    let isHashable = signs.allSatisfy { $0 == (all ? .notEqual : .equal) }
    try prepare().open()
    rows = isHashable ? SubqueryRows(planned.columns.map(\.type), state) : nil
    extremes =
      !isHashable && signs.count == 1 && signs[0] != nil
      ? ValueOrder(planned.columns[0].type.id).map(Extremes.init) : nil
    list = state.makeKeptRows(width: columns.count)
    // Where settings change from row to row, it would begin anew for each.
    nextCount = planned.maySpareRows && questions == 1 ? 16 : .max
    settingsGeneration = state.services.settingsGeneration
  }

  /// Twice as many each time, so that looking up again and again costs no more than the rows.
  private func collect(_ count: Int) throws(SQLError) {
    guard let source, let kept = list else { preconditionFailure("collecting has begun") }
    evaluator.refresh()
    let (set, values) = (rows, ValueBuffer(columns.count))
    var left = count
    while left > 0, try source.next() {
      left -= 1
      evaluator.arena.reset()
      for index in columns.indices {
        values[index] = unsafe try Uncounted(columns[index]).value(state.frame, &evaluator.context)
      }
      if extremes != nil {
        extremes?.add(values[0])
      } else if let set {
        try set.insert(values)
      } else {
        unsafe try kept.add(values.buffer)
      }
    }
    try extremes?.put(into: kept)
    nextCount = left == 0 ? 2 * count : nil
    if nextCount == nil { source.close() }
  }

  private func compareKept(
    _ comparisons: [ScalarFunction], all: Bool, _ arguments: Arguments,
    _ context: inout EvaluationContext
  ) throws(SQLError) -> Value {
    guard list?.count != 0, let list else { return Value(all) }
    var sawNull = false
    for row in 0..<list.count {
      try context.stop.check()
      let values = try list.columns(row, from: 0, count: list.width)
      let result = try compare(comparisons, arguments, { values[$0] }, all: all, &context)
      if result.isNull { sawNull = true } else if result.bool != all { return Value(!all) }
    }
    return sawNull ? .sqlNull : Value(all)
  }

  private func compareEach(
    _ comparisons: [ScalarFunction], all: Bool, _ given: Arguments, _ context: inout EvaluationContext
  ) throws(SQLError) -> Value {
    // The subquery may evaluate expressions of its own in the frames below; the test values are kept apart.
    let source = try prepare()
    try source.open()
    var (sawNull, count) = (false, 0)
    defer { repeated?.rowsLeft -= count }
    while try source.next() {
      count += 1
      evaluator.arena.reset()
      var row: [Value] = []
      for column in columns { unsafe row.append(try column.value(state.frame, &evaluator.context)) }
      let result = try compare(comparisons, given, { row[$0] }, all: all, &context)
      if result.isNull { sawNull = true } else if result.bool != all { return Value(!all) }
    }
    if repeated == nil, count >= 32, planned.memoize != nil {
      repeated = (outerValues, state.services.settingsGeneration, 4 * count)
    }
    return sawNull ? .sqlNull : Value(all)
  }

  /// One row against the test values: for several columns, `=` is their conjunction and `<>` its negation.
  private func compare(
    _ comparisons: [ScalarFunction], _ arguments: Arguments, _ column: (Int) -> Value, all: Bool,
    _ context: inout EvaluationContext
  ) throws(SQLError) -> Value {
    var result = Value(true)
    for (index, function) in comparisons.enumerated() {
      pair[0] = arguments[index]
      pair[1] = column(index)
      if function.isStrict, pair[0].isNull || pair[1].isNull {
        result = .sqlNull
        continue
      }
      let one = try function.body(pair.arguments, &context)
      if comparisons.count == 1 { return one }
      if one.isNull {
        result = .sqlNull
      } else if function.symbol == "<>" {
        if one.bool { return Value(true) }
        if !result.isNull { result = Value(false) }
      } else if !one.bool {
        return Value(false)
      }
    }
    return result
  }
}

/// The least and the greatest of some values, and a null if there is one: `x < ALL` of those is what it is of all.
private struct Extremes {
  private let order: ValueOrder
  private let least = RowStore(width: 1, limitBytes: .max)
  private let greatest = RowStore(width: 1, limitBytes: .max)
  private var hasNull = false

  init(_ order: ValueOrder) { self.order = order }

  mutating func add(_ value: Value) {
    guard !value.isNull else {
      hasNull = true
      return
    }
    if least.count == 0 || order.compare(value, least.value(0, 0)) < 0 { hold(value, in: least) }
    if greatest.count == 0 || order.compare(value, greatest.value(0, 0)) > 0 { hold(value, in: greatest) }
  }

  private func hold(_ value: Value, in store: RowStore) {
    store.removeAll()
    store.set(store.addRow(), 0, value)
  }

  /// In the place of what `rows` has.
  func put(into rows: KeptRows) throws(SQLError) {
    rows.removeAll()
    for end in [least, greatest] where end.count > 0 {
      try rows.addRow()
      rows.set(0, end.value(0, 0))
    }
    guard hasNull else { return }
    try rows.addRow()
    rows.set(0, .null)
  }
}
