import Platform
import SQL
import Testing

/// Of a table that its sample has whole, estimates are counts.
@Suite struct SampleTests {
  private static let columns: [(name: String, value: String, constants: [String])] = [
    ("a", "i % 7 - 3", ["-3", "0", "2::int8", "2.0"]), ("b", "(i % 5)::int8 * 3000000000", ["0", "6000000000"]),
    ("c", "('v' || i % 4)::varchar(9)", ["'v1'", "'v3'::text"]), ("d", "('v' || i % 4)::char(4)", ["'v1'", "'v2 '"]),
    ("e", "i % 6 / 4.0", ["0.5", "1", "0.250"]), ("f", "date '2020-01-01' + i % 8", ["'2020-01-03'", "'2020-01-06'"]),
    ("g", "i % 3 = 0", ["true", "false"]), ("h", "(i % 4)::float8 - 1", ["0", "'-0'", "2"]),
  ]

  private func estimate(_ session: SQLSession, _ condition: String) -> Int? {
    let lines = session.lines("EXPLAIN SELECT * FROM t WHERE \(condition)")
    return lines.lazy.compactMap { $0.firstMatch(of: #/rows=(\d+)/#) }.first.flatMap { Int($0.1) }
  }

  @Test(arguments: 0..<3)
  func estimatesAreCounts(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    func one<T>(_ choices: [T]) -> T { choices[random.below(choices.count)] }
    func condition() -> String {
      let (name, _, constants) = one(Self.columns)
      let comparison = "\(name) \(one(["=", "=", "<>", "<", "<=", ">", ">="])) \(one(constants))"
      let list = "\(name) \(one(["IN", "NOT IN"])) (\(one(constants)), \(one(constants + ["NULL"])))"
      return one([comparison, comparison, comparison, list, "g", "NOT g", "\(name) IS NULL", "c LIKE '%2'"])
    }
    let session = try TestSQL().session()
    let values = Self.columns.enumerated().map { "CASE WHEN (i + \($0)) % 11 > 0 THEN \($1.value) END AS \($1.name)" }
    _ = session.lines("CREATE TABLE t AS SELECT \(values.joined(separator: ", ")) FROM generate_series(1, 230) i")
    _ = session.lines("ANALYZE t")
    var compared = 0
    for _ in 0..<300 {
      let text = (0...random.below(3)).map { _ in condition() }.joined(separator: " AND ")
      let count = try #require(Int(session.lines("SELECT count(*) FROM t WHERE \(text)")[1]))
      // Fewer are weak evidence, which is mixed with a guess.
      guard count > 2 else { continue }
      #expect(estimate(session, text) == count, "\(text)")
      compared += 1
    }
    #expect(compared > 100)
  }

  /// Each new sample has every session plan its statements over the table anew.
  @Test func aQueueKeepsItsSampleWhileItIsShort() throws {
    let session = try TestSQL().session()
    func fill(_ rows: Int, with value: Int) {
      _ = session.lines("DELETE FROM t WHERE id > 0; INSERT INTO t SELECT generate_series(1, \(rows)), \(value)")
      #expect(session.lines("SELECT count(*) FROM t WHERE a > 0")[1] == "\(rows)")
    }
    func isSampled(_ value: Int, rows: Int) -> Bool { estimate(session, "a = \(value)") == rows }
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY, a int)")
    fill(90, with: 1)
    #expect(isSampled(1, rows: 90))
    fill(30, with: 2)
    #expect(!isSampled(2, rows: 30))
    fill(200, with: 3)
    #expect(isSampled(3, rows: 200))
    fill(30, with: 4)
    #expect(isSampled(4, rows: 30))
  }

  @Test(arguments: [
    "t LIKE 'a%'", "t LIKE 'abcdefgh%'", "t LIKE 'abcdefgh1%'", "t LIKE 'abcdefghi2%'", "t LIKE 'a%1'", "t ~ '^é'",
    "t ~* '^1A'", "t ILIKE 'AB%'", "starts_with(t, 'abcdefg')", "t NOT LIKE 'a%'", "t LIKE '1%'",
    "t::varchar ~ '^ab?$'",
  ])
  func patternsAreCountedByHowTextsBegin(_ condition: String) throws {
    let session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE TABLE t AS SELECT (ARRAY['', 'a', 'ab', 'abcdefg', 'abcdefgh', 'abcdefghi', 'é', '1a', '1A', 'b'])[i % 11]
        || (ARRAY['', '1', '2'])[i % 3 + 1] AS t FROM generate_series(1, 230) i; ANALYZE t
      """)
    let count = try #require(Int(session.lines("SELECT count(*) FROM t WHERE \(condition)")[1]))
    #expect(count > 2 && estimate(session, condition) == count)
  }

  /// Most orders are done, and all that are lost are late.
  private func orders(_ count: Int) throws -> SQLSession {
    let session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE TABLE status (id int PRIMARY KEY, name text);
      INSERT INTO status VALUES (1, 'done'), (2, 'open'), (3, 'lost'), (4, 'new'), (5, 'held');
      CREATE TABLE o AS SELECT i AS id, CASE WHEN i % 30 = 0 THEN 3 WHEN i % 10 = 0 THEN 2 ELSE 1 END AS status,
        i % 15 = 0 AS late FROM generate_series(1, \(count)) i;
      CREATE INDEX by_status ON o (status); ANALYZE
      """)
    return session
  }

  @Test(arguments: ["name = 'done'", "name = 'lost'", "name LIKE '%n%'", "name = 'lost' AND late", "name <> 'done'"])
  func joinsWithSmallTablesAreCounted(_ condition: String) throws {
    let session = try orders(1000)
    let rest = "FROM o JOIN status s ON s.id = o.status WHERE \(condition)"
    let count = session.lines("SELECT count(*) \(rest)")[1]
    #expect(session.lines("EXPLAIN SELECT * \(rest)")[1].contains("rows=\(count))"))
  }

  @Test func rareKeysOfSmallTablesAreLookedUp() throws {
    let session = try orders(10_000)
    for (name, isRare) in [("done", false), ("lost", true), ("new", true)] {
      let plan = session.lines("EXPLAIN SELECT * FROM o JOIN status s ON s.id = o.status WHERE name = '\(name)'")
      #expect(plan.contains { $0.contains("by_status") } == isRare, "\(plan)")
    }
  }

  private func joined(_ session: SQLSession, _ table: String, _ name: String) throws -> Int {
    let plan = session.lines("EXPLAIN SELECT * FROM \(table) o JOIN status s ON s.id = o.status WHERE name = '\(name)'")
    return try #require(plan.joined().firstMatch(of: #/rows=(\d+)/#).flatMap { Int($0.1) })
  }

  @Test func keysThatNothingRefersToAreNotTakenForAbsent() throws {
    #expect(try joined(orders(1000), "o", "new") == 25)
  }

  @Test func joinsTellNothingOfHiddenKeys() throws {
    let session = try orders(1000)
    _ = session.lines(
      "CREATE ROLE u; GRANT SELECT ON o, status TO u; ALTER TABLE status ENABLE ROW LEVEL SECURITY;"
        + "CREATE POLICY p ON status USING (name = current_user); SET ROLE u")
    #expect(try joined(session, "o", "done") == joined(session, "o", "unknown"))
  }

  @Test func underPoliciesOnlyComparisonsAreTried() throws {
    let session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE TABLE t AS SELECT 'u' || i % 2 AS owner, 'v' || i % 5 AS v FROM generate_series(1, 200) i; ANALYZE t;
      CREATE ROLE u1; GRANT SELECT ON t TO u1; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
      CREATE POLICY p ON t USING (owner = current_user::text); SET ROLE u1
      """)
    #expect(estimate(session, "v = 'v1'") == 20)
    #expect(estimate(session, "v LIKE '%1'") == 5 && estimate(session, "v LIKE '%9'") == 5)
  }

  @Test func partitionedTablesReferToWhatTheyAreJoinedWith() throws {
    let session = try orders(1000)
    _ = session.lines(
      """
      CREATE TABLE p (LIKE o) PARTITION BY LIST (late); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (true);
      CREATE TABLE p2 PARTITION OF p DEFAULT; INSERT INTO p TABLE o; ANALYZE
      """)
    #expect(try joined(session, "p", "open") == 200)
  }

  @Test func aNewSampleHasNewColumns() throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE t AS SELECT i % 4 AS a FROM generate_series(1, 200) i; ANALYZE t")
    #expect(estimate(session, "a = 1") == 50)
    _ = session.lines("UPDATE t SET a = a % 2; ALTER TABLE t ADD b int DEFAULT 5")
    #expect(estimate(session, "b = 5") == 200)
    _ = session.lines("ANALYZE t")
    #expect(estimate(session, "a = 1") == 100)
  }
}
