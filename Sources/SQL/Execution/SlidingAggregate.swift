internal import Syntax
internal import Values

// An aggregate over a frame whose ends only move forward, at a few steps a row however wide the frame is.
//
//         first            stored          middle          end
//     ──────┼─────────────────┼───────────────┼──────────────┼───▶ rows
//           └── a state each ─┘               └─ one state ──┘
//
// 1. For each row r from `first` up to `stored` the state of the rows r ..< middle is kept.
// 2. `newer` is the state of middle ..< end; it grows as the frame's end moves.
// 3. A frame that begins at a kept row is that row's state and `newer`, combined. When the frame begins behind the kept
//    ones, everything is computed anew with `middle` at the frame's end: once for as many rows as there were kept.
//
// Only for aggregates whose states can be combined, and to which the order of addition makes no difference: sums of doubles
// are rounded in the order of the rows, as in PostgreSQL.

@safe
final class SlidingAggregate {
  private let function: AggregateFunction
  private let combine:
    @Sendable (AggregateFunction.State, AggregateFunction.State, inout EvaluationContext)
      throws(SQLError) -> Void
  private let stateBytes: Int
  private let limit: Int
  private var first = 0
  private var stored = 0
  private var middle = 0
  private var end = 0
  /// The state of rows r ..< middle at place `stored - 1 - r`.
  private var suffixes: GroupStates
  private let newer: AggregateFunction.State
  private let result: AggregateFunction.State
  // What states hold beyond themselves: of the kept ones, of the newer rows, and of the result at hand.
  private let suffixArena = Arena(initialBytes: 256)
  private let newerArena = Arena(initialBytes: 256)
  private let resultArena = Arena(initialBytes: 256)

  /// Adds a row to a state, if it counts.
  typealias Add = (Int, AggregateFunction.State, inout EvaluationContext) throws(SQLError) -> Void

  /// Nil where the aggregate has to be computed row by row.
  init?(_ function: AggregateFunction, workMemoryBytes: Int) {
    guard let combine = unsafe function.combine, SlidingAggregate.isExact(function) else { return nil }
    self.function = function
    unsafe self.combine = combine
    stateBytes = max(16, (function.stateSize + 15) & ~15)
    limit = max(1024, workMemoryBytes / 4 / stateBytes)
    suffixes = GroupStates(sizeBytes: stateBytes)
    unsafe newer = .allocate(byteCount: stateBytes, alignment: 16)
    unsafe result = .allocate(byteCount: stateBytes, alignment: 16)
  }
  deinit {
    unsafe newer.deallocate()
    unsafe result.deallocate()
  }

  private static func isExact(_ function: AggregateFunction) -> Bool {
    if case .count = function.shape { return true }
    if function.kind == .minimum || function.kind == .maximum { return true }
    return !function.arguments.contains { $0 == .float4 || $0 == .float8 }
  }

  /// Forgets the rows: another partition follows.
  func reset() { (first, stored, middle, end) = (0, 0, 0, 0) }

  /// The aggregate of the rows `frame`; valid until the next call.
  func value(
    over frame: Range<Int>, _ context: inout EvaluationContext, add: Add
  ) throws(SQLError) -> Value {
    let own = context.stateArena
    defer { context.stateArena = own }
    if frame.lowerBound < first || frame.lowerBound >= stored || frame.upperBound < end {
      unsafe try rebuild(frame, &context, add)
    } else if end < frame.upperBound {
      context.stateArena = newerArena
      for row in end..<frame.upperBound { try unsafe add(row, newer, &context) }
      end = frame.upperBound
    }
    first = frame.lowerBound
    resultArena.reset()
    context.stateArena = resultArena
    unsafe clear(result)
    if frame.lowerBound < stored {
      try unsafe combine(result, suffixes[stored - 1 - frame.lowerBound], &context)
      try unsafe combine(result, newer, &context)
    }
    return try unsafe function.finish(result, &context)
  }

  private func clear(_ state: AggregateFunction.State) {
    unsafe state.initializeMemory(as: UInt8.self, repeating: 0, count: stateBytes)
    unsafe function.initialize(state)
  }

  private func rebuild(_ frame: Range<Int>, _ context: inout EvaluationContext, _ add: Add) throws(SQLError) {
    suffixArena.reset()
    newerArena.reset()
    suffixes.removeAll()
    context.stateArena = suffixArena
    middle = frame.upperBound
    end = middle
    stored = min(middle, frame.lowerBound + min(frame.count, limit))
    // Rows whose own states are not kept are gathered first, in the memory that `newer` needs only afterwards.
    unsafe clear(newer)
    for row in stored..<max(stored, middle) { try unsafe add(row, newer, &context) }
    var row = stored - 1
    while row >= frame.lowerBound {
      // Not a copy of the bytes: what a state holds elsewhere is its own.
      let behind = unsafe suffixes.count == 0 ? newer : suffixes[suffixes.count - 1]
      let state = unsafe suffixes[suffixes.add()]
      unsafe clear(state)
      // In the order of the rows, which chooses among equal extremes.
      try unsafe add(row, state, &context)
      try unsafe combine(state, behind, &context)
      row -= 1
    }
    unsafe clear(newer)
  }
}
