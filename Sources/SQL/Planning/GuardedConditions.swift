internal import Values

// One condition may be there to keep another from failing: `WHERE code::int > 0` over a view of what are numbers. PostgreSQL tests
// those with fewer calls first, and among equal ones the inner. Programs count on that.

extension [TypedExpression] {
  /// Adds the conditions of a view or an ON to those around it. Each list keeps its order.
  mutating func add(inner parts: [TypedExpression]) {
    guard !parts.isEmpty, let first = firstIndex(where: \.mayNeedGuard) else { return self += parts }
    var outer = self[first...].map { (condition: $0, calls: $0.mayNeedGuard ? $0.callCount : -1) }[...]
    removeSubrange(first...)
    for part in parts {
      let calls = part.mayNeedGuard ? part.callCount : 0
      while let next = outer.first, next.calls < calls { append(outer.removeFirst().condition) }
      append(part)
    }
    self += outer.map(\.condition)
  }
}

extension TypedExpression {
  /// Whether it may fail for some rows. A match with a given pattern fails for all or none.
  var mayNeedGuard: Bool {
    contains { part in
      guard !part.isLeakproofStep else { return false }
      guard case .call(let function, let sides) = part.node, sides.count == 2, function.routine == 0 else {
        return true
      }
      return function.symbol?.contains("~") != true || sides[1].contains(\.isColumn)
    }
  }

  fileprivate var callCount: Int {
    var count =
      switch node {
      case .cast(_, .viaText): 2
      case .call, .cast(_, .function), .isDistinct, .nullif, .inList, .quantified: 1
      default: 0
      }
    forEachChild { count += $0.callCount }
    return count
  }
}
