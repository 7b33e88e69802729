import Platform
import SQL
import Testing

/// A value that most rows have gets a plan of its own, which is kept beside the usual one.
@Suite struct PlanVariantTests {
  private let session: SQLSession

  init() throws {
    session = try TestSQL().session()
    let lines = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, tenant int, name text, made int);
      INSERT INTO t SELECT i, n, 'n' || n, -i
        FROM generate_series(1, 20000) i, LATERAL (SELECT CASE WHEN i % 10 < 6 THEN 0 WHEN i % 10 = 6 THEN 1 ELSE i % 1000 END) x (n);
      CREATE INDEX ON t (tenant); CREATE INDEX ON t (name); CREATE INDEX ON t (made); ANALYZE t; CREATE SEQUENCE tested;
      SELECT nextval('tested')
      """)
    try #require(!lines.contains { $0.hasPrefix("ERROR") }, "\(lines)")
  }

  private static func page(_ condition: String) -> String {
    "SELECT id FROM t WHERE \(condition) AND nextval('tested') > 0 ORDER BY made LIMIT 5"
  }

  /// How many rows a statement over `page` has tested.
  private func tested(by text: String) throws -> Int {
    _ = session.lines("SELECT setval('tested', 1)")
    let lines = session.lines(text)
    #expect(lines.count { Int($0) != nil } == 5, "\(text): \(lines)")
    return try #require(Int(session.lines("SELECT currval('tested')")[1])) - 1
  }

  @Test(arguments: [
    ("PREPARE p (int) AS \(page("tenant = $1"))", "EXECUTE p (#)"),
    ("PREPARE p (text) AS \(page("$1 = name"))", "EXECUTE p ('n#')"),
    ("PREPARE p AS \(page("tenant = current_setting('app.t')::int"))", "SET app.t = #; EXECUTE p"),
    ("PREPARE p AS \(page("tenant = (SELECT current_setting('app.t')::int)"))", "SET app.t = #; EXECUTE p"),
    ("SELECT", page("tenant = #")),
  ])
  func largeAndSmallTenantsTakeTurns(_ before: String, _ run: String) throws {
    _ = session.lines(before)
    for tenant in [997, 998, 0, 997, 0, 1, 0, 999, 1] {
      #expect(try tested(by: run.replacing("#", with: "\(tenant)")) < 100, "\(tenant)")
    }
  }

  @Test func aGenericPlanCanBeForced() throws {
    _ = session.lines("SET plan_cache_mode = force_generic_plan; PREPARE p (int) AS \(Self.page("tenant = $1"))")
    #expect(try tested(by: "EXECUTE p (0)") == 12000)
  }

  @Test func explainShowsIt() {
    _ = session.lines("PREPARE p (int) AS SELECT id FROM t WHERE tenant = $1 ORDER BY made LIMIT 5")
    #expect(session.lines("EXPLAIN EXECUTE p (0)").contains { $0.contains("t_made_idx") })
    #expect(session.lines("EXPLAIN EXECUTE p (997)").contains { $0.contains("t_tenant_idx") })
  }

  @Test func anIndexIsGivenUpOnlyForAClearGain() {
    _ = session.lines("PREPARE p (int) AS SELECT max(name || made) FROM t WHERE tenant = $1")
    #expect(session.lines("EXPLAIN EXECUTE p (0)").contains { $0.contains("Seq Scan") })
    #expect(session.lines("EXPLAIN EXECUTE p (1)").contains { $0.contains("t_tenant_idx") })
  }

  @Test func aValueThatChoosesAPartitionIsNotPlannedFor() {
    _ = session.lines(
      """
      CREATE TABLE r (LIKE t) PARTITION BY LIST (tenant); CREATE TABLE r0 PARTITION OF r FOR VALUES IN (0);
      CREATE TABLE r1 PARTITION OF r FOR VALUES IN (1); INSERT INTO r SELECT * FROM t WHERE tenant < 2; ANALYZE r;
      PREPARE p (int) AS SELECT sum(made) FROM r WHERE tenant = $1
      """)
    #expect(session.lines("EXPLAIN EXECUTE p (1)").contains { $0.contains("tenant = $1") })
    _ = session.lines(
      """
      CREATE INDEX ON r (made);
      PREPARE q (int, int) AS SELECT id FROM r WHERE tenant = $1 AND id <> $2 ORDER BY made LIMIT 5
      """)
    #expect(session.lines("EXPLAIN EXECUTE q (1, 1)").contains { $0.contains("tenant = $1") })
  }

  @Test(arguments: ["(SELECT tenant FROM t WHERE id = #)", "tenant_of(#)"])
  func aTenantThatOnlyRunningTellsGetsASecondPlan(_ tenant: String) {
    _ = session.lines(
      "CREATE FUNCTION tenant_of(int) RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT tenant FROM t WHERE id = $1); END $$"
    )
    for (id, value) in [(10, 0), (997, 997), (16, 1)] {
      let query = "SELECT id FROM t WHERE tenant = \(tenant.replacing("#", with: "\(id)")) ORDER BY made LIMIT 5"
      let lines = session.lines("EXPLAIN ANALYZE \(query)")
      #expect(lines.contains { $0.contains("Second Plan (answered)") } == (value != 997), "\(lines)")
      #expect(
        session.lines(query) == session.lines("SELECT id FROM t WHERE tenant + 0 = \(value) ORDER BY made + 0 LIMIT 5"))
    }
  }

  @Test(arguments: [
    "t JOIN account a ON a.id = t.tenant WHERE a.name = 'a#'",
    "t WHERE tenant IN (SELECT id FROM account WHERE name = 'a#')",
    "t JOIN account a ON a.id = t.tenant JOIN t u ON u.id = t.id / 2 WHERE a.name = 'a#'",
  ])
  func aTenantThatAJoinGivesGetsASecondPlan(_ source: String) {
    _ = session.lines(
      """
      CREATE TABLE account (id int PRIMARY KEY, name text UNIQUE);
      INSERT INTO account SELECT i, 'a' || i FROM generate_series(0, 2999) i; ANALYZE account
      """)
    for tenant in [0, 997] {
      let query = "SELECT t.id FROM \(source.replacing("#", with: "\(tenant)")) ORDER BY t.made LIMIT 5"
      let lines = session.lines("EXPLAIN ANALYZE \(query)")
      #expect(lines.contains { $0.contains("Second Plan (answered)") } == (tenant == 0), "\(lines)")
      #expect(session.lines(query) == session.lines(query.replacing("t.made", with: "t.made + 0")))
    }
  }

  /// More kinds of executions than plans are kept for, and more equalities than are looked at.
  @Test func beyondTheLimitsTheUsualPlanAnswers() {
    let names = ["a", "b", "c", "d", "e"]
    let values = names.indices.map { "CASE WHEN i / \(1 << $0) % 2 = 0 THEN 0 ELSE i % 400 + 1 END \(names[$0])" }
    let tests = names.indices.map { "\(names[$0]) = $\($0 + 1)" }.joined(separator: " AND ")
    _ = session.lines(
      """
      CREATE TABLE w AS SELECT i, \(values.joined(separator: ", ")) FROM generate_series(0, 3199) i;
      \(names.map { "CREATE INDEX ON w (\($0));" }.joined()) ANALYZE w; PREPARE p AS SELECT sum(i) FROM w WHERE \(tests)
      """)
    for row in 0..<32 {
      let given = names.indices.map { row >> $0 & 1 == 0 ? 0 : row + 1 }
      let sum = (0..<3200).filter { i in names.indices.allSatisfy { given[$0] == (i >> $0 & 1 == 0 ? 0 : i % 400 + 1) }
      }
      .reduce(0, +)
      #expect(session.lines("EXECUTE p (\(given.map(String.init).joined(separator: ", ")))") == ["sum", "\(sum)"])
    }
  }

  /// Whatever changes between two executions, they answer as a statement with constants does.
  @Test(arguments: 0..<2)
  func answersAreThoseOfTheValues(seed: UInt64) {
    var random = SeededRandomness(seed: seed)
    func one<T>(_ choices: [T]) -> T { choices[random.below(choices.count)] }
    let queries = [
      "SELECT id FROM t WHERE tenant = # AND id % 7 = ? ORDER BY made LIMIT 3",
      "SELECT id FROM t WHERE tenant = # AND id < 40 + ? ORDER BY made LIMIT 3",
      "SELECT sum(b.id) FROM t a JOIN t b ON b.id = a.id + ? WHERE a.tenant = # AND a.id < 500",
    ]
    for (number, query) in queries.enumerated() {
      _ = session.lines(
        "PREPARE p\(number) (int, int) AS \(query.replacing("#", with: "$1").replacing("?", with: "$2"))")
      let set = query.replacing("#", with: "current_setting('app.t')::int").replacing("?", with: "$1")
      _ = session.lines("PREPARE s\(number) (int) AS \(set)")
    }
    for _ in 0..<60 {
      let (number, tenant, other) = (random.below(queries.count), one([0, 0, 1, 7, 997, -1]), random.below(7))
      let written = queries[number].replacing("#", with: "\(tenant) + 0").replacing("?", with: "\(other)")
      _ = session.lines("SET app.t = \(tenant)")
      let expected = session.lines(written)
      #expect(session.lines("EXECUTE p\(number) (\(tenant), \(other))") == expected, "seed \(seed): \(written)")
      #expect(session.lines("EXECUTE s\(number) (\(other))") == expected, "seed \(seed): \(written)")
      guard random.below(10) == 0 else { continue }
      _ = session.lines(
        one([
          "DROP INDEX IF EXISTS t_made_idx", "CREATE INDEX IF NOT EXISTS t_made_idx ON t (made)",
          "UPDATE t SET tenant = 1 - tenant WHERE tenant < 2 AND id < 600",
        ]))
    }
  }

  /// The function's statement is at work while it is asked again.
  @Test func aPlanThatIsBusyIsNotUsedAgain() {
    _ = session.lines(
      """
      CREATE FUNCTION deep(who int, depth int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
        IF depth = 0 THEN RETURN 1; END IF;
        RETURN (SELECT sum(n) FROM (SELECT deep(who, depth - 1) n FROM t WHERE tenant = who ORDER BY made LIMIT 2) x);
      END $$
      """)
    for tenant in [0, 997, 0] { #expect(session.lines("SELECT deep(\(tenant), 4)")[1] == "16") }
  }
}
