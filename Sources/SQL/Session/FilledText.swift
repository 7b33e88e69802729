internal import Syntax
internal import Values

// A mapper asks for the rows of as many keys as it has, so one query of its comes in a hundred texts. Filled up as lists of
// constants are (TakenConstants.swift), those have few patterns:
//
//   id IN ($1, $2, $3) LIMIT $4    ─▶    id IN ($1, $2, $3, $4) LIMIT $5,    which stand for $1, $2, $3, $3 and $4

/// A statement's text with its lists of parameters filled up.
struct FilledText {
  private var bytes: [UInt8] = []
  var text: String { String(decoding: bytes, as: UTF8.self) }
  /// For each of its parameters the place of the statement's own that it stands for.
  private(set) var sources: [Int] = []
  /// For each of the statement's own the numbers that stand for it: the first where it is written, the others in what is
  /// filled in. So lists that are the same stay so, as GROUP BY needs them.
  private var numbers: [(written: Int?, fillers: [Int])]
  private let lexer: Lexer

  /// Nil where it has no list of three or more, or leaves out one of its `count` parameters.
  init?(_ own: String, parameterCount count: Int, escapes: Bool) {
    guard (3...TakenConstants.most).contains(count), own.utf8.count <= RepeatedStatements.longestText else {
      return nil
    }
    lexer = Lexer(checked: Array(own.utf8) + [0], escapes: escapes)
    numbers = Array(repeating: (nil, []), count: count)
    var tokens = [lexer.token(at: 0)]
    while let last = tokens.last, last.kind != .end {
      guard last.kind != .invalid, last.kind != .parameter || numbers.indices.contains(source(last)) else { return nil }
      tokens.append(lexer.token(at: Int(last.end)))
    }
    var copied = 0
    for place in tokens.indices where tokens[place].keyword == .in {
      guard let (length, last) = Self.list(tokens, behind: place) else { continue }
      copy(tokens[copied..<last.endIndex], upTo: tokens[last.endIndex], filler: nil)
      for filler in 0..<TakenConstants.filledLength(length) - length {
        bytes.append(UInt8(ascii: ","))
        copy(last, upTo: tokens[last.endIndex], filler: filler)
      }
      copied = last.endIndex
    }
    guard copied > 0 else { return nil }
    copy(tokens[copied...].dropLast(), upTo: tokens[tokens.count - 1], filler: nil)
    if numbers.contains(where: { $0.written == nil }) { return nil }
  }

  /// Writes tokens, and what lies behind them, with the new numbers of their parameters.
  private mutating func copy(_ tokens: ArraySlice<Token>, upTo next: Token, filler: Int?) {
    var start = Int((tokens.first ?? next).start)
    for token in tokens where token.kind == .parameter {
      let source = source(token)
      if filler.map({ $0 == numbers[source].fillers.count }) ?? (numbers[source].written == nil) {
        sources.append(source)
        if filler == nil {
          numbers[source].written = sources.count
        } else {
          numbers[source].fillers.append(sources.count)
        }
      }
      bytes += lexer.bytes[start...Int(token.start)]
      bytes += String(filler.map { numbers[source].fillers[$0] } ?? numbers[source].written ?? 0).utf8
      start = Int(token.end)
    }
    bytes += lexer.bytes[start..<Int(next.start)]
  }

  /// The place of a parameter among the statement's own, if its number is one at all.
  private func source(_ parameter: Token) -> Int {
    lexer.bytes[Int(parameter.start) + 1..<Int(parameter.end)].reduce(0) { min($0, 1 << 16) * 10 + Int($1) - 0x30 } - 1
  }

  /// The length and the last element of `($1, $2, $3)` or `(($1, $2), ($3, $4), ($5, $6))`. Parameters may be cast to a type of
  /// one word.
  private static func list(_ tokens: [Token], behind start: Int) -> (length: Int, last: ArraySlice<Token>)? {
    guard tokens[start + 1].kind == .leftParen else { return nil }
    var (length, first, depth) = (1, start + 2, 0)
    for place in first..<tokens.count {
      switch tokens[place].kind {
      case .parameter, .typecast: break
      case .identifier, .keyword:
        guard tokens[place - 1].kind == .typecast, tokens[place + 1].kind != .leftParen else { return nil }
      case .comma: if depth == 0 { (length, first) = (length + 1, place + 1) }
      case .leftParen: depth += 1
      case .rightParen where depth > 0: depth -= 1
      case .rightParen: return length >= 3 ? (length, tokens[first..<place]) : nil
      default: return nil
      }
    }
    return nil
  }
}
