internal import CConsole
internal import Platform
internal import SQL
internal import Synchronization
internal import Wire

// The console: a page in the browser, and what it asks.
//
//   GET  /console/            the page, with its styles and scripts (Sources/CConsole/page), compiled in
//   POST /console/api/login   ?user=…, the password as the body  → {token, user}
//   POST /console/api/query   ?rows=…&write=1, the statements as the body  → {results, error}
//   GET  /console/api/node    ?after=…  this node: counters, history, its place in the cluster
//   POST /console/api/logout
//
// Everything about data goes through SQL: a request's statements run in a session of their own, as the role that logged in,
// over a line within the process that ends at the same door as a driver's socket. So its rights, limits, password, way to the
// leader, place in pg_stat_activity and end when the client goes are those of every client.
//
// A browser also carries other people's pages, which can send requests to whatever it reaches. What keeps them out:
//
// 1. Everything but the page itself wants the field `X-Synod-Console`: with it a foreign page must ask first (CORS), and is never
//    allowed. From login on its value is a token of 256 random bits, which the page alone knows: there is no cookie.
// 2. `Origin` must be this place, and `Sec-Fetch-Site` must not tell of another.
// 3. Where no password is asked for, `Host` must be an address or localhost: a name may be a foreign page's own, which leads here
//    for that purpose (DNS rebinding).
// 4. A password is taken in clear on loopback only. What came through a proxy is not from loopback, wherever the proxy is.
// 5. The page runs its own scripts alone (Content-Security-Policy), shows data as text, never as HTML, and cannot be framed.

/// Serves the console on the HTTP port.
package final class Console: HTTPService {
  struct Parts {
    var server: Server?
    var cluster: (@Sendable () -> JSONValue)?
  }
  private let parts = Mutex(Parts())
  private let logins = ConsoleLogins()
  private let history = ConsoleHistory()
  private let version: String

  package init(version: String) { self.version = version }

  /// From now on there is something to tell.
  ///
  /// - Parameters:
  ///   - directory: the database's, whose disk is watched.
  ///   - cluster: this node's place in its cluster.
  package func start(_ server: Server, directory: String, cluster: (@Sendable () -> JSONValue)?) {
    parts.withLock { $0 = Parts(server: server, cluster: cluster) }
    history.start(server, directory: directory)
  }

  package func stop() { history.stop() }

  package func serves(_ path: String) -> Bool { path == "/console" || path.hasPrefix("/console/") }

  package func answer(
    _ request: HTTPRequest, _ done: @escaping @Sendable (HTTPAnswer) -> Void
  ) -> (@Sendable () -> Void)? {
    let finish: @Sendable (HTTPAnswer) -> Void = { answer in
      var answer = answer
      answer.fields += Self.protection
      done(answer)
    }
    guard request.path.hasPrefix("/console/api/") else {
      finish(Self.file(request))
      return nil
    }
    guard let server = parts.withLock({ $0.server }) else {
      finish(Self.refusal(503, "57P03", "the node starts: it opens its database or looks for others"))
      return nil
    }
    if let refusal = ConsoleAccess.refusal(of: request, server.services.options) {
      finish(refusal)
      return nil
    }
    return route(request, server, finish)
  }

  private func route(
    _ request: HTTPRequest, _ server: Server, _ done: @escaping @Sendable (HTTPAnswer) -> Void
  ) -> (@Sendable () -> Void)? {
    let name = request.path.dropFirst("/console/api/".count)
    guard request.method == (name == "node" || name == "demo" ? "GET" : "POST") else {
      done(Self.refusal(405, "0A000", "\(request.method) is not served here"))
      return nil
    }
    if name == "login" { return login(request, server, done) }
    guard let login = logins.find(request.fields[ConsoleAccess.tokenField] ?? "", from: request.peer.host),
      server.stillAdmits(login)
    else {
      done(Self.refusal(401, "28000", "log in first"))
      return nil
    }
    switch name {
    case "query": return query(request, login, server, done)
    case "node": done(HTTPAnswer(json: node(request, login)))
    // Nodes that may be broken are `synod demo`'s, which answers this itself.
    case "demo": done(HTTPAnswer(json: .null))
    case "logout":
      logins.remove(request.fields[ConsoleAccess.tokenField] ?? "")
      done(HTTPAnswer(json: .object([])))
    default: done(Self.refusal(404, "42704", "there is no \(request.path)"))
    }
    return nil
  }

  // MARK: Who

  private func login(
    _ request: HTTPRequest, _ server: Server, _ done: @escaping @Sendable (HTTPAnswer) -> Void
  ) -> (@Sendable () -> Void)? {
    let user = request.parameter("user") ?? "synod"
    let guest = Guest(address: ConsoleAccess.client(of: request), provenRole: nil)
    let password = request.body.isEmpty ? nil : String(decoding: request.body, as: UTF8.self)
    var question = ConsoleQuestion(user: user, password: password, statements: [], rowLimit: 0)
    // What this node knows of roles is enough: without a majority nobody could look at what is left.
    question.isOfThisNode = true
    // Taken before: the password may change right after it was shown.
    let proof = server.proof(of: user)
    return server.ask(question, as: guest) { [logins] result in
      if let failure = result.failure {
        return done(
          HTTPAnswer(
            json: .object([("error", ConsoleResult.json(failure))]),
            status: failure.sqlState.hasPrefix("28") ? 401 : 503))
      }
      let login = ConsoleLogins.Login(user: user, guest: guest.address, proof: proof ?? server.proof(of: user))
      let token = logins.add(login, from: request.peer.host)
      done(HTTPAnswer(json: .object([("token", .text(token)), ("user", .text(user))])))
    }
  }

  // MARK: What

  private static let greatestRowCount = 10_000

  private func query(
    _ request: HTTPRequest, _ login: ConsoleLogins.Login, _ server: Server,
    _ done: @escaping @Sendable (HTTPAnswer) -> Void
  ) -> (@Sendable () -> Void)? {
    guard let text = String(validating: request.body, as: UTF8.self) else {
      done(Self.refusal(400, "22021", "the statements are not UTF-8"))
      return nil
    }
    let rows = min(Self.greatestRowCount, max(1, request.parameter("rows").flatMap { Int($0) } ?? 500))
    var question = ConsoleQuestion(
      user: login.user, statements: ConsoleQuestion.statements(text), rowLimit: rows)
    question.isReadOnly = request.parameter("write") != "1"
    // What the page asks for itself is of no use when it comes late.
    question.timeoutMilliseconds = request.parameter("timeout").flatMap { Int($0) }
    question.isOfThisNode = request.parameter("here") == "1"
    question.isOfSystem = request.parameter("system") == "1"
    return server.ask(question, as: Guest(address: login.guest, provenRole: login.user)) { result in
      done(HTTPAnswer(json: result.json))
    }
  }

  private func node(_ request: HTTPRequest, _ login: ConsoleLogins.Login) -> JSONValue {
    let after = request.parameter("after").flatMap { Double($0) } ?? 0
    return .object([
      ("version", .text(version)), ("user", .text(login.user)),
      ("time", .number(Double(LinuxClock().wallNanoseconds) / 1e9)),
      ("history", history.json(after: after)), ("cluster", parts.withLock { $0.cluster }?() ?? .null),
    ])
  }

  // MARK: Files

  /// The page's files, which are the same for everybody.
  private static func file(_ request: HTTPRequest) -> HTTPAnswer {
    guard request.method == "GET" || request.method == "HEAD" else {
      return HTTPAnswer(405, "only GET and HEAD are served here\n")
    }
    // Its addresses are relative, so that it works behind a proxy, too.
    if request.path == "/console" {
      var answer = HTTPAnswer(308, "see /console/\n")
      answer.fields = [("location", "console/")]
      return answer
    }
    let asked = String(request.path.dropFirst("/console/".count))
    let name = asked.isEmpty ? "index.html" : asked
    var count = 0
    guard let bytes = unsafe synod_console_file(name, &count) else {
      return HTTPAnswer(404, "the console has no such file\n")
    }
    let text = unsafe String(decoding: UnsafeBufferPointer(start: bytes, count: count), as: UTF8.self)
    let type = name.hasSuffix(".js") ? "text/javascript" : name.hasSuffix(".css") ? "text/css" : "text/html"
    return HTTPAnswer(200, text, contentType: type + "; charset=utf-8")
  }

  private static let protection: [(String, String)] = [
    (
      "content-security-policy",
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    ),
    ("x-content-type-options", "nosniff"), ("x-frame-options", "DENY"), ("referrer-policy", "no-referrer"),
    ("cross-origin-resource-policy", "same-origin"), ("cross-origin-opener-policy", "same-origin"),
  ]

  /// Why a request is not the page's on this machine, for who serves more under its paths; nil: it is.
  package static func refusalOfOthers(_ request: HTTPRequest) -> HTTPAnswer? { ConsoleAccess.refusalOfOthers(request) }

  package static func refusal(_ status: Int, _ state: String, _ message: String, hint: String? = nil) -> HTTPAnswer {
    HTTPAnswer(
      json: .object([
        ("error", .object([("code", .text(state)), ("message", .text(message)), ("hint", JSONValue(hint))]))
      ]), status: status)
  }
}

extension HTTPAnswer {
  package init(json: JSONValue, status: Int = 200) {
    self.init(status, json.json, contentType: "application/json; charset=utf-8")
  }
}
