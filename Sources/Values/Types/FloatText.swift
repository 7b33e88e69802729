internal import Glibc
internal import Syntax

// Floating-point numbers as text: the shortest digits that read back as the same number, in PostgreSQL's form
// (`1e+15`, `1.5e-07`, `100000`, `NaN`, `Infinity`); with extra_float_digits ≤ 0 as printf's %.*g.

enum FloatText {
  static func write(_ value: Double, _ extraDigits: Int, into buffer: inout ByteBuffer) {
    if writeSpecial(value, into: &buffer) { return }
    if extraDigits > 0 {
      write(FloatDigits(shortest: value), into: &buffer, switchExponent: 15)
    } else {
      buffer.append(printed(value, digits: max(1, 15 + extraDigits)))
    }
  }
  static func write(_ value: Float, _ extraDigits: Int, into buffer: inout ByteBuffer) {
    if writeSpecial(Double(value), into: &buffer) { return }
    if extraDigits > 0 {
      write(FloatDigits(shortest: value), into: &buffer, switchExponent: 6)
    } else {
      buffer.append(printed(Double(value), digits: max(1, 6 + extraDigits)))
    }
  }

  private static func writeSpecial(_ value: Double, into buffer: inout ByteBuffer) -> Bool {
    if value.isNaN {
      buffer.append("NaN" as StaticString)
    } else if value.isInfinite {
      buffer.append(value < 0 ? "-Infinity" as StaticString : "Infinity" as StaticString)
    } else {
      return false
    }
    return true
  }

  /// PostgreSQL's layout has an exponent below -4, and from `switchExponent` on.
  private static func write(_ number: FloatDigits, into buffer: inout ByteBuffer, switchExponent: Int) {
    if number.isNegative { buffer.append(UInt8(ascii: "-")) }
    let (digits, count, decimal) = (number.digits, number.count, number.point)
    guard digits != 0 else { return buffer.append(UInt8(ascii: "0")) }
    let scientific = decimal - 1
    if scientific < -4 || scientific >= switchExponent {
      let divisor = Numeric.powers64[count - 1].magnitude
      buffer.append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: digits / divisor))
      if count > 1 {
        buffer.append(UInt8(ascii: "."))
        buffer.append(decimal: digits % divisor, minimumDigits: count - 1)
      }
      buffer.append(UInt8(ascii: "e"))
      buffer.append(scientific < 0 ? UInt8(ascii: "-") : UInt8(ascii: "+"))
      buffer.append(decimal: UInt64(scientific.magnitude), minimumDigits: 2)
    } else if decimal <= 0 {
      buffer.append("0." as StaticString)
      buffer.append(repeating: 48, count: -decimal)
      buffer.append(decimal: digits, minimumDigits: count)
    } else if decimal >= count {
      buffer.append(decimal: digits)
      buffer.append(repeating: 48, count: decimal - count)
    } else {
      let divisor = Numeric.powers64[count - decimal].magnitude
      buffer.append(decimal: digits / divisor)
      buffer.append(UInt8(ascii: "."))
      buffer.append(decimal: digits % divisor, minimumDigits: count - decimal)
    }
  }

  /// value · 10^decimals, exactly rounded as printf does it (half to even), where two words can do that. Not for negative values.
  static func scaled(_ value: Double, _ decimals: Int) -> UInt128? {
    if value == 0 { return 0 }
    let shift = 1075 - Int(value.exponentBitPattern)
    guard decimals >= 0, decimals <= 22, shift >= 1, shift <= 127 else { return nil }
    let product = UInt128(value.significandBitPattern | 1 << 52) * Numeric.powers[decimals].magnitude
    let whole = product >> shift
    let (rest, half) = (product - whole << shift, UInt128(1) << (shift - 1))
    return rest > half || (rest == half && whole & 1 == 1) ? whole + 1 : whole
  }

  static func printed(_ value: Double, digits: Int) -> String {
    unsafe String(unsafeUninitializedCapacity: 64) { text in
      unsafe withVaList([Int32(digits), value]) { list in
        unsafe Int(
          vsnprintf(UnsafeMutableRawPointer(text.baseAddress)?.assumingMemoryBound(to: CChar.self), 64, "%.*g", list))
      }
    }
  }
}

extension TypeCodec {
  /// float4in and float8in.
  static func parseDouble(_ text: Bytes, isReal: Bool) throws(SQLError) -> Double {
    if let plain = PlainText.double(text, isReal: isReal) { return plain }
    let name = isReal ? "real" : "double precision"
    let body = TextScan.trimmed(text)
    func invalid() -> SQLError { SQLError(.invalidText, "invalid input syntax for type \(name): \"\(text.string)\"") }
    guard body.count > 0 else { throw invalid() }
    let first = TextScan.lower(body[body[0] == 45 || body[0] == 43 ? min(1, body.count - 1) : 0])
    if first == UInt8(ascii: "n") || first == UInt8(ascii: "i") {
      switch body.string.lowercased() {
      case "nan": return .nan
      case "infinity", "+infinity", "inf", "+inf": return .infinity
      case "-infinity", "-inf": return -.infinity
      default: throw invalid()
      }
    }
    var terminated = ByteBuffer(capacity: body.count + 1)
    terminated.append(body)
    terminated.append(0 as UInt8)
    let start = unsafe terminated.bytes.start.assumingMemoryBound(to: CChar.self)
    var end: UnsafeMutablePointer<CChar>? = nil
    let value = unsafe isReal ? Double(strtof(start, &end)) : strtod(start, &end)
    let consumed = unsafe end.map { unsafe UnsafePointer($0) - start }
    guard consumed == terminated.count - 1 else { throw invalid() }
    // Infinite from finite digits, or zero from digits that are not: out of range.
    let mantissaHasDigit = {
      for byte in body {
        if byte | 0x20 == UInt8(ascii: "e") { return false }
        if byte > 48, byte <= 57 { return true }
      }
      return false
    }()
    if value.isInfinite || (value == 0 && mantissaHasDigit) {
      throw SQLError(.numericOutOfRange, "\"\(body.string)\" is out of range for type \(name)")
    }
    return value
  }
}
