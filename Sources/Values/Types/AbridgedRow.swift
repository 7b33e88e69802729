internal import Platform
package import Syntax

// A long row (RowCodec.swift) with stretches of its bytes cut out: what readers get who may do without its long columns.
//
//   size    field
//   …       the bytes that are left, with bit 6 of the first set
//   k       the row's key, under which the whole one is found
//   8 · c   the cuts, ascending: u32 start, u32 end, as offsets in the whole row
//   4       k
//   4       c
//
// Rows are abridged where nobody knows their tables, and do not say where their ends lie. But the last end is the number of bytes
// behind it, and ends ascend. Every place that looks so is taken for the ends, and the true one is among them. So:
//
// 1. Header, fixed section and ends are never cut, and lie where they do in the whole row.
// 2. A cut lies within one column. A column of fewer than `shortSizeBytes` is never cut.

/// A view of an abridged row.
@usableFromInline package struct AbridgedRow {
  /// Shorter rows stay whole.
  @inlinable package static var leastSizeBytes: Int { 2048 }
  package static let shortSizeBytes = 128
  /// Stretches from here on are always cut; shorter ones only while too much is left.
  private static let longSizeBytes = 1024
  @inlinable static var flag: UInt8 { 0x40 }

  private let row: RowView
  private let cuts: Bytes
  package let key: Bytes

  @inlinable @inline(__always) package static func isAbridged(_ bytes: Bytes) -> Bool {
    bytes.count > 0 && bytes[0] & flag != 0
  }

  package init(_ bytes: Bytes, layout: RowLayout) throws(SQLError) {
    let end = bytes.count - 8
    guard end > 0 else { throw RowView.damagedHeader(bytes) }
    let cutsStart = end - 8 * Int(bytes.load(end + 4, as: UInt32.self))
    let keyStart = cutsStart - Int(bytes.load(end, as: UInt32.self))
    guard keyStart > 0 else { throw RowView.damagedHeader(bytes) }
    row = try RowView(bytes[0..<keyStart], layout: layout, flag: Self.flag)
    (key, cuts) = (bytes[keyStart..<cutsStart], bytes[cutsStart..<end])
  }

  /// Column `index`; nil where it is cut, and so not null.
  @inline(__always) package func value(_ index: Int, _ layout: RowLayout) throws(SQLError) -> Value? {
    let column = layout.columns[index]
    guard column.isVariable, index < row.stored, !row.isNull(index) else { return try row.value(index, layout) }
    let (start, end) = row.bounds(Int(column.place))
    var removed = 0
    for place in stride(from: 0, to: cuts.count, by: 8) {
      let (from, to) = (Int(cuts.load(place, as: UInt32.self)), Int(cuts.load(place + 4, as: UInt32.self)))
      if from >= end { break }
      if to > start { return nil }
      removed += to - from
    }
    guard removed <= start, start <= end, end - removed <= row.bytes.count else { throw RowView.damagedEnds(index) }
    let bytes = row.bytes[start - removed..<end - removed]
    return column.storage == .numeric ? try NumericCodec.unpack(bytes) : Value(bytes)
  }

  /// The size of column `index` in the whole row, where it is cut; else 0.
  package func cutSizeBytes(_ index: Int, _ layout: RowLayout) throws(SQLError) -> Int {
    guard try value(index, layout) == nil else { return 0 }
    let (start, end) = row.bounds(Int(layout.columns[index].place))
    return max(1, end - start)
  }

  /// Writes columns to `output`, each at its own place, as `RowDecoder` does. False if any is cut: that one is empty.
  ///
  /// - Parameter measured: the columns of which nothing but the size counts. Where one is cut, as many zeros stand for it.
  @unsafe package func decode(
    _ columns: [Int], _ layout: RowLayout, measured: [Int] = [], into output: UnsafeMutablePointer<Value>
  ) throws(SQLError) -> Bool {
    var hasAll = true
    for column in columns {
      var found = try value(column, layout)
      if found == nil, measured.contains(column), case let size = try cutSizeBytes(column, layout) {
        found = unsafe LargeMemory.zeros(size).map { unsafe Value(Bytes(start: $0, count: size)) }
      }
      if found == nil { hasAll = false }
      unsafe output[column] = found ?? Value(key[0..<0])
    }
    return hasAll
  }

  // MARK: Abridging

  /// Nil for what is no row, is short, or would keep more than a quarter of its bytes.
  package static func make(of row: Bytes, key: Bytes) -> [UInt8]? {
    guard row.count >= leastSizeBytes, row[0] & 0xcf == 1 else { return nil }
    let bounds = possibleBounds(row)
    var cuts: [Range<Int>] = []
    var left = row.count
    for stretch in zip(bounds, bounds.dropFirst()).map({ $0..<$1 }).sorted(by: { $0.count > $1.count }) {
      guard stretch.count >= (left > min(leastSizeBytes, row.count / 5) ? shortSizeBytes : longSizeBytes) else { break }
      cuts.append(stretch)
      left -= stretch.count
    }
    guard left <= row.count / 4 else { return nil }
    cuts.sort { $0.lowerBound < $1.lowerBound }
    var result = ByteBuffer(capacity: left + key.count + 8 * cuts.count + 8)
    result.append(row[0] | flag)
    var start = 1
    for cut in cuts {
      result.append(row[start..<cut.lowerBound])
      start = cut.upperBound
    }
    result.append(row.dropFirst(start))
    result.append(key)
    for cut in cuts {
      result.append(little: UInt32(cut.lowerBound))
      result.append(little: UInt32(cut.upperBound))
    }
    result.append(little: UInt32(key.count))
    result.append(little: UInt32(cuts.count))
    return result.bytes.array
  }

  /// Where variable columns may begin or end, ascending, behind all that may be their ends.
  private static func possibleBounds(_ row: Bytes) -> [Int] {
    let (count, width) = (Int(row.load(1, as: UInt16.self)), row[0] & 0x20 != 0 ? 4 : 2)
    let fixed = 3 + (row[0] & 0x10 != 0 ? (count + 7) / 8 : 0)
    // No column takes more than 16 bytes before the data (`StorageClass.fixed16`). A row within that size may have no ends at all.
    let latest = fixed + 16 * count
    guard count > 0, latest < row.count else { return [] }
    func end(before place: Int) -> Int {
      width == 4 ? Int(row.load(place - 4, as: UInt32.self)) : Int(row.load(place - 2, as: UInt16.self))
    }
    let starts = (fixed + width...latest).filter { end(before: $0) == row.count - $0 }
    // Chance makes a second one in few rows; many are made on purpose, and would take long.
    guard let last = starts.last, starts.count <= 4 else { return [] }
    var bounds = [last]
    for data in starts {
      var (place, later) = (data, Int.max)
      while place >= fixed + width, case let end = end(before: place), end <= later, data + end > last {
        bounds.append(data + end)
        (place, later) = (place - width, end)
      }
    }
    return bounds.sorted()
  }
}

extension RowDecoder {
  /// `decode` for a row that may be abridged; see `AbridgedRow.decode`.
  @unsafe @inlinable package func decodeUncut(_ bytes: Bytes, into output: UnsafeMutablePointer<Value>) throws(SQLError)
    -> Bool
  {
    if AbridgedRow.isAbridged(bytes) { return unsafe try decodeAbridged(bytes, into: output) }
    unsafe try decode(bytes, into: output)
    return true
  }

  @unsafe @usableFromInline func decodeAbridged(_ bytes: Bytes, into output: UnsafeMutablePointer<Value>)
    throws(SQLError) -> Bool
  {
    unsafe try AbridgedRow(bytes, layout: layout).decode(columns, layout, into: output)
  }
}
