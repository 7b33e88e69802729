internal import Values

/// The inequalities of a join by which its kept rows can be searched: `start <= upper AND end >= lower`, where start and end are
/// of the kept row. For `kept.x BETWEEN a AND b` both are x; for `x BETWEEN kept.a AND kept.b` they are a and b.
struct Band {
  struct Side {
    let kept: TypedExpression
    let other: TypedExpression
    let isInclusive: Bool
  }
  let upper: Side?
  let lower: Side?

  /// Nil where there is neither.
  init?(_ condition: TypedExpression?, kept slots: [FrameSlot]) {
    var (uppers, lowers) = ([Side](), [Side]())
    for part in condition?.conjuncts.prefix(64) ?? [] {
      guard let (comparison, a, b) = part.comparison, let isLower = comparison.isLowerBound,
        let order = ValueOrder(a.type.id), order == ValueOrder(b.type.id), !part.callsVolatile, !part.hasSubplan,
        !part.callsUsersFunction
      else { continue }
      for (kept, other, isLower) in [(a, b, isLower), (b, a, !isLower)]
      where !kept.columnsUsed.isEmpty && kept.columnsUsed.allSatisfy(slots.contains)
        && !other.columnsUsed.contains(where: slots.contains)
      {
        let side = Side(
          kept: kept, other: other, isInclusive: comparison == .lessOrEqual || comparison == .greaterOrEqual)
        if isLower { lowers.append(side) } else { uppers.append(side) }
      }
    }
    guard !uppers.isEmpty || !lowers.isEmpty else { return nil }
    // Two that read the same column are likelier the ends of one interval than `a.id < b.id` is with either.
    func areRelated(_ a: Side, _ b: Side) -> Bool {
      a.kept.columnsUsed == b.kept.columnsUsed || a.other.columnsUsed == b.other.columnsUsed
    }
    let pairs = uppers.flatMap { upper in lowers.map { (upper, $0) } }
    let pair = pairs.first(where: areRelated) ?? pairs.first { $0.kept.type.id == $1.kept.type.id }
    (upper, lower) = (pair?.0 ?? uppers.first, pair?.1 ?? lowers.first)
  }
}
