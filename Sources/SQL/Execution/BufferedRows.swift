internal import Platform
internal import Syntax
internal import Values

// The rows of an aggregate with DISTINCT or ORDER BY, which wait for the end of their groups.
//
//   a row:  the arguments · the other keys of ORDER BY · the number of its group
//
// Those of all groups lie together and are sorted once, by group first: most groups have few. When they need too much memory
// they go to disk, in sorted runs; duplicates of rows that went are left out at the end.

@safe final class BufferedRows {
  /// Where the caller puts the arguments and keys of the next row.
  let row: ValueBuffer
  /// The keys of ORDER BY that are no arguments.
  let otherKeys: [CompiledExpression]
  /// Under DISTINCT of one column of integers: those that need not be added.
  let recent: RecentNumbers?
  private let argumentCount: Int
  private let groupColumn: Int
  private let isDistinct: Bool
  /// Under an ORDER BY of their own rows may differ where arguments do not: only without one are duplicates refused at once.
  private let refusesDuplicates: Bool
  private let isOnlyCounted: Bool
  /// The group's first.
  private let orders: [KeyOrder]
  private let columns: [Int]

  private(set) var store: RowStore
  private var hasGroups = false
  private var lastGroup = 0
  private var distinct = HashedNumbers()
  private var runs: SpilledRuns?

  private var nextGroup = 0
  private var sorted: [Int32] = []
  private var position = 0
  /// Whether `row` has the next one of the runs.
  private var hasNext = false
  private lazy var allColumns = Array(0...groupColumn)

  init(_ call: AggregateCall) throws(SQLError) {
    var kept = call.aggregatedArguments
    argumentCount = kept.count
    var orderColumns = call.orderBy.map { key in
      // WITHIN GROUP names its argument and its key at once.
      if call.function.kind == .orderedSet { return 0 }
      if let column = kept.firstIndex(where: { $0.isSame(as: key.expression) }) { return column }
      kept.append(key.expression)
      return kept.count - 1
    }
    otherKeys = try compile(Array(kept[argumentCount...]))
    groupColumn = kept.count
    isDistinct = call.isDistinct
    refusesDuplicates = call.isDistinct && call.orderBy.isEmpty
    isOnlyCounted = if case .count = call.function.shape { refusesDuplicates } else { false }
    if refusesDuplicates, let type = call.arguments.map(\.type).first(where: { ValueOrder($0.id) == nil }) {
      throw SQLError(.undefinedFunction, "could not identify an equality operator for type \(type.description)")
    }
    var keys = refusesDuplicates ? call.arguments.map { SortKey($0) } : call.orderBy
    // Rows that are equal in the order may still differ.
    for (column, argument) in call.arguments.enumerated()
    where call.isDistinct && !call.orderBy.isEmpty && !orderColumns.contains(column) && argument.constantValue == nil
      && ValueOrder(argument.type.id) != nil
    {
      keys.append(SortKey(argument))
      orderColumns.append(column)
    }
    orders = ([SortKey(.column(0, .int8))] + keys).map { KeyOrder($0) }
    columns = [groupColumn] + (refusesDuplicates ? Array(kept.indices) : orderColumns)
    row = ValueBuffer(groupColumn + 1)
    store = RowStore(width: groupColumn + 1, limitBytes: .max)
    let isOfIntegers = kept.count == 1 && kept[0].isColumn && ValueOrder(kept[0].type.id)?.kind == .int
    unsafe recent = isDistinct && isOfIntegers ? RecentNumbers() : nil
  }

  deinit { unsafe recent?.free() }

  var usedBytes: Int { store.usedBytes + distinct.usedBytes }

  func removeAll() {
    emptyMemory()
    unsafe recent?.removeAll(groupCount: lastGroup + 1)
    (runs, nextGroup, lastGroup) = (nil, 0, 0)
  }

  /// Groups that come one after another use the same memory, unless it is much.
  private func emptyMemory() {
    let isLittle = store.count <= 256
    if isLittle { store.removeAll() } else { store = RowStore(width: store.width, limitBytes: .max) }
    distinct.removeAll()
    sorted.removeAll(keepingCapacity: isLittle)
    hasGroups = false
  }

  // MARK: Adding

  /// Keeps `row`; false if the group has it already.
  func add(to group: Int) -> Bool {
    row[groupColumn] = Value(group)
    if refusesDuplicates, !enter(group) { return false }
    if group > 0 { (hasGroups, lastGroup) = (true, max(group, lastGroup)) }
    keepRow()
    return true
  }

  private func keepRow() {
    unsafe Uncounted(store).use { unsafe $0.append(row.buffer) }
  }

  private func enter(_ group: Int) -> Bool {
    var hash = UInt64(group)
    for index in 0..<argumentCount { hash = ValueOrder.mix(hash ^ orders[index + 1].order.hashWithNull(row[index])) }
    let short = UInt32(truncatingIfNeeded: hash)
    guard distinct.first(short, where: { isEqualToRow($0) }) == nil else { return false }
    distinct.append(short)
    return true
  }

  private func isEqualToRow(_ other: Int) -> Bool {
    orders.indices.allSatisfy { orders[$0].compare(store.value(other, columns[$0]), row[columns[$0]]) == 0 }
  }

  // MARK: Sorting

  private func compare(_ a: Int, _ b: Int, by keys: Range<Int>) -> Int {
    for key in keys {
      let result = orders[key].compare(store.value(a, columns[key]), store.value(b, columns[key]))
      if result != 0 { return result }
    }
    return 0
  }

  private func sort(withinGroups: Bool) throws(SQLError) {
    let keys = (hasGroups ? 0 : 1)..<(withinGroups ? orders.count : 1)
    guard keys.isEmpty || store.count <= 12 else {
      sorted = try RowOrder.sorted(store, by: Array(orders[keys]), columns: Array(columns[keys]))
      return
    }
    for number in 0..<store.count {
      var place = number
      while place > 0, compare(Int(sorted[place - 1]), number, by: keys) > 0 { place -= 1 }
      sorted.insert(Int32(number), at: place)
    }
  }

  /// Moves the rows in memory to disk.
  func spill(_ makeFile: () throws(SQLError) -> TemporaryFile) throws(SQLError) {
    if runs == nil { runs = SpilledRuns(try makeFile(), orders, columns: columns, width: store.width) }
    try addRun()
  }

  private func addRun() throws(SQLError) {
    guard store.count > 0 else { return }
    try sort(withinGroups: true)
    try runs?.add(store, sorted)
    emptyMemory()
  }

  // MARK: Giving

  /// Gives the rows of a group in order, without duplicates where they are not wanted. Each group is asked for in its turn.
  func drain(_ group: Int, _ give: (Arguments) throws(SQLError) -> Void) throws(SQLError) {
    precondition(group == nextGroup, "groups are given in the order of their numbers")
    nextGroup += 1
    if let runs { return try drain(group, of: runs, give) }
    if group == 0 {
      try sort(withinGroups: !isOnlyCounted)
      position = 0
    }
    var last: Int?
    var meter = StopMeter()
    while position < sorted.count, case let next = Int(sorted[position]), store.value(next, groupColumn).int == group {
      unsafe Uncounted(store).use { $0.lookAhead(from: position, in: sorted) }
      position += 1
      try meter.spend(64)
      if isDistinct, !refusesDuplicates, let last, compare(last, next, by: 1..<orders.count) == 0 { continue }
      last = next
      try give(store.arguments(next, from: 0, count: argumentCount))
    }
  }

  private func drain(_ group: Int, of runs: SpilledRuns, _ give: (Arguments) throws(SQLError) -> Void) throws(SQLError)
  {
    if group == 0 {
      try addRun()
      try runs.begin()
      hasNext = try runs.next(row.frame, allColumns, from: 0)
    }
    var meter = StopMeter()
    while hasNext, row[groupColumn].int == group {
      try meter.spend(64)
      // Under DISTINCT the store has the row that was given last.
      if store.count == 0 || !isEqualToRow(0) {
        store.removeAll()
        if isDistinct { keepRow() }
        try give(unsafe Arguments(row.pointer, count: argumentCount))
      }
      hasNext = try runs.next(row.frame, allColumns, from: 0)
    }
  }
}
