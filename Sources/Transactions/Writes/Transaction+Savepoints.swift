extension Transaction {
  /// A place to return to.
  package func savepoint() -> Savepoint {
    settle()
    savepointSerial += 1
    unsafe savepoints.append(
      SavepointState(
        serial: savepointSerial, writes: writes.openSavepoint(), locks: lockMark, metadataCount: metadata.count,
        moveCount: moves.count, reads: footprint.mark))
    return Savepoint(depth: savepoints.count - 1, serial: savepointSerial)
  }

  /// Undoes what was written, and gives back what was locked, since the savepoint, which stays. What was read stays
  /// remembered: the program has seen it. Revives a transaction that a call has failed.
  package func rollback(to savepoint: Savepoint) {
    guard state == .active || state == .failed, isCurrent(savepoint) else { return }
    settle()
    let mark = savepoints[savepoint.depth]
    while savepoints.count > savepoint.depth + 1 {
      savepoints.removeLast()
      unsafe writes.closeSavepoint()
    }
    pendingEntry = nil
    giveUpConflict()
    if manager.options.isMutated(CertifierMutant.forgetsReadsOfSavepoints) { unsafe footprint.truncate(to: mark.reads) }
    unsafe writes.rollback(to: mark.writes)
    emptied.goBack(to: mark.writes.sequence)
    let isWhole = (try? returnStaged(to: mark.writes)) != nil
    if mark.hasStagedReads { unsafe footprint.giveUp() }
    metadata.removeLast(metadata.count - mark.metadataCount)
    moves.removeLast(moves.count - mark.moveCount)
    unlock(downTo: mark.locks, hasUnstaged: staged != nil)
    // What could not be undone must not be committed.
    state = isWhole ? .active : .failed
  }

  /// The locks that are held now.
  package var lockMark: LockMark {
    unsafe LockMark(
      heldCount: held.count, claimedCount: claim?.taken.count ?? 0, rangeLockCount: rangeLocks.count,
      sequence: writes.sequence)
  }

  /// Gives back locks that turned out to be of no use. They stay if anything was written since.
  package func unlock(since mark: LockMark) {
    if unsafe writes.sequence == mark.sequence { unlock(downTo: mark, hasUnstaged: false) }
  }

  private func unlock(downTo mark: LockMark, hasUnstaged: Bool) {
    if unsafe held.count > mark.heldCount || rangeLocks.count > mark.rangeLockCount {
      manager.lockTable.unlock(self, downTo: mark.heldCount, ranges: mark.rangeLockCount, keepsClaim: true) {
        entry, strength in
        // The right of way, taken by the first statement after the savepoint, is no key of the transaction's.
        if entry != TransactionManager.noEntry { unsafe self.writes.setStrength(Int(entry), strength) }
      }
    }
    if claim != nil {
      manager.lockTable.unclaim(self, downTo: mark.claimedCount, hasUnstaged: hasUnstaged) {
        unsafe keyHash(self.writes.entries.key($0))
      } unmark: {
        unsafe self.writes.setClaimed(Int($0), 0)
      }
    }
    if !lockedReads.isEmpty { rememberLockedReads() }
  }

  /// Forgets the savepoint and those after it; keeps their work.
  package func release(_ savepoint: Savepoint) {
    guard isCurrent(savepoint) else { return }
    while savepoints.count > savepoint.depth {
      savepoints.removeLast()
      unsafe writes.closeSavepoint()
    }
  }

  private func isCurrent(_ savepoint: Savepoint) -> Bool {
    savepoint.depth < savepoints.count && savepoints[savepoint.depth].serial == savepoint.serial
  }
}

/// A place in a transaction to return to.
package struct Savepoint: Hashable, Sendable {
  let depth: Int
  let serial: UInt64
}

/// How many locks of each kind a transaction held at some time.
package struct LockMark {
  var heldCount: Int
  var claimedCount: Int
  var rangeLockCount: Int
  /// Its last operation then.
  var sequence: UInt64
}

struct SavepointState {
  var serial: UInt64
  var writes: WriteSet.Mark
  var locks: LockMark
  var metadataCount: Int
  var moveCount: Int
  var reads: Footprint.Mark
  /// Some of `Transaction.lockedReads` were staged since, and cannot be named any more.
  var hasStagedReads = false
}
