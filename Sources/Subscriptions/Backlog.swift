/// How long to let a publisher's messages gather when none is there.
///
/// PostgreSQL sends each message alone. Who waits at the socket has it pay for a packet and a wake-up each time, and takes every gap
/// for the end of what is to be committed together. So a subscription rests, but only while its publisher is behind: whoever waits
/// there for our confirmation has waited long already, and hardly feels a moment more.
package struct Backlog {
  /// Whether the last transaction was told long after its commit, both by the publisher's clock.
  private var isBehind = false
  private var restedAt: UInt64 = 0
  /// Of the messages since then.
  private var sizeBytes: UInt64 = 0
  /// Well beyond what a slow disk takes: PostgreSQL notes the time of a commit before it writes it.
  private static let lateMicroseconds: Int64 = 200_000
  /// What sockets hold without holding up the sender.
  private static let gatheredSizeBytes: UInt64 = 128 << 10
  private static let longestRestNanoseconds: UInt64 = 10_000_000

  package init() {}

  /// Whether a rest is due once no message is there.
  package var wantsRest: Bool { isBehind && sizeBytes > 0 }

  /// Takes a message of the plugin. A Begin has its kind, a place, and the time of the commit.
  package mutating func note(_ change: [UInt8], sent: Int64) {
    sizeBytes &+= UInt64(change.count)
    guard change.count >= 17, change[0] == UInt8(ascii: "B") else { return }
    isBehind = sent &- Int64(bitPattern: change.bigEndianNumber(at: 9)) > Self.lateMicroseconds
  }

  /// The nanoseconds of a rest that begins `now`: until enough has gathered, at the rate since the last one began.
  package mutating func takeRest(at now: UInt64) -> UInt64 {
    defer { (restedAt, sizeBytes) = (now, 0) }
    let passed = min(now &- restedAt, UInt64.max / Self.gatheredSizeBytes)
    return min(Self.longestRestNanoseconds, passed * Self.gatheredSizeBytes / max(1, sizeBytes))
  }
}

extension [UInt8] {
  func bigEndianNumber(at offset: Int) -> UInt64 { self[offset..<offset + 8].reduce(0) { $0 << 8 | UInt64($1) } }
}
