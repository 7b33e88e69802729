internal import Encoding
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

  /// `assign` for key after key of a table that is written.
  @inline(__always)
  func assign(few bytes: UnsafeRawBufferPointer) {
    removeAll()
    var output = unsafe extend(by: bytes.count)
    unsafe output.append(few: bytes)
  }

  /// Grows by bytes that the caller writes.
  @inline(__always)
  func extend(by more: Int) -> RawWriter {
    let (start, size) = unsafe (count, count + more)
    if unsafe size > capacity { unsafe grow(size, bytes) }
    unsafe count = size
    return unsafe RawWriter(memory + start)
  }

  func removeAll() { unsafe count = 0 }

  /// How many first bytes it has in common with `other`.
  @inline(__always)
  func sharedCount(_ other: UnsafeRawBufferPointer) -> Int {
    guard let start = other.baseAddress else { return 0 }
    let (memory, most) = unsafe (memory, min(count, other.count))
    guard most >= 8 else { return unsafe commonLength(memory, start, most) }
    // Neighbours differ near their ends: the last word overlaps the one before, instead of going byte by byte.
    var place = 0
    while true {
      let bits = unsafe (memory + place).loadUnaligned(as: UInt64.self) ^ (start + place).loadUnaligned(as: UInt64.self)
      if bits != 0 || place == most &- 8 { return place &+ UInt64(littleEndian: bits).trailingZeroBitCount >> 3 }
      place = min(place &+ 8, most &- 8)
    }
  }

  /// `compareKeys(bytes, other)`, where their `sharedCount` is known.
  @inline(__always)
  func compare(_ other: UnsafeRawBufferPointer, sharing shared: Int) -> Int {
    guard unsafe shared < min(count, other.count) else { return unsafe count &- other.count }
    return unsafe Int(bytes[shared]) &- Int(other[shared])
  }

  @inline(__always)
  func isEqual(_ other: UnsafeRawBufferPointer) -> Bool {
    guard unsafe other.count == count else { return false }
    return unsafe count == 0 || memcmp(memory, other.baseAddress.unsafelyUnwrapped, count) == 0
  }
}
