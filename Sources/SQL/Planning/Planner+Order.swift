internal import Values

// The order in which a path gives rows.
//
// 1. Entries of an index that are equal in its own columns lie in the order of the primary key.
// 2. A column that an equality fixes is in every order, and so is whatever follows columns that tell all rows apart.
// 3. The intervals of a list (`a IN (3, 1)`) are read in the order of their keys.
// 4. Rows that are found by their items come in the table's own order, unless they are given interval by interval.

extension Planner {
  /// The keys of an index (nil: of the table itself), and behind them those of the primary key that conditions can bound.
  func boundedKeys(_ table: TableDescriptor, _ index: IndexDescriptor?) -> [IndexKey] {
    let primary = table.searchablePrimary?.keys ?? []
    guard let index else { return primary }
    if let span = index.spanPlace { return Array(index.keys[...span]) }
    guard !index.refusesDuplicates, index.exclusion.isEmpty else { return index.keys }
    return index.keys + primary.prefix { !index.has($0) }
  }

  /// As much of `wanted` as the path's rows are in the order of, and then the path's other keys.
  func order(of scan: TableScan, _ path: AccessPath, wanted: [SortKey]) -> [SortKey] {
    if let nearest = path.nearest { return path.reverse ? [] : [SortKey(nearest.distance)] }
    if path.listing?.isInOrder == false || path.isPoint && wanted.isEmpty { return [] }
    let keys = OrderedKeys(self, scan, path.listing == nil ? path : path.withoutLists)
    var order: [SortKey] = []
    var next = 0
    for want in wanted {
      if keys.matches(want, at: next) {
        next += 1
      } else if !keys.fixed.contains(where: { $0.isSame(as: want.expression) }),
        next < keys.decisive || !isOfRow(want.expression, scan)
      {
        // Fixed keys alone divide nothing.
        if next == 0 { order = [] }
        break
      }
      order.append(want)
    }
    for rest in keys.moving[next...] { order.append(rest.key) }
    return order
  }

  private func isOfRow(_ expression: TypedExpression, _ scan: TableScan) -> Bool {
    !expression.callsVolatile && !expression.hasSubplan
      && slots(expression).allSatisfy { scan.table.columns.indices.contains($0 - scan.base) }
  }

  /// Whether rows in `order` are in the order `wanted`.
  static func satisfies(_ order: [SortKey], _ wanted: [SortKey]) -> Bool { shared(order, wanted) == wanted.count }

  /// How many of the first keys of `wanted` rows in `order` are in the order of.
  static func shared(_ order: [SortKey], _ wanted: [SortKey]) -> Int {
    zip(order, wanted).prefix { have, want in
      have.descending == want.descending && have.expression.isSame(as: want.expression)
        && (have.nullsFirst == want.nullsFirst)
    }.count
  }

  /// Puts together parts that write the same slots, in the order `wanted`; nil if none of them has anything of that order.
  ///
  /// - Parameter follows: the parts follow each other in that order, and need not be merged.
  func merged(_ members: MembersPlan, _ wanted: [SortKey], saved: SlotSet, follows: Bool) -> PlanNode? {
    guard members.parts.contains(where: { Planner.shared($0.plan.order, wanted) > 0 }) else { return nil }
    var members = members
    for (place, part) in members.parts.enumerated() where !Planner.satisfies(part.plan.order, wanted) {
      members.parts[place].plan = sorted(part.plan, wanted, saved: saved)
    }
    if !follows { (members.order, members.saved) = (wanted, saved.sorted()) }
    let startup = follows ? members.parts.first { $0.chance > 0 }.map { $0.chance * $0.plan.startup } : nil
    return PlanNode(
      .members(members), rows: members.rows, startup: startup ?? members.expected(\.startup), cost: members.cost,
      order: wanted)
  }
}

/// What the entries of a path are ordered by.
private struct OrderedKeys {
  var fixed: [TypedExpression] = []
  var moving: [(key: SortKey, isNeverNull: Bool)] = []
  /// How many of the moving keys tell all rows apart.
  var decisive = Int.max

  init(_ planner: Planner, _ scan: TableScan, _ path: AccessPath) {
    let primary = scan.table.searchablePrimary
    guard let index = path.index ?? primary else { return }
    var keys = index.keys
    if path.index != nil { for key in primary?.keys ?? [] where !index.has(key) { keys.append(key) } }
    var isUnique = index.refusesDuplicates
    for (place, key) in keys.enumerated() {
      guard !key.isSpan, let expression = planner.expression(of: key, scan) else { return }
      let isBounded = place == path.equal.count && path.hasEnds && path.overlapped == nil
      let isNeverNull = isBounded || key.column.map { scan.table.column($0).notNull } ?? false
      switch place < path.equal.count ? path.equal[place] : nil {
      case .equal?: fixed.append(expression)
      case .isNull?:
        fixed.append(expression)
        isUnique = false
      default:
        let (descending, nullsFirst) = (key.descending != path.reverse, key.nullsFirst != path.reverse)
        moving.append((SortKey(expression, descending: descending, nullsFirst: nullsFirst), isNeverNull))
        isUnique = isUnique && isNeverNull
      }
      if place == index.keys.count - 1, isUnique { decisive = moving.count }
    }
    if primary != nil { decisive = min(decisive, moving.count) }
  }

  func matches(_ want: SortKey, at place: Int) -> Bool {
    guard place < moving.count else { return false }
    let (have, isNeverNull) = moving[place]
    return have.descending == want.descending && (isNeverNull || have.nullsFirst == want.nullsFirst)
      && have.expression.withoutRelabel.isSame(as: want.expression.withoutRelabel)
  }
}

extension IndexDescriptor {
  /// Whether the column of another index's key is one of its own.
  fileprivate func has(_ key: IndexKey) -> Bool { key.column != nil && keys.contains { $0.column == key.column } }
}
