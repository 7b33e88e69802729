/// Watches by what they watch: an event is shown to those of its key, and to those of ranges.
struct EtcdWatchTable {
  private(set) var all: [ObjectIdentifier: EtcdWatch] = [:]
  private var ofRanges = EtcdRangeTable<EtcdWatch>()
  private var ofKeys: [[UInt8]: [ObjectIdentifier: EtcdWatch]] = [:]
  private(set) var countWithPrevious = 0

  mutating func add(_ watch: EtcdWatch) {
    let id = ObjectIdentifier(watch)
    guard all.updateValue(watch, forKey: id) == nil else { return }
    if watch.wantsPrevious { countWithPrevious += 1 }
    if let key = watch.range.onlyKey {
      ofKeys[key, default: [:]][id] = watch
    } else {
      ofRanges.add(watch, for: watch.range)
    }
  }

  mutating func remove(_ watch: EtcdWatch) {
    let id = ObjectIdentifier(watch)
    guard all.removeValue(forKey: id) != nil else { return }
    if watch.wantsPrevious { countWithPrevious -= 1 }
    guard let key = watch.range.onlyKey else { return ofRanges.remove(watch, for: watch.range) }
    ofKeys[key]?[id] = nil
    if ofKeys[key]?.isEmpty == true { ofKeys[key] = nil }
  }

  mutating func removeAll(of watcher: EtcdWatcher) -> [EtcdWatch] {
    let watches = all.values.filter { $0.watcher.id == watcher.id }
    for watch in watches { remove(watch) }
    return watches
  }

  /// Tells the news, and returns those who are congested: not all of their watches have heard it.
  func take(_ news: EtcdNews) -> [EtcdWatcher] {
    var congested: [ObjectIdentifier: EtcdWatcher] = [:]
    ofRanges.forEach(near: news.events) { if !$0.take(news) { congested[$0.watcher.id] = $0.watcher } }
    // By the places of their keys, which are hashed once; most keys have no watch of their own.
    var rest = news.events.indices.compactMap { event in
      ofKeys.index(forKey: news.events[event].key).map { (place: $0, event: event) }
    }[...]
    rest.sort { $0.place < $1.place }
    while let (place, first) = rest.first {
      let same = rest.prefix { $0.place == place }
      rest = rest.dropFirst(same.count)
      let part = news.part(same.count == 1 ? news.events[first...first] : same.map { news.events[$0.event] }[...])
      let watches = ofKeys.values[place].values
      for watch in watches where !watch.take(part, isInRange: true) { congested[watch.watcher.id] = watch.watcher }
    }
    return Array(congested.values)
  }
}
