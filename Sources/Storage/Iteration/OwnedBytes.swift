internal import Glibc

/// Bytes with memory of their own that is kept between uses: no allocation once it is large enough.
///
/// `@unchecked Sendable`: it has one owner; who shares it does so to read.
@safe
final class OwnedBytes: @unchecked Sendable {
  @exclusivity(unchecked) private var memory: UnsafeMutableRawPointer
  @exclusivity(unchecked) private var capacity: Int
  @exclusivity(unchecked) private(set) var count = 0

  init(capacity: Int = 64) {
    unsafe memory = .allocate(byteCount: capacity, alignment: 16)
    unsafe self.capacity = capacity
  }

  convenience init(_ bytes: [UInt8]) {
    self.init(capacity: max(bytes.count, 16))
    unsafe bytes.withUnsafeBytes { unsafe assign($0) }
  }

  deinit { unsafe memory.deallocate() }

  /// Valid until the next `assign`.
  @inline(__always) var bytes: UnsafeRawBufferPointer { unsafe UnsafeRawBufferPointer(start: memory, count: count) }

  /// A copy.
  var array: [UInt8] { unsafe Array(bytes) }

  /// Takes a copy of `bytes`, which may be a part of what it holds.
  @inline(__always)
  func assign(_ bytes: UnsafeRawBufferPointer) {
    let size = bytes.count
    if unsafe size > capacity {
      unsafe grow(size, bytes)
    } else if let source = bytes.baseAddress {
      unsafe memmove(memory, source, size)
    }
    unsafe count = size
  }

  /// Makes room for `size` bytes, which begin with `bytes`.
  @inline(never)
  private func grow(_ size: Int, _ bytes: UnsafeRawBufferPointer) {
    let larger = unsafe max(size, capacity * 2)
    let new = UnsafeMutableRawPointer.allocate(byteCount: larger, alignment: 16)
    unsafe new.copyMemory(from: bytes.baseAddress!, byteCount: bytes.count)
    unsafe memory.deallocate()
    unsafe memory = new
    unsafe capacity = larger
  }

  /// Takes a copy of `more` behind what it holds, of which it is no part.
  @inline(__always)
  func append(_ more: UnsafeRawBufferPointer) {
    guard let source = more.baseAddress else { return }
    let size = unsafe count + more.count
    if unsafe size > capacity { unsafe grow(size, bytes) }
    unsafe memcpy(memory + count, source, more.count)
    unsafe count = size
  }

  func removeAll() { unsafe count = 0 }

  /// How many first bytes it has in common with `other`.
  @inline(__always)
  func sharedCount(_ other: UnsafeRawBufferPointer) -> Int {
    guard let start = other.baseAddress else { return 0 }
    return unsafe commonLength(memory, start, min(count, other.count))
  }

  @inline(__always)
  func isEqual(_ other: UnsafeRawBufferPointer) -> Bool {
    guard unsafe other.count == count else { return false }
    return unsafe count == 0 || memcmp(memory, other.baseAddress.unsafelyUnwrapped, count) == 0
  }
}
