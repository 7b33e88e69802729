internal import Platform
internal import Syntax
internal import Values

// SQL in functions: planned when it is first reached, then kept with its piece.

extension Activation {
  /// What the piece was made into, for the catalog of now and the records as they are.
  func plan(_ piece: Piece) throws(SQLError) -> PiecePlan.Kind { try kept(piece).kind }

  /// The same for one that is evaluated at once.
  func begin(_ piece: Piece) throws(SQLError) -> PiecePlan {
    let plan = try kept(piece)
    if plan.takesSnapshot { try session.beginReading(isVolatile: true) }
    return plan
  }

  private func kept(_ piece: Piece) throws(SQLError) -> PiecePlan {
    let epoch = epochNumber
    let plan: PiecePlan
    if let known = piece.plans.indices.first(where: {
      piece.plans[$0].epoch == epoch && areSame(piece.records, piece.plans[$0].shapes)
    }) {
      plan = piece.plans[known]
    } else {
      do throws(SQLError) { plan = try make(piece, epoch) } catch { throw explained(error, piece) }
      if piece.plans.count >= 8 { piece.plans.removeFirst() }
      piece.plans.append(plan)
    }
    if memory.mayHaveOpenArrays, case .statement = plan.kind {
      for slot in piece.slots where slot < values.count { try closeArray(slot) }
    }
    return plan
  }

  /// A stable function reads what its caller does. A volatile caller may have waited for a lock since its last snapshot.
  func needsSnapshot(_ value: TypedExpression) -> Bool { program.isVolatile && value.callsRoutines { $0 == .stable } }

  /// Whether the records look as they did when something was planned.
  func areSame(_ records: [Int], _ known: [RecordShape?]) -> Bool {
    for index in records.indices {
      guard records[index] < shapes.count ? known[index] === shapes[records[index]] : known[index] == nil else {
        return false
      }
    }
    return true
  }

  /// The variables that the piece names.
  private func names(_ piece: Piece) -> VariableNames {
    var names = VariableNames()
    names.preference = program.preference
    let words = piece.fragment.words
    var seen: Set<String> = []
    var next: NameLevel? = piece.level
    func shape(_ record: Int) -> RecordShape? { record < shapes.count ? shapes[record] : nil }
    while let level = next {
      let known = level.variables(named: words)
      for (name, variable) in known where !seen.contains(name) {
        switch variable.place {
        case .slot(let slot): names.add(name, slot: slot, variable.type)
        case .record(let record):
          if let shape = shape(record) {
            names.add(name, in: nil, shape, declared: variable.type)
          } else if case .expression = piece.fragment.content {
            names.add(unassigned: name)
          }
        }
      }
      seen.formUnion(known.lazy.map(\.name))
      if let label = level.label, words.contains(label), seen.insert(label).inserted {
        var scalars: [(name: String, slot: Int, type: SQLType)] = []
        for (name, variable) in known {
          switch variable.place {
          case .slot(let slot):
            scalars.append((name, slot, variable.type))
            names.addFields(of: name, in: label, slot: slot, variable.type)
          case .record(let record):
            if let shape = shape(record) { names.add(name, in: label, shape, declared: variable.type) }
          }
        }
        names.add(label, in: nil, scalars)
      }
      next = level.parent
    }
    return names
  }

  private func make(_ piece: Piece, _ epoch: Int) throws(SQLError) -> PiecePlan {
    let names = names(piece)
    let shapes = piece.records.map { $0 < self.shapes.count ? self.shapes[$0] : nil }
    guard case .expression(let tree) = piece.fragment.content else {
      guard case .statement(let statement) = piece.fragment.content else { preconditionFailure("a piece is SQL") }
      return PiecePlan(epoch, shapes, .statement(prepared(statement, piece, names)))
    }
    let binder = try session.makeBinder(parameterTypes: program.slotTypes)
    guard let bound = try bind(tree, names, binder) else {
      let select = Syntax.Select(targets: [Syntax.Target(expression: tree)])
      return PiecePlan(epoch, shapes, .statement(prepared(.query(Syntax.Query(body: .select(select))), piece, names)))
    }
    func compiled(_ value: TypedExpression) throws(SQLError) -> CompiledExpression {
      try CompiledExpression(ArrayVariable.readingArrays(value, program.slotTypes))
    }
    if piece.wanted == nil, bound.type.id == .record || bound.isRow, let fields = binder.fields(of: bound) {
      var parts: [CompiledExpression] = []
      for field in fields { parts.append(try compiled(binder.resolver.settle(field.value).withoutPositions)) }
      var isMissable = false
      if case .row(_, let form) = bound.node { isMissable = form.isMissable }
      let kind = PiecePlan.Kind.fields(
        parts, names: fields.map(\.name), types: parts.map(\.type), of: bound.type, isMissable: isMissable)
      return PiecePlan(epoch, shapes, kind, takesSnapshot: needsSnapshot(bound))
    }
    let value = try settled(bound, piece.wanted, binder)
    let addition = piece.assignedArray?.addition(giving: value)
    return PiecePlan(
      epoch, shapes, .value(try compiled(addition ?? value)), takesSnapshot: needsSnapshot(bound),
      isAddition: addition != nil)
  }

  /// The expression over the slots that the piece is, as assignment makes a value of `type` of it; nil if it has to run as a
  /// statement.
  func expression(_ piece: Piece, as type: SQLType?) throws(SQLError) -> TypedExpression? {
    guard case .expression(let tree) = piece.fragment.content else { return nil }
    let binder = try session.makeBinder(parameterTypes: program.slotTypes)
    return try bind(tree, names(piece), binder).map { (bound) throws(SQLError) in try settled(bound, type, binder) }
  }

  /// Whether to plan it would call a user's function, over constants.
  func foldsRoutine(_ piece: Piece) throws(SQLError) -> Bool {
    guard case .expression(let tree) = piece.fragment.content else { return false }
    return try bind(tree, names(piece), session.makeBinder(parameterTypes: program.slotTypes))?.contains { part in
      part.callsRoutines { $0 == .immutable } && !part.contains { if case .parameter = $0.node { true } else { false } }
    } ?? false
  }

  private func bind(
    _ tree: Syntax.Expression, _ names: VariableNames, _ binder: Binder
  ) throws(SQLError) -> TypedExpression? {
    binder.variables = names
    if tree.needsStatement(binder.resolver.registry) { return nil }
    let bound = try binder.bind(tree, names.scope, .select)
    try binder.checkRights()
    return bound
  }

  private func settled(
    _ bound: TypedExpression, _ wanted: SQLType?, _ binder: Binder
  ) throws(SQLError) -> TypedExpression {
    let value =
      if let wanted {
        try binder.resolver.assigned(bound, to: wanted)
      } else {
        try binder.resolver.settle(bound)
      }
    return unsafe value.withoutPositions.folded(&evaluator.context)
  }

  /// They are those of a trigger's own function, not of what that calls.
  var transitionTables: [String: SetFunction] { program.trigger == nil ? [:] : session.transitionTables }

  private func prepared(
    _ statement: Syntax.Statement, _ piece: Piece, _ names: VariableNames
  ) -> PreparedStatement {
    let prepared = PreparedStatement(
      text: piece.fragment.text, statement: statement, position: 0, parameterTypes: program.slotTypes)
    (prepared.variables, prepared.rowsRead) = (names, piece.rowsRead)
    prepared.transitions = transitionTables
    return prepared
  }

  /// What the binder says of a record that has no columns yet, or not that one, in the language's words.
  private func explained(_ error: SQLError, _ piece: Piece) -> SQLError {
    for record in piece.records {
      let name = program.records[record].name
      let hasShape = record < shapes.count && shapes[record] != nil
      if !hasShape, error.state == .undefinedTable || error.state == .undefinedColumn,
        error.message.contains("\"\(name)\"") || error.message.contains(" \(name).")
      {
        return notAssigned(name)
      }
      if error.state == .undefinedColumn, error.message.hasPrefix("column \(name)."),
        error.message.hasSuffix(" does not exist")
      {
        let field = error.message.dropFirst("column \(name).".count).dropLast(" does not exist".count)
        return SQLError(.undefinedColumn, "record \"\(name)\" has no field \"\(field)\"")
      }
    }
    // A field that a variable of a composite type has not.
    guard error.state == .undefinedColumn, error.message.hasPrefix("column "),
      error.message.hasSuffix(" does not exist"),
      case let path = error.message.dropFirst("column ".count).dropLast(" does not exist".count).split(separator: "."),
      path.count == 2, piece.level.find(String(path[0]))?.type.id.isComposite == true
    else { return error }
    return SQLError(.undefinedColumn, "record \"\(path[0])\" has no field \"\(path[1])\"")
  }

  // MARK: Values

  /// The value of an expression; it lives until the step is done.
  func value(_ piece: Piece) throws(SQLError) -> (value: Value, type: SQLType) { try value(piece, begin(piece)) }

  func value(_ piece: Piece, _ plan: PiecePlan) throws(SQLError) -> (value: Value, type: SQLType) {
    switch plan.kind {
    case .value(let expression):
      return (unsafe try expression.evaluate(row: values.pointer, &evaluator.context), expression.type)
    case .fields(let parts, let names, let types, let type, let isMissable):
      let fields = ValueBuffer(parts.count)
      for index in parts.indices {
        fields[index] = unsafe try parts[index].evaluate(row: values.pointer, &evaluator.context)
      }
      if isMissable, piece.records.allSatisfy(isNull) { return (.null, type) }
      let known = type.id == .record ? RecordView.names(names) : []
      return (try TypeCodec.makeRecord(fields.arguments, types, evaluator.arena, names: known), type)
    case .statement(let prepared):
      var found: Value?
      let columns: [ColumnDescription]
      do throws(SQLError) {
        columns = unsafe try firstRow(prepared, limit: 2) { (row) throws(SQLError) in
          guard found == nil else { throw Activation.severalRows(piece) }
          found = unsafe row.first?.copied(into: self.evaluator.arena) ?? .null
        }
      } catch { throw Activation.attributed(error, to: piece.fragment.text, isExpression: true) }
      guard columns.count == 1 else {
        throw SQLError(.syntaxError, "query \"\(piece.fragment.text)\" returned \(columns.count) columns")
      }
      let type = columns[0].type
      guard let wanted = piece.wanted else { return (found ?? .null, type) }
      return (try convert(found ?? .null, type, wanted), wanted)
    }
  }

  private static func severalRows(_ piece: Piece) -> SQLError {
    SQLError(.cardinalityViolation, "query \"\(piece.fragment.text)\" returned more than one row")
  }

  /// Whether a condition is true: neither false nor null.
  func holds(_ piece: Piece) throws(SQLError) -> Bool {
    if case .value(let expression) = try begin(piece).kind {
      return unsafe try expression.evaluate(row: values.pointer, &evaluator.context).isTrue
    }
    return try value(piece).value.isTrue
  }

  /// The value of a record as its fields; for a scalar that, as the only one.
  func row(_ piece: Piece) throws(SQLError) -> RecordFields? {
    switch try begin(piece).kind {
    case .fields(let parts, let names, let types, let type, let isMissable):
      var values: [Value] = []
      for part in parts { unsafe values.append(try part.evaluate(row: self.values.pointer, &evaluator.context)) }
      return RecordFields(
        values: values, names: names, types: types, type: type, isNull: isMissable && piece.records.allSatisfy(isNull))
    case .value(let expression):
      let value = unsafe try expression.evaluate(row: values.pointer, &evaluator.context)
      if value.isNull { return nil }
      if expression.type.id.isRecord { return try row(value, expression.type) }
      return RecordFields(values: [value], names: ["?column?"], types: [expression.type])
    case .statement(let prepared):
      var found: [Value]?
      let columns = unsafe try firstRow(prepared, limit: 2) { (row) throws(SQLError) in
        guard found == nil else { throw Activation.severalRows(piece) }
        found = unsafe row.map { $0.copied(into: self.evaluator.arena) }
      }
      guard let found else { return nil }
      // One value that is a row is that row.
      if found.count == 1, columns[0].type.id.isRecord {
        return found[0].isNull ? nil : try row(found[0], columns[0].type)
      }
      return RecordFields(values: found, names: columns.map(\.name), types: columns.map(\.type))
    }
  }

  /// The text of a value, for messages.
  func text(_ value: Value, _ type: SQLType) throws(SQLError) -> String? {
    value.isNull ? nil : unsafe try TypeCodec.string(value, type.id, evaluator.context.format)
  }

  func text(_ piece: Piece) throws(SQLError) -> String? {
    let (value, type) = try self.value(piece)
    return try text(value, type)
  }

  func integer(_ piece: Piece) throws(SQLError) -> Int64? {
    let (value, type) = try self.value(piece)
    let number = try convert(value, type, .int4)
    return number.isNull ? nil : number.int
  }

  // MARK: Statements

  /// Runs a statement over rows to its end; returns its tag.
  func run(
    _ prepared: PreparedStatement, _ row: (UnsafeBufferPointer<Value>) throws(SQLError) -> Void
  ) throws(SQLError) -> (tag: String, runner: StatementRunner) {
    let runner = try session.innerRunner(prepared, for: .lent(values), isVolatile: program.isVolatile)
    let memory = ProcessMemory.takenByThread
    defer { session.noteMemory(of: prepared, since: memory) }
    return (unsafe try runner.run(session, [], lending: values, row), runner)
  }

  /// Gives the first rows of a statement, and stops there if it can be stopped.
  func firstRow(
    _ prepared: PreparedStatement, limit: Int, _ row: (UnsafeBufferPointer<Value>) throws(SQLError) -> Void
  ) throws(SQLError) -> [ColumnDescription] {
    let runner = try session.innerRunner(prepared, for: .lent(values), isVolatile: program.isVolatile)
    let memory = ProcessMemory.takenByThread
    defer { session.noteMemory(of: prepared, since: memory) }
    _ = unsafe try runner.run(session, [], lending: values, atMost: limit, row)
    return runner.columns
  }

  /// The variables that a piece names as they are now, for a query that goes on while they change. The others are null.
  func data(_ piece: Piece) -> [Datum] {
    var data = [Datum](repeating: .null, count: values.count)
    for slot in piece.slots where slot < values.count { data[slot] = Datum(values[slot]) }
    for record in piece.records where record < shapes.count {
      guard let shape = shapes[record] else { continue }
      for slot in shape.base..<shape.assignedSlot { data[slot] = Datum(values[slot]) }
    }
    return data
  }
}

extension Resolver {
  /// A value for a variable: as assignment converts it, else through its text.
  func assigned(_ value: TypedExpression, to type: SQLType) throws(SQLError) -> TypedExpression {
    if type.id.isComposite, value.type.id == .record, case .row(let parts, _) = value.node,
      let attributes = TypeScope.attributes(type.id)
    {
      // What is too much is left out, what is missing is null.
      var fields: [TypedExpression] = []
      for (index, attribute) in attributes.enumerated() {
        fields.append(
          index < parts.count
            ? try assigned(parts[index], to: attribute.type) : .constant(.null, attribute.type.base))
      }
      return try coerce(TypedExpression(.row(fields), SQLType(type.id), at: value.position), to: type, .assignment)
    }
    if value.type.id == .unknown || canCoerce(value.type.id, to: type.id, .assignment) || type.id.info.isPseudo {
      return try coerce(value, to: type, .assignment)
    }
    let text = TypedExpression(.cast(value, .viaText), SQLType(type.id), at: value.position)
    if type.domain != 0 { return try coerce(text, to: type, .assignment) }
    guard type.modifier >= 0 else { return text }
    return TypedExpression(.cast(text, .modifier(explicit: false)), type, at: value.position)
  }
}
