import Platform
import Simulation
import Synod
import Testing

/// Transactions that write more than their memory holds: statements do what they always do.
@Suite struct LargeTransactionTests {
  /// - Parameter stagingSizeBytes: from where on what a transaction writes is in the store before it commits.
  static func open(
    _ disk: SimulatedDisk? = nil, stagingSizeBytes: Int = 20_000, _ isolation: IsolationLevel = .readCommitted,
    memorySizeBytes: Int = 4 << 30, crowdLastsNanoseconds: UInt64 = 0
  ) throws -> Database {
    var tuning = CoreTuning()
    tuning.log.firstSegmentSizeBytes = 256 << 10
    tuning.log.segmentSizeBytes = 1 << 20
    tuning.log.spareSegments = 1
    tuning.transactions.stagingSizeBytes = stagingSizeBytes
    tuning.transactions.crowdLastsNanoseconds = crowdLastsNanoseconds
    tuning.transactions.claimThreshold = 16
    tuning.engine = { $0.memtableSizeBytes = 256 << 10 }
    tuning.transactions.transactionSizeBytes = memorySizeBytes
    var options = DatabaseOptions()
    options.defaultIsolation = isolation
    return try Database.open(
      at: "/db", options, disk: disk ?? SimulatedDisk(seed: 1), clock: LinuxClock(), tuning: tuning)
  }

  private static let levels: [IsolationLevel] = [.readCommitted, .repeatableRead, .serializable]

  /// How many rows there are, the sums of both numbers, how many texts, and the first.
  private static func summary(_ session: Session) throws -> String? {
    try session.query("SELECT concat_ws(' ', count(*), sum(id), sum(u), count(DISTINCT v), min(v)) FROM t")[0][0].text
  }

  @Test(arguments: levels) func statementsOfManyRows(isolation: IsolationLevel) throws {
    let disk = SimulatedDisk(seed: 2)
    let database = try Self.open(disk, isolation, memorySizeBytes: 300_000)
    let session = try database.makeSession()
    _ = try session.execute("CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, v text)")
    _ = try session.execute("INSERT INTO t SELECT g, -g, 'v' || g % 7 FROM generate_series(1, 4000) g")
    #expect(try Self.summary(session) == "4000 8002000 -8002000 7 v0")
    _ = try session.execute("UPDATE t SET v = 'w' || id % 5, u = u - 10000 WHERE id % 2 = 0")
    #expect(try Self.summary(session) == "4000 8002000 -28002000 12 v0")
    _ = try session.execute("CREATE INDEX ON t (v); CREATE UNIQUE INDEX ON t ((id * 2))")
    #expect(try session.query("SELECT count(*) FROM t WHERE v = 'w4'")[0][0] == 400)
    _ = try session.execute("DELETE FROM t WHERE id > 1000")
    #expect(try session.query("SELECT count(*) FROM t WHERE v = 'w4'")[0][0] == 100)
    let end = try Self.summary(session)
    try database.close()
    let reopened = try Self.open(disk)
    #expect(try Self.summary(try reopened.makeSession()) == end)
  }

  /// Everything in one block: a table that it makes, rows that it changes again, and what it takes back.
  @Test(arguments: levels) func oneBlockOfMuchWork(isolation: IsolationLevel) throws {
    let database = try Self.open(nil, isolation)
    let session = try database.makeSession()
    _ = try session.execute(
      """
      BEGIN;
      CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, v text);
      INSERT INTO t SELECT g, g, 'a' FROM generate_series(1, 2000) g;
      SAVEPOINT s;
      UPDATE t SET v = 'b', u = -u;
      DELETE FROM t WHERE id % 3 = 0;
      """)
    #expect(try Self.summary(session) == "1334 1334667 -1334667 1 b")
    #expect(throws: DatabaseError.self) {
      _ = try session.execute("INSERT INTO t SELECT g, g, 'c' FROM generate_series(4000, 1, -1) g")
    }
    _ = try session.execute("ROLLBACK TO s")
    #expect(try Self.summary(session) == "2000 2001000 2001000 1 a")
    _ = try session.execute("UPDATE t SET id = id + 2000; CREATE INDEX ON t (v)")
    // Rows of the cursor lie in memory that the updates give back.
    _ = try session.execute(
      """
      DO $$ DECLARE r record; BEGIN
        FOR r IN SELECT * FROM t WHERE v = 'a' AND id > 3800 ORDER BY id LOOP UPDATE t SET v = r.v || r.id % 2 WHERE id = r.id; END LOOP;
      END $$
      """)
    let other = try database.makeSession()
    #expect(try other.query("SELECT count(*) FROM pg_class WHERE relname = 't'")[0][0] == 0)
    _ = try session.execute("COMMIT")
    #expect(try Self.summary(other) == "2000 6001000 2001000 3 a")
    #expect(try other.query("SELECT count(*) FROM t WHERE v = 'a1'")[0][0] == 100)
  }

  @Test(arguments: levels) func aDuplicateIsFoundInWhatWasWrittenBefore(isolation: IsolationLevel) throws {
    let database = try Self.open(nil, isolation)
    let session = try database.makeSession()
    _ = try session.execute("CREATE TABLE t (id int PRIMARY KEY, u int)")
    let error = #expect(throws: DatabaseError.self) {
      _ = try session.execute("INSERT INTO t SELECT g % 3000, g FROM generate_series(0, 3000) g")
    }
    #expect(error?.sqlState == "23505")
    _ = try session.execute("INSERT INTO t SELECT g, g % 2999 FROM generate_series(1, 3000) g")
    let second = #expect(throws: DatabaseError.self) { _ = try session.execute("CREATE UNIQUE INDEX ON t (u)") }
    #expect(second?.sqlState == "23505")
    #expect(try session.query("SELECT count(*) FROM t")[0][0] == 3000)
  }

  /// Some thirty runs, more than are merged at once; or as many as a small file takes; or none.
  @Test(arguments: ["-1", "100", "0"]) func entriesAndRowsAreSortedOnDisk(limit: String) throws {
    let session = try Self.open(stagingSizeBytes: 4000).makeSession()
    _ = try session.execute(
      """
      CREATE TABLE t (id int PRIMARY KEY, u int, v text);
      INSERT INTO t SELECT g, g * 7919 % 6007, CASE WHEN g % 1000 = 0 THEN repeat('w', 1500) ELSE 'v' || g % 11 END
        FROM generate_series(1, 6000) g;
      SET temp_file_limit = \(limit); SET enable_seqscan = off
      """)
    let numbers = (1...6000).map { $0 * 7919 % 6007 }.sorted().map(String.init)
    func ordered() throws -> [String] { try session.query("SELECT u FROM t ORDER BY u").rows.compactMap { $0[0].text } }
    _ = try session.execute("CREATE UNIQUE INDEX u ON t (u); CREATE INDEX v ON t (v)")
    #expect(try ordered() == numbers)
    #expect(try session.query("SELECT count(*) FROM t WHERE v = 'v3'")[0][0] == 546)
    // The two lie in the first run and in the last.
    let error = #expect(throws: DatabaseError.self) {
      _ = try session.execute("CREATE UNIQUE INDEX ON t ((id * 7919 % 5999))")
    }
    #expect(error?.sqlState == "23505")
    _ = try session.execute("DROP INDEX u; ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (u)")
    #expect(try ordered() == numbers)
    #expect(try session.query("SELECT sum(id) FROM t WHERE v > 'w'")[0][0] == 21000)
  }

  /// Each part has a version. The reservations of the batch's own sequence are nobody's commits.
  @Test(arguments: [false, true]) func longRowsMakeWayForOtherSessions(areOthers: Bool) throws {
    let database = try Self.open(stagingSizeBytes: 8 << 20, crowdLastsNanoseconds: 86_400_000_000_000)
    let (session, other) = (try database.makeSession(), try database.makeSession())
    func version() throws -> Int? {
      try session.query("SELECT synod_snapshot_version()::text")[0][0].text.flatMap { Int($0) }
    }
    _ = try session.execute("CREATE TABLE t (id serial PRIMARY KEY, v text)")
    for _ in 0..<3 { _ = try (areOthers ? other : session).execute("INSERT INTO t (v) VALUES ('small')") }
    try database.flush()
    let before = try #require(try version())
    _ = try session.execute("INSERT INTO t (v) SELECT repeat('v', 200000) FROM generate_series(1, 20)")
    let commits = try #require(try version()) - before
    #expect(areOthers ? commits >= 15 : commits <= 3, "\(commits) commits")
    #expect(try other.query("SELECT sum(length(v))::text FROM t")[0][0].text == "4000015")
  }

  /// The entries take 30 MB in a temporary file, and little in tables, which are compressed.
  @Test func sortingLeavesRoomOnTheDisk() throws {
    let disk = SimulatedDisk(seed: 1, capacitySizeBytes: 24 << 20)
    let session = try Self.open(disk, stagingSizeBytes: 1 << 20).makeSession()
    _ = try session.execute(
      """
      CREATE TABLE t (id int PRIMARY KEY, u text); INSERT INTO t SELECT g, g * 7919 % 3001 FROM generate_series(1, 3000) g;
      CREATE UNIQUE INDEX ON t (rpad(u, 10000, 'k')); SET enable_seqscan = off
      """)
    #expect(try session.query("SELECT count(*) FROM t WHERE rpad(u, 10000, 'k') > '0'")[0][0] == 3000)
  }

  /// Runs are written on another thread, which the statement must not leave behind.
  @Test func aBuildThatFailsLeavesNoFile() throws {
    let disk = SimulatedDisk(seed: 1)
    let session = try Self.open(disk, stagingSizeBytes: 40_000).makeSession()
    _ = try session.execute("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 3000)")
    for last in stride(from: 400, to: 3000, by: 130) {
      let error = #expect(throws: DatabaseError.self) {
        _ = try session.execute("CREATE INDEX ON t ((id * 7919 % 3001 + 1 / (id - \(last))))")
      }
      #expect(try error?.sqlState == "22012" && !disk.list("/db").contains { $0.hasSuffix(".tmp") })
    }
  }

  /// Entries are sorted by their columns alone, and merged by all their bytes.
  @Test(arguments: [3000, 40_000, 1 << 25]) func aSortedIndexFindsWhatAScanDoes(stagingSizeBytes: Int) throws {
    let session = try Self.open(stagingSizeBytes: stagingSizeBytes).makeSession()
    _ = try session.execute(
      """
      CREATE TABLE t (id text PRIMARY KEY, n numeric, v text, a int[], u int);
      INSERT INTO t SELECT repeat('k', g % 23) || g, nullif(g % 37, 5) / 8.0, repeat('ab', g % 13) || repeat('a', g % 3),
        ARRAY[g % 7, g % 300, g % 7], CASE WHEN g % 3 > 0 THEN g * 7919 % 6007 END FROM generate_series(1, 2500) g
      """)
    let queries = [
      "SELECT id FROM t WHERE n > 1 ORDER BY n DESC, id", "SELECT id FROM t WHERE n IS NULL ORDER BY id",
      "SELECT id FROM t WHERE v >= 'ababa' ORDER BY v, id", "SELECT id FROM t WHERE a @> '{3}' ORDER BY id",
      "SELECT id FROM t WHERE u < 3000 ORDER BY u", "SELECT id FROM t WHERE u IS NULL ORDER BY id",
    ]
    func texts(_ query: String) throws -> [String] { try session.query(query).rows.compactMap { $0[0].text } }
    let expected = try queries.map(texts)
    _ = try session.execute(
      """
      CREATE INDEX ON t (n DESC); CREATE INDEX ON t (v); CREATE INDEX ON t USING gin (a); CREATE UNIQUE INDEX ON t (u);
      SET enable_seqscan = off
      """)
    // The second time all are built together.
    for change in ["SELECT", "ALTER TABLE t ALTER u TYPE bigint"] {
      _ = try session.execute(change)
      for (query, rows) in zip(queries, expected) {
        #expect(try texts("EXPLAIN " + query).contains { $0.contains("_idx") }, "\(query)")
        #expect(try !rows.isEmpty && texts(query) == rows, "\(query)")
      }
    }
  }

  /// The first is put while rows still come in their order, the second behind those that do not.
  @Test(arguments: [1, 700, 1500]) func aKeyOfRowsInOrderIsNotTakenAgain(key: Int) throws {
    let session = try Self.open(stagingSizeBytes: 4000).makeSession()
    _ = try session.execute(
      """
      CREATE TABLE t (id int PRIMARY KEY, u int);
      INSERT INTO t SELECT g, CASE WHEN g <= 1500 THEN g WHEN g = 2900 THEN \(key) ELSE 9000 - g END FROM generate_series(1, 3000) g
      """)
    let change = "ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (u)"
    let error = #expect(throws: DatabaseError.self) { _ = try session.execute(change) }
    #expect(error?.detail == "Key (u)=(\(key)) is duplicated.")
    _ = try session.execute("DELETE FROM t WHERE id = 2900; \(change)")
    #expect(try session.query("SELECT count(DISTINCT id) FROM t")[0][0] == 2999)
  }

  /// The last row has changed behind the snapshot, which the update learns when all others are staged.
  @Test(arguments: levels.dropFirst()) func aLargeUpdateIsRunAgain(isolation: IsolationLevel) throws {
    let database = try Self.open(nil, isolation)
    let (session, other) = (try database.makeSession(), try database.makeSession())
    _ = try session.execute("CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, v text); CREATE TABLE note (id int)")
    _ = try session.execute("INSERT INTO t SELECT g, g, 'a' FROM generate_series(1, 2000) g")
    _ = try session.execute("BEGIN; INSERT INTO note VALUES (1)")
    _ = try other.execute("UPDATE t SET v = 'b' WHERE id = 2000; DELETE FROM t WHERE id = 1999")
    _ = try session.execute("UPDATE t SET u = u + 10000, v = v || 'x'; COMMIT")
    #expect(try Self.summary(other) == "1999 1999001 21989001 2 ax")
    #expect(try other.query("SELECT count(*) FROM note")[0][0] == 1)
  }

  @Test(arguments: levels) func whatIsPreparedMustFitIntoMemory(isolation: IsolationLevel) throws {
    let database = try Self.open(nil, isolation, memorySizeBytes: 1 << 20)
    let session = try database.makeSession()
    _ = try session.execute("CREATE TABLE t (id int PRIMARY KEY, v text)")
    _ = try session.execute("BEGIN; INSERT INTO t SELECT g FROM generate_series(1, 1000) g; PREPARE TRANSACTION 'fits'")
    _ = try session.execute("COMMIT PREPARED 'fits'")
    _ = try session.execute("BEGIN; INSERT INTO t SELECT g, repeat('v', 500) FROM generate_series(1001, 4000) g")
    let error = #expect(throws: DatabaseError.self) { _ = try session.execute("PREPARE TRANSACTION 'p'") }
    #expect(error?.sqlState == "54000")
    _ = try? session.execute("ROLLBACK")
    #expect(try session.query("SELECT count(*) FROM t")[0][0] == 1000)
  }
}
