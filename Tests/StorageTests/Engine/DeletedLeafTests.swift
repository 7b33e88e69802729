import Encoding
import Platform
import Storage
import Testing

/// Scans pass a memtable's deleted keys by whole leaves, and take no row along.
@Suite struct DeletedLeafTests {
  private static func key(_ number: Int) -> [UInt8] { [1, UInt8(number >> 8), UInt8(number & 255)] }

  private static func engine() throws -> Engine {
    try EngineDriver(seed: 1, spread: 1, options: EngineDriver.smallOptions(memtableSizeBytes: 4 << 20)).engine
  }

  private static func keysByBatches(_ engine: Engine, _ range: KeyRange, at snapshot: Version) throws -> [[UInt8]] {
    let (cursor, batch) = (try engine.makeCursor(range, at: snapshot), RowBatch())
    var keys: [[UInt8]] = []
    repeat {
      try cursor.next(into: batch, atMost: 3, withKeys: true)
      keys += (0..<batch.count).map { Array(batch.key($0)) }
    } while batch.count > 0
    return keys
  }

  @Test(arguments: [false, true]) func manyLeavesAreOneStep(isAscending: Bool) {
    let memtable = Memtable(sizeBytes: 1 << 20)
    for step in 0..<1000 {
      let key = Self.key(isAscending ? step : step * 389 % 1000)
      if step % 3 == 0 { MemtableTests.insert(.init(key: key, version: 1, value: [1]), memtable) }
      MemtableTests.insert(.init(key: key, version: 2), memtable)
    }
    let cursor = MemtableCursor(memtable)
    cursor.seekToFirst()
    #expect(cursor.passDeletions(before: nil, at: Version(1)) == 0)
    #expect(cursor.passDeletions(before: nil, at: Version(2)) == 999 && Array(cursor.key) == Self.key(999))
  }

  /// Keys come and go, and some stay for a while, also in tables. Leaves split meanwhile.
  @Test(arguments: UInt64(1)...4) func everySnapshotShowsWhatItHas(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let engine = try Self.engine()
    let hold = engine.retainVisible()
    var states: [Set<Int>] = [[]]
    for version in 1...300 {
      let added = Set((0..<8).map { seed == 1 ? 8 * version + $0 : random.below(3000) })
      let gone = states[version - 1].subtracting(added).sorted().filter { $0 % 97 != 0 || random.oneIn(40) }
      let writes: [VersionedModel.Write] =
        added.sorted().map { .put(Self.key($0), [1]) } + gone.map { .delete(Self.key($0)) }
      try engine.apply(UInt64(version), UInt64(version), [writes])
      engine.publish(Version(UInt64(version)))
      states.append(states[version - 1].union(added).subtracting(gone))
      if seed > 2, version == 60 { try engine.flush() }
      for seen in [version, max(1, version - random.below(4)), 1 + random.below(version)] {
        let (low, high) = random.oneIn(2) ? (0, 3000) : (random.below(1500), 1500 + random.below(1500))
        let (range, snapshot) = (KeyRange(lower: Self.key(low), upper: Self.key(high)), Version(UInt64(seen)))
        let expected = states[seen].filter((low..<high).contains).sorted().map(Self.key)
        try #require(
          try engine.entries(range, at: snapshot).map(\.key) == expected, "\(range) at \(seen) of \(version)")
        try #require(
          try Self.keysByBatches(engine, range, at: snapshot) == expected, "\(range) at \(seen) of \(version)")
      }
    }
    engine.release(hold)
  }

  /// One key wanders among the deleted ones.
  @Test func aScanBesideTheWriterMissesNothing() async throws {
    let (engine, last) = (try Self.engine(), 10_000 as UInt64)
    let hold = engine.retainVisible()
    @Sendable func key(at version: UInt64) -> [UInt8] { Self.key(Int(version * 389 % 4001)) }
    @Sendable func write(_ versions: ClosedRange<UInt64>) throws {
      for version in versions {
        try engine.apply(version, version, [[.put(key(at: version), [1]), .delete(key(at: version - 1))]])
        engine.publish(Version(version))
      }
    }
    try write(1...1)
    async let writer: Void = write(2...last)
    for _ in 0..<2000 {
      let snapshot = engine.visibleVersion
      try #require(try Self.keysByBatches(engine, .all, at: snapshot) == [key(at: snapshot.rawValue)])
    }
    try await writer
    engine.release(hold)
  }
}
