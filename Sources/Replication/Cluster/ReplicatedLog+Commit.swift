package import Commits
package import Encoding
internal import Log
internal import Paxos
package import Platform
internal import Synchronization

// Commits: what the leader takes, proposes and answers.

extension ReplicatedLog: CommitLog {
  /// The last version that was delivered.
  package var deliveredVersion: Version { Version(delivered.load(ordering: .acquiring)) }

  /// Takes a transaction's batch; under the sequencer's latch, with dense versions, in order. Copies; does not write.
  package func append(_ batch: UnsafeRawBufferPointer, version: Version) throws(CommitError) {
    try append { queue in unsafe queue.append(batch, version: version, limitBytes: options.groupSizeBytes) }
  }

  /// The same, keeping the batch instead of copying it.
  package func append(_ batch: LargeBatch, version: Version) throws(CommitError) {
    try append { queue in queue.append(batch, version: version, limitBytes: options.groupSizeBytes) }
  }

  /// Compresses a batch that will be a group by itself: under `core` that would hold heartbeats up.
  package func prepare(_ batch: LargeBatch) -> (sizeBytes: Int, limitSizeBytes: Int)? {
    let limit = options.recordSizeBytes
    guard unsafe RecordBuilder.bound(batch.payload.count) > min(limit, options.groupSizeBytes),
      core.withLock({ $0.replica.configuration.members.count > 1 })
    else { return nil }
    let header = RecordHeader(
      .transactionGroup, after: log.state.last, origin: .zero, transactionCount: 1, leaderTime: 0, safeVersion: .zero,
      chosenAtBuild: .zero)
    var builder = RecordBuilder()
    let draft = unsafe RecordDraft(header, payload: batch.payload, using: &builder)
    let size = draft.header.recordSizeBytes
    batch.prepared = draft
    return size > limit ? (size, limit) : nil
  }

  @inline(__always)
  private func append(_ add: (inout CommitQueue) -> Void) throws(CommitError) {
    let isTaken = commits.withLock { queue in
      guard queue.isOpen else { return false }
      add(&queue)
      return true
    }
    guard isTaken else { throw .restarted("this node does not lead any more") }
  }

  /// Waits until the version, which was appended, is applied, or is known not to be chosen. Nothing is visible before a quorum
  /// has it, so a commit that need not be durable waits as long as any other.
  package func commit(through version: Version, durable: Bool = true) throws(CommitError) {
    guard let group = ask(version) else { return try outcomeWithoutGroup(version).get() }
    while true {
      let seen = group.word.load()
      if let outcome = group.outcome { return try outcome.get() }
      // On an event loop others go on meanwhile.
      EventLoop.blocking { group.word.wait(while: seen) }
    }
  }

  /// Calls `body` once, when that is so; on any thread.
  package func whenDelivered(
    _ version: Version, durable: Bool, _ body: @escaping @Sendable (Result<Void, CommitError>) -> Void
  ) {
    guard let group = ask(version) else { return body(outcomeWithoutGroup(version)) }
    group.whenOver(body)
  }

  /// What became of a version whose group is over, or never was proposed.
  private func outcomeWithoutGroup(_ version: Version) -> Result<Void, CommitError> {
    if commits.withLock({ $0.isUnknown(version) }) {
      return .failure(.unknownOutcome("leadership was lost, and nobody has told its fate"))
    }
    if delivered.load(ordering: .acquiring) >= version.rawValue { return .success(()) }
    return .failure(.restarted("leadership changed before the commit was proposed"))
  }

  /// Commits on the calling thread if that is the quickest way: nothing is being written and next to nobody waits, so that this
  /// thread may as well make the leader's write, beside the followers'. True when it is applied; otherwise it is pending, or
  /// nothing was done.
  package func commitInline(through version: Version) throws(CommitError) -> Bool {
    guard !isDiskBusy.load(ordering: .acquiring), !isHeld.load(ordering: .acquiring) else { return false }
    let (group, isSmall) = commits.withLock { queue -> (ReplicatedGroup?, Bool) in
      let group = queue.ask(version)
      return (group, group.map { $0.batches.transactionCount <= Self.inlineTransactions } ?? false)
    }
    guard let group else { return false }
    enter(caring: isSmall ? [.writes, .delivery] : []) { _ in }
    guard isSmall else { return false }
    writeHere(asLeader: true)
    if isDeliveryDue { deliverHere() }
    let seen = group.word.load()
    var outcome = group.outcome
    // A follower's answer is a moment behind this node's own write, and waking this thread for it takes as long.
    if outcome == nil, EventLoop.spin(forNanoseconds: Self.spinNanoseconds, until: { group.word.load() != seen }) {
      outcome = group.outcome
    }
    switch outcome {
    case .success: return true
    case .failure(let failure): throw failure
    case nil: return false
    }
  }

  private static let inlineTransactions = 2
  private static let spinNanoseconds: UInt64 = 100_000

  private func ask(_ version: Version) -> ReplicatedGroup? {
    let (group, isGathered) = commits.withLock { ($0.ask(version), $0.isGathered) }
    // While a write is under way, its end proposes the next group; while a group is held, what ends that.
    if group != nil, !isDiskBusy.load(ordering: .acquiring) || isDiskOvertaken.load(ordering: .acquiring),
      isGathered || !isHeld.load(ordering: .sequentiallyConsistent)
    {
      enter { _ in }
    }
    return group
  }

  /// Whether the next group is to wait because the one before it is still on its way: every group costs each node a write, a
  /// message and a wake or two, whatever is in it. No longer than `holdNanoseconds`, for a quorum may be far away.
  private func holds(_ core: inout Core) -> Bool {
    guard core.replica.chosen < core.replica.last else { return false }
    let until = core.lastBuild &+ options.holdNanoseconds
    guard clock.bootNanoseconds < until, let size = commits.withLock({ $0.askedSizeBytes }),
      size < options.holdSizeBytes
    else { return false }
    hold(until: until, &core)
    return true
  }

  /// Whether the next group is to wait for those who have just been answered (`Gathering`).
  private func gathers(_ core: inout Core, at now: UInt64) -> Bool {
    let isPastHold = core.replica.chosen == core.replica.last || now >= core.lastBuild &+ options.holdNanoseconds
    let wait = commits.withLock { $0.waitNanoseconds(at: now, isPastHold: isPastHold) }
    if wait > 0 { hold(until: now + wait, &core) }
    return wait > 0
  }

  private func hold(until: UInt64, _ core: inout Core) {
    heldUntil.store(until, ordering: .relaxed)
    isHeld.store(true, ordering: .sequentiallyConsistent)
    if diskSleepsUntil.load(ordering: .sequentiallyConsistent) > until { core.due.insert(.writes) }
  }

  /// Whether the next group may be proposed as far as this node's disk is concerned: nothing is being written, or it takes so
  /// much longer here than it took the others to choose it that it is not waited for.
  private func isDiskReady(_ core: borrowing Core) -> Bool {
    let isFree = core.writes.isEmpty && core.writesOut == 0
    let isOvertaken =
      !isFree && core.writesSizeBytes < options.overtakenSizeBytes && core.replica.isDiskOvertaken(now: now)
    if isOvertaken != isDiskOvertaken.load(ordering: .relaxed) {
      isDiskOvertaken.store(isOvertaken, ordering: .releasing)
    }
    return isFree || isOvertaken
  }

  /// Proposes the oldest group that somebody waits for, unless a write is under way or a group is: then more transactions join
  /// it.
  func pump(_ core: inout Core) {
    while core.leadership?.isOpen == true, isDiskReady(core), core.replica.proposalRefusal == nil {
      let time = clock.bootNanoseconds
      if holds(&core) || gathers(&core, at: time) { return }
      isHeld.store(false, ordering: .sequentiallyConsistent)
      guard let group = commits.withLock({ $0.takeAsked(at: time) }) else { return }
      let record = unsafe makeRecord(
        .transactionGroup, slot: core.replica.last + 1, previous: core.replica.lastChain, origin: core.replica.ballot,
        count: group.batches.transactionCount, payload: group.batches.payload, draft: group.batches.draft, &core)
      precondition(record.header.firstVersion == group.batches.firstVersion, "versions of log and sequencer agree")
      commits.withLock { $0.place(group, at: record.slot, record.chain) }
      core.incoming.append(record)
      let refusal = core.replica.propose(record.entry, now: now, into: &core.front)
      precondition(refusal == nil, "nothing changed since it was asked")
      perform(&core)
    }
  }

  /// When nothing was committed for a little while, an empty group tells the followers that what they have is safe to read
  /// (TransactionManager+SafeVersion.swift). Once after each burst of commits.
  func tellSafeVersion(_ core: inout Core) {
    guard core.leadership?.isOpen == true,
      core.lastBuild &+ options.safeVersionDelayNanoseconds < clock.bootNanoseconds,
      core.lastSafe < deliveredVersion, core.writes.isEmpty, core.writesOut == 0, core.replica.proposalRefusal == nil,
      core.replica.chosen == core.replica.last
    else { return }
    guard let machine, machine.nextSafeVersion() > core.lastSafe else { return }
    let record = unsafe makeRecord(
      .transactionGroup, slot: core.replica.last + 1, previous: core.replica.lastChain, origin: core.replica.ballot,
      count: 0, payload: UnsafeRawBufferPointer(start: nil, count: 0), &core)
    core.incoming.append(record)
    let refusal = core.replica.propose(record.entry, now: now, into: &core.front)
    precondition(refusal == nil, "nothing changed since it was asked")
  }

  /// Ends everything, when the log is closed.
  func failAll() {
    takesCommits.store(false, ordering: .releasing)
    let (waiting, proposed) = commits.withLock { $0.takeAll() }
    for group in waiting { group.finish(.failure(.closed)) }
    for group in proposed { group.finish(.failure(.unknownOutcome("the database was closed"))) }
  }

  /// Gives up on groups whose fate stays open.
  func expireUndecided() {
    let expired = commits.withLock { queue -> [ReplicatedGroup] in
      guard !queue.isOpen, queue.hasProposed,
        clock.bootNanoseconds &- queue.inDoubtSince > options.resolutionNanoseconds
      else { return [] }
      // They stay in the queue: should they be chosen after all, or others in their place, the versions must still match.
      return queue.undecided.filter { $0.outcome == nil }
    }
    for group in expired {
      group.finish(.failure(.unknownOutcome("leadership was lost, and no leader has told its fate since")))
    }
  }

  /// The way of a version that was committed here a moment ago.
  package func trace(of version: Version) -> CommitTrace? {
    core.withLock { core in
      guard let record = core.cache.record(holding: version) else { return nil }
      var times = GroupTimes(firstVersion: record.header.firstVersion, lastVersion: record.header.lastVersion)
      times.sizeBytes = record.header.recordSizeBytes
      times.built = record.builtAt.load(ordering: .relaxed)
      times.local = record.durableAt.load(ordering: .relaxed)
      times.chosen = record.chosenAt.load(ordering: .relaxed)
      times.applied = record.appliedAt.load(ordering: .relaxed)
      guard times.built > 0, times.applied > 0 else { return nil }
      var trace = CommitTrace(times)
      trace.quorumNanoseconds = times.chosen > times.built ? times.chosen - times.built : nil
      let configuration = core.replica.configuration
      trace.quorum = configuration.replicationQuorum
      trace.members = configuration.members.count - configuration.learners.count
      return trace
    }
  }

  // MARK: Durability

  /// Waits until the record at `slot`, which was delivered, is on this node's disk: before the tables say that they hold
  /// it.
  package func waitUntilDurable(_ slot: Slot) throws(CommitError) {
    while true {
      let seen = durableWord.load()
      let record = core.withLock { $0.cache.record(at: slot.rawValue) }
      // Records leave the cache only when they are durable.
      guard let record, !record.isDurable.load(ordering: .acquiring) else { return }
      if let failure = log.failure { throw CommitError(failure) }
      if isStopping.load(ordering: .acquiring) { throw .closed }
      durableWord.wait(while: seen, timeoutNanoseconds: 100_000_000)
    }
  }

  /// For who copies the files: waits until they hold what is chosen, which other nodes may have written first. Of a disk that
  /// takes nothing more it is enough that what it holds is not being replaced.
  package func awaitFiles() throws(CommitError) {
    let chosen = target.load(ordering: .acquiring)
    while true {
      let seen = durableWord.load()
      let (isSound, record) = core.withLock { (!$0.replacements.arePending, $0.cache.record(at: chosen)) }
      let obstacle = isOutOfSpace.load(ordering: .acquiring) ? "its log cannot grow" : failureReason
      if isSound, obstacle != nil || record?.isDurable.load(ordering: .acquiring) != false { return }
      if let obstacle { throw .failed("the end of this node's log cannot be replaced: \(obstacle). Ask another node") }
      if isStopping.load(ordering: .acquiring) { throw .closed }
      try Self.checkWanted()
      EventLoop.blocking { durableWord.wait(while: seen, timeoutNanoseconds: 100_000_000) }
    }
  }
}
