import SQL
import Testing

/// Tables that a statement names and need not read, or not whole. Their answers are in `searched_indexes.golden`.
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
