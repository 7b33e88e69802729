package import Encoding

/// Puts a block together (format: `Block.swift`); the memory is kept between blocks.
///
/// Entries arrive in internal order; the builder does not check that (`TableBuilder` does).
package struct BlockBuilder: ~Copyable {
  private let firstKey = OwnedBytes()
  private let lastKey = OwnedBytes()
  private var untilRestart = 0
  private var restartCount = 0
  private let restartInterval: Int
  /// Entries keep their versions relative to the smallest, which is known only at the end; until then they are here.
  private var pending: [Pending] = []
  /// Keys' rests and values, in order.
  private var bodies = OwnedBytes()

  private struct Pending {
    var head: UInt64
    var unshared: Int
    var valueLength: Int
    var version: UInt64
  }

  private(set) var minimumVersion = UInt64.max
  private(set) var maximumVersion: UInt64 = 0

  package init(restartInterval: Int) {
    precondition(restartInterval > 0)
    self.restartInterval = restartInterval
  }

  var isEmpty: Bool { pending.isEmpty }
  var count: Int { pending.count }

  /// About what `finish` will return.
  var estimatedSizeBytes: Int { unsafe bodies.count + pending.count * 6 + restartCount * 12 + 16 }

  package mutating func add(
    _ key: UnsafeRawBufferPointer, version: UInt64, isDelete: Bool, value: UnsafeRawBufferPointer
  ) {
    var shared = 0
    if untilRestart == 0 {
      untilRestart = restartInterval
      restartCount += 1
      if pending.isEmpty { unsafe firstKey.assign(key) }
    } else {
      shared = unsafe lastKey.sharedCount(key)
    }
    untilRestart -= 1
    pending.append(
      Pending(
        head: UInt64(shared) << 1 | (isDelete ? 1 : 0), unshared: key.count - shared, valueLength: value.count,
        version: version))
    unsafe bodies.append(UnsafeRawBufferPointer(rebasing: key[shared...]))
    unsafe bodies.append(value)
    unsafe lastKey.assign(key)
    minimumVersion = min(minimumVersion, version)
    maximumVersion = max(maximumVersion, version)
  }

  /// Appends the block to `output`, and begins anew.
  package mutating func finish(into output: inout ByteWriter) {
    let start = output.count
    // No varint has more than ten bytes.
    let bound = unsafe BlockView.fixedSizeBytes + 12 * restartCount + 40 * pending.count + bodies.count
    output.append(zeros: bound)
    // There are the fixed bytes at least, so there is an address.
    let size = unsafe output.bytes.withUnsafeMutableBytes { unsafe write(at: $0.baseAddress! + start) }
    output.bytes.removeLast(bound - size)
    reset()
  }

  /// Returns the block's length.
  private func write(at start: UnsafeMutableRawPointer) -> Int {
    let base = pending.isEmpty ? 0 : minimumVersion
    // What the first key and the last have in common, and so all between them.
    let common = pending.isEmpty ? 0 : unsafe firstKey.sharedCount(lastKey.bytes)
    var arrays = unsafe RawWriter(start)
    unsafe arrays.append(integer: UInt32(restartCount))
    unsafe arrays.append(integer: UInt32(common))
    unsafe arrays.append(integer: base)
    var offsets = unsafe RawWriter(start + BlockView.fixedSizeBytes + 8 * restartCount)
    let first = unsafe start + BlockView.fixedSizeBytes + 12 * restartCount
    var entries = unsafe RawWriter(first)
    var body = unsafe bodies.bytes.baseAddress
    var untilRestart = 0
    for entry in pending {
      if untilRestart == 0 {
        untilRestart = restartInterval
        let key = unsafe UnsafeRawBufferPointer(start: body, count: entry.unshared)
        unsafe arrays.append(integer: keyHead(key, after: common))
        unsafe offsets.append(integer: UInt32(entries.count(from: first)))
      }
      untilRestart -= 1
      unsafe entries.append(varint: entry.head)
      unsafe entries.append(varint: UInt64(entry.unshared))
      unsafe entries.append(varint: UInt64(entry.valueLength))
      unsafe entries.append(varint: entry.version - base)
      let count = entry.unshared + entry.valueLength
      unsafe entries.append(UnsafeRawBufferPointer(start: body, count: count))
      unsafe body = body?.advanced(by: count)
    }
    return unsafe entries.count(from: start)
  }

  private mutating func reset() {
    pending.removeAll(keepingCapacity: true)
    // A block around one huge value must not keep its memory for ever.
    if unsafe bodies.count > 4 << 20 { bodies = OwnedBytes() } else { bodies.removeAll() }
    untilRestart = 0
    restartCount = 0
    minimumVersion = UInt64.max
    maximumVersion = 0
  }
}
