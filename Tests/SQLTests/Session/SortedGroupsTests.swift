import SQL
import Testing

/// Groups that are made along an order are those that hashing makes, and a page of them reads little.
@Suite struct SortedGroupsTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE sale (id int PRIMARY KEY, shop int, kind text, n numeric, note text);
      INSERT INTO sale SELECT i, nullif(i * 37 % 301, 7), repeat('k', nullif(i % 5, 3) * 9), i % 11 / 4.0, md5(i::text)
      FROM generate_series(1, 12000) i;
      CREATE INDEX ON sale (shop, kind); CREATE TABLE old_sale (LIKE sale INCLUDING ALL);
      INSERT INTO old_sale SELECT id * 2, shop, kind, n, note FROM sale WHERE id % 3 = 0 UNION ALL TABLE sale
      ON CONFLICT DO NOTHING; ANALYZE
      """)
  }

  private func plan(_ query: String) -> String {
    session.lines("EXPLAIN (ANALYZE, TIMING OFF, COSTS OFF) \(query)").joined(separator: "\n")
  }

  private func mostRows(_ query: String) -> Int {
    plan(query).matches(of: /rows=(\d+) loops=(\d+)/).map { Int($0.1)! * Int($0.2)! }.max() ?? .max
  }

  /// - Parameter end: what is asked of the rows, which are all computed first for the comparison.
  private func compare(_ rows: String, _ end: String) {
    let expected = session.lines("WITH x AS MATERIALIZED (\(rows)) SELECT * FROM x \(end)")
    let isSame = session.lines("SELECT * FROM (\(rows)) x \(end)") == expected
    #expect(isSame && !expected[0].hasPrefix("ERROR"), "\(rows) \(end): \(expected.prefix(2))")
  }

  /// A join writes its outer row once for all partners, while the keys beside it grow and shrink.
  @Test(arguments: [17, 3000, 70_000]) func aJoinsOuterRowOutlastsTheGroups(length: Int) {
    _ = session.lines(
      """
      CREATE TABLE owner (id int PRIMARY KEY, name text, about json); CREATE TABLE label (label text PRIMARY KEY);
      INSERT INTO owner SELECT i, repeat('n', \(length)), to_json(repeat('a', \(length))) FROM generate_series(1, 9) i;
      INSERT INTO label SELECT 'x' || i || repeat('x', i * 7 % 60) FROM generate_series(1, 3000) i; ANALYZE
      """)
    let query = """
      SELECT md5(name || about) FROM owner o, label WHERE o.id = 7 AND label > left(name, 1)
      GROUP BY label, o.id ORDER BY label LIMIT 90
      """
    let expected = session.lines("SELECT md5(name || about) FROM owner WHERE id = 7")[1]
    #expect(plan(query).contains(/GroupAggregate.*\n.*\n.*Nested Loop.*\n.*on owner/), "\(plan(query))")
    #expect(session.lines(query).dropFirst() == Array(repeating: expected, count: 90)[...])
  }

  private static let totals = """
    shop, kind, grouping(shop, kind) g, count(*), sum(n), min(note), count(DISTINCT n) d,
    md5(string_agg(note, '' ORDER BY id)), percentile_disc(0.5) WITHIN GROUP (ORDER BY id), count(*) FILTER (WHERE n > 1) f
    """

  @Test(arguments: [
    "ROLLUP (shop, kind)", "shop, ROLLUP (kind)", "ROLLUP ((shop, kind))", "ROLLUP (shop, shop, kind)",
    "GROUPING SETS ((), (kind, shop), (), (shop))",
  ])
  func aPageOfTotalsReadsLittle(_ sets: String) {
    let rows = "SELECT \(Self.totals) FROM sale GROUP BY \(sets)"
    for order in ["1, 2, 3", "1, 2 NULLS FIRST, 3", "1, 4 DESC, 2, 3", "1 DESC, 2, 3", "2, 1, 3"] {
      compare(rows, "ORDER BY \(order) LIMIT 14")
    }
    for end in ["ORDER BY 1, 2 LIMIT 14", "ORDER BY 1, 4 DESC LIMIT 14"] {
      #expect(mostRows("\(rows) \(end)") <= 400, "\(plan("\(rows) \(end)"))")
    }
  }

  @Test(arguments: ["true", "id < 0", "id = 5", "shop IS NULL"], ["4MB", "64kB"])
  func totalsAreGivenToTheLast(_ condition: String, _ memory: String) {
    _ = session.lines("SET work_mem = '\(memory)'")
    for sets in ["ROLLUP (shop, kind)", "shop, ROLLUP (kind)", "GROUPING SETS ((shop, kind), (), ())"] {
      let rows = """
        SELECT \(Self.totals) FROM (SELECT * FROM sale WHERE \(condition) ORDER BY shop, kind) s GROUP BY \(sets)
        """
      compare(rows, "ORDER BY 1, 2, 3 LIMIT 5000")
      #expect(plan("\(rows) ORDER BY 1, 2 LIMIT 5000").contains("GroupAggregate"), "\(rows)")
    }
  }

  @Test func totalsHaveNoOrderThatTheirNullsBreak() {
    compare("SELECT shop a, shop b, count(*) FROM sale GROUP BY ROLLUP (1, 2)", "ORDER BY 2, 1, 3 LIMIT 9")
    compare("SELECT shop, kind, count(*) FROM sale GROUP BY CUBE (1, 2)", "ORDER BY 1, 2, 3 LIMIT 9")
    compare("SELECT id, count(*) FROM sale GROUP BY ROLLUP (1)", "ORDER BY 1 DESC LIMIT 9")
    compare("SELECT id, count(*) FROM sale GROUP BY ROLLUP (1)", "ORDER BY 1 NULLS FIRST LIMIT 9")
    compare("SELECT shop, kind, count(*) FROM sale WHERE shop = 3 GROUP BY ROLLUP (1, 2)", "ORDER BY 2, 1, 3 LIMIT 9")
  }

  @Test func totalsBeginAnewForEachRowAround() {
    let rows = "SELECT kind, count(*) c FROM sale WHERE shop = s GROUP BY ROLLUP (kind)"
    let query = "SELECT s, x.* FROM generate_series(5, 9) s, LATERAL (# ORDER BY 1, 2 LIMIT s - 3) x ORDER BY 1, 2, 3"
    let expected = session.lines(query.replacing("#", with: "WITH w AS MATERIALIZED (\(rows)) TABLE w"))
    #expect(expected.count > 12 && session.lines(query.replacing("#", with: rows)) == expected)
  }

  @Test(arguments: ["ROLLUP (shop, kind)", "shop, ROLLUP (kind)", "CUBE (shop, kind)", "GROUPING SETS (shop, kind)"])
  func aConditionOnTotalsChoosesRowsWhereItCan(_ sets: String) {
    let rows = "SELECT \(Self.totals) FROM sale GROUP BY \(sets)"
    for condition in [
      "shop = 3", "shop IS NULL", "shop = 3 AND kind > 'k'", "shop = 3 OR kind = ''", "coalesce(shop, 3) = 3",
      "shop = 3 AND kind IS NULL", "kind = '' AND count > 8",
    ] { compare(rows, "WHERE \(condition) ORDER BY 1, 2, 3") }
    let query = "SELECT * FROM (\(rows)) x WHERE shop = 3"
    #expect(sets.hasPrefix("GROUPING") || mostRows(query) <= 40, "\(plan(query))")
  }

  @Test(arguments: ["id, note", "id, shop, 'new'", "shop", "shop, kind", "id, n + 1"])
  func aPageOfAUnionReadsLittle(_ columns: String) {
    let rows = "SELECT \(columns) FROM sale UNION SELECT \(columns) FROM old_sale"
    let places = 1...columns.split(separator: ",").count
    for direction in ["", " DESC", " NULLS FIRST"] {
      for condition in ["", "WHERE x IS NOT NULL"] {
        compare(rows, "\(condition) ORDER BY \(places.map { "\($0)\(direction)" }.joined(separator: ", ")) LIMIT 25")
      }
    }
    compare(rows, "ORDER BY 1 DESC, \(places.reversed().map(String.init).joined(separator: ", ")) LIMIT 25")
    for order in ["1", "1 DESC"] {
      #expect(mostRows("\(rows) ORDER BY \(order) LIMIT 5") <= 400, "\(plan("\(rows) ORDER BY \(order) LIMIT 5"))")
    }
  }

  @Test func aMergedUnionHasEachRowOnce() {
    let rows = """
      SELECT shop, kind FROM sale UNION ALL SELECT shop, kind FROM old_sale UNION SELECT 1, '' UNION VALUES (2, 'a'), (2, 'a')
      """
    for end in ["ORDER BY 1, 2 LIMIT 20", "WHERE shop > 298 OR shop IS NULL ORDER BY 1, 2 LIMIT 20"] {
      compare(rows, end)
    }
    #expect(
      plan("\(rows) ORDER BY 1, 2 LIMIT 20").contains("Merge Append"), "\(plan("\(rows) ORDER BY 1, 2 LIMIT 20"))")
  }
}
