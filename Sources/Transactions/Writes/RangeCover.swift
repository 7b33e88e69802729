internal import Encoding
internal import Storage

/// The union of a transaction's range deletions, also of those that were undone: disjoint intervals in order. A migration drops
/// hundreds of tables and indexes, and reads none of them afterwards: this spares its other reads the list of them all.
@unsafe
struct RangeCover {
  /// Their bounds lie in the transaction's arena.
  private var parts = unsafe RawList<RangeDeletion>()

  init() {}

  /// The place of the first part that ends behind `key`.
  private func first(endingAfter key: UnsafeRawBufferPointer) -> Int {
    var (low, high) = unsafe (0, parts.count)
    while low < high {
      let middle = (low + high) >> 1
      if unsafe compareKeys(parts[middle].endBytes, key) <= 0 { low = middle + 1 } else { high = middle }
    }
    return low
  }

  func contains(_ key: UnsafeRawBufferPointer) -> Bool {
    let place = unsafe first(endingAfter: key)
    return unsafe place < parts.count && parts[place].contains(key)
  }

  func overlaps(_ range: KeyRange) -> Bool {
    let place = unsafe range.lower.withUnsafeBytes { unsafe first(endingAfter: $0) }
    guard unsafe place < parts.count else { return false }
    return unsafe range.upper?.withUnsafeBytes { unsafe compareKeys(parts[place].startBytes, $0) < 0 } ?? true
  }

  mutating func add(_ range: RangeDeletion) {
    var whole = unsafe range
    let place = unsafe first(endingAfter: range.startBytes)
    while unsafe place < parts.count && compareKeys(parts[place].startBytes, whole.endBytes) < 0 {
      let part = unsafe parts[place]
      if unsafe compareKeys(part.startBytes, whole.startBytes) < 0 {
        unsafe (whole.start, whole.startCount) = unsafe (part.start, part.startCount)
      }
      if unsafe compareKeys(part.endBytes, whole.endBytes) > 0 {
        unsafe (whole.end, whole.endCount) = unsafe (part.end, part.endCount)
      }
      unsafe parts.remove(at: place)
    }
    unsafe parts.insert(whole, at: place)
  }

  mutating func free() { unsafe parts.free() }
}
