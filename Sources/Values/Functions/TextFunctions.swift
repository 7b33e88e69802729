// Functions of text. Positions and lengths count characters (Unicode scalars); upper, lower and initcap map the whole of
// Unicode by the standard library's simple mappings, the same everywhere.

internal import Platform
internal import Syntax

extension FunctionRegistry {
  mutating func addText() {
    addConcatenation()
    addLengths()
    addSlices()
    addTrimming()
    addRewriting()
    addQuoting()
  }

  private mutating func addConcatenation() {
    infix("||", .text, .text, .text, function: "textcat") { (a, c) throws(SQLError) in
      try TextFunctions.joined([a[0].bytes, a[1].bytes], c.arena)
    }
    infix("||", .bytea, .bytea, .bytea, function: "byteacat") { (a, c) throws(SQLError) in
      try TextFunctions.joined([a[0].bytes, a[1].bytes], c.arena)
    }
    // text || anything and anything || text: the other operand by its cast to text, which is its output function but for
    // booleans.
    let operand: @Sendable (Value, TypeID, inout EvaluationContext) throws(SQLError) -> Bytes = {
      (value, type, c) throws(SQLError) in
      if type == .bool { return c.arena.copy(value.bool ? "true" : "false") }
      return try TypeCodec.text(value, type, c.arena, c.format)
    }
    for (left, right) in [(TypeID.text, TypeID.anynonarray), (.anynonarray, .text)] {
      let entry = ScalarFunction(
        "textanycat", [left, right], returns: .text, .stable,
        specialise: { (types) throws(SQLError) in
          let (l, r) = (types[0].id, types[1].id)
          return ScalarFunction("textanycat", [l, r], returns: .text, .stable) { (a, c) throws(SQLError) in
            try TextFunctions.joined([try operand(a[0], l, &c), try operand(a[1], r, &c)], c.arena)
          }
        }
      ) { (a, c) throws(SQLError) in try TextFunctions.joined([a[0].bytes, a[1].bytes], c.arena) }
      add(Operator("||", left, right, entry))
    }
    anyText("concat", leading: []) { (parts) throws(SQLError) in try parts.joined(by: .empty) }
    anyText("concat_ws", leading: [.text]) { (parts) throws(SQLError) in
      parts.values[0].isNull ? .null : try parts.joined(by: parts.values[0].bytes)
    }
    anyText("format", leading: [.text]) { (parts) throws(SQLError) in
      parts.values[0].isNull ? .null : try TextFunctions.format(parts.values[0].bytes, parts, parts.arena)
    }
  }

  /// A function over any number of values of any types, behind the leading ones.
  private mutating func anyText(
    _ name: String, leading: [TypeID], _ body: @escaping @Sendable (TextArguments) throws(SQLError) -> Value
  ) {
    let specialise: @Sendable ([SQLType]) throws(SQLError) -> ScalarFunction = { (given) throws(SQLError) in
      let types = given.map(\.id)
      return ScalarFunction(name, types, returns: .text, .stable, strict: false) { (a, c) throws(SQLError) in
        try body(TextArguments(values: a, types: types, skipped: leading.count, arena: c.arena, format: c.format))
      }
    }
    let unused: ScalarImplementation = { (_, _) throws(SQLError) in .null }
    add(
      ScalarFunction(
        name, leading, variadic: .any, returns: .text, .stable, strict: false, specialise: specialise, body: unused))
    // format('text') needs no values; concat_ws(',') does.
    if name == "format" {
      add(ScalarFunction(name, leading, returns: .text, .stable, strict: false, specialise: specialise, body: unused))
    }
  }

  private mutating func addLengths() {
    for name in ["length", "char_length", "character_length"] {
      scalar(name, [.text], .int4) { (a, _) throws(SQLError) in Value(TextScan.characterCount(a[0].bytes)) }
      scalar(name, [.bpchar], .int4) { (a, _) throws(SQLError) in
        Value(TextScan.characterCount(ValueOrder.unpadded(a[0].bytes)))
      }
    }
    scalar("length", [.bytea], .int4) { (a, _) throws(SQLError) in Value(a[0].bytes.count) }
    for type in [TypeID.text, .bytea, .bpchar] {
      scalar("octet_length", [type], .int4) { (a, _) throws(SQLError) in Value(a[0].bytes.count) }
      if type != .bpchar {
        scalar("bit_length", [type], .int4) { (a, _) throws(SQLError) in Value(a[0].bytes.count * 8) }
      }
    }
    scalar("ascii", [.text], .int4) { (a, _) throws(SQLError) in
      Value(
        a[0].bytes.isEmpty
          ? 0 : Int(a[0].bytes.prefix(min(4, a[0].bytes.count)).string.unicodeScalars.first?.value ?? 0))
    }
    scalar("chr", [.int4], .text) { (a, c) throws(SQLError) in
      let code = a[0].int
      guard code != 0 else { throw SQLError(.programLimit, "null character not permitted") }
      guard code > 0 else { throw SQLError(.invalidParameterValue, "character number must be positive") }
      guard let scalar = UnicodeScalar(UInt32(truncatingIfNeeded: code)) else {
        throw SQLError(.programLimit, "requested character too large for encoding: \(code)")
      }
      return Value(c.arena.copy(String(Character(scalar))))
    }
    for name in ["strpos", "position"] {
      scalar(name, [.text, .text], .int4) { (a, _) throws(SQLError) in
        try TextFunctions.position(a[0].bytes, a[1].bytes)
      }
      scalar(name, [.bytea, .bytea], .int4) { (a, _) throws(SQLError) in
        Value((try TextFunctions.find(a[1].bytes, in: a[0].bytes) ?? -1) + 1)
      }
    }
    scalar("starts_with", [.text, .text], .bool) { (a, _) throws(SQLError) in Value(a[0].bytes.starts(with: a[1].bytes))
    }
    infix("^@", .text, .text, .bool) { (a, _) throws(SQLError) in Value(a[0].bytes.starts(with: a[1].bytes)) }
  }

  private mutating func addSlices() {
    for name in ["substr", "substring"] {
      scalar(name, [.text, .int4], .text) { (a, _) throws(SQLError) in
        try TextFunctions.substring(a[0].bytes, from: a[1].int, count: nil)
      }
      scalar(name, [.text, .int4, .int4], .text) { (a, _) throws(SQLError) in
        try TextFunctions.substring(a[0].bytes, from: a[1].int, count: a[2].int)
      }
      scalar(name, [.bytea, .int4], .bytea) { (a, _) throws(SQLError) in
        Value(a[0].bytes.dropFirst(Int(max(0, a[1].int - 1))))
      }
      scalar(name, [.bytea, .int4, .int4], .bytea) { (a, _) throws(SQLError) in
        guard a[2].int >= 0 else { throw TextFunctions.negativeLength() }
        let start = max(0, a[1].int - 1)
        let end = max(start, a[1].int - 1 + a[2].int)
        return Value(a[0].bytes.prefix(Int(end)).dropFirst(Int(start)))
      }
    }
    scalar("left", [.text, .int4], .text) { (a, _) throws(SQLError) in
      let n = Int(a[1].int)
      let count = n >= 0 ? n : TextScan.characterCount(a[0].bytes) + n
      return Value(a[0].bytes.prefix(TextScan.byteOffset(ofCharacter: count, in: a[0].bytes)))
    }
    scalar("right", [.text, .int4], .text) { (a, _) throws(SQLError) in
      let n = Int(a[1].int)
      // PostgreSQL cannot negate the least number, and skips nothing.
      let skip = n >= 0 ? TextScan.characterCount(a[0].bytes) - n : n == Int(Int32.min) ? 0 : -n
      return Value(a[0].bytes.dropFirst(TextScan.byteOffset(ofCharacter: skip, in: a[0].bytes)))
    }
    scalar("split_part", [.text, .text, .int4], .text) { (a, _) throws(SQLError) in
      try TextFunctions.splitPart(a[0].bytes, a[1].bytes, Int(a[2].int))
    }
    for (name, hasPadding) in [("lpad", true), ("lpad", false), ("rpad", true), ("rpad", false)] {
      let isLeft = name == "lpad"
      scalar(name, hasPadding ? [.text, .int4, .text] : [.text, .int4], .text) { (a, c) throws(SQLError) in
        let fill = hasPadding ? a[2].bytes.array : [32]
        return try Bytes.with(fill) { (fill) throws(SQLError) in
          try TextFunctions.pad(a[0].bytes, Int(a[1].int), fill, left: isLeft, c.arena)
        }
      }
    }
    scalar("overlay", [.text, .text, .int4], .text) { (a, c) throws(SQLError) in
      try TextFunctions.overlay(a[0].bytes, a[1].bytes, a[2].int, Int64(TextScan.characterCount(a[1].bytes)), c.arena)
    }
    scalar("overlay", [.text, .text, .int4, .int4], .text) { (a, c) throws(SQLError) in
      try TextFunctions.overlay(a[0].bytes, a[1].bytes, a[2].int, a[3].int, c.arena)
    }
  }

  private mutating func addTrimming() {
    for (name, left, right) in [("btrim", true, true), ("ltrim", true, false), ("rtrim", false, true)] {
      scalar(name, [.text], .text) { (a, _) throws(SQLError) in
        try Bytes.with([32]) { (set) throws(SQLError) in
          Value(try TextFunctions.trim(a[0].bytes, set, left: left, right: right))
        }
      }
      scalar(name, [.text, .text], .text) { (a, _) throws(SQLError) in
        Value(try TextFunctions.trim(a[0].bytes, a[1].bytes, left: left, right: right))
      }
      scalar(name, [.bytea, .bytea], .bytea) { (a, _) throws(SQLError) in
        var isInSet = [Bool](repeating: false, count: 256)
        for byte in a[1].bytes { isInSet[Int(byte)] = true }
        var (start, end) = (0, a[0].bytes.count)
        while left, start < end, isInSet[Int(a[0].bytes[start])] { start += 1 }
        while right, end > start, isInSet[Int(a[0].bytes[end - 1])] { end -= 1 }
        return Value(a[0].bytes[start..<end])
      }
    }
  }

  private mutating func addRewriting() {
    scalar("upper", [.text], .text) { (a, c) throws(SQLError) in
      try LetterCase.upper.applied(to: a[0].bytes, c.arena)
    }
    scalar("lower", [.text], .text) { (a, c) throws(SQLError) in
      try LetterCase.lower.applied(to: a[0].bytes, c.arena)
    }
    scalar("initcap", [.text], .text) { (a, c) throws(SQLError) in
      try LetterCase.capitalised(a[0].bytes, c.arena)
    }
    scalar("reverse", [.text], .text) { (a, c) throws(SQLError) in
      try TextFunctions.reversed(a[0].bytes, c.arena)
    }
    scalar("repeat", [.text, .int4], .text) { (a, c) throws(SQLError) in
      let n = Int(max(0, a[1].int))
      try TextFunctions.checkLength(a[0].bytes.count * n)
      return Value(try TextFunctions.repeated(a[0].bytes, n, c.arena))
    }
    scalar("replace", [.text, .text, .text], .text) { (a, c) throws(SQLError) in
      try TextFunctions.replace(a[0].bytes, a[1].bytes, a[2].bytes, c.arena)
    }
    scalar("translate", [.text, .text, .text], .text) { (a, c) throws(SQLError) in
      try TextFunctions.translate(a[0].bytes, a[1].bytes, a[2].bytes, c.arena)
    }
    for type in [TypeID.int4, .int8] {
      scalar("to_hex", [type], .text) { (a, c) throws(SQLError) in
        let value = type == .int4 ? UInt64(UInt32(truncatingIfNeeded: a[0].int)) : UInt64(bitPattern: a[0].int)
        return Value(c.arena.copy(String(value, radix: 16)))
      }
    }
  }

  private mutating func addQuoting() {
    scalar("quote_ident", [.text], .text) { (a, c) throws(SQLError) in
      Value(c.arena.copy(TextFunctions.quotedIdentifier(a[0].string)))
    }
    for isStrict in [false, true] {
      scalar("parse_ident", isStrict ? [.text] : [.text, .bool], TypeID(1009)) { (a, c) throws(SQLError) in
        let parts = try Identifiers.parse(a[0].bytes, isStrict: isStrict || a[1].bool)
        return try ArrayBuilder.make(parts.map { Value(c.arena.copy($0)) }, element: .text, c.arena)
      }
    }
    scalar("quote_literal", [.text], .text) { (a, c) throws(SQLError) in
      try TextFunctions.quotedLiteral(a[0].bytes, c.arena)
    }
    scalar("quote_nullable", [.text], .text, strict: false) { (a, c) throws(SQLError) in
      a[0].isNull ? Value(Bytes("NULL")) : try TextFunctions.quotedLiteral(a[0].bytes, c.arena)
    }
    for (name, isStrict) in [("quote_literal", true), ("quote_nullable", false)] {
      add(
        ScalarFunction(
          name, [.anyelement], returns: .text, .stable, strict: isStrict,
          specialise: { (types) throws(SQLError) in
            let type = types[0].id
            return ScalarFunction(name, [type], returns: .text, .stable, strict: isStrict) { (a, c) throws(SQLError) in
              if a[0].isNull { return Value(c.arena.copy("NULL")) }
              let text = type == .bool ? (a[0].bool ? "true" : "false") : try TypeCodec.string(a[0], type, c.format)
              return Value(c.arena.copy(TextFunctions.quotedLiteral(text)))
            }
          }
        ) { (_, _) throws(SQLError) in .null })
    }
  }
}
