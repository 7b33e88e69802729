internal import Values

// Skip scans. Where the first columns of a key have few values, as in (shop, made), a seek for each of those finds
//
// 1. the rows within bounds of later columns: `WHERE made > …`
// 2. the first rows of each, where they are enough (Planner+FirstRows.swift): `SELECT shop, max(made) … GROUP BY shop`
//
// or both at once. Execution/SkipScanSource.swift reads them; OverlapSearch.swift skips to the ranges behind an index's plain columns.

extension Planner {
  /// By how much a skip scan must seem better: a sample misses rare values, each of which costs its seeks.
  private static let skipMargin = 2.0
  /// A key that is read by itself, not in a batch, and taken apart.
  private static let skipRowCost = 3.0

  /// A table, and what is asked of it.
  struct ScanRequest {
    let scan: TableScan
    let conditions: [TypedExpression]
    let keys: [KeyCondition]
    let needed: SlotSet
    /// Those that satisfy the conditions.
    let rows: Double
  }

  /// A path before it is decided whether it gives first rows only.
  private struct SkipPath {
    let keys: [IndexKey]
    var path: AccessPath
    var later: (columns: Int, path: AccessPath)?
    /// The conditions that its bounds say all of.
    var used: [Int] = []
    var seeks = 1.0

    func bound(at place: Int) -> KeyBound? {
      if let later, later.path.equal.indices.contains(place - later.columns) {
        return later.path.equal[place - later.columns]
      }
      return place < path.equal.count ? path.equal[place] : nil
    }
  }

  /// The cheapest skip scan, if that, with sorting its rows where an order is wanted, costs clearly less than `toBeat`.
  func skipScan(_ request: ScanRequest, wanted: [SortKey], toBeat: Double) -> PlanNode? {
    guard toBeat > 2 * Cost.leastRows, request.scan.enough != nil || !request.keys.isEmpty else { return nil }
    var (best, toBeat) = (nil as PlanNode?, toBeat)
    for index in [nil] + request.scan.table.secondaryIndexes.map(Optional.some) where index?.hasItems != true {
      for node in skipScans(request, index, wanted: wanted, mostSeeks: min(mostSeeks, toBeat / Cost.seek)) {
        let own = Planner.satisfies(node.order, wanted) ? node.cost : sorted(node, wanted, saved: []).cost
        let cost = own * Self.skipMargin
        if cost < toBeat { (best, toBeat) = (node, cost) }
      }
    }
    return best
  }

  /// Plans the lookups of a join that could be hashed. Where there are more rows than expected, many seeks for each would cost
  /// far more than that.
  func withFewSeeks(_ make: () -> PlanNode?) -> PlanNode? {
    let outer = mostSeeks
    mostSeeks = 8
    defer { mostSeeks = outer }
    return make()
  }

  private func skipScans(_ request: ScanRequest, _ index: IndexDescriptor?, wanted: [SortKey], mostSeeks: Double)
    -> [PlanNode]
  {
    let keys = boundedKeys(request.scan.table, index)
    func isBounded(_ key: IndexKey) -> Bool { request.keys.contains { isSubject($0.subject, key, request.scan) } }
    guard request.scan.enough != nil || keys.dropFirst().contains(where: isBounded),
      let predicate = impliedParts(of: index, request.scan, request.conditions)
    else { return [] }
    var plain = SkipPath(keys: keys, path: AccessPath(index: index))
    plain.path.keyColumns = keys.map(\.keyColumn)
    guard index?.exclusion.isEmpty != false, index?.spanPlace == nil else {
      guard let found = withOverlap(plain, request), found.seeks < mostSeeks else { return [] }
      return [node(found, nil, request, predicate, wanted)]
    }
    let (used, combinations) = addBounds(keys, request.scan, request.conditions, request.keys, to: &plain.path)
    (plain.used, plain.seeks) = (used, Double(combinations))
    var found = withLaterBounds(plain, request).flatMap { $0.seeks < mostSeeks ? $0 : nil } ?? plain
    var nodes = found.later == nil ? [] : [node(found, nil, request, predicate, wanted)]
    guard let enough = request.scan.enough, let (firsts, reverse) = firsts(enough, along: keys, request.scan),
      values(of: found, columns: firsts.columns, request.scan) < mostSeeks
    else { return nodes }
    found.path.reverse = reverse
    let first = node(found, firsts, request, predicate, wanted)
    guard enough.isFromBothEnds else { return nodes + [first] }
    found.path.reverse.toggle()
    let both = [first, node(found, firsts, request, predicate, wanted)]
    nodes.append(PlanNode(.append(both.map { ($0, []) }, slots: []), rows: 2 * first.rows, cost: 2 * first.cost))
    return nodes
  }

  /// With the bounds of the first column that has any, behind one that has no equality.
  private func withLaterBounds(_ plain: SkipPath, _ request: ScanRequest) -> SkipPath? {
    for columns in plain.keys.indices.dropFirst(plain.path.equal.count + 1) {
      var later = AccessPath(keyColumns: Array(plain.path.keyColumns[columns...]))
      let (used, combinations) = addBounds(
        Array(plain.keys[columns...]), request.scan, request.conditions, request.keys, to: &later)
      guard later.hasBounds else { continue }
      var found = plain
      found.path.conditions += later.conditions.filter { new in !plain.path.conditions.contains { $0.isSame(as: new) } }
      (found.later, found.used) = ((columns, later), plain.used + used)
      found.seeks = values(of: plain, columns: columns, request.scan) * Double(combinations + 1)
      return found
    }
    return nil
  }

  /// What is booked at a time, in whatever room.
  private func withOverlap(_ unbounded: SkipPath, _ request: ScanRequest) -> SkipPath? {
    guard let place = unbounded.path.index?.overlapPlace else { return nil }
    for condition in request.keys.sorted(by: { $0.precedence < $1.precedence })
    where isSubject(condition.subject, unbounded.keys[place], request.scan) {
      guard case .overlaps(let overlap) = condition.kind else { continue }
      var found = unbounded
      let equalities = request.keys.filter { $0.bound != nil }
      found.used = addBounds(found.keys, request.scan, request.conditions, equalities, to: &found.path).used
      guard found.path.equal.count < place else { return nil }
      found.path.overlapped = overlap
      found.path.conditions.append(request.conditions[condition.conjunct])
      // To the room, to the range before, and to those within.
      found.seeks = max(3, overlapSeeks(found.path)) * values(of: found, columns: place, request.scan)
      return found
    }
    return nil
  }

  /// For each group of a search for overlaps. Among spans that is a look for each level that has any; all are read where reads count.
  func overlapSeeks(_ path: AccessPath) -> Double {
    guard let overlap = path.overlapped else { return 1 }
    // An array or a multirange of which nothing is known is a short list.
    let isSeveral = overlap.isOfAny || overlap.queryType.category == .range && !TypeTable.isRange(overlap.queryType)
    let count = isSeveral ? Double(max(elementCount(overlap.query) ?? 10, 1)) : 1
    return count * (path.index?.spanPlace == nil ? 1 : isSerializable ? 8 : 3)
  }

  /// How many values the first columns have together, at most; infinitely many if that is not known.
  private func values(of found: SkipPath, columns: Int, _ scan: TableScan) -> Double {
    (0..<columns).reduce(1) { product, place in
      switch found.bound(at: place) {
      case .equal?, .isNull?: product
      case .anyOf(let list)?: product * Double(list.count)
      case .anyElement(let array)?: product * Double(max(1, elementCount(array) ?? 10))
      case nil: product * max(1, found.keys[place].column.flatMap { known(scan.table)?.distinct($0 - 1) } ?? .infinity)
      }
    }
  }

  /// The fewest columns of the key that have all the groups' own, and behind which rows are in the order, or in its reverse.
  private func firsts(_ enough: FirstRows, along keys: [IndexKey], _ scan: TableScan) -> (Skips.Firsts, reverse: Bool)?
  {
    var (groups, order) = (enough.groups, enough.order)
    for (place, key) in keys.enumerated() {
      groups.removeAll { isSubject($0, key, scan) }
      order.removeAll { isSubject($0.expression, key, scan) }
      let rest = keys[(place + 1)...]
      guard groups.isEmpty, order.count <= rest.count else { continue }
      let reverse = zip(order, rest).contains { $0.descending != $1.descending }
      let isInOrder = zip(order, rest).allSatisfy { want, key in
        let hasNulls = !enough.ignoresNulls && key.column.map { scan.table.column($0).notNull } != true
        return isSubject(want.expression, key, scan) && (want.descending != key.descending) == reverse
          && (!hasNulls || (want.nullsFirst != key.nullsFirst) == reverse)
      }
      guard isInOrder else { continue }
      let ignoresNulls = enough.ignoresNulls && !order.isEmpty
      return (Skips.Firsts(columns: place + 1, count: enough.count, ignoresNulls: ignoresNulls), reverse)
    }
    return nil
  }

  /// - Parameter predicate: what holds of all rows of the index.
  private func node(
    _ found: SkipPath, _ firsts: Skips.Firsts?, _ request: ScanRequest, _ predicate: [TypedExpression],
    _ wanted: [SortKey]
  ) -> PlanNode {
    let scan = request.scan
    let rest = remaining(request.conditions, used: found.used, predicate: predicate)
    let filter = TypedExpression.conjunction(rest)
    var path = found.path
    if path.overlapped == nil { path.skips = Skips(later: found.later, firsts: firsts) }
    if let index = path.index {
      path.isIndexOnly = scan.keySlot == nil && isCovered(request.needed, filter, index, scan)
    }
    let bounded = found.keys.prefix((found.later.map { $0.columns + $0.path.equal.count } ?? path.equal.count) + 1)
    let within = rows(scan.table) * fraction(of: path, on: bounded, predicate, scan)
    var (rows, read, seeks) = (request.rows, within, found.seeks)
    if let firsts {
      let groups = values(of: found, columns: firsts.columns, scan)
      rows = min(rows, groups * Double(firsts.count))
      seeks = max(seeks, groups)
      // A filter may go with the groups or the order, so that all that it leaves out has to be read: the likelier, the more it is.
      let failing = rest.isEmpty ? 0 : max(0, 1 - request.rows / max(within, 1))
      read = rows + within * failing * failing * failing
    }
    let rowCost = Self.skipRowCost + (path.index == nil || path.isIndexOnly ? 0 : Cost.fetch)
    return PlanNode(
      .scan(scanPlan(scan, path, filter, needed: request.needed)), rows: rows,
      cost: seeks * Cost.seek + read * rowCost + rows * longCost(scan, request.needed),
      order: order(of: scan, path, wanted: wanted))
  }
}
