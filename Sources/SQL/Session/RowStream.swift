internal import Syntax
internal import Transactions
internal import Values

// A query that is read in pieces, through a view of its transaction as it was when it began (ReadView.swift).
//
// A stable function depends on more than that view: on the role, the settings and the definitions. A query that calls one goes
// row by row while those stay what they were. Otherwise it computes all that is left, as they were:
//
//   the session defines something        before that; its own definitions cannot be put back
//   anything else has changed            at the next row, with the role and the settings put back for that long

/// A query under way, a row at a time.
final class RowStream {
  /// What stable functions are to find.
  fileprivate struct Surroundings {
    var values: SettingValues
    var generation: UInt64
    let definers: Int
    let isRestricted: Bool
    let catalog: CatalogSnapshot?
  }

  private let runner: StatementRunner
  private let view: ReadView
  private var surroundings: Surroundings?
  /// Of the trigger that has opened it, if any: a scan looks for its table only when it begins.
  private let transitions: [RoutineState.Transitions]
  /// What `finish` has computed, and the next of those rows.
  private var rest: (rows: KeptRows, next: Int)?
  private var isOpen = true
  private var hasRow = false
  private var hasFailed = false
  /// While it computes a row: a function that it calls may name its cursor.
  private(set) var isRunning = false
  /// The row that `next` came to; valid until it is called again.
  private(set) var row: ValueBuffer

  /// Begins the query.
  init(_ runner: StatementRunner, _ session: SQLSession, _ parameters: [Datum]) throws(SQLError) {
    (self.runner, row, transitions) = (runner, runner.output, session.routines.transitions)
    guard let transaction = session.transaction else { preconditionFailure("a query runs in a transaction") }
    view = try sqlErrors { () throws(TransactionError) in try ReadView(transaction) }
    try running { () throws(SQLError) in try runner.open(session, parameters) }
    guard runner.plan.routineVolatility == .stable else { return }
    surroundings = session.surroundings
    unsafe runner.stream = self
  }

  deinit { close() }

  @inline(__always)
  private func running<T>(_ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    isRunning = true
    let session = transitions.isEmpty ? nil : unsafe runner.reader
    let outer = session.map { exchange(&$0.routines.transitions, with: transitions) }
    defer {
      isRunning = false
      if let outer { session?.routines.transitions = outer }
    }
    do throws(SQLError) { return try view.reading(body) } catch {
      hasFailed = true
      close()
      throw error
    }
  }

  /// Moves to the next row; false at the end.
  func next() throws(SQLError) -> Bool {
    guard !hasFailed else { throw SQLError(.objectNotInState, "the cursor cannot be run: its query has failed") }
    guard isOpen else { return try nextOfRest() }
    guard let generation = surroundings?.generation, let session = unsafe runner.reader else { return try compute() }
    guard generation == session.settings.generation, surroundings?.definers == session.routines.definers,
      surroundings?.isRestricted == session.routines.isRestricted, surroundings?.catalog === session.knownCatalog
    else {
      try finish(in: session)
      return try nextOfRest()
    }
    session.stepAside()
    // What it sets itself holds for its later rows.
    defer {
      if generation != session.settings.generation {
        surroundings?.values = session.settings.values
        surroundings?.generation = session.settings.generation
      }
    }
    return try compute()
  }

  @inline(__always)
  private func compute() throws(SQLError) -> Bool {
    hasRow = try running { () throws(SQLError) in try runner.next() }
    if !hasRow { close() }
    return hasRow
  }

  private func nextOfRest() throws(SQLError) -> Bool {
    guard let (rows, next) = rest, next < rows.count else { return false }
    try rows.load(next, into: row)
    rest?.next += 1
    return true
  }

  /// Computes the rows that are left, in the surroundings in which it began.
  fileprivate func finish(in session: SQLSession) throws(SQLError) {
    guard isOpen, !isRunning, let surroundings else { return }
    let rows = session.keptRows(width: row.count)
    session.stepAside()
    // Functions go by the catalog that was read last.
    defer { _ = try? session.catalog() }
    try running { () throws(SQLError) in
      if hasRow { unsafe try rows.add(row.buffer) }
      try session.within(surroundings) { () throws(SQLError) in
        _ = try session.catalog()
        while try runner.next() { unsafe try rows.add(row.buffer) }
      }
    }
    close()
    (rest, row) = ((rows, 0), ValueBuffer(row.count))
    if hasRow { _ = try nextOfRest() }
  }

  /// Ends the query. Idempotent.
  func close() {
    guard isOpen else { return }
    isOpen = false
    unsafe runner.stream = nil
    runner.close()
    view.close()
  }
}

extension SQLSession {
  /// Before a definition.
  func finishStableStreams() throws(SQLError) { for runner in runners { unsafe try runner.stream?.finish(in: self) } }

  fileprivate var surroundings: RowStream.Surroundings {
    RowStream.Surroundings(
      values: settings.values, generation: settings.generation, definers: routines.definers,
      isRestricted: routines.isRestricted, catalog: knownCatalog)
  }

  fileprivate func within(_ earlier: RowStream.Surroundings, _ body: () throws(SQLError) -> Void) throws(SQLError) {
    let (now, local, lasting) = (surroundings, localSettings, routines.lastingSettings)
    _ = settings.replace(by: earlier.values)
    (routines.definers, routines.isRestricted) = (earlier.definers, earlier.isRestricted)
    let generation = settings.generation
    defer {
      let mayHaveReported = generation != settings.generation
      for name in settings.replace(by: now.values) where mayHaveReported { report(name) }
      (routines.definers, routines.isRestricted) = (now.definers, now.isRestricted)
      (localSettings, routines.lastingSettings) = (local, lasting)
    }
    try body()
  }
}
