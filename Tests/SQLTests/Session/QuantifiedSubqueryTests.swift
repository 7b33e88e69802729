import SQL
import Testing

/// IN, ANY and ALL read no more of a subquery than their answers need. The same over an array of all its rows is the oracle.
@Suite struct QuantifiedSubqueryTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE item (id int PRIMARY KEY, n int, late int, kind int NOT NULL, name text);
      INSERT INTO item SELECT i, i * 7 % 2003, nullif(i, 1990), i % 2, 'n' || i FROM generate_series(1, 2000) i;
      CREATE INDEX ON item (late DESC); CREATE INDEX ON item (name); CREATE INDEX ON item (kind, late);
      CREATE TABLE asked (place serial PRIMARY KEY, x int);
      INSERT INTO asked (x) VALUES (7), (1), (140), (2), (700), (NULL), (1999), (14), (2000), (0), (2002), (2500), (1990), (1);
      ANALYZE
      """)
  }

  private func plan(_ query: String) -> String { session.lines("EXPLAIN ANALYZE \(query)").joined(separator: "\n") }

  private func rowsRead(_ query: String) -> Int {
    plan(query).matches(of: /Scan.* on item.*rows=(\d+) loops=(\d+)/).reduce(0) { $0 + Int($1.1)! * Int($1.2)! }
  }

  @Test(arguments: [
    "id FROM item", "n FROM item", "late FROM item", "late FROM item WHERE kind = 1", "late FROM item WHERE id < 0",
    "late FROM item WHERE late IS NULL", "late FROM item WHERE kind = place % 2", "-id FROM item",
    "late FROM item UNION ALL SELECT id FROM item", "a.n FROM item a LEFT JOIN item b ON b.n = a.id + 1",
  ])
  func answersAreThoseOfAllRows(_ rows: String) {
    for comparison in ["= ANY", "<> ALL", "> ANY", ">= ALL", "<= ANY", "< ALL", "<> ANY", "= ALL"] {
      let answers = ["SELECT \(rows)", "ARRAY(SELECT \(rows))"].map {
        session.lines("SELECT x \(comparison) (\($0)) AS answer FROM asked ORDER BY place")
      }
      #expect(answers[0].count >= 14 && answers[0] == answers[1], "\(comparison)")
    }
  }

  @Test func rowsOfSeveralColumnsAndSetsOnDisk() {
    _ = session.lines("SET work_mem = '64kB'")
    let rows = "SELECT late, repeat(name, 100) FROM item"
    let answers = [
      "(x, repeat('n' || x, 100)) IN (\(rows))",
      "(SELECT (x, repeat('n' || x, 100)) IN (\(rows) WHERE place > 0 OR id < 0))",
    ].map { session.lines("SELECT \($0) AS answer FROM asked ORDER BY place") }
    #expect(answers[0].count >= 14 && answers[0] == answers[1])
  }

  /// With three columns, rows have nulls in more ways than sets are kept for.
  @Test(arguments: ["64kB", "4MB"], ["id < 0", "id < 30", "id < 1500", "a + b + c > 0", "id % 9 = 0 AND a IS NULL"])
  func rowsWithNullsMayBeThere(_ memory: String, _ condition: String) {
    _ = session.lines(
      """
      SET work_mem = '\(memory)';
      CREATE VIEW triple AS SELECT id, nullif(n % 900 * sign(id % 37), 0) AS a, nullif(id % 41, 0) AS b,
        CASE WHEN id % 43 > 0 THEN id % 300 END AS c FROM item;
      CREATE TABLE given AS SELECT id AS place, CASE WHEN id & 1 = 0 THEN a END AS x,
        CASE WHEN id & 2 = 0 THEN b + id % 3 END AS y, CASE WHEN id & 4 = 0 THEN c END AS z FROM triple WHERE id % 17 = 0
      """)
    let rows = "FROM triple WHERE \(condition)"
    let answers = [
      "(x, y, z) IN (SELECT a, b, c \(rows))",
      "(SELECT (ARRAY[false, NULL, true])[coalesce(max(coalesce(1 + 2 * (x = a AND y = b AND z = c)::int, 2)), 1)] \(rows))",
    ].map { session.lines("SELECT \($0) AS answer FROM given ORDER BY place") }
    #expect(answers[0].count > 100 && answers[0] == answers[1])
  }

  /// Row `i` has its number, and nulls where that has bits: more ways than are noted.
  @Test func sparseRowsMayBeThere() {
    let (bits, columns) = (0..<14, (0..<14).map { "CASE WHEN i & \(1 << $0) = 0 THEN 1 END" }.joined(separator: ", "))
    let ones = bits.map { _ in "1" }.dropFirst().joined(separator: ", ")
    let answers = session.lines(
      """
      SELECT coalesce(((x, y, \(ones)) IN (SELECT i, \(columns) FROM generate_series(0, 16383) i))::text, 'unknown')
      FROM (VALUES (0, 1), (0, 2), (16383, 2), (16382, 2), (16382, 1), (16384, 1), (NULL, 2), (-1, NULL)) given (x, y)
      """)
    #expect(answers.suffix(8) == ["true", "false", "unknown", "false", "unknown", "false", "unknown", "false"])
  }

  @Test(arguments: [
    "35 IN (SELECT n FROM item)", "35 NOT IN (SELECT n FROM item)", "5 < ANY (SELECT n FROM item)",
    "5 > ALL (SELECT n FROM item)", "5 <> ANY (SELECT n FROM item)", "(35, 1) IN (SELECT n, kind FROM item)",
    "0 > ANY (SELECT id FROM item)", "3000 > ALL (SELECT late FROM item)", "'z' <= ANY (SELECT name FROM item)",
    "count(*) FROM asked WHERE x >= ALL (SELECT late FROM item WHERE kind = 1)",
    "count(*) FROM asked WHERE x < ALL (SELECT id FROM item WHERE id > place - 9)",
  ])
  func fewRowsDecide(_ query: String) {
    #expect(1...16 ~= rowsRead("SELECT \(query)"), "\(plan("SELECT \(query)"))")
  }

  @Test func laterQuestionsGoOnWhereEarlierOnesEnded() {
    #expect(rowsRead("SELECT x IN (SELECT n FROM item) FROM asked") == 2000)
  }

  @Test func whatHasAnEffectIsReadToItsEnd() {
    _ = session.lines("CREATE SEQUENCE s; SELECT 1 IN (SELECT nextval('s') FROM item)")
    #expect(session.lines("SELECT currval('s')").last == "2000")
    #expect(rowsRead("SELECT 1 IN (SELECT id FROM item FOR UPDATE)") == 2000)
  }

  @Test func aCursorKeepsTheRowsOfItsBeginning() {
    _ = session.lines(
      """
      BEGIN; DECLARE c CURSOR FOR SELECT x IN (SELECT n FROM item) FROM asked ORDER BY place; FETCH c;
      UPDATE item SET n = 2500; MOVE 3 c
      """)
    #expect(session.lines("FETCH c").last == "t")
    #expect(session.lines("MOVE 6 c; FETCH c").last == "f")
  }

  @Test func allRowsAreReadUnderTheSameSettings() {
    let rows = "SELECT n FROM item WHERE n + 0 < current_setting('app.most')::int"
    _ = session.lines(
      """
      BEGIN; SET app.most = 3000; DECLARE c CURSOR FOR SELECT x IN (\(rows)) FROM asked ORDER BY place; FETCH c;
      SET app.most = 10; MOVE 6 c
      """)
    #expect(session.lines("FETCH c").last == "f")
  }

  @Test func aPreparedStatementBeginsAnew() {
    _ = session.lines("PREPARE p (int, int) AS SELECT $1 IN (SELECT n FROM item WHERE kind = $2)")
    for (values, answer) in [("7, 1", "t"), ("7, 0", "f"), ("14, 0", "t"), ("14, 1", "f"), ("21, 1", "t")] {
      #expect(session.lines("EXECUTE p (\(values))").last == answer, "\(values)")
    }
  }
}
