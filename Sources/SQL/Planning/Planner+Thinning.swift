internal import Platform
internal import Values

// To DISTINCT, min, max and their kin a row that comes again says nothing. Joins make many such rows: a film with 30 words and
// 40 parts comes 1,200 times. Below those operators
//
// 1. repeated rows are dropped before a join that would multiply them (ThinningSource);
// 2. a join ends with a row's first partner where all others would look the same;
// 3. an outer join of whose partners nothing is read is left out.
//
// Joins are ordered as if none of that were done: how many rows repeat shows only while they run.

extension Planner {
  /// `node`, with the same rows, of which each may come less often.
  ///
  /// - Parameters:
  ///   - input: what it is the plan of.
  ///   - computed: what else is computed of its rows, or has gone into it as filters.
  func thinned(_ node: PlanNode, of input: LogicalPlan, computed: @autoclosure () -> [TypedExpression]) -> PlanNode {
    guard mayMemoize, node.endsWithJoin, isPure(input, computed()) else { return node }
    return thinned(node)
  }

  private func thinned(_ node: PlanNode) -> PlanNode {
    guard !StackGuard.isLow, !mustStop() else { return node }
    var result = node
    switch node.kind {
    case .filter(let input, let condition): result.kind = .filter(thinned(input), condition)
    case .gate(let input, let condition): result.kind = .gate(thinned(input), condition)
    case .project(let input, let items): result.kind = .project(thinned(input), items)
    case .sort(let input, let keys, let saved, let presorted):
      result.kind = .sort(thinned(input), keys, saved: saved, presorted: presorted)
    case .nestedLoop(.left, let rows, _, _, []), .hashJoin(.left, let rows, _, _, _, [], _),
      .hashJoin(.right, _, let rows, _, _, _, []):
      result = thinned(rows)
    case .mergeJoin(let plan, let rows, _) where plan.kind == .left && plan.rightSlots.isEmpty: result = thinned(rows)
    case .nestedLoop(let kind, var outer, var inner, let condition, let innerSlots):
      outer = thinned(outer)
      if let read = node.fanOut {
        outer = withoutRepeats(outer, in: read.outerSlots)
        if read.areRowsAlike { inner = firstRow(of: inner) }
      }
      result.kind = .nestedLoop(kind, outer: outer, inner: inner, condition: condition, innerSlots: innerSlots)
      result.fanOut = nil
    case .hashJoin(var kind, let probe, let build, let keys, let condition, let buildSlots, let probeSlots):
      if kind == .inner, condition == nil {
        if buildSlots.isEmpty { kind = .semi } else if probeSlots.isEmpty, !build.isSteady { kind = .rightSemi }
      }
      // A look for a repeated row costs as much as the join does for one with a single partner.
      func side(_ rows: PlanNode, _ read: SlotSet) -> PlanNode {
        let columns = read.map { TypedExpression.column($0, binder.slotTypes[$0]) }
        let pays = node.rows >= 3 * rows.rows && (rows.endsWithJoin || 2 * groups(columns, of: rows.rows) <= rows.rows)
        return pays && kind != .semi && kind != .rightSemi ? withoutRepeats(thinned(rows), in: read) : thinned(rows)
      }
      result.kind = .hashJoin(
        kind, probe: side(probe, slots(keys.map(\.probe)).union(probeSlots)),
        build: side(build, slots(keys.map(\.build)).union(buildSlots)), keys: keys, condition: condition,
        buildSlots: buildSlots, probeSlots: probeSlots)
    case .mergeJoin(var plan, let left, let right):
      if plan.rightSlots.isEmpty, plan.kind == .inner { plan.kind = .semi }
      result.kind = .mergeJoin(plan, left: thinned(left), right: thinned(right))
    default: break
    }
    result.isSteady = node.isSteady
    // A join that is left out may have known more of the order than its side does: see `JoinTies`.
    if !node.order.isEmpty { result.order = node.order }
    return result
  }

  private func withoutRepeats(_ node: PlanNode, in read: SlotSet) -> PlanNode {
    guard node.mayRepeat(in: read) else { return node }
    var result = PlanNode(
      .thinning(node, slots: read.sorted()), rows: node.rows, startup: node.startup, cost: node.cost, order: node.order)
    result.isSteady = node.isSteady
    return result
  }

  private func firstRow(of node: PlanNode) -> PlanNode {
    let kind: PhysicalOperator =
      if case .memoize(let input, let plan) = node.kind { .memoize(firstRow(of: input), plan) } else {
        .limit(node, count: .constant(.int(1), .int8), offset: nil, withTies: nil)
      }
    return PlanNode(kind, rows: min(node.rows, 1), startup: node.startup, cost: node.cost)
  }
}

/// What is read of the two sides of a lookup that may find several rows.
final class FanOut: Sendable {
  /// By the lookup, and behind it.
  let outerSlots: SlotSet
  /// Whether nothing that is read behind it tells the rows of one lookup apart.
  let areRowsAlike: Bool

  init(outerSlots: SlotSet, areRowsAlike: Bool) { (self.outerSlots, self.areRowsAlike) = (outerSlots, areRowsAlike) }
}

extension PlanNode {
  fileprivate var endsWithJoin: Bool {
    switch kind {
    case .nestedLoop, .hashJoin, .mergeJoin: true
    case .filter(let input, _), .gate(let input, _), .project(let input, _), .sort(let input, _, _, _):
      !StackGuard.isLow && input.endsWithJoin
    default: false
    }
  }

  /// Whether rows may be equal in some slots. A guess, on which only time depends.
  func mayRepeat(in read: SlotSet) -> Bool {
    guard !StackGuard.isLow else { return false }
    switch kind {
    case .scan(let plan):
      return !plan.path.isPoint && !plan.scan.table.uniquePlaces.contains { read.contains(plan.scan.base + $0) }
    case .thinning(_, let slots): return !slots.allSatisfy(read.contains)
    case .oneRow, .empty, .limit, .aggregate, .distinct: return false
    case .nestedLoop(.semi, let outer, _, _, _), .nestedLoop(.anti, let outer, _, _, _):
      return outer.mayRepeat(in: read)
    default: return kind.inputs.isEmpty || kind.inputs.contains { $0.mayRepeat(in: read) }
    }
  }
}

extension AggregateCall {
  /// Whether its value stays the same when a row comes again. `bool_and` is a minimum, `bool_or` a maximum.
  var ignoresRepeats: Bool { isDistinct || isPlainExtreme }

  /// A minimum or maximum for which any of equal values will do. ORDER BY chooses between 1.0 and 1.00.
  var isPlainExtreme: Bool { (function.kind == .minimum || function.kind == .maximum) && orderBy.isEmpty }
}
