import SQL
import Testing

/// What bounds a column also bounds those that a join makes equal to it.
@Suite struct PassedBoundsTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE part (id int PRIMARY KEY);
      CREATE TABLE need (id int PRIMARY KEY, part int);
      CREATE TABLE mark (need int, n int, PRIMARY KEY (need, n));
      INSERT INTO part SELECT generate_series(1, 4000);
      INSERT INTO need SELECT i, 1 + i * 7 % 4000 FROM generate_series(1, 20000) i;
      INSERT INTO mark SELECT 1 + i % 20000, i FROM generate_series(1, 30000) i;
      CREATE INDEX ON need (part); ANALYZE
      """)
  }

  @Test(arguments: [
    "mark m JOIN need n ON n.id = m.need JOIN part p ON p.id = n.part WHERE n.part > 2000",
    "need n JOIN part p ON p.id = n.part WHERE n.part > 2000",
    "mark m JOIN need n ON n.id = m.need WHERE 2000 < m.need",
  ])
  func rowsBeforeTheBoundAreNotRead(_ rows: String) {
    let query = "SELECT EXISTS (SELECT FROM \(rows))"
    #expect(session.lines(query).last == "t")
    let plan = session.lines("EXPLAIN (ANALYZE, TIMING OFF, COSTS OFF) \(query)").joined(separator: "\n")
    let most = plan.matches(of: /rows=(\d+) loops=(\d+)/).map { max(Int($0.1)!, 1) * Int($0.2)! }.max() ?? .max
    #expect(most < 100, "\(plan)")
  }

  /// What is computed passes no bound.
  @Test(
    arguments: ["$ > 2000", "$ <= 3000", "$ BETWEEN 1500 AND 9000", "$ >= 1000 AND $ <> 1500"], ["m.need", "n.id"])
  func theyChangeNoAnswer(_ condition: String, _ column: String) {
    let answers = [column, "\(column) + 0"].map { subject in
      let rows = "mark m JOIN need n ON n.id = m.need WHERE \(condition.replacing("$", with: subject))"
      return session.lines("SELECT count(*), sum(m.n), sum(n.part) FROM \(rows)")
    }
    #expect(answers[0] == answers[1] && !answers[0][0].hasPrefix("ERROR"), "\(answers)")
  }

  @Test func oneThatMayFailStaysWhereItIsWritten() {
    let rows = "need n JOIN mark m ON m.need = n.id WHERE n.part < x AND n.id > 100 / x AND m.n = 0"
    #expect(session.lines("SELECT EXISTS (SELECT FROM \(rows)) FROM (VALUES (0), (0)) v (x)").last == "f")
  }
}
