import Platform
import SQL
import Testing

/// Joins that drop repeated rows answer as those that keep them, and do less.
@Suite struct ThinningTests {
  private let session: SQLSession

  /// The first film has twelve rows in each table, the others three.
  init() throws {
    session = try TestSQL().session()
    _ = session.lines(
      "CREATE TABLE film (id int PRIMARY KEY, x int); INSERT INTO film SELECT i, i % 4 FROM generate_series(1, 1000) i")
    for (name, step) in [("a", 1), ("b", 2), ("c", 3)] {
      _ = session.lines(
        """
        CREATE TABLE \(name) (id int PRIMARY KEY, film int, x int, n numeric, t text);
        INSERT INTO \(name) SELECT i, f, nullif(i * \(step) % 5, 4), round(f, i % 3), repeat((i % 2)::text, CASE WHEN i < 9 THEN 1100 ELSE 2 END)
        FROM generate_series(1, 3000) i, LATERAL (SELECT nullif(greatest(1, (i - 7) / 3), 1 + \(step)) AS f) x;
        CREATE INDEX ON \(name) (film); CREATE INDEX ON \(name) (n)
        """)
    }
    _ = session.lines("ANALYZE")
  }

  private func answer(_ query: String, isThinned: Bool) -> [String] {
    _ = session.lines("SET enable_memoize = \(isThinned)")
    return session.lines(query).sorted()
  }

  private static let forms = [
    "SELECT DISTINCT $1, $2 $3", "SELECT min($1), max($2) $3", "SELECT $1, count(DISTINCT $2) $3 GROUP BY 1",
    "SELECT $1, count(*), max($2) $3 GROUP BY 1", "SELECT min($1) FILTER (WHERE $2 IS NULL), bool_or(true) $3",
    "SELECT DISTINCT ON (1) $1, $2 $3 ORDER BY 1, 2", "SELECT $1 $3 UNION SELECT NULL",
    "SELECT $1 $3 UNION ALL SELECT NULL",
    "SELECT DISTINCT $1, count(*) OVER () $3",
    "SELECT DISTINCT v FROM (SELECT $1 AS v $3 ORDER BY 1 OFFSET 20 LIMIT 150) s",
    "SELECT k, (SELECT count(DISTINCT $1) $3 AND f.x <> k) FROM generate_series(0, 3) k",
    "SELECT k FROM generate_series(0, 40) k WHERE k::text IN (SELECT $1::text $3)",
    "SELECT $1, max($2) $3 GROUP BY ROLLUP (1)",
    "SELECT k, EXISTS (SELECT $3 AND $1::text = k::text), k::text <> ALL (SELECT $2::text $3) FROM generate_series(3, 6) k",
  ]

  @Test(arguments: 1...3 as ClosedRange<UInt64>)
  func answersAreThoseOfAllRows(_ seed: UInt64) {
    var random = SeededRandomness(seed: seed)
    func any(_ words: String...) -> String { words[Int(random.next() % UInt64(words.count))] }
    func column() -> String { any("a", "b", "c") + any(".x", ".film", ".id", ".n::text", ".t") }
    var plans = ""
    for form in Self.forms + Self.forms + Self.forms {
      var from = "FROM a JOIN film f ON f.id = a.film"
      for name in ["b", "c"] {
        let key = any("film = f.id", "film = a.film", "n = a.n", "film = a.x + 4")
        from +=
          " \(any("", "", "LEFT")) JOIN \(name) ON \(name).\(key) \(any("", "", "AND \(name).x <> a.x", "AND \(name).x > 0"))"
      }
      from += " WHERE f.id < \(any("6", "6", "12", "300")) \(any("", "", "AND coalesce(b.x, 0) <> f.x"))"
      let query = form.replacing("$1", with: column()).replacing("$2", with: column()).replacing("$3", with: from)
      let all = answer(query, isThinned: false)
      #expect(!all.contains { $0.contains("ERROR") }, "\(query)")
      #expect(answer(query, isThinned: true) == all, "\(query)")
      plans += session.lines("EXPLAIN " + query).joined()
    }
    #expect(plans.contains("Partial Unique") && plans.contains("Memoize"))
  }

  private static let star =
    "FROM film f JOIN a ON a.film = f.id JOIN b ON b.film = f.id JOIN c ON c.film = f.id WHERE f.id = 1"

  /// The most rows and the most loops of the plan's lines that have a word.
  private func work(_ query: String, _ word: String) -> (rows: Int?, loops: Int?) {
    let found = session.lines("EXPLAIN ANALYZE " + query).filter { $0.contains(word) }.compactMap {
      $0.firstMatch(of: /rows=(\d+) loops=(\d+)/)
    }
    return (found.compactMap { Int($0.1) }.max(), found.compactMap { Int($0.2) }.max())
  }

  @Test func rowsAreNotMultiplied() throws {
    #expect(work("SELECT DISTINCT f.x \(Self.star)", "Nested Loop").rows == 1)
    #expect(try #require(work("SELECT max(a.x), max(b.x), max(c.x) \(Self.star)", "Nested Loop").rows) <= (25 + 4) * 12)
  }

  @Test(arguments: [
    ("DISTINCT a.x FROM a JOIN b ON b.x = a.film % 7 AND b.id < 50", "Hash Semi Join"),
    ("DISTINCT b.id FROM a JOIN b ON b.x = a.x + 1 AND b.id < 50", "Hash Right Semi Join"),
    ("DISTINCT a.film, b.x FROM a JOIN b ON b.x = a.x + 1 AND a.id < 50", "Partial Unique"),
  ])
  func hashJoinsDoLess(_ query: String, _ word: String) {
    #expect(answer("SELECT " + query, isThinned: false) == answer("SELECT " + query, isThinned: true))
    #expect(session.lines("EXPLAIN SELECT " + query).joined().contains(word))
  }

  @Test(arguments: ["film = f.id", "film = f.id WHERE f.id < 3", "film = f.id AND a.x < f.x WHERE f.id < 3", "x = f.x"])
  func anOuterJoinThatNobodyReadsIsLeftOut(_ key: String) {
    let plan = session.lines("EXPLAIN SELECT DISTINCT f.x FROM film f LEFT JOIN a ON a.\(key)").joined()
    #expect(plan.contains("on film f") && !plan.contains("Join"), "\(plan)")
  }

  /// Groups in turn, all at once, on disk and in sets; an expression does without what is remembered of a column.
  @Test(arguments: ["f.id", "a.film", "CUBE (a.film, f.x)"], ["64kB", "4MB"])
  func eachGroupHasItsOwnDistinctNumbers(_ groups: String, _ memory: String) {
    _ = session.lines("SET work_mem = '\(memory)'")
    let rows =
      groups == "f.id"
      ? "film f, LATERAL (SELECT * FROM a WHERE film = f.id OFFSET 0) a" : "film f JOIN a ON film = f.id"
    let same = "sum(DISTINCT a.x) = sum(DISTINCT a.x + 0) AND array_agg(DISTINCT a.x) = array_agg(DISTINCT a.x + 0)"
    #expect(
      session.lines("SELECT DISTINCT \(same) AS s FROM \(rows) GROUP BY \(groups)") == session.lines("SELECT true AS s")
    )
  }

  @Test func theSameKeyIsNotLookedUpAgain() {
    let query = "SELECT count(*) \(Self.star)"
    #expect(session.lines(query).contains("1728"))
    #expect(work(query, "Scan").loops == 5)
  }

  @Test func whatIsVolatileMeetsEveryRow() {
    _ = session.lines("CREATE SEQUENCE s")
    #expect(session.lines("SELECT max(nextval('s')) \(Self.star)").contains("1728"))
    #expect(session.lines("SELECT count(*) FROM (SELECT DISTINCT nextval('s') \(Self.star)) x").contains("1728"))
  }

  @Test func equalKeysThatAreWrittenOtherwiseStayApart() {
    let rows = session.lines("SELECT DISTINCT b.n::text FROM a JOIN b USING (n) WHERE a.id = 1")
    #expect(["1", "1.0", "1.00"].allSatisfy(rows.contains))
  }
}
