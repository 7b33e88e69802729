/// Which values the kept rows of a join have in one key, a bit for each. It may say so of others, too, unless the values are whole
/// numbers that lie close together. One thread at a time.
package final class KeyFilter {
  /// A value's bit is `(number - least) * factor >> shift`; the last one, which is never set, stands for all beyond it.
  struct Bits {
    fileprivate var words: [UInt64]
    fileprivate let least: Int64
    fileprivate let factor: UInt64
    fileprivate let shift: UInt64

    @inline(__always)
    fileprivate func place(_ number: Int64) -> UInt64 {
      min((UInt64(bitPattern: number &- least) &* factor) &>> shift, UInt64(truncatingIfNeeded: words.count &* 64 &- 1))
    }

    @inline(__always)
    func mayContain(_ number: Int64) -> Bool {
      let place = place(number)
      return words[Int(place >> 6)] &>> place & 1 != 0
    }

    @inline(__always)
    func mayContain(_ bytes: Bytes) -> Bool { mayContain(KeyFilter.number(bytes)) }
  }

  /// Of so many other values one passes, or fewer.
  private static let bitsPerValue = 16
  /// So many bits are worth having no others pass, however few the values are.
  private static let exactBits = 1 << 18

  let isOfBytes: Bool
  /// Nil while everything passes.
  private(set) var bits: Bits?

  /// Nil where equal values may be stored differently.
  package init?(_ order: ValueOrder) {
    guard order.kind == .int || order.kind == .bytes else { return nil }
    isOfBytes = order.kind == .bytes
  }

  @inline(__always)
  private static func number(_ bytes: Bytes) -> Int64 { Int64(bitPattern: ValueOrder.hash(bytes)) }

  package func passAll() { bits = nil }

  package func fill<E: Error>(count: Int, _ value: (Int) throws(E) -> Value) throws(E) {
    var (least, greatest) = (Int64.max, Int64.min)
    for index in 0..<(isOfBytes ? 0 : count) {
      let own = try value(index)
      if !own.isNull { (least, greatest) = (min(least, own.int), max(greatest, own.int)) }
    }
    let power = Int.bitWidth - (max(count, 256) * Self.bitsPerValue - 1).leadingZeroBitCount
    let span = UInt64(bitPattern: greatest &- least)
    let isExact = least <= greatest && span < max(2 << power, Self.exactBits)
    var bits = Bits(
      words: Array(repeating: 0, count: (isExact ? Int(span) : 1 << power) / 64 + 2), least: least,
      factor: isExact ? 1 : 0x9e37_79b9_7f4a_7c15, shift: isExact ? 0 : UInt64(64 - power))
    for index in 0..<count {
      let own = try value(index)
      if own.isNull { continue }
      let place = bits.place(isOfBytes ? Self.number(own.bytes) : own.int)
      bits.words[Int(place >> 6)] |= 1 &<< place
    }
    self.bits = bits
  }
}
