internal import Syntax
internal import Values

/// What is to be done for rows at the end of their statement, or of their transaction.
final class CheckRule {
  enum Kind {
    /// The new values of a foreign key must be in the referenced table.
    case reference(TableDescriptor, ForeignKey)
    /// Rows that refer to the old key, which is gone or changed to the new one.
    case referenced(TableDescriptor, CatalogSnapshot.Reference)
    /// An AFTER trigger, with the old and the new row.
    case trigger(PendingTrigger)
    /// The new values of a unique constraint that can be deferred must be those of one row.
    case unique(TableDescriptor, IndexDescriptor)
  }
  let kind: Kind
  /// The constraint's number, or that of its index, if it can be deferred.
  let deferrable: ObjectID?
  let isInitiallyDeferred: Bool
  private var prepared: PreparedForeignKey?
  /// Of a trigger for statements: how often it is queued (StatementEvents.swift).
  var copyCount = 0

  /// - Parameter action: of a foreign key, what becomes of the rows that refer. Only a refusal without one can wait for the commit.
  init(_ kind: Kind, action: ForeignKey.Action = .noAction) {
    self.kind = kind
    let (id, isDeferrable, isDeferred) =
      switch kind {
      case .reference(_, let key): (key.id, key.deferrable, key.initiallyDeferred)
      case .referenced(_, let other):
        (other.key.id, other.key.deferrable && action == .noAction, other.key.initiallyDeferred)
      case .trigger(let own):
        (own.entry.descriptor.id, own.entry.descriptor.deferrable, own.entry.descriptor.initiallyDeferred)
      case .unique(_, let index): (index.id, true, index.initiallyDeferred)
      }
    (deferrable, isInitiallyDeferred) = (isDeferrable ? id : nil, isDeferrable && isDeferred)
  }

  /// Its foreign key; nil if it is about none, or that was dropped since.
  func foreignKey(in catalog: CatalogSnapshot) -> PreparedForeignKey? {
    if let prepared, prepared.catalogSerial == catalog.serial { return prepared }
    func has(_ table: TableDescriptor?, _ key: ForeignKey) -> Bool {
      table?.foreignKeys.contains(where: { $0.id == key.id }) ?? false
    }
    switch kind {
    case .reference(let table, let key):
      // A new key is validated before its table has it.
      guard has(catalog.tables[table.id], key) || !has(table, key) else { return nil }
      prepared = PreparedForeignKey(key, of: table.id, catalog)
    case .referenced(let table, let other):
      guard has(catalog.tables[other.table], other.key) else { return nil }
      prepared = PreparedForeignKey(other.key, of: other.table, numbering: catalog.tables[table.id] ?? table, catalog)
    case .trigger, .unique: break
    }
    return prepared
  }

  /// One of its checks has its turn: false if a later copy stands for it.
  func takeCopy() -> Bool {
    copyCount = max(copyCount - 1, 0)
    return copyCount == 0
  }

  var isReference: Bool {
    switch kind {
    case .reference, .referenced: true
    case .unique, .trigger: false
    }
  }
  var trigger: PendingTrigger? { if case .trigger(let trigger) = kind { trigger } else { nil } }
}

/// A rule, and the values of one row that it waits for.
struct PendingCheck {
  let rule: CheckRule
  var old: [Datum]?
  var new: [Datum]?
}

/// What waits for the end of a statement, in order: one queue for all its parts, and all tables that they write to.
final class PendingChecks {
  var queue = CheckQueue()
  /// How many were left in memory when it was shortened last.
  private var keptCount = 0

  /// Whether it is time to `shorten` it: each check is looked at twice on average, at most.
  var isLong: Bool { queue.recent.count >= max(4096, 2 * keptCount) || queue.isLarge }

  /// - Parameter stow: is given the queue with those that are left.
  func shorten(
    dropping isDone: (PendingCheck) throws(SQLError) -> Bool, _ stow: (inout CheckQueue) throws(SQLError) -> Void
  ) throws(SQLError) {
    let wasLarge = queue.isLarge
    for check in queue.takeRecent() where try !isDone(check) { queue.append(check) }
    if wasLarge { try stow(&queue) }
    keptCount = queue.recent.count
  }

  /// All of them; then there are none.
  func take() -> CheckQueue {
    defer { (queue, keptCount) = (CheckQueue(), 0) }
    return queue
  }
}
