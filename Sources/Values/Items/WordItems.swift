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

  /// What lies deeper is left to the rows: a search takes time by the square of the depth.
  private static let mostDepth = 32

  static func need(of query: SearchQuery) -> (need: ItemNeed, isExact: Bool) {
    // A chain of one operator is one level, however long it is.
    var stack: [(kind: SearchQuery.Kind, parts: [Part])] = []
    func pop(within kind: SearchQuery.Kind) -> [Part] {
      let top = stack.removeLast()
      return top.kind == kind || top.parts.count == 1 ? top.parts : [joined(top.parts, by: top.kind)]
    }
    for node in query.nodes.reversed() {
      guard node.isBinary else {
        let part = node.kind == .not ? negated(pop(within: .not)[0]) : word(node)
        stack.append((.word, [part]))
        continue
      }
      var (short, long) = (pop(within: node.kind), pop(within: node.kind))
      if short.count > long.count { swap(&short, &long) }
      long += short
      stack.append((node.kind, long))
    }
    return stack.isEmpty ? (.nothing, true) : pop(within: .word)[0].whole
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

  private static func joined(_ parts: [Part], by kind: SearchQuery.Kind) -> Part {
    let depth = parts.reduce(0) { max($0, $1.depth) } + 1
    guard depth <= mostDepth else { return .unknown }
    guard kind != .or else {
      let arms = parts.map(\.whole)
      return Part(
        need: .any(of: arms.map(\.need)), isExact: arms.allSatisfy(\.isExact), words: .any(of: parts.map(\.words)),
        depth: depth)
    }
    let words = ItemNeed.all(of: parts.map(\.words))
    guard kind == .and else { return Part(need: words, isExact: false, words: words, depth: depth) }
    return Part(
      need: .all(of: parts.map(\.need)), lacking: parts.flatMap(\.lacking), isExact: parts.allSatisfy(\.isExact),
      words: words, depth: depth)
  }
}
