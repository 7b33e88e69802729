internal import Platform
internal import Syntax
internal import Wire

/// Statements that the console has a session run.
struct ConsoleQuestion: Sendable {
  var user: String
  var password: String?
  /// One after the other, up to the first that fails; none: only whether the role may come in.
  var statements: [StatementSplitter.Statement]
  /// How many rows of each are told.
  var rowLimit: Int
  var isReadOnly = true
  var timeoutMilliseconds: Int?
  /// The page itself wants to know, and leaves such sessions out of what it shows.
  var isPages: Bool { timeoutMilliseconds != nil }
  /// The state and the sessions of this node are meant, whoever leads.
  var isOfThisNode = false
  /// Only what is built in is meant: a namesake would run with the rights of whoever has the page open.
  var isOfSystem = false

  static func statements(_ text: String) -> [StatementSplitter.Statement] {
    var splitter = StatementSplitter()
    splitter.append(line: text)
    var statements: [StatementSplitter.Statement] = []
    while let statement = splitter.next() { statements.append(statement) }
    if let last = splitter.finish() { statements.append(last) }
    return statements
  }

  var client: ClientSession.Options {
    var options = ClientSession.Options(user: user, tls: .off)
    options.password = password
    options.maximumMessageSize = 64 << 20
    options.parameters = [.init("application_name", isPages ? "synod console page" : "synod console")]
    if isReadOnly { options.parameters.append(.init("default_transaction_read_only", "on")) }
    if let timeoutMilliseconds { options.parameters.append(.init("statement_timeout", "\(timeoutMilliseconds)")) }
    if isOfSystem { options.parameters.append(.init("search_path", "pg_catalog")) }
    if isOfThisNode { options.parameters.append(.init("synod.read_consistency", "stale")) }
    return options
  }
}

/// What came of them.
struct ConsoleResult: Sendable {
  struct Statement: Sendable {
    var line: Int
    var columns: [FieldDescription] = []
    var rows: [JSONValue] = []
    var tag: String?
    /// There are rows that were not asked for.
    var hasMore = false
    var notices: [WireReport] = []
    var nanoseconds: UInt64 = 0
  }
  var statements: [Statement] = []
  var failure: WireReport?
  /// The statement that failed, in whose text the failure's position is.
  var failedText: String?
  /// The transaction that the last statement left open was rolled back with the session.
  var wasOpen = false

  var json: JSONValue {
    .object([
      ("results", .array(statements.map(Self.json))), ("error", failure.map(Self.json) ?? .null),
      ("failed", JSONValue(failedText)),
      ("wasOpen", .bool(wasOpen)),
    ])
  }

  private static func json(_ statement: Statement) -> JSONValue {
    .object([
      ("line", .integer(statement.line)),
      (
        "columns",
        .array(
          statement.columns.map { .object([("name", .text($0.name)), ("type", .integer(Int($0.type)))]) })
      ),
      ("rows", .array(statement.rows)), ("tag", JSONValue(statement.tag)), ("more", .bool(statement.hasMore)),
      ("notices", .array(statement.notices.map(json))), ("milliseconds", .number(Double(statement.nanoseconds) / 1e6)),
    ])
  }

  static func json(_ report: WireReport) -> JSONValue {
    .object([
      ("severity", .text(report.severity.rawValue)), ("code", .text(report.sqlState)),
      ("message", .text(report.message)), ("detail", JSONValue(report.detail)), ("hint", JSONValue(report.hint)),
      ("position", report.position.map { .integer($0) } ?? .null), ("context", JSONValue(report.context)),
    ])
  }
}
