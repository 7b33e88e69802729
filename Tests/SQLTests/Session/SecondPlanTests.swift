import SQL
import Testing

/// A plan that counts on coming across its rows soon gives way to another where they come late.
@Suite struct SecondPlanTests {
  private let test: TestSQL
  private let session: SQLSession
  /// Only the last tasks are of new people.
  private static let late = "task t JOIN person p ON p.id = t.person WHERE p.is_new"
  /// And three of the first.
  private static let early = "task t JOIN person p ON p.id = t.person WHERE (p.is_new OR p.id = 0) AND t.name > '00002'"
  private let page = "SELECT t.id, t.name, p.name FROM \(late) ORDER BY t.name LIMIT 5"

  init() throws {
    test = try TestSQL()
    session = test.session()
    _ = session.lines(
      """
      CREATE TABLE person (id int PRIMARY KEY, is_new bool, name text);
      CREATE TABLE task (id int PRIMARY KEY, person int, name text);
      INSERT INTO person SELECT i, i >= 1900, md5(i::text) FROM generate_series(0, 1999) i;
      INSERT INTO task SELECT i * 7919 % 12000, i / 6, lpad(i::text, 5, '0') FROM generate_series(0, 11999) i;
      CREATE INDEX ON task (person); CREATE INDEX ON task (name); ANALYZE
      """)
  }

  private func plan(_ query: String) -> String {
    session.lines("EXPLAIN (ANALYZE, TIMING OFF) \(query)").joined(separator: "\n")
  }

  private func alone(_ query: String) -> [String] {
    _ = session.lines("SET synod.second_plans = off")
    defer { _ = session.lines("RESET synod.second_plans") }
    return session.lines(query)
  }

  @Test(arguments: [
    "SELECT t.id, p.name FROM \(late) ORDER BY t.name LIMIT 5 OFFSET 2",
    // The first plan has found some by then.
    "SELECT t.id, p.name FROM \(early) ORDER BY t.name LIMIT 5",
    "SELECT * FROM task WHERE person >= 1900 ORDER BY name LIMIT 3",
    "SELECT min(name) FROM task WHERE person >= 1900",
    "SELECT DISTINCT t.name FROM \(late) ORDER BY 1 LIMIT 5",
    "SELECT array_agg(id) FROM (SELECT t.id FROM \(late) ORDER BY t.name LIMIT 5) s",
    "SELECT i, (SELECT t.id FROM \(late) ORDER BY t.name LIMIT 1) FROM generate_series(1, 2) i",
    "WITH w AS MATERIALIZED (SELECT t.id FROM \(late) ORDER BY t.name LIMIT 5) TABLE w",
  ])
  func theAnswerIsTheSame(_ query: String) {
    #expect(plan(query).contains("Second Plan (answered)"), "\(plan(query))")
    let expected = alone(query)
    for _ in 0..<3 { #expect(expected.count > 1 && session.lines(query) == expected) }
  }

  @Test func itSeesWhatTheFirstDoes() {
    let query = "SELECT t.id FROM \(Self.late) AND t.id <> $1 ORDER BY t.name LIMIT 1"
    _ = session.lines(
      """
      PREPARE q (int) AS \(query);
      CREATE FUNCTION f(int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN (\(query)); END $$;
      BEGIN; DELETE FROM task WHERE name = '11400'
      """)
    #expect(plan("EXECUTE q (0)").contains("Second Plan (answered)"))
    let (first, next) = (11401 * 7919 % 12000, 11402 * 7919 % 12000)
    for (without, expected) in [(0, first), (first, next), (0, first)] {
      #expect(session.lines("EXECUTE q (\(without))").contains("\(expected)"))
      #expect(session.lines("SELECT f(\(without))").contains("\(expected)"))
    }
  }

  @Test func itsErrorsAreItsOwn() {
    let query = "SELECT name FROM task WHERE person >= 1900 AND 1 / (11999 - name::int) = 0 ORDER BY name LIMIT 1"
    #expect(plan(query).contains("Second Plan (given up)"), "\(plan(query))")
    #expect(session.lines(query).contains("11400"))
  }

  @Test func oneThatWasMisjudgedIsGivenUp() {
    let slow = "(SELECT count(*) FROM person p WHERE p.name > task.name) > 0"
    let query = "SELECT name FROM task WHERE person >= 1900 AND \(slow) ORDER BY name LIMIT 1"
    #expect(plan(query).contains("Second Plan (given up)"), "\(plan(query))")
    #expect(session.lines(query).contains("11400"))
  }

  @Test(arguments: [late, early])
  func rowsThatCannotBeHeldAreAllOfTheFirst(_ tasks: String) {
    let query = "SELECT t.id, repeat(t.name, 150000) FROM \(tasks) ORDER BY t.name LIMIT 5"
    #expect(plan(query).contains("Second Plan (given up)") == (tasks == Self.late), "\(plan(query))")
    let rows = session.lines(query)
    let isSame = rows == alone(query)
    #expect(isSame && rows.count == 6)
  }

  @Test func thereIsNoneWhereItWouldShow() {
    #expect(plan(page).contains("Second Plan"))
    _ = session.lines(
      "CREATE SEQUENCE s; CREATE FUNCTION slow(int) RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN true; END'")
    for query in [
      "\(page) FOR UPDATE", "SELECT nextval('s') FROM (\(page)) p",
      page.replacing("ORDER", with: "AND slow(t.id + p.id) ORDER"),
      "WITH w AS (INSERT INTO person VALUES (-1)) \(page)", page.replacing("LIMIT", with: "DESC LIMIT"),
    ] {
      let told = plan(query)
      #expect(told.contains("Limit") && !told.contains("Second Plan"), "\(told)")
    }
    for setting in ["BEGIN ISOLATION LEVEL SERIALIZABLE", "ROLLBACK; SET synod.second_plans = off"] {
      _ = session.lines(setting)
      #expect(!plan(page).contains("Second Plan"))
    }
  }

  @Test func aSubqueryThatIsQuickEachTimeIsNotLate() {
    let told = plan("SELECT (SELECT max(name) FROM task WHERE id % 20 = p.id % 20) FROM person p WHERE id < 400")
    #expect(told.contains("Backward using task_name_idx") && !told.contains("Second Plan"), "\(told)")
  }

  @Test func constantsStayWhatTheyWereReadAs() {
    _ = session.lines("PREPARE q AS SELECT extract(epoch FROM timestamptz '1970-01-01') FROM (\(page)) p")
    let rows = session.lines("EXECUTE q")
    _ = session.lines("SET TIME ZONE 5")
    #expect(rows.count == 6 && session.lines("EXECUTE q") == rows)
  }
}
