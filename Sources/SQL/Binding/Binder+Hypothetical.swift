internal import Syntax
internal import Values

// rank(25) WITHIN GROUP (ORDER BY x): the rank that a row would have if it were added to the group.
//
// Which rows come before it is a condition over their keys, so that these are counts:
//
//   rank           1 + the rows before it
//   dense_rank     1 + the distinct keys before it
//   percent_rank   the rows before it / all rows, 0 if there are none
//   cume_dist      (the rows before it or equal + 1) / (all rows + 1)

enum HypotheticalRank: String {
  case rank
  case denseRank = "dense_rank"
  case percentRank = "percent_rank"
  case cumeDist = "cume_dist"
}

extension Binder {
  /// - Parameter place: puts an aggregate into the query that it belongs to.
  func hypothetical(
    _ ranking: HypotheticalRank, _ direct: [TypedExpression], _ keys: [SortKey], filter: TypedExpression?,
    at position: Int?, _ place: (TypedExpression) throws(SQLError) -> TypedExpression
  ) throws(SQLError) -> TypedExpression {
    guard direct.count == keys.count, !keys.isEmpty else {
      let counts = "(here \(direct.count)) must match the number of ordering columns (here \(keys.count))."
      let types = (direct + keys.map(\.expression)).map(\.type.description).joined(separator: ", ")
      throw SQLError(
        .undefinedFunction, "function \(ranking.rawValue)(\(types)) does not exist",
        hint:
          "To use the hypothetical-set aggregate \(ranking.rawValue), the number of hypothetical direct arguments \(counts)",
        position: position)
    }
    let (before, equal) = try comparison(direct, keys, ranking.rawValue)
    func count(
      _ condition: TypedExpression?, distinct: TypedExpression? = nil
    ) throws(SQLError) -> TypedExpression {
      let conditions = [condition, filter].compactMap { $0 }
      let resolved = try resolver.call("count", distinct.map { [$0] } ?? [], at: position)
      guard case .aggregate(let function) = resolved.function else {
        throw SQLError(.internalError, "count is no aggregate")
      }
      let call = AggregateCall(
        function, resolved.arguments, isDistinct: distinct != nil,
        filter: conditions.isEmpty ? nil : try resolver.and(conditions))
      return try place(TypedExpression(.aggregate(call), .int8, at: position))
    }
    func plusOne(_ count: TypedExpression) throws(SQLError) -> TypedExpression {
      try resolver.builtInCall("+", count, .constant(.int(1), .int8), at: position)
    }
    func ratio(_ part: TypedExpression, _ whole: TypedExpression) throws(SQLError) -> TypedExpression {
      try resolver.builtInCall(
        "/", try resolver.coerce(part, to: .float8, .explicit), try resolver.coerce(whole, to: .float8, .explicit),
        at: position)
    }
    switch ranking {
    case .rank: return try plusOne(try count(before))
    case .denseRank:
      let row = TypedExpression(.row(keys.map(\.expression)), .record)
      return try plusOne(try count(before, distinct: row))
    case .percentRank:
      let all = try count(nil)
      let some = try resolver.nullif(all, .constant(.int(0), .int8), at: position)
      return try resolver.coalesce([try ratio(try count(before), some), .constant(.double(0), .float8)], at: position)
    case .cumeDist:
      return try ratio(try plusOne(try count(try resolver.or([before, equal]))), try plusOne(try count(nil)))
    }
  }

  /// Whether a row comes before the hypothetical one, and whether it is its equal.
  private func comparison(
    _ direct: [TypedExpression], _ keys: [SortKey], _ name: String
  ) throws(SQLError) -> (before: TypedExpression, equal: TypedExpression) {
    var before = TypedExpression.bool(false)
    var equal = TypedExpression.bool(true)
    for (key, given) in zip(keys, direct).reversed() {
      guard !given.contains({ if case .column = $0.node { true } else { false } }) else {
        throw SQLError(
          .groupingError, "direct arguments of an ordered-set aggregate must use only grouped columns",
          detail: "Columns are not supported there: only constants and parameters are.", position: given.position)
      }
      let (pair, _) = try resolver.unify([key.expression, given], name)
      func isNull(_ index: Int, negated: Bool = false) -> TypedExpression {
        TypedExpression(.isNull(pair[index], negated: negated), .bool)
      }
      let ordered = try resolver.and([
        isNull(0, negated: true), isNull(1, negated: true),
        try resolver.builtInCall(key.descending ? ">" : "<", pair[0], pair[1], at: given.position),
      ])
      let byNull = key.nullsFirst ? [isNull(0), isNull(1, negated: true)] : [isNull(0, negated: true), isNull(1)]
      let same = try resolver.isDistinct(pair[0], pair[1], negated: true, at: given.position)
      before = try resolver.or([ordered, try resolver.and(byNull), try resolver.and([same, before])])
      equal = try resolver.and([same, equal])
    }
    return (before, equal)
  }
}
