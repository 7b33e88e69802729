package import Values

// Whether two bound expressions are the same: equal trees over the same slots. Positions do not count.

extension TypedExpression {
  /// True when both compute the same value from the same frame (for volatile functions: would be written the same).
  package func isSame(as other: TypedExpression) -> Bool {
    isSame(as: other, subqueries: ==)
  }

  /// The same, where `subqueries` tells which of those are.
  func isSame(as other: TypedExpression, subqueries: (Int, Int) -> Bool) -> Bool {
    guard type.id == other.type.id, type.modifier == other.type.modifier || isColumn else { return false }
    if case (.subplan(let a, _, _), .subplan(let b, _, _)) = (node, other.node) {
      guard subqueries(a, b) else { return false }
    } else if !isSameNode(other) {
      return false
    }
    let mine = children
    let theirs = other.children
    guard mine.count == theirs.count else { return false }
    for (a, b) in zip(mine, theirs) where !a.isSame(as: b, subqueries: subqueries) { return false }
    return true
  }

  /// The same where what takes a parameter here stands for a constant there; which must be equal then goes to `pairs`.
  func isSame(as other: TypedExpression, assuming pairs: inout [(TypedExpression, TypedExpression)]) -> Bool {
    if isSame(as: other) { return true }
    guard type.id == other.type.id else { return false }
    if other.constantValue != nil, isParameter {
      pairs.append((self, other))
      return true
    }
    let (mine, theirs) = (children, other.children)
    guard isSameNode(other), !mine.isEmpty, mine.count == theirs.count else { return false }
    for (a, b) in zip(mine, theirs) where !a.isSame(as: b, assuming: &pairs) { return false }
    return true
  }

  /// Whether it is a parameter, or a cast of one.
  private var isParameter: Bool {
    switch node {
    case .parameter: true
    case .cast(let inner, _): inner.isParameter
    default: false
    }
  }

  package var isColumn: Bool { columnSlot != nil }

  /// The slot, if the expression is one.
  package var columnSlot: FrameSlot? {
    if case .column(let slot) = node { return slot }
    return nil
  }

  private func isSameNode(_ other: TypedExpression) -> Bool {
    switch (node, other.node) {
    case (.constant(let a), .constant(let b)): a == b
    case (.parameter(let a), .parameter(let b)): a == b
    case (.column(let a), .column(let b)): a == b
    case (.slot(let a), .slot(let b)): a == b
    // A function of the user's has an entry for every name by which it is found.
    case (.call(let f, _), .call(let g, _)): f === g || f.routine != 0 && f.routine == g.routine
    case (.aggregate(let a), .aggregate(let b)):
      a.function === b.function && a.isDistinct == b.isDistinct && a.orderBy.count == b.orderBy.count
        && a.arguments.count == b.arguments.count && (a.filter == nil) == (b.filter == nil)
        && zip(a.orderBy, b.orderBy).allSatisfy {
          $0.descending == $1.descending && $0.nullsFirst == $1.nullsFirst
        }
    case (.window(let a), .window(let b)):
      a.function.isSame(as: b.function) && a.window == b.window && a.arguments.count == b.arguments.count
        && (a.filter == nil) == (b.filter == nil)
    case (.and, .and), (.or, .or), (.not, .not), (.caseOperand, .caseOperand), (.coalesce, .coalesce),
      (.array, .array), (.subscripts, .subscripts), (.row, .row):
      true
    case (.isNull(_, let a), .isNull(_, let b)): a == b
    case (.isTruth(_, let t, let a), .isTruth(_, let u, let b)): t == u && a == b
    case (.isDistinct(_, _, let a), .isDistinct(_, _, let b)): a == b
    case (.cases(let o, let a, let e), .cases(let p, let b, let f)):
      (o == nil) == (p == nil) && a.count == b.count && (e == nil) == (f == nil)
    case (.nullif(_, _, let f), .nullif(_, _, let g)): f === g
    case (.extreme(_, let a), .extreme(_, let b)): a == b
    case (.inList(_, _, let f, let a), .inList(_, _, let g, let b)): f === g && a == b
    case (.quantified(_, _, let f, let a), .quantified(_, _, let g, let b)): f === g && a == b
    case (.cast(_, let a), .cast(_, let b)): a.isSame(as: b)
    case (.slice(_, let a), .slice(_, let b)):
      a.count == b.count
        && zip(a, b).allSatisfy { ($0.lower == nil) == ($1.lower == nil) && ($0.upper == nil) == ($1.upper == nil) }
    case (.rowCompare(let a, let l, _), .rowCompare(let b, let m, _)): a == b && l.count == m.count
    case (.subplan(let a, _, _), .subplan(let b, _, _)): a == b
    case (.collate(_, let a), .collate(_, let b)): a == b
    case (.field(_, let a), .field(_, let b)): a == b
    default: false
    }
  }
}

extension WindowCall.Function {
  func isSame(as other: Self) -> Bool {
    switch (self, other) {
    case (.aggregate(let f), .aggregate(let g)): f === g
    case (.ranking(let f), .ranking(let g)): f == g
    default: false
    }
  }
}

extension TypedExpression.CastMethod {
  func isSame(as other: Self) -> Bool {
    switch (self, other) {
    case (.relabel, .relabel), (.viaText, .viaText): true
    case (.function(let f), .function(let g)): f === g
    case (.modifier(let a), .modifier(let b)): a == b
    case (.elements(let a, let b, let c), .elements(let d, let e, let f)): a.isSame(as: d) && b == e && c == f
    default: false
    }
  }
}

extension Equatable where Self: CustomStringConvertible {
  /// Of trees of syntax. To Swift two texts are equal that differ in how an accent is composed.
  func isWritten(as other: Self) -> Bool { self == other && description.utf8.elementsEqual(other.description.utf8) }
}
