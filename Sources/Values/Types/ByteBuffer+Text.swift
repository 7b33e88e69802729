// What the text forms of several types have in common: digits, quotes and escapes.

extension ByteBuffer {
  package mutating func append(decimal value: Int64) {
    if value < 0 { append(UInt8(ascii: "-")) }
    append(decimal: value.magnitude)
  }

  @inline(__always)
  package mutating func append(decimal value: UInt64, minimumDigits: Int = 1) {
    // Most parts of a date or a time.
    guard minimumDigits == 2, value < 100 else { return appendDigits(value, minimumDigits) }
    let tens = value / 10
    append(little: UInt16(truncatingIfNeeded: tens | (value &- 10 &* tens) << 8 | 0x3030))
  }

  private mutating func appendDigits(_ value: UInt64, _ least: Int) {
    let (high, low) = value.quotientAndRemainder(dividingBy: 100_000_000)
    if high > 0 || least > 8 { appendDigits(high, least &- 8) }
    let digits = ByteBuffer.eightDigits(low)
    let spared = high > 0 ? 0 : Swift.min(digits.trailingZeroBitCount >> 3, 8 &- Swift.min(Swift.max(least, 1), 8))
    append(little: (digits | 0x3030_3030_3030_3030) &>> (8 &* spared))
    count &-= spared
  }

  /// A digit in each byte, the first in the lowest. All parts of the word are divided at once: by 100, then by 10.
  @inline(__always)
  private static func eightDigits(_ value: UInt64) -> UInt64 {
    let fours = value / 10_000 | (value % 10_000) << 32
    let hundreds = (fours &* 10_486) >> 20 & 0x0000_007f_0000_007f
    let twos = hundreds | (fours &- 100 &* hundreds) << 16
    let tens = (twos &* 103) >> 10 & 0x000f_000f_000f_000f
    return tens | (twos &- 10 &* tens) << 8
  }

  /// Appends `text` from a place up to a control character or one of two others. Returns that, and moves the place behind it; nil at
  /// the end, which counts as a place.
  package mutating func appendPlain(_ text: Bytes, from place: inout Int, before one: UInt8, _ other: UInt8) -> UInt8? {
    let end = TextScan.plainEnd(text, place, before: one, other)
    append(text[place..<end])
    place = end + 1
    return end < text.count ? text[end] : nil
  }

  /// Puts what stands from `start` on in double quotes. Those within, and backslashes, get `escape` before them; nil doubles them.
  mutating func quote(from start: Int, escape: UInt8?) {
    var more = 2
    for byte in bytes.dropFirst(start) where byte == 0x22 || byte == 0x5c { more &+= 1 }
    let end = count
    append(repeating: 0x22, count: more)
    var target = count &- 1
    if more == 2 {
      unsafe (base + start + 1).copyMemory(from: base + start, byteCount: end - start)
      return self[start] = 0x22
    }
    for source in (start..<end).reversed() {
      let byte = self[source]
      target &-= 1
      self[target] = byte
      guard byte == 0x22 || byte == 0x5c else { continue }
      target &-= 1
      self[target] = escape ?? byte
    }
    self[start] = 0x22
  }
}
