internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Definitions in a session: transactions that define different objects go on side by side, also when one of them is prepared and
// nobody ends it.
//
//   T1   BEGIN   CREATE TABLE a ─ locks a ──────────────────────────── COMMIT ─ version 8 ─┐
//   T2   BEGIN      CREATE TABLE b ─ locks b ── COMMIT ─ version 7 ─┐                      │
//                                                                   └▶ the catalog with b  └▶ with a and b
//
// 1. A definition is worked out over the newest committed catalog and what its own transaction has defined, without a lock of the
//    whole. Before it writes, it locks what it touches (CatalogLocks.swift), and keeps these locks as a transaction keeps all.
// 2. Then it looks whether what was committed since it began touches the same. If so it may have been wrong: about a name that is
//    free, or about who depends on what it drops. It is undone and done again over the newer catalog, and so is one that has
//    failed while the catalog changed. From repeatable read on the snapshot cannot change: the transaction fails (40001).
// 3. The catalog's version is given at the commit, under a lock that is held that long. So versions have one order, each stands for
//    one catalog, and nobody waits for anybody while he holds it.
// 4. Numbers of objects come from a sequence of their own and are never given twice (SequenceStore.swift).
// 5. A prepared transaction has the locks of 1 as it has those of rows. It gets its version with COMMIT PREPARED.

/// What an open transaction has defined.
struct OwnDefinitions {
  /// What is committed.
  private(set) var base: CatalogSnapshot
  /// The same with what the transaction has changed.
  private(set) var catalog: CatalogSnapshot
  private var changes = CatalogEdit()
  /// Whether others find `catalog` under its version once the transaction is committed.
  var isNewest = false

  init(over base: CatalogSnapshot) {
    self.base = base
    catalog = base
  }

  mutating func add(_ later: CatalogEdit) {
    changes.add(later)
    catalog = catalog.applying(later)
  }

  /// Others have committed definitions.
  mutating func move(to base: CatalogSnapshot) {
    self.base = base
    catalog = base.applying(changes)
  }
}

extension SQLSession {
  /// The catalog as the open transaction has changed it.
  var localCatalog: CatalogSnapshot? { ownDefinitions?.catalog }

  // MARK: Reading the catalog

  /// What the transaction sees of what is committed.
  func committedCatalog() throws(SQLError) -> CatalogSnapshot {
    guard let transaction else { preconditionFailure("the catalog is read in a transaction") }
    let snapshot = try sqlErrors { () throws(TransactionError) in try transaction.snapshot }
    if let known = catalogAtSnapshot, try CatalogStore.isUnchanged(transaction, since: known.version) {
      catalogAtSnapshot?.version = snapshot
      return known.catalog
    }
    let catalogs = database.catalogs
    let catalog = try transaction.beneathWrites { () throws(SQLError) in try CatalogStore.load(transaction, catalogs) }
    try requireSameUsers(in: catalogs.newest() ?? catalog)
    catalogAtSnapshot = (snapshot, catalog)
    return catalog
  }

  /// The same with what the transaction has defined.
  func sharedCatalog() throws(SQLError) -> CatalogSnapshot {
    let committed = try committedCatalog()
    guard var own = ownDefinitions else { return pastCatalog ?? committed }
    if own.base.version != committed.version {
      own.move(to: committed)
      ownDefinitions = own
    }
    return own.catalog
  }

  // MARK: Defining

  /// Runs a definition, again where others have come between.
  func define(
    _ statement: Syntax.Statement, _ prepared: PreparedStatement, _ parameters: [Datum], _ sink: any ResultSink
  ) throws(SQLError) -> String {
    try finishStableStreams()
    let outer = definitionStart
    defer { definitionStart = outer }
    func run(_ sink: any ResultSink) throws(SQLError) -> String {
      let tag = try DefinitionRunner(self, sink, prepared, parameters).run(statement)
      // It passes over stored texts that cannot be bound, and a cancel may have been why.
      try checkInterrupt()
      return tag
    }
    guard transaction?.isolation == .readCommitted else {
      definitionStart = nil
      return try run(sink)
    }
    let notices = NoticeReserve(sink)
    var attempt = 0
    while true {
      definitionStart = nil
      let depth = beginSubtransaction()
      do throws(SQLError) {
        let tag = try run(notices)
        endSubtransaction(depth)
        notices.give()
        return tag
      } catch {
        attempt += 1
        guard mayHaveMisled(error, attempt), undoSubtransaction(depth) else {
          endSubtransaction(depth)
          notices.give()
          throw error
        }
        notices.forget()
        try checkInterrupt()
        try freshSnapshot()
      }
    }
  }

  /// Whether a definition may have failed because the catalog that it was worked out over is not the newest.
  private func mayHaveMisled(_ error: SQLError, _ attempt: Int) -> Bool {
    guard let start = definitionStart, let transaction, transaction.state == .active, !stop.isRaised else {
      return false
    }
    // What it met is certain; other errors are asked once more.
    guard attempt <= (error.state == .serializationFailure ? 8 : 1) else { return false }
    return (try? newestCommittedCatalog(transaction).version) != start.version
  }

  /// Before a definition: from here on the transaction sees all that was committed.
  func beginDefinition() throws(SQLError) {
    guard let transaction else { preconditionFailure("the catalog is changed in a transaction") }
    if transaction.isReadOnly { throw readOnlyError("a definition") }
    if transaction.isolation == .readCommitted || ownDefinitions == nil {
      // Whoever commits definitions has the lock. It is given back at once.
      let place = transaction.savepoint()
      defer { transaction.release(place) }
      let outcome = try sqlErrors { () throws(TransactionError) in
        try transaction.lock(KeySpace.catalogVersion, .share, .wait)
      }
      transaction.rollback(to: place)
      if outcome == .changed { try freshSnapshot() }
    }
    definitionStart = try committedCatalog()
  }

  /// Writes changes of the catalog; from here on this transaction sees them.
  func apply(_ changes: CatalogChanges) throws(SQLError) {
    guard let transaction, !changes.isEmpty else { return }
    let start = if let definitionStart { definitionStart } else { try committedCatalog() }
    let changes = try applyTemporary(changes.touchingRelatives(try catalog()), transaction)
    guard !changes.isEmpty else { return }
    let encoded = changes.entries
    try take(CatalogLocks(changes, encoded: encoded, over: try sharedCatalog()), since: start)
    let shared = try sharedCatalog()
    let edit = CatalogEdit(changes, encoded: encoded, over: shared.access)
    try edit.write(transaction, over: shared)
    var own = if let ownDefinitions { ownDefinitions } else { OwnDefinitions(over: try committedCatalog()) }
    own.add(edit)
    ownDefinitions = own
  }

  /// Takes the locks of a definition that was worked out over `start`.
  func take(_ locks: CatalogLocks, since start: CatalogSnapshot?) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in
      for lock in locks.ordered { _ = try transaction?.lock(lock.key, lock.strength, .wait) }
    }
    try requireNoOthers(locks, since: start)
  }

  /// - Throws: 40001 where others have committed since `start` what touches the same; whoever holds `locks` is met by no more.
  func requireNoOthers(_ locks: CatalogLocks, since start: CatalogSnapshot?) throws(SQLError) {
    guard let start, let transaction else { return }
    let newest = try newestCommittedCatalog(transaction)
    guard newest.version != start.version,
      locks.conflicts(with: CatalogLocks(from: start, to: newest))
    else { return }
    throw SQLError(
      .serializationFailure, "could not serialize access due to concurrent changes",
      detail: "Another transaction has defined the same, or what it depends on.",
      hint: "The transaction might succeed if retried.")
  }

  func newestCommittedCatalog(_ transaction: Transaction) throws(SQLError) -> CatalogSnapshot {
    if transaction.isolation == .readCommitted {
      try freshSnapshot()
      return try committedCatalog()
    }
    let manager = database.manager
    let probe = try sqlErrors { () throws(TransactionError) in
      try manager.begin(TransactionOptions(isReadOnly: true))
    }
    defer { probe.rollback() }
    return try CatalogStore.load(probe, database.catalogs)
  }

  // MARK: Committing

  /// Gives the catalog its next version: the last thing before the commit.
  func stageDefinitions(_ transaction: Transaction) throws(SQLError) {
    guard ownDefinitions != nil else { return }
    transaction.forgetRead(of: KeySpace.catalogVersion)
    let newest = try sqlErrors { () throws(TransactionError) in
      _ = try transaction.lock(KeySpace.catalogVersion, .update, .wait, allowsNewer: true)
      return try transaction.getLatest(KeySpace.catalogVersion)
    }
    if transaction.isolation == .readCommitted { try freshSnapshot() }
    _ = try sharedCatalog()
    guard var own = ownDefinitions else { return }
    let version = try CatalogStore.decode(newest)
    own.isNewest = own.base.version == version
    ownDefinitions = own
    let next = own.isNewest ? own.catalog.version : max(version, own.catalog.version) + 1
    try sqlErrors { () throws(TransactionError) in
      try transaction.put(KeySpace.catalogVersion, CatalogStore.encode(next))
    }
  }

  /// The transaction is committed: others need not read the catalog that it has made.
  func shareDefinitions() {
    if let own = ownDefinitions, own.isNewest { database.catalogs.add(own.catalog) }
  }
}

extension PreparedEnding {
  /// Gives the catalog its next version, if the transaction has changed it.
  func stageDefinitions() throws(SQLError) {
    let next = try sqlErrors { () throws(TransactionError) -> [UInt8]? in
      // Older programs wrote it with the first definition, and kept its lock.
      let definitions = try writes(in: KeySpace.wholeCatalog)
      guard !definitions.isEmpty, !definitions.contains(where: { $0.key == KeySpace.catalogVersion }) else {
        return nil
      }
      return try lock(KeySpace.catalogVersion) ?? []
    }
    guard let next else { return }
    let version = next.isEmpty ? 0 : try CatalogStore.decode(next)
    try sqlErrors { () throws(TransactionError) in
      try put(KeySpace.catalogVersion, CatalogStore.encode(version + 1))
    }
  }
}

/// Keeps the notices of a definition that may have to be done again.
final class NoticeReserve: ResultSink {
  private let inner: any ResultSink
  private var notices: [SQLNotice] = []

  init(_ inner: any ResultSink) { self.inner = inner }

  func notice(_ notice: SQLNotice) { notices.append(notice) }
  func forget() { notices = [] }
  func give() {
    for notice in notices { inner.notice(notice) }
    notices = []
  }

  func columns(_ columns: [ColumnDescription]) throws(SQLError) { try inner.columns(columns) }
  func row(_ values: UnsafeBufferPointer<Value>) throws(SQLError) { unsafe try inner.row(values) }
  func completed(_ tag: String) { inner.completed(tag) }
}
