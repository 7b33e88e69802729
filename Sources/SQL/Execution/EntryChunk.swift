internal import Encoding
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// Entries of an index, or rows of a table, in memory: collected as they come, and handed on in the order of their keys.
@safe
struct EntryChunk: ~Copyable {
  private struct Entry {
    let offset: Int
    /// So much of the key decides its place.
    let decidingCount: Int
  }

  /// What an entry counts for beside its bytes: as much as in the write set, and more than in sorting.
  private static var entrySizeBytes: Int { 72 }
  /// What is handed on at once. With their marks, short entries are then one part of a large transaction.
  static var pieceSizeBytes: Int { 512 << 10 }

  private var entries: [Entry] = []
  /// `PackedPut`s, in the order in which they came.
  private var bytes = ByteBuffer()
  /// Whether they have come in the order of their keys.
  private(set) var isOrdered = true
  /// The bytes of the longest.
  private(set) var longestCount = 0

  var count: Int { entries.count }
  var packedSizeBytes: Int { bytes.count }
  var sizeBytes: Int { bytes.count + entries.count * Self.entrySizeBytes }

  subscript(place: Int) -> PackedPut { unsafe PackedPut(at: bytes.bytes.start + entries[place].offset) }

  @inline(__always)
  mutating func add(_ key: Bytes, _ value: Bytes, deciding: Int, isUnique: Bool) {
    if isOrdered, count > 0 { isOrdered = unsafe Bytes(self[count - 1].key).compare(key) <= 0 }
    let size = unsafe PackedPut.headSizeBytes + key.count + value.count
    longestCount = max(longestCount, size)
    entries.append(Entry(offset: bytes.count, decidingCount: deciding))
    var output = unsafe RawWriter(bytes.extend(by: size))
    unsafe output.append(integer: PackedPut.head(keyCount: key.count, valueCount: value.count, isUnique: isUnique))
    unsafe output.append(few: key.buffer)
    unsafe output.append(few: value.buffer)
  }

  /// The memory stays.
  mutating func removeAll() {
    entries.removeAll(keepingCapacity: true)
    bytes.removeAll()
    (isOrdered, longestCount) = (true, 0)
  }

  /// Hands on all in their order, in pieces.
  func forEachPiece(_ take: (Bytes) throws(SQLError) -> Void) throws(SQLError) {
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

  /// Adds an entry to a piece, which is taken first if it has no room.
  @inline(__always)
  static func append(_ entry: PackedPut, to piece: inout ByteBuffer, _ take: (Bytes) throws(SQLError) -> Void)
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
}
