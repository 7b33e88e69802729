import Encoding
import Platform
import Storage
import Testing

/// What a large transaction takes of the engine's memory.
@Suite struct StagedMemoryTests {
  private static let mark: [UInt8] = [StagedWrite.space, 9]
  private static let leastSizeBytes = 8 << 10

  private static func open() throws -> EngineDriver {
    var options = EngineOptions()
    options.background = false
    options.flushFillsCache = true
    options.memtableSizeBytes = 4 << 20
    options.stagedMemtableSizeBytes = leastSizeBytes
    return try EngineDriver(seed: 1, spread: 30, options: options)
  }

  /// Commits 1 KiB that does not compress, as the next version.
  private static func write(_ engine: Engine, _ prefix: [UInt8]) throws {
    let version = engine.visibleVersion.rawValue + 1
    var random = SeededRandomness(seed: version)
    let head = StagedWrite.head(WriteBatch.Kind.put.rawValue, strength: 4)
    let key = prefix + [UInt8(version >> 8), UInt8(truncatingIfNeeded: version)]
    try engine.apply(version, version, [[.put(key, [head] + (1..<1024).map { _ in UInt8(random.below(256)) })]])
    engine.publish(Version(version))
  }

  /// How many KiB a memtable takes until it waits for the flush; nil: more than 200.
  private static func held(_ engine: Engine, _ prefix: [UInt8]) throws -> Int? {
    for count in 1...200 {
      try write(engine, prefix)
      if engine.statistics.waitingMemtables > 0 { return count }
    }
    return nil
  }

  @Test func aMemtableIsFlushedEarlyWhileTheTablesAreSmall() throws {
    let driver = try Self.open()
    let engine = driver.engine
    defer { engine.close() }
    #expect((6...8).contains(try Self.held(engine, Self.mark + [60]) ?? 0))
    // None is put behind it.
    for _ in 0..<20 { try Self.write(engine, Self.mark + [60]) }
    #expect(engine.statistics.waitingMemtables == 1)
    try engine.flush()
    for _ in 0..<8 { #expect(try Self.held(engine, [50]) == nil) }
    try engine.flush()
    // A sixteenth of 1,600 KiB.
    #expect((90...110).contains(try Self.held(engine, Self.mark + [60]) ?? 0))
  }

  @Test func itsRecordsAreDroppedUnreadThoughOthersWroteBesideThem() throws {
    let driver = try Self.open()
    let engine = driver.engine
    defer { engine.close() }
    for _ in 0..<2 {
      for prefix in [[3], Self.mark + [60], [50]] { try Self.write(engine, prefix) }
      try engine.flush()
    }
    try engine.apply(7, 7, [[.takeStaged(Self.mark, [])]])
    engine.publish(Version(7))
    try engine.flush()
    let before = engine.statistics.tableSizeBytesPerLevel[0]
    try #require(try engine.work())
    let after = engine.statistics
    #expect(after.compaction.drops == 1 && after.compaction.merges == 0)
    #expect(after.tableSizeBytesPerLevel[0] + 2048 < before)
  }

  @Test(arguments: [(1000, true), (4000, false), (20_000, false)])
  func aFlushLeavesLongRowsToTheirReaders(_ sizeBytes: Int, _ isKept: Bool) throws {
    let driver = try Self.open()
    let engine = driver.engine
    defer { engine.close() }
    try engine.apply(1, 1, [(0..<40).map { .put([50, UInt8($0)], Array(repeating: 7, count: sizeBytes)) }])
    engine.publish(Version(1))
    try engine.flush()
    let cached = engine.statistics.cachedSizeBytes
    #expect(isKept ? cached >= 40 * sizeBytes : cached < sizeBytes)
  }

  /// Neither its records nor the rows that come of them; and what others have there stays when the records' tables go.
  @Test func nothingOfItStaysInTheCache() throws {
    let driver = try Self.open()
    let engine = driver.engine
    defer { engine.close() }
    for _ in 0..<20 { try Self.write(engine, [50]) }
    try engine.flush()
    let cached = engine.statistics.cachedSizeBytes
    #expect(cached > 20 << 10)
    for _ in 0..<30 { try Self.write(engine, Self.mark + [60]) }
    try engine.flush()
    try engine.apply(51, 51, [[.takeStaged(Self.mark, [])]])
    engine.publish(Version(51))
    try engine.flush()
    #expect(engine.statistics.cachedSizeBytes == cached)
    try #require(try engine.work() && engine.statistics.compaction.drops == 1)
    #expect(engine.statistics.cachedSizeBytes == cached)
  }
}
