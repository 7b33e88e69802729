import Encoding
import Storage
import Testing
import Transactions

/// A transaction that writes much makes way for small commits beside it, and only for those.
@Suite struct CrowdTests {
  private static let value = String(repeating: "v", count: 1000)
  private let database: TestDatabase

  init() throws {
    var options = TransactionManagerOptions()
    options.stagingSizeBytes = 8 << 20
    database = try TestDatabase(memtableSizeBytes: 64 << 20, options: options)
  }

  /// Writes a kB for each row, and calls `beside` after every hundredth.
  private func load(_ loader: Transaction, _ rows: Range<Int>, beside: (Int) throws -> Void = { _ in }) throws {
    for row in rows {
      try StagingTests.load(loader, ["k\(100_000 + row)"], Self.value)
      if row % 100 == 0 { try beside(row) }
    }
  }

  private func commitSmall(_ row: Int) throws { try database.write(["small": "\(row)"]) }
  private var hasStaged: Bool { get throws { try StagingTests.stagedCount(database) > 0 } }

  @Test(arguments: [IsolationLevel.readCommitted, .repeatableRead, .serializable], [false, true])
  func itStagesEarlyInACrowd(_ isolation: IsolationLevel, isCrowded: Bool) throws {
    let loader = try database.begin(isolation)
    try load(loader, 0..<900, beside: commitSmall)
    #expect(try !hasStaged)
    try load(loader, 900..<5000) { if isCrowded { try commitSmall($0) } }
    #expect(try hasStaged == isCrowded)
    try loader.commit()
    let reader = try database.begin()
    #expect(try (0..<5000).allSatisfy { try reader.get("k\(100_000 + $0)") == Self.value })
    reader.rollback()
    database.expectEmpty()
  }

  @Test(arguments: [IsolationLevel.readCommitted, .repeatableRead, .serializable])
  func aSavepointKeepsStricterLevelsInMemory(_ isolation: IsolationLevel) throws {
    let loader = try database.begin(isolation)
    _ = loader.savepoint()
    try load(loader, 0..<5000, beside: commitSmall)
    #expect(try hasStaged == (isolation == .readCommitted))
    loader.rollback()
  }

  @Test func locksAloneStayInMemory() throws {
    let locker = try database.begin(.readCommitted)
    for row in 0..<4000 {
      _ = try locker.lock(Array("k\(row)\(Self.value)".utf8), .update, .wait)
      try locker.makeRoom()
      if row % 100 == 0 { try commitSmall(row) }
    }
    #expect(try !hasStaged)
    locker.rollback()
  }

  /// Followers of changes would be told of it as of a large one.
  @Test func manyShortRowsStayInMemory() throws {
    let loader = try database.begin(.readCommitted)
    for row in 0..<60_000 {
      try StagingTests.load(loader, ["k\(row)"], "v")
      if row % 1000 == 0 { try commitSmall(row) }
    }
    #expect(try !hasStaged)
    loader.rollback()
  }

  @Test func aFlushThatIsBehindGetsNoMoreWork() throws {
    let first = try database.begin(.readCommitted)
    try load(first, 0..<3000, beside: commitSmall)
    try first.commit()
    let second = try database.begin(.readCommitted)
    try load(second, 3000..<6000, beside: commitSmall)
    #expect(try !hasStaged)
    try database.engine.flush()
    try load(second, 6000..<8000, beside: commitSmall)
    #expect(try hasStaged)
    second.rollback()
  }

  @Test func othersPartsAreNoCrowd() throws {
    let (large, loader) = (try database.begin(.readCommitted), try database.begin(.readCommitted))
    try load(large, 100_000..<110_000)
    var next = 110_000
    try load(loader, 0..<4000) { _ in
      try load(large, next..<next + 1000)
      next += 1000
    }
    large.rollback()
    #expect(try !hasStaged)
    loader.rollback()
  }

  @Test func partsAreSmallForAsLongAsOthersCommit() throws {
    let loader = try database.begin(.readCommitted)
    func parts(_ rows: Range<Int>, isCrowded: Bool) throws -> Int {
      let before = database.engine.visibleVersion.rawValue
      try load(loader, rows) { if isCrowded { try commitSmall($0) } }
      return Int(database.engine.visibleVersion.rawValue - before) - (isCrowded ? rows.count / 100 : 0)
    }
    let counts = try [false, true, false, false].enumerated().map { turn, isCrowded in
      try parts(turn * 10_000..<(turn + 1) * 10_000, isCrowded: isCrowded)
    }
    // Ten MB each, and every step ends with a part of what is left.
    #expect(counts[0] <= 20 && counts[1] >= 64 && counts[3] <= 20, "\(counts)")
    try loader.commit()
    database.expectEmpty()
  }
}
