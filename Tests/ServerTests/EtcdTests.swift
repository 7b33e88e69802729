import Foundation
import Platform
import Server
import Synchronization
import Synod
import TestSupport
import Testing

/// etcd's API, asked as its clients do.
@Suite(OwnThreads.shared) struct EtcdTests {
  /// A gateway over a server, asked without a socket of its own.
  private final class Gateway: Sendable {
    let running: RunningServer
    let gateway = EtcdGateway(version: "test")

    init(_ change: (inout ServingOptions) -> Void = { _ in }) throws {
      running = try RunningServer(change)
      gateway.start(running.server)
    }

    deinit { gateway.stop() }

    func answer(_ path: String, _ body: [String: Any], _ fields: [String: String] = [:]) async throws -> HTTPAnswer {
      var request = HTTPRequest("POST", path, peer: PeerAddress(host: "127.0.0.1", port: 5))
      request.body = Array(try JSONSerialization.data(withJSONObject: body))
      request.fields = ["host": "127.0.0.1:7434"].merging(fields) { $1 }
      return await withCheckedContinuation { [request] continuation in
        _ = gateway.answer(request) { continuation.resume(returning: $0) }
      }
    }

    func ask(_ path: String, _ body: [String: Any]) async throws -> [String: Any] {
      let answer = try await answer("/v3/" + path, body)
      try #require(answer.status == 200, "\(path): \(answer.body)")
      return try #require(try JSONSerialization.jsonObject(with: Data(answer.body.utf8)) as? [String: Any])
    }

    /// The numbers of a query's first row.
    func numbers(_ sql: String) throws -> [Int64] {
      let database = running.database
      return try database.query(sql).rows[0].map { if case .int(let value) = $0 { value } else { -1 } }
    }

    func put(_ key: String, _ value: String, lease: String? = nil) async throws -> Int {
      var body: [String: Any] = ["key": Self.base64(key), "value": Self.base64(value)]
      if let lease { body["lease"] = lease }
      return try Self.revision(try await ask("kv/put", body))
    }

    /// Keys and values of a range.
    func get(_ key: String, to end: String? = nil, _ more: [String: Any] = [:]) async throws -> [String] {
      var body: [String: Any] = ["key": Self.base64(key)].merging(more) { $1 }
      if let end { body["range_end"] = Self.base64(end) }
      return Self.pairs(try await ask("kv/range", body)["kvs"])
    }

    /// Waits for what another thread does; false if that takes for ever.
    func until(_ isSo: () async throws -> Bool) async throws -> Bool {
      let end = Date().addingTimeInterval(600)
      // One try may wait for a thread until all other suites have run.
      var tries = 0
      while Date() < end || tries < 500 {
        tries += 1
        if try await isSo() { return true }
        try await Task.sleep(for: .milliseconds(20))
      }
      return false
    }

    static func base64(_ text: String) -> String { Data(text.utf8).base64EncodedString() }

    static func text(_ value: Any?) -> String {
      (value as? String).flatMap { Data(base64Encoded: $0) }.map { String(decoding: $0, as: UTF8.self) } ?? ""
    }

    static func pairs(_ list: Any?) -> [String] {
      (list as? [[String: Any]] ?? []).map { text($0["key"]) + "=" + text($0["value"]) }
    }

    static func revision(_ told: [String: Any]) throws -> Int {
      let header = try #require(told["header"] as? [String: Any])
      return Int(header["revision"] as? String ?? "") ?? 0
    }
  }

  @Test func keysHaveTheirRevisions() async throws {
    let etcd = try Gateway()
    let first = try await etcd.put("a", "1")
    let second = try await etcd.put("a", "2")
    _ = try await etcd.put("b", "3")
    let third = try await etcd.put("c", "")
    #expect(first > 0 && second > first && third > second)
    #expect(try await etcd.get("a", to: "c") == ["a=2", "b=3"])
    // An end of one zero byte: all that follow; from such a key on, everything.
    #expect(try await etcd.get("b", to: "\0") == ["b=3", "c="])
    #expect(
      try await etcd.get("\0", to: "\0", ["sort_target": "MOD", "sort_order": "DESCEND", "limit": "2"]) == [
        "c=", "b=3",
      ])
    #expect(try await etcd.get("a", ["revision": "\(first)"]) == ["a=1"])
    let told = try await etcd.ask("kv/range", ["key": Gateway.base64("a")])
    let pair = try #require((told["kvs"] as? [[String: Any]])?.first)
    #expect(pair["create_revision"] as? String == "\(first)")
    #expect(pair["mod_revision"] as? String == "\(second)")
    #expect(pair["version"] as? String == "2")
    #expect(try Gateway.revision(told) >= third)
    #expect(try await etcd.get("a", to: "\0", ["limit": "1", "min_mod_revision": "\(second + 1)"]) == ["b=3"])
    let counted = try await etcd.ask("kv/range", ["key": "AA==", "range_end": "AA==", "count_only": true])
    #expect(counted["count"] as? String == "3" && counted["kvs"] == nil)
    let gone = try await etcd.ask(
      "kv/deleterange", ["key": Gateway.base64("a"), "rangeEnd": Gateway.base64("c"), "prev_kv": true])
    #expect(gone["deleted"] as? String == "2" && Gateway.pairs(gone["prev_kvs"]) == ["a=2", "b=3"])
    // Who comes back is new. Anybody can read it in SQL.
    let again = try await etcd.put("a", "4")
    #expect(try etcd.numbers("SELECT version, synod_version FROM etcd.kv WHERE key = 'a'") == [1, Int64(again)])
  }

  /// The tables are made once, however many ask at the same time, before any of them is answered.
  @Test func whoComesFirstWaitsForTheTables() async throws {
    let etcd = try Gateway()
    let revisions = try await withThrowingTaskGroup(of: Int.self) { group in
      for number in 0..<64 { group.addTask { try await etcd.put("first/\(number)", "x") } }
      return try await group.reduce(into: Set<Int>()) { $0.insert($1) }
    }
    #expect(revisions.count == 64 && !revisions.contains(0))
    #expect(try await etcd.get("first/", to: "first0").count == 64)
  }

  @Test func transactionsCompareAndSwap() async throws {
    let etcd = try Gateway()
    let key = Gateway.base64("n")
    _ = try await etcd.put("n", "0")
    @Sendable func swap(_ old: Int, _ new: Int) async throws -> Bool {
      let told = try await etcd.ask(
        "kv/txn",
        [
          "compare": [["key": key, "target": "VALUE", "result": "EQUAL", "value": Gateway.base64("\(old)")]],
          "success": [["request_put": ["key": key, "value": Gateway.base64("\(new)")]]],
          "failure": [["requestRange": ["key": key]]],
        ])
      let responses = try #require(told["responses"] as? [[String: Any]])
      #expect(responses.first?.keys.first == (told["succeeded"] == nil ? "response_range" : "response_put"))
      return told["succeeded"] as? Bool ?? false
    }
    #expect(try await swap(1, 2) == false)
    // Of those who try at the same time one wins each step.
    let wins = try await withThrowingTaskGroup(of: Int.self) { group in
      for _ in 0..<4 {
        group.addTask {
          var wins = 0
          for step in 0..<10 {
            while true {
              if try await swap(step, step + 1) {
                wins += 1
                break
              }
              guard let now = Int(try await etcd.get("n").first?.dropFirst(2) ?? ""), now <= step else { break }
            }
          }
          return wins
        }
      }
      return try await group.reduce(0, +)
    }
    #expect(wins == 10)
    #expect(try await etcd.get("n") == ["n=10"])
    // What does not exist has the revision 0: the way to make a key once.
    let absent: [String: Any] = [
      "compare": [["key": Gateway.base64("new"), "target": "CREATE", "create_revision": "0"]],
      "success": [["request_put": ["key": Gateway.base64("new"), "value": ""]]],
    ]
    #expect(try await etcd.ask("kv/txn", absent)["succeeded"] as? Bool == true)
    #expect(try await etcd.ask("kv/txn", absent)["succeeded"] == nil)
  }

  @Test(arguments: [("MOD", "mod_revision"), ("VERSION", "version")])
  func swapsLoseNoIncrement(target: String, field: String) async throws {
    let (etcd, key) = (try Gateway(), Gateway.base64("n"))
    let revisions = try await withThrowingTaskGroup(of: [Int].self) { group in
      for _ in 0..<4 {
        group.addTask {
          var revisions: [Int] = []
          while revisions.count < 25 {
            let pair = (try await etcd.ask("kv/range", ["key": key])["kvs"] as? [[String: Any]])?.first
            let next = Gateway.base64("\((Int(Gateway.text(pair?["value"])) ?? 0) + 1)")
            let told = try await etcd.ask(
              "kv/txn",
              [
                "compare": [["key": key, "target": target, field: pair?[field] ?? "0"]],
                "success": [["request_put": ["key": key, "value": next]]],
              ])
            if told["succeeded"] != nil { revisions.append(try Gateway.revision(told)) }
          }
          return revisions
        }
      }
      return try await group.reduce([], +).sorted().map { Int64($0) }
    }
    #expect(try await etcd.get("n") == ["n=100"])
    #expect(
      try etcd.numbers("SELECT version, created, synod_version, (SELECT count(*) FROM etcd.event) FROM etcd.kv")
        == [100, revisions[0], revisions[99], 100])
  }

  /// Each reads two of four keys, and writes both, one, three, or the two others.
  @Test func swapsOfSeveralKeysRestOnWhatTheyHaveRead() async throws {
    typealias Swap = (revision: Int, read: [String: Int], written: [String])
    let (etcd, seed) = (try Gateway(), Dice.seed(.random(in: 1...1_000_000)))
    var revisions: [String: Int] = [:]
    for key in ["a", "b", "c", "d"] { revisions[Gateway.base64(key)] = try await etcd.put(key, "") }
    let keys = revisions.keys.sorted()
    let swaps = try await withThrowingTaskGroup(of: [Swap].self) { group in
      for client in 0..<4 as Range<UInt64> {
        group.addTask {
          var (dice, swaps) = (Dice(seed: seed * 10 + client), [Swap]())
          while swaps.count < 25 {
            let first = dice.below(4)
            let order = (0..<4).map { keys[(first + $0) % 4] }
            var read: [String: Int] = [:]
            for key in order[..<2] {
              let pair = (try await etcd.ask("kv/range", ["key": key])["kvs"] as? [[String: String]])?.first
              read[key] = Int(pair?["mod_revision"] ?? "")
            }
            let (written, margin) = (Array(order[dice.pick([0..<2, 0..<1, 0..<3, 2..<4])]), dice.below(6))
            let comparisons = read.flatMap { key, revision in
              [("EQUAL", revision), ("LESS", revision + margin)].map {
                ["key": key, "target": "MOD", "result": $0, "mod_revision": "\($1)"]
              }
            }
            let told = try await etcd.ask(
              "kv/txn", ["compare": comparisons, "success": written.map { ["request_put": ["key": $0]] }])
            guard told["succeeded"] != nil else { continue }
            #expect(margin > 0 && (told["responses"] as? [Any])?.count == written.count, "SYNOD_SEED=\(seed)")
            swaps.append((try Gateway.revision(told), read, written))
          }
          return swaps
        }
      }
      return try await group.reduce([], +)
    }
    for swap in swaps.sorted(by: { $0.revision < $1.revision }) {
      try #require(swap.read.allSatisfy { revisions[$0.key] == $0.value }, "SYNOD_SEED=\(seed)")
      for key in swap.written { revisions[key] = swap.revision }
    }
    let count = Int64(swaps.reduce(4) { $0 + $1.written.count })
    #expect(
      try etcd.numbers("SELECT sum(version)::bigint, (SELECT count(*) FROM etcd.event) FROM etcd.kv") == [count, count])
  }

  /// What a watch has told, line by line.
  private final class Heard: Sendable {
    private let text = Mutex("")

    init(_ answer: HTTPAnswer) throws {
      let stream = try #require(answer.stream)
      stream.begin { [self] in
        text.withLock { text in
          let bytes = stream.take().bytes
          text += String(decoding: bytes, as: UTF8.self)
          stream.left(bytes.count)
        }
      }
    }

    /// `key=value`, or `-key`, of all events, and `!` for a cancellation.
    var events: [String] {
      text.withLock { $0 }.split(separator: "\n").flatMap { line -> [String] in
        let told = try? JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
        let result = told?["result"] as? [String: Any] ?? [:]
        if result["canceled"] != nil { return ["!"] }
        return (result["events"] as? [[String: Any]] ?? []).map { event in
          let isDeletion = event["type"] as? String == "DELETE"
          let pair = Gateway.pairs([event["kv"] ?? [:]])[0]
          let before = event["prev_kv"].map { " was " + Gateway.pairs([$0])[0] } ?? ""
          return (isDeletion ? "-" + pair.dropLast() : pair) + before
        }
      }
    }
  }

  @Test func watchesMissNothing() async throws {
    let etcd = try Gateway()
    let start = try await etcd.put("w/0", "x")
    for number in 1...5 { _ = try await etcd.put("w/\(number)", "x") }
    _ = try await etcd.put("other", "x")
    func watch(_ more: [String: Any]) async throws -> Heard {
      let body = ["key": Gateway.base64("w/"), "range_end": Gateway.base64("w0")].merging(more) { $1 }
      return try Heard(try await etcd.answer("/v3/watch", ["create_request": body]))
    }
    // From a revision on, while others write; and from now on.
    let writer = Task(executorPreference: OwnThreads.shared) {
      for number in 6...40 { _ = try await etcd.put("w/\(number)", "x") }
    }
    let all = try await watch(["start_revision": "\(start)"])
    let half = try await watch(["start_revision": "\(start + 1)", "filters": ["NOPUT"]])
    try await writer.value
    let now = try await watch(["prev_kv": true])
    #expect(try await etcd.until { all.events.count == 41 }, "\(all.events)")
    #expect(all.events == (0...40).map { "w/\($0)=x" })
    _ = try await etcd.ask("kv/deleterange", ["key": Gateway.base64("w/7")])
    #expect(try await etcd.until { !now.events.isEmpty && !half.events.isEmpty })
    #expect(now.events == ["-w/7 was w/7=x"])
    #expect(half.events == ["-w/7"])
  }

  /// A client need not read `created` before it writes.
  @Test func aWatchIsThereWhenItsAnswerBegins() async throws {
    let etcd = try Gateway()
    for round in 0..<20 {
      let answer = try await etcd.answer("/v3/watch", ["key": Gateway.base64("k\(round)")])
      let stream = try #require(answer.stream)
      defer { stream.gone() }
      try #require(String(decoding: stream.take().bytes, as: UTF8.self).contains("\"created\""))
      let heard = try Heard(answer)
      _ = try await etcd.put("k\(round)", "x")
      #expect(try await etcd.until { !heard.events.isEmpty })
      #expect(heard.events == ["k\(round)=x"])
    }
  }

  /// Keys are written by single statements and by transactions, while such watches come and go beside one that stays.
  @Test(arguments: 0..<3 as Range<UInt64>) func watchesHearWhatWasReplaced(_ number: UInt64) async throws {
    let (etcd, seed) = (try Gateway(), Dice.seed(0) + number)
    var dice = Dice(seed: seed)
    var (values, count): ([String: String], Int) = ([:], 0)
    func change() async throws -> String {
      let key = "k\(dice.below(5))"
      let was = values[key].map { " was \(key)=\($0)" } ?? ""
      var request: [String: Any] = ["key": Gateway.base64(key), "prev_kv": dice.chance(20)]
      count += 1
      values[key] = !was.isEmpty && dice.chance(25) ? nil : "\(count)"
      request["value"] = values[key].map(Gateway.base64)
      _ = try await etcd.ask(values[key] == nil ? "kv/deleterange" : "kv/put", request)
      return (values[key].map { "\(key)=\($0)" } ?? "-\(key)") + was
    }
    let staying = number == 0 ? nil : try Heard(try await etcd.answer("/v3/watch", ["key": Gateway.base64("z")]))
    for round in 0..<4 {
      for _ in 0..<6 { _ = try await change() }
      let start = try await etcd.put("other", "") + 1
      let wish: [String: Any] = ["key": "aw==", "range_end": "bA==", "start_revision": "\(start)", "prev_kv": true]
      let answer = try await etcd.answer("/v3/watch", wish)
      let heard = try Heard(answer)
      var expected: [String] = []
      for turn in 0..<40 {
        expected.append(try await change())
        // More than the hub remembers.
        for long in 0..<9 where (number, round, turn) == (2, 1, 20) {
          _ = try await etcd.put("long\(long)", String(repeating: "x", count: 1 << 20))
        }
      }
      #expect(try await etcd.until { heard.events.count >= expected.count })
      #expect(heard.events == expected, "seed \(seed)")
      answer.stream?.gone()
    }
    #expect(staying?.events.first == nil)
  }

  @Test func aWatchFromFarBackHearsOfItsKeysAndWhatTheyWere() async throws {
    let etcd = try Gateway()
    let start = try await etcd.put("k", "0") + 1
    // More than is read at a time.
    for number in 1...1100 { _ = try await etcd.put(number % 350 == 0 ? "k" : "other", "\(number)") }
    _ = try await etcd.ask("kv/deleterange", ["key": Gateway.base64("k")])
    _ = try await etcd.put("k", "new")
    for (key, end) in [("k", ""), ("k", "l"), ("a", "m")] {
      let wish: [String: Any] = [
        "key": Gateway.base64(key), "range_end": Gateway.base64(end), "start_revision": "\(start)", "prev_kv": true,
      ]
      let heard = try Heard(try await etcd.answer("/v3/watch", ["create_request": wish]))
      #expect(try await etcd.until { heard.events.last?.hasPrefix("k=new") == true })
      #expect(heard.events == ["k=350 was k=0", "k=700 was k=350", "k=1050 was k=700", "-k was k=1050", "k=new"])
    }
  }

  @Test func rangesTakeAnyNumber() async throws {
    let etcd = try Gateway()
    _ = try await etcd.put("a", "1")
    for more in [
      ["limit": "\(Int64.max)"], ["limit": "\(Int64.min)"], ["revision": "-1"], ["max_mod_revision": "\(Int64.max)"],
    ] {
      #expect(try await etcd.get("a", more) == ["a=1"])
    }
    #expect(try await etcd.get("a", ["revision": "1"]) == [])
    #expect(try await etcd.get("a", ["keys_only": true, "sort_target": "VALUE"]) == ["a="])
  }

  @Test func innerTransactionsCompareWhatWasBefore() async throws {
    let etcd = try Gateway()
    func put(_ key: String) -> [String: Any] { ["request_put": ["key": Gateway.base64(key)]] }
    let inner: [String: Any] = [
      "compare": [["key": Gateway.base64("a"), "target": "VERSION", "version": "0"]], "success": [put("b")],
      "failure": [put("c")],
    ]
    _ = try await etcd.ask("kv/txn", ["success": [put("a"), ["request_txn": inner]]])
    #expect(try await etcd.get("a", to: "z") == ["a=", "b="])
  }

  @Test func allWhoContendGetTheirTurn() async throws {
    let etcd = try Gateway { $0.maximumConnections = 20 }
    let counts = try await withThrowingTaskGroup(of: Int.self) { group in
      for number in 0..<40 {
        group.addTask {
          let operations = [
            ["request_put": ["key": Gateway.base64("m/\(number)")]],
            ["request_range": ["key": Gateway.base64("m/"), "range_end": Gateway.base64("m0"), "limit": "1"]],
          ]
          let told = try await etcd.ask("kv/txn", ["success": operations])["responses"] as? [[String: [String: Any]]]
          return Int(told?.last?["response_range"]?["count"] as? String ?? "") ?? 0
        }
      }
      return try await group.reduce(into: []) { $0.append($1) }
    }
    #expect(counts.sorted() == Array(1...40))
  }

  @Test func whatIsCompactedIsNotToldAnyMore() async throws {
    let etcd = try Gateway()
    let revisions = try await [etcd.put("a", "1"), etcd.put("a", "2"), etcd.put("a", "3")]
    func compact(_ revision: Int) async throws -> String {
      try await etcd.answer("/v3/kv/compaction", ["revision": "\(revision)"]).body
    }
    #expect(try await compact(revisions[2] + 1000).contains("future revision"))
    #expect(try await !compact(revisions[1]).contains("error"))
    #expect(try await compact(revisions[1]).contains("has been compacted"))
    #expect(try await etcd.get("a", ["revision": "\(revisions[1])"]) == ["a=2"])
    let body = ["key": Gateway.base64("a"), "revision": "\(revisions[0])"]
    let old = try await etcd.answer("/v3/kv/range", body)
    #expect(old.status == 400 && old.body.contains("has been compacted"), "\(old.body)")
    func watch(from revision: Int) async throws -> Heard {
      let wish = ["key": Gateway.base64("a"), "start_revision": "\(revision)"]
      return try Heard(try await etcd.answer("/v3/watch", ["create_request": wish]))
    }
    let (late, early) = (try await watch(from: revisions[1]), try await watch(from: revisions[0]))
    #expect(try await etcd.until { late.events.count == 2 && early.events.count == 1 })
    #expect(late.events == ["a=2", "a=3"] && early.events == ["!"])
  }

  @Test func aBadRevisionCountsInTheBranchThatRuns() async throws {
    let (etcd, key) = (try Gateway(), Gateway.base64("a"))
    let first = try await etcd.put("a", "1")
    _ = try await etcd.ask("kv/compaction", ["revision": try await etcd.put("b", "1")])
    let put: [String: Any] = ["request_put": ["key": key]]
    for (revision, message) in [(first, "compacted"), (1 << 40, "future revision")] {
      let range: [String: Any] = ["request_range": ["key": key, "revision": revision]]
      for operations in [[range], [put, range]] {
        #expect(try await etcd.answer("/v3/kv/txn", ["success": operations]).body.contains(message))
        _ = try await etcd.ask("kv/txn", ["failure": operations])
      }
    }
    #expect(try await etcd.get("a") == ["a=1"])
  }

  @Test func aLockedKeyHoldsUpItsOwnLeaseAlone() async throws {
    let etcd = try Gateway()
    for id in ["1", "2", "3"] {
      _ = try await etcd.ask("lease/grant", ["TTL": 100_000, "ID": id])
      _ = try await etcd.put(id, "", lease: id)
    }
    let holder = try etcd.running.database.makeSession()
    try holder.execute("BEGIN; SELECT FROM etcd.kv WHERE lease = 2 FOR SHARE")
    #expect(try etcd.numbers("SELECT count(synod_release_lease('etcd/' || place, token)) FROM etcd.lease") == [3])
    #expect(try await etcd.until { try await etcd.get("1", to: "4") == ["2="] })
    try holder.execute("COMMIT")
    #expect(try await etcd.until { try await etcd.get("2").isEmpty })
  }

  @Test func leasesEndWithTheirKeys() async throws {
    let etcd = try Gateway()
    // On a busy machine a second may be over before the key is there, and two.
    var (short, seconds) = ("", 1)
    #expect(
      try await etcd.until {
        short = try #require(try await etcd.ask("lease/grant", ["TTL": seconds])["ID"] as? String)
        seconds *= 2
        let body = ["key": Gateway.base64("short"), "value": "", "lease": short]
        return try await etcd.answer("/v3/kv/put", body).status == 200
      })
    let long = try #require(try await etcd.ask("lease/grant", ["TTL": "3600", "ID": "77"])["ID"] as? String)
    #expect(long == "77")
    _ = try await etcd.put("long", "1", lease: long)
    #expect(try await etcd.until { try await etcd.get("short").isEmpty })
    #expect(try await etcd.get("long") == ["long=1"])
    let life = try #require(try await etcd.ask("lease/keepalive", ["ID": long])["result"] as? [String: Any])
    #expect(life["TTL"] as? String == "3600")
    let dead = try #require(try await etcd.ask("lease/keepalive", ["ID": short])["result"] as? [String: Any])
    #expect(dead["TTL"] == nil)
    let left = try await etcd.ask("lease/timetolive", ["ID": long, "keys": true])
    #expect((left["keys"] as? [String]) == [Gateway.base64("long")])
    _ = try await etcd.ask("lease/revoke", ["ID": long])
    #expect(try await etcd.get("long").isEmpty)
  }

  /// Whoever held a lease may have asked another node, or an earlier life of this one.
  @Test func leasesEndWhereNobodyAsks() async throws {
    let etcd = try Gateway()
    for lease in ["1", "2"] {
      _ = try await etcd.ask("lease/grant", ["TTL": "3600", "ID": lease])
      _ = try await etcd.put(lease, "", lease: lease)
    }
    etcd.gateway.stop()
    #expect(try etcd.numbers("SELECT count(*) FROM etcd.kv") == [2])
    // Its time is over; that of the other one is not.
    #expect(try etcd.numbers("SELECT synod_release_lease('etcd/1', 1)::int") == [1])
    let silent = EtcdGateway(version: "test")
    silent.start(etcd.running.server)
    defer { silent.stop() }
    #expect(try await etcd.until { try etcd.numbers("SELECT count(*) FROM etcd.kv") == [1] })
    #expect(try etcd.numbers("SELECT id FROM etcd.lease") == [2])
  }

  /// Those who ask at the same time are served together, and each gets its own: also who asks for what is taken, or nonsense.
  @Test func leasesAreGrantedAndRenewedTogether() async throws {
    let etcd = try Gateway()
    func all(_ path: String, _ bodies: [[String: any Sendable]]) async throws -> [[String: String]] {
      try await withThrowingTaskGroup(of: (Int, [String: String]).self) { group in
        for (number, body) in bodies.enumerated() {
          group.addTask {
            let told = try await etcd.answer("/v3/" + path, body).body
            let object = try JSONSerialization.jsonObject(with: Data(told.utf8)) as? [String: Any] ?? [:]
            let answer = object["result"] as? [String: Any] ?? object
            return (number, answer.compactMapValues { $0 as? String })
          }
        }
        return try await group.reduce(into: Array(repeating: [:], count: bodies.count)) { $0[$1.0] = $1.1 }
      }
    }
    _ = try await etcd.ask("lease/grant", ["TTL": "3600", "ID": "7"])
    let wishes: [[String: any Sendable]] = (0..<40).map { ["TTL": "\(3600 + $0)"] }
    let granted = try await all("lease/grant", wishes + [["TTL": "3600", "ID": "7"], ["TTL": "0"]])
    #expect(granted.prefix(40).map { $0["TTL"] } == (0..<40).map { "\(3600 + $0)" })
    #expect(Set(granted.prefix(40).map { $0["ID"] }).count == 40)
    #expect(granted[40]["message"]?.contains("already exists") == true && granted[41]["message"] != nil)
    #expect(try etcd.numbers("SELECT count(*), count(DISTINCT place) FROM etcd.lease") == [41, 41])
    let signs = try await all("lease/keepalive", granted.prefix(40).map { ["ID": $0["ID"] ?? ""] } + [["ID": "8"]])
    #expect(signs.map { $0["TTL"] } == granted.prefix(40).map { $0["TTL"] } + [nil])
    let rivals = try await all("lease/grant", (0..<24).map { ["TTL": "3600", "ID": "\(21 + $0 % 3)"] })
    #expect(rivals.compactMap { $0["ID"] }.sorted() == ["21", "22", "23"])
  }

  /// Names of leases are kept for ever: there are as many as there were leases at one time.
  @Test func placesOfLeasesAreUsedAgain() async throws {
    let etcd = try Gateway()
    for _ in 0..<5 {
      let id = try #require(try await etcd.ask("lease/grant", ["TTL": 3600])["ID"] as? String)
      _ = try await etcd.ask("lease/revoke", ["ID": id])
    }
    #expect(try etcd.numbers("SELECT count(*) FROM synod_leases WHERE name LIKE 'etcd/%'") == [1])
  }

  @Test func onlyItsOwnRevisionEndsALeadership() async throws {
    let (etcd, name) = (try Gateway(), Gateway.base64("job"))
    _ = try await etcd.ask("lease/grant", ["TTL": 3600, "ID": 1])
    let leader = try #require(
      try await etcd.ask("election/campaign", ["name": name, "lease": 1])["leader"] as? [String: Any])
    let other = leader.filter { $0.key != "rev" }
    #expect(
      try await etcd.answer("/v3/election/proclaim", ["leader": other, "value": name]).body.contains("not leader"))
    _ = try await etcd.ask("election/resign", ["leader": other])
    #expect(try await etcd.get("job/1") == ["job/1="])
    _ = try await etcd.ask("election/resign", ["leader": leader])
    #expect(try await etcd.get("job/1").isEmpty)
  }

  @Test func whatIsReadBeforeAChangeHasTheRevisionBefore() async throws {
    let (etcd, key) = (try Gateway(), ["key": Gateway.base64("a")])
    let told = try await etcd.ask(
      "kv/txn", ["success": [["request_range": key], ["request_put": key], ["request_range": key]]])
    let inner = try #require(told["responses"] as? [[String: [String: Any]]]).flatMap(\.values).map(Gateway.revision)
    let revision = try Gateway.revision(told)
    #expect(inner == [revision - 1, revision, revision])
  }

  @Test func locksComeInTurn() async throws {
    let etcd = try Gateway()
    let name = Gateway.base64("job")
    let order = Mutex<[String]>([])
    @Sendable func lock(_ lease: String) async throws -> String {
      _ = try await etcd.ask("lease/grant", ["TTL": "3600", "ID": lease])
      let key = try #require(try await etcd.ask("lock/lock", ["name": name, "lease": lease])["key"] as? String)
      order.withLock { $0.append(lease) }
      return key
    }
    let first = try await lock("1")
    // The second is in the queue before the third comes.
    let second = Task(executorPreference: OwnThreads.shared) { @Sendable in try await lock("2") }
    #expect(try await etcd.until { try await etcd.get("job/2").count == 1 })
    let third = Task(executorPreference: OwnThreads.shared) { @Sendable in try await lock("3") }
    #expect(try await etcd.until { try await etcd.get("job/3").count == 1 })
    #expect(order.withLock { $0 } == ["1"])
    _ = try await etcd.ask("lock/unlock", ["key": first])
    _ = try await etcd.ask("lock/unlock", ["key": try await second.value])
    _ = try await third.value
    #expect(order.withLock { $0 } == ["1", "2", "3"])
  }

  @Test(arguments: [
    ("kv/put", ["value": "eA=="] as [String: any Sendable], 400, "key is not provided"),
    ("kv/put", ["key": "?"], 400, "key is not base64"),
    ("kv/put", ["key": "eA==", "lease": "5"], 404, "requested lease not found"),
    ("kv/put", ["key": "eA==", "value": "eA==", "ignore_value": true], 400, "value is provided"),
    ("kv/range", ["key": "eA==", "revision": "99999999"], 400, "future revision"),
    ("kv/range", ["key": "eA==", "sort_order": "UPWARDS"], 400, "sort_order is one of NONE, ASCEND, DESCEND"),
    ("lease/grant", ["TTL": 0], 400, "from 1 second to 30 days"),
    ("lease/revoke", ["ID": "5"], 404, "requested lease not found"),
    ("lock/lock", ["name": "eA=="], 400, "lease is not provided"),
    ("kv/nonsense", [:], 501, "there is no /v3/kv/nonsense"),
  ])
  func whatCannotBeSaysSo(_ path: String, _ body: [String: any Sendable], _ status: Int, _ message: String) async throws
  {
    let answer = try await Gateway().answer("/v3/" + path, body)
    #expect(answer.status == status && answer.body.contains(message), "\(answer.body)")
  }

  @Test func browsersAndStrangersAreRefused() async throws {
    let etcd = try Gateway { $0.authentication = .scram }
    try etcd.running.database.execute("CREATE ROLE ann LOGIN SUPERUSER PASSWORD 'open sesame'")
    #expect(try await etcd.answer("/v3/kv/range", ["key": "eA=="]).status == 401)
    #expect(try await etcd.answer("/v3/auth/authenticate", ["name": "ann", "password": "wrong"]).status == 401)
    let login = try await etcd.answer("/v3/auth/authenticate", ["name": "ann", "password": "open sesame"])
    let told = try JSONSerialization.jsonObject(with: Data(login.body.utf8)) as? [String: Any]
    let token = try #require(told?["token"] as? String)
    #expect(try await etcd.answer("/v3/kv/range", ["key": "eA=="], ["authorization": token]).status == 200)
    #expect(try await etcd.answer("/v3/kv/range", ["key": "eA=="], ["authorization": "x"]).status == 401)
    let page = ["authorization": token, "origin": "http://127.0.0.1:7434"]
    #expect(try await etcd.answer("/v3/kv/range", ["key": "eA=="], page).status == 403)
  }

  // MARK: Rights

  /// A gateway with its tables, and the token of a role that may read them.
  private func reader() async throws -> (etcd: Gateway, token: [String: String]) {
    let etcd = try Gateway()
    _ = try await etcd.put("x", "0")
    try etcd.running.database.execute(
      "CREATE ROLE ann LOGIN PASSWORD 'a'; GRANT USAGE ON SCHEMA etcd TO PUBLIC; GRANT SELECT ON ALL TABLES IN SCHEMA etcd TO PUBLIC"
    )
    let token = try await etcd.ask("auth/authenticate", ["name": "ann", "password": "a"])["token"]
    return (etcd, ["authorization": try #require(token as? String)])
  }

  @Test(arguments: ["ALTER ROLE ann PASSWORD 'b'", "ALTER ROLE ann NOLOGIN", "DROP ROLE ann; CREATE ROLE ann LOGIN"])
  func aTokenEndsWithWhatItWasGivenFor(_ change: String) async throws {
    let (etcd, token) = try await reader()
    #expect(try await etcd.answer("/v3/kv/range", ["key": "eA=="], token).status == 200)
    try etcd.running.database.execute(change)
    #expect(try await etcd.answer("/v3/kv/range", ["key": "eA=="], token).body.contains("invalid auth token"))
  }

  @Test(arguments: [
    "REVOKE SELECT ON etcd.event FROM PUBLIC; GRANT SELECT (key) ON etcd.event TO ann",
    "REVOKE SELECT ON etcd.kv FROM PUBLIC",
    "ALTER TABLE etcd.event ENABLE ROW LEVEL SECURITY", "DROP ROLE ann",
  ])
  func aWatchNeedsItsRightsThroughout(_ change: String) async throws {
    let (etcd, token) = try await reader()
    let start = try await etcd.put("x", "1")
    let wish: [String: Any] = ["key": "eA==", "prev_kv": true, "start_revision": "\(start)"]
    let heard = try Heard(try await etcd.answer("/v3/watch", wish, token))
    #expect(try await etcd.until { !heard.events.isEmpty })
    try etcd.running.database.execute(change)
    #expect(try await etcd.until { heard.events.last == "!" })
    guard let stream = try await etcd.answer("/v3/watch", ["key": "eA==", "prev_kv": true], token).stream else {
      return
    }
    #expect(try await etcd.until { stream.isOver })
    #expect(String(decoding: stream.take().bytes, as: UTF8.self).hasPrefix("{\"error\""))
  }

  @Test(arguments: [
    "SELECT synod_release_lease('etcd/1', 1)", "SELECT synod_acquire_lease('etcd/2', '1 day')", "NOTIFY etcd",
  ])
  func leasesAndEventsAreTheWriters(_ statement: String) async throws {
    let (etcd, _) = try await reader()
    let error = #expect(throws: (any Error).self) {
      try etcd.running.database.execute("SET LOCAL ROLE ann; " + statement)
    }
    #expect(error.map { "\($0)" }?.contains("permission denied for table") == true)
  }

  @Test func namesakesOfFunctionsAreNotCalled() async throws {
    let etcd = try Gateway()
    try etcd.running.database.execute(
      """
      CREATE FUNCTION pg_notify(text, text) RETURNS int RETURN 1 / (random() * 0)::int;
      CREATE ROLE ann LOGIN SUPERUSER; ALTER ROLE ann SET search_path = public, pg_catalog
      """)
    let token = try #require(try await etcd.ask("auth/authenticate", ["name": "ann"])["token"] as? String)
    #expect(try await etcd.answer("/v3/kv/put", ["key": "eA=="], ["authorization": token]).status == 200)
  }

  @Test func watchesGoOnPastOtherWords() async throws {
    let etcd = try Gateway()
    let start = try await etcd.put("x", "1")
    try etcd.running.database.execute("NOTIFY etcd; NOTIFY etcd, '9999999999999999999'")
    _ = try await etcd.put("x", "2")
    let heard = try Heard(try await etcd.answer("/v3/watch", ["key": "eA==", "start_revision": "\(start)"]))
    #expect(try await etcd.until { heard.events == ["x=1", "x=2"] })
  }

  @Test func anotherRolesSchemaIsNotTakenOver() async throws {
    let etcd = try Gateway()
    try etcd.running.database.execute("CREATE ROLE ann; CREATE SCHEMA etcd AUTHORIZATION ann")
    #expect(try await etcd.answer("/v3/kv/put", ["key": "eA=="]).status == 403)
    try etcd.running.database.execute("ALTER SCHEMA etcd OWNER TO synod")
    #expect(try await etcd.put("x", "1") > 0)
  }
}
