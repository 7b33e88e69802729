import SQL
import Testing

/// A cursor that calls a stable function gives the rows that it would have given when it was opened.
@Suite struct StableCursorTests {
  private let test: TestSQL
  private let session: SQLSession
  private let query = "SELECT f(i) FROM generate_series(1, 4) i"
  private let rows = (1...4).map { "v\($0) x synod" }

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE ROLE ann; SET app.tenant = x; CREATE TABLE t AS SELECT i AS id, 'v' || i AS v FROM generate_series(1, 4) i;
      CREATE FUNCTION f(i int) RETURNS text STABLE LANGUAGE plpgsql AS $$ BEGIN
        RETURN concat_ws(' ', (SELECT v FROM t WHERE id = i), current_setting('app.tenant'), current_setting('app.new', true), current_user);
      EXCEPTION WHEN division_by_zero THEN RETURN NULL; END $$;
      CREATE FUNCTION opened() RETURNS void SECURITY DEFINER LANGUAGE plpgsql AS $$
        DECLARE c refcursor := 'c'; BEGIN OPEN c FOR \(query); END $$;
      CREATE FUNCTION fetched(OUT v text) LANGUAGE plpgsql AS $$ DECLARE c refcursor := 'c'; BEGIN FETCH c INTO v; END $$
      """)
  }

  @Test func rowsAreComputedWhenTheyAreFetched() {
    _ = session.lines("BEGIN; DECLARE c CURSOR FOR SELECT f(2 / (3 - i)) FROM generate_series(1, 4) i")
    #expect(session.lines("FETCH 2 FROM c") == ["f"] + rows.prefix(2))
    #expect(session.lines("FETCH c").last?.hasPrefix("ERROR 22012") == true)
  }

  @Test(
    arguments: [
      "UPDATE t SET v = 'new'", "TRUNCATE t", "DROP TABLE t", "CREATE UNIQUE INDEX ON t (id); SELECT f(1)",
      "ALTER TABLE t ALTER v TYPE int USING 7", "CREATE TEMPORARY TABLE t (id int, v text)", "SET ROLE ann",
      "SET app.tenant = y", "SET app.new = y", "SET search_path = ''",
      "CREATE OR REPLACE FUNCTION f(i int) RETURNS text RETURN 'new'",
    ], [true, false])
  func whateverComesBetween(_ change: String, isOwn: Bool) {
    _ = session.lines("BEGIN; DECLARE c NO SCROLL CURSOR FOR \(query); FETCH c")
    let changer = isOwn ? session : test.session()
    if !isOwn { _ = changer.lines("SET app.tenant = x") }
    #expect(!changer.lines(change).contains { $0.hasPrefix("ERROR") })
    let state =
      "SELECT current_user, current_setting('app.tenant'), current_setting('app.new', true), to_regclass('t')::oid"
    let before = session.lines(state)
    #expect(session.lines("SELECT public.fetched()").last == rows[1])
    #expect(session.lines("FETCH ALL FROM c") == ["f"] + rows.suffix(2))
    #expect(session.lines(state) == before)
  }

  @Test func aTriggersCursorKeepsItsTables() {
    let told = session.lines(
      """
      CREATE FUNCTION g() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE c refcursor := 'c'; BEGIN
        OPEN c FOR SELECT f(1) UNION ALL SELECT v FROM n; RETURN NULL; END $$;
      CREATE TRIGGER g AFTER INSERT ON t REFERENCING NEW TABLE n EXECUTE FUNCTION g();
      INSERT INTO t VALUES (9, 'new'); FETCH ALL FROM c
      """)
    #expect(told.suffix(2) == [rows[0], "new"])
  }

  @Test func aDefinersCursorKeepsItsRights() {
    #expect(session.lines("BEGIN; SET ROLE ann; SELECT opened(); FETCH ALL FROM c").suffix(4) == rows[...])
    #expect(session.lines("SELECT f(1)").contains { $0.hasPrefix("ERROR 42501") })
  }

  @Test(arguments: ["DELETE FROM t", "DELETE FROM t; COMMIT", "DROP TABLE IF EXISTS t", "SET app.tenant = y"])
  func aLoopGoesOn(_ step: String) {
    let told = session.lines(
      "DO $$ DECLARE r record; BEGIN FOR r IN \(query) LOOP \(step); RAISE INFO '%', r.f; END LOOP; END $$")
    #expect(told.filter { $0.hasPrefix("INFO") }.map { String($0.suffix(10)) } == rows)
  }
}
