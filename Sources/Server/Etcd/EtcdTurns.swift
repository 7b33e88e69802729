internal import Synchronization

/// Lets a number of requests at a time go on that are about the same, in the order in which they come.
final class EtcdTurns: Sendable {
  private struct Queue {
    var running = 0
    var waiting: [CheckedContinuation<Void, Never>] = []

    mutating func enter(_ places: Int, _ waiter: CheckedContinuation<Void, Never>?) -> Bool {
      let isFree = running < places
      if isFree { running += 1 } else if let waiter { waiting.append(waiter) }
      return isFree
    }
  }
  /// There is one while it is somebody's turn.
  private let queues = Mutex<[[UInt8]: Queue]>([:])

  /// `end` must follow.
  func begin(_ subject: [UInt8] = [], places: Int) async {
    if queues.withLock({ $0[subject, default: Queue()].enter(places, nil) }) { return }
    await withCheckedContinuation { continuation in
      if queues.withLock({ $0[subject, default: Queue()].enter(places, continuation) }) { continuation.resume() }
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
}
