internal import Glibc
internal import Synchronization
internal import Syntax
internal import Values

// What took long since the database was opened, with its plans: `synod_slow_statements`.
//
// Statements are told apart by their shape (StatementShape). Their plans are first those of the planner,
// without times: to measure each step costs time, and which statement will be slow is known when it is over. So one that was
// slow is measured when it runs the next times, if that is soon, until it is slow again; its plan then stands for ten minutes.
//
// A run that is measured is planned anew. So it is few of them: what runs a thousand times a second and was held up once must not
// be planned a thousand times a second.

/// The slow statements of a database. Thread-safe.
package final class SlowStatements: Sendable {
  /// How long a statement takes that is remembered, in microseconds.
  package static let threshold: Int64 = 100_000
  /// For how long the next run of one is awaited, and for how long a measured plan stands.
  private static let patience: Int64 = 60_000_000
  private static let planLife: Int64 = 600_000_000
  /// How many runs are measured after one that was slow.
  private static let attempts = 3
  private static let greatestCount = 200
  private static let longestText = 8 << 10
  private static let longestPlan = 64 << 10

  struct Key: Hashable, Sendable {
    var role: String
    var shape: String

    init(_ prepared: PreparedStatement, role: String) {
      self.role = role
      shape = SlowStatements.cut(prepared.shape.text)
    }
  }

  /// All runs of a statement that took long. Times are microseconds; `lastTime` counts from 2000.
  struct Entry: Sendable {
    /// As it was sent last.
    var example = ""
    /// Which program sent it last, as it calls itself.
    var program = ""
    var lastTime: Int64 = 0
    var calls = 0
    var failures = 0
    var total: Int64 = 0
    var greatest: Int64 = 0
    /// As EXPLAIN (FORMAT JSON) writes it.
    var plan: String?
    var measuredTime: Int64?
    /// How many runs are still to be measured.
    fileprivate var attempts = 0
    /// A plan was made for it, if only one too long to keep.
    fileprivate var wasPlanned = false

    fileprivate func hasOldPlan(_ time: Int64) -> Bool {
      measuredTime.map { time - $0 > SlowStatements.planLife } ?? true
    }
  }

  private let entries = Mutex<[Key: Entry]>([:])
  /// Until when a statement is awaited that is to be measured.
  private let awaitedUntil = Atomic<Int64>(.min)
  /// Counts the times that one came to be awaited: a statement that was not awaited need not ask again before this changes.
  let awaitings = Atomic<UInt64>(0)

  /// The time in microseconds since 2000, some milliseconds late: it costs next to nothing.
  static func roughClock() -> Int64 {
    var time = timespec()
    _ = unsafe clock_gettime(CLOCK_REALTIME_COARSE, &time)
    return (Int64(time.tv_sec) - 946_684_800) * 1_000_000 + Int64(time.tv_nsec) / 1000
  }

  /// Whether any statement is awaited, to be asked before `takeAttempt`.
  func awaitsAny(at time: Int64) -> Bool { time < awaitedUntil.load(ordering: .relaxed) }

  /// Whether the run that begins is to be measured.
  func takeAttempt(_ key: Key) -> Bool {
    entries.withLock { entries in
      guard let left = entries[key]?.attempts, left > 0 else { return false }
      entries[key]?.attempts = left - 1
      // Nobody else need look whether it is awaited.
      if left == 1, !entries.values.contains(where: { $0.attempts > 0 }) {
        awaitedUntil.store(.min, ordering: .relaxed)
      }
      return true
    }
  }

  /// Whether a statement is to be planned once more, while its client waits, for a plan to show. Planning may be what made a very
  /// long one slow.
  func wantsPlan(_ key: Key, of text: String) -> Bool {
    text.utf8.count <= Self.longestPlan && entries.withLock { $0[key]?.wasPlanned != true }
  }

  /// Remembers a run that has taken so many microseconds.
  func add(
    _ key: Key, _ text: String, program: String, _ duration: Int64, at time: Int64, failed: Bool, plan: String?,
    isMeasured: Bool
  ) {
    entries.withLock { entries in
      if entries[key] == nil, entries.count >= Self.greatestCount,
        let oldest = entries.min(by: { $0.value.lastTime < $1.value.lastTime })
      {
        entries[oldest.key] = nil
      }
      var entry = entries[key] ?? Entry()
      entry.example = Self.cut(text)
      entry.program = program
      entry.lastTime = time
      entry.calls += 1
      entry.failures += failed ? 1 : 0
      entry.total += duration
      entry.greatest = max(entry.greatest, duration)
      if isMeasured { entry.measuredTime = time }
      if plan != nil { entry.wasPlanned = true }
      if let plan, plan.utf8.count <= Self.longestPlan { entry.plan = plan }
      entry.attempts = entry.hasOldPlan(time) ? Self.attempts : 0
      entries[key] = entry
      guard entry.attempts > 0 else { return }
      awaitedUntil.store(time + Self.patience, ordering: .relaxed)
      awaitings.wrappingAdd(1, ordering: .relaxed)
    }
  }

  /// Those that took most time in all first.
  var all: [(key: Key, entry: Entry)] {
    entries.withLock { $0.map { (key: $0.key, entry: $0.value) } }.sorted { $0.entry.total > $1.entry.total }
  }

  private static func cut(_ text: String) -> String {
    text.utf8.count > longestText ? String(decoding: text.utf8.prefix(longestText), as: UTF8.self) + "…" : text
  }
}

/// A run whose steps are measured.
final class Measurement {
  var runner: StatementRunner?
  var printer: PlanPrinter?

  /// The plan with the times so far.
  func plan(_ duration: Int64) -> String? {
    guard let runner, var printer else { return nil }
    printer.measured = runner
    return printer.tree([("Execution Time", PlanPrinter.milliseconds(duration * 1000))]).written(as: .json)
  }
}

extension SQLSession {
  /// Where the next run of the statement is awaited to be measured, what measures it.
  func measurement(_ prepared: PreparedStatement) -> Measurement? {
    let slow = database.slowStatements
    guard slow.awaitsAny(at: statementStart), !prepared.isInternal else { return nil }
    let awaitings = slow.awaitings.load(ordering: .relaxed)
    guard prepared.unawaitedAt != awaitings else { return nil }
    // Many rows of VALUES have no plan worth the reading of their text.
    if case .insert(let insert)? = prepared.statement, case .query(let query) = insert.source,
      case .values(let rows) = query.body, rows.count > Syntax.ValueRows.insertedTreeLimit
    {
      return nil
    }
    // Finding a statement's shape takes as long as parsing it: one answers for all of a pattern.
    let asked = prepared.pattern.flatMap { sharedPlans.statement(like: $0) } ?? prepared
    guard asked.unawaitedAt != awaitings else { return nil }
    if slow.takeAttempt(SlowStatements.Key(prepared, role: user)) { return Measurement() }
    asked.unawaitedAt = awaitings
    return nil
  }

  /// Whether the statement has taken so long by now that it is remembered.
  var isSlow: Bool { SlowStatements.roughClock() &- statementStart >= SlowStatements.threshold }

  /// Remembers a statement that has taken long.
  func noteSlow(_ prepared: PreparedStatement, _ measurement: Measurement?, failed: Bool) {
    // What holds a password is for nobody to read.
    guard !prepared.isInternal, prepared.statement?.setsPassword != true else { return }
    let slow = database.slowStatements
    let key = SlowStatements.Key(prepared, role: user)
    let time = EvaluationContext.clock()
    var plan = measurement?.plan(time - statementStart)
    if plan == nil, !failed, slow.wantsPlan(key, of: prepared.text) { plan = estimatedPlan(prepared) }
    slow.add(
      key, prepared.text, program: setting("application_name") ?? "", time - statementStart, at: time, failed: failed,
      plan: plan, isMeasured: measurement != nil)
  }

  private func estimatedPlan(_ prepared: PreparedStatement) -> String? {
    switch prepared.statement {
    case .query, .insert, .update, .delete, .merge: break
    default: return nil
    }
    guard let binder = try? binder(for: prepared), let plan = try? plan(prepared, binder) else { return nil }
    var printer = PlanPrinter(plan, binder, costs: true, verbose: false)
    return printer.tree([]).written(as: .json)
  }
}
