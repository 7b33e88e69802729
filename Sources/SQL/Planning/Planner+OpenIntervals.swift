internal import Values

// Intervals with one end that only running tells: `made > (SELECT last FROM sync)`, or `made > sync.last` of an outer row.
//
// Such a one is estimated as a third of the rows, for which the table is quicker than an index, and mostly it leaves a few. So the
// index is tried first, and given up for the table where it has many (`IndexList.mayBeMost`). That takes a tenth longer than the
// table at worst, each time it is opened.

extension Planner {
  /// The part of a table's cost that such a scan counts with, against other plans that read the table once. Two of them win; each
  /// more might read it all again.
  static let openIntervalShare = 0.4

  /// The index of such an interval, where the table would be read whole.
  func indexOfOpenInterval(_ request: ScanRequest, among paths: [Candidate]) -> IndexDescriptor? {
    // Of a view that is looked up, joins would not know that it may be read whole each time.
    guard paths.count > 1, mayCombineIndexes, lookupDepth == 0 else { return nil }
    let (own, total) = (request.scan.slots, rows(request.scan.table))
    func readsOuterRow(_ condition: TypedExpression) -> Bool { !slots(condition).isSubset(of: own) }
    // A plan for values does better with parameters. Partitions are looked up only if all can be, however small.
    let open = paths.filter { way in
      way.path.listing == nil && (way.path.lower != nil || way.path.upper != nil)
        && way.path.conditions.contains { condition in
          readsOuterRow(condition)
            ? total >= Cost.leastRows || request.scan.isMember
            : total >= 5 * Cost.leastRows && foreseen(condition).isUnforeseeable
        }
    }
    // What is asked for by an equality, row after row, turns to hashing.
    guard !open.isEmpty, !request.conditions.contains(where: { $0.isJoinEquality && readsOuterRow($0) }) else {
      return nil
    }
    return open.min { $0.cost < $1.cost }?.path.index
  }

  /// - Parameter expected: what the table is expected to cost, as far as it is read.
  func path(trying index: IndexDescriptor, _ request: ScanRequest, expected: Double) -> AccessPath? {
    // A search that ends with its first rows must not begin with a long list.
    let most = expected / 4
    return keyList(index, request, mayBeMost: true).map { listPath([$0], of: [], request, mostGathered: most).path }
  }
}

extension AccessPath {
  /// See the head of the file.
  var triesInterval: Bool { listing?.mayBeMost == true && listing?.lists[0].item == nil }
}

extension PlanNode {
  /// Whether it is a table, or made of several, of which any may be read whole after its index was tried.
  var triesInterval: Bool {
    switch kind {
    case .scan(let plan): plan.path.triesInterval
    case .project(let input, _), .filter(let input, _), .gate(let input, _), .distinct(let input, _, _, _):
      input.triesInterval
    case .append, .members: kind.inputs.contains(where: \.triesInterval)
    default: false
    }
  }
}
