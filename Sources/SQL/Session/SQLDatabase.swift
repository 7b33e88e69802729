internal import Encoding
package import Platform
internal import Synchronization
package import Syntax
package import Transactions
package import Values

/// A database as sessions see it: what they share. Thread-safe.
package final class SQLDatabase: Sendable {
  /// How a database is set up.
  package struct Options: Sendable {
    /// The one database of the directory, as `current_database()` says.
    package var name = "synod"
    /// The identity of the database's history, as session tokens name it.
    package var cluster = "0"
    /// Where temporary files go; nil: sorts that need more than work_mem fail with 53200.
    package var temporaryDirectory: String?
    package var disk: (any Disk)?
    /// False where this node has no tables, and every session is another node's: nothing is read or made then.
    package var hasState = true
    /// Settings that sessions begin with, over the built-in ones.
    package var settings: [String: String] = [:]
    /// Begins a backup of the files; nil where there are none.
    package var backup: (@Sendable () throws(SQLError) -> any BackupStream)?
    package init() {}
  }

  package let manager: TransactionManager
  package let options: Options
  package let registry: FunctionRegistry
  package let statistics = StatisticsStore()
  let figures = StatementFigures()
  let sequences: SequenceStore
  let outcomes: OutcomeStore
  /// The storages of temporary tables and indexes whose sessions are there.
  let temporaryStorages = Mutex<Set<ObjectID>>([])
  /// By the sessions that hold them.
  let exportedSnapshots = Mutex<[UInt64: [Version]]>([:])
  let catalogs = CatalogCache()
  let systemRows = SystemRowsCache()
  let slowStatements = SlowStatements()
  /// Who listens on this node.
  package let notifications: NotificationHub
  let notificationSweeper: NotificationSweeper
  let leases: LeaseStore
  let topics: TopicStore
  /// Who follows the changes, and the changes.
  package let slots: SlotStore
  package let changes: ChangeFeed
  /// Whoever knows the sessions: set by a server.
  package var activityProvider: (any ActivityProvider)? {
    get { provider.withLock { $0.server } }
    set { provider.withLock { $0.server = newValue } }
  }
  /// Whoever speaks with publishers: set by what follows the subscriptions.
  package var subscriptionProvider: (any SubscriptionProvider)? {
    get { provider.withLock { $0.subscriptions } }
    set { provider.withLock { $0.subscriptions = newValue } }
  }
  private struct Provider {
    weak var server: (any ActivityProvider)?
    weak var subscriptions: (any SubscriptionProvider)?
  }
  private let provider = Mutex(Provider())
  private let nextSession = Atomic<UInt64>(1)
  private let nextFile = Atomic<UInt64>(1)

  /// Opens the catalog, making the initial one in an empty database.
  ///
  /// - Throws: what reading the catalog raises: data_corrupted, object_not_in_prerequisite_state for a newer format.
  package init(manager: TransactionManager, options: Options = .init()) throws(SQLError) {
    self.manager = manager
    self.options = options
    sequences = SequenceStore(manager: manager)
    outcomes = OutcomeStore(manager: manager)
    notifications = NotificationHub(manager)
    notificationSweeper = NotificationSweeper(manager)
    leases = LeaseStore(manager, notificationSweeper)
    topics = TopicStore(manager)
    slots = SlotStore(manager)
    changes = ChangeFeed(manager, catalogs)
    registry = .complete
    guard options.hasState else { return }
    defer { slots.start() }
    // In a cluster a node that does not lead opens the catalog that it has; only the leader makes one.
    var local = TransactionOptions(isReadOnly: true)
    local.isLocal = true
    let reading = try sqlErrors { () throws(TransactionError) in try manager.begin(local) }
    defer { reading.rollback() }
    if try CatalogStore.version(reading) != 0 {
      _ = try CatalogStore.load(reading, catalogs)
      return
    }
    let transaction = try sqlErrors { () throws(TransactionError) in try manager.begin() }
    defer { transaction.rollback() }
    if try CatalogStore.version(transaction) == 0 {
      try CatalogStore.bootstrap(transaction)
      try sqlErrors { () throws(TransactionError) in _ = try transaction.commit() }
    }
  }

  /// A new session; it belongs to one thread at a time.
  package func makeSession(user: String = "synod") -> SQLSession {
    SQLSession(self, id: nextSession.add(1, ordering: .relaxed).oldValue, user: user)
  }

  /// Forgets what was read ahead from shared state: after another node wrote.
  package func leadershipChanged() {
    sequences.forget()
    statistics.forgetAll()
    leases.clock.restart()
  }

  /// Deletes messages that topics keep no more. `now` is in microseconds since 2000.
  @discardableResult
  package func sweepTopics(now: Int64) throws(SQLError) -> Bool { try topics.sweepAll(now: now) }

  /// Writes down what would be forgotten: before the database is closed, or led by another node.
  package func settle() {
    sequences.giveBack()
    writeStatistics()
  }

  func temporaryFile(limitBytes: UInt64) throws(SQLError) -> TemporaryFile {
    guard let disk = options.disk, let directory = options.temporaryDirectory else {
      throw SQLError(
        .outOfMemory, "the statement needs more than work_mem, and there is no directory for temporary files",
        hint: "Raise work_mem for this session.")
    }
    let number = nextFile.add(1, ordering: .relaxed).oldValue
    return try TemporaryFile(disk: disk, path: "\(directory)/sort-\(number).tmp", limitBytes: limitBytes)
  }

  /// The verifier and flags of a role, for whoever authenticates, and what its sessions begin with.
  package func role(named name: String) throws(SQLError) -> RoleDescriptor? {
    let catalog = try newestCatalog()
    guard var role = catalog.role(named: name) else { return nil }
    role.settings.merge(catalog.role(.bootstrapRole)?.commonSettings ?? [:]) { own, _ in own }
    return role
  }

  /// Whether this node takes commits.
  package var leads: Bool { manager.leads }

  /// The definitions as this node has them.
  package func newestCatalog() throws(SQLError) -> CatalogSnapshot { try catalog(asOf: nil) }

  func catalog(asOf version: Version?) throws(SQLError) -> CatalogSnapshot {
    var options = TransactionOptions(isReadOnly: true, asOf: version)
    options.isLocal = true
    let transaction = try sqlErrors { () throws(TransactionError) in try manager.begin(options) }
    defer { transaction.rollback() }
    return try CatalogStore.load(transaction, catalogs)
  }
}
