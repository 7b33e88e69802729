package import Syntax

// Construction and subscripts of arrays, and rows as text: what expressions do with arrays by themselves.

package enum ArrayFunctions {
  /// ARRAY[…]: of elements, or of arrays of equal dimensions.
  static func construct(
    _ items: Arguments, _ itemType: SQLType, _ type: SQLType, _ arena: Arena
  ) throws(SQLError) -> Value {
    guard let element = type.element else { throw ArrayView.damaged() }
    guard itemType.isArray, items.count > 0 else { return try ArrayBuilder.make(of: items, element: element, arena) }
    var values: [Value] = []
    values.reserveCapacity(items.count)
    for index in 0..<items.count {
      values.append(items[index].isNull ? try ArrayBuilder.make([], element: element, arena) : items[index])
    }
    return try stacked(
      values, element, arena, otherwise: "multidimensional arrays must have array expressions with matching dimensions")
  }

  /// The arrays that rows had, as one: array_agg, ARRAY(SELECT …).
  package static func gathered(_ arrays: [Value], _ type: SQLType, _ arena: Arena) throws(SQLError) -> Value {
    guard let element = type.element else { throw ArrayView.damaged() }
    let known = arrays.prefix { !$0.isNull }
    if let first = known.first, try ArrayView(first.bytes).count == 0 {
      throw SQLError(SQLState(rawValue: "2202E"), "cannot accumulate empty arrays")
    }
    // What is wrong with an earlier row is told before a later null.
    let whole = try stacked(
      Array(known), element, arena, otherwise: "cannot accumulate arrays of different dimensionality")
    guard known.count == arrays.count else {
      throw SQLError(SQLState(rawValue: "22004"), "cannot accumulate null arrays")
    }
    return whole
  }

  /// Arrays of equal dimensions as one array with a dimension more.
  private static func stacked(
    _ arrays: [Value], _ element: TypeID, _ arena: Arena, otherwise complaint: String
  ) throws(SQLError) -> Value {
    try StatementMemory.require(arrays.count * MemoryLayout<(ArrayView, Range<Int>)>.stride)
    var parts: [(array: ArrayView, elements: Range<Int>)] = []
    parts.reserveCapacity(arrays.count)
    for array in arrays {
      let view = try ArrayView(array.bytes)
      let first = parts.first?.array ?? view
      guard first.dimensions == view.dimensions,
        (0..<view.dimensions).allSatisfy({ first.length($0) == view.length($0) })
      else { throw SQLError(SQLState(rawValue: "2202E"), complaint) }
      parts.append((view, 0..<view.count))
    }
    guard let inner = parts.first?.array, inner.count > 0 else {
      return try ArrayBuilder.make([], element: element, arena)
    }
    let dimensions = (-1..<inner.dimensions).lazy.map { [count = arrays.count] in
      $0 < 0 ? (length: count, lowerBound: 1) : (length: inner.length($0), lowerBound: inner.lowerBound($0))
    }
    return try ArrayView.joined(parts, element: element, dimensions: dimensions, arena)
  }

  /// a[i][j]: null outside the array's bounds or for another number of subscripts.
  package static func element(of array: Value, at subscripts: Arguments) throws(SQLError) -> Value {
    if array.isNull { return .null }
    let view = try ArrayView(array.bytes)
    guard let offset = view.offset(subscripts) else { return .null }
    return try view.value(offset)
  }

  /// a[i:j, …]: the elements within the bounds, with lower bounds 1.
  static func slice(
    _ arguments: Arguments, _ bounds: [(lower: Bool, upper: Bool)], _ arena: Arena
  ) throws(SQLError) -> Value {
    for index in 0..<arguments.count where arguments[index].isNull { return .null }
    let view = try ArrayView(arguments[0].bytes)
    func empty() throws(SQLError) -> Value { try ArrayBuilder.make([], element: view.element, arena) }
    guard view.dimensions >= bounds.count, view.count > 0 else { return try empty() }
    var next = 1
    var ranges: [Range<Int>] = []
    for d in 0..<view.dimensions {
      var low = view.lowerBound(d)
      var high = low + view.length(d) - 1
      if d < bounds.count {
        if bounds[d].lower {
          low = max(low, Int(arguments[next].int))
          next += 1
        }
        if bounds[d].upper {
          high = min(high, Int(arguments[next].int))
          next += 1
        }
      }
      guard low <= high else { return try empty() }
      let range = low - view.lowerBound(d)..<high - view.lowerBound(d) + 1
      guard view.dimensions > 1 else {
        return try ArrayView.joined(
          CollectionOfOne((view, range)), element: view.element, dimensions: ArrayBuilder.line(range.count), arena)
      }
      ranges.append(range)
    }
    let dimensions = ranges.map { (length: $0.count, lowerBound: 1) }
    var values: [Value] = []
    func collect(_ d: Int, _ offset: Int) throws(SQLError) {
      for at in ranges[d] {
        let place = offset * view.length(d) + at
        if d + 1 == view.dimensions { values.append(try view.value(place)) } else { try collect(d + 1, place) }
      }
    }
    try collect(0, 0)
    return try ArrayBuilder.make(values, element: view.element, dimensions: dimensions, arena)
  }
}

/// The functions that need nothing of an array but its dimensions.
enum ArrayMeasure: String, CaseIterable {
  case count = "cardinality"
  case length = "array_length"
  case lower = "array_lower"
  case upper = "array_upper"

  /// - Parameter rest: the arguments behind the array.
  func of(_ array: Bytes, _ rest: Arguments) throws(SQLError) -> Value {
    let view = try ArrayView(array)
    return of(count: view.count, dimensions: view.dimensions, rest) { (view.length($0), view.lowerBound($0)) }
  }

  func of(count: Int, dimensions: Int, _ rest: Arguments, _ dimension: (Int) -> (length: Int, lowerBound: Int)) -> Value
  {
    if self == .count { return Value(count) }
    guard !rest[0].isNull, rest[0].int >= 1, rest[0].int <= dimensions else { return .null }
    let (length, lowerBound) = dimension(Int(rest[0].int) - 1)
    return Value(self == .length ? length : self == .lower ? lowerBound : lowerBound + length - 1)
  }
}
