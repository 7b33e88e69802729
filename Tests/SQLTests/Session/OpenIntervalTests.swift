import SQL
import Testing

/// An interval whose end only running tells is sought in its index, and in the table where it proves long.
@Suite struct OpenIntervalTests {
  private let session: SQLSession

  init() throws {
    session = try TestSQL().session()
    let lines = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, made int, name text); CREATE TABLE sync (last int); INSERT INTO sync VALUES (0);
      INSERT INTO t SELECT i, nullif(i * 7919 % 6000, 17), 'n' || i % 9 FROM generate_series(1, 6000) i;
      CREATE INDEX ON t (made); ANALYZE t;
      CREATE FUNCTION last() RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT last FROM sync); END $$
      """)
    try #require(!lines.contains { $0.hasPrefix("ERROR") }, "\(lines)")
  }

  private func counts(last: Int) throws -> (entries: Int, fetched: Int) {
    _ = session.lines("UPDATE sync SET last = \(last)")
    let text = session.lines("EXPLAIN ANALYZE SELECT name FROM t WHERE made > (SELECT last FROM sync)").joined()
    let found = try #require(text.firstMatch(of: #/entries=(\d+) fetched=(\d+)/#), "\(text)")
    return (try #require(Int(found.1)), try #require(Int(found.2)))
  }

  @Test func littleIsReadInVain() throws {
    #expect(try counts(last: 5989) == (10, 10))
    let long = try counts(last: 0)
    #expect(long.entries < 600 && long.fetched == 0)
  }

  private func plan(_ query: String) -> String { session.lines("EXPLAIN ANALYZE \(query)").joined(separator: "\n") }

  @Test(arguments: [
    "SELECT name FROM t, sync WHERE made > last", "SELECT name FROM sync LEFT JOIN t ON made > last",
    "SELECT (SELECT max(name) FROM t WHERE made > last) FROM sync", "DELETE FROM t USING sync WHERE made > last",
    "SELECT * FROM sync, LATERAL (SELECT name FROM t WHERE made > last ORDER BY name LIMIT 3) x",
    "SELECT name FROM t WHERE made > (SELECT last FROM sync) OR id = 1",
    "SELECT name FROM t WHERE made > (SELECT last FROM sync) AND id > 0",
    "SELECT name FROM t, (VALUES (5989), (7000)) v (last) WHERE made > last",
    "WITH w AS (SELECT 5989 + id - 1 AS last FROM t WHERE id = 1 FOR UPDATE) SELECT name FROM t, w WHERE made > last",
    "WITH w AS (UPDATE t SET name = 'x' WHERE id = 1 RETURNING 5988 + id AS last) SELECT name FROM t, w WHERE made > last",
    "SELECT name FROM t WHERE made > (SELECT last FROM sync) OR made < (SELECT min(last) - 5985 FROM sync)",
    "SELECT (SELECT id FROM t WHERE made > last AND name = 'none' LIMIT 1) FROM sync",
    "SELECT b.name FROM t a JOIN t b ON b.made > a.made WHERE a.made = (SELECT last FROM sync)",
    "SELECT b.name FROM t a JOIN t b ON b.made > a.id WHERE a.id IN (5989, 6000)",
    "SELECT name FROM t, (SELECT id FROM t WHERE id IN (5989, 5999, 6000) ORDER BY id LIMIT 2) a WHERE made > a.id",
  ])
  func theBoundMayComeFromAnywhere(_ query: String) {
    _ = session.lines("UPDATE sync SET last = 5989; ANALYZE sync")
    let text = plan(query)
    #expect(text.contains("entries=10 fetched=10") && !text.contains("Seq Scan on t"), "\(text)")
  }

  @Test(arguments: [
    "SELECT name FROM t WHERE made > (SELECT last FROM sync) AND id < (SELECT stop FROM sync)",
    "SELECT name FROM t, sync WHERE made > last AND id < stop",
    "SELECT (SELECT max(name) FROM t WHERE made > last AND id < stop) FROM sync",
  ])
  func theShorterOfTwoIntervalsIsRead(_ query: String) {
    _ = session.lines(
      """
      INSERT INTO t SELECT i, -i FROM generate_series(6001, 18000) i; ALTER TABLE sync ADD stop int;
      UPDATE sync SET last = 5989, stop = 20000; ANALYZE
      """)
    #expect(plan(query).contains("entries=10 fetched=10"), "\(plan(query))")
    _ = session.lines("UPDATE sync SET last = 0, stop = 30")
    #expect(plan(query).contains("entries=0 fetched=0"), "\(plan(query))")
    _ = session.lines("BEGIN ISOLATION LEVEL SERIALIZABLE")
    #expect(!plan(query).contains("Lists"), "\(plan(query))")
  }

  @Test func aRaceFailsOnlyForARowThatNeedsItsBound() {
    _ = session.lines("INSERT INTO t SELECT i, -i FROM generate_series(6001, 18000) i; ANALYZE t")
    for query in [
      "SELECT count(name) FROM t WHERE id < (SELECT last FROM sync) AND made > (SELECT 1 / last FROM sync)",
      "SELECT (SELECT count(name) FROM t WHERE id > (SELECT last FROM sync) AND id + last < 0 AND made > 1 / last) FROM sync",
    ] {
      #expect(plan(query).contains("Lists") && session.lines(query) == ["count", "0"], "\(plan(query))")
      #expect(plan(query).contains(#/Filter: .*made >.* AND \(id [<>] \(SubPlan/#), "\(plan(query))")
    }
  }

  @Test func twoLongIntervalsGrowInTurn() throws {
    _ = session.lines("INSERT INTO t SELECT i, i FROM generate_series(6001, 60000) i; ANALYZE t")
    func entries(after last: Int, before stop: Int) throws -> Int {
      let text = plan(
        "SELECT name FROM t WHERE made > (SELECT \(last) + last FROM sync) AND id < (SELECT \(stop) + last FROM sync)")
      return try #require(text.firstMatch(of: #/entries=(\d+)/#).flatMap { Int($0.1) }, "\(text)")
    }
    #expect(try (1..<400).contains(entries(after: 0, before: 1500)))
    #expect(try (501..<900).contains(entries(after: 59500, before: 70000)))
  }

  @Test func aSubqueryTriesEverLessOftenInVain() throws {
    let text = plan("SELECT (SELECT name FROM t WHERE made > i LIMIT 1) FROM generate_series(1, 63) i")
    let entries = try #require(text.firstMatch(of: #/entries=(\d+)/#).flatMap { Int($0.1) }, "\(text)")
    #expect(entries < 1000)
  }

  @Test func smallPartitionsAreLookedUpToo() {
    _ = session.lines(
      """
      CREATE TABLE p (LIKE t INCLUDING INDEXES) PARTITION BY RANGE (id); CREATE TABLE few PARTITION OF p DEFAULT;
      CREATE TABLE many PARTITION OF p FOR VALUES FROM (0) TO (5990); INSERT INTO p SELECT * FROM t;
      UPDATE sync SET last = 5989; ANALYZE
      """)
    let text = plan("SELECT name FROM p, sync WHERE made > last")
    #expect(!text.contains("Seq Scan on many"), "\(text)")
  }

  @Test func aTenantsRowsAreReadInThePlaceOfTheTable() {
    _ = session.lines(
      """
      CREATE TABLE s (shop int, id int, made int, name text, PRIMARY KEY (shop, id)); CREATE INDEX ON s (shop, made);
      INSERT INTO s SELECT shop, t.* FROM t, generate_series(1, 2) shop; CREATE TABLE shop (shop int, last int);
      INSERT INTO shop SELECT i, CASE i WHEN 1 THEN 5989 ELSE 0 END FROM generate_series(1, 30) i; ANALYZE
      """)
    for query in [
      "SELECT shop, (SELECT count(name) FROM s WHERE shop = shop.shop AND made > last) FROM shop WHERE shop < 3 ORDER BY 1",
      "SELECT count(name) FROM s WHERE shop = 1 AND made > (SELECT last FROM shop WHERE shop = 1)",
    ] {
      #expect(plan(query).contains("fetched=10"), "\(plan(query))")
      #expect(session.lines(query) == session.lines(query.replacing("made", with: "made + 0")))
    }
  }

  @Test func aSearchForAnyRowTriesFewEntries() {
    let text = plan("SELECT (SELECT id FROM t WHERE made > last AND name <> 'n1' LIMIT 1) FROM sync")
    #expect(text.contains(#/entries=\d\d fetched=0/#), "\(text)")
  }

  private func makeEvents(made: String, direction: String = "") {
    _ = session.lines(
      """
      CREATE TABLE e (id int PRIMARY KEY, made int, name text); CREATE INDEX ON e (made \(direction));
      INSERT INTO e SELECT i, \(made), 'n' || i FROM generate_series(1, 6000) i;
      DELETE FROM sync; INSERT INTO sync VALUES (3100), (2900), (3000), (3050); ANALYZE
      """)
  }

  /// The filter fails for the table's first row, and so shows whether that is read. A bare `last` would sift it out before.
  @Test(arguments: [("i", ""), ("i", "DESC"), ("6001 - i", "")])
  func existsBeginsWhereTheIntervalDoes(made: String, direction: String) {
    makeEvents(made: made, direction: direction)
    func exists(_ bound: String) -> String {
      "EXISTS (SELECT FROM e WHERE 7 / (id - 1) < length(name) AND made \(made == "i" ? ">" : "<") \(bound))"
    }
    #expect(session.lines("SELECT \(exists("(SELECT max(last) FROM sync)"))") == ["exists", "t"])
    #expect(session.lines("SELECT \(exists("last + 0")) FROM sync") == ["exists", "t", "t", "t", "t"])
  }

  /// Row 20 is of every interval, and lies far before the others. Without `name`, the index alone would answer.
  @Test(arguments: ["READ COMMITTED", "SERIALIZABLE"])
  func existsMissesNoRow(_ level: String) {
    makeEvents(made: "CASE i WHEN 20 THEN 4500 ELSE i END")
    _ = session.lines("BEGIN ISOLATION LEVEL \(level)")
    for within in ["", "AND id > 10"] {
      for id in [1, 20, 2900, 2901, 3000, 3001, 3002, 3101, 6000] {
        let query =
          "SELECT EXISTS (SELECT FROM e WHERE made > last AND abs(id + 0 * last - \(id)) < sign(length(name)) \(within)) FROM sync"
        let expected = [3100, 2900, 3000, 3050].map { id == 20 || id > $0 ? "t" : "f" }
        #expect(session.lines(query) == ["exists"] + expected, "\(query)")
      }
    }
  }

  @Test func rowsThatAreSeenKeepTheTablesOrder() {
    makeEvents(made: "i")
    let query = "SELECT (SELECT name FROM e WHERE made > last LIMIT 1) FROM sync"
    #expect(session.lines(query) == ["name", "n3101", "n2901", "n3001", "n3051"])
  }

  @Test func aBoundFailsOnlyForARowThatNeedsIt() {
    for bound in ["1 / last", "(SELECT 1 / s.last FROM sync s WHERE s.last = sync.last)"] {
      func answer(_ test: String) -> [String] {
        session.lines("SELECT (SELECT count(name) FROM t WHERE id + last \(test) AND made > \(bound)) FROM sync")
      }
      #expect(answer("< 0") == ["count", "0"] && answer("> 0")[0].contains("22012"), "\(bound)")
    }
  }

  @Test func armsThatWinAsTheyAreServeAPage() {
    let text = plan(
      "SELECT name FROM t WHERE made > (SELECT last FROM sync) AND name = 'none' OR made IS NULL ORDER BY made, name LIMIT 7"
    )
    #expect(text.contains("Append") && !text.contains("Second Plan"), "\(text)")
  }

  /// Each try may end with reading the table.
  @Test(arguments: [
    "SELECT count(b.name) FROM t a JOIN t b ON b.made > a.made WHERE a.id <= 100",
    "SELECT (SELECT max(b.id) FROM t b WHERE b.made > a.made AND b.name = a.name) FROM t a WHERE a.id < 5",
    "SELECT name FROM t WHERE made > (SELECT last FROM sync) OR id = 1 LIMIT 1",
    "SELECT count(name) FROM t, (VALUES (1), (2), (3), (4), (5), (6), (7), (8), (9)) v (last) WHERE made > last AND id + 0 > 9",
    "SELECT count(b.name) FROM t a JOIN t b ON b.made > a.made WHERE a.name = 'none'",
  ])
  func whatHasABetterWayKeepsIt(_ query: String) { #expect(!plan(query).contains("Lists"), "\(plan(query))") }

  @Test func rowsAreEndsOfIntervalsToo() {
    let text = plan("SELECT b.name FROM t a JOIN t b ON (b.made, b.id) > (a.made, a.id) AND b.made < a.made + 2")
    #expect(text.contains("t_made_idx") && !text.contains("Join Filter"), "\(text)")
  }

  @Test(arguments: ["READ COMMITTED", "SERIALIZABLE"])
  func answersForOuterRowsAreThoseOfTheTable(_ level: String) {
    let statements = [
      "SELECT last, count(name), sum(id) FROM sync LEFT JOIN t ON # > last GROUP BY 1 ORDER BY 1",
      "SELECT last, (SELECT sum(id) || max(name) FROM t WHERE # <= last) FROM sync ORDER BY 1",
      "SELECT last FROM sync WHERE NOT EXISTS (SELECT FROM t WHERE # > last AND name = 'n3') ORDER BY 1",
      "SELECT last, EXISTS (SELECT FROM t WHERE # >= last AND name || id = 'n75200') FROM sync ORDER BY 1",
      "SELECT last, x.* FROM sync, LATERAL (SELECT * FROM t WHERE # > last ORDER BY name, id LIMIT 2) x ORDER BY 1, 2",
      "SELECT count(name), sum(id) FROM sync, t WHERE # > last OR id = last",
      "SELECT last, count(name), sum(id) FROM sync LEFT JOIN t ON # > last AND id < last GROUP BY 1 ORDER BY 1",
      "SELECT last, (SELECT sum(id) || max(name) FROM t WHERE # <= last AND id >= last) FROM sync ORDER BY 1",
      "SELECT last, EXISTS (SELECT FROM t WHERE # > last AND id > last - 900 AND name = 'n3') FROM sync ORDER BY 1",
      "SELECT last, id FROM sync, t WHERE # > last AND id BETWEEN 700 AND 5500 ORDER BY last, id DESC",
      "SELECT sum(id), min(name) FROM t WHERE id = 7 OR # > (SELECT max(last) FROM sync) OR # < (SELECT min(last) FROM sync)",
      "UPDATE t SET made = made + 3 FROM sync WHERE # > last; SELECT sum(made) FROM t",
      "UPDATE t SET id = id + 10000 FROM sync WHERE # > last; SELECT sum(id) FROM t",
      "UPDATE t a SET made = (SELECT max(id) FROM t WHERE # > a.id) WHERE id > 5990; SELECT sum(made) FROM t",
      "INSERT INTO t SELECT 10000 * (n + 1) + id, made, name FROM (SELECT last, row_number() OVER (ORDER BY last) n FROM sync) s, t"
        + " WHERE # > last; SELECT count(*), sum(id) FROM t",
      "DELETE FROM t USING sync WHERE # < last; SELECT sum(id) FROM t",
    ]
    for lasts in ["NULL, 5990", "5700, 30, 5990", "5980, 5990, 9000", "-1, 12"] {
      _ = session.lines("DELETE FROM sync; INSERT INTO sync SELECT unnest(ARRAY[\(lasts)]); ANALYZE sync")
      for statement in statements {
        let answers = ["made", "made + 0"].map { column in
          session.lines("BEGIN ISOLATION LEVEL \(level); \(statement.replacing("#", with: column)); ROLLBACK")
        }
        #expect(answers[0] == answers[1] && !answers[0].contains { $0.hasPrefix("ERROR") }, "\(statement): \(lasts)")
      }
    }
  }

  @Test func beyondItsMemoryTheTableIsRead() throws {
    _ = session.lines("INSERT INTO t SELECT i, i FROM generate_series(6001, 40000) i; ANALYZE t")
    #expect(try counts(last: 39000) == (1000, 1000))
    _ = session.lines("SET work_mem = '64kB'")
    #expect(try counts(last: 39000).fetched == 0)
    #expect(session.lines("SELECT count(*), count(name) FROM t WHERE made > (SELECT last FROM sync)")[1] == "1000 | 0")
  }

  @Test func aPageGetsItAsItsSecondPlan() {
    _ = session.lines(
      "INSERT INTO t SELECT i, i FROM generate_series(6001, 40000) i; ANALYZE t; UPDATE sync SET last = 39990")
    let query = "SELECT id, name FROM t WHERE made > (SELECT last FROM sync) ORDER BY id LIMIT 2"
    #expect(session.lines("EXPLAIN ANALYZE \(query)").contains { $0.contains("Second Plan (answered)") })
    #expect(session.lines(query) == ["id | name", "39991 | NULL", "39992 | NULL"])
  }

  @Test(arguments: ["(SELECT last FROM sync)", "last()"])
  func answersAreThoseOfTheTable(_ bound: String) {
    let statements = [
      "SELECT id, name FROM t WHERE # > ? ORDER BY id DESC", "SELECT count(name) FROM t WHERE # <= ? AND name <> 'n3'",
      "SELECT id FROM t WHERE # >= ? ORDER BY name, id LIMIT 7",
      "UPDATE t SET made = made + 3 WHERE # > ?; SELECT sum(made) FROM t",
      "DELETE FROM t WHERE # < ?; SELECT sum(id) FROM t",
      "SELECT id, name FROM t WHERE # > ? AND id <= ? ORDER BY id DESC",
      "UPDATE t SET id = id + 10000 WHERE # > ? AND id > ? - 3000; SELECT sum(id) FROM t",
      "UPDATE t SET made = 7000 - id WHERE id < 40; SELECT sum(id), min(name) FROM t WHERE # > ?",
    ]
    for last in ["NULL", "-1", "30", "5690", "5700", "5990", "9000"] {
      _ = session.lines("UPDATE sync SET last = \(last)")
      for statement in statements {
        let answers = ["made", "made + 0"].map { column in
          session.lines("BEGIN; \(statement.replacing("#", with: column).replacing("?", with: bound)); ROLLBACK")
        }
        #expect(answers[0] == answers[1] && !answers[0].contains { $0.hasPrefix("ERROR") }, "\(statement): \(last)")
      }
    }
  }
}
