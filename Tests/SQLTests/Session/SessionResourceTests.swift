import SQL
import Testing
import Transactions

/// Advisory locks and large objects, beside another session and beyond memory.
@Suite struct SessionResourceTests {
  @Test(arguments: ["", "_shared"], ["", "_shared"])
  func oneModeOfAnAdvisoryLockOutlastsTheOther(first: String, released: String) throws {
    let sql = try TestSQL()
    let (own, other) = (sql.session(), sql.session())
    func opposite(_ mode: String) -> String { mode.isEmpty ? "_shared" : "" }
    for call in ["lock\(first)", "lock\(opposite(first))", "unlock\(released)"] {
      _ = own.lines("SELECT pg_advisory_\(call)(-1, -2)")
    }
    #expect(other.lines("SELECT pg_try_advisory_lock(-1, -2), pg_try_advisory_lock(0, -2)").last == "f | t")
    _ = own.lines("SELECT pg_advisory_unlock\(opposite(released))(-1, -2)")
    #expect(other.lines("SELECT pg_try_advisory_lock(-1, -2)").last == "t")
  }

  @Test func largeObjectsOutgrowMemory() throws {
    var options = TransactionManagerOptions()
    (options.stagingSizeBytes, options.transactionSizeBytes) = (64 << 10, 2 << 20)
    let session = try TestSQL(transactions: options).session()
    let answer = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, piece bytea); INSERT INTO t VALUES (1, repeat('abc', 3000)::bytea);
      SELECT lo_create(7), lo_open(7, 131072);
      SELECT count(lowrite(0, piece)) FROM (SELECT piece, generate_series(1, 400) FROM t WHERE id = 1) pieces
      """)
    #expect(answer.last == "400")
    #expect(session.lines("SELECT lo_get(7) = repeat('abc', 1200000)::bytea").last == "t")
  }
}
