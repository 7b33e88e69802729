internal import Platform
package import SQL
internal import Synchronization
package import Syntax
internal import Values

/// Follows the subscriptions of a database on the node that leads, each with a thread of its own, and asks publishers for SQL.
package final class SubscriptionService: SubscriptionProvider {
  private struct State {
    var workers: [ObjectID: SubscriptionWorker] = [:]
    /// How those fared that have ended.
    var last: [ObjectID: SubscriptionStatus] = [:]
    /// Those that were told to end.
    var leaving: [SubscriptionWorker] = []
    /// Subscriptions that are about to be dropped, and until when they are left alone.
    var resting: [ObjectID: UInt64] = [:]
    /// Those that are another database's, and were told of.
    var strange: Set<ObjectID> = []
    /// Definitions are about to commit: until then it is worth looking often.
    var hurriesUntil: UInt64 = 0
  }
  private let state = Mutex(State())
  private let database: SQLDatabase
  private let log: @Sendable (String) -> Void
  private let thread = RepeatingThread()
  private let clock = LinuxClock()

  private static let pauseNanoseconds: UInt64 = 1_000_000_000
  private static let hurryNanoseconds: UInt64 = 20_000_000
  private static let restNanoseconds: UInt64 = 5_000_000_000
  private static let patienceNanoseconds: UInt64 = 10_000_000_000

  /// - Parameter log: told what an operator should know.
  package init(_ database: SQLDatabase, log: @escaping @Sendable (String) -> Void) {
    (self.database, self.log) = (database, log)
  }

  package func start() {
    database.subscriptionProvider = self
    thread.start("subscriptions") { [weak self] in self?.look() }
  }

  /// Ends all that follows, and waits for it, but not for ever.
  package func stop() {
    database.subscriptionProvider = nil
    thread.stop()
    let all = state.withLock { state in
      defer { state = State() }
      return Array(state.workers.values) + state.leaving
    }
    for worker in all { worker.stop() }
    for worker in all { _ = worker.awaitEnd(nanoseconds: Self.restNanoseconds) }
  }

  // MARK: Who follows

  /// Starts and ends what is to be followed by now; says after how long to look again.
  private func look() -> UInt64 {
    var wanted: [SubscriptionDescriptor] = []
    if database.leads {
      // While the catalog cannot be read, things stay as they are.
      guard let catalog = try? database.newestCatalog() else { return Self.pauseNanoseconds }
      wanted = catalog.subscriptions.filter { $0.isEnabled && $0.slot != nil }
      for subscription in wanted where subscription.follower != database.options.cluster { warnOnce(subscription) }
      wanted.removeAll { $0.follower != database.options.cluster }
    }
    let now = clock.bootNanoseconds
    return state.withLock { state in
      state.resting = state.resting.filter { $0.value > now }
      wanted.removeAll { state.resting[$0.id] != nil }
      for (id, worker) in state.workers where worker.hasEnded || !wanted.contains(worker.subscription) {
        worker.stop()
        state.leaving.append(worker)
        state.last[id] = worker.status
        state.workers[id] = nil
      }
      state.leaving.removeAll { $0.hasEnded && $0.awaitEnd(nanoseconds: 0) }
      for subscription in wanted where state.workers[subscription.id] == nil {
        // One at a time: the slot is for one.
        guard !state.leaving.contains(where: { $0.subscription.id == subscription.id }) else { continue }
        state.workers[subscription.id] = SubscriptionWorker(
          subscription, database, after: state.last[subscription.id], log: log)
      }
      return now < state.hurriesUntil || !state.leaving.isEmpty ? Self.hurryNanoseconds : Self.pauseNanoseconds
    }
  }

  private func warnOnce(_ subscription: SubscriptionDescriptor) {
    guard state.withLock({ $0.strange.insert(subscription.id).inserted }) else { return }
    log(
      "subscription \"\(subscription.name)\" is another database's, of which this is a copy, and is not followed: "
        + "ALTER SUBSCRIPTION … ENABLE has this one follow")
  }

  package func changed() {
    state.withLock { $0.hurriesUntil = clock.bootNanoseconds &+ Self.pauseNanoseconds }
    thread.wake()
  }

  package var statuses: [SubscriptionStatus] {
    let leads = database.leads
    return state.withLock { state in
      // The error that has disabled one names what to skip.
      let failed = state.last.values.filter { leads && $0.phase == .waiting && state.workers[$0.subscription] == nil }
      return state.workers.values.map(\.status) + failed
    }
  }

  // MARK: For SQL

  package func check(_ connection: String) throws(SQLError) { _ = try Publisher.settings(connection) }

  package func published(_ publications: [String], at connection: String) throws(SQLError) -> PublishedNames {
    let publisher = try Publisher(connection, name: database.options.name)
    defer { publisher.close() }
    return try publisher.published(publications)
  }

  package func createSlot(_ name: String, at connection: String) throws(SQLError) {
    let publisher = try Publisher(connection, name: name)
    defer { publisher.close() }
    try publisher.createSlot(name)
  }

  package func dropSlot(_ name: String, of subscription: SubscriptionDescriptor) throws(SQLError) {
    let worker = state.withLock { state in
      state.resting[subscription.id] = clock.bootNanoseconds &+ Self.patienceNanoseconds + Self.restNanoseconds
      return state.workers[subscription.id] ?? state.leaving.first { $0.subscription.id == subscription.id }
    }
    worker?.stop()
    _ = worker?.awaitEnd(nanoseconds: Self.patienceNanoseconds)
    do throws(SQLError) {
      let publisher = try Publisher(subscription.connection, name: subscription.name)
      defer { publisher.close() }
      try publisher.dropSlot(name, patienceNanoseconds: Self.patienceNanoseconds)
    } catch {
      // It is not dropped, and goes on.
      state.withLock { $0.resting[subscription.id] = nil }
      throw error
    }
  }
}
