import SQL
import Storage
import Testing
import Transactions

/// Temporary tables are their session's alone, and end with it. What they answer is in `Scripts/execution/temporary.golden`.
@Suite struct TemporaryTableTests {
  /// The keys of rows and marks that temporary tables have left.
  private func left(_ test: TestSQL) throws -> Int {
    let transaction = try test.manager.begin()
    defer { transaction.rollback() }
    var count = 0
    for space: UInt8 in [3, 10] {
      let cursor = try transaction.cursor(KeyRange(lower: [space], upper: [space + 1]))
      defer { cursor.close() }
      while try cursor.next() { count += 1 }
    }
    return count
  }

  @Test(arguments: [
    "TYPE pg_temp.x AS ENUM ('a')", "TYPE pg_temp.x AS (a int)", "TYPE pg_temp.x AS RANGE (subtype = int)",
    "DOMAIN pg_temp.x int",
    "EXTENSION hstore SCHEMA pg_temp",
  ])
  func whatWouldOutlastTheSessionIsRefused(_ definition: String) throws {
    let session = try TestSQL().session()
    for before in ["SELECT", "CREATE TEMP TABLE t ()"] {
      _ = session.lines(before)
      #expect(session.lines("CREATE " + definition).first?.hasPrefix("ERROR 0A000: temporary") == true)
    }
  }

  @Test func noOtherSessionSeesThem() throws {
    let test = try TestSQL()
    let (one, other) = (test.session(), test.session())
    #expect(one.lines("CREATE TEMP TABLE t (a int PRIMARY KEY)") == ["CREATE TABLE"])
    #expect(other.lines("SELECT * FROM t") == ["ERROR 42P01: relation \"t\" does not exist"])
    #expect(other.lines("CREATE TEMP TABLE t (b text)") == ["CREATE TABLE"])
    #expect(one.lines("INSERT INTO t VALUES (1)") == ["INSERT 0 1"])
    #expect(other.lines("SELECT * FROM t") == ["b"])
    #expect(other.lines("SELECT count(*) FROM pg_class WHERE relname = 't'") == ["count", "1"])
    let third = test.session()
    #expect(third.lines("SELECT count(*) FROM pg_class WHERE relpersistence = 't'") == ["count", "0"])
  }

  @Test(arguments: [
    ("SELECT 1", false), ("UPDATE t SET b = 2", false), ("TRUNCATE t", false), ("DROP TABLE t", false),
    ("CREATE TEMP TABLE u ON COMMIT DROP AS TABLE lasting", false), ("SELECT FROM lasting FOR UPDATE", false),
    ("INSERT INTO lasting VALUES (9)", true), ("DELETE FROM lasting", true), ("TRUNCATE lasting", true),
    ("SELECT nextval('numbers')", true), ("CREATE TABLE other (a int)", true), ("SELECT lo_create(0)", true),
    ("NOTIFY news", true), ("SELECT txid_current()", true),
  ])
  func onlyWhatLastsWaitsForTheDisk(statement: String, waits: Bool) throws {
    let test = try TestSQL()
    let session = test.session()
    for text in [
      "CREATE TABLE lasting AS SELECT 1 a", "CREATE SEQUENCE numbers", "CREATE TEMP TABLE t (a serial, b int UNIQUE)",
      "BEGIN", "INSERT INTO t (b) VALUES (1)", statement,
    ] { _ = session.lines(text) }
    let before = test.log.durableCount
    #expect(session.lines("COMMIT") == ["COMMIT"])
    #expect(test.log.durableCount - before == (waits ? 1 : 0))
  }

  @Test func nothingMovesIntoOrOutOfTheirSchema() throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines("CREATE TABLE lasting AS SELECT 1 a; CREATE TEMP TABLE t (a int); CREATE TEMP SEQUENCE s")
    _ = session.lines("CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
    for (object, schema) in [
      ("TABLE t", "public"), ("SEQUENCE s", "public"), ("TABLE lasting", "pg_temp"), ("FUNCTION f()", "pg_temp"),
    ] {
      let answer = session.lines("ALTER \(object) SET SCHEMA \(schema)").first
      #expect(answer == "ERROR 0A000: cannot move objects into or out of temporary schemas", "\(object)")
    }
    #expect(test.session().lines("TABLE lasting") == ["a", "1"])
  }

  @Test func nothingStaysWhenTheSessionEnds() throws {
    let test = try TestSQL()
    _ = test.session().lines("CREATE TABLE lasting (a int PRIMARY KEY)")
    let before = try left(test)
    let session = test.session()
    _ = session.lines("CREATE TEMP TABLE t (a serial PRIMARY KEY, b text UNIQUE)")
    _ = session.lines("CREATE TEMP TABLE keyless AS SELECT generate_series(1, 10) AS a")
    _ = session.lines("INSERT INTO t SELECT g, g::text FROM generate_series(1, 100) g")
    // A new place for the rows, and one that is given up.
    _ = session.lines("TRUNCATE t")
    _ = session.lines("INSERT INTO t VALUES (1, 'x')")
    _ = session.lines("BEGIN")
    _ = session.lines("CREATE TEMP TABLE u AS SELECT 1 AS a")
    _ = session.lines("ROLLBACK")
    #expect(try left(test) > before)
    session.close()
    #expect(try left(test) == before)
  }

  /// What a process leaves that ends without a word is removed by the next one.
  @Test func nothingStaysAfterACrash() throws {
    let test = try TestSQL()
    let lost = test.session()
    _ = lost.lines("CREATE TABLE lasting (a int)")
    _ = lost.lines("INSERT INTO lasting VALUES (1)")
    let before = try left(test)
    _ = lost.lines("CREATE TEMP TABLE t (a int PRIMARY KEY)")
    _ = lost.lines("INSERT INTO t SELECT generate_series(1, 100)")
    test.database.removeLeftTemporaries()
    #expect(lost.lines("SELECT count(*) FROM t") == ["count", "100"], "the session is there")
    let next = try SQLDatabase(manager: test.manager)
    next.removeLeftTemporaries()
    #expect(try left(test) == before, "a lasting table keeps its row")
  }

  /// What others define and have not committed is in nobody's way.
  @Test func theyWaitForNoOtherDefinition() throws {
    let test = try TestSQL()
    let (one, other) = (test.session(), test.session())
    _ = one.lines("BEGIN")
    _ = one.lines("CREATE TABLE lasting (a int)")
    _ = other.lines("SET lock_timeout = 1000")
    #expect(other.lines("CREATE TEMP TABLE t (a int PRIMARY KEY)") == ["CREATE TABLE"])
    #expect(other.lines("CREATE INDEX ON t ((a + 1))") == ["CREATE INDEX"])
    #expect(other.lines("ALTER TABLE t ADD b int") == ["ALTER TABLE"])
    #expect(other.lines("DROP TABLE t") == ["DROP TABLE"])
    #expect(one.lines("COMMIT") == ["COMMIT"])
  }

  /// A function keeps the plans of its statements, and finds what its names mean now.
  @Test func functionsFollowThem() throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines("CREATE TABLE t (a text)")
    _ = session.lines("INSERT INTO t VALUES ('lasting')")
    _ = session.lines(
      "CREATE FUNCTION f() RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT a::text FROM t); END $$")
    #expect(session.lines("SELECT f()") == ["f", "lasting"])
    _ = session.lines("CREATE TEMP TABLE t AS SELECT 5 AS a")
    #expect(session.lines("SELECT f()") == ["f", "5"])
    _ = session.lines("DROP TABLE t")
    #expect(session.lines("SELECT f()") == ["f", "lasting"])
  }
}
