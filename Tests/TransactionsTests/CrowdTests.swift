import Encoding
import Platform
import Storage
import Testing
import Transactions

/// A transaction that writes much makes way for small commits beside it, and only for those.
@Suite struct CrowdTests {
  private static let value = String(repeating: "v", count: 1000)
  private static let day: UInt64 = 86_400_000_000_000
  private let database: TestDatabase

  init() throws {
    var options = TransactionManagerOptions()
    options.stagingSizeBytes = 8 << 20
    options.crowdLastsNanoseconds = Self.day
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

  /// Commits that were made before a batch began.
  struct Before: Sendable {
    var count = 3
    var session: UInt64 = 2
    var loader: UInt64 = 1
    var sizeBytes = 10
    var daysAgo: Int64 = 0
    var isCrowd = false
  }

  @Test(arguments: [
    Before(isCrowd: true), Before(count: 5000, isCrowd: true), Before(count: 2), Before(session: 1), Before(session: 0),
    Before(loader: 0), Before(sizeBytes: 100_000), Before(daysAgo: 2), Before(daysAgo: -2),
  ])
  func aQuickBatchGoesByTheCommitsBeforeIt(_ before: Before) throws {
    database.log.setTime(UInt64(Int64(LinuxClock().wallNanoseconds) - before.daysAgo * Int64(Self.day)))
    for _ in 0..<before.count {
      let small = try database.manager.begin(TransactionOptions(session: before.session))
      try small.put("small", String(repeating: "s", count: before.sizeBytes))
      try small.commit()
    }
    let start = database.engine.visibleVersion.rawValue
    let loader = try database.manager.begin(TransactionOptions(session: before.loader))
    try load(loader, 0..<2000)
    // At least a MiB, in small parts.
    let parts = database.engine.visibleVersion.rawValue - start
    #expect(before.isCrowd ? parts >= 8 : parts == 0, "\(parts) parts")
    try loader.commit()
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

  /// Staged, they would leave intervals behind that cover what was read, or keep the snapshot from moving.
  @Test(arguments: [IsolationLevel.repeatableRead, .serializable])
  func insertsBehindALaterSavepointAreUndoneExactly(_ isolation: IsolationLevel) throws {
    let (loader, other) = (try database.begin(isolation), try database.begin(isolation))
    try load(loader, 0..<2000, beside: commitSmall)
    let (staged, savepoint) = (try StagingTests.stagedCount(database), loader.savepoint())
    try #require(staged > 0)
    // More keys than the certifier tells apart; fewer than repeatable read remembers.
    let (count, size) = isolation == .serializable ? (20_000, 0) : (500, 3000)
    for row in 100_000..<100_000 + count {
      #expect(try loader.insert(Array("u\(row)".utf8), [UInt8](repeating: 1, count: size)))
      try loader.makeRoom()
    }
    #expect(try StagingTests.stagedCount(database) == staged)
    loader.rollback(to: savepoint)
    if isolation == .serializable {
      _ = (try loader.get("watched"), try other.get("u110000"))
      try other.put("watched", "changed")
    } else {
      try database.write(["late": "theirs"])
      try loader.put("late", "own")
    }
    try other.commit()
    try loader.commit()
    database.expectEmpty()
  }

  @Test func aSavepointKeepsNoMoreInMemoryThanTheBound() throws {
    let loader = try database.begin(.serializable)
    try load(loader, 0..<2000, beside: commitSmall)
    _ = loader.savepoint()
    try load(loader, 2000..<10_000)
    #expect(try StagingTests.stagedCount(database) > 5000)
    loader.rollback()
  }

  /// Alone it would have had all in memory, where there is room for the longest key.
  @Test(arguments: IsolationLevel.allCases, [(0, false), (0, true), (10_000, false), (10_000, true)])
  func whatCannotBeStagedTakesAllBack(_ isolation: IsolationLevel, _ end: (more: Int, isPrepared: Bool)) throws {
    let longest = String(repeating: "l", count: WriteBatch.maximumKeySizeBytes)
    try database.write(["k100003": "old", "k100020": "old"])
    let loader = try database.begin(isolation)
    try loader.delete("k100003")
    try loader.deleteRange("k100020", "k100022")
    try load(loader, 4..<2000, beside: commitSmall)
    try #require(try hasStaged)
    try loader.put(longest, "long")
    try loader.put("k100004", "newer")
    try loader.delete("k100005")
    try loader.deleteRange("k100006", "k100009")
    try loader.put("k100007", "again")
    try load(loader, 2000..<2000 + end.more)
    if end.isPrepared {
      let description = PreparedTransaction(identifier: "p", time: 0, number: 1, owner: "")
      try #require(try database.manager.prepare(loader, as: description))
      if case .found(let ending) = try database.manager.openPrepared("p", session: 0) { _ = try ending.commit() }
    } else {
      try loader.commit()
    }
    let reader = try database.begin()
    #expect(try reader.get(longest) == "long")
    #expect(try reader.scan("k", "k100009") == "k100004=newer k100007=again")
    #expect(try (9..<2000 + end.more).allSatisfy { try reader.get("k\(100_000 + $0)") == Self.value })
    // The locks are given back. Behind this commit, so is what was staged.
    try reader.put("k100010", "free")
    try reader.commit()
    #expect(try !hasStaged)
    database.expectEmpty()
  }

  /// The first goes into the memtable that is there, the others each begin one. Needs Linux 5.14.
  @Test func aBatchFindsItsMemoryBeforeOthersWaitForIt() throws {
    let database = try TestDatabase(.held, memtableSizeBytes: 16 << 20)
    let sizeBytes = 12_000_000
    for round in 0..<3 {
      let loader = try database.begin(.readCommitted)
      try load(loader, round * 12_000..<(round + 1) * 12_000)
      #expect(!database.engine.hasMemory(forBatchOf: sizeBytes), "round \(round)")
      try loader.commit { #expect((try? $0.get()) != nil) }
      #expect(database.engine.hasMemory(forBatchOf: sizeBytes), "round \(round)")
      database.log.deliver()
    }
    let reader = try database.begin()
    #expect(try (0..<36_000).allSatisfy { try reader.get("k\(100_000 + $0)") == Self.value })
    reader.rollback()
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
