internal import Encoding
internal import Syntax
internal import Transactions
internal import Values

extension FunctionRegistry {
  mutating func addNotifications() {
    define("pg_notify", [.text, .text], .void, .volatile, strict: false) { a, c throws(SQLError) in
      try ExecutionState.of(c).services.notify(a[0].isNull ? "" : a[0].string, a[1].isNull ? "" : a[1].string)
      return .nothing
    }
    define("pg_notification_queue_usage", [], .float8, .volatile) { _, c throws(SQLError) in
      Value(try ExecutionState.of(c).services.notificationHub.usage)
    }
    define("synod_snapshot_version", [], .int8, .stable) { _, c throws(SQLError) in
      let transaction: Transaction = unsafe try ExecutionState.of(c).transaction
      let snapshot = try sqlErrors { () throws(TransactionError) in try transaction.snapshot }
      return Value(Int64(bitPattern: snapshot.rawValue))
    }
    define("synod_recall_listening", [.text, .int8], .void, .volatile) { a, c throws(SQLError) in
      try ExecutionState.of(c).services.recallListening(a[0].string, after: a[1].int)
      return .nothing
    }
    guard sets["pg_listening_channels"] == nil else { return }
    add(
      SetFunction("pg_listening_channels", [], columns: [("pg_listening_channels", .text)], .stable) {
        (_, context) throws(SQLError) in
        let channels = try ExecutionState.of(context).services.listeningChannels
        return RowsIterator(channels.map { [Value(context.stateArena.copy($0))] })
      })
    add(
      SetFunction(
        "synod_notifications", [.int8],
        columns: [("version", .int8), ("channel", .text), ("payload", .text), ("pid", .int4)], .stable
      ) { (arguments, context) throws(SQLError) in
        try StoredNotifications(after: arguments[0].int, try ExecutionState.of(context))
      })
  }
}

/// What was said after a version, up to the statement's snapshot: for a client that asks now and then, and names the last
/// version that it was given.
private final class StoredNotifications: SetIterator {
  private let manager: TransactionManager
  private let last: Version
  private var batch: NotificationBatch
  private var next = 0

  init(after version: Int64, _ state: ExecutionState) throws(SQLError) {
    guard version >= 0 else {
      throw SQLError(.invalidParameterValue, "a version is not negative", hint: "0 asks for all that is kept.")
    }
    let transaction: Transaction = unsafe state.transaction
    manager = state.services.notificationHub.manager
    let (last, horizon) = try sqlErrors { () throws(TransactionError) in
      (try transaction.snapshot, try transaction.get(NotificationStore.horizonKey))
    }
    self.last = last
    let first = horizon.map { OutcomeStore.integer($0, 0) } ?? 0
    guard version == 0 || version >= first else {
      throw SQLError(
        .snapshotTooOld, "notifications after version \(version) are not all kept any more",
        detail: "Those up to version \(first) were deleted.", hint: "0 asks for all that is kept.")
    }
    // Only the first few may be wanted.
    batch = NotificationBatch(manager, after: min(Version(UInt64(version)), last), through: last, sizeBytes: 8 << 10)
  }

  func next(_ output: UnsafeMutablePointer<Value>, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    while next == batch.said.count {
      guard batch.through < last else { return false }
      try ExecutionState.of(context).stop.check()
      let before = batch.through
      batch = NotificationBatch(manager, after: before, through: last, sizeBytes: 2 * batch.sizeBytes)
      next = 0
      guard batch.through > before else {
        throw SQLError(.dataCorrupted, "notifications after version \(before.rawValue) cannot be read")
      }
    }
    let said = batch.said[next]
    next += 1
    unsafe output[0] = Value(Int64(bitPattern: said.version.rawValue))
    unsafe output[1] = Value(context.arena.copy(said.channel))
    unsafe output[2] = Value(context.arena.copy(said.payload))
    unsafe output[3] = Value(Int64(said.process))
    return true
  }
}
