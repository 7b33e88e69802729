internal import Syntax
internal import Transactions

extension SQLSession {
  var isInSubtransaction: Bool { !savepoints.isEmpty }

  func savepoint(_ name: String) {
    guard let transaction else { return }
    savepoints.append(
      (
        name, transaction.savepoint(), ownDefinitions, settings.values, transaction.isReadOnly, deferredChecks.mark,
        temporary, notificationMark, demandedFences.count, localSettings, rowChanges
      ))
  }

  private func find(_ name: Syntax.Name) throws(SQLError) -> Int {
    guard let index = savepoints.lastIndex(where: { $0.name == name.text }) else {
      throw SQLError(
        .invalidSavepoint, "savepoint \"\(name.text)\" does not exist", position: place(name.position))
    }
    return index
  }
  func release(_ name: Syntax.Name) throws(SQLError) {
    let index = try find(name)
    transaction?.release(savepoints[index].savepoint)
    for (_, cursor) in cursors where cursor.depth > index { cursor.depth = index }
    portals.forEach { portal in portal.depth = min(portal.depth, index) }
    returnAccess(to: index)
    savepoints.removeSubrange(index...)
  }
  /// READ ONLY that was said behind a savepoint ends with it; not at serializable, where nobody may have followed what was
  /// read in between.
  private func returnAccess(to index: Int) {
    guard let transaction, transaction.isolation != .serializable else { return }
    transaction.setReadOnly(savepoints[index].isReadOnly)
  }
  func rollback(to name: Syntax.Name) throws(SQLError) {
    returnTo(savepoint: try find(name))
    if block == .failed { block = .explicit }
  }

  /// Undoes what was done since a savepoint, which stays.
  func returnTo(savepoint index: Int) {
    dropCursors(after: index)
    transaction?.rollback(to: savepoints[index].savepoint)
    ownDefinitions = savepoints[index].ownDefinitions
    if hasTemporary { temporary = savepoints[index].temporary }
    catalogAtSnapshot = nil
    for name in settings.restore(savepoints[index].settings) { report(name) }
    localSettings = savepoints[index].localSettings
    returnAccess(to: index)
    savepoints.removeSubrange((index + 1)...)
    if !rowChanges.isEmpty { returnRows(to: savepoints[index].rowChanges) }
    deferredChecks.goBack(to: savepoints[index].deferred)
    notifications?.goBack(to: savepoints[index].notifications)
    demandedFences.removeLast(max(0, demandedFences.count - savepoints[index].fenceCount))
  }

  /// A statement of the block failed: nothing since the last savepoint will be committed, so its locks are given back now
  /// rather than when the client says ROLLBACK.
  func giveUpWork() {
    // A transaction that was begun below SQL is its owner's to end.
    guard let transaction, !isAdopted else { return }
    if transaction.state == .failed { failures += 1 }
    if let last = savepoints.last {
      dropCursors(after: savepoints.count - 1)
      transaction.rollback(to: last.savepoint)
    } else {
      endStreams()
      transaction.rollback()
    }
  }
}
