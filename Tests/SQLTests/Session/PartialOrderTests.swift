import SQL
import Testing

/// An index with the first key of a page's order is enough, also below groups, windows and unions.
@Suite struct PartialOrderTests {
  private let test: TestSQL
  private let session: SQLSession
  private static let ranked = "(SELECT *, row_number() OVER (PARTITION BY meter ORDER BY value, id) n FROM reading) r"

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE reading (id int PRIMARY KEY, meter int, value int, name text);
      INSERT INTO reading SELECT i, nullif(i * 7 % 601, 300), nullif(i % 5, 4), i * 13 % 11 FROM generate_series(1, 12000) i;
      CREATE INDEX ON reading (meter); ANALYZE
      """)
  }

  private func plan(_ query: String) -> String { session.lines("EXPLAIN ANALYZE \(query)").joined(separator: "\n") }

  @Test func aPageReadsFewRows() {
    for (rows, order) in [
      ("meter, value, count(*), max(name) FROM reading GROUP BY 2, 1", "1 DESC, 2"),
      ("meter, name || 'x', sum(value) FROM reading GROUP BY 1, 2", "1, 3 DESC, 2"),
      ("meter, sum(value) FROM reading GROUP BY 1", "1, 2"),
      ("DISTINCT meter, value FROM reading", "1, 2 DESC"),
      ("meter, id, sum(value) OVER (PARTITION BY meter) FROM reading", "1, 2 DESC"),
      ("meter, id, lag(name) OVER (PARTITION BY meter ORDER BY value, id) FROM reading", "1, 2"),
      ("meter, id FROM \(Self.ranked) WHERE n = 1", "1"), ("meter, id FROM \(Self.ranked) WHERE n < 3", "1, 2"),
      ("meter, (SELECT name || id) FROM reading", "1, 2"),
      ("value, meter, name FROM reading WHERE value = 2", "1 DESC, 2, 3"),
      ("meter, sum(value) FROM reading GROUP BY 1 UNION ALL SELECT meter, -id FROM reading", "1, 2 DESC"),
    ] {
      let query = "SELECT \(rows) ORDER BY \(order) LIMIT 8"
      let told = plan(query)
      #expect(told.contains("reading_meter_idx") && !told.contains(/rows=\d{4,} loops/), "\(query)\n\(told)")
      let expected = session.lines("WITH w AS MATERIALIZED (SELECT \(rows)) TABLE w ORDER BY \(order) LIMIT 8")
      #expect(expected.count == 9 && session.lines(query) == expected, "\(query)")
    }
  }

  @Test func groupsThatComeLateAreHashed() {
    let query = "SELECT meter FROM reading GROUP BY 1 HAVING max(meter + 0 * value) > 598 ORDER BY 1 LIMIT 3"
    #expect(plan(query).contains("Second Plan (answered)"), "\(plan(query))")
    #expect(session.lines(query).dropFirst() == ["599", "600"])
    let early = plan(query.replacing("598", with: "1"))
    #expect(!early.contains(/rows=\d{4,} loops/), "\(early)")
  }

  @Test(arguments: ["", "DESC", "NULLS FIRST"])
  func anIndexLeavesOutItsNulls(_ way: String) {
    _ = session.lines("CREATE INDEX ON reading (value \(way)); CREATE INDEX ON reading (name, meter \(way))")
    for query in [
      "min(value), max(value) FROM #", "min(meter), max(meter) FROM # WHERE name = '3'",
      "value FROM # WHERE value IS NOT NULL ORDER BY 1 DESC NULLS LAST LIMIT 2",
      "meter FROM # WHERE name = '3' AND meter IS NOT NULL ORDER BY 1 NULLS FIRST LIMIT 5",
    ] {
      let own = "SELECT " + query.replacing("#", with: "reading")
      let told = plan(own)
      #expect(told.contains(/Index Cond.*IS NOT NULL/) && !told.contains(/Sort|Seq/), "\(told)")
      #expect(session.lines(own) == session.lines("SELECT " + query.replacing("#", with: "(TABLE reading OFFSET 0) r")))
    }
  }

  @Test func whatMayNeedAllRowsReadsThemAsTheyLie() {
    for query in [
      "meter, meter / 2, sum(value) FROM reading GROUP BY 1, 2 ORDER BY 1, 2 LIMIT 400",
      "meter, random() < 0.5, sum(value) FROM reading GROUP BY 1, 2 ORDER BY 1, 2 LIMIT 3",
      "* FROM \(Self.ranked) WHERE n = 30 ORDER BY meter LIMIT 3",
      "*, ntile(2) OVER (ORDER BY meter) FROM reading ORDER BY meter, id LIMIT 3",
    ] {
      let told = plan("SELECT \(query)")
      #expect(told.contains("Seq Scan"), "\(told)")
    }
  }
}
