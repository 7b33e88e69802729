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
      try queue.forEach { (check) throws(SQLError) in try run(check, transaction) }
      // What a foreign key's action brings about comes after all that the statement itself does: another of its actions may yet
      // take away a row that is in the way, and a chain of any length takes no stack.
      (queue, lateChecks) = (lateChecks, CheckQueue())
    }
  }

  private func run(_ check: PendingCheck, _ transaction: Transaction) throws(SQLError) {
    try checkInterrupt()
    let (old, new) = (check.old, check.new)
    switch check.rule.kind {
    case .reference(let table, let key): try require(table, key, new ?? [], transaction)
    case .referenced(let table, let reference): try referenced(table, reference, old ?? [], new, transaction)
    case .trigger(let trigger): try fire(trigger, old: old, new: new)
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
    var awaited: Set<AwaitedRow> = []
    try pending.shorten { (check) throws(SQLError) in
      try checkInterrupt()
      if isReplica { return check.rule.isReference }
      guard mayDrop, case .reference(_, let key) = check.rule.kind, let values = check.new else { return false }
      if !deferredChecks.isDeferred(check.rule), let parent = try catalog().tables[key.referencedTable],
        try holdsReferenced(parent, key, values, locksMissing: false, transaction)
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

  func describe(_ table: TableDescriptor, _ columns: [Int], _ values: [Datum]) -> String {
    let arena = Arena()
    defer { withExtendedLifetime(arena) {} }
    let names = columns.map { table.column($0).name }.joined(separator: ", ")
    let texts = zip(columns, values).map {
      TableWriter.text($1.value(in: arena), table.column($0).type.id, textFormat)
    }
    return "(\(names))=(\(texts.joined(separator: ", ")))"
  }

  /// The values must be a key of the referenced table, now and until the transaction ends.
  private func require(
    _ table: TableDescriptor, _ key: ForeignKey, _ values: [Datum], _ transaction: Transaction
  ) throws(SQLError) {
    let catalog = try catalog()
    guard let parent = catalog.tables[key.referencedTable] else { return }
    if try holdsReferenced(parent, key, values, locksMissing: true, transaction) { return }
    // Where the check was put off, the row may have been changed or removed since.
    let child = catalog.tables[table.id] ?? table
    let condition = key.columns.enumerated().map { "\(SQLWriter.quoted(child.column($1).name)) = $\($0 + 1)" }
    let text = "SELECT 1 FROM \(try rows(of: child)) WHERE \(condition.joined(separator: " AND ")) LIMIT 1"
    guard try runReference(text, values, key, child) > 0 else { return }
    if transaction.isolation == .repeatableRead { try refuseVanishedRow(parent, key, values, transaction) }
    throw SQLError(
      .foreignKeyViolation,
      "insert or update on table \"\(table.name)\" violates foreign key constraint \"\(key.name)\"",
      detail: "Key \(describe(table, key.columns, values)) is not present in table \"\(parent.name)\".",
      schema: catalog.schema(table.schema)?.name, table: table.name, constraint: key.name)
  }

  /// Whether rows of `table` refer to none of `parent`: one join for all of them.
  func hasOrphans(_ table: TableDescriptor, _ key: ForeignKey, _ parent: TableDescriptor) throws(SQLError) -> Bool {
    let own = key.columns.map { "c." + SQLWriter.quoted(table.column($0).name) }
    let equal = zip(own, key.referencedColumns).map { "\($0) = p.\(SQLWriter.quoted(parent.column($1).name))" }
    let refers = own.map { "\($0) IS NOT NULL" }.joined(separator: key.matchFull ? " OR " : " AND ")
    let text = """
      SELECT count(*) FROM \(try rows(of: table)) c WHERE (\(refers)) AND NOT EXISTS (
        SELECT FROM \(try rows(of: parent)) p WHERE \(equal.joined(separator: " AND "))) HAVING count(*) > 0
      """
    return try runReference(text, [], key, table) > 0
  }

  /// The referenced row is gone. While the snapshot shows it, that is a conflict with who took it away, and no violation.
  private func refuseVanishedRow(
    _ parent: TableDescriptor, _ key: ForeignKey, _ values: [Datum], _ transaction: Transaction
  ) throws(SQLError) {
    var bytes = ByteBuffer(capacity: 64)
    let names = key.referencedColumns.map { parent.column($0).name }
    guard try entry(of: key, names, values, into: &bytes) != nil else { return }
    let entry = unsafe Array(bytes.bytes.buffer)
    try sqlErrors { () throws(TransactionError) in
      if try transaction.get(entry) != nil { try transaction.needNewerSnapshot(for: entry) }
    }
  }

  /// Locks the row that the values refer to; returns whether it is there.
  ///
  /// - Parameter locksMissing: also where it is not to be seen, and so waits for whoever is writing it.
  private func holdsReferenced(
    _ parent: TableDescriptor, _ key: ForeignKey, _ values: [Datum], locksMissing: Bool, _ transaction: Transaction
  ) throws(SQLError) -> Bool {
    let names = key.referencedColumns.map { parent.column($0).name }
    var bytes = ByteBuffer(capacity: 64)
    guard let (table, index) = try entry(of: key, names, values, into: &bytes) else { return false }
    if !locksMissing,
      try sqlErrors({ () throws(TransactionError) in unsafe try transaction.getLatest(bytes.bytes.buffer) == nil })
    {
      return false
    }
    return try lockReferenced(table, index, bytes.bytes, transaction)
  }

  /// Writes the key of the entry that a row with these values has in the index that makes them a key.
  ///
  /// - Returns: the index, and its table: the referenced one, or its partition that would hold the row. Nil if there can be no
  ///   such row.
  private func entry(
    of key: ForeignKey, _ names: [String], _ values: [Datum], into bytes: inout ByteBuffer
  ) throws(SQLError) -> (TableDescriptor, IndexDescriptor)? {
    let catalog = try catalog()
    let arena = Arena()
    defer { withExtendedLifetime(arena) {} }
    guard var table = catalog.tables[key.referencedTable] else { return nil }
    while table.isPartitioned {
      let shape = table
      guard let chooser = try partitionChooser(table),
        let id = chooser.partition({ place in
          names.firstIndex(of: shape.columns[place].name).map { values[$0].value(in: arena) }
        }), let next = catalog.tables[id]
      else { return nil }
      table = next
    }
    guard let index = catalog.index(key.referencedIndex, of: table) else { return nil }
    bytes.append(KeySpace.prefix(index.storage))
    for part in index.keys {
      guard let column = part.column, let position = names.firstIndex(of: table.column(column).name) else { continue }
      let value = values[position].value(in: arena)
      if value.kind == .int, part.type.id == .int4, Int32(exactly: value.int) == nil { return nil }
      if value.kind == .int, part.type.id == .int2, Int16(exactly: value.int) == nil { return nil }
      KeyCodec.append(
        value, KeyColumn(part.type, descending: part.descending, nullsFirst: part.nullsFirst), to: &bytes)
    }
    return (table, index)
  }

  private func lockReferenced(
    _ parent: TableDescriptor, _ index: IndexDescriptor, _ key: Bytes, _ transaction: Transaction
  ) throws(SQLError) -> Bool {
    func lock(_ row: Bytes) throws(SQLError) -> Bool {
      try sqlErrors { () throws(TransactionError) in
        _ = unsafe try transaction.lock(row.buffer, .keyShare, .wait)
        return unsafe try transaction.getLatest(row.buffer) != nil
      }
    }
    if index.isPrimary { return try lock(key) }
    // While the lock is waited for, the entry may come to name another row: one with a new primary key, say.
    var rowKey = ByteBuffer(capacity: 64)
    var locked = ByteBuffer(capacity: 64)
    var isThere = false
    while let entry = unsafe try sqlErrors({ () throws(TransactionError) in unsafe try transaction.getLatest(key.buffer)
    }) {
      rowKey.removeAll()
      try IndexEntry.rowKey(unsafe Bytes(entry), key: key, table: parent.storage, into: &rowKey)
      if rowKey.bytes.equals(locked.bytes) { return isThere }
      isThere = try lock(rowKey.bytes)
      swap(&rowKey, &locked)
    }
    return false
  }

  // MARK: The referenced side

  private func referenced(
    _ parent: TableDescriptor, _ reference: CatalogSnapshot.Reference, _ old: [Datum], _ new: [Datum]?,
    _ transaction: Transaction, action given: ForeignKey.Action? = nil
  ) throws(SQLError) {
    let catalog = try catalog()
    guard let child = catalog.tables[reference.table] else { return }
    let key = reference.key
    let action = given ?? (new == nil ? key.onDelete : key.onUpdate)
    // The key may be there again: another row took it, or this one came back. An action is for the row that had it.
    if action == .noAction, try isPresent(parent, key, old, transaction) { return }
    if transaction.isolation != .readCommitted { try refuseNewerRows(reference, child, old, transaction) }
    let columns = key.columns.map { SQLWriter.quoted(child.column($0).name) }
    let name = try rows(of: child)
    let condition = columns.enumerated().map { "\($1) = $\($0 + 1)" }.joined(separator: " AND ")
    switch action {
    case .noAction, .restrict:
      let found = try runReference("SELECT 1 FROM \(name) WHERE \(condition) LIMIT 1", old, key, child)
      guard found == 0 else {
        throw SQLError(
          .foreignKeyViolation,
          "update or delete on table \"\(parent.name)\" violates foreign key constraint \"\(key.name)\" on table \"\(child.name)\"",
          detail:
            "Key \(describe(parent, key.referencedColumns, old)) is still referenced from table \"\(child.name)\".",
          schema: catalog.schema(child.schema)?.name, table: child.name, constraint: key.name)
      }
    case .cascade:
      if let new {
        let sets = columns.enumerated().map { "\($1) = $\(old.count + $0 + 1)" }.joined(separator: ", ")
        _ = try runReference("UPDATE \(name) SET \(sets) WHERE \(condition)", old + new, key, child)
      } else {
        _ = try runReference("DELETE FROM \(name) WHERE \(condition)", old, key, child)
      }
    case .setNull, .setDefault:
      let chosen = new == nil && !key.setColumns.isEmpty ? key.setColumns : key.columns
      let word = action == .setNull ? "NULL" : "DEFAULT"
      let sets = chosen.map { "\(SQLWriter.quoted(child.column($0).name)) = \(word)" }.joined(separator: ", ")
      _ = try runReference("UPDATE \(name) SET \(sets) WHERE \(condition)", old, key, child)
      // The default may be the very key that is gone: then no row has changed, and none was checked.
      if action == .setDefault { try referenced(parent, reference, old, new, transaction, action: .noAction) }
    }
  }

  /// From repeatable read on a transaction does not see rows that began to refer to the key after its snapshot: if there
  /// are any, it needs a newer one. Serializable needs this too: whoever added them may run at a lower level.
  private func refuseNewerRows(
    _ reference: CatalogSnapshot.Reference, _ child: TableDescriptor, _ values: [Datum], _ own: Transaction
  ) throws(SQLError) {
    let snapshot = try sqlErrors { () throws(TransactionError) in try own.snapshot }
    let condition = reference.key.columns.enumerated().map {
      "\(SQLWriter.quoted(child.column($1).name)) = $\($0 + 1)"
    }
    let text = "SELECT 1 FROM \(try rows(of: child)) WHERE \(condition.joined(separator: " AND "))"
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
      return try runReference(text, values, reference.key, child)
    }
    guard try count(nil) > count(snapshot) else { return }
    try sqlErrors { () throws(TransactionError) in try own.needNewerSnapshot(for: KeySpace.range(child.storage)) }
  }

  private func isPresent(
    _ parent: TableDescriptor, _ key: ForeignKey, _ values: [Datum], _ transaction: Transaction
  ) throws(SQLError) -> Bool {
    let names = key.referencedColumns.map { parent.column($0).name }
    var bytes = ByteBuffer(capacity: 64)
    guard try entry(of: key, names, values, into: &bytes) != nil else { return false }
    return try sqlErrors { () throws(TransactionError) in
      unsafe try transaction.getLatest(bytes.bytes.buffer) != nil
    }
  }

  /// The table as these statements name it: without the tables that inherit from it, which do not have its foreign keys.
  private func rows(of table: TableDescriptor) throws(SQLError) -> String {
    let schema = try catalog().schema(table.schema)?.name ?? "public"
    return "\(table.isPartitioned ? "" : "ONLY ")\(SQLWriter.quoted(schema)).\(SQLWriter.quoted(table.name))"
  }

  /// Runs a statement of the system's own in the transaction; returns how many rows it gave or changed.
  private func runReference(
    _ text: String, _ parameters: [Datum], _ key: ForeignKey, _ child: TableDescriptor
  ) throws(SQLError) -> Int {
    // Within functions these statements have writers of their own: one around them may be at work with the table's.
    let text = routines.depth > 0 ? text + " " : text
    isActingForKey = true
    defer { isActingForKey = false }
    let statement: PreparedStatement
    if let known = referenceStatements[text] {
      statement = known
    } else {
      let types = key.columns.map { SQLType(child.column($0).type.id) }
      let all = Array((types + types).prefix(parameters.count))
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
    let tag = unsafe try runner.run(self, parameters) { (_) throws(SQLError) in count += 1 }
    return tag.hasPrefix("SELECT") ? count : Int(tag.split(separator: " ").last ?? "0") ?? 0
  }
}
