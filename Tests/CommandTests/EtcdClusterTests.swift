import Foundation
import Testing

/// etcd's API on three nodes, as its clients see them.
@Suite(.serialized) struct EtcdClusterTests {
  /// What a node says of itself and of the others.
  private struct Told: Equatable {
    var node = ""
    var cluster = ""
    var leader = ""
    var term = 0
    /// IDs and where they serve, in order.
    var members: [String] = []
  }

  private func ask(_ cluster: ServedCluster, _ node: Int, _ path: String, _ body: String = "") throws -> [String: Any] {
    let url = try #require(cluster.nodes[node]).httpURL()
    let port = try #require(url.split(separator: ":").last.flatMap { UInt16($0) })
    let text = ServedNode.http(port, "/v3/" + path, method: "POST", body: body)
    return (try? JSONSerialization.jsonObject(with: Data(text.utf8))) as? [String: Any] ?? [:]
  }

  private func told(_ cluster: ServedCluster, _ node: Int) throws -> Told {
    let status = try ask(cluster, node, "maintenance/status")
    let header = status["header"] as? [String: Any] ?? [:]
    let members = try ask(cluster, node, "cluster/member/list")["members"] as? [[String: Any]] ?? []
    return Told(
      node: header["member_id"] as? String ?? "", cluster: header["cluster_id"] as? String ?? "",
      leader: status["leader"] as? String ?? "", term: Int(header["raft_term"] as? String ?? "") ?? 0,
      members: members.map { "\($0["ID"] ?? "") \(($0["clientURLs"] as? [String] ?? []).joined())" }.sorted())
  }

  @Test func everyNodeKnowsTheCluster() throws {
    let cluster = try ServedCluster(extra: { _, _ in ["--etcd"] })
    defer { cluster.stop() }
    #expect(try cluster.awaitReady())
    let urls = try (1...3).map { try #require(cluster.nodes[$0]).httpURL() }.sorted()
    // Each has written down where it serves.
    var all: [Told] = []
    let isComplete = try cluster.eventually {
      all = try (1...3).map { try told(cluster, $0) }
      return all.allSatisfy { one in
        one.members.compactMap { $0.split(separator: " ").last }.map(String.init).sorted() == urls
      }
    }
    #expect(isComplete, "\(all)")
    #expect(Set(all.map(\.members)).count == 1 && Set(all.map(\.cluster)).count == 1)
    #expect(Set(all.map(\.node)).count == 3 && Set(all.map(\.leader)).count == 1)
    #expect(Set(all.map(\.term)).count == 1 && all[0].term > 0)
    let leader = try #require(cluster.leader())
    #expect(all[leader - 1].node == all[0].leader)

    // The leader dies: the others agree on another one, of a later term.
    cluster.kill(leader)
    let rest = [1, 2, 3].filter { $0 != leader }
    var left: [Told] = []
    let isAgreed = try cluster.eventually {
      left = try rest.map { try told(cluster, $0) }
      return left[0].leader == left[1].leader && left.contains { $0.node == $0.leader } && left[0].term == left[1].term
    }
    #expect(isAgreed && left[0].term > all[0].term, "\(left)")
    #expect(left[0].cluster == all[0].cluster && left[0].members.count == 3)
  }

  @Test func aNodeThatStandsStillLosesItsLocks() throws {
    let cluster = try ServedCluster(extra: { _, _ in ["--etcd"] })
    defer { cluster.stop() }
    #expect(try cluster.awaitReady())
    let put = #"{"key":"YQ==","prev_kv":true}"#
    for node in 1...3 {
      try #require(try cluster.eventually { try ask(cluster, node, "kv/put", put)["header"] != nil })
    }
    let leader = try #require(cluster.leader())
    let other = leader % 3 + 1
    let holder = try PipedShell(try cluster.url(leader))
    defer { holder.stop() }
    try holder.say("BEGIN; SELECT 'held' FROM etcd.kv FOR UPDATE;", until: "held\n")
    // Its client gives up. It is next for the key, and gets it when its node can no longer go on.
    _ = try ask(cluster, other, "kv/put", put)
    let silent = try #require(cluster.nodes[other]).process.processIdentifier
    kill(silent, SIGSTOP)
    defer { kill(silent, SIGCONT) }
    _ = try holder.finish("COMMIT;")
    #expect(try cluster.eventually { try ask(cluster, leader, "kv/put", put)["header"] != nil })
    kill(silent, SIGCONT)
    #expect(try cluster.eventually { try ask(cluster, other, "kv/put", put)["header"] != nil })
  }

  private static let etcdctl = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map {
    "\($0)/etcdctl"
  }.first { FileManager.default.isExecutableFile(atPath: $0) }

  /// A watch, a lease and a lock of etcd's own program, while the leader dies.
  @Test(.enabled(if: etcdctl != nil)) func clientsOutliveTheLeader() throws {
    let cluster = try ServedCluster(extra: { _, _ in ["--etcd"] })
    defer { cluster.stop() }
    #expect(try cluster.awaitReady())
    let places = try (1...3).map { String(try #require(cluster.nodes[$0]).httpURL().dropFirst("http://".count)) }
    func start(_ arguments: [String], at endpoints: [String]) throws -> (Process, Pipe) {
      let (process, output) = (Process(), Pipe())
      process.executableURL = URL(fileURLWithPath: try #require(Self.etcdctl))
      process.arguments =
        ["--endpoints=" + endpoints.joined(separator: ","), "--command-timeout=2m", "--dial-timeout=1m"] + arguments
      process.environment = ProcessInfo.processInfo.environment.merging(["ETCDCTL_API": "3"]) { $1 }
      process.standardOutput = output
      process.standardError = output
      try process.run()
      return (process, output)
    }
    func run(_ arguments: String..., at endpoints: [String]) throws -> String {
      let (process, output) = try start(arguments, at: endpoints)
      let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
      process.waitUntilExit()
      return text
    }
    // Whoever is asked, it is one store.
    for (node, place) in places.enumerated() { #expect(try run("put", "k\(node)", "v", at: [place]) == "OK\n") }
    for place in places { #expect(try run("get", "--prefix", "k", "--keys-only", at: [place]) == "k0\n\nk1\n\nk2\n\n") }
    #expect(try cluster.eventually { try run("get", "k2", "--consistency=s", at: [places[0]]) == "k2\nv\n" })
    #expect(try run("endpoint", "health", "--cluster", at: [places[0]]).split(separator: "\n").count == 3)
    let lease = try run("lease", "grant", "60", at: places).split(separator: " ")
    try #require(lease.count > 1)
    #expect(try run("put", "held", "1", "--lease=\(lease[1])", at: places) == "OK\n")

    // From a revision on, so that nothing depends on when it begins.
    let told = try JSONSerialization.jsonObject(with: Data(run("put", "k0", "v", "-w", "json", at: places).utf8))
    let header = try #require((told as? [String: Any])?["header"] as? [String: Any])
    let revision = try #require((header["revision"] as? NSNumber)?.intValue)
    let (watch, heard) = try start(["watch", "--prefix", "w", "--rev=\(revision + 1)"], at: places)
    defer { if watch.isRunning { watch.terminate() } }
    let leader = try #require(cluster.leader())
    for number in 0..<5 {
      if number == 2 { cluster.kill(leader) }
      // Whether a put was done whose leader died is not known: it says the same again.
      #expect(try cluster.eventually { try run("put", "w\(number)", "x", at: places) == "OK\n" })
    }
    var text = ""
    while !text.contains("w4\nx\n"), case let bytes = heard.fileHandleForReading.availableData, !bytes.isEmpty {
      text += String(decoding: bytes, as: UTF8.self)
    }
    var keys: [Substring] = []
    for key in text.split(separator: "\n") where key.hasPrefix("w") && keys.last != key { keys.append(key) }
    #expect(keys == ["w0", "w1", "w2", "w3", "w4"], "\(text)")
    // The lease holds, and can be given back.
    #expect(try run("get", "held", at: places) == "held\n1\n")
    #expect(try run("lease", "keep-alive", "--once", String(lease[1]), at: places).contains("keepalived"))
    #expect(try run("lease", "revoke", String(lease[1]), at: places).contains("revoked"))
    #expect(try run("get", "held", at: places).isEmpty)
    #expect(try run("lock", "job", "echo", "locked", at: places) == "locked\n")
  }
}
