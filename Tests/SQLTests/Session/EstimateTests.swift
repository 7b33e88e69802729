import SQL
import Testing

/// Estimates for what a sample cannot be asked: values that are not known yet, joins, and tables whose rows lie in others.
@Suite struct EstimateTests {
  private let session: SQLSession

  init() throws {
    session = try TestSQL().session()
    let columns = "id int PRIMARY KEY, region int, rare int, day int, who text, made timestamptz, mail text"
    let parts = (0..<4).map {
      "CREATE TABLE p\($0) PARTITION OF p FOR VALUES FROM (\($0 * 2000)) TO (\($0 * 2000 + 2000));"
    }
    let lines = session.lines(
      """
      CREATE TABLE t (\(columns)); CREATE TABLE p (\(columns)) PARTITION BY RANGE (id); \(parts.joined())
      INSERT INTO t SELECT i, i % 4, CASE WHEN i % 20 = 0 THEN i / 20 % 2 END, i / 100, CASE WHEN i % 2 = 0 THEN 'reader' END,
        now() - i * interval '1 hour', 'User' || i FROM generate_series(0, 7999) i;
      INSERT INTO p SELECT * FROM t; CREATE TABLE one AS SELECT 1 AS n;
      CREATE INDEX ON t (lower(mail)); CREATE INDEX ON t ((id % 5));
      CREATE FUNCTION ago(int) RETURNS timestamptz STABLE LANGUAGE sql AS $$ SELECT now() - $1 * interval '1 day' $$;
      CREATE FUNCTION mine() RETURNS int STABLE LANGUAGE sql AS $$ SELECT current_setting('app.region')::int $$;
      CREATE ROLE reader; GRANT SELECT ON t TO reader; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
      CREATE POLICY everything ON t USING (id >= 0); ANALYZE; SET app.region = 1
      """)
    try #require(!lines.contains { $0.hasPrefix("ERROR") }, "\(lines)")
  }

  private func estimate(_ query: String) throws -> Double {
    let line = try #require(session.lines("EXPLAIN \(query)").first { $0.contains("rows=") })
    return try #require(line.firstMatch(of: #/rows=(\d+)/#).flatMap { Double($0.1) })
  }

  private func expectNear(_ query: String) throws {
    let rows = try #require(Double(session.lines("SELECT count(*) FROM (\(query)) x")[1]))
    let estimate = try estimate(query)
    #expect(rows > 0 && estimate <= 3.5 * rows && rows <= 3.5 * estimate, "\(query): \(estimate) for \(rows)")
  }

  /// Of a calendar of 110 years, three have sales.
  @Test(arguments: [
    "", "PARTITION BY HASH (id); CREATE TABLE s0 PARTITION OF sale FOR VALUES WITH (MODULUS 1, REMAINDER 0)",
  ])
  func calendarsAreLongerThanWhatRefersToThem(_ division: String) throws {
    _ = session.lines(
      """
      CREATE TABLE calendar (id int PRIMARY KEY, day date UNIQUE, year int, month int, weekday int);
      INSERT INTO calendar SELECT i, d, extract(year FROM d), extract(month FROM d), i % 7
      FROM generate_series(1, 40000) i, LATERAL (SELECT date '1950-01-01' + i) x (d);
      CREATE TABLE sale (id int, sold int, day date) \(division);
      INSERT INTO sale SELECT n, id, day FROM calendar, generate_series(1, 8) n WHERE year BETWEEN 2023 AND 2025;
      ANALYZE calendar, sale; SET app.day = '2024-02-03'
      """)
    for join in ["c.id = s.sold", "c.day = s.day"] {
      for condition in [
        "year = 2024", "year IN (2023, 2025)", "weekday = 3", "month < 4", "year >= 2024", "c.day = '2024-02-03'",
      ] {
        try expectNear("SELECT s.id FROM sale s JOIN calendar c ON \(join) WHERE \(condition)")
      }
      try expectNear("SELECT s.id FROM sale s JOIN calendar c ON \(join) WHERE year = (SELECT 2023 + n FROM one)")
      try expectNear("SELECT s.id FROM sale s JOIN calendar c ON \(join) WHERE weekday = (SELECT n FROM one)")
      for condition in ["year = 1980", "c.day BETWEEN '2026-03-01' AND '2026-04-30'"] {
        #expect(try estimate("SELECT s.id FROM sale s JOIN calendar c ON \(join) WHERE \(condition)") < 200)
      }
    }
  }

  @Test(arguments: [("LIKE 'User%77'", false), ("~ '^User.*77$'", false), ("LIKE 'User77%7'", true)])
  func anIndexGivesAllThatBeginsAsAPatternDoes(_ pattern: String, _ isIndexed: Bool) {
    let plan = session.lines("CREATE INDEX by_mail ON t (mail); EXPLAIN SELECT * FROM t WHERE mail \(pattern)")
    #expect(plan.contains { $0.contains("by_mail") } == isIndexed, "\(plan)")
  }

  @Test func conditions() throws {
    for condition in [
      "region = current_setting('app.region')::int", "region <> mine()", "region = (SELECT mine())",
      "id <> pg_backend_pid()", "made > ago(20)", "made > (SELECT now() - interval '20 days')",
      "CASE WHEN day < 4 THEN made < ago(1) WHEN id < 0 THEN made > ago(1 / (pg_backend_pid() * 0)) END",
      "rare = (SELECT n FROM one)", "region = (SELECT n FROM one)", "day = (SELECT n FROM one)",
    ] {
      for table in ["t", "p"] { try expectNear("SELECT FROM \(table) WHERE \(condition)") }
    }
  }

  @Test func unions() throws {
    let both = "(SELECT id, day, rare FROM t UNION ALL SELECT id, day, rare FROM p) u"
    for query in [
      "SELECT FROM \(both) JOIN t ON t.id = u.day WHERE t.id < 8000",
      "SELECT FROM \(both) JOIN t ON t.day = u.day AND t.id < 300",
      "SELECT FROM \(both) JOIN t ON t.id = u.id", "SELECT FROM \(both) GROUP BY day",
    ] {
      try expectNear(query)
    }
  }

  @Test func estimatesBeyondAllNumbers() {
    let series = "generate_series(1, 9000000000000000000)"
    let nested = (0..<18).reduce("SELECT 1 a") { rows, _ in "SELECT \(series) a FROM (\(rows)) x" }
    let joined = "SELECT g0 a FROM " + (0..<18).map { "\(series) g\($0)" }.joined(separator: ", ")
    for rows in [nested, joined] {
      for query in [
        "SELECT DISTINCT a FROM (?) y ORDER BY 1 LIMIT 3", "SELECT id FROM t JOIN (?) y ON id = a LIMIT 3",
        "SELECT id FROM t, (?) y WHERE day > a ORDER BY id LIMIT 3", "SELECT * FROM t WHERE id IN (?)",
        "SELECT a, count(*) FROM (?) y GROUP BY 1 ORDER BY 1 LIMIT 1",
        "SELECT rank() OVER (ORDER BY a) FROM (?) y LIMIT 1",
        "SELECT EXISTS (SELECT FROM (?) y JOIN p ON a = p.day WHERE p.id = t.id) FROM t",
        "DELETE FROM t USING (?) y WHERE id = a",
      ] {
        for explain in ["EXPLAIN", "EXPLAIN (FORMAT JSON)"] {
          let lines = session.lines("\(explain) \(query.replacing("?", with: rows))")
          #expect(lines.first == "QUERY PLAN", "\(query): \(lines.prefix(1))")
        }
      }
    }
  }

  @Test func seriesInSelectLists() throws { try expectNear("SELECT generate_series(1, 5000)") }

  @Test func expressionsOfIndexes() throws {
    try expectNear("SELECT FROM t WHERE lower(mail) = 'user77'")
    try expectNear("SELECT FROM t WHERE id % 5 = (SELECT n FROM one)")
    try expectNear("SELECT FROM t a JOIN t b ON lower(a.mail) = 'user' || b.id")
    let (few, other) = ("a.id % 5", "b.id + 1")
    #expect(
      try estimate("SELECT FROM t a JOIN t b ON \(few) = \(other)")
        == estimate("SELECT FROM t a JOIN t b ON \(other) = \(few)"))
  }

  @Test func joinsAndGroups() throws {
    for query in [
      "SELECT FROM # a JOIN t b ON b.id = a.rare", "SELECT FROM t a JOIN t b ON b.id = a.rare WHERE a.rare >= 0",
      "SELECT FROM # a LEFT JOIN t b ON b.id = a.rare WHERE b.id IS NULL",
      "SELECT FROM # a JOIN # b ON a.day = b.day", "SELECT DISTINCT region FROM #", "SELECT DISTINCT day FROM #",
      "SELECT DISTINCT day FROM p WHERE id < 2000", "SELECT FROM # WHERE id = (SELECT n FROM one)",
    ] {
      for table in ["t", "p"] { try expectNear(query.replacing("#", with: table)) }
    }
  }

  @Test func nullsCountOnce() throws {
    _ = session.lines(
      """
      CREATE TABLE o AS SELECT id, CASE WHEN id % 20 = 0 THEN id / 20 % 4 END a, CASE WHEN id % 20 = 0 THEN id / 80 % 5 END b FROM t;
      ANALYZE o
      """)
    for query in [
      "SELECT FROM o WHERE a IS NOT NULL AND a = (SELECT n FROM one)",
      "SELECT FROM o WHERE id % 20 = 0 AND a = (SELECT n FROM one)",
      "SELECT FROM o WHERE a = (SELECT n FROM one) AND b = (SELECT n FROM one)",
      "SELECT FROM o JOIN o x USING (a, b)",
    ] {
      try expectNear(query)
    }
    let twice = "EXISTS (SELECT FROM t WHERE id = o.a) AND EXISTS (SELECT FROM t WHERE id = o.b)"
    #expect(try estimate("SELECT FROM o WHERE \(twice)") >= 400)
  }

  @Test func partitionsThatTheTimeRulesOutCostNothing() throws {
    let days = (0..<20).map {
      "CREATE TABLE d\($0) PARTITION OF d FOR VALUES FROM (current_date - \($0)) TO (current_date - \($0) + 1);"
    }
    _ = session.lines(
      """
      CREATE TABLE d (day date) PARTITION BY RANGE (day); \(days.joined())
      INSERT INTO d SELECT min(current_date) - i % 18 - 1 FROM generate_series(1, 9000) i GROUP BY i; ANALYZE d
      """)
    func cost(_ condition: String) throws -> Double {
      let line = session.lines("EXPLAIN SELECT FROM d WHERE \(condition)")[1]
      return try #require(line.firstMatch(of: #/\.\.([\d.]+) /#).flatMap { Double($0.1) })
    }
    #expect(try 4 * cost("day > current_date - 3") < cost("day > current_date - 30"))
  }

  @Test func underAPolicyOnlyComparisonsAreTried() throws {
    _ = session.lines("SET ROLE reader")
    try expectNear("SELECT FROM t WHERE made > now() - interval '20 days'")
    try expectNear("SELECT FROM t WHERE who = current_user")
    #expect(try estimate("SELECT FROM t WHERE id % 7 < 7") == estimate("SELECT FROM t WHERE id % 7 < 0"))
  }

  @Test func nothingIsDoneForAnEstimate() {
    _ = session.lines(
      "CREATE FUNCTION loud() RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'called'; RETURN 1; END $$")
    let lines = session.lines(
      """
      BEGIN; EXPLAIN SELECT FROM t WHERE region = loud() AND day < txid_current() AND id > set_config('app.region', '2', false)::int
        AND rare = current_setting('app.none')::int;
      SELECT txid_current_if_assigned() IS NULL, current_setting('app.region'); COMMIT
      """)
    #expect(lines.contains("t | 1") && !lines.contains { $0.contains("called") || $0.hasPrefix("ERROR") }, "\(lines)")
  }
}
