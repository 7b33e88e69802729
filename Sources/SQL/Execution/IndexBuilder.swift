internal import Platform
internal import Syntax
internal import Transactions
internal import Values

// The entries of an index that is being built, or the rows of a table that is written anew. They come in the order of the old
// table, and each would go to another place of the write set, and later of the memtable: a few cache misses each. So they are
// collected, sorted and then put in order.
//
//   entries ─▶ chunk ─ sorted ─┬───────────────────────────────────┬─▶ pieces ─▶ the write set, or staged at once
//                              └─▶ runs in a temporary file ─ merged ┘
//
// 1. What would outgrow the transaction's memory is staged without going through the write set.
// 2. What outgrows a chunk waits in the file: tables that are written in one order need no compaction, and no unique key is looked
//    for among those before. Where the file, the disk or the memory for the merge is full, what it has is put, and another begins.
// 3. Entries that come in their order are not sorted and need no file; from the second chunk on, chunks are small.
// 4. A chunk becomes a run on another thread, while the next one is filled.

/// Collects the entries of a new index, and puts them in key order.
@safe
final class IndexBuilder {
  /// Makes the error for a key that is there already, of the key and the value that were refused.
  typealias Duplicate = (Bytes, Bytes) throws(SQLError) -> SQLError

  private let session: SQLSession
  private let transaction: Transaction
  /// Of entries and their bytes. Growing takes up to thrice the bytes.
  private let chunkBytes: Int
  /// From so much on it `isFull`.
  private var limitBytes: Int
  private var chunk = EntryChunk()
  private var spilled: SpilledEntries?
  /// Whether the entries of each chunk before this one have come in the order of their keys.
  private var wasOrdered = true
  /// The sizes of all chunks that were full.
  private var passedBytes = 0
  private var isLarge = false
  private var longestKeyCount = 0

  /// - Parameter count: how many are at work together, and share the memory.
  init(oneOf count: Int, _ runner: DefinitionRunner) {
    (session, transaction) = (runner.session, runner.transaction)
    let staging = session.database.manager.options.stagingSizeBytes
    chunkBytes = min(3 * staging, ProcessMemory.limit / 24) / count
    limitBytes = min(staging, 2 * chunkBytes / 3)
  }

  /// Whether it is time to `makeRoom`.
  var isFull: Bool { chunk.sizeBytes >= limitBytes }

  /// Adds a row, or an entry whose key no other row may have.
  func add(unique key: Bytes, _ value: Bytes) { add(key, value, deciding: key.count, isUnique: true) }

  /// Adds an entry whose key ends with its row's. Rows come in their order and sorting keeps it, so that part need not be sorted by.
  func add(_ key: Bytes, _ value: Bytes, ofRow rowKey: Bytes) {
    add(key, value, deciding: key.count - (rowKey.count - KeySpace.prefixLength), isUnique: false)
  }

  @inline(__always)
  private func add(_ key: Bytes, _ value: Bytes, deciding: Int, isUnique: Bool) {
    longestKeyCount = max(longestKeyCount, key.count)
    chunk.add(key, value, deciding: deciding, isUnique: isUnique)
  }

  /// Deletes what was collected, and forgets it.
  func erase() throws(SQLError) {
    var meter = StopMeter()
    for place in 0..<chunk.count {
      try meter.spend(64)
      try sqlErrors { () throws(TransactionError) in
        unsafe try transaction.deleteUnshared(chunk[place].key)
        try transaction.makeRoom()
      }
    }
    chunk.removeAll()
  }

  /// Sees to it that more can be added. `finish` must follow.
  func makeRoom(_ duplicate: Duplicate) throws(SQLError) {
    isLarge = true
    wasOrdered = wasOrdered && chunk.isOrdered
    if wasOrdered {
      limitBytes = min(4 * EntryChunk.pieceSizeBytes, chunkBytes)
      return try putChunk(duplicate)
    }
    // Two are in memory, of which only one is being sorted. Nothing goes on beside the sorting of the last, so that is to be a
    // small part of all.
    limitBytes = min(2 * chunkBytes / 3, max(chunkBytes / 4, (passedBytes + chunk.sizeBytes) / 4))
    guard isFull else { return }
    let size = chunk.sizeBytes
    if try spill() { return passedBytes += size }
    try putSpilled(duplicate)
    if spilled == nil, let file = try? session.temporaryFile() { spilled = SpilledEntries(file) }
    if try spill() { return passedBytes += size }
    // Without a file, the larger chunks are, the less their tables overlap.
    limitBytes = 2 * chunkBytes / 3
    if isFull { try putChunk(duplicate) }
  }

  /// Puts all that was collected. Nothing may be added afterwards.
  func finish(_ duplicate: Duplicate) throws(SQLError) {
    // The write set takes more room than the chunk, and would be staged when it has nearly all.
    if 4 * chunk.sizeBytes >= 3 * session.database.manager.options.stagingSizeBytes { isLarge = true }
    if try !spill() { try putChunk(duplicate) }
    // The merge gets its memory.
    chunk = EntryChunk()
    try putSpilled(duplicate)
  }

  /// False where there is no room for another run.
  private func spill() throws(SQLError) -> Bool {
    let window = max(min(32 << 10, chunkBytes / 64), chunk.longestCount)
    guard let spilled, chunk.count > 0, spilled.mergeSizeBytes + window <= chunkBytes,
      spilled.hasRoom(for: chunk.packedSizeBytes, spareSizeBytes: session.database.manager.spareSizeBytes)
    else { return false }
    try spilled.addRun(taking: &chunk, windowSizeBytes: window)
    return true
  }

  private func putChunk(_ duplicate: Duplicate) throws(SQLError) {
    try chunk.forEachPiece { (piece) throws(SQLError) in try put(piece, duplicate) }
    chunk.removeAll()
  }

  private func putSpilled(_ duplicate: Duplicate) throws(SQLError) {
    guard spilled?.isEmpty == false, let spilled = spilled.take() else { return }
    var piece = ByteBuffer(capacity: EntryChunk.pieceSizeBytes)
    unsafe try spilled.merge { (entry) throws(SQLError) in
      unsafe try EntryChunk.append(entry, to: &piece) { (piece) throws(SQLError) in try put(piece, duplicate) }
    }
    try put(piece.bytes, duplicate)
  }

  private func put(_ piece: Bytes, _ duplicate: Duplicate) throws(SQLError) {
    try session.checkInterrupt()
    let isStaged = isLarge && longestKeyCount <= Transaction.longestStagedKeySizeBytes
    let refused = unsafe try sqlErrors { () throws(TransactionError) in
      unsafe try transaction.putUnshared(PackedPuts(piece.buffer), isStaged: isStaged)
    }
    if let refused = unsafe refused { throw unsafe try duplicate(Bytes(refused.key), Bytes(refused.value)) }
  }
}
