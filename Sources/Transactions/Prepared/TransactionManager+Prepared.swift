internal import Commits
package import Encoding
internal import Platform
package import Storage
internal import Synchronization

// PREPARE TRANSACTION, and its two ends: see PreparedTransaction.swift.
//
// Who has which locks, while a transaction T is prepared (H are its `PreparedLocks`):
//
//   T's locks   ───────────────────────────┐
//   H's locks          ├───────────────────────────────────────────▶
//   the row                 written ── chosen, visible
//
// 1. H is on the list before the row is visible: whoever finds a row finds its locks.
// 2. Who takes H from the list gives its locks back, or puts it on again. `restorePrepared` empties the list and counts it anew
//    (`leadership`): what was taken before does not come back.

/// The locks of what is prepared, in this leadership.
struct PreparedList {
  var leadership: UInt64 = 0
  var locks: [String: PreparedLocks] = [:]
}

extension TransactionManager {
  /// How many transactions are prepared, as the leader knows.
  package var preparedCount: Int { prepared.withLock { $0.locks.count } }

  /// Ends `transaction` for its session, and keeps what it would commit, and its locks, under an identifier, until `openPrepared`
  /// ends it for good. After an error it is rolled back. It may not have stamped writes.
  ///
  /// - Returns: false if the identifier is in use; then nothing has happened.
  package func prepare(
    _ transaction: Transaction, as description: PreparedTransaction
  ) throws(TransactionError) -> Bool {
    try transaction.checkActive()
    precondition(transaction.stamped == nil, "stamped writes name the version of their own transaction's commit")
    transaction.settle()
    guard let row = try lockPreparedRow(description.identifier, session: transaction.session) else { return false }
    defer { row.rollback() }
    guard try row.getLatest(PreparedTransaction.key(description.identifier)) == nil else {
      // Whoever has prepared it is told of it when it is durable, and so is everybody else.
      try row.awaitDependency()
      return false
    }
    do throws(TransactionError) {
      try write(transaction, description, row)
    } catch {
      if case .serializationFailure = error { record(transaction, error) }
      transaction.rollback()
      throw error
    }
    end(transaction, as: .committed)
    return true
  }

  private func write(
    _ transaction: Transaction, _ description: PreparedTransaction, _ row: Transaction
  ) throws(TransactionError) {
    try transaction.unstage()
    let isCertified = unsafe transaction.isTracked && transaction.safety?.outcome.load() != SnapshotSafety.safe
    let hasWrites = transaction.hasWrites
    if isCertified {
      transaction.noteOpenCursors()
      seal(transaction)
    }
    // The batch gives back what it is made of.
    let held = encodeHeld(transaction, isCertified: isCertified && hasWrites)
    let value = try encode(transaction, description, held)
    let locks = PreparedLocks(description)
    locks.moves = transaction.moves
    do throws(TransactionError) {
      unsafe try decoding(description.identifier, held) { (reader) throws(DecodingError) in
        unsafe try locks.take(&reader, from: lockTable)
      }
      if isCertified { try enterGraph(transaction, locks, hasWrites: hasWrites) }
    } catch {
      giveBack(locks)
      throw error
    }
    prepared.withLock { $0.locks[description.identifier] = locks }
    do throws(TransactionError) {
      try row.put(PreparedTransaction.key(description.identifier), value)
      try row.commit()
    } catch {
      let isListed = prepared.withLock { list in
        guard list.locks[description.identifier] === locks else { return false }
        list.locks[description.identifier] = nil
        return true
      }
      if isListed { giveBack(locks) }
      throw error
    }
  }

  /// What follows the batch.
  private func encodeHeld(_ transaction: Transaction, isCertified: Bool) -> [UInt8] {
    var writer = ByteWriter(capacity: 256)
    transaction.encodeLocks(into: &writer)
    guard isCertified, let hold = unsafe transaction.hold else {
      writer.append(0)
      return writer.bytes
    }
    writer.append(1)
    writer.append(integer: hold.version.rawValue)
    unsafe transaction.footprint.encode(into: &writer)
    return writer.bytes
  }

  private func encode(
    _ transaction: Transaction, _ description: PreparedTransaction, _ held: [UInt8]
  ) throws(TransactionError) -> [UInt8] {
    let batch = unsafe try transaction.encodeBatch()
    let bytes = unsafe batch.bytes
    let size = bytes.count + held.count + description.owner.utf8.count + 64
    guard size <= WriteBatch.maximumValueSizeBytes else {
      throw .tooLarge(
        what: "the prepared transaction", sizeBytes: size, limitSizeBytes: WriteBatch.maximumValueSizeBytes)
    }
    var writer = ByteWriter(capacity: size)
    description.encode(into: &writer)
    unsafe writer.append(lengthPrefixed: bytes)
    writer.append(held)
    return writer.bytes
  }

  /// Certifies what is being prepared. What has written stays in the graph as prepared; what has not is over for it.
  private func enterGraph(
    _ transaction: Transaction, _ locks: PreparedLocks, hasWrites: Bool
  ) throws(TransactionError) {
    try enterInTurn(transaction)
    defer { sequencer.latch.unlock() }
    try checkTerm(transaction)
    if let failure = certify(transaction) { throw .serializationFailure(failure) }
    unsafe enterGraph(transaction, hasWrites ? Certifier.prepared : 0)
    if hasWrites { unsafe locks.node = sequencer.certifier.nameLastPrepared(locks.id) }
  }

  /// A transaction that has the row of an identifier to itself; nil if somebody else has it.
  private func lockPreparedRow(_ identifier: String, session: UInt64) throws(TransactionError) -> Transaction? {
    var options = TransactionOptions(session: session)
    // What it ends, or prepares, may have the right of way, or be in its way.
    options.givesWay = false
    let row = try begin(options)
    do throws(TransactionError) {
      _ = try row.lock(PreparedTransaction.key(identifier), .update, .noWait)
      return row
    } catch {
      row.rollback()
      if case .lockNotAvailable = error { return nil }
      throw error
    }
  }

  func giveBack(_ locks: PreparedLocks) {
    sequencer.latch.withLock {
      if locks.node >= 0 { unsafe sequencer.certifier.forgetPrepared(locks.node) }
      locks.node = -1
      prune()
    }
    lockTable.unlock(locks)
  }

  private func decoding<T>(
    _ identifier: String, _ bytes: [UInt8], _ body: (inout ByteReader) throws(DecodingError) -> T
  ) throws(TransactionError) -> T {
    do throws(DecodingError) {
      return unsafe try withBytes(bytes) { (bytes) throws(DecodingError) in
        var reader = unsafe ByteReader(bytes)
        return unsafe try body(&reader)
      }
    } catch { throw Self.damaged(identifier, error) }
  }

  static func damaged(_ identifier: String, _ error: DecodingError) -> TransactionError {
    .log(.failed("the prepared transaction \"\(identifier)\" is damaged: \(error)"))
  }

  // MARK: Ending

  /// What came of looking for a prepared transaction.
  package enum PreparedFinding {
    case found(PreparedEnding)
    case unknown
    /// Somebody is ending it, or preparing it.
    case busy
  }

  /// Finds what is prepared under an identifier, and keeps everybody else from ending it.
  package func openPrepared(_ identifier: String, session: UInt64) throws(TransactionError) -> PreparedFinding {
    guard let row = try lockPreparedRow(identifier, session: session) else { return .busy }
    do throws(TransactionError) {
      let key = PreparedTransaction.key(identifier)
      guard let value = try row.getLatest(key) else {
        // What has ended it must be durable before anybody is told.
        try row.awaitDependency()
        row.rollback()
        return .unknown
      }
      return unsafe try decoding(identifier, value) { (reader) throws(DecodingError) in
        let description = unsafe try PreparedTransaction(identifier, &reader)
        return unsafe .found(PreparedEnding(self, row, description, batch: Array(try reader.readLengthPrefixed())))
      }
    } catch {
      row.rollback()
      throw error
    }
  }

  /// Ends a prepared transaction with the commit of `row`, which deletes what says that it is prepared.
  fileprivate func finish(
    _ description: PreparedTransaction, with row: Transaction, commits: Bool, durable: Bool
  ) throws(TransactionError) -> Version? {
    let (locks, leadership) = prepared.withLock { list in
      (list.locks.removeValue(forKey: description.identifier), list.leadership)
    }
    // The row is there, and its locks are not yet: another leadership begins.
    guard let locks else { throw Transaction.deposed }
    if commits { row.ends(locks) }
    let version: Version?
    do throws(TransactionError) { version = try row.commit(durable: durable) } catch {
      let isCurrent = prepared.withLock { list in
        guard list.leadership == leadership else { return false }
        list.locks[description.identifier] = locks
        return true
      }
      if !isCurrent { giveBack(locks) }
      throw error
    }
    giveBack(locks)
    return version
  }

  // MARK: Opening and leading

  /// Takes the locks of all that is prepared: before this node takes commits.
  package func restorePrepared() throws(TransactionError) {
    let old = prepared.withLock { list in
      defer { list = PreparedList(leadership: list.leadership + 1) }
      return Array(list.locks.values)
    }
    for locks in old { giveBack(locks) }
    unsafe try forEachPrepared { (description, reader) throws(DecodingError) in
      _ = unsafe try reader.readLengthPrefixed()
      let locks = PreparedLocks(description)
      do throws(DecodingError) {
        unsafe try locks.take(&reader, from: lockTable)
        if unsafe try reader.readByte() == 1 { unsafe try restoreNode(locks, &reader) }
      } catch {
        giveBack(locks)
        throw error
      }
      prepared.withLock { $0.locks[description.identifier] = locks }
    }
  }

  private func restoreNode(_ locks: PreparedLocks, _ reader: inout ByteReader) throws(DecodingError) {
    let snapshot: UInt64 = unsafe try reader.readInteger()
    var footprint = unsafe try Footprint(decoding: &reader)
    sequencer.latch.withLock {
      unsafe locks.node = sequencer.certifier.restorePrepared(
        id: locks.id, snapshot: snapshot, visible: engine.visibleVersion.rawValue, footprint: &footprint)
    }
    unsafe footprint.free()
  }

  /// All that is prepared, as this node knows it.
  package func preparedTransactions() throws(TransactionError) -> [PreparedTransaction] {
    var found: [PreparedTransaction] = []
    unsafe try forEachPrepared { (description, _) throws(DecodingError) in found.append(description) }
    return found
  }

  /// Calls `body` with each, and with what its row says behind the head.
  private func forEachPrepared(
    _ body: (PreparedTransaction, inout ByteReader) throws(DecodingError) -> Void
  ) throws(TransactionError) {
    var options = TransactionOptions(isReadOnly: true)
    options.isLocal = true
    let reading = try begin(options)
    defer { reading.rollback() }
    let cursor = try reading.cursor(PreparedTransaction.range, isRemembered: false)
    defer { cursor.close() }
    while try cursor.next() {
      let identifier = unsafe String(decoding: cursor.key.dropFirst(), as: UTF8.self)
      do throws(DecodingError) {
        var reader = unsafe ByteReader(cursor.value)
        unsafe try body(PreparedTransaction(identifier, &reader), &reader)
      } catch { throw Self.damaged(identifier, error) }
    }
  }
}

/// A prepared transaction that somebody is about to end; nobody else can meanwhile. One thread at a time.
package final class PreparedEnding {
  package let transaction: PreparedTransaction
  private let manager: TransactionManager
  private let row: Transaction
  private let batch: [UInt8]
  private var omitted: KeyRange?

  fileprivate init(
    _ manager: TransactionManager, _ row: Transaction, _ transaction: PreparedTransaction, batch: [UInt8]
  ) {
    self.manager = manager
    self.row = row
    self.transaction = transaction
    self.batch = batch
  }

  deinit { close() }

  /// Leaves it prepared, unless it was ended.
  package func close() { row.rollback() }

  /// What it writes in `range`; deletions have no value.
  package func writes(in range: KeyRange) throws(TransactionError) -> [(key: [UInt8], value: [UInt8])] {
    unsafe try withBytes(batch) { (bytes) throws(TransactionError) in
      var found: [(key: [UInt8], value: [UInt8])] = []
      do throws(DecodingError) {
        var reader = unsafe try WriteBatchReader(bytes)
        while let operation = unsafe try reader.next() {
          if unsafe range.contains(operation.key) {
            unsafe found.append((Array(operation.key), Array(operation.value)))
          }
        }
      } catch { throw TransactionManager.damaged(transaction.identifier, error) }
      return found
    }
  }

  /// The same; the commit leaves them out.
  package func take(_ range: KeyRange) throws(TransactionError) -> [(key: [UInt8], value: [UInt8])] {
    omitted = range
    return try writes(in: range)
  }

  /// Writes with the commit what names its version (StampedWrites.swift).
  package func putStamped(_ prefix: [UInt8], _ value: [UInt8]) throws(TransactionError) {
    try row.putStamped(prefix, value)
  }

  /// The newest value of a key that is to be written with the commit. Nobody else writes it before that.
  package func lock(_ key: [UInt8]) throws(TransactionError) -> [UInt8]? {
    _ = try row.lock(key, .update)
    return try row.getLatest(key)
  }

  /// Writes a key that was locked here, with the commit.
  package func put(_ key: [UInt8], _ value: [UInt8]) throws(TransactionError) { try row.put(key, value) }

  /// Commits it: returns when that is chosen and visible, and its locks are given back. After an error it is still prepared,
  /// unless the error says that nobody knows.
  package func commit(durable: Bool = true) throws(TransactionError) -> Version? {
    try row.write(batch, of: transaction.identifier, without: omitted)
    return try end(commits: true, durable: durable)
  }

  /// Rolls it back.
  package func rollback(durable: Bool = true) throws(TransactionError) -> Version? {
    try end(commits: false, durable: durable)
  }

  private func end(commits: Bool, durable: Bool) throws(TransactionError) -> Version? {
    try row.delete(PreparedTransaction.key(transaction.identifier))
    return try manager.finish(transaction, with: row, commits: commits, durable: durable)
  }
}
