// Which connections come together on one loop, as values; EventLoop+Visitors.swift moves them.
//
// Clients that do nothing but commit wait for the same write. On two loops they keep two threads waking each other and the log's,
// on processors that they need themselves. One loop knows when all are there, and may write by itself. That pays while their
// statements take about as long as the sockets do, and the loop has little else to do (docs/performance.md).

/// What a connection's turn came to.
package enum TurnOutcome: Equatable, Sendable {
  /// It took a moment, and left the connection waiting for something that is held (`EventLoop.whenAtLeisure`).
  case briefWait
  /// It took a moment, and waits for nothing: it would wait for the turns of visitors.
  case briefAnswer
  case work(nanoseconds: UInt64)

  /// Nil for a turn that only ended a wait. One that goes on to requests which came together is work, also if it waits again:
  /// their client needs no processor in between.
  package init?(hasRead: Bool, waits: Bool, isBrief: Bool, nanoseconds: UInt64) {
    switch (isBrief, hasRead, waits) {
    case (true, true, true): self = .briefWait
    case (true, true, false): self = .briefAnswer
    case (true, false, false): return nil
    default: self = .work(nanoseconds: nanoseconds)
    }
  }
}

/// Whether more than two in three of a connection's turns are brief waits.
package struct WaitingHabit {
  package static var formingTurns: Int8 { 16 }

  package private(set) var isFormed = false
  private var score: Int8 = 0

  package init() {}

  package mutating func note(_ outcome: TurnOutcome) {
    score = outcome == .briefWait ? min(score + 1, Self.formingTurns) : max(score - 2, 0)
    if score == 0 || score == Self.formingTurns { isFormed = score > 0 }
  }
}

/// Whether a loop takes visitors: while brief waits earn it more than its other work takes.
package struct Hospitality {
  /// Hundreds of clients keep two loops busy. Some more may be on their way when so many are there.
  package static var mostVisitors: Int { 64 }
  /// About what a brief wait takes with its answer, so that other work may have half of the loop's time.
  package static var earnedNanoseconds: UInt64 { 16_000 }
  /// It closes when more than one request in nine is a brief answer's.
  private static var answerNanoseconds: UInt64 { 8 * earnedNanoseconds }
  /// It opens with so much, and no one turn costs more: it loses the loop by then.
  package static var openingNanoseconds: UInt64 { 2_000_000 }
  /// Enough for some turns whose thread lost its processor.
  private static var mostNanoseconds: UInt64 { 8_000_000 }

  package private(set) var isOpen = false
  private var creditNanoseconds: UInt64 = 0

  package init() {}

  /// Without credit no work costs anything, so its time need not be taken.
  package var hasCredit: Bool { creditNanoseconds > 0 }

  package mutating func note(_ outcome: TurnOutcome) {
    switch outcome {
    case .briefWait: creditNanoseconds = min(creditNanoseconds + Self.earnedNanoseconds, Self.mostNanoseconds)
    case .briefAnswer: creditNanoseconds -= min(Self.answerNanoseconds, creditNanoseconds)
    case .work(let nanoseconds): creditNanoseconds -= min(nanoseconds, Self.openingNanoseconds, creditNanoseconds)
    }
    if !hasCredit || creditNanoseconds >= Self.openingNanoseconds { isOpen = hasCredit }
  }
}
