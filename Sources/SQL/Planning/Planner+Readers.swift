internal import Platform
internal import Values

// What all readers of a table of WITH ask of it.
//
//   WITH yearly AS (SELECT shop, year, sum(amount) … GROUP BY 1, 2)
//   SELECT … FROM yearly a JOIN yearly b USING (shop) WHERE a.year = 2025 AND b.year = 2024
//
// The table is computed once, for `year = 2025 OR year = 2024`.
//
// 1. Only comparisons with constants and parameters count. They fail of nulls, so they count behind outer joins, too.
// 2. People count on such a table to be computed by itself: no expression that might fail is computed for more rows than before.

/// The rows of a table of WITH that any reader has a use for.
struct WantedRows {
  /// The columns that all readers bound.
  private(set) var places: [Int] = []
  /// For each of those: what its different readers ask, over slot 0.
  fileprivate var arms: [[TypedExpression]] = []

  /// With the table's columns from `base` on.
  func conditions(at base: FrameSlot) -> [TypedExpression] {
    zip(places, arms).flatMap { place, arms in
      (arms.count == 1 ? arms[0] : TypedExpression(.or(arms), .bool)).shifted(by: base + place).conjuncts
    }
  }

  fileprivate mutating func add(_ place: Int, _ asked: [TypedExpression]) {
    places.append(place)
    arms.append(asked.reduce(into: []) { if !$0.has($1) { $0.append($1) } })
  }
}

extension Planner {
  private typealias Reader = (slots: [FrameSlot], conditions: [TypedExpression])
  private static let mostReaders = 16

  /// Nil where it is all of them, as far as is known.
  func wantedRows(ofCommonTable id: Int) -> WantedRows? {
    let table = binder.commonTables[id]
    guard let statement = query, table.materialized == nil, 2...Self.mostReaders ~= table.references,
      binder.commonTables.count <= 64, case .query(let own) = table.body, isPure(own)
    else { return nil }
    var trees = [statement.plan] + binder.subqueries.map(\.query.plan)
    for other in binder.commonTables {
      guard case .query(let query) = other.body else { return nil }
      trees.append(query.plan)
    }
    var readers: [Reader] = []
    for tree in trees {
      guard addReaders(of: id, in: tree, under: [], to: &readers) else { return nil }
    }
    guard Set(readers.map(\.slots)).count == table.references else { return nil }
    var wanted = WantedRows()
    for place in own.columns.indices {
      let asked = readers.compactMap { slots, conditions in
        TypedExpression.conjunction(conditions.filter { $0.boundedSlot == slots[place] })?.shifted(by: -slots[place])
      }
      if asked.count == readers.count, mayBeAskedEarly(own.columns[place].expression, in: own.plan) {
        wanted.add(place, asked)
      }
    }
    return wanted.places.isEmpty ? nil : wanted
  }

  /// False where the tree is too deep to tell.
  ///
  /// - Parameter conditions: of no use is a row of `node` that fails one of their parts.
  private func addReaders(
    of id: Int, in node: LogicalPlan, under conditions: [TypedExpression], to readers: inout [Reader]
  ) -> Bool {
    guard !StackGuard.isLow, !mustStop() else { return false }
    switch node {
    case .common(id, let slots, _):
      let own = SlotSet(slots)
      let reading = conditions.flatMap(\.conjuncts).filter { self.slots($0).isSubset(of: own) }
      readers.append((slots, reading.flatMap(parts)))
      return true
    case .filter(let input, let condition):
      return addReaders(of: id, in: input, under: conditions + [condition], to: &readers)
    case .join(let kind, let left, let right, let condition):
      let all = conditions + [condition].compactMap(\.self)
      return addReaders(of: id, in: left, under: kind.givesLoneLeftRows ? conditions : all, to: &readers)
        && addReaders(of: id, in: right, under: kind.givesLoneRightRows ? conditions : all, to: &readers)
    default: return node.inputs.allSatisfy { addReaders(of: id, in: $0, under: [], to: &readers) }
    }
  }

  /// Whether a value of `rows` comes from their tables' columns in ways that do not fail.
  private func mayBeAskedEarly(_ value: TypedExpression, in rows: LogicalPlan) -> Bool {
    var (stored, made) = (SlotSet(), [FrameSlot: [TypedExpression]]())
    rows.forEachNode { node in
      switch node {
      case .scan(let scan): stored.formUnion(scan.slots)
      case .project(_, let items): for (slot, expression) in items { made[slot, default: []].append(expression) }
      case .aggregate(let groups): for key in groups.keys { made[key.slot, default: []].append(key.expression) }
      case .setOperation(let operation):
        for (place, slot) in operation.slots.enumerated() {
          made[slot] = [operation.leftColumns[place], operation.rightColumns[place]]
        }
      default: break
      }
    }
    var (open, seen) = ([value], SlotSet())
    while let next = open.popLast() {
      guard !next.contains({ !$0.isLeakproofStep && !$0.takesPartOfDay }) else { return false }
      for slot in next.columnsUsed where !stored.contains(slot) && !seen.contains(slot) {
        guard let origins = made[slot] else { return false }
        seen.insert(slot)
        open += origins
      }
    }
    return true
  }
}

extension TypedExpression {
  /// The column that it compares with what reads no row.
  fileprivate var boundedSlot: FrameSlot? {
    guard !mayFail, columnsUsed.count == 1 else { return nil }
    switch node {
    case .inList(let subject, let list, _, false) where list.count <= 100: return subject.withoutRelabel.columnSlot
    case .quantified(let subject, _, _, false): return subject.withoutRelabel.columnSlot
    default: return comparison.flatMap { $0.1.withoutRelabel.columnSlot ?? $0.2.withoutRelabel.columnSlot }
    }
  }

  /// Whether this step gives the year, month or day of a time, as reports group by. Only a wrong unit makes that fail.
  fileprivate var takesPartOfDay: Bool {
    switch node {
    case .cast(let time, .function): type.id == .date && time.type.id.isDay
    case .call(let function, let operands):
      function.routine == 0 && ["extract", "date_part", "date_trunc"].contains(function.name) && operands.count == 2
        && operands[0].constantValue != nil && operands[1].type.id.isDay
    default: false
    }
  }
}
