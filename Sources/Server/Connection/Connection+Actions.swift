internal import Logging
internal import Platform
internal import SQL
internal import Synchronization
internal import Syntax
internal import Transactions
internal import Values
internal import Wire

// What each action of the conversation is.

extension Connection {
  /// Does what the client asked, up to where more must come from it or from the log.
  func perform() {
    defer { noteRest() }
    while !isEnded {
      if let report = dueTermination() { wire.terminate(report) }
      guard passesGate() else { return }
      let action = wire.next()
      note(action)
      switch action {
      case .read, .wait: return
      case .flush: flush()
      case .execute(let portal, let rowLimit): execute(portal, rowLimit)
      case .bind(let message): attempt { () throws(SQLError) in try self.bind(message) }
      case .sync(let failed): sync(failed: failed)
      case .parse(let message):
        attempt { () throws(SQLError) in
          note(message.query)
          try self.services.options.refusal?.check(message.query)
          try self.session.prepare(
            message.name, message.query, parameterTypes: message.parameterTypes.map(Self.parameterType),
            isFromParse: true)
        }
      case .describe(let target): attempt { () throws(SQLError) in try self.describe(target) }
      case .close(let target):
        switch target {
        case .statement(let name): session.closeStatement(name)
        case .portal(let name): session.closePortal(name)
        }
        complete()
      case .query(let text): query(text)
      case .functionCall(let function, let message): call(function, message)
      case .fail(let report):
        session.messageFailed()
        wire.failed(report, status)
      case .startTLS:
        flush()
        stream.startTLS(received: wire.takeUnread())
      case .cancel(let key):
        services.registry.cancel(key)
        services.relays.cancel(key)
      case .authenticate(let startup): authenticate(startup)
      case .checkPassword: wire.passwordChecked(false)
      case .open(let startup): open(startup)
      // Data of a COPY that nobody reads any more.
      case .copyData: break
      case .copyDone: complete()
      case .copyFail(let report): wire.failed(report, status)
      case .disconnect:
        end()
        return
      }
    }
  }

  /// That the client is there, and whether it is in the middle of what ends with Sync.
  private func note(_ action: ServerSession.Action) {
    switch action {
    case .parse, .bind, .describe, .execute, .close: isMidSequence = true
    case .query, .functionCall, .sync: isMidSequence = false
    default: return
    }
    limit.endSilence()
  }

  /// The session; there is one once the client was let in.
  var session: SQLSession {
    guard let sql else { preconditionFailure("a statement before the session was opened") }
    return sql
  }

  var status: Wire.TransactionStatus {
    switch unsafe sql.uncounted?.use({ $0.status }) ?? .idle {
    case .idle: return .idle
    case .inBlock: return .active
    case .failed: return .failed
    }
  }

  // MARK: Ends of actions

  private func complete() {
    if case .closed = wire.phase { return }
    if wire.isReadyNext { tellNotifications() }
    wire.completed(status)
  }

  private func attempt(_ body: () throws(SQLError) -> Void) {
    do throws(SQLError) {
      try body()
      wire.completed(status)
    } catch { fail(error) }
  }

  func fail(_ error: SQLError) {
    if retract(error) { return }
    isCopyDone = true
    services.metrics.failed(error.state)
    logFailure(error)
    wire.failed(WireReport(error), status)
  }

  /// Ends a step that may have left a commit behind, which is then waited for.
  private func finishStep(_ session: SQLSession) {
    guard let pending = session.pendingCommit else { return complete() }
    awaitsCommit = true
    // The commits of a round share a write.
    EventLoop.whenAtLeisure { pending.whenDone { failure in self.stream.execute { self.commitEnded(failure) } } }
  }

  /// The commit of the running message came to its end.
  private func commitEnded(_ failure: TransactionError?) {
    awaitsCommit = false
    finishCommit(failure)
    turn()
  }

  private func finishCommit(_ failure: TransactionError?) {
    guard let sql else { return }
    do throws(SQLError) {
      try sql.finishCommit(failure, sink)
      complete()
    } catch { fail(error) }
  }

  // MARK: Statements

  private func query(_ text: String) {
    let (session, sink): (SQLSession, WireSink) = (session, sink)
    begin(text)
    sink.begin(describes: true)
    session.closePortal("")
    do throws(SQLError) {
      let isAnswered = follows ? try answerReplication(text) : false
      if isAnswered {
        complete()
      } else {
        try services.options.refusal?.check(text)
        try session.execute(text, sink)
        finishStep(session)
      }
    } catch { fail(error) }
    finish()
  }

  private func execute(_ name: String, _ rowLimit: Int) {
    let (session, sink): (SQLSession, WireSink) = (session, sink)
    do throws(SQLError) {
      let portal = try session.portal(name)
      begin(portal.statement.text)
      sink.begin(describes: false, formats: portal.resultFormats)
      // Before a Sync that is here already, a statement may as well be a transaction of its own: its answer then follows
      // its commit, and it can be run again unseen after a serialization failure.
      let isPart = session.isInImplicitTransaction || !wire.isSyncNext
      if try !session.execute(portal, maxRows: rowLimit, isPart: isPart, sink) { wire.output.portalSuspended() }
      finishStep(session)
    } catch { fail(error) }
    finish()
  }

  /// A function by its number: how libpq reads and writes large objects.
  private func call(_ function: UInt32, _ message: BindMessage) {
    let isBinary = message.resultFormats.format(0, in: wire.input.buffer) == .binary
    let answer = FunctionAnswer(isBinary: isBinary, session.textFormat, notices: sink)
    do throws(SQLError) {
      try session.call(function, answer) { (statement) throws(SQLError) in
        begin(statement.text)
        return try decodeParameters(message, statement, session)
      }
      wire.output.functionCallResponse(answer.value)
      finishStep(session)
    } catch { fail(error) }
    finish()
  }

  private func sync(failed: Bool) {
    let session = session
    if session.isInImplicitTransaction { resumeWork() }
    do throws(SQLError) {
      try session.sync(sink)
      finishStep(session)
    } catch { fail(error) }
  }

  private static func parameterType(_ oid: UInt32) -> SQLType { SQLType(oid == 0 ? .unknown : TypeID(oid)) }

  private func bind(_ message: BindMessage) throws(SQLError) {
    let session = session
    let statement = try session.statement(message.statement)
    noteWork(statement.text)
    let parameters = try decodeParameters(message, statement, session)
    let portal = try session.bind(message.portal, statement, parameters)
    let formats = message.resultFormats
    // libpq names one format even for text, which a portal has unless it is told otherwise.
    if formats.count > 1 || formats.format(0, in: wire.input.buffer) == .binary {
      let columns = statement.columns?.count ?? 0
      guard formats.count == 1 || formats.count == columns || columns == 0 else {
        session.messageFailed()
        throw SQLError(
          SQLState(rawValue: "08P01"),
          "bind message has \(formats.count) result formats but query has \(columns) columns")
      }
      portal.resultFormats = (0..<formats.count).map { formats.format($0, in: wire.input.buffer) == .binary }
    }
  }

  private func decodeParameters(
    _ message: BindMessage, _ statement: PreparedStatement, _ session: SQLSession
  ) throws(SQLError) -> [Datum] {
    let types = statement.parameterTypes
    let formats = message.parameterFormats
    guard formats.count <= 1 || formats.count == message.parameters.remaining else {
      session.messageFailed()
      throw SQLError(
        SQLState(rawValue: "08P01"),
        "bind message has \(formats.count) parameter formats but \(message.parameters.remaining) parameters")
    }
    var values = message.parameters
    guard values.remaining == types.count else {
      session.messageFailed()
      throw SQLError(
        SQLState(rawValue: "08P01"),
        "bind message supplies \(values.remaining) parameters, but prepared statement \"\(message.statement)\" requires \(types.count)"
      )
    }
    var data: [Datum] = []
    if types.isEmpty { return data }
    data.reserveCapacity(types.count)
    do throws(SQLError) {
      let characters = wire.characters
      for index in types.indices {
        guard let value = values.next(in: wire.input.buffer) else { break }
        switch value {
        case .null: data.append(.null)
        case .bytes(let slice):
          let isBinary = formats.format(index, in: wire.input.buffer) == .binary
          data.append(
            try wire.input.buffer.withBytes(of: slice) { (span: RawSpan) throws(SQLError) in
              try decoder.decode(span, types[index], isBinary: isBinary, characters, session)
            })
        }
      }
    } catch {
      session.messageFailed()
      throw error
    }
    return data
  }

  private func describe(_ target: WireTarget) throws(SQLError) {
    switch target {
    case .statement(let name):
      let statement = try session.statement(name)
      try requireDescribable(statement.columns)
      wire.output.parameterDescription(statement.parameterTypes.map(\.id.rawValue))
      describe(statement.columns, [])
    case .portal(let name):
      let portal = try session.portal(name)
      let columns = portal.columns
      try requireDescribable(columns)
      describe(columns, portal.resultFormats)
    }
  }

  /// What has no rows is described even in an aborted transaction: drivers describe their ROLLBACK, too.
  private func requireDescribable(_ columns: [ColumnDescription]?) throws(SQLError) {
    if columns != nil, session.status == .failed { throw SQLError.transactionAborted }
  }

  private func describe(_ columns: [ColumnDescription]?, _ formats: [Bool]) {
    guard let columns else { return wire.output.noData() }
    wire.output.rowDescription(sink.fields(columns, formats))
  }

  /// COPY FROM STDIN begins.
  func beginCopyIn(_ description: CopyDescription) {
    isCopyDone = false
    wire.beginCopyIn(WireSink.formats(description))
  }

  // MARK: The end

  /// Why the connection must end now, if so: never in the middle of a statement.
  private func dueTermination() -> WireReport? {
    guard isTerminationDue.load(ordering: .acquiring) else { return nil }
    switch wire.phase {
    case .busy, .copying, .closed: return nil
    case .opening: return shared.withLock { $0.termination }
    case .idle:
      let isInTransaction = sql?.status == .inBlock
      return shared.withLock { shared in
        isInTransaction && shared.sparesTransaction && isAtWork(shared.activity) ? nil : shared.termination
      }
    }
  }

  /// Whether the client has asked for something a moment ago, or has just been answered.
  private func isAtWork(_ activity: Activity) -> Bool {
    let patience = UInt64(services.options.transactionPatienceMilliseconds) * 1_000_000
    return activity.state == .active || LinuxClock().wallNanoseconds &- activity.stateChange < patience
  }

  /// Sends what is left, closes, and forgets everything.
  func end() {
    guard !isEnded else { return }
    flush()
    isEnded = true
    closeSession()
    limit.owner.withLock { $0 = nil }
    stream.close()
    endDeparture()
    services.ended(self)
  }

  /// Ends the session, if there is one; the client may go on elsewhere.
  func closeSession() {
    setLimit(nil, milliseconds: 0)
    shared.withLock { $0.session = nil }
    if let clientKey { services.relays.remove(clientKey) }
    clientKey = nil
    guard let sql else { return }
    services.registry.remove(processID)
    sql.close()
    sql.onReportedSetting = nil
    self.sql = nil
    isWorking.store(false, ordering: .sequentiallyConsistent)
    services.metrics.connectionClosed()
    services.noteRest()
  }
}
