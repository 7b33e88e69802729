internal import Encoding
internal import Synchronization
internal import Values

/// A bit for each row of a sample.
typealias SampleRows = SIMD16<UInt64>

extension SampleRows {
  /// Those of the first `count` rows of which `holds` is true.
  @inline(__always) init(first count: Int, where holds: (Int) -> Bool) {
    self = .zero
    for word in 0..<(count + 63) / 64 {
      var bits: UInt64 = 0
      for row in word * 64..<Swift.min(count, word * 64 + 64) { bits |= (holds(row) ? 1 : 0) &<< UInt64(row & 63) }
      self[word] = bits
    }
  }

  func has(_ row: Int) -> Bool { self[row >> 6] >> UInt64(row & 63) & 1 == 1 }
  var rowCount: Int { Int(nonzeroBitCount.wrappedSum()) }
}

/// The values of one column of a sample, as numbers: constants are compared with them without decoding a row.
struct SampleColumn {
  fileprivate let order: ValueOrder
  /// Integers, dates and times themselves; of other values a hash.
  fileprivate let numbers: [Int64]
  /// Of texts, their first eight bytes; else empty.
  private let heads: [UInt64]
  /// The rows that have a value.
  let present: SampleRows

  fileprivate init(_ rows: [[UInt8]], _ table: TableDescriptor, place: Int, _ order: ValueOrder) {
    let decoder = RowDecoder(table.layout, columns: [place])
    let values = ValueBuffer(table.columns.count)
    var numbers = [Int64](repeating: 0, count: Swift.min(rows.count, RowSample.mostRows))
    var heads = [UInt64](repeating: 0, count: order.kind == .bytes ? numbers.count : 0)
    present = SampleRows(first: numbers.count) { row in
      Bytes.with(rows[row]) { bytes in
        guard unsafe (try? decoder.decodeUncut(bytes, into: values.base)) == true, !values[place].isNull else {
          return false
        }
        numbers[row] = Self.number(values[place], order)
        if order.kind == .bytes { heads[row] = unsafe keyHead(values[place].bytes.buffer) }
        return true
      }
    }
    self.order = order
    self.heads = heads
    self.numbers = numbers
  }

  private static func number(_ value: Value, _ order: ValueOrder) -> Int64 {
    order.kind == .int ? value.int : Int64(truncatingIfNeeded: order.hash(value))
  }

  /// The rows whose value compares so with one that is not null; nil where hashes do not tell.
  func rows(_ comparison: Intrinsic.Comparison, _ value: Value) -> SampleRows? {
    let other = Self.number(value, order)
    switch comparison {
    case .equal: return rows { $0 == other }
    case .notEqual: return rows { $0 != other }
    case _ where order.kind != .int: return nil
    case .less: return rows { $0 < other }
    case .lessOrEqual: return rows { $0 <= other }
    case .greater: return rows { $0 > other }
    case .greaterOrEqual: return rows { $0 >= other }
    }
  }

  /// Of integers, dates and times.
  func rows(within range: ClosedRange<Int64>) -> SampleRows { rows(where: range.contains) }

  /// The rows whose value is one of `values`, none of which is null.
  func rows(among values: [Value]) -> SampleRows { rows(among: values.map { Self.number($0, order) }) }

  /// The rows whose value is that of some rows in another sample; nil if the two cannot be compared.
  func rows(among chosen: SampleRows, of other: SampleColumn) -> SampleRows? {
    guard order == other.order else { return nil }
    return rows(among: other.numbers.indices.filter((chosen & other.present).has).map { other.numbers[$0] })
  }

  private func rows(among wanted: [Int64]) -> SampleRows {
    // Most rows are none of them, which one bit tells.
    func bit(_ number: Int64) -> Int { Int(ValueOrder.mix(UInt64(bitPattern: number)) & 1023) }
    var some = [Bool](repeating: false, count: 1024)
    for number in wanted { some[bit(number)] = true }
    return rows { some[bit($0)] && wanted.contains($0) }
  }

  /// The rows whose text may begin with some bytes; nil for other values.
  func rows(mayBeginWith prefix: [UInt8]) -> SampleRows? {
    guard order.kind == .bytes else { return nil }
    let (head, mask) = (unsafe prefix.withUnsafeBytes { unsafe keyHead($0) }, ~(UInt64.max >> (8 * prefix.count)))
    return present & SampleRows(first: heads.count) { heads[$0] & mask == head }
  }

  /// The first of some rows in the order of their values; nil where hashes do not tell.
  func first(_ count: Int, of some: SampleRows, descending: Bool) -> SampleRows? {
    guard order.kind == .int else { return nil }
    var found = SampleRows.zero
    while found.rowCount < count, let end = end(of: some & ~found, isGreatest: descending) {
      found |= some & rows { $0 == end }
    }
    return found
  }

  /// The rows that come before all of `some`; none where that cannot be told.
  func rows(before some: SampleRows, descending: Bool) -> SampleRows {
    guard order.kind == .int, some & ~present == .zero, let end = end(of: some, isGreatest: descending) else {
      return .zero
    }
    return descending ? rows { $0 > end } : rows { $0 < end }
  }

  fileprivate func end(of some: SampleRows, isGreatest: Bool) -> Int64? {
    let values = numbers.indices.lazy.filter((some & present).has).map { numbers[$0] }
    return isGreatest ? values.max() : values.min()
  }

  /// 1 where its values rise with those of `key` nearly throughout, -1 where they fall, else 0.
  fileprivate func trend(along key: SampleColumn) -> Int {
    let rows = numbers.indices.filter(present.has).sorted { key.numbers[$0] < key.numbers[$1] }
    guard rows.count >= numbers.count * 9 / 10 else { return 0 }
    let steps = zip(rows, rows.dropFirst())
    let (up, down) = (steps.count { numbers[$0] < numbers[$1] }, steps.count { numbers[$0] > numbers[$1] })
    return max(up, down) > 20 * min(up, down) + 8 ? (up - down).signum() : 0
  }

  @inline(__always) private func rows(where holds: (Int64) -> Bool) -> SampleRows {
    present & SampleRows(first: numbers.count) { holds(numbers[$0]) }
  }
}

/// The different values of one column of a sample.
struct SampleValues {
  struct Frequent: Sendable {
    let value: Datum
    /// Of all rows.
    let share: Double
  }
  private static let mostFrequent = 32
  /// So many rows have one value by chance.
  static let fewRows = 5

  fileprivate let order: ValueOrder
  /// As in `SampleColumn`, in their order.
  private let numbers: [Int64]
  /// Those of more than a few rows, the most frequent first.
  let frequent: [Frequent]
  var count: Int { numbers.count }

  fileprivate init(_ column: SampleColumn, _ rows: [[UInt8]], _ table: TableDescriptor, place: Int) {
    var seen: [Int64: (row: Int, count: Int)] = [:]
    for row in column.numbers.indices where column.present.has(row) {
      seen[column.numbers[row], default: (row, 0)].count += 1
    }
    let decoder = RowDecoder(table.layout, columns: [place])
    let values = ValueBuffer(table.columns.count)
    let first = seen.values.filter { $0.count > Self.fewRows }.sorted { ($1.count, $0.row) < ($0.count, $1.row) }
    frequent = first.prefix(Self.mostFrequent).compactMap { found in
      Bytes.with(rows[found.row]) { bytes in
        guard unsafe (try? decoder.decodeUncut(bytes, into: values.base)) == true else { return nil }
        return Frequent(value: Datum(values[place]), share: Double(found.count) / Double(rows.count))
      }
    }
    (order, numbers) = (column.order, seen.keys.sorted())
  }

  /// How many of them another sample has, too.
  func count(sharedWith other: SampleValues) -> Int {
    var (count, next) = (0, 0)
    for number in numbers {
      while next < other.numbers.count, other.numbers[next] < number { next += 1 }
      if next < other.numbers.count, other.numbers[next] == number { count += 1 }
    }
    return count
  }
}

/// How much of one column the rows of a sample lack.
struct SampleCut {
  /// Of all rows.
  var fraction = 0.0
  /// On average, over all rows.
  var sizeBytes = 0.0
}

/// The columns of a sample that plans have asked for, by place; for all sessions. 8 KiB each, texts twice that, and 8 KiB
/// for their different values.
final class SampleColumns: Sendable {
  private let known = Mutex<[Int: SampleColumn]>([:])
  private let different = Mutex<[Int: SampleValues]>([:])
  private let computed = Mutex<[(key: TypedExpression, column: TableStatistics.Column?)]>([])
  private let cuts = Mutex<[Int: SampleCut]>([:])
  private let trends = Mutex<[SIMD2<Int>: Int]>([:])
  private let extremes = Mutex<[Int: ClosedRange<Int64>?]>([:])
  private let vectors = Mutex<[(call: TypedExpression, values: [Datum])]>([])

  /// What a call that `findsWords` gives for the first `count` rows: to compute that takes longer than most searches. Those of the
  /// last four calls are kept.
  ///
  /// - Parameter call: over the places of the columns.
  func words(_ call: TypedExpression, count: Int, _ compute: () -> [Datum]) -> [Datum] {
    if let known = vectors.withLock({ $0.first { $0.values.count >= count && $0.call.isSame(as: call) } }) {
      return known.values
    }
    let values = compute()
    vectors.withLock { $0 = $0.suffix(3) + [(call, values)] }
    return values
  }

  /// What the expression of an index has for values. Those of the last eight are kept.
  ///
  /// - Parameter key: over the places of the columns.
  func column(computedBy key: TypedExpression, _ compute: () -> TableStatistics.Column?) -> TableStatistics.Column? {
    if let known = computed.withLock({ $0.first { $0.key.isSame(as: key) } }) { return known.column }
    let column = compute()
    computed.withLock { $0 = $0.suffix(7) + [(key, column)] }
    return column
  }

  /// Nil of a type without an order.
  func values(_ place: Int, of table: TableDescriptor, _ rows: [[UInt8]]) -> SampleValues? {
    guard let order = ValueOrder(table.columns[place].type.id) else { return nil }
    if let values = different.withLock({ $0[place] }), values.order == order { return values }
    let values = SampleValues(column(place, of: table, order, rows), rows, table, place: place)
    different.withLock { $0[place] = values }
    return values
  }

  /// See `SampleColumn.trend`. Only of integers, dates and times.
  func trend(_ place: Int, along key: Int, of table: TableDescriptor, _ rows: [[UInt8]]) -> Int {
    guard let order = ValueOrder(table.columns[place].type.id), order.kind == .int,
      order == ValueOrder(table.columns[key].type.id)
    else { return 0 }
    if let trend = trends.withLock({ $0[SIMD2(place, key)] }) { return trend }
    let trend = column(place, of: table, order, rows).trend(along: column(key, of: table, order, rows))
    trends.withLock { $0[SIMD2(place, key)] = trend }
    return trend
  }

  /// The least and the greatest value. Only of integers, dates and times.
  func ends(_ place: Int, of table: TableDescriptor, _ order: ValueOrder, _ rows: [[UInt8]]) -> ClosedRange<Int64>? {
    if let ends = extremes.withLock({ $0[place] }) { return ends }
    let column = column(place, of: table, order, rows)
    let ends = column.end(of: column.present, isGreatest: false).flatMap { least in
      column.end(of: column.present, isGreatest: true).map { least...$0 }
    }
    extremes.withLock { $0[place] = .some(ends) }
    return ends
  }

  func cut(_ place: Int, of table: TableDescriptor, _ rows: [[UInt8]]) -> SampleCut {
    if let cut = cuts.withLock({ $0[place] }) { return cut }
    let (layout, count) = (table.layout, Double(max(rows.count, 1)))
    let sizes = rows.map { row in
      Bytes.with(row) { bytes in
        AbridgedRow.isAbridged(bytes) ? (try? AbridgedRow(bytes, layout: layout).cutSizeBytes(place, layout)) ?? 0 : 0
      }
    }
    let cut = SampleCut(fraction: Double(sizes.count { $0 > 0 }) / count, sizeBytes: Double(sizes.reduce(0, +)) / count)
    cuts.withLock { $0[place] = cut }
    return cut
  }

  func column(_ place: Int, of table: TableDescriptor, _ order: ValueOrder, _ rows: [[UInt8]]) -> SampleColumn {
    // A column may have got another type that is stored alike.
    if let column = known.withLock({ $0[place] }), column.order == order { return column }
    let column = SampleColumn(rows, table, place: place, order)
    known.withLock { $0[place] = column }
    return column
  }
}

/// They are made of the rows, and say nothing else.
extension SampleColumns: Hashable {
  static func == (_: SampleColumns, _: SampleColumns) -> Bool { true }
  func hash(into _: inout Hasher) {}
}
