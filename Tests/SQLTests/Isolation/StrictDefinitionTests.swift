import SQL
import Testing

/// A definition over a fixed snapshot must see all rows of its table, and minds nothing else that was committed.
@Suite struct StrictDefinitionTests {
  private static func answer(_ level: String, reads: String = "log", meanwhile: String, _ definition: String) throws
    -> [String]
  {
    let test = try TestSQL()
    let (session, other) = (test.session(), test.session())
    _ = other.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 2); CREATE TABLE log (n serial);
      CREATE TABLE p (id int, v int) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)
      """)
    // The first definition would move the snapshot past another's.
    _ = session.lines("BEGIN ISOLATION LEVEL \(level); CREATE TABLE own (id int); SELECT count(*) FROM \(reads)")
    #expect(!other.lines(meanwhile).joined().contains("ERROR"))
    return session.lines(definition)
  }

  @Test(
    arguments: ["REPEATABLE READ", "SERIALIZABLE"],
    [
      "CREATE UNIQUE INDEX ON t (v)", "ALTER TABLE t ADD CHECK (v > 0)", "CREATE INDEX ON p (v)",
      "ALTER TABLE t ADD a serial, ADD b int GENERATED ALWAYS AS (v + 1) STORED, DROP CONSTRAINT t_pkey",
    ])
  func commitsToOtherTablesAreNoConflict(level: String, definition: String) throws {
    let lines = try Self.answer(
      level, meanwhile: "INSERT INTO log DEFAULT VALUES", definition + "; COMMIT; SELECT sum(v) FROM t")
    #expect(lines.last == "3", "\(lines)")
  }

  @Test(
    arguments: ["REPEATABLE READ", "SERIALIZABLE"],
    [
      ("INSERT INTO t VALUES (3, 1)", "CREATE UNIQUE INDEX ON t (v)"),
      ("DELETE FROM t WHERE id = 2", "CREATE INDEX ON t (v)"),
      ("UPDATE t SET v = 0", "ALTER TABLE t ADD CHECK (v > 0)"),
      ("INSERT INTO p1 VALUES (1, NULL)", "ALTER TABLE p ALTER v SET NOT NULL"),
      ("CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2); INSERT INTO p2 VALUES (2, 0)", "CREATE INDEX ON p (v)"),
    ])
  func rowsBehindTheSnapshotAre(level: String, work: (meanwhile: String, definition: String)) throws {
    let lines = try Self.answer(level, reads: "t FULL JOIN p USING (v)", meanwhile: work.meanwhile, work.definition)
    #expect(lines.joined().contains("could not serialize access"), "\(lines)")
  }

  @Test(arguments: ["REPEATABLE READ", "SERIALIZABLE"]) func theSnapshotMovesPastRowsThatWereNotRead(level: String)
    throws
  {
    let insert = "INSERT INTO t VALUES (3, 1)"
    let refused = try Self.answer(level, meanwhile: insert, "CREATE UNIQUE INDEX ON t (v)")
    #expect(refused.joined().contains("could not create unique index"), "\(refused)")
    let query = "SET enable_seqscan = off; SELECT count(*) FROM t WHERE v = 1"
    #expect(try Self.answer(level, meanwhile: insert, "CREATE INDEX ON t (v); COMMIT; " + query).last == "2")
  }
}
