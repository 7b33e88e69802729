import TestSupport
import Testing
import Values

/// The automaton against the simulation, which an expression with lookaround is left to.
@Suite struct RegexAutomatonTests {
  private func pattern(_ dice: inout Dice, depth: Int = 0) -> String {
    let branches = (0..<dice.pick([1, 1, 1, 2])).map { _ in
      (0...dice.below(3)).map { _ in
        if dice.chance(10) { return dice.pick(["^", "$", "\\y", "\\m", "\\M", "\\Y", "\\A", "\\Z"]) }
        let atom =
          depth < 2 && dice.chance(20)
          ? "(" + pattern(&dice, depth: depth + 1) + ")"
          : dice.pick(["a", "a", "b", "é", "😀", " ", ".", "\\w", "\\s", "[ab]", "[^a]", "\\n"])
        return atom + dice.pick(["", "", "", "*", "+", "?", "*?", "+?", "{2}", "{1,3}"])
      }.joined()
    }
    return branches.joined(separator: "|")
  }

  @Test func findsWhatTheSimulationFinds() throws {
    let seed = Dice.seed(17)
    var dice = Dice(seed: seed)
    for _ in 0..<200 {
      let e = Evaluator()
      let (pattern, flags) = (pattern(&dice), dice.pick(["", "i", "n"]))
      // The first texts are simulated in any case.
      for _ in 0..<12 {
        let text = (0..<dice.below(14)).map { _ in dice.pick(["a", "a", "b", "A", "é", "É", "😀", " ", "\n"]) }.joined()
        let answers = try [pattern, "(?:\(pattern))(?=)"].map { pattern in
          [
            try e.call("regexp_like", e.literal(text), e.literal(pattern), e.literal(flags)),
            try e.call(
              "regexp_replace", e.literal(text), e.literal(pattern), e.literal("<\\&>"), e.literal("g" + flags)),
          ]
        }
        #expect(answers[0] == answers[1], "seed \(seed): \(pattern) with '\(flags)' in \(text.debugDescription)")
      }
    }
  }

  /// Alternatives that begin with an empty group share nothing.
  @Test func listsOfWordsFindWhatTheirWordsFind() throws {
    let seed = Dice.seed(19)
    var dice = Dice(seed: seed)
    for _ in 0..<120 {
      let e = Evaluator()
      let words = (0..<dice.pick([8, 20, 90])).map { _ in
        (0..<dice.pick([1, 3, 4, 6])).map { _ in dice.pick(["a", "a", "b", "b", "é", "A"]) }.joined()
          + dice.pick(["", "", "", "", "+", "*?", "\\y", "."])
      }
      let (flags, end) = (dice.pick(["", "i"]), dice.pick(["", "", "$", "(b*)"]))
      for _ in 0..<12 {
        let text = (0..<dice.below(14)).map { _ in dice.pick(["a", "a", "b", "A", "é", "É", " "]) }.joined()
        let answers = try [words, words.map { "(?:)" + $0 }].map { words in
          let pattern = "(\(words.joined(separator: "|")))\(end)"
          return try e.call(
            "regexp_replace", e.literal(text), e.literal(pattern), e.literal("<\\1,\\&>"), e.literal("g" + flags))
        }
        #expect(answers[0] == answers[1], "seed \(seed): \(words) \(end) with '\(flags)' in \(text)")
      }
    }
  }

  /// The first has 2^15 states, the second more classes of characters than there is room for.
  @Test func anAutomatonThatIsFullLeavesItToTheSimulation() throws {
    var dice = Dice(seed: Dice.seed(18))
    let e = Evaluator()
    let noise = (0..<6000).map { _ in dice.pick(["a", "b"]) }.joined()
    let tail = String(repeating: "b", count: 14) + "c"
    for (last, wanted) in [("a", "a" + tail), ("b", nil)] {
      #expect(try e.call("substring", e.literal(noise + last + tail), e.literal("a[ab]{14}c")) == wanted)
    }
    let letters = String(String.UnicodeScalarView((0x4e00..<0x4e80).compactMap { UnicodeScalar($0) }))
    #expect(try e.call("substring", e.literal("x\(letters)y"), e.literal("x(\(letters))y")) == letters)
  }

  @Test func threadsShareAutomata() async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for task in 0..<12 {
        group.addTask {
          var dice = Dice(seed: UInt64(task))
          let e = Evaluator()
          for _ in 0..<200 {
            let text = (0..<24).map { _ in dice.pick(["a", "é"]) }
            let found = try e.op(e.literal(text.joined()), "~", e.literal("a[aé]{8}$"))
            #expect(found == (text[15] == "a" ? "t" : "f"))
          }
        }
      }
      try await group.waitForAll()
    }
  }
}
