import SQL
import Testing

/// Generated statements, whose lists become deep plans and values.
@Suite struct LongChainTests {
  private let session: SQLSession
  private let database: TestSQL

  init() throws {
    database = try TestSQL()
    session = database.session()
    _ = session.lines("CREATE TABLE t (a int PRIMARY KEY, j jsonb); INSERT INTO t VALUES (1)")
  }

  /// Common tables of which each reads the one `before`, and the last is `w0`.
  private func chain(_ count: Int, _ step: String) -> String {
    let steps = (0..<count).reversed().map { ", w\($0) AS \(step.replacing("before", with: "w\($0 + 1)"))" }
    return "WITH w\(count) AS (SELECT a FROM t)" + steps.joined()
  }

  private func list(_ count: Int, _ separator: String = ", ", _ item: (Int) -> String) -> String {
    (1...count).map(item).joined(separator: separator)
  }

  private func isRefused(_ answer: [String]) -> Bool { answer.first?.hasPrefix("ERROR 54001") == true }

  @Test(arguments: [
    ("MATERIALIZED (SELECT max(a) a FROM before)", "SELECT (SELECT w0.a * t.a FROM w0) FROM t"),
    ("(SELECT a FROM before)", "SELECT a FROM t JOIN w0 USING (a)"),
  ])
  func commonTablesEndBeforeTheStack(_ step: String, _ query: String) {
    #expect(session.lines(chain(30, step) + query).last == "1")
    // How far the stack reaches depends on the build.
    let answer = session.lines(chain(30_000, step) + query)
    #expect(isRefused(answer) || answer.last == "1", "\(answer)")
  }

  @Test(arguments: ["(SELECT a * a a FROM before)", "(SELECT a * a a FROM before UNION ALL SELECT 2 WHERE false)"])
  func expressionsDoNotDouble(_ step: String) {
    for query in ["SELECT a FROM w0 WHERE a > 0 ORDER BY a", "SELECT a FROM t JOIN w0 USING (a)"] {
      #expect(session.lines(chain(50, step) + query).last == "1")
      #expect(session.lines("EXPLAIN " + chain(50, step) + query).contains { $0.contains("Scan") })
    }
  }

  @Test(arguments: ["v LIKE '#0%'", "n BETWEEN #0 AND #2", "j @> jsonb_build_object('k', #0)"], [100, 1100])
  func aLongOrIsReadByItsArms(_ arm: String, _ count: Int) {
    _ = session.lines(
      """
      CREATE TABLE u AS SELECT g * 2 AS n, g * 2 || '.' AS v, jsonb_build_object('k', g * 2) AS j FROM generate_series(1, 20000) g;
      CREATE INDEX ON u (n); CREATE INDEX ON u (v); CREATE INDEX ON u USING gin (j); ANALYZE u
      """)
    let plan = session.lines(
      "EXPLAIN SELECT * FROM u WHERE " + list(count, " OR ") { arm.replacing("#", with: "\(1000 + $0)") })
    // Intervals of one index are one scan.
    let bounds = plan.filter { $0.contains("Index Cond") }.map { $0.split(separator: " OR ").count }
    #expect(
      bounds == (arm.contains("BETWEEN") ? [count] : Array(repeating: 1, count: count)),
      "\(plan.prefix(2).map { $0.prefix(200) })")
  }

  @Test func theItemsOfALongListDoNotKeepTheirRegisters() {
    #expect(
      session.lines("SELECT cardinality(ARRAY[\(list(30_000) { "ROW(a + \($0), 'x')" })]) FROM t").last == "30000")
  }

  @Test func listsThatBecomeLevelsHaveAnEnd() {
    #expect(isRefused(session.lines("SELECT FROM " + list(30_000) { "t t\($0)" })))
    #expect(isRefused(session.lines("SELECT ARRAY[\(list(30_000) { _ in "sum(a) OVER ()" })] FROM t")))
    #expect(isRefused(session.lines("UPDATE t SET j\(list(30_000, "") { _ in "[0]" }) = '1'")))
    // Queries side by side do not add up.
    #expect(session.lines("SELECT greatest(\(list(2100) { _ in "(SELECT t.a FROM t, t u)" }))").last == "1")
  }

  /// Their arms are searched (ArmSearch.swift). A subquery over the same values is the oracle.
  @Test func listsOfRowsAndCasesAnswerAsTheirValues() {
    _ = session.lines(
      """
      CREATE TABLE u AS SELECT i, nullif(i % 50, 0) AS n, nullif('s' || i % 7, 's0')::varchar AS s FROM generate_series(1, 400) i
      """)
    let rows = list(60) { "(\($0 * 7 % 45), 's\($0 % 5)')" }
    let first = "(SELECT min(place) FROM generate_series(1, 60) place WHERE place * 7 % 45 = n)"
    let pairs = [
      ("(n, s) IN (\(rows))", "(n, s) IN (VALUES \(rows))"),
      ("(n, s) NOT IN (\(rows))", "(n, s) NOT IN (VALUES \(rows))"),
      ("CASE n \(list(60, " ") { "WHEN \($0 * 7 % 45) THEN \($0)" }) END > 20", "\(first) > 20"),
    ]
    for (chain, oracle) in pairs {
      for query in ["SELECT $ AS answer FROM u ORDER BY i", "SELECT i FROM u WHERE $ ORDER BY i"] {
        let answer = session.lines(query.replacing("$", with: chain))
        #expect(answer.count > 20 && answer == session.lines(query.replacing("$", with: oracle)), "\(query): \(chain)")
      }
    }
  }

  @Test func manyExistenceTestsAreAllMade() {
    let tests = list(100, " AND ") { "EXISTS (SELECT FROM t u WHERE u.a = t.a AND u.a < \($0) + 1)" }
    #expect(session.lines("SELECT count(*) FROM t WHERE \(tests)").last == "1")
    #expect(session.lines("SELECT count(*) FROM t WHERE \(tests) AND a IN (SELECT a + 1 FROM t)").last == "0")
  }

  @Test func windowsInACircleAreRefused() {
    #expect(session.lines("SELECT count(*) OVER a WINDOW a AS (b), b AS (a)").first?.hasPrefix("ERROR 42704") == true)
  }

  @Test(arguments: ["ROW(v)", "ROW(ARRAY[v])"])
  func rowsNestAThousandLevels(_ wrapped: String) {
    func answer(_ levels: Int) -> [String] {
      session.lines(
        """
        WITH RECURSIVE r (n, v) AS (SELECT 1, ROW(1) UNION ALL SELECT n + 1, \(wrapped) FROM r WHERE n < \(levels))
        SELECT v = v FROM r WHERE n = \(levels)
        """)
    }
    #expect(answer(1000).last == "t")
    #expect(isRefused(answer(1001)))
  }

  @Test func searchesOfLabelsAreLists() {
    _ = session.lines("CREATE EXTENSION ltree")
    #expect(session.lines("SELECT 'a'::ltree @ (repeat('a & ', 200000) || 'b')::ltxtquery").last == "f")
    #expect(session.lines("SELECT 'a | b | c & (d | e | f)'::ltxtquery").last == "( a | b ) | c & ( ( d | e ) | f )")
  }
}
