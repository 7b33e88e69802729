internal import Values

// A kept plan takes `tenant = $1` and `tenant = current_setting('app.tenant')::int` for an average tenant. One that has most of
// the rows then gets a plan for a few hundred. So a plan says which values stand out in the samples, and an execution with one of
// them gets a plan that was estimated for it (Session/PlanVariants.swift). What a subquery, a function or a join gives is not known even
// then: a query that sorts for a page has such a plan as its second one (Session/PlanRace.swift).

/// A parameter, or what settings make, with those of its values that far more rows have than the average one.
struct FrequentValues: Sendable {
  let expression: TypedExpression
  /// The most frequent first.
  fileprivate(set) var values: [SampleValues.Frequent]
}

/// What an expression is taken for in estimates. The plan is right for any other value, too.
struct AssumedValue {
  let expression: TypedExpression
  let value: Datum
}

extension Planner {
  private static let mostFrequentExpressions = 4
  private static let mostFrequentValues = 32

  func frequentValues(of plan: PlannedStatement) -> [FrequentValues] {
    guard dependsOnValues, values == nil, kind == nil, assumed.isEmpty, !seeksRareValues else { return [] }
    var found: [FrequentValues] = []
    for (_, value, frequent) in skewedEqualities(of: plan, { value, _ in value.isBareParameter || value.isOfSettings })
    {
      guard let place = found.firstIndex(where: { $0.expression.isSame(as: value) }) else {
        if found.count < Self.mostFrequentExpressions { found.append(.init(expression: value, values: frequent)) }
        continue
      }
      let others = frequent.filter { new in !found[place].values.contains { $0.value == new.value } }
      found[place].values = Array(
        (found[place].values + others).sorted { $0.share > $1.share }.prefix(Self.mostFrequentValues))
    }
    return found
  }

  /// See `Hope.worstDistinct`.
  func worstDistinct(of plan: PlannedStatement) -> [FrameSlot: Double] {
    // Among the values of many rows, rare and frequent ones even out.
    var askedOnce = SlotSet()
    for root in plan.roots {
      root.visit { node in
        guard case .nestedLoop(_, let outer, let inner, _, _) = node.kind, outer.rows <= 2 else { return }
        inner.visit { if case .scan(let scan) = $0.kind { askedOnce.insert(scan.scan.base) } }
      }
    }
    let found = skewedEqualities(of: plan) { value, scan in
      let read = slots(value)
      return read.isEmpty ? value.isUnforeseeable : read.isDisjoint(with: scan.slots) && askedOnce.contains(scan.base)
    }
    return Dictionary(found.map { ($0.column, 1 / $0.frequent[0].share) }, uniquingKeysWith: min)
  }

  /// What the scans compare with columns in which some values stand out.
  private func skewedEqualities(of plan: PlannedStatement, _ isWanted: (_ value: TypedExpression, TableScan) -> Bool)
    -> [(column: FrameSlot, value: TypedExpression, frequent: [SampleValues.Frequent])]
  {
    var found: [(column: FrameSlot, value: TypedExpression, frequent: [SampleValues.Frequent])] = []
    func note(_ column: TypedExpression, equals other: TypedExpression, in scan: TableScan) {
      guard let slot = column.withoutRelabel.columnSlot, scan.columnSlots.contains(slot),
        case let value = (soleValue(of: other) ?? other).withoutRelabel, isWanted(value, scan),
        !scan.table.uniquePlaces.contains(slot - scan.base), let known = known(scan.table),
        known.rows >= Cost.leastRows,
        case let frequent = known.frequentValues(slot - scan.base, of: scan.table), !frequent.isEmpty
      else { return }
      found.append((slot, value, frequent))
    }
    for root in plan.roots {
      root.visit { node in
        guard case .scan(let scan) = node.kind, !scan.path.isPoint, !scan.path.isKeyList else { return }
        for (a, b) in scan.conditions.compactMap(\.transitivelyEqual) {
          note(a, equals: b, in: scan.scan)
          note(b, equals: a, in: scan.scan)
        }
      }
    }
    return found
  }
}
