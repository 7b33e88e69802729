import Dispatch
import Platform
import SQL
import Syntax
import Testing
import Transactions

/// Sessions of a server do not wait for their commits where the log is busy.
@Suite struct PendingCommitTests {
  @Test(arguments: [
    "INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (1); SELECT 1", "INSERT INTO t VALUES (1); COMMIT",
    "BEGIN; INSERT INTO t VALUES (1); COMMIT", "SELECT 1; COMMIT; INSERT INTO t VALUES (1); END",
  ])
  func aQueryCommitsOnce(_ text: String) throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines("CREATE TABLE t (i int)")
    session.deferral = CommitDeferral(writesInline: false)
    let sink = KeptResult(session)
    try session.execute(text, sink)
    let done = DispatchSemaphore(value: 0)
    try #require(session.pendingCommit).whenDone { failure in
      #expect(failure == nil)
      done.signal()
    }
    done.wait()
    try session.finishCommit(nil, sink)
    #expect(test.session().lines("TABLE t") == ["i", "1"])
  }

  /// Such a session's transactions are one object, and its statements' plans stay: neither may remember the one before.
  @Test(arguments: [true, false])
  func oneCommitAfterTheOther(writesInline: Bool) throws {
    let test = try TestSQL()
    let session = test.session()
    session.deferral = CommitDeferral(writesInline: writesInline)
    var committed: [Transaction] = []
    func run(_ text: String) throws {
      let sink = KeptResult(session)
      try session.execute(text, sink)
      guard let pending = session.pendingCommit else { return }
      committed.append(pending.transaction)
      let done = DispatchSemaphore(value: 0)
      pending.whenDone { _ in done.signal() }
      done.wait()
      try session.finishCommit(nil, sink)
    }
    try run(
      "BEGIN; CREATE TABLE t (i int PRIMARY KEY, u int UNIQUE); PREPARE add (int, int) AS INSERT INTO t VALUES ($1, $2);"
        + "EXECUTE add (0, 0); COMMIT")
    for i in 1...5 {
      try run("EXECUTE add (\(i), \(i))")
      for values in ["\(i), -1", "-1, \(i)", "0, -1"] {
        #expect(throws: SQLError.self) { try run("EXECUTE add (\(values))") }
      }
      try run("UPDATE t SET u = 10 * i WHERE i = \(i)")
      try run("BEGIN; DELETE FROM t; ROLLBACK")
      try run("SELECT pg_advisory_xact_lock(1) FROM t WHERE i = 0 FOR UPDATE")
      try run("DELETE FROM t WHERE i = \(i) AND i % 2 = 0")
    }
    for _ in 0..<2 { try run("UPDATE t SET u = 0 WHERE i = 0") }
    if !writesInline { #expect(committed.last === committed.dropLast().last && committed.count > 2) }
    let other = test.session()
    #expect(other.lines("SELECT sum(u) FROM t") == ["sum", "90"])
    #expect(other.lines("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'") == ["count", "0"])
  }

  /// Else each of a loop's clients would find the log idle, and have a write of its own.
  @Test func aSessionDoesNotWriteByItselfWhileOthersWaitForItsLoop() throws {
    let test = try TestSQL()
    nonisolated(unsafe) let session = test.session()
    _ = session.lines("CREATE TABLE t (i int)")
    session.deferral = CommitDeferral()
    let group = try EventLoopGroup(.init(loops: 1, timeSliceNanoseconds: 600_000_000_000))
    defer { group.shutDown() }
    let (loop, done) = (group.next(), DispatchSemaphore(value: 0))
    loop.execute {
      loop.execute {
        try? session.execute("INSERT INTO t VALUES (1)", KeptResult(session))
        done.signal()
      }
      for _ in 0..<2 { loop.execute {} }
    }
    done.wait()
    try #require(session.pendingCommit).whenDone { _ in done.signal() }
    done.wait()
    try session.finishCommit(nil, KeptResult(session))
    #expect(test.session().lines("TABLE t") == ["i", "1"])
  }
}
