import SQL
import Storage
import Testing
import Transactions

/// What ANALYZE has learnt is there after a start and at the next leader: both are another `SQLDatabase` over the same store.
@Suite struct WrittenStatisticsTests {
  private static let tables = """
    CREATE TABLE orders (customer int, number int, state text, PRIMARY KEY (customer, number));
    INSERT INTO orders
      SELECT c * 1000, n, CASE WHEN n = 1 AND c < 3 THEN 'open' ELSE 'closed' END
      FROM generate_series(1, 600) c, generate_series(1, 5) n;
    CREATE INDEX ON orders (state);
    CREATE TABLE customers (id int PRIMARY KEY, name text);
    INSERT INTO customers SELECT i, 'n' || i % 10 FROM generate_series(1, 3000) i;
    """
  private static let questions = """
    EXPLAIN SELECT * FROM orders JOIN customers ON id = customer WHERE state = 'open' AND name = 'n3';
    SELECT relname, reltuples::int8 FROM pg_class WHERE relname IN ('orders', 'customers') ORDER BY 1;
    SELECT tablename, attname, null_frac, n_distinct FROM pg_stats ORDER BY 1, 2;
    """

  @Test func whatAnOpenTransactionHasAnalyzedOutlastsSweeps() throws {
    let test = try TestSQL()
    let (loader, other) = (test.session(), test.session())
    _ = loader.lines("BEGIN; CREATE TABLE m AS SELECT generate_series(1, 50); ANALYZE m")
    for _ in 0..<150 { _ = other.lines("CREATE TABLE z AS SELECT 1; TABLE z; DROP TABLE z") }
    _ = loader.lines("COMMIT")
    #expect(other.lines("SELECT reltuples::int FROM pg_class WHERE relname = 'm'").last == "50")
  }

  private func rows(_ database: SQLDatabase, of table: String) -> String? {
    database.makeSession().lines("SELECT reltuples::int8 FROM pg_class WHERE relname = '\(table)'").last
  }

  @Test func columnsThatWereLongQuietAreStillCounted() throws {
    let found = try TestSQL().session().lines(
      """
      CREATE TABLE t AS SELECT nullif(i % 4, 0) AS few, greatest(i, 60000) AS late, CASE WHEN i < 70000 THEN 1 END AS ends,
        CASE WHEN i > 60000 AND i % 4000 = 0 THEN i END AS rare FROM generate_series(1, 100000) i;
      ANALYZE t;
      SELECT string_agg(concat_ws(' ', attname, round(null_frac::numeric * 4), round(n_distinct::numeric, (n_distinct < 0)::int)),
        ', ' ORDER BY attname) FROM pg_stats WHERE tablename = 't'
      """)
    #expect(found.last == "ends 1 1, few 1 3, late 0 -0.4, rare 4 10")
  }

  /// Makes the tables, and analyzes them when they are everybody's.
  private func analyze(_ session: SQLSession) {
    let made = session.lines(Self.tables) + session.lines("ANALYZE")
    #expect(made.allSatisfy { !$0.hasPrefix("ERROR") }, "\(made)")
  }

  /// How many records there are.
  private func records(_ test: TestSQL) throws -> Int {
    let transaction = try test.manager.begin()
    defer { transaction.rollback() }
    let cursor = try transaction.cursor(KeyRange(prefix: [5]))
    defer { cursor.close() }
    var count = 0
    while try cursor.next() { count += 1 }
    return count
  }

  @Test func answersAreTheSameAfterAStart() throws {
    let test = try TestSQL()
    analyze(test.session())
    let before = test.session().lines(Self.questions)
    #expect(before.contains("orders | 3000"))
    #expect(try SQLDatabase(manager: test.manager).makeSession().lines(Self.questions) == before)
    // The same database, after others have led.
    test.database.leadershipChanged()
    #expect(test.session().lines(Self.questions) == before)
  }

  @Test func rowsThatCameLaterAreCounted() throws {
    let test = try TestSQL()
    let session = test.session()
    analyze(session)
    _ = session.lines("INSERT INTO customers SELECT generate_series(3001, 9000)")
    test.database.settle()
    let next = try SQLDatabase(manager: test.manager)
    #expect(rows(next, of: "customers") == "9000")
    #expect(rows(next, of: "orders") == "3000")
  }

  @Test func whatIsDroppedOrRewrittenLeavesNothing() throws {
    let test = try TestSQL()
    let session = test.session()
    analyze(session)
    #expect(try records(test) == 4)
    _ = session.lines("TRUNCATE customers")
    #expect(try records(test) == 2)
    _ = session.lines("DROP TABLE orders")
    #expect(try records(test) == 0)
    test.database.settle()
    #expect(try records(test) == 0)
  }

  @Test func whatIsRolledBackIsForgotten() throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines("BEGIN; " + Self.tables + "ANALYZE; ROLLBACK")
    test.database.settle()
    #expect(try records(test) == 0)
    _ = session.lines(Self.tables)
    _ = session.lines("BEGIN; DELETE FROM customers; ANALYZE; ROLLBACK")
    test.database.settle()
    #expect(try records(test) == 0)
    #expect(rows(test.database, of: "orders") == "-1")
  }

  @Test func oneTransactionMakesAndAnalyzes() throws {
    let test = try TestSQL()
    let session = test.session()
    let asked = session.lines("BEGIN; " + Self.tables + "ANALYZE; TRUNCATE customers; COMMIT;")
    #expect(asked.last == "COMMIT", "\(asked)")
    #expect(try records(test) == 2)
  }

  /// A process that dies does not write how many rows there are by then.
  @Test func rowsGrowWithTheBytes() throws {
    let test = try TestSQL()
    let session = test.session()
    analyze(session)
    _ = session.lines("INSERT INTO customers SELECT i, 'n' || i % 10 FROM generate_series(3001, 60000) i")
    let next = try SQLDatabase(manager: test.manager)
    _ = next.makeSession().lines("EXPLAIN SELECT * FROM customers")
    let found = try #require(rows(next, of: "customers").flatMap { Int($0) })
    #expect((30_000...90_000).contains(found), "\(found)")
  }

  /// Definitions in a transaction that has analyzed go on, whatever the level.
  @Test(arguments: ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"])
  func definitionsFollowAnalyze(_ level: String) throws {
    let test = try TestSQL()
    let (session, other) = (test.session(), test.session())
    analyze(session)
    for definition in ["ALTER TABLE orders ADD note text", "TRUNCATE orders", "DROP TABLE orders"] {
      _ = session.lines("BEGIN ISOLATION LEVEL \(level); SELECT count(*) FROM orders; ANALYZE orders;")
      #expect(other.lines("ANALYZE orders") == ["ANALYZE"])
      let rest = session.lines(definition) + session.lines("COMMIT")
      #expect(rest.last == "COMMIT" && !rest.contains { $0.hasPrefix("ERROR") }, "\(definition): \(rest)")
    }
    #expect(try records(test) == 2)
  }

  @Test func readOnlyTransactionsWriteNothing() throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines(Self.tables)
    #expect(session.lines("BEGIN READ ONLY; ANALYZE; COMMIT;").last == "COMMIT")
    test.database.settle()
    #expect(try records(test) == 0)
  }

  @Test(arguments: ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"])
  func twoMayAnalyzeAtOnce(_ level: String) throws {
    let test = try TestSQL()
    let (first, second) = (test.session(), test.session())
    _ = first.lines(Self.tables)
    let begin = "BEGIN ISOLATION LEVEL \(level); SELECT count(*) FROM customers;"
    _ = first.lines(begin)
    _ = second.lines(begin)
    for session in [first, second, first] { #expect(session.lines("ANALYZE customers") == ["ANALYZE"]) }
    #expect(first.lines("COMMIT") == ["COMMIT"])
    #expect(second.lines("COMMIT") == ["COMMIT"])
    #expect(try records(test) == 2)
  }

  /// A record that another version wrote, or that is damaged, is none.
  @Test func unreadableRecordsArePassedOver() throws {
    let test = try TestSQL()
    analyze(test.session())
    let transaction = try test.manager.begin()
    let cursor = try transaction.cursor(KeyRange(prefix: [5]))
    var records: [(key: [UInt8], value: [UInt8])] = []
    while try cursor.next() { records.append(unsafe (Array(cursor.key), Array(cursor.value))) }
    cursor.close()
    transaction.rollback()
    var generator = SystemRandomNumberGenerator()
    let seed = UInt64.random(in: .min ... .max, using: &generator)
    var state = seed
    func next(_ bound: Int) -> Int {
      state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
      return Int(truncatingIfNeeded: state >> 33) % max(bound, 1)
    }
    for round in 0..<60 {
      let transaction = try test.manager.begin()
      for (key, value) in records {
        var changed = value
        switch round % 3 {
        // The table took next to nothing then, and has grown beyond all numbers.
        case 0 where round == 0 && changed.count > 25:
          changed.replaceSubrange(17..<25, with: repeatElement(1, count: 8))
        case 0: changed.removeLast(next(changed.count) + 1)
        case 1: changed[next(min(changed.count, 40))] = UInt8(next(256))
        default: changed = (0..<next(64)).map { _ in UInt8(next(256)) }
        }
        try transaction.put(key, changed)
      }
      _ = try transaction.commit()
      let answers = try SQLDatabase(manager: test.manager).makeSession().lines(Self.questions)
      #expect(answers.allSatisfy { !$0.hasPrefix("ERROR") }, "seed \(seed), round \(round): \(answers)")
    }
  }
}
