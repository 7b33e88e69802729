internal import Encoding
internal import Storage
package import Values

// Which partition takes a row, and which can hold rows that satisfy a condition.
//
// Bounds are kept as the bytes that an index over the partition key would have for them (KeyCodec), so that finding a row's
// partition is a search among byte strings, and what a condition leaves of the partitions is what the key intervals of a
// scan of that index would meet:
//
//   FROM (1, MINVALUE) TO (5, MAXVALUE)     from enc(1) 00 to before enc(5) FF
//   IN (1, 2, NULL)                         enc(1), enc(2), enc(null)
//
// 00 is below and FF above every byte with which a column begins.
//
// By hash, the values' hashes are combined as PostgreSQL does, so that the same row is in the same partition there.

/// The partitions of one table. O(log n) to find one, but for hashes with moduli beyond 65536: O(n).
package struct PartitionMap: Sendable {
  /// In the order of their bounds, DEFAULT last.
  package let partitions: [ObjectID]
  let strategy: PartitionKey.Strategy
  let columns: [KeyColumn]
  /// The place of the DEFAULT partition.
  let fallback: Int?
  /// By range: where each partition begins and ends, by place.
  private var ranges: [(lower: [UInt8], upper: [UInt8])] = []
  /// By list: the values in order, with the place of who takes them.
  private var points: [(key: [UInt8], place: Int)] = []
  /// By hash.
  private var remainders: [(modulus: UInt64, remainder: UInt64)] = []
  /// By hash: the place for each remainder of the greatest modulus, or -1.
  private var table: [Int32] = []

  package init(_ key: PartitionKey, _ children: [(id: ObjectID, bound: PartitionBound)]) {
    strategy = key.strategy
    let columns = key.parts.map(\.keyColumn)
    self.columns = columns
    let others = children.filter { $0.bound != .fallback }
    var order: [ObjectID] = []
    switch key.strategy {
    case .range:
      let sorted = others.map { child -> (id: ObjectID, lower: [UInt8], upper: [UInt8]) in
        guard case .range(let from, let to) = child.bound else { return (child.id, [], []) }
        return (child.id, Self.encode(from, columns), Self.encode(to, columns))
      }.sorted { $0.lower.lexicographicallyPrecedes($1.lower) }
      order = sorted.map(\.id)
      ranges = sorted.map { ($0.lower, $0.upper) }
    case .list:
      let sorted = others.map { child -> (id: ObjectID, keys: [[UInt8]]) in
        guard case .list(let values) = child.bound else { return (child.id, []) }
        let keys = values.map { Self.encode([.value($0)], columns) }
        return (child.id, keys.sorted { $0.lexicographicallyPrecedes($1) })
      }.sorted { ($0.keys.first ?? []).lexicographicallyPrecedes($1.keys.first ?? []) }
      order = sorted.map(\.id)
      points = sorted.enumerated().flatMap { place, child in child.keys.map { (key: $0, place: place) } }
        .sorted { $0.key.lexicographicallyPrecedes($1.key) }
    case .hash:
      let sorted = others.map { child -> (id: ObjectID, modulus: Int, remainder: Int) in
        guard case .hash(let modulus, let remainder) = child.bound else { return (child.id, 1, 0) }
        return (child.id, modulus, remainder)
      }.sorted { ($0.modulus, $0.remainder) < ($1.modulus, $1.remainder) }
      order = sorted.map(\.id)
      let all = sorted.map { (modulus: UInt64($0.modulus), remainder: UInt64($0.remainder)) }
      if let greatest = all.last?.modulus, greatest <= 1 << 16 {
        table = Array(repeating: -1, count: Int(greatest))
        for (place, own) in sorted.enumerated() {
          for hash in stride(from: own.remainder, to: table.count, by: own.modulus) { table[hash] = Int32(place) }
        }
      }
      remainders = all
    }
    let rest = children.first { $0.bound == .fallback }
    fallback = rest == nil ? nil : order.count
    partitions = order + (rest.map { [$0.id] } ?? [])
  }

  /// The bytes of a bound: MINVALUE and MAXVALUE end it.
  static func encode(_ edges: [PartitionBound.Edge], _ columns: [KeyColumn]) -> [UInt8] {
    let arena = Arena(initialBytes: 64)
    defer { withExtendedLifetime(arena) {} }
    var buffer = ByteBuffer(capacity: 64)
    for (edge, column) in zip(edges, columns) {
      switch edge {
      case .minimum:
        buffer.append(0 as UInt8)
        return buffer.array
      case .maximum:
        buffer.append(KeyCodec.afterAll)
        return buffer.array
      case .value(let datum): KeyCodec.append(datum.value(in: arena), column, to: &buffer)
      }
    }
    return buffer.array
  }

  // MARK: Rows

  /// The place of the partition that takes a row, by the encoding of its key.
  func place(of key: Bytes, hasNull: Bool) -> Int? {
    if strategy == .list {
      let found = firstIndex(points.count) { Self.compare(points[$0].key, key) >= 0 }
      guard found < points.count, Self.compare(points[found].key, key) == 0 else { return fallback }
      return points[found].place
    }
    if hasNull { return fallback }
    let next = firstIndex(ranges.count) { Self.compare(ranges[$0].lower, key) > 0 }
    guard next > 0, Self.compare(ranges[next - 1].upper, key) > 0 else { return fallback }
    return next - 1
  }

  /// The same by the hash of its key.
  func place(ofHash hash: UInt64) -> Int? {
    guard table.isEmpty else {
      let place = table[Int(hash % UInt64(table.count))]
      return place < 0 ? nil : Int(place)
    }
    return remainders.firstIndex { hash % $0.modulus == $0.remainder }
  }

  /// Adds the hash of a column's value to the row's; nulls do not count.
  static func combine(_ hash: UInt64, _ value: Value, _ type: TypeID) -> UInt64 {
    guard !value.isNull, let own = StableHash.value(value, type, seed: 0x7A5B_2236_7996_DCFD) else { return hash }
    return hash ^ (own &+ 0x49a0_f4dd_15e5_a8e3 &+ (hash << 54) &+ (hash >> 7))
  }

  /// The first index below `count` for which `isBehind` holds, as it does for all after it.
  private func firstIndex(_ count: Int, _ isBehind: (Int) -> Bool) -> Int {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if isBehind(middle) { high = middle } else { low = middle + 1 }
    }
    return low
  }

  private static func compare(_ bound: [UInt8], _ key: Bytes) -> Int {
    for index in 0..<min(bound.count, key.count) where bound[index] != key[index] {
      return bound[index] < key[index] ? -1 : 1
    }
    return bound.count - key.count
  }

  // MARK: Conditions

  /// The places of the partitions that may hold rows within `intervals`, which are of keys without a prefix. Not for hashes.
  func places(meeting intervals: [(lower: [UInt8], upper: [UInt8])]) -> Set<Int> {
    var found: Set<Int> = []
    var isCovered = true
    for interval in intervals {
      if strategy == .list {
        let first = firstIndex(points.count) { !points[$0].key.lexicographicallyPrecedes(interval.lower) }
        let own = points[first...].prefix { $0.key.lexicographicallyPrecedes(interval.upper) }
        found.formUnion(own.map(\.place))
        // One value is taken by one partition; there may always be others between two.
        if !(own.count == 1 && interval.upper == interval.lower + [KeyCodec.afterAll]) { isCovered = false }
        continue
      }
      var reached = interval.lower
      let first = firstIndex(ranges.count) { interval.lower.lexicographicallyPrecedes(ranges[$0].upper) }
      for place in first..<ranges.count {
        let range = ranges[place]
        guard range.lower.lexicographicallyPrecedes(interval.upper) else { break }
        found.insert(place)
        if !reached.lexicographicallyPrecedes(range.lower) { reached = range.upper }
      }
      if reached.lexicographicallyPrecedes(interval.upper) { isCovered = false }
    }
    if !isCovered, let fallback { found.insert(fallback) }
    return found
  }

  /// The partition that takes rows which one with `bound` would take as well.
  func overlapping(_ bound: PartitionBound) -> ObjectID? {
    let place: Int?
    switch bound {
    case .range(let from, let to):
      let (lower, upper) = (Self.encode(from, columns), Self.encode(to, columns))
      place = ranges.firstIndex {
        $0.lower.lexicographicallyPrecedes(upper) && lower.lexicographicallyPrecedes($0.upper)
      }
    case .list(let values):
      let keys = Set(values.map { Self.encode([.value($0)], columns) })
      place = points.first { keys.contains($0.key) }?.place
    case .hash(let modulus, let remainder):
      place = remainders.firstIndex {
        let common = min($0.modulus, UInt64(modulus))
        return $0.remainder % common == UInt64(remainder) % common
      }
    case .fallback: place = fallback
    }
    return place.map { partitions[$0] }
  }

  /// The moduli of the partitions by hash, in order.
  var moduli: [(modulus: Int, partition: ObjectID)] {
    zip(remainders, partitions).map { (Int($0.modulus), $1) }
  }
}
