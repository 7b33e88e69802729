import Foundation
import Testing

/// Servers that follow others, and are killed; and a database that moves.
@Suite struct SubscriptionProcessTests {
  private let scratch = Scratch()

  private func ask(_ node: ServedNode, _ statements: String...) throws -> String {
    let answer = try Synod.run(["--mode", "list", "-noheader", try node.url() + "?sslmode=disable"] + statements)
    return answer.status == 0 ? answer.output : answer.errors
  }

  private func eventually(_ wanted: String, _ ask: () throws -> String) rethrows -> String {
    var last = ""
    let end = Date().addingTimeInterval(30)
    while Date() < end {
      last = try ask()
      if last == wanted { break }
      usleep(50_000)
    }
    return last
  }

  /// Rows without a key would be there twice if a change were applied twice.
  @Test func killsOfTheFollowerLoseAndDoubleNothing() throws {
    let publisher = try ServedNode(scratch, "publisher", ["--data", scratch.path + "/publisher"])
    defer { publisher.stop() }
    func follower() throws -> ServedNode {
      try ServedNode(scratch, "follower", ["--data", scratch.path + "/follower"])
    }
    var node = try follower()
    defer { node.stop() }
    let tables = "CREATE TABLE log (n int); CREATE TABLE account (id int PRIMARY KEY, balance int)"
    _ = try ask(node, tables)
    _ = try ask(
      publisher, tables, "INSERT INTO log SELECT generate_series(1, 30000)",
      "INSERT INTO account SELECT g, 100 FROM generate_series(1, 50) g", "CREATE PUBLICATION p FOR ALL TABLES")
    let words = try publisher.url().split(whereSeparator: { "@/:".contains($0) })
    let made = try ask(
      node,
      "CREATE SUBSCRIPTION s CONNECTION 'host=127.0.0.1 port=\(words[3]) user=synod dbname=synod sslmode=disable' PUBLICATION p"
    )
    #expect(made.isEmpty, "\(made)")
    for round in 0..<4 {
      let statements = (0..<40).flatMap { step in
        [
          "INSERT INTO log VALUES (\(-40 * round - step))",
          "BEGIN; UPDATE account SET balance = balance - 1 WHERE id = \(step + 1); UPDATE account SET balance = balance + 1 WHERE id = \(50 - step); COMMIT",
        ]
      }
      _ = try Synod.run([try publisher.url() + "?sslmode=disable"] + statements)
      node.stop()
      node = try follower()
    }
    for query in [
      "SELECT count(*), count(DISTINCT n), sum(n) FROM log",
      "SELECT sum(balance), md5(string_agg(balance::text, ',' ORDER BY id)) FROM account",
    ] {
      let wanted = try ask(publisher, query)
      #expect(try eventually(wanted) { try ask(node, query) } == wanted, "\(node.words)")
    }
  }

  /// The place that is reached is in the log of all nodes.
  @Test func anotherLeaderGoesOnWhereTheOldOneWas() throws {
    let publisher = try ServedNode(scratch, "publisher", ["--data", scratch.path + "/publisher"])
    defer { publisher.stop() }
    let cluster = try ServedCluster()
    defer { cluster.stop() }
    #expect(try cluster.awaitReady())
    let table = "CREATE TABLE log (n int)"
    _ = try ask(
      publisher, table, "INSERT INTO log SELECT generate_series(1, 5000)", "CREATE PUBLICATION p FOR TABLE log")
    let port = try publisher.url().split(whereSeparator: { "@/:".contains($0) })[3]
    let connection = "host=127.0.0.1 port=\(port) user=synod dbname=synod sslmode=disable"
    let made = try cluster.ask(2, [table, "CREATE SUBSCRIPTION s CONNECTION '\(connection)' PUBLICATION p"])
    #expect(made.status == 0, "\(made.errors)")
    for round in 0..<2 {
      let rows = (0..<60).map { "INSERT INTO log VALUES (\(-60 * round - $0))" }
      _ = try Synod.run([try publisher.url() + "?sslmode=disable"] + rows)
      let leader = try #require(cluster.leader())
      cluster.kill(leader)
      _ = try Synod.run([try publisher.url() + "?sslmode=disable"] + rows)
      #expect(cluster.eventually { cluster.leader() != nil })
      try cluster.start(leader)
    }
    let query = "SELECT count(*), count(DISTINCT n), sum(n) FROM log"
    let wanted = try ask(publisher, query)
    #expect(try eventually(wanted) { try cluster.ask(1, [query]).output } == wanted)
  }

  @Test func aDatabaseMovesWithItsSequencesAndSaysWhatItLeaves() throws {
    let old = try ServedNode(scratch, "old", ["--data", scratch.path + "/old"])
    defer { old.stop() }
    _ = try ask(
      old, "CREATE SCHEMA shop; CREATE TYPE shop.state AS ENUM ('new', 'paid')",
      "CREATE TABLE shop.orders (id serial PRIMARY KEY, state shop.state, total numeric(9, 2) CHECK (total >= 0))",
      "CREATE TABLE notes (order_id int REFERENCES shop.orders, note text)", "CREATE INDEX ON notes (order_id)",
      "CREATE MATERIALIZED VIEW paid AS SELECT count(*) AS n FROM shop.orders WHERE state = 'paid'",
      "INSERT INTO shop.orders (state, total) SELECT 'paid', g FROM generate_series(1, 1000) g",
      "INSERT INTO notes SELECT g, 'n' || g FROM generate_series(1, 100) g")
    let (source, target) = (try old.url() + "?sslmode=disable", scratch.path + "/new")
    let checked = try Synod.run(["move", source, target, "--check"])
    #expect(checked.status == 0 && checked.errors.contains("2 tables"), "\(checked.errors)")
    #expect(!FileManager.default.fileExists(atPath: target))
    let moved = try Synod.run(["move", source, target, "--switch"])
    #expect(moved.status == 0, "\(moved.errors)")
    let answer = try Synod.run([
      "--mode", "list", "-noheader", target, "INSERT INTO shop.orders (state) VALUES ('new') RETURNING id",
      "SELECT count(*), sum(total) FROM shop.orders", "SELECT count(*) FROM notes", "SELECT n FROM paid",
      "SELECT count(*) FROM pg_subscription",
    ])
    #expect(answer.output == "1001\n1001|500500.00\n100\n1000\n0\n", "\(answer.output)\(answer.errors)")
    #expect(try ask(old, "SELECT count(*) FROM pg_replication_slots") == "0\n")
  }

  @Test func aMoveIsRefusedWhereItWouldLoseSomething() throws {
    let nodes = try ["old", "other", "new"].map { try ServedNode(scratch, $0, ["--data", scratch.path + "/" + $0]) }
    defer { for node in nodes { node.stop() } }
    let (old, new) = (nodes[0], nodes[2])
    let urls = try nodes.map { try $0.url() + "?sslmode=disable" }
    func move(_ arguments: String...) throws -> String {
      let answer = try Synod.run(["move"] + arguments)
      return answer.status == 0 ? "done" : answer.errors
    }
    _ = try ask(
      old, "CREATE TABLE t (id int UNIQUE, n int DEFAULT 0)",
      "CREATE FUNCTION up() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n := NEW.n + 1; RETURN NEW; END'",
      "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION up(); ALTER TABLE t ENABLE ALWAYS TRIGGER g",
      "CREATE ROLE app LOGIN REPLICATION; CREATE POLICY p ON t TO app USING (false); INSERT INTO t VALUES (1)",
      "ALTER TABLE t OWNER TO app, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
    #expect(try move(urls[0] + "&user=app", urls[2]).contains("BYPASSRLS"))
    #expect(try move(urls[0], urls[2]).contains("lacks: app"))
    for node in nodes[1...] { _ = try ask(node, "CREATE ROLE app") }
    for target in urls[1...] { #expect(try move(urls[0], target) == "done") }
    #expect(try ask(old, "SELECT count(*) FROM pg_replication_slots") == "2\n")
    #expect(try ask(old, "SELECT relreplident FROM pg_class WHERE relname = 't'") == "f\n")
    #expect(try move(urls[1], urls[2], "--switch").contains("has no slot"))

    _ = try ask(
      old, "BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'late'",
      "ALTER ROLE app SET default_transaction_read_only = off")
    let refusal = try move(urls[0], urls[2], "--switch")
    #expect(refusal.contains("transactions: late") && refusal.contains("roles: app"))
    _ = try ask(old, "COMMIT PREPARED 'late'", "ALTER ROLE app RESET ALL")
    #expect(try move(urls[0], urls[2], "--switch") == "done")
    let found = try ask(new, "TABLE t", "SELECT tgenabled FROM pg_trigger", "SELECT roles FROM pg_policies")
    #expect(found == "1|1\n2|1\nA\n{app}\n")
  }
}
