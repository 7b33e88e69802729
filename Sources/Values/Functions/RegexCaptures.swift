// Where the groups of a match lie, by the rules of Henry Spencer's engine, which is PostgreSQL's.
//
// The bounds of the whole match are known. They are divided from the outside to the inside:
//
// 1. A sequence is divided between its first part and all the others. The first part takes as much as it can, or as little
//    if it prefers that, so that the others can still match what is left. Parts without groups count as one part.
// 2. Of several branches the first that can match all of the text does.
// 3. x{m,n} with m > 0 is x{m-1,n-1} and then an x, to which the groups belong; of x* every round takes what it can, and the
//    groups are those of the last.
//
// Whether a part can match a piece of the text is asked of an automaton for it, forwards from a place, or backwards.

internal import Platform
internal import Syntax

final class RegexCaptures: Sendable {
  private struct Part: Sendable {
    let piece: Piece
    let automaton: Regex
    /// What follows the part, read backwards; nil for the last.
    let rest: Regex?
    let prefersShortest: Bool
  }

  private indirect enum Piece: Sendable {
    /// Nothing to find inside.
    case plain
    case group(Int, Piece)
    case sequence([Part])
    case choice([(piece: Piece, automaton: Regex)])
    /// Up to `high` rounds. `rest` is any number of them, read backwards.
    case rounds(Piece, node: Regex.Node, automaton: Regex, rest: Regex, high: Int?, prefersShortest: Bool)
  }

  private let root: Piece
  private let flags: RegexFlags

  init(_ node: Regex.Node, flags: RegexFlags) throws(SQLError) {
    self.flags = flags
    root = try RegexCaptures.piece(node, flags)
  }

  // MARK: Making

  private static func automaton(_ node: Regex.Node, _ flags: RegexFlags) throws(SQLError) -> Regex {
    // There may be thousands, each too small for a meter to look.
    try StopSignal.current?.check()
    return try Regex(node.withoutGroups, groups: 0, flags: flags, hasReferences: false)
  }

  private static func piece(_ node: Regex.Node, _ flags: RegexFlags) throws(SQLError) -> Piece {
    guard node.hasGroups else { return .plain }
    switch node {
    case .group(let inner, let index): return .group(index, try piece(inner, flags))
    case .alternation(let branches):
      var choices: [(piece: Piece, automaton: Regex)] = []
      for branch in branches { choices.append((try piece(branch, flags), try automaton(branch, flags))) }
      return .choice(choices)
    case .concatenation(let nodes): return try sequence(nodes, flags)
    case .repetition(let inner, let low, let high, let lazy):
      if high == 0 { return .plain }
      if low > 0 {
        let before = Regex.Node.repetition(inner.withoutGroups, low: low - 1, high: high.map { $0 - 1 }, lazy: lazy)
        return try sequence([before, inner], flags)
      }
      let rest = Regex.Node.repetition(inner, low: 0, high: nil, lazy: lazy)
      return .rounds(
        try piece(inner, flags), node: inner.withoutGroups, automaton: try automaton(inner, flags),
        rest: try automaton(rest.reversed, flags), high: high, prefersShortest: inner.preference == true)
    default: return .plain
    }
  }

  private static func sequence(_ nodes: [Regex.Node], _ flags: RegexFlags) throws(SQLError) -> Piece {
    var groups: [Regex.Node] = []
    var plain: [Regex.Node] = []
    for node in nodes {
      // Parts that prefer different lengths are apart as well.
      let isMixed =
        node.preference != nil && plain.contains { $0.preference != nil && $0.preference != node.preference }
      if node.hasGroups || isMixed, !plain.isEmpty {
        groups.append(.concatenation(plain))
        plain = []
      }
      if node.hasGroups { groups.append(node) } else { plain.append(node) }
    }
    if !plain.isEmpty { groups.append(.concatenation(plain)) }
    var parts: [Part] = []
    for (index, node) in groups.enumerated() {
      let later = groups[(index + 1)...]
      parts.append(
        Part(
          piece: try piece(node, flags), automaton: try automaton(node, flags),
          rest: later.isEmpty ? nil : try automaton(Regex.Node.concatenation(Array(later)).reversed, flags),
          prefersShortest: node.preference == true))
    }
    return .sequence(parts)
  }

  // MARK: Finding

  /// The bounds of the match and of each group, -1 where a group took no part.
  func find(
    _ text: Bytes, _ range: Range<Int>, groups: Int, _ meter: inout StopMeter
  ) throws(SQLError) -> [Int] {
    var bounds = Array(repeating: -1, count: 2 * groups + 2)
    (bounds[0], bounds[1]) = (range.lowerBound, range.upperBound)
    try divide(root, text, range, &bounds, &meter)
    return bounds
  }

  private func divide(
    _ piece: Piece, _ text: Bytes, _ range: Range<Int>, _ bounds: inout [Int], _ meter: inout StopMeter
  ) throws(SQLError) {
    switch piece {
    case .plain: return
    case .group(let index, let inner):
      (bounds[2 * index], bounds[2 * index + 1]) = (range.lowerBound, range.upperBound)
      try divide(inner, text, range, &bounds, &meter)
    case .choice(let branches):
      for branch in branches where try matches(branch.automaton, text, range, &meter) {
        return try divide(branch.piece, text, range, &bounds, &meter)
      }
    case .sequence(let parts):
      var start = range.lowerBound
      for part in parts {
        var end = range.upperBound
        if let rest = part.rest {
          let left = start..<range.upperBound
          let others = try beginnings(rest, text, left, &meter)[...]
          end = try place(part.automaton, text, left, before: others, shortest: part.prefersShortest, &meter) ?? end
        }
        try divide(part.piece, text, start..<end, &bounds, &meter)
        start = end
      }
    case .rounds(let inner, let node, let automaton, let rest, let high, let shortest):
      // No round is told from one round of nothing where a round may be empty.
      guard !range.isEmpty else {
        if try matches(automaton, text, range, &meter) { try divide(inner, text, range, &bounds, &meter) }
        return
      }
      var last = range
      var start = range.lowerBound
      var others = high == nil ? try beginnings(rest, text, range, &meter)[...] : []
      var roundsLeft = high ?? 0
      while start < range.upperBound {
        let left = start..<range.upperBound
        if high != nil {
          roundsLeft -= 1
          guard roundsLeft > 0 else {
            last = left
            break
          }
          let more = Regex.Node.repetition(node, low: 0, high: roundsLeft, lazy: false).reversed
          let following = try Regex(more, groups: 0, flags: flags, hasReferences: false)
          others = try beginnings(following, text, left, &meter)[...]
        }
        let end =
          try place(automaton, text, left, before: others, shortest: shortest, mayBeEmpty: false, &meter)
          ?? range.upperBound
        others = others.dropFirst(end - start)
        last = start..<end
        start = end
      }
      try divide(inner, text, last, &bounds, &meter)
    }
  }

  private func matches(
    _ automaton: Regex, _ text: Bytes, _ range: Range<Int>, _ meter: inout StopMeter
  ) throws(SQLError) -> Bool {
    var reachesEnd = false
    try automaton.reach(text, range, backwards: false, &meter) { place in
      reachesEnd = place == range.upperBound
      return reachesEnd
    }
    return reachesEnd
  }

  /// For each place of `range` whether `rest`, which reads backwards, matches from there to the end.
  private func beginnings(
    _ rest: Regex, _ text: Bytes, _ range: Range<Int>, _ meter: inout StopMeter
  ) throws(SQLError) -> [Bool] {
    var table = [Bool](repeating: false, count: range.count + 1)
    try rest.reach(text, range, backwards: true, &meter) { place in
      table[place - range.lowerBound] = true
      return false
    }
    return table
  }

  /// Where `first` ends so that what follows can begin.
  private func place(
    _ first: Regex, _ text: Bytes, _ range: Range<Int>, before others: ArraySlice<Bool>, shortest: Bool,
    mayBeEmpty: Bool = true, _ meter: inout StopMeter
  ) throws(SQLError) -> Int? {
    var result: Int?
    try first.reach(text, range, backwards: false, &meter) { place in
      let length = place - range.lowerBound
      guard mayBeEmpty || length > 0, others[others.startIndex + length] else { return false }
      result = place
      return shortest
    }
    return result
  }
}

extension Regex.Node {
  var hasGroups: Bool {
    switch self {
    case .group: true
    case .concatenation(let parts), .alternation(let parts): parts.contains(where: \.hasGroups)
    case .repetition(let inner, _, _, _): inner.hasGroups
    default: false
    }
  }

  /// The same expression with groups that capture nothing.
  var withoutGroups: Regex.Node {
    switch self {
    case .group(let inner, _): inner.withoutGroups
    case .concatenation(let parts): .concatenation(parts.map(\.withoutGroups))
    case .alternation(let parts): .alternation(parts.map(\.withoutGroups))
    case .repetition(let inner, let low, let high, let lazy):
      .repetition(inner.withoutGroups, low: low, high: high, lazy: lazy)
    default: self
    }
  }

  /// What matches the same text read from its end. Assertions are about a place, not a direction.
  var reversed: Regex.Node {
    switch self {
    case .group(let inner, _): inner.reversed
    case .concatenation(let parts): .concatenation(parts.reversed().map(\.reversed))
    case .alternation(let parts): .alternation(parts.map(\.reversed))
    case .repetition(let inner, let low, let high, let lazy):
      .repetition(inner.reversed, low: low, high: high, lazy: lazy)
    default: self
    }
  }

  /// Whether the shortest match is preferred; nil for no preference.
  var preference: Bool? {
    switch self {
    case .repetition(let inner, _, _, let lazy): return lazy ?? inner.preference
    case .concatenation(let parts):
      for part in parts { if let found = part.preference { return found } }
      return nil
    case .alternation: return false
    case .group(let inner, _): return inner.preference
    default: return nil
    }
  }
}
