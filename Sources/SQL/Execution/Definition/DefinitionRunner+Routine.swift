internal import Syntax
internal import Values

/// CREATE, ALTER and DROP of functions and procedures.
extension DefinitionRunner {
  // MARK: CREATE

  func createRoutine(_ create: Syntax.CreateRoutine) throws(SQLError) -> String {
    let tag = "CREATE \(create.kind.rawValue.uppercased())"
    let schema = try schema(for: create.name, .permanent)
    var routine: RoutineDescriptor
    if let parts = create.aggregate {
      routine = try describe(create, parts, schema)
    } else {
      routine = try describe(create, schema)
    }
    let same = try catalog().routines(named: routine.name).first {
      $0.schema == schema.id && $0.inputs.map(\.type.id) == routine.inputs.map(\.type.id)
    }
    if let same {
      guard create.orReplace else {
        throw SQLError(
          SQLState(rawValue: "42723"),
          "function \"\(routine.name)\" already exists with same argument types")
      }
      guard try session.rights().owns(same.keeper) else {
        throw Rights.notOwner(same.kind == .procedure ? "procedure" : "function", same.name)
      }
      try checkReplaceable(same, routine)
      routine.id = same.id
      routine.owner = same.owner
    } else {
      routine.id = try newID()
    }
    let final = routine
    try apply { changes throws(SQLError) in
      changes.put(.routine(final))
      if same == nil { try applyDefaultAccess(.function, final.id, owner: final.owner, schema: schema.id, &changes) }
    }
    // It may call itself.
    if create.aggregate == nil { try validate(final, create.options) }
    return tag
  }

  private func describe(
    _ create: Syntax.CreateRoutine, _ schema: SchemaDescriptor
  ) throws(SQLError) -> RoutineDescriptor {
    let options = create.options
    guard options.body != nil || options.returned != nil else {
      throw SQLError(SQLState(rawValue: "42P13"), "no function body specified")
    }
    guard let language = options.language ?? options.returned.map({ _ in Syntax.Name("sql") }) else {
      throw SQLError(SQLState(rawValue: "42P13"), "no language specified")
    }
    guard ["sql", "plpgsql"].contains(language.text) else { throw ProgramMaker.unknownLanguage(language) }
    var parameters: [RoutineDescriptor.Parameter] = []
    for parameter in create.parameters { parameters.append(try describe(parameter, parameters, create)) }
    var routine = RoutineDescriptor(
      id: ObjectID(0), name: create.name.name, schema: schema.id, owner: try newOwner(),
      kind: create.kind == .procedure ? .procedure : .function, language: language.text, parameters: parameters,
      result: .void, body: options.body ?? "")
    if let returned = options.returned {
      guard language.text == "sql" else {
        throw SQLError(SQLState(rawValue: "42P13"), "inline SQL function body only valid for language SQL")
      }
      routine.body = "SELECT \(returned)"
    }
    try describeResult(create, &routine)
    try apply(options, to: &routine)
    if options.isStandard { try fixNames(in: &routine) }
    return routine
  }

  func describe(
    _ parameter: Syntax.RoutineParameter, _ others: [RoutineDescriptor.Parameter], _ create: Syntax.CreateRoutine
  ) throws(SQLError) -> RoutineDescriptor.Parameter {
    let type = try routineType(parameter.type)
    guard type.id != .record else {
      throw SQLError(
        .featureNotSupported, "parameters of type record are not supported",
        hint: "Take a value of a composite type; a table's name is the type of its rows.",
        position: place(parameter.position))
    }
    if type.id.info.isPseudo, !type.id.isPolymorphic {
      throw SQLError(
        SQLState(rawValue: "42P13"), "PL functions cannot accept type \(type.description)",
        position: place(parameter.position))
    }
    var described = RoutineDescriptor.Parameter(
      mode: parameter.mode, name: parameter.name?.text ?? "", type: type.unmodified)
    if !described.name.isEmpty,
      others.contains(where: { $0.name == described.name })
    {
      throw SQLError(
        SQLState(rawValue: "42P13"), "parameter name \"\(described.name)\" used more than once",
        position: place(parameter.position))
    }
    if described.mode == .variadic, type.element == nil, type.id.polymorphicElement == nil {
      throw SQLError(SQLState(rawValue: "42P13"), "VARIADIC parameter must be an array")
    }
    if let value = parameter.defaultValue {
      guard described.isInput else {
        throw SQLError(SQLState(rawValue: "42P13"), "only input parameters can have default values")
      }
      let binder = try definingBinder()
      let bound = try binder.bind(value, Scope(parent: nil), .defaultValue)
      if !type.id.isPolymorphic { _ = try binder.resolver.coerce(bound, to: SQLType(type.id), .assignment) }
      // It takes its place among the arguments of a call, whose names are not looked up as stored ones are.
      described.defaultValue = binder.stored(value, home: nil)
    } else if described.isInput, others.contains(where: { $0.isInput && $0.defaultValue != nil }) {
      throw SQLError(
        SQLState(rawValue: "42P13"), "input parameters after one with a default value must also have defaults")
    }
    return described
  }

  private func routineType(_ written: Syntax.RoutineType) throws(SQLError) -> SQLType {
    var name = written.type
    name.isSet = false
    if written.isColumn {
      let parts = name.name.parts
      let binder = try session.makeBinder()
      let table = try binder.table(
        Syntax.QualifiedName(Array(parts.dropLast()), position: name.position), for: "take a type from")
      guard let column = table.column(named: parts[parts.count - 1]) else {
        throw SQLError(
          .undefinedColumn, "column \"\(parts[parts.count - 1])\" of relation \"\(table.name)\" does not exist")
      }
      notice(
        .successfulCompletion,
        "type reference \(parts.joined(separator: "."))%TYPE converted to \(column.type.unmodified.description)")
      return column.type.unmodified
    }
    if name.name.parts == ["refcursor"] { return .text }
    if name.name.parts.last == "trigger" { return SQLType(.trigger) }
    let type = try TypeBinding.type(name)
    try requireUsage(of: type)
    return type
  }

  private func describeResult(
    _ create: Syntax.CreateRoutine, _ routine: inout RoutineDescriptor
  ) throws(SQLError) {
    let outputs = routine.outputs
    let isTable = create.parameters.contains { $0.mode == .table }
    let implied: SQLType? = outputs.isEmpty ? nil : outputs.count == 1 ? outputs[0].type : .record
    routine.returnsSet = isTable || create.result?.type.isSet == true
    for output in outputs { try checkDecided(output.type, routine) }
    guard let result = create.result else {
      guard let implied else {
        guard create.kind == .procedure else {
          throw SQLError(SQLState(rawValue: "42P13"), "function result type must be specified")
        }
        return
      }
      routine.result = implied
      return
    }
    let type = try routineType(result)
    routine.result = type.unmodified
    if let implied, implied.id != type.id {
      throw SQLError(
        SQLState(rawValue: "42P13"),
        "function result type must be \(implied.description) because of OUT parameters")
    }
    try checkDecided(type, routine)
  }

  /// - Throws: 42P13 for a polymorphic result of which no call could tell the type.
  private func checkDecided(_ type: SQLType, _ routine: RoutineDescriptor) throws(SQLError) {
    guard !type.id.isDecided(by: routine.inputs.map(\.type.id)) else { return }
    let name = type.id.info.name
    let family = name.hasPrefix("anycompatible") ? "anycompatible" : "any"
    let kinds =
      name.hasSuffix("range")
      ? "\(family)range or \(family)multirange"
      : family == "any"
        ? "anyelement, anyarray, anynonarray, anyenum, anyrange, or anymultirange"
        : "anycompatible, anycompatiblearray, anycompatiblenonarray, anycompatiblerange, or anycompatiblemultirange"
    throw SQLError(
      SQLState(rawValue: "42P13"), "cannot determine result data type",
      detail: "A result of type \(name) requires at least one input of type \(kinds).")
  }

  /// Applies what CREATE and ALTER say of a function.
  private func apply(_ options: Syntax.RoutineOptions, to routine: inout RoutineDescriptor) throws(SQLError) {
    switch options.volatility {
    case .immutable?: routine.volatility = .immutable
    case .stable?: routine.volatility = .stable
    case .volatile?: routine.volatility = .volatile
    case nil: break
    }
    if let isStrict = options.isStrict { routine.isStrict = isStrict }
    if let isDefiner = options.isSecurityDefiner { routine.isSecurityDefiner = isDefiner }
    if let isLeakproof = options.isLeakproof { routine.isLeakproof = isLeakproof }
    if let parallel = options.parallel {
      guard let letter = ["unsafe": "u", "restricted": "r", "safe": "s"][parallel.text] else {
        throw SQLError(.syntaxError, "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE")
      }
      routine.parallel = letter
    }
    func positive(_ text: String, _ what: String) throws(SQLError) -> Double {
      guard let number = Double(text), number > 0 else {
        throw SQLError(.invalidParameterValue, "\(what) must be positive")
      }
      return number
    }
    if let cost = options.cost { routine.cost = try positive(cost, "COST") }
    if let rows = options.rows {
      guard routine.returnsSet else {
        throw SQLError(.invalidParameterValue, "ROWS is not applicable when function does not return a set")
      }
      routine.rows = try positive(rows, "ROWS")
    } else if routine.returnsSet, routine.rows == 0 {
      routine.rows = 1000
    }
    for setting in options.settings {
      switch setting {
      case .reset(let reset):
        if let name = reset.name { routine.settings[name.lowercased()] = nil } else { routine.settings = [:] }
      case .set(let set):
        let name = set.name.lowercased()
        switch set.value {
        case .defaultValue: routine.settings[name] = nil
        case .fromCurrent: routine.settings[name] = session.setting(name)
        case .values(let values):
          routine.settings[name] = try Settings.normalised(name, SQLSession.text(values, of: name))
        }
      }
    }
  }

  private func checkReplaceable(_ old: RoutineDescriptor, _ new: RoutineDescriptor) throws(SQLError) {
    guard old.kind == new.kind else {
      throw SQLError(
        .wrongObjectType, "cannot change routine kind",
        detail:
          "\"\(old.name)\" is \(old.kind == .procedure ? "a procedure" : old.kind == .aggregate ? "an aggregate function" : "a function")."
      )
    }
    let hint = "Use DROP \(old.kind == .procedure ? "PROCEDURE" : "FUNCTION") \(old.signature) first."
    guard old.result == new.result, old.returnsSet == new.returnsSet else {
      throw SQLError(SQLState(rawValue: "42P13"), "cannot change return type of existing function", hint: hint)
    }
    guard old.outputs.map(\.type) == new.outputs.map(\.type) else {
      throw SQLError(
        SQLState(rawValue: "42P13"), "cannot change return type of existing function",
        detail: "Row type defined by OUT parameters is different.", hint: hint)
    }
    for (had, has) in zip(old.inputs, new.inputs) where !had.name.isEmpty && had.name != has.name {
      throw SQLError(
        SQLState(rawValue: "42P13"), "cannot change name of input parameter \"\(had.name)\"", hint: hint)
    }
  }

  /// Reads the body, as `check_function_bodies` says.
  private func validate(_ routine: RoutineDescriptor, _ options: Syntax.RoutineOptions) throws(SQLError) {
    if session.setting("check_function_bodies") == "off" { return }
    let maker = ProgramMaker(catalog: try catalog(), searchPath: session.searchPath)
    do throws(SQLError) {
      let program = try maker.make(routine, types: [], table: nil)
      if case .statements = program.body, !routine.isPolymorphic { try session.validate(program) }
    } catch { throw ProgramMaker.moved(error, to: options.bodyPosition) }
  }

  // MARK: Finding

  /// The routine that is meant.
  func find(
    _ reference: Syntax.RoutineReference, _ kind: Syntax.RoutineKind
  ) throws(SQLError) -> RoutineDescriptor? {
    let catalog = try catalog()
    let path = try session.usableSearchPath()
    let schemas = reference.name.schema.map { [$0] } ?? path
    var types: [TypeID]?
    if let parameters = reference.parameters {
      var list: [TypeID] = []
      for parameter in parameters where parameter.mode != .out && parameter.mode != .table {
        list.append(try routineType(parameter.type).id)
      }
      types = list
    }
    for name in schemas {
      guard let schema = catalog.schema(named: name) else { continue }
      let found = catalog.routines(named: reference.name.name).filter {
        $0.schema == schema.id
          && (types == nil || $0.inputs.map(\.type.id) == types)
      }
      if found.isEmpty { continue }
      let wanted = found.filter { $0.kind.isMeant(by: kind) }
      guard !wanted.isEmpty else {
        if kind == .aggregate {
          throw SQLError(.wrongObjectType, "function \(found[0].signature) is not an aggregate")
        }
        throw SQLError(
          .wrongObjectType, "\(found[0].signature) is not a \(kind.rawValue)", position: place(reference.name.position))
      }
      guard wanted.count == 1 else {
        throw SQLError(
          .ambiguousFunction, "\(kind.rawValue) name \"\(reference.name.name)\" is not unique",
          hint: "Specify the argument list to select the \(kind.rawValue) unambiguously.")
      }
      return wanted[0]
    }
    return nil
  }

  func require(
    _ reference: Syntax.RoutineReference, _ kind: Syntax.RoutineKind
  ) throws(SQLError) -> RoutineDescriptor {
    if let found = try find(reference, kind) { return found }
    throw SQLError(.undefinedFunction, try missing(reference, kind))
  }

  func missing(_ reference: Syntax.RoutineReference, _ kind: Syntax.RoutineKind) throws(SQLError) -> String {
    let name = reference.name.parts.joined(separator: ".")
    guard let parameters = reference.parameters else { return "could not find a \(kind.rawValue) named \"\(name)\"" }
    var types: [String] = []
    for parameter in parameters { types.append(SQLType(try routineType(parameter.type).id).description) }
    return "\(kind.rawValue) \(name)(\(types.joined(separator: ", "))) does not exist"
  }

  /// As PostgreSQL says it in a notice: with the types as its grammar knows them.
  private func written(_ reference: Syntax.RoutineReference, _ kind: Syntax.RoutineKind) -> String? {
    let name = reference.name.parts.joined(separator: ".")
    let types = reference.parameters?.map {
      $0.type.type.name.parts.joined(separator: ".") + ($0.type.type.arrayBounds.isEmpty ? "" : "[]")
    }
    return "\(kind.rawValue) \(name)(\(types?.joined(separator: ",") ?? "")) does not exist, skipping"
  }

  func mustOwn(_ routine: RoutineDescriptor) throws(SQLError) {
    guard try session.rights().owns(routine.keeper) else {
      let kind =
        switch routine.kind {
        case .procedure: "procedure"
        case .searchConfiguration: "text search configuration"
        default: "function"
        }
      throw Rights.notOwner(kind, routine.name)
    }
  }

  // MARK: ALTER, DROP

  func alterRoutine(_ alter: Syntax.AlterRoutine) throws(SQLError) -> String {
    var routine = try require(alter.routine, alter.kind)
    try mustOwn(routine)
    let catalog = try catalog()
    func mustBeFree(_ name: String, _ schema: ObjectID) throws(SQLError) {
      guard
        catalog.routines(named: name).contains(where: {
          $0.schema == schema && $0.inputs.map(\.type.id) == routine.inputs.map(\.type.id)
        })
      else { return }
      throw SQLError(
        SQLState(rawValue: "42723"),
        "function \(name)(\(routine.inputs.map { $0.type.description }.joined(separator: ", "))) already exists in schema \"\(catalog.schema(schema)?.name ?? "")\""
      )
    }
    // Stored expressions call functions by their names.
    func mustBeUnused() throws(SQLError) {
      let uses = try users(of: routine)
      guard uses.isEmpty else {
        throw SQLError(
          .dependentObjects, "cannot rename or move function \(routine.signature) because other objects call it",
          detail: uses.map(\.name).joined(separator: "\n"))
      }
    }
    switch alter.action {
    case .rename(let name):
      // Under another name it may stand in for what others call.
      if routine.schema != .temporarySchema, let home = catalog.schema(routine.schema) {
        _ = try schema(for: Syntax.QualifiedName([home.name, name.text]))
      }
      try mustBeFree(name.text, routine.schema)
      try mustBeUnused()
      routine.name = name.text
    case .owner(let role):
      let owner = try find(role)
      try mustBeMember(of: owner)
      try handOver(routine.id, from: routine.owner, to: owner.id)
      routine.owner = owner.id
    case .schema(let name):
      let schema = try schema(for: Syntax.QualifiedName([name.text, routine.name], position: name.position))
      try requireLasting(from: routine.schema, to: schema.id)
      try mustBeFree(routine.name, schema.id)
      try mustBeUnused()
      routine.schema = schema.id
    case .options(let options): try apply(options, to: &routine)
    }
    try put(.routine(routine))
    return "ALTER \(alter.kind.rawValue.uppercased())"
  }

  func dropRoutine(_ drop: Syntax.DropRoutine) throws(SQLError) -> String {
    let tag = "DROP \(drop.kind.rawValue.uppercased())"
    for reference in drop.routines {
      guard let routine = try find(reference, drop.kind) else {
        if let absent = try absentSchema(of: reference.name) {
          try skip(absent, if: drop.ifExists)
          continue
        }
        let text = try missing(reference, drop.kind)
        guard drop.ifExists else { throw SQLError(.undefinedFunction, text) }
        notice(.successfulCompletion, written(reference, drop.kind) ?? text)
        continue
      }
      try mustOwn(routine)
      if let item = try catalog().extensions.first(where: { $0.functions.contains { $0.id == routine.id } }) {
        throw SQLError(
          .dependentObjects,
          "cannot drop function \(routine.signature) because extension \(item.name) requires it",
          hint: "You can drop extension \(item.name) instead.")
      }
      if routine.kind == .aggregate, drop.kind == .function {
        throw SQLError(
          .wrongObjectType, "\"\(routine.name)\" is an aggregate function",
          hint: "Use DROP AGGREGATE to drop aggregate functions.")
      }
      try self.drop(routine, cascade: drop.behavior == .cascade)
    }
    return tag
  }

  /// Removes a routine, and with CASCADE what calls it.
  func drop(_ routine: RoutineDescriptor, cascade: Bool) throws(SQLError) {
    let catalog = try catalog()
    // It may have gone with its function.
    guard catalog.routine(routine.id) != nil else { return }
    let triggers = catalog.naming(routine.id).triggers.filter { $0.function == routine.id }
    let name = routine.title
    let callers = catalog.naming(routine.id).routines.filter { other in
      AggregateBody(other)?.uses(routine.id) == true || SignBody(other)?.function == .routine(routine.id)
    }
    let uses = try users(of: routine)
    let dependents =
      triggers.map { trigger in
        let table = catalog.relation(trigger.table)?.name ?? "?"
        return Dependent(owner: trigger.table, name: "trigger \(trigger.name) on table \(table)", on: name)
      } + callers.map { Dependent(owner: $0.id, name: $0.title, on: name) }
    try settle(
      dependents + uses.map { Dependent(owner: routine.id, name: $0.name, on: name) }, of: name, cascade: cascade)
    for caller in callers { try drop(caller, cascade: true) }
    // What goes with those says nothing more.
    let quiet = DefinitionRunner(session, SilentSink(), text)
    for use in uses.reversed() { try quiet.remove(use.removal) }
    let now = try self.catalog()
    let rest = now.naming(routine.id).triggers.filter { $0.function == routine.id }
    let tables = Set(rest.map(\.table)).compactMap { now.tables[$0] }
    try apply { changes in
      for trigger in rest { changes.remove(.trigger(trigger)) }
      for table in tables { changes.put(.table(table.record)) }
      changes.remove(.routine(routine))
    }
  }

  /// What calls the function, apart from the bodies of others: it would be broken without it.
  private func users(of routine: RoutineDescriptor) throws(SQLError) -> [StoredText] {
    if routine.kind == .cast { return [] }
    if routine.kind == .searchConfiguration { return try users(ofSearch: routine) }
    // A text calls it by its name or by an operator.
    let catalog = try catalog()
    let symbols = catalog.extensions.flatMap(\.operators).filter { $0.function.id == routine.id }
    let names = [SQLWriter.quoted(routine.name) + "("] + symbols.map(\.symbol.text)
    var found: [StoredText] = []
    let near = routine.isSign || !symbols.isEmpty ? catalog.everything : catalog.naming(routine.id, or: [routine.name])
    for stored in try storedTexts(of: near)
    where (routine.isSign || names.contains(where: stored.text.contains)) && stored.object != routine.id {
      // Which of the functions of the name is called, only binding tells.
      if try routines(of: stored).used.contains(routine.id), found.last?.name != stored.name { found.append(stored) }
    }
    return found
  }

  func commentOnRoutine(_ comment: Syntax.CommentOnRoutine) throws(SQLError) -> String {
    let id: ObjectID
    switch comment.target {
    case .routine(let kind, let reference):
      let routine = try require(reference, kind)
      try mustOwn(routine)
      id = routine.id
    case .trigger(let name, let table): id = try trigger(name, on: table).id
    }
    try apply { $0.comment(.init(id), comment.text) }
    return "COMMENT"
  }
}
