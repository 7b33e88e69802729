internal import Platform
internal import Syntax
internal import Transactions
internal import Values

// A plan for LIMIT, EXISTS, min or max may count on coming across its rows soon. Where they come late, or never, it reads whole
// tables, and no statistics tell in advance. So the query's rows are held back, and once it has taken much longer than expected
// it is planned again without such hopes. When the first plan has cost about what the second would, it waits while that one
// runs, for a bounded effort. Whichever ends first gives the answer. The other way round, a plan that sorts the few rows of
// an unknown tenant is followed by one for the largest tenant.
//
// 1. All rows are of one plan. When they are too many to be held, the first goes on alone.
// 2. Effort is counted in the planner's unit, not timed: a busy machine takes the same way as an idle one.
// 3. The second plan may compute what the first never would. If that fails, the first goes on.
// 4. There is no second plan while the transaction's conflicts depend on what it reads.

/// What a statement can be planned again of.
struct PlanOrigin {
  let statement: Syntax.Statement
  let types: [SQLType]
  let variables: VariableNames?
  let transitions: [String: SetFunction]
  let rowsRead: RowsRead
  /// `Settings.meaning`: under others, its constants may be read as other values.
  let settings: UInt64

  /// Whether an execution that begins now could come to a second plan.
  func mayPlanAgain(_ session: SQLSession) -> Bool {
    guard settings == session.settings.meaning, session.settings.frequent.triesSecondPlans else { return false }
    // At repeatable read a transaction soon stops minding its reads.
    return session.transaction?.isolation != .serializable || session.transaction?.isMindfulOfReads == false
  }

  /// - Parameter assuming: tells the planner what to count on.
  func plan(_ session: SQLSession, for values: ParameterValues?, assuming: (Planner) -> Void = { _ in })
    throws(SQLError)
    -> (binder: Binder, plan: PlannedStatement)
  {
    let binder = try session.makeBinder(parameterTypes: types)
    (binder.variables, binder.transitions) = (variables, transitions)
    binder.allowInlinedQueries()
    let planner = session.makePlanner(binder, values: values, reading: rowsRead)
    assuming(planner)
    return (binder, try SQLSession.plan(statement, binder, planner))
  }
}

extension PlanOrigin {
  /// Nil where the plan needs no second one.
  init?(of plan: PlannedStatement, _ prepared: PreparedStatement, _ session: SQLSession) {
    guard plan.hope != nil, !prepared.isInternal, let statement = prepared.statement else { return nil }
    self.init(
      statement: statement, types: prepared.bindingTypes, variables: prepared.variables,
      transitions: prepared.transitions, rowsRead: prepared.rowsRead, settings: session.settings.meaning)
  }
}

/// One execution of a query whose plan has a `Hope`; see the head of the file.
final class PlanRace {
  private static let mostHeldBytes = 1 << 20
  /// Ends a plan that is not wanted any more. Nobody is told of it.
  private static let cutOff = SQLError(.internalError, "a plan was given up")

  private let first: StatementRunner
  private let session: SQLSession
  private let origin: PlanOrigin
  private let hope: Hope
  private let limit: Int
  /// Of the first plan; nil once they are given.
  private var held: RowReserve?
  private var second: (binder: Binder, plan: PlannedStatement)?
  /// The effort that its last try has had.
  private var allowed = 0.0
  /// All rows of the second plan.
  private var answer: RowReserve?

  init(_ first: StatementRunner, _ session: SQLSession, _ origin: PlanOrigin, _ hope: Hope, atMost limit: Int) {
    (self.first, self.session, self.origin, self.hope, self.limit) = (first, session, origin, hope, limit)
    held = RowReserve(first.columns, limitBytes: Self.mostHeldBytes)
  }

  /// As `StatementRunner.run`.
  func run(
    _ parameters: [Datum], lending lent: ValueBuffer?, _ row: (UnsafeBufferPointer<Value>) throws(SQLError) -> Void
  ) throws(SQLError) -> String {
    first.state.alarm = EffortAlarm(at: hope.patience, consider)
    defer { first.state.alarm = nil }
    var outcome: Result<String, SQLError>
    do throws(SQLError) {
      let tag = unsafe try first.runAlone(session, parameters, lending: lent, atMost: limit) {
        (values) throws(SQLError) in
        guard answer == nil else { throw Self.cutOff }
        if unsafe held?.keeps(values) == true { return }
        unsafe try held.take()?.give(row)
        unsafe try row(values)
      }
      outcome = .success(tag)
    } catch { outcome = .failure(error) }
    if let answer {
      (held, outcome, first.wasCutOff) = (answer, .success(CommandTag.select(answer.count)), true)
    }
    unsafe try held?.give(row)
    return try outcome.get()
  }

  /// Called in the middle of the first plan; returns at which effort it is to be called again.
  private func consider(_ effort: Double) throws(SQLError) -> Double {
    guard answer == nil else { throw Self.cutOff }
    guard let held, origin.mayPlanAgain(session) else { return .infinity }
    guard session.transaction?.isMindfulOfReads == false, !ProcessMemory.isTight else { return 2 * effort }
    do throws(SQLError) {
      if second == nil { second = try planAgain() }
      guard let (binder, plan) = second else { return .infinity }
      // What the missing rows will cost at this rate; but the table may end any time.
      let missing = min(hope.rows, Double(limit)) - Double(held.count)
      var rest = effort * (missing < 1 ? 1 : min(2, missing / Double(held.count + 1)))
      if effort < hope.mostCost { rest = min(rest, hope.mostCost - effort) }
      let cost = plan.cost(asking: first.state.subplans.map(\.questions))
      guard rest >= cost else { return 1.25 * effort }
      // One that was misjudged once gets a part of what the first has had, ever more rarely.
      allowed = allowed == 0 ? max(effort, 2.5 * cost) : effort / 2
      answer = try rows(of: plan, binder, within: allowed)
    } catch {
      if error.isLasting { throw error }
      return .infinity
    }
    guard answer == nil else { throw Self.cutOff }
    return 6 * allowed
  }

  /// Nil where there is no other way.
  private func planAgain() throws(SQLError) -> (binder: Binder, plan: PlannedStatement)? {
    let values: ParameterValues? = session.mayPlanForValues ? .lent(first.state.parameters) : nil
    var (binder, plan) = try origin.plan(session, for: values) { $0.mayHope = false }
    if plan.shape == first.plan.shape, !hope.worstDistinct.isEmpty {
      (binder, plan) = try origin.plan(session, for: values) { $0.assumedDistinct = hope.worstDistinct }
    }
    guard plan.shape != first.plan.shape, plan.parameterTypes == first.plan.parameterTypes,
      plan.columns.map(\.description.type) == first.columns.map(\.type)
    else {
      if !first.plan.dependsOnValues { first.origin = nil }
      return nil
    }
    return (binder, plan)
  }

  /// Nil if they take more effort.
  private func rows(of plan: PlannedStatement, _ binder: Binder, within effort: Double) throws(SQLError) -> RowReserve?
  {
    let runner = try StatementRunner(plan, session, measuring: first.state.measuring)
    let rows = RowReserve(runner.columns, limitBytes: Self.mostHeldBytes)
    var isOverdue = false
    runner.state.alarm = EffortAlarm(at: effort) { (_) throws(SQLError) in
      isOverdue = true
      throw Self.cutOff
    }
    if runner.state.isInstrumented { first.secondPlan = (runner, binder) }
    do throws(SQLError) {
      _ = unsafe try runner.runAlone(session, [], lending: first.state.parameters, atMost: limit) {
        (values) throws(SQLError) in
        guard unsafe rows.keeps(values) else { throw SQLError(.outOfMemory, "the rows are too many to be held") }
      }
    } catch {
      guard isOverdue else { throw error }
    }
    return isOverdue ? nil : rows
  }
}

extension SQLError {
  /// Whether another plan would not have spared it: it is of the transaction, the operator, or the system.
  var isLasting: Bool { ["40", "57", "58", "72", "XX"].contains(state.rawValue.prefix(2)) }
}
