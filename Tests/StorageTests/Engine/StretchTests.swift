import Encoding
import Platform
import Storage
import Testing

/// Keys that lie side by side in one source, as those of tables do: what is read of them many at a time, or in pieces.
@Suite struct StretchTests {
  private static let keys = 1500
  private static func key(_ number: Int) -> [UInt8] { [1, UInt8(number >> 8), UInt8(number & 255)] }

  /// Versions of stretches of keys, some over the same few, in two levels and the memtable; and the state behind each version.
  private func engine(
    _ random: inout SeededRandomness, restartInterval: Int, blockSizeBytes: Int
  ) throws -> (engine: Engine, states: [[[UInt8]?]]) {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 4 << 20)
    (options.tables.restartInterval, options.tables.blockSizeBytes) = (restartInterval, blockSizeBytes)
    options.tables.tableSizeBytes = 16 << 10
    let engine = try EngineDriver(seed: 1, spread: 1, options: options).engine
    // All versions stay.
    _ = engine.retainVisible()
    var states = [[[UInt8]?](repeating: nil, count: Self.keys)]
    for version in 1...45 {
      let start = version == 1 ? 0 : random.oneIn(2) ? 700 : random.below(Self.keys)
      let end = version == 1 ? Self.keys : min(Self.keys, start + 1 + random.below(start == 700 ? 20 : 300))
      let deletes = version > 1 && random.oneIn(4)
      var (state, writes) = (states[version - 1], [VersionedModel.Write]())
      for number in stride(from: start, to: end, by: version > 1 && random.oneIn(4) ? 7 : 1) {
        // Some stretches are in the memtable alone.
        if version <= 36, number % 64 < 20 { continue }
        let size = random.oneIn(400) ? 40_000 : random.below(12)
        state[number] = deletes ? nil : [UInt8](repeating: UInt8(version), count: size)
        writes.append(state[number].map { .put(Self.key(number), $0) } ?? .delete(Self.key(number)))
      }
      states.append(state)
      try engine.apply(UInt64(version), UInt64(version), [writes])
      engine.publish(Version(UInt64(version)))
      if version == 30 { try engine.compact() } else if version == 36 { try engine.flush() }
    }
    return (engine, states)
  }

  @Test(arguments: [(1, 256), (3, 256), (8, 4096), (16, 4096), (100, 4096)])
  func batchesGoBackwards(_ restartInterval: Int, _ blockSizeBytes: Int) throws {
    var random = SeededRandomness(seed: UInt64(restartInterval))
    let (engine, states) = try engine(&random, restartInterval: restartInterval, blockSizeBytes: blockSizeBytes)
    for _ in 0..<60 {
      let (version, low, most) = (1 + random.below(45), random.below(900), 1 << (3 + random.below(6)))
      let high = min(Self.keys, low + random.below(Self.keys))
      let range = KeyRange(lower: Self.key(low), upper: Self.key(high))
      let cursor = try engine.makeCursor(range, at: Version(UInt64(version)), direction: .reverse)
      let (batch, withKeys) = (RowBatch(), !random.oneIn(4))
      var found: [[UInt8]] = []
      repeat {
        try cursor.next(into: batch, atMost: most, withKeys: withKeys)
        #expect(batch.count <= most)
        found += (0..<batch.count).map { (withKeys ? Array(batch.key($0)) : []) + Array(batch.value($0)) }
      } while batch.count > 0
      let expected = (low..<high).reversed().compactMap { number in
        states[version][number].map { (withKeys ? Self.key(number) : []) + $0 }
      }
      let isRight = found == expected
      try #require(isRight, "\(low)..<\(high) at \(version), by \(most)")
    }
  }

  @Test func piecesAreSmallAndLeaveNothingOut() throws {
    var random = SeededRandomness(seed: 1)
    let engine = try engine(&random, restartInterval: 8, blockSizeBytes: 256).engine
    // These are in the memtable alone.
    try engine.apply(46, 46, [(Self.keys..<3000).map { .put(Self.key($0), []) }])
    let range = KeyRange(lower: Self.key(100), upper: Self.key(2900))
    let all = try engine.pieces(of: range) { _ in true }.chosen
    #expect(all.map(\.lower) + [range.upper] == [range.lower] + all.map(\.upper))
    let keys = (100..<2900).map(Self.key)
    #expect(
      all.allSatisfy { piece in keys.count { !precedes($0, piece.lower) && precedes($0, piece.upper ?? []) } <= 64 })
    #expect(
      try engine.pieces(of: range) { ($0.last ?? 0) % 3 == 0 }.chosen == all.filter { ($0.lower.last ?? 0) % 3 == 0 })
  }
}
