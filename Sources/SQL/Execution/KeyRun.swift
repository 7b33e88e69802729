internal import Syntax
internal import Values

/// Tells where in sorted rows the keys change.
final class KeyRun {
  private let keys: [CompiledExpression]
  private let orders: [KeyOrder]
  private let given: ValueBuffer
  /// One row, or none.
  private let last: RowStore

  init(_ keys: [SortKey], _ state: ExecutionState) throws(SQLError) {
    self.keys = try state.compile(keys.map(\.expression))
    orders = keys.map { KeyOrder($0) }
    given = ValueBuffer(keys.count)
    last = RowStore(width: keys.count, limitBytes: .max)
  }

  /// The next row begins a run.
  func reset() { last.removeAll() }

  /// Whether the frame's row has other keys than the one before.
  @inline(__always)
  func begins(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    var differs = last.count == 0
    for index in keys.indices {
      given[index] = unsafe try keys.value(index, frame, &context)
      differs = differs || orders[index].compare(last.value(0, index), given[index]) != 0
    }
    guard differs else { return false }
    last.removeAll()
    let row = last.addRow()
    for index in keys.indices { last.set(row, index, given[index]) }
    return true
  }
}
