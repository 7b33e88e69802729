internal import Platform
internal import Syntax

// Operators and functions of bit strings.

extension FunctionRegistry {
  mutating func addBits() {
    addBitOperators()
    addBitParts()
    addBitCasts()
    for (name, combine) in BitFunctions.combinations {
      aggregate(
        name, [.bit], .bit, start: HeldValue(),
        { (s, a, c) throws(SQLError) in
          try s.hold(s.isSet ? try BitFunctions.combined(s.value, a[0], name, c.arena, combine) : a[0], c.stateArena)
        }, finish: { (s, _) throws(SQLError) in s.isSet ? s.value : .null })
    }
  }

  private mutating func addBitOperators() {
    compare(.bit, .bit, nil)
    compare(.varbit, .varbit, nil)
    for (name, word, combine) in [("&", "AND", 0), ("|", "OR", 1), ("#", "XOR", 2)] {
      let combine = BitFunctions.combinations[combine].1
      infix(name, .bit, .bit, .bit, commutator: name) { (a, c) throws(SQLError) in
        try BitFunctions.combined(a[0], a[1], word, c.arena, combine)
      }
    }
    prefix("~", .bit, .bit) { (a, c) throws(SQLError) in
      var bits = BitString(a[0])
      for index in bits.bytes.indices { bits.bytes[index] = ~bits.bytes[index] }
      bits.clearRest()
      return bits.value(c.arena)
    }
    infix("<<", .bit, .int4, .bit) { (a, c) throws(SQLError) in
      BitString(a[0]).shifted(by: Int(a[1].int)).value(c.arena)
    }
    infix(">>", .bit, .int4, .bit) { (a, c) throws(SQLError) in
      BitString(a[0]).shifted(by: -Int(a[1].int)).value(c.arena)
    }
    infix("||", .varbit, .varbit, .varbit) { (a, c) throws(SQLError) in
      var bits = BitString(a[0])
      bits.append(BitString(a[1]))
      return bits.value(c.arena)
    }
  }

  private mutating func addBitParts() {
    for name in ["length", "bit_length"] {
      scalar(name, [.bit], .int4) { (a, _) throws(SQLError) in Value(BitString.count(a[0].bytes)) }
    }
    scalar("octet_length", [.bit], .int4) { (a, _) throws(SQLError) in Value((BitString.count(a[0].bytes) + 7) / 8) }
    scalar("bit_count", [.bit], .int8) { (a, _) throws(SQLError) in
      Value(a[0].bytes.dropFirst(1).reduce(0) { $0 + $1.nonzeroBitCount })
    }
    scalar("get_bit", [.bit, .int4], .int4) { (a, _) throws(SQLError) in
      let bits = a[0].bytes
      let index = try BitFunctions.index(a[1].int, BitString.count(bits))
      return Value(Int(bits[1 + index >> 3] >> UInt8(7 - index & 7) & 1))
    }
    scalar("set_bit", [.bit, .int4, .int4], .bit) { (a, c) throws(SQLError) in
      var bits = BitString(a[0])
      let index = try BitFunctions.index(a[1].int, bits.count)
      guard a[2].int == 0 || a[2].int == 1 else { throw SQLError(.invalidParameterValue, "new bit must be 0 or 1") }
      bits[index] = a[2].int == 1
      return bits.value(c.arena)
    }
    for hasCount in [false, true] {
      let count: [TypeID] = hasCount ? [.int4] : []
      scalar("substring", [.bit, .int4] + count, .bit) { (a, c) throws(SQLError) in
        try BitFunctions.substring(BitString(a[0]), from: a[1].int, count: hasCount ? a[2].int : nil).value(c.arena)
      }
      scalar("overlay", [.bit, .bit, .int4] + count, .bit) { (a, c) throws(SQLError) in
        let (bits, new) = (BitString(a[0]), BitString(a[1]))
        guard a[2].int > 0 else { throw TextFunctions.negativeLength() }
        let end = a[2].int + (hasCount ? a[3].int : Int64(new.count))
        guard end <= Int64(Int32.max) else { throw CompiledExpression.intRange(Intrinsic.Width.int32.rawValue) }
        var result = try BitFunctions.substring(bits, from: 1, count: a[2].int - 1)
        result.append(new)
        result.append(try BitFunctions.substring(bits, from: end, count: nil))
        return result.value(c.arena)
      }
    }
    scalar("position", [.bit, .bit], .int4) { (a, _) throws(SQLError) in
      Value(try BitFunctions.position(of: BitString(a[1]), in: BitString(a[0])))
    }
  }

  private mutating func addBitCasts() {
    add(CastEntry(source: .bit, target: .varbit, context: .implicit, method: .relabel))
    add(CastEntry(source: .varbit, target: .bit, context: .implicit, method: .relabel))
    for (type, width) in [(TypeID.int4, 32), (.int8, 64)] {
      let toInteger = ScalarFunction(type.info.name, [.bit], returns: type) { (a, _) throws(SQLError) in
        let count = BitString.count(a[0].bytes)
        guard count <= width else {
          throw SQLError(.numericOutOfRange, "\(type.info.displayName) out of range")
        }
        let number = a[0].bytes.dropFirst(1).reduce(UInt64(0)) { $0 << 8 | UInt64($1) } >> (-count & 7)
        return Value(width == 32 ? Int64(Int32(truncatingIfNeeded: number)) : Int64(bitPattern: number))
      }
      add(CastEntry(source: .bit, target: type, context: .explicit, method: .function(toInteger)))
      add(CastEntry(source: type, target: .bit, context: .explicit, method: BitFunctions.cast(from: type, length: 1)))
      scalar("bit", [type, .int4], .bit) { (a, c) throws(SQLError) in
        // What can be no length counts as 1.
        let length = (1...2_147_483_640).contains(a[1].int) ? Int(a[1].int) : 1
        return try BitFunctions.bits(of: a[0].int, length: length).value(c.arena)
      }
    }
  }
}

enum BitFunctions {
  static let lengthMismatch = SQLState(rawValue: "22026")
  static let combinations: [(String, @Sendable (UInt8, UInt8) -> UInt8)] = [
    ("bit_and", { $0 & $1 }), ("bit_or", { $0 | $1 }), ("bit_xor", { $0 ^ $1 }),
  ]

  /// How an integer becomes as many bits: those that it ends with.
  static func cast(from type: TypeID, length: Int) -> TypedExpression.CastMethod {
    .function(
      ScalarFunction("bit", [type], returns: .bit) { (a, c) throws(SQLError) in
        try bits(of: a[0].int, length: length).value(c.arena)
      })
  }

  /// The longest string of bits whose text is still a value.
  private static let longestCount = 1 << 30

  static func bits(of number: Int64, length: Int) throws(SQLError) -> BitString {
    guard length <= longestCount else {
      throw SQLError(
        .programLimit, "a bit string of \(length) bits is too long", detail: "The limit is \(longestCount) bits.")
    }
    try StatementMemory.require(length / 8)
    var bits = BitString(count: length)
    // What is before its own bits has the integer's sign.
    if number < 0, length > 64 {
      for index in bits.bytes.indices { bits.bytes[index] = 0xff }
      if length & 7 != 0 { bits.bytes[bits.bytes.count - 1] = 0xff << UInt8(8 - length & 7) }
    }
    for place in 0..<min(length, 64) { bits[length - 1 - place] = number >> Int64(place) & 1 == 1 }
    return bits
  }

  static func combined(
    _ a: Value, _ b: Value, _ word: String, _ arena: Arena, _ combine: (UInt8, UInt8) -> UInt8
  ) throws(SQLError) -> Value {
    var x = BitString(a)
    let y = BitString(b)
    guard x.count == y.count else {
      let word = word.hasPrefix("bit_") ? word.dropFirst(4).uppercased() : word
      throw SQLError(lengthMismatch, "cannot \(word) bit strings of different sizes")
    }
    for index in x.bytes.indices { x.bytes[index] = combine(x.bytes[index], y.bytes[index]) }
    return x.value(arena)
  }

  static func index(_ n: Int64, _ count: Int) throws(SQLError) -> Int {
    guard n >= 0, n < Int64(count) else {
      throw SQLError(SQLState(rawValue: "2202E"), "bit index \(n) out of valid range (0..\(count - 1))")
    }
    return Int(n)
  }

  static func substring(_ bits: BitString, from start: Int64, count: Int64?) throws(SQLError) -> BitString {
    if let count, count < 0 { throw TextFunctions.negativeLength() }
    let first = min(max(start - 1, 0), Int64(bits.count))
    let end = count.map { min(max(start - 1 + $0, first), Int64(bits.count)) } ?? Int64(bits.count)
    return bits.part(Int(first), Int(end))
  }

  /// Where the needle begins, from 1; 0 for nowhere.
  static func position(of needle: BitString, in bits: BitString) throws(SQLError) -> Int {
    // No bits are found at the beginning of any, but not where there are none.
    guard bits.count > 0, needle.count <= bits.count else { return 0 }
    guard needle.count > 0 else { return 1 }
    var meter = StopMeter()
    for start in 0...(bits.count - needle.count) {
      var matched = 0
      while matched < needle.count, bits[start + matched] == needle[matched] { matched += 1 }
      if matched == needle.count { return start + 1 }
      try meter.spend(matched + 1)
    }
    return 0
  }
}
