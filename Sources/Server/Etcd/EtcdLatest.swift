/// The last events of the keys that were written lately: what the next ones replace. It must be told every event, or be made anew.
struct EtcdLatest {
  /// Of each of the two halves. When the younger is full, the older goes.
  private static let halfSizeBytes = 4 << 20
  /// About what an entry takes besides its bytes.
  private static let entrySizeBytes = 256

  private var young: [[UInt8]: EtcdEvent] = [:]
  private var old: [[UInt8]: EtcdEvent] = [:]
  private var youngSizeBytes = 0

  subscript(key: [UInt8]) -> EtcdEvent? { young[key] ?? old[key] }

  mutating func note(_ events: [EtcdEvent]) {
    for var event in events {
      event.toldWithPrevious = nil
      youngSizeBytes += Self.size(event) - (young.updateValue(event, forKey: event.key).map(Self.size) ?? 0)
      if youngSizeBytes >= Self.halfSizeBytes { (young, old, youngSizeBytes) = ([:], young, 0) }
    }
  }

  private static func size(_ event: EtcdEvent) -> Int { 2 * event.key.count + event.told.count + entrySizeBytes }
}
