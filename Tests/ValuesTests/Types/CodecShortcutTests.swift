import Syntax
import TestSupport
import Testing
import Values

/// What is read and written a word at a time, or by a way of its own, against the long way.
@Suite struct CodecShortcutTests {
  private let seed = Dice.seed(48)
  private let arena = Arena()

  private func parse(_ text: [UInt8], _ type: SQLType) -> Value? {
    try? Bytes.with(text) { try TypeCodec.parse($0, type, arena, TextFormat()) }
  }
  private func parse(_ text: String, _ type: SQLType) -> Value? { parse(Array(text.utf8), type) }

  @Test func digitsOfEveryLength() {
    var dice = Dice(seed: seed)
    let powers = (0...19).map { exponent in (0..<exponent).reduce(UInt64(1)) { power, _ in power * 10 } }
    let numbers =
      powers.flatMap { [$0 - 1, $0, $0 + 1] } + [.max] + (0..<2000).map { _ in dice.next() >> dice.below(64) }
    for number in numbers + (0..<10_000).map({ $0 * 10_001 }) {
      for least in [0, 1, 2, 8, 9, dice.below(26)] {
        var buffer = ByteBuffer(capacity: 16)
        buffer.append(repeating: 45, count: dice.below(17))
        let start = buffer.count
        buffer.append(decimal: number, minimumDigits: least)
        let expected = String(repeating: "0", count: max(0, least - "\(number)".count)) + "\(number)"
        #expect(buffer.bytes.dropFirst(start).string == expected, "seed \(seed)")
      }
    }
  }

  @Test func everyByteAtEveryPlaceOfHex() {
    for place in 0..<10 {
      for byte in UInt8.min...UInt8.max where !TextScan.isSpace(byte) {
        var digits = Array("09afAF3c7E".utf8)
        digits[place] = byte
        let values = digits.compactMap { $0 < 128 ? Character(Unicode.Scalar($0)).hexDigitValue : nil }
        let expected = values.count == 10 ? (0..<5).map { UInt8(16 * values[2 * $0] + values[2 * $0 + 1]) } : nil
        #expect(parse(Array("\\x".utf8) + digits, .bytea)?.bytes.array == expected, "\(byte) at \(place)")
      }
    }
  }

  @Test func plainTextEndsAtTheFirstByteThatIsNot() {
    for place in 0..<19 {
      for byte in UInt8.min...UInt8.max {
        var text = Array("ab é 0123456789~!#xy".utf8)
        let isASCII = place >= 5
        text[place] = byte
        let end = text.firstIndex { $0 < 32 || $0 == 44 || $0 == 92 } ?? text.count
        #expect(Bytes.with(text) { TextScan.plainEnd($0, 0, before: 44, 92) } == end, "\(byte) at \(place)")
        guard isASCII else { continue }
        #expect(Bytes.with(text, TextScan.invalidUTF8) == (byte == 0 || byte > 127 ? place : nil))
      }
    }
  }

  @Test func shortDecimalsAreTheNearestFloats() {
    var dice = Dice(seed: seed)
    for _ in 0..<20_000 {
      let digits = (0...dice.below(18)).map { _ in String(dice.chance(20) ? 0 : dice.below(10)) }
      let point = dice.below(digits.count + 1)
      let text = (dice.chance(30) ? "-" : "") + digits[..<point].joined() + "." + digits[point...].joined()
      #expect(parse(text, .float8)?.double.bitPattern == Double(text)?.bitPattern, "seed \(seed): \(text)")
      #expect(parse(text, .float4)?.double == Float(text).map(Double.init), "seed \(seed): \(text)")
    }
  }

  /// Below 2^53, or 2^24, no digits that lie half way are the fewest, and Swift's are PostgreSQL's.
  @Test func floatsHaveTheFewestDigits() throws {
    var dice = Dice(seed: seed)
    func digits(_ text: String) -> String {
      let all = text.prefix { $0 != "e" }.filter(\.isNumber).drop { $0 == "0" }
      return String(all.reversed().drop { $0 == "0" }.reversed())
    }
    func check<F: BinaryFloatingPoint & LosslessStringConvertible>(_ number: F, _ type: TypeID) throws {
      let text = try TypeCodec.string(Value(Double(number)), type)
      #expect(F(text) == number, "seed \(seed): \(text)")
      if number.ulp <= 1 { #expect(digits(text) == digits(number.description), "seed \(seed): \(number)") }
    }
    for exponent in -70...80 {
      let power = Double(sign: .plus, exponent: exponent, significand: 1)
      let others = (0..<100).map { _ -> Double in
        let zeros: Int = dice.below(52)
        return Double(bitPattern: power.bitPattern | (dice.next() >> (12 + zeros)) << zeros)
      }
      for number in [power, power.nextDown, power.nextUp] + others {
        try check(-number, .float8)
        if Float(number).isFinite { try check(Float(number), .float4) }
      }
    }
  }

  /// Zeros at its end make a number too long for a word, and leave its digits in binary form as they are.
  @Test func smallNumericsInBinaryAreAsLongOnes() throws {
    var dice = Dice(seed: seed)
    for _ in 0..<5000 {
      let digits = (0...dice.below(18)).map { _ in String(dice.chance(40) ? 0 : dice.below(10)) }
      let point = dice.below(digits.count + 1)
      let text = (dice.chance(30) ? "-0" : "0") + digits[..<point].joined() + "." + digits[point...].joined()
      var forms: [[UInt8]] = []
      for written in [text, text + String(repeating: "0", count: 20)] {
        var buffer = ByteBuffer()
        try TypeCodec.encodeBinary(try #require(parse(written, .numeric)), .numeric, into: &buffer)
        forms.append(buffer.array)
      }
      forms[1][7] -= 20
      #expect(forms[0] == forms[1], "seed \(seed): \(text)")
      // Any scale may come with them; digits of nought behind the last change nothing.
      forms[0][7] = UInt8(dice.below(21))
      forms[1] = forms[0] + [UInt8](repeating: 0, count: 10)
      forms[1][1] += 5
      let read = try forms.map { form in Datum(try Bytes.with(form) { try TypeCodec.decodeBinary($0, .numeric, arena) })
      }
      #expect(read[0] == read[1], "seed \(seed): \(text) at the scale \(forms[0][7])")
    }
  }

  @Test func shapesAreWhatTypesSay() throws {
    let defined = try [#require(TypeID(enumeration: 20_000)), #require(TypeID(composite: 20_000))]
    for type in Array(TypeTable.byID.keys) + defined + defined.map({ TypeID($0.rawValue | 1) }) + [TypeID(7)] {
      let info = type.info
      #expect(type.category == info.category && type.element == info.element, "\(info.name)")
      #expect(SQLType(type).storage == info.storage, "\(info.name)")
    }
  }
}
