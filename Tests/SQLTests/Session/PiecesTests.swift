import Platform
import SQL
import Testing

/// A long OR whose arms are bounds of one key is one scan. The oracle is a copy of the table without any key.
@Suite struct PiecesTests {
  private let sql: TestSQL
  private let session: SQLSession

  init() throws {
    sql = try TestSQL()
    session = sql.session()
    let lines = session.lines(
      """
      CREATE TABLE plain AS SELECT i / 40 AS a, (i % 40)::smallint AS b, nullif(i * 7919 % 300, 17) AS c,
        nullif('n' || i % 13, 'n0') AS d, i AS e FROM generate_series(1, 4000) i;
      CREATE TABLE t (LIKE plain, PRIMARY KEY (a, b)); INSERT INTO t SELECT * FROM plain;
      CREATE INDEX t_cd ON t (c DESC, d); CREATE UNIQUE INDEX t_de ON t (d, e); ANALYZE
      """)
    try #require(!lines.contains { $0.hasPrefix("ERROR") }, "\(lines)")
  }

  private func plan(_ query: String) -> String { session.lines("EXPLAIN \(query)").joined(separator: "\n") }
  private static func any(_ count: Int, _ arm: (Int) -> String) -> String {
    "(" + (0..<count).map(arm).joined(separator: " OR ") + ")"
  }
  private static let pairs = "(a, b) IN (" + (0..<12).map { "(\(90 - $0 * 7), \($0))" }.joined(separator: ", ") + ")"

  @Test(arguments: [
    ("SELECT e FROM t WHERE \(pairs) ORDER BY a, b", "Index Scan using t_pkey"),
    ("SELECT e FROM t WHERE \(pairs) ORDER BY a DESC, b DESC LIMIT 3", "Index Scan Backward using t_pkey"),
    ("SELECT c FROM t WHERE d = 'n1' AND \(any(9) { "e BETWEEN \(4 * $0) AND \(4 * $0 + 1)" })", "using t_de"),
    ("SELECT a FROM t WHERE \(any(9) { "c = \($0) AND d = 'n\($0)'" })", "Index Only Scan using t_cd"),
    ("UPDATE t SET c = 1 WHERE \(any(9) { "d = 'n\($0)' AND e = \($0)" })", "Index Scan using t_de"),
    ("DELETE FROM t WHERE \(any(5001) { "a = \($0) AND b = \($0 % 40)" })", "Index Scan using t_pkey"),
  ])
  func isOneScanThatTestsNothing(_ query: String, _ scan: String) {
    let plan = plan(query)
    #expect(plan.contains(scan), "\(plan.prefix(400))")
    #expect(!["Append", "Filter", "Sort"].contains(where: plan.contains), "\(plan.prefix(400))")
  }

  @Test func aBetterKeyWins() {
    #expect(plan("SELECT * FROM t WHERE \(Self.pairs) AND d = 'n1' AND e = 1").contains("using t_de"))
  }

  @Test func aLookupWithFewRowsTestsThem() {
    let arms = Self.any(300) { "e = \($0) AND b = \($0 % 40)" }
    _ = session.lines(
      "CREATE TABLE line AS SELECT e AS id, e, b FROM t; ALTER TABLE line ADD PRIMARY KEY (id, e, b); ANALYZE line")
    let plan = plan("SELECT (SELECT count(*) FROM line WHERE id = t.e AND \(arms)) FROM t")
    #expect(plan.contains("Filter"), "\(plan.prefix(600))")
  }

  @Test func aPageWhoseRowsComeLateTakesTheirIndex() {
    _ = session.lines("CREATE INDEX t_e ON t (e)")
    let arms = Self.any(9) { "a BETWEEN \(12 * $0) AND \(12 * $0 + 10)" }
    #expect(plan("SELECT * FROM t WHERE \(arms) AND e > 3960 ORDER BY a, b LIMIT 1").contains("using t_e"))
  }

  @Test(arguments: [
    ("upper(d) IN (\((0..<10).map { "'N\($0)'" }.joined(separator: ", ")))", "upper(d) = 'N#'"),
    ("c IS NULL OR c IN (0, 1, 2, 3, 4, 5, 6, 7, 8)", "c = #"),
  ])
  func aListProvesAPredicateAsItsOrWould(_ predicate: String, _ arm: String) {
    _ = session.lines("CREATE INDEX part ON t (e) WHERE \(predicate)")
    func uses(_ count: Int) -> Bool {
      plan("SELECT * FROM t WHERE e = 5 AND \(Self.any(count) { arm.replacing("#", with: "\($0)") })").contains(
        "using part")
    }
    #expect(uses(9) && !uses(11))
  }

  private static func condition(_ random: inout SeededRandomness) -> String {
    let kind = random.below(5)
    func number(_ most: Int) -> String {
      random.oneIn(25) ? ["NULL", "70000", "-1"][random.below(3)] : "\(random.below(most))"
    }
    func interval(_ column: String, _ most: Int) -> String {
      let low = random.below(most)
      return
        "\(column) \(random.oneIn(2) ? ">" : ">=") \(low) AND \(column) \(random.oneIn(2) ? "<" : "<=") \(low + random.below(5))"
    }
    func arm() -> String {
      switch (kind, random.below(4)) {
      case (0, 0): "a = \(number(100)) AND b IN (\(number(40)), \(number(40)))"
      case (0, _), (1, 0): "b = \(number(40)) AND a = \(number(8))"
      case (1, 1): "a = \(number(8))"
      case (1, 2): "a = \(number(8)) AND \(interval("b", 40))"
      case (1, _): interval("a", 20)
      case (2, 0): "c IS NULL AND d = 'n\(random.below(13))'"
      case (2, 1): "c = \(number(30)) AND d \(["IS NULL", "> 'n5'", "= 'n2'"][random.below(3)])"
      case (2, _): interval("c", 30)
      case (3, 0): "d IS NULL AND e = \(13 * random.below(9))"
      case (3, _): "d = 'n\(random.below(3))' AND e = \(number(30))"
      default: interval("e", 200)
      }
    }
    let others = ["true", "true", "e % 2 = 0", "a = 3", "a > 2", "a IN (3, 4)", "b < 20", "d = 'n1'", "c <= 12"]
    return (kind == 4 ? "d = 'n1' AND " : "") + any(9 + random.below(12)) { _ in arm() } + " AND "
      + others[random.below(others.count)]
  }

  @Test(arguments: [1, 2] as [UInt64])
  func findsWhatTheWholeTableHas(_ seed: UInt64) {
    var random = SeededRandomness(seed: seed)
    var byPieces = 0
    for round in 0..<60 {
      let condition = Self.condition(&random)
      let order = ["a, b", "a DESC, b DESC", "c DESC, d, e", "c, d DESC, e LIMIT 7", "d, e LIMIT 5"][random.below(5)]
      let query = "SELECT \(random.oneIn(2) ? "*" : "a, b") FROM t WHERE \(condition) ORDER BY \(order)"
      let found = session.lines(query)
      #expect(!found[0].hasPrefix("ERROR"))
      #expect(found == session.lines(query.replacing("FROM t", with: "FROM plain")), "seed \(seed), \(round): \(query)")
      if session.lines("EXPLAIN \(query)").contains(where: { $0.contains("Index Cond") && $0.contains(" OR ") }) {
        byPieces += 1
      }
    }
    #expect(byPieces > 30)
  }

  @Test func parametersAndOuterRowsGiveTheirOwn() {
    let arms = Self.any(9) { "a = $1 + \($0) AND b = $2 - \($0)" }
    _ = session.lines("PREPARE keyed (int, int) AS SELECT sum(e) FROM t WHERE \(arms)")
    _ = session.lines("PREPARE plain (int, int) AS SELECT sum(e) FROM plain WHERE \(arms)")
    for values in ["1, 30", "95, 5", "NULL, 3", "7, 44"] {
      #expect(session.lines("EXECUTE keyed (\(values))") == session.lines("EXECUTE plain (\(values))"))
    }
    // So many lookups would turn to a hash table of all rows, by the column that the filter compares.
    let intervals = Self.any(9) { "a > \(2 * $0) AND a <= \(2 * $0 + 1)" }
    let query = "SELECT sum((SELECT sum(e) FROM t WHERE \(intervals) AND b = n)) FROM generate_series(1, 300) n"
    #expect(plan(query).contains("Index Cond"))
    #expect(session.lines(query) == session.lines(query.replacing("FROM t", with: "FROM plain")))
  }

  @Test(arguments: [
    ("e", "#"), ("b", "#::bigint"), ("upper(d)", "'N#'"), ("d::varchar", "'n#'"), ("d::char(5)", "'n# '"),
    ("c / 2.0", "#.50"), ("c::float8", "#"), ("ARRAY[c]", "'{#}'"), ("date '2020-01-01' + c", "'2020-01-1#'"),
  ])
  func equalitiesOfOneThingAreAList(_ subject: String, _ value: String) {
    let arms = Self.any(10) { "\(subject) = \(value.replacing("#", with: "\($0)"))" }
    let query = "SELECT count(*), sum(e) FROM t WHERE \(arms)"
    let expected = session.lines("SELECT count(*), sum(e) FROM plain WHERE \(arms)::int = 1")
    #expect(expected.count == 2 && !expected[1].hasPrefix("0") && session.lines(query) == expected)
    #expect(!plan(query).contains(" OR "))
  }

  @Test func policiesHold() {
    _ = session.lines(
      """
      CREATE ROLE reader; GRANT SELECT ON t TO reader; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
      CREATE POLICY odd ON t USING (e % 2 = 1 AND a < 80)
      """)
    let expected = session.lines("SELECT e FROM plain WHERE \(Self.pairs) AND e % 2 = 1 AND a < 80 ORDER BY e")
    _ = session.lines("SET ROLE reader")
    #expect(session.lines("SELECT e FROM t WHERE \(Self.pairs) AND 1 / (e % 2) = 1 ORDER BY e") == expected)
    #expect(expected.count == 6)
  }

  /// Each transaction reads, and then writes a key between the other's pieces, or within one.
  @Test(arguments: [(3, false), (4, true)])
  func onlyThePiecesCountAsRead(_ a: Int, _ conflicts: Bool) {
    let other = sql.session()
    let read =
      "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT sum(e) FROM t WHERE \(Self.any(9) { "a = \(2 * $0) AND b > 30" })"
    var lines = session.lines(read) + other.lines(read)
    lines +=
      session.lines("INSERT INTO t VALUES (\(a), 50); COMMIT") + other.lines("INSERT INTO t VALUES (\(a), 51); COMMIT")
    #expect(lines.contains { $0.hasPrefix("ERROR 40001") } == conflicts, "\(lines)")
  }
}
