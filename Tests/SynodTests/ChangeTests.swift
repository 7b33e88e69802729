import Foundation
import Platform
import Synod
import Testing

/// Changes as others are told them: applied to a copy, one after the other, they keep it equal.
@Suite struct ChangeTests {
  /// What somebody has who knows the database by its changes alone: the rows of each table, as JSON.
  private struct Copy {
    var rows: [String: [String]] = [:]
    /// The columns whose values must differ between rows, at every moment.
    var unique: [String: [String]] = [:]
    var place: Int64 = 0
    var problems: [String] = []

    mutating func apply(_ table: String, _ action: String, _ before: String?, _ after: String?) {
      if action == "truncate" { return rows[table] = [] }
      if let before {
        if let index = rows[table, default: []].firstIndex(of: before) {
          rows[table]?.remove(at: index)
        } else {
          problems.append("\(action) of a row that \(table) does not have: \(before)")
        }
      }
      guard let after else { return }
      for column in unique[table] ?? [] {
        let value = Self.value(column, after)
        if value != "null", rows[table, default: []].contains(where: { Self.value(column, $0) == value }) {
          problems.append("\(action) makes \(column) \(value) twice in \(table), at version \(place)")
        }
      }
      rows[table, default: []].append(after)
    }

    private static func value(_ column: String, _ row: String) -> String {
      let object = try? JSONSerialization.jsonObject(with: Data(row.utf8)) as? [String: Any]
      return object?[column].map { $0 is NSNull ? "null" : "\($0)" } ?? "null"
    }

    mutating func follow(_ session: Session) throws {
      let result = try session.query(
        "SELECT version, \"table\", action, before::text, after::text FROM synod_changes(\(place), true)")
      for row in result {
        let version = row[0].int ?? 0
        #expect(version >= place, "changes come in the order of commits")
        place = version
        apply(row[1].text ?? "", row[2].text ?? "", row[3].text, row[4].text)
      }
      place = try session.query("SELECT synod_snapshot_version()")[0][0].int ?? 0
    }
  }

  private static func rows(_ session: Session, _ table: String) throws -> [String] {
    try session.query("SELECT row_to_json(whole)::text FROM \(table) whole").map { $0[0].text ?? "" }.sorted()
  }

  /// From the fifth seed on, what transactions write is in the store before they commit.
  @Test(arguments: 1...6) func aCopyStaysEqual(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let database = try LargeTransactionTests.open(stagingSizeBytes: seed > 4 ? 500 : 32 << 20)
    let session = try database.makeSession()
    let reader = try database.makeSession()
    _ = try session.execute(
      """
      CREATE TABLE a (id int PRIMARY KEY, u int UNIQUE, t text, n numeric(10, 2));
      CREATE TABLE b (x int, y text);
      CREATE TABLE p (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
      CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (20);
      CREATE TABLE p2 PARTITION OF p FOR VALUES FROM (20) TO (40);
      """)
    var copy = Copy(unique: ["a": ["id", "u"], "p1": ["id"], "p2": ["id"]])
    try copy.follow(reader)
    for round in 0..<60 {
      var text = "BEGIN;"
      for _ in 0...Int.random(in: 0...5, using: &random) { text += Self.statement(&random) + ";" }
      text += Int.random(in: 0..<8, using: &random) == 0 ? "ROLLBACK" : "COMMIT"
      // A statement that fails takes its transaction along.
      do { _ = try session.execute(text) } catch { _ = try session.execute("ROLLBACK") }
      if round % 7 == 0 { try database.flush() }
      if round % 3 != 0 { continue }
      try copy.follow(reader)
      for table in ["a", "b", "p1", "p2"] {
        #expect(
          try Self.rows(session, table) == copy.rows[table, default: []].sorted(), "table \(table), round \(round)")
      }
    }
    #expect(copy.problems.isEmpty, "\(copy.problems)")
    #expect(copy.rows.values.joined().count > 20)
  }

  private static func statement(_ random: inout SeededRandomness) -> String {
    let (i, j) = (Int.random(in: 0..<40, using: &random), Int.random(in: 0..<40, using: &random))
    switch Int.random(in: 0..<17, using: &random) {
    case 0...3: return "INSERT INTO a VALUES (\(i), \(j), 'text \(i)', \(j).5) ON CONFLICT DO NOTHING"
    case 4: return "INSERT INTO b SELECT g, 'b' || g FROM generate_series(1, \(i % 5)) g"
    case 5, 6: return "INSERT INTO p VALUES (\(i), 'p\(j)') ON CONFLICT DO NOTHING"
    case 7: return "UPDATE a SET t = NULL, n = n + 1 WHERE id % 4 = \(i % 4)"
    // Values are passed on within the transaction.
    case 8:
      return """
        UPDATE a SET u = -1 - id WHERE id IN (\(i), \(j)); UPDATE a SET u = 100 + id WHERE id = \(i);
        UPDATE a SET u = 100 + \(i) + \(j) - id WHERE id = \(j)
        """
    case 9:
      return """
        CREATE TEMPORARY TABLE s AS SELECT id, lead(u, 1, (SELECT u FROM a ORDER BY id LIMIT 1)) OVER (ORDER BY id) AS u FROM a;
        UPDATE a SET u = -1000 - id; UPDATE a SET u = s.u FROM s WHERE s.id = a.id; DROP TABLE s
        """
    case 10: return "UPDATE a SET id = id + 40 WHERE id = \(i)"
    case 11: return "DELETE FROM a WHERE id % 7 = \(i % 7); DELETE FROM b WHERE x = \(i % 5)"
    case 12: return "UPDATE p SET id = (id + 20) % 40 WHERE id = \(i)"
    case 13: return "SAVEPOINT s; DELETE FROM b; ROLLBACK TO s; UPDATE b SET y = y || '!' WHERE x = \(i % 5)"
    case 16:
      return
        "ALTER TABLE \(i % 2 == 0 ? "a" : "p") ALTER \(i % 2 == 0 ? "t TYPE text USING t" : "v TYPE text USING v") || ''"
    case 14: return i % 4 == 0 ? "TRUNCATE b; INSERT INTO b VALUES (\(j), 'new')" : "DELETE FROM p WHERE id = \(i)"
    default:
      return "DELETE FROM a WHERE id = \(i); INSERT INTO a VALUES (\(i), \(j), 'again', 0) ON CONFLICT DO NOTHING"
    }
  }

  /// A definition that writes all rows anew changes none of them; rows that change behind it in its transaction are told.
  @Test func definitionsChangeNoRows() throws {
    let database = try Database.inMemory()
    let session = try database.makeSession()
    _ = try session.execute("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 2)")
    func changes(_ text: String) throws -> [String] {
      let before = try session.query("SELECT synod_snapshot_version()")[0][0].int ?? 0
      _ = try session.execute(text)
      return try session.query("SELECT action || coalesce(after::text, '') FROM synod_changes(\(before))").map {
        $0[0].text ?? ""
      }
    }
    #expect(try changes("ALTER TABLE t ALTER v TYPE text") == [])
    #expect(try changes("ALTER TABLE t ADD COLUMN w int DEFAULT 7") == [])
    #expect(try changes("BEGIN; ALTER TABLE t ALTER v TYPE int USING v::int; COMMIT") == [])
    #expect(
      try changes("BEGIN; ALTER TABLE t ALTER v TYPE text; UPDATE t SET v = 'x' WHERE id = 1; COMMIT") == [
        "truncate", #"insert{"id":1,"v":"x","w":7}"#, #"insert{"id":2,"v":"2","w":7}"#,
      ])
    #expect(
      try changes("BEGIN; CREATE TABLE u (a int); INSERT INTO u VALUES (1); ALTER TABLE u ALTER a TYPE text; COMMIT")
        == [#"insert{"a":"1"}"#])
  }

  /// What is too large to be held as rows is told in an order in which it can be applied.
  @Test func largeTransactionsAreToldRowByRow() throws {
    let database = try Database.inMemory()
    let session = try database.makeSession()
    let reader = try database.makeSession()
    _ = try session.execute(
      """
      CREATE TABLE a (id int PRIMARY KEY, u int UNIQUE, t text); CREATE TABLE b (x int); CREATE TABLE c (x int);
      INSERT INTO a SELECT g, g, 'before' FROM generate_series(1, 100) g; INSERT INTO b VALUES (1); INSERT INTO c VALUES (1)
      """)
    var copy = Copy(unique: ["a": ["id", "u"]])
    try copy.follow(reader)
    _ = try session.execute(
      """
      BEGIN ISOLATION LEVEL REPEATABLE READ;
      DELETE FROM a WHERE id > 90; UPDATE a SET u = -u; UPDATE a SET u = id % 90 + 1; UPDATE a SET t = 'after' WHERE id < 10;
      INSERT INTO a SELECT g, g, repeat('long', 10000) FROM generate_series(95, 205) g; TRUNCATE b; INSERT INTO b VALUES (2);
      UPDATE c SET x = 2; COMMIT
      """)
    try copy.follow(reader)
    for table in ["a", "b", "c"] {
      #expect(try Self.rows(session, table) == copy.rows[table, default: []].sorted(), "table \(table)")
    }
    #expect(copy.problems.isEmpty, "\(copy.problems)")
  }

  /// What PostgreSQL's example plugin writes, to the letter: programs read it.
  @Test func changesAsText() throws {
    let database = try Database.inMemory()
    let session = try database.makeSession()
    for statement in [
      "CREATE DOMAIN code AS varchar(5)", "CREATE TYPE mood AS ENUM ('ok')",
      "CREATE TABLE t (id int PRIMARY KEY, v varchar(9), c code, m mood, n numeric(5, 2)[])",
      "SELECT pg_create_logical_replication_slot('s', 'test_decoding')",
      "INSERT INTO t VALUES (1, 'it''s', 'a', 'ok', '{1.5}')", "DELETE FROM t",
    ] { _ = try session.execute(statement) }
    let lines = try session.query("SELECT data FROM pg_logical_slot_get_changes('s', NULL, NULL, 'include-xids', '0')")
      .map { $0[0].text ?? "" }
    #expect(
      lines == [
        "BEGIN",
        "table public.t: INSERT: id[integer]:1 v[character varying]:'it''s' c[code]:'a' m[mood]:'ok' n[numeric[]]:'{1.50}'",
        "COMMIT", "BEGIN", "table public.t: DELETE: id[integer]:1", "COMMIT",
      ])
  }

  /// What a slot stands at stays, over flushes, merges and restarts.
  @Test func slotsKeepWhatFollowsThem() throws {
    let path = NSTemporaryDirectory() + "synod-changes-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: path) }
    var tuning = CoreTuning()
    tuning.log.segmentSizeBytes = 64 << 10
    tuning.log.firstSegmentSizeBytes = 16 << 10
    func open() throws -> Database {
      try Database.open(at: path, DatabaseOptions(), disk: LinuxDisk(), clock: LinuxClock(), tuning: tuning)
    }
    var database = try open()
    _ = try database.execute("CREATE TABLE t (id int PRIMARY KEY, v text)")
    _ = try database.execute("SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
    for number in 0..<20 {
      _ = try database.execute(
        "INSERT INTO t VALUES (1, repeat('\(number)', 5000)) ON CONFLICT (id) DO UPDATE SET v = excluded.v")
      if number % 5 == 0 { try database.compact() }
    }
    try database.close()
    database = try open()
    try database.compact()
    let peek = "SELECT count(*) FROM pg_logical_slot_peek_changes('s', NULL, NULL) WHERE data LIKE 'table%'"
    #expect(try database.query(peek)[0][0].int == 20)
    #expect(
      try database.query("SELECT count(*) FROM pg_logical_slot_get_changes('s', NULL, 5) WHERE data LIKE 'table%'")[0][
        0
      ].int == 2)
    #expect(try database.query(peek)[0][0].int == 18)
    _ = try database.execute("SELECT pg_drop_replication_slot('s')")
    try database.compact()
    #expect(throws: DatabaseError.self) { try database.query("SELECT * FROM synod_changes(3)") }
    try database.close()
  }

  @Test func aNewTableIsNotTruncatedForOneOfItsPartitions() throws {
    let database = try Database.inMemory()
    for text in [
      "CREATE TABLE a (v int); CREATE TABLE b (v int); CREATE PUBLICATION p FOR ALL TABLES WITH (publish_via_partition_root)",
      "SELECT pg_create_logical_replication_slot('s', 'pgoutput')",
      """
      CREATE TABLE t (v int) PARTITION BY LIST (v); ALTER TABLE t ATTACH PARTITION a FOR VALUES IN (1);
      ALTER TABLE t ATTACH PARTITION b DEFAULT; TRUNCATE a; INSERT INTO t VALUES (1)
      """,
    ] { try database.execute(text) }
    let letters = try database.query(
      "SELECT chr(get_byte(data, 0)) FROM pg_logical_slot_get_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')"
    )
    #expect(letters.map { $0[0].text } == ["B", "R", "I", "C"])
  }

  @Test func askingAnIdleSlotCommitsNothing() throws {
    let database = try Database.inMemory()
    try database.execute("SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
    try database.execute("CREATE TABLE t AS SELECT 1 AS v")
    let ask = "SELECT count(*), synod_snapshot_version() FROM pg_logical_slot_get_changes('s', NULL, 0)"
    let answers = try (0..<3).map { _ in try database.query(ask)[0].map(\.int) }
    #expect(answers[0][0] ?? 0 >= 3 && answers[1][0] == 0 && answers[1] == answers[2], "\(answers)")
  }
}
