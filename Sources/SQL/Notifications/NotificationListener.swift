package import Synchronization

/// Keeps what was said for one listener until it takes it. Any thread.
///
/// A listener that takes nothing costs others nothing: beyond `limitSizeBytes` what it has is dropped, nothing more is kept, and
/// it is told so once.
package final class NotificationListener: Sendable {
  package static let limitSizeBytes = 16 << 20
  /// What one costs beside its text.
  private static let overheadSizeBytes = 64

  private struct State {
    var queue: [SQLNotification] = []
    var sizeBytes = 0
    var isOverrun = false
  }
  private let state = Mutex(State())
  private let wake: @Sendable () -> Void
  /// It may hear some milliseconds late: its owner knows what is being said.
  package let isPatient = Atomic(false)

  /// - Parameter wake: called when there is something to take, and there was nothing before; on any thread, which it must not
  ///   hold up.
  package init(wake: @escaping @Sendable () -> Void) { self.wake = wake }

  /// What has come since the last call; nil, from then on, where it was too much.
  package func take() -> [SQLNotification]? {
    state.withLock { state in
      if state.isOverrun { return nil }
      defer {
        state.queue = []
        state.sizeBytes = 0
      }
      return state.queue
    }
  }

  package var isOverrun: Bool { state.withLock { $0.isOverrun } }

  /// How much of its room is taken, from 0 to 1.
  var usage: Double {
    state.withLock { $0.isOverrun ? 1 : Double($0.sizeBytes) / Double(Self.limitSizeBytes) }
  }

  /// Returns whether it is to be woken.
  func add(_ notification: SQLNotification) -> Bool {
    state.withLock { state in
      if state.isOverrun { return false }
      let wasEmpty = state.queue.isEmpty
      state.sizeBytes += notification.payload.utf8.count + notification.channel.utf8.count + Self.overheadSizeBytes
      if state.sizeBytes > Self.limitSizeBytes {
        state.queue = []
        state.isOverrun = true
        return true
      }
      state.queue.append(notification)
      return wasEmpty
    }
  }

  func signal() { wake() }
}
