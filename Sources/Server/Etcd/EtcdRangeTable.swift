/// Who is concerned with ranges of keys, by the bytes that all keys of a range begin with. Most ranges are prefixes, of few lengths.
struct EtcdRangeTable<Item: AnyObject> {
  private var byStem: [ArraySlice<UInt8>: [ObjectIdentifier: Item]] = [:]
  /// How many stems have each length.
  private var lengths: [Int: Int] = [:]

  var isEmpty: Bool { byStem.isEmpty }
  var all: [Item] { byStem.values.flatMap { $0.values } }

  mutating func add(_ item: Item, for range: EtcdRange) {
    let stem = range.stem
    if byStem[stem] == nil { lengths[stem.count, default: 0] += 1 }
    byStem[stem, default: [:]][ObjectIdentifier(item)] = item
  }

  mutating func remove(_ item: Item, for range: EtcdRange) {
    let stem = range.stem
    byStem[stem]?[ObjectIdentifier(item)] = nil
    guard byStem[stem]?.isEmpty == true else { return }
    byStem[stem] = nil
    lengths[stem.count] = lengths[stem.count].flatMap { $0 > 1 ? $0 - 1 : nil }
  }

  /// Once for each range that may have a key of the events.
  func forEach(near events: ArraySlice<EtcdEvent>, _ body: (Item) -> Void) {
    var seen: Set<ArraySlice<UInt8>> = []
    for length in lengths.keys {
      for event in events where event.key.count >= length {
        let stem = event.key[..<length]
        if let items = byStem[stem], seen.insert(stem).inserted { items.values.forEach(body) }
      }
    }
  }
}

extension EtcdRange {
  fileprivate var stem: ArraySlice<UInt8> {
    if end == EtcdRange(prefix: first).end { return first[...] }
    return first.prefix(zip(first, end ?? []).prefix { $0 == $1 }.count)
  }
}
