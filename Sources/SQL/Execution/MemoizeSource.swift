internal import Platform
internal import Syntax
internal import Values

/// The rows of an input that is opened for each row around it, kept by the values that it reads there: the inner side of a
/// join, or a correlated subquery.
///
/// Whether values repeat shows only while it runs. Keeping rows spends credit, and finding them earns more; without credit the
/// input's rows just pass, unless the same values come twice in a row.
final class MemoizeSource: RowSource {
  private enum Phase { case passing, keeping, giving }
  /// Statements of a few rows allocate nothing.
  private static let openingsUnkept = 4
  private static let firstCredit = 256
  private static let creditOfHit = 8
  private static let mostSizeBytes = 32 << 20

  private let input: RowSource
  private let plan: MemoizePlan
  private var table: MemoTable?
  private var phase = Phase.passing
  private var left = 0..<0
  private var openings = 0
  private var credit = 0
  /// Nil before the first hit.
  private var missesSinceHit: Int?
  private var lastMissed: UInt32?
  private var generation = -1
  /// `set_config()` may change the rows in the middle of a statement.
  private var settings: UInt64 = 0
  private var (hits, misses) = (0, 0)

  init(_ state: ExecutionState, _ input: RowSource, _ plan: MemoizePlan) {
    self.input = input
    self.plan = plan
    super.init(state)
  }

  override func open() throws(SQLError) {
    if unsafe generation != state.generation || settings != state.services.settingsGeneration {
      (generation, settings) = unsafe (state.generation, state.services.settingsGeneration)
      forget()
    }
    phase = .passing
    openings += 1
    if openings == Self.openingsUnkept + 1 {
      table = MemoTable(plan, limitBytes: min(state.services.workMemoryBytes, Self.mostSizeBytes))
      credit = Self.firstCredit
    }
    if let hash = unsafe table.uncounted?.use({ $0.hash(frame) }) {
      if let rows = unsafe table.uncounted?.use({ $0.find(frame, hash) }) {
        (phase, left, missesSinceHit) = (.giving, rows, 0)
        credit += Self.creditOfHit * Self.price(rows.count)
        hits += 1
        return
      }
      if let table { missed(table, hash) }
    }
    misses += 1
    try input.open()
  }

  private static func price(_ rows: Int) -> Int { 1 + rows / 8 }

  private func missed(_ table: MemoTable, _ hash: UInt32) {
    missesSinceHit? += 1
    guard !table.isFull else {
      // Hits, then only misses: the rows around come in order, and are past what is kept.
      if let missesSinceHit, missesSinceHit > table.count { forget() }
      return
    }
    defer { lastMissed = hash }
    guard credit > 0 || hash == lastMissed else { return }
    credit = max(0, credit - 1)
    table.begin(frame, hash)
    phase = .keeping
  }

  override func next() throws(SQLError) -> Bool {
    switch phase {
    case .passing: return try input.next()
    case .giving:
      guard let row = left.popFirst() else { return false }
      try tick()
      unsafe table.uncounted?.use { $0.load(row, frame) }
      return true
    case .keeping:
      let hasRow = try input.next()
      guard let table else { return hasRow }
      if hasRow { table.append(frame) }
      if !hasRow || plan.isFirstEnough {
        credit = max(0, credit + 1 - Self.price(table.finish()))
        phase = .passing
      } else if table.isFull {
        phase = .passing
      }
      return hasRow
    }
  }

  private func forget() { (table, phase, openings, missesSinceHit) = (nil, .passing, 0, nil) }

  override func renew() {
    forget()
    input.renew()
  }
  override func close() {
    forget()
    input.close()
  }
  override var told: [String] { ["Hits: \(hits)  Misses: \(misses)"] }
}
