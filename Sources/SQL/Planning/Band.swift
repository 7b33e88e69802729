internal import Values

/// The inequalities of a join by which its kept rows can be searched: `start <= upper AND end >= lower`, where start and end are
/// of the kept row. For `kept.x BETWEEN a AND b` both are x; for `x BETWEEN kept.a AND kept.b` they are a and b; for a kept
/// range they are its ends.
struct Band {
  struct Side {
    let kept: TypedExpression
    let other: TypedExpression
    let isInclusive: Bool
  }
  /// What a search costs, or to make a row ready for searches: in pairs that are tried.
  static let searchCost = 12

  let upper: Side?
  let lower: Side?

  /// Nil where there is neither.
  init?(_ condition: TypedExpression?, kept slots: [FrameSlot]) {
    guard let condition else { return nil }
    var (uppers, lowers) = ([Side](), [Side]())
    let parts = condition.conjuncts.filter { !$0.callsVolatile && !$0.hasSubplan && !$0.callsUsersFunction }
    for (kept, other) in parts.compactMap({ Self.meeting($0, kept: SlotSet(slots)) }) {
      uppers.append(Side(kept: kept.lower, other: other.upper, isInclusive: true))
      lowers.append(Side(kept: kept.upper, other: other.lower, isInclusive: true))
    }
    for found in KeyConditions.find(parts, own: SlotSet(slots), slots: { SlotSet($0.columnsUsed) })
    where ValueOrder(found.subject.type.id) != nil {
      func side(_ bound: RangeBound) -> Side {
        Side(kept: found.subject, other: bound.expression, isInclusive: bound.inclusive)
      }
      if case .upper(let bound) = found.kind { uppers.append(side(bound)) }
      if case .lower(let bound) = found.kind { lowers.append(side(bound)) }
    }
    guard !uppers.isEmpty || !lowers.isEmpty else { return nil }
    // Two that read the same column are likelier the ends of one interval than `a.id < b.id` is with either.
    func areRelated(_ a: Side, _ b: Side) -> Bool {
      a.kept.columnsUsed == b.kept.columnsUsed || a.other.columnsUsed == b.other.columnsUsed
    }
    // Among thousands only the first are looked at: each is paired with each.
    let pairs = uppers.prefix(32).flatMap { upper in lowers.prefix(32).map { (upper, $0) } }
    let pair = pairs.first(where: areRelated) ?? pairs.first { $0.kept.type.id == $1.kept.type.id }
    (upper, lower) = (pair?.0 ?? uppers.first, pair?.1 ?? lowers.first)
  }

  private typealias Ends = (lower: TypedExpression, upper: TypedExpression)

  /// The ends of both operands, where the test can hold only if they overlap or touch. An element is both its ends.
  private static func meeting(_ test: TypedExpression, kept: SlotSet) -> (kept: Ends, other: Ends)? {
    guard case .call(let function, let operands) = test.node, operands.count == 2,
      operands.contains(where: { $0.type.id.category == .range }), ["&&", "@>", "<@", "-|-"].contains(function.symbol)
    else { return nil }
    let ends = operands.map { operand -> Ends in RangeHull(operand).map { ($0.lower, $0.upper) } ?? (operand, operand) }
    guard ends[0].lower.type.id == ends[1].lower.type.id, ends[0].lower.type.id.category != .range else { return nil }
    let read = operands.map { SlotSet($0.columnsUsed) }
    return [(0, 1), (1, 0)].first {
      !read[$0].isEmpty && read[$0].isSubset(of: kept) && read[$1].isDisjoint(with: kept)
    }
    .map { (ends[$0], ends[$1]) }
  }
}
