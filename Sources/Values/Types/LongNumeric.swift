internal import Syntax

// Arithmetic on long numerics where they lie: from the digits of `NumericCodec`'s large form to new ones in an arena, in one
// pass and without a `NumericVariable`. It does what quotients and amounts with many digits need; whatever is rarer is nil, and
// `Numeric` does it the long way.
//
// Digits are never trusted to be below 10,000: what a damaged one gives is wrong, but traps nowhere.

/// A numeric of the large form that is not zero.
@safe struct LongNumeric {
  private let bytes: Bytes
  let isNegative: Bool
  /// Of the first digit, as a power of 10,000.
  let weight: Int
  let displayScale: Int
  let count: Int

  private static let headSize = 5

  init?(_ value: Value) {
    // Zero with many decimals has a digit of its own, and no weight that says anything.
    guard value.kind == .bigNumeric, case let bytes = value.bytes, bytes.count >= LongNumeric.headSize + 2,
      bytes.load(LongNumeric.headSize, as: UInt16.self) != 0
    else { return nil }
    self.init(
      bytes, isNegative: bytes[0] == 0x41, weight: Int(bytes.load(1, as: Int16.self)),
      displayScale: Int(bytes.load(3, as: UInt16.self)) & NumericVariable.maximumDisplayScale)
  }

  /// A numeric of either form, but for zero.
  init?(_ value: Value, _ arena: Arena) {
    guard value.isFiniteSmallNumeric else {
      self.init(value)
      return
    }
    guard value.mantissa != 0 else { return nil }
    unsafe self.init(small: value, at: LongNumeric.room(LongNumeric.smallDigits, arena))
  }

  /// 19 decimals, and zeros behind them.
  private static let smallDigits = 6

  /// A finite small numeric that is not zero, with its digits from `start` on.
  private init(small value: Value, at start: UnsafeMutableRawPointer) {
    let fraction = (value.displayScale + 3) / 4
    let power = UInt64(NumericVariable.smallPowers[fraction * 4 - value.displayScale])
    var (first, end) = (LongNumeric.smallDigits, LongNumeric.smallDigits)
    var rest = value.mantissa.magnitude
    var digit = rest % (10_000 / power) * power
    rest /= 10_000 / power
    while true {
      if digit == 0, first == end {
        end -= 1
      } else {
        unsafe LongNumeric.store(UInt32(truncatingIfNeeded: digit), start, first - 1)
      }
      first -= 1
      guard rest != 0 else { break }
      digit = rest % 10_000
      rest /= 10_000
    }
    unsafe self.init(
      Bytes(start: start + 2 * first - LongNumeric.headSize, count: LongNumeric.headSize + 2 * (end - first)),
      isNegative: value.mantissa < 0, weight: 5 - first - fraction, displayScale: value.displayScale)
  }

  private init(_ bytes: Bytes, isNegative: Bool, weight: Int, displayScale: Int) {
    self.bytes = bytes
    self.isNegative = isNegative
    self.weight = weight
    self.displayScale = displayScale
    count = (bytes.count - LongNumeric.headSize) / 2
  }

  private var digits: UnsafeRawPointer { unsafe bytes.start + LongNumeric.headSize }

  @inline(__always) func digit(_ index: Int) -> Int {
    index >= 0 && index < count
      ? Int(unsafe UInt16(littleEndian: digits.loadUnaligned(fromByteOffset: 2 &* index, as: UInt16.self))) : 0
  }

  /// The weight of the last digit.
  var bottom: Int { weight - count + 1 }

  // MARK: Results

  /// Writes the head before `count` digits at `start`, without the zeros around them; nil for zero.
  private static func made(
    _ start: UnsafeMutableRawPointer, count: Int, weight: Int, isNegative: Bool, displayScale: Int
  ) throws(SQLError) -> Value? {
    var (first, end) = (0, count)
    while first < end, unsafe start.loadUnaligned(fromByteOffset: 2 &* first, as: UInt16.self) == 0 { first &+= 1 }
    while first < end, unsafe start.loadUnaligned(fromByteOffset: 2 &* (end &- 1), as: UInt16.self) == 0 { end &-= 1 }
    let weight = weight - first
    guard first < end else { return nil }
    let small = Numeric.smallMagnitude(weight: weight, scale: displayScale) { index in
      first + index < end
        ? Int(unsafe UInt16(littleEndian: start.loadUnaligned(fromByteOffset: 2 * (first + index), as: UInt16.self)))
        : 0
    }
    if let small { return Value(mantissa: isNegative ? -small : small, scale: displayScale) }
    if weight > NumericVariable.maximumWeight { throw NumericVariable.overflow() }
    let head = unsafe start + 2 * first - headSize
    unsafe head.storeBytes(of: isNegative ? 0x41 : 0x40, as: UInt8.self)
    unsafe head.storeBytes(of: Int16(truncatingIfNeeded: weight).littleEndian, toByteOffset: 1, as: Int16.self)
    unsafe head.storeBytes(of: UInt16(truncatingIfNeeded: displayScale).littleEndian, toByteOffset: 3, as: UInt16.self)
    return unsafe Value(packedNumeric: Bytes(start: head, count: headSize + 2 * (end - first)))
  }

  /// mantissa · 10^-scale; nil for zero.
  static func value(_ mantissa: Int128, scale: Int, _ arena: Arena) -> Value? {
    let fraction = (scale + 3) / 4
    var power = UInt64(NumericVariable.smallPowers[fraction * 4 - scale])
    let count = 12
    let start = unsafe room(count, arena)
    var (rest, first) = (mantissa.magnitude, count)
    // Four digits at a time, since a division of two words is a call. The lowest take the zeros that fill the last digit.
    while rest != 0 {
      let base = UInt128(10_000_000_000_000_000 / power)
      let quotient = rest < base ? 0 : rest / base
      var word = UInt64(rest - quotient * base) * power
      for _ in 0..<4 {
        first -= 1
        unsafe store(UInt32(word % 10_000), start, first)
        word /= 10_000
      }
      (rest, power) = (quotient, 1)
    }
    // So few digits do not overflow.
    return unsafe try? made(
      start + 2 * first, count: count - first, weight: count - first - 1 - fraction, isNegative: mantissa < 0,
      displayScale: scale)
  }

  /// Room for `count` digits behind a head.
  private static func room(_ count: Int, _ arena: Arena) -> UnsafeMutableRawPointer {
    unsafe arena.allocate(headSize + 2 * count) + headSize
  }

  @inline(__always) private static func store(_ digit: UInt32, _ start: UnsafeMutableRawPointer, _ index: Int) {
    unsafe start.storeBytes(
      of: UInt16(truncatingIfNeeded: digit).littleEndian, toByteOffset: 2 &* index, as: UInt16.self)
  }

  // MARK: Operations

  /// The product with a number of up to eleven digits, two digits of 10,000 at a time.
  func times(_ factor: Value, _ arena: Arena) throws(SQLError) -> Value? {
    guard factor.isFiniteSmallNumeric, factor.mantissa != 0,
      displayScale + factor.displayScale <= NumericVariable.maximumDisplayScale
    else { return nil }
    // With a multiple of four decimals its digits begin where those here do.
    let fraction = (factor.displayScale + 3) / 4
    let (multiplier, isTooLarge) = factor.mantissa.magnitude.multipliedReportingOverflow(
      by: UInt64(NumericVariable.smallPowers[fraction * 4 - factor.displayScale]))
    guard !isTooLarge, multiplier < 100_000_000_000 else { return nil }
    let more = 3
    let start = unsafe LongNumeric.room(count + more, arena)
    var carry: UInt64 = 0
    var index = count
    while index >= 2 {
      index &-= 2
      let two = unsafe UInt32(littleEndian: digits.loadUnaligned(fromByteOffset: 2 &* index, as: UInt32.self))
      let pair = UInt64(two & 0xffff) &* 10_000 &+ UInt64(two >> 16)
      let sum = pair &* multiplier &+ carry
      carry = sum / 100_000_000
      let rest = UInt32(truncatingIfNeeded: sum &- carry &* 100_000_000)
      let high = rest / 10_000
      unsafe start.storeBytes(
        of: (high | (rest &- high &* 10_000) << 16).littleEndian, toByteOffset: 2 &* (index &+ more), as: UInt32.self)
    }
    index &+= more
    if count & 1 == 1 { carry &+= UInt64(digit(0)) &* multiplier }
    while index > 0 {
      index &-= 1
      let rest = carry / 10_000
      unsafe LongNumeric.store(UInt32(truncatingIfNeeded: carry &- rest &* 10_000), start, index)
      carry = rest
    }
    return unsafe try LongNumeric.made(
      start, count: count + more, weight: weight + more - fraction, isNegative: isNegative != (factor.mantissa < 0),
      displayScale: displayScale + factor.displayScale)
  }

  /// With more digits a statement must be able to end meanwhile.
  private static let mostDigits = 48

  /// The product, column by column.
  func times(_ other: LongNumeric, _ arena: Arena) throws(SQLError) -> Value? {
    let (length, scale) = (count + other.count, displayScale + other.displayScale)
    guard length <= Self.mostDigits, scale <= NumericVariable.maximumDisplayScale else { return nil }
    let start = unsafe Self.room(length, arena)
    var sum = 0
    for place in (0..<length).reversed() {
      for own in max(0, place - other.count)..<min(count, place) {
        sum &+= digit(own) &* other.digit(place &- 1 &- own)
      }
      unsafe Self.store(UInt32(sum % 10_000), start, place)
      sum /= 10_000
    }
    return unsafe try Self.made(
      start, count: length, weight: weight + other.weight + 1, isNegative: isNegative != other.isNegative,
      displayScale: scale)
  }

  var leading: NumericVariable.Leading { (digit(0), weight, displayScale) }

  /// The quotient by a number of up to 32 decimals, rounded to the nearest or cut.
  func divided(by other: LongNumeric, scale: Int, isCut: Bool, _ arena: Arena) throws(SQLError) -> Value? {
    let top = weight - other.bottom
    // With a decimal beyond the scale, which decides the rounding.
    let length = top + scale / 4 + 2
    guard other.count <= 8, 1...Self.mostDigits ~= length else { return nil }
    let divisor = (0..<other.count).reduce(UInt128(0)) { $0 &* 10_000 &+ UInt128(other.digit($1)) }
    let start = unsafe Self.room(length, arena)
    var rest: UInt128 = 0
    for place in 0..<length {
      rest = rest &* 10_000 &+ UInt128(digit(place))
      let quotient = rest < divisor ? 0 : UInt64(exactly: rest).map { UInt128($0 / UInt64(divisor)) } ?? rest / divisor
      rest &-= quotient &* divisor
      unsafe Self.store(UInt32(truncatingIfNeeded: quotient), start, place)
    }
    let unrounded = unsafe LongNumeric(
      Bytes(start: start - Self.headSize, count: Self.headSize + 2 * length),
      isNegative: isNegative != other.isNegative, weight: top, displayScale: scale)
    return try unrounded.rounded(to: scale, isCut: isCut, arena)
  }

  /// Of one that has the large form.
  func negated(_ arena: Arena) -> Value {
    let copy = arena.copy(bytes)
    unsafe UnsafeMutableRawPointer(mutating: copy.start).storeBytes(of: isNegative ? 0x40 : 0x41, as: UInt8.self)
    return Value(packedNumeric: copy)
  }

  /// Its digits up to so many decimals, as an integer; nil where that is no word.
  func scaled(by decimals: Int) -> Int64? {
    Numeric.smallMagnitude(weight: weight, scale: decimals, digit: digit).map { isNegative ? -$0 : $0 }
  }

  /// The sum, or the difference where the signs are not the same.
  func plus(_ other: LongNumeric, isSubtracted: Bool, _ arena: Arena) throws(SQLError) -> Value? {
    let isOtherNegative = other.isNegative != isSubtracted
    let isSum = isNegative == isOtherNegative
    // The larger one comes first, so that nothing is borrowed in the end.
    let isFirst = isSum || compareMagnitude(other) >= 0
    let (a, b) = isFirst ? (self, other) : (other, self)
    let top = max(a.weight, b.weight) + 1
    let bottom = min(a.bottom, b.bottom)
    let length = top - bottom + 1
    let start = unsafe LongNumeric.room(length, arena)
    var carry = 0
    var index = length - 1
    let (aShift, bShift) = (top - a.weight, top - b.weight)
    while index >= 0 {
      let (x, y) = (a.digit(index &- aShift), b.digit(index &- bShift))
      var digit = isSum ? x &+ y &+ carry : x &- y &- carry
      if isSum {
        carry = digit >= 10_000 ? 1 : 0
        digit &-= carry &* 10_000
      } else {
        carry = digit < 0 ? 1 : 0
        digit &+= carry &* 10_000
      }
      unsafe LongNumeric.store(UInt32(truncatingIfNeeded: digit), start, index)
      index &-= 1
    }
    return unsafe try LongNumeric.made(
      start, count: length, weight: top, isNegative: isFirst ? isNegative : isOtherNegative,
      displayScale: max(displayScale, other.displayScale))
  }

  /// Rounded half away from zero to `scale` decimals, or cut there.
  func rounded(to scale: Int, isCut: Bool = false, _ arena: Arena) throws(SQLError) -> Value? {
    // Decimals that are kept, from the first of the first digit.
    let kept = (weight + 1) * 4 + scale
    guard scale >= 0, kept > 0 else { return nil }
    let length = min((kept + 3) / 4, count)
    let start = unsafe LongNumeric.room(length + 1, arena) + 2
    unsafe start.copyMemory(from: digits, byteCount: 2 * length)
    unsafe LongNumeric.store(0, start, -1)
    if (kept + 3) / 4 <= count {
      let power = NumericVariable.smallPowers[(4 - kept % 4) % 4]
      let last = digit(length - 1)
      let extra = last % power
      let isUp = power == 1 ? digit(length) >= 5000 : extra >= power / 2
      var carry = isUp && !isCut ? power : 0
      var digit = last - extra
      var index = length - 1
      while true {
        digit += carry
        carry = digit >= 10_000 ? 1 : 0
        unsafe LongNumeric.store(UInt32(truncatingIfNeeded: digit - carry * 10_000), start, index)
        guard carry == 1, index >= 0 else { break }
        index -= 1
        digit = index >= 0 ? self.digit(index) : 0
      }
    }
    return unsafe try LongNumeric.made(
      start - 2, count: length + 1, weight: weight + 1, isNegative: isNegative, displayScale: scale)
  }

  // MARK: Order

  /// -1, 0, 1, whatever the signs.
  private func compareMagnitude(_ other: LongNumeric) -> Int {
    if weight != other.weight { return weight < other.weight ? -1 : 1 }
    for index in 0..<min(count, other.count) {
      let (x, y) = (digit(index), other.digit(index))
      if x != y { return x < y ? -1 : 1 }
    }
    return count == other.count ? 0 : count < other.count ? -1 : 1
  }

  func compare(_ other: LongNumeric) -> Int {
    if isNegative != other.isNegative { return isNegative ? -1 : 1 }
    let order = compareMagnitude(other)
    return isNegative ? -order : order
  }

  /// The same with a finite small numeric.
  func compare(small value: Value) -> Int {
    guard value.mantissa != 0 else { return isNegative ? -1 : 1 }
    return unsafe withUnsafeTemporaryAllocation(byteCount: 8 + 2 * LongNumeric.smallDigits, alignment: 8) { room in
      // It has bytes, and so an address.
      unsafe compare(LongNumeric(small: value, at: room.baseAddress.unsafelyUnwrapped + 8))
    }
  }
}
