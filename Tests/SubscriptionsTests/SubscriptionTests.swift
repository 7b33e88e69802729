import Synod
import Testing

/// A subscription fills tables here and keeps them equal to the publisher's.
@Suite struct SubscriptionTests {
  private static let tables = """
    CREATE TYPE mood AS ENUM ('glad', 'sad');
    CREATE TABLE a (id int PRIMARY KEY, t text, n numeric(12, 3), f float8, b bytea, d date, z timestamptz, i interval,
      j json, jb jsonb, u uuid, ar int[], bo bool, m mood, c char(4), v varchar(9), o point);
    CREATE TABLE "Pairs" (x int, "y z" text, PRIMARY KEY (x, "y z"));
    CREATE TABLE heap (n int, t text, j json);
    CREATE TABLE made (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, w int, twice int GENERATED ALWAYS AS (w * 2) STORED);
    CREATE TABLE parent (id int PRIMARY KEY);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent)
    """
  private static let queries = [
    "SELECT * FROM a ORDER BY id", "SELECT * FROM \"Pairs\" ORDER BY 1, 2", "SELECT * FROM heap ORDER BY n, t",
    "SELECT * FROM made ORDER BY id", "SELECT * FROM parent ORDER BY id", "SELECT * FROM child ORDER BY id",
  ]

  private func expectEqual(_ pair: Pair, _ place: SourceLocation = #_sourceLocation) throws {
    for query in Self.queries {
      let difference = try pair.difference(query)
      #expect(difference == nil, "\(query): \(difference ?? "")", sourceLocation: place)
    }
  }

  @Test func tablesAreCopiedAndFollowed() throws {
    let pair = try Pair()
    try pair.both(Self.tables)
    try pair.publisher.execute(
      #"""
      INSERT INTO a VALUES (1, E'tab\tline\nback\\slash', 1.500, 0.1, '\x00ff', '2026-02-03', '2026-02-03 04:05:06.789+02',
        '1 mon 2 days 03:04:05.6', '{"a" : 1}', '{"b":[1,null]}', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{1,NULL,3}', true,
        'sad', 'ab', 'naïve', '(1,2)'), (2, NULL, 'NaN', 'Infinity', '', NULL, NULL, NULL, NULL, NULL, NULL, '{}', NULL,
        NULL, NULL, '', NULL);
      INSERT INTO "Pairs" SELECT g, 'k' || g FROM generate_series(1, 500) g;
      INSERT INTO heap VALUES (1, 'same', '[1]'), (1, 'same', '[1]'), (2, NULL, NULL);
      INSERT INTO made (w) VALUES (1), (2);
      INSERT INTO parent VALUES (1), (2); INSERT INTO child VALUES (1, 1);
      CREATE PUBLICATION p FOR ALL TABLES
      """#)
    try pair.subscribe()
    try expectEqual(pair)
    // The keys change, rows go and come, and what is alike is one row less.
    try pair.publisher.execute(
      #"""
      UPDATE a SET t = repeat('x', 3000), m = 'glad', f = -0.0 WHERE id = 1;
      UPDATE a SET id = 7, n = NULL WHERE id = 2;
      UPDATE "Pairs" SET "y z" = '"' || x WHERE x % 7 = 0; DELETE FROM "Pairs" WHERE x % 5 = 0;
      """#)
    try pair.publisher.execute("DELETE FROM heap WHERE ctid = (SELECT min(ctid::text)::tid FROM heap WHERE n = 1)")
    try pair.publisher.execute("UPDATE heap SET t = 'was null' WHERE t IS NULL; UPDATE made SET w = 5 WHERE id = 2")
    try pair.publisher.execute("UPDATE made SET id = DEFAULT WHERE id = 1")
    try pair.publisher.execute("UPDATE parent SET id = 3 WHERE id = 2; INSERT INTO child VALUES (2, 3)")
    try expectEqual(pair)
    #expect(
      try pair.awaited("SELECT srsubstate, count(*) FROM pg_subscription_rel GROUP BY 1", ["r|6"]) == nil)
    try pair.publisher.execute("TRUNCATE parent, child; TRUNCATE \"Pairs\"; INSERT INTO parent VALUES (9)")
    try expectEqual(pair)
    try pair.subscriber.execute("DROP SUBSCRIPTION s")
    #expect(try Pair.rows(pair.publisher, "SELECT slot_name FROM pg_replication_slots").isEmpty)
    #expect(try Pair.rows(pair.subscriber, "SELECT subname FROM pg_subscription").isEmpty)
  }

  @Test func whatComesBetweenTheCopyAndTheStreamIsNeitherLostNorDoubled() throws {
    let pair = try Pair()
    try pair.both("CREATE TABLE log (n int, t text)")
    try pair.publisher.execute("CREATE PUBLICATION p FOR TABLE log; ALTER TABLE log REPLICA IDENTITY FULL")
    try pair.publisher.execute("INSERT INTO log SELECT g, repeat('t', 100) FROM generate_series(1, 20000) g")
    try pair.subscribe()
    for n in 0..<200 { try pair.publisher.execute("INSERT INTO log VALUES ($1, 'later')", -n) }
    // One after the other: the slot is taken up again where the rows say.
    for _ in 0..<3 {
      try pair.subscriber.execute("ALTER SUBSCRIPTION s DISABLE")
      for n in 0..<50 { try pair.publisher.execute("INSERT INTO log VALUES ($1, 'while nobody looked')", n) }
      try pair.subscriber.execute("ALTER SUBSCRIPTION s ENABLE")
      try pair.publisher.execute("INSERT INTO log VALUES (0, 'again')")
    }
    let difference = try pair.difference("SELECT count(*), count(DISTINCT n), sum(n), sum(length(t)) FROM log")
    #expect(difference == nil, "\(difference ?? "")")
  }

  @Test func aConflictWaitsUntilItIsMendedOrPassedOver() throws {
    let pair = try Pair()
    try pair.both("CREATE TABLE t (id int PRIMARY KEY, v text)")
    try pair.publisher.execute("CREATE PUBLICATION p FOR TABLE t")
    try pair.subscribe()
    #expect(try pair.awaited("SELECT state FROM synod_subscriptions", ["following"]) == nil)
    try pair.subscriber.execute("INSERT INTO t VALUES (2, 'mine')")
    for n in 1...3 { try pair.publisher.execute("INSERT INTO t VALUES ($1, 'theirs')", n) }
    let error =
      "SELECT substr(error, 1, 5), error_detail LIKE '%\"INSERT\"%\"public.t\"%finished at%' FROM synod_subscriptions"
    #expect(try pair.awaited(error, ["23505|t"]) == nil, "\(pair.words)")
    #expect(try pair.awaited("SELECT id, v FROM t ORDER BY id", ["1|theirs", "2|mine"]) == nil)
    // Mended: it goes on by itself.
    try pair.subscriber.execute("DELETE FROM t WHERE id = 2")
    #expect(try pair.difference("SELECT * FROM t ORDER BY id") == nil)
    #expect(try pair.awaited("SELECT error FROM synod_subscriptions", ["NULL"]) == nil)

    // Passed over, by the place that the error names.
    try pair.subscriber.execute("INSERT INTO t VALUES (4, 'mine')")
    try pair.publisher.execute("INSERT INTO t VALUES (4, 'theirs')")
    try pair.publisher.execute("INSERT INTO t VALUES (5, 'theirs')")
    #expect(try pair.awaited("SELECT substr(error, 1, 5) FROM synod_subscriptions", ["23505"]) == nil)
    let place = try #require(
      try Pair.rows(
        pair.subscriber, "SELECT substring(error_detail FROM 'finished at ([0-9A-F/]+)') FROM synod_subscriptions"
      )
      .first)
    try pair.subscriber.execute("ALTER SUBSCRIPTION s SKIP (lsn = '\(place)')")
    #expect(
      try pair.awaited("SELECT id, v FROM t WHERE id > 3 ORDER BY id", ["4|mine", "5|theirs"]) == nil, "\(pair.words)")
    #expect(try pair.awaited("SELECT subskiplsn FROM pg_subscription", ["0/0"]) == nil)
  }

  @Test func anErrorCanDisableTheSubscription() throws {
    let pair = try Pair()
    try pair.both("CREATE TABLE t (id int PRIMARY KEY)")
    try pair.publisher.execute("CREATE PUBLICATION p FOR TABLE t")
    try pair.subscribe(with: "WITH (disable_on_error = true)")
    try pair.subscriber.execute("INSERT INTO t VALUES (1)")
    try pair.publisher.execute("INSERT INTO t VALUES (1)")
    #expect(try pair.awaited("SELECT subenabled FROM pg_subscription", ["f"]) == nil, "\(pair.words)")
  }

  @Test func tablesComeAndGoWithThePublication() throws {
    let pair = try Pair()
    try pair.both("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY, v int)")
    try pair.publisher.execute("CREATE PUBLICATION p FOR TABLE a; INSERT INTO a VALUES (1)")
    try pair.publisher.execute("INSERT INTO b SELECT g, g FROM generate_series(1, 10) g")
    try pair.subscribe()
    #expect(try pair.difference("SELECT * FROM a") == nil)
    try pair.publisher.execute("ALTER PUBLICATION p ADD TABLE b (id) WHERE (id > 3)")
    try pair.publisher.execute("INSERT INTO b VALUES (20, 20)")
    try pair.subscriber.execute("ALTER SUBSCRIPTION s REFRESH PUBLICATION")
    let wanted = (4...10).map { "\($0)|NULL" } + ["20|NULL"]
    #expect(try pair.awaited("SELECT * FROM b ORDER BY id", wanted) == nil, "\(pair.words)")
    try pair.publisher.execute(
      "INSERT INTO b VALUES (0, 0), (21, 21); UPDATE b SET id = 100 WHERE id = 4; INSERT INTO a VALUES (2)")
    #expect(try pair.awaited("SELECT min(id), max(id) FROM b", ["5|100"]) == nil, "\(pair.words)")
    try pair.publisher.execute("ALTER PUBLICATION p DROP TABLE a")
    try pair.subscriber.execute("ALTER SUBSCRIPTION s REFRESH PUBLICATION")
    #expect(
      try Pair.rows(pair.subscriber, "SELECT srrelid::regclass FROM pg_subscription_rel") == ["b"])
  }

  @Test func whatIsWrongIsSaidAtOnceAndPasswordsToNobody() throws {
    let pair = try Pair()
    try pair.both("CREATE TABLE t (id int PRIMARY KEY)")
    try pair.publisher.execute(
      "CREATE TABLE missing (id int); CREATE PUBLICATION p FOR TABLE t; CREATE PUBLICATION q FOR TABLE missing")
    func state(_ statement: String) -> String {
      do throws(DatabaseError) { try pair.subscriber.execute(statement) } catch {
        return "\(error.sqlState) \(error.message)"
      }
      return "done"
    }
    let create = "CREATE SUBSCRIPTION s CONNECTION"
    #expect(state("\(create) 'host' PUBLICATION p").hasPrefix("42601 invalid connection string syntax"))
    #expect(
      state("\(create) 'host=127.0.0.1 port=1 connect_timeout=5' PUBLICATION p").hasPrefix("08006 could not connect"))
    #expect(state("\(create) '\(pair.connection)' PUBLICATION q") == "42P01 relation \"public.missing\" does not exist")
    #expect(state("BEGIN; \(create) '\(pair.connection)' PUBLICATION p").hasPrefix("25001"))
    #expect(try Pair.rows(pair.publisher, "SELECT slot_name FROM pg_replication_slots").isEmpty)
    #expect(state("\(create) '\(pair.connection) password=secret' PUBLICATION p") == "done")
    #expect(state("\(create) '\(pair.connection)' PUBLICATION p").hasPrefix("42710"))

    let session = try pair.subscriber.makeSession()
    try session.execute("CREATE ROLE reader; SET ROLE reader")
    #expect(try session.query("SELECT subname, subenabled FROM pg_subscription").rows.count == 1)
    for hidden in ["SELECT subconninfo FROM pg_subscription", "SELECT * FROM pg_subscription"] {
      #expect(throws: DatabaseError.self) { try session.query(hidden) }
    }
    #expect(throws: DatabaseError.self) { try session.execute("DROP SUBSCRIPTION s") }
  }

  private static let rows = "INSERT INTO t VALUES (1, 1, 'a'), (2, 2, 'b')"
  private static let plain = "CREATE TABLE t (id int PRIMARY KEY, v int, e text)"
  private static let referred = plain + "; CREATE TABLE c (id int REFERENCES t)"
  private static let partitioned =
    plain
    + " PARTITION BY LIST (id); CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1); CREATE TABLE t2 PARTITION OF t DEFAULT"
  private static let rewrite = "UPDATE t SET v = 9 WHERE id = 1; ALTER TABLE t ALTER v TYPE bigint"

  @Test(arguments: [
    (plain, "", rewrite), (referred, "", rewrite), (partitioned, "WITH (publish_via_partition_root)", rewrite),
    (plain, "WITH (publish = 'update, delete')", rewrite),
    (partitioned, "WITH (publish_via_partition_root)", "TRUNCATE t; CREATE TABLE t3 PARTITION OF t FOR VALUES IN (3)"),
    (
      plain + "; CREATE FUNCTION f(int) RETURNS int IMMUTABLE RETURN $1; CREATE UNIQUE INDEX ON t (v) WHERE f(id) > 0",
      "",
      "UPDATE t SET v = 3 WHERE id = 2; UPDATE t SET v = 2 WHERE id = 1"
    ),
    (referred, "", "BEGIN; \(rewrite); PREPARE TRANSACTION 'x'|COMMIT PREPARED 'x'"),
    (referred, "", "TRUNCATE t, c"), (partitioned, "WITH (publish_via_partition_root)", "TRUNCATE t"),
    (
      plain + "; CREATE UNIQUE INDEX ON t (lower(e))", "",
      "UPDATE t SET e = 'c' WHERE id = 2; UPDATE t SET e = 'B' WHERE id = 1"
    ),
    (
      plain + "; CREATE UNIQUE INDEX ON t (length(e)) WHERE v = 2", "",
      "UPDATE t SET v = 0; UPDATE t SET v = 2 WHERE id = 1"
    ),
    (
      plain + "; CREATE UNIQUE INDEX ON t (v)", "WITH (publish = 'insert, update')",
      "UPDATE t SET v = -v; UPDATE t SET v = 3 + v"
    ),
    (
      plain + "; CREATE TABLE c () INHERITS (t)", "",
      "INSERT INTO c VALUES (1, 7)|DELETE FROM ONLY t WHERE id = 1|TRUNCATE ONLY t"
    ),
  ])
  func aFollowerStaysEqual(tables: String, options: String, transactions: String) throws {
    let pair = try Pair()
    try pair.both(tables)
    try pair.publisher.execute("\(Self.rows); CREATE PUBLICATION p FOR ALL TABLES \(options)")
    try pair.subscribe()
    try #require(try pair.awaited("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel", ["t"]) == nil)
    let session = try pair.publisher.makeSession()
    for text in transactions.split(separator: "|") { try session.execute(String(text)) }
    #expect(try pair.difference("SELECT * FROM t ORDER BY 1, 2") == nil)
  }

  @Test func truncatingOnePartitionIsNotToldAsItsTable() throws {
    let pair = try Pair()
    try pair.both(Self.partitioned)
    try pair.publisher.execute("\(Self.rows); CREATE PUBLICATION p FOR TABLE t WITH (publish_via_partition_root)")
    try pair.subscribe()
    #expect(try pair.difference("TABLE t") == nil)
    try pair.publisher.execute("TRUNCATE t1; INSERT INTO t VALUES (3)")
    #expect(try pair.awaited("SELECT id FROM t ORDER BY 1", ["1", "2", "3"]) == nil)
  }
}
