/// The keys that a request may read or write. One that may write locks them all before it reads any, so what it has found is still
/// so at its revision: who writes "if I have the lock" never comes behind the lock's next holder.
struct EtcdFootprint {
  private static let greatestRangeCount = 8

  private var all: [(range: EtcdRange, isWritten: Bool)] = []
  /// Those that ask for an earlier revision, which takes no lock.
  private(set) var pastRanges: [EtcdMessage] = []

  var writes: Bool { all.contains(where: \.isWritten) }

  /// - Parameter request: a Put, a DeleteRange or a Txn.
  init(_ request: EtcdMessage) {
    add(request)
    // Each range is a search of all locks.
    if case let ranges = all.map(\.range).filter({ $0.onlyKey == nil }), ranges.count > Self.greatestRangeCount {
      all.append((EtcdRange(around: ranges), false))
    }
    // In one order, and none twice: so deadlocks, after which a request is run again, are rare.
    for next in exchange(&all, with: []).sorted(by: { $0.range.first.lexicographicallyPrecedes($1.range.first) }) {
      if let last = all.last, last.range.contains(next.range.first) {
        all[all.count - 1] = (EtcdRange(around: [last.range, next.range]), last.isWritten || next.isWritten)
      } else {
        all.append(next)
      }
    }
  }

  init(writing key: [UInt8]) { all = [(EtcdRange(key: key), true)] }

  private mutating func add(_ message: EtcdMessage) {
    if message.type === EtcdMessageType.transactionRequest {
      for comparison in message.messages("compare") { add(comparison) }
      for operation in message.messages("success") + message.messages("failure") {
        for case .message(let request) in operation.fields.map(\.value) { add(request) }
      }
    } else if message.type === EtcdMessageType.putRequest {
      all.append((EtcdRange(key: message.bytes("key")), true))
    } else if message.type === EtcdMessageType.rangeRequest, message.integer("revision") > 0 {
      pastRanges.append(message)
    } else if let range = try? EtcdRange(message) {
      all.append((range, message.type === EtcdMessageType.deleteRequest))
    }
  }

  /// Where its first range of several keys begins.
  var firstRange: [UInt8]? { all.first { $0.range.onlyKey == nil }?.range.first }

  var statement: EtcdStatement {
    EtcdStatement(
      "SELECT count(synod_lock_etcd_keys(a, b, c <> '')) FROM unnest($1, $2, $3) u (a, b, c)",
      [
        .keys(all.map(\.range.first)), .keys(all.map { $0.range.onlyKey == nil ? $0.range.end ?? [0] : [] }),
        .keys(all.map { $0.isWritten ? [1] : [] }),
      ])
  }

  /// For a leader whose program lacks the function.
  static let wholeTable = EtcdStatement("LOCK TABLE etcd.kv IN SHARE ROW EXCLUSIVE MODE")
}
