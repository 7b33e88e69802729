internal import Commits
package import Encoding
internal import Log
internal import Paxos
internal import Platform
internal import Synchronization

/// Transactions that become one record, and those who wait for them.
///
/// `@unchecked Sendable`: batches are changed under `commits`' lock until the group is taken; `isAsked`, `slot` and `chain` are
/// touched only by `CommitQueue`, under that lock; `outcome` and the callbacks are guarded by a lock of their own.
package final class ReplicatedGroup: @unchecked Sendable {
  typealias Outcome = Result<Void, CommitError>
  typealias Callback = @Sendable (Outcome) -> Void

  private struct End {
    var outcome: Outcome?
    var callbacks: [Callback] = []
  }

  var batches = GroupBatches()
  /// Whether somebody waits for it.
  var isAsked = false
  /// Once proposed.
  var slot: SlotNumber = 0
  var chain = Hash128.zero
  let word = FutexWord()
  private let end = Mutex(End())

  var outcome: Outcome? { end.withLock { $0.outcome } }

  /// Calls `body` when the group is over; at once if it is.
  func whenOver(_ body: @escaping Callback) {
    let outcome = end.withLock { end -> Outcome? in
      if end.outcome == nil { end.callbacks.append(body) }
      return end.outcome
    }
    if let outcome { body(outcome) }
  }

  /// Ends it; the first outcome stays.
  func finish(_ outcome: Outcome) {
    let callbacks = end.withLock { end -> [Callback] in
      guard end.outcome == nil else { return [] }
      end.outcome = outcome
      defer { end.callbacks = [] }
      return end.callbacks
    }
    word.increment()
    word.wake()
    for callback in callbacks { callback(outcome) }
  }
}

/// Groups that wait to be proposed, and groups that wait to be chosen. In the order of versions, the second before the
/// first.
package struct CommitQueue: Sendable {
  /// Commits are taken: this node leads and is ready.
  private(set) var isOpen = false
  private(set) var nextVersion = Version.zero
  /// Oldest first; the last takes more.
  private var waiting: [ReplicatedGroup] = []
  private var proposed: [ReplicatedGroup] = []
  /// When leadership was lost with `proposed` undecided.
  private(set) var inDoubtSince: UInt64 = 0

  /// Versions that were proposed in the last leadership, and of which nobody will ever know whether they were chosen.
  private var unknown: ClosedRange<Version>?

  private var gathering = Gathering()
  /// The last group that was proposed, until `gathering` has been told of it.
  private var lastProposal: (count: Int, sizeBytes: Int, time: UInt64)?

  package init() {}

  func isUnknown(_ version: Version) -> Bool { unknown?.contains(version) ?? false }

  var hasProposed: Bool { !proposed.isEmpty }
  var hasWaiting: Bool { waiting.contains { !$0.batches.isEmpty } }

  package mutating func open(next: Version) {
    precondition(proposed.isEmpty && waiting.isEmpty, "what an earlier leadership proposed is decided")
    isOpen = true
    nextVersion = next
    inDoubtSince = 0
    unknown = nil
    (gathering, lastProposal) = (Gathering(), nil)
  }

  /// Takes no more. Returns the groups that were not proposed, and their first version.
  mutating func close(now: UInt64) -> (version: Version, lost: [ReplicatedGroup]) {
    isOpen = false
    inDoubtSince = now
    defer { waiting = [] }
    return (waiting.first.flatMap { $0.batches.isEmpty ? nil : $0.batches.firstVersion } ?? nextVersion, waiting)
  }

  package mutating func append(_ batch: UnsafeRawBufferPointer, version: Version, limitBytes: Int) {
    unsafe openGroup(batch.count, version, limitBytes).batches.append(batch, version: version)
  }

  /// The same, keeping the batch instead of copying it.
  mutating func append(_ batch: LargeBatch, version: Version, limitBytes: Int) {
    unsafe openGroup(batch.bytes.count, version, limitBytes).batches.append(batch, version: version)
  }

  /// Where the next version's batch of `count` bytes goes.
  private mutating func openGroup(_ count: Int, _ version: Version, _ limitBytes: Int) -> ReplicatedGroup {
    precondition(version == nextVersion, "versions are appended in order")
    nextVersion = version.advanced(by: 1)
    if let open = waiting.last, open.batches.takes(count, limitBytes: limitBytes) { return open }
    let group = ReplicatedGroup()
    waiting.append(group)
    return group
  }

  /// The group of a version that was appended, if it is not over; asks for it, and for all before it.
  package mutating func ask(_ version: Version) -> ReplicatedGroup? {
    for group in proposed where version <= group.batches.lastVersion {
      return version >= group.batches.firstVersion ? group : nil
    }
    for group in waiting {
      group.isAsked = true
      if version <= group.batches.lastVersion { return version >= group.batches.firstVersion ? group : nil }
    }
    return nil
  }

  /// The oldest group, if somebody waits for it: to be proposed now. At every moment a group that is not over is in one
  /// of the two lists: who asks for it must find it.
  package mutating func takeAsked(at now: UInt64) -> ReplicatedGroup? {
    guard isOpen, let first = waiting.first, first.isAsked, !first.batches.isEmpty else { return nil }
    waiting.removeFirst()
    proposed.append(first)
    lastProposal = (first.batches.transactionCount, first.batches.count, now)
    return first
  }

  /// How much waits in the oldest group, if somebody waits for it.
  var askedSizeBytes: Int? {
    guard isOpen, let first = waiting.first, first.isAsked, !first.batches.isEmpty else { return nil }
    return first.batches.count
  }

  /// How much longer the oldest group waits for more commits, now that it could be proposed; 0 where it does not.
  ///
  /// - Parameter isPastHold: the last proposal holds up no further group.
  package mutating func waitNanoseconds(at now: UInt64, isPastHold: Bool) -> UInt64 {
    let (count, size) = (waiting.first?.batches.transactionCount ?? 0, askedSizeBytes)
    if let last = lastProposal, isPastHold || size != nil {
      gathering.noteWrite(count: last.count, sizeBytes: last.sizeBytes, behind: count, from: last.time, to: now)
      lastProposal = nil
    }
    guard let size, size <= Gathering.largestSizeBytes, waiting.count == 1 else { return 0 }
    return gathering.wait(count: count, at: now)
  }

  /// Whether a group that waits for more commits need not any longer.
  package var isGathered: Bool {
    guard lastProposal == nil, let first = waiting.first else { return false }
    return waiting.count > 1 || first.batches.count > Gathering.largestSizeBytes
      || gathering.isComplete(first.batches.transactionCount)
  }

  /// Its record is built.
  mutating func place(_ group: ReplicatedGroup, at slot: SlotNumber, _ chain: Hash128) {
    group.slot = slot
    group.chain = chain
  }

  /// What a record that is about to be applied says of the oldest proposed group.
  enum Match {
    case none
    case ours(ReplicatedGroup)
    /// Another record took its place, or its versions: none of these is chosen.
    case lost([ReplicatedGroup])
  }

  func match(_ record: StoredRecord) -> Match {
    guard let first = proposed.first else { return .none }
    if first.slot == record.slot { return first.chain == record.chain ? .ours(first) : .lost(proposed) }
    // Another leader's log had fewer records without transactions: it comes to the same versions at an earlier slot.
    let isPassed = record.header.transactionCount > 0 && record.header.lastVersion >= first.batches.firstVersion
    return isPassed ? .lost(proposed) : .none
  }

  mutating func dropFirst() { proposed.removeFirst() }
  mutating func dropLost() { proposed = [] }

  /// All that are undecided; whoever takes them ends them.
  ///
  /// - Parameter isDecided: it is known now that they are not chosen; otherwise it never will be known, and who asks for one of
  ///   their versions later is to be told so (`isUnknown`).
  mutating func takeProposed(isDecided: Bool) -> [ReplicatedGroup] {
    defer { proposed = [] }
    if !isDecided, let first = proposed.first, let last = proposed.last {
      unknown = first.batches.firstVersion...last.batches.lastVersion
    }
    return proposed
  }

  /// Everything, at the end.
  mutating func takeAll() -> (waiting: [ReplicatedGroup], proposed: [ReplicatedGroup]) {
    isOpen = false
    defer { waiting = [] }
    return (waiting, takeProposed(isDecided: false))
  }
  var undecided: [ReplicatedGroup] { proposed }
}
