// Comparisons of a table's columns (SieveTest) and the keys of joins above it (KeyFilter), each tried on many encoded rows in one
// loop. The evaluator decodes a row and branches on each comparison, and where about half of the rows pass, the processor guesses
// those branches wrong; here a whole number decides nothing but a count.
//
// 1. A row is held back only if a comparison that the condition needs is false for it, a join has no partner for it, or the
//    column of either is null. IS NULL and IS NOT NULL count as comparisons that a null decides like any value.
// 2. A row that is let through is *certain* if the condition is nothing but these comparisons, and none of their columns is null.
//    Of the others the evaluator decides; so it does of rows that are older than the last column, or damaged.

/// Takes rows out of a batch that a condition cannot hold for. One thread at a time.
@safe @usableFromInline package struct RowSieve: ~Copyable {
  /// A row that was let through.
  @frozen @usableFromInline package struct Passed: BitwiseCopyable {
    /// Its place in the batch.
    @usableFromInline package var place: UInt16
    /// The condition holds for it.
    @usableFromInline package var isCertain: Bool
    /// Where its fixed section begins (RowCodec.swift); 0 if it cannot be read here.
    @usableFromInline var fixedOffset: UInt8
  }
  package typealias Rows = UnsafeBufferPointer<UnsafeRawBufferPointer>

  private struct Join {
    let column: RowLayout.Column
    let filter: KeyFilter
    /// For so many batches it is not tried, since it has held back next to nothing.
    var rest = 0
  }

  private var tests: [SieveTest] = []
  private var joins: [Join] = []
  /// The bounds of one test after another, and what keeps the constants among them.
  private var bounds: [Value] = []
  private var constants: ConstantPool?
  private var parameters: [(bound: Int, number: Int)] = []
  private var outerColumns: [(bound: Int, number: Int)] = []
  private var givenValues: [(bound: Int, number: Int)] = []
  /// The condition has no other parts.
  private var isWhole = true
  /// The tested columns among the bits of a row's nulls; nil where some lie beyond the first word.
  private var testedColumns: UInt32? = 0
  private let shape: SievedRow.Shape
  @usableFromInline var passed = unsafe UnsafeMutableBufferPointer<Passed>(start: nil, count: 0)

  package init(_ layout: RowLayout) { shape = SievedRow.Shape(layout) }

  /// Holds back rows that `condition` cannot hold for. Once for a sieve.
  ///
  /// - Parameters:
  ///   - base: the number that the table's first column has in `condition`.
  ///   - given: numbers the parts of it whose values `bind` will be given.
  package mutating func add(
    _ condition: TypedExpression, _ layout: RowLayout, base: Int, given: (TypedExpression) -> Int? = { _ in nil }
  ) {
    precondition(tests.isEmpty)
    var parts = [condition]
    var (quick, slow) = ([SieveTest](), [SieveTest]())
    while let part = parts.popLast() {
      if case .and(let more) = part.node {
        parts += more.reversed()
      } else if let test = SieveTest(part, layout, base: base, given: given) {
        if test.isQuick { quick.append(test) } else { slow.append(test) }
      } else {
        isWhole = false
      }
    }
    tests = quick + slow
    let all = tests.flatMap(\.bounds)
    let pool = all.isEmpty ? nil : ConstantPool(all.map { $0.constantValue ?? .null })
    constants = pool
    for (index, bound) in all.enumerated() {
      bounds.append(pool?[index] ?? .null)
      if case .parameter(let number) = bound.node { parameters.append((index, number)) }
      if case .column(let number) = bound.node { outerColumns.append((index, number)) }
      if let number = given(bound) { givenValues.append((index, number)) }
    }
    let places = tests.flatMap(\.places)
    testedColumns = places.contains { $0 >= UInt32.bitWidth } ? nil : places.reduce(0) { $0 | 1 << $1 }
  }

  deinit { unsafe passed.deallocate() }

  /// Holds back rows whose column at `place` the filter does not have, too; false if that cannot be.
  package mutating func add(_ filter: KeyFilter, of place: Int, _ layout: RowLayout) -> Bool {
    let column = layout.columns[place]
    guard filter.isOfBytes ? column.isBytes : column.isWholeNumber else { return false }
    joins.append(Join(column: column, filter: filter))
    return true
  }

  /// There is nothing that it could try.
  package var isEmpty: Bool { tests.isEmpty && joins.isEmpty }

  /// The rows that the last `sift` has let through, in their order.
  @inlinable package subscript(_ index: Int) -> Passed { unsafe passed[index] }

  /// Before each `sift`: takes over what the condition reads of other tables' rows.
  ///
  /// - Parameter row: has all columns of the condition, by their numbers.
  @unsafe @inline(never) package mutating func bind(around row: UnsafePointer<Value>) {
    for (bound, number) in outerColumns { bounds[bound] = unsafe row[number] }
  }

  /// Before each `sift`: takes over what is `given`, by its number. Comparisons with what is not known yet are left to the
  /// evaluator. Returns whether any is known.
  package mutating func bind(given value: (Int) -> Value?) -> Bool {
    var hasAny = false
    for (bound, number) in givenValues {
      let known = value(number)
      bounds[bound] = known ?? .null
      hasAny = hasAny || known != nil
    }
    return hasAny
  }

  /// Tries up to 65,535 rows, and returns how many it lets through.
  @unsafe package mutating func sift(_ rows: Rows, _ context: borrowing EvaluationContext) -> Int {
    precondition(rows.count <= Int(UInt16.max))
    if unsafe rows.count > passed.count {
      unsafe passed.deallocate()
      unsafe passed = .allocate(capacity: rows.count)
    }
    let isBound = bind(context)
    unsafe begin(rows, mayBeCertain: isWhole && isBound)
    var count = rows.count
    for index in joins.indices { count = unsafe sift(rows, count, byJoin: index) }
    var first = 0
    for index in tests.indices where count > 0 {
      let end = first + tests[index].bounds.count
      if isBound || !bounds[first..<end].contains(where: \.isNull) {
        count = unsafe sift(rows, count, by: tests[index], first..<end)
      }
      first = end
    }
    return count
  }

  /// Takes over the parameters; false where a bound is null or missing, of which the evaluator knows what follows.
  private mutating func bind(_ context: borrowing EvaluationContext) -> Bool {
    for (bound, number) in parameters {
      bounds[bound] = number <= context.parameterCount ? unsafe context.parameters[number - 1] : .null
    }
    return !bounds.contains { $0.isNull }
  }

  /// Lets all rows through.
  private func begin(_ rows: Rows, mayBeCertain: Bool) {
    let (passed, shape, tested) = unsafe (passed, shape, testedColumns)
    for place in rows.indices {
      let (offset, hasNull) = unsafe shape.header(of: rows[place], tested)
      unsafe passed[place] = Passed(
        place: UInt16(truncatingIfNeeded: place), isCertain: mayBeCertain && !hasNull, fixedOffset: offset)
    }
  }

  /// Keeps those of the first `count` passed rows of which `passes` is true, or nil for not known. A null lies there as zero, or
  /// without bytes: where that passes, the row is not certain anyway.
  @inline(__always)
  private func keep(_ rows: Rows, _ count: Int, where passes: (SievedRow) -> Bool?) -> Int {
    let (passed, shape) = unsafe (passed, shape)
    var kept = 0
    for index in 0..<count {
      var entry = unsafe passed[index]
      var step = 1
      if entry.fixedOffset != 0,
        let outcome = unsafe passes(SievedRow(rows[Int(entry.place)], fixedOffset: Int(entry.fixedOffset), shape))
      {
        step = outcome ? 1 : 0
      } else {
        entry.isCertain = false
      }
      unsafe passed[kept] = entry
      kept &+= step
    }
    return kept
  }

  private mutating func sift(_ rows: Rows, _ count: Int, byJoin index: Int) -> Int {
    joins[index].rest -= 1
    guard joins[index].rest < 0, let bits = joins[index].filter.bits else { return count }
    let column = joins[index].column
    let kept =
      column.isWholeNumber
      ? unsafe keep(rows, count) { bits.mayContain($0.number(column)) }
      : unsafe keep(rows, count) { row in row.bytes(column).map { bits.mayContain($0) } }
    joins[index].rest = count - kept < count / 16 ? 8 : 0
    return kept
  }

  private func sift(_ rows: Rows, _ count: Int, by test: borrowing SieveTest, _ own: Range<Int>) -> Int {
    let (column, mask, bounds) = (test.column, test.mask, bounds)
    @inline(__always) func holds(_ a: Int64, _ b: Int64) -> Bool {
      mask &>> ((a >= b ? 1 : 0) &+ (a > b ? 1 : 0) as UInt8) & 1 != 0
    }
    switch test.kind {
    case .number:
      let bound = bounds[own.lowerBound].int
      return unsafe keep(rows, count) { holds($0.number(column), bound) }
    case .numbers:
      // Not by SIMD8, whose comparison takes several times as long as this loop.
      return unsafe keep(rows, count) { row in
        let number = row.number(column)
        var matches = 0
        for index in own { matches &+= bounds[index].int == number ? 1 : 0 }
        return holds(0, matches == 0 ? 1 : 0)
      }
    case .float:
      let bound = Self.rank(bounds[own.lowerBound].double)
      return unsafe keep(rows, count) { holds(Self.rank($0.float(column)), bound) }
    case .null(let place): return unsafe keep(rows, count) { holds(0, $0.isNull(place) ? 0 : 1) }
    case .columns(let other): return unsafe keep(rows, count) { holds($0.number(column), $0.number(other)) }
    case .bytes:
      return unsafe keep(rows, count) { row in
        guard let bytes = row.bytes(column) else { return nil }
        for index in own where bounds[index].bytes.count == bytes.count {
          let bound = bounds[index].bytes
          if bytes.count == 0 || bytes[0] == bound[0] && bytes.equals(bound) { return holds(0, 0) }
        }
        return holds(0, 1)
      }
    case .numeric:
      var bound = bounds[own.lowerBound]
      return unsafe keep(rows, count) { row in
        guard let bytes = row.bytes(column), bytes.count > 0, let value = try? NumericCodec.unpack(bytes) else {
          return nil
        }
        if value.scale > bound.scale { bound = Self.numeric(bound, scale: value.displayScale) }
        return holds(Int64(Numeric.compare(value, bound)), 0)
      }
    }
  }

  /// Ascends as SQL orders floats: the two zeros are equal, and so are all NaNs, behind everything else.
  @inline(__always)
  private static func rank(_ value: Double) -> Int64 {
    let size = Int64(truncatingIfNeeded: value.bitPattern) & .max
    return value.isNaN ? .max : value.sign == .minus ? 0 &- size : size
  }

  /// The same number with more decimals, if it stays small: those of one scale compare as integers.
  private static func numeric(_ value: Value, scale: Int) -> Value {
    guard value.isFiniteSmallNumeric else { return value }
    let (mantissa, overflow) = value.mantissa.multipliedReportingOverflow(
      by: Numeric.powers64[scale - value.displayScale])
    return overflow ? value : Value(mantissa: mantissa, scale: scale)
  }
}

/// An encoded row that has all columns, abridged or not.
@safe private struct SievedRow {
  struct Shape {
    let columnCount: Int
    let fixedSizeBytes: Int
    /// With narrow ends.
    let dataOffset: Int

    init(_ layout: RowLayout) {
      columnCount = layout.count
      fixedSizeBytes = Int(layout.fixedPrefix[layout.count])
      dataOffset = fixedSizeBytes + 2 * Int(layout.variablePrefix[layout.count])
    }

    /// `Passed.fixedOffset`, and whether one of `columns` may be null.
    @inline(__always)
    func header(of row: UnsafeRawBufferPointer, _ columns: UInt32?) -> (offset: UInt8, hasNull: Bool) {
      guard row.count >= 3, let start = row.baseAddress else { return (0, true) }
      let flags = unsafe start.load(as: UInt8.self)
      let stored = Int(UInt16(littleEndian: unsafe start.loadUnaligned(fromByteOffset: 1, as: UInt16.self)))
      let hasBitmap = flags >> 4 & 1
      let offset = 3 &+ Int(hasBitmap) &* ((columnCount &+ 7) >> 3)
      guard flags & 0x8f == 1, stored == columnCount, offset &+ dataOffset <= row.count, offset <= UInt8.max else {
        return (0, true)
      }
      var nulls: UInt32 = 1
      if let columns, row.count >= 7 {
        nulls = UInt32(littleEndian: unsafe start.loadUnaligned(fromByteOffset: 3, as: UInt32.self)) & columns
      }
      return (UInt8(truncatingIfNeeded: offset), nulls &* UInt32(hasBitmap) != 0)
    }
  }

  private let row: UnsafeRawBufferPointer
  private let fixedOffset: Int
  private let shape: Shape

  /// Of a row for which `Shape.header` has given that offset.
  @unsafe @inline(__always)
  init(_ row: UnsafeRawBufferPointer, fixedOffset: Int, _ shape: Shape) {
    unsafe self.row = row
    (self.fixedOffset, self.shape) = (fixedOffset, shape)
  }

  /// `Shape.header` gives no offset for a row without an address, or one that is shorter than its fixed section and ends.
  @inline(__always) private var fixed: UnsafeRawPointer { unsafe row.baseAddress.unsafelyUnwrapped + fixedOffset }

  @inline(__always)
  func number(_ column: RowLayout.Column) -> Int64 {
    let place = unsafe fixed + Int(column.place)
    if column.storage == .int32 { return Int64(Int32(littleEndian: unsafe place.loadUnaligned(as: Int32.self))) }
    if column.storage == .int64 { return Int64(littleEndian: unsafe place.loadUnaligned(as: Int64.self)) }
    if column.storage == .int16 { return Int64(Int16(littleEndian: unsafe place.loadUnaligned(as: Int16.self))) }
    return unsafe place.load(as: UInt8.self) != 0 ? 1 : 0
  }

  @inline(__always)
  func float(_ column: RowLayout.Column) -> Double {
    let place = unsafe fixed + Int(column.place)
    if column.storage == .float64 {
      return Double(bitPattern: UInt64(littleEndian: unsafe place.loadUnaligned(as: UInt64.self)))
    }
    return Double(Float(bitPattern: UInt32(littleEndian: unsafe place.loadUnaligned(as: UInt32.self))))
  }

  /// Without a branch: a row that has no bitmap is asked for a byte of its header, which counts for nothing.
  @inline(__always)
  func isNull(_ place: Int) -> Bool {
    let hasBitmap = unsafe row[0] >> 4 & 1
    return unsafe row[Int(hasBitmap) &* (3 &+ place >> 3)] &>> UInt8(truncatingIfNeeded: place & 7) & hasBitmap != 0
  }

  /// Nil for a variable column of a row that is abridged, has wide ends, or is damaged.
  @inline(__always)
  func bytes(_ column: RowLayout.Column) -> Bytes? {
    guard column.isVariable else { return unsafe Bytes(start: fixed + Int(column.place), count: 16) }
    let own = unsafe fixed + (shape.fixedSizeBytes &+ 2 &* Int(column.place))
    let end = Int(UInt16(littleEndian: unsafe own.loadUnaligned(as: UInt16.self)))
    let start = column.place == 0 ? 0 : Int(UInt16(littleEndian: unsafe (own - 2).loadUnaligned(as: UInt16.self)))
    guard unsafe row[0] & 0x60 == 0, start <= end, unsafe fixedOffset &+ shape.dataOffset &+ end <= row.count else {
      return nil
    }
    return unsafe Bytes(start: fixed + (shape.dataOffset &+ start), count: end &- start)
  }
}
