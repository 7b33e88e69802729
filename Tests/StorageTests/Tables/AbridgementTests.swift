import Encoding
import Platform
import Simulation
import Storage
import Testing

@Suite struct AbridgementTests {
  /// Leaves the first four bytes.
  static let abridger = Abridger(leastSizeBytes: 100) { _, value in Array(value.prefix(4)) }

  private func makeHarness(_ seed: UInt64) throws -> StoreHarness {
    var options = StoreHarness.tinyOptions()
    (options.table.indexBlockSizeBytes, options.table.tableSizeBytes) = (500, 4000)
    options.table.abridger = Self.abridger
    return try StoreHarness(SimulatedDisk(seed: seed), options)
  }

  /// The reader changes its mind all the time.
  @Test(arguments: 1...12 as ClosedRange<UInt64>) func bothLeavesLeadToTheModelsEntries(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    var harness = try makeHarness(seed)
    defer { harness.store.close() }
    var (scannedShort, foundShort) = (0, 0)
    func heads(_ entries: [VersionedModel.Entry]) -> [VersionedModel.Entry] {
      entries.map { .init(key: $0.key, value: Array($0.value.prefix(4)), version: $0.version) }
    }
    for _ in 0..<6 {
      for _ in 0..<60 {
        let key = [1, UInt8(random.below(40)), 7, 7]
        let value = [UInt8](repeating: UInt8(random.below(256)), count: 5 + random.below(random.oneIn(2) ? 900 : 9))
        harness.write([random.oneIn(5) ? .delete(key) : .put(key, value)])
      }
      try harness.flush()
      _ = try harness.store.compactOnce()
      #expect(try harness.store.verify() == [])
      for direction in [Direction.forward, .reverse, .forward, .reverse] {
        let (set, snapshot) = (harness.store.current, Version(1 + UInt64(random.below(Int(harness.version)))))
        let (range, reading) = (KeyRange(lower: [1, UInt8(random.below(20))]), AbridgedReading())
        let cursors = set.makeCursors(maximumVersion: snapshot, abridged: reading)
        let cursor = VisibleCursor(MergingCursor(cursors), [], range, at: snapshot, direction)
        var found: [VersionedModel.Entry] = []
        while try cursor.next() {
          found.append(.init(key: Array(cursor.key), value: Array(cursor.value), version: cursor.version))
          reading.isOn = !random.oneIn(3)
        }
        scannedShort += found.count { $0.value.count == 4 }
        let expected = harness.model.scan(range, at: snapshot)
        #expect(heads(direction == .forward ? found : found.reversed()) == heads(expected))
        #expect(try StoreHarness.scan(harness.store, range, at: snapshot) == expected)
        for entry in expected {
          var pin = BlockPin()
          let value = try entry.key.withUnsafeBytes {
            Array(try set.find($0, at: snapshot, abridged: true, &pin).value)
          }
          #expect(value == entry.value || value == Array(entry.value.prefix(4)))
          if value.count == 4 { foundShort += 1 }
        }
      }
    }
    #expect(scannedShort > 10 && foundShort > 10)
  }

  /// At 100 bytes the short form would be more than a quarter of its block.
  @Test(arguments: [(50, 1), (100, 1), (900, 2)]) func onlyTablesThatGainHaveTheNewFormat(_ size: Int, _ format: Int)
    throws
  {
    var harness = try makeHarness(1)
    harness.write([.put([1], Array(repeating: 1, count: size))])
    try harness.flush()
    harness.store.close()
    let path = try #require(harness.disk.paths.first { $0.hasSuffix(".table") })
    #expect(try TableInspector(path, disk: harness.disk).describe().contains("format \(format),"))
  }
}
