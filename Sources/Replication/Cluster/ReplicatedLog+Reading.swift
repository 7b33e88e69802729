package import Commits
internal import Encoding
internal import Paxos
internal import Platform
internal import Synchronization

// Reads that miss nothing acknowledged anywhere (Replica+Lease.swift): by the lease, or by a round of messages.

extension ReplicatedLog: SnapshotGate {
  /// Asked after a snapshot was taken on this node. Blocks for a round of messages where there is no lease.
  ///
  /// - Throws: `notLeading` where this node does not lead, or no leader is there.
  package func confirmSnapshot() throws(CommitError) -> SnapshotVerdict {
    // The clock is read after the snapshot was taken.
    if now < leaseUntil.load(ordering: .acquiring) { return .fresh }
    return try EventLoop.blocking { () throws(CommitError) in try confirmByRound() }
  }

  /// Asks the leader, wherever it is, how far it is, and waits until that is applied here: what is read then misses nothing
  /// that was acknowledged before.
  ///
  /// - Parameter patience: how long to wait at most, in nanoseconds, if that is less than reads wait anyway.
  package func confirmLocalRead(patience: UInt64 = .max) throws(CommitError) {
    if now < leaseUntil.load(ordering: .acquiring) { return }
    let deadline = clock.bootNanoseconds &+ min(patience, options.readTimeoutNanoseconds)
    try EventLoop.blocking { () throws(CommitError) in
      while true {
        let seen = standingWord.load()
        if isStopping.load(ordering: .acquiring) { throw .closed }
        try Self.checkWanted()
        if try readByRound(deadline) { return }
        let left = deadline &- clock.bootNanoseconds
        guard left < UInt64.max / 2, left > 0 else { throw .notLeading("no leader answers") }
        standingWord.wait(while: seen, timeoutNanoseconds: min(left, 10_000_000))
      }
    }
  }

  /// Waits until this node has applied everything through `version`.
  ///
  /// A follower has the record before it knows that it is chosen, and is told so with the next record or heartbeat: the
  /// leader is asked at once, whose next heartbeat then goes out.
  package func waitUntilDelivered(_ version: UInt64) throws(CommitError) {
    if delivered.load(ordering: .acquiring) >= version { return }
    let deadline = clock.bootNanoseconds &+ options.readTimeoutNanoseconds
    try EventLoop.blocking { () throws(CommitError) in
      var asked: UInt64 = 0
      while true {
        let seen = appliedWord.load()
        if delivered.load(ordering: .acquiring) >= version { return }
        if isStopping.load(ordering: .acquiring) { throw .closed }
        try Self.checkWanted()
        let left = deadline &- clock.bootNanoseconds
        guard left < UInt64.max / 2, left > 0 else {
          throw .notLeading("version \(delivered.load(ordering: .acquiring)) is applied here")
        }
        // Question or answer may be lost. What is applied meanwhile is no reason to ask again.
        let now = clock.bootNanoseconds
        if now &- asked >= Self.askingNanoseconds {
          asked = now
          askForChosen()
        }
        appliedWord.wait(while: seen, timeoutNanoseconds: min(left, Self.askingNanoseconds))
      }
    }
  }

  private static let askingNanoseconds: UInt64 = 20_000_000

  /// A statement that is told to end does not wait for a leader, nor for what one would say.
  static func checkWanted() throws(CommitError) {
    if StopSignal.current?.isRaised == true { throw .notLeading("the statement was ended") }
  }

  /// Has the leader tell how far the log is chosen. Nobody waits for the answer itself: the heartbeat before it says it.
  private func askForChosen() {
    enter { core in
      _ = core.replica.read(nonce: core.nextNonce, now: self.now, into: &core.front)
      core.nextNonce += 1
    }
  }

  private func confirmByRound() throws(CommitError) -> SnapshotVerdict {
    let deadline = clock.bootNanoseconds &+ options.readTimeoutNanoseconds
    while true {
      let seen = standingWord.load()
      if isStopping.load(ordering: .acquiring) { throw .closed }
      try Self.checkWanted()
      if takesCommits.load(ordering: .acquiring), try readByRound(deadline) { return .stale }
      let (leads, leader) = core.withLock { ($0.replica.isLeader, $0.replica.leader) }
      if !leads, let leader, leader != node {
        throw .notLeading("node \(leader.rawValue) leads; this node serves reads of its own state only")
      }
      let left = deadline &- clock.bootNanoseconds
      guard left < UInt64.max / 2, left > 0 else { throw .notLeading("no leader is known") }
      standingWord.wait(while: seen, timeoutNanoseconds: min(left, 50_000_000))
    }
  }

  private func readByRound(_ deadline: UInt64) throws(CommitError) -> Bool {
    let wait = ReadWait()
    let asked = enter { core -> UInt64? in
      let nonce = core.nextNonce
      core.nextNonce += 1
      core.reads[nonce] = wait
      guard core.replica.read(nonce: nonce, now: self.now, into: &core.front) != nil else { return nonce }
      core.reads[nonce] = nil
      return nil
    }
    guard let nonce = asked else { return false }
    // The answer of a leader that is gone never comes.
    defer { if wait.slot.load(ordering: .acquiring) == 0 { core.withLock { $0.reads[nonce] = nil } } }
    while true {
      let seen = wait.word.load()
      let slot = wait.slot.load(ordering: .acquiring)
      if slot == UInt64.max { return false }
      if slot > 0 {
        try waitUntilApplied(slot, deadline)
        return true
      }
      let left = deadline &- clock.bootNanoseconds
      guard left < UInt64.max / 2, left > 0 else { throw .notLeading("no leader answers") }
      try Self.checkWanted()
      wait.word.wait(while: seen, timeoutNanoseconds: min(left, Self.askingNanoseconds))
    }
  }

  /// Waits until everything through `slot` is applied here.
  func waitUntilApplied(_ slot: SlotNumber, _ deadline: UInt64) throws(CommitError) {
    while applied.load(ordering: .acquiring) < slot {
      let seen = appliedWord.load()
      if applied.load(ordering: .acquiring) >= slot { return }
      if isStopping.load(ordering: .acquiring) { throw .closed }
      let left = deadline &- clock.bootNanoseconds
      guard left < UInt64.max / 2, left > 0 else { throw .notLeading("slot \(slot) was not applied in time") }
      try Self.checkWanted()
      appliedWord.wait(while: seen, timeoutNanoseconds: min(left, Self.askingNanoseconds))
    }
  }

  static func answer(_ wait: ReadWait, _ slot: SlotNumber?) {
    wait.slot.store(slot.map { max($0, 1) } ?? .max, ordering: .releasing)
    wait.word.increment()
    wait.word.wake()
  }

  static func refuse(_ wait: ReadWait) { answer(wait, nil) }
}
