import SQL
import Testing

/// How often rows are computed that depend on those around. What they answer is in `Scripts/execution/memoize.golden`.
@Suite struct MemoizeTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
  }

  private func query(_ key: String, isLateral: Bool) -> String {
    let outer = "(SELECT \(key) AS k FROM generate_series(0, 11999) i OFFSET 0) o"
    let inner = "(SELECT sum(asked) v FROM generate_series(k, k + 1) asked)"
    return isLateral ? "SELECT sum(v) FROM \(outer), LATERAL \(inner) x" : "SELECT sum(\(inner)) FROM \(outer)"
  }

  private func loops(_ query: String) throws -> Int {
    let line = try #require(session.lines("EXPLAIN ANALYZE \(query)").first { $0.contains("generate_series asked") })
    return try #require(line.firstMatch(of: /loops=(\d+)/).flatMap { Int($0.1) })
  }

  @Test(arguments: [
    "SELECT (SELECT count(*) FROM generate_series(k, 9) s LEFT JOIN generate_series(1, 50) asked ON asked = s) FROM generate_series(1, 5) k",
    "SELECT (SELECT count(*) FROM generate_series(k, 9) s LEFT JOIN generate_series(1, 50) asked ON asked < s) FROM generate_series(1, 5) k",
    "WITH RECURSIVE r (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r JOIN generate_series(-9000, 4) asked ON asked = i) TABLE r",
  ])
  func aSteadySideOfAJoinIsReadOnce(query: String) throws {
    #expect(try loops(query) == 1)
    _ = session.lines("SET enable_memoize = off")
    #expect(try loops(query) == 5)
  }

  @Test(arguments: [("4MB", "count(*)", "", 1), ("64kB", "count(*)", "", 5), ("4MB", "1", "LIMIT 1", 5)])
  func theLargerSideIsKeptOnlyIfItFitsAndAllRowsAreWanted(memory: String, column: String, limit: String, readings: Int)
    throws
  {
    _ = session.lines("SET work_mem = '\(memory)'")
    let join = "generate_series(k, 9) s JOIN generate_series(1, 9000) asked ON asked = s"
    #expect(try loops("SELECT (SELECT \(column) FROM \(join) \(limit)) FROM generate_series(1, 5) k") == readings)
  }

  @Test func aSubqueryOverTheLastRoundRunsOnceInEach() throws {
    let last = "(SELECT max(i + asked) FROM w, generate_series(i - i, 1) asked)"
    let step = "WITH w AS (TABLE r) SELECT s FROM generate_series(1, 4) s WHERE s = \(last)"
    #expect(try loops("WITH RECURSIVE r (i) AS (SELECT 1 UNION ALL (\(step))) TABLE r") == 4)
  }

  /// Few values; a run behind many; many that come round only after the first credit is spent; runs, and too many values, for the memory.
  @Test(
    arguments: [
      ("i % 10", "4MB", 14), ("least(i, 1000)", "4MB", 1002), ("i % 1000", "4MB", 2000), ("i / 4", "64kB", 7000),
      ("i % 3000", "64kB", 11_900),
    ],
    [false, true])
  func valuesThatRepeatAreComputedLessOften(_ given: (key: String, memory: String, most: Int), isLateral: Bool) throws {
    let query = query(given.key, isLateral: isLateral)
    _ = session.lines("SET work_mem = '\(given.memory)'")
    let answer = session.lines(query)
    #expect(try loops(query) <= given.most)
    _ = session.lines("SET enable_memoize = off")
    #expect(try loops(query) == 12_000)
    #expect(session.lines(query) == answer)
  }

  @Test(arguments: [("STABLE", 1, 5), ("STABLE SECURITY DEFINER SET search_path = ''", 1, 5), ("VOLATILE", 50, 50)])
  func functionsAreTakenAtTheirWord(declared: String, inCondition: Int, inSubquery: Int) {
    _ = session.lines(
      "CREATE FUNCTION f(int) RETURNS int \(declared) LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'called'; RETURN $1; END $$"
    )
    _ = session.lines("CREATE TABLE t AS SELECT i, 1 AS k FROM generate_series(1, 50) i")
    func calls(_ query: String) -> Int { session.lines(query).count { $0.contains("called") } }
    #expect(calls("SELECT count(*) FROM t WHERE i > f(3)") == inCondition)
    #expect(calls("SELECT (SELECT sum(f(g)) FROM generate_series(1, k) g) FROM t") == inSubquery)
    #expect(calls("SELECT f(3) FROM t") == 50)
  }
}
