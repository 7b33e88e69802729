internal import Values

// `(a, b) IN ((1, 2), (3, 4), …)` and `id BETWEEN 1 AND 5 OR id BETWEEN 70 AND 75 OR …`: where the bounds of one key say all of
// each arm, the OR is one scan of those pieces of it. It gives each row once and in the key's order, and no arm is estimated.

extension Planner {
  /// A way to read a table by the pieces of an OR, which has not been estimated yet.
  struct Pieces {
    var path: AccessPath
    var rest: [TypedExpression]
    /// How many keys or intervals are sought.
    var count: Int
    /// Each has one row at most.
    var arePoints: Bool
  }

  /// By the first OR of many arms that some key has the pieces of.
  func pieces(of scan: TableScan, needed: SlotSet, filters: [TypedExpression]) -> Pieces? {
    func isLong(_ condition: TypedExpression) -> Bool {
      if case .or(let arms) = condition.node { arms.count > Self.mostArmsTested } else { false }
    }
    guard filters.contains(where: isLong), scan.isOnly || !binder.catalog.hasMembers(scan.table),
      scan.guards.count + filters.count <= Self.usualConditions, !(scan.guards + filters).contains(where: \.isNeverTrue)
    else { return nil }
    for place in filters.indices.filter({ isLong(filters[$0]) }).prefix(Self.mostConditionsTried) {
      var others = filters
      let condition = others.remove(at: place)
      others = scan.guards.filter { $0.constantValue != .bool(true) } + ordered(others)
      // Lists of the others would be multiplied by the arms.
      let keys = keyConditions(others, scan).filter { $0.count == 1 }
      var best: Pieces?
      for index in [nil] + scan.table.secondaryIndexes.map(Optional.some) where best?.arePoints != true {
        guard var found = pieces(of: condition, along: index, scan, others, keys) else { continue }
        if let index {
          found.path.isIndexOnly =
            scan.keySlot == nil && isCovered(needed, TypedExpression.conjunction(found.rest), index, scan)
        }
        if found.arePoints || best.map({ found.rest.count < $0.rest.count }) ?? true { best = found }
      }
      if let best { return best }
    }
    return nil
  }

  private func keyConditions(_ conditions: [TypedExpression], _ scan: TableScan) -> [KeyCondition] {
    KeyConditions.find(conditions.map(\.withoutRelabelledOperands), own: scan.slots) { self.slots($0) }
  }

  /// - Parameter keys: what `others` say.
  private func pieces(
    of condition: TypedExpression, along index: IndexDescriptor?, _ scan: TableScan, _ others: [TypedExpression],
    _ keys: [KeyCondition]
  ) -> Pieces? {
    guard index?.hasItems != true, case .or(let arms) = condition.node,
      let predicate = impliedParts(of: index, scan, others)
    else { return nil }
    let indexKeys = boundedKeys(scan.table, index)
    var path = AccessPath(index: index, keyColumns: indexKeys.map(\.keyColumn))
    var arePoints = index?.refusesDuplicates ?? scan.table.primaryIndex?.refusesDuplicates ?? false
    var (count, usedByAll) = (0, Array(others.indices))
    for arm in arms {
      let own = arm.conjuncts
      // Where they say as much as the others, the arm's own are taken.
      var known = keyConditions(own, scan)
      for place in known.indices { known[place].conjunct += others.count }
      var piece = AccessPath(index: index, keyColumns: path.keyColumns)
      let (used, combinations) = addBounds(indexKeys, scan, others + own, known + keys, to: &piece)
      guard own.indices.allSatisfy({ used.contains(others.count + $0) }), piece.overlapped == nil, !mustStop(after: 64)
      else { return nil }
      usedByAll.removeAll { !used.contains($0) }
      arePoints = arePoints && piece.equal.count == indexKeys.count && !piece.equal.contains(where: \.isOfNull)
      count += combinations
      path.pieces.append(piece)
    }
    path.isKeyList = arePoints && index == nil
    path.conditions = usedByAll.map { others[$0] } + [condition]
    return Pieces(
      path: path, rest: remaining(others, used: usedByAll, predicate: predicate), count: count, arePoints: arePoints)
  }

  /// Whether no other way need be looked for: to fetch its rows, once, takes no longer than to plan for them.
  func isSureToWin(_ pieces: Pieces, _ scan: TableScan) -> Bool {
    pieces.arePoints && isComputedOnce && pieces.count <= 8 * pieces.path.pieces.count
      && (pieces.rest.isEmpty || !mayHaveBounds(scan, pieces.rest))
  }

  /// What a scan's cost leaves out where it seeks all combinations of long lists, as of the values that an OR names.
  func uncountedSeeks(_ node: PlanNode) -> Double {
    guard case .scan(let plan) = node.kind else { return 0 }
    let count = plan.path.equal.reduce(1.0) { if case .anyOf(let list) = $1 { $0 * Double(list.count) } else { $0 } }
    return max(count - Double(Cost.mostCountedSeeks), 0) * (plan.path.isKeyList ? Cost.point : Cost.seek)
  }

  func scan(_ scan: TableScan, by pieces: Pieces, needed: SlotSet, wanted: [SortKey]) -> PlanNode {
    var path = pieces.path
    let total = rows(scan.table)
    let matched =
      pieces.arePoints ? min(total, Double(pieces.count)) : total * fraction(path.conditions, of: scan)
    let resulting = max(matched * fraction(pieces.rest, of: scan), min(total, 0.001))
    let rowCost = path.index == nil ? 1 : path.isIndexOnly ? Cost.indexRow : Cost.fetch
    let cost =
      (path.isKeyList ? Cost.point : Cost.seek) * Double(pieces.count)
      + matched * (rowCost + Cost.test * Double(pieces.rest.count)) + resulting * longCost(scan, needed)
    path.reverse = !wanted.isEmpty
    let backward = Planner.shared(order(of: scan, path, wanted: wanted), wanted)
    path.reverse = false
    path.reverse = backward > Planner.shared(order(of: scan, path, wanted: wanted), wanted)
    return PlanNode(
      .scan(scanPlan(scan, path, TypedExpression.conjunction(pieces.rest), needed: needed)), rows: resulting,
      cost: cost, order: order(of: scan, path, wanted: wanted))
  }
}

extension KeyBound {
  fileprivate var isOfNull: Bool { if case .isNull = self { true } else { false } }
}
