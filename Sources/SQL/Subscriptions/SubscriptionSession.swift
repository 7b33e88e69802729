internal import Platform
package import Syntax
internal import Transactions
package import Values

// The transactions by which a subscription fills its tables.
//
// 1. Each notes what it has reached, under a lock, and only where it finds the place that the one before it left. So two that
//    follow the same subscription by mistake (an old leader and a new one) never both commit the same change.
// 2. Rows were checked, and triggers have fired, where they come from: foreign keys are not asked, and only triggers fire that
//    are for replicas.
// 3. None commits once the subscription was altered: it may have passed over changes that are wanted by now.

package final class SubscriptionSession {
  let session: SQLSession
  package let subscription: SubscriptionDescriptor
  /// Everything that ends here is committed.
  package private(set) var place: UInt64
  package private(set) var tables: [ObjectID: SubscribedTable] = [:]
  /// Whether a transaction is under way.
  package private(set) var isOpen = false
  private let silence = Silence()

  /// - Throws: undefined_object where the subscription is gone.
  package init(_ database: SQLDatabase, _ subscription: SubscriptionDescriptor) throws(SQLError) {
    self.subscription = subscription
    let stored = try database.manager.subscribed(subscription.id)
    guard let place = stored.place else {
      throw SQLError(.undefinedObject, "subscription \"\(subscription.name)\" does not exist")
    }
    self.place = place
    for table in stored.tables { tables[table.table] = table }
    session = database.makeSession(user: try database.newestCatalog().role(subscription.owner)?.name ?? "synod")
    session.settings.set("session_replication_role", "replica")
    session.appliesChanges = true
  }

  /// Ends a statement that runs. Any thread.
  package func cancel() { session.cancel() }

  package func close() { session.close() }

  func run(_ text: String, _ sink: (any ResultSink)? = nil) throws(SQLError) {
    try session.execute(text, sink ?? silence)
  }

  func run(_ statement: PreparedStatement, _ parameters: [Datum]) throws(SQLError) {
    session.appliesRow = true
    defer { session.appliesRow = false }
    try session.run(statement, parameters: parameters, into: silence)
  }

  func catalog() throws(SQLError) -> CatalogSnapshot { try session.catalog() }

  /// What a table is called; nil where it was dropped.
  package func name(of table: ObjectID) throws(SQLError) -> PublishedNames.Table? {
    let catalog = try session.database.newestCatalog()
    guard let table = catalog.tables[table], let schema = catalog.schema(table.schema) else { return nil }
    return PublishedNames.Table(schema: schema.name, name: table.name)
  }

  func begin() throws(SQLError) {
    guard !isOpen else { return }
    try beginUnclaimed()
    try claim()
  }

  func beginUnclaimed() throws(SQLError) {
    // At no other level may a transaction be larger than memory.
    try run("BEGIN ISOLATION LEVEL READ COMMITTED")
    isOpen = true
  }

  func claim() throws(SQLError) {
    guard let transaction = session.transaction else { return }
    let stored = try SubscriptionStore.claim(subscription.id, transaction)
    guard stored == place else {
      throw SQLError(
        .objectNotInState, "subscription \"\(subscription.name)\" is followed by somebody else, or was dropped",
        detail: "It stands at \(stored.map(LogPlace.text) ?? "no place") where \(LogPlace.text(place)) was expected.")
    }
  }

  func requireUnaltered() throws(SQLError) {
    guard try session.database.isAltered(subscription) else { return }
    throw SQLError(.serializationFailure, "subscription \"\(subscription.name)\" was altered meanwhile")
  }

  /// Commits, durably, with the place that is reached and what has become of tables.
  func commit(reaching new: UInt64? = nil, _ changed: [SubscribedTable] = []) throws(SQLError) {
    guard let transaction = session.transaction else { return }
    try requireUnaltered()
    let new = max(new ?? place, place)
    if new != place { try SubscriptionStore.put(new, subscription.id, transaction) }
    for table in changed { try SubscriptionStore.put(table, of: subscription.id, transaction) }
    try session.commitBlock(durable: true)
    isOpen = false
    place = new
    for table in changed { tables[table.table] = table }
  }

  package func rollback() {
    session.rollbackBlock()
    isOpen = false
  }

  /// A statement about the subscription itself.
  package func alter(_ action: String) throws(SQLError) {
    rollback()
    try run("ALTER SUBSCRIPTION \(SQLWriter.quoted(subscription.name)) \(action)")
  }

  /// Tables whose copies the changes have passed take all that comes.
  package func settle(reached: UInt64) throws(SQLError) {
    let due = tables.values.filter { $0.state == .copied && $0.place <= reached }
    guard !due.isEmpty, !isOpen else { return }
    try begin()
    try commit(due.sorted { $0.table < $1.table }.map { SubscribedTable(table: $0.table, state: .ready) })
  }
}

/// For who asks for no answer.
private final class Silence: ResultSink {
  func columns(_ columns: [ColumnDescription]) {}
  func row(_ values: UnsafeBufferPointer<Value>) {}
  func completed(_ tag: String) {}
}

extension CatalogSnapshot {
  /// A table's name as every statement understands it.
  func fullName(_ table: TableDescriptor) -> String {
    "\(SQLWriter.quoted(schema(table.schema)?.name ?? "public")).\(SQLWriter.quoted(table.name))"
  }
}

extension SQLDatabase {
  /// Whether the subscription is another one by now, or gone.
  package func isAltered(_ subscription: SubscriptionDescriptor) throws(SQLError) -> Bool {
    try newestCatalog().subscription(subscription.id) != subscription
  }
}
