internal import Syntax
internal import Values

/// Makes programs of routines: their parameters, and the body in either language.
struct ProgramMaker {
  let catalog: CatalogSnapshot
  let searchPath: [String]
  /// What a name means that a variable and a column have, where the body does not say it.
  var preference = Syntax.Body.Preference.neither

  static func unknownLanguage(_ language: Syntax.Name) -> SQLError {
    SQLError(
      .undefinedObject, "language \"\(language.text)\" does not exist", position: place(language.position))
  }

  /// An error of a body, placed in the statement that has the body at `position`.
  static func moved(_ error: SQLError, to position: Int) -> SQLError {
    var moved = error
    if let own = error.position { moved.position = position > 0 ? position + own - 1 : nil }
    return moved
  }

  /// The block of DO.
  func make(_ body: String) throws(SQLError) -> Program {
    let program = Program("inline_code_block", nil, result: .void)
    let level = NameLevel(nil, label: nil)
    addFound(program, level)
    var compiler = ProgramCompiler(program, catalog, searchPath: searchPath, level: level)
    try compiler.compile(try BlockParser.parse(body), preference)
    return program
  }

  private func addFound(_ program: Program, _ level: NameLevel) {
    let slot = program.newSlot(.bool)
    program.found = slot
    level.add(Variable("found", .bool, .slot(slot)))
  }

  /// - Parameters:
  ///   - types: of the arguments, for a routine that `isSpecialised`.
  ///   - table: for a trigger's function.
  func make(_ routine: Routine, types: [SQLType], table: TableDescriptor?) throws(SQLError) -> Program {
    let program = try make(routine.descriptor, types: types, table: table)
    program.routine = routine
    return program
  }

  func make(
    _ descriptor: RoutineDescriptor, types: [SQLType], table: TableDescriptor?
  ) throws(SQLError) -> Program {
    let shown = descriptor.inputs.map { SQLType($0.type.id).description }.joined(separator: ",")
    let settled = PolymorphicTypes(descriptor.inputs.map(\.type.id), types.map(\.id))
    let program = Program(
      "\(SQLWriter.quoted(descriptor.name))(\(shown))", descriptor, result: settled.type(descriptor.result))
    program.returnsSet = descriptor.returnsSet
    program.columns = descriptor.columns(catalog) ?? []
    program.catalogSerial = catalog.serial
    program.dependsOnCatalog = descriptor.result.id.isComposite || table != nil
    for index in program.columns.indices { program.columns[index].type = settled.type(program.columns[index].type) }
    program.argumentTypes = types
    let level = NameLevel(nil, label: descriptor.name)
    addParameters(descriptor, settled, program, level)
    if descriptor.language == "sql" {
      program.preference = .column
      let pieces = try statements(descriptor, program, level)
      program.body = .statements(
        pieces.enumerated().map { ($1, Location(line: 0, "statement \($0 + 1)")) })
      return program
    }
    let isScalar = !descriptor.isTrigger && program.columns.isEmpty && program.outputs.isEmpty
    if isScalar, program.result.id != .void { program.returnSlot = program.newSlot(program.result) }
    addFound(program, level)
    if descriptor.isTrigger { addTriggerNames(program, level, table) }
    var compiler = ProgramCompiler(program, catalog, searchPath: searchPath, level: level)
    try compiler.compile(try BlockParser.parse(descriptor.body), preference)
    return program
  }

  private func addParameters(
    _ descriptor: RoutineDescriptor, _ settled: PolymorphicTypes, _ program: Program, _ level: NameLevel
  ) {
    // In SQL `$n` counts the arguments, in PL/pgSQL all parameters; both are slots from the first on.
    let parameters =
      descriptor.language == "sql"
      ? descriptor.inputs + descriptor.parameters.filter { !$0.isInput }
      : descriptor.parameters
    var inputs: [Variable] = []
    for (index, parameter) in parameters.enumerated() {
      let type = settled.type(parameter.type.unmodified)
      let variable = Variable(parameter.name, type, .slot(program.newSlot(type)))
      if !parameter.name.isEmpty, descriptor.language != "sql" || parameter.isInput { level.add(variable) }
      level.add(variable, as: "$\(index + 1)")
      if parameter.isInput {
        inputs.append(variable)
        program.defaults.append(
          parameter.defaultValue.map {
            Piece(
              Syntax.Fragment(content: .expression($0.tree), text: $0.text, words: []), NameLevel(nil, label: nil),
              wanted: type)
          })
      }
      if parameter.isOutput { program.outputs.append(variable) }
    }
    program.inputs = inputs
  }

  /// The variables of a trigger's function.
  private func addTriggerNames(_ program: Program, _ level: NameLevel, _ table: TableDescriptor?) {
    let columns = table.map { $0.live.map { (name: $0.name, type: $0.type) } }
    let new = program.newRecord("new", columns: columns)
    let old = program.newRecord("old", columns: columns)
    let type = table.map { catalog.rowType(of: $0.id) } ?? .record
    level.add(Variable("new", type, .record(new)))
    level.add(Variable("old", type, .record(old)))
    var slots: [Int] = []
    let types: [(String, SQLType)] = [
      ("tg_name", .name), ("tg_when", .text), ("tg_level", .text), ("tg_op", .text), ("tg_relid", .oid),
      ("tg_relname", .name), ("tg_table_name", .name), ("tg_table_schema", .name), ("tg_nargs", .int4),
      ("tg_argv", SQLType.array(of: .text) ?? .text),
    ]
    for (name, type) in types {
      let slot = program.newSlot(type)
      level.add(Variable(name, type, .slot(slot)))
      slots.append(slot)
    }
    program.trigger = Program.TriggerNames(new: new, old: old, scalars: types.map(\.0), slots: slots)
  }

  private func statements(
    _ descriptor: RoutineDescriptor, _ program: Program, _ level: NameLevel
  ) throws(SQLError) -> [Piece] {
    let parsed = try SQLParser.parse(descriptor.body)
    let bytes = Array(descriptor.body.utf8)
    var pieces: [Piece] = []
    for (index, statement) in parsed.enumerated() {
      let text = String(decoding: bytes[statement.range], as: UTF8.self)
      // Any word may be a parameter's name: SQL is not looked through for them.
      let words = Set(level.variables.keys).union([descriptor.name])
      var content = Syntax.Fragment.Content.statement(statement.statement)
      let isLast = index == parsed.count - 1
      if isLast, descriptor.kind != .procedure, !program.returnsSet, program.columns.isEmpty,
        let value = statement.statement.onlyValue
      {
        content = .expression(value)
      }
      pieces.append(Piece(Syntax.Fragment(content: content, text: text, words: words), level, wanted: nil))
    }
    if !program.returnsSet, descriptor.result.id != .void { pieces.last?.rowsRead = .first }
    let givesNothing = descriptor.result.id == .void || descriptor.kind == .procedure
    if pieces.isEmpty, !givesNothing {
      throw SQLError(
        SQLState(rawValue: "42P13"),
        "return type mismatch in function declared to return \(descriptor.result.description)",
        detail: "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.")
    }
    return pieces
  }
}

extension Syntax.Statement {
  /// The expression of `SELECT expression`, if there is nothing else to it.
  var onlyValue: Syntax.Expression? {
    guard case .query(let query) = self, query.with == nil, query.orderBy.isEmpty, query.limit == nil,
      query.offset == nil, query.locking.isEmpty, case .select(let select) = query.body, select.targets.count == 1,
      select == Syntax.Select(targets: select.targets)
    else { return nil }
    if case .star = select.targets[0].expression.kind { return nil }
    return select.targets[0].expression
  }
}

extension RoutineDescriptor {
  /// The columns of what returns rows or a record; nil for one value, which may be of a composite type. A record that nothing
  /// describes is one column.
  func columns(_ catalog: CatalogSnapshot) -> [(name: String, type: SQLType)]? {
    if let attributes = catalog.attributes(of: result.id), outputs.count <= 1 {
      return returnsSet ? attributes.map { ($0.name, $0.type) } : nil
    }
    let outputs = self.outputs
    if outputs.count > 1 || (returnsSet && outputs.count == 1) {
      return outputs.enumerated().map { ($1.name.isEmpty ? "column\($0 + 1)" : $1.name, $1.type.unmodified) }
    }
    return returnsSet || result.id == .record ? [(name, result)] : nil
  }
}
