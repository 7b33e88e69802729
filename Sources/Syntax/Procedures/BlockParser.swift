internal import Platform

/// Parses a body in PL/pgSQL.
///
/// 1. The words of the language are those of SQL and some more; which is meant is decided by where a word stands.
/// 2. SQL goes on to the word that ends it (`THEN`, `LOOP`, `;` …) outside of parentheses, and is then parsed by itself.
/// 3. Positions of errors count from the beginning of the body.
package struct BlockParser {
  let lexer: Lexer
  var token: Token
  var nesting = 0
  private var lineOffset = 0
  private var lineNumber = 1

  /// The one block of a body.
  ///
  /// - Throws: 42601 and what SQL within it throws, with the position.
  package static func parse(_ body: String) throws(SQLError) -> Syntax.Body {
    var parser = try BlockParser(body)
    return try parser.parseBody()
  }

  init(_ body: String) throws(SQLError) {
    let bytes = Array(body.utf8)
    _ = try UTF8Check.check(bytes)
    lexer = Lexer(checked: bytes + [0])
    token = lexer.token(at: 0)
  }

  private mutating func parseBody() throws(SQLError) -> Syntax.Body {
    var preference = Syntax.Body.Preference.neither
    // `#variable_conflict use_column`, and `#option dump`, which is nobody's business.
    while lexer.source(token) == "#" {
      advance()
      let option = try name()
      let value = try name()
      guard option == "variable_conflict" else { continue }
      switch value {
      case "use_column": preference = .column
      case "use_variable": preference = .variable
      case "error": preference = .neither
      default: throw unexpected()
      }
    }
    let block = try parseBlock(try parseLabel())
    _ = take(.semicolon)
    guard token.kind == .end else { throw unexpected() }
    return Syntax.Body(block: block, preference: preference)
  }

  // MARK: Tokens

  mutating func advance() { token = lexer.token(at: Int(token.end)) }
  func after(_ token: Token) -> Token { lexer.token(at: Int(token.end)) }

  /// The word that a token is, in lower case; nil for all else, and for names in quotes.
  func word(_ token: Token) -> String? {
    guard token.kind == .identifier || token.kind == .keyword, lexer.bytes[Int(token.start)] != UInt8(ascii: "\"")
    else { return nil }
    return lexer.source(token).lowercased()
  }
  func at(_ text: String) -> Bool { word(token) == text }
  mutating func take(_ text: String) -> Bool {
    guard at(text) else { return false }
    advance()
    return true
  }
  mutating func take(_ kind: Token.Kind) -> Bool {
    guard token.kind == kind else { return false }
    advance()
    return true
  }
  mutating func expect(_ text: String) throws(SQLError) { guard take(text) else { throw unexpected() } }
  mutating func expect(_ kind: Token.Kind) throws(SQLError) { guard take(kind) else { throw unexpected() } }

  mutating func name() throws(SQLError) -> String {
    guard token.kind == .identifier || token.kind == .keyword else { throw unexpected() }
    let name = try lexer.name(token)
    advance()
    return name
  }

  /// `a`, `a.b`, `$1`.
  mutating func path() throws(SQLError) -> [String] {
    if token.kind == .parameter {
      let text = lexer.source(token)
      advance()
      return [text]
    }
    var parts = [try name()]
    while token.kind == .dot {
      advance()
      parts.append(try name())
    }
    return parts
  }

  func string() throws(SQLError) -> String {
    guard token.kind == .string else { throw unexpected() }
    return try lexer.value(token)
  }

  // MARK: Places

  func position(of offset: Int) -> Int {
    var count = 1
    for index in 0..<min(offset, lexer.count) where lexer.bytes[index] & 0xC0 != 0x80 { count += 1 }
    return count
  }

  /// The line of the current token: the first is the one on which the body begins.
  mutating func line() -> Int {
    let target = Int(token.start)
    if target < lineOffset { (lineOffset, lineNumber) = (0, 1) }
    while lineOffset < target {
      if lexer.bytes[lineOffset] == 10 { lineNumber += 1 }
      lineOffset += 1
    }
    return lineNumber
  }

  func error(_ message: String, _ token: Token? = nil, _ state: SQLState = .syntaxError, hint: String? = nil)
    -> SQLError
  {
    SQLError(state, message, hint: hint, position: position(of: Int((token ?? self.token).start)))
  }

  func unexpected() -> SQLError {
    switch token.kind {
    case .end: return error("syntax error at end of input")
    case .invalid where token.fault == .unterminatedString: return error("unterminated quoted string")
    case .invalid where token.fault == .unterminatedDollarString: return error("unterminated dollar-quoted string")
    default: return error("syntax error at or near \"\(lexer.source(token).prefix(1000))\"")
    }
  }

  // MARK: Blocks

  /// `<<label>>`, if there is one.
  mutating func parseLabel() throws(SQLError) -> String? {
    guard token.kind == .op, lexer.source(token) == "<<" else { return nil }
    advance()
    let label = try name()
    guard lexer.source(token) == ">>" else { throw unexpected() }
    advance()
    return label
  }

  /// A label behind END must be the one before.
  mutating func endLabel(_ label: String?) throws(SQLError) {
    guard token.kind != .semicolon, token.kind != .end else { return }
    let start = token
    let end = try name()
    guard let label else { throw error("end label \"\(end)\" specified for unlabeled block", start) }
    guard end == label else { throw error("end label \"\(end)\" differs from block's label \"\(label)\"", start) }
  }

  mutating func parseBlock(_ label: String?) throws(SQLError) -> Syntax.Block {
    var declarations: [Syntax.Declaration] = []
    var blockLabel = label
    if take("declare") {
      while !at("begin") {
        // A second DECLARE, and a label before BEGIN, are taken as PostgreSQL takes them.
        if take("declare") { continue }
        if let late = try parseLabel() {
          blockLabel = late
          break
        }
        let declaration = try parseDeclaration()
        guard !declarations.contains(where: { $0.name == declaration.name }) else {
          throw error("duplicate declaration at or near \"\(declaration.name)\"")
        }
        declarations.append(declaration)
      }
    }
    let line = self.line()
    try expect("begin")
    let actions = try parseActions(until: ["end", "exception"])
    var handlers: [Syntax.Handler] = []
    if take("exception") {
      guard at("when") else { throw unexpected() }
      while take("when") { handlers.append(try parseHandler()) }
    }
    try expect("end")
    try endLabel(blockLabel)
    return Syntax.Block(
      label: blockLabel, declarations: declarations, actions: actions, handlers: handlers, line: line)
  }

  private mutating func parseHandler() throws(SQLError) -> Syntax.Handler {
    var conditions: [Syntax.Condition] = []
    repeat {
      let start = token
      if take("sqlstate") {
        conditions.append(.state(try parseState()))
      } else {
        let condition = try name()
        guard condition == "others" || ConditionNames.states[condition] != nil else {
          throw error("unrecognized exception condition \"\(condition)\"", start, .undefinedObject)
        }
        conditions.append(.named(condition))
      }
    } while take("or")
    try expect("then")
    return Syntax.Handler(conditions: conditions, actions: try parseActions(until: ["when", "end"]))
  }

  /// The string behind SQLSTATE.
  mutating func parseState() throws(SQLError) -> String {
    let state = try string()
    guard state.utf8.count == 5, state.utf8.allSatisfy({ $0 &- 48 < 10 || $0 &- 65 < 26 }) else {
      throw error("invalid SQLSTATE code")
    }
    advance()
    return state
  }

  // MARK: Declarations

  private mutating func parseDeclaration() throws(SQLError) -> Syntax.Declaration {
    let line = self.line()
    let name = try self.name()
    if take("alias") {
      try expect("for")
      let other = try path()
      try expect(.semicolon)
      return Syntax.Declaration(name: name, kind: .alias(other), line: line)
    }
    if at("cursor") || at("scroll") || at("no") && word(after(token)) == "scroll" {
      return Syntax.Declaration(name: name, kind: try parseCursorDeclaration(), line: line)
    }
    let isConstant = take("constant")
    let type = try parseVariableType()
    if take("collate") { _ = try path() }
    var isNotNull = false
    if take("not") {
      try expect("null")
      isNotNull = true
    }
    var value: Syntax.Fragment?
    if take("default") || take(.colonEquals) || take(.equals) {
      value = try expression { $0.token.kind == .semicolon }
    } else if isNotNull {
      throw error("variable \"\(name)\" must have a default value, since it's declared NOT NULL")
    }
    try expect(.semicolon)
    return Syntax.Declaration(
      name: name, kind: .variable(type, isConstant: isConstant, isNotNull: isNotNull, value: value), line: line)
  }

  private mutating func parseCursorDeclaration() throws(SQLError) -> Syntax.Declaration.Kind {
    let isScrollable = try parseScroll()
    try expect("cursor")
    var parameters: [(name: String, type: Syntax.VariableType)] = []
    if take(.leftParen) {
      repeat { parameters.append((try name(), try parseVariableType())) } while take(.comma)
      try expect(.rightParen)
    }
    guard take("is") || take("for") else { throw unexpected() }
    let query = try statement { $0.token.kind == .semicolon }
    try expect(.semicolon)
    return .cursor(parameters: parameters, query: query, isScrollable: isScrollable)
  }

  mutating func parseScroll() throws(SQLError) -> Bool? {
    if take("scroll") { return true }
    guard at("no"), word(after(token)) == "scroll" else { return nil }
    advance()
    advance()
    return false
  }

  /// A type's text goes on to what cannot be part of one.
  private mutating func parseVariableType() throws(SQLError) -> Syntax.VariableType {
    let start = token
    if token.kind == .identifier || token.kind == .keyword || token.kind == .parameter {
      var probe = self
      if let parts = try? probe.path(), probe.token.kind == .percent {
        probe.advance()
        let isRow = probe.at("rowtype")
        if isRow || probe.at("type") {
          probe.advance()
          self = probe
          return isRow ? .row(parts) : .same(parts)
        }
      }
    }
    var depth = 0
    var end = Int(token.start)
    scan: while true {
      switch token.kind {
      case .leftParen, .leftBracket: depth += 1
      case .rightParen, .rightBracket:
        if depth == 0 { break scan }
        depth -= 1
      case .semicolon, .colonEquals, .equals, .end, .invalid: break scan
      case .comma: if depth == 0 { break scan }
      default:
        if depth == 0, at("default") || at("not") || at("collate") { break scan }
      }
      end = Int(token.end)
      advance()
    }
    guard end > Int(start.start) else { throw error("missing data type declaration", start) }
    let text = lexer.string(Int(start.start)..<end)
    do throws(SQLError) { return .type(try SQLParser.parseTypeName(text)) } catch { throw moved(error, to: start) }
  }

  /// An error of a text that begins at `start`.
  func moved(_ error: SQLError, to start: Token, by prefix: Int = 0) -> SQLError {
    var placed = error
    placed.position = max(1, (error.position ?? 1) - prefix) + position(of: Int(start.start)) - 1
    return placed
  }

  // MARK: SQL

  /// The tokens up to the one for which `isEnd` holds outside of parentheses, and the words among them.
  private mutating func scan(
    _ isEnd: (BlockParser) -> Bool
  ) throws(SQLError) -> (first: Token, end: Int, words: Set<String>) {
    let first = token
    var depth = 0
    var end = Int(token.start)
    var words: Set<String> = []
    while true {
      if depth == 0, isEnd(self) { break }
      switch token.kind {
      case .leftParen, .leftBracket: depth += 1
      case .rightParen, .rightBracket:
        depth -= 1
        if depth < 0 { throw error("mismatched parentheses at or near \"\(lexer.source(token))\"") }
      case .semicolon:
        throw depth > 0 ? error("mismatched parentheses at or near \";\"") : unexpected()
      case .end, .invalid: throw unexpected()
      case .identifier, .keyword: words.insert(try lexer.name(token))
      case .parameter: words.insert(lexer.source(token))
      default: break
      }
      end = Int(token.end)
      advance()
    }
    return (first, end, words)
  }

  /// An expression. What is none may be the rest of a SELECT: `count(*) FROM t`.
  mutating func expression(_ isEnd: (BlockParser) -> Bool) throws(SQLError) -> Syntax.Fragment {
    let (first, end, words) = try scan(isEnd)
    guard end > Int(first.start) else { throw error("missing expression at or near \"\(lexer.source(token))\"") }
    let text = lexer.string(Int(first.start)..<end)
    do throws(SQLError) {
      return Syntax.Fragment(content: .expression(try SQLParser.parseExpression(text)), text: text, words: words)
    } catch {
      do throws(SQLError) {
        guard let parsed = try SQLParser.parseStatement("SELECT \(text)") else { throw error }
        return Syntax.Fragment(content: .statement(parsed.statement), text: text, words: words)
      } catch { throw moved(error, to: first, by: "SELECT ".utf8.count) }
    }
  }

  /// A statement.
  mutating func statement(_ isEnd: (BlockParser) -> Bool) throws(SQLError) -> Syntax.Fragment {
    let (first, end, words) = try scan(isEnd)
    return try fragment(lexer.string(Int(first.start)..<end), words, at: first)
  }

  private func fragment(
    _ text: String, _ words: Set<String>, at first: Token, prefix: String = ""
  ) throws(SQLError) -> Syntax.Fragment {
    do throws(SQLError) {
      guard let parsed = try SQLParser.parseStatement(prefix + text) else { throw unexpected() }
      return Syntax.Fragment(content: .statement(parsed.statement), text: text, words: words)
    } catch { throw moved(error, to: first, by: prefix.utf8.count) }
  }

  /// A statement that may have an INTO of this language, which is taken out of it.
  mutating func statementWithInto(prefix: String = "") throws(SQLError) -> (Syntax.Fragment, Syntax.Into?) {
    let first = token
    var into: Syntax.Into?
    var blanked: Range<Int>?
    var depth = 0
    var end = Int(token.start)
    var words: Set<String> = []
    var previous = ""
    while depth > 0 || token.kind != .semicolon {
      switch token.kind {
      case .leftParen, .leftBracket: depth += 1
      case .rightParen, .rightBracket: depth -= 1
      case .semicolon: throw error("mismatched parentheses at or near \";\"")
      case .end, .invalid: throw unexpected()
      case .identifier, .keyword: words.insert(try lexer.name(token))
      case .parameter: words.insert(lexer.source(token))
      default: break
      }
      // INSERT INTO and MERGE INTO are SQL's own.
      if at("into"), depth == 0, previous != "insert", previous != "merge" {
        guard into == nil else { throw error("INTO specified more than once") }
        let start = Int(token.start)
        advance()
        into = try parseInto()
        blanked = start..<Int(token.start)
        end = Int(token.start)
        previous = ""
        continue
      }
      previous = word(token) ?? ""
      end = Int(token.end)
      advance()
    }
    var bytes = Array(lexer.bytes[Int(first.start)..<end])
    if let blanked {
      for index in blanked where index < end { bytes[index - Int(first.start)] = UInt8(ascii: " ") }
    }
    while bytes.last == UInt8(ascii: " ") { bytes.removeLast() }
    return (try fragment(String(decoding: bytes, as: UTF8.self), words, at: first, prefix: prefix), into)
  }

  /// After INTO.
  mutating func parseInto() throws(SQLError) -> Syntax.Into {
    let isStrict = at("strict") && after(token).kind != .comma
    if isStrict { advance() }
    return Syntax.Into(targets: try parseTargets(), isStrict: isStrict)
  }

  mutating func parseTargets() throws(SQLError) -> [Syntax.AssignmentTarget] {
    var targets = [Syntax.AssignmentTarget(path: try path())]
    while take(.comma) { targets.append(Syntax.AssignmentTarget(path: try path())) }
    return targets
  }
}
