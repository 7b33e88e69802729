import SQL
import Testing

/// Joins in which a null is the partner of a null.
@Suite struct NullPartnersTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TYPE pair AS (x int, y int); CREATE TABLE a (n int, v numeric, t varchar, p pair); CREATE TABLE b (n bigint, v numeric, t text, p pair);
      INSERT INTO a SELECT nullif(i % 20, 1), nullif(i % 9, 1), nullif(i % 7, 1) FROM generate_series(1, 60) i;
      INSERT INTO b SELECT nullif(i % 30, 2), nullif(i % 8, 2) * 1.0, nullif(i % 5, 2), '(,)' FROM generate_series(1, 70) i; ANALYZE
      """)
  }

  /// - Returns: the plan.
  private func check(_ rows: String, _ condition: String) -> String {
    let query = "SELECT count(*), sum(a.v) FROM \(rows)"
    let expected = session.lines(query.replacing("#", with: "(\(condition))::int = 1"))
    #expect(
      expected.count == 2 && session.lines(query.replacing("#", with: condition)) == expected, "\(rows) \(condition)")
    return session.lines("EXPLAIN " + query.replacing("#", with: condition)).joined(separator: "\n")
  }

  @Test(arguments: [
    "a JOIN b ON #", "a LEFT JOIN b ON #", "a RIGHT JOIN b ON #", "a WHERE NOT EXISTS (SELECT FROM b WHERE #)",
  ])
  func areHashed(_ rows: String) {
    for own in ["n", "v", "t", "p"] {
      for condition in ["b.@ IS NOT DISTINCT FROM a.@", "a.@ = b.@ OR b.@ IS NULL AND a.@ IS NULL"] {
        let told = check(rows, condition.replacing("@", with: own))
        #expect(told.contains("Hash Cond") == (own != "p"), "\(told)")
      }
    }
    for other in ["a.n = b.n OR a.n IS NULL", "a.n = b.n OR a.n IS NULL AND b.v IS NULL", "a.n IS DISTINCT FROM b.n"] {
      #expect(!check(rows, other).contains("Hash Cond"))
    }
  }

  @Test func areLookedUp() {
    _ = session.lines(
      "DELETE FROM a WHERE n > 0; INSERT INTO b SELECT generate_series(1, 5000); CREATE INDEX ON b (n); ANALYZE")
    for condition in ["a.n = b.n OR a.n IS NULL AND b.n IS NULL", "a.n = b.n OR b.n = 0"] {
      let told = check("a LEFT JOIN b ON #", condition)
      #expect(!told.contains("Seq Scan on b"), "\(told)")
    }
  }
}
