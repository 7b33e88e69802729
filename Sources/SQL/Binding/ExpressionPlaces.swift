internal import Values

/// Where expressions stand in a list that may be long: a report has hundreds of sums, a generated filter thousands of conditions.
/// To compare each with all before it would take time by their square.
struct ExpressionPlaces {
  private var places: [UInt64: [Int]] = [:]

  /// The first place that was added for such an expression and `isMeant`. Those of others may be asked about, too.
  func first(for expression: Fingerprint, where isMeant: (Int) -> Bool) -> Int? {
    places[expression.value]?.first(where: isMeant)
  }

  mutating func add(_ place: Int, for expression: Fingerprint) { places[expression.value, default: []].append(place) }

  /// Equal for expressions that are the same (SameExpression.swift), and mostly not for others.
  struct Fingerprint {
    fileprivate private(set) var value: UInt64 = 0

    init(_ expressions: some Sequence<TypedExpression>) { for expression in expressions { add(expression) } }
    init(_ expression: TypedExpression) { add(expression) }

    private mutating func add(_ expression: TypedExpression) {
      let own: Int =
        switch expression.node {
        case .constant(let datum): datum.hashValue
        case .column(let number), .parameter(let number), .field(_, let number): number
        default: 0
        }
      value = ValueOrder.mix(value ^ UInt64(truncatingIfNeeded: own)) &+ UInt64(expression.type.id.rawValue)
      expression.forEachChild { add($0) }
    }
  }
}
