package import Syntax
internal import Transactions
package import Values

/// Runs planned statements that read or change rows, and gives their rows to a sink.
@safe
final class StatementRunner {
  let plan: PlannedStatement
  let state: ExecutionState
  private enum Body {
    case query(RowSource)
    case modification(ModificationRunner)
  }
  private let body: Body
  private let outputs: [CompiledExpression]
  /// Where the columns of a row lie in the frame, if they are nothing but that.
  private let slots: [FrameSlot]?
  /// The row that `next` came to.
  let output: ValueBuffer
  private let evaluator: EvaluatingSource
  let columns: [ColumnDescription]
  private(set) lazy var heading = (names: columns.map(\.name), types: columns.map(\.type))
  let returnsRows: Bool
  /// The tables whose rows it changes or locks.
  let lockedTables: [TableLock]
  /// Whether it takes locks of rows, so that it can meet a conflict.
  var mayMeetConflicts: Bool { state.takesLocks }
  /// Whether a run is under way: a cached runner that is busy is not used again.
  private(set) var isBusy = false
  /// Nil where its plan is good for all values of its parameters.
  @safe @exclusivity(unchecked) var replanning: Replanning?
  /// Nil where none of those values stands out.
  let variants: PlanVariants?
  /// Once a plan for values has been better.
  var kindPlans: KindPlans?
  var servesAllValues: Bool { replanning == nil && variants == nil }
  /// Set where its plan has a `Hope`.
  var origin: PlanOrigin?
  /// A second plan has answered while its operators were in the middle of their work: its plan gets new ones.
  var wasCutOff = false
  /// Where it measures: the one that was tried last.
  var secondPlan: (runner: StatementRunner, binder: Binder)?
  /// Who has it open, from `open` to `close`, or to the session's end. A weak reference would slow down every other.
  unowned(unsafe) var reader: SQLSession?
  /// Of a suspended query that calls stable functions, until that is closed.
  unowned(unsafe) var stream: RowStream?

  init(
    _ plan: PlannedStatement, _ session: SQLSession, locking lockedTables: [TableLock] = [],
    measuring: Measuring = .none
  ) throws(SQLError) {
    try session.checkPopulated(plan.relations)
    self.plan = plan
    self.lockedTables = lockedTables
    replanning = Replanning(plan)
    variants = try PlanVariants(plan)
    returnsRows = plan.returnsRows
    state = try ExecutionState(plan, services: session, measuring: measuring)
    unsafe state.transaction = session.transaction
    state.isViewed = plan.routineVolatility != .immutable || plan.readsWhatItWrites
    try state.prepare()
    switch plan.body {
    case .query(let node):
      body = .query(try SourceBuilder(state).build(node))
      let outputs = try state.compile(plan.columns.map(\.expression), rows: node.rows)
      let slots = outputs.compactMap(\.column)
      self.slots = slots.count == outputs.count ? slots : nil
      self.outputs = outputs
    case .modification(let modification):
      body = .modification(try ModificationRunner(modification, state))
      outputs = []
      slots = nil
    }
    output = ValueBuffer(outputs.count)
    evaluator = EvaluatingSource(state)
    columns = plan.columns.map(\.description)
  }

  /// The same plan with new operators.
  func renewed(for session: SQLSession) throws(SQLError) -> StatementRunner {
    let fresh = try StatementRunner(plan, session, locking: lockedTables)
    fresh.origin = origin
    return fresh
  }

  private func begin(_ session: SQLSession, _ parameters: [Datum], _ lent: ValueBuffer?) throws(SQLError) {
    state.begin(session, parameters)
    if let lent { state.lend(lent) }
    evaluator.refresh()
    // With its snapshot the transaction forgot what was cancelled before. A request may have come meanwhile, and the first
    // thing that the statement does may be to wait for a row.
    try state.stop.check()
  }

  /// Runs to the end; returns the command tag. `row` gets every row. The variables of a function are lent as parameters.
  ///
  /// - Parameter limit: a query that changes no rows ends behind so many.
  func run(
    _ session: SQLSession, _ parameters: [Datum], lending lent: ValueBuffer? = nil, atMost limit: Int = .max,
    _ row: (UnsafeBufferPointer<Value>) throws(SQLError) -> Void
  ) throws(SQLError) -> String {
    guard let hope = plan.hope, let origin, origin.mayPlanAgain(session) else {
      return unsafe try runAlone(session, parameters, lending: lent, atMost: limit, row)
    }
    return unsafe try PlanRace(self, session, origin, hope, atMost: limit).run(parameters, lending: lent, row)
  }

  /// The same by its own plan, however long that takes.
  func runAlone(
    _ session: SQLSession, _ parameters: [Datum], lending lent: ValueBuffer?, atMost limit: Int,
    _ row: (UnsafeBufferPointer<Value>) throws(SQLError) -> Void
  ) throws(SQLError) -> String {
    isBusy = true
    session.runners.append(self)
    defer {
      isBusy = false
      session.forget(self)
      state.end()
    }
    try begin(session, parameters, lent)
    // All parts of a statement with INSERT, UPDATE or DELETE in WITH read what was before the statement; what the others
    // did they know from their RETURNING alone.
    let viewer: Transaction? = unsafe state.hasModifyingParts || state.isViewed ? state.transaction : nil
    var outerView: UInt64?
    if let viewer { outerView = try sqlErrors { () throws(TransactionError) in try viewer.beginView() } }
    defer { viewer?.endView(to: outerView) }
    switch body {
    case .query(let source):
      var count = 0
      do throws(SQLError) {
        try source.open()
        while unsafe count < limit || state.hasModifyingParts, try next(source) {
          count += 1
          try unsafe row(output.buffer)
        }
        try finishCommonTables()
      } catch {
        source.close()
        throw error
      }
      source.close()
      try runChecks()
      return CommandTag.select(count)
    case .modification(let runner):
      let count = unsafe try runner.run(row)
      try finishCommonTables()
      try runChecks()
      switch plan.body {
      case .modification(let modification):
        switch modification.bound.kind {
        case .insert: return CommandTag.insert(count)
        case .update: return CommandTag.update(count)
        case .delete: return CommandTag.delete(count)
        case .merge: return "MERGE \(count)"
        }
      default: return ""
      }
    }
  }

  // MARK: A row at a time

  private lazy var readsOlderVersions = plan.readsOlderVersions

  /// Whether other statements may come between its rows: it writes nothing, and reads no older version, which is kept for the
  /// statement alone. From repeatable read on one that locks may have to run again.
  func canBeSuspended(in transaction: Transaction?) -> Bool {
    guard let transaction, !modifies, plan.routineVolatility != .volatile, !readsOlderVersions else { return false }
    return !state.takesLocks || !state.isViewed && transaction.isolation == .readCommitted && !transaction.isReadOnly
  }

  /// Whether it changes rows, itself or in WITH.
  var modifies: Bool {
    guard case .query = body else { return true }
    return state.commons.contains { $0.isModification }
  }

  /// Begins; `close` must follow, also where this throws.
  func open(_ session: SQLSession, _ parameters: [Datum]) throws(SQLError) {
    guard case .query(let source) = body else { preconditionFailure("only queries are suspended") }
    isBusy = true
    unsafe reader = session
    session.runners.append(self)
    try begin(session, parameters, nil)
    try source.open()
  }

  /// Moves to the next row, which `output` has then; false at the end.
  func next() throws(SQLError) -> Bool {
    guard case .query(let source) = body else { return false }
    return try next(source)
  }

  func close() {
    guard case .query(let source) = body else { return }
    source.close()
    state.end()
    isBusy = false
    unsafe reader?.forget(self)
    unsafe reader = nil
  }

  @inline(__always)
  private func next(_ source: RowSource) throws(SQLError) -> Bool {
    guard try source.next() else { return false }
    if let slots {
      let frame = state.frame
      for index in slots.indices { output[index] = frame[slots[index]] }
      return true
    }
    evaluator.arena.reset()
    unsafe try outputs.evaluate(state.frame, &evaluator.context, into: output)
    return true
  }

  /// Foreign keys and AFTER triggers see what all parts have done.
  @inline(__always)
  private func runChecks() throws(SQLError) {
    guard !state.checks.queue.isEmpty, let transaction = unsafe state.transaction else { return }
    let checks = state.checks.take()
    do throws(SQLError) {
      try transaction.outsideView { () throws(SQLError) in try state.services.check(checks, transaction) }
    } catch { throw state.hasPolicies ? error.withoutRows : error }
  }

  /// Data-modifying common tables run even if nobody reads them.
  private func finishCommonTables() throws(SQLError) {
    for table in state.commons where table.isModification { try table.complete() }
  }
}

/// Command tags; making a string of a number costs more than reading a row, so the common ones are there already.
enum CommandTag {
  static func select(_ count: Int) -> String {
    switch count {
    case 0: "SELECT 0"
    case 1: "SELECT 1"
    default: "SELECT \(count)"
    }
  }
  static func insert(_ count: Int) -> String { count == 1 ? "INSERT 0 1" : "INSERT 0 \(count)" }
  static func update(_ count: Int) -> String { count == 1 ? "UPDATE 1" : "UPDATE \(count)" }
  static func delete(_ count: Int) -> String { count == 1 ? "DELETE 1" : "DELETE \(count)" }
}

/// A statement that was parsed, and planned as far as its catalog is known.
package final class PreparedStatement {
  package internal(set) var text: String
  /// Nil for an empty query string.
  package let statement: Syntax.Statement?
  let position: Int
  /// The types of the parameters: those given, then what the statement tells.
  package fileprivate(set) var parameterTypes: [SQLType]
  let givenTypes: [SQLType]
  /// Values are read as `parameterTypes` before it is planned again, so those stay, whatever becomes of its tables.
  var areTypesFixed = false
  /// What its types were inferred from, and whether it has met another catalog or path since.
  var inference: (catalogSerial: UInt64, searchPath: [String])?
  package internal(set) var hasOldTypes = false
  /// Whether who runs it can read its values again, and whether the error on its way out only asks for that.
  var stopsAtOldTypes = false
  var hasStopped = false
  var bindingTypes: [SQLType] { areTypesFixed ? parameterTypes : givenTypes }
  /// FETCH and EXECUTE have the columns of what their name stands for at the time.
  var borrowsColumns = false
  /// The columns of the rows; nil if there are none.
  package fileprivate(set) var columns: [ColumnDescription]?
  var runner: StatementRunner?
  var catalogSerial: UInt64 = .max
  var searchPath: [String] = []
  /// Whose rights were checked when it was planned.
  var user = ""
  var appliesPolicies = true
  /// Made by the system itself: nobody's rights are asked.
  var isInternal = false
  /// A new plan must give the same columns.
  var isResultFixed = false
  /// Made by PREPARE, rather than by a message of the protocol.
  var isFromSQL = false
  /// Sent as a simple query: no values come with it.
  var isSimple = false
  /// Made by a client's Parse; whether under a name, and whether that name still stands for it.
  var isFromParse = false
  var hasName = false
  var isHeld = false
  /// Whether a backslash began an escape when it was parsed.
  var escapesStrings = false
  /// How often a Parse of the same text has given it other columns.
  var columnChanges = 0
  /// How often one of Parse has run by the plan of its pattern.
  var sharedRuns = 0
  /// Of a client's statement or EXECUTE: what it has in common with others, and their plan if it last ran by that (SharedPlans.swift).
  var pattern: StatementPattern?
  var shared: SharedPlans.Plan?
  /// Of CALL: its procedure and arguments.
  var call: KeptCall?
  /// Of a cursor's query: what `updatable` last made of it.
  var withKey: (statement: PreparedStatement, target: Cursor.Target)?
  /// Of a pattern: it is not planned for more partitions of a table.
  var mostMembers = Int.max
  /// `Binder.fittedParameters` of its last plan.
  var fittedParameters: [(number: Int, type: SQLType)] = []
  var rowsRead = RowsRead.all
  /// Of EXECUTE in a function, until it is planned: what it may be kept under.
  var dynamicKey: RepeatedStatements.Key?
  /// The variables and the transition tables of the function whose statement it is.
  var variables: VariableNames?
  var transitions: [String: SetFunction] = [:]
  /// Whether its plan has a constant that may be another one tomorrow.
  var mayPass = false
  var namesTime = false
  var mayHaveTimes = false
  /// `Settings.meaning` when it was planned.
  var plannedSettings = UInt64.max
  /// What tables were like then: their marks, and the count of changes for which those were last found to be the same.
  var tableMarks: [ObjectID: UInt64] = [:]
  var plannedSizes = UInt64.max
  /// The session's settings for which the search path was last found to be the same.
  var settingsGeneration: UInt64 = .max
  /// `SlowStatements.awaitings` when it was last found not to be one that is to be measured.
  var unawaitedAt: UInt64 = 0
  var prepareTime: Int64
  /// By which its runs are counted together.
  private(set) lazy var shape = StatementShape(text)
  /// Whether BEGIN was written START TRANSACTION.
  private(set) lazy var isStart = text.drop { $0.isWhitespace }.prefix(5).lowercased() == "start"

  init(text: String, statement: Syntax.Statement?, position: Int, parameterTypes: [SQLType]) {
    self.text = text
    self.statement = statement
    self.position = position
    self.parameterTypes = parameterTypes
    givenTypes = parameterTypes
    prepareTime = EvaluationContext.clock()
  }

  /// A statement within this one, or in its place: with the same parameters and variables.
  func part(_ statement: Syntax.Statement) -> PreparedStatement {
    let part = PreparedStatement(text: text, statement: statement, position: position, parameterTypes: parameterTypes)
    (part.variables, part.transitions, part.isSimple) = (variables, transitions, isSimple)
    part.rowsRead = rowsRead
    return part
  }

  func hasColumns(_ others: [ColumnDescription]?) -> Bool {
    guard let columns, let others else { return columns == nil && others == nil }
    return columns.elementsEqual(others) { $0.name == $1.name && $0.type == $1.type }
  }

  func describe(parameterTypes: [SQLType], columns: [ColumnDescription]?) {
    self.parameterTypes = parameterTypes
    self.columns = columns
  }
}

/// A prepared statement with its parameters, ready to run; when it runs with a row limit, the rows that are left. Or the
/// rows of a cursor of DECLARE, which drivers describe and read like a portal.
package final class Portal {
  package let statement: PreparedStatement
  let parameters: [Datum]
  let parameterTypes: [SQLType]
  private let columnChanges: Int
  var rows: CursorRows?
  /// Those of `rows`: its statement may get others.
  var rowColumns: [ColumnDescription]?
  var position = 0
  /// How many savepoints there were when it was bound, then when the rows began.
  var depth = 0
  /// Of FETCH and EXECUTE: the types of the rows when it was bound, by which the client reads them.
  var borrowedTypes: [TypeID]?
  var isRunning = false
  var tag = ""
  package var isComplete = false
  /// The cursor that moves along.
  var cursor: Cursor?
  /// The formats of the results as Bind gave them: none, one for all, or one each; true is binary.
  package var resultFormats: [Bool] = []

  init(_ statement: PreparedStatement, _ parameters: [Datum]) {
    self.statement = statement
    self.parameters = parameters
    (parameterTypes, columnChanges) = (statement.parameterTypes, statement.columnChanges)
  }

  init(_ cursor: Cursor) {
    statement = PreparedStatement(text: cursor.text, statement: cursor.statement, position: 0, parameterTypes: [])
    statement.describe(parameterTypes: [], columns: cursor.columns)
    (parameters, parameterTypes, columnChanges) = ([], [], 0)
    rows = cursor.rows
    tag = "SELECT 0"
    self.cursor = cursor
  }

  /// What the portal's rows look like.
  package var columns: [ColumnDescription]? { rowColumns ?? statement.columns }

  /// Before it begins: its statement's text may have been parsed again.
  func checkTypes() throws(SQLError) {
    guard columnChanges == statement.columnChanges else { throw SQLError.resultTypeChanged }
    guard parameterTypes != statement.parameterTypes else { return }
    throw SQLError(.featureNotSupported, "the types of the portal's parameters have changed", hint: "Bind it again.")
  }
}

/// A cursor of DECLARE.
final class Cursor {
  let name: String
  let statement: Syntax.Statement
  let text: String
  let isScrollable: Bool
  var isHeld: Bool
  var isBinary = false
  /// The open transaction has declared it.
  var isUncommitted = false
  let rows: CursorRows
  /// How many savepoints there were when it was declared.
  var depth = 0
  let columns: [ColumnDescription]
  private(set) lazy var heading = (names: columns.map(\.name), types: columns.map(\.type))
  /// The row that the cursor stands on: 0 is before the first.
  var position = 0
  /// Whose key the rows have behind the columns, if they have one: see CurrentRow.swift.
  var target: Target?
  let created: Int64

  init(
    name: String, statement: Syntax.Statement, text: String, isScrollable: Bool, isHeld: Bool, rows: CursorRows,
    columns: [ColumnDescription]
  ) {
    self.name = name
    self.statement = statement
    self.text = text
    self.isScrollable = isScrollable
    self.isHeld = isHeld
    self.rows = rows
    self.columns = columns
    created = EvaluationContext.clock()
  }
}

extension Cursor {
  /// Moves as FETCH and MOVE say, gives the rows that are passed, and returns how many those are.
  func move(
    _ direction: Syntax.Fetch.Direction, _ give: (ValueBuffer) throws(SQLError) -> Void
  ) throws(SQLError) -> Int {
    switch direction {
    case .forward(let n):
      if let n, n < 0 { return try backward(-n, give) }
      return n == 0 ? try current(give) : try forward(n, give)
    case .backward(let n):
      if let n, n < 0 { return try forward(-n, give) }
      return n == 0 ? try current(give) : try backward(n, give)
    case .absolute(let n):
      guard n < 0 else { return try go(to: n, give) }
      _ = try rows.advance(to: .max)
      return try go(to: max(0, rows.count + 1 + n), give)
    case .relative(let n):
      let (target, isOver) = position.addingReportingOverflow(n)
      return try go(to: isOver ? .max : max(0, target), give)
    }
  }

  private func current(_ give: (ValueBuffer) throws(SQLError) -> Void) throws(SQLError) -> Int {
    guard position >= 1, position <= rows.count, let row = try rows.row(position) else { return 0 }
    try give(row)
    return 1
  }

  private func forward(_ n: Int?, _ give: (ValueBuffer) throws(SQLError) -> Void) throws(SQLError) -> Int {
    var given = 0
    while n.map({ given < $0 }) ?? true {
      guard let row = try rows.row(position + 1) else {
        position = rows.count + 1
        break
      }
      position += 1
      given += 1
      try give(row)
    }
    return given
  }

  private func backward(_ n: Int?, _ give: (ValueBuffer) throws(SQLError) -> Void) throws(SQLError) -> Int {
    guard isScrollable else {
      throw SQLError(
        .objectNotInState, "cursor can only scan forward",
        hint: "Declare it with SCROLL option to enable backward scan.")
    }
    var given = 0
    while n.map({ given < $0 }) ?? true {
      guard position > 1, let row = try rows.row(position - 1) else {
        position = 0
        break
      }
      position -= 1
      given += 1
      try give(row)
    }
    return given
  }

  /// To row `target`, or before the first or behind the last.
  private func go(to target: Int, _ give: (ValueBuffer) throws(SQLError) -> Void) throws(SQLError) -> Int {
    guard target >= 1 else {
      position = 0
      return 0
    }
    guard try rows.advance(to: target), let row = try rows.row(target) else {
      position = rows.count + 1
      return 0
    }
    position = target
    try give(row)
    return 1
  }
}
