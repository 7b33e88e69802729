import SQL
import Testing

/// Tables whose keys begin with a tenant, which a query names once.
@Suite struct KnownValueTests {
  private let test: TestSQL
  private let session: SQLSession
  private static let own = "s.tenant = c.tenant AND s.client = c.id"

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE client (tenant int, id int, city int, PRIMARY KEY (tenant, id));
      CREATE TABLE sale (tenant bigint, id int, client int, total int, PRIMARY KEY (tenant, id));
      INSERT INTO client SELECT i % 10, i, nullif(i % 7, 0) FROM generate_series(0, 299) i;
      INSERT INTO sale SELECT i % 10, i, i % 250, i % 13 FROM generate_series(0, 3999) i;
      CREATE INDEX ON sale (tenant, client); ANALYZE
      """)
  }

  private func plan(_ query: String) -> String { session.lines("EXPLAIN \(query)").joined(separator: "\n") }

  @Test(arguments: [
    "JOIN sale s ON \(own) WHERE", "LEFT JOIN sale s ON \(own) AND total = 1 WHERE",
    "FULL JOIN sale s ON \(own) WHERE", "JOIN sale s ON \(own) WHERE s.tenant = 3 AND",
    "JOIN sale s ON \(own) WHERE s.tenant = 4 AND", "JOIN sale s ON \(own) WHERE c.id = 13 AND",
    "LEFT JOIN sale s ON \(own) WHERE s.id IS NULL AND",
    "WHERE EXISTS (SELECT FROM sale s WHERE \(own)) AND", "WHERE NOT EXISTS (SELECT FROM sale s WHERE \(own)) AND",
    "LEFT JOIN sale s ON \(own) LEFT JOIN client d ON d.tenant = s.tenant AND d.city = s.total WHERE",
    // Of a client without sales, `s.tenant` is null and not 3.
    "LEFT JOIN sale s ON \(own) LEFT JOIN client d ON d.tenant = s.tenant AND d.city = c.city WHERE",
    "LEFT JOIN sale s ON \(own) LEFT JOIN sale d ON d.tenant = s.tenant AND d.client = s.client WHERE c.id = 293 AND",
    "LEFT JOIN sale s ON \(own) WHERE NOT EXISTS (SELECT FROM client d WHERE d.tenant = s.tenant AND d.id = c.id) AND",
    // What a left join compares says nothing of its left side.
    "JOIN client d ON d.city = c.city LEFT JOIN sale s ON \(own) AND s.tenant = d.tenant WHERE",
    "JOIN client d ON d.city = c.city LEFT JOIN sale s ON \(own) AND d.tenant = c.tenant WHERE",
  ])
  func rowsAreThoseOfAnUnknownTenant(_ joins: String) {
    let query = "SELECT * FROM client c \(joins) c.tenant"
    _ = session.lines("PREPARE q AS \(query) = $1")
    let expected = session.lines("\(query) + 0 = 3").sorted()
    for known in ["\(query) = 3", "\(query) = (SELECT 3)", "EXECUTE q (3)"] {
      let isSame = session.lines(known).sorted() == expected
      #expect(isSame, "\(plan(known))")
    }
  }

  @Test(arguments: ["bigint", "text", "varchar(9)", "numeric"])
  func eachTableIsReadWithinTheTenant(_ type: String) {
    _ = session.lines(
      "ALTER TABLE client ALTER tenant TYPE \(type); ALTER TABLE sale ALTER tenant TYPE \(type); ANALYZE")
    let query = "SELECT * FROM client c JOIN sale s ON \(Self.own) WHERE c.tenant = '3'"
    let page = plan("\(query) ORDER BY s.id DESC LIMIT 2")
    #expect(page.contains("Backward using sale_pkey") && !page.contains("Sort"), "\(page)")
    // 400, although its clients are a tenth of all.
    #expect(250...600 ~= plan(query).firstMatch(of: /rows=(\d+)/).flatMap { Int($0.1) } ?? 0, "\(plan(query))")
  }

  /// As a value, a condition is asked of each row as it is written.
  private func expectRowsAsWritten(_ rows: String, _ condition: String) {
    let query = "SELECT * FROM \(rows) WHERE"
    let expected = session.lines("\(query) (\(condition))::int = 1").sorted()
    #expect(!expected.contains { $0.hasPrefix("ERROR") })
    let isSame = session.lines("\(query) \(condition)").sorted() == expected
    #expect(isSame, "\(plan("\(query) \(condition)"))")
  }

  @Test(arguments: [
    ("c.id IN (SELECT client FROM sale WHERE client = 13)", true),
    ("c.id IN (SELECT client FROM sale WHERE client = 13 AND total = 99)", true),
    ("c.id IN (SELECT s.client FROM sale s JOIN client d ON d.id = s.total AND s.client = 13)", true),
    ("EXISTS (SELECT FROM sale s WHERE \(own) AND s.client = 13 AND s.total > c.city)", true),
    ("(c.tenant, c.id) IN (SELECT tenant, client FROM sale WHERE tenant = 4 AND client = 13)", true),
    ("c.id IN (SELECT client FROM sale WHERE client = 13 OR total = 1)", false),
    ("c.id IN (SELECT client FROM sale WHERE total = 13)", false),
    ("c.id IN (SELECT s.client FROM sale s LEFT JOIN client d ON d.id = s.total AND s.client = 13)", false),
    ("c.id NOT IN (SELECT client FROM sale WHERE client = 13)", false),
    ("NOT EXISTS (SELECT FROM sale s WHERE \(own) AND s.client = 13)", false),
  ])
  func aValueComesOutOfASubquery(_ condition: String, isKnown: Bool) {
    let rows = "(SELECT * FROM client UNION ALL SELECT * FROM client WHERE city = 6) c"
    expectRowsAsWritten(rows, condition)
    expectRowsAsWritten("sale x LEFT JOIN client c ON c.id = x.id", condition)
    let plan = plan("SELECT * FROM \(rows) WHERE \(condition)")
    #expect(plan.contains("(id = 13)") == isKnown, "\(plan)")
  }

  @Test(arguments: [
    ("city = 3 AND city IN (1, 2)", true), ("city IN (1, NULL) AND city = 3::bigint", true),
    ("city = 3 AND city IN (1, 3::bigint)", false), ("city = 3 AND city IN (1, 3.0)", false),
    ("city = 3 AND city NOT IN (1, 2)", false), ("city = 3 AND city IN (1, tenant)", false),
    ("city = 3 AND tenant IN (1, 2)", false),
  ])
  func noRowIsReadForAValueThatItsListLacks(_ condition: String, isEmpty: Bool) {
    expectRowsAsWritten("client", condition)
    #expect(plan("SELECT * FROM client WHERE \(condition)").contains("on client") != isEmpty)
  }

  @Test(arguments: [
    ("client IN (SELECT id FROM client WHERE city = 1) AND client IN (SELECT id FROM client WHERE tenant = 1)", true),
    ("client IN (SELECT city FROM client WHERE id < 9) AND client IN (SELECT id FROM client ORDER BY 1 LIMIT 4)", true),
    (
      """
      client IN (SELECT id FROM client WHERE city = 1) AND total IN (SELECT city FROM client WHERE id < 3)
      AND EXISTS (SELECT FROM client c WHERE c.id = client AND tenant < 5) AND client IN (SELECT id FROM client WHERE id < 99)
      """, true
    ),
    ("client IN (SELECT id FROM client WHERE city = 1) AND total IN (SELECT id FROM client WHERE tenant = 1)", false),
    ("client IN (SELECT id FROM client WHERE city = 1) AND client NOT IN (SELECT id FROM client WHERE id < 99)", false),
    ("client IN (SELECT id FROM client WHERE city = 1) AND client IN (SELECT id FROM sale WHERE total = 1)", false),
  ])
  func cheapSubqueriesOfOneColumnAreIntersectedFirst(_ condition: String, areIntersected: Bool) {
    expectRowsAsWritten("sale", condition)
    let plan = plan("SELECT * FROM sale WHERE \(condition)")
    #expect(plan.contains(/\((id|city) = (id|city)\)/) == areIntersected, "\(plan)")
  }

  /// Would not end if each level planned those below it twice.
  @Test func subqueriesWithinEachOtherArePlannedOnce() {
    let query = (0..<24).reduce("SELECT id FROM client WHERE id < 3") { inner, _ in
      "SELECT id FROM client WHERE id IN (\(inner)) AND id IN (SELECT id FROM client WHERE id > 0)"
    }
    #expect(session.lines("\(query) ORDER BY 1") == ["id", "1", "2"])
  }

  @Test func aParameterIsNotRoundedToItsDeclaredType() {
    _ = session.lines("PREPARE q (numeric(4, 0), varchar(2)) AS SELECT $2 || count(*) FROM client WHERE tenant = $1")
    #expect(session.lines("EXECUTE q (3.4, 'found ')").contains("found 0"))
  }

  @Test func oneClientsSalesHaveOnePlanForAllTenants() {
    // Some clients stand out, so that a parameter for the client could need a plan of its own.
    _ = session.lines("UPDATE sale SET client = tenant WHERE id % 3 = 0; ANALYZE")
    for id in 1...6 {
      _ = session.lines(
        "SELECT total FROM client c JOIN sale s ON \(Self.own) WHERE c.tenant = \(id) AND c.id = \(10 + id)")
    }
    #expect(session.sharedPlanRuns == 5)
  }

  @Test(arguments: [
    ("id NOT IN (SELECT id * 1 FROM sale WHERE total = 1)", false),
    ("id NOT IN (SELECT id FROM sale WHERE total = 1)", true),
    ("NOT (tenant, id) IN (SELECT tenant, id FROM sale WHERE total = 1)", true),
    ("id NOT IN (SELECT city FROM client)", false), ("id NOT IN (SELECT city FROM client WHERE city > 2)", true),
    ("city NOT IN (SELECT id FROM sale WHERE total = 1)", false),
    ("id NOT IN (SELECT s.id FROM client c LEFT JOIN sale s ON \(own) AND total = 1)", false),
    ("id NOT IN (SELECT id FROM sale WHERE total = 1 GROUP BY ROLLUP (id))", false),
    ("(SELECT true FROM client d WHERE d.id = client.id AND d.id NOT IN (SELECT id FROM sale))", false),
    ("other NOT IN (SELECT id FROM sale WHERE total = 1)", false),
  ])
  func notInIsAJoinWithoutNulls(_ condition: String, isJoin: Bool) {
    let query = "SELECT count(*), sum(id) FROM client LEFT JOIN client o (t, other, c) ON other = city WHERE"
    #expect(plan("\(query) \(condition)").contains("Anti Join") == isJoin)
    #expect(session.lines("\(query) \(condition)") == session.lines("\(query) (\(condition))::int = 1"))
  }
}
