package import Syntax

/// What a range must overlap or touch, for `range symbol query` to hold. The query is a range, a multirange or one value; or an
/// array of those, of which any will do.
package struct SoughtRanges {
  /// Both belong to it; null where there is none. They are borrowed from the query.
  package typealias Ends = (lower: Value, upper: Value)

  static let symbols: Set = ["&&", "-|-", "@>", "<@", "=", "<<", ">>", "&<", "&>"]
  /// Whether an operator may hold of most ranges, however short the query is.
  package static func isOneSided(_ symbol: String) -> Bool { ["<<", ">>", "&<", "&>"].contains(symbol) }

  /// Of the ends.
  package let type: TypeID
  package private(set) var ends: [Ends] = []
  /// Whether an empty range may do.
  package private(set) var meetsEmpty = false

  /// Whether a query of a type can be sought among the ranges of another.
  package static func takes(_ symbol: String, _ query: TypeID, among ranges: TypeID) -> Bool {
    guard let own = RangeType.of(ranges), own.id == ranges else { return false }
    if query == own.id || query == own.multirange { return symbols.contains(symbol) }
    return symbol == "@>" && query.category != .range
  }

  package init(_ symbol: String, _ query: Value, _ queryType: TypeID, isOfAny: Bool, among ranges: TypeID)
    throws(SQLError)
  {
    guard let own = RangeType.of(ranges) else { throw RangeSet.damaged() }
    type = own.subtype
    let isSet = queryType == own.id || queryType == own.multirange
    for value in isOfAny && !query.isNull ? try ArrayView(query.bytes).values : [query] where !value.isNull {
      if isSet { add(symbol, try RangeSet(value).spans) } else { ends.append((value, value)) }
    }
  }

  private mutating func add(_ symbol: String, _ spans: [Span]) {
    // An empty range lies within any other, and beside none.
    if symbol == "<@" || spans.isEmpty && (symbol == "@>" || symbol == "=") { meetsEmpty = true }
    guard let lower = spans.first?.lower.value, let upper = spans.last?.upper.value else {
      if symbol == "@>" { ends.append((.null, .null)) }
      return
    }
    switch symbol {
    case "<<": ends.append((.null, lower))
    case "&<": ends.append((.null, upper))
    case ">>": ends.append((upper, .null))
    case "&>": ends.append((lower, .null))
    default: ends += spans.map { ($0.lower.value, $0.upper.value) }
    }
  }
}
