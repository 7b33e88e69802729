internal import Encoding
internal import Platform
internal import Synchronization
package import Syntax
package import Transactions
internal import Values

// A session: what a shell or a connection holds.
//
//                 BEGIN                       error
//      idle ───────────────▶ block ─────────────────────▶ failed
//       ▲ │ one statement     │ ▲                           │
//       │ └─ begin, run,      │ └──── ROLLBACK TO ──────────┤
//       │    commit           │ COMMIT, ROLLBACK            │ ROLLBACK, COMMIT (answers ROLLBACK)
//       └─────────────────────┴───────────────────────────────┘
//
// 1. Outside a block every statement is a transaction; the statements of one simple query are one transaction together
//    (an implicit block), as in PostgreSQL.
// 2. A statement that fails leaves the transaction to be rolled back: whole outside a block, to a savepoint inside one.
//    Nothing of it is ever committed.
// 3. A statement at read committed whose table was altered after its snapshot is planned again over a fresh one.

/// One conversation with the database. One thread at a time, except `cancel()`.
package final class SQLSession {
  package let database: SQLDatabase
  package let id: UInt64
  /// Who authenticated; see SQLSession+Rights.
  package let loginUser: String
  /// Called with name and value when a setting that clients follow changes.
  package var onReportedSetting: ((String, String) -> Void)?
  /// Where notices go; set while a call with a sink runs.
  @safe @exclusivity(unchecked) var sink: (any ResultSink)?

  @safe @exclusivity(unchecked) var settings: Settings
  @safe @exclusivity(unchecked) private var settingsAtBegin: (values: SettingValues, generation: UInt64)?
  /// Names set by SET LOCAL, with what they go back to when the transaction commits.
  @safe @exclusivity(unchecked) var localSettings: [String: String] = [:]

  enum Block { case none, implicit, explicit, failed }
  @safe @exclusivity(unchecked) var block = Block.none
  @safe @exclusivity(unchecked) var transaction: Transaction?
  /// Whether what statements take is written down, as far as the last one saw: see StatementFigures.
  var keepsFigures = false
  var keptMemory = KeptMemory()
  /// The last one, which is over: the next may be the same object.
  @safe @exclusivity(unchecked) private var spare: Transaction?
  @safe @exclusivity(unchecked) var savepoints:
    [(
      name: String, savepoint: Savepoint, ownDefinitions: OwnDefinitions?, settings: SettingValues, isReadOnly: Bool,
      deferred: DeferredChecks.Mark, temporary: TemporaryObjects?, notifications: SessionNotifications.Mark,
      fenceCount: Int, localSettings: [String: String],
      rowChanges: [ObjectID: Int]
    )] = []
  /// What this transaction has defined; see SQLSession+Definitions.swift.
  @safe @exclusivity(unchecked) var ownDefinitions: OwnDefinitions? { didSet { knownTypes?.forget() } }
  /// The committed catalog over which the open definition was begun.
  @safe @exclusivity(unchecked) var definitionStart: CatalogSnapshot?
  /// Temporary tables and their like: see TemporaryObjects.swift.
  @safe @exclusivity(unchecked) var temporary: TemporaryObjects? {
    didSet {
      knownTypes?.forget()
      guard hasTemporary != (temporary != nil) else { return }
      hasTemporary.toggle()
      cachedGeneration = .max
    }
  }
  /// Comparing `temporary` with nil copies it, which every statement would do several times.
  @safe @exclusivity(unchecked) private(set) var hasTemporary = false
  /// What there was of them when the transaction began: a rollback goes back to it.
  @Rare var temporaryAtBegin: TemporaryObjects?
  /// Where temporary rows lay that this transaction has made or dropped.
  @safe @exclusivity(unchecked) var touchedStorages: Set<ObjectID> = []
  @safe @exclusivity(unchecked) var seenCatalog: SeenCatalog?
  /// The catalog that was read last, and the newest snapshot that is known to show it.
  @safe @exclusivity(unchecked) var catalogAtSnapshot: (version: Version, catalog: CatalogSnapshot)? {
    didSet { knownTypes?.forget() }
  }
  /// What a transaction AS OF sees instead, where rights may have changed since.
  @safe @exclusivity(unchecked) var pastCatalog: CatalogSnapshot?
  /// Which roles the names of its users meant when it took them.
  var identities: [String: ObjectID] = [:]
  @safe @exclusivity(unchecked) var transactionStart: Int64 = 0
  @safe @exclusivity(unchecked) var statementStart: Int64 = 0
  /// How many plans were made for the values of an execution, or for their kind.
  package internal(set) var plansForValues = 0
  var keptKinds = KeptKinds()
  var cachedFormat = TextFormat()
  /// That of the settings when `cachedFormat` was read.
  var cachedMeaning = UInt64.max
  var names: SessionNames?
  @safe @exclusivity(unchecked) var cachedSearchPath: [String] = []
  @safe @exclusivity(unchecked) var cachedUser = ""
  var knownRights: Rights?
  var advisoryLocks = AdvisoryLocks()
  var knownLargeObjects: LargeObjects?
  /// The settings that the cached format, user and search path were made of.
  var cachedGeneration = UInt64.max

  var prepared: [String: PreparedStatement] = [:]
  @safe @exclusivity(unchecked) var repeated = RepeatedStatements()
  @safe @exclusivity(unchecked) var sharedPlans = SharedPlans()
  /// From so many microseconds on, planning is next to nothing beside running. Tests keep the clock out by it.
  package var sharingPatience: Int64 = 20_000
  /// Of EXECUTE in functions. Apart, because statements there have writers of their own.
  var dynamicStatements = RepeatedStatements()
  var dynamicPlans = SharedPlans()
  /// Commits, and what else no rollback takes back: see `lastingChanges`.
  var unrevertedChanges: UInt64 = 0
  @safe @exclusivity(unchecked) var portals = Portals()
  @safe @exclusivity(unchecked) var cursors: [String: Cursor] = [:]
  @safe @exclusivity(unchecked) var deferredChecks = DeferredChecks()
  /// Under which the transaction has changed tables that demand it: see FenceTrigger.swift.
  @safe @exclusivity(unchecked) var demandedFences: [Fence] = []
  /// How many rows more or fewer it leaves in tables.
  @safe @exclusivity(unchecked) var rowChanges: [ObjectID: Int] = [:]
  /// What the open transaction has analyzed.
  @safe @exclusivity(unchecked) var analyzedTables: [TableDescriptor] = []
  private var choosers: (catalog: CatalogSnapshot?, known: [ObjectID: PartitionChooser]) = (nil, [:])
  private var writers: [ObjectID: (catalog: CatalogSnapshot, writer: TableWriter)] = [:]
  @safe @exclusivity(unchecked) var pastTransactions: [(version: UInt64, transaction: Transaction)] = []
  /// What other sessions may read as well: see SQLSession+Snapshots.swift.
  @safe @exclusivity(unchecked) var heldSnapshots: [Transaction] = []
  var currentValues: [UInt32: Int64] = [:]
  var lastDrawn: DrawnSequence?
  var lastSequence: UInt32?
  /// What random() draws from.
  var random = RandomState(seed: UInt64.random(in: 0...UInt64.max))
  /// The statements that check and carry out foreign keys, by their text.
  var referenceStatements: [String: PreparedStatement] = [:]
  /// The statement that runs is a foreign key's.
  @safe @exclusivity(unchecked) var isActingForKey = false
  /// The statements that read or write rows at this moment: a function may run one within another.
  @safe @exclusivity(unchecked) var runners: [StatementRunner] = []
  /// To the transaction's end.
  var knownOutlines: DocumentOutlines?
  /// LISTEN and NOTIFY: see SQLSession+Notifications.swift.
  @safe @exclusivity(unchecked) var notifications: SessionNotifications?
  /// Called when there is something for `takeNotifications`; on any thread. Set before the first statement.
  package var onNotification: (@Sendable () -> Void)?
  /// What is kept of the changes for who reads them here (SlotStore.swift).
  var changeReader: UInt64?
  /// Functions: see SQLSession+Routines.swift.
  @safe @exclusivity(unchecked) var routines = RoutineState()
  var tableTriggers: [ObjectID: TableTriggers] = [:]
  /// Checks and triggers that the actions of foreign keys have brought about.
  @safe @exclusivity(unchecked) var lateChecks = CheckQueue()
  /// Messages that functions gave: what the client was told cannot be told again.
  var noticesGiven = 0
  /// Whether a statement that reads or writes ran in the transaction.
  @safe @exclusivity(unchecked) var hasRun = false
  /// The level by the name that was asked for: READ UNCOMMITTED is READ COMMITTED, but is called what it was called.
  @safe @exclusivity(unchecked) var levelName = SQLSession.name(.readCommitted)
  /// Ends the statement that runs; see Interruption.swift.
  let stop = StopSignal()
  private var knownTypes: TypeScope?
  /// A label may have been added since a statement was planned. Made once: every parameter is read with it at hand.
  private lazy var renewTypes: () -> Void = { [unowned self] in
    try? inTransaction { () throws(SQLError) in _ = try self.catalog() }
  }
  /// Somebody else says when statements begin (`expectStatement`) and when their time is up.
  package var isSupervised = false
  /// How commits that end a message are made; nil: they block until they are durable.
  @safe @exclusivity(unchecked) package var deferral: CommitDeferral?
  /// The commit that the caller is to wait for before it answers.
  @safe @exclusivity(unchecked) package internal(set) var pendingCommit: PendingCommit?
  /// What the thread had taken when the statement began.
  var memoryAtStart = 0
  /// Transactions in a row that failed to serialize, or were a deadlock's victim: taken for repetitions of one piece of
  /// work, so that it gets through in the end (`TransactionOptions.attempts`).
  var failures = 0
  /// Whether the transaction was begun by somebody else (`adopt`).
  var isAdopted = false
  /// Rows come as another database has them: identity columns take any value, and a table may be emptied under foreign keys.
  var appliesChanges = false
  /// The statement stands for one row of a publisher's: it has no statement's triggers, and deferrable keys wait for the commit.
  var appliesRow = false

  /// The open transaction's number, if it asked for one, and the idempotency key that it holds (Outcomes.swift).
  @safe @exclusivity(unchecked) var assignedNumber: Int64?
  @safe @exclusivity(unchecked) var settledKey: String?
  /// The only statement of the transaction so far, if there is an idempotency key and no block.
  @Rare var keyedStatement: KeyedStatement?
  /// What reads must show, and the last that this session committed (SessionToken.swift).
  var tokenVersion: UInt64 = 0

  /// Reads this node's state, whoever leads; see SQLSession+Local.swift.
  package internal(set) var isLocal = false
  /// Asked before each transaction of a local session: what keeps it from reading, if anything does.
  package var localReadObstacle: (() -> SQLError?)?
  /// The leader has confirmed this node's state since the client last sent anything: that serves all which it has asked.
  package var isReadConfirmed = false

  init(_ database: SQLDatabase, id: UInt64, user: String) {
    self.database = database
    self.id = id
    loginUser = user
    settings = Settings(database.options.settings)
    settings.setInitial("session_authorization", user)
    let catalog = database.catalogs.newest()
    keepsFigures = catalog?.keepsFigures ?? false
    identities[user] = catalog?.role(named: user)?.id
  }

  deinit {
    defer { routines.dismantle() }
    for runner in runners { unsafe runner.reader = nil }
    endStreams()
    transaction?.rollback()
    releaseSnapshots()
    if hasTemporary { endTemporary() }
    releaseAdvisoryLocks()
    stopListening()
    stopFollowing()
    names?.forget()
  }

  /// Ends the session: an open transaction is rolled back.
  package func close() {
    abandon()
    endTemporary()
    releaseAdvisoryLocks()
    stopListening()
    stopFollowing()
    prepared = [:]
    portals.removeAll()
  }

  package var status: TransactionStatus {
    switch block {
    case .none, .implicit: .idle
    case .explicit: .inBlock
    case .failed: .failed
    }
  }

  /// The isolation level of the open transaction, or of the next one.
  package var isolation: IsolationLevel {
    transaction?.isolation ?? settings.frequent.isolation
  }

  /// Whose wait for a lock `cancel()` ends.
  let currentTransaction: Mutex<Transaction?> = Mutex(nil)

  /// What `cancel()` interrupts from here on.
  func follow(_ transaction: Transaction) { currentTransaction.withLock { $0 = transaction } }

  // MARK: Transactions

  /// Begins a transaction with the session's defaults and `modes`.
  func begin(
    _ modes: Syntax.TransactionModes, attempts: Int = 0, isOneStatement: Bool = false
  ) throws(SQLError) {
    var options = TransactionOptions(session: id)
    let defaults = settings.frequent
    options.isolation =
      modes.isolation.map { SQLSession.level($0.rawValue) }
      ?? defaults.isolation
    options.isReadOnly = modes.readOnly ?? defaults.isReadOnly
    options.isDeferrable = modes.deferrable ?? defaults.isDeferrable
    options.lockTimeoutNanoseconds = UInt64(defaults.lockTimeoutMilliseconds) * 1_000_000
    options.attempts = max(attempts, failures)
    options.isOneStatement = isOneStatement
    if let asOf = modes.asOf {
      options.asOf = try constantVersion(asOf)
      options.isReadOnly = true
    }
    if isLocal { try readLocally(&options) }
    var past: CatalogSnapshot?
    if let version = options.asOf, modes.asOf != nil { past = try catalogWithTodaysRights(at: version) }
    let database = self.database
    let spare = self.spare
    let begun = try sqlErrors { () throws(TransactionError) in try database.manager.begin(options, reusing: spare) }
    (transaction, pastCatalog) = (begun, past)
    levelName =
      options.asOf == nil
      ? modes.isolation?.rawValue ?? defaults.isolationName : SQLSession.name(begun.isolation)
    follow(begun)
    settingsAtBegin = (settings.values, settings.generation)
    if hasTemporary || $temporaryAtBegin { temporaryAtBegin = temporary }
    // Transactions that a procedure begins are later than its CALL.
    transactionStart = routines.depth == 0 ? statementStart : EvaluationContext.clock()
  }

  /// Why `what` is not done in a transaction that is read only.
  func readOnlyError(_ what: String) -> SQLError {
    guard let refusal = database.manager.options.refusal else {
      return SQLError(.readOnlyTransaction, "cannot execute \(what) in a read-only transaction")
    }
    return SQLError(.readOnlyTransaction, "cannot execute \(what): \(refusal.reason)", hint: refusal.hint)
  }

  private func constantVersion(_ asOf: Syntax.AsOf) throws(SQLError) -> Version {
    guard asOf.kind == .version, case .number(let text) = asOf.value.kind, let number = UInt64(text) else {
      throw SQLError(
        .featureNotSupported, "AS OF of a transaction must be VERSION and a number", position: place(asOf.position))
    }
    return Version(number)
  }

  /// Commits the open transaction. `mayDefer` says that nothing more is done before the answer: in a session that defers
  /// its commits this may then return with `pendingCommit` set (see `SQLSession+Commit.swift`).
  func commit(durable isDurable: Bool = true, mayDefer: Bool = false, tag: String? = nil) throws(SQLError) {
    guard let transaction else { return }
    do throws(SQLError) {
      // The last moment: what has been sequenced is committed, however long that takes.
      try checkInterrupt()
      try runDeferredChecks(transaction)
      try holdCursors(transaction)
      if hasTemporary { try settleTemporary() }
      if notifications != nil { try stageNotifications(transaction) }
      if !transaction.rewrittenSpaces.isEmpty { stageRewriting(transaction) }
      let frequent = settings.frequent
      if assignedNumber != nil || frequent.idempotencyKey != nil { try noteOutcome(tag ?? "COMMIT") }
      let fences = frequent.fence == nil && demandedFences.isEmpty ? [] : try holdFences()
      defer { for fence in fences { fence.rollback() } }
      if ownDefinitions != nil { try stageDefinitions(transaction) }
      let durable = isDurable && frequent.isSynchronous && !(hasTemporary && writesOnlyTemporary(transaction))
      if mayDefer, let deferral {
        if try postpone(transaction, deferral, durable: durable, tag: tag) { return }
      } else {
        let version = try sqlErrors { () throws(TransactionError) in try transaction.commit(durable: durable) }
        if version != nil { shareDefinitions() }
        if let version { reportCommit(version.rawValue) }
      }
    } catch {
      if error.state == .serializationFailure { failures += 1 }
      let told = settled(error)
      abandon()
      throw told
    }
    committed()
  }

  func runDeferredChecks(_ transaction: Transaction) throws(SQLError) {
    // Triggers among them may add more.
    while !deferredChecks.queue.isEmpty { try runChecks(deferredChecks.take(mayGoBack: false), transaction) }
  }

  /// What is left to do once the transaction is committed.
  func committed() {
    failures = 0
    if !rowChanges.isEmpty { rowChanges.removeAll(keepingCapacity: true) }
    unrevertedChanges &+= 1
    if notifications != nil { settleNotifications() }
    if assignedNumber != nil || settledKey != nil || $keyedStatement { forgetOutcome(committed: true) }
    if !localSettings.isEmpty {
      for (name, value) in localSettings {
        settings.set(name, value)
        report(name)
      }
    }
    ended()
    if !analyzedTables.isEmpty { settleAnalyzed(isCommitted: true) }
  }

  /// A conflict with other transactions in the names that this session knows keys by.
  func explained(_ error: SQLError) -> SQLError {
    guard error.conflict != nil else { return error }
    let catalog = localCatalog ?? database.catalogs.newest()
    return error.explained(catalog, for: catalog.map { Rights($0.role(named: user), $0) })
  }

  /// The error as the client is told it, once everything that it may be due to is durable.
  func settled(_ error: SQLError) -> SQLError {
    do throws(SQLError) {
      try sqlErrors { () throws(TransactionError) in try transaction?.awaitDependency() }
      return explained(error)
    } catch { return error }
  }

  /// Rolls the open transaction back; settings go back with it.
  func abandon() {
    endStreams()
    if !cursors.isEmpty { cursors = cursors.filter { !$0.value.rows.wasCutOff && !$0.value.isUncommitted } }
    if transaction?.state == .failed { failures += 1 }
    transaction?.rollback()
    if !rowChanges.isEmpty { returnRows(to: [:]) }
    if transaction != nil, hasTemporary { temporary = temporaryAtBegin }
    if let settingsAtBegin, transaction != nil, settings.generation != settingsAtBegin.generation {
      for name in settings.restore(settingsAtBegin.values) { report(name) }
    }
    ended()
    if !analyzedTables.isEmpty { settleAnalyzed(isCommitted: false) }
  }

  private func ended() {
    if assignedNumber != nil || settledKey != nil || $keyedStatement { forgetOutcome(committed: false) }
    // One that was taken over is known to whoever began it.
    spare = isAdopted ? nil : transaction
    (transaction, pastCatalog) = (nil, nil)
    isAdopted = false
    hasRun = false
    knownOutlines = nil
    currentTransaction.withLock { $0 = nil }
    block = .none
    settingsAtBegin = nil
    // Almost always there is nothing of these.
    if !savepoints.isEmpty { savepoints = [] }
    if definitionStart != nil { definitionStart = nil }
    if ownDefinitions != nil {
      ownDefinitions = nil
      catalogAtSnapshot = nil
    }
    if !localSettings.isEmpty { localSettings = [:] }
    knownLargeObjects?.closeAll()
    if !deferredChecks.isBlank { deferredChecks = DeferredChecks() }
    if !demandedFences.isEmpty { demandedFences = [] }
    if notifications != nil { forgetNotifications() }
    if !touchedStorages.isEmpty { forgetTouchedStorages() }
    if advisoryLocks.isAskedTwice { advisoryLocks.isAskedTwice = false }
    closePast()
    releaseSnapshots()
    portals.removeAll { !$0.isComplete && $0.rows?.wasCutOff != false }
    if !cursors.isEmpty { keepHeldCursors() }
  }

  private func keepHeldCursors() {
    cursors = cursors.filter { $0.value.isHeld }
    for cursor in cursors.values { (cursor.isUncommitted, cursor.depth) = (false, 0) }
  }

  func closePast() {
    if pastTransactions.isEmpty { return }
    for past in pastTransactions { past.transaction.rollback() }
    pastTransactions = []
  }

  /// A fresh snapshot for the next statement at read committed.
  func freshSnapshot() throws(SQLError) {
    guard let transaction else { return }
    // SET may have changed it since the transaction began.
    transaction.lockTimeoutNanoseconds = UInt64(settings.frequent.lockTimeoutMilliseconds) * 1_000_000
    // How old this node's state may be is asked when a snapshot is taken: BEGIN may have been long ago.
    if isLocal, transaction.willTakeSnapshot { try checkLocalRead() }
    try sqlErrors { () throws(TransactionError) in try transaction.beginStatement() }
  }

  // MARK: The catalog

  /// Runs work of the session: its thread finds what stops it, and the types of the database.
  func attended<R>(_ body: () throws(SQLError) -> R) throws(SQLError) -> R {
    try types.lent { () throws(SQLError) in try stop.attended(body) }
  }

  /// Runs `body`, which reads values of a client's parameters. There need not be a transaction.
  package func readingParameters<R>(_ body: () throws(SQLError) -> R) throws(SQLError) -> R {
    let types = self.types
    types.renew = renewTypes
    defer { types.renew = nil }
    return try types.lent(body)
  }

  private var types: TypeScope {
    if let knownTypes { return knownTypes }
    let scope = TypeScope(
      types: { [unowned self] in knownCatalog.map { seen($0) }?.definedTypes ?? .none },
      newest: { [unowned self] in newestCatalog?.definedTypes ?? .none },
      searchPath: { [unowned self] in searchPath })
    knownTypes = scope
    return scope
  }

  /// The catalog that was seen last.
  var knownCatalog: CatalogSnapshot? { localCatalog ?? catalogAtSnapshot?.catalog ?? database.catalogs.newest() }

  /// The catalog as it is now, or as it was last seen where no transaction could look: a client may be sent a constant's value
  /// without one.
  var newestCatalog: CatalogSnapshot? { transaction == nil ? knownCatalog.map { seen($0) } : try? catalog() }

  /// The catalog that the transaction sees now, with what the session has for itself.
  func catalog() throws(SQLError) -> CatalogSnapshot {
    let shared = try sharedCatalog()
    return hasTemporary ? seen(shared) : shared
  }

  /// `checksRights` false: for statements of the system's own.
  func makeBinder(parameterTypes: [SQLType] = [], checksRights: Bool = true) throws(SQLError) -> Binder {
    let (catalog, path) = (try catalog(), try usableSearchPath())
    let binder = Binder(
      catalog: catalog, registry: catalog.registry(database.registry, searchPath: path), searchPath: path,
      format: textFormat, parameterTypes: parameterTypes)
    if checksRights { binder.rights = try rights() }
    binder.invoker = binder.rights
    binder.appliesPolicies = appliesPolicies
    binder.overridesIdentity = appliesChanges
    return binder
  }

  var appliesPolicies: Bool { settings.value("row_security") != "off" }

  func makePlanner(_ binder: Binder, values: ParameterValues? = nil, reading rows: RowsRead = .all) -> Planner {
    database.statistics.sweep {
      let tables = [binder.catalog, database.catalogs.newest()].compactMap(\.self).flatMap(\.tables.values)
      return database.temporaryStorages.withLock { $0 }.union(tables.map(\.storage))
    }
    let planner = Planner(binder: binder, statistics: database.statistics, values: values, forecast: makeForecast()) {
      [unowned self] table in self.glance(at: table)
    }
    planner.mayMemoize = settings.isOn("enable_memoize")
    planner.mayMerge = settings.isOn("enable_mergejoin")
    planner.mayCombineIndexes = settings.isOn("enable_bitmapscan")
    planner.mayReadWhole = settings.isOn("enable_seqscan")
    planner.workMemoryBytes = workMemoryBytes
    planner.isSerializable = transaction?.isolation == .serializable
    planner.rowsRead = rows
    if rows == .byCursor {
      planner.cursorFraction = settings.value("cursor_tuple_fraction").flatMap { Double($0) } ?? 1
    }
    return planner
  }

  // MARK: Statements at work

  func forget(_ runner: StatementRunner) {
    if let place = runners.lastIndex(where: { $0 === runner }) { runners.remove(at: place) }
  }

  /// - Throws: 55006 where a statement that is not over reads or writes the table, or triggers wait with its rows: they would
  ///   go on with what the table was.
  func requireUnused(_ table: TableDescriptor, for verb: String) throws(SQLError) {
    try refuseWaiting(table, for: verb) { $0.trigger?.triggers.table.id == table.id }
    guard runners.contains(where: { $0.plan.relations.contains(table.id) }) else { return }
    throw SQLError(
      SQLState(rawValue: "55006"),
      "cannot \(verb) \"\(table.name)\" because it is being used by active queries in this session")
  }

  /// - Throws: 55006 where checks of the table's constraints wait with values of these columns, which are to get other ones.
  func requireChecked(_ columns: [Int], of table: TableDescriptor) throws(SQLError) {
    try refuseWaiting(table, for: "ALTER TABLE") { rule in
      switch rule.kind {
      case .reference(let own, let key): own.id == table.id && key.columns.contains(where: columns.contains)
      case .referenced(let own, _), .unique(let own, _):
        own.id == table.id && table.keyPlaces.contains { columns.contains($0 + 1) }
      case .trigger: false
      }
    }
  }

  private func refuseWaiting(_ table: TableDescriptor, for verb: String, _ isSuch: (CheckRule) -> Bool) throws(SQLError)
  {
    guard deferredChecks.queue.contains(isSuch) else { return }
    throw SQLError(
      SQLState(rawValue: "55006"), "cannot \(verb) \"\(table.name)\" because it has pending trigger events",
      hint: "SET CONSTRAINTS ALL IMMEDIATE runs them.")
  }

  // MARK: Writers

  func writer(_ table: TableDescriptor) throws(SQLError) -> TableWriter {
    // A statement of a function may change a table that the statement around it is changing.
    let isInner = routines.depth > 0
    // What refers to the table, and what partitions it has beside it, is not in its own description.
    let catalog = try catalog()
    if !isInner, let known = writers[table.id], known.catalog === catalog, known.writer.table === table {
      return known.writer
    }
    let writer = try TableWriter(table, try makeBinder(checksRights: false), sequences: database.sequences)
    noteChanges(of: table)
    if isInner { return writer }
    if writers.count > 64 { writers.removeAll() }
    writers[table.id] = (catalog, writer)
    return writer
  }
  func forgetWriters() { writers.removeAll() }

  /// What tells the partitions of a table apart, for rows of its own shape.
  func partitionChooser(_ table: TableDescriptor) throws(SQLError) -> PartitionChooser? {
    let catalog = try catalog()
    if choosers.catalog !== catalog { choosers = (catalog, [:]) }
    if let known = choosers.known[table.id] { return known }
    let made = try PartitionChooser(table, shape: table, try makeBinder(checksRights: false))
    choosers.known[table.id] = made
    return made
  }

  func members(of table: TableDescriptor) throws(SQLError) -> TableMembers? {
    guard try catalog().hasMembers(table) else { return nil }
    return try TableMembers(table, try makeBinder(checksRights: false), self)
  }

  func shapes(of table: TableDescriptor) throws(SQLError) -> [UInt32: RowShape] {
    var shapes: [UInt32: RowShape] = [:]
    for member in try catalog().members(of: table) {
      shapes[member.storage.rawValue] = RowShape(member, in: table)
    }
    return shapes
  }
}
