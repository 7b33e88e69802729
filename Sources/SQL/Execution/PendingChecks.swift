internal import Syntax
internal import Values

/// A check that waits for the end of the statement (or of the transaction).
struct PendingCheck {
  enum Kind {
    /// The values of a foreign key must be in the referenced table.
    case reference(TableDescriptor, ForeignKey, [Datum])
    /// Rows that refer to a key that is gone or changed.
    case referenced(TableDescriptor, CatalogSnapshot.Reference, old: [Datum], new: [Datum]?)
    /// A trigger that fires after the statement.
    case trigger(PendingTrigger)
    /// The values of a unique constraint that can be deferred must be those of one row.
    case unique(TableDescriptor, IndexDescriptor, [Datum])
  }
  var kind: Kind
  var isDeferred: Bool

  /// The constraint's name and whether it can be deferred.
  var constraint: (String, Bool) {
    switch kind {
    case .reference(_, let key, _): (key.name, key.deferrable)
    case .referenced(_, let reference, _, _): (reference.key.name, reference.key.deferrable)
    case .trigger(let trigger): (trigger.entry.descriptor.name, trigger.entry.descriptor.deferrable)
    case .unique(_, let index, _): (index.name, true)
    }
  }
  var isReference: Bool {
    switch kind {
    case .reference, .referenced: true
    case .unique, .trigger: false
    }
  }
  var isTrigger: Bool { if case .trigger = kind { true } else { false } }

  /// What it has of its row; the rest it has in common with the checks of other rows.
  var values: (old: [Datum]?, new: [Datum]?) {
    get {
      switch kind {
      case .reference(_, _, let values), .unique(_, _, let values): (nil, values)
      case .referenced(_, _, let old, let new): (old, new)
      case .trigger(let trigger): (trigger.old, trigger.new)
      }
    }
    set {
      let (old, new) = newValue
      kind =
        switch kind {
        case .reference(let table, let key, _): .reference(table, key, new ?? [])
        case .unique(let table, let index, _): .unique(table, index, new ?? [])
        case .referenced(let table, let reference, _, _): .referenced(table, reference, old: old ?? [], new: new)
        case .trigger(let own):
          .trigger(PendingTrigger(own.triggers, own.entry, own.event, old: old, new: new, transitions: own.transitions))
        }
    }
  }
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
