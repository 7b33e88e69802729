internal import Syntax
internal import Transactions
internal import Values

// ON CONFLICT: which row stands in the way of a new one.
//
//   look at each arbiter's key ─ one is taken ─ DO NOTHING: done, without a lock
//     ▲          │                            └ DO UPDATE: lock its row; if that has changed, look again
//     │          └ all are free ─ lock them ─ still free: insert
//     └────────────────────────────────────── one was taken meanwhile: give them back
//
// So a row that is there is locked by its own key alone, as UPDATE and DELETE lock it.

/// Finds the rows that new ones conflict with.
final class ConflictFinder {
  /// The indexes that count; nil: all.
  var arbiters: Set<ObjectID>?
  private let locksRows: Bool
  private var key = ByteBuffer(capacity: 64)
  private var rowKey = ByteBuffer(capacity: 64)
  private var lockedKey = ByteBuffer(capacity: 64)

  init(_ conflict: BoundInsert.Conflict) { (arbiters, locksRows) = (conflict.arbiters, conflict.update != nil) }

  /// The key of the row that stands in the way of `row`, which is checked; valid until the next call. Nil if none does.
  func obstacle(
    _ row: ValueBuffer, _ writer: TableWriter, _ state: ExecutionState, _ context: inout EvaluationContext
  ) throws(SQLError) -> Bytes? {
    let transaction = unsafe state.transaction!
    let mark = transaction.lockMark
    lockedKey.removeAll()
    while true {
      try state.stop.check()
      let isTaken = try anyKey(of: row, writer, &context) { (isPrimary) throws(SQLError) in
        try findRow(isPrimary: isPrimary, writer.table, transaction)
      }
      if isTaken {
        let isSettled = try sqlErrors { () throws(TransactionError) in try settle(transaction, mark) }
        if isSettled { return rowKey.bytes }
        continue
      }
      if lockedKey.count > 0 { transaction.unlock(since: mark) }
      lockedKey.removeAll()
      let isLost = try anyKey(of: row, writer, &context) { (_) throws(SQLError) in
        try sqlErrors { () throws(TransactionError) in unsafe try !transaction.reserveVacant(key.bytes.buffer) }
      }
      guard isLost else { break }
      transaction.unlock(since: mark)
    }
    for index in writer.indexes where index.excludes && index.isAmong(arbiters) {
      guard let found = try writer.keeper.obstacle(index, row, transaction, &context) else { continue }
      rowKey.removeAll()
      rowKey.append(found)
      return rowKey.bytes
    }
    return nil
  }

  /// Makes `key` that of each unique arbiter in turn, until `test` holds. It is told whether the key is the primary one.
  private func anyKey(
    of row: ValueBuffer, _ writer: TableWriter, _ context: inout EvaluationContext,
    _ test: (Bool) throws(SQLError) -> Bool
  ) throws(SQLError) -> Bool {
    if let primary = writer.primary, primary.isAmong(arbiters) {
      _ = try primary.key(row, &context, into: &key)
      if try test(true) { return true }
    }
    for index in writer.indexes where index.descriptor.isUnique && index.isAmong(arbiters) {
      guard !index.descriptor.deferrable else {
        throw SQLError(
          .objectNotInState,
          "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters",
          schema: writer.schemaName, table: writer.table.name, constraint: index.descriptor.name)
      }
      if try index.covers(row, &context), try index.key(row, &context, into: &key), try test(false) { return true }
    }
    return false
  }

  /// Makes `rowKey` that of the row which has `key`; false if none has.
  private func findRow(isPrimary: Bool, _ table: TableDescriptor, _ transaction: Transaction) throws(SQLError) -> Bool {
    let found = unsafe try sqlErrors { () throws(TransactionError) in unsafe try transaction.occupant(key.bytes.buffer)
    }
    guard let found = unsafe found else { return false }
    rowKey.removeAll()
    if isPrimary {
      rowKey.append(key.bytes)
    } else {
      try IndexEntry.rowKey(unsafe Bytes(found), key: key.bytes, table: table.storage, into: &rowKey)
    }
    return true
  }

  /// Makes sure of the row that was found; false if it must be looked for again.
  private func settle(_ transaction: Transaction, _ mark: LockMark) throws(TransactionError) -> Bool {
    let isFresh = transaction.isolation == .readCommitted
    // Later statements must find the row that was in the way.
    guard locksRows else {
      return unsafe try isFresh
        ? true : transaction.readOccupied(key.bytes.buffer, namesRow: !key.bytes.equals(rowKey.bytes))
    }
    if lockedKey.bytes.equals(rowKey.bytes) { return true }
    if lockedKey.count > 0 { transaction.unlock(since: mark) }
    lockedKey.removeAll()
    lockedKey.append(rowKey.bytes)
    // From repeatable read on the snapshot may have moved past a change.
    return unsafe try transaction.lock(rowKey.bytes.buffer, .noKeyUpdate, .wait) == .unchanged && isFresh
  }
}
