internal import Platform
internal import Syntax
internal import Values

/// Statements in functions, dynamic ones, and cursors.
extension Activation {
  // MARK: Statements as they are written

  func sql(_ piece: Piece, _ into: Step.IntoStep?) throws(SQLError) {
    guard case .statement(let prepared) = try plan(piece), let statement = prepared.statement else { return }
    if into != nil, !Activation.isOverRows(statement) { return try execute(prepared, data(piece), into) }
    try run(prepared, statement, into, text: piece.fragment.text, Activation.isOverRows(statement) ? nil : data(piece))
  }

  private static func isOverRows(_ statement: Syntax.Statement) -> Bool {
    switch statement {
    case .query, .insert, .update, .delete, .merge: true
    default: false
    }
  }

  private func run(
    _ prepared: PreparedStatement, _ statement: Syntax.Statement, _ into: Step.IntoStep?, text: String,
    isDynamic: Bool = false, _ arguments: [Datum]? = nil
  ) throws(SQLError) {
    do throws(SQLError) {
      guard Activation.isOverRows(statement) else {
        guard into == nil else { throw SQLError(.syntaxError, "INTO used with a command that cannot return data") }
        if let tag = try session.innerUtility(prepared, statement, arguments ?? [], isVolatile: program.isVolatile) {
          countRows(in: tag)
        }
        return renew()
      }
      let runner: StatementRunner
      var arguments = arguments
      if let given = arguments {
        let found = try session.innerRunner(dynamic: prepared, given, isVolatile: program.isVolatile)
        (runner, arguments) = (found.runner, found.values)
      } else {
        runner = try session.innerRunner(prepared, for: .lent(values), isVolatile: program.isVolatile)
      }
      let memory = ProcessMemory.takenByThread
      defer { session.noteMemory(of: prepared, since: memory) }
      guard let into else { return try runForEffect(runner, statement, isDynamic: isDynamic, arguments) }
      try run(runner, statement, into, isDynamic: isDynamic, arguments)
      if !isDynamic { setFound(rowCount > 0) }
    } catch { throw Activation.attributed(prepared.placed(error), to: text) }
  }

  /// The error of a statement within the function: with its text, and the position in it if there is one.
  static func attributed(_ error: SQLError, to text: String, isExpression: Bool = false) -> SQLError {
    var told = error
    if let position = told.position, told.context.isEmpty {
      told.query = SQLError.Query(text, position)
    } else if told.query == nil || !told.context.isEmpty {
      told.context.append("SQL \(isExpression ? "expression" : "statement") \"\(text)\"")
    }
    told.position = nil
    return told
  }

  private func runForEffect(
    _ runner: StatementRunner, _ statement: Syntax.Statement, isDynamic: Bool, _ arguments: [Datum]?
  ) throws(SQLError) {
    // What EXECUTE gives is thrown away; a plain SELECT is probably a mistake.
    if runner.returnsRows, !isDynamic {
      throw SQLError(
        .syntaxError, "query has no destination for result data",
        hint: {
          if case .query = statement {
            "If you want to discard the results of a SELECT, use PERFORM instead."
          } else {
            nil
          }
        }())
    }
    let tag = unsafe try runner.run(session, arguments ?? [], lending: arguments == nil ? values : nil) { _ in }
    countRows(in: tag)
    if !isDynamic { setFound(rowCount > 0) }
  }

  private func countRows(in tag: String) { rowCount = Int64(tag.split(separator: " ").last ?? "0") ?? 0 }

  private func run(
    _ runner: StatementRunner, _ statement: Syntax.Statement, _ into: Step.IntoStep, isDynamic: Bool,
    _ arguments: [Datum]?
  ) throws(SQLError) {
    var isQuery = false
    if case .query = statement { isQuery = true }
    guard runner.returnsRows else {
      throw SQLError(.syntaxError, "INTO used with a command that cannot return data")
    }
    let first = ValueBuffer(runner.columns.count)
    var count = 0
    func take(_ row: UnsafeBufferPointer<Value>) throws(SQLError) {
      count += 1
      if count == 1 {
        for index in 0..<first.count { first[index] = unsafe row[index].copied(into: evaluator.arena) }
      } else if into.isStrict || !(isQuery || isDynamic) {
        throw SQLError(
          SQLState(rawValue: "P0003"), "query returned more than one row",
          hint: "Make sure the query returns a single row, or use LIMIT 1.")
      }
    }
    let lent = arguments == nil ? values : nil
    // EXECUTE runs to the end, and counts all rows.
    _ = unsafe try runner.run(
      session, arguments ?? [], lending: lent, atMost: isDynamic ? .max : into.isStrict ? 2 : 1, take)
    if count == 0, into.isStrict { throw SQLError(SQLState(rawValue: "P0002"), "query returned no rows") }
    rowCount = Int64(isDynamic ? count : min(count, 1))
    let (names, types) = runner.heading
    unsafe try assignRow(into.targets, count > 0 ? first.buffer : nil, names, types)
  }

  func perform(_ piece: Piece) throws(SQLError) {
    guard case .statement(let prepared) = try plan(piece) else { return }
    var count: Int64 = 0
    do throws(SQLError) {
      _ = unsafe try run(prepared) { (_) throws(SQLError) in count += 1 }
    } catch { throw Activation.attributed(error, to: "SELECT \(piece.fragment.text)") }
    rowCount = count
    setFound(count > 0)
  }

  /// CALL: what the procedure's OUT parameters hold goes back into the variables that were given.
  func call(_ step: CallStep) throws(SQLError) {
    let arguments = step.arguments
    let computed = try arguments.indices.map { (index) throws(SQLError) -> (value: Value, type: SQLType)? in
      switch step.call.arguments[index].value.kind {
      // It has the type of its parameter.
      case .null, .string: nil
      default: try value(arguments[index].value)
      }
    }
    let bound = try procedure(step, computed.map { $0?.type })
    let inputs = ValueBuffer(bound.arguments.count)
    for (index, argument) in bound.arguments.enumerated() {
      if case .given(let place)? = bound.arrangement.inputs.dropFirst(index).first, let (value, type) = computed[place]
      {
        inputs[index] = try convert(value, type, argument.type)
      } else {
        let compiled = try CompiledExpression(argument.withoutPositions)
        defer { withExtendedLifetime(compiled) {} }
        inputs[index] = unsafe try compiled.evaluate(row: values.pointer, &evaluator.context).copied(
          into: evaluator.arena)
      }
    }
    let row = try session.run(bound, inputs.arguments, into: evaluator.arena)
    renew()
    guard let row else { return }
    for (output, parameter) in bound.routine.descriptor.outputs.enumerated() {
      guard let index = bound.arrangement.outputs[output] else { continue }
      guard let target = arguments[index].target else {
        throw SQLError(
          .syntaxError,
          "procedure parameter \"\(parameter.name)\" is an output parameter but corresponding argument is not writable")
      }
      try assign(target, row.values[output], row.types[output])
    }
  }

  /// - Parameter types: of the arguments; nil for a literal.
  private func procedure(_ step: CallStep, _ types: [SQLType?]) throws(SQLError) -> BoundCall {
    // The epoch goes by the catalog that was looked at last.
    _ = try session.catalog()
    let now = CallStep.Circumstances(
      epoch: epochNumber, settings: session.settings.meaning, types: types)
    if let last = step.last, last.circumstances == now { return last.bound }
    let binder = try session.makeBinder()
    let given = try zip(step.call.arguments, types).map { (written, type) throws(SQLError) -> TypedExpression in
      if let type { .constant(.null, type) } else { try binder.bind(written.value, Scope(parent: nil), .parameters) }
    }
    let bound = try binder.procedure(step.call, given)
    step.last = binder.mayPass ? nil : (now, bound)
    return bound
  }

  // MARK: EXECUTE

  /// The statements that a text is, at least one, and the values of their parameters.
  private func prepared(_ dynamic: Step.DynamicPiece) throws(SQLError) -> ([PreparedStatement], [Datum]) {
    guard let text = try text(dynamic.text) else {
      throw SQLError(SQLState(rawValue: "22004"), "query string argument of EXECUTE is null")
    }
    var types: [SQLType] = []
    var arguments: [Datum] = []
    for piece in dynamic.arguments {
      let (value, type) = try self.value(piece)
      types.append(type)
      arguments.append(Datum(value))
    }
    // Beside a trigger's transition tables a text may mean something else.
    let key = transitionTables.isEmpty ? RepeatedStatements.Key(text: text, types: types) : nil
    if let key, let known = session.dynamicStatements.find(key, settings: session.settings.meaning) {
      return ([known], arguments)
    }
    do throws(SQLError) {
      let parsed = try SQLParser.parse(text)
      if let last = parsed.last, case .createTableAs = last.statement,
        !String(decoding: Array(text.utf8)[last.range], as: UTF8.self).lowercased().hasPrefix("create")
      {
        throw SQLError(
          .featureNotSupported, "EXECUTE of SELECT ... INTO is not implemented",
          hint: "You might want to use EXECUTE ... INTO or EXECUTE CREATE TABLE ... AS instead.")
      }
      let all = (parsed.isEmpty ? [nil] : parsed.map(\.statement)).map {
        PreparedStatement(text: text, statement: $0, position: 0, parameterTypes: types)
      }
      for statement in all { statement.transitions = transitionTables }
      guard parsed.count == 1 else { return (all, arguments) }
      all[0].dynamicKey = key
      if key != nil, types.isEmpty, parsed[0].parameterCount == 0 {
        all[0].pattern = session.dynamicPlans.pattern(of: parsed[0], text: text)
      }
      return (all, arguments)
    } catch { throw Activation.placed(error, in: text) }
  }

  private static func placed(_ error: SQLError, in text: String) -> SQLError {
    var told = error
    if let position = told.position { told.query = SQLError.Query(text, position) }
    told.position = nil
    return told
  }

  /// EXPLAIN and SHOW as queries that give what they answer; other statements as they are.
  private func answered(
    _ statement: PreparedStatement, _ arguments: [Datum]
  ) throws(SQLError) -> (PreparedStatement, [Datum]) {
    switch statement.statement {
    case .explain?, .show?:
      do throws(SQLError) {
        let answer = try session.answer(of: statement, arguments, isVolatile: program.isVolatile)
        return (answer ?? statement, answer == nil ? arguments : [])
      } catch { throw Activation.placed(error, in: statement.text) }
    default: return (statement, arguments)
    }
  }

  /// INTO takes what the last statement gives.
  func execute(_ dynamic: Step.DynamicPiece, _ into: Step.IntoStep?) throws(SQLError) {
    let (all, arguments) = try prepared(dynamic)
    for statement in all { try execute(statement, arguments, statement === all.last ? into : nil) }
  }

  private func execute(_ given: PreparedStatement, _ values: [Datum], _ into: Step.IntoStep?) throws(SQLError) {
    let (prepared, arguments) = try answered(given, values)
    guard let statement = prepared.statement else { return }
    if case .transaction = statement {
      throw SQLError(
        .featureNotSupported, "EXECUTE of transaction commands is not implemented",
        hint: "A procedure can say COMMIT and ROLLBACK themselves.")
    }
    // Nothing that is made of text ends the transaction.
    let mayTerminate = session.routines.termination.isAllowed
    session.routines.termination.isAllowed = false
    defer { session.routines.termination.isAllowed = mayTerminate }
    if case .call = statement, into != nil {
      throw SQLError(.featureNotSupported, "EXECUTE of CALL with INTO is not supported", hint: "Say CALL.")
    }
    try run(prepared, statement, into, text: given.text, isDynamic: true, arguments)
  }

  // MARK: Queries

  /// The query of a loop, of RETURN QUERY or of OPEN; its arguments are nil where it reads the variables.
  func prepared(
    _ source: Step.SourcePiece
  ) throws(SQLError) -> (statement: PreparedStatement, arguments: [Datum]?) {
    switch source {
    case .query(let piece):
      guard case .statement(let prepared) = try plan(piece) else { preconditionFailure("a query is a statement") }
      switch prepared.statement {
      case .explain?, .show?:
        let answer = try session.answer(of: prepared, data(piece), isVolatile: program.isVolatile)
        return (answer ?? prepared, answer == nil ? nil : [])
      default: return (prepared, nil)
      }
    case .dynamic(let dynamic):
      let (all, arguments) = try self.prepared(dynamic)
      guard all.count == 1 else {
        throw SQLError(SQLState(rawValue: "42P11"), "cannot open multi-query plan as cursor")
      }
      let (statement, values) = try answered(all[0], arguments)
      return (statement, values)
    }
  }

  private func data(_ source: Step.SourcePiece) -> [Datum] {
    if case .query(let piece) = source { data(piece) } else { [] }
  }

  /// The rows of a query, computed as they are asked for where that is possible.
  func rows(_ source: Step.SourcePiece) throws(SQLError) -> (CursorRows, [ColumnDescription]) {
    let (statement, arguments) = try prepared(source)
    let runner = try session.innerRunner(
      statement, for: arguments.map { .given($0) } ?? .lent(values), isVolatile: program.isVolatile)
    guard runner.returnsRows else {
      throw SQLError(SQLState(rawValue: "42P11"), "cannot open a command that returns no rows as cursor")
    }
    return (try session.rows(of: runner, arguments ?? data(source), keeps: false), runner.columns)
  }

  // MARK: Cursors

  func name(of cursor: Step.Cursor) throws(SQLError) -> String {
    let value = values[cursor.slot]
    guard !value.isNull else {
      throw SQLError(SQLState(rawValue: "22004"), "cursor variable \"\(cursor.variable.name)\" is null")
    }
    return value.string
  }

  func open(
    _ cursor: Step.Cursor, _ source: Step.SourcePiece?, _ arguments: [Piece], isScrollable: Bool?
  ) throws(SQLError) {
    for (parameter, piece) in zip(cursor.declaration?.parameters ?? [], arguments) {
      let (value, type) = try self.value(piece)
      try assign(Step.Target(place: .variable(parameter)), value, type)
    }
    guard let source = source ?? cursor.declaration.map({ .query($0.query) }) else { return }
    var (statement, given) = try prepared(source)
    var target: SQL.Cursor.Target?
    if let found = try session.updatable(statement, isNamed: program.namesCurrentRow) { (statement, target) = found }
    let runner = try session.innerRunner(
      statement, for: given.map { .given($0) } ?? .lent(values), isVolatile: program.isVolatile)
    guard runner.returnsRows else {
      throw SQLError(SQLState(rawValue: "42P11"), "cannot open a command that returns no rows as cursor")
    }
    var name = values[cursor.slot].isNull ? "" : values[cursor.slot].string
    if name.isEmpty {
      // An unnamed cursor gets a name that nobody has.
      name = cursor.declaration == nil ? session.freshCursorName() : cursor.variable.name
      store(cursor.slot, Value(evaluator.arena.copy(name)))
    }
    guard !session.hasCursor(name) else {
      throw SQLError(.duplicateCursor, "cursor \"\(name)\" already in use")
    }
    let canScroll = isScrollable ?? cursor.declaration?.isScrollable ?? true
    let opened = SQL.Cursor(
      name: name, statement: statement.statement ?? .checkpoint, text: statement.text, isScrollable: canScroll,
      isHeld: false, rows: try session.rows(of: runner, given ?? data(source), keeps: true),
      columns: runner.columns.dropLast(target?.names.count ?? 0))
    opened.target = target
    opened.depth = session.savepoints.count
    session.cursors[name] = opened
  }

  func fetch(_ cursor: Step.Cursor, _ direction: Step.DirectionStep, _ into: Step.IntoStep?) throws(SQLError) {
    let name = try self.name(of: cursor)
    guard let opened = session.cursors[name] else { throw SQLSession.noCursor(Syntax.Name(name)) }
    guard !opened.rows.isRunning else { throw SQLError(.objectNotInState, "portal \"\(name)\" cannot be run") }
    func number(_ piece: Piece?) throws(SQLError) -> Int {
      guard let piece else { return 1 }
      guard let number = try integer(piece) else {
        throw SQLError(SQLState(rawValue: "22004"), "relative or absolute cursor position is null")
      }
      return Int(number)
    }
    let way: Syntax.Fetch.Direction =
      switch direction {
      case .next: .forward(1)
      case .prior: .backward(1)
      case .first: .absolute(1)
      case .last: .absolute(-1)
      case .absolute(let n): .absolute(try number(n))
      case .relative(let n): .relative(try number(n))
      case .forward(let n): .forward(try number(n))
      case .backward(let n): .backward(try number(n))
      case .allForward: .forward(nil)
      case .allBackward: .backward(nil)
      }
    // Else a function of the cursor's query would do it, and take the cursor's snapshot for that of this one's caller.
    session.stepAside()
    let last = ValueBuffer(opened.columns.count)
    let count = try opened.move(way) { (row) throws(SQLError) in
      guard into != nil else { return }
      for index in 0..<last.count { last[index] = row[index].copied(into: self.evaluator.arena) }
    }
    rowCount = Int64(count)
    setFound(count > 0)
    guard let into else { return }
    let (names, types) = opened.heading
    unsafe try assignRow(into.targets, count > 0 ? last.buffer : nil, names, types)
  }
}
