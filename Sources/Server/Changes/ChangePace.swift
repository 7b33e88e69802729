/// Tells a stream of changes whether commits are so dense that it had better send many together.
///
/// To be woken, and to wake the client, costs more than a small transaction's messages do. Each transaction counts as a
/// millisecond, which time takes away again: fewer than a thousand a second, and short bursts, are sent at once.
package struct ChangePace {
  /// How long a stream waits for more while commits are dense.
  package static let restNanoseconds: UInt64 = 5_000_000
  private static let shareNanoseconds: UInt64 = 1_000_000
  private static let burstNanoseconds: UInt64 = 16_000_000

  private var debtNanoseconds: UInt64 = 0
  private var last: UInt64 = 0

  package init() {}

  package var isDense: Bool { debtNanoseconds > Self.burstNanoseconds }

  /// So many were sent since the last call.
  package mutating func note(transactions count: Int, at now: UInt64) {
    let left = debtNanoseconds - min(debtNanoseconds, now - last)
    // Bounded, so that one rest in which nothing came ends it.
    debtNanoseconds = min(left + UInt64(count) * Self.shareNanoseconds, Self.burstNanoseconds + Self.restNanoseconds)
    last = now
  }
}
