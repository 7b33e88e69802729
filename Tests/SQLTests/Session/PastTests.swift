import Encoding
import SQL
import Storage
import Syntax
import Testing
import Transactions

/// AS OF: SQLSession+Past.swift.
@Suite struct PastTests {
  /// A table that had one row, then two, then none, and the moments between.
  private func story() throws -> (test: TestSQL, session: SQLSession, times: [String]) {
    let test = try TestSQL()
    let session = test.session()
    var times: [String] = []
    for statement in [
      "CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (2)", "DELETE FROM t",
    ] {
      _ = session.lines(statement)
      times.append(session.lines("SELECT clock_timestamp()")[1])
    }
    return (test, session, times)
  }

  @Test func aTableIsReadAtATime() throws {
    let (test, session, times) = try story()
    defer { withExtendedLifetime(test) {} }
    for (time, count) in zip(times, ["0", "1", "2", "0"]) {
      #expect(session.lines("SELECT count(*) FROM t AS OF SYSTEM TIME '\(time)'") == ["count", count])
      #expect(session.lines("SELECT count(*) FROM t AS OF TIMESTAMP '\(time)'") == ["count", count])
      #expect(session.lines("SELECT count(*) FROM t AS OF SYSTEM TIME timestamptz '\(time)'") == ["count", count])
    }
    let past = times[1...2].map { "t AS OF SYSTEM TIME '\($0)'" }
    #expect(session.lines("SELECT count(*) FROM \(past[0]) a, \(past[1]) b") == ["count", "2"])
    let version = session.lines("SELECT synod_version_at('\(times[2])')")[1]
    #expect(session.lines("SELECT count(*) FROM t AS OF SYSTEM TIME \(version)") == ["count", "2"])
    #expect(session.lines("SELECT count(*) FROM t AS OF SYSTEM TIME interval '-1 us'") == ["count", "0"])
    #expect(session.lines("SELECT count(*) FROM t AS OF SYSTEM TIME '-1 us'") == ["count", "0"])
  }

  @Test func aCommitBetweenAMarkAndItsWritingGetsATime() throws {
    let (test, session, _) = try story()
    let mark = VersionTimes.Mark(time: test.manager.pastReference, version: test.engine.visibleVersion)
    _ = session.lines("INSERT INTO t VALUES (3)")
    try test.manager.write(mark, forgettingBefore: 0)
    // One more is written, and then a database at rest stays so.
    for _ in 0..<3 { try test.manager.keepHistory(.max) }
    #expect(try test.manager.writtenTimes().map(\.version) == [mark.version, mark.version.advanced(by: 2)])
  }

  @Test func aTransactionIsReadAtATime() throws {
    let (test, session, times) = try story()
    defer { withExtendedLifetime(test) {} }
    _ = session.lines("ALTER TABLE t ADD COLUMN later int")
    for begin in [
      "BEGIN AS OF SYSTEM TIME '\(times[2])'", "BEGIN; SET TRANSACTION AS OF SYSTEM TIME '\(times[2])'",
      "BEGIN AS OF TIMESTAMP '\(times[2])'; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
    ] {
      _ = session.lines(begin)
      // Definitions are those of then.
      #expect(session.lines("SELECT * FROM t ORDER BY id") == ["id", "1", "2"], "\(begin)")
      #expect(session.lines("INSERT INTO t VALUES (3)").joined().contains("25006"))
      _ = session.lines("ROLLBACK")
    }
    _ = session.lines("BEGIN")
    _ = session.lines("SELECT 1")
    #expect(session.lines("SET TRANSACTION AS OF SYSTEM TIME '-1 us'").joined().contains("25001"))
    _ = session.lines("ROLLBACK")
    #expect(session.lines("SELECT * FROM t") == ["id | later"])
  }

  @Test func whatCannotBeReadIsRefused() throws {
    let (test, session, times) = try story()
    func refusal(_ time: String) -> String {
      session.lines("SELECT * FROM t AS OF SYSTEM TIME \(time)").joined(separator: "\n")
    }
    #expect(refusal("'1999-01-01'").contains("72000"))
    #expect(refusal("now() + interval '1 hour'").contains("22023"))
    #expect(refusal("'soon'").contains("22007"))
    #expect(refusal("NULL::timestamptz").contains("22023"))
    _ = session.lines("ALTER TABLE t ADD COLUMN later int")
    #expect(refusal("'\(times[2])'").contains("55000"))
    #expect(refusal("'\(times[2])'").contains("BEGIN AS OF"))
    // What was collected says from when on there is something to read.
    _ = session.lines("INSERT INTO t VALUES (1, 1)")
    try test.engine.compact()
    let gone = refusal("'\(times[3])'")
    #expect(gone.contains("72000") && gone.contains("The oldest that can be read is that of 20"), "\(gone)")
    let oldest = try #require(gone.firstMatch(of: /is that of (.*)\./)).1
    #expect(session.lines("SELECT * FROM t AS OF SYSTEM TIME '\(oldest)'") == ["id | later", "1 | 1"])
  }
}
