import Platform
import Testing

@Suite struct HostingTests {
  private static let waitsToOpen = Int(Hospitality.openingNanoseconds / Hospitality.earnedNanoseconds)

  @Test func allIsWorkButBriefTurnsOfOneRequest() {
    #expect(TurnOutcome(hasRead: true, waits: true, isBrief: true, nanoseconds: 7) == .briefWait)
    #expect(TurnOutcome(hasRead: true, waits: false, isBrief: true, nanoseconds: 7) == .briefAnswer)
    #expect(TurnOutcome(hasRead: false, waits: false, isBrief: true, nanoseconds: 7) == nil)
    for (hasRead, waits, isBrief) in [
      (true, true, false), (true, false, false), (false, true, true), (false, true, false),
      (false, false, false),
    ] {
      #expect(TurnOutcome(hasRead: hasRead, waits: waits, isBrief: isBrief, nanoseconds: 7) == .work(nanoseconds: 7))
    }
  }

  @Test func aHabitOutlastsExceptions() {
    var habit = WaitingHabit()
    for _ in 0..<WaitingHabit.formingTurns {
      #expect(!habit.isFormed)
      habit.note(.briefWait)
    }
    for _ in 0..<WaitingHabit.formingTurns / 2 {
      #expect(habit.isFormed)
      habit.note(.work(nanoseconds: .max))
    }
    #expect(!habit.isFormed)
  }

  /// As of a transaction of several statements, or of a client that reads what it has written.
  @Test(arguments: [(1, 6, false), (1, 1, false), (2, 1, false), (3, 1, true)])
  func aHabitTakesMostTurns(_ waits: Int, _ others: Int, _ forms: Bool) {
    var habit = WaitingHabit()
    for _ in 0..<100 {
      for _ in 0..<waits { habit.note(.briefWait) }
      for _ in 0..<others { habit.note(.work(nanoseconds: 1)) }
    }
    #expect(habit.isFormed == forms)
  }

  @Test func aLoopOpensByWaitsAndIsNotClosedByOneLongTurn() {
    var loop = Hospitality()
    for _ in 0..<Self.waitsToOpen {
      #expect(!loop.isOpen)
      loop.note(.briefWait)
    }
    #expect(loop.isOpen)
    for _ in 0..<1_000_000 { loop.note(.briefWait) }
    for _ in 0..<4 {
      #expect(loop.isOpen)
      loop.note(.work(nanoseconds: .max))
    }
    #expect(!loop.isOpen && !loop.hasCredit)
  }

  /// A reader beside 32 clients that commit.
  @Test(arguments: [
    (TurnOutcome.work(nanoseconds: 100_000), 1, true), (.work(nanoseconds: 1_000_000), 1, false),
    (.briefAnswer, 3, true),
    (.briefAnswer, 4, false),
  ])
  func aLoopOpensOnlyBesideLittleElse(_ other: TurnOutcome, _ count: Int, _ isOpen: Bool) {
    var loop = Hospitality()
    for _ in 0..<100 {
      for _ in 0..<count { loop.note(other) }
      for _ in 0..<32 { loop.note(.briefWait) }
    }
    #expect(loop.isOpen == isOpen)
  }
}
