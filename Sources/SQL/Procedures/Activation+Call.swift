internal import Syntax
internal import Values

/// The beginning and the end of a call.
extension Activation {
  /// Puts the arguments into their variables; those that were left out have their defaults.
  func take(_ arguments: Arguments) throws(SQLError) {
    let slots = program.inputSlots
    if slots.count == arguments.count, slots.count == program.inputs.count {
      for index in slots.indices { lend(slots[index], arguments[index]) }
      return
    }
    for (index, variable) in program.inputs.enumerated() {
      guard case .slot(let slot) = variable.place else { continue }
      if index < arguments.count {
        // The caller knows a domain's base type, but not its length or precision.
        let given = arguments[index]
        let value =
          program.converts(argument: index) ? try convert(given, SQLType(variable.type.id), variable.type) : given
        if value.borrowsSame(as: given) { lend(slot, value) } else { store(slot, value) }
      } else if let piece = program.defaults[index] {
        let (value, type) = try self.value(piece)
        store(slot, try convert(value, type, variable.type))
      }
    }
  }

  func runBody() throws(SQLError) {
    switch program.body {
    case .steps(let steps):
      let flow = try run(steps)
      try closeOutputs()
      if case .returned = flow { return }
      let returnsNothing =
        program.returnsSet || !program.outputs.isEmpty || program.result.id == .void || program.descriptor == nil
        || program.descriptor?.kind == .procedure
      guard returnsNothing else { throw withoutReturn() }
    case .statements(let statements): try run(statements)
    }
  }

  /// Before what OUT parameters hold is read.
  func closeOutputs() throws(SQLError) {
    guard memory.mayHaveOpenArrays else { return }
    for variable in program.outputs { if case .slot(let slot) = variable.place { try closeArray(slot) } }
  }

  func withoutReturn() -> SQLError {
    location = .exit
    return SQLError(
      SQLState(rawValue: "2F005"),
      program.trigger == nil
        ? "control reached end of function without RETURN"
        : "control reached end of trigger procedure without RETURN")
  }

  /// The body of a function in SQL: what the last statement gives is the result.
  private func run(_ statements: [(piece: Piece, location: Location)]) throws(SQLError) {
    for (index, (piece, location)) in statements.enumerated() {
      self.location = location
      evaluator.arena.reset()
      let isLast = index == statements.count - 1
      guard case .statement(let prepared) = try plan(piece) else {
        let (value, type) = try self.value(piece)
        if rows != nil {
          try add([value], [type])
        } else if program.result.id.isComposite {
          result = try single([value], [type])
        } else if program.result.id != .void {
          result = try convert(value, type, program.result).copied(into: resultArena)
        }
        continue
      }
      guard let statement = prepared.statement else { continue }
      switch statement {
      case .query, .insert, .update, .delete, .merge: break
      default:
        try session.innerUtility(prepared, statement, data(piece), isVolatile: program.isVolatile)
        renew()
        continue
      }
      guard isLast, program.result.id != .void || rows != nil else {
        _ = unsafe try run(prepared) { _ in }
        continue
      }
      if program.descriptor?.kind == .procedure { try giveOutputs(prepared) } else { try give(prepared) }
    }
  }

  /// The first row of a procedure's last statement goes to its OUT parameters.
  private func giveOutputs(_ prepared: PreparedStatement) throws(SQLError) {
    var first: [Value]?
    let columns = unsafe try firstRow(prepared, limit: 1) { row in
      if first == nil { first = unsafe row.map { $0.copied(into: resultArena) } }
    }
    let outputs = program.outputs
    guard columns.count == outputs.count else {
      throw mismatch("Final statement returns too \(columns.count < outputs.count ? "few" : "many") columns.")
    }
    for (index, output) in outputs.enumerated() {
      guard case .slot(let slot) = output.place else { continue }
      store(slot, try convert(first?[index] ?? .null, columns[index].type, output.type))
    }
  }

  private func give(_ prepared: PreparedStatement) throws(SQLError) {
    var count = 0
    var types: [SQLType] = []
    let limit = program.returnsSet ? Int.max : 1
    let columns = prepared.columns
    func take(_ row: UnsafeBufferPointer<Value>) throws(SQLError) {
      count += 1
      guard count <= limit else { return }
      if types.isEmpty { types = (columns ?? prepared.columns ?? []).map(\.type) }
      if rows != nil {
        let names = program.givesAnyRecord ? (columns ?? prepared.columns ?? []).map(\.name) : []
        return try add(unsafe Array(row), types, names)
      }
      guard !row.isEmpty, !types.isEmpty else { return }
      result = try single(unsafe Array(row), types)
    }
    if limit == 1 {
      _ = unsafe try firstRow(prepared, limit: 1, take)
    } else {
      _ = unsafe try run(prepared, take)
    }
    if rows != nil, count == 0, !program.returnsSet { try add([], []) }
  }

  /// The value that a row is: that of its one column, or a row of the composite type that the function returns.
  private func single(_ row: [Value], _ types: [SQLType]) throws(SQLError) -> Value {
    let isRow = program.result.id.isComposite && !(row.count == 1 && types[0].id.isRecord)
    // Since the function was made, the type may have got other fields.
    if isRow, let count = TypeScope.attributes(program.result.id)?.count, row.count != count {
      throw mismatch("Final statement returns too \(row.count < count ? "few" : "many") columns.")
    }
    let value = isRow ? try composite(row, types, program.result) : try convert(row[0], types[0], program.result)
    return value.copied(into: resultArena)
  }

  private func mismatch(_ detail: String) -> SQLError {
    SQLError(
      SQLState(rawValue: "42P13"),
      "return type mismatch in function declared to return \(program.result.description)", detail: detail)
  }

  /// Plans every statement, and compares what the last one gives with what the function returns.
  func validate() throws(SQLError) {
    guard case .statements(let statements) = program.body, let descriptor = program.descriptor else { return }
    var types: [SQLType]?
    for (piece, _) in statements {
      types = nil
      switch try plan(piece) {
      case .value(let expression): types = [expression.type]
      case .fields(_, _, let own, _, _): types = own
      case .statement(let prepared):
        switch prepared.statement {
        case .query, .insert, .update, .delete, .merge:
          let runner = try session.runner(prepared)
          if runner.returnsRows { types = runner.columns.map(\.type) }
        // What it needs may be made by the statement before it.
        default: return
        }
      }
    }
    guard descriptor.result.id != .void, descriptor.kind == .function else { return }
    if program.givesAnyRecord, types != nil { return }
    let fields = TypeScope.attributes(program.result.id)?.map(\.type)
    if fields != nil, let only = types, only.count == 1, only[0].id.isRecord { return }
    let wanted = fields ?? (program.columns.isEmpty ? [program.result] : program.columns.map(\.type))
    guard let types else {
      throw mismatch("Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.")
    }
    guard types.count == wanted.count else {
      guard fields != nil || !program.columns.isEmpty else {
        throw mismatch("Final statement must return exactly one column.")
      }
      throw mismatch("Final statement returns too \(types.count < wanted.count ? "few" : "many") columns.")
    }
    let resolver = Resolver(registry: session.database.registry)
    for (index, type) in types.enumerated()
    where !resolver.canCoerce(type.id, to: wanted[index].id, .assignment) && type.id != .text {
      throw mismatch(
        program.columns.isEmpty && fields == nil
          ? "Actual return type is \(type.description)."
          : "Final statement returns \(type.description) instead of \(wanted[index].description) at column \(index + 1)."
      )
    }
  }

  /// What a function with one value gives.
  func scalarResult() throws(SQLError) -> Value {
    if program.result.id == .void { return program.descriptor?.language == "sql" ? .null : .nothing }
    if program.outputs.count == 1, program.descriptor?.language != "sql",
      case .slot(let slot) = program.outputs[0].place
    {
      return values[slot]
    }
    return result
  }

  /// The one row of a function that returns a record.
  func addRecordResult() throws(SQLError) {
    if program.descriptor?.language == "sql" { return }
    if !program.outputs.isEmpty {
      var (values, types): ([Value], [SQLType]) = ([], [])
      for variable in program.outputs {
        guard case .slot(let slot) = variable.place else { continue }
        values.append(self.values[slot])
        types.append(variable.type)
      }
      return try add(values, types)
    }
    guard let returned else { return try add([], []) }
    try add(returned.values, returned.types, returned.names)
  }
}
