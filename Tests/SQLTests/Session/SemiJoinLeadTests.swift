import SQL
import Testing

/// An IN or EXISTS with few rows finds its partners, whatever those are made of and whatever else it asks of them.
@Suite struct SemiJoinLeadTests {
  private let session: SQLSession

  init() throws {
    session = try TestSQL().session()
    let lines = session.lines(
      """
      CREATE TABLE project (id int PRIMARY KEY, owner int); CREATE TABLE task (id int PRIMARY KEY, project int, made int, code text);
      CREATE TABLE member (person int, project int, since int, PRIMARY KEY (person, project));
      INSERT INTO project SELECT i, i % 3 FROM generate_series(1, 1000) i;
      INSERT INTO task SELECT i, nullif(i % 1001, 0), i, CASE WHEN i % 1001 IN (7, 8) THEN i::text ELSE 'x' END
        FROM generate_series(1, 12000) i;
      INSERT INTO member VALUES (1, 7, 5000), (1, 8, NULL), (2, 7, 1), (2, 9, 1);
      CREATE INDEX ON task (project);
      CREATE VIEW total AS SELECT project, count(*) n, max(code) FROM task GROUP BY project;
      CREATE VIEW latest AS SELECT DISTINCT ON (project) * FROM task ORDER BY project, made DESC;
      CREATE VIEW ranked AS SELECT *, rank() OVER (PARTITION BY project ORDER BY made) FROM task; ANALYZE
      """)
    try #require(!lines.contains { $0.hasPrefix("ERROR") }, "\(lines)")
  }

  /// As the condition gives them where it is a value, which is asked row by row.
  private func expectRightRows(_ rows: String, _ condition: String) {
    let answers = ["\(condition)", "CASE WHEN \(condition) THEN true END"].map {
      session.lines("SELECT * FROM \(rows) WHERE \($0)").sorted()
    }
    #expect(answers[0] == answers[1] && answers[0].count > 1, "\(rows): \(condition): \(answers[0].prefix(3))")
  }

  @Test(arguments: [
    ("total", "project IN (VALUES (7), (7), (NULL), (9))"), ("latest", "project IN (SELECT project FROM member)"),
    ("ranked r", "EXISTS (SELECT FROM member m WHERE m.project = r.project)"),
    ("task t", "EXISTS (SELECT FROM member m WHERE person = 1 AND m.project = t.project AND made > since)"),
    (
      "task t JOIN project p ON p.id = t.project",
      "(t.project, p.owner) IN (SELECT project, person FROM member WHERE since > 0)"
    ),
  ])
  func fewRowsAreRead(_ rows: String, _ condition: String) throws {
    expectRightRows(rows, condition)
    let plan = session.lines("EXPLAIN ANALYZE SELECT * FROM \(rows) WHERE \(condition)").joined(separator: "\n")
    let counts = plan.matches(of: #/rows=(\d+) loops=(\d+)/#).map { Int($0.1)! * Int($0.2)! }
    #expect(try #require(counts.max()) < 100 && !plan.contains("Seq Scan on task"), "\(plan)")
  }

  @Test(arguments: ["task", "total", "task JOIN project p ON p.id = project"])
  func valuesByChanceAreDrawnOnce(_ rows: String) {
    let query =
      "SELECT count(DISTINCT project) FROM \(rows) WHERE project IN (SELECT (random() * 499)::int + i FROM unnest('{1,501}'::int[]) i)"
    #expect(!session.lines("EXPLAIN \(query)").contains { $0.contains("SubPlan") })
    for _ in 0..<5 { #expect(session.lines(query) == ["count", "2"]) }
  }

  @Test func everyOtherVolatileCallIsMade() {
    let lines = session.lines(
      """
      CREATE SEQUENCE drawn; SELECT FROM task WHERE id = 2 AND id IN (SELECT nextval('drawn') FROM generate_series(1, 9));
      SELECT currval('drawn')
      """)
    #expect(lines.last == "9", "\(lines)")
  }

  @Test func aRowWithSeveralPartnersComesOnce() {
    expectRightRows("task t", "EXISTS (SELECT FROM member m WHERE m.project = t.project AND made > since)")
    expectRightRows("total", "n IN (SELECT 11 + person FROM member)")
  }

  @Test func nothingFailsOfRowsWithoutAPartner() {
    expectRightRows(
      "task t",
      """
      EXISTS (SELECT FROM member m WHERE person = 1 AND m.project = t.project + 0
        AND (since > 0 AND code::int > 5 OR since IS NULL AND code::int < 2000))
      """)
  }
}
