// Comparisons of a table's whole-number columns (integers, dates, times) with constants and parameters, tried on many encoded
// rows in one loop. The evaluator decodes a row and branches on each comparison, and where about half of the rows pass, the
// processor guesses those branches wrong; here nothing depends on a row's values but a count.
//
// 1. A row is held back only if a comparison that the condition needs is false for it, or its column is null.
// 2. A row that is let through is *certain* if the condition is nothing but these comparisons, and none of its columns is null.
//    Of the others the evaluator decides; so it does of rows that are older than the last column, or damaged.

/// Takes rows out of a batch that a condition cannot hold for. One thread at a time.
@safe @usableFromInline package struct RowSieve: ~Copyable {
  /// A row that was let through.
  @frozen @usableFromInline package struct Passed: BitwiseCopyable {
    /// Its place in the batch.
    @usableFromInline package var place: UInt16
    /// The condition holds for it.
    @usableFromInline package var isCertain: Bool
  }

  private struct Test {
    var storage: StorageClass
    /// In the row's fixed section.
    var offset: Int
    /// The outcomes that pass, as `Intrinsic.Comparison.mask` has them, with the column on the left.
    var mask: UInt8
    /// From 0; -1: `bound` is a constant.
    var parameter: Int
    var bound: Int64
  }

  private let tests: UnsafeMutableBufferPointer<Test>
  /// The condition has no other parts.
  private let isWhole: Bool
  private let columnCount: Int
  private let fixedSizeBytes: Int
  @usableFromInline var passed = unsafe UnsafeMutableBufferPointer<Passed>(start: nil, count: 0)

  /// - Parameter base: the number that the table's first column has in `condition`.
  package init(_ condition: TypedExpression?, _ layout: RowLayout, base: Int) {
    var parts = condition.map { [$0] } ?? []
    var found: [Test] = []
    var hasOthers = false
    while let part = parts.popLast() {
      if case .and(let more) = part.node {
        parts += more
      } else if let test = Self.test(part, layout, base) {
        found.append(test)
      } else {
        hasOthers = true
      }
    }
    unsafe tests = .allocate(capacity: found.count)
    _ = unsafe tests.initialize(fromContentsOf: found)
    isWhole = !hasOthers
    columnCount = layout.count
    fixedSizeBytes = Int(layout.fixedPrefix[layout.count])
  }

  deinit {
    unsafe tests.deallocate()
    unsafe passed.deallocate()
  }

  private static func test(_ part: TypedExpression, _ layout: RowLayout, _ base: Int) -> Test? {
    guard case .call(let function, let sides) = part.node, sides.count == 2,
      case .compare(let comparison, .int) = function.intrinsic
    else { return nil }
    var (left, right, mask) = (sides[0].node, sides[1].node, comparison.mask)
    if case .column = right {
      swap(&left, &right)
      mask = mask & 0b010 | mask >> 2 | (mask & 1) << 2
    }
    guard case .column(let number) = left, layout.columns.indices.contains(number - base) else { return nil }
    let column = layout.columns[number - base]
    guard [.int16, .int32, .int64].contains(column.storage) else { return nil }
    var test = Test(storage: column.storage, offset: Int(column.place), mask: mask, parameter: -1, bound: 0)
    switch right {
    case .constant(.int(let value)): test.bound = value
    case .parameter(let number): test.parameter = number - 1
    default: return nil
    }
    return test
  }

  /// The condition has no comparison that it could try.
  package var isEmpty: Bool { unsafe tests.isEmpty }

  /// The rows that the last `sift` has let through, in their order.
  @inlinable package subscript(_ index: Int) -> Passed { unsafe passed[index] }

  /// Tries up to 65,535 rows, and returns how many it lets through.
  @unsafe package mutating func sift(
    _ rows: UnsafeBufferPointer<UnsafeRawBufferPointer>, _ context: borrowing EvaluationContext
  ) -> Int {
    precondition(rows.count <= Int(UInt16.max))
    if unsafe rows.count > passed.count {
      unsafe passed.deallocate()
      unsafe passed = .allocate(capacity: rows.count)
    }
    let isBound = bind(context)
    let (tests, passed, isWhole) = unsafe (tests, passed, isWhole)
    let (columnCount, fixedSizeBytes) = (columnCount, fixedSizeBytes)
    var count = 0
    for place in rows.indices {
      let row = unsafe rows[place]
      var passes: UInt8 = 1
      var isCertain = false
      if isBound, let (start, hasNull) = unsafe Self.fixedSection(row, columnCount, fixedSizeBytes) {
        // A null lies there as zero: where that passes, the row is not certain.
        for index in tests.indices { passes &= unsafe Self.outcome(tests[index], start) }
        isCertain = isWhole && !hasNull
      }
      unsafe passed[count] = Passed(place: UInt16(truncatingIfNeeded: place), isCertain: isCertain)
      count &+= Int(passes)
    }
    return count
  }

  /// Takes over the parameters; false where one is null or missing, of which the evaluator knows what follows.
  private func bind(_ context: borrowing EvaluationContext) -> Bool {
    for index in unsafe tests.indices {
      let parameter = unsafe tests[index].parameter
      guard parameter >= 0 else { continue }
      guard parameter < context.parameterCount, unsafe !context.parameters[parameter].isNull else { return false }
      unsafe tests[index].bound = context.parameters[parameter].int
    }
    return true
  }

  /// Where the fixed section begins (RowCodec.swift) of a row that has all columns, abridged or not.
  @inline(__always)
  private static func fixedSection(
    _ row: UnsafeRawBufferPointer, _ columnCount: Int, _ sizeBytes: Int
  ) -> (start: UnsafeRawPointer, hasNull: Bool)? {
    guard row.count >= 3, let start = row.baseAddress else { return nil }
    let flags = unsafe start.load(as: UInt8.self)
    let stored = Int(UInt16(littleEndian: unsafe start.loadUnaligned(fromByteOffset: 1, as: UInt16.self)))
    let offset = 3 &+ Int(flags >> 4 & 1) &* ((columnCount &+ 7) >> 3)
    guard flags & 0x8f == 1, stored == columnCount, offset &+ sizeBytes <= row.count else { return nil }
    return unsafe (start + offset, flags & 0x10 != 0)
  }

  /// In its lowest bit, whether the row passes.
  @inline(__always)
  private static func outcome(_ test: Test, _ fixed: UnsafeRawPointer) -> UInt8 {
    let place = unsafe fixed + test.offset
    let value: Int64 =
      switch test.storage {
      case .int32: Int64(Int32(littleEndian: unsafe place.loadUnaligned(as: Int32.self)))
      case .int16: Int64(Int16(littleEndian: unsafe place.loadUnaligned(as: Int16.self)))
      default: Int64(littleEndian: unsafe place.loadUnaligned(as: Int64.self))
      }
    return test.mask &>> ((value >= test.bound ? 1 : 0) &+ (value > test.bound ? 1 : 0) as UInt8)
  }
}
