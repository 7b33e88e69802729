import Encoding
import Platform
import Storage
import Testing

/// Scans that begin with deleted keys: they pass few of them, and miss nothing that is put among them.
@Suite struct GapTests {
  private static let queue = KeyRange(lower: [1], upper: [2])
  private static let directions = [Direction.forward, .reverse]

  /// A scan in that direction meets the numbers in their order.
  private static func key(_ number: Int, _ direction: Direction) -> [UInt8] {
    let place = direction == .forward ? number : 0xffff - number
    return [1, UInt8(place >> 8), UInt8(place & 255)]
  }

  private final class Writer {
    let driver: EngineDriver
    private var version: UInt64 = 0

    init(seed: UInt64) throws {
      driver = try EngineDriver(seed: seed, spread: 1, options: EngineDriver.smallOptions(memtableSizeBytes: 1 << 20))
    }

    func commit(_ writes: [VersionedModel.Write]) throws {
      version += 1
      try driver.engine.apply(version, version, [writes])
      driver.engine.publish(Version(version))
    }
  }

  @Test(arguments: directions)
  func aQueueCostsNoMoreWithEveryJob(_ direction: Direction) throws {
    let writer = try Writer(seed: 1)
    let engine = writer.driver.engine
    var most = 0
    for job in 0..<1000 {
      try writer.commit([.put(Self.key(job + 1, direction), [1]), .delete(Self.key(job, direction))])
      let cursor = try engine.makeCursor(Self.queue, at: engine.visibleVersion, direction: direction)
      #expect(try cursor.next() && cursor.entry.key == Self.key(job + 1, direction))
      most = max(most, cursor.deletionsPassed)
    }
    #expect(most < 10)
  }

  /// They are passed many at a time: none may take along a row of the same memtable, of a table, or of an older snapshot.
  @Test(arguments: UInt64(1)...4)
  func longRunsOfDeletionsEndAtEveryRow(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 20)
    let engine = try EngineDriver(seed: seed, spread: 1, options: options).engine
    var model = VersionedModel()
    func key() -> [UInt8] { Self.key(random.below(600), .forward) }
    func commit(_ version: UInt64, _ writes: Set<[UInt8]>, _ write: ([UInt8]) -> VersionedModel.Write) throws {
      model.apply(writes.map(write), Version(version))
      try engine.apply(version, version, [writes.map(write)])
      engine.publish(Version(version))
    }
    try commit(1, Set((0..<30).map { _ in key() })) { .put($0, [1]) }
    if seed > 1 { try engine.flush() }
    for version in UInt64(2)...7 {
      let isPut = version % 2 == 1
      try commit(version, Set((0..<(isPut ? 8 : 500)).map { _ in key() })) { isPut ? .put($0, [2]) : .delete($0) }
    }
    for _ in 0..<300 {
      let (range, snapshot) = (KeyRange(lower: key(), upper: key()), Version(UInt64(1 + random.below(7))))
      try #require(
        try engine.entries(range, at: snapshot) == model.scan(range, at: snapshot), "\(range) at \(snapshot)")
    }
  }

  @Test(arguments: 1...6 as ClosedRange<UInt64>, directions)
  func everySnapshotShowsWhatItHas(_ seed: UInt64, _ direction: Direction) throws {
    let writer = try Writer(seed: seed)
    let engine = writer.driver.engine
    var random = SeededRandomness(seed: seed)
    var live: Set<Int> = []
    var past: [(hold: SnapshotHold, live: Set<Int>)] = []
    for job in 0..<600 {
      // Now and then a job comes back, far before the head.
      let added = random.oneIn(25) ? random.below(job + 1) : job
      var writes: [VersionedModel.Write] = [.put(Self.key(added, direction), [1])]
      live.insert(added)
      while live.count > random.below(8), let head = live.min() {
        live.remove(head)
        writes.append(.delete(Self.key(head, direction)))
      }
      try writer.commit(writes)
      past.append((engine.retainVisible(), live))
      if past.count > 12 { engine.release(past.removeFirst().hold) }
      if random.oneIn(200) { try engine.flush() }
      for (hold, live) in [past[past.count - 1], past[random.below(past.count)]] where !random.oneIn(4) {
        let found = try engine.entries(Self.queue, at: hold.version, direction).map(\.key)
        #expect(found == live.sorted().map { Self.key($0, direction) }, "seed \(seed), job \(job), at \(hold.version)")
      }
    }
  }

  @Test(arguments: [1, 3, 256])
  func jobsThatWaitAtTheHeadHideNoGap(batchRows: Int) throws {
    let writer = try Writer(seed: 1)
    let (engine, batch) = (writer.driver.engine, RowBatch())
    var random = SeededRandomness(seed: UInt64(batchRows))
    var live: Set = [0, 3000]
    // Deletions that hide nothing would be passed in too few steps for a gap.
    try writer.commit(stride(from: 0, through: 6000, by: 50).map { .put(Self.key($0, .forward), [1]) })
    try engine.flush()
    try writer.commit(
      (0...6000).map { live.contains($0) ? .put(Self.key($0, .forward), [1]) : .delete(Self.key($0, .forward)) })
    for round in 0..<200 {
      if round > 4, case let job = live.count > 4 ? live.sorted()[random.below(5)] : random.below(6000) {
        live.formSymmetricDifference([job])
        try writer.commit([live.contains(job) ? .put(Self.key(job, .forward), [1]) : .delete(Self.key(job, .forward))])
      }
      if round == 100 { try engine.flush() }
      let cursor = try engine.makeCursor(Self.queue, at: engine.visibleVersion)
      var found: [[UInt8]] = []
      repeat {
        try cursor.next(into: batch, atMost: batchRows, withKeys: true)
        found += (0..<batch.count).map { Array(batch.key($0)) }
      } while batch.count > 0
      #expect(found == live.sorted().map { Self.key($0, .forward) }, "round \(round)")
      if round == 4 { #expect(1..<10 ~= cursor.deletionsPassed) }
    }
  }

  /// Every version has exactly one key, which a reader must find whatever the writer does meanwhile.
  @Test(arguments: directions)
  func readersBesideTheWriter(_ direction: Direction) async throws {
    let writer = try Writer(seed: 1)
    let engine = writer.driver.engine
    @Sendable func place(_ version: UInt64) -> Int { Int(version % 7 == 0 ? version / 3 : version) }
    try writer.commit([.put(Self.key(place(1), direction), [1])])
    let last: UInt64 = 6000
    try await withThrowingTaskGroup(of: Void.self) { group in
      for _ in 0..<2 {
        group.addTask {
          for _ in 0..<3000 {
            let hold = engine.retainVisible()
            defer { engine.release(hold) }
            let found = try engine.entries(Self.queue, at: hold.version, direction).map(\.key)
            #expect(found == [Self.key(place(hold.version.rawValue), direction)], "at \(hold.version)")
          }
        }
      }
      for version in 2...last {
        try writer.commit([
          .delete(Self.key(place(version - 1), direction)), .put(Self.key(place(version), direction), [1]),
        ])
      }
      try await group.waitForAll()
    }
  }
}
