internal import Synchronization

/// Lets a number of requests at a time go on that are about the same, in the order in which they come.
final class EtcdTurns: Sendable {
  private struct Queue {
    var running = 0
    var waiting: [CheckedContinuation<Void, Never>] = []
  }
  /// There is one while it is somebody's turn.
  private let queues = Mutex<[[UInt8]: Queue]>([:])

  func isContended(_ subject: [UInt8]) -> Bool { queues.withLock { $0[subject] != nil } }

  /// `end` must follow.
  func begin(_ subject: [UInt8] = [], places: Int = 1) async {
    await withCheckedContinuation { continuation in
      func enter(_ queue: inout Queue) -> Bool {
        let isFree = queue.running < places
        if isFree { queue.running += 1 } else { queue.waiting.append(continuation) }
        return isFree
      }
      if queues.withLock({ enter(&$0[subject, default: Queue()]) }) { continuation.resume() }
    }
  }

  func end(_ subject: [UInt8] = []) {
    let next = queues.withLock { queues -> CheckedContinuation<Void, Never>? in
      guard let index = queues.index(forKey: subject) else { return nil }
      guard queues.values[index].waiting.isEmpty else { return queues.values[index].waiting.removeFirst() }
      queues.values[index].running -= 1
      if queues.values[index].running == 0 { queues.remove(at: index) }
      return nil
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
