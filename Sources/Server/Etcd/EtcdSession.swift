internal import Encoding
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
  /// `bigint[]`.
  case integers([Int64])

  fileprivate var type: UInt32 {
    switch self {
    case .bytes: 17
    case .integer: 20
    case .text: 25
    case .keys: 1001
    case .integers: 1016
    }
  }

  fileprivate var content: [UInt8] {
    switch self {
    case .bytes(let bytes): bytes
    case .text(let text): Array(text.utf8)
    case .integer(let value): unsafe withUnsafeBytes(of: value.bigEndian) { unsafe Array($0) }
    case .keys(let keys): Self.content(keys, ofType: 17)
    case .integers(let numbers): Self.content(numbers.map { Self.integer($0).content }, ofType: 20)
    }
  }

  private static func content(_ elements: [[UInt8]], ofType type: Int) -> [UInt8] {
    var writer = ByteWriter(capacity: elements.reduce(20) { $0 + 4 + $1.count })
    // One dimension, no nulls, the elements' type, their number, the first subscript.
    for word in [1, 0, type, elements.count, 1] { writer.append(bigEndian: Int32(word)) }
    for element in elements {
      writer.append(bigEndian: Int32(element.count))
      writer.append(element)
    }
    return writer.bytes
  }
}

struct EtcdStatement: Sendable {
  var text: String
  var parameters: [EtcdValue] = []

  init(_ text: String, _ parameters: [EtcdValue] = []) { (self.text, self.parameters) = (text, parameters) }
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
    // This node may stand still, or be cut off, while it holds locks at the leader.
    if server.services.cluster != nil {
      options.parameters.append(.init("idle_in_transaction_session_timeout", "5000"))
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

  /// Begins a transaction with the next statement: these run before it.
  func begin(_ statements: [EtcdStatement]) { client.beginning.withLock { $0 = statements } }

  /// Whether a statement has followed `begin`.
  var hasBegun: Bool { client.beginning.withLock { $0.isEmpty } }

  /// Ends the open transaction, if there is one, and undoes it.
  func rollBack() async throws(WireReport) {
    if client.beginning.withLock({ exchange(&$0, with: []).isEmpty }) { try await run("ROLLBACK") }
  }
}

/// A client that runs one question's statements at a time, and hears notifications.
private final class EtcdClient: InnerClient, @unchecked Sendable {  // As its superclass.
  struct Question: Sendable {
    var statements: [EtcdStatement]
    var answer: CheckedContinuation<Result<[EtcdRows], WireReport>, Never>
  }

  private let heard: (@Sendable () -> Void)?
  /// The statements that begin a transaction, until another one follows.
  let beginning = Mutex<[EtcdStatement]>([])
  private var question: Question?
  /// What the question's statements have given so far, without `rows`.
  private var results: [EtcdRows] = []
  /// How many of these are of `beginning`.
  private var beginningCount = 0
  private var isAsked = false
  /// Of the statement that runs.
  private var rows = EtcdRows()
  private var failure: WireReport?
  private var isInTransaction = false
  /// The statement that runs has succeeded, and its transaction may have ended with it.
  private var mayHaveCommitted = false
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
    let beginning = beginning.withLock { exchange(&$0, with: []) }
    if !beginning.isEmpty { question.statements.insert(contentsOf: beginning, at: 0) }
    beginningCount = beginning.count
    self.question = question
    send()
    flush(connection)
  }

  private func send() {
    guard session.isReady, let statement, !isAsked else { return }
    isAsked = true
    failure = nil
    let known = names.indices.first { names[$0].text.isQuicklyEqual(to: statement.text) }.map { names[$0].name }
    newName = known == nil ? name(for: statement.text) : ""
    do throws(WireError) {
      try session.execute(
        statement.text, as: known ?? newName, isNew: known == nil,
        parameterTypes: known == nil ? statement.parameters.map(\.type) : [],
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
    (question, isAsked, results, rows) = (nil, false, [], EtcdRows())
    asked?.answer.resume(returning: result)
  }

  /// The statement is over.
  private func settle() {
    guard isAsked, let question else { return }
    if let failure { return answer(.failure(failure)) }
    if !newName.isEmpty, let text = statement?.text { names.append((text, newName)) }
    results.append(exchange(&rows, with: EtcdRows()))
    isAsked = false
    if results.count == question.statements.count { answer(.success(Array(results.dropFirst(beginningCount)))) }
  }

  // MARK: From the line

  override func ended(_ report: WireReport) {
    isOver = true
    end = end ?? report
    hasEnded.store(true, ordering: .releasing)
    var cause = failure ?? report
    // A session may be ended between a commit and its last word: the request is not to be run again.
    if mayHaveCommitted, cause.severity.endsConnection { cause.sqlState = "08007" }
    answer(.failure(cause))
    heard?()
  }

  override func take(_ event: ClientSession.Event) {
    switch event {
    case .ready(let status):
      sizeBytes = status == .idle ? 0 : sizeBytes + rows.sizeBytes
      (isInTransaction, mayHaveCommitted) = (status != .idle, false)
      settle()
      send()
    case .complete: mayHaveCommitted = isInTransaction ? statement?.text == "COMMIT" : results.count >= beginningCount
    case .row(let values):
      // What the hub hears goes out in several.
      guard sizeBytes + rows.sizeBytes > Self.greatestSizeBytes, heard == nil else {
        return rows.add(values, in: session.input.buffer)
      }
      failure =
        failure ?? WireReport(severity: .error, sqlState: "54000", message: "a request may read 2 GiB: give it a limit")
    case .error(let report): failure = failure ?? report
    case .parameter("synod.session_token", let token) where isAsked:
      // The digits behind the cluster's name.
      rows.version = token.utf8.lastIndex(of: UInt8(ascii: ":")).flatMap {
        Int64(token[token.utf8.index(after: $0)...])
      }
    case .notification: heard?()
    case .copyIn: session.copyFail("no statement of the gateway copies")
    case .read, .disconnect, .columns, .empty, .suspended, .parameterTypes, .copyOut, .copyData, .copyDone,
      .notice, .parameter,
      .startTLS:
      break
    }
  }
}
