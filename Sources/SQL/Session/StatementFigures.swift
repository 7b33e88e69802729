internal import Platform
internal import Synchronization
internal import Syntax
internal import Values

/// What `pg_stat_statements` tells: how often each statement ran on this node and how long it took, whatever its constants
/// were. Written down once the extension of that name is there, in memory alone.
final class StatementFigures: Sendable {
  struct Key: Hashable {
    var user: String
    var shape: Int64
  }

  struct Entry {
    var text: String
    var calls: Int64 = 0
    var rows: Int64 = 0
    /// In milliseconds.
    var total = 0.0
    var least = Double.infinity
    var most = 0.0
    var squares = 0.0

    var mean: Double { calls == 0 ? 0 : total / Double(calls) }
    var deviation: Double { calls == 0 ? 0 : max(0, squares / Double(calls) - mean * mean).squareRoot() }
  }

  /// How many statements are kept: those that ran least often go.
  private static let limit = 5000
  private let entries = Mutex<[Key: Entry]>([:])

  func add(_ shape: StatementShape, user: String, nanoseconds: Int64, rows: Int64) {
    let time = Double(nanoseconds) / 1e6
    let key = Key(user: user, shape: shape.number)
    entries.withLock { entries in
      if entries[key] == nil, entries.count >= Self.limit { Self.thin(&entries) }
      var entry = entries[key] ?? Entry(text: shape.text)
      entry.calls += 1
      entry.rows += rows
      entry.total += time
      entry.least = min(entry.least, time)
      entry.most = max(entry.most, time)
      entry.squares += time * time
      entries[key] = entry
    }
  }

  /// Room for a twentieth of what is kept.
  private static func thin(_ entries: inout [Key: Entry]) {
    let rarest = entries.sorted { $0.value.calls < $1.value.calls }.prefix(limit / 20)
    for (key, _) in rarest { entries[key] = nil }
  }

  var all: [(key: Key, value: Entry)] { entries.withLock { Array($0) } }

  /// Nil stands for all of them.
  func forget(user: String?, shape: Int64?) {
    entries.withLock { entries in
      entries = entries.filter { user != nil && $0.key.user != user || shape != nil && $0.key.shape != shape }
    }
  }
}

/// A statement without its constants, which stand as further parameters.
struct StatementShape {
  let text: String
  let number: Int64
  /// What is looked at: a bulk load may be one statement of 250 MB.
  private static let longestSizeBytes = 64 << 10

  init(_ statement: String) {
    let source = Array(statement.utf8.prefix(Self.longestSizeBytes))
    let isCut = statement.utf8.count > source.count
    let lexer = Lexer(checked: source + [0])
    var constants: [Range<Int>] = []
    var parameters = 0
    // What tells statements apart: neither comments, which may name each request, nor spaces.
    var words: [UInt8] = []
    var token = lexer.token(at: 0)
    while token.kind != .end, token.kind != .invalid {
      let range = Int(token.start)..<Int(token.end)
      switch token.kind {
      case .parameter:
        let number = UInt16(String(decoding: source[range].dropFirst(), as: UTF8.self))
        parameters = max(parameters, Int(number ?? 0))
      case .integer, .decimal, .string, .bitString: constants.append(range)
      default: break
      }
      if token.kind != .semicolon {
        if constants.last != range, token.kind != .parameter { words += source[range] }
        words.append(0)
      }
      token = lexer.token(at: Int(token.end))
    }
    var shape: [UInt8] = []
    var place = 0
    for constant in constants {
      shape += source[place..<constant.lowerBound]
      parameters += 1
      shape += Array("$\(parameters)".utf8)
      place = constant.upperBound
    }
    // A constant that was cut in two is none any more.
    let end = isCut && token.kind == .invalid ? max(place, Int(token.start)) : source.count
    shape += source[place..<end]
    while let last = shape.last, last == UInt8(ascii: ";") || TextScan.isSpace(last) { shape.removeLast() }
    if isCut { shape += Array("…".utf8) }
    text = String(decoding: shape, as: UTF8.self)
    number = Int64(bitPattern: Bytes.with(words) { ValueOrder.hash($0) })
  }
}
