internal import Glibc

// Roots, logarithms and powers of numerics of up to 36 digits, in two words.
//
// A root is exact. The others are computed in binary fixed point, with 120 bits behind the point, of which 106 at least are
// right. That decides how a result of some 28 digits is rounded, unless it is all but a half. Whatever is not sure is nil, and
// `NumericVariable` does it the long way.

/// ± mantissa · 10^exponent, not zero.
struct ShortNumeric {
  private let mantissa: UInt128
  private let exponent: Int
  private let isNegative: Bool

  private static var point: Int { 120 }
  private static var one: UInt128 { 1 << 120 }
  private static var ln2: Int128 { 0xb1_7217_f7d1_cf79_abc9_e3b3_9803_f2f7 }
  private static var ln10: Int128 { 0x24d_7637_76aa_a2b0_5ba9_5b58_ae0b_4c29 }
  /// 1/31!, …, 1/1!, 1/0!: for what is below ln 2, later terms of the series are below the last bit.
  private static let series: [UInt128] = (1...31).reduce(into: [one]) { $0.insert($0[0] / UInt128($1), at: 0) }

  init?(_ x: NumericVariable) {
    guard !x.isZero, x.digits.count <= 9, abs(x.weight) <= 9 else { return nil }
    mantissa = x.digits.reduce(0) { $0 * 10_000 + UInt128($1) }
    exponent = 4 * (x.weight + 1 - x.digits.count)
    isNegative = x.isNegative
  }

  private static func approximate(_ x: UInt128) -> Double {
    Double(UInt64(truncatingIfNeeded: x >> 64)) * 0x1p64 + Double(UInt64(truncatingIfNeeded: x))
  }
  private static func approximate(signed x: Int128) -> Double {
    x < 0 ? -approximate(x.magnitude) : approximate(x.magnitude)
  }

  /// The whole part of a number below 2^127.
  private static func whole(_ x: Double) -> Int128 {
    let high = (abs(x) * 0x1p-64).rounded(.down)
    let magnitude = Int128(UInt64(high)) << 64 | Int128(UInt64(abs(x) - high * 0x1p64))
    return x < 0 ? -magnitude : magnitude
  }

  // MARK: Roots

  func squareRoot(scale: Int) -> NumericVariable? {
    // The root of the whole number mantissa · 10^shift, to the nearest whole number.
    let shift = exponent + 2 * scale
    guard !isNegative, scale >= 0, shift >= 0, shift <= 52 else { return nil }
    let estimate = (Self.approximate(mantissa) * Numeric.power(10, shift)).squareRoot()
    guard estimate < 0x1p85 else { return nil }
    // Of the square only the lowest 128 bits: what the estimate's square lacks of it is less than 2^124.
    let square =
      Int128(mantissa) &* Numeric.powers[shift / 2] &* Numeric.powers[shift - shift / 2]
    var root = max(Self.whole(estimate), 1)
    root += Self.whole(Self.approximate(signed: square &- root &* root) / (2 * estimate))
    for _ in 0..<4 {
      let rest = square &- root &* root
      if rest > -root, rest <= root {
        return NumericVariable(magnitude: root.magnitude, isNegative: false, scale: scale)
      }
      root += rest > 0 ? 1 : -1
    }
    return nil
  }

  // MARK: Fixed point

  @inline(__always) private static func product(_ a: UInt128, _ b: UInt128) -> UInt128 {
    let (high, low) = wideProduct(a, b)
    return high << (128 - point) | low >> point
  }

  @inline(__always) private static func wideProduct(_ a: UInt128, _ b: UInt128) -> (high: UInt128, low: UInt128) {
    let mask = UInt128(UInt64.max)
    let low = (a & mask) &* (b & mask)
    let first = (a >> 64) &* (b & mask) &+ low >> 64
    let second = (a & mask) &* (b >> 64) &+ first & mask
    return ((a >> 64) &* (b >> 64) &+ first >> 64 &+ second >> 64, second << 64 | low & mask)
  }

  /// e^x for 0 ≤ x < 0.7.
  private static func exponential(_ x: UInt128) -> UInt128 { series.reduce(0) { product($0, x) &+ $1 } }

  /// Nil from 100 on.
  private var fixed: Int128? {
    guard exponent <= 0, exponent >= -36 else { return nil }
    let divisor = Numeric.powers[-exponent].magnitude
    guard mantissa < 100 * divisor else { return nil }
    let magnitude = Int128(divisor.dividingFullWidth((mantissa >> (128 - Self.point), mantissa << Self.point)).quotient)
    return isNegative ? -magnitude : magnitude
  }

  /// Of a positive number; below 93 either way.
  private var logarithm: Int128 {
    // As f · 2^bits with ½ ≤ f < 1. With the y that doubles give for -ln f, f · e^y is 1 + t for a tiny t.
    let bits = 128 - mantissa.leadingZeroBitCount
    let f = mantissa << (Self.point - bits)
    let y = Self.whole(max(0, -log(Self.approximate(f) * 0x1p-120)) * 0x1p120)
    let t = Int128(Self.product(f, Self.exponential(y.magnitude))) - Int128(Self.one)
    let rest = t - Int128(Self.product(t.magnitude, t.magnitude) / 2) - y
    return rest &+ Int128(bits) &* Self.ln2 &+ Int128(exponent) &* Self.ln10
  }

  /// magnitude · 2^-shift to `scale` decimals, if that has no more than `bits` bits and is clearly on one side of a half.
  private static func rounded(
    _ magnitude: UInt128, shift: Int, isNegative: Bool, scale: Int, bits: Int
  ) -> NumericVariable? {
    let kept = shift - 16
    guard scale >= 0, scale <= 38, kept >= 1, kept <= 255 else { return nil }
    let (high, low) = wideProduct(magnitude, Numeric.powers[scale].magnitude)
    guard high >> kept == 0 else { return nil }
    let scaled = kept >= 128 ? high >> (kept - 128) : high << (128 - kept) | low >> kept
    guard scaled >> (bits + 16) == 0, abs(Int(scaled & 0xffff) - 0x8000) > 128 else { return nil }
    return NumericVariable(magnitude: (scaled + 0x8000) >> 16, isNegative: isNegative, scale: scale)
  }

  /// e^x for an x below 100 either way.
  private static func exponential(_ x: Int128, scale: Int) -> NumericVariable? {
    var twos = Int((approximate(signed: x) * 0x1p-120 / M_LN2).rounded(.down))
    var rest = x - Int128(twos) * ln2
    if rest < 0 { (twos, rest) = (twos - 1, rest + ln2) }
    return rounded(exponential(rest.magnitude), shift: point - twos, isNegative: false, scale: scale, bits: 94)
  }

  // MARK: Logarithms and powers

  func logarithm(scale: Int) -> NumericVariable? {
    guard !isNegative, scale <= 29 else { return nil }
    let result = logarithm
    return Self.rounded(result.magnitude, shift: Self.point, isNegative: result < 0, scale: scale, bits: 110)
  }

  func exponential(scale: Int) -> NumericVariable? { fixed.flatMap { Self.exponential($0, scale: scale) } }

  func power(_ exponent: NumericVariable, scale: Int) -> NumericVariable? {
    guard !isNegative, let y = ShortNumeric(exponent)?.fixed else { return nil }
    let x = logarithm
    guard Self.approximate(x.magnitude) * Self.approximate(y.magnitude) < 100 * 0x1p240 else { return nil }
    let magnitude = Int128(Self.product(x.magnitude, y.magnitude))
    return Self.exponential((x < 0) == (y < 0) ? magnitude : -magnitude, scale: scale)
  }
}
