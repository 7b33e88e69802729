internal import Platform
internal import Syntax
internal import Values

// UNION, INTERSECT and EXCEPT.

extension Planner {
  func setOperation(_ operation: SetOperationNode, needed: SlotSet, filters: [TypedExpression]) -> PlanNode {
    if operation.kind == .union {
      let parts = parts(of: operation)
      let isMovable = !parts.contains { $0.columns.contains(where: \.callsVolatile) }
      let maps = parts.map { Dictionary(zip(operation.slots, $0.columns), uniquingKeysWith: { a, _ in a }) }
      var (below, above) = ([TypedExpression](), [TypedExpression]())
      for filter in filters {
        let isSteady =
          isMovable
          || operation.all && maps.allSatisfy { map in !slots(filter).contains { map[$0]?.callsVolatile == true } }
        if isSteady, operation.all || !filter.callsVolatile && mayPrecedeGroups(filter, of: SlotSet(operation.slots)),
          maps.allSatisfy({ canReplace($0, in: filter) })
        {
          below.append(filter)
        } else {
          above.append(filter)
        }
      }
      let read = needed.union(slots(above))
      let planned = zip(parts, maps).map { part, map -> (plan: PlanNode, columns: [TypedExpression]) in
        let (rows, pushed) = settled(part.plan, below.map { substitute($0, map) }, after: part.columns)
        let columns = zip(operation.slots, part.columns).map { slot, column in
          read.contains(slot) || !operation.all || !isMovable || column.hasSubplan
            ? column : .constant(.null, column.type)
        }
        let node = plan(rows, needed: slots(columns).union(slots(pushed)), filters: pushed)
        return (operation.all ? node : thinned(node, of: rows, computed: columns + pushed), columns)
      }
      for (place, slot) in operation.slots.enumerated() where read.contains(slot) {
        noteUnion(of: parts.map { $0.columns[place] }, in: slot)
      }
      let rows = planned.reduce(0) { $0 + $1.plan.rows }
      let cost = planned.reduce(0) { $0 + $1.plan.cost } + rows * 0.1
      var node = PlanNode(.append(planned, slots: operation.slots), rows: rows, cost: cost)
      if !operation.all {
        let keys = zip(operation.slots, operation.leftColumns).map { TypedExpression.column($0, $1.type) }
        node = PlanNode(
          .distinct(node, keys, saved: operation.slots, sorted: false), rows: rows * 0.5,
          cost: cost + rows * Cost.hashBuild)
      }
      return filtered(node, above)
    }
    // Rows that are equal pass a comparison alike, so each side may leave out those that do not.
    let shared = filters.filter {
      $0.comparison.map { $1.isColumn && slots($2).isDisjoint(with: SlotSet(operation.slots)) && !$2.callsVolatile }
        ?? false
    }
    func side(_ rows: LogicalPlan, _ columns: [TypedExpression]) -> PlanNode {
      let map = Dictionary(zip(operation.slots, columns), uniquingKeysWith: { a, _ in a })
      let pushed = columns.contains(where: \.callsVolatile) ? [] : shared.map { substitute($0, map) }
      return plan(rows, needed: slots(columns), filters: pushed)
    }
    let left = side(operation.left, operation.leftColumns)
    let right = side(operation.right, operation.rightColumns)
    var node = operation
    node.left = .oneRow
    node.right = .oneRow
    let result = PlanNode(
      .setOperation(node, left, right), rows: left.rows * 0.5,
      cost: left.cost + right.cost + (left.rows + right.rows) * Cost.hashBuild)
    return filtered(result, filters)
  }

  /// The first rows of a UNION in an order that its parts have; nil where they have none, or sorting costs less.
  func merged(
    _ operation: SetOperationNode, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey],
    limit: Double?,
    otherwise plain: PlanNode
  ) -> PlanNode? {
    guard operation.kind == .union, let limit, !wanted.isEmpty, case let parts = parts(of: operation),
      parts.allSatisfy({ !$0.columns.contains(where: \.callsVolatile) })
    else { return nil }
    let columns = zip(operation.slots, operation.leftColumns).map { TypedExpression.column($0, $1.type) }
    var order = wanted
    if !operation.all {
      order = Array(wanted.prefix { want in columns.contains { $0.isSame(as: want.expression) } })
      guard let descending = order.last?.descending,
        filters.allSatisfy({ isMovable($0) && mayPrecedeGroups($0, of: SlotSet(operation.slots)) }),
        parts.allSatisfy({ $0.columns.allSatisfy(isMovable) })
      else { return nil }
      // Equal rows have to come together. An index that is read backwards has the primary key so, too.
      let others = columns.filter { column in !order.contains { $0.expression.isSame(as: column) } }
      order += others.map { SortKey($0, descending: descending) }
    }
    // Planned twice: not where that would double within doubles.
    guard
      parts.allSatisfy({ isTablesAlone($0.plan) })
        || plain.cost > 10 * Cost.leastRows && parts.allSatisfy(\.plan.isRepeatable) && spendOnReplanning()
    else { return nil }
    let saved = needed.union(slots(order.map(\.expression))).intersection(SlotSet(operation.slots))
    var members = MembersPlan()
    for part in parts {
      // What DISTINCT knows of a part says how far it is read for so many different rows.
      let keys = operation.all ? [] : part.columns.filter { $0.constantValue == nil }
      let rows = LogicalPlan.project(
        keys.isEmpty ? part.plan : .distinct(part.plan, slots: keys),
        zip(operation.slots, part.columns).map { ($0, $1) })
      members.parts.append(
        MembersPlan.Part(plan: plan(rows, needed: saved, filters: filters, wanted: order, limit: limit)))
    }
    guard var node = merged(members, order, saved: saved, follows: false) else { return nil }
    if !operation.all {
      node = PlanNode(
        .distinct(node, columns, saved: operation.slots, sorted: true), rows: node.rows * 0.5, startup: node.startup,
        cost: node.cost + node.rows * Cost.compare, order: order)
    }
    return node.cost(of: limit) < plain.cost ? node : nil
  }

  /// What a UNION puts together: UNION ALL of UNION ALL … is one list; UNION of anything removes duplicates once, at the top.
  func parts(of operation: SetOperationNode) -> [(plan: LogicalPlan, columns: [TypedExpression])] {
    var parts: [(plan: LogicalPlan, columns: [TypedExpression])] = []
    collect(operation, isDistinct: !operation.all, &parts)
    return parts
  }

  private func collect(
    _ operation: SetOperationNode, isDistinct: Bool, _ parts: inout [(plan: LogicalPlan, columns: [TypedExpression])]
  ) {
    for (side, columns) in [(operation.left, operation.leftColumns), (operation.right, operation.rightColumns)] {
      if case .setOperation(let inner) = side, inner.kind == .union, inner.all || isDistinct,
        columns.enumerated().allSatisfy({ $0.element.columnSlot == inner.slots[$0.offset] })
      {
        collect(inner, isDistinct: isDistinct, &parts)
      } else {
        parts.append((side, columns))
      }
    }
  }

  /// Whether nothing but tables is read, and joined or put one after another.
  func isTablesAlone(_ rows: LogicalPlan, depth: Int = 0) -> Bool {
    let isShallow = depth < 4
    switch rows {
    case .scan: return true
    case .filter, .project, .join: return rows.inputs.allSatisfy { isTablesAlone($0, depth: depth) }
    case .setOperation(let union) where union.kind == .union && union.all && isShallow:
      return parts(of: union).allSatisfy { isTablesAlone($0.plan, depth: depth + 1) }
    case .common(let id, let slots, _) where isShallow:
      return inlined(id, slots).map { isTablesAlone($0, depth: depth + 1) } ?? false
    default: return false
    }
  }

  /// Whether nothing but one table is read, or one after another.
  func isOneTable(_ rows: LogicalPlan) -> Bool {
    switch rows {
    case .scan: true
    case .filter(let input, _), .project(let input, _): isOneTable(input)
    case .setOperation(let union):
      union.kind == .union && union.all && isOneTable(union.left) && isOneTable(union.right)
    case .common(let id, let slots, _): !StackGuard.isLow && inlined(id, slots).map(isOneTable) ?? false
    default: false
    }
  }
}
