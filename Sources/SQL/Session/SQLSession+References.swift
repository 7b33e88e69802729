internal import Encoding
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Foreign keys. Both sides are looked at when the statement's own changes are made.
//
// The referencing side locks the referenced row for key share and looks at its newest version: from then on it cannot go
// away before this transaction ends. The referenced side, which holds its row for update, looks for referring rows over a
// fresh snapshot: whoever added one held the key share lock until its commit, so it is visible by now. (At the higher
// levels the snapshot cannot be fresh: rows that came after it are looked for through a second, newest one.)

extension SQLSession {
  /// Runs checks, and the actions of foreign keys, until none is left.
  func runChecks(_ checks: CheckQueue, _ transaction: Transaction) throws(SQLError) {
    try freshSnapshot()
    defer { lateChecks = CheckQueue() }
    var queue = checks
    while !queue.isEmpty {
      lateChecks.events = queue.events
      let areSingle = try queue.count > 16 ? areAllSingle(queue, transaction) : false
      try queue.forEach { (check) throws(SQLError) in
        if !areSingle || !check.rule.isUnique { try run(check, transaction) }
      }
      // What a foreign key's action brings about comes after all that the statement itself does: another of its actions may yet
      // take away a row that is in the way, and a chain of any length takes no stack.
      (queue, lateChecks) = (lateChecks, CheckQueue())
    }
  }

  func eventsOfActions() -> StatementEvents? { isActingForKey ? lateChecks.sharedEvents() : nil }

  private func run(_ check: PendingCheck, _ transaction: Transaction) throws(SQLError) {
    try checkInterrupt()
    let (old, new) = (check.old, check.new)
    switch check.rule.kind {
    case .reference: try require(check.rule, new ?? [], transaction)
    case .referenced(let table, _):
      guard let foreign = check.rule.foreignKey(in: try catalog()) else { return }
      try referenced(table, foreign, old ?? [], new, transaction)
    case .trigger(let trigger): if check.rule.takeCopy() { try fire(trigger, old: old, new: new) }
    case .unique(let table, let index): try requireSingle(table, index, new ?? [], transaction)
    }
    // Locks take room as writes do.
    try sqlErrors { () throws(TransactionError) in try transaction.makeRoom() }
  }

  /// A replica's rows were checked where they come from: dumps and copies of tables are loaded this way.
  var isReplica: Bool { settings.value("session_replication_role") == "replica" }

  /// A load would keep a check for each of its rows. But a referenced row that is there, and locked, stays; should this
  /// transaction itself take it away, the referenced side finds who refers to it. Of the other checks one is enough for each key.
  /// Those lock nothing yet: another session may be about to bring the row, or, before a commit, to replace it.
  func shorten(_ pending: PendingChecks, mayDrop: Bool, _ transaction: Transaction) throws(SQLError) {
    let isReplica = isReplica
    let catalog = try catalog()
    var awaited: Set<AwaitedRow> = []
    try pending.shorten { (check) throws(SQLError) in
      try checkInterrupt()
      if isReplica { return check.rule.isReference }
      guard mayDrop, case .reference = check.rule.kind, let values = check.new else { return false }
      if !deferredChecks.isDeferred(check.rule), let foreign = check.rule.foreignKey(in: catalog),
        try holdsReferenced(foreign, try foreign.referenced(by: values, self), locksMissing: false, transaction)
      {
        return true
      }
      return !awaited.insert(AwaitedRow(rule: ObjectIdentifier(check.rule), values: values)).inserted
    } _: { (queue) throws(SQLError) in
      try stow(&queue)
    }
  }

  private struct AwaitedRow: Hashable {
    var rule: ObjectIdentifier
    var values: [Datum]
  }

  /// `Key (a)=(1)`, or just `Key` for who may not read it.
  func describe(_ table: TableDescriptor, _ columns: [Int], _ values: [Datum]) -> String {
    guard (try? rights())?.maySee(columns, of: table) == true else { return "Key" }
    let arena = Arena()
    defer { withExtendedLifetime(arena) {} }
    let names = columns.map { table.column($0).name }.joined(separator: ", ")
    let texts = zip(columns, values).map {
      TableWriter.text($1.value(in: arena), table.column($0).type.id, textFormat)
    }
    return "Key (\(names))=(\(texts.joined(separator: ", ")))"
  }

  /// The values must be a key of the referenced table, now and until the transaction ends.
  ///
  /// - Parameter tries: bounds the looks for a missing row while others keep defining.
  private func require(_ rule: CheckRule, _ values: [Datum], _ transaction: Transaction, tries: Int = 8)
    throws(SQLError)
  {
    guard let foreign = rule.foreignKey(in: try catalog()) else { return }
    let sought = try foreign.referenced(by: values, self)
    if try holdsReferenced(foreign, sought, locksMissing: true, transaction) { return }
    // A definition may have written the table, or its index, anew.
    try freshSnapshot()
    if tries > 1, try catalog().serial != foreign.catalogSerial {
      return try require(rule, values, transaction, tries: tries - 1)
    }
    // Where the check was put off, the row may have been changed or removed since.
    let isMixed = values.contains(.null)
    guard
      try runReference(isMixed ? foreign.selectOne(like: sought) : foreign.selectOne, sought, foreign.parameterTypes)
        > 0
    else { return }
    if transaction.isolation == .repeatableRead { try refuseVanishedRow(foreign, sought, transaction) }
    let (table, parent, key) = (foreign.child, foreign.parent, foreign.key)
    throw SQLError(
      .foreignKeyViolation,
      "insert or update on table \"\(table.name)\" violates foreign key constraint \"\(key.name)\"",
      detail: isMixed
        ? "MATCH FULL does not allow mixing of null and nonnull key values."
        : "\(describe(table, key.columns, values)) is not present in table \"\(parent.name)\".",
      schema: try catalog().schema(table.schema)?.name, table: table.name, constraint: key.name)
  }

  /// Whether rows of `table` refer to none of `parent`: one join for all of them.
  func hasOrphans(_ table: TableDescriptor, _ key: ForeignKey, _ parent: TableDescriptor) throws(SQLError) -> Bool {
    let own = key.columns.map { "c." + SQLWriter.quoted(table.column($0).name) }
    let equal = zip(key.columns, key.referencedColumns.map { parent.column($0) }).map {
      "c.\(table.column($0).text(comparedWith: $1.type.id)) = p.\(SQLWriter.quoted($1.name))"
    }
    let refers = own.map { "\($0) IS NOT NULL" }.joined(separator: key.matchFull ? " OR " : " AND ")
    let text = """
      SELECT count(*) FROM \(try catalog().ownRows(of: table)) c WHERE (\(refers)) AND NOT EXISTS (
        SELECT FROM \(try catalog().ownRows(of: parent)) p WHERE \(equal.joined(separator: " AND "))) HAVING count(*) > 0
      """
    return try runReference(text, [], []) > 0
  }

  /// The referenced row is gone. While the snapshot shows it, that is a conflict with who took it away, and no violation.
  private func refuseVanishedRow(
    _ foreign: PreparedForeignKey, _ values: [Datum], _ transaction: Transaction
  ) throws(SQLError) {
    guard let entry = try foreign.entry(values, self)?.key.array else { return }
    try sqlErrors { () throws(TransactionError) in
      if try transaction.get(entry) != nil { try transaction.needNewerSnapshot(for: entry) }
    }
  }

  /// Locks the row that the values refer to; returns whether it is there.
  ///
  /// - Parameter locksMissing: also where it is not to be seen, and so waits for whoever is writing it.
  private func holdsReferenced(
    _ foreign: PreparedForeignKey, _ values: [Datum], locksMissing: Bool, _ transaction: Transaction
  ) throws(SQLError) -> Bool {
    guard let (key, target) = try foreign.entry(values, self) else { return false }
    if !locksMissing, try !isPresent(key, transaction) { return false }
    func lock(_ row: Bytes) throws(SQLError) -> Bool {
      try sqlErrors { () throws(TransactionError) in
        _ = unsafe try transaction.lock(row.buffer, .keyShare, .wait)
        return unsafe try transaction.getLatest(row.buffer, abridged: true) != nil
      }
    }
    if target.isPrimary { return try lock(key) }
    // While the lock is waited for, the entry may come to name another row: one with a new primary key, say.
    var rowKey = ByteBuffer(capacity: 64)
    var locked = ByteBuffer(capacity: 64)
    var isThere = false
    while let entry = unsafe try sqlErrors({ () throws(TransactionError) in unsafe try transaction.getLatest(key.buffer)
    }) {
      rowKey.removeAll()
      try IndexEntry.rowKey(unsafe Bytes(entry), key: key, table: target.storage, into: &rowKey)
      if rowKey.bytes.equals(locked.bytes) { return isThere }
      isThere = try lock(rowKey.bytes)
      swap(&rowKey, &locked)
    }
    return false
  }

  // MARK: The referenced side

  /// - Parameter parent: the table, or the partition, whose row had the key `old`.
  private func referenced(
    _ parent: TableDescriptor, _ foreign: PreparedForeignKey, _ old: [Datum], _ new: [Datum]?,
    _ transaction: Transaction, action given: ForeignKey.Action? = nil
  ) throws(SQLError) {
    let (child, key) = (foreign.child, foreign.key)
    let action = given ?? (new == nil ? key.onDelete : key.onUpdate)
    // The key may be there again: another row took it, or this one came back. An action is for the row that had it.
    if action == .noAction, let entry = try foreign.entry(old, self), try isPresent(entry.key, transaction) { return }
    if transaction.isolation != .readCommitted { try refuseNewerRows(foreign, old, transaction) }
    switch action {
    case .noAction, .restrict:
      var found = try runReference(foreign.selectOne, old, foreign.parameterTypes)
      // Somebody may be deleting them.
      if found > 0, try runReference(foreign.lockOne, old, foreign.parameterTypes) == 0 {
        // A row that has got another primary key may have looked deleted (MovedKeys.swift).
        try freshSnapshot()
        found = try runReference(foreign.selectOne, old, foreign.parameterTypes)
      }
      guard found == 0 else {
        throw SQLError(
          .foreignKeyViolation,
          "update or delete on table \"\(parent.name)\" violates foreign key constraint \"\(key.name)\" on table \"\(child.name)\"",
          detail:
            "\(describe(parent, key.referencedColumns, old)) is still referenced from table \"\(child.name)\".",
          schema: try catalog().schema(child.schema)?.name, table: child.name, constraint: key.name)
      }
    case .cascade, .setNull, .setDefault:
      let values = action == .cascade ? old + (new ?? []) : old
      while true {
        let lost = transaction.lostTrackCount
        try act(new == nil ? foreign.onDelete : foreign.onUpdate, values, foreign)
        if transaction.lostTrackCount == lost { break }
        // Here, too, a row may only have looked deleted.
        try freshSnapshot()
      }
      // The default may be the very key that is gone: then no row has changed, and none was checked.
      if action == .setDefault { try referenced(parent, foreign, old, new, transaction, action: .noAction) }
    }
  }

  /// Runs an action. Who sets it off need have no rights on the table: its checks and BEFORE triggers run as its owner.
  private func act(_ text: String, _ values: [Datum], _ foreign: PreparedForeignKey) throws(SQLError) {
    func run() throws(SQLError) { _ = try runReference(text, values, foreign.parameterTypes) }
    guard foreign.runsOwnersCode, try rights().id != foreign.child.owner else { return try run() }
    try acting(as: foreign.child.owner, run)
  }

  /// From repeatable read on a transaction does not see rows that began to refer to the key after its snapshot: if there
  /// are any, it needs a newer one. Serializable needs this too: whoever added them may run at a lower level.
  private func refuseNewerRows(
    _ foreign: PreparedForeignKey, _ values: [Datum], _ own: Transaction
  ) throws(SQLError) {
    let snapshot = try sqlErrors { () throws(TransactionError) in try own.snapshot }
    guard database.manager.visibleVersion > snapshot, !own.isNewest(snapshot) else { return }
    func count(_ asOf: Version?) throws(SQLError) -> Int {
      let database = self.database
      let id = self.id
      let probe = try sqlErrors { () throws(TransactionError) in
        try database.manager.begin(
          TransactionOptions(isolation: .repeatableRead, isReadOnly: true, asOf: asOf, session: id))
      }
      self.transaction = probe
      defer {
        self.transaction = own
        probe.rollback()
      }
      return try runReference(foreign.selectAll, values, foreign.parameterTypes)
    }
    guard case let now = try count(nil), now > 0, try now > count(snapshot) else { return }
    try sqlErrors { () throws(TransactionError) in try own.needNewerSnapshot(for: KeySpace.range(foreign.child.storage))
    }
  }

  private func isPresent(_ key: Bytes, _ transaction: Transaction) throws(SQLError) -> Bool {
    try sqlErrors { () throws(TransactionError) in unsafe try transaction.getLatest(key.buffer, abridged: true) != nil }
  }

  /// Runs a statement of the system's own in the transaction; returns how many rows it gave.
  private func runReference(
    _ text: String, _ parameters: [Datum], _ types: [SQLType]
  ) throws(SQLError) -> Int {
    // Within functions these statements have writers of their own: one around them may be at work with the table's.
    let text = routines.depth > 0 ? text + " " : text
    isActingForKey = true
    defer { isActingForKey = false }
    let statement: PreparedStatement
    if let known = referenceStatements[text], types.starts(with: known.givenTypes) {
      statement = known
    } else {
      let all = Array(types.prefix(parameters.count))
      guard let parsed = try SQLParser.parseStatement(text) else { return 0 }
      statement = PreparedStatement(text: text, statement: parsed.statement, position: 0, parameterTypes: all)
      statement.isInternal = true
      // One at a time: a table may have hundreds that refer to it, whose turns come one after another.
      if referenceStatements.count > 1024, let some = referenceStatements.keys.randomElement() {
        referenceStatements[some] = nil
      }
      referenceStatements[text] = statement
    }
    let runner = try self.runner(statement)
    var count = 0
    _ = unsafe try runner.run(self, parameters) { (_) throws(SQLError) in count += 1 }
    return count
  }
}
