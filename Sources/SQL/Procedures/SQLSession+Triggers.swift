internal import Syntax
internal import Values

extension SQLSession {
  /// Whether there are any, active or not.
  func hasTriggers(_ table: TableDescriptor) throws(SQLError) -> Bool { try catalog().triggers[table.id] != nil }

  /// The triggers of a table that are active in this session; nil if there are none.
  func triggers(_ table: TableDescriptor) throws(SQLError) -> TableTriggers? {
    let catalog = try catalog()
    guard let all = catalog.triggers[table.id], !all.isEmpty else { return nil }
    let role = settings.value("session_replication_role") ?? "origin"
    if let known = tableTriggers[table.id], known.catalog === catalog, known.table === table, known.role == role {
      return known.isEmpty ? nil : known
    }
    let made = try TableTriggers(table, try makeBinder(checksRights: false), role: role)
    if tableTriggers.values.first?.catalog !== catalog { tableTriggers.removeAll() }
    // One at a time: rows may go to hundreds of partitions in turn.
    if tableTriggers.count > 1000, let some = tableTriggers.keys.randomElement() { tableTriggers[some] = nil }
    tableTriggers[table.id] = made
    return made.isEmpty ? nil : made
  }

  /// Calls a trigger's function, which may change `new`; false if it passes the row over.
  func fire(
    _ entry: TableTriggers.Entry, _ table: TableDescriptor, _ event: TriggerKind, old: ValueBuffer?,
    new: ValueBuffer?, _ transitions: TransitionRows?, into arena: Arena
  ) throws(SQLError) -> Bool {
    if appliesRow, triggerDepth == 0, !entry.descriptor.kind.contains(.row) { return true }
    if entry.isSystem {
      guard let row = try systemRow(entry, table, event, old: old, new: new, into: arena) else { return false }
      if let new { for (place, value) in zip(table.livePlaces, row) { new[place] = value } }
      return true
    }
    if transitions == nil, let known = entry.prepared, let computed = known.computed, known.epoch == routineEpoch.number
    {
      return try computed.fire(known, table, event, old: old, new: new, into: arena, self)
    }
    var tables: [String: SetFunction] = [:]
    var rows: [String: KeptRows] = [:]
    if let transitions {
      let trigger = entry.descriptor
      for (name, kept) in [(trigger.oldTable, transitions.old), (trigger.newTable, transitions.new)] {
        guard let name, let kept else { continue }
        tables[name] = Self.transitionTable(name, table)
        rows[name] = kept
        transitions.isSeen = true
      }
    }
    return try inTrigger(tables, rows) { () throws(SQLError) in
      try self.calling(entry.routine) { () throws(SQLError) in
        let prepared = try self.prepared(entry, table, hasTables: !tables.isEmpty)
        return try self.activate(
          prepared.program,
          { (activation) throws(SQLError) in try activation.take(prepared, table, event, old: old, new: new) },
          { (activation) throws(SQLError) in try activation.giveRow(table, to: new, arena) })
      }
    }
  }

  /// Runs `body` as a trigger that is being fired, with these transition tables.
  func inTrigger<T>(
    _ tables: [String: SetFunction] = [:], _ rows: [String: KeptRows] = [:], _ body: () throws(SQLError) -> T
  ) throws(SQLError) -> T {
    routines.transitions.append((tables, rows))
    defer { routines.transitions.removeLast() }
    return try body()
  }

  private func prepared(
    _ entry: TableTriggers.Entry, _ table: TableDescriptor, hasTables: Bool
  ) throws(SQLError) -> PreparedTrigger {
    let epoch = routineEpoch
    if let known = entry.prepared, known.epoch == epoch.number { return known }
    let trigger = entry.descriptor
    let program = try self.program(entry.routine, table: table, trigger: hasTables ? trigger.id : nil)
    let prepared = PreparedTrigger(epoch, program, ComputedTrigger(program, self), trigger, table)
    entry.prepared = prepared
    return prepared
  }

  /// A table of what the statement changed, as a function that the binder puts into FROM.
  private static func transitionTable(_ name: String, _ table: TableDescriptor) -> SetFunction {
    let columns = table.live.map { (name: $0.name, type: $0.type.id) }
    return SetFunction(name, [], columns: columns, .volatile, named: true) { (_, context) throws(SQLError) in
      let services = try ExecutionState.of(context).services
      return KeptIterator(services.transitionRows(name), width: columns.count)
    }
  }

  func transitionRows(_ name: String) -> KeptRows? { routines.transitions.last?.rows[name] }

  var triggerDepth: Int { routines.transitions.count }

  /// A trigger that waited.
  func fire(_ pending: PendingTrigger, old: [Datum]?, new: [Datum]?) throws(SQLError) {
    let arena = Arena(initialBytes: 1024)
    func buffer(_ data: [Datum]?) -> ValueBuffer? {
      guard let data else { return nil }
      let buffer = ValueBuffer(data.count)
      for index in data.indices { buffer[index] = data[index].value(in: arena) }
      return buffer
    }
    _ = try fire(
      pending.entry, pending.triggers.table, pending.event, old: buffer(old), new: buffer(new),
      pending.transitions, into: arena)
  }
}

extension Activation {
  /// Puts what a trigger is told into its variables.
  func take(
    _ trigger: PreparedTrigger, _ table: TableDescriptor, _ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?
  ) throws(SQLError) {
    guard let names = program.trigger else {
      throw SQLError(
        SQLState(rawValue: "39P01"), "function \(program.title) is no trigger function")
    }
    try lend(names.new, new, table)
    try lend(names.old, old, table)
    let told = try trigger.told(names.scalars, event)
    for (index, slot) in names.slots.enumerated() { lend(slot, told[index]) }
  }

  private func lend(_ record: Int, _ row: ValueBuffer?, _ table: TableDescriptor) throws(SQLError) {
    let base = try setRow(record, isThere: row != nil)
    guard let row else { return }
    for (index, place) in table.livePlaces.enumerated() { lend(base + index, row[place]) }
  }

  /// Puts the row that the function returned into `new`; false for NULL.
  func giveRow(_ table: TableDescriptor, to new: ValueBuffer?, _ arena: Arena) throws(SQLError) -> Bool {
    if let returnedRecord {
      let shape = try shape(returnedRecord)
      if let names = program.trigger, returnedRecord == names.new || returnedRecord == names.old {
        guard let new else { return true }
        for (index, place) in table.livePlaces.enumerated() {
          let value = values[shape.base + index]
          if !value.borrowsSame(as: new[place]) { new[place] = value.copied(into: arena) }
        }
        return true
      }
      try giveRow(table, shape.types, to: new, arena) { self.values[shape.base + $0] }
      return true
    }
    guard let returned else { return false }
    try giveRow(table, returned.types, to: new, arena) { returned.values[$0] }
    return true
  }

  private func giveRow(
    _ table: TableDescriptor, _ types: [SQLType], to new: ValueBuffer?, _ arena: Arena, _ value: (Int) -> Value
  ) throws(SQLError) {
    guard types.count == table.live.count else {
      throw SQLError(
        .datatypeMismatch, "returned row structure does not match the structure of the triggering table",
        detail:
          "Number of returned columns (\(types.count)) does not match expected column count (\(table.live.count))."
      )
    }
    for (index, column) in table.live.enumerated() {
      let value = try convert(value(index), types[index], column.type)
      if let new { new[column.place] = value.copied(into: arena) }
    }
  }
}
