import SQL
import Testing

/// An interval whose end only running tells is sought in its index, and in the table where it proves long.
@Suite struct OpenIntervalTests {
  private let session: SQLSession

  init() throws {
    session = try TestSQL().session()
    let lines = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, made int, name text); CREATE TABLE sync (last int); INSERT INTO sync VALUES (0);
      INSERT INTO t SELECT i, nullif(i * 7919 % 6000, 17), 'n' || i % 9 FROM generate_series(1, 6000) i;
      CREATE INDEX ON t (made); ANALYZE t;
      CREATE FUNCTION last() RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT last FROM sync); END $$
      """)
    try #require(!lines.contains { $0.hasPrefix("ERROR") }, "\(lines)")
  }

  private func counts(last: Int) throws -> (entries: Int, fetched: Int) {
    _ = session.lines("UPDATE sync SET last = \(last)")
    let text = session.lines("EXPLAIN ANALYZE SELECT name FROM t WHERE made > (SELECT last FROM sync)").joined()
    let found = try #require(text.firstMatch(of: #/entries=(\d+) fetched=(\d+)/#), "\(text)")
    return (try #require(Int(found.1)), try #require(Int(found.2)))
  }

  @Test func littleIsReadInVain() throws {
    #expect(try counts(last: 5989) == (10, 10))
    let long = try counts(last: 0)
    #expect(long.entries < 600 && long.fetched == 0)
  }

  @Test func beyondItsMemoryTheTableIsRead() throws {
    _ = session.lines("INSERT INTO t SELECT i, i FROM generate_series(6001, 40000) i; ANALYZE t")
    #expect(try counts(last: 39000) == (1000, 1000))
    _ = session.lines("SET work_mem = '64kB'")
    #expect(try counts(last: 39000).fetched == 0)
    #expect(session.lines("SELECT count(*), count(name) FROM t WHERE made > (SELECT last FROM sync)")[1] == "1000 | 0")
  }

  @Test func aPageGetsItAsItsSecondPlan() {
    _ = session.lines(
      "INSERT INTO t SELECT i, i FROM generate_series(6001, 40000) i; ANALYZE t; UPDATE sync SET last = 39990")
    let query = "SELECT id, name FROM t WHERE made > (SELECT last FROM sync) ORDER BY id LIMIT 2"
    #expect(session.lines("EXPLAIN ANALYZE \(query)").contains { $0.contains("Second Plan (answered)") })
    #expect(session.lines(query) == ["id | name", "39991 | NULL", "39992 | NULL"])
  }

  @Test(arguments: ["(SELECT last FROM sync)", "last()"])
  func answersAreThoseOfTheTable(_ bound: String) {
    let statements = [
      "SELECT id, name FROM t WHERE # > ? ORDER BY id DESC", "SELECT count(name) FROM t WHERE # <= ? AND name <> 'n3'",
      "SELECT id FROM t WHERE # >= ? ORDER BY name, id LIMIT 7",
      "UPDATE t SET made = made + 3 WHERE # > ?; SELECT sum(made) FROM t",
      "DELETE FROM t WHERE # < ?; SELECT sum(id) FROM t",
      "UPDATE t SET made = 7000 - id WHERE id < 40; SELECT sum(id), min(name) FROM t WHERE # > ?",
    ]
    for last in ["NULL", "-1", "30", "5690", "5700", "5990", "9000"] {
      _ = session.lines("UPDATE sync SET last = \(last)")
      for statement in statements {
        let answers = ["made", "made + 0"].map { column in
          session.lines("BEGIN; \(statement.replacing("#", with: column).replacing("?", with: bound)); ROLLBACK")
        }
        #expect(answers[0] == answers[1] && !answers[0].contains { $0.hasPrefix("ERROR") }, "\(statement): \(last)")
      }
    }
  }
}
