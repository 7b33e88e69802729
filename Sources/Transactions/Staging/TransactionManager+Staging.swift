internal import Encoding
internal import Platform
internal import Storage
internal import Synchronization

// What is staged goes to the log in transactions of its own, and is removed by others if its transaction does not commit.

extension TransactionManager {
  /// Commits a part of what `transaction` has written, in its leadership; returns when the part can be read, durable or not: the
  /// commit, which is, comes behind it in the log.
  func commit(part: WriteBatchBuilder, of transaction: Transaction) throws(TransactionError) -> Version {
    engine.awaitRoomForStaged(sizeBytes: part.estimatedSizeBytes)
    let carrier = try carrier(of: part, session: transaction.session)
    carrier.term = transaction.term
    guard let version = try carrier.commit(durable: false) else { preconditionFailure("a part has writes") }
    return version
  }

  /// A transaction that commits `part` and nothing else.
  private func carrier(of part: WriteBatchBuilder, session: UInt64) throws(TransactionError) -> Transaction {
    let batch = LargeBatch(capacityBytes: part.estimatedSizeBytes)
    unsafe batch.fill { unsafe part.encode(at: $0) }
    // Whoever waits for the right of way may wait for the transaction that this belongs to.
    var options = TransactionOptions(session: session)
    options.givesWay = false
    let carrier = try begin(options)
    carrier.part = batch
    return carrier
  }

  /// Removes what a transaction has staged that is rolled back. Does not wait. What fails, because this node does not lead any
  /// more, or its disk is full, is found by `removeAbandonedStages`.
  func removeStaged(_ range: KeyRange) {
    guard let upper = range.upper else { return }
    var batch = WriteBatchBuilder()
    batch.deleteRange(range.lower, upper)
    do throws(TransactionError) {
      let carrier = try carrier(of: batch, session: 0)
      if case .pending = try carrier.beginCommit(isInline: false) { carrier.whenCommitted(durable: false) { _ in } }
    } catch {}
  }

  /// Removes what was staged before this node began to take commits: whose it was is gone.
  package func removeAbandonedStages() {
    var writer = ByteWriter()
    unsafe writer.append(StagedWrite.space)
    writer.append(bigEndian: stagingFloor.load(ordering: .acquiring) + 1)
    let range = unsafe KeyRange(lower: [StagedWrite.space], upper: writer.bytes)
    let hold = engine.retainVisible()
    defer { engine.release(hold) }
    // Where it cannot be read, it is removed all the same.
    let isEmpty = (try? engine.makeCursor(range, at: hold.version).next()) == false
    if !isEmpty { removeStaged(range) }
  }
}
