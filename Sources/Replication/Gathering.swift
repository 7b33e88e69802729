// When the log waits a moment for those whom it has just answered.
//
// Clients that commit again and again fall into two groups by themselves: one is written while the other comes back, so each
// commit waits for two writes. If the first to come back wait for the rest, one write serves all, and goes on doing so. That
// pays where they come back sooner than a write takes, which only trying tells.
//
// 1. Expected are those of the last write and those that came during it, until a write's time has passed. So nobody waits
//    who is alone, or who finds the log idle.
// 2. A group waits until it has so many, and at most for a write's time with its overhead.
// 3. Each wait is accounted for: it spares those who join a write, and costs all its length. After losses nobody waits, for ever
//    more groups. Clients that come independently of their answers only ever lose.

/// Whether a group is written now or waits for more. A value: times are given to it, in nanoseconds.
package struct Gathering: Sendable {
  /// What a second write costs beside the disk's time: processors that are woken, threads that take turns.
  private static let overheadNanoseconds: UInt64 = 100_000
  /// A disk that seems slower is more likely to have stood still.
  private static let longestWriteNanoseconds: UInt64 = 20_000_000
  /// Larger groups take time by their bytes, which sharing a write does not spare.
  package static let largestSizeBytes = 256 << 10
  /// In writes. Two groups become one by a wait that counts as a loss, so a trial begins with some.
  private static let (firstCredit, mostCredit) = (1.5, 4.0)
  private static let (shortestPause, longestPause) = (16, 2048)

  /// How long a small group has lately taken.
  package private(set) var writeNanoseconds: UInt64 = 0
  private var lastEnd: UInt64 = 0
  private var expected = 0
  /// When the open group began to wait, and with how many.
  private var waiting: (since: UInt64, count: Int)?
  private var credit = Self.firstCredit
  /// In groups: the last pause, and what is left of it.
  private var pause = 0
  private var pauseLeft = 0

  package init() {}

  /// The longest wait.
  package var limitNanoseconds: UInt64 { writeNanoseconds + Self.overheadNanoseconds }

  /// Whether several are expected, or were.
  package var isOn: Bool { expected > 1 }

  /// Whether all are there who were expected.
  package func isComplete(_ count: Int) -> Bool { isOn && count >= expected }

  /// Whether a commit may be one of several that come back from their last.
  package func mayGather(at now: UInt64) -> Bool { pauseLeft == 0 && now < lastEnd + limitNanoseconds }

  /// How much longer a group of `count` commits waits, which could be written; 0 where it does not.
  package mutating func wait(count: Int, at now: UInt64) -> UInt64 {
    guard count < expected else { return 0 }
    if waiting == nil, mayGather(at: now) { waiting = (now, count) }
    guard let end = waiting.map({ $0.since + limitNanoseconds }) else { return 0 }
    return end > now ? end - now : 0
  }

  /// A group of `count` commits was written, while `behind` more came.
  package mutating func noteWrite(count: Int, sizeBytes: Int, behind: Int, from start: UInt64, to end: UInt64) {
    pauseLeft = max(0, pauseLeft - 1)
    if let waiting, start > waiting.since {
      let cost = min(1, Double(start - waiting.since) / Double(limitNanoseconds))
      account(Double(count - waiting.count) / Double(count) - cost)
    }
    let isSmall = sizeBytes <= Self.largestSizeBytes
    if isSmall {
      // It falls quickly and rises slowly: a pause of the disk says nothing of the next write.
      let took = min(end - start, 2 * limitNanoseconds, Self.longestWriteNanoseconds)
      writeNanoseconds = took < writeNanoseconds ? (writeNanoseconds + took) / 2 : (7 * writeNanoseconds + took) / 8
    }
    (waiting, lastEnd, expected) = (nil, end, isSmall && pauseLeft == 0 ? count + behind : 0)
  }

  /// A group was delivered without a write: nobody is expected.
  package mutating func forget() { (waiting, expected) = (nil, 0) }

  private mutating func account(_ gain: Double) {
    credit = min(credit + gain, Self.mostCredit)
    if credit == Self.mostCredit { pause = 0 }
    guard credit < 0 else { return }
    pause = min(max(2 * pause, Self.shortestPause), Self.longestPause)
    (pauseLeft, credit) = (pause, Self.firstCredit)
  }
}
