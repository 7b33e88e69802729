internal import Values

// `a = 1 OR b = 2`: a scan for each arm, one after the other, unless they are pieces of one key (Planner+Pieces.swift).
//
// A row may satisfy several arms. With few arms, each leaves out the rows of those before it. Such tests grow by the square of
// the arms, so with many, or slow ones, the keys of the rows are remembered instead. An arm may have arms of its own, but those may not.
// Where keys are remembered, what may fail in a later arm is left out of its scan, and the whole OR is tested above them all.
//
// Several permissive policies are such an OR, too. Its arms stay guards, which are tested before all that the statement says.

extension Planner {
  static let mostArmsTested = 8
  private static let mostArms = 5000
  static let mostConditionsTried = 4
  /// What planning an arm takes: many are tried only where the other way costs more than that.
  private static let armCost = 300.0
  /// What each of the other conditions adds to that, where there are more than a person would write.
  private static let conditionCost = 30.0
  static let usualConditions = 32

  /// The cheapest way to read a table under `filters`: as a whole, along one index, or by an index for each arm of an OR.
  func read(
    _ scan: TableScan, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    if excludeEachOther(filters) { return PlanNode(.empty, rows: 0, cost: 0) }
    var node = cheapestWay(scan, needed: needed, filters: filters, wanted: wanted, limit: limit)
    // `WHERE city = $1 ORDER BY city, made`, where no index begins with the city.
    if wanted.count > 1, limit != nil, Planner.shared(node.order, wanted) == 0, node.cost > Cost.leastRows,
      case let fixed = fixedColumns(of: scan.slots, by: filters, { _ in true }),
      case let rest = Array(wanted.drop { $0.expression.withoutRelabel.columnSlot.map(fixed.contains) ?? false }),
      1..<wanted.count ~= rest.count,
      case let other = cheapestWay(scan, needed: needed, filters: filters, wanted: rest, limit: limit),
      case let shared = Planner.shared(other.order, rest), shared > 0
    {
      node = other
      node.order = wanted.dropLast(rest.count - shared)
    }
    if !scan.isMember { node.cost += askingCost(filters, leaving: node.rows) }
    return node
  }

  private func cheapestWay(
    _ scan: TableScan, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    var scan = scan
    scan.guards.forEach(noteAsked)
    if !scan.guards.isEmpty, !scan.isMember { scan.guards = scan.guards.flatMap(parts(of:)) }
    let pieces = pieces(of: scan, needed: needed, filters: filters)
    if let pieces, isSureToWin(pieces, scan) { return self.scan(scan, by: pieces, needed: needed, wanted: wanted) }
    var one = self.scan(scan, needed: needed, filters: filters, wanted: wanted, limit: limit)
    func weight(_ node: PlanNode) -> Double {
      guard let limit, !wanted.isEmpty, Planner.satisfies(node.order, wanted) else { return node.cost }
      // It ends early, and arms have to be read whole and sorted: they must be far cheaper.
      return node.startup + (node.cost - node.startup) * min(1, max(limit, 1) / max(node.rows, 1)) / 4
    }
    if let pieces {
      let node = self.scan(scan, by: pieces, needed: needed, wanted: wanted)
      // With a filter, its first rows may come late.
      let endsEarly = pieces.rest.isEmpty || Planner.satisfies(one.order, wanted)
      var other = one
      other.cost += uncountedSeeks(one)
      if (endsEarly ? weight(node) : node.cost) < weight(other) { one = node }
    }
    func hasArms(_ condition: TypedExpression) -> Bool { arms(of: condition, scan) != nil }
    guard filters.contains(where: hasArms) || scan.guards.contains(where: hasArms) else { return one }
    var whole = one
    func findsWords(_ filter: TypedExpression) -> Bool {
      arms(of: filter, scan) != nil && filter.contains(\.findsWords)
    }
    if filters.contains(where: findsWords) {
      whole.cost += Cost.slowCall * rows(scan.table) * fraction(filters.filter { !findsWords($0) }, of: scan)
    }
    if limit != nil, !wanted.isEmpty, Planner.satisfies(one.order, wanted) { hasHoped = true }
    // Each arm tests the other filters, but for those that must see a row once: `pg_try_advisory_lock(id)`.
    let (below, above) = (filters.filter(mayRepeat), filters.filter { !mayRepeat($0) })
    let places = (scan.guards.allSatisfy(mayRepeat) ? 0 : scan.guards.count)..<scan.guards.count + below.count
    // The table may have the first rows before an index has been tried.
    let endsEarly = limit != nil && mayHope && Planner.shared(one.order, wanted) >= min(wanted.count, 1)
    let several = byArms(
      scan, needed.union(slots(above)), below, among: places, toBeat: weight(whole), isNested: false,
      openShare: endsEarly ? 1 : Self.openIntervalShare)
    return several.map { filtered($0, above) } ?? one
  }

  /// Whether a condition may be computed again for the same row. A subquery that reads nothing around it runs once anyway.
  private func mayRepeat(_ condition: TypedExpression) -> Bool {
    !condition.callsVolatile
      && !condition.contains { part in
        guard case .subplan(let id, _, _) = part.node else { return false }
        return !binder.subqueries[id].outer.isEmpty && !isPure(part)
      }
  }

  /// The cheapest way by one of the conditions at `places`, guards and then filters, if it costs less than `toBeat`.
  ///
  /// - Parameter openShare: the part of its cost that an arm counts with which tries an open interval.
  private func byArms(
    _ scan: TableScan, _ needed: SlotSet, _ filters: [TypedExpression], among places: Range<Int>, toBeat: Double,
    isNested: Bool, openShare: Double
  ) -> PlanNode? {
    var best: PlanNode?
    var triesLeft = Self.mostConditionsTried
    for place in places where triesLeft > 0 && toBeat > Cost.point {
      let isGuard = place < scan.guards.count
      let condition = isGuard ? scan.guards[place] : filters[place - scan.guards.count]
      guard let arms = arms(of: condition, scan), !arms.contains(where: { onlyRulesOut($0, scan) }),
        !mustStop(after: arms.count * filters.count)
      else { continue }
      let toBeat = best?.cost ?? toBeat
      let ownCost = arms.count <= Self.mostArmsTested ? 0 : Self.armCost
      let othersCost = Double(max(filters.count - Self.usualConditions, 0)) * Self.conditionCost
      guard Double(arms.count) * (ownCost + othersCost) < toBeat else { continue }
      var (scan, rest) = (scan, filters)
      if isGuard { scan.guards.remove(at: place) } else { rest.remove(at: place - scan.guards.count) }
      // Estimates take much longer than a look at the indexes.
      let mayHelp = arms.allSatisfy { arm in
        mayHaveBounds(scan, rest + arm.conjuncts)
          || !isNested && arm.conjuncts.contains { self.arms(of: $0, scan) != nil }
      }
      guard mayHelp else { continue }
      triesLeft -= 1
      let among = isGuard ? nil : place - scan.guards.count
      best =
        scans(of: arms, at: among, scan, needed, rest, toBeat: toBeat, isNested: isNested, openShare: openShare) ?? best
    }
    return best
  }

  /// - Parameter written: where their OR stood in `rest`, whose later conditions it may keep from failing; nil of a guard.
  private func scans(
    of arms: [TypedExpression], at written: Int?, _ scan: TableScan, _ needed: SlotSet, _ rest: [TypedExpression],
    toBeat: Double,
    isNested: Bool, openShare: Double
  ) -> PlanNode? {
    var (scan, needed) = (scan, needed)
    let isByKeys = arms.count > Self.mostArmsTested || arms.dropLast().contains { $0.contains(\.findsWords) }
    if isByKeys {
      guard scan.guards.allSatisfy(mayRepeat) else { return nil }
      let key = scan.keySlot ?? binder.newSlot(.bytea)
      scan.keySlot = key
      needed.insert(key)
    }
    var nodes: [PlanNode] = []
    var (rows, cost) = (0.0, 0.0)
    var wider: [Int: TypedExpression] = [:]
    for (place, own) in arms.lazy.map(\.conjuncts).enumerated() {
      let others = isByKeys ? [] : arms[..<place].map { TypedExpression(.isTruth($0, .isTrue, negated: true), .bool) }
      var (scan, filters) = (scan, rest)
      // An arm may fail of the rows that those before it take.
      let first = others.count + (written.map { scan.guards.count + $0 } ?? 0)
      if let written {
        filters.insert(contentsOf: others + own, at: written)
      } else {
        scan.guards = others + own + scan.guards
      }
      var node = self.scan(scan, needed: needed, filters: filters, wanted: [], limit: nil)
      let inner = first..<first + (isNested ? 0 : own.count)
      if let several = byArms(
        scan, needed, filters, among: inner, toBeat: node.cost, isNested: true, openShare: openShare)
      {
        node = several
      } else if !node.hasBounds, !node.readsPartialIndex {
        return nil
      }
      if isByKeys, place > 0, case let safe = own.filter({ !mayFail($0, over: scan) || !node.onlyTests($0) }),
        safe.count < own.count
      {
        wider[place] = TypedExpression.conjunction(safe)
      }
      rows += node.rows
      cost +=
        node.cost * (node.triesInterval ? openShare : 1) + (isByKeys ? node.rows * Cost.hashBuild : 0)
      guard cost < toBeat, !mustStop(after: 1024) else { return nil }
      // What says nothing of the row may be there to keep the bounds from failing.
      let guards = TypedExpression.conjunction(own.filter { slots($0).isDisjoint(with: scan.slots) })
      nodes.append(
        guards.map(node.behindGate) ?? node)
    }
    if let written, !wider.isEmpty {
      let later = Array(rest[written...])
      let above: [TypedExpression] = [TypedExpression(.or(arms), .bool)] + later.filter { mayFail($0, over: scan) }
      let below: [TypedExpression] = Array(rest[..<written]) + later.filter { !mayFail($0, over: scan) }
      let widened: [TypedExpression] = arms.indices.map { wider[$0] ?? arms[$0] }
      needed.formUnion(slots(above))
      guard
        let found = scans(
          of: widened, at: written, scan, needed, below, toBeat: toBeat, isNested: isNested, openShare: openShare)
      else {
        return nil
      }
      var tested = filtered(found, above)
      tested.rows = rows
      return tested
    }
    let all = PlanNode(.append(nodes.map { ($0, []) }, slots: []), rows: rows, cost: cost)
    guard isByKeys, let key = scan.keySlot else { return all }
    let saved = needed.intersection(LogicalPlan.scan(scan).slots).sorted()
    return PlanNode(.distinct(all, [.column(key, .bytea)], saved: saved, sorted: false), rows: rows, cost: cost)
  }

  /// Whether a condition may fail of some of the table's rows, and not of others.
  private func mayFail(_ condition: TypedExpression, over scan: TableScan) -> Bool {
    condition.mayNeedGuard && condition.contains { !$0.onlyCompares && !slots($0).isDisjoint(with: scan.slots) }
  }

  /// Of an OR or of `5 IN (a, b)`.
  private func arms(of condition: TypedExpression, _ scan: TableScan) -> [TypedExpression]? {
    let arms: [TypedExpression]
    switch condition.node {
    case .or(let parts): arms = parts
    case .inList(let subject, let list, let function, false)
    where list.allSatisfy({ !slots($0).isDisjoint(with: scan.slots) }):
      arms = list.map { TypedExpression(.call(function, [subject, $0]), .bool, at: condition.position) }
    default: return nil
    }
    return arms.count <= Self.mostArms ? arms : nil
  }

  /// As the arms of `(a, b) NOT IN (…)`: its scan would read all that one without the OR does.
  private func onlyRulesOut(_ arm: TypedExpression, _ scan: TableScan) -> Bool {
    guard let (comparison, subject, _) = arm.comparison, comparison == .notEqual, let slot = subject.columnSlot else {
      return false
    }
    return scan.columnSlots.contains(slot) && scan.table.secondaryIndexes.allSatisfy { $0.predicate == nil }
  }

  /// Whether an index, or the table's own order, may have the rows together that satisfy the conditions.
  func mayHaveBounds(_ scan: TableScan, _ filters: [TypedExpression]) -> Bool {
    let own = SlotSet(scan.columnSlots)
    let conditions = (scan.guards + filters).map(\.withoutRelabelledOperands)
    let keys = KeyConditions.find(conditions, own: own) { self.slots($0) }
    return ([nil] + scan.table.secondaryIndexes.map(Optional.some)).contains { index in
      if index?.hasItems == true || (index ?? scan.table.primaryIndex)?.nestedPlace != nil { return true }
      if index?.predicate != nil, impliedParts(of: index, scan, scan.guards + filters) != nil { return true }
      let columns = (index ?? scan.table.primaryIndex)?.keys ?? []
      // A skip scan may begin with the second.
      return columns.indices.prefix(2).contains { first in
        var path = AccessPath(index: first == 0 ? index : nil)
        _ = addBounds(Array(columns[first...]), scan, conditions, keys, to: &path)
        return path.hasBounds
      }
    }
  }
}

extension PlanNode {
  /// Whether it is a scan that tests a condition, and does not find its rows by it.
  fileprivate func onlyTests(_ condition: TypedExpression) -> Bool {
    guard case .scan(let plan) = kind, let filter = plan.filter else { return false }
    return filter.conjuncts.has(condition) && !plan.path.conditions.has(condition)
  }

  fileprivate var readsPartialIndex: Bool {
    if case .scan(let plan) = kind { plan.path.index?.predicate != nil } else { false }
  }
}
