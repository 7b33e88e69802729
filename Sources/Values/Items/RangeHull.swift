internal import Syntax

/// Values between which a range or multirange lies, for searches that test their finds again. An end that is missing becomes the
/// least or greatest value, and so do those of an empty range, which every other one contains.
package struct RangeHull {
  /// Both are inclusive.
  package let lower: TypedExpression
  package let upper: TypedExpression

  /// Nil for other types, and for the ranges that users have defined.
  package init?(_ range: TypedExpression) {
    guard !range.type.id.isOfDefinedRanges, let type = RangeType.of(range.type.id) else { return nil }
    func end(isLower: Bool) -> TypedExpression {
      // The ends of all other built-in ranges lie as integers. NaN is the greatest numeric.
      let utmost: Value =
        type.subtype == .numeric
        ? (isLower ? .numericNegativeInfinity : .numericNaN) : Value(isLower ? Int64.min : Int64.max)
      let function = ScalarFunction("range_end", [range.type.id], returns: type.subtype) { (a, _) throws(SQLError) in
        guard let end = try RangeView(a[0]).end(isLower: isLower), !end.isInfinite else { return utmost }
        return end.value
      }
      return TypedExpression(.call(function, [range]), SQLType(type.subtype))
    }
    (lower, upper) = (end(isLower: true), end(isLower: false))
  }
}
