internal import Platform
internal import Syntax
internal import Values

extension Planner {
  // MARK: Sort and limit

  func sort(
    _ input: LogicalPlan, _ keys: [SortKey], needed: SlotSet, filters: [TypedExpression], limit: Double?
  ) -> PlanNode {
    let (input, deciding) = decided(keys, over: input)
    let inner = needed.union(slots(deciding.map(\.expression)))
    var node = plan(input, needed: inner, filters: filters, wanted: deciding, limit: limit)
    if !Planner.satisfies(node.order, deciding) {
      node = sorted(node, deciding, saved: input.slots.intersection(inner))
    }
    if !Planner.satisfies(node.order, keys) { node.order = keys }
    return node
  }

  /// What constants and known parameters leave of keys like `CASE WHEN $1 = 'made' THEN made END`.
  private func decided(_ keys: [SortKey], over input: LogicalPlan) -> (input: LogicalPlan, keys: [SortKey]) {
    guard case .project(let below, var items) = input else { return (input, keys) }
    let deciding = keys.filter { key in
      guard let place = items.firstIndex(where: { $0.slot == key.expression.columnSlot }),
        case let written = items[place].expression, !written.isColumn, !written.callsVolatile
      else { return true }
      let known = plain(withValues(written))
      // An index has an expression as it was written.
      if known.isColumn || written.hasParameter { items[place].expression = known }
      return !isSameForAll(known)
    }
    return (.project(below, items), deciding)
  }

  /// Object mappers write `ORDER BY (SELECT 1)` where they want no order.
  private func isSameForAll(_ key: TypedExpression) -> Bool {
    guard case .subplan(let id, _, _) = key.node, case .oneRow = binder.subqueries[id].query.plan else {
      return key.constantValue != nil
    }
    return key.children.isEmpty && binder.subqueries[id].query.columns.allSatisfy { $0.expression.constantValue != nil }
  }

  /// Sorts what `child` gives. Where that is in the order of the first keys, only rows that are equal in those are sorted
  /// together.
  func sorted(_ child: PlanNode, _ keys: [SortKey], saved: SlotSet) -> PlanNode {
    let rows = max(child.rows, 2)
    let presorted = Planner.shared(child.order, keys)
    if presorted > 0 {
      let groups = self.groups(keys.prefix(presorted).map(\.expression), of: rows)
      let comparing = rows * max(rows / groups, 2).logarithm * Cost.compare
      return PlanNode(
        .sort(child, keys, saved: saved.sorted(), presorted: presorted), rows: child.rows,
        startup: child.startup + (child.cost - child.startup + comparing) / groups,
        cost: child.cost + comparing + rows * 0.3, order: keys)
    }
    return PlanNode(
      .sort(child, keys, saved: saved.sorted(), presorted: 0), rows: child.rows,
      startup: child.cost + rows * rows.logarithm * Cost.compare,
      cost: child.cost + rows * rows.logarithm * Cost.compare + rows * 0.2,
      order: keys)
  }

  /// - Parameter taken: how many of its rows are expected to be read.
  func limit(
    _ input: LogicalPlan, _ count: TypedExpression?, _ offset: TypedExpression?, _ ties: [SortKey]?,
    needed: SlotSet, taken: Double? = nil
  ) -> PlanNode {
    let (count, known) = (count.map { folded(withValues($0)) }, offset.map { withValues(offset: $0) })
    let (offset, skip) = (known?.value, Double(known?.expected ?? 0))
    let mostSkipped = if let known { known.most.map(Double.init) ?? .infinity } else { 0.0 }
    var expected: Double?
    if case .int(let n)? = count?.constantValue {
      expected = Double(n) + skip
    } else if count != nil {
      expected = 100
    }
    var inner = needed
    if let ties { inner.formUnion(slots(ties.map(\.expression))) }
    var enough: FirstRows?
    if case .sort = input, ties == nil, case .int(let n)? = count?.constantValue,
      case let most = Double(n) + mostSkipped,
      1...1e6 ~= most
    {
      enough = FirstRows(groups: [], count: Int(most))
    }
    var read = expected
    if count == nil, let taken, known?.expected != nil { read = taken + max(skip, 0) }
    var child = plan(telling(input, enough, filters: []), needed: inner, limit: read)
    // Of a sort only the first rows are wanted. One that goes group by group may have them before it has read all.
    if ties == nil, let count, case .sort(let below, let keys, let saved, let presorted) = child.kind,
      case let rows = max(below.rows, 2), Self.suitsHeap(expected ?? 0, of: rows),
      case let cost = below.cost + rows * max(2, expected ?? 100).logarithm * Cost.compare * 0.5,
      presorted == 0 || cost < child.startup + (child.cost - child.startup) * min(1, (expected ?? rows) / rows)
    {
      child = PlanNode(
        .topN(below, keys, saved: saved, count: count, offset: offset), rows: min(expected ?? rows, max(below.rows, 1)),
        startup: cost, cost: cost, order: keys)
    }
    if let page = page(input, count, offset, skipped: skip, needed: inner, limit: expected), ties == nil,
      page.cost < child.cost(of: expected ?? 1)
    {
      return page
    }
    let rows = min(child.rows, expected ?? child.rows)
    let fraction = child.rows > 0 ? rows / child.rows : 1
    let skipped = count?.constantValue != nil ? max(skip, 0) : 0
    return PlanNode(
      .limit(child, count: count, offset: offset, withTies: ties), rows: max(min(rows, 1), rows - skipped),
      startup: child.startup,
      cost: child.startup + (child.cost - child.startup) * fraction, order: child.order)
  }

  /// A late page of one table along an index: what OFFSET passes over are entries, and only the page's rows are fetched.
  private func page(
    _ input: LogicalPlan, _ count: TypedExpression?, _ offset: TypedExpression?, skipped: Double, needed: SlotSet,
    limit: Double?
  ) -> PlanNode? {
    guard skipped >= 100, count != nil, let limit,
      case .sort(let below, _) = input, let table = below.scannedTable,
      (table.keySlot ?? table.possibleKeySlot).map(needed.contains) != true,
      case let entries = plan(input, needed: [], limit: limit), case .scan(let found) = entries.kind,
      found.path.isIndexOnly, found.path.skips == nil, found.filter == nil, found.scan.base == table.base
    else { return nil }
    var path = found.path
    path.isIndexOnly = false
    let scan = PlanNode(
      .scan(scanPlan(found.scan, path, nil, needed: needed)), rows: entries.rows, cost: entries.cost,
      order: entries.order)
    let passing = entries.cost * min(1, limit / max(entries.rows, 1))
    let rows = max(0, limit - skipped)
    return PlanNode(
      .limit(scan, count: count, offset: offset, withTies: nil), rows: rows, startup: passing,
      cost: passing + rows * (Cost.fetch + longCost(found.scan, needed)), order: entries.order)
  }

  // MARK: Grouping

  func aggregate(
    _ aggregate: AggregateNode, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    var node = aggregate
    // Aggregates that nobody reads are not computed.
    let used = needed.union(slots(filters))
    node.aggregates = aggregate.aggregates.filter {
      used.contains($0.slot) || TypedExpression(.aggregate($0.call), .void).callsVolatile
    }
    node.dropSets(failing: filters)
    let common = node.commonKeys
    let keySlots = SlotSet(
      common.filter { $0.expression.columnSlot == $0.slot || isMovable($0.expression) }.map(\.slot))
    let computed = Dictionary(
      node.keys.filter { $0.expression.columnSlot != $0.slot }.map { ($0.slot, $0.expression) },
      uniquingKeysWith: { a, _ in a })
    let canPush = !common.isEmpty
    let input = SlotSet(node.keys.map(\.slot)).union(node.input.slots)
    let own = SlotSet(node.aggregates.map(\.slot) + node.groupings.map(\.slot))
    let (ofKeys, above) = split(
      filters,
      acrossRows: { filter in
        let used = slots(filter)
        return canPush && used.isDisjoint(with: own) && used.intersection(input).isSubset(of: keySlots) && !used.isEmpty
          && canReplace(computed, in: filter) && mayPrecedeGroups(filter, of: input)
      })
    let below = ofKeys.map { substitute($0, computed) }
    var inner = slots(node.keys.map(\.expression))
    for item in node.aggregates {
      inner.formUnion(slots(TypedExpression(.aggregate(item.call), .void).children))
    }
    putDependentKeysLast(&node)
    let deciding = node.keys.dropLast(node.dependentKeyCount).map(\.expression)
    if let shortcut = extrema(node, inner, filters: above) { return shortcut }
    // The groups' order in terms of the input.
    let order = wanted.map { want -> SortKey in
      guard let key = node.keys.first(where: { $0.slot == want.expression.columnSlot }) else { return want }
      return SortKey(key.expression, descending: want.descending, nullsFirst: want.nullsFirst)
    }
    // All groups of several sets are quicker made of one another.
    let nested = limit == nil ? nil : NestedSets(node)
    var child = grouped(
      telling(node.input, FirstRows(node), filters: below),
      node.sets.count == 1 ? node.keys.map(\.expression) : nested?.keys ?? [], nested,
      needed: inner.union(slots(below)),
      filters: below, wanted: order, limit: limit, above: above)
    if node.aggregates.allSatisfy(\.call.ignoresRepeats) {
      child = thinned(child, of: .aggregate(node), computed: below)
    }
    for index in node.aggregates.indices {
      let arguments = node.aggregates[index].call.arguments
      node.aggregates[index].call.arguments = arguments.map { folded($0, for: child.rows) }
      node.aggregates[index].call.filter = node.aggregates[index].call.filter.map { folded($0, for: child.rows) }
    }
    node.saved = inner.intersection(node.input.slots).sorted()
    node.isRepeatable = node.sets.count > 2 && node.input.isRepeatable
    node.input = .oneRow
    let keys = node.keys.map { SortKey($0.expression) }
    let areTogether =
      nested?.groupings.allSatisfy { isGrouped(child.order, $0) }
      ?? (node.sets.count == 1
        && (isGrouped(child.order, keys) || isGrouped(child.order, deciding.map { SortKey($0) })))
    let strategy: AggregateStrategy =
      node.keys.isEmpty && node.sets.count == 1 ? .plain : areTogether && !node.keys.isEmpty ? .sorted : .hashed
    if strategy == .sorted, let nested { node.sets = nested.sets }
    let groups = self.groups(deciding, of: child.rows)
    let cost = child.cost + child.rows * (0.4 + 0.2 * Double(node.aggregates.count))
    var result = PlanNode(
      .aggregate(node, child, strategy), rows: groups, startup: strategy == .sorted ? child.startup : cost, cost: cost,
      order: strategy == .sorted ? part(of: child.order, among: keys) : [])
    // Above, a key is known by its own slot; among totals by that alone.
    if let nested {
      let own = wanted.prefix { want in node.keys.contains { $0.slot == want.expression.columnSlot } }
      result.order = Array(own.prefix(Planner.shared(nested.kept(of: result.order), order)))
    } else if case let shared = Planner.shared(result.order, order), shared > 0 {
      result.order = Array(wanted.prefix(shared))
    }
    return filtered(result, of: .aggregate(aggregate), having: below, by: above, needed: needed)
  }

  /// Where a table's primary key is among the keys, its other columns divide no group, and may be long.
  private func putDependentKeysLast(_ node: inout AggregateNode) {
    guard node.keys.count > 1, node.sets == [Array(node.keys.indices)], node.groupings.isEmpty else { return }
    let grouped = SlotSet(node.keys.compactMap(\.expression.columnSlot))
    var (dependent, waiting) = (SlotSet(), [node.input])
    while let rows = waiting.popLast() {
      switch rows {
      case .filter, .project, .join: waiting += rows.inputs
      case .scan(let scan):
        guard let key = binder.primaryKey(of: scan), key.isSubset(of: grouped) else { break }
        dependent.formUnion(SlotSet(scan.columnSlots).subtracting(key))
      default: break
      }
    }
    func isDependent(_ key: GroupKey) -> Bool { key.expression.columnSlot.map(dependent.contains) ?? false }
    node.dependentKeyCount = node.keys.count(where: isDependent)
    node.keys = node.keys.filter { !isDependent($0) } + node.keys.filter(isDependent)
  }

  /// The plan of an input whose rows are put together by `keys`. Where only the first groups of an order are wanted, one that
  /// gives them in that order need not be read to its end.
  ///
  /// - Parameter above: what the groups have to pass.
  private func grouped(
    _ input: LogicalPlan, _ keys: [TypedExpression], _ nested: NestedSets? = nil, needed: SlotSet,
    filters: [TypedExpression], wanted: [SortKey], limit: Double?, above: [TypedExpression]
  ) -> PlanNode {
    let plain = plan(input, needed: needed, filters: filters)
    guard let limit = limit.map({ $0 / max(selectivity(together: above), 0.1) }) else { return plain }
    func mayPlanAgain(_ rows: LogicalPlan) -> Bool {
      isTablesAlone(rows) || plain.cost > 10 * Cost.leastRows && rows.isRepeatable && spendOnReplanning()
    }
    var order: [SortKey] = []
    // Groups that are equal in these are sorted together above.
    var first = part(of: wanted, among: keys.map { SortKey($0) })
    if let nested { first = nested.kept(of: first) }
    guard wanted.isEmpty || !first.isEmpty else { return plain }
    if case .sort(let below, _) = input {
      // DISTINCT ON: the order is the statement's.
      guard mayPlanAgain(below) else { return plain }
    } else {
      guard !keys.isEmpty, !wanted.isEmpty || plain.cost > 10 * Cost.leastRows, mayPlanAgain(input)
      else { return plain }
      order = first + keys.filter { key in !first.contains { $0.expression.isSame(as: key) } }.map { SortKey($0) }
    }
    func share(by keys: [TypedExpression]) -> Double { min(1, max(limit, 1) / groups(keys, of: plain.rows)) }
    // The other keys may divide nothing, as a city's country does, and conditions may leave few values of these.
    func share(along some: [SortKey]) -> Double {
      let peers = some.compactMap { self.peers(in: $0.expression) }.min() ?? 0
      return max(share(by: some.map(\.expression)), min(1, limit * peers / max(plain.rows, 1)))
    }
    func isReady(_ node: PlanNode) -> Bool {
      Planner.satisfies(node.order, first)
        && (nested?.groupings ?? [keys.map { SortKey($0) }]).allSatisfy { isGrouped(node.order, $0) }
    }
    var read = first.count < min(wanted.count, keys.count) ? share(along: first) : share(by: keys)
    var inOrder = plan(input, needed: needed, filters: filters, wanted: order, limit: plain.rows * read)
    // Groups below count a limit in values of its order, since their other keys may divide nothing.
    if !isReady(inOrder), !order.isEmpty, input.isOfGroups, spendOnReplanning() {
      inOrder = plan(input, needed: needed, filters: filters, wanted: order, limit: limit)
    }
    if !isReady(inOrder), case let shared = Planner.shared(inOrder.order, order), shared > 0,
      keys.allSatisfy({ isMovable($0) && ValueOrder($0.type.id) != nil })
    {
      read = max(read, share(along: Array(order.prefix(shared))))
      inOrder = sorted(inOrder, order, saved: input.slots.intersection(needed))
    }
    guard isReady(inOrder), inOrder.cost(ofFraction: read) < plain.cost + plain.rows * (1 - read) * Cost.merge else {
      return plain
    }
    // All may be read: HAVING may let no group through, and an order that nobody asks for spares no sort.
    let isUnsure = !above.isEmpty || wanted.isEmpty && !order.isEmpty
    guard isUnsure, inOrder.cost > plain.cost + plain.rows * Cost.hashBuild else { return inOrder }
    // If groups come late, a second plan hashes them.
    guard !above.isEmpty, mayHope, isQuery, !isSerializable, isPure(input, above),
      inOrder.cost(ofFraction: read) < plain.cost
    else {
      return plain
    }
    hasHoped = true
    return inOrder
  }

  /// How many different keys are in `rows` rows.
  func groups(_ keys: [TypedExpression], of rows: Double) -> Double {
    var product = 1.0
    // Beside a unique column, the others of its table divide nothing.
    var decided = SlotSet()
    for key in keys where keys.count > 1 && isKey(key) {
      guard let slot = key.columnSlot, !decided.contains(slot), let (table, place) = tableColumn(slot) else { continue }
      decided.formUnion(slot - place..<slot - place + table.columns.count)
      product *= self.rows(table)
    }
    for key in keys where key.columnSlot.map(decided.contains) != true {
      product *= distinctValues(key) ?? max(1, rows.squareRoot() * 10)
    }
    return max(1, min(rows, product))
  }

  /// A heap of a good part of the rows is slower than to sort them all.
  private static func suitsHeap(_ wanted: Double, of rows: Double) -> Bool { wanted <= max(5000, rows / 16) }

  /// Whether equal keys come together: the first columns of the order are the keys, in any order.
  private func isGrouped(_ order: [SortKey], _ keys: [SortKey]) -> Bool {
    let first = part(of: order, among: keys)
    return !keys.isEmpty && keys.allSatisfy { key in first.contains { $0.expression.isSame(as: key.expression) } }
  }

  /// An order as far as it is by keys, which may be named twice.
  private func part(of order: [SortKey], among keys: [SortKey]) -> [SortKey] {
    Array(order.prefix { own in keys.contains { $0.expression.isSame(as: own.expression) } })
  }

  /// min(x), max(x) or both alone, where indexes give the rows in x's order: each is of the first row that has an x.
  private func extrema(
    _ node: AggregateNode, _ inner: SlotSet, filters: [TypedExpression]
  ) -> PlanNode? {
    guard node.keys.isEmpty, node.sets.count == 1, node.groupings.isEmpty, isOneTable(node.input),
      1...16 ~= node.aggregates.count, node.input.isRepeatable
    else { return nil }
    var result: PlanNode?
    for item in node.aggregates {
      var single = node
      single.aggregates = [item]
      guard let found = extremum(single, inner) else { return nil }
      // One row with one row.
      result =
        result.map { others in
          PlanNode(
            .nestedLoop(.inner, outer: others, inner: found, condition: nil, innerSlots: [item.slot]), rows: 1,
            cost: others.cost + found.cost)
        } ?? found
    }
    return result.map { filtered($0, filters) }
  }

  private func extremum(_ node: AggregateNode, _ inner: SlotSet) -> PlanNode? {
    let call = node.aggregates[0].call
    guard call.isPlainExtreme, call.filter == nil,
      call.arguments.count == 1, !call.arguments[0].callsVolatile, !call.arguments[0].hasSubplan
    else { return nil }
    guard
      let child = plan(
        node.input, fromEndOf: call.arguments[0], isGreatest: call.function.kind == .maximum, needed: inner)
    else { return nil }
    var plain = node
    plain.input = .oneRow
    return PlanNode(.aggregate(plain, child.firstRow(cost: Cost.seek), .plain), rows: 1, cost: Cost.seek + 1)
  }

  /// The rows in which a value is not null, from its least or greatest on; nil where no index gives them so.
  func plan(_ rows: LogicalPlan, fromEndOf value: TypedExpression, isGreatest: Bool, needed: SlotSet) -> PlanNode? {
    let present = TypedExpression(.isNull(value, negated: true), .bool)
    for nullsFirst in [isGreatest, !isGreatest] {
      let key = SortKey(value, descending: isGreatest, nullsFirst: nullsFirst)
      let node = plan(rows, needed: needed, filters: [present], wanted: [key], limit: 1)
      if Planner.satisfies(node.order, [key]) { return node }
    }
    return nil
  }

  func distinct(
    _ input: LogicalPlan, _ keys: [TypedExpression], needed: SlotSet, filters: [TypedExpression],
    wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    let inputSlots = input.slots
    let (below, above) = split(filters, acrossRows: { reads($0, only: keys, of: inputSlots) })
    let inner = needed.union(slots(keys)).union(slots(above))
    var child = grouped(
      telling(input, FirstRows(groups: keys), filters: below), keys, needed: inner, filters: below, wanted: wanted,
      limit: limit, above: above)
    child = thinned(child, of: input, computed: keys + below)
    let isSorted = isGrouped(child.order, keys.map { SortKey($0) })
    let rows = groups(keys, of: child.rows)
    return filtered(
      PlanNode(
        .distinct(child, keys, saved: inputSlots.intersection(inner).sorted(), sorted: isSorted), rows: rows,
        startup: child.startup, cost: child.cost + child.rows * (isSorted ? Cost.compare : Cost.hashBuild),
        order: isSorted ? child.order : []), of: .distinct(input, slots: keys), having: below, by: above, needed: needed
    )
  }
}

extension PlanNode {
  /// Under `LIMIT 1`.
  func firstRow(cost: Double) -> PlanNode {
    PlanNode(.limit(self, count: .constant(.int(1), .int8), offset: nil, withTies: nil), rows: 1, cost: cost)
  }
}

extension LogicalPlan {
  /// Whether the rows are groups, or different rows, under filters and computed columns alone.
  fileprivate var isOfGroups: Bool {
    switch self {
    case .aggregate, .distinct: true
    case .filter(let input, _), .project(let input, _): input.isOfGroups
    default: false
    }
  }
}
