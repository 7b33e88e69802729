internal import Encoding

// How much room a range of keys takes: what people ask who look for what fills their disk.
//
// In tables it is the distance between the blocks where the range begins and ends, compressed, with old versions and deletions
// as long as they are kept. Entries in memtables are counted one by one, and so is a range of few blocks: neighbours share them.

extension Engine {
  /// Up to here a range is counted entry by entry.
  private static let smallSizeBytes: UInt64 = 64 << 10

  /// The bytes that the entries of `range` take, about.
  package func sizeBytes(of range: KeyRange) throws(StorageError) -> UInt64 {
    let state = states.current
    if range == .all { return state.memtableSizeBytes + state.tables.sizeBytes }
    var size = try state.sizeBytes(of: range)
    for interval in state.staged.joined() {
      let upper = range.upper.map { interval.range.lower + $0 } ?? interval.range.upper
      size += try state.sizeBytes(of: KeyRange(lower: interval.range.lower + range.lower, upper: upper))
    }
    guard size < Self.smallSizeBytes else { return size }
    let cursor = try state.openRange(range, at: .latest, .forward, cacheUse: .fill)
    var counted: UInt64 = 0
    while counted < Self.smallSizeBytes, try cursor.next() {
      counted += UInt64(unsafe cursor.key.count + cursor.value.count)
    }
    return counted
  }
}

extension ReadState {
  var memtableSizeBytes: UInt64 { memtables.reduce(0) { $0 + ($1.count > 0 ? UInt64($1.usedBytes) : 0) } }

  fileprivate func sizeBytes(of range: KeyRange) throws(StorageError) -> UInt64 {
    var size = try tables.sizeBytes(of: range)
    let lower = OwnedBytes(range.lower)
    let upper = range.upper.map { OwnedBytes($0) }
    for memtable in memtables where memtable.count > 0 {
      let cursor = MemtableCursor(memtable)
      unsafe cursor.seek(lower.bytes, .latest)
      while cursor.isValid {
        if let upper, unsafe compareKeys(cursor.key, upper.bytes) >= 0 { break }
        size += UInt64(unsafe cursor.key.count + cursor.value.count)
        cursor.next()
      }
    }
    return size
  }
}
