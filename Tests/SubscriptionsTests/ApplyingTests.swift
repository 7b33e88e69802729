import Foundation
import SQL
import Synod
import Syntax
import Testing
import Values

/// What a subscription makes of rights, triggers, other columns and interruptions.
@Suite struct ApplyingTests {
  private let pair: Pair
  private static let state = "SELECT substr(error, 1, 5) FROM synod_subscriptions"

  init() throws { pair = try Pair() }

  private func follow(_ columns: String, here: String = "", with options: String = "") throws {
    try pair.both("CREATE TABLE t (\(columns))")
    try pair.subscriber.execute(here)
    try pair.publisher.execute("CREATE PUBLICATION p FOR TABLE t")
    try pair.subscribe(with: options)
    try #require(try pair.awaited("SELECT srsubstate FROM pg_subscription_rel", ["r"]) == nil)
  }

  /// What a worker would work with, for a table that is not copied yet.
  private func idleSession() throws -> (work: SubscriptionSession, table: ObjectID) {
    try pair.both("CREATE TABLE t (v text)")
    try pair.publisher.execute("CREATE PUBLICATION p FOR TABLE t")
    try pair.subscribe(with: "WITH (enabled = false)")
    let database = try pair.subscriber.sqlDatabase()
    let work = try SubscriptionSession(database, try #require(try database.newestCatalog().subscriptions.first))
    return (work, try #require(work.tables.keys.first))
  }

  @Test func anInterruptedCopyLeavesTheRowsOfOthers() throws {
    let (work, table) = try idleSession()
    let row = [UInt8](repeating: 120, count: 1 << 20) + [10]
    var left = 70
    #expect(throws: SQLError.self) {
      try work.copy(table, "v", at: 1) { () throws(SQLError) in
        left -= 1
        guard left > 0 else { throw SQLError(.queryCanceled, "stopped") }
        return row
      }
    }
    #expect(left == 0)
    work.close()
    try pair.subscriber.execute("INSERT INTO t VALUES ('mine')")
    try pair.publisher.execute("INSERT INTO t VALUES ('theirs')")
    try pair.subscriber.execute("ALTER SUBSCRIPTION s ENABLE")
    #expect(try pair.awaited("SELECT left(v, 9) FROM t ORDER BY 1", ["mine", "theirs"]) == nil)
  }

  @Test func whoFollowsAnAlteredSubscriptionGoesNoFurther() throws {
    let (work, table) = try idleSession()
    defer { work.close() }
    let applier = ChangeApplier(work, appliesSingly: false)
    try applier.pass(10)
    try pair.subscriber.execute("ALTER SUBSCRIPTION s ADD PUBLICATION q WITH (refresh = false)")
    #expect(throws: SQLError.self) { try applier.pass(20) }
    #expect(applier.confirmed == 10)
    #expect(throws: SQLError.self) { try work.copy(table, "v", at: 1) { nil } }
  }

  @Test func thePlaceMovesWhileThePublisherIsBusyWithOtherTables() throws {
    try follow("id int")
    try pair.publisher.execute("CREATE TABLE other (id int)")
    let place = try Pair.rows(pair.publisher, "SELECT pg_current_wal_lsn()")[0]
    let hasMoved = try (0..<5000).contains { _ in
      try pair.publisher.execute("INSERT INTO other VALUES (1)")
      usleep(5000)
      return try Pair.rows(pair.subscriber, "SELECT applied_lsn > '\(place)' FROM synod_subscriptions") == ["t"]
    }
    #expect(hasMoved)
  }

  @Test func aDeferrableKeyIsCheckedWhenTheTransactionEnds() throws {
    try follow("id int PRIMARY KEY, pos int", here: "ALTER TABLE t ADD UNIQUE (pos) DEFERRABLE")
    for text in ["INSERT INTO t VALUES (1, 1), (2, 2)", "UPDATE t SET pos = 3 - pos"] {
      try pair.publisher.execute(text)
    }
    #expect(try pair.difference("TABLE t") == nil)
    try pair.publisher.execute("UPDATE t SET pos = 1")
    let named = "SELECT error LIKE '23505%' AND error_detail LIKE '%COMMIT%finished at%' FROM synod_subscriptions"
    #expect(try pair.awaited(named, ["t"]) == nil)
  }

  @Test func itIsDisabledAtTheTransactionThatFails() throws {
    try follow("id int PRIMARY KEY", here: "INSERT INTO t VALUES (50)", with: "WITH (disable_on_error)")
    try pair.subscriber.execute("ALTER SUBSCRIPTION s DISABLE")
    for n in 1...51 { try pair.publisher.execute("INSERT INTO t VALUES ($1)", n) }
    try pair.subscriber.execute("ALTER SUBSCRIPTION s ENABLE")
    try #require(try pair.awaited("SELECT subenabled FROM pg_subscription", ["f"]) == nil)
    #expect(try Pair.rows(pair.subscriber, "SELECT count(*) FROM t") == ["50"])
    #expect(try Pair.rows(pair.subscriber, Self.state) == ["23505"])
  }

  @Test(arguments: [
    ("timestamp", "timestamp(0)", "2024-01-01 00:00:00.4"), ("numeric PRIMARY KEY", "numeric(10, 2)", "1.005"),
    ("timetz[]", "timetz(1)[]", "{01:02:03.45+01}"), ("interval", "interval(0)", "1.4 s"),
  ])
  func aRowIsFoundAsItWasRounded(there: String, here: String, value: String) throws {
    try follow("v \(there)", here: "ALTER TABLE t ALTER v TYPE \(here)")
    for text in ["INSERT INTO t VALUES ('\(value)')", "DELETE FROM t"] {
      try pair.publisher.execute(text)
      #expect(try pair.difference("SELECT count(*) FROM t") == nil)
    }
  }

  @Test func changesGoByTheOwnersRights() throws {
    try follow("id int", here: "CREATE ROLE o SUPERUSER; CREATE ROLE plain; ALTER TABLE t ENABLE ROW LEVEL SECURITY")
    try pair.subscriber.execute("ALTER SUBSCRIPTION s OWNER TO o; ALTER ROLE o NOSUPERUSER")
    try pair.publisher.execute("INSERT INTO t VALUES (1)")
    #expect(try pair.awaited(Self.state, ["42501"]) == nil)
    try pair.subscriber.execute("GRANT INSERT ON t TO o")
    #expect(try pair.awaited(Self.state, ["0A000"]) == nil)
    #expect(throws: DatabaseError.self) { try pair.subscriber.execute("REASSIGN OWNED BY o TO plain") }
    try pair.subscriber.execute("REASSIGN OWNED BY o TO synod")
    #expect(try pair.difference("TABLE t") == nil)
  }

  @Test func rowsFireNoTriggersOfStatements() throws {
    try follow("id int PRIMARY KEY")
    try pair.subscriber.execute(
      """
      CREATE TABLE fired (n serial, what text); CREATE TABLE nested ();
      CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO fired (what) VALUES (TG_OP || ' ' || TG_LEVEL);
        IF TG_LEVEL = 'ROW' THEN DELETE FROM nested; END IF;
        RETURN NULL;
      END $$;
      CREATE TRIGGER s BEFORE INSERT OR TRUNCATE ON t EXECUTE FUNCTION note();
      CREATE TRIGGER r AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION note();
      CREATE TRIGGER n AFTER DELETE ON nested EXECUTE FUNCTION note();
      ALTER TABLE t ENABLE ALWAYS TRIGGER s, ENABLE ALWAYS TRIGGER r; ALTER TABLE nested ENABLE ALWAYS TRIGGER n
      """)
    for text in ["INSERT INTO t VALUES (1)", "TRUNCATE t"] { try pair.publisher.execute(text) }
    let wanted = ["INSERT ROW", "DELETE STATEMENT", "TRUNCATE STATEMENT"]
    #expect(try pair.awaited("SELECT what FROM fired ORDER BY n", wanted) == nil)
  }
}
