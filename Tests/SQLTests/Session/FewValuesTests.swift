import SQL
import Testing

/// What IN and EXISTS leave is told by how many different keys their subqueries have, not by how many rows.
@Suite struct FewValuesTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE item (id int PRIMARY KEY, code text);
      CREATE TABLE line (id int PRIMARY KEY, item int);
      INSERT INTO item SELECT i, 'c' || i % 100 FROM generate_series(1, 200) i;
      INSERT INTO line SELECT i, 1 + i % 200 FROM generate_series(1, 40000) i;
      CREATE TABLE member (id int PRIMARY KEY, tenant int);
      INSERT INTO member SELECT i, CASE WHEN i % 2 = 0 THEN 0 ELSE i % 200 END FROM generate_series(1, 4000) i;
      CREATE INDEX ON line (item); ANALYZE
      """)
  }

  @Test(arguments: [
    "item WHERE id IN (SELECT item FROM line WHERE item IN (3, 5, 8))",
    "item WHERE id IN (SELECT item FROM line WHERE item = ANY ('{3, 5, 8}'))",
    "item WHERE id IN (SELECT l.item FROM line l JOIN item i ON i.id = l.item WHERE i.code = 'c7')",
    "item t WHERE EXISTS (SELECT FROM line l JOIN item i ON i.id = l.item WHERE i.code = 'c7' AND l.item = t.id)",
    "item t WHERE NOT EXISTS (SELECT FROM line l JOIN item i ON i.id = l.item WHERE i.code = 'c7' AND l.item = t.id)",
    "item WHERE id IN (SELECT l.item FROM line l JOIN item i ON i.id = l.id WHERE i.id <= 150)",
    "line WHERE id IN (SELECT id * 1 FROM item WHERE code = 'c7')",
    "member WHERE tenant IN (SELECT tenant FROM member WHERE tenant IN (0, 3))",
  ])
  func estimatesAreNearTheRows(_ rows: String) throws {
    let plan = session.lines("EXPLAIN ANALYZE SELECT * FROM \(rows)").joined(separator: "\n")
    let counts = /rows=(\d+).*actual.*rows=(\d+)/
    let top = try #require(plan.firstMatch(of: counts), "\(plan)")
    let (estimate, found) = (try #require(Int(top.1)), try #require(Int(top.2)))
    #expect(found > 0 && estimate <= 2 * found && found <= 2 * estimate, "\(plan)")
  }
}
