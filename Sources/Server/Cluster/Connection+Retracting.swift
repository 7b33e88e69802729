internal import Logging
internal import Platform
internal import SQL
internal import Syntax
internal import Wire

// A request that failed because this node lost its leadership is carried out by the next leader, unseen by the client.
//
//   gate passed ─ the request is copied ─ carried out ─┬─ answered                                       (as ever)
//                                                      └─ fails: it is in no log that goes on, and never will be
//                                                           └▶ the copy is unread again ─ the gate ─ the session moves, or waits
//
// 1. Only where it is known that nothing was committed (`SQLError.isOfLeadership`). What may have been is never repeated:
//    08007.
// 2. Only whole requests outside of a block, up to a simple query's end or Sync, of which the client has been told nothing but notices,
//    and that left nothing else behind in the session (`SQLSession.lastingChanges`).

/// What the client asks for, from where its session was between transactions.
struct KeptRequest {
  /// Empty: it cannot be repeated.
  var bytes: [UInt8] = []
  /// What was unread when it began, and what has come since.
  var unreadSizeBytes = 0
  /// What was in the output by then.
  var answerSizeBytes = 0
  var changes: UInt64 = 0
  /// Part of its answer may have been sent.
  var isShown = false
  /// Since when it is being repeated; 0: it is not.
  var repeatedSince: UInt64 = 0
  var isRetracted = false
}

extension Connection {
  private static let largestRequestSizeBytes = 64 << 10

  /// The gate is passed: what comes next is remembered.
  func keepRequest(_ sql: SQLSession) {
    request.bytes.removeAll(keepingCapacity: true)
    wire.copyRequest(into: &request.bytes, limit: Self.largestRequestSizeBytes)
    request.unreadSizeBytes = wire.unreadSizeBytes
    request.answerSizeBytes = wire.output.count
    request.changes = sql.lastingChanges
    request.isShown = false
    if !request.isRetracted { request.repeatedSince = 0 }
    request.isRetracted = false
  }

  /// A function may run for long, and say much. Its notice leaves at once, unless the request could then not be repeated.
  ///
  /// - Parameter isAlone: nothing else waits to be sent.
  func flushNotice(isAlone: Bool) {
    let wasShown = request.isShown
    guard isAlone || wasShown || request.bytes.isEmpty || wire.output.count >= Self.sendSizeBytes else { return }
    // Whatever ends the waiting ends the function, too.
    try? flushResult()
    if isAlone { request.isShown = wasShown }
  }

  /// Makes the running request one that is yet to be carried out, if `error` and what has happened so far allow it.
  func retract(_ error: SQLError) -> Bool {
    guard error.isOfLeadership, let sql, !request.bytes.isEmpty, !request.isShown, !isReplaying, readsLocally == nil,
      sql.status == .idle, sql.lastingChanges == request.changes, wire.output.count >= request.answerSizeBytes
    else { return false }
    let now = LinuxClock().bootNanoseconds
    if request.repeatedSince == 0 { request.repeatedSince = now }
    guard now &- request.repeatedSince < Self.patienceNanosecondsForLeader else { return false }
    let read = request.unreadSizeBytes - wire.unreadSizeBytes
    guard read > 0, read <= request.bytes.count else { return false }
    wire.retract(request.bytes, left: request.bytes.count - read, answer: request.answerSizeBytes)
    request.isRetracted = true
    isMidSequence = false
    isCopyDone = true
    services.logger.debug("request is repeated", metadata: ["pid": "\(processID)", "reason": "\(error.message)"])
    return true
  }
}
