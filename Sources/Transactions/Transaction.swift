package import Encoding
internal import Glibc
internal import Platform
package import Storage
internal import Synchronization

/// A unit of work: reads one snapshot (read committed: one per statement) and its own writes, and commits all or nothing.
///
/// The snapshot is taken by the first statement, read or lock. One thread at a time, except `cancel()` and
/// `expireLockWait()`. Ends with `commit` or `rollback`; dropping an open one rolls it back.
@safe
package final class Transaction: LockOwner, @unchecked Sendable {
  // `@unchecked`: documented as one thread at a time. What others touch is atomic (`isCancelled`), latched (waits), or
  // handed over: from sequencing to delivery the locks and the keys belong to the delivering thread.
  let manager: TransactionManager
  @safe @exclusivity(unchecked) package internal(set) var isolation: IsolationLevel
  @safe @exclusivity(unchecked) package internal(set) var isReadOnly: Bool
  @safe @exclusivity(unchecked) package internal(set) var state: TransactionState = .active
  /// May be changed between statements. 0: wait for ever.
  @safe @exclusivity(unchecked) package var lockTimeoutNanoseconds: UInt64
  @safe @exclusivity(unchecked) var options: TransactionOptions
  /// The leadership in which it began.
  @safe @exclusivity(unchecked) var term: UInt64
  /// It was rolled back because that leadership ended.
  var isDeposed = false

  @exclusivity(unchecked) var arena = unsafe Arena()
  /// The values of a transaction that has outgrown one chunk: unlike the keys, nobody needs them once the batch is made.
  @exclusivity(unchecked) var values = unsafe Arena()
  @exclusivity(unchecked) var writes = unsafe WriteSet()
  @exclusivity(unchecked) var footprint = unsafe Footprint()
  @exclusivity(unchecked) var hold: SnapshotHold?
  /// What `get` answered from; `lockPin` is another so that checking a lock leaves the answer in place.
  @exclusivity(unchecked) var pin = ReadPin()
  @exclusivity(unchecked) var lockPin = ReadPin()
  /// The newest own write that reads show, between `beginView` and `endView`.
  @exclusivity(unchecked) private(set) var view: UInt64?
  /// One block for the first few writes and locks: a small transaction allocates nothing else.
  @exclusivity(unchecked) private(set) var starter: UnsafeMutableRawPointer?
  /// Where nothing is committed: see KeyGap.swift.
  @safe @exclusivity(unchecked) var gap = KeyGap()
  @safe @exclusivity(unchecked) var emptied = EmptiedKeys()
  var metadata: [UInt8] = []
  /// See MovedKeys.swift.
  var moves: [KeyMove] = []
  /// How often `follow` may have missed a move.
  package internal(set) var lostTrackCount = 0
  /// See StampedWrites.swift.
  var stamped: StampedWrites?
  /// What it has written beyond its memory (Staging/StagedWrites.swift).
  var staged: StagedWrites?
  /// It commits this alone: a part of what another one stages.
  var part: LargeBatch?
  /// It has written a key or a value that cannot be staged.
  var staysInMemory = false
  /// See Staging/Crowd.swift.
  @safe @exclusivity(unchecked) var crowd: Crowd
  /// The memory of its writes, where a cursor stands in it; and what was staged last.
  var usedMemory: UsedMemory?
  var staleMemory: UsedMemory?
  var savepoints: [SavepointState] = []
  /// Parts of the key space that this transaction has made, by a number of the caller's: nobody else knows of them before
  /// it commits, so that what is put there needs neither lock nor search.
  package var ownSpaces: Set<UInt32> = []
  /// Those of them into which a table was written anew, and whether its rows are as before (`WriteBatch.MetadataTag.rewritten`).
  package var rewrittenSpaces: [UInt32: Bool] = [:]
  var savepointSerial: UInt64 = 0
  /// Where it commits, once it is sequenced; zero before.
  package internal(set) var version = Version.zero
  /// The newest version not visible at the time that it depends on: see Transaction+Dependency.swift.
  @exclusivity(unchecked) var dependency = Version.zero
  /// A commit that must be durable before this one is told, though it is no part of it: see `outlast`.
  @safe @exclusivity(unchecked) var mustOutlast = Version.zero
  /// The entry whose lock was granted after a wait that `whenGranted` was told of, and not yet asked for again.
  var pendingEntry: UInt32?
  @safe @exclusivity(unchecked) var openCursors: [Unmanaged<TransactionCursor>] = unsafe []
  /// See ReadView.swift.
  var openViews = 0
  /// While `hold` is that of a `ReadView`, which releases it.
  private var isHoldLent = false
  /// Whether the certifier will want to know what was read and written.
  @exclusivity(unchecked) private(set) var isTracked = false
  /// Whether reads go to the footprint: for the certifier, or so that the snapshot can be moved.
  @exclusivity(unchecked) private(set) var remembersReads = false
  /// The statement that can be run again, if one is open; see Transaction+Refresh.swift.
  @exclusivity(unchecked) var statement: StatementMark?
  /// Why the open statement has failed, until it is decided whether it is run again.
  var conflict: SerializationFailure?
  /// Entries whose newest state was looked at under a lock that a savepoint could give back (repeatable read).
  var lockedReads: [UInt32] = []
  /// What is becoming known of a read-only snapshot, while it is tracked.
  var safety: SnapshotSafety?
  /// Has waited for the right of way to be free, and keeps it so until its commit is delivered.
  var hasPass = false
  /// The place among the certifier's active transactions.
  var certifierPlace: Int = -1
  /// The prepared transaction in the certifier's graph that its commit ends.
  var ending: PreparedLocks?
  /// It commits what is prepared, which may take the last of the disk.
  var isPromised = false
  /// See `retire`. A field that is added here must be known to Transaction+Reuse.swift, too.
  var isRetired = false

  init(manager: TransactionManager, id: UInt64, options: TransactionOptions) {
    self.manager = manager
    self.options = options
    crowd = Crowd(manager)
    term = manager.currentTerm
    isolation = options.effectiveIsolation
    isReadOnly = options.onlyReads || manager.options.refusal != nil
    lockTimeoutNanoseconds = options.lockTimeoutNanoseconds
    super.init(id: id, session: options.session, attempts: options.attempts)
  }

  deinit {
    if state == .active || state == .failed { rollback() }
    unsafe check(held.isEmpty && hold == nil && certifierPlace < 0 ? nil : "a transaction is over and holds something")
    freeMemory()
    giveBackStarter()
  }

  /// What is read: everything that committed at or below it. Takes the snapshot if there is none yet.
  package var snapshot: Version {
    get throws(TransactionError) { try currentSnapshot() }
  }

  /// Whether the next statement takes a snapshot of its own.
  package var willTakeSnapshot: Bool { unsafe isolation == .readCommitted || hold == nil }

  /// Whether anything was written (and not rolled back to a savepoint).
  package var hasWrites: Bool { unsafe writes.hasWrites || stamped != nil || staged != nil || part != nil }

  /// The past that it reads, if it does.
  package var asOf: Version? { options.asOf }

  /// Whether it waits for a safe snapshot, if it is serializable and read-only.
  package var isDeferrable: Bool { options.isDeferrable }

  /// The client has been shown what `version` wrote, and would be shown it again if that were lost. With writes of its own
  /// the order of the log sees to it; without, the commit waits until `version` is durable.
  package func outlast(_ version: Version) { mustOutlast = max(mustOutlast, version) }

  /// SET TRANSACTION READ ONLY (or READ WRITE, which the caller allows only before the first statement).
  package func setReadOnly(_ isReadOnly: Bool) { self.isReadOnly = isReadOnly || manager.options.refusal != nil }

  /// What a write meets in a transaction that is read only.
  var readOnlyError: TransactionError { manager.options.refusal.map { .refused($0) } ?? .readOnly }

  @inline(__always)
  func currentSnapshot() throws(TransactionError) -> Version {
    if let hold = unsafe hold { return hold.version }
    return try manager.takeSnapshot(self)
  }

  @inline(__always)
  func checkActive() throws(TransactionError) {
    guard state == .active else { throw isDeposed ? Transaction.deposed : .notActive(state) }
  }

  /// Lets go of the snapshot of a transaction at read committed that is there for its locks alone, so that it keeps no
  /// garbage alive; the next statement takes another.
  package func releaseSnapshot() {
    guard isolation == .readCommitted, let hold = unsafe hold else { return }
    manager.release(hold)
    unsafe self.hold = nil
  }

  /// Lets go of the tables that it has read last, so that their files go when they are merged. What `get` returned ends with that.
  package func releaseTables() {
    unsafe pin.reset()
    unsafe lockPin.reset()
  }

  /// Begins a statement: read committed takes a fresh snapshot, the others keep theirs. Cursors of earlier statements go on
  /// in their own snapshot.
  package func beginStatement() throws(TransactionError) {
    try checkActive()
    isCancelled.store(false, ordering: .relaxed)
    if let safety, safety.outcome.load() == SnapshotSafety.safe {
      // Cursors that are open still note what they pass.
      unsafe track(forCertifier: !openCursors.isEmpty)
    }
    guard let hold = unsafe hold else {
      _ = try manager.takeSnapshot(self)
      return
    }
    guard isolation == .readCommitted, !isHoldLent else { return }
    if hold.version != newestReadable {
      manager.release(hold)
      unsafe self.hold = nil
      unsafe self.hold = retainNewest()
    }
    if let gate = manager.gate { try manager.confirmSnapshot(self, gate) }
  }

  /// Says who wants the reads from now on.
  func track(forCertifier: Bool) {
    unsafe isTracked = forCertifier
    unsafe remembersReads =
      forCertifier || options.isWatched
      // READ ONLY that was said behind a savepoint ends with it.
      || (isolation == .repeatableRead && (!isReadOnly || !savepoints.isEmpty) && !options.isOneStatement)
    unsafe footprint.givesUp = !forCertifier
  }

  // MARK: Reading

  /// The value of `key`: own writes, else the snapshot's; nil when absent. Valid until the next call on this transaction.
  ///
  /// - Parameter abridged: a long value may come in its short form, see `getWhole`.
  package func get(_ key: UnsafeRawBufferPointer, abridged: Bool = false) throws(TransactionError)
    -> UnsafeRawBufferPointer?
  {
    try checkActive()
    switch unsafe try own(key, asOf: view) {
    case .nothing: return unsafe try getFromSnapshot(key, abridged: abridged)
    case .deleted: return nil
    case .value(let value): return unsafe value
    }
  }

  /// The value that a cursor, or else `get`, has given abridged: the snapshot's, whatever the transaction has written since. Valid
  /// until the next call on this transaction.
  package func getWhole(
    _ key: UnsafeRawBufferPointer, of cursor: TransactionCursor?
  ) throws(TransactionError) -> UnsafeRawBufferPointer? {
    try checkActive()
    let snapshot = if let cursor { cursor.snapshot } else { try currentSnapshot() }
    do throws(StorageError) { return unsafe try manager.get(key, at: snapshot, &pin) } catch {
      return unsafe try getAgain(key, at: snapshot, after: error)
    }
  }

  /// Searches the snapshot for keys that are likely to be read next. None counts as read before it is.
  package func lookUp(_ lookups: Lookups, abridged: Bool = false) throws(TransactionError) {
    try checkActive()
    let snapshot = try currentSnapshot()
    unsafe manager.unretainedEngine.withUncounted { $0.lookUp(lookups, at: snapshot, abridged: abridged) }
  }

  /// `get` for one of the keys that were looked up.
  package func get(_ place: Int, of lookups: Lookups, abridged: Bool = false) throws(TransactionError)
    -> UnsafeRawBufferPointer?
  {
    let key = unsafe lookups.key(place)
    guard state == .active, lookups.hasAnswer(place, at: try currentSnapshot()),
      case .nothing = unsafe try own(key, asOf: view)
    else { return unsafe try get(key, abridged: abridged) }
    let value = unsafe lookups.value(place)
    unsafe noteRead(key, isThere: value != nil)
    return unsafe value
  }

  /// Whether reading more than is needed could make it conflict with more.
  package var isMindfulOfReads: Bool { unsafe remembersReads && !footprint.isLost }

  /// What `get` would remember, for a key that a cursor has answered which remembers nothing.
  ///
  /// - Returns: false where the answer is out of date: such a cursor does not keep the snapshot from moving.
  package func countAsRead(_ key: UnsafeRawBufferPointer, by cursor: TransactionCursor) throws(TransactionError) -> Bool
  {
    guard isMindfulOfReads else { return true }
    guard try cursor.snapshot == currentSnapshot() else { return false }
    unsafe try countAsRead(key)
    return true
  }

  /// The same where the snapshot cannot have moved since.
  package func countAsRead(_ key: UnsafeRawBufferPointer) throws(TransactionError) {
    if isMindfulOfReads, case .nothing = unsafe try own(key, asOf: view) { unsafe footprint.addPoint(key) }
  }

  /// What the transaction itself says of `key`, up to the operation `view`; nil: all.
  @inline(__always)
  private func own(
    _ key: UnsafeRawBufferPointer, asOf view: UInt64? = nil
  ) throws(TransactionError) -> WriteSet.Own {
    if staged != nil { return unsafe try findOwn(key, asOf: view) }
    if unsafe writes.isUntouched { return unsafe .nothing }
    if unsafe writes.isDeferred(key) { settle() }
    return if let view { unsafe writes.get(key, asOf: view) } else { unsafe writes.get(key) }
  }

  // MARK: Views

  /// From here to `endView`, `get` and cursors that are opened show of the transaction's own writes those that are there
  /// now: a statement that reads and writes reads what was before it.
  /// Within a view of another statement they show no more than that one's.
  ///
  /// - Returns: the view before, for `endView`.
  package func beginView() throws(TransactionError) -> UInt64? {
    try checkActive()
    settle()
    let outer = unsafe view
    unsafe view = writes.openCursor(atMost: outer)
    return outer
  }
  package func endView(to outer: UInt64?) {
    let last = unsafe view
    unsafe view = outer
    if state == .active, let last { unsafe writes.closeCursor(last) }
  }

  /// False only if the transaction has done nothing to `key`, which it has locked, that the view does not show.
  package func mayHaveWrittenBehindView(_ key: UnsafeRawBufferPointer) -> Bool {
    guard staged == nil, let view = unsafe view, let entry = unsafe writes.recentEntry(key) ?? writes.find(key) else {
      return true
    }
    return unsafe writes.entries.pointer(entry).pointee.sequence > view
      || writes.isRangeDeleted(key, after: view, asOf: writes.sequence)
  }

  /// What reads showed before a `ReadView` took their place.
  struct OutsideView {
    var hold: SnapshotHold?
    var view: UInt64?
    var isHoldLent = false
  }

  func exchange(_ hold: SnapshotHold, view: UInt64) -> OutsideView {
    let outside = unsafe OutsideView(hold: self.hold, view: self.view, isHoldLent: isHoldLent)
    isHoldLent = true
    unsafe self.hold = hold
    unsafe self.view = view
    return outside
  }

  func restore(_ outside: OutsideView) {
    isHoldLent = outside.isHoldLent
    unsafe hold = outside.hold
    unsafe view = outside.view
  }

  /// Runs `body`, which writes, and reads all that was written.
  package func outsideView<T, E>(_ body: () throws(E) -> T) throws(E) -> T {
    let kept = unsafe view
    unsafe view = nil
    defer { unsafe view = kept }
    return try body()
  }

  /// Takes an older snapshot than the newest, if what it shows is still kept: at repeatable read, before the first statement.
  package func take(snapshot version: Version) throws(TransactionError) {
    try checkActive()
    unsafe precondition(isolation == .repeatableRead && hold == nil)
    let (oldest, newest) = (manager.engine.oldestReadable, manager.visibleVersion)
    guard version <= newest, let hold = try? manager.engine.retain(snapshot: version) else {
      throw .snapshotUnavailable(asked: version, oldest: oldest, newest: newest)
    }
    unsafe self.hold = hold
    track(forCertifier: false)
  }

  /// Runs `body`, whose reads show nothing of what the transaction has written.
  package func beneathWrites<T, E>(_ body: () throws(E) -> T) throws(E) -> T {
    let kept = unsafe view
    unsafe view = 0
    defer { unsafe view = kept }
    return try body()
  }

  /// Forgets that `key` was read: its order among transactions does not count, because locks see to what it stands for.
  package func forgetRead(of key: [UInt8]) { unsafe withBytes(key) { unsafe footprint.removePoint($0) } }

  /// Runs `body`, which begins statements of its own while one of the transaction is under way: a function that this calls.
  /// They see all that was written; at read committed each has a fresh snapshot. Afterwards reads are as they were.
  package func apart<T, E>(_ body: () throws(E) -> T) throws(E) -> T {
    let outside = beginApart()
    defer { endApart(outside) }
    return try body()
  }

  /// What reads showed before `beginApart`.
  package struct Aside {
    fileprivate var outside: OutsideView
    /// Whether a fresh snapshot took the old one's place.
    fileprivate var hasOwnSnapshot: Bool
  }

  /// `apart` in two halves, for functions that may never get to a statement: `endApart` must follow.
  package func beginApart() -> Aside {
    guard isolation == .readCommitted, state == .active, let own = unsafe hold else {
      let outside = unsafe OutsideView(hold: nil, view: view)
      unsafe view = nil
      return Aside(outside: outside, hasOwnSnapshot: false)
    }
    let outside = unsafe OutsideView(hold: own, view: view, isHoldLent: isHoldLent)
    isHoldLent = false
    unsafe hold = retainNewest()
    unsafe view = nil
    return Aside(outside: outside, hasOwnSnapshot: true)
  }

  package func endApart(_ aside: Aside) {
    guard aside.hasOwnSnapshot, let own = aside.outside.hold else {
      unsafe view = aside.outside.view
      return
    }
    if let inner = unsafe hold { manager.release(inner) }
    if state == .active || state == .failed {
      restore(aside.outside)
    } else {
      // It has ended meanwhile.
      unsafe hold = nil
      if !aside.outside.isHoldLent { manager.release(own) }
    }
  }

  /// The snapshot's value of a key that the transaction itself says nothing about.
  @inline(__always)
  private func getFromSnapshot(_ key: UnsafeRawBufferPointer, abridged: Bool) throws(TransactionError)
    -> UnsafeRawBufferPointer?
  {
    let snapshot = try currentSnapshot()
    let value: UnsafeRawBufferPointer?
    do throws(StorageError) { unsafe value = unsafe try manager.get(key, at: snapshot, abridged: abridged, &pin) } catch
    {
      unsafe value = unsafe try getAgain(key, at: snapshot, after: error)
    }
    unsafe noteRead(key, isThere: value != nil)
    return unsafe value
  }

  @inline(__always)
  func noteRead(_ key: UnsafeRawBufferPointer, isThere: Bool) {
    if unsafe remembersReads && (isThere || !manager.options.isMutated(CertifierMutant.forgetsMisses)) {
      unsafe footprint.addPoint(key)
    }
  }

  @inline(never)
  private func getAgain(
    _ key: UnsafeRawBufferPointer, at snapshot: Version, after error: StorageError
  ) throws(TransactionError) -> UnsafeRawBufferPointer? {
    unsafe try readAgain(after: error) { () throws(StorageError) in
      unsafe try manager.get(key, at: snapshot, &pin)
    }
  }

  /// The value of `key`: own writes, else the newest committed. For checks after `lock` has been granted. From repeatable
  /// read on a granted lock implies that the newest is the snapshot's, and the snapshot is what is read.
  package func getLatest(_ key: UnsafeRawBufferPointer, abridged: Bool = false) throws(TransactionError)
    -> UnsafeRawBufferPointer?
  {
    try checkActive()
    switch unsafe try own(key) {
    case .nothing: break
    case .deleted: return nil
    case .value(let value): return unsafe value
    }
    if unsafe remembersReads && isolation == .repeatableRead { unsafe noteNewestRead(key) }
    return unsafe try getNewest(key, abridged: abridged)
  }

  /// The newest committed value of a key that the transaction itself says nothing about.
  func getNewest(_ key: UnsafeRawBufferPointer, abridged: Bool) throws(TransactionError)
    -> UnsafeRawBufferPointer?
  {
    isolation == .serializable
      ? unsafe try getFromSnapshot(key, abridged: abridged) : unsafe try getCommitted(key, abridged: abridged)
  }

  private func getCommitted(_ key: UnsafeRawBufferPointer, abridged: Bool) throws(TransactionError)
    -> UnsafeRawBufferPointer?
  {
    if let hold = unsafe hold, hold.version == newestReadable {
      do throws(StorageError) {
        return unsafe try manager.get(key, at: hold.version, abridged: abridged, &pin)
      } catch { return unsafe try getAgain(key, at: hold.version, after: error) }
    }
    // A hold of its own for the moment: the newest snapshot is never collected while it is the newest, but it may not be
    // for long.
    let latest = retainNewest()
    defer { manager.release(latest) }
    do throws(StorageError) {
      return unsafe try manager.get(key, at: latest.version, abridged: abridged, &pin)
    } catch { return unsafe try getAgain(key, at: latest.version, after: error) }
  }

  /// Whether there is a value for `key`: an own one, else one that is committed by now, at every isolation level. For
  /// constraints over keys that are not locked themselves, so that `getLatest` could miss them; counts as no read.
  package func existsNow(_ key: [UInt8]) throws(TransactionError) -> Bool {
    unsafe try withBytes(key) { (key) throws(TransactionError) in unsafe try getNow(key) != nil }
  }

  /// What `get` would find; counts as no read.
  func peek(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> [UInt8]? {
    let remembered = unsafe remembersReads
    unsafe remembersReads = false
    defer { unsafe remembersReads = remembered }
    return unsafe try get(key).map { unsafe Array($0) }
  }

  /// The value that `existsNow` tells of; a long one may be abridged.
  func getNow(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> UnsafeRawBufferPointer? {
    try checkActive()
    switch unsafe try own(key) {
    case .nothing: return unsafe try getCommitted(key, abridged: true)
    case .deleted: return nil
    case .value(let value): return unsafe value
    }
  }

  /// Whether `key` is in this transaction's snapshot what it was in the (not newer) snapshot `version`, and the transaction
  /// itself has not written it. Counts as reading the key. May say false for a key that is unchanged; what `get` returned
  /// stays valid. Somebody holds `version`, or the key is never deleted: a deletion that was collected has left no trace.
  package func isUnchanged(
    _ key: UnsafeRawBufferPointer, since version: Version
  ) throws(TransactionError) -> Bool {
    try checkActive()
    guard case .nothing = unsafe try own(key) else { return false }
    let snapshot = try currentSnapshot()
    if version != snapshot {
      guard version < snapshot else { return false }
      guard unsafe try newestVersion(of: key, after: version) == nil else { return false }
    }
    if unsafe remembersReads { unsafe footprint.addPoint(key) }
    return true
  }

  /// The newest version after `floor` that put or deleted `key`, if there is one.
  @inline(__always)
  func newestVersion(
    of key: UnsafeRawBufferPointer, after floor: Version
  ) throws(TransactionError) -> Version? {
    do throws(StorageError) { return unsafe try manager.newestVersion(of: key, after: floor, &lockPin) } catch {
      return try readAgain(after: error) { () throws(StorageError) in
        unsafe try manager.newestVersion(of: key, after: floor, &lockPin)
      }
    }
  }

  /// Whether nobody else can change `key` before this transaction ends. For assertions: O(log writes).
  package func isGuarded(_ key: UnsafeRawBufferPointer) -> Bool {
    if unsafe writes.isDeferred(key) { return true }
    guard let entry = unsafe writes.find(key) else { return unsafe isGuardedByStage(key) }
    return unsafe writes.strength(entry) >= LockStrength.noKeyUpdate.rawValue
  }

  /// The keys of `range` in order, own writes merged in. Writes made after opening do not show.
  ///
  /// - Parameter isRemembered: false where nothing that the transaction does depends on what is seen: for guesses.
  package func cursor(
    _ range: KeyRange, reverse: Bool = false, isRemembered: Bool = true, cacheUse: CacheUse = .fill,
    abridged: AbridgedReading? = nil
  ) throws(TransactionError) -> TransactionCursor {
    try checkActive()
    _ = try currentSnapshot()
    return try TransactionCursor(
      self, range, isReverse: reverse, isRemembered: isRemembered, cacheUse: cacheUse, abridged: abridged)
  }

  /// See `Engine.pieces`. Nil where the transaction has written to the range, which no cut would show, or the cuts cannot be read.
  package func pieces(
    of range: KeyRange, chosen: (UnsafeRawBufferPointer) -> Bool
  ) -> (chosen: [KeyRange], count: Int)? {
    settle()
    guard unsafe !writes.touches(range), staged?.touches(range) != true else { return nil }
    return unsafe try? manager.engine.pieces(of: range, chosen: chosen)
  }

  // MARK: Locks that are recorded in the write set alone

  override func claimed(_ key: UnsafeRawBufferPointer) -> (entry: UInt32, strength: UInt8)? {
    if let entry = unsafe writes.find(key), let strength = unsafe writes.claim(entry) {
      return (UInt32(truncatingIfNeeded: entry), strength)
    }
    let strength = unsafe staged?.lockStrength(key) ?? 0
    return strength > 0 ? (TransactionManager.noEntry, strength) : nil
  }

  override func hasClaimed(in range: KeyRange) -> Bool {
    unsafe writes.hasClaimed(in: range) || staged?.hasLocks(in: range) ?? false
  }

  // MARK: Failing

  /// Notes an error that ends the transaction.
  func failed(_ error: TransactionError) -> TransactionError {
    switch error {
    case .serializationFailure, .deadlock:
      state = .failed
      manager.record(self, error)
    default: break
    }
    return error
  }

  /// Before the first write or lock.
  @inline(__always)
  func prepareWriting() {
    if unsafe starter == nil { takeStarter() }
  }

  /// 1,008 bytes fit the allocator's per-thread cache.
  @inline(never)
  private func takeStarter() {
    let size = 1008
    let heldCapacity = 4
    guard let block = unsafe malloc(size) else { fatalError("out of memory") }
    unsafe starter = unsafe block
    var used = 0
    unsafe writes.adopt(block)
    unsafe used += (WriteSet.adoptedSizeBytes + 7) & ~7
    if unsafe held.capacity == 0 { held = unsafe RawList(borrowing: block + used, capacity: heldCapacity) }
    unsafe used += heldCapacity * MemoryLayout<HeldLock>.stride
    if unsafe arena.sizeBytes == 0 { unsafe arena = unsafe Arena(borrowing: block + used, count: size - used) }
  }

  /// After `freeMemory`, when it holds no lock.
  func giveBackStarter() {
    unsafe held.free()
    unsafe free(starter)
    unsafe starter = nil
  }

  func freeMemory() {
    unsafe arena.free()
    unsafe values.free()
    unsafe writes.free()
    unsafe footprint.free()
  }
}
