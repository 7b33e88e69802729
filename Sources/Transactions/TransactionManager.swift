// What always holds, whatever fails:
//
//   1. Versions are the log's order. The sequencer gives each to one transaction at a time (Sequencer.swift); what is visible
//      only grows, by whole groups, and only by what is chosen.
//   2. Who is told that a commit is done can read it, and its locks are given back.
//   3. A transaction that is over holds nothing: no lock, no snapshot, no place among the certifier's open ones. Nobody has to
//      clean up after another one.
//   4. Locks, the graph and what is in flight are in memory alone, and good for one leadership
//      (TransactionManager+Leadership.swift).
//   5. Latches are taken in this order: `safety`, the sequencer's, those of the log; `waitLatch`, a stripe's, a claim's
//      (LockTable.swift). Nobody holds one of the first and one of the second row together.

package import Commits
package import Encoding
internal import Glibc
internal import Platform
package import Storage
internal import Synchronization

/// Begins transactions over an engine and a log, and gives each its place.
///
/// The parts: `LockTable` (who may write which key), `Certifier` (whether a serializable transaction may commit), and the
/// sequencer, a latch under which a commit gets its version and goes to the log: see `TransactionManager+Commit.swift`.
@safe
package final class TransactionManager: Sendable {
  let engine: Engine
  /// The same for what each row, key or statement asks: others hold the engine weakly, so that counting one more reference to it
  /// goes through a table at its side.
  let unretainedEngine: Unmanaged<Engine>
  /// The store that it keeps its versions in.
  package var storage: Engine { engine }
  let log: any CommitLog
  package let options: TransactionManagerOptions
  let lockTable = LockTable()
  let movedKeys = MovedKeys()
  let sequencer: Sequencer
  let counters = TransactionCounters()
  let conflicts: ConflictList
  /// How often a snapshot was moved, and how often it could not be.
  let refreshes = Atomic<UInt64>(0)
  let refusedRefreshes = Atomic<UInt64>(0)
  /// Those who wait for a safe snapshot.
  let deferred: Mutex<[(session: UInt64, safety: SnapshotSafety)]> = Mutex([])
  /// What the engine has applied; where it is beyond what is visible, locks of read committed were given back early.
  let applied = Atomic<UInt64>(0)
  /// Asked about every snapshot where there are several nodes.
  let gate: (any SnapshotGate)?
  private let menderState: Mutex<(any DamageMender)?> = Mutex(nil)
  /// Who mends what reads find damaged; nil: nobody can.
  package var mender: (any DamageMender)? {
    get { menderState.withLock { $0 } }
    set { menderState.withLock { $0 = newValue } }
  }
  /// Woken behind each publication.
  package let published = PublicationSignal()
  /// The same behind publications with stamped writes (StampedWrites.swift).
  package let publishedStamped = PublicationSignal()
  /// See TransactionManager+SafeVersion.swift.
  let safety: Mutex<SafeVersionState> = Mutex(SafeVersionState())
  /// See TransactionManager+Leadership.swift.
  let term = Atomic<UInt64>(0)
  /// See TransactionManager+Past.swift.
  let known: Mutex<KnownTimes> = Mutex(KnownTimes())
  /// What was visible when this node began to take commits: marks of staged writes up to it are nobody's.
  let stagingFloor = Atomic<UInt64>(0)
  /// Counts the commits that belong to no crowd: see Staging/Crowd.swift.
  let outsideCrowd = Atomic<UInt64>(0)
  /// See TransactionManager+Prepared.swift.
  let prepared: Mutex<PreparedList> = Mutex(PreparedList())

  /// The engine must have replayed the log: the next commit gets `engine.visibleVersion + 1`. With a gate the node begins
  /// as one that does not lead.
  ///
  /// - Parameter times: when what was replayed was committed.
  package init(
    engine: Engine, log: any CommitLog, gate: (any SnapshotGate)? = nil, options: TransactionManagerOptions = .init(),
    times: VersionTimes = .init()
  ) {
    known.withLock { $0.times = times }
    self.engine = engine
    unsafe unretainedEngine = Unmanaged.passUnretained(engine)
    self.log = log
    self.gate = gate
    if gate != nil { term.store(Self.noTerm, ordering: .relaxed) }
    self.options = options
    sequencer = Sequencer(nextVersion: engine.visibleVersion.advanced(by: 1), options: options)
    conflicts = ConflictList(limit: options.recentConflictCount)
    stagingFloor.store(engine.visibleVersion.rawValue, ordering: .relaxed)
  }

  deinit {
    // Their rows stay.
    for locks in prepared.withLock({ Array($0.locks.values) }) { giveBack(locks) }
  }

  /// Begins a transaction. Serializable, read only and deferrable: blocks until a snapshot is safe.
  ///
  /// - Parameter old: a transaction that is over and that nobody will use any more: its memory is taken where that is possible.
  package func begin(
    _ options: TransactionOptions = .init(), reusing old: Transaction? = nil
  ) throws(TransactionError) -> Transaction {
    let id = counters.nextId()
    let transaction: Transaction
    if let old, old.begins(again: id, options) {
      transaction = old
    } else {
      transaction = Transaction(manager: self, id: id, options: options)
    }
    unsafe transaction.footprint.limit =
      options.isolation == .serializable ? self.options.readsPerTransaction : self.options.readsToMoveSnapshot
    return transaction
  }

  /// Takes the transaction's first snapshot.
  @inline(never)
  func takeSnapshot(_ transaction: Transaction) throws(TransactionError) -> Version {
    try transaction.checkActive()
    if let version = transaction.options.asOf {
      let visible = engine.visibleVersion
      guard version <= visible else {
        throw unsafe .snapshotUnavailable(asked: version, oldest: engine.statistics.oldestSnapshot, newest: visible)
      }
      do throws(StorageError) { unsafe transaction.hold = try engine.retain(snapshot: version) } catch {
        throw .storage(error)
      }
    } else if transaction.isolation == .serializable {
      try takeSerializableSnapshot(transaction)
    } else {
      unsafe transaction.hold = transaction.retainNewest()
      transaction.track(forCertifier: false)
    }
    if let gate { try confirmSnapshot(transaction, gate) }
    return unsafe transaction.hold.unsafelyUnwrapped.version
  }

  // MARK: Looking

  /// The newest version that a snapshot taken here shows. One load.
  package var visibleVersion: Version { unsafe unretainedEngine._withUnsafeGuaranteedRef { $0.visibleVersion } }

  /// `Engine.retainVisible`.
  func retainVisible() -> SnapshotHold { unsafe unretainedEngine._withUnsafeGuaranteedRef { $0.retainVisible() } }

  /// `Engine.release`.
  func release(_ hold: SnapshotHold) { unsafe unretainedEngine._withUnsafeGuaranteedRef { $0.release(hold) } }

  /// Every lock that is held or waited for now, for a system view. O(locks).
  package func locks() -> [LockInformation] { lockTable.information() }

  /// The sessions that wait for a lock, and those that one of them waits for. Costs nothing for locks that are held.
  package func waitingSessions(holdersOf session: UInt64? = nil) -> [UInt64: [UInt64]] {
    lockTable.waitingSessions(holdersOf: session)
  }

  /// Whether a transaction of the session waits for a lock, or for a safe snapshot. O(waiting transactions).
  package func isWaiting(session: UInt64) -> Bool {
    let waits = lockTable.waitLatch.withLock {
      unsafe lockTable.waiting.contains { unsafe $0.takeUnretainedValue().session == session }
    }
    return waits || deferredSessions.contains(session)
  }

  /// The sessions that wait for a safe snapshot. O(deferrable transactions).
  package var deferredSessions: [UInt64] {
    deferred.withLock { list in
      list.filter { $0.safety.outcome.load() == SnapshotSafety.unknown }.map(\.session)
    }
  }

  /// The last failures, newest last.
  package var recentConflicts: [ConflictRecord] { conflicts.all }

  func record(_ transaction: Transaction, _ error: TransactionError) {
    var now = timespec()
    unsafe clock_gettime(CLOCK_REALTIME, &now)
    conflicts.append(
      ConflictRecord(
        transaction: transaction.reference, error: error, isolation: transaction.isolation,
        time: Int64(now.tv_sec) * 1_000_000 + Int64(now.tv_nsec) / 1000))
  }

  /// Memory for what committed serializable transactions read and wrote.
  package var certifierSizeBytes: Int { sequencer.latch.withLock { unsafe sequencer.certifier.sizeBytes } }

  /// How long the sequencer was kept by certifying serializable transactions, in nanoseconds: a sample of the last ones.
  package var certificationNanoseconds: [UInt32] { sequencer.latch.withLock { unsafe sequencer.timing.all } }

  /// How many snapshots were moved past a conflict.
  package var refreshCount: UInt64 { refreshes.load(ordering: .relaxed) }

  package var statistics: TransactionStatistics {
    var statistics = TransactionStatistics()
    let ended = counters.sum(.ended)
    let begun = counters.begun
    statistics.begun = begun
    statistics.open = Int(begun) - Int(ended)
    statistics.rolledBack = counters.sum(.rolledBack)
    statistics.committedReadOnly = counters.sum(.committedReadOnly)
    statistics.lockedKeys = lockTable.lockedKeyCount
    statistics.lockWaits = lockTable.waits.load(ordering: .relaxed)
    statistics.deadlocks = lockTable.deadlocks.load(ordering: .relaxed)
    statistics.waiting = lockTable.waitLatch.withLock { unsafe lockTable.waiting.count }
    statistics.refreshes = refreshes.load(ordering: .relaxed)
    statistics.refusedRefreshes = refusedRefreshes.load(ordering: .relaxed)
    conflicts.count(into: &statistics)
    sequencer.latch.withLock {
      statistics.committed = unsafe sequencer.committed
      statistics.remembered = sequencer.rememberedCount
    }
    return statistics
  }
}
