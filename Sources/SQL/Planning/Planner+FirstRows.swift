internal import Values

// Operators for which the first rows of each group are as good as all:
//
//                                                       groups   order    count
//   DISTINCT a;  count(DISTINCT a)                      a                 1
//   DISTINCT ON (a) … ORDER BY a, b                     a        a, b     1
//   a, min(b) … GROUP BY a                              a        b        1
//   row_number() OVER (PARTITION BY a ORDER BY b) <= n  a        b        n
//   ORDER BY b LIMIT n                                           b        n
//
// They tell the scan below them, which may leave out other rows (Planner+Skips.swift), and do their own work all the same. So
// the first rows of smaller groups do, too, as of each partition or each arm of an OR. The scan must test all conditions itself.

/// Of the rows that are equal in `groups`, the first `count` in `order`.
struct FirstRows: Sendable {
  var groups: [TypedExpression]
  var order: [SortKey] = []
  var count = 1
  /// For min and max: the first that is not null in the order's one key, if there is any.
  var ignoresNulls = false
  /// For both of them: the last one, too. A row may come twice.
  var isFromBothEnds = false
}

extension FirstRows {
  /// Nil where an aggregate needs all rows.
  init?(_ node: AggregateNode) {
    self.init(groups: node.keys.map(\.expression), ignoresNulls: true)
    for call in node.aggregates.lazy.map(\.call) {
      let isMaximum = call.function.kind == .maximum
      let isExtreme = call.isPlainExtreme
      guard call.filter == nil, isExtreme || call.isDistinct else { return nil }
      if isExtreme, order.isEmpty {
        order = [SortKey(call.arguments[0], descending: isMaximum, nullsFirst: false)]
      } else if isExtreme, order[0].expression.isSame(as: call.arguments[0]) {
        isFromBothEnds = isFromBothEnds || order[0].descending != isMaximum
      } else {
        groups += call.arguments
      }
    }
  }
}

extension Planner {
  private static let mostNodesAboveScan = 8

  /// `input`, whose scan knows which rows are `enough` if it reads one table and can test `filters`.
  func telling(_ input: LogicalPlan, _ enough: FirstRows?, filters: [TypedExpression]) -> LogicalPlan {
    guard let enough, filters.allSatisfy(isTestedByScan) else { return input }
    return telling(input, enough, tested: slots(filters), depth: 0) ?? input
  }

  private func isTestedByScan(_ condition: TypedExpression) -> Bool {
    !condition.callsVolatile
      && !condition.contains { part in
        // EXISTS and IN may become joins.
        guard case .subplan(let id, let arguments, _) = part.node else { return false }
        return !arguments.isEmpty || !binder.subqueries[id].outer.isEmpty
      }
  }

  private func telling(_ node: LogicalPlan, _ enough: FirstRows, tested: SlotSet, depth: Int) -> LogicalPlan? {
    guard depth < Self.mostNodesAboveScan else { return nil }
    switch node {
    case .scan(var scan):
      guard (scan.keySlot ?? scan.possibleKeySlot).map(tested.contains) != true else { return nil }
      scan.enough = enough
      return .scan(scan)
    case .filter(let input, let condition) where isTestedByScan(condition):
      return telling(input, enough, tested: tested.union(slots(condition)), depth: depth + 1).map {
        .filter($0, condition)
      }
    case .sort(let input, let keys) where depth == 0:
      // The first rows of an input that is sorted are those of its order.
      var enough = enough
      if enough.order.isEmpty, !enough.ignoresNulls { enough.order = keys } else { return nil }
      return telling(input, enough, tested: tested, depth: 1).map { .sort($0, keys) }
    case .project(let input, let items):
      let areTested = items.filter { tested.contains($0.slot) }.map(\.expression)
      guard areTested.allSatisfy(\.isColumn), !items.contains(where: \.expression.callsVolatile) else { return nil }
      let own = Dictionary(items.map { ($0.slot, $0.expression) }, uniquingKeysWith: { a, _ in a })
      return telling(input, renamed(enough, own), tested: tested.union(slots(areTested)), depth: depth + 1).map {
        .project($0, items)
      }
    case .common(let id, let slots, _):
      return inlined(id, slots).flatMap { telling($0, enough, tested: tested, depth: depth + 1) }
    default: return nil
    }
  }

  /// In terms of what its columns are computed of.
  func renamed(_ enough: FirstRows, _ map: [FrameSlot: TypedExpression]) -> FirstRows {
    func renamed(_ key: TypedExpression) -> TypedExpression { canReplace(map, in: key) ? substitute(key, map) : key }
    var enough = enough
    enough.groups = enough.groups.map(renamed)
    for place in enough.order.indices { enough.order[place].expression = renamed(enough.order[place].expression) }
    return enough
  }
}
