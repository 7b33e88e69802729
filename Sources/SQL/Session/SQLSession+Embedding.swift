internal import Platform
package import Syntax
package import Transactions
package import Values

// What the embeddable façade needs beyond what a connection does: transactions that began below SQL, and statements run
// without a portal.

extension SQLSession {
  /// Takes over a transaction that was begun below SQL: the block is open from here on.
  package func adopt(_ transaction: Transaction) {
    precondition(status == .idle, "a session has one transaction at a time")
    startClock()
    self.transaction = transaction
    isAdopted = true
    temporaryAtBegin = temporary
    follow(transaction)
    block = .explicit
    transactionStart = statementStart
  }

  /// Commits the open block as COMMIT does, or fails as it would.
  package func commitBlock(durable: Bool) throws(SQLError) {
    if block == .failed {
      abandon()
      throw SQLError(
        .failedTransaction, "current transaction is aborted, and was rolled back",
        hint: "A statement failed earlier; its error says why.")
    }
    startClock()
    try attended { () throws(SQLError) in try self.commit(durable: durable) }
  }

  /// Rolls the open block back; nothing happens where none is open.
  package func rollbackBlock() { abandon() }

  /// False where it has done nothing, because its parameters may have other types by now: see `renewTypes`.
  package func run(
    _ statement: PreparedStatement, parameters: [Datum], into sink: any ResultSink, stopsAtOldTypes: Bool
  ) throws(SQLError) -> Bool {
    // Libraries keep statements that their users take for new ones: 'today' is the day of each run.
    if statement.namesTime || statement.plannedSettings != settings.meaning { statement.runner = nil }
    statement.stopsAtOldTypes = stopsAtOldTypes && !statement.hasOldTypes
    defer { statement.stopsAtOldTypes = false }
    do throws(SQLError) { try run(statement, parameters: parameters, into: sink) } catch {
      guard statement.hasStopped else { throw error }
      statement.hasStopped = false
      return false
    }
    return true
  }

  /// A program's values have no types of SQL's, so its statements may follow their tables. What is wrong, running it says.
  package func renewTypes(of statement: PreparedStatement) {
    switch statement.statement {
    case .query, .insert, .update, .delete, .merge: break
    default: return
    }
    statement.hasOldTypes = true
    startClock()
    try? attended { () throws(SQLError) in
      try self.inferringTypes(of: statement) { () throws(SQLError) in _ = try self.plan(statement) }
    }
  }

  /// Runs a prepared statement with values for its parameters.
  package func run(
    _ statement: PreparedStatement, parameters: [Datum], into sink: any ResultSink
  ) throws(SQLError) {
    self.sink = sink
    defer { self.sink = nil }
    startClock()
    try attended { () throws(SQLError) in try self.run(statement, parameters, sink) }
  }

  /// The user's relations, as this session sees them now.
  package func definitions() throws(SQLError) -> [ObjectDefinition] {
    if block == .failed { return [] }
    if transaction != nil { return try catalog().definitions() }
    startClock()
    try begin(.init())
    defer { abandon() }
    return try catalog().definitions()
  }
}
