import SQL
import Testing

/// An index gives the same rows however they lie in their table.
@Suite struct NeighbourRowsTests {
  @Test(arguments: [
    "id", "-id", "id + id * 7 % 13", "-id - id * 7 % 29", "id % 3 * 10000 + id", "id * 7919 % 3001",
    "id / 300 % 2 * 10000 + id", "CASE WHEN id % 200 < 100 THEN id ELSE 9000 - id END",
  ])
  func rowsAreThoseOfTheirEntries(_ place: String) throws {
    let session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, place int, note text); CREATE INDEX by_place ON t (place, id);
      INSERT INTO t SELECT id, \(place), repeat(id::text, id % 40) FROM generate_series(1, 3000) id;
      DELETE FROM t WHERE id % 97 = 0 OR id BETWEEN 100 AND 400; ANALYZE; BEGIN
      """)
    for change in ["SELECT", "UPDATE t SET note = 'new' WHERE id % 50 = 0", "DELETE FROM t WHERE id % 700 < 90"] {
      _ = session.lines(change)
      for way in ["ASC", "DESC"] {
        // The plan expects a hundred rows.
        let rest = "\(way), id \(way) LIMIT (SELECT 3000)"
        let query = "SELECT id, md5(note) FROM t WHERE note NOT LIKE '%77' ORDER BY place"
        #expect(session.lines("EXPLAIN \(query) \(rest)").contains { $0.contains("using by_place") })
        let rows = session.lines("\(query) \(rest)")
        #expect(rows.count > 2000 && rows == session.lines("\(query) + 0 \(rest)"), "\(change), \(way)")
      }
    }
  }

  @Test func noPartitionKeepsRowsForTheNextStatement() throws {
    let session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE TABLE p (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
      CREATE TABLE low PARTITION OF p FOR VALUES FROM (0) TO (300); CREATE TABLE high PARTITION OF p DEFAULT;
      INSERT INTO p SELECT generate_series(1, 600), 0; SET plan_cache_mode = force_generic_plan
      """)
    _ = session.lines("PREPARE q AS SELECT sum((SELECT n FROM p WHERE id = i LIMIT 1)) FROM generate_series(1, 301) i")
    for round in 0...2 {
      #expect(session.lines("EXECUTE q") == ["sum", "\(301 * round)"])
      _ = session.lines("UPDATE p SET n = n + 1")
    }
  }

  /// Only a serializable transaction moves its snapshot to insert a key that was deleted behind it.
  @Test(arguments: [("REPEATABLE READ", "0"), ("SERIALIZABLE", "1")])
  func rowsFollowASnapshotThatMoves(_ level: String, _ sum: String) throws {
    let test = try TestSQL()
    let (a, b) = (test.session(), test.session())
    _ = a.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 9000), 0;
      CREATE TABLE copy (LIKE t INCLUDING ALL); INSERT INTO copy VALUES (100, 0); ANALYZE
      """)
    _ = a.lines("BEGIN ISOLATION LEVEL \(level); SELECT FROM t WHERE id = 0")
    _ = b.lines("DELETE FROM copy; UPDATE t SET n = 1 WHERE id = 150")
    let copying =
      "INSERT INTO copy SELECT t.* FROM generate_series(1, 200) i, LATERAL (SELECT * FROM t WHERE id = i LIMIT 1) t"
    #expect(a.lines("\(copying); SELECT sum(n) FROM copy") == ["INSERT 0 200", "sum", sum])
    #expect(a.lines("SELECT sum(n) FROM t") == ["sum", sum])
  }

  /// The queries read the even rows.
  @Test(
    arguments: [
      "SELECT sum((SELECT n FROM t WHERE id = i)) FROM generate_series(2, 600, 2) i",
      "SELECT sum((SELECT n FROM t WHERE id >= i ORDER BY id LIMIT 1)) FROM generate_series(2, 600, 2) i",
      "SELECT sum((SELECT sum(n) FROM t WHERE id BETWEEN i AND i)) FROM generate_series(2, 600, 2) i",
      "SELECT n FROM t WHERE place > 0 ORDER BY place LIMIT (SELECT 300)",
    ], [500, 501])
  func onlyRowsThatAreAskedForConflict(_ query: String, changed: Int) throws {
    let test = try TestSQL()
    let (a, b) = (test.session(), test.session())
    _ = a.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, place int, n int); CREATE INDEX ON t (place); CREATE TABLE mark ();
      INSERT INTO t SELECT id, id * (1 - id % 2), 0 FROM generate_series(1, 5000) id; ANALYZE
      """)
    _ = a.lines("BEGIN ISOLATION LEVEL SERIALIZABLE; \(query); INSERT INTO mark DEFAULT VALUES")
    _ = b.lines("BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE mark; UPDATE t SET n = 1 WHERE id = \(changed); COMMIT")
    #expect(a.lines("COMMIT").first?.hasPrefix(changed == 500 ? "ERROR 40001" : "COMMIT") == true)
  }
}
