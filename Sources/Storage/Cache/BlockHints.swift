internal import Synchronization

/// Where the data blocks of a cached index leaf were last found in memory.
///
/// A point read waits for memory three times in a row: for the leaf's entry, for the cache's bucket, for the block. With a hint it
/// asks for the block while it waits for the other two. Nothing is ever read through a hint, so one may be out of date.
///
/// Each is the distance from the leaf in units of 128 bytes, at which all blocks begin; 0 for none. They lie behind the leaf's bytes.
@unsafe
struct BlockHints {
  /// Less than nearly all entries of a leaf take. Their number is not known before the leaf is unpacked into its memory.
  private static let entrySizeBytes = 56
  private static let unitShift = 7

  private let leaf: Int
  private let distances: UnsafeMutablePointer<Atomic<Int32>>
  private let count: Int

  /// Where they end, from the first of a leaf's `sizeBytes`.
  static func end(_ sizeBytes: Int) -> Int { unsafe start(sizeBytes) + sizeBytes / entrySizeBytes * 4 }

  @inline(__always)
  private static func start(_ sizeBytes: Int) -> Int { (sizeBytes &+ 3) & ~3 }

  /// None where the block has no room for them.
  @inline(__always)
  init(of block: UnsafeMutablePointer<CachedBlock>) {
    let sizeBytes = unsafe block.pointee.sizeBytes
    unsafe leaf = Int(bitPattern: block)
    unsafe distances = unsafe (block.bytes + Self.start(sizeBytes)).assumingMemoryBound(to: Atomic<Int32>.self)
    unsafe count = unsafe block.pointee.hasHints ? sizeBytes / Self.entrySizeBytes : 0
  }

  /// Before the block is shared.
  func clear() {
    for entry in unsafe 0..<count { unsafe (distances + entry).initialize(to: Atomic(0)) }
  }

  /// Where the block of this entry was; it may be another's memory by now, or nobody's.
  @inline(__always)
  subscript(entry: Int) -> UnsafeRawPointer? {
    guard unsafe entry >= 0 && entry < count else { return nil }
    let distance = Int(unsafe distances[entry].load(ordering: .relaxed))
    return unsafe distance == 0 ? nil : UnsafeRawPointer(bitPattern: leaf &+ distance << Self.unitShift)
  }

  /// Writes only what has changed: all readers share these lines.
  @inline(__always)
  func note(_ block: UnsafeMutablePointer<CachedBlock>, at entry: Int) {
    guard unsafe entry >= 0 && entry < count else { return }
    let distance = unsafe Int32(exactly: (Int(bitPattern: block) &- leaf) >> Self.unitShift) ?? 0
    if unsafe distances[entry].load(ordering: .relaxed) != distance {
      unsafe distances[entry].store(distance, ordering: .relaxed)
    }
  }
}
