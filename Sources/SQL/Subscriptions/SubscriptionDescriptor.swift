internal import Syntax
package import Values

/// A subscription: whose changes this database follows.
package struct SubscriptionDescriptor: Hashable, Sendable {
  package var id: ObjectID
  package var name: String
  package var owner: ObjectID
  /// How the publisher is reached, passwords included: for superusers alone.
  package var connection: String
  /// The publisher's slot that keeps what follows; nil: none.
  package var slot: String?
  package var publications: [String]
  package var isEnabled = true
  package var isBinary = false
  package var isStreamed = false
  package var stopsOnError = false
  package var synchronousCommit = "off"
  /// The place of a transaction that is to be passed over; 0: none.
  package var skipped: UInt64 = 0
  /// Grows with each REFRESH, so that whoever follows looks for new tables.
  package var refreshes = 0
  /// The database that follows, by its id. One that was restored from its backup does not, unless it is told to: two that read
  /// one slot take each other's changes.
  package var follower = ""
}

extension SubscriptionDescriptor {
  func write(_ w: inout CatalogWriter) {
    w.put(id)
    w.put(name)
    w.put(owner)
    w.put(connection)
    w.put(slot) { $0.put($1) }
    w.put(publications) { $0.put($1) }
    w.put(isEnabled)
    w.put(isBinary)
    w.put(isStreamed)
    w.put(stopsOnError)
    w.put(synchronousCommit)
    w.put(Int64(bitPattern: skipped))
    w.put(refreshes)
    w.put(follower)
  }

  init(_ r: inout CatalogReader) throws(SQLError) {
    self.init(
      id: try r.id(), name: try r.string(), owner: try r.id(), connection: try r.string(),
      slot: try r.optional { r throws(SQLError) in try r.string() },
      publications: try r.list { r throws(SQLError) in try r.string() })
    isEnabled = try r.bool()
    isBinary = try r.bool()
    isStreamed = try r.bool()
    stopsOnError = try r.bool()
    synchronousCommit = try r.string()
    skipped = UInt64(bitPattern: try r.int64())
    refreshes = try r.int()
    follower = try r.string()
  }
}

extension CatalogSnapshot {
  func subscription(named name: String) -> SubscriptionDescriptor? { subscriptions.first { $0.name == name } }

  func subscription(_ id: ObjectID) -> SubscriptionDescriptor? {
    if case .subscription(let subscription) = records[id] { subscription } else { nil }
  }
}
