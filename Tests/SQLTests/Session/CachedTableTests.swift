import SQL
import Storage
import Testing

/// Queries leave what they read in the cache; statements that go over a table once do not.
@Suite struct CachedTableTests {
  @Test(arguments: [
    ("SELECT count(*) FROM t", true), ("ANALYZE t", false), ("CREATE INDEX ON t (v)", false),
    ("ALTER TABLE t ADD PRIMARY KEY (id)", false), ("ALTER TABLE t ADD CHECK (id > 0)", false),
  ])
  func whatStatementsLeave(_ statement: String, _ isKept: Bool) throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines("CREATE TABLE t AS SELECT g AS id, repeat('v', 200) || g AS v FROM generate_series(1, 5000) g")
    try test.engine.flush()
    let said = session.lines(statement)
    #expect(!said.contains { $0.hasPrefix("ERROR") }, "\(said)")
    let cached = test.engine.statistics.cachedSizeBytes
    #expect(isKept ? cached > 1_000_000 : cached < 100_000, "\(cached)")
  }
}
