import SQL
import Testing

/// The system column `synod_version`.
@Suite struct RowVersionTests {
  @Test(arguments: [true, false]) func aRowHasTheVersionOfItsLastWrite(_ isFlushed: Bool) throws {
    let test = try TestSQL()
    let (reader, writer) = (test.session(), test.session())
    func commit(_ statement: String) -> String {
      _ = writer.lines(statement)
      return writer.lines("SELECT synod_snapshot_version()")[1]
    }
    let first = commit("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)")
    let versions = (0..<20).map { _ in commit("UPDATE t SET n = n + 1 WHERE id = 2") }
    let query = "SELECT synod_version FROM t ORDER BY id"
    _ = reader.lines("BEGIN ISOLATION LEVEL REPEATABLE READ")
    #expect(reader.lines(query) == ["synod_version", first, versions[19]])
    let later = commit("UPDATE t SET n = 0 WHERE id = 2")
    if isFlushed { try test.engine.flush() }
    #expect(reader.lines(query) == ["synod_version", first, versions[19]])
    #expect(writer.lines(query) == ["synod_version", first, later])
    _ = reader.lines("COMMIT")
  }
}
