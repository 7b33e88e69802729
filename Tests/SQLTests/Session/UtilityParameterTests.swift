import SQL
import Syntax
import Testing
import Values

/// CALL, DECLARE and CREATE TABLE AS take parameters as queries do: drivers bind them for procedures and server-side cursors.
@Suite struct UtilityParameterTests {
  private func run(_ session: SQLSession, _ text: String, _ values: [Datum], types: [String]) throws -> [String] {
    #expect(try session.prepare("", text).parameterTypes.map(\.description) == types)
    let sink = TextSink(session)
    try session.execute(try session.bind("", statement: "", parameters: values), sink)
    return sink.lines
  }

  @Test func aProcedureGetsItsArguments() throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE PROCEDURE p(INOUT other bool) LANGUAGE sql AS 'SELECT true'")
    _ = session.lines("CREATE PROCEDURE p(a int, INOUT b text, OUT c bigint) LANGUAGE sql AS 'SELECT b || a, 2 * a'")
    let lines = try run(
      session, "CALL p($1, $2, $3)", [.int(4), .text("x"), .null], types: ["integer", "text", "bigint"])
    #expect(lines.prefix(2) == ["b | c", "x4 | 8"])
    #expect(try session.statement("").columns?.map(\.name) == ["b", "c"])
  }

  @Test func aReadOnlyTransactionMayPrepareAWrite() throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE t (v int)")
    _ = session.lines("BEGIN READ ONLY")
    #expect(session.lines("PREPARE p AS UPDATE t SET v = $1") == ["PREPARE"])
    #expect(session.lines("EXECUTE p (1)") == ["ERROR 25006: cannot execute UPDATE in a read-only transaction"])
  }

  @Test func aCallTakesTheTypesThatDriversSend() throws {
    let session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE DOMAIN big AS bigint CHECK (VALUE > 9);
      CREATE PROCEDURE p(a bigint, INOUT b text) LANGUAGE sql AS 'SELECT b || a * 10000000000';
      CREATE PROCEDURE q(a big) LANGUAGE sql AS 'SELECT 1'
      """)
    let lines = try run(
      session, "CALL p($1::int, $2::varchar)", [.int(-4), .text("x")], types: ["integer", "character varying"])
    #expect(lines.prefix(2) == ["b", "x-40000000000"])
    #expect(throws: SQLError.self) { try run(session, "CALL q($1::int)", [.int(4)], types: ["integer"]) }
  }

  @Test func aPreparedCallFindsTheProcedureOfNow() throws {
    let session = try TestSQL().session()
    func define(_ name: String, _ told: String) -> String {
      "CREATE OR REPLACE PROCEDURE \(name)(a int, INOUT b text) LANGUAGE sql AS $$ SELECT '\(told)' || a $$"
    }
    _ = session.lines("CREATE SCHEMA s; CREATE ROLE other; \(define("p", "first")); \(define("s.p", "far"))")
    try session.prepare("c", "CALL p($1, NULL)")
    let steps = [
      ("", "first"), (define("p", "second"), "second"), ("SET search_path = s", "far"), ("RESET ALL", "second"),
    ]
    func call(_ number: Int64) throws(SQLError) -> [String] {
      let sink = TextSink(session)
      try session.execute(try session.bind("", statement: "c", parameters: [.int(number)]), sink)
      try session.sync()
      return sink.lines
    }
    for (change, told) in steps {
      _ = session.lines(change)
      for number: Int64 in 1...2 { #expect(try call(number).prefix(2) == ["b", "\(told)\(number)"]) }
    }
    _ = session.lines("REVOKE EXECUTE ON PROCEDURE p FROM PUBLIC")
    _ = try call(3)
    _ = session.lines("SET ROLE other")
    #expect(#expect(throws: SQLError.self) { try call(4) }?.state == .insufficientPrivilege)
  }

  @Test(arguments: ["", " FOR UPDATE"]) func aCursorGetsItsValues(locking: String) throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE t AS SELECT generate_series(1, 3) AS id; BEGIN")
    _ = try run(session, "DECLARE c CURSOR FOR SELECT id FROM t WHERE id > $1" + locking, [.int(1)], types: ["integer"])
    #expect(session.lines("FETCH ALL c").prefix(3) == ["id", "2", "3"])
  }

  @Test(arguments: ["", "EXPLAIN ANALYZE "]) func aNewTableGetsItsValues(explain: String) throws {
    let session = try TestSQL().session()
    _ = try run(session, explain + "CREATE TABLE t AS SELECT $1 + 1 AS n", [.int(6)], types: ["integer"])
    #expect(session.lines("TABLE t") == ["n", "7"])
  }

  @Test(
    arguments: [("int", "numeric", "5"), ("int", "float8", "5"), ("date", "timestamp", "2000-01-06 00:00:00")],
    ["", "s"])
  func parametersKeepTheirTypes(_ column: (old: String, new: String, told: String), name: String) throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE t (v \(column.old))")
    let text = "INSERT INTO t VALUES ($1)"
    // From its second time on the unnamed one is kept.
    for _ in 0..<3 { try session.prepare("", text) }
    let types = try session.prepare(name, text).parameterTypes
    _ = session.lines("ALTER TABLE t ALTER v TYPE \(column.new)")
    for _ in 0..<2 {
      try session.execute(try session.bind("", statement: name, parameters: [.int(5)]), TextSink(session))
    }
    #expect(session.lines("TABLE t") == ["v", column.told, column.told])
    #expect(try session.prepare("", text).parameterTypes != types)
  }

  @Test(arguments: [0, 5]) func aPreparedFetchHasTheColumnsOfItsCursor(limit: Int) throws {
    let session = try TestSQL().session()
    try session.prepare("f", "FETCH c")
    for (value, type) in [("7", TypeID.int4), ("'7'", .text)] {
      _ = session.lines("ROLLBACK; BEGIN; DECLARE c CURSOR FOR SELECT \(value) v")
      let (portal, sink) = (try session.bind("", statement: "f", parameters: []), TextSink(session))
      #expect(portal.columns?.map(\.type.id) == [type])
      try session.execute(portal, maxRows: limit, sink)
      #expect(sink.lines.prefix(2) == ["v", "7"])
    }
  }

  @Test func aRowOfAnAlteredTypeIsRefused() throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE TYPE c AS (a text)")
    let block =
      "DO $$ DECLARE v c[] := '{(x)}'; BEGIN ALTER TYPE c ALTER ATTRIBUTE a TYPE bigint; RAISE '%', v[1].a; END $$"
    #expect(session.lines(block).first?.contains("42804") == true)
  }

  @Test func aStatementWhoseTableIsGoneMovesWithItsSession() throws {
    let test = try TestSQL()
    let (old, new) = (test.session(), test.session())
    _ = old.lines("CREATE TABLE t (v int)")
    let text = try old.prepare("s", "INSERT INTO t VALUES ($1)").text
    _ = old.lines("DROP TABLE t")
    for case .prepare(let name, let text, let types) in try old.replay() {
      try new.prepare(name, text, parameterTypes: types.map { SQLType(TypeID($0)) })
    }
    #expect(try new.statement("s").text == text)
    _ = new.lines("CREATE TABLE t (v numeric)")
    try new.execute(try new.bind("", statement: "s", parameters: [.int(5)]), TextSink(new))
    #expect(new.lines("TABLE t") == ["v", "5"])
  }

  @Test func voidParametersStandForResults() throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE FUNCTION f(a int, OUT b int) LANGUAGE sql AS 'SELECT a + 1'")
    #expect(try session.prepare("", "SELECT * FROM f($1, $2)", parameterTypes: [.int4, .void]).columns?.count == 1)
  }

  @Test func copyKnowsNoLimitOfRows() throws {
    let session = try TestSQL().session()
    let (text, sink) = ("COPY (VALUES (1), (2)) TO STDOUT (HEADER 'TRUE')", TextSink(session))
    try session.execute(try session.bind("", try session.prepare("", text), []), maxRows: 1, sink)
    #expect(sink.lines.count > 1 && sink.lines == session.lines(text))
  }
}
