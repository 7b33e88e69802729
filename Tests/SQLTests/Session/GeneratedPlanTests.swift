import SQL
import Testing

/// Plans of statements as mappers and report tools write them.
@Suite struct GeneratedPlanTests {
  private let session: SQLSession

  init() throws {
    session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, kind int, owner int); CREATE INDEX ON t (kind); CREATE INDEX ON t (owner);
      INSERT INTO t SELECT i, i % 3, i / 2 FROM generate_series(1, 5000) i
      """)
    _ = session.lines("ANALYZE t")
  }

  private func plan(_ query: String) -> [String] { session.lines("EXPLAIN " + query) }

  @Test func windowsThatAreAlikeAreOneNode() {
    let calls = (1...6).map { "lag(id, \($0)) OVER (ORDER BY owner + \($0 % 2))" }.joined(separator: ", ")
    #expect(plan("SELECT \(calls) FROM t").count { $0.contains("WindowAgg") } == 2)
  }

  /// The row in the middle fails if it is read.
  @Test(arguments: [
    ("dense_rank() OVER w", "n = 3", "2"), ("dense_rank() OVER w", "$1 >= n", "5"), ("count(*) OVER w", "n < 6", "5"),
    ("row_number() OVER w", "n <= $1", "3"), ("rank() OVER w", "n BETWEEN 2 AND $1", "2"),
  ])
  func aWindowEndsWhereItsCountIsTooGreat(_ call: String, _ condition: String, _ count: String) {
    let lines = session.lines(
      """
      PREPARE p (int) AS SELECT count(next) FROM (
        SELECT \(call) AS n, lead(1 / (id - 2500)) OVER w AS next FROM t WINDOW w AS (ORDER BY owner)) x WHERE \(condition);
      EXECUTE p (3)
      """)
    #expect(lines.last == count, "\(lines)")
  }

  @Test func aCountThatFallsEndsNoWindow() {
    for window in ["ORDER BY id ROWS BETWEEN CURRENT ROW AND 9 FOLLOWING", "PARTITION BY kind ORDER BY id"] {
      let count = session.lines("SELECT count(*) FROM (SELECT count(*) OVER (\(window)) n FROM t) x WHERE n <= 2").last
      #expect(count == (window.hasPrefix("ORDER") ? "2" : "6"))
    }
  }

  @Test func pairsAreFoundByTheColumnThatTellsMore() {
    let pairs = (1...20).map { "(\($0 % 3), \($0))" }.joined(separator: ", ")
    #expect(plan("SELECT * FROM t WHERE (kind, owner) IN (\(pairs))").contains { $0.contains("t_owner_idx") })
  }

  @Test(arguments: [
    "id = (SELECT 7) OR owner = ANY (ARRAY(SELECT 3))", "8 IN (id, owner)", "id IN (8, 20) OR owner = 4",
    "id = 9 OR id % 2 = 0 AND (id = 8 OR owner = 4)",
    (1...12).map { "owner BETWEEN \($0) AND \($0 + 1)" }.joined(separator: " OR "),
    (1...6).map { "owner = \($0) OR id = \($0)" }.joined(separator: " OR "),
    (1...20).map { "owner IN (\($0), \($0 * 2), NULL)" }.joined(separator: " OR "),
  ])
  func armsHaveTheirIndexesAndGiveEachRowOnce(_ condition: String) {
    let lines = plan("SELECT * FROM t WHERE \(condition)")
    #expect(lines.contains { $0.contains("t_owner_idx") } && !lines.contains { $0.contains("Seq Scan") }, "\(lines)")
    // No index answers a condition in this form.
    let expected = session.lines("SELECT id FROM t WHERE (\(condition))::int = 1 ORDER BY id")
    #expect(expected.count > 2)
    #expect(session.lines("SELECT id FROM t WHERE \(condition) ORDER BY id") == expected)
    _ = session.lines("CREATE SEQUENCE calls")
    let count = session.lines("SELECT count(*) FROM t WHERE (\(condition)) AND nextval('calls') + kind > 0").last
    #expect(session.lines("SELECT currval('calls')").last == count)
    let update = "UPDATE t SET owner = owner + 1 WHERE \(condition) RETURNING id"
    #expect(session.lines("WITH u AS (\(update)) SELECT id FROM u ORDER BY id") == expected)
  }

  @Test(arguments: [
    "SELECT * FROM t WHERE owner < ANY (ARRAY[3, NULL, 5])", "SELECT * FROM t WHERE owner >= ALL (ARRAY[3, 2490])",
    "SELECT * FROM (SELECT owner % 900 k, count(*) FROM t GROUP BY 1) x WHERE k = 5",
    "SELECT * FROM (SELECT DISTINCT owner % 900 k, kind FROM t) x WHERE k = 5",
    "SELECT * FROM (SELECT owner % 900 k, count(*) OVER (PARTITION BY owner % 900) FROM t) x WHERE k = 5",
  ])
  func conditionsReachIndexes(_ query: String) {
    _ = session.lines("CREATE INDEX ON t ((owner % 900))")
    #expect(plan(query).contains { $0.contains("Index Cond") })
  }

  @Test(arguments: [
    ("SELECT id k FROM t", true), ("SELECT DISTINCT ON (owner) owner k, id FROM t ORDER BY 1, 2", true),
    ("SELECT owner / 2 k FROM t GROUP BY 1", true), ("SELECT id / 2 k FROM t", false),
    ("SELECT DISTINCT owner k, kind FROM t", false), ("SELECT owner / 2 k FROM t GROUP BY owner", false),
  ])
  func queriesThatNobodyReadsAreNotJoined(_ query: String, _ isDropped: Bool) {
    let lines = plan("WITH w AS (\(query)) SELECT t.id FROM t LEFT JOIN w ON k = t.owner")
    #expect(lines.contains { $0.contains("Join") } != isDropped, "\(lines)")
  }

  @Test(arguments: [
    "u.id IN (t.id, t.owner)", "u.id = ANY (ARRAY[t.owner, 5])", "(u.id = t.owner OR u.owner = t.owner)",
  ])
  func joinsAreNotHashedByWhatManyRowsShare(_ condition: String) {
    #expect(!plan("SELECT * FROM t JOIN t u ON u.kind = t.kind AND \(condition)").contains { $0.contains("Hash") })
  }

  /// PostgreSQL reads the index twice, and may give a least without a greatest.
  @Test func extremesAreOfTheSameRows() {
    _ = session.lines("CREATE SEQUENCE calls")
    #expect(session.lines("SELECT min(id), max(id) FROM t WHERE nextval('calls') = 5").last == "5 | 5")
  }

  @Test func setsKeepTheOrderOfTheirRows() {
    let query = "SELECT id, generate_series(2, owner) n FROM t ORDER BY id"
    #expect(!plan(query + " LIMIT 3").contains { $0.contains("Sort") })
    #expect(session.lines(query + ", n DESC LIMIT 3").suffix(3) == ["4 | 2", "5 | 2", "6 | 3"])
  }

  @Test func subqueriesInOnBecomeJoins() {
    let query = "SELECT count(*) FROM t JOIN t u ON u.id = t.owner AND t.id IN (SELECT owner FROM t WHERE id < 9)"
    #expect(!plan(query).contains { $0.contains("SubPlan") })
    #expect(session.lines(query).last == "3")
  }

  @Test func rareRowsAreSortedAndFrequentOnesReadInOrder() {
    #expect(plan("SELECT * FROM t WHERE owner = 5 OR id = 7 ORDER BY id LIMIT 3").contains { $0.contains("Append") })
    #expect(!plan("SELECT * FROM t WHERE owner < 100 OR id = 7 ORDER BY id LIMIT 3").contains { $0.contains("Append") })
  }

  @Test func rowsOfPartitionsAreFoundByTheirIdentity() {
    _ = session.lines(
      """
      CREATE TABLE p (LIKE t) PARTITION BY LIST (kind); CREATE TABLE p0 PARTITION OF p FOR VALUES IN (0);
      CREATE TABLE p1 PARTITION OF p DEFAULT; INSERT INTO p TABLE t; ANALYZE p
      """)
    let delete = "DELETE FROM p WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM p LIMIT 5)"
    #expect(plan(delete).count { $0.contains("Tid Scan") } == 2, "\(plan(delete))")
    #expect(session.lines(delete) == ["DELETE 5"])
  }

  @Test func aListLongerThanTheRowsIsAFilter() {
    let list = (1...2000).map(String.init).joined(separator: ", ")
    let lines = plan("SELECT * FROM t WHERE owner = 7 AND id IN (\(list))")
    #expect(lines.contains { $0.hasSuffix("Index Cond: (owner = 7)") }, "\(lines.map { $0.prefix(80) })")
  }

  @Test func aPageWithAnOptionalFilterIsPlannedForItsValues() {
    _ = session.lines("INSERT INTO t SELECT i, 0, i FROM generate_series(5001, 15000) i; ANALYZE t")
    _ = session.lines(
      "PREPARE page (int, int) AS SELECT * FROM t WHERE id > $1 AND ($2 IS NULL OR owner = $2) ORDER BY id LIMIT 9")
    #expect(plan("EXECUTE page (0, 2000)").contains { $0.contains("t_owner_idx") })
  }
}
