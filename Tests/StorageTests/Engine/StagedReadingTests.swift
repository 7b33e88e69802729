import Encoding
import Storage
import Testing

@Suite struct StagedReadingTests {
  /// Until the flush that a large transaction leaves has ended, its rows and all others are read as many at a time as ever.
  @Test(arguments: [50, 60] as [UInt8])
  func rowsComeManyAtATime(_ table: UInt8) throws {
    let driver = try EngineDriver(
      seed: 1, spread: 30, options: EngineDriver.smallOptions(memtableSizeBytes: 1 << 20))
    defer { driver.engine.close() }
    let mark: [UInt8] = [StagedWrite.space, 9]
    let head = StagedWrite.head(WriteBatch.Kind.put.rawValue, strength: 4)
    let rows = (0..<50).map { UInt8($0) }
    try driver.engine.apply(1, 1, [rows.map { .put([50, $0], [$0]) }])
    try driver.engine.apply(2, 2, [rows.map { .put(mark + [60, $0], [head, $0]) }])
    // What is staged may lie in tables when it takes effect.
    try driver.engine.flush()
    try driver.engine.apply(3, 3, [[.takeStaged(mark, [])]])
    driver.engine.publish(Version(3))
    let cursor = try driver.engine.makeCursor(KeyRange(lower: [table], upper: [table + 1]), at: Version(3))
    let batch = RowBatch()
    try cursor.next(into: batch, atMost: 64, withKeys: false)
    // A batch ends early when it has many blocks, which are small here.
    #expect(batch.count >= 8)
    #expect((0..<batch.count).allSatisfy { Array(batch.value($0)) == [rows[$0]] })
  }

  @Test(arguments: [StagedWrite.space, 50]) func onlyWhatIsNotStagedStaysInTheCache(_ space: UInt8) throws {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 20)
    options.flushFillsCache = true
    let driver = try EngineDriver(seed: 1, spread: 30, options: options)
    defer { driver.engine.close() }
    let key: [UInt8] = [space, 9, 60, 1]
    try driver.engine.apply(1, 1, [[.put(key, [1])]])
    driver.engine.publish(Version(1))
    try driver.engine.flush()
    driver.disk.crash()
    let isRead = key.withUnsafeBytes { (try? driver.engine.get($0, at: Version(1), &driver.pin)) != nil }
    #expect(isRead == (space != StagedWrite.space))
  }

  /// Values that were read stay what they are until the batch is filled again, also where the sources take turns and no block
  /// stays in a cache.
  @Test func valuesStayWhereSourcesTakeTurns() throws {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 20)
    options.blockCacheSizeBytes = 0
    let driver = try EngineDriver(seed: 1, spread: 30, options: options)
    defer { driver.engine.close() }
    let mark: [UInt8] = [StagedWrite.space, 9]
    let head = StagedWrite.head(WriteBatch.Kind.put.rawValue, strength: 4)
    let rows = (0..<250).map { UInt8($0) }
    func value(_ row: UInt8) -> [UInt8] { [UInt8](repeating: row, count: 60) }
    try driver.engine.apply(1, 1, [rows.filter { $0 % 2 == 0 }.map { .put([50, $0], value($0)) }])
    try driver.engine.apply(2, 2, [rows.filter { $0 % 2 == 1 }.map { .put(mark + [50, $0], [head] + value($0)) }])
    try driver.engine.flush()
    try driver.engine.apply(3, 3, [[.takeStaged(mark, [])]])
    driver.engine.publish(Version(3))
    let cursor = try driver.engine.makeCursor(KeyRange(prefix: [50]), at: Version(3))
    let batch = RowBatch()
    var found: [[UInt8]] = []
    repeat {
      try cursor.next(into: batch, atMost: 256, withKeys: false)
      found += (0..<batch.count).map { Array(batch.value($0)) }
    } while batch.count > 0
    #expect(found == rows.map(value))
  }
}
