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
    unsafe place.storeBytes(of: integer.littleEndian, as: T.self)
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

  @inlinable @inline(__always)
  package mutating func append(lengthPrefixed bytes: UnsafeRawBufferPointer) {
    unsafe append(varint: UInt64(bytes.count))
    unsafe append(bytes)
  }
}
