internal import Values

// `a.x = 9 AND b.x = a.x` asks for 9 in b, too. That takes the place of the equality
//
// 1. where b is computed, as `(SELECT x, count(*) … GROUP BY x) b`, or partitioned by x: it must know the value before it is read;
// 2. where x is only a part of what joins them, as the tenant in `b.tenant = a.tenant AND b.id = a.b`: then each table has the
//    tenant's rows together, and the join may begin with any of them.
//
// Elsewhere an index finds b's rows for a's, and without the equality nothing would connect the two.
//
// The other way round, `a.x IN (SELECT x FROM b WHERE x = 9)` asks for 9 in a, and of b only whether it has a row.

/// Two columns of two relations that a condition says are equal.
private struct Link {
  struct End {
    var leaf: Int
    var column: TypedExpression
    var slot: FrameSlot
  }
  /// The outer, semi or anti join whose condition it is a part of; nil if it holds of the joined rows.
  var join: Int?
  var place: Int
  var ends: [End]
  var equality: ScalarFunction
}

extension Planner {
  private static let mostLinks = 256

  /// - Returns: how many different values are left to the other columns of such joins.
  func useKnownValues(_ leaves: inout [JoinLeaf], _ conditions: inout [TypedExpression]) -> [FrameSlot: Double] {
    for index in leaves.indices where leaves[index].kind == .semi { takeValues(outOf: index, &leaves, &conditions) }
    let given = conditions.compactMap(knownValue)
    guard !given.isEmpty, case var links = links(leaves, conditions), links.count <= Self.mostLinks else { return [:] }
    var fixed = [[TypedExpression]](repeating: [], count: leaves.count)
    var repeated: [Int] = []
    for (slot, value, condition) in given where !mustStop(after: links.count) {
      guard let first = leaves.firstIndex(where: { $0.slots.contains(slot) }), leaves[first].kind == .inner,
        case let reached = take(from: &links, along: slot, leaves), !reached.isEmpty
      else { continue }
      let tied = Set([first] + reached.map { $0.link.ends[$0.end].leaf })
      let isPart = links.contains { $0.ends.allSatisfy { tied.contains($0.leaf) } }
      if isPart { fixed[first].append(condition) }
      for (link, end) in reached {
        let leaf = link.ends[end].leaf
        guard isPart || mustKnow(link.ends[end].slot, leaves[leaf]),
          let own = equality(link, end, with: value)
        else { continue }
        if isPart { fixed[leaf].append(own) }
        if let join = link.join {
          leaves[join].on[link.place] = own
        } else if conditions.contains(where: { $0.isSame(as: own) }) {
          repeated.append(link.place)
        } else {
          conditions[link.place] = own
        }
      }
    }
    for place in repeated.sorted(by: >) { conditions.remove(at: place) }
    return valuesLeft(links, leaves, fixed)
  }

  private func takeValues(outOf join: Int, _ leaves: inout [JoinLeaf], _ conditions: inout [TypedExpression]) {
    let leaf = leaves[join]
    // What may fail is not asked of more rows than it was.
    guard !leaf.isLateral, !leaf.on.contains(where: \.mayFail) else { return }
    let given = (holding(of: leaf.plan) + leaf.on).compactMap(knownValue).filter { !$0.value.mayFail }
    guard !given.isEmpty, leaf.plan.isRepeatable else { return }
    for link in links(leaves, []).reversed() where link.join == join {
      let end = link.ends[0].leaf == join ? 1 : 0
      guard leaves[link.ends[end].leaf].kind == .inner,
        let value = given.first(where: { $0.slot == link.ends[1 - end].slot })?.value,
        let own = equality(link, end, with: value)
      else { continue }
      leaves[join].on.remove(at: link.place)
      if !conditions.contains(where: { $0.isSame(as: own) }) { conditions.append(own) }
    }
  }

  /// The conditions that all rows of filters and inner joins have passed.
  private func holding(of rows: LogicalPlan, depth: Int = 0) -> [TypedExpression] {
    guard depth < 8 else { return [] }
    switch rows {
    case .filter(let input, let condition): return condition.conjuncts + holding(of: input, depth: depth + 1)
    case .join(.inner, let left, let right, let condition):
      return (condition?.conjuncts ?? []) + holding(of: left, depth: depth + 1) + holding(of: right, depth: depth + 1)
    default: return []
    }
  }

  private func mustKnow(_ slot: FrameSlot, _ leaf: JoinLeaf) -> Bool {
    guard let scan = leaf.plan.scannedTable else { return true }
    return scan.table.partitionKey?.parts.contains { $0.column == slot - scan.base + 1 } ?? false
  }

  /// Of `column = value`, where that is the same for all rows.
  private func knownValue(_ condition: TypedExpression)
    -> (slot: FrameSlot, value: TypedExpression, condition: TypedExpression)?
  {
    guard let (a, b) = condition.transitivelyEqual else { return nil }
    let (column, value) = a.withoutRelabel.isColumn ? (a, b) : (b, a)
    guard let slot = column.withoutRelabel.columnSlot, slots(value).isEmpty, !value.callsVolatile else { return nil }
    return (slot, value, condition)
  }

  private func links(_ leaves: [JoinLeaf], _ conditions: [TypedExpression]) -> [Link] {
    var found: [Link] = []
    func end(_ column: TypedExpression) -> Link.End? {
      guard let slot = column.withoutRelabel.columnSlot else { return nil }
      return leaves.firstIndex { $0.slots.contains(slot) }.map { Link.End(leaf: $0, column: column, slot: slot) }
    }
    func add(_ parts: [TypedExpression], of join: Int?) {
      for (place, part) in parts.enumerated() {
        guard let (left, right) = part.transitivelyEqual, let b = end(right), let a = end(left), a.leaf != b.leaf,
          case .call(let equality, _) = part.node,
          join.map({ $0 == a.leaf || $0 == b.leaf }) ?? (leaves[a.leaf].kind == .inner && leaves[b.leaf].kind == .inner)
        else { continue }
        found.append(Link(join: join, place: place, ends: [a, b], equality: equality))
      }
    }
    add(conditions, of: nil)
    for index in leaves.indices { add(leaves[index].on, of: index) }
    return found
  }

  /// The links that the value of a slot passes along, each with the end that it comes to. None is needed for those before it.
  private func take(from links: inout [Link], along slot: FrameSlot, _ leaves: [JoinLeaf]) -> [(link: Link, end: Int)] {
    var (reached, known) = ([(link: Link, end: Int)](), [slot] as SlotSet)
    func end(_ link: Link) -> Int? {
      (0..<2).first { end in
        let from = link.ends[1 - end]
        guard known.contains(from.slot) else { return false }
        guard let join = link.join else { return true }
        guard join == link.ends[end].leaf else { return false }
        // Behind a left join the column may be null instead. Such a row must still find no partner.
        return leaves[from.leaf].kind == .inner
          || links.contains { $0.join == join && $0.place != link.place && $0.ends.contains { $0.leaf == from.leaf } }
      }
    }
    while let next = links.firstIndex(where: { end($0) != nil }), let end = end(links[next]) {
      known.insert(links[next].ends[end].slot)
      reached.append((links.remove(at: next), end))
    }
    return reached
  }

  private func equality(_ link: Link, _ end: Int, with value: TypedExpression) -> TypedExpression? {
    let column = link.ends[end].column
    if link.ends.allSatisfy({ $0.column.type.id == value.type.id }) {
      return TypedExpression(.call(link.equality, [column, value]), .bool, at: column.position)
    }
    let found = try? binder.resolver.builtInCall("=", column, value, at: column.position)
    return found?.transitivelyEqual?.0.withoutRelabel.columnSlot == link.ends[end].slot ? found : nil
  }

  /// A tenant's orders refer to its own customers, however many the others have.
  ///
  /// - Parameter fixed: for each relation, the equalities that choose the tenant.
  private func valuesLeft(_ links: [Link], _ leaves: [JoinLeaf], _ fixed: [[TypedExpression]]) -> [FrameSlot: Double] {
    var counts: [FrameSlot: Double] = [:]
    for link in links where link.ends.allSatisfy({ !fixed[$0.leaf].isEmpty }) {
      let keys = link.ends.compactMap { end -> Double? in
        let columns = slots(fixed[end.leaf] + [end.column]).map { TypedExpression.column($0, binder.slotTypes[$0]) }
        guard let scan = leaves[end.leaf].plan.scannedTable, areUnique(columns, in: .scan(scan)) else { return nil }
        return max(1, rows(scan.table) * fraction(fixed[end.leaf], of: scan))
      }
      guard let most = keys.max() else { continue }
      for end in link.ends { counts[end.slot] = most }
    }
    return counts
  }
}

extension TypedExpression {
  /// The sides of an equality of which each can stand for the other in further equalities.
  var transitivelyEqual: (TypedExpression, TypedExpression)? {
    guard let (comparison, a, b) = comparison, comparison == .equal, let order = ValueOrder(a.type.id),
      order.isTransitive, order == ValueOrder(b.type.id)
    else { return nil }
    return (a, b)
  }
}
