internal import Platform
internal import Syntax

/// The trigrams that a text must have to be like another, or to match a pattern.
enum TrigramItems {
  static func need(_ symbol: String, _ query: Bytes, _ setting: (String) -> String?) throws(SQLError) -> ItemNeed {
    switch symbol {
    case "~~", "~~*": return all(like(query))
    case "=": return all(try Trigrams(query).all)
    case "~", "~*":
      var flags = RegexFlags()
      flags.ignoreCase = symbol == "~*"
      var parser = RegexParser(query.string, flags: flags)
      return need(of: try parser.parse())
    default:
      let measure: TrigramMeasure = symbol == "%" ? .similarity : symbol == "%>" ? .word : .strictWord
      let (items, threshold) = (try Trigrams(query).distinct.map(\.bytes), measure.threshold(setting))
      if threshold <= 0 { return .anything }
      let least = items.indices.first { Double(mostAlike(sharing: $0 + 1, of: items.count)) >= threshold }
      return least.map { .some($0 + 1, of: items) } ?? .nothing
    }
  }

  /// By every measure a text is at most so alike to one of `count` trigrams.
  static func mostAlike(sharing shared: Int, of count: Int) -> Float { Float(shared) / Float(count) }

  private static func all(_ trigrams: [Trigram]) -> ItemNeed {
    .all(of: Set(trigrams).sorted().map { .item($0.bytes) })
  }

  /// Of the pieces between wildcards, whatever the case of their letters.
  private static func like(_ pattern: Bytes) -> [Trigram] {
    var pieces: [[UInt8]] = [[]]
    var isEscaped = false
    for byte in pattern {
      if !isEscaped, byte == UInt8(ascii: "\\") {
        isEscaped = true
      } else if !isEscaped, byte == UInt8(ascii: "%") || byte == UInt8(ascii: "_") {
        pieces.append([])
      } else {
        pieces[pieces.count - 1].append(byte)
        isEscaped = false
      }
    }
    return pieces.enumerated().flatMap { place, piece in
      Bytes.with(piece) { Trigrams(piece: $0, begins: place == 0, ends: place == pieces.count - 1).all }
    }
  }

  /// Of the characters that follow each other in every match.
  private static func need(of node: Regex.Node) -> ItemNeed {
    var (needs, piece) = ([ItemNeed](), "")
    func endPiece() {
      needs.append(Bytes.with(piece) { all(Trigrams(piece: $0, begins: false, ends: false).all) })
      piece = ""
    }
    func walk(_ node: Regex.Node) {
      guard !StackGuard.isLow else { return endPiece() }
      switch node {
      case .empty, .assertion, .look: break
      case .group(let inner, _): walk(inner)
      case .concatenation(let parts): parts.forEach(walk)
      case .set(let set): if let scalar = only(set) { piece.unicodeScalars.append(scalar) } else { endPiece() }
      case .alternation(let parts):
        endPiece()
        needs.append(.any(of: parts.map(need)))
      case .repetition(let inner, let low, _, _):
        if low > 0 { walk(inner) }
        endPiece()
      case .reference: endPiece()
      }
    }
    walk(node)
    endPiece()
    return .all(of: needs)
  }

  /// The character that all of a set's are in lower case, or that has their lower case.
  private static func only(_ set: Regex.CharacterSet) -> UnicodeScalar? {
    guard let scalar = set.literal else { return nil }
    // A capital may be that of two small letters: I of i and ı, S of s and ſ, Σ of σ and ς.
    let isAmbiguous = scalar.isASCII ? scalar == "I" || scalar == "S" : scalar.properties.changesWhenLowercased
    return set.foldsCase && isAmbiguous ? nil : scalar
  }
}
