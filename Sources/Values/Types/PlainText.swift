/// Text that is read without the general readers: what most data is made of.
package enum PlainText {
  /// Digits with a sign and nothing else, within the type's range; nil is for the general reader.
  @inline(__always)
  package static func integer(_ text: Bytes, _ type: TypeID) -> Int64? {
    guard text.count > 0, text.count < 19 else { return nil }
    var index = 0
    let isNegative = text[0] == UInt8(ascii: "-")
    if isNegative { index = 1 }
    guard index < text.count else { return nil }
    var value: Int64 = 0
    while index < text.count {
      let digit = text[index] &- UInt8(ascii: "0")
      guard digit < 10 else { return nil }
      value = value &* 10 &+ Int64(digit)
      index &+= 1
    }
    if isNegative { value = -value }
    switch type {
    case .int4: return Int64(Int32(truncatingIfNeeded: value)) == value ? value : nil
    case .int2: return Int64(Int16(truncatingIfNeeded: value)) == value ? value : nil
    default: return value
    }
  }

  /// Digits with a point and a minus, so few that they and their power of ten are exact: one division rounds as strtod does.
  static func double(_ text: Bytes, isReal: Bool) -> Double? {
    guard text.count > 0, text.count <= 18 else { return nil }
    let isNegative = text[0] == UInt8(ascii: "-")
    var (digits, count, point): (Int64, Int, Int?) = (0, 0, nil)
    for byte in text.dropFirst(isNegative ? 1 : 0) {
      if TextScan.isDigit(byte) {
        (digits, count) = (digits &* 10 &+ Int64(byte &- 48), count &+ 1)
      } else {
        guard byte == UInt8(ascii: "."), point == nil else { return nil }
        point = count
      }
    }
    let scale = count - (point ?? count)
    guard count > 0, isReal ? digits <= 1 << 24 && scale <= 10 : digits <= 1 << 53 else { return nil }
    let power = Numeric.powers64[scale]
    let magnitude = isReal ? Double(Float(digits) / Float(power)) : Double(digits) / Double(power)
    return isNegative ? -magnitude : magnitude
  }

  /// The high bit of a byte is set where it is not ASCII, or was zero and borrowed.
  @inline(__always)
  static func isASCII(word: UInt64) -> Bool { (word | (word &- 0x0101_0101_0101_0101)) & 0x8080_8080_8080_8080 == 0 }

  /// ASCII without NUL needs no look at its encoding.
  @inline(__always)
  package static func isASCII(_ text: Bytes) -> Bool {
    var index = 0
    while index &+ 8 <= text.count {
      guard isASCII(word: text.load(index, as: UInt64.self)) else { return false }
      index &+= 8
    }
    while index < text.count {
      if text[index] == 0 || text[index] >= 0x80 { return false }
      index &+= 1
    }
    return true
  }
}
