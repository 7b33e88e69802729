import Encoding
import Platform
import Storage
import Testing
import Transactions

/// Transactions whose writes are in the store before they commit: whoever meets one cannot tell the difference.
@Suite struct StagingTests {
  static func database(_ sizeBytes: Int = 0, claimThreshold: Int = 0) throws -> TestDatabase {
    var options = TransactionManagerOptions()
    options.stagingSizeBytes = sizeBytes
    options.claimThreshold = claimThreshold
    return try TestDatabase(options: options)
  }

  /// How many records are staged, of whomever.
  static func stagedCount(_ database: TestDatabase) throws -> Int {
    let hold = database.engine.retainVisible()
    defer { database.engine.release(hold) }
    let cursor = try database.engine.makeCursor(KeyRange(prefix: [StagedWrite.space]), at: hold.version)
    var count = 0
    while try cursor.next() { count += 1 }
    return count
  }

  static func load(_ transaction: Transaction, _ keys: [String], _ value: String) throws {
    for key in keys {
      try transaction.put(key, value)
      try transaction.makeRoom()
    }
  }

  @Test func aCommitMovesWhatIsStaged() throws {
    let database = try Self.database()
    try database.write(["k1": "old", "k9": "old"])
    let before = try database.begin()
    #expect(try before.get("k1") == "old")
    let loader = try database.begin(.readCommitted)
    try Self.load(loader, (0..<8).map { "k\($0)" }, "new")
    try loader.delete(Array("k9".utf8))
    try loader.makeRoom()
    #expect(try Self.stagedCount(database) == 9)
    #expect(try loader.get("k1") == "new")
    #expect(try loader.get("k9") == nil)
    #expect(try before.get("k5") == nil)
    try loader.commit()
    #expect(try before.get("k1") == "old")
    before.rollback()
    let after = try database.begin()
    #expect(try after.scan("k", "l") == (0..<8).map { "k\($0)=new" }.joined(separator: " "))
    after.rollback()
    #expect(try Self.stagedCount(database) == 0)
    database.expectEmpty()
  }

  /// The bound is reached once: from then on less is held.
  @Test func laterStepsAreSmaller() throws {
    let database = try Self.database(2 << 20)
    let loader = try database.begin(.readCommitted)
    var steps: [Int] = []
    var version = database.engine.visibleVersion
    for number in 1...1500 {
      try Self.load(loader, ["k\(number)"], String(repeating: "v", count: 2000))
      if database.engine.visibleVersion > version { steps.append(number) }
      version = database.engine.visibleVersion
    }
    try #require(steps.count > 3)
    #expect(zip(steps, steps.dropFirst()).allSatisfy { ($1 - $0) * 3 < steps[0] && $1 - $0 > 10 }, "\(steps)")
    try loader.commit()
    database.expectEmpty()
  }

  /// The statement that failed may have run out of time, and so may the ROLLBACK TO behind it.
  @Test func nothingStopsAReturnToASavepoint() throws {
    let database = try Self.database(100_000)
    let loader = try database.begin(.readCommitted)
    let keys = (0..<10_000).map { "k\($0)" }
    try Self.load(loader, keys, "kept")
    let savepoint = loader.savepoint()
    // Cursors look for the signal as they pass over deleted keys, which the first return leaves.
    try Self.load(loader, keys.map { $0 + "x" }, "undone")
    loader.rollback(to: savepoint)
    try Self.load(loader, keys, "undone")
    let signal = StopSignal()
    signal.raise(1)
    signal.attended { loader.rollback(to: savepoint) }
    try loader.commit()
    let after = try database.begin()
    #expect(try after.scan("k", "l") == keys.sorted().map { "\($0)=kept" }.joined(separator: " "))
    after.rollback()
  }

  @Test func aRollbackLeavesNothing() throws {
    let database = try Self.database()
    let loader = try database.begin(.readCommitted)
    try Self.load(loader, ["a", "b", "c"], "1")
    #expect(try Self.stagedCount(database) == 3)
    loader.rollback()
    #expect(try Self.stagedCount(database) == 0)
    do {
      let dropped = try database.begin(.readCommitted)
      try Self.load(dropped, ["a", "b", "c"], "1")
    }
    #expect(try Self.stagedCount(database) == 0)
    database.expectEmpty()
  }

  /// Locks that are staged with the keys are locks, whether or not others have asked for them before.
  @Test(arguments: [0, 2, 1000]) func stagedKeysAreLocked(claimThreshold: Int) throws {
    let database = try Self.database(claimThreshold: claimThreshold)
    try database.write(["k3": "old"])
    let told = LockTests.Told()
    let loader = try database.begin(.readCommitted)
    try Self.load(loader, (0..<6).map { "k\($0)" }, "new")
    try loader.lock("only", .share)
    try loader.makeRoom()
    let other = try database.begin(.readCommitted)
    #expect(try other.lock("k7", .update, .skipLocked) == .unchanged)
    #expect(try other.lock("k4", .keyShare, .skipLocked) == .skipped)
    #expect(try other.lock("only", .keyShare, .skipLocked) == .unchanged)
    #expect(try other.lock("only", .noKeyUpdate, .skipLocked) == .skipped)
    #expect(try other.lockLater("k3", .update, told.note("k3")) == nil)
    // Again, by the transaction itself: it has the lock.
    try Self.load(loader, ["k3", "k4"], "newer")
    #expect(told.all.isEmpty)
    try loader.commit()
    #expect(told.all == ["k3"])
    #expect(try other.lock("k3", .update) == .changed)
    #expect(try other.getLatest("k3") == "newer")
    #expect(try other.lock("k4", .update, .noWait) == .changed)
    other.rollback()
    database.expectEmpty()
  }

  /// What was staged since a savepoint is undone, and its locks are given back.
  @Test func savepointsReachBehindWhatIsStaged() throws {
    let database = try Self.database()
    let told = LockTests.Told()
    let loader = try database.begin(.readCommitted)
    try Self.load(loader, ["a", "b"], "1")
    let savepoint = loader.savepoint()
    try Self.load(loader, ["b", "c", "d"], "2")
    try loader.deleteRange("a", "b")
    try loader.makeRoom()
    let other = try database.begin(.readCommitted)
    #expect(try other.lock("b", .update, .skipLocked) == .skipped)
    #expect(try other.lockLater("c", .update, told.note("c")) == nil)
    #expect(try loader.scan("a", nil) == "b=2 c=2 d=2")
    for _ in 0..<2 {
      loader.rollback(to: savepoint)
      #expect(try loader.scan("a", "z") == "a=1 b=1")
    }
    #expect(told.all == ["c"])
    #expect(try other.lock("d", .update, .noWait) == .unchanged)
    #expect(try other.lock("b", .update, .skipLocked) == .skipped)
    other.rollback()
    try Self.load(loader, ["c"], "3")
    try loader.commit()
    let after = try database.begin()
    #expect(try after.scan("a", "z") == "a=1 b=1 c=3")
    after.rollback()
    database.expectEmpty()
  }

  /// The second write finds the lock staged, and notes it in memory.
  @Test func aStagedLockThatWasUsedAgainIsGivenBack() throws {
    let database = try Self.database()
    let told = LockTests.Told()
    let loader = try database.begin(.readCommitted)
    try Self.load(loader, ["kept"], "1")
    let savepoint = loader.savepoint()
    try Self.load(loader, ["a", "b"], "1")
    for key in ["a", "b", "kept"] { try loader.put(key, "2") }
    let other = try database.begin(.readCommitted)
    #expect(try other.lockLater("a", .update, told.note("a")) == nil)
    loader.rollback(to: savepoint)
    try #require(told.all == ["a"])
    #expect(try other.lock("a", .update) == .unchanged)
    try Self.load(loader, ["c"], "1")
    #expect(try other.lock("b", .update, .skipLocked) == .unchanged)
    #expect(try other.lock("kept", .update, .skipLocked) == .skipped)
    other.rollback()
    loader.rollback()
    database.expectEmpty()
  }

  /// A batch borrows its values: the row that waited for its turn lies in memory that was staged meanwhile.
  @Test func aBatchKeepsTheMemoryOfItsRows() throws {
    let database = try Self.database()
    try database.write(Dictionary(uniqueKeysWithValues: (10..<20).map { ("a\($0)", "old") }))
    let loader = try database.begin(.readCommitted)
    let value = String(repeating: "v", count: 2000)
    try loader.put("b", value)
    let cursor = try loader.cursor(KeyRange(lower: Array("a".utf8), upper: Array("c".utf8)))
    let batch = RowBatch()
    var values: [String] = []
    while case let count = try cursor.nextRows(into: batch, withKeys: true), count > 0 {
      // Takes, and writes over, what has been freed.
      let others = (0..<64).map { [UInt8](repeating: 0, count: 1990 + $0) }
      withExtendedLifetime(others) { values += (0..<count).map { String(decoding: batch.value($0), as: UTF8.self) } }
      try Self.load(loader, ["x", "y"], "1")
    }
    #expect(values == Array(repeating: "old", count: 10) + [value])
    cursor.close()
    loader.rollback()
    database.expectEmpty()
  }

  /// All are staged in one go, and each has the writes and the locks that came before it.
  @Test func manySavepointsAreStagedAtOnce() throws {
    let database = try Self.database()
    let loader = try database.begin(.readCommitted)
    var saved: [(point: Savepoint, rows: String)] = []
    for number in 0..<12 {
      try loader.put("k\(number % 5)", "\(number)")
      _ = try loader.lock("l\(number)", .update, .noWait)
      saved.append((loader.savepoint(), try loader.scan("a", "z")))
    }
    try loader.makeRoom()
    #expect(try Self.stagedCount(database) > 0)
    for (number, (point, rows)) in saved.enumerated().reversed() {
      loader.rollback(to: point)
      #expect(try loader.scan("a", "z") == rows)
      let other = try database.begin(.readCommitted)
      #expect(try (0..<12).filter { try other.lock("l\($0)", .update, .skipLocked) == .skipped } == Array(0...number))
      other.rollback()
    }
    loader.rollback()
  }

  /// A cursor shows what was written before it was opened, wherever that is by now.
  @Test(arguments: 1...12 as ClosedRange<UInt64>) func cursorsGoOnWhileTheirWritesMove(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let database = try Self.database(random.below(3) * 400, claimThreshold: random.below(4))
    var committed: [String: String] = [:]
    for number in 0..<10 { committed["k\(number)"] = "old" }
    try database.write(committed.mapValues { $0 })
    let transaction = try database.begin(.readCommitted)
    var model = committed
    func write() throws {
      let key = "k\(random.below(40))"
      if random.oneIn(3) {
        try transaction.delete(Array(key.utf8))
        model[key] = nil
      } else {
        let value = "\(random.below(1000))"
        try transaction.put(key, value)
        model[key] = value
      }
      if random.oneIn(2) { try transaction.makeRoom() }
    }
    for _ in 0..<30 {
      for _ in 0..<random.below(8) { try write() }
      let isReverse = random.oneIn(2)
      var expected = model.sorted { isReverse ? $0.key > $1.key : $0.key < $1.key }[...]
      let cursor = try transaction.cursor(KeyRange(lower: Array("k".utf8), upper: Array("l".utf8)), reverse: isReverse)
      defer { cursor.close() }
      while try cursor.next() {
        let first = expected.popFirst()
        let row = try #require(first, "seed \(seed)")
        // The memory that the row lies in may have been given back meanwhile, but for the cursor.
        for _ in 0..<random.below(4) { try write() }
        try #require(String(decoding: cursor.key, as: UTF8.self) == row.key, "seed \(seed)")
        try #require(String(decoding: cursor.value, as: UTF8.self) == row.value, "seed \(seed)")
        if random.oneIn(6) {
          let target = "k\(random.below(40))"
          try Array(target.utf8).withUnsafeBytes { try cursor.seek(to: $0) }
          expected = expected.drop { isReverse ? $0.key > target : $0.key < target }
        }
      }
      try #require(expected.isEmpty, "seed \(seed)")
    }
    try transaction.commit()
    let after = try database.begin()
    let rows = model.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    #expect(try after.scan("k", "l") == rows.joined(separator: " "))
    after.rollback()
    database.expectEmpty()
  }

  /// What the transactions of a leader that is gone have staged, the next one removes, and nothing else.
  @Test func theNextLeadershipClearsUp() throws {
    let database = try Self.database()
    let old = try database.begin(.readCommitted)
    try Self.load(old, ["a", "b"], "1")
    database.manager.lead(term: 1)
    let new = try database.begin(.readCommitted)
    try Self.load(new, ["c", "d", "e"], "1")
    database.manager.removeAbandonedStages()
    #expect(try Self.stagedCount(database) == 3)
    #expect(throws: TransactionError.self) { try old.commit() }
    try new.commit()
    let after = try database.begin()
    #expect(try after.scan("a", "z") == "c=1 d=1 e=1")
    after.rollback()
    database.expectEmpty()
  }

  /// One key has no room for the mark before it: the transaction does without. One that comes later is refused.
  @Test func theLongestKeysAreNotStaged() throws {
    let database = try Self.database()
    let longest = [UInt8](repeating: 1, count: WriteBatch.maximumKeySizeBytes)
    let loader = try database.begin(.readCommitted)
    try loader.put(longest, [1])
    try loader.makeRoom()
    #expect(try Self.stagedCount(database) == 0)
    try loader.commit()
    let late = try database.begin(.readCommitted)
    try Self.load(late, ["a"], "1")
    try late.put(longest, [2])
    #expect(throws: TransactionError.self) { try late.commit() }
    let after = try database.begin()
    #expect(try after.get(longest) == [1])
    #expect(try after.get("a") == nil)
    after.rollback()
    #expect(try Self.stagedCount(database) == 0)
    database.expectEmpty()
  }
}
