import Platform
import SQL
import Testing

/// Skip scans answer as scans of all rows do, and are chosen where they read less.
@Suite struct SkipScanTests {
  private let sql: TestSQL
  private let session: SQLSession

  init() throws {
    sql = try TestSQL()
    session = sql.session()
  }

  @discardableResult
  private func must(_ script: String) -> [String] {
    let lines = session.lines(script)
    #expect(!lines.contains { $0.hasPrefix("ERROR") }, "\(script): \(lines)")
    return lines
  }

  private func skips(_ query: String) -> Bool { must("EXPLAIN " + query).contains { $0.contains("Skip: ") } }

  private func insert(from first: Int, through last: Int) {
    func number(_ salt: Int, _ count: Int) -> String { "(abs(hashtext(i || '/\(salt)')) % \(count))" }
    must(
      """
      INSERT INTO t SELECT i, nullif(\(number(1, 5)), 2), nullif(\(number(2, 6)), 0), \(number(3, 4)),
        (ARRAY['', 'a', 'ab', 'c'])[\(number(4, 5))], nullif(\(number(5, 3)), 2) = 1
      FROM generate_series(\(first), \(last)) i
      """)
  }

  /// `$` is the table.
  private func query(_ maker: inout ClauseMaker, along keys: [String]) -> String {
    let (first, second) = (keys[0], keys[1])
    let column = maker.one([second, second, "id"])
    let (value, sign) = (maker.value(column), maker.one(["=", "<", "<=", ">", ">="]))
    let bound = maker.one([
      "\(column) \(sign) \(value)", "\(column) IN \(maker.values([column, column]))", "\(column) IS NULL",
    ])
    let other = maker.one([
      "true", "true", "id % 7 > 0", maker.condition(), "\(first) IN \(maker.values([first, first]))",
    ])
    let rows = "FROM $ x WHERE \(maker.one(["true", bound])) AND \(other)"
    let way = maker.one(["", " DESC"])
    let order = "\(second)\(way)\(maker.one(["", "", " NULLS LAST"])), id\(way)"
    let extreme = second == "f" ? "id" : column
    let calls = maker.one(["min(#)", "max(#)", "min(#), max(#)", "count(DISTINCT #)"]).replacing("#", with: extreme)
    return maker.one([
      "SELECT count(*), sum(id) FROM $ x WHERE \(bound) AND \(other)",
      "SELECT DISTINCT \(first), \(maker.one([first, second])) \(rows) ORDER BY 1\(way), 2",
      "SELECT DISTINCT ON (\(first)) * \(rows) ORDER BY \(first), \(order)",
      "SELECT \(first), \(calls) \(rows) GROUP BY \(maker.one([first, "ROLLUP (\(first))"])) ORDER BY 1, 2, GROUPING(\(first))",
      "SELECT \(calls) \(rows)",
      "SELECT * \(rows) ORDER BY \(order) LIMIT 3 OFFSET \(maker.random.below(3))",
      "SELECT * FROM (SELECT *, row_number() OVER (PARTITION BY \(first) ORDER BY \(order)) r \(rows)) y WHERE r < 3 ORDER BY id",
      "SELECT (SELECT max(id) \(rows) AND id < most) FROM (VALUES (900), (5), (3000)) v (most)",
    ])
  }

  @Test(arguments: 1...12 as ClosedRange<UInt64>)
  func answerAsWholeScansDo(_ seed: UInt64) throws {
    var maker = ClauseMaker(random: SeededRandomness(seed: seed))
    let key = seed % 6 == 5 ? "" : seed % 2 == 0 ? ", PRIMARY KEY (id)" : ", PRIMARY KEY (n, id)"
    must("CREATE TABLE t (id int NOT NULL, a smallint, b bigint, n int NOT NULL, s varchar(5), f bool\(key))")
    let pairs = (0..<3).map { _ in Array(maker.some(3).filter { $0 != "id" }.prefix(2)) }
    for pair in pairs {
      let keys = pair.map { $0 + maker.one(["", "", " DESC", " NULLS FIRST"]) }.joined(separator: ", ")
      must(maker.one(["CREATE INDEX ON t (\(keys))", "CREATE UNIQUE INDEX ON t (\(keys), id)"]))
    }
    insert(from: 1, through: 5000)
    try sql.engine.flush()
    must("ANALYZE t")
    // Changes in the memtable, or the transaction's own.
    if seed % 3 > 0 { must("BEGIN ISOLATION LEVEL " + (seed % 3 == 1 ? "SERIALIZABLE" : "READ COMMITTED")) }
    insert(from: 5001, through: 5020)
    must(
      "DELETE FROM t WHERE id % 3 = 0 AND id NOT BETWEEN 100 AND 4900; UPDATE t SET b = 5 - b, a = 9 WHERE id % 700 = 1"
    )
    var skipping = 0
    for _ in 0..<80 {
      let query = query(&maker, along: maker.one(pairs + [["n", "id"]]))
      let direct = query.replacing("$", with: "t")
      guard skips(direct) else { continue }
      skipping += 1
      #expect(must(direct) == must(query.replacing("$", with: "(SELECT * FROM t OFFSET 0)")), "seed \(seed): \(direct)")
    }
    #expect(skipping >= 15, "seed \(seed)")
  }

  @Test func areChosenWhereTheyAreRightAndReadLess() {
    must("CREATE TABLE t (id int PRIMARY KEY, shop int, guest int, made int)")
    must("CREATE INDEX ON t (shop, made); INSERT INTO t SELECT i, i % 4, i / 2, i FROM generate_series(1, 5000) i")
    must("CREATE INDEX ON t (guest); ANALYZE t")
    for query in [
      "SELECT * FROM t WHERE made = 7", "SELECT * FROM t WHERE made = 7 OR guest = 9", "SELECT max(made) FROM t",
      "WITH w AS (SELECT * FROM t) SELECT DISTINCT shop FROM w", "SELECT * FROM t ORDER BY made DESC LIMIT 5",
      "SELECT t.id FROM generate_series(1, 50) i JOIN t ON made BETWEEN i AND i + 1",
    ] { #expect(skips(query), "\(query)") }
    for query in [
      "SELECT DISTINCT guest FROM t", "SELECT shop, max(made), count(*) FROM t GROUP BY 1",
      "SELECT max(made) FILTER (WHERE guest = 1) FROM t", "SELECT DISTINCT shop FROM t WHERE random() < 2",
      "SELECT DISTINCT shop FROM t WHERE guest + 1 IN (SELECT guest + 2 FROM t)",
      "SELECT DISTINCT shop FROM t TABLESAMPLE BERNOULLI (99)",
      "SELECT * FROM t ORDER BY made FETCH FIRST 2 ROWS WITH TIES",
      "SELECT * FROM t ORDER BY made LIMIT 1 FOR UPDATE SKIP LOCKED",
      "SELECT * FROM t ORDER BY made LIMIT 1 OFFSET (SELECT 9)", "SELECT * FROM t ORDER BY made LIMIT NULL",
      "SELECT * FROM (SELECT rank() OVER (PARTITION BY shop ORDER BY made) r FROM t) x WHERE r = 1",
    ] { #expect(!skips(query), "\(query)") }
  }

  /// Both ask, and each then adds a row: one fails only where the other's answer would have been another.
  @Test(arguments: [
    ("SELECT * FROM t WHERE made BETWEEN 99 AND 100", "1, 99", true),
    ("SELECT * FROM t WHERE made = 99", "2, 99", true),
    ("SELECT * FROM t WHERE made = 99", "1, 2000", false), ("SELECT max(made) FROM t GROUP BY shop", "1, 9000", true),
    ("SELECT max(made) FROM t GROUP BY shop", "1, 2990", false), ("SELECT DISTINCT shop FROM t", "2, 5", true),
    ("SELECT DISTINCT shop FROM t", "NULL, 5", true), ("SELECT DISTINCT shop FROM t", "1, 9", false),
  ])
  func rememberWhatTheyDidNotSkip(_ query: String, _ row: String, _ fails: Bool) {
    must("CREATE TABLE t (id serial PRIMARY KEY, shop int, made int); CREATE INDEX ON t (shop, made)")
    must("INSERT INTO t (shop, made) SELECT i % 2 * 2 + 1, i FROM generate_series(1, 3000) i")
    must("ANALYZE t")
    #expect(skips(query))
    let sessions = [session, sql.session()]
    let steps = ["BEGIN ISOLATION LEVEL SERIALIZABLE", query, "INSERT INTO t (shop, made) VALUES (\(row))", "COMMIT"]
    let errors = steps.flatMap { step in sessions.flatMap { $0.lines(step) } }.filter { $0.hasPrefix("ERROR") }
    #expect(errors.map { $0.prefix(11) } == (fails ? ["ERROR 40001"] : []))
  }
}
