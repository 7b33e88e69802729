internal import Synchronization

/// Transactions that have met each other go on one at a time: if all tried again together, one would win in each round.
final class EtcdTurns: Sendable {
  /// By what they are about. There is a list while it is somebody's turn.
  private let waiting = Mutex<[[UInt8]: [CheckedContinuation<Void, Never>]]>([:])

  func isContended(_ subject: [UInt8]) -> Bool { waiting.withLock { $0[subject] != nil } }

  /// `end` must follow.
  func begin(_ subject: [UInt8]) async {
    await withCheckedContinuation { continuation in
      let isFirst = waiting.withLock { waiting in
        guard waiting[subject]?.append(continuation) == nil else { return false }
        waiting[subject] = []
        return true
      }
      if isFirst { continuation.resume() }
    }
  }

  func end(_ subject: [UInt8]) {
    let next = waiting.withLock { waiting in
      if waiting[subject]?.isEmpty == true { waiting[subject] = nil }
      return waiting[subject]?.removeFirst()
    }
    next?.resume()
  }

  /// Where a Txn is likely to meet others: in a range of keys, as locks read them, else at the first key that it writes. Nil if it
  /// writes none by itself.
  static func subject(of request: EtcdMessage) -> [UInt8]? {
    let operations = request.messages("success") + request.messages("failure")
    guard
      let write = operations.lazy.compactMap({ $0.message("request_put") ?? $0.message("request_delete_range") }).first
    else { return nil }
    let reads = request.messages("compare") + operations.compactMap { $0.message("request_range") }
    return (reads.first { $0.has("range_end") } ?? write).bytes("key")
  }
}
