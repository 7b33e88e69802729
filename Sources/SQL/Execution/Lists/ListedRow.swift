internal import Encoding
internal import Syntax
internal import Values

/// A bit for each condition of a scan that lists may prove, set where it has to be tested on the row.
typealias Doubts = UInt8

/// A row as lists have it: its key, without what all keys of the table begin with. Up to eight bytes are a number and nothing else.
struct ListedRow {
  let head: UInt64
  /// All of a longer key, in somebody's arena.
  let long: Bytes
  /// How many bytes of the head are the key's.
  private let headCount: UInt8
  var doubts: Doubts = 0

  @inline(__always)
  init(_ key: Bytes, after skip: Int, _ arena: Arena) {
    let count = key.count &- skip
    head = unsafe keyHead(key.buffer, after: skip)
    long = count > 8 ? arena.copy(key.dropFirst(skip)) : key.prefix(0)
    headCount = UInt8(truncatingIfNeeded: min(count, 8))
  }

  /// Negative, zero or positive. No key of a table is the beginning of another, so the zeros behind a short one decide nothing.
  @inline(__always)
  func compare(_ other: ListedRow) -> Int {
    if head != other.head { return head < other.head ? -1 : 1 }
    return long.count == 0 ? 0 : unsafe compareKeys(long.buffer, other.long.buffer)
  }

  @inline(__always)
  func append(to key: inout ByteBuffer) {
    guard long.count == 0 else { return key.append(long) }
    key.append(big: head)
    key.truncate(to: key.count &- 8 &+ Int(headCount))
  }

  /// Its high bits are the good ones.
  @inline(__always)
  fileprivate var hash: UInt64 {
    long.count == 0 ? (head ^ head >> 32) &* 0x9e37_79b9_7f4a_7c15 : unsafe xxh3(long.buffer)
  }
}

extension [ListedRow] {
  /// Those that are there `least` times or more, in order. What one of a row's entries proves is proven.
  func ordered(least: Int = 1) throws(SQLError) -> [ListedRow] {
    let rows = least > 1 ? frequent(least: least) : self
    let order = try rows.order()
    var result: [ListedRow] = []
    result.reserveCapacity(rows.count / least)
    var start = 0
    while start < order.count {
      var (row, end) = (rows[Int(order[start])], start + 1)
      while end < order.count, case let next = rows[Int(order[end])], row.compare(next) == 0 {
        row.doubts &= next.doubts
        end += 1
      }
      if end - start >= least { result.append(row) }
      start = end
    }
    return result
  }

  /// The same of two lists that are in order.
  func merged(with other: ArraySlice<ListedRow>) -> [ListedRow] {
    var result: [ListedRow] = []
    result.reserveCapacity(count + other.count)
    var (own, others) = (0, other.startIndex)
    while own < count, others < other.endIndex {
      let order = self[own].compare(other[others])
      var row = order <= 0 ? self[own] : other[others]
      if order == 0 { row.doubts &= other[others].doubts }
      result.append(row)
      if order <= 0 { own &+= 1 }
      if order >= 0 { others &+= 1 }
    }
    result += self[own...]
    result += other[others...]
    return result
  }

  private func order() throws(SQLError) -> [Int32] {
    var heads = ByteBuffer(capacity: 8 * count)
    for row in self { heads.append(big: row.head) }
    let bytes = heads.bytes
    let order = try RowOrder.sorted(
      keys: indices.lazy.map { self[$0].long.count == 0 ? bytes[8 * $0..<8 * $0 + 8] : self[$0].long })
    _ = consume heads
    return order
  }

  /// Leaves out most of those that are there fewer than `least` times, by counting their hashes: few need be sorted then.
  private func frequent(least: Int) -> [ListedRow] {
    let shift = UInt64((4 * count + 1).leadingZeroBitCount)
    var counts = [UInt8](repeating: 0, count: 1 << (64 - shift))
    for row in self {
      let bucket = Int(truncatingIfNeeded: row.hash &>> shift)
      if counts[bucket] < .max { counts[bucket] &+= 1 }
    }
    let least = UInt8(clamping: least)
    return filter { counts[Int(truncatingIfNeeded: $0.hash &>> shift)] >= least }
  }
}

/// An interval of a table's keys, without the table's prefix.
struct Stretch: Equatable {
  var lower: [UInt8] = []
  var upper: [UInt8] = [KeyCodec.afterAll]
  /// It is read from its upper end.
  var isReverse = false
  /// Whether what is read of lists in it counts as read.
  var isRemembered = true

  var isEmpty: Bool { !lower.lexicographicallyPrecedes(upper) }

  /// Makes a key the last one that is read.
  mutating func end(with key: [UInt8]) { if isReverse { lower = key } else { upper = key + [0] } }

  /// Leaves out a stretch that it begins with.
  mutating func pass(_ done: Stretch) { if isReverse { upper = done.lower } else { lower = done.upper } }
}
