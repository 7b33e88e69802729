internal import Commits
internal import Encoding
internal import Platform
package import Storage
package import Syntax
package import Transactions
internal import Values

// Where the errors of the layers below get their SQLSTATE: once, here.

/// Runs `body` and gives its error an SQLSTATE.
@inline(__always)
package func sqlErrors<T>(_ body: () throws(TransactionError) -> T) throws(SQLError) -> T {
  do throws(TransactionError) { return try body() } catch { throw SQLError(error) }
}

/// What another transaction did to one that failed, in keys.
indirect enum ConflictCause: Hashable, Sendable {
  case serialization(SerializationFailure)
  case deadlock(Deadlock)
  case refusal(LockRefusal)
}

extension SQLError {
  package static var transactionAborted: SQLError {
    SQLError(.failedTransaction, "current transaction is aborted, commands ignored until end of transaction block")
  }

  /// The error as PostgreSQL would report it.
  @inline(never)
  package init(_ error: TransactionError) {
    switch error {
    case .serializationFailure(let failure):
      self.init(
        .serializationFailure, SQLError.message(failure.reason), detail: ConflictText(nil).detail(failure),
        hint: "The transaction might succeed if retried.")
      conflict = SQLError.Cause(ConflictCause.serialization(failure))
    case .deadlock(let deadlock):
      self.init(
        .deadlockDetected, "deadlock detected", detail: ConflictText(nil).detail(deadlock),
        hint: "Run the transaction again; take locks in one order everywhere.")
      conflict = SQLError.Cause(ConflictCause.deadlock(deadlock))
    case .lockTimeout(let refusal):
      self.init(
        .lockNotAvailable, "canceling statement due to lock timeout", detail: ConflictText(nil).detail(refusal))
      conflict = SQLError.Cause(ConflictCause.refusal(refusal))
    case .lockNotAvailable(let refusal):
      self.init(.lockNotAvailable, "could not obtain lock on row", detail: ConflictText(nil).detail(refusal))
      conflict = SQLError.Cause(ConflictCause.refusal(refusal))
    case .readOnly: self.init(.readOnlyTransaction, "cannot execute a write in a read-only transaction")
    case .refused(let refusal):
      self.init(.readOnlyTransaction, "cannot write: \(refusal.reason)", hint: refusal.hint)
    case .cancelled: self = SQLError.interruption(StopSignal.current)
    case .notActive(let state):
      switch state {
      case .failed: self = .transactionAborted
      default: self.init(.noActiveTransaction, "there is no transaction in progress")
      }
    case .tooLarge(let what, let size, let limit):
      self.init(
        .programLimit, "\(what) of \(size) bytes is larger than the limit of \(limit) bytes",
        hint: "Do the work in several smaller transactions or rows.")
    case .log(let error): self.init(error)
    case .snapshotUnavailable(let asked, let oldest, let newest):
      self.init(
        .snapshotTooOld, "snapshot too old or not yet there: version \(asked.rawValue)",
        detail: "Versions \(oldest.rawValue) to \(newest.rawValue) can be read.")
    case .storage(let error): self.init(error)
    }
  }

  /// The log's errors.
  private init(_ error: CommitError) {
    switch error {
    case .diskFull(let message):
      self.init(
        .diskFull, message,
        hint:
          "Free some space, or drop, truncate or delete in portions and run VACUUM FULL; where too many files are open, "
          + "raise that limit. Writes resume by themselves.")
    case .failed(let message): self.init(.ioError, message)
    case .restarted(let message):
      self.init(.serializationFailure, "transaction restarted: \(message)", hint: "Run the transaction again.")
      isOfLeadership = true
    case .notLeading(let message):
      // A statement that was told to end stopped waiting for a leader.
      if let signal = StopSignal.current, signal.isRaised {
        self = .interruption(signal)
        return
      }
      self.init(SQLState(rawValue: "57P03"), message, hint: "Connect to the leader, or try again when there is one.")
      isOfLeadership = true
    case .unknownOutcome(let message):
      self.init(
        .transactionUnknown, "transaction resolution unknown: \(message)",
        hint: "Look whether its effects are there before running it again.")
    case .closed: self.init(.adminShutdown, "the database is being closed")
    }
  }

  private static func message(_ reason: SerializationFailure.Reason) -> String {
    switch reason {
    case .concurrentUpdate: "could not serialize access due to concurrent update"
    case .cycle, .undecided: "could not serialize access due to read/write dependencies among transactions"
    case .rightOfWay: "could not serialize access: another transaction has the right of way"
    }
  }

  /// The same error, its detail in the names of `catalog`.
  package func explained(_ catalog: CatalogSnapshot?, for reader: Rights? = nil) -> SQLError {
    guard let conflict = conflict?.value as? ConflictCause else { return self }
    var error = self
    error.conflict = nil
    let text = ConflictText(catalog, for: reader)
    let place: KeyRange
    switch conflict {
    case .serialization(let failure):
      error.detail = text.detail(failure)
      place = failure.keys
    case .deadlock(let deadlock):
      error.detail = text.detail(deadlock)
      place = deadlock.waits.first?.keys ?? KeyRange()
    case .refusal(let refusal):
      error.detail = text.detail(refusal)
      place = refusal.keys
      if state == .lockNotAvailable, message.hasSuffix("row"), let table = text.names.place(place).table {
        error.message += " in relation \"\(table)\""
      }
    }
    let found = text.names.place(place)
    error.schema = found.schema
    error.table = found.table
    return error
  }

  /// The engine's errors.
  package init(_ error: StorageError) {
    switch error {
    case .corruption: self.init(.dataCorrupted, "\(error)")
    case .snapshotTooOld: self.init(.snapshotTooOld, "\(error)", hint: "Begin a new transaction.")
    case .full: self.init(.diskFull, "\(error)", hint: "Writing resumes by itself when there is space.")
    case .disk(let cause) where cause.kind == .noSpace: self.init(.diskFull, "\(error)", hint: "Free some space.")
    case .closed: self.init(.adminShutdown, "the database is being closed")
    case .interrupted: self = SQLError.interruption(StopSignal.current)
    case .disk, .unsupportedFormat, .malformedGroup, .stopped: self.init(.ioError, "\(error)")
    }
  }
}
