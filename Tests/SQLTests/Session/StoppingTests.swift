import Foundation
import Platform
import SQL
import Simulation
import Storage
import Synchronization
import Testing
import Transactions

/// Statements of every kind that would run for minutes (Scripts/long-statements.sql): each ends when it is told to.
///
/// What counts here is that they end at all; how soon is measured by `tools/stop-times`.
@Suite(.serialized) struct StoppingTests {
  /// A session that another thread cancels.
  final class Shared: @unchecked Sendable {
    // `@unchecked`: the other thread only calls `cancel`, which any may; `isOver` is atomic.
    let session: SQLSession
    let isOver = Atomic(false)
    let cancellers = DispatchGroup()
    init(_ session: SQLSession) { self.session = session }
  }

  struct Fixture {
    let disk = SimulatedDisk(seed: 1)
    let sql: TestSQL
    let session: SQLSession
    let other: SQLSession

    init() throws {
      sql = try TestSQL(disk: disk)
      session = sql.session()
      other = sql.session()
      for (name, text) in LongStatements.all where name == "setup" {
        #expect(session.lines(text).allSatisfy { !$0.hasPrefix("ERROR") })
      }
    }

    /// What a stopped statement must have left: nothing.
    func expectUntouched(after name: String) throws {
      _ = session.lines("ROLLBACK")
      let state = other.lines(
        "SELECT count(*), sum(v), count(t) FROM (SELECT * FROM k FOR UPDATE NOWAIT) k; SELECT count(*) FROM child")
      #expect(state == ["count | sum | count", "2000 | 9000 | 2000", "count", "4000"], "\(name)")
      let files = try disk.list("/db").filter { $0.hasSuffix(".tmp") }
      #expect(files.isEmpty, "\(name) left \(files)")
    }
  }

  /// Runs `body`, and ends the tests where it does not return: nothing else could end it.
  static func bounded<R>(_ name: String, _ body: () throws -> R) rethrows -> R {
    let isOver = FutexWord()
    let watch = Thread {
      let end = LinuxClock().bootNanoseconds + 120_000_000_000
      while isOver.load() == 0 {
        if LinuxClock().bootNanoseconds > end { fatalError("\(name): does not end") }
        isOver.wait(while: 0, timeoutNanoseconds: 1_000_000_000)
      }
    }
    watch.start()
    defer {
      isOver.store(1)
      isOver.wake()
    }
    return try body()
  }

  @Test func statementsAreCancelled() throws {
    let fixture = try Fixture()
    let shared = Shared(fixture.session)
    for (name, text) in LongStatements.all where name != "setup" {
      shared.isOver.store(false, ordering: .relaxed)
      shared.cancellers.enter()
      let canceller = Thread {
        // Nothing is cancelled before the statement has begun: again, until it is.
        while !shared.isOver.load(ordering: .relaxed) {
          usleep(40_000)
          shared.session.cancel()
        }
        shared.cancellers.leave()
      }
      canceller.start()
      let lines = Self.bounded(name) { fixture.session.lines(text) }
      shared.isOver.store(true, ordering: .relaxed)
      #expect(
        lines.contains("ERROR 57014: canceling statement due to user request"), "\(name): \(lines.suffix(2))")
      shared.cancellers.wait()
      try fixture.expectUntouched(after: name)
    }
  }

  @Test func statementsRunOutOfTime() throws {
    let fixture = try Fixture()
    for (name, text) in LongStatements.all where name != "setup" {
      _ = fixture.session.lines("SET statement_timeout = 40")
      let lines = Self.bounded(name) { fixture.session.lines(text) }
      _ = fixture.session.lines("ROLLBACK")
      _ = fixture.session.lines("SET statement_timeout = 0")
      #expect(
        lines.contains("ERROR 57014: canceling statement due to statement timeout"), "\(name): \(lines.suffix(2))")
      try fixture.expectUntouched(after: name)
    }
  }

  /// A wait for a lock ends with the time of its statement, also where no server watches it.
  @Test func lockWaitsRunOutOfTime() throws {
    let fixture = try Fixture()
    _ = fixture.other.lines("BEGIN; UPDATE k SET v = 1 WHERE id = 1; SELECT pg_advisory_xact_lock(7)")
    for text in ["UPDATE k SET v = 2 WHERE id = 1", "SELECT pg_advisory_lock(7)", "ALTER TABLE k ADD COLUMN z int"] {
      _ = fixture.session.lines("SET statement_timeout = 40")
      let lines = Self.bounded(text) { fixture.session.lines(text) }
      #expect(lines.last == "ERROR 57014: canceling statement due to statement timeout", "\(text): \(lines)")
      _ = fixture.session.lines("SET statement_timeout = 0; SET lock_timeout = 40")
      let other = Self.bounded(text) { fixture.session.lines(text) }
      #expect(other.contains { $0.hasPrefix("ERROR 55P03: canceling statement due to lock timeout") }, "\(other)")
      _ = fixture.session.lines("SET lock_timeout = 0")
    }
    _ = fixture.other.lines("ROLLBACK")
    try fixture.expectUntouched(after: "lock waits")
  }

  /// Rows that were deleted are passed over without a row being given: that ends as well.
  @Test func passingOverDeletedRowsIsWork() throws {
    let fixture = try Fixture()
    _ = fixture.session.lines("CREATE TABLE gone (id int PRIMARY KEY)")
    _ = fixture.session.lines("INSERT INTO gone SELECT generate_series(1, 20000)")
    // Rows that came and went within a memtable are passed in a few steps.
    try fixture.sql.engine.flush()
    _ = fixture.session.lines("DELETE FROM gone WHERE id > 1")
    let transaction = try fixture.sql.manager.begin(TransactionOptions(isReadOnly: true))
    defer { transaction.rollback() }
    func pass(_ signal: StopSignal) throws {
      try signal.attended {
        let cursor = try transaction.cursor(KeyRange())
        defer { cursor.close() }
        while try cursor.next() {}
      }
    }
    let signal = StopSignal()
    try pass(signal)
    signal.raise(1)
    #expect(throws: TransactionError.self) { try pass(signal) }
  }
}

/// Scripts/long-statements.sql.
enum LongStatements {
  static let all: [(name: String, text: String)] = {
    let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
      .appendingPathComponent("Scripts/long-statements.sql")
    var found: [(name: String, text: String)] = []
    var name = ""
    for line in (try? String(contentsOf: file, encoding: .utf8))?.split(separator: "\n") ?? [] {
      if line.hasPrefix("-- ") { name = String(line.dropFirst(3)) } else { found.append((name, String(line))) }
    }
    return found
  }()
}
