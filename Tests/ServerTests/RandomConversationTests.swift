import Server
import TestSupport
import Testing
import Wire

/// Well-formed messages in any order, with cancels between them: the connection ends or goes on, and leaves no lock behind.
@Suite struct RandomConversationTests {
  private static let statements = [
    "", "BEGIN", "COMMIT", "ROLLBACK", "SAVEPOINT s", "ROLLBACK TO s", "SELECT * FROM t FOR UPDATE", "SELECT $1::int",
    "SELECT 1 / (3 - g) FROM generate_series(1, 5) g", "INSERT INTO t VALUES (1), (2) RETURNING *", "DELETE FROM t",
    "COPY t FROM STDIN", "COPY t FROM STDIN (FORMAT csv); SELECT 1", "COPY t FROM STDIN (FORMAT binary)",
    "COPY t TO STDOUT", "DECLARE a CURSOR WITH HOLD FOR TABLE t", "FETCH a", "CLOSE ALL", "EXECUTE a", "DEALLOCATE ALL",
    "DISCARD ALL", "ALTER TABLE t ALTER id TYPE bigint", "ALTER TABLE t ALTER id TYPE int", "nonsense",
    "PREPARE a AS SELECT 1, 'b', 3.0", "PREPARE a AS DELETE FROM t", "EXPLAIN ANALYZE EXECUTE a", "MOVE BACKWARD ALL a",
    "CREATE TEMP TABLE u AS EXECUTE a", "DELETE FROM t WHERE CURRENT OF a", "DO 'BEGIN COMMIT; END'", "SHOW work_mem",
    "DO $$ DECLARE c refcursor = 'a'; r record; BEGIN FETCH c INTO r; CLOSE c; END $$", "TABLE pg_cursors",
    "DO $$ BEGIN EXECUTE 'EXECUTE a'; END $$", "TABLE pg_prepared_statements", "SET CONSTRAINTS ALL IMMEDIATE",
  ]

  private func messages(_ dice: inout Dice, ofCopy: Bool) throws -> [UInt8] {
    var pen = WireBuffer()
    let (name, other, text) = (dice.pick(["", "", "a"]), dice.pick(["", "", "a"]), dice.pick(Self.statements))
    switch dice.below(ofCopy ? 6 : 20) {
    case 0, 1: try pen.data(dice.pick(["3\n", "4", "\\.\n", "5\n\\.\n", "x\n", ""]))
    case 2: pen.copyDone()
    case 3: pen.copyFail("no")
    case 4: pen.flush()
    case 5...8: pen.sync()
    case 9...11: try pen.query(text)
    case 12: try pen.parse(ParseMessage(name: name, query: text))
    case 13: try pen.bind(portal: name, statement: other, parameters: dice.pick([[], [nil], [[49]]]))
    case 14: pen.describe(dice.chance(50) ? .statement(name) : .portal(name))
    case 15: pen.close(dice.chance(50) ? .statement(name) : .portal(name))
    case 16: pen.execute(portal: name, rowLimit: Int32(dice.below(3)))
    default:
      try pen.parse(ParseMessage(name: other, query: text))
      let formats = [WireFormat](repeating: .binary, count: dice.pick([0, 0, 0, 1, 3]))
      try pen.bind(portal: name, statement: other, parameters: [], resultFormats: formats)
      pen.execute(portal: name, rowLimit: Int32(dice.below(3)))
    }
    return pen.array
  }

  @Test(arguments: ["", "BEGIN", "SHOW work_mem", "EXECUTE a"]) func executeRefusesWhatOnlyParseTakes(_ text: String)
    throws
  {
    let client = try TestServer().client()
    _ = try client.say {
      try $0.parse(ParseMessage(name: "a", query: text))
      $0.sync()
    }
    #expect(try client.query("EXECUTE a").first?.hasPrefix("error ERROR 0A000") == true)
  }

  @Test(arguments: 0..<4 as Range<UInt64>) func noOrderOfMessagesDoesHarm(_ number: UInt64) throws {
    let (server, seed) = (try TestServer(), Dice.seed(0) + number)
    var dice = Dice(seed: seed)
    _ = try server.client().query("CREATE TABLE t (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
    for round in 0..<150 {
      let client = try server.client()
      client.stream.whileWaiting = { [unowned client] in
        if dice.chance(10) { client.connection.cancelStatement() }
        client.stream.later.append((try? messages(&dice, ofCopy: dice.chance(95))) ?? [])
      }
      client.stream.later = [try messages(&dice, ofCopy: true)]
      for _ in 0..<40 where !client.stream.isClosed {
        let bytes = try messages(&dice, ofCopy: false)
        client.connection.received(bytes.span.bytes)
        if dice.chance(3) { client.connection.cancelStatement() }
        let told = client.hear(awaitsReady: false)
        #expect(!told.contains { $0 == "?" || $0.contains("XX000") }, "seed \(seed), round \(round): \(told)")
      }
      client.connection.closed()
      let other = try server.client(["lock_timeout": "10min"])
      #expect(try other.query("TRUNCATE t").contains("done TRUNCATE TABLE"), "seed \(seed), round \(round)")
      other.connection.closed()
    }
  }
}
