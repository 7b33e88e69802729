internal import Syntax

/// A range or multirange as it lies, for questions that need few of its spans.
struct RangeView {
  let type: RangeType
  let count: Int
  /// Of a range that is not empty.
  private(set) var single: Span?
  private var list: ArrayView?

  init(_ value: Value) throws(SQLError) {
    let bytes = value.bytes
    guard bytes.count >= 8, let type = RangeType.of(TypeID(bytes.load(0, as: UInt32.self))) else {
      throw RangeSet.damaged()
    }
    self.type = type
    // An array begins as a range does: with a range type as that of its elements, and then the number of dimensions.
    if bytes[7] == RangeSet.mark { single = try RangeSet.span(bytes, type) } else { list = try ArrayView(bytes) }
    count = list?.count ?? (single == nil ? 0 : 1)
  }

  func span(_ place: Int) throws(SQLError) -> Span {
    if let single { return single }
    guard let list, let span = try RangeSet.span(list.value(place).bytes, type) else { throw RangeSet.damaged() }
    return span
  }

  /// Its lowest or highest end; nil if it is empty.
  func end(isLower: Bool) throws(SQLError) -> RangeEnd? {
    count == 0 ? nil : try isLower ? span(0).lower : span(count - 1).upper
  }

  /// The smallest span that holds all.
  func hull() throws(SQLError) -> Span? {
    list == nil || count == 0 ? single : try Span(lower: span(0).lower, upper: span(count - 1).upper)
  }

  func contains(_ value: Value) throws(SQLError) -> Bool {
    let point = RangeEnd(value, isInclusive: true, isLower: true)
    return try hasSpan(beginningBy: point, reaching: point)
  }

  func contains(_ other: RangeView) throws(SQLError) -> Bool {
    for place in 0..<other.count {
      let span = try other.span(place)
      guard try hasSpan(beginningBy: span.lower, reaching: span.upper) else { return false }
    }
    return true
  }

  func overlaps(_ other: RangeView) throws(SQLError) -> Bool {
    guard other.count <= count else { return try other.overlaps(self) }
    for place in 0..<other.count {
      let span = try other.span(place)
      if try hasSpan(beginningBy: span.upper, reaching: span.lower) { return true }
    }
    return false
  }

  private func hasSpan(beginningBy start: RangeEnd, reaching end: RangeEnd) throws(SQLError) -> Bool {
    var (low, high) = (0, count)
    if let list, type.order.kind == .int, !start.isInfinite, !end.isInfinite {
      // Whole numbers and times are compared as they lie, up to a span that is near or lacks an end.
      while low < high {
        let middle = (low + high) / 2
        guard let (lower, upper) = try RangeSet.words(list.value(middle).bytes) else { break }
        let isBefore = upper < end.value.int
        guard isBefore || upper > end.value.int && lower > start.value.int else { break }
        (low, high) = isBefore ? (middle + 1, high) : (low, middle)
      }
    }
    while low < high {
      let middle = (low + high) / 2
      let span = try span(middle)
      if type.compare(span.upper, end) < 0 {
        low = middle + 1
      } else if type.compare(span.lower, start) > 0 {
        high = middle
      } else {
        return true
      }
    }
    return false
  }
}
