internal import Values

// Conditions and orders move below a projection in terms of what its columns are computed of.

extension Planner {
  /// In a chain of queries of which each names a column of the one before twice, an expression would double with each.
  private static let mostRepeatedNodes = 1000
  private static let mostSubstitutedDepth = 100

  /// Whether what slots are computed of can stand in their place: not where a subquery reads them, which finds them in the row,
  /// nor where the expression would grow too much.
  func canReplace(_ map: [FrameSlot: TypedExpression], in expression: TypedExpression) -> Bool {
    var (isPossible, added, largest) = (true, 0, 0)
    func visit(_ part: TypedExpression, _ depth: Int) {
      guard isPossible else { return }
      if case .subplan(let id, _, _) = part.node, binder.subqueries[id].outer.contains(where: { map[$0] != nil }) {
        isPossible = false
      } else if case .column(let slot) = part.node, let more = map[slot]?.descendantCount, more > 0 {
        (added, largest) = (added + more, max(largest, more))
        isPossible = depth < Self.mostSubstitutedDepth && added - largest <= Self.mostRepeatedNodes
      }
      part.forEachChild { visit($0, depth + 1) }
    }
    visit(expression, 0)
    return isPossible
  }

  func substitute(_ expression: TypedExpression, _ map: [FrameSlot: TypedExpression]) -> TypedExpression {
    expression.rewritten { node in
      if case .column(let slot) = node.node, let replacement = map[slot] { return replacement }
      return node
    }
  }
}

extension TypedExpression {
  fileprivate var descendantCount: Int {
    var count = 0
    forEachChild { count += 1 + $0.descendantCount }
    return count
  }
}
