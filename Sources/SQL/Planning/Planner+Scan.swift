internal import Values

extension Planner {
  /// The cheapest way to read a table under `filters` in one go.
  func scan(
    _ scan: TableScan, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    if filters.contains(where: \.isNeverTrue) || scan.guards.contains(where: \.isNeverTrue) {
      return PlanNode(.empty, rows: 0, cost: 0)
    }
    if !scan.isOnly, binder.catalog.hasMembers(scan.table) {
      return members(of: scan, needed: needed, filters: filters, wanted: wanted, limit: limit)
    }
    var conditions = ordered(filters)
    if !scan.guards.isEmpty { conditions = scan.guards.filter { $0.constantValue != .bool(true) } + conditions }
    if scan.isMember, !scan.table.isPartition, isRuledOut(scan, by: conditions) {
      return PlanNode(.empty, rows: 0, cost: 0)
    }
    let own = scan.slots
    let keys = KeyConditions.find(conditions.map(\.withoutRelabelledOperands), own: own) { self.slots($0) }
    let total = rows(scan.table)
    var paths: [Candidate] = []
    if let whole = path(scan, nil, conditions, keys, needed) {
      // Most tables of a join are planned so, and no index could do better.
      if whole.path.isPoint || conditions.isEmpty && wanted.isEmpty && scan.enough == nil {
        let rows = whole.path.isPoint ? min(total, 1) : total
        return PlanNode(
          .scan(scanPlan(scan, whole.path, whole.filter, needed: needed)), rows: rows,
          cost: whole.cost + rows * longCost(scan, needed), order: order(of: scan, whole.path, wanted: wanted))
      }
      paths.reserveCapacity(2)
      paths.append(whole)
    }
    let indexes = scan.table.secondaryIndexes
    for place in indexes.indices
    where mayHelp(indexes[place], scan, keys, wanted.first) || hasRareValues(indexes[place], scan, conditions) {
      if let found = path(scan, indexes[place], conditions, keys, needed) { paths.append(found) }
    }
    var items: [[IndexList]] = []
    for place in scan.table.indexes.indices
    where scan.table.indexes[place].hasItems || scan.table.indexes[place].nestedPlace != nil {
      let index = scan.table.indexes[place]
      let lists = itemLists(scan, index, conditions, keys)
      if !lists.isEmpty { items.append(lists) }
      if limit != nil, let key = wanted.first,
        lists.allSatisfy({ $0.item?.parts == .values && $0.item?.isOfAny == false }),
        !paths.contains(where: { mayHaveFew($0.path, own) }),
        let found = nearestPath(scan, index, key, conditions, among: lists.min { $0.share < $1.share }?.item)
      {
        paths.append(found)
      }
    }
    let isOne = paths.contains { $0.path.isPoint }
    let resulting = isOne ? min(total, 1) : max(total * fraction(conditions, of: scan), total < 1 ? total : 0.001)
    let request = ScanRequest(scan: scan, conditions: conditions, keys: keys, needed: needed, rows: resulting)
    addListPaths(request, items: items, isLimited: limit != nil, to: &paths)
    if seeksRareValues, paths.contains(where: { !$0.path.equal.isEmpty }) { paths.removeAll { $0.path.equal.isEmpty } }
    // Costs are rough. For a frequent value, the index of the usual plan is given up only for a clear gain.
    if !assumed.isEmpty, kind == nil, paths.first?.path.hasBounds == false,
      conditions.contains(where: { !foreseen($0).isSame(as: $0) })
    {
      paths[0].weight *= 3
    }
    var best: (place: Int, reverse: Bool, order: [SortKey], weight: Double, lead: Double)?
    for place in paths.indices {
      // What is in all of the order one way is not better the other.
      var isInOrder = false
      let isReadToEnd = !mayHope && limit != nil && mayPassLate(paths[place])
      for reverse in [false, true] where !isInOrder {
        paths[place].path.reverse = reverse
        let order = wanted.isEmpty ? [] : self.order(of: scan, paths[place].path, wanted: wanted)
        let shared = Planner.shared(order, wanted)
        if reverse && shared == 0 { continue }
        isInOrder = shared == wanted.count
        var (weight, lead) = (paths[place].weight, isReadToEnd ? 1.0 : 0)
        let startup = paths[place].path.listing.map { self.startup(of: $0, scan.table) } ?? 0
        if !wanted.isEmpty {
          // Rows that are equal in the keys that are in order are sorted together.
          var group = shared == 0 ? resulting : 1
          if shared > 0, shared < wanted.count {
            group = resulting / groups(wanted.prefix(shared).map(\.expression), of: max(resulting, 1))
          }
          var taken = resulting
          if let limit, shared > 0 {
            taken = min(resulting, max(limit, 1) + group - 1)
            if !isReadToEnd { lead = self.lead(of: paths[place], along: wanted[0], scan) }
            weight *= lead + (1 - lead) * min(1, taken / max(resulting, 1))
            weight = min(paths[place].weight, startup + weight + unevenness(of: paths[place], among: paths, total))
          }
          if shared < wanted.count { weight += taken * max(1, max(group, 2).logarithm) * Cost.compare }
        } else if let limit, resulting > limit, !isReadToEnd {
          weight = min(weight, startup + weight * max(limit, 1) / resulting)
        }
        if !mayReadWhole, shared == 0, !paths[place].path.hasBounds, paths[place].path.index?.predicate == nil {
          weight += Cost.forbidden
        }
        if let best, best.weight <= weight { continue }
        best = (place, reverse, order, weight, lead)
      }
    }
    if let skipping = skipScan(request, wanted: wanted, toBeat: best!.weight) { return skipping }
    let openIndex = best!.place == 0 ? indexOfOpenInterval(request, among: paths) : nil
    var chosen = paths.remove(at: best!.place)
    if limit != nil, !paths.isEmpty, mayPassLate(chosen) { hasHoped = true }
    let needed = chosen.path.nearest.map { needed.union(slots($0.distance)) } ?? needed
    let isSecond = !mayHope && limit != nil && isComputedOnce
    let isReadToEnd = limit == nil || isSecond || !wanted.isEmpty && Planner.shared(best!.order, wanted) == 0
    if let openIndex, isReadToEnd || wanted.isEmpty,
      case let part = isReadToEnd ? .infinity : max(limit ?? 1, 1) / resulting,
      let path = path(trying: openIndex, request, expected: part * chosen.cost)
    {
      // The table's own bounds refuse no row that is read, and those of a race are dear to test. Policies stay first.
      let last = path.listing?.racesTable == true && scan.guards.isEmpty ? chosen.path.conditions : []
      let tests = conditions.filter { !last.has($0) } + conditions.filter(last.has)
      (chosen.path, chosen.filter) = (path, TypedExpression.conjunction(tests))
      // A second plan is tried when the first has cost as much, and given up if it costs more.
      if isSecond { chosen.cost = Cost.leastRows }
    }
    chosen.path.reverse = best!.reverse
    return PlanNode(
      .scan(scanPlan(scan, chosen.path, chosen.filter, needed: needed)), rows: resulting,
      startup: chosen.cost * best!.lead, cost: chosen.cost + resulting * longCost(scan, needed),
      order: wanted.isEmpty ? order(of: scan, chosen.path, wanted: []) : best!.order)
  }

  /// The part of a path that the sample shows to lie before the first row that passes: nearly all for
  /// `WHERE made > now() - interval '1 day' ORDER BY id`.
  private func lead(of way: Candidate, along key: SortKey, _ scan: TableScan) -> Double {
    guard way.cost > 2 * Cost.leastRows, let filter = way.filter, way.path.listing == nil,
      way.path.index?.predicate == nil, let sample = sample(of: scan)
    else { return 0 }
    return sample.lead(before: filter.conjuncts.map(foreseen), within: way.path.conditions.map(foreseen), along: key)
  }

  /// What it may cost that the rows which pass a filter are not spread evenly over the order, where another way need not test so
  /// much: the jobs of a queue that are done lie before all that are not, whatever the table was like when it was planned.
  private func unevenness(of path: Candidate, among paths: [Candidate], _ total: Double) -> Double {
    guard paths.count > 1, var count = path.filter?.conjuncts.count else { return 0 }
    if path.path.listing != nil { count = count > path.path.conditions.count ? count : 0 }
    return paths.contains { $0.filter?.conjuncts.count ?? 0 < count } ? min(total / 20, 2000) : 0
  }

  /// Whether the path's rows lie between ends that are not known yet. If they are few, a search for the nearest of them by
  /// another index ends by reading the table.
  func mayHaveFew(_ path: AccessPath, _ own: SlotSet) -> Bool {
    (path.lower != nil || path.upper != nil)
      && path.conditions.contains { gauged($0).hasParameter || $0.hasSubplan || !slots($0).isSubset(of: own) }
  }

  /// A way to read a table, what is left to be tested, and its cost: as it is, and for comparing it with others.
  typealias Candidate = (path: AccessPath, filter: TypedExpression?, cost: Double, weight: Double)

  /// Whether an index is worth an estimate. One that neither bounds nor orders the rows is slower to read than the table.
  private func mayHelp(_ index: IndexDescriptor, _ scan: TableScan, _ keys: [KeyCondition], _ wanted: SortKey?) -> Bool
  {
    guard !index.hasItems else { return false }
    guard index.predicate == nil, let column = index.keys.first?.column else { return true }
    let slot = scan.base + column - 1
    return wanted?.expression.withoutRelabel.columnSlot == slot
      || keys.contains { $0.subject.withoutRelabel.columnSlot == slot }
  }

  func scanPlan(_ scan: TableScan, _ path: AccessPath, _ filter: TypedExpression?, needed: SlotSet) -> ScanPlan {
    var early: [TypedExpression] = []
    var late: [TypedExpression] = []
    for condition in filter?.conjuncts ?? [] {
      if isOfEntry(condition, scan, path) { early.append(condition) } else { late.append(condition) }
    }
    let tested = slots(late)
    return ScanPlan(
      scan: scan, path: path, entryFilter: TypedExpression.conjunction(early),
      filter: TypedExpression.conjunction(late), filterPlaces: places(tested, scan),
      otherPlaces: places(needed.subtracting(tested), scan), needed: needed, measuredPlaces: measuredPlaces(scan))
  }

  /// Whether a condition is tested on an index's entry, to spare fetching the row. Only what cannot fail goes before the others,
  /// and nothing before policies.
  private func isOfEntry(_ condition: TypedExpression, _ scan: TableScan, _ path: AccessPath) -> Bool {
    guard let index = path.index, !index.hasItems, path.listing == nil, !path.isIndexOnly, !path.isPoint,
      scan.guards.isEmpty
    else { return false }
    return !condition.mayFail && isCovered([], condition, index, scan)
  }

  func places(_ slots: SlotSet, _ scan: TableScan) -> [Int] {
    guard !slots.isEmpty else { return [] }
    var places = scan.table.livePlaces
    places.removeAll { !slots.contains(scan.base + $0) }
    return places
  }

  /// What `index` (nil: the table itself) can do for the conditions; nil if it cannot be used at all.
  private func path(
    _ scan: TableScan, _ index: IndexDescriptor?, _ conditions: [TypedExpression], _ keys: [KeyCondition],
    _ needed: SlotSet
  ) -> Candidate? {
    let table = scan.table
    guard let predicate = impliedParts(of: index, scan, conditions) else { return nil }
    var path = AccessPath(index: index)
    let indexKeys = boundedKeys(table, index)
    path.keyColumns = indexKeys.map(\.keyColumn)
    let (used, combinations) = addBounds(indexKeys, scan, conditions, keys, to: &path)
    // Behind single values, a long list may name more keys than there are rows to test.
    if combinations > 64, case let place = path.equal.prefix(while: \.isSingle).count, place > 0,
      case let others = keys.filter({ $0.count == 1 || !isSubject($0.subject, indexKeys[place], scan) }),
      others.count < keys.count,
      let tested = self.path(scan, index, conditions, others, needed), tested.weight < Double(combinations)
    {
      return tested
    }
    if let index, !path.hasEnds, let condition = presence(in: index, at: path.equal.count, scan, conditions) {
      (path.skipsNulls, path.conditions) = (true, path.conditions + [condition])
    }
    if path.equal.count == indexKeys.count, !indexKeys.isEmpty,
      index?.refusesDuplicates ?? table.primaryIndex?.refusesDuplicates ?? false
    {
      path.isPoint = path.equal.allSatisfy(\.isSingle)
      path.isKeyList = index == nil && !path.isPoint
    }
    let rest = remaining(conditions, used: used, predicate: predicate)
    let filter = TypedExpression.conjunction(rest)
    if let index {
      path.isIndexOnly = scan.keySlot == nil && isCovered(needed, filter, index, scan)
    }
    var fraction = 0.0
    if !path.isPoint {
      let bounded = indexKeys.prefix(path.equal.count + (path.lower == nil && path.upper == nil ? 0 : 1))
      fraction = self.fraction(of: path, on: bounded, predicate, scan)
    }
    let tests = rest.reduce(0) { $0 + $1.testCount }
    let early = rest.filter { condition in
      isOfEntry(condition, scan, path) && !path.conditions.contains { $0.isSame(as: condition) }
    }
    let fetched = early.isEmpty ? 1 : min(1, self.fraction(early, of: scan) + Cost.indexRow / Cost.fetch)
    // A partial index is a part of the table, however few rows it has today: it never wins against a row's key.
    let hasBounds = path.hasBounds || index?.predicate != nil
    // A long row takes longer to decode, and in memory it lies far from the next.
    let rowCost = hasLongColumns ? 1 + (known(table)?.sample.abridgedFraction ?? 0) : 1
    let total = rows(table)
    // The first rows of each interval are searched for in any case.
    let searched = Double(NeighbourRows.leastRows * combinations)
    let hasNeighbours = !path.isIndexOnly && early.isEmpty && total * fraction > searched && followsTable(index, table)
    func cost(_ total: Double, _ fraction: Double) -> Double {
      var matched = total * fraction
      if path.isPoint { matched = 1 }
      var cost =
        hasBounds
        ? (path.isPoint || path.isKeyList ? Cost.point : Cost.seek) * Double(min(combinations, Cost.mostCountedSeeks))
        : 1
      cost *= overlapSeeks(path)
      cost += matched * (index == nil ? rowCost : path.isIndexOnly ? Cost.indexRow : Cost.fetch * fetched)
      if hasNeighbours { cost -= max(0, matched - searched) * (Cost.fetch - Cost.neighbour * rowCost) }
      cost += matched * Cost.test * Double(tests)
      return cost
    }
    // Paths are compared as if the table had some rows at least: it may grow while the plan is kept, and a serializable
    // transaction that reads all of a small table meets everybody who adds to it.
    let usual = total < 100 ? min(fraction, path.equal.isEmpty ? 0.33 : 0.005) : fraction
    return (path, filter, cost(total, fraction), cost(max(total, Cost.leastRows), usual))
  }

  /// Whether an index names the rows one after another as they lie, as one of the time of insertion does under a serial key.
  private func followsTable(_ index: IndexDescriptor?, _ table: TableDescriptor) -> Bool {
    guard !isSerializable, let index, index.predicate == nil, let own = index.keys[0].column,
      let key = table.searchablePrimary?.keys[0].column,
      index.keys.dropFirst().allSatisfy({ $0.column == key }), let known = known(table), !known.isStale
    else { return false }
    let trend = trend(of: index, table)
    // Entries of one value lie in the key's order: against the trend they go to and fro.
    let areTiesReversed = index.keys.count > 1 && index.keys[1].descending
    let isSameWay = (trend > 0) == (index.keys[0].descending == areTiesReversed)
    return trend != 0 && (isSameWay || known.distinct(own - 1) ?? 0 > known.rows / 2)
  }

  /// 1 where an index's first column rises with that of the primary key, by the sample, -1 where it falls, else 0.
  func trend(of index: IndexDescriptor, _ table: TableDescriptor) -> Int {
    guard let own = index.keys[0].column, let key = table.searchablePrimary?.keys[0].column,
      let known = known(table), !known.isStale
    else { return 0 }
    return known.sample.columns.trend(own - 1, along: key - 1, of: table, known.sample.rows)
  }

  /// The conditions that neither bounds nor the predicate of an index say all of.
  func remaining(_ conditions: [TypedExpression], used: [Int], predicate: [TypedExpression]) -> [TypedExpression] {
    if used.isEmpty, predicate.isEmpty { return conditions }
    return conditions.indices.compactMap { used.contains($0) || predicate.has(conditions[$0]) ? nil : conditions[$0] }
  }

  /// The fraction of a table's rows that lie within a path's bounds.
  func fraction(of path: AccessPath, on keys: ArraySlice<IndexKey>, _ predicate: [TypedExpression], _ scan: TableScan)
    -> Double
  {
    let own = path.conditions.filter { part in !predicate.contains { $0.isSame(as: part) } }
    let bounds = own.flatMap { (path.lower == nil ? nil : interval(of: $0)) ?? [part(of: $0, on: keys, scan)] }
    return fraction(predicate + bounds, of: scan)
  }

  /// The texts that begin as a pattern does, where it asks more of them: an index gives all that begin with `https://`.
  private func interval(of condition: TypedExpression) -> [TypedExpression]? {
    guard case .call(let function, let operands) = condition.node, let test = TextBeginning(function),
      case .bytes(let pattern)? = operands[1].constantValue, case let prefix = test.bytes(pattern),
      !prefix.isEmpty, pattern.count > prefix.count + 1
    else { return nil }
    let ends = [(Intrinsic.Comparison.greaterOrEqual, prefix), (.less, prefix + [0xff])].compactMap {
      compared(operands[0], $0, .constant(.bytes($1), .text), at: nil)
    }
    return ends.count == 2 ? ends : nil
  }

  /// What an OR says of some keys: for `(a, b) IN (…)` an index on a gives the rows with any b.
  private func part(of condition: TypedExpression, on keys: ArraySlice<IndexKey>, _ scan: TableScan) -> TypedExpression
  {
    guard case .or = condition.node else { return condition }
    let others = scan.slots.subtracting(slots(keys.compactMap { expression(of: $0, scan) }))
    return impliedPart(condition, slots(condition).subtracting(others)) ?? condition
  }

  /// Whether an index's first column is not to be null, and mostly is.
  private func hasRareValues(_ index: IndexDescriptor, _ scan: TableScan, _ conditions: [TypedExpression]) -> Bool {
    presence(in: index, at: 0, scan, conditions).map { fraction([$0], of: scan) < 1 / Cost.fetch } ?? false
  }

  /// The condition that a key of an index is not null, where it may be.
  private func presence(in index: IndexDescriptor, at place: Int, _ scan: TableScan, _ conditions: [TypedExpression])
    -> TypedExpression?
  {
    conditions.first { condition in
      guard case .isNull(let subject, true) = condition.node, !index.hasItems, place < index.keys.count else {
        return false
      }
      let key = index.keys[place]
      return isSubject(subject, key, scan) && key.column.map { scan.table.column($0).notNull } != true
    }
  }

  /// Adds to `path` what the conditions say of the columns of a key: equalities for the first ones, and the bounds of the next.
  ///
  /// - Returns: the conditions that the path says all of, and how many keys the equalities name together.
  func addBounds(
    _ indexKeys: [IndexKey], _ scan: TableScan, _ conditions: [TypedExpression], _ keys: [KeyCondition],
    to path: inout AccessPath
  ) -> (used: [Int], combinations: Int) {
    guard !keys.isEmpty else { return ([], 1) }
    var used: [Int] = []
    var combinations = 1
    // A condition may bound several columns.
    var told: [Int] = []
    func tell(_ conjunct: Int) {
      guard !told.contains(conjunct) else { return }
      told.append(conjunct)
      path.conditions.append(conditions[conjunct])
    }
    for (place, key) in indexKeys.enumerated() {
      var (fewest, isMatched) = (nil as Int?, false)
      for own in keys.indices where isSubject(keys[own].subject, key, scan) {
        isMatched = true
        let count = keys[own].count
        // The first list takes no more room than it has in the statement; with others it is multiplied.
        guard keys[own].bound != nil, !key.isSpan, combinations == 1 || combinations * count <= 10_000 else { continue }
        if fewest.map({ count < keys[$0].count }) ?? true { fewest = own }
      }
      guard isMatched else { break }
      if let fewest, case let equality = keys[fewest], let bound = equality.bound {
        path.equal.append(bound)
        combinations *= equality.count
        if equality.isExact { used.append(equality.conjunct) }
        tell(equality.conjunct)
        continue
      }
      /// As far as the key's next columns are those of a compared row, and run the same way.
      func shortened(_ bound: RangeBound, _ condition: KeyCondition) -> RangeBound {
        let next = zip(indexKeys[(place + 1)...], condition.further).prefix {
          $0.descending == key.descending && !$0.isSpan && isSubject($1, $0, scan)
        }
        var bound = bound
        bound.further = Array(bound.further.prefix(next.count))
        return bound
      }
      func add(_ bound: RangeBound, _ condition: KeyCondition, isLower: Bool) {
        let bound = shortened(bound, condition)
        guard (isLower ? path.lower : path.upper) == nil else { return path.otherEnds.append((bound, isLower)) }
        if isLower { path.lower = bound } else { path.upper = bound }
        if condition.isExact { used.append(condition.conjunct) }
      }
      let matching = keys.filter { isSubject($0.subject, key, scan) }
      for condition in matching.sorted(by: { $0.precedence < $1.precedence }) where path.overlapped == nil {
        switch condition.kind {
        case .lower(let bound) where !key.isSpan: add(bound, condition, isLower: true)
        case .upper(let bound) where !key.isSpan: add(bound, condition, isLower: false)
        case .prefix(let lower, let upper):
          add(lower, condition, isLower: true)
          if let upper { add(upper, condition, isLower: false) }
        case .overlaps(let overlap)
        where path.lower == nil && path.upper == nil && path.index?.overlapPlace == place:
          path.overlapped = overlap
        default: continue
        }
        tell(condition.conjunct)
      }
      break
    }
    return (used, combinations)
  }

  func isSubject(_ subject: TypedExpression, _ key: IndexKey, _ scan: TableScan) -> Bool {
    if let column = key.column {
      return subject.withoutRelabel.columnSlot == scan.base + column - 1
        && KeyConditions.isCompatible(subject.withoutRelabel.type.id, with: key.type.id)
    }
    guard KeyConditions.isCompatible(subject.type.id, with: key.type.id),
      let computed = expression(of: key, scan)?.withoutRelabel
    else { return false }
    return computed.isSame(as: subject.withoutRelabel) || plain(computed).isSame(as: subject.withoutRelabel)
  }

  /// What a key is made of, over the scan's slots.
  func expression(of key: IndexKey, _ scan: TableScan) -> TypedExpression? {
    if let column = key.column { return .column(scan.base + column - 1, scan.table.column(column).type) }
    guard let stored = key.expression else { return nil }
    let text = Array(stored.text.utf8)
    if keyExpressions[scan.table.id]?[text] == nil {
      keyExpressions[scan.table.id, default: [:]][text] = try? binder.rowValue(
        stored.tree, scan.table, .indexExpression)
    }
    return keyExpressions[scan.table.id]?[text]?.shifted(by: scan.base)
  }

  /// Whether an index's entry, which has its own columns and the row's key, is enough for what is `needed` and for a condition.
  func isCovered(
    _ needed: SlotSet, _ condition: TypedExpression?, _ index: IndexDescriptor, _ scan: TableScan
  ) -> Bool {
    var inexact: SlotSet = []
    let read = needed.union(condition.map { slots($0) } ?? []).intersection(SlotSet(scan.columnSlots))
    for slot in read {
      func holds(_ key: IndexKey) -> Bool { key.column == slot - scan.base + 1 }
      guard let key = index.orderedKeys.first(where: holds) ?? scan.table.searchablePrimary?.keys.first(where: holds)
      else {
        return false
      }
      let column = KeyColumn(key.type)
      if column.isDecodable { continue }
      guard column.isComparable, !needed.contains(slot) else { return false }
      inexact.insert(slot)
    }
    guard !inexact.isEmpty, let condition else { return true }
    let others = condition.rewritten { node in
      guard node.comparison != nil, case .call(let function, let operands) = node.node else { return node }
      var rest = node
      rest.node = .call(function, operands.filter { $0.columnSlot == nil })
      return rest
    }
    return slots(others).isDisjoint(with: inexact)
  }
}

extension IndexDescriptor {
  /// The key among whose ranges overlaps are found where the keys before it are equal: its spans, or because those of an exclusion
  /// constraint do not overlap each other.
  var overlapPlace: Int? {
    if let spanPlace { return spanPlace }
    guard exclusion.last == "&&", case let key = keys[exclusion.count - 1] else { return nil }
    return TypeTable.isRange(key.type.id) && !key.descending ? exclusion.count - 1 : nil
  }
}

extension KeyBound {
  /// Whether it names one value, which is not null.
  var isSingle: Bool { if case .equal = self { true } else { false } }
}

extension PlanNode {
  /// Whether it reads a part of a table that an index, or the table's own order, has together.
  var hasBounds: Bool {
    switch kind {
    case .scan(let plan): plan.path.hasBounds
    case .empty: true
    case .gate(let input, _): input.hasBounds
    default: false
    }
  }
}

extension TypedExpression {
  /// As how many tests a condition counts. A row that fails a long OR has failed every arm, unless those begin with equalities,
  /// which are searched (ArmSearch.swift). Comparisons are quicker than calls.
  fileprivate var testCount: Int {
    guard case .or(let arms) = node, arms.count >= 8 else { return 1 }
    let eighths = arms.reduce(0) { sum, arm in
      sum + (arm.conjuncts[0].anyComparison.map { $0.0 == .equal ? 1 : 3 } ?? 8)
    }
    return 1 + eighths / 8
  }

  /// Every slot moved up by `base`: a row's expression becomes one over the scan's slots.
  func shifted(by base: FrameSlot) -> TypedExpression {
    rewritten { node in
      guard case .column(let place) = node.node else { return node }
      var copy = node
      copy.node = .column(base + place)
      return copy
    }
  }

  /// A comparison whose operands' casts that change nothing are dropped, so that indexes are found behind them.
  var withoutRelabelledOperands: TypedExpression {
    var copy = self
    switch node {
    case .call(let function, let operands)
    where operands.count == 2 && !operands.allSatisfy({ $0.isColumn || $0.constantValue != nil }):
      copy.node = .call(function, operands.map(\.withoutRelabel))
    case .inList(let subject, let list, let function, let negated):
      copy.node = .inList(subject.withoutRelabel, list, comparison: function, negated: negated)
    case .quantified(let subject, let array, let function, let isAll):
      copy.node = .quantified(subject.withoutRelabel, array: array, comparison: function, all: isAll)
    default: break
    }
    return copy
  }
}

extension Double {
  /// The binary logarithm, near enough for estimates.
  var logarithm: Double { self <= 1 ? 0 : Double(exponent) + (significand - 1) }
}
