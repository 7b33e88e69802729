import Encoding
import Platform
import Simulation
import Storage
import Testing

/// Random flushes, compactions, reopenings and reads against the model.
@Suite struct StoreModelTests {
  struct Shape: Sendable {
    var seed: UInt64
    var spread: Int
    var adjust: @Sendable (inout TableStoreOptions) -> Void = { _ in }
  }

  static let shapes: [Shape] = [
    Shape(seed: 1, spread: 4), Shape(seed: 2, spread: 40), Shape(seed: 3, spread: 400), Shape(seed: 4, spread: 4000),
    Shape(seed: 5, spread: 40) { $0.table.blockSizeBytes = 1 },
    Shape(seed: 6, spread: 100) { $0.blockCacheSizeBytes = 0 },
    Shape(seed: 7, spread: 60) { $0.table.bloomBitsPerKey = 0 },
    Shape(seed: 8, spread: 60) { $0.table.compresses = false },
    Shape(seed: 9, spread: 200) {
      $0.table.blockSizeBytes = 16 << 10
      $0.table.tableSizeBytes = 1 << 20
      $0.table.restartInterval = 16
    },
    Shape(seed: 10, spread: 30) {
      $0.table.restartInterval = 1
      $0.table.tableSizeBytes = 1
    },
  ]

  /// A history; the first difference from the model, or nil.
  static func run(_ shape: Shape, rounds: Int = 40) throws -> String? {
    var random = SeededRandomness(seed: shape.seed)
    var options = StoreHarness.tinyOptions()
    shape.adjust(&options)
    var harness = try StoreHarness(SimulatedDisk(seed: shape.seed), options)
    for round in 0..<rounds {
      harness.write(random.below(8) + 1, &random, spread: shape.spread)
      try harness.flush()
      if random.oneIn(3) {
        let old = harness.horizon.value.rawValue
        harness.horizon.value = Version(old + UInt64(random.below(Int(harness.version - old) + 1)))
      }
      switch random.below(12) {
      case 0: try harness.store.compactAll()
      case 1: try harness.reopen()
      case 2..<8: while try harness.store.compactOnce() {}
      default: break
      }
      if let difference = try harness.difference(&random, spread: shape.spread) {
        return "round \(round), seed \(shape.seed): \(difference)"
      }
    }
    return nil
  }

  /// As commits that come one by one leave them: a few keys each, all over a large table, under snapshots of several ages.
  @Test(arguments: UInt64(1)...3)
  func smallFlushesDoNotRewriteAllEachTime(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    var options = TableStoreOptions()
    options.table.tableSizeBytes = 32 << 10
    var harness = try StoreHarness(SimulatedDisk(seed: seed), options)
    func key(_ number: Int) -> [UInt8] { Array("k\(10_000 + number)".utf8) }
    func value() -> [UInt8] { (0..<60).map { _ in UInt8(random.below(256)) } }
    harness.write((0..<3000).map { .put(key($0), value()) })
    try harness.flush()
    try harness.store.compactAll()
    let whole = harness.store.compactionStatistics.writtenSizeBytes
    var wentDown = 0
    for round in 1...240 {
      let place = random.below(3000)
      var writes: [VersionedModel.Write] = [
        .put(key(random.below(50)), value()), .delete(key(2999 - random.below(50))),
      ]
      writes += (0..<3).map { _ in .put(key(random.below(3000)), value()) }
      if random.oneIn(5) { writes.append(.deleteRange(key(place), key(place + 8))) }
      harness.write(writes)
      try harness.flush()
      harness.horizon.value = Version(harness.version - min(harness.version - 1, 5))
      while try harness.store.compactOnce() {}
      #expect(harness.store.current.sublevels.count < options.compaction.level0Sublevels)
      if harness.store.current.levels[0].isEmpty { wentDown += 1 }
      guard round % 10 == 0 else { continue }
      for snapshot in [harness.horizon.value, Version(harness.version)] {
        let all = KeyRange(lower: [], upper: nil)
        let isSame = try StoreHarness.scan(harness.store, all, at: snapshot) == harness.model.scan(all, at: snapshot)
        #expect(isSame, "round \(round) at \(snapshot)")
      }
      if round == 60 {
        #expect(harness.store.compactionStatistics.writtenSizeBytes - whole < 4 * whole)
        try harness.reopen()
      }
    }
    // Every fourth flush would make it sixty times.
    #expect((1...4).contains(wentDown))
  }

  /// Two places that are written again and again lie in one file with much that is not.
  @Test(arguments: UInt64(1)...6)
  func whatIsLeftAloneBecomesATableOfItsOwn(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    var options = TableStoreOptions()
    (options.table.tableSizeBytes, options.table.blockSizeBytes, options.table.indexBlockSizeBytes) = (
      256 << 10, 512, 256
    )
    options.compaction.level0Sublevels = 1
    var harness = try StoreHarness(SimulatedDisk(seed: seed), options)
    func key(_ number: Int) -> [UInt8] { Array("k\(10_000 + number)".utf8) }
    func value() -> [UInt8] { (0..<60).map { _ in UInt8(random.below(256)) } }
    harness.write((0..<3000).map { .put(key($0), value()) })
    try harness.flush()
    try harness.store.compactAll()
    try #require(harness.store.current.levels.joined().count == 1)
    let places = [random.below(100), 1450 + random.below(100)]
    var written: [UInt64] = []
    for round in 1...8 {
      for place in places {
        harness.write([.deleteRange(key(place), key(place + 20))])
        harness.write([.put(key(place + round), value()), .put(key(place + 21), value())])
      }
      try harness.flush()
      harness.horizon.value = Version(harness.version)
      let before = harness.store.compactionStatistics.writtenSizeBytes
      while try harness.store.compactOnce() {}
      written.append(harness.store.compactionStatistics.writtenSizeBytes - before)
      let now = Version(harness.version)
      let isSame = try StoreHarness.scan(harness.store, .all, at: now) == harness.model.scan(.all, at: now)
      try #require(isSame && harness.store.current.levels[0].isEmpty, "round \(round)")
    }
    #expect(written.dropFirst().allSatisfy { $0 < written[0] / 8 }, "\(written)")
    #expect(harness.store.current.levels.joined().count <= 4)
  }

  @Test func aSmallTableStaysBetweenTwoLargeOnesThatDo() throws {
    var random = SeededRandomness(seed: 1)
    var options = TableStoreOptions()
    (options.table.tableSizeBytes, options.compaction.level0Sublevels) = (64 << 10, 1)
    var harness = try StoreHarness(SimulatedDisk(seed: 1), options)
    func flush(_ numbers: some Sequence<Int>) throws -> [UInt64] {
      harness.write(numbers.map { .put(Array("k\(10_000 + $0)".utf8), (0..<60).map { _ in UInt8(random.below(256)) }) })
      try harness.flush()
      harness.horizon.value = Version(harness.version)
      while try harness.store.compactOnce() {}
      return harness.store.current.levels.joined().map(\.metadata.number)
    }
    // They overlap nothing, so each is moved down as it is.
    let before = try [0..<5, 100..<500, 600..<605, 700..<1100, 1200..<1205].map(flush).last ?? []
    try #require(before.count == 5)
    let after = try flush([0, 1200])
    #expect(after.count == 5 && after[1...3] == before[1...3] && after[0] != before[0])
  }

  /// Above the last level and with nothing below it, it is merged in its place until it is gone.
  @Test func aRangeDeletionGoesThatEndsWhereATableBegins() throws {
    var random = SeededRandomness(seed: 1)
    var options = StoreHarness.tinyOptions()
    (options.compaction.baseLevelSizeBytes, options.compaction.level0Sublevels) = (4000, 1)
    var harness = try StoreHarness(SimulatedDisk(seed: 1), options)
    harness.write((0..<400).map { .put(Array("k\(1000 + $0)".utf8), (0..<30).map { _ in UInt8(random.below(256)) }) })
    try harness.flush()
    try harness.store.compactAll()
    let last = try #require(harness.store.current.levels.last).map(\.metadata)
    harness.write([.deleteRange(last[0].lower, last[1].lower)])
    try harness.flush()
    harness.horizon.value = Version(harness.version)
    #expect(try (0..<20).contains { _ in try !harness.store.compactOnce() })
    #expect(harness.store.current.levels.joined().map(\.metadata) == Array(last.dropFirst()))
  }

  /// A counter is all that is written afterwards, so that level 0 never grows and nothing falls into the table again.
  @Test(arguments: [false, true])
  func whatIsDeletedGoesBesideACounter(isDroppedUnderASnapshot: Bool) throws {
    var random = SeededRandomness(seed: 1)
    var options = TableStoreOptions()
    options.table.tableSizeBytes = 32 << 10
    var harness = try StoreHarness(SimulatedDisk(seed: 1), options)
    func key(_ number: Int) -> [UInt8] { Array("k\(10_000 + number)".utf8) }
    func value(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8(random.below(256)) } }
    func size() -> UInt64 { harness.store.current.levels.joined().reduce(0) { $0 + $1.metadata.sizeBytes } }
    let large = 1000..<1020
    harness.write((0..<2000).map { .put(key($0), value(large.contains($0) ? 10_000 : 40)) })
    try harness.flush()
    try harness.store.compactAll()
    let whole = size()
    if isDroppedUnderASnapshot {
      harness.write([.deleteRange(key(large.lowerBound), key(large.upperBound))])
      try harness.flush()
      try harness.store.compactAll()
    } else {
      harness.write(large.map { .delete(key($0)) })
    }
    for _ in 1...70 {
      harness.write([.put(key(0), value(8)), .put(key(1999), value(8))])
      try harness.flush()
      harness.horizon.value = Version(harness.version)
      while try harness.store.compactOnce() {}
    }
    #expect(size() < whole - 190_000)
  }

  /// Writes of all kinds at a few places, with tables between them that nothing touches.
  @Test(arguments: UInt64(1)...12)
  func tablesThatNothingFallsIntoStay(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    var options = StoreHarness.tinyOptions()
    options.compaction.baseLevelSizeBytes = seed % 2 == 0 ? .max : 4000
    var harness = try StoreHarness(SimulatedDisk(seed: seed), options)
    func key(_ number: Int) -> [UInt8] { Array("k\(10_000 + number)".utf8) }
    func value() -> [UInt8] { (0..<30).map { _ in UInt8(random.below(256)) } }
    harness.write((0..<400).map { .put(key(5 * $0), value()) })
    try harness.flush()
    try harness.store.compactAll()
    func cold() -> [UInt64] {
      let within = harness.store.current.levels.joined().map(\.metadata)
      return within.filter { precedes(key(400), $0.lower) && precedes($0.upper, key(800)) }.map(\.number)
    }
    let before = cold()
    try #require(before.count > 3)
    for round in 1...60 {
      for _ in 0...random.below(4) {
        let place = [0, 1000, 1800][random.below(3)] + random.below(220)
        let kinds: [VersionedModel.Write] = [
          .put(key(place), value()), .delete(key(place)), .deleteRange(key(place), key(place + 1 + random.below(40))),
        ]
        harness.write([kinds[random.below(3)]])
      }
      try harness.flush()
      if random.oneIn(4) { harness.horizon.value = Version(harness.version - 1) }
      while try harness.store.compactOnce() {}
      for level in harness.store.current.levels.dropFirst() {
        #expect(!zip(level, level.dropFirst()).contains { $0.metadata.overlaps($1.metadata) }, "round \(round)")
      }
      if random.oneIn(10) { try harness.reopen() }
      for snapshot in [max(Version(1), harness.horizon.value), Version(harness.version)] {
        let all = KeyRange(lower: [], upper: nil)
        let isSame = try StoreHarness.scan(harness.store, all, at: snapshot) == harness.model.scan(all, at: snapshot)
        try #require(isSame, "round \(round) at \(snapshot)")
      }
    }
    #expect(cold() == before)
  }

  @Test(arguments: shapes)
  func matchesTheModel(_ shape: Shape) throws {
    let difference = try Self.run(shape)
    #expect(difference == nil)
  }
}
