import Encoding
import Glibc
import SQL
import Storage
import Testing
import Transactions

/// What a session holds or remembers: advisory locks, large objects, its own deletions.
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

  @Test func aWriteToALargeObjectKeepsWhatItWaitedFor() throws {
    let sql = try TestSQL()
    let (first, second) = (sql.session(), LocalSession(sql, []))
    defer { second.close() }
    for text in ["SELECT lo_from_bytea(7, '..')", "BEGIN; SELECT lo_put(7, 0, 'a')"] { _ = first.lines(text) }
    second.submit("SELECT lo_put(7, 1, 'b')")
    while second.answer == nil, !second.isWaiting { sched_yield() }
    _ = first.lines("COMMIT")
    while second.answer == nil { sched_yield() }
    #expect(first.lines("SELECT encode(lo_get(7), 'escape')").last == "ab")
  }

  @Test func aRollbackBringsBackRowsThatWerePassedOver() throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 300)")
    let steps = [
      ("BEGIN; DELETE FROM t WHERE id < 100", "100"), ("SAVEPOINT s; INSERT INTO t VALUES (5)", "5"),
      ("ROLLBACK TO s", "100"),
      ("DELETE FROM t WHERE id < 200", "200"), ("ROLLBACK TO s", "100"),
    ]
    for (step, least) in steps { #expect(session.lines("\(step); SELECT min(id) FROM t").last == least) }
  }

  /// Its reservations of numbers are commits, but nobody's who would wait for it.
  @Test func aLoadIsNotItsOwnCrowd() throws {
    var options = TransactionManagerOptions()
    options.stagingSizeBytes = 16 << 20
    let test = try TestSQL(transactions: options)
    let answer = test.session().lines(
      """
      CREATE TABLE t (id serial PRIMARY KEY, a serial, b serial, note text); BEGIN;
      INSERT INTO t (note) SELECT repeat('v', 100) FROM generate_series(1, 30000); SELECT count(*) FROM t
      """)
    #expect(answer.last == "30000")
    let staged = try test.engine.makeCursor(KeyRange(prefix: [StagedWrite.space]), at: test.engine.visibleVersion)
    #expect(try !staged.next())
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
