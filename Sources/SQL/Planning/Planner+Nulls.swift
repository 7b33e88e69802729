internal import Platform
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
}
