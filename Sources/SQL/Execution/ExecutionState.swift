internal import Encoding
internal import Glibc
internal import Platform
internal import Syntax
internal import Transactions
internal import Values

/// The time since some fixed moment, in nanoseconds.
func monotonicNanoseconds() -> Int64 {
  var time = timespec()
  _ = unsafe clock_gettime(CLOCK_MONOTONIC, &time)
  return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
}

/// Which operators have a clock and counters around them.
enum Measuring {
  case none
  /// Those without very many rows, of which a clock around each would take longer than reading it: where nobody has asked.
  case some
  /// EXPLAIN ANALYZE.
  case all
}

/// What a statement needs of its session and database while it runs.
protocol StatementServices: AnyObject {
  /// Names the session: pg_backend_pid().
  var sessionID: UInt64 { get }
  /// The session's sequence of random().
  var random: RandomState { get set }
  var outlines: DocumentOutlines { get }
  var sequences: SequenceStore { get }
  var statistics: StatisticsStore { get }
  /// A table has so many rows more, or fewer, if the transaction commits.
  func rowsChanged(_ storage: ObjectID, by count: Int)
  /// What may be kept in memory by one operator, in bytes.
  var workMemoryBytes: Int { get }
  func rights() throws(SQLError) -> Rights
  func setting(_ name: String) -> String?
  /// Counts the changes of settings.
  var settingsGeneration: UInt64 { get }
  /// What makes a value of another type of what lies in the first slot, as an assignment does.
  func cast(_ from: SQLType, _ to: SQLType) throws(SQLError) -> CompiledExpression
  /// set_config(): returns the new value.
  func setSetting(_ name: String, _ value: String, local: Bool) throws(SQLError) -> String
  /// For a function, which may be called for every row: without the lists of what the session has.
  func systemContext() -> SystemContext
  func reading(of scan: SystemScan) -> SystemReading
  /// What ends the statement.
  var stop: StopSignal { get }
  /// Throws where the statement is to end.
  func checkInterrupt() throws(SQLError)
  /// nextval() and its kin, which remember what the session saw.
  func sequenceCall(_ call: SequenceCall) throws(SQLError) -> Int64?
  /// A part of the key of the row that a cursor stands on, for WHERE CURRENT OF.
  func currentKey(of cursor: String, _ table: ObjectID, _ place: Int, into arena: Arena) throws(SQLError) -> Value
  /// txid_status().
  func transactionStatus(_ number: Int64) throws(SQLError) -> String?
  /// pg_current_snapshot(), as text.
  func numberSnapshot() throws(SQLError) -> String
  func notice(_ notice: SQLNotice)
  /// pg_advisory_…: whether the lock was taken, or given back.
  func advisory(_ call: AdvisoryCall) throws(SQLError) -> Bool
  /// synod_acquire_lease(), synod_acquire_place().
  func acquireLease(_ wish: LeaseWish) throws(SQLError) -> Fence?
  /// What is done with leases beside that.
  func lease(_ call: LeaseCall) throws(SQLError) -> Int64?
  /// pg_export_snapshot().
  func exportSnapshot() throws(SQLError) -> String
  /// synod_send() and its kin.
  func topic(_ name: String, _ call: TopicCall) throws(SQLError)
  func receive(
    _ name: String, _ consumer: String, count: Int64, holding: Int64, waiting: Int64
  ) throws(SQLError) -> TopicStore.Received?
  func extendBatch(_ name: String, _ consumer: String, _ batch: Int64, by time: Int64) throws(SQLError) -> Bool
  func messages(_ name: String, after version: Int64) throws(SQLError) -> TopicMessages
  func topicScript(_ name: String) throws(SQLError) -> TopicScript
  func lockEtcdKeys(from first: Value, to end: Value, isExclusive: Bool) throws(SQLError)
  /// pg_notify().
  func notify(_ channel: String, _ payload: String) throws(SQLError)
  /// What the session listens to.
  var listeningChannels: [String] { get }
  func recallListening(_ names: String, after version: Int64)
  /// Who listens on this node.
  var notificationHub: NotificationHub { get }
  /// lo_create() and its kin.
  var largeObjects: LargeObjects { get }
  func forgetFigures(role: UInt32, statement: Int64) throws(SQLError)
  /// What sessions share: slots, and the changes.
  var database: SQLDatabase { get }
  /// The session reads on from there: what follows is kept until it ends.
  func keepChanges(after version: Version)
  /// pg_sleep().
  func sleep(microseconds: Int64) throws(SQLError)
  /// What writes the rows of a table; kept between statements while the table does not change.
  func writer(_ table: TableDescriptor) throws(SQLError) -> TableWriter
  /// The tables in which the rows of `table` lie; nil if that is the table alone.
  func members(of table: TableDescriptor) throws(SQLError) -> TableMembers?
  /// How the rows of those tables are read, by where they are stored.
  func shapes(of table: TableDescriptor) throws(SQLError) -> [UInt32: RowShape]
  /// While a foreign key's action runs, the events of the statement that has brought it about.
  func eventsOfActions() -> StatementEvents?
  /// Runs the checks that waited for the end of the statement, and keeps the deferred ones for the commit.
  func check(_ pending: CheckQueue, _ transaction: Transaction) throws(SQLError)
  /// In the middle of a statement: drops those that need not wait, if it `mayDrop` any, and moves many to a file.
  func shorten(_ pending: PendingChecks, mayDrop: Bool, _ transaction: Transaction) throws(SQLError)
  /// Calls a function of the user's: types of the arguments where the function is polymorphic.
  func rows(of routine: Routine, _ types: [SQLType], _ arguments: Arguments) throws(SQLError) -> KeptRows
  func hasTriggers(_ table: TableDescriptor) throws(SQLError) -> Bool
  /// The active triggers of a table.
  func triggers(_ table: TableDescriptor) throws(SQLError) -> TableTriggers?
  /// Calls a trigger's function, which may change `new`; false if it passes the row over.
  func fire(
    _ entry: TableTriggers.Entry, _ table: TableDescriptor, _ event: TriggerKind, old: ValueBuffer?,
    new: ValueBuffer?, _ transitions: TransitionRows?, into arena: Arena
  ) throws(SQLError) -> Bool
  func transitionRows(_ name: String) -> KeptRows?
  /// How many triggers are being fired, one within the other.
  var triggerDepth: Int { get }
  func keptRows(width: Int) -> KeptRows
  /// A file for rows that do not fit into memory.
  func temporaryFile() throws(SQLError) -> TemporaryFile
  /// synod_backup().
  func beginBackup() throws(SQLError) -> any BackupStream
  /// A read-only transaction at an older version, to the end of the statement.
  func pastTransaction(_ version: UInt64) throws(SQLError) -> Transaction
  /// synod_version_at(): the newest version at a time, in microseconds since 2000.
  func version(at time: Int64) throws(SQLError) -> Int64
}

enum SequenceCall {
  case next(UInt32)
  case current(UInt32)
  case last
  case transactionNumber(assigns: Bool)
  /// What this session is to remember, when it comes from another node.
  case recall(UInt32, Int64)
  case set(UInt32, Int64, isCalled: Bool)
}

/// One statement that runs, or is kept ready to run again: its frame, parameters, subqueries and common tables.
@safe
final class ExecutionState: EvaluationHost {
  let plan: PlannedStatement
  let frame: Frame
  private let frameBuffer: ValueBuffer
  let parameters: ValueBuffer
  /// Whether a part of it locks rows.
  var takesLocks = false
  /// Whether it, or a function of the user's, may write what it reads later: it reads what was before it.
  var isViewed = false
  /// What waits for its end.
  let checks = PendingChecks()
  /// Whether a part of it writes under policies.
  var hasPolicies = false
  private let parameterArena = Arena(initialBytes: 256)
  // Unsafe: the session owns its statements and their states. A checked reference would be counted at every use.
  private unowned(unsafe) let session: SQLSession
  var services: any StatementServices { unsafe session }
  /// For what is asked with every row.
  var uncountedSession: Uncounted<SQLSession> { unsafe Uncounted(session) }
  /// What ends the statement.
  let stop: StopView
  /// Set before every execution.
  @exclusivity(unchecked) var transaction: Transaction!
  @exclusivity(unchecked) var base: EvaluationContext
  @safe @exclusivity(unchecked) private(set) var subplans: [SubplanRunner] = []
  @safe @exclusivity(unchecked) private(set) var commons: [CommonTable] = []
  @safe @exclusivity(unchecked) private var lastRounds: [(recursion: Int, round: LastRound)] = []
  /// Whether a WITH query changes rows.
  @exclusivity(unchecked) private(set) var hasModifyingParts = false
  /// Where parts of the statement change rows: the keys of the rows that were changed. A row is changed by one part, once.
  @exclusivity(unchecked) var touched: KeySet?
  /// The rows of system relations by who reads them, who may be a join or a subquery that begins anew for every row.
  private var systemRows: [ObjectIdentifier: SystemReading] = [:]
  /// Of the rows that were read again under their locks, by the slots of their keys: another scan of the table shows the old ones.
  private(set) var newerVersions: [FrameSlot: [[UInt8]: Version]] = [:]
  var steady = SteadySources()
  var alarm: EffortAlarm?
  /// Executions so far: tells operators that are opened again whether it is the same one.
  @exclusivity(unchecked) private(set) var generation = 0
  private var sampling: (generation: Int, seed: UInt64)?
  /// The session's settings that `base` was made of.
  @exclusivity(unchecked) private(set) var settingsGeneration = UInt64.max
  let measuring: Measuring
  var isInstrumented: Bool { measuring != .none }

  init(
    _ plan: PlannedStatement, services: SQLSession, measuring: Measuring = .none
  ) throws(SQLError) {
    self.plan = plan
    unsafe session = services
    stop = services.stop.view
    self.measuring = measuring
    frameBuffer = ValueBuffer(plan.slotTypes.count)
    frame = frameBuffer.frame
    parameters = ValueBuffer(plan.parameterTypes.count)
    unsafe base = EvaluationContext(arena: Arena(initialBytes: 64))
    unsafe base.host = self
    unsafe base.stop = stop
    unsafe base.setParameters(parameters.pointer, count: parameters.count)
  }

  /// Makes the subqueries and common tables ready; the transaction is set by then.
  func prepare() throws(SQLError) {
    for subquery in plan.subqueries { subplans.append(try SubplanRunner(subquery, self)) }
    for table in plan.commonTables { commons.append(try CommonTable(table, self)) }
    unsafe hasModifyingParts = commons.contains { $0.isModification }
  }

  /// What TABLESAMPLE chooses rows by where no seed is given: another number in each execution.
  var sampleSeed: UInt64 {
    let execution = unsafe generation
    if let known = sampling, known.generation == execution { return known.seed }
    let seed = services.random.next()
    sampling = (execution, seed)
    return seed
  }

  /// Takes the values of the parameters as they lie; they stay there until the execution is over.
  func lend(_ values: ValueBuffer) {
    for index in 0..<min(values.count, parameters.count) { parameters[index] = values[index] }
  }

  /// Makes ready for an execution in the session's transaction.
  func begin(_ session: SQLSession, _ values: [Datum]) {
    unsafe transaction = session.transaction!
    unsafe generation &+= 1
    parameterArena.reset()
    for index in 0..<min(values.count, parameters.count) {
      parameters[index] = values[index].value(in: parameterArena)
    }
    if unsafe settingsGeneration != session.settings.generation {
      unsafe settingsGeneration = session.settings.generation
      unsafe base.format = session.textFormat
      unsafe base.user = session.user
      unsafe base.database = session.database.options.name
    }
    unsafe base.format.now = session.transactionStart
    unsafe base.statementTime = session.statementStart
    for subplan in subplans { subplan.forget() }
    for common in commons { common.forget() }
    for place in lastRounds.indices { lastRounds[place].round.rows = nil }
    if unsafe hasModifyingParts { unsafe touched?.removeAll() }
  }

  /// Whether `begin` would change nothing, in a state that has neither parameters nor parts.
  func isBegun(_ session: SQLSession) -> Bool {
    unsafe transaction === session.transaction && settingsGeneration == session.settings.generation
      && base.format.now == session.transactionStart && base.statementTime == session.statementStart
  }

  /// What the operators of one recursion share.
  func lastRound(of recursion: Int) -> LastRound {
    if let known = lastRounds.first(where: { $0.recursion == recursion }) { return known.round }
    let round = LastRound()
    lastRounds.append((recursion, round))
    return round
  }

  /// - Parameter spare: those of an earlier execution, as wide.
  func makeKeptRows(width: Int, reusing spare: KeptRows? = nil) -> KeptRows {
    if let spare, spare.limitBytes == services.workMemoryBytes {
      spare.removeAll()
      return spare
    }
    return KeptRows(width: width, limitBytes: services.workMemoryBytes) {
      [unowned self] () throws(SQLError) in try services.temporaryFile()
    }
  }

  /// Gives back what the execution kept.
  func end() {
    if !steady.isEmpty { for source in steady.takeAll() { source.close() } }
    for subplan in subplans { subplan.close() }
    for common in commons { common.end() }
    if !systemRows.isEmpty { systemRows = [:] }
    if !newerVersions.isEmpty { newerVersions = [:] }
    if !checks.queue.isEmpty { _ = checks.take() }
    checks.queue.events = nil
  }

  /// A locked row as it is now, which takes the place of the one whose key is in `slot`; until the next call on the transaction.
  func latestRow(_ key: Bytes, for slot: FrameSlot) throws(SQLError) -> UnsafeRawBufferPointer? {
    unsafe try sqlErrors { () throws(TransactionError) in
      // First the version: under a lock for key share the row may change again, and must not seem newer than it is.
      if plan.readsRowVersions, let version = unsafe try transaction.newerVersion(of: key.buffer) {
        newerVersions[slot, default: [:]][key.array] = version
      }
      return unsafe try transaction.getLatest(key.buffer)
    }
  }

  func reading(of scan: SystemScan, for source: RowSource) -> SystemReading {
    // A sequence is read as it is now, the others as when the statement first looked.
    let relation = scan.relation
    guard relation.schema == .systemSchema || relation.schema == .informationSchema else {
      return services.reading(of: scan)
    }
    if let known = systemRows[ObjectIdentifier(source)], known.relation === relation { return known }
    let reading = services.reading(of: scan)
    systemRows[ObjectIdentifier(source)] = reading
    return reading
  }

  /// A base for operators that run inside the evaluation of an expression (subqueries, common tables): their expressions'
  /// registers must not lie over those of the expression that is being evaluated.
  func nestedBase() -> EvaluationContext {
    var nested = EvaluationContext(arena: Arena(initialBytes: 64), format: unsafe base.format)
    unsafe nested.host = self
    nested.stop = stop
    unsafe nested.setParameters(parameters.pointer, count: parameters.count)
    return nested
  }

  /// Runs `body`, whose operators take `nested` for their base.
  func building<R>(
    over nested: EvaluationContext, _ body: () throws(SQLError) -> R
  ) throws(SQLError) -> R {
    let own = unsafe base
    unsafe base = nested
    defer { unsafe base = own }
    return try body()
  }

  /// A context with an arena of its own, for one operator.
  func context(_ arena: Arena) -> EvaluationContext {
    var context = unsafe base
    context.arena = arena
    return context
  }

  func pastTransaction(_ version: UInt64) throws(SQLError) -> Transaction {
    try services.pastTransaction(version)
  }

  /// Puts a clock and counters around a source.
  func instrument(_ source: RowSource, _ node: PlanNode) -> RowSource {
    let wrapped = InstrumentedSource(self, source)
    if instruments[node.identity] == nil { instruments[node.identity] = wrapped }
    return wrapped
  }
  /// By the identities of their nodes.
  private(set) var instruments: [Int: InstrumentedSource] = [:]

  // MARK: EvaluationHost

  var random: RandomState {
    get { services.random }
    set { services.random = newValue }
  }

  var outlines: DocumentOutlines { services.outlines }

  func subplan(_ id: Int, _ arguments: Arguments, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    unsafe try Uncounted(subplans[id]).use { (runner) throws(SQLError) in try runner.value(arguments, &context) }
  }
  func checkInterrupt() throws(SQLError) { try services.checkInterrupt() }
  func setting(_ name: String) -> String? { services.setting(name) }
  func set(_ name: String, to value: String) throws(SQLError) {
    _ = try services.setSetting(name, value, local: false)
  }
  func forgetFigures(role: UInt32, statement: Int64) throws(SQLError) {
    try services.forgetFigures(role: role, statement: statement)
  }
  func notice(_ message: String) {
    services.notice(SQLNotice(.notice, SQLError(SQLState(rawValue: "00000"), message)))
  }
}

/// An operator that runs: pulled for one row at a time, which it leaves in the frame.
///
/// `open` may be called again at any time and starts over; slots that the operator reads of others are as they are then.
class RowSource {
  // Unsafe: operators are kept by the runner that keeps the state, or by the state itself, and end with it.
  private unowned(unsafe) let owningState: ExecutionState
  final var state: ExecutionState { unsafe owningState }
  let frame: Frame
  private final let stop: StopView
  @exclusivity(unchecked) private final var rowsToLook = RowSource.rowsBetweenLooks
  private static let rowsBetweenLooks: Int32 = 64

  init(_ state: ExecutionState) {
    unsafe owningState = state
    frame = state.frame
    stop = state.stop
  }

  /// A row was looked at: throws, once in some rows, where the statement is to end. Called by whatever goes over rows that
  /// are there already, and by whatever may take many rows of its inputs for one of its own.
  ///
  /// Another plan may run meanwhile (`EffortAlarm`): what `Transaction.get` has lent does not outlast the call.
  ///
  /// - Parameter rows: as how many it counts.
  @inline(__always)
  final func tick(_ rows: Int32 = 1) throws(SQLError) {
    unsafe rowsToLook &-= rows
    if unsafe rowsToLook < 0 { try look() }
  }

  @inline(never)
  private final func look() throws(SQLError) {
    let rows = unsafe Double(RowSource.rowsBetweenLooks) - Double(rowsToLook)
    unsafe rowsToLook = RowSource.rowsBetweenLooks
    unsafe try state.uncountedSession.checkInterrupt()
    try state.alarm?.add(rows)
  }

  func open() throws(SQLError) { fatalError("abstract") }
  /// Moves to the next row; false at the end.
  func next() throws(SQLError) -> Bool { fatalError("abstract") }
  /// Passes over rows that nobody looks at; returns how many there were.
  func skip(_ count: Int64) throws(SQLError) -> Int64 {
    var passed: Int64 = 0
    while passed < count, try next() { passed += 1 }
    return passed
  }
  /// After its end: whether it had no row, and will have none until it is renewed.
  var staysEmpty: Bool { false }
  /// Before `open`: no more than so many rows will be taken or passed over.
  func limit(to rows: Int) {}
  /// What it keeps from one `open` to the next is no longer true: the row around is another one.
  func renew() {}
  /// Lets go of cursors and memory. The source can be opened again.
  func close() {}
  /// Whether `countRows` can tell the number of rows without looking at them.
  var isCountable: Bool { false }
  /// The number of rows that are left of a source that is countable.
  func countRows() throws(SQLError) -> Int { fatalError("not countable") }
  /// What EXPLAIN ANALYZE tells of the last execution beside rows and times.
  var told: [String] { [] }
}

extension Uncounted<RowSource> {
  @inline(__always)
  func next() throws(SQLError) -> Bool { unsafe try use { (source) throws(SQLError) in try source.next() } }
}

extension Uncounted<SQLSession> {
  @inline(__always)
  func checkInterrupt() throws(SQLError) {
    unsafe try use { (session) throws(SQLError) in try session.checkInterrupt() }
  }
}

/// A source that evaluates expressions: it has an arena, whose values last until its next row.
class EvaluatingSource: RowSource {
  let arena = Arena(initialBytes: 512)
  /// Set where the source is used apart from its statement: keeps the state alive.
  var owner: ExecutionState?
  @exclusivity(unchecked) final var context: EvaluationContext
  @exclusivity(unchecked) private var generation = -1
  @exclusivity(unchecked) private var settingsGeneration = UInt64.max
  /// How often it was opened in this execution.
  @exclusivity(unchecked) private var openings = 0
  final var isFirstOpening: Bool { unsafe openings < 2 }

  override init(_ state: ExecutionState) {
    unsafe context = state.context(arena)
    super.init(state)
  }

  /// Lets go of an input that has given its last row. Where the source is opened time and again, for each row around it, the
  /// input's cursors go on from where they are.
  final func finish(_ input: RowSource) { if isFirstOpening { input.close() } }

  /// Takes over the settings of a new execution.
  @inline(__always)
  final func refresh() {
    unsafe openings &+= 1
    if unsafe generation != state.generation {
      unsafe openings = 1
      unsafe generation = unsafe state.generation
      if unsafe settingsGeneration != state.settingsGeneration {
        unsafe settingsGeneration = state.settingsGeneration
        unsafe context.format = unsafe state.base.format
        unsafe context.user = unsafe state.base.user
        unsafe context.database = unsafe state.base.database
      }
      unsafe context.format.now = unsafe state.base.format.now
      unsafe context.statementTime = unsafe state.base.statementTime
    }
  }
}
