internal import Encoding
internal import Platform
internal import SQL
internal import Synchronization
internal import Syntax
internal import Transactions
internal import Values
internal import Wire

// Connections with `replication=database`: SQL as on others, and the commands by which a client follows the changes.
//
//   server ─▶ w  place u64 · end u64 · time i64 · a message of the plugin
//             k  how far it has read u64 · time i64 · whether an answer is wanted u8
//   client ─▶ r  written u64 · flushed u64 · applied u64 · time i64 · whether an answer is wanted u8
//
// 1. What the client has flushed is noted in the slot once a second at most, and when it stops. That note is a commit itself,
//    of which no note is made.
// 2. A commit wakes the stream; what the client says is heard within `streamPatienceNanoseconds`. While commits are dense it
//    looks for them now and then instead (`ChangePace`).
// 3. Only the node that leads streams: when leadership moves the client is turned away, and goes on at the next leader.
// 4. Nothing is read or written for a client that has no room for it: a slow one costs what it takes, and holds one batch at most.

extension Connection {
  /// Whether the client may follow the changes here.
  var follows: Bool { startupMessage?.followsChanges ?? false }

  /// Does what a replication command asks for; false where the text is none.
  func answerReplication(_ text: String) throws(SQLError) -> Bool {
    // What a command has exported lasts until the next.
    if session.status == .idle { session.releaseSnapshots() }
    guard let command = try ReplicationCommand(text) else { return false }
    try session.requireReplication()
    switch command {
    case .identifySystem: identifySystem()
    case .createSlot(let name, let plugin, let snapshot): try createSlot(name, plugin, snapshot)
    case .dropSlot(let name):
      try services.sql.slots.drop(name)
      wire.output.commandComplete("DROP_REPLICATION_SLOT")
    case .start(let name, let position, let options):
      guard session.status == .idle else {
        throw SQLError(
          SQLState(rawValue: "25001"), "START_REPLICATION cannot run inside a transaction block")
      }
      try sendChanges(of: name, from: position, options)
      wire.output.commandComplete("COPY 0")
      // Clients expect the end of the stream, and that of the command.
      wire.output.commandComplete("START_REPLICATION")
    }
    return true
  }

  private func sendRow(_ columns: [(name: String, value: String?)]) {
    wire.output.rowDescription(
      columns.map { column in
        FieldDescription(
          name: column.name, table: 0, column: 0, type: column.name == "timeline" ? 23 : 25,
          typeSize: column.name == "timeline" ? 4 : -1, typeModifier: -1, format: .text)
      })
    let row = wire.output.beginRow(columns: columns.count)
    for column in columns {
      if let value = column.value { wire.output.value(text: value) } else { wire.output.nullValue() }
    }
    // A few short texts.
    try? wire.output.endRow(row)
  }

  private func identifySystem() {
    let visible = services.sql.manager.visibleVersion
    sendRow([
      ("systemid", "\(UInt64(services.sql.options.cluster, radix: 16) ?? 0)"), ("timeline", "1"),
      ("xlogpos", LogPlace.text(visible.endPosition)), ("dbname", services.databaseName),
    ])
    wire.output.commandComplete("IDENTIFY_SYSTEM")
  }

  private func createSlot(
    _ name: String, _ plugin: String, _ snapshot: ReplicationCommand.Snapshot
  ) throws(SQLError) {
    if snapshot == .use { try session.requireFreshSnapshot(for: "CREATE_REPLICATION_SLOT ... (SNAPSHOT 'use')") }
    let slots = services.sql.slots
    var slot = try slots.create(name, try ChangePlugin(named: plugin), now: EvaluationContext.clock())
    var exported: String?
    do throws(SQLError) {
      if snapshot == .use {
        // The copy of the tables shows this, and the changes begin behind it.
        slot.confirmed = try session.takeSnapshot()
        try slots.confirm(name, through: slot.confirmed)
      }
      if snapshot == .export { exported = try session.holdSnapshot(slot.confirmed) }
    } catch {
      try? slots.drop(name)
      throw error
    }
    sendRow([
      ("slot_name", name), ("consistent_point", LogPlace.text(slot.confirmed.endPosition)), ("snapshot_name", exported),
      ("output_plugin", plugin),
    ])
    wire.output.commandComplete("CREATE_REPLICATION_SLOT")
  }

  // MARK: The stream

  private func sendChanges(
    of name: String, from position: UInt64, _ options: [ReplicationCommand.Option]
  ) throws(SQLError) {
    let slots = services.sql.slots
    let slot = try slots.enter(name, session: session.id)
    defer {
      slots.leave(name)
      slots.note(nil, session: session.id)
    }
    let given = try ChangeOptions(slot.plugin, options.map { ($0.name, $0.value) })
    let writer = ChangeWriter(slot.plugin, given, services.sql, session.textFormat)
    var changes = ChangeStream(slot, from: position, writer, session: session.id)
    stream.limitBacklog(to: Int32(Self.sendSizeBytes))
    wire.beginCopyBoth()
    flush()
    // Leadership moves without waiting for it.
    isWorking.store(false, ordering: .sequentiallyConsistent)
    services.noteRest()
    services.sql.manager.published.observe()
    defer { services.sql.manager.published.ignore() }
    do throws(SQLError) { try run(&changes) } catch {
      // What was confirmed is not sent again.
      if isLeading { try? changes.save(in: slots, isLast: true) }
      throw error
    }
    try changes.save(in: slots, isLast: true)
    wire.output.copyDone()
  }

  private var isLeading: Bool { services.sql.manager.leads && services.cluster?.admitsWork ?? true }

  private func run(_ changes: inout ChangeStream) throws(SQLError) {
    let published = services.sql.manager.published
    var pace = ChangePace()
    while true {
      try checkStream()
      let (seen, visible) = (published.count, services.sql.manager.visibleVersion)
      let batch = try services.sql.changes.transactions(after: changes.place)
      for transaction in batch {
        try changes.begin(transaction)
        while true {
          let goesOn = try changes.write(transaction, into: &wire.output)
          if goesOn { changes.keepAlive(into: &wire.output) }
          if goesOn || wire.output.count >= Self.sendSizeBytes {
            guard try exchange(&changes) else { return }
          }
          guard goesOn else { break }
          try checkStream()
        }
      }
      let isAtEnd = batch.isEmpty || changes.place >= visible
      if isAtEnd { changes.keepAlive(into: &wire.output) }
      guard try exchange(&changes) else { return }
      pace.note(transactions: batch.count, at: LinuxClock().bootNanoseconds)
      guard isAtEnd else { continue }
      if pace.isDense {
        guard try hear(&changes, within: ChangePace.restNanoseconds) else { return }
      } else {
        EventLoop.blocking { published.wait(since: seen, timeoutNanoseconds: Self.streamPatienceNanoseconds) }
      }
    }
  }

  /// Sends all that was written, however long the client takes, and notes what it says meanwhile; false where it has ended the
  /// stream.
  private func exchange(_ changes: inout ChangeStream) throws(SQLError) -> Bool {
    flush()
    while true {
      guard try hear(&changes, within: 0) else { return false }
      try changes.save(in: services.sql.slots, isLast: false)
      services.sql.slots.note(changes.follower, session: session.id)
      guard stream.unsentSizeBytes > 0 else { return true }
      guard stream.awaitRoom(limit: 0, timeoutNanoseconds: Self.streamPatienceNanoseconds) else {
        throw Self.clientIsGone
      }
      try checkStream()
    }
  }

  /// - Throws: if the stream is to end.
  private func checkStream() throws(SQLError) {
    try session.checkInterrupt()
    if isTerminationDue.load(ordering: .acquiring) {
      throw SQLError(.adminShutdown, "terminating connection due to administrator command")
    }
    guard isLeading else {
      throw SQLError(
        .adminShutdown, "this node leads no longer", hint: "Connect again: the slot is with the new leader.")
    }
  }

  private static let streamPatienceNanoseconds: UInt64 = 20_000_000

  /// Takes what the client has said; false where it has ended the stream.
  private func hear(_ changes: inout ChangeStream, within nanoseconds: UInt64) throws(SQLError) -> Bool {
    if !stream.awaitBytes(timeoutNanoseconds: nanoseconds) { throw Self.clientIsGone }
    while true {
      switch wire.next() {
      case .copyData(let slice): changes.hear(wire.input.buffer.array(of: slice))
      case .copyDone: return false
      case .copyFail(let report): throw SQLError(SQLState(rawValue: report.sqlState), report.message)
      case .disconnect: throw Self.clientIsGone
      default: return true
      }
    }
  }
}
