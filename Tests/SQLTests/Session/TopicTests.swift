import Foundation
import SQL
import Synchronization
import Testing

/// Messages in the order of commits, and consumers who have each once.
@Suite struct TopicTests {
  private static func make(_ statements: String...) throws -> (TestSQL, SQLSession) {
    let test = try TestSQL()
    let session = test.session()
    for statement in statements {
      let answer = session.lines(statement)
      #expect(!answer.contains { $0.hasPrefix("ERROR") }, "\(answer)")
    }
    return (test, session)
  }

  /// The rows of a query with one column.
  private static func column(_ session: SQLSession, _ sql: String) -> [String] { Array(session.lines(sql).dropFirst()) }

  @Test func exampleOfTheManual() throws {
    let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
      .deletingLastPathComponent().deletingLastPathComponent()
    let page = try String(contentsOf: root.appending(path: "docs/topics.md"), encoding: .utf8)
    let blocks = page.components(separatedBy: "```sql\n").dropFirst().map { $0.components(separatedBy: "```")[0] }
    let (_, session) = try Self.make()
    for block in blocks {
      let answer = session.lines(block)
      #expect(!answer.contains { $0.hasPrefix("ERROR") }, "\(answer)")
    }
    #expect(Self.column(session, "SELECT total FROM invoice") == ["5"])
    #expect(Self.column(session, "SELECT batches FROM synod_consumers") == ["0"])
    // The trigger is there by now.
    _ = session.lines("INSERT INTO purchase VALUES (2, 7)")
    #expect(
      Self.column(session, "SELECT message FROM synod_receive('purchases', 'billing')")
        == [#"{"after": {"id": 2, "total": 7}, "table": "purchase", "action": "insert", "before": null}"#])
  }

  /// Whoever commits last is last, though it has sent first, and nobody who has passed the others misses it.
  @Test func orderIsThatOfCommits() throws {
    let (test, session) = try Self.make("SELECT synod_create_topic('t')")
    let slow = test.session()
    _ = slow.lines("BEGIN; SELECT synod_send('t', '1')")
    _ = session.lines("SELECT synod_send('t', '2')")
    let take = "SELECT message FROM synod_receive('t', 'c', 10)"
    #expect(Self.column(session, take) == ["2"])
    _ = session.lines("SELECT synod_done('t', 'c', 1)")
    _ = slow.lines("SAVEPOINT s; SELECT synod_send('t', '7'); ROLLBACK TO s; COMMIT")
    _ = session.lines("BEGIN; SELECT synod_send('t', '8'); ROLLBACK")
    #expect(Self.column(session, take) == ["1"])
    #expect(Self.column(session, "SELECT message FROM synod_messages('t')") == ["2", "1"])
  }

  /// A batch that was given out again cannot be done by who had it before.
  @Test func expiredBatchesComeAgain() throws {
    let (test, session) = try Self.make(
      "CREATE TABLE done (n int)", "SELECT synod_create_topic('t')",
      "SELECT synod_send('t', to_jsonb(i)) FROM generate_series(1, 3) i")
    let late = test.session()
    #expect(Self.column(late, "SELECT message FROM synod_receive('t', 'c', 10, '10 ms')") == ["1", "2", "3"])
    _ = late.lines("BEGIN; INSERT INTO done VALUES (1)")
    _ = session.lines("SELECT pg_sleep(0.02)")
    #expect(
      Self.column(session, "SELECT batch || '/' || try || '/' || message FROM synod_receive('t', 'c', 10)") == [
        "2/2/1", "2/2/2", "2/2/3",
      ])
    #expect(late.lines("SELECT synod_done('t', 'c', 1)").first?.hasPrefix("ERROR SY002") == true)
    #expect(late.lines("COMMIT") == ["ROLLBACK"])
    #expect(session.lines("SELECT synod_done('t', 'c', 2)") == ["synod_done", ""])
    #expect(Self.column(session, "SELECT count(*) FROM done") == ["0"])
    #expect(Self.column(session, "SELECT message FROM synod_receive('t', 'c', 10)") == [])
  }

  /// A transaction that is done with a batch may ask for others, and go back.
  @Test func oneTransactionDoesSeveralBatches() throws {
    let (_, session) = try Self.make(
      "SELECT synod_create_topic('t')", "SELECT synod_set_consumer('t', 'c', 5, 2)", "SELECT synod_send('t', '1')",
      "SELECT synod_send('t', '2')", "BEGIN")
    let take = "SELECT batch || ' ' || message FROM synod_receive('t', 'c')"
    #expect(Self.column(session, take) == ["1 1"])
    _ = session.lines("SELECT synod_done('t', 'c', 1)")
    #expect(Self.column(session, take) == ["2 2"])
    #expect(Self.column(session, take) == [])
    _ = session.lines("SELECT synod_done('t', 'c', 2); SELECT synod_seek('t', 'c', 0); COMMIT")
    #expect(Self.column(session, take) == ["3 1"])
  }

  /// One bad message of five ends alone among the dead; the others are done.
  @Test func badMessagesArePutAside() throws {
    let (_, session) = try Self.make(
      "SELECT synod_create_topic('t')", "SELECT synod_set_consumer('t', 'c', 3, 1)",
      "SELECT synod_send('t', to_jsonb(i)) FROM generate_series(1, 5) i")
    var done: [String] = []
    for _ in 0..<40 {
      let rows = Self.column(session, "SELECT batch || ' ' || message FROM synod_receive('t', 'c', 10)")
      let messages = rows.map { $0.split(separator: " ") }
      guard let batch = messages.first?[0] else { break }
      if messages.contains(where: { $0[1] == "3" }) {
        #expect(session.lines("SELECT synod_extend('t', 'c', \(batch), '0')") == ["synod_extend", "t"])
      } else {
        _ = session.lines("SELECT synod_done('t', 'c', \(batch))")
        done += messages.map { String($0[1]) }
      }
    }
    #expect(done == ["1", "2", "4", "5"])
    #expect(Self.column(session, "SELECT message FROM synod_receive('t.c.dead', 'repair', 10)") == ["3"])
  }

  @Test func anotherRolesTopicGetsNoneOfThem() throws {
    let (_, session) = try Self.make(
      "CREATE ROLE other; SET ROLE other; SELECT synod_create_topic('t.c.dead'); RESET ROLE",
      "SELECT synod_create_topic('t')", "SELECT synod_set_consumer('t', 'c', 3, 1)", "SELECT synod_send('t', '1')")
    let answers = (0..<9).flatMap { _ in
      session.lines("SELECT synod_extend('t', 'c', batch, '0') FROM synod_receive('t', 'c', 1)")
    }
    #expect(answers.contains { $0.hasPrefix("ERROR 42501") })
    #expect(Self.column(session, "SELECT message FROM synod_messages('t.c.dead', 0)").isEmpty)
    #expect(
      session.lines("SET ROLE other; SELECT synod_create_topic('t.d.dead')").last?.hasPrefix("ERROR 42501") == true)
  }

  @Test func retentionByTimeAndSize() throws {
    let (test, session) = try Self.make(
      "SELECT synod_create_topic('short', '1 minute')", "SELECT synod_create_topic('small', '0', 1000)",
      "SELECT synod_create_topic('all', '0')")
    for number in 0..<20 {
      for topic in ["short", "small", "all"] {
        _ = session.lines("SELECT synod_send('\(topic)', to_jsonb(repeat('x', 100) || \(number)))")
      }
    }
    func counts() -> [String] {
      ["short", "small", "all"].flatMap { Self.column(session, "SELECT count(*) FROM synod_messages('\($0)')") }
    }
    // In microseconds since 2000.
    let now = Int64(Date().timeIntervalSince1970 * 1e6) - 946_684_800_000_000
    try test.database.sweepTopics(now: now)
    let left = counts()
    #expect(left[0] == "20" && left[2] == "20")
    #expect((4...9).contains(Int(left[1]) ?? 0), "\(left)")
    try test.database.sweepTopics(now: now + 120_000_000)
    #expect(counts() == ["0", left[1], "20"])
    // Who was behind goes on with what there is.
    #expect(
      Self.column(session, "SELECT right(message #>> '{}', 2) FROM synod_receive('small', 'c', 100)").last == "19")
  }

  /// Senders whose transactions overlap, consumers who give up in the middle: every message has its effect once.
  @Test(arguments: ["read committed", "serializable"]) func eachHasItsEffectOnce(level: String) throws {
    let (test, session) = try Self.make(
      "CREATE TABLE effect (n int)", "SELECT synod_create_topic('t')", "SELECT synod_set_consumer('t', 'c', 1000, 2)")
    let total = 120
    let finished = Mutex(0)
    let group = DispatchGroup()
    func start(_ body: @escaping @Sendable (SQLSession) -> Void) {
      group.enter()
      nonisolated(unsafe) let session = test.session()
      Thread.detachNewThread {
        _ = session.lines("SET default_transaction_isolation = '\(level)'")
        body(session)
        session.close()
        group.leave()
      }
    }
    for sender in 0..<3 {
      start { session in
        for number in stride(from: sender, to: total, by: 6) {
          let both = "SELECT synod_send('t', '\(number)'); SELECT synod_send('t', '\(number + 3)')"
          while session.lines("BEGIN; \(both); SELECT pg_sleep(0.001); COMMIT").contains(where: {
            $0.hasPrefix("ERROR")
          }) {
            _ = session.lines("ROLLBACK")
          }
        }
      }
    }
    for consumer in 0..<3 {
      start { session in
        for round in 0..<5000 where finished.withLock({ $0 }) < total {
          let rows = Self.column(
            session, "SELECT batch || ' ' || message FROM synod_receive('t', 'c', 7, '20 ms', '5 ms')")
          let messages = rows.map { $0.split(separator: " ") }
          guard let batch = messages.first?.first, !rows.contains(where: { $0.hasPrefix("ERROR") }) else { continue }
          let values = messages.map { "(\($0[1]))" }.joined(separator: ", ")
          // Some are slow, and some give up.
          let pause = (round + consumer) % 4 == 0 ? "SELECT pg_sleep(0.03);" : ""
          let end = (round + consumer) % 5 == 0 ? "ROLLBACK" : "COMMIT"
          let answer = session.lines(
            "BEGIN; INSERT INTO effect VALUES \(values); \(pause) SELECT synod_done('t', 'c', \(batch)); \(end)")
          if answer.contains(where: { $0.hasPrefix("ERROR") }) {
            _ = session.lines("ROLLBACK")
          } else if end == "COMMIT" {
            finished.withLock { $0 += messages.count }
          }
        }
      }
    }
    group.wait()
    #expect(
      session.lines("SELECT count(*), count(DISTINCT n) FROM effect") == ["count | count", "\(total) | \(total)"])
  }

  @Test func topicsBelongToTheirOwners() throws {
    let (test, session) = try Self.make("SELECT synod_create_topic('t')", "CREATE ROLE other LOGIN")
    let other = test.database.makeSession(user: "other")
    for call in ["synod_send('t', '1')", "synod_done('t', 'c', 1)", "synod_drop_topic('t')"] {
      #expect(other.lines("SELECT \(call)").first == "ERROR 42501: must be owner of topic t")
    }
    #expect(other.lines("SELECT * FROM synod_receive('t', 'c')").first == "ERROR 42501: must be owner of topic t")
    #expect(session.lines("SELECT synod_send('u', '1')").first == #"ERROR 42704: topic "u" does not exist"#)
    #expect(session.lines("SELECT synod_create_topic('t')").first == #"ERROR 42710: topic "t" already exists"#)
    #expect(session.lines("BEGIN READ ONLY; SELECT synod_send('t', '1')").contains { $0.hasPrefix("ERROR 25006") })
    _ = session.lines("ROLLBACK; SELECT synod_drop_topic('t')")
    #expect(Self.column(session, "SELECT count(*) FROM synod_topics") == ["0"])
  }

  /// Messages of a prepared transaction come behind what commits before COMMIT PREPARED.
  @Test func preparedTransactionsSendWhenTheyCommit() throws {
    let (_, session) = try Self.make(
      "SELECT synod_create_topic('t')", "BEGIN", "SELECT synod_send('t', '1')", "PREPARE TRANSACTION 'x'",
      "SELECT synod_send('t', '2')", "COMMIT PREPARED 'x'", "BEGIN", "SELECT synod_send('t', '3')",
      "PREPARE TRANSACTION 'y'", "ROLLBACK PREPARED 'y'")
    #expect(Self.column(session, "SELECT message FROM synod_messages('t')") == ["2", "1"])
  }

  @Test func aSweepSaysThatMoreIsDue() throws {
    let (test, session) = try Self.make("SELECT synod_create_topic('t', '0', 1)", "SET synchronous_commit = off")
    for _ in 0..<20_001 { _ = session.lines("SELECT synod_send('t', '1')") }
    while try test.database.sweepTopics(now: 0) {}
    #expect(Self.column(session, "SELECT count(*) FROM synod_messages('t')") == ["0"])
  }

  @Test func aNameDoesNotLeadToAnotherRolesTopic() throws {
    let (test, ann) = try Self.make(
      "CREATE ROLE ann", "SET ROLE ann", "SELECT synod_create_topic('t')",
      "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    for call in ["drop_topic('t')", "create_topic('t')", "send('t', '1')"] {
      _ = test.session().lines("SELECT synod_\(call)")
    }
    #expect(ann.lines("SELECT * FROM synod_receive('t', 'c', 1)").last?.hasPrefix("ERROR 42501") == true)
  }

  @Test func twoSpellingsAreTwoTopics() throws {
    let names = "unnest(ARRAY['\u{e4}', 'a\u{308}']) n"
    let (_, session) = try Self.make(
      "SELECT synod_create_topic(n) FROM \(names)", "SELECT synod_send(n, '1') FROM \(names)")
    #expect(Self.column(session, "SELECT (SELECT count(*) FROM synod_messages(n, 0)) FROM \(names)") == ["1", "1"])
  }

  @Test(arguments: [
    ("SELECT synod_create_topic('t')", "synod_topics"), ("CREATE PUBLICATION p", "pg_publication"),
  ])
  func aRoleDoesNotLeaveThemBehind(_ making: String, _ list: String) throws {
    let (_, session) = try Self.make(
      "CREATE ROLE ann SUPERUSER; CREATE ROLE bob", "SET ROLE ann; \(making); RESET ROLE")
    #expect(session.lines("DROP ROLE ann").first?.hasPrefix("ERROR 2BP01") == true)
    for (step, count) in [
      ("REASSIGN OWNED BY ann TO bob; DROP ROLE ann", "1"), ("DROP OWNED BY bob; DROP ROLE bob", "0"),
    ] {
      #expect(session.lines(step).last == "DROP ROLE")
      #expect(Self.column(session, "SELECT count(*) FROM \(list)") == [count])
    }
  }
}
