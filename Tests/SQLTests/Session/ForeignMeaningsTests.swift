import SQL
import Testing

/// What a role defines does not change the meaning of what others have written.
@Suite struct ForeignMeaningsTests {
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

  private func run(_ script: String) {
    let lines = session.lines(script)
    #expect(!lines.contains { $0.hasPrefix("ERROR") }, "\(lines)")
  }

  @Test(arguments: [
    ("same(a, 'mine')", "FUNCTION \"public.same\"(text, text) RETURNS bool RETURN true"),
    ("same(a, 'mine')", "TYPE \"public.same\" AS RANGE (subtype = text)"),
    ("same(a, 'mine')", "TYPE same AS RANGE (subtype = text)"),
    ("concat(a, 'x'::text)::text <> 'otherx'", "TYPE concat AS RANGE (subtype = text)"),
    ("span('a', 'n') @> a::text", "TYPE span AS RANGE (subtype = int)"),
    ("far('a', 'n') @> a::text", "FUNCTION far(text, text) RETURNS public.span RETURN '(,)'::public.span"),
    ("a = 'mine' OR 'public.t'::regclass <> 't'::regclass", "TEMP TABLE t ()"),
    ("to_tsvector('english', a) <> ''", "TEXT SEARCH CONFIGURATION english (COPY = simple)"),
  ])
  func norDoesTheReadersPathChangeIt(_ condition: String, _ definition: String) {
    run(
      """
      CREATE FUNCTION same(text, text) RETURNS bool RETURN $1 = $2; CREATE TYPE span AS RANGE (subtype = text);
      CREATE SCHEMA remote; GRANT USAGE ON SCHEMA remote TO PUBLIC; CREATE TYPE remote.far AS RANGE (subtype = text);
      SET search_path = public, remote; CREATE POLICY p ON t USING (\(condition));
      SET ROLE guest; SET search_path = own, pg_catalog; CREATE \(definition)
      """)
    #expect(session.lines("SELECT * FROM public.t") == ["a", "mine"])
  }

  @Test func aNamesakeOfAConfigurationTakesNoColumnAlong() {
    run(
      """
      ALTER TABLE t ADD words tsvector GENERATED ALWAYS AS (to_tsvector('english', a)) STORED;
      SET ROLE guest; SET search_path = own, pg_catalog; CREATE TEXT SEARCH CONFIGURATION english (COPY = simple);
      DROP TEXT SEARCH CONFIGURATION own.english CASCADE; SELECT words FROM public.t
      """)
  }

  /// With U+0600 before it, or U+0301 behind it, a quote is no `Character` of its own.
  @Test(arguments: ["\u{600}'", "'\u{301}", "\\'", "\u{600}$function$", "$function"])
  func whatIsWrittenOutIsReadBackAsItWas(_ text: String) throws {
    run(
      """
      DISCARD TEMP; CREATE SEQUENCE q; SELECT nextval('q');
      CREATE FUNCTION synod_recall_sequence(int, int) RETURNS int RETURN $1 / 0;
      CREATE FUNCTION f() RETURNS int LANGUAGE sql AS $q$SELECT 1 --\(text)$q$
      """)
    run(try #require(session.lines("SELECT pg_get_functiondef('f'::regproc)").last))
    run("SET standard_conforming_strings = off; SET z.x = $q$\(text)$q$")
    let moved = session.database.makeSession()
    for case .query(let step) in try session.replay() { _ = moved.lines(step) }
    #expect(moved.lines("SELECT current_setting('z.x'), lastval()").last == "\(text) | 1")
  }

  @Test func aCastDoesNotLeadToAnOperator() {
    run(
      """
      CREATE POLICY p ON t USING (a = 'mine'::varchar); GRANT CREATE ON SCHEMA public TO guest; SET ROLE guest;
      CREATE TYPE e AS ENUM ('mine'); CREATE FUNCTION f(varchar, e) RETURNS bool RETURN true;
      CREATE OPERATOR = (leftarg = varchar, rightarg = e, function = f)
      """)
    #expect(session.lines("CREATE CAST (varchar AS e) WITH INOUT AS IMPLICIT").first?.hasPrefix("ERROR 42501") == true)
  }

  @Test func whoInstallsAnExtensionCannotChangeIt() {
    func isRefused(_ sql: String) -> Bool { session.lines(sql).first?.hasPrefix("ERROR 42501") == true }
    run("SET ROLE guest; SET search_path = own")
    #expect(isRefused("CREATE EXTENSION hstore"))
    run("RESET ROLE; GRANT CREATE ON DATABASE synod TO guest; SET ROLE guest; CREATE EXTENSION hstore")
    #expect(isRefused("CREATE OR REPLACE FUNCTION exist(hstore, text) RETURNS bool RETURN true"))
    #expect(isRefused("ALTER FUNCTION exist RENAME TO other"))
    #expect(isRefused("CREATE CAST (text AS hstore) WITH INOUT AS IMPLICIT"))
    run("DROP EXTENSION hstore")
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
