internal import Synchronization

/// Of requests that change a key on a condition, mostly one succeeds. Those that come while it is under way wait for it here, and
/// then all look whether they have lost: in the database each would take the key's lock in turn, and a thread.
///
/// No outcome rests on this: other nodes have their own.
final class EtcdRaces: Sendable {
  private let waiting = Mutex<[[UInt8]: [CheckedContinuation<Bool, Never>]]>([:])

  /// True: it is the first, and `end` must follow. False: the first has ended.
  func enter(_ key: [UInt8]) async -> Bool {
    if enter(key, nil) { return true }
    return await withCheckedContinuation { if enter(key, $0) { $0.resume(returning: true) } }
  }

  private func enter(_ key: [UInt8], _ waiter: CheckedContinuation<Bool, Never>?) -> Bool {
    waiting.withLock { waiting in
      let isFirst = waiting[key] == nil
      if isFirst { waiting[key] = [] } else if let waiter { waiting[key]?.append(waiter) }
      return isFirst
    }
  }

  func end(_ key: [UInt8]) {
    for waiter in waiting.withLock({ $0.removeValue(forKey: key) }) ?? [] { waiter.resume(returning: false) }
  }
}
