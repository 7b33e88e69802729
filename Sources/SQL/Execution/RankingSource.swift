internal import Syntax
internal import Values

/// A window of nothing but row_number(), rank() and dense_rank(). They need no row but the one before, so rows pass through: a
/// partition may have any size, and LIMIT ends the work.
final class RankingSource: EvaluatingSource {
  private let input: RowSource
  private let items: [(function: WindowFunction, slot: FrameSlot)]
  /// The keys of the partition, then those of the order where peers matter.
  private let keys: [(expression: CompiledExpression, order: KeyOrder)]
  private let partitionKeys: Int
  private let current: ValueBuffer
  private let last: RowStore
  private var (number, rank, denseRank): (Int64, Int64, Int64) = (0, 0, 0)

  init(_ state: ExecutionState, _ window: WindowNode, _ input: RowSource) throws(SQLError) {
    self.input = input
    items = window.items.compactMap { item in item.counting.map { ($0, item.slot) } }
    let order = items.allSatisfy { $0.function == .rowNumber } ? [] : window.order
    var keys: [(expression: CompiledExpression, order: KeyOrder)] = []
    for key in window.partition.map({ SortKey($0) }) + order {
      keys.append((try state.compile([key.expression])[0], KeyOrder(key)))
    }
    self.keys = keys
    partitionKeys = window.partition.count
    current = ValueBuffer(max(keys.count, 1))
    last = RowStore(width: max(keys.count, 1), limitBytes: .max)
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    last.removeAll()
    try input.open()
  }

  override func next() throws(SQLError) -> Bool {
    guard try input.next() else { return false }
    arena.reset()
    for index in keys.indices { current[index] = unsafe try keys[index].expression.value(frame, &context) }
    let isFirst = last.count == 0
    var same = 0
    while !isFirst, same < keys.count, keys[same].order.compare(last.value(0, same), current[same]) == 0 { same += 1 }
    if isFirst || same < partitionKeys { (number, denseRank) = (0, 0) }
    number += 1
    if isFirst || same < keys.count {
      (rank, denseRank) = (number, denseRank + 1)
      last.removeAll()
      let row = last.addRow()
      for index in keys.indices { last.set(row, index, current[index]) }
    }
    for (function, slot) in items {
      frame[slot] = Value(function == .rowNumber ? number : function == .rank ? rank : denseRank)
    }
    return true
  }

  override func close() { input.close() }
}

extension WindowNode.Item {
  /// The function, if it is one that counts the rows so far.
  var counting: WindowFunction? {
    guard case .ranking(let function) = call.function, [.rowNumber, .rank, .denseRank].contains(function) else {
      return nil
    }
    return function
  }
}

extension WindowNode {
  /// Whether a RankingSource can compute it. Offsets of a frame change nothing there, but may be errors.
  var onlyCounts: Bool { items.allSatisfy { $0.counting != nil } && frame.expressions.isEmpty }
}
