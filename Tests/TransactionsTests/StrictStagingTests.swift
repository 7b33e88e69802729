import Encoding
import Platform
import Storage
import Testing
import Transactions

/// Staging from repeatable read on: snapshots move, and the certifier decides, as if all were in memory.
@Suite struct StrictStagingTests {
  private static func name(_ number: Int) -> String { "k" + String(String(100_000 + number).dropFirst()) }

  private static func isLocked(_ key: String, in database: TestDatabase) throws -> Bool {
    let other = try database.begin(.readCommitted)
    defer { other.rollback() }
    return try other.lock(key, .update, .skipLocked) == .skipped
  }

  /// Twice, so that the second undoing finds what the first has left.
  @Test(arguments: [IsolationLevel.repeatableRead, .serializable], [0, 1024])
  func aStatementThatIsRunAgainKeepsItsLocksAlone(isolation: IsolationLevel, claimThreshold: Int) throws {
    let database = try StagingTests.database(claimThreshold: claimThreshold)
    let loader = try database.begin(isolation)
    let savepoint = loader.savepoint()
    // Still in memory when the statement begins.
    try loader.put("a", "before")
    try #require(loader.openStatement())
    for (written, changed) in [("b", "x"), ("c", "y")] {
      #expect(try loader.get(changed) == nil)
      try StagingTests.load(loader, ["a", written], "undone")
      try database.write([changed: "theirs"])
      #expect(throws: TransactionError.self) { try loader.put(changed, "undone") }
      guard case .again = try loader.repeatStatement(hasAnswered: false) else {
        Issue.record("the statement is not run again")
        return
      }
      #expect(try loader.scan("a", "w") == "a=before")
    }
    try StagingTests.load(loader, ["d"], "kept")
    loader.closeStatement()
    #expect(try loader.scan("a", "z") == "a=before d=kept x=theirs y=theirs")
    #expect(try ["a", "b", "c", "d", "x", "y"].allSatisfy { try Self.isLocked($0, in: database) })
    loader.rollback(to: savepoint)
    #expect(try ["a", "b", "c", "d", "x", "y"].allSatisfy { try !Self.isLocked($0, in: database) })
    try loader.commit()
    #expect(try StagingTests.stagedCount(database) == 0)
    database.expectEmpty()
  }

  /// A key was found free under a lock that the savepoint gives back: the snapshot must not move past who takes it.
  @Test func whatWasSeenUnderAStagedLockStaysSeen() throws {
    let database = try StagingTests.database()
    let loader = try database.begin(.repeatableRead)
    let savepoint = loader.savepoint()
    #expect(try loader.insert(Array("a".utf8), [1]))
    try loader.makeRoom()
    loader.rollback(to: savepoint)
    try database.write(["a": "theirs", "b": "theirs"])
    #expect(throws: TransactionError.self) { try loader.put("b", "own") }
    loader.rollback()
    database.expectEmpty()
  }

  /// The other one has read `read` and changes what the loader has read: a cycle, if the loader writes that.
  private static func commitsBeside(_ read: String, limit: Int, _ work: (Transaction) throws -> Void) throws -> Bool {
    var options = TransactionManagerOptions()
    (options.stagingSizeBytes, options.claimThreshold, options.readsPerTransaction) = (20_000, 0, limit)
    let database = try TestDatabase(options: options)
    defer { database.expectEmpty() }
    let (loader, other) = (try database.begin(.serializable), try database.begin(.serializable))
    _ = (try loader.get("watched"), try other.get(read))
    try work(loader)
    try #require(try StagingTests.stagedCount(database) > 0)
    try other.put("watched", "changed")
    try other.commit()
    do throws(TransactionError) { return try loader.commit() != nil } catch {
      guard case .serializationFailure(let failure) = error, failure.reason == .cycle else { throw error }
      #expect(failure.cycle.last?.keys == KeyRange(key: Array(read.utf8)))
      #expect(try StagingTests.stagedCount(database) == 0)
      return false
    }
  }

  /// Of 2,000 keys every one counts, known or merged, and what lies far from all of them does not.
  @Test(arguments: [64, 16 << 10]) func stagedKeysCloseCycles(limit: Int) throws {
    var random = SeededRandomness(seed: 7)
    let keys = (0..<2000).map { Self.name($0 * 2) }.shuffled(using: &random)
    func commits(_ read: String) throws -> Bool {
      try Self.commitsBeside(read, limit: limit) { try StagingTests.load($0, keys + ["m"], "1") }
    }
    for place in [0, 63, 64, 65, 1000, 1999] { #expect(try !commits(keys[place]), "\(keys[place])") }
    #expect(try !commits("m"))
    #expect(try commits("l"))
    #expect(try commits(Self.name(1001)) == (limit > 2000))
  }

  @Test func keysThatAreWrittenAgainCountOnce() throws {
    for (read, isWritten) in [(Self.name(1000), true), (Self.name(1001), false), (Self.name(2500), false)] {
      let commits = try Self.commitsBeside(read, limit: 2000) { loader in
        try StagingTests.load(loader, (0..<1000).map { Self.name($0 * 2) }, "kept")
        let savepoint = loader.savepoint()
        for _ in 0..<6 { try StagingTests.load(loader, (0..<1500).map { Self.name($0 * 2) }, "undone") }
        loader.rollback(to: savepoint)
      }
      #expect(commits != isWritten, "\(read)")
    }
  }

  @Test func keysThatWereUndoneCloseNone() throws {
    for (read, isWritten) in [(Self.name(7), true), (Self.name(1500), false)] {
      let commits = try Self.commitsBeside(read, limit: 16 << 10) { loader in
        try StagingTests.load(loader, (0..<1000).map(Self.name), "kept")
        let savepoint = loader.savepoint()
        try StagingTests.load(loader, (0..<2000).map(Self.name), "undone")
        loader.rollback(to: savepoint)
      }
      #expect(commits != isWritten)
    }
  }

  /// The first key is among megabytes that were merged, and whose memory was given back.
  @Test func manyReadsTakeBoundedMemory() throws {
    var options = TransactionManagerOptions()
    (options.readsPerTransaction, options.certifierSizeBytes) = (16, 16 << 20)
    let database = try TestDatabase(options: options)
    let (reader, other) = (try database.begin(.serializable), try database.begin(.serializable))
    let tail = String(repeating: "x", count: 4000)
    for number in 0..<8000 { _ = try reader.get(Self.name(number) + tail) }
    #expect(try other.get("a") == nil)
    try reader.put("a", "1")
    try reader.commit()
    try other.put(Self.name(0) + tail, "1")
    // With all of its 32 MB the reader would have been contracted: `undecided`.
    do throws(TransactionError) {
      try other.commit()
      Issue.record("write skew is committed")
    } catch {
      guard case .serializationFailure(let failure) = error else { throw error }
      #expect(failure.reason == .cycle)
    }
    database.expectEmpty()
  }

  /// Rows are loaded into a gap without a look at each, which is a read all the same.
  @Test func keysThatWereFoundInAGapCountAsRead() throws {
    let database = try TestDatabase()
    let (loader, other) = (try database.begin(.serializable), try database.begin(.serializable))
    let savepoint = loader.savepoint()
    for number in 0..<200 { #expect(try loader.insert(Array(Self.name(number).utf8), [])) }
    loader.rollback(to: savepoint)
    try loader.put("a", "1")
    #expect(try other.get("a") == nil)
    try other.put(Self.name(150), "1")
    try other.commit()
    #expect(throws: TransactionError.self) { try loader.commit() }
    database.expectEmpty()
  }

  /// It has written nothing, whatever was merged and undone: no read of another leads to it.
  @Test func whatWasUndoneIsNotPrepared() throws {
    var options = TransactionManagerOptions()
    (options.stagingSizeBytes, options.readsPerTransaction) = (0, 2)
    let database = try TestDatabase(options: options)
    let (loader, other) = (try database.begin(.serializable), try database.begin(.serializable))
    _ = (try loader.get("watched"), try other.get("b"))
    let savepoint = loader.savepoint()
    try StagingTests.load(loader, ["a", "b", "c", "d"], "undone")
    loader.rollback(to: savepoint)
    try other.put("watched", "changed")
    try other.commit()
    #expect(
      try database.manager.prepare(loader, as: PreparedTransaction(identifier: "p", time: 0, number: 1, owner: "")))
    if case .found(let ending) = try database.manager.openPrepared("p", session: 0) { _ = try ending.rollback() }
    database.expectEmpty()
  }

  @Test(arguments: IsolationLevel.allCases) func whatIsStagedCanBePrepared(isolation: IsolationLevel) throws {
    let database = try StagingTests.database(claimThreshold: 2)
    try database.write(["b": "old", "gone": "old", "r1": "old"])
    let loader = try database.begin(isolation)
    try StagingTests.load(loader, ["a", "b", "c", "r2"], "new")
    try loader.delete("gone")
    try loader.lock("only", .share)
    try loader.deleteRange("r", "s")
    try StagingTests.load(loader, ["r3"], "new")
    #expect(loader.hasLocked(Array("only".utf8)) && !loader.hasLocked(Array("none".utf8)))
    let description = PreparedTransaction(identifier: "p", time: 0, number: 1, owner: "test")
    try #require(try database.manager.prepare(loader, as: description))
    #expect(try StagingTests.stagedCount(database) == 0)
    try database.manager.restorePrepared()
    #expect(try ["a", "c", "gone", "only", "r9"].allSatisfy { try Self.isLocked($0, in: database) })
    guard case .found(let ending) = try database.manager.openPrepared("p", session: 0) else {
      Issue.record("it is not prepared")
      return
    }
    _ = try ending.commit()
    let after = try database.begin()
    #expect(try after.scan("a", "z") == "a=new b=new c=new r3=new")
    after.rollback()
    database.expectEmpty()
  }
}
