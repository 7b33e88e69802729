/// A part of a condition that `RowSieve` can try on encoded rows.
struct SieveTest {
  enum Kind {
    /// A whole number or Boolean, and a bound.
    case number
    /// A whole number that is among the bounds, or is not.
    case numbers
    case float
    /// The column at that place is null, which counts as equal, or is not.
    case null(Int)
    /// Two whole numbers of the row.
    case columns(RowLayout.Column)
    /// Bytes that are among the bounds, or are not.
    case bytes
    case numeric
  }
  /// Longer lists are quicker hashed.
  private static let mostBounds = 8

  let kind: Kind
  let column: RowLayout.Column
  /// Of the columns for whose nulls it cannot answer.
  let places: [Int]
  /// The outcomes that pass, as `Intrinsic.Comparison.mask` has them, with the column on the left.
  let mask: UInt8
  /// Constants, parameters, columns of the rows around, and what is given.
  let bounds: [TypedExpression]

  /// It need not look for its column among the variable ones.
  var isQuick: Bool { if case .null = kind { true } else { !column.isVariable } }

  /// The parameters are those of `RowSieve.add`.
  init?(_ part: TypedExpression, _ layout: RowLayout, base: Int, given: (TypedExpression) -> Int?) {
    func place(_ side: TypedExpression) -> Int? {
      guard case .column(let number) = side.unlabelled.node, layout.columns.indices.contains(number - base) else {
        return nil
      }
      return number - base
    }
    if case .isNull(let subject, let isNegated) = part.node, let own = place(subject) {
      (kind, column, places, mask, bounds) = (.null(own), layout.columns[own], [], isNegated ? 0b101 : 0b010, [])
      return
    }
    guard case (var subject, var others, var mask, let operand)? = Self.comparison(part) else { return nil }
    let isList = others.count > 1
    if !isList, place(subject) == nil {
      swap(&subject, &others[0])
      mask = mask & 0b010 | mask >> 2 | (mask & 1) << 2
    }
    guard let own = place(subject) else { return nil }
    (column, self.mask) = (layout.columns[own], mask)
    if !isList, operand == .int, column.isWholeNumber, let other = place(others[0]), layout.columns[other].isWholeNumber
    {
      (kind, places, bounds) = (.columns(layout.columns[other]), [own, other], [])
      return
    }
    (places, bounds) = ([own], others.map { given($0) == nil ? $0.unlabelled : $0 })
    guard bounds.allSatisfy({ $0.isBound && place($0) == nil || given($0) != nil }) else { return nil }
    switch operand {
    case .int where column.isWholeNumber, .bool where column.storage == .bool: kind = isList ? .numbers : .number
    case .double where column.storage == .float32 || column.storage == .float64: kind = .float
    case .text where column.isBytes && (mask == 0b010 || mask == 0b101): kind = .bytes
    case .numeric where column.storage == .numeric: kind = .numeric
    default: return nil
    }
  }

  private static func comparison(_ part: TypedExpression)
    -> (TypedExpression, [TypedExpression], mask: UInt8, Intrinsic.Operand)?
  {
    switch part.node {
    case .column: return (part, [.bool(true)], 0b010, .bool)
    case .not(let inner): return (inner, [.bool(false)], 0b010, .bool)
    case .call(let function, let sides) where sides.count == 2:
      guard case .compare(let comparison, let operand) = function.intrinsic else { return nil }
      return (sides[0], [sides[1]], comparison.mask, operand)
    case .inList(let subject, let list, let function, let isNegated) where 1...mostBounds ~= list.count:
      guard case .compare(.equal, let operand) = function.intrinsic, operand == .text || operand == .int else {
        return nil
      }
      return (subject, list, isNegated ? 0b101 : 0b010, operand)
    default: return nil
    }
  }
}

extension TypedExpression {
  /// Under all casts that keep the bytes, also those to another order: the comparison says how they are compared.
  fileprivate var unlabelled: TypedExpression {
    if case .cast(let inner, .relabel) = node { inner.unlabelled } else { self }
  }

  fileprivate var isBound: Bool {
    switch node {
    case .parameter, .column: true
    default: constantValue != nil
    }
  }
}

extension RowLayout.Column {
  var isWholeNumber: Bool { storage == .int16 || storage == .int32 || storage == .int64 }
  var isBytes: Bool { storage == .variable || storage == .fixed16 }
}
