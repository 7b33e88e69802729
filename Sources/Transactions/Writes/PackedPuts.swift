// Puts that lie one behind the other in memory, as who sorts them keeps them and hands them over:
//
//   u32 2 × the key's length, + 1 if it is unique · u32 the value's length · key · value

/// One put; the memory is somebody else's.
@unsafe @frozen @usableFromInline package struct PackedPut {
  @inlinable package static var headSizeBytes: Int { 8 }

  /// What comes before the key, little endian. Both counts must be below 2 GiB, as those of rows and their keys are.
  ///
  /// - Parameter isUnique: the key must not have a value yet.
  @inlinable package static func head(keyCount: Int, valueCount: Int, isUnique: Bool) -> UInt64 {
    UInt64(truncatingIfNeeded: valueCount) << 32 | UInt64(truncatingIfNeeded: keyCount) << 1 | (isUnique ? 1 : 0)
  }

  @usableFromInline let start: UnsafeRawPointer
  @usableFromInline let head: UInt64

  /// Reads no more than the head.
  @inlinable package init(at start: UnsafeRawPointer) {
    unsafe self.start = unsafe start
    unsafe head = unsafe UInt64(littleEndian: start.loadUnaligned(as: UInt64.self))
  }

  @inlinable var keyCount: Int { unsafe Int(UInt32(truncatingIfNeeded: head) >> 1) }
  @inlinable var valueCount: Int { unsafe Int(head >> 32) }
  @inlinable package var isUnique: Bool { unsafe head & 1 == 1 }

  @inlinable package var key: UnsafeRawBufferPointer {
    unsafe UnsafeRawBufferPointer(start: start + Self.headSizeBytes, count: keyCount)
  }
  @inlinable package var value: UnsafeRawBufferPointer {
    unsafe UnsafeRawBufferPointer(start: start + Self.headSizeBytes + keyCount, count: valueCount)
  }
  /// All of it.
  @inlinable package var bytes: UnsafeRawBufferPointer {
    unsafe UnsafeRawBufferPointer(start: start, count: Self.headSizeBytes &+ keyCount &+ valueCount)
  }
}

/// Whole puts, taken from the front.
@unsafe package struct PackedPuts {
  private var rest: UnsafeRawBufferPointer

  package init(_ bytes: UnsafeRawBufferPointer) { unsafe rest = unsafe bytes }

  var first: PackedPut? {
    guard unsafe !rest.isEmpty, let start = unsafe rest.baseAddress else { return nil }
    return unsafe PackedPut(at: start)
  }

  mutating func remove(first: PackedPut) {
    unsafe rest = unsafe UnsafeRawBufferPointer(rebasing: rest[first.bytes.count...])
  }
}
