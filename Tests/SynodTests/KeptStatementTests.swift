import Synod
import Testing

/// Statements that a program keeps while their tables change.
@Suite struct KeptStatementTests {
  @Test(arguments: [false, true], ["007", "no number"]) func valuesAreReadAsTheColumnIsNow(inBlock: Bool, value: String)
    throws
  {
    let database = try Database.inMemory()
    defer { try? database.close() }
    let session = try database.makeSession()
    try session.execute("CREATE TABLE t (a int)")
    let insert = try session.prepare("INSERT INTO t VALUES ($1)")
    let select = try session.prepare("SELECT count(*) FROM t WHERE a = $1")
    try insert.execute("1")
    try database.execute("ALTER TABLE t ALTER a TYPE text")
    if inBlock { try session.execute("BEGIN; INSERT INTO t VALUES ('before')") }
    try insert.execute(value)
    #expect(try select.query(.text(value)).rows[0][0] == .int(1))
    if inBlock { try session.execute("COMMIT") }
    let stored = try database.query("SELECT a FROM t").rows.compactMap { $0[0].text }
    #expect(stored.sorted() == (["1", value] + (inBlock ? ["before"] : [])).sorted())
    try database.execute("DROP TABLE t")
    #expect(throws: DatabaseError.self) { try insert.execute(value) }
  }
}
