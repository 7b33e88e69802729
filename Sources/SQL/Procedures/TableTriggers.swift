internal import Syntax
internal import Values

// The triggers of one table, as statements that change its rows fire them.
//
//   BEFORE STATEMENT ─ for each row: BEFORE ROW ─ the row is written ─ foreign keys, AFTER ROW ─ AFTER STATEMENT
//
// 1. BEFORE ROW may change the new row, or pass it over. AFTER ROW waits for the end of the statement (a deferred constraint
//    trigger for the commit), in one queue with the checks of foreign keys.
// 2. Triggers of one kind fire in the order of their names.
// 3. A function sees what the statement has written so far; the statement itself goes on in what was before it.

/// The active triggers of a table for one session.
final class TableTriggers {
  final class Entry {
    let descriptor: TriggerDescriptor
    let routine: Routine
    /// WHEN, over the new row and behind it the old one.
    let condition: CompiledExpression?
    /// Whether the program's own code is called.
    let isSystem: Bool
    /// Made when the trigger first fires.
    var prepared: PreparedTrigger?

    init(_ descriptor: TriggerDescriptor, _ routine: Routine, _ condition: CompiledExpression?) {
      self.descriptor = descriptor
      self.routine = routine
      self.condition = condition
      isSystem = routine.descriptor.isSystemTrigger
    }
  }

  let table: TableDescriptor
  let catalog: CatalogSnapshot
  let role: String
  private let entries: [Entry]
  /// Whether any fires for statements, or has transition tables.
  let concernsStatements: Bool
  private let rows: ValueBuffer

  init(_ table: TableDescriptor, _ binder: Binder, role: String) throws(SQLError) {
    self.table = table
    catalog = binder.catalog
    self.role = role
    var entries: [Entry] = []
    for trigger in catalog.triggers[table.id] ?? [] where trigger.isActive(role) {
      let written = catalog.callable(trigger.function)
      guard let routine = written ?? RoutineDescriptor.systemTrigger(trigger.function).map(Routine.init) else {
        continue
      }
      var condition: CompiledExpression?
      if let stored = trigger.condition {
        condition = try CompiledExpression(
          try binder.triggerCondition(stored.tree, table).withoutPositions, asCondition: true)
      }
      entries.append(Entry(trigger, routine, condition))
    }
    self.entries = entries
    concernsStatements = entries.map(\.descriptor).contains {
      !$0.kind.contains(.row) || ($0.oldTable ?? $0.newTable) != nil
    }
    rows = ValueBuffer(table.columns.count * 2)
  }

  var isEmpty: Bool { entries.isEmpty }

  /// The triggers that fire when `kind` happens; `updated` are the places that UPDATE sets.
  func matching(_ kind: TriggerKind, updated: [Int]) -> [Entry] {
    entries.filter { entry in
      let own = entry.descriptor.kind
      guard own.isSuperset(of: kind), own.contains(.before) == kind.contains(.before),
        own.contains(.row) == kind.contains(.row), own.contains(.insteadOf) == kind.contains(.insteadOf)
      else { return false }
      guard kind.contains(.update), !entry.descriptor.columns.isEmpty else { return true }
      return entry.descriptor.columns.contains { table.changes($0, whenSetting: updated) }
    }
  }

  /// Whether any trigger fires for rows, or reads the tables of what changed.
  func needsRows(_ event: TriggerKind) -> Bool {
    entries.contains { $0.descriptor.kind.contains(event) && $0.descriptor.kind.contains(.row) }
  }
  func transitions(_ event: TriggerKind) -> (old: Bool, new: Bool) {
    let fitting = entries.filter { $0.descriptor.kind.contains(event) }
    return (fitting.contains { $0.descriptor.oldTable != nil }, fitting.contains { $0.descriptor.newTable != nil })
  }

  /// Whether WHEN holds.
  func holds(
    _ entry: Entry, old: ValueBuffer?, new: ValueBuffer?, _ context: inout EvaluationContext
  ) throws(SQLError) -> Bool {
    guard let condition = entry.condition else { return true }
    let width = table.columns.count
    for place in 0..<width {
      rows[place] = new?[place] ?? .null
      rows[width + place] = old?[place] ?? .null
    }
    return unsafe try condition.matches(row: rows.pointer, &context)
  }
}

extension TriggerDescriptor {
  /// Whether it fires in a session of this `session_replication_role`.
  func isActive(_ role: String) -> Bool {
    switch state {
    case .always: true
    case .disabled: false
    case .origin: role != "replica"
    case .replica: role == "replica"
    }
  }
  /// Whether UPDATE OF or WHEN has the column.
  func names(_ column: ColumnDescriptor, of table: TableDescriptor) -> Bool {
    if columns.contains(column.number) { return true }
    var found = false
    _ = condition?.tree.mapped { node in
      if case .column(let parts) = node.kind, parts.last == column.name { found = true }
      return node
    }
    return found
  }
  var timing: String { kind.contains(.before) ? "BEFORE" : kind.contains(.insteadOf) ? "INSTEAD OF" : "AFTER" }
}

extension Binder {
  /// The WHEN of a trigger: `new` and `old` are rows side by side.
  func triggerCondition(
    _ tree: Syntax.Expression, _ table: TableDescriptor, isWritten: Bool = false
  ) throws(SQLError) -> TypedExpression {
    let scope = Scope(parent: nil)
    for (index, name) in ["new", "old"].enumerated() {
      let columns = table.live.map {
        ScopeColumn(
          name: $0.name, expression: .column(index * table.columns.count + $0.place, $0.type), table: nil, number: nil)
      }
      var item = RangeItem(alias: name, schema: nil, columns: columns, rowsOf: table.id)
      (item.relation, item.isOnly) = (table.id, true)
      scope.namespace.items.append(item)
    }
    return try storedExpression(isWritten: isWritten) { () throws(SQLError) in
      try condition(tree, scope, .check, "WHEN")
    }
  }
}

/// A trigger's function, and what its TG_ variables are told.
final class PreparedTrigger {
  /// `RoutineEpoch.number`.
  let epoch: Int
  private let catalog: CatalogSnapshot
  let program: Program
  /// What the function is where it only computes.
  let computed: ComputedTrigger?
  private let trigger: TriggerDescriptor
  private let table: TableDescriptor
  private let arena = Arena(initialBytes: 256)
  private var known: [(event: TriggerKind, values: ValueBuffer)] = []

  init(
    _ epoch: RoutineEpoch, _ program: Program, _ computed: ComputedTrigger?, _ trigger: TriggerDescriptor,
    _ table: TableDescriptor
  ) {
    (self.epoch, catalog) = (epoch.number, epoch.catalog)
    self.program = program
    self.computed = computed
    self.trigger = trigger
    self.table = table
  }

  /// The values of the TG_ variables, in the order of `names`.
  func told(_ names: [String], _ event: TriggerKind) throws(SQLError) -> ValueBuffer {
    if let same = known.first(where: { $0.event == event }) { return same.values }
    let values = ValueBuffer(names.count)
    for (index, name) in names.enumerated() { values[index] = try value(name, event) }
    known.append((event, values))
    return values
  }

  private func value(_ name: String, _ event: TriggerKind) throws(SQLError) -> Value {
    switch name {
    case "tg_name": return Value(arena.copy(trigger.name))
    case "tg_when": return Value(arena.copy(trigger.timing))
    case "tg_level": return Value(arena.copy(trigger.kind.contains(.row) ? "ROW" : "STATEMENT"))
    case "tg_op": return Value(arena.copy(event.verb))
    case "tg_relid": return Value(Int64(table.id.rawValue))
    case "tg_relname", "tg_table_name": return Value(arena.copy(table.name))
    case "tg_table_schema": return Value(arena.copy(catalog.schema(table.schema)?.name ?? ""))
    case "tg_nargs": return Value(Int64(trigger.arguments.count))
    default:
      if trigger.arguments.isEmpty { return .null }
      // Counted from 0.
      let texts = trigger.arguments.map { Value(arena.copy($0)) }
      return try ArrayBuilder.make(
        texts, element: .text, dimensions: [(length: texts.count, lowerBound: 0)], arena)
    }
  }
}

extension TriggerKind {
  /// What happens, in words.
  fileprivate var verb: String {
    switch self {
    case .insert: "INSERT"
    case .update: "UPDATE"
    case .delete: "DELETE"
    default: "TRUNCATE"
    }
  }
}

/// A trigger that waits for the end of the statement, or of the transaction.
struct PendingTrigger {
  let triggers: TableTriggers
  let entry: TableTriggers.Entry
  let event: TriggerKind
  let transitions: TransitionRows?
}

/// Fires the triggers of one statement.
final class TriggerRunner {
  private let triggers: TableTriggers
  private let services: any StatementServices
  private let updated: [Int]
  private var events: [UInt8: StatementEvents.Event] = [:]
  private var matched: [UInt8: [TableTriggers.Entry]] = [:]

  init(_ triggers: TableTriggers, _ services: any StatementServices, updated: [Int]) {
    self.triggers = triggers
    self.services = services
    self.updated = updated
  }

  private func matching(_ kind: TriggerKind) -> [TableTriggers.Entry] {
    if let known = matched[kind.rawValue] { return known }
    let found = triggers.matching(kind, updated: updated)
    matched[kind.rawValue] = found
    return found
  }

  // MARK: Statements

  func begin(_ event: TriggerKind, among shared: StatementEvents = StatementEvents()) throws(SQLError) {
    let state = shared.event(event, of: triggers.table)
    events[event.rawValue] = state
    guard !state.hasBegun else { return }
    state.hasBegun = true
    for entry in matching([.before, event]) {
      _ = try services.fire(entry, triggers.table, event, old: nil, new: nil, nil, into: Arena(initialBytes: 64))
    }
    let (old, new) = triggers.transitions(event)
    guard old || new else { return }
    let rows = TransitionRows()
    let width = triggers.table.livePlaces.count
    if old { rows.old = services.keptRows(width: width) }
    if new { rows.new = services.keptRows(width: width) }
    state.transitions = rows
  }

  func end(_ event: TriggerKind, _ pending: inout CheckQueue) {
    for entry in matching(event) {
      let rule = rule(entry, event)
      rule.copyCount += 1
      pending.append(PendingCheck(rule: rule))
    }
  }

  private func rule(_ entry: TableTriggers.Entry, _ event: TriggerKind) -> CheckRule {
    let state = events[event.rawValue] ?? StatementEvents.Event()
    if let known = state.rules.first(where: { $0.trigger?.entry === entry }) { return known }
    let rule = CheckRule(
      .trigger(PendingTrigger(triggers: triggers, entry: entry, event: event, transitions: state.transitions)))
    state.rules.append(rule)
    events[event.rawValue] = state
    return rule
  }

  // MARK: Rows

  /// Fires BEFORE ROW; false if the row is to be passed over. `new` becomes what the functions make of it.
  func before(
    _ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?, _ context: inout EvaluationContext
  ) throws(SQLError) -> Bool {
    for entry in matching([.row, .before, event]) where try triggers.holds(entry, old: old, new: new, &context) {
      guard try services.fire(entry, triggers.table, event, old: old, new: new, nil, into: context.arena) else {
        return false
      }
    }
    return true
  }

  /// Has the triggers of a view change one of its rows; false if a function passes it over. `new` becomes what they return.
  func instead(
    _ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?, _ context: inout EvaluationContext
  ) throws(SQLError) -> Bool {
    for entry in matching([.row, .insteadOf, event]) {
      guard try services.fire(entry, triggers.table, event, old: old, new: new, nil, into: context.arena) else {
        return false
      }
    }
    return true
  }

  /// Notes the row for transition tables.
  func collect(_ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?) throws(SQLError) {
    guard let rows = events[event.rawValue]?.transitions else { return }
    for (kept, row) in [(rows.old, old), (rows.new, new)] {
      guard let kept, let row else { continue }
      try kept.addRow()
      for (index, place) in triggers.table.livePlaces.enumerated() { kept.set(index, row[place]) }
    }
  }

  /// Notes the row for AFTER ROW and for transition tables.
  func after(
    _ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?, _ pending: inout CheckQueue,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    try collect(event, old: old, new: new)
    let entries = matching([.row, event])
    if entries.isEmpty { return }
    var (oldData, newData): ([Datum]?, [Datum]?)
    for entry in entries where try triggers.holds(entry, old: old, new: new, &context) {
      if oldData == nil, let old { oldData = (0..<old.count).map { Datum(old[$0]) } }
      if newData == nil, let new { newData = (0..<new.count).map { Datum(new[$0]) } }
      pending.append(PendingCheck(rule: rule(entry, event), old: oldData, new: newData))
    }
  }
}
