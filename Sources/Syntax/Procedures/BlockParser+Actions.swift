internal import Platform

/// The actions of a block.
extension BlockParser {
  typealias Action = Syntax.Action
  typealias Fragment = Syntax.Fragment

  /// Actions up to one of `words`, which stays.
  mutating func parseActions(until words: Set<String>) throws(SQLError) -> [Action] {
    nesting += 1
    defer { nesting -= 1 }
    guard nesting <= 200, !StackGuard.isLow else { throw error("statement too complex", nil, .tooComplex) }
    var actions: [Action] = []
    while true {
      if let word = word(token), words.contains(word) { return actions }
      if token.kind == .end { throw unexpected() }
      let line = self.line()
      actions.append(Action(kind: try parseAction(), line: line))
    }
  }

  private static func isSemicolon(_ parser: BlockParser) -> Bool { parser.token.kind == .semicolon }

  private mutating func value(until word: String) throws(SQLError) -> Fragment {
    let value = try expression { $0.at(word) }
    try expect(word)
    return value
  }

  private mutating func parseAction() throws(SQLError) -> Action.Kind {
    let start = token
    if let label = try parseLabel() {
      if at("declare") || at("begin") {
        let block = try parseBlock(label)
        try expect(.semicolon)
        return .block(block)
      }
      guard let loop = try parseLoop(label) else { throw unexpected() }
      return .loop(loop)
    }
    if let target = try parseAssigned() {
      let value = try expression(Self.isSemicolon)
      try expect(.semicolon)
      return .assign(target, value)
    }
    switch word(token) {
    case "declare", "begin":
      let block = try parseBlock(nil)
      try expect(.semicolon)
      return .block(block)
    case "null":
      advance()
      try expect(.semicolon)
      return .nothing
    case "if": return try parseBranch()
    case "case": return try parseChoice()
    case "loop", "while", "for", "foreach":
      guard let loop = try parseLoop(nil) else { throw unexpected() }
      return .loop(loop)
    case "exit", "continue": return try parseLeave()
    case "return": return try parseReturn()
    case "raise": return .raise(try parseRaise())
    case "assert":
      advance()
      let condition = try expression { $0.token.kind == .semicolon || $0.token.kind == .comma }
      let message = take(.comma) ? try expression(Self.isSemicolon) : nil
      try expect(.semicolon)
      return .check(condition, message: message)
    case "perform":
      advance()
      let (fragment, into) = try statementWithInto(prefix: "SELECT ")
      if into != nil { throw error("INTO is not allowed in PERFORM", start) }
      try expect(.semicolon)
      return .perform(fragment)
    case "execute":
      advance()
      let (dynamic, into) = try parseDynamic(allowsInto: true)
      try expect(.semicolon)
      return .execute(dynamic, into: into)
    case "get": return try parseDiagnostics()
    case "open": return try parseOpen()
    case "fetch", "move": return try parseFetch()
    case "close":
      advance()
      let cursor = try path()
      try expect(.semicolon)
      return .close(cursor: cursor)
    case "commit", "rollback":
      advance()
      var chains = false
      if take("and") {
        chains = !take("no")
        try expect("chain")
      }
      try expect(.semicolon)
      return .end(commits: word(start) == "commit", chains: chains)
    default:
      let (fragment, into) = try statementWithInto()
      try expect(.semicolon)
      return .sql(fragment, into: into)
    }
  }

  /// What stands before `:=` or `=`; nil, with nothing taken, if the action is no assignment.
  private mutating func parseAssigned() throws(SQLError) -> Syntax.AssignmentTarget? {
    guard token.kind == .identifier || token.kind == .keyword || token.kind == .parameter else { return nil }
    var probe = token
    while true {
      probe = after(probe)
      if probe.kind == .dot {
        probe = after(probe)
        continue
      }
      guard probe.kind == .leftBracket else { break }
      var depth = 0
      repeat {
        if probe.kind == .leftBracket { depth += 1 }
        if probe.kind == .rightBracket { depth -= 1 }
        if probe.kind == .semicolon || probe.kind == .end || probe.kind == .invalid { return nil }
        if depth > 0 { probe = after(probe) }
      } while depth > 0
    }
    guard probe.kind == .colonEquals || probe.kind == .equals else { return nil }
    var target = Syntax.AssignmentTarget(path: try path())
    while token.kind == .leftBracket || token.kind == .dot {
      target.parts.append(take(.dot) ? .field(try name()) : try parseSubscripts())
    }
    advance()
    return target
  }

  private mutating func parseSubscripts() throws(SQLError) -> Syntax.AssignmentTarget.Part {
    var bounds: [(lower: Fragment?, upper: Fragment?)] = []
    var isSlice = false
    while take(.leftBracket) {
      let first =
        token.kind == .colon ? nil : try expression { $0.token.kind == .rightBracket || $0.token.kind == .colon }
      if take(.colon) {
        isSlice = true
        bounds.append((first, token.kind == .rightBracket ? nil : try expression { $0.token.kind == .rightBracket }))
      } else {
        // Beside a slice, `[2]` is `[1:2]`.
        bounds.append((Fragment(content: .expression(Syntax.Expression(.number("1"))), text: "1", words: []), first))
      }
      try expect(.rightBracket)
    }
    return isSlice ? .slice(bounds) : .element(bounds.compactMap(\.upper))
  }

  // MARK: Conditions

  private mutating func parseBranch() throws(SQLError) -> Action.Kind {
    var branches: [(condition: Fragment, actions: [Action])] = []
    var otherwise: [Action]?
    repeat {
      advance()
      let condition = try value(until: "then")
      branches.append((condition, try parseActions(until: ["elsif", "elseif", "else", "end"])))
    } while at("elsif") || at("elseif")
    if take("else") { otherwise = try parseActions(until: ["end"]) }
    try expectEnd("if")
    return .branch(branches, otherwise: otherwise)
  }

  private mutating func expectEnd(_ word: String) throws(SQLError) {
    try expect("end")
    try expect(word)
    try expect(.semicolon)
  }

  private mutating func parseChoice() throws(SQLError) -> Action.Kind {
    try expect("case")
    let operand = at("when") ? nil : try expression { $0.at("when") }
    var branches: [(values: [Fragment], actions: [Action])] = []
    while take("when") {
      var values: [Fragment] = []
      repeat {
        values.append(try expression { $0.at("then") || (operand != nil && $0.token.kind == .comma) })
      } while take(.comma)
      try expect("then")
      branches.append((values, try parseActions(until: ["when", "else", "end"])))
    }
    let otherwise = take("else") ? try parseActions(until: ["end"]) : nil
    try expectEnd("case")
    return .choose(operand, branches, otherwise: otherwise)
  }

  private mutating func parseLeave() throws(SQLError) -> Action.Kind {
    let isExit = at("exit")
    advance()
    let label = token.kind == .semicolon || at("when") ? nil : try name()
    let condition = take("when") ? try expression(Self.isSemicolon) : nil
    try expect(.semicolon)
    return .leave(isExit: isExit, label: label, condition: condition)
  }

  // MARK: Loops

  private mutating func parseLoop(_ label: String?) throws(SQLError) -> Syntax.Loop? {
    let kind: Syntax.Loop.Kind
    if take("loop") {
      kind = .forever
    } else if take("while") {
      kind = .whilst(try value(until: "loop"))
    } else if take("foreach") {
      let targets = try parseTargets()
      var slice = 0
      if take("slice") {
        guard token.kind == .integer, let number = Int(lexer.source(token)) else { throw unexpected() }
        slice = number
        advance()
      }
      try expect("in")
      try expect("array")
      kind = .elements(targets, try value(until: "loop"), slice: slice)
    } else if take("for") {
      kind = try parseFor()
    } else {
      return nil
    }
    let actions = try parseActions(until: ["end"])
    try expect("end")
    try expect("loop")
    try endLabel(label)
    try expect(.semicolon)
    return Syntax.Loop(label: label, kind: kind, actions: actions)
  }

  private mutating func parseFor() throws(SQLError) -> Syntax.Loop.Kind {
    let start = token
    let targets = try parseTargets()
    try expect("in")
    if take("execute") {
      let (dynamic, _) = try parseDynamic(allowsInto: false)
      try expect("loop")
      return .rows(targets, .dynamic(dynamic))
    }
    let beginnings: Set<String> = [
      "select", "with", "values", "table", "insert", "update", "delete", "explain", "show",
    ]
    if let word = word(token), !beginnings.contains(word),
      token.kind != .leftParen, !hasRange()
    {
      let cursor = try path()
      let arguments = try parseCursorArguments()
      try expect("loop")
      return .cursor(targets, cursor: cursor, arguments: arguments)
    }
    guard hasRange() else {
      let query = try statement { $0.at("loop") }
      try expect("loop")
      return .rows(targets, .query(query))
    }
    let isReversed = at("reverse")
    if isReversed { advance() }
    let from = try expression { $0.token.kind == .dotDot }
    advance()
    let to = try expression { $0.at("loop") || $0.at("by") }
    let by = take("by") ? try expression { $0.at("loop") } : nil
    try expect("loop")
    guard targets.count == 1, targets[0].path.count == 1 else {
      throw error("integer FOR loop must have only one target variable", start)
    }
    return .numbers(targets[0].path[0], from: from, to: to, by: by, isReversed: isReversed)
  }

  /// Whether `..` stands before LOOP.
  private func hasRange() -> Bool {
    var probe = token
    var depth = 0
    while probe.kind != .end, probe.kind != .invalid, probe.kind != .semicolon {
      if probe.kind == .leftParen { depth += 1 }
      if probe.kind == .rightParen { depth -= 1 }
      if probe.kind == .dotDot, depth == 0 { return true }
      if depth == 0, word(probe) == "loop" { return false }
      probe = after(probe)
    }
    return false
  }

  // MARK: RETURN, RAISE

  private mutating func parseReturn() throws(SQLError) -> Action.Kind {
    advance()
    defer { if token.kind == .semicolon { advance() } }
    if token.kind == .semicolon { return .give(nil) }
    if take("next") { return .giveNext(token.kind == .semicolon ? nil : try expression(Self.isSemicolon)) }
    if take("query") {
      guard take("execute") else { return .giveQuery(.query(try statement(Self.isSemicolon))) }
      return .giveQuery(.dynamic(try parseDynamic(allowsInto: false).0))
    }
    return .give(try expression(Self.isSemicolon))
  }

  /// From behind EXECUTE on: the text, INTO and USING in either order.
  private mutating func parseDynamic(
    allowsInto: Bool
  ) throws(SQLError) -> (Syntax.Dynamic, Syntax.Into?) {
    func ends(_ parser: BlockParser) -> Bool {
      parser.token.kind == .semicolon || parser.at("using") || parser.at("into") || parser.at("loop")
    }
    var dynamic = Syntax.Dynamic(text: try expression(ends), arguments: [])
    var into: Syntax.Into?
    while true {
      if allowsInto, into == nil, take("into") {
        into = try parseInto()
      } else if dynamic.arguments.isEmpty, take("using") {
        repeat {
          dynamic.arguments.append(try expression { $0.token.kind == .comma || ends($0) })
        } while take(.comma)
      } else {
        return (dynamic, into)
      }
    }
  }

  private mutating func parseRaise() throws(SQLError) -> Syntax.Raise {
    try expect("raise")
    var raise = Syntax.Raise(level: .exception)
    if let word = word(token), let level = Syntax.Raise.Level(rawValue: word) {
      raise.level = level
      advance()
    }
    if token.kind == .string {
      raise.format = try string()
      let start = token
      advance()
      while take(.comma) {
        raise.arguments.append(
          try expression { $0.token.kind == .comma || $0.token.kind == .semicolon || $0.at("using") })
      }
      let places = Self.placeholders(in: raise.format ?? "")
      if places > raise.arguments.count { throw error("too few parameters specified for RAISE", start) }
      if places < raise.arguments.count { throw error("too many parameters specified for RAISE", start) }
    } else if take("sqlstate") {
      raise.condition = .state(try parseState())
    } else if token.kind != .semicolon, !at("using") {
      let start = token
      let name = try self.name()
      guard ConditionNames.states[name] != nil else {
        throw error("unrecognized exception condition \"\(name)\"", start, .undefinedObject)
      }
      raise.condition = .named(name)
    }
    if take("using") {
      repeat {
        let start = token
        let option = try name()
        guard Self.raiseOptions.contains(option) else { throw error("unrecognized RAISE statement option", start) }
        guard take(.equals) || take(.colonEquals) else { throw unexpected() }
        raise.options.append((option, try expression { $0.token.kind == .comma || $0.token.kind == .semicolon }))
      } while take(.comma)
    }
    try expect(.semicolon)
    return raise
  }

  private static let raiseOptions: Set<String> = [
    "errcode", "message", "detail", "hint", "column", "constraint", "datatype", "table", "schema",
  ]

  /// How many `%` a format has; `%%` is none.
  private static func placeholders(in format: String) -> Int {
    var count = 0
    var wasPercent = false
    for byte in format.utf8 {
      if byte != UInt8(ascii: "%") {
        wasPercent = false
      } else if wasPercent {
        count -= 1
        wasPercent = false
      } else {
        count += 1
        wasPercent = true
      }
    }
    return count
  }

  // MARK: Diagnostics, cursors

  private mutating func parseDiagnostics() throws(SQLError) -> Action.Kind {
    try expect("get")
    let isStacked = take("stacked")
    if !isStacked { _ = take("current") }
    try expect("diagnostics")
    var items: [(target: Syntax.AssignmentTarget, item: String)] = []
    repeat {
      let target = Syntax.AssignmentTarget(path: try path())
      guard take(.equals) || take(.colonEquals) else { throw unexpected() }
      let start = token
      let item = try name()
      let known: Set<String> =
        isStacked
        ? [
          "returned_sqlstate", "message_text", "pg_exception_detail", "pg_exception_hint", "pg_exception_context",
          "column_name", "constraint_name", "pg_datatype_name", "table_name", "schema_name",
        ] : ["row_count", "pg_context", "pg_routine_oid"]
      guard known.contains(item) else {
        throw error(
          "diagnostics item \(item.uppercased()) is not allowed in GET \(isStacked ? "STACKED" : "CURRENT") DIAGNOSTICS",
          start)
      }
      items.append((target, item))
    } while take(.comma)
    try expect(.semicolon)
    return .diagnostics(isStacked: isStacked, items)
  }

  private mutating func parseCursorArguments() throws(SQLError) -> [(name: String?, value: Fragment)] {
    guard take(.leftParen) else { return [] }
    var arguments: [(name: String?, value: Fragment)] = []
    repeat {
      var name: String?
      let next = after(token)
      if next.kind == .colonEquals || next.kind == .arrow {
        name = try self.name()
        advance()
      }
      arguments.append((name, try expression { $0.token.kind == .comma || $0.token.kind == .rightParen }))
    } while take(.comma)
    try expect(.rightParen)
    return arguments
  }

  private mutating func parseOpen() throws(SQLError) -> Action.Kind {
    try expect("open")
    let cursor = try path()
    let arguments = try parseCursorArguments()
    let isScrollable = try parseScroll()
    var source: Syntax.Source?
    if take("for") {
      if take("execute") {
        source = .dynamic(try parseDynamic(allowsInto: false).0)
      } else {
        source = .query(try statement(Self.isSemicolon))
      }
    }
    try expect(.semicolon)
    return .open(cursor: cursor, source, arguments: arguments, isScrollable: isScrollable)
  }

  private mutating func parseFetch() throws(SQLError) -> Action.Kind {
    let isMove = at("move")
    advance()
    func ends(_ parser: BlockParser) -> Bool { parser.at("from") || parser.at("in") }
    var direction = Syntax.Direction.next
    var hasDirection = true
    switch word(token) {
    case "next": advance()
    case "prior": advance(); direction = .prior
    case "first": advance(); direction = .first
    case "last": advance(); direction = .last
    case "absolute": advance(); direction = .absolute(try expression(ends))
    case "relative": advance(); direction = .relative(try expression(ends))
    case "forward":
      advance()
      direction = take("all") ? .allForward : ends(self) ? .forward(nil) : .forward(try expression(ends))
    case "backward":
      advance()
      direction = take("all") ? .allBackward : ends(self) ? .backward(nil) : .backward(try expression(ends))
    case "all": advance(); direction = .allForward
    case "from", "in": break
    default:
      // A number, or the cursor itself.
      let next = after(token)
      if word(next) == "from" || word(next) == "in" {
        direction = .forward(try expression(ends))
      } else {
        hasDirection = false
      }
    }
    if hasDirection { _ = take("from") || take("in") }
    let cursor = try path()
    var into: Syntax.Into?
    if !isMove {
      try expect("into")
      into = try parseInto()
    }
    try expect(.semicolon)
    return .fetch(cursor: cursor, direction, into: into)
  }
}
