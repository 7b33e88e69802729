internal import Encoding
internal import Syntax
internal import Transactions
internal import Values

// Two-phase commit: PREPARE TRANSACTION, COMMIT PREPARED, ROLLBACK PREPARED. What a prepared transaction is, and how it keeps its
// locks, is told in Transactions/Prepared/PreparedTransaction.swift.
//
// For the session a transaction that is prepared is over as if it had committed: settings stay, the next one may begin. What a
// session has for itself cannot wait for another session to end it; hence the checks.

extension SQLSession {
  private static let longestIdentifierSizeBytes = 199

  func prepareTransaction(_ identifier: String) throws(SQLError) {
    guard let transaction else { return }
    do throws(SQLError) {
      try checkInterrupt()
      try requireRoom(for: identifier)
      try runDeferredChecks(transaction)
      try requireNothingOfItsOwn(transaction)
      endStreams()
      if notifications != nil { try stageMessages(transaction, for: identifier) }
      let number = try preparedNumber(transaction)
      stageRewriting(transaction)
      try noteOutcome("PREPARE TRANSACTION")
      let fences = try holdFences()
      defer { for fence in fences { fence.rollback() } }
      if !fences.isEmpty { try keepFences(transaction) }
      let description = PreparedTransaction(
        identifier: identifier, time: PreparedTransaction.now, number: number, owner: user)
      // The catalog's version is given with COMMIT PREPARED; what is defined has its locks.
      transaction.forgetRead(of: KeySpace.catalogVersion)
      let database = self.database
      let isNew = try sqlErrors { () throws(TransactionError) in
        try database.manager.prepare(transaction, as: description)
      }
      guard isNew else {
        throw SQLError(.duplicateObject, "transaction identifier \"\(identifier)\" is already in use")
      }
    } catch {
      if error.state == .serializationFailure { failures += 1 }
      let told = settled(error)
      abandon()
      throw told
    }
    committed()
  }

  private func requireRoom(for identifier: String) throws(SQLError) {
    if isLocal { throw readOnlyError("PREPARE TRANSACTION") }
    guard identifier.utf8.count <= Self.longestIdentifierSizeBytes else {
      throw SQLError(.invalidParameterValue, "transaction identifier \"\(identifier)\" is too long")
    }
    let most = settings.integer("max_prepared_transactions")
    guard most > 0 else {
      throw SQLError(
        .objectNotInState, "prepared transactions are disabled",
        hint: "Set max_prepared_transactions to a nonzero value.")
    }
    guard database.manager.preparedCount < most else {
      throw SQLError(
        .outOfMemory, "maximum number of prepared transactions reached",
        hint:
          "End some of those that pg_prepared_xacts shows, or increase max_prepared_transactions (currently \(most))."
      )
    }
  }

  /// - Throws: 0A000 where the transaction has done what concerns this session alone.
  private func requireNothingOfItsOwn(_ transaction: Transaction) throws(SQLError) {
    func refusal(_ what: String) -> SQLError {
      SQLError(.featureNotSupported, "cannot PREPARE a transaction that has \(what)")
    }
    if notifications?.hasOwnWork == true { throw refusal("executed LISTEN, UNLISTEN, or NOTIFY") }
    if cursors.contains(where: { $0.value.isHeld && $0.value.isUncommitted }) {
      throw refusal("created a cursor WITH HOLD")
    }
    // Of two holders one would stay behind.
    if advisoryLocks.isAskedTwice || advisoryLocks.held.keys.contains(where: { transaction.hasLocked($0.bytes) }) {
      throw SQLError(
        .featureNotSupported,
        "cannot PREPARE while holding both session-level and transaction-level locks on the same object")
    }
    guard let temporary else { return }
    // Whatever changes rows of a table locks its record.
    let hasWritten = temporary.relations.contains { transaction.hasLocked(KeySpace.object(.table, $0)) }
    if hasWritten || !touchedStorages.isEmpty { throw refusal("operated on temporary objects") }
  }

  /// The number under which `pg_prepared_xacts` shows the transaction: a reader gets one, too.
  private func preparedNumber(_ transaction: Transaction) throws(SQLError) -> Int64 {
    transaction.isReadOnly ? try issueTransactionNumber() : try transactionNumber()
  }

  /// COMMIT PREPARED and ROLLBACK PREPARED: transactions of their own.
  func endPrepared(_ identifier: String, commits: Bool) throws(SQLError) {
    if isLocal { throw readOnlyError(commits ? "COMMIT PREPARED" : "ROLLBACK PREPARED") }
    let (manager, id) = (database.manager, self.id)
    let finding = try sqlErrors { () throws(TransactionError) in try manager.openPrepared(identifier, session: id) }
    let ending: PreparedEnding
    switch finding {
    case .found(let found): ending = found
    case .unknown:
      throw SQLError(.undefinedObject, "prepared transaction with identifier \"\(identifier)\" does not exist")
    case .busy:
      throw SQLError(.objectNotInState, "prepared transaction with identifier \"\(identifier)\" is busy")
    }
    defer { ending.close() }
    if ending.transaction.owner != user, try !isSuperuserNow() {
      throw SQLError(
        .insufficientPrivilege, "permission denied to finish prepared transaction",
        hint: "Must be superuser or the user that prepared the transaction.")
    }
    let isDurable = settings.frequent.isSynchronous
    let fence = try settings.frequent.fence.map { (text) throws(SQLError) in
      try database.leases.hold(try Fence(text), session: self)
    }
    defer { fence?.rollback() }
    if commits {
      try ending.stageMessages()
      try ending.stageDefinitions()
    }
    let version = try sqlErrors { () throws(TransactionError) in
      commits ? try ending.commit(durable: isDurable) : try ending.rollback(durable: isDurable)
    }
    database.outcomes.ended(ending.transaction.number)
    unrevertedChanges &+= 1
    if let version { reportCommit(version.rawValue) }
  }

  private func isSuperuserNow() throws(SQLError) -> Bool {
    var isSuperuser = false
    try inTransaction { () throws(SQLError) in isSuperuser = try self.rights().isSuperuser }
    return isSuperuser
  }
}

extension SystemCatalog {
  static let preparedTransactions: [SystemRelation] = [
    make(12038, "pg_prepared_xacts", "transaction xid, gid text, prepared timestamptz, owner name, database name") {
      context throws(SQLError) in
      guard let manager = context.manager else { return [] }
      let all = try sqlErrors { () throws(TransactionError) in try manager.preparedTransactions() }
      return all.sorted { $0.number < $1.number }.map { prepared in
        [
          .int(prepared.number), text(prepared.identifier), .int(prepared.time), text(prepared.owner),
          text(context.database),
        ]
      }
    }
  ]
}
