internal import Syntax

/// The lexemes that a text must have, and must lack, for a tsquery. Places and weights are not among an index's items.
enum WordItems {
  /// What is known of a part of a query.
  private struct Part {
    var need: ItemNeed
    /// None of these may hold; they are exact.
    var lacking: [ItemNeed] = []
    var isExact: Bool
    /// The need without any negation, which within a phrase is of one place only.
    var words: ItemNeed
    var depth = 0

    static var unknown: Part { Part(need: .anything, isExact: false, words: .anything) }

    /// As one need. No list has the rows that merely lack something.
    var whole: (need: ItemNeed, isExact: Bool) {
      if case .anything = need { return (need, false) }
      return (lacking.isEmpty ? need : .without(need, lacking), isExact)
    }
  }

  /// A tree that is too deep to go away without a stack is not built.
  private static let mostDepth = 1000

  static func need(of query: SearchQuery) -> (need: ItemNeed, isExact: Bool) {
    var stack: [Part] = []
    for node in query.nodes.reversed() {
      let part: Part
      if node.isBinary {
        let right = stack.removeLast()
        part = joined(stack.removeLast(), node.kind, right)
      } else {
        part = node.kind == .not ? negated(stack.removeLast()) : word(node)
      }
      stack.append(part.depth > mostDepth ? .unknown : part)
    }
    return stack.last?.whole ?? (.nothing, true)
  }

  private static func word(_ node: SearchQuery.Node) -> Part {
    let text = node.text.array
    // No lexeme has the byte FF.
    let need = node.isPrefix ? ItemNeed.range(text, text + [0xff]) : .item(text + [0])
    return Part(need: need, isExact: node.weights == 0, words: need)
  }

  private static func negated(_ part: Part) -> Part {
    guard case (let need, true) = part.whole else { return .unknown }
    return Part(need: .anything, lacking: [need], isExact: true, words: .anything, depth: part.depth + 1)
  }

  private static func joined(_ left: Part, _ kind: SearchQuery.Kind, _ right: Part) -> Part {
    let depth = max(left.depth, right.depth) + 1
    guard kind != .or else {
      let (one, other) = (left.whole, right.whole)
      return Part(
        need: .any(of: [one.need, other.need]), isExact: one.isExact && other.isExact,
        words: .any(of: [left.words, right.words]), depth: depth)
    }
    let words = ItemNeed.all(of: [left.words, right.words])
    guard kind == .and else { return Part(need: words, isExact: false, words: words, depth: depth) }
    return Part(
      need: .all(of: [left.need, right.need]), lacking: left.lacking + right.lacking,
      isExact: left.isExact && right.isExact, words: words, depth: depth)
  }
}
