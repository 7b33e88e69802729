/// CREATE, ALTER and DROP of functions and procedures; DO and CALL.
extension SQLParser {
  typealias Options = Syntax.RoutineOptions

  private mutating func takeRoutineKind() throws(SQLError) -> Syntax.RoutineKind {
    defer { advance() }
    switch token.keyword {
    case .function: return .function
    case .procedure: return .procedure
    case .routine: return .routine
    case .aggregate: return .aggregate
    default: throw unexpected()
    }
  }

  /// From FUNCTION or PROCEDURE on.
  mutating func parseCreateRoutine(orReplace: Bool, _ position: Int) throws(SQLError) -> Statement {
    let kind = try takeRoutineKind()
    if kind == .aggregate { return try parseCreateAggregate(orReplace: orReplace, position) }
    if kind == .routine { throw unsupported("CREATE ROUTINE", at: position) }
    var routine = Syntax.CreateRoutine(
      kind: kind, orReplace: orReplace, name: try parseQualifiedName(), position: position)
    routine.parameters = try parseRoutineParameters(allowsDefaults: true)
    if kind == .function, take(.returns) {
      if take(.table) {
        routine.parameters += try parenthesized { (parser) throws(SQLError) in
          let place = parser.here
          return Syntax.RoutineParameter(
            mode: .table, name: try parser.parseParameterName(), type: try parser.parseRoutineType(), position: place)
        }
      } else {
        routine.result = try parseRoutineType()
      }
    }
    routine.options = try parseRoutineOptions()
    return .createRoutine(routine)
  }

  // MARK: Parameters

  mutating func parseRoutineParameters(
    allowsDefaults: Bool
  ) throws(SQLError) -> [Syntax.RoutineParameter] {
    try expect(.leftParen)
    if take(.rightParen) { return [] }
    let list = try list { (parser) throws(SQLError) in try parser.parseRoutineParameter(allowsDefaults) }
    try expect(.rightParen)
    return list
  }

  private mutating func takeParameterMode() -> Syntax.RoutineParameter.Mode? {
    switch token.keyword {
    case .in:
      advance()
      return take(.out) ? .inout : .in
    case .out: advance(); return .out
    case .inout: advance(); return .inout
    case .variadic: advance(); return .variadic
    default: return nil
    }
  }

  private mutating func parseParameterName() throws(SQLError) -> Name {
    let position = here
    guard isTypeFunctionName(token) else { throw unexpected() }
    return Name(try takeName(), position: position)
  }

  private mutating func parseRoutineParameter(_ allowsDefault: Bool) throws(SQLError) -> Syntax.RoutineParameter {
    let position = here
    var mode = takeParameterMode()
    var name: Name?
    if beginsParameterName() {
      name = try parseParameterName()
      if mode == nil { mode = takeParameterMode() }
    }
    var parameter = Syntax.RoutineParameter(
      mode: mode ?? .in, name: name, type: try parseRoutineType(), position: position)
    if allowsDefault, take(.default) || take(.equals) { parameter.defaultValue = try parseExpression() }
    return parameter
  }

  /// Whether the word here names the parameter: a type, or its mode, must follow.
  private mutating func beginsParameterName() -> Bool {
    guard isTypeFunctionName(token) else { return false }
    let next = peek()
    if token.keyword == .double, next.keyword == .precision { return false }
    switch next.keyword {
    case .in, .out, .inout, .variadic, .setof: return true
    case .array, .default, nil: return next.kind == .identifier
    default: return isTypeFunctionName(next) || isColumnName(next)
    }
  }

  /// A type, or `table.column%TYPE`.
  mutating func parseRoutineType() throws(SQLError) -> Syntax.RoutineType {
    let type = try parseTypeName()
    guard at(.percent) else { return Syntax.RoutineType(type: type) }
    guard peek().keyword == .type else { throw unexpected() }
    advance()
    advance()
    return Syntax.RoutineType(type: type, isColumn: true)
  }

  // MARK: Options

  private mutating func conflicting(_ position: Int) -> SQLError {
    SQLError(.syntaxError, "conflicting or redundant options", position: position)
  }

  mutating func parseRoutineOptions() throws(SQLError) -> Options {
    var options = Options()
    while true {
      let position = here
      func set<T>(_ place: WritableKeyPath<Options, T?>, _ value: T) throws(SQLError) {
        guard options[keyPath: place] == nil else {
          throw SQLError(.syntaxError, "conflicting or redundant options", position: position)
        }
        options[keyPath: place] = value
      }
      switch token.keyword {
      case .language:
        advance()
        let place = here
        try set(\.language, Name(at(.string) ? try parseString() : try parseNonReserved(), position: place))
      case .immutable: advance(); try set(\.volatility, .immutable)
      case .stable: advance(); try set(\.volatility, .stable)
      case .volatile: advance(); try set(\.volatility, .volatile)
      case .strict: advance(); try set(\.isStrict, true)
      case .called:
        advance()
        try expectWords([.on, .null, .input])
        try set(\.isStrict, false)
      case .returns where peek().keyword == .null:
        advance()
        try expectWords([.null, .on, .null, .input])
        try set(\.isStrict, true)
      case .external where peek().keyword == .security: advance()
      case .security:
        advance()
        let isDefiner = at(.definer)
        guard take(.definer) || take(.invoker) else { throw unexpected() }
        try set(\.isSecurityDefiner, isDefiner)
      case .leakproof: advance(); try set(\.isLeakproof, true)
      case .not where peek().keyword == .leakproof:
        advance()
        advance()
        try set(\.isLeakproof, false)
      case .parallel:
        advance()
        try set(\.parallel, try parseName())
      case .cost:
        advance()
        try set(\.cost, try parseNumber())
      case .rows:
        advance()
        try set(\.rows, try parseNumber())
      case .set, .reset: options.settings.append(try parseSettingChange())
      case .window: throw unsupported("window functions in other languages (WINDOW)")
      case .support: throw unsupported("SUPPORT functions")
      case .transform: throw unsupported("TRANSFORM FOR TYPE")
      case .as:
        advance()
        let place = here
        let start = bodyStart(token)
        let text = try parseString()
        guard options.returned == nil else { throw duplicateBody(place) }
        guard options.body == nil else { throw conflicting(place) }
        if at(.comma) { throw unsupported("functions in shared libraries") }
        options.body = text
        options.bodyPosition = start
      case .return:
        guard options.body == nil, options.returned == nil else { throw duplicateBody(position) }
        advance()
        options.returned = try parseExpression()
      case .begin where peek().keyword == .atomic:
        guard options.body == nil, options.returned == nil else { throw duplicateBody(position) }
        options.atomicPosition = position
        options.body = try parseAtomicBody()
        options.language = options.language ?? Name("sql")
      default: return options
      }
    }
  }

  private func duplicateBody(_ position: Int) -> SQLError {
    SQLError(SQLState(rawValue: "42P13"), "duplicate function body specified", position: position)
  }

  /// `BEGIN ATOMIC …; …; END`: the statements as the text of a body in SQL.
  private mutating func parseAtomicBody() throws(SQLError) -> String {
    try expectWords([.begin, .atomic])
    var statements: [String] = []
    while !take(Keyword.end) {
      if take(.semicolon) { continue }
      if take(.return) {
        statements.append("SELECT \(try parseExpression())")
      } else {
        let statement = try nested { (parser) throws(SQLError) in try parser.parseStatement() }
        var writer = SQLWriter()
        writer.statement(statement)
        statements.append(writer.text)
      }
      try expect(.semicolon)
    }
    return statements.joined(separator: ";\n")
  }

  private mutating func expectWords(_ words: [Keyword]) throws(SQLError) {
    for word in words { try expect(word) }
  }

  /// Where the text of a string begins, if it stands there as it is; else 0.
  mutating func bodyStart(_ token: Token) -> Int {
    guard token.kind == .string else { return 0 }
    switch token.form {
    case .plain: return position(of: Int(token.start) + 1)
    case .dollar:
      var tag = Int(token.start) + 1
      while lexer.bytes[tag] != UInt8(ascii: "$") { tag += 1 }
      return position(of: tag + 1)
    default: return 0
    }
  }

  // MARK: ALTER, DROP, COMMENT

  /// `f`, `f(integer, text)`.
  mutating func parseRoutineReference(
    _ kind: Syntax.RoutineKind = .function
  ) throws(SQLError) -> Syntax.RoutineReference {
    let name = try parseQualifiedName()
    if kind == .aggregate { return Syntax.RoutineReference(name: name, parameters: try parseAggregateParameters()) }
    return Syntax.RoutineReference(
      name: name, parameters: at(.leftParen) ? try parseRoutineParameters(allowsDefaults: false) : nil)
  }

  mutating func parseDropRoutine(_ position: Int) throws(SQLError) -> Statement {
    let kind = try takeRoutineKind()
    let ifExists = try takeIfExists()
    let routines = try list { (parser) throws(SQLError) in try parser.parseRoutineReference(kind) }
    return .dropRoutine(
      Syntax.DropRoutine(
        kind: kind, routines: routines, ifExists: ifExists, behavior: parseDropBehavior(), position: position))
  }

  mutating func parseAlterRoutine(_ position: Int) throws(SQLError) -> Statement {
    let kind = try takeRoutineKind()
    let routine = try parseRoutineReference(kind)
    let action: Syntax.AlterRoutine.Action
    if take(.rename) {
      try expect(.to)
      action = .rename(try parseName())
    } else if take(.owner) {
      try expect(.to)
      action = .owner(try parseRoleName())
    } else if at(.set), peek().keyword == .schema, after(peek()).kind != .equals, after(peek()).keyword != .to {
      advance()
      advance()
      action = .schema(try parseName())
    } else {
      if at(.depends) || at(.no) { throw unsupported("DEPENDS ON EXTENSION") }
      let options = try parseRoutineOptions()
      if options == Options() || options.body != nil || options.language != nil { throw unexpected() }
      _ = take(.restrict)
      action = .options(options)
    }
    return .alterRoutine(Syntax.AlterRoutine(kind: kind, routine: routine, action: action, position: position))
  }

  /// After `COMMENT ON`, at FUNCTION, PROCEDURE, ROUTINE or TRIGGER.
  mutating func parseCommentOnRoutine(_ position: Int) throws(SQLError) -> Statement {
    let target: Syntax.CommentOnRoutine.Target
    if take(.trigger) {
      let name = try parseName()
      try expect(.on)
      target = .trigger(name, table: try parseQualifiedName())
    } else {
      let kind = try takeRoutineKind()
      target = .routine(kind, try parseRoutineReference(kind))
    }
    try expect(.is)
    let text: String? = take(.null) ? nil : try parseString()
    return .commentOnRoutine(Syntax.CommentOnRoutine(target: target, text: text, position: position))
  }

  // MARK: DO, CALL

  mutating func parseDo() throws(SQLError) -> Statement {
    let position = here
    try expect(.do)
    var block = Syntax.DoBlock(body: "", position: position)
    var hasBody = false
    while true {
      let place = here
      if take(.language) {
        guard block.language == nil else { throw conflicting(place) }
        let at = here
        block.language = Name(self.at(.string) ? try parseString() : try parseNonReserved(), position: at)
      } else if at(.string) {
        guard !hasBody else { throw conflicting(place) }
        hasBody = true
        block.bodyPosition = bodyStart(token)
        block.body = try parseString()
      } else {
        break
      }
    }
    guard hasBody else { throw unexpected() }
    return .doBlock(block)
  }

  mutating func parseCall() throws(SQLError) -> Statement {
    let position = here
    try expect(.call)
    let place = here
    guard isTypeFunctionName(token) || isColumnName(token) else { throw unexpected() }
    var parts = [try takeName()]
    while take(.dot) { parts.append(try parseLabel()) }
    guard at(.leftParen) else { throw unexpected() }
    guard case .function(let call) = try parseFunction(QualifiedName(parts, position: place), isTable: true).kind
    else { throw unexpected() }
    return .call(Syntax.Call(call: call, position: position))
  }
}
