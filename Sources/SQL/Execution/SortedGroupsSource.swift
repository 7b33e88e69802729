internal import Syntax
internal import Values

/// GROUP BY along an input in which equal keys come together: a group is given when the first row of the next has come.
///
/// Each grouping set has one group at a time. Every set has the keys of those behind it (NestedSets.swift), so a group ends with
/// those of all sets before it, and is given after them.
final class SortedGroupsSource: RowSource {
  private enum Place { case start, row, end }

  private let input: RowSource
  /// One for each set. They read nothing by themselves.
  private let sets: [AggregateSource]
  /// The first of them, which a property lends without counting it.
  private let finest: AggregateSource
  private let inputRow: InputRow
  private var place = Place.start
  /// The sets whose groups have ended and are not given yet; and whose next ones begin with `inputRow`, from 0 on.
  private var ended = 0..<0

  init(_ state: ExecutionState, _ node: AggregateNode, _ input: RowSource) throws(SQLError) {
    self.input = input
    var sets: [AggregateSource] = []
    for set in node.sets {
      var own = node
      own.sets = [Set(set).sorted()]
      sets.append(try AggregateSource(state, own, input, .sorted))
    }
    (self.sets, finest) = (sets, sets[0])
    inputRow = InputRow(state.frame, node.keys.map(\.slot) + node.aggregates.map(\.slot).filter(node.saved.contains))
    super.init(state)
  }

  override func open() throws(SQLError) {
    for set in sets { set.refresh() }
    (place, ended) = (.start, 0..<0)
    try input.open()
  }

  override func next() throws(SQLError) -> Bool {
    if ended.isEmpty { try read() }
    guard let set = ended.popFirst() else { return false }
    try sets[set].emit(0)
    return true
  }

  /// Goes on to the end of a group.
  private func read() throws(SQLError) {
    var beginning = sets.count
    switch place {
    case .end: return
    case .start: guard try input.next() else { return try endWithoutRows() }
    case .row:
      inputRow.restore()
      beginning = ended.upperBound
    }
    for set in 0..<beginning { try sets[set].beginOnlyGroup() }
    repeat {
      try finest.addToOnlyGroup()
      for set in 1..<sets.count { try sets[set].addToOnlyGroup() }
      guard try input.next() else {
        (place, ended) = (.end, sets.indices)
        return
      }
    } while try finest.isOfOnlyGroup()
    var count = 1
    while count < sets.count, try !sets[count].isOfOnlyGroup() { count += 1 }
    inputRow.keep()
    (place, ended) = (.row, 0..<count)
  }

  /// An empty grouping set is there even without rows.
  private func endWithoutRows() throws(SQLError) {
    let withKeys = sets.count(where: { !$0.node.sets[0].isEmpty })
    (place, ended) = (.end, withKeys..<sets.count)
    for set in ended { try sets[set].beginOnlyGroup(hasRow: false) }
  }

  override func close() {
    input.close()
    for set in sets { set.reset() }
  }
}
