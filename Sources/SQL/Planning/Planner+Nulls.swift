internal import Platform
internal import Syntax
internal import Values

extension Planner {
  /// Whether constraints or conditions leave no null in a column of `rows`. What cannot be shown counts as not so.
  func isNeverNull(_ column: TypedExpression, in rows: LogicalPlan) -> Bool {
    guard let slot = column.withoutRelabel.columnSlot, !StackGuard.isLow, !mustStop() else { return false }
    switch rows {
    case .scan(let scan):
      guard scan.columnSlots.contains(slot), case let own = scan.table.columns[slot - scan.base], own.notNull else {
        return false
      }
      // A child need not have its parent's NOT NULL.
      return binder.catalog.descendants(of: scan.table).allSatisfy { $0.column(named: own.name)?.notNull == true }
    case .filter(let input, let condition):
      return input.slots.contains(slot) && condition.rejectsNulls([slot]) || isNeverNull(column, in: input)
    case .project(let input, let items):
      return isNeverNull(items.last { $0.slot == slot }?.expression ?? column, in: input)
    case .sort(let input, _), .distinct(let input, _), .limit(let input, _, _, _), .join(.left, let input, _, _),
      .join(.semi, let input, _, _), .join(.anti, let input, _, _), .join(.right, _, let input, _):
      return isNeverNull(column, in: input)
    case .join(.inner, let left, let right, _): return isNeverNull(column, in: left) || isNeverNull(column, in: right)
    default: return false
    }
  }

  /// A hash join leaves out keys that are null. So where nulls are partners, the key is a hash, and the condition is tested, too.
  func keyWithNulls(_ condition: TypedExpression, _ left: SlotSet, _ right: SlotSet) -> HashKey? {
    guard var (a, b) = condition.equalOrBothNull, let order = ValueOrder(a.type.id), order == ValueOrder(b.type.id),
      let numbers = ValueOrder(.int8)
    else { return nil }
    if slots(a).isSubset(of: right) { swap(&a, &b) }
    guard slots(a).isSubset(of: left), slots(b).isSubset(of: right) else { return nil }
    let hash = ScalarFunction("hash", [a.type.id], returns: .int8, strict: false) { (a, _) throws(SQLError) in
      Value(Int64(bitPattern: a[0].isNull ? 1 : order.hash(a[0])))
    }
    return HashKey(
      probe: TypedExpression(.call(hash, [a]), .int8), build: TypedExpression(.call(hash, [b]), .int8), order: numbers)
  }
}

extension TypedExpression {
  /// The columns of `a IS NOT DISTINCT FROM b`, or of `a = b OR a IS NULL AND b IS NULL`.
  var equalOrBothNull: (TypedExpression, TypedExpression)? {
    func slot(_ side: TypedExpression) -> FrameSlot? {
      if side.type.id == .int8, case .cast(let inner, _) = side.node, inner.type.id == .int4 { return inner.columnSlot }
      // A row IS NULL when its fields are.
      return side.type.id == .record || side.type.id.isComposite ? nil : side.withoutRelabel.columnSlot
    }
    if case .isDistinct(let a, let b, true) = node { return slot(a) != nil && slot(b) != nil ? (a, b) : nil }
    guard case .or(let arms) = node, arms.count == 2 else { return nil }
    for (equality, nulls) in [(arms[0], arms[1]), (arms[1], arms[0])] {
      guard let (comparison, a, b) = equality.comparison, comparison == .equal, let x = slot(a), let y = slot(b) else {
        continue
      }
      let tested: [FrameSlot?] = nulls.conjuncts.map {
        if case .isNull(let own, false) = $0.node { slot(own) } else { nil }
      }
      if tested.contains(x), tested.contains(y) { return (a, b) }
    }
    return nil
  }

  /// Whether a join by it is expected to be hashed.
  var isJoinEquality: Bool { anyComparison?.0 == .equal || equalOrBothNull != nil }
}
