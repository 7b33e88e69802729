package import Encoding
internal import Platform
internal import Synchronization
internal import Transactions

// Who listens on this node, and the one reader that tells them what was committed.
//
//   a commit that says something is published ─▶ the hub's thread reads what is stored since it last looked ─▶ queues ─▶ wake
//
// 1. What is stored is read once, whatever the number of listeners, in the order of commits.
// 2. A listener hears what was committed after the version from which it listens, once. Where the hub has passed that version
//    already, what lies between is read for it.
// 3. The thread is there while somebody listens. Whoever has just said something may read in its place (`catchUp`).

/// Tells listeners what was said. Any thread.
package final class NotificationHub: Sendable {
  private struct Entry {
    let listener: NotificationListener
    let after: Version
  }
  private struct State {
    var entries: [String: [Entry]] = [:]
    /// Pairs of a listener and a channel.
    var count = 0
    /// Everything up to here was told.
    var told = Version.zero
    var thread: BackgroundThread?
    var isClosed = false
  }
  private let state = Mutex(State())
  let manager: TransactionManager

  /// A commit that was being published when somebody began to listen is found out then at the latest.
  private static let patienceNanoseconds: UInt64 = 1_000_000_000
  /// While all who listen are patient, commits do not wake the thread: it looks so often.
  private static let napNanoseconds: UInt64 = 2_000_000

  init(_ manager: TransactionManager) { self.manager = manager }

  // MARK: Listening

  /// From here on `listener` is told what is said on `channels` by commits after `after`.
  package func listen(_ listener: NotificationListener, _ channels: [String], after: Version) {
    if channels.isEmpty { return }
    let isLate = state.withLock { state in
      if state.isClosed { return false }
      // The version may be of the future: that of a client, or of a leader that this node has not caught up with.
      if state.count == 0 { state.told = min(after, manager.visibleVersion) }
      // Under the lock: nothing is told to others in between, so that what follows comes behind it.
      var isLate = false
      var from = after
      let wanted = Set(channels)
      while from < state.told {
        let batch = NotificationBatch(manager, after: from, through: state.told)
        for said in batch.said where wanted.contains(said.channel) && listener.add(said) { isLate = true }
        if batch.through == from { break }
        from = batch.through
      }
      for channel in channels {
        state.entries[channel, default: []].append(Entry(listener: listener, after: max(after, state.told)))
        manager.publishedStamped.observe()
      }
      state.count += channels.count
      if state.thread == nil { state.thread = BackgroundThread("synod-notify") { [self] in run() } }
      return isLate
    }
    if isLate { listener.signal() }
  }

  /// `listener` hears no more of `channels`; of nothing at all where that is nil.
  package func ignore(_ listener: NotificationListener, _ channels: [String]? = nil) {
    let left = state.withLock { state in
      var left = 0
      for channel in channels ?? Array(state.entries.keys) {
        guard var entries = state.entries[channel] else { continue }
        let before = entries.count
        entries.removeAll { $0.listener === listener }
        left += before - entries.count
        state.entries[channel] = entries.isEmpty ? nil : entries
      }
      state.count -= left
      return left
    }
    for _ in 0..<left { manager.publishedStamped.ignore() }
    // The thread ends when nobody listens.
    if left > 0 { manager.publishedStamped.wake() }
  }

  /// Everything up to this version was told to those who listen.
  var told: Version { state.withLock { $0.told } }

  /// How full the fullest queue is, from 0 to 1.
  var usage: Double {
    state.withLock { state in state.entries.values.joined().map(\.listener.usage).max() ?? 0 }
  }

  package var isClosed: Bool { state.withLock { $0.isClosed } }

  /// Ends the thread; nobody hears anything any more, and all who listen are woken. Before the storage is closed.
  package func close() {
    let (thread, entries) = state.withLock { state in
      defer {
        state.isClosed = true
        state.thread = nil
      }
      return (state.thread, state.entries)
    }
    manager.publishedStamped.wake()
    thread?.join()
    for entry in entries.values.joined() { entry.listener.signal() }
  }

  // MARK: Telling

  private func run() {
    let nap = FutexWord()
    var last = manager.publishedStamped.count
    while true {
      let seen = manager.publishedStamped.count
      defer { last = seen }
      let isOver = state.withLock { state in
        guard !state.isClosed, state.count == 0 else { return state.isClosed }
        // Joined by itself, which lets go of it.
        state.thread?.join()
        state.thread = nil
        return true
      }
      if isOver { return }
      catchUp()
      if seen != last, areAllPatient {
        nap.wait(while: 0, timeoutNanoseconds: Self.napNanoseconds)
      } else {
        manager.publishedStamped.wait(since: seen, timeoutNanoseconds: Self.patienceNanoseconds)
      }
    }
  }

  private var areAllPatient: Bool {
    state.withLock { $0.entries.values.joined().allSatisfy { $0.listener.isPatient.load(ordering: .relaxed) } }
  }

  /// Tells what is visible now and was not told.
  func catchUp() {
    var woken: [ObjectIdentifier: NotificationListener] = [:]
    while tellSome(&woken) {}
    for listener in woken.values { listener.signal() }
  }

  /// Returns whether there is more.
  private func tellSome(_ woken: inout [ObjectIdentifier: NotificationListener]) -> Bool {
    state.withLock { state in
      let visible = manager.visibleVersion
      guard !state.isClosed, state.count > 0, state.told < visible else { return false }
      let batch = NotificationBatch(manager, after: state.told, through: visible)
      for said in batch.said {
        for entry in state.entries[said.channel] ?? [] where said.version > entry.after && entry.listener.add(said) {
          woken[ObjectIdentifier(entry.listener)] = entry.listener
        }
      }
      defer { state.told = batch.through }
      return batch.through > state.told && batch.through < visible
    }
  }
}
