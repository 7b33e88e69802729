internal import Syntax
internal import Transactions
internal import Values

// What statements over rows lock of their tables, for key share.
//
//   who changes rows          the table's record       waits for every definition of the table
//   who only locks rows       the guard of its rows    waits for those that put its rows elsewhere, and for LOCK from EXCLUSIVE on
//
// The guard is waited for before the record is kept, and who has the record needs no guard: so FOR UPDATE and UPDATE, in either order, get
// past a definition that waits for them.

/// The keys by which a statement locks one table.
struct TableLock {
  let record: [UInt8]
  /// Nil for one who changes rows.
  let rowGuard: [UInt8]?

  init(_ table: ObjectID, changesRows: Bool) {
    record = KeySpace.object(.table, table)
    rowGuard = changesRows ? nil : Self.rowGuard(of: table)
  }

  /// A name that nothing can have.
  fileprivate static func rowGuard(of table: ObjectID) -> [UInt8] { KeySpace.name(.table, in: table, "") }
}

extension PlannedStatement {
  var lockedTables: [TableLock] {
    var changed: [ObjectID] = []
    if case .modification(let modification) = body { changed.append(modification.bound.table.id) }
    for common in commonTables {
      if case .modification(let modification) = common.body { changed.append(modification.bound.table.id) }
    }
    return changed.map { TableLock($0, changesRows: true) } + tablesOfLocks.map { TableLock($0, changesRows: false) }
  }
}

extension SQLSession {
  /// False if one of the tables was altered after the snapshot.
  func lockTables(_ locks: [TableLock]) throws(SQLError) -> Bool {
    for lock in locks {
      let isCurrent =
        if let key = lock.rowGuard { try lockGuard(key, of: lock.record) } else { try lockTable(lock.record) }
      if !isCurrent { return false }
    }
    return true
  }

  private func lockGuard(_ key: [UInt8], of record: [UInt8]) throws(SQLError) -> Bool {
    guard let transaction, !transaction.isReadOnly else { return true }
    let isChanged = try sqlErrors { () throws(TransactionError) in
      if try transaction.holds(record) { return false }
      _ = try transaction.lock(key, .keyShare, .wait)
      // From repeatable read on, a row that is gone is a conflict by itself.
      return try transaction.isolation == .readCommitted ? transaction.isChanged(record) : false
    }
    if isChanged { try freshSnapshot() }
    return !isChanged
  }

  /// Waits for those who have locked rows of the tables, and keeps others from it.
  func keepOutRowLocks(of tables: [TableDescriptor], _ wait: WaitPolicy = .wait) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in
      guard let transaction else { return }
      for table in tables {
        // Writers are waited for without the guard, which they need if they go on to truncate.
        let (mark, rowGuard) = (transaction.lockMark, TableLock.rowGuard(of: table.id))
        _ = try transaction.lock(KeySpace.object(.table, table.id), .update, wait)
        guard try transaction.lock(rowGuard, .update, .skipLocked) == .skipped else { continue }
        transaction.unlock(since: mark)
        _ = try transaction.lock(rowGuard, .update, wait)
      }
    }
  }

  /// Keeps others from altering `table` until the transaction ends; false if it was altered after the snapshot.
  func lockTable(_ table: TableDescriptor) throws(SQLError) -> Bool {
    try lockTable(KeySpace.object(.table, table.id))
  }

  private func lockTable(_ record: [UInt8]) throws(SQLError) -> Bool {
    guard let transaction else { return true }
    let outcome = try sqlErrors { () throws(TransactionError) in try transaction.lock(record, .keyShare, .wait) }
    guard outcome == .changed else { return true }
    guard transaction.isolation == .readCommitted else {
      // Rows must not be written for a table as it was.
      try sqlErrors { () throws(TransactionError) in try transaction.needNewerSnapshot(for: record) }
      return false
    }
    try freshSnapshot()
    return false
  }
}
