internal import Platform
internal import Syntax

// Templates of numbers, as to_char and to_number take them: 9 0 . D , G FM S MI PL SG PR L RN TH V EEEE, text in quotes,
// and any other character for itself. Keywords are written in capitals or in small letters throughout.

/// `@unchecked Sendable`: nothing changes once it is made.
final class NumberTemplate: @unchecked Sendable {
  enum Item: Equatable {
    case digit(isZero: Bool)
    case point
    case group
    case currency
    case minus, plus, plusMinus
    case roman(isLower: Bool)
    case ordinal(isLower: Bool)
    /// Characters that stand for themselves.
    case literal([UInt8])
  }
  /// Where `S` puts the sign: at the number, whatever stands between them.
  enum Anchor { case before, behind }

  private(set) var items: [Item] = []
  /// Digits before the point, behind it, and behind V, by whose number the value is shifted.
  private(set) var whole = 0
  private(set) var decimals = 0
  private(set) var shift = 0
  /// The place of the first `0` before the point, counted from 0, and how many places there are up to the last `0`.
  private(set) var firstZero: Int?
  private(set) var lastZero = 0
  private(set) var anchor: Anchor?
  /// FM: no blanks.
  private(set) var isTight = false
  private(set) var hasPoint = false
  private(set) var hasMinus = false
  private(set) var hasPlus = false
  private(set) var hasBrackets = false
  private(set) var isRoman = false
  private(set) var isExponential = false
  private var isShifted = false
  /// Digits before the one that `S` follows.
  private var wholeAtSign = 0

  private enum Keyword: String, CaseIterable {
    case comma = ",", point = ".", zero = "0", nine = "9", blank = "B", country = "C", localPoint = "D"
    case exponent = "EEEE", fill = "FM", group = "G", currency = "L", minus = "MI", plus = "PL", brackets = "PR",
      roman = "RN"
    case plusMinus = "SG", spelled = "SP", sign = "S", ordinal = "TH", shift = "V"
  }
  private static let keywords: [(keyword: Keyword, upper: [UInt8], lower: [UInt8])] = Keyword.allCases.map {
    ($0, Array($0.rawValue.utf8), Array($0.rawValue.lowercased().utf8))
  }

  static func syntax(_ message: String, detail: String? = nil) -> SQLError {
    SQLError(.syntaxError, message, detail: detail)
  }

  private static let known = PatternCache<NumberTemplate>()

  static func of(_ text: Bytes) throws(SQLError) -> NumberTemplate {
    try known.value(text) { () throws(SQLError) in try NumberTemplate(text) }
  }

  private init(_ text: Bytes) throws(SQLError) {
    var at = 0
    var literal: [UInt8] = []
    var meter = StopMeter()
    while at < text.count {
      try meter.spend(64)
      let rest = text.dropFirst(at)
      if text[at] == UInt8(ascii: "\"") {
        at += 1
        while at < text.count, text[at] != UInt8(ascii: "\"") {
          if text[at] == 0x5c, at + 1 < text.count { at += 1 }
          literal.append(text[at])
          at += 1
        }
        at += 1
      } else if let (keyword, isLower) = Self.keyword(rest) {
        if !literal.isEmpty { items.append(.literal(literal)) }
        literal = []
        try add(keyword, isLower)
        at += keyword.rawValue.utf8.count
      } else {
        // A backslash frees the quote behind it.
        if text[at] == 0x5c, at + 1 < text.count, text[at + 1] == UInt8(ascii: "\"") { at += 1 }
        literal.append(text[at])
        at += 1
      }
    }
    if !literal.isEmpty { items.append(.literal(literal)) }
    if anchor == .before, whole + shift == wholeAtSign { anchor = .behind }
  }

  private static func keyword(_ text: Bytes) -> (Keyword, isLower: Bool)? {
    for (keyword, upper, lower) in keywords where upper.count <= text.count {
      if text.prefix(upper.count).elementsEqual(upper) { return (keyword, false) }
      if text.prefix(lower.count).elementsEqual(lower) { return (keyword, true) }
    }
    return nil
  }

  private func add(_ keyword: Keyword, _ isLower: Bool) throws(SQLError) {
    guard !isExponential || keyword == .exponent else {
      throw Self.syntax("\"EEEE\" must be the last pattern used")
    }
    switch keyword {
    case .nine, .zero: try addDigit(isZero: keyword == .zero)
    case .point, .localPoint:
      guard !hasPoint else { throw Self.syntax("multiple decimal points") }
      guard !isShifted else { throw Self.syntax("cannot use \"V\" and decimal point together") }
      hasPoint = true
      items.append(.point)
    case .comma, .group: items.append(.group)
    case .currency: items.append(.currency)
    case .fill: isTight = true
    case .roman:
      isRoman = true
      items.append(.roman(isLower: isLower))
    case .ordinal: items.append(.ordinal(isLower: isLower))
    case .shift:
      guard !hasPoint else { throw Self.syntax("cannot use \"V\" and decimal point together") }
      isShifted = true
    case .exponent: try addExponent()
    case .sign, .minus, .plus, .plusMinus, .brackets: try addSign(keyword)
    case .blank, .country, .spelled: break
    }
  }

  private func addDigit(isZero: Bool) throws(SQLError) {
    guard !hasBrackets else { throw Self.syntax("\"\(isZero ? 0 : 9)\" must be ahead of \"PR\"") }
    if isZero, firstZero == nil, !hasPoint { firstZero = whole }
    if isShifted, !isZero { shift += 1 } else if hasPoint { decimals += 1 } else { whole += 1 }
    if isZero { lastZero = whole + decimals }
    items.append(.digit(isZero: isZero))
  }

  private func addExponent() throws(SQLError) {
    guard !isExponential else { throw Self.syntax("cannot use \"EEEE\" twice") }
    guard !isTight, anchor == nil, !hasBrackets, !hasMinus, !hasPlus, !isRoman, !isShifted else {
      throw Self.syntax(
        "\"EEEE\" is incompatible with other formats",
        detail: "\"EEEE\" may only be used together with digit and decimal point patterns.")
    }
    isExponential = true
  }

  private func addSign(_ keyword: Keyword) throws(SQLError) {
    let name = keyword.rawValue
    if keyword == .sign {
      guard anchor == nil else { throw Self.syntax("cannot use \"S\" twice") }
      guard !hasMinus, !hasPlus, !hasBrackets else {
        throw Self.syntax("cannot use \"S\" and \"PL\"/\"MI\"/\"SG\"/\"PR\" together")
      }
      anchor = hasPoint ? .behind : .before
      wholeAtSign = whole
      return
    }
    if keyword == .brackets {
      guard anchor == nil, !hasMinus, !hasPlus else {
        throw Self.syntax("cannot use \"PR\" and \"S\"/\"PL\"/\"MI\"/\"SG\" together")
      }
      hasBrackets = true
      return
    }
    guard anchor == nil else { throw Self.syntax("cannot use \"S\" and \"\(name)\" together") }
    hasMinus = hasMinus || keyword != .plus
    hasPlus = hasPlus || keyword != .minus
    items.append(keyword == .minus ? .minus : keyword == .plus ? .plus : .plusMinus)
  }
}
