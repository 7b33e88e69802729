import Server
import Testing

/// What clients say and are told that follow the changes.
@Suite struct ChangeConversationTests {
  private func copyData(_ payload: [UInt8]) -> [UInt8] {
    [UInt8(ascii: "d")] + big(UInt32(payload.count + 4)) + payload
  }

  private func big<T: FixedWidthInteger>(_ number: T) -> [UInt8] {
    (0..<T.bitWidth / 8).reversed().map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
  }

  /// `r`: everything through a place was received.
  private func status(_ place: UInt64) -> [UInt8] {
    copyData([UInt8(ascii: "r")] + big(place) + big(place) + big(place) + big(0 as Int64) + [0])
  }

  private let copyDone: [UInt8] = [UInt8(ascii: "c"), 0, 0, 0, 4]

  /// The plugin's messages by their letters, and `k`.
  private func letters(_ lines: [String]) -> String {
    lines.compactMap { line -> String? in
      guard line.hasPrefix("data x") else { return nil }
      let digits = Array(line.dropFirst(6))
      func byte(_ place: Int) -> Character? {
        UInt8(String(digits[2 * place..<2 * place + 2]), radix: 16).map { Character(UnicodeScalar($0)) }
      }
      return byte(0).flatMap { $0 == "w" ? byte(25) : $0 }.map(String.init)
    }.joined()
  }

  @Test func aSlotIsFollowedAndGoesOnWhereItWasConfirmed() throws {
    let server = try TestServer()
    let client = try server.client(["replication": "database"])
    _ = try client.query("CREATE TABLE t (id int PRIMARY KEY, v text); CREATE TABLE u (id int)")
    #expect(try client.query("CREATE PUBLICATION p FOR TABLE t WHERE (id < 100)").first == "done CREATE PUBLICATION")
    #expect(try client.query("IDENTIFY_SYSTEM").contains("done IDENTIFY_SYSTEM"))
    let made = try client.query("CREATE_REPLICATION_SLOT \"s\" LOGICAL pgoutput (SNAPSHOT 'nothing')")
    #expect(made.contains { $0.hasPrefix("row s|0/") && $0.hasSuffix("|NULL|pgoutput") }, "\(made)")
    _ = try client.query("INSERT INTO t VALUES (1, 'a'), (200, 'not sent')")
    _ = try client.query("INSERT INTO u VALUES (1)")
    _ = try client.query("UPDATE t SET v = 'b'; DELETE FROM t WHERE id = 1")
    _ = try client.query("UPDATE t SET id = 2; TRUNCATE t")

    let start = "START_REPLICATION SLOT \"s\" LOGICAL 0/0 (proto_version '1', publication_names '\"p\"')"
    client.stream.later = [status(0), copyDone]
    let all = try client.query(start)
    // In one simple query two statements are one transaction: the row is gone at its end.
    #expect(letters(all) == "BRIC" + "BDC" + "BTC", "\(all)")
    #expect(all.suffix(3) == ["done COPY 0", "done START_REPLICATION", "ready I"])

    // Nothing was confirmed: all of it comes again. Then it is.
    client.stream.later = [status(1 << 40), copyDone]
    // The note in the slot is a commit, and the client hears that the log was read through it.
    #expect(letters(try client.query(start)) == letters(all) + "k")
    client.stream.later = [status(0), copyDone]
    #expect(letters(try client.query(start)) == "k")
    #expect(try client.query("DROP_REPLICATION_SLOT \"s\"").first == "done DROP_REPLICATION_SLOT")
  }

  /// A large transaction comes in pieces, where the client asks for that.
  @Test func largeTransactionsComeInPieces() throws {
    let server = try TestServer()
    let client = try server.client(["replication": "database"])
    _ = try client.query("CREATE TABLE t (id int PRIMARY KEY, v text)")
    _ = try client.query("CREATE PUBLICATION p FOR TABLE t")
    _ = try client.query("CREATE_REPLICATION_SLOT \"s\" LOGICAL pgoutput (SNAPSHOT 'nothing')")
    _ = try client.query(
      """
      BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO t SELECT g, repeat('long', 12000) FROM generate_series(1, 100) g;
      COMMIT
      """)
    _ = try client.query("INSERT INTO t VALUES (0, '')")
    let start = "START_REPLICATION SLOT \"s\" LOGICAL 0/0 (publication_names 'p', "
    // It is heard between pieces.
    let answers = Array(repeating: status(0), count: 60) + [copyDone]
    client.stream.later = answers
    #expect(
      letters(try client.query(start + "proto_version '1')")) == "BR" + String(repeating: "I", count: 100) + "CBIC")
    client.stream.later = answers
    let pieces = letters(try client.query(start + "proto_version '2', streaming 'on')"))
    #expect(pieces.hasPrefix("SRI") && pieces.hasSuffix("EcBIC"), "\(pieces)")
    #expect(pieces.dropLast(4).filter { $0 == "I" }.count == 100)
    #expect(pieces.split(separator: "E").dropLast().allSatisfy { $0.first == "S" })
    #expect(
      try client.query(start + "proto_version '1', streaming 'on')").first?.hasPrefix("error ERROR 0A000") == true)
  }

  /// What trickles in would pile up in the server's memory for as long as the client stays.
  @Test(arguments: [true, false]) func nothingIsWrittenForWhoTakesNothing(_ isFull: Bool) throws {
    let server = try TestServer()
    let (client, writer) = (try server.client(["replication": "database"]), try server.client())
    _ = try client.query("CREATE TABLE t (id serial PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t")
    _ = try client.query("CREATE_REPLICATION_SLOT \"s\" LOGICAL pgoutput (SNAPSHOT 'nothing')")
    let insert = { _ = try? writer.query("INSERT INTO t DEFAULT VALUES") }
    insert()
    client.stream.isFull = isFull
    client.stream.whileWaiting = insert
    client.stream.later = [status(0), status(0), status(0), copyDone]
    let told = try client.query("START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '1', publication_names 'p')")
    #expect(letters(told) == (isFull ? "BRIC" : "BRICBICBICBIC"))
    #expect(told.last == "ready I")
  }

  @Test func onlyDenseCommitsAreSentTogether() {
    var (pace, now) = (ChangePace(), 1 << 40 as UInt64)
    func isDense(after count: Int, microseconds: UInt64) -> Bool {
      now += microseconds * 1000
      pace.note(transactions: count, at: now)
      return pace.isDense
    }
    #expect((0..<1000).allSatisfy { _ in !isDense(after: 1, microseconds: 1100) })
    // A burst.
    #expect((0..<15).allSatisfy { _ in !isDense(after: 1, microseconds: 10) })
    #expect((0..<5).map { _ in isDense(after: 1, microseconds: 10) }.last == true)
    let rest = ChangePace.restNanoseconds / 1000
    #expect((0..<100).allSatisfy { _ in isDense(after: 1000, microseconds: rest) })
    #expect(!isDense(after: 0, microseconds: rest))
  }

  @Test func whatCannotBeIsRefusedByName() throws {
    let server = try TestServer()
    let client = try server.client(["replication": "database"])
    for (command, state) in [
      ("CREATE_REPLICATION_SLOT s PHYSICAL", "0A000"),
      ("CREATE_REPLICATION_SLOT s TEMPORARY LOGICAL pgoutput", "0A000"),
      ("CREATE_REPLICATION_SLOT s LOGICAL wal2json", "58P01"), ("CREATE_REPLICATION_SLOT", "42601"),
      ("CREATE_REPLICATION_SLOT \"S\" LOGICAL pgoutput", "42602"), ("START_REPLICATION 0/0", "0A000"),
      ("CREATE_REPLICATION_SLOT s LOGICAL pgoutput (SNAPSHOT 'use')", "25001"),
      ("START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '1', publication_names 'p')", "42704"),
      ("START_REPLICATION SLOT s LOGICAL 0", "42601"), ("BASE_BACKUP", "0A000"), ("DROP_REPLICATION_SLOT s", "42704"),
      ("START_REPLICATION SLOT s LOGICAL 0/0 ('", "42601"),
    ] {
      #expect(try client.query(command).first?.hasPrefix("error ERROR \(state)") == true, "\(command)")
    }
    // Elsewhere the commands are no SQL.
    #expect(try server.client().query("IDENTIFY_SYSTEM").first?.hasPrefix("error ERROR 42601") == true)
  }
}
