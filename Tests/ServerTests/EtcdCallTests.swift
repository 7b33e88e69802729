import Foundation
import Platform
import Server
import Synod
import TestSupport
import Testing

/// etcd's API by gRPC, over a socket.
@Suite struct EtcdCallTests {
  final class Gateway: Sendable {
    let running: RunningServer
    let gateway = EtcdGateway(version: "test")
    let http: HTTPServer
    let client: CallingClient

    init(_ change: (inout ServingOptions) -> Void = { _ in }) throws {
      running = try RunningServer(history: .seconds(86400), change)
      gateway.start(running.server)
      http = try HTTPServer(host: "127.0.0.1", port: 0, service: gateway) { path, _ in HTTPAnswer(200, path)
      }
      client = try CallingClient(port: http.port)
    }

    deinit {
      http.stop()
      gateway.stop()
    }

    /// Messages are written and read in their JSON, as in EtcdTests.
    func events(_ method: String, _ json: String, _ fields: [String: String] = [:]) async throws -> [String] {
      let message = try Self.request(method, json)
      return try await client.ask(method, message, fields).map { try Self.text($0, method) }
    }

    static func request(_ method: String, _ json: String) throws -> [UInt8] {
      try EtcdMessage(EtcdMethod.named("/" + method).request, json: Array(json.utf8)).protobuf
    }

    static func text(_ event: CallingClient.Event, _ method: String) throws -> String {
      switch event {
      case .message(let bytes): try EtcdMessage(EtcdMethod.named("/" + method).response, protobuf: bytes).json.json
      case .status(let code, let message): "\(code) \(message)"
      }
    }

    /// The one message of a call that succeeds.
    func ask(_ method: String, _ json: String) async throws -> [String: Any] {
      let events = try await events(method, json)
      try #require(events.count == 2 && events[1] == "0 ", "\(method): \(events)")
      return try Self.object(events[0])
    }

    func count(_ table: String) throws -> Int64 {
      let database = running.database
      guard case .int(let count) = try database.query("SELECT count(*) FROM \(table)").rows[0][0] else { return -1 }
      return count
    }

    static func object(_ json: String) throws -> [String: Any] {
      try #require(try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any])
    }

    func put(_ key: String, _ value: String, lease: Int = 0) async throws -> Int {
      let told = try await ask(
        "etcdserverpb.KV/Put", #"{"key":"\#(base64(key))","value":"\#(base64(value))","lease":"\#(lease)"}"#)
      return Int((told["header"] as? [String: Any])?["revision"] as? String ?? "") ?? 0
    }
  }

  static func base64(_ text: String) -> String { Data(text.utf8).base64EncodedString() }

  /// `key=value`, or `-key`, of a watch's events; otherwise what it says of itself.
  private static func news(_ told: [String: Any]) -> [String] {
    guard let events = told["events"] as? [[String: Any]] else {
      let id = "\(told["watch_id"] ?? "0")"
      return [
        told["canceled"] != nil
          ? "\(id) canceled \(told["cancel_reason"] ?? "")" : told["created"] != nil ? "\(id) created" : "\(id) rests"
      ]
    }
    return events.map { event in
      let pair = event["kv"] as? [String: Any] ?? [:]
      let (key, value) = (text(pair["key"]), text(pair["value"]))
      return event["type"] == nil ? "\(key)=\(value)" : "-\(key)"
    }
  }

  private static func revisions(_ told: [String: Any]) -> [Int] {
    (told["events"] as? [[String: Any]] ?? []).compactMap {
      Int(($0["kv"] as? [String: Any])?["mod_revision"] as? String ?? "")
    }
  }

  private static func text(_ value: Any?) -> String {
    (value as? String).flatMap { Data(base64Encoded: $0) }.map { String(decoding: $0, as: UTF8.self) } ?? ""
  }

  @Test func keysAreKept() async throws {
    let etcd = try Gateway()
    let revision = try await etcd.put("a", "1")
    _ = try await etcd.put("b", String(repeating: "long ", count: 100_000))
    let told = try await etcd.ask("etcdserverpb.KV/Range", #"{"key":"AA==","range_end":"AA=="}"#)
    let pairs = try #require(told["kvs"] as? [[String: Any]])
    #expect(told["count"] as? String == "2" && pairs.map { Self.text($0["key"]) } == ["a", "b"])
    #expect(pairs[0]["create_revision"] as? String == "\(revision)" && Self.text(pairs[1]["value"]).count == 500_000)
    // The same as in SQL.
    #expect(try etcd.count("etcd.kv") == 2)
  }

  /// What etcdctl's lock and elections are made of: a key of one's own, and who was first among all.
  @Test func whoIsFirstIsSeenInTheSameTransaction() async throws {
    let etcd = try Gateway()
    func enter(_ key: String) async throws -> [String: Any] {
      let first =
        #"{"request_range":{"key":"bC8=","range_end":"bDA=","sort_order":"ASCEND","sort_target":"CREATE","limit":"1"}}"#
      return try await etcd.ask(
        "etcdserverpb.KV/Txn",
        #"{"compare":[{"target":"CREATE","key":"\#(Self.base64(key))"}],"success":[{"request_put":{"key":"\#(Self.base64(key))"}},\#(first)],"failure":[\#(first)]}"#
      )
    }
    func owner(_ told: [String: Any]) -> (String, String) {
      let range = (told["responses"] as? [[String: Any]])?.last?["response_range"] as? [String: Any]
      let pair = (range?["kvs"] as? [[String: Any]])?.first ?? [:]
      return (Self.text(pair["key"]), pair["create_revision"] as? String ?? "")
    }
    let first = try await enter("l/2")
    let revision = (first["header"] as? [String: Any])?["revision"] as? String ?? ""
    #expect(first["succeeded"] as? Bool == true && owner(first) == ("l/2", revision))
    // A smaller key that came later.
    let second = try await enter("l/1")
    #expect(second["succeeded"] as? Bool == true && owner(second) == ("l/2", revision))
    #expect(try await enter("l/1")["succeeded"] == nil)
    // Who came before the second.
    let before = try await etcd.ask(
      "etcdserverpb.KV/Range",
      #"{"key":"bC8=","range_end":"bDA=","sort_order":"DESCEND","sort_target":"CREATE","limit":"1","max_create_revision":"\#(revision)"}"#
    )
    #expect(Self.text((before["kvs"] as? [[String: Any]])?.first?["key"]) == "l/2")
  }

  @Test func aCallHasManyWatches() async throws {
    let etcd = try Gateway()
    let start = try await etcd.put("a", "0")
    let method = "etcdserverpb.Watch/Watch"
    let call = try await etcd.client.begin(method)
    func next() async throws -> [String] {
      let event = try #require(await call.next())
      guard case .message = event else { return [try Gateway.text(event, method)] }
      return Self.news(try Gateway.object(try Gateway.text(event, method)))
    }
    func say(_ json: String) throws { call.send(try Gateway.request(method, json)) }

    try say(#"{"create_request":{"key":"YQ==","start_revision":"\#(start)"}}"#)
    #expect(try await next() == ["0 created"])
    #expect(try await next() == ["a=0"])
    try say(#"{"create_request":{"key":"Yg==","range_end":"AA=="}}"#)
    #expect(try await next() == ["1 created"])
    _ = try await etcd.put("a", "1")
    #expect(try await next() == ["a=1"])
    _ = try await etcd.put("b", "2")
    #expect(try await next() == ["b=2"])
    // All have heard everything.
    try say(#"{"progress_request":{}}"#)
    #expect(try await next() == ["-1 rests"])
    try say(#"{"cancel_request":{"watch_id":"0"}}"#)
    #expect(try await next() == ["0 canceled "])
    try say(#"{"create_request":{"key":"eA==","watch_id":"1"}}"#)
    #expect(try await next() == ["-1 canceled etcdserver: there is a watch of the number 1"])
    _ = try await etcd.put("a", "3")
    _ = try await etcd.ask("etcdserverpb.KV/DeleteRange", #"{"key":"Yg=="}"#)
    #expect(try await next() == ["-b"])
    // Who has nothing more to say hears on.
    call.end()
    _ = try await etcd.put("c", "4")
    #expect(try await next() == ["c=4"])
    call.leave()
  }

  /// Somebody watches by JSON and takes nothing from its socket: the others hear everything, and so does it when it reads.
  @Test func whoDoesNotReadHoldsUpNobody() async throws {
    let etcd = try Gateway()
    let start = try await etcd.put("begin", "")
    let wish = #"{"create_request":{"key":"Yg==","start_revision":"\#(start)"}}"#
    let request = "POST /v3/watch HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: \(wish.utf8.count)\r\n\r\n\(wish)"
    let silent = try RawClient(SocketAddress(literal: "127.0.0.1", port: UInt16(etcd.http.port)))
    silent.write(Array(request.utf8))
    let method = "etcdserverpb.Watch/Watch"
    let other = try await etcd.client.begin(method)
    other.send(try Gateway.request(method, wish))
    let long = String(repeating: "long", count: 400_000)
    for _ in 0..<12 { _ = try await etcd.put("b", long) }
    var heard = 0
    while heard < 12, case .message(let bytes)? = await other.next() {
      heard += bytes.count > long.utf8.count ? bytes.count / long.utf8.count : 0
    }
    #expect(heard == 12)
    other.leave()
    // Each is longer in base64, and nothing else that is said comes near the length of one.
    let size = 12 * Self.base64(long).utf8.count
    let descriptor = silent.descriptor
    let count = await withCheckedContinuation { continuation in
      Thread.detachNewThread {
        var all = [UInt8](repeating: 0, count: size)
        continuation.resume(returning: recv(descriptor, &all, size, Int32(MSG_WAITALL)))
      }
    }
    #expect(count == size)
    silent.close()
  }

  /// What has piled up comes in one answer, of which each watch has its own keys, from its own revision on.
  @Test func commitsInARowAreToldTogether() async throws {
    let etcd = try Gateway()
    var revisions: [Int] = []
    for (key, value) in [("a", "1"), ("b", "2"), ("a", "3"), ("c", "4"), ("a", "5")] {
      revisions.append(try await etcd.put(key, value))
    }
    let method = "etcdserverpb.Watch/Watch"
    for (wish, start, news) in [
      (#""key":"YQ==""#, 0, ["a=1", "a=3", "a=5"]), (#""key":"YQ==""#, 1, ["a=3", "a=5"]),
      (#""key":"Yg==","range_end":"AA==""#, 0, ["b=2", "c=4"]),
    ] {
      let call = try await etcd.client.begin(method)
      call.send(try Gateway.request(method, #"{"create_request":{\#(wish),"start_revision":"\#(revisions[start])"}}"#))
      _ = await call.next()
      #expect(Self.news(try Gateway.object(try Gateway.text(try #require(await call.next()), method))) == news)
      call.leave()
    }
  }

  /// Writers of several keys, and watches of each that begin while they write: each hears its key's revisions, once and in order.
  @Test func watchesOfBusyKeysHearEachRevisionOnce() async throws {
    let etcd = try Gateway()
    let (method, start) = ("etcdserverpb.Watch/Watch", try await etcd.put("begin", ""))
    try await withThrowingTaskGroup { group in
      for key in ["a", "b", "c", "d"] {
        group.addTask {
          var (calls, written): ([CallingClient.Call], [Int]) = ([], [])
          for round in 0..<60 {
            written.append(try await etcd.put(key, "\(round)"))
            guard round % 20 == 0 else { continue }
            calls.append(try await etcd.client.begin(method))
            let wish = #"{"create_request":{"key":"\#(Self.base64(key))","start_revision":"\#(start)"}}"#
            calls.last?.send(try Gateway.request(method, wish))
          }
          for call in calls {
            var heard: [Int] = []
            while heard.last != written.last {
              heard += Self.revisions(try Gateway.object(try Gateway.text(try #require(await call.next()), method)))
            }
            #expect(heard == written)
            call.leave()
          }
        }
      }
      try await group.waitForAll()
    }
  }

  /// More than may wait for a client: from the past for one watch, and of one transaction after the other for many.
  @Test(arguments: [1, 20]) func whoFallsBehindMissesNothing(_ watches: Int) async throws {
    let etcd = try Gateway()
    let method = "etcdserverpb.Watch/Watch"
    let call = try await etcd.client.begin(method)
    func next() async throws -> [String: Any] {
      try Gateway.object(try Gateway.text(try #require(await call.next()), method))
    }
    func watch(from start: Int) async throws {
      for _ in 0..<watches {
        call.send(try Gateway.request(method, #"{"create_request":{"key":"Yg==","start_revision":"\#(start)"}}"#))
        #expect(try await next()["created"] != nil)
      }
    }
    let start = try await etcd.put("begin", "")
    if watches > 1 { try await watch(from: start) }
    let long = String(repeating: "long", count: 100_000 / watches)
    var revisions: [Int] = []
    for _ in 0..<45 { revisions.append(try await etcd.put("b", long)) }
    if watches == 1 {
      // More than is read at once.
      for _ in 0..<300 { revisions.append(try await etcd.put("b", "")) }
      try await watch(from: start)
    }
    revisions.append(try await etcd.put("b", "short"))
    call.send(try Gateway.request(method, #"{"progress_request":{}}"#))
    var heard: [String: [Int]] = [:]
    // What is said of progress comes behind all of it.
    while case let told = try await next(), told["events"] != nil {
      heard["\(told["watch_id"] ?? 0)", default: []] += Self.revisions(told)
    }
    #expect(Array(heard.values) == Array(repeating: revisions, count: watches))
    call.leave()
  }

  @Test func leasesAreKeptAliveInOneCall() async throws {
    let etcd = try Gateway()
    _ = try await etcd.ask("etcdserverpb.Lease/LeaseGrant", #"{"TTL":"3600","ID":"77"}"#)
    _ = try await etcd.put("held", "1", lease: 77)
    let method = "etcdserverpb.Lease/LeaseKeepAlive"
    let call = try await etcd.client.begin(method)
    for lease in ["77", "78", "77"] { call.send(try Gateway.request(method, #"{"ID":"\#(lease)"}"#)) }
    call.end()
    var times: [String?] = []
    for await event in call.events {
      guard case .message = event else {
        #expect(event == .status(0, ""))
        continue
      }
      times.append(try Gateway.object(try Gateway.text(event, method))["TTL"] as? String)
    }
    // No time is left of one that is not there.
    #expect(times == ["3600", nil, "3600"])
    let left = try await etcd.ask("etcdserverpb.Lease/LeaseTimeToLive", #"{"ID":"77","keys":true}"#)
    #expect(left["keys"] as? [String] == [Self.base64("held")])
    _ = try await etcd.ask("etcdserverpb.Lease/LeaseRevoke", #"{"ID":"77"}"#)
    #expect(try await etcd.ask("etcdserverpb.KV/Range", #"{"key":"AA==","range_end":"AA=="}"#)["kvs"] == nil)
  }

  @Test(arguments: [
    ("etcdserverpb.KV/Put", "{}", "3 etcdserver: key is not provided"),
    ("etcdserverpb.KV/Put", #"{"key":"eA==","lease":"5"}"#, "5 etcdserver: requested lease not found"),
    (
      "etcdserverpb.KV/Range", #"{"key":"eA==","revision":"99999999"}"#,
      "11 etcdserver: mvcc: required revision is a future revision"
    ),
    ("etcdserverpb.Maintenance/Alarm", #"{"action":"ACTIVATE"}"#, "12 etcdserver: there are no alarms to raise"),
  ])
  func errorsAreStatuses(_ method: String, _ json: String, _ status: String) async throws {
    #expect(try await Gateway().events(method, json) == [status])
  }

  /// A question without words has an answer or is refused, whichever it is.
  @Test func everyMethodAnswers() async throws {
    let etcd = try Gateway()
    _ = try await etcd.ask("etcdserverpb.Lease/LeaseGrant", #"{"TTL":"3600","ID":"77"}"#)
    for method in EtcdMethod.all where !["Watch", "Observe"].contains(method.name.split(separator: "/").last) {
      let events = try await etcd.events(method.name, "{}")
      #expect(events.last?.contains(" ") == true, "\(method.name): \(events)")
      if method.name.hasSuffix("/LeaseLeases") { #expect(events[0].contains(#""leases":[{"ID":"77"}]"#)) }
    }
  }

  /// What is no message, and what is not there.
  @Test func badCallsAreAnswered() async throws {
    let etcd = try Gateway()
    func status(_ method: String, _ fields: [String: String] = [:], _ say: (CallingClient.Call) -> Void) async throws
      -> String
    {
      let call = try await etcd.client.begin(method, fields)
      say(call)
      return try Gateway.text(try #require(await call.next()), method)
    }
    let put = "etcdserverpb.KV/Put"
    #expect(try await status("etcdserverpb.Auth/UserAdd") { $0.end() }.hasSuffix("roles and their rights are SQL's"))
    #expect(try await status("nobody.Knows/This") { $0.end() } == "12 etcdserver: /nobody.Knows/This is not served")
    #expect(try await status(put) { $0.end() } == "3 etcdserver: the call has no message")
    #expect(try await status(put) { $0.send([0x0A, 0x7F], isLast: true) }.contains("longer than its message"))
    #expect(try await status(put) { $0.sendRaw([0, 0, 0, 0, 9, 1], isLast: true) } == "13 the last message has no end")
    #expect(try await status(put) { $0.sendRaw([0, 0xFF, 0xFF, 0xFF, 0xFF]) } == "8 a message may have 2 MiB")
    #expect(try await status(put) { $0.send([1], flag: 1) }.hasPrefix("12 compressed messages are not read"))
    #expect(try await status("etcdserverpb.Watch/Watch", ["grpc-timeout": "50m"]) { _ in }.hasPrefix("4 "))
    // The connection has outlived it all.
    _ = try await etcd.put("a", "1")
  }

  @Test func rolesComeByToken() async throws {
    let etcd = try Gateway { $0.authentication = .scram }
    try etcd.running.database.execute("CREATE ROLE ann LOGIN SUPERUSER PASSWORD 'open sesame'")
    let (range, question) = ("etcdserverpb.KV/Range", #"{"key":"eA=="}"#)
    #expect(try await etcd.events(range, question)[0].hasPrefix("16 etcdserver: user name is empty"))
    let login = "etcdserverpb.Auth/Authenticate"
    #expect(try await etcd.events(login, #"{"name":"ann","password":"wrong"}"#)[0].hasPrefix("16 "))
    let told = try await etcd.ask(login, #"{"name":"ann","password":"open sesame"}"#)
    let token = try #require(told["token"] as? String)
    #expect(try await etcd.events(range, question, ["token": token]).last == "0 ")
    #expect(try await etcd.events(range, question, ["token": "x"]) == ["16 etcdserver: invalid auth token"])
  }

  /// etcd's own program.
  @Test(.enabled(if: Program.find("etcdctl") != nil)) func etcdctlWorks() async throws {
    let etcd = try Gateway()
    func run(_ arguments: String..., input: String = "") async throws -> String {
      let done = try await Program.runAside(
        Program.find("etcdctl")!,
        ["--endpoints=127.0.0.1:\(etcd.http.port)", "--command-timeout=10m", "--dial-timeout=10m"] + arguments,
        ["ETCDCTL_API": "3"],
        input: input)
      return done.output + done.errors
    }
    let first = try await run("put", "a/1", "x")
    #expect(first == "OK\n")
    #expect(try await run("put", "a/2", "y") == "OK\n")
    #expect(try await run("get", "--prefix", "a/") == "a/1\nx\na/2\ny\n")
    #expect(
      try await run("txn", input: "value(\"a/1\") = \"x\"\n\nput a/3 z\nget a/1\n\nget a/2\n\n")
        == "SUCCESS\n\nOK\n\na/1\nx\n")
    #expect(try await run("del", "--prefix", "a/") == "3\n")
    let lease = try await run("lease", "grant", "3600").split(separator: " ")
    try #require(lease.count > 1 && lease[2] == "granted", "\(lease)")
    #expect(try await run("put", "--lease=\(lease[1])", "held", "1") == "OK\n")
    #expect(try await run("lease", "timetolive", "--keys", String(lease[1])).contains("attached keys([held])"))
    #expect(try await run("lease", "list").contains(lease[1]))
    #expect(try await run("lease", "revoke", String(lease[1])) == "lease \(lease[1]) revoked\n")
    #expect(try await run("get", "held").isEmpty)
    #expect(try await run("lock", "job", "echo", "locked") == "locked\n")
    #expect(try await run("member", "list").contains(", started, synod, "))
    #expect(try await run("endpoint", "status").hasPrefix("127.0.0.1:\(etcd.http.port), 1, 3.5.13, "))
    #expect(try await run("endpoint", "health").contains("is healthy"))
    #expect(try await run("user", "add", "ann:secret").contains("roles and their rights are SQL's"))
  }
}
