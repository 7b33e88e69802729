internal import Syntax
internal import Values

// Plans for the values of one execution.
//
// A kept plan serves all values of its parameters. That is no loss where it finds few rows by keys. But `$1 IS NULL OR id = $1`,
// `name LIKE $1`, `state = $1` with a partial index or a rare state, and `OFFSET $1` have good plans only for known values. So
// where the kept plan reads large tables whole, or filters many rows by parameters, the statement is planned again with its values. If that gives the same plan time after time,
// it is tried ever more rarely, unless planning is next to nothing beside running. Settings count as parameters. If it gives
// a better plan time after time, plans are kept for kinds of values (KindPlans.swift).

/// The values of a statement's parameters.
enum ParameterValues {
  case given([Datum])
  /// The variables of a function.
  case lent(ValueBuffer)

  /// `$number`, counted from 1.
  subscript(number: Int) -> Datum? {
    switch self {
    case .given(let values): number <= values.count ? values[number - 1] : nil
    case .lent(let values): number <= values.count ? Datum(values[number - 1]) : nil
    }
  }

  func isNull(_ number: Int) -> Bool {
    switch self {
    case .given(let values): number <= values.count && values[number - 1].isNull
    case .lent(let values): number <= values.count && values[number - 1].isNull
    }
  }
}

/// When a kept plan is set aside for one that knows the values.
struct Replanning {
  private let shape: Int
  private let isAlways: Bool
  /// It is only for what intervals of parameters may hold, which is a guess.
  let isForIntervals: Bool
  private var pause = 0
  private var waited = 0

  /// Planning takes about as long as reading so many rows, for each table.
  static let planningCost = 1000.0

  /// Nil where the plan is good for all values.
  init?(_ plan: PlannedStatement) {
    guard plan.dependsOnValues else { return nil }
    var (cost, read, most, tables) = (0.0, 0.0, 0.0, 0.0)
    var interval = 0.0
    for root in plan.roots {
      var (sortsForFew, isLimited, joins) = (false, false, false)
      var choosing: [TypedExpression] = []
      root.visit { node in
        if case .members(let members) = node.kind {
          choosing += members.pruning.flatMap(\.path.conditions).filter { $0.hasOpenValue && !choosing.has($0) }
        }
        switch node.kind {
        case .topN: sortsForFew = true
        case .limit: isLimited = true
        default: joins = joins || node.kind.inputs.count > 1
        }
      }
      cost += root.cost
      root.visit { node in
        guard case .scan(let scan) = node.kind else { return }
        tables += 1
        // A partition that a value chooses has its own plan already, and a plan for values would differ every time. So other
        // values count only by what the whole statement is expected to cost.
        if !choosing.isEmpty, scan.scan.isMember, case let open = scan.conditions.filter(\.hasOpenValue),
          case let keys = open.count(where: { $0.equated != nil && choosing.has($0) }), keys > 0
        {
          if open.count > keys { read += node.cost }
          return
        }
        let ended = scan.path.pieces.first { $0.lower != nil || $0.upper != nil } ?? scan.path
        guard ended.lower == nil, ended.upper == nil else {
          let wide = Self.costIfWide(ended, node.cost)
          let isFiltered = scan.filter?.hasParameter == true || scan.entryFilter?.hasParameter == true
          if sortsForFew || isFiltered { interval = max(interval, wide) }
          // Many rows are better read in their table's order, and joined by hash.
          if joins || scan.path.index != nil && !scan.path.isIndexOnly,
            scan.path.conditions.contains(where: \.hasOpenValue), !isLimited
          {
            interval = max(interval, wide / 10)
          }
          return
        }
        if !scan.path.hasBounds || scan.filter?.hasOpenValue == true { read += node.cost }
        // Under LIMIT a scan is cheap only if its filter lets enough rows through. Every page under a policy would be planned
        // twice for that: settings leave it to a second plan.
        if scan.filter?.hasParameter == true { most = max(most, node.cost) }
      }
    }
    cost = min(cost, read)
    let planning = max(tables, 1) * Self.planningCost
    isForIntervals = max(cost, most) <= 3 * planning
    guard !isForIntervals || interval > 3 * planning else { return nil }
    shape = plan.shape
    isAlways = cost > 50 * planning
  }

  /// A scan's cost, if two parameters that are taken to be near each other are not.
  private static func costIfWide(_ path: AccessPath, _ cost: Double) -> Double {
    guard path.lower != nil, path.upper != nil, path.conditions.contains(where: \.hasOpenValue) else { return cost }
    return max(cost, (cost - Planner.Cost.seek) / Planner.betweenEnds)
  }

  /// Whether this execution is planned for its values.
  mutating func isDue() -> Bool {
    waited += 1
    return isAlways || waited > pause
  }

  /// Whether a plan for values does anything in another way.
  mutating func takes(_ plan: PlannedStatement) -> Bool {
    let differs = plan.shape != shape
    (pause, waited) = (differs ? 0 : min(2 * pause + 1, 32), 0)
    return differs
  }
}

extension SQLSession {
  /// The runner for one execution.
  @inline(__always)
  func runner(
    _ prepared: PreparedStatement, for values: @autoclosure () -> ParameterValues, _ measurement: Measurement? = nil
  ) throws(SQLError) -> StatementRunner {
    let kept = try runner(prepared, measurement)
    return kept.servesAllValues ? kept : try runner(prepared, inPlaceOf: kept, values(), measurement)
  }

  func runner(
    _ prepared: PreparedStatement, inPlaceOf usual: StatementRunner, _ values: ParameterValues,
    _ measurement: Measurement?
  ) throws(SQLError) -> StatementRunner {
    var kept = try variant(of: usual, prepared, for: values, measurement) ?? usual
    var wanted: KindPlans.Key?
    if let kinds = usual.kindPlans, kept.replanning != nil, mayPlanForValues {
      switch try kinds.find(values, beside: usual, self) {
      case .runner(let runner): kept = runner
      case .wanted(let key): wanted = key
      case .nothing: break
      }
    }
    return try replanned(kept, prepared, beside: usual, values, measurement, wanted: wanted)
  }

  /// `kept`, unless a plan for the values is due and differs.
  ///
  /// - Parameter wanted: the kind for which a plan is then tried.
  func replanned(
    _ kept: StatementRunner, _ prepared: PreparedStatement, beside usual: StatementRunner, _ values: ParameterValues,
    _ measurement: Measurement?, wanted: KindPlans.Key? = nil
  ) throws(SQLError) -> StatementRunner {
    guard kept.replanning?.isDue() == true, mayPlanForValues, let made = try plan(prepared, for: values, beside: usual)
    else { return kept }
    let (plan, binder) = (made.plan, made.binder)
    guard kept.replanning?.takes(plan) == true else { return kept }
    if let choices = made.choices { usual.kindPlans = KindPlans(choices, of: usual.plan, binder) }
    if let wanted,
      let runner = try usual.kindPlans?.make(wanted, like: plan, for: values, prepared, beside: usual, self)
    {
      return runner
    }
    return try runner(of: plan, binder, prepared, inPlaceOf: kept, measurement)
  }

  /// With what the values decide, unless that is known.
  func plan(_ prepared: PreparedStatement, for values: ParameterValues, beside usual: StatementRunner) throws(SQLError)
    -> (plan: PlannedStatement, binder: Binder, choices: ValueChoices?)?
  {
    guard let statement = prepared.statement else { return nil }
    let binder = try binder(for: prepared)
    let planner = makePlanner(binder, values: values, reading: prepared.rowsRead)
    plansForValues += 1
    if usual.kindPlans == nil { planner.choices = ValueChoices() }
    let plan = try SQLSession.plan(statement, binder, planner)
    return (plan, binder, planner.choices)
  }

  func runner(
    of plan: PlannedStatement, _ binder: Binder, _ prepared: PreparedStatement, inPlaceOf kept: StatementRunner,
    _ measurement: Measurement?
  ) throws(SQLError) -> StatementRunner {
    let runner = try StatementRunner(plan, self, locking: kept.lockedTables, measuring: kept.state.measuring)
    runner.origin = PlanOrigin(of: plan, prepared, self)
    measurement?.runner = runner
    measurement?.printer = PlanPrinter(plan, binder, costs: true, verbose: false)
    return runner
  }

  func makeForecast() -> Forecast {
    Forecast(format: textFormat, user: user, database: database.options.name) { [unowned self] in setting($0) }
  }

  var mayPlanForValues: Bool { settings.value("plan_cache_mode") != "force_generic_plan" }
}

extension PlannedStatement {
  /// The trees that it runs.
  var roots: [PlanNode] {
    var roots = subqueries.filter { !$0.isJoined }.map(\.plan)
    switch body {
    case .query(let node): roots.append(node)
    case .modification(let modification): roots.append(modification.source)
    }
    for table in commonTables {
      switch table.body {
      case .query(let node, _): roots.append(node)
      case .modification(let modification): roots.append(modification.source)
      }
    }
    return roots
  }

  var scans: [ScanPlan] {
    var scans: [ScanPlan] = []
    for root in roots { root.visit { if case .scan(let scan) = $0.kind { scans.append(scan) } } }
    return scans
  }

  /// Tells plans apart that read by other indexes or bounds, or put rows together in another way.
  var shape: Int {
    var hasher = Hasher()
    for root in roots {
      root.visit { node in
        if case .memoize = node.kind { return }
        if case .thinning = node.kind { return }
        hasher.combine(node.kind.inputs.count)
        switch node.kind {
        case .scan(let plan):
          let path = plan.path
          hasher.combine([plan.scan.base, path.equal.count, plan.filter?.conjuncts.count ?? 0])
          hasher.combine([path.lower == nil, path.upper == nil, path.reverse, path.skips == nil])
          // Which of its lists is read first is decided as it runs.
          hasher.combine(
            Set(path.listing?.lists.map(\.index.storage) ?? [path.index?.storage ?? plan.scan.table.storage]))
          hasher.combine(path.listing?.lists.count)
        case .hashJoin: hasher.combine(1)
        case .sort, .topN: hasher.combine(2)
        case .mergeJoin: hasher.combine(3)
        default: break
        }
      }
    }
    return hasher.finalize()
  }
}
