import Dispatch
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
}
