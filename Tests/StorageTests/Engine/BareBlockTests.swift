import Encoding
import Platform
import Simulation
import Storage
import Testing

/// Short scans beside values that the cache does not take.
@Suite struct BareBlockTests {
  private static let keys = 40
  private static func key(_ number: Int) -> [UInt8] { [1, 0, 0, 0, 0, UInt8(number)] }
  private static func range(_ numbers: Range<Int>) -> KeyRange {
    KeyRange(lower: key(numbers.lowerBound), upper: key(numbers.upperBound))
  }

  private func makeDriver(blockSizeBytes: Int = 256) throws -> EngineDriver {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 4 << 20)
    (options.tables.tableSizeBytes, options.tables.indexBlockSizeBytes) = (1 << 20, 4 << 10)
    options.tables.blockSizeBytes = blockSizeBytes
    return try EngineDriver(seed: 1, spread: 1, options: options)
  }

  private func read(_ cursor: EngineCursor, inBatches: Bool) throws -> [[UInt8]] {
    var found: [[UInt8]] = []
    guard inBatches else {
      while try cursor.next() { found.append(Array(cursor.key) + Array(cursor.value)) }
      return found
    }
    repeat {
      try cursor.next(into: batch, atMost: 16, withKeys: true)
      found += (0..<batch.count).map { Array(batch.key($0)) + Array(batch.value($0)) }
    } while batch.count > 0
    return found
  }
  private let batch = RowBatch()

  /// A cursor that has ended on a large value moves on to ranges that have it. The larger blocks have several values.
  @Test(arguments: 1...6 as ClosedRange<UInt64>, [256, 60_000])
  func valuesWithinTheRangeAreWhole(_ seed: UInt64, _ blockSizeBytes: Int) throws {
    var random = SeededRandomness(seed: seed)
    let engine = try makeDriver(blockSizeBytes: blockSizeBytes).engine
    _ = engine.retainVisible()
    var states = [[[UInt8]?](repeating: nil, count: Self.keys)]
    for version in 1...4 {
      var (state, writes) = (states[version - 1], [VersionedModel.Write]())
      for number in 0..<Self.keys where random.oneIn(version) {
        let size = random.oneIn(3) ? 40_000 : random.below(12)
        state[number] = random.oneIn(6) ? nil : [UInt8](repeating: UInt8(version), count: size)
        writes.append(state[number].map { .put(Self.key(number), $0) } ?? .delete(Self.key(number)))
      }
      states.append(state)
      try engine.apply(UInt64(version), UInt64(version), [writes])
      engine.publish(Version(UInt64(version)))
      if version == 2 { try engine.compact() } else { try engine.flush() }
    }
    for _ in 0..<40 {
      let (version, isForward, inBatches) = (1 + random.below(4), random.oneIn(2), random.oneIn(2))
      var low = random.below(Self.keys)
      let cursor = try engine.makeCursor(
        Self.range(0..<0), at: Version(UInt64(version)), direction: isForward ? .forward : .reverse)
      for _ in 0..<6 {
        let numbers = low..<min(Self.keys, low + random.below(4))
        try #require(cursor.move(to: Self.range(numbers)))
        let expected = numbers.compactMap { number in states[version][number].map { Self.key(number) + $0 } }
        let isSame = try read(cursor, inBatches: inBatches) == (isForward ? expected : expected.reversed())
        #expect(isSame, "seed \(seed): \(numbers) at \(version)")
        low = max(0, min(Self.keys, low + random.below(7) - 3))
      }
    }
  }

  @Test(arguments: [Direction.forward, .reverse]) func neighboursAreReadOnce(_ direction: Direction) throws {
    let driver = try makeDriver()
    let large = [UInt8](repeating: 7, count: 100_000)
    try driver.engine.apply(1, 1, [[.put(Self.key(1), large), .put(Self.key(2), [2]), .put(Self.key(3), large)]])
    driver.engine.publish(Version(1))
    try driver.engine.flush()
    for isFirst in [true, false] {
      driver.disk.setTracing(true)
      let cursor = try driver.engine.makeCursor(Self.range(2..<3), at: Version(1), direction: direction)
      #expect(try read(cursor, inBatches: false) == [Self.key(2) + [2]])
      #expect(driver.disk.trace.contains { $0.kind == .read } == isFirst)
    }
  }
}
