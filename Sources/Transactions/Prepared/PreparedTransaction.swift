internal import Commits
internal import Encoding
internal import Platform
package import Storage
internal import Synchronization

// Transactions between PREPARE and their end: two-phase commit.
//
// What is prepared is a row of the database, chosen, stored, copied and recovered like any other. While it is there, its locks
// are held; nothing else makes a transaction prepared.
//
//   key     0C · identifier
//   value   u8       1: the format
//           i64      when it was prepared, in microseconds since 2000
//           i64      its number, as pg_prepared_xacts shows it
//           bytes    who prepared it: UTF-8
//           bytes    the batch that it commits (WriteBatch.swift)
//           varint   n; n × (u8 strength · bytes key): the keys that it has locked
//           varint   m; m × (bytes lower · bytes upper): the intervals, upper exclusive
//           u8       1: it counts for certification, and there follow u64 its snapshot and its footprint (Footprint+Coding.swift)
//
//   integers are little endian; "bytes" have their length before them, as a varint
//
//              PREPARE                  COMMIT PREPARED                         ROLLBACK PREPARED
//   one batch  + the row                the stored batch, - the row             - the row
//   locks      pass to PreparedLocks    given back when that is visible         given back when that is visible
//
// 1. Locks live in the leader's memory. Whoever opens the database, or begins to lead, takes those of every row before anybody
//    can ask for one (`TransactionManager.restorePrepared`).
// 2. Ending is one record: there is no moment at which a part of it is done.
// 3. Nothing can fail a prepared transaction any more: others are certified against it (Certifier+Prepared.swift).
//
// Code: `TransactionManager+Prepared.swift`.

/// What is known of a prepared transaction, beside what it does.
package struct PreparedTransaction: Hashable, Sendable {
  package static let space: UInt8 = 12
  /// Where all of them are.
  package static let range = KeyRange(prefix: [space])
  private static let format: UInt8 = 1

  /// What it is called by whoever ends it.
  package var identifier: String
  /// When it was prepared, in microseconds since 2000.
  package var time: Int64
  package var number: Int64
  package var owner: String

  package init(identifier: String, time: Int64, number: Int64, owner: String) {
    self.identifier = identifier
    self.time = time
    self.number = number
    self.owner = owner
  }

  /// The time in the measure of `time`.
  package static var now: Int64 {
    Int64(bitPattern: LinuxClock().wallNanoseconds / 1000) - 946_684_800_000_000
  }

  static func key(_ identifier: String) -> [UInt8] { [space] + Array(identifier.utf8) }

  func encode(into writer: inout ByteWriter) {
    writer.append(Self.format)
    writer.append(integer: time)
    writer.append(integer: number)
    writer.append(lengthPrefixed: Array(owner.utf8))
  }

  /// Reads the head of a row, up to the batch.
  init(_ identifier: String, _ reader: inout ByteReader) throws(DecodingError) {
    self.identifier = identifier
    let format = unsafe try reader.readByte()
    guard format == Self.format else {
      throw .invalid(offset: 0, reason: "prepared transaction of unknown format \(format)")
    }
    time = unsafe try reader.readInteger()
    number = unsafe try reader.readInteger()
    owner = unsafe String(decoding: try reader.readLengthPrefixed(), as: UTF8.self)
  }
}

// MARK: Locks

extension Transaction {
  /// Whether it has locked `key`, or written it. O(log writes).
  package func hasLocked(_ key: [UInt8]) -> Bool {
    unsafe withBytes(key) { unsafe writes.find($0) != nil || isStaged($0) }
  }

  /// Appends what the transaction has locked.
  func encodeLocks(into writer: inout ByteWriter) {
    var count = 0
    for entry in unsafe 0..<writes.entries.count where unsafe writes.strength(entry) > 0 { count += 1 }
    writer.append(varint: UInt64(count))
    for entry in unsafe 0..<writes.entries.count where unsafe writes.strength(entry) > 0 {
      unsafe writer.append(writes.strength(entry))
      unsafe writer.append(lengthPrefixed: writes.entries.key(UInt32(truncatingIfNeeded: entry)))
    }
    writer.append(varint: UInt64(rangeLocks.count))
    for lock in rangeLocks {
      writer.append(lengthPrefixed: lock.range.lower)
      writer.append(lengthPrefixed: lock.range.upper ?? [])
    }
  }
}

// MARK: Writes

extension Transaction {
  /// Writes what the batch of a prepared transaction says, under that one's locks, but for the keys of an interval.
  func write(_ batch: [UInt8], of identifier: String, without omitted: KeyRange?) throws(TransactionError) {
    unsafe try withBytes(batch) { (bytes) throws(TransactionError) in
      var failure: TransactionError?
      do throws(DecodingError) {
        var reader = unsafe try WriteBatchReader(bytes)
        unsafe metadata += Array(reader.metadata)
        while failure == nil, let operation = unsafe try reader.next() {
          if let omitted, unsafe omitted.contains(operation.key) { continue }
          do throws(TransactionError) { unsafe try write(operation) } catch { failure = error }
        }
      } catch { failure = TransactionManager.damaged(identifier, error) }
      if let failure { throw failure }
    }
  }

  private func write(_ operation: WriteOperation) throws(TransactionError) {
    switch unsafe operation.kind {
    case .put: unsafe try putUnshared(operation.key, operation.value)
    case .delete: unsafe try deleteUnshared(operation.key)
    case .deleteRange: unsafe try deleteRangeUnshared(operation.key, operation.value)
    case .takeStaged: throw .log(.failed("a prepared transaction names staged writes, which it cannot have"))
    }
  }

  /// The commit of this transaction is that of a prepared one.
  func ends(_ locks: PreparedLocks) {
    isPromised = true
    moves = locks.moves
    guard locks.node >= 0 else { return }
    ending = locks
    track(forCertifier: true)
  }
}

/// The locks of a prepared transaction, which no session has any more.
@safe
final class PreparedLocks: LockOwner, @unchecked Sendable {
  // `@unchecked`: made by one thread, and afterwards given back by whoever takes it out of the manager's list.
  let transaction: PreparedTransaction
  private var arena = unsafe Arena()
  /// Its place in the certifier's graph; -1: it has none. Under the sequencer's latch.
  var node: Int32 = -1
  /// Known only in the leadership that prepared it.
  var moves: [KeyMove] = [.unknown]

  /// Messages and views name it by its number, without a session.
  init(_ transaction: PreparedTransaction) {
    self.transaction = transaction
    super.init(id: UInt64(bitPattern: transaction.number), session: 0, attempts: 0)
  }

  deinit {
    unsafe check(
      held.isEmpty && rangeLocks.isEmpty && node < 0 ? nil : "a prepared transaction is over and holds something")
    unsafe held.free()
    unsafe arena.free()
  }

  override var isPrepared: Bool { true }

  /// Takes the locks that `reader` comes to behind the batch, whoever has them.
  func take(_ reader: inout ByteReader, from table: LockTable) throws(DecodingError) {
    for _ in unsafe 0..<(try reader.readVarint()) {
      let strength = unsafe try reader.readByte()
      let key = unsafe arena.copy(try reader.readLengthPrefixed())
      guard LockStrength(rawValue: strength) != nil else {
        throw .invalid(offset: unsafe reader.offset, reason: "unknown strength \(strength) of a lock")
      }
      unsafe table.impose(self, key, strength)
    }
    for _ in unsafe 0..<(try reader.readVarint()) {
      let lower = unsafe Array(try reader.readLengthPrefixed())
      let upper = unsafe Array(try reader.readLengthPrefixed())
      table.impose(self, KeyRange(lower: lower, upper: upper.isEmpty ? nil : upper))
    }
  }
}

extension LockTable {
  /// Locks a key for a prepared transaction. Others that hold it are the one that is being prepared, or began in a leadership
  /// that has ended and can commit nothing; who waits goes on waiting.
  func impose(_ owner: PreparedLocks, _ key: UnsafeRawBufferPointer, _ strength: UInt8) {
    let hash = unsafe keyHash(key)
    let entry = TransactionManager.noEntry
    if unsafe tryLock(owner, key, hash, strength, own: 0, entry: entry) { return }
    waitLatch.lock()
    let stripe = unsafe stripe(of: hash)
    unsafe latch(stripe)
    if claims.isInUse { unsafe showClaims(on: key, hash, stripe, to: owner, own: 0) }
    let node = unsafe crowdedNode(stripe, key, hash)
    // `crowdedNode` has made the crowd.
    unsafe hold(node.pointee.crowd.unsafelyUnwrapped.takeUnretainedValue(), owner, strength, own: 0)
    unsafe owner.held.append(HeldLock(node: node, entry: entry, previous: 0))
    unsafe unlatch(stripe)
    waitLatch.unlock()
  }

  /// The same for an interval.
  func impose(_ owner: PreparedLocks, _ range: KeyRange) {
    let lock = RangeLock(owner: owner, range: range)
    lock.isGranted = true
    waitLatch.withLock {
      // Before those that wait.
      rangeLocks.insert(lock, at: 0)
      rangeLockCount.wrappingAdd(1, ordering: .sequentiallyConsistent)
      owner.rangeLocks.append(lock)
    }
  }
}
