internal import Commits
package import Encoding
internal import Platform
internal import Storage

// Ending a transaction: see `TransactionManager+Commit.swift` for the order of a commit.

extension Transaction {
  /// Commits, and returns when the commit is chosen (durable, unless `durable` is false), visible and its locks released.
  /// Returns where, or nil when nothing was written.
  ///
  /// After any error but `unknownOutcome` the transaction is rolled back.
  @discardableResult
  package func commit(durable: Bool = true) throws(TransactionError) -> Version? {
    guard let version = try manager.sequence(self) else {
      try awaitDependency()
      if mustOutlast != .zero {
        do throws(CommitError) { try manager.log.commit(through: mustOutlast, durable: durable) } catch {
          throw .log(error)
        }
        if let failure = failureAfterDelivery { throw failure }
      }
      return nil
    }
    do throws(CommitError) {
      try manager.log.commit(through: version, durable: durable)
    } catch { throw manager.abandon(self, error) }
    if let failure = failureAfterDelivery { throw failure }
    freeMemory()
    return version
  }

  /// Whether `test` holds of all that its commit is to keep: of the keys that it has written, and of the first of each range
  /// that it has deleted. False for large ones, which are not looked through.
  package func keepsOnly(_ test: (UnsafeRawBufferPointer) -> Bool) -> Bool {
    guard mustOutlast == .zero, stamped == nil, staged == nil, part == nil, unsafe !writes.hasDeferred else {
      return false
    }
    for index in unsafe 0..<writes.entries.count {
      let entry = unsafe writes.entries.pointer(index).pointee
      if unsafe entry.kind != WriteEntry.none && !test(entry.keyBytes) { return false }
    }
    return unsafe (0..<writes.ranges.count).allSatisfy { unsafe test(writes.ranges.pointer($0).pointee.startBytes) }
  }

  /// How far `beginCommit` came.
  package enum CommitProgress: Sendable {
    /// Committed; the version where something was written.
    case done(Version?)
    /// In the log, or dependent on what is in the log, but not yet chosen: `whenCommitted` tells the end. It can no longer
    /// be rolled back.
    case pending(Version)
  }

  /// What nobody may be told before, after a commit without writes.
  private var pendingDependency: Version? {
    let isPending = unsafe dependency > manager.visibleVersion
    return unsafe isPending || mustOutlast != .zero ? max(dependency, mustOutlast) : nil
  }

  /// Commits as far as that goes without waiting for others: to the end if nothing was written, or if `isInline` and the
  /// log is so idle that writing here is the quickest way; otherwise up to the place in the log.
  package func beginCommit(isInline: Bool) throws(TransactionError) -> CommitProgress {
    guard let version = try manager.sequence(self) else { return pendingDependency.map { .pending($0) } ?? .done(nil) }
    guard isInline else { return .pending(version) }
    do throws(CommitError) {
      guard try manager.log.commitInline(through: version) else { return .pending(version) }
    } catch { throw manager.abandon(self, error) }
    if let failure = failureAfterDelivery { throw failure }
    freeMemory()
    return .done(version)
  }

  /// Calls `body` once, when the commit that is pending is chosen, visible and its locks released, or has failed. It may
  /// be called before this returns, otherwise on the log's thread, which it must not hold up.
  package func whenCommitted(durable: Bool = true, _ body: @escaping @Sendable (TransactionError?) -> Void) {
    // Without writes there is only what it depends on, whose own writers ask for durability, and what it must outlast.
    let hasWritten = version != .zero
    let last = unsafe hasWritten ? version : max(dependency, mustOutlast)
    manager.log.whenDelivered(last, durable: durable && (hasWritten || mustOutlast != .zero)) { result in
      switch result {
      case .success: body(self.failureAfterDelivery)
      case .failure(let error): body(self.manager.abandon(self, error))
      }
    }
  }

  /// Whether the log's success is this transaction's: its version may be another's by now (TransactionManager+Leadership.swift).
  private var failureAfterDelivery: TransactionError? {
    // What it must outlast was written by others, in this leadership: in another one the same version says nothing of it.
    guard state == .committed, mustOutlast == .zero || isOfCurrentTerm else {
      return .log(.restarted("the leader changed before the commit was chosen; run the transaction again"))
    }
    precondition(version <= manager.visibleVersion, "a commit is told before it is visible")
    unsafe precondition(
      held.isEmpty && rangeLocks.isEmpty && claim == nil, "a commit is told before its locks are given back")
    return nil
  }

  /// Undoes everything. Idempotent; nothing once the commit was sequenced.
  package func rollback() {
    guard state == .active || state == .failed else { return }
    // A wait that `whenGranted` was to be told of ends with `cancelled`.
    if pendingEntry != nil { manager.lockTable.cancel(self) }
    giveUpConflict()
    manager.end(self, as: .rolledBack)
  }

  /// The batch: in the transaction's arena, or, if it is large, in memory that can be passed on. Nobody asks for
  /// the transaction's own writes any more, so what a large batch was made of is given back here.
  func encodeBatch() throws(TransactionError) -> EncodedBatch {
    if let part {
      try prepareRecord(of: part, what: "what the transaction has written at once")
      return unsafe .large(part)
    }
    let operations = unsafe writes.writeCount + writes.ranges.count + (stamped?.count ?? 0) + (staged == nil ? 0 : 1)
    let bound =
      unsafe 32 + metadata.count + writes.writeSizeBytes + operations * 11 + (stamped?.sizeBytes ?? 0)
      + (staged == nil ? 0 : 2 * StagingMark.sizeBytes)
    guard bound <= WriteBatch.maximumSizeBytes else {
      throw .tooLarge(what: "the transaction", sizeBytes: bound, limitSizeBytes: WriteBatch.maximumSizeBytes)
    }
    guard bound < LargeBatch.smallestSizeBytes else {
      let batch = LargeBatch(capacityBytes: bound)
      var drain = unsafe ArenaDrain(values)
      unsafe writes.expect(in: &drain)
      unsafe batch.fill { room in unsafe room.baseAddress.map { unsafe encode(operations, at: $0, &drain) } ?? 0 }
      unsafe drain.free()
      unsafe values.free()
      // Others look into a write set that has a claim. Keys stay: locks refer to them.
      if unsafe claim == nil && !isTracked { unsafe writes.free() }
      try prepareRecord(of: batch, what: "the transaction's record")
      return unsafe .large(batch)
    }
    let start = unsafe arena.allocate(bound)
    var drain = unsafe ArenaDrain()
    let count = unsafe encode(operations, at: start, &drain)
    assert(count <= bound)
    return unsafe .small(UnsafeRawBufferPointer(start: start, count: count))
  }

  private func prepareRecord(of batch: LargeBatch, what: String) throws(TransactionError) {
    manager.expectCommitOutsideCrowd()
    if let excess = manager.log.prepare(batch) {
      throw .tooLarge(what: what, sizeBytes: excess.sizeBytes, limitSizeBytes: excess.limitSizeBytes)
    }
    unsafe manager.engine.prepareMemory(forBatchOf: batch.bytes.count)
  }

  /// Writes the batch, and returns its length.
  private func encode(_ operations: Int, at start: UnsafeMutableRawPointer, _ drain: inout ArenaDrain) -> Int {
    var output = unsafe RawWriter(start)
    unsafe output.append(staged == nil ? WriteBatch.format : WriteBatch.stagedFormat)
    unsafe withBytes(metadata) { unsafe output.append(lengthPrefixed: $0) }
    unsafe output.append(varint: UInt64(operations))
    unsafe writes.encode(into: &output, &drain)
    if let staged { unsafe staged.encode(into: &output) }
    if let stamped { unsafe stamped.encode(into: &output, from: start) }
    return unsafe output.count(from: start)
  }
}

/// What a transaction hands to the log.
@unsafe
enum EncodedBatch {
  /// To be copied.
  case small(UnsafeRawBufferPointer)
  /// To be kept.
  case large(LargeBatch)

  /// Valid as long as the transaction's memory, or the large batch.
  var bytes: UnsafeRawBufferPointer {
    switch unsafe self {
    case .small(let bytes): unsafe bytes
    case .large(let batch): unsafe batch.bytes
    }
  }
}
