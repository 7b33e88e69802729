internal import Syntax
internal import Values

// Plans for the values that stand out (Planning/FrequentValues.swift). Each is made when such a value first comes, and is kept
// with the statement's usual plan. It differs from that in its estimates alone, so it serves all values that are about as frequent.

/// The plans of a statement beside its usual one.
final class PlanVariants {
  /// How frequent the values of an execution are: for each expression a digit, which is 0 for the usual ones.
  typealias Rank = Int

  fileprivate static let mostPlans = 6

  /// For each of the plan's `frequentValues`; nil for a parameter.
  private let programs: [CompiledExpression?]
  private let frequent: [FrequentValues]
  /// What the programs gave, and under which settings.
  private var computed: [Datum?] = []
  private var settingsGeneration: UInt64?
  /// Nil where the usual plan is the same.
  fileprivate var runners: [(rank: Rank, runner: StatementRunner?)] = []

  init?(_ plan: PlannedStatement) throws(SQLError) {
    guard !plan.frequentValues.isEmpty else { return nil }
    frequent = plan.frequentValues
    programs = try frequent.map { (one) throws(SQLError) in
      one.expression.isBareParameter ? nil : try CompiledExpression(one.expression)
    }
  }

  /// The values of an execution that stand out.
  func assumed(_ values: ParameterValues, _ session: SQLSession) -> [AssumedValue] {
    frequent.indices.compactMap { place in
      found(place, values, session).map { AssumedValue(expression: frequent[place].expression, value: $0.value) }
    }
  }

  func rank(_ values: ParameterValues, _ session: SQLSession) -> Rank {
    var rank = 0
    for place in frequent.indices {
      let share = found(place, values, session)?.share ?? 0
      rank = rank * 4 + (share == 0 ? 0 : share < 0.03 ? 1 : share < 0.2 ? 2 : 3)
    }
    return rank
  }

  private func found(_ place: Int, _ values: ParameterValues, _ session: SQLSession) -> SampleValues.Frequent? {
    let value: Datum?
    if case .parameter(let number) = frequent[place].expression.node {
      value = values[number]
    } else {
      if settingsGeneration != session.settings.generation {
        let forecast = session.makeForecast()
        (computed, settingsGeneration) = (programs.map { $0.flatMap(forecast.value) }, session.settings.generation)
      }
      value = computed[place]
    }
    return frequent[place].values.first { $0.value == value }
  }
}

extension SQLSession {
  /// Nil where `kept` is the plan for these values.
  func variant(
    of kept: StatementRunner, _ prepared: PreparedStatement, for values: ParameterValues, _ measurement: Measurement?
  ) throws(SQLError) -> StatementRunner? {
    guard let variants = kept.variants, case let rank = variants.rank(values, self), rank != 0, mayPlanForValues else {
      return nil
    }
    if let place = variants.runners.firstIndex(where: { $0.rank == rank }) {
      guard let runner = variants.runners[place].runner else { return nil }
      guard runner.isBusy || runner.wasCutOff else { return runner }
      variants.runners[place].runner = try runner.renewed(for: self)
      return variants.runners[place].runner
    }
    // Its constants must be read as those of the usual plan were.
    guard variants.runners.count < PlanVariants.mostPlans, let statement = prepared.statement, !prepared.mayPass,
      measurement != nil || prepared.plannedSettings == settings.meaning
    else { return nil }
    let binder = try binder(for: prepared)
    let planner = makePlanner(binder, reading: prepared.rowsRead)
    planner.assumed = variants.assumed(values, self)
    let plan = try SQLSession.plan(statement, binder, planner)
    let isSame = plan.shape == kept.plan.shape && (plan.hope == nil) == (kept.plan.hope == nil)
    let runner = isSame ? nil : try runner(of: plan, binder, prepared, inPlaceOf: kept, measurement)
    variants.runners.append((rank, runner))
    return runner
  }
}
