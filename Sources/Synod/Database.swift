internal import Encoding
internal import Log
internal import Paxos
package import Platform
package import Replication
package import SQL
internal import Storage
internal import Synchronization
internal import Syntax
internal import Transactions

/// The first byte of the user's own keys; SQL's keys begin with others.
let userKeySpace: UInt8 = 1

/// Calls `body` with a user's key as it is stored.
@inline(__always)
func withUserKey<R, E: Error>(_ key: [UInt8], _ body: (UnsafeRawBufferPointer) throws(E) -> R) throws(E) -> R {
  unsafe try withUnsafeTemporaryAllocation(byteCount: key.count + 1, alignment: 8) { (whole) throws(E) in
    unsafe whole[0] = userKeySpace
    unsafe key.withUnsafeBytes { unsafe UnsafeMutableRawBufferPointer(rebasing: whole[1...]).copyMemory(from: $0) }
    return unsafe try body(UnsafeRawBufferPointer(whole))
  }
}

/// A durable, transactional database in a directory, for code that may block its thread. In tasks use `AsyncDatabase`, which
/// is the same open database and suspends instead.
///
/// ```swift
/// let database = try Database.open(at: "my.db")
/// try database.transaction(isolation: .serializable) { transaction in
///   try transaction.execute("INSERT INTO account VALUES ($1, $2)", id, name)
/// }
/// ```
///
/// Statements are plain strings: values belong behind them, for `$1`, `$2`, …. What is put into the string with `\(…)` is text
/// of the statement.
///
/// An acknowledged commit survives a crash of the process, of the system, and a power cut. One process has a directory
/// open at a time. Safe to use from any number of threads.
public final class Database: Sendable {
  let core: Core
  let options: DatabaseOptions

  private struct Shared: ~Copyable {
    var sql: SQLDatabase?
    var sessions: [IdleSession] = []
  }
  /// `@unchecked Sendable`: a session waits here while nobody uses it, and whoever takes it has it alone.
  private struct IdleSession: @unchecked Sendable {
    let session: Session
  }
  private let shared = Mutex(Shared())

  private let link: DatabaseLink
  /// Who observes queries.
  let watch: DatabaseWatch

  init(core: Core, options: DatabaseOptions, link: DatabaseLink = DatabaseLink(), isTransient: Bool = false) {
    self.isTransient = isTransient
    self.core = core
    self.link = link
    self.options = options
    watch = DatabaseWatch(core.manager.published)
  }

  /// Whether it ends with its last reference: nobody could open it again.
  private let isTransient: Bool

  deinit {
    watch.close()
    shared.withLock { $0.sql }?.notifications.close()
    shared.withLock { $0.sql }?.slots.close()
    if isTransient { try? core.close() }
  }

  /// Opens the database at `path`, making it if it is not there, and recovers what a crash left.
  ///
  /// The directory of a cluster's stopped node is opened to be read: it shows what the node knows the cluster to have agreed
  /// on, each write fails with 25006, and no file in it changes.
  ///
  /// - Throws: `DatabaseError`: 55006 where another process has it open, 58P01 where the path holds something else, 0A000
  ///   for a newer format, XX001 for damage (naming file and offset), 58030 for what the system refuses.
  public static func open(at path: String, _ options: DatabaseOptions = DatabaseOptions()) throws(DatabaseError)
    -> Database
  {
    try open(at: path, options, disk: LinuxDisk(), clock: LinuxClock(), tuning: CoreTuning())
  }

  /// Opens a database over any disk and clock: what tests and the simulator use.
  package static func open(
    at path: String, _ options: DatabaseOptions, disk: any Disk, clock: any Clock, tuning: CoreTuning
  ) throws(DatabaseError) -> Database {
    Database(core: try Core(path: path, disk: disk, clock: clock, options: options, tuning: tuning), options: options)
  }

  /// Opens a database as a node of a cluster.
  package static func open(
    at path: String, _ options: DatabaseOptions, disk: any Disk, clock: any Clock, tuning: CoreTuning,
    node: ClusterNodeSetup
  ) throws(DatabaseError) -> Database {
    let link = DatabaseLink()
    let core = try Core(path: path, disk: disk, clock: clock, options: options, tuning: tuning, node: node) {
      link.sql?.leadershipChanged()
    }
    return Database(core: core, options: options, link: link)
  }

  /// Why nothing can be written, whoever asks: the directory is that of a cluster's stopped node. Nil otherwise.
  package var writeError: DatabaseError? { core.refusal.map { DatabaseError(TransactionError.refused($0)) } }

  /// This node's log among the others'; nil where there is one node.
  package var replication: ReplicatedLog? { core.replicated }

  /// Waits for what is being written and lets go of the directory. Calling it again does nothing. Transactions that are open
  /// fail, and observations end.
  ///
  /// - Throws: 58030 and its like where the last write failed.
  public func close() throws(DatabaseError) {
    watch.close()
    shared.withLock { $0.sql }?.notifications.close()
    shared.withLock { $0.sql }?.slots.close()
    settle()
    shared.withLock { shared in
      shared.sessions = []
      shared.sql = nil
    }
    try core.close()
  }

  /// Writes down what is kept in memory alone and would be skipped later: before closing, or another node leads.
  package func settle() {
    guard !options.isReadOnly, replication.map({ $0.status.role == .leader }) ?? true else { return }
    shared.withLock { $0.sql }?.settle()
  }

  /// Removes what another leader's transactions and sessions have left: staged writes, temporary tables.
  package func removeLeftTemporaries() {
    core.manager.removeAbandonedStages()
    shared.withLock { $0.sql }?.removeLeftTemporaries()
  }

  /// Runs `body` in a transaction and commits it; runs it again after a serialization failure or deadlock, up to
  /// `DatabaseOptions.maximumRetries` times, so it should have no effects outside the transaction.
  ///
  /// - Parameters:
  ///   - isolation: the level; the database's default where nil.
  ///   - isReadOnly: refuse writes; costs nothing at commit.
  ///   - isDurable: false returns before the log is on the disk: a crash may lose the last few commits, never their order.
  /// - Returns: what `body` returned.
  /// - Throws: what `body` throws, after everything was undone; `DatabaseError` where the commit fails.
  @discardableResult
  public func transaction<R>(
    isolation: IsolationLevel? = nil, isReadOnly: Bool = false, isDurable: Bool = true,
    _ body: (Transaction) throws -> R
  ) throws -> R {
    var attempts = Attempts(limit: options.maximumRetries)
    while true {
      do {
        let transaction = try begin(isolation, isReadOnly: isReadOnly, attempt: attempts.count)
        do {
          let result = try body(transaction)
          try commit(transaction, isDurable: isDurable)
          release(transaction)
          return result
        } catch {
          rollback(transaction)
          throw error
        }
      } catch let error as DatabaseError { try attempts.note(error) }
    }
  }

  /// - Parameter isWatched: what it reads is remembered, so that `moveToNewest` can be asked of it.
  func begin(
    _ isolation: IsolationLevel?, isReadOnly: Bool, attempt: Int = 0, isWatched: Bool = false
  ) throws(DatabaseError) -> Transaction {
    var begun = TransactionOptions(
      isolation: (isolation ?? options.defaultIsolation).inner, isReadOnly: isReadOnly || options.isReadOnly,
      attempts: attempt)
    begun.isWatched = isWatched
    do throws(TransactionError) { return Transaction(try core.manager.begin(begun), self) } catch {
      throw DatabaseError(error)
    }
  }

  /// Commits; what the transaction had is to be released then. Where it fails the transaction is to be rolled back.
  func commit(_ transaction: Transaction, isDurable: Bool) throws(DatabaseError) {
    guard let session = transaction.session else {
      do throws(TransactionError) { _ = try transaction.inner.commit(durable: isDurable) } catch {
        throw DatabaseError(error)
      }
      return
    }
    do throws(SQLError) { try session.sql.commitBlock(durable: isDurable) } catch { throw DatabaseError(error) }
  }

  func rollback(_ transaction: Transaction) {
    guard let session = transaction.session else { return transaction.inner.rollback() }
    session.sql.rollbackBlock()
    giveBack(session)
  }

  /// Behind the commit: its session is another's from here on.
  func release(_ transaction: Transaction) {
    if let session = transaction.session { giveBack(session) }
  }

  // MARK: SQL

  /// A new session, for transaction blocks, settings and prepared statements. Some microseconds.
  public func makeSession() throws(DatabaseError) -> Session { try makeSession(of: self) }

  /// - Parameter owner: kept by the session; nil for those that this database keeps itself.
  private func makeSession(of owner: Database?) throws(DatabaseError) -> Session {
    let session = Session(try openSQL().makeSession(), of: owner)
    session.isolation = options.defaultIsolation
    if options.isReadOnly || core.refusal != nil { _ = try session.run("SET default_transaction_read_only = on", []) }
    return session
  }

  /// Runs one or more statements outside of any block, and blocks until they are durable: each call is a transaction of its own,
  /// and is run again after a serialization failure or deadlock. With parameters there must be just one statement.
  ///
  /// - Returns: the last statement's result.
  /// - Throws: what is wrong with the statement, or with the machine.
  @discardableResult
  public func execute(_ sql: String, _ parameters: any SQLValueConvertible...) throws(DatabaseError) -> QueryResult {
    try runAlone(sql, parameters.map(\.sqlValue))
  }

  /// Runs a query outside of any block and returns its rows, all in memory. Blocks, as `execute` does.
  public func query(_ sql: String, _ parameters: any SQLValueConvertible...) throws(DatabaseError) -> QueryResult {
    try runAlone(sql, parameters.map(\.sqlValue))
  }

  /// - Parameter cancellation: what may end the statements; nil: only their own limits.
  func runAlone(
    _ sql: String, _ parameters: [SQLValue], _ cancellation: Cancellation? = nil
  ) throws(DatabaseError) -> QueryResult {
    let session = try takeSession()
    defer { giveBack(session) }
    var attempts = Attempts(limit: options.maximumRetries)
    while true {
      // A block that the text left open, or that failed, ends with it.
      defer { session.sql.rollbackBlock() }
      do throws(DatabaseError) {
        guard let cancellation else { return try session.run(sql, parameters) }
        return try cancellation.attend(session) { () throws(DatabaseError) in try session.run(sql, parameters) }
      } catch { try attempts.note(error) }
    }
  }

  /// The SQL side, made when it is first needed: a database of plain keys never has a catalog.
  func openSQL() throws(DatabaseError) -> SQLDatabase {
    try shared.withLock { (shared) throws(DatabaseError) in
      if let sql = shared.sql { return sql }
      var sqlOptions = SQLDatabase.Options()
      sqlOptions.disk = core.temporaryDisk
      sqlOptions.temporaryDirectory = core.path
      sqlOptions.hasState = core.replicated?.keepsState ?? true
      sqlOptions.cluster = String(core.log.superblock.cluster.high, radix: 16)
      if sqlOptions.hasState {
        sqlOptions.backup = { [core] () throws(SQLError) in try BackupSource.begin(core) }
      }
      do throws(SQLError) {
        let sql = try SQLDatabase(manager: core.manager, options: sqlOptions)
        // In a cluster the leader does this.
        if core.replicated == nil, core.refusal == nil, !options.isReadOnly { sql.removeLeftTemporaries() }
        shared.sql = sql
        link.sql = sql
        return sql
      } catch { throw DatabaseError(error) }
    }
  }

  /// How long durable writes to the log took.
  package var logWriteTimes: DurationHistogram { core.log.writeTimes }

  /// The id of this database's history, which strangers do not know.
  package var identityBytes: [UInt8] {
    let identity = core.log.superblock.cluster
    return [identity.high, identity.low].flatMap { word in
      (0..<8).map { UInt8(truncatingIfNeeded: word >> UInt64(8 * $0)) }
    }
  }

  /// The same for the server, which makes sessions of its own.
  package func sqlDatabase() throws(DatabaseError) -> SQLDatabase { try openSQL() }

  /// A session from those that wait, or a new one.
  func takeSession() throws(DatabaseError) -> Session {
    if let session = shared.withLock({ $0.sessions.popLast() }) { return session.session }
    return try makeSession(of: nil)
  }

  func giveBack(_ session: Session) {
    // Temporary tables end with the work that made them.
    if session.hasTemporaryObjects { return session.close() }
    session.sql.stopListening()
    session.sql.stopFollowing()
    shared.withLock { shared in
      if shared.sessions.count < 64 { shared.sessions.append(IdleSession(session: session)) }
    }
  }

  // MARK: Keys and values

  /// The newest committed value of `key`, or nil. About a microsecond where it is in memory.
  public func get(_ key: [UInt8]) throws -> [UInt8]? {
    try withValue(of: key) { value in unsafe value.withUnsafeBytes { unsafe Array($0) } }
  }

  /// Calls `body` with the newest committed value of `key`, which is lent where it lies: like `get`, without a copy.
  ///
  /// - Returns: what `body` returns; nil, without a call, where there is no such key.
  @inlinable
  public func withValue<R>(of key: [UInt8], _ body: (RawSpan) throws -> R) throws -> R? {
    var result: R?
    try lendValue(of: key) { result = try body($0) }
    return result
  }

  /// Without a type parameter, which would be looked up at run time for every read.
  @usableFromInline
  func lendValue(of key: [UInt8], _ body: (RawSpan) throws -> Void) throws {
    let isKnown = unsafe try withUserKey(key) { key in
      unsafe try Unmanaged.passUnretained(core.manager).withUncounted { manager in
        unsafe try manager.readAlone(key) { unsafe try body($0.bytes) }
      }
    }
    guard !isKnown, let value = try transaction(isReadOnly: true, { try $0.get(key) }) else { return }
    unsafe try value.withUnsafeBytes { unsafe try body($0.bytes) }
  }

  /// Writes `value` under `key`, durably, in a transaction of its own.
  public func put(_ key: [UInt8], _ value: [UInt8]) throws {
    try transaction { transaction in try transaction.put(key, value) }
  }

  /// Removes `key`, durably, in a transaction of its own.
  public func delete(_ key: [UInt8]) throws {
    try transaction { transaction in try transaction.delete(key) }
  }

  // MARK: Maintenance

  /// Moves everything committed into tables, so that opening the database replays nothing. Takes as long as writing the
  /// memtable: at most `DatabaseOptions.memtableSizeBytes`.
  public func flush() throws { try maintained { () throws(StorageError) in try core.engine.flush() } }

  /// Flushes, and merges all tables: what was deleted or overwritten gives its space back. O(database).
  public func compact() throws { try maintained { () throws(StorageError) in try core.engine.compact() } }

  private func maintained(_ body: () throws(StorageError) -> Void) throws(DatabaseError) {
    do throws(StorageError) { try body() } catch { throw DatabaseError(TransactionError.storage(error)) }
  }

  // MARK: Observation

  /// The last failures that were due to other transactions, newest last, each with who, where and why.
  public var recentConflicts: [DatabaseError] { core.manager.recentConflicts.map { DatabaseError($0.error) } }

  /// Every row lock that is held or waited for: transaction, key, strength, granted or not. O(locks).
  public var locks: [[String]] {
    core.manager.locks().map {
      ["\($0.transaction)", "\($0.keys)", "\($0.strength)", $0.isGranted ? "granted" : "waits"]
    }
  }

  /// How long the sequencer was kept by certifying serializable transactions, in nanoseconds: a sample of the last ones.
  package var certificationNanoseconds: [Int] { core.manager.certificationNanoseconds.map { Int($0) } }

  /// Counts since the database was opened.
  public var statistics: DatabaseStatistics {
    let transactions = core.manager.statistics
    let engine = core.engine.statistics
    var statistics = DatabaseStatistics()
    statistics.logBytesWritten = core.log.framesSizeBytes
    statistics.commits = transactions.committed
    statistics.readOnlyCommits = transactions.committedReadOnly
    statistics.rollbacks = transactions.rolledBack
    statistics.serializationFailures =
      transactions.concurrentUpdateFailures + transactions.cycleFailures + transactions.undecidedFailures
    statistics.deadlocks = transactions.deadlocks
    statistics.lockWaits = transactions.lockWaits
    statistics.flushes = engine.flushes
    statistics.compactions = engine.compaction.merges
    statistics.tableBytes = engine.tableSizeBytesPerLevel.reduce(0, +)
    statistics.compactionBytesWritten = engine.compaction.writtenSizeBytes
    return statistics
  }
}

/// Whether work that failed is run again.
struct Attempts {
  let limit: Int
  /// How often it was run again.
  private(set) var count = 0
  private var failure: DatabaseError?

  init(limit: Int) { self.limit = limit }

  /// Returns where the work is to be run again; throws what its caller is to be told where it is not.
  mutating func note(_ error: DatabaseError) throws(DatabaseError) {
    // That nobody leads says less than why the work had to be run again.
    if let failure, error.isWithoutLeadership { throw failure }
    guard error.isRetryable && count < limit else { throw error }
    failure = error
    count += 1
  }
}

/// What a database has done since it was opened.
public struct DatabaseStatistics: Hashable, Sendable {
  /// Bytes written to the log, padding and control records included.
  public var logBytesWritten: UInt64 = 0
  /// Transactions that committed writes.
  public var commits: UInt64 = 0
  /// Transactions that committed without writing.
  public var readOnlyCommits: UInt64 = 0
  /// Transactions that were rolled back.
  public var rollbacks: UInt64 = 0
  /// Transactions that failed with 40001.
  public var serializationFailures: UInt64 = 0
  /// Transactions that failed with 40P01.
  public var deadlocks: UInt64 = 0
  /// How often a transaction waited for a lock.
  public var lockWaits: UInt64 = 0
  /// Memtables that were written to tables.
  public var flushes = 0
  /// Merges of tables.
  public var compactions = 0
  /// Bytes in tables now.
  public var tableBytes: UInt64 = 0
  /// Bytes that merges wrote.
  public var compactionBytesWritten: UInt64 = 0
}

extension IsolationLevel {
  var inner: Transactions.IsolationLevel {
    switch self {
    case .readCommitted: .readCommitted
    case .repeatableRead: .repeatableRead
    case .serializable: .serializable
    }
  }
}
