internal import Values

// Views with `security_barrier`. Their readers' conditions must not see the rows that they leave out: a function could tell
// them, and so could an error. Comparisons of tables' columns can do neither, and go down to the indexes.

extension Planner {
  func barrier(
    _ input: LogicalPlan, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    let own = input.slots
    // What the view computes may fail, too, for rows that it leaves out.
    var stored: SlotSet = []
    input.forEachNode { if case .scan = $0 { stored.formUnion($0.ownSlots) } }
    func isSilent(_ expression: TypedExpression) -> Bool {
      !expression.mayFail && slots(expression).intersection(own).isSubset(of: stored)
    }
    func isHarmless(_ condition: TypedExpression) -> Bool {
      switch condition.node {
      // Under these, an operand that fails would tell what the others have found.
      case .and, .or, .not: return isSilent(condition)
      default:
        return condition.isLeakproofStep && slots(condition).intersection(own).isSubset(of: stored)
          && condition.children.allSatisfy { isSilent($0) || slots($0).isDisjoint(with: own) && !$0.callsVolatile }
      }
    }
    let above = filters.filter { !isHarmless($0) }
    let rows = plan(
      input, needed: needed.union(slots(above)), filters: filters.filter(isHarmless),
      wanted: wanted.allSatisfy { isSilent($0.expression) } ? wanted : [], limit: above.isEmpty ? limit : nil)
    return filtered(rows, above)
  }
}

extension TypedExpression {
  var mayFail: Bool { contains { !$0.isLeakproofStep } }

  /// Whether this step, its operands aside, at most compares values in their own order: it makes the same of equal ones, as a cast
  /// of 1.0 and 1.00 to text does not.
  var onlyCompares: Bool {
    switch node {
    case .cast(let inner, .relabel): ValueOrder(inner.type.id) == ValueOrder(type.id)
    case .isDistinct: true
    default: isLeakproofStep || anyComparison != nil
    }
  }

  /// Whether this step, its operands aside, neither fails nor does anything, whatever the values.
  var isLeakproofStep: Bool {
    switch node {
    case .column, .constant, .parameter, .and, .or, .not, .isNull, .isTruth, .rowCompare, .cast(_, .relabel): true
    case .inList(let subject, let list, let function, _):
      list.allSatisfy { function.comparison(subject.type.id, $0.type.id) != nil }
    case .quantified(let subject, _, let function, _): function.comparison(subject.type.id, subject.type.id) != nil
    default: comparison != nil
    }
  }
}
