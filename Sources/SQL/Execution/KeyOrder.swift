internal import Encoding
internal import Values

/// How two values of a key compare.
struct KeyOrder {
  let order: ValueOrder
  let descending: Bool
  let nullsFirst: Bool

  /// That of stored keys.
  static var ofBytes: KeyOrder { KeyOrder(SortKey(.column(0, .text))) }

  init(_ key: SortKey) {
    order = ValueOrder(key.expression.type.id)!
    descending = key.descending
    nullsFirst = key.nullsFirst
  }

  /// Negative, zero or positive.
  @inline(__always)
  func compare(_ a: Value, _ b: Value) -> Int {
    if a.isNull || b.isNull {
      if a.isNull && b.isNull { return 0 }
      return a.isNull == nullsFirst ? -1 : 1
    }
    let result = order.compare(a, b)
    return descending ? -result : result
  }

  // MARK: Words, by which RowOrder sorts

  /// What a word does not tell of its value.
  enum Rest { case nothing, bytes, unknown }
  /// Of a text. The word's last byte tells how many those are, and whether more follow.
  static let wordBytes = 7

  var isOfBytes: Bool { order.kind == .bytes || order.kind == .blankPadded }

  @inline(__always)
  func bytes(_ value: Value) -> Bytes { order.kind == .bytes ? value.bytes : ValueOrder.unpadded(value.bytes) }

  /// A number in the order of the values; equal where it does not decide. The least and the greatest are those of null.
  ///
  /// - Parameter skipped: how many bytes all texts have in common.
  @inline(__always)
  func word(_ value: Value, after skipped: Int) -> (word: UInt64, rest: Rest) {
    if value.isNull { return (nullsFirst ? 0 : .max, .nothing) }
    var word: UInt64
    var rest = Rest.nothing
    switch order.kind {
    case .int: word = UInt64(bitPattern: value.int) ^ (1 << 63)
    case .double:
      let canonical = value.double == 0 ? 0 : (value.double.isNaN ? Double.nan : value.double)
      let bits = canonical.bitPattern
      word = bits >> 63 == 1 ? ~bits : bits | (1 << 63)
    case .bytes, .blankPadded:
      let bytes = bytes(value)
      let count = min(bytes.count - skipped, Self.wordBytes + 1)
      word = unsafe keyHead(bytes.buffer, after: skipped) & ~0xff | UInt64(2 + count)
      if count > Self.wordBytes { rest = .bytes }
    case .bool: word = value.bool ? 3 : 2
    case .numeric:
      word = UInt64(bitPattern: Numeric.orderPrefix(value)) ^ (1 << 63)
      if !Numeric.hasWholePrefix(value) { rest = .unknown }
    case .interval: word = UInt64(bitPattern: Int64(clamping: Interval(value).comparable)) ^ (1 << 63)
    default: return (1 << 63, .unknown)
    }
    if descending { word = ~word }
    return word == 0 ? (1, .unknown) : word == .max ? (.max - 1, .unknown) : (word, rest)
  }
}
