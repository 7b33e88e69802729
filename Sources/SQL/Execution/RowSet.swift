internal import Syntax
internal import Values

/// A set of rows: which were seen, and how often.
final class RowSet {
  private let orders: [ValueOrder]
  let store: RowStore
  private var rows = HashedNumbers()
  var counts: [Int] = []

  init(_ types: [SQLType], limitBytes: Int) {
    orders = types.map { ValueOrder($0.id)! }
    store = RowStore(width: types.count, limitBytes: limitBytes)
  }
  func removeAll() {
    store.removeAll()
    rows.removeAll()
    counts.removeAll()
  }

  func hash(_ values: ValueBuffer) -> UInt32 {
    var hash: UInt64 = 0
    for index in orders.indices { hash = ValueOrder.mix(hash ^ orders[index].hashWithNull(values[index])) }
    return UInt32(truncatingIfNeeded: hash)
  }

  private func isEqual(_ row: Int, _ values: ValueBuffer) -> Bool { isEqual(values) { store.value(row, $0) } }

  @inline(__always)
  func isEqual(_ values: ValueBuffer, to column: (Int) -> Value) -> Bool {
    for index in orders.indices {
      let kept = column(index)
      let given = values[index]
      if kept.isNull || given.isNull {
        if kept.isNull != given.isNull { return false }
      } else if !orders[index].equal(kept, given) {
        return false
      }
    }
    return true
  }

  func find(_ values: ValueBuffer) -> Int? { find(values, hash(values)) }
  func find(_ values: ValueBuffer, _ hash: UInt32) -> Int? { rows.first(hash) { isEqual($0, values) } }

  /// Whether rows, hashes and the table need more than the limit.
  var isOverLimit: Bool { RowStore.isTooMuch(store.usedBytes + store.count * 24, store.limitBytes) }

  /// The row's index, and whether it is new.
  func insert(_ values: ValueBuffer) -> (row: Int, isNew: Bool) {
    let hash = hash(values)
    if let row = find(values, hash) { return (row, false) }
    let row = store.addRow()
    for index in orders.indices { store.set(row, index, values[index]) }
    rows.append(hash)
    counts.append(0)
    return (row, true)
  }
}
