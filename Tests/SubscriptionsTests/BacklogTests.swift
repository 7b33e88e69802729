import Subscriptions
import Testing

/// A subscription lets messages gather only while its publisher is behind.
@Suite struct BacklogTests {
  private static let now: Int64 = 852_000_000_000_000

  private func message(_ kind: Unicode.Scalar, committed: Int64) -> [UInt8] {
    let time: [UInt8] = (0..<8).reversed().map { UInt8(truncatingIfNeeded: committed >> (8 * $0)) }
    return [UInt8(ascii: kind)] + [UInt8](repeating: 0, count: 8) + time + [0, 0, 0, 7]
  }

  @Test func eachBeginSaysAnew() {
    var backlog = Backlog()
    let ages: [(microseconds: Int64, isBehind: Bool)] = [
      (25_000, false), (200_001, true), (200_000, false), (3_600_000_000, true), (-5_000_000, false),
    ]
    for age in ages {
      backlog.note(message("B", committed: Self.now - age.microseconds), sent: Self.now)
      #expect(backlog.wantsRest == age.isBehind, "\(age.microseconds) µs")
    }
  }

  @Test(arguments: [false, true]) func otherMessagesChangeNothing(isBehind: Bool) {
    var backlog = Backlog()
    let (was, contrary) = isBehind ? (0, Self.now) : (Self.now, 0)
    backlog.note(message("B", committed: was), sent: Self.now)
    backlog.note(message("U", committed: contrary), sent: Self.now)
    for count in 0..<17 { backlog.note(Array(message("B", committed: contrary).prefix(count)), sent: Self.now) }
    #expect(backlog.wantsRest == isBehind)
  }

  @Test func restsAreShorterTheMoreArrives() {
    var backlog = Backlog()
    backlog.note(message("B", committed: 0), sent: Self.now)
    var clock: UInt64 = 1 << 62
    #expect(backlog.takeRest(at: clock) == 10_000_000)
    let rests: [(kibibytes: Int, nanoseconds: UInt64)] = [(128, 4_000_000), (4096, 125_000), (1, 10_000_000)]
    for rest in rests {
      #expect(!backlog.wantsRest, "nothing has come since the last rest")
      backlog.note([UInt8](repeating: UInt8(ascii: "I"), count: rest.kibibytes << 10), sent: Self.now)
      clock += 4_000_000
      #expect(backlog.wantsRest)
      #expect(backlog.takeRest(at: clock) == rest.nanoseconds)
    }
  }

  @Test func absurdTimesAreSurvived() {
    var backlog = Backlog()
    for (committed, sent) in [(Int64.min, Int64.max), (.max, .min)] {
      backlog.note(message("B", committed: committed), sent: sent)
    }
    backlog.note(message("B", committed: 0), sent: Self.now)
    #expect(backlog.wantsRest)
  }
}
