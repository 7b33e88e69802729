internal import Platform
internal import Syntax
internal import Values

/// Where control goes after a step.
enum Flow {
  case on
  case exit(String?)
  case next(String?)
  case returned
}

extension Activation {
  func run(_ steps: Steps) throws(SQLError) -> Flow {
    try StackGuard.check()
    let outer = location
    for part in steps.parts {
      let flow: Flow
      switch part {
      case .step(let step): flow = try runAlone(step)
      case .computing(let computing): flow = try run(computing)
      }
      guard case .on = flow else {
        location = outer
        return flow
      }
    }
    location = outer
    return .on
  }

  func runAlone(_ step: Step) throws(SQLError) -> Flow {
    location = step.location
    evaluator.arena.reset()
    defer { renew() }
    return try run(step)
  }

  private func run(_ step: Step) throws(SQLError) -> Flow {
    switch step.kind {
    case .block(let block): return try run(block)
    case .declare(let variable, let piece): try declare(variable, piece)
    case .nothing: break
    case .assign(let target, let piece): try assign(target, piece)
    case .branch(let branches, let otherwise):
      for branch in branches where try holds(branch.condition) { return try run(branch.steps) }
      return try run(otherwise)
    case .choose(let operand, let branches, let otherwise): return try choose(operand, branches, otherwise)
    case .forever(let label, let steps):
      while true { if let flow = try round(label, steps) { return flow } }
    case .whilst(let label, let condition, let steps):
      while try holds(condition) { if let flow = try round(label, steps) { return flow } }
    case .numbers(let label, let slot, let from, let to, let by, let isReversed, let steps):
      return try count(label, slot, from, to, by, isReversed, steps)
    case .rows(let label, let targets, let source, let steps): return try each(label, targets, source, steps)
    case .cursor(let label, let targets, let cursor, let arguments, let steps):
      return try each(label, targets, cursor, arguments, steps)
    case .elements(let label, let targets, let array, let slice, let steps):
      return try elements(label, targets, array, slice, steps)
    case .leave(let isExit, let label, let condition):
      if let condition, !(try holds(condition)) { break }
      return isExit ? .exit(label) : .next(label)
    case .give(let piece): return try give(piece)
    case .giveRecord(let record):
      if program.trigger != nil { give(record) } else { returned = fields(record) }
      return .returned
    case .giveNext(let piece): try giveNext(piece)
    case .giveNextRecord(let record):
      let row = fields(record)
      try add(row?.values ?? [], row?.types ?? [], row?.names ?? [])
    case .giveQuery(let source): try giveQuery(source)
    case .raise(let raise): try self.raise(raise)
    case .check(let condition, let message):
      guard session.settings.frequent.checksAsserts, !(try holds(condition)) else { break }
      throw Self.failedAssertion(try message.flatMap { (m) throws(SQLError) in try text(m) })
    case .sql(let piece, let into): try sql(piece, into)
    case .call(let call): try self.call(call)
    case .perform(let piece): try perform(piece)
    case .execute(let dynamic, let into): try execute(dynamic, into)
    case .diagnostics(let isStacked, let items): try diagnostics(isStacked: isStacked, items)
    case .open(let cursor, let source, let arguments, let isScrollable):
      try open(cursor, source, arguments, isScrollable: isScrollable)
    case .fetch(let cursor, let direction, let into): try fetch(cursor, direction, into)
    case .close(let cursor): try session.closeCursor(Syntax.Name(try name(of: cursor)))
    case .end(let commits, let chains):
      try session.terminate(commits: commits, chains: chains)
    }
    return .on
  }

  func setFound(_ isFound: Bool) { if let slot = program.found { lend(slot, Value(isFound)) } }

  private func assign(_ target: Step.Target, _ piece: Piece) throws(SQLError) {
    if case .variable(let variable) = target.place, case .record(let record) = variable.place {
      let row = try self.row(piece)
      guard let row else { return try assign(target, .null, .unknown) }
      if row.types.count == 1, row.names[0] == "?column?" { return try assign(target, row.values[0], row.types[0]) }
      return try assign(record, row)
    }
    let plan = try begin(piece)
    let (value, type) = try self.value(piece, plan)
    if !plan.isAddition { try assign(target, value, type) }
  }

  private func declare(_ variable: Variable, _ piece: Piece?) throws(SQLError) {
    let target = Step.Target(place: .variable(variable))
    if let piece {
      try assign(target, piece)
    } else if case .slot(let slot) = variable.place {
      lend(slot, .null)
    } else {
      try assign(target, .null, .unknown)
    }
  }

  // MARK: Blocks

  private func run(_ block: BlockSteps) throws(SQLError) -> Flow {
    _ = try run(block.initial)
    let flow = block.handlers.isEmpty ? try run(block.steps) : try guarded(block)
    if case .exit(let label?) = flow, label == block.label { return .on }
    return flow
  }

  /// A block with handlers is a subtransaction: what it did before an error is undone.
  private func guarded(_ block: BlockSteps) throws(SQLError) -> Flow {
    let depth = session.beginSubtransaction()
    do throws(SQLError) {
      let flow = try run(block.steps)
      session.endSubtransaction(depth)
      return flow
    } catch {
      let error = placed(error)
      guard session.undoSubtransaction(depth),
        let handler = block.handlers.first(where: { handler in
          handler.conditions.contains { ConditionNames.matches($0, error.state) }
        })
      else { throw unplaced(error) }
      renew()
      evaluator.arena.reset()
      store(block.state, Value(evaluator.arena.copy(error.state.rawValue)))
      store(block.message, Value(evaluator.arena.copy(error.message)))
      location = block.location
      handled.append(error)
      defer { handled.removeLast() }
      return try run(handler.steps)
    }
  }

  /// Whoever ends the call says the place again.
  private func unplaced(_ error: SQLError) -> SQLError {
    var error = error
    if !error.context.isEmpty { error.context.removeLast() }
    return error
  }

  private func choose(
    _ operand: Step.Operand?, _ branches: [(tests: [Piece], steps: Steps)], _ otherwise: Steps?
  ) throws(SQLError) -> Flow {
    if let operand {
      let (value, type) = try value(operand.value)
      let shape = try setShape(operand.record, ["value"], [type])
      store(shape.base, value)
    }
    for branch in branches {
      for test in branch.tests where try holds(test) { return try run(branch.steps) }
    }
    guard let otherwise else { throw Step.Operand.notFound }
    return try run(otherwise)
  }

  // MARK: Loops

  /// One round of a loop; nil if there may be another.
  ///
  /// - Parameter computation: what the steps are, where that is known.
  private func round(_ label: String?, _ steps: Steps, as computation: Computation? = nil) throws(SQLError) -> Flow? {
    unsafe try Uncounted(session).checkInterrupt()
    let flow: Flow
    if let computation {
      flow = try run(computation)
    } else {
      evaluator.arena.reset()
      flow = try run(steps)
    }
    switch flow {
    case .on, .next(nil): return nil
    case .next(let other): return other == label ? nil : .next(other)
    case .exit(nil): return .on
    case .exit(let other): return other == label ? .on : .exit(other)
    case .returned: return .returned
    }
  }

  private func count(
    _ label: String?, _ slot: Int, _ from: Piece, _ to: Piece, _ by: Piece?, _ isReversed: Bool, _ steps: Steps
  ) throws(SQLError) -> Flow {
    func bound(_ piece: Piece, _ what: String) throws(SQLError) -> Int64 {
      guard let number = try integer(piece) else {
        throw SQLError(SQLState(rawValue: "22004"), "\(what) of FOR loop cannot be null")
      }
      return number
    }
    var number = try bound(from, "lower bound")
    let last = try bound(to, "upper bound")
    let step = try by.map { (b) throws(SQLError) in try bound(b, "BY value") } ?? 1
    guard step > 0 else {
      throw SQLError(.invalidParameterValue, "BY value of FOR loop must be greater than zero")
    }
    let limits = Int64(Int32.min)...Int64(Int32.max)
    var isFound = false
    defer { setFound(isFound) }
    while isReversed ? number >= last : number <= last {
      isFound = true
      lend(slot, Value(number))
      if let flow = try round(label, steps) { return flow }
      number = isReversed ? number - step : number + step
      guard limits.contains(number) else { break }
    }
    return .on
  }

  private func each(
    _ label: String?, _ targets: [Step.Target], _ source: Step.SourcePiece, _ steps: Steps
  ) throws(SQLError) -> Flow {
    let (rows, columns) = try self.rows(source)
    return try each(label, targets, rows, columns, steps)
  }

  private func each(
    _ label: String?, _ targets: [Step.Target], _ rows: CursorRows, _ columns: [ColumnDescription], _ steps: Steps,
    moving cursor: SQL.Cursor? = nil
  ) throws(SQLError) -> Flow {
    let mayTerminate = session.routines.termination.isAllowed
    if mayTerminate { session.routines.termination.loops.append(rows) }
    defer {
      if mayTerminate { session.routines.termination.loops.removeLast() }
      rows.close()
    }
    let names = columns.map(\.name)
    let types = columns.map(\.type)
    var count = 0
    defer { setFound(count > 0) }
    // Steps that only compute leave records their columns, and names their meanings.
    var (computation, shape): (Computation?, RecordShape?) = (nil, nil)
    // A variable of a composite type whose fields the columns are.
    var rowSlot: Int?
    let settings = session.settings.generation
    while let row = try rows.row((cursor?.position ?? count) + 1) {
      count += 1
      cursor?.position += 1
      if settings != session.settings.generation { (computation, shape, rowSlot) = (nil, nil, nil) }
      if let shape {
        store(row.arguments[0..<types.count], in: shape)
      } else if let rowSlot {
        store(rowSlot, try TypeCodec.makeRecord(row.arguments[0..<types.count], types, evaluator.arena))
      } else {
        unsafe try assignRow(targets, UnsafeBufferPointer(start: row.pointer, count: types.count), names, types)
      }
      if count == 1 { renew() }
      if count == 1, let whole = self.computation(ofLoop: steps) {
        computation = whole
        if targets.count == 1, case .variable(let variable) = targets[0].place,
          case .record(let record) = variable.place,
          shapes[record]?.types == types
        {
          shape = shapes[record]
        } else if targets.count == 1, let (slot, variable) = targets[0].scalar, variable.type.id.isComposite,
          try isRow(types, of: variable.type)
        {
          rowSlot = slot
        }
      }
      if let flow = try round(label, steps, as: computation) { return flow }
    }
    if count == 0 { unsafe try assignRow(targets, nil, names, types) }
    return .on
  }

  private func each(
    _ label: String?, _ targets: [Step.Target], _ cursor: Step.Cursor, _ arguments: [Piece], _ steps: Steps
  ) throws(SQLError) -> Flow {
    try open(cursor, nil, arguments, isScrollable: nil)
    let name = try self.name(of: cursor)
    guard let opened = session.cursors[name] else { throw SQLSession.noCursor(Syntax.Name(name)) }
    defer {
      session.cursors[name] = nil
      lend(cursor.slot, .null)
    }
    return try each(label, targets, opened.rows, opened.columns, steps, moving: opened)
  }

  private func elements(
    _ label: String?, _ targets: [Step.Target], _ array: Piece, _ slice: Int, _ steps: Steps
  ) throws(SQLError) -> Flow {
    let (value, type) = try self.value(array)
    guard !value.isNull else {
      throw SQLError(SQLState(rawValue: "22004"), "FOREACH expression must not be null")
    }
    guard let element = type.element else {
      throw SQLError(.datatypeMismatch, "FOREACH expression must yield an array, not type \(type.description)")
    }
    // The array is kept apart: the loop may change the variable that it is from.
    let kept = Arena(initialBytes: 256)
    let view = try ArrayView(value.copied(into: kept).bytes)
    guard slice >= 0, slice <= view.dimensions else {
      throw SQLError(
        SQLState(rawValue: "2202E"),
        "slice dimension (\(slice)) is out of the valid range 0..\(view.dimensions)")
    }
    var width = 1
    for dimension in (view.dimensions - slice)..<view.dimensions { width *= view.length(dimension) }
    var place = 0
    defer {
      setFound(place > 0)
      withExtendedLifetime(kept) {}
    }
    var (slot, computation): (Int?, Computation?) = (nil, nil)
    if slice == 0, targets.count == 1, let (own, variable) = targets[0].scalar, view.count > 0 {
      if variable.type == SQLType(element), !variable.isNotNull { slot = own }
      computation = self.computation(ofLoop: steps)
    }
    while place < view.count {
      if let slot {
        store(slot, try view.value(place))
      } else if slice == 0, targets.count > 1 {
        try assign(fieldsOf: view.value(place), SQLType(element), to: targets)
      } else if slice == 0 {
        try assign(targets[0], try view.value(place), SQLType(element))
      } else {
        var parts: [Value] = []
        for index in place..<place + width { parts.append(try view.value(index)) }
        let dimensions = ((view.dimensions - slice)..<view.dimensions).map {
          (length: view.length($0), lowerBound: view.lowerBound($0))
        }
        let part = try ArrayBuilder.make(parts, element: element, dimensions: dimensions, evaluator.arena)
        try assign(targets[0], part, type)
      }
      place += width
      if let flow = try round(label, steps, as: computation) { return flow }
    }
    return .on
  }

  private func assign(fieldsOf value: Value, _ type: SQLType, to targets: [Step.Target]) throws(SQLError) {
    if value.isNull { return unsafe try assignRow(targets, nil, [], []) }
    guard type.id.isRecord else {
      throw SQLError(.datatypeMismatch, "cannot assign non-composite value to a row variable")
    }
    let row = try self.row(value, type)
    unsafe try row.values.withUnsafeBufferPointerThrowing { (values) throws(SQLError) in
      unsafe try assignRow(targets, values, row.names, row.types)
    }
  }

  // MARK: RETURN

  private func give(_ piece: Piece?) throws(SQLError) -> Flow {
    guard let piece else { return .returned }
    if program.trigger != nil || !program.columns.isEmpty {
      // NULL of a trigger: the row is passed over.
      guard var row = try row(piece), !row.isNull else { return .returned }
      row.values = row.values.map { $0.copied(into: resultArena) }
      returned = row
      return .returned
    }
    let (value, type) = try self.value(piece)
    result = try convert(value, type, program.result).copied(into: resultArena)
    return .returned
  }

  private func giveNext(_ piece: Piece?) throws(SQLError) {
    guard let piece else {
      try closeOutputs()
      var (values, types): ([Value], [SQLType]) = ([], [])
      for variable in program.outputs {
        guard case .slot(let slot) = variable.place else { continue }
        values.append(self.values[slot])
        types.append(variable.type)
      }
      return try add(values, types)
    }
    if program.givesRows {
      guard let row = try row(piece) else { return try add([], []) }
      return try add(row.values, row.types, row.names)
    }
    let (value, type) = try self.value(piece)
    guard let rows, !program.givesAnyRecord, !program.result.id.isComposite, program.columns.count == 1 else {
      return try add([value], [type])
    }
    let converted = try convert(value, type, program.columns[0].type)
    try rows.addRow()
    rows.set(0, converted)
  }

  /// Adds a row to what the function returns.
  ///
  /// - Parameter names: of the row's columns, which a record keeps.
  func add(_ row: [Value], _ types: [SQLType], _ names: [String] = []) throws(SQLError) {
    guard let rows else { return }
    if program.givesAnyRecord {
      let record = ValueBuffer(1)
      record[0] = try self.record(row, types, names)
      return unsafe try rows.add(record.buffer)
    }
    let wanted = program.columns
    // A row may also be one value.
    if program.result.id.isComposite, row.count == 1, types[0].id == program.result.id {
      if row[0].isNull { return try add([], []) }
      let fields = try self.row(row[0], types[0])
      return try add(fields.values, fields.types)
    }
    guard row.isEmpty || row.count == wanted.count else {
      throw SQLError(
        .datatypeMismatch, "structure of query does not match function result type",
        detail: "Number of returned columns (\(row.count)) does not match expected column count (\(wanted.count)).")
    }
    let converted = ValueBuffer(wanted.count)
    for index in row.indices { converted[index] = try convert(row[index], types[index], wanted[index].type) }
    unsafe try rows.add(converted.buffer)
  }

  /// A row as a record of its own; one that is a record is that.
  private func record(_ row: [Value], _ types: [SQLType], _ names: [String]) throws(SQLError) -> Value {
    if row.isEmpty { return .null }
    if row.count == 1, types[0].id.isRecord { return row[0] }
    if names == ["?column?"], program.descriptor?.language != "sql" {
      throw SQLError(
        .datatypeMismatch, "cannot return non-composite value from function returning composite type")
    }
    return try TypeCodec.makeRecord(row, types, evaluator.arena, names: RecordView.names(names))
  }

  private func giveQuery(_ source: Step.SourcePiece) throws(SQLError) {
    let prepared = try self.prepared(source)
    var count: Int64 = 0
    let runner = try session.innerRunner(
      prepared.statement, for: prepared.arguments.map { .given($0) } ?? .lent(values), isVolatile: program.isVolatile)
    try checkColumns(runner.columns)
    let (names, types) = runner.heading
    let plain = !program.givesAnyRecord && zip(types, program.columns).allSatisfy { $0.isPlain($1.type) } ? rows : nil
    _ = unsafe try runner.run(session, prepared.arguments ?? [], lending: prepared.arguments == nil ? values : nil) {
      (row) throws(SQLError) in
      count += 1
      if let plain { unsafe try plain.add(row) } else { try add(unsafe Array(row), types, names) }
    }
    rowCount = count
    setFound(count > 0)
  }

  /// The types of a query must be those that the function returns: nothing is converted there.
  func checkColumns(_ columns: [ColumnDescription]) throws(SQLError) {
    if program.givesAnyRecord { return }
    let wanted = program.columns
    func mismatch(_ detail: String) -> SQLError {
      SQLError(.datatypeMismatch, "structure of query does not match function result type", detail: detail)
    }
    guard columns.count == wanted.count else {
      throw mismatch(
        "Number of returned columns (\(columns.count)) does not match expected column count (\(wanted.count)).")
    }
    for (index, column) in columns.enumerated() where column.type.id != wanted[index].type.id {
      // NULL and plain literals are text here.
      throw mismatch(
        "Returned type \(column.type.description) does not match expected type \(wanted[index].type.description) in column \(index + 1)."
      )
    }
  }
}

extension Array where Element == Value {
  func withUnsafeBufferPointerThrowing<T>(
    _ body: (UnsafeBufferPointer<Value>) throws(SQLError) -> T
  ) throws(SQLError) -> T {
    let buffer = ValueBuffer(count)
    for index in indices { buffer[index] = self[index] }
    return try unsafe body(buffer.buffer)
  }
}
