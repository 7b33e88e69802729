internal import Encoding
internal import Syntax
internal import Transactions
internal import Values

// PostgreSQL's functions for slots and places in the log, and synod_changes().

extension Value {
  /// A pg_lsn.
  init(position: UInt64, _ arena: Arena) {
    var buffer = ByteBuffer(capacity: 8)
    buffer.append(big: position)
    self.init(buffer.copied(into: arena))
  }

  /// That of a pg_lsn.
  fileprivate var position: UInt64 { bytes.count == 8 ? bytes.load(0, as: UInt64.self).byteSwapped : 0 }
}

extension Datum {
  static func position(_ position: UInt64) -> Datum {
    .bytes((0..<8).map { UInt8(truncatingIfNeeded: position >> UInt64(56 - 8 * $0)) })
  }
}

extension SystemContext {
  /// - Throws: insufficient_privilege for who may not follow the changes.
  func requireReplication() throws(SQLError) {
    let role = catalog.role(named: user)
    guard role?.isSuperuser == true || role?.isReplication == true else {
      throw SQLError(.insufficientPrivilege, "must be superuser or replication role to use replication slots")
    }
  }
}

extension FunctionRegistry {
  mutating func addReplication() {
    guard sets["pg_create_logical_replication_slot"] == nil else { return }
    addSlots()
    addSlotChanges()
    addPlaces()
    addPublications()
    addChanges()
  }

  private mutating func addSlots() {
    let arguments: [TypeID] = [.name, .name, .bool, .bool]
    for count in 2...4 {
      add(
        SetFunction(
          "pg_create_logical_replication_slot", Array(arguments[..<count]),
          columns: [("slot_name", .name), ("lsn", .pgLSN)], .volatile
        ) { (a, context) throws(SQLError) in
          let services = try ExecutionState.of(context).services
          try services.systemContext().requireReplication()
          for (place, what) in [(2, "temporary"), (3, "two-phase")] where a.count > place && a[place].isTrue {
            throw SQLError(.featureNotSupported, "\(what) replication slots are not supported")
          }
          let plugin = try ChangePlugin(named: a[1].string)
          let slot = try services.database.slots.create(a[0].string, plugin, now: EvaluationContext.clock())
          return RowsIterator([
            [
              Value(context.stateArena.copy(slot.name)),
              Value(position: slot.confirmed.endPosition, context.stateArena),
            ]
          ])
        })
    }
    add(
      SetFunction(
        "pg_replication_slot_advance", [.name, .pgLSN], columns: [("slot_name", .name), ("end_lsn", .pgLSN)], .volatile
      ) { (a, context) throws(SQLError) in
        let services = try ExecutionState.of(context).services
        try services.systemContext().requireReplication()
        let slots = services.database.slots
        let name = a[0].string
        let slot = try slots.enter(name, session: services.sessionID)
        defer { slots.leave(name) }
        let wanted = min(Version(endingBy: a[1].position), services.database.manager.visibleVersion)
        guard wanted >= slot.confirmed else {
          throw SQLError(
            .invalidParameterValue, "cannot advance replication slot to an earlier place than that it stands at")
        }
        try slots.confirm(name, through: wanted)
        return RowsIterator([
          [a[0].copied(context.stateArena), Value(position: wanted.endPosition, context.stateArena)]
        ])
      })
    define("pg_drop_replication_slot", [.name], .void) { a, c throws(SQLError) in
      let services = try ExecutionState.of(c).services
      try services.systemContext().requireReplication()
      try services.database.slots.drop(a[0].string)
      return .nothing
    }
  }

  private mutating func addSlotChanges() {
    for (name, isBinary, confirms) in [
      ("pg_logical_slot_get_changes", false, true), ("pg_logical_slot_peek_changes", false, false),
      ("pg_logical_slot_get_binary_changes", true, true), ("pg_logical_slot_peek_binary_changes", true, false),
    ] {
      for variadic in [nil, TypeID.text] {
        add(
          SetFunction(
            name, [.name, .pgLSN, .int4], variadic: variadic,
            columns: [("lsn", .pgLSN), ("xid", .xid), ("data", isBinary ? .bytea : .text)], .volatile, strict: false
          ) { (a, context) throws(SQLError) in
            let state = try ExecutionState.of(context)
            try state.services.systemContext().requireReplication()
            guard !a[0].isNull else { throw SQLError(SQLState(rawValue: "22004"), "slot name must not be null") }
            return try SlotChanges(
              a[0].string, through: a[1].isNull ? nil : a[1].position, count: a[2].isNull ? nil : Int(a[2].int),
              options: try Self.words(a), isBinary: isBinary, confirms: confirms, state)
          })
      }
    }
  }

  /// Names and values in turn, given one by one or as an array.
  private static func words(_ arguments: Arguments) throws(SQLError) -> [(name: String, value: String?)] {
    let words = (3..<max(3, arguments.count)).map { arguments[$0].isNull ? "" : arguments[$0].string }
    guard words.count % 2 == 0 else {
      throw SQLError(.invalidParameterValue, "array must have even number of elements")
    }
    return stride(from: 0, to: words.count, by: 2).map { (words[$0], words[$0 + 1]) }
  }

  private mutating func addPlaces() {
    for name in [
      "pg_current_wal_lsn", "pg_current_wal_insert_lsn", "pg_current_wal_flush_lsn", "pg_last_wal_receive_lsn",
      "pg_last_wal_replay_lsn",
    ] {
      define(name, [], .pgLSN) { _, c throws(SQLError) in
        let visible = try ExecutionState.of(c).services.database.manager.visibleVersion
        return Value(position: visible.endPosition, c.arena)
      }
    }
  }

  private mutating func addPublications() {
    add(
      SetFunction(
        "pg_get_publication_tables", [.text],
        columns: [("relid", .oid), ("attrs", .int2vector), ("qual", .pgNodeTree)], .stable
      ) { (a, context) throws(SQLError) in
        let catalog = try ExecutionState.of(context).services.systemContext().catalog
        guard let publication = catalog.publication(named: a[0].string) else {
          throw SQLError(.undefinedObject, "publication \"\(a[0].string)\" does not exist")
        }
        var rows: [[Value]] = []
        for member in catalog.published(publication) {
          guard let table = catalog.tables[member.table] else { continue }
          let sent: Datum = member.columns.isEmpty ? .null : try SystemCatalog.vector(member.columns, .int2)
          rows.append([
            Value(Int64(table.id.rawValue)), sent.value(in: context.stateArena),
            member.condition.map { Value(context.stateArena.copy($0.text)) } ?? .null,
          ])
        }
        return RowsIterator(rows)
      })
    define("pg_get_replica_identity_index", [.regclass], .regclass, .stable) { a, c throws(SQLError) in
      let catalog = try ExecutionState.of(c).services.systemContext().catalog
      guard let table = catalog.tables[ObjectID(UInt32(truncatingIfNeeded: a[0].int))],
        let index = catalog.identityIndex(of: table)
      else { return .null }
      return Value(Int64(index.id.rawValue))
    }
  }

  private mutating func addChanges() {
    for arguments in [[TypeID.int8], [.int8, .bool]] {
      add(
        SetFunction(
          "synod_changes", arguments,
          columns: [
            ("version", .int8), ("time", .timestamptz), ("schema", .text), ("table", .text), ("action", .text),
            ("before", .json), ("after", .json),
          ], .volatile
        ) { (a, context) throws(SQLError) in
          let state = try ExecutionState.of(context)
          let system = state.services.systemContext()
          guard system.catalog.role(named: system.user)?.isSuperuser == true else {
            throw SQLError(.insufficientPrivilege, "must be superuser to read all changes")
          }
          guard a[0].int >= 0 else { throw SQLError(.invalidParameterValue, "a version is not negative") }
          let after = Version(UInt64(a[0].int))
          if a.count > 1, a[1].isTrue { state.services.keepChanges(after: after) }
          return try AllChanges(after: after, state)
        })
    }
  }
}

extension Value {
  fileprivate func copied(_ arena: Arena) -> Value { Value(arena.copy(bytes)) }
}

/// What a slot has to tell, as rows. Ends at what was committed when the statement began.
private final class SlotChanges: SetIterator {
  private let slots: SlotStore
  private let feed: ChangeFeed
  private let name: String
  private let end: Version
  private let limit: Int?
  private let isBinary: Bool
  private let confirms: Bool
  private let writer: ChangeWriter
  private var place: Version
  private var batch: ArraySlice<ChangedTransaction> = []
  private var rows: [(position: UInt64, number: UInt32, data: [UInt8])] = []
  /// Whether there is more of the first transaction.
  private var isWriting = false
  private var next = 0
  private var count = 0
  /// Transactions, and whether any was more than a confirmation: those need none.
  private var passed = 0
  private var hasMoved = false
  private var isOpen = true

  init(
    _ name: String, through position: UInt64?, count: Int?, options: [(name: String, value: String?)], isBinary: Bool,
    confirms: Bool, _ state: ExecutionState
  ) throws(SQLError) {
    let database = state.services.database
    (slots, feed, self.name, self.isBinary, self.confirms) = (
      database.slots, database.changes, name, isBinary, confirms
    )
    let slot = try slots.enter(name, session: state.services.sessionID)
    place = slot.confirmed
    // A place in the middle of a transaction reaches to its end.
    end = min(position.map { Version($0) } ?? .latest, database.manager.visibleVersion)
    limit = count == 0 ? nil : count
    do throws(SQLError) {
      guard isBinary || slot.plugin != .pgoutput else {
        throw SQLError(
          .featureNotSupported,
          "logical decoding output plugin \"pgoutput\" produces binary output, but function \"pg_logical_slot_get_changes\" expects textual data",
          hint: "Call pg_logical_slot_get_binary_changes().")
      }
      writer = ChangeWriter(slot.plugin, try ChangeOptions(slot.plugin, options), database, unsafe state.base.format)
    } catch {
      slots.leave(name)
      throw error
    }
  }

  deinit { if isOpen { slots.leave(name) } }

  func next(_ output: UnsafeMutablePointer<Value>, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    while next == rows.count {
      try ExecutionState.of(context).stop.check()
      guard try readMore() else { return try finish() }
    }
    let row = rows[next]
    next += 1
    unsafe output[0] = Value(position: row.position, context.arena)
    unsafe output[1] = Value(Int64(row.number))
    unsafe output[2] = Value(context.arena.copy(row.data))
    return true
  }

  private func readMore() throws(SQLError) -> Bool {
    if !isWriting {
      if let limit, count >= limit { return false }
      if batch.isEmpty {
        // Many transactions may have nothing to tell.
        batch = try feed.transactions(after: place, wanted: limit.map { max($0 - count, passed) } ?? .max)
      }
      guard let first = batch.first, first.version <= end else { return false }
      try writer.begin(first)
    }
    guard let transaction = batch.first else { return false }
    (rows, next) = ([], 0)
    isWriting = try writer.write { (position, message) throws(SQLError) in
      rows.append((position, UInt32(truncatingIfNeeded: transaction.version.rawValue), message.array))
    }
    count += rows.count
    if isWriting { return true }
    (place, passed, hasMoved) = (transaction.version, passed + 1, hasMoved || !transaction.isOwn || transaction.isLarge)
    batch = batch.dropFirst()
    return true
  }

  private func finish() throws(SQLError) -> Bool {
    guard isOpen else { return false }
    isOpen = false
    slots.leave(name)
    if confirms, hasMoved { try slots.confirm(name, through: place) }
    return false
  }
}

/// Every change of every table, as rows with JSON.
private final class AllChanges: SetIterator {
  private let feed: ChangeFeed
  private let end: Version
  private var place: Version
  private var batch: ArraySlice<ChangedTransaction> = []
  /// Of the first transaction.
  private var changes: ChangeReader?
  /// What makes an object of a row of the table that was told of last.
  private var shape: (table: TableDescriptor, function: ScalarFunction)?

  init(after version: Version, _ state: ExecutionState) throws(SQLError) {
    let database = state.services.database
    feed = database.changes
    // 0 asks for all that is kept.
    place = version == .zero ? database.manager.oldestReadable : version
    let transaction: Transaction = unsafe state.transaction
    end = try sqlErrors { () throws(TransactionError) in try transaction.snapshot }
  }

  func next(_ output: UnsafeMutablePointer<Value>, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    var found = try changes?.next()
    while found == nil {
      try ExecutionState.of(context).stop.check()
      if let done = batch.popFirst() { place = done.version }
      changes = nil
      if batch.isEmpty { batch = try feed.transactions(after: place) }
      guard let first = batch.first, first.version <= end else {
        // What is committed and not yet on this node's disk is no change that may be told, but it must not be passed over.
        guard place < end else { return false }
        guard batch.isEmpty else { return false }
        try ExecutionState.of(context).services.sleep(microseconds: 1000)
        continue
      }
      changes = try first.reader()
      found = try changes?.next()
    }
    guard let transaction = batch.first, let change = found else { return false }
    unsafe output[0] = Value(Int64(bitPattern: transaction.version.rawValue))
    unsafe output[1] = Value(transaction.time)
    unsafe output[2] = Value(context.arena.copy(transaction.catalog.schema(change.table.schema)?.name ?? ""))
    unsafe output[3] = Value(context.arena.copy(change.table.name))
    unsafe output[4] = Value(context.arena.copy(change.kind.rawValue))
    unsafe output[5] = try object(change.old, change.table, transaction.catalog, &context)
    unsafe output[6] = try object(change.new, change.table, transaction.catalog, &context)
    return true
  }

  private func object(
    _ row: [Datum], _ table: TableDescriptor, _ catalog: CatalogSnapshot, _ context: inout EvaluationContext
  ) throws(SQLError) -> Value {
    if row.isEmpty { return .null }
    if shape?.table !== table {
      shape = (table, JSONRecords.object(table.live.map(\.name), table.live.map(\.type.id), isMissable: false))
    }
    guard let function = shape?.function else { return .null }
    let values = ValueBuffer(table.live.count)
    for (place, column) in table.live.enumerated() { values[place] = row[column.place].value(in: context.arena) }
    return try catalog.withTypes { () throws(SQLError) in try function.body(values.arguments, &context) }
  }
}
