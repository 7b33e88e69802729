package import Commits
package import Encoding
internal import Glibc
internal import Platform
internal import Storage
internal import Synchronization

// The order of a commit.
//
//    1  the write set is sealed and encoded (or staged: Staging/StagedWrites.swift)  session's thread
//    2  enter the sequencer                                                          one latch, a microsecond
//    3    does the log still take commits?
//    4    serializable: would it close a cycle with what is committed or sequenced?
//    5    its version is the next one; from here on it cannot be aborted
//    6    it is in flight, its batch is appended to the log's open group (memcpy)
//    7  leave
//    8  the group is written and synced, or accepted by a quorum                     the log
//    9  chosen                                                                       the point of no return
//   10  the engine applies the group                                                 `deliver`, in log order
//   11  the engine publishes it: visible
//   12  not in flight any more; locks are given back, waiters woken
//   13  the session is answered
//
// 11 before 12: who gets a lock next must see, by comparing versions, that the key has changed. 9 before 10: the engine has
// no undo. 11 before 13: a session reads its own writes. 6 inside the latch: order in the log is order of versions.
//
// Where the log is one node's, 10 comes before 8 (`prepare`), and the locks of transactions at read committed are given back
// there: see `Transaction+Dependency.swift`. What failed to be written is applied and never published, and then the log
// takes nothing any more, so no undo is needed there either.

extension TransactionManager {
  /// Where the time of a commit went that was just made here; nil where that is not known any more.
  package func commitTrace(of version: Version) -> CommitTrace? { log.trace(of: version) }

  /// Steps 1 to 7. Returns the version, or nil when nothing was written: then the transaction is over.
  func sequence(_ transaction: Transaction) throws(TransactionError) -> Version? {
    try transaction.checkActive()
    transaction.settle()
    if unsafe transaction.isTracked {
      transaction.noteOpenCursors()
      if transaction.staged == nil { seal(transaction) }
    }
    guard transaction.hasWrites else {
      try commitReadOnly(transaction)
      return nil
    }
    do throws(TransactionError) {
      if transaction.staged != nil {
        try transaction.stageAllOrNothing()
        if unsafe transaction.isTracked { seal(transaction) }
      }
      let batch = unsafe try transaction.encodeBatch()
      unsafe try admit(transaction, batch)
      pace()
      let moved = transaction.moves.isEmpty ? nil : movedKeys.enter(transaction.moves, term: transaction.term)
      let version = unsafe try enterSequencer(transaction, batch, moved)
      // A reader that has stamped writes, and whose snapshot has turned out to be safe, is in no graph.
      if transaction.certifierPlace >= 0 { forgetSnapshot(transaction) }
      releaseSnapshot(transaction)
      return version
    } catch {
      if case .serializationFailure = error { record(transaction, error) }
      end(transaction, as: .rolledBack)
      throw error
    }
  }

  /// Takes the sequencer's latch, when nobody else has the right of way.
  @inline(__always)
  func enterInTurn(_ transaction: Transaction) throws(TransactionError) {
    sequencer.latch.lock()
    while mustGiveWay(transaction) {
      sequencer.latch.unlock()
      try giveWay(transaction)
      sequencer.latch.lock()
    }
  }

  /// Steps 2 to 7.
  private func enterSequencer(
    _ transaction: Transaction, _ batch: EncodedBatch, _ moved: MovedKeys.Commit?
  ) throws(TransactionError) -> Version {
    try enterInTurn(transaction)
    defer { sequencer.latch.unlock() }
    try checkTerm(transaction)
    let start = unsafe transaction.isTracked ? sequencer.timing.start() : 0
    if unsafe transaction.isTracked, let failure = certify(transaction) { throw .serializationFailure(failure) }
    let certified = unsafe start == 0 ? 0 : CertificationTiming.now
    let version = unsafe sequencer.nextVersion
    if let stamped = transaction.stamped { unsafe stamped.stamp(batch, version) }
    do throws(CommitError) {
      switch unsafe batch {
      case .small(let bytes): unsafe try log.append(bytes, version: version)
      case .large(let batch): try log.append(batch, version: version)
      }
    } catch { throw .log(error) }
    sequencer.addInFlight(transaction, version)
    if let moved { movedKeys.sequenced(moved, at: version) }
    let entering = unsafe start == 0 ? 0 : CertificationTiming.now
    if unsafe transaction.isTracked { enterGraph(transaction, version.rawValue) }
    if start != 0 { unsafe sequencer.timing.add(certified - start + CertificationTiming.now - entering) }
    giveUpRightOfWay(transaction)
    return version
  }

  /// Nothing to log: the transaction is over, unless it has seen what no serial order shows.
  private func commitReadOnly(_ transaction: Transaction) throws(TransactionError) {
    let isSafe = transaction.safety.map { $0.outcome.load() == SnapshotSafety.safe } ?? false
    if unsafe transaction.isTracked && !isSafe {
      do throws(TransactionError) { try checkTerm(transaction) } catch {
        end(transaction, as: .rolledBack)
        throw error
      }
    }
    if unsafe transaction.isTracked && !isSafe {
      sequencer.latch.lock()
      let failure = certify(transaction)
      if failure == nil { enterGraph(transaction, 0) }
      sequencer.latch.unlock()
      if let failure {
        record(transaction, .serializationFailure(failure))
        end(transaction, as: .rolledBack)
        throw .serializationFailure(failure)
      }
    }
    end(transaction, as: .committed)
  }

  /// Lets flush and compaction keep up, outside the latch.
  @inline(__always)
  private func pace() {
    let delay = engine.writePressure()
    guard delay > 0 else { return }
    var request = timespec(tv_sec: Int(delay / 1_000_000_000), tv_nsec: Int(delay % 1_000_000_000))
    EventLoop.blocking { _ = unsafe nanosleep(&request, nil) }
  }

  /// The log failed after taking the transaction: whether it is committed depends on what is found at recovery. It gives
  /// back what it holds; whoever takes its locks cannot commit either.
  func abandon(_ transaction: Transaction, _ error: CommitError) -> TransactionError {
    sequencer.latch.lock()
    let inFlight = unsafe sequencer.takeInFlight(transaction.version, of: transaction)
    if unsafe inFlight != nil {
      unsafe sequencer.certifier.discard(version: transaction.version.rawValue)
      prune()
    }
    sequencer.latch.unlock()
    if let inFlight = unsafe inFlight {
      lockTable.unlock(transaction)
      transaction.state = .rolledBack
      counters.add(.ended)
      unsafe inFlight.release()
    }
    return .log(error)
  }

  /// Ends a transaction that is not in the log.
  func end(_ transaction: Transaction, as state: TransactionState) {
    if transaction.certifierPlace >= 0 { forgetSnapshot(transaction) }
    if transaction.attempts == .max { sequencer.latch.withLock { giveUpRightOfWay(transaction) } }
    if unsafe !transaction.held.isEmpty || transaction.claim != nil || !transaction.rangeLocks.isEmpty {
      lockTable.unlock(transaction)
    }
    releaseSnapshot(transaction)
    transaction.state = state
    transaction.freeMemory()
    if let staged = transaction.staged {
      transaction.dropStaged()
      removeStaged(staged.range)
    }
    counters.add(.ended)
    if state == .committed {
      counters.add(.committedReadOnly)
    } else {
      counters.add(.rolledBack)
    }
  }

  @inline(__always)
  func releaseSnapshot(_ transaction: Transaction) {
    if let hold = unsafe transaction.hold {
      release(hold)
      unsafe transaction.hold = nil
    }
    transaction.releaseTables()
  }

  func reference(committedAt version: Version) -> TransactionReference {
    sequencer.latch.withLock { sequencer.committer(version) }
  }
}
