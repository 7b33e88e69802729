internal import Encoding
internal import Platform
internal import Storage

// Transactions that write more than their memory holds.
//
//   write set ── outgrown ──▶ parts: small transactions of the log, of their own    ── COMMIT ──▶ one small batch
//                                    │                                                              "take in what is staged"
//                                    ▼                                                              │
//   every node's store        0F · mark · key → kind and lock, value                 ───────────────▼ key → value, at its version
//
// What is staged is rows like any other, under keys that nobody else reads. So logs, peers, checkpoints, backups and recovery
// carry it without knowing of it, and memory is bounded on every node: there is no large batch, nor a large group to apply.
// The records are Encoding/StagedWrite.swift's, taking them in is Storage's (Engine+Staged.swift).
//
// The transaction itself finds what it has written in this order:
//
//   write set ─ range deletions since it was staged last ─ staged records ─ all range deletions ─ the snapshot
//
// 1. A cursor, a view or a savepoint shows the writes up to an operation. What is in memory is staged in steps that end at such
//    operations, each a version of the store (`states`), and a snapshot of the store at that version is what they show from
//    then on. `hold` keeps those versions.
// 2. Rolling back to a savepoint puts back what was staged then (`StagedParts.restore`). So does a statement that is run again
//    over a newer snapshot, but it keeps its locks.
// 3. Row locks that are noted in the write set alone (LockTable+Claims.swift) are staged with the keys. Whoever meets the claim
//    looks there. Locks that have a node of the lock table stay, with their keys, in memory: they are few.
// 4. What does not commit is removed: by a rollback, or, when the leader or the process has gone, before the next one takes
//    commits for long (`TransactionManager.removeAbandonedStages`). A mark begins with a version, so that the marks of before
//    are known.
// 5. Parts are at read committed, whatever their transaction's level: they conflict with nobody. What the certifier has to know
//    of them is kept apart (StagedKeys.swift).
// 6. Who writes a key that has no room for the mark before it is large stages nothing from then on, and takes back into memory at
//    its commit what it has staged to make way (Crowd.swift). What is prepared is one row, and is taken back as well.
// 7. Sorted puts that need no lock, as those of a new index, pass the write set by: each piece is one operation, and a step.

/// What one transaction has staged. Its own, but for what others ask under its claim's latch: `lockStrength`, `hasLocks`.
///
/// `@unchecked Sendable`: those two read nothing but constants and `lockVersion`, which changes under that latch.
@safe
final class StagedWrites: @unchecked Sendable {
  /// The writes up to an operation, as the store has them at a version.
  struct State {
    var sequence: UInt64 = 0
    var version = Version.zero
    /// Another version at which the same is staged: the oldest.
    var origin = Version.zero
  }

  /// The longest key that can be staged.
  static var longestKeySizeBytes: Int { WriteBatch.maximumKeySizeBytes - StagingMark.sizeBytes }
  private static let mostSpaces = 1024

  /// What all keys of the records begin with.
  let mark: StagingMark
  let prefix: [UInt8]
  /// Where the records are.
  let range: KeyRange
  private let engine: Engine
  private let hold: SnapshotHold
  /// In the order of operations.
  private var states: [State] = []
  /// How often everything in memory was staged: who looked before must look again.
  private(set) var count = 0
  /// A step has failed half-way: the store has more than the last state.
  var isTorn = false
  /// Of a transaction that is certified.
  var keys = StagedKeys()
  /// Beyond so much memory it is staged again.
  var nextSizeBytes = 0
  /// The memory that was given back, up to `stagingSizeBytes`: from there on the transaction is large.
  var earlySizeBytes = 0
  /// The versions in `(after, through]` are this transaction's parts, and nobody else's.
  private var alone = (after: Version.zero, through: Version.zero)
  /// The greatest key that was staged of each space (a key's first five bytes); nil: of too many spaces to be known.
  private var greatest: [UInt64: [UInt8]]? = [:]
  /// The same of the space that was asked about last: a load asks about each row.
  private var recentSpace: UInt64?
  /// Empty where nothing of it is staged: no key is.
  private var recentGreatest: [UInt8] = []
  /// Those of the spaces in which something was written, and not only locked, as the rows are that a load refers to.
  private var writtenSpaces: Set<UInt64> = []
  /// At which others find the locks.
  private var lockVersion = Version.zero
  /// What the transaction last read of its own; `lockPin` is another so that asking for a lock leaves the answer in place.
  @exclusivity(unchecked) var pin = ReadPin()
  @exclusivity(unchecked) var lockPin = ReadPin()

  init(_ engine: Engine, id: UInt64) {
    self.engine = engine
    hold = engine.retainVisible()
    // Behind every version that was there when this node began to take commits.
    mark = StagingMark(hold.version.advanced(by: 1), transaction: id)
    prefix = mark.bytes
    range = KeyRange(prefix: prefix)
  }

  deinit { engine.release(hold) }

  // MARK: States

  var last: State { states.last ?? State() }

  /// What shows the writes up to `sequence`.
  func state(asOf sequence: UInt64) -> State {
    let count = states.startOfRest(where: { $0.sequence > sequence }) ?? states.count
    return count > 0 ? states[count - 1] : State()
  }

  /// Everything up to `sequence` is staged at `version`; `origin`: as it was at that one.
  func note(_ sequence: UInt64, at version: Version, origin: Version? = nil) {
    states.append(State(sequence: sequence, version: version, origin: origin ?? version))
  }

  /// The memory was given back. Under the claim's latch.
  func noteStaged() {
    count += 1
    showLocks()
  }

  /// Others find the locks as they are staged now. Under the claim's latch.
  func showLocks() { lockVersion = last.version }

  /// A part of the transaction was committed.
  func noteOwn(_ version: Version) {
    if version.rawValue != alone.through.rawValue + 1 { alone.after = Version(version.rawValue - 1) }
    alone.through = version
  }

  /// Whether nobody else has committed behind `version`, where `newest` is committed or about to be.
  func isAlone(after version: Version, through newest: Version) -> Bool {
    alone.after <= version && newest <= alone.through
  }

  // MARK: Keys

  static func space(_ key: UnsafeRawBufferPointer) -> UInt64 { unsafe keyHead(key) >> 24 }

  /// Records for keys of a space, up to `key`, are about to be staged.
  ///
  /// - Parameter hasWrites: false where all are locks.
  func noteKey(_ key: UnsafeRawBufferPointer, hasWrites: Bool) {
    guard greatest != nil else { return }
    recentSpace = nil
    let space = unsafe Self.space(key)
    if hasWrites { writtenSpaces.insert(space) }
    if let known = greatest?[space], unsafe known.withUnsafeBytes({ unsafe compareKeys($0, key) >= 0 }) { return }
    greatest?[space] = unsafe Array(key)
    if (greatest?.count ?? 0) > Self.mostSpaces { greatest = nil }
  }

  /// Whether there may be a record for `key`. Rows that are loaded in the order of their keys are all new.
  func mayHave(_ key: UnsafeRawBufferPointer) -> Bool {
    let space = unsafe Self.space(key)
    if recentSpace != space {
      guard let greatest else { return true }
      (recentSpace, recentGreatest) = (space, greatest[space] ?? [])
    }
    return unsafe recentGreatest.withUnsafeBytes { unsafe compareKeys(key, $0) <= 0 }
  }

  /// Whether a record for `key` may be more than a lock.
  func mayHaveWritten(_ key: UnsafeRawBufferPointer) -> Bool {
    greatest == nil || writtenSpaces.contains(unsafe Self.space(key))
  }

  /// Whether there may be records in `range`.
  func touches(_ range: KeyRange) -> Bool {
    guard let greatest else { return true }
    let first = unsafe range.lower.withUnsafeBytes { unsafe Self.space($0) }
    let last = range.upper.map { unsafe $0.withUnsafeBytes { unsafe Self.space($0) } } ?? .max
    return greatest.keys.contains { first <= $0 && $0 <= last }
  }

  /// Where the records for the keys of `range` are.
  func place(of range: KeyRange) -> KeyRange {
    KeyRange(lower: prefix + range.lower, upper: range.upper.map { prefix + $0 } ?? self.range.upper)
  }

  /// Appends the operation that takes in all of it.
  func encode(into output: inout RawWriter) {
    guard let upper = range.upper else { preconditionFailure("a mark has something behind it") }
    unsafe output.append(WriteBatch.Kind.takeStaged.rawValue)
    unsafe withBytes(range.lower) { unsafe output.append(lengthPrefixed: $0) }
    unsafe withBytes(upper) { unsafe output.append(lengthPrefixed: $0) }
  }

  // MARK: Records

  /// The record for `key` at `version`; valid until `pin` is used again.
  func record(
    _ key: UnsafeRawBufferPointer, at version: Version, _ pin: inout ReadPin
  ) throws(StorageError) -> StagedWrite? {
    guard version > .zero, unsafe mayHave(key) else { return nil }
    return unsafe try read(key, at: version, &pin)
  }

  private func read(
    _ key: UnsafeRawBufferPointer, at version: Version, _ pin: inout ReadPin
  ) throws(StorageError) -> StagedWrite? {
    var place = prefix
    place.reserveCapacity(prefix.count + key.count)
    unsafe place.append(contentsOf: key)
    let value = unsafe try withBytes(place) { (place) throws(StorageError) in
      unsafe try engine.get(place, at: version, &pin)
    }
    return unsafe value.flatMap { unsafe StagedWrite($0) }
  }

  // MARK: For others, under the claim's latch

  /// How strongly a key is locked that memory does not know of. Where that cannot be read, it counts as locked.
  func lockStrength(_ key: UnsafeRawBufferPointer) -> UInt8 {
    guard lockVersion > .zero else { return 0 }
    var pin = ReadPin()
    defer { pin.reset() }
    do throws(StorageError) { return unsafe try read(key, at: lockVersion, &pin)?.strength ?? 0 } catch {
      return LockStrength.update.rawValue
    }
  }

  /// Whether anything was written or locked in `range`.
  func hasLocks(in range: KeyRange) -> Bool {
    guard lockVersion > .zero else { return false }
    do throws(StorageError) { return try engine.makeCursor(place(of: range), at: lockVersion).next() } catch {
      return true
    }
  }
}
