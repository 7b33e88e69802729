import SQL
import Testing

/// Tables that a statement names and need not read, or not whole. Their answers are in `searched-indexes.golden`
/// and `unread-tables.golden`.
@Suite struct UnreadTablesTests {
  private func plan(_ definitions: String, _ query: String) throws -> String {
    let session = try TestSQL().session()
    _ = session.lines(definitions)
    return session.lines("EXPLAIN (COSTS off) \(query)").joined(separator: "\n")
  }

  @Test(arguments: ["kind = 'b'", "kind IN ('b', 'c') AND id > 0", "kind <> 'a' ORDER BY id LIMIT 1"])
  func partsOfUnionsAreLeftOut(_ rest: String) throws {
    let plan = try plan(
      """
      CREATE TABLE one (id int PRIMARY KEY); CREATE TABLE two (id int PRIMARY KEY);
      CREATE VIEW feed AS SELECT 'a' AS kind, id FROM one UNION ALL SELECT 'b', id FROM two
      """, "SELECT * FROM feed WHERE \(rest)")
    #expect(plan.contains("on two") && !plan.contains("on one"), "\(plan)")
  }

  @Test(arguments: ["state <> 'done'", "state NOT IN ('done', 'lost')"])
  func partitionsOfDeniedValuesAreLeftOut(_ condition: String) throws {
    let plan = try plan(
      """
      CREATE TABLE job (state varchar) PARTITION BY LIST (state); CREATE TABLE rest PARTITION OF job DEFAULT;
      CREATE TABLE past PARTITION OF job FOR VALUES IN ('done', NULL);
      CREATE TABLE mixed PARTITION OF job FOR VALUES IN ('lost', 'new')
      """, "SELECT * FROM job WHERE \(condition)")
    #expect(plan.contains("on rest") && plan.contains("on mixed") && !plan.contains("on past"), "\(plan)")
  }

  @Test(arguments: ["id = 12", "id >= 10", "id IN (10, 30)", "kind = 'b' AND id > 0"])
  func childrenAreLeftOutByTheirChecks(_ condition: String) throws {
    let plan = try plan(
      """
      CREATE TABLE log (id int, kind text); CREATE TABLE low (CHECK (id >= 0 AND id < 10), CHECK (kind = 'a')) INHERITS (log);
      CREATE TABLE high (CHECK (id BETWEEN 10 AND 19)) INHERITS (log)
      """, "SELECT * FROM log WHERE \(condition)")
    #expect(plan.contains("on high") && !plan.contains("on low"), "\(plan)")
  }

  /// Without an index each row would read a whole partition: too much where they are more than expected.
  @Test(arguments: [("PRIMARY KEY", "Nested Loop"), ("", "Hash Join")])
  func aLookupCostsWhatOnePartitionDoes(_ key: String, _ join: String) throws {
    let parts = (0..<20).map {
      "CREATE TABLE sale_\($0) PARTITION OF sale FOR VALUES WITH (MODULUS 20, REMAINDER \($0));"
    }
    let plan = try plan(
      """
      CREATE TABLE sale (id int \(key)) PARTITION BY HASH (id); \(parts.joined())
      INSERT INTO sale SELECT generate_series(1, 10000); CREATE TABLE chosen (id) AS SELECT generate_series(1, 150); ANALYZE
      """, "SELECT * FROM sale JOIN chosen USING (id)\(key.isEmpty ? " LIMIT 5" : "")")
    #expect(plan.contains(join), "\(plan)")
  }

  @Test(arguments: [
    ("* FROM few JOIN many ON many.ts = few.tz", "using by_ts"),
    ("* FROM many a JOIN many b ON a.d = b.tz", "Hash Join"),
    ("* FROM many WHERE d IN (SELECT tz FROM few)", "Hash Semi Join"), ("bool_or(late) FROM many", "using by_late"),
  ])
  func rowsAreNotTriedOneByOne(_ query: String, _ expected: String) throws {
    let plan = try plan(
      """
      CREATE TABLE many (d date, ts timestamp, tz timestamptz, late bool);
      CREATE INDEX by_ts ON many (ts); CREATE INDEX by_late ON many (late);
      INSERT INTO many SELECT d, d, d, false FROM generate_series(date '2000-01-01', '2009-12-31', '1 day') d;
      CREATE TABLE few AS SELECT * FROM many LIMIT 5; ANALYZE
      """, "SELECT \(query)")
    #expect(plan.contains(expected), "\(plan)")
  }

  @Test(arguments: [
    "max(code) FROM item", "* FROM item ORDER BY code::text LIMIT 1", #"* FROM item ORDER BY code COLLATE "C" LIMIT 1"#,
  ])
  func anIndexHasTheOrderOfAVarchar(_ query: String) throws {
    let plan = try plan(
      """
      CREATE TABLE item (id int PRIMARY KEY, code varchar(9)); CREATE INDEX by_code ON item (code);
      INSERT INTO item SELECT i, i FROM generate_series(1, 2000) i; ANALYZE
      """, "SELECT \(query)")
    #expect(plan.contains("using by_code") && !plan.contains("Sort"), "\(plan)")
  }
}
