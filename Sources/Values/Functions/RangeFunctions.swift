internal import Syntax

// Constructors, operators, functions and aggregates of ranges and multiranges.
//
// A range and a multirange are both sets of values (`RangeSet`), so one body serves an operator between either.

extension FunctionRegistry {
  mutating func addRanges() {
    for type in RangeType.all { addRangeConstructors(type, type.id.info.name, type.multirange.info.name) }
    addRangeTests()
    addRangeSets()
    addRangeEnds()
    addRangeAggregates()
  }

  /// What makes ranges of an application's own type, and its multiranges: functions of the types' names.
  package mutating func addRange(_ type: TypeID, name: String, multirange: String) {
    guard let type = RangeType.of(type) else { return }
    addRangeConstructors(type, name, multirange)
  }

  private mutating func addRangeConstructors(_ type: RangeType, _ name: String, _ multirange: String) {
    scalar(name, [type.subtype, type.subtype], type.id, strict: false) { (a, c) throws(SQLError) in
      try RangeFunctions.make(type, a[0], a[1], lowerIn: true, upperIn: false, c.arena)
    }
    scalar(name, [type.subtype, type.subtype, .text], type.id, strict: false) { (a, c) throws(SQLError) in
      guard !a[2].isNull else {
        throw SQLError(SQLState(rawValue: "22000"), "range constructor flags argument must not be null")
      }
      let flags = a[2].string
      guard flags.count == 2, let first = flags.first, let last = flags.last, "[(".contains(first), "])".contains(last)
      else {
        throw SQLError(
          .syntaxError, "invalid range bound flags", hint: "Valid values are \"[]\", \"[)\", \"(]\", and \"()\".")
      }
      return try RangeFunctions.make(type, a[0], a[1], lowerIn: first == "[", upperIn: last == "]", c.arena)
    }
    let joined: ScalarImplementation = { (a, c) throws(SQLError) in
      var spans: [Span] = []
      for index in 0..<a.count { spans += try RangeSet(a[index]).spans }
      return try RangeSet.joined(type, spans).multirange(c.arena)
    }
    scalar(multirange, [], type.multirange, .immutable, joined)
    scalar(multirange, [type.id], type.multirange, .immutable, joined)
    scalar(multirange, [], type.multirange, strict: false, variadic: type.id) { (a, c) throws(SQLError) in
      guard (0..<a.count).allSatisfy({ !a[$0].isNull }) else {
        throw SQLError(SQLState(rawValue: "22004"), "multirange values cannot contain null members")
      }
      return try joined(a, &c)
    }
    add(
      CastEntry(
        source: type.id, target: type.multirange, context: .explicit,
        method: .function(ScalarFunction(multirange, [type.id], returns: type.multirange, body: joined))))
  }

  private mutating func addRangeTests() {
    typealias Test = @Sendable (Value, Value) throws(SQLError) -> Bool
    func ofHulls(_ test: @escaping @Sendable (RangeType, Span, Span) -> Bool) -> Test {
      { (a, b) throws(SQLError) in
        let left = try RangeView(a)
        guard let first = try left.hull(), let second = try RangeView(b).hull() else { return false }
        return test(left.type, first, second)
      }
    }
    let tests: [(String, String?, Test)] = [
      ("&&", "&&", { (a, b) throws(SQLError) in try RangeView(a).overlaps(RangeView(b)) }),
      ("@>", "<@", { (a, b) throws(SQLError) in try RangeView(a).contains(RangeView(b)) }),
      ("<@", "@>", { (a, b) throws(SQLError) in try RangeView(b).contains(RangeView(a)) }),
      ("<<", ">>", ofHulls { $0.compare($1.upper, $2.lower) < 0 }),
      (">>", "<<", ofHulls { $0.compare($2.upper, $1.lower) < 0 }),
      ("&<", nil, ofHulls { $0.compare($1.upper, $2.upper) <= 0 }),
      ("&>", nil, ofHulls { $0.compare($1.lower, $2.lower) >= 0 }),
      ("-|-", "-|-", ofHulls { $0.touch($1.upper, $2.lower) || $0.touch($2.upper, $1.lower) }),
    ]
    let kinds: [TypeID] = [.anyrange, .anymultirange]
    for (name, commutator, test) in tests {
      for left in kinds {
        for right in kinds {
          infix(name, left, right, .bool, commutator: commutator) { (a, _) throws(SQLError) in
            Value(try test(a[0], a[1]))
          }
        }
      }
    }
    for kind in kinds {
      infix("@>", kind, .anyelement, .bool, commutator: "<@") { (a, _) throws(SQLError) in
        Value(try RangeView(a[0]).contains(a[1]))
      }
      infix("<@", .anyelement, kind, .bool, commutator: "@>") { (a, _) throws(SQLError) in
        Value(try RangeView(a[1]).contains(a[0]))
      }
      scalar("isempty", [kind], .bool) { (a, _) throws(SQLError) in Value(try RangeView(a[0]).count == 0) }
    }
  }

  private mutating func addRangeSets() {
    typealias Operation = @Sendable (RangeSet, RangeSet) -> RangeSet
    let operations: [(String, String?, String, Operation)] = [
      ("+", "+", "union", { $0.union($1) }), ("-", nil, "difference", { $0.subtracting($1) }),
      ("*", "*", "intersection", { $0.intersection($1) }),
    ]
    for (name, commutator, word, operation) in operations {
      infix(name, .anyrange, .anyrange, .anyrange, commutator: commutator) { (a, c) throws(SQLError) in
        let result = operation(try RangeSet(a[0]), try RangeSet(a[1]))
        guard result.spans.count <= 1 else {
          throw SQLError(SQLState(rawValue: "22000"), "result of range \(word) would not be contiguous")
        }
        return RangeSet.range(result.spans.first, result.type, c.arena)
      }
      infix(name, .anymultirange, .anymultirange, .anymultirange, commutator: commutator) { (a, c) throws(SQLError) in
        try operation(try RangeSet(a[0]), try RangeSet(a[1])).multirange(c.arena)
      }
    }
    scalar("range_merge", [.anyrange, .anyrange], .anyrange) { (a, c) throws(SQLError) in
      let both = try RangeSet(a[0]).union(try RangeSet(a[1]))
      return RangeSet.range(both.hull, both.type, c.arena)
    }
    scalar("range_merge", [.anymultirange], .anyrange) { (a, c) throws(SQLError) in
      let set = try RangeView(a[0])
      return RangeSet.range(try set.hull(), set.type, c.arena)
    }
    scalar("multirange", [.anyrange], .anymultirange) { (a, c) throws(SQLError) in
      try RangeSet(a[0]).multirange(c.arena)
    }
    add(
      SetFunction(
        "unnest", [.anymultirange], columns: [(name: "unnest", type: .anyrange)],
        specialise: { (types) throws(SQLError) in
          let range = RangeType.of(types[0].id)?.id ?? .int4range
          return SetFunction("unnest", [types[0].id], columns: [(name: "unnest", type: range)]) {
            (a, _) throws(SQLError) in UnnestIterator(a[0])
          }
        }
      ) { (a, _) throws(SQLError) in UnnestIterator(a[0]) })
  }

  private mutating func addRangeEnds() {
    for kind in [TypeID.anyrange, .anymultirange] {
      for isLower in [true, false] {
        let name = isLower ? "lower" : "upper"
        let end: @Sendable (Value) throws(SQLError) -> RangeEnd? = { (value) throws(SQLError) in
          try RangeView(value).end(isLower: isLower)
        }
        scalar(name, [kind], .anyelement) { (a, _) throws(SQLError) in try end(a[0])?.value ?? .null }
        scalar("\(name)_inc", [kind], .bool) { (a, _) throws(SQLError) in Value(try end(a[0])?.isInclusive == true) }
        scalar("\(name)_inf", [kind], .bool) { (a, _) throws(SQLError) in Value(try end(a[0])?.isInfinite == true) }
      }
    }
  }

  private mutating func addRangeAggregates() {
    for kind in [TypeID.anyrange, .anymultirange] {
      add(
        AggregateFunction.typed(
          "range_agg", [kind], .anymultirange, start: GrowingValues(),
          { (s, a, c) throws(SQLError) in try s.append(a[0].copied(into: c.stateArena), c.stateArena) },
          finish: { (s, c) throws(SQLError) in
            let values = s.values
            guard let first = values.first else { return .null }
            var spans: [Span] = []
            for value in values { spans += try RangeSet(value).spans }
            return try RangeSet.joined(try RangeSet(first).type, spans).multirange(c.arena)
          }))
      add(
        AggregateFunction.typed(
          "range_intersect_agg", [kind], kind, start: HeldValue(),
          { (s, a, c) throws(SQLError) in
            guard s.isSet else { return try s.hold(a[0], c.stateArena) }
            let common = try RangeSet(s.value).intersection(try RangeSet(a[0]))
            try s.hold(
              kind == .anyrange
                ? RangeSet.range(common.spans.first, common.type, c.arena) : try common.multirange(c.arena),
              c.stateArena)
          }, finish: { (s, _) throws(SQLError) in s.isSet ? s.value : .null }))
    }
  }
}

enum RangeFunctions {
  static func make(
    _ type: RangeType, _ lower: Value, _ upper: Value, lowerIn: Bool, upperIn: Bool, _ arena: Arena
  ) throws(SQLError) -> Value {
    let span = try type.span(
      RangeEnd(lower, isInclusive: lowerIn, isLower: true), RangeEnd(upper, isInclusive: upperIn, isLower: false))
    return RangeSet.range(span, type, arena)
  }
}
