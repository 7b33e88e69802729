internal import Encoding
internal import Synchronization

// Reading the tree: see `MemtableNode` for the protocol. `TreeLayout` says where everything begins.

/// Where the tree begins.
enum TreeLayout {
  /// The root's offset: 4 bytes.
  static let root = 64
  /// The versions of the oldest write (all ones when there is none) and the newest: 8 bytes each.
  static let oldestVersion = 72
  static let newestVersion = 80
  /// The address of the current list of range deletions, or 0: 8 bytes.
  static let rangeDeletions = 88
  /// The version of the newest of them, or 0: 8 bytes.
  static let newestRangeDeletion = 96
  /// For keys that begin alike in the last four bits of their first byte, the version of the newest entry, or 0: 8 bytes each.
  /// Every statement asks whether the catalog has changed, which it has not while rows are written.
  private static let spaces = 128
  /// The same for keys that are alike in the last six bits of their fifth byte. There the number of a table or an index ends: who
  /// reads or loads one while only others are written has no search to do.
  private static let subspaces = spaces + 16 * 8
  static let end = subspaces + 64 * 8

  @inline(__always)
  static func space(of key: UnsafeRawBufferPointer) -> Int { spaces + Int((unsafe key.first ?? 0) & 15) * 8 }

  @inline(__always)
  static func subspace(of key: UnsafeRawBufferPointer) -> Int {
    subspace(fifthByte: key.count > 4 ? unsafe key[4] : 0)
  }

  @inline(__always)
  static func subspace(fifthByte: UInt8) -> Int { subspaces + Int(fifthByte & 63) * 8 }
}

/// A view of a memtable's tree for readers; trivial, so that it can be kept in plain memory. Whoever uses it keeps the
/// memtable alive.
@unsafe
struct MemtableTree {
  let base: UnsafeMutableRawPointer

  @inline(__always)
  func node(_ offset: UInt32) -> MemtableNode { unsafe MemtableNode(arenaAddress(base, offset)) }

  @inline(__always)
  var rootOffset: UInt32 { unsafe base.atomic32(TreeLayout.root).pointee.load(ordering: .acquiring) }

  /// The version of the oldest write; the largest number when there is none.
  @inline(__always)
  var oldestVersion: Version {
    unsafe Version(base.atomic64(TreeLayout.oldestVersion).pointee.load(ordering: .acquiring))
  }

  /// The version of the newest write, or zero.
  @inline(__always)
  var newestVersion: Version {
    unsafe Version(base.atomic64(TreeLayout.newestVersion).pointee.load(ordering: .acquiring))
  }

  @inline(__always)
  var hasRangeDeletions: Bool {
    unsafe base.atomic64(TreeLayout.rangeDeletions).pointee.load(ordering: .acquiring) != 0
  }

  /// One TRUNCATE would else have every read of every table search the list, until the next flush.
  @inline(__always)
  func hasRangeDeletions(after version: Version) -> Bool {
    unsafe base.atomic64(TreeLayout.newestRangeDeletion).pointee.load(ordering: .acquiring) > version.rawValue
  }

  /// The current list of range deletions; it lives as long as the memtable.
  var rangeDeletions: RangeDeletionList? {
    let address = unsafe UInt(base.atomic64(TreeLayout.rangeDeletions).pointee.load(ordering: .acquiring))
    guard let pointer = unsafe UnsafeRawPointer(bitPattern: address) else { return nil }
    return unsafe Unmanaged<RangeDeletionList>.fromOpaque(pointer).takeUnretainedValue()
  }

  /// The leaf where `target` belongs (with `leftmost`: where what precedes it ends) and its version, or nil when the
  /// writer was in the way.
  ///
  /// - Parameter level: that of a node above the leaf, which is wanted instead if there is one.
  @inline(__always)
  func descend(_ target: SeekTarget, leftmost: Bool, to level: UInt32 = 0) -> (leaf: MemtableNode, version: UInt64)? {
    let root = unsafe rootOffset
    var node = unsafe self.node(root)
    var version = unsafe node.stableVersion()
    // A root that was split between the two loads is only a part of the tree.
    guard unsafe rootOffset == root else { return nil }
    while unsafe node.level > level {
      let index = unsafe node.keys(before: target, orEqual: !leftmost, base)
      let child = unsafe self.node(node.child(index))
      unsafe child.prefetch()
      let childVersion = unsafe child.stableVersion()
      guard unsafe node.isUnchanged(version) else { return nil }
      unsafe node = unsafe child
      version = childVersion
    }
    return unsafe (node, version)
  }

  /// The newest entry of the one key that may be `target`; or 0. O(log n).
  @inline(__always)
  private func candidate(for target: SeekTarget) -> UInt32 {
    while true {
      guard let (leaf, version) = unsafe descend(target, leftmost: false) else { continue }
      if let record = unsafe candidate(for: target, in: leaf, version) { return record }
    }
  }

  /// The same in its leaf; nil where the writer has changed that since `version`.
  @inline(__always)
  func candidate(for target: SeekTarget, in leaf: MemtableNode, _ version: UInt64) -> UInt32? {
    let index = unsafe leaf.keys(before: target, orEqual: false, base)
    // The head tells that a key is missing: its neighbour's entry would be one more wait for memory.
    let record = unsafe index < leaf.count && leaf.head(index) == target.head(leaf.skip) ? leaf.record(index) : 0
    return unsafe leaf.isUnchanged(version) ? record : nil
  }

  /// The newest entry of `key` that is not newer than `snapshot`. One at or below `floor` may be missed.
  @inline(__always)
  func get(_ key: UnsafeRawBufferPointer, _ snapshot: Version, after floor: Version = .zero) -> MemtableRecord? {
    guard unsafe base.atomic64(TreeLayout.space(of: key)).pointee.load(ordering: .acquiring) > floor.rawValue,
      unsafe base.atomic64(TreeLayout.subspace(of: key)).pointee.load(ordering: .acquiring) > floor.rawValue
    else { return nil }
    return unsafe newest(of: key, at: candidate(for: SeekTarget(key)), snapshot)
  }

  /// The same from what `candidate(for:)` has found.
  @inline(__always)
  func newest(of key: UnsafeRawBufferPointer, at offset: UInt32, _ snapshot: Version) -> MemtableRecord? {
    guard offset != 0 else { return nil }
    let record = unsafe MemtableRecord(base, offset)
    return unsafe record.hasKey(key) ? record.newest(atMost: snapshot, base) : nil
  }

  /// False where no key has any of the stems.
  func mayHave(_ stems: StemInterval) -> Bool {
    guard let byte = stems.onlyLastByte else { return true }
    return unsafe base.atomic64(TreeLayout.subspace(fifthByte: byte)).pointee.load(ordering: .acquiring) > 0
  }
}
