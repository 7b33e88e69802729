internal import Encoding
internal import Platform
internal import Syntax
internal import Values

// Rows in the order of some keys.
//
// A row is sorted as an entry with the first eight bytes of one or two keys, as numbers in the order of the values
// (`KeyOrder.prefix`). Many entries are put in the order of these numbers byte by byte, from the last (a radix sort): each is
// looked at once for every byte in which some differ, instead of being compared with others time and again. Then only those
// whose numbers are equal are compared as the rows that they are.

/// The numbers by which rows are sorted.
struct RowOrder {
  private struct Entry {
    var prefix: UInt64
    var second: UInt64
    var row: Int32

    /// Or has the same numbers.
    func precedes(_ other: Entry) -> Bool { prefix != other.prefix ? prefix < other.prefix : second <= other.second }
  }
  private var entries: [Entry] = []
  /// For fewer a comparison is quicker than its preparation.
  private static let leastCount = 128

  /// The rows of `store` in the order of some columns; equal ones stay in the order in which they came.
  static func sorted(
    _ store: RowStore, by orders: [KeyOrder], columns: [Int], _ compare: (Int, Int) -> Int
  ) throws(SQLError) -> [Int32] {
    // The second key's prefix decides where the first is one value for many rows: most ties need no look at the rows.
    let hasSecond = orders.count > 1 && orders[0].hasWholePrefix
    var order = RowOrder()
    order.entries.reserveCapacity(store.count)
    for row in 0..<store.count {
      order.entries.append(
        Entry(
          prefix: orders.isEmpty ? 0 : orders[0].prefix(store.value(row, columns[0])),
          second: hasSecond ? orders[1].prefix(store.value(row, columns[1])) : 0, row: Int32(truncatingIfNeeded: row)))
    }
    return try order.rows(isDecided: orders.count <= 2 && orders.allSatisfy(\.hasWholePrefix), compare)
  }

  /// The places of keys in their order.
  static func sorted(keys: [Bytes]) throws(SQLError) -> [Int32] {
    guard let first = keys.first else { return [] }
    // What all begin with decides nothing.
    var common = first.count
    for key in keys {
      common = (0..<min(common, key.count)).first { key[$0] != first[$0] } ?? min(common, key.count)
    }
    func number(_ key: Bytes, _ start: Int) -> UInt64 {
      unsafe keyHead(key.buffer, after: start)
    }
    var order = RowOrder()
    order.entries.reserveCapacity(keys.count)
    for (row, key) in keys.enumerated() {
      order.entries.append(
        Entry(prefix: number(key, common), second: number(key, common + 8), row: Int32(truncatingIfNeeded: row)))
    }
    let isDecided = keys.allSatisfy { $0.count == keys[0].count && $0.count <= common + 16 }
    // Through a pointer, or each comparison would count references to the array.
    return unsafe try keys.withUnsafeBufferPointer { (keys) throws(SQLError) in
      try order.rows(isDecided: isDecided) { unsafe keys[$0].compare(keys[$1]) }
    }
  }

  /// The rows in order; `compare` decides between those whose numbers are equal, then the number of the row.
  ///
  /// - Parameter isDecided: whether rows are equal if their numbers are, but for those next to the nulls'.
  private mutating func rows(isDecided: Bool, _ compare: (Int, Int) -> Int) throws(SQLError) -> [Int32] {
    func isBefore(_ a: Entry, _ b: Entry) -> Bool {
      if a.prefix != b.prefix { return a.prefix < b.prefix }
      if a.second != b.second, !a.prefix.isNextToNulls { return a.second < b.second }
      let result = compare(Int(a.row), Int(b.row))
      return result == 0 ? a.row < b.row : result < 0
    }
    if entries.count < RowOrder.leastCount {
      try entries.sortUnlessStopped(isBefore)
    } else if entries.indices.dropFirst().allSatisfy({ entries[$0 - 1].precedes(entries[$0]) }) {
      try sortEqual(isDecided: isDecided, isBefore)
    } else {
      var meter = StopMeter()
      var other = entries
      try RowOrder.arrange(&entries, &other, &meter) { $0.second }
      try RowOrder.arrange(&entries, &other, &meter) { $0.prefix }
      try sortEqual(isDecided: isDecided, isBefore)
    }
    return entries.map(\.row)
  }

  /// Orders the entries by a number, and leaves those as they are for which it is the same.
  @inline(__always)
  private static func arrange(
    _ entries: inout [Entry], _ other: inout [Entry], _ meter: inout StopMeter, by number: (Entry) -> UInt64
  ) throws(SQLError) {
    let first = number(entries[0])
    var differing: UInt64 = 0
    for entry in entries { differing |= number(entry) ^ first }
    var places = [Int](repeating: 0, count: 256)
    for shift in stride(from: UInt64(0), to: 64, by: 8) where differing >> shift & 0xff != 0 {
      try meter.spend(entries.count)
      for index in places.indices { places[index] = 0 }
      for entry in entries { places[Int(number(entry) >> shift & 0xff)] += 1 }
      var place = 0
      for index in places.indices { (places[index], place) = (place, place + places[index]) }
      for entry in entries {
        let byte = Int(number(entry) >> shift & 0xff)
        other[places[byte]] = entry
        places[byte] += 1
      }
      swap(&entries, &other)
    }
  }

  /// Compares what lies side by side because its numbers are equal.
  private mutating func sortEqual(isDecided: Bool, _ isBefore: (Entry, Entry) -> Bool) throws(SQLError) {
    var start = 0
    while start < entries.count {
      let first = entries[start]
      let isSure = !first.prefix.isNextToNulls
      var end = start + 1
      while end < entries.count, entries[end].prefix == first.prefix, !isSure || entries[end].second == first.second {
        end += 1
      }
      if end - start > 1, !(isDecided && isSure && !first.second.isNextToNulls) {
        var equal = Array(entries[start..<end])
        try equal.sortUnlessStopped(isBefore)
        entries.replaceSubrange(start..<end, with: equal)
      }
      start = end
    }
  }
}

extension UInt64 {
  /// Whether several values may have this prefix, which is the nearest to that of null.
  fileprivate var isNextToNulls: Bool { self == 1 || self == .max - 1 }
}
