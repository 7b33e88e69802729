internal import Encoding
internal import Glibc

// An entry of a memtable, written once and then never changed; at a multiple of 8 bytes in the arena.
//
//   offset  size  field
//   -8      4     the next older entry of the key                       } only where there is one:
//   -4      4     the entry 2^rank - 1 places further down that chain   } rank > 0
//   0       8     version << 8 | rank << 2 | kind        (host order: this never leaves memory)
//   8       4     k, the length of the key
//   12      4     v, the length of the value
//   16      k     key
//   16+k    v     value
//
// The tree has the newest entry of each key, so that who reads the present does not pay for how often a key was written. Who
// reads the past goes down the chain in O(log n) steps: two jumps of the same length in a row are spanned by the next entry's
// (Myers, "An applicative random-access stack", 1983).

/// Where an entry's parts are.
enum RecordLayout {
  static let headSizeBytes = 16
  static let linksSizeBytes = 8
}

/// A view of an entry in an arena.
@unsafe
struct MemtableRecord {
  let address: UnsafeRawPointer

  @inline(__always)
  init(_ address: UnsafeRawPointer) { unsafe self.address = address }

  @inline(__always)
  init(_ base: UnsafeMutableRawPointer, _ offset: UInt32) {
    unsafe address = UnsafeRawPointer(arenaAddress(base, offset))
  }

  @inline(__always) private var word: UInt64 { unsafe address.load(as: UInt64.self) }
  @inline(__always) var version: Version { unsafe Version(word >> 8) }
  @inline(__always) var kind: EntryKind { unsafe word & 3 == 1 ? .put : .delete }
  @inline(__always) var keyCount: Int { unsafe Int(address.load(fromByteOffset: 8, as: UInt32.self)) }
  @inline(__always) var valueCount: Int { unsafe Int(address.load(fromByteOffset: 12, as: UInt32.self)) }

  @inline(__always) var key: UnsafeRawBufferPointer {
    unsafe UnsafeRawBufferPointer(start: address + RecordLayout.headSizeBytes, count: keyCount)
  }

  @inline(__always) var value: UnsafeRawBufferPointer {
    unsafe UnsafeRawBufferPointer(start: address + RecordLayout.headSizeBytes + keyCount, count: valueCount)
  }

  // MARK: The key's older entries

  @inline(__always) private var rank: UInt64 { unsafe word >> 2 & 63 }
  @inline(__always) var hasOlder: Bool { unsafe rank > 0 }
  /// Where the next older entry is; 0: there is none.
  @inline(__always) var older: UInt32 { unsafe hasOlder ? address.load(fromByteOffset: -8, as: UInt32.self) : 0 }
  @inline(__always) private var jump: UInt32 { unsafe address.load(fromByteOffset: -4, as: UInt32.self) }

  /// The last entry of the chain from here that is newer than `version`, as this one is.
  func oldest(newerThan version: Version, _ base: UnsafeMutableRawPointer) -> MemtableRecord {
    var record = unsafe self
    while unsafe record.hasOlder {
      let near = unsafe MemtableRecord(base, record.older)
      guard unsafe near.version > version else { break }
      let far = unsafe MemtableRecord(base, record.jump)
      unsafe record = unsafe far.version > version ? far : near
    }
    return unsafe record
  }

  /// The last entry of the chain.
  @inline(__always)
  func oldest(_ base: UnsafeMutableRawPointer) -> MemtableRecord {
    var record = unsafe self
    while unsafe record.hasOlder { unsafe record = MemtableRecord(base, record.jump) }
    return unsafe record
  }

  /// The first entry of the chain from here that is not newer than `snapshot`.
  @inline(__always)
  func newest(atMost snapshot: Version, _ base: UnsafeMutableRawPointer) -> MemtableRecord? {
    if unsafe version <= snapshot { return unsafe self }
    let offset = unsafe oldest(newerThan: snapshot, base).older
    return unsafe offset == 0 ? nil : MemtableRecord(base, offset)
  }

  // MARK: Writing

  /// Writes an entry into `arena`, and returns where.
  ///
  /// - Parameter older: the key's entry before it, or 0.
  @inline(__always)
  static func write(
    _ key: UnsafeRawBufferPointer, _ version: Version, _ kind: EntryKind, _ value: UnsafeRawBufferPointer,
    older: UInt32, into arena: Arena
  ) -> UInt32 {
    let links = older == 0 ? 0 : RecordLayout.linksSizeBytes
    let offset = arena.allocate(links + RecordLayout.headSizeBytes + key.count + value.count) + UInt32(links >> 3)
    let address = unsafe arenaAddress(arena.base, offset)
    var word = version.rawValue << 8 | UInt64(kind.rawValue)
    if older != 0 {
      let (jump, rank) = unsafe Self.jump(behind: older, arena.base)
      unsafe address.storeBytes(of: older, toByteOffset: -8, as: UInt32.self)
      unsafe address.storeBytes(of: jump, toByteOffset: -4, as: UInt32.self)
      word |= rank << 2
    }
    unsafe address.storeBytes(of: word, as: UInt64.self)
    unsafe address.storeBytes(of: UInt32(truncatingIfNeeded: key.count), toByteOffset: 8, as: UInt32.self)
    unsafe address.storeBytes(of: UInt32(truncatingIfNeeded: value.count), toByteOffset: 12, as: UInt32.self)
    unsafe memcpy(address + RecordLayout.headSizeBytes, key.baseAddress.unsafelyUnwrapped, key.count)
    if value.count > 0 {
      unsafe memcpy(address + RecordLayout.headSizeBytes + key.count, value.baseAddress.unsafelyUnwrapped, value.count)
    }
    return offset
  }

  /// The jump of the entry that comes after the one at `older`.
  private static func jump(behind older: UInt32, _ base: UnsafeMutableRawPointer) -> (to: UInt32, rank: UInt64) {
    let last = unsafe MemtableRecord(base, older)
    guard unsafe last.hasOlder else { return (older, 1) }
    let far = unsafe MemtableRecord(base, last.jump)
    return unsafe far.rank == last.rank ? (far.jump, far.rank + 1) : (older, 1)
  }

  // MARK: Order

  /// The order of this entry's key relative to `target`, when the first `skip` bytes of both and the eight bytes after them
  /// (missing ones read as zero) are known to be equal.
  @inline(__always)
  func compare(_ target: SeekTarget, skip: Int) -> Int {
    let count = unsafe keyCount
    let common = unsafe min(count, target.key.count)
    if common > skip + 16 {
      let order = unsafe memcmp(
        address + RecordLayout.headSizeBytes + skip + 8, target.key.baseAddress.unsafelyUnwrapped + skip + 8,
        common - skip - 8)
      if order != 0 { return Int(order) }
    } else if common > skip + 8 {
      // In a node that spans tables, a head ends before a row's number does: the last word decides, without a call.
      // Both keys have more than eight bytes here, so an address and that word.
      let own = unsafe (address + RecordLayout.headSizeBytes + (common &- 8)).loadUnaligned(as: UInt64.self)
      let other = unsafe (target.key.baseAddress.unsafelyUnwrapped + (common &- 8)).loadUnaligned(as: UInt64.self)
      if own != other { return own.bigEndian < other.bigEndian ? -1 : 1 }
    }
    // Where one key ends within the eight bytes, the other has zeros there: the shorter comes first.
    return unsafe count - target.key.count
  }

  @inline(__always)
  func hasKey(_ key: UnsafeRawBufferPointer) -> Bool { unsafe keyCount == key.count && compareKeys(self.key, key) == 0 }
}

/// A key that is looked for in the tree.
@unsafe
struct SeekTarget {
  let key: UnsafeRawBufferPointer

  @inline(__always)
  init(_ key: UnsafeRawBufferPointer) { unsafe self.key = key }

  @inline(__always)
  init(_ record: MemtableRecord) { unsafe self.init(record.key) }

  /// The eight bytes of the key after the first `skip`, big endian, missing ones as zero.
  @inline(__always)
  func head(_ skip: Int) -> UInt64 { unsafe keyHead(key, after: skip) }
}
