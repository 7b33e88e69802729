internal import Platform
package import Storage

// What system views and messages show of transactions: locks, failures, counts.

/// One lock of one transaction.
package struct LockInformation: Hashable, Sendable {
  package var transaction: TransactionReference
  package var keys: KeyRange
  package var strength: LockStrength
  package var isGranted: Bool
  /// The transaction is prepared: its `id` is the number that `PreparedTransaction` has.
  package var isPrepared = false
}

/// A failure that was due to another transaction.
package struct ConflictRecord: Sendable {
  package var transaction: TransactionReference
  package var error: TransactionError
  package var isolation: IsolationLevel
  /// When it failed, in microseconds since 1970.
  package var time: Int64
}

/// Counts since the manager was made.
package struct TransactionStatistics: Hashable, Sendable {
  package var begun: UInt64 = 0
  package var committed: UInt64 = 0
  package var committedReadOnly: UInt64 = 0
  package var rolledBack: UInt64 = 0
  package var concurrentUpdateFailures: UInt64 = 0
  package var cycleFailures: UInt64 = 0
  package var undecidedFailures: UInt64 = 0
  /// Conflicts that no longer fail a transaction, because its snapshot was moved, and those that could not be met so.
  package var refreshes: UInt64 = 0
  package var refusedRefreshes: UInt64 = 0
  package var deadlocks: UInt64 = 0
  package var lockWaits: UInt64 = 0
  /// Now: open transactions, keys with a lock, transactions that wait, committed transactions that the certifier remembers.
  package var open = 0
  package var lockedKeys = 0
  package var waiting = 0
  package var remembered = 0
}

/// The last failures.
final class ConflictList: @unchecked Sendable {
  // `@unchecked`: everything is guarded by the latch.
  private let latch = Latch()
  private let limit: Int
  private var records: [ConflictRecord] = []
  private var next = 0
  private var counts = (update: UInt64(0), cycle: UInt64(0), undecided: UInt64(0))

  init(limit: Int) { self.limit = limit }

  func append(_ record: ConflictRecord) {
    latch.withLock {
      if case .serializationFailure(let failure) = record.error {
        switch failure.reason {
        case .concurrentUpdate: counts.update += 1
        case .cycle: counts.cycle += 1
        case .undecided, .rightOfWay: counts.undecided += 1
        }
      }
      guard limit > 0 else { return }
      if records.count < limit {
        records.append(record)
      } else {
        records[next] = record
        next = (next + 1) % limit
      }
    }
  }

  var all: [ConflictRecord] { latch.withLock { Array(records[next...] + records[..<next]) } }

  func count(into statistics: inout TransactionStatistics) {
    latch.withLock {
      statistics.concurrentUpdateFailures = counts.update
      statistics.cycleFailures = counts.cycle
      statistics.undecidedFailures = counts.undecided
    }
  }
}
