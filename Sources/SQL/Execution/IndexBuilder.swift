internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// The entries of an index that is being built. Rows come in the order of the table, and each entry would go to another
// place of the write set, and later of the memtable: a few cache misses each. So entries are collected, sorted and then put
// in order.
//
// What outgrows memory is put chunk by chunk. But unique keys would each be looked for among the chunks before, so they wait in
// sorted runs in a temporary file, as far as there is room, and are merged at the end. For others that costs more than it saves.

/// Collects the entries of a new index, and puts them in key order.
@safe
final class IndexBuilder {
  private struct Entry {
    var offset: Int
    var keyCount: UInt32
    var valueCount: UInt32
    var isUnique: Bool
  }

  /// Makes the error for a key that is there already, of the key and the value that were refused.
  typealias Duplicate = (Bytes, Bytes) throws(SQLError) -> SQLError

  private let session: SQLSession
  private let transaction: Transaction
  /// Of entries and their bytes. Growing and sorting take up to thrice as much, beside the write set that they go to.
  private let chunkBytes: Int
  /// What an entry counts for, with its share in sorting.
  private static let entrySizeBytes = 48
  private var entries: [Entry] = []
  private var bytes = ByteBuffer(capacity: 1 << 16)
  /// Rows of key, value, and whether the key is unique.
  private var runs: SpilledRuns?
  /// What a row there has beside the bytes of its key and value.
  private static let rowOverheadBytes = 23
  /// What it takes to read all of them at once.
  private var mergeSizeBytes = 0

  /// - Parameter count: how many are at work together, and share the memory.
  init(oneOf count: Int, _ runner: DefinitionRunner) {
    (session, transaction) = (runner.session, runner.transaction)
    chunkBytes = min(3 * session.database.manager.options.stagingSizeBytes, ProcessMemory.limit / 24) / count
  }

  /// Whether it is time to `makeRoom`.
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

  private func value(_ entry: Entry) -> Bytes {
    let start = entry.offset + Int(entry.keyCount)
    return bytes.bytes[start..<start + Int(entry.valueCount)]
  }

  private func forget() {
    entries.removeAll(keepingCapacity: true)
    bytes.removeAll()
  }

  /// Deletes what was collected, and forgets it.
  func erase() throws(SQLError) {
    var meter = StopMeter()
    for entry in entries {
      try meter.spend(64)
      try sqlErrors { () throws(TransactionError) in
        unsafe try transaction.deleteUnshared(key(entry).buffer)
        try transaction.makeRoom()
      }
    }
    forget()
  }

  /// Takes what was collected out of memory. More is to come, and `finish` must follow.
  func makeRoom(_ duplicate: Duplicate) throws(SQLError) {
    let order = try RowOrder.sorted(keys: entries.lazy.map(key))
    // Entries that come in their order probably go on so.
    if runs == nil, entries.contains(where: \.isUnique), !order.indices.allSatisfy({ order[$0] == $0 }),
      let file = try? session.temporaryFile()
    {
      runs = SpilledRuns(file, [.ofBytes], columns: [0], width: 3)
    }
    if try !spill(order) { try write(order, duplicate) }
  }

  /// Puts all that was collected, and forgets it.
  func finish(_ duplicate: Duplicate) throws(SQLError) {
    let order = try RowOrder.sorted(keys: entries.lazy.map(key))
    try write(try spill(order) ? [] : order, duplicate)
  }

  /// False where there is no room for another run.
  private func spill(_ order: [Int32]) throws(SQLError) -> Bool {
    guard let runs, runs.file.hasRoom(for: bytes.count + entries.count * Self.rowOverheadBytes) else { return false }
    let window = min(32 << 10, chunkBytes / 64)
    let longest = entries.lazy.map { Int($0.keyCount) + Int($0.valueCount) }.max() ?? 0
    // The reader has a copy of its row.
    let need = 2 * (window + longest)
    guard mergeSizeBytes + need <= chunkBytes else { return false }
    try runs.add(count: order.count, windowSizeBytes: window) { place, buffer in
      let entry = entry(at: place, in: order)
      SpilledRuns.encode(3, &buffer) { $0 == 2 ? Value(entry.isUnique) : Value($0 == 0 ? key(entry) : value(entry)) }
    }
    mergeSizeBytes += need
    forget()
    return true
  }

  @inline(__always)
  private func entry(at place: Int, in order: [Int32]) -> Entry {
    let (near, far) = (Int(order[min(place + 8, order.count - 1)]), Int(order[min(place + 16, order.count - 1)]))
    unsafe prefetch(address: key(entries[near]).start)
    unsafe entries.withUnsafeBufferPointer { unsafe prefetch(address: $0.baseAddress?.advanced(by: far)) }
    return entries[Int(order[place])]
  }

  /// Puts what is in memory, and then the runs.
  private func write(_ order: [Int32], _ duplicate: Duplicate) throws(SQLError) {
    var meter = StopMeter()
    func put(_ key: Bytes, _ value: Bytes, isUnique: Bool) throws(SQLError) {
      try meter.spend(64)
      let isNew = try sqlErrors { () throws(TransactionError) in
        if isUnique { return unsafe try transaction.insertUnshared(key.buffer, value.buffer) }
        unsafe try transaction.putUnshared(key.buffer, value.buffer)
        return true
      }
      guard isNew else { throw try duplicate(key, value) }
      try sqlErrors { () throws(TransactionError) in try transaction.makeRoom() }
    }
    for place in order.indices {
      let entry = entry(at: place, in: order)
      try put(key(entry), value(entry), isUnique: entry.isUnique)
    }
    forget()
    guard let runs = runs.take(), runs.count > 0 else { return }
    // The readers get its memory.
    (entries, mergeSizeBytes) = ([], 0)
    bytes = ByteBuffer(capacity: 1 << 16)
    try runs.begin()
    while let row = try runs.next() { try put(row[0].bytes, row[1].bytes, isUnique: row[2].bool) }
  }
}
