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
}
