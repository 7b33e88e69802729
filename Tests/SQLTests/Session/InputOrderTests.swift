import Platform
import SQL
import Testing

/// What an index has in order already is sorted part by part, and read no further than is wanted: with the same answers.
@Suite struct InputOrderTests {
  private func filled(_ seed: UInt64) throws -> (TestSQL, SQLSession) {
    var random = SeededRandomness(seed: seed)
    let test = try TestSQL()
    let session = test.session()
    var rows: [String] = []
    for id in 0..<1500 {
      let a = random.below(9) == 0 ? "NULL" : "\(random.below(12))"
      let c = String(UnicodeScalar(UInt8(97 + random.below(20)))) + "long text \(random.below(50))"
      rows.append("(\(id), \(a), \(random.below(30)), '\(c)')")
    }
    for table in ["plain", "indexed"] {
      let made = session.lines(
        """
        CREATE TABLE \(table) (id int, a int, b int, c text);
        INSERT INTO \(table) VALUES \(rows.joined(separator: ", "))
        """)
      #expect(made == ["CREATE TABLE", "INSERT 0 1500"])
    }
    _ = session.lines(
      "CREATE INDEX ON indexed (a, b); CREATE INDEX ON indexed (b DESC); CREATE INDEX ON indexed (id); ANALYZE")
    return (test, session)
  }

  @Test(arguments: [1, 2] as [UInt64])
  func indexesChangeNoAnswer(_ seed: UInt64) throws {
    let (test, session) = try filled(seed)
    defer { withExtendedLifetime(test) {} }
    var random = SeededRandomness(seed: seed + 100)
    let queries = [
      "SELECT id, a, c FROM t ORDER BY a, c, id", "SELECT id, a, b, c FROM t ORDER BY a, b, c DESC, id",
      "SELECT id, b FROM t ORDER BY b DESC, a, id", "SELECT a + b AS s, id FROM t ORDER BY a DESC, c, id",
      "SELECT x.id, y.id, y.c FROM t x JOIN t y ON y.a = x.b % 5 AND y.id < 40 WHERE x.id < 300 ORDER BY x.a, y.c, x.id, y.id",
      "SELECT x.id, y.c FROM t x LEFT JOIN t y ON y.id = x.b WHERE x.a > 8 ORDER BY x.a, y.c DESC, x.id",
      "SELECT DISTINCT a, b FROM t ORDER BY a, b", "SELECT DISTINCT a FROM t WHERE b > 3 ORDER BY a DESC",
      "SELECT DISTINCT ON (a) a, c, id FROM t ORDER BY a, c, id",
      "SELECT a, count(*), min(c), sum(b) FROM t GROUP BY a ORDER BY a",
      "SELECT b AS k, a, max(id) FROM t GROUP BY b, a ORDER BY k DESC, a",
      "SELECT id, row_number() OVER (PARTITION BY a ORDER BY c, id) FROM t ORDER BY id",
      "SELECT a, b % 3 AS r, left(c, 1) AS l, grouping(a, b % 3, left(c, 1)) AS g, count(*), sum(id) FROM t GROUP BY CUBE (a, b % 3, left(c, 1)) ORDER BY a, r, l, g",
      "WITH w AS (SELECT id AS n, a AS m, c FROM t x) SELECT m, n, c FROM w ORDER BY m, c, n",
    ]
    for query in queries {
      for _ in 0..<4 {
        let tail = random.below(3) == 0 ? "" : " LIMIT \(1 + random.below(60)) OFFSET \(random.below(3) * 20)"
        let answers = ["plain", "indexed"].map { table in
          session.lines(query.replacing(" t ", with: " \(table) ") + tail)
        }
        #expect(answers[0].first?.hasPrefix("ERROR") == false, "\(query): \(answers[0])")
        #expect(answers[0] == answers[1], "seed \(seed): \(query)\(tail)")
      }
    }
  }

  /// Groups of one grouping set that are made of another's are those that the rows make, also where memory ends in between.
  @Test(arguments: ["4MB", "64kB"])
  func groupsOfGroupsAreThoseOfRows(_ memory: String) throws {
    let (test, session) = try filled(5)
    defer { withExtendedLifetime(test) {} }
    #expect(session.lines("SET work_mem = '\(memory)'") == ["SET"])
    let keys = "a, b % 3, b % 4, left(c, 1), id % 5"
    for sets in [
      "CUBE (\(keys))", "ROLLUP (\(keys))", "GROUPING SETS ((\(keys)), (a), (a), (), (b % 3, id % 5), (\(keys)))",
      "GROUPING SETS ((a), (b % 3), ())", "CUBE (a, b % 3), ROLLUP (id % 5)",
    ] {
      let columns = sets.contains("left") ? "\(keys), grouping(\(keys))" : "a, b % 3"
      func lines(_ more: String) -> [String] {
        session.lines(
          "SELECT count(*), sum(id), avg(b), min(b), max(id), \(columns)\(more) FROM plain GROUP BY \(sets)")
      }
      // The last aggregate's states cannot be added up, so that each row goes to every set.
      let single = lines(", bool_and(true)").map { $0.hasSuffix(" | t") ? String($0.dropLast(4)) : $0 }
      #expect(lines("").dropFirst().sorted() == single.dropFirst().sorted(), "\(sets)")
      #expect(single.count > 10, "\(single)")
    }
    let empty = session.lines("SELECT count(*), a, b FROM plain WHERE id < 0 GROUP BY CUBE (a, b)")
    #expect(empty.last == "0 | NULL | NULL")
  }

  /// Two rows, then thousands that are equal in the first key, as the done tasks behind the open ones are.
  @Test(
    arguments: ["64kB", "4MB"], ["note, id", "id DESC", "id * 7919 % 1009, id", "id % 3 DESC, note, id DESC", "id % 2"])
  func ofLargeGroupsOnlyWhatIsWantedIsKept(_ memory: String, _ rest: String) throws {
    let test = try TestSQL()
    let session = test.session()
    let made = session.lines(
      """
      CREATE TABLE task (id int PRIMARY KEY, state int, note text);
      INSERT INTO task SELECT i, CASE WHEN i <= 2 THEN 0 WHEN i <= 6000 THEN 1 WHEN i <= 9000 THEN 2 ELSE i END,
        repeat(md5(i::text), 1 + i % 4) FROM generate_series(1, 20000) i;
      CREATE INDEX ON task (state); ANALYZE; SET work_mem = '\(memory)'
      """)
    #expect(made.allSatisfy { !$0.hasPrefix("ERROR") }, "\(made)")
    let query = "SELECT id, state, note FROM task ORDER BY state, \(rest)"
    // Sorting keeps equal rows as they came, so one order has one answer.
    let all = session.lines(query).dropFirst()
    for (count, offset) in [(1, 0), (2, 0), (3, 0), (20, 0), (5, 60), (300, 0), (1500, 0), (20, 5990), (7, 8995)] {
      let page = session.lines("\(query) LIMIT \(count) OFFSET \(offset)").dropFirst()
      #expect(page.elementsEqual(all.dropFirst(offset).prefix(count)), "\(count) behind \(offset)")
    }
    func plan(_ tail: String) -> String { session.lines("EXPLAIN ANALYZE \(query) \(tail)").joined(separator: "\n") }
    #expect(plan("LIMIT 20").contains("Incremental Sort") && !plan("LIMIT 20").contains("Disk"), "\(plan("LIMIT 20"))")
    let ties = session.lines("SELECT id FROM task ORDER BY state, id % 2 FETCH FIRST 3 ROWS WITH TIES")
    #expect(ties.count == 1 + 2 + 2999)
  }

  @Test func onlyWhatIsWantedIsRead() throws {
    let (test, session) = try filled(7)
    defer { withExtendedLifetime(test) {} }
    func plan(_ query: String) -> String { session.lines("EXPLAIN (COSTS OFF) \(query)").joined(separator: "\n") }
    let sorted = plan("SELECT * FROM indexed ORDER BY a, c LIMIT 5")
    #expect(sorted.contains("Incremental Sort") && sorted.contains("Presorted Key: a"), "\(sorted)")
    let distinct = plan("SELECT DISTINCT a FROM indexed ORDER BY a LIMIT 3")
    #expect(distinct.contains("Unique") && !distinct.contains("Sort"), "\(distinct)")
    let first = plan("SELECT DISTINCT ON (a) a, c FROM indexed ORDER BY a, c LIMIT 1")
    #expect(first.contains("Incremental Sort"), "\(first)")
    let grouped = plan("SELECT a, count(*) FROM indexed GROUP BY a ORDER BY a LIMIT 3")
    #expect(grouped.contains("GroupAggregate") && !grouped.contains("Sort"), "\(grouped)")
  }
}
