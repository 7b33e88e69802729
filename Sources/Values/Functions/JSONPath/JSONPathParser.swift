internal import Platform
internal import Syntax

// Reads SQL/JSON paths. From the weakest to the strongest: ||, &&, !, comparisons, + -, * / %, signs, accessors.

struct JSONPathParser {
  private enum Token: Equatable {
    case end
    case word(String)
    case string(String)
    case number(String)
    case variable(String)
    case symbol(String)
  }

  private let characters: [UnicodeScalar]
  private var at = 0
  private var token = Token.end
  private var depth = 0
  private var joins = 0
  private var filters = 0
  private var subscripts = 0

  private init(_ text: String) { characters = Array(text.unicodeScalars) }

  static func parse(_ text: String) throws(SQLError) -> JSONPath {
    var parser = JSONPathParser(text)
    try parser.advance()
    guard parser.token != .end else {
      throw SQLError(.invalidText, "invalid input syntax for type jsonpath: \"\(text)\"")
    }
    var path = JSONPath(root: .root)
    if parser.takeWord("strict") { path.isStrict = true } else { _ = parser.takeWord("lax") }
    path.root = try parser.disjunction()
    guard parser.token == .end else { throw parser.unexpected() }
    return path
  }

  private static func syntax(_ message: String) -> SQLError { SQLError(.syntaxError, message) }

  private func unexpected() -> SQLError {
    let shown: String
    switch token {
    case .end: return JSONPathParser.syntax("syntax error at end of jsonpath input")
    case .word(let text), .string(let text), .number(let text), .symbol(let text): shown = text
    case .variable(let text): shown = "$" + text
    }
    return JSONPathParser.syntax("syntax error at or near \"\(shown)\" of jsonpath input")
  }

  // MARK: Tokens

  private static let special = Set("?%$.[]{}()|&!=<>@#,*:-+/\\\"".unicodeScalars)

  private func isSpace(_ scalar: UnicodeScalar) -> Bool { scalar.value == 32 || (9...13).contains(scalar.value) }
  private var current: UnicodeScalar? { at < characters.count ? characters[at] : nil }

  private mutating func advance() throws(SQLError) {
    while let scalar = current {
      if isSpace(scalar) {
        at += 1
      } else if scalar == "/", at + 1 < characters.count, characters[at + 1] == "*" {
        at += 2
        while at + 1 < characters.count, !(characters[at] == "*" && characters[at + 1] == "/") { at += 1 }
        guard at + 1 < characters.count else { throw JSONPathParser.syntax("unexpected end of comment in jsonpath") }
        at += 2
      } else {
        break
      }
    }
    guard let scalar = current else { return token = .end }
    if scalar == "\"" { return token = .string(try quoted()) }
    let next = at + 1 < characters.count ? characters[at + 1] : " "
    if scalar == "$", !JSONPathParser.special.contains(next) || next == "\"", !isSpace(next) {
      at += 1
      return token = .variable(next == "\"" ? try quoted() : try word())
    }
    let isDigit = scalar.value &- 48 < 10
    if isDigit || (scalar == "." && next.value &- 48 < 10) { return token = .number(try number()) }
    if !JSONPathParser.special.contains(scalar) || scalar == "\\" { return token = .word(try word()) }
    for symbol in ["**", "&&", "||", "==", "<>", "!=", "<=", ">="] where scalar == symbol.unicodeScalars.first {
      guard next == symbol.unicodeScalars.last else { continue }
      at += 2
      return token = .symbol(symbol == "<>" ? "!=" : symbol)
    }
    at += 1
    token = .symbol(scalar == "=" ? "==" : String(Character(scalar)))
  }

  private mutating func number() throws(SQLError) -> String {
    var text = ""
    func digits(_ parser: inout JSONPathParser) {
      while let scalar = parser.current, scalar.value &- 48 < 10 {
        text.unicodeScalars.append(scalar)
        parser.at += 1
      }
    }
    digits(&self)
    if text.count > 1, text.hasPrefix("0") { throw JSONPathParser.syntax("trailing junk after numeric literal") }
    if current == ".", at + 1 == characters.count || (characters[at + 1] != "*" && !isLetter(characters[at + 1])) {
      at += 1
      text += text.isEmpty ? "0." : "."
      digits(&self)
      if text.hasSuffix(".") { text.removeLast() }
    }
    if current == "e" || current == "E" {
      at += 1
      text += "e"
      if let sign = current, sign == "+" || sign == "-" {
        text.unicodeScalars.append(sign)
        at += 1
      }
      let before = text.count
      digits(&self)
      guard text.count > before else { throw JSONPathParser.syntax("invalid numeric literal in jsonpath") }
    }
    if let scalar = current, isLetter(scalar) {
      throw JSONPathParser.syntax(
        "trailing junk after numeric literal at or near \"\(text)\(scalar)\" of jsonpath input")
    }
    let arena = Arena(initialBytes: 64)
    defer { withExtendedLifetime(arena) {} }
    return try TypeCodec.string(try NumericText.parse(arena.copy(text), arena), .numeric)
  }

  private func isLetter(_ scalar: UnicodeScalar) -> Bool {
    scalar == "_" || scalar == "$" || scalar.properties.isAlphabetic
  }

  private mutating func word() throws(SQLError) -> String {
    var text = ""
    while let scalar = current, !isSpace(scalar), scalar == "\\" || !JSONPathParser.special.contains(scalar) {
      at += 1
      text.unicodeScalars.append(scalar == "\\" ? try escape() : scalar)
    }
    return text
  }

  private mutating func quoted() throws(SQLError) -> String {
    at += 1
    var text = ""
    while let scalar = current {
      at += 1
      if scalar == "\"" { return text }
      text.unicodeScalars.append(scalar == "\\" ? try escape() : scalar)
    }
    throw JSONPathParser.syntax("unterminated quoted string at end of jsonpath input")
  }

  private mutating func escape() throws(SQLError) -> UnicodeScalar {
    func invalid() -> SQLError { JSONPathParser.syntax("invalid escape sequence in jsonpath") }
    func unpaired(_ what: String = "low surrogate must follow a high surrogate") -> SQLError {
      SQLError(.invalidText, "invalid input syntax for type jsonpath", detail: "Unicode \(what).")
    }
    guard let scalar = current else { throw JSONPathParser.syntax("unexpected end after backslash in jsonpath") }
    at += 1
    func hex(_ parser: inout JSONPathParser, _ count: Int) throws(SQLError) -> UInt32 {
      var value: UInt32 = 0
      for _ in 0..<count {
        guard let digit = parser.current.flatMap({ $0.isASCII ? TextScan.hexValue(UInt8($0.value)) : nil }) else {
          throw invalid()
        }
        value = value << 4 | UInt32(digit)
        parser.at += 1
      }
      return value
    }
    switch scalar {
    case "b": return "\u{8}"
    case "f": return "\u{c}"
    case "n": return "\n"
    case "r": return "\r"
    case "t": return "\t"
    case "v": return "\u{b}"
    case "x":
      guard let result = UnicodeScalar(try hex(&self, 2)) else { throw invalid() }
      return result
    case "u":
      var value: UInt32 = 0
      if current == "{" {
        at += 1
        var count = 0
        while current != "}", count < 6 {
          value = value << 4 | (try hex(&self, 1))
          count += 1
        }
        guard current == "}", count > 0 else { throw invalid() }
        at += 1
      } else {
        value = try hex(&self, 4)
        if value & 0xfc00 == 0xd800 {
          guard current == "\\", at + 1 < characters.count, characters[at + 1] == "u" else { throw unpaired() }
          at += 2
          let low = try hex(&self, 4)
          if low & 0xfc00 == 0xd800 { throw unpaired("high surrogate must not follow a high surrogate") }
          guard low & 0xfc00 == 0xdc00 else { throw unpaired() }
          value = 0x10000 + (value & 0x3ff) << 10 + (low & 0x3ff)
        }
      }
      if value & 0xfc00 == 0xdc00 { throw unpaired() }
      guard value != 0 else {
        throw SQLError(
          .untranslatableCharacter, "unsupported Unicode escape sequence",
          detail: "\\u0000 cannot be converted to text.")
      }
      guard let result = UnicodeScalar(value) else { throw invalid() }
      return result
    default: return scalar
    }
  }

  private mutating func take(_ symbol: String) throws(SQLError) -> Bool {
    guard token == .symbol(symbol) else { return false }
    try advance()
    return true
  }
  private mutating func expect(_ symbol: String) throws(SQLError) {
    guard try take(symbol) else { throw unexpected() }
  }
  /// Takes a word that has a meaning, in any case.
  private mutating func takeWord(_ wanted: String) -> Bool {
    guard case .word(let word) = token, word.lowercased() == wanted, (try? advance()) != nil else { return false }
    return true
  }

  // MARK: Expressions

  private static let limit = 2000
  private static var tooDeep: SQLError { SQLError(.tooComplex, "a jsonpath is nested too deeply") }

  /// What is joined from left to right is a tree as deep as it is long.
  private mutating func join() throws(SQLError) {
    joins += 1
    if joins > Self.limit { throw Self.tooDeep }
  }

  private mutating func disjunction() throws(SQLError) -> JSONPath.Expression {
    depth += 1
    defer { depth -= 1 }
    if depth > Self.limit || StackGuard.isLow { throw Self.tooDeep }
    var left = try conjunction()
    while try take("||") {
      try join()
      left = .or(left, try conjunction())
    }
    return left
  }

  private mutating func conjunction() throws(SQLError) -> JSONPath.Expression {
    var left = try comparison()
    while try take("&&") {
      try join()
      left = .and(left, try comparison())
    }
    return left
  }

  private mutating func comparison() throws(SQLError) -> JSONPath.Expression {
    if try take("!") {
      guard token == .symbol("(") || token == .word("exists") else { throw unexpected() }
      return .not(try primary())
    }
    let left = try sum()
    if case .symbol(let symbol) = token, let comparison = JSONPath.Comparison(rawValue: symbol) {
      try advance()
      return .compare(comparison, left, try sum())
    }
    if takeWord("starts") {
      guard takeWord("with") else { throw unexpected() }
      switch token {
      case .string(let text):
        try advance()
        return .startsWith(left, .literal(Array(JSONText.quoted(text).utf8)))
      case .variable(let name):
        try advance()
        return .startsWith(left, .variable(name))
      default: throw unexpected()
      }
    }
    guard takeWord("like_regex") else { return left }
    guard case .string(let pattern) = token else { throw unexpected() }
    try advance()
    var flags = ""
    if takeWord("flag") {
      guard case .string(let given) = token else { throw unexpected() }
      try advance()
      for flag in "ismxq" where given.contains(flag) { flags.append(flag) }
      if let other = given.first(where: { !"ismxq".contains($0) }) {
        throw SQLError(
          .syntaxError, "invalid input syntax for type jsonpath",
          detail: "Unrecognized flag character \"\(other)\" in LIKE_REGEX predicate.")
      }
    }
    _ = try JSONPathExecutor.regex(pattern, flags)
    return .likeRegex(left, pattern: pattern, flags: flags)
  }

  private mutating func sum() throws(SQLError) -> JSONPath.Expression {
    var left = try product()
    while case .symbol(let symbol) = token, symbol == "+" || symbol == "-" {
      try join()
      try advance()
      left = .arithmetic(symbol == "+" ? .add : .subtract, left, try product())
    }
    return left
  }

  private mutating func product() throws(SQLError) -> JSONPath.Expression {
    var left = try signed()
    while case .symbol(let symbol) = token, symbol == "*" || symbol == "/" || symbol == "%" {
      try join()
      try advance()
      left = .arithmetic(JSONPath.Arithmetic(rawValue: symbol)!, left, try signed())
    }
    return left
  }

  private mutating func signed() throws(SQLError) -> JSONPath.Expression {
    guard case .symbol(let symbol) = token, symbol == "+" || symbol == "-" else { return try accessed() }
    depth += 1
    defer { depth -= 1 }
    if depth > Self.limit || StackGuard.isLow { throw Self.tooDeep }
    try advance()
    return .signed(negative: symbol == "-", try signed())
  }

  private mutating func accessed() throws(SQLError) -> JSONPath.Expression {
    var base = try primary()
    while let step = try step() {
      try join()
      base = .accessed(base, step)
    }
    return base
  }

  private mutating func primary() throws(SQLError) -> JSONPath.Expression {
    switch token {
    case .string(let text):
      try advance()
      return .literal(Array(JSONText.quoted(text).utf8))
    case .number(let text):
      try advance()
      return .literal(Array(text.utf8))
    case .variable(let name):
      try advance()
      return .variable(name)
    case .symbol("$"):
      try advance()
      return .root
    case .symbol("@"):
      guard filters > 0 else { throw JSONPathParser.syntax("@ is not allowed in root expressions") }
      try advance()
      return .current
    case .symbol("("):
      try advance()
      let inner = try disjunction()
      try expect(")")
      guard takeWord("is") else { return inner }
      guard takeWord("unknown") else { throw unexpected() }
      return .isUnknown(inner)
    case .word(let word):
      if ["null", "true", "false"].contains(word) {
        try advance()
        return .literal(Array(word.utf8))
      }
      if takeWord("last") {
        guard subscripts > 0 else { throw JSONPathParser.syntax("LAST is allowed only in array subscripts") }
        return .last
      }
      guard takeWord("exists") else { throw unexpected() }
      try expect("(")
      let inner = try disjunction()
      try expect(")")
      return .exists(inner)
    default: throw unexpected()
    }
  }

  private mutating func step() throws(SQLError) -> JSONPath.Step? {
    if try take("?") {
      try expect("(")
      filters += 1
      let condition = try disjunction()
      filters -= 1
      try expect(")")
      return .filter(condition)
    }
    if try take("[") {
      if try take("*") {
        try expect("]")
        return .anyElement
      }
      subscripts += 1
      defer { subscripts -= 1 }
      if subscripts > Self.limit || StackGuard.isLow { throw Self.tooDeep }
      var ranges: [(from: JSONPath.Expression, to: JSONPath.Expression?)] = []
      repeat {
        let from = try sum()
        ranges.append((from, takeWord("to") ? try sum() : nil))
      } while try take(",")
      try expect("]")
      return .elements(ranges)
    }
    guard try take(".") else { return nil }
    if try take("*") { return .anyMember }
    if try take("**") { return try levels() }
    let name: String
    var isQuoted = false
    switch token {
    case .word(let word): name = word
    case .string(let text): (name, isQuoted) = (text, true)
    default: throw unexpected()
    }
    try advance()
    guard !isQuoted, token == .symbol("(") else { return .member(name) }
    guard let method = JSONPath.Method(rawValue: name.lowercased()) else {
      guard name.lowercased() == "datetime" else { throw unexpected() }
      try advance()
      var template: String?
      if case .string(let text) = token {
        template = text
        try advance()
      }
      try expect(")")
      return .datetime(template: template)
    }
    try advance()
    try expect(")")
    return .method(method)
  }

  private mutating func levels() throws(SQLError) -> JSONPath.Step {
    guard try take("{") else { return .anyLevel(from: 0, to: nil) }
    func level(_ parser: inout JSONPathParser) throws(SQLError) -> Int? {
      if parser.takeWord("last") { return nil }
      guard case .number(let text) = parser.token, let value = Int32(text) else { throw parser.unexpected() }
      try parser.advance()
      return Int(value)
    }
    let from = try level(&self)
    let to = takeWord("to") ? try level(&self) : from
    try expect("}")
    return .anyLevel(from: from, to: to)
  }
}
