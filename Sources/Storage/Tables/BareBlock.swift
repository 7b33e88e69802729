internal import Encoding

// A cursor learns that its range has ended from the first entry beyond it, in every run. Where that entry has a value of
// megabytes, which the cache does not take, each short scan beside it would read and unpack it again.
//
// So who has read a large block leaves it in the cache *bare*: the same keys, versions and kinds, without values. A cursor takes
// that in the block's place where none of its keys lies in the cursor's range: it moves as it would have, and nobody asks for values
// out there.

/// The range that a cursor is in at present; the bytes change when it begins another.
package struct CursorBounds {
  let lower: OwnedBytes
  let upper: OwnedBytes?

  package init(_ range: KeyRange) {
    lower = OwnedBytes(range.lower)
    upper = range.upper.map { OwnedBytes($0) }
  }

  fileprivate func contains(_ key: UnsafeRawBufferPointer) -> Bool {
    unsafe compareKeys(key, lower.bytes) >= 0 && upper.map { unsafe compareKeys(key, $0.bytes) < 0 } ?? true
  }
}

extension Table {
  /// Smaller blocks are soon read, and mostly cached.
  private static let leastBaredSizeBytes = 32 << 10

  /// Where the cache has a block's bare form: no block begins there.
  private static func bare(_ handle: BlockHandle) -> BlockHandle {
    BlockHandle(offset: handle.offset + 1, sizeBytes: handle.sizeBytes, hash: handle.hash)
  }

  /// The bare form of a data block, if it is cached and has no key within `bounds`.
  func pinnedBare(_ handle: BlockHandle, outside bounds: CursorBounds) -> BlockPin? {
    guard let pin = pinnedFromCache(Self.bare(handle)) else { return nil }
    var isWithin = false
    let isSound = unsafe pin.view?.forEachEntry { key, _, _, _ in
      if unsafe bounds.contains(key) { isWithin = true }
    }
    guard isSound == true, !isWithin else { return nil }
    return pin
  }

  /// Leaves a data block that was just read in the cache bare, if it is large.
  @inline(__always)
  func keepBare(_ pin: borrowing BlockPin, _ handle: BlockHandle) {
    // A read gives a block, or throws.
    if unsafe pin.block.unsafelyUnwrapped.pointee.sizeBytes >= Self.leastBaredSizeBytes { cacheBare(pin, handle) }
  }

  @inline(never)
  private func cacheBare(_ pin: borrowing BlockPin, _ handle: BlockHandle) {
    var builder = BlockBuilder(restartInterval: 1)
    let isSound = unsafe pin.view?.forEachEntry { key, version, kind, _ in
      unsafe builder.add(
        key, version: version.rawValue, isDelete: kind == .delete, value: UnsafeRawBufferPointer(start: nil, count: 0))
    }
    guard isSound == true, !builder.isEmpty else { return }
    var bytes = ByteWriter()
    builder.finish(into: &bytes)
    let block = unsafe CachedBlock.allocate(
      table: number, offset: Self.bare(handle).offset, sizeBytes: bytes.count, in: cache.memory)
    unsafe UnsafeMutableRawBufferPointer(start: block.bytes, count: bytes.count).copyBytes(from: bytes.bytes)
    unsafe cache.insert(block, isMiss: false)
    unsafe block.release()
  }
}

extension BlockPin {
  fileprivate var view: BlockView? {
    unsafe block.flatMap { unsafe BlockView($0.bytes, count: $0.pointee.sizeBytes) }
  }
}
