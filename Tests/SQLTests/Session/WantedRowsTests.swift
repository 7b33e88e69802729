import Platform
import SQL
import Testing

/// A table of WITH that is read several times is computed for what its readers ask, and nobody can tell but by EXPLAIN.
@Suite struct WantedRowsTests {
  private let session: SQLSession
  private static let yearly = "SELECT shop, year, sum(amount) total FROM sale GROUP BY 1, 2"
  private static let pair = "SELECT * FROM w a JOIN w b USING (shop) WHERE a.year = 2024 AND b.year = 2023"

  init() throws {
    session = try TestSQL().session()
    let lines = session.lines(
      """
      CREATE TABLE sale AS SELECT i % 3 shop, nullif(2006 + i % 22, 2027) AS year, i amount, date '2020-01-01' + i * 9 AS day,
        CASE WHEN i % 2 = 0 THEN (2020 + i % 7)::text ELSE 'none' END code FROM generate_series(1, 990) i;
      CREATE TABLE valid AS SELECT amount FROM sale WHERE code <> 'none'; ANALYZE
      """)
    try #require(!lines.contains { $0.hasPrefix("ERROR") }, "\(lines)")
  }

  /// Whether the table has fewer rows than all; the answer is the same.
  private func isNarrowed(_ table: String, _ query: String) throws -> Bool {
    let (own, whole) = ("WITH w AS (\(table)) \(query)", "WITH w AS MATERIALIZED (\(table)) \(query)")
    let answer = session.lines(own)
    #expect(answer.sorted() == session.lines(whole).sorted() && !answer[0].hasPrefix("ERROR"), "\(own): \(answer)")
    let plans = [own, whole].map { text in
      let table = session.lines("EXPLAIN (COSTS off) \(text)").drop { !$0.hasSuffix("CTE w") }
      return table.filter { $0.contains("Filter") }.joined().count
    }
    return plans[0] > plans[1]
  }

  @Test(arguments: [
    (pair, true),
    ("SELECT * FROM w a LEFT JOIN w b ON a.shop = b.shop AND b.year = 2023 WHERE a.year IN (2024, 2025)", true),
    ("SELECT * FROM w a FULL JOIN w b USING (shop) WHERE a.year > 2023 AND 2007 >= b.year", true),
    ("SELECT * FROM w a JOIN w b USING (shop) WHERE a.year > 2023 AND b.year <= 2023", false),
    ("SELECT total, (SELECT max(total) FROM w WHERE year = 2020 + 1) FROM w WHERE year BETWEEN 2023 AND 2024", true),
    ("SELECT * FROM w WHERE year = 2020 UNION ALL SELECT * FROM w WHERE shop = 1 AND year = 2020", true),
    ("SELECT * FROM w a LEFT JOIN w b ON a.year = 2024 AND b.year = 2023", false),
    ("SELECT * FROM w a FULL JOIN w b ON a.shop = b.shop AND a.year = 2024 AND b.year = 2023", false),
    ("SELECT * FROM w a JOIN w b USING (shop) WHERE a.year = 2024 AND (b.year = 2023 OR b.year IS NULL)", false),
    ("SELECT * FROM w a JOIN w b USING (shop) WHERE a.year = 2024 AND b.shop = 1", false),
    ("SELECT total, (SELECT max(total) FROM w) FROM w WHERE year = 2024", false),
    ("SELECT * FROM w a, (SELECT * FROM w ORDER BY total LIMIT 5) b WHERE a.year = 2024 AND b.year = 2023", false),
  ])
  func allReadersMustAsk(_ query: String, _ isExpected: Bool) throws {
    #expect(try isNarrowed(Self.yearly, query) == isExpected)
  }

  @Test(arguments: [
    ("SELECT shop, extract(year FROM day) AS year, count(*) FROM sale GROUP BY 1, 2", true),
    ("SELECT shop, year, count(*) FROM sale JOIN valid USING (amount) WHERE code LIKE '2%' GROUP BY 1, 2", true),
    ("SELECT shop, year, count(*) FROM sale JOIN valid USING (amount) WHERE 1 / amount < 2 GROUP BY 1, 2", false),
    ("SELECT shop, year FROM sale JOIN valid USING (amount) GROUP BY 1, 2 HAVING 1 / count(*) < 2", true),
    ("SELECT shop, year FROM sale JOIN valid USING (amount) GROUP BY 1, 2 HAVING 1 / year < 2", false),
    ("SELECT shop, year, sum(n) FROM (SELECT *, amount n FROM sale) s JOIN valid USING (amount) GROUP BY 1, 2", true),
    (
      "SELECT shop, year, sum(n) FROM (SELECT *, 1 / amount n FROM sale) s JOIN valid USING (amount) GROUP BY 1, 2",
      false
    ),
    ("SELECT shop, year, 1 FROM sale UNION ALL SELECT 0, amount + 2000, 2 FROM valid", false),
    ("SELECT shop, year, 1 FROM sale UNION SELECT shop, 2000, 2 FROM sale", true),
    ("SELECT shop, year, sum(sum(amount)) OVER (ORDER BY year, shop) FROM sale GROUP BY 1, 2", false),
    ("SELECT shop, year, count(*) FROM sale GROUP BY ROLLUP (1, 2)", true),
    ("SELECT shop, year FROM sale ORDER BY amount LIMIT 20", false),
    ("SELECT shop, code::int AS year FROM sale JOIN valid USING (amount)", false),
    ("SELECT shop, code::int AS year, count(*) FROM sale JOIN valid USING (amount) GROUP BY 1, 2", false),
    ("SELECT shop, year FROM sale WHERE random() < 2", false),
  ])
  func nothingMoreFailsOrHappens(_ table: String, _ isExpected: Bool) throws {
    #expect(try isNarrowed(table, Self.pair) == isExpected)
  }

  @Test func aPartOfATimeIsComputedOnce() throws {
    let monthly = "SELECT shop, date_trunc('month', day) AS month, count(*) FROM sale GROUP BY 1, 2"
    let query = "SELECT * FROM w a JOIN w b USING (shop) WHERE a.month = '2024-01-01' AND b.month "
    #expect(try isNarrowed(monthly, query + "IN ('2023-01-01', '2022-01-01')"))
    #expect(try !isNarrowed(monthly, query + "BETWEEN '2023-01-01' AND '2023-03-01'"))
  }

  @Test func parametersAreThoseOfEachExecution() {
    let query = "SELECT count(*) FROM w a JOIN w b USING (shop) WHERE a.year = $1 AND b.year < $2"
    _ = session.lines("PREPARE p (int, int) AS WITH w AS (\(Self.yearly)) \(query)")
    for year in 2020...2025 { #expect(session.lines("EXECUTE p (\(year), \(year))")[1] == "\(3 * (year - 2006))") }
  }

  @Test(arguments: 0..<4 as Range<UInt64>)
  func joinsMadeByChanceAnswerAlike(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    func one(_ choices: [String]) -> String { choices[random.below(choices.count)] }
    func conditions(_ readers: [String]) -> String {
      let tests = ["= 2021", "= 2024", "> 2023", "< 2008", "IN (2020, 2021)", "IS NULL", "IS DISTINCT FROM 2021"]
      return readers.map { random.below(3) == 0 ? "true" : "\($0).year \(one(tests))" }.joined(separator: " AND ")
    }
    let kinds = ["JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"]
    var narrowed = 0
    for _ in 0..<40 {
      let inner = "(w b \(one(kinds)) w c ON b.shop = c.shop AND \(conditions(["b", "c"])))"
      let query = """
        SELECT * FROM w a \(one(kinds)) \(inner) ON a.shop = b.shop AND \(conditions(["a", "b", "c"]))
        WHERE \(conditions(["a", "b", "c"]))
        """
      if try isNarrowed(Self.yearly, query) { narrowed += 1 }
    }
    #expect(narrowed >= 5, "seed \(seed)")
  }
}
