internal import Glibc
internal import Syntax

// to_char of numbers: the digits of the value, put into the places of a template.
//
// The number is text by then: rounded to the template's decimals, without its sign, and `####.##` where it has more digits
// than there are places. Places before its first digit are blank, or zeros from the first `0` on. The sign stands where the
// number begins, unless the template has a place for it. What has no digit to show any more ends the result: NaN has no
// decimals.

struct NumberWriter {
  private let template: NumberTemplate
  private let number: [UInt8]
  private let isNegative: Bool
  private let decimals: Int
  private let whole: Int
  /// Places before the first digit.
  private let padding: Int
  /// The last digit behind the point that FM keeps, or the point.
  private var lastKept: Int?
  private let hasBrackets: Bool

  private var output: [UInt8] = []
  /// The digit to be written next, and the place of the template that is filled.
  private var at = 0
  private var place = 0
  private var needsSign: Bool
  private var hasDigit = false
  private var isOver = false
  private let lastPlace: Int

  private static let specials: Set<String> = ["NaN", "Infinity"]

  // MARK: The digits

  init(_ template: NumberTemplate, _ value: Value, _ arena: Arena) throws(SQLError) {
    func text(_ value: Value) -> [UInt8] {
      var buffer = ByteBuffer()
      NumericText.write(value, into: &buffer)
      return buffer.array
    }
    var value = value
    if template.isRoman {
      guard let whole = Numeric.int64(value), let number = Int32(exactly: whole) else {
        throw CompiledExpression.intRange(Intrinsic.Width.int32.rawValue)
      }
      self.init(template, text: NumberWriter.roman(Int(number)), decimals: 0)
    } else if template.isExponential {
      let shown =
        value.numericSpecial == nil
        ? Array(NumberWriter.scientific(NumericVariable(value), template.decimals).utf8) : text(value)
      self.init(template, digits: shown, decimals: template.decimals)
    } else {
      if template.shift > 0, value.numericSpecial == nil {
        value = try Numeric.checked(NumericVariable(value).shifted(decimals: template.shift), arena)
      }
      self.init(template, digits: text(try Numeric.round(value, template.decimals, arena)), decimals: template.decimals)
    }
  }

  /// - Parameter digits: as many of the value are right.
  init(_ template: NumberTemplate, _ value: Double, digits: Int) throws(SQLError) {
    if template.isRoman {
      guard let number = Int32(exactly: value.rounded(.toNearestOrEven)) else {
        throw CompiledExpression.intRange(Intrinsic.Width.int32.rawValue)
      }
      self.init(template, text: NumberWriter.roman(Int(number)), decimals: 0)
      return
    }
    let shifted = value * pow(10, Double(template.shift))
    guard shifted.isFinite else {
      let text = value.isNaN ? "NaN" : value < 0 ? "-Infinity" : "Infinity"
      self.init(template, text: text, decimals: template.decimals)
      return
    }
    if template.isExponential {
      let text = NumberWriter.printed(value, template.decimals, "%.*e")
      self.init(template, text: text, decimals: template.decimals)
      return
    }
    let whole = NumberWriter.fixed(abs(shifted), 0).utf8.count
    let decimals = max(0, min(template.decimals, digits - whole))
    self.init(template, text: NumberWriter.fixed(shifted, decimals), decimals: decimals)
  }

  /// As printf's %.*f.
  private static func fixed(_ value: Double, _ decimals: Int) -> String {
    guard decimals <= 18, let scaled = FloatText.scaled(abs(value), decimals), let mantissa = Int64(exactly: scaled)
    else {
      return printed(value, decimals, "%.*f")
    }
    var buffer = ByteBuffer(capacity: 32)
    if value.sign == .minus { buffer.append(UInt8(ascii: "-")) }
    NumericText.write(Value(mantissa: mantissa, scale: decimals), into: &buffer)
    return buffer.string
  }

  private static func printed(_ value: Double, _ decimals: Int, _ format: String) -> String {
    // A double has at most 309 digits before the point.
    var text = [UInt8](repeating: 0, count: 330 + decimals)
    let length = unsafe text.withUnsafeMutableBytes { buffer in
      unsafe withVaList([Int32(clamping: decimals), value]) { list in
        unsafe vsnprintf(buffer.baseAddress!.assumingMemoryBound(to: CChar.self), buffer.count, format, list)
      }
    }
    return String(decoding: text.prefix(max(0, Int(length))), as: UTF8.self)
  }

  private static func scientific(_ value: NumericVariable, _ decimals: Int) -> String {
    var exponent = 0
    var mantissa = value
    if !value.isZero {
      exponent = value.weight * 4 + String(value.digits[0]).utf8.count - 1
      mantissa = value.shifted(decimals: -exponent).rounded(to: decimals)
      // 9.99 may have become 10.
      if mantissa.weight == 0, mantissa.digits.first.map({ $0 >= 10 }) == true {
        exponent += 1
        mantissa = value.shifted(decimals: -exponent).rounded(to: decimals)
      }
    }
    mantissa.displayScale = decimals
    var buffer = ByteBuffer()
    NumericText.write(mantissa, into: &buffer)
    return buffer.string + "e" + (exponent < 0 ? "-" : "+") + (abs(exponent) < 10 ? "0" : "") + String(abs(exponent))
  }

  private static func roman(_ number: Int) -> String {
    guard number >= 1, number <= 3999 else { return String(repeating: "#", count: 15) }
    let symbols: [(Int, String)] = [
      (1000, "M"), (900, "CM"), (500, "D"), (400, "CD"), (100, "C"), (90, "XC"), (50, "L"), (40, "XL"), (10, "X"),
      (9, "IX"), (5, "V"), (4, "IV"), (1, "I"),
    ]
    var rest = number
    var text = ""
    for (size, symbol) in symbols {
      while rest >= size {
        text += symbol
        rest -= size
      }
    }
    return text
  }

  // MARK: The layout

  private init(_ template: NumberTemplate, text: String, decimals: Int) {
    self.init(template, digits: Array(text.utf8), decimals: decimals)
  }

  private init(_ template: NumberTemplate, digits: consuming [UInt8], decimals: Int) {
    var number = consume digits
    self.template = template
    self.decimals = template.isRoman ? 0 : decimals
    whole = template.isRoman ? 0 : template.whole + template.shift
    isNegative = !template.isRoman && number.first == UInt8(ascii: "-")
    if isNegative { number.removeFirst() }
    let length = number.firstIndex(of: UInt8(ascii: ".")) ?? number.count
    let isPlain = !template.isRoman && !template.isExponential
    if isPlain, length > whole {
      let blocks = (whole, decimals)
      number = Array(repeating: UInt8(ascii: "#"), count: blocks.0) + [UInt8(ascii: ".")]
      number += Array(repeating: UInt8(ascii: "#"), count: blocks.1)
    }
    padding = isPlain ? max(0, whole - length) : 0
    self.number = number
    hasBrackets = template.hasBrackets && !(template.isTight && !isNegative)
    if template.hasPlus || template.hasMinus {
      needsSign = !template.hasMinus
    } else {
      needsSign = isNegative || !template.isTight || template.anchor != nil
    }
    lastPlace =
      whole + self.decimals - 1 + (needsSign && padding == 0 ? 1 : 0) + (padding > 0 ? 1 : 0)
      + (template.hasPoint ? 1 : 0)
    guard template.isTight, template.hasPoint, let point = number.firstIndex(of: UInt8(ascii: ".")) else { return }
    let last = number.lastIndex { $0 != UInt8(ascii: "0") } ?? point
    // A `0` keeps its digit, as far as the number goes.
    let sure = template.lastZero > padding ? min(number.count - 1, template.lastZero - padding) : 0
    lastKept = max(last, point, sure)
  }

  /// The template, filled in; once.
  mutating func text() throws(SQLError) -> [UInt8] {
    if template.isExponential { return exponential() }
    output.reserveCapacity(template.items.count + 8)
    for item in template.items {
      try add(item)
      if isOver { break }
    }
    return output
  }

  private func exponential() -> [UInt8] {
    let sign: [UInt8] = [isNegative ? UInt8(ascii: "-") : 32]
    guard Self.specials.contains(String(decoding: number, as: UTF8.self)) else { return sign + number }
    // As wide as a number would be, its point, `e` and exponent included.
    var blocks = [UInt8](repeating: UInt8(ascii: "#"), count: whole + decimals + 5)
    blocks[whole] = UInt8(ascii: ".")
    return [32] + blocks
  }

  private mutating func add(_ item: NumberTemplate.Item) throws(SQLError) {
    switch item {
    case .digit(let isZero): if !template.isRoman { addPlace(isZero: isZero) }
    case .point: if !template.isRoman { addPlace(isZero: false) }
    case .group: add(",", if: hasDigit)
    case .currency: output.append(32)
    case .literal(let text): output += text
    case .minus: add("-", if: isNegative)
    case .plus: add("+", if: !isNegative)
    case .plusMinus: output.append(UInt8(ascii: isNegative ? "-" : "+"))
    case .roman(let isLower):
      if !template.isTight { output += Array(repeating: 32, count: max(0, 15 - number.count)) }
      output += isLower ? number.map(TextScan.lower) : number
    case .ordinal(let isLower): try addOrdinal(isLower)
    }
  }

  private mutating func add(_ mark: UnicodeScalar, if isShown: Bool) {
    if isShown { output.append(UInt8(ascii: mark)) } else if !template.isTight { output.append(32) }
  }

  private mutating func addOrdinal(_ isLower: Bool) throws(SQLError) {
    guard !template.isRoman, number.first != UInt8(ascii: "#"), !isNegative, !template.hasPoint else { return }
    guard let last = number.last, TextScan.isDigit(last) else {
      throw SQLError(.invalidText, "\"\(String(decoding: number, as: UTF8.self))\" is not a number")
    }
    let tens = number.count > 1 ? Int(number[number.count - 2]) - 48 : 0
    output += Array(DateTimeTemplate.ordinal(tens * 10 + Int(last) - 48, isLower ? .lower : .upper).utf8)
  }

  /// Whether the number's zero before its point is left out: `.1`.
  private var hidesZero: Bool { template.firstZero == nil && at == 0 && number.first == 48 && decimals != 0 }
  private var keepsPointOnly: Bool { lastKept.map { number[$0] == UInt8(ascii: ".") } ?? false }

  /// Fills a digit's or the point's place.
  private mutating func addPlace(isZero: Bool) {
    hasDigit = false
    addLeadingSign()
    let isFilled = template.firstZero.map { $0 <= place } ?? false
    if place < padding, !isFilled {
      if !template.isTight { output.append(32) }
    } else if place < padding {
      output.append(48)
      hasDigit = true
    } else {
      addDigit(isZero: isZero)
      if at < number.count { at += 1 }
    }
    addTrailingSign()
    place += 1
  }

  private mutating func addDigit(isZero: Bool) {
    if at < number.count, number[at] == UInt8(ascii: ".") {
      output.append(UInt8(ascii: "."))
    } else if let lastKept, at > lastKept, !isZero {
      return
    } else if hidesZero {
      if !template.isTight { output.append(32) } else if keepsPointOnly { output.append(48) }
    } else if at < number.count {
      output.append(number[at])
      hasDigit = true
    } else {
      isOver = true
    }
  }

  private mutating func addLeadingSign() {
    guard needsSign, place >= padding || template.firstZero == place, !hidesZero || keepsPointOnly else { return }
    if let anchor = template.anchor {
      guard anchor == .before else { return }
      output.append(UInt8(ascii: isNegative ? "-" : "+"))
    } else if hasBrackets {
      output.append(isNegative ? UInt8(ascii: "<") : 32)
    } else if isNegative {
      output.append(UInt8(ascii: "-"))
    } else if !template.isTight {
      output.append(32)
    }
    needsSign = false
  }

  private mutating func addTrailingSign() {
    let end = lastKept == at ? place : lastPlace
    guard place + 1 == end else { return }
    if hasBrackets, !needsSign {
      output.append(isNegative ? UInt8(ascii: ">") : 32)
    } else if template.anchor == .behind {
      output.append(UInt8(ascii: isNegative ? "-" : "+"))
    }
  }
}
