internal import Encoding
internal import Platform
internal import Storage
internal import Synchronization

// How a transaction that writes much makes way for small ones.
//
// Commits are written and applied one after the other, so whoever commits behind a batch waits for all of it: some 30 ms for
// 100,000 rows. While a crowd of small commits goes on beside it, a transaction therefore
//
// 1. stages once it has written an eighth of `stagingSizeBytes`, while flushes keep up and the disk has room: its commit then costs a flush;
// 2. stages in small parts. Only on a single node: among several, each part waits for a round trip.
//
// A crowd is known by the commits between two looks. Long rows fill a batch in a few milliseconds, too quickly for that: so the
// commits of other sessions just before a look count, too.
//
// Without a crowd nobody would gain, and the transaction would lose. With one it must not fail where it would have committed alone:
// until it is large, what staging cannot do, or does less exactly, stays in memory.

/// What one transaction knows of the small commits beside it.
struct Crowd {
  static let partSizeBytes = 1 << 20
  static let smallPartSizeBytes = 128 << 10
  /// Less than a part.
  static let smallGroupSizeBytes = smallPartSizeBytes / 2
  /// So many small commits between two looks, or just before one, are a crowd.
  private static let leastCommits = 3
  /// So many parts without one end it.
  private static let calmParts = 64

  /// Beyond so much memory, a transaction that has not staged looks again.
  private(set) var nextLookSizeBytes: Int
  /// Of small commits, when it looked last; nil: it never has.
  private var count: Int?
  private var smallPartsLeft = 0

  init(_ manager: TransactionManager) { nextLookSizeBytes = manager.options.stagingSizeBytes / 8 }

  /// Whether there is one. The transaction is of `session`, and takes `sizeBytes`.
  mutating func look(_ manager: TransactionManager, session: UInt64, sizeBytes: Int) -> Bool {
    let bound = manager.options.stagingSizeBytes
    nextLookSizeBytes = min(bound, sizeBytes + bound / 16)
    if takeCommits(manager) >= Self.leastCommits { return true }
    guard manager.recentSmallGroupCount(beside: session) >= Self.leastCommits else { return false }
    smallPartsLeft = Self.calmParts
    return true
  }

  /// The size of the next part.
  mutating func takePart(_ manager: TransactionManager) -> Int {
    _ = takeCommits(manager)
    guard smallPartsLeft > 0, manager.gate == nil else { return Self.partSizeBytes }
    smallPartsLeft -= 1
    return Self.smallPartSizeBytes
  }

  /// How many there have been since this was asked last, give or take the others that are on their way.
  private mutating func takeCommits(_ manager: TransactionManager) -> Int {
    let visible = manager.visibleVersion.rawValue
    let now = Int(truncatingIfNeeded: visible &- manager.outsideCrowd.load(ordering: .relaxed))
    let new = max(0, now - (count ?? now))
    count = max(now, count ?? now)
    if new > 0 { smallPartsLeft = Self.calmParts }
    return new
  }
}

extension TransactionManager {
  /// One of the next commits belongs to no crowd: it is large, or a load brings it about and does not wait for it.
  package func expectCommitOutsideCrowd() { outsideCrowd.wrappingAdd(1, ordering: .relaxed) }

  fileprivate func recentSmallGroupCount(beside session: UInt64) -> Int {
    let now = LinuxClock().wallNanoseconds
    // Without a session it cannot tell its own program's commits from those of others.
    guard session != 0, now > options.crowdLastsNanoseconds else { return 0 }
    sequencer.latch.lock()
    defer { sequencer.latch.unlock() }
    return sequencer.smallGroupCount(within: now - options.crowdLastsNanoseconds...now, beside: session)
  }
}

extension Transaction {
  /// Whether it is to stage although all would still fit its memory, of which it takes `sizeBytes`.
  func makesWay(sizeBytes: Int) -> Bool {
    let (bound, engine) = (manager.options.stagingSizeBytes, manager.engine)
    let isCrowded = staged != nil || crowd.look(manager, session: session, sizeBytes: sizeBytes)
    guard isCrowded, pendingEntry == nil, state == .active else { return false }
    // Of what is staged and then undone, the stricter levels know less exactly (docs/isolation.md).
    guard isolation == .readCommitted || savepoints.isEmpty else { return false }
    if staged != nil { return true }
    settle()
    // Locks alone hold up no commit. And what is staged, followers of changes are told as large: a batch of this size is, too.
    guard unsafe writes.writeSizeBytes >= bound / 8 else { return false }
    // On a full disk a DELETE is let pass, but not what is staged.
    return engine.spareSizeBytes / 8 >= UInt64(bound) && engine.awaitRoomForFlush()
  }
}
