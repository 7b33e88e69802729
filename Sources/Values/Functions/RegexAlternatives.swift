// Lists of words, as filters of names and spam have them: `car|cat|cow|dog|…` is run as `c(?:ar|at|ow)|dog|…`, and so on inwards.
// The states that are alive at a place are then as many as there are letters, and not as there are words. That changes the
// order of alternatives, which only groups and references can tell.

extension Regex.Node {
  /// Fewer are as quickly tried side by side.
  private static let leastAlternatives = 8

  private struct Letter: Hashable {
    let scalar: UnicodeScalar
    let foldsCase: Bool
    let excludesNewline: Bool
  }

  /// Alternatives that match the same texts, and of which no two begin with the same letter.
  static func sharingBeginnings(_ alternatives: [Self]) -> [Self] {
    guard alternatives.count >= leastAlternatives else { return alternatives }
    var groups: [[ArraySlice<Self>]] = []
    var places: [Letter: Int] = [:]
    for alternative in alternatives {
      let parts: ArraySlice<Self> =
        if case .concatenation(let parts) = alternative { parts[...] } else { [alternative] }
      let letter = parts.first?.letter
      if let letter, let place = places[letter] {
        groups[place].append(parts)
      } else {
        if let letter { places[letter] = groups.count }
        groups.append([parts])
      }
    }
    return groups.map { group in
      guard group.count > 1 else { return .concatenation(Array(group[0])) }
      var length = 1
      while let letter = group[0].dropFirst(length).first?.letter,
        group.allSatisfy({ $0.dropFirst(length).first?.letter == letter })
      {
        length += 1
      }
      return .concatenation(
        group[0].prefix(length) + [.alternation(group.map { .concatenation(Array($0.dropFirst(length))) })])
    }
  }

  private var letter: Letter? {
    guard case .set(let set) = self, let scalar = set.literal else { return nil }
    return Letter(scalar: scalar, foldsCase: set.foldsCase, excludesNewline: set.excludesNewline)
  }
}
