// The order of jsonb and a hash that agrees with it, on the canonical text.
//
// Object > array > boolean > number > string > null; more members or items are greater; then item by item, and keys as texts.

internal import Syntax

enum JSONOrder {
  /// The order in which an object keeps its keys.
  @inline(__always) static func compare(keys a: Bytes, _ b: Bytes) -> Int {
    a.count != b.count ? (a.count < b.count ? -1 : 1) : a.compare(b)
  }

  static func compare(_ a: Bytes, _ b: Bytes) -> Int {
    if a.equals(b) { return 0 }
    // A document that is an empty array comes before every scalar: PostgreSQL has it so for the sake of old indexes.
    if a.count == 2, JSONKind(a) == .array, JSONKind(b).isScalar { return -1 }
    if b.count == 2, JSONKind(b) == .array, JSONKind(a).isScalar { return 1 }
    var (i, j) = (0, 0)
    return compare(a, &i, b, &j, 0)
  }

  /// It reads no further than to the first difference, unless that may be one of `1`, `1.0` and `1.00`.
  static func equal(_ a: Bytes, _ b: Bytes) -> Bool {
    if a.equals(b) { return true }
    let shorter = min(a.count, b.count)
    var at = 0
    while at + 8 <= shorter, a.load(at, as: UInt64.self) == b.load(at, as: UInt64.self) { at += 8 }
    while at < shorter, a[at] == b[at] { at += 1 }
    func goesOnWithZeros(_ text: Bytes) -> Bool {
      at < text.count && (text[at] == UInt8(ascii: "0") || text[at] == UInt8(ascii: "."))
    }
    return (goesOnWithZeros(a) || goesOnWithZeros(b)) && compare(a, b) == 0
  }

  /// Compares the values at two places, which move behind them unless they are whole documents. Keys are taken for items.
  private static func compare(_ a: Bytes, _ i: inout Int, _ b: Bytes, _ j: inout Int, _ depth: Int) -> Int {
    let (kind, other) = (JSONKind(a.dropFirst(i)), JSONKind(b.dropFirst(j)))
    if depth == 0, kind != other { return kind.rawValue < other.rawValue ? -1 : 1 }
    guard kind == other, !kind.isScalar, depth <= JSONText.depthLimit else {
      let (x, y) = (take(a, &i), take(b, &j))
      return kind == other ? compare(scalars: x, y, kind) : kind.rawValue < other.rawValue ? -1 : 1
    }
    (i, j) = (i + 1, j + 1)
    var order = 0
    while true {
      let (hasLeft, hasRight) = (hasItem(a, &i), hasItem(b, &j))
      guard hasLeft, hasRight else {
        while depth > 0, hasItem(a, &i) { _ = take(a, &i) }
        while depth > 0, hasItem(b, &j) { _ = take(b, &j) }
        (i, j) = (min(i + 1, a.count), min(j + 1, b.count))
        return hasLeft ? 1 : hasRight ? -1 : order
      }
      if order == 0 { order = compare(a, &i, b, &j, depth + 1) } else { _ = (take(a, &i), take(b, &j)) }
    }
  }

  /// Passes over a separator; false at a closing bracket.
  @inline(__always) private static func hasItem(_ text: Bytes, _ at: inout Int) -> Bool {
    while at < text.count, text[at] <= 32 || text[at] == UInt8(ascii: ",") || text[at] == UInt8(ascii: ":") { at += 1 }
    return at < text.count && text[at] != UInt8(ascii: "]") && text[at] != UInt8(ascii: "}")
  }

  @inline(__always) private static func take(_ text: Bytes, _ at: inout Int) -> Bytes {
    let start = at
    at = JSONRaw.endOfValue(text, at)
    return text[start..<at]
  }

  /// Of one kind.
  static func compare(scalars a: Bytes, _ b: Bytes, _ kind: JSONKind) -> Int {
    if a.equals(b) { return 0 }
    guard a.count >= 1, b.count >= 1 else { return a.compare(b) }
    switch kind {
    case .number:
      let (x, y) = (digits(a), digits(b))
      let isNegative = a[0] == UInt8(ascii: "-")
      guard isNegative == (b[0] == UInt8(ascii: "-")) else { return isNegative ? -1 : 1 }
      let (p, q) = (x.firstIndex(of: UInt8(ascii: ".")) ?? x.count, y.firstIndex(of: UInt8(ascii: ".")) ?? y.count)
      let order = p == q ? x.compare(y) : p < q ? -1 : 1
      return isNegative ? -order : order
    case .string:
      if let x = JSONRaw.plain(a), let y = JSONRaw.plain(b) { return x.compare(y) }
      let arena = Arena(initialBytes: 256)
      guard let x = try? JSONRaw.characters(a, arena), let y = try? JSONRaw.characters(b, arena) else { break }
      return withExtendedLifetime(arena) { x.compare(y) }
    default: break
    }
    return a.compare(b)
  }

  /// A number without the zeros that end its decimals, which are no part of its value.
  static func digits(_ number: Bytes) -> Bytes {
    var end = number.count
    guard end > 2, number[end - 1] == 48, let point = number.firstIndex(of: UInt8(ascii: ".")) else { return number }
    while number[end - 1] == 48 { end -= 1 }
    return number.prefix(end == point + 1 ? point : end)
  }

  static func hash(_ text: Bytes) -> UInt64 {
    var hash: UInt64 = 0
    var at = 0
    while at < text.count {
      let byte = text[at]
      switch JSONKind(byte) {
      case .string: hash = ValueOrder.mix(hash ^ ValueOrder.hash(take(text, &at)))
      case .number: hash = ValueOrder.mix(hash ^ ValueOrder.hash(digits(take(text, &at))))
      default:
        hash = hash &* 31 &+ UInt64(byte)
        at += 1
      }
    }
    return ValueOrder.mix(hash)
  }
}
