import SQL
import Testing

/// What PostgreSQL has no likeness of must not lead around a role's rights: earlier states, keys in conflicts, keys in `ctid`.
@Suite struct LostRightsTests {
  private let test: TestSQL
  private let admin: SQLSession
  private let ann: SQLSession

  init() throws {
    test = try TestSQL()
    admin = test.session()
    _ = admin.lines(
      """
      CREATE ROLE ann LOGIN; CREATE ROLE crew; CREATE TABLE t (a text PRIMARY KEY, b int); INSERT INTO t VALUES ('secret', 1);
      CREATE VIEW v AS TABLE t; CREATE FUNCTION f() RETURNS text SECURITY DEFINER RETURN (SELECT a FROM t)
      """)
    ann = test.database.makeSession(user: "ann")
  }

  @Test(arguments: [
    ("GRANT SELECT ON t TO ann", "REVOKE SELECT ON t FROM ann", "TABLE t"),
    ("GRANT SELECT (a) ON t TO PUBLIC", "REVOKE SELECT ON t FROM PUBLIC", "SELECT a FROM t"),
    ("GRANT SELECT ON t TO ann", "ALTER TABLE t ENABLE ROW LEVEL SECURITY", "TABLE t"),
    ("GRANT SELECT ON t TO ann", "DROP TABLE t CASCADE", "TABLE t"),
    ("GRANT SELECT ON t TO crew; GRANT crew TO ann", "REVOKE crew FROM ann", "SET ROLE crew; TABLE t"),
    ("ALTER ROLE ann SUPERUSER", "ALTER ROLE ann NOSUPERUSER", "SET SESSION AUTHORIZATION synod; TABLE t"),
    ("ALTER TABLE t OWNER TO ann", "ALTER TABLE t OWNER TO crew", "TABLE t"),
    ("GRANT SELECT ON t TO ann; ALTER VIEW v OWNER TO ann", "REVOKE SELECT ON t FROM ann", "TABLE v"),
    ("GRANT SELECT ON v TO ann", "CREATE OR REPLACE VIEW v AS SELECT * FROM t WHERE false", "TABLE v"),
    ("SELECT", "REVOKE ALL ON FUNCTION f FROM PUBLIC", "SELECT f()"),
  ])
  func thePastBringsNoRightBack(_ granting: String, _ taking: String, _ query: String) throws {
    _ = admin.lines(granting)
    let version = try #require(admin.lines("SELECT synod_snapshot_version()").last)
    func answer() -> String {
      defer { _ = ann.lines("ROLLBACK") }
      #expect(ann.lines("BEGIN AS OF VERSION \(version)") == ["BEGIN"])
      return ann.lines(query).last ?? ""
    }
    _ = admin.lines("DELETE FROM t; ALTER TABLE t ADD c int; CREATE ROLE other; GRANT INSERT ON t TO other")
    #expect(answer().hasPrefix("secret"))
    _ = admin.lines(taking)
    #expect(answer().hasPrefix("ERROR 42501"))
  }

  @Test func norDoesItsSnapshot() throws {
    let version = try #require(admin.lines("SELECT synod_snapshot_version()").last)
    _ = (admin.lines("DROP ROLE crew"), ann.lines("BEGIN AS OF VERSION \(version)"))
    #expect(ann.lines("SELECT pg_export_snapshot()").first?.hasPrefix("ERROR 42501") == true)
  }

  @Test(arguments: [("SELECT", "SET"), ("COMMIT", "ERROR 22023")])
  func anOlderSnapshotIsTakenWhileItIsExported(_ next: String, _ answer: String) throws {
    let name = try #require(admin.lines("BEGIN; SELECT pg_export_snapshot()").last)
    _ = (admin.lines(next), test.session().lines("DROP ROLE crew"), ann.lines("BEGIN ISOLATION LEVEL REPEATABLE READ"))
    #expect(ann.lines("SET TRANSACTION SNAPSHOT '\(name)'").first?.hasPrefix(answer) == true)
  }

  @Test(arguments: [("ann", "secret"), ("crew", "ERROR 42501")])
  func aPoolsRoleHasWhatItAlwaysHad(_ role: String, _ answer: String) throws {
    _ = admin.lines("GRANT SELECT ON v TO PUBLIC")
    let version = try #require(admin.lines("SELECT synod_snapshot_version()").last)
    _ = admin.lines("GRANT SELECT ON v TO ann; REVOKE SELECT ON v FROM PUBLIC; ALTER VIEW v RENAME TO w")
    _ = admin.lines("BEGIN AS OF VERSION \(version)")
    #expect(admin.lines("SET LOCAL ROLE \(role); TABLE v").last?.hasPrefix(answer) == true)
  }

  @Test(arguments: ["ann", "crew"])
  func aSessionDoesNotBecomeANamesake(_ name: String) {
    _ = (admin.lines("GRANT crew TO ann"), ann.lines("SET ROLE \(name)"))
    _ = admin.lines("ALTER ROLE \(name) RENAME TO former; CREATE ROLE \(name) SUPERUSER")
    for _ in 1...2 { #expect(ann.lines("TABLE t").first?.hasPrefix("ERROR 28000") == true) }
  }

  @Test(
    arguments: [
      "SELECT b FROM t FOR UPDATE NOWAIT",
      """
      DO $$ DECLARE d text; BEGIN PERFORM FROM t FOR UPDATE NOWAIT;
      EXCEPTION WHEN OTHERS THEN GET STACKED DIAGNOSTICS d = PG_EXCEPTION_DETAIL; RAISE '%', d; END $$
      """,
    ], ["b", "a, b"])
  func aConflictTellsKeysToWhoMayReadThem(_ locking: String, _ columns: String) {
    _ = admin.lines("GRANT SELECT (\(columns)), UPDATE ON t TO ann")
    _ = admin.lines("BEGIN; UPDATE t SET b = 2")
    #expect(ann.lines(locking).joined().contains(columns == "b" ? "t, some rows" : "t (a) = ('secret')"))
  }

  @Test(arguments: [
    ("CREATE TABLE p (b int); ALTER TABLE t INHERIT p; GRANT SELECT ON p TO ann", "SELECT ctid FROM p"),
    ("CREATE SCHEMA own AUTHORIZATION ann", "ALTER SCHEMA own RENAME TO synod"),
  ])
  func refuses(_ preparation: String, _ statement: String) {
    _ = admin.lines(preparation)
    #expect(ann.lines(statement).first?.hasPrefix("ERROR 42501") == true)
  }

  /// PostgreSQL refuses to close the circle.
  @Test func grantsInACircleEndWithTheFirst() {
    for (grantor, grantee) in [("synod", "ann"), ("ann", "crew"), ("crew", "ann")] {
      _ = admin.lines("SET ROLE \(grantor); GRANT SELECT ON t TO \(grantee) WITH GRANT OPTION; RESET ROLE")
    }
    #expect(admin.lines("REVOKE SELECT ON t FROM ann CASCADE") == ["REVOKE"])
    #expect(ann.lines("TABLE t").first?.hasPrefix("ERROR 42501") == true)
  }
}
