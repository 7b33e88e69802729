internal import Values

// A kept plan takes `tenant = $1` and `tenant = current_setting('app.tenant')::int` for an average tenant. One that has most of
// the rows then gets a plan for a few hundred. So a plan says which values stand out in the samples, and an execution with one of
// them gets a plan that was estimated for it (Session/PlanVariants.swift). What a subquery or a function gives is not known even
// then: a query that sorts for a page has such a plan as its second one (Session/PlanRace.swift).

/// A parameter, or what settings make, with those of its values that far more rows have than the average one.
struct FrequentValues: Sendable {
  let expression: TypedExpression
  /// The most frequent first.
  fileprivate(set) var values: [SampleValues.Frequent]
}

/// What an expression is taken for in estimates. The plan is right for any other value, too.
struct AssumedValue: Sendable {
  let expression: TypedExpression
  let value: Datum
}

extension Planner {
  private static let mostFrequentExpressions = 4
  private static let mostFrequentValues = 32

  func frequentValues(of plan: PlannedStatement) -> [FrequentValues] {
    guard dependsOnValues, values == nil, assumed.isEmpty, !seeksRareValues else { return [] }
    return frequentValues(of: plan) { $0.isBareParameter || $0.isOfSettings }
  }

  /// The most frequent value for each that only running tells.
  func worstValues(of plan: PlannedStatement) -> [AssumedValue] {
    frequentValues(of: plan) { $0.isUnforeseeable && slots($0).isEmpty }
      .map { AssumedValue(expression: $0.expression, value: $0.values[0].value) }
  }

  private func frequentValues(of plan: PlannedStatement, where isWanted: (TypedExpression) -> Bool) -> [FrequentValues]
  {
    var found: [FrequentValues] = []
    func note(_ column: TypedExpression, equals other: TypedExpression, in scan: TableScan) {
      guard let slot = column.withoutRelabel.columnSlot, scan.columnSlots.contains(slot),
        case let value = (soleValue(of: other) ?? other).withoutRelabel, isWanted(value),
        !scan.table.uniquePlaces.contains(slot - scan.base), let known = known(scan.table),
        known.rows >= Cost.leastRows,
        case let frequent = known.frequentValues(slot - scan.base, of: scan.table), !frequent.isEmpty
      else { return }
      guard let place = found.firstIndex(where: { $0.expression.isSame(as: value) }) else {
        if found.count < Self.mostFrequentExpressions { found.append(.init(expression: value, values: frequent)) }
        return
      }
      let others = frequent.filter { new in !found[place].values.contains { $0.value == new.value } }
      if others.isEmpty { return }
      found[place].values = Array(
        (found[place].values + others).sorted { $0.share > $1.share }.prefix(Self.mostFrequentValues))
    }
    for root in plan.roots {
      root.visit { node in
        guard case .scan(let scan) = node.kind, !scan.path.isPoint, !scan.path.isKeyList else { return }
        for condition in scan.path.conditions + [scan.filter, scan.entryFilter].flatMap({ $0?.conjuncts ?? [] }) {
          guard let (a, b) = condition.transitivelyEqual else { continue }
          note(a, equals: b, in: scan.scan)
          note(b, equals: a, in: scan.scan)
        }
      }
    }
    return found
  }
}
