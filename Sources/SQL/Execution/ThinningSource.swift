internal import Syntax
internal import Values

/// Drops rows whose slots are identical with those of one that it has lately given (Planner+Thinning.swift). It need not find
/// all, so it forgets instead of going to disk.
final class ThinningSource: RowSource {
  /// Statements of a few rows allocate nothing.
  private static let rowsUnkept = 4
  private static let mostSizeBytes = 2 << 20

  private let input: RowSource
  private let plan: MemoizePlan
  private var seen: MemoTable?
  private var givenCount = 0

  init(_ state: ExecutionState, _ input: RowSource, _ slots: [FrameSlot]) {
    self.input = input
    plan = MemoizePlan(keys: slots, saved: [], isFirstEnough: true)
    super.init(state)
  }

  override func open() throws(SQLError) {
    (seen, givenCount) = (nil, 0)
    try input.open()
  }

  override func next() throws(SQLError) -> Bool {
    while try input.next() {
      if isNew() { return true }
      try tick()
    }
    return false
  }

  private func isNew() -> Bool {
    if let seen, let hash = seen.hash(frame) {
      guard seen.find(frame, hash) == nil else { return false }
      seen.begin(frame, hash)
      _ = seen.finish()
    }
    givenCount += 1
    if givenCount == Self.rowsUnkept || givenCount % 32 == 0 && seen?.isFull == true {
      seen = MemoTable(plan, limitBytes: min(state.services.workMemoryBytes, Self.mostSizeBytes))
    }
    return true
  }

  override func close() {
    seen = nil
    input.close()
  }
}
