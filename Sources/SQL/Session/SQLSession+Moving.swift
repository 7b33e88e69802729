internal import Syntax
internal import Transactions
internal import Values

// A session that goes on on another node: when leadership moves, so do the sessions of the old leader, between two of
// their transactions.
//
// What a session is, between transactions: its settings, its prepared statements, what currval() knows. All of it can be
// made again by statements of an ordinary client. What cannot: cursors WITH HOLD (their rows are this node's memory),
// temporary tables (their definitions are) and advisory locks of the session (they are, and others may have them there).
// Sessions that have such end, with 57P01.

/// What makes a new session what an old one was.
package enum SessionReplay: Sendable {
  /// A simple query whose answer nobody reads.
  case query(String)
  case prepare(name: String, text: String, parameterTypes: [UInt32])
}

/// Why a session cannot move.
package struct SessionStays: Error {
  package var reason: String
  package init(reason: String) { self.reason = reason }
}

extension SQLSession {
  /// What a session that was opened by the same start-up message lacks to be this one. Only between transactions.
  package func replay() throws(SessionStays) -> [SessionReplay] {
    precondition(transaction == nil || block == .none, "a session moves between transactions")
    if cursors.contains(where: { $0.value.isHeld }) {
      throw SessionStays(reason: "it has a cursor WITH HOLD, whose rows only this node has")
    }
    if !advisoryLocks.held.isEmpty { throw SessionStays(reason: "it holds advisory locks of this node") }
    if hasTemporaryObjects { throw SessionStays(reason: "it has temporary tables, which no other session sees") }
    if let catalog = database.catalogs.newest(), (try? requireSameUsers(in: catalog)) == nil {
      throw SessionStays(reason: "another role has the name of its own now")
    }
    // The steps are written in UTF-8, and read as the client's statements are.
    let encoding = settings.value("client_encoding") ?? "UTF8"
    let isConverted = encoding != "UTF8" || settings.initialValue("client_encoding") != "UTF8"
    var steps: [SessionReplay] = isConverted ? [.query("SET client_encoding = 'UTF8'")] : []
    var authorization: String?
    // The new session may have begun in a role that is stored for its user.
    steps.append(.query("SET ROLE NONE"))
    for (name, value) in settings.values.all.sorted(by: { $0.key < $1.key }) where value != settings.initialValue(name)
    {
      switch name {
      case "session_authorization": authorization = value
      case "role", "client_encoding": break
      default:
        guard Settings.byName[name]?.isFixed != true, !name.hasPrefix("transaction_") else { continue }
        steps.append(.query("SELECT pg_catalog.set_config(\(Self.quoted(name)), \(Self.quoted(value)), false)"))
      }
    }
    if tokenVersion > 0 {
      steps.append(
        .query(
          "SELECT pg_catalog.set_config('synod.session_token', '\(database.options.cluster):\(tokenVersion)', false)"))
    }
    for (sequence, value) in currentValues.sorted(by: { $0.key < $1.key }) where sequence != lastSequence {
      steps.append(.query("SELECT pg_catalog.synod_recall_sequence(\(sequence), \(value))"))
    }
    // The last one is lastval()'s.
    if let lastSequence, let value = currentValues[lastSequence] {
      steps.append(.query("SELECT pg_catalog.synod_recall_sequence(\(lastSequence), \(value))"))
    }
    for (name, statement) in prepared.sorted(by: { $0.key < $1.key }) {
      steps.append(
        .prepare(
          name: name, text: Self.movedMark + statement.text, parameterTypes: statement.bindingTypes.map(\.id.rawValue)))
    }
    // Rights were checked for whoever prepared; what follows may have fewer.
    if let authorization { steps.append(.query("SET SESSION AUTHORIZATION \(SQLWriter.quoted(authorization))")) }
    if let role = settings.value("role"), role != "none" { steps.append(.query("SET ROLE \(SQLWriter.quoted(role))")) }
    if isConverted { steps.append(.query("SET client_encoding = \(Self.quoted(encoding))")) }
    if let listening = replayOfListening() { steps.append(.query(listening)) }
    return steps
  }

  /// Stands before the text of a prepared statement that moves; to earlier programs it is a comment.
  static let movedMark = "/* synod: moved */"

  /// One whose tables have changed under it fails when it is run, as it would have, and does not end its session.
  func makeMoved(_ marked: String, _ types: [SQLType]) throws(SQLError) -> PreparedStatement {
    let text = String(decoding: marked.utf8.dropFirst(Self.movedMark.utf8.count), as: UTF8.self)
    do throws(SQLError) { return try makePrepared(text, types) } catch {
      guard ["0A", "22", "3F", "42"].contains(error.state.rawValue.prefix(2)),
        !types.contains(where: { $0.id == .unknown }),
        let parsed = try SQLParser.parseStatement(text, escapes: settings.frequent.escapesStrings),
        parsed.parameterCount <= types.count
      else { throw error }
      return PreparedStatement(text: text, statement: parsed.statement, position: 0, parameterTypes: types)
    }
  }

  /// Changes with everything that the session has done and a rollback leaves: commits, prepared statements, advisory locks.
  /// While it is the same, what the session was asked since may be asked again.
  package var lastingChanges: UInt64 { unrevertedChanges &+ UInt64(advisoryLocks.changes) }

  /// The leadership in which the open transaction began may have ended: then its locks are given back now, and its next
  /// statement fails with 40001. Between statements only.
  package func leadershipMoved() {
    guard let transaction, !isAdopted, !transaction.isOfCurrentTerm else { return }
    transaction.rollbackAfterLeadership()
  }

  /// The same whatever `standard_conforming_strings` is by then.
  private static func quoted(_ text: String) -> String {
    let bytes: [UInt8] = text.utf8.flatMap { $0 == UInt8(ascii: "\\") ? [$0, $0] : [$0] }
    return "E" + SQLWriter.literal(String(decoding: bytes, as: UTF8.self))
  }
}
