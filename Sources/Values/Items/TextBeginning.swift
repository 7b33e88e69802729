internal import Platform
internal import Syntax

/// A test of texts that may tell what they begin with, so that an index in their order has them together.
package enum TextBeginning: Sendable {
  case like(foldsCase: Bool)
  case regex(foldsCase: Bool)
  case startsWith

  package init?(_ function: ScalarFunction) {
    guard function.routine == 0, function.arguments.count == 2, function.arguments[1] == .text,
      [.text, .name, .bpchar].contains(function.arguments[0])
    else {
      return nil
    }
    switch function.symbol ?? function.name {
    case "~~", "~~*": self = .like(foldsCase: function.symbol == "~~*")
    case "~", "~*": self = .regex(foldsCase: function.symbol == "~*")
    case "^@", "starts_with": self = .startsWith
    default: return nil
    }
  }

  /// What all texts begin with that pass with this pattern; empty where it does not tell.
  package func bytes(_ pattern: [UInt8]) -> [UInt8] {
    switch self {
    case .startsWith: return pattern
    case .like(let foldsCase):
      let literal = Self.beforeWildcards(pattern)
      return foldsCase ? Array(literal.prefix { Self.hasNoCase(UInt32($0)) }) : literal
    case .regex(let foldsCase):
      var flags = RegexFlags()
      flags.ignoreCase = foldsCase
      var parser = RegexParser(String(decoding: pattern, as: UTF8.self), flags: flags)
      guard let node = try? parser.parse() else { return [] }
      return Self.anchored(node, hasLines: parser.flags.newlineAnchors)
    }
  }

  /// Of a pattern: the least text that may pass, or bytes behind all that do. Text has no byte FF.
  package func bound(isUpper: Bool) -> ScalarFunction {
    ScalarFunction(isUpper ? "behind_pattern" : "before_pattern", [.text], returns: .text) { (a, c) throws(SQLError) in
      Value(c.arena.copy(bytes(a[0].bytes.array) + (isUpper ? [0xff] : [])))
    }
  }

  private static func hasNoCase(_ scalar: UInt32) -> Bool { scalar < 0x80 && !TextScan.isLetter(UInt8(scalar)) }

  private static func beforeWildcards(_ pattern: [UInt8]) -> [UInt8] {
    var (literal, rest) = ([UInt8](), pattern[...])
    while let byte = rest.popFirst(), byte != UInt8(ascii: "%"), byte != UInt8(ascii: "_") {
      // A pattern that ends with an escape is an error, which the texts are to meet.
      guard let taken = byte == UInt8(ascii: "\\") ? rest.popFirst() : byte else { return [] }
      literal.append(taken)
    }
    return literal
  }

  private static func anchored(_ node: Regex.Node, hasLines: Bool) -> [UInt8] {
    var (literal, isAnchored) = ([UnicodeScalar](), false)
    /// Whether what follows the node may add to it.
    func walk(_ node: Regex.Node) -> Bool {
      guard !StackGuard.isLow else { return false }
      switch node {
      case .empty: return true
      case .group(let inner, _): return walk(inner)
      case .concatenation(let parts): return parts.allSatisfy(walk)
      case .alternation(let parts):
        // What all of them begin with.
        let (before, wasAnchored) = (literal, isAnchored)
        var common: [UnicodeScalar]?
        for part in parts where common?.count != before.count {
          (literal, isAnchored) = (before, wasAnchored)
          _ = walk(part)
          common = zip(common ?? literal, literal).prefix { $0 == $1 }.map(\.0)
        }
        literal = common ?? before
        return false
      case .assertion(let kind):
        if kind == .textStart || kind == .lineStart && !hasLines { isAnchored = true }
        return true
      case .set(let set):
        guard isAnchored, let scalar = set.literal, !set.foldsCase || hasNoCase(scalar.value) else { return false }
        literal.append(scalar)
        return true
      default: return false
      }
    }
    _ = walk(node)
    return literal.flatMap(\.utf8)
  }
}
