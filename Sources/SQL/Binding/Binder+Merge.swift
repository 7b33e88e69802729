internal import Syntax
internal import Values

// MERGE: the source's rows, each with the row of the table that the condition finds for it.
//
//   source LEFT JOIN table ON condition       the row's key is null where there is none: WHEN NOT MATCHED

extension Binder {
  func merge(_ merge: Syntax.Merge, _ parent: Scope?) throws(SQLError) -> BoundModification {
    let common = Scope(parent: parent)
    if let with = merge.with {
      guard !with.recursive else {
        throw SQLError(
          .syntaxError, "WITH RECURSIVE is not supported for MERGE statement", position: place(with.position))
      }
      try self.with(with, common)
    }
    try checkReachable(merge.clauses)
    let target = try mergeTarget(merge)
    // Clauses for rows that have no partner know the source alone.
    let unmatched = Scope(parent: parent)
    unmatched.commonTables = common.commonTables
    let source = try from([merge.source], unmatched)
    guard !unmatched.namespace.items.contains(where: { $0.alias == target.item.alias }) else {
      throw SQLError(
        .duplicateAlias, "name \"\(target.item.alias)\" specified more than once",
        detail: "The name is used both as MERGE target table and data source.", position: place(merge.table.position))
    }
    unmatched.unreachable = [target.item.alias]
    let matched = Scope(parent: parent)
    matched.commonTables = common.commonTables
    matched.namespace = Namespace(
      items: [target.item] + unmatched.namespace.items, columns: target.item.columns + unmatched.namespace.columns)
    let condition = try self.condition(merge.condition, matched, .joinOn, "JOIN/ON")
    var clauses: [BoundMerge.Clause] = []
    for clause in merge.clauses {
      let scope = clause.isMatched ? matched : unmatched
      let test = try clause.condition.map { (condition) throws(SQLError) in
        try self.condition(condition, scope, .whereClause, "WHEN")
      }
      clauses.append(
        BoundMerge.Clause(
          isMatched: clause.isMatched, condition: test, action: try action(clause, merge, target, scope)))
    }
    let guards = try visible(target, nil, reads: true)
    let scan = LogicalPlan.scan(
      TableScan(
        table: target.table, base: target.base, alias: target.item.alias, keySlot: target.key, asOf: nil,
        isOnly: merge.table.only, guards: guards))
    let kind: JoinKind = clauses.contains { !$0.isMatched } ? .left : .inner
    return BoundModification(
      kind: .merge(BoundMerge(clauses: clauses)), table: target.table, alias: target.item.alias, base: target.base,
      keySlot: target.key, removerSlot: newSlot(SQLType(.xid)),
      source: .join(kind, source, scan, condition: condition),
      recheck: TypedExpression.conjunction(guards + [condition]),
      policies: try mergeTests(target, clauses))
  }

  private func checkReachable(_ clauses: [Syntax.Merge.Clause]) throws(SQLError) {
    var ended: Set<Bool> = []
    for clause in clauses {
      guard !ended.contains(clause.isMatched) else {
        throw SQLError(.syntaxError, "unreachable WHEN clause specified after unconditional WHEN clause")
      }
      if clause.condition == nil { ended.insert(clause.isMatched) }
    }
  }

  private func mergeTarget(_ merge: Syntax.Merge) throws(SQLError) -> ChangeTarget {
    let relation = try relation(merge.table.name)
    let kinds: String? =
      switch relation {
      case .view: "views"
      case .table(let table) where table.materialized != nil: "materialized views"
      case .sequence: "sequences"
      case .index: "indexes"
      default: nil
      }
    if let kinds {
      throw SQLError(
        .featureNotSupported, "cannot execute MERGE on relation \"\(relation.name)\"",
        detail: "This operation is not supported for \(kinds).", position: place(merge.table.position))
    }
    let target = try changeTarget(merge.table.name, .update, alias: merge.alias, reads: true)
    use(target) { _, _ in }
    return target
  }

  private func action(
    _ clause: Syntax.Merge.Clause, _ merge: Syntax.Merge, _ target: ChangeTarget, _ scope: Scope
  ) throws(SQLError) -> BoundMerge.Action {
    switch clause.action {
    case .nothing:
      use(target) { use, _ in use.isRead = true }
      return .nothing
    case .delete:
      use(target) { use, _ in use.required.insert(.delete) }
      return .delete
    case .update(let assignments):
      return .update(BoundUpdate(assignments: try self.assignments(assignments, target, scope)))
    case .insert(let columns, let overriding, let given):
      let insert = Syntax.Insert(
        table: merge.table.name, columns: columns, overriding: overriding, source: .defaultValues,
        position: clause.position)
      let columns = try insertColumns(insert, target)
      let row = try given.map { (given) throws(SQLError) in try expandingRows(given, scope, .insert) }
      use(target, Array(columns.prefix(max(row?.count ?? .max, 1)))) { $0.inserted.formUnion($1) }
      var values = try defaults(target.table)
      guard let row else { return .insert(values) }
      try checkCount(row.count, columns, insert, target) { row[$0].position }
      var bound: [TypedExpression?] = []
      for (column, expression) in zip(columns, row) {
        bound.append(try self.given(expression, column, overriding, scope, .insert))
      }
      try distribute(bound, columns, insert, target, scope, into: &values)
      return .insert(values)
    }
  }
}
