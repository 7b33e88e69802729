internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// The entries of an index that is being built. Rows come in the order of the table, and each entry would go to another
// place of the write set, and later of the memtable: a few cache misses each. So entries are collected, sorted and then put
// in order, in chunks that bound the memory.

/// Collects the entries of a new index, and puts them in key order.
@safe
final class IndexBuilder {
  private struct Entry {
    var offset: Int
    var keyCount: UInt32
    var valueCount: UInt32
    var isUnique: Bool
  }

  /// Of entries and their bytes. Growing and sorting take up to thrice as much, beside the write set that they go to.
  private let chunkBytes: Int
  /// What an entry counts for, with its share in sorting.
  private static let entrySizeBytes = 48
  private var entries: [Entry] = []
  private var bytes = ByteBuffer(capacity: 1 << 16)

  /// - Parameter count: how many are at work together, and share the memory.
  init(oneOf count: Int) { chunkBytes = min(96 << 20, ProcessMemory.limit / 24) / count }

  /// Whether it is time to write.
  var isFull: Bool { bytes.count + entries.count * Self.entrySizeBytes >= chunkBytes }

  /// - Parameter isUnique: whether no other row may have the same key.
  func add(_ key: Bytes, _ value: Bytes, isUnique: Bool) {
    entries.append(
      Entry(
        offset: bytes.count,
        keyCount: UInt32(truncatingIfNeeded: key.count), valueCount: UInt32(truncatingIfNeeded: value.count),
        isUnique: isUnique))
    bytes.append(key)
    bytes.append(value)
  }

  private func key(_ entry: Entry) -> Bytes { bytes.bytes[entry.offset..<entry.offset + Int(entry.keyCount)] }

  /// Deletes what was collected, and forgets it.
  func erase(_ transaction: Transaction) throws(SQLError) {
    var meter = StopMeter()
    for entry in entries {
      try meter.spend(64)
      try sqlErrors { () throws(TransactionError) in
        unsafe try transaction.deleteUnshared(key(entry).buffer)
        try transaction.makeRoom()
      }
    }
    entries.removeAll(keepingCapacity: true)
    bytes.removeAll()
  }

  /// Puts what was collected, and forgets it.
  ///
  /// - Parameter duplicate: makes the error for a key that is there already, of the key and the value that were refused.
  func write(_ transaction: Transaction, _ duplicate: (Bytes, Bytes) throws(SQLError) -> SQLError) throws(SQLError) {
    let sorted = try RowOrder.sorted(keys: entries.lazy.map(key)).map { entries[Int($0)] }
    var meter = StopMeter()
    for (place, entry) in sorted.enumerated() {
      try meter.spend(64)
      unsafe prefetch(address: key(sorted[min(place + 8, sorted.count - 1)]).start)
      let key = key(entry)
      let end = entry.offset + Int(entry.keyCount)
      let value = bytes.bytes[end..<end + Int(entry.valueCount)]
      let isNew = try sqlErrors { () throws(TransactionError) in
        if entry.isUnique { return unsafe try transaction.insertUnshared(key.buffer, value.buffer) }
        unsafe try transaction.putUnshared(key.buffer, value.buffer)
        return true
      }
      guard isNew else { throw try duplicate(key, value) }
      try sqlErrors { () throws(TransactionError) in try transaction.makeRoom() }
    }
    entries.removeAll(keepingCapacity: true)
    bytes.removeAll()
  }
}
