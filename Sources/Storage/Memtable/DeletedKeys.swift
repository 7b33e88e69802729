internal import Encoding

/// Which keys of a memtable's leaf have a deletion as their newest entry. Scans pass those without a look at their entries, each
/// of which would be a cache miss.
struct DeletedKeys {
  var bits: UInt64 = 0
  /// No deletion among them is newer.
  var newest = Version.zero

  /// How many keys in a row, from `index` on, are known to be deleted in `snapshot`.
  @inline(__always)
  func run(from index: Int, at snapshot: Version) -> Int {
    newest <= snapshot ? (~(bits >> index)).trailingZeroBitCount : 0
  }

  @inline(__always)
  func contains(_ index: Int) -> Bool { bits &>> index & 1 != 0 }

  /// The key at `index` has a new entry.
  @inline(__always)
  mutating func note(_ kind: EntryKind, _ version: Version, at index: Int) {
    guard kind == .delete else { return bits &= ~(1 &<< index) }
    bits |= 1 &<< index
    newest = max(newest, version)
  }

  /// A key comes in at `index`.
  @inline(__always)
  mutating func insert(_ kind: EntryKind, _ version: Version, at index: Int) {
    bits = prefix(index).bits | dropFirst(index).bits << (index &+ 1)
    note(kind, version, at: index)
  }

  @inline(__always)
  func prefix(_ count: Int) -> DeletedKeys { DeletedKeys(bits: bits & ~(.max << count), newest: newest) }

  @inline(__always)
  func dropFirst(_ count: Int) -> DeletedKeys { DeletedKeys(bits: bits >> count, newest: newest) }
}
