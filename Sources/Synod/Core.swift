internal import Commits
internal import Encoding
package import Log
internal import Paxos
internal import Platform
package import Replication
internal import SQL
package import Storage
internal import Synchronization
package import Transactions

/// The parts of an open database, put together in the order in which each needs the next.
///
/// ```
/// commit → TransactionManager ── append, commit ─▶ CommitPipeline, or ReplicatedLog ─▶ Log (and peers)
///                 ▲                                    │ chosen
///                 └────────────── deliver ─────────────┘
///            Engine: apply, publish
/// ```
///
/// The two logs are one to transactions (`CommitLog`), and call them directly: nothing of a commit passes through this module.
final class Core: Sendable {
  let path: String
  /// Through what the directory is read and written.
  let disk: any Disk
  /// Where temporary files go: `disk`, or what lies beneath it where that keeps what is written in memory.
  let temporaryDisk: any Disk
  /// Why nothing is written, where the directory is that of a cluster's stopped node.
  let refusal: WriteRefusal?
  let log: Log
  let engine: Engine
  /// Where commits go.
  let commits: any CommitLog
  /// The same as this node's place in a cluster; nil where there is one node.
  let replicated: ReplicatedLog?
  let manager: TransactionManager
  /// Looks for damage, where a peer has what should be there.
  private let scrubber: Scrubber?
  /// Mends tables with what peers have.
  private let mender: TableMender?
  /// Keeps earlier states, if that is asked for.
  private let history: HistoryKeeper?
  /// Not with a history: the exact times of commits come from replaying them.
  private let shortensReplay: Bool
  private let isClosed = Atomic(false)

  /// Opens the directory, recovers, and replays what the tables lack. The directory of a cluster's stopped node is opened to
  /// be read.
  init(path: String, disk: any Disk, clock: any Clock, options: DatabaseOptions, tuning: CoreTuning)
    throws(DatabaseError)
  {
    self.path = path
    temporaryDisk = disk
    let bridge = Bridge()
    let opening: LoneOpening
    do throws(LogError) { opening = try LoneOpening(path, disk, options, tuning) } catch {
      throw DatabaseError(opening: path, error)
    }
    (self.disk, log, refusal) = (opening.disk, opening.log, opening.refusal)
    shortensReplay =
      opening.refusal == nil && !options.isReadOnly && options.historyNanoseconds == 0 && !(disk is MemoryDisk)
    if opening.refusal == nil, !options.isReadOnly { Self.removeLeftFiles(in: path, disk) }
    do {
      var engineOptions = options.engineOptions()
      tuning.engine(&engineOptions)
      engineOptions.keepsHistory = true
      engineOptions.areGroupsAdmitted = true
      if engineOptions.background { engineOptions.leastFreeSizeBytes = 4 << 20 }
      // The same for the log: a flush may come before it is known who needs what.
      log.keep(afterVersion: .zero)
      // A flush waits for the log; what is flushed, the log may forget.
      engineOptions.ensureDurable = { slot in try bridge.log?.waitUntilDurable(slot) }
      engineOptions.onFlush = { [log] slot in try? log.truncate(through: slot) }
      engineOptions.logSizeBytes = { [log] slot in log.reach(of: slot) }
      var times = VersionTimes()
      engine = try opening.openEngine(path, engineOptions, &times)
      // So it has been since the last record was made, where the log knows when that was.
      let last = log.state.leaderTime
      times.note(engine.visibleVersion, at: last > 0 ? last : clock.wallNanoseconds)
      var pipelineOptions = tuning.pipeline
      if options.historyNanoseconds > 0 { pipelineOptions.joinsUnsynced = false }
      commits = CommitPipeline(log: log, clock: clock, options: pipelineOptions)
      replicated = nil
      var transactionOptions = tuning.transactions
      transactionOptions.refusal = opening.refusal
      manager = TransactionManager(engine: engine, log: commits, options: transactionOptions, times: times)
      bridge.tie(engine, commits)
      commits.start(delivering: manager)
      if opening.refusal == nil {
        try manager.restorePrepared()
        if !options.isReadOnly { manager.removeAbandonedStages() }
      }
      history = opening.refusal == nil ? Self.keepHistory(manager, options) : nil
      scrubber = nil
      mender = nil
    } catch {
      try? log.close()
      throw DatabaseError(opening: path, error)
    }
  }

  /// Opens the directory as a node of a cluster. What the log holds is applied as it is learnt to be chosen; `leads` is
  /// called before this node takes commits, and when its state was replaced.
  init(
    path: String, disk: any Disk, clock: any Clock, options: DatabaseOptions, tuning: CoreTuning,
    node: ClusterNodeSetup,
    leads: @escaping @Sendable () -> Void
  ) throws(DatabaseError) {
    self.path = path
    self.disk = disk
    temporaryDisk = disk
    refusal = nil
    shortensReplay = false
    let bridge = Bridge()
    var opening: ClusterOpening
    do throws(LogError) {
      opening = try ClusterOpening(path, disk, node, options, tuning)
      log = opening.log
    } catch { throw DatabaseError(opening: path, error) }
    Self.removeLeftFiles(in: path, disk)
    do {
      var engineOptions = options.engineOptions()
      tuning.engine(&engineOptions)
      engineOptions.keepsHistory = true
      engineOptions.ensureDurable = { slot in try bridge.log?.waitUntilDurable(slot) }
      // More than the log leaves free: it must still take the commits that delete.
      if engineOptions.background { engineOptions.leastFreeSizeBytes = 3 * tuning.log.reserveSizeBytes / 2 }
      engineOptions.onFlush = { slot in bridge.replicated?.flushed(slot) }
      engineOptions.onDamage = { error in bridge.mender?.found(error) }
      engineOptions.logSizeBytes = { [log] slot in log.reach(of: slot) }
      engine = try opening.openEngine(engineOptions)
      engine.publish(engine.flushedPosition.version)
      // What the log has behind this is yet to be applied: slots in it are found soon (SlotStore.swift).
      if node.options.keepsState { log.keepChanges(engine, after: try engine.hindmostSlot()) }
      let replicated = try ReplicatedLog(
        log: log, members: opening.members, applied: opening.position(of: engine), disk: disk, clock: clock,
        transport: node.transport, state: bridge, options: node.options)
      commits = replicated
      self.replicated = replicated
      var transactionOptions = tuning.transactions
      transactionOptions.stateMayDiffer = leads
      manager = TransactionManager(engine: engine, log: replicated, gate: replicated, options: transactionOptions)
      let mender = node.options.keepsState ? TableMender(engine, replicated) : nil
      self.mender = mender
      manager.mender = mender
      bridge.tie(engine, replicated, replicated: replicated, mender: mender)
      replicated.start(delivering: manager)
      history = node.options.keepsState ? Self.keepHistory(manager, options) : nil
      scrubber =
        opening.hasPeers
        ? Scrubber(
          node.options.keepsState ? engine : nil, mender, replicated, disk,
          pauseNanoseconds: tuning.scrubPauseNanoseconds)
        : nil
    } catch {
      try? log.close()
      throw DatabaseError(opening: path, error)
    }
  }

  /// The temporary files (`SQLDatabase.temporaryFile`) of a process that was killed. For who has the directory's lock; what
  /// cannot be removed only takes space.
  private static func removeLeftFiles(in path: String, _ disk: any Disk) {
    for name in (try? disk.list(path)) ?? [] {
      guard let number = UInt64(name.dropFirst(5).dropLast(4)), name == "sort-\(number).tmp" else { continue }
      try? disk.remove("\(path)/\(name)")
    }
  }

  private static func keepHistory(_ manager: TransactionManager, _ options: DatabaseOptions) -> HistoryKeeper? {
    let nanoseconds = options.historyNanoseconds
    return nanoseconds > 0 ? HistoryKeeper(manager, nanoseconds: nanoseconds) : nil
  }

  /// Ends everything in the reverse order; idempotent.
  func close() throws(DatabaseError) {
    guard !isClosed.exchange(true, ordering: .acquiringAndReleasing) else { return }
    var failure: (any Error)?
    history?.stop()
    mender?.stop()
    scrubber?.stop()
    // Whoever has kept a history here may come again.
    let flushes = shortensReplay && (try? manager.writtenTimes().isEmpty) == true
    do { try commits.close() } catch { failure = error }
    // If it fails, the log has it all.
    if flushes, failure == nil { try? engine.shortenReplay(isLogLarge: log.isWorthShrinking) }
    engine.close()
    do { try log.close(flushed: flushes && failure == nil ? engine.flushedPosition.slot : nil) } catch {
      failure = failure ?? error
    }
    if let failure { throw DatabaseError(opening: path, failure) }
  }
}

/// What tests change about an open database: sizes, threads, randomness.
package struct CoreTuning: Sendable {
  package var log = LogOptions()
  package var pipeline = CommitPipelineOptions()
  package var transactions = TransactionManagerOptions()
  package var engine: @Sendable (inout EngineOptions) -> Void = { _ in }
  /// Of a stopped node's directory everything is shown, known to be chosen or not: what a new leader would keep.
  package var showsUnchosen = false
  /// How long a node rests after it has read its log and tables.
  package var scrubPauseNanoseconds: UInt64 = 6 * 3600 * 1_000_000_000
  package init() {}
}
