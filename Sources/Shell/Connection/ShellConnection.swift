package import Synod

/// What the shell talks to: a database in this process, or a server.
package protocol ShellConnection: AnyObject {
  /// For the prompt and `.show`: the directory's name, or the database's.
  var name: String { get }
  /// Whole statements in, results to `handler`. Stops at the first statement that fails and throws its error.
  func execute(_ sql: String, into handler: any ResultHandler) throws(DatabaseError)
  /// Ends the running statement with 57014. Called from a signal handler's thread.
  func cancel()
  var transactionStatus: TransactionState { get }
  /// The isolation level of the next transaction, or of the one that is open.
  var isolation: IsolationLevel { get set }
  /// What the session and the database report about themselves, name and value, for `.stats`.
  func statistics() -> [(String, String)]
  /// The last failures due to other transactions: code, message, detail.
  func conflicts() throws(DatabaseError) -> [[String?]]
  /// Row locks: transaction, keys, strength, state.
  func locks() throws(DatabaseError) -> [[String?]]
  /// What this is, for `\conninfo`.
  var description: String { get }
  /// True where nothing more can be run: the server is gone, and a script must not go on elsewhere.
  var isLost: Bool { get }
  /// Whether the next statement finds the session that the last one left.
  var isThere: Bool { get }
  /// Writes a backup into a new directory; says what it holds.
  func backup(to path: String, linksTables: Bool) throws(DatabaseError) -> String
  func close() throws(DatabaseError)
}

extension ShellConnection {
  /// The rows of a statement of the shell's own.
  @discardableResult
  package func rows(_ sql: String) throws(DatabaseError) -> [[String?]] {
    let answer = Collector()
    try execute(sql, into: answer)
    return answer.rows
  }

  /// Tables, indexes, views and sequences, with the statements that make them again.
  package func schemaObjects(matching pattern: String? = nil) throws(DatabaseError) -> [SchemaObject] {
    try SchemaReader(self).objects(matching: pattern)
  }

  /// The rows of a query that nobody typed, or nil: it neither connects again nor fails an open transaction.
  package func peek(_ query: String) -> [[String?]]? {
    guard isThere else { return nil }
    switch transactionStatus {
    case .idle: return try? rows(query)
    case .failed: return nil
    case .inTransaction:
      do throws(DatabaseError) {
        return try rows("SAVEPOINT synod_shell; \(query); RELEASE SAVEPOINT synod_shell")
      } catch {
        _ = try? rows("ROLLBACK TO SAVEPOINT synod_shell; RELEASE SAVEPOINT synod_shell")
        return nil
      }
    }
  }
}

/// Most handlers want some of what a statement gives, and pass over the rest.
extension ResultHandler {
  package func columns(_ columns: [Column]) {}
  package func row(_ fields: [String?]) {}
  package func completed(_ tag: String) {}
  package func notice(_ severity: String, _ notice: DatabaseError) {}
  package func copyOut(_ bytes: [UInt8]) {}
  package func copyIn() throws(DatabaseError) -> [UInt8]? { nil }
}

/// Keeps rows, for questions that the shell itself asks.
final class Collector: ResultHandler {
  private(set) var rows: [[String?]] = []
  func row(_ fields: [String?]) { rows.append(fields) }
}

/// What `.conflicts` and `.locks` ask, here or of a server.
enum ObservationQueries {
  static let conflicts = "SELECT code, message, detail FROM synod_conflicts"
  static let locks = """
    SELECT transaction, coalesce(relation || CASE WHEN key LIKE '(%' THEN ' ' ELSE ', ' END, '') || key || coalesce(', in index ' || index, ''), strength, \
    CASE WHEN granted THEN 'granted' ELSE 'waits' END FROM synod_locks
    """
}
