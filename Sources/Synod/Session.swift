package import SQL
internal import Syntax
internal import Transactions

/// A conversation in SQL: settings, an open transaction block, prepared statements. One thread at a time, but for
/// `cancel()`.
///
/// Outside a block each call is a transaction of its own; `BEGIN` opens a block as in PostgreSQL.
public final class Session {
  package let sql: SQLSession

  /// Stays open for as long as the session is there.
  private let owner: Database?

  init(_ sql: SQLSession, of owner: Database?) {
    self.sql = sql
    self.owner = owner
  }

  /// Runs one or more statements and returns the last one's result. With parameters there must be just one statement.
  ///
  /// - Throws: what is wrong with the statement. Inside a block everything but ROLLBACK is refused then (25P02).
  @discardableResult
  public func execute(_ text: String, _ parameters: any SQLValueConvertible...) throws(DatabaseError) -> QueryResult {
    try run(text, parameters.map(\.sqlValue))
  }

  /// Runs a query and returns its rows, all in memory.
  public func query(_ text: String, _ parameters: any SQLValueConvertible...) throws(DatabaseError) -> QueryResult {
    try run(text, parameters.map(\.sqlValue))
  }

  func run(_ text: String, _ parameters: [SQLValue]) throws(DatabaseError) -> QueryResult {
    try requireFree()
    guard parameters.isEmpty else { return try prepare(text).run(parameters) }
    let sink = CollectingSink(sql)
    do throws(SQLError) { try sql.execute(text, sink) } catch { throw DatabaseError(error) }
    return sink.result
  }

  /// Parses and plans a statement once, to be run often: that saves most of what a short statement costs.
  public func prepare(_ text: String) throws(DatabaseError) -> Statement {
    try requireFree()
    do throws(SQLError) { return Statement(self, try sql.prepare("", text)) } catch { throw DatabaseError(error) }
  }

  /// Whether `Statement.forEach` gives rows at this moment: until it is over, the session can do nothing else.
  fileprivate var isLending = false

  fileprivate func requireFree() throws(DatabaseError) {
    guard isLending else { return }
    throw DatabaseError(
      sqlState: "55006", message: "the session is giving the rows of a statement",
      hint: "Within the body of forEach use another session.")
  }

  /// Whether a transaction block is open.
  public var transactionState: TransactionState {
    switch sql.status {
    case .idle: .idle
    case .inBlock: .inTransaction
    case .failed: .failed
    }
  }

  /// The level of the open transaction, or of the next one; setting it changes the session's default.
  public var isolation: IsolationLevel {
    get {
      switch sql.isolation {
      case .readCommitted: .readCommitted
      case .repeatableRead: .repeatableRead
      case .serializable: .serializable
      }
    }
    set { try? sql.set("default_transaction_isolation", to: newValue.rawValue) }
  }

  /// Makes the running statement fail with 57014; from any thread. Nothing happens where none runs.
  public nonisolated func cancel() { sql.cancel() }

  /// Whether it has temporary tables.
  var hasTemporaryObjects: Bool { sql.hasTemporaryObjects }

  /// Rolls an open transaction back and ends the session. Within the body of `Statement.forEach`: ends the statement.
  public func close() { if isLending { sql.cancel() } else { sql.close() } }

  /// Tables, indexes, views and sequences with the statements that make them again. O(objects).
  public func schemaObjects() throws(DatabaseError) -> [SchemaObject] {
    try requireFree()
    do throws(SQLError) {
      return try sql.definitions().map { definition in
        let kind: SchemaObject.Kind =
          switch definition.kind {
          case .table: .table
          case .index: .index
          case .view: .view
          case .sequence: .sequence
          }
        var object = SchemaObject(
          kind: kind, name: definition.name, table: definition.table, definition: definition.statement,
          columns: definition.columns, laterStatements: definition.later)
        object.qualifiedName = definition.qualifiedName
        object.storedColumns = definition.storedColumns
        return object
      }
    } catch { throw DatabaseError(error) }
  }

  /// Runs statements and hands everything they produce to `handler`, row by row.
  package func execute(_ text: String, into handler: any ResultHandler) throws(DatabaseError) {
    try requireFree()
    let sink = TextSink(sql, handler)
    do throws(SQLError) { try sql.execute(text, sink) } catch {
      throw sink.failure ?? DatabaseError(error)
    }
  }
}

/// Takes what statements produce, as text: what the shell prints.
package protocol ResultHandler: AnyObject {
  func columns(_ columns: [Column])
  func row(_ fields: [String?])
  func completed(_ tag: String)
  func notice(_ severity: String, _ notice: DatabaseError)
  func copyOut(_ bytes: [UInt8])
  func copyIn() throws(DatabaseError) -> [UInt8]?
}

/// A statement that was planned once. It belongs to its session, and is used by the same thread.
public final class Statement {
  private let session: Session
  private let prepared: PreparedStatement
  private let sink: CollectingSink
  private var lender: LendingSink?
  private let converter: ParameterConverter

  init(_ session: Session, _ prepared: PreparedStatement) {
    self.session = session
    self.prepared = prepared
    sink = CollectingSink(session.sql)
    converter = ParameterConverter(session.sql)
  }

  /// Runs the statement and returns its rows, all in memory.
  ///
  /// - Throws: 08P01 for a wrong number of parameters; what `Session.execute` throws.
  public func query(_ parameters: SQLValue...) throws(DatabaseError) -> QueryResult { try run(parameters) }

  /// Runs the statement; throws as `query` does.
  @discardableResult
  public func execute(_ parameters: any SQLValueConvertible...) throws(DatabaseError) -> QueryResult {
    try run(parameters.map(\.sqlValue))
  }

  /// Runs the statement with the values of an array; throws as `query` does.
  @discardableResult
  public func run(_ parameters: [SQLValue]) throws(DatabaseError) -> QueryResult {
    try session.requireFree()
    do throws(SQLError) {
      sink.reset()
      try converter.run(prepared, parameters, into: sink)
    } catch { throw DatabaseError(error) }
    return sink.take()
  }

  /// Runs the statement and calls `body` with each row, which is lent: read where it lies, without a copy of what is not asked
  /// for. For results of any size, and the quickest way to one row.
  ///
  /// ```swift
  /// try statement.forEach(.int(7)) { row in total += row.int(1) ?? 0 }
  /// ```
  ///
  /// Until it returns, the session can do nothing else (55006).
  ///
  /// - Throws: what `query` throws, and what `body` throws: that ends the statement like an error of its own, so an open
  ///   transaction block is then to be rolled back.
  public func forEach(_ parameters: SQLValue..., body: (borrowing LentRow) throws -> Void) throws {
    try session.requireFree()
    let lender = lender ?? LendingSink(session.sql)
    self.lender = lender
    session.isLending = true
    defer { session.isLending = false }
    try withoutActuallyEscaping(body) { body in
      try lender.lend(to: body) { () throws(SQLError) in
        try converter.run(prepared, parameters, into: lender)
      }
    }
  }
}
