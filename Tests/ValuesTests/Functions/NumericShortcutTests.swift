import Glibc
import TestSupport
import Testing
import Values

/// What is computed in two words, or in columns, against the long way.
@Suite struct NumericShortcutTests {
  private let seed = Dice.seed(19)

  private func number(_ dice: inout Dice, whole: Int, decimals: Int) -> String {
    let digits = (0..<whole + decimals).map { _ in String(dice.chance(20) ? 0 : dice.below(10)) }
    return "0" + digits[..<whole].joined() + "." + digits[whole...].joined() + "1"
  }

  /// Zeros behind an argument make the result as long, and too long for two words.
  @Test(arguments: ["sqrt", "ln", "exp", "power"]) func roundsAsALongerResultDoes(_ name: String) throws {
    var dice = Dice(seed: seed)
    for _ in 0..<200 {
      let e = Evaluator()
      let x = number(&dice, whole: dice.below(name == "sqrt" || name == "ln" ? 12 : 2), decimals: dice.below(22))
      let sign = dice.chance(50) ? "-" : ""
      let y = name == "power" ? [try e.typed(sign + number(&dice, whole: 1, decimals: 2), .numeric)] : []
      let calls = try [x, x + String(repeating: "0", count: 70)].map {
        try e.resolver.scalarCall(name, [try e.typed((name == "exp" ? sign : "") + $0, .numeric)] + y, at: nil)
      }
      let scale = try e.resolver.scalarCall("scale", [calls[0]], at: nil)
      #expect(try e.text(calls[0]) == e.call("round", calls[1], scale), "seed \(seed): \(name) of \(x)")
    }
  }

  @Test func doublesBecomeWhatPrintfShows() throws {
    var dice = Dice(seed: seed)
    let arena = Arena()
    for _ in 0..<5000 {
      let power = pow(10, Double(dice.below(30) - 12))
      let value = dice.pick([
        Double.random(in: -1...1, using: &dice) * power, power * (1 + Double(dice.below(41) - 20) * 0x1p-52),
        Double(dice.below(1 << 49)) + 0.5,
      ])
      for digits in [6, 15] {
        var text = [CChar](repeating: 0, count: 64)
        let count = withVaList([Int32(digits), value]) { vsnprintf(&text, 64, "%.*g", $0) }
        let wanted = try NumericText.parse(arena.copy(text.prefix(Int(count)).map { UInt8($0) }), arena)
        #expect(Datum(try Numeric.fromDouble(value, digits: digits, arena)) == Datum(wanted), "seed \(seed): \(value)")
      }
    }
  }

  @Test func aSumIsThatOfAdditions() throws {
    var dice = Dice(seed: seed)
    for round in 0..<300 {
      let e = Evaluator()
      guard case .aggregate(let aggregate) = try e.resolver.call("sum", [.column(0, .numeric)], at: nil).function else {
        Issue.record("sum is no aggregate")
        return
      }
      let state = e.arena.allocate(aggregate.stateSize + 16).alignedUp(toMultipleOf: 16)
      state.initializeMemory(as: UInt8.self, repeating: 0, count: aggregate.stateSize)
      aggregate.initialize(state)
      var wanted = Value(mantissa: 0, scale: 0)
      for _ in 0..<8 {
        let text = dice.pick(["", "-"]) + number(&dice, whole: dice.below(70), decimals: dice.below(70))
        let value = try NumericText.parse(e.arena.copy(text), e.arena)
        wanted = try Numeric.add(wanted, value, e.arena)
        try withUnsafePointer(to: value) { try aggregate.accumulate(state, Arguments($0, count: 1), &e.context) }
        #expect(Datum(try aggregate.finish(state, &e.context)) == Datum(wanted), "seed \(seed), round \(round)")
      }
    }
  }
}
