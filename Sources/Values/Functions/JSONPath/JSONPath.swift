internal import Syntax

// SQL/JSON paths: `$.items[*] ? (@.price > 10).name`.
//
// A path is an expression; an accessor belongs to the expression before it (`Step`). A value of type jsonpath is its text in
// normal form, as PostgreSQL prints it; what it means is read once and kept (`JSONPath.of`).

/// A path, read.
struct JSONPath: Sendable {
  var isStrict = false
  var root: Expression

  indirect enum Expression: Sendable {
    case root, current, last
    case variable(String)
    /// Its text as a jsonb.
    case literal([UInt8])
    case accessed(Expression, Step)
    case arithmetic(Arithmetic, Expression, Expression)
    case signed(negative: Bool, Expression)
    case and(Expression, Expression)
    case or(Expression, Expression)
    case not(Expression)
    case isUnknown(Expression)
    case exists(Expression)
    case compare(Comparison, Expression, Expression)
    case startsWith(Expression, Expression)
    case likeRegex(Expression, pattern: String, flags: String)
  }

  indirect enum Step: Sendable {
    case member(String)
    case anyMember
    case anyElement
    /// `.**{from to to}`; nil is `last`.
    case anyLevel(from: Int?, to: Int?)
    case elements([(from: Expression, to: Expression?)])
    case filter(Expression)
    case method(Method)
    /// `.datetime()`, `.datetime("template")`
    case datetime(template: String?)
  }

  enum Method: String, Sendable { case type, size, double, ceiling, floor, abs, keyvalue }
  enum Arithmetic: String, Sendable {
    case add = "+", subtract = "-", multiply = "*", divide = "/", remainder = "%"
  }
  enum Comparison: String, Sendable {
    case equal = "==", notEqual = "!=", less = "<", lessOrEqual = "<=", greater = ">", greaterOrEqual = ">="
  }

  // MARK: As values

  private final class Kept: Sendable {
    let path: JSONPath
    init(_ path: JSONPath) { self.path = path }
  }
  private static let known = PatternCache<Kept>()

  /// The path that a value of type jsonpath is.
  static func of(_ value: Value) throws(SQLError) -> JSONPath {
    try known.value(value.bytes) { () throws(SQLError) in Kept(try JSONPathParser.parse(value.string)) }.path
  }

  /// The normal form of what a user wrote.
  static func normalised(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Bytes {
    let normal = try JSONPathParser.parse(text.string).text
    // With its parentheses it may nest deeper than what was written: what is kept can be read again.
    _ = try JSONPathParser.parse(normal)
    return arena.copy(normal)
  }
}

// MARK: Text

extension JSONPath {
  var text: String { (isStrict ? "strict " : "") + JSONPath.text(root, inParentheses: true) }

  private static func priority(_ expression: Expression) -> Int {
    switch expression {
    case .or: 0
    case .and: 1
    case .compare, .startsWith: 2
    case .arithmetic(.add, _, _), .arithmetic(.subtract, _, _): 3
    case .arithmetic: 4
    case .signed: 5
    default: 6
    }
  }

  private static func text(_ expression: Expression, inParentheses: Bool) -> String {
    func operand(_ inner: Expression) -> String { text(inner, inParentheses: priority(inner) <= priority(expression)) }
    func binary(_ left: Expression, _ symbol: String, _ right: Expression) -> String {
      let body = "\(operand(left)) \(symbol) \(operand(right))"
      return inParentheses ? "(\(body))" : body
    }
    switch expression {
    case .root: return "$"
    case .current: return "@"
    case .last: return "last"
    case .variable(let name): return "$" + JSONText.quoted(name)
    case .literal(let json): return String(decoding: json, as: UTF8.self)
    case .accessed(let base, let step): return text(base, inParentheses: true) + text(step)
    case .arithmetic(let symbol, let left, let right): return binary(left, symbol.rawValue, right)
    case .compare(let symbol, let left, let right): return binary(left, symbol.rawValue, right)
    case .and(let left, let right): return binary(left, "&&", right)
    case .or(let left, let right): return binary(left, "||", right)
    case .startsWith(let left, let right): return binary(left, "starts with", right)
    case .signed(let negative, let inner):
      let body = (negative ? "-" : "+") + operand(inner)
      return inParentheses ? "(\(body))" : body
    case .not(let inner): return "!(\(text(inner, inParentheses: false)))"
    case .isUnknown(let inner): return "(\(text(inner, inParentheses: false))) is unknown"
    case .exists(let inner): return "exists (\(text(inner, inParentheses: false)))"
    case .likeRegex(let subject, let pattern, let flags):
      let body =
        "\(operand(subject)) like_regex \(JSONText.quoted(pattern))"
        + (flags.isEmpty ? "" : " flag \(JSONText.quoted(flags))")
      return inParentheses ? "(\(body))" : body
    }
  }

  private static func text(_ step: Step) -> String {
    switch step {
    case .member(let name): return "." + JSONText.quoted(name)
    case .anyMember: return ".*"
    case .anyElement: return "[*]"
    case .anyLevel(let from, let to):
      if from == 0, to == nil { return ".**" }
      func level(_ n: Int?) -> String { n.map(String.init) ?? "last" }
      return from == to ? ".**{\(level(from))}" : ".**{\(level(from)) to \(level(to))}"
    case .elements(let ranges):
      let shown = ranges.map { range in
        text(range.from, inParentheses: false) + (range.to.map { " to " + text($0, inParentheses: false) } ?? "")
      }
      return "[\(shown.joined(separator: ","))]"
    case .filter(let condition): return "?(\(text(condition, inParentheses: false)))"
    case .method(let method): return ".\(method.rawValue)()"
    case .datetime(let template): return ".datetime(\(template.map(JSONText.quoted) ?? ""))"
    }
  }
}
