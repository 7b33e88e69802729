/// What some commits in a row did. A watch hears of it in one answer: the more has piled up, the less each event costs.
final class EtcdNews {
  /// No further commit is added to so much.
  private static let sizeBytes = 16 << 10

  /// The revisions of these commits.
  let revisions: ClosedRange<Int64>
  /// In their order.
  let events: ArraySlice<EtcdEvent>
  private let header: [UInt8]
  /// The answer for who wants to hear all of it.
  private(set) lazy var told = answer(events.map(\.told))

  private init(_ events: ArraySlice<EtcdEvent>, _ revisions: ClosedRange<Int64>, _ header: [UInt8]) {
    (self.events, self.revisions, self.header) = (events, revisions, header)
  }

  /// The answer that has these of its events.
  func answer(_ events: [[UInt8]]) -> EtcdPrepared {
    // The numbers of `EtcdMessageType.watchResponse`.
    var writer = ProtobufWriter(capacity: events.reduce(header.count + 2) { $0 + $1.count + 5 })
    writer.add(1, header)
    for event in events { writer.add(11, event) }
    return EtcdPrepared(writer.bytes)
  }

  /// What happened to one of its keys.
  func part(_ events: ArraySlice<EtcdEvent>) -> EtcdNews {
    events.count == self.events.count ? self : EtcdNews(events, revisions, header)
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
      all.append(
        EtcdNews(events[start...index], events[start].revision...event.revision, node.headerInProtobuf(event.revision)))
      (start, size) = (index + 1, 0)
    }
    return all
  }
}
