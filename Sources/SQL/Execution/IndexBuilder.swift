internal import Encoding
internal import Platform
internal import Storage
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

/// Collects the entries of a new index, and puts them in key order.
@safe
final class IndexBuilder {
  private struct Entry {
    let offset: Int
    /// So much of the key decides its place.
    let decidingCount: Int
  }

  /// Makes the error for a key that is there already, of the key and the value that were refused.
  typealias Duplicate = (Bytes, Bytes) throws(SQLError) -> SQLError

  /// What an entry counts for beside its bytes: as much as in the write set, and more than in sorting.
  private static let entrySizeBytes = 72
  /// What is handed on at once. With their marks, short entries are then one part of a large transaction.
  private static let pieceSizeBytes = 512 << 10

  private let session: SQLSession
  private let transaction: Transaction
  /// Of entries and their bytes. Growing takes up to thrice the bytes.
  private let chunkBytes: Int
  /// From so much on it `isFull`.
  private var limitBytes: Int
  private var entries: [Entry] = []
  /// `PackedPut`s, in the order in which they came.
  private var bytes = ByteBuffer(capacity: 1 << 16)
  private var spilled: SpilledEntries?
  /// Whether those of each chunk have come in the order of their keys, and whether it was ever full.
  private var (isOrdered, isLarge) = (true, false)
  /// Of all keys, and of the chunk's entries.
  private var (longestKeyCount, longestCount) = (0, 0)

  /// - Parameter count: how many are at work together, and share the memory.
  init(oneOf count: Int, _ runner: DefinitionRunner) {
    (session, transaction) = (runner.session, runner.transaction)
    let staging = session.database.manager.options.stagingSizeBytes
    chunkBytes = min(3 * staging, ProcessMemory.limit / 24) / count
    limitBytes = min(staging, chunkBytes)
  }

  private var sizeBytes: Int { bytes.count + entries.count * Self.entrySizeBytes }
  /// Whether it is time to `makeRoom`.
  var isFull: Bool { sizeBytes >= limitBytes }

  /// Adds a row, or an entry whose key no other row may have.
  func add(unique key: Bytes, _ value: Bytes) { add(key, value, deciding: key.count, isUnique: true) }

  /// Adds an entry whose key ends with its row's. Rows come in their order and sorting keeps it, so that part need not be sorted by.
  func add(_ key: Bytes, _ value: Bytes, ofRow rowKey: Bytes) {
    add(key, value, deciding: key.count - (rowKey.count - KeySpace.prefixLength), isUnique: false)
  }

  @inline(__always)
  private func add(_ key: Bytes, _ value: Bytes, deciding: Int, isUnique: Bool) {
    if isOrdered, let last = entries.last { isOrdered = unsafe Bytes(packed(last).key).compare(key) <= 0 }
    let size = unsafe PackedPut.headSizeBytes + key.count + value.count
    (longestKeyCount, longestCount) = (max(longestKeyCount, key.count), max(longestCount, size))
    entries.append(Entry(offset: bytes.count, decidingCount: deciding))
    var output = unsafe RawWriter(bytes.extend(by: size))
    unsafe output.append(integer: PackedPut.head(keyCount: key.count, valueCount: value.count, isUnique: isUnique))
    unsafe output.append(few: key.buffer)
    unsafe output.append(few: value.buffer)
  }

  private func packed(_ entry: Entry) -> PackedPut { unsafe PackedPut(at: bytes.bytes.start + entry.offset) }

  private func forget() {
    entries.removeAll(keepingCapacity: true)
    bytes.removeAll()
    longestCount = 0
  }

  /// Deletes what was collected, and forgets it.
  func erase() throws(SQLError) {
    var meter = StopMeter()
    for entry in entries {
      try meter.spend(64)
      try sqlErrors { () throws(TransactionError) in
        unsafe try transaction.deleteUnshared(packed(entry).key)
        try transaction.makeRoom()
      }
    }
    forget()
  }

  /// Sees to it that more can be added. `finish` must follow.
  func makeRoom(_ duplicate: Duplicate) throws(SQLError) {
    isLarge = true
    limitBytes = isOrdered ? min(4 * Self.pieceSizeBytes, chunkBytes) : chunkBytes
    guard isFull else { return }
    if !isOrdered {
      if try spill() { return }
      try putSpilled(duplicate)
      if spilled == nil, let file = try? session.temporaryFile() { spilled = SpilledEntries(file) }
      if try spill() { return }
    }
    try takeChunk { (piece) throws(SQLError) in try put(piece, duplicate) }
  }

  /// Puts all that was collected. Nothing may be added afterwards.
  func finish(_ duplicate: Duplicate) throws(SQLError) {
    // The write set takes more room than the chunk, and would be staged when it has nearly all.
    if 4 * sizeBytes >= 3 * session.database.manager.options.stagingSizeBytes { isLarge = true }
    if try !spill() { try takeChunk { (piece) throws(SQLError) in try put(piece, duplicate) } }
    // The merge gets its memory.
    entries = []
    bytes = ByteBuffer(capacity: 0)
    try putSpilled(duplicate)
  }

  /// False where there is no room for another run.
  private func spill() throws(SQLError) -> Bool {
    let window = max(min(32 << 10, chunkBytes / 64), longestCount)
    guard let spilled, !entries.isEmpty, spilled.mergeSizeBytes + window <= chunkBytes,
      spilled.hasRoom(for: bytes.count, spareSizeBytes: session.database.manager.spareSizeBytes)
    else { return false }
    try takeChunk(spilled.append)
    spilled.endRun(windowSizeBytes: window)
    return true
  }

  /// Hands on what is in memory in its order, and forgets it.
  private func takeChunk(_ take: (Bytes) throws(SQLError) -> Void) throws(SQLError) {
    let start = unsafe bytes.bytes.start
    let keys = entries.lazy.map {
      unsafe Bytes(start: start + $0.offset + PackedPut.headSizeBytes, count: $0.decidingCount)
    }
    let offsets = try isOrdered ? entries.map(\.offset) : self.offsets(at: RowOrder.sorted(keys: keys))
    var piece = ByteBuffer(capacity: min(bytes.count, Self.pieceSizeBytes))
    for place in offsets.indices {
      // Half of the short ones lie in two lines.
      let ahead = unsafe start + offsets[min(place + 12, offsets.count - 1)]
      unsafe prefetch(address: ahead)
      unsafe prefetch(address: ahead + 48)
      unsafe try Self.append(PackedPut(at: start + offsets[place]), to: &piece, take)
    }
    try take(piece.bytes)
    forget()
  }

  /// A loop with nothing else in it: the entries lie far apart, and the processor waits for many at once.
  private func offsets(at places: [Int32]) -> [Int] {
    unsafe Array(unsafeUninitializedCapacity: places.count) { [entries] memory, count in
      let offsets = unsafe memory
      for index in places.indices {
        unsafe offsets.initializeElement(at: index, to: entries[Int(places[index])].offset)
      }
      count = places.count
    }
  }

  private func putSpilled(_ duplicate: Duplicate) throws(SQLError) {
    guard spilled?.isEmpty == false, let spilled = spilled.take() else { return }
    var piece = ByteBuffer(capacity: Self.pieceSizeBytes)
    unsafe try spilled.merge { (entry) throws(SQLError) in
      unsafe try Self.append(entry, to: &piece) { (piece) throws(SQLError) in try put(piece, duplicate) }
    }
    try put(piece.bytes, duplicate)
  }

  @inline(__always)
  private static func append(_ entry: PackedPut, to piece: inout ByteBuffer, _ take: (Bytes) throws(SQLError) -> Void)
    throws(SQLError)
  {
    let bytes = unsafe Bytes(entry.bytes)
    if piece.count + bytes.count > pieceSizeBytes {
      try take(piece.bytes)
      piece.removeAll()
    }
    // A long row is not copied.
    guard bytes.count <= pieceSizeBytes else { return try take(bytes) }
    var output = unsafe RawWriter(piece.extend(by: bytes.count))
    unsafe output.append(few: bytes.buffer)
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
