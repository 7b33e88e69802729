internal import Values

// `id IN (SELECT l.item FROM line l JOIN item i ON i.id = l.item WHERE i.code = 'x')` finds one item, however many lines that has.
// By its rows and its table's statistics alone the subquery would name as many items as it has lines.

/// The tables of a plan of which each of its rows has one, and what holds of them.
private struct JoinedTables {
  /// Planning is not to take longer for an estimate than for the join itself.
  private static let mostNodes = 32

  private(set) var scans: [TableScan] = []
  private(set) var conditions: [TypedExpression] = []
  private var pairs: [(FrameSlot, FrameSlot)] = []
  private var nodeCount = 0

  init(_ leaf: JoinLeaf) {
    for filter in leaf.filters { add(filter) }
    add(leaf.plan)
  }

  /// The slots that have the value of this one.
  func equal(to slot: FrameSlot) -> SlotSet {
    var found: SlotSet = [slot]
    while let (a, b) = pairs.first(where: { found.contains($0) != found.contains($1) }) { found.formUnion([a, b]) }
    return found
  }

  private mutating func add(_ plan: LogicalPlan) {
    nodeCount += 1
    guard nodeCount <= Self.mostNodes else { return }
    switch plan {
    case .scan(let scan): scans.append(scan)
    case .filter(let input, let condition):
      add(condition)
      add(input)
    case .project(let input, let items):
      for item in items.prefix(Self.mostNodes) {
        if let slot = item.expression.withoutRelabel.columnSlot { pairs.append((item.slot, slot)) }
      }
      add(input)
    case .join(.inner, let left, let right, let condition):
      if let condition { add(condition) }
      add(left)
      add(right)
    case .join(.left, let input, _, _), .distinct(let input, _), .sort(let input, _): add(input)
    default: break
    }
  }

  private mutating func add(_ condition: TypedExpression) {
    for part in condition.conjuncts.prefix(Self.mostNodes) {
      if let (a, b) = part.transitivelyEqual, let a = a.withoutRelabel.columnSlot, let b = b.withoutRelabel.columnSlot {
        pairs.append((a, b))
      } else {
        conditions.append(part)
      }
    }
  }
}

extension Planner {
  /// How many different values the conditions within a relation leave one of its columns; infinity where they say nothing of it.
  func mostValues(of column: TypedExpression, in leaf: JoinLeaf) -> Double {
    guard let slot = column.withoutRelabel.columnSlot else { return .infinity }
    let tables = JoinedTables(leaf)
    guard !tables.conditions.isEmpty, case let equal = tables.equal(to: slot) else { return .infinity }
    var most = tables.conditions.compactMap { namedValues(of: equal, by: $0) }.min() ?? .infinity
    // The rows of a single table are known already.
    for scan in tables.scans where tables.scans.count > 1 && !equal.isDisjoint(with: scan.slots) {
      let own = tables.conditions.filter { part in
        guard !part.hasSubplan, case let read = slots(part) else { return false }
        return !read.isEmpty && read.isSubset(of: scan.slots)
      }
      if !own.isEmpty { most = min(most, rows(scan.table) * fraction(own.flatMap(parts), of: scan)) }
    }
    return max(1, most)
  }

  /// Of `column = value` and `column IN (values)`.
  private func namedValues(of columns: SlotSet, by condition: TypedExpression) -> Double? {
    func isColumn(_ subject: TypedExpression) -> Bool {
      subject.withoutRelabel.columnSlot.map(columns.contains) == true
    }
    if let (a, b) = condition.transitivelyEqual { return isColumn(a) && slots(b).isEmpty ? 1 : nil }
    switch condition.node {
    case .inList(let subject, let list, _, false) where isColumn(subject) && slots(list).isEmpty:
      return Double(list.count)
    case .quantified(let subject, let array, let function, false) where isColumn(subject) && function.symbol == "=":
      return elementCount(folded(array)).map(Double.init)
    default: return nil
    }
  }
}
