package import Encoding
internal import Synchronization
package import Syntax
internal import Transactions
internal import Values

// pg_export_snapshot() and SET TRANSACTION SNAPSHOT: several sessions that read the same, as those of pg_dump --jobs do.
//
// A snapshot is a version, and its name says which: 00000003-0000001B-1 is 0x3_0000001B. It can be taken as long as what it shows is
// kept: for that the session that exports it holds it to the end of its transaction.

extension SQLSession {
  /// The name of what the open transaction reads.
  func exportSnapshot() throws(SQLError) -> String {
    guard pastCatalog == nil else {
      throw SQLError(
        .insufficientPrivilege, "must be superuser to export a snapshot from before the last definition",
        hint: "Begin the other transactions AS OF the same version.")
    }
    guard let transaction else { preconditionFailure("functions are called in transactions") }
    guard !isInSubtransaction else {
      throw SQLError(.activeTransaction, "cannot export a snapshot from a subtransaction")
    }
    let version = try sqlErrors { () throws(TransactionError) in
      // Others see only what is durable.
      try transaction.awaitDependency()
      return try transaction.snapshot
    }
    return try holdSnapshot(version)
  }

  /// Holds a snapshot until `releaseSnapshots`, or the end of the transaction, and names it.
  package func holdSnapshot(_ version: Version) throws(SQLError) -> String {
    let (manager, id) = (database.manager, self.id)
    let holder = try sqlErrors { () throws(TransactionError) in
      let holder = try manager.begin(
        TransactionOptions(isolation: .repeatableRead, isReadOnly: true, asOf: version, session: id))
      _ = try holder.snapshot
      return holder
    }
    heldSnapshots.append(holder)
    database.exportedSnapshots.withLock { $0[id, default: []].append(version) }
    func digits(_ number: UInt64) -> String {
      let text = String(number, radix: 16, uppercase: true)
      return String(repeating: "0", count: 8 - text.count) + text
    }
    return "\(digits(version.rawValue >> 32))-\(digits(version.rawValue & 0xffff_ffff))-1"
  }

  package func releaseSnapshots() {
    guard !heldSnapshots.isEmpty else { return }
    database.exportedSnapshots.withLock { $0[id] = nil }
    for holder in heldSnapshots { holder.rollback() }
    heldSnapshots = []
  }

  /// SET TRANSACTION SNAPSHOT.
  func importSnapshot(_ name: String) throws(SQLError) {
    guard let transaction else { return }
    guard !hasRun, !transaction.hasWrites, transaction.willTakeSnapshot || transaction.isolation == .readCommitted
    else {
      throw SQLError(.activeTransaction, "SET TRANSACTION SNAPSHOT must be called before any query")
    }
    guard transaction.isolation != .readCommitted else {
      throw SQLError(
        .featureNotSupported,
        "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ")
    }
    guard transaction.isolation == .repeatableRead else {
      throw SQLError(
        .featureNotSupported, "a serializable transaction cannot import a snapshot",
        hint: "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ before.")
    }
    let parts = name.split(separator: "-", omittingEmptySubsequences: false)
    guard parts.count == 3, parts[0].count == 8, parts[1].count == 8, parts[2] == "1",
      let version = UInt64(parts[0] + parts[1], radix: 16), mayImport(Version(version))
    else { throw Self.invalidSnapshot(name) }
    do throws(TransactionError) { try transaction.take(snapshot: Version(version)) } catch {
      guard case .snapshotUnavailable = error else { throw SQLError(error) }
      throw Self.invalidSnapshot(name)
    }
    // What it is can no longer be changed.
    hasRun = true
  }

  /// Names can be guessed, and a snapshot brings its rights along. One that another node has exported is not known here.
  private func mayImport(_ version: Version) -> Bool {
    if database.exportedSnapshots.withLock({ $0.values.contains { $0.contains(version) } }) { return true }
    do throws(SQLError) { return try catalogWithTodaysRights(at: version) == nil } catch { return false }
  }

  private static func invalidSnapshot(_ name: String) -> SQLError {
    SQLError(
      .invalidParameterValue, "invalid snapshot identifier: \"\(name)\"",
      hint: "The transaction that exported it must still be open.")
  }
}
