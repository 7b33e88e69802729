internal import Values

// Whether a plan that was made for parameters can stand for those that would be made for their values.

extension PlannedStatement {
  enum Fitness {
    /// All rows are found by whole keys.
    case certain
    /// As far as statistics tell, no value has a much better plan.
    case likely
    /// The same, but small tables are read whole, as they may not be for known values.
    case withWholeTables
    /// Some values need another plan: only those for kinds of values are run.
    case byKinds
  }

  /// Up to this cost a plan of several tables is not worth being made for each value: about a millisecond.
  private static let mostCost = 12_000.0
  /// The most rows that a value of a parameter may usually find for it.
  private static let mostRows = 200.0

  /// A plan for all partitions takes memory for each.
  private static let mostScans = 128

  /// Nil where each statement is to be planned itself.
  ///
  /// - Parameters:
  ///   - isReplanned: whether a prepared statement with this plan would be planned for its values.
  ///   - trustsBounds: whether any bounds will do for a single table: not where its parameters may be words or tags.
  func fitness(_ statistics: StatisticsStore, isReplanned: Bool, trustsBounds: Bool) -> Fitness? {
    var scans: [(plan: ScanPlan, cost: Double)] = []
    var (isPlain, functions) = (true, 0)
    let roots = roots
    for root in roots {
      root.visit { node in
        switch node.kind {
        case .scan(let scan): scans.append((scan, node.cost))
        case .system: isPlain = false
        case .function: functions += 1
        default: break
        }
      }
    }
    // How many rows a function gives may depend on its arguments, and on that how they are joined.
    guard isPlain, functions == 0 || functions + scans.count == 1, scans.count <= Self.mostScans else { return nil }
    if isReplanned { return .byKinds }
    if functions > 0 { return .likely }
    if scans.allSatisfy({ $0.plan.path.isPoint || $0.plan.path.isKeyList }) { return .certain }
    if trustsBounds, scans.count == 1, scans[0].plan.path.hasBounds, !Self.mayMissIndex(scans[0].plan) {
      return .likely
    }
    let bounds = scans.flatMap(\.plan.path.equalValues).filter(\.hasParameter)
    guard roots.reduce(0, { $0 + $1.cost }) <= max(Self.mostCost, Double(scans.count) * Replanning.planningCost),
      scans.allSatisfy({ $0.cost <= Self.mostCost && Self.readsAlike($0.plan, bounds, statistics) })
    else { return .byKinds }
    return scans.allSatisfy(\.plan.path.hasBounds) ? .likely : .withWholeTables
  }

  /// Whether an index might serve its filter if the values were known: a partial one, or one for the beginning of a pattern.
  private static func mayMissIndex(_ plan: ScanPlan) -> Bool {
    let hasPartial = plan.scan.table.secondaryIndexes.contains { $0.predicate != nil }
    return [plan.filter, plan.entryFilter].compactMap(\.self).contains { filter in
      filter.contains { part in
        if case .parameter = part.node { return hasPartial }
        guard case .call(let function, _) = part.node else { return false }
        if case .like? = function.intrinsic { return part.hasParameter }
        return part.hasParameter && TextBeginning(function) != nil
      }
    }
  }

  private static func mayBeIndexed(_ condition: TypedExpression, _ scan: TableScan) -> Bool {
    scan.table.indexes.contains { index in
      guard index.predicate == nil, !index.hasItems, let column = index.keys.first?.column else { return true }
      return condition.contains { $0.columnSlot == scan.base + column - 1 }
    }
  }

  /// Whether it reads about as many rows whatever the parameters are, and no other way would for some of them read fewer.
  ///
  /// - Parameter bounds: what any table of the statement is searched by.
  private static func readsAlike(_ plan: ScanPlan, _ bounds: [TypedExpression], _ statistics: StatisticsStore) -> Bool {
    let (path, table) = (plan.path, plan.scan.table)
    if path.isPoint || path.isKeyList { return true }
    // A lookup is told the tenant that the join has begun with: see Planner+KnownValues.swift.
    let isLookup = path.equalValues.contains { $0.contains(\.isColumn) }
    func isOwn(_ condition: TypedExpression, amongBounds count: Int) -> Bool {
      guard isLookup, let (_, value) = condition.equated else { return condition.hasParameter }
      return condition.hasParameter && bounds.count { $0.isSame(as: value) } <= count
    }
    guard path.conditions.contains(where: { isOwn($0, amongBounds: 1) }) else {
      // For a rare value it may be better to begin with this table.
      let compared = [plan.filter, plan.entryFilter].flatMap { $0?.conjuncts ?? [] }.filter {
        isOwn($0, amongBounds: 0)
      }
      return compared.isEmpty || path.hasBounds && !compared.contains { mayBeIndexed($0, plan.scan) }
    }
    let keys = (path.index ?? table.primaryIndex)?.keys.prefix(path.equal.count) ?? []
    guard let known = statistics.find(table.storage), known.rows > mostRows else { return !keys.isEmpty }
    return keys.contains { key in
      guard let place = key.column.map({ $0 - 1 }), let distinct = known.distinct(place) else { return false }
      return known.rows <= mostRows * distinct && known.frequentValues(place, of: table).isEmpty
    }
  }
}
