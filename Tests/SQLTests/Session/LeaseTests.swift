import Foundation
import SQL
import Synchronization
import Testing

/// Leases and their tokens.
@Suite struct LeaseTests {
  private func acquire(
    _ session: SQLSession, _ time: String, holder: String = "NULL", patience: String = "0"
  ) -> String {
    session.lines("SELECT synod_acquire_lease('job', '\(time)', \(holder), '\(patience)')").last ?? ""
  }

  @Test func etcdsKeysAreLockedThoughTheyAreNotThere() throws {
    let test = try TestSQL()
    let (a, b) = (test.session(), test.session())
    func fails(_ sql: String, _ state: String) -> Bool { b.lines(sql).joined().contains(state) }
    #expect(fails("SELECT synod_lock_etcd_keys('a', '', true)", "42P01"))
    _ = b.lines(
      "CREATE SCHEMA etcd; CREATE TABLE etcd.kv (key bytea PRIMARY KEY); CREATE ROLE guest; SET lock_timeout = 1")
    _ = a.lines(
      #"""
      BEGIN; SELECT synod_lock_etcd_keys('a', '', false), synod_lock_etcd_keys('c', 'e', false),
        synod_lock_etcd_keys('h', 'f', true), synod_lock_etcd_keys('x', '\x00', true)
      """#)
    let held = ["a", "aa", "b", "c", "dz", "e", "g", "x", "zz"].filter {
      fails("INSERT INTO etcd.kv VALUES ('\($0)')", "55P03")
    }
    #expect(held == ["a", "c", "dz", "x", "zz"])
    #expect([false, true].map { fails("SELECT synod_lock_etcd_keys('a', '', \($0))", "55P03") } == [false, true])
    #expect(fails("SET ROLE guest; SELECT synod_lock_etcd_keys('b', '', false)", "42501"))
  }

  @Test func oneHolderAtATimeAndTokensOnlyGrow() throws {
    let test = try TestSQL()
    let (a, b) = (test.session(), test.session())
    #expect(acquire(a, "1 minute") == "1")
    #expect(acquire(b, "1 minute") == "NULL")
    // Nobody has said who it is: the same session is another holder, too.
    #expect(acquire(a, "1 minute") == "NULL")
    #expect(b.lines("SELECT synod_renew_lease('job', 1), synod_renew_lease('job', 2)").last == "t | f")
    #expect(a.lines("SELECT synod_release_lease('job', 1), synod_release_lease('job', 1)").last == "t | f")
    #expect(acquire(b, "20 milliseconds", holder: "'b'") == "2")
    // Who names itself gets its own lease again, and its former self is a past holder.
    #expect(acquire(a, "1 minute", holder: "'b'") == "3")
    #expect(b.lines("SELECT synod_renew_lease('job', 2)").last == "f")
    #expect(a.lines("BEGIN; SELECT synod_release_lease('job', 3); ROLLBACK").contains("t"))
    // What was acquired stays acquired when the transaction around it is rolled back.
    #expect(b.lines("BEGIN; SELECT synod_acquire_lease('job', '20 milliseconds', 'c'); ROLLBACK").contains("4"))
    #expect(
      a.lines("SELECT name, holder, token, ttl_seconds, remaining_seconds BETWEEN 0 AND 0.02 FROM synod_leases").last
        == "job | c | 4 | 0.02 | t")
    usleep(21_000)
    #expect(acquire(a, "1 minute") == "5")
  }

  @Test func aTransactionDoesNotWaitForItself() throws {
    let test = try TestSQL()
    let a = test.session()
    let claim = "BEGIN; SELECT synod_claim_lease('job', '1 minute', 'a')"
    #expect(a.lines("\(claim); SELECT synod_renew_lease('job', 1)").last == "t")
    #expect(a.lines("SET LOCAL synod.fence = 'job:1'; COMMIT").last == "COMMIT")
    #expect(a.lines("\(claim); SELECT synod_release_lease('job', 2)").contains { $0.contains("55000") })
    _ = a.lines("ROLLBACK")
    #expect(
      a.lines(
        "BEGIN; SELECT synod_yield_lease('job', 9); CREATE TABLE t (); SET LOCAL synod.fence = 'job:1'; PREPARE TRANSACTION 'x'"
      ).contains {
        $0.contains("claims or yields")
      })
    let yield = "SELECT synod_yield_lease('job', 1); COMMIT"
    #expect(a.lines("BEGIN; SET LOCAL synod.fence = 'job:2'; \(yield)").contains { $0.contains("SY002") })
    #expect(a.lines("BEGIN; SET LOCAL synod.fence = 'job:1'; \(yield)").last == "COMMIT")
    #expect(acquire(a, "1 minute") == "2")
  }

  /// One that was taken later ends later, however long the statements take: the list is made in the order of names.
  @Test(arguments: [
    "BEGIN; SELECT synod_claim_lease(U&'\\00e9', '1 hour', 'a') FROM generate_series(1, 3); ROLLBACK",
    "SELECT synod_acquire_lease(U&'e\\0301', '1 hour', 'a') FROM generate_series(1, 3)",
  ])
  func nothingElseShortensALease(_ other: String) throws {
    let test = try TestSQL()
    let a = test.session()
    _ = a.lines(
      "SELECT pg_sleep(0.01); SELECT synod_acquire_lease(U&'\\00ff', '1 hour', 'a'), synod_acquire_lease(U&'\\00e9', '1 hour', 'a')"
    )
    _ = a.lines(other)
    let left = "max(remaining_seconds) FILTER (WHERE name ="
    #expect(a.lines("SELECT \(left) U&'\\00e9') >= \(left) U&'\\00ff') FROM synod_leases").last == "t")
  }

  /// One that is claimed comes with its transaction, and leaves nothing behind where that is rolled back.
  @Test func aClaimedLeaseComesWithItsTransaction() throws {
    let test = try TestSQL()
    let (a, b) = (test.session(), test.session())
    func claim(_ session: SQLSession, _ holder: String) -> String {
      session.lines("SELECT synod_claim_lease('job', '1 minute', '\(holder)')").last ?? ""
    }
    let said = "SELECT string_agg(payload, ',') FROM synod_notifications(0) WHERE channel = 'synod_leases'"
    #expect(a.lines("BEGIN; SELECT synod_claim_lease('job', '1 minute', 'a'); ROLLBACK").contains("1"))
    #expect(b.lines("SELECT count(*) FROM synod_leases").last == "0")
    #expect(b.lines(said).last == "NULL")
    _ = a.lines("BEGIN")
    #expect(claim(a, "a") == "1")
    #expect(b.lines("SELECT count(*) FROM synod_leases").last == "0")
    _ = a.lines("COMMIT")
    #expect(b.lines("SELECT name, holder, token FROM synod_leases").last == "job | a | 1")
    #expect(b.lines(said).last == "job")
    // Nothing came of this one, and the time of the lease is what it was.
    _ = a.lines("BEGIN; SELECT synod_claim_lease('job', '1 hour', 'a'); ROLLBACK")
    #expect(b.lines("SELECT token, remaining_seconds BETWEEN 1 AND 60 FROM synod_leases").last == "1 | t")
    #expect(claim(b, "b") == "NULL" && claim(a, "a") == "2")
    #expect(b.lines("SELECT synod_renew_lease('job', 2), synod_release_lease('job', 2)").last == "t | t")
    #expect(claim(b, "b") == "3")
    // Given back with a transaction, too: not before that commits.
    let both = "SELECT synod_yield_lease('job', 2), synod_yield_lease('job', 3)"
    #expect(b.lines("BEGIN; \(both); ROLLBACK").contains("f | t"))
    #expect(b.lines("SELECT remaining_seconds > 0 FROM synod_leases").last == "t")
    #expect(b.lines("SELECT synod_yield_lease('job', 3)").last == "t")
    #expect(claim(a, "a") == "4")
    #expect(b.lines("SELECT synod_claim_lease('job', '0', 'b')").first?.hasPrefix("ERROR 22023") == true)
  }

  /// At every level, and however old the transaction's snapshot is.
  @Test(arguments: ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"])
  func onlyTheNewestTokenCommits(_ level: String) throws {
    let test = try TestSQL()
    let (old, new) = (test.session(), test.session())
    _ = old.lines("CREATE TABLE t (id int PRIMARY KEY)")
    _ = old.lines("BEGIN ISOLATION LEVEL \(level); SELECT count(*) FROM t")
    // Acquired behind the snapshot of the transaction that commits under it.
    #expect(acquire(old, "10 milliseconds") == "1")
    #expect(old.lines("SET LOCAL synod.fence = 'job:1'; INSERT INTO t VALUES (1); COMMIT").last == "COMMIT")
    _ = old.lines("BEGIN ISOLATION LEVEL \(level); SET LOCAL synod.fence = 'job:1'; INSERT INTO t VALUES (2)")
    usleep(11_000)
    #expect(acquire(new, "1 minute") == "2")
    let refused = old.lines("COMMIT")
    #expect(refused.first == "ERROR SY002: the lease \"job\" is not held under token 1", "\(refused)")
    #expect(refused.dropFirst().first == "DETAIL: Its newest token is 2.")
    #expect(old.status == .idle)
    // Nothing happened, and what comes next is not under the token.
    #expect(old.lines("SELECT * FROM t") == ["id", "1"])
    #expect(old.lines("INSERT INTO t VALUES (3)") == ["INSERT 0 1"])
  }

  /// What is prepared can be committed, and its token is the newest then: the lease is nobody else's meanwhile.
  @Test func nobodyAcquiresWhatSomethingIsPreparedUnder() throws {
    let test = try TestSQL()
    let (old, new) = (test.session(), test.session())
    _ = old.lines("CREATE TABLE t (id int PRIMARY KEY)")
    for (token, end) in [(1, "COMMIT"), (2, "ROLLBACK")] {
      #expect(acquire(old, "10 milliseconds") == "\(token)")
      let prepared = old.lines(
        "BEGIN; SET LOCAL synod.fence = 'job:\(token)'; INSERT INTO t VALUES (\(token)); PREPARE TRANSACTION 'x'")
      #expect(prepared.last == "PREPARE TRANSACTION", "\(prepared)")
      usleep(11_000)
      #expect(acquire(new, "1 minute") == "NULL")
      #expect(acquire(new, "1 minute", patience: "60 milliseconds") == "NULL")
      // Its holder goes on as before.
      #expect(old.lines("SELECT synod_renew_lease('job', \(token))").last == "t")
      #expect(old.lines("SELECT synod_release_lease('job', \(token))").last == "t")
      #expect(old.lines("\(end) PREPARED 'x'") == ["\(end) PREPARED"])
    }
    #expect(acquire(new, "1 minute") == "3")
    #expect(new.lines("SELECT * FROM t") == ["id", "1"])
  }

  /// Two sessions want the lease all the time, each commits under its token, and it often passes on in the middle of that: in the
  /// order of commits tokens never decrease.
  @Test func nothingCommitsBehindTheNextHolder() throws {
    let test = try TestSQL()
    _ = test.session().lines("CREATE TABLE done (token bigint)")
    let refused = Mutex(0)
    let database = test.database
    DispatchQueue.concurrentPerform(iterations: 3) { _ in
      let session = database.makeSession()
      for _ in 0..<40 {
        // Each takes the lease from its former self, which goes on.
        let token = session.lines("SELECT synod_acquire_lease('job', '10 seconds', 'all')").last ?? ""
        for _ in 0..<3 {
          let lines = session.lines(
            "BEGIN; SET LOCAL synod.fence = 'job:\(token)'; INSERT INTO done VALUES (\(token)); COMMIT")
          if lines.contains(where: { $0.hasPrefix("ERROR SY002") }) {
            refused.withLock { $0 += 1 }
          } else {
            #expect(lines.last == "COMMIT", "\(lines)")
          }
        }
      }
    }
    let tokens = test.session().lines("SELECT token FROM done ORDER BY xmin::text::bigint").dropFirst().compactMap {
      Int($0)
    }
    #expect(tokens == tokens.sorted())
    #expect(tokens.count + refused.withLock { $0 } == 360)
  }

  /// Who waits longest is next, however the lease was given back.
  @Test(arguments: ["release", "yield"]) func waitersComeInTurn(_ way: String) throws {
    let test = try TestSQL()
    let holder = test.session()
    #expect(acquire(holder, "1 minute") == "1")
    let order = Mutex<[Int]>([])
    let released = Mutex(0)
    for waiter in 0..<3 {
      let waits = Moved(session: test.session())
      Thread.detachNewThread {
        let token = waits.session.lines("SELECT synod_acquire_lease('job', '1 minute', NULL, '1 minute')").last ?? ""
        order.withLock { $0.append(waiter) }
        _ = waits.session.lines("SELECT synod_release_lease('job', \(token))")
        released.withLock { $0 += 1 }
      }
      let end = Date().addingTimeInterval(20)
      // Its place in the queue is a lock, held or waited for.
      let queue: [UInt8] = [9, 2] + Array("job".utf8)
      while Date() < end, test.manager.locks().count(where: { $0.keys.lower == queue }) <= waiter { usleep(1000) }
    }
    // Nobody overtakes who waits.
    #expect(holder.lines("SELECT synod_\(way)_lease('job', 1)").last == "t")
    let end = Date().addingTimeInterval(20)
    while Date() < end, released.withLock({ $0 }) < 3 { usleep(1000) }
    #expect(order.withLock { $0 } == [0, 1, 2])
    // A wait has its end.
    #expect(acquire(holder, "1 minute") != "NULL")
    #expect(acquire(test.session(), "1 minute", patience: "20 milliseconds") == "NULL")
  }

  @Test func nonsenseIsRefused() throws {
    let session = try TestSQL().session()
    func state(_ sql: String) -> Substring? {
      session.lines(sql).first { $0.hasPrefix("ERROR") }?.dropFirst(6).prefix(5)
    }
    #expect(state("SELECT synod_acquire_lease('a', '0')") == "22023")
    #expect(state("SELECT synod_acquire_lease('a', '-1 second')") == "22023")
    #expect(state("SELECT synod_acquire_lease('a', '100 years')") == "22023")
    #expect(state("SELECT synod_acquire_lease('a', '178000000 years')") == "22023")
    #expect(state("SELECT synod_acquire_lease('', '1 second')") == "22023")
    #expect(state("SELECT synod_acquire_lease(repeat('x', 256), '1 second')") == "22023")
    #expect(state("SELECT synod_acquire_lease(NULL, '1 second')") == "22004")
    #expect(state("SELECT synod_acquire_lease('a', NULL)") == "22004")
    #expect(session.lines("SELECT synod_renew_lease('a', 1), synod_release_lease('a', -1)").last == "f | f")
    for text in ["a", "a:", ":1", "a:-1", "a:x"] { #expect(state("SET synod.fence = '\(text)'") == "22023", "\(text)") }
    // A token of the future, and a lease that nobody ever held.
    #expect(session.lines("SELECT synod_acquire_lease('a:b', '1 second')").last == "1")
    #expect(state("BEGIN; SET LOCAL synod.fence = 'a:b:2'; COMMIT") == "SY002")
    #expect(
      session.lines("BEGIN; SET LOCAL synod.fence = 'a:b:1'; SELECT synod_fence('a:b'), synod_fence('a'); COMMIT")
        .contains("1 | NULL"))
    #expect(state("BEGIN; SET LOCAL synod.fence = 'nobody:1'; COMMIT") == "SY002")
    // Of the session: every transaction that writes.
    #expect(session.lines("SET synod.fence = 'nobody:1'") == ["SET"])
    #expect(session.lines("SELECT 1").last == "1")
    #expect(state("CREATE TABLE t (id int)") == "SY002")
    #expect(session.lines("RESET synod.fence; CREATE TABLE t (id int)").last == "CREATE TABLE")
  }

  /// A table that is changed under a token alone, by whatever statement, and the token counts that held then.
  @Test func aTableDemandsItsFence() throws {
    let test = try TestSQL()
    let session = test.session()
    func state(_ sql: String) -> Substring? {
      session.lines(sql).first { $0.hasPrefix("ERROR") }?.dropFirst(6).prefix(5)
    }
    _ = session.lines("CREATE TABLE invoice (id int PRIMARY KEY); CREATE TABLE receipt (id int PRIMARY KEY)")
    for (table, lease) in [("invoice", "invoices"), ("receipt", "receipts")] {
      #expect(
        session.lines(
          """
          CREATE TRIGGER fenced BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON \(table)
          EXECUTE FUNCTION synod_demand_fence('\(lease)')
          """) == ["CREATE TRIGGER"])
      #expect(session.lines("SELECT synod_acquire_lease('\(lease)', '1 hour', 'me')").last == "1")
    }
    for sql in [
      "INSERT INTO invoice VALUES (1)", "UPDATE invoice SET id = 2", "DELETE FROM invoice", "TRUNCATE invoice",
      "BEGIN; SET LOCAL synod.fence = 'receipts:1'; INSERT INTO invoice VALUES (1); COMMIT",
    ] {
      #expect(state(sql) == "SY002", "\(sql)")
      _ = session.lines("ROLLBACK")
    }
    #expect(
      session.lines("BEGIN; SET LOCAL synod.fence = 'invoices:1'; INSERT INTO invoice VALUES (1); COMMIT").last
        == "COMMIT")
    // One transaction changes the tables of two leases, and both must still hold.
    func changeBoth(_ id: Int) -> [String] {
      session.lines(
        """
        BEGIN; SET LOCAL synod.fence = 'invoices:1'; INSERT INTO invoice VALUES (\(id));
        SET LOCAL synod.fence = 'receipts:1'; INSERT INTO receipt VALUES (\(id)); SET LOCAL synod.fence = ''; COMMIT
        """)
    }
    #expect(changeBoth(2).last == "COMMIT")
    #expect(test.session().lines("SELECT synod_acquire_lease('invoices', '1 hour', 'me')").last == "2")
    #expect(changeBoth(3).contains { $0.hasPrefix("ERROR SY002: the lease \"invoices\"") })
    _ = session.lines("ROLLBACK")
    #expect(session.lines("SELECT count(*) FROM invoice").last == "2")
    // What was undone demands nothing.
    #expect(
      session.lines(
        """
        BEGIN; SAVEPOINT s; SET LOCAL synod.fence = 'invoices:1'; INSERT INTO invoice VALUES (4); ROLLBACK TO s;
        SET LOCAL synod.fence = 'invoices:2'; INSERT INTO invoice VALUES (4); COMMIT
        """
      ).last == "COMMIT")
    #expect(
      session.lines("SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgname = 'fenced' ORDER BY 1").contains {
        $0.hasSuffix("ON public.invoice FOR EACH STATEMENT EXECUTE FUNCTION synod_demand_fence('invoices')")
      })
    _ = session.lines("CREATE TRIGGER odd BEFORE INSERT ON receipt EXECUTE FUNCTION synod_demand_fence()")
    #expect(state("BEGIN; SET LOCAL synod.fence = 'receipts:1'; INSERT INTO receipt VALUES (9)") == "22023")
  }

  /// As many holders as there are places, who come back to their own, and wait in turn.
  @Test func placesOfASemaphoreAreTakenInTurn() throws {
    let test = try TestSQL()
    let session = test.session()
    func take(_ holder: String, patience: String = "0") -> String? {
      session.lines("SELECT synod_acquire_place('pool', 3, '1 hour', \(holder), '\(patience)')").last
    }
    #expect((1...3).map { take("'\($0)'") } == ["pool/1:1", "pool/2:1", "pool/3:1"])
    #expect(take("NULL") == "NULL")
    #expect(take("'2'") == "pool/2:2")
    #expect(take("'4'", patience: "20 milliseconds") == "NULL")
    #expect(session.lines("SELECT synod_renew_lease('pool/2:1'), synod_renew_lease('pool/2:2')").last == "f | t")
    let waits = Moved(session: test.session())
    let got = Mutex("")
    Thread.detachNewThread {
      let text = waits.session.lines("SELECT synod_acquire_place('pool', 3, '1 hour', 'w', '1 minute')").last
      got.withLock { $0 = text ?? "nothing" }
    }
    let queue: [UInt8] = [9, 2] + Array("pool".utf8)
    let end = Date().addingTimeInterval(60)
    while Date() < end, !test.manager.locks().contains(where: { $0.keys.lower == queue }) { usleep(1000) }
    #expect(session.lines("SELECT synod_release_lease('pool/3:1')").last == "t")
    while Date() < end, got.withLock({ $0.isEmpty }) { usleep(1000) }
    #expect(got.withLock { $0 } == "pool/3:2")
    // Each place is a lease: a commit under its token is fenced.
    #expect(
      session.lines("BEGIN; SET LOCAL synod.fence = 'pool/3:1'; COMMIT").contains { $0.hasPrefix("ERROR SY002") })
    for places in ["0", "1001", "-1"] {
      #expect(
        session.lines("SELECT synod_acquire_place('pool', \(places), '1 hour')").first?.hasPrefix("ERROR 22023") == true
      )
    }
  }

  /// Who leads is told to whoever listens.
  @Test func grantsAndReleasesAreSaid() throws {
    let session = try TestSQL().session()
    _ = session.lines("SELECT synod_acquire_lease('a', '1 hour')")
    _ = session.lines("SELECT synod_acquire_lease('b', '1 hour')")
    _ = session.lines("SELECT synod_acquire_lease('a', '1 hour'), synod_renew_lease('a', 1)")
    _ = session.lines("SELECT synod_release_lease('a', 1)")
    #expect(
      session.lines("SELECT payload FROM synod_notifications(0) WHERE channel = 'synod_leases'").dropFirst() == [
        "a", "b", "a",
      ])
  }

  /// What the manual makes a barrier and a queue of, while many come at the same time.
  @Test func recipesHoldUnderLoad() throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines(
      """
      CREATE TABLE barrier (name text PRIMARY KEY, missing int NOT NULL); INSERT INTO barrier VALUES ('start', 8);
      CREATE TABLE task (id int PRIMARY KEY); INSERT INTO task SELECT generate_series(1, 40)
      """)
    let database = test.database
    let taken = Mutex<[Int]>([])
    DispatchQueue.concurrentPerform(iterations: 8) { _ in
      let own = database.makeSession()
      _ = own.lines(
        """
        WITH here AS (UPDATE barrier SET missing = missing - 1 WHERE name = 'start' RETURNING missing)
        SELECT pg_notify('start', 'go') FROM here WHERE missing = 0
        """)
      while let id = own.lines(
        """
        DELETE FROM task WHERE id = (SELECT id FROM task ORDER BY id FOR UPDATE SKIP LOCKED LIMIT 1) RETURNING id
        """
      ).compactMap({ Int($0) }).first {
        taken.withLock { $0.append(id) }
      }
    }
    #expect(session.lines("SELECT count(*) FROM synod_notifications(0) WHERE channel = 'start'").last == "1")
    #expect(taken.withLock { $0.sorted() } == Array(1...40))
  }
}

/// `@unchecked Sendable`: a session that another thread has from now on.
private struct Moved: @unchecked Sendable { let session: SQLSession }
