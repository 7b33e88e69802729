internal import Encoding
internal import Storage

// How what is in memory gets to the store: in parts of about a MiB or less (Crowd.swift), each a transaction of the log that is
// chosen and applied before the next one is made.

/// Stages writes of one transaction.
struct StagedParts {
  private let transaction: Transaction
  private let staged: StagedWrites
  private let mark: StagingMark
  private var batch = WriteBatchBuilder()
  private var partSizeBytes: Int
  /// Of the last part; of what was there before, if there is none.
  private var newest: Version

  init(_ transaction: Transaction, _ staged: StagedWrites) {
    self.transaction = transaction
    self.staged = staged
    mark = staged.mark
    newest = staged.last.version
    partSizeBytes = transaction.crowd.takePart(transaction.manager)
  }

  mutating func add(_ point: ReturnPoint) throws(TransactionError) {
    var entries = point.entries.makeIterator()
    try add(through: point.sequence) { entries.next() }
  }

  /// All that lies behind the last point, and all locks.
  mutating func addRest() throws(TransactionError) {
    let writes = unsafe transaction.writes
    var position = unsafe writes.index.start
    unsafe try add(through: writes.sequence) {
      guard unsafe !writes.index.isEnd(position) else { return nil }
      unsafe writes.fetchAhead(of: position)
      defer { position = unsafe writes.index.after(position) }
      return unsafe (Int(writes.index.identifier(at: position)), true)
    }
  }

  /// Stages what was written by the operations that are not staged yet, up to `end`.
  ///
  /// - Parameter next: entries in the order of their keys, and whether the lock of one that they did not write is staged as well.
  private mutating func add(through end: UInt64, _ next: () -> (identifier: Int, wasLocked: Bool)?)
    throws(TransactionError)
  {
    let first = staged.last.sequence
    let writes = unsafe transaction.writes
    for index in unsafe 0..<writes.ranges.count {
      let range = unsafe writes.ranges[index]
      guard unsafe range.sequence > first && range.sequence <= end else { continue }
      unsafe try delete(KeyRange(lower: Array(range.startBytes), upper: Array(range.endBytes)))
    }
    var last: UnsafeRawBufferPointer?
    var hasWrites = false
    var run = unsafe StagedKeys.Run()
    while let (identifier, wasLocked) = next() {
      let entry = unsafe writes.entries.pointer(identifier)
      let key = unsafe entry.pointee.keyBytes
      if let greatest = unsafe last, unsafe StagedWrites.space(greatest) != StagedWrites.space(key) {
        unsafe staged.noteKey(greatest, hasWrites: hasWrites)
        hasWrites = false
      }
      unsafe last = unsafe key
      let strength = unsafe entry.pointee.claimedStrength
      if let change = unsafe writes.change(identifier, after: first, through: end) {
        hasWrites = true
        // What a range deletion covers is gone already.
        if unsafe change.kind != WriteEntry.none || strength > 0 {
          unsafe try put(key, change.kind, strength, change.value)
          unsafe entry.pointee.stagedStrength = strength
        }
        if unsafe transaction.isTracked && change.kind != WriteEntry.none {
          unsafe staged.keys.note(key, change.kind, through: end, &run, &transaction.footprint)
        }
      } else if unsafe strength != entry.pointee.stagedStrength, wasLocked {
        unsafe try putLock(key, strength)
        unsafe entry.pointee.stagedStrength = strength
      }
    }
    if let last = unsafe last { unsafe staged.noteKey(last, hasWrites: hasWrites) }
    unsafe try finish(through: end, &run)
  }

  private mutating func finish(through end: UInt64, _ run: inout StagedKeys.Run) throws(TransactionError) {
    unsafe run.end(in: &transaction.footprint)
    try commit()
    staged.note(end, at: newest, origin: newest > staged.last.version ? newest : staged.last.origin)
  }

  /// Takes puts as long as they ascend within one space, and none is a duplicate. All before `operation` is staged.
  mutating func add(_ puts: inout PackedPuts, as operation: UInt64) throws(TransactionError) {
    guard let first = unsafe puts.first else { return }
    let (transaction, staged, kind) = (self.transaction, self.staged, WriteBatch.Kind.put.rawValue)
    let (space, known) = unsafe (StagedWrites.space(first.key), try firstStaged(among: puts, from: first.key))
    batch.reserve(sizeBytes: partSizeBytes)
    var last: PackedPut?
    var run = unsafe StagedKeys.Run()
    while let next = unsafe puts.first, unsafe StagedWrites.space(next.key) == space {
      if let last = unsafe last, case let order = unsafe compareKeys(last.key, next.key), order >= 0 {
        // An array may have an element twice, and a batch names a key once.
        guard order == 0, unsafe !next.isUnique, unsafe compareKeys(last.value, next.value) == 0 else { break }
        unsafe puts.remove(first: next)
        continue
      }
      if unsafe next.isUnique, let known, unsafe known.withUnsafeBytes({ unsafe compareKeys($0, next.key) <= 0 }),
        case .value = unsafe try transaction.findOwn(next.key, asOf: nil)
      {
        break
      }
      unsafe try put(next.key, kind, 0, next.value)
      if !transaction.emptied.isEmpty { unsafe transaction.emptied.notePut(next.key) }
      if unsafe transaction.isTracked {
        unsafe staged.keys.note(next.key, kind, through: operation, &run, &transaction.footprint)
      }
      unsafe last = unsafe next
      unsafe puts.remove(first: next)
    }
    if let last = unsafe last { unsafe staged.noteKey(last.key, hasWrites: true) }
    unsafe try finish(through: operation, &run)
  }

  /// The first key with a record from `key` up to the greatest that is unique.
  private func firstStaged(among puts: PackedPuts, from key: UnsafeRawBufferPointer) throws(TransactionError)
    -> [UInt8]?
  {
    guard newest > .zero, unsafe staged.mayHave(key) else { return nil }
    // Without an end, each piece of an index that is filled anew would pass all the deleted records that lie behind it.
    var rest = unsafe puts
    var greatest: UnsafeRawBufferPointer?
    while let next = unsafe rest.first {
      if unsafe next.isUnique && compareKeys(greatest ?? key, next.key) <= 0 { unsafe greatest = unsafe next.key }
      unsafe rest.remove(first: next)
    }
    guard let greatest = unsafe greatest else { return nil }
    let range = unsafe KeyRange(lower: Array(key), upper: Array(greatest) + [0])
    let cursor = try StagedCursor(transaction, staged, range, at: newest, isReverse: false)
    return try cursor.next() ? unsafe Array(cursor.key) : nil
  }

  private mutating func put(
    _ key: UnsafeRawBufferPointer, _ kind: UInt8, _ strength: UInt8, _ value: UnsafeRawBufferPointer
  ) throws(TransactionError) {
    try StagedParts.checkSize(key.count, value.count)
    let size = unsafe batch.stage(mark, key, StagedWrite.head(kind, strength: strength), value)
    if size >= partSizeBytes { try commit() }
  }

  /// A record has a mark before the key, and one byte before the value.
  static func checkSize(_ keyCount: Int, _ valueCount: Int) throws(TransactionError) {
    guard keyCount <= StagedWrites.longestKeySizeBytes else {
      throw .tooLarge(
        what: "in a large transaction, a key", sizeBytes: keyCount,
        limitSizeBytes: StagedWrites.longestKeySizeBytes)
    }
    guard valueCount < WriteBatch.maximumValueSizeBytes else {
      throw .tooLarge(
        what: "in a large transaction, a value", sizeBytes: valueCount,
        limitSizeBytes: WriteBatch.maximumValueSizeBytes - 1)
    }
  }

  /// Stages the lock on a key beside what is staged for it.
  private mutating func putLock(_ key: UnsafeRawBufferPointer, _ strength: UInt8) throws(TransactionError) {
    let record = unsafe try transaction.reading { () throws(StorageError) in
      unsafe try staged.record(key, at: newest, &staged.lockPin)
    }
    guard let record = unsafe record else {
      if strength > 0 {
        unsafe try put(key, StagedWrite.nothing, strength, UnsafeRawBufferPointer(start: nil, count: 0))
      }
      return
    }
    if unsafe record.strength != strength { unsafe try put(key, record.kind, strength, record.value) }
  }

  /// Deletes what is staged for the keys of `range`; their locks stay.
  private mutating func delete(_ range: KeyRange) throws(TransactionError) {
    let place = staged.place(of: range)
    guard newest > .zero, staged.touches(range), let upper = place.upper else { return }
    batch.deleteRange(place.lower, upper)
    let cursor = try StagedCursor(transaction, staged, range, at: newest, isReverse: false)
    while try cursor.next() {
      guard unsafe cursor.record.strength > 0 else { continue }
      unsafe try put(
        cursor.key, StagedWrite.nothing, cursor.record.strength, UnsafeRawBufferPointer(start: nil, count: 0))
    }
    // A batch names a key once.
    try commit()
  }

  /// Makes what is staged what it was at `state`; with `keepsLocks` only what is written.
  mutating func restore(_ state: StagedWrites.State, keepsLocks: Bool = false) throws(TransactionError) {
    // A step that failed may have left more than is known of.
    newest = transaction.manager.visibleVersion
    if state.version > .zero || keepsLocks {
      try restoreRecords(at: state.version, keepsLocks: keepsLocks)
    } else if let upper = staged.range.upper {
      batch.deleteRange(staged.range.lower, upper)
    }
    try commit()
    staged.keys.forget(after: state.sequence)
  }

  private mutating func restoreRecords(at version: Version, keepsLocks: Bool) throws(TransactionError) {
    let old = try version > .zero ? StagedCursor(transaction, staged, .all, at: version, isReverse: false) : nil
    let new = try StagedCursor(transaction, staged, .all, at: newest, isReverse: false)
    var hasOld = try old?.next() ?? false
    var hasNew = try new.next()
    while hasOld || hasNew {
      let comparison = if let old, hasOld { hasNew ? unsafe compareKeys(old.key, new.key) : -1 } else { 1 }
      let kept = keepsLocks && comparison >= 0 ? unsafe new.record.strength : 0
      if let old, comparison <= 0 {
        if comparison < 0 || old.version != new.version {
          unsafe try put(old.key, old.record.kind, max(old.record.strength, kept), old.record.value)
        }
        hasOld = try old.next()
      } else if kept == 0 {
        batch.delete(unsafe staged.prefix + Array(new.key))
        if batch.estimatedSizeBytes >= partSizeBytes { try commit() }
      } else if unsafe new.record.kind != StagedWrite.nothing {
        unsafe try put(new.key, StagedWrite.nothing, kept, UnsafeRawBufferPointer(start: nil, count: 0))
      }
      if comparison >= 0 { hasNew = try new.next() }
    }
  }

  /// The version of the last part.
  var version: Version { newest }

  private mutating func commit() throws(TransactionError) {
    guard batch.count > 0 else { return }
    newest = try transaction.manager.commit(part: batch, of: transaction)
    staged.noteOwn(newest)
    batch.removeAll()
    partSizeBytes = transaction.crowd.takePart(transaction.manager)
  }
}

/// The staged records for the keys of a range, at one version.
@safe
final class StagedCursor {
  private let transaction: Transaction
  private let cursor: EngineCursor
  private let prefixCount: Int
  /// Valid after `next` returned true, until it is called again.
  private(set) var record: StagedWrite

  init(
    _ transaction: Transaction, _ staged: StagedWrites, _ range: KeyRange, at version: Version, isReverse: Bool
  ) throws(TransactionError) {
    self.transaction = transaction
    prefixCount = staged.prefix.count
    unsafe record = StagedWrite()
    cursor = try transaction.reading { () throws(StorageError) in
      try transaction.manager.engine.makeCursor(
        staged.place(of: range), at: version, direction: isReverse ? .reverse : .forward)
    }
  }

  var key: UnsafeRawBufferPointer { unsafe UnsafeRawBufferPointer(rebasing: cursor.key.dropFirst(prefixCount)) }
  var version: Version { cursor.version }

  /// Moves to the next record; false at the end.
  func next() throws(TransactionError) -> Bool {
    while true {
      let isThere: Bool
      do throws(StorageError) { isThere = try cursor.next() } catch {
        isThere = try transaction.readAgain(after: error) { () throws(StorageError) in
          try cursor.reopen(in: transaction.manager.engine)
          return try cursor.next()
        }
      }
      guard isThere else { return false }
      guard let record = unsafe StagedWrite(cursor.value) else { continue }
      unsafe self.record = unsafe record
      return true
    }
  }
}
