internal import Platform
internal import SQL
internal import Synchronization
internal import Wire

/// A value on its way to a statement, or from it, in its type's binary form.
enum EtcdValue: Sendable {
  case bytes([UInt8])
  case integer(Int64)
  case text(String)
  /// `bytea[]`.
  case keys([[UInt8]])

  /// Numbers, for a parameter that is cast to `bigint[]`.
  static func array(_ numbers: [Int64]) -> Self { .text("{" + numbers.map(String.init).joined(separator: ",") + "}") }

  fileprivate var type: UInt32 {
    switch self {
    case .bytes: 17
    case .integer: 20
    case .text: 25
    case .keys: 1001
    }
  }

  fileprivate var content: [UInt8] {
    switch self {
    case .bytes(let bytes): bytes
    case .text(let text): Array(text.utf8)
    case .integer(let value): unsafe withUnsafeBytes(of: value.bigEndian) { unsafe Array($0) }
    // One dimension, no nulls, the elements' type, their number, the first subscript.
    case .keys(let keys): [1, 0, 17, keys.count, 1].flatMap(Self.word) + keys.flatMap { Self.word($0.count) + $0 }
    }
  }

  private static func word(_ number: Int) -> [UInt8] { [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: number >> $0) } }
}

struct EtcdStatement: Sendable {
  var text: String
  var parameters: [EtcdValue] = []

  init(_ text: String, _ parameters: [EtcdValue] = []) { (self.text, self.parameters) = (text, parameters) }
}

/// What a statement gave.
struct EtcdRows: Sendable {
  var rows: [[[UInt8]?]] = []
  /// Where the transaction stands that ended with it, if it wrote anything.
  var version: Int64?

  func bytes(_ row: Int, _ column: Int) -> [UInt8]? { rows[row][column] }

  func integer(_ row: Int, _ column: Int) -> Int64? {
    rows[row][column].map { $0.reduce(0) { $0 << 8 | Int64($1) } }
  }
}

/// A session of the gateway's: it comes in by the same door as a driver's socket, over a line within the process, so its rights,
/// limits and way to the leader are those of every client.
final class EtcdSession: Sendable {
  private let line: StreamConnection
  private let client: EtcdClient

  /// - Parameters:
  ///   - reads: whose state the session is of.
  ///   - heard: called, on any thread, when something was said on a channel that the session listens to, and when it has ended.
  init(
    _ server: Server, role: String, guest: Guest, reads: EtcdReads = .leader, heard: (@Sendable () -> Void)? = nil
  ) throws(WireReport) {
    var options = ClientSession.Options(user: role, tls: .off)
    options.database = server.services.databaseName
    options.parameters = [
      .init("application_name", "synod etcd gateway"), .init("synod.report_session_token", "on"),
      // A namesake of a built-in function would run with the session's rights.
      .init("search_path", "pg_catalog"),
    ]
    // Rights are those of who has logged in. Not said without need: earlier programs refuse it.
    if (try? server.services.sql.role(named: role))?.settings["role"] != nil {
      options.parameters.append(.init("role", "none"))
    }
    if reads == .thisNode, server.services.cluster?.keepsState == true {
      options.parameters.append(.init("synod.read_consistency", "stale"))
    }
    client = EtcdClient(options, heard)
    line = try server.open(client, as: guest)
  }

  deinit { line.abort() }

  var loop: EventLoop { line.loop }

  /// Whether nothing can be asked any more.
  var hasEnded: Bool { client.hasEnded.load(ordering: .acquiring) }

  /// Runs a statement; outside of a transaction it is one of its own.
  @discardableResult
  func run(_ text: String, _ parameters: [EtcdValue] = []) async throws(WireReport) -> EtcdRows {
    try await run([EtcdStatement(text, parameters)])[0]
  }

  /// Runs statements one after the other, up to one that fails, and returns what each gave. The caller's thread is woken once for
  /// all of them.
  func run(_ statements: [EtcdStatement]) async throws(WireReport) -> [EtcdRows] {
    try await withCheckedContinuation { (continuation: CheckedContinuation<Result<[EtcdRows], WireReport>, Never>) in
      line.execute { [client, line] in
        client.ask(EtcdClient.Question(statements: statements, answer: continuation), line)
      }
    }.get()
  }

  /// Begins a transaction with the next statement.
  func begin(_ text: String) { client.beginning.withLock { $0 = text } }

  /// Ends the open transaction, if there is one, and undoes it.
  func rollBack() async throws(WireReport) {
    let isNothingDone = client.beginning.withLock { beginning in
      defer { beginning = nil }
      return beginning != nil
    }
    if !isNothingDone { try await run("ROLLBACK") }
  }
}

/// A client that runs one question's statements at a time, and hears notifications.
private final class EtcdClient: InnerClient, @unchecked Sendable {  // As its superclass.
  struct Question: Sendable {
    var statements: [EtcdStatement]
    var answer: CheckedContinuation<Result<[EtcdRows], WireReport>, Never>
  }

  private let heard: (@Sendable () -> Void)?
  /// The statement that begins a transaction, until another one follows.
  let beginning = Mutex<String?>(nil)
  private var question: Question?
  /// What the question's statements have given so far, without `rows`.
  private var results: [EtcdRows] = []
  /// Whether the first of these is of `beginning`.
  private var hasBegun = false
  private var isAsked = false
  /// Of the statement that runs.
  private var rows = EtcdRows()
  private var failure: WireReport?
  /// Why nothing can be asked any more.
  private var end: WireReport?
  let hasEnded = Atomic(false)
  /// Statements that the server knows: to plan one takes longer than to run it. To hash a text takes longer than to search these.
  private var names: [(text: String, name: String)] = []
  private var nameCount = 0
  /// Under which the statement is parsed that runs.
  private var newName = ""
  private static let greatestNameCount = 100
  /// What the rows of the transaction under way take: all may go into one message, whose length has 32 bits.
  private var sizeBytes = 0
  private static let greatestSizeBytes = 2 << 30

  init(_ options: ClientSession.Options, _ heard: (@Sendable () -> Void)?) {
    self.heard = heard
    super.init(options)
  }

  func ask(_ question: Question, _ connection: StreamConnection) {
    precondition(self.question == nil, "a session answers one question at a time")
    if let end { return question.answer.resume(returning: .failure(end)) }
    var question = question
    let beginning = beginning.withLock { beginning in
      defer { beginning = nil }
      return beginning
    }
    if let beginning { question.statements.insert(EtcdStatement(beginning), at: 0) }
    hasBegun = beginning != nil
    results = []
    self.question = question
    send()
    flush(connection)
  }

  private func send() {
    guard session.isReady, let statement, !isAsked else { return }
    isAsked = true
    (rows, failure) = (EtcdRows(), nil)
    let size = statement.text.utf8.count
    let known = names.first { $0.text.utf8.count == size && $0.text == statement.text }?.name
    newName = known == nil ? name(for: statement.text) : ""
    do throws(WireError) {
      try session.execute(
        statement.text, as: known ?? newName, isNew: known == nil, parameterTypes: statement.parameters.map(\.type),
        parameters: statement.parameters.map(\.content))
    } catch { answer(.failure(error.report)) }
  }

  /// The one whose turn it is.
  private var statement: EtcdStatement? { question?.statements[results.count] }

  /// Empty for what will hardly come again.
  private func name(for text: String) -> String {
    guard names.count < Self.greatestNameCount, !["CREATE", "BEGIN AS"].contains(where: text.hasPrefix) else {
      return ""
    }
    nameCount += 1
    return "s\(nameCount)"
  }

  private func answer(_ result: Result<[EtcdRows], WireReport>) {
    let asked = question
    (question, isAsked) = (nil, false)
    asked?.answer.resume(returning: result)
  }

  /// The statement is over.
  private func settle() {
    guard isAsked, let question else { return }
    if let failure { return answer(.failure(failure)) }
    if !newName.isEmpty, let text = statement?.text { names.append((text, newName)) }
    results.append(rows)
    isAsked = false
    if results.count == question.statements.count { answer(.success(Array(results.dropFirst(hasBegun ? 1 : 0)))) }
  }

  // MARK: From the line

  override func ended(_ report: WireReport) {
    isOver = true
    end = end ?? report
    hasEnded.store(true, ordering: .releasing)
    answer(.failure(failure ?? report))
    heard?()
  }

  override func take(_ event: ClientSession.Event) {
    switch event {
    case .ready(let status):
      if status == .idle { sizeBytes = 0 }
      settle()
      send()
    case .row(var values):
      var row: [[UInt8]?] = []
      while let value = values.next(in: session.input.buffer) {
        switch value {
        case .null: row.append(nil)
        case .bytes(let slice): row.append(session.input.buffer.array(of: slice))
        }
      }
      sizeBytes = row.reduce(sizeBytes) { $0 + 16 + ($1?.count ?? 0) }
      // What the hub hears goes out in several.
      guard sizeBytes > Self.greatestSizeBytes, heard == nil else { return rows.rows.append(row) }
      failure =
        failure ?? WireReport(severity: .error, sqlState: "54000", message: "a request may read 2 GiB: give it a limit")
    case .error(let report): failure = failure ?? report
    case .parameter("synod.session_token", let token):
      // The digits behind the cluster's name.
      rows.version = token.utf8.lastIndex(of: UInt8(ascii: ":")).flatMap {
        Int64(token[token.utf8.index(after: $0)...])
      }
    case .notification: heard?()
    case .copyIn: session.copyFail("no statement of the gateway copies")
    case .read, .disconnect, .columns, .complete, .empty, .suspended, .parameterTypes, .copyOut, .copyData, .copyDone,
      .notice, .parameter,
      .startTLS:
      break
    }
  }
}

/// Whose state a session reads: that of the leader, with everything that was acknowledged before, or what this node has applied.
enum EtcdReads: Sendable { case leader, thisNode }

/// Sessions that wait to be used again, by the role and the place that they are of.
final class EtcdSessions: Sendable {
  struct Owner: Hashable, Sendable {
    var role: String
    /// Another role may have the name one day.
    var roleID: UInt32?
    var host: String
    var reads: EtcdReads

    init(_ login: ConsoleLogins.Login, _ reads: EtcdReads = .leader) {
      (role, roleID, host, self.reads) = (login.user, login.proof?.role, login.guest.host, reads)
    }
  }
  /// Of all owners together: each takes a connection's place.
  private static let greatestIdleCount = 64
  private let idle = Mutex<[Owner: [EtcdSession]]>([:])

  /// A crowd leaves half of the connections to others. What this node answers by itself does not wait behind those who wait for a
  /// leader.
  private let turns = EtcdTurns()

  /// Runs `body` with a session, which it leaves outside of a transaction.
  func with<R: Sendable>(
    _ login: ConsoleLogins.Login, _ server: Server, reads: EtcdReads = .leader,
    _ body: (EtcdSession) async throws(WireReport) -> R
  ) async throws(WireReport) -> R {
    if reads == .leader { await turns.begin(places: max(1, server.services.options.maximumConnections / 2)) }
    defer { if reads == .leader { turns.end() } }
    let owner = Owner(login, reads)
    let session: EtcdSession
    if let waiting = take(owner, server) {
      session = waiting
    } else {
      session = try EtcdSession(
        server, role: login.user, guest: Guest(address: login.guest, provenRole: login.user), reads: reads)
    }
    let result: R
    do throws(WireReport) { result = try await body(session) } catch {
      // A session that an error has left in a transaction, or without its line, is not used again.
      guard !error.severity.endsConnection, (try? await session.rollBack()) != nil else { throw error }
      put(session, owner)
      throw error
    }
    put(session, owner)
    return result
  }

  /// One on the caller's loop, if there is one; of another loop only where more than a few are idle.
  private func take(_ owner: Owner, _ server: Server) -> EtcdSession? {
    let loop = server.nearLoop
    return idle.withLock { idle in
      guard let index = idle.index(forKey: owner) else { return nil }
      // Sessions end with the leader that has run them.
      while let place = idle.values[index].lastIndex(where: { $0.loop === loop })
        ?? idle.values[index].indices.dropFirst(server.group.count - 1).last
      {
        let session = idle.values[index].remove(at: place)
        if !session.hasEnded { return session }
      }
      return nil
    }
  }

  private func put(_ session: EtcdSession, _ owner: Owner) {
    idle.withLock { idle in
      if idle[owner] == nil, let id = owner.roleID {
        idle = idle.filter { $0.key.role != owner.role || $0.key.roleID ?? id == id }
      }
      guard idle.values.reduce(0, { $0 + $1.count }) < Self.greatestIdleCount else { return }
      idle[owner, default: []].append(session)
    }
  }

  func removeAll() { idle.withLock { $0 = [:] } }
}
