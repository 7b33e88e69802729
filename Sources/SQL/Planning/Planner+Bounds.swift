internal import Values

// `JOIN label l ON l.post = p.id WHERE p.id < $1 ORDER BY p.id DESC`: where the labels give the order, they begin at `$1`, too.
// Else a late page would pass all before it. The conditions are still tested where they are written.

extension Planner {
  /// What conditions on other relations say of the keys by which one relation is read. They may read a row around the query, so
  /// what is read within them is not steady.
  func bounds(of keys: [SortKey], _ relation: Int, in cluster: JoinCluster) -> [TypedExpression] {
    let (leaf, read) = (cluster.leaves[relation], slots(keys.map(\.expression)))
    guard cluster.classes.contains(where: { !slots($0.members.map(\.column)).isDisjoint(with: read) }) else {
      return []
    }
    func key(_ column: TypedExpression) -> TypedExpression? {
      let own = cluster.equal(to: column, in: relation) ?? column
      // What is computed might fail for rows that a subquery leaves out.
      return own.withoutRelabel.columnSlot.map { read.contains($0) && tableColumn($0) != nil } == true ? own : nil
    }
    func isValue(_ value: TypedExpression) -> Bool {
      cluster.relations(slots(value)) == 0 && !value.callsVolatile && !hasCorrelatedSubquery(value)
    }
    func bound(_ condition: TypedExpression) -> TypedExpression? {
      if case .rowCompare(let comparison, let columns, let values) = condition.node {
        let own = columns.compactMap(key)
        if values.allSatisfy(isValue), own.map(\.type.id) == columns.map(\.type.id) {
          return TypedExpression(.rowCompare(comparison, own, values), .bool, at: condition.position)
        }
        let isLower = comparison == .greater || comparison == .greaterOrEqual
        guard comparison != .notEqual, let column = columns.first, let value = values.first else {
          return nil
        }
        return compared(column, isLower ? .greaterOrEqual : .lessOrEqual, value, at: condition.position).flatMap(bound)
      }
      guard let (comparison, a, b) = condition.comparison, comparison != .notEqual,
        ValueOrder(a.type.id) == ValueOrder(b.type.id)
      else { return nil }
      if let own = key(a), isValue(b) { return compared(own, comparison, b, at: condition.position) }
      if let own = key(b), isValue(a) { return compared(a, comparison, own, at: condition.position) }
      return nil
    }
    var found = cluster.conditions.compactMap { bound($0.expression) }
    for index in cluster.leaves.indices where index != relation && cluster.leaves[index].kind == .inner {
      found += cluster.leaves[index].filters.compactMap(bound)
    }
    if found.isEmpty, let present = presence(of: keys, relation, in: cluster) { found.append(present) }
    return found.filter { !mustStop(after: leaf.filters.count) && !leaf.filters.has($0) }
  }

  /// Those that are steady, and cannot fail: where they are written, other conditions may keep them from being computed.
  func harmlessBounds(of keys: [SortKey], _ relation: Int, in cluster: JoinCluster) -> [TypedExpression] {
    bounds(of: keys, relation, in: cluster).filter {
      !$0.mayFail && slots($0).isSubset(of: cluster.leaves[relation].slots)
    }
  }

  /// That the first key is not null, where nulls would come first and have no partner.
  func presence(of keys: [SortKey], _ relation: Int, in cluster: JoinCluster) -> TypedExpression? {
    guard let key = keys.first, key.nullsFirst, case let column = key.expression.withoutRelabel,
      case let rows = cluster.leaves[relation].plan, rows.scannedTable != nil, !column.type.id.isComposite,
      cluster.classes.contains(where: { $0.members.contains { $0.column.isSame(as: column) } }),
      !isNeverNull(column, in: rows)
    else { return nil }
    return TypedExpression(.isNull(column, negated: true), .bool)
  }
}
