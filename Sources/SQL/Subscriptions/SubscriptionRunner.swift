internal import Platform
internal import Syntax
internal import Transactions
internal import Values

/// Carries out CREATE, ALTER and DROP SUBSCRIPTION.
///
/// The publisher is asked before the catalog is locked, so that nobody's definition waits for a network.
struct SubscriptionRunner {
  private let session: SQLSession
  private let sink: any ResultSink

  init(_ session: SQLSession, _ sink: any ResultSink) { (self.session, self.sink) = (session, sink) }

  func run(_ change: Syntax.SubscriptionChange) throws(SQLError) -> String {
    defer { session.database.subscriptionProvider?.changed() }
    let name = change.name.text
    switch change.action {
    case .create(let connection, let publications, let options):
      try create(name, connection, publications.map(\.text), try SubscriptionOptions(options, .create))
    case .drop(let ifExists, _):
      guard let subscription = try session.catalog().subscription(named: name) else {
        guard ifExists else { throw Self.missing(name) }
        notice("subscription \"\(name)\" does not exist, skipping")
        return change.tag
      }
      try drop(subscription)
    default: try alter(try owned(name), change.action)
    }
    return change.tag
  }

  // MARK: What all need

  private static func missing(_ name: String) -> SQLError {
    SQLError(.undefinedObject, "subscription \"\(name)\" does not exist")
  }

  private func owned(_ name: String) throws(SQLError) -> SubscriptionDescriptor {
    guard let subscription = try session.catalog().subscription(named: name) else { throw Self.missing(name) }
    guard try session.rights().owns(subscription.owner) else { throw Rights.notOwner("subscription", name) }
    return subscription
  }

  private func notice(_ message: String) {
    sink.notice(SQLNotice(.notice, SQLError(.successfulCompletion, message)))
  }

  private func warn(_ state: SQLState, _ message: String) { sink.notice(SQLNotice(.warning, SQLError(state, message))) }

  /// What changes the publisher cannot be rolled back.
  private func requireNoBlock(for what: String) throws(SQLError) {
    guard session.block != .explicit else {
      throw SQLError(.activeTransaction, "\(what) cannot run inside a transaction block")
    }
  }

  private func asking<R>(_ body: (any SubscriptionProvider) throws(SQLError) -> R) throws(SQLError) -> R {
    guard let provider = session.database.subscriptionProvider else {
      throw SQLError(
        .objectNotInState, "nobody here speaks with publishers",
        hint: "Subscriptions are followed by synod serve: connect to a server, or say WITH (connect = false).")
    }
    return try EventLoop.blocking { () throws(SQLError) in try body(provider) }
  }

  /// The newest catalog, over which the definition is worked out.
  private func catalogForChange() throws(SQLError) -> CatalogSnapshot {
    try session.beginDefinition()
    return try session.catalog()
  }

  private func put(_ subscription: SubscriptionDescriptor) throws(SQLError) {
    var changes = CatalogChanges()
    changes.put(.subscription(subscription))
    try session.apply(changes)
  }

  /// Changes what is stored, as it is by now.
  private func update(
    _ id: ObjectID, _ body: (inout SubscriptionDescriptor) throws(SQLError) -> Void
  ) throws(SQLError) {
    guard var subscription = try catalogForChange().subscription(id) else {
      throw SQLError(.undefinedObject, "the subscription was dropped meanwhile")
    }
    try body(&subscription)
    try put(subscription)
  }

  // MARK: CREATE

  private func create(
    _ name: String, _ connection: String, _ publications: [String], _ options: SubscriptionOptions
  ) throws(SQLError) {
    let (connects, createsSlot) = (options["connect"] ?? true, options["create_slot"] ?? true)
    if createsSlot { try requireNoBlock(for: "CREATE SUBSCRIPTION ... WITH (create_slot = true)") }
    let rights = try session.rights()
    guard rights.isSuperuser else {
      throw SQLError(.insufficientPrivilege, "must be superuser to create subscriptions")
    }
    try requireFree(name, try session.catalog())
    try Self.requireDistinct(publications)
    if let provider = session.database.subscriptionProvider { try provider.check(connection) }
    var subscription = SubscriptionDescriptor(
      id: try session.database.sequences.newObjectID(), name: name, owner: rights.id, connection: connection,
      slot: options.slot ?? name, publications: publications)
    subscription.isEnabled = options["enabled"] ?? true
    subscription.follower = session.database.options.cluster
    set(options, in: &subscription)
    var tables: [SubscribedTable] = []
    if connects {
      tables = try published(subscription, isCopied: options["copy_data"] ?? true)
    } else {
      warn(
        SQLState(rawValue: "01000"),
        "tables were not subscribed, you will have to run ALTER SUBSCRIPTION ... REFRESH PUBLICATION to subscribe the tables"
      )
    }
    guard connects, createsSlot, let slot = subscription.slot else { return try store(subscription, tables) }
    try asking { (provider) throws(SQLError) in try provider.createSlot(slot, at: connection) }
    notice("created replication slot \"\(slot)\" on publisher")
    do throws(SQLError) { try store(subscription, tables) } catch {
      // Nobody would read it.
      try? asking { (provider) throws(SQLError) in try provider.dropSlot(slot, of: subscription) }
      throw error
    }
  }

  private func store(_ subscription: SubscriptionDescriptor, _ tables: [SubscribedTable]) throws(SQLError) {
    try requireFree(subscription.name, try catalogForChange())
    try put(subscription)
    guard let transaction = session.transaction else { return }
    try SubscriptionStore.put(0, subscription.id, transaction)
    for table in tables { try SubscriptionStore.put(table, of: subscription.id, transaction) }
  }

  private func requireFree(_ name: String, _ catalog: CatalogSnapshot) throws(SQLError) {
    guard catalog.subscription(named: name) == nil else {
      throw SQLError(.duplicateObject, "subscription \"\(name)\" already exists")
    }
  }

  private static func requireDistinct(_ publications: [String]) throws(SQLError) {
    var seen: Set<String> = []
    for name in publications where !seen.insert(name).inserted {
      throw SQLError(.duplicateObject, "publication name \"\(name)\" used more than once")
    }
  }

  private func set(_ options: SubscriptionOptions, in subscription: inout SubscriptionDescriptor) {
    subscription.isBinary = options["binary"] ?? subscription.isBinary
    subscription.isStreamed = options["streaming"] ?? subscription.isStreamed
    subscription.stopsOnError = options["disable_on_error"] ?? subscription.stopsOnError
    subscription.synchronousCommit = options.synchronousCommit ?? subscription.synchronousCommit
  }

  /// The tables here that the publications fill.
  private func published(
    _ subscription: SubscriptionDescriptor, isCopied: Bool
  ) throws(SQLError) -> [SubscribedTable] {
    let names = try asking { (provider) throws(SQLError) in
      try provider.published(subscription.publications, at: subscription.connection)
    }
    if !names.missing.isEmpty {
      let list = names.missing.map { "\"\($0)\"" }.joined(separator: ", ")
      let isOne = names.missing.count == 1
      warn(
        .undefinedObject,
        "publication\(isOne ? "" : "s") \(list) \(isOne ? "does" : "do") not exist on the publisher")
    }
    let catalog = try session.catalog()
    return try names.tables.map { (name) throws(SQLError) in
      let relation = catalog.schema(named: name.schema).flatMap { catalog.relation(name.name, in: $0.id) }
      guard let relation else {
        throw SQLError(
          .undefinedTable, "relation \"\(name.schema).\(name.name)\" does not exist",
          hint: "Make the table first: a subscription brings rows, and no definitions.")
      }
      guard case .table(let table) = relation, table.materialized == nil else {
        throw SQLError(
          .wrongObjectType, "cannot use relation \"\(name.schema).\(name.name)\" as logical replication target",
          detail: "This operation is not supported for \(relation.kindName.1)s.")
      }
      return SubscribedTable(table: table.id, state: isCopied ? .new : .ready)
    }
  }

  // MARK: ALTER

  private func alter(
    _ subscription: SubscriptionDescriptor, _ action: Syntax.SubscriptionChange.Action
  ) throws(SQLError) {
    switch action {
    case .setConnection(let connection):
      if let provider = session.database.subscriptionProvider { try provider.check(connection) }
      try update(subscription.id) { $0.connection = connection }
    case .enable(let isEnabled):
      guard !isEnabled || subscription.slot != nil else {
        throw SQLError(.objectNotInState, "cannot enable subscription that does not have a slot name")
      }
      let follower = session.database.options.cluster
      try update(subscription.id) { ($0.isEnabled, $0.follower) = (isEnabled, follower) }
    case .setOptions(let list):
      let options = try SubscriptionOptions(list, .set)
      if case .some(nil) = options.slot, subscription.isEnabled {
        throw SQLError(.objectNotInState, "cannot set slot_name = NONE for enabled subscription")
      }
      try update(subscription.id) { subscription in
        if let slot = options.slot { subscription.slot = slot }
        set(options, in: &subscription)
      }
    case .skip(let list): try skip(subscription, try SubscriptionOptions(list, .skip))
    case .refresh(let list):
      let options = try SubscriptionOptions(list, .refresh)
      guard subscription.isEnabled else {
        throw SQLError(
          .objectNotInState, "ALTER SUBSCRIPTION ... REFRESH is not allowed for disabled subscriptions")
      }
      try requireNoBlock(for: "ALTER SUBSCRIPTION ... REFRESH")
      try refresh(subscription, isCopied: options["copy_data"] ?? true)
    case .setPublications(let names, let options):
      try setPublications(subscription, names.map(\.text), options, "SET PUBLICATION")
    case .addPublications(let names, let options):
      for name in names where subscription.publications.contains(name.text) {
        throw SQLError(
          .duplicateObject, "publication \"\(name.text)\" is already in subscription \"\(subscription.name)\"")
      }
      try setPublications(
        subscription, subscription.publications + names.map(\.text), options, "ADD PUBLICATION")
    case .removePublications(let names, let options): try remove(names.map(\.text), from: subscription, options)
    case .rename(let name):
      try requireFree(name.text, try catalogForChange())
      try update(subscription.id) { $0.name = name.text }
    case .owner(let role):
      let owner = try DefinitionRunner(session, sink, "").find(role)
      try subscription.requireOwnable(by: Rights(owner, try session.catalog()))
      try update(subscription.id) { $0.owner = owner.id }
    case .create, .drop: break
    }
  }

  private func remove(
    _ names: [String], from subscription: SubscriptionDescriptor, _ options: [Syntax.Option]
  ) throws(SQLError) {
    try Self.requireDistinct(names)
    for name in names where !subscription.publications.contains(name) {
      throw SQLError(
        .invalidObjectDefinition, "publication \"\(name)\" is not in subscription \"\(subscription.name)\"")
    }
    let left = subscription.publications.filter { !names.contains($0) }
    guard !left.isEmpty else {
      throw SQLError(.invalidObjectDefinition, "cannot drop all the publications from a subscription")
    }
    try setPublications(subscription, left, options, "DROP PUBLICATION")
  }

  private func setPublications(
    _ subscription: SubscriptionDescriptor, _ names: [String], _ list: [Syntax.Option], _ words: String
  ) throws(SQLError) {
    try Self.requireDistinct(names)
    let options = try SubscriptionOptions(list, .setPublications)
    guard options["refresh"] ?? true else { return try update(subscription.id) { $0.publications = names } }
    guard subscription.isEnabled else {
      throw SQLError(
        .objectNotInState, "ALTER SUBSCRIPTION with refresh is not allowed for disabled subscriptions",
        hint:
          "Use ALTER SUBSCRIPTION ... \(words) ... WITH (refresh = false)\(words.hasPrefix("SET") ? "" : " instead").")
    }
    try requireNoBlock(for: "ALTER SUBSCRIPTION with refresh")
    var changed = subscription
    changed.publications = names
    try refresh(changed, isCopied: options["copy_data"] ?? true)
  }

  /// Looks which tables the publications have by now.
  private func refresh(_ subscription: SubscriptionDescriptor, isCopied: Bool) throws(SQLError) {
    let wanted = try published(subscription, isCopied: isCopied)
    try update(subscription.id) {
      $0.publications = subscription.publications
      $0.refreshes += 1
    }
    guard let transaction = session.transaction else { return }
    // Whoever applies changes holds it: what he notes of the tables is done, or begins behind this.
    _ = try SubscriptionStore.claim(subscription.id, transaction)
    let known = Set(try SubscriptionStore.read(subscription.id, transaction).tables.map(\.table))
    for table in wanted where !known.contains(table.table) {
      try SubscriptionStore.put(table, of: subscription.id, transaction)
    }
    for table in known.subtracting(wanted.map(\.table)) {
      try SubscriptionStore.remove(table, from: subscription.id, transaction)
    }
  }

  private func skip(_ subscription: SubscriptionDescriptor, _ options: SubscriptionOptions) throws(SQLError) {
    guard try session.rights().isSuperuser else {
      throw SQLError(.insufficientPrivilege, "must be superuser to skip transaction")
    }
    guard let place = options.skipped else { return }
    let done = try session.database.manager.subscribed(subscription.id).place ?? 0
    guard place == 0 || place >= done else {
      throw SQLError(
        .invalidParameterValue,
        "skip WAL location (LSN \(LogPlace.text(place))) must be greater than origin LSN \(LogPlace.text(done))")
    }
    try update(subscription.id) { $0.skipped = place }
  }

  // MARK: DROP

  private func drop(_ subscription: SubscriptionDescriptor) throws(SQLError) {
    guard try session.rights().owns(subscription.owner) else {
      throw Rights.notOwner("subscription", subscription.name)
    }
    if let slot = subscription.slot {
      try requireNoBlock(for: "DROP SUBSCRIPTION")
      do throws(SQLError) {
        try asking { (provider) throws(SQLError) in try provider.dropSlot(slot, of: subscription) }
      } catch {
        throw SQLError(
          error.state,
          "could not connect to publisher when attempting to drop replication slot \"\(slot)\": \(error.message)",
          detail: error.detail,
          hint:
            "Use ALTER SUBSCRIPTION ... DISABLE to disable the subscription, and then use ALTER SUBSCRIPTION ... SET (slot_name = NONE) to disassociate it from the slot."
        )
      }
      notice("dropped replication slot \"\(slot)\" on publisher")
    }
    guard try catalogForChange().subscription(subscription.id) != nil else {
      throw Self.missing(subscription.name)
    }
    var changes = CatalogChanges()
    changes.remove(.subscription(subscription))
    try session.apply(changes)
    guard let transaction = session.transaction else { return }
    try SubscriptionStore.remove(subscription.id, transaction)
  }
}

extension SubscriptionDescriptor {
  func requireOwnable(by rights: Rights) throws(SQLError) {
    guard !rights.isSuperuser else { return }
    throw SQLError(
      .insufficientPrivilege, "permission denied to change owner of subscription \"\(name)\"",
      hint: "The owner of a subscription must be a superuser.")
  }
}

extension Syntax.SubscriptionChange {
  /// What the client is told when it is done.
  var tag: String {
    switch action {
    case .create: "CREATE SUBSCRIPTION"
    case .drop: "DROP SUBSCRIPTION"
    default: "ALTER SUBSCRIPTION"
    }
  }
}
