internal import Platform
internal import Syntax
internal import Values

// Where plans for values beat the kept one time after time, planning takes several times as long as running: `made > $1` for the
// last minute's rows, `$1 IS NULL OR id = $1`, `name LIKE $1`. So a plan is kept for each kind of execution: for those whose values
// make the same choices (Planning/ValueChoices.swift) and leave about as many rows of the samples (Planning/SampleGauge.swift).
//
// 1. A plan is right for all values that make its choices. The samples decide only about time.
// 2. It is kept only if it has the shape of the plan for the values that it was made with.
// 3. What cannot be kept is planned for its values, and pays little for the tries.

/// The plans of a statement for kinds of values.
final class KindPlans {
  struct Key: Hashable {
    let kind: ValueChoices.Kind
    /// Settings may name a large tenant.
    let rank: PlanVariants.Rank
    /// Of the gauges, once a plan of the kind has shown which there are.
    fileprivate var readings: [Int] = []
  }
  enum Found {
    case runner(StatementRunner)
    /// Such values have come before, and no plan was tried for them.
    case wanted(Key)
    case nothing
  }
  private struct Entry {
    let key: Key
    let gauges: [SampleGauge]
    /// Nil where only a plan for the values themselves will do.
    var runner: StatementRunner?
    var lastUse: Int
  }

  private static let mostPlans = 16
  /// Beyond the first ones, a plan is tried for so many executions at most.
  private static let usesForTry = 32
  /// When so many executions in a row have found no plan, only one of as many looks for one.
  private static let patience = 32

  private let choices: ValueChoices
  private var entries: [Entry] = []
  private var seen = SeenHashes()
  private var uses = 0
  private var usesSinceFound = 0
  private var tries = 0

  /// - Parameter choices: what the plan for some values has shown.
  init(_ choices: ValueChoices, of usual: PlannedStatement, _ binder: Binder) {
    var choices = choices
    choices.noteIndexes(of: usual, binder)
    self.choices = choices
  }

  func find(_ values: ParameterValues, beside usual: StatementRunner, _ session: SQLSession) throws(SQLError) -> Found {
    uses += 1
    usesSinceFound += 1
    session.keptKinds.uses += 1
    guard usesSinceFound < Self.patience || usesSinceFound % Self.patience == 0,
      let kind = choices.kind(of: values, session.makeForecast())
    else { return .nothing }
    var key = Key(kind: kind, rank: usual.variants?.rank(values, session) ?? 0)
    key.readings = Self.readings(gauges(of: kind) ?? [], values, session)
    guard let place = entries.firstIndex(where: { $0.key == key }) else {
      let isWanted =
        seen.repeats(key.hashValue) && tries < Self.mostPlans + uses / Self.usesForTry && !ProcessMemory.isTight
      return isWanted ? .wanted(key) : .nothing
    }
    entries[place].lastUse = session.keptKinds.uses
    guard var runner = entries[place].runner else { return .nothing }
    if runner.isBusy || runner.wasCutOff {
      runner = try runner.renewed(for: session)
      entries[place].runner = runner
    }
    usesSinceFound = 0
    return .runner(runner)
  }

  private func gauges(of kind: ValueChoices.Kind) -> [SampleGauge]? { entries.first { $0.key.kind == kind }?.gauges }

  private static func readings(_ gauges: [SampleGauge], _ values: ParameterValues, _ session: SQLSession) -> [Int] {
    guard !gauges.isEmpty else { return [] }
    let forecast = session.makeForecast()
    return gauges.map { $0.reading(values, forecast) }
  }

  /// Plans for the values of `key`, of which `values` are some and `model` is the plan; nil where that gives another plan.
  func make(
    _ key: Key, like model: PlannedStatement, for values: ParameterValues, _ prepared: PreparedStatement,
    beside usual: StatementRunner, _ session: SQLSession
  ) throws(SQLError) -> StatementRunner? {
    // Its constants must be read as those of the usual plan were.
    guard let statement = prepared.statement, !prepared.mayPass, prepared.plannedSettings == session.settings.meaning
    else { return nil }
    tries += 1
    session.plansForValues += 1
    let binder = try session.binder(for: prepared)
    let planner = session.makePlanner(binder, reading: prepared.rowsRead)
    planner.kind = (choices, key.kind)
    planner.assumed = choices.assumed(values) + (usual.variants?.assumed(values, session) ?? [])
    let plan = try SQLSession.plan(statement, binder, planner)
    let own = SampleGauge.all(of: plan, planner)
    let isLike = own != nil && plan.shape == model.shape && (plan.hope == nil) == (model.hope == nil)
    let runner = isLike ? try session.runner(of: plan, binder, prepared, inPlaceOf: usual, nil) : nil
    let gauges = gauges(of: key.kind) ?? own ?? []
    var key = key
    key.readings = Self.readings(gauges, values, session)
    if entries.count == Self.mostPlans { dropOldest() }
    session.keptKinds.makeRoom(for: self)
    entries.append(Entry(key: key, gauges: gauges, runner: runner, lastUse: session.keptKinds.uses))
    if runner != nil { usesSinceFound = 0 }
    return runner
  }

  fileprivate var count: Int { entries.count }
  fileprivate var oldestUse: Int { entries.map(\.lastUse).min() ?? .max }

  fileprivate func dropOldest() {
    let oldest = oldestUse
    entries.removeAll { $0.lastUse == oldest }
  }
}

/// Bounds the plans for kinds that all statements of a session have together, at some 60 kB for a join.
struct KeptKinds {
  private struct Holder { weak var plans: KindPlans? }
  private var holders: [Holder] = []
  fileprivate var uses = 0

  /// For one more plan, by dropping those that were used longest ago.
  fileprivate mutating func makeRoom(for own: KindPlans) {
    let all = holders.compactMap(\.plans).filter { $0 !== own && $0.count > 0 } + [own]
    holders = all.map(Holder.init)
    while all.reduce(0, { $0 + $1.count }) >= RepeatedStatements.mostKept {
      all.min { $0.oldestUse < $1.oldestUse }?.dropOldest()
    }
  }
}

extension SQLSession {
  /// For a pattern whose plan for any values is not to be run: the one that is kept for these. Nil where the statement is to be
  /// planned itself.
  func kindRunner(ofPattern pattern: PreparedStatement, beside usual: StatementRunner, _ values: ParameterValues)
    throws(SQLError) -> StatementRunner?
  {
    guard let kinds = usual.kindPlans else {
      if case (_, let binder, let choices?)? = try plan(pattern, for: values, beside: usual) {
        usual.kindPlans = KindPlans(choices, of: usual.plan, binder)
      }
      return nil
    }
    switch try kinds.find(values, beside: usual, self) {
    case .runner(let runner): return try replanned(runner, pattern, beside: usual, values, nil)
    case .nothing: return nil
    case .wanted(let key):
      guard let model = try plan(pattern, for: values, beside: usual)?.plan else { return nil }
      return try kinds.make(key, like: model, for: values, pattern, beside: usual, self)
    }
  }
}
