internal import Encoding
internal import Platform
internal import Syntax
internal import Values

// Rows in the order of some keys, with hardly any comparison of rows.
//
// Each row stands for a word: a number in the order of its first key (KeyOrder.swift). Words are distributed by their highest bits
// that differ, and each bucket likewise (a radix sort). Rows whose words are equal get new ones, and are sorted among themselves:
//
//   the word was all of the value          words of the next key
//   it was seven bytes of a text           words of the bytes behind what those texts have in common
//   it tells no more (jsonb, arrays, …)    none: the rows are compared
//
// Every step leaves equal rows in the order in which they came.

/// One sort. It borrows the rows, and owns its entries.
@safe struct RowOrder: ~Copyable {
  private struct Entry {
    var word: UInt64 = 0
    var row: Int32
    var rest = KeyOrder.Rest.nothing
  }
  /// So few words are sorted by insertion.
  private static let fewCount = 24
  private static let mostBits = 11
  /// After so many words rows are compared: that bounds the stack, and the passes over texts that part one by one.
  private static let mostWords = 24

  private let values: UnsafePointer<Value>
  private let width: Int
  private let orders: [KeyOrder]
  private let columns: [Int]
  private let entries: UnsafeMutablePointer<Entry>
  /// Where entries are distributed to, and where each bucket goes on there.
  private let spare: UnsafeMutablePointer<Entry>
  private let places: UnsafeMutablePointer<Int32>
  private var meter = StopMeter()

  /// The rows of `store` in the order of some columns.
  static func sorted(_ store: RowStore, by orders: [KeyOrder], columns: [Int]) throws(SQLError) -> [Int32] {
    defer { withExtendedLifetime(store) {} }
    var order = unsafe RowOrder(store.values, count: store.count, width: store.width, orders, columns)
    return try order.rows(store.count)
  }

  /// The places of keys in their order.
  static func sorted(keys: some Collection<Bytes>) throws(SQLError) -> [Int32] {
    let values = ValueBuffer(keys.count)
    defer { withExtendedLifetime(values) {} }
    for (place, key) in keys.enumerated() { values[place] = Value(key) }
    var order = unsafe RowOrder(
      values.pointer, count: values.count, width: 1, [.ofBytes], [0])
    return try order.rows(values.count)
  }

  @unsafe private init(_ values: UnsafePointer<Value>, count: Int, width: Int, _ orders: [KeyOrder], _ columns: [Int]) {
    precondition(orders.count == columns.count && columns.allSatisfy { $0 < width })
    unsafe self.values = values
    self.width = width
    self.orders = orders
    self.columns = columns
    let (sizeBytes, buckets) = (2 * count * MemoryLayout<Entry>.stride, min(2 * count, 1 << Self.mostBits))
    let memory = UnsafeMutableRawPointer.allocate(byteCount: sizeBytes + 4 * buckets, alignment: 16)
    let first = unsafe memory.bindMemory(to: Entry.self, capacity: 2 * count)
    unsafe entries = first
    unsafe spare = first + count
    unsafe places = (memory + sizeBytes).bindMemory(to: Int32.self, capacity: buckets)
  }

  deinit { unsafe UnsafeMutableRawPointer(entries).deallocate() }

  private mutating func rows(_ count: Int) throws(SQLError) -> [Int32] {
    for row in 0..<count { unsafe entries[row] = Entry(row: Int32(truncatingIfNeeded: row)) }
    if count > 1 { try sort(0..<count, key: 0, equalBytes: 0, words: 0) }
    let entries = unsafe entries
    return (0..<count).map { unsafe entries[$0].row }
  }

  @inline(__always)
  private func value(_ entry: Entry, _ column: Int) -> Value { unsafe values[Int(entry.row) &* width &+ column] }

  /// Sorts rows that are equal in the keys before `key`, and in some bytes of that.
  private mutating func sort(_ range: Range<Int>, key: Int, equalBytes: Int, words: Int) throws(SQLError) {
    guard key < orders.count else { return }
    guard words < Self.mostWords else { return try compare(range, from: key) }
    try meter.spend(8 * range.count)
    let (order, column) = (orders[key], columns[key])
    let skipped = order.isOfBytes ? try commonBytes(range, order, column, from: equalBytes) : 0
    for place in range {
      let entry = unsafe entries[place]
      let (word, rest) = order.word(value(entry, column), after: skipped)
      unsafe entries[place] = Entry(word: word, row: entry.row, rest: rest)
    }
    try arrange(range)
    var start = range.lowerBound
    while start < range.upperBound {
      var (end, rest) = unsafe (start + 1, entries[start].rest)
      while end < range.upperBound, unsafe entries[end].word == entries[start].word {
        if unsafe entries[end].rest == .unknown { rest = .unknown }
        end += 1
      }
      if end - start > 1 {
        switch rest {
        case .nothing: try sort(start..<end, key: key + 1, equalBytes: 0, words: words + 1)
        case .bytes: try sort(start..<end, key: key, equalBytes: skipped + KeyOrder.wordBytes, words: words + 1)
        case .unknown: try compare(start..<end, from: key)
        }
      }
      start = end
    }
  }

  /// How many bytes all values begin with that are not null.
  private mutating func commonBytes(_ range: Range<Int>, _ order: KeyOrder, _ column: Int, from known: Int)
    throws(SQLError) -> Int
  {
    var (sample, head, commonCount) = (nil as Bytes?, 0 as UInt64, known)
    for place in range {
      guard case let own = unsafe value(entries[place], column), !own.isNull else { continue }
      let bytes = order.bytes(own)
      let word = unsafe keyHead(bytes.buffer, after: known)
      guard let first = sample else {
        (sample, head, commonCount) = (bytes, word, bytes.count)
        continue
      }
      // Soon little is left, and most values have it.
      if commonCount <= min(bytes.count, known &+ (word ^ head).leadingZeroBitCount >> 3) { continue }
      let most = min(commonCount, bytes.count)
      var count = unsafe first.start == bytes.start ? most : known
      while count &+ 8 <= most, first.load(count, as: UInt64.self) == bytes.load(count, as: UInt64.self) { count &+= 8 }
      while count < most, first[count] == bytes[count] { count &+= 1 }
      guard count > known else { return known }
      try meter.spend(count / 8)
      commonCount = count
    }
    return commonCount
  }

  // MARK: By words

  private mutating func arrange(_ range: Range<Int>) throws(SQLError) {
    guard range.count > Self.fewCount else { return insert(range) }
    try meter.spend(range.count)
    let (entries, spare, places) = unsafe (entries, spare, places)
    var (least, greatest, fall): (UInt64, UInt64, UInt64) = (.max, 0, 0)
    for place in range {
      let word = unsafe entries[place].word
      (least, greatest) = (min(least, word), max(greatest, word))
      fall |= greatest ^ word
    }
    guard fall != 0 else { return }
    // Up to two buckets for each entry.
    let bits = min(Self.mostBits, Int.bitWidth - range.count.leadingZeroBitCount)
    let (shift, base) = (UInt64(max(0, UInt64.bitWidth - (greatest - least).leadingZeroBitCount - bits)), least)
    func bucket(_ word: UInt64) -> Int { Int(truncatingIfNeeded: (word &- base) &>> shift) }
    unsafe places.initialize(repeating: 0, count: bucket(greatest) + 1)
    for place in range { unsafe places[bucket(entries[place].word)] &+= 1 }
    var next: Int32 = 0
    for number in 0...bucket(greatest) { next &+= unsafe exchange(&places[number], with: next) }
    for place in range {
      let own = unsafe places + bucket(entries[place].word)
      unsafe spare[Int(own.pointee)] = entries[place]
      unsafe own.pointee &+= 1
    }
    unsafe (entries + range.lowerBound).update(from: spare, count: range.count)
    var start = range.lowerBound
    while shift > 0, start < range.upperBound {
      var end = start + 1
      while end < range.upperBound, unsafe bucket(entries[end].word) == bucket(entries[start].word) { end += 1 }
      if end - start > 1 { try arrange(start..<end) }
      start = end
    }
  }

  private func insert(_ range: Range<Int>) {
    for next in range.dropFirst() {
      let entry = unsafe entries[next]
      var place = next
      while place > range.lowerBound, unsafe entries[place &- 1].word > entry.word {
        unsafe entries[place] = entries[place &- 1]
        place &-= 1
      }
      unsafe entries[place] = entry
    }
  }

  // MARK: By values

  private func compare(_ range: Range<Int>, from first: Int) throws(SQLError) {
    var some = unsafe Array(UnsafeBufferPointer(start: entries + range.lowerBound, count: range.count))
    try some.sortUnlessStopped { a, b in
      for key in first..<orders.count {
        let result = orders[key].compare(value(a, columns[key]), value(b, columns[key]))
        if result != 0 { return result < 0 }
      }
      return a.row < b.row
    }
    unsafe (entries + range.lowerBound).update(from: some, count: range.count)
  }
}
