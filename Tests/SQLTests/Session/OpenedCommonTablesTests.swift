import SQL
import Testing

/// A table of WITH that is read once is joined as its query would be.
@Suite struct OpenedCommonTablesTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE shop (id int PRIMARY KEY, code text); CREATE TABLE sale (id int PRIMARY KEY, shop int); CREATE INDEX ON sale (shop);
      INSERT INTO shop SELECT i, CASE WHEN i % 2 = 0 THEN i::text ELSE 'x' END FROM generate_series(1, 200) i;
      INSERT INTO sale SELECT i, nullif(i % 150, 4) FROM generate_series(1, 3000) i; ANALYZE
      """)
  }

  @Test func thePlanIsThatOfItsTables() {
    for query in [
      "SELECT p.id, count(*) FROM shop p JOIN sale s ON s.shop = p.id GROUP BY 1 ORDER BY 1 DESC LIMIT 2",
      "SELECT count(*) FROM sale s WHERE shop IN (SELECT id FROM shop p WHERE code = '2')",
      "SELECT s.* FROM sale s LEFT JOIN shop p ON p.id IN (s.shop)",
    ] {
      let plans = ["", "WITH raw AS (TABLE shop), shop AS (TABLE raw), sale AS (TABLE sale)"].map { with in
        session.lines("EXPLAIN (COSTS OFF) \(with) \(query)").map { $0.replacing(/\ [ps]$/, with: "") }
      }
      #expect(plans[0] == plans[1] && plans[0].count > 1)
    }
  }

  @Test func aLongChainIsPlanned() {
    let chain = (1...40).map { "c\($0) AS (SELECT id FROM c\($0 - 1) WHERE id <> \($0))" }.joined(separator: ", ")
    #expect(
      session.lines("WITH c0 AS (TABLE shop), \(chain) SELECT count(*) FROM c40 JOIN sale USING (id)").last == "160")
  }

  @Test func theRowsAreThoseOfOneThatIsKept() {
    let with =
      "WITH p AS # (SELECT *, id again FROM shop WHERE code ~ '^[0-9]'), s AS # (SELECT shop, 1 one FROM sale WHERE id < 300)"
    for query in [
      "count(*) FROM p JOIN s ON shop = id WHERE code::int > 5",
      "count(one), count(shop), sum(again) FROM p FULL JOIN s ON shop = id",
      "count(one) FROM p LEFT JOIN s ON shop = id AND (SELECT again > 9)",
      "sum(n) FROM p, LATERAL (SELECT count(*) n FROM s WHERE shop = id) x",
      "count(*) FROM p, s WHERE shop = id AND (SELECT again + one > 9)",
      "id, again, count(*) FROM p, s WHERE shop = id AND id < 5 GROUP BY CUBE (1, 2) ORDER BY 1, 2",
      "sum((WITH o AS # (SELECT again, id FROM shop) SELECT count(o.again) FROM s LEFT JOIN o ON o.id = shop)) FROM p WHERE id < 5",
    ] {
      let answers = ["", "MATERIALIZED"].map { session.lines("\(with) SELECT \(query)".replacing("#", with: $0)) }
      #expect(answers[0] == answers[1] && !answers[0].joined().contains("ERROR"), "\(query)")
    }
  }
}
