internal import Values

// What calls a volatile function may be computed neither more nor less often than the statement says.

extension TypedExpression {
  /// A subquery that reads nothing around it does not count: it runs once.
  var callsVolatile: Bool {
    contains {
      switch $0.node {
      case .call(let function, _), .cast(_, .function(let function)): function.volatility == .volatile
      case .subplan(_, _, let isVolatile): isVolatile
      default: false
      }
    }
  }

  /// Whether no other volatile function than `random()` is called: nobody misses a call of that one whose value is not used.
  var isVolatileOnlyByChance: Bool {
    !contains {
      switch $0.node {
      case .call(let function, _), .cast(_, .function(let function)):
        function.volatility == .volatile && (function.routine != 0 || function.name != "random")
      case .subplan(_, _, let isVolatile): isVolatile
      default: false
      }
    }
  }
}

extension BoundQuery {
  var callsVolatile: Bool {
    var isFound = columns.contains(where: \.expression.callsVolatile)
    plan.forEachNode { isFound = isFound || $0.callsVolatileItself }
    return isFound
  }
}

extension Binder {
  /// With the tables of WITH that are computed anew whenever the query is.
  func callsVolatileEachTime(_ query: BoundQuery) -> Bool {
    var (open, seen) = ([query], Set<Int>())
    while let next = open.popLast() {
      if next.callsVolatile { return true }
      next.plan.forEachNode { node in
        guard case .common(let id, _, _) = node, case .query(let inner) = commonTables[id].body,
          !freeSlots(ofCommonTable: id).isEmpty, seen.insert(id).inserted
        else { return }
        open.append(inner)
      }
    }
    return false
  }
}

extension LogicalPlan {
  /// Whether reading it twice gives the same rows, and does nothing else.
  var isRepeatable: Bool {
    var isRepeatable = true
    forEachNode { node in
      if case .lock = node { isRepeatable = false }
      isRepeatable = isRepeatable && !node.callsVolatileItself
    }
    return isRepeatable
  }

  fileprivate var callsVolatileItself: Bool {
    switch self {
    case .function(let function), .projectSet(_, let function):
      for item in function.items {
        if case .set(let set, _) = item.call, set.volatility == .volatile { return true }
      }
    default: break
    }
    return expressions.contains(where: \.callsVolatile)
  }
}
