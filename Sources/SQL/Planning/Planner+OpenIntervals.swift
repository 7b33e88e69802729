internal import Values

// Intervals with one end that only running tells: `made > (SELECT last FROM sync)`, or `made > sync.last` of an outer row.
//
// Such a one is estimated as a third of the rows, for which the table is quicker than an index, and mostly it leaves a few. So the
// index is tried first, and given up for the table where it has many (`IndexList.mayBeMost`). That takes a tenth longer than the
// table at worst, each time it is opened. Where the table has such an interval, too, what a race reads of it is read again.

extension Planner {
  /// The part of a table's cost that such a scan counts with, against other plans that read the table once. Two of them win; each
  /// more might read it all again.
  static let openIntervalShare = 0.4

  /// The index of such an interval, where the first of `paths` would read all of the table, or a long stretch of it.
  func indexOfOpenInterval(_ request: ScanRequest, among paths: [Candidate]) -> IndexDescriptor? {
    // Of a view that is looked up, joins would not know that it may be read whole each time.
    guard paths.count > 1, mayCombineIndexes, lookupDepth == 0, case let (table, _, cost, _) = paths[0],
      table.index == nil, table.listing == nil, !table.isPoint, table.overlapped == nil,
      table.equal.allSatisfy(\.isSingle)
    else { return nil }
    let own = request.scan.slots
    func readsOuterRow(_ condition: TypedExpression) -> Bool { !slots(condition).isSubset(of: own) }
    // A plan for values does better with parameters. Partitions are looked up only if all can be, however small.
    func isOpen(_ condition: TypedExpression) -> Bool {
      guard !condition.isJoinEquality else { return false }
      if readsOuterRow(condition) { return cost >= Cost.leastRows || request.scan.isMember && !table.hasBounds }
      return cost >= 5 * Cost.leastRows && foreseen(condition).isUnforeseeable
    }
    let open = paths.dropFirst().filter { way in
      way.path.listing == nil && (way.path.lower != nil || way.path.upper != nil)
        && way.path.conditions.contains(where: isOpen)
        // No row may have needed the bound of this outer row, and the errors of these cannot be passed over.
        && !way.path.conditions.contains { readsOuterRow($0) && $0.runsStatements }
        // What is asked for by another equality, row after row, turns to hashing.
        && request.conditions.allSatisfy { !$0.isJoinEquality || !readsOuterRow($0) || way.path.conditions.has($0) }
    }
    // An open interval of the table's own order is as likely to be short, and costs no more than its rows. To race it, its bounds
    // are computed twice, and entries beyond it are read: conflicts without a reason.
    func mayRace(_ bound: TypedExpression) -> Bool {
      !isSerializable && !(readsOuterRow(bound) && bound.runsStatements)
    }
    guard !table.conditions.contains(where: { !$0.isJoinEquality && ($0.hasOpenValue || isOpen($0) && !mayRace($0)) })
    else { return nil }
    return open.min { $0.cost < $1.cost }?.path.index
  }

  /// Of a bound of the table's own order (`Listing.racesTable`).
  func isOfUnknownLength(_ bound: TypedExpression, _ scan: TableScan) -> Bool {
    !bound.isJoinEquality
      && (!slots(bound).isSubset(of: scan.slots) || foreseen(bound).isUnforeseeable)
  }

  /// - Parameter expected: what the table is expected to cost, as far as it is read; infinite for all of it.
  func path(trying index: IndexDescriptor, _ request: ScanRequest, expected: Double) -> AccessPath? {
    // A search that ends with its first rows must not begin with a long list.
    let most = max(expected / 4, 64)
    // The rows since some time lie at the table's end. Where reading begins depends on earlier searches, so nobody must be able
    // to tell which rows he gets.
    let wrapsAround =
      expected.isFinite && request.needed.isDisjoint(with: request.scan.slots) && request.scan.keySlot == nil
      && trend(of: index, request.scan.table) != 0
    return keyList(index, request, mayBeMost: true).map {
      listPath([$0], of: [], request, mostGathered: most, wrapsAround: wrapsAround).path
    }
  }
}

extension PlanNode {
  /// Whether it is made of tables of which any has `Listing.triesInterval`.
  var triesInterval: Bool {
    switch kind {
    case .scan(let plan): plan.path.listing?.triesInterval == true
    case .project(let input, _), .filter(let input, _), .gate(let input, _), .distinct(let input, _, _, _):
      input.triesInterval
    case .append, .members: kind.inputs.contains(where: \.triesInterval)
    default: false
    }
  }
}

extension TypedExpression {
  /// Whether its failure may leave something half done.
  var runsStatements: Bool { hasSubplan || callsUsersFunction }
}
