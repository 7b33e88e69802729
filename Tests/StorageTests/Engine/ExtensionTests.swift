import Encoding
import Storage
import Testing

/// A slot is applied in parts, and tables hold whole slots all the same.
@Suite struct ExtensionTests {
  private func extend(_ engine: Engine, slot: UInt64, version: UInt64) throws -> Bool {
    let key = [50, UInt8(version >> 8), UInt8(truncatingIfNeeded: version)]
    return try encodeGroup([[.put(key, [UInt8](repeating: 1, count: 200))]]).withUnsafeBytes {
      try engine.extend(slot: Slot(slot), firstVersion: Version(version), transactionCount: 1, payload: $0)
    }
  }

  @Test func aSlotEndsWithItsMemtable() throws {
    var options = EngineOptions()
    options.background = false
    options.memtableSizeBytes = 16 << 10
    let driver = try EngineDriver(seed: 1, spread: 30, options: options)
    let engine = driver.engine
    defer { engine.close() }
    try engine.apply(1, 1, [[.put([1], [1])]])
    #expect(try !extend(engine, slot: 2, version: 2))
    #expect(try extend(engine, slot: 1, version: 2))
    engine.publish(Version(2))
    try engine.flush()
    #expect(try !extend(engine, slot: 1, version: 3))
    try engine.apply(2, 3, [[.put([2], [1])]])
    var last: UInt64 = 3
    while last < 1000, try extend(engine, slot: 2, version: last + 1) { last += 1 }
    engine.publish(Version(last))
    #expect((20..<100).contains(last) && engine.statistics.waitingMemtables == 1)
    #expect(try engine.work())
    #expect(engine.flushedPosition == (Slot(2), Version(last)))
    #expect(try engine.entries(KeyRange(), at: Version(last)).count == Int(last))
  }
}
