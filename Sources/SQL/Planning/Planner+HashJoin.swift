internal import Syntax
internal import Values

extension Planner {
  /// Joins two sides that are both read as a whole: by a hash table over one of them, or every row with every other.
  ///
  /// - Parameter isRepeatable: whether computing rows and conditions does nothing else.
  func joinedAsWhole(
    _ kind: JoinKind, _ left: PlanNode, _ leftSlots: SlotSet, _ right: PlanNode, _ rightSlots: SlotSet,
    _ conditions: [TypedExpression], rows: Double, needed: SlotSet, isReadToEnd: Bool = true, keepsRight: Bool = false,
    isRepeatable: @autoclosure () -> Bool = false
  ) -> PlanNode {
    var keys: [HashKey] = []
    var others: [TypedExpression] = []
    for condition in conditions {
      if let key = hashKey(condition, leftSlots, rightSlots) { keys.append(key) } else { others.append(condition) }
    }
    keys += others.compactMap { keyWithNulls($0, leftSlots, rightSlots) }
    let residual = TypedExpression.conjunction(ordered(others))
    let used = needed.union(slots(others))
    let leftSaved = leftSlots.intersection(used).sorted()
    let rightSaved = rightSlots.intersection(used).sorted()
    let asksForOne = kind == .semi || kind == .anti
    let right = asksForOne && rightSaved.count == 1 ? extremes(of: right, rightSlots, keys, residual) ?? right : right
    let cost = left.cost + right.cost
    // The smaller side is kept, or one that then need not be read again. Any other join than an inner one goes along its left
    // side, unless that is much the smaller.
    var keepsLeft = kind == .inner && left.rows < right.rows
    if kind == .left || asksForOne, !keys.isEmpty, JoinCost.keepsLeft(left.rows, of: right.rows), !right.isSteady {
      keepsLeft =
        (isReadToEnd || left.cost < right.cost) && (kind == .left || Band(residual, kept: rightSaved) == nil)
        && isRepeatable()
    }
    if kind == .inner, isReadToEnd, left.isSteady != right.isSteady {
      let saved =
        left.isSteady ? slots(keys.map(\.probe)).sorted() + leftSaved : slots(keys.map(\.build)).sorted() + rightSaved
      if isWorthKeeping(left.isSteady ? left : right, saved) { keepsLeft = left.isSteady }
    }
    if keepsRight { keepsLeft = false }
    var (kept, other) = keepsLeft ? (left, right) : (right, left)
    if keepsLeft, kind != .inner { kept.isSteady = false }
    let (keptSaved, otherSaved) = keepsLeft ? (leftSaved, rightSaved) : (rightSaved, leftSaved)
    var joining = JoinCost.hash(kept: kept.rows, others: other.rows, output: rows)
    if keys.isEmpty, kind != .full {
      guard min(kept.rows, other.rows) > Self.mostRowsTried, Band(residual, kept: keptSaved) != nil else {
        return product(
          kind, other, kept, residual, saved: keptSaved, cost: cost, rows: rows, isRepeatable: isRepeatable())
      }
      // How narrow a band is nobody knows: lookups, which read neither side whole, keep their advantage.
      joining = JoinCost.product(other.rows, kept.rows, output: rows)
    }
    if let residual, !keys.isEmpty {
      joining += Cost.pair * pairsInVain(kind, keys, residual, kept: (kept.rows, keptSaved), others: other.rows)
    }
    if keepsLeft { keys = keys.map { HashKey(probe: $0.build, build: $0.probe, order: $0.order) } }
    let way = keepsLeft ? kind.mirrored : kind
    var node = PlanNode(
      .hashJoin(
        way, probe: other, build: kept, keys: keys, condition: residual, buildSlots: keptSaved, probeSlots: otherSaved),
      rows: rows, startup: other.startup + kept.cost + kept.rows * Cost.hashBuild, cost: cost + joining)
    node.maySpareRows = !way.givesLoneLeftRows && other.cost >= Cost.leastRows && isRepeatable()
    return node
  }

  /// `EXISTS (… b.key = a.key AND b.x > a.x)` is decided by the greatest x of each key. Nil unless that leaves few of the rows.
  /// It takes the slot of x, so the condition stays as it is; the join may keep nothing else of the side.
  private func extremes(of side: PlanNode, _ own: SlotSet, _ keys: [HashKey], _ rest: TypedExpression?) -> PlanNode? {
    guard side.rows >= Cost.leastRows, var (comparison, subject, other) = rest?.comparison else { return nil }
    if slots(subject).isDisjoint(with: own) { (comparison, subject, other) = (comparison.flipped, other, subject) }
    let grouped = slots(keys.map(\.build))
    let columns = grouped.sorted().map { TypedExpression.column($0, binder.slotTypes[$0]) }
    let rows = groups(columns, of: side.rows)
    guard let isGreater = comparison.isLowerBound, let slot = subject.withoutRelabel.columnSlot, own.contains(slot),
      !grouped.contains(slot), slots(other).isDisjoint(with: own), !other.callsVolatile, rows * 8 <= side.rows,
      keys.allSatisfy(\.build.withoutRelabel.isColumn),
      let call = try? binder.resolver.call(isGreater ? "max" : "min", [subject], among: [0], at: nil),
      case .aggregate(let function) = call.function, call.arguments[0].isSame(as: subject)
    else { return nil }
    let aggregate = AggregateNode(
      input: .oneRow, keys: zip(columns, grouped.sorted()).map(GroupKey.init), sets: [Array(columns.indices)],
      aggregates: [AggregateItem(call: AggregateCall(function, [subject.withoutRelabel]), slot: slot)],
      saved: grouped.union([slot]).sorted())
    let cost = side.cost + side.rows * Cost.hashProbe
    var node = PlanNode(
      .aggregate(aggregate, side, keys.isEmpty ? .plain : .hashed), rows: rows, startup: cost, cost: cost)
    node.isSteady = side.isSteady
    return node
  }

  /// How many pairs with equal keys fail the rest of a hash join's condition, beyond a few for each row: very many for
  /// `a.tenant = b.tenant AND b.id = ANY (a.ids)`.
  private func pairsInVain(
    _ kind: JoinKind, _ keys: [HashKey], _ rest: TypedExpression, kept: (rows: Double, slots: [FrameSlot]),
    others: Double
  ) -> Double {
    let partners = keys.reduce(kept.rows) { rows, key in
      rows / max(1, [key.probe, key.build].compactMap(distinctValues).max() ?? .infinity)
    }
    let passing = selectivity(together: rest.conjuncts)
    let endsEarly = kind == .semi || kind == .anti
    let failing = min(partners * (1 - passing), endsEarly ? 1 / max(passing, 1e-9) : .infinity)
    let pairs = max(0, failing - 8) * others
    guard pairs > 0, let band = Band(rest, kept: kept.slots), band.lower != nil, band.upper != nil else { return pairs }
    return min(pairs, (kept.rows + others) * Double(Band.searchCost))
  }

  /// So few rows are as quickly tried as searched.
  static let mostRowsTried = 24.0

  func product(
    _ kind: JoinKind, _ outer: PlanNode, _ inner: PlanNode, _ condition: TypedExpression?, saved: [FrameSlot],
    cost: Double, rows: Double, isRepeatable: @autoclosure () -> Bool
  ) -> PlanNode {
    let kept =
      isCheap(inner)
      ? inner : PlanNode(.materialize(inner, slots: saved), rows: inner.rows, startup: inner.cost, cost: inner.cost)
    let tried = spared(kept, unless: condition?.conjuncts ?? [], over: SlotSet(saved), isRepeatable: isRepeatable())
    var node = PlanNode(
      .nestedLoop(kind, outer: outer, inner: tried, condition: condition, innerSlots: saved), rows: rows,
      startup: outer.startup, cost: cost + JoinCost.product(outer.rows, inner.rows, output: rows), order: outer.order)
    node.maySpareRows = !kind.givesLoneLeftRows && outer.cost >= Cost.leastRows && isRepeatable()
    return node
  }

  private func isCheap(_ node: PlanNode) -> Bool {
    switch node.kind {
    case .oneRow, .common, .working, .materialize: true
    case .values(let rows, _): rows.count < 10 && !rows.joined().contains(where: \.callsVolatile)
    default: false
    }
  }

  /// `left side = right side`, as a key for hashing.
  func hashKey(
    _ condition: TypedExpression, _ leftSlots: SlotSet, _ rightSlots: SlotSet
  ) -> HashKey? {
    guard let (a, b) = condition.equated, let left = ValueOrder(a.type.id), let right = ValueOrder(b.type.id),
      left == right
    else { return nil }
    let aSlots = slots(a)
    let bSlots = slots(b)
    guard !a.callsVolatile, !b.callsVolatile else { return nil }
    if !aSlots.isDisjoint(with: leftSlots), aSlots.isDisjoint(with: rightSlots), !bSlots.isEmpty,
      bSlots.isSubset(of: rightSlots)
    {
      return HashKey(probe: a, build: b, order: left)
    }
    if !bSlots.isDisjoint(with: leftSlots), bSlots.isDisjoint(with: rightSlots), !aSlots.isEmpty,
      aSlots.isSubset(of: rightSlots)
    {
      return HashKey(probe: b, build: a, order: left)
    }
    return nil
  }
}
