internal import Syntax
internal import Values

// A column that is compared with values of another type: a date with instants, a real with doubles.

extension KeyConditions {
  /// The bounds of a comparison with a value of another type.
  static func converted(
    _ subject: TypedExpression, _ comparison: Intrinsic.Comparison, _ value: TypedExpression, conjunct: Int
  ) -> [KeyCondition] {
    let sides = comparison == .equal ? [true, false] : comparison.isLowerBound.map { [$0] } ?? []
    let (column, other) = (subject.type.id, value.type.id)
    // A scan may take one of an equality's two bounds without the other.
    let isExact = comparison != .equal && ConvertedBounds.areExact(column: column, value: other)
    // What is greater than a value is what `<=` leaves out.
    let isStrict = isExact && (comparison == .less || comparison == .greater)
    return sides.compactMap { isLower in
      ConvertedBounds.function(column: column, value: other, isLower: isLower != isStrict).map { function in
        let bound = RangeBound(
          expression: TypedExpression(.call(function, [value]), SQLType(column)), inclusive: !isStrict)
        return KeyCondition(
          kind: isLower ? .lower(bound) : .upper(bound), subject: subject, conjunct: conjunct, isExact: isExact)
      }
    }
  }

  /// `day = ANY (instants)`, also where the day was made an instant for `IN (…)`: the keys that may equal an element.
  private static func converted(_ subject: TypedExpression, among array: TypedExpression, conjunct: Int)
    -> [KeyCondition]
  {
    var column = subject
    if case .cast(let inner, .function) = subject.node, inner.type.id.isDay, subject.type.id == array.type.element,
      subject.type.id == .timestamptz || inner.type.id == .date
    {
      column = inner
    }
    guard let element = array.type.element, case let own = column.type.id, own.isDay, let type = own.info.array,
      case let ends = [true, false].compactMap({ ConvertedBounds.function(column: own, value: element, isLower: $0) }),
      !ends.isEmpty
    else { return [] }
    let function = ScalarFunction("near", [array.type.id], returns: type, .stable) { (a, c) throws(SQLError) in
      let (view, one) = (try ArrayView(a[0].bytes), ValueBuffer(1))
      var keys: [Value] = []
      for index in 0..<view.count {
        try c.stop.check()
        one[0] = try view.value(index)
        guard !one[0].isNull else { continue }
        let (first, last) = (try ends[0].body(one.arguments, &c), try ends[1].body(one.arguments, &c))
        keys.append(first)
        guard first.int < last.int else { continue }
        // Where clocks are set, a time that they skip equals the instant, too.
        let local = one[0].int &+ Int64(c.format.timeZone.offset(at: one[0].int)) * 1_000_000
        keys += [last, Value(own == .date ? Int64(Calendar.split(local).0) : local)]
      }
      return try ArrayBuilder.make(keys, element: own, dimensions: keys.isEmpty ? [] : [(keys.count, 1)], c.arena)
    }
    let keys = TypedExpression(.call(function, [array]), SQLType(type))
    var found = KeyCondition(kind: .anyElement(keys), subject: column, conjunct: conjunct, isExact: false)
    if let count = array.elementCount { found.expectedCount = count }
    return [found]
  }

  /// The same of `= ANY` or IN; nothing of other conditions.
  static func converted(
    list condition: TypedExpression, conjunct: Int, _ isSubject: (TypedExpression) -> Bool,
    _ isValue: (TypedExpression) -> Bool
  ) -> [KeyCondition] {
    let (subject, array, function): (TypedExpression, TypedExpression, ScalarFunction)
    switch condition.node {
    case .quantified(let own, let values, let comparison, false): (subject, array, function) = (own, values, comparison)
    case .inList(let own, let list, let comparison, false) where own.type.id.isDay:
      guard let element = list.first?.type.id, let type = element.info.array, list.allSatisfy({ $0.type.id == element })
      else { return [] }
      (subject, array, function) = (own, TypedExpression(.array(list), SQLType(type)), comparison)
    default: return []
    }
    guard subject.type.id.isDay, function.symbol == "=", function.routine == 0, isSubject(subject), isValue(array)
    else { return [] }
    return converted(subject, among: array, conjunct: conjunct)
  }
}
