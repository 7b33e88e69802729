import SQL
import Testing

/// A merge join gives the rows that hashing and lookups give.
@Suite struct MergeJoinTests {
  private let session: SQLSession
  private let test: TestSQL

  init() throws {
    test = try TestSQL()
    session = test.session()
    for (table, step) in [("a", 7), ("b", 11)] {
      _ = session.lines(
        """
        CREATE TABLE \(table) (id int PRIMARY KEY, k int, n numeric, t text, v text);
        INSERT INTO \(table) SELECT i, CASE WHEN i % 50 > 0 THEN i * i % (1290 + \(step)) END, round(i * 3 / 4, \(step) % 3),
          nullif(left(md5(i::text), 3), 'c4c'), md5((i * \(step))::text)
        FROM generate_series(\(step) / 10, 1500 + \(step)) i WHERE i % \(step) > 0
        """)
    }
    _ = session.lines(
      """
      CREATE TABLE line (id int, place int, v text, PRIMARY KEY (id, place));
      INSERT INTO line SELECT i / 3, i, md5(i::text) FROM generate_series(1, 4000) i WHERE i % 17 > 3; ANALYZE
      """)
  }

  private func isMerged(_ query: String) -> Bool {
    session.lines("EXPLAIN \(query)").contains { $0.contains("Merge Cond") }
  }

  private func compare(_ query: String, isOrdered: Bool = false) {
    func rows(merging: Bool) -> [String] {
      _ = session.lines("BEGIN; SET enable_mergejoin = \(merging)")
      defer { _ = session.lines("ROLLBACK") }
      #expect(isMerged(query) == merging, "\(query)")
      return isOrdered ? session.lines(query) : session.lines(query).sorted()
    }
    let expected = rows(merging: false)
    let isSame = rows(merging: true) == expected
    #expect(isSame && expected.count > 3, "\(query): \(expected.prefix(2))")
  }

  @Test(arguments: ["id", "k", "k DESC", "t NULLS FIRST", "n", "n DESC, t"])
  func everyKind(_ order: String) {
    let keys = order.split(separator: ", ").map { $0.prefix { $0 != " " } }
    let (x, y) = ("(SELECT * FROM a ORDER BY \(order) OFFSET 0) x", "(SELECT * FROM b ORDER BY \(order) OFFSET 0) y")
    for rest in ["", " AND ascii(x.v) % 2 <> ascii(y.v) % 3"] {
      let on = keys.map { "x.\($0) = y.\($0)" }.joined(separator: " AND ") + rest
      for kind in ["", "LEFT", "FULL"] {
        compare("SELECT * FROM \(x) \(kind) JOIN \(y) ON \(on) ORDER BY x.\(order.replacing(", ", with: ", x."))")
      }
      for test in ["", "NOT"] { compare("SELECT * FROM \(x) WHERE \(test) EXISTS (SELECT FROM \(y) WHERE \(on))") }
    }
  }

  @Test(arguments: [
    "SELECT * FROM a FULL JOIN b USING (id) ORDER BY id LIMIT 40",
    "SELECT * FROM a FULL JOIN b USING (id) ORDER BY id DESC LIMIT 40",
    "SELECT * FROM a FULL JOIN b USING (id) FULL JOIN line USING (id) ORDER BY id, line.v LIMIT 90",
    "SELECT * FROM a JOIN line USING (id) LEFT JOIN b ON b.id = line.id ORDER BY a.id, line.v",
    "SELECT a.id, a.v, count(line.v), max(line.v || a.t) FROM a LEFT JOIN line USING (id) GROUP BY a.id ORDER BY 1",
    "SELECT a.v, line.v, count(*) OVER (PARTITION BY a.id) FROM a LEFT JOIN line USING (id) ORDER BY 1, 2",
    "SELECT * FROM a FULL JOIN (SELECT id, max(v) FROM line GROUP BY id) s USING (id) ORDER BY id",
    "SELECT * FROM a FULL JOIN (SELECT * FROM b, LATERAL generate_series(0, b.id % 3) g) s USING (id) ORDER BY id, g",
    "SELECT * FROM a LEFT JOIN (SELECT * FROM b, LATERAL (VALUES (k), (-k)) l (g) OFFSET 0) s USING (id) ORDER BY id, g",
    "SELECT i, (SELECT max(v) FROM (SELECT a.v || b.v AS v FROM a FULL JOIN b USING (id) ORDER BY id LIMIT i) s) FROM generate_series(1, 30) i",
  ])
  func underOtherOperators(_ query: String) { compare(query, isOrdered: true) }

  @Test(arguments: [
    "UPDATE line SET v = a.v || line.v FROM a WHERE a.id = line.id RETURNING *",
    "UPDATE a SET id = a.id + 5000 FROM b WHERE a.id = b.id RETURNING *",
    "UPDATE a SET k = k + 1 FROM line WHERE a.id = line.id RETURNING a.*",
    "DELETE FROM line WHERE NOT EXISTS (SELECT FROM a WHERE a.id = line.id) RETURNING *",
    "SELECT * FROM a JOIN line USING (id) FOR UPDATE",
  ])
  func underWrites(_ statement: String) { compare(statement) }

  @Test func aGroupMayOutgrowMemory() {
    _ = session.lines(
      "INSERT INTO line SELECT 40, -i, repeat(md5(i::text), 9) FROM generate_series(1, 900) i; SET work_mem = '64kB'")
    compare(
      "SELECT * FROM (SELECT * FROM line WHERE place > 0) x FULL JOIN line y ON x.id = y.id AND ascii(x.v) % 5 * ascii(y.v) % 2 = 1"
    )
  }

  @Test func onlyTheMergedKeyIsInOrder() {
    let keys = session.lines("SELECT coalesce(a.id, b.k) FROM a FULL JOIN b ON a.id = b.id AND a.id = b.k ORDER BY 1")
      .compactMap { Int($0) }
    let isSorted = keys == keys.sorted()
    #expect(isSorted && keys.count > 2000)
  }

  @Test func largeGroupsAreNotTriedPairByPair() {
    _ = session.lines(
      "CREATE TABLE g (tenant int, id int, PRIMARY KEY (tenant, id)); INSERT INTO g SELECT id % 2, place FROM line; ANALYZE"
    )
    #expect(!isMerged("SELECT * FROM g JOIN g h ON g.tenant = h.tenant AND h.id IN (g.id + 1, g.id + 2) ORDER BY 1, 2"))
  }

  @Test(arguments: ["", "JOIN b ON b.id = s.k ORDER BY s.k"]) func aLimitIsPassedThroughAnOffset(_ rest: String) {
    _ = session.lines("CREATE INDEX ON a (k)")
    let query = "SELECT * FROM (SELECT k, max(v) FROM a GROUP BY k ORDER BY k OFFSET 2) s \(rest)"
    #expect(!session.lines("EXPLAIN \(query) LIMIT 3").contains { $0.contains("HashAggregate") })
    #expect(session.lines("\(query) LIMIT 3") == Array(session.lines(query).prefix(4)))
  }

  @Test func firstRowsAreNotWaitedFor() {
    let late = "(SELECT * FROM a WHERE 1 / (id - 1401) < 9 OR id > 0)"
    #expect(session.lines("SELECT id FROM b FULL JOIN \(late) a USING (id) ORDER BY id LIMIT 2") == ["id", "1", "2"])
  }

  @Test(arguments: [
    "SELECT * FROM a JOIN line USING (id) WHERE a.id > 100 ORDER BY a.id LIMIT 10",
    "SELECT * FROM a JOIN line USING (id) WHERE a.v < '1'",
    "SELECT * FROM line x JOIN line y ON x.id = y.id AND x.v = y.v",
    "SELECT * FROM line x JOIN line y ON x.id = y.id AND x.v < y.v",
    "SELECT * FROM a JOIN b USING (k)",
  ])
  func otherWaysAreSafer(_ query: String) { #expect(!isMerged(query)) }
}
