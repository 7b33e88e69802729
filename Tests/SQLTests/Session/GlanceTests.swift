import SQL
import Testing

/// What the planner knows of tables that nobody has analyzed: about how many rows, and what they are like.
@Suite struct GlanceTests {
  @Test func tablesAreSizedByAGlance() throws {
    let test = try TestSQL()
    let session = test.session()
    let made = session.lines(
      """
      CREATE TABLE numbered (id int PRIMARY KEY, state int, n int);
      INSERT INTO numbered SELECT i, i % 2, i FROM generate_series(1, 20000) i;
      CREATE TABLE paired (a int, b int, PRIMARY KEY (a, b));
      INSERT INTO paired SELECT i, n FROM generate_series(1, 5000) i, generate_series(1, 4) n;
      CREATE TABLE random (id uuid PRIMARY KEY);
      INSERT INTO random SELECT gen_random_uuid() FROM generate_series(1, 20000);
      CREATE TABLE small (id int);
      INSERT INTO small SELECT generate_series(1, 77);
      """)
    #expect(made.allSatisfy { !$0.hasPrefix("ERROR") }, "\(made)")
    for table in ["numbered", "paired", "random"] {
      _ = session.lines("EXPLAIN SELECT * FROM \(table)")
      let rows = try #require(
        session.lines("SELECT reltuples::int FROM pg_class WHERE relname = '\(table)'").last.flatMap(Int.init))
      #expect((10_000...40_000).contains(rows), "\(table): \(rows)")
    }
    _ = session.lines("EXPLAIN SELECT * FROM small")
    #expect(session.lines("SELECT reltuples::int FROM pg_class WHERE relname = 'small'").last == "77")
    // Half of the rows: an index would not help.
    _ = session.lines("CREATE INDEX ON numbered (state)")
    #expect(
      session.lines("EXPLAIN (COSTS OFF) SELECT * FROM numbered WHERE state = 1").contains("Seq Scan on numbered"))
  }

  /// Rows beyond 2 KiB are abridged in a sample. That does not make them alike, nor like the few short ones.
  @Test(arguments: [0, 30], ["", "SELECT count(body) FROM documents", "ANALYZE documents"])
  func longRowsAreFoundByTheirIndex(short: Int, _ learning: String) throws {
    let test = try TestSQL()
    let session = test.session()
    let plan = session.lines(
      """
      CREATE TABLE documents (id int PRIMARY KEY, owner int, body text);
      CREATE INDEX ON documents (owner);
      INSERT INTO documents SELECT i, CASE WHEN i > \(short) THEN i ELSE 0 END, repeat('x', CASE WHEN i > \(short) THEN 3000 END)
        FROM generate_series(1, 900) i;
      \(learning);
      PREPARE owned (int) AS SELECT body FROM documents WHERE owner = $1;
      EXPLAIN (COSTS OFF) EXECUTE owned (77);
      EXPLAIN (COSTS OFF) SELECT body FROM documents WHERE owner = 0;
      """)
    #expect(plan.count { $0.hasPrefix("Index Scan using documents_owner_idx") } == 2, "\(plan)")
  }

  /// What is rolled back, to a savepoint or as a whole, was never there.
  @Test func rowsThatAreRolledBackDoNotCount() throws {
    let test = try TestSQL()
    let session = test.session()
    func rows(_ statements: String) -> String? {
      _ = session.lines(statements)
      return session.lines("SELECT reltuples::int FROM pg_class WHERE relname = 't'").last
    }
    #expect(rows("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); SELECT count(*) FROM t;") == "1")
    #expect(rows("BEGIN; INSERT INTO t SELECT generate_series(2, 500);") == "500")
    #expect(rows("SAVEPOINT a; DELETE FROM t WHERE id > 100;") == "100")
    #expect(rows("ROLLBACK TO a;") == "500")
    #expect(rows("ROLLBACK;") == "1")
    #expect(rows("INSERT INTO t VALUES (2), (3); INSERT INTO t VALUES (3);") == "1")
    #expect(rows("BEGIN; INSERT INTO t VALUES (2), (3); COMMIT;") == "3")
  }

  @Test func aKeyStaysUniqueAsItsTableGrows() throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 3000); ANALYZE t;")
    _ = session.lines("INSERT INTO t SELECT generate_series(3001, 6000)")
    #expect(session.lines("SELECT n_distinct FROM pg_stats WHERE tablename = 't'").last == "-1")
  }
}
