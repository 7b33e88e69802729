internal import Glibc
internal import Platform
internal import Syntax

// Mathematical functions of double precision and numeric.

extension FunctionRegistry {
  mutating func addMath() {
    addNumericMath()
    addDoubleMath()
    addIntegerMath()
    scalar("random", [], .float8, .volatile) { (_, c) throws(SQLError) in
      guard let host = unsafe c.host else { return Value(c.random.nextDouble()) }
      return Value(host.random.nextDouble())
    }
    scalar("setseed", [.float8], .void, .volatile) { (a, c) throws(SQLError) in
      let seed = a[0].double
      guard seed >= -1, seed <= 1 else {
        throw SQLError(.invalidParameterValue, "setseed parameter \(seed) is out of allowed range [-1,1]")
      }
      let state = RandomState(seed: seed.bitPattern)
      if let host = unsafe c.host { host.random = state } else { c.random = state }
      return .nothing
    }
    scalar("pi", [], .float8) { (_, _) throws(SQLError) in Value(Double.pi) }
  }

  private mutating func addNumericMath() {
    for (name, direction) in [("ceil", 1), ("ceiling", 1), ("floor", -1)] {
      scalar(name, [.numeric], .numeric) { (a, c) throws(SQLError) in
        try Numeric.integer(a[0], toward: direction, c.arena)
      }
    }
    scalar("round", [.numeric], .numeric) { (a, c) throws(SQLError) in try Numeric.round(a[0], 0, c.arena) }
    scalar("round", [.numeric, .int4], .numeric) { (a, c) throws(SQLError) in
      try Numeric.round(a[0], Int(a[1].int), c.arena)
    }
    scalar("trunc", [.numeric], .numeric) { (a, c) throws(SQLError) in try Numeric.truncate(a[0], 0, c.arena) }
    scalar("trunc", [.numeric, .int4], .numeric) { (a, c) throws(SQLError) in
      try Numeric.truncate(a[0], Int(a[1].int), c.arena)
    }
    scalar("sign", [.numeric], .numeric) { (a, _) throws(SQLError) in
      a[0].numericSpecial == .nan ? a[0] : Value(mantissa: Int64(Numeric.sign(a[0])), scale: 0)
    }
    scalar("sqrt", [.numeric], .numeric) { (a, c) throws(SQLError) in try NumericFunctions.squareRoot(a[0], c.arena) }
    scalar("exp", [.numeric], .numeric) { (a, c) throws(SQLError) in try NumericFunctions.exponential(a[0], c.arena) }
    scalar("ln", [.numeric], .numeric) { (a, c) throws(SQLError) in try NumericFunctions.logarithm(a[0], c.arena) }
    for name in ["log", "log10"] {
      scalar(name, [.numeric], .numeric) { (a, c) throws(SQLError) in
        try NumericFunctions.logarithm(Value(mantissa: 10, scale: 0), a[0], c.arena)
      }
    }
    scalar("log", [.numeric, .numeric], .numeric) { (a, c) throws(SQLError) in
      try NumericFunctions.logarithm(a[0], a[1], c.arena)
    }
    scalar("pow", [.numeric, .numeric], .numeric) { (a, c) throws(SQLError) in
      try NumericFunctions.power(a[0], a[1], c.arena)
    }
    scalar("div", [.numeric, .numeric], .numeric) { (a, c) throws(SQLError) in
      try Numeric.integerQuotient(a[0], a[1], c.arena)
    }
    scalar("scale", [.numeric], .int4) { (a, _) throws(SQLError) in
      a[0].numericSpecial != nil ? .null : Value(NumericVariable(a[0]).displayScale)
    }
    scalar("min_scale", [.numeric], .int4) { (a, _) throws(SQLError) in
      a[0].numericSpecial != nil ? .null : Value(Numeric.minimumScale(NumericVariable(a[0])))
    }
    scalar("trim_scale", [.numeric], .numeric) { (a, c) throws(SQLError) in
      if a[0].numericSpecial != nil { return a[0] }
      var variable = NumericVariable(a[0])
      variable.displayScale = Numeric.minimumScale(variable)
      return Numeric.make(variable, c.arena)
    }
  }

  /// `isBounded`: a finite argument with an infinite result is an error, rather than the function's answer.
  private mutating func double(
    _ names: String..., isBounded: Bool = true, body: @escaping @Sendable (Double) throws(SQLError) -> Double
  ) {
    for name in names {
      scalar(name, [.float8], .float8) { (a, _) throws(SQLError) in
        let x = a[0].double
        let result = try body(x)
        if isBounded, result.isInfinite, !x.isInfinite { throw DoubleArithmetic.overflow() }
        return Value(result)
      }
    }
  }

  private mutating func addDoubleMath() {
    double("ceil", "ceiling") { (x) throws(SQLError) in x.rounded(.up) }
    double("floor") { (x) throws(SQLError) in x.rounded(.down) }
    double("round") { (x) throws(SQLError) in x.rounded(.toNearestOrEven) }
    double("trunc") { (x) throws(SQLError) in x.rounded(.towardZero) }
    double("sign") { (x) throws(SQLError) in x > 0 ? 1 : x < 0 ? -1 : 0 }
    double("sqrt") { (x) throws(SQLError) in
      guard !(x < 0) else {
        throw SQLError(SQLState(rawValue: "2201F"), "cannot take square root of a negative number")
      }
      return x.squareRoot()
    }
    double("cbrt") { (x) throws(SQLError) in cbrt(x) }
    double("exp") { (x) throws(SQLError) in
      let result = exp(x)
      if result == 0, !x.isInfinite { throw DoubleArithmetic.underflow() }
      return result
    }
    double("ln") { (x) throws(SQLError) in log(try NumericFunctions.checkLogarithm(x)) }
    double("log", "log10") { (x) throws(SQLError) in log10(try NumericFunctions.checkLogarithm(x)) }
    double("sin") { (x) throws(SQLError) in sin(try NumericFunctions.finite(x)) }
    double("cos") { (x) throws(SQLError) in cos(try NumericFunctions.finite(x)) }
    double("tan") { (x) throws(SQLError) in tan(try NumericFunctions.finite(x)) }
    double("cot", isBounded: false) { (x) throws(SQLError) in 1 / tan(try NumericFunctions.finite(x)) }
    double("asin") { (x) throws(SQLError) in asin(try NumericFunctions.unit(x)) }
    double("acos") { (x) throws(SQLError) in acos(try NumericFunctions.unit(x)) }
    double("atan") { (x) throws(SQLError) in atan(x) }
    double("sinh", isBounded: false) { (x) throws(SQLError) in sinh(x) }
    double("cosh", isBounded: false) { (x) throws(SQLError) in cosh(x) }
    double("tanh") { (x) throws(SQLError) in tanh(x) }
    double("degrees") { (x) throws(SQLError) in x / (Double.pi / 180) }
    double("radians") { (x) throws(SQLError) in try DoubleArithmetic.apply(.multiplyDouble, x, Double.pi / 180) }
    scalar("atan2", [.float8, .float8], .float8) { (a, _) throws(SQLError) in Value(atan2(a[0].double, a[1].double)) }
    for name in ["power", "pow"] {
      scalar(name, [.float8, .float8], .float8) { (a, _) throws(SQLError) in
        Value(try NumericFunctions.power(a[0].double, a[1].double))
      }
    }
    infix("^", .float8, .float8, .float8) { (a, _) throws(SQLError) in
      Value(try NumericFunctions.power(a[0].double, a[1].double))
    }
    prefix("|/", .float8, .float8) { (a, _) throws(SQLError) in
      guard !(a[0].double < 0) else {
        throw SQLError(SQLState(rawValue: "2201F"), "cannot take square root of a negative number")
      }
      return Value(a[0].double.squareRoot())
    }
    prefix("||/", .float8, .float8) { (a, _) throws(SQLError) in Value(cbrt(a[0].double)) }
  }

  private mutating func addIntegerMath() {
    for (type, width) in [(TypeID.int4, Intrinsic.Width.int32), (.int8, .int64)] {
      scalar("gcd", [type, type], type) { (a, _) throws(SQLError) in
        let result = NumericFunctions.gcd(a[0].int.magnitude, a[1].int.magnitude)
        guard let fitting = Int64(exactly: result), CompiledExpression.fits(fitting, width.rawValue) else {
          throw CompiledExpression.intRange(width.rawValue)
        }
        return Value(fitting)
      }
      scalar("lcm", [type, type], type) { (a, _) throws(SQLError) in
        let (x, y) = (a[0].int.magnitude, a[1].int.magnitude)
        if x == 0 || y == 0 { return Value(0) }
        let (product, overflow) = (x / NumericFunctions.gcd(x, y)).multipliedReportingOverflow(by: y)
        guard !overflow, let fitting = Int64(exactly: product), CompiledExpression.fits(fitting, width.rawValue) else {
          throw CompiledExpression.intRange(width.rawValue)
        }
        return Value(fitting)
      }
    }
    scalar("factorial", [.int8], .numeric) { (a, c) throws(SQLError) in
      let n = a[0].int
      guard n >= 0 else { throw SQLError(.numericOutOfRange, "factorial of a negative number is undefined") }
      guard n <= 32_177 else { throw NumericVariable.overflow() }
      // By halves, so that most products are of short numbers.
      func product(_ factors: ClosedRange<Int64>) throws(SQLError) -> NumericVariable {
        if factors.count <= 4 { return NumericVariable(factors.reduce(1, *)) }
        let middle = (factors.lowerBound + factors.upperBound) / 2
        return try NumericVariable.multiply(
          product(factors.lowerBound...middle), product(middle + 1...factors.upperBound), scale: 0)
      }
      return try Numeric.checked(product(1...max(n, 1)), c.arena)
    }
  }
}

enum NumericFunctions {
  static func squareRoot(_ a: Value, _ arena: Arena) throws(SQLError) -> Value {
    if a.numericSpecial == .nan || a.numericSpecial == .infinity { return a }
    guard Numeric.sign(a) >= 0 else {
      throw SQLError(SQLState(rawValue: "2201F"), "cannot take square root of a negative number")
    }
    return Numeric.make(try NumericVariable(a).squareRoot(), arena)
  }

  static func exponential(_ a: Value, _ arena: Arena) throws(SQLError) -> Value {
    switch a.numericSpecial {
    case .nan?, .infinity?: return a
    case .negativeInfinity?: return Value(mantissa: 0, scale: 0)
    case nil: return try Numeric.checked(try NumericVariable(a).exponential(), arena)
    }
  }

  static func logarithmError(_ isZero: Bool) -> SQLError {
    SQLError(
      SQLState(rawValue: "2201E"),
      isZero ? "cannot take logarithm of zero" : "cannot take logarithm of a negative number")
  }

  static func checkLogarithm(_ x: Double) throws(SQLError) -> Double {
    if x == 0 { throw logarithmError(true) }
    if x < 0 { throw logarithmError(false) }
    return x
  }

  private static func checkLogarithm(_ a: Value) throws(SQLError) {
    if a.numericSpecial == .nan || a.numericSpecial == .infinity { return }
    let sign = Numeric.sign(a)
    guard sign > 0 else { throw logarithmError(sign == 0) }
  }

  static func logarithm(_ a: Value, _ arena: Arena) throws(SQLError) -> Value {
    try checkLogarithm(a)
    if a.numericSpecial != nil { return a }
    return Numeric.make(try NumericVariable(a).naturalLogarithm(), arena)
  }

  static func logarithm(_ base: Value, _ a: Value, _ arena: Arena) throws(SQLError) -> Value {
    if base.numericSpecial == .nan || a.numericSpecial == .nan { return .numericNaN }
    try checkLogarithm(base)
    try checkLogarithm(a)
    switch (base.numericSpecial, a.numericSpecial) {
    case (.infinity?, .infinity?): return .numericNaN
    case (.infinity?, _): return Value(mantissa: 0, scale: 0)
    case (_, .infinity?): return .numericInfinity
    default: return Numeric.make(try NumericVariable(a).logarithm(base: NumericVariable(base)), arena)
    }
  }

  private static func complexPower() -> SQLError {
    SQLError(SQLState(rawValue: "2201F"), "a negative number raised to a non-integer power yields a complex result")
  }

  static func power(_ a: Value, _ b: Value, _ arena: Arena) throws(SQLError) -> Value {
    let one = Value(mantissa: 1, scale: 0)
    if Numeric.special(a, b) != nil {
      // x^0 = 1 and 1^y = 1 even for NaN; the rest as doubles do.
      if b.numericSpecial == nil, Numeric.sign(b) == 0 { return one }
      if a.numericSpecial == nil, Numeric.compare(a, one) == 0 { return one }
      if a.numericSpecial == .nan || b.numericSpecial == .nan { return .numericNaN }
      if Numeric.sign(a) < 0, a.numericSpecial == nil, b.numericSpecial == nil { return .numericNaN }
      if a.numericSpecial == .negativeInfinity, b.numericSpecial == nil, !NumericVariable(b).isInteger {
        throw complexPower()
      }
      let result = try power(Numeric.double(a), Numeric.double(b))
      return result.isNaN
        ? .numericNaN
        : result.isInfinite
          ? (result > 0 ? .numericInfinity : .numericNegativeInfinity)
          : Value(mantissa: Int64(result), scale: 0)
    }
    let (x, y) = (NumericVariable(a), NumericVariable(b))
    if x.isZero, y.isNegative {
      throw SQLError(SQLState(rawValue: "2201F"), "zero raised to a negative power is undefined")
    }
    if x.isNegative, !y.isInteger {
      throw complexPower()
    }
    return try Numeric.checked(try x.power(y), arena)
  }

  static func power(_ x: Double, _ y: Double) throws(SQLError) -> Double {
    if x == 0, y < 0 {
      throw SQLError(SQLState(rawValue: "2201F"), "zero raised to a negative power is undefined")
    }
    if x < 0, y.rounded() != y, !y.isNaN, !y.isInfinite {
      throw complexPower()
    }
    let result = pow(x, y)
    if result.isInfinite, !x.isInfinite, !y.isInfinite { throw DoubleArithmetic.overflow() }
    if result == 0, x != 0, !x.isInfinite, !y.isInfinite { throw DoubleArithmetic.underflow() }
    return result
  }

  static func finite(_ x: Double) throws(SQLError) -> Double {
    guard !x.isInfinite else { throw SQLError(.numericOutOfRange, "input is out of range") }
    return x
  }
  static func unit(_ x: Double) throws(SQLError) -> Double {
    guard x.isNaN || (x >= -1 && x <= 1) else { throw SQLError(.numericOutOfRange, "input is out of range") }
    return x
  }

  static func gcd(_ a: UInt64, _ b: UInt64) -> UInt64 {
    var (x, y) = (a, b)
    while y != 0 { (x, y) = (y, x % y) }
    return x
  }

  /// By Euclid's way over decimals: every remainder has the larger of the two scales.
  static func greatestDivisor(
    _ a: NumericVariable, _ b: NumericVariable, _ context: EvaluationContext
  ) throws(SQLError) -> NumericVariable {
    var steps = StopMeter()
    var (x, y) = (a, b)
    while !y.isZero {
      try steps.spend(1 + x.digits.count * y.digits.count)
      (x, y) = (y, try NumericVariable.remainder(x, y))
    }
    x.isNegative = false
    x.displayScale = max(a.displayScale, b.displayScale)
    return x
  }

  static func leastMultiple(
    _ a: NumericVariable, _ b: NumericVariable, _ context: EvaluationContext
  ) throws(SQLError) -> NumericVariable {
    let scale = max(a.displayScale, b.displayScale)
    guard !a.isZero, !b.isZero else { return NumericVariable.zero.rounded(to: scale) }
    let divisor = try greatestDivisor(a, b, context)
    var result = try NumericVariable.multiply(
      try NumericVariable.divide(a, divisor, scale: 0, rounding: false), b, scale: b.displayScale)
    result.isNegative = false
    result.displayScale = scale
    return result
  }
}
