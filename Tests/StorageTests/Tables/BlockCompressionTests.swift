import Platform
import Simulation
import Storage
import Testing

@Suite struct BlockCompressionTests {
  @Test func compressionIsTakenUpAgainBehindWhatGainsNothing() throws {
    var harness = try StoreHarness(SimulatedDisk(seed: 1), TableStoreOptions())
    defer { harness.store.close() }
    var random = SeededRandomness(seed: 2)
    let values = (0..<1000).map { number in (0..<1000).map { _ in number < 200 ? UInt8(random.below(256)) : 0 } }
    harness.write(values.enumerated().map { .put(BlockCacheTests.key($0), $1) })
    try harness.flush()
    #expect(try StoreHarness.scan(harness.store, .all, at: .latest).map(\.value) == values)
    #expect(harness.store.manifestState.levels.joined().map(\.sizeBytes).reduce(0, +) < 300_000)
  }
}
