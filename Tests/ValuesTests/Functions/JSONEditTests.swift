import TestSupport
import Testing
import Values

/// jsonb is changed where it lies: what comes of that has to be canonical text again.
@Suite struct JSONEditTests {
  private static let keys = ["a", "b", "ab", "", "é", "a\"", "\n", "a, [b]: \\", "0", "-1", "7"]

  private func document(_ dice: inout Dice, depth: Int = 0) -> String {
    guard depth == 0 || (depth < 3 && dice.chance(40)) else {
      return dice.pick(["null", "true", "1", "1.50", "-0", "1e2", JSONText.quoted(dice.pick(Self.keys))])
    }
    let isObject = dice.chance(60)
    let items = (0..<dice.pick([0, 1, 2, 4, depth == 0 ? 20 : 3])).map { _ in
      (isObject ? JSONText.quoted(dice.pick(Self.keys)) + " :" : "") + document(&dice, depth: depth + 1)
    }
    return (isObject ? "{" : "[") + items.joined(separator: ",") + (isObject ? "}" : "]")
  }

  @Test func resultsAreCanonical() throws {
    let seed = Dice.seed(20)
    var dice = Dice(seed: seed)
    for _ in 0..<400 {
      let e = Evaluator()
      let (a, b) = (try e.typed(document(&dice), .jsonb), try e.typed(document(&dice), .jsonb))
      let keys = (0...dice.below(2)).map { _ in JSONText.quoted(dice.pick(Self.keys)) }
      let path = try e.typed("{" + keys.joined(separator: ",") + "}", SQLType(TypeID(1009)))
      // A name where an index is wanted is an error.
      let results = [
        try e.op(a, "||", b), try e.op(a, "-", path), try e.call("jsonb_strip_nulls", a),
        try? e.op(a, "-", e.integer(dice.below(7) - 3)), try? e.op(a, "#-", path), try? e.call("jsonb_set", a, path, b),
        try? e.call("jsonb_insert", a, path, b, try e.typed(dice.pick(["t", "f"]), .bool)),
      ]
      for case let result? in results { #expect(try e.text(try e.typed(result, .jsonb)) == result, "seed \(seed)") }
    }
  }

  @Test func anEditCannotNestBeyondTheLimit() throws {
    let e = Evaluator()
    let deep = try e.typed(String(repeating: "[", count: 100) + String(repeating: "]", count: 100), .jsonb)
    let path = { (count: Int) in
      try e.typed("{" + Array(repeating: "0", count: count).joined(separator: ",") + "}", SQLType(TypeID(1009)))
    }
    var document = deep
    for round in 1...9 {
      document = try e.resolver.scalarCall("jsonb_set", [document, try path(100 * round), deep], at: nil)
    }
    #expect(try e.text(document)?.count == 2000)
    #expect(throws: (any Error).self) { try e.call("jsonb_set", document, try path(1000), deep) }
  }
}
