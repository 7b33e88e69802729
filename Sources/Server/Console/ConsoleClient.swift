internal import Platform
internal import Syntax
internal import Wire

extension Server {
  /// Has a session of its own run the question's statements, as `guest`, and calls `done` once, on any thread. What is returned
  /// ends it before: nobody waits for the answer any more.
  func ask(
    _ question: ConsoleQuestion, as guest: Guest, _ done: @escaping @Sendable (ConsoleResult) -> Void
  ) -> (@Sendable () -> Void)? {
    let client = ConsoleClient(question, database: services.databaseName, done)
    do throws(WireReport) {
      let line = try open(client, as: guest)
      return { line.abort() }
    } catch {
      var result = ConsoleResult()
      result.failure = error
      done(result)
      return nil
    }
  }
}

/// A client whose results are kept within bounds.
private final class ConsoleClient: InnerClient, @unchecked Sendable {  // As its superclass.
  /// A longer value is cut for the page.
  private static let greatestValueSizeBytes = 64 << 10
  /// Rows beyond it are left out.
  private static let greatestResultSizeBytes = 16 << 20

  private let question: ConsoleQuestion
  private var next = 0
  private var result = ConsoleResult()
  private var sizeBytes = 0
  private var begin: UInt64 = 0
  private var done: (@Sendable (ConsoleResult) -> Void)?

  init(_ question: ConsoleQuestion, database: String, _ done: @escaping @Sendable (ConsoleResult) -> Void) {
    self.question = question
    self.done = done
    var options = question.client
    options.database = database
    super.init(options)
  }

  // MARK: Events

  override func take(_ event: ClientSession.Event) {
    switch event {
    case .ready(let status): goOn(status)
    case .columns(let columns): change { $0.columns = columns }
    case .row(let values): add(values)
    case .complete(let tag): change { $0.tag = tag }
    case .suspended: change { $0.hasMore = true }
    case .error(let report):
      guard result.failure == nil else { break }
      result.failure = report
      result.failedText = next > 0 ? question.statements[next - 1].text : nil
    case .notice(let report): change { if $0.notices.count < 100 { $0.notices.append(report) } }
    case .copyIn: refuseCopy()
    case .copyOut:
      let report = WireReport(
        severity: .notice, sqlState: "00000", message: "the data of COPY TO STDOUT are not shown: use synod or psql")
      change { $0.notices.append(report) }
    case .read, .disconnect, .empty, .copyData, .copyDone, .parameterTypes, .notification, .parameter, .startTLS: break
    }
  }

  override func ended(_ report: WireReport) { fail(report) }

  private func change(_ body: (inout ConsoleResult.Statement) -> Void) {
    if !result.statements.isEmpty { body(&result.statements[result.statements.count - 1]) }
  }

  /// The session is ready for a statement.
  private func goOn(_ status: TransactionStatus) {
    let now = LinuxClock().bootNanoseconds
    change { $0.nanoseconds = now - begin }
    result.wasOpen = status != .idle
    guard result.failure == nil, next < question.statements.count else {
      session.terminate()
      return finish()
    }
    let statement = question.statements[next]
    next += 1
    begin = now
    result.statements.append(ConsoleResult.Statement(line: statement.line))
    do throws(WireError) {
      try session.execute(statement.text, parameters: [], rowLimit: Int32(clamping: question.rowLimit))
    } catch { fail(error.report) }
  }

  private func add(_ row: WireValues) {
    guard sizeBytes < Self.greatestResultSizeBytes else { return change { $0.hasMore = true } }
    var row = row
    var values: [JSONValue] = []
    values.reserveCapacity(row.remaining)
    // What a row takes here, whatever is in it.
    sizeBytes += 64 + row.remaining * MemoryLayout<JSONValue>.stride
    while let value = row.next(in: session.input.buffer) {
      switch value {
      case .null: values.append(.null)
      case .bytes(let slice):
        values.append(.text(text(slice)))
        sizeBytes += min(slice.count, Self.greatestValueSizeBytes)
      }
    }
    change { $0.rows.append(.array(values)) }
  }

  private func text(_ slice: WireSlice) -> String {
    session.input.buffer.withBytes(of: slice) { span in
      unsafe span.withUnsafeBytes { bytes in
        guard bytes.count > Self.greatestValueSizeBytes else { return unsafe String(decoding: bytes, as: UTF8.self) }
        let start = unsafe String(decoding: bytes.prefix(Self.greatestValueSizeBytes), as: UTF8.self)
        return start + "… (\(bytes.count) bytes)"
      }
    }
  }

  // MARK: The end

  /// The session ends with it: after a COPY has failed, the server answers nothing until it gets another Sync.
  private func refuseCopy() {
    let message = "the console has no data to copy: use synod or psql"
    session.copyFail(message)
    session.terminate()
    result.failedText = question.statements[next - 1].text
    fail(WireReport(severity: .error, sqlState: "0A000", message: message))
  }

  private func fail(_ report: WireReport) {
    result.failure = result.failure ?? report
    finish()
  }

  private func finish() {
    isOver = true
    done?(result)
    done = nil
  }
}
