/// A finite float as ± 0.`digits` · 10^`point`, without zeros at either end of them.
struct FloatDigits {
  private(set) var isNegative = false
  private(set) var digits: UInt64 = 0
  private(set) var count = 0
  private(set) var point = 0

  /// The fewest digits that are nearer to `value` than to its neighbours, and of those the nearest.
  @inline(__always)
  init<F: BinaryFloatingPoint & LosslessStringConvertible>(shortest value: F) {
    let shift = (1 << (F.exponentBitCount - 1)) - 1 + F.significandBitCount - Int(value.exponentBitPattern)
    if shift >= 1, shift <= 66 {
      self.init(FloatDigits.significand(value), shift: shift)
    } else {
      self.init(value.description)
      // Swift also takes digits that read back only because halves are rounded to even.
      if areHalfWay(from: value) {
        for count in count + 1...max(count + 1, 17) {
          let longer = FloatText.printed(Double(value), digits: count)
          self = FloatDigits(longer)
          if !areHalfWay(from: value), F(longer) == value { break }
        }
      }
    }
    isNegative = value.sign == .minus
  }

  @inline(__always)
  private static func significand<F: BinaryFloatingPoint>(_ normal: F) -> UInt64 {
    UInt64(normal.significandBitPattern) | 1 << F.significandBitCount
  }

  /// Of significand / 2^shift, as most numbers are. Two words hold it exactly, and that is quicker than to make a String.
  private init(_ significand: UInt64, shift: Int) {
    // So many decimals that several numbers of them lie between the neighbours; 1233 / 4096 is log10(2).
    let decimals = (shift * 1233) >> 12 + 2
    let power = Numeric.powers[decimals].magnitude
    // In quarters of the distance between floats: below a power of two the neighbour is nearer.
    let (exact, bits) = (UInt128(significand << 2) &* power, shift + 2)
    let below = significand.nonzeroBitCount == 1 ? power : 2 &* power
    let whole = UInt64(truncatingIfNeeded: exact &>> bits)
    // Those above `low` and up to `high` will do.
    var low = UInt64(truncatingIfNeeded: (exact &- below) &>> bits)
    var high = UInt64(truncatingIfNeeded: (exact &+ 2 &* power &- 1) &>> bits)
    var (cut, dropped) = (whole, 0)
    @inline(__always) func drop(_ places: Int, _ unit: UInt64) {
      guard high / unit > low / unit else { return }
      (low, high, cut, dropped) = (low / unit, high / unit, cut / unit, dropped &+ places)
    }
    drop(16, 10_000_000_000_000_000)
    drop(8, 100_000_000)
    drop(4, 10_000)
    drop(2, 100)
    drop(1, 10)
    let unit = Numeric.powers64[dropped].magnitude
    let (rest, half) = (exact &- UInt128(cut &* unit) &<< bits, UInt128(unit) &<< (bits &- 1))
    digits = min(max(rest > half || (rest == half && cut & 1 == 1) ? cut + 1 : cut, low + 1), high)
    // As many as its bits make, or one more.
    count = ((64 - digits.leadingZeroBitCount) * 1233) >> 12
    if digits >= Numeric.powers64[count].magnitude { count += 1 }
    point = count + dropped - decimals
  }

  /// The magnitude of what Swift or printf write: `1e-07`, `-123456.0`, `5e+20`. They have 18 digits at most.
  private init(_ text: String) {
    var (exponent, sign) = (0, 1)
    var (isFraction, isExponent) = (false, false)
    for byte in text.utf8 {
      if isExponent {
        if byte == 45 { sign = -1 } else if byte != 43 { exponent = exponent * 10 + Int(byte - 48) }
      } else if !TextScan.isDigit(byte) {
        (isFraction, isExponent) = (byte == UInt8(ascii: "."), byte == UInt8(ascii: "e"))
      } else if count > 0 || byte != 48 {
        (digits, count) = (digits * 10 + UInt64(byte - 48), count + 1)
        if !isFraction { point += 1 }
      } else if isFraction {
        point -= 1
      }
    }
    point += sign * exponent
    while count > 1, digits % 10 == 0 { (digits, count) = (digits / 10, count - 1) }
  }

  /// Whether they are exactly between `value`, which they are near, and a neighbour: then their odd factors are those of that place.
  @inline(__always)
  private func areHalfWay<F: BinaryFloatingPoint>(from value: F) -> Bool {
    guard value.ulp > 1, point >= count else { return false }
    let significand = FloatDigits.significand(value)
    var odd = digits >> digits.trailingZeroBitCount
    for _ in count..<point {
      guard odd < 4 * significand else { return false }
      odd *= 5
    }
    // Below a power of two the neighbour is nearer.
    return odd == 2 * significand + 1 || odd == (value.significandBitPattern == 0 ? 4 : 2) * significand - 1
  }
}
