package import Syntax

// `UPDATE t SET a[2] = x, a[3:4] = y`: an array with some of its elements replaced.
//
// As in PostgreSQL: an element may be put anywhere in an array of one dimension (what lies between becomes null), and within
// the bounds of others; a null array becomes one that has that element.

package enum ArrayAssignment {
  /// A function of the array, the subscripts and the new element.
  package static func element(_ array: TypeID, _ element: TypeID, subscripts: Int) -> ScalarFunction {
    let types = [array] + Array(repeating: TypeID.int4, count: subscripts) + [element]
    return ScalarFunction("array_set_element", types, returns: array, strict: false) { (a, c) throws(SQLError) in
      try putting(a[subscripts + 1], at: a[1..<subscripts + 1], in: a[0], of: element, c.arena)
    }
  }

  static func putting(_ value: Value, at place: ArrayPlace, in array: Value, of element: TypeID, _ arena: Arena)
    throws(SQLError) -> Value
  {
    switch place {
    case .subscripts(let subscripts): try putting(value, at: subscripts, in: array, of: element, arena)
    case .behind: try ArrayLibrary.appending(array, [value], atEnd: true, element, arena)
    case .before: try ArrayLibrary.appending(array, [value], atEnd: false, element, arena)
    }
  }

  package static func putting(
    _ value: Value, at subscripts: Arguments, in array: Value, of element: TypeID, _ arena: Arena
  )
    throws(SQLError) -> Value
  {
    for index in 0..<subscripts.count where subscripts[index].isNull { throw nullSubscript() }
    let view = array.isNull ? nil : try ArrayView(array.bytes)
    guard let view, view.count > 0 else {
      let dimensions = (0..<subscripts.count).map { (length: 1, lowerBound: Int(subscripts[$0].int)) }
      return try ArrayBuilder.make([value], element: element, dimensions: dimensions, arena)
    }
    guard view.dimensions == subscripts.count else {
      throw subscriptError("wrong number of array subscripts")
    }
    var (values, dimensions) = (try view.values, view.shape)
    if view.dimensions == 1 {
      let place = Int(subscripts[0].int)
      try extend(&values, &dimensions, place...place)
      values[place - dimensions[0].lowerBound] = value
    } else {
      guard let offset = view.offset(subscripts) else { throw outOfRange() }
      values[offset] = value
    }
    return try ArrayBuilder.make(values, element: element, dimensions: dimensions, arena)
  }

  /// A function of the array, those of its bounds that are given, and an array of new elements.
  package static func slice(_ array: TypeID, _ element: TypeID, _ given: [(lower: Bool, upper: Bool)]) -> ScalarFunction
  {
    let types =
      [array] + Array(repeating: TypeID.int4, count: given.count(where: \.lower) + given.count(where: \.upper))
    return ScalarFunction("array_set_slice", types + [array], returns: array, strict: false) {
      (a, c) throws(SQLError) in
      try putting(a[a.count - 1], within: a[1..<a.count - 1], given, in: a[0], of: element, c.arena)
    }
  }

  package static func putting(
    _ new: Value, within numbers: Arguments, _ given: [(lower: Bool, upper: Bool)], in array: Value, of element: TypeID,
    _ arena: Arena
  ) throws(SQLError) -> Value {
    for index in 0..<numbers.count where numbers[index].isNull { throw nullSubscript() }
    guard !new.isNull else { return array.isNull ? try ArrayBuilder.make([], element: element, arena) : array }
    let source = try ArrayView(new.bytes)
    let view = array.isNull ? nil : try ArrayView(array.bytes)
    var (values, dimensions) = (try view?.values ?? [], view?.shape ?? [])
    let ranges = try ranges(numbers, given, of: dimensions)
    let count = ranges.reduce(1) { min($0 * $1.count, source.count + 1) }
    guard count <= source.count else { throw subscriptError("source array too small") }
    if dimensions.isEmpty {
      let shape = ranges.map { (length: $0.count, lowerBound: $0.lowerBound) }
      return try ArrayView.joined([(source, 0..<count)], element: element, dimensions: shape, arena)
    }
    if dimensions.count == 1 { try extend(&values, &dimensions, ranges[0]) }
    for index in 0..<count {
      var (rest, offset, stride) = (index, 0, 1)
      for d in ranges.indices.reversed() {
        offset += (ranges[d].lowerBound - dimensions[d].lowerBound + rest % ranges[d].count) * stride
        (rest, stride) = (rest / ranges[d].count, stride * dimensions[d].length)
      }
      values[offset] = try source.value(index)
    }
    return try ArrayBuilder.make(values, element: element, dimensions: dimensions, arena)
  }

  /// A slice's subscripts in each dimension. Bounds that are not given are the array's own.
  private static func ranges(
    _ numbers: Arguments, _ given: [(lower: Bool, upper: Bool)], of dimensions: [(length: Int, lowerBound: Int)]
  ) throws(SQLError) -> [ClosedRange<Int>] {
    guard !dimensions.isEmpty || numbers.count == 2 * given.count else {
      throw SQLError(
        SQLState(rawValue: "2202E"), "array slice subscript must provide both boundaries",
        detail: "When assigning to a slice of an empty array value, slice boundaries must be fully specified.")
    }
    guard dimensions.isEmpty || given.count <= dimensions.count else {
      throw subscriptError("wrong number of array subscripts")
    }
    var next = 0
    func take() -> Int {
      next += 1
      return Int(numbers[next - 1].int)
    }
    return try (0..<max(given.count, dimensions.count)).map { (d) throws(SQLError) in
      let (length, first) = dimensions.isEmpty ? (0, 0) : dimensions[d]
      let low = d < given.count && given[d].lower ? take() : first
      let high = d < given.count && given[d].upper ? take() : first + length - 1
      guard low <= high else { throw subscriptError("upper bound cannot be less than lower bound") }
      guard dimensions.count < 2 || low >= first && high < first + length else { throw outOfRange() }
      return low...high
    }
  }

  /// Makes room for the subscripts, with nulls.
  private static func extend(
    _ values: inout [Value], _ dimensions: inout [(length: Int, lowerBound: Int)], _ places: ClosedRange<Int>
  ) throws(SQLError) {
    let lower = dimensions[0].lowerBound
    let low = values.isEmpty ? places.lowerBound : min(lower, places.lowerBound)
    let high = max(lower + values.count - 1, places.upperBound)
    guard high - low < 1 << 27 else {
      throw SQLError(SQLState(rawValue: "54000"), "array size exceeds the maximum allowed (\(1 << 27))")
    }
    try StatementMemory.require((high - low) * MemoryLayout<Value>.stride)
    if low < lower { values.insert(contentsOf: repeatElement(.null, count: values.isEmpty ? 0 : lower - low), at: 0) }
    while values.count < high - low + 1 { values.append(.null) }
    dimensions[0] = (length: values.count, lowerBound: low)
  }

  private static func nullSubscript() -> SQLError {
    SQLError(SQLState(rawValue: "22004"), "array subscript in assignment must not be null")
  }
  private static func outOfRange() -> SQLError { subscriptError("array subscript out of range") }
  private static func subscriptError(_ message: String) -> SQLError { SQLError(SQLState(rawValue: "2202E"), message) }
}
