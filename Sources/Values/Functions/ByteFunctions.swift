internal import Syntax

// Functions of bytea beyond those of text: bits, and a part put in the place of another.

extension FunctionRegistry {
  mutating func addBytes() {
    for hasCount in [false, true] {
      scalar("overlay", [.bytea, .bytea, .int4] + (hasCount ? [.int4] : []), .bytea) { (a, c) throws(SQLError) in
        let (bytes, new) = (a[0].bytes, a[1].bytes)
        guard a[2].int > 0 else { throw TextFunctions.negativeLength() }
        let end = a[2].int + (hasCount ? a[3].int : Int64(new.count))
        guard end <= Int64(Int32.max) else { throw CompiledExpression.intRange(Intrinsic.Width.int32.rawValue) }
        let tail = bytes.dropFirst(max(0, Int(end) - 1))
        return try TextFunctions.joined([bytes.prefix(Int(a[2].int) - 1), new, tail], c.arena)
      }
    }
    scalar("get_bit", [.bytea, .int8], .int4) { (a, _) throws(SQLError) in
      let bit = try BinaryFunctions.index(a[1].int, a[0].bytes.count * 8)
      return Value(Int(a[0].bytes[bit / 8] >> UInt8(bit % 8) & 1))
    }
    scalar("set_bit", [.bytea, .int8, .int4], .bytea) { (a, c) throws(SQLError) in
      let bit = try BinaryFunctions.index(a[1].int, a[0].bytes.count * 8)
      guard a[2].int == 0 || a[2].int == 1 else { throw SQLError(.invalidParameterValue, "new bit must be 0 or 1") }
      var bytes = a[0].bytes.array
      let mask: UInt8 = 1 << UInt8(bit % 8)
      bytes[bit / 8] = a[2].int == 1 ? bytes[bit / 8] | mask : bytes[bit / 8] & ~mask
      return Value(c.arena.copy(bytes))
    }
    scalar("bit_count", [.bytea], .int8) { (a, _) throws(SQLError) in
      Value(a[0].bytes.reduce(0) { $0 + $1.nonzeroBitCount })
    }
    infix("!~~", .bytea, .bytea, .bool, negator: "~~") { (a, _) throws(SQLError) in
      Value(!(try LikeMatcher.matches(a[0].bytes, a[1].bytes, isBinary: true)))
    }
    for (name, negated) in [("like", false), ("notlike", true)] {
      scalar(name, [.bytea, .bytea], .bool) { (a, _) throws(SQLError) in
        Value(try LikeMatcher.matches(a[0].bytes, a[1].bytes, isBinary: true) != negated)
      }
    }
    // The order by bytes, whatever the collation: what indexes for LIKE are asked with.
    let orders: [(String, Intrinsic.Comparison, String, String)] = [
      ("~<~", .less, "~>~", "~>=~"), ("~<=~", .lessOrEqual, "~>=~", "~>~"), ("~>~", .greater, "~<~", "~<=~"),
      ("~>=~", .greaterOrEqual, "~<=~", "~<~"),
    ]
    for type in [TypeID.text, .bpchar] {
      guard let order = ValueOrder(type) else { continue }
      for (name, comparison, commutator, negator) in orders {
        let mask = comparison.mask
        infix(name, type, type, .bool, commutator: commutator, negator: negator) { (a, _) throws(SQLError) in
          Value(mask & (1 << UInt8(order.compare(a[0], a[1]) + 1)) != 0)
        }
      }
    }
    for (name, type) in [("byteacmp", TypeID.bytea), ("bttextcmp", .text), ("bpcharcmp", .bpchar)] {
      let isPadded = type == .bpchar
      scalar(name, [type, type], .int4) { (a, _) throws(SQLError) in
        let x = isPadded ? ValueOrder.unpadded(a[0].bytes) : a[0].bytes
        let y = isPadded ? ValueOrder.unpadded(a[1].bytes) : a[1].bytes
        // How far apart the first bytes are that differ; behind the end of a text stands a zero.
        if let (p, q) = zip(x, y).first(where: { $0 != $1 }) { return Value(Int(p) - Int(q)) }
        let common = min(x.count, y.count)
        if type == .bytea || x.count == y.count { return Value((x.count - y.count).signum()) }
        return Value(x.count > y.count ? Int(x[common]) : -Int(y[common]))
      }
    }
  }
}
