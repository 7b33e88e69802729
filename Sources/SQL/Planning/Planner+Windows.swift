internal import Syntax
internal import Values

// Window functions, and how many rows they have to see.

extension Planner {
  func window(
    _ window: WindowNode, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    var window = window
    window.partition.removeAll { $0.constantValue != nil }
    // Functions that nobody reads are not computed.
    let used = needed.union(slots(filters))
    if window.items.contains(where: { !used.contains($0.slot) }), LogicalPlan.window(window).isRepeatable {
      window.items.removeAll { !used.contains($0.slot) }
    }
    var node = window
    let own = SlotSet(window.items.map(\.slot))
    guard !own.isEmpty else {
      return plan(window.input, needed: needed, filters: filters, wanted: wanted, limit: limit)
    }
    let (below, above) = split(
      filters,
      acrossRows: { filter in
        !window.partition.isEmpty && reads(filter, only: window.partition, of: window.input.slots.union(own))
      })
    var inner = needed.union(slots(above)).subtracting(own)
    inner.formUnion(slots(window.partition))
    inner.formUnion(slots(window.order.map(\.expression)))
    for item in window.items { inner.formUnion(slots(TypedExpression(.window(item.call), .void).children)) }
    let keys = window.partition.map { SortKey($0) } + window.order
    var child: PlanNode
    let last = window.onlyCounts ? lastNumber(.rowNumber, of: window, above) : nil
    if let last, window.partition.isEmpty {
      let input = keys.isEmpty ? window.input : .sort(window.input, keys)
      child = self.limit(input, .constant(.int(last), .int8), nil, nil, needed: inner)
    } else if let count = enoughWithPeers(window, above) {
      child = self.limit(.sort(window.input, keys), .constant(.int(count), .int8), nil, keys, needed: inner)
    } else {
      let taken = rowsTaken(of: window, above, limit: Planner.satisfies(keys, wanted) ? limit : nil)
      let enough = last.map { FirstRows(groups: window.partition, order: window.order, count: Int($0)) }
      child = plan(
        telling(window.input, enough, filters: below), needed: inner, filters: below, wanted: keys,
        limit: taken)
      if taken == nil, let limit, child.cost > 10 * Cost.leastRows,
        Planner.shared(child.order, keys) == 0 || 2 * child.startup > child.cost,
        Planner.shared(keys, wanted) > 0,
        let read = rowsWithPeers(of: window, above, by: keys[0], among: child.rows, limit: limit),
        window.input.isRepeatable, spendOnReplanning(),
        case let other = plan(window.input, needed: inner, filters: below, wanted: keys, limit: read),
        Planner.shared(other.order, keys) > 0, other.cost(of: read) < child.cost
      {
        child = other
      }
    }
    let saved = window.input.slots.intersection(inner)
    if !keys.isEmpty, !Planner.satisfies(child.order, keys) { child = sorted(child, keys, saved: saved) }
    node.input = .oneRow
    if let both = joined(node, with: child) { return filtered(both, above) }
    let cost = child.cost + child.rows * (1 + Double(window.items.count))
    return filtered(
      PlanNode(
        .window(node, child, saved: saved.sorted()), rows: child.rows, startup: child.startup, cost: cost,
        order: child.order), of: .window(window), having: below, by: above, needed: needed)
  }

  /// How many of its input's rows a window is expected to read under `filters`; nil: all.
  private func rowsTaken(of window: WindowNode, _ filters: [TypedExpression], limit: Double?) -> Double? {
    guard WindowReach(window) != nil else { return nil }
    if let ceiling = window.ceiling(under: filters), let key = window.order.first?.expression {
      var last = 100.0
      if case .int(let known)? = folded(withValues(ceiling.value)).constantValue { last = Double(max(known, 1)) }
      let peers = peers(in: key) ?? 1
      return ceiling.item.counting == .denseRank ? last * peers : last + peers
    }
    // `rank() = 1` lets a few rows of each partition through, however long that is.
    let asked = slots(filters)
    guard let limit, !window.items.contains(where: { $0.counting != nil && asked.contains($0.slot) }) else {
      return nil
    }
    return filters.reduce(limit) { $0 / max(selectivity($1), 1e-6) }
  }

  /// The same where all rows are needed that are equal in the window's first key: by the window, or by a sort above it.
  private func rowsWithPeers(
    of window: WindowNode, _ filters: [TypedExpression], by key: SortKey, among rows: Double, limit: Double
  )
    -> Double?
  {
    guard !window.partition.isEmpty || WindowReach(window) != nil, let own = peers(in: key.expression) else {
      return nil
    }
    // A join may multiply them.
    let peers = max(own, rows / groups([key.expression], of: rows))
    guard let filter = filters.first else { return limit + peers }
    // The first row of each partition must pass: `n = 2` may find none at all.
    let functions: [WindowFunction] = [.rowNumber, .rank, .denseRank]
    guard filters.count == 1, let comparison = filter.comparison?.0,
      let last = functions.compactMap({ lastNumber($0, of: window, filters) }).first, comparison != .equal || last == 1
    else { return nil }
    return (limit + 1) * peers
  }

  /// Whether a condition reads the slots of `rows` only within `keys`, so that rows with the same keys pass or fail together.
  func reads(_ condition: TypedExpression, only keys: [TypedExpression], of rows: SlotSet) -> Bool {
    let computed = keys.filter { !$0.isColumn }
    let rest = condition.rewritten { part in
      computed.contains { $0.isSame(as: part) } ? .constant(.null, part.type) : part
    }
    return slots(rest).intersection(rows).isSubset(of: SlotSet(keys.compactMap(\.columnSlot)))
      && mayPrecedeGroups(condition, of: rows)
  }

  /// One node for a window that is written twice, so that its rows are kept once.
  private func joined(_ window: WindowNode, with child: PlanNode) -> PlanNode? {
    guard case .window(var first, let input, let saved) = child.kind,
      first.hasKeys(of: window), first.frame.isSame(as: window.frame),
      slots(LogicalPlan.window(window).expressions).isDisjoint(with: SlotSet(first.items.map(\.slot)))
    else { return nil }
    first.items += window.items
    return PlanNode(
      .window(first, input, saved: saved), rows: child.rows, startup: child.startup,
      cost: child.cost + child.rows * Double(window.items.count), order: child.order)
  }

  /// `rank() OVER (ORDER BY …) <= 10`: how many rows, with the peers of the last, decide all that the filters let through.
  private func enoughWithPeers(_ window: WindowNode, _ filters: [TypedExpression]) -> Int64? {
    guard !filters.isEmpty, window.partition.isEmpty, !window.order.isEmpty, let reach = WindowReach(window),
      !(reach.usesFrame && window.frame.endFollows), case let ahead = reach.rowsAhead,
      LogicalPlan.window(window).isRepeatable
    else { return nil }
    let first = lastNumber(.denseRank, of: window, filters).flatMap { $0 <= 1 ? $0 : nil }
    let last = first ?? lastNumber(.rank, of: window, filters)
    // What looks ahead does so from the last peer, whose number is not known.
    if let last, ahead == 0 { return last }
    return lastNumber(.rowNumber, of: window, filters).map { min($0, .max - Int64(ahead)) + Int64(ahead) }
  }

  /// `row_number() OVER (ORDER BY …) <= 10` is a limit: the number of the last row that the filters may let through.
  private func lastNumber(_ function: WindowFunction, of window: WindowNode, _ filters: [TypedExpression]) -> Int64? {
    let numbers = SlotSet(window.items.filter { $0.counting == function }.map(\.slot))
    let ends = KeyConditions.find(filters, own: numbers) { self.slots($0) }.compactMap { condition -> Int64? in
      guard condition.subject.isColumn, case .int(let last)? = condition.end(isLower: false)?.constantValue else {
        return nil
      }
      return max(last, 0)
    }
    return ends.min()
  }
}
