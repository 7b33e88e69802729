import TestSupport
import Testing
import Values

@Suite struct RowSieveTests {
  private static let types: [SQLType] = [
    .int2, .text, .int4, .bool, .int8, .numeric, .text, .uuid, .int4, .float4, .float8, .int2,
  ]
  /// Before the table's columns lie those of a row around it, of the same types.
  private static let base = types.count

  private static func number(_ type: SQLType, _ dice: inout Dice) -> Int64 {
    let greatest = type == .int2 ? Int64(Int16.max) : type == .int4 ? Int64(Int32.max) : Int64.max
    return [-greatest - 1, -2, -1, 0, 0, 1, 2, greatest].randomElement(using: &dice)!
  }

  private static func value(_ type: SQLType, _ dice: inout Dice, _ arena: Arena) -> Value {
    if Int.random(in: 0..<20, using: &dice) == 0 { return .sqlNull }
    return datum(type, &dice).value(in: arena)
  }

  private static func datum(_ type: SQLType, _ dice: inout Dice) -> Datum {
    let arena = Arena()
    defer { withExtendedLifetime(arena) {} }
    switch type.id {
    case .bool: return .bool(Bool.random(using: &dice))
    case .uuid:
      return Datum(Value(arena.copy(Array(repeating: 0, count: 15) + [UInt8.random(in: 0...2, using: &dice)])))
    case .text:
      let isLong = Int.random(in: 0..<100, using: &dice) == 0
      let text = isLong ? String(repeating: "a", count: 65537) : ["", "a", "ab", "ac"].randomElement(using: &dice)!
      return Datum(Value(arena.copy(text)))
    case .float4, .float8:
      let numbers = [
        0, -0.0, .nan, -.nan, .infinity, -.infinity, -1.5, -1, 1, 1.5, Double(Float.leastNonzeroMagnitude),
      ]
      return Datum(Value(numbers.randomElement(using: &dice)!))
    case .numeric:
      let numbers = [(0, 0), (1, 0), (100, 2), (-15, 1), (1, 18), (Int64.max, 0)].map { Value(mantissa: $0, scale: $1) }
      return Datum((numbers + [.numericNaN, Numeric.fromInt(.min, arena)]).randomElement(using: &dice)!)
    default: return .int(number(type, &dice))
    }
  }

  private static func comparison(_ dice: inout Dice, _ resolver: Resolver) throws -> TypedExpression {
    let place = types.indices.randomElement(using: &dice)!
    let (type, choice) = (types[place], Int.random(in: 0..<4, using: &dice))
    let column = TypedExpression.column(base + place, type)
    if type == .bool, choice < 2 { return choice == 0 ? column : TypedExpression(.not(column), .bool) }
    if Int.random(in: 0..<6, using: &dice) == 0 { return TypedExpression(.isNull(column, negated: choice > 0), .bool) }
    var other = TypedExpression.constant(datum(type, &dice), type)
    if type == .text || ValueOrder(type.id)?.kind == .int && Bool.random(using: &dice), choice < 2,
      case .call(let equal, _) = try resolver.operatorCall("=", column, other, at: nil).node
    {
      let odd = [TypedExpression.constant(.null, type), column, .column(place, type), other]
      let more = (0..<[0, 0, 1, 6, 7].randomElement(using: &dice)!).map { _ in
        TypedExpression.constant(datum(type, &dice), type)
      }
      let list = ([other, odd.randomElement(using: &dice)!] + more).shuffled(using: &dice)
      return TypedExpression(.inList(column, list, comparison: equal, negated: choice == 0), .bool)
    }
    if ValueOrder(type.id)?.kind == .int, choice < 2 {
      other = choice == 0 ? TypedExpression(.parameter(1), .int8) : .column(base + 2, .int4)
    }
    if choice == 2 { other = .column(place, type) }
    if choice == 2, Bool.random(using: &dice) { other = TypedExpression(.coalesce([other]), type) }
    let sides = [column, other].shuffled(using: &dice)
    return try resolver.operatorCall(
      ["=", "<>", "<", "<=", ">", ">="].randomElement(using: &dice)!, sides[0], sides[1], at: nil)
  }

  /// What the sieve lets through.
  private static func sift(
    _ rows: [Bytes], _ sieve: inout RowSieve, _ context: EvaluationContext
  ) -> [RowSieve.Passed] {
    let count = rows.map(\.buffer).withUnsafeBufferPointer { sieve.sift($0, context) }
    return (0..<count).map { sieve[$0] }
  }

  /// The evaluator is the oracle: rows with nulls, rows that are older than the last column, parameters that are null,
  /// given values that are not known yet.
  @Test func holdsBackAndVouchesOnlyAsTheEvaluatorWould() throws {
    let seed: UInt64 = 31
    var dice = Dice(seed: seed)
    let evaluator = Evaluator()
    let older = RowLayout(types: Self.types.dropLast())
    let layout = RowLayout(types: Self.types, missing: older.types.map { _ in .null } + [.int(1)])
    let decoder = RowDecoder(layout, columns: Array(Self.types.indices))
    let parameter = UnsafeMutablePointer<Value>.allocate(capacity: 1)
    defer { parameter.deallocate() }
    evaluator.context.setParameters(parameter, count: 1)
    var (heldBack, certain) = (0, 0)
    for round in 0..<1600 {
      let parts = try (0..<Int.random(in: 1...3, using: &dice)).map { _ in
        try Self.comparison(&dice, evaluator.resolver)
      }
      let condition = TypedExpression(.and(parts), .bool)
      parameter.initialize(to: Self.value(.int8, &dice, evaluator.arena))
      let rows = try (0..<Int.random(in: 0...60, using: &dice)).map { index in
        let written = index % 7 == 0 ? older : layout
        var buffer = ByteBuffer()
        try written.encode(written.types.map { Self.value($0, &dice, evaluator.arena) }, into: &buffer)
        return evaluator.arena.copy(buffer.bytes)
      }
      var sieve = RowSieve(layout)
      sieve.add(condition, layout, base: Self.base) { bound in
        guard case .coalesce(let inner) = bound.node, case .column(let place) = inner[0].node else { return nil }
        return place
      }
      let around = Self.types.map { Self.value($0, &dice, evaluator.arena) }
      sieve.bind(around: around)
      _ = sieve.bind { ($0 + round) % 3 == 0 ? nil : around[$0] }
      let passed = Self.sift(rows, &sieve, evaluator.context)
      #expect(passed.map(\.place) == Set(passed.map(\.place)).sorted())
      for (place, row) in rows.enumerated() {
        var frame = around + [Value](repeating: .null, count: layout.count)
        try frame.withUnsafeMutableBufferPointer { try decoder.decode(row, into: $0.baseAddress! + Self.base) }
        let holds = try evaluator.evaluate(condition, row: frame).isTrue
        let found = passed.first { $0.place == place }
        if found == nil { heldBack += 1 } else if found?.isCertain == true { certain += 1 }
        try #require(holds ? found != nil : found?.isCertain != true, "seed \(seed), round \(round), row \(place)")
      }
    }
    #expect(heldBack > 16000 && certain > 2000)
  }

  @Test(
    arguments: [[], [0], [-3, 60, 61, 124], [.min, .max], [.max - 63, .max], (0..<100).map { $0 << 40 }] as [[Int64]])
  func letsTheKeysOfAJoinThroughAndFewOthers(_ keys: [Int64]) throws {
    let evaluator = Evaluator()
    let layout = RowLayout(types: [.int8, .text])
    let others = Set(keys.flatMap { [$0 &- 1, $0 &+ 1] } + (-200...200)).subtracting(keys).sorted()
    let values = (keys + others).map { [Value($0), Value(evaluator.arena.copy("\($0)"))] }
    let rows = try values.map { row in
      var buffer = ByteBuffer()
      try layout.encode(row, into: &buffer)
      return evaluator.arena.copy(buffer.bytes)
    }
    for (place, type) in layout.types.enumerated() {
      let filter = try #require(ValueOrder(type.id).flatMap(KeyFilter.init))
      var sieve = RowSieve(layout)
      _ = sieve.add(filter, of: place, layout)
      #expect(Self.sift(rows, &sieve, evaluator.context).count == rows.count)
      filter.fill(count: keys.count) { values[$0][place] }
      let passed = Self.sift(rows, &sieve, evaluator.context).map { Int($0.place) }
      #expect(passed.starts(with: keys.indices) && passed.count <= keys.count + others.count / 8)
    }
  }

  /// Whoever decodes them says that they are damaged.
  @Test func leavesWhatIsNoRowToTheEvaluator() throws {
    let evaluator = Evaluator()
    let layout = RowLayout(types: [.int8, .int4])
    var buffer = ByteBuffer()
    try layout.encode([Value(1), Value(1)], into: &buffer)
    let whole = buffer.array
    let rows = ((0..<whole.count).map { Array(whole[..<$0]) } + [[2] + whole.dropFirst()]).map {
      evaluator.arena.copy($0)
    }
    let condition = try evaluator.resolver.operatorCall("=", .column(1, .int4), evaluator.integer(7), at: nil)
    var sieve = RowSieve(layout)
    sieve.add(condition, layout, base: 0)
    let passed = Self.sift(rows + [evaluator.arena.copy(whole)], &sieve, evaluator.context)
    #expect(passed.map { Int($0.place) } == Array(rows.indices))
    #expect(passed.allSatisfy { !$0.isCertain })
  }
}
