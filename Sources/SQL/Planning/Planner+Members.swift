internal import Values

// Tables with partitions or children. What conditions say of the partition key is found as for an index over it
// (PartitionMap.swift): constants rule partitions out here, parameters and other tables' rows when the statement runs.

extension Planner {
  /// A scan of a table whose rows lie in others.
  func members(
    of scan: TableScan, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    let conditions = scan.guards + ordered(filters)
    var plan = MembersPlan()
    var leaves: [(table: TableDescriptor, tests: [PartitionTest])] = []
    collect(scan.table, scan, conditions, [], &plan, &leaves)
    guard leaves.count <= mostMembers else {
      hasTooManyMembers = true
      return PlanNode(.empty, rows: 0, cost: 0)
    }
    var planned: [TableDescriptor] = []
    for (table, tests) in leaves {
      if mustStop(after: 64) { break }
      let node = member(table, of: scan, needed: needed, filters: filters, wanted: wanted, limit: limit)
      if case .empty = node.kind { continue }
      plan.parts.append(MembersPlan.Part(plan: node, tests: tests))
      planned.append(table)
    }
    weigh(&plan, planned)
    let read = zip(planned, plan.parts).filter { $1.chance > 0 }.map(\.0)
    noteRead(read.isEmpty ? planned : read, by: scan)
    guard let first = plan.parts.first else { return PlanNode(.empty, rows: 0, cost: 0) }
    if plan.parts.count == 1, first.tests.isEmpty { return first.plan }
    // Where an unknown key chooses the member, the other values are likely to be that member's.
    if plan.parts.allSatisfy({ $0.chance == 0 || $0.chance == 1 }) {
      plan.yield = membersWithValues(of: conditions, in: scan)
    }
    if !wanted.isEmpty {
      let isReverse = followsBounds(wanted, scan, leaves.map(\.table))
      var ordered = plan
      if isReverse == true { ordered.parts.reverse() }
      let saved = needed.intersection(LogicalPlan.scan(scan).slots)
      if let node = merged(ordered, wanted, saved: saved, follows: isReverse != nil) { return node }
    }
    return PlanNode(.members(plan), rows: plan.rows, cost: plan.cost)
  }

  /// Tells the parts how likely they are to be left when the statement runs. Each part is that of one of `tables`.
  private func weigh(_ plan: inout MembersPlan, _ tables: [TableDescriptor]) {
    guard !plan.pruning.isEmpty else { return }
    var sizes = [[Int: Double]](repeating: [:], count: plan.pruning.count)
    for (part, table) in zip(plan.parts, tables) {
      for test in part.tests { sizes[test.pruning][test.place, default: 0] += rows(table) }
    }
    let chances = zip(plan.pruning, sizes).map { pruning, sizes -> [Int: Double] in
      if let left = foreseenPlaces(pruning) {
        return Dictionary(uniqueKeysWithValues: sizes.keys.map { ($0, left.contains($0) ? 1 : 0) })
      }
      // A key that is not known yet is likelier to lie in a large partition than in a small one.
      let (keys, all) = (([pruning] + pruning.alternatives).reduce(0) { $0 + openKeys($1.path) }, sizes.values.sorted())
      let total = all.reduce(0, +)
      return sizes.mapValues { min(1, keys * $0 / total) }
    }
    for place in plan.parts.indices {
      // Two conditions on one table's key may be one, told twice. A table is known by its first partition.
      var least: [ObjectID?: Double] = [:]
      for test in plan.parts[place].tests {
        let table = plan.pruning[test.pruning].map.partitions.first
        least[table] = min(least[table] ?? 1, chances[test.pruning][test.place] ?? 1)
      }
      plan.parts[place].chance = least.values.sorted().reduce(1, *)
    }
  }

  /// The partitions that would be left if the statement ran now, as for `made > now() - interval '1 day'`.
  private func foreseenPlaces(_ pruning: PartitionPruning) -> Set<Int>? {
    let conditions = ([pruning] + pruning.alternatives).flatMap(\.path.conditions)
    guard pruning.isInitial, !conditions.contains(where: { $0.contains { !$0.isForeseeableStep } }),
      values != nil || !conditions.contains(where: \.readsSettings)
    else { return nil }
    return try? PartitionPruner(pruning).places(by: forecast)
  }

  /// How many keys a path names by values that are no constants; infinity if it names none so.
  private func openKeys(_ path: AccessPath) -> Double {
    guard !path.equal.allSatisfy({ isConstant($0) }) else { return .infinity }
    return path.equal.reduce(1) { keys, bound in
      switch bound {
      case .anyOf(let list): keys * Double(list.count)
      case .anyElement(let array): keys * Double(elementCount(array) ?? 10)
      case .equal, .isNull: keys
      }
    }
  }

  /// The tables below `table` that hold rows which may satisfy the conditions.
  private func collect(
    _ table: TableDescriptor, _ scan: TableScan, _ conditions: [TypedExpression], _ tests: [PartitionTest],
    _ plan: inout MembersPlan, _ leaves: inout [(table: TableDescriptor, tests: [PartitionTest])]
  ) {
    guard table.isPartitioned, let map = binder.catalog.partitions[table.id] else {
      // Only who has several parents is met again.
      if table.parents.count > 1, leaves.contains(where: { $0.table.id == table.id }) { return }
      leaves.append((table, tests))
      for child in binder.catalog.children(of: table) { collect(child, scan, conditions, tests, &plan, &leaves) }
      return
    }
    let left = places(conditions, scan, table, map)
    let denials = map.strategy == .list ? denials(conditions, scan, table) : nil
    var later = conditions.compactMap { alternatives(of: $0, scan, table, map) }
    if let all = pruning(conditions, scan, table, map), !isConstant(all.path) { later.insert(all, at: 0) }
    let prunings = plan.pruning.count..<plan.pruning.count + later.count
    plan.pruning += later
    for place in left?.sorted() ?? Array(map.partitions.indices) {
      guard let child = binder.catalog.tables[map.partitions[place]] else { continue }
      if let (slot, tests) = denials, case .list(let values)? = child.bound, values.count <= 32,
        values.allSatisfy({ value in tests.contains { folded($0, where: slot, is: value).isNeverTrue } })
      {
        continue
      }
      let own = prunings.map { PartitionTest(pruning: $0, place: place) }
      collect(child, scan, conditions, tests + own, &plan, &leaves)
    }
  }

  /// The scan of one member, whose rows come out as rows of the named table.
  private func member(
    _ table: TableDescriptor, of scan: TableScan, needed: SlotSet, filters: [TypedExpression],
    wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    var own = scan
    own.table = table
    own.isOnly = true
    own.isMember = true
    let places = RowShape(table, in: scan.table).places
    if places != nil { own.base = memberSlots(table, of: scan) }
    let around = plannedMember
    plannedMember = (own.base, table)
    defer { plannedMember = around }
    guard let places else { return plan(.scan(own), needed: needed, filters: filters, wanted: wanted, limit: limit) }
    var items: [(slot: FrameSlot, expression: TypedExpression)] = []
    for (place, other) in places.enumerated() {
      guard let other else { continue }
      items.append((scan.base + place, .column(own.base + other, table.columns[other].type)))
    }
    let translated = Dictionary(items.map { ($0.slot, $0.expression) }, uniquingKeysWith: { a, _ in a })
    if !scan.guards.allSatisfy({ canReplace(translated, in: $0) }) {
      // What a policy's subquery reads of the row is in the named table's slots.
      (own.guards, own.enough) = ([], nil)
      let all = needed.union(slots(scan.guards + filters))
      return filtered(filtered(plan(.project(.scan(own), items), needed: all), scan.guards), filters)
    }
    own.guards = scan.guards.map { substitute($0, translated) }
    own.enough = scan.enough.map { renamed($0, translated) }
    let order = wanted.map { key -> SortKey in
      var key = key
      key.expression = substitute(key.expression, translated)
      return key
    }
    var node = plan(.project(.scan(own), items), needed: needed, filters: filters, wanted: order, limit: limit)
    if case let shared = Planner.shared(node.order, order), shared > 0 { node.order = Array(wanted.prefix(shared)) }
    return node
  }

  // MARK: Pruning

  /// What the conditions say of the partition key of `table`; nil if that is nothing.
  private func pruning(
    _ conditions: [TypedExpression], _ scan: TableScan, _ table: TableDescriptor, _ map: PartitionMap
  ) -> PartitionPruning? {
    var parts: [IndexKey] = []
    for part in table.partitionKey?.parts ?? [] {
      guard part.isSearchable else { return nil }
      var own = part
      if let number = part.column {
        guard let column = scan.table.column(number, of: table) else { return nil }
        own.column = column
      }
      parts.append(own)
    }
    let own = scan.slots
    let keys = KeyConditions.find(conditions.map(\.withoutRelabelledOperands), own: own) { self.slots($0) }
    var path = AccessPath()
    path.keyColumns = map.columns
    _ = addBounds(parts, scan, conditions, keys, to: &path)
    guard !path.equal.isEmpty || path.lower != nil || path.upper != nil else { return nil }
    if map.strategy == .hash, path.equal.count < parts.count { return nil }
    let others = path.conditions.reduce(into: SlotSet()) { $0.formUnion(slots($1)) }.subtracting(own)
    return PartitionPruning(map: map, path: path, isInitial: others.isEmpty)
  }

  /// What the parts of an OR say of the partition key, if each says something, and not all by constants.
  private func alternatives(
    of condition: TypedExpression, _ scan: TableScan, _ table: TableDescriptor, _ map: PartitionMap
  ) -> PartitionPruning? {
    guard case .or(let parts) = condition.node else { return nil }
    let all = parts.compactMap { part in
      pruning(KeyConditions.unguarded(part, own: scan.slots) { self.slots($0) }, scan, table, map)
    }
    guard all.count == parts.count, !all.allSatisfy({ isConstant($0.path) }), var first = all.first else { return nil }
    first.alternatives = Array(all.dropFirst())
    first.isInitial = all.allSatisfy(\.isInitial)
    return first
  }

  /// The conditions that say which constants the partition key is not, as no interval does: `state <> 'done'`.
  private func denials(
    _ conditions: [TypedExpression], _ scan: TableScan, _ table: TableDescriptor
  ) -> (slot: FrameSlot, tests: [TypedExpression])? {
    guard let key = table.partitionKey, key.isSearchable, let number = key.parts.first?.column,
      let column = scan.table.column(number, of: table)
    else {
      return nil
    }
    let slot = scan.base + column - 1
    let tests = conditions.filter { $0.deniedColumn == slot }
    return tests.isEmpty ? nil : (slot, tests)
  }

  /// The places of the partitions that constants leave; nil: all.
  private func places(
    _ conditions: [TypedExpression], _ scan: TableScan, _ table: TableDescriptor, _ map: PartitionMap
  ) -> Set<Int>? {
    var result: Set<Int>?
    func keep(_ places: Set<Int>) { result = result.map { $0.intersection(places) } ?? places }
    if var pruning = pruning(conditions, scan, table, map) {
      pruning.path = constantPart(of: pruning.path)
      let isComplete = map.strategy != .hash || pruning.path.equal.count == map.columns.count
      if !pruning.path.equal.isEmpty || pruning.path.lower != nil || pruning.path.upper != nil, isComplete,
        let found = try? PartitionPruner(pruning).places(by: forecast)
      {
        keep(found)
      }
    }
    for condition in conditions {
      guard case .or(let parts) = condition.node else { continue }
      var union: Set<Int> = []
      var isKnown = true
      for part in parts {
        guard let found = places(part.conjuncts, scan, table, map) else {
          isKnown = false
          break
        }
        union.formUnion(found)
      }
      if isKnown { keep(union) }
    }
    return result
  }

  /// Whether an expression is the same whenever it is computed.
  private func isConstant(_ expression: TypedExpression) -> Bool {
    if expression.constantValue != nil { return true }
    return expression.volatility == .immutable && slots(expression).isEmpty
      && !expression.contains { node in
        switch node.node {
        case .parameter, .subplan, .slot: true
        default: false
        }
      }
  }
  private func isConstant(_ bound: KeyBound) -> Bool {
    switch bound {
    case .equal(let value), .anyElement(let value): isConstant(value)
    case .anyOf(let list): list.allSatisfy { isConstant($0) }
    case .isNull: true
    }
  }
  private func isConstant(_ path: AccessPath) -> Bool {
    let ends = [path.lower, path.upper].compactMap { $0 } + path.otherEnds.map(\.bound)
    return path.equal.allSatisfy { isConstant($0) }
      && ends.allSatisfy { ([$0.expression] + $0.further).allSatisfy { isConstant($0) } }
  }

  /// The path without what is known only when the statement runs.
  private func constantPart(of path: AccessPath) -> AccessPath {
    var part = path
    part.equal = Array(path.equal.prefix { isConstant($0) })
    let isWhole = part.equal.count == path.equal.count
    func known(_ end: RangeBound?) -> RangeBound? {
      guard var end, isWhole, isConstant(end.expression) else { return nil }
      // The end of a compared row is inclusive, so fewer fields only widen it.
      end.further = Array(end.further.prefix { isConstant($0) })
      return end
    }
    (part.lower, part.upper) = (known(path.lower), known(path.upper))
    part.otherEnds = path.otherEnds.compactMap { other in known(other.bound).map { ($0, other.isLower) } }
    return part
  }

  /// Whether rows in the order `wanted` come partition by partition: nil if not; true if the last partition is the first.
  private func followsBounds(_ wanted: [SortKey], _ scan: TableScan, _ leaves: [TableDescriptor]) -> Bool? {
    guard let key = scan.table.partitionKey, key.strategy == .range, key.isSearchable,
      leaves.allSatisfy({ $0.parents == [scan.table.id] && $0.bound != .fallback })
    else { return nil }
    let isReverse = wanted[0].descending
    for (part, own) in zip(key.parts, wanted) {
      guard own.descending == isReverse, let column = part.column,
        own.expression.withoutRelabel.columnSlot == scan.base + column - 1
      else { return nil }
    }
    return isReverse
  }
}
