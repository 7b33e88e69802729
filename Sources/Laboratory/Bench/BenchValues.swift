internal import Platform

/// Values that compress to about a half, as db_bench makes them: pieces of 50 random bytes and the same once more.
struct BenchValues {
  private static let poolSizeBytes = 1 << 20

  private let pool: [UInt8]
  private let sizeBytes: Int

  /// From a fixed seed.
  init(sizeBytes: Int) {
    var random = SeededRandomness(seed: 1)
    var pool: [UInt8] = []
    pool.reserveCapacity(Self.poolSizeBytes + sizeBytes + 100)
    while pool.count < Self.poolSizeBytes + sizeBytes {
      let piece = (0..<50).map { _ in UInt8(truncatingIfNeeded: 32 + random.next() % 95) }
      pool += piece
      pool += piece
    }
    (self.pool, self.sizeBytes) = (pool, sizeBytes)
  }

  /// Values with neighbouring numbers have nothing in common.
  subscript(number: UInt64) -> ArraySlice<UInt8> {
    let pieces = UInt64((sizeBytes + 99) / 100)
    let start = Int(number &* pieces % UInt64(Self.poolSizeBytes / 100)) * 100
    return pool[start..<start + sizeBytes]
  }
}
