import Foundation
import Platform
import Server
import Synod
import Testing

/// What the console's paths answer, and to whom.
@Suite struct ConsoleTests {
  /// A console over a server, asked without a socket of its own.
  private final class Page {
    let running: RunningServer
    let console = Console(version: "test")
    var token = "login"
    var host = "127.0.0.1:7434"
    var peer = PeerAddress(host: "127.0.0.1", port: 5)

    init(_ change: (inout ServingOptions) -> Void = { _ in }) throws {
      running = try RunningServer(change)
      console.start(running.server, directory: "/tmp", cluster: nil)
    }

    deinit { console.stop() }

    func request(_ method: String, _ path: String, _ query: String = "", _ body: String = "") -> HTTPRequest {
      var request = HTTPRequest(method, path, peer: peer)
      request.query = query
      request.body = Array(body.utf8)
      request.fields = ["host": host, "x-synod-console": token]
      return request
    }

    func ask(_ request: HTTPRequest) async -> HTTPAnswer {
      await withCheckedContinuation { continuation in _ = console.answer(request) { continuation.resume(returning: $0) }
      }
    }

    func login(_ user: String = "synod", password: String = "") async throws -> Int {
      let answer = await ask(request("POST", "/console/api/login", "user=\(user)", password))
      if answer.status == 200 { token = try #require(Self.object(answer)["token"] as? String) }
      return answer.status
    }

    func run(_ sql: String, _ query: String = "") async throws -> [String: Any] {
      let answer = await ask(request("POST", "/console/api/query", query, sql))
      try #require(answer.status == 200, "\(answer.body)")
      return try Self.object(answer)
    }

    static func object(_ answer: HTTPAnswer) throws -> [String: Any] {
      try #require(try JSONSerialization.jsonObject(with: Data(answer.body.utf8)) as? [String: Any])
    }

    /// Waits until so many statements with `text` in them run; false if that takes for ever.
    func awaitRunning(_ count: Int, _ text: String) throws -> Bool {
      let sql = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%\(text)' AND state = 'active'"
      let end = Date().addingTimeInterval(60)
      let database = running.database
      while Date() < end {
        if try database.query(sql).rows[0][0] == .int(Int64(count)) { return true }
        usleep(5000)
      }
      return false
    }

    static func code(_ told: [String: Any]) -> String? { (told["error"] as? [String: Any])?["code"] as? String }
    static func rows(_ told: [String: Any], _ place: Int = 0) -> [[String?]] {
      guard let results = told["results"] as? [[String: Any]], place < results.count else { return [] }
      return (results[place]["rows"] as? [[Any]] ?? []).map { $0.map { $0 as? String } }
    }
  }

  // MARK: The page

  @Test func thePageIsInTheProgramAndGuarded() async throws {
    let page = try Page()
    page.token = ""
    let index = await page.ask(page.request("GET", "/console/"))
    #expect(index.status == 200 && index.contentType == "text/html; charset=utf-8")
    let policy = try #require(index.fields.first { $0.name == "content-security-policy" }).value
    #expect(policy.hasPrefix("default-src 'none'; script-src 'self'") && policy.contains("frame-ancestors 'none'"))
    #expect(!policy.contains("unsafe"))
    let bare = await page.ask(page.request("GET", "/console"))
    #expect(bare.status == 308 && bare.fields.contains { $0.name == "location" && $0.value == "console/" })
    // Every file that another one names is there.
    var names = ["index.html"]
    var seen: Set<String> = []
    while let name = names.popLast() {
      guard seen.insert(name).inserted else { continue }
      let file = await page.ask(page.request("GET", "/console/" + name))
      #expect(file.status == 200, "\(name)")
      names += file.body.matches(of: /(?:href|src|from)[= ]"(?:\.\/)?([a-z]+\.(?:js|css))"/).map { String($0.1) }
      // No address outside is asked.
      let outside = file.body.replacing("http://www.w3.org/2000/svg", with: "").firstMatch(of: /https?:\/\/|url\(/)
      #expect(outside == nil, "\(name) names an address")
      #expect(!file.body.contains("innerHTML") && !file.body.contains("insertAdjacentHTML"), "\(name)")
    }
    #expect(seen.count == 15)
    #expect(await page.ask(page.request("GET", "/console/../index.html")).status == 404)
    #expect(await page.ask(page.request("POST", "/console/")).status == 405)
  }

  // MARK: Who may ask

  @Test func othersPagesAreRefused() async throws {
    let page = try Page()
    func login(_ change: (inout HTTPRequest) -> Void) async -> Int {
      var request = page.request("POST", "/console/api/login", "user=synod")
      change(&request)
      return await page.ask(request).status
    }
    #expect(await login { _ in } == 200)
    // A foreign page cannot send the field without being asked first, and is never allowed.
    #expect(await login { $0.fields["x-synod-console"] = nil } == 403)
    #expect(await login { $0.fields["origin"] = "http://127.0.0.1:7434" } == 200)
    for origin in ["http://evil.example", "null", "http://127.0.0.1:80", "http://127.0.0.1:7434.evil.example"] {
      #expect(await login { $0.fields["origin"] = origin } == 403, "\(origin)")
    }
    #expect(await login { $0.fields["sec-fetch-site"] = "cross-site" } == 403)
    #expect(await login { $0.fields["sec-fetch-site"] = "same-site" } == 403)
    // A name may be a foreign page's own, which leads here (DNS rebinding).
    for host in ["evil.example:7434", "127.0.0.1.evil.example", "", "localhost.evil.example", "a, 127.0.0.1"] {
      #expect(await login { $0.fields["host"] = host } == 403, "\(host)")
    }
    for host in ["localhost:7434", "LOCALHOST", "[::1]:7434", "127.0.0.1"] {
      #expect(await login { $0.fields["host"] = host } == 200, "\(host)")
    }
    // From another machine there is no password in clear; through a proxy there is no trust.
    #expect(await login { $0.peer = PeerAddress(host: "10.0.0.9", port: 5) } == 403)
    #expect(await login { $0.fields["x-forwarded-for"] = "10.0.0.9" } == 401)
  }

  @Test func aTokenIsOnesOwn() async throws {
    let page = try Page()
    #expect(await page.ask(page.request("POST", "/console/api/query", "", "SELECT 1")).status == 401)
    #expect(await page.ask(page.request("GET", "/console/api/node")).status == 401)
    #expect(try await page.login() == 200)
    #expect(page.token.count == 64)
    #expect(await page.ask(page.request("GET", "/console/api/node")).status == 200)
    page.peer = PeerAddress(host: "127.0.0.2", port: 5)
    #expect(await page.ask(page.request("GET", "/console/api/node")).status == 401)
    page.peer = PeerAddress(host: "127.0.0.1", port: 6)
    #expect(await page.ask(page.request("POST", "/console/api/logout")).status == 200)
    #expect(await page.ask(page.request("GET", "/console/api/node")).status == 401)
    #expect(try await page.login("nobody") == 401)
  }

  @Test func whereSQLAsksForAPasswordSoDoesTheConsole() async throws {
    let page = try Page { $0.authentication = .scram }
    try page.running.database.execute("CREATE ROLE ann LOGIN PASSWORD 'open sesame'")
    // Any name will do as the host: a foreign page does not know the password.
    page.host = "db.example"
    #expect(try await page.login("ann") == 401)
    #expect(try await page.login("ann", password: "sesame") == 401)
    #expect(try await page.login("ann", password: "open sesame") == 200)
    #expect(Page.rows(try await page.run("SELECT current_user")) == [["ann"]])
    // With her rights, not the server's.
    #expect(Page.code(try await page.run("CREATE ROLE eve SUPERUSER", "write=1")) == "42501")
  }

  @Test(arguments: [
    ("ALTER ROLE ann CREATEDB", 200), ("ALTER ROLE ann PASSWORD 'b'", 401), ("ALTER ROLE ann NOLOGIN", 401),
    ("ALTER ROLE ann VALID UNTIL '2001-01-01'", 401), ("DROP ROLE ann; CREATE ROLE ann LOGIN PASSWORD 'a'", 401),
  ])
  func aTokenEndsWithWhatItWasGivenFor(_ change: String, _ status: Int) async throws {
    let page = try Page { $0.authentication = .scram }
    try page.running.database.execute("CREATE ROLE ann LOGIN PASSWORD 'a'")
    #expect(try await page.login("ann", password: "a") == 200)
    try page.running.database.execute(change)
    #expect(await page.ask(page.request("POST", "/console/api/query", "", "SELECT 1")).status == status)
  }

  @Test func thePagesOwnQueriesCallNoNamesakes() async throws {
    let page = try Page()
    #expect(try await page.login() == 200)
    #expect(Page.rows(try await page.run("SHOW search_path", "system=1")) == [["pg_catalog"]])
  }

  // MARK: Statements

  @Test func statementsAreBoundedAndReadOnlyUnlessTold() async throws {
    let page = try Page()
    #expect(try await page.login() == 200)
    let many = try await page.run("SELECT g, NULL FROM generate_series(1, 100000) g; SELECT 'it''s; so' AS t", "rows=3")
    #expect(Page.rows(many) == [["1", nil], ["2", nil], ["3", nil]])
    #expect(Page.rows(many, 1) == [["it's; so"]])
    let results = try #require(many["results"] as? [[String: Any]])
    #expect(results.map { $0["more"] as? Bool } == [true, false])
    let columns = try #require(results[1]["columns"] as? [[String: Any]])
    #expect(columns[0]["name"] as? String == "t" && columns[0]["type"] as? Int == 25)

    #expect(Page.code(try await page.run("CREATE TABLE t (id int PRIMARY KEY)")) == "25006")
    let made = try await page.run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)", "write=1")
    #expect(made["error"] is NSNull && made["wasOpen"] as? Bool == false)
    // More rows come back than are told: all of them are written all the same.
    let returned = try await page.run("INSERT INTO t SELECT generate_series(2, 50) RETURNING id", "write=1&rows=2")
    #expect(Page.rows(returned).count == 2)
    #expect(Page.rows(try await page.run("SELECT count(*) FROM t")) == [["50"]])
    // A transaction ends with its run.
    let open = try await page.run("BEGIN; DELETE FROM t", "write=1")
    #expect(open["wasOpen"] as? Bool == true)
    #expect(Page.rows(try await page.run("SELECT count(*) FROM t")) == [["50"]])
    // The first error ends it.
    let failed = try await page.run("SELECT 1; SELECT nonsense; SELECT 2")
    #expect(Page.code(failed) == "42703" && (failed["results"] as? [Any])?.count == 2)
    // The place of the error is one in its own statement.
    let text = try #require(failed["failed"] as? String)
    let place = try #require((failed["error"] as? [String: Any])?["position"] as? Int)
    #expect(text.dropFirst(place - 1).hasPrefix("nonsense"), "\(text) \(place)")
    #expect(Page.code(try await page.run("COPY t FROM STDIN", "write=1")) == "0A000")
    #expect(try await page.run("")["error"] is NSNull)
  }

  @Test func whoeverGoesEndsTheStatement() async throws {
    let page = try Page()
    #expect(try await page.login() == 200)
    let request = page.request("POST", "/console/api/query", "", "SELECT pg_sleep(600)")
    let told = await withCheckedContinuation { (continuation: CheckedContinuation<HTTPAnswer, Never>) in
      let cancel = page.console.answer(request) { continuation.resume(returning: $0) }
      // Not before it has begun.
      #expect((try? page.awaitRunning(1, "pg_sleep(600)")) == true)
      cancel?()
    }
    #expect(Page.code(try Page.object(told)) == "08006")
    #expect(try page.awaitRunning(0, "pg_sleep(600)"))
  }

  // MARK: Over the socket

  /// Sends a request and leaves the connection open.
  private static func send(_ port: Int, _ request: String) -> Int32 {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = UInt16(port).bigEndian
    address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
    _ = withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
      }
    }
    _ = Glibc.send(descriptor, request, request.utf8.count, Int32(MSG_NOSIGNAL))
    return descriptor
  }

  @Test func aClosedPageEndsItsStatement() async throws {
    let page = try Page()
    #expect(try await page.login() == 200)
    let http = try HTTPServer(host: "127.0.0.1", port: 0, service: page.console) { _, _ in HTTPAnswer(404, "") }
    defer { http.stop() }
    let sql = "SELECT pg_sleep(601)"
    let descriptor = Self.send(
      http.port,
      "POST /console/api/query HTTP/1.1\r\nhost: localhost\r\nx-synod-console: \(page.token)\r\ncontent-length: \(sql.utf8.count)\r\n\r\n\(sql)"
    )
    #expect(try page.awaitRunning(1, "pg_sleep(601)"))
    close(descriptor)
    #expect(try page.awaitRunning(0, "pg_sleep(601)"))
  }

  /// One port speaks both: browsers come by TLS, health checks as they did.
  @Test(.enabled(if: Program.find("openssl") != nil))
  func thePortSpeaksTLSToWhoeverBeginsWithIt() throws {
    let running = try RunningServer(tls: true)
    let key = running.certificate.replacing("cert.pem", with: "key.pem")
    let tls = try TLSContext(
      http: TLSContext.Identity(certificate: .file(running.certificate), key: .file(key)))
    let long = String(repeating: "long ", count: 20_000)
    let http = try HTTPServer(host: "127.0.0.1", port: 0, tls: tls) { path, _ in HTTPAnswer(200, path + long) }
    defer { http.stop() }
    func ask(_ arguments: [String]) throws -> String {
      try Program.run(
        Program.find("openssl")!,
        ["s_client", "-quiet", "-connect", "127.0.0.1:\(http.port)", "-CAfile", running.certificate] + arguments,
        input: "GET /a HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n"
      ).output
    }
    for protocols in [[], ["-alpn", "h2,http/1.1"]] {
      let answer = try ask(protocols)
      #expect(answer.hasPrefix("HTTP/1.1 200 ") && answer.hasSuffix("/a" + long), "\(answer.prefix(200))")
    }
    // A driver that somebody sent here is not answered.
    #expect(try ask(["-alpn", "postgresql"]).isEmpty)
    let descriptor = Self.send(http.port, "GET /b HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")
    defer { close(descriptor) }
    var head = [UInt8](repeating: 0, count: 12)
    #expect(recv(descriptor, &head, 12, Int32(MSG_WAITALL)) == 12)
    #expect(String(decoding: head, as: UTF8.self) == "HTTP/1.1 200")
  }

  /// What the console draws.
  @Test func aConflictTellsItsCycle() throws {
    let running = try RunningServer()
    defer { withExtendedLifetime(running) {} }
    let database = running.database
    try database.execute("CREATE TABLE booking (id int PRIMARY KEY)")
    let sessions = [try database.makeSession(), try database.makeSession()]
    for session in sessions {
      try session.execute("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM booking")
    }
    try sessions[0].execute("INSERT INTO booking VALUES (1)")
    try sessions[1].execute("INSERT INTO booking VALUES (2)")
    try sessions[0].execute("COMMIT")
    #expect(throws: DatabaseError.self) { try sessions[1].execute("COMMIT") }
    let rows = try database.query(
      """
      SELECT json_array_length(cycle), cycle->0->>'from' = transaction::text, cycle->0->>'to' = cycle->1->>'from',
        cycle->1->>'to' = transaction::text, cycle->0->>'text' || E'\\n' || (cycle->1->>'text') = detail
      FROM synod_conflicts
      """
    ).rows
    #expect(rows.map { Array($0) } == [[.int(2), .bool(true), .bool(true), .bool(true), .bool(true)]])
  }

  // MARK: Figures

  @Test func theNodeTellsItsHistory() async throws {
    let page = try Page()
    #expect(try await page.login() == 200)
    var samples: [[Any]] = []
    let end = Date().addingTimeInterval(60)
    while samples.isEmpty, Date() < end {
      let node = try Page.object(await page.ask(page.request("GET", "/console/api/node")))
      #expect(node["cluster"] is NSNull && node["user"] as? String == "synod")
      let history = try #require(node["history"] as? [String: Any])
      samples = try #require(history["samples"] as? [[Any]])
      let names = try #require(history["names"] as? [String])
      #expect(samples.allSatisfy { $0.count == names.count })
      if samples.isEmpty { usleep(10000) }
    }
    let time = try #require(samples.last?[0] as? Double)
    let later = try Page.object(await page.ask(page.request("GET", "/console/api/node", "after=\(time + 1e6)")))
    #expect(((later["history"] as? [String: Any])?["samples"] as? [Any])?.isEmpty == true)
  }

  @Test func textsAreTexts() throws {
    let text = "a\"b\\c\n\t\u{1}</script>\u{2028}ü"
    let json = JSONValue.object([("t", .text(text)), ("n", .number(.nan)), ("i", .integer(-7))]).json
    let back = try #require(try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any])
    #expect(back["t"] as? String == text && back["n"] is NSNull && back["i"] as? Int == -7)
  }
}
