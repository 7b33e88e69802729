import Encoding
import Platform
import Simulation
import Storage
import Testing

/// A disk that has room for flushes, and none for merges.
@Suite struct WeedingTests {
  @Test(arguments: 1...6 as ClosedRange<UInt64>) func everySnapshotStaysAsItWas(seed: UInt64) throws {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 12)
    options.leastFreeSizeBytes = 1 << 20
    let driver = try EngineDriver(seed: seed, spread: 300, options: options)
    driver.stagesWrites = seed % 2 == 0
    var weeded: UInt64 = 0
    for _ in 0..<12 {
      for _ in 0..<3 {
        for _ in 0..<15 { try driver.applyGroup() }
        try driver.engine.flush()
        if driver.random.oneIn(3) { driver.holds.append(driver.engine.retainVisible()) }
      }
      var before = driver.engine.statistics.compaction
      try driver.engine.reclaim([.all]) {
        let after = driver.engine.statistics.compaction
        if after.merges == before.merges { weeded += after.droppedEntries - before.droppedEntries }
        before = after
        Self.leave(16 << 10, on: driver.disk)
        return true
      }
      driver.disk.setCapacity(sizeBytes: nil)
      for _ in 0..<10 { try driver.compare() }
      try driver.compareVersions()
      if driver.random.oneIn(2) { try driver.restart() }
      if driver.random.oneIn(4) { while try driver.engine.work() {} }
    }
    #expect(weeded > 0, "seed \(seed)")
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>) func smallFlushesAreMergedAmongThemselves(seed: UInt64) throws {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 20)
    options.leastFreeSizeBytes = 1 << 20
    options.tables.tableSizeBytes = 1 << 20
    options.compaction.baseLevelSizeBytes = 1 << 20
    let driver = try EngineDriver(seed: seed, spread: 2000, options: options)
    driver.hasRangeDeletions = false
    try driver.applyGroup()
    try driver.engine.flush()
    // Too large to be merged with that, it stays in level 0: the deletions above it have to stay too.
    for _ in 0..<600 { try driver.applyGroup() }
    try driver.engine.flush()
    let size = driver.engine.statistics.tableSizeBytesPerLevel[0]
    for round in 1...20 {
      driver.disk.setCapacity(sizeBytes: nil)
      try driver.applyGroup()
      try driver.engine.flush()
      Self.leave(size, on: driver.disk)
      while (try? driver.engine.work()) == true {}
      let now = Version(driver.version)
      #expect(try driver.engine.entries(.all, at: now) == driver.model.scan(.all, at: now), "seed \(seed), \(round)")
    }
    #expect(driver.engine.statistics.runs <= 3, "seed \(seed)")
    try driver.restart()
  }

  private static func leave(_ freeSizeBytes: UInt64, on disk: SimulatedDisk) {
    disk.setCapacity(sizeBytes: 1 << 40)
    disk.setCapacity(sizeBytes: 1 << 40 - ((try? disk.freeSizeBytes("/db")) ?? 0) + freeSizeBytes)
  }
}
