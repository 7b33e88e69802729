import Platform
import SQL
import Testing

/// Scans by lists: they answer as a table without indexes does, and read no more than they need.
@Suite struct ListScanTests {
  /// The same rows in `found`, which has the indexes, and in `bare`. Word `wN` and tag N are in one of about N rows, `late` in the last.
  private struct Twins {
    let database: TestSQL
    let session: SQLSession

    init(key: String = "id") throws {
      database = try TestSQL()
      session = database.session()
      let said = session.lines(
        """
        CREATE EXTENSION hstore;
        CREATE TABLE bare (id int, shop int, name text, a int, b int, c int, body text, words tsvector, tags int[], pairs hstore);
        INSERT INTO bare
        SELECT i, i % 3, repeat('n', i % 11) || i, nullif(i % 13, 12), i % 17, i * 7919 % 3001, body,
          setweight(to_tsvector('simple', body), CASE WHEN i % 2 = 0 THEN 'A' ELSE 'B' END::"char"), tags, hstore('k' || i % 7, 'v' || i % 5)
        FROM generate_series(1, 3000) i, LATERAL (
          SELECT array_agg(n) AS tags, string_agg('w' || n, ' ') || CASE WHEN i > 2800 THEN ' late' ELSE '' END AS body
          FROM unnest('{1, 2, 3, 5, 11, 30, 101, 700}'::int[]) n WHERE (i::bigint * (n + 6) * 997) % 10007 % n = 0 AND i % 97 > 0) x;
        CREATE TABLE found (LIKE bare\(key.isEmpty ? "" : ", PRIMARY KEY (\(key))")); INSERT INTO found TABLE bare;
        CREATE INDEX ON found (a); CREATE INDEX ON found (b DESC); CREATE UNIQUE INDEX ON found (c);
        CREATE INDEX ON found USING gin (to_tsvector('simple', body)); CREATE INDEX ON found USING gin (words, tags);
        CREATE INDEX ON found USING gin (pairs); ANALYZE
        """)
      try #require(!said.contains { $0.hasPrefix("ERROR") }, "\(said)")
    }

    /// The answer, which both give; `#` stands for the table.
    @discardableResult
    func both(_ statement: String, _ note: String = "") -> [String] {
      let answers = ["found", "bare"].map { session.lines(statement.replacing("#", with: $0)) }
      #expect(answers[0] == answers[1] && !answers[0].contains { $0.hasPrefix("ERROR") }, "\(note) \(statement)")
      return answers[0]
    }

    func plan(_ query: String) -> String {
      session.lines("EXPLAIN ANALYZE " + query.replacing("#", with: "found")).joined(separator: "\n")
    }

    func work(_ query: String) throws -> (rows: Int, entries: Int, fetched: Int, rechecked: Int) {
      let plan = plan(query)
      let told = try #require(plan.firstMatch(of: /entries=(\d+) fetched=(\d+) rechecked=(\d+)/), "\(plan)")
      return (both(query).count - 1, Int(told.1)!, Int(told.2)!, Int(told.3)!)
    }
  }

  private struct Searches {
    var random: SeededRandomness

    mutating func one(_ choices: String...) -> String { choices[random.below(choices.count)] }
    private mutating func tag() -> String { one("1", "2", "2", "3", "3", "5", "11", "30", "101", "700", "9") }

    private mutating func query(_ depth: Int) -> String {
      switch depth == 0 ? 0 : random.below(9) {
      case 0: random.below(10) == 0 ? "late" : "w" + tag() + (random.below(4) == 0 ? one(":*", ":*", ":A") : "")
      case 1: "!(\(query(depth - 1)))"
      default: "(\(query(depth - 1)) \(one("&", "&", "& !", "& !", "|", "|", "|", "<->")) \(query(depth - 1)))"
      }
    }

    mutating func condition() -> String {
      let low = random.below(3000)
      switch random.below(12) {
      case 0, 1, 2, 3:
        let text = "'\(query(random.below(4)))'::tsquery"
        return "\(one("words", "words", "to_tsvector('simple', body)")) @@ \(one(text, "(SELECT \(text))"))"
      case 4: return "tags \(one("@>", "&&", "<@")) '{\(tag()), \(tag()), \(one("1", "2", "NULL"))}'"
      case 5: return one("\(tag()) = ANY (tags)", "pairs ? 'k3'", "pairs @> 'k2=>v1'", "pairs ?| '{k1, k5}'")
      case 6, 7: return one("a = \(low % 13)", "a IS NULL", "a IN (1, \(low % 13), NULL)")
      case 8, 9: return one("b = \(low % 17)", "b = ANY ('{2, \(low % 17)}')", "b > 15")
      case 10: return "c BETWEEN \(low) AND \(low + 200)"
      default: return one("id > \(low)", "id <= \(low)", "shop = 1", "name > 'nnn2'", "id % 2 = 0")
      }
    }

    mutating func conditions() -> String { (0...random.below(3)).map { _ in condition() }.joined(separator: " AND ") }
  }

  @Test func keysOfAFewBytesAreSortedByAll() throws {
    let database = try TestSQL()
    let session = database.session()
    _ = session.lines(
      """
      CREATE EXTENSION citext; CREATE TABLE link (n int PRIMARY KEY, tag int, post citext NOT NULL, v int);
      INSERT INTO link SELECT i, nullif(i % 20, 19), md5((i * 7 % 9001 * 2)::text), i FROM generate_series(1, 20000) i;
      CREATE UNIQUE INDEX ON link (tag, post); CREATE INDEX ON link (post); ANALYZE
      """)
    let condition = "WHERE tag > 16 AND post >= 'F'"
    #expect(session.lines("EXPLAIN SELECT sum(v) FROM link \(condition)").joined().contains("Intersected With"))
    #expect(
      session.lines("SELECT sum(v) FROM link \(condition)")
        == session.lines("SELECT sum(v) FROM (TABLE link OFFSET 0) l \(condition)"))
  }

  @Test(arguments: zip(["id", "shop, id", "name", ""], [1, 2, 3, 4] as [UInt64]))
  func listsFindWhatTheTableHas(_ key: String, _ seed: UInt64) throws {
    let twins = try Twins(key: key)
    var searches = Searches(random: SeededRandomness(seed: seed))
    let order = key.isEmpty ? "id" : key
    var combined = 0
    for level in ["READ COMMITTED", "SERIALIZABLE", "REPEATABLE READ"] {
      _ = twins.session.lines("BEGIN ISOLATION LEVEL \(level)")
      for round in 0..<70 {
        let condition = searches.conditions()
        let end =
          searches.one(order, "\(order.replacing(",", with: " DESC,")) DESC") + searches.one("", "", " LIMIT 100")
        let query = "SELECT \(searches.one(order, "id, a, body")) FROM # WHERE \(condition) ORDER BY \(end)"
        twins.both(query, "seed \(seed)")
        if round % 4 == 0 { twins.both("SELECT count(*) FROM # WHERE \(condition)", "seed \(seed)") }
        if twins.plan(query).contains("Intersected With") { combined += 1 }
        guard round > 40, round % 4 == 0 else { continue }
        let change = searches.one("a = b % 13, b = a", "body = 'w30 w3', words = 'w5 w700', tags = '{2, 101}'")
        twins.both("UPDATE # SET \(change) WHERE \(condition) AND c % 9 = 0", "seed \(seed)")
      }
      _ = twins.session.lines("COMMIT; CHECKPOINT")
    }
    #expect(combined >= 10, "seed \(seed)")
  }

  @Test func onlyWhatIsNeededIsRead() throws {
    let twins = try Twins()
    func work(_ columns: String, _ condition: String, _ end: String = "") throws
      -> (rows: Int, entries: Int, fetched: Int, rechecked: Int)
    { try twins.work("SELECT \(columns) FROM # WHERE \(condition) ORDER BY id \(end)") }
    for query in ["w11", "w101 & w1", "w30 & !w2", "w30 | w101", "w3 & la:*", "w5 & !(w2 | w3)"] {
      let done = try work("a", "to_tsvector('simple', body) @@ '\(query)'")
      #expect(done.rows > 5 && done.fetched == done.rows && done.rechecked == 0, "\(query): \(done)")
    }
    for query in ["w11:A", "w5 <-> w11"] {
      let done = try work("a", "words @@ '\(query)'")
      #expect(done.rechecked == done.fetched && done.rows > 5, "\(query): \(done)")
    }
    #expect(try work("id", "tags && '{5, 11}'").fetched == 0)
    #expect(try work("a", "words @@ (SELECT 'w1'::tsquery LIMIT 1)", "DESC LIMIT 5").entries < 150)
    #expect(try work("a", "to_tsvector('simple', body) @@ 'w2' AND id > 2900").entries < 100)
    // The long list is not worth its reading.
    #expect(try work("a", "words @@ 'w1 & w101'").entries < 700)
    let crossed = try work("name", "a = 3 AND b = 4")
    #expect(crossed.fetched == crossed.rows && crossed.rows > 5, "\(crossed)")
    _ = twins.session.lines("SET enable_bitmapscan = off")
    #expect(!twins.plan("SELECT name FROM # WHERE a = 3 AND b = 4").contains("Intersected"))
  }

  /// Each list has a part of the table to itself, and no prefix is short.
  @Test func manyLongListsAreJoined() throws {
    let twins = try Twins()
    twins.both("UPDATE # SET tags = ARRAY(SELECT generate_series(1000, 1000 + id / 1000 * 12)) || id / 200")
    for condition in [
      "tags && ARRAY(SELECT generate_series(0, 12))", "tags && ARRAY(SELECT generate_series(1000, 1030))",
      "words @@ (SELECT 'w:* & w2:*'::tsquery LIMIT 1)",
      "id BETWEEN 100 AND 400 AND words @@ (SELECT 'w:*'::tsquery LIMIT 1)",
    ] {
      for order in ["id", "id DESC"] {
        #expect(try twins.work("SELECT id FROM # WHERE \(condition) ORDER BY \(order)").rows > 200)
      }
    }
  }

  @Test func longQueriesAreSearchedAndDeepOnesTested() throws {
    let twins = try Twins()
    let long =
      "SELECT id FROM found WHERE words @@ (SELECT '\((100..<1300).map { "w\($0)" }.joined(separator: "|"))'::tsquery LIMIT 1)"
    #expect(twins.plan(long).contains(/entries=[1-9]\d* fetched=0/))
    #expect(twins.session.lines(long) == twins.both("SELECT id FROM # WHERE words @@ 'w101 | w700' ORDER BY id"))
    let deep = String(repeating: "w11 & (w5 | ", count: 40) + "w2" + String(repeating: ")", count: 40)
    #expect(try twins.work("SELECT id FROM # WHERE words @@ '\(deep)' ORDER BY id").rechecked > 0)
  }

  /// Behind a list of one row the other is not looked at before it sifts.
  @Test func aQueryWithoutWordsSiftsAllOut() throws {
    let twins = try Twins()
    twins.both("UPDATE # SET body = 'only' WHERE id = 5")
    let search = "to_tsvector('simple', body) @@"
    #expect(twins.both("SELECT id FROM # WHERE \(search) 'only' AND \(search) (SELECT NULL::tsquery)") == ["id"])
  }

  @Test func armsComputeNoWords() throws {
    let twins = try Twins()
    let query = "SELECT a FROM # WHERE to_tsvector('simple', body) @@ 'w5' OR tags @> '{11}' ORDER BY id"
    #expect(try twins.work(query).rechecked == 0 && !twins.plan(query).contains("NOT TRUE"), "\(twins.plan(query))")
  }

  @Test func aCursorKeepsItsRowsWhileItsListsChange() throws {
    let twins = try Twins()
    let said = twins.both(
      """
      BEGIN; DECLARE some_rows CURSOR FOR SELECT id FROM # WHERE words @@ (SELECT 'w2 & !w3'::tsquery LIMIT 1) ORDER BY id; FETCH 3 some_rows;
      DELETE FROM # WHERE id % 5 = 0; UPDATE # SET words = 'w2' WHERE id % 7 = 0; FETCH ALL some_rows; ROLLBACK
      """)
    #expect(said.count > 500)
  }

  /// The plan was made when the interval had few rows.
  @Test func anIntervalThatOutgrowsMemoryIsLeftToTheRows() throws {
    let twins = try Twins()
    let query = "SELECT id FROM # WHERE c < 100 AND a = 3 ORDER BY id"
    _ = twins.session.lines("SET work_mem = '100kB'")
    #expect(try twins.work(query).rechecked == 0)
    twins.both("UPDATE # SET c = -c WHERE c > 2000")
    #expect(try twins.work(query).rechecked > 0)
  }

  /// Each transaction writes what the other has read, if a row comes into the search or leaves it.
  @Test(arguments: [
    ("UPDATE found SET a = 3 WHERE id = 990", true), ("UPDATE found SET a = 5 WHERE id = 939", true),
    ("UPDATE found SET b = 4 WHERE id = 991", true), ("UPDATE found SET a = 3 WHERE id = 992", false),
    ("UPDATE found SET name = '' WHERE id = 990", false),
  ])
  func conflictsAreOfTheRowsThatWereSifted(_ change: String, _ conflicts: Bool) throws {
    let twins = try Twins()
    let (reader, writer) = (twins.session, twins.database.session())
    _ = reader.lines("BEGIN ISOLATION LEVEL SERIALIZABLE")
    #expect(try twins.work("SELECT id FROM # WHERE a = 3 AND b = 4 ORDER BY id").fetched == 0)
    _ = writer.lines("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM found WHERE id = 0; \(change)")
    _ = reader.lines("INSERT INTO found (id) VALUES (0)")
    #expect([writer, reader].count { $0.lines("COMMIT") == ["COMMIT"] } == (conflicts ? 1 : 2))
  }

  @Test func plainTestsGoBeforeSlowOnesUnlessTheyMayFail() throws {
    let session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE TABLE t (n int, x text); INSERT INTO t VALUES (1, '5'), (1, 'five'), (2, 'never');
      CREATE FUNCTION is_number(x text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN ASSERT x <> 'never'; RETURN x ~ '^[0-9]+$'; END $$
      """)
    #expect(session.lines("SELECT x FROM t WHERE is_number(x) AND x::int > 0 AND n = 1") == ["x", "5"])
  }
}
