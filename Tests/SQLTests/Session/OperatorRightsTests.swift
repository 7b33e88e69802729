import SQL
import Testing

/// Operators apply whatever the search path is, so making one must not put code into what others have written.
@Suite struct OperatorRightsTests {
  private let session: SQLSession

  init() throws {
    session = try TestSQL().session()
    let made = session.lines(
      """
      CREATE FUNCTION yes(varchar, varchar) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN true; END';
      CREATE TABLE t (a varchar, CONSTRAINT kept CHECK (yes(a, '<#>'))); INSERT INTO t VALUES ('mine'), ('other');
      ALTER TABLE t ENABLE ROW LEVEL SECURITY; GRANT SELECT ON t TO PUBLIC;
      CREATE ROLE guest; CREATE SCHEMA own AUTHORIZATION guest; CREATE TEMP TABLE scratch ()
      """)
    #expect(!made.contains { $0.hasPrefix("ERROR") }, "\(made)")
  }

  private func create(_ name: String) -> String {
    session.lines("CREATE OPERATOR \(name) (leftarg = varchar, rightarg = varchar, function = yes)").joined(
      separator: "\n")
  }

  @Test func aSchemaOfOnesOwnIsNotEnough() {
    _ = session.lines("SET ROLE guest")
    #expect(create("own.=").hasPrefix("ERROR 42501"))
    #expect(create("pg_temp.=").hasPrefix("ERROR 0A000"))
  }

  @Test(arguments: [
    "a = 'mine'", "a IN ('mine', 'ours')", "a = ANY ('{mine}')", "CASE a WHEN 'mine' THEN true END",
    "nullif(a, 'mine') IS NULL",
    "a IN (SELECT 'mine'::varchar)",
  ])
  func aPolicyKeepsItsMeaning(_ condition: String) {
    _ = session.lines(
      "CREATE POLICY p ON t USING (\(condition)); GRANT CREATE ON SCHEMA public TO guest; SET ROLE guest")
    #expect(create("own.=").contains("It would change the meaning of policy p on table t."))
    #expect(session.lines("SELECT * FROM t") == ["a", "mine"])
  }

  @Test func onlyWhatUsesAnOperatorGoesWithIt() {
    _ = session.lines("GRANT CREATE ON SCHEMA public TO guest; SET ROLE guest")
    #expect(create("<#>") == "CREATE OPERATOR")
    _ = session.lines("CREATE VIEW v AS SELECT a <#> ANY ('{b}') AS b FROM t")
    #expect(
      session.lines("DROP OPERATOR <#> (varchar, varchar) CASCADE") == [
        "NOTICE 00000: drop cascades to view v", "DROP OPERATOR",
      ])
  }
}
