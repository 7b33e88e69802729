import SQL
import TestSupport
import Testing

/// What a join's equalities and keys say of the order of its rows.
@Suite struct JoinTiesTests {
  private let test: TestSQL
  private let session: SQLSession
  private static let labelled = "post p JOIN label l ON l.post = p.id"

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE author (id int PRIMARY KEY, name text);
      CREATE TABLE post (id bigint PRIMARY KEY, author int, score int);
      CREATE TABLE label (tag int, post int, weight int, PRIMARY KEY (tag, post));
      INSERT INTO author SELECT i, nullif(i * 7 % 5, 0) FROM generate_series(0, 29) i;
      INSERT INTO post SELECT i, nullif(i * 11 % 37, 3), i * 5 % 7 FROM generate_series(0, 1499) i;
      INSERT INTO label SELECT t, i, (i + t) * 3 % 4 FROM generate_series(0, 1599) i, generate_series(2, 5) t WHERE i % t = 0;
      CREATE INDEX ON post (author); ANALYZE
      """)
  }

  private func plan(_ query: String) -> String { session.lines("EXPLAIN \(query)").joined(separator: "\n") }

  @Test(arguments: [
    "* FROM \(labelled) WHERE tag = 5 ORDER BY p.id DESC",
    "* FROM \(labelled) ORDER BY tag, p.id",
    "* FROM \(labelled) WHERE tag = 5 ORDER BY tag DESC, p.id, l.post DESC, score, weight",
    "* FROM post WHERE id IN (SELECT post FROM label WHERE tag = 5) ORDER BY id DESC",
    "* FROM post p WHERE EXISTS (SELECT FROM label WHERE tag = 5 AND post = p.id) ORDER BY id",
    "* FROM \(labelled) LEFT JOIN author a ON a.id = p.author ORDER BY tag, p.id, name",
    "DISTINCT p.* FROM \(labelled) LEFT JOIN post q ON q.author = p.author WHERE tag = 5 ORDER BY p.id",
    "p.id, name, count(*) FROM \(labelled) JOIN author a ON a.id = p.author WHERE tag = 5 GROUP BY 1, 2 ORDER BY 1",
  ])
  func aPageIsReadAlongTheLinks(_ query: String) {
    let told = plan("SELECT \(query) LIMIT 3")
    let first = told.split(separator: "\n").first { $0.contains("Scan") }
    #expect(first?.contains("label") == true && !told.contains(/Sort|Top|HashAgg/), "\(told)")
  }

  @Test(arguments: [
    "tag = 5 AND p.id > 700", "tag = 5 AND 700 <= p.id", "tag = 5 AND p.id BETWEEN 700 AND 1e10::int8",
    "tag = 5 AND p.id > (SELECT 700)", "tag = 5 AND (p.id, score) > (700, -1)",
  ])
  func aLatePageBeginsAtItsLink(_ condition: String) {
    let rows = "\(Self.labelled) WHERE \(condition)"
    let told = plan("ANALYZE SELECT * FROM \(rows) ORDER BY p.id LIMIT 3")
    #expect(told.contains(/on label.*rows=3 loops=1/), "\(told)")
    check(rows, by: [("p.id", "")], limit: 3)
  }

  @Test func aPageMayBeginAtColumnsOfTwoTables() {
    let rows = "post p JOIN author a ON a.id = p.author WHERE (a.id, p.id) > (20, 700)"
    let told = plan("ANALYZE SELECT * FROM \(rows) ORDER BY a.id, p.id LIMIT 3")
    #expect(told.contains(/on post.*rows=3 loops=1/), "\(told)")
    check(rows, by: [("a.id", ""), ("p.id", "")], limit: 30)
  }

  @Test func nullsAreNotReadInPlaceOfKeys() {
    _ = session.lines(
      """
      CREATE TABLE link (n serial PRIMARY KEY, tag int, post int, UNIQUE (tag, post));
      INSERT INTO link (tag, post) SELECT tag, CASE WHEN post < 1500 THEN post END FROM label; ANALYZE
      """)
    for (rows, key) in [
      ("post p JOIN author a ON a.id = p.author", "a.id"),
      ("post p JOIN link l ON l.post = p.id WHERE tag = 5", "p.id"),
    ] {
      let told = plan("ANALYZE SELECT * FROM \(rows) AND \(key) <> 1 ORDER BY \(key) DESC, p.id DESC LIMIT 3")
      #expect(told.contains(/Index Cond.*IS NOT NULL|Backward using author_pkey/), "\(told)")
      check(rows, by: [(key, "DESC"), ("p.id", "DESC")], limit: 9)
    }
  }

  @Test func anIndexMayHaveAKeyThatDecidesNothing() {
    _ = session.lines("CREATE INDEX wide ON label (weight, tag, post)")
    let told = plan("SELECT * FROM \(Self.labelled) WHERE tag = 2 ORDER BY weight, tag, l.post LIMIT 3")
    #expect(told.contains("using wide") && !told.contains(/Sort|Top/), "\(told)")
  }

  @Test func aSubqueryThatALockMayAskAgainDoesNotLead() {
    let query = "SELECT * FROM post p WHERE EXISTS (SELECT FROM label WHERE tag = 5 AND post = p.id AND weight < score)"
    #expect(!plan("\(query) ORDER BY id LIMIT 3").contains("Semi"))
    #expect(plan("\(query) ORDER BY id LIMIT 3 FOR UPDATE").contains("Semi"))
  }

  @Test(arguments: ["a", "s"])
  func pagesWithinPagesArePlannedInBoundedTime(_ side: String) {
    let query = (0..<24).reduce("SELECT id FROM author") { inner, _ in
      "SELECT a.id FROM author a JOIN (\(inner)) s ON s.id = a.id ORDER BY \(side).id DESC LIMIT 1"
    }
    #expect(session.lines(query).contains("29"), "\(session.lines(query))")
  }

  /// The oracle sorts rows of which the planner knows nothing.
  private func check(_ rows: String, by keys: [(column: String, way: String)], limit: Int) {
    let select = "SELECT \(keys.map(\.column).joined(separator: ", ")) FROM \(rows)"
    let order = "ORDER BY " + keys.indices.map { "\($0 + 1) \(keys[$0].way)" }.joined(separator: ", ")
    let query = "\(select) \(order) LIMIT \(limit)"
    let expected = session.lines("WITH w AS MATERIALIZED (\(select)) TABLE w \(order) LIMIT \(limit)")
    #expect(expected.count > 2 && session.lines(query) == expected, "\(query)\n\(plan(query))")
  }

  @Test(arguments: [
    "\(labelled) JOIN author a ON a.id = p.author",
    "\(labelled) LEFT JOIN author a ON a.id = p.author WHERE tag = 3",
    "\(labelled) JOIN author a ON a.id = p.author WHERE a.id = 7",
    "post p LEFT JOIN label l ON l.post = p.id AND tag = 3 LEFT JOIN author a ON a.id = weight",
    "post p LEFT JOIN label l ON l.post = p.id LEFT JOIN author a ON a.id = p.author AND tag > 3",
  ])
  func ordersByChance(_ rows: String) {
    var dice = Dice(seed: UInt64(rows.count))
    let columns = ["p.id", "p.id", "author", "score", "tag", "l.post", "weight", "a.id", "name"]
    for _ in 0..<30 {
      let keys = columns.shuffled(using: &dice).prefix(.random(in: 1...4, using: &dice)).map {
        ($0, ["", "", "DESC", "NULLS FIRST"].randomElement(using: &dice)!)
      }
      check(rows, by: keys, limit: 12)
    }
  }

  @Test(arguments: [
    ("post p LEFT JOIN label l ON l.post = p.id AND tag = 3", "tag", "p.id"),
    ("post p LEFT JOIN label l ON l.post = p.id", "p.id", "tag"),
    ("\(labelled) WHERE tag = weight", "tag", "p.id"),
    ("post p JOIN kin k ON k.id = p.id", "p.id", "k.name"),
    ("size s LEFT JOIN size t ON t.id = s.one AND scale(s.value) = 1", "s.one, s.value", "t.id"),
    ("post WHERE id IN (SELECT post FROM label WHERE tag IN (2, 4))", "id", "score"),
    ("post WHERE id IN (SELECT one FROM size WHERE value = 1)", "id", "score"),
  ])
  func whatIsNotTied(_ rows: String, _ first: String, _ last: String) {
    _ = session.lines(
      """
      CREATE TABLE kin (id int PRIMARY KEY, name text); CREATE TABLE kid (PRIMARY KEY (id)) INHERITS (kin);
      INSERT INTO kin SELECT id, 'ab' FROM post; INSERT INTO kid VALUES (1, 'b'), (2, 'a');
      CREATE TABLE size (id int PRIMARY KEY, one int, value numeric); CREATE INDEX ON size (one, value);
      INSERT INTO size SELECT i, i / 4, round(1, i % 2) FROM generate_series(0, 1999) i; ANALYZE
      """)
    for way in ["", "DESC"] {
      check(rows, by: first.split(separator: ", ").map { (String($0), "") } + [(last, way)], limit: 6)
    }
  }
}
