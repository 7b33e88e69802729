internal import Values

// The parts of a WITH, and the actions of foreign keys for each of a statement's rows, are one statement to triggers:
//
// 1. BEFORE STATEMENT fires for the first of them that does something of its kind to its table.
// 2. Each queues AFTER STATEMENT; it fires where it was queued last, and its transition tables have the rows of all.
// 3. Transition tables that a trigger has seen take no more rows: what comes later begins anew.

/// What one statement does to tables with triggers.
final class StatementEvents {
  /// INSERT, UPDATE, DELETE or TRUNCATE of one table.
  final class Event {
    var hasBegun = false
    var transitions: TransitionRows?
    var rules: [CheckRule] = []
  }
  private struct Name: Hashable {
    var table: ObjectID
    var kind: UInt8
  }
  private var events: [Name: Event] = [:]

  func event(_ kind: TriggerKind, of table: TableDescriptor) -> Event {
    let name = Name(table: table.id, kind: kind.rawValue)
    if let known = events[name], known.transitions?.isSeen != true { return known }
    let event = Event()
    events[name] = event
    return event
  }
}

/// The rows that a statement has changed, for triggers with transition tables.
final class TransitionRows {
  var old: KeptRows?
  var new: KeptRows?
  var isSeen = false
}
