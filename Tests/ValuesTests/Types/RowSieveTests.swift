import TestSupport
import Testing
import Values

@Suite struct RowSieveTests {
  private static let types: [SQLType] = [.int2, .text, .int4, .bool, .int8, .int4, .float8, .int8, .int2]
  private static let numbered = [0, 2, 4, 5, 7, 8]
  private static let base = 3

  private static func number(_ type: SQLType, _ dice: inout Dice) -> Int64 {
    let greatest = type == .int2 ? Int64(Int16.max) : type == .int4 ? Int64(Int32.max) : Int64.max
    return [-greatest - 1, -2, -1, 0, 0, 1, 2, greatest].randomElement(using: &dice)!
  }

  private static func value(_ type: SQLType, _ dice: inout Dice, _ arena: Arena) -> Value {
    if Int.random(in: 0..<20, using: &dice) == 0 { return .sqlNull }
    if type == .text { return Value(arena.copy("some")) }
    if type == .bool { return Value(Bool.random(using: &dice)) }
    return type == .float8 ? Value(0.5) : Value(number(type, &dice))
  }

  /// What the sieve lets through.
  private static func sift(
    _ rows: [Bytes], _ sieve: inout RowSieve, _ context: EvaluationContext
  ) -> [RowSieve.Passed] {
    let count = rows.map(\.buffer).withUnsafeBufferPointer { sieve.sift($0, context) }
    return (0..<count).map { sieve[$0] }
  }

  /// The evaluator is the oracle: rows with nulls, rows that are older than the last column, parameters that are null.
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
    for round in 0..<400 {
      var parts = try (0..<Int.random(in: 1...3, using: &dice)).map { _ in
        let place = Self.numbered.randomElement(using: &dice)!
        let other: TypedExpression =
          Int.random(in: 0..<4, using: &dice) == 0
          ? TypedExpression(.parameter(1), .int8) : .constant(.int(Self.number(Self.types[place], &dice)), .int8)
        let sides = [.column(Self.base + place, Self.types[place]), other].shuffled(using: &dice)
        let symbol = ["=", "<>", "<", "<=", ">", ">="].randomElement(using: &dice)!
        return try evaluator.resolver.operatorCall(symbol, sides[0], sides[1], at: nil)
      }
      if round % 3 == 0 { parts.append(.column(Self.base + 3, .bool)) }
      let condition = TypedExpression(.and(parts), .bool)
      parameter.initialize(to: Self.value(.int8, &dice, evaluator.arena))
      let rows = try (0..<Int.random(in: 0...60, using: &dice)).map { index in
        let written = index % 7 == 0 ? older : layout
        var buffer = ByteBuffer()
        try written.encode(written.types.map { Self.value($0, &dice, evaluator.arena) }, into: &buffer)
        return evaluator.arena.copy(buffer.bytes)
      }
      var sieve = RowSieve(condition, layout, base: Self.base)
      let passed = Self.sift(rows, &sieve, evaluator.context)
      #expect(passed.map(\.place) == Set(passed.map(\.place)).sorted())
      for (place, row) in rows.enumerated() {
        var frame = [Value](repeating: .null, count: Self.base + layout.count)
        try frame.withUnsafeMutableBufferPointer { try decoder.decode(row, into: $0.baseAddress! + Self.base) }
        let holds = try evaluator.evaluate(condition, row: frame).isTrue
        let found = passed.first { $0.place == place }
        if found == nil { heldBack += 1 } else if found?.isCertain == true { certain += 1 }
        try #require(holds ? found != nil : found?.isCertain != true, "seed \(seed), round \(round), row \(place)")
      }
    }
    #expect(heldBack > 4000 && certain > 500)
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
    var sieve = RowSieve(condition, layout, base: 0)
    let passed = Self.sift(rows + [evaluator.arena.copy(whole)], &sieve, evaluator.context)
    #expect(passed.map { Int($0.place) } == Array(rows.indices))
    #expect(passed.allSatisfy { !$0.isCertain })
  }
}
