internal import Values

/// Conditions with parameters on the same columns of one table. How many rows of its sample they leave is all that a planner would
/// learn of their values, and is found in a small part of its time.
struct SampleGauge {
  private static let mostGauges = 16

  private let statistics: TableStatistics
  private let scan: TableScan
  private let sampledRows: Int
  private let conditions: [TypedExpression]

  /// Those of a plan; nil where they would tell less than planning, or take about as long.
  static func all(of plan: PlannedStatement, _ planner: Planner) -> [SampleGauge]? {
    guard !planner.missesChosenKeys else { return nil }
    let assumed = planner.assumed
    defer { planner.assumed = assumed }
    planner.assumed = []
    var found: [SampleGauge] = []
    for own in plan.scans {
      let scan = own.scan
      guard let statistics = planner.known(scan.table), let sample = planner.sample(of: scan) else { continue }
      let conditions = own.conditions.map(planner.foreseen).filter { sample.canTry($0.withNullsForParameters) }
        .map { inColumnsType($0, planner) ?? $0 }
      for condition in conditions where condition.hasParameter && !namesOneRow(condition, scan) {
        // Two ends say more together than each alone.
        let group = conditions.filter { $0.columnsUsed == condition.columnsUsed }
        guard !found.contains(where: { $0.scan.table.id == scan.table.id && group.allSatisfy($0.conditions.has) })
        else {
          continue
        }
        guard found.count < mostGauges else { return nil }
        found.append(SampleGauge(statistics: statistics, scan: scan, sampledRows: sample.count, conditions: group))
      }
    }
    return found
  }

  /// Drivers send instants for timestamps. Converted once, they are compared with the sample's column as numbers.
  private static func inColumnsType(_ condition: TypedExpression, _ planner: Planner) -> TypedExpression? {
    guard let (comparison, column, value) = condition.anyComparison, column.isColumn, column.type.id.isDay,
      column.type.id != value.type.id,
      let converted = try? planner.binder.resolver.coerce(value, to: SQLType(column.type.id), .explicit)
    else { return nil }
    return planner.compared(column, comparison, converted, at: nil)
  }

  private static func namesOneRow(_ condition: TypedExpression, _ scan: TableScan) -> Bool {
    guard let (a, b) = condition.equated, let slot = a.withoutRelabel.columnSlot ?? b.withoutRelabel.columnSlot else {
      return false
    }
    return scan.table.uniquePlaces.contains(slot - scan.base)
  }

  /// 0 for up to two rows, and one more for each factor of four. The sample tells no more, and plans that are chosen so near each
  /// other cost about the same.
  func reading(_ values: ParameterValues, _ forecast: Forecast) -> Int {
    guard
      let sample = SampledTable(
        statistics, scan.table, at: scan.base, forecast: forecast, most: sampledRows, isGuarded: !scan.guards.isEmpty)
    else { return 0 }
    let known = conditions.map { condition in
      let known = condition.with(values)
      return known.hasChild { !$0.isColumn && $0.constantValue == nil } ? forecast.folded(known) : known
    }
    let (rows, _, untried) = sample.hits(known)
    guard untried.isEmpty else { return -1 }
    return rows.rowCount <= 2 ? 0 : (Int.bitWidth - (rows.rowCount - 1).leadingZeroBitCount) / 2
  }
}

extension Planner {
  /// In a plan for a kind of values, with those that stand for all of the kind.
  func gauged(_ expression: TypedExpression) -> TypedExpression { kind == nil ? expression : foreseen(expression) }
}

extension TypedExpression {
  fileprivate var withNullsForParameters: TypedExpression {
    rewritten { $0.isBareParameter ? .constant(.null, $0.type) : $0 }
  }
}
