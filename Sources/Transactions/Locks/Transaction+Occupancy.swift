internal import Encoding
internal import Storage

// Whether a unique key is taken. Only a free key needs a lock: who finds a row there has no business with those who have locked it,
// refer to it, or find it as well. But a row that is being removed is waited for, or a job that is queued again while its worker
// takes it out would be lost.
//
// 1. `remove` has the key locked for update, and tells the lock table.
// 2. Claims and prepared transactions tell nothing: each of their locks for update counts as a removal.
// 3. A removal whose lock was given back early is depended on, as if its lock had been taken (Transaction+Dependency.swift).

extension Transaction {
  /// Makes sure that `key` is locked for update: before a row that was locked for less changes what others may refer to.
  package func lockExclusively(_ key: UnsafeRawBufferPointer) throws(TransactionError) {
    _ = unsafe try exclusiveEntry(key)
  }

  private func exclusiveEntry(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> Int {
    let (entry, snapshot) = unsafe try prepareLock(key)
    if unsafe writes.strength(entry) < LockStrength.update.rawValue {
      _ = try lock(entry, LockStrength.update.rawValue, .wait, snapshot)
    }
    return entry
  }

  /// Deletes a key that others may look for with `occupant`.
  package func remove(_ key: UnsafeRawBufferPointer) throws(TransactionError) {
    unsafe try checkWritable(key, 0)
    let entry = unsafe try exclusiveEntry(key)
    if unsafe writes.claim(entry) != LockStrength.update.rawValue {
      unsafe manager.lockTable.noteRemoval(key, by: self)
    }
    unsafe writes.delete(entry)
  }

  /// The newest value of `key`, at every isolation level, once nobody is about to `remove` it. Leaves no lock, and counts as no read.
  /// A long row may be abridged.
  package func occupant(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> UnsafeRawBufferPointer? {
    let seen = newestReadable
    guard let value = unsafe try getNow(key) else { return nil }
    let hash = unsafe keyHash(key)
    if unsafe manager.lockTable.isBeingRemoved(key, hash, for: self) { unsafe try awaitExclusiveHolder(of: key) }
    try dependOnReleased(hash)
    return unsafe try newestReadable == seen && staged == nil ? value : getNow(key)
  }

  /// Waits until nobody else has `key` locked for update. Leaves no lock.
  package func awaitExclusiveHolder(of key: UnsafeRawBufferPointer) throws(TransactionError) {
    let (entry, _) = unsafe try prepareLock(key)
    guard unsafe writes.strength(entry) == 0 else { return }
    let mark = lockMark
    if try lockSlowly(entry, LockStrength.keyShare.rawValue, .wait, whenGranted: nil) == .waiting { try awaitGrant() }
    unlock(since: mark)
    unsafe try dependOnReleased(keyHash(key))
  }

  /// Locks `key` for update and returns true, if it does not exist. One that does is not waited for, unless it is being removed.
  package func reserve(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> Bool {
    let (entry, snapshot) = unsafe try prepareLock(key)
    guard unsafe try lockUnlessTaken(entry, key, snapshot, allowsNewer: false) else { return false }
    return unsafe try getLatest(key, abridged: true) == nil
  }

  /// `reserve` for a key in which the statement has found no `occupant`.
  package func reserveVacant(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> Bool {
    if isolation == .readCommitted, unsafe try lock(key, .update, .skipLocked) == .unchanged { return true }
    return unsafe try reserve(key)
  }

  /// Reads a key that has an `occupant`, from repeatable read on. The snapshot moves, if it must and can; false if the key is gone then.
  ///
  /// - Parameter namesRow: another value is another occupant.
  package func readOccupied(_ key: UnsafeRawBufferPointer, namesRow: Bool) throws(TransactionError) -> Bool {
    let snapshot = try currentSnapshot()
    if !isNewest(snapshot), let newer = unsafe try newestVersion(of: key, after: snapshot) {
      let (seen, now) = unsafe (try peek(key), try getNow(key).map { unsafe Array($0) })
      if seen == nil || namesRow && seen != now {
        unsafe try meet(concurrentUpdate(KeyRange(key: Array(key)), newer), at: key)
      }
    }
    return unsafe try get(key, abridged: true) != nil
  }

  /// False, and no lock, where others hold a key that exists.
  @inline(__always)
  func lockUnlessTaken(
    _ entry: Int, _ key: UnsafeRawBufferPointer, _ snapshot: Version, allowsNewer: Bool
  ) throws(TransactionError) -> Bool {
    let strength = LockStrength.update.rawValue
    if try lock(entry, strength, .skipLocked, snapshot, allowsNewer: allowsNewer) != .skipped { return true }
    return unsafe try awaitUnlessTaken(entry, key, snapshot, allowsNewer: allowsNewer)
  }

  @inline(never)
  private func awaitUnlessTaken(
    _ entry: Int, _ key: UnsafeRawBufferPointer, _ snapshot: Version, allowsNewer: Bool
  ) throws(TransactionError) -> Bool {
    // The second look is the one that counts as a read.
    if unsafe try occupant(key) != nil, unsafe try getLatest(key, abridged: true) != nil { return false }
    _ = try lock(entry, LockStrength.update.rawValue, .wait, snapshot, allowsNewer: allowsNewer)
    return true
  }
}
