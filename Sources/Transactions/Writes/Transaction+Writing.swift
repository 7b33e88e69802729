internal import Encoding
internal import Platform
internal import Storage

// What a transaction writes: noted in its write set, under locks, until it commits.

extension Transaction {
  /// Sets `key` to `value`, locking it like UPDATE unless it is locked for updating already.
  package func put(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws(TransactionError) {
    unsafe try checkWritable(key, value.count)
    let entry = unsafe try lockForWriting(key)
    unsafe put(entry, value)
  }

  /// Puts `value` under `key` if the key does not exist, and returns whether it did so. Does what `reserve` and `put` do,
  /// and looks for the key's place once.
  package func insert(
    _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer
  ) throws(TransactionError) -> Bool {
    unsafe try checkWritable(key, value.count)
    let snapshot = try currentSnapshot()
    prepareWriting()
    let entry = unsafe try entry(of: key)
    // At repeatable read what others committed after the snapshot is found, too: a duplicate is a duplicate.
    guard unsafe try lockUnlessTaken(entry, key, snapshot, allowsNewer: true) else { return false }
    switch unsafe try own(entry, key) {
    case .value: return false
    case .deleted: break
    case .nothing:
      if isolation == .repeatableRead && !savepoints.isEmpty { lockedReads.append(UInt32(truncatingIfNeeded: entry)) }
      if unsafe try isThere(key) { return false }
    }
    unsafe put(entry, value)
    return true
  }

  /// Puts `value` under a key that no other transaction may write now, so that it needs no lock: one that was made of a
  /// number which is given out once, or is guarded by the lock of another key.
  package func putUnshared(
    _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer
  ) throws(TransactionError) {
    unsafe try checkWritable(key, value.count)
    _ = try currentSnapshot()
    prepareWriting()
    if unsafe `defer`(key, value, .put) { return }
    let entry = unsafe unlockedEntry(of: key)
    unsafe put(entry, value)
  }

  /// Like `putUnshared`, for a key that nobody but this transaction has ever written: false if this transaction has put it
  /// already.
  package func insertUnshared(
    _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer
  ) throws(TransactionError) -> Bool {
    unsafe try checkWritable(key, value.count)
    _ = try currentSnapshot()
    prepareWriting()
    // It may have locked the key, and deleted it.
    let entry = unsafe try entry(of: key)
    if case .value = unsafe try own(entry, key) { return false }
    unsafe put(entry, value)
    return true
  }

  /// Does `putUnshared`, or for unique keys `insertUnshared`, with each, and `makeRoom`. Quickest where they ascend.
  ///
  /// - Parameter isStaged: more are to come than memory holds, and none has a key beyond `longestStagedKeySizeBytes`.
  /// - Returns: the first whose key is unique and was there. Those behind it are not put.
  package func putUnshared(_ puts: PackedPuts, isStaged: Bool) throws(TransactionError) -> PackedPut? {
    guard let first = unsafe puts.first else { return nil }
    unsafe try checkWritable(first.key, first.value.count)
    _ = try currentSnapshot()
    prepareWriting()
    var rest = unsafe puts
    if isStaged { unsafe try stage(&rest) }
    while let next = unsafe rest.first {
      if unsafe next.isUnique {
        guard unsafe try insertUnshared(next.key, next.value) else { return unsafe next }
      } else {
        // To defer them would sort them again.
        unsafe try checkWritable(next.key, next.value.count)
        unsafe put(unlockedEntry(of: next.key), next.value)
      }
      try makeRoom()
      unsafe rest.remove(first: next)
    }
    return nil
  }

  /// Deletes `key`, existing or not, locking it like DELETE unless it is locked for updating already.
  package func delete(_ key: UnsafeRawBufferPointer) throws(TransactionError) {
    unsafe try checkWritable(key, 0)
    let entry = unsafe try lockForWriting(key)
    unsafe writes.delete(entry)
  }

  /// Like `delete`, for a key that no other transaction may write now, because the lock of another key guards it.
  package func deleteUnshared(_ key: UnsafeRawBufferPointer) throws(TransactionError) {
    unsafe try checkWritable(key, 0)
    _ = try currentSnapshot()
    prepareWriting()
    let none = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
    if unsafe `defer`(key, none, .delete) { return }
    let entry = unsafe unlockedEntry(of: key)
    unsafe writes.delete(entry)
  }

  /// Deletes every key of `start ..< end`, in space that does not depend on how many there are. Locks the whole interval.
  package func deleteRange(
    _ start: UnsafeRawBufferPointer, _ end: UnsafeRawBufferPointer
  ) throws(TransactionError) {
    unsafe try checkWritable(start, 0)
    unsafe try checkWritable(end, 0)
    guard unsafe compareKeys(start, end) < 0 else { return }
    unsafe try lock(KeyRange(lower: Array(start), upper: Array(end)), try currentSnapshot())
    settle()
    unsafe writes.deleteRange(start, end, &arena)
  }

  /// Like `deleteRange`, for an interval that the lock of another transaction guards for this one.
  func deleteRangeUnshared(
    _ start: UnsafeRawBufferPointer, _ end: UnsafeRawBufferPointer
  ) throws(TransactionError) {
    unsafe try checkWritable(start, 0)
    _ = try currentSnapshot()
    prepareWriting()
    settle()
    unsafe writes.deleteRange(start, end, &arena)
  }

  /// Whether it has written a key that begins so. Of what is staged, locks count too.
  package func mayHaveWritten(prefix: [UInt8]) -> Bool {
    settle()
    let range = KeyRange(prefix: prefix)
    return unsafe writes.hasWritten(in: range) || staged?.hasLocks(in: range) ?? false
  }

  /// Adds metadata to the batch (see `WriteBatch.MetadataTag`).
  package func addMetadata(tag: UInt8, _ bytes: [UInt8]) {
    var writer = ByteWriter()
    swap(&writer.bytes, &metadata)
    writer.append(tag)
    writer.append(lengthPrefixed: bytes)
    metadata = writer.bytes
  }

  @inline(__always)
  func checkWritable(_ key: UnsafeRawBufferPointer, _ valueCount: Int) throws(TransactionError) {
    try checkActive()
    if isReadOnly { throw readOnlyError }
    guard key.count > 0 && key.count <= WriteBatch.maximumKeySizeBytes else {
      throw .tooLarge(what: "a key", sizeBytes: key.count, limitSizeBytes: WriteBatch.maximumKeySizeBytes)
    }
    guard valueCount <= WriteBatch.maximumValueSizeBytes else {
      throw .tooLarge(what: "a value", sizeBytes: valueCount, limitSizeBytes: WriteBatch.maximumValueSizeBytes)
    }
    let size = unsafe arena.sizeBytes &+ values.sizeBytes &+ writes.overheadSizeBytes
    guard size <= manager.options.transactionSizeBytes else {
      throw .tooLarge(
        what: "what the transaction has written", sizeBytes: size, limitSizeBytes: manager.options.transactionSizeBytes)
    }
  }

  /// Notes a value.
  @inline(__always)
  private func put(_ entry: Int, _ value: UnsafeRawBufferPointer) {
    if !emptied.isEmpty { unsafe emptied.notePut(writes.entries[entry].keyBytes) }
    if unsafe arena.sizeBytes < Self.largeArenaSizeBytes {
      unsafe writes.put(entry, value, &arena)
    } else {
      unsafe writes.put(entry, value, &values)
    }
  }

  /// Notes a write to be taken in later, if that may be.
  @inline(__always)
  private func `defer`(
    _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, _ kind: WriteBatch.Kind
  ) -> Bool {
    if !emptied.isEmpty, kind == .put { unsafe emptied.notePut(key) }
    return unsafe writes.defer(key, value, kind, &arena, &values, from: manager.options.deferringThreshold)
  }

  private static let largeArenaSizeBytes = 1 << 20

  /// The key's entry in the write set, with the lock that the transaction has on the key.
  @inline(__always)
  func entry(of key: UnsafeRawBufferPointer) throws(TransactionError) -> Int {
    if staged == nil { return unsafe unlockedEntry(of: key) }
    if unsafe writes.isDeferred(key) { settle() }
    return unsafe try findEntry(key)
  }

  /// The entry of a key that is locked here, if it is at all.
  @inline(__always)
  private func unlockedEntry(of key: UnsafeRawBufferPointer) -> Int {
    if unsafe writes.isDeferred(key) { settle() }
    // A key is locked, and then written: the entry is there already.
    if let recent = unsafe writes.recentEntry(key) { return recent }
    // Others look into a write set that has a claim.
    guard let claim else { return unsafe writes.findOrAdd(key, &arena) }
    claim.latch.lock()
    defer { claim.latch.unlock() }
    return unsafe writes.findOrAdd(key, &arena)
  }

  /// What the transaction says of the key of `entry`.
  @inline(__always)
  private func own(_ entry: Int, _ key: UnsafeRawBufferPointer) throws(TransactionError) -> WriteSet.Own {
    // An entry for which nothing is staged says all.
    let isWhole = unsafe staged == nil || writes.entries.pointer(entry).pointee.isUnstaged
    return unsafe try isWhole ? writes.own(entry, key) : findOwn(key, asOf: nil)
  }

  /// Takes in the writes that are deferred (DeferredWrites.swift).
  @inline(__always)
  func settle() {
    if unsafe writes.hasDeferred { settleSlowly() }
  }
  @inline(never)
  private func settleSlowly() {
    // Others look into a write set that has a claim.
    claim?.latch.lock()
    unsafe writes.settle()
    claim?.latch.unlock()
  }

  @inline(__always)
  private func lockForWriting(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> Int {
    let snapshot = try currentSnapshot()
    prepareWriting()
    let entry = unsafe try entry(of: key)
    if unsafe writes.strength(entry) < LockStrength.noKeyUpdate.rawValue {
      _ = try lock(entry, LockStrength.update.rawValue, .wait, snapshot)
    }
    return entry
  }
}
