import Encoding
import Platform
import Simulation
import Storage
import Testing

/// Cursors leave out the runs that have nothing of their range's stems.
@Suite struct StemTests {
  /// A run for each list of keys, none of which is cached.
  private func makeDriver(_ runs: [[[UInt8]]], inMemory: [UInt8]? = nil) throws -> EngineDriver {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 4 << 20)
    (options.blockCacheSizeBytes, options.tables.tableSizeBytes, options.compaction.level0Sublevels) = (0, 1 << 20, 50)
    let driver = try EngineDriver(seed: 1, spread: 1, options: options)
    for (version, keys) in zip(UInt64(1)..., runs) {
      try driver.engine.apply(version, version, [keys.map { .put($0, []) }])
      driver.engine.publish(Version(version))
      try driver.engine.flush()
    }
    if let inMemory {
      let version = UInt64(runs.count + 1)
      try driver.engine.apply(version, version, [[.put(inMemory, [])]])
      driver.engine.publish(Version(version))
    }
    return driver
  }

  private func keys(_ cursor: EngineCursor) throws -> [[UInt8]] {
    var found: [[UInt8]] = []
    while try cursor.next() { found.append(Array(cursor.key)) }
    return found
  }

  /// Keys that end within their stem, with it and behind it; each alone between the ends of a run, or in the memtable.
  @Test(arguments: 0..<12) func everyRangeHasItsKeys(inMemory: Int) throws {
    let all: [[UInt8]] = [
      [3], [3, 0], [3, 0, 0, 0], [3, 0, 0, 0, 0], [3, 0, 0, 0, 0, 0], [3, 0, 0, 0, 1], [3, 0, 0, 0, 1, 9],
      [3, 0, 0, 0, 255],
      [3, 0, 0, 0, 255, 255], [3, 0, 0, 1], [3, 0, 0, 1, 0], [4],
    ]
    let driver = try makeDriver(all.filter { $0 != all[inMemory] }.map { [[1], $0, [9]] }, inMemory: all[inMemory])
    let snapshot = Version(UInt64(all.count))
    let moved = try driver.engine.makeCursor(KeyRange(lower: all[4], upper: all[5]), at: snapshot)
    for low in all.indices {
      for high in low..<all.count {
        let (range, expected) = (KeyRange(lower: all[low], upper: all[high]), Array(all[low..<high]))
        #expect(try keys(driver.engine.makeCursor(range, at: snapshot)) == expected)
        #expect(try keys(driver.engine.makeCursor(range, at: snapshot, direction: .reverse)) == expected.reversed())
        #expect(try moved.move(to: range) && keys(moved) == expected)
      }
    }
  }

  /// A table with too many stems lists none.
  @Test(arguments: [(100, false), (3000, true)]) func aRunIsReadWhereItMayHaveTheStem(_ count: Int, _ isRead: Bool)
    throws
  {
    let driver = try makeDriver([(0..<count).map { [3, 0, UInt8($0 >> 8), UInt8($0 & 255), 0, 7] }])
    let last = [3, 0, UInt8((count - 1) >> 8), UInt8((count - 1) & 255), 0]
    #expect(try keys(driver.engine.makeCursor(KeyRange(prefix: last), at: Version(1))) == [last + [7]])
    driver.disk.setTracing(true)
    #expect(try keys(driver.engine.makeCursor(KeyRange(prefix: [3, 0, 0, 5, 1]), at: Version(1))) == [])
    #expect(driver.disk.trace.contains { $0.kind == .read } == isRead)
  }
}
