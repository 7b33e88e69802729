internal import Syntax

/// Networks and paths of labels, which hold each other, among keys in their order (KeyCodec.swift): what lies within one stands
/// together behind it, and what holds it is one of its beginnings.
enum NestedKeys {
  static func takes(_ type: TypeID) -> Bool { type == .inet || type == .cidr || type == .ltree }

  static func serves(_ symbol: String, _ query: TypeID) -> Bool {
    switch query {
    case .inet, .cidr: ["<<", "<<=", ">>", ">>=", "&&"].contains(symbol)
    case .ltree: symbol == "@>" || symbol == "<@"
    case .lquery: symbol == "~"
    default: false
    }
  }

  /// Where the keys are for which `column symbol query` may hold.
  static func need(_ symbol: String, _ query: Value, _ type: TypeID) throws(SQLError) -> ItemNeed {
    switch type {
    case .ltree: symbol == "@>" ? above(LabelPath(query)) : below(query.bytes.array)
    case .lquery: matching(try LabelPattern(query.bytes))
    default: .ranges(networks(symbol, NetworkAddress(query)))
    }
  }

  private static func networks(_ symbol: String, _ query: NetworkAddress) -> [ItemInterval] {
    var intervals: [ItemInterval] = []
    if symbol != "<<", symbol != "<<=" {
      for bits in 0..<query.bits + (symbol == ">>=" ? 1 : 0) {
        let outer = NetworkAddress(isV6: query.isV6, bits: bits, address: query.address)
        intervals.append((outer.beginning(outer.network, bits), outer.beginning(outer.network, bits + 1)))
      }
    }
    if symbol != ">>", symbol != ">>=" {
      intervals.append((query.beginning(query.network, query.bits), query.beginning(query.broadcast, query.width + 1)))
    }
    return intervals
  }

  /// All beginnings of a path together grow with the square of its length.
  private static let longestPath = 4096

  private static func above(_ path: LabelPath) -> ItemNeed {
    guard path.text.count <= longestPath else { return .anything }
    return .ranges(
      ([0] + path.places.map(\.upperBound)).map { end in
        let text = path.text.prefix(end).array
        return (text + [0], text + [1])
      })
  }

  private static func below(_ text: [UInt8], isPrefix: Bool = false) -> ItemNeed {
    text.isEmpty ? .anything : .ranges([(text, text + [isPrefix ? 0xff : LabelPath.dot + 1])])
  }

  private static func matching(_ pattern: LabelPattern) -> ItemNeed {
    let (text, isPrefix) = beginning(of: pattern)
    return below(text, isPrefix: isPrefix)
  }

  /// The labels that the pattern begins with, and whether the last may go on.
  fileprivate static func beginning(of pattern: LabelPattern) -> (text: [UInt8], isPrefix: Bool) {
    var text: [UInt8] = []
    var isPrefix = false
    for item in pattern.items {
      guard item.words.count == 1, !item.isNegated, item.low >= 1, case let word = item.words[0], !word.isFolded,
        !word.isOfWords, text.count + word.text.count <= longestPath
      else { break }
      text += (text.isEmpty ? [] : [LabelPath.dot]) + word.text.array
      isPrefix = word.isPrefix
      if word.isPrefix || item.high > 1 { break }
    }
    return (text, isPrefix)
  }
}

extension LabelPath {
  /// The pattern of all paths that an index has to read for another; nil where that is all of them.
  package static func pattern(around other: [UInt8]) -> [UInt8]? {
    let found = Bytes.with(other) { (try? LabelPattern($0)).map(NestedKeys.beginning) }
    guard let (text, isPrefix) = found, !text.isEmpty else { return nil }
    return text + Array((isPrefix ? "*.*" : ".*").utf8)
  }
}
