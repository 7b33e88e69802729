/// Writes, as `ByteWriter` does, to memory that is known to be large enough.
@unsafe @frozen
@usableFromInline package struct RawWriter {
  @usableFromInline var place: UnsafeMutableRawPointer

  @inlinable
  package init(_ place: UnsafeMutableRawPointer) { unsafe self.place = unsafe place }

  @inlinable
  package func count(from start: UnsafeMutableRawPointer) -> Int { unsafe place - start }

  @inlinable @inline(__always)
  package mutating func append(_ byte: UInt8) { unsafe append(integer: byte) }

  @inlinable @inline(__always)
  package mutating func append<T: FixedWidthInteger & BitwiseCopyable>(integer: T) {
    unsafe append(raw: integer.littleEndian)
  }

  /// As it lies in memory.
  @inlinable @inline(__always)
  package mutating func append<T: BitwiseCopyable>(raw value: T) {
    unsafe place.storeBytes(of: value, as: T.self)
    unsafe place += MemoryLayout<T>.size
  }

  @inlinable @inline(__always)
  package mutating func append(varint value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      unsafe append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    unsafe append(UInt8(truncatingIfNeeded: rest))
  }

  @inlinable @inline(__always)
  package mutating func append(_ bytes: UnsafeRawBufferPointer) {
    guard let source = bytes.baseAddress else { return }
    unsafe place.copyMemory(from: source, byteCount: bytes.count)
    unsafe place += bytes.count
  }

  /// For bytes that are mostly few, and about as many each time: a call of `memcpy` takes longer than they do.
  @inlinable @inline(__always)
  package mutating func append(few bytes: UnsafeRawBufferPointer) {
    guard let source = bytes.baseAddress else { return }
    let count = bytes.count
    if count >= 16 {
      if count <= 32 {
        unsafe copyEnds(source, count, as: SIMD2<UInt64>.self)
      } else if count <= 64 {
        unsafe copyEnds(source, count, as: SIMD4<UInt64>.self)
      } else {
        unsafe place.copyMemory(from: source, byteCount: count)
      }
    } else if count >= 8 {
      unsafe copyEnds(source, count, as: UInt64.self)
    } else if count >= 4 {
      unsafe copyEnds(source, count, as: UInt32.self)
    } else if count >= 2 {
      unsafe copyEnds(source, count, as: UInt16.self)
    } else if count == 1 {
      unsafe copyEnds(source, count, as: UInt8.self)
    }
    unsafe place += count
  }

  /// The first word and the last, which may overlap.
  @inlinable @inline(__always)
  func copyEnds<Word: BitwiseCopyable>(_ source: UnsafeRawPointer, _ count: Int, as word: Word.Type) {
    let offset = count &- MemoryLayout<Word>.size
    let (first, last) = unsafe (source.loadUnaligned(as: word), (source + offset).loadUnaligned(as: word))
    unsafe place.storeBytes(of: first, as: word)
    unsafe (place + offset).storeBytes(of: last, as: word)
  }

  @inlinable @inline(__always)
  package mutating func append(lengthPrefixed bytes: UnsafeRawBufferPointer) {
    unsafe append(varint: UInt64(bytes.count))
    unsafe append(bytes)
  }
}
