package import Encoding

/// Puts a block together (format: `Block.swift`); the memory is kept between blocks.
///
/// Entries arrive in internal order; the builder does not check that (`TableBuilder` does).
package struct BlockBuilder: ~Copyable {
  private let firstKey = OwnedBytes()
  /// Stays when its block is finished.
  let lastKey = OwnedBytes()
  private var untilRestart = 0
  private var restartCount = 0
  private let restartInterval: Int
  /// Entries keep their versions relative to the smallest, which is known only at the end. Until then they are here: each a
  /// `Head`, the key's rest and the value.
  private var pending = OwnedBytes()
  private(set) var count = 0
  /// About what `finish` will return.
  private(set) var estimatedSizeBytes = unsafe BlockView.fixedSizeBytes

  private struct Head: BitwiseCopyable {
    var version: UInt64
    var sharedAndKind: UInt32
    var unshared: UInt32
    var valueLength: UInt32
  }

  private(set) var minimumVersion = UInt64.max
  private(set) var maximumVersion: UInt64 = 0

  package init(restartInterval: Int) {
    precondition(restartInterval > 0)
    self.restartInterval = restartInterval
  }

  var isEmpty: Bool { count == 0 }

  /// Keys and values are no longer than those of a `WriteBatch`.
  package mutating func add(
    _ key: UnsafeRawBufferPointer, version: UInt64, isDelete: Bool, value: UnsafeRawBufferPointer
  ) {
    unsafe add(key, sharing: lastKey.sharedCount(key), version: version, isDelete: isDelete, value: value)
  }

  /// - Parameter shared: how many first bytes it has in common with `lastKey`.
  @inline(__always)
  mutating func add(
    _ key: UnsafeRawBufferPointer, sharing shared: Int, version: UInt64, isDelete: Bool, value: UnsafeRawBufferPointer
  ) {
    var rest = unsafe UnsafeRawBufferPointer(rebasing: key[shared...])
    if untilRestart == 0 {
      untilRestart = restartInterval
      restartCount += 1
      estimatedSizeBytes += 12
      unsafe rest = unsafe key
      if isEmpty { unsafe firstKey.assign(key) }
    }
    untilRestart &-= 1
    count &+= 1
    estimatedSizeBytes &+= rest.count &+ value.count &+ 6
    minimumVersion = min(minimumVersion, version)
    maximumVersion = max(maximumVersion, version)
    var output = unsafe pending.extend(by: MemoryLayout<Head>.size &+ rest.count &+ value.count)
    unsafe lastKey.assign(few: key)
    unsafe output.append(
      raw: Head(
        version: version, sharedAndKind: UInt32(key.count &- rest.count) << 1 | (isDelete ? 1 : 0),
        unshared: UInt32(rest.count), valueLength: UInt32(value.count)))
    unsafe output.append(few: rest)
    unsafe output.append(few: value)
  }

  /// Appends the block to `output`, and begins anew.
  package mutating func finish(into output: inout ByteWriter) {
    let start = output.count
    // Four varints have 25 bytes at most, of which six are estimated.
    let bound = estimatedSizeBytes + 19 * count
    output.append(zeros: bound)
    // There are the fixed bytes at least, so there is an address.
    let size = unsafe output.bytes.withUnsafeMutableBytes { unsafe write(at: $0.baseAddress! + start) }
    output.bytes.removeLast(bound - size)
    reset()
  }

  /// Returns the block's length.
  private func write(at start: UnsafeMutableRawPointer) -> Int {
    let base = isEmpty ? 0 : minimumVersion
    // What the first key and the last have in common, and so all between them.
    let common = isEmpty ? 0 : unsafe firstKey.sharedCount(lastKey.bytes)
    var arrays = unsafe RawWriter(start)
    unsafe arrays.append(integer: UInt32(restartCount))
    unsafe arrays.append(integer: UInt32(common))
    unsafe arrays.append(integer: base)
    var offsets = unsafe RawWriter(start + BlockView.fixedSizeBytes + 8 * restartCount)
    let first = unsafe start + BlockView.fixedSizeBytes + 12 * restartCount
    var entries = unsafe RawWriter(first)
    let (all, restartInterval) = unsafe (pending.bytes, restartInterval)
    var place = 0
    var untilRestart = 0
    while place < all.count {
      let entry = unsafe all.loadUnaligned(fromByteOffset: place, as: Head.self)
      place &+= MemoryLayout<Head>.size
      let body = unsafe all.baseAddress?.advanced(by: place)
      if untilRestart == 0 {
        untilRestart = restartInterval
        let key = unsafe UnsafeRawBufferPointer(start: body, count: Int(entry.unshared))
        unsafe arrays.append(integer: keyHead(key, after: common))
        unsafe offsets.append(integer: UInt32(entries.count(from: first)))
      }
      untilRestart -= 1
      unsafe entries.append(varint: UInt64(entry.sharedAndKind))
      unsafe entries.append(varint: UInt64(entry.unshared))
      unsafe entries.append(varint: UInt64(entry.valueLength))
      unsafe entries.append(varint: entry.version - base)
      let count = Int(entry.unshared) + Int(entry.valueLength)
      unsafe entries.append(few: UnsafeRawBufferPointer(start: body, count: count))
      place &+= count
    }
    return unsafe entries.count(from: start)
  }

  private mutating func reset() {
    (count, estimatedSizeBytes) = (0, unsafe BlockView.fixedSizeBytes)
    // A block around one huge value must not keep its memory for ever.
    if unsafe pending.count > 4 << 20 { pending = OwnedBytes() } else { pending.removeAll() }
    untilRestart = 0
    restartCount = 0
    minimumVersion = UInt64.max
    maximumVersion = 0
  }
}
