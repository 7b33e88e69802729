import SQL
import Testing

/// Rows are not read where a condition decides without them, or can be told the values that a single row names.
@Suite struct UnreadRowsTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE owner (id int PRIMARY KEY, kind text); CREATE TABLE item (id int PRIMARY KEY, n int, size numeric);
      INSERT INTO owner SELECT i, CASE WHEN i = 2 THEN '7' ELSE 'k' || i END FROM generate_series(1, 6) i;
      INSERT INTO item SELECT i, i % 10, 1 FROM generate_series(1, 2000) i; ANALYZE
      """)
  }

  private func plan(_ query: String) -> String { session.lines("EXPLAIN ANALYZE \(query)").joined(separator: "\n") }

  /// How often a scan of the items was begun.
  private func scans(_ query: String) -> Int {
    plan(query).matches(of: /Scan.* on item.*loops=(\d+)/).reduce(0) { $0 + Int($1.1)! }
  }

  @Test func whatNoRowCanPassReadsNone() {
    for (rows, count) in [
      ("owner LEFT JOIN item ON false", 6), ("item RIGHT JOIN owner o ON n = o.id AND 1 = 0", 6),
      ("owner LEFT JOIN item ON n = NULL", 6), ("owner LEFT JOIN item ON current_user = 'x'", 6),
      ("owner o JOIN item ON n = o.id AND (SELECT false)", 0),
      ("owner o JOIN (SELECT * FROM item WHERE current_user = 'x') i ON n = o.id", 0),
      ("item WHERE n IN (NULL)", 0), ("item WHERE n NOT IN (1, NULL)", 0), ("item WHERE n = 1 AND n = 2::int8", 0),
      ("owner o LEFT JOIN (SELECT n FROM item UNION SELECT id FROM item) i ON n = o.id", 6),
    ] {
      let query = "SELECT count(*) FROM \(rows)"
      #expect(session.lines(query).last == "\(count)" && scans(query) == 0, "\(query)\n\(plan(query))")
    }
    #expect(scans("MERGE INTO item USING owner o ON false WHEN NOT MATCHED THEN INSERT VALUES (-o.id)") == 0)
    #expect(session.lines("SELECT count(*) FROM item").last == "2006")
  }

  @Test func anOuterJoinWithoutRowsHashesNothing() {
    let rows = "owner o LEFT JOIN (SELECT n, count(*) c FROM item GROUP BY 1) i ON n = o.id WHERE kind || ''"
    let query = "SELECT concat_ws(' ', count(*), sum(c)) FROM \(rows)"
    #expect(plan("\(query) = ''").contains("Hash Left Join") && scans("\(query) = ''") == 0, "\(plan("\(query) = ''"))")
    #expect(session.lines("\(query) = '7'").last == "1 200" && session.lines("\(query) > ''").last == "6 1200")
  }

  @Test func aCastThatChangesNoValueFindsAnIndex() {
    _ = session.lines(
      """
      CREATE TABLE tag (name varchar(8) UNIQUE, price numeric(6, 2) UNIQUE, made timestamp(3) UNIQUE);
      INSERT INTO tag SELECT 't' || i, i / 100.0, timestamp '2024-01-01' + i * interval '10 ms' FROM generate_series(1, 2000) i; ANALYZE
      """)
    for (condition, count, isFound) in [
      ("name::varchar(30) = 't19'", 1, true), ("name::varchar(3) = 't19'", 111, false),
      ("price::numeric(9, 2) = 1.5", 1, true), ("price::numeric(9, 1) = 1.5", 10, false),
      ("made::timestamp(6) = '2024-01-01 00:00:01'", 1, true),
      ("made::timestamp(1) = '2024-01-01 00:00:01'", 10, false),
    ] {
      let query = "SELECT count(*) FROM tag WHERE \(condition)"
      #expect(
        session.lines(query).last == "\(count)" && plan(query).contains("Index Cond") == isFound, "\(plan(query))")
    }
  }

  @Test func aRecursionMayOutgrowTheLengthOfItsFirstRows() {
    let table =
      "WITH RECURSIVE r (s, t) AS (SELECT 'a'::varchar(2), 'b'::varchar(2) UNION ALL SELECT s || 'a', t FROM r WHERE"
    let rows = "\(table) length(s) < 6) SELECT count(*) FILTER (WHERE"
    #expect(session.lines("\(rows) s::varchar(3) = 'aaa') FROM r").last == "4")
    #expect(session.lines("\(rows) s::varchar(2) = 'aa') FROM r").last == "5")
    #expect(session.lines("\(table) s::varchar(2) <> 'aa' OR length(s) < 4) SELECT count(*) FROM r").last == "4")
    _ = session.lines("CREATE TABLE made AS \(table) s < '') SELECT * FROM r")
    let types =
      "SELECT string_agg(atttypmod::text, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 'made'::regclass"
    #expect(session.lines("\(types) AND attnum > 0").last == "-1 6")
  }

  @Test func aPageOfGroupsOfGroupsReadsItsRows() {
    _ = session.lines(
      """
      TRUNCATE item; INSERT INTO item SELECT i, i * 7 % 1200, i FROM generate_series(1, 8000) i;
      CREATE INDEX ON item (n); ANALYZE
      """)
    let query =
      "SELECT n, max(c) FROM (SELECT n, size, sum(id) c FROM item GROUP BY 1, 2) x GROUP BY 1 ORDER BY 1 LIMIT 2"
    #expect(session.lines(query) == session.lines("SELECT n, max(id::int8) FROM item GROUP BY 1 ORDER BY 1 LIMIT 2"))
    #expect(plan(query).contains(/on item.*rows=\d\d loops=1/), "\(plan(query))")
  }

  @Test func whatLooksAlikeHasItsRows() {
    for (rows, count) in [
      ("item WHERE n IN (1, NULL)", 200), ("item WHERE (n IN (NULL)) IS NULL", 2000),
      ("item WHERE NOT n NOT IN (1, NULL)", 200),
      ("item WHERE n = 1 AND n = 1::int8", 200), ("item WHERE size = 1.0 AND size = 1.00", 2000),
      ("owner o LEFT JOIN (SELECT n, 1 FROM item UNION SELECT id, 2 FROM item) i ON n = o.id", 12),
      ("owner o WHERE NOT EXISTS (SELECT FROM item WHERE n = o.id AND kind = '7')", 5),
    ] { #expect(session.lines("SELECT count(*) FROM \(rows)").last == "\(count)", "\(rows)") }
  }

  @Test func aFullJoinWithoutPartnersGivesOneSideAfterTheOther() {
    let query =
      "SELECT concat_ws(' ', count(*), count(kind), count(n), count(o.id + i.id)) FROM owner o FULL JOIN item i ON false"
    #expect(session.lines(query).last == "2006 6 2000 0" && plan(query).contains("Append"))
  }

  @Test func onlyTheRowsAroundThatPassAsk() {
    for (query, answer) in [
      ("sum((SELECT count(*) FROM item WHERE n > o.id AND lower(kind) = '7')) FROM owner o", 1400),
      ("sum((SELECT count(*) FROM item JOIN owner p ON p.id = n AND o.id = 2)) FROM owner o", 1200),
      ("count(n) FROM owner o LEFT JOIN item i ON kind = '7' AND i.id = o.id", 1),
      ("count(*) FROM owner o WHERE EXISTS (SELECT FROM item WHERE id = o.id AND kind = '7')", 1),
      (
        "count(*) FROM owner o, LATERAL (SELECT FROM item WHERE o.id = 1 UNION ALL SELECT FROM owner WHERE o.id = 2) x",
        2006
      ),
    ] {
      #expect(
        session.lines("SELECT \(query)").last == "\(answer)" && scans("SELECT \(query)") == 1,
        "\(plan("SELECT \(query)"))")
    }
    let told = plan("SELECT count(n) FROM owner LEFT JOIN item ON kind = '7'")
    #expect(told.contains(/Materialize.*loops=1\)/), "\(told)")
  }

  @Test func whatIsKeptBehindAGateIsRenewed() {
    let count = "SELECT count(n) FROM owner LEFT JOIN (SELECT n FROM item WHERE id <= o.id OFFSET 0) i ON kind = '7'"
    #expect(session.lines("SELECT sum((\(count))) FROM owner o").last == "21")
  }

  @Test func aConditionFailsOnlyForRowsThatGetToIt() {
    let query = "SELECT sum((SELECT count(*) FROM item WHERE n::text # kind AND kind::int > 0)) FROM owner"
    #expect(session.lines(query.replacing("#", with: "=")).last == "200")
    #expect(session.lines(query.replacing("#", with: "<>")).joined().contains("invalid input"))
  }

  @Test func whatGuardsAConditionStaysBeforeIt() {
    for (rows, count) in [
      ("(SELECT * FROM owner WHERE kind ~ '^7') o, item WHERE n = o.id AND kind::int > 0", 200),
      ("owner o JOIN item ON n = o.id AND kind ~ '^7' WHERE kind::int > 0", 200),
      ("owner o JOIN item ON n = o.id AND kind::int > 0 WHERE kind ~ '^7'", 200),
      ("owner o JOIN item ON n = o.id AND kind::int > 0 WHERE length(kind) = 1", 200),
      ("owner o JOIN item ON n = o.id AND kind::int > 0 WHERE o.id % 7 = 2", 200),
      ("owner o JOIN item ON n = o.id AND length(kind) = 1 WHERE kind::int > 0", 200),
      (
        "(WITH o AS (SELECT * FROM owner WHERE length(trim(lower(kind))) = 1) SELECT FROM o, item WHERE n = o.id AND kind::int > 0) x",
        200
      ),
      ("owner JOIN (VALUES (0)) p (v) ON v <> 0 AND 1 / v > 0", 0), ("owner JOIN item ON false AND 1 / 0 > 0", 0),
      ("owner, (SELECT 3 v) p WHERE kind::int > v AND kind < 'k'", 1),
      (
        "(SELECT current_user::text v) p CROSS JOIN owner o LEFT JOIN item i ON n = o.id AND v < 'A' AND i.id > v::int",
        6
      ),
      (
        "owner o, item c WHERE c.n = o.id AND EXISTS (SELECT FROM owner WHERE id = o.id AND c.n = 2 AND id < o.kind::int)",
        200
      ),
    ] { #expect(session.lines("SELECT count(*) FROM \(rows)").last == "\(count)", "\(rows)") }
  }

  @Test func functionsWithEffectsAreCalledAsTheyAreWritten() {
    _ = session.lines(
      """
      CREATE SEQUENCE s; SELECT * FROM owner LEFT JOIN LATERAL nextval(('s' || left(kind, 0))::regclass) ON id = 2;
      SELECT count(*) FROM item, (SELECT nextval('s') v) p WHERE n > v
      """)
    #expect(session.lines("SELECT currval('s')").last == "7")
  }

  @Test func conditionsAreToldNamedValues() {
    for query in [
      "SELECT id FROM item, (SELECT 5 v, NULL::int w) p WHERE (v IS NULL OR id = v) AND (w IS NULL OR n = w)",
      "WITH p (v) AS (VALUES (5)) SELECT v FROM p, item WHERE v IS NULL OR id = v",
      "WITH p AS (SELECT 5 v) SELECT id FROM p, item, p q WHERE CASE WHEN p.v = 5 THEN id = q.v END",
      "SELECT id FROM abs(-5) v LEFT JOIN item ON v IS NULL OR id = v",
      "SELECT id FROM (SELECT 5 v) p, item WHERE (v IS NULL OR id = v) AND NOT EXISTS (SELECT FROM owner WHERE id > v + 1)",
      "SELECT id FROM (SELECT 5 v) p, item WHERE (v IS NULL OR id = v) AND (SELECT v = n)",
    ] {
      #expect(
        session.lines(query).dropFirst() == ["5"] && plan(query).contains("Index Cond: (id = 5)"),
        "\(query)\n\(plan(query))")
    }
    for (rows, count) in [
      ("(SELECT -1 v) p LEFT JOIN item ON id = v", 1), ("item, (SELECT 1 v WHERE false) p WHERE id > v", 0),
      ("owner LEFT JOIN (SELECT 2 v) p ON id = v WHERE v IS NULL", 5),
      ("item, (VALUES (2), (3)) p (v) WHERE id < v", 3),
      ("item, (SELECT 'x' v) p WHERE v ~ '^[0-9]+$' AND id = v::int", 0),
      ("(SELECT 1 v) p, (SELECT 2 w) q WHERE v < w", 1),
    ] { #expect(session.lines("SELECT count(*) FROM \(rows)").last == "\(count)", "\(rows)") }
  }

  @Test(arguments: [
    "(SELECT id + n FROM item WHERE id = 1500)", "(SELECT max(id) * 250 FROM owner)",
    "(SELECT id * 1500 FROM owner ORDER BY id LIMIT 1)",
    "(SELECT 1500)",
  ])
  func aPageBeginsBehindASingleRow(_ row: String) {
    let query = "SELECT id FROM item, \(row) p (v) WHERE id > v ORDER BY id LIMIT 2"
    #expect(
      session.lines(query).dropFirst() == ["1501", "1502"] && !plan(query).contains(/rows=\d\d+ loops/),
      "\(plan(query))")
  }

  @Test func constantsDecideNoOrder() {
    for query in [
      "id FROM item ORDER BY (SELECT 1), id", "rank() OVER (PARTITION BY 1 ORDER BY id) FROM item",
      "id FROM item WHERE 3 = ANY ('{1, 2}') OR greatest(1, 2) = 1 OR id = 1",
    ].map({ "SELECT \($0) LIMIT 1" }) {
      #expect(session.lines(query).last == "1" && !plan(query).contains(/Sort|Filter/), "\(plan(query))")
    }
  }

  @Test(arguments: ["America/Sao_Paulo", "Pacific/Apia"])
  func listsOfOtherTypesOfTimeAreSought(_ zone: String) {
    _ = session.lines(
      """
      SET TimeZone = '\(zone)'; CREATE TABLE log (d date, t timestamp, z timestamptz);
      INSERT INTO log SELECT t, t, t FROM generate_series(timestamp '2011-10-01', '2012-03-01', '1 hour') t;
      INSERT INTO log VALUES ('infinity', 'infinity', 'infinity'), (NULL, NULL, NULL);
      CREATE INDEX ON log (d); CREATE INDEX ON log (t DESC); CREATE INDEX ON log (z); ANALYZE log
      """)
    let times = [
      "2011-10-16 01:00", "2011-12-31", "2012-02-25 23:00", "2012-01-09", "infinity", "294276-12-29", "4714-11-26 BC",
    ]
    for type in ["date", "timestamp", "timestamptz"] {
      let list = times.map { "\(type) '\($0)'" }.joined(separator: ", ")
      for column in ["d", "t", "z", "z::date", "z::timestamp"] {
        for condition in ["\(column) = ANY (ARRAY[\(list), NULL])", "\(column) IN (\(list))"] {
          let query = "SELECT t FROM log WHERE \(condition) ORDER BY t::text"
          let expected = session.lines(query.replacing("log", with: "(TABLE log OFFSET 0) l"))
          #expect(expected.count > 2 && session.lines(query) == expected, "\(query)")
          #expect(column.count > 1 || plan(query).contains("Index Cond"), "\(plan(query))")
        }
      }
    }
  }

  @Test func eitherSideOfAnEqualityMayComeFirst() {
    _ = session.lines("UPDATE item SET n = id / 2; CREATE INDEX ON item (n); CREATE INDEX ON item (abs(n)); ANALYZE")
    for query in [
      "* FROM owner o LEFT JOIN item ON #", "(SELECT sum(size) FROM item WHERE #) FROM owner o",
      "* FROM owner o WHERE NOT EXISTS (SELECT FROM item WHERE # AND size > 0)",
    ] {
      for equality in ["n = o.id", "o.id = n", "abs(n) = o.id", "o.id = abs(n)"] {
        let told = plan("SELECT " + query.replacing("#", with: equality))
        #expect(!told.contains("Seq Scan on item"), "\(told)")
      }
    }
  }

  @Test func anExtremeIsFoundThroughWith() {
    let query = "WITH w AS (TABLE item) SELECT max(id) FROM w"
    #expect(session.lines(query).last == "2000" && plan(query).contains("Backward"))
  }

  @Test func aChainOfNamedValuesDoesNotOutgrowTheStack() {
    let sum = String(repeating: " + 1", count: 80)
    let chain = (1...100).map { "c\($0) AS (SELECT v\(sum) v FROM c\($0 - 1))" }.joined(separator: ", ")
    let said = session.lines(
      "WITH c0 AS (SELECT length(current_user) v), \(chain) SELECT count(*) FROM owner, c100 WHERE id < v")
    // How deep a statement may be depends on the thread and the build.
    #expect(said.last == "6" || said.joined().contains("stack depth"), "\(said)")
  }

  @Test func aLongValueIsNotPutIntoConditions() {
    let query =
      "SELECT count(*) FROM owner, (SELECT length(concat(current_user\(String(repeating: ", 1", count: 70)))) v) p WHERE id + 0 < v"
    #expect(session.lines(query).last == "6" && plan(query).contains("< v"), "\(plan(query))")
  }

  @Test func aKeyThatFailsIsComputed() {
    #expect(session.lines("SELECT id FROM owner ORDER BY (SELECT 1 / 0)").joined().contains("division by zero"))
  }

  @Test func twoRowsHaveNoCommonOrder() {
    let query = "SELECT id FROM item, (SELECT id FROM owner LIMIT 2) p (v) WHERE id > v ORDER BY id LIMIT 3"
    #expect(session.lines(query).dropFirst() == ["2", "3", "3"])
  }
}
