internal import Syntax

// percentile_cont, percentile_disc and mode: aggregates over a sorted list (WITHIN GROUP).
//
// The executor sorts the values that are not null as for any aggregate with ORDER BY, once for all aggregates of the same
// values, and puts the direct argument into the state. With n values, numbered from 0:
//
//   percentile_disc(f)   the value number ⌈f · n⌉ - 1 (0 for f = 0)
//   percentile_cont(f)   between the values around place f · (n - 1), linearly; of numbers and intervals only
//   mode()               the most frequent value, of those the first

package struct OrderedSetState: BitwiseCopyable, Sendable {
  var values = GrowingValues()
  package var direct = Value.null

  package mutating func takeValues(of other: OrderedSetState) { values = other.values }
}

extension AggregateFunction {
  private static func collecting(
    _ name: String, _ arguments: [TypeID], _ result: TypeID,
    finish: @escaping @Sendable (GrowingValues, Value, inout EvaluationContext) throws(SQLError) -> Value
  ) -> AggregateFunction {
    typed(
      name, arguments, result, kind: .orderedSet, start: OrderedSetState(),
      { (s, a, c) throws(SQLError) in
        try s.values.append(a[0].copied(into: c.stateArena), c.stateArena)
      }, finish: { (s, c) throws(SQLError) in s.values.count == 0 ? .null : try finish(s.values, s.direct, &c) })
  }

  private static func fraction(_ value: Value) throws(SQLError) -> Double {
    let fraction = value.double
    guard fraction >= 0, fraction <= 1 else {
      throw SQLError(
        .numericOutOfRange, "percentile value \(try TypeCodec.string(value, .float8)) is not between 0 and 1")
    }
    return fraction
  }

  /// One fraction gives one value, an array of them an array.
  private static func each(
    _ direct: Value, isArray: Bool, _ element: TypeID, _ c: inout EvaluationContext,
    _ body: (Double, inout EvaluationContext) throws(SQLError) -> Value
  ) throws(SQLError) -> Value {
    if direct.isNull { return .null }
    guard isArray else { return try body(try fraction(direct), &c) }
    let view = try ArrayView(direct.bytes)
    var results: [Value] = []
    for index in 0..<view.count {
      let item = try view.value(index)
      results.append(item.isNull ? .null : try body(try fraction(item), &c))
    }
    return try ArrayBuilder.make(results, element: element, c.arena)
  }

  /// - Parameter type: of the sorted values.
  package static func percentileDisc(_ type: TypeID, isArray: Bool) -> AggregateFunction {
    let result = isArray ? type.info.array ?? .text : type
    return collecting("percentile_disc", [type, isArray ? TypeID(1022) : .float8], result) {
      (values, direct, c) throws(SQLError) in
      try each(direct, isArray: isArray, type, &c) { (fraction, c) throws(SQLError) in
        let place = max(0, Int((fraction * Double(values.count)).rounded(.up)) - 1)
        return values[min(place, values.count - 1)].copied(into: c.arena)
      }
    }
  }

  /// Of double precision or interval.
  package static func percentileCont(_ type: TypeID, isArray: Bool) -> AggregateFunction {
    let result = isArray ? type.info.array ?? .text : type
    return collecting("percentile_cont", [type, isArray ? TypeID(1022) : .float8], result) {
      (values, direct, c) throws(SQLError) in
      try each(direct, isArray: isArray, type, &c) { (fraction, c) throws(SQLError) in
        let place = fraction * Double(values.count - 1)
        let low = values[Int(place.rounded(.down))]
        let high = values[Int(place.rounded(.up))]
        let part = place - place.rounded(.down)
        if type == .interval {
          let (a, b) = (Interval(low), Interval(high))
          let (months, o1) = b.months.subtractingReportingOverflow(a.months)
          let (days, o2) = b.days.subtractingReportingOverflow(a.days)
          let (micros, o3) = b.microseconds.subtractingReportingOverflow(a.microseconds)
          guard !o1, !o2, !o3 else { throw Interval.overflow() }
          let step = try Interval(months: months, days: days, microseconds: micros).multiplied(by: part)
          return Interval(
            months: a.months &+ step.months, days: a.days &+ step.days,
            microseconds: a.microseconds &+ step.microseconds
          ).value(c.arena)
        }
        return part == 0 ? low : Value(low.double + part * (high.double - low.double))
      }
    }
  }

  package static func mode(_ type: TypeID, _ order: ValueOrder) -> AggregateFunction {
    collecting("mode", [type], type) { (values, _, c) throws(SQLError) in
      var best = (index: 0, count: 0)
      var start = 0
      while start < values.count {
        var end = start + 1
        while end < values.count, order.equal(values[start], values[end]) { end += 1 }
        if end - start > best.count { best = (start, end - start) }
        start = end
      }
      return values[best.index].copied(into: c.arena)
    }
  }
}
