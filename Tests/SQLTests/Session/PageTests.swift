import SQL
import Testing

/// The first rows of joins: those that sorting all would give, for the work of a few.
@Suite struct PageTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE person (id int PRIMARY KEY, team int, score int, name text);
      CREATE TABLE task (id int PRIMARY KEY, person int, made int, score int, name text);
      INSERT INTO person SELECT i, i % 40, nullif(i * 37 % 101, 5), md5(i::text) FROM generate_series(1, 400) i;
      INSERT INTO task SELECT i, nullif(i * 7 % 390, 0), i + i * 13 % 50, nullif(i * 31 % 97, 0), md5(i::text)
      FROM generate_series(1, 12000) i;
      CREATE INDEX ON task (person); CREATE INDEX ON task (made); ANALYZE
      """)
  }

  private func plan(_ query: String) -> String {
    session.lines("EXPLAIN (ANALYZE, TIMING OFF, COSTS OFF) \(query)").joined(separator: "\n")
  }

  /// The most rows that any operator gave.
  private func mostRows(_ query: String) -> Int {
    plan(query).matches(of: /rows=(\d+) loops=(\d+)/).map { max(Int($0.1)!, 1) * Int($0.2)! }.max() ?? .max
  }

  /// - Parameter rows: a query whose order by all its columns is asked for.
  private func compare(_ rows: String, limit: Int = 7) {
    for order in ["1, 2, 3", "1 DESC, 2, 3"] {
      let end = "ORDER BY \(order) LIMIT \(limit)"
      let expected = session.lines("WITH everything AS MATERIALIZED (\(rows)) TABLE everything \(end)")
      let isSame = session.lines("\(rows) \(end)") == expected
      #expect(isSame && expected.count > 4, "\(rows) \(end): \(expected.prefix(2))")
    }
  }

  private static let best = "SELECT id, name FROM person ORDER BY score, id LIMIT 200"

  @Test(arguments: [
    // The small side is sorted.
    "SELECT p.name, t.id, t.name FROM person p JOIN task t ON t.person = p.id",
    "SELECT p.score, p.id, t.name FROM person p LEFT JOIN task t ON t.person = p.id",
    // What cannot be looked up is hashed.
    "SELECT t.made, t.id, b.name FROM task t JOIN (\(best)) b ON b.id = t.person",
    "SELECT t.id, t.name, b.name FROM task t LEFT JOIN (\(best)) b ON b.id = t.person AND b.name > t.name",
    "SELECT t.id, t.name, p.id FROM task t JOIN person p ON p.score = t.score",
    "SELECT id, name, score FROM task t WHERE person IN (SELECT id FROM (\(best)) b)",
    "SELECT made, id, name FROM task t WHERE NOT EXISTS (SELECT FROM (\(best)) b WHERE b.id = t.person)",
    "SELECT t.id, count(*), max(p.name) FROM task t JOIN person p ON p.score = t.score GROUP BY 1",
    // Most rows have no partner.
    "SELECT t.id, t.name, p.name FROM task t LEFT JOIN person p ON p.id = t.person AND team = 3 WHERE p.score IS NULL",
    // The outer join is an inner one.
    "SELECT p.name, t.id, 0 FROM person p LEFT JOIN task t ON t.person = p.id WHERE t.id IN (SELECT team FROM person)",
    // IN within a lookup is one, too.
    """
    SELECT id, name, team FROM person p
    WHERE EXISTS (SELECT FROM task t WHERE t.id = p.id AND t.made IN (SELECT id FROM task WHERE score > 9))
    """,
  ])
  func aPageReadsLittle(_ rows: String) {
    compare(rows)
    let query = "\(rows) ORDER BY 1 LIMIT 7"
    #expect(mostRows(query) <= 400, "\(plan(query))")
  }

  @Test(arguments: ["JOIN", "LEFT JOIN", "EXISTS", "NOT EXISTS"])
  func theOrderStaysWhereAHashTableOutgrowsMemory(_ join: String) {
    _ = session.lines("SET work_mem = '64kB'")
    // Taken for a hundred rows.
    let many = "generate_series(1, (SELECT 30000), 3) g"
    let rows =
      join.hasSuffix("JOIN")
      ? "SELECT id, name, g FROM task \(join) \(many) ON g = made"
      : "SELECT id, name, made FROM task WHERE \(join) (SELECT FROM \(many) WHERE g = score)"
    let told = plan("\(rows) ORDER BY 1, 2, 3 LIMIT 7")
    #expect(told.contains(/Disk Usage.*\n *Sort Method/), "\(told)")
    compare(rows)
  }

  @Test func rowsWithoutAPartnerPassWhatNullsPass() {
    let rows = "SELECT count(*) FROM person p LEFT JOIN task t ON t.person = p.id WHERE p.id >= 390 AND"
    for test in [
      "NOT EXISTS (SELECT FROM task o WHERE o.id = t.made)", "coalesce(t.made, 1) IN (SELECT id FROM task)",
      "EXISTS (SELECT FROM task o WHERE o.id = p.id AND (t.made > o.id OR t.made IS NULL))",
    ] {
      #expect(session.lines("\(rows) \(test)").contains("11"), "\(test)")
    }
  }

  @Test(arguments: [(">", 11800, "", "DESC"), ("<", 250, "DESC", "")])
  func rowsThatComeLateInAnOrderAreFoundByTheirIndex(_ sign: String, _ end: Int, _ late: String, _ early: String) {
    let query = "SELECT * FROM task WHERE made \(sign) \(end) ORDER BY id"
    #expect(plan("\(query) \(late) LIMIT 1").contains("task_made_idx"))
    #expect(!plan("\(query) \(early) LIMIT 1").contains("task_made_idx"))
  }

  @Test func aSemiJoinMayBeAskedOfAnEqualKey() {
    let query = "SELECT count(*) FROM person p JOIN task t ON t.person = p.id WHERE t.person"
    let chosen = "SELECT score FROM person WHERE team < 9"
    #expect(session.lines("\(query) IN (\(chosen))") == session.lines("\(query) = ANY (ARRAY(\(chosen)))"))
  }

  @Test func aJoinedSubqueryMayStillBeAsked() {
    let found = session.lines(
      """
      SELECT s.id FROM person p LEFT JOIN (
        SELECT * FROM task WHERE (id, true) IN (
          SELECT b.id, EXISTS (SELECT FROM task c WHERE c.id = b.id) FROM (TABLE person ORDER BY id LIMIT 10) b)
      ) s ON s.id = p.team WHERE p.id = 47
      """)
    #expect(found.contains("7"), "\(found)")
  }

  @Test(arguments: ["p.id = 7", "p.name = md5('7')"])
  func thePartnersOfOneRowComeInOrder(_ one: String) {
    _ = session.lines("CREATE UNIQUE INDEX ON person (name); CREATE INDEX ON task (person, made)")
    for key in ["t.id", "t.made"] {
      let rows = """
        SELECT \(key), p.name, o.name FROM person p JOIN task t ON t.person = p.id LEFT JOIN task o ON o.id = t.made
        WHERE \(one) AND t.score <> p.score
        """
      compare(rows)
      #expect(mostRows("\(rows) ORDER BY 1 DESC LIMIT 3") == 3, "\(plan("\(rows) ORDER BY 1 DESC LIMIT 3"))")
    }
  }

  @Test func aSortByPartsBeginsWithShortOnes() {
    #expect(mostRows("SELECT * FROM task ORDER BY made DESC, name LIMIT 2") < 12)
  }

  @Test func aKeyThatMayFailIsComputedForJoinedRowsAlone() {
    let query = "SELECT p.id FROM person p JOIN task t ON t.person = p.id ORDER BY 1000 / (p.id - 395) LIMIT 1"
    #expect(session.lines(query).contains("389"))
  }
}
