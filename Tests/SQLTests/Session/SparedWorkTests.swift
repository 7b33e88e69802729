import SQL
import Testing

/// What a plan has and need not run, or not for each row.
@Suite struct SparedWorkTests {
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE buyer (id int PRIMARY KEY, city int);
      CREATE TABLE sale (id int PRIMARY KEY, buyer int, total int);
      INSERT INTO buyer SELECT i, i % 50 FROM generate_series(1, 2000) i;
      INSERT INTO sale SELECT i, nullif(i * 7919 % 2100, 0), i % 13 FROM generate_series(1, 20000) i;
      CREATE INDEX ON sale (total); ANALYZE
      """)
  }

  private func analyzed(_ query: String) -> String {
    session.lines("EXPLAIN (ANALYZE, COSTS off, TIMING off) \(query)").joined(separator: "\n")
  }

  @Test func aHashJoinReadsNoCostlySideForNoRows() {
    let query =
      "SELECT id FROM buyer WHERE id < 4 AND city = $1 AND id IN (SELECT buyer FROM sale GROUP BY id ORDER BY id LIMIT 9000)"
    _ = session.lines("PREPARE q AS \(query)")
    let plan = analyzed(query.replacing("$1", with: "7"))
    #expect(plan.contains("Hash") && plan.contains(/on sale.*never executed/), "\(plan)")
    #expect(session.lines("EXECUTE q (7)") == ["id"])
    #expect(session.lines("EXECUTE q (2)") == ["id", "2"])
  }

  @Test func aLoopEndsWhenItsKeptSideIsEmpty() {
    let query = "SELECT count(*) FROM sale WHERE buyer IN (SELECT id FROM buyer WHERE id = 7 AND city ="
    let plan = analyzed("\(query) 8)")
    #expect(plan.contains(/on sale.*(rows=[01] |never executed)/), "\(plan)")
    let counted = session.lines("SELECT count(*) FROM sale WHERE buyer = 7")[1]
    #expect(session.lines("SELECT (\(query) n)) FROM generate_series(6, 8) n") == ["count", "0", counted, "0"])
  }

  @Test func aLoopGoesOnForWhatIsVolatile() {
    _ = session.lines(
      "CREATE SEQUENCE n; SELECT FROM (SELECT nextval('n') FROM sale) s, (SELECT FROM buyer WHERE id = 7 AND city = 8) b"
    )
    #expect(session.lines("SELECT last_value FROM n") == ["last_value", "20000"])
  }

  /// The second side of the join is the same each time, the first has rows only at times.
  @Test(arguments: ["JOIN", "LEFT JOIN", "RIGHT JOIN"])
  func aJoinThatWasSparedHasAllItsRowsLater(_ join: String) {
    let joined = "(SELECT * FROM buyer WHERE id BETWEEN n AND n + 2 AND n % 2 = 0) b \(join) totals ON b.id = sum"
    let query = """
      WITH totals AS MATERIALIZED (SELECT sum(total) FROM sale GROUP BY buyer)
      SELECT (SELECT count(*) FROM \(joined)) FROM
      """
    let each = (51...56).flatMap { session.lines("\(query) (SELECT \($0)) s (n)").dropFirst() }
    #expect(each.allSatisfy { Int($0) != nil } && each.contains { $0 != "0" })
    #expect(Array(session.lines("\(query) generate_series(51, 56) n").dropFirst()) == each)
  }

  @Test(arguments: ["JOIN", "LEFT JOIN"])
  func aCursorLooksUpWhatItHashesLater(_ join: String) {
    let query = "SELECT s.id, b.city FROM sale s \(join) buyer b ON b.id = s.buyer ORDER BY s.id"
    let plan = analyzed("DECLARE c CURSOR FOR \(query)")
    #expect(plan.contains("Nested Loop") && plan.contains("Hashed Rows: 2000"), "\(plan)")
    _ = session.lines("BEGIN; DECLARE c CURSOR FOR \(query)")
    let isSame = session.lines("FETCH ALL c") == session.lines(query)
    #expect(isSame)
  }

  /// All documents have one size, and come to lie where the one before did.
  @Test(arguments: [
    "SELECT sum(($1 ->> id::text)::int) FROM buyer",
    "SELECT sum(($1 ->> id::text)::int) FROM buyer WHERE $1 ? id::text",
    "SELECT sum((coalesce($1, '{}') ->> id::text)::int) FROM buyer",
    "SELECT sum(jsonb_extract_path_text($1, id::text)::int) FROM buyer",
    "SELECT sum(((SELECT $1) ->> id::text)::int) FROM buyer",
    "SELECT sum((jsonb_build_object('in', $1) -> 'in' ->> id::text)::int) FROM buyer",
    "SELECT sum((known ->> id::text)::int) FROM buyer, (SELECT jsonb_agg($1) -> 0 AS known) k",
    "SELECT sum((body -> 0 ->> id::text)::int) FROM buyer, (SELECT jsonb_agg($1) AS body) k",
  ])
  func aRepeatedDocumentIsNotTakenForTheOneBefore(_ query: String) {
    _ = session.lines("BEGIN; PREPARE q (jsonb) AS \(query)")
    for first in [100, 100, 1800, 200, 1700] {
      // One value is longer than the others, so the places of the members differ.
      let members = (0..<200).map { (name: 1000 + $0, value: $0 == first % 197 ? 1_000_000 : first + 1000 + $0) }
      let document = members.map { "\"\($0.name)\": \($0.value)" }.joined(separator: ", ")
      let sum = members.reduce(0) { $0 + $1.value }
      #expect(session.lines("EXECUTE q ('{\(document)}')").contains("\(sum)"))
    }
  }
}
