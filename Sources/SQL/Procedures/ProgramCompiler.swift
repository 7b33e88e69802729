internal import Platform
internal import Syntax
internal import Values

/// Makes a `Program` of a body in PL/pgSQL: finds what names mean, and where control goes.
struct ProgramCompiler {
  let program: Program
  let catalog: CatalogSnapshot
  let searchPath: [String]
  var level: NameLevel
  private var cursors: [ObjectIdentifier: CursorDeclaration] = [:]
  /// The loops and labelled blocks around: what EXIT and CONTINUE can leave.
  private var labels: [(label: String?, isLoop: Bool)] = []
  /// Among a block's declarations: the names of this one and of those to come.
  private var undeclared: Set<String> = []

  init(_ program: Program, _ catalog: CatalogSnapshot, searchPath: [String], level: NameLevel) {
    self.program = program
    self.catalog = catalog
    self.searchPath = searchPath
    self.level = level
  }

  mutating func compile(_ body: Syntax.Body, _ preference: Syntax.Body.Preference) throws(SQLError) {
    program.preference = body.preference == .neither ? preference : body.preference
    program.body = .steps(Steps([Step(line: body.block.line, kind: .block(try block(body.block)))]))
  }

  // MARK: Names

  private func unknown(_ path: [String]) -> SQLError {
    SQLError(.syntaxError, "\"\(path.joined(separator: "."))\" is not a known variable")
  }

  private func piece(_ fragment: Syntax.Fragment, _ wanted: SQLType? = nil) -> Piece {
    // Its names are looked up when it first runs. By then the block has all its variables, which would hide those outside and
    // clash with columns.
    Piece(fragment, undeclared.isDisjoint(with: fragment.words) ? level : level.copy(), wanted: wanted)
  }
  private func piece(_ fragment: Syntax.Fragment?) -> Piece? { fragment.map { piece($0) } }
  private func piece(_ query: Syntax.Fragment, reading rows: RowsRead) -> Piece {
    let piece: Piece = piece(query)
    piece.rowsRead = rows
    return piece
  }
  private func pieces(_ fragments: [Syntax.Fragment]) -> [Piece] { fragments.map { piece($0) } }

  private func target(_ target: Syntax.AssignmentTarget) throws(SQLError) -> Step.Target {
    try self.target(
      target.path,
      target.parts.map { part in
        switch part {
        case .field(let name): .field(name)
        case .element(let subscripts): .element(pieces(subscripts))
        case .slice(let bounds):
          .slice(
            pieces(bounds.flatMap { [$0.lower, $0.upper] }.compactMap(\.self)),
            given: bounds.map { ($0.lower != nil, $0.upper != nil) })
        }
      })
  }

  /// What a path means: a variable, which its block's label may stand before, and fields in it.
  private func target(_ path: [String], _ parts: [Step.Target.Part] = []) throws(SQLError) -> Step.Target {
    func within(_ variable: Variable, _ names: ArraySlice<String>) throws(SQLError) -> Step.Target? {
      if let first = names.first, case .record(let record) = variable.place {
        return Step.Target(place: .field(record: record, first), parts: names.dropFirst().map { .field($0) } + parts)
      }
      guard names.isEmpty || variable.type.id.isComposite else { return nil }
      guard !variable.isConstant else {
        throw SQLError(SQLState(rawValue: "22005"), "variable \"\(variable.name)\" is declared CONSTANT")
      }
      return Step.Target(place: .variable(variable), parts: names.map { .field($0) } + parts)
    }
    if let variable = level.find(path[0]), let found = try within(variable, path[1...]) { return found }
    if path.count > 1, let variable = level.find(path[1], inBlock: path[0]),
      let found = try within(variable, path[2...])
    {
      return found
    }
    throw unknown(path)
  }

  private func targets(_ list: [Syntax.AssignmentTarget]) throws(SQLError) -> [Step.Target] {
    var result: [Step.Target] = []
    for item in list { result.append(try target(item)) }
    return result
  }

  private func into(_ into: Syntax.Into?) throws(SQLError) -> Step.IntoStep? {
    guard let into else { return nil }
    return Step.IntoStep(targets: try targets(into.targets), isStrict: into.isStrict)
  }

  /// The type of a declaration: a scalar's, or the columns of a record (nil: any).
  private enum Declared {
    case scalar(SQLType)
    case record([(name: String, type: SQLType)]?, SQLType = .record)
  }

  private func columns(_ relation: Relation) -> [(name: String, type: SQLType)]? {
    switch relation {
    case .table(let table): table.live.map { ($0.name, $0.type) }
    case .view(let view): view.columns.map { ($0.name, $0.type) }
    default: nil
    }
  }

  private func relation(_ path: [String]) throws(SQLError) -> Relation? {
    program.dependsOnCatalog = true
    return try catalog.relation(Syntax.QualifiedName(path), searchPath: searchPath)
  }

  private func declared(_ type: Syntax.VariableType) throws(SQLError) -> Declared {
    switch type {
    case .type(let name):
      let plain = name.name.parts.count == 1 ? name.name.name : ""
      if plain == "record", name.arrayBounds.isEmpty { return .record(nil) }
      if plain == "refcursor" { return .scalar(.text) }
      do throws(SQLError) { return .scalar(try TypeBinding.type(name)) } catch {
        guard error.state == .undefinedObject, name.arrayBounds.isEmpty,
          let columns = try relation(name.name.parts).flatMap(columns)
        else { throw error.at(nil) }
        return .record(columns)
      }
    case .row(let path):
      guard let found = try relation(path) else {
        throw SQLError(.undefinedTable, "relation \"\(path.joined(separator: "."))\" does not exist")
      }
      return .record(columns(found), catalog.rowType(of: found.id))
    case .same(let path):
      if let variable = path.count == 1 ? level.find(path[0]) : level.find(path[1], inBlock: path[0]) {
        guard case .record(let number) = variable.place else { return .scalar(variable.type) }
        return .record(program.records[number].fixed.map { Array(zip($0.names, $0.types)) }.map { $0.map { ($0, $1) } })
      }
      if path.count == 2, let variable = level.find(path[0]), case .record(let number) = variable.place,
        let shape = program.records[number].fixed, let index = shape.names.firstIndex(of: path[1])
      {
        return .scalar(shape.types[index])
      }
      guard path.count >= 2, let found = try relation(Array(path.dropLast())) else {
        throw SQLError(.undefinedTable, "relation \"\(path.dropLast().joined(separator: "."))\" does not exist")
      }
      guard let column = columns(found)?.first(where: { $0.name == path[path.count - 1] }) else {
        throw SQLError(
          .undefinedColumn, "column \"\(path[path.count - 1])\" of relation \"\(found.name)\" does not exist")
      }
      return .scalar(column.type)
    }
  }

  private func makeVariable(
    _ name: String, _ declared: Declared, isConstant: Bool = false, isNotNull: Bool = false
  ) -> Variable {
    switch declared {
    case .scalar(let type):
      Variable(name, type, .slot(program.newSlot(type)), isConstant: isConstant, isNotNull: isNotNull)
    case .record(let columns, let type):
      Variable(
        name, type, .record(program.newRecord(name, columns: columns)), isConstant: isConstant, isNotNull: isNotNull)
    }
  }

  // MARK: Blocks

  private mutating func block(_ block: Syntax.Block) throws(SQLError) -> BlockSteps {
    let outer = level
    defer { level = outer }
    level = NameLevel(outer, label: block.label)
    var initial: [(variable: Variable, value: Piece?, line: Int)] = []
    undeclared = Set(block.declarations.map(\.name))
    for declaration in block.declarations {
      switch declaration.kind {
      case .variable(let type, let isConstant, let isNotNull, let value):
        let declared: Declared
        do throws(SQLError) { declared = try self.declared(type) } catch { throw placed(error, declaration.line) }
        let variable = makeVariable(declaration.name, declared, isConstant: isConstant, isNotNull: isNotNull)
        // The value may name what stands before it, and a variable of the same name outside.
        initial.append((variable, value.map { piece($0, scalarType(variable)) }, declaration.line))
        level.add(variable)
      case .alias(let path):
        guard let variable = path.count == 1 ? level.find(path[0]) : level.find(path[1], inBlock: path[0]) else {
          throw unknown(path)
        }
        level.add(variable, as: declaration.name)
      case .cursor(let parameters, let query, let isScrollable):
        try cursor(declaration.name, parameters, query, isScrollable, &initial, declaration.line)
      }
      undeclared.remove(declaration.name)
    }
    labels.append((block.label, false))
    defer { labels.removeLast() }
    let steps = try self.steps(block.actions)
    var (state, message) = (0, 0)
    var handlers: [BlockSteps.Handler] = []
    if !block.handlers.isEmpty {
      state = program.newSlot(.text)
      message = program.newSlot(.text)
      let inner = NameLevel(level, label: nil)
      inner.add(Variable("sqlstate", .text, .slot(state), isConstant: true))
      inner.add(Variable("sqlerrm", .text, .slot(message), isConstant: true))
      let own = level
      level = inner
      for handler in block.handlers {
        handlers.append(BlockSteps.Handler(conditions: handler.conditions, steps: try self.steps(handler.actions)))
      }
      level = own
    }
    return BlockSteps(
      label: block.label, line: block.line, initial: initial, steps: steps, handlers: handlers, state: state,
      message: message)
  }

  private func scalarType(_ variable: Variable) -> SQLType? {
    if case .slot = variable.place { variable.type } else { nil }
  }

  private func placed(_ error: SQLError, _ line: Int) -> SQLError {
    var placed = error
    placed.position = nil
    placed.context.append(
      "compilation of PL/pgSQL function \"\(program.descriptor?.name ?? "inline_code_block")\" near line \(line)")
    return placed
  }

  private mutating func cursor(
    _ name: String, _ parameters: [(name: String, type: Syntax.VariableType)], _ query: Syntax.Fragment,
    _ isScrollable: Bool?, _ initial: inout [(variable: Variable, value: Piece?, line: Int)], _ line: Int
  ) throws(SQLError) {
    let outer = level
    level = NameLevel(outer, label: nil)
    var variables: [Variable] = []
    for parameter in parameters {
      let variable = makeVariable(parameter.name, try declared(parameter.type))
      level.add(variable)
      variables.append(variable)
    }
    let declaration = CursorDeclaration(variables, piece(query, reading: .byCursor), isScrollable: isScrollable)
    level = outer
    let variable = makeVariable(name, .scalar(.text))
    cursors[ObjectIdentifier(variable)] = declaration
    initial.append((variable, nil, line))
    level.add(variable)
  }

  private func cursor(_ path: [String]) throws(SQLError) -> Step.Cursor {
    guard let variable = path.count == 1 ? level.find(path[0]) : level.find(path[1], inBlock: path[0]) else {
      throw unknown(path)
    }
    guard case .slot(let slot) = variable.place, variable.type.id == .text else {
      throw SQLError(.datatypeMismatch, "variable \"\(variable.name)\" must be of type cursor or refcursor")
    }
    return Step.Cursor(variable: variable, slot: slot, declaration: cursors[ObjectIdentifier(variable)])
  }

  /// The arguments of a cursor in the order of its parameters.
  private func arguments(
    _ given: [(name: String?, value: Syntax.Fragment)], _ cursor: Step.Cursor
  ) throws(SQLError) -> [Piece] {
    let name = cursor.variable.name
    let parameters = cursor.declaration?.parameters ?? []
    guard given.count == parameters.count else {
      if parameters.isEmpty { throw SQLError(.syntaxError, "cursor \"\(name)\" has no arguments") }
      throw SQLError(
        .syntaxError,
        given.isEmpty ? "cursor \"\(name)\" has arguments" : "wrong number of arguments for cursor \"\(name)\"")
    }
    var places = [Piece?](repeating: nil, count: parameters.count)
    for (index, argument) in given.enumerated() {
      var place: Int? = index
      if let wanted = argument.name { place = parameters.firstIndex { $0.name == wanted } }
      guard let place else {
        throw SQLError(.syntaxError, "cursor \"\(name)\" has no argument named \"\(argument.name ?? "")\"")
      }
      places[place] = piece(argument.value, parameters[place].type)
    }
    return places.compactMap { $0 }
  }

  // MARK: Steps

  private mutating func steps(_ actions: [Syntax.Action]) throws(SQLError) -> Steps {
    try StackGuard.check()
    var steps: [Step] = []
    for action in actions {
      do throws(SQLError) { steps.append(Step(line: action.line, kind: try step(action.kind))) } catch {
        throw error.context.isEmpty ? placed(error, action.line) : error
      }
    }
    return Steps(steps)
  }

  private func source(_ source: Syntax.Source, reading rows: RowsRead = .all) -> Step.SourcePiece {
    switch source {
    case .query(let query): .query(piece(query, reading: rows))
    case .dynamic(let dynamic): .dynamic(self.dynamic(dynamic))
    }
  }
  private func dynamic(_ dynamic: Syntax.Dynamic) -> Step.DynamicPiece {
    Step.DynamicPiece(text: piece(dynamic.text, .text), arguments: pieces(dynamic.arguments))
  }

  private mutating func step(_ action: Syntax.Action.Kind) throws(SQLError) -> Step.Kind {
    switch action {
    case .block(let block): return .block(try self.block(block))
    case .nothing: return .nothing
    case .assign(let target, let value):
      let place = try self.target(target)
      guard let (slot, variable) = place.scalar else { return .assign(place, piece(value)) }
      let piece = piece(value, variable.type)
      piece.assignedArray = ArrayVariable(slot: slot, variable.type, mayOpen: true)
      return .assign(place, piece)
    case .branch(let branches, let otherwise):
      var compiled: [(condition: Piece, steps: Steps)] = []
      for branch in branches { compiled.append((piece(branch.condition, .bool), try steps(branch.actions))) }
      return .branch(compiled, otherwise: try steps(otherwise ?? []))
    case .choose(let operand, let branches, let otherwise): return try choice(operand, branches, otherwise)
    case .loop(let loop): return try self.loop(loop)
    case .leave(let isExit, let label, let condition):
      try checkLeave(isExit: isExit, label)
      return .leave(isExit: isExit, label: label, condition.map { piece($0, .bool) })
    case .give(let value): return try give(value)
    case .giveNext(let value): return try giveNext(value)
    case .giveQuery(let source):
      guard program.returnsSet else {
        throw SQLError(.datatypeMismatch, "cannot use RETURN QUERY in a non-SETOF function")
      }
      return .giveQuery(self.source(source))
    case .raise(let raise):
      return .raise(
        Step.RaiseStep(
          raise: raise, arguments: pieces(raise.arguments),
          options: raise.options.map { ($0.name, piece($0.value, .text)) }))
    case .check(let condition, let message):
      return .check(piece(condition, .bool), message: message.map { piece($0, .text) })
    case .sql(let fragment, let into):
      if case .statement(.call(let call)) = fragment.content {
        return .call(CallStep(call.call, call.call.arguments.map(argument)))
      }
      return .sql(piece(fragment, reading: into?.isStrict == false ? .first : .all), into: try self.into(into))
    case .perform(let fragment): return .perform(piece(fragment))
    case .execute(let dynamic, let into): return .execute(self.dynamic(dynamic), into: try self.into(into))
    case .diagnostics(let isStacked, let items):
      var compiled: [(target: Step.Target, item: String)] = []
      for item in items { compiled.append((try target(item.target), item.item)) }
      return .diagnostics(isStacked: isStacked, compiled)
    case .open(let path, let source, let given, let isScrollable):
      let cursor = try self.cursor(path)
      guard (source == nil) == (cursor.declaration != nil) else {
        throw SQLError(
          .syntaxError,
          "cursor \"\(cursor.variable.name)\" \(source == nil ? "has no query: say OPEN … FOR" : "is bound to its query already")"
        )
      }
      return .open(
        cursor, source.map { self.source($0, reading: .byCursor) },
        arguments: source == nil ? try arguments(given, cursor) : [],
        isScrollable: isScrollable)
    case .fetch(let path, let direction, let into):
      return .fetch(try cursor(path), self.direction(direction), into: try self.into(into))
    case .close(let path): return .close(try cursor(path))
    case .end(let commits, let chains): return .end(commits: commits, chains: chains)
    }
  }

  /// An argument of CALL: a variable can be given back another value.
  private func argument(_ argument: Syntax.FunctionCall.Argument) -> (value: Piece, target: Step.Target?) {
    var words: Set<String> = []
    _ = argument.value.mapped { node in
      if case .column(let parts) = node.kind { words.formUnion(parts) }
      if case .parameter(let number) = node.kind { words.insert("$\(number)") }
      return node
    }
    let fragment = Syntax.Fragment(
      content: .expression(argument.value), text: argument.value.description, words: words)
    var target: Step.Target?
    if case .column(let path) = argument.value.kind { target = try? self.target(path) }
    return (piece(fragment), target)
  }

  private func direction(_ direction: Syntax.Direction) -> Step.DirectionStep {
    switch direction {
    case .next: .next
    case .prior: .prior
    case .first: .first
    case .last: .last
    case .absolute(let n): .absolute(piece(n, .int4))
    case .relative(let n): .relative(piece(n, .int4))
    case .forward(let n): .forward(n.map { piece($0, .int4) })
    case .backward(let n): .backward(n.map { piece($0, .int4) })
    case .allForward: .allForward
    case .allBackward: .allBackward
    }
  }

  private mutating func choice(
    _ operand: Syntax.Fragment?, _ branches: [(values: [Syntax.Fragment], actions: [Syntax.Action])],
    _ otherwise: [Syntax.Action]?
  ) throws(SQLError) -> Step.Kind {
    // The operand is computed once, into a variable that the tests compare with.
    var subject: Step.Operand?
    let outer = level
    if let operand {
      let record = program.newRecord("case", columns: nil)
      subject = Step.Operand(value: piece(operand), record: record, slot: program.newSlot(.text))
      level = NameLevel(outer, label: nil)
      level.add(Variable("__case__", .record, .record(record)))
    }
    var compiled: [(tests: [Piece], steps: Steps)] = []
    for branch in branches {
      let tests = branch.values.map { fragment -> Piece in
        guard operand != nil, case .expression(let value) = fragment.content else { return piece(fragment, .bool) }
        let left = Syntax.Expression(.column(["__case__", "value"]))
        let test = Syntax.Expression(.binary(Syntax.OperatorName(symbol: "="), left, value))
        return piece(
          Syntax.Fragment(content: .expression(test), text: fragment.text, words: fragment.words.union(["__case__"])),
          .bool)
      }
      compiled.append((tests, try steps(branch.actions)))
    }
    level = outer
    return .choose(operand: subject, compiled, otherwise: try otherwise.map { (a) throws(SQLError) in try steps(a) })
  }

  private func checkLeave(isExit: Bool, _ label: String?) throws(SQLError) {
    let verb = isExit ? "EXIT" : "CONTINUE"
    guard let label else {
      guard labels.contains(where: \.isLoop) else {
        throw SQLError(.syntaxError, "\(verb) cannot be used outside a loop, unless it has a label")
      }
      return
    }
    guard let found = labels.last(where: { $0.label == label }) else {
      throw SQLError(
        .syntaxError, "there is no label \"\(label)\" attached to any block or loop enclosing this statement")
    }
    guard isExit || found.isLoop else {
      throw SQLError(.syntaxError, "block label \"\(label)\" cannot be used in CONTINUE")
    }
  }

  // MARK: Loops

  private mutating func loop(_ loop: Syntax.Loop) throws(SQLError) -> Step.Kind {
    labels.append((loop.label, true))
    let outer = level
    defer {
      labels.removeLast()
      level = outer
    }
    let label = loop.label
    switch loop.kind {
    case .forever: return .forever(label: label, try steps(loop.actions))
    case .whilst(let condition): return .whilst(label: label, piece(condition, .bool), try steps(loop.actions))
    case .numbers(let name, let from, let to, let by, let isReversed):
      let (first, last, step) = (piece(from, .int4), piece(to, .int4), by.map { piece($0, .int4) })
      let slot = program.newSlot(.int4)
      level = NameLevel(outer, label: label)
      level.add(Variable(name, .int4, .slot(slot)))
      return .numbers(
        label: label, slot: slot, from: first, to: last, by: step, isReversed: isReversed, try steps(loop.actions))
    case .rows(let targets, let source):
      return .rows(label: label, try loopTargets(targets), self.source(source), try steps(loop.actions))
    case .cursor(let targets, let path, let given):
      let cursor = try self.cursor(path)
      guard cursor.declaration != nil else {
        throw SQLError(.syntaxError, "cursor FOR loop must use a bound cursor variable")
      }
      let arguments = try self.arguments(given, cursor)
      // The record is the loop's own.
      let record = program.newRecord(targets[0].path[0], columns: nil)
      level = NameLevel(outer, label: label)
      let variable = Variable(targets[0].path[0], .record, .record(record))
      level.add(variable)
      return .cursor(
        label: label, [Step.Target(place: .variable(variable))], cursor, arguments: arguments,
        try steps(loop.actions))
    case .elements(let targets, let array, let slice):
      return .elements(label: label, try self.targets(targets), piece(array), slice: slice, try steps(loop.actions))
    }
  }

  private func loopTargets(_ list: [Syntax.AssignmentTarget]) throws(SQLError) -> [Step.Target] {
    do throws(SQLError) { return try targets(list) } catch {
      guard list.count == 1, error.state == .syntaxError else { throw error }
      throw SQLError(
        .syntaxError,
        "loop variable of loop over rows must be a record variable or list of scalar variables",
        hint: "Declare \"\(list[0].path.joined(separator: "."))\" as record.")
    }
  }

  // MARK: RETURN

  /// The record that an expression is, if it is nothing but one.
  private func record(_ fragment: Syntax.Fragment) -> Int? {
    guard case .expression(let tree) = fragment.content, case .column(let path) = tree.kind, path.count == 1,
      let variable = level.find(path[0]), case .record(let number) = variable.place
    else { return nil }
    return number
  }

  private func give(_ value: Syntax.Fragment?) throws(SQLError) -> Step.Kind {
    guard let value else {
      let needsValue =
        !program.returnsSet && program.outputs.isEmpty && program.result.id != .void && program.descriptor != nil
      guard !needsValue else { throw SQLError(.syntaxError, "missing expression at or near \";\"") }
      return .give(nil)
    }
    if program.returnsSet {
      throw SQLError(
        .datatypeMismatch, "RETURN cannot have a parameter in function returning set",
        hint: "Use RETURN NEXT or RETURN QUERY.")
    }
    if program.descriptor?.kind == .procedure {
      throw SQLError(.datatypeMismatch, "RETURN cannot have a parameter in a procedure")
    }
    if !program.outputs.isEmpty {
      throw SQLError(.datatypeMismatch, "RETURN cannot have a parameter in function with OUT parameters")
    }
    if program.result.id == .void {
      // NULL is let through, as PostgreSQL does.
      if case .expression(let tree) = value.content, tree.kind == .null { return .give(nil) }
      throw SQLError(.datatypeMismatch, "RETURN cannot have a parameter in function returning void")
    }
    if program.trigger != nil || !program.columns.isEmpty, let record = record(value) { return .giveRecord(record) }
    let isScalar = program.trigger == nil && program.columns.isEmpty
    return .give(piece(value, isScalar ? program.result : nil))
  }

  private func giveNext(_ value: Syntax.Fragment?) throws(SQLError) -> Step.Kind {
    guard program.returnsSet else {
      throw SQLError(.datatypeMismatch, "cannot use RETURN NEXT in a non-SETOF function")
    }
    guard let value else {
      guard !program.outputs.isEmpty else { throw SQLError(.syntaxError, "missing expression at or near \";\"") }
      return .giveNext(nil)
    }
    guard program.outputs.isEmpty else {
      throw SQLError(.datatypeMismatch, "RETURN NEXT cannot have a parameter in function with OUT parameters")
    }
    if let record = record(value) { return .giveNextRecord(record) }
    return .giveNext(piece(value, program.givesRows ? nil : program.columns.first?.type))
  }
}
