import SQL
import Testing

/// A table that is searched very often is read whole, and nobody can tell but by EXPLAIN.
@Suite struct HashedLookupTests {
  private let test: TestSQL
  private let session: SQLSession
  /// No key comes twice in a row, or next to the last; some are not there.
  private let asking = "(SELECT nullif(i * 797 % 1511, 5) AS k FROM generate_series(1, 1500) i OFFSET 0) o"

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, code varchar UNIQUE, a int, b numeric, c int, d int, note text);
      CREATE INDEX ON t (a DESC); CREATE INDEX ON t (b); CREATE INDEX ON t (c, note); CREATE INDEX ON t (d) WHERE id % 2 = 0;
      INSERT INTO t SELECT i, i, nullif(i % 400, 7), round(i % 401, i % 3), i % 402, i % 403, md5(i::text)
      FROM generate_series(0, 1400) i;
      CREATE TABLE part (whole int, place int, note text, PRIMARY KEY (whole, place));
      INSERT INTO part SELECT id / 3, -id, note FROM t; ANALYZE
      """)
  }

  private func isHashed(_ query: String) -> Bool {
    session.lines("EXPLAIN ANALYZE \(query)").contains { $0.contains("Hashed Rows") }
  }

  @Test(arguments: [
    ("note FROM t WHERE id = k", true),
    ("note FROM t WHERE id = k + k % 2 * 4294967296", true),
    ("ctid FROM t WHERE code = k::text AND note > '5'", true),
    ("note FROM t WHERE id = k AND 1 / (id - 5) < 9", true),
    ("note FROM t WHERE a = k AND id <> k + 400 AND note || k > '3'", true),
    ("note FROM t WHERE a = k ORDER BY id DESC LIMIT 2 OFFSET 1", true),
    ("note FROM t WHERE a = k AND note > (SELECT note FROM t u WHERE u.id = t.id / 2)", true),
    ("b FROM t WHERE b = k * 1.0", true),
    ("note FROM t WHERE c = k ORDER BY note DESC", true),
    ("id FROM t WHERE d = k AND id % 2 = 0", true),
    ("note FROM part WHERE whole = k ORDER BY place DESC", true),
    ("count(*) FROM part WHERE whole = k", true),
    ("note FROM part WHERE whole = k / 3 AND place = -k", true),
    // Without an index.
    ("note FROM t WHERE d = k ORDER BY id DESC LIMIT 2", true),
    ("code FROM t WHERE c = k ORDER BY note", false),
    ("code FROM t WHERE d = k AND id % 2 = 0", false),
    ("note FROM part WHERE whole = k AND place < -3 * k", false),
  ])
  func rowsAreThoseOfSearches(_ inner: String, isExpected: Bool) {
    let query = "SELECT k, ARRAY(SELECT \(inner)) FROM \(asking)"
    _ = session.lines("PREPARE q AS \(query); BEGIN")
    #expect(isHashed(query) == isExpected)
    for change in [
      "SELECT", "UPDATE t SET note = 'new', a = a + 1 WHERE id % 9 = 0; DELETE FROM part WHERE place % 7 = 0",
    ] {
      _ = session.lines("\(change); SET enable_memoize = off")
      let searched = session.lines(query)
      _ = session.lines("RESET enable_memoize")
      #expect(searched.count == 1501 && session.lines("EXECUTE q") == searched)
    }
  }

  @Test(arguments: [
    ("c < 100", 400), ("c < $1 AND d <> k", 400), ("c < 100 AND random() < 2", 1401), ("c + 0 < 100", 1401),
  ])
  func rowsThatNoSearchWouldGiveAreNotKept(_ condition: String, _ count: Int) {
    _ = session.lines("PREPARE q (int) AS SELECT (SELECT note FROM t WHERE id = k AND \(condition)) FROM \(asking)")
    #expect(session.lines("EXPLAIN ANALYZE EXECUTE q (100)").contains { $0.hasSuffix("Hashed Rows: \(count)") })
    let bounds = [100, 300, 100, 7]
    let hashed = bounds.map { session.lines("EXECUTE q (\($0))") }
    _ = session.lines("SET enable_memoize = off")
    #expect(hashed[0].count == 1501 && hashed == bounds.map { session.lines("EXECUTE q (\($0))") })
  }

  @Test(arguments: ["id", "indexed", "plain"])
  func oneTenantsRowsAreEnough(_ column: String) {
    _ = session.lines(
      """
      CREATE TABLE own (tenant text, id int, indexed int, plain int, PRIMARY KEY (tenant, id));
      INSERT INTO own SELECT t, i, i + t, i - t FROM generate_series(1, 30) t, generate_series(1, 400) i;
      CREATE INDEX ON own (tenant, indexed); ANALYZE own
      """)
    // The last rows ask for another.
    let query = """
      SELECT (SELECT (id, indexed, plain) FROM own WHERE tenant = t AND \(column) = k)
      FROM (SELECT i * 797 % 1511 AS k, nullif(1 + i / 880, i - 800)::text AS t FROM generate_series(1, 900) i OFFSET 0) o
      """
    #expect(session.lines("EXPLAIN ANALYZE \(query)").contains { $0.hasSuffix("Hashed Rows: 400") })
    let hashed = session.lines(query)
    _ = session.lines("SET enable_memoize = off")
    #expect(hashed.count == 901 && hashed == session.lines(query))
  }

  @Test(arguments: [
    "SET enable_memoize = off", "SET work_mem = '64kB'", "BEGIN ISOLATION LEVEL SERIALIZABLE",
    "BEGIN ISOLATION LEVEL REPEATABLE READ", "BEGIN; INSERT INTO t (id) SELECT generate_series(2000, 19000)",
  ])
  func searchingGoesOn(_ setting: String) {
    _ = session.lines(setting)
    #expect(!isHashed("SELECT (SELECT note FROM t WHERE id = k) FROM \(asking)"))
  }

  @Test(arguments: ["k", "i"])
  func aCursorSeesWhatWasThere(_ key: String) {
    let query = "SELECT (SELECT note FROM t WHERE id = \(key)) FROM generate_series(1, 1500) i, abs(i * 797 % 1511) k"
    let rows = session.lines("\(query) OFFSET 9")
    _ = session.lines("BEGIN; DECLARE c CURSOR FOR \(query); MOVE 9 c; DELETE FROM t WHERE id % 2 = 0")
    #expect(test.session().lines("UPDATE t SET note = '' WHERE id % 2 = 1") == ["UPDATE 700"])
    #expect(rows.count == 1492 && session.lines("FETCH ALL c") == rows)
  }

  @Test(arguments: ["u.id * 797 % 1401", "u.id - 1"])
  func aStatementDoesNotSeeItsOwnChanges(_ key: String) {
    let other = "(SELECT note FROM t WHERE id = \(key))"
    let rows = session.lines("SELECT \(other) FROM t u ORDER BY id")
    #expect(session.lines("UPDATE t u SET note = \(other)") == ["UPDATE 1401"])
    #expect(session.lines("SELECT note FROM t ORDER BY id") == rows)
  }
}
