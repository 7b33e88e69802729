import Platform
import SQL
import Testing

/// Hash joins that give their keys to scans, keep their left side, or keep only extremes answer as those that do not.
@Suite struct JoinKeysTests {
  private func session(key: String = "n") throws -> SQLSession {
    let session = try TestSQL().session()
    for (name, count, step) in [("small", 300, 3), ("middle", 100, 2), ("large", 2500, 1)] {
      _ = session.lines(
        """
        CREATE TABLE \(name) AS SELECT i AS id, \(key) AS k, nullif(i * 7 % 31, 30) AS x, repeat('x', 900 / \(count) * 100) AS pad
        FROM generate_series(1, \(count)) i, LATERAL (SELECT nullif(i % 97 * \(step), 6) AS n) x
        """)
    }
    _ = session.lines("ANALYZE")
    return session
  }

  private func plan(_ session: SQLSession, _ query: String) -> String {
    session.lines("EXPLAIN ANALYZE " + query).joined(separator: "\n")
  }

  /// Keys may go down into some, and would change the rows of others.
  private static let sides = [
    "SELECT k, x FROM large",
    "SELECT k, x FROM large ORDER BY id DESC LIMIT 2100",
    "SELECT k, sum(x) FROM large GROUP BY k, id / 2",
    "SELECT max(k), sum(x) FROM large GROUP BY id / 3",
    "SELECT k, sum(x) FROM large GROUP BY CUBE (k, id)",
    "SELECT DISTINCT ON (id / 2) k, x FROM large ORDER BY id / 2, id",
    "SELECT DISTINCT k, x FROM large",
    "SELECT k, rank() OVER (PARTITION BY k ORDER BY id) FROM large",
    "SELECT k, rank() OVER (PARTITION BY x ORDER BY id) FROM large",
    "SELECT k, x FROM large UNION ALL SELECT k, id FROM middle",
    "SELECT l.k, m.x FROM large l JOIN middle m USING (k)",
    "SELECT m.k, l.x FROM large l JOIN middle m USING (x)",
    "SELECT l.k, m.x FROM large l LEFT JOIN middle m USING (id)",
    "SELECT coalesce(l.k, m.k), m.x FROM large l RIGHT JOIN middle m USING (x)",
    "SELECT l.k, m.x FROM large l FULL JOIN middle m USING (k)",
  ]

  @Test(arguments: Array(["n", "n * 1000000007::int8", "n::text::varchar(9)", "md5(n::text)::uuid"].enumerated()))
  func answerAsPlainJoinsDo(_ seed: Int, _ key: String) throws {
    var maker = ClauseMaker(random: SeededRandomness(seed: UInt64(seed)))
    let session = try session(key: key)
    var plans = ""
    for side in Self.sides {
      for join in ["JOIN $", "LEFT JOIN $", "WHERE EXISTS (SELECT FROM $)", "WHERE NOT EXISTS (SELECT FROM $)"] {
        let isOn = join.hasSuffix("$")
        let condition =
          "b.k = a.k" + maker.one(["", " AND b.x = a.x", " AND (b.x + a.id) % 40 = 0", " AND b.x > a.id / 6"])
        func query(_ left: String, _ condition: String) -> String {
          "SELECT count(*), sum(a.id\(isOn ? " * b.x" : "")), max(a.pad) FROM \(left) a "
            + join.replacing("$", with: "(\(side)) b (k, x) \(isOn ? "ON" : "WHERE") \(condition)")
        }
        _ = session.lines("SET work_mem = '\(maker.one(["64kB", "64MB", "64MB"]))'")
        plans += plan(session, query("small", condition))
        let found = session.lines(query("small", condition))
        let plain = query(
          "(SELECT * FROM small WHERE random() < 2)", condition + " AND (a.id + b.x <> -1) IS NOT FALSE")
        if side == Self.sides[0] { #expect(!plan(session, plain).contains(/Right|Join Keys/)) }
        #expect(found.count > 1 && found == session.lines(plain), "seed \(seed): \(query("small", condition))")
      }
    }
    for part in ["Join Keys: k", "Hash Right Join", "Hash Right Semi Join", "Hash Right Anti Join", "Disk Usage"] {
      #expect(plans.contains(part), "\(part)")
    }
  }

  @Test(arguments: ["<", "<=", ">", ">="], ["", "b.k = a.k AND"])
  func keepOnlyTheExtremeThatDecides(_ symbol: String, _ equality: String) throws {
    let session = try session()
    for inequality in ["b.x \(symbol) a.x", "a.x \(symbol) b.x"] {
      let query = "SELECT id FROM small a WHERE NOT EXISTS (SELECT FROM large b WHERE \(equality) $) ORDER BY id"
      let direct = query.replacing("$", with: inequality)
      #expect(plan(session, direct).contains("Aggregate"))
      #expect(session.lines(direct) == session.lines(query.replacing("$", with: "(\(inequality))::int = 1")))
    }
  }

  @Test func haveOtherKeysEachTimeThatTheyRun() throws {
    let session = try session()
    let query = """
      SELECT (SELECT sum(b.id) FROM small a JOIN (SELECT m.k, l.id FROM large l JOIN middle m USING (x) WHERE l.id > n
        ORDER BY l.id $) b USING (k) WHERE a.x = n) FROM generate_series(25, 31) n
      """
    #expect(session.lines(query.replacing("$", with: "")) == session.lines(query.replacing("$", with: "LIMIT 1e6")))
  }

  @Test func spareNoRowThatCallsAVolatileFunction() throws {
    let session = try session()
    _ = session.lines("CREATE SEQUENCE calls")
    _ = session.lines("SELECT count(n) FROM small JOIN (SELECT k, nextval('calls') n FROM large) b USING (k)")
    #expect(session.lines("SELECT currval('calls')").contains("2500"))
  }

  /// Rows that are older than the last column pass every sieve.
  @Test func leaveNoGroupWithSomeOfItsRows() throws {
    let found = try TestSQL().session().lines(
      """
      CREATE TABLE few AS SELECT generate_series(1, 100) AS k;
      CREATE TABLE t AS SELECT i AS k, 0 AS x FROM generate_series(1, 1000) i;
      ALTER TABLE t ADD later int;
      INSERT INTO t SELECT k, 1 FROM t;
      ANALYZE;
      SELECT count(*) FROM few JOIN (SELECT k FROM t GROUP BY k HAVING 10 / sum(x) > 0) g USING (k)
      """)
    #expect(found.last == "100")
  }

  @Test func readNothingForAnEmptySide() throws {
    #expect(plan(try session(), "SELECT FROM small a JOIN large USING (k) WHERE a.x < 0").contains("never executed"))
  }
}
