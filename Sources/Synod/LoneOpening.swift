internal import Commits
internal import Encoding
internal import Log
internal import Platform
internal import Replication
internal import SQL
internal import Storage
internal import Transactions

// Opening a directory without a cluster. Whose it is, the log says (`DatabaseDirectory.requireOwner`):
//
//   a database alone          read and written
//   a cluster's stopped node  read: what the node knows to be chosen. Each write is refused, for the cluster never agreed to it:
//                             started again, the node would hold another history than the others under the same name
//
// 1. Reading a node's directory changes no byte of it. What opening mends, and replaying needs, stays in memory (`OverlayDisk`).
// 2. The lock is taken all the same: a node that runs is not read behind its back, nor started while somebody reads.

/// A directory's log, open for a database that is no node of a cluster.
struct LoneOpening {
  /// Through what log and tables are read, and written where they are.
  let disk: any Disk
  let log: Log
  /// Why nothing is written, where the directory is a node's.
  let refusal: WriteRefusal?
  private let members: Members?
  private let showsUnchosen: Bool

  init(_ path: String, _ disk: any Disk, _ options: DatabaseOptions, _ tuning: CoreTuning) throws(LogError) {
    var logOptions = tuning.log
    logOptions.creates = options.createsIfMissing
    // Commits are refused while there is room to flush them. A follower cannot refuse any.
    logOptions.reserveSizeBytes = min(logOptions.reserveSizeBytes, 256 << 10)
    showsUnchosen = tuning.showsUnchosen
    do throws(LogError) {
      log = try Log.open(path, disk: disk, options: logOptions)
      (self.disk, refusal, members) = (disk, nil, nil)
    } catch {
      guard case .belongsToCluster(_, .some, _) = error else { throw error }
      let overlay = OverlayDisk(disk, over: path)
      logOptions.creates = false
      logOptions.opener = .reader
      logOptions.background = false
      logOptions.notesRecords = true
      log = try Log.open(path, disk: overlay, options: logOptions)
      (self.disk, refusal) = (overlay, WriteRefusal(reading: path, error))
      do throws(LogError) {
        let known = try Members.read(path, disk: overlay)
        members = known?.isFounded ?? false ? known : nil
      } catch {
        try? log.close()
        throw error
      }
    }
  }

  /// Opens the tables and brings them to where the log is known to reach. `times` learns when what is replayed was committed.
  func openEngine(_ path: String, _ options: EngineOptions, _ times: inout VersionTimes) throws -> Engine {
    guard let refusal else {
      let engine = try Engine.open(path, disk: disk, options: options)
      // Log and transactions go on with the same version, or the first commit would find them apart.
      try log.requireEnd(from: engine.flushedPosition.slot)
      // A slot may have been made behind the flushed version: all of it is kept until that is known.
      let flushed = engine.flushedPosition.version
      engine.publish(flushed)
      log.keepChanges(engine, after: min(try engine.hindmostSlot() ?? flushed, flushed))
      try Self.replay(log, into: engine, through: nil, &times)
      log.keepChanges(engine, after: try engine.hindmostSlot())
      // What was flushed meanwhile is given back now. What cannot be now is at the next flush.
      try? log.truncate(through: engine.flushedPosition.slot)
      return engine
    }
    guard try disk.status("\(path)/CURRENT") != nil else {
      throw DatabaseError(
        sqlState: "55000", message: "\(refusal.reason), and holds no tables: there is nothing to read",
        hint: "A witness keeps the log alone. Name the directory of a node that keeps the data.")
    }
    var options = options
    options.background = false
    options.isFrozen = true
    let engine = try Engine.open(path, disk: disk, options: options)
    var end = showsUnchosen ? log.state.last.slot : max(log.state.chosenHint, engine.flushedPosition.slot)
    if var members {
      let installed = engine.installedPosition
      try ReplicatedLog.adoptIncoming(
        &members, log,
        installed: LogPosition(slot: installed.slot, chain: installed.chain, version: installed.version), disk: disk)
      if !showsUnchosen {
        end = try ReplicatedLog.knownChosen(log, members, applied: engine.flushedPosition.slot)
      }
    }
    try Self.replay(log, into: engine, through: end, &times)
    return engine
  }

  /// Applies every record behind the flushed position, in order.
  private static func replay(
    _ log: Log, into engine: Engine, through end: Slot?, _ times: inout VersionTimes
  ) throws {
    let flushed = engine.flushedPosition
    engine.publish(flushed.version)
    guard min(log.state.last.slot, end ?? log.state.last.slot) > flushed.slot else { return }
    try Replication.replay(log, after: flushed.slot, through: end) { group in
      unsafe try engine.apply(
        slot: group.slot, firstVersion: group.firstVersion, transactionCount: group.transactionCount,
        payload: group.payload)
      engine.publish(group.lastVersion)
      times.note(group.lastVersion, at: group.time)
    }
  }
}

extension WriteRefusal {
  fileprivate init(reading path: String, _ error: LogError) {
    self.init(reason: "\(error)", hint: Self.hint(path))
  }

  /// What to do instead of writing to a node's directory.
  static func hint(_ path: String) -> String {
    "To write, start the node (synod serve --data \(path) …) and connect to it. For a database of its own, take a copy: "
      + "synod backup \(path) BACKUP, then synod restore BACKUP NEW; or, if the other nodes are lost, "
      + "synod cluster recover \(path) --into NEW."
  }
}

extension Log {
  /// Keeps what follows a version here and in the store, for who follows the changes (SlotStore.swift); nil: nothing.
  func keepChanges(_ engine: Engine, after version: Version?) {
    engine.followedFloor = version ?? .latest
    keep(afterVersion: version)
  }
}
