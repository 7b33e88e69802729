import Platform
import Testing

@Suite struct HostingTests {
  private static let waitsToOpen = Int(Hospitality.openingNanoseconds / Hospitality.earnedNanoseconds)

  @Test(arguments: [
    (true, 16, true, true), (true, 17, true, false), (true, 32, false, true), (true, 34, false, false),
    (false, 1, true, false),
  ])
  func aBriefWaitIsBothAndMayBeLongerInAnIdleLoop(_ waits: Bool, _ time: UInt64, _ isCrowded: Bool, _ isBrief: Bool) {
    let outcome = TurnOutcome(waits: waits, nanoseconds: time, briefNanoseconds: 16, isCrowded: isCrowded)
    #expect(outcome == (isBrief ? .briefWait : .work(nanoseconds: time)))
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
  @Test(arguments: [(100_000, true), (1_000_000, false)])
  func otherWorkCountsByItsTime(_ nanoseconds: UInt64, _ isOpen: Bool) {
    var loop = Hospitality()
    for _ in 0..<100 {
      loop.note(.work(nanoseconds: nanoseconds))
      for _ in 0..<32 { loop.note(.briefWait) }
    }
    #expect(loop.isOpen == isOpen)
  }
}
