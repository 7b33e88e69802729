package import Commits
internal import Encoding
internal import Platform
package import Storage
internal import Synchronization

// What the log calls: steps 10 to 12 of a commit (see `TransactionManager+Commit.swift`). Groups of transactions that this
// manager did not begin (replay, replication) are applied and published likewise.

extension TransactionManager: StateMachine {
  /// Step 10 ahead of its time, by a log of one node that is about to write the group: applies it, unpublished, and gives
  /// back the locks that may be given back early. `deliver` of the same group follows when it is written.
  package func prepare(_ group: ChosenGroup) throws(CommitError) {
    try apply(group)
    guard group.transactionCount > 0 else { return }
    applied.store(group.lastVersion.rawValue, ordering: .releasing)
    unsafe withTransactions(group.transactionCount) { transactions in
      // Nobody else takes them out of flight while the log has them under way.
      sequencer.latch.lock()
      for index in transactions.indices {
        unsafe transactions.initializeElement(
          at: index, to: sequencer.inFlight(group.firstVersion.advanced(by: UInt64(index))))
      }
      sequencer.latch.unlock()
      for index in transactions.indices {
        unsafe transactions[index]?._withUnsafeGuaranteedRef { transaction in
          if transaction.isolation == .readCommitted { self.lockTable.unlockEarly(transaction, transaction.version) }
        }
      }
    }
  }

  /// After an error nothing of the group is visible, its transactions' commits fail, and the engine refuses every later
  /// group; except `diskFull`, where the same call may be made again.
  package func deliver(_ group: ChosenGroup) throws(CommitError) {
    try apply(group)
    guard group.transactionCount > 0 else { return }
    engine.publish(group.lastVersion)
    if group.time > 0 { known.withLock { $0.times.note(group.lastVersion, at: group.time) } }
    unsafe withTransactions(group.transactionCount) { transactions in
      sequencer.latch.lock()
      for index in transactions.indices {
        unsafe transactions.initializeElement(
          at: index, to: sequencer.takeInFlight(group.firstVersion.advanced(by: UInt64(index))))
      }
      sequencer.delivered(through: group.lastVersion)
      if unsafe group.payload.count <= Crowd.smallGroupSizeBytes {
        sequencer.noteSmallGroup(through: group.lastVersion, time: group.time)
      }
      unsafe sequencer.committed += UInt64(group.transactionCount)
      prune()
      sequencer.latch.unlock()
      for index in transactions.indices {
        guard let transaction = unsafe transactions[index] else { continue }
        unsafe transaction._withUnsafeGuaranteedRef { transaction in
          precondition(
            transaction.state == .sequenced && transaction.version == group.firstVersion.advanced(by: UInt64(index)),
            "a group ends the transactions that were sequenced at its versions")
          if unsafe !transaction.held.isEmpty || transaction.claim != nil || !transaction.rangeLocks.isEmpty {
            self.lockTable.unlock(transaction)
          }
          // Who asked for its locks looked there until now.
          if transaction.staged != nil { transaction.dropStaged() }
          transaction.state = .committed
        }
        unsafe transaction.release()
      }
      counters.add(.ended, UInt64(group.transactionCount))
    }
    published.raise()
    if publishedStamped.isObserved, group.mayBeStamped { publishedStamped.wake() }
  }

  package func extend(_ group: ChosenGroup) throws(CommitError) -> Bool {
    do throws(StorageError) {
      return unsafe try engine.extend(
        slot: group.slot, firstVersion: group.firstVersion, transactionCount: group.transactionCount,
        payload: group.payload)
    } catch { throw CommitError(error) }
  }

  /// Applies it unless that was done before.
  @inline(__always)
  private func apply(_ group: ChosenGroup) throws(CommitError) {
    do throws(StorageError) {
      unsafe try engine.apply(
        slot: group.slot, firstVersion: group.firstVersion, transactionCount: group.transactionCount,
        payload: group.payload)
    } catch { throw CommitError(error) }
  }

  /// Room for those of a group, on the stack where they are few.
  @inline(__always)
  private func withTransactions(
    _ count: Int, _ body: (UnsafeMutableBufferPointer<Unmanaged<Transaction>?>) -> Void
  ) {
    unsafe withUnsafeTemporaryAllocation(of: Unmanaged<Transaction>?.self, capacity: count) { unsafe body($0) }
  }
}

extension CommitError {
  /// Why the engine did not take a group, or another node's state.
  package init(_ error: StorageError) {
    if case .full = error { self = .diskFull("\(error)") } else { self = .failed("\(error)") }
  }
}
