import Foundation
import Testing

/// What a client is told of a statement that was under way when its leader was deposed.
@Suite(.serialized) struct ClusterOutcomeTests {
  /// It reached no other node, so it was not committed; its session follows the leadership, and there it is: once.
  @Test func aStatementUnderWayOnADeposedLeaderIsCommittedOnce() throws {
    let cluster = try ServedCluster { _, _ in ["--faults"] }
    defer { cluster.stop() }
    #expect(try cluster.awaitReady())
    #expect(cluster.eventually { cluster.leader() != nil })
    let leader = try #require(cluster.leader())
    let other = try #require((1...3).first { $0 != leader })
    _ = try cluster.ask(leader, ["CREATE TABLE t (k int PRIMARY KEY, v int)", "INSERT INTO t VALUES (1, 0)"])
    let client = try PipedShell(try cluster.url(leader))
    defer { client.stop() }
    try client.say("SELECT 'connected';")
    #expect(
      try cluster.eventually {
        try cluster.value(leader, "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%''connected''%'") != "0"
      })
    let node = try #require(cluster.nodes[leader])
    let peers = try (1...3).filter { $0 != leader }
      .map { (place) throws -> String in
        let peer = try #require(cluster.nodes[place])
        return try #require(try peer.http("/node").split(separator: " ").first.map(String.init))
      }
    #expect(try node.http("/faults/block?" + peers.joined(separator: ",")).hasPrefix("blocked"))
    try client.say("UPDATE t SET v = v + 1 WHERE k = 1;")
    // Another leads by now, whatever this one believes.
    let others = (1...3).filter { $0 != leader }
    #expect(cluster.eventually { others.contains { (try? cluster.nodes[$0]?.http("/primary")) == "leader\n" } })
    _ = try node.http("/faults/block?")
    let said = try client.finish("")
    #expect(said.contains("connected") && !said.contains("ERROR"), "\(said)\n\(node.words.suffix(3000))")
    // On a busy machine the leadership may pass on once more meanwhile.
    var value = ""
    _ = try cluster.eventually {
      value = try cluster.value(other, "SELECT v FROM t WHERE k = 1")
      return Int(value) != nil
    }
    #expect(value == "1", "\(said)\n\(node.words.suffix(3000))")
  }
}
