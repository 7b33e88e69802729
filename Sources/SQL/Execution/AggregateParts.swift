// What GROUP BY keeps (see AggregateSource.swift): the states of its groups, and the aggregates.

internal import Platform
internal import Syntax
internal import Values

/// The states of many groups.
@safe
final class GroupStates {
  private let sizeBytes: Int
  private var chunks: [UnsafeMutableRawPointer] = unsafe []
  private(set) var count = 0
  private static let perChunk = 256

  init(sizeBytes: Int) { self.sizeBytes = max(16, (sizeBytes + 15) & ~15) }
  deinit { for index in unsafe chunks.indices { unsafe chunks[index].deallocate() } }

  func add() -> Int {
    if unsafe count == chunks.count * GroupStates.perChunk {
      unsafe chunks.append(.allocate(byteCount: sizeBytes * GroupStates.perChunk, alignment: 16))
    }
    let start = unsafe self[count]
    unsafe start.initializeMemory(as: UInt8.self, repeating: 0, count: sizeBytes)
    count += 1
    return count - 1
  }
  @unsafe subscript(_ group: Int) -> UnsafeMutableRawPointer {
    @inline(__always) get {
      unsafe chunks[group / GroupStates.perChunk] + group % GroupStates.perChunk * sizeBytes
    }
  }
  func removeAll() { count = 0 }
  var usedBytes: Int { count * sizeBytes }
}

/// An aggregate as the loop over the rows sees it: nothing in here is counted.
@unsafe
struct AggregateStep {
  let runner: Uncounted<AggregateRunner>
  /// The first argument, if there is one.
  let argument: Uncounted<CompiledExpression>?
  let filter: Uncounted<CompiledExpression>?
  /// The filter, where it is so plain.
  let test: ColumnTest?
  let shape: AggregateFunction.Shape
  let stateOffset: Int
  /// Of a shape of its own: the argument's slot, -1 where it must be evaluated first, -2 where there is none.
  let slot: FrameSlot
  /// Only with a slot.
  let recent: RecentNumbers?

  init(_ runner: AggregateRunner) {
    unsafe self.runner = Uncounted(runner)
    unsafe argument = runner.arguments.first.uncounted
    unsafe filter = runner.filter.uncounted
    unsafe test = runner.test
    unsafe stateOffset = runner.stateOffset
    let isSimple =
      runner.buffered == nil && runner.arguments.count == runner.function.arguments.count
      && runner.arguments.count <= 1
    unsafe shape = isSimple ? runner.function.shape : .other
    unsafe slot = runner.arguments.first.map { $0.column ?? -1 } ?? -2
    unsafe recent = slot >= 0 ? runner.buffered?.recent : nil
  }
}

extension AggregateCall {
  /// Whether the other aggregate, of the same rows, is another view of the same sum: `sum(x)` and `avg(x)`.
  func sharesState(with other: AggregateCall) -> Bool {
    switch (function.shape, other.function.shape) {
    case (.integerSum, .integerSum), (.numericSum, .numericSum): break
    default: guard function.kind == .moments, other.function.kind == .moments else { return false }
    }
    return [self, other].allSatisfy { !$0.isDistinct && $0.orderBy.isEmpty } && isGivenRows(of: other)
  }

  /// Whether both are ordered-set aggregates of the same values, which have no nulls, in the same order.
  func sharesValues(with other: AggregateCall) -> Bool {
    function.kind == .orderedSet && other.function.kind == .orderedSet
      && orderBy[0].descending == other.orderBy[0].descending && isGivenRows(of: other)
  }

  /// What decides the rows that it is given.
  var givenRows: [TypedExpression] { aggregatedArguments + [filter ?? .bool(true)] }

  private func isGivenRows(of other: AggregateCall) -> Bool {
    givenRows.elementsEqual(other.givenRows) { $0.isSame(as: $1) && !$0.callsVolatile }
  }

  /// `max(CASE WHEN c THEN x END)`, as pivots are written, is `max(x) FILTER (WHERE c)` to a function that passes over nulls.
  fileprivate var withCaseAsFilter: AggregateCall {
    guard function.isStrict, filter == nil, orderBy.isEmpty, arguments.count == 1,
      case .cases(nil, let arms, let otherwise) = arguments[0].node, arms.count == 1,
      otherwise.map({ $0.constantValue == .null }) ?? true, !arms[0].condition.callsUsersFunction
    else { return self }
    return AggregateCall(function, [arms[0].result], isDistinct: isDistinct, filter: arms[0].condition)
  }
}

/// One aggregate of the node, compiled.
final class AggregateRunner {
  let function: AggregateFunction
  let arguments: [CompiledExpression]
  let filter: CompiledExpression?
  let test: ColumnTest?
  private let testArena: Arena?
  let slot: FrameSlot
  let stateOffset: Int
  let values: ValueBuffer
  /// With DISTINCT or ORDER BY.
  let buffered: BufferedRows?
  let directArgument: CompiledExpression?
  /// Of an ordered-set aggregate that is given no rows: the state of an earlier one, which has its values.
  let valuesOffset: Int?

  init(_ item: AggregateItem, _ state: ExecutionState, stateOffset: Int, valuesOffset: Int? = nil) throws(SQLError) {
    let call = item.call.withCaseAsFilter
    function = call.function
    arguments = try state.compile(call.aggregatedArguments)
    filter = try call.filter.map { (f) throws(SQLError) in try state.compile(condition: f) }
    if let condition = call.filter {
      let arena = Arena(initialBytes: 64)
      (test, testArena) = (ColumnTest(condition, arena), arena)
    } else {
      (test, testArena) = (nil, nil)
    }
    slot = item.slot
    self.stateOffset = stateOffset
    // Duplicates mean nothing to min and max.
    let matters = !call.isPlainExtreme && valuesOffset == nil
    buffered = matters && (call.isDistinct || !call.orderBy.isEmpty) ? try BufferedRows(call) : nil
    values = buffered?.row ?? ValueBuffer(max(arguments.count, 1))
    directArgument = try compile(call.directArgument.map { [$0] } ?? []).first
    self.valuesOffset = valuesOffset
  }
}
