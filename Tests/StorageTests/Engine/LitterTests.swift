import Encoding
import Platform
import Storage
import Testing

/// What scans step over again and again is cleared away, though nothing more is written.
@Suite struct LitterTests {
  private static func key(_ number: Int) -> [UInt8] { [1, UInt8(number >> 8), UInt8(number & 255)] }

  /// A thousand keys in the last level; of all but every `kept`th the memtable has a deletion.
  private func engine(keeping kept: Int, before: (Engine) -> Void = { _ in }) throws -> Engine {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 20)
    options.litterSteps = 64
    let engine = try EngineDriver(seed: 1, spread: 1, options: options).engine
    try engine.apply(1, 1, [(0..<1000).map { .put(Self.key($0), [1]) }])
    engine.publish(Version(1))
    try engine.compact()
    before(engine)
    try engine.apply(2, 2, [(0..<1000).filter { $0 % kept != 0 }.map { .delete(Self.key($0)) }])
    engine.publish(Version(2))
    return engine
  }

  /// Scans, with time for the engine's work behind each; returns how many entries merges have dropped.
  private func scan(_ engine: Engine, times: Int, _ direction: Direction = .forward, rows: Int) throws -> UInt64 {
    for _ in 0..<times {
      #expect(try engine.entries(.all, at: engine.visibleVersion, direction).count == rows)
      while try engine.work() {}
    }
    return engine.statistics.compaction.droppedEntries
  }

  @Test(arguments: [Direction.forward, .reverse])
  func itGoesWhenItHasCostEnough(_ direction: Direction) throws {
    let engine = try engine(keeping: 10)
    #expect(try scan(engine, times: 2, direction, rows: 100) == 0)
    #expect(try scan(engine, times: 20, direction, rows: 100) == 1800)
  }

  @Test func batchesTellOfItToo() throws {
    let engine = try engine(keeping: 10)
    let batch = RowBatch()
    for _ in 0..<20 {
      let cursor = try engine.makeCursor(.all, at: engine.visibleVersion)
      repeat { try cursor.next(into: batch, atMost: 256, withKeys: false) } while batch.count > 0
    }
    #expect(try scan(engine, times: 1, rows: 100) == 1800)
  }

  @Test func itStaysWhileASnapshotNeedsIt() throws {
    var hold: SnapshotHold?
    let engine = try engine(keeping: 10) { hold = $0.retainVisible() }
    let flushes = engine.statistics.flushes
    #expect(try scan(engine, times: 20, rows: 100) == 0 && engine.statistics.flushes == flushes)
    engine.release(try #require(hold))
    #expect(try scan(engine, times: 1, rows: 100) == 1800)
  }

  @Test func itGoesWhenItsSpaceIsAskedFor() throws {
    let engine = try engine(keeping: 10)
    try engine.reclaim([KeyRange(prefix: [2])]) { true }
    #expect(engine.statistics.compaction.droppedEntries == 0)
    try engine.reclaim([KeyRange(prefix: [1])]) { true }
    #expect(try scan(engine, times: 1, rows: 100) == 1800)
  }

  @Test func aStoreAtRestGivesBackWhatARangeDeletionHides() throws {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 20)
    (options.spaceLookNanoseconds, options.leastHiddenSizeBytes) = (0, 1000)
    let engine = try EngineDriver(seed: 1, spread: 1, options: options).engine
    func rest() throws -> UInt64 {
      for _ in 0..<3 {
        try engine.lookAtSpace()
        while try engine.work() {}
      }
      return try engine.sizeBytes(of: .all)
    }
    try engine.apply(1, 1, [(0..<5000).map { .put(Self.key($0), [1]) }])
    engine.publish(Version(1))
    try engine.flush()
    let (hold, whole) = (engine.retainVisible(), try rest())
    try engine.apply(2, 2, [[.deleteRange(Self.key(1), Self.key(4999))]])
    engine.publish(Version(2))
    #expect(try rest() >= whole && engine.entries(.all, at: hold.version, .forward).count == 5000)
    engine.release(hold)
    #expect(try rest() < whole / 10 && engine.entries(.all, at: Version(2), .forward).count == 2)
  }

  /// The even keys of `count` lie in the last level.
  private func engine(evenKeys count: Int) throws -> Engine {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 20)
    (options.litterSteps, options.tables.tableSizeBytes) = (64, 1 << 20)
    options.compaction = CompactionOptions()
    let engine = try EngineDriver(seed: 1, spread: 1, options: options).engine
    try engine.apply(1, 1, [stride(from: 0, to: count, by: 2).map { .put(Self.key($0), [1]) }])
    engine.publish(Version(1))
    try engine.compact()
    return engine
  }

  @Test(arguments: [Direction.forward, .reverse])
  func whatCameAndWentInMemoryTakesAtMostAFlush(_ direction: Direction) throws {
    let engine = try engine(evenKeys: 20_000)
    let before = engine.statistics
    let jobs = (0..<300).map { Self.key(5000) + Self.key($0) }
    try engine.apply(2, 2, [jobs.map { .put($0, [1]) }, jobs.map { .delete($0) }])
    engine.publish(Version(3))
    let queue = KeyRange(prefix: Self.key(5000) + [1])
    for round in UInt8(0)..<100 {
      // A new beginning each time, so that no gap is known.
      let range = KeyRange(lower: queue.lower + [0, 0, round], upper: jobs[299] + [round])
      #expect(try engine.entries(range, at: Version(3), direction).isEmpty)
      while try engine.work() {}
    }
    let after = engine.statistics
    // Forwards so few are passed at once.
    #expect((after.flushes - before.flushes, after.memtableEntries) == (direction == .forward ? (0, 600) : (1, 0)))
    #expect(after.tablesPerLevel == before.tablesPerLevel && after.compaction == before.compaction)
  }

  @Test(arguments: [false, true])
  func aFlushKeepsTheDeletionsThatHideSomething(isHeld: Bool) throws {
    let engine = try engine(evenKeys: 100)
    try engine.apply(2, 2, [[11, 12, 31].map { .put(Self.key($0), [2]) }])
    engine.publish(Version(2))
    let hold = isHeld ? engine.retainVisible() : nil
    let ranges: [VersionedModel.Write] = [31, 40].map { .deleteRange(Self.key($0), Self.key($0) + [9]) }
    try engine.apply(3, 3, [[11, 12, 13, 14].map { .delete(Self.key($0)) } + ranges])
    engine.publish(Version(3))
    try engine.flush()
    let table = try #require(engine.pinTables().checkpoint.tables.first { $0.minimumVersion > Version(1) })
    #expect((table.deleteCount, table.rangeDeletionCount) == (isHeld ? (4, 2) : (2, 1)))
    #expect(try engine.entries(.all, at: Version(3)).count == 47)
    if let hold { #expect(try engine.entries(.all, at: hold.version).count == 52) }
  }

  @Test func leavesThatArePassedOftenBringAFlush() throws {
    let engine = try engine(evenKeys: 100)
    try engine.apply(2, 2, [(1000..<19_000).map { .delete(Self.key($0)) }])
    engine.publish(Version(2))
    for round in 0..<1500 {
      if round == 100 { #expect(engine.statistics.memtableEntries == 18_000) }
      // A new beginning each time, so that no gap is known.
      #expect(try engine.entries(KeyRange(lower: Self.key(999) + Self.key(round), upper: [2]), at: Version(2)).isEmpty)
      while try engine.work() {}
    }
    #expect(engine.statistics.memtableEntries == 0)
  }

  @Test func aFiltersErrorsKeepNoDeletions() throws {
    let engine = try engine(evenKeys: 10_000)
    let gone = (0..<10_000).filter { $0 % 2 == 1 || $0 % 1000 == 0 }
    try engine.apply(2, 2, [gone.map { .delete(Self.key($0)) }])
    engine.publish(Version(2))
    try engine.flush()
    let table = try #require(engine.pinTables().checkpoint.tables.first { $0.minimumVersion > Version(1) })
    #expect(try table.deleteCount == 10 && engine.entries(.all, at: Version(2)).count == 4990)
  }

  @Test func aRangeDeletionOfNothingLeavesNoTable() throws {
    let engine = try engine(evenKeys: 100)
    let before = engine.statistics.tablesPerLevel
    try engine.apply(2, 2, [[.put(Self.key(31), [1])], [.deleteRange(Self.key(31), Self.key(31) + [9])]])
    engine.publish(Version(3))
    try engine.flush()
    #expect(engine.statistics.tablesPerLevel == before && engine.flushedPosition.version == Version(3))
  }

  /// No older table has the key, and yet the flush writes a put of it.
  @Test func aDeletionStaysOverWhatItsGroupTakesIn() throws {
    let engine = try engine(evenKeys: 100)
    let (prefix, key) = ([StagedWrite.space] + [UInt8](repeating: 0, count: 7) + [2], Self.key(31))
    try engine.apply(2, 2, [[.put(prefix + key, [StagedWrite.head(WriteBatch.Kind.put.rawValue, strength: 4), 1])]])
    engine.publish(Version(2))
    try engine.apply(3, 3, [[.takeStaged(prefix, [.put(key, [1])])], [.delete(key)]])
    engine.publish(Version(4))
    try engine.flush()
    #expect(try engine.entries(KeyRange(key: key), at: Version(4)).isEmpty)
  }

  @Test func oneOlderVersionOfEachRowStays() throws {
    let engine = try engine(keeping: 1)
    try engine.apply(3, 3, [(0..<1000).map { .put(Self.key($0), [2]) }])
    engine.publish(Version(3))
    #expect(try scan(engine, times: 40, rows: 1000) == 0)
  }
}
