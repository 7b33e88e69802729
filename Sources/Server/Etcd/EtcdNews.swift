/// What some commits in a row did. A watch hears of it in one answer: the more has piled up, the less each event costs.
final class EtcdNews {
  /// No further commit is added to so much.
  private static let sizeBytes = 16 << 10

  /// The revisions of these commits.
  let revisions: ClosedRange<Int64>
  /// In their order.
  let events: ArraySlice<EtcdEvent>
  private let node: EtcdNode
  /// The answer for who wants to hear all of it.
  private(set) lazy var told = answer(events.map(\.told))

  private init(_ events: ArraySlice<EtcdEvent>, _ revisions: ClosedRange<Int64>, _ node: EtcdNode) {
    (self.events, self.revisions, self.node) = (events, revisions, node)
  }

  /// The answer that has these of its events.
  func answer(_ events: [[UInt8]]) -> EtcdPrepared {
    let list = EtcdMessage.Value.list(events.map { .encoded($0) })
    return EtcdPrepared(EtcdMessage(.watchResponse, [("header", node.header(revisions.upperBound)), ("events", list)]))
  }

  /// What happened to each of its keys.
  var byKey: [[UInt8]: EtcdNews] {
    if let key = events.first?.key, events.allSatisfy({ $0.key == key }) { return [key: self] }
    return Dictionary(grouping: events, by: \.key).mapValues { EtcdNews($0[...], revisions, node) }
  }

  /// Divides events, never within a commit.
  static func of(_ events: [EtcdEvent], _ node: EtcdNode) -> [EtcdNews] {
    var all: [EtcdNews] = []
    var (start, size) = (0, 0)
    for (index, event) in events.enumerated() {
      size += (event.toldWithPrevious ?? event.told).count
      guard index + 1 == events.count || size >= sizeBytes && events[index + 1].revision != event.revision else {
        continue
      }
      all.append(EtcdNews(events[start...index], events[start].revision...event.revision, node))
      (start, size) = (index + 1, 0)
    }
    return all
  }
}
